/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sleep.c - applies the steps of decide/sleep.h, one at a time.
 *
 * The pod's actions do not wait for them, because the runtime wakes a pod for each operation that needs it.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "sleep_private.h"
#include "translate/translate.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/task.h"

enum { SAMPLE_DEADLINE_MS = 10000 };

struct metric pods_sleeps = METRIC_COUNTER(""), pods_wakeups = METRIC_COUNTER("cause");
struct metric pods_thaws = METRIC_COUNTER("cause");

/* The stored condition tells a restarted agent that a pod is asleep although it is not frozen. */
static struct worker_sleep *worker_need_sleep(struct pod_worker *w)
{
    if (w->sleep)
        return w->sleep;
    const struct condition_record *shown = pod_record_condition(w->record, SLEEP_CONDITION);

    w->sleep = NEW(struct worker_sleep);
    w->sleep->history.is_probing = w->is_probing;
    if (shown && str_eq(shown->status, "True"))
        sleep_restore(&w->sleep->history, clock_boot_ns());
    return w->sleep;
}

/* ---- The addresses of sleeping pods ---- */

static void sleep_forget_addresses(struct pod_worker *w)
{
    struct map *all = &w->pods->asleep_by_address;

    for (char **address = w->sleep->addresses; address && *address; address++)
        if (map_get(all, *address) == w)
            (void)map_remove(all, *address);
    w->sleep->addresses = strv_free(w->sleep->addresses);
}

static void sleep_index_addresses(struct pod_worker *w, const struct rt_sandbox *sandbox)
{
    struct worker_sleep *s = w->sleep;

    if (!sandbox || !s->history.asleep_boot_ns) {
        sleep_forget_addresses(w);
        return;
    }
    if (s->addresses)
        return;
    s->addresses = strv_new();
    for (size_t i = 0; i < sandbox->ips.len; i++) {
        strv_push(&s->addresses, sandbox->ips.items[i]);
        (void)map_put(&w->pods->asleep_by_address, sandbox->ips.items[i], w);
    }
}

/* A pod that is asleep has no users, so what it sends comes from its probes or its timers. */
static const struct ip_endpoint *sleep_find_user(const struct pod_worker *w, const struct rt_activity *activity)
{
    for (size_t i = 0; i < activity->flows_len && i < RT_ACTIVITY_FLOWS; i++)
        if (!map_get(&w->pods->asleep_by_address, IP_ADDRESS_TEXT(&activity->flows[i].address)))
            return &activity->flows[i];
    return NULL;
}

void worker_free_sleep(struct pod_worker *w)
{
    if (!w->sleep)
        return;
    sleep_forget_addresses(w);
    w->record->live.why_awake = NULL;
    free(w->sleep->refusal);
    free(w->sleep->obstacle);
    free(TAKE_PTR(w->sleep));
}

/* ---- The request ---- */

static void sleep_set_text(char **text, const char *value)
{
    free(*text);
    *text = xstrdup(value);
}

static void sleep_refuse(struct pod_worker *w, const char *cause)
{
    worker_need_sleep(w)->request.after_ms = 0;
    sleep_set_text(&w->sleep->refusal, cause);
    if (worker_warning_is_new(&w->sleep->warning, cause))
        worker_event(w, REASON_SLEEP_REFUSED, cause);
}

