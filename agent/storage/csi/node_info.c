/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_info.c - reports the drivers' NodeGetInfo results to the API server.
 *
 * The Node has their node IDs as an annotation and their topology as labels. The CSINode has both, and their volume
 * limits. A run compares both objects with the registered drivers, one request after the other. The entry of a driver
 * stays until that driver deregisters, because after a restart of the agent it is about to register again.
 *
 * Only a driver or a new Node starts a run, and a run has a bounded number of requests, whatever the server stores.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/log.h"
#include "base/str.h"
#include "csi_private.h"
#include "k8s/patch.h"

#define NODE_IDS "csi.volume.kubernetes.io/nodeid"
/* The scheduler counts volumes of these in-tree plugins as CSI volumes on the nodes that have this annotation. */
#define MIGRATED "storage.alpha.kubernetes.io/migrated-plugins"
#define MIGRATED_PLUGINS                                                                            \
    "kubernetes.io/aws-ebs,kubernetes.io/azure-disk,kubernetes.io/azure-file,kubernetes.io/cinder," \
    "kubernetes.io/gce-pd,kubernetes.io/portworx-volume,kubernetes.io/vsphere-volume"

enum { RETRIES = 3, FIRST_RETRY_MS = 30, NEXT_RUN_MS = 10000 };

/* If two drivers have the same name, the newer one is reported. */
static const struct csi_driver *find_in_run(const struct csi *c, const char *name)
{
    struct csi_driver *d;

    list_each(d, &c->drivers, struct csi_driver, node) {
        if (d->is_in_run && str_eq(d->plugin->name, name))
            return d;
    }
    return NULL;
}

static bool is_removed(const struct csi *c, const char *name)
{
    return strings_have((const char *const *)c->reporter.removed, c->reporter.removed_len, name) &&
           !find_in_run(c, name);
}

static void reporter_send(struct csi *c, enum k8s_kind_id kind, const struct buf *patch, struct k8s_request request)
{
    request.kind = c->reporter.kind = kind;
    request.name = request.verb == K8S_CREATE ? NULL : c->opts.node_name;
    request.body = patch ? buf_str(patch) : NULL;
    request.body_len = patch ? patch->len : 0;
    c->reporter.verb = request.verb;
    if (request.verb != K8S_GET)
        effect("csi node info");
    (void)k8s_call_start(&c->reporter.call, c->opts.client, &request, NULL);
}

static void reporter_get(struct csi *c, enum k8s_kind_id kind)
{
    reporter_send(c, kind, NULL, (struct k8s_request){ .verb = K8S_GET });
}

static void reporter_end(struct csi *c, const struct err *err)
{
    struct csi_reporter *p = &c->reporter;
    struct csi_driver *d;

    if (!err && p->replaces) {
        p->replaces = false;
        if (!p->has_replaced) {
            p->has_replaced = true;
            reporter_get(c, K8S_KIND_CSI_NODE);
            return;
        }
    }
    p->has_replaced = false;
    if (err && p->backoff.failures < RETRIES) { /* If the failure lasts, each later run makes one attempt. */
        loop_timer_start(&p->retry, backoff_next_ms(&p->backoff, 0));
        return;
    }
    p->running = false;
    if (err) {
        log_warn("csi", "cannot report the CSI drivers to the API server", "node=%s error=" LOG_Q, c->opts.node_name,
                 LOG_QUOTE(err->msg));
    } else {
        backoff_reset(&p->backoff);
        /* Other drivers may have deregistered during the run. */
        char **remaining = strv_copy((const char *const *)p->removed + p->removed_len);
        strv_free(p->removed);
        p->removed = remaining;
        p->removed_len = 0;
        if (!p->known) {
            p->known = true;
            csi_wake(c);
        }
    }
    list_each(d, &c->drivers, struct csi_driver, node) {
        if (!d->is_in_run)
            continue;
        d->is_in_run = false;
        csi_driver_on_reported(d, err);
    }
    if (err)
        loop_timer_start(&p->retry, NEXT_RUN_MS);
    else if (p->wanted)
        csi_report(c);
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
        json_map_set(after, segment->key, segment->value, arena);
    }
    return 0;
}

