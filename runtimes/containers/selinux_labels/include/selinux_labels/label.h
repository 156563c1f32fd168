/* SPDX-License-Identifier: Apache-2.0 */
/* label.h - chooses SELinux labels, which have the form user:role:type:level. Pure. */
#pragma once

#include "base/arena.h"
#include "rt/runtime.h"

struct selinux_defaults { /* These are the policy's labels for containers. */
    struct rt_selinux_options process, file;
    const char *shared_file;   /* All containers can read and write a file with this label. */
    const char *readonly_file; /* All containers can read a file with this label. */
};

struct selinux_labels { /* Both are NULL if a container has no labels. */
    const char *process, *file;
};

/* Returns false if the label does not have all four parts. The parts are in the arena. */
bool selinux_label_split(const char *label, struct arena *arena, struct rt_selinux_options *ret);
struct rt_selinux_options selinux_options_copy(struct arena *arena, const struct rt_selinux_options *from);

/* Returns the value of the line KEY=VALUE or KEY = "VALUE" in a file of /etc/selinux, or NULL. */
const char *selinux_config_value(const char *text, const char *key, struct arena *arena);
/* Parses a policy's lxc_contexts file. */
int selinux_defaults_parse(const char *text, struct arena *arena, struct selinux_defaults *ret, struct err *err);

/*
 * The options replace parts of the default process label, and their user and level also apply to files. pod_level is
 * used if they name no level. Returns -EINVAL for a malformed part, so the results are safe in quoted mount options.
 */
int selinux_labels_choose(const struct selinux_defaults *defaults, const struct rt_selinux_options *options,
                          const char *pod_level, struct arena *arena, struct selinux_labels *ret, struct err *err);

/* Returns a level "s0:cA,cB" that is not among those in use, or NULL if the arena is full. The search starts from the
 * pod's UID, so a pod normally has the same level after a reboot, and its files need no new labels. */
const char *selinux_level_choose(const char *pod_uid, const struct rt_strings *in_use, struct arena *arena);
