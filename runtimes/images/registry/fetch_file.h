/* SPDX-License-Identifier: Apache-2.0 */
/* fetch_file.h - reads a local file into an ingest. A worker opens and reads the file. */
#pragma once

#include <stdint.h>

#include "base/err.h"
#include "base/loop.h"
#include "fetch_ingest.h"

struct file_source_opts {
    struct loop *loop;
    int dir_fd;         /* The path cannot leave this directory. AT_FDCWD means that the path is trusted. */
    const char *path;   /* It is copied. */
    int64_t size_bytes; /* A file of another size is -EBADMSG. It is negative if it is not known. */
    struct ingest *ingest;
    void (*on_progress)(void *user);                    /* It must not free the source. */
    void (*on_done)(void *user, const struct err *err); /* It runs once, and may free the source. */
    void *user;
};

struct file_source;
int file_source_start(const struct file_source_opts *opts, struct file_source **ret, struct err *err);
struct file_source *file_source_free(struct file_source *s); /* Accepts and returns NULL. */
void file_source_on_space(struct file_source *s);            /* The ingest's window has moved. */
