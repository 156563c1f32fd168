/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node.c - registration and status, level-triggered.
 *
 * Any change (an event of the watch of our own object, a timer, an answer, the runtime's health) starts the same pass,
 * which finds out what is missing. At most one request is under way:
 *
 *   no object          → create it, with labels, taints and a first status
 *   labels not as ours → patch them (once for each object we meet)
 *   status not as ours → patch the difference; every nodeStatusReportFrequency the heartbeat times, too
 *
 * A deleted object is created again by the same rule. Each kind of write has a k8s_writer, which limits its rate and
 * stops it if the server does not store what it is sent.
 */

#include "node_private.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/str.h"
#include "events/events.h"

#define FAST_MS       100    /* between passes until the node is Ready for the first time */
#define FAST_FOR_MS   120000 /* at most so long */
#define READ_AGAIN_MS 1000   /* after a read that failed */
/* An uninstallation deletes a virtual node's permissions and its Node. The agent must not win a race between them. */
#define VIRTUAL_CREATE_DELAY_MS 3000

static void node_reconcile(struct node *n);

/* ---- events ---------------------------------------------------------------------------------------------- */

void node_record(void *user, const char *type, const char *reason, const char *message)
{
    struct node *n = user;
    /* kubectl describe looks for events whose involved UID is the node's name, as the kubelet writes them. */
    const struct k8s_object_reference about = { .kind = "Node", .name = n->facts->name, .uid = n->facts->name };
    events_record(n->opts.events, &about, type, reason, "%s", message);
}

void node_record_status(void *user, const char *reason)
{
    struct node *n = user;
    AUTO(free) char *message = xasprintf("Node %s status is now: %s", n->facts->name, reason);
    node_record(n, EVENT_NORMAL, reason, message);
}

static void check_reboot(struct node *n, const struct k8s_node *node)
{
    const char *before = node->status.node_info.boot_id;
    if (n->reboot_checked)
        return;
    n->reboot_checked = true;
    if (str_empty(before) || str_eq(before, n->facts->boot_id))
        return;
    AUTO(free) char *message = xasprintf("Node %s has been rebooted, boot id: %s", n->facts->name, n->facts->boot_id);
    node_record(n, EVENT_WARNING, "Rebooted", message);
}

/* ---- listeners -------------------------------------------------------------------------------------------- */

static void keep_allocatable(struct node *n, const struct k8s_resource_list *now)
{
    struct arena *arena = arena_new(NODE_ARENA_BYTES);
    void *copy;
    arena_unref(n->allocatable_arena);
    n->allocatable_arena = arena;
    n->allocatable = (struct k8s_resource_list){ .len = 0 };
    if (json_copy(&k8s_resource_list_type, now, 0, arena, &copy) == 0)
        n->allocatable = *(const struct k8s_resource_list *)copy;
}

static bool addresses_are_equal(const struct k8s_node_status *a, const struct k8s_node_status *b)
{
    for (size_t i = 0; i < a->addresses.len && a->addresses.len == b->addresses.len; i++)
        if (!json_equal(&k8s_node_address_type, &a->addresses.items[i], &b->addresses.items[i]))
            return false;
    return a->addresses.len == b->addresses.len;
}

/* anyway: also when nothing has changed. */
static void node_notify(struct node *n, bool anyway)
{
    const struct k8s_node *now = node_of(n->object), *before = node_of(n->notified);
    const struct k8s_resource_list *allocatable = &n->real_allocatable;
    bool resources = allocatable->len > 0 && !json_equal(&k8s_resource_list_type, allocatable, &n->allocatable);
    bool object = now && (anyway || !before || !str_eq(now->metadata.uid, before->metadata.uid) ||
                          !json_equal(&json_map_type, &now->metadata.labels, &before->metadata.labels) ||
                          !json_equal(&k8s_node_spec_type, &now->spec, &before->spec) ||
                          !addresses_are_equal(&now->status, &before->status));
    if (!resources && !object)
        return;
    if (object && before && str_eq(now->metadata.uid, before->metadata.uid) &&
        now->spec.unschedulable != before->spec.unschedulable)
        node_record_status(n, now->spec.unschedulable ? "NodeNotSchedulable" : "NodeSchedulable");
    /* The old objects stay alive until the listener has taken the new ones. */
    struct k8s_object *old = object ? TAKE_PTR(n->notified) : NULL;
    struct arena *old_arena = arena_ref(n->allocatable_arena);
    if (object)
        n->notified = k8s_object_ref(n->object);
    if (resources)
        keep_allocatable(n, allocatable);
    if (n->opts.changed)
        n->opts.changed(n->opts.user);
    k8s_object_unref(old);
    arena_unref(old_arena);
}

/* ---- a pass ----------------------------------------------------------------------------------------------- */

int64_t node_jitter_ms(const char *name, int64_t period_ms, int first_percent, int last_percent)
{
    const int64_t span_ms = period_ms * (last_percent - first_percent) / 100;

    return period_ms * first_percent / 100 + (int64_t)(backoff_chance(name) % (uint64_t)(span_ms + 1));
}

/* The control plane may have set Ready=Unknown, and in a large cluster the watch takes up to a minute to return. */
static void node_on_lease_lapse(struct node_lease *l)
{
    struct node *n = container_of(l, struct node, lease);

    n->lease_has_lapsed = true;
    if (n->watch_is_broken)
        loop_timer_start(&n->timer, node_jitter_ms(n->facts->name, n->config->status_update_ms, 0, 100));
}

static void node_reconcile(struct node *n)
{
    const struct k8s_node *now = node_of(n->object);
    if (k8s_call_running(&n->call))
        return; /* its answer starts the next pass */
    bool fast = !n->was_ready && clock_boot_ms() - n->started_ms < FAST_FOR_MS;
    int64_t period_ms = fast ? FAST_MS : node_jitter_ms(n->facts->name, n->config->status_update_ms, 100, 104);
    n->timer_due_ms = clock_boot_ms() + period_ms;
    loop_timer_start(&n->timer, period_ms);
    node_list_images(n);
    node_measure(n);
    if (!k8s_watch_listed(&n->watch))
        return;
    if (TAKE(n->lease_has_lapsed, false) && n->watch_is_broken)
        node_read(n);
    /* The response with the version starts the next pass. */
    bool has_version = (n->watch_is_broken && n->version.attempted) || node_version_refresh(n);
    if (!now) {
        const int64_t wait_ms = n->create_due_ms - clock_boot_ms();

        if (wait_ms > 0)
            loop_timer_start(&n->timer, wait_ms);
        else if (has_version)
            node_create(n);
        return;
    }
    check_reboot(n, now);
    node_lease_run(&n->lease, now->metadata.uid);
    node_notify(n, false); /* before the status: a network may have waited for podCIDR, also after a restart alone */
    if (has_version && !node_patch_labels(n, now) && !node_patch_status(n, now) && n->ready)
        n->was_ready = true;
    node_notify(n, false);
}

static void node_on_timer(struct loop_timer *t)
{
    node_reconcile(container_of(t, struct node, timer));
}

static void on_reconcile_soon(struct loop_defer *d)
{
    node_reconcile(container_of(d, struct node, reconcile_soon));
}

static bool node_is_older(const struct k8s_object *a, const struct k8s_object *b)
{
    const struct k8s_object_meta *x = k8s_object_metadata(a), *y = k8s_object_metadata(b);
    uint64_t x_version, y_version;
    return str_eq(x->uid, y->uid) && str_to_u64(x->resource_version, UINT64_MAX, &x_version) == 0 &&
           str_to_u64(y->resource_version, UINT64_MAX, &y_version) == 0 && x_version < y_version;
}

void node_take_newer(struct node *n, struct k8s_object *o)
{
    const struct k8s_object_meta *new = k8s_object_metadata(o);
    if (n->deleted_uid && str_eq(n->deleted_uid, new->uid)) /* The deletion has overtaken a response. */
        return;
    if (n->object && node_is_older(o, n->object))
        return;
    k8s_object_unref(n->object);
    n->object = k8s_object_ref(o);
    if (n->opts.seen)
        n->opts.seen(n->opts.user, node_of(o));
}

void node_object_is_gone(struct node *n)
{
    log_warn("node",
             n->config->register_node ? "the Node object was deleted, registering again"
                                      : "the Node object was deleted",
             "node=%s", n->facts->name);
    n->object = k8s_object_unref(n->object);
    if (n->config->virtual_node)
        n->create_due_ms = clock_boot_ms() + VIRTUAL_CREATE_DELAY_MS;
    loop_defer_start(&n->reconcile_soon);
}

/* ---- reading the object, when the watch may be behind ------------------------------------------------------- */

static void node_on_read(struct k8s_call *c, const struct k8s_result *r)
{
    struct node *n = container_of(c, struct node, read);
    if (r->outcome == K8S_NOT_FOUND && n->object)
        node_object_is_gone(n);
    else if (r->outcome != K8S_OK && !n->read_backoff.failures)
        log_warn("node", "cannot read the Node object, retrying", "node=%s error=" LOG_Q, n->facts->name,
                 LOG_QUOTE(r->err.msg));
    if (r->outcome != K8S_OK || !n->object) { /* deleted meanwhile: what was read is of the past */
        loop_timer_start(&n->read_again, backoff_next_ms(&n->read_backoff, backoff_chance(n->facts->name)));
        return;
    }
    backoff_reset(&n->read_backoff);
    node_take_newer(n, r->object);
    n->read_boot_ns = n->read_began_ns;
    node_notify(n, true);
    loop_defer_start(&n->reconcile_soon);
}

static void on_read_again(struct loop_timer *t)
{
    node_read(container_of(t, struct node, read_again));
}

void node_read(struct node *n)
{
    const struct k8s_request request = {
        .verb = K8S_GET, .purpose = K8S_FOR_HEARTBEAT, .kind = K8S_KIND_NODE, .name = n->facts->name
    };
    struct err err = ERR_INIT;
    if (k8s_call_running(&n->read) || loop_timer_running(&n->read_again))
        return;
    n->read_began_ns = clock_boot_ns();
    if (k8s_call_start(&n->read, n->opts.client, &request, &err) < 0)
        loop_timer_start(&n->read_again, READ_AGAIN_MS);
}

int64_t node_read_boot_ns(const struct node *n)
{
    return n->read_boot_ns;
}

/* ---- the watch ------------------------------------------------------------------------------------------- */

static void node_on_change(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                           struct k8s_object *last)
{
    struct node *n = container_of(w, struct node, watch);
    if (before && after && node_is_older(after, before)) /* etcd has been restored. */
        n->object = k8s_object_unref(n->object);
    free(n->deleted_uid);
    n->deleted_uid = after ? NULL : xstrdup(k8s_object_metadata(last)->uid);
    if (after)
        node_take_newer(n, after);
    else if (n->object && str_eq(k8s_object_metadata(n->object)->uid, k8s_object_metadata(last)->uid))
        node_object_is_gone(n);
    loop_defer_start(&n->reconcile_soon);
}

static void node_on_listed(struct k8s_watch *w, bool first)
{
    struct node *n = container_of(w, struct node, watch);
    n->watch_is_broken = false;
    if (!first)
        n->version.stale = true;
    loop_defer_start(&n->reconcile_soon);
}

static void node_on_resumed(struct k8s_watch *w)
{
    container_of(w, struct node, watch)->watch_is_broken = false;
}

static void node_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    struct node *n = container_of(w, struct node, watch);
    n->watch_is_broken = true;
    n->version.stale = true; /* An upgrade of the API server interrupts the watch. */
    if (!log_is_news(clock_boot_ms(), "watch node %s %d %d", n->facts->name, outcome, err->code))
        return;
    log_warn("node", "cannot watch the Node object, retrying", "node=%s outcome=%s retry_ms=%lld error=" LOG_Q,
             n->facts->name, k8s_outcome_str(outcome), (long long)retry_ms, LOG_QUOTE(err->msg));
}

