/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The plan of one pod.
 *
 *   stage (derived)      what is planned
 *   ACTIVE               sandbox, volumes and each container by its situation
 *   STOPPING             stop what runs: main containers together, then sidecars in reverse order; renew credentials
 *   CLEANING             sandbox stopped, containers removed, volumes torn down, sandbox removed, folders removed
 *   REPORTING            once the end has been reported, the object is deleted
 *   OVER                 the record is forgotten
 *
 * Nothing is made in folders before the record is on disk (live.on_disk), and nothing is removed from the runtime
 * before its result is (live.saved), unless the pod is to go and the disk takes nothing (live.save_failures).
 */
#include "decide/plan.h"

#include "base/mem.h"
#include "base/str.h"
#include "decide/resources.h"
#include "decide/status.h"
#include "decide/volume_readiness.h"
#include "planner.h"

/* A creation begins on the event loop, and takes time and memory in proportion to the whole pod and its ConfigMaps. */
enum { CREATIONS_AT_ONCE = 4 };

const char *stage_name(enum pod_stage stage)
{
    static const char *const names[STAGE_NR] = {
        [STAGE_UNKNOWN] = "unknown",   [STAGE_WAITING] = "waiting",   [STAGE_ACTIVE] = "active",
        [STAGE_STOPPING] = "stopping", [STAGE_CLEANING] = "cleaning", [STAGE_REPORTING] = "reporting",
        [STAGE_OVER] = "over",         [STAGE_FINISHED] = "finished",
    };
    return names[stage];
}

enum pod_stage pod_stage(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed)
{
    if (!observed->listed || (!pod && !observed->sources_ready))
        return STAGE_UNKNOWN;
    if (pod_ends(pod, r)) {
        if (pod_is_alive(r, observed))
            return STAGE_STOPPING;
        if (observed->sandboxes_len || observed->containers_len || r->may_have_volumes || r->may_have_directory ||
            lane_is_busy(r))
            return STAGE_CLEANING;
        if (!observed->in_source && observed->sources_ready)
            return STAGE_OVER;
        if (observed->has_claims)
            return STAGE_CLEANING;
        return pod && pod->metadata.deletion_timestamp.has && observed->has_api ? STAGE_REPORTING : STAGE_FINISHED;
    }
    if (r->verdict == VERDICT_NONE)
        return STAGE_UNKNOWN;
    return r->live.unsupported ? STAGE_WAITING : STAGE_ACTIVE;
}

/* ---- building a plan ---- */

void planner_wake_at(struct planner *p, int64_t boot_ns)
{
    if (boot_ns > p->now->boot_ns && (!p->plan->wake_boot_ns || boot_ns < p->plan->wake_boot_ns))
        p->plan->wake_boot_ns = boot_ns;
}

struct planned_container *planner_container(const struct planner *p, const struct container_record *c)
{
    return &p->containers[c - p->r->containers];
}

void planner_add(struct planner *p, struct pod_action action)
{
    struct pod_plan *plan = p->plan;
    const struct container_record *c = action.container ? pod_record_container(p->r, action.container) : NULL;

    if (c)
        planner_container(p, c)->has_action = true;
    plan->actions = xgrow(plan->actions, &plan->cap, plan->len + 1, sizeof(*plan->actions));
    plan->actions[plan->len++] = action;
}

void planner_wait(struct planner *p, const struct container_record *c, const char *what)
{
    if (p->plan->waits_for)
        return;
    p->plan->waits_for = what;
    p->plan->waiter = c ? c->name : NULL;
}

bool planner_may_try(struct planner *p, const struct retry *retry)
{
    if (backoff_due(retry, p->now))
        return true;
    planner_wake_at(p, retry->not_before_boot_ns);
    return false;
}

void pod_plan_done(struct pod_plan *p)
{
    free(p->actions);
    *p = (struct pod_plan){ .actions = NULL };
}

