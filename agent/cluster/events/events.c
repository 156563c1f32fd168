/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events.c - the queue, and one request after another.
 *
 * Order matters (a count follows its creation), so one request is under way at a time. What an event becomes is
 * decided when its turn has come, by the correlator. While the API server is out of reach the queue waits; events
 * beyond its bound are dropped, so recording an event never waits.
 */
#include "events/events.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/rate_limit.h"
#include "base/str.h"
#include "correlate.h"
#include "k8s/backoff.h"
#include "k8s/event.h"
#include "k8s/rest.h"

#define MESSAGE_BYTES       (12 * KIB) /* the output of a probe, and some words */
#define TRIES_MAX           12
#define QUIET_MS            100  /* events wait for so long a pause: pods' starts and statuses go first */
#define LATE_MS             2000 /* but no longer than this */
#define ANNOTATIONS_BYTES   (64 * KIB)
#define PATCH_BYTES         (96 * KIB)
#define QUEUE_PER_OBJECT    (LIMIT_EVENTS_QUEUE / 5)
#define QUEUE_PER_NAMESPACE (LIMIT_EVENTS_QUEUE * 3 / 4)

struct queued {
    struct list node;
    struct k8s_object_reference about; /* its strings are ours, too */
    const char *type, *reason, *message;
    struct arena *annotations_arena; /* NULL: there are none */
    const struct json_map *annotations;
    const char *earlier; /* as in struct event_occurrence */
    struct now at;
};

struct events {
    struct k8s_client *client;
    char *component, *host;
    struct correlator *correlator;
    struct list queue;
    size_t queue_len;
    struct map queued_by_object, queued_by_namespace; /* UID or name → size_t, without objects of the cluster */
    int64_t newest_boot_ns;                           /* when the last one was recorded */
    uint64_t dropped;
    struct loop_timer timer; /* the next turn */
    struct k8s_call call;
    struct queued *current;
    struct event_decision decision;
    struct backoff backoff;
    unsigned tries;
};

static void queued_free(struct queued *q)
{
    const struct k8s_object_reference *a = &q->about;
    const char *all[] = { a->api_version, a->kind, a->namespace, a->name,    a->uid,    a->resource_version,
                          a->field_path,  q->type, q->reason,    q->message, q->earlier };
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        free((char *)(uintptr_t)all[i]);
    arena_unref(q->annotations_arena);
    free(q);
}

/* ---- shares of the queue ---- */

static size_t count_get(const struct map *counts, const char *key)
{
    const size_t *count = map_get(counts, key);

    return count ? *count : 0;
}

static void count_add(struct map *counts, const char *key, int change)
{
    size_t *count = map_get(counts, key);

    if (!count) {
        count = NEW(size_t);
        (void)map_put(counts, key, count);
    }
    *count += (size_t)change;
    if (*count == 0)
        free(map_remove(counts, key));
}

static void events_count_queued(struct events *e, const struct k8s_object_reference *about, int change)
{
    e->queue_len += (size_t)change;
    if (str_empty(about->namespace))
        return;
    count_add(&e->queued_by_object, str_or(about->uid, ""), change);
    count_add(&e->queued_by_namespace, about->namespace, change);
}

static bool events_has_capacity(const struct events *e, const struct k8s_object_reference *about)
{
    if (e->queue_len >= LIMIT_EVENTS_QUEUE)
        return false;
    if (str_empty(about->namespace))
        return true;
    return count_get(&e->queued_by_object, str_or(about->uid, "")) < QUEUE_PER_OBJECT &&
           count_get(&e->queued_by_namespace, about->namespace) < QUEUE_PER_NAMESPACE;
}

/* ---- sending --------------------------------------------------------------------------------------------- */

