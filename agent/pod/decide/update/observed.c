/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Folding what is there into what is known.
 *
 * The runtime lists runs of containers; the record keeps, for each container, the newest run and the one before.
 * A run that the runtime no longer lists has ended if it ran (its exit code will never be known), and never was if it
 * did not: so a reboot, a lost run directory and a removed container need no path of their own. A power cut can lose
 * the record of a start, so a created container that must not run twice counts as having run.
 *
 * A record that a power cut has rolled back can be behind the status in the API server. The status wins, because
 * neither a restart count nor a final exit can be taken back. A run that was started from the old record in the
 * meantime is then superseded: it does not become the current run, and the plan stops it.
 */
#include "decide/update.h"

#include "base/mem.h"
#include "base/str.h"
#include "decide/oom.h"
#include "decide_private.h"

/* The current run, known better: changed is a copy of it with something else in it. */
static void run_changes(struct container_record *c, const struct rt_container *changed)
{
    record_run(&c->current, rt_container_keep(changed));
}

/* How it ended will never be known. Failure policies match on the exit code, so a run that has gone together with its
 * sandbox gets the code and the reason that a kubelet reports after a reboot. */
static void end_unseen(struct container_record *c, const struct pod_observed *observed, const struct now *now)
{
    struct rt_container run = *c->current;
    const bool rebooted = run.sandbox_id && observed->sandboxes_len == 0;
    run.state = RT_CONTAINER_EXITED;
    run.exit_code = rebooted ? EXIT_CODE_REBOOTED : EXIT_CODE_KILLED;
    run.started_wall_ns = run.started_wall_ns ? run.started_wall_ns : run.created_wall_ns;
    run.finished_wall_ns = now->wall_ns;
    run.reason = reason_name(rebooted ? REASON_REBOOTED : REASON_STATUS_UNKNOWN);
    if (!rebooted)
        run.message = str_or(run.message, reason_info(REASON_STATUS_UNKNOWN)->format);
    run_changes(c, &run);
}

static bool is_unseen_end(const char *reason)
{
    return str_eq(reason, reason_name(REASON_STATUS_UNKNOWN)) || str_eq(reason, reason_name(REASON_REBOOTED));
}

/* A newer run than the one known: that one becomes the previous. */
static void next_run(struct container_record *c)
{
    if (c->current->state == RT_CONTAINER_EXITED)
        record_run(&c->previous, c->current);
    else
        rt_container_unref(c->current);
    c->current = &rt_container_none;
    record_string(&c->image_ref, c->live.image_ref);
    c->live.image = IMAGE_UNKNOWN; /* the next run asks again */
    c->live.images_present = 0;
    c->live.sync = RUN_SYNC_NONE;
    c->stop = RUN_STOP_NONE;
    c->live.stop_boot_ns = 0;
    c->live.stop_is_pending = c->restarts_to_resize = c->before_restart_all = false;
    c->live.reported_backoff = c->live.reported_killing = c->live.pre_stop_has_run = false;
    c->applied = (struct run_resources){ .is_set = false };
    c->live.previous_ended = c->live.ended;
    c->live.exit_seen_boot_ns = 0;
    free(c->live.oom.last_kill);
    c->live.oom = (struct run_oom){ .kills = 0 };
    c->health = (struct run_health){ .probes = { PROBE_UNDECIDED } };
}

/* What has ended has ended: only one that is seen to run changes it. An end that was learnt from the API knows less
 * than the runtime, but has the last words. */
static void see_run(const struct rt_container **known, const struct rt_container *observed)
{
    const struct rt_container *was = *known;
    bool ended = was->state == RT_CONTAINER_EXITED && was->attempt == observed->attempt &&
                 observed->state != RT_CONTAINER_RUNNING;
    if (was == observed || (ended && (was->sandbox_id || observed->state != RT_CONTAINER_EXITED)))
        return;
    struct rt_container run = *observed;
    if (ended) {
        run.reason = str_or(was->reason, run.reason);
        run.message = str_or(was->message, run.message);
    }
    record_run(known, ended ? rt_container_keep(&run) : rt_container_ref(observed));
}

/* Made while the pod ended: nobody starts it, and the end of the run before it, which was reported, stays. After a
 * restart of the agent nobody knows whether it was started. */
