/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config.h - the node's settings, from defaults, files and flags, in that order.
 *
 * One table (settings.c) has flag, field, kind, default, unit and meaning of each setting. Flags, both documents,
 * --help and the documentation's table of settings come from it.
 *
 * Documents: KubeletConfiguration (kubelet.config.k8s.io/v1beta1), because every tool writes one, and
 * OarsmanConfiguration (oarsman.dev/v1alpha1) for what the kubelet has no field for; one file may have both.
 * A field or a kubelet's flag that is not honoured is refused or named in a warning, never ignored in silence
 * (unsupported.c). One error has all refusals; warnings come only if nothing is refused.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cleanup.h"

struct err;
struct buf;

struct config_pair {
    char *key, *value;
};
struct config_map {
    struct config_pair *items;
    size_t len;
};
struct config_taint {
    char *key, *value, *effect;
};
struct config_taints {
    struct config_taint *items;
    size_t len;
};
struct config_grace { /* of pods of this priority, and of those up to the next */
    int64_t priority, seconds;
};
struct config_graces {
    struct config_grace *items;
    size_t len;
};

enum virtual_network { VIRTUAL_NETWORK_HOST_CNI, VIRTUAL_NETWORK_PLACEHOLDERS, VIRTUAL_NETWORK_BRIDGE };

/* What "oarsman virtual-node" has found out about the host of its pod. */
struct config_virtual_node {
    const char *host_process;    /* the /proc directory of a process in the host's namespaces */
    const char *attachments_dir; /* on the host, so that the CNI attachment records outlive the pod */
    const char *placeholder_dir; /* on the host, with the sockets of the placeholder pods */
    const char *host_name;       /* of its Node; NULL: not known */
    const char *outer_namespace;
    const char *const *host_addresses;
    enum virtual_network network;
    const char *network_reason; /* why the host's CNI plugins are not used; NULL: they are */
};

/* Strings are NULL or "" when not set, as the table's default says. Lists (char **) end in NULL; NULL: empty. */
struct config {
    /* flags alone */
    char *kubeconfig, *bootstrap_kubeconfig;
    char *config_file, *config_dir;
    char *hostname_override;
    char **node_ips;
    char *cloud_provider;
    char *version; /* see config_reported_version() */
    struct config_map node_labels;
    char *root_dir;
    char *cert_dir;

    /* KubeletConfiguration */
    int64_t verbosity;
    char *log_format;
    struct config_map feature_gates; /* see config_has_memory_qos() */
    char *address;
    int64_t port;
    char *tls_cert_file, *tls_private_key_file;
    char *tls_min_version, **tls_cipher_suites, **tls_curves;
    bool debugging_handlers, system_logs;
    int64_t stream_idle_ms; /* 0: connections are never closed */
    bool server_tls_bootstrap, rotate_certificates;
    char *client_ca_file;
    bool webhook_authn;
    int64_t authn_cache_ttl_ms;
    char *authorization_mode;
    int64_t authz_allow_ttl_ms, authz_deny_ttl_ms;
    bool enable_server;
    int64_t healthz_port;
    char *healthz_bind_address;
    bool register_node;
    struct config_taints register_with_taints;
    int64_t status_update_ms, status_report_ms;
    int64_t lease_duration_s;
    int64_t status_max_images;
    int64_t image_gc_high_percent, image_gc_low_percent, image_gc_min_age_ms, image_gc_max_age_ms;
    char *image_credential_providers, *image_credential_providers_dir;
    char *provider_id;
    char *static_pod_path, *static_pod_url;
    struct config_map static_pod_headers;
    int64_t file_check_ms, http_check_ms;
    int64_t max_pods, pods_per_core;
    int64_t pod_pids_limit;
    int64_t ids_per_pod;
    char *pod_cidr;
    char *cgroup_root;
    char *cgroup_driver;
    bool cpu_cfs_quota;
    int64_t cpu_cfs_quota_period_ms;
    char *single_process_oom_kill; /* "true", "false"; NULL: as the version of cgroups has it */
    char *swap_behavior;
    bool fail_swap_on, fail_cgroup_v1;
    double memory_throttling_factor; /* 0: not set */
    char *memory_reservation_policy;
    char *cpu_manager_policy, *memory_manager_policy, *topology_manager_policy, *topology_manager_scope;
    struct config_map cpu_manager_options, topology_manager_options;
    int64_t cpu_manager_period_ms;
    char *reserved_system_cpus;
    struct config_map reserved_memory; /* The keys are "NODE:RESOURCE". */
    char *cluster_domain;
    char **cluster_dns;
    char *resolv_conf;
    int64_t log_max_bytes, log_max_files, log_monitor_ms;
    char *pod_logs_dir;
    int64_t oom_score_adj;
    struct config_map kube_reserved, system_reserved;
    struct config_map eviction_hard, eviction_soft, eviction_soft_grace, eviction_min_reclaim;
    bool eviction_merge_defaults; /* eviction_hard has them already */
    int64_t eviction_max_grace_s, eviction_transition_ms;
    char **enforce_node_allocatable; /* "pods", "kube-reserved", …; see config_enforces() */
    char *kube_reserved_cgroup, *system_reserved_cgroup;
    char *image_verification_policy, **image_verification_allowlist;
    bool serialize_image_pulls;
    int64_t max_parallel_image_pulls;
    int64_t registry_pull_qps, registry_burst;
    int64_t event_qps, event_burst;
    int64_t api_qps, api_burst;
    int64_t max_restart_backoff_ms;
    int64_t shutdown_grace_ms, shutdown_critical_ms;
    struct config_graces shutdown_graces;
    bool protect_kernel_defaults;
    bool make_iptables_util_chains;
    bool seccomp_default;
    char **allowed_unsafe_sysctls;
    struct config_map default_pod_sysctls;

