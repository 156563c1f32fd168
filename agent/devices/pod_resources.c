/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_resources.c - tells others on this node which container has which devices: exporters of GPU metrics, Multus and
 * SR-IOV while a pod's network is made, feature discovery.
 */
#include <stdlib.h>

#include "base/file.h"
#include "base/http.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/containers.h"
#include "devices_private.h"

/* One entry for each device: so each has its own place in the machine's topology. */
static void list_devices(const struct devices *d, const struct grant *g, struct listed_devices *to, struct arena *arena)
{
    const struct resource *r = resource_find(d, g->resource);

    for (size_t i = 0; g->ids[i]; i++) {
        to[i] = (struct listed_devices){ .resource = g->resource,
                                         .ids = { arena_copy(arena, &g->ids[i], sizeof(g->ids[i])), 1 } };
        for (size_t n = 0; r && r->listed && n < r->listed->devices.len; n++)
            if (str_eq(r->listed->devices.items[n].id, g->ids[i]) && r->listed->devices.items[n].topology.nodes.len)
                to[i].topology = &r->listed->devices.items[n].topology;
    }
}

struct listing {
    const struct devices *d;
    struct arena *arena;
    struct listed_pod *pods;
    size_t len, cap;
    const struct listed_wanted *wanted; /* NULL: all */
};

/* One entry for each device, too. */
static void list_claims(const struct listing *l, const struct k8s_pod *pod, const struct k8s_container *spec,
                        struct listed_container *to)
{
    const struct had_device *had;
    size_t len = claims_of(l->d, pod, spec, l->arena, &had);
    struct listed_claim *claims = arena_alloc(l->arena, (len + 1) * sizeof(*claims));
    struct listed_claimed *devices = arena_alloc(l->arena, (len + 1) * sizeof(*devices));

    for (size_t i = 0; claims && devices && i < len; i++) {
        const struct claim_device *from = had[i].device;
        struct plugin_cdi_device *cdi = arena_alloc(l->arena, (from->cdi.len + 1) * sizeof(*cdi));
        for (size_t n = 0; cdi && n < from->cdi.len; n++)
            cdi[n].name = from->cdi.items[n];
        devices[i] = (struct listed_claimed){
            .cdi = { cdi, cdi ? from->cdi.len : 0 }, .driver = from->driver, .pool = from->pool, .device = from->device
        };
        claims[i] = (struct listed_claim){ had[i].claim->name, had[i].claim->namespace_, { &devices[i], 1 } };
        to->claims.len++;
    }
    to->claims.items = claims;
}

static struct listed_container list_container(const struct listing *l, const struct k8s_pod *pod,
                                              const struct k8s_container *spec)
{
    const char *name = spec->name;
    struct listed_container c = { .name = name };
    const struct grant *g;
    size_t len = 0;

    list_claims(l, pod, spec, &c);
    list_each(g, &l->d->grants, struct grant, node)
        if (str_eq(g->uid, pod->metadata.uid) && str_eq(g->container, name))
            len += strv_len(g->ids);
    struct listed_devices *devices = arena_alloc(l->arena, (len + 1) * sizeof(*devices));
    if (!devices)
        return c;
    c.devices.items = devices;
    list_each(g, &l->d->grants, struct grant, node)
        if (str_eq(g->uid, pod->metadata.uid) && str_eq(g->container, name)) {
            list_devices(l->d, g, devices + c.devices.len, l->arena);
            c.devices.len += strv_len(g->ids);
        }
    return c;
}

static void list_pod(void *to, const struct k8s_pod *pod)
{
    struct listing *l = to;
    struct listed_container *containers = arena_alloc(l->arena, (containers_len(pod) + 1) * sizeof(*containers));
    size_t len = 0;

    if (!containers || (l->wanted && (!str_eq(l->wanted->name, pod->metadata.name) ||
                                      !str_eq(l->wanted->namespace_, pod->metadata.namespace))))
        return;
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        if (c.kind == CONTAINER_SIDECAR || c.kind == CONTAINER_MAIN)
            containers[len++] = list_container(l, pod, c.spec);
    }
    l->pods = xgrow(l->pods, &l->cap, l->len + 1, sizeof(*l->pods));
    l->pods[l->len++] = (struct listed_pod){ .name = pod->metadata.name,
                                             .namespace_ = pod->metadata.namespace,
                                             .containers = { containers, len } };
}

