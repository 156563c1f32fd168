/* SPDX-License-Identifier: Apache-2.0 */
/*
 * routes.c - watches the Nodes and the kernel, and runs a pass on a worker when either has changed a route.
 *
 * A status report of another node costs only its decoding. A pass reads all routes and writes the changed ones, so the
 * pause between two passes grows with the cluster. Until the Nodes are known, the previous agent's routes stay.
 *
 * A VXLAN link accepts packets from anyone. The pass that first needs one therefore only writes the rules that check
 * the senders, and the next pass creates it.
 */
#include "routes/routes.h"

#include <errno.h>
#include <stdlib.h>

#include "announce.h"
#include "base/arena.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "claimant.h"
#include "encryptor.h"
#include "events/events.h"
#include "network/network.h"
#include "network/tunnel_table.h"
#include "tester.h"
#include "view_private.h"

#define NO_NODE_PERMISSION "nodes lack permission to watch Nodes"

static const char mod[] = "routes";

enum {
    PAUSE_MS = 100, /* after a pass, plus one millisecond for each node */
    TABLE_POLL_MS = 20,
    KERNEL_SETTLE_MS = 1000,
    RETRY_MS = 10000,
    JOIN_GRACE_MS = 30000,
    RESYNC_MS = 300000, /* Neighbours and FDB entries are not monitored, because their events are frequent. */
};

/* The problems of a pass follow those of its plan. */
enum { PROBLEM_TUNNEL = ROUTE_PROBLEM_NR, PROBLEM_ROUTES, PROBLEM_MTU, PROBLEM_NR };

struct routes {
    struct routes_opts opts;
    enum overlay_mode mode;
    struct k8s_watch nodes;
    bool is_forbidden;
    bool kernel_is_newer; /* than the snapshot that the Nodes come from */
    struct rt_route_monitor *monitor;
    struct rt_tunnel_table *tunnel_table;
    struct encryptor *encryptor;
    struct loop_timer timer, join_grace;
    int64_t due_ms, pause_end_ms;
    struct route_pass *pass; /* NULL: none is running. */
    struct route_plan plan;  /* the last one, for routes_view() */
    struct announcer announcer;
    char *problems[PROBLEM_NR];
    struct claimant claimant;
    bool is_planned; /* The last pass had the current Nodes, and the pod CIDRs that the bridge has. */
    bool lacks_tunnel;
    bool awaits_sender_check;               /* The last pass has ended early for it. */
    char *duplicate_range, *unrouted_range; /* see struct claim */
    char *blocker;                          /* see routes_set_blocker() */
    struct path_tester tester;
    struct path_verdict verdict;
    unsigned max_tunnel_mtu;                   /* network.bridge.mtu, or else 0 until a tunnel has lost large packets */
    bool disables_offload[RT_ROUTE_FAMILY_NR]; /* The link keeps that, and a new process would find the fault again. */
    uint64_t reported_paths;                   /* the hash of the logged problems */
};

struct route_pass {
    struct worker_job job;
    struct routes *owner;
    struct encryptor *encryptor; /* borrowed */
    char *bridge, *node_name;
    struct k8s_object **objects;
    const struct route_node **nodes;
    struct route_plan_input input;
    char **routed_cidrs;
    struct ip_endpoint api_servers[K8S_PEERS_MAX];
    struct fallback_change fallback_changes[SAMPLE_PATHS];
    bool is_listed; /* The Nodes are not from a snapshot. */
    bool disables_offload[RT_ROUTE_FAMILY_NR];
    bool only_restores; /* The pass adds what is missing, and changes nothing that exists. */
    bool checks_senders[RT_ROUTE_FAMILY_NR];
    struct err table_err; /* why the tunnels' table cannot be written */
    /* results */
    bool awaits_sender_check; /* The pass has changed nothing. */
    struct rt_underlay underlay;
    struct route_plan plan; /* It has no arena if the underlay could not be read. */
    struct err tunnel_err, err;
};

