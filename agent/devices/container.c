/* SPDX-License-Identifier: Apache-2.0 */
/* container.c - a container's devices: its runtime configuration, PreStartContainer, and its status. */
#include <errno.h>

#include "base/array.h"
#include "devices_private.h"

static const struct rpc pre_start_rpc = { "/v1beta1.DevicePlugin/PreStartContainer", &device_ids_message,
                                          &protobuf_nothing_message, 30 * 1000 };
enum { STATUS_DEVICES_MAX = 1000 }; /* A Pod object has a limited size, and a device can be one MiB of a GPU. */

static bool container_uses_device(const struct k8s_pod *pod, const struct k8s_container *c, const char *alias,
                                  const struct claim_device *device)
{
    const struct k8s_pod_extended_resource_claim_status *e = pod->status.extended_resource_claim_status;

    for (size_t i = 0; alias && i < c->resources.claims.len; i++)
        if (str_eq(c->resources.claims.items[i].name, alias) &&
            claim_device_matches(device, c->resources.claims.items[i].request))
            return true;
    for (size_t i = 0; !alias && e && i < e->request_mappings.len; i++)
        if (str_eq(e->request_mappings.items[i].container_name, c->name) &&
            claim_device_matches(device, e->request_mappings.items[i].request_name))
            return true;
    return false;
}

size_t container_claimed_devices(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *c,
                                 struct arena *arena, const struct claimed_device **ret)
{
    struct claimed_device *all = NULL;
    struct claim_ref ref;
    size_t len = 0;

    for (size_t i = 0; d && claim_ref_at(pod, i, &ref); i++) {
        const struct dra_claim_state *state = ref.name ? dra_claims_find(d, pod->metadata.namespace, ref.name) : NULL;
        const struct claim_record *r = state && claim_has_pod(state->record, pod->metadata.uid) ? state->record : NULL;

        if (r && !(all = array_join(arena, all, len, NULL, r->devices.len, sizeof(*all))))
            return 0;
        for (size_t n = 0; r && n < r->devices.len; n++)
            if (container_uses_device(pod, c, ref.alias, &r->devices.items[n]))
                all[len++] = (struct claimed_device){ r, ref.alias, &r->devices.items[n] };
    }
    *ret = all;
    return len;
}

/* ---- the runtime configuration ---- */

struct parts_builder {
    struct arena *arena;
    struct map seen; /* by "KIND:KEY" */
    struct buf envs, annotations, mounts, devices, cdi;
};

/* If two plugins set the same key, the first one counts, as in the kubelet. */
static void parts_add(struct parts_builder *b, struct buf *list, const char *key, const void *item, size_t size)
{
    AUTO(free) char *seen = xasprintf("%td:%s", list - &b->envs, key);

    if (!map_put(&b->seen, seen, b))
        buf_add(list, item, size);
}

static void parts_add_cdi(struct parts_builder *b, const char *name, size_t len)
{
    const char *copy = arena_strndup(b->arena, name, len);

    if (copy && len)
        parts_add(b, &b->cdi, copy, &copy, sizeof(copy));
}

static void parts_add_response(struct parts_builder *b, const struct container_response *r)
{
    for (size_t i = 0; i < r->envs.len; i++)
        if (*r->envs.items[i].key)
            parts_add(b, &b->envs, r->envs.items[i].key, &r->envs.items[i], sizeof(struct json_pair));
    for (size_t i = 0; i < r->mounts.len; i++) {
        const struct plugin_mount *m = &r->mounts.items[i];
        const struct rt_mount mount = { m->container_path, m->host_path, .readonly = m->read_only };
        parts_add(b, &b->mounts, m->container_path, &mount, sizeof(mount));
    }
    for (size_t i = 0; i < r->devices.len; i++) {
        const struct device_spec *s = &r->devices.items[i];
        const struct rt_device device = { .container_path = str_or(s->container_path, s->host_path),
                                          .host_path = s->host_path,
                                          .permissions = s->permissions };
        parts_add(b, &b->devices, device.container_path, &device, sizeof(device));
    }
    for (size_t i = 0; i < r->cdi_devices.len; i++)
        parts_add_cdi(b, r->cdi_devices.items[i].name, strlen(r->cdi_devices.items[i].name));
    for (size_t i = 0; i < r->annotations.len; i++) {
        const struct json_pair *a = &r->annotations.items[i];

        parts_add(b, &b->annotations, a->key, a, sizeof(*a));
        for (const char *name = a->value; str_has_prefix(a->key, "cdi.k8s.io/") && *name; name += *name == ',') {
            parts_add_cdi(b, name, strcspn(name, ","));
            name += strcspn(name, ",");
        }
    }
}

