/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store.c - records on disk: DIR/UID/pod.json (the last known object, 0600: it may hold secrets in its environment),
 * DIR/UID/record.json, and DIR/UID/objects.json (what the pod refers to, as it was given it last).
 *
 * A save is a rename on a worker: what it reported is not lost when the agent dies. fsync comes later, for all
 * directories that were written in the meantime together, so that no start waits for a disk: a power cut may cost the
 * last seconds of a record. Only a container that must not run twice waits for the disk. That save also writes a synced
 * copy of the record to DIR/UID/synced.json, which replaces a record.json that a power cut has left empty or torn.
 *
 * The operations on one pod's directory run in order, one at a time. Each pod has its own queue, so the cost of an
 * operation does not depend on how many others are waiting.
 */
#include "io/local.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/effect.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "decide/record.h"
#include "io/store.h"

#define SYNC_DELAY_MS 2000
/* From this many directories on, one syncfs() replaces four fsync() calls for each of them. */
#define SYNCFS_FROM_DIRECTORIES 512

static const char object_name[] = "pod.json";
static const char record_name[] = "record.json";
static const char synced_name[] = "synced.json";
static const char refs_name[] = "objects.json";

struct pod_store {
    struct loop *loop;
    char *dir;
    struct map queues;    /* UID → struct list of struct store_work. The first is running. No queue is empty. */
    struct map unsynced;  /* The keys are the directories that were written since the last sync. */
    struct map unremoved; /* The keys are the UIDs whose removal has failed. It is retried at the next sync. */
    struct map unwritten; /* UID → text of an objects.json whose write has failed. It is retried likewise. */
    bool syncing;
    struct loop_timer sync;
};

struct store_work { /* It lies in its arena, with its strings. It has no fiber, because thousands may be waiting. */
    struct arena *arena;
    struct list node;
    struct worker_job job;
    struct err err;
    struct pod_store *store;
    const char *uid, *pod_dir;
    const char *object, *record, *refs;
    fiber_worker_fn run;
    pod_done_fn done; /* of a save */
    pod_store_refs_fn read;
    void *user;
};

struct store_sync {
    const struct pod_store *store;
    struct map directories; /* The keys are the directories to sync. */
};

/* ---- on a worker ---- */

static int store_write_one(const char *pod_dir, const char *name, const char *text, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", pod_dir, name);
    return text ? file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, 0, err) : 0;
}

static int run_save(void *request, struct err *err)
{
    const struct store_work *w = request;
    effect("pod record write");
    if (path_mkdirs(w->pod_dir, 0700, err) < 0 || store_write_one(w->pod_dir, object_name, w->object, err) < 0)
        return err->code;
    return store_write_one(w->pod_dir, record_name, w->record, err);
}

/* A pod that is gone by now gets no directory again. */
static int run_keep_refs(void *request, struct err *err)
{
    const struct store_work *w = request;
    return path_presence(w->pod_dir, NULL) != PATH_ABSENT ? store_write_one(w->pod_dir, refs_name, w->refs, err) : 0;
}

static int run_remove_refs(void *request, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", ((const struct store_work *)request)->pod_dir, refs_name);
    return path_unlink(path, err);
}

static int parse_refs(void *user, const char *text, size_t len, struct err *err)
{
    struct store_work *w = user;
    struct json_raw checked;
    int r = json_decode(&json_raw_type, text, len, NULL, w->arena, &checked, err);
    w->refs = r == 0 ? checked.text : NULL;
    return r;
}

static int run_read_refs(void *request, struct err *err)
{
    struct store_work *w = request;
    AUTO(free) char *path = xasprintf("%s/%s", w->pod_dir, refs_name);
    const struct state_file file = {
        .path = path, .max_bytes = LIMIT_POD_RECORD_BYTES, .flags = STATE_FILE_CACHE, .parse = parse_refs, .user = w
    };
    const int r = state_file_load(&file, err);
    return r < 0 ? r : 0;
}

static int run_removal(void *request, struct err *err)
{
    effect("pod record remove");
    return path_remove_tree(((const struct store_work *)request)->pod_dir, err);
}

