/* SPDX-License-Identifier: Apache-2.0 */
/* timeline.c - derives from a pod's record which steps of its start are in progress. */
#include "decide/timeline.h"

#include "base/mem.h"
#include "base/str.h"
#include "decide/prefetch.h"
#include "decide_private.h"

struct timeline_pass {
    const struct k8s_pod *pod;
    const struct pod_record *r;
    const struct pod_observed *observed;
    int64_t now_boot_ns;
};

void pod_timeline_done(struct pod_timeline *t)
{
    free(t->containers);
    *t = (struct pod_timeline){ .containers = NULL };
}

static size_t count_timeline_containers(const struct k8s_pod *pod)
{
    return pod->spec.init_containers.len + pod->spec.containers.len;
}

static void timeline_span_track(struct timeline_span *span, bool is_in_progress, int64_t now_boot_ns)
{
    if (is_in_progress) {
        if (!span->begin_boot_ns)
            span->begin_boot_ns = now_boot_ns;
        span->end_boot_ns = 0;
    } else if (span->begin_boot_ns && !span->end_boot_ns) {
        span->end_boot_ns = now_boot_ns;
    }
}

/* ---- The begin and the end ---- */

static bool container_awaits_restart(const struct k8s_pod *pod, const struct container_ref *c,
                                     const struct container_record *rec)
{
    return rec->current->state == RT_CONTAINER_EXITED && !container_is_done(pod, c, rec);
}

/* The sum grows at an exit, and stays the same when the next run replaces that one. */
static uint64_t count_begun_restarts(const struct timeline_pass *pass)
{
    uint64_t restarts = 0;

    for (size_t i = 0; i < count_timeline_containers(pass->pod); i++) {
        const struct container_ref c = containers_at(pass->pod, i);
        const struct container_record *rec = container_record_at(pass->r, i, c.spec->name);

        if (!rec)
            continue;
        restarts += rec->current->attempt;
        if (container_awaits_restart(pass->pod, &c, rec))
            restarts++;
    }
    return restarts;
}

static void timeline_begin(struct pod_timeline *t, const struct k8s_pod *pod, int64_t begin_boot_ns, bool is_restart)
{
    pod_timeline_done(t);
    t->begin_boot_ns = begin_boot_ns;
    t->is_restart = is_restart;
    t->containers_len = count_timeline_containers(pod);
    t->containers = xcalloc(t->containers_len, sizeof(*t->containers));
}

static void timeline_end(struct pod_timeline *t, bool became_ready, int64_t now_boot_ns)
{
    t->end_boot_ns = now_boot_ns;
    t->became_ready = became_ready;
    for (size_t step = 0; step < TIMELINE_POD_STEP_NR; step++)
        timeline_span_track(&t->steps[step], false, now_boot_ns);
    for (size_t i = 0; i < t->containers_len; i++)
        for (size_t step = 0; step < TIMELINE_CONTAINER_STEP_NR; step++)
            timeline_span_track(&t->containers[i].steps[step], false, now_boot_ns);
}

struct timeline_progress {
    bool has_any_process; /* A container runs or has run. */
    bool awaits_restart;
    bool all_are_ready;
};

static struct timeline_progress timeline_progress_of(const struct timeline_pass *pass)
{
    struct timeline_progress progress = { .all_are_ready = true };

    for (size_t i = 0; i < count_timeline_containers(pass->pod); i++) {
        const struct container_ref c = containers_at(pass->pod, i);
        const struct container_record *rec = container_record_at(pass->r, i, c.spec->name);

        if (container_traits(c.kind)->counts_for_ready && !container_is_ready(&c, rec))
            progress.all_are_ready = false;
        if (!rec)
            continue;
        if (rec->current->started_wall_ns || rec->previous->started_wall_ns)
            progress.has_any_process = true;
        if (container_awaits_restart(pass->pod, &c, rec))
            progress.awaits_restart = true;
    }
    return progress;
}

/* ---- The steps ---- */

