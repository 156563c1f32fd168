/* SPDX-License-Identifier: Apache-2.0 */
/* requests.c - blocking requests to the cluster that is being joined. */
#include <errno.h>
#include <gnutls/gnutls.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "join/advice.h"
#include "join/join.h"
#include "k8s/config_map.h"
#include "k8s/version.h"
#include "pki/k3s.h"

enum { REQUEST_MS = 30000, RETRY_MS = 2000 };

static void join_on_pause_end(struct loop_timer *timer)
{
    loop_stop(timer->loop);
}

void join_pause(struct join *j, int64_t ms)
{
    struct loop_timer timer;

    (void)fflush(stdout);
    loop_timer_init(&timer, j->loop, "pause", join_on_pause_end);
    loop_timer_start(&timer, ms);
    loop_run(j->loop);
}

/* A load balancer without a server accepts the connection, and closes it before or during the TLS handshake. */
static bool is_not_listening(int code)
{
    return code == -ECONNREFUSED || code == -EHOSTUNREACH || code == -ETIMEDOUT || code == -ECONNRESET ||
           code == -EPROTO;
}

bool join_wait_for_server(struct join *j, const struct err *cause)
{
    const int64_t now_ns = clock_boot_ns();

    if (!j->waits_since_ns) {
        j->waits_since_ns = now_ns;
        if (j->timeout_ns > 0)
            (void)printf("waiting for the server: %s\n", cause->msg);
    }
    if (now_ns - j->waits_since_ns >= j->timeout_ns)
        return false;
    join_pause(j, RETRY_MS);
    return true;
}

/* ---- the API server ---- */

struct k8s_access *join_access(const struct join *j, const struct join_target *target, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct k8s_access *access = NULL;

    join_target_write_kubeconfig(target, &text);
    (void)k8s_kubeconfig_parse(str_or(j->discovery_file, target->server), str_or(j->target_dir, "/"), text.data,
                               text.len, NULL, &access, err);
    return access;
}

struct answer {
    struct k8s_call call;
    struct loop *loop;
    struct k8s_object *object;
    enum k8s_outcome outcome;
    struct err *err;
};

static void join_on_answer(struct k8s_call *c, const struct k8s_result *result)
{
    struct answer *a = container_of(c, struct answer, call);

    a->object = result->object ? k8s_object_ref(result->object) : NULL;
    a->outcome = result->outcome;
    err_copy(a->err, &result->err);
    loop_stop(a->loop);
}

struct k8s_object *join_read(struct join *j, const struct join_target *target, const struct k8s_request *request,
                             enum k8s_outcome *ret_outcome, struct err *err)
{
    struct answer a = { .loop = j->loop, .outcome = K8S_UNREACHABLE, .err = err };
    struct k8s_access *access = join_access(j, target, err);
    AUTO(k8s_client_free) struct k8s_client *client = access ? k8s_client_new(j->loop, access, NULL) : NULL;
    size_t peers_len = 0;

    k8s_call_init(&a.call, join_on_answer);
    while (client) {
        const int r = request ? k8s_call_start(&a.call, client, request, err)
                              : k8s_call_for_version(&a.call, client, err);

        if (r != 0)
            break;
        loop_run(j->loop);
        j->ahead_s = (clock_wall_ns() - k8s_client_wall_ns(client)) / NS_PER_S;
        const struct ip_endpoint *peers = k8s_client_peers(client, &peers_len);
        if (peers_len > 0)
            j->server_ip = peers[peers_len - 1].address;
        if (join_explain_refused_handshake(err, gnutls_check_version(JOIN_MLDSA_GNUTLS) != NULL))
            break;
        const bool is_starting = a.outcome == K8S_UNREACHABLE ? is_not_listening(err->code)
                                                              : a.outcome == K8S_SERVER_ERROR;
        if (!is_starting)
            break;
        if (!join_wait_for_server(j, err))
            break;
    }
    if (ret_outcome)
        *ret_outcome = a.outcome;
    return a.object;
}

struct join_listing {
    struct k8s_watch watch;
    struct loop_timer deadline;
    struct err *err;
};