static const void *parts_take(struct parts_builder *b, struct buf *list, size_t size, size_t *ret_len)
{
    const void *items = list->len ? arena_copy(b->arena, list->data, list->len) : NULL;

    *ret_len = list->len / size;
    buf_done(list);
    return items;
}

int pod_devices_of(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                   struct arena *arena, struct pod_device_parts *ret, struct err *err)
{
    struct parts_builder b = { arena, MAP_INIT, BUF_TEXT, BUF_TEXT, BUF_TEXT, BUF_TEXT, BUF_TEXT };
    const struct claimed_device *claimed = NULL;
    const size_t len = container_claimed_devices(d, pod, container, arena, &claimed);
    const struct allocation *a;
    int r = 0;

    for (size_t i = 0; r == 0 && (a = allocation_next(d, pod, container, &i));) {
        const struct json_bytes *bytes = &a->record->response;
        struct container_response response;

        if (protobuf_decode(&container_response_message, bytes->len ? bytes->data : (const void *)"", bytes->len, arena,
                            &response, err) < 0)
            r = err_wrap(err, "the Allocate response for %s", a->record->resource);
        else
            parts_add_response(&b, &response);
    }
    for (size_t i = 0; i < len; i++)
        for (size_t k = 0; k < claimed[i].device->cdi.len; k++)
            parts_add_cdi(&b, claimed[i].device->cdi.items[k], strlen(claimed[i].device->cdi.items[k]));
    ret->envs.items = parts_take(&b, &b.envs, sizeof(struct json_pair), &ret->envs.len);
    ret->annotations.items = parts_take(&b, &b.annotations, sizeof(struct json_pair), &ret->annotations.len);
    ret->mounts = parts_take(&b, &b.mounts, sizeof(*ret->mounts), &ret->mounts_len);
    ret->devices = parts_take(&b, &b.devices, sizeof(*ret->devices), &ret->devices_len);
    ret->cdi.items = parts_take(&b, &b.cdi, sizeof(*ret->cdi.items), &ret->cdi.len);
    map_done(&b.seen);
    return r == 0 && arena_failed(arena) ? err_set(err, -E2BIG, "the container has too many devices") : r;
}

/* ---- PreStartContainer ---- */

struct pre_start {
    struct list node;
    struct devices *d;
    const struct k8s_pod *pod;
    const struct k8s_container *container;
    size_t next; /* for allocation_next() */
    struct grpc_ask call;
    pod_done_fn done;
    void *user;
};

static void pre_start_free(struct pre_start *s)
{
    grpc_ask_cancel(&s->call);
    list_remove(&s->node);
    free(s);
}

/* Returns 1 if a call is in flight. Otherwise it frees s. */
static int pre_start_continue(struct pre_start *s, struct err *err)
{
    const struct allocation *a;
    int r = 0;

    while (r == 0 && (a = allocation_next(s->d, s->pod, s->container, &s->next))) {
        const struct endpoint *e = a->resource->endpoint;
        const struct device_ids ids = { { a->record->ids.items, a->record->ids.len } };

        if (!e && a->record->pre_start)
            r = err_set(err, -EAGAIN, "the plugin of %s requires PreStartContainer, and is not registered",
                        a->record->resource);
        else if (e && e->options.pre_start_required &&
                 (r = devices_call(s->d, &s->call, e->socket, &pre_start_rpc, &ids, err)) == 0)
            return 1;
    }
    pre_start_free(s);
    return r;
}

static void pre_start_on_response(struct grpc_ask *call, const struct grpc_status *status, const void *response)
{
    struct pre_start *s = container_of(call, struct pre_start, call);
    const struct pre_start caller = *s;
    struct err err = ERR_INIT;

    if (!response) {
        AUTO(free) char *text = grpc_status_text(status);
        (void)err_set(&err, -EIO, "device plugin PreStartContainer rpc failed with err: %s", text);
        pre_start_free(s);
    }
    if (!response || pre_start_continue(s, &err) <= 0)
        caller.done(caller.user, err.code ? &err : NULL);
}

