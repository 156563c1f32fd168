/* SPDX-License-Identifier: Apache-2.0 */
/* task.c - the steps for one key; see the picture in cache_private.h. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/layers.h"
#include "cache_private.h"

static void start_compilations(struct wasm_cache *c);

static void task_free(struct task *t)
{
    struct wasm_cache *c = t->cache;
    (void)map_remove(&c->tasks, t->key);
    queue_remove(&c->queue, &t->queued);
    loop_timer_stop(&t->overtime);
    if (t->proc_started)
        proc_done(&t->proc); /* before its files go */
    compilation_done(&t->compilation);
    entry_done(&t->found);
    entry_temp_done(&t->copy);
    free(t->identity);
    free(t->path);
    free(t->layer);
    free(t->volume);
    free(t);
}

/* ---- the answer ---- */

static void task_answer(struct task *t)
{
    struct wasm_cache *c = t->cache;
    struct known *known = t->rc == 0 ? known_new(t->key, &t->found) : NULL;
    struct wasm_cache_wait *w;
    if (known) {
        known_put(&c->known, known);
        cache_remember(c, t->key, t->identity, t->role);
    }
    while ((w = list_first(&t->waits, struct wasm_cache_wait, task_node))) {
        list_remove(&w->task_node);
        w->task = NULL;
        wait_answer(w, known, &t->err);
    }
    (void)known_unref(known);
    task_free(t);
    start_compilations(c);
}

static void task_submit(struct task *t, enum task_state state, enum worker_class class_, worker_fn run, worker_fn done)
{
    t->state = state;
    worker_submit(t->cache->loop, class_, &t->job, run, done);
}

static struct task *task_of(struct worker_job *job)
{
    return container_of(job, struct task, job);
}

/* ---- compiling ---- */

static void task_run_finish(struct worker_job *job)
{
    struct task *t = task_of(job);
    t->rc = compilation_finish(&t->compilation, &t->exit, buf_str(&t->proc.error_out), &t->found, &t->err);
}

static void finish_done(struct worker_job *job)
{
    struct task *t = task_of(job);
    struct wasm_cache *c = t->cache;
    int64_t now_ms = clock_boot_ms();
    c->counters.last_compile_ms = now_ms - t->started_ms;
    if (t->rc < 0) {
        c->counters.failures++;
        failures_put(&c->failures, t->key, &t->err, now_ms + compilation_retry_ms(c->counters.last_compile_ms));
    }
    if (c->closing)
        task_free(t);
    else
        task_answer(t);
}

static void compiler_ended(struct proc *p, const struct proc_exit *exit)
{
    struct task *t = container_of(p, struct task, proc);
    t->exit = *exit;
    loop_timer_stop(&t->overtime);
    task_submit(t, TASK_FINISH, WORKER_DISK, task_run_finish, finish_done);
}

/* A large module loses its additional time if no request waits for it and other modules are queued. */
static void task_on_overtime(struct loop_timer *timer)
{
    struct task *t = container_of(timer, struct task, overtime);
    struct wasm_cache *c = t->cache;
    if (!list_empty(&t->waits) || list_empty(&c->queue.waiting)) {
        loop_timer_start(timer, c->settings.deadline_ms);
        return;
    }
    task_free(t);
    start_compilations(c);
}

static void task_run_prepare(struct worker_job *job)
{
    struct task *t = task_of(job);
    t->rc = compilation_prepare(&t->compilation, &t->err);
}

static void prepare_done(struct worker_job *job)
{
    struct task *t = task_of(job);
    struct wasm_cache *c = t->cache;
    if (c->closing) {
        task_free(t);
        return;
    }
    if (t->rc == 0) {
        proc_init(&t->proc, c->loop, "oarsman-wasm-compile", compiler_ended);
        t->state = TASK_COMPILE;
        t->started_ms = clock_boot_ms();
        t->rc = compilation_start(&t->compilation, &t->proc, &t->err);
        t->proc_started = t->rc == 0;
        c->counters.compilations += t->proc_started;
        loop_timer_init(&t->overtime, c->loop, "wasm overtime", task_on_overtime);
        if (t->compilation.deadline_ms > c->settings.deadline_ms)
            loop_timer_start(&t->overtime, c->settings.deadline_ms);
    }
    if (t->rc < 0)
        task_answer(t);
}

static void start_compilations(struct wasm_cache *c) /* as many as there are slots */
{
    struct queue_item *next;
    while ((next = queue_next(&c->queue))) {
        struct task *t = container_of(next, struct task, queued);
        char slot[16];
        (void)snprintf(slot, sizeof(slot), "%d", next->slot);
        t->compilation = compilation_create(&c->settings, slot);
        t->compilation.key = t->key;
        t->compilation.identity = t->identity;
        t->compilation.role = t->role;
        t->compilation.module_path = t->path;
        t->compilation.module_layer = t->layer;
        task_submit(t, TASK_PREPARE, WORKER_RUNTIME, task_run_prepare, prepare_done);
    }
}

/* ---- is it there? ---- */

static void task_run_load(struct worker_job *job)
{
    struct task *t = task_of(job);
    AUTO(close) int fd = -1;
    struct stat st;
    t->rc = entry_find(&t->cache->settings, t->identity, t->role, &t->found, &t->err);
    t->queued.large = t->rc > 0 && layer_file_open(t->layer, t->path, &fd, NULL) == 0 && fstat(fd, &st) == 0 &&
                      st.st_size > (off_t)LIMIT_WASM_SMALL_BYTES;
}

