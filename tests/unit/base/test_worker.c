/* SPDX-License-Identifier: Apache-2.0 */
#include "base/worker.h"

#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/subject.h"
#include "fact.h"

static struct loop *loop;
static pthread_t loop_thread;

static void make_loop(void)
{
    loop_thread = pthread_self();
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static atomic_bool hold;

static void free_loop(void)
{
    atomic_store(&hold, false); /* A failed test may have left jobs stuck. */
    loop = loop_free(loop);
}
EACH_FACT(make_loop, free_loop);

struct request {
    struct worker_job job;
    int in, out;
    bool ran_elsewhere;
    enum worker_class class_;
    int times_done;
};

static atomic_int running[WORKER_CLASS_NR], most[WORKER_CLASS_NR], runs;

static void pause_ms(long ms)
{
    (void)nanosleep(&(struct timespec){ .tv_nsec = ms * 1000000 }, NULL);
}

static void work(struct worker_job *job)
{
    struct request *req = container_of(job, struct request, job);
    int now = atomic_fetch_add(&running[req->class_], 1) + 1;
    int seen = atomic_load(&most[req->class_]);
    while (now > seen && !atomic_compare_exchange_weak(&most[req->class_], &seen, now))
        ;
    atomic_fetch_add(&runs, 1);
    while (atomic_load(&hold) && req->in < 0)
        pause_ms(1);
    pause_ms(1);
    req->out = req->in * 2;
    req->ran_elsewhere = !pthread_equal(pthread_self(), loop_thread);
    atomic_fetch_sub(&running[req->class_], 1);
}

static void worked(struct worker_job *job)
{
    struct request *req = container_of(job, struct request, job);
    assert_true(pthread_equal(pthread_self(), loop_thread));
    req->times_done++;
}

static void reset(void)
{
    atomic_store(&runs, 0);
    atomic_store(&hold, false);
    for (size_t i = 0; i < WORKER_CLASS_NR; i++)
        atomic_store(&most[i], 0);
}

static void submit(struct request *req, enum worker_class class_, int in)
{
    *req = (struct request){ .in = in, .class_ = class_ };
    worker_submit(loop, class_, &req->job, work, worked);
}

FACT(a_job_runs_elsewhere_and_is_done_here)
{
    struct request req;
    reset();
    submit(&req, WORKER_RUNTIME, 21);
    assert_int_equal(req.times_done, 0);
    loop_run(loop);
    assert_int_equal(req.times_done, 1);
    assert_int_equal(req.out, 42);
    assert_true(req.ran_elsewhere);
}

FACT(no_class_passes_its_bound_and_all_jobs_are_done)
{
    static const int bounds[WORKER_CLASS_NR] = { LIMIT_WORKER_RUNTIME, LIMIT_WORKER_DISK, LIMIT_WORKER_READ };
    enum { JOBS = 60 };
    static struct request reqs[WORKER_CLASS_NR][JOBS];
    reset();
    for (int i = 0; i < JOBS; i++) {
        for (enum worker_class c = 0; c < WORKER_CLASS_NR; c++)
            submit(&reqs[c][i], c, i);
    }
    worker_drain(loop);
    for (enum worker_class c = 0; c < WORKER_CLASS_NR; c++) {
        assert_int_equal(atomic_load(&most[c]), bounds[c]);
        for (int i = 0; i < JOBS; i++) {
            assert_int_equal(reqs[c][i].times_done, 1);
            assert_int_equal(reqs[c][i].out, 2 * i);
        }
    }
}

FACT(stuck_disk_work_does_not_hold_up_runtime_work)
{
    static struct request stuck[2 * LIMIT_WORKER_DISK], quick[10];
    size_t done = 0;
    reset();
    atomic_store(&hold, true);
    for (size_t i = 0; i < ARRAY_LEN(stuck); i++)
        submit(&stuck[i], WORKER_DISK, -1);
    for (size_t i = 0; i < ARRAY_LEN(quick); i++)
        submit(&quick[i], WORKER_RUNTIME, 1);
    while (done < ARRAY_LEN(quick)) {
        assert_true(loop_once(loop, 10000));
        done = 0;
        for (size_t i = 0; i < ARRAY_LEN(quick); i++)
            done += (size_t)quick[i].times_done;
    }
    for (size_t i = 0; i < ARRAY_LEN(stuck); i++)
        assert_int_equal(stuck[i].times_done, 0);
    atomic_store(&hold, false);
    worker_drain(loop);
    for (size_t i = 0; i < ARRAY_LEN(stuck); i++)
        assert_int_equal(stuck[i].times_done, 1);
}

/* Runs the loop until a new job of the subject is done. */
static void run_job_of(uint64_t subject, enum worker_class class_)
{
    static struct request quick;
    SUBJECT_SCOPE(subject);

    submit(&quick, class_, 1);
    assert_int_equal(list_linked(&quick.job.node), false); /* It does not wait. */
    while (!quick.times_done)
        assert_true(loop_once(loop, 10000));
}

FACT(stuck_subjects_leave_workers_for_the_others)
{
    enum { TENANT = 1000, NEIGHBOUR = 500, STRANGER = 501, SUBJECTS = 20, JOBS_EACH = 20 };
    static struct request stuck[WORKER_CLASS_NR][SUBJECTS][JOBS_EACH];

    reset();
    atomic_store(&hold, true);
    subject_set_tenant(NEIGHBOUR, TENANT);
    for (size_t s = 0; s < SUBJECTS; s++) {
        SUBJECT_SCOPE(s + 1);

        subject_set_tenant(s + 1, TENANT);
        for (enum worker_class c = 0; c < WORKER_CLASS_NR; c++) {
            for (size_t i = 0; i < JOBS_EACH; i++)
                submit(&stuck[c][s][i], c, -1);
            if (s == 0 || (c == WORKER_RUNTIME && s < 4))
                run_job_of(NEIGHBOUR, c);
            run_job_of(STRANGER, c);
            run_job_of(0, c);
        }
    }
    atomic_store(&hold, false);
    worker_drain(loop);
    assert_int_equal(stuck[WORKER_READ][SUBJECTS - 1][JOBS_EACH - 1].times_done, 1);
}

static int chain_left;

static void again(struct worker_job *job)
{
    struct request *req = container_of(job, struct request, job);
    free(req);
    if (chain_left-- == 0)
        return;
    req = NEW(struct request);
    req->class_ = WORKER_RUNTIME;
    worker_submit(loop, WORKER_RUNTIME, &req->job, work, again);
}

FACT(done_may_free_its_request_and_submit_the_next)
{
    struct request *req = NEW(struct request);
    reset();
    chain_left = 20;
    worker_submit(loop, WORKER_RUNTIME, &req->job, work, again);
    worker_drain(loop);
    assert_int_equal(chain_left, -1);
    assert_int_equal(atomic_load(&runs), 21);
}
