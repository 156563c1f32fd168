/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grants.c - which container has which devices.
 *
 * A grant reserves its devices before the plugin is asked for them, so pods can ask side by side, and is on the disk
 * before the pod counts as admitted. After a reboot a pod keeps its devices, but waits until their plugin is back and
 * has prepared them again: a kubelet fails such pods.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/containers.h"
#include "devices_private.h"
#include "k8s/quantity.h"

enum { PRE_START_MS = 30 * 1000 };

/* ---- grants ---- */

struct grant *grant_add(struct devices *d, const char *uid, const char *container, const char *resource)
{
    struct grant *g = NEW(struct grant);

    *g = (struct grant){ .uid = xstrdup(uid), .container = xstrdup(container), .resource = xstrdup(resource) };
    buf_init(&g->said, SIZE_MAX);
    list_push_back(&d->grants, &g->node);
    return g;
}

static void grant_free(struct grant *g)
{
    list_remove(&g->node);
    free(g->uid);
    free(g->container);
    free(g->resource);
    strv_free(g->ids);
    buf_done(&g->said);
    free(g);
}

/* ---- pods that ask ---- */

struct asking {
    struct list node;
    struct devices *d;
    char *uid;
    struct grant *grant; /* that is being made; NULL: it was refused */
    struct grpc_ask call;
    uint64_t saved_by; /* all is well when this change is on the disk; 0: the plugin has not answered yet */
    char *why;         /* it was refused */
};

static struct grant *grant_find(const struct devices *d, const char *uid, const char *container, const char *resource)
{
    struct grant *g;

    list_each(g, &d->grants, struct grant, node)
        if (str_eq(g->uid, uid) && str_eq(g->container, container) && str_eq(g->resource, resource))
            return g;
    return NULL;
}

static struct asking *asking_find(const struct devices *d, const char *uid)
{
    struct asking *a;

    list_each(a, &d->asking, struct asking, node)
        if (str_eq(a->uid, uid))
            return a;
    return NULL;
}

static void asking_free(struct asking *a)
{
    grpc_ask_cancel(&a->call);
    list_remove(&a->node);
    free(a->uid);
    free(a->why);
    free(a);
}

/* An init container's devices are free for those that come after it in the same pod. */
static bool is_free(const struct devices *d, const struct grant *for_whom, const char *id)
{
    const struct grant *g;

    list_each(g, &d->grants, struct grant, node)
        if (g != for_whom && str_eq(g->resource, for_whom->resource) && strv_has(g->ids, id) &&
            !(g->passes_on && str_eq(g->uid, for_whom->uid)))
            return false;
    return true;
}

static bool is_passed_on(const struct devices *d, const struct grant *for_whom, const char *id)
{
    const struct grant *g;

    list_each(g, &d->grants, struct grant, node)
        if (g->passes_on && str_eq(g->uid, for_whom->uid) && str_eq(g->resource, for_whom->resource) &&
            strv_has(g->ids, id))
            return true;
    return false;
}

/* Healthy devices that nobody else has. Caller owns. */
static char **free_devices(const struct devices *d, const struct grant *for_whom, const struct resource *r)
{
    char **free_ones = strv_new();

    for (size_t i = 0; r->listed && i < r->listed->devices.len; i++)
        if (device_is_healthy(&r->listed->devices.items[i]) && is_free(d, for_whom, r->listed->devices.items[i].id))
            strv_push(&free_ones, r->listed->devices.items[i].id);
    return free_ones;
}

static void refuse(struct asking *a, char *why)
{
    a->why = why;
    a->grant = NULL;
    devices_wake(a->d, a->uid);
}

static void on_allocated(struct grpc_ask *call, const struct grpc_status *status, const void *response)
{
    struct asking *a = container_of(call, struct asking, call);
    const struct plugin_allocate_response *r = response;

    if (!r) {
        refuse(a, grpc_status_text(status));
        return;
    }
    if (r->containers.len == 0) {
        refuse(a, xasprintf("no containers return in allocation response"));
        return;
    }
    protobuf_encode(&plugin_allocated_message, &r->containers.items[0], &a->grant->said);
    a->grant->made = true;
    a->saved_by = devices_save(a->d);
}

