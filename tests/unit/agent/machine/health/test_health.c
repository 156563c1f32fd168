/* SPDX-License-Identifier: Apache-2.0 */
/* test_health.c - when the loop or a worker pool counts as stalled, and the settings of systemd's watchdog. */
#include "health_private.h"

#include <semaphore.h>

#include "fact.h"

enum { TIMEOUT_MS = 60 * 1000, SAMPLES = 12 }; /* The timeout is that many samples. */

/* Returns the state after n samples, each of which adds finished jobs and cpu_ns to the one before. */
static enum pool_state after_samples(struct pool_progress *p, int n, size_t busy, uint64_t finished, int64_t cpu_ns)
{
    enum pool_state state = POOL_HEALTHY;

    for (; n > 0; n--) {
        const struct worker_sample now = {
            .threads = 4, .busy = busy, .finished = p->last.finished + finished, .cpu_ns = p->last.cpu_ns + cpu_ns
        };
        state = pool_progress_update(p, &now, TIMEOUT_MS);
    }
    return state;
}

FACT(a_pool_with_a_free_thread_is_healthy)
{
    struct pool_progress p = { .blocked_ms = 0 };

    assert_int_equal(after_samples(&p, 1000, 0, 0, 0), POOL_HEALTHY);
    assert_int_equal(after_samples(&p, 1000, 3, 0, 0), POOL_HEALTHY);
}

FACT(a_busy_pool_that_finishes_jobs_is_healthy)
{
    struct pool_progress p = { .blocked_ms = 0 };

    assert_int_equal(after_samples(&p, 1000, 4, 1, 0), POOL_HEALTHY);
}

FACT(a_pool_is_blocked_after_the_timeout_and_recovers_with_one_job)
{
    struct pool_progress p = { .blocked_ms = 0 };

    assert_int_equal(stall_interval_ms(TIMEOUT_MS) * SAMPLES, TIMEOUT_MS);
    assert_int_equal(after_samples(&p, SAMPLES, 4, 0, 0), POOL_HEALTHY);
    assert_int_equal(after_samples(&p, 1, 4, 0, 0), POOL_BLOCKED);
    assert_int_equal(after_samples(&p, 1000, 4, 0, 0), POOL_BLOCKED);
    assert_int_equal(after_samples(&p, 1, 4, 1, 0), POOL_HEALTHY);
}

FACT(long_jobs_that_use_the_cpu_get_more_time_but_not_for_ever)
{
    struct pool_progress p = { .blocked_ms = 0 };

    assert_int_equal(after_samples(&p, POOL_ENDLESS_TIMEOUTS * SAMPLES, 4, 0, 1), POOL_HEALTHY);
    assert_int_equal(after_samples(&p, 1, 4, 0, 1), POOL_ENDLESS);
    assert_int_equal(after_samples(&p, 1, 3, 0, 1), POOL_HEALTHY);
}

FACT(the_loop_is_blocked_after_half_the_timeout_without_a_beat)
{
    struct loop_progress p = { .beats = 0 };

    for (int i = 0; i < SAMPLES / 2; i++)
        assert_false(loop_progress_update(&p, 1, TIMEOUT_MS));
    assert_true(loop_progress_update(&p, 1, TIMEOUT_MS));
    assert_false(loop_progress_update(&p, 2, TIMEOUT_MS));
}

FACT(the_watchdog_is_fed_at_half_its_timeout)
{
    static const struct {
        const char *usec, *pid;
        int64_t interval_ms; /* -1: an error */
    } cases[] = {
        { NULL, NULL, 0 },      { "", "7", 0 },          { "30000000", NULL, 15000 }, { "30000000", "7", 15000 },
        { "30000000", "8", 0 }, { "1000000", NULL, -1 }, { "soon", NULL, -1 },        { "30000000", "me", -1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t interval_ms = -1;

        assert_int_equal(watchdog_interval(cases[i].usec, cases[i].pid, 7, &interval_ms, NULL),
                         cases[i].interval_ms < 0 ? -EINVAL : 0);
        assert_int_equal(interval_ms, cases[i].interval_ms);
    }
}

/* ---- with real workers ---- */

static sem_t release;

static void wait_for_release(struct worker_job *job)
{
    (void)job;
    while (sem_wait(&release) < 0)
        ;
}

static void ignore_job(struct worker_job *job)
{
    (void)job;
}

static void count_change(void *user, const char *stall)
{
    (void)stall;
    ++*(int *)user;
}

FACT(blocked_workers_are_named_until_they_go_on)
{
    AUTO(loop_free) struct loop *loop = NULL;
    struct worker_job jobs[LIMIT_WORKER_READ];
    struct health *health = NULL;
    int changes = 0;
    const struct health_opts opts = {
        .stall_timeout_ms = 240, .changed = count_change, .user = &changes, .plain_listener_fd = -1
    };

    assert_int_equal(sem_init(&release, 0, 0) | loop_new(&loop, NULL), 0);
    assert_int_equal(health_new(loop, &opts, &health, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(jobs); i++)
        worker_submit(loop, WORKER_READ, &jobs[i], wait_for_release, ignore_job);
    while (changes == 0)
        (void)loop_once(loop, -1);
    AUTO(free) char *stall = xstrdup(health_stall(health));
    for (size_t i = 0; i < ARRAY_LEN(jobs); i++)
        assert_int_equal(sem_post(&release), 0);
    while (health_stall(health))
        (void)loop_once(loop, -1);
    health_free(health);
    assert_true(str_has_prefix(stall, "all 3 read workers are blocked"));
    assert_true(changes >= 2);
}
