/* SPDX-License-Identifier: Apache-2.0 */
/* score.c - combines the hooks' scores for scheduler requests and for the planner. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "world.h"

#define HOOK_POINTER_(F, name, weight, of_pod, of_node) [HOOK_##name] = &hook_##name,
#define HOOK_NAME_(F, name, weight, of_pod, of_node)    [HOOK_##name] = #name,
const struct hook *const hooks[HOOK_NR] = { HOOKS(HOOK_POINTER_, ) };
const char *const hook_names[HOOK_NR] = { HOOKS(HOOK_NAME_, ) };

static void score_scale(struct hook_scores *all, size_t len, unsigned hook)
{
    double low = INFINITY, high = -INFINITY;
    for (size_t i = 0; i < len; i++) { /* an abstention is NAN, and changes neither */
        low = fmin(low, all[i].by_hook[hook]);
        high = fmax(high, all[i].by_hook[hook]);
    }
    for (size_t i = 0; i < len; i++)
        if (!isnan(all[i].by_hook[hook]))
            all[i].by_hook[hook] = high > low ? (all[i].by_hook[hook] - low) / (high - low) : 1;
}

/* A node on which a hook abstains counts as average; if it abstains on all, its weight does not count. */
static double score_add(struct hook_scores *all, size_t len, unsigned hook, double weight)
{
    double sum = 0, scored = 0;
    for (size_t i = 0; i < len; i++) {
        if (isnan(all[i].by_hook[hook]))
            continue;
        sum += all[i].by_hook[hook];
        scored++;
    }
    for (size_t i = 0; scored > 0 && i < len; i++)
        all[i].score += weight * (isnan(all[i].by_hook[hook]) ? sum / scored : all[i].by_hook[hook]);
    return scored > 0 ? weight : 0;
}

void hooks_ask(const struct hook_world *w, const struct hook_pod *pod, struct hook_request *ret)
{
    ret->pod = pod;
    ret->things_len = 0;
    for (unsigned h = 0; h < HOOK_NR; h++)
        if (hooks[h]->ask)
            hooks[h]->ask(w, ret);
}

void hooks_score(const struct hook_world *w, const struct hook_pod *pod, const struct place *const *places, size_t len,
                 struct hook_scores *ret)
{
    double weights = 0;
    struct hook_request q;
    hooks_ask(w, pod, &q);
    for (size_t i = 0; i < len; i++)
        ret[i].score = 0;
    for (unsigned h = 0; h < HOOK_NR; h++) {
        for (size_t i = 0; i < len; i++)
            ret[i].by_hook[h] = w->config->weight[h] > 0 ? hooks[h]->score(w, places[i], &q, NULL) : HOOK_ABSTAINS;
        if (hooks[h]->relative)
            score_scale(ret, len, h);
        weights += score_add(ret, len, h, w->config->weight[h]);
    }
    for (size_t i = 0; i < len && weights > 0; i++)
        ret[i].score *= 10 / weights;
}

static bool read_amount(const char *text, size_t len, double *ret)
{
    struct k8s_quantity q;
    if (k8s_quantity_parse(text, len, &q) < 0)
        return false;
    *ret = fmax(-HOOK_AMOUNT_MAX, fmin(HOOK_AMOUNT_MAX, (double)q.whole + q.nano / 1e9));
    return true;
}

bool hook_item_next(const char **rest, struct hook_item *ret)
{
    const char *s = *rest;
    if (!s)
        return false;
    s += strspn(s, ", ");
    if (!*s)
        return false;
    size_t len = strcspn(s, ", "), name_len = strcspn(s, "=, ");
    *ret = (struct hook_item){ .name = str_hash(s, name_len), .amount = 1 };
    if (name_len < len && (!read_amount(s + name_len + 1, len - name_len - 1, &ret->amount) || ret->amount < 0))
        ret->amount = 1;
    *rest = s + len;
    return true;
}

bool hook_number(const char *text, double *ret)
{
    return text && read_amount(text, strlen(text), ret);
}

/* ---- the scheduler ---- */

#define SCHEDULER_REQUEST_FIELDS(F)   \
    F(embed, hook_pod, pod, "Pod", 0) \
    F(objects, hook_hash, names, "NodeNames", JSON_REQUIRED)
JSON_DEFINE(scheduler_request, SCHEDULER_REQUEST_FIELDS);

int prioritize(struct world *w, const char *body, size_t len, int64_t now_ms, struct buf *response,
               struct prioritize_stats *stats, struct err *err)
{
    static const char *const ends[] = { "0}", "1}", "2}", "3}", "4}", "5}", "6}", "7}", "8}", "9}", "10}" };
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct scheduler_request q;
    arena_reserve(arena, 2 * len);
    int r = json_decode(&scheduler_request_type, body, len, NULL, arena, &q, err);
    if (r < 0)
        return r;
    AUTO(free) struct hook_scores *scores = xcalloc(q.names.len + 1, sizeof *scores);
    AUTO(free) void *memory = xcalloc(q.names.len + 1, sizeof(void *));
    const struct place **places = memory;
    size_t known = 0;
    world_assume_no_more(w, &q.pod); /* The scheduler is retrying this pod. */
    for (size_t i = 0; i < q.names.len; i++) {
        places[known] = world_place(w, q.names.items[i].value);
        if (places[known])
            known++;
    }
    hooks_score(&w->hooks, &q.pod, places, known, scores);

