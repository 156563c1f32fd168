/* SPDX-License-Identifier: Apache-2.0 */
/* devices.c - the pass that reconciles all allocations and claims, and the interface to the pods. */
#include "base/effect.h"
#include "base/http.h"
#include "devices_private.h"

static void devices_on_pass(struct pass *pass)
{
    struct devices *d = container_of(pass, struct devices, pass);

    endpoints_reconcile(d);
    dra_drivers_reconcile(d);
    if (d->pods.liveness) {
        allocations_reconcile(d);
        dra_claims_reconcile(d);
    }
    checkpoint_write(d);
}

void devices_call(struct devices *d, struct grpc_client_call *call, const char *socket, const struct grpc_rpc *rpc,
                  const void *message, grpc_done_fn on_done)
{
    if (message)
        effect(strrchr(rpc->method, '/') + 1);
    grpc_client_start_unix(call, d->pool, socket, rpc, message, on_done);
}

void devices_record_failure(struct devices *d, struct pass_retry *f, const char *subject, char *message, int64_t max_ms)
{
    if (pass_retry_later(&d->pass, f, message, RETRY_FIRST_MS, max_ms))
        log_warn(LOG_MODULE, "a device operation failed", "subject=%s error=" LOG_Q, subject, LOG_QUOTE(message));
}

void pod_devices_listen(struct devices *d, const struct pod_devices_listener *listener)
{
    if (!d)
        return;
    d->pods = listener ? *listener : (struct pod_devices_listener){ .user = NULL };
    pass_schedule(&d->pass);
}

void pod_devices_changed(struct devices *d)
{
    if (d && map_len(&d->allocations) + map_len(&d->claims) + map_len(&d->requests) > 0)
        pass_schedule(&d->pass);
}

bool pod_devices_provides(const struct devices *d, const char *resource)
{
    return d && map_get(&d->resources, resource);
}

int64_t pod_devices_count(const struct devices *d, const char *resource)
{
    const struct plugin_resource *r = d ? map_get(&d->resources, resource) : NULL;
    const struct allocation *a;

    if (!r || !r->endpoint)
        return -1;
    int64_t count = (int64_t)r->endpoint->inventory.healthy;

    map_each(a, &d->allocations) {
        if (a->resource != r)
            continue;
        for (size_t i = 0; i < a->record->ids.len; i++) {
            const struct plugin_device *device = map_get(&r->endpoint->inventory.by_id, a->record->ids.items[i]);

            if (!device || !device_is_healthy(device))
                count++;
        }
    }
    return count;
}

enum devices_result pod_devices_request(struct devices *d, const struct k8s_pod *pod, struct arena *arena,
                                        const char **why)
{
    if (!d) {
        *why = pod->spec.resource_claims.len ? "there is no cluster that allocates resource claims" : NULL;
        return *why ? DEVICES_AWAITED : DEVICES_GRANTED;
    }
    enum devices_result verdict = allocations_request(d, pod, arena, why);
    if (verdict == DEVICES_GRANTED) {
        if (!dra_claims_request(d, pod, why))
            verdict = DEVICES_UNPREPARED;
    }
    *why = verdict == DEVICES_REFUSED ? arena_printf(arena, "Allocate failed due to %s, which is unexpected", *why)
                                      : arena_strdup(arena, *why);
    return verdict;
}

int devices_new(struct loop *loop, const struct devices_opts *opts, struct devices **ret, struct err *err)
{
    AUTO(devices_free) struct devices *d = NEW(struct devices);

    *d = (struct devices){ .loop = loop, .opts = *opts, .pool = grpc_pool_new(loop, "device plugins") };
    d->checkpoint.path = xstrdup(opts->checkpoint_path);
    list_init(&d->endpoints);
    list_init(&d->drivers);
    pass_init(&d->pass, loop, LOG_MODULE, devices_on_pass);
    if (checkpoint_load(d, err) < 0)
        return err->code;
    if (device_sockets_open(d, err) < 0)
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
    pass_stop(&d->pass);
    fiber_group_cancel(&d->checkpoint.writer);
    worker_drain(d->loop);
    http_pool_free(d->pool);
    pass_retry_clear(&d->checkpoint.failure);
    free(d->checkpoint.path);
    free(d);
    return NULL;
}
