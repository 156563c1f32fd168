/* SPDX-License-Identifier: Apache-2.0 */
/*
 * containers.c - plans the creation, start and restart of the containers of an active pod.
 *
 * The state of a container's current run decides its next step (enum container_step). Before it is created, a container
 * needs the objects that the pod refers to, its volumes apart from tokens, its image, and the sandbox.
 *
 * Init containers and sidecars block those after them until the pod is initialized. The main containers follow the
 * order of the spec: one is created when those before it are being created, and started when they have been started. A
 * postStart hook may supply what later containers mount, so they are created only after it. A container that has failed
 * or is in its back-off delays no other. Images are pulled in parallel.
 */
#include "base/str.h"
#include "decide/volume_readiness.h"
#include "planner.h"

/* A creation begins on the event loop, and takes time and memory in proportion to the whole pod and its ConfigMaps. */
enum { CREATIONS_AT_ONCE = 4 };

enum container_step {
    STEP_CREATE,  /* It has no run yet, or is an init container that must run again. */
    STEP_START,   /* It has been created. */
    STEP_NOTHING, /* It runs, or has ended for good. */
    STEP_RESTART, /* It has exited, and is created again after its back-off. */
    STEP_REPLACE, /* It is created or running, and has a reason to stop (enum run_stop). */
};

/* ---- Initialization ---- */

/* Returns true for an init container that has exited in an earlier sandbox, or before all containers restarted. */
static bool init_must_run_again(const struct planner *p, const struct container_ref *c,
                                const struct container_record *rec)
{
    if (c->kind != CONTAINER_INIT || rec->current->state != RT_CONTAINER_EXITED)
        return false;
    if (!p->sandbox || p->initialized)
        return false;
    return rec->before_restart_all || !run_is_in_sandbox(rec->current, p->sandbox);
}

static bool may_block_next_container(const struct planner *p, const struct container_ref *c)
{
    return container_traits(c->kind)->blocks_next && !p->initialized;
}

/* The containers after an init container wait until it has succeeded, and those after a sidecar until its start. */
static bool blocks_next_container(struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    if (!may_block_next_container(p, c))
        return false;
    if (init_must_run_again(p, c, rec))
        return true;
    return container_delays_initialization(c, rec) || planner_awaits_sidecar(p, c, rec);
}

/* A container that has had a run or an image check in this sandbox is not blocked again, whatever happens to those
 * before it. */
static bool has_had_its_turn(const struct planner *p, const struct container_record *rec)
{
    if (container_has_run_in_sandbox(rec, p->sandbox))
        return true;
    return !rec->before_restart_all && p->sandbox && rec->live.image_check_sandbox == p->r->next_sandbox_attempt;
}

/* ---- One container ---- */

/* Plans the next check or pull of the container's images. Containers of a pod with the same image share one pull, and
 * check again when it has ended. */
static void plan_image(struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    struct image_want want;

    if (!planner_may_try(p, &rec->live.pull))
        return;
    if (!container_image_at(p->pod, c->spec, rec->live.images_present, &want))
        return;
    if (rec->live.image != IMAGE_ABSENT) {
        planner_add(p, (struct pod_action){ .act = ACT_IMAGE_CHECK, .container = rec->name });
        return;
    }

    if (p->observed->dependencies.awaits_pull_secret)
        return;
    if (!str_eq(want.pull_policy, "Always") && map_get(&p->pulled_images, want.image))
        return;
    (void)map_put(&p->pulled_images, want.image, p);
    planner_add(p, (struct pod_action){ .act = ACT_IMAGE_PULL, .container = rec->name });
}

/* A new container would not fit into the pod's cgroup yet. */
static bool awaits_resize(const struct planner *p)
{
    return p->r->resizing && !p->r->live.resize.delay_ms;
}

static bool is_in_restart_backoff(const struct planner *p, const struct container_record *rec)
{
    return !restart_is_counted(rec) && restart_due_boot_ns(rec, p->policy) > p->now->boot_ns;
}

/* Returns what a container with its images still needs before it can be created, or NULL. */
static const char *creation_waits_for(const struct planner *p)
{
    if (p->observed->dependencies.awaits_devices)
        return "the pod's devices";
    if (!p->sandbox)
        return "the pod's sandbox and network";
    if (awaits_resize(p))
        return "the pod's new resources";
    if (p->before == PROGRESS_NONE || p->creations >= CREATIONS_AT_ONCE)
        return "the containers before it";
    return NULL;
}

/* An ephemeral container needs a target that has started. To join its PID namespace it needs one that keeps running,
 * because it dies with that namespace and is never restarted. */
