/* SPDX-License-Identifier: Apache-2.0 */
/*
 * observed.c - merges the state of the runtime and of the pod's source into the record.
 *
 * The runtime lists runs of containers. For each container, the record keeps the newest run and the one before. A run
 * that the runtime no longer lists has ended with an unknown exit code if it was running, and is forgotten if it was
 * only created. A reboot, a lost run directory and a removed container therefore need no code of their own. A power cut
 * can lose the record of a start, so a created container that must not run twice counts as having run.
 */
#include "decide/update.h"

#include "base/mem.h"
#include "base/str.h"
#include "decide/oom.h"
#include "update_private.h"

/* changed is a modified copy of the current run. */
static void replace_current_run(struct container_record *c, const struct rt_container *changed)
{
    record_run(&c->current, rt_container_keep(changed));
}

/* The real exit code is lost. Failure policies match on the exit code, so a run that has gone together with its
 * sandbox gets the code and the reason that a kubelet reports after a reboot. */
static void end_lost_run(struct container_record *c, const struct pod_observed *observed, const struct now *now)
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
    replace_current_run(c, &run);
}

void container_record_next_run(struct container_record *c)
{
    if (c->current->state == RT_CONTAINER_EXITED)
        record_run(&c->previous, c->current);
    else
        rt_container_unref(c->current);
    c->current = &rt_container_none;
    record_string(&c->image_ref, c->live.image_ref);
    c->live.image = IMAGE_UNKNOWN; /* The next run checks its images again. */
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

/* An exited run stays as it is, unless the runtime shows it running. An exit that came from the API server has no
 * sandbox ID. The runtime's details replace it, but its reason and its termination message stay. */
static void merge_run(const struct rt_container **known, const struct rt_container *observed)
{
    const struct rt_container *was = *known;
    bool ended = was->state == RT_CONTAINER_EXITED && was->attempt == observed->attempt &&
                 observed->state != RT_CONTAINER_RUNNING;
    if (was == observed)
        return;
    if (ended && (was->sandbox_id || observed->state != RT_CONTAINER_EXITED))
        return;
    struct rt_container run = *observed;
    if (ended) {
        run.reason = str_or(was->reason, run.reason);
        run.message = str_or(was->message, run.message);
    }
    record_run(known, ended ? rt_container_keep(&run) : rt_container_ref(observed));
}

/* A run that was created while the pod was ending is never started, so the reported exit before it stays current. This
 * holds only for this agent's own creations: an earlier agent may have started the run. */
static bool was_created_during_stop(const struct pod_record *r, const struct container_record *c,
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

static void merge_observed_run(struct pod_record *r, const struct k8s_pod *pod, const struct rt_container *observed)
{
    struct container_record *c = pod_record_container(r, observed->name);
    if (!c) {
        struct container_ref ref = { .kind = CONTAINER_MAIN };
        if (pod)
            (void)containers_find(pod, observed->name, &ref);
        c = pod_record_add_container(r, observed->name, ref.kind);
    }
    if (observed->state == RT_CONTAINER_NONE || was_created_during_stop(r, c, observed) ||
        is_after_final_end(c, observed))
        return;
    bool known = c->current->state != RT_CONTAINER_NONE;
    bool is_older = observed->attempt < (known ? c->current->attempt : c->next_attempt);
    if (observed->attempt >= c->next_attempt)
        c->next_attempt = observed->attempt + 1;
    if (is_older) {
        if (observed->state == RT_CONTAINER_EXITED &&
            (c->previous->state == RT_CONTAINER_NONE || observed->attempt >= c->previous->attempt))
            merge_run(&c->previous, observed);
        return;
    }
    if (!known || observed->attempt > c->current->attempt)
        container_record_next_run(c);
    if (observed->oom_killed && observed->state == RT_CONTAINER_EXITED && c->current->state != RT_CONTAINER_EXITED)
        c->live.oom.at_exit = true;
    if (observed->state == RT_CONTAINER_RUNNING && c->current->state == RT_CONTAINER_EXITED)
        c->stop = RUN_STOP_NONE; /* The status has described a lost run with the same number. */
    merge_run(&c->current, observed);
}

/* Returns true if the container is not restarted after the machine has killed it. pod may be NULL. */
static bool runs_at_most_once(const struct k8s_pod *pod, const struct container_record *c)
{
    struct container_ref ref;
    return pod && containers_find(pod, c->name, &ref) &&
           !(container_restarts(pod, &ref, EXIT_CODE_KILLED) && container_restarts(pod, &ref, EXIT_CODE_REBOOTED));
}

/* The record shows such a container as only created for as long as the hook runs. pod may be NULL. */
static bool has_post_start_hook(const struct k8s_pod *pod, const struct container_record *c)
{
    struct container_ref ref;

    if (!pod || !containers_find(pod, c->name, &ref))
        return false;
    return ref.spec->lifecycle && ref.spec->lifecycle->post_start;
}

/* A run that the runtime lists no longer. If it has gone with its sandbox before this agent has acted on it, the
 * machine has been restarted. */
static void handle_missing_run(const struct pod_record *r, const struct k8s_pod *pod, struct container_record *c,
                               const struct pod_observed *observed, const struct now *now)
{
    const bool created = c->current->state == RT_CONTAINER_CREATED;
    const bool may_have_run = created && r->stop == STOP_NONE && !c->live.began_boot_ns &&
                              !sandbox_usable(pod, observed);
    const bool counts_as_run = may_have_run && (runs_at_most_once(pod, c) || has_post_start_hook(pod, c));
    if (c->current->state == RT_CONTAINER_RUNNING || counts_as_run) {
        end_lost_run(c, observed, now);
    } else if (created && (pod || !may_have_run)) { /* Otherwise the decision waits for the pod's object. */
        c->next_attempt = c->current->attempt;
        record_run(&c->current, &rt_container_none);
    }
}

static void complete_container_record(const struct pod_record *r, const struct k8s_pod *pod, struct container_record *c,
                                      bool is_listed, const struct pod_observed *observed, const struct now *now)
{
    if (!is_listed)
        handle_missing_run(r, pod, c, observed, now);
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
        replace_current_run(c, &run);
    }
}

static void complete_container_records(struct pod_record *r, const struct k8s_pod *pod,
                                       const struct pod_observed *observed, const struct now *now)
{
    AUTO(free) bool *is_listed = xcalloc(r->containers_len, sizeof(*is_listed));

    for (size_t i = 0; i < observed->containers_len; i++) {
        const struct rt_container *run = observed->containers[i];
        const struct container_record *c = pod_record_container(r, run->name);

        if (c && run->state != RT_CONTAINER_NONE && run->attempt == c->current->attempt)
            is_listed[c - r->containers] = true;
    }
    for (size_t i = 0; i < r->containers_len; i++)
        complete_container_record(r, pod, &r->containers[i], is_listed[i], observed, now);
}

static void update_boot_times(struct pod_record *r, const struct pod_observed *observed, const struct now *now)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        struct container_record *c = &r->containers[i];
        moment_set(&c->live.started, c->current->started_wall_ns, now);
        moment_set(&c->live.ended, c->current->finished_wall_ns, now);
        moment_set(&c->live.previous_ended, c->previous->finished_wall_ns, now);
        moment_set(&c->live.backoff, c->backoff_wall_ns, now);
        if (c->live.backoff.boot_ns < 0 || observed->halt_boot_ns) /* A reboot resets the back-off, as on a kubelet. */
            c->backoff_ms = 0;
    }
}

