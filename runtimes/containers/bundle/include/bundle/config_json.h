/* SPDX-License-Identifier: Apache-2.0 */
/* config_json.h - the parts of config.json that the backends for containers and for WebAssembly share. Pure. */
#pragma once

#include "base/json_write.h"
#include "base/rlimits.h"

void bundle_write_strings(struct json_writer *w, const char *key, const char *const *items, size_t len);
/* Writes the key "root". path may be NULL. */
void bundle_write_root(struct json_writer *w, const char *path, bool readonly);
/* Writes an item of linux.namespaces: the namespace to join, or a new one if path is NULL. */
void bundle_write_namespace(struct json_writer *w, const char *type, const char *path);
/* Writes an item for each path. NULL stands for the node's namespace, which has no item. */
void bundle_write_pod_namespaces(struct json_writer *w, const char *net_ns, const char *ipc_ns, const char *uts_ns);
/* Writes the key "rlimits" and its list. The two values are the RLIMIT_NOFILE that applies unless limits has one; a
 * nofile_hard of 0 leaves it as inherited. */
void bundle_write_rlimits(struct json_writer *w, const struct rlimits *limits, uint64_t nofile_soft,
                          uint64_t nofile_hard);