static void lister_list(void *user, struct grpc_call *call, const void *request)
{
    struct devices *d = user;
    struct listing l = { .d = d, .arena = grpc_call_arena(call) };

    (void)request;
    d->opts.pods(d->opts.user, list_pod, &l);
    grpc_answer(call, &(struct listed_pods){ .pods = { l.pods, l.len } });
    free(l.pods);
}

static void lister_get(void *user, struct grpc_call *call, const void *request)
{
    struct devices *d = user;
    struct listing l = { .d = d, .arena = grpc_call_arena(call), .wanted = request };

    d->opts.pods(d->opts.user, list_pod, &l);
    if (l.len)
        grpc_answer(call, &(struct listed_one){ .pod = l.pods });
    else
        grpc_fail(call, GRPC_UNKNOWN, "pod %s in namespace %s not found", str_or(l.wanted->name, ""),
                  str_or(l.wanted->namespace_, ""));
    free(l.pods);
}

static void lister_allocatable(void *user, struct grpc_call *call, const void *request)
{
    struct devices *d = user;
    struct arena *arena = grpc_call_arena(call);
    struct resource *r;
    size_t len = 0;

    (void)request;
    list_each(r, &d->resources, struct resource, node)
        len += r->plugin && r->listed ? r->listed->devices.len : 0;
    struct listed_devices *items = arena_alloc(arena, (len + 1) * sizeof(*items));
    len = 0;
    list_each(r, &d->resources, struct resource, node)
        for (size_t i = 0; items && r->plugin && r->listed && i < r->listed->devices.len; i++) {
            const struct plugin_device *device = &r->listed->devices.items[i];
            if (device_is_healthy(device))
                items[len++] =
                    (struct listed_devices){ .resource = r->name,
                                             .ids = { &device->id, 1 },
                                             .topology = device->topology.nodes.len ? &device->topology : NULL };
        }
    grpc_answer(call, &(struct listed_allocatable){ .devices = { items, len } });
}

static const struct grpc_method lister[] = {
    { "/v1.PodResourcesLister/List", &protobuf_nothing_message, &listed_pods_message, lister_list },
    { "/v1.PodResourcesLister/Get", &listed_wanted_message, &listed_one_message, lister_get },
    { "/v1.PodResourcesLister/GetAllocatableResources", &protobuf_nothing_message, &listed_allocatable_message,
      lister_allocatable },
    /* The same with fewer fields, for exporters of some years ago. */
    { "/v1alpha1.PodResourcesLister/List", &protobuf_nothing_message, &listed_pods_message, lister_list },
};

int lister_serve(struct devices *d, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/pod-resources", d->root_dir);
    AUTO(free) char *path = xasprintf("%s/kubelet.sock", dir);
    const struct grpc_server_opts opts = { .methods = lister, .methods_len = ARRAY_LEN(lister), .user = d };

    if (path_mkdirs(dir, 0750, err) < 0)
        return err->code;
    return grpc_server_new(d->loop, &opts, -1, path, &d->lister, err);
}

/* ---- all of it ---- */

static int devices_open_sockets(struct write_retry *retry, struct err *err)
{
    struct devices *d = container_of(retry, struct devices, sockets);

    if (!d->registration && plugins_serve(d, err) < 0)
        return err->code;
    return lister_serve(d, err);
}

int devices_new(struct loop *loop, const struct devices_opts *opts, struct devices **ret, struct err *err)
{
    AUTO(devices_free) struct devices *d = NEW(struct devices);

    d->loop = loop;
    d->opts = *opts;
    d->root_dir = xstrdup(opts->root_dir);
    d->path = xstrdup(opts->path);
    d->node_name = xstrdup(opts->node_name);
    d->pool = grpc_pool_new(loop, "device plugins");
    list_init(&d->plugins);
    list_init(&d->resources);
    list_init(&d->grants);
    list_init(&d->asking);
    list_init(&d->works);
    list_init(&d->claims);
    drivers_begin(d);
    if (write_retry_start(&d->sockets, loop, "device plugin sockets", devices_open_sockets, err) < 0 ||
        grants_load(d, err) < 0)
        return err->code;
    *ret = TAKE_PTR(d);
    return 0;
}

struct devices *devices_free(struct devices *d)
{
    if (!d)
        return NULL;
    write_retry_stop(&d->sockets);
    grpc_server_free(d->lister);
    store_done(d);
    grants_done(d);
    drivers_done(d);
    plugins_done(d);
    http_pool_free(d->pool);
    free(d->root_dir);
    free(d->path);
    free(d->node_name);
    free(d);
    return NULL;
}
