/* SPDX-License-Identifier: Apache-2.0 */
#include "logs/deleted_logs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/disk_use.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/now.h"
#include "base/presence.h"
#include "base/str.h"
#include "log_reader.h"

void deleted_pods_done(struct deleted_pods *pods)
{
    for (size_t i = 0; i < pods->len; i++) {
        free(pods->items[i].path);
        free(pods->items[i].namespace_);
        free(pods->items[i].name);
    }
    free(pods->items);
}

int deleted_logs_add(const char *logs_dir, const char *pod_dir, int64_t now_wall_ns, struct err *err)
{
    const struct timespec times[] = { { .tv_nsec = UTIME_OMIT },
                                      { .tv_sec = now_wall_ns / NS_PER_S, .tv_nsec = now_wall_ns % NS_PER_S } };
    AUTO(free) char *target = xasprintf("%s/" DELETED_LOGS_DIR "%s", logs_dir, strrchr(pod_dir, '/'));

    effect("retain logs");
    if (utimensat(AT_FDCWD, pod_dir, times, AT_SYMLINK_NOFOLLOW) < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "set the time of %s", pod_dir);
    /* The target can exist, because a static pod has the same UID each time. */
    if (path_mkdirs_parent(target, 0700, err) < 0)
        return err->code;
    if (path_remove_tree(target, err) < 0)
        return err->code;
    return rename(pod_dir, target) < 0 ? err_errno(err, errno, "rename %s to %s", pod_dir, target) : 0;
}

/* ---- listing ---- */

struct deleted_listing {
    const char *dir;
    const char *suffix; /* leads from an entry to the file that has the time of the deletion */
    struct deleted_pods *pods;
    struct err *err;
};

static int list_deleted_pod(int dir_fd, const char *name, void *user)
{
    const struct deleted_listing *listing = user;
    struct deleted_pods *pods = listing->pods;
    AUTO(strv_free) char **parts = strv_split(name, '_');
    AUTO(free) char *dated = xasprintf("%s%s", name, listing->suffix);
    struct stat st;

    if (strv_len(parts) < 3)
        return 0;
    if (fstatat(dir_fd, dated, &st, AT_SYMLINK_NOFOLLOW) < 0) {
        if (errno == ENOENT || errno == ENOTDIR)
            return 0;
        return err_errno(listing->err, errno, "stat %s/%s", listing->dir, dated);
    }
    if (!*listing->suffix && !S_ISDIR(st.st_mode))
        return 0;
    pods->items = xgrow(pods->items, &pods->cap, pods->len + 1, sizeof(*pods->items));
    pods->items[pods->len++] = (struct deleted_pod){
        .path = xasprintf("%s/%s", listing->dir, name),
        .namespace_ = xstrdup(parts[0]),
        .name = xstrdup(parts[1]),
        .deleted_wall_ns = ns_from_seconds(st.st_mtim.tv_sec, st.st_mtim.tv_nsec),
    };
    return 0;
}

static int compare_deletion_times(const void *a, const void *b)
{
    const struct deleted_pod *x = a, *y = b;

    return (x->deleted_wall_ns < y->deleted_wall_ns) - (x->deleted_wall_ns > y->deleted_wall_ns);
}

static int list_deleted_pods(const char *dir, const char *suffix, struct deleted_pods *pods, struct err *err)
{
    const int r = path_each(dir, list_deleted_pod, &(struct deleted_listing){ dir, suffix, pods, err }, err);

    if (pods->len)
        qsort(pods->items, pods->len, sizeof(*pods->items), compare_deletion_times);
    return r;
}

int deleted_logs_list(const char *logs_dir, struct deleted_pods *pods, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/" DELETED_LOGS_DIR, logs_dir);

    return list_deleted_pods(dir, "", pods, err);
}

int deleted_logs_list_marked(const char *logs_dir, struct deleted_pods *pods, struct err *err)
{
    return list_deleted_pods(logs_dir, "/" DELETED_LOGS_MARKER, pods, err);
}

/* ---- pruning ---- */

int64_t deleted_logs_grace_left_ms(int64_t period_ms, int64_t deleted_wall_ns, int64_t now_wall_ns)
{
    const int64_t age_ms = elapsed_ns_between(deleted_wall_ns, now_wall_ns) / NS_PER_MS;

    if (age_ms < 0)
        return period_ms;
    return age_ms < period_ms ? period_ms - age_ms : 0;
}

