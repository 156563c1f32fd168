/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pods_api.c - GetPod, ListPods and WatchPods.
 *
 * A list or a watch is a reader with a queue of UIDs, from which it encodes a few pods in each round of the loop. A pod
 * is in a queue at most once, so a slow client skips intermediate states instead of accumulating them.
 */
#include "pods_api/pods_api.h"

#include "base/file.h"
#include "base/grpc_server.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/map.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "pod/pods.h"
#include "pod_protobuf.h"
#include "served_pod.h"

enum { READERS_MAX = 64, PODS_PER_ROUND = 16, WATCH_BACKLOG_BYTES = 256 * 1024 };
enum { WATCH_ADDED = 1, WATCH_MODIFIED, WATCH_DELETED, WATCH_INITIAL_SYNC_COMPLETE };

#define GET_REQUEST_FIELDS(F) F(1, value, const char *, uid)
PROTOBUF_DEFINE(pods_get_request, GET_REQUEST_FIELDS);
#define GET_RESPONSE_FIELDS(F) F(1, value, struct json_bytes, pod)
PROTOBUF_DEFINE(pods_get_response, GET_RESPONSE_FIELDS);
#define LIST_RESPONSE_FIELDS(F) F(1, values, struct json_bytes, pods)
PROTOBUF_DEFINE(pods_list_response, LIST_RESPONSE_FIELDS);
#define WATCH_EVENT_FIELDS(F) F(1, value, int32_t, type) F(2, value, struct json_bytes, pod)
PROTOBUF_DEFINE(pods_watch_event, WATCH_EVENT_FIELDS);

struct pods_api {
    struct loop *loop;
    struct pods *pods;
    char *socket;
    struct write_retry listen;
    struct grpc_server *server;
    struct list readers;
    size_t readers_len;
    bool sources_ready;
};

struct sent_pod {
    char *namespace_, *name;
    uint64_t hash;
};

struct pods_reader {
    struct list node;
    struct pods_api *api;
    struct grpc_call *call;
    struct loop_defer round;
    struct map queue;   /* a set of UIDs */
    size_t initial_len; /* So many at its front belong to the initial list. */
    bool is_watch, is_synced;
    struct map sent;           /* of a watch: UID → struct sent_pod */
    struct json_bytes *listed; /* of a list; the data is in the call's arena */
    size_t listed_len, listed_cap;
};

static bool pods_api_find(const struct pods_api *api, const char *uid, struct arena *arena, struct k8s_pod *ret)
{
    struct pod_view view;

    return pods_find_uid(api->pods, uid, &view) && served_pod_of_view(&view, arena, ret);
}

/* ---- Readers ---- */

static void sent_pod_free(struct sent_pod *sent)
{
    free(sent->namespace_);
    free(sent->name);
    free(sent);
}

static void pods_reader_free(struct pods_reader *r)
{
    list_remove(&r->node);
    r->api->readers_len--;
    loop_defer_stop(&r->round);
    map_done(&r->queue);
    map_destroy(&r->sent, sent_pod_free);
    free(r->listed);
    free(r);
}

static void pods_reader_on_cancel(void *user)
{
    struct pods_reader *r = user;

    grpc_fail(r->call, GRPC_CANCELLED, "context canceled");
    pods_reader_free(r);
}

static int pods_list_add(struct pods_reader *r, const char *uid, struct err *err)
{
    AUTO(buf_done) struct buf bytes = BUF_TEXT;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct k8s_pod pod;

    if (!pods_api_find(r->api, uid, arena, &pod))
        return 0;
    if (pod_protobuf_encode(&pod, &bytes, err) < 0)
        return err->code;
    r->listed = xgrow(r->listed, &r->listed_cap, r->listed_len + 1, sizeof(*r->listed));
    r->listed[r->listed_len++] =
        (struct json_bytes){ arena_copy(grpc_call_arena(r->call), bytes.data, bytes.len), bytes.len };
    return 0;
}

