/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peers.c - the plugins, the drivers, the API server's claims and the disk, behind the functions that
 * agent/resources/devices calls. A request that the agent has abandoned can still take effect.
 */
#include <errno.h>

#include "base/file.h"
#include "base/http.h"
#include "base/limits.h"
#include "bed.h"
#include "k8s/rest.h"
#include "world_private.h"

enum method { OPTIONS, PREFER, ALLOCATE, PRE_START, PREPARE, UNPREPARE, WATCH };
enum { METHOD, PEER, DEVICE }; /* the indexes of answer.numbers */

/* ---- device plugins ---- */

static void plugin_register_soon(struct bed_plugin *p)
{
    if (p->up && bed.world.providers.devices)
        loop_timer_start(&p->registration, (int64_t)sim_random(sim_chance(10) ? 20000 : 300));
}

static void plugin_on_registration(struct loop_timer *t)
{
    struct bed_plugin *p = container_of(t, struct bed_plugin, registration);

    if (p->up && !p->registering) {
        p->registering = true;
        endpoint_register(bed.world.providers.devices, "/plugins", (struct grpc_call *)(void *)p,
                          &(struct register_request){ "v1beta1", p->variable, p->resource });
    } else {
        plugin_register_soon(p);
    }
}

void grpc_respond(struct grpc_call *c, const void *response)
{
    (void)response;
    ((struct bed_plugin *)(void *)c)->registering = false;
}

void grpc_fail(struct grpc_call *c, enum grpc_code code, const char *fmt, ...)
{
    (void)code, (void)fmt;
    grpc_respond(c, NULL);
    plugin_register_soon((struct bed_plugin *)(void *)c);
}

/* Device 0 is listed twice. */
static void plugin_on_send(struct loop_timer *t)
{
    struct bed_plugin *p = container_of(t, struct bed_plugin, send);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct plugin_device *all = arena_alloc(arena, (p->devices + 1) * sizeof(*all));

    if (!p->up) {
        plugin_break_stream(p);
        return;
    }
    for (size_t i = 0; i <= p->devices; i++) {
        const size_t n = i % p->devices;
        all[i].id = arena_printf(arena, "%zu", n);
        all[i].health = n < 32 && p->unhealthy >> n & 1 ? "Unhealthy" : "Healthy";
    }
    for (size_t i = 0; i < ARRAY_LEN(p->streams); i++)
        if (p->streams[i])
            p->streams[i]->on_message(p->streams[i], &(struct list_and_watch){ { all, p->devices + 1 } });
}

void plugin_break_stream(struct bed_plugin *p)
{
    for (size_t i = 0; i < ARRAY_LEN(p->streams); i++) {
        struct grpc_client_call *stream = TAKE_PTR(p->streams[i]);

        if (stream)
            stream->on_done(stream, &(struct grpc_status){ GRPC_UNAVAILABLE, "EOF", -ECONNRESET }, NULL);
    }
}

void plugin_set_up(struct bed_plugin *p, bool up)
{
    p->up = up;
    plugin_break_stream(p);
    plugin_register_soon(p);
}

void plugin_set_unhealthy(struct bed_plugin *p, uint32_t mask)
{
    p->unhealthy = mask;
    bed.may_refuse |= mask != 0;
    loop_timer_start(&p->send, 1);
}

static uint32_t mask_of(const struct device_ids *ids)
{
    uint32_t mask = 0;

    for (size_t i = 0; i < ids->ids.len; i++) {
        const unsigned long n = strtoul(ids->ids.items[i], NULL, 10);
        mask |= n < 32 ? UINT32_C(1) << n : 0;
    }
    return mask;
}

