/* SPDX-License-Identifier: Apache-2.0 */
/* fact_object.h - API objects for tests in C; the test links k8s_types. */
#pragma once

#include "fact.h"
#include "k8s/object.h"

/* Decodes an object from JSON, which may be written with single quotes. The caller unrefs it. */
static inline struct k8s_object *fact_object(const struct json_type *type, const char *json)
{
    struct k8s_object *o = NULL;
    struct err err = ERR_INIT;
    if (k8s_decode(type, fact_json(json), strlen(json), &o, &err) < 0)
        fail_msg("%s: %s", json, err.msg);
    return o;
}
