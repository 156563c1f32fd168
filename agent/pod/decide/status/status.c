/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The status of a pod, computed afresh each time.
 *
 * A terminal phase is reported only when nothing of the pod runs any more: others take the pod's end as leave to use
 * what it used. A reason to stop (deadline, eviction, refusal) decides the phase then; else the containers do.
 */
#include "decide/status.h"

#include "base/arena.h"
#include "base/buf.h"
#include "base/ip.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/resources.h"
#include "decide/run_stop.h"
#include "decide/sleep.h"
#include "decide_private.h"

/*
 * The phase of a pod from its containers alone (kubernetes.io, "Pod phase").
 *
 *   any init container not over, any main container that never ran    Pending
 *   an init container failed for good                                 Failed
 *   the init containers or sidecars run again, before the main ones   Pending
 *   something runs, or is going to run again                          Running
 *   all main containers over for good                                 Succeeded if all ended with 0, else Failed
 */

struct tally { /* of main containers; sidecars count only while they run */
    size_t init_pending, init_failed;
    size_t waiting, running, ended, ended_again, ended_well;
    bool main_ran; /* one of them ran at least once */
};

static void tally_init(struct tally *t, const struct k8s_pod *pod, const struct container_ref *c,
                       const struct container_record *rec)
{
    const struct rt_container *i = rec->current;
    if (i->state != RT_CONTAINER_EXITED)
        t->init_pending++;
    else if (i->exit_code != 0 && container_is_done(pod, c, rec))
        t->init_failed++;
    else if (!container_is_ready(c, rec))
        t->init_pending++;
}

static void tally_main(struct tally *t, const struct k8s_pod *pod, const struct container_ref *c,
                       const struct container_record *rec)
{
    const struct rt_container *i = rec->current;
    bool ran_before = rec->previous->state == RT_CONTAINER_EXITED;
    if (i->state == RT_CONTAINER_RUNNING) {
        t->running++;
        t->main_ran = true;
    } else if (i->state == RT_CONTAINER_EXITED || ran_before) {
        const struct rt_container *last = i->state == RT_CONTAINER_EXITED ? i : rec->previous;
        t->ended++;
        t->main_ran = true;
        t->ended_again += i->state != RT_CONTAINER_EXITED || !container_is_done(pod, c, rec);
        t->ended_well += last->exit_code == 0;
    } else {
        t->waiting++;
    }
}

/* Returns true from the first run of an init container or a sidecar in this sandbox, until the last one is done. */
static bool is_initializing(const struct k8s_pod *pod, const struct pod_record *r,
                            const struct observed_sandbox *sandbox)
{
    bool has_begun = false;
    bool is_complete = true;

    for (size_t i = 0; i < pod->spec.init_containers.len; i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);
        const bool has_run = container_has_run_in_sandbox(rec, sandbox);

        if (has_run)
            has_begun = true;
        if (!has_run || container_delays_initialization(&c, rec))
            is_complete = false;
    }
    return has_begun && !is_complete && !pod_is_initialized(pod, r, sandbox);
}

static enum pod_phase pod_phase_derive(const struct k8s_pod *pod, const struct pod_record *r,
                                       const struct pod_observed *observed, bool will_not_restart)
{
    struct tally t = { .waiting = 0 };
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);
        if (!rec)
            return PHASE_PENDING;
        if (c.kind == CONTAINER_INIT)
            tally_init(&t, pod, &c, rec);
        else if (c.kind == CONTAINER_MAIN)
            tally_main(&t, pod, &c, rec);
        else if (c.kind == CONTAINER_SIDECAR && rec->current->state == RT_CONTAINER_RUNNING)
            t.running++;
    }
    if (t.init_failed)
        return PHASE_FAILED;
    if ((t.init_pending && !t.main_ran) || t.waiting)
        return PHASE_PENDING;
    if (t.running || (t.ended_again && !will_not_restart))
        return is_initializing(pod, r, sandbox_usable(pod, observed)) ? PHASE_PENDING : PHASE_RUNNING;
    return t.ended == t.ended_well ? PHASE_SUCCEEDED : PHASE_FAILED;
}

