/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watch.c - list, then watch, for ever.
 *
 *                 ┌──────────────── 410 Gone, a stream that makes no sense ───────────────┐
 *                 ▼                                                                       │
 *   start ─▶ LISTING (pages) ─ complete ─▶ WATCHING from that version ─ ended, broken ─▶ WAITING
 *                 ▲                             ▲                                         │ │
 *                 └──── no version known ───────┼─────────────────────────────────────────┘ │
 *                                               └──── from the last version seen ───────────┘
 *
 * The first list is a consistent read in pages, because an API server's cache may be older than what the node has acted
 * on. A repeated list names the last version seen and has no limit, so the server answers it from its cache, and with
 * nothing older. If that fails, we return to pages. The difference to our objects is reported when a list is complete.
 *
 * After an error of the API server we wait 0.8 to 30 s, as client-go does. A broken connection is retried sooner, until
 * outage.h takes over. pacing.h has the delays after an outage and before a repeated list.
 */
#include "k8s/watch.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "client_private.h"
#include "k8s/backoff.h"
#include "k8s/object.h"
#include "k8s/watch_unsaved.h"
#include "snapshot.h"

#define URL_BYTES            (64 * KIB) /* continue tokens and selectors are long */
#define ERROR_BYTES          (64 * KIB)
#define PAGE_ITEMS           "500"
#define SMALL_PAGE_ITEMS     "32" /* So many objects of the largest size fit into one list. */
#define LIST_IDLE_MS         30000
#define WATCH_SECONDS_MIN    300    /* the server ends a watch after that time, doubled at most */
#define WATCH_IDLE_MS        130000 /* the server sends a bookmark every minute: two have not come */
#define ROLES_LOADED_MS      15000  /* A starting API server refuses requests until it has loaded its RBAC rules. */
#define SERVED_WELL_MS       5000   /* a watch that lived this long ends the back-off */
#define RESTORE_AFTER_MS     2000   /* without a byte of the first list */
#define FIRST_DIAL_MS        4000   /* A node that boots without a network should learn so soon. */
#define SMALL_LIST_BYTES     (16 * KIB)
#define OBJECT_BYTES         KIB /* an estimate, until a list has had objects */
#define CACHED_LIST_ATTEMPTS 3
#define CHANGES_PER_ROUND    500 /* of a list; the loop serves its other sources between two rounds */
#define ROUND_MS             10  /* A round of expensive changes ends earlier. */

enum watch_phase { WATCH_WAITING, WATCH_LISTING, WATCH_REPORTING, WATCH_WATCHING };

struct watch {
    struct k8s_watch *owner;  /* NULL: stopped */
    struct k8s_watch *reader; /* see k8s_watch_share() */
    unsigned busy;            /* callbacks on the stack: a stopped watch is freed when they have returned */
    struct k8s_client *client;
    const struct k8s_kind *kind;
    const char *api_version;
    const struct json_type *type;
    char *namespace, *field_selector, *label_selector;
    int64_t quiet_from_ms, quiet_until_ms;
    int64_t first_forbidden_ms, last_forbidden_ms; /* of the current series of 403 responses; 0: there is none */
    struct watch_cache cache;
    enum watch_phase phase;
    bool listed, restored, troubled, relist_after_trouble, restore_if_forbidden, urgent;
    struct list node;          /* in all_watches */
    struct snapshot *snapshot; /* NULL: none */
    k8s_watch_restored_fn on_restored;
    void (*on_resumed)(struct k8s_watch *w);
    char *version;                   /* to watch from; NULL: list first */
    char *list_version;              /* The next list must be at least this new. NULL: it is a consistent read. */
    size_t list_bytes, object_bytes; /* received of this list; the average in the last one */
    struct outage_wait turn;
    bool is_delayed;        /* It has waited only to spare the server, and has not caught up. */
    unsigned list_failures; /* with this list_version */
    unsigned outages;       /* how many had ended at the last request */
    bool has_large_objects; /* A page has exceeded LIMIT_K8S_LIST_BYTES. */
    char *continue_page;    /* NULL: the first page */
    struct http_call call;
    struct credentials_wait wait;
    uint64_t credentials; /* their version */
    struct loop_timer timer;
    struct k8s_list_decoder *list;
    struct k8s_watch_decoder *events;
    struct buf error_body;
    struct err *stream_err; /* the error event that ended the stream; NULL: none */
    enum k8s_outcome stream_outcome;
    struct backoff refused, unreachable;
    int64_t started_ms;
    int64_t relisted_ms; /* when a version had expired last */
};

