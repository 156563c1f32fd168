/* SPDX-License-Identifier: Apache-2.0 */
/* container.c - a container's devices: its runtime configuration, PreStartContainer, and its status. */
#include <errno.h>

#include "devices_private.h"

static const struct grpc_rpc pre_start_rpc = { "/v1beta1.DevicePlugin/PreStartContainer", &device_ids_message,
                                               &protobuf_nothing_message, .timeout_ms = 30 * 1000 };
enum { STATUS_DEVICES_MAX = 1000 }; /* A Pod object has a limited size, and a device can be one MiB of a GPU. */

static bool container_uses_device(const struct k8s_pod *pod, const struct k8s_container *c, const char *alias,
                                  const struct claim_device *device)
{
    const struct k8s_pod_extended_resource_claim_status *e = pod->status.extended_resource_claim_status;

    if (alias) {
        for (size_t i = 0; i < c->resources.claims.len; i++)
            if (str_eq(c->resources.claims.items[i].name, alias) &&
                claim_device_matches(device, c->resources.claims.items[i].request))
                return true;
        return false;
    }
    if (!e)
        return false;
    for (size_t i = 0; i < e->request_mappings.len; i++)
        if (str_eq(e->request_mappings.items[i].container_name, c->name) &&
            claim_device_matches(device, e->request_mappings.items[i].request_name))
            return true;
    return false;
}

struct claim_record container_claim(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *c,
                                    const struct claim_ref *ref, struct arena *arena)
{
    const struct dra_claim_state *state = dra_claims_find(d, pod->metadata.namespace, ref->name, pod->metadata.uid);
    struct claim_record r = state ? *state->record : (struct claim_record){ .name = NULL };
    struct claim_device *used = arena_alloc(arena, (r.devices.len + 1) * sizeof(*used));
    size_t len = 0;

    if (!used) {
        r.devices.items = NULL;
        r.devices.len = 0;
        return r;
    }
    for (size_t i = 0; i < r.devices.len; i++)
        if (container_uses_device(pod, c, ref->alias, &r.devices.items[i]))
            used[len++] = r.devices.items[i];
    r.devices.items = used;
    r.devices.len = len;
    return r;
}

/* ---- the runtime configuration ---- */

/* If a key is set twice, the first value counts. The pod's own mounts come first, as in the kubelet. */
static bool is_first_use(struct map *seen, const char *kind, const char *key)
{
    AUTO(free) char *both = xasprintf("%s:%s", kind, key);

    return !map_put(seen, both, seen);
}

static void parts_convert(const struct container_response *r, const struct k8s_container *c, struct arena *arena,
                          struct pod_device_parts *to)
{
    struct json_pair *envs = arena_alloc(arena, (r->envs.len + 1) * sizeof(*envs));
    struct json_pair *annotations = arena_alloc(arena, (r->annotations.len + 1) * sizeof(*annotations));
    struct rt_mount *mounts = arena_alloc(arena, (r->mounts.len + 1) * sizeof(*mounts));
    struct rt_device *devices = arena_alloc(arena, (r->devices.len + 1) * sizeof(*devices));
    AUTO(map_done) struct map seen = MAP_INIT;

    *to = (struct pod_device_parts){ { envs, 0 }, { annotations, 0 }, .mounts = mounts, .devices = devices };
    if (!envs || !annotations || !mounts || !devices) /* The caller checks the arena. */
        return;
    for (size_t i = 0; i < r->envs.len; i++) {
        if (!*r->envs.items[i].key)
            continue;
        if (is_first_use(&seen, "env", r->envs.items[i].key))
            envs[to->envs.len++] = r->envs.items[i];
    }
    for (size_t i = 0; i < r->annotations.len; i++)
        if (is_first_use(&seen, "annotation", r->annotations.items[i].key))
            annotations[to->annotations.len++] = r->annotations.items[i];
    for (size_t i = 0; i < c->volume_mounts.len; i++)
        (void)is_first_use(&seen, "mount", str_or(c->volume_mounts.items[i].mount_path, ""));
    for (size_t i = 0; i < r->mounts.len; i++) {
        const struct plugin_mount *m = &r->mounts.items[i];

        if (is_first_use(&seen, "mount", m->container_path))
            mounts[to->mounts_len++] = (struct rt_mount){ m->container_path, m->host_path, .readonly = m->read_only };
    }
    for (size_t i = 0; i < r->devices.len; i++) {
        const struct device_spec *s = &r->devices.items[i];
        const char *path = str_or(s->container_path, s->host_path);

        if (is_first_use(&seen, "device", path))
            devices[to->devices_len++] =
                (struct rt_device){ .container_path = path, .host_path = s->host_path, .permissions = s->permissions };
    }
}