    const struct place *likely = NULL; /* where the scheduler will most likely put the pod; NULL: all hooks abstain */
    double highest = 0;
    long lowest = 10;
    stats->calls++;
    stats->nodes += known;
    for (size_t i = 0; i < known; i++) {
        for (unsigned h = 0; h < HOOK_NR; h++)
            (*(isnan(scores[i].by_hook[h]) ? &stats->abstentions[h] : &stats->opinions[h]))++;
        lowest = lround(scores[i].score) < lowest ? lround(scores[i].score) : lowest;
        if (scores[i].score > highest) {
            highest = scores[i].score;
            likely = places[i];
        }
    }
    buf_putc(response, '[');
    for (size_t i = 0; i < known; i++) {
        if (lround(scores[i].score) == lowest)
            continue;
        if (response->len > 1)
            buf_putc(response, ',');
        buf_puts(response, places[i]->answer);
        buf_puts(response, ends[lround(scores[i].score) - lowest]);
    }
    buf_putc(response, ']');
    if (likely)
        world_assume(w, &q.pod, likely, now_ms);
    return buf_too_large(response) ? err_set(err, -E2BIG, "the response is too large") : 0;
}

/* ---- plans ---- */

bool plan_is_waiting(const struct hook_pod *pod)
{
    for (size_t i = 0; str_empty(pod->spec.node_name) && i < pod->spec.gates.len; i++)
        if (str_eq(pod->spec.gates.items[i].name, PLAN_GATE))
            return true;
    return false;
}

/* These functions implement the scheduler's filters that distinguish kinds of nodes. A missing filter only wastes
 * the plan, because the scheduler then finds another node. */

static bool plan_tolerates(const struct hook_pod *pod, const struct k8s_taint *taint)
{
    for (size_t i = 0; i < pod->spec.tolerations.len; i++) {
        const struct k8s_toleration *t = &pod->spec.tolerations.items[i];
        if (!str_empty(t->effect) && !str_eq(t->effect, taint->effect))
            continue;
        if (!str_empty(t->key) && !str_eq(t->key, taint->key))
            continue;
        if (str_eq(t->operator, "Exists") || str_eq(str_or(t->value, ""), str_or(taint->value, "")))
            return true;
    }
    return str_eq(taint->effect, "PreferNoSchedule");
}

static int64_t plan_node_free_cpu(const struct place *at)
{
    return k8s_quantity_milli(&at->node->status.allocatable.cpu) - at->use.cpu_milli;
}

static bool plan_allows(const struct hook_pod *pod, const struct place_use *needs, const struct place *at)
{
    const struct hook_node_spec *spec = &at->node->spec;
    const struct hook_amounts *all = &at->node->status.allocatable;
    if (spec->unschedulable || plan_node_free_cpu(at) < needs->cpu_milli ||
        k8s_quantity_value(&all->memory) - at->use.memory_bytes < needs->memory_bytes ||
        k8s_quantity_value(&all->pods) <= (int64_t)at->pods_len)
        return false;
    for (size_t i = 0; i < spec->taints.len; i++)
        if (!plan_tolerates(pod, &spec->taints.items[i]))
            return false;
    for (size_t i = 0; i < pod->spec.node_selector.len; i++)
        if (!str_eq(json_map_get(&at->node->metadata.labels, pod->spec.node_selector.items[i].key),
                    pod->spec.node_selector.items[i].value))
            return false;
    return true;
}

/* A tie goes to the node with the most free CPU, because later replicas will prefer the node that has the image. */
const struct place *plan_best(const struct world *w, const struct hook_pod *pod)
{
    size_t len = 0;
    const struct place *best = NULL;
    AUTO(free) void *memory = xcalloc(w->places.used + 1, sizeof(void *));
    AUTO(free) struct hook_scores *scores = xcalloc(w->places.used + 1, sizeof *scores);
    const struct place **places = memory;
    struct place_use needs = { 0 };
    double best_score = -1;
    int64_t best_cpu = 0;
    place_use_add(&needs, pod, 1);
    for (size_t i = 0; world_next(w, &i, &places[len]);)
        if (plan_allows(pod, &needs, places[len]))
            len++;
    hooks_score(&w->hooks, pod, places, len, scores);
    for (size_t i = 0; i < len; i++) {
        int64_t cpu = plan_node_free_cpu(places[i]);
        if (scores[i].score < best_score || (scores[i].score <= best_score && cpu <= best_cpu))
            continue;
        best = places[i];
        best_score = scores[i].score;
        best_cpu = cpu;
    }
    return best;
}

/* Pods with the same image follow each other, and among these the large ones go first. */
int plan_order(const struct hook_pod *a, const struct hook_pod *b)
{
    uint64_t x = a->spec.containers.len ? a->spec.containers.items[0].image.value : 0;
    uint64_t y = b->spec.containers.len ? b->spec.containers.items[0].image.value : 0;
    struct place_use m = { 0 }, n = { 0 };
    if (x != y)
        return x < y ? -1 : 1;
    place_use_add(&m, a, 1);
    place_use_add(&n, b, 1);
    if (m.cpu_milli != n.cpu_milli)
        return m.cpu_milli > n.cpu_milli ? -1 : 1;
    return strcmp(str_or(a->metadata.name, ""), str_or(b->metadata.name, ""));
}
