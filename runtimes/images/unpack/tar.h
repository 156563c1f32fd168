/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tar.h - the entries of a tar archive, as the bytes that they are.
 *
 * Names and attributes pass through no character set: a file is called what the archive calls it. Read are ustar, PAX,
 * GNU's and the oldest form, also mixed, sparse files among them. What is forgiven is what the tools forgive that wrote
 * and read the images of the world until now: an end without its two blocks of zeros, a last file without its padding,
 * sizes on what has no content. Content that ends early is an error, and so is an entry of a kind that is not known.
 *
 * Spec: POSIX pax, "ustar Interchange Format" and "pax Interchange Format"; GNU tar manual, "Tar Internals"
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "base/buf.h"

struct err;
struct stream;

enum tar_kind { TAR_FILE, TAR_HARDLINK, TAR_SYMLINK, TAR_DEVICE, TAR_DIR, TAR_PIPE };

struct tar_record { /* of a PAX header */
    const char *key, *value;
    size_t value_len; /* a value may hold any bytes; a NUL follows it */
};

struct tar_entry { /* all borrowed until the next one */
    enum tar_kind kind;
    const char *path, *link;
    uint32_t mode;
    int64_t uid, gid;
    uint64_t size_bytes; /* of a file, with its holes */
    struct timespec mtime;
    const struct tar_record *records;
    size_t records_len;
};

#define TAR_BLOCK_BYTES 512

union tar_block {
    char bytes[TAR_BLOCK_BYTES];
    struct { /* ustar; GNU's differs from prefix on */
        char path[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8], type, link[100], magic[8], owner[32],
            group[32], major[8], minor[8], prefix[155], rest[12];
    };
};

struct tar_extent { /* content; between them are holes */
    uint64_t offset, len;
};

struct tar {
    struct tar_entry entry;
    /* private */
    struct stream *in;
    bool begun;
    struct buf records_text, long_path, long_link; /* of the headers before the entry */
    struct tar_record *records;
    size_t records_len, records_cap;
    char path[100 + 155 + 2], link[101];
    struct tar_extent *extents;
    size_t extents_len, extents_cap, extent;
    uint64_t in_extent;   /* of extents[extent], already read */
    uint64_t left, align; /* of the body in the archive; and bytes to the next block after it */
    int64_t half;         /* of a map of extents: an offset whose length is still to come; -1: none */
};

void tar_init(struct tar *t, struct stream *in);
void tar_done(struct tar *t);
/* 1: t->entry is the next one; 0: the archive has ended; < 0. */
int tar_next(struct tar *t, struct err *err);
/* The next piece of a file's content, borrowed until the next call. 1; 0: that was all; < 0. */
int tar_read(struct tar *t, const char **ret_data, size_t *ret_len, uint64_t *ret_offset, struct err *err);
const struct tar_record *tar_record(const struct tar_entry *e, const char *key); /* the last of that key; NULL: none */

int tar_number(const char *field, size_t len,
               int64_t *ret); /* octal, or binary with the highest bit set. < 0: too large. Pure */
