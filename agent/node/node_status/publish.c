/* SPDX-License-Identifier: Apache-2.0 */
/* publish.c - what this machine is like, and the requests that say so. */
#include "node_private.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/str.h"
#include "k8s/patch.h"
#include "machine_info/usage.h"

#define COMPILED_BYTES (16 * KIB)

enum { RUNTIME_GRACE_MS = 30000 }; /* The kubelet also waits this long for its runtime. */

/* ---- images ---------------------------------------------------------------------------------------------- */

static void on_images(void *user, const struct err *err, const void *result)
{
    struct node_listing *listing = user;
    struct node *n = listing->node;
    free(listing);
    if (!n)
        return;
    n->listing = NULL;
    if (err) {
        log_debug("node", "cannot list the images", "error=" LOG_Q, LOG_QUOTE(err->msg));
        return;
    }
    if (n->opts.images_listed)
        n->opts.images_listed(n->opts.user, result);
    arena_unref(n->images_arena);
    n->images_arena = arena_new(NODE_ARENA_BYTES);
    free(TAKE_PTR(n->compiled));
    node_images_pick(result, n->config->status_max_images, n->images_arena, &n->images, &n->images_len);
    loop_defer_start(&n->reconcile_soon);
}

void node_list_images(struct node *n)
{
    struct rt_images *images = n->opts.runtime->images;
    if (!n->images_dirty || n->listing)
        return;
    n->images_dirty = false;
    n->listing = NEW(struct node_listing);
    n->listing->node = n;
    (void)images->ops->list(images, &(struct rt_call){ .done = on_images, .user = n->listing });
}

/* ---- the status ------------------------------------------------------------------------------------------ */

static void fill_in_use(const struct node *n, struct arena *arena, struct k8s_node_status *status)
{
    size_t len = n->opts.volumes_in_use(n->opts.user, NULL, 0);
    const char **names = arena_alloc(arena, (len + 1) * sizeof(*names));

    (void)n->opts.volumes_in_use(n->opts.user, names, len);
    for (size_t i = 0; i < len; i++)
        names[i] = arena_strdup(arena, names[i]);
    status->volumes_in_use.items = names;
    status->volumes_in_use.len = len;
}

static const struct k8s_node_status no_status;

/* Returns the real allocatable resources, which are in the arena. */
static struct k8s_resource_list status_compute(const struct node *n, const struct k8s_node_status *before,
                                               int64_t wall_ns, bool beat, struct arena *arena,
                                               struct k8s_node_status *ret)
{
    struct rt_runtime *rt = n->opts.runtime;
    const struct device_resource *devices = NULL;
    size_t devices_len = n->opts.devices ? devices_resources(n->opts.devices, &devices) : 0;
    const struct node_status_in in = {
        .devices = devices,
        .devices_len = devices_len,
        .facts = n->facts,
        .config = n->config,
        .kubernetes_version = n->version.text,
        .runtime_name = rt->name,
        .runtime_version = rt->version,
        .health = rt->health(rt),
        .runtime_is_reconnecting = n->runtime_lost_ms && clock_boot_ms() - n->runtime_lost_ms < RUNTIME_GRACE_MS,
        .stall = n->stall,
        .proxy_failure = n->proxy_failure,
        .shuts_down = n->shuts_down,
        .lacks_csi_node = n->opts.has_csi_node && !n->opts.has_csi_node(n->opts.user),
        .handlers = rt->handlers,
        .handlers_len = rt->handlers_len,
        .images = n->images,
        .images_len = n->images_len,
        .declared_features = n->opts.declared_features,
        .supplemental_groups_policy = n->opts.supplemental_groups_policy,
        .network_policy = n->opts.network_policy,
        .pressures = n->opts.pressures,
        .wall_ns = wall_ns,
        .beat = beat,
    };
    node_status_build(&in, before, arena, ret);
    if (in.health.lists_are_stale && before->node_info.container_runtime_version) {
        ret->node_info.container_runtime_version = before->node_info.container_runtime_version;
        ret->runtime_handlers = before->runtime_handlers;
    }
    if (n->opts.volumes_in_use)
        fill_in_use(n, arena, ret);
    const struct k8s_resource_list real = ret->allocatable;
    const int64_t factor = n->config->pod_sleep_overcommit;