static bool has_addresses_of(const struct pod_record *r, const struct observed_sandbox *sandbox)
{
    if (!r->pod_ips || strv_len(r->pod_ips) != sandbox->ips_len)
        return false;
    for (size_t i = 0; i < sandbox->ips_len; i++)
        if (!str_eq(r->pod_ips[i], sandbox->ips[i]))
            return false;
    return true;
}

static void merge_sandboxes(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed)
{
    for (size_t i = 0; i < observed->sandboxes_len; i++)
        if (observed->sandboxes[i].attempt >= r->next_sandbox_attempt)
            r->next_sandbox_attempt = observed->sandboxes[i].attempt + 1;
    const struct observed_sandbox *s = sandbox_usable(pod, observed);
    if (!s)
        return;
    r->had_sandbox = true;
    if (s->ips_len == 0)
        return;
    if (!r->pod_ips && !r->live.volumes_ready)
        return; /* The first address is not reported before the volumes are ready. */
    if (has_addresses_of(r, s))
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

/* The source may not report a deletion again, so it is recorded even before the runtime has listed the pod. */
static void detect_deletion(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                            const struct now *now)
{
    /* The collector deletes by force, but the pod has only put off its graceful stop for that. */
    const int64_t grace_ms = r->live.awaits_collector ? spec_grace_ms(pod) : deletion_grace_ms(pod);

    if (pod && pod->metadata.deletion_timestamp.has)
        record_stop(r, STOP_DELETED, grace_ms, now);
    if (!observed->sources_ready || observed->in_source)
        return;
    if (r->stop != STOP_NONE && !r->live.stop_is_own) {
        r->live.stop_is_own = true;
        /* Its replacement may run already, so the grace period counts from the stop of the earlier agent. */
        const int64_t begin_ns = now->boot_ns - elapsed_ns_between(r->stop_wall_ns, now->wall_ns);

        if (begin_ns < (r->live.ending_boot_ns ? r->live.ending_boot_ns : now->boot_ns))
            r->live.ending_boot_ns = begin_ns > 0 ? begin_ns : 1;
    }
    record_stop(r, STOP_REMOVED, observed->orphan_grace_ms.has ? observed->orphan_grace_ms.value : grace_ms, now);
}

/* A pod with the policy Never gets another sandbox only if it has no containers yet, or if a rule restarts them all. */
bool pod_ends_with_sandbox(const struct pod_record *r, const struct k8s_pod *pod)
{
    if (pod_restart_policy(pod) != RESTART_NEVER || restart_all_is_triggered(r, pod))
        return false;
    for (const struct container_record *c = r->containers; c < r->containers + r->containers_len; c++)
        if (c->kind != CONTAINER_EPHEMERAL && c->current->state != RT_CONTAINER_NONE && !c->before_restart_all)
            return true;
    return false;
}

static bool has_exceeded_deadline(const struct pod_record *r, const struct k8s_pod *pod, const struct now *now)
{
    if (!pod->spec.active_deadline_seconds.has || !r->live.started.boot_ns)
        return false;
    return now->boot_ns - r->live.started.boot_ns >= pod->spec.active_deadline_seconds.value * NS_PER_S;
}

/* Detects that a pod which is still wanted has to fail. */
static void detect_pod_failure(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                               const struct now *now, struct pod_events *events)
{
    if (!pod || pod_ends(pod, r))
        return;

    if (has_exceeded_deadline(r, pod, now)) {
        record_stop(r, STOP_DEADLINE, spec_grace_ms(pod), now);
        pod_events_add(events, NULL, NULL, REASON_DEADLINE_EVENT);
        return;
    }
    const bool loses_sandbox = observed->halt_boot_ns || !sandbox_usable(pod, observed);
    if (r->had_sandbox && loses_sandbox && pod_ends_with_sandbox(r, pod))
        record_stop(r, STOP_SANDBOX_LOST, spec_grace_ms(pod), now);
}

/* Starts the grace period of a pod that ends, and records why each run is stopped. */
static void record_run_stops(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                             const struct now *now)
{
    if (!pod && !observed->sources_ready)
        return;
    const bool ends = pod_ends(pod, r);

    if (!ends && !observed->halt_boot_ns)
        r->live.ending_boot_ns = 0;
    else if (!r->live.ending_boot_ns)
        r->live.ending_boot_ns = now->boot_ns;
    for (size_t i = 0; i < r->containers_len; i++) {
        struct container_record *c = &r->containers[i];

        if (c->current->state == RT_CONTAINER_RUNNING)
            run_stop_record(c, ends ? RUN_STOP_POD : run_stop_cause(pod, r, observed, c), now);
    }
}

static void merge_pod_object(struct pod_record *r, const struct k8s_pod *pod, const struct now *now)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        (void)pod_record_add_container(r, c.spec->name, c.kind);
    }
    if (!r->start_wall_ns)
        r->start_wall_ns = pod->status.start_time.has ? pod->status.start_time.unix_ns : now->wall_ns;
    /* A start time before the object's creation means that this machine's clock was behind. */
    int64_t created_wall_ns = pod->metadata.creation_timestamp.has ? pod->metadata.creation_timestamp.unix_ns : 0;
    moment_set(&r->live.started, r->start_wall_ns > created_wall_ns ? r->start_wall_ns : created_wall_ns, now);
    enum pod_phase reported = phase_from_name(pod->status.phase);
    if (phase_is_terminal(reported) && !phase_is_terminal(r->phase)) {
        r->phase = reported;
        record_string(&r->reason, pod->status.reason);
        record_string(&r->message, pod->status.message);
    }
    if (phase_is_terminal(reported) || (phase_is_terminal(r->phase) && r->live.status_delivered))
        r->end_is_tentative = false;
    record_reported_statuses(r, pod);
    if (r->pod_ips || pod->spec.host_network || !pod->status.pod_ips.len)
        return;
    r->pod_ips = strv_new();
    for (size_t i = 0; i < pod->status.pod_ips.len; i++)
        strv_push(&r->pod_ips, str_or(pod->status.pod_ips.items[i].ip, ""));
}

