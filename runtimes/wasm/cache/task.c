/* SPDX-License-Identifier: Apache-2.0 */
/* task.c - the fiber that loads, compiles or removes the entry of one key, or that copies a module from a volume. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "cache_private.h"

static struct task *task_new(struct wasm_cache *c, const char *key)
{
    struct task *t = NEW(struct task);

    t->cache = c;
    memcpy(t->key, key, KEY_BYTES);
    list_init(&t->waits);
    queue_item_init(&t->queued);
    t->found = (struct entry)ENTRY_NONE;
    t->copy = (struct entry_temp){ .fd = -1 };
    (void)map_put(&c->tasks, key, t);
    return t;
}

static void task_free(struct task *t)
{
    (void)map_remove(&t->cache->tasks, t->key);
    entry_done(&t->found);
    entry_temp_done(&t->copy);
    free(t->identity);
    free(t->path);
    free(t->layer);
    free(t->volume);
    free(t);
}

/* Answers all requests with t->found, or with err if the result is an error, and frees the task. */
static void task_end(struct task *t, int result, const struct err *err)
{
    struct wasm_cache *c = t->cache;
    struct known *known = NULL;
    struct wasm_cache_wait *w;

    if (result == 0) {
        known = known_new(t->key, &t->found);
        known_put(&c->known, known);
        cache_remember(c, t->key, t->identity, t->role);
    }
    list_each(w, &t->waits, struct wasm_cache_wait, task_node) {
        list_remove(&w->task_node);
        w->task = NULL;
        wait_answer(w, known, err);
    }
    (void)known_unref(known);
    task_free(t);
}

/* ---- compiling ---- */

static void assign_slots(struct wasm_cache *c)
{
    for (struct queue_item *next = queue_next(&c->queue); next; next = queue_next(&c->queue))
        fiber_wake(container_of(next, struct task, queued)->fiber);
}

static int task_wait_for_slot(struct task *t)
{
    struct wasm_cache_wait *w;
    int r = 0;

    if (list_empty(&t->waits))
        return -ECANCELED;
    list_each(w, &t->waits, struct wasm_cache_wait, task_node)
        queue_add(&t->cache->queue, &t->queued, w->tenant);
    assign_slots(t->cache);

    while (r == 0 && t->queued.slot < 0)
        r = fiber_wait();
    return r;
}

/* A large module loses its additional time if no request waits for it and other modules are queued. */
static void task_on_overtime(struct loop_timer *timer)
{
    struct task *t = container_of(timer, struct task, overtime);

    if (list_empty(&t->waits) && !list_empty(&t->cache->queue.waiting))
        fiber_cancel(t->fiber);
    else
        loop_timer_start(timer, t->cache->settings.deadline_ms);
}

static int task_run_compiler(struct task *t, struct err *err)
{
    struct wasm_cache *c = t->cache;

    int r = compilation_start(&t->compilation, err);
    if (r < 0)
        return r;
    c->counters.compilations++;

    loop_timer_init(&t->overtime, c->loop, "wasm overtime", task_on_overtime);
    if (t->compilation.deadline_ms > c->settings.deadline_ms)
        loop_timer_start(&t->overtime, c->settings.deadline_ms);
    t->is_compiler_running = true;
    r = fiber_child_wait(&t->compilation.compiler, err);
    t->is_compiler_running = false;
    loop_timer_stop(&t->overtime);
    return r;
}

static int task_prepare_on_worker(void *user, struct err *err)
{
    struct task *t = user;

    return compilation_prepare(&t->compilation, err);
}

static int task_store_on_worker(void *user, struct err *err)
{
    struct task *t = user;
    const struct fiber_child *compiler = &t->compilation.compiler;

    return compilation_finish(&t->compilation, &compiler->exit, buf_str(&compiler->proc.error_out), &t->found, err);
}

static int task_compile(struct task *t, struct err *err)
{
    struct wasm_cache *c = t->cache;

    int r = fiber_run_on_worker(WORKER_RUNTIME, task_prepare_on_worker, t, err);
    if (r < 0)
        return r;

    const int64_t started_ms = clock_boot_ms();
    r = task_run_compiler(t, err);
    if (r < 0)
        return r;

    r = fiber_run_on_worker(WORKER_DISK, task_store_on_worker, t, err);
    if (r == -ECANCELED)
        return r;

    const int64_t now_ms = clock_boot_ms();
    c->counters.last_compile_ms = now_ms - started_ms;
    if (r < 0) {
        c->counters.failures++;
        failures_put(&c->failures, t->key, err, now_ms + compilation_retry_ms(c->counters.last_compile_ms));
    }
    return r;
}

static int task_compile_in_slot(struct task *t, struct err *err)
{
    struct wasm_cache *c = t->cache;

    int r = task_wait_for_slot(t);
    if (r == 0) {
        AUTO(free) char *slot = xasprintf("%d", t->queued.slot);

        t->compilation = compilation_create(&c->settings, slot);
        t->compilation.key = t->key;
        t->compilation.identity = t->identity;
        t->compilation.role = t->role;
        t->compilation.module_path = t->path;
        t->compilation.module_layer = t->layer;
        r = task_compile(t, err);
        compilation_done(&t->compilation);
    }

    queue_remove(&c->queue, &t->queued);
    assign_slots(c);
    return r;
}

/* ---- getting an entry ---- */

