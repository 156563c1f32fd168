/* SPDX-License-Identifier: Apache-2.0 */
/* pod.c - sets up agent/pod with its providers (see pod_wiring/), and the collector of leftovers. */
#include "base/log.h"
#include "base/str.h"
#include "daemon_private.h"
#include "leftovers/leftovers.h"
#include "pinning/pinning.h"
#include "policy/policy.h"
#include "services/proxy.h"

static const char mod[] = "agent";

void daemon_on_refs_changed(void *user, const char *uid)
{
    struct daemon *d = user;
    if (d->pod.runner) /* A failed start can run the loop without one. */
        pods_refs_changed(d->pod.runner->pods, uid);
}

/* A container may have ended: the clients that follow its log have to check again. */
static void on_status_reported(void *user, const struct k8s_pod *pod)
{
    struct daemon *d = user;

    daemon_memory_used(&d->memory);
    if (d->server.kubelet_api)
        server_wake_logs(d->server.kubelet_api, pod->metadata.namespace, pod->metadata.name);
}

void daemon_open_pod_reporting(struct daemon *d)
{
    d->pod.cluster_api = cluster_api_new(d->cluster.client, d->cluster.events, on_status_reported, d);
}

static bool services_are_known(struct pod_services *services)
{
    return refs_api_has_services(container_of(services, struct daemon, pod.services)->sources.refs);
}

static bool services_select_pod(struct pod_services *services, const struct k8s_pod *pod)
{
    const struct daemon *d = container_of(services, struct daemon, pod.services);

    return refs_api_service_may_select(d->sources.refs, pod);
}

static enum service_rules services_rules_for(struct pod_services *services, const char *namespace_, const char *address)
{
    const struct daemon *d = container_of(services, struct daemon, pod.services);

    if (!d->network.proxy || d->config->virtual_node) /* Its clients use the proxies of other nodes. */
        return SERVICE_RULES_UNKNOWN;
    if (proxy_may_forward_to(d->network.proxy, namespace_, address))
        return SERVICE_RULES_HAVE_POD;
    /* The rules of a virtual node serve only its own pods. All other clients use the proxy of the cluster. */
    return d->config->virtual_node ? SERVICE_RULES_UNKNOWN : SERVICE_RULES_LACK_POD;
}

int daemon_open_pods(struct daemon *d, struct err *err)
{
    AUTO(free) char *records = instance_records_dir(d->config);
    AUTO(free) char *crashes = xasprintf("%s/crashes", d->config->run_dir);
    const struct runner_opts opts = {
        .config = d->config,
        .runtime = runtime_stack_runtime(d->machine.runtime),
        .cgroups = runtime_stack_cgroups(d->machine.runtime),
        .cluster = cluster_api_port(d->pod.cluster_api),
        .mirrors = mirrors_port(d->sources.mirrors),
        .refs = refs_api_port(d->sources.refs),
        .csi = d->storage.csi,
        .devices = d->resources.devices,
        .pinning = pinning_port(d->resources.pinning),
        .network_policy = policy_agent_port(d->network.policy),
        .foreign_policies = d->network.foreign_policies,
        .services = &d->pod.services,
        .node_name = d->machine.facts.name,
        .host_ips = (const char *const *)d->machine.facts.ips,
        .record_dir = records,
        .links_dir = "/var/log/containers",
        .log_grace_ms = d->config->deleted_logs_grace_ms,
        .crash_log_path = crashes,
    };

    d->pod.services = (struct pod_services){ .are_known = services_are_known,
                                             .select_pod = services_select_pod,
                                             .rules_for = services_rules_for };
    if (runner_new(d->loop, &opts, &d->pod.runner, err) < 0)
        return err->code;
    refs_api_keep(d->sources.refs, d->pod.runner->providers.store, d->config->keep_secrets);
    return 0;
}

static void on_leftover_failed(void *user, const char *text)
{
    (void)user;
    log_warn(mod, "cannot remove a leftover of an earlier boot, retrying", "error=" LOG_Q, LOG_QUOTE(text));
}

void daemon_collect_leftovers(struct daemon *d)
{
    const struct leftovers_opts opts = { .config = d->config,
                                         .runtime = runtime_stack_runtime(d->machine.runtime),
                                         .network = runtime_stack_network(d->machine.runtime),
                                         .pods = d->pod.runner->pods,
                                         .links_dir = d->pod.runner->settings.links_dir,
                                         .log_grace = d->pod.runner->providers.log_grace,
                                         .warn = { .fn = on_leftover_failed } };

    d->pod.leftovers = leftovers_new(d->loop, &opts);
}
