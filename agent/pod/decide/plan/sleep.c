/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/sleep.h"

#include <stdio.h>
#include <sys/param.h>

#include "base/limits.h"
#include "base/str.h"
#include "decide/plan.h"

enum {
    SAMPLES_PER_IDLE_TIME = 4,
    SAMPLE_MIN_MS = 25,
    SAMPLE_MAX_MS = 10000,
    BUSY_SAMPLES = 8, /* After so many active samples, a short idle time no longer causes frequent ones. */
    BUSY_SAMPLE_MIN_MS = 1000,
    THAW_SAMPLE_MS = 100, /* By then, the request has followed the handshake that caused the thaw. */
    QUIET_MAX_MS = 1000,  /* No probe runs for this long before a step, and after a thaw, while the pages come back. */
    RETRY_MS = 2000,
    SHOWN_BURST = 3, /* After this many sleeps, the condition shows one per interval. */
    SHOWN_INTERVAL_MS = 300000,
};

enum {
    IDLE_CPU_PERCENT = 1, /* of one core */
    IDLE_CPU_SLACK_MS = 2,
    WAKING_CPU_PERCENT = 5, /* This is higher, because a pod that is asleep also pays for its page faults. */
    WAKING_WINDOW_MS = 10000,
    SCRAPE_CPU_MS = 150, /* A sample with monitoring traffic has this much for free, up to WAKING_CPU_PERCENT. */
};

/* A freeze lasts as long as the pod has been idle before it, within these bounds. They also bound a timer's delay. */
enum { FREEZE_MIN_MS = 10000, FREEZE_MAX_MS = 300000, TIMERS_RUN_MS = 2000 };
enum { REFREEZE_MAX_MS = 300000, REFREEZE_DOUBLINGS_MAX = 16 };

/* A pod is trimmed again if it outgrows what it needed within SETTLE_MS. It may have had unusual work in that time, so
 * a large one is also trimmed periodically. */
enum { SETTLE_MS = 60000, TRIM_PERIOD_MS = 600000, GROWTH_DIVISOR = 4 };
#define GROWTH_MIN_BYTES ((int64_t)(2 * MIB))
#define LARGE_BYTES      ((int64_t)(8 * MIB))

bool sleep_pod_is_settled(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed)
{
    if (!pod || pod_stage(pod, r, observed) != STAGE_ACTIVE || !pod_record_is_ready(r))
        return false;
    if (r->restarting_all)
        return false;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = pod_record_container(r, c.spec->name);

        if (!rec || (rec->live.in_flight != ACT_NONE && rec->live.in_flight != ACT_CONTAINER_REMOVE))
            return false;
        if (container_traits(c.kind)->counts_for_ready && (!container_is_ready(&c, rec) || rec->stop != RUN_STOP_NONE))
            return false;
    }
    return true;
}

/* ---- The history ---- */

enum sleep_stage sleep_stage_of(const struct sleep_history *h)
{
    if (h->frozen_boot_ns)
        return SLEEP_FROZEN;
    return h->asleep_boot_ns ? SLEEP_RECLAIMED : SLEEP_AWAKE;
}

int64_t sleep_total_ns(const struct sleep_history *h, int64_t now_boot_ns)
{
    return h->slept_ns + (h->asleep_boot_ns ? now_boot_ns - h->asleep_boot_ns : 0);
}

static void sleep_start_window(struct sleep_history *h, int64_t now_boot_ns)
{
    h->window_boot_ns = now_boot_ns;
    h->cpu_window_ns = 0;
}

static void sleep_begin(struct sleep_history *h, int64_t now_boot_ns)
{
    if (!h->active_boot_ns)
        h->active_boot_ns = now_boot_ns;
    if (h->asleep_boot_ns)
        return;
    h->asleep_boot_ns = now_boot_ns;
    h->trimmed_boot_ns = now_boot_ns;
    h->settled_bytes = 0;
    sleep_start_window(h, now_boot_ns);
}

