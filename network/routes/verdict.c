/* SPDX-License-Identifier: Apache-2.0 */
#include "verdict.h"

#include <errno.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/mem.h"

enum {
    CONFIRMING_TESTS = 3,
    /* The control plane marks a dead Node after 50 s by default. One that stays Ready for this long is alive. */
    PROVEN_ALIVE_MS = 90000,
    SWITCH_MS = 12000, /* Both ends normally change to the tunnel, and have tested it, within this time. */
    /* If the tunnel fails too, the two routes take turns, because either may be repaired. */
    TUNNEL_TURN_MS = 30000,
    DIRECT_TURN_MS = 30000, /* for each failed fallback */
    DIRECT_TURNS_MAX = 4,
    OFFLOAD_PAUSE_TESTS = 12,
};

/* ---- the table ---- */

static const struct path_health *find_path_health(const struct path_table *t, const struct route_path *path)
{
    for (size_t i = 0; i < t->len; i++)
        if (str_eq(t->items[i].path.name, path->name) && cidr_equal(&t->items[i].path.ends.pods, &path->ends.pods))
            return &t->items[i];
    return NULL;
}

bool path_has_same_route(const struct route_path *a, const struct route_path *b)
{
    if (!str_eq(a->name, b->name) || !cidr_equal(&a->ends.pods, &b->ends.pods))
        return false;
    if (a->kind != b->kind || a->is_one_way != b->is_one_way)
        return false;
    return ip_address_compare(&a->ends.node, &b->ends.node) == 0 &&
           ip_address_compare(&a->ends.source, &b->ends.source) == 0;
}

bool path_table_set(struct path_table *t, const struct route_path *paths, size_t len, int64_t now_ms)
{
    AUTO(free) struct path_table *next = NEW(struct path_table);
    bool has_news = false;

    for (next->len = 0; next->len < len; next->len++) {
        const struct route_path *path = &paths[next->len];
        const struct path_health *known = find_path_health(t, path);
        struct path_health *h = &next->items[next->len];

        *h = known ? *known : (struct path_health){ .path = *path, .switched_ms = now_ms };
        if (!known ||
            !path_has_same_route(&h->path, path)) { /* The state stays until a test of the new route changes it. */
            h->repeats = h->failures = h->offload_failures = h->offload_pause = 0;
            has_news = true;
        }
        if (h->path.is_fallback != path->is_fallback)
            h->switched_ms = now_ms;
        if (h->path.is_fallback && !path->is_fallback && h->failed_fallbacks < DIRECT_TURNS_MAX)
            h->failed_fallbacks++;
        h->path = *path;
        h->path.name = xstrdup(path->name);
    }
    path_table_done(t);
    *t = *next;
    return has_news;
}

void path_table_done(struct path_table *t)
{
    for (size_t i = 0; i < t->len; i++)
        free((char *)t->items[i].path.name);
    t->len = 0;
}

/* ---- one path ---- */

static enum path_state result_of_test(const struct route_path *path, const struct rt_probe_result *result)
{
    const bool *responded = result->responded;

    if (!path->is_one_way) {
        if (responded[RT_PROBE_LARGE_ECHO] || responded[RT_PROBE_LARGE_EXPIRING])
            return PATH_WORKS;
        if (responded[RT_PROBE_SMALL_ECHO] || responded[RT_PROBE_SMALL_EXPIRING])
            return result->error ? PATH_UNTESTABLE : PATH_LOSES_LARGE;
        if (responded[RT_PROBE_SYN]) /* A firewall drops ICMP, so the size cannot be tested. */
            return PATH_WORKS;
    }
    if (result->error)
        return PATH_UNTESTABLE;
    if (path->has_our_address) /* This machine has responded to itself. */
        return PATH_SILENT;
    return responded[RT_PROBE_NODE_ECHO] || responded[RT_PROBE_NODE_SYN] ? PATH_BROKEN : PATH_SILENT;
}

static bool offload_works(const struct rt_probe_result *result)
{
    const bool *responded = result->responded;

    return responded[RT_PROBE_SMALL_EXPIRING] || responded[RT_PROBE_LARGE_EXPIRING] || responded[RT_PROBE_SYN];
}

bool path_tests_offload(const struct path_health *h)
{
    return h->path.is_vxlan && h->offload_pause == 0;
}

bool path_test_is_complete(const struct path_health *h, const struct rt_probe_result *result)
{
    if (path_tests_offload(h) && !offload_works(result))
        return false;
    return result_of_test(&h->path, result) == PATH_WORKS;
}