/* ---- on the worker ---- */

static bool would_open_unchecked_port(const struct route_pass *p, enum rt_route_family f)
{
    return p->plan.needs_tunnel[f] && !p->underlay.tunnel_mtu[f] && !p->checks_senders[f];
}

/* An error leaves the MTU as it was read, so one failed request does not withdraw a tunnel that works. */
static void sync_tunnels(struct route_pass *p)
{
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        unsigned *mtu = &p->underlay.tunnel_mtu[f];
        if (p->only_restores && *mtu)
            continue;
        p->plan.tunnels[f].disables_offload = p->disables_offload[f];
        if (would_open_unchecked_port(p, f))
            err_copy(&p->tunnel_err, &p->table_err);
        else if (p->plan.needs_tunnel[f])
            (void)rt_tunnel_set(p->bridge, &p->plan.tunnels[f], mtu, &p->tunnel_err);
        else if (rt_tunnel_remove(p->bridge, f, &p->tunnel_err) == 0)
            *mtu = 0;
    }
}

static void route_pass_run(struct worker_job *job)
{
    struct route_pass *p = container_of(job, struct route_pass, job);

    if (rt_underlay_read(p->bridge, &p->underlay, &p->err) < 0)
        return;
    encryptor_load_keys(p->encryptor);
    p->input.encryption = p->encryptor->settings;
    p->plan = route_plan(&p->input);
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        if (would_open_unchecked_port(p, f) && !p->table_err.code)
            p->awaits_sender_check = true;
    if (p->awaits_sender_check)
        return;
    sync_tunnels(p);
    encryptor_sync(p->encryptor, &p->plan.encryption, &p->underlay, p->only_restores);
    if (p->encryptor->err.code)
        err_copy(&p->tunnel_err, &p->encryptor->err);
    for (size_t f = 0; f < RT_ROUTE_FAMILY_NR; f++) {
        if (p->input.encryption.is_on)
            p->input.tunnel_failed[f] = p->encryptor->has_failed && !p->encryptor->mtu[f];
        else
            p->input.tunnel_failed[f] = p->plan.needs_tunnel[f] && !p->underlay.tunnel_mtu[f];
    }
    if (p->input.tunnel_failed[RT_ROUTE_IPV4] || p->input.tunnel_failed[RT_ROUTE_IPV6]) {
        route_plan_done(&p->plan);
        p->plan = route_plan(&p->input);
    }
    if (p->only_restores)
        (void)rt_routes_restore(p->bridge, p->plan.routes, p->plan.routes_len, &p->err);
    else
        (void)rt_routes_set(p->bridge, p->plan.routes, p->plan.routes_len, &p->err);
}

/* ---- passes ---- */

static void schedule_pass(struct routes *r, int64_t delay_ms)
{
    const int64_t now_ms = clock_boot_ms();

    if (now_ms + delay_ms < r->due_ms)
        r->due_ms = now_ms + delay_ms;
    if (!r->pass && (k8s_watch_listed(&r->nodes) || k8s_watch_restored(&r->nodes)))
        loop_timer_start(&r->timer, (r->due_ms > r->pause_end_ms ? r->due_ms : r->pause_end_ms) - now_ms);
}

static void log_problem(const char *message)
{
    if (message)
        log_warn(mod, "pods on other nodes may be unreachable", "reason=" LOG_Q, LOG_QUOTE(message));
}

/* Every new node in another subnet has these problems until it has written its annotations. */
static bool is_normal_while_joining(size_t problem)
{
    return problem == ROUTE_OFF_LINK || problem == ROUTE_PEER_WITHOUT_TUNNEL || problem == ROUTE_PEER_WITHOUT_KEY;
}

static void routes_on_join_grace_end(struct loop_timer *t)
{
    const struct routes *r = container_of(t, struct routes, join_grace);

    for (size_t i = 0; i < PROBLEM_NR; i++)
        if (is_normal_while_joining(i))
            log_problem(r->problems[i]);
}