    /* OarsmanConfiguration */
    char *state_dir, *run_dir;
    int64_t old_logs_bytes;
    int64_t deleted_logs_grace_ms, deleted_logs_ms, deleted_logs_bytes;
    int64_t max_boost_ms;
    bool early_probes;
    bool pod_sleep;
    int64_t pod_sleep_overcommit;
    int64_t stall_timeout_ms;
    char *runtime_handler, *runtime_path, *conmon_path;
    char *container_id_prefix;
    bool keep_secrets;
    char *cri_endpoint;
    struct config_map runtime_handlers;
    char **sandboxed_handlers, **writable_cgroup_handlers;
    struct config_map rlimits, max_rlimits; /* see config_rlimits() */
    char **cdi_dirs;
    bool device_ownership;
    char *nri_socket, *nri_plugin_dir, *nri_config_dir, *nri_toleration;
    char **nri_required_plugins, **nri_rejected_adjustments;
    int64_t nri_registration_ms, nri_request_ms;
    char **wasm_handlers;
    bool wasm_text_format, wasm_local_modules, wasm_krustlet;
    int64_t wasm_compile_bytes, wasm_compile_ms;
    char *network_mode, *network_services;
    char *pod_cidr_pool;
    bool network_test_paths;
    char *bridge_name, *bridge_cidr;
    int64_t bridge_mtu; /* 0: as the link with the node's address */
    bool guest;         /* no setting: the machine also has other uses (struct rt_network_config) */
    char **bridge_non_masquerade_cidrs;
    char *bridge_forward_rules;
    bool enforce_policies, ignore_foreign_policies, log_policy_drops;
    bool cni_prepare_kernel;
    char *overlay_mode;
    int64_t overlay_port;
    char *network_encryption;
    char *wireguard_mode, *wireguard_preshared_key_file;
    char **wireguard_cluster_cidrs;
    int64_t wireguard_port;
    char *cni_conf_dir;
    char **cni_bin_dirs;
    char **insecure_registries;
    char *registry_certs_dir;
    char **registry_hosts_dirs;
    char *image_layer_format, *containerd_content_dir, *image_verifier_dir, *image_preload_dir;
    int64_t image_pull_memory_bytes, image_progress_timeout_ms, image_min_free_bytes;
    int64_t image_max_layer_bytes, image_max_layer_entries, image_max_layers, image_max_config_bytes;
    bool register_taint;
    char **api_server_addresses, **api_server_local_ports;
    bool api_server_discovery;
    char *api_server_tunnel_url;
    char *k3s_url;

    const struct config_virtual_node *virtual_node; /* no setting, and borrowed; NULL on an ordinary node */
};

/* Defaults only. Cannot fail: the table's defaults are tested. */
void config_init(struct config *c);
void config_done(struct config *c);
DEFINE_CLEANUP_DONE(struct config, config_done)

typedef void (*config_warn_fn)(void *user, const char *message);
struct config_warn {
    config_warn_fn fn; /* NULL: dropped */
    void *user;
};

