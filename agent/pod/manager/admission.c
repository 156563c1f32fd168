/* SPDX-License-Identifier: Apache-2.0 */
/* admission.c - runs the checks for a new pod in the order of decide/admit.h, and grants resizes. */
#include "base/log.h"
#include "base/mem.h"
#include "decide/admit.h"
#include "decide/network_pods.h"
#include "decide/note.h"
#include "decide/unknown_fields.h"
#include "decide/unsupported.h"
#include "manager.h"
#include "pod/selinux.h"
#include "worker/events.h"
#include "worker/paths.h"
#include "worker/pinning.h"
#include "worker/qos_cgroups.h"

/* ---- The resources that pods hold ---- */

static bool is_admitted_and_unfinished(const struct pod_worker *w)
{
    return w->object && w->record->verdict == VERDICT_ADMITTED && !phase_is_terminal(w->record->phase);
}

/* This follows the scheduler: a force-deleted pod frees its resources at once, even if it is still terminating. */
static bool holds_resources(const struct pod_worker *w)
{
    return is_admitted_and_unfinished(w) && (w->in_source || !(w->is_removed || w->pods->sources_ready));
}

/* An admitted pod's requests change only in its own pass, when a resize is granted. A stopping pod still runs in its
 * QoS cgroup, so it counts there. */
void worker_account_resources(struct pod_worker *w)
{
    qos_cgroups_set_share(w, is_admitted_and_unfinished(w) && !w->is_forgotten ? worker_pod(w) : NULL);
    w->admission.has_requests = holds_resources(w);
    if (w->admission.has_requests)
        w->admission.requests = admission_requests_of(worker_pod(w));
}

/* ---- The checks ---- */

struct neighbours {
    struct admission_pod *items;
    size_t len;
};

/* Checks a new pod, or the desired version of a running one, against the node and the other pods. */
static enum admission_answer fit_on_node(const struct pod_worker *w, const struct k8s_pod *pod, struct arena *arena,
                                         struct neighbours *ret_others, struct refusal *ret)
{
    struct pods *p = w->pods;
    struct admission_node node = p->settings->node;
    struct neighbours others = { .items = arena_alloc(arena, (map_len(&p->active) + 1) * sizeof(*others.items)) };
    const struct pod_worker *other;

    for (size_t i = 0; others.items && (other = worker_next_active(p, &i));)
        if (other != w && holds_resources(other))
            others.items[others.len++] = (struct admission_pod){
                .pod = worker_pod(other),
                .requests = other->admission.has_requests ? &other->admission.requests : NULL,
                .goes = other->record->stop != STOP_NONE,
            };
    node.shuts_down = p->shutdown.has_begun;
    node.may_be_old = p->on_stale_node && p->settings->node_read_boot_ns < w->admission.arrival_boot_ns;
    const enum admission_answer result = admission_answer(pod, &node, others.items, others.len, arena, ret);

    if (result == ADMISSION_ASKS_AGAIN && p->on_stale_node)
        p->on_stale_node(p->stale_node_user);
    *ret_others = others;
    return result;
}

/* Evicts less important pods. The new pod waits until they have stopped; see pods_wake_waiting(). */
static enum admit_result preempt(struct pods *p, const struct k8s_pod *pod, const struct neighbours *others,
                                 struct refusal *ret)
{
    const struct word_text *preempted = word_text(WORD_PREEMPTED), *no_capacity = word_text(WORD_NO_ROOM);

    if (!preemption_choose(pod, &p->settings->node, others->items, others->len)) {
        *ret = (struct refusal){ no_capacity->reason, no_capacity->format };
        return ADMIT_REFUSED;
    }
    for (size_t i = 0; i < others->len; i++) {
        const struct k8s_pod *victim = others->items[i].pod;

        if (!others->items[i].victim)
            continue;
        log_warn("pod", "preempted", "pod=%s/%s for=%s/%s", victim->metadata.namespace, victim->metadata.name,
                 pod->metadata.namespace, pod->metadata.name);
        worker_event(worker_get(p, victim->metadata.uid), WORD_PREEMPTED, NULL);
        (void)pods_evict(p, victim->metadata.uid, preempted->reason, preempted->format, NULL, spec_grace_ms(victim));
    }
    return ADMIT_WAITS;
}

static enum admit_result run_node_check(struct pod_worker *w, struct arena *arena, struct refusal *ret)
{
    struct neighbours others;