static bool comes_too_late(const struct pod_record *r, const struct container_record *c,
                           const struct rt_container *observed)
{
    return r->stop != STOP_NONE && c->live.began_boot_ns && c->current->state == RT_CONTAINER_EXITED &&
           observed->state == RT_CONTAINER_CREATED && observed->attempt > c->current->attempt;
}

/* A run that a power cut has erased from the record shares its number with the next one. The API has whole seconds. */
static bool is_same_run(const struct rt_container *a, const struct rt_container *b)
{
    return a->attempt == b->attempt && a->started_wall_ns / NS_PER_S == b->started_wall_ns / NS_PER_S;
}

static bool is_after_final_end(const struct container_record *c, const struct rt_container *observed)
{
    return c->live.end_is_final && observed->attempt >= c->current->attempt &&
           !(observed->state == RT_CONTAINER_EXITED && is_same_run(c->current, observed));
}

static void see_container(struct pod_record *r, const struct k8s_pod *pod, const struct rt_container *observed)
{
    struct container_record *c = pod_record_container(r, observed->name);
    if (!c) {
        struct container_ref ref = { .kind = CONTAINER_MAIN };
        if (pod)
            (void)containers_find(pod, observed->name, &ref);
        c = pod_record_add_container(r, observed->name, ref.kind);
    }
    if (observed->state == RT_CONTAINER_NONE || comes_too_late(r, c, observed) || is_after_final_end(c, observed))
        return;
    bool known = c->current->state != RT_CONTAINER_NONE;
    bool is_older = observed->attempt < (known ? c->current->attempt : c->next_attempt);
    if (observed->attempt >= c->next_attempt)
        c->next_attempt = observed->attempt + 1;
    if (is_older) {
        if (observed->state == RT_CONTAINER_EXITED &&
            (c->previous->state == RT_CONTAINER_NONE || observed->attempt >= c->previous->attempt))
            see_run(&c->previous, observed);
        return;
    }
    if (!known || observed->attempt > c->current->attempt)
        next_run(c);
    if (observed->oom_killed && observed->state == RT_CONTAINER_EXITED && c->current->state != RT_CONTAINER_EXITED)
        c->live.oom.at_exit = true;
    if (observed->state == RT_CONTAINER_RUNNING && c->current->state == RT_CONTAINER_EXITED)
        c->stop = RUN_STOP_NONE; /* The status has described a lost run with the same number. */
    see_run(&c->current, observed);
}

/* Returns true if the container is not restarted after the machine has killed it. pod may be NULL. */
static bool runs_at_most_once(const struct k8s_pod *pod, const struct container_record *c)
{
    struct container_ref ref;
    return pod && containers_find(pod, c->name, &ref) &&
           !(container_restarts(pod, &ref, EXIT_CODE_KILLED) && container_restarts(pod, &ref, EXIT_CODE_REBOOTED));
}

/* A run that the runtime lists no longer. If it has gone with its sandbox before this agent has acted on it, the
 * machine has been restarted. */
static void lose_run(const struct pod_record *r, const struct k8s_pod *pod, struct container_record *c,
                     const struct pod_observed *observed, const struct now *now)
{
    const bool created = c->current->state == RT_CONTAINER_CREATED;
    const bool may_have_run = created && r->stop == STOP_NONE && !c->live.began_boot_ns &&
                              !sandbox_usable(pod, observed);
    if (c->current->state == RT_CONTAINER_RUNNING || (may_have_run && runs_at_most_once(pod, c))) {
        end_unseen(c, observed, now);
    } else if (created && (pod || !may_have_run)) { /* Otherwise the decision waits for the pod's object. */
        c->next_attempt = c->current->attempt;
        record_run(&c->current, &rt_container_none);
    }
}

