/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent dies after its n-th step, for every n until a life has none left. Whenever it dies, the next agent brings
 * the life to the same end.
 */
#include <stdio.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "world.h"

struct life {
    struct world w;
    const char *uid;
    uint64_t steps_left; /* until the agent dies; 0: it has, or it never will */
    bool died;
    void (*while_dead)(struct life *l); /* NULL: nothing happens */
};

/* Virtual time, step by step, so that the agent can die between any two. */
static void run_for(struct life *l, int64_t ms)
{
    int64_t end_ms = sim_now_ms() + ms;
    while (sim_now_ms() < end_ms && sim_step(l->w.loop)) {
        if (l->died || --l->steps_left)
            continue;
        l->died = true;
        world_kill_agent(&l->w);
        if (l->while_dead)
            l->while_dead(l);
        world_start_agent(&l->w);
    }
    if (sim_now_ms() < end_ms)
        sim_run_for(l->w.loop, end_ms - sim_now_ms());
}

#define CHECK(what)                                       \
    do {                                                  \
        if (!(what)) {                                    \
            (void)fprintf(stderr, "not so: %s\n", #what); \
            ok = false;                                   \
        }                                                 \
    } while (0)

static bool container_is(const struct life *l, const char *name, int32_t restarts, bool running)
{
    const struct k8s_container_status *c = world_container(&l->w, l->uid, name);
    return c && c->restart_count == restarts && running == (c->state.running != NULL);
}

/* ---- a pod lives, one of its containers is started again, it is deleted ---- */

static bool live_and_go(struct life *l)
{
    struct world *w = &l->w;
    bool ok = true;
    world_start_agent(w);
    l->uid = world_create(w, "{\"metadata\":{\"name\":\"web\"},\"spec\":{\"restartPolicy\":\"OnFailure\","
                             "\"terminationGracePeriodSeconds\":5,\"containers\":["
                             "{\"name\":\"a\",\"image\":\"server:1\"},{\"name\":\"b\",\"image\":\"once:1\"}]}}");
    run_for(l, 5000);
    CHECK(str_eq(world_phase(w, l->uid), "Running"));
    CHECK(container_is(l, "a", 0, true));
    CHECK(container_is(l, "b", 1, true));
    CHECK(rt_fake_counts(w->fake).running == 2);
    world_delete(w, l->uid, 5);
    run_for(l, 20000);
    CHECK(str_eq(world_phase(w, l->uid), "gone"));
    return ok;
}

/* ---- a container cannot be started, and its pod does not want it again ---- */

static bool stay_ended(struct life *l)
{
    struct world *w = &l->w;
    bool ok = true;
    world_start_agent(w);
    l->uid = world_create(w, "{\"metadata\":{\"name\":\"job\"},\"spec\":{\"restartPolicy\":\"Never\",\"containers\":["
                             "{\"name\":\"a\",\"image\":\"server:1\"},{\"name\":\"b\",\"image\":\"late:1\"}]}}");
    run_for(l, 5500);
    CHECK(container_is(l, "a", 0, true));
    CHECK(container_is(l, "b", 0, false));
    CHECK(rt_fake_counts(w->fake).running == 1);
    rt_fake_reboot(w->fake); /* the runtime still has what was made and never ran */
    world_kill_agent(w);
    world_start_agent(w);
    run_for(l, 5000);
    CHECK(str_eq(world_phase(w, l->uid), "Failed"));
    world_delete(w, l->uid, 5);
    run_for(l, 5000);
    return ok;
}

/* ---- a pod is there before the agent is, and gone before the next one is ---- */

static void force_delete(struct life *l)
{
    world_force_delete(&l->w, l->uid);
}

static bool leave_nothing(struct life *l)
{
    struct world *w = &l->w;
    l->while_dead = force_delete;
    rt_fake_faults(w->fake, &(struct rt_fake_faults){ .latency_ms = 50 }); /* it is heard of before the node is known */
    l->uid = world_create(w, "{\"metadata\":{\"name\":\"web\"},\"spec\":{\"containers\":["
                             "{\"name\":\"a\",\"image\":\"server:1\"}]}}");
    world_start_agent(w);
    run_for(l, 1000);
    world_force_delete(w, l->uid);
    run_for(l, 10000);
    return true;
}

/* ---- a job ends with a termination message ---- */

static const char job[] = "{\"metadata\":{\"name\":\"job\"},\"spec\":{\"restartPolicy\":\"Never\","
                          "\"initContainers\":[{\"name\":\"i\",\"image\":\"job:1\"}],"
                          "\"containers\":[{\"name\":\"a\",\"image\":\"job:1\"}]}}";

static bool keep_message(struct life *l)
{
    struct world *w = &l->w;
    bool ok = true;
    w->slower_ms[CALL_SAVE] = 50; /* A teardown that did not wait for the save would be faster. */
    world_start_agent(w);
    l->uid = world_create(w, job);
    AUTO(free) char *path = xasprintf("%s/pods/%s/containers/a/0", w->settings.root_dir, l->uid);
    (void)map_put(&w->texts, path, xstrdup("bye"));
    run_for(l, 5000);
    const struct k8s_container_status *a = world_container(w, l->uid, "a");
    CHECK(str_eq(world_phase(w, l->uid), "Succeeded"));
    CHECK(a && a->state.terminated && str_eq(a->state.terminated->message, "bye"));
    world_delete(w, l->uid, 5);
    run_for(l, 5000);
    return ok;
}

/* ---- the power fails while a job runs ---- */

static void cut_power(struct life *l)
{
    world_cut_power(&l->w);
}

static size_t count_starts(const struct life *l, const char *container)
{
    const struct oracle_run *run;
    size_t starts = 0;
    for (size_t n = 0; (run = oracle_run(l->w.oracle, l->uid, container, n)); n++)
        starts += run->started_ms >= 0;
    return starts;
}

static bool run_once(struct life *l)
{
    struct world *w = &l->w;
    bool ok = true;
    l->while_dead = cut_power;
    world_start_agent(w);
    l->uid = world_create(w, job);
    run_for(l, 10000);
    const struct k8s_container_status *a = world_container(w, l->uid, "a");
    const bool succeeded = str_eq(world_phase(w, l->uid), "Succeeded");
    CHECK(count_starts(l, "i") <= 1 && count_starts(l, "a") <= 1);
    CHECK(succeeded || (l->died && str_eq(world_phase(w, l->uid), "Failed")));
    CHECK(!succeeded || (count_starts(l, "a") == 1 && a->state.terminated && a->state.terminated->exit_code == 0));
    world_delete(w, l->uid, 5);
    run_for(l, 10000);
    return ok;
}

/* ---- a job that exits with 0 on SIGTERM gets a new image, or passes its deadline ---- */

static void stay_away(struct life *l)
{
    sim_run_for(l->w.loop, 100);
}

/* image is NULL for the deadline. */
static bool interrupt_job(struct life *l, const char *image)
{
    struct world *w = &l->w;
    bool ok = true;
    AUTO(free)
    char *json = xasprintf(
        "{'metadata':{'name':'job'},'spec':{'restartPolicy':'Never','activeDeadlineSeconds':%d,'containers':[{'name':'a','image':'polite:1'}]}}",
        image ? 600 : 3);
    l->while_dead = stay_away;
    w->slower_ms[CALL_SAVE] = 50; /* A signal that did not wait for the save would be faster. */
    world_start_agent(w);
    l->uid = world_create(w, json);
    sim_run_for(w->loop, 2000);
    if (image)
        world_set_image(w, l->uid, "a", image);
    run_for(l, 5000);
    CHECK(str_eq(world_phase(w, l->uid), image ? "Running" : "Failed"));
    world_delete(w, l->uid, 5);
    sim_run_for(w->loop, 10000);
    return ok;
}

static bool resume_job(struct life *l)
{
    return interrupt_job(l, "server:1");
}

static bool fail_job(struct life *l)
{
    return interrupt_job(l, NULL);
}

/* ---- all of them ---- */

enum { ROUNDS = 4 }; /* The seed decides which calls of a killed agent still take effect. */

static bool run_life(bool (*live)(struct life *l), uint64_t die_after, unsigned round, bool *ret_died)
{
    struct life l = { .steps_left = die_after };
    struct world *w = &l.w;
    world_init(w, 7 + die_after + 1000 * (uint64_t)round);
    rt_fake_script(w->fake, "server:1",
                   &(struct rt_fake_script){ .pull_ms = 30, .create_ms = 5, .start_ms = 3, .stop_ms = 40 });
    rt_fake_script(w->fake, "once:1",
                   &(struct rt_fake_script){
                       .present = true, .exits = true, .run_ms = 300, .exit_code = 1, .runs_before_steady = 1 });
    rt_fake_script(w->fake, "late:1", &(struct rt_fake_script){ .pull_ms = 700, .start_failures = 1 });
    rt_fake_script(w->fake, "job:1", &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 300 });
    rt_fake_script(w->fake, "polite:1", &(struct rt_fake_script){ .present = true, .exits_zero_on_stop = true });
    bool ok = live(&l);
    CHECK(world_is_clean(w, l.uid));
    CHECK(world_broken(w) == 0);
    CHECK(rt_fake_counts(w->fake).ran_twice == 0);
    CHECK(rt_fake_counts(w->fake).sandboxes == 0);
    CHECK(pods_len(w->pods) == 0);
    CHECK(map_len(&w->disk) == 0);
    *ret_died = l.died;
    world_done(w);
    return ok;
}

int main(void)
{
    static bool (*const lives[])(struct life * l) = { live_and_go, stay_ended, leave_nothing, keep_message,
                                                      run_once,    resume_job, fail_job };
    uint64_t count = 0, failed = 0;
    log_set_level(LOG_LEVEL_ERROR);
    for (size_t i = 0; i < ARRAY_LEN(lives); i++) {
        for (unsigned round = 0; round < ROUNDS; round++) {
            bool died = true;
            for (uint64_t n = 1; died; n++, count++)
                if (!run_life(lives[i], n, round, &died)) {
                    (void)fprintf(stderr, "life %zu, round %u, killed after step %llu\n", i, round,
                                  (unsigned long long)n);
                    failed++;
                }
        }
    }
    (void)printf("%llu lives, %llu failed\n", (unsigned long long)count, (unsigned long long)failed);
    return failed != 0;
}
