/* SPDX-License-Identifier: Apache-2.0 */
/* plugins.c - describes containers to NRI plugins, and sends their events. */
#include "container/plugins.h"

#include "base/str.h"
#include "bundle/config.h"
#include "container_private.h"
#include "nri/adjustment.h"
#include "sandbox/plugins.h"

#define SPIN_ANNOTATION "dev.oarsman.wasm.application" /* The backend has resolved its variables and files. */

int container_read_spec(const struct container *c, struct arena *a, struct oci_config *ret_config,
                        struct nri_container *ret, struct err *err)
{
    const int r = bundle_config_read(c->object.dir, a, ret_config, err);

    return r < 0 ? r : nri_spec_read(ret_config, a, ret, err);
}

static void describe_annotations(const struct rt_container *v, struct nri_event *e)
{
    const struct json_map spec = e->container->annotations;
    struct json_pair *items =
        array_join(e->arena, v->annotations.items, v->annotations.len, NULL, spec.len, sizeof(*items));
    struct json_map all = { items, v->annotations.len };

    for (size_t i = 0; i < spec.len; i++)
        if (!nri_annotation_is_reserved(spec.items[i].key) && !json_map_get(&v->annotations, spec.items[i].key))
            items[all.len++] = spec.items[i];
    json_map_set(&all, NRI_CRI_ANNOTATION "container-name", v->name, e->arena);
    json_map_set(&all, NRI_CRI_ANNOTATION "image-name", v->image, e->arena);
    nri_annotate_like_containerd(&all, e->pod, "container", e->arena);
    e->container->annotations = all;
}

static void describe_status(const struct container *c, struct nri_event *e)
{
    static const int32_t states[RT_CONTAINER_STATE_NR] = { NRI_STATE_UNKNOWN, NRI_STATE_CREATED, NRI_STATE_RUNNING,
                                                           NRI_STATE_STOPPED };
    const struct rt_container shown = container_show(c), *v = json_dup(&rt_container_type, &shown, e->arena);
    struct nri_container *to = e->container;

    to->id = v->id;
    to->pod_id = v->sandbox_id;
    to->name = v->name;
    to->state = states[v->state];
    to->labels = v->labels;
    to->pid = (uint32_t)(e->type == NRI_STOP_CONTAINER ? c->record.pid : v->pid);
    to->created_wall_ns = c->record.made ? v->created_wall_ns : 0;
    to->started_wall_ns = v->started_wall_ns;
    to->finished_wall_ns = v->finished_wall_ns;
    to->exit_code = v->exit_code;
    to->reason = v->reason;
    to->image = (struct nri_image){ v->image, v->image_id };
    describe_annotations(v, e);
}

static void describe_request(const struct container *c, struct arena *a, struct nri_container *to)
{
    const struct container_record *r = &c->record;
    const struct nri_resources own = nri_resources_from(&r->resources, a), overrides = container_overrides(c, a);
    struct nri_security_profile profile = { NRI_PROFILE_UNCONFINED, arena_strdup(a, r->seccomp_path) };

    if (r->seccomp_path)
        profile.type = NRI_PROFILE_LOCALHOST;
    else if (r->seccomp_default)
        profile.type = NRI_PROFILE_RUNTIME_DEFAULT;
    nri_resources_overlay(&to->linux_.resources, &own, a);
    nri_resources_overlay(&to->linux_.resources, &overrides, a);
    to->linux_.seccomp_profile = arena_copy(a, &profile, sizeof(profile));
    for (size_t i = 0; i < r->cdi_devices.len; i++)
        NRI_APPEND(a, to->cdi_devices, &(struct nri_string){ arena_strdup(a, r->cdi_devices.items[i]) }, 1);
}

int container_fill_event(const struct container *c, struct nri_event *e, struct err *err)
{
    const enum rt_runtime_kind runtime = container_method(c)->runtime;
    struct nri_pod *pod = rt_sandboxes_nri_pod(c->s->sandboxes, c->record.sandbox_id, e->arena);
    struct oci_config config;

    if (!pod) {
        pod = ARENA_NEW(e->arena, struct nri_pod);
        pod->id = arena_strdup(e->arena, c->record.sandbox_id);
    }
    e->pod = pod;
    e->container = ARENA_NEW(e->arena, struct nri_container);
    const int r = container_read_spec(c, e->arena, &config, e->container, err);
    if (runtime == RT_RUNTIME_WASM)
        e->target = json_map_get(&e->container->annotations, SPIN_ANNOTATION) ? NRI_TARGET_SPIN : NRI_TARGET_WASM;
    else
        e->target = runtime == RT_RUNTIME_OARSMAN_RUN ? NRI_TARGET_OARSMAN_RUN : NRI_TARGET_OCI;
    describe_status(c, e);
    describe_request(c, e->arena, e->container);
    return r;
}