static void settle_container(const struct pod_record *r, const struct k8s_pod *pod, struct container_record *c,
                             bool is_listed, const struct pod_observed *observed, const struct now *now)
{
    if (!is_listed)
        lose_run(r, pod, c, observed, now);
    if (c->current->state == RT_CONTAINER_CREATED && c->live.sync == RUN_SYNC_NONE && runs_at_most_once(pod, c))
        c->live.sync = RUN_SYNC_NEEDED;
    if (c->current->state == RT_CONTAINER_RUNNING && str_eq(c->live.create.reason, reason_name(REASON_RUN_ERROR)))
        retry_clear(&c->live.create); /* The runtime has started it after the call failed. */
    if (c->current->state != RT_CONTAINER_EXITED)
        return;
    run_stop_withdraw(c);
    if (!c->live.exit_seen_boot_ns)
        c->live.exit_seen_boot_ns = now->boot_ns;
    if (!c->current->reason) {
        struct rt_container run = *c->current;
        run.reason = reason_name(run.exit_code ? REASON_ERROR : REASON_COMPLETED);
        run_changes(c, &run);
    }
}

static void settle_containers(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                              const struct now *now)
{
    AUTO(free) bool *is_listed = xcalloc(r->containers_len, sizeof(*is_listed));

    for (size_t i = 0; i < observed->containers_len; i++) {
        const struct rt_container *run = observed->containers[i];
        const struct container_record *c = pod_record_container(r, run->name);

        if (c && run->state != RT_CONTAINER_NONE && run->attempt == c->current->attempt)
            is_listed[c - r->containers] = true;
    }
    for (size_t i = 0; i < r->containers_len; i++)
        settle_container(r, pod, &r->containers[i], is_listed[i], observed, now);
}

static void see_moments(struct pod_record *r, const struct now *now)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        struct container_record *c = &r->containers[i];
        moment_set(&c->live.started, c->current->started_wall_ns, now);
        moment_set(&c->live.ended, c->current->finished_wall_ns, now);
        moment_set(&c->live.previous_ended, c->previous->finished_wall_ns, now);
        moment_set(&c->live.backoff, c->backoff_wall_ns, now);
        if (c->live.backoff.boot_ns < 0) /* a crash loop ends with a reboot, as on a kubelet */
            c->backoff_ms = 0;
    }
}

static void see_sandboxes(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed)
{
    for (size_t i = 0; i < observed->sandboxes_len; i++)
        if (observed->sandboxes[i].attempt >= r->next_sandbox_attempt)
            r->next_sandbox_attempt = observed->sandboxes[i].attempt + 1;
    const struct observed_sandbox *s = sandbox_usable(pod, observed);
    if (!s)
        return;
    r->had_sandbox = true;
    if (s->ips_len == 0 || (!r->pod_ips && !r->live.volumes_ready)) /* it is not reported before they are there */
        return;
    bool same = strv_len(r->pod_ips) == s->ips_len;
    for (size_t i = 0; same && i < s->ips_len; i++)
        same = str_eq(r->pod_ips[i], s->ips[i]);
    if (same)
        return;
    strv_free(r->pod_ips);
    r->pod_ips = strv_new();
    for (size_t i = 0; i < s->ips_len; i++)
        strv_push(&r->pod_ips, s->ips[i]);
}

int64_t deletion_grace_ms(const struct k8s_pod *pod)
{
    if (!pod || !pod->metadata.deletion_grace_period_seconds.has)
        return spec_grace_ms(pod);
    return grace_period_ms(pod->metadata.deletion_grace_period_seconds.value);
}

/* The source may not say so again: it is remembered at once. */
static void see_who_is_unwanted(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                                const struct now *now)
{
    if (pod && pod->metadata.deletion_timestamp.has)
        record_stop(r, STOP_DELETED, deletion_grace_ms(pod), now);
    if (!observed->sources_ready || observed->in_source)
        return;
    if (r->stop != STOP_NONE && !TAKE(r->live.stop_is_own, true)) {
        /* Its replacement may run already, so the grace period counts from the stop of the earlier agent. */
        const int64_t begin_ns = now->boot_ns - elapsed_ns_between(r->stop_wall_ns, now->wall_ns);

        if (begin_ns < (r->live.ending_boot_ns ? r->live.ending_boot_ns : now->boot_ns))
            r->live.ending_boot_ns = begin_ns > 0 ? begin_ns : 1;
    }
    record_stop(r, STOP_REMOVED,
                observed->orphan_grace_ms.has ? observed->orphan_grace_ms.value : deletion_grace_ms(pod), now);
}

