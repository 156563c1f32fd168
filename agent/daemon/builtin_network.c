/* SPDX-License-Identifier: Apache-2.0 */
/* builtin_network.c - connects NetworkPolicies, Services and routes to the pods and the Node. */
#include "base/str.h"
#include "daemon_private.h"
#include "network/services.h"
#include "policy/policy.h"
#include "runtime/programs.h"

static void daemon_wake_pod(void *user, const char *uid)
{
    struct daemon *d = user;

    if (d->runner)
        pods_wake(d->runner->pods, uid);
}

static void daemon_on_policy_condition(void *user)
{
    struct daemon *d = user;

    if (d->node)
        node_status_soon(d->node);
}

/* With external Services the node runs the cluster's network DaemonSets, and leaves policies to them. */
int daemon_open_policy(struct daemon *d, struct err *err)
{
    const struct policy_agent_opts opts = { .client = d->policy_client,
                                            .events = d->events,
                                            .network = runtime_stack_network(d->stack),
                                            .node_name = d->facts.name,
                                            .state_dir = d->config->state_dir,
                                            .wake_pod = daemon_wake_pod,
                                            .condition_changed = daemon_on_policy_condition,
                                            .user = d };

    if (!str_eq(d->config->network_services, "builtin"))
        return policy_agent_uninstall(opts.network, opts.state_dir, err);
    return policy_agent_new(&opts, &d->policy, err);
}

static void on_proxy_failure(void *user, const char *message)
{
    struct daemon *d = user;
    node_set_proxy_failure(d->node, message);
}

void daemon_open_proxy_and_routes(struct daemon *d)
{
    if (!str_eq(d->config->network_services, "builtin"))
        return;
    AUTO(free) char *table = xasprintf("%s" RT_SERVICES_TABLE, d->config->bridge_name);
    d->dns_program = runtime_program("oarsman-dns");
    const struct offline_dns_config dns = { .program = d->dns_program,
                                            .bridge = d->config->bridge_name,
                                            .domain = d->config->cluster_domain,
                                            .addresses = d->config->cluster_dns,
                                            .resolv_conf = d->config->resolv_conf };
    d->proxy = proxy_new(&(struct proxy_opts){ .client = d->proxy_client,
                                               .events = d->events,
                                               .network = runtime_stack_network(d->stack),
                                               .node_name = d->facts.name,
                                               .bridge = d->config->bridge_name,
                                               .table = table,
                                               .dns = dns,
                                               .on_failure = on_proxy_failure,
                                               .user = d });
    refs_api_share_services(d->refs, proxy_service_watch(d->proxy));
    d->routes = routes_new(&(struct routes_opts){ .client = d->client,
                                                  .watch_client = d->proxy_client,
                                                  .network = runtime_stack_network(d->stack),
                                                  .node_name = d->facts.name,
                                                  .bridge = d->config->bridge_name,
                                                  .mtu = (unsigned)d->config->bridge_mtu,
                                                  .non_masquerade_cidrs = d->config->bridge_non_masquerade_cidrs,
                                                  .overlay_mode = d->config->overlay_mode,
                                                  .overlay_port = (uint16_t)d->config->overlay_port });
}