static struct list all_watches = LIST_INIT(all_watches);

static void watch_go_on(struct watch *w);
static void report_list(struct watch *w);

/* ---- life ------------------------------------------------------------------------------------------------ */

static void request_end(struct watch *w)
{
    http_call_cancel(&w->call);
    if (w->owner)
        outage_leave(&w->client->outage, &w->turn);
    list_remove(&w->wait.node);
    w->list = k8s_list_decoder_free(w->list);
    w->events = k8s_watch_decoder_free(w->events);
    buf_done(&w->error_body);
}

static void watch_free(struct watch *w)
{
    request_end(w);
    loop_timer_stop(&w->timer);
    watch_cache_done(&w->cache);
    free(w->namespace);
    free(w->field_selector);
    free(w->label_selector);
    free(w->version);
    free(w->continue_page);
    free(w->list_version);
    free(w->stream_err);
    free(w);
}

/* Each callback of the loop ends with this: it frees a stopped watch. */
static bool gone(struct watch *w)
{
    if (w->owner)
        return false;
    if (w->busy == 0)
        watch_free(w);
    return true;
}

/* False: the owner has stopped the watch. gone() frees it when no callback of it is on the stack. */
static bool watch_report_change(struct watch *w, struct k8s_object *before, struct k8s_object *after,
                                struct k8s_object *last)
{
    snapshot_changed(w->snapshot, before, after);
    w->busy++;
    if (w->reader)
        w->reader->on_change(w->reader, before, after, last);
    w->owner->on_change(w->owner, before, after, last);
    w->busy--;
    return w->owner != NULL;
}

static void set_version(struct watch *w, const char *version)
{
    if (str_empty(version) || str_eq(version, w->version))
        return;
    free(w->version);
    w->version = xstrdup(version);
}

/* A watch is followed by a list from the server's cache, and a failed list by a consistent one. */
static void forget_version(struct watch *w)
{
    free(w->list_version);
    w->list_version = TAKE_PTR(w->version);
    w->list_failures = 0;
    free(TAKE_PTR(w->continue_page));
    if (w->relist_after_trouble)
        free(TAKE_PTR(w->list_version));
}

static size_t expected_list_bytes(const struct watch *w)
{
    return map_len(&w->cache.objects) * (w->object_bytes ? w->object_bytes : (size_t)OBJECT_BYTES);
}

/* ---- the snapshot ---------------------------------------------------------------------------------------- */

static void watch_on_stored_object(void *user, struct k8s_object *object)
{
    struct watch *w = user;
    AUTO(k8s_object_unref) struct k8s_object *before = watch_cache_put(&w->cache, object);
    (void)watch_report_change(w, before, object, object);
    (void)gone(w);
}

static void watch_on_restored(void *user, bool listed_this_boot)
{
    struct watch *w = user;
    w->restored = true;
    if (w->on_restored)
        w->on_restored(w->owner, listed_this_boot);
}

/* ---- trouble --------------------------------------------------------------------------------------------- */

static uint64_t chance_of(const struct watch *w)
{
    return backoff_chance(str_or(w->field_selector, w->kind->kind));
}