/* No firewall tells the two kinds of packet apart, so none can cause this result. */
static void record_offload_test(struct path_health *h, const struct rt_probe_result *result)
{
    if (h->path.is_vxlan && result->responded[RT_PROBE_NOT_OFFLOADED] && !offload_works(result)) {
        h->offload_failures++;
        h->offload_pause = 0;
        return;
    }
    h->offload_failures = 0;
    h->offload_pause = h->offload_pause > 0 ? h->offload_pause - 1 : OFFLOAD_PAUSE_TESTS;
}

static bool offload_is_in_doubt(const struct path_health *h)
{
    return h->offload_failures > 0 && h->offload_failures < CONFIRMING_TESTS;
}

static bool carries_nothing(enum path_state state)
{
    return state == PATH_BROKEN || state == PATH_SILENT;
}

void path_record_test(struct path_health *h, const struct rt_probe_result *result, int64_t now_ms)
{
    const enum path_state state = result_of_test(&h->path, result);

    record_offload_test(h, result);
    h->repeats = state == h->last_result ? h->repeats + 1 : 1;
    h->failures = state == PATH_WORKS ? 0 : h->failures + 1;
    h->last_result = state;
    if (state == PATH_WORKS)
        h->failed_fallbacks = 0;
    else if (path_is_in_doubt(h))
        return;
    if (carries_nothing(state) && !carries_nothing(h->state))
        h->failed_ms = now_ms;
    h->state = state;
    h->evidence = *result;
    h->tested_kind = h->path.kind;
}

bool path_is_in_doubt(const struct path_health *h)
{
    if (h->repeats == 0 || offload_is_in_doubt(h))
        return true;
    return h->last_result != PATH_WORKS && h->repeats < CONFIRMING_TESTS && h->failures < 2 * CONFIRMING_TESTS;
}

void path_describe_problem(const struct path_health *h, struct buf *ret)
{
    const struct route_path *path = &h->path;
    const struct rt_path *ends = &path->ends;

    if (h->state == PATH_UNTESTABLE && h->evidence.error == -EPERM)
        buf_printf(ret, "this machine's firewall drops the probes from %s to %s on node %s",
                   IP_ADDRESS_TEXT(&ends->source), CIDR_TEXT(&ends->pods), path->name);
    else if (h->state == PATH_UNTESTABLE)
        buf_printf(ret, "cannot send probes from %s to node %s: %s", IP_ADDRESS_TEXT(&ends->source), path->name,
                   strerror(-h->evidence.error));
    else if (h->state == PATH_LOSES_LARGE)
        buf_printf(ret, "packets of %u bytes to %s on node %s are lost, although small ones arrive", h->evidence.size,
                   CIDR_TEXT(&ends->pods), path->name);
    else if (path->is_one_way)
        buf_printf(ret, "node %s has no route back to the pods of this node", path->name);
    else if (path->has_our_address)
        buf_printf(ret, "node %s has the address %s, which this machine has too, so its pod network %s is unreachable",
                   path->name, IP_ADDRESS_TEXT(&ends->node), CIDR_TEXT(&ends->pods));
    else if (h->state == PATH_SILENT)
        buf_printf(ret, "node %s responds neither at %s nor in its pod network %s", path->name,
                   IP_ADDRESS_TEXT(&ends->node), CIDR_TEXT(&ends->pods));
    else if (path->lacks_wireguard)
        buf_printf(ret, "node %s has no WireGuard tunnel with this node, so its pod network %s is unreachable",
                   path->name, CIDR_TEXT(&ends->pods));
    else if (h->tested_kind == PATH_UNROUTED)
        buf_printf(ret, "node %s is not on this link and has no tunnel, and no router leads to its pod network %s",
                   path->name, CIDR_TEXT(&ends->pods));
    else if (h->tested_kind == PATH_TUNNEL)
        buf_printf(ret,
                   "node %s responds at %s, but its pod network %s does not respond through the tunnel on UDP port %u",
                   path->name, IP_ADDRESS_TEXT(&ends->node), CIDR_TEXT(&ends->pods), path->tunnel_port);
    else
        buf_printf(ret, "node %s responds at %s, but its pod network %s does not respond over the direct route",
                   path->name, IP_ADDRESS_TEXT(&ends->node), CIDR_TEXT(&ends->pods));
}

static bool has_outlived_failure(const struct path_health *h, int64_t now_ms)
{
    const int64_t since_ms = h->failed_ms > h->excused_ms ? h->failed_ms : h->excused_ms;

    return carries_nothing(h->state) && h->path.is_ready && now_ms - since_ms >= PROVEN_ALIVE_MS;
}

/* A machine that is starting, or has been reset, responds too. Its kubelet API does not. */
static bool other_agent_runs(const struct path_health *h)
{
    return h->state == PATH_BROKEN && h->evidence.responded[RT_PROBE_NODE_SYN] && !h->evidence.port_is_closed;
}

/* ---- the fallback to the tunnel ---- */