static void set_problem(struct routes *r, size_t problem, const char *message)
{
    if (str_eq(message, r->problems[problem]))
        return;
    free(r->problems[problem]);
    r->problems[problem] = xstrdup(message);
    if (!is_normal_while_joining(problem))
        log_problem(message);
    else if (message)
        loop_timer_start(&r->join_grace, JOIN_GRACE_MS);
}

static unsigned smaller_mtu(unsigned a, unsigned b) /* 0 means no tunnel. */
{
    return a && (!b || a < b) ? a : b;
}

/* A failed tunnel keeps its check, so that the next attempt can create the link at once. */
static uint16_t vxlan_port_of(const struct route_pass *p, enum rt_route_family f)
{
    if (p->input.encryption.is_on)
        return 0;
    return p->plan.needs_tunnel[f] || p->underlay.tunnel_mtu[f] || p->input.tunnel_failed[f] ? p->input.port : 0;
}

static void apply_tunnels(struct routes *r, const struct route_pass *p)
{
    const unsigned ipv4 = p->underlay.tunnel_mtu[RT_ROUTE_IPV4], ipv6 = p->underlay.tunnel_mtu[RT_ROUTE_IPV6];
    const struct rt_tunnel_rules rules = { .mtu = { smaller_mtu(ipv4, p->encryptor->mtu[RT_ROUTE_IPV4]),
                                                    smaller_mtu(ipv6, p->encryptor->mtu[RT_ROUTE_IPV6]) },
                                           .vxlan_port = { vxlan_port_of(p, RT_ROUTE_IPV4),
                                                           vxlan_port_of(p, RT_ROUTE_IPV6) },
                                           .senders = p->plan.senders,
                                           .peers = p->plan.encryption.peers,
                                           .cluster = p->plan.encryption.cluster,
                                           .routed = p->encryptor->routed,
                                           .machines = p->plan.encryption.machines };
    const unsigned mtu = smaller_mtu(rules.mtu[RT_ROUTE_IPV4], rules.mtu[RT_ROUTE_IPV6]);
    AUTO(free) char *problem = NULL;

    rt_network_set_overlay(r->opts.network, ipv4 || ipv6 ? r->opts.overlay_port : 0, mtu);
    rt_tunnel_table_set(r->tunnel_table, &rules, p->only_restores);
    log_debug(mod, "synced", "nodes=%zu routes=%zu tunnel_mtu=%u", p->input.nodes_len, p->plan.routes_len, mtu);
    if (ipv6 && ipv6 < RT_IPV6_MTU_MIN)
        problem =
            xasprintf("the MTU of the interface with the address %s is too small for IPv6 through VXLAN. TCP works, "
                      "but other IPv6 packets of more than %u bytes are lost: raise the MTU by %u",
                      IP_ADDRESS_TEXT(&p->plan.tunnels[RT_ROUTE_IPV6].local), ipv6, RT_IPV6_MTU_MIN - ipv6);
    set_problem(r, PROBLEM_MTU, problem);
}

/* ---- the tests of the paths ---- */

static bool path_has_problem(const struct path_health *h)
{
    return h->state != PATH_UNTESTED && h->state != PATH_WORKS;
}

/* A fault that both families of a node share gets one line. */
static void describe_paths(const struct routes *r, const char *prefix, struct buf *ret)
{
    const struct path_table *t = &r->tester.table;

    for (const struct path_health *h = t->items; h < t->items + t->len; h++) {
        const bool is_repeated = h > t->items && str_eq(h[-1].path.name, h->path.name) && h[-1].state == h->state &&
                                 h[-1].tested_kind == h->tested_kind;
        if (!path_has_problem(h) || is_repeated)
            continue;
        buf_puts(ret, prefix);
        path_describe_problem(h, ret);
        buf_putc(ret, '\n');
    }
}