static void watch_trouble(struct watch *w, enum k8s_outcome outcome, const struct err *err, int64_t retry_after_ms)
{
    int64_t now_ms = clock_boot_ms();
    bool expired = outcome == K8S_GONE && now_ms - w->relisted_ms > SERVED_WELL_MS;
    bool quiet = expired || (outcome == K8S_FORBIDDEN && now_ms < w->quiet_until_ms);
    int64_t wait_ms = expired ? 0 : backoff_catch_up_ms(now_ms - w->quiet_from_ms);
    w->last_forbidden_ms = outcome == K8S_FORBIDDEN ? now_ms : 0;
    if (!w->first_forbidden_ms || !w->last_forbidden_ms)
        w->first_forbidden_ms = w->last_forbidden_ms;
    if (outcome == K8S_GONE)
        w->relisted_ms = now_ms;
    if (!quiet)
        wait_ms = backoff_next_ms(outcome == K8S_UNREACHABLE ? &w->unreachable : &w->refused, chance_of(w));
    w->is_delayed = expired && w->listed;
    if (!w->urgent && (outcome == K8S_GONE || (w->listed && w->phase == WATCH_LISTING && !w->client->outage.ongoing)))
        wait_ms += pacing_relist_ms(&cluster_pacing, expected_list_bytes(w), chance_of(w));
    if (retry_after_ms > wait_ms)
        wait_ms = retry_after_ms;
    request_end(w);
    w->phase = WATCH_WAITING;
    loop_timer_start(&w->timer, wait_ms);
    if (!expired)
        snapshot_restore_in(
            w->snapshot, (outcome == K8S_FORBIDDEN && !w->restore_if_forbidden) || outcome == K8S_NOT_FOUND ? -1 : 0);
    quiet &= !(expired && w->relist_after_trouble);
    w->troubled |= !quiet;
    if (!quiet && w->relist_after_trouble)
        forget_version(w);
    if (!quiet && w->reader && w->reader->on_trouble)
        w->reader->on_trouble(w->reader, outcome, err, wait_ms);
    if (quiet || !w->owner->on_trouble)
        return;
    w->busy++;
    w->owner->on_trouble(w->owner, outcome, err, wait_ms);
    w->busy--;
}

static void watch_on_timer(struct loop_timer *t)
{
    struct watch *w = container_of(t, struct watch, timer);
    if (w->phase == WATCH_REPORTING)
        report_list(w);
    else
        watch_go_on(w);
    (void)gone(w);
}

/* ---- a list ---------------------------------------------------------------------------------------------- */

static int on_list_item(void *user, struct k8s_object *item, struct err *err)
{
    struct watch *w = user;
    (void)err;
    watch_cache_list_add(&w->cache, item);
    return 0;
}

/* Reports the difference between the cache and a complete list, and then starts to watch. */
static void report_list(struct watch *w)
{
    const int64_t end_ms = clock_boot_ms() + ROUND_MS;
    struct k8s_object *before, *after;
    for (size_t reported = 1; watch_cache_list_step(&w->cache, &before, &after); reported++) {
        bool alive = watch_report_change(w, before, after, after ? after : before);
        k8s_object_unref(before);
        k8s_object_unref(after);
        if (!alive)
            return;
        if (reported == CHANGES_PER_ROUND || clock_boot_ms() >= end_ms) {
            w->phase = WATCH_REPORTING;
            loop_timer_start(&w->timer, 0);
            return;
        }
    }
    w->is_delayed = false;
    bool first = !TAKE(w->listed, true);
    w->restored = false;
    snapshot_start_saving(w->snapshot);
    w->busy++;
    if (w->reader && w->reader->on_listed)
        w->reader->on_listed(w->reader, first);
    if (w->owner->on_listed)
        w->owner->on_listed(w->owner, first);
    w->busy--;
    if (w->owner)
        watch_go_on(w);
}

static void list_complete(struct watch *w)
{
    struct k8s_list list;
    struct err err = ERR_INIT;
    int ret = w->list ? k8s_list_decoder_finish(w->list, &list, &err)
                      : err_set(&err, -EBADMSG, "list %s: the response is empty", w->kind->plural);
    if (ret < 0) {
        forget_version(w);
        watch_trouble(w, K8S_BAD_ANSWER, &err, -1);
        return;
    }
    free(w->continue_page);
    w->continue_page = xstrdup(str_empty(list.metadata.continue_) ? NULL : list.metadata.continue_);
    AUTO(free) char *version = xstrdup(list.metadata.resource_version);
    request_end(w);
    if (w->continue_page) {
        watch_go_on(w);
        return;
    }
    backoff_reset(&w->refused);
    backoff_reset(&w->unreachable);
    set_version(w, version);
    free(TAKE_PTR(w->list_version));
    const size_t objects = map_len(&w->cache.listing);
    w->object_bytes = objects ? w->list_bytes / objects : 0;
    snapshot_supersede(w->snapshot);
    report_list(w);
}

