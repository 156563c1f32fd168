/* SPDX-License-Identifier: Apache-2.0 */
/* devices.c - the pass that reconciles all allocations and claims, and the interface to the pods. */
#include "base/effect.h"
#include "base/http.h"
#include "base/work.h"
#include "devices_private.h"

enum { RETRY_FIRST_MS = 500 };

static void devices_on_pass(struct loop_defer *pass)
{
    struct devices *d = container_of(pass, struct devices, pass);

    loop_timer_stop(&d->timer);
    endpoints_reconcile(d);
    if (d->pods.liveness) {
        allocations_reconcile(d);
        dra_claims_reconcile(d);
    }
    checkpoint_write(d);
}

static void devices_on_timer(struct loop_timer *t)
{
    devices_schedule(container_of(t, struct devices, timer));
}

int devices_call(struct devices *d, struct grpc_ask *call, const char *socket, const struct rpc *rpc,
                 const void *message, struct err *err)
{
    const struct grpc_request request = { socket,         NULL,
                                          rpc->method,    message ? rpc->request : &protobuf_nothing_message,
                                          rpc->response,  message,
                                          rpc->timeout_ms };

    if (message)
        effect(strrchr(rpc->method, '/') + 1);
    return grpc_ask_start(call, d->pool, &request, err);
}

void devices_schedule(struct devices *d)
{
    loop_defer_start(&d->pass);
}

bool devices_is_before(struct devices *d, int64_t boot_ms)
{
    const int64_t left_ms = boot_ms ? boot_ms - clock_boot_ms() : 0;

    if (left_ms > 0 && (!loop_timer_running(&d->timer) || boot_ms < d->timer_boot_ms)) {
        d->timer_boot_ms = boot_ms;
        loop_timer_start(&d->timer, left_ms);
    }
    return left_ms > 0;
}

void failure_note(struct devices *d, struct failure *f, const char *subject, char *message, int64_t max_ms)
{
    if (!str_eq(f->message, message))
        log_warn(LOG_MODULE, "a step has failed", "subject=%s error=" LOG_Q, subject, LOG_QUOTE(message));
    free(f->message);
    f->message = message;
    f->retry_boot_ms = clock_boot_ms() + backoff_delay_ms(RETRY_FIRST_MS, max_ms, f->count++);
    devices_schedule(d);
}

void failure_clear(struct failure *f)
{
    free(f->message);
    *f = (struct failure){ .message = NULL };
}

void outcome_set(struct devices *d, struct outcome *o, const char *pod_uid, enum devices_answer answer, const char *why)
{
    if (o->answer == answer && str_eq(o->why, why))
        return;
    free(o->why);
    *o = (struct outcome){ answer, xstrdup(why) };
    d->pods.wake(d->pods.user, pod_uid);
}

/* The size of a record is limited by the messages that it is built from. */
const void *record_replace(struct arena **arena, const struct json_type *type, const void *record)
{
    struct arena *old = TAKE(*arena, arena_new(SIZE_MAX)); /* The record may point into it. */
    void *copy;

    if (json_copy(type, record, 0, *arena, &copy) < 0)
        out_of_memory();
    (void)arena_unref(old);
    return copy;
}

void pod_devices_listen(struct devices *d, const struct pod_devices_listener *listener)
{
    if (!d)
        return;
    d->pods = listener ? *listener : (struct pod_devices_listener){ .user = NULL };
    devices_schedule(d);
}

void pod_devices_changed(struct devices *d)
{
    if (d && map_len(&d->allocations) + map_len(&d->claims) + map_len(&d->requests) > 0)
        devices_schedule(d);
}

enum devices_answer pod_devices_ask(struct devices *d, const struct k8s_pod *pod, struct arena *arena, const char **why)
{
    if (!d) {
        *why = pod->spec.resource_claims.len ? "there is no cluster that allocates resource claims" : NULL;
        return *why ? DEVICES_AWAITED : DEVICES_GRANTED;
    }
    struct outcome o = allocations_request(d, pod);
    if (o.answer == DEVICES_GRANTED)
        o = dra_claims_request(d, pod);
    *why = o.answer == DEVICES_REFUSED ? arena_printf(arena, "Allocate failed due to %s, which is unexpected", o.why)
                                       : arena_strdup(arena, o.why);
    return o.answer;
}

int devices_new(struct loop *loop, const struct devices_opts *opts, struct devices **ret, struct err *err)
{
    AUTO(devices_free) struct devices *d = NEW(struct devices);

    *d = (struct devices){ .loop = loop, .opts = *opts, .pool = grpc_pool_new(loop, "device plugins") };
    d->checkpoint.path = xstrdup(opts->checkpoint_path);
    list_init(&d->endpoints);
    list_init(&d->drivers);
    list_init(&d->slice_wipes);
    list_init(&d->pre_starts);
    list_init(&d->checkpoint.works);
    loop_defer_init(&d->pass, loop, LOG_MODULE, devices_on_pass);
    loop_timer_init(&d->timer, loop, LOG_MODULE, devices_on_timer);
    if (checkpoint_load(d, err) < 0 || device_sockets_open(d, err) < 0)
        return err->code;
    dra_wipe_slices_later(d, NULL);
    *ret = TAKE_PTR(d);
    return 0;
}

/* No step relies on a change before it is synced, so the checkpoint needs no last write. */
struct devices *devices_free(struct devices *d)
{
    if (!d)
        return NULL;
    pre_starts_done(d);
    dra_claims_done(d);
    allocations_done(d);
    dra_drivers_done(d);
    endpoints_done(d);
    device_sockets_close(d);
    loop_defer_stop(&d->pass);
    loop_timer_stop(&d->timer);
    works_forget(&d->checkpoint.works);
    worker_drain(d->loop);
    http_pool_free(d->pool);
    failure_clear(&d->checkpoint.failure);
    free(d->checkpoint.path);
    free(d);
    return NULL;
}