static void join_on_listed_object(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                                  struct k8s_object *last)
{
    (void)w;
    (void)before;
    (void)after;
    (void)last;
}

static void join_on_listed(struct k8s_watch *w, bool first)
{
    (void)first;
    loop_stop(container_of(w, struct join_listing, watch)->deadline.loop);
}

static void join_on_list_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_ms)
{
    struct join_listing *l = container_of(w, struct join_listing, watch);

    (void)outcome;
    (void)retry_ms;
    err_copy(l->err, err);
    loop_stop(l->deadline.loop);
}

int join_list(struct join *j, const struct join_target *target, const struct k8s_watch_opts *opts,
              void (*fn)(void *user, const struct k8s_object *object), void *user, struct err *err)
{
    struct k8s_access *access = join_access(j, target, err);
    struct err cause = { .code = -ETIMEDOUT, .msg = "the API server does not respond" };
    struct join_listing l = { .err = &cause };
    struct k8s_object *object;

    if (!access)
        return err->code;
    AUTO(k8s_client_free) struct k8s_client *client = k8s_client_new(j->loop, access, NULL);
    loop_timer_init(&l.deadline, j->loop, "list", join_on_pause_end);
    loop_timer_start(&l.deadline, REQUEST_MS);
    k8s_watch_init(&l.watch, join_on_listed_object, join_on_listed, join_on_list_trouble);
    k8s_watch_start(&l.watch, client, opts);
    loop_run(j->loop);
    const bool is_listed = k8s_watch_listed(&l.watch);
    for (size_t i = 0; is_listed && k8s_watch_next(&l.watch, &i, &object);)
        fn(user, object);
    k8s_watch_stop(&l.watch);
    loop_timer_stop(&l.deadline);
    return is_listed ? 0 : err_set(err, -EIO, "%s", cause.msg);
}

const char *join_config_map_value(const struct k8s_object *o, const char *key)
{
    const struct k8s_config_map *map = K8S_OBJECT_AS(o, k8s_config_map);

    return map ? json_map_get(&map->data, key) : NULL;
}

/* ---- other servers ---- */

struct join_response {
    struct http_call call;
    struct join *join;
    const char *body;
    struct err err;
};

static void join_on_response(struct http_call *call, const struct err *failure)
{
    struct join_response *r = container_of(call, struct join_response, call);

    r->body = arena_strdup(r->join->arena, buf_str(http_call_body(call)));
    err_clear(&r->err);
    if (failure->code) /* Its own code could be mistaken for a status. */
        (void)err_set(&r->err, is_not_listening(failure->code) ? -EAGAIN : -ECOMM, "%s", failure->msg);
    else if (http_call_status(call) == 502 || http_call_status(call) == 504) /* from a load balancer */
        (void)err_set(&r->err, -EAGAIN, "HTTP %d", http_call_status(call));
    else
        (void)k3s_check_status(http_call_status(call), r->body, &r->err);
    loop_stop(r->join->loop);
}

int join_http(struct join *j, join_send_fn start, const void *user, const char **ret_body, struct err *err)
{
    AUTO(http_pool_free) struct http_pool *pool = http_pool_new(j->loop, &(struct http_pool_opts){ .name = "join" });
    struct join_response r = { .join = j };

    http_call_init(&r.call, NULL, NULL, join_on_response);
    for (;;) {
        if (start(&r.call, pool, user, err) < 0)
            return err->code;
        loop_run(j->loop);
        if (r.err.code != -EAGAIN || j->tries_once)
            break;
        if (!join_wait_for_server(j, &r.err))
            break;
    }
    *ret_body = r.body;
    err_copy(err, &r.err);
    return r.err.code;
}

static int join_send_get(struct http_call *call, struct http_pool *pool, const void *user, struct err *err)
{
    struct http_request request = *(const struct http_request *)user;

    request.method = "GET";
    request.total_timeout_ms = REQUEST_MS;
    request.body_max_bytes = LIMIT_CONFIG_BYTES;
    return http_call_start(call, pool, &request, err);
}

int join_http_get(struct join *j, const struct http_request *request, const char **ret_body, struct err *err)
{
    return join_http(j, join_send_get, request, ret_body, err);
}
