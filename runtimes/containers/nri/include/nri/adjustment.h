/* SPDX-License-Identifier: Apache-2.0 */
/*
 * adjustment.h - applies the adjustments and updates of plugins. Pure.
 *
 * All arenas are unbounded. A result borrows from the inputs, and replaces lists instead of changing them, so a shallow
 * copy of a message keeps its value.
 */
#pragma once

#include "base/array.h"
#include "nri/messages.h"
#include "rt/container.h"

#define NRI_APPEND(arena, list, more, n) \
    ((list).items = array_join(arena, (list).items, (list).len, more, n, sizeof(*(list).items)), (list).len += (n))

/* ---- adjustment.c ---- */

void nri_container_adjust(struct nri_container *c, const struct nri_adjustment *by, struct arena *arena);
/* Afterwards, sum has the effect of both adjustments in order. */
void nri_adjustment_add(struct nri_adjustment *sum, const struct nri_adjustment *then, struct arena *arena);

/* ---- resources.c ---- */

struct nri_resources nri_resources_from(const struct rt_resources *r, struct arena *arena);
/* Takes over the limits that are set in by. Device rules are left alone. */
void nri_resources_overlay(struct nri_resources *r, const struct nri_resources *by, struct arena *arena);
/* Unsets the limits for which the request differs from before. */
void nri_resources_unset_changed(struct nri_resources *r, const struct rt_resources *before,
                                 const struct rt_resources *request, struct arena *arena);
bool nri_resources_are_set(const struct nri_resources *r);
/* Sets those limits in *to that it has members for. */
void nri_resources_to_limits(const struct nri_resources *r, struct rt_resources *to);
/* Returns the other limits as cgroup files and their values. memory_bytes is the memory limit that is in force. The
 * error names a limit that this version of cgroups does not have. */
int nri_resources_to_files(const struct nri_resources *r, int cgroup_version, int64_t memory_bytes, struct arena *arena,
                           struct json_map *ret, struct err *err);

/* ---- spec.c: config.json ---- */

#define NRI_SECCOMP_ANNOTATION "run.oci.seccomp_bpf_data"
#define NRI_CRI_ANNOTATION     "io.kubernetes.cri." /* the prefix of containerd's annotations */

/* Returns the parts of the container that config.json describes, with all of its annotations. */
int nri_spec_read(const struct oci_config *config, struct arena *arena, struct nri_container *ret, struct err *err);
/* Copies those parts back, after the adjustment has been applied to c. own_cgroup means that the caller applies the
 * limits. */
int nri_spec_write(struct oci_config *config, const struct nri_container *c, const struct nri_adjustment *a,
                   bool own_cgroup, struct arena *arena, struct err *err);
/* Adds the annotations by which containerd names the pod. type is "sandbox" or "container". */
void nri_annotate_like_containerd(struct json_map *to, const struct nri_pod *pod, const char *type,
                                  struct arena *arena);
/* The agent passes instructions to its runtimes in these annotations, so plugins neither see nor set them. */
bool nri_annotation_is_reserved(const char *key);
extern const struct json_type nri_seccomp_type; /* linux.seccomp */
