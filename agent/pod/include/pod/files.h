/* SPDX-License-Identifier: Apache-2.0 */
/* files.h - a pod's own files: /etc/hosts, termination logs, container logs and their links. pod/io provides them. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pod/callback.h"

struct pod_files;

struct pod_file {
    const char *path; /* Missing parent directories are created. */
    const char *text;
    uint32_t mode;
    bool only_if_absent; /* An existing file stays, because a container may have written to it. */
};
/* Creates the directory dir with mode 0755, and then writes the files. It waits. */
int pod_files_write(struct pod_files *f, const struct pod_file *files, size_t len, const char *dir, struct err *err);

struct pod_link {
    const char *path; /* NULL: the entry is skipped */
    const char *target;
};
enum pod_link_change {
    POD_LINK_CREATE, /* It replaces an existing link. */
    POD_LINK_REPAIR, /* It creates a link that is missing, if its target exists. */
    /* It spares a link that now has another target. Without a target it removes any file. It reports only errors that
     * are worth a retry. */
    POD_LINK_REMOVE,
};
/* The changes take effect in the order of the calls. links is copied, and done may be NULL. */
void pod_files_change_links(struct pod_files *f, enum pod_link_change change, const struct pod_link *links, size_t len,
                            pod_done_fn done, void *user);

/* Returns false only if the pod is known to have had no directory when the agent started. */
bool pod_files_had_directory(struct pod_files *f, const char *uid);
int pod_files_remove_tree(struct pod_files *f, const char *path, struct err *err); /* It waits. */

/* These four wait, and the caller frees the text. The first two read the last max_bytes of a file, and the last lines
 * of a container's log. They return NULL after a transient error or a cancellation. */
char *pod_files_read_tail(struct pod_files *f, const char *path, size_t max_bytes);
char *pod_files_read_log(struct pod_files *f, const char *path, size_t max_lines, size_t max_bytes);
/* Reads the node's resolv.conf. */
int pod_files_read_resolver(struct pod_files *f, const char *path, char **ret_text, struct err *err);
/* Reads the node's /etc/hosts. The text is empty if the file is missing. Only a transient error is returned. */
int pod_files_read_hosts(struct pod_files *f, char **ret_text, struct err *err);

/* path is the log of one run. Removes the logs of that run and of earlier ones, except for the newest max_bytes. */
void pod_files_prune_logs(struct pod_files *f, const char *path, int64_t max_bytes);
/* Renames a log that is larger than max_bytes, keeps max_files of it, and compresses the older ones. The result is
 * -EAGAIN if the log is not that large, -EBUSY if it has been rotated in this second, and -ENOENT if it is missing. */
void pod_files_rotate(struct pod_files *f, const char *path, int64_t max_bytes, int64_t max_files, pod_done_fn done,
                      void *user);
/* Undoes the last rotation, if the container has not created a new log. */
void pod_files_restore_log(struct pod_files *f, const char *path, pod_done_fn done, void *user);

struct pod_log_retention { /* for the logs of deleted pods */
    /* Moves a pod's log directory away, or removes it if it cannot be retained. It waits. */
    int (*add)(struct pod_log_retention *r, const char *pod_dir, int64_t deleted_wall_ns, struct err *err);
    void (*reclaim)(struct pod_log_retention *r); /* The node has disk pressure. */
};

/* Leaves the log directory of a deleted pod and its links in place for a while, so that log collectors find them. */
struct pod_log_grace {
    /* Takes over their removal. links is copied. If it returns false, it has done nothing and done() is not called. */
    bool (*begin)(struct pod_log_grace *g, const char *pod_dir, char *const *links, pod_done_fn done, void *user);
    bool (*has)(struct pod_log_grace *g, const char *pod_dir);
    /* Ends the grace period of a directory now. has() must be true. */
    void (*end)(struct pod_log_grace *g, const char *pod_dir, pod_done_fn done, void *user);
    void (*reclaim)(struct pod_log_grace *g); /* Ends all grace periods. */
    size_t removals;                          /* in flight */
};