/* ---- conditions ---- */

struct conditions_in {
    const struct k8s_pod *pod;
    const struct pod_record *r;
    const struct pod_observed *observed;
    const struct now *now;
    enum pod_phase phase; /* the one that is reported */
    bool is_on_virtual_node;
    struct arena *arena;
};

/*
 * The conditions of a pod. Each of ours is computed by one function of the containers' statuses; transition
 * times come from the record and change only when the status word changes; conditions of others stay as the
 * object has them.
 */

#define TRUE_  "True"
#define FALSE_ "False"

static const char ready_to_start_type[] = "PodReadyToStartContainers", initialized_type[] = "Initialized";

struct verdict_of_condition {
    bool ok;
    enum pod_reason reason_id; /* when not ok, or when has_word */
    bool has_word;
    const char *message; /* NULL: the word's own, or none */
};

static struct verdict_of_condition yes(void)
{
    return (struct verdict_of_condition){ .ok = true };
}

static struct verdict_of_condition no(enum pod_reason reason_id, const char *message)
{
    return (struct verdict_of_condition){ .reason_id = reason_id, .has_word = true, .message = message };
}

/* Names of the containers for which bad() holds, as "[a b]"; NULL: none. */
static const char *list_names(const struct conditions_in *in,
                              bool (*bad)(const struct container_ref *c, const struct container_record *rec))
{
    struct buf names = BUF_TEXT;
    for (size_t i = 0; i < containers_len(in->pod); i++) {
        struct container_ref c = containers_at(in->pod, i);
        if (!bad(&c, container_record_at(in->r, i, c.spec->name)))
            continue;
        buf_putc(&names, names.len ? ' ' : '[');
        buf_puts(&names, c.spec->name);
    }
    if (names.len)
        buf_putc(&names, ']');
    const char *list = names.len ? arena_strdup(in->arena, buf_str(&names)) : NULL;
    buf_done(&names);
    return list;
}

static bool is_unready(const struct container_ref *c, const struct container_record *rec)
{
    return container_traits(c->kind)->counts_for_ready && !container_is_ready(c, rec);
}

static struct verdict_of_condition scheduled(const struct conditions_in *in)
{
    (void)in;
    return yes();
}

static bool was_true(const struct pod_record *r, const char *type)
{
    const struct condition_record *reported = pod_record_condition(r, type);
    return reported && str_eq(reported->status, TRUE_);
}

/* A sandbox that is there before the volumes is not reported; after a restart of the agent they are made sure of
 * again. */
static struct verdict_of_condition ready_to_start(const struct conditions_in *in)
{
    if (sandbox_usable(in->pod, in->observed))
        return in->r->live.volumes_ready || was_true(in->r, ready_to_start_type) ? yes() : no(REASON_NO_SANDBOX, NULL);
    if (in->observed->sandboxes_len == 0) /* that of a pod that is over was there: it is removed at once */
        return no(phase_is_terminal(in->phase) && in->r->next_sandbox_attempt ? REASON_SANDBOX_NOT_READY
                                                                              : REASON_NO_SANDBOX,
                  NULL);
    return no(in->observed->sandboxes[0].ready ? REASON_SANDBOX_NO_ADDRESS : REASON_SANDBOX_NOT_READY, NULL);
}

static bool a_main_has_run(const struct conditions_in *in)
{
    for (size_t i = 0; i < containers_len(in->pod); i++) {
        struct container_ref c = containers_at(in->pod, i);
        const struct container_record *rec = container_record_at(in->r, i, c.spec->name);
        if (c.kind == CONTAINER_MAIN && rec && (rec->current->started_wall_ns || rec->previous->started_wall_ns))
            return true;
    }
    return false;
}

static struct verdict_of_condition initialized(const struct conditions_in *in)
{
    if (in->phase == PHASE_SUCCEEDED)
        return (struct verdict_of_condition){ .ok = true, .reason_id = REASON_POD_COMPLETED, .has_word = true };
    const char *names = list_names(in, container_delays_initialization);
    if (!names || was_true(in->r, initialized_type) || a_main_has_run(in))
        return yes();
    return no(REASON_NOT_INITIALIZED, reason_message(REASON_NOT_INITIALIZED, in->arena, names));
}

