/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_api.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "counter.h"
#include "fill.h"
#include "k8s/watch.h"

/* Kinds that are not listed have no object. */
static const char *const objects[K8S_KIND_NR] = {
    [K8S_KIND_CONFIG_MAP] = "{'metadata':{'name':'n','resourceVersion':'1'},'data':{'key':'value'}}",
    [K8S_KIND_SECRET] = "{'metadata':{'name':'n','resourceVersion':'1'},'data':{'key':'dmFsdWU='}}",
    [K8S_KIND_RUNTIME_CLASS] = "{'metadata':{'name':'n'},'handler':''}",
    [K8S_KIND_TOKEN_REQUEST] = "{'status':{'token':'token'}}",
    [K8S_KIND_PERSISTENT_VOLUME_CLAIM] =
        ("{'metadata':{'name':'n','uid':'claim','ownerReferences':[{'uid':'uid','controller':true}]},"
         "'spec':{'volumeName':'n'},'status':{'phase':'Bound'}}"),
    [K8S_KIND_PERSISTENT_VOLUME] = ("{'metadata':{'name':'n','annotations':{'pv.beta.kubernetes.io/gid':'7'}},"
                                    "'spec':{'claimRef':{'uid':'claim'},'local':{'path':'/proc'}}}"),
};

struct response {
    struct loop_timer timer;
    struct k8s_call *call;   /* Either this is set, */
    struct k8s_watch *watch; /* or this. */
    struct k8s_object *object;
    bool is_delivered;
};

static struct loop *api_loop;
static struct k8s_object *chosen_object;

void fake_api_start(struct loop *loop, struct k8s_object *object)
{
    api_loop = loop;
    chosen_object = object;
}

struct k8s_object *fake_api_decode(const struct json_type *type, const char *json)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    struct k8s_object *object;

    counter_pause();
    fill_write_text(json, 0, "", &text);
    if (k8s_decode(type, text.data, text.len, &object, NULL) < 0)
        abort();
    counter_resume();
    return object;
}

static struct response *response_new(enum k8s_kind_id kind, loop_timer_fn deliver)
{
    struct response *r = NEW(struct response);

    if (chosen_object && k8s_object_type(chosen_object) == k8s_kinds[kind].type)
        r->object = k8s_object_ref(chosen_object);
    else if (objects[kind])
        r->object = fake_api_decode(k8s_kinds[kind].type, objects[kind]);
    loop_timer_init(&r->timer, api_loop, "response", deliver);
    loop_timer_start(&r->timer, 1);
    return r;
}

static void response_free(struct response *r)
{
    if (!r)
        return;
    loop_timer_stop(&r->timer);
    k8s_object_unref(r->object);
    free(r);
}

struct loop *k8s_client_loop(const struct k8s_client *client)
{
    (void)client;
    return api_loop;
}

int64_t k8s_client_wall_ns(const struct k8s_client *client)
{
    (void)client;
    return clock_wall_ns();
}

const char *k8s_outcome_str(enum k8s_outcome outcome)
{
    return outcome == K8S_OK ? "OK" : "Failure";
}

/* ---- Requests ---- */

static void deliver_to_call(struct loop_timer *timer)
{
    struct response *r = container_of(timer, struct response, timer);

    r->call->impl = NULL;
    r->call->fn(r->call, &(struct k8s_result){ .outcome = K8S_OK, .object = r->object });
    response_free(r);
}

void k8s_call_init(struct k8s_call *c, k8s_done_fn fn)
{
    *c = (struct k8s_call){ .fn = fn };
}

int k8s_call_start(struct k8s_call *c, struct k8s_client *client, const struct k8s_request *request, struct err *err)
{
    struct response *r = response_new(request->kind, deliver_to_call);

    (void)client, (void)err;
    r->call = c;
    c->impl = r;
    return 0;
}

void k8s_call_cancel(struct k8s_call *c)
{
    response_free(TAKE_PTR(c->impl));
}

bool k8s_call_running(const struct k8s_call *c)
{
    return c->impl != NULL;
}

/* ---- Watches. They deliver their one object as a change, and their caches stay empty. ---- */

static void deliver_to_watch(struct loop_timer *timer)
{
    struct response *r = container_of(timer, struct response, timer);

    r->is_delivered = true;
    if (r->object)
        r->watch->on_change(r->watch, NULL, r->object, NULL);
    if (r->watch->on_listed)
        r->watch->on_listed(r->watch, true);
}

void k8s_watch_init(struct k8s_watch *w, k8s_watch_change_fn on_change, k8s_watch_listed_fn on_listed,
                    k8s_watch_trouble_fn on_trouble)
{
    *w = (struct k8s_watch){ .on_change = on_change, .on_listed = on_listed, .on_trouble = on_trouble };
}

void k8s_watch_start(struct k8s_watch *w, struct k8s_client *client, const struct k8s_watch_opts *opts)
{
    struct response *r = response_new(opts->kind, deliver_to_watch);

    (void)client;
    r->watch = w;
    w->impl = r;
}

void k8s_watch_stop(struct k8s_watch *w)
{
    response_free(TAKE_PTR(w->impl));
}

bool k8s_watch_hurry(struct k8s_watch *w)
{
    (void)w;
    return false;
}

bool k8s_watch_listed(const struct k8s_watch *w)
{
    const struct response *r = w->impl;

    return r && r->is_delivered;
}

struct k8s_object *k8s_watch_get(const struct k8s_watch *w, const char *namespace, const char *name)
{
    (void)w, (void)namespace, (void)name;
    return NULL;
}

size_t k8s_watch_len(const struct k8s_watch *w)
{
    (void)w;
    return 0;
}

bool k8s_watch_next(const struct k8s_watch *w, size_t *i, struct k8s_object **ret_object)
{
    (void)w;
    *i = 0;
    *ret_object = NULL;
    return false;
}
