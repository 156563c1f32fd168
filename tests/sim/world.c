/* SPDX-License-Identifier: Apache-2.0 */
/* The world as a whole: answers, faults, the life and death of the agent. */
#include "world.h"

#include <errno.h>
#include <stdio.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "world_private.h"

/* ---- answers that take a moment ---- */

void answer_free(struct answer *a)
{
    loop_timer_stop(&a->timer);
    list_remove(&a->node);
    k8s_object_unref(a->object);
    free(a->uid);
    free(a->text);
    free(a->more);
    free(a);
}

static void answer_apply(struct answer *a)
{
    a->applied = true;
    if (a->err.code)
        return;
    if (a->fate.fails || a->fate.hangs)
        (void)err_set(&a->err, -EIO, "it has failed");
    else if (a->effect)
        a->effect(a);
    if (a->fate.lies && !a->err.code)
        (void)err_set(&a->err, -EIO, "nothing was answered");
}

static void answer_due(struct loop_timer *t)
{
    struct answer *a = container_of(t, struct answer, timer);
    if (!a->applied) {
        answer_apply(a);
        if (a->fate.kills) {
            a->world->dying = true;
            return;
        }
        if (a->fate.after_ms) {
            loop_timer_start(&a->timer, a->fate.after_ms);
            return;
        }
    }
    if (a->tell)
        a->tell(a);
    else if (a->done)
        a->done(a->user, a->err.code ? &a->err : NULL);
    answer_free(a);
}

static struct rt_fake_fate fate_of(struct world *w, enum port_call call)
{
    if (w->dying)
        return (struct rt_fake_fate){ .hangs = true };
    enum fault fault = w->fails[call] ? w->fails[call] : fault_draw(&w->odds, call);
    w->dying = fault == FAULT_DIE_BEFORE;
    return fault_fate(fault);
}

struct answer *answer_new(struct world *w, enum port_call call, uint64_t max_ms, pod_done_fn done, void *user)
{
    enum { GIVEN_UP_MS = 60000 };
    struct answer *a = NEW(struct answer);
    a->world = w;
    a->done = done;
    a->user = user;
    a->fate = fate_of(w, call);
    list_push_back(&w->pending, &a->node);
    loop_timer_init(&a->timer, w->loop, "answer", answer_due);
    int64_t takes_ms = (int64_t)sim_random(max_ms + 1) + a->fate.before_ms + w->slower_ms[call];
    loop_timer_start(&a->timer, a->fate.hangs ? GIVEN_UP_MS : takes_ms);
    return a;
}

struct answer_waiter {
    struct fiber_event end;
    struct err err;
};

static void on_awaited_answer(void *user, const struct err *err)
{
    struct answer_waiter *waiter = user;

    err_copy(&waiter->err, err);
    fiber_event_set(&waiter->end);
    fiber_wake_now(waiter->end.waiter); /* as after a worker's job */
}

/* Only the agent's death cancels the fiber, and that drops all answers. */
int answer_wait(struct answer *a, struct err *err)
{
    struct answer_waiter waiter = { .err = ERR_INIT };

    a->done = on_awaited_answer;
    a->user = &waiter;
    (void)fiber_event_wait(&waiter.end);
    if (fiber_is_cancelled() || !waiter.err.code)
        return fiber_check_cancelled(err);
    err_copy(err, &waiter.err);
    return waiter.err.code;
}

void answer_cancel(struct answer *a)
{
    if (a->applied)
        return;
    (void)err_set(&a->err, -ECANCELED, "cancelled");
    a->fate = (struct rt_fake_fate){ .kills = false };
    loop_timer_start(&a->timer, 0);
}

void world_broke(void *user, const struct k8s_pod *pod, const char *container, const char *what)
{
    struct world *w = user;
    log_debug("broken", what, "pod=%s container=%s", pod->metadata.name, str_or(container, ""));
    strv_pushf(&w->broken, "at %lld ms: %s/%s: %s", (long long)sim_now_ms(), pod->metadata.name, str_or(container, ""),
               what);
}

/* ---- the runtime's part of chance ---- */

static struct rt_fake_fate on_fate(void *user, enum rt_fake_call call)
{
    return fate_of(user, (enum port_call)call);
}

