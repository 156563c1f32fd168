/* SPDX-License-Identifier: Apache-2.0 */
/*
 * files.c - small files of pods, each request one job on a worker.
 *
 * Requests of one pod come one after the other (its lanes see to that), so jobs need no order among themselves.
 */
#include "io/local.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <zlib.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "files_private.h"
#include "logs/log_stream.h"
#include "rt/log_limit.h"

struct file_write {
    const char *dir;
    const struct pod_file *files;
    size_t len;
};

struct file_read {
    const char *path;
    size_t max_bytes, max_lines;
    char *text; /* the result; NULL counts as empty */
};

/* ---- write ---- */

/* In place, as a kubelet does: another container of the pod may be mounting the file, which fails if it is replaced. */
static int files_write_one(const struct pod_file *f, struct err *err)
{
    if (path_mkdirs_parent(f->path, 0755, err) < 0)
        return err->code;
    const int presence = f->only_if_absent ? path_presence(f->path, err) : PATH_ABSENT;
    if (presence != PATH_ABSENT)
        return presence;
    const char *text = str_or(f->text, "");
    const size_t len = strlen(text);
    AUTO(close) int fd = open(f->path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, (mode_t)f->mode);

    if (fd < 0 || fchmod(fd, (mode_t)f->mode) < 0)
        return err_errno(err, errno, "write %s", f->path);
    if (file_write_all(fd, text, len, err) < 0)
        return err_wrap(err, "%s", f->path);
    return ftruncate(fd, (off_t)len) < 0 ? err_errno(err, errno, "write %s", f->path) : 0;
}

static int files_run_write(void *user, struct err *err)
{
    const struct file_write *w = user;

    effect("write pod files");
    if (path_mkdirs(w->dir, 0755, err) < 0)
        return err->code;
    for (size_t i = 0; i < w->len; i++)
        if (files_write_one(&w->files[i], err) < 0)
            return err->code;
    return 0;
}

int pod_files_write(struct pod_files *f, const struct pod_file *files, size_t len, const char *dir, struct err *err)
{
    struct file_write request = { .dir = dir, .files = files, .len = len };

    (void)f;
    return files_run_on_worker(WORKER_RUNTIME, files_run_write, &request, err);
}

/* ---- trees ---- */

static int add_found_uid(int dir_fd, const char *name, void *user)
{
    struct pod_files *f = user;

    (void)dir_fd;
    (void)map_put(&f->found_uids, name, f);
    return 0;
}

void pod_files_find_directories(struct pod_files *f, const char *pods_dir)
{
    const int r = path_each(pods_dir, add_found_uid, f, NULL);

    f->has_found_all = r == 0 || r == -ENOENT;
}

bool pod_files_had_directory(struct pod_files *f, const char *uid)
{
    return !f->has_found_all || map_get(&f->found_uids, uid);
}

static int run_remove_tree(void *path, struct err *err)
{
    effect("remove folder");
    return path_remove_tree(path, err);
}

int pod_files_remove_tree(struct pod_files *f, const char *path, struct err *err)
{
    (void)f;
    return files_run_on_worker(WORKER_RUNTIME, run_remove_tree, (char *)(uintptr_t)path, err);
}

/* ---- reading ---- */

static int files_read_on_worker(fiber_worker_fn run, struct file_read request, char **ret_text, struct err *err)
{
    const int r = files_run_on_worker(WORKER_RUNTIME, run, &request, err);

    if (r < 0) {
        free(request.text);
        return r;
    }
    *ret_text = request.text ? request.text : xstrdup("");
    return 0;
}

