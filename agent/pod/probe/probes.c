/* SPDX-License-Identifier: Apache-2.0 */
/*
 * probes.c - runs each probe when it is due, counts the results, and reports a verdict when it changes.
 *
 * A probe runs one check at a time. The exception is an early request that is still open after its timeout: regular
 * checks then run beside it, so it cannot delay a verdict. A result that does not change the verdict does not reach the
 * pod.
 */
#include "probe/probes.h"

#include <inttypes.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/minmax.h"
#include "base/str.h"
#include "base/subject.h"
#include "port_watch.h"
#include "probe/early_check.h"
#include "probe/stall_meter.h"

#define TRIES       3 /* of a question that could not be asked */
#define EVENT_BYTES (64 * KIB)

struct probes {
    struct loop *loop;
    struct checks *checks;
    struct pod_cluster *cluster;
    struct now began;
    struct map pods; /* uid → struct probed_pod */
    pod_probed_fn listener;
    pod_probing_fn on_probing;     /* may be NULL */
    pod_listening_fn on_listening; /* may be NULL */
    void *listener_user;
    bool allows_early_checks;
    struct early_check_counts early_counts;
    struct port_watches port_watches;
    struct stall_meter stalls; /* Its users are the regular checks. */
};

struct probed_pod {
    struct probes *all;
    struct k8s_object *object;
    struct list probes;
    size_t checks; /* under way */
    bool is_paused;
};

enum { RESULT_SUCCESSFUL, RESULT_FAILED, RESULT_UNKNOWN, RESULT_NR };

struct probe_check {
    struct check *check; /* NULL: none is under way */
    int64_t began_ms;
};

struct probe {
    struct list node;
    struct probed_pod *pod;
    struct probe_target target; /* id and address are ours, the rest is the object's */
    struct probe_tally tally;
    enum probe_verdict verdict;
    struct loop_timer timer;
    bool timer_is_early; /* The timer starts an early check. */
    int64_t due_ms;      /* of the current or the next regular check; boot time */
    struct probe_check regular_check, early_check;
    int64_t stalled_ms;       /* the meter's reading when the regular check began */
    struct check_trace trace; /* of the early check */
    int64_t forestalled_ms;   /* when the regular check was due that an early success has made needless; 0: none */
    struct early_checks early;
    struct port_watch port_watch;
    struct loop_timer port_timer;
    int tries;
    bool has_result; /* a success or a failure, also one that did not count or was left out */
    bool is_failing; /* by its last result */
    bool is_held;    /* It became due during a pause. */
    uint64_t results[RESULT_NR];
    bool wanted; /* while set() goes through them */
};

static const char *const kind_names[PROBE_KIND_NR] = {
    [PROBE_STARTUP] = "Startup",
    [PROBE_READINESS] = "Readiness",
    [PROBE_LIVENESS] = "Liveness",
};

/* ---- schedule and verdicts: pure ---- */

#define TOGETHER_MS  100
#define STALL_MIN_MS 100
/* A kubelet runs a readiness probe at each sync of the pod. Two of those follow a container's start. */
#define KUBELET_FIRST_SYNC_MS  100
#define KUBELET_SECOND_SYNC_MS 1000

static int64_t period_ms(const struct k8s_probe *probe)
{
    return (probe->period_seconds > 0 ? probe->period_seconds : 10) * INT64_C(1000);
}

enum probe_verdict probe_count(struct probe_tally *t, const struct k8s_probe *probe, bool good)
{
    int needed = good ? probe->success_threshold : probe->failure_threshold;

    t->in_a_row = t->good == good ? t->in_a_row + 1 : 1;
    t->good = good;
    if (needed <= 0)
        needed = good ? 1 : 3;
    if (t->in_a_row < needed)
        return PROBE_UNDECIDED;
    t->in_a_row = needed; /* it need not grow for ever */
    return good ? PROBE_PASSED : PROBE_FAILED;
}

bool probe_failure_counts(enum probe_kind kind, bool first)
{
    return kind == PROBE_READINESS || !first;
}

bool probe_verdicts_differ(enum probe_kind kind, enum probe_verdict a, enum probe_verdict b)
{
    static const enum probe_verdict before[PROBE_KIND_NR] = {
        [PROBE_STARTUP] = PROBE_UNDECIDED,
        [PROBE_READINESS] = PROBE_FAILED,
        [PROBE_LIVENESS] = PROBE_PASSED,
    };

    return (a == PROBE_UNDECIDED ? before[kind] : a) != (b == PROBE_UNDECIDED ? before[kind] : b);
}