static struct verdict_of_condition containers_ready(const struct conditions_in *in)
{
    if (in->phase == PHASE_SUCCEEDED)
        return no(REASON_POD_COMPLETED, NULL);
    if (in->phase == PHASE_FAILED)
        return no(REASON_POD_FAILED, NULL);
    const char *names = list_names(in, is_unready);
    return names ? no(REASON_NOT_READY, reason_message(REASON_NOT_READY, in->arena, names)) : yes();
}

const struct k8s_pod_condition *condition_find(const struct k8s_pod_status *s, const char *type)
{
    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(s->conditions.items[i].type, type))
            return &s->conditions.items[i];
    return NULL;
}

static struct verdict_of_condition readiness_gates(const struct conditions_in *in)
{
    enum { MESSAGE_BYTES = 32 * KIB }; /* Further gates are not named. */
    const struct k8s_pod_status *status = &in->pod->status;
    AUTO(map_done) struct map statuses = MAP_INIT;
    AUTO(buf_done) struct buf message = BUF_INIT(MESSAGE_BYTES);

    if (in->pod->spec.readiness_gates.len == 0)
        return yes();
    for (size_t i = status->conditions.len; i-- > 0;) { /* The first one of a type counts. */
        const struct k8s_pod_condition *c = &status->conditions.items[i];

        (void)map_put(&statuses, str_or(c->type, ""), (void *)(uintptr_t)str_or(c->status, ""));
    }
    for (size_t i = 0; i < in->pod->spec.readiness_gates.len && !buf_too_large(&message); i++) {
        const char *type = str_or(in->pod->spec.readiness_gates.items[i].condition_type, "");
        const char *gate = map_get(&statuses, type);

        if (str_eq(gate, TRUE_))
            continue;
        if (message.len > 0)
            buf_puts(&message, ", ");
        if (gate)
            buf_printf(&message, "the status of pod readiness gate \"%s\" is not \"True\", but %s", type, gate);
        else
            buf_printf(&message, "corresponding condition of pod readiness gate \"%s\" does not exist.", type);
    }
    return message.len > 0 ? no(REASON_GATES_NOT_READY, arena_strdup(in->arena, buf_str(&message))) : yes();
}

/* The address of such a pod belongs to the host, which may give it to another pod at any time. */
static bool has_lost_borrowed_address(const struct conditions_in *in)
{
    if (!in->is_on_virtual_node || in->pod->spec.host_network || !in->observed->listed)
        return false;
    const bool is_terminating = in->r->stop != STOP_NONE && in->r->stop != STOP_SANDBOX_LOST;
    if (is_terminating && !pod_is_alive(in->r, in->observed)) /* Its final status keeps the address. */
        return false;
    if (phase_is_terminal(in->phase))
        return false;
    return in->observed->sandboxes_len == 0 || !in->observed->sandboxes[0].ready;
}

static struct verdict_of_condition conditions_ready(const struct conditions_in *in)
{
    /* A pod that is not Ready would use up its DaemonSet's maxUnavailable, and stop rollouts on all other nodes. */
    if (in->r->live.replaced && in->r->stop == STOP_NONE && !phase_is_terminal(in->phase))
        return (struct verdict_of_condition){
            .ok = true, .reason_id = REASON_REPLACED, .has_word = true, .message = in->r->live.unsupported
        };
    struct verdict_of_condition containers = containers_ready(in);
    if (!containers.ok)
        return containers;
    if (in->observed->is_withdrawn)
        return no(REASON_HALTING, NULL);
    /* Only a deletion takes a pod out of its Services by itself. */
    if (in->observed->dependencies.leaves_services && in->r->stop != STOP_DELETED)
        return no(REASON_TERMINATING, NULL);
    if (has_lost_borrowed_address(in) || sandbox_is_revoked(in->observed))
        return no(REASON_SANDBOX_NOT_READY, NULL);
    if (in->observed->dependencies.is_unreachable)
        return no(REASON_UNREACHABLE, NULL);
    return readiness_gates(in);
}

