/* SPDX-License-Identifier: Apache-2.0 */
/* What one Service and one namespace may cost, and that others neither lose nor wait. */
#include "queue.h"

#include "fact_object.h"

static const struct proxy_node node = { .name = "here" };

struct shape {
    int ports, external_ips, source_ranges, slices, endpoints; /* endpoints: in each slice */
    bool has_affinity;
};

struct outcome {
    struct proxy_plan plan; /* without its frontends */
    size_t run;
    size_t balancers, hashed, most_endpoints;
    size_t in_shard[RT_SERVICE_SHARDS + 1];
};

static struct proxy_queue queue;
static struct map outcomes, objects;
static size_t runs;

static void set_up(void)
{
    outcomes = objects = (struct map)MAP_INIT;
    runs = 0;
    proxy_queue_init(&queue);
}

static void tear_down(void)
{
    proxy_queue_done(&queue);
    map_destroy(&outcomes, free);
    map_destroy(&objects, k8s_object_unref);
}
EACH_FACT(set_up, tear_down);

/* Each "#" in the item becomes its number, counted from first, and each "@" two bytes of an address. */
static void put_list(struct buf *json, const char *key, const char *item, int first, int len)
{
    buf_printf(json, "'%s':[", key);
    for (int i = first; i < first + len; i++) {
        buf_puts(json, i > first ? "," : "");
        for (const char *c = item; *c; c++)
            if (*c == '#')
                buf_printf(json, "%d", i);
            else if (*c == '@')
                buf_printf(json, "%d.%d", i / 256 % 256, i % 256);
            else
                buf_putc(json, *c);
    }
    buf_puts(json, "],");
}

static void add_slice(const char *namespace_, const char *name, const struct shape *shape, int index)
{
    AUTO(free) char *key = xasprintf("%s/%s/%d", namespace_, name, index);
    AUTO(buf_done) struct buf json = BUF_TEXT;

    buf_printf(&json, "{'metadata':{'namespace':'%s','labels':{'kubernetes.io/service-name':'%s'}},", namespace_, name);
    put_list(&json, "ports", "{'name':'p#','port':#}", 1, shape->ports);
    put_list(&json, "endpoints", "{'addresses':['10.1.@']}", index * shape->endpoints, shape->endpoints);
    buf_puts(&json, "'addressType':'IPv4'}");
    struct k8s_object *slice = fact_object(&k8s_slice_brief_type, buf_str(&json));

    (void)map_put(&objects, key, slice);
    proxy_queue_change_slice(&queue, NULL, k8s_object_get(slice));
}

static void add_service(const char *namespace_, int number, struct shape shape)
{
    AUTO(free) char *name = xasprintf("s%d", number), *key = xasprintf("%s/%s", namespace_, name);
    AUTO(buf_done) struct buf json = BUF_TEXT;

    buf_printf(&json, "{'metadata':{'namespace':'%s','name':'%s'},'spec':{", namespace_, name);
    put_list(&json, "ports", "{'name':'p#','port':#,'nodePort':#}", 1, shape.ports);
    put_list(&json, "externalIPs", "'10.2.@'", 1, shape.external_ips);
    put_list(&json, "loadBalancerSourceRanges", "'10.3.@/32'", 1, shape.source_ranges);
    buf_printf(&json, "'clusterIP':'10.96.0.1','sessionAffinity':'%s'},", shape.has_affinity ? "ClientIP" : "None");
    buf_puts(&json, "'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}]}}}");
    struct k8s_object *service = fact_object(&k8s_service_brief_type, buf_str(&json));

    (void)map_put(&objects, key, service);
    proxy_queue_change_service(&queue, NULL, k8s_object_get(service));
    for (int i = 0; i < shape.slices; i++)
        add_slice(namespace_, name, &shape, i);
}

static void record_outcome(void *user, const char *service, const struct proxy_plan *plan)
{
    struct outcome *o = NEW(struct outcome);

    (void)user;
    *o = (struct outcome){ .plan = *plan, .run = runs };
    for (size_t i = 0; i < plan->len; i++) {
        const struct rt_frontend *f = &plan->frontends[i];

        o->balancers += f->kind == RT_FRONTEND_LOAD_BALANCER;
        o->in_shard[f->shard] += f->cluster.len;
        o->hashed += f->affinity_by_hash;
        if (f->cluster.len > o->most_endpoints)
            o->most_endpoints = f->cluster.len;
    }
    free(map_put(&outcomes, service, o));
}

static const struct outcome *outcome_of(const char *service)
{
    while (proxy_queue_run(&queue, &node, record_outcome, NULL))
        runs++;
    return map_get(&outcomes, service);
}

static const struct shape ordinary = { .ports = 2, .slices = 1, .endpoints = 5 };

FACT(what_users_bring_fits)
{
    const struct outcome *o;

    for (int i = 0; i < 10000; i++)
        add_service("many", i, ordinary);
    add_service("ports", 0, (struct shape){ .ports = 5000, .slices = 1, .endpoints = 20 });
    add_service("pods", 0, (struct shape){ .ports = 2, .slices = 100, .endpoints = 100 });
    assert_int_equal(outcome_of("ports/s0")->plan.len, 3 * 5000 + 1);
    assert_int_equal(outcome_of("pods/s0")->most_endpoints, 10000);
    map_each(o, &outcomes)
        assert_int_equal(o->plan.omitted, 0);
}

