/* SPDX-License-Identifier: Apache-2.0 */
#include "operation/object.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "operation/task.h"

#define ID_BYTES     32
#define CONFIG_BYTES (2 * LIMIT_POD_MANIFEST_BYTES)
#define RECORD_BYTES (LIMIT_POD_MANIFEST_BYTES + LIMIT_NETWORK_RECORD_BYTES) /* the encoded record */
#define OBJECT_BYTES (4 * RECORD_BYTES)                                      /* its strings, including replaced ones */

#define COMMAND_LINE_BYTES (16 * KIB) /* The agent starts no process with a longer command line. */

/* ---- the record ---- */

int rt_record_write(const struct rt_kind *kind, const char *dir, const void *record, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(RECORD_BYTES);
    char path[LIMIT_PATH_BYTES];
    int code = json_encode(kind->record_type, record, &text);

    (void)snprintf(path, sizeof(path), "%s/record.json", dir);
    if (code < 0)
        return err_set(err, code, "%s: too large", path);
    effect(kind->record_effect);
    return state_file_save(path, text.data, text.len, 0, err);
}

struct record_reading {
    const struct rt_kind *kind;
    const char *id;
    struct arena *arena;
    void *record;
};

static int object_parse_record(void *user, const char *text, size_t len, struct err *err)
{
    const struct record_reading *reading = user;
    const struct rt_kind *kind = reading->kind;
    const struct rt_record *record = reading->record;
    int r = json_decode(kind->record_type, text, len, NULL, reading->arena, reading->record, err);

    if (r < 0)
        return r;
    if (record->version > kind->record_version)
        return err_set(err, -ENOTSUP, "version %d is newer than the supported version %d", (int)record->version,
                       (int)kind->record_version);
    AUTO(free) char *identity = str_eq(record->id, reading->id) ? kind->identity(record) : NULL;
    return identity ? 0 : err_set(err, -EINVAL, "it does not describe %s %s", kind->name, reading->id);
}

int rt_record_read(const struct rt_kind *kind, const char *dir, const char *id, bool read_only, struct arena *arena,
                   void *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/record.json", dir);
    struct record_reading reading = { kind, id, arena, ret };
    const struct state_file file = { .path = path,
                                     .max_bytes = RECORD_BYTES,
                                     .version = kind->record_version,
                                     .flags = STATE_FILE_BACKUP | (read_only ? STATE_FILE_READ_ONLY : 0),
                                     .parse = object_parse_record,
                                     .user = &reading };

    return state_file_load(&file, err);
}

int rt_object_save(const void *object, struct err *err)
{
    const struct rt_object *x = object;

    return x->all->observed ? 0 : rt_record_write(x->all->kind, x->dir, x->record, err);
}

/* ---- objects ---- */

static uint64_t record_subject(const struct rt_kind *kind, const void *record)
{
    return subject_of(str_or(kind->pod_uid(record), ""));
}

uint64_t rt_object_subject(const struct rt_object *x)
{
    return record_subject(x->all->kind, x->record);
}

static void object_free(struct rt_object *x)
{
    x->all->kind->unwatch(x);
    if (x->all->kind->done)
        x->all->kind->done(x);
    arena_unref(x->arena);
    free(x->identity);
    free(x->dir);
    free(x);
}

static void object_drop(struct rt_object *x)
{
    struct rt_objects *all = x->all;

    x->gone = true;
    all->kind->unwatch(x);
    (void)map_remove(&all->by_id, x->record->id);
    rt_by_pod_remove(&all->by_pod, all->kind->pod_uid(x->record), x);
    if (map_get(&all->by_identity, x->identity) == x)
        (void)map_remove(&all->by_identity, x->identity);
    if (x->lane.users == 0)
        object_free(x);
}

static void object_on_unused(struct rt_lane *lane)
{
    struct rt_object *x = container_of(lane, struct rt_object, lane);

    if (x->gone)
        object_free(x);
    else if (!x->record->made && !x->has_dir) /* The creation was cancelled while it was queued. */
        object_drop(x);
}

static struct rt_object *object_new(struct rt_objects *all, struct arena *arena_taken, const struct rt_record *record)
{
    const struct rt_kind *kind = all->kind;
    struct rt_object *x = xcalloc(1, kind->object_bytes);