static void plugin_apply(struct answer *a)
{
    struct bed_plugin *p = &bed.plugins[a->numbers[PEER]];
    const uint32_t mask = (uint32_t)strtoul(a->text, NULL, 10);

    if (!p->up || p->deaf) {
        (void)err_set(&a->err, -ECONNREFUSED, "connection refused");
    } else if (a->numbers[METHOD] == OPTIONS && p->fails_options) {
        (void)err_set(&a->err, -EIO, "the hardware is not ready");
    } else if (a->numbers[METHOD] == ALLOCATE) {
        p->allocated |= mask;
        p->allocations++;
    } else if (a->numbers[METHOD] == PRE_START) {
        p->pre_started |= mask;
    }
}

/* The plugin prefers the last devices, whether or not they are available, and one that does not exist. */
static void plugin_respond(struct answer *a, struct grpc_client_call *call, const struct grpc_status *ok)
{
    static const char *const preferred[] = { "none", "3", "3", "2" };
    const struct bed_plugin *p = &bed.plugins[a->numbers[PEER]];
    const struct json_pair envs[] = { { p->variable, a->text }, { "EMPTY", "" } };
    const struct container_response container = { .envs = { envs, ARRAY_LEN(envs) } };
    const struct device_ids ids = { { preferred, ARRAY_LEN(preferred) } };

    if (a->numbers[METHOD] == ALLOCATE)
        call->on_done(call, ok, &(struct allocate_response){ { &container, 1 } });
    else if (a->numbers[METHOD] == PREFER)
        call->on_done(call, ok, &(struct device_id_lists){ { &ids, 1 } });
    else
        call->on_done(call, ok, &p->options);
}

/* ---- DRA drivers ---- */

#define DISK_CLAIMS_FIELDS(F) F(objects, claim_record, claims, "claims", 0)
JSON_STRUCT(disk_claims, DISK_CLAIMS_FIELDS);
JSON_TYPE(disk_claims, DISK_CLAIMS_FIELDS);

static const struct claim_record *synced_claim(const char *uid, struct arena *arena)
{
    const char *text = str_or(bed.synced_checkpoint, "{}");
    struct disk_claims disk;

    if (json_decode(&disk_claims_type, text, strlen(text), NULL, arena, &disk, NULL) < 0)
        abort();
    for (size_t i = 0; i < disk.claims.len; i++)
        if (str_eq(disk.claims.items[i].uid, uid))
            return &disk.claims.items[i];
    return NULL;
}

/* Returns the device that the scheduler gave to the pods of the synced record. */
static int driver_check_call(const struct bed_driver *v, enum method method, const char *uid)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    const struct claim_record *r = synced_claim(uid, arena);
    bool recorded = false;

    for (size_t i = 0; r && i < r->called; i++)
        recorded |= str_eq(r->drivers.items[i], v->plugin.name);
    if (!recorded || (method == UNPREPARE && r->prepared))
        bed_violate("%s is called for claim %s before the checkpoint is synced", v->plugin.name, uid);
    for (size_t i = 0; r && i < bed.pods_len; i++)
        if (STRINGS_HAVE(r->pods, bed.pods[i].uid))
            return bed.pods[i].claim.devices[v - bed.drivers];
    return NO_DEVICE;
}

static void driver_apply(struct answer *a)
{
    struct bed_driver *v = &bed.drivers[a->numbers[PEER]];
    const int64_t device = a->numbers[DEVICE];

    if (!v->up || str_has_prefix(a->more, "crashed")) {
        (void)err_set(&a->err, -ECONNREFUSED, "connection refused");
    } else if (a->numbers[METHOD] == WATCH) {
        (void)err_set(&a->err, -ENOSYS, "unknown service");
    } else if (a->numbers[METHOD] == PREPARE) {
        if (v->owners[device][0] && !str_eq(v->owners[device], a->uid))
            bed_violate("a device is prepared for %s before it is unprepared for %s", a->uid, v->owners[device]);
        (void)snprintf(v->owners[device], sizeof(v->owners[device]), "%s", a->uid);
        v->usable[device] = true;
        v->prepares++;
    } else if (v->fails_unprepare) {
        (void)err_set(&a->err, -EIO, "the device is busy");
    } else {
        if (bed_claim_is_in_use(a->uid))
            bed_violate("claim %s is unprepared while a container uses it", a->uid);
        for (size_t i = 0; i < DRIVER_DEVICES; i++)
            if (str_eq(v->owners[i], a->uid))
                v->owners[i][0] = '\0';
        v->unprepares++;
    }
}

