/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "cni.h"

enum { SETTLE_MS = 50, FILES_MAX = 1000 };

/* ---- finding ---- */

enum { RETRY_MS = 1000 };

static int cni_watch_collect(int dirfd, const char *name, void *user)
{
    char ***names = user;
    (void)dirfd;
    if ((str_has_suffix(name, ".conflist") || str_has_suffix(name, ".conf") || str_has_suffix(name, ".json")) &&
        strv_len(*names) < FILES_MAX)
        strv_push(names, name);
    return 0;
}

/* A file that is not one JSON value is an error, because it could otherwise change the list around it. */
static int read_plugin_file(const char *path, struct arena *arena, char ***plugins, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CNI_CONFIG_BYTES);
    struct json_raw plugin;
    if (file_read(AT_FDCWD, path, &text, err) < 0)
        return err->code;
    if (json_decode(&json_raw_type, buf_str(&text), text.len, NULL, arena, &plugin, err) < 0)
        return err_wrap(err, "%s", path);
    strv_push(plugins, str_or(plugin.text, "null"));
    return 0;
}

/* Appends the plugins in the files DIR/NETWORK/NAME.conf to the list, in the order of their names. */
static int add_plugin_files(const char *dir, struct buf *list, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(16 * LIMIT_CNI_CONFIG_BYTES);
    AUTO(strv_free) char **names = strv_new();
    AUTO(strv_free) char **plugins = strv_new();
    AUTO(buf_done) struct buf whole = BUF_INIT(LIMIT_CNI_CONFIG_BYTES);
    const char *network = cni_config_plugin_dir(list, arena);
    if (!network)
        return 0;
    AUTO(free) char *subdir = xasprintf("%s/%s", dir, network);
    if (path_each(subdir, cni_watch_collect, &names, err) < 0 && err->code != -ENOTDIR)
        return err->code;
    err_clear(err);
    strv_sort(names);
    for (char **name = names; *name; name++) {
        AUTO(free) char *path = xasprintf("%s/%s", subdir, *name);
        if (str_has_suffix(*name, ".conf") && read_plugin_file(path, arena, &plugins, err) < 0)
            return err->code;
    }
    if (!*plugins)
        return 0;
    if (cni_config_add_plugins(list, plugins, arena, &whole, err) < 0)
        return err->code;
    buf_clear(list);
    buf_puts(list, buf_str(&whole));
    return 0;
}

static int read_config(const char *dir, const char *path, struct cni_found *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CNI_CONFIG_BYTES);
    struct arena *arena = arena_new(16 * LIMIT_CNI_CONFIG_BYTES);
    struct cni_config *config = ARENA_NEW(arena, struct cni_config);
    int r = file_read(AT_FDCWD, path, &text, err);
    if (r == 0 && str_has_suffix(path, ".conflist"))
        r = add_plugin_files(dir, &text, err);
    if (r == 0)
        r = cni_config_parse(buf_str(&text), text.len, arena, config, err);
    if (r < 0) {
        arena_unref(arena);
        return r;
    }
    ret->arena = arena;
    ret->config = config;
    return 0;
}

void cni_find(const char *dir, struct cni_found *ret)
{
    AUTO(strv_free) char **names = strv_new();
    struct cni_found found = { .config = NULL };
    found.incomplete = errno_is_transient(path_each(dir, cni_watch_collect, &names, NULL));
    if (!*names)
        (void)snprintf(found.message, sizeof(found.message), "no configuration in %s", dir);
    strv_sort(names);
    for (size_t i = 0; i < strv_len(names) && !found.arena && !found.incomplete; i++) {
        AUTO(free) char *path = xasprintf("%s/%s", dir, names[i]);
        struct err err = ERR_INIT;
        if (read_config(dir, path, &found, &err) < 0 && i == 0)
            (void)snprintf(found.message, sizeof(found.message), "%.300s: %.600s", path, err.msg);
        found.incomplete = errno_is_transient(err.code); /* The next file would be another network. */
    }
    *ret = found;
}

/* ---- watching ---- */

static void cni_watch_on_worker(struct worker_job *job)
{
    struct cni_watch *w = container_of(job, struct cni_watch, job);
    cni_find(w->dir, &w->next);
}

static void read_again(struct cni_watch *w);