    x->all = all;
    x->arena = arena_taken;
    x->record = memcpy((char *)x + kind->record_offset, record, kind->record_type->size);
    x->identity = kind->identity(record);
    x->dir = xasprintf("%s/%s", all->dir, record->id);
    rt_lane_init(&x->lane, 1, object_on_unused);
    kind->init(x);
    (void)map_put(&all->by_id, record->id, x);
    rt_by_pod_add(&all->by_pod, kind->pod_uid(record), x);
    (void)map_put(&all->by_identity, x->identity, x);
    return x;
}

int rt_objects_init(struct rt_objects *all, const struct rt_kind *kind, struct loop *loop, char *dir, struct err *err)
{
    *all = (struct rt_objects){ .kind = kind, .loop = loop, .dir = dir, .by_pod.before = kind->before };
    return path_mkdirs(dir, 0700, err);
}

static void objects_drop(struct rt_objects *all)
{
    const char *id;
    void *x;

    for (size_t i = 0; map_next(&all->by_id, &i, &id, &x);)
        object_drop(x);
}

bool rt_objects_are_busy(const struct rt_objects *all)
{
    const struct rt_object *x;

    map_each(x, &all->by_id)
        if (x->lane.users > 0)
            return true;
    return false;
}

void rt_objects_done(struct rt_objects *all)
{
    objects_drop(all);
    map_done(&all->by_id);
    map_done(&all->by_identity);
    rt_by_pod_done(&all->by_pod);
    free(all->dir);
}

struct adoption {
    struct rt_objects *all;
    struct err *err;
};

static int object_clean(struct rt_objects *all, const char *id, const char *dir, struct err *err);

static struct file_stamp record_stamp(const char *dir)
{
    AUTO(free) char *path = xasprintf("%s/record.json", dir);

    return file_stamp(path);
}

static int object_adopt(int dirfd, const char *id, void *user)
{
    const struct adoption *adoption = user;
    struct rt_objects *all = adoption->all;

    if (map_get(&all->by_id, id))
        return 0;
    AUTO(free) char *dir = xasprintf("%s/%s", all->dir, id);
    const struct file_stamp stamp = all->observed ? record_stamp(dir) : (struct file_stamp){ .inode = 0 };
    AUTO(free) struct rt_record *record = xcalloc(1, all->kind->record_type->size);
    AUTO(arena_unref) struct arena *arena = arena_new(OBJECT_BYTES);
    int r = rt_record_read(all->kind, dir, id, all->observed, arena, record, adoption->err);

    (void)dirfd;
    if (r > 0)
        return all->observed ? 0 : object_clean(all, id, dir, adoption->err);
    if (r < 0)
        return r;
    SUBJECT_SCOPE(record_subject(all->kind, record)); /* The object's timers and watches keep it. */
    struct rt_object *x = object_new(all, TAKE_PTR(arena), record);
    x->has_dir = true;
    x->stamp = stamp;
    r = all->kind->adopt(x, adoption->err);
    if (r < 0)
        x->stamp = (struct file_stamp){ .inode = 0 };
    return r;
}

int rt_objects_adopt(struct rt_objects *all, struct err *err)
{
    struct err own = ERR_INIT;
    struct adoption adoption = { all, err ? err : &own };

    return path_each(all->dir, object_adopt, &adoption, adoption.err);
}

int rt_objects_reload(struct rt_objects *all, struct err *err)
{
    struct rt_object *x;

    map_each(x, &all->by_id) {
        const struct file_stamp stamp = record_stamp(x->dir);

        if (!stamp.inode || !file_stamp_eq(&stamp, &x->stamp))
            object_drop(x);
    }
    return rt_objects_adopt(all, err);
}

/* ---- strays ---- */

struct strays {
    const char *dir;
    const char *id; /* It is in the cgroup's name, which is ID or crio-ID.scope. NULL: only the arguments count. */
    struct err *err;
};

/* Returns -ESRCH if the process is not one of the object's. */
static int check_stray(pid_t pid, const struct strays *strays)
{
    AUTO(buf_done) struct buf text = BUF_INIT(COMMAND_LINE_BYTES);
    char path[64];
    int r = 0;

    (void)snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
    if (strays->id) {
        r = file_read(AT_FDCWD, path, &text, NULL);
        if (r < 0)
            return r;
        if (strstr(buf_str(&text), strays->id))
            return 0;
    }
    buf_clear(&text);
    (void)snprintf(path, sizeof(path), "/proc/%d/cmdline", (int)pid);
    r = file_read(AT_FDCWD, path, &text, NULL);
    if (r < 0)
        return r;
    for (size_t at = 0; at < text.len; at += strlen(text.data + at) + 1)
        if (str_eq(text.data + at, strays->dir))
            return 0;
    return -ESRCH;
}