/* Driver 0 names the request of its device, and driver 1 names none. */
static void driver_respond(struct answer *a, struct grpc_client_call *call, const struct grpc_status *ok)
{
    static const char *const requests[] = { "it" };
    AUTO(free) char *name = xasprintf("dra.example.org/%d=%d", (int)a->numbers[PEER], (int)a->numbers[DEVICE]);
    const char *const cdi[] = { name };
    const struct dra_device device = {
        { requests, a->numbers[PEER] == 0 }, "pool", strchr(name, '=') + 1, { cdi, 1 }, ""
    };
    const struct prepare_entry prepared = { a->uid, { { &device, 1 }, a->err.msg } };
    const struct unprepare_entry unprepared = { a->uid, { a->err.msg } };

    if (a->numbers[METHOD] == PREPARE)
        call->on_done(call, ok, &(struct prepare_response){ { &prepared, 1 } });
    else
        call->on_done(call, ok, &(struct unprepare_response){ { &unprepared, 1 } });
}

static void driver_on_registration(struct loop_timer *t)
{
    struct bed_driver *v = container_of(t, struct bed_driver, registration);
    const struct plugin_handler handler = devices_plugin_handler(bed.world.providers.devices);

    if (TAKE(v->registered, v->up))
        handler.removed(handler.user, &v->plugin);
    if (v->up && handler.check(handler.user, &v->plugin, NULL) == 0)
        handler.added(handler.user, &v->plugin);
}

void driver_crash(struct bed_driver *v)
{
    struct grpc_client_call *stream = TAKE_PTR(v->health);

    v->up = false;
    if (stream)
        stream->on_done(stream, &(struct grpc_status){ GRPC_UNAVAILABLE, "EOF", -ECONNRESET }, NULL);
}

void driver_set_up(struct bed_driver *v, bool up)
{
    driver_crash(v);
    v->up = up;
    if (bed.world.providers.devices)
        loop_timer_start(&v->registration, (int64_t)sim_random(sim_chance(10) ? 20000 : 300));
}

void plugins_finish_registration(const struct plugin *p, const struct err *err)
{
    (void)p, (void)err;
}

/* ---- gRPC ---- */

static void grpc_deliver(struct answer *a)
{
    struct grpc_client_call *call = a->user;
    const bool is_driver = a->numbers[METHOD] == PREPARE || a->numbers[METHOD] == UNPREPARE;
    struct grpc_status status = { a->err.code ? GRPC_UNKNOWN : GRPC_OK, a->err.msg, 0 };

    if (!call)
        return;
    call->impl = NULL;
    a->user = NULL;
    if (a->fate.hangs || a->fate.lies || a->err.code == -ECONNREFUSED)
        status.error = a->fate.hangs ? -ETIMEDOUT : -ECONNRESET;
    if (a->numbers[METHOD] == ALLOCATE && a->err.code && status.error != -ECONNRESET)
        bed.may_refuse = true;
    if (a->numbers[METHOD] == OPTIONS && a->err.code) /* Its container is restarted. */
        plugin_register_soon(&bed.plugins[a->numbers[PEER]]);
    log_debug("grpc", "response", "method=%d peer=%d claim=%s devices=%s error=" LOG_Q, (int)a->numbers[METHOD],
              (int)a->numbers[PEER], str_or(a->uid, ""), str_or(a->text, ""), LOG_QUOTE(a->err.msg));
    if (a->err.code == -ECONNREFUSED)
        status.error = -ECONNREFUSED;
    if (is_driver && !status.error && (!a->err.code || sim_chance(50)))
        driver_respond(a, call, &(struct grpc_status){ GRPC_OK, "", 0 });
    else if (a->err.code)
        call->on_done(call, &status, NULL);
    else
        plugin_respond(a, call, &status);
}

