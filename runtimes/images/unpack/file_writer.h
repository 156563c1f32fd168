/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_writer.h - collects small pieces at ascending offsets into large aligned writes.
 *
 * The page cache stores such writes in large folios, which is several times cheaper than a write per file.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"

struct disk_budget;
struct err;

struct file_writer { /* The caller initializes only the public members. */
    int fd;
    struct disk_budget *disk;
    uint64_t offset;  /* The buffer starts at this position in the file. */
    bool preallocate; /* The file may become too long, so the caller must truncate it. */
    /* private */
    uint8_t *buffer;
    size_t len;
    uint64_t dense_bytes, allocated_end;
};

/* The offset must not precede the end of the last piece. A small gap gets zeros, and a large one is a hole. */
int file_writer_put(struct file_writer *w, uint64_t offset, const void *data, size_t len, struct err *err);
int file_writer_flush(struct file_writer *w, struct err *err);
void file_writer_done(struct file_writer *w);
DEFINE_CLEANUP_DONE(struct file_writer, file_writer_done)

int file_pwrite_all(int fd, const void *data, size_t len, uint64_t offset, struct err *err);