static int pods_watch_send(const struct pods_reader *r, int32_t type, const struct k8s_pod *pod, struct err *err)
{
    AUTO(buf_done) struct buf bytes = BUF_TEXT;

    if (pod_protobuf_encode(pod, &bytes, err) < 0)
        return err->code;
    grpc_send(r->call, &(struct pods_watch_event){ type, { (const unsigned char *)bytes.data, bytes.len } });
    return 0;
}

static int pods_watch_update(struct pods_reader *r, const char *uid, struct err *err)
{
    struct sent_pod *sent = map_get(&r->sent, uid);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct k8s_pod pod;

    if (pods_api_find(r->api, uid, arena, &pod)) {
        const uint64_t hash = json_hash(&k8s_pod_type, &pod);

        if (sent) {
            if (sent->hash == hash)
                return 0;
            sent->hash = hash;
            return pods_watch_send(r, WATCH_MODIFIED, &pod, err);
        }
        sent = NEW(struct sent_pod);
        *sent = (struct sent_pod){ xstrdup(pod.metadata.namespace), xstrdup(pod.metadata.name), hash };
        (void)map_put(&r->sent, uid, sent);
        return pods_watch_send(r, WATCH_ADDED, &pod, err);
    }
    if (!sent)
        return 0;
    pod = (struct k8s_pod){ .metadata = { .name = sent->name, .namespace = sent->namespace_, .uid = uid } };
    const int result = pods_watch_send(r, WATCH_DELETED, &pod, err);

    sent_pod_free(map_remove(&r->sent, uid));
    return result;
}

static void pods_reader_on_round(struct loop_defer *round)
{
    struct pods_reader *r = container_of(round, struct pods_reader, round);
    struct err err = ERR_INIT;
    const char *uid;

    for (size_t count = 0, i = 0; count < PODS_PER_ROUND; count++) {
        if (!r->initial_len && !r->is_watch) {
            grpc_respond(r->call, &(struct pods_list_response){ .pods = { r->listed, r->listed_len } });
            pods_reader_free(r);
            return;
        }
        if (!r->initial_len && !r->is_synced) {
            r->is_synced = true;
            grpc_send(r->call, &(struct pods_watch_event){ .type = WATCH_INITIAL_SYNC_COMPLETE });
        }
        if (grpc_call_backlog_bytes(r->call) > WATCH_BACKLOG_BYTES)
            return;
        if (!map_next_value(&r->queue, &i, &uid))
            return;
        const int result = r->is_watch ? pods_watch_update(r, uid, &err) : pods_list_add(r, uid, &err);
        if (result < 0) {
            grpc_fail(r->call, GRPC_INTERNAL, "cannot encode pod %s: %s", uid, err.msg);
            pods_reader_free(r);
            return;
        }
        (void)map_remove(&r->queue, uid);
        if (r->initial_len > 0)
            r->initial_len--;
    }
    loop_defer_start(round);
}

static void pods_api_on_pod_changed(void *user, const char *uid)
{
    struct pods_api *api = user;
    struct pods_reader *r;

    list_each(r, &api->readers, struct pods_reader, node)
        if (r->is_watch) {
            (void)map_put(&r->queue, uid, r);
            loop_defer_start(&r->round);
        }
}

/* ---- Methods ---- */

static bool pods_api_refuse_early(const struct pods_api *api, struct grpc_call *call)
{
    if (!api->sources_ready)
        grpc_fail(call, GRPC_FAILED_PRECONDITION, "Kubelet is initializing");
    return !api->sources_ready;
}

