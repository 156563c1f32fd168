/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unpack.h - reads one layer, and stores it as a directory or as the content area of an EROFS file.
 *
 * The directory contains the files that the layer adds, and whiteouts (character devices 0:0) for those that it
 * removes. Opaque directories are only reported, because setting their trusted.* attribute needs CAP_SYS_ADMIN.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "below.h"
#include "budget.h"

struct err;
struct stored_layer;

struct unpack_request {
    int in_fd;               /* This is a tar archive, which may be compressed. It is read to its end. */
    bool use_zlib;           /* Otherwise ISA-L inflates gzip. */
    const char *digest_like; /* a digest of the algorithm to use; NULL: sha256 */
    struct unpack_limits limits;
    struct stored_layer *stored; /* Unless it is NULL, it is read instead of in_fd. */
};

struct unpack_directory {
    int root_fd; /* This is an empty directory, open for reading. The umask must be 0. */
    /* It is called after the input has ended. NULL means that there are no lower layers. */
    int (*get_below)(void *user, struct below *ret, struct err *err);
    void *user;
    /* Unless it is 0, this empty file, open for reading and writing, gets the list of entries if stored_layer.h can use
     * it. */
    int entries_fd;
};

struct unpack_erofs {
    int image_fd, entries_fd; /* Both files are empty. erofs.h describes the step that must follow. */
    uint32_t block_bytes;
};

struct unpack_result {
    char diff_id[136]; /* digest of the uncompressed stream */
    uint64_t bytes;    /* content of all regular files */
    uint64_t entries;
    uint64_t xattrs_skipped;
    uint32_t entries_checksum; /* the CRC-32 of the list in entries_fd; 0 if none was written */
    bool used_isal;            /* It is also valid after an error. */
    /* The following members are only for a directory. */
    uint64_t devices_skipped;
    struct buf opaque; /* paths of opaque directories, each ended by a NUL; caller frees with buf_done() */
};

/* Both block. After an error, which names the entry, the caller removes what was written. err must not be NULL. */
int unpack_to_directory(const struct unpack_request *request, const struct unpack_directory *to,
                        struct unpack_result *ret_result, struct err *err);
int unpack_to_erofs(const struct unpack_request *request, const struct unpack_erofs *to,
                    struct unpack_result *ret_result, struct err *err);