/* Returns false if the pod's RuntimeClass is not known yet. */
static bool sleep_read_request(struct pod_worker *w, const struct pod_observed *observed)
{
    const struct pod_providers *providers = w->pods->providers;
    const struct k8s_pod *pod = worker_pod(w);
    AUTO(references_done) struct references wanted = { .len = 0 };
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    const struct k8s_object *class = NULL;
    struct err err = ERR_INIT;

    if (!str_empty(pod->spec.runtime_class_name)) {
        references_of_sandbox(&wanted, pod);
        if (observed->dependencies.refs < REFS_CLASS ||
            (providers->refs->ops->get(providers->refs, w->object, &wanted, &set, &err) < 0 &&
             !json_map_get(&pod->metadata.annotations, SLEEP_ANNOTATION)))
            return false;
        err_clear(&err);
        class = fetched_get(&set, REFERENCE_RUNTIME_CLASS, pod->spec.runtime_class_name);
    }
    struct sleep_request request;
    const int r = sleep_request_parse(pod, class ? k8s_object_metadata(class) : NULL, &request, &err);
    const bool is_wasm = class && pod->spec.containers.len == 1 &&
                         translate_prefers_wasm(pod, &set, providers->runtime);

    if (w->sleep)
        sleep_set_text(&w->sleep->refusal, NULL);
    if (r < 0) {
        sleep_refuse(w, err.msg);
    } else if (request.after_ms == 0) {
        if (w->sleep) {
            w->sleep->request.after_ms = 0;
            w->sleep->warning = 0;
        }
    } else if (!w->backend.runtime->sandboxes->ops->sleep || !providers->meter) {
        sleep_refuse(w, "its container runtime does not support it");
    } else if (w->pods->settings->allows_sleep) {
        worker_need_sleep(w)->request = request;
        w->sleep->cannot_freeze = false;
        w->sleep->history.refreeze_boot_ns = 0;
        w->sleep->is_wasm = is_wasm;
    } else if (!is_wasm) {
        sleep_refuse(w, "this node runs without --pod-sleep, so only WebAssembly handlers sleep");
    }
    return true;
}

void sleep_update_request(struct pod_worker *w, const struct pod_observed *observed)
{
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);

    if (!sandbox || sandbox->state != RT_SANDBOX_READY) /* The next sandbox may have another backend. */
        w->sleep_request_is_read = false;
    else if (w->object && !w->sleep_request_is_read)
        w->sleep_request_is_read = sleep_read_request(w, observed);
}

/* ---- Activity ---- */

static uint64_t sleep_read_cpu(const struct pod_worker *w)
{
    struct pod_meter *meter = w->pods->providers->meter;
    const struct rt_sandbox *sandbox = w->sleep->request.after_ms ? worker_newest_sandbox(w) : NULL;

    return sandbox ? meter->cpu_time(meter, sandbox) : 0;
}

void worker_note_probing(struct pod_worker *w, bool is_probing)
{
    w->is_probing = is_probing;
    if (!w->sleep)
        return;
    sleep_note_probing(&w->sleep->history, is_probing, sleep_read_cpu(w), clock_boot_ns());
    if (!is_probing && w->sleep->request.after_ms)
        worker_dirty(w);
}

void pods_count_session(struct pods *p, const char *uid, int change)
{
    struct pod_worker *w = worker_get(p, uid);

    if (!w || w->sessions + change < 0) /* A static pod can return with the same UID during a session. */
        return;
    w->sessions += change;
    if (w->sleep) {
        sleep_note_activity(&w->sleep->history, SLEEP_BY_OPERATION, clock_boot_ns());
        worker_dirty(w);
    }
}

void worker_note_thaw(struct pod_worker *w, const char *cause)
{
    struct sleep_history *h = &worker_need_sleep(w)->history;

    metric_count(&pods_thaws, cause);
    sleep_note_thaw(h, str_eq(cause, "timer"), clock_boot_ns());
    if (str_eq(cause, "fault"))
        sleep_note_activity(h, SLEEP_BY_FAULT, clock_boot_ns());
    else if (str_eq(cause, "operation") && !w->record->resizing && h->asleep_boot_ns)
        sleep_note_activity(h, SLEEP_BY_OPERATION, clock_boot_ns());
}

void worker_note_visit(struct pod_worker *w)
{
    if (w->sleep)
        w->sleep->history.is_visited = true;
}

static void sleep_count_wakeups(struct worker_sleep *s)
{
    static const char *const causes[] = {
        [SLEEP_BY_NOTHING] = "operation",   [SLEEP_BY_TRAFFIC] = "traffic", [SLEEP_BY_CPU] = "cpu",
        [SLEEP_BY_OPERATION] = "operation", [SLEEP_BY_FAULT] = "fault",
    };

    for (; s->counted_wakeups < s->history.wakeups; s->counted_wakeups++) {
        metric_count(&pods_wakeups, causes[s->history.cause]);
        s->woke_boot_ns = clock_boot_ns();
    }
}

/* ---- Steps ---- */

static void sleep_log_awake(const struct pod_worker *w, const char *reason)
{
    log_debug("pod", "not idle", "pod=%s/%s why=" LOG_Q, w->record->namespace_, w->record->name, LOG_QUOTE(reason));
}

