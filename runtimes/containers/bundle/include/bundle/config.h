/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config.h - fills in the parts of a struct oci_config that all bundles have, and writes and reads it as config.json.
 *
 * The struct borrows from the arguments. The functions that fill it in are pure, and need an arena without a maximum.
 */
#pragma once

#include "base/rlimits.h"
#include "bundle/mounts.h"
#include "bundle/process.h"
#include "init/oci_config.h"

struct oci_user bundle_user(const struct user_ids *user);
/* The two values are the RLIMIT_NOFILE that applies unless limits has one. A nofile_hard of 0 leaves it inherited. */
void bundle_set_rlimits(struct oci_config *c, const struct rlimits *limits, uint64_t nofile_soft, uint64_t nofile_hard,
                        struct arena *arena);
/* Sets the mounts that mount_plan() gives for the same arguments, or returns its error. */
int bundle_set_mounts(struct oci_config *c, const struct mount_line *common, size_t common_len,
                      const struct rt_container_config *config, struct arena *arena, struct err *err);
/* Adds the namespace to join, or a new one if path is NULL. */
void bundle_add_namespace(struct oci_config *c, const char *type, const char *path, struct arena *arena);
/* Here, NULL stands for the node's namespace. */
void bundle_add_pod_namespaces(struct oci_config *c, const char *net_ns, const char *ipc_ns, const char *uts_ns,
                               struct arena *arena);

/* Returns -E2BIG if out is too small. Pure. */
int bundle_config_encode(const struct oci_config *c, struct buf *out, struct err *err);
/* These two block. dir is the bundle. */
int bundle_config_write(const char *dir, const struct oci_config *c, struct err *err);
int bundle_config_read(const char *dir, struct arena *arena, struct oci_config *ret, struct err *err);
