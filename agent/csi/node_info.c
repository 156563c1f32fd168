/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_info.c - what the API server knows of this node's drivers.
 *
 * The Node has their ids of this machine as an annotation and their topology as labels, for controllers; the CSINode
 * has both and how many volumes each takes, for the scheduler. A run compares both objects with the drivers that are
 * here, one request after the other. Entries of drivers that are not here stay until their driver was seen to go:
 * after a restart of the agent they are about to register again.
 *
 * Only a driver or a new Node starts a run, and a run has a bounded number of requests, whatever the server stores.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "csi_private.h"
#include "k8s/client.h"
#include "k8s/patch.h"

#define NODE_IDS "csi.volume.kubernetes.io/nodeid"
/* Volumes of these old plugins go to CSI drivers: the scheduler counts them so where a node says that it does the
 * same. */
#define MIGRATED "storage.alpha.kubernetes.io/migrated-plugins"
#define MIGRATED_PLUGINS                                                                            \
    "kubernetes.io/aws-ebs,kubernetes.io/azure-disk,kubernetes.io/azure-file,kubernetes.io/cinder," \
    "kubernetes.io/gce-pd,kubernetes.io/portworx-volume,kubernetes.io/vsphere-volume"

enum { TRIES = 4, AGAIN_MS = 10000 };

static void publisher_get(struct csi *c, enum csi_node_step step);

/* ---- maps that stay sorted ---- */

void csi_map_set(struct json_map *map, const char *key, const char *value, struct arena *arena)
{
    struct json_pair *items = arena_alloc(arena, (map->len + 1) * sizeof(*items));
    size_t len = 0;
    bool done = !value;

    for (size_t i = 0; i < map->len; i++) {
        int order = strcmp(map->items[i].key, key);
        if (order >= 0 && !done) {
            items[len++] = (struct json_pair){ key, value };
            done = true;
        }
        if (order)
            items[len++] = map->items[i];
    }
    if (!done)
        items[len++] = (struct json_pair){ key, value };
    *map = (struct json_map){ items, len };
}

static bool is_here(const struct csi *c, const char *name)
{
    struct csi_driver *d;

    list_each(d, &c->drivers, struct csi_driver, node) {
        if (d->on_the_way && str_eq(d->plugin->name, name))
            return true;
    }
    return false;
}

static bool is_removed(const struct csi *c, const char *name)
{
    for (size_t i = 0; i < c->publisher.removed_len; i++)
        if (str_eq(c->publisher.removed[i], name))
            return !is_here(c, name);
    return false;
}

/* ---- the end of a run ---- */

static void publisher_end(struct csi *c, const struct err *err)
{
    struct csi_node_publisher *p = &c->publisher;
    struct csi_driver *d;

    if (!err && TAKE(p->replaces, false) && !TAKE(p->has_replaced, true)) {
        publisher_get(c, CSI_GET_CSI_NODE);
        return;
    }
    p->has_replaced = false;
    if (err && ++p->tries < TRIES) {
        loop_timer_start(&p->retry, 10LL << 2 * (p->tries - 1));
        return;
    }
    p->tries = err ? TRIES - 1 : 0; /* While the failure lasts, each run makes one attempt. */
    p->running = false;
    if (err)
        log_warn("csi", "the API server does not know this node's drivers", "node=%s error=" LOG_Q, c->opts.node_name,
                 LOG_QUOTE(err->msg));
    if (!err) { /* others may have gone meanwhile */
        char **left = strv_copy((const char *const *)p->removed + p->removed_len);
        strv_free(p->removed);
        p->removed = left;
        p->removed_len = 0;
    }
    if (!err && !p->known) {
        p->known = true;
        if (c->opts.in_use_changed)
            c->opts.in_use_changed(c->opts.user);
    }
    list_each(d, &c->drivers, struct csi_driver, node) {
        if (TAKE(d->on_the_way, false))
            csi_driver_on_published(d, err);
    }
    if (err)
        loop_timer_start(&p->retry, AGAIN_MS);
    else if (p->wanted)
        csi_publish(c);
}

static void publisher_fail(struct csi *c, const struct err *cause)
{
    struct err err = *cause;

    err_wrap(&err, "error updating CSINode object with CSI driver node info");
    publisher_end(c, &err);
}

/* ---- the Node ---- */