bool probe_goes_on(enum probe_kind kind, enum probe_verdict verdict)
{
    switch (kind) {
    case PROBE_STARTUP:
        return verdict == PROBE_UNDECIDED;
    case PROBE_LIVENESS:
        return verdict != PROBE_FAILED;
    case PROBE_READINESS:
    case PROBE_KIND_NR:
        break;
    }
    return true;
}

int64_t probe_first_ms(const struct probe_target *t, const struct now *now, const struct now *began, uint64_t spread)
{
    int64_t now_ms = now->boot_ns / NS_PER_MS;
    int64_t began_ms = began->boot_ns / NS_PER_MS;
    int64_t ran_ms = (now->boot_ns - t->started_boot_ns) / NS_PER_MS;
    int64_t wait_ms = t->probe->initial_delay_seconds * INT64_C(1000);

    wait_ms = ran_ms < wait_ms ? wait_ms - ran_ms : 0;
    if (wait_ms == 0 && t->started_boot_ns < began->boot_ns && now_ms - began_ms < period_ms(t->probe))
        wait_ms = (int64_t)(spread % (uint64_t)period_ms(t->probe));
    return now_ms + wait_ms;
}

/* A kubelet's other probes tick from the pod's admission, and their first tick finds no container. */
int64_t probe_command_first_ms(const struct probe_target *t)
{
    const int64_t started_ms = t->started_boot_ns / NS_PER_MS;
    const int64_t delay_ms = t->probe->initial_delay_seconds * INT64_C(1000);
    const int64_t tick_ms = period_ms(t->probe);

    if (!t->probe->exec)
        return 0;
    if (t->kind == PROBE_READINESS && delay_ms <= KUBELET_SECOND_SYNC_MS)
        return started_ms + KUBELET_FIRST_SYNC_MS;
    if (delay_ms <= tick_ms)
        return started_ms + tick_ms;
    return started_ms + (delay_ms + tick_ms - 1) / tick_ms * tick_ms; /* the first tick after the delay */
}

/* The last try tolerates short stalls, so that a container that hangs on a busy node still fails its probe. */
bool probe_timeout_is_from_stall(int64_t timeout_ms, int64_t duration_ms, int64_t stalled_ms, bool is_last_try)
{
    if (duration_ms < timeout_ms || duration_ms - stalled_ms >= timeout_ms + STALL_MIN_MS)
        return false;
    return stalled_ms >= (is_last_try ? timeout_ms / 2 : STALL_MIN_MS);
}

int64_t probe_next_ms(const struct k8s_probe *probe, int64_t due_ms, int64_t now_ms, bool settled)
{
    int64_t period = period_ms(probe);
    int64_t passed = (now_ms - due_ms) / period;
    int64_t next_ms = due_ms + (passed > 1 ? passed : 1) * period;

    return settled ? (next_ms + TOGETHER_MS - 1) / TOGETHER_MS * TOGETHER_MS : next_ms;
}

/* ---- one probe ---- */

static void probed_pod_count_check(struct probed_pod *pod, bool starts)
{
    const struct probes *all = pod->all;
    const size_t others = starts ? pod->checks++ : --pod->checks;

    if (!others && all->listener && all->on_probing)
        all->on_probing(all->listener_user, k8s_object_metadata(pod->object)->uid, starts);
}

static int64_t probe_timeout_ms(const struct k8s_probe *probe)
{
    return (probe->timeout_seconds > 0 ? probe->timeout_seconds : 1) * INT64_C(1000);
}

/* A probe that has a verdict in the record has passed before, under an earlier agent. */
static void probe_begin_early_checks(struct probe *p)
{
    const struct probes *all = p->pod->all;
    const struct probe_target *t = &p->target;

    if (!all->allows_early_checks || t->kind == PROBE_LIVENESS || t->verdict != PROBE_UNDECIDED)
        return;

    p->early.are_on = true;
    p->early.type = t->probe->exec ? EARLY_CHECK_EXEC : EARLY_CHECK_NETWORK;
    p->early.timeout_ms = probe_timeout_ms(t->probe);
    p->early.since_ms = p->due_ms;
    /* A restart of the agent must not make the checks of a container that is never ready frequent again. */
    if (t->started_boot_ns < all->began.boot_ns)
        p->early.since_ms = t->started_boot_ns / NS_PER_MS + t->probe->initial_delay_seconds * INT64_C(1000);
}

