/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cri_events.c - GetContainerEvents. While a client is subscribed, each change in the run directory causes a scan,
 * which compares the sandboxes and containers with those of the last scan.
 *
 * The event types are ordered as a container's states are. A scan sends all that lie between the last event and the
 * current state, so only a container that comes and goes between two scans is missed. As with containerd, a sandbox has
 * events under its own ID.
 */
#include "base/clock.h"
#include "base/dir_watch.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/map.h"
#include "cri_api/lifecycle.h"
#include "cri_private.h"

enum { SUBSCRIBERS_MAX = 32, EVENT_BACKLOG_BYTES = 8 * 1024 * 1024, SCAN_RETRY_MS = 1000 };
enum { RESCAN_MS = 10000 }; /* The exit of a container without a supervisor changes no file. */
enum { PAUSE_FACTOR = 9 };  /* A scan stats all records, so scans may take only a tenth of the time. */

/* The CRI client's cri_container_event_response omits the fields that it does not need to decode. */
#define CRI_FULL_EVENT_FIELDS(F)                  \
    F(1, value, const char *, id)                 \
    F(2, value, int32_t, type)                    \
    F(3, value, int64_t, created_at)              \
    F(4, object, cri_pod_sandbox_status, sandbox) \
    F(5, objects, cri_container_status, containers)
PROTOBUF_DEFINE(cri_full_event, CRI_FULL_EVENT_FIELDS);

struct event_subject { /* a sandbox or a container */
    char *sandbox_id;
    int32_t next_type;
    bool has_started, has_stopped;
    bool is_listed; /* by the current scan */
};

struct event_subscriber {
    struct list node;
    struct cri_events *events;
    struct grpc_call *call;
};

struct cri_events {
    struct cri *cri;
    struct list subscribers;
    size_t subscribers_len;
    bool is_watching; /* It ends with the first scan that has no subscriber. */
    struct dir_watch watch;
    struct loop_timer pause; /* after a scan */
    struct map subjects;     /* by ID */
};

/* ---- sending ---- */

static void event_subscriber_end(struct event_subscriber *s, enum grpc_code code, const char *message)
{
    grpc_fail(s->call, code, "%s", message);
    list_remove(&s->node);
    s->events->subscribers_len--;
    free(s);
}

static void event_subscriber_on_cancel(void *user)
{
    event_subscriber_end(user, GRPC_CANCELLED, "context canceled");
}

/* A sandbox that has gone gets no status at all, because Falco crashes on an incomplete one. */
static void cri_event_describe_pod(struct cri *c, const char *sandbox_id, struct arena *arena,
                                   struct cri_full_event *event)
{
    const struct rt_sandbox_list sandboxes = c->sandboxes->ops->list(c->sandboxes, NULL);
    const struct rt_container_list containers = c->containers->ops->list(c->containers, NULL);
    struct cri_container_status *items = arena_alloc(arena, (containers.len + 1) * sizeof(*items));

    for (size_t i = 0; i < sandboxes.len; i++) {
        if (!str_eq(sandboxes.items[i].id, sandbox_id))
            continue;
        const struct cri_pod_sandbox_status status = cri_describe_sandbox(c, &sandboxes.items[i], arena);

        event->sandbox = arena_copy(arena, &status, sizeof(status));
    }
    event->containers.items = items;
    if (!items)
        return;
    for (size_t i = 0; i < containers.len; i++)
        if (str_eq(containers.items[i]->sandbox_id, sandbox_id))
            items[event->containers.len++] = cri_describe_container(c, containers.items[i], arena, NULL);
}