static int run_read_tail(void *user, struct err *err)
{
    struct file_read *w = user;
    AUTO(close) int fd = open(w->path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        return errno_is_transient(-errno) ? err_errno(err, errno, "open %s", w->path) : 0;
    if (!S_ISREG(st.st_mode)) /* what a container put there instead says nothing */
        return 0;
    size_t len = (size_t)st.st_size < w->max_bytes ? (size_t)st.st_size : w->max_bytes;
    char *text = w->text = xcalloc(len + 1, 1);
    if (pread(fd, text, len, st.st_size - (off_t)len) < 0)
        return err_errno(err, errno, "read %s", w->path);
    size_t kept = 0;
    for (size_t i = 0; i < len; i++) /* A NUL would truncate the text, so it is dropped, as in log_tail(). */
        if (text[i])
            text[kept++] = text[i];
    text[kept] = '\0';
    return 0;
}

static int run_read_log(void *user, struct err *err)
{
    struct file_read *w = user;

    w->text = log_tail(w->path, (int64_t)w->max_lines, w->max_bytes);
    return w->text ? 0 : err_set(err, -EAGAIN, "cannot read %s", w->path);
}

char *pod_files_read_tail(struct pod_files *f, const char *path, size_t max_bytes)
{
    const struct file_read request = { .path = path, .max_bytes = max_bytes };
    char *text = NULL;

    (void)f;
    (void)files_read_on_worker(run_read_tail, request, &text, NULL);
    return text;
}

char *pod_files_read_log(struct pod_files *f, const char *path, size_t max_lines, size_t max_bytes)
{
    const struct file_read request = { .path = path, .max_lines = max_lines, .max_bytes = max_bytes };
    char *text = NULL;

    (void)f;
    (void)files_read_on_worker(run_read_log, request, &text, NULL);
    return text;
}

/* ---- the node's resolver and hosts ---- */

char *files_of_node(const char *path, size_t max_bytes, struct err *transient)
{
    AUTO(buf_done) struct buf text = BUF_INIT(max_bytes);
    struct err err = ERR_INIT;

    if (str_empty(path))
        return NULL;
    if (file_read(AT_FDCWD, path, &text, &err) == 0)
        return buf_take(&text);
    if (errno_is_transient(err.code))
        err_copy(transient, &err);
    else if (err.code != -ENOENT)
        log_warn("pods", "cannot read a host file, so pods do not get its contents", "error=" LOG_Q,
                 LOG_QUOTE(err.msg));
    return NULL;
}

/* The reason, as a kubelet says it: "open FILE: no such file or directory". */
static char *read_resolver_file(const char *path, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_RESOLV_CONF_BYTES);
    int r = file_read(AT_FDCWD, path, &text, err);

    if (r == -ENOENT)
        (void)err_set(err, r, "open %s: no such file or directory", path);
    return r == 0 ? buf_take(&text) : NULL;
}

/* Where systemd-resolved serves on loopback, the servers behind it stand in a file of its own. */
static int run_read_resolver(void *user, struct err *err)
{
    struct file_read *w = user;
    AUTO(buf_done) struct buf behind = BUF_INIT(LIMIT_RESOLV_CONF_BYTES);

    w->text = read_resolver_file(w->path, err);
    if (!w->text || !strstr(w->text, "nameserver 127.0.0.53"))
        return err->code;
    if (file_read_optional(AT_FDCWD, "/run/systemd/resolve/resolv.conf", &behind, err) == PATH_PRESENT)
        free(TAKE(w->text, buf_take(&behind)));
    return err->code;
}

static int run_read_hosts(void *user, struct err *err)
{
    struct file_read *w = user;

    w->text = files_of_node(w->path, LIMIT_HOSTS_BYTES, err);
    return err->code;
}

/* If a file of the node hangs, that is not the pod's fault, and the blocked workers must make the node unhealthy. */
static int files_read_of_node(fiber_worker_fn run, const char *path, char **ret_text, struct err *err)
{
    SUBJECT_SCOPE(0);

    err_clear(err);
    return files_read_on_worker(run, (struct file_read){ .path = path }, ret_text, err);
}

int pod_files_read_resolver(struct pod_files *f, const char *path, char **ret_text, struct err *err)
{
    (void)f;
    return files_read_of_node(run_read_resolver, path, ret_text, err);
}