/* A file that does not exist, or a file system without fsync, needs no sync. */
static int sync_path(const char *pod_dir, const char *name, struct err *err)
{
    AUTO(free) char *path = name ? xasprintf("%s/%s", pod_dir, name) : xstrdup(pod_dir);
    AUTO(close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    if ((fd >= 0 && fsync(fd) == 0) || errno == ENOENT || errno == EINVAL)
        return 0;
    return err_errno(err, errno, "sync %s", path);
}

static int run_save_synced(void *request, struct err *err)
{
    const struct store_work *w = request;
    AUTO(free) char *copy = xasprintf("%s/%s", w->pod_dir, synced_name);
    if (run_save(request, err) < 0)
        return err->code;
    effect("pod record sync");
    if (sync_path(w->pod_dir, object_name, err) < 0 ||
        file_write_atomic(AT_FDCWD, copy, w->record, strlen(w->record), 0600, FILE_SYNC, err) < 0)
        return err->code;
    return sync_path(w->store->dir, NULL, err);
}

static int run_sync(void *request, struct err *err)
{
    const struct store_sync *w = request;
    const char *directory;
    if (map_len(&w->directories) >= SYNCFS_FROM_DIRECTORIES) {
        AUTO(close) int fd = open(w->store->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd >= 0 && syncfs(fd) == 0)
            return 0;
    }
    for (size_t i = 0; map_next(&w->directories, &i, &directory, NULL);) {
        const char *const names[] = { object_name, record_name, refs_name, NULL };
        for (size_t k = 0; k < ARRAY_LEN(names); k++)
            (void)sync_path(directory, names[k], err); /* err keeps a failure. */
    }
    (void)sync_path(w->store->dir, NULL, err);
    return err->code;
}

/* ---- on the loop ---- */

static void remember_unsynced(struct pod_store *s, const char *pod_dir)
{
    (void)map_put(&s->unsynced, pod_dir, s);
    if (!loop_timer_running(&s->sync))
        loop_timer_start(&s->sync, SYNC_DELAY_MS);
}

static void store_run(struct worker_job *job)
{
    struct store_work *w = container_of(job, struct store_work, job);

    (void)w->run(w, &w->err);
}

static void store_on_done(struct worker_job *job);

/* Starts the operation at the head of the pod's queue, or frees the queue if it is empty. */
static void store_start_first(struct pod_store *s, const char *uid)
{
    struct list *queue = map_get(&s->queues, uid);
    struct store_work *w = list_first(queue, struct store_work, node);
    SUBJECT_SCOPE(subject_of(uid));
    if (w)
        worker_submit(s->loop, WORKER_DISK, &w->job, store_run, store_on_done);
    else
        free(map_remove(&s->queues, uid));
}

static void store_on_done(struct worker_job *job)
{
    struct store_work *w = container_of(job, struct store_work, job);
    const struct err *err = w->err.code ? &w->err : NULL;

    list_remove(&w->node);
    store_start_first(w->store, w->uid);
    if (err && !w->done && !(w->run == run_keep_refs && map_get(&w->store->unwritten, w->uid)))
        log_error("record",
                  w->run == run_removal       ? "cannot remove the pod record"
                  : w->run == run_remove_refs ? "cannot remove the saved objects of a finished pod"
                                              : "cannot save the objects that a pod refers to",
                  "uid=%s error=" LOG_Q, w->uid, LOG_QUOTE(err->msg));
    if (err && w->run == run_removal && errno_is_transient(err->code) && !map_get(&w->store->queues, w->uid))
        (void)map_put(&w->store->unremoved, w->uid, w->store);
    if (w->run == run_keep_refs || w->run == run_remove_refs || w->run == run_removal)
        free(map_remove(&w->store->unwritten, w->uid));
    if (err && w->run == run_keep_refs && errno_is_transient(err->code))
        (void)map_put(&w->store->unwritten, w->uid, xstrdup(w->refs));
    if (w->run != run_read_refs && (err || w->run != run_removal))
        remember_unsynced(w->store, w->pod_dir);
    if (w->done)
        w->done(w->user, err);
    if (w->read)
        w->read(w->user, w->uid, w->refs);
    arena_unref(w->arena);
}

static struct store_work *store_work_new(struct pod_store *s, const char *uid, fiber_worker_fn run)
{
    struct arena *arena = arena_new(SIZE_MAX);
    struct store_work *w = ARENA_NEW(arena, struct store_work);
    w->arena = arena;
    w->store = s;
    w->run = run;
    w->uid = arena_strdup(w->arena, uid);
    w->pod_dir = arena_printf(w->arena, "%s/%s", s->dir, uid);
    return w;
}

static void store_queue(struct store_work *w)
{
    struct list *queue = map_get(&w->store->queues, w->uid);
    const bool busy = queue;
    (void)map_remove(&w->store->unremoved, w->uid);
    if (!queue) {
        queue = NEW(struct list);
        list_init(queue);
        (void)map_put(&w->store->queues, w->uid, queue);
    }
    list_push_back(queue, &w->node);
    if (!busy)
        store_start_first(w->store, w->uid);
}

static void store_queue_save(struct store_work *w, const char *pod_json, const char *record_json, pod_done_fn done,
                             void *user)
{
    w->object = arena_strdup(w->arena, pod_json);
    w->record = arena_strdup(w->arena, record_json);
    w->done = done;
    w->user = user;
    store_queue(w);
}

void pod_store_save(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json,
                    pod_done_fn done, void *user)
{
    store_queue_save(store_work_new(s, uid, run_save), pod_json, record_json, done, user);
}

void pod_store_save_synced(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json,
                           pod_done_fn done, void *user)
{
    store_queue_save(store_work_new(s, uid, run_save_synced), pod_json, record_json, done, user);
}

void pod_store_remove(struct pod_store *s, const char *uid)
{
    store_queue(store_work_new(s, uid, run_removal));
}

void pod_store_remove_refs(struct pod_store *s, const char *uid)
{
    store_queue(store_work_new(s, uid, run_remove_refs));
}

void pod_store_save_refs(struct pod_store *s, const char *uid, const char *text)
{
    struct store_work *w = store_work_new(s, uid, run_keep_refs);
    w->refs = arena_strdup(w->arena, text);
    store_queue(w);
}

void pod_store_read_refs(struct pod_store *s, const char *uid, pod_store_refs_fn done, void *user)
{
    struct store_work *w = store_work_new(s, uid, run_read_refs);
    w->read = done;
    w->user = user;
    store_queue(w);
}

static void store_sync_directories(void *user)
{
    struct pod_store *s = user;
    struct store_sync sync = { .store = s, .directories = TAKE(s->unsynced, (struct map)MAP_INIT) };
    struct err err = ERR_INIT;
    const char *directory;

    s->syncing = true;
    const int r = fiber_run_on_worker(WORKER_DISK, run_sync, &sync, &err);

    for (size_t i = 0; errno_is_transient(r) && map_next(&sync.directories, &i, &directory, NULL);)
        remember_unsynced(s, directory);
    map_done(&sync.directories);
    s->syncing = false;
    if ((map_len(&s->unsynced) || map_len(&s->unwritten)) && !loop_timer_running(&s->sync))
        loop_timer_start(&s->sync, SYNC_DELAY_MS);
}

static void store_on_sync(struct loop_timer *t)
{
    struct pod_store *s = container_of(t, struct pod_store, sync);
    if (s->syncing)
        return; /* its end starts the timer again */
    struct map unremoved = TAKE(s->unremoved, (struct map)MAP_INIT);
    const char *uid;
    for (size_t i = 0; map_next(&unremoved, &i, &uid, NULL);)
        pod_store_remove(s, uid);
    map_done(&unremoved);
    void *text;
    for (size_t i = 0; map_next(&s->unwritten, &i, &uid, &text);)
        if (!map_get(&s->queues, uid)) /* Otherwise a newer text may be on its way. */
            pod_store_save_refs(s, uid, text);
    fiber_spawn(NULL, s->loop, "fsync of records", store_sync_directories, s); /* pod_store_free() waits for its job. */
}

/* ---- reading ---- */

struct loading {
    struct pod_store *store;
    pod_store_load_fn fn;
    void *user;
    struct err *err;
};

static int store_copy_text(void *user, const char *text, size_t len, struct err *err)
{
    (void)err;
    buf_add(user, text, len);
    return 0;
}

static int store_copy_json(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct json_raw checked;
    const int r = json_decode(&json_raw_type, text, len, NULL, arena, &checked, err);
    return r < 0 ? r : store_copy_text(user, text, len, err);
}

/* NULL in ret_text: the file is not there, or has been set aside. */
static int store_read_text(const char *pod_dir, const char *name, state_file_parse_fn copy, struct buf *text,
                           const char **ret_text, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", pod_dir, name);
    const struct state_file file = { .path = path, .max_bytes = text->max_bytes, .parse = copy, .user = text };
    int r = state_file_load(&file, err);
    *ret_text = r == 0 ? buf_str(text) : NULL;
    return r < 0 ? r : 0;
}

static int store_reject_text(void *user, const char *text, size_t len, struct err *err)
{
    (void)text, (void)len;
    return err_set(err, -EINVAL, "%s", ((const struct err *)user)->msg);
}

int pod_store_set_aside(struct pod_store *s, const char *uid, enum pod_store_file file, struct err *err)
{
    const bool is_record = file == POD_STORE_RECORD;
    AUTO(free) char *path = xasprintf("%s/%s/%s", s->dir, uid, is_record ? record_name : object_name);
    struct err why = ERR_INIT;
    const struct state_file damaged = { .path = path,
                                        .max_bytes = is_record ? LIMIT_POD_RECORD_BYTES : LIMIT_K8S_OBJECT_BYTES,
                                        .version = is_record ? POD_RECORD_VERSION : 0,
                                        .parse = store_reject_text,
                                        .user = &why };
    err_copy(&why, err);
    err_clear(err);
    int r = state_file_load(&damaged, err);
    return r < 0 ? r : 0;
}

static int load_pod_dir(int dirfd, const char *name, void *user)
{
    struct loading *l = user;
    AUTO(buf_done) struct buf object = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    AUTO(buf_done) struct buf record = BUF_INIT(LIMIT_POD_RECORD_BYTES);
    AUTO(free) char *pod_dir = xasprintf("%s/%s", l->store->dir, name);
    AUTO(free) char *synced = xasprintf("%s/%s", pod_dir, synced_name);
    /* The caller finds damage when it decodes the record. That is too late to fall back to the synced copy. */
    const bool has_copy = path_presence(synced, NULL) != PATH_ABSENT;
    const char *object_text, *record_text;
    (void)dirfd;
    int r = store_read_text(pod_dir, object_name, store_copy_text, &object, &object_text, l->err);
    if (r == 0)
        r = store_read_text(pod_dir, record_name, has_copy ? store_copy_json : store_copy_text, &record, &record_text,
                            l->err);
    if (r == 0 && !record_text && has_copy)
        r = store_read_text(pod_dir, synced_name, store_copy_json, &record, &record_text, l->err);
    if (r < 0)
        return r;
    l->fn(l->user, name, object_text, record_text);
    return 0;
}

int pod_store_load(struct pod_store *s, pod_store_load_fn fn, void *user, struct err *err)
{
    struct loading l = { .store = s, .fn = fn, .user = user, .err = err };
    return path_each(l.store->dir, load_pod_dir, &l, err);
}

static int forget_object(int dirfd, const char *name, void *user)
{
    AUTO(free) char *path = xasprintf("%s/%s", name, object_name);
    (void)user;
    return unlinkat(dirfd, path, 0) < 0 && errno != ENOENT ? -errno : 0;
}

int pod_store_forget_objects(const char *record_dir, struct err *err)
{
    int r = path_each(record_dir, forget_object, NULL, err);
    return r < 0 ? err_errno(err, -r, "%s", record_dir) : 0;
}

int pod_store_new(struct loop *loop, const char *dir, struct pod_store **ret, struct err *err)
{
    int r = state_file_try_mkdirs(dir, 0700, err);
    if (r < 0)
        return r;
    struct pod_store *s = NEW(struct pod_store);
    s->loop = loop;
    s->dir = xstrdup(dir);
    loop_timer_init(&s->sync, loop, "fsync of records", store_on_sync);
    *ret = s;
    return 0;
}

struct pod_store *pod_store_free(struct pod_store *s)
{
    if (!s)
        return NULL;
    worker_drain(s->loop);
    loop_timer_stop(&s->sync);
    map_done(&s->unsynced);
    map_done(&s->unremoved);
    map_destroy(&s->unwritten, free);
    map_done(&s->queues);
    free(s->dir);
    free(s);
    return NULL;
}