static void cri_event_send(struct cri_events *e, const char *id, const char *sandbox_id, int32_t type)
{
    if (!e->subscribers_len)
        return;
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_GRPC_ARENA_BYTES);
    struct cri_full_event event = { .id = id, .type = type, .created_at = clock_wall_ns() };
    struct event_subscriber *s;

    cri_event_describe_pod(e->cri, sandbox_id, arena, &event);
    list_each(s, &e->subscribers, struct event_subscriber, node)
        if (grpc_call_backlog_bytes(s->call) > EVENT_BACKLOG_BYTES)
            event_subscriber_end(s, GRPC_RESOURCE_EXHAUSTED, "the client reads its events too slowly");
        else
            grpc_send(s->call, &event);
}

/* ---- scanning ---- */

static void event_subject_free(struct event_subject *s)
{
    free(s->sandbox_id);
    free(s);
}

static struct event_subject *cri_events_observe(struct cri_events *e, const char *id, const char *sandbox_id)
{
    struct event_subject *s = map_get(&e->subjects, id);

    if (!s) {
        s = NEW(struct event_subject);
        s->sandbox_id = xstrdup(sandbox_id);
        (void)map_put(&e->subjects, id, s);
    }
    s->is_listed = true;
    return s;
}

static void cri_events_observe_all(struct cri_events *e)
{
    const struct rt_sandbox_list sandboxes = e->cri->sandboxes->ops->list(e->cri->sandboxes, NULL);
    const struct rt_container_list containers = e->cri->containers->ops->list(e->cri->containers, NULL);

    for (size_t i = 0; i < sandboxes.len; i++) {
        struct event_subject *s = cri_events_observe(e, sandboxes.items[i].id, sandboxes.items[i].id);
        const bool is_ready = sandboxes.items[i].state == RT_SANDBOX_READY;

        if (is_ready)
            s->has_started = true;
        s->has_stopped = s->has_started && !is_ready;
    }
    for (size_t i = 0; i < containers.len; i++) {
        const struct rt_container *x = containers.items[i];

        /* It is still being created, or its sandbox has appeared during this scan. */
        if (x->state == RT_CONTAINER_NONE || (!map_get(&e->subjects, x->id) && !map_get(&e->subjects, x->sandbox_id)))
            continue;
        struct event_subject *s = cri_events_observe(e, x->id, x->sandbox_id);

        s->has_started = x->started_wall_ns != 0;
        s->has_stopped = x->state == RT_CONTAINER_EXITED;
    }
}

static int32_t event_subject_state(const struct event_subject *s)
{
    if (!s->is_listed)
        return CRI_EVENT_DELETED;
    if (s->has_stopped)
        return CRI_EVENT_STOPPED;
    return s->has_started ? CRI_EVENT_STARTED : CRI_EVENT_CREATED;
}

struct record_watch {
    struct dir_watch *watch;
    const char *dir;
};

static int watch_record_dir(int dir_fd, const char *name, void *user)
{
    const struct record_watch *w = user;
    AUTO(free) char *path = xasprintf("%s/%s", w->dir, name);

    (void)dir_fd;
    (void)dir_watch_add(w->watch, path);
    return 0;
}

static int cri_events_scan(struct cri_events *e, struct err *err)
{
    static const char *const dirs[] = { "sandboxes", "containers", "exits" };
    struct event_subject *s;
    const char *id;

    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        AUTO(free) char *dir = xasprintf("%s/%s", e->cri->opts.config->run_dir, dirs[i]);

        if (!dir_watch_add(&e->watch, dir))
            continue;
        if (path_each(dir, watch_record_dir, &(struct record_watch){ &e->watch, dir }, err) < 0)
            return err->code;
    }
    if (cri_refresh(e->cri, err) < 0)
        return err->code;
    cri_events_observe_all(e);
    map_each_entry(id, s, &e->subjects) {
        for (; s->next_type <= event_subject_state(s); s->next_type++)
            if (s->next_type != CRI_EVENT_STARTED || s->has_started)
                cri_event_send(e, id, s->sandbox_id, s->next_type);
        if (s->is_listed)
            s->is_listed = false;
        else
            event_subject_free(map_remove(&e->subjects, id));
    }
    return 0;
}

