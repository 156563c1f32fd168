/* SPDX-License-Identifier: Apache-2.0 */
/*
 * places.c - where the volumes of drivers are on this node, as kubelets and drivers have it, and what is written down
 * there.
 *
 * Each volume has a file vol_data.json, made before its driver is called and removed after the driver has taken the
 * volume away: beside the folder where it is staged, and once more beside each pod's mount. These files are all that
 * is needed to take volumes away, also for a kubelet that takes this node over, or has left it to us.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "csi_private.h"
#include "digest.h"

#define DATA_FILE "vol_data.json"
#define PLUGIN    "%s/plugins/kubernetes.io/csi"

JSON_TYPE(csi_data, CSI_DATA_FIELDS);

void csi_place_done(struct csi_place *p)
{
    free(p->dir);
    free(p->path);
    free(p->link);
    *p = (struct csi_place){ .dir = NULL };
}

char *csi_hash(const char *text)
{
    char digest[DIGEST_TEXT_MAX];

    digest_of(NULL, text, strlen(text), digest);
    return xstrdup(digest_hex(digest));
}

void csi_place_staging(struct csi_place *ret, const char *root, const struct csi_data *data, bool block)
{
    AUTO(free) char *hash = block ? NULL : csi_hash(data->volume_handle);

    *ret = (struct csi_place){ .staging = true };
    if (block) {
        ret->dir = xasprintf(PLUGIN "/volumeDevices/%s/data", root, data->spec_name);
        ret->path = xasprintf(PLUGIN "/volumeDevices/staging/%s", root, data->spec_name);
    } else {
        ret->dir = xasprintf(PLUGIN "/%s/%s", root, data->driver, hash);
        ret->path = xasprintf("%s/globalmount", ret->dir);
    }
}

void csi_place_publishing(struct csi_place *ret, const char *root, const char *uid, const char *name, bool block)
{
    *ret = (struct csi_place){ .staging = false };
    if (block) {
        ret->path = xasprintf(PLUGIN "/volumeDevices/publish/%s/%s", root, name, uid);
        ret->link = xasprintf("%s/pods/%s/volumeDevices/kubernetes.io~csi/%s", root, uid, name);
    } else {
        ret->dir = xasprintf("%s/pods/%s/volumes/kubernetes.io~csi/%s", root, uid, name);
        ret->path = xasprintf("%s/mount", ret->dir);
    }
}

static int make_csi_parent(const char *path, struct err *err)
{
    AUTO(free) char *parent = xstrndup(path, (size_t)(strrchr(path, '/') - path));

    return path_mkdirs(parent, 0750, err);
}

/* A pod's disk is written down as a link, since its driver makes the file that the link leads to. */
int csi_place_record(const struct csi_place *p, const struct csi_data *data, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    AUTO(free) char *file = p->dir ? xasprintf("%s/" DATA_FILE, p->dir) : NULL;

    effect("record csi volume");
    if (p->link) {
        if (make_csi_parent(p->path, err) < 0 || make_csi_parent(p->link, err) < 0)
            return err->code;
        return symlink(p->path, p->link) < 0 && errno != EEXIST ? err_errno(err, errno, "link %s", p->link) : 0;
    }
    if (path_mkdirs(p->dir, 0750, err) < 0)
        return err->code;
    (void)json_encode(&csi_data_type, data, &text);
    buf_putc(&text, '\n');
    if (file_write_atomic(AT_FDCWD, file, text.data, text.len, 0644, FILE_SYNC, err) < 0)
        return err->code;
    if (!p->staging) /* a driver makes the other one itself */
        return 0;
    if (make_csi_parent(p->path, err) < 0)
        return err->code;
    /* An existing path is not inspected, because the volume may be mounted there and hang. */
    return mkdir(p->path, 0750) < 0 && errno != EEXIST ? err_errno(err, errno, "create directory %s", p->path) : 0;
}

/* Without looking into it: a mount is busy, and may belong to a machine that is away. */
static int remove_if_unmounted(const char *path, struct err *err)
{
    if (rmdir(path) == 0 || errno == ENOENT || (errno == ENOTDIR && unlink(path) == 0))
        return 0;
    return err_errno(err, errno, "remove %s", path);
}

int csi_place_forget(const struct csi_place *p, struct err *err)
{
    AUTO(free) char *file = p->dir ? xasprintf("%s/" DATA_FILE, p->dir) : NULL;

    effect("forget csi volume");
    if (remove_if_unmounted(p->path, err) < 0)
        return err->code;
    if ((p->link && unlink(p->link) < 0 && errno != ENOENT) || (file && unlink(file) < 0 && errno != ENOENT))
        return err_errno(err, errno, "remove %s", p->link ? p->link : file);
    if (p->dir && rmdir(p->dir) == 0 && str_has_suffix(p->dir, "/data")) { /* a disk has one folder more */
        AUTO(free) char *parent = xstrndup(p->dir, (size_t)(strrchr(p->dir, '/') - p->dir));
        (void)rmdir(parent);
    }
    return 0;
}

