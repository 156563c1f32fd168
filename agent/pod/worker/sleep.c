/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sleep.c - applies the steps of decide/sleep.h, one at a time.
 *
 * The pod's actions do not wait for them, because the runtime wakes a pod for each operation that needs it.
 */
#include "decide/sleep.h"

#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "translate/translate.h"
#include "worker/events.h"
#include "worker/observe.h"
#include "worker/sleep.h"
#include "worker/task.h"

enum { SAMPLE_DEADLINE_MS = 10000, BUSY_FREEZES_REPORTED = 10 };

struct metric pods_sleeps = METRIC_COUNTER(""), pods_wakeups = METRIC_COUNTER("cause");

struct worker_sleep {
    struct sleep_history history;
    int64_t after_ms; /* 0 if the pod requests no sleep, or cannot have it */
    enum sleep_act in_flight;
    uint64_t busy_freezes; /* attempts since the last sleep that the runtime has found too early */
    bool pauses_probes;
    bool is_wasm;     /* Its only container is WebAssembly. A handler sleeps by itself, without a freeze. */
    uint64_t warning; /* See worker_warning_is_new(). */
};

static struct worker_sleep *worker_need_sleep(struct pod_worker *w)
{
    if (!w->sleep) {
        w->sleep = NEW(struct worker_sleep);
        w->sleep->history.is_probing = w->is_probing;
    }
    return w->sleep;
}

/* ---- The request ---- */

static void sleep_refuse(struct pod_worker *w, const char *cause)
{
    worker_need_sleep(w)->after_ms = 0;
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
    const int64_t after_ms = sleep_after_ms(&pod->metadata, class ? k8s_object_metadata(class) : NULL, &err);
    const bool is_wasm = class && pod->spec.containers.len == 1 &&
                         translate_prefers_wasm(pod, &set, providers->runtime);

    if (after_ms == 0) {
        if (w->sleep) {
            w->sleep->after_ms = 0;
            w->sleep->warning = 0;
        }
    } else if (after_ms < 0) {
        sleep_refuse(w, err.msg);
    } else if (!w->backend.runtime->sandboxes->ops->sleep || !providers->meter) {
        sleep_refuse(w, "its container runtime does not support it");
    } else if (w->pods->settings->allows_sleep) {
        worker_need_sleep(w)->after_ms = after_ms;
        w->sleep->is_wasm = is_wasm;
    } else if (!is_wasm) {
        sleep_refuse(w, "this node runs without --pod-sleep, so only WebAssembly handlers sleep");
    }
    return true;
}

/* ---- Activity ---- */

static uint64_t sleep_read_cpu(const struct pod_worker *w)
{
    struct pod_meter *meter = w->pods->providers->meter;
    const struct rt_sandbox *sandbox = w->sleep->after_ms ? worker_newest_sandbox(w) : NULL;

    return sandbox ? meter->cpu_time(meter, sandbox) : 0;
}

void worker_note_probing(struct pod_worker *w, bool is_probing)
{
    w->is_probing = is_probing;
    if (!w->sleep)
        return;
    sleep_note_probing(&w->sleep->history, is_probing, sleep_read_cpu(w), clock_boot_ns());
    if (!is_probing && w->sleep->after_ms)
        worker_dirty(w);
}

void pods_count_session(struct pods *p, const char *uid, int change)
{
    struct pod_worker *w = worker_get(p, uid);

    if (!w || w->sessions + change < 0) /* A static pod can return with the same UID during a session. */
        return;
    w->sessions += change;
    if (w->sleep) {
        sleep_note_activity(&w->sleep->history);
        worker_dirty(w);
    }
}

/* ---- Steps ---- */

static void sleep_log_awake(const struct pod_worker *w, const char *reason)
{
    log_debug("pod", "not idle", "pod=%s/%s why=" LOG_Q, w->record->namespace_, w->record->name, LOG_QUOTE(reason));
}