static int send_new(struct events *e, struct err *err)
{
    const struct queued *q = e->current;
    const char *namespace = str_or(q->about.namespace, "default");
    const struct k8s_event event = {
        .kind = "Event",
        .api_version = "v1",
        .metadata = { .name = e->decision.name,
                      .namespace = namespace,
                      .annotations = q->annotations ? *q->annotations : (struct json_map){ .len = 0 } },
        .involved_object = q->about,
        .reason = q->reason,
        .message = e->decision.message,
        .source = { .component = e->component, .host = e->host },
        .first_timestamp = k8s_time_at(e->decision.first_wall_ns),
        .last_timestamp = k8s_time_at(q->at.wall_ns),
        .count = e->decision.count,
        .type = q->type,
        .reporting_component = e->component,
        .reporting_instance = e->host,
    };
    return k8s_call_start(&e->call, e->client,
                          &(struct k8s_request){ .verb = K8S_CREATE,
                                                 .purpose = K8S_FOR_EVENTS,
                                                 .kind = K8S_KIND_EVENT,
                                                 .namespace = namespace,
                                                 .object = &event,
                                                 .discard_response = true },
                          err);
}

static int send_count(struct events *e, struct err *err)
{
    const struct queued *q = e->current;
    char when[K8S_TIME_TEXT_BYTES];
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    struct json_writer w = JSON_WRITER(&patch);
    json_write_object(&w);
    json_write_key_int(&w, "count", e->decision.count);
    json_write_key_string(&w, "lastTimestamp", k8s_time_print(q->at.wall_ns, 0, when));
    json_write_key_string(&w, "message", e->decision.message);
    json_write_end(&w);
    return k8s_call_start(&e->call, e->client,
                          &(struct k8s_request){ .verb = K8S_PATCH,
                                                 .purpose = K8S_FOR_EVENTS,
                                                 .kind = K8S_KIND_EVENT,
                                                 .namespace = str_or(q->about.namespace, "default"),
                                                 .name = e->decision.name,
                                                 .body = buf_str(&patch),
                                                 .body_len = patch.len,
                                                 .discard_response = true },
                          err);
}

static void finish_current(struct events *e, const struct err *why)
{
    const struct queued *q = e->current;
    if (why) {
        e->dropped++;
        log_debug("events", "event dropped", "object=%s/%s reason=%s error=" LOG_Q, str_or(q->about.namespace, ""),
                  str_or(q->about.name, ""), q->reason, LOG_QUOTE(why->msg));
        if (e->decision.key)
            correlator_forget(e->correlator, e->decision.key);
    }
    event_decision_done(&e->decision);
    queued_free(e->current);
    e->current = NULL;
    e->tries = 0;
    if (e->queue_len > 0)
        loop_timer_start(&e->timer, 0);
}

static void send_current(struct events *e)
{
    struct err err = ERR_INIT;
    int ret = e->decision.verdict == EVENT_COUNT ? send_count(e, &err) : send_new(e, &err);
    if (ret < 0)
        finish_current(e, &err);
}

static bool worth_another_try(enum k8s_outcome o)
{
    return o == K8S_UNREACHABLE || o == K8S_SERVER_ERROR || o == K8S_TOO_MANY_REQUESTS || o == K8S_UNAUTHORIZED;
}

static void events_on_answer(struct k8s_call *c, const struct k8s_result *r)
{
    struct events *e = container_of(c, struct events, call);
    if (r->outcome == K8S_OK) {
        backoff_reset(&e->backoff);
        finish_current(e, NULL);
    } else if (r->outcome == K8S_NOT_FOUND && e->decision.verdict == EVENT_COUNT && !e->current->earlier) {
        e->decision.verdict = EVENT_CREATE; /* events live for an hour: it has been removed meanwhile */
        send_current(e);
    } else if (worth_another_try(r->outcome) && ++e->tries < TRIES_MAX) {
        loop_timer_start(&e->timer, backoff_next_ms(&e->backoff, backoff_chance(e->host)));
    } else {
        finish_current(e, &r->err);
    }
}

int64_t event_wait_ms(int64_t oldest_boot_ns, int64_t newest_boot_ns, size_t waiting, int64_t now_boot_ns)
{
    int64_t quiet_ms = QUIET_MS - (now_boot_ns - newest_boot_ns) / NS_PER_MS;
    int64_t late_ms = LATE_MS - (now_boot_ns - oldest_boot_ns) / NS_PER_MS;

    return waiting >= LIMIT_EVENTS_QUEUE / 2 ? 0 : quiet_ms < late_ms ? quiet_ms : late_ms;
}

