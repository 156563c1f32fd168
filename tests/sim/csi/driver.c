/* SPDX-License-Identifier: Apache-2.0 */
/*
 * driver.c - a CSI driver behind base/grpc.h, which checks each call against the specification.
 *
 * It works on one call for each volume and refuses others with ABORTED. A call goes on after its caller has timed out
 * or died.
 */
#include <errno.h>

#include "base/grpc.h"
#include "base/http.h"
#include "base/str.h"
#include "csi_messages.h"
#include "world.h"

#define USUAL_SOCKET ROOT "/plugins/" DRIVER_NAME "/csi.sock"

enum method { GET_INFO, GET_CAPABILITIES, GET_STATS, STAGE, PUBLISH, EXPAND, UNPUBLISH, UNSTAGE, METHODS };
static const char *const method_names[METHODS] = { "NodeGetInfo",         "NodeGetCapabilities", "NodeGetVolumeStats",
                                                   "NodeStageVolume",     "NodePublishVolume",   "NodeExpandVolume",
                                                   "NodeUnpublishVolume", "NodeUnstageVolume" };

struct rpc {
    struct list node;
    struct grpc_client_call *caller; /* NULL: nobody waits for the response any more. */
    enum method method;
    struct sim_volume *volume;
    struct sim_path *at;
    enum grpc_code code;
    bool holds_lock, has_effect;
    int64_t value; /* the number of the attachment, or the size */
    struct loop_timer end, deadline;
};

static struct list rpcs = LIST_INIT(rpcs);
static const char *const versions[] = { "1.0.0" };
static struct plugin plugin = { .type = "CSIPlugin", .name = DRIVER_NAME, .versions = versions, .versions_len = 1 };

/* ---- effects ---- */

void driver_mount(struct sim_volume *v, struct sim_path *at)
{
    const bool is_device = v->is_block && at != &v->staging;

    if (is_device)
        disk_put_file(at->path, "");
    else
        disk_put_directory(at->path);
    at->is_active = true;
    if (!at->mounts && (is_device || !v->is_block))
        at->mounts = 1;
}

static void apply_effect(const struct rpc *rpc)
{
    struct sim_path *at = rpc->at;

    if (rpc->method == STAGE || rpc->method == PUBLISH) {
        driver_mount(rpc->volume, at);
        at->mounts += at->mounts && draw_fault();
    }
    if (rpc->method == STAGE)
        rpc->volume->staged_attachment = (unsigned)rpc->value;
    if (rpc->method == STAGE && rpc->volume->is_block && sim_chance(30)) { /* NodeUnstageVolume may leave it. */
        AUTO(free) char *file = xasprintf("%s/device", at->path);
        disk_put_file(file, "");
    }
    if (rpc->method == EXPAND)
        rpc->volume->node_bytes = rpc->value;
    if (rpc->method != UNPUBLISH && rpc->method != UNSTAGE)
        return;
    /* A driver that has left a file in the staging path of a block volume does not remove it in a repeated call. */
    const bool may_remove = at->is_active || rpc->method != UNSTAGE || !rpc->volume->is_block;
    at->is_active = false;
    at->mounts -= at->mounts && !draw_fault();
    counts[COUNT_LEFT_MOUNTS] += at->mounts > 0;
    if (!at->mounts && sim_chance(50) && may_remove)
        disk_remove_tree(at->path);
}

/* ---- responses ---- */

static void respond(struct rpc *rpc, enum grpc_code code)
{
    static const struct csi_enum types[] = { { 1 }, { 2 }, { 3 } };
    static const struct csi_usage usage = { .available = 1, .total = 3, .used = 2, .unit = CSI_BYTES };
    const struct csi_capability items[] = { { world.driver.stages ? &types[0] : NULL },
                                            { world.driver.has_stats ? &types[1] : NULL },
                                            { world.driver.expands ? &types[2] : NULL } };
    const struct csi_capabilities capabilities = { { items, ARRAY_LEN(items) } };
    const struct csi_stats_response stats = { { &usage, 1 } };
    const struct csi_node_info info = { .node_id = "n" };
    const void *response = rpc->method == GET_CAPABILITIES ? (const void *)&capabilities
                           : rpc->method == GET_STATS      ? (const void *)&stats
                                                           : (const void *)&info;
    struct grpc_client_call *caller = rpc->caller;

    if (!caller)
        return;
    grpc_client_cancel(caller);
    if (!world.is_dying)
        caller->on_done(caller, &(struct grpc_status){ .code = code, .message = "" }, code ? NULL : response);
}

