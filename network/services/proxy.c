/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proxy.c - watches Services and EndpointSlices, and plans each Service again when it or one of its slices changes.
 * Until both lists are complete, the rules of the previous agent stay in force.
 */
#include "services/proxy.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/pass.h"
#include "base/rate_limit.h"
#include "base/str.h"
#include "events/events.h"
#include "health.h"
#include "k8s/node.h"
#include "k8s/service_cidr.h"
#include "k8s/watch.h"
#include "local_endpoints.h"
#include "metrics.h"
#include "node_addresses.h"
#include "queue.h"

#define NO_PERMISSION "nodes lack permission to watch Services"

static const char mod[] = "proxy";

enum { SYNCS_PER_SECOND = 10, SYNCS_BURST = 10, DNS_PORT = 53, DNS_BYPASS_TRIAL_MS = 20000 };
enum { DNS_GRACE_S = 30, LONG_PASS_MS = 20 };
enum watched { SERVICES, SLICES, WATCHED_NR };

struct proxy {
    struct k8s_client *client;
    struct events *events;
    struct rt_network *network;
    void (*on_failure)(void *user, const char *message);
    void *user;
    char *node_name, *zone;
    struct proxy_node node;
    struct watched_kind {
        struct k8s_watch watch;
        struct proxy *proxy;
        bool complete; /* Its objects are at least as new as the kernel's rules. */
    } kinds[WATCHED_NR];
    struct k8s_watch ranges;
    struct node_addresses other_nodes; /* only on a virtual node */
    struct proxy_queue queue;
    struct local_endpoints local_endpoints;
    bool has_unplanned_change;
    bool has_uncommitted_change; /* It has been planned, but the kernel may not have it yet. */
    struct pass pass;
    struct rate_limit rate;
    bool has_backlog;          /* The last pass has left Services for the next one, so that the loop is not blocked. */
    int64_t pause_end_boot_ms; /* A long pass is followed by an equally long pause, for the other work of the loop. */
    struct rt_services *rules;
    bool table_was_empty; /* Any snapshot is then better than what the kernel has. */
    struct proxy_health health;
    struct proxy_metrics metrics;
    char *failure;
    bool bypasses_dns;
    int64_t dns_trial_end_boot_ms;
    struct offline_dns_config dns_config;
    struct offline_dns *dns;
    struct loop_timer dns_timer;
    int dns_grace_s;
};

/* ---- rules ---- */

/* A Service can have the API server's address and port. The node would never learn that it has been deleted. */
static void bypass_api_server(struct proxy *p)
{
    struct rt_frontend frontends[K8S_PEERS_MAX];
    size_t len;
    const struct ip_endpoint *peers = k8s_client_peers(p->client, &len);

    for (size_t i = 0; i < len; i++)
        frontends[i] = (struct rt_frontend){ .kind = RT_FRONTEND_BYPASS, .protocol = RT_TCP, .at = peers[i] };
    if (len)
        rt_services_set(p->rules, "API server", frontends, len);
}

/* A Service can block the node's name server, but it can also be that server. While the API server's name does not
 * resolve, the node therefore tries it with and without Services in turn, and keeps what works. */
static void alternate_dns_bypass(struct proxy *p)
{
    static const struct rt_frontend frontends[] = {
        { .kind = RT_FRONTEND_BYPASS, .protocol = RT_UDP, .at = { { .len = 4 }, DNS_PORT } },
        { .kind = RT_FRONTEND_BYPASS, .protocol = RT_TCP, .at = { { .len = 4 }, DNS_PORT } },
        { .kind = RT_FRONTEND_BYPASS, .protocol = RT_UDP, .at = { { .len = 16 }, DNS_PORT } },
        { .kind = RT_FRONTEND_BYPASS, .protocol = RT_TCP, .at = { { .len = 16 }, DNS_PORT } },
    };

    if (clock_boot_ms() < p->dns_trial_end_boot_ms)
        return;
    p->dns_trial_end_boot_ms = clock_boot_ms() + DNS_BYPASS_TRIAL_MS;
    p->bypasses_dns = !p->bypasses_dns;
    rt_services_set(p->rules, "name servers", frontends, p->bypasses_dns ? ARRAY_LEN(frontends) : 0);
}