static void log_fact(const struct rt_fake_fact *fact)
{
    static const char *const names[] = {
        [RT_FAKE_SANDBOX_MADE] = "sandbox made",
        [RT_FAKE_SANDBOX_ENDED] = "sandbox ended",
        [RT_FAKE_SANDBOX_GONE] = "sandbox gone",
        [RT_FAKE_CREATED] = "created",
        [RT_FAKE_START_ASKED] = "start asked",
        [RT_FAKE_STARTED] = "started",
        [RT_FAKE_STOP_ASKED] = "stop asked",
        [RT_FAKE_SIGNALLED] = "signalled",
        [RT_FAKE_ENDED] = "ended",
        [RT_FAKE_GONE] = "gone",
    };
    const struct rt_container *c = fact->container;
    log_debug("fact", names[fact->kind], "pod=%s container=%s#%u image=%s code=%d grace_ms=%lld",
              fact->sandbox ? fact->sandbox->name : "", c ? c->name : "", c ? c->attempt : 0, c ? c->image : "",
              c ? c->exit_code : 0, (long long)fact->grace_ms);
}

static void on_fact(void *user, const struct rt_fake_fact *fact)
{
    struct world *w = user;
    log_fact(fact);
    if (w->extension)
        w->extension->fact(fact);
    bool asked = fact->kind == RT_FAKE_START_ASKED || fact->kind == RT_FAKE_STOP_ASKED;
    if (!w->dying || !asked) /* a dead agent asks for nothing */
        oracle_fact(w->oracle, fact);
}

static void on_killed(void *user)
{
    ((struct world *)user)->dying = true;
}

/* ---- the life of the agent ---- */

static void on_first_list(struct loop_timer *t)
{
    struct world *w = container_of(t, struct world, hear);
    loop_timer_init(&w->hear, w->loop, "watch", w->api_down ? on_first_list : world_hear);
    if (w->api_down) {
        loop_timer_start(&w->hear, (int64_t)sim_random(1000));
        return;
    }
    w->listed = true;
    world_hear_all(w);
    pods_sources_ready(w->pods);
}

/* Every pod listens from its start, so that its commands get early checks. */
static int port_open(struct port_lookups *lookups, const char *pod_uid)
{
    (void)lookups;
    (void)pod_uid;
    return 0;
}

static int port_is_listening(int handle, const char *address, uint16_t port)
{
    (void)handle;
    (void)address;
    (void)port;
    return 1;
}

static void port_close(int handle)
{
    (void)handle;
}

void world_start_agent(struct world *w)
{
    static struct port_lookups lookups = { port_open, port_is_listening, port_close };
    struct err err = ERR_INIT;
    loop_timer_stop(&w->reborn);
    w->probes = probes_new(w->loop, &w->checks, &w->cluster);
    probes_enable_early_checks(w->probes);
    probes_watch_ports(w->probes, &lookups);
    w->hooks = hooks_new(w->loop, &w->checks, &w->cluster);
    w->providers.probes = w->probes;
    w->providers.hooks = w->hooks;
    if (w->extension)
        w->extension->start();
    if (pods_new(&w->settings, &w->providers, &w->pods, &err) < 0) {
        (void)fprintf(stderr, "pods_new: %s\n", err.msg);
        abort();
    }
    loop_timer_init(&w->hear, w->loop, "first list", on_first_list);
    loop_timer_start(&w->hear, (int64_t)sim_random(20));
}

void world_kill_agent(struct world *w)
{
    struct answer *a;
    loop_timer_stop(&w->reborn);
    if (!w->pods)
        return;
    rt_fake_agent_restart(w->fake);
    pods_stop(w->pods);
    if (w->extension)
        w->extension->kill();
    w->probes = probes_free(w->probes);
    w->hooks = hooks_free(w->hooks);
    list_each(a, &w->pending, struct answer, node) {
        if (!a->applied && !a->fate.hangs && sim_chance(50)) /* it was on its way, and arrives */
            answer_apply(a);
        answer_free(a);
    }
    w->pods = pods_free(w->pods); /* The fibers of its tasks return here, without any further call. */
    oracle_agent_died(w->oracle);
    w->listed = w->dying = false;
    loop_timer_stop(&w->hear);
    world_forget_watch(w);
}

