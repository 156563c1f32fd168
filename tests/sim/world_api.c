/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API server, as far as one agent meets it: it keeps pods, applies a patch to what it has (not to what the agent
 * thinks it has), refuses what the real one refuses, and tells its watch every change, in order and a moment later.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "oracle.h"
#include "world_private.h"

struct told { /* by the watch */
    struct list node;
    struct k8s_object *object;
    bool gone;
};

struct world_pod *world_pod(const struct world *w, const char *uid)
{
    return map_get(&w->objects, uid);
}

static const struct k8s_pod *pod_of(const struct world_pod *p)
{
    return K8S_OBJECT_AS(p->object, k8s_pod);
}

/* ---- the watch ---- */

static void told_free(struct told *t)
{
    list_remove(&t->node);
    k8s_object_unref(t->object);
    free(t);
}

void world_forget_watch(struct world *w)
{
    struct told *t;
    list_each(t, &w->watch, struct told, node)
        told_free(t);
    w->watch_broken = false;
}

static void hear_one(struct world *w, struct k8s_object *object, bool gone)
{
    const struct k8s_object_meta *meta = k8s_object_metadata(object);
    const char *uid = meta->uid;
    log_debug("watch", gone ? "gone" : "object", "pod=%s version=%s deleting=%d grace_s=%lld", meta->name,
              meta->resource_version, meta->deletion_timestamp.has,
              (long long)meta->deletion_grace_period_seconds.value);
    if (!gone) {
        oracle_hears(w->oracle, object);
        pods_set(w->pods, object);
        return;
    }
    world_pod(w, uid)->told_gone = true;
    oracle_hears_gone(w->oracle, uid);
    pods_remove(w->pods, uid);
}

void world_hear_all(struct world *w)
{
    const char *uid;
    void *value;
    for (size_t n = 0; map_next(&w->objects, &n, &uid, &value);) {
        struct world_pod *p = value;
        if (p->gone && p->told_gone) /* it is in no list: an agent that starts anew hears that, too */
            oracle_hears_gone(w->oracle, uid);
        else
            hear_one(w, p->object, p->gone);
    }
}

void world_hear(struct loop_timer *timer)
{
    enum { AGAIN_MS = 2000, NEXT_MS = 3 };
    struct world *w = container_of(timer, struct world, hear);
    if (w->api_down) {
        world_forget_watch(w);
        w->watch_broken = true;
        loop_timer_start(&w->hear, (int64_t)sim_random(AGAIN_MS));
        return;
    }
    if (w->watch_broken) {
        world_forget_watch(w);
        world_hear_all(w);
        return;
    }
    struct told *t = list_first(&w->watch, struct told, node);
    hear_one(w, t->object, t->gone);
    told_free(t);
    if (!list_empty(&w->watch))
        loop_timer_start(&w->hear, (int64_t)sim_random(NEXT_MS));
}

static void tell_watch(struct world *w, const struct world_pod *p)
{
    enum { MAX_MS = 6 };
    if (!w->listed)
        return; /* the first list will say so */
    struct told *t = NEW(struct told);
    t->object = k8s_object_ref(p->object);
    t->gone = p->gone;
    list_push_back(&w->watch, &t->node);
    if (!loop_timer_running(&w->hear))
        loop_timer_start(&w->hear, (int64_t)sim_random(MAX_MS));
}

static void replace(struct world *w, struct world_pod *p, struct k8s_pod *changed)
{
    char version[24];
    struct k8s_object *fresh = NULL;
    (void)snprintf(version, sizeof(version), "%u", ++w->serial);
    changed->metadata.resource_version = version;
    if (k8s_object_new(&k8s_pod_type, changed, k8s_object_unknown(p->object), &fresh, NULL) < 0)
        abort();
    k8s_object_unref(p->object);
    p->object = fresh;
    tell_watch(w, p);
}

/* ---- what others do ---- */

