/* SPDX-License-Identifier: Apache-2.0 */
/* What probes and hooks say, and what follows from it: kuberuntime_manager.go (computePodActions), prober/worker.go. */
#include "oracle_private.h"

#include "base/log.h"

struct asked { /* a run, and whose it is */
    struct life *life;
    struct oracle_run *run;
    const struct k8s_container *spec; /* NULL: it is not wanted any more */
};

static struct asked find_asked(const struct oracle *o, const char *id)
{
    const char *uid;
    void *value;
    bool init;
    for (size_t n = 0; map_next(&o->lives, &n, &uid, &value);) {
        struct life *l = value;
        for (size_t i = 0; i < l->len; i++) {
            struct oracle_run *r = run_last(&l->containers[i]);
            if (r && str_eq(r->id, id))
                return (struct asked){ l, r, l->heard ? spec_find(pod_heard(l), l->containers[i].name, &init) : NULL };
        }
    }
    return (struct asked){ .life = NULL };
}

int64_t oracle_age_ms(const struct oracle *o, const char *id)
{
    struct asked a = find_asked(o, id);
    return run_lives(a.run) ? sim_now_ms() - a.run->started_ms : -1;
}

static const struct k8s_probe *probe_at(const struct k8s_container *c, enum probe_kind kind)
{
    return kind == PROBE_STARTUP ? c->startup_probe : kind == PROBE_LIVENESS ? c->liveness_probe : c->readiness_probe;
}

bool health_started(const struct k8s_container *c, const struct oracle_run *r)
{
    return r && r->started_ms >= 0 && (!c->startup_probe || r->probes[PROBE_STARTUP].passed);
}

bool health_is_bad(const struct oracle_run *r)
{
    return r->probes[PROBE_STARTUP].failed || r->probes[PROBE_LIVENESS].failed || r->start_failed;
}

/* ---- probes ---- */

void oracle_asks(struct oracle *o, const char *id, enum probe_kind kind, bool is_extra)
{
    struct asked a = find_asked(o, id);
    if (!a.spec || !run_lives(a.run))
        return;
    if (kind != PROBE_STARTUP && !health_started(a.spec, a.run))
        breach(a.life, a.spec->name, "a probe is asked before the container has started");
    if (sim_now_ms() - a.run->started_ms < probe_at(a.spec, kind)->initial_delay_seconds * INT64_C(1000))
        breach(a.life, a.spec->name, "a probe is asked before its initial delay is over");
    if (is_extra && kind != PROBE_LIVENESS && a.run->probes[kind].succeeded)
        breach(a.life, a.spec->name, "a probe gets an early check after it has succeeded");
}

void oracle_answers(struct oracle *o, const char *id, enum probe_kind kind, bool good, bool is_extra)
{
    struct asked a = find_asked(o, id);
    if (!a.spec)
        return;
    struct oracle_health *h = &a.run->probes[kind];
    const struct k8s_probe *probe = probe_at(a.spec, kind);
    log_debug("answer", good ? "well" : "not well", "pod=%s container=%s#%u probe=%d in_a_row=%d",
              pod_heard(a.life)->metadata.name, a.spec->name, a.run->attempt, kind,
              h->good == good ? h->in_a_row + 1 : 1);
    const int64_t period_ms = (probe->period_seconds ? probe->period_seconds : 10) * INT64_C(1000);
    const bool has_had_a_period = !probe->initial_delay_seconds && sim_now_ms() - a.run->started_ms >= period_ms;
    if (!good && !h->probed && !has_had_a_period && kind != PROBE_READINESS && !is_extra)
        breach(a.life, a.spec->name, "a first failure counts, although a kubelet may not have probed yet");
    h->probed = true;
    if (good)
        h->succeeded = true;
    if (!good && is_extra) {
        /* A liveness probe is suspended while a later container is pulled or runs its hook, and then begins anew. */
        h->ignored++;
        if (kind == PROBE_LIVENESS && h->ignored > 2 * pod_heard(a.life)->spec.containers.len)
            breach(a.life, a.spec->name, "the failures of a liveness probe are ignored");
        return;
    }
    int threshold = good ? probe->success_threshold : probe->failure_threshold;
    h->in_a_row = h->good == good ? h->in_a_row + 1 : 1;
    h->good = good;
    if (h->in_a_row < (threshold ? threshold : good ? 1 : 3) || h->verdict == (good ? PROBE_PASSED : PROBE_FAILED))
        return;
    h->verdict = good ? PROBE_PASSED : PROBE_FAILED;
    h->since_ms = sim_now_ms();
    h->passed = h->passed || good;
    h->failed = h->failed || !good;
    if (!good && kind != PROBE_READINESS && !str_eq(policy_of(pod_heard(a.life), a.spec), "Never"))
        learn_again(a.life, a.run);
}

/* ---- hooks ---- */

void oracle_pre_stop(struct oracle *o, const char *id)
{
    struct asked a = find_asked(o, id);
    if (!a.run)
        return;
    if (a.run->pre_stopped && (!a.run->pre_stop_was_cancelled || a.run->stop_ms > a.run->pre_stop_ms))
        breach(a.life, a.spec ? a.spec->name : NULL, "a preStop hook runs a second time");
    if (a.spec && !hook_has_time(a.life))
        breach(a.life, a.spec->name, "a preStop hook runs without a grace");
    stop_begins(a.life, a.run, a.spec);
    a.run->pre_stopped = true;
    a.run->pre_stop_was_cancelled = false;
    a.run->pre_stop_ms = sim_now_ms();
}

void oracle_pre_stop_cancelled(struct oracle *o, const char *id)
{
    struct asked a = find_asked(o, id);
    if (a.run)
        a.run->pre_stop_was_cancelled = true;
}

void oracle_post_start_failed(struct oracle *o, const char *id)
{
    struct asked a = find_asked(o, id);
    if (a.run)
        a.run->start_failed = true;
}

/* ---- what is told ---- */

void health_check_told(const struct life *l, const struct k8s_container_status *told, const struct oracle_run *r)
{
    bool init;
    const struct k8s_container *c = spec_find(pod_heard(l), told->name, &init);
    if (c && told->started.value && !health_started(c, r))
        breach(l, told->name, "a container is told to have started before its probe has said so");
    if (c && told->ready && c->readiness_probe && !r->probes[PROBE_READINESS].passed)
        breach(l, told->name, "a container is told to be ready before its probe has said so");
}

void health_check_calm(const struct life *l, const struct k8s_container *c, const struct k8s_container_status *told,
                       const struct oracle_run *r)
{
    const struct oracle_health *ready = &r->probes[PROBE_READINESS];
    int64_t now_ms = sim_now_ms();
    if (told && ready->verdict != PROBE_UNDECIDED && ready->since_ms + CALM_SLACK_MS < now_ms &&
        told->ready != (ready->verdict == PROBE_PASSED))
        breach(l, c->name, "a container's readiness is not told as its probe has it");
    for (int kind = 0; kind < PROBE_KIND_NR; kind++)
        if (kind != PROBE_READINESS && r->probes[kind].verdict == PROBE_FAILED && !r->pre_stopped && r->stop_ms < 0 &&
            r->probes[kind].since_ms + CALM_SLACK_MS < now_ms)
            breach(l, c->name, "a container lives on that its probe has given up");
}