static bool route_is_at_fault(const struct path_health *h, int64_t now_ms)
{
    if (path_is_in_doubt(h))
        return false;
    return (h->state == PATH_BROKEN && !h->evidence.port_is_closed) || has_outlived_failure(h, now_ms);
}

static bool wants_fallback(const struct path_health *h, int64_t now_ms)
{
    if (!h->path.can_fall_back || h->path.is_fallback || h->path.kind != PATH_DIRECT)
        return false;
    return route_is_at_fault(h, now_ms) && now_ms - h->switched_ms >= (int64_t)h->failed_fallbacks * DIRECT_TURN_MS;
}

static bool fallback_is_useless(const struct path_health *h, int64_t now_ms)
{
    if (!h->path.is_fallback || now_ms - h->switched_ms < TUNNEL_TURN_MS)
        return false;
    if (h->path.kind == PATH_DIRECT && h->state == PATH_WORKS) /* The tunnel never came, and is not needed. */
        return true;
    return route_is_at_fault(h, now_ms);
}

/* Returns whether another path of the same family carries packets with a route of this kind. */
static bool kind_works_on_link(const struct path_table *t, const struct route_path *path, enum path_kind kind)
{
    for (const struct path_health *h = t->items; h < t->items + t->len; h++) {
        if (!h->path.can_fall_back || h->path.kind != kind || h->path.ends.source.len != path->ends.source.len)
            continue;
        if (h->state == PATH_WORKS || h->state == PATH_LOSES_LARGE)
            return true;
    }
    return false;
}

/* A change for all nodes also covers the paths that nobody tests, but it must not put a working route at risk. */
static void plan_fallback(const struct path_table *t, const struct path_health *h, int64_t now_ms,
                          struct path_verdict *ret)
{
    struct cidr nodes = cidr_of_address(&h->path.ends.node);

    if (wants_fallback(h, now_ms)) {
        if (!kind_works_on_link(t, &h->path, PATH_DIRECT))
            nodes = (struct cidr){ .address_len = nodes.address_len };
        ret->changes[ret->changes_len++] = (struct fallback_change){ nodes, true };
    } else if (fallback_is_useless(h, now_ms) && !kind_works_on_link(t, &h->path, PATH_TUNNEL)) {
        ret->changes[ret->changes_len++] = (struct fallback_change){ nodes, false };
    }
}

/* ---- all paths ---- */

static bool path_is_pending(const struct path_health *h, int64_t now_ms)
{
    if (h->state == PATH_UNTESTED || offload_is_in_doubt(h))
        return true;
    return h->state == PATH_BROKEN && h->path.can_fall_back && now_ms - h->failed_ms < SWITCH_MS;
}

/* Only the primary family counts. A pod without it is useless, and one without the other is not. */
static enum path_reach evaluate_reach(const struct path_table *t, int64_t now_ms)
{
    bool is_pending = false, is_proven = false;
    size_t failed = 0;

    for (const struct path_health *h = t->items; h < t->items + t->len; h++) {
        if (!h->path.is_primary)
            continue;
        if (h->state == PATH_WORKS || h->state == PATH_LOSES_LARGE)
            return REACH_SOME;
        is_pending |= path_is_pending(h, now_ms);
        if (!h->path.is_known || h->path.lacks_its_tunnel)
            continue;
        if (h->state == PATH_BROKEN || (h->state == PATH_SILENT && h->path.is_ready))
            failed++;
        is_proven |= other_agent_runs(h) || has_outlived_failure(h, now_ms);
    }
    if (is_pending)
        return REACH_UNKNOWN;
    return is_proven || failed > 1 ? REACH_NONE : REACH_SOME;
}

void path_table_evaluate(const struct path_table *t, int64_t now_ms, struct path_verdict *ret)
{
    const char *counted = NULL;

    *ret = (struct path_verdict){ .reach = evaluate_reach(t, now_ms), .is_settled = true };
    for (const struct path_health *h = t->items; h < t->items + t->len; h++) {
        if (path_is_pending(h, now_ms))
            ret->is_settled = false;
        plan_fallback(t, h, now_ms, ret);
        if (h->state == PATH_LOSES_LARGE && h->tested_kind == PATH_TUNNEL && h->evidence.size > PATH_SAFE_MTU)
            ret->needs_safe_mtu = true;
        if (h->offload_failures >= CONFIRMING_TESTS)
            ret->offload_is_broken[rt_route_family_of(h->path.ends.source.len)] = true;
        const bool is_unreachable = carries_nothing(h->state) || h->state == PATH_LOSES_LARGE;
        if (is_unreachable && !str_eq(counted, h->path.name)) { /* The paths of one node follow each other. */
            counted = h->path.name;
            ret->unreachable_peers++;
        }
    }
}