static const struct {
    const char *type;
    struct verdict_of_condition (*compute)(const struct conditions_in *in);
} always[] = {
    { ready_to_start_type, ready_to_start }, { initialized_type, initialized }, { "Ready", conditions_ready },
    { "ContainersReady", containers_ready }, { "PodScheduled", scheduled },
};

/* These are there only as long as they hold. */
static const char disruption_target[] = "DisruptionTarget", resize_pending[] = "PodResizePending",
                  resize_in_progress[] = "PodResizeInProgress", restarting_all[] = "AllContainersRestarting";
static const char policy_enforced[] = "oarsman.dev/NetworkPolicyEnforced"; /* of release 0.4.0; it is only removed */

bool condition_is_ours(const char *type)
{
    for (size_t i = 0; i < ARRAY_LEN(always); i++)
        if (str_eq(always[i].type, type))
            return true;
    return str_eq(type, disruption_target) || str_eq(type, resize_pending) || str_eq(type, resize_in_progress) ||
           str_eq(type, restarting_all) || str_eq(type, SLEEP_CONDITION) || str_eq(type, policy_enforced);
}

/*
 * Since when a condition has had its status. The record knows best, to the nanosecond; but after a crash it may be
 * older than what was reported last, so that the object knows better: whichever changed later counts.
 */
static int64_t transition_wall_ns(const struct conditions_in *in, const char *type, const char *status)
{
    const struct condition_record *known = pod_record_condition(in->r, type);
    const struct k8s_pod_condition *reported = condition_find(&in->pod->status, type);
    int64_t reported_ns = reported && reported->last_transition_time.has ? reported->last_transition_time.unix_ns : 0;
    bool reported_later = reported_ns && (!known || reported_ns / NS_PER_S > known->transition_wall_ns / NS_PER_S);
    if (reported_later)
        return str_eq(reported->status, status) ? reported_ns : in->now->wall_ns;
    return known && str_eq(known->status, status) ? known->transition_wall_ns : in->now->wall_ns;
}

static struct k8s_pod_condition conditions_condition(const struct conditions_in *in, const char *type,
                                                     struct verdict_of_condition v)
{
    const char *status = v.ok ? TRUE_ : FALSE_;
    const char *message = v.message;
    if (!message && v.has_word)
        message = reason_info(v.reason_id)->format;
    return (struct k8s_pod_condition){
        .type = type,
        .status = status,
        .reason = v.has_word ? reason_name(v.reason_id) : NULL,
        .message = str_empty(message) ? NULL : message,
        .last_transition_time = k8s_time_at(transition_wall_ns(in, type, status)),
        .observed_generation = in->pod->metadata.generation,
    };
}

static bool is_rejected(const struct pod_record *r)
{
    return r->verdict == VERDICT_REJECTED || str_eq(r->verdict_reason, reason_name(REASON_ATTACH_LIMIT));
}

static struct k8s_pod_condition disruption(const struct conditions_in *in)
{
    bool preempted = str_eq(in->r->verdict_reason, reason_name(REASON_PREEMPTED));
    return (struct k8s_pod_condition){
        .type = disruption_target,
        .status = TRUE_,
        .reason = "TerminationByKubelet",
        .message = preempted ? reason_info(REASON_PREEMPTED_TARGET)->format : in->r->verdict_message,
        .last_transition_time = k8s_time_at(transition_wall_ns(in, disruption_target, TRUE_)),
        .observed_generation = in->pod->metadata.generation,
    };
}

static struct verdict_of_condition all_restarting(const struct conditions_in *in)
{
    if (phase_is_terminal(in->phase))
        return no(in->phase == PHASE_SUCCEEDED ? REASON_POD_COMPLETED : REASON_POD_FAILED, NULL);
    return (struct verdict_of_condition){ .ok = in->r->restarting_all,
                                          .reason_id = REASON_RESTART_ALL_STARTED,
                                          .has_word = in->r->restarting_all };
}