/* A wake-up is always shown at once. */
static void sleep_end(struct sleep_history *h, int64_t now_boot_ns)
{
    if (!h->asleep_boot_ns)
        return;
    h->slept_ns = sleep_total_ns(h, now_boot_ns);
    h->asleep_boot_ns = 0;
    h->active_samples = 0;
    h->is_shown = false;
    h->wakeups++;
}

void sleep_note_activity(struct sleep_history *h, enum sleep_cause cause, int64_t now_boot_ns)
{
    h->active_boot_ns = 0;
    h->cause = cause;
    if (!h->frozen_boot_ns)
        sleep_end(h, now_boot_ns);
}

static void sleep_note_cpu(struct sleep_history *h, uint64_t total_ns, int64_t now_boot_ns)
{
    if (!total_ns || total_ns < h->cpu_total_ns)
        sleep_note_activity(h, SLEEP_BY_FAULT, now_boot_ns);
    else if (!h->is_probing && h->cpu_total_ns)
        h->cpu_own_ns += total_ns - h->cpu_total_ns;
    h->cpu_total_ns = total_ns;
}

static uint64_t sleep_cpu_allowance_ns(int64_t duration_ns, int64_t percent)
{
    return (uint64_t)(duration_ns / 100 * percent + IDLE_CPU_SLACK_MS * NS_PER_MS);
}

/* Ends the sample's count of CPU time. Returns true if the average of the window is too high. */
static bool sleep_judge_cpu(struct sleep_history *h, int64_t after_ms, bool had_packets, int64_t now_boot_ns)
{
    const int64_t sample_ns = now_boot_ns - h->sampled_boot_ns;
    const int64_t elapsed_ns = now_boot_ns - h->window_boot_ns;
    const int64_t window_ns = (h->asleep_boot_ns ? MAX(after_ms, WAKING_WINDOW_MS) : after_ms) * NS_PER_MS;
    const int64_t percent = h->asleep_boot_ns ? WAKING_CPU_PERCENT : IDLE_CPU_PERCENT;
    const int64_t scrape_ns = MIN(SCRAPE_CPU_MS * NS_PER_MS, sample_ns / 100 * WAKING_CPU_PERCENT);
    uint64_t used_ns = TAKE(h->cpu_own_ns, 0);

    if (had_packets)
        used_ns -= MIN(used_ns, (uint64_t)scrape_ns);
    h->is_calm = used_ns <= sleep_cpu_allowance_ns(sample_ns, IDLE_CPU_PERCENT);
    h->cpu_window_ns += used_ns;
    if (h->cpu_window_ns > sleep_cpu_allowance_ns(MAX(window_ns, elapsed_ns), percent))
        return true;
    if (h->asleep_boot_ns && elapsed_ns >= window_ns)
        sleep_start_window(h, now_boot_ns);
    return false;
}

enum sleep_cause sleep_note_sample(struct sleep_history *h, int64_t after_ms, const struct sleep_sample *sample,
                                   int64_t now_boot_ns)
{
    enum sleep_cause cause = SLEEP_BY_NOTHING;

    sleep_note_cpu(h, sample->cpu_total_ns, now_boot_ns);
    const bool has_worked = sleep_judge_cpu(h, after_ms, sample->had_packets, now_boot_ns);
    if (sample->had_user)
        cause = SLEEP_BY_TRAFFIC;
    else if (has_worked && h->active_boot_ns)
        cause = SLEEP_BY_CPU;
    if (cause != SLEEP_BY_NOTHING)
        sleep_note_activity(h, cause, now_boot_ns);

    if (!h->active_boot_ns || (sample->is_incomplete && !h->asleep_boot_ns)) {
        h->active_boot_ns = now_boot_ns;
        h->active_samples++;
        sleep_start_window(h, now_boot_ns);
    }
    if (sample->had_packets || sample->is_incomplete) {
        h->packet_boot_ns = now_boot_ns;
        h->refused_freezes = 0;
        h->refreeze_boot_ns = 0;
    }
    h->sampled_boot_ns = now_boot_ns;
    h->is_visited = false;
    h->resident_bytes = sample->resident_bytes;
    if (h->asleep_boot_ns && !h->settled_bytes && now_boot_ns >= h->trimmed_boot_ns + SETTLE_MS * NS_PER_MS)
        h->settled_bytes = MAX(sample->resident_bytes, 1);
    return cause;
}