static void probe_cancel_early_check(struct probe *p)
{
    if (!p->early_check.check)
        return;
    check_cancel(TAKE_PTR(p->early_check.check));
    probed_pod_count_check(p->pod, false);
}

static void probe_end_early_checks(struct probe *p)
{
    probe_cancel_early_check(p);
    early_checks_end(&p->early);
    port_watch_end(&p->port_watch);
    loop_timer_stop(&p->port_timer);
}

static struct probe *probe_free(struct probe *p)
{
    probe_end_early_checks(p);
    if (p->regular_check.check) {
        check_cancel(p->regular_check.check);
        stall_meter_release(&p->pod->all->stalls);
        probed_pod_count_check(p->pod, false);
    }
    loop_timer_stop(&p->timer);
    list_remove(&p->node);
    free((char *)(uintptr_t)p->target.id);
    free((char *)(uintptr_t)p->target.address);
    free(p);
    return NULL;
}

/* word: with the kind of the probe in front, then detail, unless that is NULL, then text. */
static void probe_event(struct probe *p, enum pod_reason reason_id, const char *detail, const char *text)
{
    struct pod_cluster *cluster = p->pod->all->cluster;
    const struct k8s_pod *pod = K8S_OBJECT_AS(p->pod->object, k8s_pod);
    AUTO(arena_unref) struct arena *arena = arena_new(EVENT_BYTES);
    struct pod_events events = { .arena = arena };
    struct container_ref c;

    if (!containers_find(pod, p->target.spec->name, &c))
        return;
    if (detail)
        pod_events_add(&events, c.spec->name, container_traits(c.kind)->list, reason_id, kind_names[p->target.kind],
                       detail, text);
    else
        pod_events_add(&events, c.spec->name, container_traits(c.kind)->list, reason_id, kind_names[p->target.kind],
                       text);
    for (size_t i = 0; i < events.len; i++)
        cluster->ops->event(cluster, pod, &events.items[i]);
    pod_events_done(&events);
}

static void probe_judge(struct probe *p, bool good)
{
    const struct probes *all = p->pod->all;
    enum probe_verdict verdict = probe_count(&p->tally, p->target.probe, good), old = p->target.verdict;

    if (verdict == PROBE_UNDECIDED)
        return;
    p->target.verdict = verdict;
    if (probe_verdicts_differ(p->target.kind, old, verdict) && all->listener)
        all->listener(all->listener_user, k8s_object_metadata(p->pod->object)->uid, p->target.spec->name,
                      p->target.attempt, p->target.kind, verdict);
}

static void probe_record(struct probe *p, enum check_answer answer, const char *text)
{
    p->results[answer >= CHECK_BROKEN ? RESULT_UNKNOWN : answer == CHECK_BAD ? RESULT_FAILED : RESULT_SUCCESSFUL]++;
    if (answer == CHECK_WARNING)
        probe_event(p, REASON_PROBE_WARNING, NULL, text);
    else if (answer == CHECK_BAD)
        probe_event(p, REASON_PROBE_FAILED, NULL, text);
    else if (answer >= CHECK_BROKEN)
        probe_event(p, REASON_PROBE_ERRORED, answer == CHECK_BROKEN ? "failure" : "unknown", text);
    if (answer < CHECK_BROKEN)
        probe_judge(p, answer != CHECK_BAD);
}

/* Starts the timer for the regular check at due_ms, or for an early one before it. */
static void probe_schedule(struct probe *p)
{
    const int64_t now_ms = clock_boot_ms();

    if (p->regular_check.check || p->is_held)
        return;

    /* The regular check waits for an early one that can still succeed. A command ends at its timeout. */
    if (p->early_check.check) {
        const int64_t overdue_ms = p->early_check.began_ms + p->early.timeout_ms + 1;

        p->timer_is_early = false;
        if (p->early.type == EARLY_CHECK_NETWORK)
            loop_timer_start(&p->timer, max_i64(p->due_ms, overdue_ms) - now_ms);
        return;
    }

    p->early.port_is_closed = p->port_watch.was_closed && !port_watch_is_over(&p->port_watch);
    const int64_t pause_ms = early_checks_plan_next(&p->early, &p->pod->all->early_counts, p->due_ms, now_ms);
    p->timer_is_early = pause_ms >= 0;
    loop_timer_start(&p->timer, p->timer_is_early ? pause_ms : p->due_ms - now_ms);
}

