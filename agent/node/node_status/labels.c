/* SPDX-License-Identifier: Apache-2.0 */
/* labels.c - labels, taints and annotations that a node gives itself. */
#include "node_private.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/str.h"
#include "k8s/node_network.h"

static void labels_put(struct json_pair *items, size_t *len, const char *key, const char *value)
{
    for (size_t i = 0; i < *len; i++) {
        if (!str_eq(items[i].key, key))
            continue;
        items[i].value = value;
        return;
    }
    items[(*len)++] = (struct json_pair){ key, value };
}

int node_by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* A kubelet updates these labels of an existing Node from --node-labels. An empty value removes the label. */
static bool label_is_well_known(const char *key)
{
    static const char *const keys[] = {
        "kubernetes.io/hostname",
        "beta.kubernetes.io/os",
        "beta.kubernetes.io/arch",
        "topology.kubernetes.io/zone",
        "topology.kubernetes.io/region",
        "failure-domain.beta.kubernetes.io/zone",
        "failure-domain.beta.kubernetes.io/region",
        "node.kubernetes.io/instance-type",
        "beta.kubernetes.io/instance-type",
    };

    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (str_eq(keys[i], key))
            return true;
    return false;
}

static void labels_remove(struct json_pair *items, size_t *len, const char *key)
{
    for (size_t i = *len; i-- > 0;)
        if (str_eq(items[i].key, key))
            items[i] = items[--*len];
}

static void labels_put_configured(struct json_pair *items, size_t *len, const struct config_map *labels, bool all)
{
    for (size_t i = 0; i < labels->len; i++) {
        const struct config_pair *label = &labels->items[i];
        const bool is_well_known = label_is_well_known(label->key);

        if (is_well_known && str_empty(label->value))
            labels_remove(items, len, label->key);
        else if (is_well_known || all)
            labels_put(items, len, label->key, label->value);
    }
}

void node_labels(const struct machine_facts *facts, const struct config *config, const struct rt_handler *handlers,
                 size_t handlers_len, const struct json_map *before, bool is_first, struct arena *arena,
                 struct json_map *ret)
{
    const char *arch = config->wasm_krustlet ? NODE_KRUSTLET_ARCH : facts->architecture;
    const struct json_pair defaults[] = { { "kubernetes.io/hostname", facts->name },
                                          { "beta.kubernetes.io/os", "linux" },
                                          { "beta.kubernetes.io/arch", arch } };
    const struct json_pair fixed[] = { { NODE_OS_LABEL, "linux" }, { NODE_ARCH_LABEL, arch } };
    const size_t capacity = ARRAY_LEN(defaults) + ARRAY_LEN(fixed) + 2 + handlers_len + config->node_labels.len +
                            (before ? before->len : 0);
    const char *engine = NULL;
    struct json_pair *items = arena_alloc(arena, capacity * sizeof *items);
    size_t n = 0;
    *ret = (struct json_map){ .len = 0 };
    if (!items)
        return;
    for (size_t i = 0; before && i < before->len; i++) {
        if (!str_has_prefix(before->items[i].key, NODE_LABEL_RUNTIME))
            items[n++] = before->items[i];
    }
    if (is_first) {
        for (size_t i = 0; i < ARRAY_LEN(defaults); i++)
            labels_put(items, &n, defaults[i].key, defaults[i].value);
        labels_put_configured(items, &n, &config->node_labels, !before);
    }
    for (size_t i = 0; i < ARRAY_LEN(fixed); i++)
        labels_put(items, &n, fixed[i].key, fixed[i].value);
    if (config->wasm_krustlet)
        labels_put(items, &n, "type", "krustlet");
    for (size_t i = 0; i < handlers_len && !engine; i++)
        engine = str_empty(handlers[i].name) ? NULL : handlers[i].name;
    if (engine)
        labels_put(items, &n, NODE_LABEL_ENGINE, engine);
    for (size_t i = 0; i < handlers_len; i++) {
        char *key = arena_printf(arena, NODE_LABEL_RUNTIME "%s", handlers[i].name);
        if (key && !str_empty(handlers[i].name))
            labels_put(items, &n, key, "true");
    }
    qsort(items, n, sizeof *items, node_by_name);
    *ret = (struct json_map){ .items = items, .len = n };
}

static bool is_given(const struct config_taints *given, const struct k8s_taint *taint)
{
    for (size_t i = 0; i < given->len; i++)
        if (str_eq(given->items[i].key, taint->key) && str_eq(given->items[i].effect, taint->effect))
            return true;
    return false;
}

