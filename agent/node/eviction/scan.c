/* SPDX-License-Identifier: Apache-2.0 */
#include "scan.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "pod/pods.h"

enum { POD_DEADLINE_MS = 30000 };

/* This result stands for every pod of a scan until its measurement has ended. */
static struct pod_usage not_measured = { .complete = false };

static void scan_clear(struct scan *s)
{
    void *usage;

    for (size_t i = 0; map_next(&s->results, &i, NULL, &usage);)
        arena_unref(((struct pod_usage *)usage)->arena);
    map_done(&s->results);
    s->results = (struct map)MAP_INIT;
    s->next = 0;
}

static void scan_on_measured(void *user, const struct pod_usage *usage, size_t len)
{
    struct scan *s = user;

    (void)len;
    (void)map_remove(&s->pending, usage->uid);
    if (map_get(&s->results, usage->uid) == &not_measured) {
        arena_ref(usage->arena);
        (void)map_put(&s->results, usage->uid, (void *)(uintptr_t)usage);
    }
    if (str_eq(s->awaited, usage->uid)) {
        free(TAKE_PTR(s->awaited));
        loop_timer_start(&s->timer, 0);
    }
    s->measured(s, usage);
}

static void scan_on_timer(struct loop_timer *t)
{
    struct scan *s = container_of(t, struct scan, timer);
    struct pod_view pod;
    const char *uid;
    void *usage;

    if (s->awaited)
        log_warn("eviction", "measuring the files of a pod takes too long; continuing without it", "uid=%s",
                 s->awaited);
    free(TAKE_PTR(s->awaited));
    while (map_next(&s->results, &s->next, &uid, &usage)) {
        if (usage != &not_measured || map_get(&s->pending, uid) || !pods_find_uid(s->pods, uid, &pod) || !pod.pod)
            continue;
        s->awaited = xstrdup(uid);
        (void)map_put(&s->pending, uid, s);
        loop_timer_start(t, POD_DEADLINE_MS);
        measure_pod_files(s->measurer, pod.pod, s->background, scan_on_measured, s);
        return;
    }
    s->running = false;
    s->done(s);
    if (!s->running)
        scan_clear(s);
}

void scan_init(struct scan *s, struct loop *loop)
{
    loop_timer_init(&s->timer, loop, "eviction scan", scan_on_timer);
}

void scan_done(struct scan *s)
{
    loop_timer_stop(&s->timer);
    scan_clear(s);
    map_done(&s->pending);
    free(TAKE_PTR(s->awaited));
}

void scan_start(struct scan *s, bool background)
{
    scan_clear(s);
    s->running = true;
    s->background = background;
    s->started_ms = clock_boot_ms();
    if (!s->awaited)
        loop_timer_start(&s->timer, 0);
}

void scan_add_pod(struct scan *s, const char *uid)
{
    (void)map_put(&s->results, uid, &not_measured);
}
