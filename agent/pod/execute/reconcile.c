/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reconcile.c - one reconcile pass over one pod. It merges the observed state into the pod's record, plans and starts
 * the next actions, then reports the status and saves the record if they have changed.
 */
#include "base/clock.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/network_pods.h"
#include "decide/status.h"
#include "decide/unknown_fields.h"
#include "decide/unsupported.h"
#include "pod/selinux.h"
#include "pod/termination.h"
#include "worker.h"

/*
 * Each pass reads the pod's state from the runtime with a synchronous call, and converts it for decide/.
 *
 * Two kinds of change are held back. The effect of an action in flight is visible only after the action has completed.
 * A container's exit is visible only together with its termination message (terminationMessagePath), so that no
 * status has one without the other.
 */

/* ---- termination messages ---- */

/* The pod is blocked while the read is retried, so a stopping pod has a shorter limit. */
enum { READ_RETRY_MAX_MS = 10 * 60 * 1000, READ_RETRY_STOPPING_MS = 10 * 1000 };

static void read_termination_file(struct loop_timer *t);

static bool retries_read(struct pod_call *call)
{
    const bool stopping = call->worker && call->worker->record->stop != STOP_NONE;
    return call_retry(call, stopping ? READ_RETRY_STOPPING_MS : READ_RETRY_MAX_MS, read_termination_file);
}

static void on_termination_message(void *user, const char *text)
{
    struct pod_call *call = user;
    struct pod_worker *w = call->worker;
    if (!text && retries_read(call))
        return;
    if (w) {
        struct rt_container ended = *call->ended;
        AUTO(free) char *both = NULL;
        if (!str_empty(text) && !str_empty(ended.message))
            both = xasprintf("%s: %s", ended.message, text);
        ended.message = both ? both : str_or(text, ended.message);
        w->ended = xgrow(w->ended, &w->ended_cap, w->ended_len + 1, sizeof(*w->ended));
        w->ended[w->ended_len++] = rt_container_keep(&ended);
        worker_dirty(w);
    }
    call_free(call);
}

static void on_termination_file(void *user, const char *text)
{
    struct pod_call *call = user;
    const struct k8s_pod *pod = call->worker ? worker_pod(call->worker) : NULL;
    struct container_ref ref;
    bool fallback = text && !*text && call->ended->exit_code != 0 && call->ended->log_path && pod &&
                    containers_find(pod, call->ended->name, &ref) &&
                    str_eq(ref.spec->termination_message_policy, "FallbackToLogsOnError");
    if (!fallback) {
        on_termination_message(call, text);
        return;
    }
    pod_files_read_log(call->all->ports->files, call->ended->log_path, TERMINATION_LOG_LINES, TERMINATION_LOG_BYTES,
                       on_termination_message, call);
}

static void read_termination_file(struct loop_timer *t)
{
    struct pod_call *call = container_of(t, struct pod_call, grace);
    const struct rt_container *c = call->ended;
    AUTO(arena_unref) struct arena *arena = arena_new(64 * 1024);
    if (!call->worker) {
        call_free(call);
        return;
    }
    pod_files_read_tail(call->all->ports->files,
                        path_of_termination_log(call->all, call->worker->record->uid, c->name, c->attempt, arena),
                        TERMINATION_FILE_BYTES, on_termination_file, call);
}

static void read_termination_message(struct pod_worker *w, const struct rt_container *c)
{
    struct pod_call *call;
    list_each(call, &w->calls, struct pod_call, node)
        if (call->ended && str_eq(call->ended->id, c->id))
            return;
    call = call_new(w, ACT_NONE, NULL);
    call->ended = rt_container_ref(c);
    read_termination_file(&call->grace);
}

/* ---- containers ---- */

static bool is_exit_of(const struct rt_container *known, const struct rt_container *c)
{
    return known->state == RT_CONTAINER_EXITED && known->attempt == c->attempt;
}

/* Returns the final state of an exited container, or NULL if its termination message has not been read yet. */
static const struct rt_container *find_exit_state(const struct pod_worker *w, const struct container_record *rec,
                                                  const struct rt_container *c)
{
    for (size_t i = 0; i < w->ended_len; i++)
        if (str_eq(w->ended[i]->id, c->id))
            return w->ended[i];
    return rec && (rec->current->attempt > c->attempt || is_exit_of(rec->current, c)) ? c : NULL;
}