static void report_paths(struct routes *r, const char *problems)
{
    const struct k8s_object_reference node = { .kind = "Node", .name = r->opts.node_name, .uid = r->opts.node_name };
    const uint64_t hash = *problems ? str_hash(problems, strlen(problems)) : 0;

    if (hash == r->reported_paths)
        return;
    r->reported_paths = hash;
    if (!hash) {
        log_info(mod, "no tested path fails any more", "paths=%zu", r->tester.table.len);
        return;
    }
    log_problem(problems);
    events_record(r->opts.events, &node, EVENT_WARNING, "PodNetworkUnreachable", "%s", problems);
}

/* An earlier agent may have stored it. */
static bool announces_blocker(const struct announcer *a)
{
    return str_eq(a->wanted.reason, NODE_PODS_UNPROTECTED) || str_eq(a->stored.reason, NODE_PODS_UNPROTECTED);
}

static void update_network_condition(struct routes *r, const char *problems)
{
    AUTO(free) char *message = NULL;
    const char *rules_error = r->opts.wireguard.is_on ? rt_tunnel_table_error(r->tunnel_table) : NULL;

    if (r->duplicate_range) {
        announcer_set_condition(&r->announcer, NODE_POD_CIDR_CONFLICT, r->duplicate_range);
    } else if (r->unrouted_range) {
        announcer_set_condition(&r->announcer, NODE_NO_PEER_REACHABLE, r->unrouted_range);
    } else if (r->blocker) {
        announcer_set_condition(&r->announcer, NODE_PODS_UNPROTECTED, r->blocker);
    } else if (r->opts.wireguard.is_on && (r->lacks_tunnel || rules_error)) {
        message = xasprintf("The traffic of pods cannot be encrypted: %s",
                            str_or(rules_error, str_or(r->problems[PROBLEM_TUNNEL], "the tunnel is missing")));
        announcer_set_condition(&r->announcer, NODE_TUNNEL_FAILED, message);
    } else if (r->lacks_tunnel) {
        message = xasprintf("Other nodes need a tunnel: %s", str_or(r->problems[PROBLEM_TUNNEL], "it is missing"));
        announcer_set_condition(&r->announcer, NODE_TUNNEL_FAILED, message);
    } else if (r->verdict.reach == REACH_NONE) {
        message = xasprintf("The pods of no other node are reachable: %.*s", (int)strcspn(problems, ";"), problems);
        announcer_set_condition(&r->announcer, NODE_NO_PEER_REACHABLE, message);
    } else if (r->mode == OVERLAY_NEVER && str_eq(r->announcer.stored.reason, "NoRouteCreated")) {
        r->announcer.wanted.is_known = false; /* This node depends on the routes of that cloud controller. */
    } else if (r->verdict.reach == REACH_SOME || announces_blocker(&r->announcer)) {
        announcer_set_condition(&r->announcer, NULL, NULL);
    }
}

static void evaluate_paths(struct routes *r)
{
    AUTO(buf_done) struct buf lines = BUF_TEXT;

    if (!k8s_watch_listed(&r->nodes) || k8s_client_trouble(r->opts.client))
        path_tester_distrust_nodes(&r->tester);
    path_table_evaluate(&r->tester.table, clock_boot_ms(), &r->verdict);
    describe_paths(r, " ", &lines);
    for (size_t i = 0; i < lines.len; i++)
        if (lines.data[i] == '\n')
            lines.data[i] = i + 1 < lines.len ? ';' : '\0';
    const char *problems = lines.len ? buf_str(&lines) + 1 : "";
    report_paths(r, problems);
    if (r->is_planned || r->unrouted_range)
        update_network_condition(r, problems);
}