int pod_devices_pre_start(struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                          pod_done_fn done, void *user, struct err *err)
{
    if (!d)
        return 0;
    struct pre_start *s = NEW(struct pre_start);
    *s = (struct pre_start){ .d = d, .pod = pod, .container = container, .done = done, .user = user };
    list_push_back(&d->pre_starts, &s->node);
    grpc_ask_init(&s->call, NULL, pre_start_on_response);
    return pre_start_continue(s, err);
}

void pre_starts_done(struct devices *d)
{
    struct pre_start *s;

    list_each(s, &d->pre_starts, struct pre_start, node)
        pre_start_free(s);
}

/* ---- allocatedResourcesStatus ---- */

/* Of too many devices, only the unhealthy ones are shown. */
static struct k8s_resource_status allocation_status(const struct allocation *a, struct arena *arena)
{
    const struct allocation_record *r = a->record;
    const struct endpoint *e = a->resource->endpoint;
    const size_t max = r->ids.len < STATUS_DEVICES_MAX ? r->ids.len : STATUS_DEVICES_MAX;
    struct k8s_resource_health *all = arena_alloc(arena, (max + 1) * sizeof(*all));
    size_t len = 0;

    for (size_t i = 0; all && r->allocated && i < r->ids.len && len < max; i++) {
        const struct plugin_device *device = e ? map_get(&e->inventory.by_id, r->ids.items[i]) : NULL;
        const bool healthy = device ? device_is_healthy(device) : !a->resource->was_listed;

        if (*r->ids.items[i] && (!healthy || r->ids.len == max))
            all[len++] = (struct k8s_resource_health){ r->ids.items[i], .health = healthy ? "Healthy" : "Unhealthy" };
    }
    return (struct k8s_resource_status){ r->resource, { all, len } };
}

/* Devices with the same CDI name are shown as one. */
static struct k8s_resource_status claim_status(const struct devices *d, const struct k8s_resource_claim *use,
                                               const struct claimed_device *claimed, size_t claimed_len,
                                               struct arena *arena)
{
    struct k8s_resource_health *all = arena_alloc(arena, (claimed_len + 1) * sizeof(*all));
    AUTO(map_done) struct map seen = MAP_INIT;
    size_t len = 0;

    for (size_t i = 0; all && i < claimed_len && len < STATUS_DEVICES_MAX; i++) {
        const struct claim_device *x = claimed[i].device;
        if (!str_eq(claimed[i].alias, use->name) || !claim_device_matches(x, use->request))
            continue;
        all[len] = dra_device_health(d, x);
        all[len].resource_id = x->cdi.len ? x->cdi.items[0]
                                          : arena_printf(arena, "%s/%s/%s", str_or(x->driver, ""), str_or(x->pool, ""),
                                                         str_or(x->device, ""));
        len += all[len].resource_id && !map_put(&seen, all[len].resource_id, all);
    }
    const char *request = str_or(use->request, "");
    return (struct k8s_resource_status){ arena_printf(arena, "claim:%s%s%s", use->name, *request ? "/" : "", request),
                                         { all, len } };
}

/* The result borrows from the records, which change only in callbacks of this component. */
const struct seen_devices *pod_devices_seen(const struct devices *d, const struct k8s_pod *pod, struct arena *arena)
{
    if (!d || map_len(&d->allocations) + map_len(&d->claims) == 0)
        return NULL;
    struct seen_devices *seen = arena_alloc(arena, (pod->spec.containers.len + 1) * sizeof(*seen));
    for (size_t n = 0; seen && n < pod->spec.containers.len; n++) {
        const struct k8s_container *c = &pod->spec.containers.items[n];
        const struct claimed_device *claimed = NULL;
        const size_t claimed_len = container_claimed_devices(d, pod, c, arena, &claimed);
        struct k8s_resource_status *all =
            arena_alloc(arena, (c->resources.limits.len + c->resources.claims.len + 1) * sizeof(*all));
        const struct allocation *a;
        size_t len = 0;

        for (size_t i = 0; all && (a = allocation_next(d, pod, c, &i)); len += all[len].resources.len > 0)
            all[len] = allocation_status(a, arena);
        for (size_t i = 0; all && i<c->resources.claims.len; i++, len += all[len].resources.len> 0)
            all[len] = claim_status(d, &c->resources.claims.items[i], claimed, claimed_len, arena);
        seen[n] = (struct seen_devices){ all, len };
    }
    return seen;
}