void sleep_note_probing(struct sleep_history *h, bool is_probing, uint64_t cpu_total_ns, int64_t now_boot_ns)
{
    sleep_note_cpu(h, cpu_total_ns, now_boot_ns);
    h->is_probing = is_probing;
    if (!is_probing)
        h->probed_boot_ns = now_boot_ns;
}

void sleep_note_failure(struct sleep_history *h, int64_t now_boot_ns)
{
    if (!h->asleep_boot_ns)
        sleep_note_activity(h, SLEEP_BY_FAULT, now_boot_ns);
    h->failed_boot_ns = now_boot_ns;
}

void sleep_note_trim(struct sleep_history *h, int64_t now_boot_ns)
{
    if (h->active_boot_ns)
        sleep_begin(h, now_boot_ns);
    h->trimmed_boot_ns = now_boot_ns;
    h->settled_bytes = 0;
}

/* Each attempt scans the node's connections. The packet that closes a connection ends the back-off. */
void sleep_note_refused_freeze(struct sleep_history *h, int64_t after_ms, int64_t now_boot_ns)
{
    const int64_t first_ms = MIN(MAX(after_ms / 2, SAMPLE_MIN_MS), SAMPLE_MAX_MS);
    const int64_t delay_ms = first_ms << MIN(h->refused_freezes, REFREEZE_DOUBLINGS_MAX);

    h->refreeze_boot_ns = now_boot_ns + MIN(delay_ms, REFREEZE_MAX_MS) * NS_PER_MS;
    h->refused_freezes++;
}

void sleep_note_thaw(struct sleep_history *h, bool is_for_timers, int64_t now_boot_ns)
{
    h->frozen_boot_ns = 0;
    h->thawed_boot_ns = now_boot_ns;
    h->runs_timers = is_for_timers;
    h->refused_freezes = 0;
    h->refreeze_boot_ns = is_for_timers ? now_boot_ns + TIMERS_RUN_MS * NS_PER_MS : 0;
    sleep_start_window(h, now_boot_ns);
    if (!h->active_boot_ns)
        sleep_end(h, now_boot_ns);
}

void sleep_restore(struct sleep_history *h, int64_t now_boot_ns)
{
    sleep_begin(h, now_boot_ns);
}

static int64_t sleep_showable_boot_ns(const struct sleep_history *h)
{
    return h->budget_boot_ns - NS_PER_MS * SHOWN_INTERVAL_MS * (SHOWN_BURST - 1);
}

void sleep_note_state(struct sleep_history *h, bool is_frozen, int64_t now_boot_ns)
{
    if (is_frozen && !h->frozen_boot_ns) {
        sleep_begin(h, now_boot_ns);
        h->frozen_boot_ns = now_boot_ns;
    } else if (!is_frozen && h->frozen_boot_ns) {
        sleep_note_thaw(h, false, now_boot_ns);
    }
    if (h->asleep_boot_ns && !h->is_shown && sleep_showable_boot_ns(h) <= now_boot_ns) {
        h->is_shown = true;
        h->budget_boot_ns = MAX(h->budget_boot_ns, now_boot_ns) + SHOWN_INTERVAL_MS * NS_PER_MS;
    }
}

/* ---- The next step ---- */

/* Returns true if the time has come, and otherwise schedules a decision for it. */
static bool sleep_is_due(struct sleep_step *step, const struct sleep_input *in, int64_t boot_ns)
{
    if (boot_ns > in->now_boot_ns && (!step->next_boot_ns || boot_ns < step->next_boot_ns))
        step->next_boot_ns = boot_ns;
    return boot_ns <= in->now_boot_ns;
}

struct sleep_periods {
    int64_t sample_ns, quiet_ns;
};

static struct sleep_periods sleep_periods_of(const struct sleep_history *h, const struct sleep_input *in)
{
    const int64_t min_ms = h->active_samples > BUSY_SAMPLES ? BUSY_SAMPLE_MIN_MS : SAMPLE_MIN_MS;
    const int64_t share_ms = MAX(in->after_ms / SAMPLES_PER_IDLE_TIME, min_ms);
    int64_t sample_ms = MIN(share_ms, SAMPLE_MAX_MS);