void sleep_measure_memory(struct pod_worker *w)
{
    struct pod_meter *meter = w->pods->providers->meter;
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);

    w->sleep->memory = sandbox && meter ? meter->memory(meter, sandbox) : (struct pod_memory){ 0, 0 };
    w->sleep->measured_boot_ns = clock_boot_ns();
}

static void sleep_end_sample(struct pod_worker *w, const struct rt_activity *activity)
{
    struct worker_sleep *s = w->sleep;
    const struct ip_endpoint *user = sleep_find_user(w, activity);

    if (s->history.asleep_boot_ns)
        sleep_measure_memory(w);
    const struct sleep_sample sample = {
        .had_user = user || activity->has_more,
        .had_packets = activity->had_packets,
        .is_incomplete = activity->is_incomplete,
        .cpu_total_ns = sleep_read_cpu(w),
        .resident_bytes = s->memory.resident_bytes,
    };
    const enum sleep_cause cause = sleep_note_sample(&s->history, s->request.after_ms, &sample, clock_boot_ns());

    if (s->history.asleep_boot_ns)
        s->memory_asleep = s->memory;
    if (cause == SLEEP_BY_TRAFFIC)
        sleep_describe_flow(user, s->traffic, sizeof(s->traffic));
    if (cause != SLEEP_BY_NOTHING)
        sleep_log_awake(w, cause == SLEEP_BY_TRAFFIC ? s->traffic : "CPU usage");
}

static void sleep_end_trim(struct pod_worker *w)
{
    struct sleep_history *h = &w->sleep->history;
    const bool was_awake = !h->asleep_boot_ns;

    sleep_note_trim(h, clock_boot_ns());
    sleep_measure_memory(w);
    w->sleep->memory_asleep = w->sleep->memory;
    if (was_awake && h->asleep_boot_ns)
        metric_count(&pods_sleeps, "");
}

static void sleep_end_busy_step(struct pod_worker *w, enum rt_sleep_verb verb, const struct err *err)
{
    struct worker_sleep *s = w->sleep;

    sleep_log_awake(w, err->msg);
    if (rt_sleep_is_freeze(verb)) {
        sleep_set_text(&s->obstacle, err->msg);
        sleep_note_refused_freeze(&s->history, s->request.after_ms, clock_boot_ns());
    } else if (verb == RT_SLEEP_TRIM && err->code == -EBUSY) {
        (void)snprintf(s->traffic, sizeof(s->traffic), "activity: %.64s", err->msg);
        sleep_note_activity(&s->history, SLEEP_BY_TRAFFIC, clock_boot_ns());
    } else {
        sleep_note_failure(&s->history, clock_boot_ns());
    }
}

static void sleep_end_failed_step(struct pod_worker *w, enum rt_sleep_verb verb, const struct err *err)
{
    struct worker_sleep *s = w->sleep;

    sleep_note_failure(&s->history, clock_boot_ns());
    if (rt_sleep_is_freeze(verb))
        sleep_set_text(&s->obstacle, err->msg);
    if (err->code == -ENOTSUP && rt_sleep_is_freeze(verb))
        s->cannot_freeze = true;
    else if (err->code == -ENOTSUP && s->is_wasm)
        s->request.after_ms = 0;
    else if (err->code == -ENOTSUP)
        sleep_refuse(w, err->msg);
    else if (!w->has_ended && worker_warning_is_new(&s->warning, err->msg))
        worker_event(w, REASON_SLEEP_FAILED, err->msg);
}

static void sleep_end_step(struct pod_worker *w, const struct err *err, const struct rt_activity *activity)
{
    const enum rt_sleep_verb verb = TAKE(w->sleep->in_flight, RT_SLEEP_NONE);
    const bool is_trim = rt_sleep_is_trim(verb);

    if (verb == RT_SLEEP_TRIM_URGENT)
        pods_request_memory_check(w->pods);

    /* A trim times out if many others are queued before it. A container's exit cancels it. */
    if (err && (err->code == -EBUSY || (is_trim && (err->code == -ETIMEDOUT || err->code == -ECANCELED))))
        sleep_end_busy_step(w, verb, err);
    else if (err)
        sleep_end_failed_step(w, verb, err);
    else if (verb == RT_SLEEP_SAMPLE)
        sleep_end_sample(w, activity);
    else if (is_trim)
        sleep_end_trim(w);
    else if (rt_sleep_is_freeze(verb))
        w->sleep->warning = 0;
}