static void avoid_broken_offload(struct routes *r, enum rt_route_family f)
{
    const struct k8s_object_reference node = { .kind = "Node", .name = r->opts.node_name, .uid = r->opts.node_name };
    const char *family = f == RT_ROUTE_IPV4 ? "IPv4" : "IPv6";

    if (!r->verdict.offload_is_broken[f] || r->disables_offload[f])
        return;
    r->disables_offload[f] = true;
    log_warn(mod, "the network driver corrupts TCP and UDP in the tunnel, turning checksum offload off", "family=%s",
             family);
    events_record(
        r->opts.events, &node, EVENT_WARNING, "ChecksumOffloadDisabled",
        "The network driver corrupts TCP and UDP in the %s tunnel, so the kernel now computes their checksums", family);
    schedule_pass(r, 0);
}

/* A link that drops large packets without an ICMP error does not tell its MTU, and almost every one carries this. */
static void avoid_mtu_black_hole(struct routes *r)
{
    const struct k8s_object_reference node = { .kind = "Node", .name = r->opts.node_name, .uid = r->opts.node_name };

    if (!r->verdict.needs_safe_mtu || r->max_tunnel_mtu)
        return;
    r->max_tunnel_mtu = PATH_SAFE_MTU;
    log_warn(mod, "the tunnel loses large packets, lowering its MTU", "mtu=%u", r->max_tunnel_mtu);
    events_record(r->opts.events, &node, EVENT_WARNING, "TunnelMTULowered",
                  "The tunnel loses large packets, so its MTU is now %u. network.bridge.mtu sets another one",
                  r->max_tunnel_mtu);
    schedule_pass(r, 0);
}

static void routes_on_round(struct path_tester *t)
{
    struct routes *r = container_of(t, struct routes, tester);

    evaluate_paths(r);
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        avoid_broken_offload(r, f);
    avoid_mtu_black_hole(r);
    if (r->verdict.changes_len > 0)
        schedule_pass(r, 0);
}

/* ---- the result of a pass ---- */

static bool plan_has_ranges_in_use(const struct routes *r, const struct route_pass *p)
{
    const struct claim_settings *used = &p->input.ranges;

    if (!pod_ranges_equal(&used->in_use, &r->claimant.settings.in_use))
        return false;
    for (size_t i = 0; i < p->plan.own_len && !used->overrides_spec; i++)
        if (!cidr_equal(&p->plan.own[i], &used->in_use.of[rt_route_family_of(p->plan.own[i].address_len)]))
            return false;
    return p->plan.own_len > 0;
}

static void apply_claim_and_paths(struct routes *r, const struct route_pass *p)
{
    const struct route_plan *plan = &p->plan;
    const bool tests_paths = r->opts.tests_paths && !plan->claim.refusal && !plan->claim.duplicate;

    r->is_planned = p->is_listed && !plan->claim.refusal && plan_has_ranges_in_use(r, p);
    r->lacks_tunnel = plan->lacks_tunnel || p->encryptor->has_failed;
    free(r->duplicate_range);
    r->duplicate_range = xstrdup(plan->claim.duplicate);
    free(r->unrouted_range);
    r->unrouted_range = p->is_listed ? xstrdup(plan->claim.unrouted) : NULL;
    path_tester_set_paths(&r->tester, plan->paths, tests_paths ? plan->paths_len : 0);
    evaluate_paths(r);
    if (p->is_listed && plan->announcement)
        claimant_apply(&r->claimant, &plan->claim);
}

static void apply_plan(struct routes *r, const struct route_pass *p)
{
    const struct route_plan *plan = &p->plan;
    const struct rt_network_peers peers = { plan->own, plan->own_len, plan->unmasqueraded, plan->unmasqueraded_len };

    apply_tunnels(r, p);
    if (plan->filters_bridged)
        (void)rt_network_filter_bridged(r->opts.network);
    if (p->only_restores) {
        rt_network_set_stored_peers(r->opts.network, &peers);
    } else {
        rt_network_set_routed_peers(r->opts.network, &peers);
        announcer_set_plan(&r->announcer, plan);
    }
    for (size_t i = 0; i < ROUTE_PROBLEM_NR; i++)
        set_problem(r, i, plan->problems[i]);
    set_problem(r, PROBLEM_TUNNEL, p->tunnel_err.code ? p->tunnel_err.msg : NULL);
    apply_claim_and_paths(r, p);
}