    /* If the offer ended with each restart, the scheduler could preempt most pods to make room for one. */
    if (factor > 1 && !n->has_offer && str_eq(before->node_info.boot_id, n->facts->boot_id))
        ret->allocatable = node_with_stored_offer(&real, &before->allocatable, factor, arena);
    else
        ret->allocatable = node_with_offer(&real, n->offered_cpu_milli, n->offered_memory_bytes, arena);
    if (n->opts.pods_max)
        ret->allocatable = node_with_pods_max(&ret->allocatable, n->opts.pods_max(n->opts.user), arena);
    return real;
}

/* Returns a hash of the patch that the stored status needs, or 0 if it needs none. The time is not part of it. */
static uint64_t status_difference(const struct node *n, const struct k8s_node_status *stored)
{
    AUTO(arena_unref) struct arena *arena = arena_new(NODE_ARENA_BYTES);
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    struct k8s_node_status desired;

    (void)status_compute(n, stored, NS_PER_S, false, arena, &desired);
    if (!k8s_patch_diff(K8S_STRATEGIC_MERGE_PATCH, &k8s_node_status_type, stored, &desired, &patch))
        return 0;
    return json_hash_string(buf_str(&patch));
}

bool node_status_is_stored(const struct node *n)
{
    const struct k8s_node *stored = node_of(n->object);

    if (!stored)
        return false;
    const uint64_t difference = status_difference(n, &stored->status);
    return !difference || difference == n->writers[NODE_PATCHES_STATUS].persistent;
}

/* A virtual node that shuts down may be being uninstalled, and nobody would delete its new Node. */
static bool node_may_register(const struct node *n)
{
    return n->config->register_node && !(n->config->virtual_node && n->shuts_down);
}

bool node_status_is_unwritable(const struct node *n)
{
    return n->is_denied || (!n->object && !node_may_register(n) && k8s_watch_listed(&n->watch));
}

void node_build_status(struct node *n, bool beat)
{
    const struct k8s_node *now = node_of(n->object);

    arena_unref(n->status_arena);
    arena_unref(n->status_images);
    k8s_object_unref(n->status_of);
    n->status_arena = arena_new(NODE_ARENA_BYTES);
    n->status_images = n->images_arena ? arena_ref(n->images_arena) : NULL;
    n->status_of = n->object ? k8s_object_ref(n->object) : NULL;
    n->real_allocatable =
        status_compute(n, now ? &now->status : &no_status, clock_wall_ns(), beat, n->status_arena, &n->status);
    bool ready = node_status_ready(&n->status);
    if (ready != n->ready)
        log_info("node", ready ? "ready" : "not ready", "node=%s reason=" LOG_Q, n->facts->name,
                 LOG_QUOTE(ready ? "" : n->status.conditions.items[n->status.conditions.len - 1].message));
    n->ready = ready;
}

static void measure_annotations(struct node *n, struct node_annotations *a)
{
    struct machine_usage usage;
    machine_load_measure(n->config, &usage);
    a->waiting_percent = node_percent_step(a->waiting_percent, usage.waiting_percent);
    if (n->opts.starts)
        n->opts.starts(n->opts.user, &a->good, &a->failed);
    a->good = node_number_step(a->good);
    a->failed = node_number_step(a->failed);
    machine_energy_measure(&n->energy, "/sys", "/proc");
    a->joules = node_number_step(machine_energy_joules(&n->energy));
    uint64_t version = n->opts.compiled_version ? n->opts.compiled_version(n->opts.user) : 0;
    if (!n->compiled || version != n->compiled_version) {
        AUTO(buf_done) struct buf names = BUF_TEXT; /* of images, one each: as many as an annotation may well hold */
        for (size_t i = 0; n->opts.compiled && i < n->images_len; i++) {
            const char *name = n->images[i].names.items[n->images[i].names.len - 1];
            if (names.len + strlen(name) + 1 < COMPILED_BYTES && n->opts.compiled(n->opts.user, name))
                buf_printf(&names, "%s%s", names.len ? " " : "", name);
        }
        free(n->compiled);
        n->compiled = xstrdup(str_or(buf_str(&names), ""));
        n->compiled_version = version;
        a->compiled = json_hash_string(n->compiled);
    }
}