static void events_on_turn(struct loop_timer *t)
{
    struct events *e = container_of(t, struct events, timer);
    if (e->current) {
        send_current(e);
        return;
    }
    struct queued *q = list_first(&e->queue, struct queued, node);
    if (!q)
        return;
    int64_t wait_ms = event_wait_ms(q->at.boot_ns, e->newest_boot_ns, e->queue_len, clock_boot_ns());
    if (wait_ms > 0) {
        loop_timer_start(&e->timer, wait_ms);
        return;
    }
    list_remove(&q->node);
    events_count_queued(e, &q->about, -1);
    e->current = q;
    correlator_decide(e->correlator,
                      &(struct event_occurrence){ .about = &q->about,
                                                  .type = q->type,
                                                  .reason = q->reason,
                                                  .message = q->message,
                                                  .earlier = q->earlier,
                                                  .at = q->at },
                      &e->decision);
    if (e->decision.verdict != EVENT_DROP) {
        send_current(e);
        return;
    }
    e->dropped += !q->earlier;
    finish_current(e, NULL);
}

/* ---- the header's functions ------------------------------------------------------------------------------ */

static void annotate_event(struct queued *q, const struct json_map *annotations)
{
    void *copy = NULL;
    q->annotations_arena = arena_new(ANNOTATIONS_BYTES);
    if (json_copy(&json_map_type, annotations, 0, q->annotations_arena, &copy) == 0) /* too many: none */
        q->annotations = copy;
}

static void events_enqueue(struct events *e, const struct k8s_object_reference *about,
                           const struct json_map *annotations, const char *type, const char *reason,
                           const char *message, const char *earlier)
{
    const bool news = !str_eq(type, "Warning") ||
                      log_is_news(clock_boot_ms(), "%s %s %s %s", str_or(about->uid, str_or(about->name, "")),
                                  str_or(about->field_path, ""), reason, message);

    if (!events_has_capacity(e, about)) {
        e->dropped++;
        if (news)
            log_warn("events", "the event queue is full, so this event is only logged",
                     "kind=%s object=%s/%s type=%s reason=%s message=" LOG_Q, str_or(about->kind, ""),
                     str_or(about->namespace, ""), str_or(about->name, ""), type, reason, LOG_QUOTE(message));
        return;
    }
    struct queued *q = NEW(struct queued);
    q->message = xstrdup(message);
    q->about = (struct k8s_object_reference){ .api_version = xstrdup(about->api_version),
                                              .kind = xstrdup(about->kind),
                                              .namespace = xstrdup(about->namespace),
                                              .name = xstrdup(about->name),
                                              .uid = xstrdup(about->uid),
                                              .resource_version = xstrdup(about->resource_version),
                                              .field_path = xstrdup(about->field_path) };
    q->type = xstrdup(type);
    q->reason = xstrdup(reason);
    if (annotations)
        annotate_event(q, annotations);
    q->earlier = xstrdup(earlier);
    q->at = clock_now();
    e->newest_boot_ns = q->at.boot_ns;
    list_push_back(&e->queue, &q->node);
    events_count_queued(e, &q->about, 1);
    if (!earlier && news)
        log_info("events", "event", "kind=%s object=%s/%s type=%s reason=%s message=" LOG_Q, str_or(about->kind, ""),
                 str_or(about->namespace, ""), str_or(about->name, ""), type, reason, LOG_QUOTE(q->message));
    if (!e->current && !loop_timer_running(&e->timer))
        loop_timer_start(&e->timer, QUIET_MS);
}

void events_record(struct events *e, const struct k8s_object_reference *about, const char *type, const char *reason,
                   const char *fmt, ...)
{
    char message[MESSAGE_BYTES]; /* cut */
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(message, sizeof(message), fmt, ap);
    va_end(ap);
    events_enqueue(e, about, NULL, type, reason, message, NULL);
}

void events_tell_more(struct events *e, const struct k8s_object_reference *about, const char *type, const char *reason,
                      const char *earlier, const char *message)
{
    events_enqueue(e, about, NULL, type, reason, message, earlier);
}