static int kill_if_stray(int dirfd, const char *name, void *user)
{
    const struct strays *strays = user;
    int64_t pid;

    (void)dirfd;
    if (str_to_i64(name, 2, INT32_MAX, &pid) < 0 || pid == getpid())
        return 0;
    AUTO(close) int fd = (int)syscall(SYS_pidfd_open, (pid_t)pid, 0); /* Opening it first guards against pid reuse. */
    int r = fd < 0 ? -errno : check_stray((pid_t)pid, strays);
    if (r == 0) {
        effect("kill stray");
        r = syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0) < 0 ? -errno : 0;
    }
    /* Any other error is about a process that has exited or is not the agent's. */
    return errno_is_transient(r) ? err_errno(strays->err, -r, "check process %s", name) : 0;
}

int rt_object_kill_strays(void *object, struct err *err)
{
    const struct rt_object *x = object;
    struct strays strays = { .dir = x->dir, .err = err };

    return path_each("/proc", kill_if_stray, &strays, err);
}

/* If the record and its backup are both damaged, the object may still have processes. They are killed, because they
 * would otherwise run beside their replacement. Files that cannot be removed stay until the next start. */
static int object_clean(struct rt_objects *all, const char *id, const char *dir, struct err *err)
{
    struct strays strays = { .dir = dir, .id = id, .err = err };

    /* A shorter name could match the cgroup of another program. */
    if (strlen(id) == 2 * ID_BYTES) {
        if (path_each("/proc", kill_if_stray, &strays, err) < 0)
            return err->code;
    }
    const int r = all->kind->clean(all, id, err);
    if (errno_is_transient(r) && !state_file_disk_refuses(r))
        return r;
    err_clear(err);
    return 0;
}

/* ---- operations ---- */

static void operation_free(struct rt_task *t)
{
    struct rt_operation *o = container_of(t, struct rt_operation, task);

    arena_unref(o->arena);
    free(o);
}

static int operation_run(struct rt_task *t, struct err *err)
{
    struct rt_operation *o = container_of(t, struct rt_operation, task);
    const struct rt_object *x = o->object;

    if (x && x->gone)
        o->object = NULL;
    return o->run(o, err);
}

static struct rt_operation *operation_new(struct rt_objects *all, struct rt_object *x, const struct rt_call *call,
                                          int64_t bound_ms, rt_operation_fn run, size_t arena_bytes)
{
    struct rt_operation *o = NEW(struct rt_operation);
    SUBJECT_SCOPE(x ? rt_object_subject(x) : subject_current());

    (void)rt_task_init(&o->task, all->loop, call, bound_ms, operation_free);
    o->all = all;
    o->object = x;
    o->arena = arena_new(arena_bytes);
    o->run = run;
    return o;
}

struct rt_operation *rt_operation_start(struct rt_objects *all, const char *id, const struct rt_call *call,
                                        int64_t bound_ms, rt_operation_fn run)
{
    struct rt_object *x = id ? map_get(&all->by_id, id) : NULL;
    struct rt_operation *o = operation_new(all, x, call, bound_ms, run, SIZE_MAX);

    rt_task_run(&o->task, x ? &x->lane : NULL, operation_run);
    return o;
}

struct rt_operation *rt_operation_start_concurrent(struct rt_objects *all, const char *id, const struct rt_call *call,
                                                   rt_operation_fn run)
{
    struct rt_object *x = map_get(&all->by_id, id);
    struct rt_operation *o = operation_new(all, x, call, 0, run, SIZE_MAX);

    rt_task_run_beside(&o->task, x ? &x->lane : NULL, operation_run);
    return o;
}

/* ---- remove ---- */

static int object_destroy(struct rt_object *x, struct err *err)
{
    FIBER_UNCANCELLABLE;

    if (!x->has_dir)
        return 0;
    const int r = x->all->kind->destroy(x, err);
    if (r < 0)
        return r;
    x->has_dir = false;
    return 0;
}

/* After a failure the object stays listed, so that its removal can be repeated. */
static int object_remove(struct rt_operation *o, struct err *err)
{
    if (!o->object)
        return 0;
    const int r = object_destroy(o->object, err);
    if (r < 0)
        return r;
    object_drop(o->object);
    return 0;
}