int pod_files_read_hosts(struct pod_files *f, char **ret_text, struct err *err)
{
    (void)f;
    return files_read_of_node(run_read_hosts, "/etc/hosts", ret_text, err);
}

/* ---- rotation of logs ---- */

/* A larger file stays uncompressed if it exceeds the total size too. Its compression would delay the next rotation, so
 * each file would be larger than the one before. */
#define LOG_FLOOD_BYTES ((int64_t)(64 * MIB))

/* A log that has filled faster is not compressed either. That would cost much CPU time for a file that will soon be
 * removed, and a reader that is behind could not continue in it. */
enum { LOG_FLOOD_S = 10 };

struct rotated_logs {
    char *dir, *prefix; /* "0.log." */
    char **paths;       /* oldest first */
};

static void rotated_logs_done(struct rotated_logs *r)
{
    free(r->dir);
    free(r->prefix);
    strv_free(r->paths);
}
DEFINE_CLEANUP_DONE(struct rotated_logs, rotated_logs_done)

static int rotated_logs_add(int dirfd, const char *name, void *user)
{
    struct rotated_logs *r = user;

    (void)dirfd;
    if (str_has_prefix(name, r->prefix))
        strv_pushf(&r->paths, "%s/%s", r->dir, name);
    return 0;
}

static int rotated_logs_list(const char *path, struct rotated_logs *ret, struct err *err)
{
    const char *slash = strrchr(path, '/');

    ret->paths = strv_new();
    if (!slash)
        return err_errno(err, EINVAL, "rotate %s", path);
    ret->dir = xstrndup(path, (size_t)(slash - path));
    ret->prefix = xasprintf("%s.", slash + 1);
    const int r = path_each(ret->dir, rotated_logs_add, ret, err);
    strv_sort(ret->paths); /* The names end with the time of the rotation. */
    return r;
}

static int copy_compressed(int in, const char *path, mode_t mode, struct err *err)
{
    UNINITIALIZED char piece[64 * 1024];
    ssize_t n;
    AUTO(close) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    gzFile out = fd < 0 ? NULL : gzdopen(fd, "wb");

    if (!out)
        return err_errno(err, fd < 0 ? errno : ENOMEM, "open %s", path);
    (void)TAKE_FD(fd); /* gzclose() closes it. */
    while ((n = read(in, piece, sizeof(piece))) > 0)
        if (gzwrite(out, piece, (unsigned)n) != n) {
            n = -1;
            break;
        }
    if (gzclose(out) != Z_OK || n < 0)
        return err_set(err, -EIO, "write %s", path);
    return 0;
}

/* After a failure the file stays as it is, and the next rotation retries. */
static void compress_log(const char *path, int64_t max_bytes, int64_t max_files)
{
    AUTO(free) char *gz = xasprintf("%s.gz", path);
    AUTO(free) char *tmp = xasprintf("%s.tmp", path);
    AUTO(close) int in = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    struct err err = ERR_INIT;
    struct stat st;

    /* A pod that mounts this directory could block the worker with a pipe. */
    if (in < 0 || fstat(in, &st) < 0 || !S_ISREG(st.st_mode))
        return;
    if (st.st_size > LOG_FLOOD_BYTES && st.st_size / max_files / 2 > max_bytes)
        return;
    if (copy_compressed(in, tmp, st.st_mode & 0666, &err) < 0 || rename(tmp, gz) < 0)
        path = tmp;
    (void)unlink(path);
}

static char *rotated_log_path(const char *path, time_t wall_s)
{
    char stamp[32];
    struct tm tm;

    (void)gmtime_r(&wall_s, &tm);
    (void)strftime(stamp, sizeof(stamp), "%Y%m%d-%H%M%S", &tm);
    return xasprintf("%s.%s", path, stamp);
}

/* Names the supervisor's overflow file after its last write. A rotation may have taken the name of that second.
 * Returns whether there was such a file. */
