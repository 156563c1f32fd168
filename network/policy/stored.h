/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored.h - a NetworkPolicy as its watch keeps it. Pure.
 *
 * A rule takes two bytes in the API server's storage and 48 when it is decoded, so a valid policy can exceed the limits
 * of the decoder. That would fail the whole list, for all namespaces. The watch therefore keeps the spec as text.
 */
#pragma once

#include "k8s/object.h"

#define STORED_METADATA_FIELDS(F)                     \
    F(value, const char *, name, "name", 0)           \
    F(value, const char *, namespace, "namespace", 0) \
    F(value, const char *, uid, "uid", 0)             \
    F(value, const char *, resource_version, "resourceVersion", 0)
JSON_STRUCT(stored_metadata, STORED_METADATA_FIELDS);

#define STORED_POLICY_FIELDS(F)                        \
    F(embed, stored_metadata, metadata, "metadata", 0) \
    F(value, struct json_raw, spec, "spec", 0)
JSON_STRUCT(stored_policy, STORED_POLICY_FIELDS);

/* Returns a k8s_network_policy that has only the spec, or NULL if that cannot be decoded. */
struct k8s_object *stored_policy_decode(const struct k8s_object *stored);
