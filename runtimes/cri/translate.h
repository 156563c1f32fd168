/* SPDX-License-Identifier: Apache-2.0 */
/* translate.h - converts between the runtime contract and CRI messages. All functions are pure. */
#pragma once

#include "cri_api/lifecycle.h"
#include "rt/runtime.h"

#define CRI_LABEL_OWNER       "oarsman.dev/owner"
#define CRI_ANNOTATION_RECORD "oarsman.dev/record"

/* A record holds the parts of a request that CRI does not report back. It is an annotation of the sandbox or container,
 * so the two are created and removed atomically. */
#define CRI_RECORD_FIELDS(F)                                                                                     \
    F(embed, rt_resources, resources, "resources", 0)                                                            \
    /* A sandbox has these. CreateContainer needs its PodSandboxConfig, which is stored without the two maps. */ \
    F(value, struct json_bytes, config, "config", 0)                                                             \
    F(value, const char *, cgroup_parent, "cgroupParent", 0)                                                     \
    F(value, bool, is_slice, "isSlice", 0)                                                                       \
    /* A container has these. */                                                                                 \
    F(value, const char *, sandbox_id, "sandboxID", 0)                                                           \
    F(value, const char *, image, "image", 0)                                                                    \
    F(value, const char *, image_id, "imageID", 0)                                                               \
    F(value, bool, tty, "tty", 0)
JSON_STRUCT(cri_record, CRI_RECORD_FIELDS);

/* ---- Requests. They borrow from their input, and the arena must have no maximum. ---- */

struct cri_target { /* This describes the node, the runtime and the pod's handler. */
    const char *owner;
    const char *pod_cgroup; /* the full path, as the runtime needs it */
    bool uses_slices, cgroup_v2, counts_swap, oom_group;
    struct cri_runtime_features features;
    struct rt_handler handler;
    char *const *masked_paths; /* from rt_masked_paths_find() */
};

/* These fail with -ENOTSUP if CRI or the runtime lacks a requested feature. */
int cri_translate_sandbox(const struct rt_sandbox_config *config, const struct cri_target *target, struct arena *arena,
                          struct cri_run_pod_sandbox_request *ret, struct err *err);
int cri_translate_container(const struct rt_container_config *config, const struct cri_pod_sandbox_config *sandbox,
                            const struct cri_target *target, struct arena *arena,
                            struct cri_create_container_request *ret, struct err *err);
int cri_translate_resources(const struct rt_resources *resources, const struct cri_target *target, struct arena *arena,
                            struct cri_linux_container_resources *ret, struct err *err);
/* limits are those of the pod's cgroup, which include the overhead. */
struct cri_update_pod_sandbox_resources_request
cri_translate_sandbox_resize(const char *id, const struct rt_resources *limits,
                             const struct cri_linux_container_resources *overhead);
/* Gives a container without a user that of its image, which runtimes leave to their client. Enforces not_root. */
int cri_resolve_user(struct cri_container_security *security, const struct cri_image *image, bool not_root,
                     struct err *err);

enum { CRI_SIGNAL_NAME_BYTES = 24 };
/* Returns the name of a value of CRI's enum Signal, or NULL. The name may be in the buffer. */
const char *cri_signal_name(int32_t value, char buffer[CRI_SIGNAL_NAME_BYTES]);

/* ---- Responses. The arena must have no maximum. ---- */

/* An ID becomes a file name and a part of a URL, so only a few characters are accepted. */
bool cri_id_is_valid(const char *id);
bool cri_is_owned(const struct json_map *labels, const char *owner);

struct cri_view { /* This is a sandbox or a container. It does not point into the response. */
    const char *pod_uid;
    int32_t state; /* as CRI numbers it */
    struct cri_record record;

    struct rt_sandbox sandbox;
    struct cri_pod_sandbox_config sandbox_config;
    const char *handler;

    struct rt_container container;
    const char *cgroup_name; /* the container's directory in the pod's cgroup, or NULL */
};
void cri_view_sandbox(const struct cri_pod_sandbox_status *status, struct arena *arena, struct cri_view *ret);
void cri_view_container(const struct cri_container_status *status, const struct json_map *info, struct arena *arena,
                        struct cri_view *ret);
struct rt_image cri_view_image(const struct cri_image *image); /* The result borrows from the response. */
struct rt_container_stats cri_view_stats(const struct cri_container_stats *stats);
uint64_t cri_view_number(const struct cri_uint64_value *number); /* An absent number is 0. */