    switch (fit_on_node(w, worker_pod(w), arena, &others, ret)) {
    case ADMISSION_ADMITS:
        return ADMIT_PASSED;
    case ADMISSION_PREEMPTS:
        return preempt(w->pods, worker_pod(w), &others, ret);
    case ADMISSION_ASKS_AGAIN:
        return ADMIT_WAITS;
    default:
        return ADMIT_REFUSED;
    }
}

static enum admit_result run_pinning_check(struct pod_worker *w, struct arena *arena, struct refusal *ret)
{
    const enum pinning_result result = worker_request_pinning(w, arena, ret);

    return result == PINNING_GRANTED ? ADMIT_PASSED : result == PINNING_AWAITED ? ADMIT_WAITS : ADMIT_REFUSED;
}

static enum admit_result run_devices_check(struct pod_worker *w, struct arena *arena, struct refusal *ret)
{
    const char *message = NULL;
    const enum devices_result result = pod_devices_request(w->pods->ports->devices, worker_pod(w), arena, &message);
    const bool rejects_pod = result == DEVICES_REFUSED && w->record->verdict == VERDICT_NONE; /* has its own event */

    if (result == DEVICES_GRANTED) {
        w->warnings.devices = 0;
        return ADMIT_PASSED;
    }
    if (!rejects_pod && worker_warning_is_new(&w->warnings.devices, message))
        worker_event(w, result == DEVICES_UNPREPARED ? WORD_CLAIMS_AWAITED : WORD_DEVICES_AWAITED, message);
    *ret = (struct refusal){ word_reason(WORD_NO_ROOM), message };
    return result == DEVICES_REFUSED ? ADMIT_REFUSED : ADMIT_WAITS;
}

bool worker_has_devices(struct pod_worker *w, struct arena *arena)
{
    struct refusal ignored;

    return run_devices_check(w, arena, &ignored) == ADMIT_PASSED;
}

/* ---- The verdict ---- */

static bool has_pod_directory(const struct pod_worker *w, struct arena *arena)
{
    return pod_files_may_exist(w->pods->ports->files, path_of_pod_directory(w, arena));
}

static void accept_pod(struct pod_worker *w, bool was_checked, struct arena *arena)
{
    const struct k8s_pod *pod = worker_pod(w);

    note_verdict(w->record, NULL, NULL);
    if (phase_is_terminal(phase_from_name(pod->status.phase)) && !w->has_containers && !has_pod_directory(w, arena))
        note_nothing_created(w->record);
    if (was_checked && w->pods->settings->node.lacks_selinux_module && pod_has_selinux_options(pod))
        worker_event(w, WORD_SE_LINUX, NULL);
}

static void reject_pod(struct pod_worker *w, const struct refusal *refusal, struct arena *arena)
{
    struct pod_cluster *cluster = w->pods->ports->cluster;
    struct pod_record *r = w->record;

    note_verdict(r, refusal->reason, refusal->message);
    if (has_pod_directory(w, arena))
        note_directory_found(r);
    cluster->ops->refused(cluster, worker_pod(w), refusal->reason, refusal->message);
    log_warn("pod", "refused", "pod=%s/%s reason=%s error=" LOG_Q, r->namespace_, r->name, refusal->reason,
             LOG_QUOTE(refusal->message));
}

static void admit_new_pod(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    static enum admit_result (*const checks[ADMIT_CHECK_NR])(struct pod_worker *, struct arena *, struct refusal *) = {
        [ADMIT_CHECK_NODE] = run_node_check,
        [ADMIT_CHECK_PINNING] = run_pinning_check,
        [ADMIT_CHECK_DEVICES] = run_devices_check,
    };
    enum admit_result results[ADMIT_CHECK_NR] = { ADMIT_UNCHECKED };
    struct refusal refusal = { .reason = NULL };
    struct admit_step step;

    if (!w->admission.arrival_boot_ns)
        w->admission.arrival_boot_ns = now->boot_ns;
    while ((step = admit_next(worker_pod(w), w->has_containers, results)).result == ADMIT_UNCHECKED)
        results[step.check] = checks[step.check](w, arena, &refusal);
    if (step.result == ADMIT_PASSED)
        accept_pod(w, results[ADMIT_CHECK_NODE] != ADMIT_UNCHECKED, arena);
    else if (step.result == ADMIT_REFUSED)
        reject_pod(w, &refusal, arena);
}