/* Returns the container state that the planner should see, or NULL to hide the container. */
static const struct rt_container *observe_container(struct pod_worker *w, const struct rt_container *c, bool *all_known)
{
    const struct container_record *rec = pod_record_container(w->record, c->name);
    const struct rt_container *before = rec && str_eq(rec->current->id, c->id) ? rec->current : NULL;
    enum pod_act act = rec ? rec->live.in_flight : ACT_NONE;
    if (c->state == RT_CONTAINER_EXITED) {
        const struct rt_container *end = find_exit_state(w, rec, c);
        if (end)
            return end;
        read_termination_message(w, c);
        *all_known = false;
        return before;
    }
    if ((act == ACT_CONTAINER_CREATE && c->attempt >= rec->next_attempt) ||
        (act == ACT_CONTAINER_START && c->state == RT_CONTAINER_RUNNING))
        return before;
    return c;
}

/* Drops the cached exit states of containers that no longer exist. */
static void prune_exit_states(struct pod_worker *w, const struct rt_container_list *list)
{
    size_t kept = 0;
    for (size_t i = 0; i < w->ended_len; i++) {
        bool exists = false;
        for (size_t j = 0; j < list->len && !exists; j++)
            exists = str_eq(list->items[j]->id, w->ended[i]->id);
        if (exists)
            w->ended[kept++] = w->ended[i];
        else
            rt_container_unref(w->ended[i]);
    }
    w->ended_len = kept;
}

void observe_done(struct pod_worker *w)
{
    prune_exit_states(w, &(struct rt_container_list){ .len = 0 });
    free(w->ended);
}

const struct rt_container *observe_find(const struct pod_worker *w, const char *id)
{
    struct rt_containers *containers = w->all->ports->runtime->containers;
    struct rt_container_list list = containers->ops->list(containers, w->record->uid);
    for (size_t i = 0; i < list.len; i++)
        if (str_eq(list.items[i]->id, id))
            return list.items[i];
    return NULL;
}

/* ---- sandboxes ---- */

struct rt_sandbox_list observe_sandboxes(const struct pod_worker *w)
{
    struct rt_sandboxes *sandboxes = w->all->ports->runtime->sandboxes;
    return sandboxes->ops->list(sandboxes, w->record->uid);
}

size_t observe_addresses(const struct pod_worker *w, const struct rt_sandbox *s, struct arena *arena,
                         const char *const **ret)
{
    const struct pod_policy *node = &w->all->settings->policy;
    return pod_addresses(s->ips.items, s->ips.len, node->host_ips_len ? node->host_ips[0] : NULL, arena, ret);
}

static void observe_all_sandboxes(const struct pod_worker *w, struct pod_observed *seen, struct arena *arena)
{
    struct rt_sandbox_list list = observe_sandboxes(w);
    struct seen_sandbox *items = arena_alloc(arena, (list.len + 1) * sizeof(*items));
    bool creating = w->record->live.in_flight[LANE_SANDBOX] == ACT_SANDBOX_CREATE;
    for (size_t i = 0; items && i < list.len; i++) {
        const struct rt_sandbox *s = &list.items[i];
        if (creating && s->attempt >= w->record->next_sandbox_attempt)
            continue;
        struct seen_sandbox *one = &items[seen->sandboxes_len++];
        *one = (struct seen_sandbox){ .id = s->id,
                                      .attempt = s->attempt,
                                      .ready = s->state == RT_SANDBOX_READY,
                                      .resources = arena_copy(arena, &s->resources, sizeof(s->resources)) };
        one->ips_len = observe_addresses(w, s, arena, &one->ips);
    }
    seen->sandboxes = items;
}

/* A stored pod may be out of date: it may have been deleted, or a power cut may have rolled its record back. A manifest
 * is read in a moment, so its pod always waits. The API server may be unreachable, so its pods wait only for a while,
 * and only if they would have to start from scratch. */
static bool waits_for_source(const struct pod_worker *w, const struct pod_observed *seen)
{
    if (!w->object || w->in_source || w->unwanted || w->all->sources_ready)
        return false;
    if (pod_is_static(worker_pod(w)))
        return str_eq(pod_source(worker_pod(w)), "file");
    return loop_timer_running(&w->all->first_list) && !(seen->sandboxes_len && seen->sandboxes[0].ready);
}