/* Not of a pod that is over. */
static size_t add_resize(const struct conditions_in *in, struct k8s_pod_condition *list)
{
    const struct pod_live *live = &in->r->live;
    size_t len = 0;
    if (phase_is_terminal(in->phase))
        return 0;
    if (live->resize_refusal)
        list[len++] =
            conditions_condition(in, resize_pending,
                                 (struct verdict_of_condition){
                                     .ok = true,
                                     .reason_id = live->resize_infeasible ? REASON_INFEASIBLE : REASON_RESIZE_DEFERRED,
                                     .has_word = true,
                                     .message = live->resize_refusal });
    if (in->r->resizing) {
        list[len] = conditions_condition(in, resize_in_progress,
                                         (struct verdict_of_condition){ .ok = true,
                                                                        .reason_id = REASON_RESIZE_ERROR,
                                                                        .has_word = live->resize.reason,
                                                                        .message = live->resize.message });
        list[len++].observed_generation = in->r->resizing;
    }
    return len;
}

/* A pod keeps this condition if it no longer requests sleep. */
static size_t add_sleep_condition(const struct conditions_in *in, struct k8s_pod_condition *list)
{
    const struct sleep_explanation *why = in->r->live.why_awake;
    struct verdict_of_condition v = { .ok = true, .reason_id = REASON_IDLE, .has_word = true };

    if (!in->r->live.shows_sleep)
        v = why ? no(why->reason, why->message) : (struct verdict_of_condition){ .ok = false };
    if (!v.has_word && !pod_record_condition(in->r, SLEEP_CONDITION) &&
        !condition_find(&in->pod->status, SLEEP_CONDITION))
        return 0;
    *list = conditions_condition(in, SLEEP_CONDITION, v);
    return 1;
}

/* Fills status->conditions. false: the arena is full. */
static bool conditions_compute(const struct conditions_in *in, struct k8s_pod_status *status)
{
    const size_t foreign = in->pod->status.conditions.len;
    struct k8s_pod_condition *list = arena_alloc(in->arena, (foreign + ARRAY_LEN(always) + 5) * sizeof(*list));
    if (!list)
        return false;
    /* Others disrupt a pod; one that outgrows its own storage is "Evicted" for what it did itself. */
    bool by_others = !str_eq(in->r->verdict_reason, "Evicted") ||
                     str_has_prefix(str_or(in->r->verdict_message, ""), STATUS_NODE_PRESSURE_PREFIX);
    bool disrupted = in->r->stop == STOP_EVICTED && phase_is_terminal(in->phase) && by_others && !is_rejected(in->r);
    size_t len = 0;
    for (size_t i = 0; i < foreign; i++) {
        const struct k8s_pod_condition *c = &in->pod->status.conditions.items[i];
        bool keep = !condition_is_ours(c->type) || (str_eq(c->type, disruption_target) && !disrupted);
        if (keep)
            list[len++] = *c;
    }
    for (size_t i = 0; i < ARRAY_LEN(always) && in->r->verdict != VERDICT_REJECTED; i++)
        list[len++] = conditions_condition(in, always[i].type, always[i].compute(in));
    if (disrupted)
        list[len++] = disruption(in);
    if (pod_may_restart_all(in->pod) && in->r->verdict != VERDICT_REJECTED)
        list[len++] = conditions_condition(in, restarting_all, all_restarting(in));
    len += add_resize(in, &list[len]);
    len += add_sleep_condition(in, &list[len]);
    status->conditions.items = list;
    status->conditions.len = len;
    return true;
}

/* ---- all of it ---- */

struct ending { /* why a pod is over, when its containers alone do not say it */
    enum pod_phase phase;
    const char *reason, *message;
};

static bool ending_of(const struct pod_record *r, struct arena *arena, struct ending *ret)
{
    struct ending e = { .phase = PHASE_FAILED, .reason = r->verdict_reason, .message = r->verdict_message };
    if (is_rejected(r))
        e.message = reason_message(REASON_REJECTED, arena, str_or(r->verdict_message, ""));
    if (r->verdict != VERDICT_REJECTED && r->stop != STOP_EVICTED) {
        if (r->stop != STOP_DEADLINE)
            return false;
        e.reason = reason_name(REASON_DEADLINE);
        e.message = reason_info(REASON_DEADLINE)->format;
    }
    *ret = e;
    return true;
}