static void record_omission(const struct proxy *p, const char *service, const char *cause, const char *effect)
{
    const size_t namespace_len = strcspn(service, "/");
    AUTO(free) char *namespace_ = xstrndup(service, namespace_len);
    const struct k8s_object_reference about = {
        .api_version = "v1", .kind = "Service", .namespace = namespace_, .name = service + namespace_len + 1
    };

    events_record(p->events, &about, EVENT_WARNING, "TooManyRules", "On node %s, %s: %s.", p->node_name, cause, effect);
}

/* Every node reports this, so a namespace gets one line and one event for each kind of omission, however many Services
 * it has. */
static void report_omitted_rules(const struct proxy *p, const char *service, const struct proxy_plan *plan)
{
    static const struct {
        enum proxy_omission omission;
        const char *effect;
    } effects[] = {
        { OMITTED_PORTS, "its last ports are not served" },
        { OMITTED_BALANCERS, "its load balancer addresses are not served, because of its source ranges" },
        { OMITTED_ENDPOINTS, "some of its endpoints are not used" },
        { OMITTED_AFFINITY, "its session affinity uses a hash of the client's address" },
    };
    const char *message = plan->is_starved ? "a Service does not fit into its namespace's share of the rules"
                                           : "a Service is too large";

    for (size_t i = 0; i < ARRAY_LEN(effects); i++) {
        if (!(plan->omitted & effects[i].omission))
            continue;
        if (!log_is_news(clock_boot_ms(), "large service %.*s %zu %d", (int)strcspn(service, "/"), service, i,
                         plan->is_starved))
            continue;
        log_warn(mod, message, "service=" LOG_Q " effect=" LOG_Q, LOG_QUOTE(service), LOG_QUOTE(effects[i].effect));
        record_omission(p, service, message, effects[i].effect);
    }
}

static void proxy_on_plan(void *user, const char *service, const struct proxy_plan *plan)
{
    struct proxy *p = user;

    report_omitted_rules(p, service, plan);
    rt_services_set(p->rules, service, plan->frontends, plan->len);
    p->has_uncommitted_change = true;
    proxy_health_update(&p->health, service, plan);
}

static void proxy_on_pass(struct pass *pass)
{
    struct proxy *p = container_of(pass, struct proxy, pass);

    if (!p->kinds[SERVICES].complete || !p->kinds[SLICES].complete)
        return;
    if (p->node.is_virtual && !node_addresses_have_settled(&p->other_nodes))
        return;
    if (pass_is_before(pass, p->pause_end_boot_ms))
        return;
    if (!p->has_backlog && !rate_limit_try(&p->rate, clock_boot_ms())) {
        pass_schedule_at(pass, clock_boot_ms() + 1000 / SYNCS_PER_SECOND);
        return;
    }
    bypass_api_server(p);
    const int64_t start_ms = clock_boot_ms();

    proxy_metrics_begin_sync(&p->metrics, clock_now());
    p->has_backlog = proxy_queue_run(&p->queue, &p->node, proxy_on_plan, p);
    p->has_unplanned_change = p->has_backlog;
    const int64_t duration_ms = clock_boot_ms() - start_ms;

    if (duration_ms >= LONG_PASS_MS)
        p->pause_end_boot_ms = clock_boot_ms() + duration_ms;
    if (p->has_backlog)
        pass_schedule(pass);
    else
        proxy_metrics_all_planned(&p->metrics);
    if (proxy_queue_has_caught_up(&p->queue))
        rt_services_complete(p->rules);
}

static void proxy_report_sync(struct proxy *p, const struct err *err)
{
    const char *failure = err ? err->msg : NULL;

    if (proxy_health_set_in_sync(&p->health, !err)) {
        log_info(mod, "the rules of Services are installed", "services=%zu", k8s_watch_len(&p->kinds[SERVICES].watch));
        rt_services_report_installed(p->network);
        rt_services_tune_conntrack(); /* The rules have loaded its module. */
    }
    if (str_eq(str_or(failure, ""), str_or(p->failure, "")))
        return;
    if (failure)
        log_warn(mod, "cannot install the rules of Services, retrying", "error=" LOG_Q, LOG_QUOTE(failure));
    free(TAKE(p->failure, xstrdup(failure)));
    p->on_failure(p->user, failure);
}

static void proxy_on_sync(void *user, const struct err *err)
{
    struct proxy *p = user;

    if (!err) {
        p->has_uncommitted_change = false;
        proxy_metrics_end_sync(&p->metrics, clock_now());
    }
    proxy_report_sync(p, err);
}