/* Returns the new value of the annotation, which is a JSON map from driver names to node IDs. */
static const char *ids_after(const struct csi *c, const char *before, struct arena *arena)
{
    struct json_map ids = { .len = 0 };
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct csi_driver *d;

    if (before)
        (void)json_decode(&json_map_type, before, strlen(before), NULL, arena, &ids, NULL);
    for (size_t i = 0; i < c->reporter.removed_len; i++)
        json_map_set(&ids, c->reporter.removed[i], NULL, arena);
    list_each(d, &c->drivers, struct csi_driver, node) {
        if (find_in_run(c, d->plugin->name) == d)
            json_map_set(&ids, d->plugin->name, d->node_id, arena);
    }
    (void)json_encode(&json_map_type, &ids, &text);
    return ids.len ? arena_strdup(arena, buf_str(&text)) : NULL;
}

static void reporter_patch_node(struct csi *c, const struct k8s_node *now)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    const struct json_map *labels = &now->metadata.labels;
    struct k8s_node before = { .metadata.labels = *labels }, after = before;
    const char *ids = json_map_get(&now->metadata.annotations, NODE_IDS);
    struct csi_driver *d;

    list_each(d, &c->drivers, struct csi_driver, node) {
        struct err err = ERR_INIT;

        if (!d->is_in_run)
            continue;
        if (add_topology(d, labels, &after.metadata.labels, arena, &err) < 0) {
            d->is_in_run = false; /* Only this driver is refused. */
            csi_driver_on_reported(d, &err);
        }
    }
    json_map_set(&before.metadata.annotations, NODE_IDS, ids, arena);
    json_map_set(&after.metadata.annotations, NODE_IDS, ids_after(c, ids, arena), arena);
    if (k8s_patch_diff(K8S_STRATEGIC_MERGE_PATCH, &k8s_node_type, &before, &after, &patch))
        reporter_send(c, K8S_KIND_NODE, &patch, (struct k8s_request){ .verb = K8S_PATCH });
    else
        reporter_get(c, K8S_KIND_CSI_NODE);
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

    if (!c->reporter.fixed_limit)
        same.allocatable = now->allocatable;
    return json_equal(&k8s_csi_node_driver_type, now, &same);
}

/* Returns the desired entries. One that cannot be changed is omitted, and the run adds it again afterwards. */
static struct k8s_csi_node_spec entries_after(struct csi *c, const struct k8s_csi_node_spec *now, struct arena *arena)
{
    struct k8s_csi_node_driver *items =
        arena_alloc(arena, (now->drivers.len + list_len(&c->drivers) + 1) * sizeof(*items));
    size_t len = 0;
    const struct csi_driver *d;

    c->reporter.replaces = false;
    for (size_t i = 0; i < now->drivers.len; i++) {
        const struct k8s_csi_node_driver *entry = &now->drivers.items[i];
        d = find_in_run(c, entry->name);
        const struct k8s_csi_node_driver *after = d ? csi_entry_of(d, arena) : entry;
        if (!may_replace(c, entry, after))
            c->reporter.replaces = true;
        else if (!is_removed(c, entry->name))
            items[len++] = *after;
    }
    list_each(d, &c->drivers, struct csi_driver, node) {
        bool is_new = find_in_run(c, d->plugin->name) == d;
        for (size_t i = 0; i < now->drivers.len; i++)
            if (str_eq(now->drivers.items[i].name, d->plugin->name))
                is_new = false;
        if (is_new)
            items[len++] = *csi_entry_of(d, arena);
    }
    return (struct k8s_csi_node_spec){ .drivers = { .items = items, .len = len } };
}

static void reporter_create_csi_node(struct csi *c)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct json_pair migrated = { MIGRATED, MIGRATED_PLUGINS };
    const struct k8s_owner_reference owner = {
        .api_version = "v1", .kind = "Node", .name = c->opts.node_name, .uid = c->reporter.node_uid
    };
    const struct k8s_csi_node object = {
        .metadata = { .name = c->opts.node_name, .annotations = { &migrated, 1 }, .owner_references = { &owner, 1 } },
        .spec = entries_after(c, &(struct k8s_csi_node_spec){ .drivers.len = 0 }, arena),
    };

    reporter_send(c, K8S_KIND_CSI_NODE, NULL, (struct k8s_request){ .verb = K8S_CREATE, .object = &object });
}

static void reporter_patch_csi_node(struct csi *c, const struct k8s_csi_node *now)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    struct k8s_csi_node before = { .spec = now->spec }, after = { .spec = entries_after(c, &now->spec, arena) };

    json_map_set(&after.metadata.annotations, MIGRATED, MIGRATED_PLUGINS, arena);
    if (str_eq(json_map_get(&now->metadata.annotations, MIGRATED), MIGRATED_PLUGINS))
        before.metadata.annotations = after.metadata.annotations;
    if (k8s_patch_diff(K8S_MERGE_PATCH, &k8s_csi_node_type, &before, &after, &patch))
        reporter_send(c, K8S_KIND_CSI_NODE, &patch,
                      (struct k8s_request){ .verb = K8S_PATCH, .patch_type = K8S_MERGE_PATCH });
    else
        reporter_end(c, NULL);
}