const char *world_create(struct world *w, const char *json)
{
    struct err err = ERR_INIT;
    struct world_pod *p = NEW(struct world_pod);
    AUTO(free) char *text = xstrdup(json);
    for (char *c = text; *c; c++)
        if (*c == '\'')
            *c = '"';
    if (k8s_decode(&k8s_pod_type, text, strlen(text), &p->object, &err) < 0) {
        (void)fprintf(stderr, "world_create: %s\n", err.msg);
        abort();
    }
    struct k8s_pod pod = *pod_of(p);
    (void)snprintf(p->uid, sizeof(p->uid), "uid-%zu", map_len(&w->objects) + 1);
    p->phases = strv_new();
    (void)map_put(&w->objects, p->uid, p);
    pod.metadata.uid = p->uid;
    pod.metadata.namespace = str_or(pod.metadata.namespace, "default");
    pod.metadata.generation = 1;
    pod.status.phase = "Pending";
    replace(w, p, &pod);
    return p->uid;
}

void world_delete(struct world *w, const char *uid, int64_t grace_s)
{
    struct world_pod *p = world_pod(w, uid);
    struct k8s_pod pod = *pod_of(p);
    struct k8s_object_meta *meta = &pod.metadata;
    if (p->gone || (meta->deletion_timestamp.has && grace_s >= meta->deletion_grace_period_seconds.value))
        return; /* a grace is only ever shortened */
    int64_t began_ns = meta->deletion_timestamp.has
                           ? meta->deletion_timestamp.unix_ns - meta->deletion_grace_period_seconds.value * NS_PER_S
                           : clock_wall_ns();
    meta->deletion_timestamp = k8s_time_at(began_ns + grace_s * NS_PER_S);
    meta->deletion_grace_period_seconds = (struct opt_i64){ true, grace_s };
    meta->generation++;
    replace(w, p, &pod);
}

void world_set_condition(struct world *w, const char *uid, const char *type, const char *status)
{
    struct world_pod *p = world_pod(w, uid);
    struct k8s_pod pod = *pod_of(p);
    struct k8s_pod_condition list[16];
    size_t len = 0;
    for (size_t i = 0; i < pod.status.conditions.len && len + 1 < ARRAY_LEN(list); i++)
        if (!str_eq(pod.status.conditions.items[i].type, type))
            list[len++] = pod.status.conditions.items[i];
    list[len++] = (struct k8s_pod_condition){ .type = type, .status = status };
    pod.status.conditions.items = list;
    pod.status.conditions.len = len;
    replace(w, p, &pod);
}

void world_annotate(struct world *w, const char *uid, const char *key, const char *value)
{
    struct world_pod *p = world_pod(w, uid);
    struct k8s_pod pod = *pod_of(p);
    const struct json_map before = pod.metadata.annotations;
    AUTO(free) struct json_pair *items = xcalloc(before.len + 1, sizeof(*items));
    size_t len = 0;

    for (size_t i = 0; i < before.len && strcmp(before.items[i].key, key) < 0; i++)
        items[len++] = before.items[i];
    if (value)
        items[len++] = (struct json_pair){ key, value };
    for (size_t i = 0; i < before.len; i++)
        if (strcmp(before.items[i].key, key) > 0)
            items[len++] = before.items[i];
    pod.metadata.annotations = (struct json_map){ items, len };
    replace(w, p, &pod);
}

/* image, resources: NULL: unchanged; container NULL: resources of the pod as a whole */
static void set_container(struct world *w, const char *uid, const char *container, const char *image,
                          const struct k8s_resource_requirements *resources)
{
    struct world_pod *p = world_pod(w, uid);
    struct k8s_pod pod = *pod_of(p);
    struct k8s_container list[16];
    size_t len = pod.spec.containers.len < ARRAY_LEN(list) ? pod.spec.containers.len : ARRAY_LEN(list);
    memcpy(list, pod.spec.containers.items, len * sizeof(list[0]));
    for (size_t i = 0; i < len; i++) {
        if (!str_eq(list[i].name, container))
            continue;
        list[i].image = str_or(image, list[i].image);
        if (resources)
            memcpy(&list[i].resources, resources, sizeof(*resources));
    }
    pod.spec.containers.items = list;
    pod.spec.containers.len = len;
    pod.spec.resources = container ? pod.spec.resources : resources;
    pod.metadata.generation++;
    replace(w, p, &pod);
}