/* The health checks must not wait for a namespace whose Services never stop changing. */
static void proxy_on_progress(void *user)
{
    struct proxy *p = user;

    proxy_metrics_progress(&p->metrics, clock_now());
    proxy_report_sync(p, NULL);
}

void proxy_set_node(struct proxy *p, const struct k8s_node *node)
{
    const char *zone = str_or(json_map_get(&node->metadata.labels, "topology.kubernetes.io/zone"), "");
    struct ip_address ips[2] = { { .len = 0 } };

    if (!p)
        return;
    p->health.leaving = node->metadata.deletion_timestamp.has;
    for (size_t i = 0; i < node->spec.taints.len; i++)
        p->health.leaving |= str_eq(node->spec.taints.items[i].key, "ToBeDeletedByClusterAutoscaler");
    for (size_t i = node->status.addresses.len; i-- > 0;) {
        const struct ip_address a = ip_address_parse(node->status.addresses.items[i].address);

        if (a.len && (!ips[a.len == 16].len || str_eq(node->status.addresses.items[i].type, "InternalIP")))
            ips[a.len == 16] = a;
    }
    if (str_eq(zone, p->zone) && memcmp(ips, p->node.ips, sizeof(ips)) == 0)
        return;
    free(TAKE(p->zone, xstrdup(zone)));
    p->node.zone = p->zone;
    memcpy(p->node.ips, ips, sizeof(ips));
    for (size_t i = 0; i < ARRAY_LEN(ips); i++)
        p->metrics.has_family[i] = ips[i].len > 0;
    proxy_queue_change_all(&p->queue);
    pass_schedule(&p->pass);
}

/* ---- watches ---- */

static void proxy_on_service(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                             struct k8s_object *last)
{
    struct proxy *p = container_of(w, struct watched_kind, watch)->proxy;

    (void)last;
    proxy_metrics_queue_service(&p->metrics, clock_now());
    proxy_queue_change_service(&p->queue, K8S_OBJECT_AS(before, k8s_service_brief),
                               K8S_OBJECT_AS(after, k8s_service_brief));
    pass_schedule(&p->pass);
}

static void proxy_on_slice(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                           struct k8s_object *last)
{
    struct proxy *p = container_of(w, struct watched_kind, watch)->proxy;

    (void)last;
    proxy_metrics_queue_slice(&p->metrics, K8S_OBJECT_AS(before, k8s_slice_brief),
                              K8S_OBJECT_AS(after, k8s_slice_brief), clock_now());
    proxy_queue_change_slice(&p->queue, K8S_OBJECT_AS(before, k8s_slice_brief), K8S_OBJECT_AS(after, k8s_slice_brief));
    local_endpoints_change(&p->local_endpoints, p->node_name, K8S_OBJECT_AS(before, k8s_slice_brief),
                           K8S_OBJECT_AS(after, k8s_slice_brief));
    p->has_unplanned_change = true;
    pass_schedule(&p->pass);
}

static void proxy_on_other_nodes(struct node_addresses *nodes)
{
    struct proxy *p = container_of(nodes, struct proxy, other_nodes);

    proxy_queue_change_all(&p->queue);
    pass_schedule(&p->pass);
}

static void update_service_ranges(struct k8s_watch *w)
{
    AUTO(free) struct cidr *ranges = NULL;
    struct k8s_object *o;
    size_t len = 0, cap = 0;

    for (size_t i = 0; k8s_watch_next(w, &i, &o);) {
        const struct k8s_service_cidr_spec *spec = &K8S_OBJECT_AS(o, k8s_service_cidr)->spec;

        for (size_t k = 0; k < spec->cidrs.len; k++) {
            ranges = xgrow(ranges, &cap, len + 1, sizeof(*ranges));
            len += cidr_parse_network(spec->cidrs.items[k], &ranges[len]) == 0;
        }
    }
    rt_services_set_ranges(container_of(w, struct proxy, ranges)->rules, ranges, len);
}

static void proxy_on_range(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                           struct k8s_object *last)
{
    (void)before;
    (void)after;
    (void)last;
    update_service_ranges(w);
}