void grants_on_saved(struct devices *d)
{
    struct asking *a;

    list_each(a, &d->asking, struct asking, node)
        if (a->saved_by && a->saved_by <= d->saved) {
            AUTO(free) char *uid = xstrdup(a->uid);
            asking_free(a);
            devices_wake(d, uid);
        }
}

static void devices_allocate(struct asking *a, const struct device_plugin *p)
{
    const struct plugin_ids ids = { .ids = { (const char *const *)a->grant->ids, strv_len(a->grant->ids) } };
    const struct plugin_containers_ids request = { .containers = { &ids, 1 } };
    const struct grpc_request allocate = { .socket = p->socket,
                                           .method = "/v1beta1.DevicePlugin/Allocate",
                                           .type = &plugin_containers_ids_message,
                                           .response_type = &plugin_allocate_response_message,
                                           .message = &request };
    struct err err = ERR_INIT;

    effect("Allocate");
    grpc_ask_init(&a->call, NULL, on_allocated);
    if (grpc_ask_start(&a->call, a->d->pool, &allocate, &err) < 0)
        refuse(a, xstrdup(err.msg));
}

/* The plugin's wish is a hint: what it names and is not free is left out, what is missing is filled up. */
static void choose(struct grant *g, char *const *available, size_t wanted, const struct plugin_ids *preferred)
{
    g->ids = strv_free(g->ids);
    g->ids = strv_new();
    for (size_t i = 0; preferred && i < preferred->ids.len && strv_len(g->ids) < wanted; i++)
        if (strv_has(available, preferred->ids.items[i]) && !strv_has(g->ids, preferred->ids.items[i]))
            strv_push(&g->ids, preferred->ids.items[i]);
    for (; *available && strv_len(g->ids) < wanted; available++)
        if (!strv_has(g->ids, *available))
            strv_push(&g->ids, *available);
}

static void on_preferred(struct grpc_ask *call, const struct grpc_status *status, const void *response)
{
    struct asking *a = container_of(call, struct asking, call);
    const struct plugin_containers_ids *r = response;
    const struct resource *resource = resource_find(a->d, a->grant->resource);
    size_t wanted = strv_len(a->grant->ids);
    /* Others may have taken some since, and the plugin may have gone: what was reserved holds. */
    AUTO(strv_free) char **available = free_devices(a->d, a->grant, resource);

    (void)status;
    if (r && r->containers.len && strv_len(available) >= wanted)
        choose(a->grant, available, wanted, &r->containers.items[0]);
    if (resource->plugin)
        devices_allocate(a, resource->plugin);
    else
        refuse(a, xasprintf("no healthy devices present; cannot allocate unhealthy devices %s", resource->name));
}

static void ask_preferred(struct asking *a, const struct device_plugin *p, char *const *available,
                          char *const *passed_on)
{
    const struct plugin_wish wish = { .available = { (const char *const *)available, strv_len(available) },
                                      .must_include = { (const char *const *)passed_on, strv_len(passed_on) },
                                      .size = (int32_t)strv_len(a->grant->ids) };
    const struct plugin_preferred_request request = { .containers = { &wish, 1 } };
    const struct grpc_request preferred = { .socket = p->socket,
                                            .method = "/v1beta1.DevicePlugin/GetPreferredAllocation",
                                            .type = &plugin_preferred_request_message,
                                            .response_type = &plugin_containers_ids_message,
                                            .message = &request };

    effect("GetPreferredAllocation");
    grpc_ask_init(&a->call, NULL, on_preferred);
    if (grpc_ask_start(&a->call, a->d->pool, &preferred, NULL) < 0)
        devices_allocate(a, p);
}

