/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_cidrs.c - gives the bridge its pod CIDRs, and restores them and the pods' addresses without the API server.
 *
 * They come from the Node's spec, from the configuration, or from the pool (network/routes/claim.h). While they
 * collide with this machine's network or with another node, the bridge is on hold, and the node is not Ready.
 */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <string.h>

#include "base/file.h"
#include "base/local_addresses.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/stored_file.h"
#include "base/str.h"
#include "daemon_private.h"
#include "network/network.h"
#include "pod/recover.h"
#include "pod_wiring/runner.h"
#include "routes/pod_ranges.h"
#include "runtime/stack.h"

static const char mod[] = "agent";

enum {
    POD_CIDRS_BYTES = 256,
    REFUSAL_RETRY_MS = 3000,
    CLAIM_WAIT_MS = 10000, /* Static pods must start without the API server. */
};

char *daemon_pod_cidrs_path(const struct daemon *d)
{
    return xasprintf("%s/pod-cidr", d->config->state_dir);
}

const char *daemon_configured_pod_cidrs(const struct daemon *d)
{
    return str_or(d->config->bridge_cidr, str_or(d->config->pod_cidr, NULL));
}

const char *daemon_pod_cidrs_in_use(const struct daemon *d)
{
    return str_or(d->network.ranges.applied, daemon_configured_pod_cidrs(d));
}

/* ---- collisions with this machine's network ---- */

/* The bridge would cut the node off from its cluster. */
static char *find_covered_address(const struct daemon *d, const struct pod_ranges *ranges)
{
    size_t servers_len = 0;
    const struct ip_endpoint *servers = k8s_client_peers(d->cluster.client, &servers_len);

    for (char **ip = d->machine.facts.ips; ip && *ip; ip++) {
        const struct ip_address address = ip_address_parse(*ip);
        if (pod_ranges_cover(ranges, &address))
            return xasprintf("contains this node's address %s", *ip);
    }
    for (size_t i = 0; i < servers_len; i++)
        if (pod_ranges_cover(ranges, &servers[i].address))
            return xasprintf("contains the API server's address %s", IP_ADDRESS_TEXT(&servers[i].address));
    return NULL;
}

/* Tunnels have single addresses within the range, which are no subnets. */
static char *find_overlapped_subnet(const struct daemon *d, const struct pod_ranges *ranges)
{
    AUTO(local_addresses_done) struct local_addresses all = { .len = 0 };
    const unsigned bridge = if_nametoindex(d->config->bridge_name);
    char link[IF_NAMESIZE];

    if (!bridge && errno != ENODEV)
        return NULL;
    if (local_addresses_list(AF_UNSPEC, &all, NULL) < 0)
        return NULL;
    for (size_t i = 0; i < all.len; i++) {
        const struct cidr subnet = local_address_subnet(&all.items[i]);

        if (all.items[i].interface_index == bridge || subnet.prefix_len == 8 * subnet.address_len)
            continue;
        if (pod_ranges_overlap(ranges, &subnet) && if_indextoname(all.items[i].interface_index, link))
            return xasprintf("overlaps the subnet %s of the link %s", CIDR_TEXT(&subnet), link);
    }
    return NULL;
}

static const char *collision_remedy(const struct daemon *d, const char *cidrs)
{
    if (str_eq(cidrs, d->config->bridge_cidr))
        return "set --bridge-cidr to an unused range";
    if (str_eq(cidrs, d->config->pod_cidr))
        return "set --pod-cidr to an unused range";
    return "give the cluster an unused range (the controller manager's --cluster-cidr, or else --pod-cidr-pool), and "
           "delete this Node";
}

/* Returns a message that the caller frees. Ranges that serve pods are not refused for a subnet that came later. */
static char *find_refusal(const struct daemon *d, const char *cidrs, bool is_established)
{
    const struct pod_ranges ranges = pod_ranges_parse(cidrs);
    const char *remedy = collision_remedy(d, cidrs);

    if (d->config->guest || d->config->virtual_node) /* They have private ranges of their own choice. */
        return NULL;
    AUTO(free) char *address = find_covered_address(d, &ranges);
    if (address)
        return xasprintf("the pod CIDR %s is refused, because it %s: %s", cidrs, address, remedy);
    AUTO(free) char *subnet = is_established ? NULL : find_overlapped_subnet(d, &ranges);
    if (!subnet)
        return NULL;
    return xasprintf("the pod CIDR %s is refused, because it %s: delete that link if it is stale, or %s", cidrs, subnet,
                     remedy);
}