static int add_topology(const struct csi_driver *d, const struct json_map *labels, struct json_map *after,
                        struct arena *arena, struct err *err)
{
    for (size_t i = 0; i < d->topology.len; i++) {
        const struct json_pair *segment = &d->topology.items[i];
        const char *now = json_map_get(labels, segment->key);
        if (now && !str_eq(now, segment->value))
            return err_set(err, -EEXIST,
                           "detected topology value collision: driver reported \"%s\":\"%s\" but existing label is "
                           "\"%s\":\"%s\"",
                           segment->key, segment->value, segment->key, now);
        csi_map_set(after, segment->key, segment->value, arena);
    }
    return 0;
}

/* The annotation, a JSON map of its own, with the drivers that are here and without those that have gone. */
static const char *ids_after(const struct csi *c, const char *before, struct arena *arena)
{
    struct json_map ids = { .len = 0 };
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct csi_driver *d;

    if (before)
        (void)json_decode(&json_map_type, before, strlen(before), NULL, arena, &ids, NULL);
    for (size_t i = 0; i < c->publisher.removed_len; i++)
        if (is_removed(c, c->publisher.removed[i]))
            csi_map_set(&ids, c->publisher.removed[i], NULL, arena);
    list_each(d, &c->drivers, struct csi_driver, node) {
        if (d->on_the_way)
            csi_map_set(&ids, d->plugin->name, d->node_id, arena);
    }
    (void)json_encode(&json_map_type, &ids, &text);
    return ids.len ? arena_strdup(arena, buf_str(&text)) : NULL;
}

static void publisher_patch_node(struct csi *c, const struct k8s_node *now)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    const struct json_map *labels = &now->metadata.labels;
    struct k8s_node before = { .metadata.labels = *labels }, after = before;
    const char *ids = json_map_get(&now->metadata.annotations, NODE_IDS);
    struct csi_driver *d;

    list_each(d, &c->drivers, struct csi_driver, node) {
        struct err err = ERR_INIT;
        if (d->on_the_way && add_topology(d, labels, &after.metadata.labels, arena, &err) < 0) {
            d->on_the_way = false; /* this driver alone is refused */
            csi_driver_on_published(d, &err);
        }
    }
    if (ids)
        csi_map_set(&before.metadata.annotations, NODE_IDS, ids, arena);
    ids = ids_after(c, ids, arena);
    if (ids)
        csi_map_set(&after.metadata.annotations, NODE_IDS, ids, arena);
    if (!k8s_patch_diff(K8S_STRATEGIC_MERGE_PATCH, &k8s_node_type, &before, &after, &patch)) {
        publisher_get(c, CSI_GET_CSI_NODE);
        return;
    }
    c->publisher.step = CSI_PATCH_NODE;
    effect("csi node ids");
    (void)k8s_call_start(&c->publisher.call, c->opts.client,
                         &(struct k8s_request){ .verb = K8S_PATCH,
                                                .kind = K8S_KIND_NODE,
                                                .name = c->opts.node_name,
                                                .body = buf_str(&patch),
                                                .body_len = patch.len },
                         NULL);
}

/* ---- the CSINode ---- */

static const struct k8s_csi_node_driver *csi_entry_of(const struct csi_driver *d, struct arena *arena)
{
    struct k8s_csi_node_driver *entry = ARENA_NEW(arena, struct k8s_csi_node_driver);
    struct k8s_volume_node_resources *resources = ARENA_NEW(arena, struct k8s_volume_node_resources);
    const char **keys = arena_alloc(arena, (d->topology.len + 1) * sizeof(*keys));

    for (size_t i = 0; i < d->topology.len; i++)
        keys[i] = d->topology.items[i].key;
    resources->count =
        (struct opt_i32){ .has = true, .value = d->max_volumes < INT32_MAX ? (int32_t)d->max_volumes : INT32_MAX };
    entry->name = d->plugin->name;
    entry->node_id = d->node_id;
    entry->topology_keys.items = keys;
    entry->topology_keys.len = d->topology.len;
    entry->allocatable = d->max_volumes ? resources : NULL;
    return entry;
}

/* An entry cannot change, except for its volume limit. Before Kubernetes 1.35 that is immutable by default, too. */
static bool may_replace(const struct csi *c, const struct k8s_csi_node_driver *now,
                        const struct k8s_csi_node_driver *after)
{
    struct k8s_csi_node_driver same = *after;

    if (!c->publisher.fixed_limit)
        same.allocatable = now->allocatable;
    return json_equal(&k8s_csi_node_driver_type, now, &same);
}

