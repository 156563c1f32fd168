/* SPDX-License-Identifier: Apache-2.0 */
/* wake_budget.c - applies decide/wake_budget.h to the pods that may sleep. */
#include "decide/wake_budget.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "sleep_private.h"

enum {
    /* A reservation ends after this time, because the pod has taken what it needs, or waits for another. */
    TURN_S = 30,
    SETTLED_TURN_S = 1, /* A pod without probes is Ready before it has taken its memory. */
    IN_USE_S = 10,
    /* A check measures at most so many running pods. With more pods, their figures may be older. */
    MEASURED_PODS_MAX = 64,
    MEASURE_MS = 250,
};

/* ---- One pod's turn ---- */

static bool observed_has_running(const struct pod_observed *observed)
{
    for (size_t i = 0; i < observed->containers_len; i++)
        if (observed->containers[i]->state == RT_CONTAINER_RUNNING)
            return true;
    return false;
}

static bool turn_has_expired(const struct worker_turn *turn, int64_t now_boot_ns)
{
    if (turn->settled_boot_ns && now_boot_ns >= turn->settled_boot_ns + SETTLED_TURN_S * NS_PER_S)
        return true;
    return now_boot_ns >= turn->granted_boot_ns + TURN_S * NS_PER_S;
}

static void worker_grant_turn(struct pod_worker *w, int64_t now_boot_ns)
{
    struct worker_turn *turn = &w->sleep->turn;

    turn->state = TURN_GRANTED;
    turn->granted_boot_ns = now_boot_ns;
    turn->granted_resident_bytes = turn->is_for_stop ? w->sleep->memory.resident_bytes : 0;
}

bool worker_awaits_turn_to_start(struct pod_worker *w, const struct pod_observed *observed, const struct now *now)
{
    if (!w->pods->on_memory_check)
        return false;
    sleep_update_request(w, observed);
    if (!w->sleep)
        return false;
    struct worker_turn *turn = &w->sleep->turn;

    if (turn->is_for_stop || (turn->state == TURN_GRANTED && turn_has_expired(turn, now->boot_ns)))
        *turn = (struct worker_turn){ .state = TURN_NONE };
    if (turn->state != TURN_GRANTED)
        return w->sleep->request.after_ms > 0 && !pod_is_critical(worker_pod(w)) && !observed_has_running(observed);
    if (!turn->settled_boot_ns && sleep_pod_is_settled(worker_pod(w), w->record, observed)) {
        turn->settled_boot_ns = now->boot_ns;
        pods_request_memory_check(w->pods);
    }
    return false;
}

/* An eviction waits for its victim, so that one must not wait in turn. */
bool worker_awaits_turn_to_stop(struct pod_worker *w, const struct pod_observed *observed, const struct now *now)
{
    const struct pod_record *r = w->record;

    if (w->pods->on_memory_check) /* The agent may have restarted during a drain. */
        sleep_update_request(w, observed);
    if (!w->sleep || (r->stop == STOP_NONE && !observed->halt_boot_ns))
        return false;
    struct worker_turn *turn = &w->sleep->turn;

    if (!turn->is_for_stop) {
        sleep_measure_memory(w);
        *turn = (struct worker_turn){ .state = TURN_AWAITED,
                                      .is_for_stop = true,
                                      .bytes = budget_stop_bytes(w->sleep->memory.swap_bytes) };
        pods_request_memory_check(w->pods);
    }
    if (turn->state != TURN_AWAITED)
        return false;
    int64_t grace_ms = r->stop == STOP_NONE ? spec_grace_ms(worker_pod(w)) : r->stop_grace_ms;
    if (observed->halt_boot_ns)
        grace_ms = MIN(grace_ms, (observed->halt_boot_ns - r->live.ending_boot_ns) / NS_PER_MS);
    turn->rank_boot_ns = budget_stop_deadline_boot_ns(r->live.ending_boot_ns, grace_ms);
    const bool is_exempt = turn->bytes == 0 || str_eq(r->verdict_reason, reason_name(REASON_EVICTED));
    if (is_exempt || !w->pods->on_memory_check || now->boot_ns >= turn->rank_boot_ns)
        worker_grant_turn(w, now->boot_ns);
    return turn->state == TURN_AWAITED;
}

void worker_update_turn(struct pod_worker *w, enum pod_stage stage, bool wants_memory, const struct now *now)
{
    if (!w->sleep)
        return;
    struct worker_turn *turn = &w->sleep->turn;
    const bool is_withdrawn = turn->state == TURN_AWAITED && !turn->is_for_stop && !wants_memory;

    if (turn->state == TURN_NONE && wants_memory) {
        *turn = (struct worker_turn){ .state = TURN_AWAITED,
                                      .bytes = budget_start_bytes(worker_pod(w)),
                                      .rank_boot_ns = now->boot_ns };
        pods_request_memory_check(w->pods);
    } else if (turn->state != TURN_NONE && (stage > STAGE_STOPPING || is_withdrawn)) {
        *turn = (struct worker_turn){ .state = TURN_NONE };
        pods_request_memory_check(w->pods);
    }
}

/* ---- All pods ---- */

