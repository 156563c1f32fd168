/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fiber_child.h"

#include "base/mem.h"

struct fiber_fork {
    struct isolated job;
    int (*run)(void *user, struct err *err);
    void *user;
    struct buf *output;
    struct err *err;
    int result;
    struct fiber_event end;
};

static void fiber_child_on_exit(struct proc *p, const struct proc_exit *exit)
{
    struct fiber_child *c = container_of(p, struct fiber_child, proc);

    c->exit = *exit;
    fiber_event_set(&c->end);
}

int fiber_child_start(struct fiber_child *c, const char *name, const struct proc_spec *spec,
                      const struct proc_opts *opts, struct err *err)
{
    const int r = fiber_check_cancelled(err);

    if (r < 0)
        return r;
    fiber_child_done(c);
    proc_init(&c->proc, fiber_loop(), name, fiber_child_on_exit);
    return proc_start(&c->proc, spec, opts, err);
}

int fiber_child_wait(struct fiber_child *c, struct err *err)
{
    if (fiber_event_wait(&c->end) < 0)
        return fiber_check_cancelled(err);
    return 0;
}

int fiber_child_run(struct fiber_child *c, const char *name, const struct proc_spec *spec, const struct proc_opts *opts,
                    struct err *err)
{
    const int r = fiber_child_start(c, name, spec, opts, err);

    if (r < 0)
        return r;
    return fiber_child_wait(c, err);
}

void fiber_child_done(struct fiber_child *c)
{
    if (c->proc.loop)
        proc_done(&c->proc);
    *c = (struct fiber_child){ 0 };
}

static int fiber_fork_run(struct isolated *job, struct err *err)
{
    const struct fiber_fork *f = container_of(job, struct fiber_fork, job);

    return f->run(f->user, err);
}

static void fiber_fork_on_done(struct isolated *job, const struct isolated_result *result)
{
    struct fiber_fork *f = container_of(job, struct fiber_fork, job);

    if (f->output)
        buf_add(f->output, result->output, result->output_len);
    if (result->err) {
        err_copy(f->err, result->err);
        f->result = result->err->code;
    }
    fiber_event_set(&f->end);
}

int fiber_run_isolated(int64_t deadline_ms, int (*run)(void *user, struct err *err), void *user, struct buf *output,
                       struct err *err)
{
    struct fiber_fork f = { .run = run, .user = user, .output = output, .err = err };
    int r = fiber_check_cancelled(err);

    if (r < 0)
        return r;
    r = isolated_start(&f.job, fiber_loop(), deadline_ms, fiber_fork_run, fiber_fork_on_done, err);
    if (r < 0)
        return r;
    if (fiber_event_wait(&f.end) < 0) {
        isolated_cancel(&f.job);
        return fiber_check_cancelled(err);
    }
    return f.result;
}