static void route_pass_free(struct route_pass *p)
{
    route_plan_done(&p->plan);
    rt_underlay_done(&p->underlay);
    for (size_t i = 0; i < p->input.nodes_len; i++)
        k8s_object_unref(p->objects[i]);
    free(p->objects);
    free(p->nodes);
    strv_free(p->routed_cidrs);
    free(p->bridge);
    free(p->node_name);
    free(p);
}

static void route_pass_done(struct worker_job *job)
{
    struct route_pass *p = container_of(job, struct route_pass, job);
    struct routes *r = p->owner;

    r->pass = NULL;
    r->awaits_sender_check = p->awaits_sender_check;
    if (p->awaits_sender_check) {
        r->is_planned = false;
        apply_tunnels(r, p);
        schedule_pass(r, TABLE_POLL_MS);
        route_pass_free(p);
        return;
    }
    r->pause_end_ms = clock_boot_ms() + PAUSE_MS + (int64_t)p->input.nodes_len;
    if (p->plan.arena) {
        apply_plan(r, p);
        route_plan_done(&r->plan);
        r->plan = TAKE(p->plan, (struct route_plan){ .arena = NULL });
    }
    set_problem(r, PROBLEM_ROUTES, p->err.code ? p->err.msg : NULL);
    /* An event announces the end of a conflict. */
    const bool failed = (p->err.code && p->err.code != -EEXIST) || p->tunnel_err.code;
    schedule_pass(r, failed || !r->monitor ? RETRY_MS : RESYNC_MS);
    route_pass_free(p);
}

static void routes_on_kernel_change(void *user)
{
    schedule_pass(user, KERNEL_SETTLE_MS);
}

static void routes_on_timer(struct loop_timer *t)
{
    struct routes *r = container_of(t, struct routes, timer);
    struct loop *loop = k8s_client_loop(r->opts.client);
    const char *table_error = rt_tunnel_table_error(r->tunnel_table);
    struct k8s_object *o;

    if (r->awaits_sender_check && rt_tunnel_table_is_busy(r->tunnel_table)) {
        loop_timer_start(t, TABLE_POLL_MS);
        return;
    }
    struct route_pass *p = NEW(struct route_pass);

    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        p->checks_senders[f] = rt_tunnel_table_checks_senders(r->tunnel_table, f);
    if (table_error)
        (void)err_set(&p->table_err, -EIO, "%s", table_error);
    if (!r->monitor) /* Without a monitor, passes are frequent instead. */
        (void)rt_route_monitor_new(loop, routes_on_kernel_change, r, &r->monitor, NULL);
    p->owner = r;
    p->encryptor = r->encryptor;
    p->bridge = xstrdup(r->opts.bridge);
    p->node_name = xstrdup(r->opts.node_name);
    p->only_restores = r->kernel_is_newer;
    memcpy(p->disables_offload, r->disables_offload, sizeof(p->disables_offload));
    p->routed_cidrs = strv_copy((const char *const *)r->opts.non_masquerade_cidrs);
    p->objects = xcalloc(k8s_watch_len(&r->nodes) + 1, sizeof(*p->objects));
    p->nodes = xcalloc(k8s_watch_len(&r->nodes) + 1, sizeof(*p->nodes));
    p->input = (struct route_plan_input){ .nodes = p->nodes,
                                          .node_name = p->node_name,
                                          .underlay = &p->underlay,
                                          .mode = r->mode,
                                          .port = r->opts.overlay_port,
                                          .routed_cidrs = p->routed_cidrs,
                                          .api_servers = p->api_servers,
                                          .ranges = r->claimant.settings,
                                          .fallback_changes = p->fallback_changes,
                                          .fallback_changes_len = r->verdict.changes_len,
                                          .pod_mtu = r->opts.mtu,
                                          .max_tunnel_mtu = r->max_tunnel_mtu };
    memcpy(p->fallback_changes, r->verdict.changes, sizeof(p->fallback_changes));
    p->is_listed = k8s_watch_listed(&r->nodes);
    const struct ip_endpoint *servers = k8s_client_peers(r->opts.client, &p->input.api_servers_len);
    memcpy(p->api_servers, servers, p->input.api_servers_len * sizeof(*servers));
    for (size_t i = 0; k8s_watch_next(&r->nodes, &i, &o); p->input.nodes_len++) {
        p->objects[p->input.nodes_len] = k8s_object_ref(o);
        p->nodes[p->input.nodes_len] = k8s_object_get(o);
    }
    r->pass = p;
    r->due_ms = INT64_MAX;
    worker_submit(loop, WORKER_RUNTIME, &p->job, route_pass_run, route_pass_done);
}

