/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/backoff.h"
#include "decide/health.h"
#include "decide/observed.h"
#include "decide/plan.h"
#include "decide_private.h"

struct container_record *container_record_at(const struct pod_record *r, size_t i, const char *name)
{
    if (i < r->containers_len && str_eq(r->containers[i].name, name))
        return &r->containers[i];
    return pod_record_container(r, name);
}

const struct observed_sandbox *sandbox_usable(const struct k8s_pod *pod, const struct pod_observed *observed)
{
    if (observed->sandboxes_len == 0 || !observed->sandboxes[0].ready)
        return NULL;
    bool needs_address = pod && !pod->spec.host_network;
    return needs_address && observed->sandboxes[0].ips_len == 0 ? NULL : &observed->sandboxes[0];
}

bool container_is_changed(const struct container_ref *c, const struct container_record *rec)
{
    if (rec && c->kind == CONTAINER_INIT && rec->current->state == RT_CONTAINER_RUNNING)
        return false; /* As on a kubelet, it finishes with its old image. */
    return rec && !str_empty(rec->current->image) && !str_eq(rec->current->image, c->spec->image);
}

bool container_is_done(const struct k8s_pod *pod, const struct container_ref *c, const struct container_record *rec)
{
    if (!rec || rec->current->state != RT_CONTAINER_EXITED)
        return false;
    if (rec->live.end_is_final)
        return true;
    return exit_outcome_of(pod, c, rec->stop, rec->current->exit_code) == EXIT_IS_FINAL;
}

/* Every container that counts has ended and is not started again. */
static bool containers_complete(const struct k8s_pod *pod, const struct pod_record *r)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);
        bool done = container_is_done(pod, &c, rec);
        /* "If a Pod's init container fails and restartPolicy is Never, the whole Pod is failed." */
        if (c.kind == CONTAINER_INIT && done && rec->current->exit_code != 0)
            return true;
        if (container_traits(c.kind)->counts_for_completion && !done)
            return false;
    }
    return true;
}

bool pod_ends(const struct k8s_pod *pod, const struct pod_record *r)
{
    return !pod || r->stop != STOP_NONE || r->verdict == VERDICT_REJECTED || phase_is_terminal(r->phase) ||
           (!r->restarting_all && containers_complete(pod, r));
}

bool pod_may_restart_all(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;
        for (size_t n = 0; n < c->restart_policy_rules.len; n++)
            if (str_eq(c->restart_policy_rules.items[n].action, "RestartAllContainers"))
                return true;
    }
    return false;
}

bool pod_is_alive(const struct pod_record *r, const struct pod_observed *observed)
{
    for (size_t i = 0; i < observed->containers_len; i++)
        if (observed->containers[i]->state == RT_CONTAINER_RUNNING)
            return true;
    for (size_t i = 0; i < r->containers_len; i++) {
        enum pod_act act = r->containers[i].live.in_flight;
        if (act == ACT_CONTAINER_CREATE || act == ACT_CONTAINER_START || act == ACT_CONTAINER_STOP)
            return true;
    }
    return false;
}

/* A stored pod may be out of date: it may have been deleted, or a power cut may have rolled its record back. A manifest
 * is read in a moment, so its pod always waits. The API server may be unreachable, so its pods wait only for a while,
 * and only if they would have to start from scratch. */
bool pod_waits_for_source(const struct k8s_pod *pod, const struct pod_observed *observed, bool awaits_api)
{
    if (!pod || observed->in_source || observed->sources_ready)
        return false;
    if (pod_is_static(pod))
        return str_eq(pod_source(pod), "file");
    return awaits_api && !(observed->sandboxes_len && observed->sandboxes[0].ready);
}

/* The logs of the current and of the previous run can still be requested. */
bool pod_keeps_log(const struct pod_record *r, const struct rt_container *run, const struct pod_policy *policy)
{
    const struct container_record *rec = pod_record_container(r, run->name);
    if (r->stop == STOP_EVICTED && policy->disk_is_short)
        return false; /* The logs count as the pod's disk usage, so its eviction must free them. */
    return rec && (run->attempt == rec->current->attempt || run->attempt == rec->previous->attempt);
}

bool lane_is_busy(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.in_flight != ACT_NONE)
            return true;
    for (int lane = 0; lane < LANE_NR; lane++)
        if (lane != LANE_API && r->live.in_flight[lane] != ACT_NONE)
            return true;
    return false;
}

int64_t pull_backoff_shown_boot_ns(const struct container_record *c)
{
    static const enum pod_reason lasting[] = { REASON_ERR_NEVER_PULL, REASON_INVALID_IMAGE, REASON_IMAGE_INSPECT };
    const struct retry *pull = &c->live.pull;
    if (!pull->reason)
        return 0;
    for (size_t i = 0; i < ARRAY_LEN(lasting); i++)
        if (str_eq(pull->reason, reason_name(lasting[i])))
            return 0;
    return pull->not_before_boot_ns - pull->delay_ms * NS_PER_MS + NS_PER_S;
}

