/* SPDX-License-Identifier: Apache-2.0 */
#include "certificates_server.h"

#include "base/clock.h"
#include "fact.h"
#include "k8s/certificate_signing_request.h"
#include "k8s/pod_certificate_request.h"
#include "k8s/service_account.h"
#include "sim.h"

enum { LATENCY_MS = 5, WATCH_RETRY_MS = 1000 };

struct certificates_server server;

struct server_call {
    struct list node;
    struct k8s_call *call;
    struct loop_timer timer;
    struct k8s_result result;
    bool to_store;
};

struct server_watch {
    struct list node;
    struct k8s_watch *watch;
    const char *api_version;
    struct loop_timer timer;
    bool listed;
};

static bool is_served(const char *api_version)
{
    return !api_version || str_eq(strchr(api_version, '/') + 1, server.version);
}

struct loop *k8s_client_loop(const struct k8s_client *client)
{
    (void)client;
    return server.loop;
}

int64_t k8s_client_wall_ns(const struct k8s_client *client)
{
    (void)client;
    return clock_wall_ns() + server.clock_ahead_ms * NS_PER_MS;
}

const char *k8s_outcome_str(enum k8s_outcome outcome)
{
    return outcome == K8S_OK ? "OK" : "Error";
}

/* ---- objects ---- */

static void notify(struct k8s_object *before, struct k8s_object *after)
{
    struct server_watch *w;

    list_each(w, &server.watches, struct server_watch, node) {
        if (w->listed && is_served(w->api_version))
            w->watch->on_change(w->watch, before, after, after ? after : before);
    }
}

void server_put(const struct json_type *type, const void *value)
{
    struct k8s_object *after = NULL;

    assert_int_equal(k8s_object_new(type, value, NULL, &after, NULL), 0);
    AUTO(k8s_object_unref) struct k8s_object *before = map_put(&server.objects, k8s_object_id(after).name, after);
    notify(before, after);
}

void server_delete(const char *name)
{
    AUTO(k8s_object_unref) struct k8s_object *before = map_remove(&server.objects, name);

    assert_non_null(before);
    notify(before, NULL);
}

struct k8s_object *server_newest(void)
{
    void *object, *newest = NULL;

    for (size_t i = 0; map_next(&server.objects, &i, NULL, &object);)
        newest = object;
    return newest;
}

/* ---- calls ---- */

static void server_call_free(struct server_call *c)
{
    loop_timer_stop(&c->timer);
    list_remove(&c->node);
    k8s_object_unref(c->result.object);
    free(c);
}

static void server_call_on_timer(struct loop_timer *t)
{
    struct server_call *c = container_of(t, struct server_call, timer);

    if (TAKE(c->to_store, false)) {
        AUTO(k8s_object_unref) struct k8s_object *object = k8s_object_ref(c->result.object);

        loop_timer_start(t, server.response_delay_ms);
        server_put(k8s_object_type(object), k8s_object_get(object));
        if (server.on_created)
            server.on_created(object);
        return;
    }
    c->call->impl = NULL;
    c->call->fn(c->call, &c->result);
    server_call_free(c);
}

static void server_fail(struct k8s_result *result, enum k8s_outcome outcome, const char *message)
{
    result->outcome = outcome;
    err_set(&result->err, -EIO, "%s", message);
}

static void server_create_pod_request(const struct k8s_request *request, struct k8s_result *result)
{
    struct k8s_pod_certificate_request object = *(const struct k8s_pod_certificate_request *)request->object;
    AUTO(free) char *name = xasprintf("%s%u", object.metadata.generate_name, server.creates);
    const bool has_proof = object.spec.pkix_public_key.len && object.spec.proof_of_possession.len;

    assert_string_equal(object.api_version, request->api_version);
    assert_true(has_proof != (object.spec.stub_pkcs10_request.len > 0));
    object.metadata.name = name;
    if (has_proof ? str_eq(server.version, "v1") : !server.knows_stub_request)
        server_fail(result, K8S_INVALID, "spec.pkixPublicKey: Invalid value");
    else
        assert_int_equal(k8s_object_new(&k8s_pod_certificate_request_type, &object, NULL, &result->object, NULL), 0);
}

static void server_create(const struct k8s_request *request, struct k8s_result *result)
{
    server.creates++;
    if (!is_served(request->api_version))
        server_fail(result, K8S_NOT_FOUND, "the server could not find the requested resource");
    else if (server.create_error != K8S_OK)
        server_fail(result, server.create_error, "a webhook denied the request");
    else if (request->kind == K8S_KIND_POD_CERTIFICATE_REQUEST)
        server_create_pod_request(request, result);
    else
        assert_int_equal(k8s_object_new(k8s_kinds[request->kind].type, request->object, NULL, &result->object, NULL),
                         0);
}