/* Schedules a pass for each deadline, because no event reports that one has expired. */
static void plan_wakes(struct planner *p)
{
    const struct k8s_pod *pod = p->pod;
    for (size_t i = 0; i < p->r->containers_len; i++)
        if (p->r->containers[i].live.oom.kills)
            planner_wake_at(p, p->r->containers[i].live.oom.due_boot_ns);
    if (pod_ends(pod, p->r))
        return;
    if (pod->spec.active_deadline_seconds.has &&
        p->r->live.started.boot_ns) /* what is past, record_observed_state() has seen */
        planner_wake_at(p, p->r->live.started.boot_ns + pod->spec.active_deadline_seconds.value * NS_PER_S);
    for (size_t i = 0; i < p->r->containers_len; i++)
        planner_wake_at(p, pull_backoff_shown_boot_ns(&p->r->containers[i]));
    planner_wake_at(p, pod_status_stands_until(pod, p->r, p->policy, p->now));
}

/* ---- removing, reporting, forgetting ---- */

/* The result of a run is not lost with it. A disk that takes nothing any more does not keep a pod that is to go:
 * what its containers have written is what fills it. */
static bool may_forget(const struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    return live->saved || (live->save_failures >= SAVE_FAILURES_PERSISTENT && p->r->stop != STOP_NONE);
}

/* Once the record is saved. */
static void plan_remove_container(struct planner *p, const struct rt_container *observed)
{
    const struct container_record *c = pod_record_container(p->r, observed->name);
    if (!c || c->live.in_flight != ACT_NONE || observed->state == RT_CONTAINER_RUNNING || !may_forget(p) ||
        !planner_may_try(p, &c->live.stop))
        return;
    if (planner_container(p, c)->has_action)
        return; /* one action a lane */
    planner_add(p, (struct pod_action){ .act = ACT_CONTAINER_REMOVE, .container = c->name, .id = observed->id });
}

/* Without grace and hooks, before all begin anew. */
static void plan_restart_all(struct planner *p)
{
    planner_wake_at(p, restart_all_due_boot_ns(p->r));
    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *observed = p->observed->containers[i];
        const struct container_record *c = pod_record_container(p->r, observed->name);
        if (!c || c->kind == CONTAINER_EPHEMERAL || observed->attempt != c->current->attempt)
            continue;
        if (observed->state == RT_CONTAINER_CREATED)
            plan_remove_container(p, observed);
        else if (observed->state == RT_CONTAINER_RUNNING && c->live.in_flight != ACT_CONTAINER_STOP &&
                 c->live.in_flight != ACT_CONTAINER_START && planner_may_try(p, &c->live.stop))
            planner_add(p, (struct pod_action){ .act = ACT_CONTAINER_STOP, .container = c->name, .id = observed->id });
    }
}

/* Whatever is not the sandbox in use goes, once nothing runs in it. */
static void plan_discard_sandboxes(struct planner *p, const struct observed_sandbox *keep)
{
    for (size_t i = 0; i < p->observed->sandboxes_len; i++) {
        const struct observed_sandbox *s = &p->observed->sandboxes[i];
        bool empty = true, idle = true;
        for (size_t k = 0; k < p->observed->containers_len; k++) {
            bool inside = str_eq(p->observed->containers[k]->sandbox_id, s->id);
            empty = empty && !inside;
            idle = idle && !(inside && p->observed->containers[k]->state == RT_CONTAINER_RUNNING);
        }
        if (s == keep || !idle || p->r->live.in_flight[LANE_SANDBOX] != ACT_NONE ||
            !planner_may_try(p, &p->r->live.sandbox_teardown))
            continue;
        if (s->ready)
            planner_add(p, (struct pod_action){ .act = ACT_SANDBOX_STOP, .id = s->id });
        else if (empty)
            planner_add(p, (struct pod_action){ .act = ACT_SANDBOX_REMOVE, .id = s->id });
        else
            continue;
        return; /* one action a lane */
    }
}

/* The teardown removes the termination messages, so it waits until they are in the record. If the disk is full, the
 * volumes may be what fills it; then it is enough that the API has the final status. */
static bool may_tear_down(const struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    return !p->observed->containers_len || may_forget(p) ||
           (live->save_failures && live->status_delivered && phase_is_terminal(p->r->phase));
}