static bool answer_is_success(enum check_answer answer)
{
    return answer == CHECK_GOOD || answer == CHECK_WARNING;
}

/* With early checks, the first regular check of a readiness probe is one of them in effect. */
static bool probe_ignores_failure(const struct probe *p)
{
    return !p->has_result && (p->early.are_on || !probe_failure_counts(p->target.kind, true));
}

/* Counts the result of a regular check or the success of an early one, and plans the next period. */
static void probe_complete_period(struct probe *p, enum check_answer answer, const char *text, int64_t began_ms)
{
    const bool has_succeeded = answer_is_success(answer);

    /* The periods count from the first success, so the next one is a period apart. That may also be the success of a
     * regular check, which a slow early one has delayed. */
    if (p->early.are_on && has_succeeded)
        p->due_ms = began_ms;

    if (answer != CHECK_BAD || !probe_ignores_failure(p))
        probe_record(p, answer, text);

    /* Early checks may never run this command, so it also gets the kubelet's second check. */
    const int64_t second_sync_ms = p->target.started_boot_ns / NS_PER_MS + KUBELET_SECOND_SYNC_MS;
    const bool is_readiness_command = p->target.kind == PROBE_READINESS && p->target.probe->exec;
    if (answer == CHECK_BAD && is_readiness_command && p->due_ms < second_sync_ms) {
        p->due_ms = second_sync_ms;
        probe_schedule(p);
        return;
    }
    if (answer < CHECK_BROKEN)
        p->has_result = true;

    const bool goes_on = probe_goes_on(p->target.kind, p->target.verdict);
    if (has_succeeded || !goes_on)
        probe_end_early_checks(p);
    if (!goes_on) {
        loop_timer_stop(&p->timer);
        return;
    }
    p->due_ms = probe_next_ms(p->target.probe, p->due_ms, clock_boot_ms(),
                              answer == CHECK_GOOD && p->target.verdict == PROBE_PASSED);
    probe_schedule(p);
}

static struct check_question probe_question(const struct probe *p)
{
    const struct probe_target *t = &p->target;

    return (struct check_question){
        .exec = t->probe->exec,
        .http_get = t->probe->http_get,
        .tcp_socket = t->probe->tcp_socket,
        .grpc = t->probe->grpc,
        .container = t->spec,
        .id = t->id,
        .address = t->address,
        .owner = subject_of(k8s_object_metadata(p->pod->object)->uid),
        .timeout_ms = probe_timeout_ms(t->probe),
    };
}

/* ---- regular checks ---- */

static void probe_on_regular_result(void *user, enum check_answer answer, const char *text);

static void probe_try_regular_check(struct probe *p)
{
    struct probes *all = p->pod->all;
    struct check_question question = probe_question(p);

    question.failure_is_ignored = probe_ignores_failure(p);
    stall_meter_acquire(&all->stalls);
    p->stalled_ms = stall_meter_read_ms(&all->stalls);
    p->regular_check.began_ms = clock_boot_ms();
    p->regular_check.check = check_start(all->checks, &question, probe_on_regular_result, p);
}

static void probe_on_regular_result(void *user, enum check_answer answer, const char *text)
{
    struct probe *p = user;
    struct stall_meter *stalls = &p->pod->all->stalls;
    const int64_t stalled_ms = stall_meter_read_ms(stalls) - p->stalled_ms;
    const int64_t duration_ms = clock_boot_ms() - p->regular_check.began_ms;
    const int64_t timeout_ms = probe_timeout_ms(p->target.probe);
    const bool is_last_try = p->tries + 1 >= TRIES;

    p->regular_check.check = NULL;
    stall_meter_release(stalls);
    if (answer == CHECK_BAD && probe_timeout_is_from_stall(timeout_ms, duration_ms, stalled_ms, is_last_try)) {
        answer = CHECK_SHORTAGE;
        text = "the node was stalled during the check";
    }
    if (answer >= CHECK_BROKEN && !is_last_try) {
        p->tries++;
        probe_try_regular_check(p);
        return;
    }
    p->tries = 0;
    p->is_failing = answer == CHECK_BAD;
    probed_pod_count_check(p->pod, false);

    if (p->early.type == EARLY_CHECK_EXEC)
        p->early.duration_ms = duration_ms;
    /* The server has dealt with a later connection, so an open early request is in its backlog no more. */
    if (answer < CHECK_BROKEN && duration_ms < timeout_ms)
        probe_cancel_early_check(p);
    probe_complete_period(p, answer, text, p->regular_check.began_ms);
}

