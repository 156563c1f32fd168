/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pinning.c - parses and checks the settings of the CPU, memory and topology managers.
 *
 * A kubelet refuses to start with most of the mistakes below. They are warnings here, because released agents start
 * with any value of these settings.
 */
#include "config/pinning.h"

#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "config/thresholds.h"
#include "setting.h"

enum { DEFAULT_MAX_NODES = 8 };
#define RESERVED_BYTES_MAX (INT64_MAX / NUMA_NODES_MAX)

struct pinning_reader {
    const struct config *config;
    struct findings *findings;
    struct pinning_policy *policy;
};
#define IGNORE(r, member, ...) \
    findings_warn_value((r)->findings, (r)->config, &(r)->config->member, "not honoured: " __VA_ARGS__)

static struct k8s_quantity node_reservation(const struct config *c, const char *resource)
{
    const struct k8s_quantity kube = config_threshold_amount(config_signal_value(&c->kube_reserved, resource), 0);
    const struct k8s_quantity system = config_threshold_amount(config_signal_value(&c->system_reserved, resource), 0);

    return k8s_quantity_add(&kube, &system);
}

static void read_cpu_option(const struct pinning_reader *r, const struct config_pair *option)
{
    const struct {
        const char *name;
        bool *value;
    } options[] = {
        { "full-pcpus-only", &r->policy->full_cores },
        { "strict-cpu-reservation", &r->policy->strict_reservation },
        { "prefer-align-cpus-by-uncorecache", &r->policy->align_by_cache },
        { "distribute-cpus-across-numa", &r->policy->distribute },
    };

    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (!str_eq(option->key, options[i].name))
            continue;
        if (!bool_parse(option->value, options[i].value))
            IGNORE(r, cpu_manager_options, "%s: expected true or false, got \"%s\"", option->key, option->value);
        return;
    }
    IGNORE(r, cpu_manager_options, "\"%s\" is not a stable or beta option", option->key);
}

static void read_cpu_policy(const struct pinning_reader *r)
{
    const struct config *c = r->config;
    struct pinning_policy *p = r->policy;
    const struct k8s_quantity reservation = node_reservation(c, "cpu");
    const int64_t rounded_up = k8s_quantity_value(&reservation);

    if (cpuset_parse(c->reserved_system_cpus, &p->reserved_cpus) < 0)
        IGNORE(r, reserved_system_cpus, "expected a list of CPUs below %d such as 0-1,4, got \"%s\"", CPUSET_MAX,
               c->reserved_system_cpus);
    p->reserved_count = rounded_up > 0 && rounded_up <= CPUSET_MAX ? (unsigned)rounded_up : 0;
    if (!str_eq(c->cpu_manager_policy, "static")) {
        if (c->cpu_manager_options.len)
            IGNORE(r, cpu_manager_options, "cpuManagerPolicy is not static");
        return;
    }
    p->static_cpus = p->reserved_count || cpuset_count(&p->reserved_cpus);
    if (!p->static_cpus)
        IGNORE(r, cpu_manager_policy, "static needs reservedSystemCPUs, or cpu in kubeReserved or systemReserved");
    for (size_t i = 0; i < c->cpu_manager_options.len; i++)
        read_cpu_option(r, &c->cpu_manager_options.items[i]);
    if (p->distribute && p->align_by_cache) {
        p->align_by_cache = false;
        IGNORE(r, cpu_manager_options, "prefer-align-cpus-by-uncorecache conflicts with distribute-cpus-across-numa");
    }
}

static void read_memory_reservation(const struct pinning_reader *r, const struct config_pair *entry)
{
    const char *colon = strchr(entry->key, ':');
    const int64_t node = reserved_memory_node(entry);
    const struct k8s_quantity quantity = config_threshold_amount(entry->value, 0);
    const int64_t bytes = k8s_quantity_value(&quantity);

    for (enum memory_type type = 0; type < MEMORY_TYPES; type++)
        if (str_eq(colon + 1, memory_type_name(type))) {
            r->policy->reserved_bytes[node][type] = bytes < RESERVED_BYTES_MAX ? bytes : RESERVED_BYTES_MAX;
            return;
        }
    IGNORE(r, reserved_memory, "expected memory, hugepages-2Mi or hugepages-1Gi, got \"%s\"", colon + 1);
}

