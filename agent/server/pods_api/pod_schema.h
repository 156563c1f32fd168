/* SPDX-License-Identifier: Apache-2.0 */
/* pod_schema.h - the protobuf numbers of a Pod's JSON fields. The table has no pointers, so it takes no memory until it
 * is read. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The other message types follow SCHEMA_POD. */
enum { SCHEMA_SCALAR, SCHEMA_TIME, SCHEMA_QUANTITY, SCHEMA_INT_OR_STRING, SCHEMA_POD };

struct schema_field {
    uint8_t message, number;
    char key[52]; /* empty for a message whose fields are inlined in JSON */
    uint8_t type; /* of the value, or of each element of a list or map */
    bool is_map;
};

extern const struct schema_field pod_schema[]; /* sorted by message and number */
extern const size_t pod_schema_len;