static void plan_cleaning(struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    for (size_t i = 0; i < p->observed->containers_len; i++)
        plan_remove_container(p, p->observed->containers[i]);
    plan_discard_sandboxes(p, NULL);
    if (p->r->may_have_volumes && live->in_flight[LANE_VOLUMES] == ACT_NONE && may_tear_down(p) &&
        planner_may_try(p, &live->volumes_teardown))
        planner_add(p, (struct pod_action){ .act = ACT_VOLUMES_TEARDOWN });
    bool last = !p->observed->sandboxes_len && !p->observed->containers_len && !p->r->may_have_volumes &&
                !lane_is_busy(p->r);
    if (last && p->r->may_have_directory && planner_may_try(p, &live->directory_removal))
        planner_add(p, (struct pod_action){ .act = ACT_DIRECTORY_REMOVE });
}

static void plan_reporting(struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    if (phase_is_terminal(p->r->phase) && live->status_delivered && !live->api_deleted &&
        live->in_flight[LANE_API] == ACT_NONE && planner_may_try(p, &live->api))
        planner_add(p, (struct pod_action){ .act = ACT_API_DELETE });
}

/* ---- a pod that is wanted ---- */

/*
 * A pod that is wanted. A container, by its situation:
 *
 *   no run yet   created      running    ended, again   ended for good   in a lost sandbox, unhealthy
 *   make         start        –          make, after    –                stop or remove
 *                                        the back-off
 *   make: references known? → volumes there, but for tokens? → image known? → pulled? → sandbox there? → create
 *
 * The sandbox is made beside the volumes, but it is not reported before they are there, and none is made for those that
 * cannot be had. The main containers come in the order of the spec: one is created when those before it are being
 * created, and started when they have been. A postStart hook may supply what later containers mount, so they are
 * created only after it. Whoever has failed, or waits to be tried again, holds up nobody. Images are fetched side by
 * side.
 */

static bool is_of_sandbox(const struct planner *p, const struct rt_container *run)
{
    return p->sandbox && run->state != RT_CONTAINER_NONE && str_eq(p->sandbox->id, run->sandbox_id);
}

/* A sandbox begins an epoch: its init containers run first, whatever ran in those before it. From its first main
 * container on the pod is initialized, and nobody waits for an init container or a sidecar any more. */
static bool pod_is_initialized(const struct planner *p)
{
    for (size_t i = 0; i < containers_len(p->pod); i++) {
        struct container_ref c = containers_at(p->pod, i);
        const struct container_record *rec = container_record_at(p->r, i, c.spec->name);
        if (c.kind == CONTAINER_MAIN && rec && !rec->before_restart_all &&
            (is_of_sandbox(p, rec->current) || is_of_sandbox(p, rec->previous)))
            return true;
    }
    return false;
}

/* An init container that has ended, but for a sandbox that is no more, or before all began anew. */
static bool is_of_the_past(const struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    return c->kind == CONTAINER_INIT && rec->current->state == RT_CONTAINER_EXITED && p->sandbox && !p->initialized &&
           (rec->before_restart_all || !is_of_sandbox(p, rec->current));
}

static void find_actions_in_flight(struct planner *p)
{
    for (size_t i = 0; i < containers_len(p->pod); i++) {
        const struct container_ref c = containers_at(p->pod, i);
        const struct container_record *rec = container_record_at(p->r, i, c.spec->name);
        struct image_want want;

        if (!rec)
            continue;
        if (rec->live.in_flight == ACT_CONTAINER_CREATE)
            p->creations++;
        if (rec->live.in_flight == ACT_IMAGE_PULL &&
            container_image_at(p->pod, c.spec, rec->live.images_present, &want))
            (void)map_put(&p->pulled_images, want.image, p);
    }
}

/* One pull is enough for the containers of a pod that have one image; the others check again when it has ended. */
static bool image_ready(struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    if (rec->live.image == IMAGE_PRESENT)
        return true;
    struct image_want want;
    if (!planner_may_try(p, &rec->live.pull) || !container_image_at(p->pod, c->spec, rec->live.images_present, &want))
        return false;
    bool always = str_eq(want.pull_policy, "Always");
    bool absent = rec->live.image == IMAGE_ABSENT;
    if (absent && !always && map_get(&p->pulled_images, want.image))
        return false;
    if (absent)
        (void)map_put(&p->pulled_images, want.image, p);
    planner_add(p, (struct pod_action){ .act = absent ? ACT_IMAGE_PULL : ACT_IMAGE_CHECK, .container = rec->name });
    return false;
}

