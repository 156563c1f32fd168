/* SPDX-License-Identifier: Apache-2.0 */
/* resources.c - capacity, allocatable, and limits for the kernel, by a table. */
#include "node_private.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "config/thresholds.h"
#include "k8s/quantity.h"

struct own {
    const char *name;
    const char *eviction_signal; /* NULL: none is held back */
};
#define OWN_HUGEPAGES(quantity, kernel) { "hugepages-" #quantity, NULL },
static const struct own own[] = { { "cpu", NULL },
                                  { "ephemeral-storage", "nodefs.available" },
                                  { "memory", "memory.available" },
                                  { "pods", NULL },
                                  RT_HUGEPAGE_SIZES(OWN_HUGEPAGES) };

static struct k8s_quantity cpu_capacity(const struct machine_facts *f)
{
    return f->cpu_limit_milli ? k8s_quantity_from_milli(f->cpu_limit_milli, K8S_DECIMAL_SI)
                              : k8s_quantity_from_value(f->cpus, K8S_DECIMAL_SI);
}

/* The result is negative for a page size that the machine lacks. */
static struct k8s_quantity node_resources_capacity_of(size_t i, const struct machine_facts *f, const struct config *c)
{
    const int64_t by_cpus = c->pods_per_core * f->cpus;
    const struct k8s_quantity all[ARRAY_LEN(own) - RT_HUGEPAGE_NR] = {
        cpu_capacity(f),
        k8s_quantity_from_value(f->nodefs_bytes, K8S_BINARY_SI),
        k8s_quantity_from_value(f->memory_bytes, K8S_BINARY_SI),
        k8s_quantity_from_value(by_cpus > 0 && by_cpus < c->max_pods ? by_cpus : c->max_pods, K8S_DECIMAL_SI),
    };
    if (i < ARRAY_LEN(all))
        return all[i];
    const int64_t bytes = f->hugepages.bytes[i - ARRAY_LEN(all)];
    return k8s_quantity_from_value(bytes == 0 ? -1 : bytes == RT_HUGEPAGES_NONE ? 0 : bytes, K8S_BINARY_SI);
}

static void add_reserved(struct k8s_quantity *sum, const struct config_map *map, const char *name)
{
    for (size_t i = 0; i < map->len; i++) {
        struct k8s_quantity q;
        if (str_eq(map->items[i].key, name) &&
            k8s_quantity_parse(map->items[i].value, strlen(map->items[i].value), &q) == 0)
            *sum = k8s_quantity_add(sum, &q);
    }
}

/* reservedSystemCPUs replaces the cpu of both reservations. */
static struct k8s_quantity reserved_for_daemons(const char *name, const struct machine_facts *f, const struct config *c)
{
    struct k8s_quantity both = k8s_quantity_from_value(0, K8S_DECIMAL_SI);
    if (f->reserved_cpus > 0 && str_eq(name, "cpu"))
        return k8s_quantity_from_value(f->reserved_cpus, K8S_DECIMAL_SI);
    add_reserved(&both, &c->system_reserved, name);
    add_reserved(&both, &c->kube_reserved, name);
    return both;
}

/* What is held back from pods. */
static struct k8s_quantity reserved_of(size_t i, const struct k8s_quantity *capacity, const struct machine_facts *f,
                                       const struct config *c)
{
    struct k8s_quantity sum = reserved_for_daemons(own[i].name, f, c);
    if (own[i].eviction_signal) {
        const char *threshold = config_threshold(&c->eviction_hard, own[i].eviction_signal);
        struct k8s_quantity q = config_threshold_amount(threshold, k8s_quantity_value(capacity));
        sum = k8s_quantity_add(&sum, &q);
    }
    return sum;
}

static void explain_excess(const char *name, const struct k8s_quantity *reserved, const struct k8s_quantity *capacity,
                           struct buf *text)
{
    char had[K8S_QUANTITY_TEXT_BYTES], wanted[K8S_QUANTITY_TEXT_BYTES];

    if (k8s_quantity_compare(reserved, capacity) > 0)
        buf_printf(text,
                   " Resource \"%s\" has a reservation of %s but capacity of %s. Expected capacity >= reservation.",
                   name, k8s_quantity_print(reserved, wanted), k8s_quantity_print(capacity, had));
}

static bool has_page_size(const struct machine_facts *facts, const struct config *config, const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        if (str_eq(own[i].name, name))
            return node_resources_capacity_of(i, facts, config).whole >= 0;
    return false;
}

static void explain_absent_page_sizes(const struct config_map *reserved, const struct machine_facts *facts,
                                      const struct config *config, struct buf *text)
{
    const struct k8s_quantity none = k8s_quantity_from_value(0, K8S_DECIMAL_SI);

    for (size_t i = 0; i < reserved->len; i++) {
        const char *name = reserved->items[i].key;
        struct k8s_quantity amount = none;

        if (!str_has_prefix(name, "hugepages-") || has_page_size(facts, config, name))
            continue;
        add_reserved(&amount, reserved, name);
        explain_excess(name, &amount, &none, text);
    }
}