/*
 * Flags of "oarsman agent": "--name value" or "--name=value"; a bool may stand alone. The file of --config is
 * read first, then those of --config-dir, so that flags win. argv[0] is skipped.
 * err: "--port: expected an integer from 1 to 65535, got \"x\"; FILE:12: authentication.…: …; line 15: …".
 * The code is -EINVAL, or the transient error that kept a file from being read.
 */
int config_parse(struct config *c, int argc, char *const *argv, const struct config_warn *warn, struct err *err);

/* The time that pods of each priority have at the machine's shutdown: shutdownGracePeriodByPodPriority, or the meaning
 * of the two shorter fields. Lowest priority first; empty: pods are not ended. The caller frees the items. */
struct config_graces config_shutdown_graces(const struct config *c);

int64_t config_shutdown_seconds(const struct config *c); /* the sum of those times. Pure */

/* Returns the value of --version if it is a version of Kubernetes, and otherwise NULL. Pure. */
const char *config_reported_version(const struct config *c);
/* Returns whether the feature gate MemoryQoS is enabled, which is the default. Pure. */
bool config_has_memory_qos(const struct config *c);
/* Returns imagePullCredentialsVerificationPolicy, or "NeverVerify" if its feature gate is disabled. */
const char *config_image_verification_policy(const struct config *c);

/* A value of runtime.handlers with this prefix is a CRI endpoint. Any other value is a program. */
#define CONFIG_CRI_SCHEME "unix://"

struct config_machine {
    bool cgroup_v2, has_swap, can_notify_systemd;
};
/* Reports the settings that have no effect on this machine. Pure. */
void config_check_machine(const struct config *c, const struct config_machine *machine, const struct config_warn *warn);

/* All flags, without dashes, in the table's order; NULL: no more. Pure. */
const char *config_flag_name(size_t i);
/* name: without dashes and value. ret_takes_value: "--name" must be followed by one. Pure. */
bool config_has_flag(const char *name, bool *ret_takes_value);
/* Returns the arguments in a form that a service can store: each flag is one word, "--NAME=VALUE", without
 * whitespace around the value, and paths are absolute. The caller owns the result. */
char **config_flags_normalize(char *const *argv);

/* One file's text; name is for messages. Several YAML documents; JSON is YAML. */
int config_parse_documents(struct config *c, const char *name, const char *text, size_t len,
                           const struct config_warn *warn, struct err *err);

/*
 * Takes over the KubeletConfiguration of a cluster's other nodes: appends a line for each field that this agent honours
 * to out, and reports the others to warn. own (NULL-terminated): fields to skip, because the caller writes them.
 */
int config_translate(const char *name, const char *text, size_t len, const char *const *own,
                     const struct config_warn *warn, struct buf *out, struct err *err);

/* Checks what a single value's type cannot express. Names the setting in the error. */
int config_validate(const struct config *c, struct err *err);

/* The agent sets these as a kubelet does, or with protectKernelDefaults requires them. The last path is NULL. */
struct config_kernel_parameter {
    const char *path; /* below /proc/sys */
    int64_t value;
};
extern const struct config_kernel_parameter config_kernel_parameters[];

/* Parses the setting rlimits or max_rlimits. Pure. */
struct rlimits;
int config_rlimits(const struct config_map *setting, struct rlimits *ret, struct err *err);

char *config_cert_dir(const struct config *c);                  /* caller owns */
bool config_enforces(const struct config *c, const char *what); /* enforceNodeAllocatable has it. Pure */
/* GnuTLS priorities for tlsMinVersion, tlsCipherSuites and tlsCurvePreferences. Caller owns. */
char *config_tls_priorities(const struct config *c);

/* For how long the soft threshold of a signal ("memory.available") must be met; -1: there is no such period. Pure. */
int64_t config_soft_grace_ms(const struct config *c, const char *signal);

/* Text for "oarsman agent --help" and the documentation's table of settings, both from the table. */
void config_print_help(struct buf *out);
void config_print_markdown(struct buf *out);
void config_print_values(const struct config *c, struct buf *out); /* what is in force, "flag=value" a line */
void config_print_json(const struct config *c, struct buf *out);   /* what is in force, as a KubeletConfiguration */
void config_print_manual(struct buf *out);                         /* as paragraphs of a manual page (roff) */
void config_put_roff(struct buf *out, const char *text);           /* text as it is, whatever it begins with */
void config_print_flags(struct buf *out);                          /* their names, with spaces between them */