/* A pod that has ended has released its devices. Its status keeps their last health, which may explain a failure. */
static const struct seen_devices *observe_devices(const struct pod_worker *w, struct arena *arena)
{
    const struct k8s_pod *pod = worker_pod(w);
    if (!w->has_ended && !phase_is_terminal(w->record->phase))
        return pod_devices_seen(w->all->ports->devices, pod, arena);
    const struct k8s_pod_status *last = w->status.status ? w->status.status : &pod->status;
    struct seen_devices *seen = arena_alloc(arena, (pod->spec.containers.len + 1) * sizeof(*seen));
    for (size_t i = 0; seen && i < last->container_statuses.len; i++) {
        const struct k8s_container_status *s = &last->container_statuses.items[i];
        struct container_ref c;
        void *copy; /* The next report frees the last one. */
        if (!s->allocated_resources_status.len || !containers_find(pod, s->name, &c) || c.kind != CONTAINER_MAIN ||
            json_copy(&k8s_container_status_type, s, 0, arena, &copy) < 0)
            continue;
        s = copy;
        seen[c.index] = (struct seen_devices){ s->allocated_resources_status.items, s->allocated_resources_status.len };
    }
    return seen;
}

static struct pod_observed observe(struct pod_worker *w, struct arena *arena)
{
    const struct pods *p = w->all;
    const struct rt_health health = worker_update_backend(w, arena);
    struct rt_containers *containers = p->ports->runtime->containers;
    struct rt_container_list list = containers->ops->list(containers, w->record->uid);
    const struct rt_container **shown = arena_alloc(arena, (list.len + 1) * sizeof(*shown));
    struct pod_observed seen = {
        .containers = shown,
        .devices = w->object ? observe_devices(w, arena) : NULL,
        .sources_ready = p->sources_ready || w->unwanted,
        .in_source = w->in_source,
        .has_api = p->ports->cluster->ops->status,
        .network_ready = health.network_ready,
        .network_message = arena_strdup(arena, health.network_message),
    };
    bool all_known = shown;
    prune_exit_states(w, &list);
    for (size_t i = 0; shown && i < list.len; i++) {
        const struct rt_container *c = observe_container(w, list.items[i], &all_known);
        if (c)
            shown[seen.containers_len++] = c;
    }
    observe_all_sandboxes(w, &seen, arena);
    seen.listed = all_known && !health.lists_are_stale && seen.sandboxes && !waits_for_source(w, &seen);
    return seen;
}

/* ---- admission ---- */

/* This follows the scheduler: a force-deleted pod frees its resources at once, even if it is still terminating. */
static bool holds_resources(const struct pod_worker *w)
{
    return (w->in_source || !(w->unwanted || w->all->sources_ready)) && w->record->verdict == VERDICT_ADMITTED &&
           !phase_is_terminal(w->record->phase) && w->object;
}

/* Evicts less important pods. The new pod waits until they have stopped (pods_room()). */
static enum admission_answer preempt_for(struct pods *p, const struct k8s_pod *pod, struct admission_pod *others,
                                         size_t len, struct refusal *ret)
{
    const struct word_text *preempted = word_text(WORD_PREEMPTED), *no_capacity = word_text(WORD_NO_ROOM);
    if (!preemption_choose(pod, &p->settings->node, others, len)) {
        *ret = (struct refusal){ no_capacity->reason, no_capacity->format };
        return ADMISSION_REFUSES;
    }
    for (size_t i = 0; i < len; i++) {
        const char *uid = others[i].pod->metadata.uid;
        if (!others[i].victim)
            continue;
        log_warn("pod", "preempted", "pod=%s/%s for=%s/%s", others[i].pod->metadata.namespace,
                 others[i].pod->metadata.name, pod->metadata.namespace, pod->metadata.name);
        report_warning(worker_get(p, uid), WORD_PREEMPTED, NULL);
        (void)pods_evict(p, uid, preempted->reason, preempted->format, NULL, spec_grace_ms(others[i].pod));
    }
    return ADMISSION_PREEMPTS;
}