const char *pod_display_name(const struct k8s_pod *pod, char *out, size_t size)
{
    (void)snprintf(out, size, "%s_%s(%s)", str_or(pod->metadata.name, ""), str_or(pod->metadata.namespace, ""),
                   str_or(pod->metadata.uid, ""));
    return out;
}

/* ---- probes ---- */

const struct k8s_probe *probe_of(const struct k8s_container *spec, enum probe_kind kind)
{
    const struct k8s_probe *const probes[PROBE_KIND_NR] = {
        [PROBE_STARTUP] = spec->startup_probe,
        [PROBE_READINESS] = spec->readiness_probe,
        [PROBE_LIVENESS] = spec->liveness_probe,
    };
    return probes[kind];
}

bool container_has_passed(const struct container_ref *c, const struct container_record *rec, enum probe_kind kind)
{
    return !probe_of(c->spec, kind) || rec->health.probes[kind] == PROBE_PASSED;
}

bool container_is_started(const struct container_ref *c, const struct container_record *rec)
{
    return rec && rec->current->state == RT_CONTAINER_RUNNING && container_has_passed(c, rec, PROBE_STARTUP);
}

/* An init container is ready when it has done its work. */
bool container_is_ready(const struct container_ref *c, const struct container_record *rec)
{
    if (c->kind == CONTAINER_INIT)
        return rec && rec->current->state == RT_CONTAINER_EXITED && rec->current->exit_code == 0 &&
               !run_is_replaced(rec);
    return container_is_started(c, rec) && container_has_passed(c, rec, PROBE_READINESS);
}

bool container_delays_initialization(const struct container_ref *c, const struct container_record *rec)
{
    if (c->kind == CONTAINER_INIT)
        return !container_is_ready(c, rec);
    return c->kind == CONTAINER_SIDECAR && (!container_is_started(c, rec) || rec->stop != RUN_STOP_NONE);
}

enum probe_kind container_failed_probe(const struct container_record *rec)
{
    if (rec->health.probes[PROBE_LIVENESS] == PROBE_FAILED)
        return PROBE_LIVENESS;
    return rec->health.probes[PROBE_STARTUP] == PROBE_FAILED ? PROBE_STARTUP : PROBE_KIND_NR;
}

/* A kubelet begins to probe a container only after it has tried to start the main containers behind it. A program may
 * need those to become healthy, so no probe kills it during their first pull or postStart hook. This returns
 * the position of the last such container, or 0. */
static size_t last_awaited_container(const struct k8s_pod *pod, const struct pod_record *r)
{
    size_t last = 0;
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);
        if (c.kind != CONTAINER_MAIN || !rec || rec->previous->state != RT_CONTAINER_NONE)
            continue;
        if (rec->live.in_flight == ACT_IMAGE_PULL && rec->current->state == RT_CONTAINER_NONE && !rec->live.pull.reason)
            last = i;
        if (rec->live.in_flight == ACT_CONTAINER_START && c.spec->lifecycle && c.spec->lifecycle->post_start)
            last = i;
    }
    return last;
}

static bool is_asked(const struct container_ref *c, const struct container_record *rec, enum probe_kind kind,
                     bool only_readiness)
{
    if (!probe_of(c->spec, kind) || rec->current->state != RT_CONTAINER_RUNNING ||
        (only_readiness && kind != PROBE_READINESS))
        return false;
    return (kind == PROBE_STARTUP) != container_has_passed(c, rec, PROBE_STARTUP);
}

const char *pod_address(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_policy *policy)
{
    if (pod->spec.host_network)
        return policy->host_ips_len ? policy->host_ips[0] : NULL;
    return r->pod_ips ? r->pod_ips[0] : NULL;
}

size_t probe_targets(const struct k8s_pod *pod, const struct pod_record *r, const struct pod_policy *policy,
                     struct arena *arena, const struct probe_target **ret)
{
    const size_t awaited = last_awaited_container(pod, r);
    struct probe_target *targets = NULL;
    size_t len = 0;
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        const struct container_record *rec = container_record_at(r, i, c.spec->name);
        const bool only_readiness = r->stop != STOP_NONE || (c.kind == CONTAINER_MAIN && i < awaited);
        for (int kind = 0; rec && kind < PROBE_KIND_NR; kind++) {
            if (!is_asked(&c, rec, (enum probe_kind)kind, only_readiness))
                continue;
            if (!targets)
                targets = arena_alloc(arena, containers_len(pod) * PROBE_KIND_NR * sizeof(*targets));
            if (!targets)
                break;
            targets[len++] = (struct probe_target){
                .spec = c.spec,
                .probe = probe_of(c.spec, (enum probe_kind)kind),
                .kind = (enum probe_kind)kind,
                .attempt = rec->current->attempt,
                .id = rec->current->id,
                .address = pod_address(pod, r, policy),
                .started_boot_ns = rec->live.started.boot_ns,
                .verdict = rec->health.probes[kind],
            };
        }
    }
    *ret = targets;
    return len;
}

