/* SPDX-License-Identifier: Apache-2.0 */
/*
 * collect.c - calls DEL for the stale attachments that a scan has found, until it succeeds.
 *
 * A plugin often cannot work right after a boot, because its daemon is a pod that has yet to start. So a DEL is retried
 * with a back-off, and again just before the ADD of the pod that it belongs to.
 *
 * Some plugins identify an attachment by its pod's name, so a DEL must neither overlap with the ADD of that name nor
 * follow it. The ADD waits for one attempt. If that fails, the next one waits until the new attachment is deleted.
 */
#include <errno.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "pods/cni/records.h"

enum {
    PARALLEL_DELS = 4,
    ADD_WAIT_MS = 10000, /* An ADD waits at most this long for the DELs of other pods, which may hang. */
    RETRY_FIRST_MS = 1000,
    RETRY_MAX_MS = 5 * 60 * 1000,
    RETRY_HURRIED_MS = 3000,
    RESCAN_MS = 60000,
};

struct stale_attachment {
    struct cni_collector *collector;
    struct arena *arena;
    const struct network_record *record;
    bool is_running; /* Its plugins run. */
    bool awaited;    /* An ADD of the same pod waits for the next attempt. */
    char *successor; /* the ID of a live sandbox with the same pod name, or NULL */
    unsigned failures;
    int64_t failed_ms, due_ms;
};

struct waiting_operation {
    struct list node;
    const struct network_record *pod; /* NULL for a DEL, which waits only for the first scan */
    struct fiber_event turn;
};

struct cni_collector {
    struct rt_network *n;
    struct rt_network_collect_opts opts;
    struct arena *arena;       /* It holds opts.lost, and is NULL once a scan has used that. */
    struct map stale;          /* sandbox ID → struct stale_attachment */
    struct list waiting;       /* struct waiting_operation */
    struct fiber_group fibers; /* the scan and the DELs */
    struct loop_timer timer;
    bool scanning, needs_config, scan_failed;
    int64_t first_scan_ms; /* when the first scan has ended; 0: it has not */
    int64_t rescan_ms;     /* 0: no scan is due */
    unsigned running;
};

static void collector_wake(struct cni_collector *c)
{
    loop_timer_start(&c->timer, 0);
}

/* ---- one DEL ---- */

static void stale_free(struct stale_attachment *s)
{
    (void)map_remove(&s->collector->stale, s->record->sandbox_id);
    arena_unref(s->arena);
    free(s->successor);
    free(s);
}

static bool is_of_pod(const struct stale_attachment *s, const struct network_record *pod)
{
    return !str_empty(pod->name) && str_eq(s->record->name, pod->name) &&
           str_eq(s->record->namespace_, pod->namespace_);
}

/* Before the first scan has ended, no ADD has begun, so only the attached sandboxes count. except_id may be NULL. */
static void stale_find_successor(struct stale_attachment *s, const char *except_id)
{
    const struct cni_collector *c = s->collector;
    const struct network_record *r;

    free(TAKE_PTR(s->successor));
    for (size_t i = 0; (r = network_record_next(&c->n->records, &i));) {
        if (!is_of_pod(s, r) || !str_eq(r->mode, network_cni.name) || str_eq(r->sandbox_id, except_id))
            continue;
        if (r->attached || c->first_scan_ms) {
            s->successor = xstrdup(r->sandbox_id);
            return;
        }
    }
}

static void stale_fail(struct stale_attachment *s, const struct err *err)
{
    const struct cni_collector *c = s->collector;

    s->awaited = false;
    s->failed_ms = clock_boot_ms();
    s->due_ms = s->failed_ms + backoff_delay_ms(RETRY_FIRST_MS, RETRY_MAX_MS, s->failures);
    s->failures++;
    if (s->failures > 1) /* Only the first failure is reported. */
        return;
    AUTO(free)
    char *message = xasprintf("cannot release the network attachment %s/%s: %s", c->n->cni.record_dir,
                              s->record->sandbox_id, err->msg);
    c->opts.failed(c->opts.user, message);
}

