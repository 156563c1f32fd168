/* SPDX-License-Identifier: Apache-2.0 */
#define MESSAGE(stem, FIELDS)      \
    PROTOBUF_STRUCT(stem, FIELDS); \
    PROTOBUF_TYPE(stem, FIELDS)
#include "messages.h"