int node_resources_check(const struct machine_facts *facts, const struct config *config, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(ERR_MSG_MAX);
    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        struct k8s_quantity capacity = node_resources_capacity_of(i, facts, config);
        struct k8s_quantity reserved = reserved_of(i, &capacity, facts, config);
        if (capacity.whole >= 0)
            explain_excess(own[i].name, &reserved, &capacity, &text);
    }
    explain_absent_page_sizes(&config->system_reserved, facts, config, &text);
    explain_absent_page_sizes(&config->kube_reserved, facts, config, &text);
    return text.len ? err_set(err, -EINVAL, "invalid Node Allocatable configuration.%s", buf_str(&text)) : 0;
}

static bool node_resources_is_own(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        if (str_eq(own[i].name, name))
            return true;
    }
    return str_has_prefix(name, "hugepages-"); /* An earlier machine of this name may have had other sizes. */
}

static struct k8s_resource_list merged(const struct k8s_quantity *values, const struct k8s_resource_list *before,
                                       struct arena *arena)
{
    size_t n = 0, len = ARRAY_LEN(own) + (before ? before->len : 0);
    struct k8s_resource *items = arena_alloc(arena, len * sizeof *items);
    if (!items)
        return (struct k8s_resource_list){ .len = 0 };
    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        if (values[i].whole >= 0) /* pages of a size that the machine does not know */
            items[n++] = (struct k8s_resource){ .name = own[i].name, .quantity = values[i] };
    for (size_t i = 0; before && i < before->len; i++) {
        if (!node_resources_is_own(before->items[i].name))
            items[n++] = before->items[i];
    }
    k8s_resources_sort(items, n);
    return (struct k8s_resource_list){ .items = items, .len = n };
}

void node_resources(const struct machine_facts *facts, const struct config *config,
                    const struct k8s_resource_list *before_capacity, const struct k8s_resource_list *before_allocatable,
                    struct arena *arena, struct k8s_resource_list *ret_capacity,
                    struct k8s_resource_list *ret_allocatable)
{
    struct k8s_quantity capacity[ARRAY_LEN(own)], allocatable[ARRAY_LEN(own)];
    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        capacity[i] = allocatable[i] = node_resources_capacity_of(i, facts, config);
        if (capacity[i].whole < 0)
            continue;
        struct k8s_quantity reserved = reserved_of(i, &capacity[i], facts, config);
        if (str_eq(own[i].name, "memory") && facts->hugepages_bytes > 0) {
            struct k8s_quantity q = k8s_quantity_from_value(facts->hugepages_bytes, K8S_BINARY_SI);
            reserved = k8s_quantity_add(&reserved, &q);
        }
        allocatable[i] = k8s_quantity_compare(&reserved, &capacity[i]) < 0
                             ? k8s_quantity_sub(&capacity[i], &reserved)
                             : k8s_quantity_from_value(0, capacity[i].format);
    }
    *ret_capacity = merged(capacity, before_capacity, arena);
    *ret_allocatable = merged(allocatable, before_allocatable, arena);
}

struct k8s_resource_list node_with_offer(const struct k8s_resource_list *list, int64_t cpu_milli, int64_t memory_bytes,
                                         struct arena *arena)
{
    const struct k8s_quantity cpu = k8s_quantity_from_milli(cpu_milli, K8S_DECIMAL_SI);
    const struct k8s_quantity memory = k8s_quantity_from_value(memory_bytes / 1024 * 1024, K8S_BINARY_SI);

    if (list->len == 0 || (cpu_milli == 0 && memory_bytes == 0))
        return *list;
    struct k8s_resource *items = arena_copy(arena, list->items, list->len * sizeof(*items));
    if (!items)
        return *list;
    for (size_t i = 0; i < list->len; i++) {
        if (str_eq(items[i].name, "cpu"))
            items[i].quantity = k8s_quantity_add(&items[i].quantity, &cpu);
        else if (str_eq(items[i].name, "memory"))
            items[i].quantity = k8s_quantity_add(&items[i].quantity, &memory);
    }
    return (struct k8s_resource_list){ .items = items, .len = list->len };
}

struct k8s_resource_list node_with_pods_max(const struct k8s_resource_list *list, int64_t pods_max, struct arena *arena)
{
    const struct k8s_quantity *pods = k8s_resource_list_get(list, "pods");

    if (!pods || pods_max < 0 || k8s_quantity_value(pods) <= pods_max)
        return *list;
    struct k8s_resource *items = arena_copy(arena, list->items, list->len * sizeof(*items));
    if (!items)
        return *list;
    for (size_t i = 0; i < list->len; i++)
        if (str_eq(items[i].name, "pods"))
            items[i].quantity = k8s_quantity_from_value(pods_max, K8S_DECIMAL_SI);
    return (struct k8s_resource_list){ .items = items, .len = list->len };
}