/* ---- the watch ---- */

static void routes_on_node(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                           struct k8s_object *last)
{
    (void)last;
    if (!before || !after || !route_node_equal(k8s_object_get(before), k8s_object_get(after)))
        schedule_pass(container_of(w, struct routes, nodes), 0);
}

static void routes_on_listed(struct k8s_watch *w, bool first)
{
    struct routes *r = container_of(w, struct routes, nodes);

    r->is_forbidden = r->kernel_is_newer = false;
    if (first)
        schedule_pass(r, 0);
}

static void routes_on_restored(struct k8s_watch *w, bool listed_this_boot)
{
    struct routes *r = container_of(w, struct routes, nodes);

    r->kernel_is_newer = listed_this_boot;
    schedule_pass(r, 0);
}

static void routes_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    struct routes *r = container_of(w, struct routes, nodes);

    r->is_forbidden = k8s_watch_lacks_permission(w) && !k8s_watch_listed(w);
    if (r->is_forbidden)
        claimant_decide_alone(&r->claimant);
    path_tester_distrust_nodes(&r->tester);
    if (log_is_news(clock_boot_ms(), "watch nodes %d %d %d", outcome, err->code, k8s_watch_lacks_permission(w)))
        log_warn(mod, k8s_watch_lacks_permission(w) ? NO_NODE_PERMISSION : "cannot watch Nodes",
                 "outcome=%s retry_ms=%lld error=" LOG_Q, k8s_outcome_str(outcome), (long long)retry_ms,
                 LOG_QUOTE(err->msg));
}

struct routes *routes_new(const struct routes_opts *opts)
{
    static const char *const modes[OVERLAY_MODE_NR] = {
        [OVERLAY_AUTO] = "auto",
        [OVERLAY_CROSS_SUBNET] = "cross-subnet",
        [OVERLAY_ALWAYS] = "always",
        [OVERLAY_NEVER] = "never",
    };
    struct routes *r = NEW(struct routes);

    r->opts = *opts;
    r->max_tunnel_mtu = opts->mtu;
    for (enum overlay_mode mode = 0; mode < OVERLAY_MODE_NR; mode++)
        if (str_eq(opts->overlay_mode, modes[mode]))
            r->mode = mode;
    loop_timer_init(&r->timer, k8s_client_loop(opts->client), "routes", routes_on_timer);
    loop_timer_init(&r->join_grace, k8s_client_loop(opts->client), "route warnings", routes_on_join_grace_end);
    r->tunnel_table = rt_tunnel_table_new(k8s_client_loop(opts->client), opts->bridge, opts->wireguard.is_on);
    r->encryptor = encryptor_new(opts);
    claimant_init(&r->claimant, &r->opts);
    path_tester_init(&r->tester, k8s_client_loop(opts->client), routes_on_round);
    announcer_init(&r->announcer, opts->client, &r->nodes, opts->node_name);
    k8s_watch_init(&r->nodes, routes_on_node, routes_on_listed, routes_on_trouble);
    k8s_watch_start(
        &r->nodes, opts->watch_client ? opts->watch_client : opts->client,
        &(struct k8s_watch_opts){
            .kind = K8S_KIND_NODE, .type = &route_node_type, .snapshot = "nodes", .on_restored = routes_on_restored });
    return r;
}

