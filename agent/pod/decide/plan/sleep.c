/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/sleep.h"

#include <errno.h>
#include <sys/param.h>

#include "base/duration.h"
#include "base/str.h"
#include "decide/plan.h"

enum {
    SAMPLES_PER_IDLE_TIME = 4,
    SAMPLE_MIN_MS = 25,
    SAMPLE_MAX_MS = 10000,
    BUSY_SAMPLES = 8, /* After so many active samples, a short idle time no longer causes frequent ones. */
    BUSY_SAMPLE_MIN_MS = 1000,
    QUIET_MAX_MS = 1000,  /* No probe runs for this long before a sleep, and after it, while the pages come back. */
    IDLE_CPU_PERCENT = 1, /* of one core */
    IDLE_CPU_SLACK_MS = 2,
    RETRY_MS = 2000,
    SHOWN_BURST = 3, /* After this many sleeps, the condition shows one per interval. */
    SHOWN_INTERVAL_MS = 300000,
};

/* ---- The request ---- */

int64_t sleep_after_ms(const struct k8s_object_meta *pod, const struct k8s_object_meta *class, struct err *err)
{
    const char *own = json_map_get(&pod->annotations, SLEEP_ANNOTATION);
    const char *value = own || !class ? own : json_map_get(&class->annotations, SLEEP_ANNOTATION);
    int64_t ns;

    if (!value)
        return 0;
    if (duration_parse(value, &ns) < 0 || ns < 0 || ns > NS_PER_S * 3600 * 1000)
        return err_set(err, -EINVAL,
                       "annotation " SLEEP_ANNOTATION " of the %s: expected a duration such as \"60s\", up to 1000h, "
                       "got \"%.64s\"",
                       own ? "pod" : "RuntimeClass", value);
    return (ns + NS_PER_MS - 1) / NS_PER_MS;
}

bool sleep_pod_is_settled(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed)
{
    const struct condition_record *ready = pod_record_condition(r, "Ready");

    if (!pod || pod_stage(pod, r, observed) != STAGE_ACTIVE || !ready || !str_eq(ready->status, "True"))
        return false;
    if (r->resizing || r->restarting_all || r->live.in_flight[LANE_RESIZE] != ACT_NONE)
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

static void sleep_note_cpu(struct sleep_history *h, uint64_t total_ns)
{
    if (!total_ns || total_ns < h->cpu_total_ns)
        sleep_note_activity(h);
    else if (!h->is_probing)
        h->cpu_own_ns += total_ns - h->cpu_total_ns;
    h->cpu_total_ns = total_ns;
}

bool sleep_note_sample(struct sleep_history *h, bool had_traffic, uint64_t cpu_total_ns, int64_t now_boot_ns)
{
    const int64_t allowed_ns =
        (now_boot_ns - h->sampled_boot_ns) / 100 * IDLE_CPU_PERCENT + IDLE_CPU_SLACK_MS * NS_PER_MS;

    sleep_note_cpu(h, cpu_total_ns);
    const bool is_active = had_traffic || h->cpu_own_ns > (uint64_t)allowed_ns;

    if (is_active || !h->active_boot_ns) {
        h->active_boot_ns = now_boot_ns;
        h->active_samples++;
    }
    h->sampled_boot_ns = now_boot_ns;
    h->cpu_own_ns = 0;
    return is_active;
}

void sleep_note_probing(struct sleep_history *h, bool is_probing, uint64_t cpu_total_ns, int64_t now_boot_ns)
{
    sleep_note_cpu(h, cpu_total_ns);
    h->is_probing = is_probing;
    if (!is_probing)
        h->probed_boot_ns = now_boot_ns;
}

void sleep_note_activity(struct sleep_history *h)
{
    h->active_boot_ns = 0;
}

void sleep_note_failure(struct sleep_history *h, int64_t now_boot_ns)
{
    sleep_note_activity(h);
    h->failed_boot_ns = now_boot_ns;
}

static int64_t sleep_showable_boot_ns(const struct sleep_history *h)
{
    return h->budget_boot_ns - NS_PER_MS * SHOWN_INTERVAL_MS * (SHOWN_BURST - 1);
}

/* A wake-up is always shown at once, so the condition is never true for a pod that runs. */
void sleep_note_state(struct sleep_history *h, bool is_asleep, int64_t now_boot_ns)
{
    if (is_asleep != (h->asleep_boot_ns != 0)) {
        h->asleep_boot_ns = is_asleep ? now_boot_ns : 0;
        h->woke_boot_ns = is_asleep ? 0 : now_boot_ns;
        h->is_shown = false;
        h->active_samples = 0;
        sleep_note_activity(h);
    }
    if (is_asleep && !h->is_shown && sleep_showable_boot_ns(h) <= now_boot_ns) {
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

static void sleep_plan_awake(const struct sleep_history *h, const struct sleep_input *in, struct sleep_step *step)
{
    const int64_t min_ms = h->active_samples > BUSY_SAMPLES ? BUSY_SAMPLE_MIN_MS : SAMPLE_MIN_MS;
    const int64_t share_ms = MAX(in->after_ms / SAMPLES_PER_IDLE_TIME, min_ms);
    const int64_t interval_ns = MIN(share_ms, SAMPLE_MAX_MS) * NS_PER_MS;
    const int64_t quiet_ns = MIN(share_ms, QUIET_MAX_MS) * NS_PER_MS;
    const int64_t idle_boot_ns = h->active_boot_ns + MAX(in->after_ms * NS_PER_MS, 2 * interval_ns);
    const int64_t freeze_boot_ns = MAX(idle_boot_ns, h->probed_boot_ns + quiet_ns);

    step->pauses_probes = h->woke_boot_ns && !sleep_is_due(step, in, h->woke_boot_ns + quiet_ns);
    if (in->must_be_awake || !in->after_ms)
        return;
    if (!h->active_boot_ns) {
        step->act = SLEEP_SAMPLE;
        return;
    }
    if (sleep_is_due(step, in, idle_boot_ns))
        step->pauses_probes = true;
    if (!h->is_probing && h->sampled_boot_ns >= freeze_boot_ns)
        step->act = SLEEP_FREEZE;
    else if (sleep_is_due(step, in, h->sampled_boot_ns + interval_ns) ||
             (!h->is_probing && sleep_is_due(step, in, freeze_boot_ns)))
        step->act = SLEEP_SAMPLE;
}

struct sleep_step sleep_next_step(const struct sleep_history *h, const struct sleep_input *in)
{
    struct sleep_step step = { .pauses_probes = true };

    if (in->in_flight == SLEEP_FREEZE)
        return step;
    if (!h->asleep_boot_ns)
        sleep_plan_awake(h, in, &step);
    else if (in->must_be_awake)
        step.act = SLEEP_WAKE;
    else if (!h->is_shown)
        step.next_boot_ns = sleep_showable_boot_ns(h);
    if (in->in_flight != SLEEP_NONE ||
        (h->failed_boot_ns && !sleep_is_due(&step, in, h->failed_boot_ns + RETRY_MS * NS_PER_MS)))
        step.act = SLEEP_NONE;
    return step;
}
