/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/run_stop.h"

#include "base/mem.h"
#include "base/str.h"
#include "decide_private.h"

/* ---- What an exit means ---- */

/* Each meaning overrules those above it. */
enum exit_meaning {
    MEANING_RESULT,    /* The restart rules and the restart policy apply to the exit code. */
    MEANING_UNHEALTHY, /* The container restarts. Only with the policy Never is the exit code a result. */
    MEANING_NONE,      /* The container restarts, and no rule applies. */
};

static const struct {
    enum exit_meaning meaning;
    bool may_restart_all;
} meanings[RUN_STOP_NR] = {
    [RUN_STOP_NONE] = { MEANING_RESULT, true },       [RUN_STOP_POD] = { MEANING_RESULT, false },
    [RUN_STOP_HOOK] = { MEANING_RESULT, true },       [RUN_STOP_UNSUPERVISED] = { MEANING_RESULT, true },
    [RUN_STOP_PROBE] = { MEANING_UNHEALTHY, true },   [RUN_STOP_IMAGE] = { MEANING_NONE, false },
    [RUN_STOP_RESIZE] = { MEANING_NONE, false },      [RUN_STOP_SANDBOX] = { MEANING_NONE, false },
    [RUN_STOP_RESTART_ALL] = { MEANING_NONE, false }, [RUN_STOP_REPLACED] = { MEANING_NONE, false },
};

enum exit_outcome exit_outcome_of(const struct k8s_pod *pod, const struct container_ref *c, enum run_stop why,
                                  int exit_code)
{
    const enum exit_meaning meaning = meanings[why].meaning;
    const struct k8s_container_restart_rule *rule = container_restart_rule(c, exit_code);

    if (c->kind == CONTAINER_EPHEMERAL)
        return EXIT_IS_FINAL;
    if (meaning == MEANING_NONE || (meaning == MEANING_UNHEALTHY && container_restarts_unhealthy(pod, c)))
        return EXIT_RESTARTS;
    if (meanings[why].may_restart_all && rule && str_eq(rule->action, "RestartAllContainers"))
        return EXIT_RESTARTS_ALL;
    return container_restarts(pod, c, exit_code) ? EXIT_RESTARTS : EXIT_IS_FINAL;
}

bool run_is_replaced(const struct container_record *rec)
{
    return rec->kind != CONTAINER_EPHEMERAL && meanings[rec->stop].meaning == MEANING_NONE;
}

/* ---- Why a run is stopped ---- */

enum run_stop run_stop_cause(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed,
                             const struct container_record *rec)
{
    const struct observed_sandbox *sandbox = sandbox_usable(pod, observed);
    struct container_ref c;

    if (r->restarting_all && rec->kind != CONTAINER_EPHEMERAL)
        return RUN_STOP_RESTART_ALL;
    /* A stored object may be older than the run, so only the pod's source can name another image. */
    if (observed->in_source && containers_find(pod, rec->name, &c) && container_is_changed(&c, rec))
        return RUN_STOP_IMAGE;
    if (rec->restarts_to_resize)
        return RUN_STOP_RESIZE;
    if (container_failed_probe(rec) != PROBE_KIND_NR)
        return RUN_STOP_PROBE;
    if (observed->halt_boot_ns)
        return RUN_STOP_SANDBOX;
    if (rec->current->unsupervised)
        return RUN_STOP_UNSUPERVISED;
    return sandbox && str_eq(sandbox->id, rec->current->sandbox_id) ? RUN_STOP_NONE : RUN_STOP_SANDBOX;
}

void run_stop_record(struct container_record *rec, enum run_stop why, const struct now *now)
{
    struct container_live *live = &rec->live;
    const enum exit_meaning before = meanings[rec->stop].meaning, after = meanings[why].meaning;
    const bool in_flight = live->in_flight == ACT_CONTAINER_STOP || live->in_flight == ACT_CONTAINER_PRE_STOP;
    const bool is_binding = before != MEANING_RESULT && !live->stop_is_pending;
    const bool may_replace = !is_binding || after > before;

    if (why != rec->stop && !in_flight && may_replace) {
        rec->stop = why;
        live->stop_is_pending = after == MEANING_NONE;
        live->stop_boot_ns = 0;
    }
    if (rec->stop != RUN_STOP_NONE && !live->stop_boot_ns)
        live->stop_boot_ns = now->boot_ns;
}

void run_stop_withdraw(struct container_record *rec)
{
    if (!rec->live.stop_is_pending)
        return;
    rec->live.stop_is_pending = false;
    rec->stop = container_failed_probe(rec) == PROBE_KIND_NR ? RUN_STOP_NONE : RUN_STOP_PROBE;
}

/* A resize is admitted after the reasons have been recorded. Its save triggers the pass that records this one. */
bool pod_record_stops_a_run(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        const struct container_record *c = &r->containers[i];

        if (c->current->state == RT_CONTAINER_RUNNING && (c->stop != RUN_STOP_NONE || c->restarts_to_resize))
            return true;
    }
    return false;
}