/* ---- the header's functions ------------------------------------------------------------------------------ */

static void node_note_runtime_health(struct node *n)
{
    if (!n->opts.runtime->health(n->opts.runtime).lists_are_stale)
        n->runtime_lost_ms = 0;
    else if (!n->runtime_lost_ms)
        n->runtime_lost_ms = clock_boot_ms();
}

struct node *node_new(const struct node_opts *opts)
{
    struct node *n = NEW(struct node);
    struct loop *loop = k8s_client_loop(opts->client);
    n->opts = *opts;
    n->facts = opts->facts;
    n->config = opts->config;
    n->started_ms = clock_boot_ms();
    n->reports_change = true;
    n->backoff = (struct backoff){ .first_ms = 100, .max_ms = 5400, .jitter_percent = 30 };
    n->read_backoff = (struct backoff){ .first_ms = READ_AGAIN_MS, .max_ms = 5400, .jitter_percent = 30 };
    n->labels_backoff = (struct backoff){ .first_ms = 1000, .max_ms = 60000, .jitter_percent = 30 };
    n->images_dirty = true;
    n->annotations.waiting_percent = n->annotations_sent.waiting_percent = -1;
    loop_timer_init(&n->timer, loop, "node", node_on_timer);
    loop_defer_init(&n->reconcile_soon, loop, "node", on_reconcile_soon);
    k8s_call_init(&n->call, node_on_answer);
    k8s_call_init(&n->read, node_on_read);
    loop_timer_init(&n->read_again, loop, "node read", on_read_again);
    node_version_init(&n->version);
    node_lease_init(&n->lease, opts->client, n->facts->name, n->config->lease_duration_s, node_on_lease_lapse);
    node_note_runtime_health(n);
    node_measure(n);
    node_build_status(n, true);
    keep_allocatable(n, &n->real_allocatable);
    node_record(n, EVENT_NORMAL, "Starting", "Starting kubelet.");
    AUTO(free) char *selector = xasprintf("metadata.name=%s", n->facts->name);
    k8s_watch_init(&n->watch, node_on_change, node_on_listed, node_on_trouble);
    k8s_watch_start(
        &n->watch, opts->client,
        &(struct k8s_watch_opts){ .kind = K8S_KIND_NODE, .field_selector = selector, .on_resumed = node_on_resumed });
    loop_defer_start(&n->reconcile_soon);
    return n;
}