/* ---- events ---- */

/* An incomplete event is better than none. */
static struct nri_event container_event(const struct container *c, enum nri_event_type type, struct arena *arena)
{
    struct nri_event event = { .type = type, .arena = arena };

    (void)container_fill_event(c, &event, &(struct err)ERR_INIT);
    return event;
}

static void container_send_event(const struct container *c, enum nri_event_type type)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct nri_event event = container_event(c, type, arena);

    nri_send(c->s->nri, &event);
}

static int container_call_plugins(const struct container *c, enum nri_event_type type, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct nri_event event = container_event(c, type, arena);

    return rt_plugins_call(c->s->nri, &event, NULL, err);
}

void container_notify_plugins(struct container *c, enum nri_event_type type)
{
    const struct container_record *r = &c->record;
    const bool is_starting = r->starting_wall_ns && !r->started_wall_ns && !r->refused;

    if (c->nri_phase != NRI_ANNOUNCED)
        return;
    if (type == NRI_STOP_CONTAINER) {
        c->nri_phase = NRI_STOPPED;
        if (is_starting && nri_wants(c->s->nri, NRI_POST_START_CONTAINER)) /* The exit has overtaken the result. */
            container_send_event(c, NRI_POST_START_CONTAINER);
    }
    if (nri_wants(c->s->nri, type))
        container_send_event(c, type);
}

/* The event waits behind PostCreateContainer, so the program runs only after the plugins have handled both. */
int container_announce_start(const struct container *c, struct err *err)
{
    const bool is_wanted = nri_wants(c->s->nri, NRI_POST_CREATE_CONTAINER) || nri_wants(c->s->nri, NRI_START_CONTAINER);

    if (c->nri_phase != NRI_ANNOUNCED || !is_wanted)
        return 0;
    return container_call_plugins(c, NRI_START_CONTAINER, err);
}

/* The event waits behind that of the stop, so a plugin can still read the cgroup in either. */
int container_announce_removal(struct container *c, struct err *err)
{
    const bool is_wanted = nri_wants(c->s->nri, NRI_STOP_CONTAINER) || nri_wants(c->s->nri, NRI_REMOVE_CONTAINER);

    container_notify_plugins(c, NRI_STOP_CONTAINER);
    const bool was_stopped = c->nri_phase == NRI_STOPPED;
    c->nri_phase = NRI_UNANNOUNCED;
    if (!was_stopped || !is_wanted)
        return 0;
    return container_call_plugins(c, NRI_REMOVE_CONTAINER, err);
}

/* ---- struct nri_host ---- */

static void nri_host_list(void *user, char ***pod_ids, char ***container_ids)
{
    const struct rt_container_manager *s = user;
    const struct container *c;

    rt_sandboxes_list_announced(s->sandboxes, pod_ids);
    map_each(c, &s->objects.by_id)
        if (c->nri_phase == NRI_ANNOUNCED && container_state(c) != RT_CONTAINER_EXITED)
            strv_push(container_ids, c->record.id);
}

static struct nri_pod *nri_host_pod(void *user, const char *id, struct arena *arena)
{
    return rt_sandboxes_nri_pod(((const struct rt_container_manager *)user)->sandboxes, id, arena);
}

static struct nri_container *nri_host_container(void *user, const char *id, struct arena *arena)
{
    const struct container *c = map_get(&((const struct rt_container_manager *)user)->objects.by_id, id);
    struct nri_event event = { .arena = arena };

    if (!c)
        return NULL;
    (void)container_fill_event(c, &event, &(struct err)ERR_INIT);
    if (!c->record.made) /* It is past the event of its creation. */
        event.container->state = NRI_STATE_CREATED;
    return event.container;
}

static bool nri_host_is_running(void *user, const char *id)
{
    const struct container *c = map_get(&((const struct rt_container_manager *)user)->objects.by_id, id);

    return c && container_state(c) == RT_CONTAINER_RUNNING;
}

static void nri_host_evict(void *user, const char *id, const struct rt_call *call)
{
    (void)container_stop_call(&((struct rt_container_manager *)user)->containers, id, 0, call);
}

void rt_containers_start_nri(struct rt_containers *containers, struct nri_config config)
{
    struct rt_container_manager *s = manager_of(containers);

    config.host = (struct nri_host){
        s, nri_host_list, nri_host_pod, nri_host_container, nri_host_is_running, container_override_call, nri_host_evict
    };
    s->nri = nri_new(s->loop, &config);
    rt_sandboxes_set_nri(s->sandboxes, s->nri);
}

void rt_containers_stop_nri(struct rt_containers *containers)
{
    struct rt_container_manager *s = manager_of(containers);

    s->nri = nri_free(s->nri);
    rt_sandboxes_set_nri(s->sandboxes, NULL);
}