    if (h->asleep_boot_ns)
        sample_ms = MAX(sample_ms, BUSY_SAMPLE_MIN_MS);
    return (struct sleep_periods){ sample_ms * NS_PER_MS, MIN(share_ms, QUIET_MAX_MS) * NS_PER_MS };
}

/* Plans the step to a later stage, from due_boot_ns on. A burst of work postpones it. */
static void sleep_plan_descent(const struct sleep_history *h, const struct sleep_input *in, enum rt_sleep_verb verb,
                               int64_t due_boot_ns, struct sleep_step *step)
{
    const int64_t unprobed_boot_ns = h->probed_boot_ns + sleep_periods_of(h, in).quiet_ns;
    const int64_t changed_boot_ns = MAX(h->trimmed_boot_ns, h->thawed_boot_ns) + 1;
    const int64_t ready_boot_ns = MAX(due_boot_ns, MAX(unprobed_boot_ns, changed_boot_ns));

    if (!h->is_calm || !sleep_is_due(step, in, due_boot_ns))
        return;
    step->pauses_probes = true;
    if (h->is_probing || !sleep_is_due(step, in, ready_boot_ns))
        return;
    step->verb = h->sampled_boot_ns >= ready_boot_ns ? verb : RT_SLEEP_SAMPLE;
}

static bool sleep_needs_trim(const struct sleep_history *h)
{
    if (!h->settled_bytes)
        return false;
    if (h->resident_bytes > h->settled_bytes + h->settled_bytes / GROWTH_DIVISOR + GROWTH_MIN_BYTES)
        return true;
    return h->resident_bytes > LARGE_BYTES && h->sampled_boot_ns >= h->trimmed_boot_ns + TRIM_PERIOD_MS * NS_PER_MS;
}

static void sleep_plan_reclaimed(const struct sleep_history *h, const struct sleep_input *in, struct sleep_step *step)
{
    const int64_t silent_boot_ns = MAX(h->active_boot_ns, h->packet_boot_ns) + in->after_ms * NS_PER_MS;

    if (in->freeze != RT_SLEEP_NONE)
        sleep_plan_descent(h, in, in->freeze, MAX(silent_boot_ns, h->refreeze_boot_ns), step);
    if (step->verb != RT_SLEEP_NONE || !sleep_needs_trim(h))
        return;
    step->pauses_probes = true;
    if (!h->is_probing)
        step->verb = RT_SLEEP_TRIM_AGAIN;
}

static void sleep_plan_running(const struct sleep_history *h, const struct sleep_input *in, struct sleep_step *step)
{
    const struct sleep_periods periods = sleep_periods_of(h, in);
    const int64_t unprobed_ns = h->runs_timers && h->asleep_boot_ns ? TIMERS_RUN_MS * NS_PER_MS : periods.quiet_ns;
    const int64_t idle_boot_ns = h->active_boot_ns + MAX(in->after_ms * NS_PER_MS, 2 * periods.sample_ns);
    int64_t sample_boot_ns = h->sampled_boot_ns + periods.sample_ns;

    step->pauses_probes = h->thawed_boot_ns && !sleep_is_due(step, in, h->thawed_boot_ns + unprobed_ns);
    if (in->must_trim) {
        step->pauses_probes = true;
        step->verb = h->is_probing ? RT_SLEEP_NONE : RT_SLEEP_TRIM_URGENT;
        return;
    }
    if (in->must_be_awake || !in->after_ms)
        return;
    if (!h->active_boot_ns || h->is_visited) {
        step->verb = RT_SLEEP_SAMPLE;
        return;
    }
    if (h->sampled_boot_ns <= h->thawed_boot_ns) /* The next sample tells what has caused the thaw. */
        sample_boot_ns = h->thawed_boot_ns + MIN(periods.quiet_ns, THAW_SAMPLE_MS * NS_PER_MS);
    else if (h->asleep_boot_ns)
        sleep_plan_reclaimed(h, in, step);
    else
        sleep_plan_descent(h, in, RT_SLEEP_TRIM, idle_boot_ns, step);
    if (step->verb == RT_SLEEP_NONE && sleep_is_due(step, in, sample_boot_ns))
        step->verb = RT_SLEEP_SAMPLE;
}