const struct routes_view *routes_view(const struct routes *r, struct arena *arena)
{
    const struct route_node **nodes = arena_alloc(arena, (k8s_watch_len(&r->nodes) + 1) * sizeof(*nodes));
    struct k8s_object *object;
    struct routes_view_input input = { .nodes = nodes,
                                       .node_name = r->opts.node_name,
                                       .plan = &r->plan,
                                       .paths = &r->tester.table,
                                       .encrypts = r->opts.wireguard.is_on,
                                       .routed_cidrs = r->opts.non_masquerade_cidrs,
                                       .tunnel_error = r->problems[PROBLEM_TUNNEL],
                                       .routes_error = r->problems[PROBLEM_ROUTES] };

    for (size_t position = 0; k8s_watch_next(&r->nodes, &position, &object);)
        nodes[input.nodes_len++] = k8s_object_get(object);
    return routes_view_new(&input, arena);
}

void routes_set_node(struct routes *r, const struct k8s_node *node)
{
    if (!r || !node)
        return;
    announcer_set_node(&r->announcer, node);
    claimant_set_node(&r->claimant, node);
    if (r->is_forbidden)
        claimant_decide_alone(&r->claimant);
}

void routes_set_ranges_in_use(struct routes *r, const char *cidrs)
{
    if (!r)
        return;
    r->claimant.settings.in_use = pod_ranges_parse(cidrs);
    r->is_planned = false;
    schedule_pass(r, 0);
}

void routes_set_blocker(struct routes *r, const char *message)
{
    if (!r)
        return;
    free(TAKE(r->blocker, xstrdup(message)));
    schedule_pass(r, 0);
}

bool routes_are_checked(const struct routes *r)
{
    if (!r)
        return true;
    if (r->is_forbidden)
        return !pod_ranges_are_empty(&r->claimant.settings.in_use);
    return r->is_planned && (r->lacks_tunnel || r->verdict.is_settled);
}

size_t routes_unreachable_peers(const struct routes *r)
{
    return r ? r->verdict.unreachable_peers : 0;
}

void routes_trouble(const struct routes *r, struct buf *ret)
{
    if (!r)
        return;
    if (r->is_forbidden)
        buf_puts(ret, "pod routes: " NO_NODE_PERMISSION "\n");
    if (r->is_forbidden && r->opts.wireguard.is_on)
        buf_puts(ret, "pod routes: with encryption, pods can reach no other machine until the Nodes are known\n");
    if (rt_tunnel_table_error(r->tunnel_table))
        buf_printf(ret, "pod routes: %s\n", rt_tunnel_table_error(r->tunnel_table));
    if (r->duplicate_range)
        buf_printf(ret, "pod addresses: %s\n", r->duplicate_range);
    if (r->unrouted_range)
        buf_printf(ret, "pod routes: %s\n", r->unrouted_range);
    if (r->announcer.err.code)
        buf_printf(ret, "pod routes: cannot annotate the Node: %s\n", r->announcer.err.msg);
    /* The tests show whether routers make up for a missing route. With the mode "never", they are expected to. */
    const bool reports_off_link = !r->opts.tests_paths && r->mode != OVERLAY_NEVER;
    for (size_t i = 0; i < PROBLEM_NR; i++)
        if (r->problems[i] && (i != ROUTE_OFF_LINK || reports_off_link))
            buf_printf(ret, "pod routes: %s\n", r->problems[i]);
    describe_paths(r, "pod network: ", ret);
}
