/* SPDX-License-Identifier: Apache-2.0 */
#include "api_server.h"

#include "base/list.h"
#include "fact.h"
#include "json_merge.h"
#include "k8s/version.h"
#include "k8s/watch.h"

enum { DELAY_MAX_MS = 20 };

struct api_server api;
static struct list watchers;
static unsigned serial;

struct watch_event {
    struct list node;
    struct k8s_object *object; /* NULL: it was deleted */
};

struct watcher {
    struct list node;
    struct k8s_watch *owner;
    enum k8s_kind_id kind;
    struct k8s_object *delivered;
    struct list events;
    struct loop_timer timer;
    bool listed;
    void (*on_resumed)(struct k8s_watch *w);
};

struct pending_call {
    struct k8s_call *call;
    struct loop_timer timer;
    struct k8s_result result;
};

static int64_t delay_ms(void)
{
    return 1 + (int64_t)sim_random(DELAY_MAX_MS);
}

/* ---- watches ---- */

static void watcher_enqueue(struct watcher *w, struct k8s_object *object)
{
    struct watch_event *event = NEW(struct watch_event);

    event->object = object ? k8s_object_ref(object) : NULL;
    list_push_back(&w->events, &event->node);
    if (!loop_timer_running(&w->timer))
        loop_timer_start(&w->timer, delay_ms());
}

static struct k8s_object *watcher_dequeue(struct watcher *w)
{
    AUTO(free) struct watch_event *event = list_first(&w->events, struct watch_event, node);

    list_remove(&event->node);
    return event->object;
}

static void watcher_on_timer(struct loop_timer *t)
{
    struct watcher *w = container_of(t, struct watcher, timer);
    AUTO(k8s_object_unref) struct k8s_object *before = TAKE(w->delivered, watcher_dequeue(w));

    if (before || w->delivered)
        w->owner->on_change(w->owner, before, w->delivered, w->delivered ? w->delivered : before);
    if (!TAKE(w->listed, true) && w->owner->on_listed)
        w->owner->on_listed(w->owner, true);
    if (!list_empty(&w->events))
        loop_timer_start(&w->timer, delay_ms());
}

void k8s_watch_init(struct k8s_watch *w, k8s_watch_change_fn on_change, k8s_watch_listed_fn on_listed,
                    k8s_watch_trouble_fn on_trouble)
{
    *w = (struct k8s_watch){ .on_change = on_change, .on_listed = on_listed, .on_trouble = on_trouble };
}

void k8s_watch_start(struct k8s_watch *w, struct k8s_client *client, const struct k8s_watch_opts *opts)
{
    struct watcher *watcher = NEW(struct watcher);

    (void)client;
    *watcher = (struct watcher){ .owner = w, .kind = opts->kind, .on_resumed = opts->on_resumed };
    w->impl = watcher;
    list_init(&watcher->events);
    list_push_back(&watchers, &watcher->node);
    loop_timer_init(&watcher->timer, api.loop, "watch", watcher_on_timer);
    watcher_enqueue(watcher, api.kinds[opts->kind].object);
}

void k8s_watch_stop(struct k8s_watch *w)
{
    AUTO(free) struct watcher *watcher = TAKE_PTR(w->impl);

    if (!watcher)
        return;
    while (!list_empty(&watcher->events))
        k8s_object_unref(watcher_dequeue(watcher));
    k8s_object_unref(watcher->delivered);
    loop_timer_stop(&watcher->timer);
    list_remove(&watcher->node);
}

bool k8s_watch_listed(const struct k8s_watch *w)
{
    const struct watcher *watcher = w->impl;

    return watcher && watcher->listed;
}

void api_interrupt_watches(void)
{
    const struct err err = { .code = -ECONNRESET, .msg = "connection reset" };
    struct watcher *w;

    list_each(w, &watchers, struct watcher, node) {
        if (w->owner->on_trouble)
            w->owner->on_trouble(w->owner, K8S_UNREACHABLE, &err, 0);
        if (w->on_resumed)
            w->on_resumed(w->owner);
    }
}