static void sleep_on_step_done(void *user, const struct err *err, const void *result)
{
    struct pod_task *task = user;

    if (task->worker) {
        sleep_end_step(task->worker, err, result);
        worker_dirty(task->worker);
    }
    pod_task_free(task);
}

static void sleep_start_step(struct pod_worker *w, enum rt_sleep_verb verb, const char *id)
{
    struct rt_sandboxes *sandboxes = w->backend.runtime->sandboxes;
    struct rt_call call = { .done = sleep_on_step_done, .user = pod_task_new(w, sizeof(struct pod_task), NULL) };
    struct worker_sleep *s = w->sleep;

    s->in_flight = verb;
    if (rt_sleep_is_freeze(verb))
        sleep_set_text(&s->obstacle, NULL);
    if (rt_sleep_is_trim(verb) && !s->history.asleep_boot_ns) {
        sleep_measure_memory(w);
        s->awake_bytes = s->memory.resident_bytes + s->memory.swap_bytes;
    }
    if (verb == RT_SLEEP_TRIM_URGENT)
        s->must_trim = false;
    if (verb == RT_SLEEP_SAMPLE) {
        call.deadline_ms = SAMPLE_DEADLINE_MS;
        (void)sandboxes->ops->activity(sandboxes, id, &s->request.monitoring, &call);
    } else if (verb == RT_SLEEP_WAKE || verb == RT_SLEEP_THAW) {
        effect("wake");
        (void)(verb == RT_SLEEP_WAKE ? sandboxes->ops->wake : sandboxes->ops->thaw)(sandboxes, id, &call);
    } else {
        effect("sleep");
        (void)(sandboxes->ops->sleep)(sandboxes, id, verb, s->request.after_ms, &call);
    }
}

/* What a restarted agent does not know yet is no reason to wake a pod. A failing probe must reach its threshold. */
static bool worker_must_be_awake(const struct pod_worker *w, const struct pod_observed *observed)
{
    if (!w->pods->settings->allows_sleep)
        return true;
    if (w->sleep_request_is_read && !w->sleep->request.after_ms)
        return true; /* The pod no longer requests sleep. */
    if (w->sessions > 0 || w->boost.in_flight)
        return true;
    if (probes_are_failing(w->pods->providers->probes, w->record->uid))
        return true;
    return observed->listed && !sleep_pod_is_settled(worker_pod(w), w->record, observed);
}

static struct sleep_explanation worker_explain_sleep(const struct pod_worker *w)
{
    return sleep_explain(&w->sleep->history, w->sleep->refusal, w->sessions > 0, w->sleep->traffic);
}

static bool worker_requests_sleep(const struct pod_worker *w)
{
    if (!w->sleep || !w->pods->settings->allows_sleep || w->record->stop != STOP_NONE)
        return false;
    return w->sleep->request.after_ms > 0 || w->sleep->refusal;
}

static void sleep_update_condition(struct pod_worker *w, const struct now *now)
{
    struct worker_sleep *s = w->sleep;
    struct pod_live *live = &w->record->live;
    const struct sleep_explanation current = worker_explain_sleep(w);

    sleep_show(&s->shown, &current, live->shows_sleep, now->boot_ns);
    live->shows_sleep = s->history.is_shown;
    live->why_awake = worker_requests_sleep(w) ? &s->shown.explanation : NULL;
}

static enum rt_sleep_verb sleep_allowed_freeze(const struct worker_sleep *s)
{
    if (s->request.freezing == FREEZE_NEVER || s->cannot_freeze)
        return RT_SLEEP_NONE;
    return s->request.freezing == FREEZE_ALWAYS ? RT_SLEEP_FREEZE_CONNECTED : RT_SLEEP_FREEZE;
}

