/* SPDX-License-Identifier: Apache-2.0 */
/* fake_isolate.c - runs the jobs of base/isolate.h in this process, so that they are counted. */
#include "base/buf.h"
#include "base/err.h"
#include "base/isolate.h"
#include "base/loop.h"
#include "base/mem.h"
#include "counter.h"

struct isolated_child {
    struct loop_timer timer;
    struct isolated *job;
    isolated_run_fn run;
    isolated_done_fn done;
};

static struct buf *output; /* of the job that is running */

static void run_job(struct loop_timer *timer)
{
    AUTO(free) struct isolated_child *child = container_of(timer, struct isolated_child, timer);
    AUTO(buf_done) struct buf written = BUF_TEXT;
    struct err err = ERR_INIT;

    output = &written;
    const int r = child->run(child->job, &err);

    output = NULL;
    counter_end_step();
    child->job->child = NULL;
    child->done(child->job, &(struct isolated_result){ r < 0 ? &err : NULL, buf_str(&written), written.len });
}

int isolated_start(struct isolated *job, struct loop *loop, int64_t deadline_ms, isolated_run_fn run,
                   isolated_done_fn done, struct err *err)
{
    (void)deadline_ms, (void)err;
    job->child = NEW(struct isolated_child);
    *job->child = (struct isolated_child){ .job = job, .run = run, .done = done };
    loop_timer_init(&job->child->timer, loop, "isolated", run_job);
    loop_timer_start(&job->child->timer, 1);
    return 0;
}

void isolated_cancel(struct isolated *job)
{
    if (!job->child)
        return;
    loop_timer_stop(&job->child->timer);
    free(TAKE_PTR(job->child));
}

void isolated_write(const void *data, size_t len)
{
    if (output)
        buf_add(output, data, len);
}

bool isolated_is_child(void)
{
    return output != NULL;
}

void isolated_adopt_stuck(struct loop *loop, int pidfd, const char *path)
{
    (void)loop, (void)pidfd, (void)path;
}

int isolated_check_path(struct loop *loop, const char *path, struct err *err)
{
    (void)loop, (void)path, (void)err;
    return 0;
}

void isolated_set_path(const char *path)
{
    (void)path;
}

int isolated_enter(const char *path, struct err *err)
{
    (void)path, (void)err;
    return 0;
}

int isolated_enter_below(const char *dir, const char *relative, struct err *err)
{
    (void)dir, (void)relative, (void)err;
    return 0;
}

void isolated_progress(void)
{
}