/* A new container would not fit into the pod's cgroup yet. */
static bool awaits_resize(const struct planner *p)
{
    return p->r->resizing && !p->r->live.resize.delay_ms;
}

static void plan_make(struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    p->wants_sandbox = true;
    if (rec->current->state == RT_CONTAINER_EXITED && !is_of_the_past(p, c, rec)) {
        int64_t due_boot_ns = restart_due_boot_ns(rec, p->policy);
        if (!restart_is_counted(rec) && due_boot_ns > p->now->boot_ns) {
            planner_wake_at(p, due_boot_ns);
            planner_wait(p, rec, "the end of its restart back-off");
            return;
        }
    }
    if (!planner_may_try(p, &rec->live.create)) { /* Each attempt begins with its images. */
        planner_wait(p, rec, "a retry, because it could not be created");
        return;
    }
    const char *what = p->observed->refs < REFS_OBJECTS
                           ? "the ConfigMaps, Secrets and other objects that the pod refers to"
                       : !container_has_volumes(p->pod, p->r, rec->name, VOLUME_LACKS_TOKENS) ? "the pod's volumes"
                       : !image_ready(p, c, rec)                                              ? "its image"
                       : p->observed->awaits_devices                                          ? "the pod's devices"
                       : !p->sandbox                ? "the pod's sandbox and network"
                       : awaits_resize(p)           ? "the pod's new resources"
                       : p->before == PROGRESS_NONE ? "the containers before it"
                                                    : NULL;
    if (!what && p->creations >= CREATIONS_AT_ONCE)
        what = "the containers before it";
    if (what) {
        planner_wait(p, rec, what);
        return;
    }
    p->creations++;
    planner_add(p, (struct pod_action){ .act = ACT_CONTAINER_CREATE,
                                        .container = rec->name,
                                        .id = p->sandbox->id,
                                        .attempt = rec->next_attempt });
}

static void plan_start(struct planner *p, const struct container_record *rec)
{
    const bool syncs = rec->live.sync == RUN_SYNC_NEEDED || rec->live.sync == RUN_SYNC_IN_FLIGHT;
    p->wants_sandbox = true;
    const char *what = !container_has_volumes(p->pod, p->r, rec->name, VOLUME_READY) ? "the pod's volumes"
                       : syncs                                  ? "the fsync of its record, which prevents a second run"
                       : p->observed->awaits_cpusets            ? "the update of the cpusets"
                       : p->observed->awaits_network_policy     ? "the rules of its NetworkPolicies"
                       : p->before != PROGRESS_PAST             ? "the containers before it"
                       : !planner_may_try(p, &rec->live.create) ? "a retry, because it could not be started"
                                                                : NULL;
    if (what) {
        planner_wait(p, rec, what);
        return;
    }
    planner_add(p, (struct pod_action){ .act = ACT_CONTAINER_START, .container = rec->name, .id = rec->current->id });
}

static void plan_replace(struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    const struct rt_container *observed = planner_container(p, rec)->current;
    p->wants_sandbox = true;
    if (!observed)
        return;
    if (observed->state == RT_CONTAINER_RUNNING)
        plan_stop_current(p, c, rec, observed);
    else
        plan_remove_container(p, observed);
}

/* Stops a run that the API server's status has superseded (record_observed_state.c). Returns true if there is one. */
static bool plan_superseded(struct planner *p, const struct container_record *rec)
{
    const struct rt_container *run = planner_container(p, rec)->superseded;

    if (!run)
        return false;
    planner_wait(p, rec, "the end of a run that the pod's status has superseded");
    plan_stop_container(p, rec, run, spec_grace_ms(p->pod));
    return true;
}

enum situation {
    SITUATION_NONE,
    SITUATION_CREATED,
    SITUATION_RUNNING,
    SITUATION_AGAIN,
    SITUATION_DONE,
    SITUATION_LOST, /* It is created or running, and has a reason to stop (enum run_stop). */
};