void world_set_image(struct world *w, const char *uid, const char *container, const char *image)
{
    set_container(w, uid, container, image, NULL);
}

void world_set_resources(struct world *w, const char *uid, const char *container,
                         const struct k8s_resource_requirements *resources)
{
    set_container(w, uid, container, NULL, resources);
}

void world_force_delete(struct world *w, const char *uid)
{
    struct world_pod *p = world_pod(w, uid);
    if (p->gone)
        return;
    p->gone = true;
    tell_watch(w, p);
}

const struct k8s_pod_status *world_status(const struct world *w, const char *uid)
{
    return &pod_of(world_pod(w, uid))->status;
}

const char *world_phase(const struct world *w, const char *uid)
{
    return world_pod(w, uid)->gone ? "gone" : str_or(world_status(w, uid)->phase, "");
}

const struct k8s_container_status *world_container(const struct world *w, const char *uid, const char *name)
{
    const struct k8s_pod_status *s = world_status(w, uid);
    for (size_t i = 0; i < s->container_statuses.len; i++)
        if (str_eq(s->container_statuses.items[i].name, name))
            return &s->container_statuses.items[i];
    return NULL;
}

/* ---- what a status must never do ---- */

static void check_conditions(struct world *w, const struct k8s_pod *pod, const struct k8s_pod_status *after)
{
    const struct k8s_pod_status *before = &pod->status;
    for (size_t i = 0; i < before->conditions.len; i++)
        for (size_t n = 0; n < after->conditions.len; n++) {
            const struct k8s_pod_condition *a = &before->conditions.items[i];
            const struct k8s_pod_condition *b = &after->conditions.items[n];
            if (!w->clock_set && str_eq(a->type, b->type) &&
                b->last_transition_time.unix_ns / NS_PER_S < a->last_transition_time.unix_ns / NS_PER_S)
                world_broke(w, pod, NULL, "a transition time went back");
        }
}

static void check_report(struct world *w, struct world_pod *p, const struct k8s_pod_status *status)
{
    const struct k8s_pod *pod = pod_of(p);
    if (p->was_terminal && !str_eq(status->phase, pod->status.phase))
        world_broke(w, pod, NULL, "a terminal phase was left");
    if (oracle_is_over(status->phase) && rt_fake_count_pod(w->fake, p->uid, true) && !p->was_terminal)
        world_broke(w, pod, NULL, "a terminal phase was told while something runs");
    p->was_terminal = p->was_terminal || oracle_is_over(status->phase);
    for (size_t i = 0; i < status->container_statuses.len && i < ARRAY_LEN(p->restarts); i++) {
        int32_t count = status->container_statuses.items[i].restart_count;
        if (count < p->restarts[i])
            world_broke(w, pod, NULL, "a restart count fell");
        p->restarts[i] = count;
    }
    check_conditions(w, pod, status);
    size_t len = strv_len(p->phases);
    if (!len || !str_eq(p->phases[len - 1], status->phase))
        strv_push(&p->phases, str_or(status->phase, ""));
}

/* ---- patches ---- */

struct list_view { /* every list member has this shape */
    const char *items;
    size_t len;
};

static size_t member_bytes(const struct json_field *f)
{
    if (f->storage == JSON_LIST)
        return sizeof(struct list_view);
    return f->storage == JSON_POINTER ? sizeof(void *) : f->type->size;
}

static uint64_t field_hash(const struct json_field *f, const char *record)
{
    const struct json_type list = { .shape = JSON_SEQUENCE, .elem = f->type };
    const void *member = record + f->offset;
    if (f->storage == JSON_LIST)
        return json_hash(&list, member);
    if (f->storage == JSON_POINTER)
        member = *(void *const *)member;
    return member ? json_hash(f->type, member) : 0;
}

