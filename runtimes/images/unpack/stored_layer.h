/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_layer.h - reads the entries of an archive back from a layer of the store.
 *
 * What a layer looks like on disk depends on the layers below it, but its list of entries does not. That list and the
 * files' content can therefore replace the archive when the same layer is needed on another base.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "budget.h"
#include "entry.h"

struct stored_layer {
    int fd; /* the EROFS file, or the layer's directory as a read-only detached mount */
    bool is_erofs;
    struct entry_list list;
    int file_fd;             /* the current file of a directory */
    uint64_t start, at, end; /* the current entry's content, as offsets in file_fd or in the EROFS file */
    uint64_t data_end;       /* There is no hole between at and this offset. */
    char *buffer;
};

/* dir is layers/HEX. It must be opened before confine(), and stays open until the process exits. */
int stored_layer_open(struct stored_layer *s, const char *dir, const struct unpack_limits *limits, struct err *err);
/* These work like tar_next() and tar_read(). */
int stored_layer_next(struct stored_layer *s, struct entry *ret, struct err *err);
int stored_layer_read(struct stored_layer *s, const char **ret_data, size_t *ret_len, uint64_t *ret_offset,
                      struct err *err);