void node_measure(struct node *n)
{
    struct node_annotations measured = n->annotations;
    const int64_t now_ms = clock_boot_ms();

    if (n->opts.refresh)
        n->opts.refresh(n->opts.user);
    measure_annotations(n, &measured);
    if (now_ms < n->annotations_due_ms && !node_annotations_are_urgent(&n->annotations, &measured))
        return;
    n->annotations = measured;
    n->annotations_due_ms = now_ms + node_jitter_ms(n->facts->name, n->config->status_report_ms, 50, 150);
}

/* ---- requests -------------------------------------------------------------------------------------------- */

static void node_fail(struct node *n, const struct err *why)
{
    static const char *const doing[] = { "registration", "labels", "status" };
    int64_t wait_ms = backoff_next_ms(&n->backoff, backoff_chance(n->facts->name));
    k8s_writer_forget(&n->writers[n->doing]);
    if (n->doing == NODE_PATCHES_LABELS)
        n->labels_retry_ms =
            clock_boot_ms() + wait_ms + backoff_next_ms(&n->labels_backoff, backoff_chance(n->facts->name));
    loop_timer_start(&n->timer, wait_ms);
    if (!n->failing)
        log_warn("node", "API request failed, retrying", "node=%s doing=%s retry_ms=%lld error=" LOG_Q, n->facts->name,
                 doing[n->doing], (long long)wait_ms, LOG_QUOTE(why->msg));
    n->failing = true;
}

/* Takes the writer's turn, or makes sure that a pass starts when it is due. */
static bool node_take_turn(struct node *n, enum node_doing doing, uint64_t desired, uint64_t difference)
{
    const int64_t now_ms = clock_boot_ms(), due_ms = k8s_writer_due_ms(&n->writers[doing], desired, difference);

    if (due_ms <= now_ms) {
        k8s_writer_sent(&n->writers[doing], desired, difference, now_ms);
    } else if (due_ms < n->timer_due_ms) {
        n->timer_due_ms = due_ms;
        loop_timer_start(&n->timer, due_ms - now_ms);
    }
    return due_ms <= now_ms;
}

static void node_send(struct node *n, enum node_doing doing, const struct k8s_request *request)
{
    struct err err = ERR_INIT;
    n->doing = doing;
    if (k8s_call_start(&n->call, n->opts.client, request, &err) < 0)
        node_fail(n, &err);
}

/* Labels also go through the status subresource, as a kubelet's do. Webhooks for "nodes" do not intercept that. */
static void send_patch(struct node *n, enum node_doing doing, const struct buf *patch)
{
    node_send(n, doing,
              &(struct k8s_request){ .verb = K8S_PATCH,
                                     .purpose = K8S_FOR_HEARTBEAT,
                                     .kind = K8S_KIND_NODE,
                                     .name = n->facts->name,
                                     .subresource = "status",
                                     .body = buf_str(patch),
                                     .body_len = patch->len });
}

