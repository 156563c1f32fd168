/* SPDX-License-Identifier: Apache-2.0 */
/*
 * firewall.c - maintains the nftables rules of the bridge mode, alongside other firewalls.
 *
 * The whole table is rebuilt from the records after a start, when the range changes, and when another program has
 * changed the rules. After that, pods and peers are added and deleted as elements. A batch is generated when it is
 * queued, and later replacements omit pods that are being detached, so the queue order determines the result. Changes
 * wait for a replacement that is in progress.
 */
#include <arpa/inet.h> /* It must precede the kernel's headers. */
#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter.h>
#include <string.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "kernel/conntrack.h"
#include "pods/bridge/bridge.h"
#include "pods/bridge/elements.h"
#include "pods/bridge/refusal.h"
#include "pods/bridge/rules.h"

static bool start_watching(struct rt_network *n);

/* ---- the tables ---- */

/* Iterates over the pods that have rules. */
static const struct network_record *next_mapped_record(const struct rt_network *n, size_t *i)
{
    const struct network_record *r;
    while ((r = network_record_next(&n->records, i)))
        if (str_eq(r->mode, network_bridge.name) && !map_get(&n->leaving, r->sandbox_id))
            break;
    return r;
}

static void allow_host_port_flows(const struct rt_network *n, const struct network_record *r,
                                  struct conntrack_flows *allowed)
{
    const struct bridge_pod pod = bridge_pod_of(r);
    struct bridge_mapping m;
    for (size_t i = 0; bridge_pod_next_mapping(&pod, &i, &m);)
        if (m.protocol == RT_UDP)
            conntrack_flows_add(allowed, m.host, &m.pod, !map_get(&n->leaving, r->sandbox_id));
}

/* Deletes the conntrack entries of flows that predate a host port or lead to a deleted pod. Their packets would
 * otherwise keep their old destination. */
static void delete_flows_of(const struct net_op *op)
{
    const struct rt_network *n = op->n;
    const struct network_record *r, *own = network_record_get(&n->records, op->sandbox_id);
    struct conntrack_flows allowed = { 0 };
    if (own)
        allow_host_port_flows(n, own, &allowed);
    if (op->nft.whole) {
        for (size_t i = 0; (r = next_mapped_record(n, &i));)
            if (r != own)
                allow_host_port_flows(n, r, &allowed);
    }
    if (allowed.len)
        conntrack_sweep(n->loop, allowed);
}

static void count_table_object(void *count, enum nft_object_kind kind, const char *name)
{
    (void)kind;
    (void)name;
    ++*(size_t *)count;
}

bool bridge_nft_is_absent(const struct rt_network *n)
{
    size_t count = 0;

    return nft_list_objects(NFPROTO_INET, n->bridge.table, count_table_object, &count, NULL) == 0 && count == 0;
}

static bool bridge_knows_peers(const struct rt_network *n)
{
    return n->bridge.masquerade.knows_peers && (!n->bridge.peers_are_stored || n->bridge.table_was_lost);
}

