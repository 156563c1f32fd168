/* SPDX-License-Identifier: Apache-2.0 */
/* fields.h - tables of the fields that plugins can set. */
#pragma once

#include "nri/adjustment.h"
#include "nri/merge.h"

struct nri_list { /* the layout of every list and map */
    const char *items;
    size_t len;
};

enum nri_shape { NRI_POINTER, NRI_STRING, NRI_KEYED_LIST, NRI_SPECIAL };
struct nri_field {
    int32_t number;   /* in NRI's enum Field */
    const char *name; /* likewise */
    enum nri_shape shape;
    size_t offset;           /* in struct nri_adjustment or struct nri_resources */
    size_t element_bytes;    /* of a list */
    size_t container_offset; /* of the same value in struct nri_container; 0: there is none */
    enum nri_target target;  /* the most restricted one that supports the field */
};
enum { NRI_FIELD_HOOKS = 3, NRI_FIELD_ARGS = 7, NRI_FIELD_SECCOMP = 32, NRI_FIELD_NAMESPACE, NRI_FIELD_SYSCTL };

/* Both end with a row that has no name. */
extern const struct nri_field nri_adjustment_fields[], nri_resource_fields[];

bool nri_field_is_set(const struct nri_field *f, const void *message);
struct nri_list nri_field_list(const struct nri_field *f, const void *message);
const char *nri_field_key(const struct nri_field *f, struct nri_list list, size_t i);
/* Applies the field of a message to the member at "to". Lists keep their removal marks only if keep_marks is set. */
void nri_field_apply(const struct nri_field *f, const void *message, void *to, bool keep_marks, struct arena *arena);