struct node *node_free(struct node *n)
{
    if (!n)
        return NULL;
    k8s_watch_stop(&n->watch);
    k8s_call_cancel(&n->call);
    k8s_call_cancel(&n->read);
    k8s_call_cancel(&n->version.call);
    loop_timer_stop(&n->read_again);
    loop_timer_stop(&n->timer);
    loop_defer_stop(&n->reconcile_soon);
    node_lease_done(&n->lease);
    k8s_object_unref(n->object);
    k8s_object_unref(n->notified);
    k8s_object_unref(n->status_of);
    arena_unref(n->status_arena);
    arena_unref(n->allocatable_arena);
    arena_unref(n->images_arena);
    arena_unref(n->status_images);
    if (n->listing)
        n->listing->node = NULL;
    free(n->labelled_uid);
    free(n->deleted_uid);
    free(n->compiled);
    free(n->stall);
    free(n->proxy_failure);
    free(n);
    return NULL;
}

void node_status_soon(struct node *n)
{
    loop_defer_start(&n->reconcile_soon);
}

void node_set_shutdown(struct node *n, bool shuts_down)
{
    n->shuts_down = shuts_down;
    node_status_soon(n);
}

void node_set_proxy_failure(struct node *n, const char *message)
{
    free(n->proxy_failure);
    n->proxy_failure = xstrdup(message);
    node_status_soon(n);
}

void node_set_stall(struct node *n, const char *message)
{
    free(n->stall);
    n->stall = xstrdup(message);
    node_status_soon(n);
}

void node_runtime_changed(struct node *n)
{
    node_note_runtime_health(n);
    n->labelled_hash = 0; /* The labels name the handlers. */
    node_images_changed(n);
    node_status_soon(n);
}

void node_images_changed(struct node *n)
{
    n->images_dirty = true;
}

const struct k8s_node *node_object(const struct node *n)
{
    return node_of(n->notified);
}

const struct k8s_node *node_latest_object(const struct node *n)
{
    return n->notified ? node_of(n->object ? n->object : n->notified) : NULL;
}

void node_set_offer(struct node *n, int64_t cpu_milli, int64_t memory_bytes)
{
    n->has_offer = true;
    n->offered_cpu_milli = cpu_milli;
    n->offered_memory_bytes = memory_bytes;
    node_status_soon(n);
}

const struct k8s_resource_list *node_allocatable(const struct node *n)
{
    return &n->allocatable;
}

bool node_ready(const struct node *n)
{
    return n->ready;
}