static void read_memory_policy(const struct pinning_reader *r)
{
    const struct config *c = r->config;
    const char *threshold = config_threshold(&c->eviction_hard, "memory.available");
    const struct k8s_quantity eviction = config_threshold_amount(threshold, 0), system = node_reservation(c, "memory");
    const struct k8s_quantity expected = k8s_quantity_add(&eviction, &system);
    int64_t total = 0;

    if (!str_eq(c->memory_manager_policy, "Static")) {
        if (c->reserved_memory.len)
            IGNORE(r, reserved_memory, "memoryManagerPolicy is not Static");
        return;
    }
    for (size_t i = 0; i < c->reserved_memory.len; i++)
        read_memory_reservation(r, &c->reserved_memory.items[i]);
    for (unsigned node = 0; node < NUMA_NODES_MAX; node++)
        total += r->policy->reserved_bytes[node][MEMORY_REGULAR];
    r->policy->static_memory = total > 0;
    if (!total)
        IGNORE(r, memory_manager_policy, "Static needs memory in reservedMemory");
    else if (!strchr(str_or(threshold, ""), '%') && total != k8s_quantity_value(&expected))
        findings_warn_value(r->findings, c, &c->reserved_memory,
                            "reserves %lld bytes, but kubeReserved, systemReserved and evictionHard add up to %lld",
                            (long long)total, (long long)k8s_quantity_value(&expected));
}

static void read_topology_option(const struct pinning_reader *r, const struct config_pair *option)
{
    int64_t nodes;

    if (str_eq(option->key, "prefer-closest-numa-nodes")) {
        if (!bool_parse(option->value, &r->policy->prefer_closest))
            IGNORE(r, topology_manager_options, "%s: expected true or false, got \"%s\"", option->key, option->value);
    } else if (!str_eq(option->key, "max-allowable-numa-nodes")) {
        IGNORE(r, topology_manager_options, "unknown option \"%s\"", option->key);
    } else if (str_to_i64(option->value, DEFAULT_MAX_NODES, INT32_MAX, &nodes) < 0) {
        IGNORE(r, topology_manager_options, "%s: expected at least %d, got \"%s\"", option->key, DEFAULT_MAX_NODES,
               option->value);
    } else {
        r->policy->max_nodes = (unsigned)nodes;
    }
}

static void read_pinning_policy(const struct pinning_reader *r)
{
    static const char *const topologies[] = { "none", "best-effort", "restricted", "single-numa-node" };
    const struct config *c = r->config;

    *r->policy = (struct pinning_policy){ .pod_scope = str_eq(c->topology_manager_scope, "pod"),
                                          .max_nodes = DEFAULT_MAX_NODES };
    read_cpu_policy(r);
    read_memory_policy(r);
    for (size_t i = 0; i < ARRAY_LEN(topologies); i++)
        if (str_eq(c->topology_manager_policy, topologies[i]))
            r->policy->topology = (enum topology_policy)i;
    for (size_t i = 0; i < c->topology_manager_options.len; i++)
        read_topology_option(r, &c->topology_manager_options.items[i]);
}

void pinning_settings_check(const struct config *c, struct findings *findings)
{
    struct pinning_policy policy;

    read_pinning_policy(&(struct pinning_reader){ c, findings, &policy });
}

void config_pinning_policy(const struct config *c, struct pinning_policy *ret)
{
    struct findings findings;

    findings_init(&findings);
    read_pinning_policy(&(struct pinning_reader){ c, &findings, ret });
    (void)findings_end(&findings, NULL, NULL);
}