/* Begins to ask for the devices of one container; NULL: it has begun, else why it cannot. */
static char *ask_for(struct devices *d, struct grant *g, const struct resource *r, size_t wanted)
{
    AUTO(strv_free) char **available = free_devices(d, g, r);
    AUTO(strv_free) char **passed_on = strv_new();
    size_t healthy = 0, kept = 0;

    for (size_t i = 0; i < r->listed->devices.len; i++) {
        const struct plugin_device *device = &r->listed->devices.items[i];
        if (!device_is_healthy(device))
            continue;
        healthy++;
        kept += strv_has(g->ids, device->id);
        if (is_passed_on(d, g, device->id) && strv_len(passed_on) < wanted)
            strv_push(&passed_on, device->id);
    }
    if (!healthy)
        return xasprintf("no healthy devices present; cannot allocate unhealthy devices %s", r->name);
    if (strv_len(available) < wanted)
        return xasprintf("requested number of devices unavailable for %s. Requested: %zu, Available: %zu", r->name,
                         wanted, strv_len(available));

    struct asking *a = NEW(struct asking);
    const struct plugin_ids first = { .ids = { (const char *const *)passed_on, strv_len(passed_on) } };
    bool same = kept == wanted && strv_len(g->ids) == wanted; /* those that it had before the reboot */
    *a = (struct asking){ .d = d, .uid = xstrdup(g->uid), .grant = g };
    list_push_back(&d->asking, &a->node);
    if (!same)
        choose(g, available, wanted, &first);
    if (!same && r->plugin->options.get_preferred_allocation_available)
        ask_preferred(a, r->plugin, available, passed_on);
    else
        devices_allocate(a, r->plugin);
    return NULL;
}

/* One container's devices of one kind. */
static enum devices_answer ask_one(struct devices *d, const struct k8s_pod *pod, const struct container_ref *c,
                                   const struct k8s_resource *limit, struct arena *arena, const char **why)
{
    const struct resource *r = resource_find(d, limit->name);
    struct grant *g = grant_find(d, pod->metadata.uid, c->spec->name, limit->name);
    int64_t wanted = k8s_quantity_value(&limit->quantity);

    if (wanted <= 0 || (g && g->made) || (!g && (!r || (!r->plugin && clock_boot_ms() >= r->gone_boot_ms))))
        return DEVICES_GRANTED; /* what no plugin brings is somebody's own count */
    if (!r || !r->plugin || !r->listed) {
        *why = arena_printf(arena, "the plugin of %s has not registered yet", limit->name);
        return DEVICES_AWAITED;
    }
    if (!g) {
        g = grant_add(d, pod->metadata.uid, c->spec->name, limit->name);
        g->passes_on = c->kind == CONTAINER_INIT;
    }
    AUTO(free) char *refusal = ask_for(d, g, r, (size_t)wanted);
    if (!refusal)
        return DEVICES_AWAITED;
    *why = arena_printf(arena, "Allocate failed due to %s, which is unexpected", refusal);
    return DEVICES_REFUSED;
}

enum devices_answer pod_devices_ask(struct devices *d, const struct k8s_pod *pod, struct arena *arena, const char **why)
{
    struct asking *a = d ? asking_find(d, pod->metadata.uid) : NULL;

    if (!d && pod->spec.resource_claims.len) {
        *why = "there is no cluster that allocates resource claims";
        return DEVICES_AWAITED;
    }
    if (!d)
        return DEVICES_GRANTED;
    if (a && !a->why)
        return DEVICES_AWAITED;
    if (a) {
        *why = arena_printf(arena, "Allocate failed due to %s, which is unexpected", a->why);
        pod_devices_release(d, pod->metadata.uid);
        return DEVICES_REFUSED;
    }
    for (size_t i = 0; i < containers_len(pod); i++) {
        struct container_ref c = containers_at(pod, i);
        const struct k8s_resource_list *limits = &c.spec->resources.limits;
        for (size_t n = 0; n < limits->len; n++) {
            bool of_plugin = strchr(limits->items[n].name, '/') &&
                             !claims_serve(pod, c.spec->name, limits->items[n].name);
            enum devices_answer answer = of_plugin ? ask_one(d, pod, &c, &limits->items[n], arena, why)
                                                   : DEVICES_GRANTED;
            if (answer == DEVICES_REFUSED)
                pod_devices_release(d, pod->metadata.uid);
            if (answer != DEVICES_GRANTED)
                return answer;
        }
    }
    return claims_ask(d, pod, arena, why);
}