/* The namespace is gone, so CNI_NETNS is empty. The rest of the input is that of the ADD. */
static int stale_delete_with_active_config(const struct stale_attachment *s, struct err *err)
{
    const struct rt_network *n = s->collector->n;
    AUTO(cni_found_done) struct cni_found active = cni_found_ref(&n->cni.watch.found);

    if (!active.arena)
        return err_set(err, -EAGAIN, "there is no CNI configuration");

    AUTO(cni_chain_done) struct cni_chain chain = cni_chain_prepare(n, CNI_DEL, active.config, s->record);
    return cni_chain_run(&chain, err);
}

static bool is_other_config_of_network(const struct cni_found *active, const struct cni_config *recorded)
{
    return active->arena && str_eq(active->config->name, recorded->name) &&
           !str_eq(active->config->text.text, recorded->text.text);
}

static int stale_delete(const struct stale_attachment *s, struct err *err)
{
    const struct rt_network *n = s->collector->n;
    const struct json_raw *text = &s->record->cni_config;
    struct cni_config recorded;

    if (!text->text)
        return stale_delete_with_active_config(s, err);

    AUTO(arena_unref) struct arena *arena = arena_new(16 * LIMIT_CNI_CONFIG_BYTES);
    int r = cni_config_parse(text->text, text->len, arena, &recorded, err);
    if (r < 0)
        return r;

    AUTO(cni_chain_done) struct cni_chain chain = cni_chain_prepare(n, CNI_DEL, &recorded, s->record);
    r = cni_chain_run(&chain, err);
    if (r == 0 || fiber_is_cancelled())
        return r;

    /* The recorded configuration may name a plugin that has been uninstalled. */
    if (!chain.lacks_plugin || !is_other_config_of_network(&n->cni.watch.found, &recorded))
        return r;
    err_clear(err);
    return stale_delete_with_active_config(s, err);
}

static void stale_release(void *user)
{
    struct stale_attachment *s = user;
    struct cni_collector *c = s->collector;
    struct err err = ERR_INIT;

    s->is_running = true;
    c->running++;
    const int r = stale_delete(s, &err);
    c->running--;
    s->is_running = false;
    if (fiber_is_cancelled())
        return;

    collector_wake(c);
    if (r < 0) {
        stale_fail(s, &err);
        return;
    }

    AUTO(free) char *sandbox_id = xstrdup(s->record->sandbox_id);
    stale_free(s);
    (void)cni_record_remove(c->n, sandbox_id, &err); /* Nobody waits for this, so the collector may be gone after it. */
}

static void await_stale_of_pod(struct cni_collector *c, const struct network_record *pod)
{
    struct stale_attachment *s;

    map_each(s, &c->stale) {
        if (!s->successor && is_of_pod(s, pod))
            s->awaited = true;
    }
}

/* ---- the scan ---- */

static int scan_on_worker(void *scan, struct err *err)
{
    (void)err;
    cni_scan_run(scan);
    return 0;
}

static void collector_add(struct cni_collector *c, const struct network_record *record)
{
    if (map_get(&c->stale, record->sandbox_id) || network_record_get(&c->n->records, record->sandbox_id))
        return;
    struct stale_attachment *s = NEW(struct stale_attachment);
    s->collector = c;
    s->record = json_replace(&s->arena, &network_record_type, record);
    stale_find_successor(s, NULL);
    (void)map_put(&c->stale, record->sandbox_id, s);
}

static void collector_apply_scan(struct cni_collector *c, const struct cni_scan *scan)
{
    const struct network_record *record;
    const struct waiting_operation *op;

    map_each(record, &scan->stale)
        collector_add(c, record);
    if (scan->is_first) {
        c->first_scan_ms = clock_boot_ms();
        list_each(op, &c->waiting, struct waiting_operation, node) {
            if (op->pod)
                await_stale_of_pod(c, op->pod);
        }
    }
    if (scan->err.code && !c->scan_failed) {
        c->scan_failed = true;
        c->opts.failed(c->opts.user, scan->err.msg);
    }
    c->rescan_ms = scan->err.code && scan->err.code != -ENOTSUP ? clock_boot_ms() + RESCAN_MS : 0;
    c->needs_config = scan->uses_cni && !scan->config;
    if (!c->rescan_ms && !c->needs_config) {
        c->arena = arena_unref(c->arena);
        c->opts.lost_len = 0;
    }
    collector_wake(c);
}