static enum situation situation_of(const struct planner *p, const struct container_ref *c,
                                   const struct container_record *rec)
{
    switch (rec->current->state) {
    case RT_CONTAINER_CREATED:
        return run_stop_cause(p->pod, p->r, p->observed, rec) == RUN_STOP_NONE ? SITUATION_CREATED : SITUATION_LOST;
    case RT_CONTAINER_RUNNING:
        return rec->stop == RUN_STOP_NONE ? SITUATION_RUNNING : SITUATION_LOST;
    case RT_CONTAINER_EXITED:
        if (is_of_the_past(p, c, rec))
            return SITUATION_NONE;
        if (c->kind == CONTAINER_INIT && p->initialized)
            return SITUATION_DONE;
        return container_is_done(p->pod, c, rec) ? SITUATION_DONE : SITUATION_AGAIN;
    default:
        return SITUATION_NONE;
    }
}

/* Until the pod is initialized, the containers behind an init container wait until it has ended well, those behind a
 * sidecar until it is started. */
static bool lets_next_go(const struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    if (!container_traits(c->kind)->blocks_next || p->initialized)
        return true;
    if (is_of_the_past(p, c, rec))
        return false;
    return !container_delays_initialization(c, rec);
}

/* Whoever has begun in this sandbox, or was sent for its image there, has had its turn: it is made and kept running
 * whatever those before it do now, and it alone lets the next one go. */
static bool has_had_its_turn(const struct planner *p, const struct container_record *rec)
{
    return !rec->before_restart_all && (is_of_sandbox(p, rec->current) || is_of_sandbox(p, rec->previous) ||
                                        (p->sandbox && rec->live.image_check_sandbox == p->r->next_sandbox_attempt));
}

/* After its step. */
static enum progress progress_of(const struct planner *p, const struct container_ref *c,
                                 const struct container_record *rec, enum situation s)
{
    bool failed = rec->live.pull.reason || rec->live.create.reason;
    bool waits = s == SITUATION_AGAIN && !restart_is_counted(rec) &&
                 restart_due_boot_ns(rec, p->policy) > p->now->boot_ns;
    if (failed || waits || s == SITUATION_RUNNING || s == SITUATION_DONE || s == SITUATION_LOST)
        return PROGRESS_PAST;
    if (s != SITUATION_CREATED && rec->live.in_flight != ACT_CONTAINER_CREATE && awaits_resize(p))
        return PROGRESS_PAST; /* The resize in turn waits for the start of the created containers. */
    if (c->spec->lifecycle && c->spec->lifecycle->post_start)
        return PROGRESS_NONE;
    const struct pod_action *last = p->plan->len ? &p->plan->actions[p->plan->len - 1] : NULL;
    bool being_made = s == SITUATION_CREATED || rec->live.in_flight == ACT_CONTAINER_CREATE ||
                      (last && last->act == ACT_CONTAINER_CREATE && str_eq(last->container, rec->name));
    return being_made ? PROGRESS_BEING_MADE : PROGRESS_NONE;
}

static void plan_containers(struct planner *p)
{
    enum progress before = PROGRESS_PAST;
    bool gate_open = true; /* ephemeral containers do not stand at it */
    p->initialized = pod_is_initialized(p);
    find_actions_in_flight(p);
    for (size_t i = 0; i < containers_len(p->pod); i++) {
        struct container_ref c = containers_at(p->pod, i);
        const struct container_record *rec = container_record_at(p->r, i, c.spec->name);
        if (!rec)
            return; /* not folded in yet */
        enum situation s = situation_of(p, &c, rec);
        gate_open = gate_open || has_had_its_turn(p, rec);
        if (plan_superseded(p, rec)) {
            gate_open = gate_open && (p->initialized || !container_traits(c.kind)->blocks_next);
            continue;
        }
        if (!gate_open && c.kind != CONTAINER_EPHEMERAL && s != SITUATION_LOST) { /* A lost run does not wait. */
            planner_wait(p, rec, "the init containers and sidecars before it");
            if (s == SITUATION_AGAIN) /* Its status shows CrashLoopBackOff until then. */
                planner_wake_at(p, restart_due_boot_ns(rec, p->policy));
            continue;
        }
        bool in_turn = container_traits(c.kind)->in_turn;
        p->before = in_turn ? before : PROGRESS_PAST;
        if (s == SITUATION_LOST) {
            plan_replace(p, &c, rec);
        } else if (rec->live.in_flight == ACT_NONE) {
            if (s == SITUATION_NONE || s == SITUATION_AGAIN)
                plan_make(p, &c, rec);
            else if (s == SITUATION_CREATED)
                plan_start(p, rec);
        } else {
            p->wants_sandbox = true;
            planner_wait(p, rec,
                         rec->live.in_flight == ACT_IMAGE_PULL ? "its image, which is being pulled"
                         : rec->live.in_flight == ACT_CONTAINER_START
                             ? "its start, and its postStart hook if it has one"
                             : "the runtime");
        }
        enum progress reached = progress_of(p, &c, rec, s);
        if (in_turn && reached < before)
            before = reached;
        gate_open = gate_open && lets_next_go(p, &c, rec);
    }
}