void pod_devices_release(struct devices *d, const char *uid)
{
    struct asking *a = d ? asking_find(d, uid) : NULL;
    struct grant *g, *next;
    bool had = false;

    if (a)
        asking_free(a);
    for (g = d ? list_first(&d->grants, struct grant, node) : NULL; g; g = next) {
        next = g->node.next == &d->grants ? NULL : list_entry(g->node.next, struct grant, node);
        if (!str_eq(g->uid, uid))
            continue;
        grant_free(g);
        had = true;
    }
    if (had)
        devices_save(d);
    if (d)
        claims_release(d, uid);
}

void pod_devices_keep(struct devices *d, bool (*is_known)(void *user, const char *uid), void *user)
{
    AUTO(strv_free) char **gone = strv_new();
    struct grant *g;
    struct claim *c;

    if (!d)
        return;
    list_each(g, &d->grants, struct grant, node)
        if (!is_known(user, g->uid) && !strv_has(gone, g->uid))
            strv_push(&gone, g->uid);
    list_each(c, &d->claims, struct claim, node) {
        for (char **uid = c->pods; *uid; uid++)
            if (!is_known(user, *uid) && !strv_has(gone, *uid))
                strv_push(&gone, *uid);
        if (!c->pods[0]) /* it was being taken back */
            loop_timer_start(&c->again, 0);
    }
    for (char **uid = gone; *uid; uid++)
        pod_devices_release(d, *uid);
}

void pod_devices_listen(struct devices *d, pod_devices_fn fn, void *user)
{
    if (d) {
        d->fn = fn;
        d->fn_user = user;
    }
}

void devices_wake(struct devices *d, const char *uid)
{
    if (d->fn)
        d->fn(d->fn_user, uid);
}

void grants_done(struct devices *d)
{
    struct claim *c;
    struct asking *a;
    struct grant *g;

    while ((c = list_first(&d->claims, struct claim, node)))
        claim_free(c);
    while ((a = list_first(&d->asking, struct asking, node)))
        asking_free(a);
    while ((g = list_first(&d->grants, struct grant, node)))
        grant_free(g);
}

/* ---- what a container gets ---- */

static void merge_pairs(struct json_map *to, const struct json_map *from, struct arena *arena)
{
    struct json_pair *items = array_join(arena, to->items, to->len, NULL, from->len, sizeof(*items));

    if (!items)
        return;
    to->items = items;
    for (size_t i = 0; i < from->len; i++)
        if (!json_map_get(to, from->items[i].key)) /* the first one counts */
            items[to->len++] = from->items[i];
}

static int add_answer(const struct grant *g, struct arena *arena, struct pod_device_parts *ret, struct err *err)
{
    struct plugin_allocated *said = ARENA_NEW(arena, struct plugin_allocated);

    if (!said || protobuf_decode(&plugin_allocated_message, g->said.data, g->said.len, arena, said, err) < 0)
        return err_wrap(err, "devices %s", g->resource);
    struct rt_mount *mounts = array_join(arena, ret->mounts, ret->mounts_len, NULL, said->mounts.len, sizeof(*mounts));
    struct rt_device *devices =
        array_join(arena, ret->devices, ret->devices_len, NULL, said->devices.len, sizeof(*devices));
    const char **cdi = array_join(arena, ret->cdi.items, ret->cdi.len, NULL, said->cdi_devices.len, sizeof(*cdi));
    if (!mounts || !devices || !cdi)
        return err_set(err, -E2BIG, "devices %s: the plugin's answer is too large", g->resource);
    for (size_t i = 0; i < said->mounts.len; i++)
        mounts[ret->mounts_len++] = (struct rt_mount){ .container_path = said->mounts.items[i].container_path,
                                                       .host_path = said->mounts.items[i].host_path,
                                                       .readonly = said->mounts.items[i].read_only };
    for (size_t i = 0; i < said->devices.len; i++)
        devices[ret->devices_len++] = (struct rt_device){ .container_path = said->devices.items[i].container_path,
                                                          .host_path = said->devices.items[i].host_path,
                                                          .permissions = said->devices.items[i].permissions };
    for (size_t i = 0; i < said->cdi_devices.len; i++)
        cdi[ret->cdi.len++] = said->cdi_devices.items[i].name;
    ret->mounts = mounts;
    ret->devices = devices;
    ret->cdi.items = cdi;
    merge_pairs(&ret->envs, &said->envs, arena);
    merge_pairs(&ret->annotations, &said->annotations, arena);
    return 0;
}

