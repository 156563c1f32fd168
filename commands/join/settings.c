/* SPDX-License-Identifier: Apache-2.0 */
#include "join/settings.h"

#include <errno.h>

#include "base/ip.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"

enum { LIMIT_API_SERVERS = 32 };

void join_settings_done(struct join_settings *s)
{
    buf_done(&s->kubelet);
    buf_done(&s->own);
    buf_done(&s->builtin);
}

/* ---- k3s ---- */

JSON_TYPE(k3s_range, K3S_RANGE_FIELDS);
JSON_TYPE(k3s_config, K3S_CONFIG_FIELDS);

/* Go encodes the bytes of a mask in base64. Returns the prefix length, or -EINVAL. */
static int k3s_range_prefix_len(const struct k3s_range *range)
{
    const struct ip_address network = ip_address_parse(range->ip);
    AUTO(free) unsigned char *mask = NULL;
    size_t len = 0;
    int bits = 0;

    if (!network.len || !range->mask)
        return -EINVAL;
    if (str_base64_decode(range->mask, strlen(range->mask), &mask, &len) < 0)
        return -EINVAL;
    if (len != network.len)
        return -EINVAL;
    for (size_t i = 0; i < len; i++)
        bits += __builtin_popcount(mask[i]);
    return bits;
}

static bool k3s_encrypts(const struct k3s_config *config)
{
    return str_eq(config->flannel_backend, K3S_BACKEND_WIREGUARD);
}

static void k3s_translate_encryption(const struct k3s_config *config, struct buf *out)
{
    buf_puts(out, ", encryption: wireguard, wireguard: {clusterCIDRs: [");
    for (size_t i = 0; i < config->pod_ranges.len; i++) {
        const struct k3s_range *range = &config->pod_ranges.items[i];
        const struct ip_address network = ip_address_parse(range->ip);

        buf_printf(out, "%s\"%s/%d\"", i ? ", " : "", IP_ADDRESS_TEXT(&network), k3s_range_prefix_len(range));
    }
    buf_puts(out, "]}");
}

int k3s_config_parse(const char *text, size_t len, struct arena *arena, struct k3s_config *ret, struct err *err)
{
    struct k3s_config config;

    if (json_decode(&k3s_config_type, text, len, NULL, arena, &config, err) < 0)
        return err->code;
    if (config.api_port < 1 || config.api_port > UINT16_MAX)
        return err_set(err, -EINVAL, "HTTPSPort: expected a port, got %d", config.api_port);
    for (size_t i = 0; i < config.dns.len; i++)
        if (!ip_address_parse(config.dns.items[i]).len)
            return err_set(err, -EINVAL, "ClusterDNSs[%zu]: expected an IP address", i);
    for (size_t i = 0; k3s_encrypts(&config) && i < config.pod_ranges.len; i++)
        if (k3s_range_prefix_len(&config.pod_ranges.items[i]) < 0)
            return err_set(err, -EINVAL, "ClusterIPRanges[%zu]: expected an IP address and its mask", i);
    *ret = config;
    return 0;
}

char **k3s_api_servers_parse(const char *text)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new("apiservers", text, strlen(text));
    const struct yaml_node *root = NULL;
    char **addresses = strv_new();
    size_t len = 0;

    if (yaml_next_tree(reader, &root, &(struct err)ERR_INIT) != 0 || root->kind != YAML_LIST)
        return addresses;
    for (const struct yaml_node *item = root->first; item && len < LIMIT_API_SERVERS; item = item->next, len++)
        if (item->kind == YAML_STRING)
            strv_push(&addresses, item->text);
    return addresses;
}