static bool adopt_overflow(const char *path)
{
    AUTO(free) char *overflow = xasprintf("%s" RT_LOG_OVERFLOW_SUFFIX, path);
    struct stat st;

    if (lstat(overflow, &st) < 0)
        return false;
    for (time_t earlier_s = 0; earlier_s < 2; earlier_s++) {
        AUTO(free) char *rotated = rotated_log_path(path, st.st_mtime - earlier_s);

        if (renameat2(AT_FDCWD, overflow, AT_FDCWD, rotated, RENAME_NOREPLACE) == 0)
            return true;
    }
    return false;
}

static int64_t rotated_log_bytes(const char *path)
{
    AUTO(free) char *compressed = xasprintf("%s.gz", path);
    struct stat st;

    if (lstat(path, &st) == 0 || lstat(compressed, &st) == 0)
        return st.st_size;
    return 0;
}

/* Makes room for two files: the log that is about to be renamed, which has log_bytes, and its successor. An
 * overflow file is the first part of that log, so it does not count as another file yet. */
static void rotated_logs_shrink(const struct rotated_logs *r, const struct rt_log_limit *limit, int64_t log_bytes,
                                bool has_overflow, bool compresses)
{
    int64_t free_bytes = rt_log_rotated_bytes(limit) - log_bytes;
    int64_t files = has_overflow ? 1 : 2;

    for (size_t i = strv_len(r->paths); i-- > 0;) {
        const char *path = r->paths[i];
        const bool is_compressed = str_has_suffix(path, ".gz");
        AUTO(free) char *source = xstrndup(path, strlen(path) - (is_compressed ? strlen(".gz") : 0));
        /* An interrupted compression leaves one of these beside its source. */
        const bool is_leftover = str_has_suffix(path, ".tmp") || (is_compressed && strv_has(r->paths, source));

        files += !is_leftover;
        if (is_leftover || files > limit->max_files || free_bytes <= 0) {
            (void)unlink(path);
            continue;
        }
        const bool fits = rotated_log_bytes(source) <= free_bytes;

        if (!is_compressed && (compresses || !fits))
            compress_log(path, limit->max_bytes, limit->max_files);
        free_bytes -= rotated_log_bytes(source);
        if (free_bytes < 0) {
            AUTO(free) char *compressed = xasprintf("%s.gz", source);

            (void)unlink(source);
            (void)unlink(compressed);
        }
    }
}

static bool is_flood(const struct rotated_logs *r, const char *path, time_t now_s)
{
    AUTO(free) char *recent = rotated_log_path(path, now_s - LOG_FLOOD_S);
    const size_t len = strv_len(r->paths);

    return len > 0 && strcmp(r->paths[len - 1], recent) > 0;
}

int log_files_rotate(const char *path, int64_t max_bytes, int64_t max_files, struct err *err)
{
    AUTO(rotated_logs_done) struct rotated_logs earlier = { .dir = NULL };
    const time_t now_s = (time_t)(clock_wall_ns() / NS_PER_S);
    const struct rt_log_limit limit = { .max_bytes = max_bytes, .max_files = max_files };
    struct stat st;

    if (stat(path, &st) < 0)
        return err_errno(err, errno, "rotate %s", path);
    if (st.st_size <= max_bytes)
        return err_set(err, -EAGAIN, "the log is too small to rotate");
    const bool has_overflow = adopt_overflow(path);
    const int r = rotated_logs_list(path, &earlier, err);
    if (r < 0)
        return r;
    AUTO(free) char *rotated = rotated_log_path(path, now_s);
    if (strv_has(earlier.paths, rotated))
        return err_set(err, -EBUSY, "the log has been rotated in this second");
    /* The log can still grow to its full size. */
    const int64_t log_bytes = st.st_size > rt_log_full_bytes(&limit) ? st.st_size : rt_log_full_bytes(&limit);
    rotated_logs_shrink(&earlier, &limit, log_bytes, has_overflow, !is_flood(&earlier, path, now_s));
    effect("rotate log");
    return rename(path, rotated) < 0 ? err_errno(err, errno, "rename %s", path) : 0;
}

