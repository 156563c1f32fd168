/* SPDX-License-Identifier: Apache-2.0 */
/* What the cluster is told, and whether everything is as it should when nothing has gone wrong for a while. */
#include "oracle_private.h"

#include "base/log.h"

/* ---- what is told ---- */

/* Nobody knows how it ended, or whether it ever was. */
static bool is_made_up(const struct k8s_container_state *state)
{
    const struct k8s_container_state_terminated *end = state->terminated;
    return end && ((str_eq(end->reason, "ContainerStatusUnknown") && end->exit_code == 137) ||
                   (str_eq(end->reason, "Unknown") && end->exit_code == 255));
}

/* Whoever cannot be started has ended, although nothing has run. */
static bool is_start_error(const struct k8s_container_state *state)
{
    return state->terminated && str_eq(state->terminated->reason, "StartError") && state->terminated->exit_code == 128;
}

/* A run that was counted, and taken away before it began, leaves the one before it to tell of. */
static const struct oracle_run *run_told(const struct known *c, uint32_t count)
{
    const struct oracle_run *r = run_of(c, count);
    while (r && r->started_ms < 0 && r > c->runs)
        r--;
    return r;
}

/* What is told of a run is not true, and cannot be known better. */
static bool is_guess(const struct life *l, const struct oracle_run *counted, const struct k8s_container_state *state)
{
    bool ran = counted && counted->started_ms >= 0;
    bool ends = l->knows.over || l->knows.stop_heard_ms >= 0;
    return (is_made_up(state) && (l->forgot || (!ran && ends))) || (is_start_error(state) && counted && !ran);
}

static void check_state(const struct life *l, const struct k8s_container_status *told)
{
    const struct k8s_container_state *state = &told->state;
    const struct known *c = known_find(l, told->name);
    const struct oracle_run *r = run_told(c, (uint32_t)told->restart_count);
    if (is_guess(l, run_of(c, (uint32_t)told->restart_count), state))
        return;
    if (state->running && (!r || r->started_ms < 0))
        breach(l, told->name, "a run is told that never was");
    else if (state->running)
        health_check_told(l, told, r);
    if (state->waiting && r && r->again && r->ended_ms >= 0)
        c->runs[r - c->runs].restart_reported = true;
    if (!state->terminated)
        return;
    if (r)
        c->runs[r - c->runs].end_reported = true;
    if (!r)
        breach(l, told->name, "the end of a run is told that never was");
    else if (r->ended_ms < 0)
        breach(l, told->name, "a run is told to have ended while it lives");
    else if (r->exit_code != state->terminated->exit_code && !l->forgot)
        breach(l, told->name, "an exit code is told that is not the run's");
}

static void log_state(const struct life *l, const struct k8s_container_status *told)
{
    const struct k8s_container_state *s = &told->state;
    const char *state = s->running ? "running" : s->terminated ? "terminated" : "waiting";
    const char *reason = s->terminated ? s->terminated->reason : s->waiting ? s->waiting->reason : "";
    log_debug("told", state, "pod=%s container=%s#%d ready=%d reason=%s code=%d", pod_heard(l)->metadata.name,
              told->name, told->restart_count, told->ready, str_or(reason, ""),
              s->terminated ? s->terminated->exit_code : 0);
}

static void check_statuses(const struct life *l, const struct k8s_container_status *items, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        log_state(l, &items[i]);
        check_state(l, &items[i]);
    }
}

void oracle_status(struct oracle *o, const struct k8s_pod *pod, const struct k8s_pod_status *status)
{
    struct life *l = life_of(o, pod->metadata.uid);
    l->knows.over = l->knows.over || oracle_is_over(status->phase);
    check_statuses(l, status->init_container_statuses.items, status->init_container_statuses.len);
    check_statuses(l, status->container_statuses.items, status->container_statuses.len);
}

/* ---- calm ---- */

static const struct k8s_container_status *status_find(const struct k8s_pod *pod, const char *name)
{
    const struct k8s_pod_status *s = &pod->status;
    for (size_t i = 0; i < s->container_statuses.len; i++)
        if (str_eq(s->container_statuses.items[i].name, name))
            return &s->container_statuses.items[i];
    for (size_t i = 0; i < s->init_container_statuses.len; i++)
        if (str_eq(s->init_container_statuses.items[i].name, name))
            return &s->init_container_statuses.items[i];
    return NULL;
}

static void check_calm_container(const struct life *l, const struct k8s_pod *pod, const struct k8s_container *spec)
{
    const struct known *c = known_find(l, spec->name);
    const struct oracle_run *r = run_last(c);
    const struct k8s_container_status *told = status_find(pod, spec->name);
    int64_t now_ms = sim_now_ms();
    if (run_lives(r)) {
        if (r->started_ms + CALM_SLACK_MS < now_ms && (!told || !told->state.running))
            breach(l, spec->name, "a container runs, and is not told to");
        health_check_calm(l, spec, told, r);
    } else if (r && r->ended_ms >= 0 && r->ended_ms + CALM_SLACK_MS < now_ms) {
        bool again = oracle_restarts(pod, spec->name, r->exit_code) || r->again;
        if (told && told->state.running)
            breach(l, spec->name, "a container has ended, and is told to run");
        if (again && !l->knows.over && is_its_turn(l, spec->name) && !is_held_up(l) &&
            !str_eq(spec->image, ORACLE_IMAGE_OF_NOBODY) &&
            r->ended_ms + wait_needed_ms(&c->longest, r, l->forgot ? r->image : spec->image) + CALM_SLACK_MS < now_ms)
            breach(l, spec->name, "a container is not started again");
    }
}

void oracle_calm(struct oracle *o, const struct k8s_pod *pod, bool gone)
{
    struct life *l = life_of(o, pod->metadata.uid);
    l->saved.rolled_back = l->knows.rolled_back; /* The agent has had time to save the listed pod. */
    for (size_t i = 0; i < l->len && (gone || l->knows.over); i++)
        if (run_lives(run_last(&l->containers[i])) && l->knows.stop_heard_ms < 0)
            breach(l, l->containers[i].name, "a container outlives its pod");
    for (size_t i = 0; i < pod->spec.containers.len && !gone && l->knows.stop_heard_ms < 0; i++)
        check_calm_container(l, pod, &pod->spec.containers.items[i]);
}