static void sleep_plan_frozen(const struct sleep_history *h, const struct sleep_input *in, struct sleep_step *step)
{
    const int64_t idle_ms = (h->frozen_boot_ns - h->active_boot_ns) / NS_PER_MS;
    const int64_t freeze_ms = MIN(MAX(idle_ms, FREEZE_MIN_MS), FREEZE_MAX_MS);

    if (in->must_be_awake)
        step->verb = RT_SLEEP_WAKE;
    else if (!in->after_ms)
        return;
    else if (in->freeze == RT_SLEEP_NONE || sleep_is_due(step, in, h->frozen_boot_ns + freeze_ms * NS_PER_MS))
        step->verb = RT_SLEEP_THAW;
}

struct sleep_step sleep_next_step(const struct sleep_history *h, const struct sleep_input *in)
{
    struct sleep_step step = { .pauses_probes = true };

    if (in->in_flight != RT_SLEEP_NONE && in->in_flight != RT_SLEEP_SAMPLE)
        return step;
    if (h->frozen_boot_ns)
        sleep_plan_frozen(h, in, &step);
    else
        sleep_plan_running(h, in, &step);
    if (h->asleep_boot_ns && !h->is_shown)
        (void)sleep_is_due(&step, in, sleep_showable_boot_ns(h));
    if (in->in_flight != RT_SLEEP_NONE)
        step.verb = RT_SLEEP_NONE;
    if (h->failed_boot_ns && !sleep_is_due(&step, in, h->failed_boot_ns + RETRY_MS * NS_PER_MS)) {
        step.verb = RT_SLEEP_NONE;
        step.pauses_probes = h->frozen_boot_ns != 0;
    }
    return step;
}

/* ---- Why a pod is awake ---- */

void sleep_describe_flow(const struct ip_endpoint *flow, char *ret, size_t bytes)
{
    if (!flow || flow->address.len == 0)
        (void)snprintf(ret, bytes, "a large number of packets");
    else if (flow->port == 0)
        (void)snprintf(ret, bytes, "traffic from %s", IP_ADDRESS_TEXT(&flow->address));
    else
        (void)snprintf(ret, bytes, "traffic from %s to port %u", IP_ADDRESS_TEXT(&flow->address), flow->port);
}

struct sleep_explanation sleep_explain(const struct sleep_history *h, const char *refusal, bool has_session,
                                       const char *traffic)
{
    struct sleep_explanation e = { .reason = REASON_NOT_IDLE_YET };

    if (refusal)
        e.reason = REASON_SLEEP_REFUSED;
    else if (has_session)
        e.reason = REASON_AWAKE_SESSION;
    else if (h->cause == SLEEP_BY_TRAFFIC)
        e.reason = REASON_AWAKE_TRAFFIC;
    else if (h->cause == SLEEP_BY_CPU)
        e.reason = REASON_AWAKE_CPU;
    (void)snprintf(e.message, sizeof(e.message), reason_info(e.reason)->format, refusal ? refusal : traffic);
    return e;
}

void sleep_show(struct sleep_shown *shown, const struct sleep_explanation *current, bool is_free, int64_t now_boot_ns)
{
    const int64_t interval_ns = SHOWN_INTERVAL_MS * NS_PER_MS;
    const bool is_refused = current->reason == REASON_SLEEP_REFUSED ||
                            shown->explanation.reason == REASON_SLEEP_REFUSED;

    if (str_eq(shown->explanation.message, current->message))
        return;
    if (!is_free && !is_refused && shown->explanation.message[0]) { /* A refusal follows a change of the pod. */
        if (now_boot_ns < shown->budget_boot_ns - interval_ns * (SHOWN_BURST - 1))
            return;
        shown->budget_boot_ns = MAX(shown->budget_boot_ns, now_boot_ns) + interval_ns;
    }
    shown->explanation = *current;
}