void node_create(struct node *n)
{
    const struct config *c = n->config;
    struct rt_runtime *rt = n->opts.runtime;
    AUTO(arena_unref) struct arena *arena = arena_new(NODE_ARENA_BYTES);
    const struct k8s_taint *taints;
    size_t taints_len = node_taints(c, arena, &taints);
    static const struct json_map none;
    struct k8s_node node = { .kind = "Node", .api_version = "v1" };
    struct err err = ERR_INIT;
    if (!c->register_node && c->virtual_node && log_is_news(clock_boot_ms(), "no node %s", n->facts->name))
        log_warn("node", "the Node does not exist: apply the manifest again to keep this node", "node=%s",
                 n->facts->name);
    if (!node_may_register(n) || !taints || !node_take_turn(n, NODE_CREATES, 0, 0))
        return;
    node.metadata.name = n->facts->name;
    node_labels(n->facts, c, rt->handlers, rt->handlers_len, NULL, true, arena, &node.metadata.labels);
    node.metadata.annotations = node_annotations_missing(&n->annotations, c, "", &none, arena);
    node.spec.provider_id = str_empty(c->provider_id) ? NULL : c->provider_id;
    node.spec.taints.items = taints;
    node.spec.taints.len = taints_len;
    if (c->virtual_node && node_template_load(&node, arena, &err) < 0) {
        n->doing = NODE_CREATES;
        node_fail(n, &err);
        return;
    }
    node_build_status(n, true);
    node.status = n->status;
    effect("register node");
    node_send(n, NODE_CREATES,
              &(struct k8s_request){
                  .verb = K8S_CREATE, .purpose = K8S_FOR_HEARTBEAT, .kind = K8S_KIND_NODE, .object = &node });
}

/* Like a kubelet, the agent restores these whenever another client changes them. */
static uint64_t enforced_metadata_hash(const struct k8s_object_meta *meta)
{
    const char *const values[] = { json_map_get(&meta->labels, NODE_OS_LABEL),
                                   json_map_get(&meta->labels, NODE_ARCH_LABEL),
                                   json_map_get(&meta->annotations, NODE_PROVIDED_IPS) };
    uint64_t hash = 0;

    for (size_t i = 0; i < ARRAY_LEN(values); i++)
        hash = json_hash_mix(hash, json_hash_string(str_or(values[i], "")));
    return hash;
}

/* Labels and annotations are sent once for each change, whatever the server stores of them. */
static void labels_are_sent(struct node *n, const struct k8s_node *node)
{
    free(n->labelled_uid);
    n->labelled_uid = node ? xstrdup(node->metadata.uid) : NULL;
    n->labelled_hash = node ? enforced_metadata_hash(&node->metadata) : 0;
    n->annotations_sent = n->annotations;
    backoff_reset(&n->labels_backoff);
}

bool node_patch_labels(struct node *n, const struct k8s_node *now)
{
    struct rt_runtime *rt = n->opts.runtime;
    AUTO(arena_unref) struct arena *arena = arena_new(NODE_ARENA_BYTES);
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    struct k8s_node before = { .metadata.labels = now->metadata.labels }, after = before;
    const bool is_first = !str_eq(n->labelled_uid, now->metadata.uid);
    if (!is_first && n->labelled_hash == enforced_metadata_hash(&now->metadata) &&
        memcmp(&n->annotations, &n->annotations_sent, sizeof n->annotations) == 0)
        return false;
    if (clock_boot_ms() < n->labels_retry_ms || n->runtime_lost_ms) /* The handlers may be unknown. */
        return false;
    node_labels(n->facts, n->config, rt->handlers, rt->handlers_len, &now->metadata.labels, is_first, arena,
                &after.metadata.labels);
    after.metadata.annotations =
        node_annotations_missing(&n->annotations, n->config, n->compiled, &now->metadata.annotations, arena);
    const struct json_pair stale = { NODE_PROVIDED_IPS, json_map_get(&now->metadata.annotations, NODE_PROVIDED_IPS) };
    if (stale.value && !node_provided_ips(n->config, arena))
        before.metadata.annotations = (struct json_map){ &stale, 1 }; /* the patch removes it */
    if (k8s_patch_diff(K8S_STRATEGIC_MERGE_PATCH, &k8s_node_type, &before, &after, &patch)) {
        const uint64_t desired = json_hash_mix(json_hash_string(buf_str(&patch)), json_hash_string(now->metadata.uid));
        if (!node_take_turn(n, NODE_PATCHES_LABELS, desired, 0))
            return false;
        send_patch(n, NODE_PATCHES_LABELS, &patch);
        return true;
    }
    labels_are_sent(n, now);
    return false;
}

