/* SPDX-License-Identifier: Apache-2.0 */
/* network.c - sets up network: NetworkPolicies, Services and routes. See also pod_cidrs.c. */
#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "base/metrics.h"
#include "base/str.h"
#include "daemon_private.h"
#include "network/cni_kernel.h"
#include "network/services.h"
#include "network/util_chains.h"
#include "policy/policy.h"
#include "runtime/programs.h"

static const char mod[] = "agent";

/* ---- the pod network ---- */

void daemon_on_network_changed(void *user)
{
    struct daemon *d = user;

    if (rt_network_is_trusting(runtime_stack_network(d->machine.runtime)) && !d->network.reported_spoofable_addresses) {
        d->network.reported_spoofable_addresses = true;
        log_warn(mod, "pods can use each other's addresses: this kernel has no NF_TABLES_BRIDGE", "bridge=%s",
                 d->config->bridge_name);
    }
    node_status_soon(d->node.status);
    pods_settings_changed(d->pod.runner->pods);
}

/* ---- NetworkPolicies ---- */

static void daemon_wake_pod(void *user, const char *uid)
{
    struct daemon *d = user;

    if (d->pod.runner)
        pods_wake(d->pod.runner->pods, uid);
}

static void daemon_on_blocker(void *user, const char *message)
{
    const struct daemon *d = user;

    routes_set_blocker(d->network.routes, message);
}

/* With external Services the node runs the cluster's network DaemonSets, and leaves policies to them. */
int daemon_open_policy(struct daemon *d, struct err *err)
{
    const struct config_virtual_node *virtual_node = d->config->virtual_node;
    const bool has_private_bridge = virtual_node && virtual_node->network == VIRTUAL_NETWORK_BRIDGE;
    char *const *ips = d->machine.facts.ips;
    const struct policy_agent_opts opts = { .client = d->cluster.policy_client,
                                            .events = d->cluster.events,
                                            .network = runtime_stack_network(d->machine.runtime),
                                            .node_name = d->machine.facts.name,
                                            .state_dir = d->config->state_dir,
                                            .host_process = virtual_node ? virtual_node->host_process : NULL,
                                            .outer_address = has_private_bridge && ips ? ips[0] : NULL,
                                            .logs_drops = d->config->log_policy_drops,
                                            .is_virtual_node = d->config->virtual_node,
                                            .is_disabled = !d->config->enforce_policies,
                                            .wake_pod = daemon_wake_pod,
                                            .condition_changed = daemon_on_node_outdated,
                                            .blocker_changed = daemon_on_blocker,
                                            .user = d };

    if (!str_eq(d->config->network_services, "builtin") && !d->config->virtual_node)
        return policy_agent_uninstall(opts.network, opts.state_dir, err);
    return policy_agent_new(&opts, &d->network.policy, err);
}

void daemon_start_policy(struct daemon *d)
{
    if (d->network.policy)
        policy_agent_start(d->network.policy);
}

/* ---- Services and routes ---- */

static void on_proxy_failure(void *user, const char *message)
{
    struct daemon *d = user;
    node_set_proxy_failure(d->node.status, message);
}

static void daemon_put_path_metrics(const struct daemon *d, struct buf *out)
{
    if (!d->network.routes)
        return;
    const bool is_checked = daemon_pod_cidrs_are_refused(d) || routes_are_checked(d->network.routes);
    metric_head(out, "oarsman_network_checked", "gauge",
                "Whether the pod CIDR and the paths to other nodes have been checked, with any result.");
    buf_printf(out, "oarsman_network_checked %d\n", is_checked);
    metric_head(out, "oarsman_network_unreachable_peers", "gauge",
                "Tested nodes whose pod network does not respond, or loses full-sized packets.");
    buf_printf(out, "oarsman_network_unreachable_peers %zu\n", routes_unreachable_peers(d->network.routes));
}

void daemon_put_network_metrics(void *user, struct buf *out)
{
    const struct daemon *d = user;

    daemon_put_path_metrics(d, out);
    if (!d->network.proxy)
        return;
    proxy_write_metrics(d->network.proxy, out);
    policy_agent_write_metrics(d->network.policy, out);
    rt_network_write_metrics(runtime_stack_network(d->machine.runtime), out);
}