static struct bridge_rules bridge_rules_of(const struct rt_network *n)
{
    const bool knows_cluster = bridge_knows_peers(n) && n->bridge.tunnel_port >= 0;
    return (struct bridge_rules){
        .table = n->bridge.table,
        .bridge = n->bridge.name,
        .ranges = &n->bridge.ranges,
        .non_masquerade = n->bridge.masquerade.configured,
        .peers = n->bridge.table_peers,
        .tunnel_port = n->bridge.tunnel_port,
        .in_place = n->bridge.serves && !knows_cluster && !n->bridge.must_recreate,
        .serves = n->bridge.serves,
        .guest = n->bridge.guest,
        .restricts_forwarding = { n->bridge.enabled_forwarding[BRIDGE_IPV4],
                                  n->bridge.enabled_forwarding[BRIDGE_IPV6] },
        .trusting = n->bridge.trusting,
    };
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

/* Another program or version may have left objects that conflict with ours. */
static bool retry_with_new_table(struct net_op *op, const struct err *err)
{
    if (!err || !op->nft.whole || !op->in_place)
        return false;
    op->n->bridge.must_recreate = true;
    bridge_nft_replace(op, op->then);
    return true;
}

static void on_batch(struct nft_batch *b, const struct err *err)
{
    struct net_op *op = container_of(b, struct net_op, nft);
    struct rt_network *n = op->n;
    SUBJECT_SCOPE(op->task.subject); /* One run of nft serves several pods. */
    n->bridge.nft_coming &= !op->nft.whole;
    if (retry_without_anti_spoofing(op, err))
        return;
    if (retry_with_new_table(op, err))
        return;
    if (op->nft.whole && op->trusting) {
        n->bridge.trusting = !err;
        network_changed(n);
    }
    if (op->nft.whole && !err && op->generation == n->bridge.generation)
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

static void bridge_nft_submit(struct net_op *op, struct buf *text, net_step_fn then)
{
    if (buf_too_large(text)) {
        struct err err = ERR_INIT;
        (void)err_set(&err, -E2BIG, "too many host ports and peers on this node");
        then(op, &err);
        return;
    }
    op->then = then;
    nft_run(&op->n->bridge.nft, &op->nft, buf_take(text), on_batch);
}

/* A netlink transaction bypasses the queue of batches, so that must be empty. */
static bool can_commit_directly(const struct rt_network *n)
{
    return n->bridge.nft_ready && list_empty(&n->bridge.nft.waiting) && list_empty(&n->bridge.nft.running);
}

static void commit_elements_on_worker(struct worker_job *job)
{
    struct net_op *op = container_of(job, struct net_op, commit.job);
    const int fd = op->commit.socket >= 0 ? op->commit.socket : nft_socket_open(&op->commit.err);
    if (fd < 0)
        return;
    (void)nft_transaction_commit(&op->commit.transaction, fd, &op->commit.err);
    op->commit.socket = op->commit.borrows_socket && !op->commit.err.code ? fd : -1;
    if (op->commit.socket < 0)
        (void)close(fd);
}

static void on_elements_committed(struct worker_job *job)
{
    struct net_op *op = container_of(job, struct net_op, commit.job);
    struct rt_network *n = op->n;
    nft_transaction_done(&op->commit.transaction);
    if (op->commit.borrows_socket) {
        n->bridge.nft_socket = op->commit.socket;
        n->bridge.nft_socket_lent = false;
    }
    if (op->commit.replacements != n->bridge.replacements)
        (void)err_set(&op->commit.err, -ESTALE, "the table was replaced during a change");
    on_batch(&op->nft, op->commit.err.code ? &op->commit.err : NULL);
}

static void commit_elements(struct net_op *op, struct nft_transaction transaction, net_step_fn then)
{
    struct rt_network *n = op->n;
    op->then = then;
    op->commit.transaction = transaction;
    op->commit.replacements = n->bridge.replacements;
    op->commit.borrows_socket = !n->bridge.nft_socket_lent;
    n->bridge.nft_socket_lent = true;
    op->commit.socket = TAKE_FD(n->bridge.nft_socket);
    worker_submit(n->loop, WORKER_RUNTIME, &op->commit.job, commit_elements_on_worker, on_elements_committed);
}

/* Notes that the next change installs the current peers. The caller frees the items of the previous ones. */
static struct bridge_intervals swap_table_peers(struct rt_network *n)
{
    const struct bridge_intervals previous = n->bridge.table_peers;
    if (bridge_knows_peers(n))
        n->bridge.table_peers = bridge_masquerade_routed_peers(&n->bridge.masquerade, &n->bridge.ranges);
    n->bridge.table_tunnel_port = n->bridge.tunnel_port;
    n->bridge.peers_outdated = false;
    return previous;
}

void bridge_nft_replace(struct net_op *op, net_step_fn then)
{
    struct rt_network *n = op->n;
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
    AUTO(free) struct bridge_pod *pods = xcalloc(map_len(&n->records) + 1, sizeof(*pods));
    (void)start_watching(n); /* bridge_localnet_follow() retries it. */
    free(swap_table_peers(n).items);
    struct bridge_rules t = bridge_rules_of(n);
    const struct network_record *r;
    for (size_t i = 0; (r = next_mapped_record(n, &i));)
        pods[t.pods_len++] = bridge_pod_of(r);
    t.pods = pods;
    bridge_rules_replace(&t, &text);
    n->bridge.replacements++;
    op->nft.whole = n->bridge.nft_coming = !buf_too_large(&text);
    op->generation = n->bridge.generation;
    op->trusting = t.trusting;
    op->in_place = t.in_place;
    bridge_nft_submit(op, &text, then);
}

void bridge_nft_peers(struct net_op *op, net_step_fn then)
{
    struct rt_network *n = op->n;
    const bool same_tunnel = n->bridge.table_tunnel_port == n->bridge.tunnel_port;
    const struct bridge_intervals previous = swap_table_peers(n);
    const struct bridge_rules t = bridge_rules_of(n);
    op->nft.whole = false;
    if (previous.items && same_tunnel && can_commit_directly(n)) {
        struct nft_transaction difference = NFT_TRANSACTION_INIT(NFPROTO_INET, t.table);
        bridge_elements_peers(&previous, &t.peers, &difference);
        commit_elements(op, difference, then);
    } else {
        AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
        bridge_rules_peers(&t, &text);
        bridge_nft_submit(op, &text, then);
    }
    free(previous.items);
}

static enum refusal_change refusal_change_for(const struct rt_network *n, const struct bridge_pod *pod, bool is_added)
{
    if (!is_added)
        return pod->record->attached ? REFUSAL_BEGIN : REFUSAL_UNCHANGED;
    return bridge_allocator_is_released(&n->bridge.allocator, &pod->addresses) ? REFUSAL_END : REFUSAL_UNCHANGED;
}

static void bridge_nft_elements(struct net_op *op, bool add, net_step_fn then)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
    const struct bridge_pod pod = bridge_pod_of(network_record_get(&op->n->records, op->sandbox_id));
    const struct bridge_rules t = bridge_rules_of(op->n);
    const enum refusal_change refusal = refusal_change_for(op->n, &pod, add);
    bridge_rules_pod(&t, &pod, add, &text);
    const bool has_sources = text.len > 0;
    bridge_refusal_format(&t, &pod.addresses, refusal, &text);
    if (text.len == 0 && !op->n->bridge.nft_coming) {
        then(op, NULL);
        return;
    }
    op->nft.whole = false;
    if (text.len == 0 || pod.record->ports.len > 0 || !can_commit_directly(op->n)) {
        bridge_nft_submit(op, &text, then);
        return;
    }
    struct nft_transaction elements = NFT_TRANSACTION_INIT(NFPROTO_BRIDGE, t.table);
    if (has_sources)
        bridge_elements_sources(&pod, add, &elements);
    bridge_refusal_elements(&t, &pod.addresses, refusal, &elements);
    commit_elements(op, elements, then);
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
    const struct bridge_pod pod = { want, bridge_ranges_gateways(&n->bridge.ranges) }; /* Only the families matter. */
    const struct network_record *r;
    if (want->ports.len > 0) {
        for (size_t i = 0; (r = network_record_next(&n->records, &i));) {
            const struct bridge_pod other = bridge_pod_of(r);
            const int port = bridge_pod_conflict(&pod, &other);
            if (port && !str_eq(r->sandbox_id, want->sandbox_id))
                return err_set(err, -EADDRINUSE, "host port %d is taken by pod %s/%s", port, str_or(r->namespace_, "?"),
                               str_or(r->name, "?"));
        }
    }
    /* As with CNI's portmap, a manifest with one hostIP for each family also runs on a single-stack node. */
    struct err unmapped = ERR_INIT;
    if (bridge_pod_check_ports(&pod, &unmapped) < 0)
        log_warn("network", "ignoring a host port", "pod=%s/%s error=" LOG_Q, str_or(want->namespace_, "?"),
                 str_or(want->name, "?"), LOG_QUOTE(unmapped.msg));
    return 0;
}

/*
 * ---- route_localnet ----
 *
 * A host port on 127.0.0.1 reaches a pod only with route_localnet on the bridge. That setting would also expose the
 * node's loopback to pods. The chain "guard" prevents this, but other programs may remove it. The setting is therefore
 * on only while a host port is mapped, the table exists, and the table is watched.
 */

static void localnet_set(const struct rt_network *n, bool on)
{
    AUTO(free) char *path = xasprintf("/proc/sys/net/ipv4/conf/%s/route_localnet", n->bridge.name);
    effect("route_localnet");
    (void)file_write_value(AT_FDCWD, path, on ? "1" : "0", NULL); /* Without a bridge, nothing is exposed. */
}

static bool has_host_port(const struct rt_network *n)
{
    const struct network_record *r;
    for (size_t i = 0; (r = next_mapped_record(n, &i));)
        if (r->ports.len > 0)
            return true;
    return false;
}

void bridge_localnet_follow(struct rt_network *n)
{
    /* The table is watched even without host ports, because it also has the rules for outbound traffic. */
    bool watched = n->bridge.watch.socket != NULL;
    if (!watched && n->bridge.nft_ready)
        watched = start_watching(n);
    bool wanted = watched && n->bridge.nft_ready && has_host_port(n);
    if (wanted != n->bridge.localnet)
        localnet_set(n, wanted);
    n->bridge.localnet = wanted;
}

void bridge_localnet_restore(const struct rt_network *n)
{
    if (n->bridge.localnet && n->bridge.nft_ready)
        localnet_set(n, true);
}

void bridge_localnet_start(struct rt_network *n)
{
    n->bridge.localnet = has_host_port(n); /* The previous agent process left this setting. */
    if (!n->bridge.localnet)
        localnet_set(n, false);
}

/* ---- other firewalls ---- */

static void on_table_changed(struct nft_watch *w)
{
    struct rt_network *n = container_of(w, struct rt_network, bridge.watch);
    n->bridge.generation++; /* A replacement in progress may have come before the change. */
    n->bridge.must_recreate = true;
    n->bridge.nft_ready = n->bridge.nft_coming = false;
    n->bridge.table_was_lost = n->bridge.flows_outdated = true;
    bridge_localnet_follow(n);
    bridge_repair(n);
}

static void on_firewall_changed(struct nft_watch *w)
{
    bridge_monitor_report_firewall(&container_of(w, struct rt_network, bridge.watch)->bridge.monitor);
}

static bool start_watching(struct rt_network *n)
{
    const struct nft_watch_opts opts = { .tables = { n->bridge.table },
                                         .on_changed = on_table_changed,
                                         .on_firewall = on_firewall_changed };
    return nft_watch_start(&n->bridge.watch, n->loop, &opts, NULL) == 0;
}

static void on_host_changed(struct bridge_monitor *m)
{
    bridge_repair(container_of(m, struct rt_network, bridge.monitor));
}

void bridge_watch_start(struct rt_network *n)
{
    (void)start_watching(n); /* bridge_localnet_follow() retries it. */
    bridge_monitor_start(&n->bridge.monitor, n->loop, n->bridge.forward_rules != RT_FORWARD_RULES_NEVER,
                         on_host_changed);
}

void bridge_watch_stop(struct rt_network *n)
{
    bridge_monitor_stop(&n->bridge.monitor);
    nft_watch_stop(&n->bridge.watch);
}
