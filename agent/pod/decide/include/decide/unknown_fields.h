/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unknown_fields.h - the parts of a pod's spec that the decoder could not represent (k8s_object_unknown()). Pure.
 *
 * A newer API server sends fields that this version does not know, often as defaults. Like a kubelet, the agent runs
 * such a pod. The decoder also lists known strings in which it has replaced a NUL. Such a pod must not run.
 */
#pragma once

#include "base/json.h"

/* Returns the names of the unknown fields, separated by commas, in the arena, or NULL if there are none. */
const char *unknown_fields_list(const struct json_paths *paths, struct arena *arena);
/* Returns the path of the first string that contained a NUL, or NULL. */
const char *unknown_fields_find_nul(const struct json_paths *paths);