/* The entries as they should be; *ret_replaces: some were left out, to come back changed in another run. */
static void entries_after(const struct csi *c, const struct k8s_csi_node_spec *now, struct k8s_csi_node_spec *ret,
                          bool *ret_replaces, struct arena *arena)
{
    struct k8s_csi_node_driver *items;
    size_t len = 0;
    struct csi_driver *d;

    items = arena_alloc(arena, (now->drivers.len + list_len(&c->drivers) + 1) * sizeof(*items));
    *ret_replaces = false;
    for (size_t i = 0; i < now->drivers.len; i++) {
        const struct k8s_csi_node_driver *entry = &now->drivers.items[i], *after = entry;
        list_each(d, &c->drivers, struct csi_driver, node) {
            if (d->on_the_way && str_eq(d->plugin->name, entry->name))
                after = csi_entry_of(d, arena);
        }
        if (!may_replace(c, entry, after))
            *ret_replaces = true;
        else if (!is_removed(c, entry->name))
            items[len++] = *after;
    }
    list_each(d, &c->drivers, struct csi_driver, node) {
        bool known = !d->on_the_way;
        for (size_t i = 0; i < now->drivers.len; i++)
            known = known || str_eq(now->drivers.items[i].name, d->plugin->name);
        if (!known)
            items[len++] = *csi_entry_of(d, arena);
    }
    ret->drivers.items = items;
    ret->drivers.len = len;
}

static void publisher_create_csi_node(struct csi *c)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    const struct json_pair migrated = { MIGRATED, MIGRATED_PLUGINS };
    const struct k8s_owner_reference owner = {
        .api_version = "v1", .kind = "Node", .name = c->opts.node_name, .uid = c->publisher.node_uid
    };
    const struct k8s_csi_node_spec none = { .drivers.len = 0 };
    struct k8s_csi_node made = { .metadata.name = c->opts.node_name };

    made.metadata.annotations = (struct json_map){ &migrated, 1 };
    made.metadata.owner_references.items = &owner;
    made.metadata.owner_references.len = 1;
    entries_after(c, &none, &made.spec, &c->publisher.replaces, arena);
    c->publisher.step = CSI_CREATE_CSI_NODE;
    effect("csi node create");
    (void)k8s_call_start(&c->publisher.call, c->opts.client,
                         &(struct k8s_request){ .verb = K8S_CREATE, .kind = K8S_KIND_CSI_NODE, .object = &made }, NULL);
}

static void publisher_patch_csi_node(struct csi *c, const struct k8s_csi_node *now)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    struct k8s_csi_node before = { .spec = now->spec }, after = { .metadata = { 0 } };

    csi_map_set(&after.metadata.annotations, MIGRATED, MIGRATED_PLUGINS, arena);
    if (str_eq(json_map_get(&now->metadata.annotations, MIGRATED), MIGRATED_PLUGINS))
        before.metadata.annotations = after.metadata.annotations;
    entries_after(c, &now->spec, &after.spec, &c->publisher.replaces, arena);
    if (!k8s_patch_diff(K8S_MERGE_PATCH, &k8s_csi_node_type, &before, &after, &patch)) {
        publisher_end(c, NULL);
        return;
    }
    c->publisher.step = CSI_PATCH_CSI_NODE;
    effect("csi node patch");
    (void)k8s_call_start(&c->publisher.call, c->opts.client,
                         &(struct k8s_request){ .verb = K8S_PATCH,
                                                .kind = K8S_KIND_CSI_NODE,
                                                .name = c->opts.node_name,
                                                .patch_type = K8S_MERGE_PATCH,
                                                .body = buf_str(&patch),
                                                .body_len = patch.len },
                         NULL);
}

static void publisher_delete_csi_node(struct csi *c, const char *uid)
{
    c->publisher.step = CSI_DELETE_CSI_NODE;
    effect("csi node delete");
    (void)k8s_call_start(
        &c->publisher.call, c->opts.client,
        &(struct k8s_request){
            .verb = K8S_DELETE, .kind = K8S_KIND_CSI_NODE, .name = c->opts.node_name, .delete_opts.uid = uid },
        NULL);
}

/* ---- a run ---- */

static void publisher_get(struct csi *c, enum csi_node_step step)
{
    c->publisher.step = step;
    (void)k8s_call_start(&c->publisher.call, c->opts.client,
                         &(struct k8s_request){ .verb = K8S_GET,
                                                .kind = step == CSI_GET_NODE ? K8S_KIND_NODE : K8S_KIND_CSI_NODE,
                                                .name = c->opts.node_name },
                         NULL);
}