/* ---- a watch --------------------------------------------------------------------------------------------- */

static int on_watch_error(struct watch *w, struct k8s_object *o)
{
    const struct k8s_status *s = K8S_OBJECT_AS(o, k8s_status);
    int code = s ? s->code : 500;
    w->stream_outcome = api_outcome(code, s);
    if (w->stream_outcome == K8S_OK)
        w->stream_outcome = K8S_SERVER_ERROR;
    if (!w->stream_err)
        w->stream_err = NEW(struct err);
    api_error(w->stream_outcome, code, s, "watch", NULL, w->stream_err);
    k8s_object_unref(o);
    return -ECANCELED;
}

static int on_watch_event(void *user, enum k8s_watch_type type, struct k8s_object *o, struct err *err)
{
    struct watch *w = user;
    (void)err;
    if (type == K8S_WATCH_ERROR)
        return on_watch_error(w, o);
    AUTO(k8s_object_unref) struct k8s_object *object = o;
    set_version(w, k8s_object_id(object).resource_version);
    backoff_reset(&w->refused);
    if (type == K8S_WATCH_BOOKMARK || (type != K8S_WATCH_DELETED && watch_cache_has(&w->cache, object)))
        return 0;
    bool deleted = type == K8S_WATCH_DELETED;
    AUTO(k8s_object_unref)
    struct k8s_object *before = deleted ? watch_cache_remove(&w->cache, object) : watch_cache_put(&w->cache, object);
    if (deleted && !before)
        return 0;
    return watch_report_change(w, before, deleted ? NULL : object, object) ? 0 : -ECANCELED;
}

static void watch_ended(struct watch *w)
{
    bool served_well = clock_boot_ms() - w->started_ms >= SERVED_WELL_MS;
    struct err err = ERR_INIT;
    if (served_well) {
        backoff_reset(&w->refused);
        request_end(w);
        watch_go_on(w);
        return;
    }
    err_set(&err, -ECONNRESET, "the server closed the watch immediately");
    watch_trouble(w, K8S_SERVER_ERROR, &err, -1);
}

/* ---- HTTP ------------------------------------------------------------------------------------------------ */

static void on_head(struct http_call *c)
{
    struct watch *w = container_of(c, struct watch, call);
    backoff_reset(&w->unreachable);
    client_note_answer(w->client, c);
    request_note(w->client, "GET", http_call_status(c), (clock_boot_ms() - w->started_ms) * NS_PER_MS);
    if (http_call_status(c) == 200 && w->phase == WATCH_WATCHING)
        w->first_forbidden_ms = w->last_forbidden_ms = 0;
    if (http_call_status(c) != 200)
        w->events = k8s_watch_decoder_free(w->events);
    else if (w->phase == WATCH_WATCHING && TAKE(w->troubled, false) && w->on_resumed)
        w->on_resumed(w->owner);
}

/* One namespace's large objects could otherwise make every list fail. */
static void note_oversized_page(struct watch *w, const struct err *err)
{
    if (err->code == -E2BIG && w->phase == WATCH_LISTING && !w->list_version)
        w->has_large_objects = true;
}

static void stream_failed(struct watch *w, const struct err *err)
{
    AUTO(free) struct err *reported = TAKE_PTR(w->stream_err);
    note_oversized_page(w, err);
    if (!reported)
        w->stream_outcome = K8S_BAD_ANSWER;
    /* After a broken event we may have missed a change. */
    if (w->stream_outcome != K8S_TOO_MANY_REQUESTS)
        forget_version(w);
    watch_trouble(w, w->stream_outcome, reported ? reported : err, -1);
}

