/* SPDX-License-Identifier: Apache-2.0 */
/* namespace.h - the metadata of a Namespace, v1. */
#pragma once

#include "k8s/meta.h"

#define K8S_NAMESPACE_FIELDS(F)                          \
    F(value, const char *, kind, "kind", 0)              \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(embed, k8s_object_meta, metadata, "metadata", 0)   \
    F(ignored, json_any, spec, "spec", 0)
JSON_STRUCT(k8s_namespace, K8S_NAMESPACE_FIELDS);