static void check_no_overlap(const struct answer *a)
{
    struct answer *other;

    list_each(other, &bed.world.pending, struct answer, node)
        if (other != a && other->tell == grpc_deliver && other->user &&
            (a->uid ? str_eq(a->uid, other->uid)
                    : a->numbers[METHOD] == ALLOCATE && !memcmp(a->numbers, other->numbers, sizeof(a->numbers))))
            bed_violate("two calls overlap for %s", str_or(a->uid, "a device plugin"));
}

static enum method method_of(const char *path)
{
    static const char *const names[] = {
        "/GetDevicePluginOptions", "/GetPreferredAllocation", "/Allocate",
        "/PreStartContainer",      "/NodePrepareResources",   "/NodeUnprepareResources"
    };
    size_t i = 0;

    while (i < WATCH && !str_has_suffix(path, names[i]))
        i++;
    return (enum method)i;
}

int grpc_client_start(struct grpc_client_call *call, struct http_pool *pool, const struct grpc_request *r,
                      struct err *err)
{
    const size_t peer = str_has_suffix(r->socket, "NIC") || str_has_suffix(r->socket, "1");

    (void)pool, (void)err;
    if (str_eq(r->method, "/v1.DRAResourceHealth/NodeWatchResources") && bed.drivers[peer].up) {
        bed.drivers[peer].health = call;
        return 0;
    }
    if (str_has_suffix(r->method, "/ListAndWatch")) {
        size_t i = 0;

        while (bed.plugins[peer].streams[i])
            if (++i == ARRAY_LEN(bed.plugins[peer].streams))
                abort(); /* The agent leaks connections. */
        bed.plugins[peer].streams[i] = call;
        loop_timer_start(&bed.plugins[peer].send, (int64_t)sim_random(20));
        return 0;
    }
    const enum method method = method_of(r->method);
    struct answer *a = answer_new(&bed.world, method >= PREPARE ? CALL_DRA_DRIVER : CALL_DEVICE_PLUGIN, 50, NULL, call);
    call->impl = a;
    a->tell = grpc_deliver;
    a->effect = method >= PREPARE ? driver_apply : plugin_apply;
    a->numbers[METHOD] = method;
    a->numbers[PEER] = (int64_t)peer;
    a->more = xstrdup(r->socket);
    if (method == PREPARE || method == UNPREPARE) {
        a->uid = xstrdup(((const struct dra_request *)r->message)->claims.items[0].uid);
        a->numbers[DEVICE] = bed.world.dying ? 0 : driver_check_call(&bed.drivers[peer], method, a->uid);
        if (method == PREPARE && a->numbers[DEVICE] == NO_DEVICE)
            (void)err_set(&a->err, -EIO, "the claim is not allocated");
    } else {
        const struct device_ids *ids =
            method == ALLOCATE ? ((const struct device_id_lists *)r->message)->containers.items : r->message;
        a->text = xasprintf("%u", method == ALLOCATE || method == PRE_START ? mask_of(ids) : 0);
    }
    check_no_overlap(a);
    return 0;
}

void grpc_client_init(struct grpc_client_call *a, grpc_message_fn on_message, grpc_done_fn on_done)
{
    if (a->impl)
        bed_violate("a call is started while it is in flight");
    *a = (struct grpc_client_call){ .on_message = on_message, .on_done = on_done };
}

void grpc_client_cancel(struct grpc_client_call *call)
{
    struct answer *a = TAKE_PTR(call->impl);

    if (a)
        a->user = NULL;
    if (bed.drivers[0].health == call)
        bed.drivers[0].health = NULL;
    for (size_t p = 0; p < PLUGINS; p++)
        for (size_t i = 0; i < ARRAY_LEN(bed.plugins[p].streams); i++)
            if (bed.plugins[p].streams[i] == call)
                bed.plugins[p].streams[i] = NULL;
}

