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
    dra_drivers_reconcile(d);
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

/* A call to a unix socket cannot fail to start. */
void devices_call(struct devices *d, struct grpc_ask *call, const char *socket, const struct rpc *rpc,
                  const void *message, grpc_done_fn on_done)
{
    const struct protobuf_type *type = message ? rpc->request : &protobuf_nothing_message;
    const struct grpc_request request = { socket, NULL, rpc->method, type, rpc->response, message, rpc->timeout_ms };

    if (message)
        effect(strrchr(rpc->method, '/') + 1);
    grpc_ask_init(call, rpc->on_message, on_done);
    (void)grpc_ask_start(call, d->pool, &request, NULL);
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

void deadline_set(struct devices *d, int64_t *deadline, int64_t delay_ms)
{
    *deadline = clock_boot_ms() + delay_ms;
    devices_schedule(d);
}

bool deadline_is_due(struct devices *d, int64_t *deadline)
{
    return !devices_is_before(d, *deadline) && TAKE(*deadline, 0);
}

void failure_note(struct devices *d, struct failure *f, const char *subject, char *message, int64_t max_ms)
{
    if (!str_eq(f->message, message))
        log_warn(LOG_MODULE, "a step has failed", "subject=%s error=" LOG_Q, subject, LOG_QUOTE(message));
    free(f->message);
    f->message = message;
    deadline_set(d, &f->retry_boot_ms, backoff_delay_ms(RETRY_FIRST_MS, max_ms, f->count++));
}

void failure_clear(struct failure *f)
{
    free(f->message);
    *f = (struct failure){ .message = NULL };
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
    enum devices_answer answer = allocations_request(d, pod, arena, why);
    if (answer == DEVICES_GRANTED && !dra_claims_request(d, pod, why))
        answer = DEVICES_UNPREPARED;
    *why = answer == DEVICES_REFUSED ? arena_printf(arena, "Allocate failed due to %s, which is unexpected", *why)
                                     : arena_strdup(arena, *why);
    return answer;
}

int devices_new(struct loop *loop, const struct devices_opts *opts, struct devices **ret, struct err *err)
{
    AUTO(devices_free) struct devices *d = NEW(struct devices);

    *d = (struct devices){ .loop = loop, .opts = *opts, .pool = grpc_pool_new(loop, "device plugins") };
    d->checkpoint.path = xstrdup(opts->checkpoint_path);
    list_init(&d->endpoints);
    list_init(&d->drivers);
    list_init(&d->checkpoint.works);
    loop_defer_init(&d->pass, loop, LOG_MODULE, devices_on_pass);
    loop_timer_init(&d->timer, loop, LOG_MODULE, devices_on_timer);
    if (checkpoint_load(d, err) < 0 || device_sockets_open(d, err) < 0)
        return err->code;
    (void)dra_driver_new(d, NULL);
    *ret = TAKE_PTR(d);
    return 0;
}

/* No step relies on a change before it is synced, so the checkpoint needs no last write. */
struct devices *devices_free(struct devices *d)
{
    if (!d)
        return NULL;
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