static void cri_events_unwatch(struct cri_events *e)
{
    if (e->is_watching) {
        e->is_watching = false;
        dir_watch_done(&e->watch);
    }
    loop_timer_stop(&e->pause);
    map_destroy(&e->subjects, event_subject_free);
}

static void cri_events_on_pause_end(struct loop_timer *t)
{
    dir_watch_wait(&container_of(t, struct cri_events, pause)->watch, RESCAN_MS);
}

static void cri_events_on_images(void *user, const struct err *images_err, const void *result)
{
    struct cri_events *e = user;
    const int64_t began_ms = clock_boot_ms();
    struct err err = ERR_INIT;

    (void)images_err; /* The statuses then have image IDs in place of digests. */
    (void)result;
    if (!e->subscribers_len) {
        cri_events_unwatch(e);
    } else if (cri_events_scan(e, &err) < 0) {
        dir_watch_wait(&e->watch, SCAN_RETRY_MS);
    } else {
        const int64_t pause_ms = PAUSE_FACTOR * (clock_boot_ms() - began_ms);

        loop_timer_start(&e->pause, pause_ms < SCAN_RETRY_MS ? pause_ms : SCAN_RETRY_MS);
    }
}

/* Listing the images reloads their index. */
static void cri_events_on_change(struct dir_watch *w)
{
    struct cri_events *e = container_of(w, struct cri_events, watch);

    if (e->subscribers_len)
        (void)e->cri->images->ops->list(e->cri->images, &(struct rt_call){ .done = cri_events_on_images, .user = e });
    else
        cri_events_unwatch(e);
}

/* Each exec, and so each exec probe, has files in the container's directory. */
static bool cri_events_ignore(struct dir_watch *w, const struct inotify_event *event)
{
    (void)w;
    return event->len && !str_eq(event->name, "record.json") && event->name[strspn(event->name, "0123456789abcdef")];
}

/* The first scan has no subscriber, so the existing containers cause no events. */
static int cri_events_watch(struct cri_events *e, struct err *err)
{
    static const struct dir_watch_kind kind = { .name = "cri",
                                                .events = IN_CREATE | IN_MOVED_TO | IN_MOVED_FROM | IN_CLOSE_WRITE |
                                                          IN_DELETE | IN_ONLYDIR,
                                                .settle_ms = 1,
                                                .scan = cri_events_on_change,
                                                .ignores = cri_events_ignore };

    if (e->is_watching)
        return 0;
    e->is_watching = true;
    dir_watch_init(&e->watch, e->cri->loop, &kind, e->cri->opts.config->run_dir);
    const int r = cri_events_scan(e, err);

    if (r < 0)
        cri_events_unwatch(e);
    else
        dir_watch_wait(&e->watch, RESCAN_MS);
    return r;
}

void cri_container_events(void *user, struct grpc_call *call, const void *request)
{
    struct cri *c = user;
    struct err err = ERR_INIT;

    (void)request;
    if (!c->events) {
        c->events = NEW(struct cri_events);
        c->events->cri = c;
        list_init(&c->events->subscribers);
        loop_timer_init(&c->events->pause, c->loop, "cri events", cri_events_on_pause_end);
    }
    if (c->events->subscribers_len == SUBSCRIBERS_MAX) {
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "there are already %d event streams", SUBSCRIBERS_MAX);
        return;
    }
    if (cri_events_watch(c->events, &err) < 0) {
        cri_fail(call, &err);
        return;
    }
    struct event_subscriber *s = NEW(struct event_subscriber);

    *s = (struct event_subscriber){ .events = c->events, .call = call };
    list_push_back(&c->events->subscribers, &s->node);
    c->events->subscribers_len++;
    grpc_call_on_cancel(call, event_subscriber_on_cancel, s);
}

void cri_events_free(struct cri_events *e)
{
    if (e)
        cri_events_unwatch(e);
    free(e);
}