/* A finished pod requests no resources. A stopping pod is still running, so it counts. */
static const struct k8s_pod *pod_holding_resources(const struct pod_worker *w)
{
    bool runs = w->object && !w->forgotten && w->record->verdict == VERDICT_ADMITTED &&
                !phase_is_terminal(w->record->phase);
    return runs ? worker_pod(w) : NULL;
}

/* An admitted pod's requests change only in its own pass, when a resize is granted. */
static void cache_requests(struct pod_worker *w)
{
    w->has_requests = holds_resources(w);
    if (w->has_requests)
        w->requests = admission_requests_of(worker_pod(w));
}

static enum admission_answer check_pod_admission(const struct pod_worker *w, const struct k8s_pod *pod,
                                                 struct arena *arena, struct refusal *ret)
{
    struct pods *p = w->all;
    struct admission_node node = p->settings->node;
    struct admission_pod *others = arena_alloc(arena, (map_len(&p->active) + 1) * sizeof(*others));
    size_t len = 0;
    const struct pod_worker *other;
    for (size_t i = 0; others && (other = worker_next_active(p, &i));)
        if (other != w && holds_resources(other))
            others[len++] = (struct admission_pod){ .pod = worker_pod(other),
                                                    .requests = other->has_requests ? &other->requests : NULL,
                                                    .goes = other->record->stop != STOP_NONE };
    node.shuts_down = p->shutdown.begun;
    node.may_be_old = p->doubt && p->settings->node_read_boot_ns < w->came_boot_ns;
    enum admission_answer result = admission_answer(pod, &node, others, len, arena, ret);
    return result == ADMISSION_PREEMPTS && pod == worker_pod(w) ? preempt_for(p, pod, others, len, ret) : result;
}

/* A pod may have to wait for a device plugin: a new pod before admission, and an admitted pod after a reboot. */
static enum devices_answer request_pod_devices(struct pod_worker *w, const struct k8s_pod *pod, struct arena *arena,
                                               const char **why)
{
    *why = NULL;
    enum devices_answer result = pod_devices_ask(w->all->ports->devices, pod, arena, why);
    if (result == DEVICES_GRANTED)
        record_string(&w->devices_awaited, NULL);
    else if (*why && !str_eq(*why, w->devices_awaited) && (result != DEVICES_REFUSED || w->record->verdict)) {
        record_string(&w->devices_awaited, *why);
        report_warning(w, result == DEVICES_UNPREPARED ? WORD_CLAIMS_AWAITED : WORD_DEVICES_AWAITED, *why);
    }
    return result;
}

static bool has_pod_directory(const struct pod_worker *w, struct arena *arena)
{
    return pod_files_may_exist(w->all->ports->files,
                               arena_printf(arena, "%s/pods/%s", w->all->settings->root_dir, w->record->uid));
}

/* A pod that has already run on this node skips the admission checks. Its containers prove that it was admitted. */
static void admit(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    struct pod_record *r = w->record;
    const struct k8s_pod *pod = worker_pod(w);
    if (r->verdict != VERDICT_NONE || !w->in_source)
        return;
    enum pod_phase reported = phase_from_name(pod->status.phase);
    struct refusal refusal;
    if (!w->came_boot_ns)
        w->came_boot_ns = now->boot_ns;
    bool skips_checks = w->has_containers || phase_is_terminal(reported) || reported == PHASE_RUNNING ||
                        pod->metadata.deletion_timestamp.has;
    enum admission_answer result = skips_checks ? ADMISSION_ADMITS : check_pod_admission(w, pod, arena, &refusal);
    const enum pinning_result pinning =
        result == ADMISSION_ADMITS && !skips_checks ? worker_request_pinning(w, arena, &refusal) : PINNING_GRANTED;
    if (pinning == PINNING_AWAITED)
        return;
    if (pinning == PINNING_REFUSED)
        result = ADMISSION_REFUSES;
    enum devices_answer devices = DEVICES_GRANTED;
    if (result == ADMISSION_ADMITS && !skips_checks)
        devices = request_pod_devices(w, pod, arena, &refusal.message);
    if (devices == DEVICES_AWAITED || devices == DEVICES_UNPREPARED)
        return;
    if (devices == DEVICES_REFUSED) {
        refusal.reason = word_reason(WORD_NO_ROOM);
        result = ADMISSION_REFUSES;
    }
    if (result == ADMISSION_ADMITS) {
        note_verdict(r, NULL, NULL);
        if (phase_is_terminal(reported) && !w->has_containers && !has_pod_directory(w, arena))
            note_nothing_created(r);
        if (!skips_checks && w->all->settings->node.lacks_selinux_module && pod_has_selinux_options(pod))
            report_warning(w, WORD_SE_LINUX, NULL);
        return;
    }
    if (result == ADMISSION_ASKS_AGAIN) {
        w->all->doubt(w->all->doubt_user);
        return;
    }
    if (result == ADMISSION_PREEMPTS)
        return;
    note_verdict(r, refusal.reason, refusal.message);
    if (has_pod_directory(w, arena))
        note_directory_found(r);
    struct pod_cluster *cluster = w->all->ports->cluster;
    cluster->ops->refused(cluster, pod, refusal.reason, refusal.message);
    log_warn("pod", "refused", "pod=%s/%s reason=%s error=" LOG_Q, r->namespace_, r->name, refusal.reason,
             LOG_QUOTE(refusal.message));
}

