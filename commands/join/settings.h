/* SPDX-License-Identifier: Apache-2.0 */
/* settings.h - translates what k3s and k0s tell their agents into oarsman's settings. Pure. */
#pragma once

#include "base/json.h"
#include "base/limits.h"

struct join_settings {
    struct buf kubelet, own; /* lines of the KubeletConfiguration and of the OarsmanConfiguration */
    struct buf builtin;      /* further members of "network" for the built-in one, each after a comma */
    bool is_dual_stack, prefers_ipv6;
    bool has_tunnel; /* The API server reaches the node through a connection that the node opens. */
};
#define JOIN_SETTINGS_INIT                                                            \
    {                                                                                 \
        .kubelet = BUF_INIT(LIMIT_CONFIG_BYTES), .own = BUF_TEXT, .builtin = BUF_TEXT \
    }
void join_settings_done(struct join_settings *s);
DEFINE_CLEANUP_DONE(struct join_settings, join_settings_done)

#define K3S_RANGE_FIELDS(F) F(value, const char *, ip, "IP", 0) F(value, const char *, mask, "Mask", 0)
JSON_STRUCT(k3s_range, K3S_RANGE_FIELDS);

#define K3S_BACKEND_WIREGUARD "wireguard-native"

/* This is the response to /v1-k3s/config. */
#define K3S_CONFIG_FIELDS(F)                                         \
    F(value, int32_t, api_port, "HTTPSPort", 0)                      \
    F(value, int32_t, supervisor_port, "SupervisorPort", 0)          \
    F(values, const char *, dns, "ClusterDNSs", 0)                   \
    F(value, const char *, domain, "ClusterDomain", 0)               \
    F(objects, k3s_range, pod_ranges, "ClusterIPRanges", 0)          \
    F(value, const char *, flannel_backend, "FlannelBackend", 0)     \
    F(value, bool, flannel_uses_external_ip, "FlannelExternalIP", 0) \
    F(value, const char *, egress_mode, "EgressSelectorMode", 0)     \
    F(value, bool, disables_kube_proxy, "DisableKubeProxy", 0)       \
    F(value, bool, disables_policies, "DisableNPC", 0)               \
    F(value, bool, disables_load_balancer, "DisableServiceLB", 0)
JSON_STRUCT(k3s_config, K3S_CONFIG_FIELDS);

int k3s_config_parse(const char *text, size_t len, struct arena *arena, struct k3s_config *ret, struct err *err);
/* Parses the response to /v1-k3s/apiservers. An invalid one lists nothing. The caller frees the result. */
char **k3s_api_servers_parse(const char *text);
/* url has the form "https://HOST:PORT/v1-k3s". */
void k3s_config_translate(const struct k3s_config *config, const char *url, struct join_settings *out);

/* profile is the data of a ConfigMap worker-config-*. The caller translates its KubeletConfiguration. */
int k0s_profile_translate(const struct json_map *profile, struct join_settings *out, struct err *err);