/* to is given what differs between before and after, and keeps the rest. */
static void patch_record(const struct json_type *type, char *to, const char *before, const char *after)
{
    size_t len;
    const struct json_field *f = type->fields(&len);
    for (size_t i = 0; i < len; i++)
        if (field_hash(&f[i], before) != field_hash(&f[i], after))
            memcpy(to + f[i].offset, after + f[i].offset, member_bytes(&f[i]));
}

/* The key by which the API merges a list is the first string of its elements: a condition's type, an address. */
static const char *key_of(const char *element)
{
    return str_or(*(const char *const *)(const void *)element, "");
}

static char *find_element(const struct list_view *list, size_t bytes, const char *key)
{
    for (size_t i = 0; i < list->len; i++)
        if (str_eq(key_of(list->items + i * bytes), key))
            return (char *)list->items + i * bytes;
    return NULL;
}

static void patch_list(const struct json_type *elem, struct list_view *list, const struct list_view *before,
                       const struct list_view *after, struct arena *arena)
{
    char *items = arena_alloc(arena, (list->len + after->len) * elem->size), *nothing = arena_alloc(arena, elem->size);
    struct list_view out = { .items = items };
    for (size_t i = 0; i < list->len; i++) {
        const char *element = list->items + i * elem->size, *key = key_of(element);
        if (!find_element(before, elem->size, key) || find_element(after, elem->size, key))
            memcpy(items + out.len++ * elem->size, element, elem->size);
    }
    for (size_t i = 0; i < after->len; i++) {
        const char *element = after->items + i * elem->size, *key = key_of(element);
        const char *old = find_element(before, elem->size, key);
        char *to = find_element(&out, elem->size, key);
        if (old && json_equal(elem, old, element))
            continue;
        if (!to) {
            to = items + out.len++ * elem->size;
            memcpy(to, &key, sizeof(key));
        }
        patch_record(elem, to, old ? old : nothing, element);
    }
    *list = out;
}

#define PATCH_LIST(stem, member)                                                                    \
    patch_list(&stem##_type, (struct list_view *)(void *)&to.member, (const void *)&before->member, \
               (const void *)&after->member, arena)

static struct k8s_pod_status patch(const struct k8s_pod_status *has, const struct k8s_pod_status *before,
                                   const struct k8s_pod_status *after, struct arena *arena)
{
    struct k8s_pod_status to = *has;
    PATCH_LIST(k8s_pod_condition, conditions);
    PATCH_LIST(k8s_pod_ip, pod_ips);
    PATCH_LIST(k8s_host_ip, host_ips);
    struct k8s_pod_status merged = to;
    patch_record(&k8s_pod_status_type, (char *)&to, (const char *)before, (const char *)after);
    memcpy(&to.conditions, &merged.conditions, sizeof(to.conditions));
    memcpy(&to.pod_ips, &merged.pod_ips, sizeof(to.pod_ips));
    memcpy(&to.host_ips, &merged.host_ips, sizeof(to.host_ips));
    return to;
}

static bool all_may_begin_anew(const struct k8s_pod_spec *spec)
{
    for (size_t i = 0; i < spec->containers.len; i++)
        for (size_t n = 0; n < spec->containers.items[i].restart_policy_rules.len; n++)
            if (str_eq(spec->containers.items[i].restart_policy_rules.items[n].action, "RestartAllContainers"))
                return true;
    return false;
}

/* A container that has ended, and whose policy does not let it run again, has ended for good. */
static const char *refused_container(const struct k8s_pod *pod, const struct k8s_pod_status *status)
{
    const struct k8s_pod_status *old = &pod->status;
    for (size_t i = 0; i < old->container_statuses.len && !all_may_begin_anew(&pod->spec); i++)
        for (size_t n = 0; n < status->container_statuses.len; n++) {
            const struct k8s_container_status *a = &old->container_statuses.items[i];
            const struct k8s_container_status *b = &status->container_statuses.items[n];
            if (str_eq(a->name, b->name) && a->state.terminated && !b->state.terminated &&
                !oracle_restarts(pod, a->name, a->state.terminated->exit_code))
                return a->name;
        }
    return NULL;
}