/* ---- early checks ---- */

static enum early_check_result probe_early_result(const struct probe *p, enum check_answer answer)
{
    if (answer_is_success(answer))
        return EARLY_CHECK_PASSED;
    if (p->trace.is_throttled)
        return EARLY_CHECK_THROTTLED;
    if (p->trace.has_connected || p->early.type == EARLY_CHECK_EXEC)
        return EARLY_CHECK_FAILED;
    return EARLY_CHECK_UNREACHED;
}

static void probe_on_early_result(void *user, enum check_answer answer, const char *text)
{
    struct probe *p = user;
    const int64_t began_ms = p->early_check.began_ms;

    p->early_check.check = NULL;
    p->is_failing = answer == CHECK_BAD;
    probed_pod_count_check(p->pod, false);

    const bool has_succeeded = early_checks_record(&p->early, probe_early_result(p, answer), began_ms, clock_boot_ms());
    if (has_succeeded) {
        p->forestalled_ms = p->due_ms;
        probe_complete_period(p, answer, text, began_ms);
        return;
    }
    if (!p->early.are_on)
        probe_end_early_checks(p);
    probe_schedule(p);
}

static void probe_start_early_check(struct probe *p)
{
    struct check_question question = probe_question(p);

    question.failure_is_ignored = true;
    question.fails_fast = true;
    question.response_wait_ms = EARLY_CHECK_RESPONSE_WAIT_MS;
    question.trace = &p->trace;
    p->trace = (struct check_trace){ .has_connected = false };

    /* This takes the place of the first regular check, whose failure would not count either. */
    if (!p->has_result)
        p->due_ms = probe_next_ms(p->target.probe, p->due_ms, clock_boot_ms(), false);
    p->has_result = true;

    probed_pod_count_check(p->pod, true);
    p->early_check.began_ms = clock_boot_ms();
    p->early_check.check = check_start(p->pod->all->checks, &question, probe_on_early_result, p);
    probe_schedule(p);
}

static void probe_schedule_port_lookup(struct probe *p)
{
    const size_t watched_ports = p->pod->all->port_watches.open_handles;
    const int64_t wait_ms = early_checks_port_wait_ms(&p->early, watched_ports, clock_boot_ms());

    if (wait_ms < 0)
        port_watch_end(&p->port_watch);
    if (early_checks_port_wait_is_gap(wait_ms, watched_ports))
        p->port_watch.was_closed = false;
    if (!port_watch_is_over(&p->port_watch))
        loop_timer_start(&p->port_timer, wait_ms);
}

/* Returns true if the container listens. Otherwise further lookups follow. */
static bool probe_look_up_port(struct probe *p)
{
    if (port_watch_look_up(&p->port_watch, k8s_object_metadata(p->pod->object)->uid, p->target.address))
        return true;
    p->early.port_is_open = false;
    probe_schedule_port_lookup(p);
    return false;
}

static void probe_on_port_timer(struct loop_timer *t)
{
    struct probe *p = container_of(t, struct probe, port_timer);
    const struct probes *all = p->pod->all;
    const int64_t now_ms = clock_boot_ms();

    if (!probe_look_up_port(p))
        return;

    const bool was_closed = TAKE(p->port_watch.was_closed, false);
    const bool is_news = was_closed || !early_check_is_late(now_ms - p->early.since_ms);
    if (is_news && all->listener && all->on_listening)
        all->on_listening(all->listener_user, k8s_object_metadata(p->pod->object)->uid, p->target.spec->name);
    if (p->early.type == EARLY_CHECK_NETWORK) /* A command needs a lookup before each of its early checks. */
        port_watch_end(&p->port_watch);
    if (early_checks_record_open_port(&p->early, was_closed, now_ms))
        probe_schedule(p);
}

static void probe_on_early_due(struct probe *p)
{
    const bool may_run = p->early.type == EARLY_CHECK_NETWORK || probe_look_up_port(p);

    if (may_run)
        probe_start_early_check(p);
    else
        probe_schedule(p);
}