static enum http_data watch_on_data(struct http_call *c, const void *data, size_t len)
{
    struct watch *w = container_of(c, struct watch, call);
    struct err err = ERR_INIT;
    int ret = 0;
    snapshot_restore_in(w->snapshot, RESTORE_AFTER_MS);
    w->busy++;
    if (w->phase == WATCH_LISTING && http_call_status(c) == 200 && !w->list)
        w->list = k8s_list_decoder_new(w->type, on_list_item, w); /* not before: it is large */
    w->list_bytes += len;
    if (w->list)
        ret = k8s_list_decoder_feed(w->list, data, len, &err);
    else if (w->events)
        ret = k8s_watch_decoder_feed(w->events, data, len, &err);
    else
        buf_fill(&w->error_body, data, len);
    w->busy--;
    if (gone(w))
        return HTTP_DATA_OK;
    if (ret < 0)
        stream_failed(w, &err);
    (void)gone(w);
    return HTTP_DATA_OK;
}

/* The list may be too slow for one response. But pages cost an overloaded server more, so they are the last resort. */
static bool cached_list_keeps_failing(struct watch *w)
{
    return w->list_version && ++w->list_failures >= CACHED_LIST_ATTEMPTS;
}

static void watch_refused(struct watch *w, struct http_call *c)
{
    AUTO(k8s_object_unref) struct k8s_object *o = api_status_decode(buf_str(&w->error_body), w->error_body.len);
    const struct k8s_status *status = K8S_OBJECT_AS(o, k8s_status);
    int http_status = http_call_status(c);
    enum k8s_outcome outcome = api_outcome(http_status, status);
    AUTO(free) char *request = xasprintf("%s %s", w->phase == WATCH_LISTING ? "list" : "watch", w->kind->plural);
    struct err err = ERR_INIT;
    if (outcome == K8S_OK) /* 204 and the like */
        outcome = K8S_BAD_ANSWER;
    /* The server lags, or etcd has been restored. */
    const bool is_ahead = status && strstr(str_or(status->message, ""), "Too large resource version");
    if (outcome == K8S_GONE || outcome == K8S_INVALID || is_ahead ||
        ((http_status == 500 || http_status == 504) && cached_list_keeps_failing(w)))
        forget_version(w);
    if (outcome == K8S_UNAUTHORIZED)
        (void)client_renew_credentials(w->client, w->credentials);
    api_error(outcome, http_status, status, request, buf_str(&w->error_body), &err);
    client_explain(w->client, outcome, &err);
    watch_trouble(w, outcome, &err, api_retry_after_ms(http_call_header(c, "Retry-After"), status));
}

static void watch_transport_failed(struct watch *w, const struct http_call *c, const struct err *err)
{
    const struct err failure = client_note_failure(w->client, &w->turn, c, err);
    note_oversized_page(w, err);
    if (err->code == -E2BIG || (http_call_stage(c) == HTTP_CONNECTED && cached_list_keeps_failing(w)))
        forget_version(w);
    watch_trouble(w, err->code == -E2BIG ? K8S_BAD_ANSWER : K8S_UNREACHABLE, &failure, -1);
}

static void watch_on_done(struct http_call *c, const struct err *err)
{
    struct watch *w = container_of(c, struct watch, call);
    if (err->code && !http_call_status(c))
        request_note(w->client, "GET", 0, (clock_boot_ms() - w->started_ms) * NS_PER_MS);
    if (err->code)
        watch_transport_failed(w, c, err);
    else if (http_call_status(c) != 200)
        watch_refused(w, c);
    else if (w->phase == WATCH_LISTING)
        list_complete(w);
    else
        watch_ended(w);
    (void)gone(w);
}

/* ---- requests -------------------------------------------------------------------------------------------- */

