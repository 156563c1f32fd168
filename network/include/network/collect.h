/* SPDX-License-Identifier: Apache-2.0 */
/*
 * collect.h - releases the CNI attachments whose sandboxes no longer exist, as after a reboot.
 *
 * Each attachment has a file in rt_network_config.record_dir from before its ADD until after its DEL. Earlier releases
 * wrote no such files, so their attachments are found through the records of pods and the files of host-local.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rt_network;

/* A sandbox that a pod's record names, but that no longer exists. */
struct rt_lost_sandbox {
    const char *id, *uid, *name, *namespace_;
    bool was_in_use; /* The record shows that the pod still used it, so it was probably never detached. */
};

struct rt_network_collect_opts {
    const struct rt_lost_sandbox *lost; /* copied */
    size_t lost_len;
    /* Since this time, no other oarsman process has used CNI on this machine. 0: that is not known. */
    int64_t owner_since_wall_ns;
    /* Called once for each attachment or file that cannot be collected yet. The collection goes on trying. */
    void (*failed)(void *user, const char *message);
    void *user;
};

/* Call this once, after the sandboxes have been adopted and before the loop runs. It does not block. */
void rt_network_collect(struct rt_network *n, const struct rt_network_collect_opts *opts);
/* Returns true until DEL has been tried once for each attachment whose pod has no newer one. */
bool rt_network_is_collecting(const struct rt_network *n);

/*
 * Calls DEL for the attachments of all running sandboxes, and forgets them. It is for a process that is about to end
 * all pods, because a plugin's daemon is one of those pods. failed() is called for each DEL that fails, and that
 * attachment is abandoned. Call this before rt_network_collect(). It runs the loop until the plugins have ended.
 */
void rt_network_release_all(struct rt_network *n, void (*failed)(void *user, const char *message), void *user);