/* Returns as entry_load(). */
static int task_load_on_worker(void *user, struct err *err)
{
    struct task *t = user;
    AUTO(close) int fd = -1;
    struct stat st;
    const int r = entry_load(&t->cache->settings, t->key, &t->found, err);

    t->queued.large = r > 0 && layer_file_open(t->layer, t->path, &fd, NULL) == 0 && fstat(fd, &st) == 0 &&
                      st.st_size > (off_t)LIMIT_WASM_SMALL_BYTES;
    return r;
}

static void task_get(void *user)
{
    struct task *t = user;
    struct err err = ERR_INIT;

    t->fiber = fiber_current();
    int r = fiber_run_on_worker(WORKER_DISK, task_load_on_worker, t, &err);
    if (r == 0)
        t->cache->counters.hits += list_len(&t->waits);
    if (r > 0)
        r = task_compile_in_slot(t, &err);

    /* Only a task without requests is cancelled, but one may have joined it since. */
    if (r == -ECANCELED && !list_empty(&t->waits))
        fiber_spawn(NULL, t->cache->loop, "wasm cache", task_get, t);
    else
        task_end(t, r, &err);
}

void task_join(struct wasm_cache *c, const char *key, const struct wasm_cache_request *req, struct wasm_cache_wait *w)
{
    struct task *t = map_get(&c->tasks, key);

    if (!t)
        t = task_new(c, key);
    if (!t->identity) {
        t->identity = xstrdup(req->identity);
        t->path = xstrdup(req->path);
        t->role = req->role;
        t->layer = xstrdup(req->layer);
    }
    list_push_back(&t->waits, &w->task_node);
    w->task = t;

    if (!t->fiber)
        fiber_spawn(NULL, c->loop, "wasm cache", task_get, t);
    else if (list_linked(&t->queued.node))
        queue_add(&c->queue, &t->queued, w->tenant);
}

void task_left(struct task *t)
{
    if (!list_linked(&t->queued.node) || !list_empty(&t->waits))
        return;
    queue_remove(&t->cache->queue, &t->queued);
    fiber_cancel(t->fiber);
}

struct wasm_cache_progress wasm_cache_wait_progress(const struct wasm_cache_wait *w)
{
    const struct task *t = w->task;

    if (!t)
        return (struct wasm_cache_progress){ .queued = false };
    return (struct wasm_cache_progress){ .queued = list_linked(&t->queued.node),
                                         .deadline_ms = t->is_compiler_running ? t->compilation.deadline_ms : 0 };
}

/* ---- removing an entry ---- */

static int task_remove_on_worker(void *user, struct err *err)
{
    struct task *t = user;

    (void)err;
    entry_remove(&t->cache->settings, t->key);
    return 0;
}

static void task_remove(void *user)
{
    struct task *t = user;

    t->fiber = fiber_current();
    (void)fiber_run_on_worker(WORKER_DISK, task_remove_on_worker, t, NULL);
    if (list_empty(&t->waits))
        task_free(t);
    else
        task_get(t);
}

void task_remove_entry(struct wasm_cache *c, const char *key)
{
    if (map_get(&c->tasks, key))
        return; /* a request is about to use it */
    known_forget(&c->known, key);
    free(map_remove(&c->index, key));
    c->counters.version++;
    fiber_spawn(NULL, c->loop, "wasm cache", task_remove, task_new(c, key));
}

/* ---- copying a module from a volume ---- */

static int task_copy_on_worker(void *user, struct err *err)
{
    struct task *t = user;
    char digest[DIGEST_TEXT_MAX];
    const int r = entry_copy_module(&t->cache->settings, t->key, t->volume, t->path, &t->copy, digest, err);

    if (r == 0)
        t->identity = xstrdup(digest);
    return r;
}

static void task_copy_and_request(void *user)
{
    struct task *t = user;
    struct err err = ERR_INIT;

    t->fiber = fiber_current();
    const int r = fiber_run_on_worker(WORKER_DISK, task_copy_on_worker, t, &err);
    if (r < 0) {
        task_end(t, r, &err);
        return;
    }

    struct wasm_cache_wait *w = list_first(&t->waits, struct wasm_cache_wait, task_node);
    if (w) {
        list_remove(&w->task_node);
        w->task = NULL;
        wait_ask(w, &(struct wasm_cache_request){ .path = t->copy.path, .identity = t->identity, .role = w->role });
        if (w->task && str_eq(w->task->path, t->copy.path)) { /* It will compile this copy, as no other came first. */
            w->task->copy = t->copy;
            t->copy = (struct entry_temp){ .fd = -1 };
        }
    }
    task_free(t);
}

void task_copy(struct wasm_cache *c, const struct wasm_cache_request *req, struct wasm_cache_wait *w)
{
    char name[32], key[KEY_BYTES];

    (void)snprintf(name, sizeof(name), "copy %llu", (unsigned long long)c->copies++);
    key_of(name, WASM_ROLE_PLAIN, c->settings.engine, c->settings.cpu, key);

    struct task *t = task_new(c, key);
    t->path = xstrdup(req->path);
    t->volume = xstrdup(req->volume);
    list_push_back(&t->waits, &w->task_node);
    w->task = t;
    fiber_spawn(NULL, c->loop, "wasm cache", task_copy_and_request, t);
}

void tasks_end(struct wasm_cache *c)
{
    struct task *t;

    map_each(t, &c->tasks)
        fiber_cancel(t->fiber);
    while (map_len(&c->tasks))
        (void)loop_once(c->loop, -1);
}
