/* SPDX-License-Identifier: Apache-2.0 */
/* Sleeping sandboxes of the fake. The timers of their containers keep running. */
#include <errno.h>

#include "base/str.h"
#include "fake_internal.h"

void fake_sandbox_wake(struct rt_fake *f, const char *id, const char *cause)
{
    struct fake_sandbox *s = map_get(&f->sandbox_map, id);

    if (!s || !TAKE(s->view.is_asleep, false))
        return;
    s->is_quiet = false;
    fake_event_push(f, RT_EVENT_SANDBOX_WOKE, s->view.id, NULL);
    if (f->event_fn)
        container_of(f->events.prev, struct fake_event, node)->message = cause;
}

void rt_fake_traffic(struct rt_fake *f, const char *sandbox_id)
{
    struct fake_sandbox *s = map_get(&f->sandbox_map, sandbox_id);

    s->is_quiet = false;
    fake_sandbox_wake(f, sandbox_id, "traffic");
}

static struct fake_sandbox *fake_find_sleeper(const struct fake_op *op, struct err *err)
{
    struct fake_sandbox *s = map_get(&op->fake->sandbox_map, op->id);

    if (!s || s->view.state != RT_SANDBOX_READY)
        (void)err_set(err, -ENOENT, "sandbox %s is not ready", op->id);
    else if (!s->view.ips.len)
        (void)err_set(err, -ENOTSUP, "it uses hostNetwork");
    else
        return s;
    return NULL;
}

static int fake_apply_activity(struct fake_op *op, const void **ret_result, struct err *err)
{
    struct fake_sandbox *s = fake_find_sleeper(op, err);
    struct rt_activity *activity = ARENA_NEW(op->arena, struct rt_activity);

    if (!s)
        return err->code;
    activity->had_traffic = !TAKE(s->is_quiet, true);
    *ret_result = activity;
    return 0;
}

static int fake_apply_sleep(struct fake_op *op, const void **ret_result, struct err *err)
{
    struct fake_sandbox *s = fake_find_sleeper(op, err);

    (void)ret_result;
    if (!s)
        return err->code;
    if (!s->is_quiet)
        return err_set(err, -EBUSY, "the pod is not idle");
    s->view.is_asleep = true;
    return 0;
}

static int fake_apply_wake(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result, (void)err;
    fake_sandbox_wake(op->fake, op->id, "operation");
    return 0;
}

struct rt_op *fake_activity(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    return fake_sandbox_by_id(s, RT_FAKE_STATS, id, call, fake_apply_activity, "sandbox.activity");
}

struct rt_op *fake_sleep(struct rt_sandboxes *s, const char *id, int64_t idle_ms, const struct rt_call *call)
{
    (void)idle_ms;
    return fake_sandbox_by_id(s, RT_FAKE_SLEEP, id, call, fake_apply_sleep, "sandbox.sleep");
}

struct rt_op *fake_wake(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    return fake_sandbox_by_id(s, RT_FAKE_SLEEP, id, call, fake_apply_wake, "sandbox.wake");
}