static void sleep_end_step(struct pod_worker *w, const struct err *err, const struct rt_activity *activity)
{
    struct worker_sleep *s = w->sleep;
    const enum sleep_act act = s->in_flight;

    s->in_flight = SLEEP_NONE;
    if (!err && act == SLEEP_SAMPLE) {
        if (sleep_note_sample(&s->history, activity->had_traffic, sleep_read_cpu(w), clock_boot_ns()))
            sleep_log_awake(w, activity->had_traffic ? "traffic" : "CPU usage");
        return;
    }
    sleep_note_activity(&s->history);
    if (!err && act == SLEEP_FREEZE) {
        metric_count(&pods_sleeps, "");
        s->warning = s->busy_freezes = 0;
    }
    if (!err)
        return;
    if (err->code == -EBUSY && act == SLEEP_FREEZE) {
        sleep_log_awake(w, err->msg);
        s->busy_freezes++;
        if (s->busy_freezes == BUSY_FREEZES_REPORTED)
            worker_event(w, REASON_SLEEP_FAILED, err->msg);
        return;
    }
    sleep_note_failure(&s->history, clock_boot_ns());
    if (err->code == -ENOTSUP && s->is_wasm)
        s->after_ms = 0;
    else if (err->code == -ENOTSUP)
        sleep_refuse(w, err->msg);
    else if (!w->has_ended && worker_warning_is_new(&s->warning, err->msg))
        worker_event(w, REASON_SLEEP_FAILED, err->msg);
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

static void sleep_start_step(struct pod_worker *w, enum sleep_act act, const char *id)
{
    struct rt_sandboxes *sandboxes = w->backend.runtime->sandboxes;
    struct rt_call call = { .done = sleep_on_step_done, .user = pod_task_new(w, sizeof(struct pod_task), NULL) };

    w->sleep->in_flight = act;
    if (act == SLEEP_SAMPLE) {
        call.deadline_ms = SAMPLE_DEADLINE_MS;
        (void)sandboxes->ops->activity(sandboxes, id, &call);
    } else if (act == SLEEP_FREEZE) {
        effect("sleep");
        (void)(sandboxes->ops->sleep)(sandboxes, id, w->sleep->after_ms, &call);
    } else {
        effect("wake");
        (void)sandboxes->ops->wake(sandboxes, id, &call);
    }
}

/* What a restarted agent does not know yet is no reason to wake a pod. A failing probe must reach its threshold. */
static bool worker_must_be_awake(const struct pod_worker *w, const struct pod_observed *observed)
{
    if (!w->pods->settings->allows_sleep)
        return true;
    if (w->sleep_request_is_read && !w->sleep->after_ms)
        return true; /* The pod no longer requests sleep. */
    if (w->sessions > 0 || w->boost.in_flight)
        return true;
    if (probes_are_failing(w->pods->providers->probes, w->record->uid))
        return true;
    return observed->listed && !sleep_pod_is_settled(worker_pod(w), w->record, observed);
}

int64_t worker_reconcile_sleep(struct pod_worker *w, const struct pod_observed *observed, const struct now *now)
{
    const struct rt_sandbox *sandbox = worker_newest_sandbox(w);
    const char *id = sandbox && sandbox->state == RT_SANDBOX_READY ? sandbox->id : NULL;
    const bool is_asleep = id && sandbox->is_asleep;

    if (!id) /* The next sandbox may have another backend. */
        w->sleep_request_is_read = false;
    else if (w->object && !w->sleep_request_is_read)
        w->sleep_request_is_read = sleep_read_request(w, observed);
    if (!w->sleep && !is_asleep)
        return 0;
    struct worker_sleep *s = worker_need_sleep(w);
    const struct sleep_input in = {
        .after_ms = observed->listed && w->sleep_request_is_read ? s->after_ms : 0,
        .must_be_awake = !id || worker_must_be_awake(w, observed),
        .in_flight = s->in_flight,
        .now_boot_ns = now->boot_ns,
    };

    sleep_note_state(&s->history, is_asleep, now->boot_ns);
    if (in.must_be_awake)
        sleep_note_activity(&s->history);
    const struct sleep_step step = sleep_next_step(&s->history, &in);

    w->record->live.shows_sleep = s->history.is_shown;
    s->pauses_probes = step.pauses_probes;
    if (step.act != SLEEP_NONE)
        sleep_start_step(w, step.act, id);
    return step.next_boot_ns;
}

void worker_pause_probes(const struct pod_worker *w)
{
    if (w->sleep)
        probes_pause(w->pods->providers->probes, w->record->uid, w->sleep->pauses_probes);
}

int64_t worker_asleep_since(const struct pod_worker *w)
{
    return w->sleep ? w->sleep->history.asleep_boot_ns : 0;
}
