/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Random lives. Each seed is one world: pods of all sorts come, end, crash, are changed and deleted, while calls fail,
 * lie and hang, the API server goes away, the power fails and the agent dies at any call. The oracle watches all of it.
 * Then the trouble ends, and without any help everything has to be as it should.
 *
 *   sim_random [LIVES [N]]    that many, from world N on, on all cores that it may use (taskset)
 *   sim_random --seed N       one world, with the log of every look and action
 */
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/sanitizer.h"
#include "base/str.h"
#include "world.h"

enum { PODS = 6, EVENTS = 60, LIVES = 1500, CI_LIVES = 20000, JOBS_MAX = 64 };
enum { SANITIZED_LIVES = 180 }; /* A sanitized build is too slow for more. */

struct totals {
    uint64_t worlds, lives, containers, failed, first_failed;
    struct fault_counts faults;
};

static const char *const images[] = { "server:1", "server:2", "job:1",
                                      "crash:1",  "remote:1", "deaf:1",
                                      "flaky:1",  "hungry:1", ORACLE_IMAGE_OF_NOBODY };

static void script_images(struct world *w)
{
    rt_fake_script(w->fake, "server:1", &(struct rt_fake_script){ .present = true, .stop_ms = 300, .create_ms = 7 });
    rt_fake_script(w->fake, "server:2", &(struct rt_fake_script){ .pull_ms = 200, .exits_zero_on_stop = true });
    rt_fake_script(w->fake, "job:1", &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 900 });
    rt_fake_script(w->fake, "crash:1",
                   &(struct rt_fake_script){ .present = true, .exits = true, .run_ms = 40, .exit_code = 2 });
    rt_fake_script(w->fake, "remote:1", &(struct rt_fake_script){ .pull_ms = 2500, .pull_failures = 2 });
    rt_fake_script(w->fake, "deaf:1", &(struct rt_fake_script){ .present = true, .ignores_stop = true });
    rt_fake_script(w->fake, "hungry:1", &(struct rt_fake_script){ .present = true, .oom = true, .run_ms = 3000 });
    rt_fake_script(
        w->fake, "flaky:1",
        &(struct rt_fake_script){ .present = true, .create_failures = 2, .start_failures = 2, .start_ms = 11 });
}

static const char *any_image(void)
{
    return images[sim_random(ARRAY_LEN(images))];
}

/* ",KEY:{…}" one time in three. It is well from some second on, for ever or in turns. */
static void add_probe(struct buf *json, const char *key, unsigned successes)
{
    if (sim_chance(70))
        return;
    unsigned from_s = (unsigned)sim_random(12), period_s = 3 + (unsigned)sim_random(10);
    unsigned to_s = sim_chance(50) ? 9999 : from_s + (unsigned)sim_random(120);
    buf_printf(json,
               ",\"%s\":{\"exec\":{\"command\":[\"%u\",\"%u\",\"%u\"]},\"initialDelaySeconds\":%u,"
               "\"periodSeconds\":%u,\"failureThreshold\":%u,\"successThreshold\":%u}",
               key, from_s, to_s, to_s + 20, (unsigned)sim_random(8), period_s, 1 + (unsigned)sim_random(4), successes);
}

static void add_hook(struct buf *json, const char *before, const char *key, unsigned max_ms)
{
    buf_printf(json, "%s\"%s\":{\"exec\":{\"command\":[\"%u\"]}}", before, key, (unsigned)sim_random(max_ms));
}

/* What a container that stays says of itself. */
static void add_health(struct buf *json)
{
    add_probe(json, "startupProbe", 1);
    add_probe(json, "livenessProbe", 1);
    add_probe(json, "readinessProbe", 1 + (unsigned)sim_random(2));
    if (sim_chance(75))
        return;
    add_hook(json, ",\"lifecycle\":{", "postStart", 3000);
    add_hook(json, ",", "preStop", sim_chance(80) ? 3000 : 40000);
    buf_puts(json, "}");
}

static const char *create(struct world *w, unsigned n, struct totals *t)
{
    static const char *const policies[] = { "Always", "OnFailure", "Never" };
    AUTO(buf_done) struct buf json = BUF_INIT(64 * 1024);
    unsigned containers = 1 + (unsigned)sim_random(5);
    buf_printf(&json,
               "{\"metadata\":{\"name\":\"pod-%u\"},\"spec\":{\"restartPolicy\":\"%s\",%s%s\"hostNetwork\":%s,"
               "\"terminationGracePeriodSeconds\":%u,\"initContainers\":[",
               n, policies[sim_random(3)], sim_chance(20) ? "\"activeDeadlineSeconds\":40," : "",
               sim_chance(20) ? "\"runtimeClassName\":\"quick\"," : "", sim_chance(20) ? "true" : "false",
               (unsigned)sim_random(40));
    unsigned before = sim_chance(40) ? 1 + (unsigned)sim_random(2) : 0;
    for (unsigned i = 0; i < before; i++) {
        bool sidecar = sim_chance(50);
        buf_printf(&json, "%s{\"name\":\"i%u\",%s", i ? "," : "", i,
                   sidecar ? "\"image\":\"server:1\",\"restartPolicy\":\"Always\"" : "\"image\":\"job:1\"");
        if (sidecar)
            add_health(&json);
        buf_puts(&json, "}");
    }
    buf_puts(&json, "],\"containers\":[");
    for (unsigned i = 0; i < containers; i++) {
        buf_printf(&json, "%s{\"name\":\"c%u\",\"image\":\"%s\",\"imagePullPolicy\":\"%s\"", i ? "," : "", i,
                   any_image(), sim_chance(30) ? "Always" : "IfNotPresent");
        add_health(&json);
        buf_puts(&json, "}");
    }
    buf_puts(&json, "]}}");
    t->lives++;
    t->containers += before + containers;
    return world_create(w, buf_str(&json));
}