/* Assigns the ID range of a user namespace. A pod's record reserves its range until the pod is fully cleaned up. */
static void assign_user_namespace(struct pod_worker *w, struct arena *arena)
{
    const struct pods *p = w->all;
    struct pod_record *r = w->record;
    struct rt_ids chosen, *taken;
    size_t len = 0;
    const struct pod_worker *other;
    if (!pod_has_own_users(worker_pod(w)) || r->users.len || r->verdict != VERDICT_ADMITTED || !r->remains_made)
        return;
    taken = arena_alloc(arena, (map_len(&p->active) + 1) * sizeof(*taken));
    for (size_t i = 0; taken && (other = worker_next_active(p, &i));)
        if (other->record->users.len)
            taken[len++] = other->record->users;
    if (taken && users_choose(&p->settings->users, taken, len, &chosen))
        note_users(r, &chosen);
}

/* A resize goes through the same admission as a new pod. The pod keeps its current resources until it is granted. */
static void grant_resize(struct pod_worker *w, struct arena *arena, struct pod_events *events)
{
    const struct k8s_pod *desired = K8S_OBJECT_AS(w->desired, k8s_pod);
    struct pod_record *r = w->record;
    struct refusal refusal;
    if (!desired && r->live.resize_refusal)
        note_resize_waits(r, NULL, NULL, events);
    if (!desired || r->live.in_flight[LANE_RESIZE] != ACT_NONE || r->stop != STOP_NONE || phase_is_terminal(r->phase))
        return;
    const char *obstacle = worker_resize_obstacle(w, desired);
    if (obstacle)
        refusal = (struct refusal){ word_reason(WORD_INFEASIBLE), obstacle };
    enum admission_answer result =
        obstacle || admission_resize_is_infeasible(desired, &w->all->settings->node, arena, &refusal)
            ? ADMISSION_REFUSES
            : check_pod_admission(w, desired, arena, &refusal);
    if (result == ADMISSION_ASKS_AGAIN) {
        w->all->doubt(w->all->doubt_user);
    } else if (result != ADMISSION_ADMITS) { /* A resize never preempts other pods. */
        note_resize_waits(r, desired, &refusal, events);
    } else {
        note_resize(r, worker_pod(w), desired, events);
        k8s_object_unref(w->object);
        w->object = TAKE_PTR(w->desired);
        w->object_unsaved = true;
        r->live.volumes_stale = r->live.contents_stale = true; /* Volumes may expose the allocated resources. */
        pods_room(w->all);
    }
}

static void check_support(struct pod_worker *w, struct arena *arena)
{
    if (w->checked)
        return;
    w->checked = true;
    const char *why = w->all->settings->makes_network ? replaced_message(worker_pod(w), arena) : NULL;
    if (why) {
        if (!w->record->live.replaced && network_pod_role(worker_pod(w)) == NETWORK_ROLE_PLUGIN)
            log_warn("pod",
                     "a CNI plugin is not run: NetworkPolicy is not enforced here, and other nodes may lack a route to "
                     "this node's pods",
                     "pod=%s/%s", w->record->namespace_, w->record->name);
        note_replaced(w->record, why);
        return;
    }
    why = unsupported_message(worker_pod(w), k8s_object_unknown(w->object), pod_volumes_unsupported(worker_pod(w)),
                              arena);
    note_unsupported(w->record, why);
}

