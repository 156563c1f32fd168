/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The victims are the kubelet's: as few Guaranteed pods as possible, then as few Burstable ones, and within a class
 * first those whose requests come nearest to what is missing.
 */
#include "decide/preemption.h"

#include "base/arena.h"
#include "base/buf.h"
#include "base/str.h"
#include "decide/reasons.h"
#include "decide/resources.h"

struct preemption {
    const struct pod_ledger *ledger;
    const struct k8s_pod *pod;
    struct ledger_shortages shortages;
    int64_t *remaining;    /* of each shortage */
    bool awaits_slow_pods; /* All stopping pods count as gone, however long they take. */
};

static bool may_preempt(const struct k8s_pod *pod, const struct k8s_pod *other)
{
    if (pod_is_critical(pod) && !pod_is_critical(other))
        return true;
    return pod->spec.priority.has && other->spec.priority.has && pod->spec.priority.value > other->spec.priority.value;
}

static bool is_released(const struct preemption *p, const struct ledger_entry *e)
{
    return e->is_victim || (p->awaits_slow_pods && e->role == LEDGER_HOLDS && e->overdue_boot_ns);
}

/* Preempting a pod that is already stopping would not end it any sooner. */
static bool is_victim_candidate(const struct preemption *p, const struct ledger_entry *e)
{
    return e->role == LEDGER_HOLDS && !e->overdue_boot_ns && !e->is_victim && may_preempt(p->pod, e->pod);
}

/* Computes what is missing without the victims and the candidates from a class on. Returns false if nothing is. */
static bool compute_remaining(struct preemption *p, enum qos from)
{
    bool any = false;

    for (size_t k = 0; k < p->shortages.len; k++)
        p->remaining[k] = p->shortages.items[k].missing;
    for (size_t i = 0; i < p->ledger->len; i++) {
        const struct ledger_entry *e = &p->ledger->entries[i];

        if (!is_released(p, e) && !(is_victim_candidate(p, e) && pod_qos(e->pod) >= from))
            continue;
        for (size_t k = 0; k < p->shortages.len; k++)
            if (p->remaining[k] > 0)
                p->remaining[k] -= ledger_amount(e, p->shortages.items[k].resource);
    }
    for (size_t k = 0; k < p->shortages.len; k++)
        any = any || p->remaining[k] > 0;
    return any;
}

static double preemption_distance(const struct preemption *p, const struct ledger_entry *e)
{
    double sum = 0;

    for (size_t k = 0; k < p->shortages.len; k++) {
        const int64_t missing = p->remaining[k], amount = ledger_amount(e, p->shortages.items[k].resource);
        const double rest = missing > amount ? (double)(missing - amount) / (double)missing : 0;

        sum += rest * rest;
    }
    return sum;
}

static bool holds_less(const struct ledger_requests *a, const struct ledger_requests *b)
{
    return a->memory_bytes == b->memory_bytes ? a->cpu_milli < b->cpu_milli : a->memory_bytes < b->memory_bytes;
}

static struct ledger_entry *nearest_candidate(const struct preemption *p, enum qos class)
{
    struct ledger_entry *best = NULL;
    double nearest = 0;

    for (size_t i = 0; i < p->ledger->len; i++) {
        struct ledger_entry *e = &p->ledger->entries[i];

        if (!is_victim_candidate(p, e) || pod_qos(e->pod) != class)
            continue;
        const double distance = preemption_distance(p, e);

        if (!best || distance < nearest || (distance <= nearest && holds_less(&e->held, &best->held))) {
            best = e;
            nearest = distance;
        }
    }
    return best;
}

static const char *describe_remaining(const struct preemption *p, struct arena *arena)
{
    AUTO(buf_done) struct buf list = BUF_TEXT;
    const char *text = reason_info(REASON_ADMISSION_ERROR)->format;

    for (size_t k = 0; k < p->shortages.len; k++)
        if (p->remaining[k] > 0)
            buf_printf(&list, "(res: %s, q: %lld), ", p->shortages.items[k].resource, (long long)p->remaining[k]);
    return str_or(arena_printf(arena, "%s: [%s]", text, buf_str(&list)), text);
}

const char *preemption_choose(const struct pod_ledger *l, const struct k8s_pod *pod, struct arena *arena)
{
    struct preemption p = { .ledger = l, .pod = pod, .shortages = ledger_shortages(l, LEDGER_EVENTUALLY, pod, arena) };
    struct ledger_entry *victim;

    p.remaining = arena_alloc(arena, (p.shortages.len + 1) * sizeof(*p.remaining));
    if (!p.remaining)
        return reason_info(REASON_ADMISSION_ERROR)->format;
    /* A long wait is better than a refusal, which a static pod does not recover from. */
    p.awaits_slow_pods = compute_remaining(&p, QOS_GUARANTEED);
    if (p.awaits_slow_pods && compute_remaining(&p, QOS_GUARANTEED))
        return describe_remaining(&p, arena);
    for (enum qos class = QOS_GUARANTEED; class < QOS_NR; class ++)
        while (compute_remaining(&p, class + 1) && (victim = nearest_candidate(&p, class)))
            victim->is_victim = true;
    return NULL;
}

const char *preemption_find_shortage(const struct pod_ledger *l, const struct k8s_pod *pod, struct arena *arena)
{
    struct preemption p = { .ledger = l,
                            .pod = pod,
                            .shortages = ledger_shortages(l, LEDGER_EVENTUALLY, pod, arena),
                            .awaits_slow_pods = true };

    p.remaining = arena_alloc(arena, (p.shortages.len + 1) * sizeof(*p.remaining));
    return p.remaining && compute_remaining(&p, QOS_NR) ? describe_remaining(&p, arena) : NULL;
}