bool node_patch_status(struct node *n, const struct k8s_node *now)
{
    struct k8s_writer *writer = &n->writers[NODE_PATCHES_STATUS];
    const bool beat = n->in_use_pending || clock_boot_ms() >= n->report_due_ms;
    const uint64_t difference = status_difference(n, &now->status);
    AUTO(buf_done) struct buf patch = BUF_TEXT;

    if (!n->in_use_pending && n->opts.in_use_settled)
        n->opts.in_use_settled(n->opts.user);
    node_build_status(n, true);
    if ((!beat && !difference) ||
        !k8s_patch_status(&k8s_node_status_type, &now->status, &n->status, now->metadata.uid, &patch))
        return false;
    if (beat)
        k8s_writer_forget(writer);
    const uint64_t desired = json_hash_mix(status_difference(n, &no_status), json_hash_string(now->metadata.uid));
    /* What the server does not store waits for the periodic report, because the writer's own resync has no jitter. */
    if (writer->has_desired && desired == writer->desired && difference == writer->persistent)
        return false;
    if (!node_take_turn(n, NODE_PATCHES_STATUS, desired, difference))
        return desired != writer->desired;
    n->reports_change |= difference && difference != writer->persistent;
    n->in_use_pending |= strstr(buf_str(&patch), "\"volumesInUse\"") != NULL;
    send_patch(n, NODE_PATCHES_STATUS, &patch);
    return true;
}

/* Records what the server has stored of a successful write. */
static void node_note_written(struct node *n, const struct k8s_node *stored)
{
    const struct k8s_node *before = node_of(n->status_of);

    if (n->doing == NODE_PATCHES_LABELS) {
        labels_are_sent(n, stored);
        return;
    }
    if (n->doing == NODE_CREATES)
        log_info("node", "registered", "node=%s", n->facts->name);
    else
        k8s_writer_set_remaining(&n->writers[NODE_PATCHES_STATUS], status_difference(n, &stored->status));
    node_status_events(before ? &before->status : &no_status, &n->status, node_record_status, n);
    /* As in the kubelet, a change shifts the periodic reports: it may have happened on all nodes at once. */
    const int shift = TAKE(n->reports_change, false) ? 50 : 0;
    n->report_due_ms =
        clock_boot_ms() + node_jitter_ms(n->facts->name, n->config->status_report_ms, 100 - shift, 100 + shift);
    n->in_use_pending = false;
}

void node_on_answer(struct k8s_call *c, const struct k8s_result *r)
{
    struct node *n = container_of(c, struct node, call);
    bool refused = r->outcome == K8S_FORBIDDEN || r->outcome == K8S_INVALID;
    n->is_denied = n->doing != NODE_PATCHES_LABELS && (r->outcome == K8S_UNAUTHORIZED || r->outcome == K8S_FORBIDDEN);
    if (n->doing == NODE_PATCHES_LABELS && refused) { /* NodeRestriction: a node without its labels is still a node */
        log_warn("node", "the API server refused the labels, continuing without them", "node=%s error=" LOG_Q,
                 n->facts->name, LOG_QUOTE(r->err.msg));
        labels_are_sent(n, node_of(n->object));
        loop_defer_start(&n->reconcile_soon);
        return;
    }
    if (r->outcome == K8S_NOT_FOUND && n->object) { /* before the watch reports it */
        node_object_is_gone(n);
        return;
    }
    if (r->outcome != K8S_OK) { /* created by a predecessor: the watch is about to say so */
        node_fail(n, &r->err);
        return;
    }
    if (n->failing)
        log_info("node", "the API server accepts the Node object again", "node=%s", n->facts->name);
    n->failing = false;
    backoff_reset(&n->backoff);
    node_note_written(n, node_of(r->object));
    node_take_newer(n, r->object);
    loop_defer_start(&n->reconcile_soon);
}