void events_record_annotated(struct events *e, const struct k8s_object_reference *about,
                             const struct json_map *annotations, const char *type, const char *reason,
                             const char *message)
{
    events_enqueue(e, about, annotations, type, reason, message, NULL);
}

uint64_t events_dropped(const struct events *e)
{
    return e->dropped;
}

struct events *events_new(const struct events_opts *opts)
{
    struct events *e = NEW(struct events);
    e->client = opts->client;
    e->component = xstrdup(opts->component);
    e->host = xstrdup(opts->host);
    e->correlator = correlator_new();
    e->backoff = (struct backoff){ .first_ms = 1000, .max_ms = 10000, .jitter_percent = 50 };
    list_init(&e->queue);
    loop_timer_init(&e->timer, k8s_client_loop(opts->client), "events", events_on_turn);
    k8s_call_init(&e->call, events_on_answer);
    return e;
}

struct events *events_free(struct events *e)
{
    if (!e)
        return NULL;
    k8s_call_cancel(&e->call);
    loop_timer_stop(&e->timer);
    if (e->current)
        queued_free(e->current);
    for (struct queued *q; (q = list_first(&e->queue, struct queued, node));) {
        list_remove(&q->node);
        queued_free(q);
    }
    map_destroy(&e->queued_by_object, free);
    map_destroy(&e->queued_by_namespace, free);
    event_decision_done(&e->decision);
    correlator_free(e->correlator);
    free(e->component);
    free(e->host);
    free(e);
    return NULL;
}

/* ---- what is left out of similar events ---- */

/* Three kinds of memory in one map; the first letter of a key is its kind. */

#define FLOOD_BURST      25
#define FLOOD_SECONDS    300 /* for one more */
#define SIMILAR_MAX      10
#define SIMILAR_QUIET_NS (600 * NS_PER_S)
#define NAME_BYTES       236 /* of the object's name; with "." and 16 digits it is a valid object name */

struct memory {
    struct list node; /* least recently used first */
    char *key;
    struct rate_limit flood;            /* 'f': one object */
    uint64_t messages[SIMILAR_MAX - 1]; /* 's': one object, type and reason; these have events of their own */
    unsigned messages_len;
    int64_t last_boot_ns;
    char *name; /* 'e': one event */
    int32_t count;
    int64_t first_wall_ns;
};

struct correlator {
    struct map known;
    struct list used;
    int64_t last_name_ns;
};

static void memory_free(struct correlator *c, struct memory *m)
{
    (void)map_remove(&c->known, m->key);
    list_remove(&m->node);
    free(m->key);
    free(m->name);
    free(m);
}

/* Found or made; *ret_new: made. */
static struct memory *correlate_remember(struct correlator *c, const char *key, bool *ret_new)
{
    struct memory *m = map_get(&c->known, key);
    *ret_new = !m;
    if (!m) {
        if (map_len(&c->known) >= LIMIT_EVENTS_KNOWN)
            memory_free(c, list_first(&c->used, struct memory, node));
        m = NEW(struct memory);
        m->key = xstrdup(key);
        (void)map_put(&c->known, key, m);
    }
    list_remove(&m->node);
    list_push_back(&c->used, &m->node);
    return m;
}

/* ---- the three rules ------------------------------------------------------------------------------------- */

static bool floods(struct correlator *c, const char *object, int64_t now_ms)
{
    AUTO(free) char *key = xasprintf("f%s", object);
    int64_t unit = now_ms / FLOOD_SECONDS; /* a thousand of these are FLOOD_SECONDS: one token */
    bool is_new;
    struct memory *m = correlate_remember(c, key, &is_new);
    if (is_new)
        rate_limit_init(&m->flood, 1, FLOOD_BURST, unit);
    return !rate_limit_try(&m->flood, unit);
}