/* ---- storage ---- */

static char *encode(const struct json_type *type, const void *value)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    assert_int_equal(json_encode(type, value, &text), 0);
    return xstrdup(buf_str(&text));
}

static struct k8s_object *decode(const struct json_type *type, const char *text)
{
    struct k8s_object *object = NULL;
    struct err err = ERR_INIT;

    if (k8s_decode(type, text, strlen(text), &object, &err) < 0)
        fail_msg("%s: %s", err.msg, text);
    return object;
}

static char *stored_text(enum k8s_kind_id kind)
{
    const struct k8s_object *object = api.kinds[kind].object;

    return object ? encode(k8s_kinds[kind].type, k8s_object_get(object)) : xstrdup("{}");
}

static char *apply_test_patch(const char *original, const char *patch)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (const char *c = patch; *c; c++) {
        if (*c == '#')
            buf_printf(&text, "%u", ++serial);
        else
            buf_putc(&text, *c == '\'' ? '"' : *c);
    }
    return json_merge(original, buf_str(&text), true);
}

static void replace_object(enum k8s_kind_id kind, struct k8s_object *object)
{
    struct watcher *w;

    k8s_object_unref(api.kinds[kind].object);
    api.kinds[kind].object = object;
    list_each(w, &watchers, struct watcher, node)
        if (w->kind == kind)
            watcher_enqueue(w, object);
}

/* A write that changes nothing causes no watch event. */
static void store(enum k8s_kind_id kind, const char *text)
{
    const struct json_type *type = k8s_kinds[kind].type;
    const struct k8s_object *stored = api.kinds[kind].object;
    AUTO(k8s_object_unref) struct k8s_object *written = decode(type, text);

    if (stored && json_equal(type, k8s_object_get(stored), k8s_object_get(written)))
        return;
    AUTO(free)
    char *versioned = apply_test_patch(text, stored ? "{'metadata':{'resourceVersion':'#'}}"
                                                    : "{'metadata':{'resourceVersion':'#','uid':'uid-#'}}");
    replace_object(kind, decode(type, versioned));
}

void api_patch(enum k8s_kind_id kind, const char *patch)
{
    AUTO(free) char *stored = stored_text(kind);
    AUTO(free) char *patched = apply_test_patch(stored, patch);

    store(kind, patched);
}

void api_delete(enum k8s_kind_id kind)
{
    replace_object(kind, NULL);
}

/* ---- requests ---- */

static enum k8s_outcome serve_write(const struct k8s_request *q)
{
    const struct api_kind *kind = &api.kinds[q->kind];
    const struct json_type *type = k8s_kinds[q->kind].type;
    AUTO(free) char *stored = stored_text(q->kind);
    AUTO(free)
    char *sent = q->object ? encode(type, q->object)
                           : json_merge(stored, q->body, q->patch_type == K8S_STRATEGIC_MERGE_PATCH);
    AUTO(free) char *mutated = apply_test_patch(sent, str_or(kind->mutation, "{}"));
    AUTO(k8s_object_unref) struct k8s_object *written = decode(type, mutated);
    const enum k8s_outcome outcome = kind->validate ? kind->validate(kind->object, written) : K8S_OK;

    if (outcome == K8S_OK)
        store(q->kind, mutated);
    return outcome;
}

static enum k8s_outcome serve(const struct k8s_request *q)
{
    /* Each of these creations is for a new object, which replaces the last one. */
    if (q->verb == K8S_CREATE && (q->kind == K8S_KIND_EVENT || q->kind == K8S_KIND_TOKEN_REQUEST))
        api_delete(q->kind);
    if (q->verb == K8S_CREATE)
        return api.kinds[q->kind].object ? K8S_ALREADY_EXISTS : serve_write(q);
    if (!api.kinds[q->kind].object)
        return K8S_NOT_FOUND;
    if (q->verb == K8S_DELETE)
        api_delete(q->kind);
    return q->verb == K8S_GET || q->verb == K8S_DELETE ? K8S_OK : serve_write(q);
}