void world_cut_power(struct world *w)
{
    world_kill_agent(w);
    world_lose_unsynced(w);
    rt_fake_power_cut(w->fake);
    map_done(&w->mounted);
    sim_reboot();
    oracle_power_cut(w->oracle);
    if (w->extension)
        w->extension->power_cut();
}

static void on_reborn(struct loop_timer *t)
{
    world_start_agent(container_of(t, struct world, reborn));
}

static void after_step(void *user)
{
    struct world *w = user;
    if (w->extension)
        w->extension->step();
    if (!w->dying)
        return;
    world_kill_agent(w);
    loop_timer_start(&w->reborn, (int64_t)sim_random(sim_chance(20) ? 30000 : 1000));
}

/* ---- the whole ---- */

static void init_settings(struct world *w)
{
    static const char *const host_ips[] = { "192.0.2.10" };
    w->settings = (struct pod_settings){
        .root_dir = "/root-dir",
        .logs_dir = "/logs",
        .cgroup_root = "/kubepods",
        .cluster_domain = "cluster.local",
        .compute = { .memory_capacity_bytes = 8ll << 30 },
        .policy = { .runtime_name = "oarsman",
                    .host_ips = host_ips,
                    .host_ips_len = 1,
                    .restart_backoff_max_ms = 300000,
                    .pull_backoff_max_ms = 300000 },
        .facts = { .node_name = "node-1", .host_ips = host_ips, .host_ips_len = 1 },
        .node = { .name = "node-1" },
    };
}

void world_init(struct world *w, uint64_t seed)
{
    struct err err = ERR_INIT;
    *w = (struct world){ .cluster.ops = &world_cluster_ops,
                         .refs.ops = &world_refs_ops,
                         .events = strv_new(),
                         .broken = strv_new(),
                         .oracle = oracle_new(world_broke, w) };
    sim_reset(seed);
    list_init(&w->pending);
    list_init(&w->watch);
    if (loop_new(&w->loop, &err) < 0 || rt_fake_new(w->loop, &w->fake, &err) < 0)
        abort();
    rt_fake_watch(w->fake,
                  &(struct rt_fake_watcher){ .fate = on_fate, .killed = on_killed, .fact = on_fact, .user = w });
    sim_after_step(w->loop, after_step, w);
    loop_timer_init(&w->reborn, w->loop, "next agent", on_reborn);
    w->providers = (struct pod_providers){ .loop = w->loop,
                                           .runtime = rt_fake_runtime(w->fake),
                                           .cluster = &w->cluster,
                                           .refs = &w->refs,
                                           .volumes = &w->volumes,
                                           .files = &w->files,
                                           .store = &w->store };
    init_settings(w);
}

void world_done(struct world *w)
{
    world_kill_agent(w);
    rt_fake_free(w->fake);
    world_free_objects(w);
    world_free_disk(w);
    oracle_free(w->oracle);
    k8s_object_unref(w->runtime_class);
    strv_free(w->events);
    strv_free(w->broken);
    loop_free(w->loop);
}

int world_evict(struct world *w, const char *uid, const char *reason, const char *message, int64_t grace_ms)
{
    oracle_evicts(w->oracle, uid, grace_ms);
    return pods_evict(w->pods, uid, reason, message, NULL, grace_ms);
}

/* ---- looking ---- */

size_t world_count_events(const struct world *w, const char *needle)
{
    size_t count = 0;
    for (size_t i = 0; w->events[i]; i++)
        count += strstr(w->events[i], needle) != NULL;
    return count;
}

bool world_saw_event(const struct world *w, const char *needle)
{
    return world_count_events(w, needle) > 0;
}

bool world_is_clean(const struct world *w, const char *uid)
{
    return rt_fake_count_pod(w->fake, uid, false) == 0 && !map_get(&w->mounted, uid);
}

void world_check_calm(struct world *w)
{
    const char *uid;
    void *value;
    for (size_t n = 0; map_next(&w->objects, &n, &uid, &value);) {
        const struct world_pod *p = value;
        oracle_calm(w->oracle, K8S_OBJECT_AS(p->object, k8s_pod), p->gone);
    }
}

size_t world_broken(const struct world *w)
{
    for (size_t i = 0; w->broken[i]; i++)
        (void)fprintf(stderr, "broken promise: %s\n", w->broken[i]);
    return strv_len(w->broken);
}