static void watch_url(struct watch *w, struct buf *url)
{
    char seconds[24];
    int64_t lasts_s = WATCH_SECONDS_MIN + (int64_t)(chance_of(w) % WATCH_SECONDS_MIN);
    (void)snprintf(seconds, sizeof seconds, "%lld", (long long)lasts_s);
    url_add_query(url, "watch", "true");
    url_add_query(url, "allowWatchBookmarks", "true");
    url_add_query(url, "timeoutSeconds", seconds);
    url_add_query(url, "resourceVersion", w->version);
    w->events = k8s_watch_decoder_new(w->type, on_watch_event, w);
    w->phase = WATCH_WATCHING;
    w->is_delayed = false;
}

static void watch_on_credentials(struct credentials_wait *wait, const struct err *err)
{
    struct watch *w = container_of(wait, struct watch, wait);
    struct err failure = ERR_INIT;
    if (!err) {
        watch_go_on(w);
    } else {
        err_copy(&failure, err);
        err_wrap(&failure, "getting credentials");
        watch_trouble(w, K8S_UNREACHABLE, &failure, -1);
    }
    (void)gone(w);
}

static void watch_on_turn(struct outage_wait *turn, const struct err *err)
{
    struct watch *w = container_of(turn, struct watch, turn);
    backoff_reset(&w->unreachable);
    if (err)
        watch_trouble(w, K8S_UNREACHABLE, err, -1);
    else
        watch_go_on(w);
    (void)gone(w);
}

/* False: the watch waits for the end of an outage, or for its turn after it. A first list is not delayed further. */
static bool watch_has_turn(struct watch *w)
{
    struct outage *o = &w->client->outage;
    const bool returns = TAKE(w->outages, o->ended) != o->ended;
    if (!w->troubled)
        return true;
    if (o->ongoing || !returns || !w->listed)
        return outage_admit(o, &w->turn);
    const int64_t wait_ms = o->ended_ms - clock_boot_ms() +
                            pacing_resume_ms(&cluster_pacing, o->ended_ms - o->began_ms, w->urgent, chance_of(w));
    if (wait_ms <= 0)
        return true;
    /* A restarted server rejects the old version, and a small list costs it no more than that. */
    if (w->version && expected_list_bytes(w) <= SMALL_LIST_BYTES)
        forget_version(w);
    w->is_delayed = true;
    w->refused.failures = 2; /* It also refuses requests until its caches are filled. */
    loop_timer_start(&w->timer, wait_ms);
    return false;
}

static void list_url(struct watch *w, struct buf *url)
{
    w->phase = WATCH_LISTING;
    if (w->list_version && !w->continue_page)
        url_add_query(url, "resourceVersion", w->list_version);
    else
        url_add_query(url, "limit", w->has_large_objects ? SMALL_PAGE_ITEMS : PAGE_ITEMS);
    if (w->continue_page) {
        url_add_query(url, "continue", w->continue_page);
        return;
    }
    watch_cache_list_begin(&w->cache);
    w->list_bytes = 0;
}

/* Lists if no version is known, watches from it otherwise. */
static void watch_go_on(struct watch *w)
{
    w->phase = WATCH_WAITING;
    if (!client_has_credentials(w->client, &w->wait) || !watch_has_turn(w))
        return;
    const int64_t stagger_ms = outage_stagger_ms(&w->client->outage, &w->turn);
    w->credentials = client_credentials_version(w->client);
    const struct k8s_access *access = client_access(w->client);
    AUTO(buf_done) struct buf url = BUF_INIT(URL_BYTES);
    struct err err = ERR_INIT;
    const struct resource_path path = { .server = client_server_url(w->client),
                                        .api_version = w->api_version,
                                        .resource = w->kind->plural,
                                        .namespace = w->namespace };
    int ret = resource_path_url(&path, &url, &err);
    buf_init(&w->error_body, ERROR_BYTES);
    w->started_ms = clock_boot_ms();
    if (w->version)
        watch_url(w, &url);
    else
        list_url(w, &url);
    if (w->field_selector)
        url_add_query(&url, "fieldSelector", w->field_selector);
    if (w->label_selector)
        url_add_query(&url, "labelSelector", w->label_selector);
    if (ret == 0 && buf_too_large(&url))
        ret = err_set(&err, -E2BIG, "%s: the URL is too long", w->kind->plural);
    size_t headers_len;
    AUTO(free) struct http_header *headers = access_headers(access, "application/json", NULL, &headers_len);
    if (ret == 0)
        ret = http_call_start(&w->call, w->client->pools[POOL_WATCH],
                              &(struct http_request){
                                  .method = "GET",
                                  .url = buf_str(&url),
                                  .headers = headers,
                                  .headers_len = headers_len,
                                  .authorization = access->authorization,
                                  .tls = access->tls,
                                  .connect_timeout_ms = API_CONNECT_TIMEOUT_MS + stagger_ms,
                                  .dial_timeout_ms = w->listed || w->troubled ? 0 : FIRST_DIAL_MS,
                                  .stagger_max_ms = stagger_ms,
                                  .gzip = w->phase == WATCH_LISTING && !access->identity->disable_compression,
                                  .is_event_stream = w->phase != WATCH_LISTING,
                                  .idle_timeout_ms = w->phase == WATCH_LISTING ? LIST_IDLE_MS : WATCH_IDLE_MS,
                                  .body_max_bytes = w->phase == WATCH_LISTING ? LIMIT_K8S_LIST_BYTES : SIZE_MAX,
                              },
                              &err);
    if (ret < 0)
        watch_trouble(w, K8S_UNREACHABLE, &err, -1);
}