/* Keeps the run before the current one, for its log and its state; the log of older ones goes with
 * them. */
static void discard_old_runs(struct planner *p)
{
    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *observed = p->observed->containers[i];
        const struct container_record *c = pod_record_container(p->r, observed->name);
        bool known = c && (observed->attempt == c->current->attempt ||
                           (c->previous->state != RT_CONTAINER_NONE && observed->attempt == c->previous->attempt &&
                            !p->policy->disk_is_short));
        bool in_use = p->sandbox && str_eq(p->sandbox->id, observed->sandbox_id);
        bool alive = c && (c->current->state == RT_CONTAINER_CREATED || c->current->state == RT_CONTAINER_RUNNING);
        bool again = alive && observed->attempt == c->current->attempt;
        if (observed->state == RT_CONTAINER_NONE) { /* creating it again takes care of its remains */
            known = c && observed->attempt == c->next_attempt;
            again = false;
        }
        if (c && !again && !(known && in_use))
            plan_remove_container(p, observed);
    }
}

/* After those have gone that are not resized but replaced, and not while somebody is being made in the old size. */
static void plan_resize(struct planner *p)
{
    bool ready = p->r->resizing && p->observed->in_source && p->sandbox &&
                 p->r->live.in_flight[LANE_RESIZE] == ACT_NONE;
    for (size_t i = 0; ready && i < p->r->containers_len; i++) {
        const struct container_record *c = &p->r->containers[i];
        ready = c->current->state != RT_CONTAINER_CREATED && c->live.in_flight != ACT_CONTAINER_CREATE &&
                !(c->restarts_to_resize && c->current->state == RT_CONTAINER_RUNNING);
    }
    if (ready && planner_may_try(p, &p->r->live.resize))
        planner_add(p, (struct pod_action){ .act = ACT_RESIZE });
}

/* A server takes its time for a token. So that containers are made meanwhile, the volumes of a new pod get all else
 * first. A part of a volume is mounted as it is when its container is made, and files are given to a group once. */
static bool volumes_can_be_laid(const struct planner *p)
{
    if (p->r->live.volumes_ready || p->r->live.volumes_partly_ready || p->observed->containers_len ||
        pod_volume_to_own(p->pod))
        return false;
    for (size_t i = 0; i < p->pod->spec.volumes.len; i++)
        if (p->pod->spec.volumes.items[i].projected && pod_mounts_part_of(p->pod, p->pod->spec.volumes.items[i].name))
            return false;
    return true;
}

static bool has_expiring_source(const struct k8s_projected_volume_source *projected)
{
    for (size_t i = 0; projected && i < projected->sources.len; i++) {
        const struct k8s_volume_projection *s = &projected->sources.items[i];
        if (s->service_account_token || s->pod_certificate || s->cluster_trust_bundle)
            return true;
    }
    return false;
}

/* A terminating pod's ConfigMaps and Secrets are often deleted with it, so only its credentials are kept current. */
bool pod_refreshes_volume(const struct k8s_pod *pod, const struct pod_record *r, const struct k8s_volume *v)
{
    return pod_ends(pod, r) ? has_expiring_source(v->projected) : volume_has_content(v);
}

/* A refresh is not retried and reports no error, because a prepare of all volumes follows it unless the pod ends. */
static void plan_contents(struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    bool has_content = false;
    if (!p->pod || !live->contents_stale || !p->observed->containers_len || p->observed->refs != REFS_ALL ||
        live->in_flight[LANE_CONTENTS] != ACT_NONE)
        return;
    for (size_t i = 0; i < p->pod->spec.volumes.len; i++)
        has_content = has_content || pod_refreshes_volume(p->pod, p->r, &p->pod->spec.volumes.items[i]);
    if (has_content)
        planner_add(p, (struct pod_action){ .act = ACT_VOLUMES_REFRESH });
}