static bool sleep_is_in_use(const struct sleep_history *h, int64_t now_boot_ns)
{
    if (h->asleep_boot_ns || (h->cause != SLEEP_BY_TRAFFIC && h->cause != SLEEP_BY_CPU))
        return false;
    return !h->active_boot_ns || now_boot_ns < h->active_boot_ns + IN_USE_S * NS_PER_S;
}

/* A stop whose reservation has expired still counts as a turn, because its end will free memory. */
static int64_t turn_remaining_bytes(const struct worker_sleep *s, int64_t now_boot_ns)
{
    const int64_t taken_bytes = MAX(s->memory.resident_bytes - s->turn.granted_resident_bytes, 0);

    return turn_has_expired(&s->turn, now_boot_ns) ? 0 : MAX(s->turn.bytes - taken_bytes, 0);
}

/* Returns false if the budget has nothing to do with the pod. */
static bool worker_budget_pod(struct pod_worker *w, int64_t now_boot_ns, struct budget_pod *ret)
{
    const struct worker_sleep *s = w->sleep;
    const struct sleep_history *h = &s->history;

    *ret = (struct budget_pod){ .bytes = s->memory.resident_bytes, .user = w };
    if (s->turn.state == TURN_AWAITED) {
        ret->role = s->turn.is_for_stop ? BUDGET_AWAITS_STOP : BUDGET_AWAITS_START;
        ret->bytes = s->turn.bytes;
        ret->rank_boot_ns = s->turn.rank_boot_ns;
        return true;
    }
    if (s->turn.state == TURN_GRANTED && (s->turn.is_for_stop || !turn_has_expired(&s->turn, now_boot_ns))) {
        ret->role = BUDGET_HAS_TURN;
        ret->bytes = turn_remaining_bytes(s, now_boot_ns);
        return s->turn.bytes > 0;
    }
    if (s->must_trim || rt_sleep_is_trim(s->in_flight)) {
        ret->role = BUDGET_TRIMMING;
        return true;
    }
    ret->role = BUDGET_RUNNING;
    ret->rank_boot_ns = h->active_boot_ns ? h->active_boot_ns : now_boot_ns;
    ret->settled_bytes = h->asleep_boot_ns ? h->settled_bytes : 0;
    ret->forced_boot_ns = s->forced_boot_ns;
    ret->is_in_use = sleep_is_in_use(h, now_boot_ns);
    return s->can_trim;
}

static size_t pods_list_budget(struct pods *p, int64_t now_boot_ns, struct budget_pod *ret)
{
    struct pod_worker *w;
    size_t len = 0;

    for (size_t i = 0; (w = worker_next_active(p, &i));)
        if (w->sleep && !w->is_forgotten && worker_budget_pod(w, now_boot_ns, &ret[len]))
            len++;
    return len;
}

static void budget_measure(const struct budget_pod *pods, size_t len, int64_t now_boot_ns)
{
    const int64_t age_ns = (int64_t)(len / MEASURED_PODS_MAX) * MEASURE_MS * NS_PER_MS;
    size_t measured = 0;

    for (size_t i = 0; i < len && measured < MEASURED_PODS_MAX; i++) {
        struct pod_worker *w = pods[i].user;

        if (pods[i].role < BUDGET_HAS_TURN || now_boot_ns < w->sleep->measured_boot_ns + age_ns)
            continue;
        sleep_measure_memory(w);
        measured++;
    }
}

static void budget_apply(const struct budget_pod *pod, int64_t now_boot_ns)
{
    struct pod_worker *w = pod->user;

    if (pod->role == BUDGET_RUNNING) {
        log_debug("pod", "trimming early", "pod=%s/%s", w->record->namespace_, w->record->name);
        w->sleep->must_trim = true;
        w->sleep->forced_boot_ns = now_boot_ns;
    } else {
        worker_grant_turn(w, now_boot_ns);
        w->pods->turn_boot_ns = now_boot_ns;
    }
    worker_dirty(w);
}

struct pods_balance pods_balance_memory(struct pods *p, const struct pods_memory *memory)
{
    const struct budget_node node = {
        .headroom_bytes = memory->headroom_bytes,
        .allocatable_bytes = p->settings->compute.memory.allocatable_bytes,
        .swap_free_bytes = memory->swap_free_bytes,
        .granted_boot_ns = p->turn_boot_ns,
        .now_boot_ns = clock_boot_ns(),
    };
    AUTO(free) struct budget_pod *pods = xcalloc(map_len(&p->active) + 1, sizeof(*pods));
    size_t len = pods_list_budget(p, node.now_boot_ns, pods);
    const bool is_tight = budget_is_tight(pods, len, &node);

    if (is_tight) {
        budget_measure(pods, len, node.now_boot_ns);
        len = pods_list_budget(p, node.now_boot_ns, pods);
    }
    struct pods_balance balance = { .is_freeing = budget_choose(pods, len, &node) };

    balance.is_busy = is_tight && balance.is_freeing;
    for (size_t i = 0; i < len; i++) {
        const struct pod_worker *w = pods[i].user;

        /* Its end will free memory, and an eviction would only cut its last save short. */
        if (w->sleep->turn.is_for_stop)
            balance.is_freeing = true;
        if (pods[i].is_chosen)
            budget_apply(&pods[i], node.now_boot_ns);
        else if (pods[i].role < BUDGET_HAS_TURN)
            balance.is_busy = true;
    }
    return balance;
}