static void cdi_names_add(struct map *names, const char *comma_separated)
{
    AUTO(strv_free) char **all = strv_split(comma_separated, ',');

    for (char **name = all; *name; name++)
        if (**name)
            (void)map_put(names, *name, names);
}

/* The concatenation of protobuf messages is a message with the entries of all of them. */
int pod_devices_of(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                   struct arena *arena, struct pod_device_parts *ret, struct err *err)
{
    AUTO(buf_done) struct buf responses = BUF_TEXT;
    AUTO(map_done) struct map cdi = MAP_INIT;
    struct container_response all;
    const struct allocation *a;
    struct claim_ref ref;

    for (size_t i = 0; (a = allocation_next(d, pod, container, &i));)
        buf_add(&responses, a->record->response.data, a->record->response.len);
    if (protobuf_decode(&container_response_message, buf_str(&responses), responses.len, arena, &all, err) < 0)
        return err_wrap(err, "the responses of the device plugins");
    parts_convert(&all, container, arena, ret);
    for (size_t i = 0; i < all.cdi_devices.len; i++)
        cdi_names_add(&cdi, all.cdi_devices.items[i].name);
    for (size_t i = 0; i < all.annotations.len; i++)
        if (str_has_prefix(all.annotations.items[i].key, "cdi.k8s.io/"))
            cdi_names_add(&cdi, all.annotations.items[i].value);
    if (d) {
        for (size_t i = 0; claim_ref_at(pod, i, &ref); i++) {
            const struct claim_record r = container_claim(d, pod, container, &ref, arena);

            for (size_t n = 0; n < r.devices.len; n++)
                for (size_t k = 0; k < r.devices.items[n].cdi.len; k++)
                    cdi_names_add(&cdi, r.devices.items[n].cdi.items[k]);
        }
    }
    const char **names = arena_alloc(arena, (map_len(&cdi) + 1) * sizeof(*names)), *name;
    if (!names)
        return err_set(err, -E2BIG, "the container has too many devices");
    for (size_t i = 0; map_next(&cdi, &i, &name, NULL);)
        names[ret->cdi.len++] = arena_strdup(arena, name);
    ret->cdi.items = names;
    return arena_failed(arena) ? err_set(err, -E2BIG, "the container has too many devices") : 0;
}

/* ---- PreStartContainer ---- */

static void pre_start_on_response(struct grpc_client_call *call, const struct grpc_status *status,
                                  const void *response);

/* Returns 1 if a call is in flight. */
static int pre_start_continue(struct devices *d, struct pre_start s, struct err *err)
{
    for (struct allocation *a; (a = allocation_next(d, s.pod, s.container, &s.next));) {
        const struct endpoint *e = a->resource->endpoint;
        const struct device_ids ids = { { a->record->ids.items, a->record->ids.len } };

        if (!a->record->allocated || a->pre_start.pod)
            return err_set(err, -EAGAIN, "the devices of %s are not ready", a->record->resource);
        if (!e && a->record->pre_start)
            return err_set(err, -EAGAIN, "the plugin of %s requires PreStartContainer, and is not registered",
                           a->record->resource);
        if (e && e->options.pre_start_required) {
            a->pre_start = s;
            devices_call(d, &a->call, e->socket, &pre_start_rpc, &ids, pre_start_on_response);
            return 1;
        }
    }
    return 0;
}

static void pre_start_on_response(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct allocation *a = container_of(call, struct allocation, call);
    const struct pre_start s = a->pre_start;
    AUTO(free) char *text = grpc_status_text(status);
    struct err err = ERR_INIT;

    a->pre_start.pod = NULL;
    pass_schedule(&a->d->pass);
    const int r = response ? pre_start_continue(a->d, s, &err)
                           : err_set(&err, -EIO, "device plugin PreStartContainer rpc failed with err: %s", text);
    if (r <= 0)
        s.done(s.user, r < 0 ? &err : NULL);
}

int pod_devices_pre_start(struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                          pod_done_fn done, void *user, struct err *err)
{
    return pre_start_continue(d, (struct pre_start){ pod, container, 0, done, user }, err);
}

/* ---- allocatedResourcesStatus ---- */