int log_files_restore(const char *path, struct err *err)
{
    AUTO(rotated_logs_done) struct rotated_logs rotated = { .dir = NULL };
    int r = path_presence(path, err);

    if (r != PATH_ABSENT)
        return r < 0 ? r : 0;
    r = rotated_logs_list(path, &rotated, err);
    const size_t len = strv_len(rotated.paths);
    if (r < 0 || len == 0 || str_has_suffix(rotated.paths[len - 1], ".gz"))
        return r;
    effect("restore log");
    return rename(rotated.paths[len - 1], path) < 0 ? err_errno(err, errno, "rename %s", rotated.paths[len - 1]) : 0;
}

/* ---- jobs on a log that their caller does not wait for ---- */

struct log_job {
    struct list node; /* in a batch of size checks */
    fiber_worker_fn run;
    const char *path;
    int64_t max_bytes, max_files;
    bool is_small;
    uint64_t subject;
    pod_done_fn done; /* may be NULL */
    void *user;
};

static void log_job_run(void *user)
{
    struct log_job job = *(const struct log_job *)user;
    AUTO(free) char *path = xstrdup(job.path);
    struct err err = ERR_INIT;

    job.path = path;
    const int r = fiber_run_on_worker(WORKER_DISK, job.run, &job, &err);
    if (job.done && !fiber_is_cancelled())
        job.done(job.user, r < 0 ? &err : NULL);
}

static void log_job_start(struct pod_files *f, struct log_job *job)
{
    fiber_spawn(&f->fibers, f->loop, "log files", log_job_run, job);
}

static int run_rotate(void *user, struct err *err)
{
    const struct log_job *job = user;

    return log_files_rotate(job->path, job->max_bytes, job->max_files, err);
}

static int run_restore(void *user, struct err *err)
{
    return log_files_restore(((const struct log_job *)user)->path, err);
}

void pod_files_restore_log(struct pod_files *f, const char *path, pod_done_fn done, void *user)
{
    log_job_start(f, &(struct log_job){ .run = run_restore, .path = path, .done = done, .user = user });
}

/* Nearly all logs are too small to be rotated. One job finds that out for all of them, instead of one job for each. */
struct size_checks { /* It lies in its arena, with its jobs. */
    struct arena *arena;
    struct list jobs;
};

static void size_checks_free(struct size_checks *checks)
{
    arena_unref(checks->arena);
}
DEFINE_CLEANUP(struct size_checks *, size_checks_free)

static int run_size_checks(void *user, struct err *err)
{
    struct size_checks *checks = user;
    struct log_job *job;
    struct stat st;

    (void)err;
    list_each(job, &checks->jobs, struct log_job, node)
        job->is_small = stat(job->path, &st) == 0 && st.st_size <= job->max_bytes;
    return 0;
}

static void rotate_large_logs(void *user)
{
    struct pod_files *f = user;
    AUTO(size_checks_free) struct size_checks *checks = TAKE_PTR(f->checks);
    struct err small = ERR_INIT;
    struct log_job *job;

    if (files_run_on_worker(WORKER_DISK, run_size_checks, checks, NULL) < 0)
        return;

    (void)err_set(&small, -EAGAIN, "the log is too small to rotate");
    list_each(job, &checks->jobs, struct log_job, node) {
        SUBJECT_SCOPE(job->subject);

        if (job->is_small)
            job->done(job->user, &small);
        else
            log_job_start(f, job);
    }
}

static void start_size_checks(struct loop_defer *d)
{
    struct pod_files *f = container_of(d, struct pod_files, start_checks);

    fiber_spawn(&f->fibers, f->loop, "log sizes", rotate_large_logs, f);
}