char *grpc_status_text(const struct grpc_status *s)
{
    return xstrdup(s->message);
}

struct http_pool *grpc_pool_new(struct loop *loop, const char *name)
{
    (void)loop, (void)name;
    return NULL;
}

struct http_pool *http_pool_free(struct http_pool *pool)
{
    return pool;
}

int device_sockets_open(struct devices *d, struct err *err)
{
    (void)d, (void)err;
    return 0;
}

void device_sockets_close(struct devices *d)
{
    (void)d;
}

/* ---- the API server ---- */

/* A claim is allocated to, and reserved for, those of its pods that are neither gone nor terminal. */
static struct k8s_object *claim_object(const char *name)
{
    static const char *const device_names[] = { "0", "1" };
    struct k8s_claim_consumer consumers[BED_PODS];
    struct k8s_allocated_device results[DRIVERS];
    struct k8s_allocation allocation = { { { results, 0 } } };
    struct k8s_resource_claim_object claim = { .metadata = { .name = name, .namespace = "default" },
                                               .status.reserved_for.items = consumers };
    struct k8s_object *object = NULL;

    for (size_t i = 0; i < bed.pods_len; i++) {
        const struct bed_pod *pod = &bed.pods[i];

        if (!str_eq(pod->claim.name, name) || !bed_holds(pod))
            continue;
        claim.metadata.uid = pod->claim.uid;
        claim.status.allocation = &allocation;
        consumers[claim.status.reserved_for.len++] = (struct k8s_claim_consumer){ .uid = pod->uid };
        allocation.devices.results.len = 0;
        for (size_t v = 0; v < DRIVERS; v++)
            if (pod->claim.devices[v] != NO_DEVICE)
                results[allocation.devices.results.len++] = (struct k8s_allocated_device){
                    .request = "it",
                    .driver = bed.drivers[v].plugin.name,
                    .pool = "pool",
                    .device = device_names[pod->claim.devices[v]],
                    .skip_node_operations = { &bed.drivers[v].skips, bed.drivers[v].skips ? 1 : 0 },
                };
    }
    if (claim.metadata.uid && k8s_object_new(&k8s_resource_claim_object_type, &claim, NULL, &object, NULL) < 0)
        abort();
    return object;
}

static void api_apply(struct answer *a)
{
    if (bed.world.api_down)
        (void)err_set(&a->err, -EIO, "the server is down");
    else if (a->text && !(a->object = claim_object(a->text)))
        (void)err_set(&a->err, -ENOENT, "not found");
}

static void api_deliver(struct answer *a)
{
    struct k8s_call *call = a->user;
    const struct k8s_result result = { .outcome = a->err.code ? K8S_UNREACHABLE : K8S_OK,
                                       .object = a->err.code ? NULL : a->object,
                                       .err = a->err };

    call->impl = NULL;
    call->fn(call, &result);
}

void k8s_call_init(struct k8s_call *c, k8s_done_fn fn)
{
    *c = (struct k8s_call){ .fn = fn };
}

int k8s_call_start(struct k8s_call *c, struct k8s_client *client, const struct k8s_request *request, struct err *err)
{
    struct answer *a = c->impl = answer_new(&bed.world, CALL_CLAIM_GET, 10, NULL, c);

    (void)client, (void)err;
    a->effect = api_apply;
    a->tell = api_deliver;
    a->text = xstrdup(request->name);
    if (request->verb == K8S_DELETE)
        (void)snprintf(bed.deleted_slices, sizeof(bed.deleted_slices), "%s", request->query);
    return 0;
}

void k8s_call_cancel(struct k8s_call *c)
{
    if (c->impl)
        answer_free(TAKE_PTR(c->impl));
}

bool k8s_call_running(const struct k8s_call *c)
{
    return c->impl;
}

/* ---- the disk ---- */