static void daemon_prepare_kernel_for_cni(const struct daemon *d)
{
    struct err err = ERR_INIT;
    bool has_ipv6 = false;

    if (!d->config->cni_prepare_kernel || !str_eq(d->config->network_mode, "cni"))
        return;
    for (char *const *ip = d->machine.facts.ips; ip && *ip; ip++)
        if (strchr(*ip, ':'))
            has_ipv6 = true;
    if (rt_cni_prepare_kernel(has_ipv6, &err) < 0)
        log_warn(mod, "cannot prepare the kernel for the CNI plugin", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

/* NetworkPolicies apply to a connection's real server, so a virtual node cannot leave Services to its host. */
static void daemon_open_private_proxy(struct daemon *d)
{
    const struct config_virtual_node *node = d->config->virtual_node;
    struct rt_network *network = runtime_stack_network(d->machine.runtime);
    AUTO(free) char *table = xasprintf("%s" RT_SERVICES_TABLE, d->config->bridge_name);
    const struct proxy_opts opts = { .client = d->cluster.proxy_client,
                                     .events = d->cluster.events,
                                     .network = network,
                                     .node_name = d->machine.facts.name,
                                     .bridge = rt_network_pod_links(network),
                                     .table = table,
                                     .host_addresses = node->host_addresses,
                                     .host_name = node->host_name,
                                     .has_routed_pods = node->network != VIRTUAL_NETWORK_BRIDGE,
                                     .on_failure = on_proxy_failure,
                                     .user = d };

    d->network.proxy = proxy_new(&opts);
    refs_api_share_services(d->sources.refs, proxy_service_watch(d->network.proxy));
}

void daemon_open_proxy_and_routes(struct daemon *d)
{
    const struct routes_wireguard_opts wireguard = { .is_on = str_eq(d->config->network_encryption, "wireguard"),
                                                     .mode = d->config->wireguard_mode,
                                                     .preshared_key_file = d->config->wireguard_preshared_key_file,
                                                     .port = (uint16_t)d->config->wireguard_port,
                                                     .cluster_cidrs = d->config->wireguard_cluster_cidrs };
    struct err err = ERR_INIT;

    daemon_prepare_kernel_for_cni(d);
    if (d->config->virtual_node && !str_eq(d->config->network_services, "builtin")) {
        daemon_open_private_proxy(d);
        return;
    }
    if (!str_eq(d->config->network_services, "builtin")) {
        if (routes_remove_encryption(d->config->bridge_name, d->config->state_dir, &err) < 0)
            log_warn(mod, "cannot remove the encryption of the built-in network", "error=" LOG_Q, LOG_QUOTE(err.msg));
        return;
    }
    AUTO(free) char *table = xasprintf("%s" RT_SERVICES_TABLE, d->config->bridge_name);
    d->network.dns_program = runtime_program("oarsman-dns");
    const struct offline_dns_config dns = { .program = d->network.dns_program,
                                            .bridge = d->config->bridge_name,
                                            .domain = d->config->cluster_domain,
                                            .addresses = d->config->cluster_dns,
                                            .resolv_conf = d->config->resolv_conf };
    d->network.proxy = proxy_new(&(struct proxy_opts){ .client = d->cluster.proxy_client,
                                                       .events = d->cluster.events,
                                                       .network = runtime_stack_network(d->machine.runtime),
                                                       .node_name = d->machine.facts.name,
                                                       .bridge = d->config->bridge_name,
                                                       .table = table,
                                                       .dns = dns,
                                                       .on_failure = on_proxy_failure,
                                                       .write_metrics = daemon_put_network_metrics,
                                                       .user = d });
    refs_api_share_services(d->sources.refs, proxy_service_watch(d->network.proxy));
    d->network.routes =
        routes_new(&(struct routes_opts){ .client = d->cluster.client,
                                          .watch_client = d->cluster.proxy_client,
                                          .network = runtime_stack_network(d->machine.runtime),
                                          .node_name = d->machine.facts.name,
                                          .bridge = d->config->bridge_name,
                                          .mtu = (unsigned)d->config->bridge_mtu,
                                          .non_masquerade_cidrs = d->config->bridge_non_masquerade_cidrs,
                                          .overlay_mode = d->config->overlay_mode,
                                          .overlay_port = (uint16_t)d->config->overlay_port,
                                          .state_dir = d->config->state_dir,
                                          .wireguard = wireguard,
                                          .events = d->cluster.events,
                                          .tests_paths = d->config->network_test_paths,
                                          .configured_cidrs = daemon_configured_pod_cidrs(d),
                                          .overrides_spec = !str_empty(d->config->bridge_cidr),
                                          .cidr_pool = d->config->pod_cidr_pool,
                                          .on_claim = daemon_on_range_claim,
                                          .user = d });
    routes_set_ranges_in_use(d->network.routes, daemon_pod_cidrs_in_use(d));
}

/* ---- makeIPTablesUtilChains ---- */

static void daemon_on_util_chains(void *user, const char *program, const struct err *err)
{
    (void)user;
    if (!err)
        log_info(mod, "the iptables chains for other programs exist", "program=%s", program);
    else if (err->code == -ENOENT)
        log_info(mod, "KUBE-IPTABLES-HINT is not created, because the program is not installed", "program=%s", program);
    else
        log_warn(mod, "cannot create the iptables chains for other programs, retrying", "error=" LOG_Q,
                 LOG_QUOTE(err->msg));
}

void daemon_maintain_util_chains(struct daemon *d)
{
    if (d->network.util_chains)
        return;
    if (!d->config->make_iptables_util_chains || !str_eq(d->config->network_mode, "cni"))
        return;
    d->network.util_chains =
        rt_util_chains_new(d->loop, &(struct rt_util_chains_opts){ .changed = daemon_on_util_chains });
}

/* After a reboot, recorded pods start without the API server. */
void daemon_restore_util_chains(struct daemon *d)
{
    if (pods_len(d->pod.runner->pods) > 0)
        daemon_maintain_util_chains(d);
}