void pod_files_rotate(struct pod_files *f, const char *path, int64_t max_bytes, int64_t max_files, pod_done_fn done,
                      void *user)
{
    if (!f->checks) {
        struct arena *arena = arena_new(SIZE_MAX);

        f->checks = ARENA_NEW(arena, struct size_checks);
        f->checks->arena = arena;
        list_init(&f->checks->jobs);
        loop_defer_start(&f->start_checks);
    }

    struct log_job *job = ARENA_NEW(f->checks->arena, struct log_job);
    *job = (struct log_job){ .run = run_rotate,
                             .path = arena_strdup(f->checks->arena, path),
                             .max_bytes = max_bytes,
                             .max_files = max_files,
                             .subject = subject_current(),
                             .done = done,
                             .user = user };
    list_push_back(&f->checks->jobs, &job->node);
}

/* ---- logs of runs that are long over ---- */

enum { BLOCK_BYTES = 4096 }; /* the least that a file takes */

struct old_log {
    uint64_t attempt;
    char *name;
    int64_t bytes;
};
struct old_logs {
    uint64_t newest; /* attempt; those after it are not for us */
    struct old_log *items;
    size_t len, cap;
};

static int old_logs_collect(int dirfd, const char *name, void *user)
{
    struct old_logs *logs = user;
    AUTO(free) char *number = xstrndup(name, strcspn(name, "."));
    struct stat st;
    uint64_t attempt;

    if (!str_has_prefix(name + strlen(number), ".log") || str_to_u64(number, logs->newest, &attempt) < 0 ||
        fstatat(dirfd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    int64_t bytes = (int64_t)st.st_blocks * 512;
    logs->items = xgrow(logs->items, &logs->cap, logs->len + 1, sizeof(*logs->items));
    logs->items[logs->len++] = (struct old_log){ attempt, xstrdup(name), bytes > BLOCK_BYTES ? bytes : BLOCK_BYTES };
    return 0;
}

/* The newest run first, and of its files the one that was rotated last. */
static int old_logs_compare(const void *a, const void *b)
{
    const struct old_log *x = a, *y = b;

    return x->attempt != y->attempt ? (x->attempt < y->attempt ? 1 : -1) : strcmp(y->name, x->name);
}

void log_files_prune(const char *path, int64_t max_bytes)
{
    AUTO(free) char *folder = xstrdup(path);
    char *slash = strrchr(folder, '/');
    struct old_logs logs = { .len = 0 };

    if (!slash)
        return;
    *slash = '\0';
    AUTO(free) char *number = xstrndup(slash + 1, strcspn(slash + 1, "."));
    if (str_to_u64(number, UINT32_MAX, &logs.newest) < 0)
        return;
    (void)path_each(folder, old_logs_collect, &logs, NULL);
    if (logs.len)
        qsort(logs.items, logs.len, sizeof(*logs.items), old_logs_compare);
    for (size_t i = 0; i < logs.len; i++) {
        AUTO(free) char *file = xasprintf("%s/%s", folder, logs.items[i].name);
        max_bytes -= logs.items[i].bytes;
        if (max_bytes < 0) {
            effect("remove old log");
            (void)unlink(file);
        }
        free(logs.items[i].name);
    }
    free(logs.items);
}

static int run_prune(void *user, struct err *err)
{
    const struct log_job *job = user;

    (void)err;
    log_files_prune(job->path, job->max_bytes);
    return 0;
}

void pod_files_prune_logs(struct pod_files *f, const char *path, int64_t max_bytes)
{
    log_job_start(f, &(struct log_job){ .run = run_prune, .path = path, .max_bytes = max_bytes });
}

struct pod_files *pod_files_new(struct loop *loop)
{
    struct pod_files *f = NEW(struct pod_files);

    f->loop = loop;
    list_init(&f->link_requests);
    loop_defer_init(&f->start_checks, loop, "log sizes", start_size_checks);
    return f;
}

struct pod_files *pod_files_free(struct pod_files *f)
{
    if (!f)
        return NULL;
    loop_defer_stop(&f->start_checks);
    if (f->checks)
        size_checks_free(f->checks);
    link_requests_drop(f);
    fiber_group_cancel(&f->fibers);
    worker_drain(f->loop);
    map_done(&f->found_uids);
    free(f);
    return NULL;
}