int pod_devices_of(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                   struct arena *arena, struct pod_device_parts *ret, struct err *err)
{
    const struct grant *g;

    *ret = (struct pod_device_parts){ .mounts = NULL };
    if (!d)
        return 0;
    list_each(g, &d->grants, struct grant, node)
        if (str_eq(g->uid, pod->metadata.uid) && str_eq(g->container, container->name) &&
            add_answer(g, arena, ret, err) < 0)
            return err->code;
    const struct had_device *had;
    size_t len = claims_of(d, pod, container, arena, &had);
    for (size_t i = 0; i < len; i++) {
        ret->cdi.items = array_join(arena, ret->cdi.items, ret->cdi.len, had[i].device->cdi.items,
                                    had[i].device->cdi.len, sizeof(*ret->cdi.items));
        ret->cdi.len += had[i].device->cdi.len;
    }
    return arena_failed(arena) ? err_set(err, -E2BIG, "devices: there are too many") : 0;
}

/* ---- before a container starts ---- */

struct start {
    struct devices *d;
    struct grpc_ask call;
    char *uid, *container;
    char **asked; /* resources */
    pod_done_fn done;
    void *user;
};

static bool ask_to_start(struct start *s, struct err *err);

static void devices_start_end(struct start *s, const struct err *err)
{
    s->done(s->user, err);
    free(s->uid);
    free(s->container);
    strv_free(s->asked);
    free(s);
}

static void on_start(struct grpc_ask *call, const struct grpc_status *status, const void *response)
{
    struct start *s = container_of(call, struct start, call);
    AUTO(free) char *text = response ? NULL : grpc_status_text(status);
    struct err err = ERR_INIT;

    if (text)
        (void)err_set(&err, -EIO, "device plugin PreStartContainer rpc failed with err: %s", text);
    if (text || !ask_to_start(s, &err))
        devices_start_end(s, err.code ? &err : NULL);
}

/* The next plugin that wants to know; false: there is none, or it cannot be asked (err). */
static bool ask_to_start(struct start *s, struct err *err)
{
    const struct grant *g;

    list_each(g, &s->d->grants, struct grant, node) {
        const struct resource *r = resource_find(s->d, g->resource);
        if (!str_eq(g->uid, s->uid) || !str_eq(g->container, s->container) || strv_has(s->asked, g->resource) || !r ||
            !r->plugin || !r->plugin->options.pre_start_required)
            continue;
        const struct plugin_ids ids = { .ids = { (const char *const *)g->ids, strv_len(g->ids) } };
        const struct grpc_request request = { .socket = r->plugin->socket,
                                              .method = "/v1beta1.DevicePlugin/PreStartContainer",
                                              .type = &plugin_ids_message,
                                              .response_type = &protobuf_nothing_message,
                                              .message = &ids,
                                              .timeout_ms = PRE_START_MS };
        strv_push(&s->asked, g->resource);
        effect("PreStartContainer");
        grpc_ask_init(&s->call, NULL, on_start);
        return grpc_ask_start(&s->call, s->d->pool, &request, err) == 0;
    }
    return false;
}

bool pod_devices_start(struct devices *d, const char *uid, const char *container, pod_done_fn done, void *user)
{
    struct start *s;

    if (!d || list_empty(&d->grants))
        return false;
    s = NEW(struct start);
    *s = (struct start){ .d = d, .uid = xstrdup(uid), .container = xstrdup(container), .done = done, .user = user };
    s->asked = strv_new();
    if (ask_to_start(s, NULL))
        return true;
    free(s->uid);
    free(s->container);
    strv_free(s->asked);
    free(s);
    return false;
}