/* ---- the start of a probe and of its checks ---- */

static void probe_on_due(struct loop_timer *t)
{
    struct probe *p = container_of(t, struct probe, timer);

    p->is_held = p->pod->is_paused;
    if (p->is_held)
        return;

    /* A first request, whose failure would not count, stays open like an early one. */
    const bool is_first_request = p->early.are_on && p->early.type == EARLY_CHECK_NETWORK && !p->has_result;
    if (p->timer_is_early || is_first_request) {
        probe_on_early_due(p);
        return;
    }
    probed_pod_count_check(p->pod, true);
    probe_try_regular_check(p);
}

static void probe_delay_first_command(struct probe *p)
{
    const int64_t first_ms = probe_command_first_ms(&p->target);

    if (first_ms <= p->due_ms)
        return;
    p->due_ms = first_ms;
    /* The program has then had the whole period that an ignored first failure would give it. */
    if (p->target.kind != PROBE_READINESS && p->target.probe->initial_delay_seconds == 0)
        p->has_result = true;
}

static struct probe *probe_new(struct probed_pod *pod, const struct probe_target *target, int64_t not_before_ms)
{
    struct probe *p = NEW(struct probe);
    struct now now = clock_now();
    AUTO(free)
    char *name = xasprintf("%s/%s/%d", k8s_object_metadata(pod->object)->uid, target->spec->name, target->kind);

    p->pod = pod;
    p->target = *target;
    p->target.id = xstrdup(target->id);
    p->target.address = NULL;
    loop_timer_init(&p->timer, pod->all->loop, "probe", probe_on_due);
    loop_timer_init(&p->port_timer, pod->all->loop, "port of a probe", probe_on_port_timer);
    list_push_back(&pod->probes, &p->node);
    p->due_ms = probe_first_ms(target, &now, &pod->all->began, str_hash(name, strlen(name)));
    p->due_ms = max_i64(p->due_ms, not_before_ms);
    probe_begin_early_checks(p);
    probe_delay_first_command(p);
    port_watch_begin(&p->port_watch, &pod->all->port_watches, K8S_OBJECT_AS(pod->object, k8s_pod), target);
    probe_schedule_port_lookup(p);
    if (probe_goes_on(target->kind, target->verdict))
        probe_schedule(p); /* A new agent postpones the first regular check, so early ones may precede it. */
    return p;
}

/* ---- the probes of a pod ---- */

static struct probed_pod *probed_pod_free(struct probed_pod *pod)
{
    struct probe *p;

    list_each(p, &pod->probes, struct probe, node)
        probe_free(p);
    k8s_object_unref(pod->object);
    free(pod);
    return NULL;
}

/* An early success of the startup probe must not bring a restart nearer. The liveness probe therefore waits until the
 * regular check that would have enabled it. Returns 0 for the other kinds. */
static int64_t probe_not_before_ms(const struct map existing[PROBE_KIND_NR], const struct probe_target *t)
{
    const struct probe *startup = map_get(&existing[PROBE_STARTUP], t->spec->name);

    if (t->kind != PROBE_LIVENESS || !startup || startup->target.attempt != t->attempt)
        return 0;
    return startup->forestalled_ms;
}

/* existing has the pod's probes by their container's name, for each kind. */
static void probed_pod_take(struct probed_pod *pod, const struct map existing[PROBE_KIND_NR],
                            const struct probe_target *t)
{
    struct probe *p = map_get(&existing[t->kind], t->spec->name);

    if (!p || p->target.attempt != t->attempt)
        p = probe_new(pod, t, probe_not_before_ms(existing, t));
    if (!str_eq(p->target.address, t->address)) {
        free((char *)(uintptr_t)p->target.address);
        p->target.address = xstrdup(t->address);
    }
    /* A new agent can find a later verdict in the pod's status. */
    if (t->kind == PROBE_READINESS && probe_verdicts_differ(t->kind, p->target.verdict, t->verdict))
        p->target.verdict = t->verdict;
    p->target.spec = t->spec;
    p->target.probe = t->probe;
    p->wanted = true;
}