/* ---- the port to the cluster ---- */

static struct world *world_of_cluster(struct pod_cluster *c)
{
    return container_of(c, struct world, cluster);
}

static void on_event(struct pod_cluster *c, const struct k8s_pod *pod, const struct pod_event *e)
{
    struct world *w = world_of_cluster(c);
    strv_pushf(&w->events, "%s/%s %s %s", pod->metadata.name, str_or(e->container, ""), reason_name(e->reason_id),
               e->message);
    if (e->reason_id == REASON_PREEMPTED)
        oracle_evicts(w->oracle, pod->metadata.uid, 30 * 1000);
}

static void on_refused(struct pod_cluster *c, const struct k8s_pod *pod, const char *reason, const char *message)
{
    strv_pushf(&world_of_cluster(c)->events, "%s/ %s %s", pod->metadata.name, reason, message);
}

static void apply_status(struct answer *a)
{
    struct world *w = a->world;
    struct world_pod *p = world_pod(w, a->uid);
    if (w->api_down) {
        (void)err_set(&a->err, -EIO, "the server is away");
        return;
    }
    if (p->gone) {
        (void)err_set(&a->err, -ENOENT, "not found");
        return;
    }
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    struct k8s_pod pod = *pod_of(p);
    pod.status = patch(&pod_of(p)->status, a->before, a->after, arena);
    const char *refused = refused_container(pod_of(p), &pod.status);
    if (refused) {
        world_broke(w, &pod, refused, "a status was told that no API server takes");
        (void)err_set(&a->err, -EINVAL, "may not be transitioned to non-terminated state");
        return;
    }
    if (w->mutate_status) { /* The checks take the stored status for the agent's, which this one is not. */
        w->mutate_status(&pod.status, arena);
    } else {
        check_report(w, p, &pod.status);
        oracle_status(w->oracle, &pod, &pod.status);
    }
    p->reports++;
    if (!json_equal(&k8s_pod_status_type, &pod.status, &pod_of(p)->status))
        replace(w, p, &pod);
}

static void on_status(struct pod_cluster *c, struct k8s_object *pod, const struct k8s_pod_status *before,
                      const struct k8s_pod_status *status, pod_done_fn done, void *user)
{
    struct answer *a = answer_new(world_of_cluster(c), CALL_STATUS, 10, done, user);
    a->effect = apply_status;
    a->uid = xstrdup(k8s_object_metadata(pod)->uid);
    a->before = before;
    a->after = status;
}

static void apply_remove(struct answer *a)
{
    struct world *w = a->world;
    struct world_pod *p = world_pod(w, a->uid);
    if (w->api_down) {
        (void)err_set(&a->err, -EIO, "the server is away");
        return;
    }
    if (p->gone)
        return;
    if (!world_is_clean(w, a->uid))
        world_broke(w, pod_of(p), NULL, "the object was deleted while something of the pod is left");
    if (!oracle_is_over(pod_of(p)->status.phase))
        world_broke(w, pod_of(p), NULL, "the object was deleted before its end was told");
    p->gone = true;
    tell_watch(w, p);
}

static void on_remove(struct pod_cluster *c, struct k8s_object *pod, pod_done_fn done, void *user)
{
    struct answer *a = answer_new(world_of_cluster(c), CALL_DELETE, 10, done, user);
    a->effect = apply_remove;
    a->uid = xstrdup(k8s_object_metadata(pod)->uid);
}

const struct pod_cluster_ops world_cluster_ops = {
    .event = on_event, .refused = on_refused, .status = on_status, .remove = on_remove
};

void world_free_objects(struct world *w)
{
    const char *uid;
    void *value;
    for (size_t n = 0; map_next(&w->objects, &n, &uid, &value);) {
        struct world_pod *p = value;
        k8s_object_unref(p->object);
        strv_free(p->phases);
        free(p);
    }
    map_done(&w->objects);
}