void k3s_config_translate(const struct k3s_config *config, const char *url, struct join_settings *out)
{
    /* These thresholds are fixed in k3s's agent. The kubelet's would evict pods that k3s runs on a small machine. */
    buf_puts(&out->kubelet, "evictionHard: {imagefs.available: 5%, nodefs.available: 5%}\n"
                            "evictionMinimumReclaim: {imagefs.available: 10%, nodefs.available: 10%}\n");
    buf_puts(&out->kubelet, "serverTLSBootstrap: true\nclusterDNS: [");
    for (size_t i = 0; i < config->dns.len; i++)
        buf_printf(&out->kubelet, "%s\"%s\"", i ? "," : "", config->dns.items[i]);
    buf_puts(&out->kubelet, "]\nclusterDomain: ");
    json_write_string(&(struct json_writer)JSON_WRITER(&out->kubelet), str_or(config->domain, "cluster.local"));
    buf_putc(&out->kubelet, '\n');
    if (!config->disables_load_balancer) /* The pods of ServiceLB set these. */
        buf_puts(&out->kubelet, "allowedUnsafeSysctls: [net.ipv4.ip_forward, net.ipv6.conf.all.forwarding]\n");
    /* Like k3s's agent, the node opens the tunnel in every egress mode, so the servers can change theirs. */
    buf_printf(&out->own, "k3sURL: \"%s\"\napiServer: {discovery: true, tunnelURL: \"%s/connect\"}\n", url, url);
    if (k3s_encrypts(config))
        k3s_translate_encryption(config, &out->builtin);
    out->is_dual_stack = config->pod_ranges.len > 1;
    out->prefers_ipv6 = out->is_dual_stack && strchr(str_or(config->pod_ranges.items[0].ip, ""), ':');
    out->has_tunnel = !str_eq(config->egress_mode, "disabled");
}

/* ---- k0s ---- */

enum { K0S_LOCAL_API_PORT = 7443, K0S_LOCAL_KONNECTIVITY_PORT = 7132, K0S_KONNECTIVITY_PORT = 8132 };

#define K0S_PORTS_FIELDS(F)                        \
    F(value, int32_t, api, "apiServerBindPort", 0) \
    F(value, int32_t, konnectivity, "konnectivityServerBindPort", 0)
JSON_STRUCT(k0s_ports, K0S_PORTS_FIELDS);
JSON_TYPE(k0s_ports, K0S_PORTS_FIELDS);

#define K0S_BALANCER_FIELDS(F)                  \
    F(value, bool, enabled, "enabled", 0)       \
    F(value, const char *, type, "type", 0)     \
    F(embed, k0s_ports, envoy, "envoyProxy", 0) \
    F(embed, k0s_ports, traefik, "traefik", 0)
JSON_STRUCT(k0s_balancer, K0S_BALANCER_FIELDS);
JSON_TYPE(k0s_balancer, K0S_BALANCER_FIELDS);

#define K0S_KONNECTIVITY_FIELDS(F)        \
    F(value, bool, enabled, "enabled", 0) \
    F(value, int32_t, port, "agentPort", 0)
JSON_STRUCT(k0s_konnectivity, K0S_KONNECTIVITY_FIELDS);
JSON_TYPE(k0s_konnectivity, K0S_KONNECTIVITY_FIELDS);

static int k0s_profile_decode(const struct json_map *profile, const char *key, const struct json_type *type,
                              struct arena *arena, void *ret, struct err *err)
{
    const char *text = str_or(json_map_get(profile, key), "null");

    if (str_eq(text, "null"))
        return 0;
    return json_decode(type, text, strlen(text), NULL, arena, ret, err) < 0 ? err_wrap(err, "%s", key) : 0;
}

int k0s_profile_translate(const struct json_map *profile, struct join_settings *out, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_CONFIG_BYTES);
    struct k0s_balancer balancer = { .enabled = false };
    struct k0s_konnectivity konnectivity = { .enabled = false };

    if (k0s_profile_decode(profile, "nodeLocalLoadBalancing", &k0s_balancer_type, arena, &balancer, err) < 0)
        return err->code;
    if (k0s_profile_decode(profile, "konnectivity", &k0s_konnectivity_type, arena, &konnectivity, err) < 0)
        return err->code;
    out->is_dual_stack = str_eq(json_map_get(profile, "dualStackEnabled"), "true");
    out->has_tunnel = konnectivity.enabled;
    if (!balancer.enabled)
        return 0;
    const struct k0s_ports *local = str_eq(balancer.type, "Traefik") ? &balancer.traefik : &balancer.envoy;
    buf_printf(&out->own, "apiServer: {discovery: true, localPorts: [\"%d\"",
               local->api ? local->api : K0S_LOCAL_API_PORT);
    if (konnectivity.enabled) {
        const int local_port = local->konnectivity ? local->konnectivity : K0S_LOCAL_KONNECTIVITY_PORT;
        const int remote_port = konnectivity.port ? konnectivity.port : K0S_KONNECTIVITY_PORT;

        buf_printf(&out->own, ", \"%d:%d\"", local_port, remote_port);
    }
    buf_puts(&out->own, "]}\n");
    return 0;
}