/* ---- what happens ---- */

static void change_the_node(struct world *w)
{
    rt_fake_faults(w->fake, &(struct rt_fake_faults){
                                .latency_ms = (int64_t)sim_random(50),
                                .sandbox_failures = sim_chance(20) ? 2 : 0,
                                .network_down = sim_chance(10) ? "no network yet" : NULL,
                            });
}

static void hurt_a_sandbox(struct world *w)
{
    struct pod_view view;
    size_t i = 0;
    size_t skip = sim_random(PODS);
    while (w->pods && pods_next(w->pods, &i, &view))
        if (view.sandbox_id && !skip--) {
            AUTO(free) char *id = xstrdup(view.sandbox_id);
            (void)rt_fake_break_sandbox(w->fake, id);
            return;
        }
}

static void restart_agent(struct world *w, bool reboot)
{
    world_kill_agent(w);
    if (sim_chance(50))
        sim_run_for(w->loop, (int64_t)sim_random(30000));
    if (reboot) {
        rt_fake_reboot(w->fake);
        sim_reboot();
        oracle_rebooted(w->oracle);
    }
    world_start_agent(w);
}

/* The pods that have just changed lose the most, and an agent without the API server has only their old records. */
static void cut_power(struct world *w)
{
    sim_run_for(w->loop, (int64_t)sim_random(sim_chance(50) ? 3000 : 100));
    world_cut_power(w);
    sim_run_for(w->loop, sim_chance(50) ? 1000 : 1000 + (int64_t)sim_random(30000));
    w->api_down = sim_chance(50);
    world_start_agent(w);
    sim_run_for(w->loop, (int64_t)sim_random(sim_chance(50) ? 15000 : 2500));
    w->api_down = w->api_down && sim_chance(30);
}

static void change_image(struct world *w, const char *uid)
{
    if (!world_pod(w, uid)->gone)
        world_set_image(w, uid, sim_chance(50) ? "c0" : "c1", any_image());
}

static void something_happens(struct world *w, const char *uid)
{
    switch (sim_random(13)) {
    case 0:
        world_delete(w, uid, (int64_t)sim_random(40));
        break;
    case 1:
        if (sim_chance(20))
            world_force_delete(w, uid);
        break;
    case 2:
        if (sim_chance(30))
            restart_agent(w, sim_chance(30));
        break;
    case 3:
        change_the_node(w);
        break;
    case 4:
        w->api_down = sim_chance(40);
        break;
    case 5:
        hurt_a_sandbox(w);
        break;
    case 6:
        world_set_runtime_class(w, "quick", sim_chance(30) ? NULL : sim_chance(20) ? "kata" : "fake");
        break;
    case 7:
        change_image(w, uid);
        break;
    case 8:
        if (sim_chance(30))
            cut_power(w);
        break;
    default: /* steps in between, so that what comes next comes in the middle of anything */
        for (uint64_t n = sim_random(60); n > 0; n--)
            (void)sim_step(w->loop);
        break;
    }
}

static void live_in_trouble(struct world *w, const char **uids, struct totals *t)
{
    unsigned len = 0;
    w->odds = (struct fault_odds){ .per_mille = (unsigned)sim_random(80), .deadly_per_cent = 10 };
    for (int i = 0; i < EVENTS; i++) {
        if (len < PODS && (!len || sim_chance(15) || i + PODS >= EVENTS)) {
            uids[len] = create(w, len, t);
            len++;
        } else {
            something_happens(w, uids[sim_random(len)]);
        }
        sim_run_for(w->loop, (int64_t)sim_random(sim_chance(20) ? 20000 : 400));
    }
}

/* Nobody helps: whatever went wrong has to be noticed and repaired by the agent that is there. */
static void let_trouble_end(struct world *w)
{
    rt_fake_faults(w->fake, &(struct rt_fake_faults){ .latency_ms = 1 });
    w->odds = (struct fault_odds){ .per_mille = 0 };
    w->api_down = false;
    world_set_runtime_class(w, "quick", "fake");
    sim_run_for(w->loop, 400 * 1000);
}