/* ---- Events about waits, each of which is sent once ---- */

static void add_backoff_events(const struct k8s_pod *pod, const struct container_ref *ref, struct container_record *c,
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

static void add_waiting_events(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                               const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    if (r->stop != STOP_NONE || phase_is_terminal(r->phase) || r->verdict != VERDICT_ADMITTED)
        return;
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref ref = containers_at(pod, i);
        struct container_record *c = container_record_at(r, i, ref.spec->name);
        if (c)
            add_backoff_events(pod, &ref, c, policy, now, events);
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

/* A restart back-off belongs to an image. A new image starts at once, but a change back to the old one does not. */
static void update_backoff_exemptions(struct pod_record *r, const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref ref = containers_at(pod, i);
        struct container_record *c = container_record_at(r, i, ref.spec->name);
        if (c)
            c->live.skips_backoff = c->current->state != RT_CONTAINER_RUNNING && container_is_changed(&ref, c) &&
                                    !(c->backoff_image && str_eq(c->backoff_image, ref.spec->image));
    }
}

/* When a container's image changes, the check results and the pull back-off of the old image no longer apply. */
static void reset_changed_images(struct pod_record *r, const struct k8s_pod *pod)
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
        merge_pod_object(r, pod, now);
    if (!observed->listed) {
        update_boot_times(r, observed, now);
        detect_deletion(r, pod, observed, now);
        return;
    }
    for (size_t i = observed->containers_len; i-- > 0;) /* oldest first */
        merge_observed_run(r, pod, observed->containers[i]);
    complete_container_records(r, pod, observed, now);
    update_boot_times(r, observed, now);
    oom_add_events(r, now, events);
    merge_sandboxes(r, pod, observed);
    detect_pod_failure(r, pod, observed, now, events);
    detect_deletion(r, pod, observed, now);
    if (pod)
        record_restart_all(r, pod, now);
    record_run_stops(r, pod, observed, now);
    if (observed->network_ready)
        r->live.reported_network = false;

    if (!pod)
        return;
    update_backoff_exemptions(r, pod);
    reset_changed_images(r, pod);
    if (observed->in_source) { /* A stored object's status can be much older than the record. */
        record_reported_health(r, pod);
        record_reported_errors(r, pod);
    }
    add_waiting_events(r, pod, observed, policy, now, events);
}