/*
 * All containers begin anew because one has ended with a code that asks for it (restartPolicyRules,
 * RestartAllContainers). A run that the agent has stopped, to replace it or because the pod is complete, does not
 * count.
 *
 * Whatever runs is stopped, without its grace and without hooks; when nothing does, what has run counts as the past:
 * init containers run again, and everybody's next run follows at once. The sandbox and the volumes stay.
 */
static bool asks_for_it(const struct k8s_pod *pod, const struct container_ref *c, const struct container_record *rec)
{
    return rec->current->state == RT_CONTAINER_EXITED &&
           exit_outcome_of(pod, c, rec->stop, rec->current->exit_code) == EXIT_RESTARTS_ALL;
}

/* Returns the time of the last exit of a container that is done, other than a sidecar. */
static int64_t completion_wall_ns(const struct k8s_pod *pod, const struct pod_record *r)
{
    int64_t latest_ns = INT64_MIN;

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);

        if ((c.kind == CONTAINER_MAIN || c.kind == CONTAINER_INIT) && container_is_done(pod, &c, rec) &&
            rec->current->finished_wall_ns > latest_ns)
            latest_ns = rec->current->finished_wall_ns;
    }
    return latest_ns;
}

/* The agent stops sidecars only after the other containers have exited, so an earlier exit is the sidecar's own. So
 * is one at the same time, in a reboot. The time of an exit that is known only from the API server is too coarse
 * to decide this. */
static bool restarts_all(const struct pod_record *r, const struct k8s_pod *pod)
{
    const bool ends = pod_ends(pod, r);
    const int64_t completed_ns = ends ? completion_wall_ns(pod, r) : 0;

    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);

        if (!rec || !asks_for_it(pod, &c, rec))
            continue;
        if (!ends || (rec->current->sandbox_id && rec->current->finished_wall_ns <= completed_ns))
            return true;
    }
    return r->restarting_all;
}

static bool is_settled(const struct container_record *c)
{
    enum pod_act act = c->live.in_flight;
    return c->kind == CONTAINER_EPHEMERAL ||
           (c->current->state != RT_CONTAINER_RUNNING && c->current->state != RT_CONTAINER_CREATED &&
            act != ACT_CONTAINER_CREATE && act != ACT_CONTAINER_START && act != ACT_CONTAINER_STOP);
}

static void leave_behind(struct container_record *c)
{
    c->live.image_check_sandbox = 0;
    /* A run that was only created has been removed. */
    const bool has_exited = c->current->state == RT_CONTAINER_EXITED;
    if (c->kind == CONTAINER_EPHEMERAL || (!has_exited && c->previous->state != RT_CONTAINER_EXITED))
        return;
    const bool was_killed = has_exited && c->stop == RUN_STOP_RESTART_ALL && !c->before_restart_all;
    c->stop = RUN_STOP_RESTART_ALL;
    c->before_restart_all = true;
    c->backoff_ms = 0;
    if (!was_killed)
        return;
    struct rt_container killed = *c->current;
    killed.exit_code = EXIT_CODE_KILLED; /* whatever it made of its two seconds */
    killed.reason = reason_name(REASON_RESTARTING_ALL);
    killed.message = reason_info(REASON_RESTARTING_ALL)->format;
    record_run(&c->current, rt_container_keep(&killed));
}

static void restart_all_see(struct pod_record *r, const struct k8s_pod *pod, const struct now *now)
{
    bool settled = true;
    if (r->stop != STOP_NONE || phase_is_terminal(r->phase))
        return;
    r->restarting_all = restarts_all(r, pod);
    for (size_t i = 0; i < r->containers_len; i++)
        settled = settled && is_settled(&r->containers[i]);
    if (!r->restarting_all || !settled || now->boot_ns < restart_all_due_boot_ns(r))
        return;
    r->live.restarted_all_boot_ns = now->boot_ns;
    r->restarting_all = false;
    for (size_t i = 0; i < r->containers_len; i++)
        leave_behind(&r->containers[i]);
}