static void track_container_steps(struct container_timeline *t, const struct timeline_pass *pass,
                                  const struct container_ref *c, const struct container_record *rec)
{
    const struct container_live *live = &rec->live;
    const struct prefetch *prefetch = prefetch_find(pass->r, c->spec->image);
    const bool is_running = rec->current->state == RT_CONTAINER_RUNNING;
    const bool has_started = container_is_started(c, rec);
    const bool is_pulling = live->in_flight == ACT_IMAGE_PULL || live->pull.reason;
    const bool is_creating = live->in_flight == ACT_CONTAINER_CREATE || (live->create.reason && !is_running);
    const bool in_progress[TIMELINE_CONTAINER_STEP_NR] = {
        [TIMELINE_BACKOFF] = container_awaits_restart(pass->pod, c, rec) && !restart_is_counted(rec) && !is_pulling,
        [TIMELINE_PREFETCH] = prefetch && prefetch->state == PREFETCH_PULLING && !live->image_name,
        [TIMELINE_PULL] = is_pulling,
        [TIMELINE_CREATE] = is_creating,
        [TIMELINE_START] = live->in_flight == ACT_CONTAINER_START,
        [TIMELINE_RUN] = is_running && c->kind == CONTAINER_INIT,
        [TIMELINE_STARTUP_PROBE] = is_running && !has_started,
        [TIMELINE_READINESS_PROBE] = has_started && !container_has_passed(c, rec, PROBE_READINESS),
    };

    for (size_t step = 0; step < TIMELINE_CONTAINER_STEP_NR; step++)
        timeline_span_track(&t->steps[step], in_progress[step], pass->now_boot_ns);
    if (is_running)
        t->process_boot_ns = live->started.boot_ns;
    if (live->pull.reason)
        t->pull_has_failed = true;
    t->has_exited = rec->current->state == RT_CONTAINER_EXITED;
}

static void track_pod_steps(struct pod_timeline *t, const struct timeline_pass *pass,
                            const struct timeline_progress *progress)
{
    const struct pod_live *live = &pass->r->live;
    const struct pod_dependencies *dependencies = &pass->observed->dependencies;
    const bool is_admitted = pass->r->verdict == VERDICT_ADMITTED;
    const bool is_preparing = is_admitted && (t->is_restart || !progress->has_any_process);
    const bool has_objects = dependencies->refs >= REFS_OBJECTS;
    const bool in_progress[TIMELINE_POD_STEP_NR] = {
        [TIMELINE_ADMISSION] = !is_admitted,
        [TIMELINE_OBJECTS] = is_preparing && !has_objects,
        [TIMELINE_VOLUMES] = is_preparing && has_objects && !live->volumes_ready,
        [TIMELINE_DEVICES] = dependencies->awaits_devices,
        [TIMELINE_SANDBOX] = live->in_flight[LANE_SANDBOX] != ACT_NONE || live->sandbox.delay_ms ||
                             (is_preparing && !pass->observed->network_ready && !pass->pod->spec.host_network),
        [TIMELINE_POLICY_RULES] = dependencies->awaits_network_policy,
        [TIMELINE_ADDRESS] = dependencies->awaits_address,
        [TIMELINE_READINESS_GATES] = progress->all_are_ready && pass->pod->spec.readiness_gates.len,
    };

    for (size_t step = 0; step < TIMELINE_POD_STEP_NR; step++)
        timeline_span_track(&t->steps[step], in_progress[step], pass->now_boot_ns);
}

void pod_timeline_update(struct pod_timeline *t, const struct k8s_pod *pod, const struct pod_record *r,
                         const struct pod_observed *observed, int64_t arrival_boot_ns, const struct now *now)
{
    const struct timeline_pass pass = { .pod = pod, .r = r, .observed = observed, .now_boot_ns = now->boot_ns };

    if (!pod || !observed->listed)
        return;
    if (pod_ends(pod, r)) {
        if (t->begin_boot_ns && !t->end_boot_ns)
            timeline_end(t, false, now->boot_ns);
        return;
    }

    const struct timeline_progress progress = timeline_progress_of(&pass);
    const uint64_t restarts = count_begun_restarts(&pass);

    if (progress.awaits_restart && restarts > t->restarts) {
        timeline_begin(t, pod, now->boot_ns, true);
    } else if (!t->begin_boot_ns && arrival_boot_ns && !progress.has_any_process) {
        timeline_begin(t, pod, arrival_boot_ns, false);
        t->steps[TIMELINE_ADMISSION].begin_boot_ns = arrival_boot_ns;
    }
    t->restarts = restarts;
    if (!t->begin_boot_ns || t->end_boot_ns)
        return;

    const struct condition_record *ready = pod_record_condition(r, "Ready");
    if (progress.all_are_ready && ready && str_eq(ready->status, "True")) {
        timeline_end(t, true, now->boot_ns);
        return;
    }

    track_pod_steps(t, &pass, &progress);
    for (size_t i = 0; i < t->containers_len && i < count_timeline_containers(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);

        if (rec)
            track_container_steps(&t->containers[i], &pass, &c, rec);
    }
}

void pod_timeline_record_listening(struct pod_timeline *t, const struct k8s_pod *pod, const char *container,
                                   const struct now *now)
{
    struct container_ref c;

    if (!pod || t->end_boot_ns || !containers_find(pod, container, &c))
        return;

    const size_t position = c.kind == CONTAINER_MAIN ? pod->spec.init_containers.len + c.index : c.index;
    if (position < t->containers_len && !t->containers[position].listening_boot_ns)
        t->containers[position].listening_boot_ns = now->boot_ns;
}
