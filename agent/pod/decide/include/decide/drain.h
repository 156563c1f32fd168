/* SPDX-License-Identifier: Apache-2.0 */
/*
 * drain.h - how long a pod keeps its network after its last container has exited. Pure.
 *
 * close() returns while the kernel still has bytes to send, and they are lost with the pod's link. The sandbox
 * therefore stays until the peers have acknowledged them, for at most the grace period.
 *
 * The terminal phase and the Pod's deletion wait while bytes are flowing, but not for a peer that has stalled. A pod is
 * "tied" to its object if a network plugin or a policy on another node drops it as soon as it has ended. Its object
 * cannot go first, so it waits too. If it is being deleted, it gives up on a peer that has stopped responding.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "decide/record.h"

enum drain_state {
    DRAIN_NONE,       /* The sandbox may be stopped. */
    DRAIN_UNKNOWN,    /* The first sample has not arrived. */
    DRAIN_FOREGROUND, /* The phase and the deletion wait. */
    DRAIN_BACKGROUND, /* Only the sandbox waits. */
};

struct socket_sample {       /* of a pod's network namespace */
    uint64_t connections;    /* TCP connections that it has ever accepted */
    uint64_t link_packets;   /* that its interfaces have ever sent, without loopback */
    uint64_t unsent_bytes;   /* of its TCP sockets, until they are acknowledged */
    uint64_t unsent_fins;    /* likewise */
    uint64_t closed_windows; /* Sockets whose peer responds, but has no space for more bytes. */
};

struct drain { /* All zero: it has not begun. */
    int64_t since_boot_ns;
    int64_t progress_boot_ns;
    int64_t sample_boot_ns; /* when the next sample is due; 0 until the first has been tried */
    bool has_sample;
    struct socket_sample sample;
};

struct drain_conditions {
    bool is_opaque; /* The sockets cannot be seen, so only the link shows whether the pod still sends. */
    bool is_tied;
    bool in_source;
    bool host_port_is_wanted; /* by another pod */
};

struct drain drain_begin(const struct now *now);
/* sample is NULL if none could be taken. */
void drain_record_sample(struct drain *d, const struct socket_sample *sample, const struct now *now);
/* pod may be NULL. */
enum drain_state drain_state_of(const struct drain *d, const struct k8s_pod *pod, const struct pod_record *r,
                                const struct drain_conditions *conditions, const struct now *now);

/* Compares only the numbers. A pod shares a host port with itself if it has any. */
bool pods_share_host_port(const struct k8s_pod *a, const struct k8s_pod *b);