/* ---- what is there ---- */

struct search {
    struct csi_found_list *ret;
    const char *root, *dir, *uid;
    bool block;
    struct err *err;
};

/* An incomplete list would pass for one without the volume, which is then unstaged while a pod uses it. */
static int search_directory(const char *dir, path_each_fn fn, struct search *s)
{
    const int r = path_each(dir, fn, s, s->err);

    if (r != -ENOTDIR)
        return r;
    err_clear(s->err);
    return 0;
}

struct data_parsing {
    struct arena *arena;
    struct csi_data *data;
};

static int parse_volume_data(void *user, const char *text, size_t len, struct err *err)
{
    const struct data_parsing *parsing = user;

    return json_decode(&csi_data_type, text, len, NULL, parsing->arena, parsing->data, err);
}

/* A damaged file stays in place, and the next setup of its volume rewrites it. A kubelet cannot remove the directory if
 * it has another file. */
static int load_data(const char *dir, struct arena *arena, struct csi_data *ret)
{
    AUTO(free) char *path = xasprintf("%s/" DATA_FILE, dir);
    struct data_parsing parsing = { arena, ret };
    const struct state_file file = { .path = path,
                                     .max_bytes = LIMIT_CSI_DATA_BYTES,
                                     .flags = STATE_FILE_READ_ONLY,
                                     .parse = parse_volume_data,
                                     .user = &parsing };

    return state_file_load(&file, NULL);
}

static int add_found(const struct search *s, const char *name, const char *data_dir)
{
    struct csi_found_list *list = s->ret;
    struct csi_found found = { .uid = arena_strdup(list->arena, s->uid),
                               .name = arena_strdup(list->arena, name),
                               .dir = arena_strdup(list->arena, data_dir),
                               .block = s->block };
    const int r = load_data(data_dir, list->arena, &found.data);

    if (errno_is_transient(r))
        return err_errno(s->err, -r, "read %s/" DATA_FILE, data_dir);
    list->has_damaged |= r == STATE_FILE_DAMAGED;
    if (r != 0 || !found.data.driver || !found.data.volume_handle)
        return 0;
    list->items = xgrow(list->items, &list->cap, list->len + 1, sizeof(*list->items));
    list->items[list->len++] = found;
    return 0;
}

void csi_found_done(struct csi_found_list *l)
{
    arena_unref(l->arena);
    free(l->items);
    *l = (struct csi_found_list){ .len = 0 };
}

static int find_published(int dirfd, const char *name, void *user)
{
    const struct search *s = user;
    AUTO(free)
    char *dir = s->block ? xasprintf(PLUGIN "/volumeDevices/%s/data", s->root, name) : xasprintf("%s/%s", s->dir, name);

    (void)dirfd;
    return add_found(s, name, dir);
}

static int find_of_pod(int dirfd, const char *uid, void *user)
{
    struct search s = *(const struct search *)user;
    AUTO(free) char *files = xasprintf("%s/pods/%s/volumes/kubernetes.io~csi", s.root, uid);
    AUTO(free) char *disks = xasprintf("%s/pods/%s/volumeDevices/kubernetes.io~csi", s.root, uid);

    (void)dirfd;
    s.uid = uid;
    s.dir = files;
    const int r = search_directory(files, find_published, &s);
    s.dir = disks;
    s.block = true;
    return r < 0 ? r : search_directory(disks, find_published, &s);
}

int csi_find_published(const char *root, const char *uid, struct csi_found_list *ret, struct err *err)
{
    struct search s = { .ret = ret, .root = root, .err = err };
    AUTO(free) char *pods = xasprintf("%s/pods", root);

    *ret = (struct csi_found_list){ .arena = arena_new(SIZE_MAX) };
    return uid ? find_of_pod(-1, uid, &s) : search_directory(pods, find_of_pod, &s);
}

static int find_staged(int dirfd, const char *name, void *user)
{
    const struct search *s = user;
    AUTO(free) char *dir = xasprintf("%s/%s%s", s->dir, name, s->block ? "/data" : "");

    (void)dirfd;
    return add_found(s, name, dir);
}

static int find_of_driver(int dirfd, const char *driver, void *user)
{
    struct search s = *(const struct search *)user;
    AUTO(free) char *dir = xasprintf("%s/%s", s.dir, driver);

    (void)dirfd;
    s.dir = dir;
    s.block = str_eq(driver, "volumeDevices");
    return search_directory(dir, find_staged, &s);
}

int csi_find_staged(const char *root, struct csi_found_list *ret, struct err *err)
{
    AUTO(free) char *dir = xasprintf(PLUGIN, root);
    struct search s = { .ret = ret, .root = root, .dir = dir, .err = err };

    *ret = (struct csi_found_list){ .arena = arena_new(SIZE_MAX) };
    return search_directory(dir, find_of_driver, &s);
}