/* Of too many devices, only the unhealthy ones are shown. A restart of the agent alone changes no health. */
static struct k8s_resource_status allocation_status(const struct allocation *a, struct arena *arena)
{
    const struct allocation_record *r = a->record;
    const struct endpoint *e = a->resource->endpoint;
    const size_t max = r->ids.len < STATUS_DEVICES_MAX ? r->ids.len : STATUS_DEVICES_MAX;
    struct k8s_resource_health *all = arena_alloc(arena, (max + 1) * sizeof(*all));
    size_t len = 0;

    if (!all || !r->allocated)
        return (struct k8s_resource_status){ r->resource, { all, 0 } };
    for (size_t i = 0; i < r->ids.len && len < max; i++) {
        const struct plugin_device *device = e ? map_get(&e->inventory.by_id, r->ids.items[i]) : NULL;
        const bool unhealthy = e && !(device && device_is_healthy(device));
        const char *health = "Unknown";

        if (unhealthy)
            health = "Unhealthy";
        else if (e || !a->resource->capacity)
            health = "Healthy";
        if (*r->ids.items[i] && (unhealthy || r->ids.len == max))
            all[len++] = (struct k8s_resource_health){ r->ids.items[i], .health = health };
    }
    return (struct k8s_resource_status){ r->resource, { all, len } };
}

/* Devices with the same CDI name are shown as one. */
static struct k8s_resource_status claim_status(const struct devices *d, const struct k8s_resource_claim *use,
                                               const struct claim_record *r, struct arena *arena)
{
    struct k8s_resource_health *all = arena_alloc(arena, (r->devices.len + 1) * sizeof(*all));
    AUTO(map_done) struct map seen = MAP_INIT;
    size_t len = 0;

    if (!all)
        return (struct k8s_resource_status){ .name = NULL };
    for (size_t i = 0; i < r->devices.len && len < STATUS_DEVICES_MAX; i++) {
        const struct claim_device *x = &r->devices.items[i];
        if (!claim_device_matches(x, use->request))
            continue;
        all[len] = dra_device_health(d, x);
        all[len].resource_id = x->cdi.len ? x->cdi.items[0]
                                          : arena_printf(arena, "%s/%s/%s", str_or(x->driver, ""), str_or(x->pool, ""),
                                                         str_or(x->device, ""));
        if (!all[len].resource_id)
            continue;
        const bool is_duplicate = map_put(&seen, all[len].resource_id, all);
        if (!is_duplicate)
            len++;
    }
    const char *request = str_or(use->request, "");
    return (struct k8s_resource_status){ arena_printf(arena, "claim:%s%s%s", use->name, *request ? "/" : "", request),
                                         { all, len } };
}

static struct observed_devices container_devices_status(const struct devices *d, const struct k8s_pod *pod,
                                                        const struct k8s_container *c, struct arena *arena)
{
    const size_t max = c->resources.limits.len + c->resources.claims.len;
    struct k8s_resource_status *all = arena_alloc(arena, (max + 1) * sizeof(*all));
    const struct allocation *a;
    struct claim_ref ref;
    size_t len = 0;

    if (!all)
        return (struct observed_devices){ NULL, 0 };
    for (size_t i = 0; (a = allocation_next(d, pod, c, &i));) {
        all[len] = allocation_status(a, arena);
        if (all[len].resources.len > 0)
            len++;
    }
    for (size_t i = 0; claim_ref_at(pod, i, &ref); i++) {
        const struct claim_record r = container_claim(d, pod, c, &ref, arena);

        for (size_t k = 0; k < c->resources.claims.len && len < max; k++)
            if (str_eq(ref.alias, c->resources.claims.items[k].name)) {
                all[len] = claim_status(d, &c->resources.claims.items[k], &r, arena);
                if (all[len].resources.len > 0)
                    len++;
            }
    }
    return (struct observed_devices){ all, len };
}

/* The result borrows from the records, which change only in callbacks of this component. */
const struct observed_devices *pod_devices_seen(const struct devices *d, const struct k8s_pod *pod, struct arena *arena)
{
    if (!d || map_len(&d->allocations) + map_len(&d->claims) == 0)
        return NULL;
    struct observed_devices *seen = arena_alloc(arena, (pod->spec.containers.len + 1) * sizeof(*seen));
    if (!seen)
        return NULL;
    for (size_t i = 0; i < pod->spec.containers.len; i++)
        seen[i] = container_devices_status(d, pod, &pod->spec.containers.items[i], arena);
    return seen;
}