void k8s_call_init(struct k8s_call *c, k8s_done_fn fn)
{
    *c = (struct k8s_call){ .fn = fn };
}

int k8s_call_start(struct k8s_call *call, struct k8s_client *client, const struct k8s_request *request, struct err *err)
{
    const struct k8s_service_account account = { .metadata = { .name = request->name, .uid = "account-uid" } };
    struct server_call *c = NEW(struct server_call);

    (void)client, (void)err;
    assert_null(call->impl);
    call->impl = c;
    c->call = call;
    if (request->verb == K8S_CREATE)
        server_create(request, &c->result);
    else
        assert_int_equal(k8s_object_new(&k8s_service_account_type, &account, NULL, &c->result.object, NULL), 0);
    c->to_store = request->verb == K8S_CREATE && c->result.object;
    list_push_back(&server.calls, &c->node);
    loop_timer_init(&c->timer, server.loop, "API call", server_call_on_timer);
    loop_timer_start(&c->timer, LATENCY_MS);
    return 0;
}

void k8s_call_cancel(struct k8s_call *c)
{
    if (c->impl)
        server_call_free(TAKE_PTR(c->impl));
}

bool k8s_call_running(const struct k8s_call *c)
{
    return c->impl != NULL;
}

/* ---- watches ---- */

/* The timer keeps running after the list, so that a watch notices when its version is no longer served. */
static void server_watch_on_timer(struct loop_timer *t)
{
    struct server_watch *w = container_of(t, struct server_watch, timer);
    const struct err not_found = { .code = -ENOENT, .msg = "the server could not find the requested resource" };

    loop_timer_start(t, WATCH_RETRY_MS);
    server.lists += !w->listed;
    if (!is_served(w->api_version))
        w->watch->on_trouble(w->watch, K8S_NOT_FOUND, &not_found, WATCH_RETRY_MS);
    else if (!TAKE(w->listed, true))
        w->watch->on_listed(w->watch, true);
}

void k8s_watch_init(struct k8s_watch *w, k8s_watch_change_fn on_change, k8s_watch_listed_fn on_listed,
                    k8s_watch_trouble_fn on_trouble)
{
    *w = (struct k8s_watch){ .on_change = on_change, .on_listed = on_listed, .on_trouble = on_trouble };
}

void k8s_watch_start(struct k8s_watch *watch, struct k8s_client *client, const struct k8s_watch_opts *opts)
{
    struct server_watch *w = NEW(struct server_watch);

    (void)client;
    assert_null(watch->impl);
    if (opts->kind == K8S_KIND_POD_CERTIFICATE_REQUEST)
        assert_string_equal(opts->field_selector, "spec.nodeName=n1");
    *w = (struct server_watch){ .watch = watch, .api_version = opts->api_version };
    watch->impl = w;
    list_push_back(&server.watches, &w->node);
    loop_timer_init(&w->timer, server.loop, "API watch", server_watch_on_timer);
    loop_timer_start(&w->timer, LATENCY_MS);
}

void k8s_watch_stop(struct k8s_watch *watch)
{
    struct server_watch *w = TAKE_PTR(watch->impl);

    if (!w)
        return;
    loop_timer_stop(&w->timer);
    list_remove(&w->node);
    free(w);
}

bool k8s_watch_listed(const struct k8s_watch *w)
{
    return w->impl && ((const struct server_watch *)w->impl)->listed;
}

struct k8s_object *k8s_watch_get(const struct k8s_watch *w, const char *namespace, const char *name)
{
    (void)namespace;
    return k8s_watch_listed(w) ? map_get(&server.objects, name) : NULL;
}

size_t k8s_watch_len(const struct k8s_watch *w)
{
    return k8s_watch_listed(w) ? map_len(&server.objects) : 0;
}

bool k8s_watch_next(const struct k8s_watch *w, size_t *i, struct k8s_object **ret_object)
{
    void *object;

    if (!k8s_watch_listed(w) || !map_next(&server.objects, i, NULL, &object))
        return false;
    *ret_object = object;
    return true;
}

void server_start(uint64_t seed)
{
    sim_reset(seed);
    server = (struct certificates_server){ .version = "v1", .knows_stub_request = true };
    list_init(&server.calls);
    list_init(&server.watches);
    assert_int_equal(loop_new(&server.loop, NULL), 0);
}

void server_stop(void)
{
    void *object;

    assert_true(list_empty(&server.calls) && list_empty(&server.watches));
    for (size_t i = 0; map_next(&server.objects, &i, NULL, &object);)
        k8s_object_unref(object);
    map_done(&server.objects);
    loop_free(server.loop);
}