/* One that belonged to an earlier Node of this name goes with it. */
static bool is_csi_node_ours(const struct csi *c, const struct k8s_csi_node *now)
{
    const struct k8s_owner_reference *owner = now->metadata.owner_references.items;

    return now->metadata.owner_references.len == 1 && str_eq(owner->kind, "Node") &&
           str_eq(owner->uid, c->publisher.node_uid);
}

static void publisher_on_answer(struct k8s_call *call, const struct k8s_result *r)
{
    struct csi *c = container_of(call, struct csi, publisher.call);
    const struct k8s_csi_node *csi_node = K8S_OBJECT_AS(r->object, k8s_csi_node);
    enum csi_node_step step = c->publisher.step;
    bool absent = r->outcome == K8S_NOT_FOUND, deleted = step == CSI_DELETE_CSI_NODE && r->outcome == K8S_OK;

    if (deleted || (absent && (step == CSI_GET_CSI_NODE || step == CSI_DELETE_CSI_NODE)))
        publisher_create_csi_node(c);
    else if (step == CSI_PATCH_CSI_NODE && r->outcome == K8S_INVALID && !TAKE(c->publisher.fixed_limit, true))
        publisher_get(c, CSI_GET_CSI_NODE);
    else if (r->outcome != K8S_OK)
        publisher_fail(c, &r->err);
    else if (step == CSI_GET_NODE)
        publisher_patch_node(c, K8S_OBJECT_AS(r->object, k8s_node));
    else if (step == CSI_PATCH_NODE)
        publisher_get(c, CSI_GET_CSI_NODE);
    else if (step == CSI_GET_CSI_NODE && !is_csi_node_ours(c, csi_node))
        publisher_delete_csi_node(c, csi_node->metadata.uid);
    else if (step == CSI_GET_CSI_NODE)
        publisher_patch_csi_node(c, csi_node);
    else
        publisher_end(c, NULL);
}

static void publisher_on_retry(struct loop_timer *t)
{
    struct csi *c = container_of(t, struct csi, publisher.retry);

    if (c->publisher.running)
        publisher_get(c, CSI_GET_NODE);
    else
        csi_publish(c);
}

void csi_publish(struct csi *c)
{
    struct csi_node_publisher *p = &c->publisher;
    struct csi_driver *d;

    p->wanted = p->running || !p->node_uid;
    if (p->wanted)
        return;
    const int64_t now_ms = clock_boot_ms(), wait_ms = k8s_writer_due_ms(&p->writer, 0, 0) - now_ms;
    if (wait_ms > 0) {
        loop_timer_start(&p->retry, wait_ms);
        return;
    }
    k8s_writer_sent(&p->writer, 0, 0, now_ms);
    k8s_writer_forget(&p->writer);
    p->running = true;
    p->fixed_limit = false;
    p->removed_len = strv_len(p->removed);
    list_each(d, &c->drivers, struct csi_driver, node)
        d->on_the_way = d->state != CSI_DRIVER_ASKED;
    loop_timer_stop(&p->retry);
    publisher_get(c, CSI_GET_NODE);
}

void csi_publish_without(struct csi *c, const char *driver)
{
    strv_push(&c->publisher.removed, driver);
    csi_publish(c);
}

void csi_set_node(struct csi *c, const struct k8s_node *node)
{
    const struct k8s_node_status *status = &node->status;

    strv_free(c->node_in_use);
    strv_free(c->node_attached);
    c->node_in_use = strv_new();
    c->node_attached = strv_new();
    for (size_t i = 0; i < status->volumes_in_use.len; i++)
        strv_push(&c->node_in_use, status->volumes_in_use.items[i]);
    for (size_t i = 0; i < status->volumes_attached.len; i++)
        strv_push(&c->node_attached, status->volumes_attached.items[i].name);
    csi_wake(c);
    if (str_eq(c->publisher.node_uid, node->metadata.uid))
        return;
    free(c->publisher.node_uid);
    c->publisher.node_uid = xstrdup(node->metadata.uid);
    c->publisher.known = false;
    csi_publish(c);
}

bool csi_node_is_known(const struct csi *c)
{
    return c->publisher.known;
}

void csi_publish_init(struct csi *c)
{
    c->publisher.removed = strv_new();
    k8s_call_init(&c->publisher.call, publisher_on_answer);
    loop_timer_init(&c->publisher.retry, c->loop, "csi node", publisher_on_retry);
}

void csi_publish_done(struct csi *c)
{
    k8s_call_cancel(&c->publisher.call);
    loop_timer_stop(&c->publisher.retry);
    strv_free(c->publisher.removed);
    free(c->publisher.node_uid);
}
