/* SPDX-License-Identifier: Apache-2.0 */
/* metrics.c - the kubelet's metrics of the CPU, memory and topology managers. */
#include "base/clock.h"
#include "base/metric_labels.h"
#include "cpus.h"
#include "pinning_private.h"

static const struct metric_bound admission_bounds[] = {
    LE(0.05), LE(0.1),  LE(0.2),  LE(0.4),   LE(0.8),   LE(1.6),   LE(3.2),   LE(6.4),
    LE(12.8), LE(25.6), LE(51.2), LE(102.4), LE(204.8), LE(409.6), LE(819.2), { 0, NULL },
};
static struct metric admission_ms = METRIC_HISTOGRAM("", admission_bounds);
static struct metric aligned = METRIC_COUNTER("boundary,scope"), misaligned = METRIC_COUNTER("boundary,scope");
static struct {
    uint64_t requests, errors;
} cpu_counts, memory_counts, topology_counts;

static void count_container_assignment(const struct pinning *p, const struct container_assignment *c)
{
    struct cpuset cpus;

    if (c->memory_nodes)
        memory_counts.requests++;
    if (p->policy.topology == TOPOLOGY_SINGLE_NODE && !p->policy.pod_scope)
        metric_count(&aligned, "numa_node", "container");
    if (!c->cpus || cpuset_parse(c->cpus, &cpus) < 0)
        return;
    cpu_counts.requests++;
    if (p->policy.full_cores)
        metric_count(&aligned, "physical_cpu", "container");
    if (cpus_count_units(&p->topology, &cpus, LEVEL_CACHE) == 1)
        metric_count(&aligned, "uncore_cache", "container");
}

void pinning_count_admission(const struct pinning *p, const struct pod_assignment *a, enum assign_failure failure,
                             int64_t took_ns)
{
    const bool is_single_node = p->policy.topology == TOPOLOGY_SINGLE_NODE;

    metric_observe(&admission_ms, (double)took_ns / NS_PER_MS, NULL);
    topology_counts.requests++;
    if (failure && p->policy.topology != TOPOLOGY_NONE)
        topology_counts.errors++;
    if (a) {
        for (size_t i = 0; i < a->containers.len; i++)
            count_container_assignment(p, &a->containers.items[i]);
    }
    switch (failure) {
    case ASSIGN_OK:
        if (a && is_single_node && p->policy.pod_scope)
            metric_count(&aligned, "numa_node", "pod");
        break;
    case ASSIGN_NO_AFFINITY:
        if (is_single_node)
            metric_count(&misaligned, "numa_node", p->policy.pod_scope ? "pod" : "container");
        break;
    case ASSIGN_NO_CPUS:
        cpu_counts.requests++;
        cpu_counts.errors++;
        if (p->policy.full_cores)
            metric_count(&misaligned, "physical_cpu", "container");
        break;
    case ASSIGN_NO_MEMORY:
        memory_counts.requests++;
        memory_counts.errors++;
        break;
    }
}

static void write_alignment_metrics(struct buf *out)
{
    static const char *const rows[][2] = { { "physical_cpu", "container" },
                                           { "numa_node", "container" },
                                           { "numa_node", "pod" } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        metric_row(&aligned, rows[i]);
        metric_row(&misaligned, rows[i]);
    }
    metric_expect(&aligned, "uncore_cache", "container");
    metric_expect(&admission_ms, NULL);
    metric_write(&aligned, "kubelet_container_aligned_compute_resources_count", "Assignments that are aligned.", out);
    metric_write(&misaligned, "kubelet_container_aligned_compute_resources_failure_count",
                 "Assignments that could not be aligned.", out);
    metric_write(&admission_ms, "kubelet_topology_manager_admission_duration_ms", "The time to assign a pod.", out);
}

void pinning_write_metrics(const struct pinning *p, struct buf *out)
{
    static const char per_node[] = "kubelet_cpu_manager_allocation_per_numa";

    if (!p)
        return;
    const struct cpuset allocatable = pinning_allocatable_cpus(p);
    const struct cpuset exclusive = cpuset_difference(&allocatable, &p->ledger.free);
    const struct {
        const char *name, *type, *help;
        unsigned long long value;
    } metrics[] = {
        { "kubelet_cpu_manager_pinning_requests_total", "counter", "Requests for exclusive CPUs.",
          cpu_counts.requests },
        { "kubelet_cpu_manager_pinning_errors_total", "counter", "Failed requests for exclusive CPUs.",
          cpu_counts.errors },
        { "kubelet_cpu_manager_shared_pool_size_millicores", "gauge", "The shared pool without the reserved CPUs.",
          1000ULL * cpuset_count_common(&allocatable, &p->ledger.free) },
        { "kubelet_cpu_manager_exclusive_cpu_allocation_count", "gauge", "Exclusive CPUs.", cpuset_count(&exclusive) },
        { "kubelet_memory_manager_pinning_requests_total", "counter", "Requests for pinned memory.",
          memory_counts.requests },
        { "kubelet_memory_manager_pinning_errors_total", "counter", "Failed requests for pinned memory.",
          memory_counts.errors },
        { "kubelet_topology_manager_admission_requests_total", "counter", "Pods that were checked for alignment.",
          topology_counts.requests },
        { "kubelet_topology_manager_admission_errors_total", "counter", "Pods that were rejected by that check.",
          topology_counts.errors },
    };

    for (size_t i = 0; i < ARRAY_LEN(metrics); i++) {
        metric_head(out, metrics[i].name, metrics[i].type, metrics[i].help);
        buf_printf(out, "%s %llu\n", metrics[i].name, metrics[i].value);
    }
    metric_head(out, per_node, "gauge", "Exclusive CPUs by NUMA node.");
    nodes_each(id, p->topology.nodes) {
        const struct cpuset cpus = cpus_in_nodes(&p->topology, &exclusive, NODE_BIT(id));
        AUTO(free) char *name = xasprintf("%u", id);

        metric_series(out, per_node, "numa_node", name);
        buf_printf(out, " %u\n", cpuset_count(&cpus));
    }
    write_alignment_metrics(out);
}
