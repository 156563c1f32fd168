/* SPDX-License-Identifier: Apache-2.0 */
/*
 * translate.h - from a pod's words to the runtime's. Pure: everything that has to be known is an argument.
 */
#pragma once

#include "pod/devices.h"
#include "pod/settings.h"
#include "pod/volumes.h"

/* An arena of this size holds the sandbox of a pod that fills the API server's 1.5 MiB with labels or DNS options. */
enum { TRANSLATE_SANDBOX_BYTES = 8 << 20 };

/* config's strings lie in the arena, in the pod or in settings. err->reason FailedCreatePodSandBox. After a failure,
 * config still has the pod's metadata and annotations, which a pull needs. */
int translate_sandbox(const struct pod_settings *settings, const struct k8s_pod *pod, uint32_t attempt,
                      struct arena *arena, struct rt_sandbox_config *config, struct err *err);

/*
 * The handler that the pod's runtime class stands for; "" when it has none. set: what references_of_sandbox() asks
 * for; ret is borrowed from it. err->reason FailedCreatePodSandBox: there is no such class, or this node has no such
 * handler.
 */
int translate_handler(const struct k8s_pod *pod, const struct fetched_set *set, const struct rt_runtime *runtime,
                      const char **ret, struct err *err);
/* Is that a handler of WebAssembly? false also where that is not known. */
bool translate_prefers_wasm(const struct k8s_pod *pod, const struct fetched_set *set, const struct rt_runtime *runtime);

struct translate_container_in {
    const struct pod_settings *settings;
    const struct k8s_pod *pod;
    struct container_ref ref;
    const struct pod_facts *facts; /* with the pod's addresses */
    const struct fetched_set *fetched;
    const char *sandbox_id;
    uint32_t attempt;
    const char *image_id;
    char *const *volume_image_ids; /* of the container's image volumes, in the order of container_image_at() */
    bool backend_mounts_images;    /* The backend gets the image's ID, not a directory. */
    bool backend_sleeps;           /* It accepts rt_container_config.idle_ms. */
    bool image_has_uid;            /* who the image runs as, where translate_needs_image_user() */
    int64_t image_uid;
    const char *image_username;
    const char *termination_log;     /* on the host */
    const char *hosts_path;          /* on the host; NULL: the container brings its own */
    const char *target_id;           /* of the container that an ephemeral one is to debug; NULL: it has not started */
    struct pod_device_parts plugged; /* of device plugins */
};

/* Returns the mount point of an image volume whose directory is volume_dir. Each image has its own, because a tag can
 * move between two runs while other containers of the pod still use the earlier image. */
const char *translate_image_mount_point(const char *volume_dir, const char *image_id, struct arena *arena);

struct translate_container_out {
    struct rt_container_config config;
    const struct pod_volume_part *parts; /* of volumes, to be mounted before the container is made */
    size_t parts_len;
    const char *skipped; /* of the environment: see env_build() */
};
/* err->reason CreateContainerConfigError. */
int translate_container(const struct translate_container_in *in, struct arena *arena,
                        struct translate_container_out *ret, struct err *err);

/* ---- parts, each with its test ---- */

struct pod_names {
    const char *hostname; /* as the kernel has it: with setHostnameAsFQDN the whole. NULL: the machine's */
    const char *short_name;
    const char *domain; /* "sub.ns.svc.cluster.local"; NULL: none */
};
int translate_names(const struct pod_settings *settings, const struct k8s_pod *pod, struct arena *arena,
                    struct pod_names *ret, struct err *err);

struct dns_config {
    struct rt_strings servers, searches, options;
    const char *warnings; /* what was left out, a line for each event DNSConfigForming; "": nothing */
    bool no_cluster;      /* the pod asks for the cluster's servers, which this node does not know */
};
int translate_dns(const struct pod_settings *settings, const struct k8s_pod *pod, struct arena *arena,
                  struct dns_config *ret);
/* Parses the text of a resolv.conf. The caller frees both lists with strv_free(). */
void translate_resolv_conf(const char *text, char ***ret_servers, char ***ret_searches);

/* Content of /etc/hosts. NULL: too big. */
const char *translate_hosts(const struct pod_settings *settings, const struct k8s_pod *pod,
                            const struct pod_facts *facts, struct arena *arena);
bool translate_wants_hosts(const struct container_ref *c); /* false: it mounts its own /etc/hosts */

bool translate_needs_image_user(const struct k8s_pod *pod, const struct container_ref *c);
int translate_security(const struct translate_container_in *in, struct arena *arena, struct rt_security *ret,
                       struct err *err);

enum rt_namespace_mode translate_pid_mode(const struct k8s_pod_spec *spec);
int translate_too_large(struct err *err, const char *reason);
/* Returns rt_sandbox_config.sandbox_volumes. See arena_failed(). */
struct json_map translate_sandbox_volumes(const struct pod_settings *settings, const struct k8s_pod *pod,
                                          struct arena *arena);

/* "1a2b3c4d…" of name and image alone, so that a newer agent restarts nothing. */
const char *translate_hash(const struct k8s_container *c, struct arena *arena);
/* "/kubepods/burstable": of all pods of a class */
const char *translate_qos_cgroup(const struct pod_settings *settings, enum qos q, struct arena *arena);
