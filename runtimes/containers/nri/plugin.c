/* SPDX-License-Identifier: Apache-2.0 */
/* plugin.c - takes a plugin through RegisterPlugin, Configure and Synchronize, and serves its UpdateContainers. */
#include <ctype.h>
#include <errno.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/str.h"
#include "nri_private.h"

#define NRI_VERSION "v0.12.3"

enum {
    ALL_EVENTS = (1 << NRI_VALIDATE) - 1,
    SYNC_STEP_MS = 5,
    SYNC_REQUEST_BYTES = TTRPC_MESSAGE_MAX_BYTES - 256, /* The rest is for ttrpc's own fields. */
    NAME_MAX_BYTES = 255,
};

bool nri_plugin_subscribes(const struct nri_plugin *p, enum nri_event_type type)
{
    return p->events & 1U << (type - 1);
}

static bool decode_handshake(struct nri_plugin *p, const struct ttrpc_response *response,
                             const struct protobuf_type *type, struct arena *arena, void *ret)
{
    struct err err = ERR_INIT;

    if (!response->status.code) {
        if (nri_decode(type, response->payload, arena, ret, &err) == 0)
            return true;
    }
    nri_connection_fail(p, "%s: %.512s", p->handshake.method, err.code ? err.msg : response->status.message);
    return false;
}

/* ---- synchronization ---- */

void nri_plugin_join(struct nri_plugin *p)
{
    const struct nri_host *host = &p->nri->config.host;
    AUTO(strv_free) char **containers = strv_new();

    p->joined = ++p->nri->joins;
    p->sync.ids = strv_new();
    host->list(host->user, &p->sync.ids, &containers);
    p->sync.pods_len = strv_len(p->sync.ids);
    for (char **id = containers; *id; id++)
        strv_push(&p->sync.ids, *id);
}

static void nri_on_synchronized(struct nri_call *call, struct nri_plugin *p, const struct ttrpc_response *response)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct nri_sync_response r;

    (void)call;
    buf_done(&p->sync.request);
    if (!decode_handshake(p, response, &nri_sync_response_message, arena, &r))
        return;
    if (!p->sync.ids[p->sync.next]) {
        p->sync.ids = strv_free(p->sync.ids);
        p->state = NRI_READY;
        log_info(LOG_MODULE, "plugin connected", "plugin=" LOG_Q, LOG_QUOTE(p->name));
        (void)nri_batch_start(p->nri, &(struct nri_changes){ .updates = { r.updates.items, r.updates.len } },
                              ++p->nri->messages, arena);
    } else if (r.more && r.updates.len == 0) {
        loop_timer_start(&p->sync.step, 0);
    } else {
        nri_connection_fail(p, "it does not handle split synchronization requests");
    }
}

/* Returns false if the request is complete. */
static bool nri_sync_add_object(struct nri_plugin *p)
{
    const struct nri_host *host = &p->nri->config.host;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const char *id = p->sync.ids[p->sync.next];
    struct nri_sync_request part = { .more = false };

    if (!id)
        return false;
    if (p->sync.next < p->sync.pods_len)
        part.pod = host->pod(host->user, id, arena);
    else
        part.container = host->container(host->user, id, arena);
    const struct json_bytes bytes = nri_encode(&nri_sync_request_message, &part, arena);
    if (bytes.len > SYNC_REQUEST_BYTES) {
        log_warn(LOG_MODULE, "a container is too large to be sent to a plugin", "container=%s", id);
    } else if (p->sync.request.len + bytes.len > SYNC_REQUEST_BYTES) {
        protobuf_encode(&nri_sync_request_message, &(struct nri_sync_request){ .more = true }, &p->sync.request);
        return false;
    } else {
        buf_add(&p->sync.request, bytes.data, bytes.len);
    }
    p->sync.next++;
    return true;
}

static void nri_sync_on_step(struct loop_timer *timer)
{
    struct nri_plugin *p = container_of(timer, struct nri_plugin, sync.step);

    for (const int64_t end_ms = clock_boot_ms() + SYNC_STEP_MS; nri_sync_add_object(p);)
        if (clock_boot_ms() >= end_ms) {
            loop_timer_start(timer, 0);
            return;
        }
    p->handshake = (struct nri_call){ .method = "Synchronize",
                                      .request = { (const unsigned char *)p->sync.request.data, p->sync.request.len },
                                      .done = nri_on_synchronized };
    nri_connection_call(p, &p->handshake);
}

/* ---- registration ---- */

static void nri_on_configured(struct nri_call *call, struct nri_plugin *p, const struct ttrpc_response *response)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct nri_configure_response r;

    (void)call;
    if (!decode_handshake(p, response, &nri_configure_response_message, arena, &r))
        return;
    if (r.events > ALL_EVENTS) {
        nri_connection_fail(p, "it subscribes to the unknown events 0x%x", r.events & ~(uint32_t)ALL_EVENTS);
        return;
    }
    p->events = r.events ? r.events : ALL_EVENTS;
    p->state = NRI_SYNCHRONIZING;
    if (!p->joined)
        nri_plugin_join(p);
    loop_timer_start(&p->sync.step, 0);
}