static void load_done(struct worker_job *job)
{
    struct task *t = task_of(job);
    struct wasm_cache *c = t->cache;
    struct wasm_cache_wait *w;
    if (c->closing) {
        task_free(t);
        return;
    }
    if (t->rc <= 0) {
        if (t->rc == 0)
            list_each(w, &t->waits, struct wasm_cache_wait, task_node)
                c->counters.hits++;
        task_answer(t);
        return;
    }
    if (list_empty(&t->waits)) { /* all requests were cancelled */
        task_free(t);
        return;
    }
    err_clear(&t->err);
    t->state = TASK_QUEUE;
    list_each(w, &t->waits, struct wasm_cache_wait, task_node)
        queue_add(&c->queue, &t->queued, w->tenant);
    start_compilations(c);
}

static void task_load(struct task *t)
{
    task_submit(t, TASK_LOAD, WORKER_DISK, task_run_load, load_done);
}

/* ---- removing ---- */

static void task_run_remove(struct worker_job *job)
{
    struct task *t = task_of(job);
    entry_remove(&t->cache->settings, t->key);
}

static void remove_done(struct worker_job *job)
{
    struct task *t = task_of(job);
    if (t->cache->closing || list_empty(&t->waits))
        task_free(t);
    else
        task_load(t);
}

/* ---- out of a volume ---- */

static void task_run_copy(struct worker_job *job)
{
    struct task *t = task_of(job);
    char digest[DIGEST_TEXT_MAX];
    t->rc = entry_copy_module(&t->cache->settings, t->key, t->volume, t->path, &t->copy, digest, &t->err);
    if (t->rc == 0)
        t->identity = xstrdup(digest);
}

static void task_copy_done(struct worker_job *job)
{
    struct task *t = task_of(job);
    struct wasm_cache_wait *w = list_first(&t->waits, struct wasm_cache_wait, task_node);
    if (t->cache->closing || !w) {
        task_free(t);
        return;
    }
    if (t->rc < 0) {
        task_answer(t);
        return;
    }
    list_remove(&w->task_node);
    w->task = NULL;
    wait_ask(w, &(struct wasm_cache_request){ .path = t->copy.path, .identity = t->identity, .role = w->role });
    if (w->task && str_eq(w->task->path, t->copy.path)) { /* it will compile this copy: others may have come first */
        w->task->copy = t->copy;
        t->copy = (struct entry_temp){ .fd = -1 };
    }
    task_free(t);
}

/* ---- from outside ---- */

static struct task *new_task(struct wasm_cache *c, const char *key)
{
    struct task *t = NEW(struct task);
    t->cache = c;
    memcpy(t->key, key, KEY_BYTES);
    list_init(&t->waits);
    queue_item_init(&t->queued);
    t->found = (struct entry)ENTRY_NONE;
    t->copy = (struct entry_temp){ .fd = -1 };
    t->compilation = compilation_create(&c->settings, NULL); /* it has no slot yet */
    (void)map_put(&c->tasks, key, t);
    return t;
}

void task_join(struct wasm_cache *c, const char *key, const struct wasm_cache_request *req, struct wasm_cache_wait *w)
{
    struct task *t = map_get(&c->tasks, key);
    bool begun = t != NULL;
    if (!t)
        t = new_task(c, key);
    if (!t->identity) {
        t->identity = xstrdup(req->identity);
        t->path = xstrdup(req->path);
        t->role = req->role;
        t->layer = xstrdup(req->layer);
    }
    list_push_back(&t->waits, &w->task_node);
    w->task = t;
    if (!begun)
        task_load(t);
    else if (t->state == TASK_QUEUE)
        queue_add(&c->queue, &t->queued, w->tenant);
}

void task_copy(struct wasm_cache *c, const struct wasm_cache_request *req, struct wasm_cache_wait *w)
{
    char name[32], key[KEY_BYTES];
    (void)snprintf(name, sizeof(name), "copy %llu", (unsigned long long)c->copies++);
    key_of(name, WASM_ROLE_PLAIN, c->settings.engine, c->settings.cpu, key);
    struct task *t = new_task(c, key);
    t->path = xstrdup(req->path);
    t->volume = xstrdup(req->volume);
    list_push_back(&t->waits, &w->task_node);
    w->task = t;
    task_submit(t, TASK_COPY, WORKER_DISK, task_run_copy, task_copy_done);
}

void task_remove_entry(struct wasm_cache *c, const char *key)
{
    if (map_get(&c->tasks, key))
        return; /* a request is about to use it */
    known_forget(&c->known, key);
    free(map_remove(&c->index, key));
    c->counters.version++;
    task_submit(new_task(c, key), TASK_REMOVE, WORKER_DISK, task_run_remove, remove_done);
}

struct wasm_cache_progress wasm_cache_wait_progress(const struct wasm_cache_wait *w)
{
    const struct task *t = w->task;
    return (struct wasm_cache_progress){ .queued = t && t->state == TASK_QUEUE,
                                         .deadline_ms = t && t->state == TASK_COMPILE ? t->compilation.deadline_ms
                                                                                      : 0 };
}

void task_left(struct task *t)
{
    if (t->state == TASK_QUEUE && list_empty(&t->waits))
        task_free(t);
}

void tasks_end(struct wasm_cache *c)
{
    const char *key;
    void *value;
    c->closing = true;
    for (size_t i = 0; map_next(&c->tasks, &i, &key, &value);) {
        struct task *t = value;
        if (t->state == TASK_QUEUE || t->state == TASK_COMPILE)
            task_free(t);
    }
    if (map_len(&c->tasks))
        worker_drain(c->loop);
}