/* ---- a run ---- */

/* The CSINode of an earlier Node with this name is about to be garbage-collected. */
static bool is_csi_node_ours(const struct csi *c, const struct k8s_csi_node *now)
{
    const struct k8s_owner_reference *owner = now->metadata.owner_references.items;

    return now->metadata.owner_references.len == 1 && str_eq(owner->kind, "Node") &&
           str_eq(owner->uid, c->reporter.node_uid);
}

static void csi_reporter_on_response(struct k8s_call *call, const struct k8s_result *r)
{
    struct csi *c = container_of(call, struct csi, reporter.call);
    const struct k8s_csi_node *csi_node = K8S_OBJECT_AS(r->object, k8s_csi_node);
    const enum k8s_verb verb = c->reporter.verb;
    const bool is_node = c->reporter.kind == K8S_KIND_NODE, ok = r->outcome == K8S_OK;
    const bool absent = !is_node && r->outcome == K8S_NOT_FOUND;
    const bool is_invalid_patch = !is_node && verb == K8S_PATCH && r->outcome == K8S_INVALID;
    const bool is_limit_refused = is_invalid_patch && !c->reporter.fixed_limit;
    const bool is_missing = verb == K8S_GET && absent;
    const bool is_deleted = verb == K8S_DELETE && (ok || absent);
    const bool is_node_patched = is_node && verb == K8S_PATCH && ok;

    if (is_limit_refused)
        c->reporter.fixed_limit = true;
    if (is_missing || is_deleted)
        reporter_create_csi_node(c);
    else if (is_limit_refused || is_node_patched)
        reporter_get(c, K8S_KIND_CSI_NODE);
    else if (!ok)
        reporter_end(c, &r->err);
    else if (is_node)
        reporter_patch_node(c, K8S_OBJECT_AS(r->object, k8s_node));
    else if (verb == K8S_GET && !is_csi_node_ours(c, csi_node))
        reporter_send(c, K8S_KIND_CSI_NODE, NULL,
                      (struct k8s_request){ .verb = K8S_DELETE, .delete_opts.uid = csi_node->metadata.uid });
    else if (verb == K8S_GET)
        reporter_patch_csi_node(c, csi_node);
    else
        reporter_end(c, NULL);
}

static void reporter_on_retry(struct loop_timer *t)
{
    struct csi *c = container_of(t, struct csi, reporter.retry);

    if (c->reporter.running)
        reporter_get(c, K8S_KIND_NODE);
    else
        csi_report(c);
}

void csi_report(struct csi *c)
{
    struct csi_reporter *p = &c->reporter;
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
        d->is_in_run = d->node_id != NULL;
    loop_timer_stop(&p->retry);
    reporter_get(c, K8S_KIND_NODE);
}

void csi_set_node(struct csi *c, const struct k8s_node *node)
{
    const struct k8s_node_status *status = &node->status;

    strv_free(c->node_in_use);
    c->node_in_use = strv_new();
    strv_free(c->node_attached);
    c->node_attached = strv_new();
    for (size_t i = 0; i < status->volumes_in_use.len; i++)
        strv_push(&c->node_in_use, status->volumes_in_use.items[i]);
    for (size_t i = 0; i < status->volumes_attached.len; i++)
        strv_push(&c->node_attached, status->volumes_attached.items[i].name);
    csi_wake(c);
    if (str_eq(c->reporter.node_uid, node->metadata.uid))
        return;
    free(c->reporter.node_uid);
    c->reporter.node_uid = xstrdup(node->metadata.uid);
    c->reporter.known = false;
    csi_report(c);
}

bool csi_node_is_known(const struct csi *c)
{
    return c->reporter.known;
}

void csi_report_init(struct csi *c)
{
    c->reporter.removed = strv_new();
    c->reporter.backoff = (struct backoff){ .first_ms = FIRST_RETRY_MS, .max_ms = NEXT_RUN_MS };
    k8s_call_init(&c->reporter.call, csi_reporter_on_response);
    loop_timer_init(&c->reporter.retry, c->opts.loop, "csi node", reporter_on_retry);
}

void csi_report_done(struct csi *c)
{
    k8s_call_cancel(&c->reporter.call);
    loop_timer_stop(&c->reporter.retry);
    strv_free(c->reporter.removed);
    free(c->reporter.node_uid);
}