/* ---- the hold ---- */

static const char *current_refusal(const struct daemon *d)
{
    return str_or(d->network.ranges.local_refusal, d->network.ranges.cluster_refusal);
}

static void update_bridge_hold(struct daemon *d)
{
    const char *reason = current_refusal(d);

    if (!reason && d->network.ranges.awaits_claim)
        reason = "waiting until the pod CIDR is known to be unique";
    rt_network_hold_range(runtime_stack_network(d->machine.runtime), reason);
}

static void set_range_refusal(char **refusal, const char *message)
{
    if (message && !str_eq(message, *refusal))
        log_error(mod, "no pods can start", "reason=" LOG_Q, LOG_QUOTE(message));
    free(*refusal);
    *refusal = xstrdup(message);
}

static bool passes_local_check(struct daemon *d, const char *cidrs, bool is_established)
{
    struct daemon_ranges *r = &d->network.ranges;
    AUTO(free) char *refusal = find_refusal(d, cidrs, is_established);

    set_range_refusal(&r->local_refusal, refusal);
    free(r->refused);
    r->refused = refusal ? xstrdup(cidrs) : NULL;
    if (refusal)
        loop_timer_start(&r->retry, REFUSAL_RETRY_MS);
    return !refusal;
}

/* ---- new ranges ---- */

static void report_unused_ipv6_cidr(struct daemon *d)
{
    const char *error = rt_network_ipv6_error(runtime_stack_network(d->machine.runtime));

    if (error)
        log_warn(mod, "pods get no IPv6 addresses", "reason=" LOG_Q, LOG_QUOTE(error));
}

static void apply_bridge_cidrs(struct daemon *d, const char *cidrs)
{
    AUTO(free) char *path = daemon_pod_cidrs_path(d);
    struct err err = ERR_INIT;

    if (runtime_stack_set_bridge_cidr(d->machine.runtime, cidrs, &err) < 0) {
        log_error(mod, "the pod CIDR cannot be used", "error=" LOG_Q, LOG_QUOTE(err.msg));
        return;
    }
    report_unused_ipv6_cidr(d);
    free(d->network.ranges.applied);
    d->network.ranges.applied = xstrdup(cidrs);
    routes_set_ranges_in_use(d->network.routes, cidrs);
    if (!d->network.ranges.file)
        d->network.ranges.file =
            stored_file_new(d->loop, &(struct stored_file_opts){ .path = path, .mode = 0644, .subject = "pod CIDR" });
    stored_file_set(d->network.ranges.file, cidrs);
}

static void use_bridge_cidrs(struct daemon *d, const char *cidrs)
{
    struct daemon_ranges *r = &d->network.ranges;
    const bool is_in_use = str_eq(cidrs, daemon_pod_cidrs_in_use(d));

    r->awaits_claim = false;
    if (!str_empty(d->config->bridge_cidr))
        return;
    if (is_in_use && !r->refused) {
        if (!r->applied)
            apply_bridge_cidrs(d, cidrs);
    } else if (passes_local_check(d, cidrs, str_eq(cidrs, r->applied))) {
        apply_bridge_cidrs(d, cidrs);
    }
}

static void daemon_on_refusal_retry(struct loop_timer *t)
{
    struct daemon *d = container_of(t, struct daemon, network.ranges.retry);
    AUTO(free) char *cidrs = xstrdup(d->network.ranges.refused);

    if (!cidrs)
        return;
    const bool is_established = str_eq(cidrs, d->network.ranges.applied) || str_eq(cidrs, d->config->bridge_cidr);
    if (!passes_local_check(d, cidrs, is_established))
        return;
    if (!str_eq(cidrs, daemon_pod_cidrs_in_use(d)))
        apply_bridge_cidrs(d, cidrs);
    update_bridge_hold(d);
}

static void daemon_on_claim_timeout(struct loop_timer *t)
{
    struct daemon *d = container_of(t, struct daemon, network.ranges.claim_timeout);

    d->network.ranges.awaits_claim = false;
    update_bridge_hold(d);
}

static bool node_has_pod_cidr(const struct k8s_node *node)
{
    return node && (node->spec.pod_cidrs.len > 0 || !str_empty(node->spec.pod_cidr));
}

void daemon_on_range_claim(void *user, const char *usable, const char *refusal)
{
    struct daemon *d = user;

    set_range_refusal(&d->network.ranges.cluster_refusal, refusal);
    if (usable && !node_has_pod_cidr(node_latest_object(d->node.status)))
        use_bridge_cidrs(d, usable);
    update_bridge_hold(d);
}