static void pods_reader_start(struct pods_api *api, struct grpc_call *call, bool is_watch)
{
    if (pods_api_refuse_early(api, call))
        return;
    if (api->readers_len == READERS_MAX) {
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "there are already %d lists and watches", READERS_MAX);
        return;
    }
    struct pods_reader *r = NEW(struct pods_reader);
    AUTO(strv_free) char **uids = strv_new();
    struct pod_view view;

    *r = (struct pods_reader){ .api = api, .call = call, .is_watch = is_watch };
    for (size_t i = 0; pods_next(api->pods, &i, &view);)
        strv_push(&uids, view.uid);
    r->initial_len = strv_len(uids);
    strv_sort(uids);
    for (char **uid = uids; *uid; uid++)
        (void)map_put(&r->queue, *uid, r);
    list_push_back(&api->readers, &r->node);
    api->readers_len++;
    loop_defer_init(&r->round, api->loop, "pods API", pods_reader_on_round);
    loop_defer_start(&r->round);
    grpc_call_on_drained(call, &r->round);
    grpc_call_on_cancel(call, pods_reader_on_cancel, r);
}

static void pods_api_list(void *user, struct grpc_call *call, const void *request)
{
    (void)request;
    pods_reader_start(user, call, false);
}

static void pods_api_watch(void *user, struct grpc_call *call, const void *request)
{
    (void)request;
    pods_reader_start(user, call, true);
}

static void pods_api_get(void *user, struct grpc_call *call, const void *request)
{
    const char *uid = ((const struct pods_get_request *)request)->uid;
    AUTO(buf_done) struct buf bytes = BUF_TEXT;
    struct err err = ERR_INIT;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct k8s_pod pod;

    if (pods_api_refuse_early(user, call))
        return;
    if (!pods_api_find(user, uid, arena, &pod))
        grpc_fail(call, GRPC_NOT_FOUND, "pod with UID %.256s not found", uid);
    else if (pod_protobuf_encode(&pod, &bytes, &err) < 0)
        grpc_fail(call, GRPC_INTERNAL, "cannot encode pod %s: %s", uid, err.msg);
    else
        grpc_respond(call, &(struct pods_get_response){ { (const unsigned char *)bytes.data, bytes.len } });
}

/* ---- Lifetime ---- */

static int pods_api_listen(struct write_retry *retry, struct err *err)
{
    static const struct grpc_method methods[] = {
        { "/v1alpha1.Pods/GetPod", &pods_get_request_message, &pods_get_response_message, pods_api_get },
        { "/v1alpha1.Pods/ListPods", &protobuf_nothing_message, &pods_list_response_message, pods_api_list },
        { "/v1alpha1.Pods/WatchPods", &protobuf_nothing_message, &pods_watch_event_message, pods_api_watch },
    };
    struct pods_api *api = container_of(retry, struct pods_api, listen);
    const struct grpc_server_opts opts = { .methods = methods, .methods_len = ARRAY_LEN(methods), .user = api };
    int r = path_mkdirs_parent(api->socket, 0750, err);

    if (r == 0)
        r = grpc_server_new(api->loop, &opts, -1, api->socket, &api->server, err);
    if (r == 0 || errno_is_transient(r) || state_file_disk_refuses(r))
        return r;
    log_warn("agent", "cannot serve the Pods API, ignoring", "error=" LOG_Q, LOG_QUOTE(err->msg));
    err_clear(err);
    return 0;
}

int pods_api_new(struct loop *loop, const char *root_dir, struct pods *pods, struct pods_api **ret, struct err *err)
{
    struct pods_api *api = NEW(struct pods_api);

    *api = (struct pods_api){ .loop = loop, .pods = pods, .socket = xasprintf("%s/pods-api/pods-api.sock", root_dir) };
    list_init(&api->readers);
    if (write_retry_start(&api->listen, loop, "socket of the Pods API", pods_api_listen, err) < 0) {
        pods_api_free(api);
        return err->code;
    }
    pods_on_changed(pods, pods_api_on_pod_changed, api);
    *ret = api;
    return 0;
}

void pods_api_sources_ready(struct pods_api *api)
{
    api->sources_ready = true;
}

struct pods_api *pods_api_free(struct pods_api *api)
{
    if (!api)
        return NULL;
    pods_on_changed(api->pods, NULL, NULL);
    write_retry_stop(&api->listen);
    grpc_server_free(api->server); /* This cancels the readers. */
    free(api->socket);
    free(api);
    return NULL;
}