static bool target_is_unusable(const struct planner *p, const struct container_ref *c)
{
    const struct container_record *target = c->target ? pod_record_container(p->r, c->target) : NULL;

    if (!target)
        return false;
    if (target->current->state != RT_CONTAINER_RUNNING && target->current->state != RT_CONTAINER_EXITED)
        return true;
    if (p->pod->spec.host_pid || p->pod->spec.share_process_namespace.value)
        return false;
    return target->current->state == RT_CONTAINER_EXITED || target->stop != RUN_STOP_NONE;
}

static void plan_create(struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    /* The first attempt has reported the error. Further ones would only grow the back-off. */
    if (rec->live.create.reason && target_is_unusable(p, c)) {
        planner_wait(p, rec, "the start of its target container");
        return;
    }
    /* Each attempt begins with its images, so they wait for the retry too. */
    if (!planner_may_try(p, &rec->live.create)) {
        planner_wait(p, rec, "a retry, because it could not be created");
        return;
    }
    if (p->observed->dependencies.refs < REFS_OBJECTS) {
        planner_wait(p, rec, "the ConfigMaps, Secrets and other objects that the pod refers to");
        return;
    }
    if (!container_has_volumes(p->pod, p->r, rec->name, VOLUME_LACKS_TOKENS)) {
        planner_wait(p, rec, "the pod's volumes");
        return;
    }
    if (rec->live.image != IMAGE_PRESENT) {
        plan_image(p, c, rec);
        planner_wait(p, rec, "its image");
        return;
    }

    const char *missing = creation_waits_for(p);
    if (missing) {
        planner_wait(p, rec, missing);
        return;
    }
    if (p->observed->dependencies.awaits_memory) {
        p->plan->wants_memory = true;
        planner_wait(p, rec, "free memory on the node");
        return;
    }
    p->creations++;
    planner_add(p, (struct pod_action){ .act = ACT_CONTAINER_CREATE,
                                        .container = rec->name,
                                        .id = p->sandbox->id,
                                        .attempt = rec->next_attempt });
}

/* Returns what a created container still needs before it can be started, or NULL. */
static const char *start_waits_for(const struct planner *p, const struct container_record *rec)
{
    if (!container_has_volumes(p->pod, p->r, rec->name, VOLUME_READY))
        return "the pod's volumes";
    if (rec->live.sync == RUN_SYNC_NEEDED || rec->live.sync == RUN_SYNC_IN_FLIGHT)
        return "the fsync of its record, which prevents a second run";
    if (p->observed->dependencies.awaits_cpusets)
        return "the update of the cpusets";
    if (p->observed->dependencies.awaits_network_policy)
        return "the rules of its NetworkPolicies";
    if (p->observed->dependencies.awaits_address)
        return "other nodes to learn its address";
    if (p->before != PROGRESS_PAST)
        return "the containers before it";
    return NULL;
}

static void plan_start(struct planner *p, const struct container_record *rec)
{
    const char *missing = start_waits_for(p, rec);

    if (missing) {
        planner_wait(p, rec, missing);
        return;
    }
    if (!planner_may_try(p, &rec->live.create)) {
        planner_wait(p, rec, "a retry, because it could not be started");
        return;
    }
    planner_add(p, (struct pod_action){ .act = ACT_CONTAINER_START, .container = rec->name, .id = rec->current->id });
}

static void plan_replace(struct planner *p, const struct container_ref *c, const struct container_record *rec)
{
    const struct rt_container *run = planner_container(p, rec)->current;

    if (!run)
        return;
    if (run->state == RT_CONTAINER_RUNNING)
        plan_stop_current(p, c, rec, run);
    else
        plan_remove_container(p, run);
}

static enum container_step next_container_step(const struct planner *p, const struct container_ref *c,
                                               const struct container_record *rec)
{
    switch (rec->current->state) {
    case RT_CONTAINER_CREATED:
        return run_stop_cause(p->pod, p->r, p->observed, rec) == RUN_STOP_NONE ? STEP_START : STEP_REPLACE;
    case RT_CONTAINER_RUNNING:
        return rec->stop == RUN_STOP_NONE ? STEP_NOTHING : STEP_REPLACE;
    case RT_CONTAINER_EXITED:
        if (init_must_run_again(p, c, rec))
            return STEP_CREATE;
        if (c->kind == CONTAINER_INIT && p->initialized)
            return STEP_NOTHING;
        return container_is_done(p->pod, c, rec) ? STEP_NOTHING : STEP_RESTART;
    default:
        return STEP_CREATE;
    }
}