static void nri_plugin_configure(struct nri_plugin *p, struct arena *arena)
{
    const struct nri_configure_request request = {
        .config = p->config,
        .runtime_name = "oarsman",
        .runtime_version = OARSMAN_VERSION,
        .registration_timeout_ms = p->nri->config.registration_timeout_ms,
        .request_timeout_ms = p->nri->config.request_timeout_ms,
        .nri_version = NRI_VERSION,
    };

    p->state = NRI_CONFIGURING;
    p->handshake = (struct nri_call){ .method = "Configure",
                                      .request = nri_encode(&nri_configure_request_message, &request, arena),
                                      .done = nri_on_configured };
    nri_connection_call(p, &p->handshake);
}

bool nri_plugin_has_index(const char *name)
{
    return isdigit((unsigned char)name[0]) && isdigit((unsigned char)name[1]) && name[2] == '-';
}

static int check_nri_registration(const struct nri_registration *r, struct err *err)
{
    size_t len = 0;

    while (isalnum((unsigned char)r->name[len]) || (r->name[len] && strchr("-_.+", r->name[len])))
        len++;
    if (len == 0 || len > NAME_MAX_BYTES || r->name[len])
        return err_set(err, -EINVAL, "invalid plugin name \"%.64s\"", r->name);
    if (strspn(r->index, "0123456789") != 2 || r->index[2])
        return err_set(err, -EINVAL, "invalid plugin index \"%.64s\", must be 2 digits", r->index);
    return 0;
}

static int serve_register_plugin(struct nri_plugin *p, uint32_t stream, struct json_bytes payload, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct nri_registration r;

    if (p->state != NRI_REGISTERING)
        return err_set(err, -EALREADY, "the plugin has already registered");
    int rc = nri_decode(&nri_registration_message, payload, arena, &r, err);
    if (rc >= 0 && !p->name)
        rc = check_nri_registration(&r, err);
    if (rc < 0) {
        nri_connection_fail(p, "%s", err->msg);
        return err->code;
    }
    if (!p->name)
        p->name = xasprintf("%s-%s", r.index, r.name);
    nri_connection_respond(p, stream, &(struct ttrpc_response){ .status.code = 0 });
    nri_plugin_configure(p, arena);
    return 0;
}

/* ---- requests ---- */

static int serve_update_containers(struct nri_plugin *p, uint32_t stream, struct json_bytes payload, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct nri_changes changes;

    if (p->state == NRI_REGISTERING)
        return err_set(err, -EPERM, "the plugin has not registered");
    if (nri_decode(&nri_changes_message, payload, arena, &changes, err) < 0)
        return err->code;
    struct nri_batch *batch = nri_batch_start(p->nri, &changes, ++p->nri->messages, arena);
    batch->caller = p;
    batch->stream = stream;
    if (batch->pending == 0)
        nri_batch_report(batch);
    return 0;
}

void nri_plugin_on_request(struct nri_plugin *p, uint32_t stream, const struct ttrpc_request *request)
{
    const char *method = str_eq(request->service, "nri.pkg.api.v1alpha1.Runtime") ? request->method : "";
    struct err err = ERR_INIT;
    int r;

    if (str_eq(method, "RegisterPlugin"))
        r = serve_register_plugin(p, stream, request->payload, &err);
    else if (str_eq(method, "UpdateContainers"))
        r = serve_update_containers(p, stream, request->payload, &err);
    else
        r = err_set(&err, -ENOSYS, "unknown method %.64s/%.64s", request->service, request->method);
    if (r < 0)
        nri_connection_respond(
            p, stream,
            &(struct ttrpc_response){ .status = { r == -ENOSYS ? TTRPC_UNIMPLEMENTED : TTRPC_UNKNOWN, err.msg } });
}

struct nri_plugin *nri_plugin_new(struct nri *nri, int fd)
{
    struct nri_plugin *p = NEW(struct nri_plugin);

    p->nri = nri;
    p->events = ALL_EVENTS;
    list_push_back(&nri->plugins, &p->node);
    buf_init(&p->sync.request, SIZE_MAX);
    loop_timer_init(&p->sync.step, nri->loop, "NRI synchronization", nri_sync_on_step);
    nri_connection_open(p, fd);
    return p;
}

void nri_plugin_free(struct nri_plugin *p)
{
    struct nri_batch *batch;

    list_each(batch, &p->nri->batches, struct nri_batch, node)
        if (batch->caller == p)
            batch->caller = NULL;
    list_remove(&p->node);
    nri_connection_close(p);
    loop_timer_stop(&p->sync.step);
    buf_done(&p->sync.request);
    strv_free(p->sync.ids);
    free(p->config);
    free(p->name);
    free(p);
}
