/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridge_firewall.c - maintains the nftables rules of the bridge mode, alongside other firewalls.
 *
 * The whole table is rebuilt from the records after a start, when the range changes, and when another program has
 * removed the rules. After that, a pod's ports are added and deleted as map elements. A batch is generated when it is
 * queued, and later replacements omit pods that are being detached, so the queue order determines the result. Changes
 * wait for a replacement that is in progress.
 */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <string.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "bridge.h"
#include "conntrack.h"
#include "nft_rules.h"

enum { IPTABLES_DEADLINE_MS = 5000, SETTLES_MS = 1000 };

/* ---- host ports ---- */

struct ports {
    struct nft_host_port *items;
    size_t len, cap;
};

static void add_ports(struct ports *ports, const struct network_record *r)
{
    uint32_t address;
    if (r->addresses.len == 0 || address_parse(r->addresses.items[0], &address) < 0)
        return;
    for (size_t i = 0; i < r->ports.len; i++) {
        ports->items = xgrow(ports->items, &ports->cap, ports->len + 1, sizeof(*ports->items));
        ports->items[ports->len++] = (struct nft_host_port){ &r->ports.items[i], address };
    }
}

/* Deletes the conntrack entries of flows that predate a host port or lead to a deleted pod. Their packets would
 * otherwise keep their old destination. gone means that no pod has these ports any more. */
static void delete_stale_flows(struct rt_network *n, const struct ports *ports, bool gone)
{
    struct conntrack_flows allowed = { 0 };
    for (size_t i = 0; i < ports->len; i++) {
        const struct network_port *p = ports->items[i].port;
        const struct ip_endpoint service = { ip_address_parse(nft_rules_for_all_addresses(p) ? "0.0.0.0" : p->host_ip),
                                             (uint16_t)p->host_port };
        const struct ip_endpoint pod = { ip_address_from_bytes(&(uint32_t){ htonl(ports->items[i].address) }, 4),
                                         (uint16_t)p->container_port };
        if (p->protocol == RT_UDP)
            conntrack_flows_add(&allowed, service, &pod, !gone);
    }
    if (allowed.len)
        conntrack_sweep(n->loop, allowed);
}

static void all_ports(const struct rt_network *n, struct ports *ret)
{
    const struct network_record *r;
    for (size_t i = 0; (r = network_record_next(&n->records, &i));)
        if (str_eq(r->mode, network_bridge.name) && !map_get(&n->leaving, r->sandbox_id))
            add_ports(ret, r);
}

static void delete_flows_of(const struct net_op *op)
{
    struct rt_network *n = op->n;
    const struct network_record *r = network_record_get(&n->records, op->sandbox_id);
    bool gone = map_get(&n->leaving, op->sandbox_id);
    struct ports own = { .items = NULL }, all = { .items = NULL };
    if (r)
        add_ports(&own, r);
    if (op->nft.whole)
        all_ports(n, &all);
    if (gone || !op->nft.whole)
        delete_stale_flows(n, &own, gone);
    delete_stale_flows(n, &all, false);
    free(own.items);
    free(all.items);
}

static struct nft_table table_of(const struct rt_network *n, const struct ports *ports)
{
    return (struct nft_table){ .table = n->bridge.table,
                               .bridge = n->bridge.name,
                               .range = &n->bridge.range,
                               .guest = n->bridge.guest,
                               .router = n->bridge.router,
                               .trusting = n->bridge.trusting,
                               .ports = ports->items,
                               .ports_len = ports->len };
}

/* A kernel without NF_TABLES_BRIDGE rejects the whole batch because of the anti-spoofing table. Pods without that
 * protection are better than no pods. If the error had another cause, the retry fails too. */
static bool retry_without_anti_spoofing(struct net_op *op, const struct err *err)
{
    if (!err || !op->nft.whole || op->trusting || !strstr(err->msg, strerror(EOPNOTSUPP)))
        return false;
    op->n->bridge.trusting = true;
    bridge_nft_replace(op, op->then);
    return true;
}

static void on_batch(struct nft_batch *b, const struct err *err)
{
    struct net_op *op = container_of(b, struct net_op, nft);
    struct rt_network *n = op->n;
    n->bridge.nft_coming &= !op->nft.whole;
    if (retry_without_anti_spoofing(op, err))
        return;
    if (op->nft.whole && op->trusting) {
        n->bridge.trusting = !err;
        network_changed(n);
    }
    if (op->nft.whole && !err && op->table_generation == n->bridge.generation)
        n->bridge.nft_ready = true;
    if (!err) {
        bridge_localnet_follow(n);
        delete_flows_of(op);
    }
    if (op->nft.whole || (!err && n->bridge.nft_ready)) {
        op->then(op, err);
    } else if (n->bridge.has_range) { /* The table was modified or is missing, so it is recreated. */
        n->bridge.nft_ready = false;
        bridge_nft_replace(op, op->then);
    } else {
        op->then(op, NULL); /* The elements were deleted with their table. */
    }
}