static void call_on_timer(struct loop_timer *t)
{
    AUTO(free) struct pending_call *p = container_of(t, struct pending_call, timer);

    p->call->impl = NULL;
    p->call->fn(p->call, &p->result);
    k8s_object_unref(p->result.object);
}

/* Takes the reference to object. */
static void respond(struct k8s_call *call, enum k8s_outcome outcome, struct k8s_object *object)
{
    struct pending_call *p = NEW(struct pending_call);
    static const int codes[K8S_OUTCOME_NR] = { [K8S_NOT_FOUND] = -ENOENT,
                                               [K8S_ALREADY_EXISTS] = -EEXIST,
                                               [K8S_INVALID] = -EINVAL,
                                               [K8S_UNREACHABLE] = -ECONNABORTED };
    const int code = codes[outcome] ? codes[outcome] : -EPERM;

    assert_null(call->impl);
    *p = (struct pending_call){ .call = call, .result = { .outcome = outcome, .object = object } };
    if (outcome != K8S_OK)
        (void)err_set(&p->result.err, code, "rejected by the simulated server");
    call->impl = p;
    loop_timer_init(&p->timer, api.loop, "response", call_on_timer);
    loop_timer_start(&p->timer, delay_ms());
}

void k8s_call_init(struct k8s_call *c, k8s_done_fn fn)
{
    *c = (struct k8s_call){ .fn = fn };
}

int k8s_call_start(struct k8s_call *c, struct k8s_client *client, const struct k8s_request *request, struct err *err)
{
    struct api_kind *kind = &api.kinds[request->kind];
    const enum k8s_outcome outcome = serve(request);

    (void)client, (void)err;
    kind->requests[request->verb]++;
    const bool has_object = outcome == K8S_OK && kind->object && !request->discard_response;
    respond(c, outcome, has_object ? k8s_object_ref(kind->object) : NULL);
    if (outcome == K8S_OK && request->verb != K8S_GET && kind->object && kind->controller)
        kind->controller();
    return 0;
}

int k8s_call_for_version(struct k8s_call *c, struct k8s_client *client, struct err *err)
{
    AUTO(free) char *text = api.version ? apply_test_patch("{}", api.version) : NULL;

    (void)client, (void)err;
    api.version_requests++;
    respond(c, text ? K8S_OK : K8S_FORBIDDEN, text ? decode(&k8s_version_type, text) : NULL);
    return 0;
}

void k8s_call_cancel(struct k8s_call *c)
{
    AUTO(free) struct pending_call *p = TAKE_PTR(c->impl);

    if (!p)
        return;
    loop_timer_stop(&p->timer);
    k8s_object_unref(p->result.object);
}

bool k8s_call_running(const struct k8s_call *c)
{
    return c->impl;
}

struct loop *k8s_client_loop(const struct k8s_client *c)
{
    (void)c;
    return api.loop;
}

const char *k8s_outcome_str(enum k8s_outcome o)
{
    return o == K8S_OK ? "OK" : "failed";
}

/* ---- the server ---- */

void api_server_start(uint64_t seed)
{
    sim_reset(seed);
    list_init(&watchers);
    api = (struct api_server){ .version = "{'major':'1','minor':'37'}" };
    assert_int_equal(loop_new(&api.loop, NULL), 0);
}

void api_server_stop(void)
{
    for (size_t i = 0; i < K8S_KIND_NR; i++)
        k8s_object_unref(api.kinds[i].object);
    loop_free(api.loop);
}

static unsigned requests_for(enum k8s_kind_id kind)
{
    unsigned sum = 0;

    for (size_t i = 0; i < ARRAY_LEN(api.kinds[kind].requests); i++)
        sum += api.kinds[kind].requests[i];
    return sum;
}

unsigned api_requests_during(enum k8s_kind_id kind, int64_t ms)
{
    const unsigned before = requests_for(kind);

    sim_run_for(api.loop, ms);
    return requests_for(kind) - before;
}