static void plan_volumes(struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    const enum refs_known refs = p->observed->refs;
    if ((pod_has_all_volumes(p->pod, p->r) && !live->volumes_stale) || !live->on_disk)
        return;
    if (live->in_flight[LANE_VOLUMES] != ACT_NONE || !planner_may_try(p, &live->volumes))
        plan_contents(p);
    else if (refs == REFS_ALL)
        planner_add(p, (struct pod_action){ .act = ACT_VOLUMES_PREPARE });
    else if (refs == REFS_OBJECTS && volumes_can_be_laid(p))
        planner_add(p, (struct pod_action){ .act = ACT_VOLUMES_PREPARE_EARLY });
}

static void plan_active(struct planner *p)
{
    const struct pod_live *live = &p->r->live;
    p->sandbox = sandbox_usable(p->pod, p->observed);
    if (p->r->restarting_all) {
        plan_restart_all(p);
        return;
    }
    plan_containers(p);
    plan_resize(p);
    discard_old_runs(p);
    plan_volumes(p);
    plan_discard_sandboxes(p, p->sandbox);
    bool network_ready = p->pod->spec.host_network || p->observed->network_ready;
    bool volumes_can_be = live->volumes_ready || !live->volumes.delay_ms;
    if (!p->sandbox && !network_ready) {
        p->plan->waits_for = "the node's network"; /* whatever its containers wait for: it comes first */
        p->plan->waiter = NULL;
    }
    bool users_are_noted = live->on_disk || !pod_has_own_users(p->pod);
    if (!p->sandbox && p->wants_sandbox && !p->observed->sandboxes_len && network_ready &&
        p->observed->refs >= REFS_CLASS && volumes_can_be && users_are_noted && !p->observed->awaits_devices &&
        live->in_flight[LANE_SANDBOX] == ACT_NONE && planner_may_try(p, &live->sandbox))
        planner_add(p, (struct pod_action){ .act = ACT_SANDBOX_CREATE, .attempt = p->r->next_sandbox_attempt });
}

/* ---- all stages ---- */

static void find_listed_runs(struct planner *p)
{
    for (size_t i = 0; i < p->observed->containers_len; i++) {
        const struct rt_container *run = p->observed->containers[i];
        const struct container_record *rec = pod_record_container(p->r, run->name);

        if (!rec)
            continue;
        struct planned_container *c = planner_container(p, rec);
        const bool has_current_attempt = run->attempt == rec->current->attempt;

        if (has_current_attempt && !c->current)
            c->current = run;
        if (run->state != RT_CONTAINER_RUNNING)
            continue;
        c->is_running = true;
        if (!c->superseded && !(has_current_attempt && rec->current->state == RT_CONTAINER_RUNNING))
            c->superseded = run;
    }
}

void pod_plan(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_observed *observed,
              const struct pod_policy *policy, const struct now *now, struct pod_plan *ret_plan)
{
    *ret_plan = (struct pod_plan){ .actions = NULL };
    struct planner p = { .pod = pod, .r = r, .observed = observed, .policy = policy, .now = now, .plan = ret_plan };
    p.containers = xcalloc(r->containers_len, sizeof(*p.containers));
    find_listed_runs(&p);
    planner_find_last_running(&p);
    switch (pod_stage(pod, r, observed)) {
    case STAGE_ACTIVE:
        plan_active(&p);
        break;
    case STAGE_STOPPING:
        plan_stopping(&p);
        plan_contents(&p);
        break;
    case STAGE_CLEANING:
        plan_cleaning(&p);
        break;
    case STAGE_REPORTING:
        plan_reporting(&p);
        break;
    case STAGE_OVER:
        if (r->live.in_flight[LANE_API] == ACT_NONE)
            planner_add(&p, (struct pod_action){ .act = ACT_FORGET });
        break;
    default:
        if (!observed->listed)
            planner_wait(&p, NULL, "a container's termination message, or the first pod list from its source");
        break;
    }
    plan_wakes(&p);
    free(p.containers);
    map_done(&p.pulled_images);
}