/* Kubernetes has ServiceCIDRs from 1.33 on. The next list of EndpointSlices starts the watch again. */
static void proxy_on_ranges_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err,
                                    int64_t retry_ms)
{
    (void)err;
    (void)retry_ms;
    if (outcome != K8S_FORBIDDEN && outcome != K8S_NOT_FOUND)
        return;
    if (outcome == K8S_FORBIDDEN && k8s_watch_listed(w))
        return; /* A server that has just started may not have loaded its roles yet. */
    k8s_watch_discard(w);
    update_service_ranges(w);
}

/* A DNS pod on this node needs a token and a restart after the outage, so the responder stays until the API server has
 * been reachable for a while. After a slow first list, that time is only as long as the delay was. */
static void proxy_on_dns_timer(struct loop_timer *t)
{
    struct proxy *p = container_of(t, struct proxy, dns_timer);
    const bool listed = k8s_watch_listed(&p->kinds[SERVICES].watch) || k8s_watch_listed(&p->kinds[SLICES].watch);

    if (listed && !k8s_client_trouble(p->client))
        p->dns_grace_s--;
    else if (p->dns_grace_s < DNS_GRACE_S)
        p->dns_grace_s++;
    if (p->dns_grace_s > 0)
        loop_timer_start(t, 1000);
    else
        p->dns = offline_dns_stop(p->dns);
}

static void update_offline_dns(struct proxy *p)
{
    const struct k8s_watch *services = &p->kinds[SERVICES].watch, *slices = &p->kinds[SLICES].watch;

    if (!p->dns_config.program)
        return;
    if (p->dns)
        offline_dns_update(p->dns, services, slices);
    else if (p->kinds[SERVICES].complete && p->kinds[SLICES].complete && k8s_watch_restored(services) &&
             k8s_watch_restored(slices))
        p->dns = offline_dns_start(k8s_client_loop(p->client), &p->dns_config, services, slices);
    if (p->dns)
        loop_timer_start(&p->dns_timer, 1000);
}

static void complete_kind(struct watched_kind *kind)
{
    struct proxy *p = kind->proxy;

    kind->complete = true;
    pass_schedule(&p->pass);
    if (kind != &p->kinds[SLICES] || k8s_watch_listed(&p->ranges))
        return;
    k8s_watch_stop(&p->ranges);
    k8s_watch_start(&p->ranges, p->client,
                    &(struct k8s_watch_opts){ .kind = K8S_KIND_SERVICE_CIDR, .snapshot = "servicecidrs" });
}

static void proxy_on_listed(struct k8s_watch *w, bool first)
{
    struct watched_kind *kind = container_of(w, struct watched_kind, watch);

    (void)first;
    complete_kind(kind);
    update_offline_dns(kind->proxy);
}

static void proxy_on_restored(struct k8s_watch *w, bool listed_this_boot)
{
    struct watched_kind *kind = container_of(w, struct watched_kind, watch);

    if (!listed_this_boot)
        proxy_on_listed(w, true);
    else if (kind->proxy->table_was_empty)
        complete_kind(kind);
}

static void proxy_on_empty_table(void *user)
{
    struct proxy *p = user;

    p->table_was_empty = true;
    for (size_t i = 0; i < WATCHED_NR; i++)
        if (!p->kinds[i].complete && k8s_watch_restored(&p->kinds[i].watch))
            complete_kind(&p->kinds[i]);
}

/* Nodes may read these only with a binding for their group: the message has the command. */
static void proxy_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    struct watched_kind *kind = container_of(w, struct watched_kind, watch);
    const bool is_forbidden = k8s_watch_lacks_permission(w);

    bypass_api_server(kind->proxy); /* Its address may be new. */
    if (outcome == K8S_UNREACHABLE && err->code == K8S_ERR_UNRESOLVED)
        alternate_dns_bypass(kind->proxy);
    if (!log_is_news(clock_boot_ms(), "watch services %d %d %d", outcome, err->code, is_forbidden))
        return;
    const char *lack = kind->proxy->health.is_private ? NO_PERMISSION ": upgrade the chart or the manifest"
                                                      : NO_PERMISSION
                           ": kubectl apply -f manifests/cluster/services.yaml";
    log_warn(mod, is_forbidden ? lack : "cannot watch Services", "outcome=%s retry_ms=%lld error=" LOG_Q,
             k8s_outcome_str(outcome), (long long)retry_ms, LOG_QUOTE(err->msg));
}