static void list_live_sandboxes(const struct rt_network *n, struct cni_scan *scan)
{
    const struct network_record *r;

    for (size_t i = 0; (r = network_record_next(&n->records, &i));) {
        struct json_raw *text = ARENA_NEW(scan->arena, struct json_raw);

        if (r->attached && str_eq(r->mode, network_cni.name))
            (void)network_record_print(r, scan->arena, text, NULL);
        (void)map_put(&scan->live, r->sandbox_id, text);
    }
}

static void collector_scan(void *user)
{
    static const char *const libcni_caches[] = { "/var/lib/cni/results", "/var/lib/cni/cache/results", NULL };
    struct cni_collector *c = user;
    const struct rt_network *n = c->n;
    AUTO(cni_found_done) struct cni_found active = cni_found_ref(&n->cni.watch.found);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct cni_scan scan = { .arena = arena,
                             .dir = n->cni.record_dir,
                             .host_process = n->cni.host_process,
                             .is_first = !c->first_scan_ms,
                             .uses_cni = n->mode == &network_cni,
                             .config = active.config,
                             .lost = c->opts.lost,
                             .lost_len = c->opts.lost_len,
                             .owner_since_wall_ns = c->opts.owner_since_wall_ns,
                             .boot_wall_ns = clock_wall_ns() - clock_boot_ns(),
                             .libcni_caches = libcni_caches };

    list_live_sandboxes(n, &scan);
    c->rescan_ms = 0;

    c->scanning = true;
    (void)fiber_run_on_worker(WORKER_DISK, scan_on_worker, &scan, NULL);
    c->scanning = false;

    if (!fiber_is_cancelled())
        collector_apply_scan(c, &scan);
    map_done(&scan.stale);
    map_done(&scan.live);
}

static void collector_start_scan(struct cni_collector *c)
{
    fiber_spawn(&c->fibers, c->n->loop, "cni scan", collector_scan, c);
}

/* ---- scheduling ---- */

/* Returns the time until which the operation waits. */
static int64_t waits_until_ms(const struct cni_collector *c, const struct network_record *pod)
{
    int64_t until_ms = 0;
    void *value;

    if (!pod)
        return 0;
    for (size_t i = 0; map_next(&c->stale, &i, NULL, &value);) {
        const struct stale_attachment *s = value;
        if (s->successor)
            continue;
        if (is_of_pod(s, pod) && (s->awaited || s->is_running))
            return INT64_MAX; /* The plugins have a timeout. */
        if (s->failures == 0)
            until_ms = c->first_scan_ms + ADD_WAIT_MS;
    }
    return until_ms;
}

static void hold_stale_of_pod(struct cni_collector *c, const struct network_record *pod)
{
    struct stale_attachment *s;

    map_each(s, &c->stale) {
        if (!s->successor && is_of_pod(s, pod))
            s->successor = xstrdup(pod->sandbox_id);
    }
}

/* A DEL that an ADD waits for does not queue, because ADDs do not either. */
static void start_due(struct cni_collector *c, int64_t now_ms)
{
    void *value;

    for (size_t i = 0; map_next(&c->stale, &i, NULL, &value);) {
        struct stale_attachment *s = value;
        if (s->is_running || s->successor)
            continue;
        if (s->awaited || (s->due_ms <= now_ms && c->running < PARALLEL_DELS))
            fiber_spawn(&c->fibers, c->n->loop, "stale attachment", stale_release, s);
    }
}

static void keep_earlier(int64_t *next_ms, int64_t due_ms, int64_t now_ms)
{
    if (due_ms > now_ms && due_ms < *next_ms)
        *next_ms = due_ms;
}

static void collector_advance(struct loop_timer *timer)
{
    struct cni_collector *c = container_of(timer, struct cni_collector, timer);
    const int64_t now_ms = clock_boot_ms();
    int64_t next_ms = INT64_MAX;
    struct waiting_operation *op;
    void *value;

    if (!c->first_scan_ms)
        return;
    const bool rescan_is_due = c->rescan_ms && c->rescan_ms <= now_ms;
    const bool config_has_arrived = c->needs_config && c->n->cni.watch.found.arena;
    if (!c->scanning && (rescan_is_due || config_has_arrived))
        collector_start_scan(c);
    keep_earlier(&next_ms, c->rescan_ms, now_ms);
    start_due(c, now_ms);
    for (size_t i = 0; map_next(&c->stale, &i, NULL, &value);)
        keep_earlier(&next_ms, ((const struct stale_attachment *)value)->due_ms, now_ms);
    list_each(op, &c->waiting, struct waiting_operation, node) {
        const int64_t until_ms = waits_until_ms(c, op->pod);
        keep_earlier(&next_ms, until_ms, now_ms);
        if (until_ms > now_ms)
            continue;
        list_remove(&op->node);
        if (op->pod)
            hold_stale_of_pod(c, op->pod);
        fiber_event_set(&op->turn);
    }
    if (next_ms < INT64_MAX && !loop_timer_running(timer))
        loop_timer_start(timer, next_ms - now_ms);
}

