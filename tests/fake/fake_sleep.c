/* SPDX-License-Identifier: Apache-2.0 */
/* Sleeping sandboxes of the fake. The timers of their containers keep running. */
#include <errno.h>

#include "base/str.h"
#include "fake_internal.h"

void fake_sandbox_wake(struct rt_fake *f, const char *id, const char *cause)
{
    struct fake_sandbox *s = map_get(&f->sandbox_map, id);

    if (!s || !TAKE(s->view.is_frozen, false))
        return;
    fake_event_push(f, RT_EVENT_SANDBOX_WOKE, s->view.id, NULL);
    if (f->event_fn)
        container_of(f->events.prev, struct fake_event, node)->message = cause;
}

void rt_fake_traffic(struct rt_fake *f, const char *sandbox_id, const char *source, uint16_t port)
{
    struct fake_sandbox *s = map_get(&f->sandbox_map, sandbox_id);
    bool is_monitoring = false;

    for (size_t i = 0; i < RT_MONITORING_ITEMS; i++)
        if (s->monitoring.ports[i] == port)
            is_monitoring = true;
    s->activity.had_packets = true;
    if (!is_monitoring) {
        s->activity.flows[0] = (struct ip_endpoint){ ip_address_parse(source), port };
        s->activity.flows_len = 1;
        if (TAKE(s->awaits_user, false))
            fake_event_push(f, RT_EVENT_SANDBOX_VISITED, s->view.id, NULL);
    }
    fake_sandbox_wake(f, sandbox_id, "traffic");
}

void rt_fake_set_connected(struct rt_fake *f, const char *sandbox_id, bool has_connection)
{
    struct fake_sandbox *s = map_get(&f->sandbox_map, sandbox_id);

    s->has_connection = has_connection;
    s->activity.had_packets = true;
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
    *activity = s->activity;
    activity->is_incomplete = !TAKE(s->is_observed, true);
    s->activity = (struct rt_activity){ .flows_len = 0 };
    s->monitoring = *(const struct rt_monitoring *)op->request;
    *ret_result = activity;
    return 0;
}

static int fake_apply_sleep(struct fake_op *op, const void **ret_result, struct err *err)
{
    const enum rt_sleep_verb verb = *(const enum rt_sleep_verb *)op->request;
    struct fake_sandbox *s = fake_find_sleeper(op, err);

    (void)ret_result;
    if (!s)
        return err->code;
    if (!s->is_observed || (s->activity.flows_len > 0 && verb == RT_SLEEP_TRIM))
        return err_set(err, -EBUSY, "the pod is not idle");
    if (rt_sleep_is_trim(verb)) {
        s->awaits_user = true;
        return 0;
    }
    if (s->activity.had_packets)
        return err_set(err, -EBUSY, "traffic has arrived");
    if (s->has_connection && verb == RT_SLEEP_FREEZE)
        return err_set(err, -EBUSY, "a connection to port 80 is open");
    s->view.is_frozen = true;
    return 0;
}

static int fake_apply_wake(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result, (void)err;
    fake_sandbox_wake(op->fake, op->id, "operation");
    return 0;
}

static int fake_apply_thaw(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result, (void)err;
    fake_sandbox_wake(op->fake, op->id, "timer");
    return 0;
}

static struct rt_op *fake_with_request(struct rt_op *op, const void *request, size_t bytes)
{
    struct fake_op *own = container_of(op, struct fake_op, op);

    own->request = arena_copy(own->arena, request, bytes);
    return op;
}

struct rt_op *fake_activity(struct rt_sandboxes *s, const char *id, const struct rt_monitoring *monitoring,
                            const struct rt_call *call)
{
    struct rt_op *op = fake_sandbox_by_id(s, RT_FAKE_STATS, id, call, fake_apply_activity, "sandbox.activity");

    return fake_with_request(op, monitoring, sizeof(*monitoring));
}

struct rt_op *fake_sleep(struct rt_sandboxes *s, const char *id, enum rt_sleep_verb verb, int64_t idle_ms,
                         const struct rt_call *call)
{
    const char *journal = rt_sleep_is_trim(verb) ? "sandbox.trim" : "sandbox.sleep";

    (void)idle_ms;
    return fake_with_request(fake_sandbox_by_id(s, RT_FAKE_SLEEP, id, call, fake_apply_sleep, journal), &verb,
                             sizeof(verb));
}

struct rt_op *fake_thaw(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    return fake_sandbox_by_id(s, RT_FAKE_SLEEP, id, call, fake_apply_thaw, "sandbox.thaw");
}

struct rt_op *fake_wake(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    return fake_sandbox_by_id(s, RT_FAKE_SLEEP, id, call, fake_apply_wake, "sandbox.wake");
}