/* With the policy Never, the exit after a failed probe is a container's result. */
static bool has_interrupted_main_container(const struct k8s_pod *pod, const struct pod_record *r)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);

        if (c.kind != CONTAINER_MAIN || !rec)
            continue;
        if (run_is_replaced(rec))
            return true;
        if (rec->stop == RUN_STOP_PROBE && !container_is_done(pod, &c, rec))
            return true;
    }
    return false;
}

static struct ending phase_of(const struct k8s_pod *pod, const struct pod_record *r,
                              const struct pod_observed *observed, struct arena *arena)
{
    struct ending kept = { .phase = r->phase, .reason = r->reason, .message = r->message };
    if (phase_is_terminal(r->phase))
        return kept;
    bool stopping = r->stop != STOP_NONE;
    /* The control plane deallocates the claims of a pod whose phase is terminal. */
    bool alive = pod_is_alive(r, observed) || !observed->listed || observed->dependencies.has_claims ||
                 (r->restarting_all && !stopping) || observed->dependencies.drain == DRAIN_FOREGROUND;
    struct ending derived = { .phase = pod_phase_derive(pod, r, observed, stopping && !alive) }, e;
    if (!alive && ending_of(r, arena, &e)) {
        if (derived.phase == PHASE_SUCCEEDED && str_eq(e.reason, reason_name(REASON_TERMINATED)) &&
            !has_interrupted_main_container(pod, r))
            e.phase = PHASE_SUCCEEDED; /* A node shutdown fails only the pods that do not exit with 0. */
        return e;
    }
    /* No exit code explains this end: a container never ran, or was interrupted and exited with 0. A kubelet leaves
     * such a pod Pending for ever or reports success, so the reason is our own. */
    if (r->stop == STOP_SANDBOX_LOST && !alive && derived.phase != PHASE_FAILED)
        return (struct ending){ PHASE_FAILED, reason_name(REASON_SANDBOX_LOST),
                                reason_info(REASON_SANDBOX_LOST)->format };
    if (stopping && !alive && !phase_is_terminal(derived.phase))
        derived.phase = PHASE_FAILED; /* it never came to run */
    if (alive && phase_is_terminal(derived.phase))
        derived.phase = r->phase != PHASE_NONE ? r->phase : PHASE_PENDING;
    return derived;
}

static bool add_addresses(const struct conditions_in *in, const struct pod_policy *policy, struct k8s_pod_status *s)
{
    const struct k8s_pod *pod = in->pod;
    const struct pod_record *r = in->r;
    struct arena *arena = in->arena;
    struct k8s_host_ip *hosts = arena_alloc(arena, (policy->host_ips_len + 1) * sizeof(*hosts));
    const char *const *ips = pod->spec.host_network ? policy->host_ips : (const char *const *)r->pod_ips;
    size_t len = pod->spec.host_network ? policy->host_ips_len : strv_len(r->pod_ips);
    if (policy->is_virtual_node && r->live.replaced) /* With an address, it would be a ready endpoint of Services. */
        len = 0;
    if (has_lost_borrowed_address(in))
        len = 0;
    struct k8s_pod_ip *pods = arena_alloc(arena, (len + 1) * sizeof(*pods));
    if (!hosts || !pods)
        return false;
    for (size_t i = 0; i < policy->host_ips_len; i++)
        hosts[i].ip = arena_strdup(arena, policy->host_ips[i]);
    for (size_t i = 0; i < len; i++)
        pods[i].ip = arena_strdup(arena, ips[i]);
    s->host_ips.items = hosts;
    s->host_ips.len = policy->host_ips_len;
    s->host_ip = policy->host_ips_len ? hosts[0].ip : NULL;
    s->pod_ips.items = pods;
    s->pod_ips.len = len;
    s->pod_ip = len ? pods[0].ip : NULL;
    return true;
}

