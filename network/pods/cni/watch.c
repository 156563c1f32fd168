/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "pods/cni/cni.h"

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
    strv_sort(names);
    if (!*names) {
        (void)snprintf(found.message, sizeof(found.message), "no configuration in %s", dir);
    } else if (!found.incomplete) {
        /* A later file would be another network, perhaps without the policies or the mesh of the first. */
        AUTO(free) char *path = xasprintf("%s/%s", dir, names[0]);
        struct err err = ERR_INIT;

        if (read_config(dir, path, &found, &err) < 0)
            (void)snprintf(found.message, sizeof(found.message), "%.300s: %.600s", path, err.msg);
        found.incomplete = errno_is_transient(err.code);
    }
    *ret = found;
}

struct cni_found cni_found_ref(const struct cni_found *found)
{
    if (found->arena)
        (void)arena_ref(found->arena);
    return *found;
}

void cni_found_done(struct cni_found *found)
{
    found->arena = arena_unref(found->arena);
}

/* ---- watching ---- */

/* A subdirectory can hold plugin files. The call fails for all other entries. */
static int watch_subdir(int dirfd, const char *name, void *user)
{
    struct cni_watch *w = user;
    AUTO(free) char *path = xasprintf("%s/%s", w->dir, name);
    (void)dirfd;
    (void)dir_watch_add(&w->changes, path);
    return 0;
}

/* Watches dir, or its deepest existing parent. The second attempt finds a directory that was created meanwhile. */
static void watch_dir_or_parent(struct cni_watch *w, const char *dir)
{
    AUTO(free) char *copy = xstrdup(dir);
    const char *parent = dirname(copy);
    struct stat st;
    if (dir_watch_add(&w->changes, dir) || str_eq(parent, dir))
        return;
    watch_dir_or_parent(w, parent);
    if (!dir_watch_add(&w->changes, dir) && lstat(dir, &st) == 0 && S_ISLNK(st.st_mode))
        w->behind_dangling_link = true;
}

static void cni_watch_read(struct cni_watch *w, struct cni_found *ret)
{
    w->behind_dangling_link = false;
    watch_dir_or_parent(w, w->dir);
    (void)path_each(w->dir, watch_subdir, w, NULL);
    cni_find(w->dir, ret);
}

static void cni_watch_wait(struct cni_watch *w, const struct cni_found *found)
{
    dir_watch_wait(&w->changes, found->incomplete || w->behind_dangling_link ? RETRY_MS : DIR_WATCH_UNTIL_CHANGE);
}

static void cni_watch_on_worker(struct worker_job *job)
{
    struct cni_watch *w = container_of(job, struct cni_watch, job);
    cni_watch_read(w, &w->next);
}

static void cni_watch_on_read(struct worker_job *job)
{
    struct cni_watch *w = container_of(job, struct cni_watch, job);
    struct cni_found old = w->found;
    bool both = old.arena && w->next.arena, one = old.arena || w->next.arena;
    bool changed = (both ? !str_eq(old.config->text.text, w->next.config->text.text) : one) ||
                   !str_eq(old.message, w->next.message);
    w->reading = false;
    if (!w->stopped)
        cni_watch_wait(w, &w->next);
    if (w->next.incomplete) /* The previous configuration stays in use. */
        return;
    w->found = w->next;
    arena_unref(old.arena);
    if (changed && !w->stopped)
        w->fn(w);
}

static void cni_watch_scan(struct dir_watch *changes)
{
    struct cni_watch *w = container_of(changes, struct cni_watch, changes);
    w->reading = true;
    worker_submit(w->loop, WORKER_DISK, &w->job, cni_watch_on_worker, cni_watch_on_read);
}

static const struct dir_watch_kind cni_directory = {
    .name = "network",
    .events = IN_CLOSE_WRITE | IN_MOVE | IN_DELETE | IN_CREATE | IN_DELETE_SELF | IN_MOVE_SELF | IN_ONLYDIR,
    .settle_ms = SETTLE_MS,
    .scan = cni_watch_scan,
};

void cni_watch_start(struct cni_watch *w, struct loop *loop, const char *dir, cni_watch_fn fn)
{
    *w = (struct cni_watch){ .loop = loop, .dir = xstrdup(dir), .fn = fn };
    dir_watch_init(&w->changes, loop, &cni_directory, w->dir);
    cni_watch_read(w, &w->found);
    cni_watch_wait(w, &w->found);
}

void cni_watch_stop(struct cni_watch *w)
{
    if (!w->loop)
        return;
    w->stopped = true;
    if (w->reading)
        worker_drain(w->loop);
    dir_watch_done(&w->changes);
    arena_unref(w->found.arena);
    free(w->dir);
    w->loop = NULL;
}