void probes_set(struct probes *all, struct k8s_object *object, const struct probe_target *targets, size_t len)
{
    const char *uid = k8s_object_metadata(object)->uid;
    struct probed_pod *pod = map_get(&all->pods, uid);
    struct map existing[PROBE_KIND_NR] = { MAP_INIT };
    struct k8s_object *old;
    struct probe *p;

    if (!pod && len == 0)
        return;
    if (!pod) {
        pod = NEW(struct probed_pod);
        pod->all = all;
        list_init(&pod->probes);
        (void)map_put(&all->pods, uid, pod);
    }
    old = pod->object;
    pod->object = k8s_object_ref(object);
    list_each(p, &pod->probes, struct probe, node)
        (void)map_put(&existing[p->target.kind], p->target.spec->name, p);
    for (size_t i = 0; i < len; i++)
        probed_pod_take(pod, existing, &targets[i]);
    for (size_t i = 0; i < PROBE_KIND_NR; i++)
        map_done(&existing[i]);
    list_each(p, &pod->probes, struct probe, node) {
        if (!p->wanted)
            probe_free(p);
        else
            p->wanted = false;
    }
    k8s_object_unref(old); /* probes that were dropped pointed into it */
    if (len == 0) {
        (void)map_remove(&all->pods, uid);
        probed_pod_free(pod);
    }
}

void probes_pause(struct probes *all, const char *uid, bool is_paused)
{
    struct probed_pod *pod = map_get(&all->pods, uid);
    struct probe *p;

    if (!pod)
        return;
    pod->is_paused = is_paused;
    list_each(p, &pod->probes, struct probe, node)
        if (!is_paused && TAKE(p->is_held, false)) {
            if (p->due_ms < clock_boot_ms())
                p->due_ms = clock_boot_ms();
            loop_timer_start(&p->timer, 0);
        }
}

bool probes_are_failing(const struct probes *all, const char *uid)
{
    struct probed_pod *pod = map_get(&all->pods, uid);
    struct probe *p;

    if (!pod)
        return false;
    list_each(p, &pod->probes, struct probe, node)
        if (p->is_failing)
            return true;
    return false;
}

/* ---- all of them ---- */

static void probes_forget(struct probes *all)
{
    const char *uid;
    void *pod;

    for (size_t i = 0; map_next(&all->pods, &i, &uid, &pod);)
        probed_pod_free(pod);
    map_done(&all->pods);
    all->pods = (struct map)MAP_INIT;
}

void probes_listen(struct probes *all, pod_probed_fn fn, void *user)
{
    all->listener = fn;
    all->listener_user = user;
    if (!fn)
        probes_forget(all); /* the checks may be freed next */
}

void probes_enable_early_checks(struct probes *all)
{
    all->allows_early_checks = true;
}

void probes_watch_ports(struct probes *all, struct port_lookups *lookups)
{
    all->port_watches.lookups = lookups;
}

void probes_on_listening(struct probes *all, pod_listening_fn fn)
{
    all->on_listening = fn;
}

void probes_on_probing(struct probes *all, pod_probing_fn fn)
{
    all->on_probing = fn;
}

void probes_metrics(const struct probes *all, struct buf *out)
{
    static const char *const names[RESULT_NR] = { "successful", "failed", "unknown" };
    const char *uid;
    void *value;
    struct probe *p;

    buf_puts(out, "# HELP prober_probe_total Number of probe results for each container.\n"
                  "# TYPE prober_probe_total counter\n");
    for (size_t i = 0; map_next(&all->pods, &i, &uid, &value);)
        list_each(p, &((struct probed_pod *)value)->probes, struct probe, node) {
            const struct k8s_object_meta *pod = k8s_object_metadata(p->pod->object);
            for (size_t r = 0; r < RESULT_NR; r++)
                if (p->results[r]) {
                    metric_series(out, "prober_probe_total", "container", p->target.spec->name, "namespace",
                                  pod->namespace, "pod", pod->name, "pod_uid", pod->uid, "probe_type",
                                  kind_names[p->target.kind], "result", names[r]);
                    buf_printf(out, " %" PRIu64 "\n", p->results[r]);
                }
        }
}

struct probes *probes_new(struct loop *loop, struct checks *checks, struct pod_cluster *cluster)
{
    struct probes *p = NEW(struct probes);

    p->loop = loop;
    p->checks = checks;
    p->cluster = cluster;
    p->began = clock_now();
    stall_meter_init(&p->stalls, loop);
    return p;
}

struct probes *probes_free(struct probes *p)
{
    if (!p)
        return NULL;
    probes_forget(p);
    free(p);
    return NULL;
}