int state_file_load(const struct state_file *file, struct err *err)
{
    const char *text = str_eq(file->path, "/root-dir/dra_manager_state")            ? bed.kubelet_claims
                       : str_eq(file->path, "/plugins/kubelet_internal_checkpoint") ? bed.kubelet_resources
                                                                                    : bed.checkpoint;
    struct err damage = ERR_INIT;

    (void)err;
    return !text                                                      ? STATE_FILE_ABSENT
           : file->parse(file->user, text, strlen(text), &damage) < 0 ? STATE_FILE_DAMAGED
                                                                      : 0;
}

/* A write that fails late, or is the agent's last act, has replaced the file but may not have synced it. */
int state_file_save(const char *path, const void *data, size_t len, int write_flags, struct err *err)
{
    if (bed.world.dying || !str_eq(path, bed.checkpoint_path))
        return err_set(err, -EIO, "the agent is dead");
    const enum fault fault = bed.disk_full ? FAULT_FAIL : fault_draw(&bed.world.odds, CALL_DEVICE_CHECKPOINT);
    const bool succeeds = fault == FAULT_NONE || fault == FAULT_DELAY;
    const bool ends_late = fault == FAULT_LIE || fault == FAULT_DIE_AFTER;
    bed.world.dying = fault == FAULT_DIE_BEFORE || fault == FAULT_DIE_AFTER;
    if (succeeds || ends_late)
        free(TAKE(bed.checkpoint, xstrndup(data, len)));
    if (write_flags & FILE_SYNC && (succeeds || (ends_late && sim_chance(50))))
        free(TAKE(bed.synced_checkpoint, xstrndup(data, len)));
    log_debug("disk", "checkpoint", "fault=%d text=%.*s", (int)fault, (int)len, (const char *)data);
    return succeeds ? 0 : err_errno(err, ENOSPC, "write %s", path);
}

/* A killed agent does not wait for its workers. */
void __wrap_worker_drain(struct loop *loop);
void __wrap_worker_drain(struct loop *loop)
{
    (void)loop;
}

/* ---- setup ---- */

void peers_init(void)
{
    static const char *const versions[] = { "v1.DRAResourceHealth", "v1.DRAPlugin", "v1beta1.DRAPlugin" };
    static const char *const names[] = { "dra.example.org0", "dra.example.org1" };

    bed.plugins[GPU] = (struct bed_plugin){ "example.org/gpu", "GPU", { true, true }, 4, .up = true };
    bed.plugins[NIC] = (struct bed_plugin){ "example.org/nic", "NIC", { false, false }, 2, .up = true };
    for (size_t p = 0; p < PLUGINS; p++) {
        loop_timer_init(&bed.plugins[p].send, bed.world.loop, "device list", plugin_on_send);
        loop_timer_init(&bed.plugins[p].registration, bed.world.loop, "plugin", plugin_on_registration);
    }
    for (size_t v = 0; v < DRIVERS; v++) {
        bed.drivers[v] =
            (struct bed_driver){ { "DRAPlugin", names[v], names[v], &versions[2 * v], 2 - v }, .up = true };
        loop_timer_init(&bed.drivers[v].registration, bed.world.loop, "driver", driver_on_registration);
    }
}

void peers_on_agent_start(void)
{
    for (size_t p = 0; p < PLUGINS; p++)
        plugin_register_soon(&bed.plugins[p]);
    for (size_t v = 0; v < DRIVERS; v++)
        driver_set_up(&bed.drivers[v], bed.drivers[v].up);
}

void peers_on_agent_kill(void)
{
    for (size_t p = 0; p < PLUGINS; p++)
        loop_timer_stop(&bed.plugins[p].registration);
    for (size_t v = 0; v < DRIVERS; v++) {
        loop_timer_stop(&bed.drivers[v].registration);
        bed.drivers[v].registered = false;
    }
}

void peers_done(void)
{
    for (size_t p = 0; p < PLUGINS; p++)
        loop_timer_stop(&bed.plugins[p].send);
}