/* ---- What follows the verdict ---- */

/* Assigns the ID range of a user namespace. A pod's record reserves its range until the pod is fully cleaned up. */
static void assign_user_namespace(struct pod_worker *w, struct arena *arena)
{
    const struct pods *p = w->pods;
    struct pod_record *r = w->record;
    struct rt_ids chosen, *taken;
    size_t len = 0;
    const struct pod_worker *other;

    if (!pod_has_own_users(worker_pod(w)) || r->users.len || r->verdict != VERDICT_ADMITTED || !r->may_have_directory)
        return;
    taken = arena_alloc(arena, (map_len(&p->active) + 1) * sizeof(*taken));
    for (size_t i = 0; taken && (other = worker_next_active(p, &i));)
        if (other->record->users.len)
            taken[len++] = other->record->users;
    if (taken && users_choose(&p->settings->users, taken, len, &chosen))
        note_users(r, &chosen);
}

static void check_support(struct pod_worker *w, struct arena *arena)
{
    const struct k8s_pod *pod = worker_pod(w);
    const char *replaced = w->pods->settings->makes_network ? replaced_message(pod, arena) : NULL;

    if (!replaced) {
        note_unsupported(w->record,
                         unsupported_message(pod, k8s_object_unknown(w->object), pod_volumes_unsupported(pod), arena));
        return;
    }
    if (!w->record->live.replaced && network_pod_role(pod) == NETWORK_ROLE_PLUGIN)
        log_warn("pod",
                 "a CNI plugin is not run: NetworkPolicy is not enforced here, and other nodes may lack a route to "
                 "this node's pods",
                 "pod=%s/%s", w->record->namespace_, w->record->name);
    note_replaced(w->record, replaced);
}

/* The stored object has no unknown fields. If an earlier agent has admitted the pod, that one has sent the event. */
static void warn_of_unknown_fields(struct pod_worker *w, struct arena *arena)
{
    const char *names = unknown_fields_list(k8s_object_unknown(w->object), arena);
    const bool inherited = !TAKE(w->admission.fields_are_checked, true) && !w->admission.arrival_boot_ns;

    if (worker_warning_is_new(&w->warnings.unknown_fields, names) && !inherited && !phase_is_terminal(w->record->phase))
        worker_event(w, WORD_UNKNOWN_FIELDS, names);
}

void worker_admit(struct pod_worker *w, const struct now *now, struct arena *arena)
{
    if (w->in_source && w->record->verdict == VERDICT_NONE)
        admit_new_pod(w, now, arena);
    assign_user_namespace(w, arena);
    if (!TAKE(w->admission.support_is_checked, true))
        check_support(w, arena);
    if (w->in_source && w->record->verdict == VERDICT_ADMITTED)
        warn_of_unknown_fields(w, arena);
}

/* ---- Resizes ---- */

/* The pod keeps its current resources until the new ones pass the node's check. A resize never preempts other pods. */
void worker_admit_resize(struct pod_worker *w, struct arena *arena, struct pod_events *events)
{
    const struct k8s_pod *desired = K8S_OBJECT_AS(w->desired, k8s_pod);
    struct pod_record *r = w->record;
    struct neighbours others;

    if (!desired && r->live.resize_refusal)
        note_resize_waits(r, NULL, NULL, events);
    if (!desired || r->live.in_flight[LANE_RESIZE] != ACT_NONE || r->stop != STOP_NONE || phase_is_terminal(r->phase))
        return;
    struct refusal refusal = { word_reason(WORD_INFEASIBLE), worker_resize_obstacle(w, desired) };
    const bool is_infeasible = refusal.message ||
                               admission_resize_is_infeasible(desired, &w->pods->settings->node, arena, &refusal);
    const enum admission_answer result = is_infeasible ? ADMISSION_REFUSES
                                                       : fit_on_node(w, desired, arena, &others, &refusal);

    if (result == ADMISSION_ASKS_AGAIN)
        return;
    if (result != ADMISSION_ADMITS) {
        note_resize_waits(r, desired, &refusal, events);
        return;
    }
    note_resize(r, worker_pod(w), desired, events);
    k8s_object_unref(w->object);
    w->object = TAKE_PTR(w->desired);
    w->checkpoint.object_is_dirty = true;
    r->live.volumes_stale = r->live.contents_stale = true; /* Volumes may expose the allocated resources. */
    pods_wake_waiting(w->pods);
}