struct k8s_pod_status *pod_status(const struct k8s_pod *pod, const struct pod_record *r,
                                  const struct pod_observed *observed, const struct pod_policy *policy,
                                  const struct now *now, struct arena *arena)
{
    struct k8s_pod_status *s = ARENA_NEW(arena, struct k8s_pod_status);
    if (!s)
        return NULL;
    struct ending e = phase_of(pod, r, observed, arena);
    s->phase = phase_name(e.phase);
    s->reason = arena_strdup(arena, e.reason);
    s->message = arena_strdup(arena, e.message);
    s->observed_generation = pod->metadata.generation;
    s->qos_class = qos_name(pod_qos(pod));
    if (r->start_wall_ns)
        s->start_time = k8s_time_at(r->start_wall_ns);
    struct container_status_in containers = { .pod = pod,
                                              .r = r,
                                              .observed = observed,
                                              .policy = policy,
                                              .now = now,
                                              .over = phase_is_terminal(e.phase),
                                              .was_initialized = was_true(r, initialized_type),
                                              .arena = arena };
    containers.has_initialized = containers_have_initialized(&containers);
    struct conditions_in conditions = { .pod = pod,
                                        .r = r,
                                        .observed = observed,
                                        .now = now,
                                        .phase = e.phase,
                                        .is_on_virtual_node = policy->is_virtual_node,
                                        .arena = arena };
    const struct rt_resources *group = observed->sandboxes_len ? observed->sandboxes[0].resources : NULL;
    const bool refused = r->verdict == VERDICT_REJECTED; /* it never was of this node */
    if ((!refused &&
         (!add_addresses(&conditions, policy, s) || !pod_resources(pod, group, r->applied_memory_request, arena, s))) ||
        !container_statuses(&containers, s) || !conditions_compute(&conditions, s))
        return NULL;
    return s;
}

const struct k8s_pod_status *pod_status_ours(const struct k8s_pod_status *s, struct arena *arena)
{
    struct k8s_pod_status *ours = ARENA_NEW(arena, struct k8s_pod_status);
    struct k8s_pod_condition *conditions = arena_alloc(arena, (s->conditions.len + 1) * sizeof(*conditions));
    size_t len = 0;
    if (!ours || !conditions)
        return NULL;
    for (size_t i = 0; i < s->conditions.len; i++)
        if (condition_is_ours(s->conditions.items[i].type))
            conditions[len++] = s->conditions.items[i];
    *ours = (struct k8s_pod_status){
        .observed_generation = s->observed_generation,
        .phase = s->phase,
        .conditions = { conditions, len },
        .message = s->message,
        .reason = s->reason,
        .host_ip = s->host_ip,
        .pod_ip = s->pod_ip,
        .start_time = s->start_time,
        .qos_class = s->qos_class,
        .allocated_resources = s->allocated_resources,
        .resources = s->resources,
    };
    memcpy(&ours->host_ips, &s->host_ips, sizeof(s->host_ips));
    memcpy(&ours->pod_ips, &s->pod_ips, sizeof(s->pod_ips));
    memcpy(&ours->init_container_statuses, &s->init_container_statuses, sizeof(s->init_container_statuses));
    memcpy(&ours->container_statuses, &s->container_statuses, sizeof(s->container_statuses));
    memcpy(&ours->ephemeral_container_statuses, &s->ephemeral_container_statuses,
           sizeof(s->ephemeral_container_statuses));
    return ours;
}

uint64_t pod_status_own_hash(const struct k8s_pod_status *s, struct arena *arena)
{
    const struct k8s_pod_status *ours = pod_status_ours(s, arena);
    struct k8s_pod_status rest = ours ? *ours : *s;
    uint64_t hash = 0;
    for (size_t i = 0; i < rest.conditions.len; i++) {
        struct k8s_pod_condition c = rest.conditions.items[i];
        c.last_transition_time = (struct k8s_time){ .has = false };
        hash = json_hash_mix(hash, json_hash(&k8s_pod_condition_type, &c));
    }
    rest.conditions.len = 0;
    return json_hash_mix(hash, json_hash(&k8s_pod_status_type, &rest));
}