/* The stored object has no unknown fields. If an earlier agent has admitted the pod, that one has sent the event. */
static void warn_of_unknown_fields(struct pod_worker *w, struct arena *arena)
{
    if (!w->in_source || w->record->verdict != VERDICT_ADMITTED)
        return;
    const char *names = unknown_fields_list(k8s_object_unknown(w->object), arena);
    const bool inherited = !TAKE(w->has_checked_fields, true) && !w->came_boot_ns;
    const uint64_t hash = json_hash_string(names);
    if (names && TAKE(w->unknown_fields, hash) != hash && !inherited && !phase_is_terminal(w->record->phase))
        report_warning(w, WORD_UNKNOWN_FIELDS, names);
}

/* ---- the pass ---- */

static void start_planned_actions(struct pod_worker *w, const struct pod_plan *plan, const struct now *now,
                                  struct pod_events *events)
{
    for (size_t i = 0; i < plan->len; i++)
        note_begin(w->record, worker_pod(w), &plan->actions[i], &w->all->settings->policy, now, events);
    report_events(w, events); /* These events must precede those of actions that fail at once. */
    pod_events_done(events);
    for (size_t i = 0; i < plan->len; i++)
        act_start(w, &plan->actions[i]);
}

static void log_waiting(struct pod_worker *w, const struct pod_plan *plan)
{
    char *now = !plan->waits_for      ? NULL
                : w->backend_is_stale ? xstrdup("the pod is waiting for its container runtime, which cannot be reached")
                : plan->waiter        ? xasprintf("container %s is waiting for %s", plan->waiter, plan->waits_for)
                                      : xasprintf("the pod is waiting for %s", plan->waits_for);
    if (now && !str_eq(now, w->waits_for))
        log_debug("pod", "waiting", "pod=%s/%s why=" LOG_Q, w->record->namespace_, w->record->name, LOG_QUOTE(now));
    free(w->waits_for);
    w->waits_for = now;
}

static void arm_wake_timer(struct pod_worker *w, const struct pod_plan *plan, int64_t boost_wake_ns,
                           const struct now *now)
{
    bool retries = w->status_retry.not_before_boot_ns > now->boot_ns;
    const int64_t deadlines_ns[] = { plan->wake_boot_ns, boost_wake_ns, report_save_held_until(w),
                                     retries ? w->status_retry.not_before_boot_ns : report_held_until(w) };
    int64_t due_ns = 0;
    for (size_t i = 0; i < ARRAY_LEN(deadlines_ns); i++)
        if (deadlines_ns[i] > now->boot_ns && (!due_ns || deadlines_ns[i] < due_ns))
            due_ns = deadlines_ns[i];
    if (due_ns)
        loop_timer_start(&w->wake, (due_ns - now->boot_ns + NS_PER_MS - 1) / NS_PER_MS);
    else
        loop_timer_stop(&w->wake);
}

static void update_probes(struct pod_worker *w, struct arena *arena)
{
    const struct probe_target *targets = NULL;
    size_t len = 0;
    if (!w->object)
        return;
    if (w->record->verdict == VERDICT_ADMITTED && !w->forgotten)
        len = probe_targets(worker_pod(w), w->record, &w->all->settings->policy, arena, &targets);
    if (len || w->probed)
        probes_set(w->all->ports->probes, w->object, targets, len);
    w->probed = len;
}

/* A pod that is ending starts nothing, so it needs no devices. It needs its tokens until its containers stop. */
static void request_references(struct pod_worker *w, struct pod_observed *seen, struct arena *arena)
{
    struct pod_refs *refs = w->all->ports->refs;
    const enum pod_stage stage = pod_stage(worker_pod(w), w->record, seen);
    const char *why;
    if (stage == STAGE_STOPPING && w->object && seen->in_source)
        seen->refs = refs->ops->known(refs, w->object);
    if (stage != STAGE_ACTIVE && stage != STAGE_WAITING)
        return;
    seen->refs = refs->ops->known(refs, w->object);
    worker_observe_pinning(w, seen, arena);
    seen->awaits_devices = request_pod_devices(w, worker_pod(w), arena, &why) != DEVICES_GRANTED;
}