/* ---- one world ---- */

#define CHECK(what)                                       \
    do {                                                  \
        if (!(what)) {                                    \
            (void)fprintf(stderr, "not so: %s\n", #what); \
            ok = false;                                   \
        }                                                 \
    } while (0)

static bool run_seed(uint64_t seed, struct totals *t)
{
    struct world w;
    const char *uids[PODS];
    bool ok = true;
    world_init(&w, seed);
    script_images(&w);
    world_start_agent(&w);
    live_in_trouble(&w, uids, t);
    let_trouble_end(&w);
    world_check_calm(&w);
    for (unsigned i = 0; i < PODS; i++)
        world_delete(&w, uids[i], 20);
    sim_run_for(w.loop, 60 * 1000);
    for (unsigned i = 0; i < PODS; i++) {
        CHECK(world_pod(&w, uids[i])->gone);
        CHECK(world_is_clean(&w, uids[i]));
    }
    CHECK(world_broken(&w) == 0);
    CHECK(rt_fake_counts(w.fake).ran_twice == 0);
    CHECK(rt_fake_counts(w.fake).sandboxes == 0);
    CHECK(pods_len(w.pods) == 0);
    CHECK(map_len(&w.disk) == 0);
    CHECK(map_len(&w.mounted) == 0);
    world_done(&w);
    t->worlds++;
    if (!ok)
        (void)fprintf(stderr, "seed %llu has failed; once more: ./dev sim --seed %llu\n", (unsigned long long)seed,
                      (unsigned long long)seed);
    return ok;
}

/* ---- many ---- */

/* Every jobs-th seed, beginning with first. */
static struct totals run_share(uint64_t first, uint64_t jobs, uint64_t end)
{
    struct totals t = { .worlds = 0 };
    for (uint64_t seed = first; seed < end; seed += jobs)
        if (!run_seed(seed, &t)) {
            t.failed++;
            t.first_failed = t.first_failed ? t.first_failed : seed;
        }
    return t;
}

static void add(struct totals *to, const struct totals *from)
{
    to->worlds += from->worlds;
    to->lives += from->lives;
    to->containers += from->containers;
    to->failed += from->failed;
    fault_counts_add(&to->faults, &from->faults);
}

static int start_share(uint64_t first, uint64_t jobs, uint64_t end)
{
    int fds[2];
    if (pipe(fds) < 0)
        abort();
    if (fork() == 0) {
        struct totals t = run_share(first, jobs, end);
        t.faults = fault_counts;
        exit(write(fds[1], &t, sizeof(t)) == (ssize_t)sizeof(t) ? 0 : 1); /* _exit() would skip LeakSanitizer. */
    }
    (void)close(fds[1]);
    return fds[0];
}

static uint64_t count_cores(void)
{
    cpu_set_t set;
    int cores = sched_getaffinity(0, sizeof(set), &set) < 0 ? 1 : CPU_COUNT(&set);
    return cores > JOBS_MAX ? JOBS_MAX : (uint64_t)cores;
}

static int run_many(uint64_t lives, uint64_t first)
{
    uint64_t jobs = count_cores(), end = first + (lives + PODS - 1) / PODS;
    struct totals all = { .worlds = 0 }, one;
    int pipes[JOBS_MAX];
    bool whole = true;
    for (uint64_t i = 0; i < jobs; i++)
        pipes[i] = start_share(first + i, jobs, end);
    for (uint64_t i = 0; i < jobs; i++) {
        if (read(pipes[i], &one, sizeof(one)) == (ssize_t)sizeof(one))
            add(&all, &one);
        else
            whole = false; /* it has crashed, and said so */
        (void)close(pipes[i]);
        (void)wait(NULL);
    }
    fault_counts_print(&all.faults, stdout);
    (void)printf("%llu lives of %llu containers in %llu worlds, %llu failed\n", (unsigned long long)all.lives,
                 (unsigned long long)all.containers, (unsigned long long)all.worlds, (unsigned long long)all.failed);
    return all.failed || !whole;
}

static bool to_number(const char *text, uint64_t *ret)
{
    return str_to_u64(text, UINT64_MAX, ret) == 0;
}

int main(int argc, char **argv)
{
    struct totals t = { .worlds = 0 };
    uint64_t lives = SANITIZED ? SANITIZED_LIVES : getenv("CI") ? CI_LIVES : LIVES, first = 1;
    bool one = argc == 3 && str_eq(argv[1], "--seed");
    if (argc > 3 || (argc > 1 && !one && !to_number(argv[1], &lives)) || (argc > 2 && !to_number(argv[2], &first))) {
        (void)fprintf(stderr, "usage: %s [LIVES [SEED] | --seed SEED]\n", argv[0]);
        return 2;
    }
    log_set_level(one ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
    if (!one)
        log_set_fd(-1); /* nobody reads it */
    return one ? !run_seed(first, &t) : run_many(lives, first);
}
