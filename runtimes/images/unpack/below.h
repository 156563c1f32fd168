/* SPDX-License-Identifier: Apache-2.0 */
/*
 * below.h - read-only access to the lower layers.
 *
 * Without CAP_SYS_ADMIN, a process cannot see that a directory is opaque. An implicit directory inside an opaque one
 * therefore takes its attributes from a hidden directory of the same name.
 */
#pragma once

#include <stddef.h>

#include "base/limits.h"

struct err;

struct below {
    int fds[LIMIT_IMAGE_LAYERS]; /* These are the root directories, nearest first. */
    size_t len;
};

/* Opens a layer's directory as a read-only detached mount, which ".." cannot leave. It needs CAP_SYS_ADMIN. */
int below_open(const char *path, int *ret_fd, struct err *err);

enum below_kind { BELOW_NOTHING, BELOW_DIRECTORY, BELOW_SYMLINK, BELOW_OTHER };
/* Returns the kind of file that the lower layers show at a path without symlinks, or an error. Unless the
 * result is BELOW_NOTHING, the caller closes the O_PATH descriptor *ret_fd. */
int below_lookup(const struct below *b, const char *path, int *ret_fd, struct err *err);

/* Waits for the descriptors that the agent sends; see protocol.h. They stay open until the process exits. */
int below_receive(int socket_fd, struct below *ret, struct err *err);
