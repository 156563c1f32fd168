/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erofs.h - the second step for an EROFS layer: checks the unpacker's list and writes all metadata.
 *
 * The unpacker has left block 0 free and has written each file's content to consecutive blocks. This step appends the
 * inodes and then the directory blocks, and finally overwrites block 0 with the superblock. The kernel therefore parses
 * no byte that the unpacker wrote. The image needs no optional feature, so Linux 5.4 and later can mount it.
 */
#pragma once

#include <stdint.h>

#include "below.h"
#include "entry.h"

struct erofs_request {
    int image_fd; /* No other process may still be able to write to this file. */
    struct entry_list list;
    uint64_t min_free_bytes; /* See struct disk_budget. */
    uint32_t block_bytes;    /* Linux 6.1 mounts only images whose block size is the page size. */
    uint8_t uuid[16];        /* overlayfs needs it to tell the layers apart in file handles. */
    /* It is called at most once, after all work that does not depend on the lower layers. */
    int (*get_below)(void *user, struct below *ret, struct err *err);
    void *user;
};

int erofs_complete(const struct erofs_request *request, struct err *err);
