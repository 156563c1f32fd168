/* SPDX-License-Identifier: Apache-2.0 */
/* selinux.h - applies the SELinux labels of config.json. Each function does nothing for a NULL or empty label. */
#pragma once

struct err;

/* Sets the label of the thread's next program ("exec"), keyrings ("keycreate") or sockets ("sockcreate"). This needs
 * the node's /proc, because the container can have anything at that path. */
int init_selinux_set(const char *attribute, const char *label, struct err *err);
/* These two do the same in separate steps, of which only the first needs /proc. With the attribute "current", a process
 * that has one thread changes its own label. */
int init_selinux_open(const char *attribute, const char *label, int *ret_fd, struct err *err);
int init_selinux_write(int fd, const char *label, struct err *err);

/* Labels all files of a new file system. context_fd is a result of fsopen(2). */
int init_selinux_set_mount_context(int context_fd, const char *label, struct err *err);
/* Labels one file. fd may be an O_PATH descriptor. This needs the node's /proc. */
int init_selinux_label_file(int fd, const char *label, struct err *err);
