/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shown.c - compares a reported status with the one that the Pod object shows.
 *
 * An API server drops the fields of features that it lacks, so those are compared only if the object has them.
 */
#include "base/str.h"
#include "decide_private.h"

static uint64_t runs_hash(uint64_t hash, const struct k8s_container_status *items, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const struct k8s_container_status *c = &items[i];
        const struct k8s_container_status run = { .name = c->name,
                                                  .state = c->state,
                                                  .last_state = c->last_state,
                                                  .ready = c->ready,
                                                  .restart_count = c->restart_count,
                                                  .image = c->image,
                                                  .image_id = c->image_id,
                                                  .container_id = c->container_id,
                                                  .started = c->started };

        hash = json_hash_mix(hash, json_hash(&k8s_container_status_type, &run));
    }
    return hash;
}

static uint64_t addresses_and_runs_hash(const struct k8s_pod_status *s)
{
    const struct k8s_pod_status addresses = { .host_ip = s->host_ip,
                                              .host_ips = { s->host_ips.items, s->host_ips.len },
                                              .pod_ip = s->pod_ip,
                                              .pod_ips = { s->pod_ips.items, s->pod_ips.len },
                                              .start_time = s->start_time };
    uint64_t hash = json_hash(&k8s_pod_status_type, &addresses);

    hash = runs_hash(hash, s->init_container_statuses.items, s->init_container_statuses.len);
    hash = runs_hash(hash, s->container_statuses.items, s->container_statuses.len);
    return runs_hash(hash, s->ephemeral_container_statuses.items, s->ephemeral_container_statuses.len);
}

bool pod_status_agrees(const struct k8s_pod_status *reported, const struct k8s_pod_status *object)
{
    if (!str_eq(reported->phase, object->phase))
        return false;
    for (size_t i = 0; i < reported->conditions.len; i++) {
        const struct k8s_pod_condition *a = &reported->conditions.items[i];
        const struct k8s_pod_condition *b = condition_find(object, a->type);
        if (condition_is_ours(a->type) && (!b || !str_eq(a->status, b->status)))
            return false;
    }
    return true;
}

uint64_t pod_status_summary_hash(const struct k8s_pod_status *s)
{
    uint64_t conditions = 0; /* The sum does not depend on their order. */
    for (size_t i = 0; i < s->conditions.len; i++) {
        const struct k8s_pod_condition *c = &s->conditions.items[i];
        if (condition_is_ours(c->type))
            conditions += json_hash_mix(json_hash_string(c->type), json_hash_string(c->status));
    }
    const uint64_t summary = json_hash_mix(json_hash_string(s->phase), conditions);

    return json_hash_mix(summary, addresses_and_runs_hash(s));
}

/* The object has the order that we have reported, unless another client has written it. */
static const struct k8s_container_status *shown_container(const struct k8s_pod_status *object, const char *name,
                                                          size_t position)
{
    const struct k8s_container_status *mains = object->container_statuses.items;
    const struct k8s_container_status *inits = object->init_container_statuses.items;

    if (position < object->container_statuses.len && str_eq(mains[position].name, name))
        return &mains[position];
    if (position < object->init_container_statuses.len && str_eq(inits[position].name, name))
        return &inits[position];
    return pod_status_container(object, name);
}

static bool shows_optional(const struct json_type *type, const void *reported, const void *object)
{
    return !reported || !object || json_equal(type, reported, object);
}

static bool shows_resources(const struct k8s_pod_status *object, const struct k8s_container_status *items, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const struct k8s_container_status *shown = shown_container(object, items[i].name, i);

        if (shown && !(shows_optional(&k8s_resource_requirements_type, items[i].resources, shown->resources) &&
                       shows_optional(&k8s_container_user_type, items[i].user, shown->user)))
            return false;
    }
    return true;
}

bool pod_status_is_shown(const struct k8s_pod_status *reported, const struct k8s_pod_status *object)
{
    if (!pod_status_agrees(reported, object))
        return false;
    for (size_t i = 0; i < reported->conditions.len; i++) {
        const struct k8s_pod_condition *a = &reported->conditions.items[i], *b = condition_find(object, a->type);

        if (condition_is_ours(a->type) && !(str_eq(a->reason, b->reason) && str_eq(a->message, b->message)))
            return false;
    }
    if (reported->observed_generation && object->observed_generation &&
        reported->observed_generation != object->observed_generation)
        return false;
    if (!str_eq(reported->reason, object->reason) || !str_eq(reported->message, object->message))
        return false;
    if (addresses_and_runs_hash(reported) != addresses_and_runs_hash(object))
        return false;
    if (!shows_optional(&k8s_resource_requirements_type, reported->resources, object->resources))
        return false;
    return shows_resources(object, reported->init_container_statuses.items, reported->init_container_statuses.len) &&
           shows_resources(object, reported->container_statuses.items, reported->container_statuses.len);
}

static bool takes_back_exit(const struct k8s_pod_status *object, const struct k8s_container_status *items, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const struct k8s_container_status *shown = shown_container(object, items[i].name, i);

        if (shown && shown->state.terminated && !items[i].state.terminated)
            return true;
    }
    return false;
}

bool pod_status_takes_back_exit(const struct k8s_pod_status *reported, const struct k8s_pod_status *object)
{
    return takes_back_exit(object, reported->init_container_statuses.items, reported->init_container_statuses.len) ||
           takes_back_exit(object, reported->container_statuses.items, reported->container_statuses.len);
}