struct k8s_watch *proxy_service_watch(struct proxy *p)
{
    return &p->kinds[SERVICES].watch;
}

struct proxy_view proxy_view(const struct proxy *p)
{
    return (struct proxy_view){ .rules = p->rules,
                                .services = &p->kinds[SERVICES].watch,
                                .slices = &p->kinds[SLICES].watch,
                                .ranges = &p->ranges,
                                .node_ips = { p->node.ips[0], p->node.ips[1] },
                                .has_caught_up = proxy_queue_has_caught_up(&p->queue),
                                .failure = p->failure };
}

bool proxy_may_forward_to(const struct proxy *p, const char *namespace_, const char *address)
{
    if (!proxy_queue_has_caught_up(&p->queue) || p->has_unplanned_change || p->has_uncommitted_change)
        return true;
    return local_endpoints_contain(&p->local_endpoints, namespace_, address);
}

const char *proxy_trouble(const struct proxy *p)
{
    for (size_t i = 0; p && i < WATCHED_NR; i++)
        if (k8s_watch_lacks_permission(&p->kinds[i].watch) && !k8s_watch_listed(&p->kinds[i].watch))
            return NO_PERMISSION;
    return NULL;
}

void proxy_write_metrics(struct proxy *p, struct buf *out)
{
    proxy_metrics_write(&p->metrics, rt_services_failures(p->rules), out);
    proxy_health_write_metrics(out);
    rt_services_write_metrics(p->rules, out);
}

struct proxy *proxy_new(const struct proxy_opts *opts)
{
    static const struct k8s_watch_opts watches[] = {
        [SERVICES] = { .kind = K8S_KIND_SERVICE,
                       .type = &k8s_service_brief_type,
                       .snapshot = "services",
                       .on_restored = proxy_on_restored },
        [SLICES] = { .kind = K8S_KIND_ENDPOINT_SLICE,
                     .type = &k8s_slice_brief_type,
                     .snapshot = "endpointslices",
                     .on_restored = proxy_on_restored },
    };
    struct loop *loop = k8s_client_loop(opts->client);
    struct proxy *p = NEW(struct proxy);

    *p = (struct proxy){ .client = opts->client, .on_failure = opts->on_failure, .user = opts->user };
    p->events = opts->events;
    p->network = opts->network;
    p->node_name = xstrdup(opts->node_name);
    p->node.is_virtual = opts->host_addresses;
    p->node.name = str_or(opts->host_name, p->node_name);
    p->dns_config = opts->dns;
    p->dns_config.node_name = p->node_name;
    loop_timer_init(&p->dns_timer, loop, "offline dns", proxy_on_dns_timer);
    proxy_queue_init(&p->queue);
    pass_init(&p->pass, loop, "proxy", proxy_on_pass);
    rate_limit_init(&p->rate, SYNCS_PER_SECOND, SYNCS_BURST, clock_boot_ms());
    proxy_health_init(&p->health, loop);
    p->health.write_metrics = opts->write_metrics;
    p->health.user = opts->user;
    p->health.is_private = opts->host_addresses;
    proxy_metrics_init(&p->metrics, clock_now());
    p->rules = rt_services_new(loop, &(struct rt_services_config){ .table = opts->table,
                                                                   .bridge = opts->bridge,
                                                                   .host_addresses = opts->host_addresses,
                                                                   .has_routed_pods = opts->has_routed_pods,
                                                                   .on_sync = proxy_on_sync,
                                                                   .on_progress = proxy_on_progress,
                                                                   .on_empty = proxy_on_empty_table,
                                                                   .user = p });
    k8s_watch_init(&p->ranges, proxy_on_range, NULL, proxy_on_ranges_trouble);
    rt_services_enable_forwarding(opts->network);
    if (opts->host_addresses) {
        rt_services_await(opts->network);
        node_addresses_start(&p->other_nodes, opts->client, proxy_on_other_nodes);
        p->node.other_nodes = &p->other_nodes.by_name;
    }
    for (size_t i = 0; i < WATCHED_NR; i++) {
        p->kinds[i].proxy = p;
        k8s_watch_init(&p->kinds[i].watch, i == SERVICES ? proxy_on_service : proxy_on_slice, proxy_on_listed,
                       proxy_on_trouble);
        k8s_watch_start(&p->kinds[i].watch, opts->client, &watches[i]);
    }
    return p;
}