int64_t worker_reconcile_sleep(struct pod_worker *w, const struct pod_observed *observed, const struct now *now)
{
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    const char *id = sandbox && sandbox->state == RT_SANDBOX_READY ? sandbox->id : NULL;
    const bool is_frozen = id && sandbox->is_frozen;
    const bool is_resizing = w->record->resizing || w->record->live.in_flight[LANE_RESIZE] != ACT_NONE;

    sleep_update_request(w, observed);
    if (!w->sleep && !is_frozen)
        return 0;
    struct worker_sleep *s = worker_need_sleep(w);
    const bool awaits_stop = id && s->turn.is_for_stop && s->turn.state == TURN_AWAITED;
    const bool may_step = observed->listed && w->sleep_request_is_read && !is_resizing && !awaits_stop;

    s->can_trim = may_step && s->request.after_ms > 0 && s->history.sampled_boot_ns && !is_frozen && w->sessions == 0 &&
                  w->record->stop == STOP_NONE;
    if (!s->can_trim)
        s->must_trim = false;
    const struct sleep_input in = {
        .after_ms = may_step ? s->request.after_ms : 0,
        .freeze = sleep_allowed_freeze(s),
        .must_be_awake = !awaits_stop && (!id || worker_must_be_awake(w, observed)),
        .must_trim = s->must_trim,
        .in_flight = s->in_flight,
        .now_boot_ns = now->boot_ns,
    };

    sleep_note_state(&s->history, is_frozen, now->boot_ns);
    if (s->history.asleep_boot_ns && !s->measured_boot_ns) { /* It has fallen asleep under an earlier agent. */
        sleep_measure_memory(w);
        s->memory_asleep = s->memory;
    }
    if (in.must_be_awake)
        sleep_note_activity(&s->history, SLEEP_BY_OPERATION, clock_boot_ns());
    sleep_count_wakeups(s);
    overcommit_note_pass(w);
    sleep_index_addresses(w, id ? sandbox : NULL);
    const struct sleep_step step = sleep_next_step(&s->history, &in);

    sleep_update_condition(w, now);
    s->pauses_probes = step.pauses_probes;
    if (step.verb != RT_SLEEP_NONE)
        sleep_start_step(w, step.verb, id);
    if (awaits_stop && (!step.next_boot_ns || s->turn.rank_boot_ns < step.next_boot_ns))
        return s->turn.rank_boot_ns;
    return step.next_boot_ns;
}

void worker_pause_probes(const struct pod_worker *w)
{
    if (w->sleep)
        probes_pause(w->pods->providers->probes, w->record->uid, w->sleep->pauses_probes);
}

struct pod_sleep_view worker_sleep_view(const struct pod_worker *w)
{
    const struct worker_sleep *s = w->sleep;

    if (!s)
        return (struct pod_sleep_view){ .may_sleep = false };
    const bool is_asleep = s->history.asleep_boot_ns != 0;
    const int64_t saved_bytes = MAX(s->awake_bytes - s->memory.resident_bytes, s->memory.swap_bytes);

    return (struct pod_sleep_view){
        .may_sleep = s->request.after_ms > 0 || is_asleep,
        .is_asleep = is_asleep,
        .is_overcommitted = worker_is_overcommitted(w),
        .frozen_boot_ns = s->history.frozen_boot_ns,
        .slept_ns = sleep_total_ns(&s->history, clock_boot_ns()),
        .saved_bytes = is_asleep ? saved_bytes : 0,
        .wakeups = s->history.wakeups,
    };
}

static const char *sleep_freeze_obstacle(const struct worker_sleep *s)
{
    if (s->request.freezing == FREEZE_NEVER)
        return "its annotation or its restartPolicy forbids that";
    if (s->obstacle)
        return s->obstacle;
    return "it has received packets within its idle time, or is running its timers";
}

void pods_describe_sleep(const struct pods *p, struct buf *out)
{
    const struct pod_worker *w;

    for (size_t i = 0; (w = worker_next_active(p, &i));) {
        if (!worker_requests_sleep(w))
            continue;
        const enum sleep_stage stage = sleep_stage_of(&w->sleep->history);
        struct sleep_explanation why = worker_explain_sleep(w);

        why.message[strcspn(why.message, "\n")] = '\0'; /* It can quote an annotation. */
        buf_printf(out, "%s ", w->record->uid);
        if (stage == SLEEP_FROZEN)
            buf_puts(out, "Frozen The next packet thaws the pod\n");
        else if (stage == SLEEP_RECLAIMED)
            buf_printf(out, "Reclaimed The pod is not frozen, because %s\n", sleep_freeze_obstacle(w->sleep));
        else
            buf_printf(out, "Awake %s\n", why.message);
    }
}