void client_reconnect_watches(struct k8s_client *c)
{
    struct watch *w;
    list_each(w, &all_watches, struct watch, node) {
        if (w->client != c || w->phase == WATCH_REPORTING || (w->is_delayed && w->phase == WATCH_WAITING))
            continue;
        request_end(w);
        w->phase = WATCH_WAITING;
        loop_timer_start(&w->timer, 0);
    }
}

/* A server accepts a watch from a version that it has not reached, and then sends nothing. */
void watches_forget_versions(void)
{
    struct watch *w;
    list_each(w, &all_watches, struct watch, node) {
        forget_version(w);
        free(TAKE_PTR(w->list_version));
        if (w->phase == WATCH_REPORTING || w->phase == WATCH_WAITING)
            continue;
        request_end(w);
        w->phase = WATCH_WAITING;
        loop_timer_start(&w->timer, pacing_relist_ms(&cluster_pacing, expected_list_bytes(w), chance_of(w)));
    }
}

/* ---- the header's functions ------------------------------------------------------------------------------ */

void k8s_watch_init(struct k8s_watch *w, k8s_watch_change_fn on_change, k8s_watch_listed_fn on_listed,
                    k8s_watch_trouble_fn on_trouble)
{
    *w = (struct k8s_watch){ .on_change = on_change, .on_listed = on_listed, .on_trouble = on_trouble };
}

void k8s_watch_start(struct k8s_watch *owner, struct k8s_client *client, const struct k8s_watch_opts *opts)
{
    assert(!owner->impl);
    struct watch *w = NEW(struct watch);
    owner->impl = w;
    w->owner = owner;
    w->client = client;
    w->kind = opts->custom_kind ? opts->custom_kind : &k8s_kinds[opts->kind];
    w->api_version = str_or(opts->api_version, w->kind->api_version);
    w->type = opts->type ? opts->type : w->kind->type;
    w->namespace = xstrdup(opts->namespace);
    w->field_selector = xstrdup(opts->field_selector);
    w->label_selector = xstrdup(opts->label_selector);
    w->quiet_from_ms = clock_boot_ms();
    w->quiet_until_ms = w->quiet_from_ms + opts->quiet_ms;
    w->relisted_ms = clock_boot_ms() - 2 * SERVED_WELL_MS;
    w->refused = (struct backoff){ .first_ms = 800, .max_ms = 30000, .jitter_percent = 100 };
    w->unreachable = (struct backoff){ .first_ms = 100, .max_ms = 2000, .jitter_percent = 50 };
    w->wait.fn = watch_on_credentials;
    w->turn.fn = watch_on_turn;
    w->urgent = opts->urgent || opts->relist_after_trouble; /* Its owner waits for that list. */
    list_push_back(&all_watches, &w->node);
    http_call_init(&w->call, on_head, watch_on_data, watch_on_done);
    loop_timer_init(&w->timer, client->loop, "watch", watch_on_timer);
    loop_timer_start(&w->timer, 0); /* so no trouble is reported from within start */
    w->on_restored = opts->on_restored;
    w->restore_if_forbidden = opts->restore_if_forbidden;
    w->on_resumed = opts->on_resumed;
    w->relist_after_trouble = opts->relist_after_trouble;
    const struct snapshot_owner snapshot = { .objects = &w->cache.objects,
                                             .type = w->type,
                                             .on_object = watch_on_stored_object,
                                             .on_restored = watch_on_restored,
                                             .user = w };
    w->snapshot = snapshot_open(client, opts, &snapshot);
    snapshot_restore_in(w->snapshot, RESTORE_AFTER_MS);
}