static bool node_was_ready(const struct k8s_node *node)
{
    for (size_t i = 0; i < node->status.conditions.len; i++)
        if (str_eq(node->status.conditions.items[i].type, "Ready"))
            return str_eq(node->status.conditions.items[i].status, "True");
    return false;
}

/* The built-in bridge assigns the addresses by itself, so a runtime must not use the same ranges. */
void daemon_use_pod_cidrs(struct daemon *d, const struct k8s_node *node)
{
    struct rt_runtime *runtime = runtime_stack_runtime(d->machine.runtime);
    AUTO(buf_done) struct buf cidrs = BUF_TEXT;

    for (size_t i = 0; i < node->spec.pod_cidrs.len; i++)
        buf_printf(&cidrs, "%s%s", i ? "," : "", str_or(node->spec.pod_cidrs.items[i], ""));
    if (!str_eq(d->config->network_mode, "bridge")) {
        if (runtime->set_pod_cidrs && cidrs.len)
            runtime->set_pod_cidrs(runtime, buf_str(&cidrs));
        return;
    }
    if (node_was_ready(node)) /* A restart of the agent must not take the node out of service. */
        d->network.ranges.awaits_claim = false;
    if (node_has_pod_cidr(node))
        use_bridge_cidrs(d, cidrs.len ? buf_str(&cidrs) : node->spec.pod_cidr);
    update_bridge_hold(d);
}

/* ---- the start ---- */

static int parse_stored_cidrs(void *user, const char *text, size_t len, struct err *err)
{
    struct daemon *d = user;

    if (strlen(text) != len)
        return err_set(err, -EINVAL, "the file contains a NUL byte");
    if (runtime_stack_set_bridge_cidr(d->machine.runtime, text, err) < 0)
        return err->code;
    d->network.ranges.applied = xstrdup(text);
    return 0;
}

static void reserve_pod_addresses(void *network, const char *uid, struct rt_strings ips)
{
    rt_network_reserve(network, uid, ips);
}

static void check_initial_cidrs(struct daemon *d)
{
    struct daemon_ranges *r = &d->network.ranges;
    const char *cidrs = daemon_pod_cidrs_in_use(d);
    const bool is_new = !r->applied && pods_len(d->pod.runner->pods) == 0;

    if (!cidrs)
        return;
    (void)passes_local_check(d, cidrs, !is_new || !str_empty(d->config->bridge_cidr));
    r->awaits_claim = is_new && str_eq(d->config->network_services, "builtin") && !d->config->guest;
    if (r->awaits_claim)
        loop_timer_start(&r->claim_timeout, CLAIM_WAIT_MS);
    update_bridge_hold(d);
}

int daemon_restore_pod_addresses(struct daemon *d, struct err *err)
{
    AUTO(free) char *path = daemon_pod_cidrs_path(d);
    const struct state_file file = {
        .path = path, .max_bytes = POD_CIDRS_BYTES, .parse = parse_stored_cidrs, .user = d
    };

    if (!str_eq(d->config->network_mode, "bridge"))
        return 0;
    loop_timer_init(&d->network.ranges.retry, d->loop, "pod CIDR", daemon_on_refusal_retry);
    loop_timer_init(&d->network.ranges.claim_timeout, d->loop, "pod CIDR", daemon_on_claim_timeout);
    pods_each_address(d->pod.runner->pods, reserve_pod_addresses, runtime_stack_network(d->machine.runtime));
    const int r = str_empty(d->config->bridge_cidr) ? state_file_load(&file, err) : 0;
    report_unused_ipv6_cidr(d);
    check_initial_cidrs(d);
    return r;
}

/* ---- reports ---- */

bool daemon_pod_cidrs_are_refused(const struct daemon *d)
{
    return current_refusal(d) != NULL;
}

void daemon_pod_cidrs_trouble(const struct daemon *d, struct buf *ret)
{
    const char *cidrs = daemon_pod_cidrs_in_use(d);
    const struct pod_ranges ranges = pod_ranges_parse(cidrs);

    if (current_refusal(d)) {
        buf_printf(ret, "pod addresses: %s\n", current_refusal(d));
        return;
    }
    if (!str_eq(d->config->network_mode, "bridge") || !str_empty(d->config->bridge_cidr))
        return;
    AUTO(free) char *subnet = find_overlapped_subnet(d, &ranges);
    if (subnet)
        buf_printf(ret, "pod addresses: the pod CIDR %s %s: move that subnet, or %s\n", cidrs, subnet,
                   collision_remedy(d, cidrs));
}