static void rpc_end(struct rpc *rpc, enum grpc_code code, bool has_effect)
{
    trace("%s %s ends with code %d%s", method_names[rpc->method], rpc->at ? rpc->at->path : "", code,
          has_effect ? "" : ", without effect");
    list_remove(&rpc->node);
    loop_timer_stop(&rpc->end);
    loop_timer_stop(&rpc->deadline);
    if (rpc->holds_lock)
        rpc->volume->is_busy = false;
    if (has_effect)
        apply_effect(rpc);
    respond(rpc, code);
    free(rpc);
}

static void rpc_on_end(struct loop_timer *t)
{
    struct rpc *rpc = container_of(t, struct rpc, end);

    rpc_end(rpc, rpc->code, rpc->has_effect);
}

static void rpc_on_deadline(struct loop_timer *t)
{
    counts[COUNT_LATE_CALLS]++;
    respond(container_of(t, struct rpc, deadline), GRPC_DEADLINE_EXCEEDED);
}

/* ---- the rules for callers ---- */

static void check_secret(const struct rpc *rpc, const struct csi_secret *items, size_t len)
{
    if (rpc->volume->has_secret && (len != 1 || items->value.len != volume_key.len ||
                                    memcmp(items->value.data, volume_key.data, volume_key.len) != 0))
        violation("%s gets an incomplete secret", method_names[rpc->method]);
}

static void check_publish(const struct rpc *rpc, const struct csi_publish_request *request)
{
    const struct sim_volume *v = rpc->volume;
    const struct sim_pod *pod = &world.pods[rpc->at - v->targets];

    check_secret(rpc, request->secrets.items, request->secrets.len);
    if (world.driver.wants_token != (request->volume_context.len == 1))
        violation("%s is published with the wrong tokens", v->name);
    if (!world.driver.stages || v->is_inline || v->is_busy)
        return;
    if (!v->staging.is_active || !str_eq(request->staging_target_path, v->staging.path))
        violation("%s is published, but is not staged", v->name);
    /* The Node has shown the new attachment before this request began. */
    if (v->is_attached && pod->request == POD_SETS_UP && !pod->is_ready && pod->request_ms > v->attached_ms + 1000 &&
        v->staged_attachment != v->attachments)
        violation("%s is published, but was staged for an earlier attachment", v->name);
}

/* Every request about a volume begins with its ID. */
static void check_request(struct rpc *rpc, const void *message)
{
    const struct csi_stage_request *stage = message;
    const struct csi_publish_request *publish = message;
    const struct csi_expand_request *expand = message;
    const char *path = rpc->method == STAGE     ? stage->staging_target_path
                       : rpc->method == PUBLISH ? publish->target_path
                                                : ((const char *const *)message)[1];
    struct rpc *other;

    rpc->at = find_path(path, &rpc->volume);
    if (!rpc->at || !str_eq(rpc->volume->handle, *(const char *const *)message)) {
        violation("%s names the wrong volume or path: %s", method_names[rpc->method], path);
        rpc->method = GET_INFO;
        return;
    }
    list_each(other, &rpcs, struct rpc, node) {
        if (other->caller && other->volume == rpc->volume)
            violation("%s overlaps with %s", method_names[rpc->method], method_names[other->method]);
    }
    if (rpc->method == STAGE) {
        check_secret(rpc, stage->secrets.items, stage->secrets.len);
        (void)str_to_i64(str_or(json_map_get(&stage->publish_context, "number"), "0"), 0, INT32_MAX, &rpc->value);
    }
    if (rpc->method == PUBLISH)
        check_publish(rpc, publish);
    if (rpc->method == EXPAND)
        rpc->value = expand->capacity_range.required_bytes;
    if (rpc->method == EXPAND && rpc->value > rpc->volume->wanted_bytes)
        violation("%s is expanded beyond the size of its disk", rpc->volume->name);
    if (rpc->method == UNSTAGE && is_published_anywhere(rpc->volume))
        violation("%s is unstaged while it is published", rpc->volume->name);
    if ((rpc->method == STAGE || rpc->method == UNSTAGE) && !world.driver.stages)
        violation("%s is called, but the driver does not stage", method_names[rpc->method]);
}

/* Returns how long the call takes. */
static int64_t draw_fate(struct rpc *rpc)
{
    const bool mounts = rpc->method == PUBLISH || (rpc->method == STAGE && !rpc->volume->is_block);
    const bool is_refused = (rpc->method == STAGE || rpc->method == PUBLISH) &&
                            sim_now_ms() < world.driver.outage_end_ms;

    rpc->has_effect = true;
    switch (is_refused ? 0 : draw_fault() ? sim_random(5) : 5) {
    case 0: /* Some drivers return a final error after they have mounted. */
        counts[COUNT_FINAL_ERRORS]++;
        rpc->code = rpc->method == PUBLISH && sim_chance(30) ? GRPC_FAILED_PRECONDITION : GRPC_INTERNAL;
        rpc->has_effect = (mounts || rpc->method >= UNPUBLISH) && sim_chance(20);
        break;
    case 1:
        counts[COUNT_TRANSIENT_ERRORS]++;
        rpc->code = sim_chance(50) ? GRPC_UNAVAILABLE : GRPC_RESOURCE_EXHAUSTED;
        rpc->has_effect = sim_chance(50);
        break;
    case 2:
        return 100000 + (int64_t)sim_random(150000);
    case 3:
        return (int64_t)sim_random(20000);
    default:
        break;
    }
    return (int64_t)sim_random(30);
}