static void bridge_nft_submit(struct net_op *op, struct buf *text, int r, net_step_fn then)
{
    if (r < 0) {
        struct err err = ERR_INIT;
        (void)err_set(&err, -E2BIG, "too many host ports on this node");
        then(op, &err);
        return;
    }
    op->then = then;
    nft_run(&op->n->bridge.nft, &op->nft, buf_take(text), on_batch);
}

void bridge_nft_replace(struct net_op *op, net_step_fn then)
{
    struct rt_network *n = op->n;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
    struct ports ports = { .items = NULL };
    uint32_t *strays = NULL;
    all_ports(n, &ports);
    struct nft_table t = table_of(n, &ports);
    t.strays_len = bridge_strays(n, &strays);
    t.strays = strays;
    t.unmasqueraded = n->bridge.masquerade.exempt;
    t.unmasqueraded_len = bridge_masquerade_exempt_len(&n->bridge.masquerade, &n->bridge.range);
    int rc = nft_rules_replace(&t, &text);
    free(ports.items);
    free(strays);
    op->nft.whole = n->bridge.nft_coming = true;
    op->table_generation = n->bridge.generation;
    op->trusting = n->bridge.trusting;
    bridge_nft_submit(op, &text, rc, then);
}

static void bridge_nft_elements(struct net_op *op, bool add, net_step_fn then)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
    struct ports ports = { .items = NULL };
    add_ports(&ports, network_record_get(&op->n->records, op->sandbox_id));
    if (ports.len == 0 && !op->n->bridge.nft_coming) {
        then(op, NULL);
        return;
    }
    struct nft_table t = table_of(op->n, &ports);
    int rc = nft_rules_elements(&t, add, &text);
    free(ports.items);
    op->nft.whole = false;
    bridge_nft_submit(op, &text, rc, then);
}

void bridge_nft_map(struct net_op *op, net_step_fn then)
{
    if (op->n->bridge.nft_ready || op->n->bridge.nft_coming)
        bridge_nft_elements(op, true, then);
    else
        bridge_nft_replace(op, then);
}

void bridge_nft_unmap(struct net_op *op, net_step_fn then)
{
    struct rt_network *n = op->n;
    if (map_get(&n->leaving, op->sandbox_id)) { /* A replacement without this pod is already queued. */
        then(op, NULL);
        return;
    }
    (void)map_put(&n->leaving, op->sandbox_id, n);
    if (n->bridge.nft_ready || !n->bridge.has_range || network_record_get(&n->records, op->sandbox_id)->ports.len == 0)
        bridge_nft_elements(op, false, then);
    else
        bridge_nft_replace(op, then);
}

int bridge_nft_check(const struct rt_network *n, const struct network_record *want, struct err *err)
{
    const struct network_record *r;
    for (size_t i = 0; i < want->ports.len; i++) {
        const struct network_port *p = &want->ports.items[i];
        int rc = nft_rules_check(p, err);
        if (rc < 0)
            return rc;
        for (size_t j = 0; (r = network_record_next(&n->records, &j));)
            for (size_t k = 0; k < r->ports.len && !str_eq(r->sandbox_id, want->sandbox_id); k++)
                if (nft_rules_clash(p, &r->ports.items[k]))
                    return err_set(err, -EADDRINUSE, "host port %d is taken by pod %s/%s", p->host_port,
                                   str_or(r->namespace_, "?"), str_or(r->name, "?"));
    }
    return 0;
}

/*
 * ---- route_localnet ----
 *
 * A host port on 127.0.0.1 reaches a pod only with route_localnet on the bridge. That setting would also expose the
 * node's loopback to pods. The chain "guard" prevents this, but other programs may remove it. The setting is therefore
 * on only while a host port is mapped, the table exists, and the table is watched for removal.
 */

static bool start_watching(struct rt_network *n);

static void localnet_set(const struct rt_network *n, bool on)
{
    AUTO(free) char *path = xasprintf("/proc/sys/net/ipv4/conf/%s/route_localnet", n->bridge.name);
    effect("route_localnet");
    (void)file_write_value(AT_FDCWD, path, on ? "1" : "0", NULL); /* Without a bridge, nothing is exposed. */
}