FACT(large_services_use_up_only_their_own_share)
{
    static const struct shape shapes[] = { { .ports = 300, .external_ips = 300 },
                                           { .ports = 300, .slices = 1, .endpoints = 1000 } };

    for (size_t k = 0; k < ARRAY_LEN(shapes); k++) {
        struct proxy_cost sum = { { 0 } };
        const struct outcome *o;

        for (int i = 0; i < 6; i++)
            add_service("large", i, shapes[k]);
        add_service("large", 6, ordinary);
        add_service("small", 0, ordinary);
        assert_true(outcome_of("large/s5")->plan.is_starved);
        assert_int_equal(outcome_of("large/s6")->plan.omitted, 0);
        assert_int_equal(outcome_of("small/s0")->plan.omitted, 0);
        assert_true(outcome_of("small/s0")->run <= 1);
        assert_true(outcome_of("large/s5")->run > 1);
        map_each(o, &outcomes)
            for (enum proxy_cost_kind kind = 0; kind < COST_NR; kind++)
                sum.of[kind] += o->plan.cost.of[kind];
        assert_true(sum.of[COST_FRONTENDS] <= LIMIT_NAMESPACE_FRONTENDS);
        assert_true(sum.of[COST_ELEMENTS] <= LIMIT_NAMESPACE_ELEMENTS);
        tear_down();
        set_up();
    }
}

FACT(a_starved_service_gets_what_another_has_freed)
{
    const struct shape large = { .ports = 200, .slices = 1, .endpoints = 1000 };

    add_service("a", 0, large);
    add_service("a", 1, large);
    assert_int_equal(outcome_of("a/s0")->plan.omitted, 0);
    assert_int_equal(outcome_of("a/s1")->plan.omitted, OMITTED_PORTS);
    proxy_queue_change_service(&queue, k8s_object_get(map_get(&objects, "a/s0")), NULL);
    assert_int_equal(outcome_of("a/s1")->plan.omitted, 0);
}

FACT(small_services_in_the_reserve_do_not_displace_one_that_is_served)
{
    const struct shape sticky = { .ports = 1, .slices = 1, .endpoints = 100, .has_affinity = true };
    const struct shape small = { .ports = 1, .slices = 1, .endpoints = 10, .has_affinity = true };

    for (int i = 0; i < 40; i++)
        add_service("a", i, sticky);
    for (int i = 40; i < 60; i++)
        add_service("a", i, small);
    assert_int_equal(outcome_of("a/s0")->plan.omitted, 0);
    assert_int_equal(outcome_of("a/s59")->plan.omitted, 0);
    proxy_queue_change_service(&queue, NULL, k8s_object_get(map_get(&objects, "a/s0")));
    assert_int_equal(outcome_of("a/s0")->plan.omitted, 0);
}

FACT(the_queue_catches_up_while_a_namespace_keeps_changing)
{
    for (int i = 0; i < 3; i++)
        add_service("busy", i, (struct shape){ .ports = 50, .slices = 1, .endpoints = 1000 });
    for (int i = 0; i < 3; i++) {
        assert_false(proxy_queue_has_caught_up(&queue));
        assert_true(proxy_queue_run(&queue, &node, record_outcome, NULL));
        proxy_queue_change_all(&queue);
    }
    assert_true(proxy_queue_has_caught_up(&queue));
    assert_int_equal(map_len(&outcomes), 3);
}

FACT(only_a_large_namespace_is_spread_over_shards)
{
    add_service("large", 0, (struct shape){ .ports = 300, .slices = 1, .endpoints = 1000 });
    add_service("small", 0, ordinary);
    assert_int_equal(outcome_of("small/s0")->in_shard[0], 2 * 3 * 5);
    for (size_t i = 1; i <= RT_SERVICE_SHARDS; i++)
        assert_in_range(outcome_of("large/s0")->in_shard[i], 1, 50000);
}

FACT(a_balancer_with_too_many_source_ranges_is_closed)
{
    add_service("a", 0, (struct shape){ .ports = 2, .source_ranges = 10000 });
    add_service("a", 1, (struct shape){ .ports = 2, .source_ranges = 10001 });
    assert_int_equal(outcome_of("a/s0")->balancers, 2);
    assert_int_equal(outcome_of("a/s1")->balancers, 0);
    assert_int_equal(outcome_of("a/s1")->plan.omitted, OMITTED_BALANCERS);
    assert_int_equal(outcome_of("a/s1")->plan.len, 2 * 2 + 1);
}

FACT(affinity_beyond_the_budget_uses_a_hash)
{
    add_service("a", 0, (struct shape){ .ports = 5, .slices = 1, .endpoints = 1000, .has_affinity = true });
    assert_int_equal(outcome_of("a/s0")->plan.omitted, OMITTED_AFFINITY);
    assert_int_equal(outcome_of("a/s0")->hashed, 3);
}

FACT(a_service_with_too_many_endpoints_uses_some)
{
    add_service("a", 0, (struct shape){ .ports = 1, .slices = 80, .endpoints = 1000 });
    assert_int_equal(outcome_of("a/s0")->plan.omitted, OMITTED_ENDPOINTS);
    assert_int_equal(outcome_of("a/s0")->most_endpoints, 16384);
    assert_true(outcome_of("a/s0")->plan.work < 200000);
}