/* ---- base/grpc.h ---- */

void grpc_client_init(struct grpc_client_call *a, grpc_message_fn on_message, grpc_done_fn on_done)
{
    *a = (struct grpc_client_call){ .on_message = on_message, .on_done = on_done };
}

int grpc_client_start(struct grpc_client_call *a, struct http_pool *pool, const struct grpc_request *request,
                      struct err *err)
{
    int64_t takes_ms = 0;

    (void)pool, (void)err;
    if (draw_death())
        return 0;
    struct rpc *rpc = a->impl = NEW(struct rpc);
    while (!str_has_suffix(request->method, method_names[rpc->method]))
        rpc->method++;
    if (rpc->method >= GET_STATS)
        check_request(rpc, request->message);
    counts[COUNT_DRIVER_CALLS]++;
    trace("%s %s", method_names[rpc->method], rpc->at ? rpc->at->path : "");
    if (!world.driver.is_up || !str_eq(request->socket, plugin.endpoint)) {
        rpc->code = GRPC_UNAVAILABLE;
    } else if (rpc->method >= STAGE && rpc->volume->is_busy) {
        rpc->code = GRPC_ABORTED;
    } else {
        takes_ms = draw_fate(rpc);
        if (rpc->method >= STAGE)
            rpc->holds_lock = rpc->volume->is_busy = true;
    }
    rpc->caller = a;
    list_push_back(&rpcs, &rpc->node);
    loop_timer_init(&rpc->end, world.loop, "rpc", rpc_on_end);
    loop_timer_init(&rpc->deadline, world.loop, "rpc", rpc_on_deadline);
    loop_timer_start(&rpc->end, takes_ms);
    if (takes_ms >= request->timeout_ms)
        loop_timer_start(&rpc->deadline, request->timeout_ms);
    return 0;
}

void grpc_client_cancel(struct grpc_client_call *a)
{
    struct rpc *rpc = TAKE_PTR(a->impl);

    if (rpc)
        rpc->caller = NULL;
}

char *grpc_status_text(const struct grpc_status *s)
{
    return xasprintf("rpc error %d", s->code);
}

struct http_pool *grpc_pool_new(struct loop *loop, const char *name)
{
    (void)loop, (void)name;
    return NULL;
}

struct http_pool *http_pool_free(struct http_pool *pool)
{
    (void)pool;
    return NULL;
}

/* ---- the driver's process and its registrar ---- */

void driver_reset(void)
{
    plugin.endpoint = world.driver.has_usual_socket ? USUAL_SOCKET : "/elsewhere/csi.sock";
}

/* The calls lose their effect, or have had it. Their callers get the error when the loop turns. */
void driver_crash(void)
{
    struct rpc *rpc;

    world.driver.is_up = false;
    list_each(rpc, &rpcs, struct rpc, node) {
        if (TAKE(rpc->has_effect, false) && sim_chance(50))
            apply_effect(rpc);
        if (TAKE(rpc->holds_lock, false))
            rpc->volume->is_busy = false;
        rpc->code = GRPC_UNAVAILABLE;
        if (rpc->caller)
            loop_timer_start(&rpc->end, 0);
        else
            rpc_end(rpc, rpc->code, false);
    }
}

bool driver_is_busy(void)
{
    return !list_empty(&rpcs);
}

void driver_register(void)
{
    if (!agent_is_alive() || !world.driver.is_up || TAKE(world.driver.is_registered, true))
        return;
    const struct plugin_handler handler = csi_plugin_handler(world.csi);
    struct err err = ERR_INIT;
    if (handler.check(handler.user, &plugin, &err) < 0)
        violation("the driver is refused: %s", err.msg);
    handler.added(handler.user, &plugin);
}

void driver_deregister(void)
{
    if (TAKE(world.driver.is_registered, false) && agent_is_alive())
        csi_plugin_handler(world.csi).removed(world.csi, &plugin);
}

void plugins_finish_registration(const struct plugin *p, const struct err *err)
{
    (void)p;
    trace("registration: %s", err ? err->msg : "ok");
    if (err)
        driver_deregister();
}