/* A pod with the policy Never gets another sandbox only if it has no containers yet, or if a rule restarts them all. */
static bool ends_with_sandbox(const struct pod_record *r, const struct k8s_pod *pod)
{
    if (pod_restart_policy(pod) != RESTART_NEVER || restarts_all(r, pod))
        return false;
    for (const struct container_record *c = r->containers; c < r->containers + r->containers_len; c++)
        if (c->kind != CONTAINER_EPHEMERAL && c->current->state != RT_CONTAINER_NONE && !c->before_restart_all)
            return true;
    return false;
}

static void see_reasons_to_stop(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                                const struct now *now, struct pod_events *events)
{
    if (!pod_ends(pod, r) && pod->spec.active_deadline_seconds.has && r->live.started.boot_ns &&
        now->boot_ns - r->live.started.boot_ns >= pod->spec.active_deadline_seconds.value * NS_PER_S) {
        record_stop(r, STOP_DEADLINE, spec_grace_ms(pod), now);
        pod_events_add(events, NULL, NULL, REASON_DEADLINE_EVENT);
    }
    if (!pod_ends(pod, r) && r->had_sandbox && !sandbox_usable(pod, observed) && ends_with_sandbox(r, pod))
        record_stop(r, STOP_SANDBOX_LOST, spec_grace_ms(pod), now);
    see_who_is_unwanted(r, pod, observed, now);
}

/* Starts the grace period of a pod that ends, and records why each run is stopped. */
static void see_stops(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                      const struct now *now)
{
    if (!pod && !observed->sources_ready)
        return;
    const bool ends = pod_ends(pod, r);

    if (!ends)
        r->live.ending_boot_ns = 0;
    else if (!r->live.ending_boot_ns)
        r->live.ending_boot_ns = now->boot_ns;
    for (size_t i = 0; i < r->containers_len; i++) {
        struct container_record *c = &r->containers[i];

        if (c->current->state == RT_CONTAINER_RUNNING)
            run_stop_record(c, ends ? RUN_STOP_POD : run_stop_cause(pod, r, observed, c), now);
    }
}

/* ---- what the API knows, and the record lacks ---- */

/* The run keeps the scheme of its reported ID, because the node's backend may have changed since. */
static const struct rt_container *keep_reported_run(struct rt_container run, const char *reported_id)
{
    AUTO(free) char *scheme = run.id ? xstrndup(reported_id, strcspn(reported_id, ":")) : NULL;
    run.id_scheme = str_eq(scheme, "oarsman") ? NULL : scheme;
    return rt_container_keep(&run);
}

static void adopt_run(struct container_record *c, const struct k8s_container_status *reported, uint32_t attempt)
{
    struct rt_user user;
    struct rt_container run = run_of_status(reported, attempt, &user);
    record_run(&c->current, keep_reported_run(run, reported->container_id));
    record_string(&c->image_ref, reported->image_id);
    if (run.state == RT_CONTAINER_RUNNING) {
        c->health.probes[PROBE_STARTUP] = reported->started.value ? PROBE_PASSED : PROBE_UNDECIDED;
        c->health.probes[PROBE_READINESS] = reported->ready ? PROBE_PASSED : PROBE_UNDECIDED;
    }
}

/* Makes room for the run that the status counts. */
static void adopt_count(struct container_record *c, const struct k8s_container_status *reported, uint32_t attempt)
{
    const struct k8s_container_state_terminated *last = reported->last_state.terminated;
    next_run(c);
    c->next_attempt = attempt;
    if (last && last != run_reported_end(reported) && attempt) {
        struct rt_container run = run_of_end(last, attempt - 1);
        record_run(&c->previous, keep_reported_run(run, last->container_id));
    }
}

/* Returns true if the exit code alone lets no other run follow. Init containers run again in each sandbox. */
static bool code_ends_container(const struct k8s_pod *pod, const char *name, int exit_code)
{
    struct container_ref ref;
    return containers_find(pod, name, &ref) && ref.kind == CONTAINER_MAIN && !container_restarts(pod, &ref, exit_code);
}

/*
 * An agent that dies between reporting and saving leaves a record that is older than the object's status. So does a
 * power cut, and a lost disk leaves no record. In all other cases the status has nothing that the record lacks.
 */