int64_t deleted_logs_expire(struct deleted_pods *pods, const struct deleted_logs_limits *limits, int64_t now_wall_ns)
{
    int64_t free_bytes = limits->max_bytes, next_ms = 0;
    size_t count = 0;

    for (size_t i = 0; i < pods->len; i++) {
        struct deleted_pod *pod = &pods->items[i];
        const int64_t age_ms = elapsed_ns_between(pod->deleted_wall_ns, now_wall_ns) / NS_PER_MS;

        /* A time far in the future comes from a wrong clock. A pod that can never fit must not displace the others. */
        pod->is_expired = llabs(age_ms) >= limits->max_age_ms || pod->bytes > limits->max_bytes;
        if (pod->is_expired)
            continue;
        free_bytes -= pod->bytes;
        pod->is_expired = free_bytes < 0 || ++count > DELETED_PODS_MAX;
        if (!pod->is_expired)
            next_ms = limits->max_age_ms - age_ms;
    }
    return next_ms;
}

/* A removal changes the directory's time. If it is interrupted, the remaining files must not count as new. */
static int remove_deleted_pod(const struct deleted_pod *pod, const char *trash, struct err *err)
{
    effect("remove retained logs");
    return path_remove_tree(rename(pod->path, trash) == 0 ? trash : pod->path, err);
}

int64_t deleted_logs_prune(const char *logs_dir, const struct deleted_logs_limits *limits, int64_t now_wall_ns,
                           struct err *err)
{
    AUTO(deleted_pods_done) struct deleted_pods pods = { .len = 0 };
    AUTO(free) char *trash = xasprintf("%s/" DELETED_LOGS_DIR "/.trash", logs_dir);
    bool failed = path_remove_tree(trash, err) < 0; /* One error does not keep the other logs from expiring. */
    int64_t files;

    if (deleted_logs_list(logs_dir, &pods, err) < 0)
        failed = true;
    for (size_t i = 0; i < pods.len; i++)
        if (path_measure(pods.items[i].path, &pods.items[i].bytes, &files, err) < 0)
            failed = true;
    const int64_t next_ms = deleted_logs_expire(&pods, limits, now_wall_ns);

    for (size_t i = 0; i < pods.len; i++) {
        if (!pods.items[i].is_expired)
            continue;
        if (remove_deleted_pod(&pods.items[i], trash, err) < 0)
            failed = true;
    }
    return failed ? err->code : next_ms;
}

/* ---- reading ---- */

static int list_logged_container(int dir_fd, const char *name, void *user)
{
    (void)dir_fd;
    if (!str_eq(name, DELETED_LOGS_MARKER))
        strv_push(user, name);
    return 0;
}

char *deleted_logs_containers(const struct deleted_pod *pod, struct err *err)
{
    AUTO(strv_free) char **names = strv_new();
    AUTO(buf_done) struct buf text = BUF_TEXT;

    if (path_each(pod->path, list_logged_container, &names, err) < 0)
        return NULL;
    strv_sort(names);
    for (size_t i = 0; names[i]; i++)
        buf_printf(&text, "%s%s", i ? "," : "", names[i]);
    return xstrdup(buf_str(&text));
}

static int find_last_attempt(int dir_fd, const char *name, void *user)
{
    AUTO(free) char *number = xstrndup(name, strcspn(name, "."));
    int64_t *last = user, attempt;

    (void)dir_fd;
    if (str_eq(name + strlen(number), ".log") && str_to_i64(number, 0, UINT32_MAX, &attempt) == 0 && attempt > *last)
        *last = attempt;
    return 0;
}

static int print_log_file(const char *path, const struct log_options *options, int fd, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(4 * MIB);
    struct log_reader reader;

    log_reader_init(&reader, path, options);
    int r = log_reader_open(&reader, err);

    while (r == 0) {
        r = log_reader_read(&reader, false, false, &text, 64 * KIB);
        if (r < 0)
            (void)err_errno(err, -r, "read %s", path);
        else if (file_write_all(fd, buf_str(&text), text.len, err) < 0)
            r = err->code;
        buf_consume(&text, text.len);
    }
    log_reader_done(&reader);
    return r < 0 ? r : 0;
}

int deleted_logs_print(const struct deleted_pod *pod, const char *container, const struct log_options *options, int fd,
                       struct err *err)
{
    AUTO(free) char *all = deleted_logs_containers(pod, err);
    int64_t last = -1;

    if (!all)
        return err->code;
    AUTO(strv_free) char **names = strv_split(all, ',');

    container = str_or(container, all);
    if (!strv_has(names, container))
        return err_set(err, -ENOENT, "choose a container of the deleted pod \"%s\" with -c: %s", pod->name,
                       str_or(all, "none has a log"));
    AUTO(free) char *dir = xasprintf("%s/%s", pod->path, container);

    if (path_each(dir, find_last_attempt, &last, err) < 0)
        return err->code;
    AUTO(free) char *path = xasprintf("%s/%lld.log", dir, (long long)(last - options->previous));

    if (path_presence(path, NULL) == PATH_ABSENT)
        return err_set(err, -ENOENT, "container \"%s\" of the deleted pod \"%s\" has no log of that run", container,
                       pod->name);
    return print_log_file(path, options, fd, err);
}