/* Devices are released after the sandbox has stopped, because a network interface stays in it until then. */
static void update_liveness(struct pod_worker *w, const struct pod_observed *seen)
{
    if (!seen->listed)
        return;
    const enum pod_stage stage = pod_stage(worker_pod(w), w->record, seen);
    const enum pod_act sandbox_act = w->record->live.in_flight[LANE_SANDBOX];
    const bool is_wanted = w->in_source && stage < STAGE_STOPPING;
    bool has_ended = stage > STAGE_STOPPING && sandbox_act != ACT_SANDBOX_CREATE && sandbox_act != ACT_SANDBOX_STOP;
    for (size_t i = 0; i < seen->sandboxes_len; i++)
        has_ended = has_ended && !seen->sandboxes[i].ready;
    if (is_wanted != w->is_wanted || has_ended != w->has_ended)
        pods_liveness_changed(w->all);
    w->is_wanted = is_wanted;
    w->has_ended = has_ended;
}

static bool observe_claims(struct pod_worker *w)
{
    const char *why = NULL;
    if (!pod_devices_has_claims(w->all->ports->devices, w->record->uid, &why))
        return false;
    if (w->has_ended && why && !str_eq(why, w->devices_awaited)) {
        record_string(&w->devices_awaited, why);
        report_warning(w, WORD_CLAIMS_REMAIN, why);
    }
    return true;
}

/* Only an event about the pod itself can give a finished pod something to do. */
static bool is_finished(const struct pod_worker *w, enum pod_stage stage)
{
    return stage == STAGE_FINISHED && w->in_source && phase_is_terminal(w->record->phase) &&
           w->record->live.status_delivered;
}

void reconcile_pod(struct pod_worker *w)
{
    if (w->forgotten)
        return;
    AUTO(arena_unref) struct arena *arena = arena_new(16 * MIB);
    AUTO(pod_plan_done) struct pod_plan plan = { .actions = NULL };
    struct pod_events events = { .arena = arena };
    struct now now = clock_now();
    struct pod_observed seen = observe(w, arena);
    const struct pod_policy *policy = &w->all->settings->policy;

    /* An observed container can be the record's own copy, which note_seen() may replace. */
    for (size_t i = 0; i < seen.containers_len; i++)
        (void)rt_container_ref(seen.containers[i]);
    w->has_containers = seen.containers_len;
    if (w->object && seen.listed) {
        admit(w, &now, arena);
        assign_user_namespace(w, arena);
        check_support(w, arena);
        warn_of_unknown_fields(w, arena);
    }
    note_seen(w->record, worker_pod(w), &seen, policy, &now, &events);
    update_liveness(w, &seen);
    seen.has_claims = observe_claims(w);
    request_references(w, &seen, arena);
    if (seen.listed && !w->boost.in_flight)
        grant_resize(w, arena, &events);
    enum pod_stage stage = pod_stage(worker_pod(w), w->record, &seen);
    log_debug("pod", "reconcile", "pod=%s/%s stage=%s", w->record->namespace_, w->record->name, stage_name(stage));
    if ((stage != STAGE_ACTIVE && stage != STAGE_UNKNOWN) || w->record->restarting_all)
        act_cancel_starts(w);
    report_save(w, &now);
    pod_plan(worker_pod(w), w->record, &seen, policy, &now, &plan);
    log_waiting(w, &plan);
    start_planned_actions(w, &plan, &now, &events);
    if (!w->forgotten) {
        if (report_compute(w, &seen, &now) || plan.len) /* Otherwise, the record has not changed. */
            report_save(w, &now);
        report_send(w, &now);
        arm_wake_timer(w, &plan, boost_reconcile(w, &seen, &now), &now);
    }
    for (size_t i = 0; i < seen.containers_len; i++)
        rt_container_unref(seen.containers[i]);
    qos_groups_set_request(w, pod_holding_resources(w));
    cache_requests(w);
    worker_index(w, is_finished(w, stage));
    update_probes(w, arena);
    metric_observe(&pods_work_seconds, (double)(clock_boot_ns() - now.boot_ns) / NS_PER_S, "sync");
    if (w->all->reconciled)
        w->all->reconciled(w->all->reconciled_user, w->record->uid);
}