static void adopt_status(struct pod_record *r, const struct k8s_pod *pod, const struct k8s_container_status *reported,
                         bool may_restart_all)
{
    struct container_record *c = pod_record_container(r, str_or(reported->name, ""));
    uint32_t attempt = reported->restart_count > 0 ? (uint32_t)reported->restart_count : 0;
    const struct k8s_container_state_terminated *end = run_reported_end(reported);
    if (!c)
        return;
    if (!reported->container_id || (!end && !reported->state.running)) {
        if (attempt > (c->current->state == RT_CONTAINER_NONE ? c->next_attempt : c->current->attempt))
            adopt_count(c, reported, attempt);
        return;
    }
    const bool newer = attempt >= c->next_attempt;
    const bool exited = c->current->state == RT_CONTAINER_EXITED, same = c->current->attempt == attempt;
    const bool code_ends = end && code_ends_container(pod, c->name, end->exit_code);
    const bool is_final = code_ends && reported->state.terminated && !may_restart_all;
    /* After a power cut, the API may know an exit code that the record has lost. */
    const bool corrects = end && is_unseen_end(c->current->reason) && !is_unseen_end(end->reason);
    /* While a run is being started, a reported end is that of a lost run with the same number. */
    const bool ended = end && same && c->current->state != RT_CONTAINER_NONE && (corrects || !exited) &&
                       c->live.in_flight != ACT_CONTAINER_START;
    const bool overrules = is_final && !(same && exited && c->current->exit_code == end->exit_code);
    if (newer)
        adopt_count(c, reported, attempt);
    if (newer || overrules)
        c->next_attempt = attempt + 1;
    if (overrules && c->previous->attempt >= attempt)
        record_run(&c->previous, &rt_container_none);
    if (newer || ended || overrules)
        adopt_run(c, reported, attempt);
    /* A container that waits despite its exit code was stopped for a probe, a new image or a resize. */
    if ((newer || ended) && code_ends && reported->state.waiting) {
        c->stop = RUN_STOP_REPLACED;
        c->live.stop_is_pending = false;
    }
    c->live.end_is_final = is_final;
}

static void adopt_reported(struct pod_record *r, const struct k8s_pod *pod)
{
    const struct k8s_pod_status *reported = &pod->status;
    const bool may_restart_all = pod_may_restart_all(pod);
    for (size_t i = 0; i < reported->init_container_statuses.len; i++)
        adopt_status(r, pod, &reported->init_container_statuses.items[i], may_restart_all);
    for (size_t i = 0; i < reported->container_statuses.len; i++)
        adopt_status(r, pod, &reported->container_statuses.items[i], may_restart_all);
    for (size_t i = 0; i < reported->ephemeral_container_statuses.len; i++)
        adopt_status(r, pod, &reported->ephemeral_container_statuses.items[i], may_restart_all);
}

static void see_object(struct pod_record *r, const struct k8s_pod *pod, const struct now *now)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        (void)pod_record_add_container(r, c.spec->name, c.kind);
    }
    if (!r->start_wall_ns)
        r->start_wall_ns = pod->status.start_time.has ? pod->status.start_time.unix_ns : now->wall_ns;
    /* Older than its object is no pod: then this machine's clock was behind. */
    int64_t made_wall_ns = pod->metadata.creation_timestamp.has ? pod->metadata.creation_timestamp.unix_ns : 0;
    moment_set(&r->live.started, r->start_wall_ns > made_wall_ns ? r->start_wall_ns : made_wall_ns, now);
    enum pod_phase reported = phase_from_name(pod->status.phase);
    if (phase_is_terminal(reported) && !phase_is_terminal(r->phase)) {
        r->phase = reported;
        record_string(&r->reason, pod->status.reason);
        record_string(&r->message, pod->status.message);
    }
    adopt_reported(r, pod);
    if (r->pod_ips || pod->spec.host_network || !pod->status.pod_ips.len)
        return;
    r->pod_ips = strv_new();
    for (size_t i = 0; i < pod->status.pod_ips.len; i++)
        strv_push(&r->pod_ips, str_or(pod->status.pod_ips.items[i].ip, ""));
}

/* ---- what is said because time has passed, once each ---- */