bool k8s_watch_hurry(struct k8s_watch *owner)
{
    struct watch *w = owner->impl;
    if (!w || !w->is_delayed)
        return false;
    if (w->phase != WATCH_WAITING || !loop_timer_running(&w->timer))
        return !w->version;
    if (w->version)
        forget_version(w);
    loop_timer_start(&w->timer, 0);
    return true;
}

void k8s_watch_share(struct k8s_watch *reader, struct k8s_watch *source)
{
    struct watch *w = source->impl;
    assert(!reader->impl && !w->reader);
    reader->impl = w;
    w->reader = reader;
}

void k8s_watch_stop(struct k8s_watch *owner)
{
    struct watch *w = owner->impl;
    if (!w)
        return;
    if (w->reader)
        w->reader->impl = NULL;
    if (TAKE_PTR(w->reader) == owner)
        return;
    owner->impl = NULL;
    w->owner = NULL;
    snapshot_close(TAKE_PTR(w->snapshot), false);
    http_call_cancel(&w->call);
    outage_leave(&w->client->outage, &w->turn);
    list_remove(&w->node);
    list_remove(&w->wait.node);
    loop_timer_stop(&w->timer);
    (void)gone(w);
}

void k8s_watch_discard(struct k8s_watch *owner)
{
    struct watch *w = owner->impl;
    if (w)
        snapshot_close(TAKE_PTR(w->snapshot), true);
    k8s_watch_stop(owner);
}

bool k8s_watch_restored(const struct k8s_watch *owner)
{
    const struct watch *w = owner->impl;
    return w && w->restored;
}

bool k8s_watch_is_unsaved(const struct k8s_watch *owner, const char *namespace_)
{
    const struct watch *w = owner->impl;
    return w && w->restored && snapshot_is_unsaved(w->snapshot, namespace_);
}

void k8s_watch_mark_unsaved(struct k8s_watch *owner, const char *namespace_)
{
    const struct watch *w = owner->impl;
    if (w)
        snapshot_mark_unsaved(w->snapshot, namespace_);
}

bool k8s_watch_lacks_permission(const struct k8s_watch *owner)
{
    const struct watch *w = owner->impl;
    if (!w || !w->last_forbidden_ms)
        return false;
    const bool was_permitted = w->listed || w->restored;
    return !was_permitted || w->last_forbidden_ms - w->first_forbidden_ms >= ROLES_LOADED_MS;
}

bool k8s_watch_listed(const struct k8s_watch *owner)
{
    const struct watch *w = owner->impl;
    return w && w->listed;
}

struct k8s_object *k8s_watch_get(const struct k8s_watch *owner, const char *namespace, const char *name)
{
    const struct watch *w = owner->impl;
    return w ? watch_cache_get(&w->cache, namespace, name) : NULL;
}

size_t k8s_watch_len(const struct k8s_watch *owner)
{
    const struct watch *w = owner->impl;
    return w ? map_len(&w->cache.objects) : 0;
}

bool k8s_watch_next(const struct k8s_watch *owner, size_t *i, struct k8s_object **ret_object)
{
    const struct watch *w = owner->impl;
    void *value;
    if (!w || !map_next(&w->cache.objects, i, NULL, &value))
        return false;
    *ret_object = value;
    return true;
}