static bool has_host_port(const struct rt_network *n)
{
    const struct network_record *r;
    for (size_t i = 0; (r = network_record_next(&n->records, &i));)
        if (str_eq(r->mode, network_bridge.name) && r->ports.len > 0 && !map_get(&n->leaving, r->sandbox_id))
            return true;
    return false;
}

void bridge_localnet_follow(struct rt_network *n)
{
    /* The table is watched even without host ports, because it also has the rules for outbound traffic. */
    bool watched = n->bridge.watch.socket || (n->bridge.nft_ready && start_watching(n));
    bool wanted = watched && n->bridge.nft_ready && has_host_port(n);
    if (wanted != n->bridge.localnet)
        localnet_set(n, wanted);
    n->bridge.localnet = wanted;
}

void bridge_localnet_start(struct rt_network *n)
{
    n->bridge.localnet = has_host_port(n); /* The previous agent process left this setting. */
    if (!n->bridge.localnet)
        localnet_set(n, false);
}

/* ---- repair ---- */

static void on_repaired(void *user, const struct err *err, const void *result)
{
    struct rt_network *n = user;
    (void)err; /* the next attachment tries again, and reports it */
    (void)result;
    n->bridge.repairing = false;
    if (n->closing)
        loop_defer_start(&n->free_later); /* the operation that calls this has not ended yet */
    else if (TAKE(n->bridge.repair_again, false))
        bridge_repair(n);
}

void bridge_repair(struct rt_network *n)
{
    struct rt_call call = { .done = on_repaired, .user = n };
    if (TAKE(n->bridge.repairing, true))
        n->bridge.repair_again = true; /* the repair under way may have begun before the damage */
    else
        (void)net_op_new(n, "", &call, bridge_repair_run);
}

static void on_table_lost(struct nft_watch *w)
{
    struct rt_network *n = container_of(w, struct rt_network, bridge.watch);
    n->bridge.nft_ready = n->bridge.nft_coming = false;
    bridge_localnet_follow(n);
    bridge_repair(n);
}

/*
 * ---- Docker, whose firewall rules drop other forwarded packets ----
 *
 * Docker evaluates the chain DOCKER-USER first and preserves it across restarts. The chain is edited with iptables,
 * which Docker itself needs, so the rule lands in the same backend as Docker's rules.
 */

static const char *const directions[] = { "-i", "-o" };

static bool docker_rule(const char *verb, const char *direction, const char *bridge)
{
    const char *const argv[] = { "iptables", "--wait", verb, "DOCKER-USER", direction, bridge, "-j", "ACCEPT", NULL };
    struct proc_exit exit = { 0 };

    effect("iptables");
    return proc_run(&(struct proc_spec){ .path = argv[0], .argv = argv }, IPTABLES_DEADLINE_MS, NULL, NULL, &exit,
                    NULL) == 0 &&
           exit.code == 0;
}

static bool docker_bridge_exists(void)
{
    return if_nametoindex("docker0") != 0;
}

void docker_admit_bridge(const char *bridge)
{
    for (size_t i = 0; i < ARRAY_LEN(directions) && docker_bridge_exists(); i++)
        if (!docker_rule("-C", directions[i], bridge))
            (void)docker_rule("-I", directions[i], bridge);
}

void docker_forget_bridge(const char *bridge)
{
    for (size_t i = 0; i < ARRAY_LEN(directions) && docker_bridge_exists(); i++)
        (void)docker_rule("-D", directions[i], bridge);
}

/* Docker may have started or recreated its rules. */
static void on_firewall_settled(struct loop_timer *t)
{
    struct rt_network *n = container_of(t, struct rt_network, bridge.settling);
    if (n->bridge.repairing)
        loop_timer_start(t, SETTLES_MS);
    else if (docker_bridge_exists())
        bridge_repair(n);
}

static void on_foreign_change(struct nft_watch *w)
{
    struct rt_network *n = container_of(w, struct rt_network, bridge.watch);
    if (!loop_timer_running(&n->bridge.settling))
        loop_timer_start(&n->bridge.settling, SETTLES_MS);
}

static bool start_watching(struct rt_network *n)
{
    if (nft_watch_start(&n->bridge.watch, n->loop, n->bridge.table, "guard", on_table_lost, NULL) < 0)
        return false;
    n->bridge.watch.on_foreign_change = on_foreign_change;
    loop_timer_init(&n->bridge.settling, n->loop, "firewall", on_firewall_settled);
    return true;
}

void bridge_watch_stop(struct rt_network *n)
{
    if (n->bridge.watch.socket)
        loop_timer_stop(&n->bridge.settling);
    nft_watch_stop(&n->bridge.watch);
}