/* ---- waiting before the next try ---- */

#define MS_PER_S             1000
#define RESTART_FIRST_MS     (10 * MS_PER_S)
#define RESTART_FORGOTTEN_MS (600 * MS_PER_S)
#define RESTART_ALL_MS       (2 * MS_PER_S)
#define PULL_FIRST_MS        (10 * MS_PER_S)
#define STEP_FIRST_MS        MS_PER_S
#define CREATE_MAX_MS        (10 * MS_PER_S)
#define STEP_MAX_MS          (60 * MS_PER_S)

static int64_t at_most(int64_t a, int64_t max)
{
    return a < max ? a : max;
}

void backoff_fail(struct retry *r, enum backoff_kind kind, const struct pod_policy *policy, const struct now *now,
                  const char *reason, const char *message)
{
    int64_t first = kind == BACKOFF_PULL ? PULL_FIRST_MS : STEP_FIRST_MS;
    int64_t max = kind == BACKOFF_PULL     ? policy->pull_backoff_max_ms
                  : kind == BACKOFF_CREATE ? CREATE_MAX_MS
                                           : STEP_MAX_MS;
    r->delay_ms = at_most(r->delay_ms ? 2 * r->delay_ms : first, max);
    r->not_before_boot_ns = now->boot_ns + r->delay_ms * NS_PER_MS;
    record_string(&r->reason, reason);
    record_string(&r->message, message);
}

static bool begins_anew(const struct container_record *c)
{
    int64_t since_ns = c->live.ended.boot_ns - c->live.backoff.boot_ns; /* whatever the longest wait is */
    return !c->backoff_ms || since_ns > RESTART_FORGOTTEN_MS * NS_PER_MS || c->live.skips_backoff;
}

/* Whoever is killed for a probe is replaced in the same breath, unless it was the end of the run before it that had to
 * be waited for: then it waits like any other, from its own end. */
static bool is_replaced_at_once(const struct container_record *c, int64_t wait_ms)
{
    return container_failed_probe(c) != PROBE_KIND_NR &&
           (c->previous->state != RT_CONTAINER_EXITED ||
            c->live.ended.boot_ns - c->live.previous_ended.boot_ns >= wait_ms * NS_PER_MS);
}

int64_t restart_wait_ms(const struct container_record *c, const struct pod_policy *policy)
{
    int64_t wait_ms = begins_anew(c) ? 0 : at_most(c->backoff_ms, policy->restart_backoff_max_ms);
    return is_replaced_at_once(c, wait_ms) ? 0 : wait_ms;
}

int64_t restart_due_boot_ns(const struct container_record *c, const struct pod_policy *policy)
{
    int64_t wait_ns = restart_wait_ms(c, policy) * NS_PER_MS;
    if (!wait_ns)
        return 0;
    int64_t due_ns = c->live.ended.boot_ns + wait_ns;
    return due_ns > c->live.exit_seen_boot_ns ? due_ns : c->live.exit_seen_boot_ns;
}

void restart_grow(struct container_record *c, const struct pod_policy *policy, const struct now *now)
{
    int64_t max_ms = policy->restart_backoff_max_ms;
    if (container_failed_probe(c) != PROBE_KIND_NR && c->previous->state != RT_CONTAINER_EXITED)
        return; /* the first to be killed for a probe is not counted */
    c->backoff_ms = at_most(begins_anew(c) ? RESTART_FIRST_MS : 2 * c->backoff_ms, max_ms);
    c->backoff_wall_ns = now->wall_ns;
    moment_set(&c->live.backoff, now->wall_ns, now);
    c->backoff_attempt = c->next_attempt;
    c->live.backoff_grew = true;
}

void restart_shorten(struct container_record *c)
{
    c->backoff_ms = at_most(c->backoff_ms, RESTART_FIRST_MS);
}

bool restart_is_counted(const struct container_record *c)
{
    return c->backoff_ms && c->backoff_attempt == c->next_attempt && !c->live.skips_backoff;
}

/* A kubelet has no back-off for these restarts either, but it needs about this long for each. */
int64_t restart_all_due_boot_ns(const struct pod_record *r)
{
    return r->live.restarted_all_boot_ns ? r->live.restarted_all_boot_ns + RESTART_ALL_MS * NS_PER_MS : 0;
}