size_t node_taints(const struct config *config, struct arena *arena, const struct k8s_taint **ret)
{
    const struct {
        bool wanted;
        struct k8s_taint taint;
    } ours[] = {
        /* A manifest of Krustlet's time tolerates Krustlet's taints, and none of ours. */
        { config->register_taint && !config->wasm_krustlet, { .key = NODE_TAINT, .effect = "NoSchedule" } },
        { config->wasm_krustlet, { .key = NODE_ARCH_LABEL, .value = NODE_KRUSTLET_ARCH, .effect = "NoSchedule" } },
        { config->wasm_krustlet, { .key = NODE_ARCH_LABEL, .value = NODE_KRUSTLET_ARCH, .effect = "NoExecute" } },
        { !str_empty(config->cloud_provider),
          { .key = "node.cloudprovider.kubernetes.io/uninitialized", .value = "true", .effect = "NoSchedule" } },
    };
    const struct config_taints *given = &config->register_with_taints;
    struct k8s_taint *items = arena_alloc(arena, (ARRAY_LEN(ours) + given->len) * sizeof(*items));
    size_t len = 0;
    *ret = items;
    if (!items)
        return 0;
    for (size_t i = 0; i < ARRAY_LEN(ours); i++)
        if (ours[i].wanted && !is_given(given, &ours[i].taint))
            items[len++] = ours[i].taint;
    for (size_t i = 0; i < given->len; i++)
        items[len++] = (struct k8s_taint){ .key = given->items[i].key,
                                           .value = given->items[i].value,
                                           .effect = given->items[i].effect };
    return len;
}

#define ATTACH "volumes.kubernetes.io/controller-managed-attach-detach"

const char *node_provided_ips(const struct config *config, struct arena *arena)
{
    char *const *ips = config->node_ips;
    if (str_empty(config->cloud_provider) || !ips || !*ips || str_eq(*ips, "0.0.0.0") || str_eq(*ips, "::"))
        return NULL;
    return ips[1] ? arena_printf(arena, "%s,%s", ips[0], ips[1]) : ips[0];
}

struct json_map node_annotations_missing(const struct node_annotations *w, const struct config *config,
                                         const char *compiled, const struct json_map *before, struct arena *arena)
{
    const char *was_compiled = json_map_get(before, "hooks.oarsman.dev/compiled");
    const bool adds_routes = str_eq(config->network_services, "builtin");
    const struct json_pair all[] = {
        { NODE_PROVIDED_IPS, node_provided_ips(config, arena) },
        { "hooks.oarsman.dev/compiled", *compiled || was_compiled ? compiled : NULL },
        { "hooks.oarsman.dev/energy", w->joules ? arena_printf(arena, "%llu", (unsigned long long)w->joules) : NULL },
        { "hooks.oarsman.dev/pressure",
          w->waiting_percent < 0 ? NULL : arena_printf(arena, "%lld", (long long)w->waiting_percent) },
        { "hooks.oarsman.dev/starts", w->good + w->failed == 0
                                          ? NULL
                                          : arena_printf(arena, "good=%llu failed=%llu", (unsigned long long)w->good,
                                                         (unsigned long long)w->failed) },
        { NODE_NETWORK_REVISION, adds_routes ? "2" : NULL },
        { NODE_POD_ROUTES, adds_routes                             ? "true"
                           : json_map_get(before, NODE_POD_ROUTES) ? "false"
                                                                   : NULL },
        { ATTACH, json_map_get(before, ATTACH) ? NULL : "true" }, /* for the attach-detach controller */
    };
    struct json_pair *missing = arena_alloc(arena, sizeof all);
    size_t len = 0;
    for (size_t i = 0; missing && i < ARRAY_LEN(all); i++)
        if (all[i].value && !str_eq(json_map_get(before, all[i].key), all[i].value))
            missing[len++] = all[i];
    return (struct json_map){ len ? missing : NULL, len };
}

bool node_annotations_are_urgent(const struct node_annotations *published, const struct node_annotations *measured)
{
    return measured->waiting_percent > published->waiting_percent || measured->failed != published->failed ||
           measured->compiled != published->compiled || (measured->joules && !published->joules);
}

int64_t node_percent_step(int64_t published, int64_t percent)
{
    if (percent < 0 || (published >= 0 && percent > published - 8 && percent < published + 8))
        return percent < 0 ? -1 : published;
    return (percent + 5) / 10 * 10;
}

uint64_t node_number_step(uint64_t number)
{
    unsigned drop = 0;
    while (number >> drop > 3)
        drop++;
    return number >> drop << drop;
}