static void container_say(const struct k8s_pod *pod, const struct container_ref *ref, struct container_record *c,
                          const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    const char *list = container_traits(ref->kind)->list;
    if (c->current->state == RT_CONTAINER_EXITED && !c->live.reported_backoff && !restart_is_counted(c) &&
        !container_is_done(pod, ref, c) && restart_due_boot_ns(c, policy) > now->boot_ns) {
        char name[640];
        pod_events_add(events, c->name, list, REASON_BACKOFF_EVENT, c->name, pod_display_name(pod, name, sizeof(name)));
        c->live.reported_backoff = true;
    }
    int64_t shown_boot_ns = pull_backoff_shown_boot_ns(c);
    if (shown_boot_ns && shown_boot_ns <= now->boot_ns && !c->live.reported_pull_backoff &&
        c->live.in_flight == ACT_NONE && !backoff_due(&c->live.pull, now)) {
        struct image_want image;
        (void)container_image_at(pod, ref->spec, c->live.images_present, &image);
        pod_events_add(events, c->name, list, REASON_PULL_BACKOFF_EVENT, image.image);
        pod_events_add(events, c->name, list, REASON_FAILED, reason_name(REASON_PULL_BACKOFF));
        c->live.reported_pull_backoff = true;
    }
}

static void say_what_lasts(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                           const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    if (r->stop != STOP_NONE || phase_is_terminal(r->phase) || r->verdict != VERDICT_ADMITTED)
        return;
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref ref = containers_at(pod, i);
        struct container_record *c = container_record_at(r, i, ref.spec->name);
        if (c)
            container_say(pod, &ref, c, policy, now, events);
    }
    resize_record_need(r, pod);
    if (r->live.unsupported && !r->live.reported_unsupported) {
        pod_events_add(events, NULL, NULL, r->live.replaced ? REASON_REPLACED : REASON_UNSUPPORTED_EVENT,
                       r->live.unsupported);
        r->live.reported_unsupported = true;
    }
    if (!observed->network_ready && !pod->spec.host_network && !r->live.reported_network &&
        !sandbox_usable(pod, observed)) {
        pod_events_add(events, NULL, NULL, REASON_NETWORK_NOT_READY, str_or(observed->network_message, ""));
        r->live.reported_network = true;
    }
}

/* A crash loop is one of an image: another one does not wait for it, but the same does when it is asked for again. */
static void forget_waits(struct pod_record *r, const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref ref = containers_at(pod, i);
        struct container_record *c = container_record_at(r, i, ref.spec->name);
        if (c)
            c->live.skips_backoff = c->current->state != RT_CONTAINER_RUNNING && container_is_changed(&ref, c) &&
                                    !(c->backoff_image && str_eq(c->backoff_image, ref.spec->image));
    }
}

/* What was learnt about another image says nothing about the one that is asked for now: neither whether it is here nor
 * how often it could not be had. */
static void forget_other_images(struct pod_record *r, const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref ref = containers_at(pod, i);
        struct container_record *c = container_record_at(r, i, ref.spec->name);
        bool fetching = c && (c->live.in_flight == ACT_IMAGE_CHECK || c->live.in_flight == ACT_IMAGE_PULL);
        if (!c || fetching || !c->live.image_name || str_eq(c->live.image_name, ref.spec->image))
            continue;
        record_string(&c->live.image_name, NULL);
        retry_clear(&c->live.pull);
        retry_clear(&c->live.create);
        c->live.image = IMAGE_UNKNOWN;
        c->live.images_present = 0;
    }
}

void record_observed_state(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                           const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    if (pod)
        see_object(r, pod, now);
    if (!observed->listed) {
        see_moments(r, now);
        see_who_is_unwanted(r, pod, observed, now);
        return;
    }
    for (size_t i = observed->containers_len; i-- > 0;) /* oldest first */
        see_container(r, pod, observed->containers[i]);
    settle_containers(r, pod, observed, now);
    see_moments(r, now);
    oom_add_events(r, now, events);
    see_sandboxes(r, pod, observed);
    see_reasons_to_stop(r, pod, observed, now, events);
    if (pod)
        restart_all_see(r, pod, now);
    see_stops(r, pod, observed, now);
    if (pod)
        forget_waits(r, pod);
    if (pod)
        forget_other_images(r, pod);
    if (observed->network_ready)
        r->live.reported_network = false;
    if (pod)
        say_what_lasts(r, pod, observed, policy, now, events);
}