/* ---- for the CNI mode ---- */

static void collector_wait_for_turn(struct cni_collector *c, const struct network_record *pod)
{
    struct waiting_operation op = { .pod = pod };

    list_push_back(&c->waiting, &op.node);
    collector_wake(c);
    (void)fiber_event_wait(&op.turn);
}

void cni_collect_before_del(struct rt_network *n)
{
    struct cni_collector *c = n->cni.collector;

    if (c && !c->first_scan_ms)
        collector_wait_for_turn(c, NULL);
}

void cni_collect_before_add(struct rt_network *n, const struct network_record *pod)
{
    struct cni_collector *c = n->cni.collector;

    if (!c || (c->first_scan_ms && map_len(&c->stale) == 0))
        return;
    await_stale_of_pod(c, pod);
    collector_wait_for_turn(c, pod);
}

void cni_collect_after_del(struct rt_network *n, const char *sandbox_id)
{
    struct cni_collector *c = n->cni.collector;
    struct stale_attachment *s;

    if (!c)
        return;
    map_each(s, &c->stale) {
        if (!str_eq(s->successor, sandbox_id))
            continue;
        stale_find_successor(s, sandbox_id);
        collector_wake(c);
    }
}

void cni_collect_hurry(struct rt_network *n)
{
    struct cni_collector *c = n->cni.collector;
    struct stale_attachment *s;

    if (!c)
        return;
    map_each(s, &c->stale) {
        if (s->due_ms > s->failed_ms + RETRY_HURRIED_MS)
            s->due_ms = s->failed_ms + RETRY_HURRIED_MS;
    }
    collector_wake(c);
}

/* ---- start and end ---- */

void rt_network_collect(struct rt_network *n, const struct rt_network_collect_opts *opts)
{
    if (!n->cni.record_dir)
        return;
    struct cni_collector *c = n->cni.collector = NEW(struct cni_collector);
    c->n = n;
    c->opts = *opts;
    c->arena = arena_new(SIZE_MAX);
    struct rt_lost_sandbox *lost = arena_alloc(c->arena, (opts->lost_len + 1) * sizeof(*lost));
    for (size_t i = 0; i < opts->lost_len; i++)
        lost[i] = (struct rt_lost_sandbox){ .id = arena_strdup(c->arena, opts->lost[i].id),
                                            .uid = arena_strdup(c->arena, opts->lost[i].uid),
                                            .name = arena_strdup(c->arena, opts->lost[i].name),
                                            .namespace_ = arena_strdup(c->arena, opts->lost[i].namespace_),
                                            .was_in_use = opts->lost[i].was_in_use };
    c->opts.lost = lost;
    list_init(&c->waiting);
    loop_timer_init(&c->timer, n->loop, "stale attachments", collector_advance);
    collector_start_scan(c);
}

bool rt_network_is_collecting(const struct rt_network *n)
{
    const struct cni_collector *c = n->cni.collector;
    void *value;

    if (!c)
        return false;
    for (size_t i = 0; map_next(&c->stale, &i, NULL, &value);) {
        const struct stale_attachment *s = value;
        if (s->failures == 0 && !s->successor)
            return true;
    }
    return c->scanning;
}

void cni_collect_stop(struct rt_network *n)
{
    struct cni_collector *c = TAKE_PTR(n->cni.collector);
    struct stale_attachment *s;

    if (!c)
        return;
    loop_timer_stop(&c->timer);
    fiber_group_cancel_now(&c->fibers);
    while (c->scanning)
        (void)loop_once(n->loop, -1);

    map_each(s, &c->stale)
        stale_free(s);
    map_done(&c->stale);
    arena_unref(c->arena);
    free(c);
}