static int64_t stored_offer_milli(const struct k8s_resource_list *real, const struct k8s_resource_list *stored,
                                  const char *name, int64_t factor)
{
    const struct k8s_quantity *actual = k8s_resource_list_get(real, name), *shown = k8s_resource_list_get(stored, name);

    if (!actual || !shown)
        return 0;
    const int64_t real_milli = k8s_quantity_milli(actual), shown_milli = k8s_quantity_milli(shown);

    if (shown_milli <= real_milli || (shown_milli - 1) / factor >= real_milli)
        return 0;
    return shown_milli - real_milli;
}

struct k8s_resource_list node_with_stored_offer(const struct k8s_resource_list *real,
                                                const struct k8s_resource_list *stored, int64_t factor,
                                                struct arena *arena)
{
    return node_with_offer(real, stored_offer_milli(real, stored, "cpu", factor),
                           stored_offer_milli(real, stored, "memory", factor) / 1000, arena);
}

struct k8s_resource_list node_with_devices(const struct k8s_resource_list *list, const struct device_resource *devices,
                                           size_t devices_len, bool allocatable, struct arena *arena)
{
    struct k8s_resource *items = arena_alloc(arena, (list->len + devices_len + 1) * sizeof *items);
    size_t n = 0;
    if (!items)
        return *list;
    for (size_t i = 0; i < list->len; i++) {
        bool theirs = false;
        for (size_t k = 0; k < devices_len && !theirs; k++)
            theirs = str_eq(devices[k].name, list->items[i].name);
        if (!theirs)
            items[n++] = list->items[i];
    }
    for (size_t k = 0; k < devices_len; k++)
        if (devices[k].capacity >= 0)
            items[n++] = (struct k8s_resource){ .name = arena_strdup(arena, devices[k].name),
                                                .quantity = k8s_quantity_from_value(allocatable ? devices[k].allocatable
                                                                                                : devices[k].capacity,
                                                                                    K8S_DECIMAL_SI) };
    k8s_resources_sort(items, n);
    return (struct k8s_resource_list){ .items = items, .len = n };
}

/* ---- limits for the kernel -------------------------------------------------------------------------------- */

/* Thousandths of a cpu, else whole units. */
static int64_t left_for_pods(const char *name, int64_t capacity, const struct machine_facts *f, const struct config *c)
{
    struct k8s_quantity all = k8s_quantity_from_value(capacity, K8S_DECIMAL_SI),
                        reserved = k8s_quantity_from_value(0, K8S_DECIMAL_SI);
    if (config_enforces(c, "pods"))
        reserved = reserved_for_daemons(name, f, c);
    all = k8s_quantity_sub(&all, &reserved);
    int64_t left = str_eq(name, "cpu") ? k8s_quantity_milli(&all) : k8s_quantity_value(&all);
    return left > 0 ? left : 0;
}

static const char *hugepages_name(size_t size)
{
    return own[ARRAY_LEN(own) - RT_HUGEPAGE_NR + size].name;
}

static struct rt_hugepages hugepages_left_for_pods(const struct machine_facts *f, const struct config *c)
{
    struct rt_hugepages left = f->hugepages;

    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++) {
        if (left.bytes[i] <= 0)
            continue;
        const int64_t bytes = left_for_pods(hugepages_name(i), left.bytes[i], f, c);
        left.bytes[i] = bytes > 0 ? bytes : RT_HUGEPAGES_NONE;
    }
    return left;
}

static struct rt_hugepages reserved_hugepages(const struct config_map *reserved)
{
    struct rt_hugepages limits = { { 0 } };

    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++) {
        struct k8s_quantity amount = k8s_quantity_from_value(0, K8S_DECIMAL_SI);

        add_reserved(&amount, reserved, hugepages_name(i));
        limits.bytes[i] = k8s_quantity_value(&amount);
    }
    return limits;
}

struct rt_resources node_pods_limits(const struct machine_facts *facts, const struct config *config)
{
    return (struct rt_resources){ .cpu_shares = rt_cpu_shares(left_for_pods("cpu", facts->cpus, facts, config)),
                                  .memory_bytes = left_for_pods("memory", facts->memory_bytes, facts, config),
                                  .pids = facts->pids < 0 ? 0 : left_for_pods("pid", facts->pids, facts, config),
                                  .hugepages = hugepages_left_for_pods(facts, config) };
}

struct rt_resources node_reserved_limits(const struct config_map *reserved, bool cpu_alone)
{
    struct k8s_quantity cpu = k8s_quantity_from_value(0, K8S_DECIMAL_SI), memory = cpu, pids = cpu;
    add_reserved(&cpu, reserved, "cpu");
    add_reserved(&memory, reserved, "memory");
    add_reserved(&pids, reserved, "pid");
    int64_t milli = k8s_quantity_milli(&cpu);
    struct rt_resources limits = { .cpu_shares = milli > 0 ? rt_cpu_shares(milli) : 0 };

    if (cpu_alone)
        return limits;
    limits.memory_bytes = k8s_quantity_value(&memory);
    limits.pids = k8s_quantity_value(&pids);
    limits.hugepages = reserved_hugepages(reserved);
    return limits;
}