static const char *describe_action_in_flight(enum pod_act act)
{
    if (act == ACT_IMAGE_PULL)
        return "its image, which is being pulled";
    if (act == ACT_CONTAINER_START)
        return "its start, and its postStart hook if it has one";
    return "the runtime";
}

static void plan_container_step(struct planner *p, const struct container_ref *c, const struct container_record *rec,
                                enum container_step step)
{
    if (step == STEP_NOTHING && rec->live.in_flight == ACT_NONE)
        return;
    p->wants_sandbox = true;

    if (step == STEP_REPLACE) {
        plan_replace(p, c, rec);
    } else if (rec->live.in_flight != ACT_NONE) {
        planner_wait(p, rec, describe_action_in_flight(rec->live.in_flight));
    } else if (step == STEP_START) {
        plan_start(p, rec);
    } else if (step == STEP_RESTART && is_in_restart_backoff(p, rec)) {
        planner_wake_at(p, restart_due_boot_ns(rec, p->policy));
        planner_wait(p, rec, "the end of its restart back-off");
    } else if (step == STEP_RESTART && planner_delays_restart(p, rec)) {
        planner_wait(p, rec, "its restart, because it has exited right after its start");
    } else {
        plan_create(p, c, rec);
    }
}

/* ---- All containers, in order ---- */

static bool creation_is_planned(const struct planner *p, const struct container_record *rec)
{
    if (p->plan->len == 0)
        return false;

    const struct pod_action *last = &p->plan->actions[p->plan->len - 1];
    return last->act == ACT_CONTAINER_CREATE && str_eq(last->container, rec->name);
}

/* Returns how far the container is for those after it, once its step has been planned. */
static enum progress progress_of(const struct planner *p, const struct container_ref *c,
                                 const struct container_record *rec, enum container_step step)
{
    const bool has_failed = rec->live.pull.reason || rec->live.create.reason;
    const bool is_created_or_creating = step == STEP_START || rec->live.in_flight == ACT_CONTAINER_CREATE;

    if (has_failed || step == STEP_NOTHING || step == STEP_REPLACE)
        return PROGRESS_PAST;
    if (step == STEP_RESTART && is_in_restart_backoff(p, rec))
        return PROGRESS_PAST;
    if (!is_created_or_creating && awaits_resize(p))
        return PROGRESS_PAST; /* The resize in turn waits for the start of the created containers. */
    if (c->spec->lifecycle && c->spec->lifecycle->post_start)
        return PROGRESS_NONE;
    if (is_created_or_creating || creation_is_planned(p, rec))
        return PROGRESS_CREATING;
    return PROGRESS_NONE;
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

void plan_containers(struct planner *p)
{
    enum progress least_progress = PROGRESS_PAST;
    bool is_blocked = false; /* by an init container or a sidecar before the current container */

    p->initialized = pod_is_initialized(p->pod, p->r, p->sandbox);
    find_actions_in_flight(p);

    for (size_t i = 0; i < containers_len(p->pod); i++) {
        const struct container_ref c = containers_at(p->pod, i);
        const struct container_record *rec = container_record_at(p->r, i, c.spec->name);

        if (!rec)
            return; /* The record does not have this container yet. */
        if (has_had_its_turn(p, rec))
            is_blocked = false;

        /* See update/reported_status.c. */
        const struct rt_container *superseded = planner_container(p, rec)->superseded;
        if (superseded) {
            planner_wait(p, rec, "the end of a run that the pod's status has superseded");
            plan_stop_container(p, rec, superseded, spec_grace_ms(p->pod));
            if (may_block_next_container(p, &c))
                is_blocked = true;
            continue;
        }

        /* Nothing blocks an ephemeral container, or the stop of a run. */
        const enum container_step step = next_container_step(p, &c, rec);
        if (is_blocked && c.kind != CONTAINER_EPHEMERAL && step != STEP_REPLACE) {
            planner_wait(p, rec, "the init containers and sidecars before it");
            if (step == STEP_RESTART) /* Its status shows CrashLoopBackOff until then. */
                planner_wake_at(p, restart_due_boot_ns(rec, p->policy));
            continue;
        }

        const bool is_ordered = container_traits(c.kind)->in_turn;
        p->before = is_ordered ? least_progress : PROGRESS_PAST;
        plan_container_step(p, &c, rec, step);

        const enum progress progress = progress_of(p, &c, rec, step);
        if (is_ordered && progress < least_progress)
            least_progress = progress;
        if (blocks_next_container(p, &c, rec))
            is_blocked = true;
    }
}