struct rt_operation *rt_object_remove(struct rt_objects *all, const char *id, const struct rt_call *call)
{
    return rt_operation_start(all, id, call, RT_OPERATION_BOUND_MS, object_remove);
}

/* ---- create ---- */

int rt_object_begin(void *object, struct err *err)
{
    struct rt_object *x = object;

    effect(x->all->kind->folder_effect);
    if (mkdir(x->dir, x->all->kind->dir_mode) < 0)
        return err_errno(err, errno, "create %s", x->dir);
    x->has_dir = true;
    return rt_object_save(x, err);
}

/* Fills in a new record. The id is preserved, because it names the directory. */
static int object_describe(struct rt_objects *all, const void *config, struct arena *a, struct rt_record *record,
                           struct err *err)
{
    const char *id = record->id;

    memset(record, 0, all->kind->record_type->size);
    record->id = id;
    record->version = all->kind->record_version;
    record->boot_id = clock_boot_id();
    all->kind->describe(all, config, a, record);
    return arena_failed(a) ? err_set(err, -E2BIG, "the %s's configuration is larger than %llu bytes", all->kind->name,
                                     (unsigned long long)OBJECT_BYTES)
                           : 0;
}

/* Undoes an earlier creation that has not completed. */
static int object_reset(struct rt_object *x, const void *config, struct err *err)
{
    const int r = object_destroy(x, err);

    if (r < 0)
        return r;
    return object_describe(x->all, config, x->arena, x->record, err);
}

static int object_ensure_created(struct rt_operation *o, struct err *err)
{
    struct rt_object *x = o->object;

    if (!x)
        return err_set(err, -EAGAIN, "the %s was removed concurrently", o->all->kind->name);
    if (x->record->made)
        return 0;

    int r = x->has_dir ? object_reset(x, o->request, err) : 0;
    if (r < 0)
        return r;

    r = o->all->kind->create(x, o->request, o, err);
    if (r < 0)
        (void)object_remove(o, &(struct err)ERR_INIT); /* The caller needs the cause, not the rollback's error. */
    return r;
}

static int object_create_and_report(struct rt_operation *o, struct err *err)
{
    if (object_ensure_created(o, err) < 0)
        return err_reason_default(err, o->all->kind->create_reason);
    return o->all->kind->report(o->object, &o->task);
}

/* The request is the error, because a call never reports from within. */
static int object_refuse_creation(struct rt_operation *o, struct err *err)
{
    err_copy(err, o->request);
    return err_reason_default(err, o->all->kind->create_reason);
}

/* Finds the object with this identity, or allocates one. Its id names the directory, the cgroup and the network. */
static int object_find_or_add(struct rt_objects *all, const void *config, struct rt_object **ret, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(OBJECT_BYTES);
    AUTO(free) struct rt_record *record = xcalloc(1, all->kind->record_type->size);
    unsigned char random[ID_BYTES];
    char id[2 * ID_BYTES + 1];

    if (getrandom(random, sizeof(random), 0) != (ssize_t)sizeof(random))
        return err_errno(err, errno, "getrandom");
    str_hex(random, sizeof(random), id);
    record->id = arena_strdup(arena, id);
    if (object_describe(all, config, arena, record, err) < 0)
        return err->code;
    AUTO(free) char *identity = all->kind->identity(record);
    *ret = map_get(&all->by_identity, identity);
    if (!*ret)
        *ret = object_new(all, TAKE_PTR(arena), record);
    return 0;
}

struct rt_operation *rt_object_create(struct rt_objects *all, const void *config, const struct rt_call *call)
{
    struct rt_object *x = NULL;
    struct err err = ERR_INIT;
    int r = object_find_or_add(all, config, &x, &err);
    struct rt_operation *o = operation_new(all, x, call, RT_OPERATION_BOUND_MS, object_create_and_report, OBJECT_BYTES);

    o->request = all->kind->copy(o->arena, config);
    if (r == 0 && arena_failed(o->arena))
        r = err_set(&err, -E2BIG, "the %s's configuration is too large", all->kind->name);
    if (r < 0) {
        arena_unref(o->arena);
        o->arena = arena_new(SIZE_MAX);
        o->request = arena_copy(o->arena, &err, sizeof(err));
        o->run = object_refuse_creation;
    }
    rt_task_run(&o->task, x ? &x->lane : NULL, operation_run);
    return o;
}