/* The message is one more than may have events of their own. */
static bool is_combined(struct correlator *c, const char *key, const struct event_occurrence *o)
{
    uint64_t hash = str_hash(o->message, strlen(o->message));
    bool is_new;
    struct memory *m = correlate_remember(c, key, &is_new);
    if (o->at.boot_ns - m->last_boot_ns > SIMILAR_QUIET_NS)
        m->messages_len = 0;
    m->last_boot_ns = o->at.boot_ns;
    for (unsigned i = 0; i < m->messages_len; i++)
        if (m->messages[i] == hash)
            return false;
    if (m->messages_len == ARRAY_LEN(m->messages))
        return true;
    m->messages[m->messages_len++] = hash;
    return false;
}

static char *new_name(struct correlator *c, const struct event_occurrence *o)
{
    int64_t ns = o->at.wall_ns > c->last_name_ns ? o->at.wall_ns : c->last_name_ns + 1;
    size_t len = strnlen(str_or(o->about->name, "unnamed"), NAME_BYTES);
    const char *name = str_or(o->about->name, "unnamed");
    while (len > 0 && (name[len - 1] == '.' || name[len - 1] == '-'))
        len--;
    c->last_name_ns = ns;
    return xasprintf("%.*s.%llx", (int)len, name, (unsigned long long)ns);
}

/* ---- the header's functions ------------------------------------------------------------------------------ */

static void decide_news(struct correlator *c, const char *similar, const struct event_occurrence *o,
                        struct event_decision *ret)
{
    AUTO(free) char *key = xasprintf("e%s %s %s", similar + 1, str_or(o->about->field_path, ""), o->earlier);
    const struct memory *m = map_get(&c->known, key);
    if (!m)
        return;
    *ret = (struct event_decision){ .verdict = EVENT_COUNT,
                                    .message = xstrdup(o->message),
                                    .name = xstrdup(m->name),
                                    .count = m->count,
                                    .first_wall_ns = m->first_wall_ns };
}

void correlator_decide(struct correlator *c, const struct event_occurrence *o, struct event_decision *ret)
{
    const struct k8s_object_reference *a = o->about;
    AUTO(free)
    char *object = xasprintf("%s/%s/%s/%s/%s", str_or(a->api_version, ""), str_or(a->kind, ""),
                             str_or(a->namespace, ""), str_or(a->name, ""), str_or(a->uid, ""));
    AUTO(free) char *similar = xasprintf("s%s %s %s", object, o->type, o->reason);
    *ret = (struct event_decision){ .verdict = EVENT_DROP };
    if (o->earlier) {
        decide_news(c, similar, o, ret);
        return;
    }
    bool combined = is_combined(c, similar, o), is_new;
    ret->key = combined ? xasprintf("e%s", similar + 1)
                        : xasprintf("e%s %s %s", similar + 1, str_or(a->field_path, ""), o->message);
    struct memory *m = correlate_remember(c, ret->key, &is_new);
    if (is_new) {
        m->name = new_name(c, o);
        m->first_wall_ns = o->at.wall_ns;
    }
    m->count++;
    ret->message = xasprintf("%s%s", combined ? "(combined from similar events): " : "", o->message);
    ret->name = xstrdup(m->name);
    ret->count = m->count;
    ret->first_wall_ns = m->first_wall_ns;
    if (!floods(c, object, o->at.boot_ns / NS_PER_MS))
        ret->verdict = is_new ? EVENT_CREATE : EVENT_COUNT;
    else if (is_new)
        memory_free(c, m); /* it was never created: nothing to count up */
}

void correlator_forget(struct correlator *c, const char *key)
{
    struct memory *m = map_get(&c->known, key);
    if (m)
        memory_free(c, m);
}

void event_decision_done(struct event_decision *d)
{
    free(d->message);
    free(d->name);
    free(d->key);
    *d = (struct event_decision){ .verdict = EVENT_DROP };
}

struct correlator *correlator_new(void)
{
    struct correlator *c = NEW(struct correlator);
    list_init(&c->used);
    return c;
}

struct correlator *correlator_free(struct correlator *c)
{
    if (!c)
        return NULL;
    for (struct memory *m; (m = list_first(&c->used, struct memory, node));)
        memory_free(c, m);
    map_done(&c->known);
    free(c);
    return NULL;
}