static void cni_watch_on_read(struct worker_job *job)
{
    struct cni_watch *w = container_of(job, struct cni_watch, job);
    struct cni_found old = w->found;
    bool both = old.arena && w->next.arena, one = old.arena || w->next.arena;
    bool changed = (both ? !str_eq(old.config->text.text, w->next.config->text.text) : one) ||
                   !str_eq(old.message, w->next.message);
    w->reading = false;
    if (w->next.incomplete) { /* The previous configuration stays in use. */
        if (!w->stopped)
            loop_timer_start(&w->settle, RETRY_MS);
        return;
    }
    w->found = w->next;
    arena_unref(old.arena);
    if (w->again && !w->stopped)
        read_again(w);
    if (changed && !w->stopped)
        w->fn(w);
}

static void read_again(struct cni_watch *w)
{
    w->again = w->reading;
    if (w->reading)
        return;
    w->reading = true;
    worker_submit(w->loop, WORKER_DISK, &w->job, cni_watch_on_worker, cni_watch_on_read);
}

static const uint32_t watch_mask = IN_CLOSE_WRITE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_CREATE |
                                   IN_DELETE_SELF | IN_MOVE_SELF | IN_ONLYDIR;

/* A subdirectory can hold plugin files. The call fails for all other entries. */
static int watch_subdir(int dirfd, const char *name, void *user)
{
    const struct cni_watch *w = user;
    AUTO(free) char *path = xasprintf("%s/%s", w->dir, name);
    (void)dirfd;
    (void)inotify_add_watch(w->inotify_fd, path, watch_mask);
    return 0;
}

/* The folder, or its deepest existing parent. */
static int add_watch(struct cni_watch *w, struct err *err)
{
    AUTO(free) char *dir = xstrdup(w->dir);
    (void)path_each(w->dir, watch_subdir, w, NULL);
    for (;;) {
        if (inotify_add_watch(w->inotify_fd, dir, watch_mask) >= 0)
            return 0;
        char *slash = strrchr(dir, '/');
        if ((errno != ENOENT && errno != ENOTDIR) || !slash || str_eq(dir, "/"))
            return err_errno(err, errno, "watch %s", w->dir);
        slash[slash == dir] = '\0';
    }
}

static void on_settled(struct loop_timer *t)
{
    struct cni_watch *w = container_of(t, struct cni_watch, settle);
    (void)add_watch(w, NULL); /* a deeper folder may be there by now */
    read_again(w);
}

static void cni_watch_on_event(struct loop_fd *f, int events)
{
    struct cni_watch *w = container_of(f, struct cni_watch, fd);
    char text[4096] __attribute__((aligned(8)));
    (void)events;
    while (read(w->inotify_fd, text, sizeof(text)) > 0)
        ; /* the folder is read again, whatever has happened */
    (void)add_watch(w, NULL);
    loop_timer_start(&w->settle, SETTLE_MS);
}

int cni_watch_start(struct cni_watch *w, struct loop *loop, const char *dir, cni_watch_fn fn, struct err *err)
{
    *w = (struct cni_watch){ .loop = loop, .fn = fn, .inotify_fd = -1 };
    w->dir = xstrdup(dir);
    loop_fd_init(&w->fd, loop, "cni configuration", cni_watch_on_event);
    loop_timer_init(&w->settle, loop, "cni configuration", on_settled);
    w->inotify_fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (w->inotify_fd < 0)
        return err_errno(err, errno, "inotify");
    int r = add_watch(w, err);
    if (r == 0)
        r = loop_fd_start(&w->fd, w->inotify_fd, LOOP_READ);
    if (r < 0)
        return r;
    cni_find(dir, &w->found); /* after watching: no gap */
    if (w->found.incomplete)
        loop_timer_start(&w->settle, RETRY_MS);
    return 0;
}

void cni_watch_stop(struct cni_watch *w)
{
    if (!w->loop)
        return;
    w->stopped = true;
    loop_fd_stop(&w->fd);
    loop_timer_stop(&w->settle);
    if (w->reading)
        worker_drain(w->loop);
    if (w->inotify_fd >= 0)
        (void)close(w->inotify_fd);
    arena_unref(w->found.arena);
    free(w->dir);
    w->loop = NULL;
}
