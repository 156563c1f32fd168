/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tree_walk.h - visits the files of a tree that containers can change meanwhile. Blocking.
 *
 * Each entry is passed as a descriptor, and no link is followed. Containers also choose the tree's depth, so only the
 * current directory stays open. The walk goes up through "..", and checks that it has arrived where it came from.
 */
#pragma once

#include <sys/stat.h>

struct err;

enum { TREE_SKIP = 1 };

struct tree_visitor {
    /* fd is an O_PATH descriptor. A directory is visited before it is listed, and TREE_SKIP omits its entries. */
    int (*visit)(void *user, int fd, const struct stat *st, const char *name, struct err *err);
    /* This decides about an entry that the process has no permission to open. If it is NULL, that is an error. */
    int (*denied)(void *user, int errnum, const char *name, struct err *err);
    void *user;
};

/* Visits everything below root_fd, but not the root itself. Entries that disappear are skipped. Returns -EAGAIN if a
 * directory was moved. In a child process (base/isolate.h), each entry counts as progress. */
int tree_walk(int root_fd, const struct tree_visitor *visitor, struct err *err);
