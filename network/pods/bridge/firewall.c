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
 * otherwise keep their old destination. own may be NULL. */
static void delete_stale_flows(const struct rt_network *n, const struct network_record *own, bool of_all_pods)
{
    const struct network_record *r;
    struct conntrack_flows allowed = { 0 };
    if (own)
        allow_host_port_flows(n, own, &allowed);
    if (of_all_pods) {
        for (size_t i = 0; (r = next_mapped_record(n, &i));)
            if (!own || !str_eq(r->sandbox_id, own->sandbox_id))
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

static int check_batch_size(const struct buf *text, struct err *err)
{
    if (buf_too_large(text))
        return err_set(err, -E2BIG, "too many host ports and peers on this node");
    return 0;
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

/* ---- the whole table ---- */

static void write_whole_table(const struct rt_network *n, struct bridge_rules t, struct buf *text)
{
    AUTO(free) struct bridge_pod *pods = xcalloc(map_len(&n->records) + 1, sizeof(*pods));
    const struct network_record *r;

    for (size_t i = 0; (r = next_mapped_record(n, &i));)
        pods[t.pods_len++] = bridge_pod_of(r);
    t.pods = pods;
    bridge_rules_replace(&t, text);
}

/* Returns true if other rules may succeed after this error, and selects them. */
static bool select_fallback_rules(struct rt_network *n, const struct bridge_rules *failed, const struct err *err)
{
    /* A kernel without NF_TABLES_BRIDGE rejects the whole batch because of the anti-spoofing table. Pods without that
     * protection are better than no pods. If the error had another cause, the retry fails too. */
    if (!failed->trusting && strstr(err->msg, strerror(EOPNOTSUPP))) {
        n->bridge.trusting = true;
        return true;
    }
    /* Another program or version may have left objects that conflict with ours. */
    if (failed->in_place) {
        n->bridge.must_recreate = true;
        return true;
    }
    return false;
}

/* own is the pod that has caused the replacement, or NULL. */
static int replace_table(struct rt_network *n, const struct network_record *own, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
    const unsigned generation = n->bridge.generation;

    (void)start_watching(n); /* bridge_localnet_follow() retries it. */
    free(swap_table_peers(n).items);
    const struct bridge_rules t = bridge_rules_of(n);
    write_whole_table(n, t, &text);
    n->bridge.replacements++;
    int r = check_batch_size(&text, err);
    n->bridge.nft_coming = r == 0;
    if (r < 0)
        return r;

    r = nft_apply(&n->bridge.nft, buf_take(&text), true, err);
    n->bridge.nft_coming = false;
    if (r < 0 && select_fallback_rules(n, &t, err)) {
        err_clear(err);
        return replace_table(n, own, err);
    }
    if (t.trusting) {
        n->bridge.trusting = r == 0;
        network_changed(n);
    }
    if (r < 0)
        return r;

    if (generation == n->bridge.generation)
        n->bridge.nft_ready = true;
    bridge_localnet_follow(n);
    delete_stale_flows(n, own, true);
    return 0;
}

int bridge_nft_replace(struct rt_network *n, struct err *err)
{
    return replace_table(n, NULL, err);
}

/* ---- changes of elements ---- */

/* A failed change is no error, because a replacement of the table follows. own may be NULL. */
static int finish_change(struct rt_network *n, const struct network_record *own, bool is_applied, struct err *err)
{
    if (is_applied) {
        bridge_localnet_follow(n);
        delete_stale_flows(n, own, false);
        if (n->bridge.nft_ready)
            return 0;
    }
    if (!n->bridge.has_range) /* The elements were deleted with their table. */
        return 0;
    n->bridge.nft_ready = false; /* The table was modified or is missing. */
    return replace_table(n, own, err);
}

static int change_with_nft(struct rt_network *n, const struct network_record *own, struct buf *text, struct err *err)
{
    int r = check_batch_size(text, err);
    if (r < 0)
        return r;

    r = nft_apply(&n->bridge.nft, buf_take(text), false, NULL);
    return finish_change(n, own, r == 0, err);
}

/* A netlink transaction bypasses the queue of batches, so that must be empty. */
static bool can_commit_directly(const struct rt_network *n)
{
    return n->bridge.nft_ready && list_empty(&n->bridge.nft.waiting) && list_empty(&n->bridge.nft.running);
}

struct element_commit {
    const struct nft_transaction *transaction;
    int socket;
    bool borrows_socket;
};

static int commit_elements_on_worker(void *user, struct err *err)
{
    struct element_commit *c = user;

    const int r = nft_transaction_commit_on(&c->socket, c->transaction, err);
    if (r < 0 || !c->borrows_socket)
        cleanup_close(&c->socket);
    return r;
}

static int change_with_netlink(struct rt_network *n, const struct network_record *own,
                               const struct nft_transaction *transaction, struct err *err)
{
    const unsigned replacements = n->bridge.replacements;
    struct element_commit commit = { .transaction = transaction,
                                     .socket = TAKE_FD(n->bridge.nft_socket),
                                     .borrows_socket = !n->bridge.nft_socket_lent };

    n->bridge.nft_socket_lent = true;
    const int r = fiber_run_on_worker(WORKER_RUNTIME, commit_elements_on_worker, &commit, NULL);
    if (commit.borrows_socket) {
        n->bridge.nft_socket = commit.socket;
        n->bridge.nft_socket_lent = false;
    }

    /* A replacement that was generated meanwhile may have come before or after the change. */
    return finish_change(n, own, r == 0 && replacements == n->bridge.replacements, err);
}

int bridge_nft_update_peers(struct rt_network *n, struct err *err)
{
    const bool same_tunnel = n->bridge.table_tunnel_port == n->bridge.tunnel_port;
    const struct bridge_intervals previous = swap_table_peers(n);
    AUTO(free) void *previous_items = previous.items;
    const struct bridge_rules t = bridge_rules_of(n);

    if (previous_items && same_tunnel && can_commit_directly(n)) {
        AUTO(nft_transaction_done) struct nft_transaction difference = NFT_TRANSACTION_INIT(NFPROTO_INET, t.table);

        bridge_elements_peers(&previous, &t.peers, &difference);
        return change_with_netlink(n, NULL, &difference, err);
    }

    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
    bridge_rules_peers(&t, &text);
    return change_with_nft(n, NULL, &text, err);
}

static enum refusal_change refusal_change_for(const struct rt_network *n, const struct bridge_pod *pod, bool is_added)
{
    if (!is_added)
        return pod->record->attached ? REFUSAL_BEGIN : REFUSAL_UNCHANGED;
    return bridge_allocator_is_released(&n->bridge.allocator, &pod->addresses) ? REFUSAL_END : REFUSAL_UNCHANGED;
}

static int change_pod_elements(struct rt_network *n, const struct network_record *r, bool add, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_NFT_BYTES);
    const struct bridge_pod pod = bridge_pod_of(r);
    const struct bridge_rules t = bridge_rules_of(n);
    const enum refusal_change refusal = refusal_change_for(n, &pod, add);

    bridge_rules_pod(&t, &pod, add, &text);
    const bool has_sources = text.len > 0;
    bridge_refusal_format(&t, &pod.addresses, refusal, &text);
    if (text.len == 0 && !n->bridge.nft_coming)
        return 0;
    if (text.len == 0 || r->ports.len > 0 || !can_commit_directly(n))
        return change_with_nft(n, r, &text, err);

    AUTO(nft_transaction_done) struct nft_transaction elements = NFT_TRANSACTION_INIT(NFPROTO_BRIDGE, t.table);
    if (has_sources)
        bridge_elements_sources(&pod, add, &elements);
    bridge_refusal_elements(&t, &pod.addresses, refusal, &elements);
    return change_with_netlink(n, r, &elements, err);
}

int bridge_nft_add_pod(struct rt_network *n, const struct network_record *r, struct err *err)
{
    if (n->bridge.nft_ready || n->bridge.nft_coming)
        return change_pod_elements(n, r, true, err);
    return replace_table(n, r, err);
}

int bridge_nft_remove_pod(struct rt_network *n, const struct network_record *r, struct err *err)
{
    if (map_get(&n->leaving, r->sandbox_id)) /* A replacement without this pod is already queued. */
        return 0;

    (void)map_put(&n->leaving, r->sandbox_id, n);
    if (n->bridge.nft_ready || !n->bridge.has_range || r->ports.len == 0)
        return change_pod_elements(n, r, false, err);
    return replace_table(n, r, err);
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
