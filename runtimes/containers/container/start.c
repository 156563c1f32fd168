/* SPDX-License-Identifier: Apache-2.0 */
/*
 * start.c - releases the process of a created container. container_start(), at the end, names the steps.
 *
 * The attempt is recorded first, so that a restarted agent queries the runtime and starts nothing twice. A runtime
 * error during create or start counts as a failed start: the container is EXITED with code 128 (StartError), as with
 * other runtimes. An error of the agent's own, such as a lack of descriptors, fails only the call: the container stays
 * CREATED, and can be started again.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "container_private.h"
#include "init/state.h"

/* ---- one way to start for each method. They return 0, START_REFUSED with a message, or an error of the agent. ---- */

enum { START_REFUSED = 1 };

static int query_runtime_on_worker(void *user, struct err *err)
{
    const struct container *c = user;

    (void)err;
    return runtime_command_has_started(c->s, c->record.runtime, c->record.id);
}

/* Decides whether a start that has reported err has really failed. is_repeated: an earlier agent has called start,
 * which may still have been running. */
static int evaluate_start_error(struct container *c, bool is_repeated, const struct err *err)
{
    const int has_started = is_repeated ? fiber_run_on_worker(WORKER_RUNTIME, query_runtime_on_worker, c, NULL) : 0;
    const int exit_file = c->exited ? PATH_PRESENT : exits_collect(c);

    /* Some runtimes report an error if the process has already run and exited. */
    if (has_started > 0 || exit_file == PATH_PRESENT)
        return 0;
    if (has_started < 0 || exit_file < 0)
        return err->code;
    return START_REFUSED;
}

static int start_through_fifo(struct container *c, bool is_repeated, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    struct init_state state;
    int r = init_state_read(c->s->state_dir, c->record.id, arena, &state, err);

    effect("start");
    if (r >= 0)
        r = init_state_start(c->s->state_dir, &state, err);
    if (r >= 0 || (r == -EALREADY && is_repeated))
        return 0;
    if (errno_is_transient(r))
        return r;
    return evaluate_start_error(c, is_repeated, err);
}

static int start_through_command(struct container *c, bool is_repeated, struct err *err)
{
    AUTO(runtime_command_done) struct runtime_command command = { 0 };
    const char *args[] = { c->record.id, NULL };
    const int r = runtime_command_start(&command, c->s, c->record.runtime, "start", args, err);

    if (r < 0)
        return r;
    if (runtime_command_wait(&command, err) < 0)
        return evaluate_start_error(c, is_repeated, err);
    return 0;
}

static int start_through_socket(const struct container *c, struct err *err)
{
    int r = gvisor_pin(c, err);

    if (r < 0)
        return r;
    r = gvisor_start(c, err);
    if (r < 0)
        return r;
    r = gvisor_has_started(c, err);
    if (r < 0)
        return r;
    return r > 0 ? 0 : START_REFUSED;
}

static int start_init_process(struct container *c, bool is_repeated, struct err *err)
{
    const enum rt_start start = container_method(c)->start;

    if (start == RT_START_COMMAND)
        return start_through_command(c, is_repeated, err);
    if (start == RT_START_SOCKET)
        return start_through_socket(c, err);
    return start_through_fifo(c, is_repeated, err);
}

/* ---- the record ---- */

static int record_start_attempt(struct container *c, struct err *err)
{
    const int64_t earlier_wall_ns = c->record.starting_wall_ns;

    c->record.starting_wall_ns = clock_wall_ns();
    const int r = rt_object_save(c, err);
    if (r < 0)
        c->record.starting_wall_ns = earlier_wall_ns;
    return r;
}

static void record_started(struct container *c)
{
    c->record.started_wall_ns = clock_wall_ns();
    if (c->exited && c->finished_wall_ns < c->record.started_wall_ns)
        c->record.started_wall_ns = c->record.starting_wall_ns;
    container_save(c);
}

static int report_start_error(struct container *c, struct err *err)
{
    container_notify_plugins(c, NRI_STOP_CONTAINER);
    return err_set(err, -EIO, "%s", c->record.refused);
}

/* A container whose creation was refused counts as exited from its first start on. */
static int report_earlier_refusal(struct container *c, struct err *err)
{
    c->start_requested = true;
    if (!c->record.starting_wall_ns) {
        c->record.starting_wall_ns = clock_wall_ns();
        container_save(c);
    }
    return report_start_error(c, err);
}

/* err has the refusal. */
static int fail_with_start_error(struct container *c, struct err *err)
{
    c->record.refused = str_or(arena_strdup(c->object.arena, err->msg), "the runtime failed to start the container");
    container_kill(c);
    container_save(c);
    return report_start_error(c, err);
}

/* ---- all steps ---- */

static int container_start(struct container *c, struct err *err)
{
    if (!c || !c->record.made)
        return err_set(err, -ENOENT, "no such container");
    if (c->record.refused)
        return report_earlier_refusal(c, err);
    if (c->record.started_wall_ns)
        return 0;

    int r = container_announce_start(c, err);
    if (r < 0) {
        c->record.starting_wall_ns = clock_wall_ns();
        return fail_with_start_error(c, err);
    }
    r = fiber_check_cancelled(err);
    if (r < 0)
        return r;
    if (c->exited)
        return err_set(err, -ESRCH, "the container exited before it was started");

    FIBER_UNCANCELLABLE; /* An interrupted start would leave an unknown state. */
    const bool is_repeated = c->record.starting_wall_ns != 0;
    r = record_start_attempt(c, err);
    if (r < 0)
        return r;
    r = start_init_process(c, is_repeated, err);
    if (r < 0)
        return r;
    if (r == START_REFUSED)
        return fail_with_start_error(c, err);

    record_started(c);
    container_notify_plugins(c, NRI_POST_START_CONTAINER);
    return 0;
}

static int container_start_with_reason(struct rt_operation *o, struct err *err)
{
    if (container_start(o->object, err) < 0)
        return err_reason_default(err, "RunContainerError");
    return 0;
}

struct rt_op *container_start_call(struct rt_containers *cs, const char *id, const struct rt_call *call)
{
    return container_once_awake(
        rt_operation_start(&manager_of(cs)->objects, id, call, RT_OPERATION_BOUND_MS, container_start_with_reason));
}