/* Counts the containers whose last recorded run is shown as terminated. */
static size_t count_shown_ends(const struct k8s_container_status *items, size_t len, const struct pod_record *r)
{
    size_t shown = 0;
    for (size_t i = 0; i < len; i++) {
        const struct container_record *c = pod_record_container(r, str_or(items[i].name, ""));
        shown += c && c->current->state == RT_CONTAINER_EXITED && items[i].state.terminated &&
                 items[i].restart_count == (int64_t)c->current->attempt;
    }
    return shown;
}

/* A controller can set a terminal phase and leave the rest of the status as it was. That status is not final. */
bool pod_status_is_final(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed)
{
    static const char *const ended[] = { ready_to_start_type, "Ready", "ContainersReady" };
    const struct k8s_pod_status *s = &pod->status;
    size_t runs = 0;
    if (!phase_is_terminal(r->phase) || phase_from_name(s->phase) != r->phase || !observed->listed ||
        observed->containers_len || observed->sandboxes_len)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(ended); i++) {
        const struct k8s_pod_condition *c = condition_find(s, ended[i]);
        if (c && str_eq(c->status, TRUE_))
            return false;
    }
    for (size_t i = 0; i < r->containers_len; i++)
        runs += r->containers[i].current->state != RT_CONTAINER_NONE;
    return runs == count_shown_ends(s->init_container_statuses.items, s->init_container_statuses.len, r) +
                       count_shown_ends(s->container_statuses.items, s->container_statuses.len, r) +
                       count_shown_ends(s->ephemeral_container_statuses.items, s->ephemeral_container_statuses.len, r);
}

/* Since when one run of a container takes the place of another; 0: none does. One that ends by itself has its end
 * reported first, and its wait; one that had to go for the next is reported when that one runs. */
static int64_t makes_place_since(const struct k8s_pod *pod, const struct container_ref *ref,
                                 const struct container_record *c, const struct pod_policy *policy,
                                 const struct now *now)
{
    if (c->live.pull.reason || c->live.create.reason)
        return 0;
    if (c->current->state == RT_CONTAINER_CREATED && c->previous->state == RT_CONTAINER_EXITED)
        return c->live.began_boot_ns;
    if (c->current->state != RT_CONTAINER_EXITED || container_is_done(pod, ref, c))
        return 0;
    if (restart_is_counted(c))
        return c->live.began_boot_ns;
    int64_t due_ns = restart_due_boot_ns(c, policy);
    if (due_ns)
        return due_ns <= now->boot_ns ? due_ns : 0;
    return run_is_replaced(c) || container_failed_probe(c) != PROBE_KIND_NR ? c->live.exit_seen_boot_ns : 0;
}

int64_t pod_status_stands_until(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_policy *policy,
                                const struct now *now)
{
    int64_t since_ns = 0;
    if (r->restarting_all || pod_ends(pod, r))
        return 0;
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref ref = containers_at(pod, i);
        const struct container_record *c = container_record_at(r, i, ref.spec->name);
        if (c && c->before_restart_all) /* that all begin anew has a condition of its own */
            return 0;
        int64_t own_ns = c ? makes_place_since(pod, &ref, c, policy, now) : 0;
        since_ns = own_ns > since_ns ? own_ns : since_ns;
    }
    return since_ns ? since_ns + STATUS_MAKING_MS * NS_PER_MS : 0;
}

/* ---- addresses ---- */

size_t pod_addresses(const char *const *given, size_t len, const char *node_ip, struct arena *arena,
                     const char *const **ret)
{
    static const size_t families[] = { sizeof(struct in_addr), sizeof(struct in6_addr) };
    const char **items = arena_alloc(arena, 2 * sizeof(*items));
    unsigned char bytes[16];
    char text[INET6_ADDRSTRLEN];
    size_t own = ip_parse(node_ip, bytes) == families[1], found = 0;

    for (size_t turn = 0; items && turn < 2; turn++) {
        size_t wanted = families[own ^ turn], i = 0;
        while (i < len && ip_parse(given[i], bytes) != wanted)
            i++;
        if (i < len && inet_ntop(wanted == families[0] ? AF_INET : AF_INET6, bytes, text, sizeof(text)))
            items[found++] = arena_strdup(arena, text);
    }
    *ret = items;
    return arena_failed(arena) ? 0 : found;
}
