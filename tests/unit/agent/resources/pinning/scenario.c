/* SPDX-License-Identifier: Apache-2.0 */
#include "scenario.h"

#include "fact_object.h"

static struct topology *invent_topology(const struct machine_shape *shape)
{
    struct topology *t = NEW(struct topology);

    for (unsigned cpu = 0; cpu < shape->cpus; cpu++) {
        const unsigned core = cpu % shape->cores;

        cpuset_add(&t->cpus, cpu);
        t->units[cpu][LEVEL_CORE] = (uint16_t)core;
        t->units[cpu][LEVEL_CACHE] = (uint16_t)(core * shape->caches / shape->cores);
        t->units[cpu][LEVEL_NODE] = (uint16_t)(core * shape->nodes / shape->cores);
        t->units[cpu][LEVEL_SOCKET] = (uint16_t)(core * shape->sockets / shape->cores);
    }
    t->nodes = t->memory_nodes = NODE_BIT(shape->nodes) - 1;
    nodes_each(id, t->nodes) {
        t->node[id] = (struct topology_node){ .total_bytes = { 10 * GIB, 0, 2 * GIB }, .huge_bytes = 2 * GIB };
        nodes_each(other, t->nodes)
            t->node[id].distances[other] = id == other ? 10 : id % 2 == other % 2 ? 15 : 30;
    }
    return t;
}

void scenario_config(const char *flags, struct config *ret)
{
    AUTO(free) char *line = xasprintf("agent %s", flags);
    AUTO(strv_free) char **argv = strv_split(line, ' ');
    struct err err = ERR_INIT;

    config_init(ret);
    if (config_parse(ret, (int)strv_len(argv), argv, NULL, &err) < 0)
        fail_msg("%s: %s", flags, err.msg);
}

struct k8s_object *scenario_pod(const char *uid, const char *containers)
{
    AUTO(strv_free) char **all = strv_split(containers, '+');
    AUTO(buf_done) struct buf inits = BUF_TEXT;
    AUTO(buf_done) struct buf mains = BUF_TEXT;

    for (size_t i = 0; all[i]; i++) {
        AUTO(strv_free) char **amounts = strv_split(all[i] + 1, '/');
        const size_t len = strv_len(amounts);
        struct buf *list = all[i][0] == 'm' ? &mains : &inits;

        buf_printf(
            list,
            "%s{'name':'c%zu',%s'resources':{'limits':{'cpu':'%s','memory':'%sGi','hugepages-1Gi':'%sGi','a/b':'%s'}}}",
            list->len ? "," : "", i, all[i][0] == 's' ? "'restartPolicy':'Always'," : "", amounts[0],
            len > 1 ? amounts[1] : "1", len > 2 ? amounts[2] : "0", len > 3 ? amounts[3] : "0");
    }
    AUTO(free)
    char *json = xasprintf("{'metadata':{'uid':'%s'},'spec':{'initContainers':[%s],'containers':[%s]}}", uid,
                           buf_str(&inits), buf_str(&mains));
    return fact_object(&k8s_pod_type, json);
}

static void print_assignment(const struct pod_assignment *a, struct buf *out)
{
    for (size_t i = 0; i < a->containers.len; i++) {
        const struct container_assignment *c = &a->containers.items[i];
        AUTO(free) char *nodes = cpuset_format(&(struct cpuset){ .words = { c->memory_nodes } });

        buf_printf(out, "%s%s%s%s", i ? "+" : "", str_or(c->cpus, "shared"), *nodes ? "@" : "", nodes);
    }
}

char *scenario_run(const struct machine_shape *shape, const char *flags, const struct device_pools *devices,
                   const char *pods)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(free) struct topology *topology = invent_topology(shape);
    AUTO(strv_free) char **steps = strv_split(pods, ' ');
    AUTO(free) struct pod_assignment *assigned = xcalloc(strv_len(steps), sizeof(*assigned));
    AUTO(config_done) struct config config = { 0 };
    struct pinning_policy policy;
    struct buf out = BUF_TEXT;

    scenario_config(flags, &config);
    config_pinning_policy(&config, &policy);
    for (size_t i = 0; steps[i]; i++) {
        struct err err = ERR_INIT;
        struct ledger ledger;

        if (steps[i][0] == '-') {
            assigned[steps[i][1] - '0'].containers.len = 0;
            continue;
        }
        ledger_init(&ledger, topology, &policy);
        for (size_t k = 0; k < i; k++)
            assert_true(ledger_charge(&ledger, &assigned[k]));
        AUTO(k8s_object_unref) struct k8s_object *pod = scenario_pod("uid", steps[i]);
        buf_puts(&out, i ? " " : "");
        if (assign_pod(&ledger, K8S_OBJECT_AS(pod, k8s_pod), devices, arena, &assigned[i], &err) != ASSIGN_OK) {
            assigned[i].containers.len = 0;
            buf_puts(&out, err.reason);
        }
        print_assignment(&assigned[i], &out);
    }
    return buf_take(&out);
}
