/* SPDX-License-Identifier: Apache-2.0 */
/* vol_data.c - writes, removes and finds the records of CSI volumes. */
#include "vol_data.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/arena.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "digest.h"

#define DATA_FILE   "vol_data.json"
#define PLUGIN_DIR  "/plugins/kubernetes.io/csi"
#define DEVICES_DIR PLUGIN_DIR "/volumeDevices"
#define POD_MOUNTS  "/volumes/kubernetes.io~csi"
#define POD_DEVICES "/volumeDevices/kubernetes.io~csi"

enum { HASH_CHARS = 64 };

JSON_TYPE(csi_data, CSI_DATA_FIELDS);

const char *csi_hash(struct arena *arena, const char *a, const char *b, const char *c)
{
    const char *text = arena_printf(arena, "%s%s%s", a, b, c);
    char digest[DIGEST_TEXT_MAX];

    digest_of(NULL, text, strlen(text), digest);
    return arena_strdup(arena, digest_hex(digest));
}

static struct csi_record staging_record_in(const char *root, const char *driver, const char *name, struct arena *arena)
{
    struct csi_record r = { .name = arena_strdup(arena, name), .is_block = !driver };

    if (driver) {
        r.dir = arena_printf(arena, "%s" PLUGIN_DIR "/%s/%s", root, driver, name);
        r.path = arena_printf(arena, "%s/globalmount", r.dir);
        return r;
    }
    r.dir = arena_printf(arena, "%s" DEVICES_DIR "/%s/data", root, name);
    r.path = arena_printf(arena, "%s" DEVICES_DIR "/staging/%s", root, name);
    r.empty_dirs[0] = arena_printf(arena, "%s" DEVICES_DIR "/publish/%s", root, name);
    r.empty_dirs[1] = arena_printf(arena, "%s" DEVICES_DIR "/%s/dev", root, name);
    r.empty_dirs[2] = arena_printf(arena, "%s" DEVICES_DIR "/%s", root, name);
    return r;
}

struct csi_record csi_staging_record(const char *root, const struct csi_data *data, bool block, struct arena *arena)
{
    return block ? staging_record_in(root, NULL, data->spec_name, arena)
                 : staging_record_in(root, data->driver, csi_hash(arena, data->volume_handle, "", ""), arena);
}

struct csi_record csi_target_record(const char *root, const char *uid, const char *name, bool block,
                                    struct arena *arena)
{
    struct csi_record r = { .pod_uid = arena_strdup(arena, uid), .name = arena_strdup(arena, name), .is_block = block };

    r.copy = arena_printf(arena, "%s/pods/%s/csi/%s", root, uid, name);
    if (block) {
        r.path = arena_printf(arena, "%s" DEVICES_DIR "/publish/%s/%s", root, name, uid);
        r.link = arena_printf(arena, "%s/pods/%s" POD_DEVICES "/%s", root, uid, name);
    } else {
        r.dir = arena_printf(arena, "%s/pods/%s" POD_MOUNTS "/%s", root, uid, name);
        r.path = arena_printf(arena, "%s/mount", r.dir);
    }
    return r;
}

/* An unchanged file is not written, so a restarted agent can take over its volumes on a full disk. */
static int write_volume_data(const char *path, const struct csi_data *data, int flags, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT, old = BUF_INIT(LIMIT_CSI_DATA_BYTES);

    (void)json_encode(&csi_data_type, data, &text);
    buf_putc(&text, '\n');
    if (file_read(AT_FDCWD, path, &old, NULL) == 0 && old.len == text.len && str_eq(buf_str(&old), buf_str(&text)))
        return 0;
    const int r = path_mkdirs_parent(path, 0750, err);
    return r < 0 ? r : file_write_atomic(AT_FDCWD, path, text.data, text.len, 0644, flags, err);
}

int csi_record_write(const struct csi_record *r, const struct csi_data *data, struct err *err)
{
    AUTO(free) char *file = r->dir ? xasprintf("%s/" DATA_FILE, r->dir) : NULL;

    effect("record csi volume");
    const int written = file ? write_volume_data(file, data, FILE_SYNC, err) : path_mkdirs_parent(r->link, 0750, err);
    if (written < 0)
        return err->code;
    if (r->link) {
        if (symlink(r->path, r->link) < 0 && errno != EEXIST)
            return err_errno(err, errno, "link %s", r->link);
    }
    if (path_mkdirs_parent(r->path, 0750, err) < 0)
        return err->code;
    if (r->copy)
        (void)write_volume_data(r->copy, data, 0, NULL);
    /* The driver creates a target path. An existing staging path is not inspected, because its mount may hang. */
    if (!r->pod_uid) {
        if (mkdir(r->path, 0750) < 0 && errno != EEXIST)
            return err_errno(err, errno, "create directory %s", r->path);
    }
    return 0;
}

int csi_record_remove(const struct csi_record *r, struct err *err)
{
    static const char *const files[] = { DATA_FILE, DATA_FILE ".damaged", "." DATA_FILE ".tmp" };

    effect("forget csi volume");
    /* Both calls fail for a mount point without accessing it, so their success proves that nothing is mounted. */
    if (rmdir(r->path) < 0 && errno != ENOENT) {
        if (errno != ENOTDIR)
            return err_errno(err, errno, "remove %s", r->path);
        if (unlink(r->path) < 0)
            return err_errno(err, errno, "remove %s", r->path);
    }
    if (r->link)
        return path_unlink(r->link, err);
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        AUTO(free) char *file = xasprintf("%s/%s", r->dir, files[i]);
        if (path_unlink(file, err) < 0)
            return err->code;
    }
    if (rmdir(r->dir) < 0 && errno != ENOENT && errno != ENOTEMPTY)
        return err_errno(err, errno, "remove %s", r->dir);
    for (size_t i = 0; i < ARRAY_LEN(r->empty_dirs) && r->empty_dirs[i]; i++)
        (void)rmdir(r->empty_dirs[i]);
    return 0;
}

/* ---- scanning ---- */

/* Each kind of record is found at ROOT/dir/OUTER/subdir/INNER. A block target is also found without its link, because
 * a kubelet creates that after NodePublishVolume, and removes it before NodeUnpublishVolume. */
enum record_kind { STAGING, MOUNT_TARGET, BLOCK_LINK, BLOCK_TARGET, RECORD_KINDS };
static const struct {
    const char *dir, *subdir;
} layouts[] = { { PLUGIN_DIR, "" }, { "/pods", POD_MOUNTS }, { "/pods", POD_DEVICES }, { DEVICES_DIR "/publish", "" } };

struct scan {
    const char *root;
    unsigned flags;
    struct arena *arena;
    struct err *err;
    struct csi_record *first, **end;
    struct csi_data data; /* the contents of the file that was parsed last */
    enum record_kind kind;
    const char *outer;
};

static int parse_volume_data(void *user, const char *text, size_t len, struct err *err)
{
    struct scan *s = user;
    struct csi_data data;
    const int r = json_decode(&csi_data_type, text, len, NULL, s->arena, &data, err);

    if (r < 0)
        return r;
    if (!path_is_name(str_or(data.driver, "")) || str_empty(data.volume_handle))
        return err_set(err, -EINVAL, "the record has no valid driverName and volumeHandle");
    s->data = data;
    return 0;
}

/* An entry without a readable file is listed too, because it may stand for a mounted volume. */
static int scan_path(struct scan *s, struct csi_record r, const char *dir)
{
    const char *const paths[] = { arena_printf(s->arena, "%s/" DATA_FILE, dir), r.copy };

    s->data = (struct csi_data){ .driver = NULL };
    for (size_t i = 0; i < ARRAY_LEN(paths) && paths[i] && !s->data.driver; i++) {
        const struct state_file file = { paths[i], LIMIT_CSI_DATA_BYTES, 0, s->flags, parse_volume_data, s };
        if (errno_is_transient(state_file_load(&file, s->err)))
            return s->err->code;
        err_clear(s->err);
    }
    r.data = s->data;
    r.is_missing = !r.data.driver;
    *s->end = arena_copy(s->arena, &r, sizeof(r));
    s->end = &(*s->end)->next;
    return 0;
}

static int scan_staging(struct scan *s, const char *driver, const char *name)
{
    const bool block = str_eq(driver, "volumeDevices");
    const struct csi_record r = staging_record_in(s->root, block ? NULL : driver, name, s->arena);
    const bool is_ambiguous = block && (str_eq(name, "staging") || str_eq(name, "publish"));

    /* Kubelets before 1.24 used pv/NAME. Any other name belongs to a driver, and may be a mount that hangs. */
    if (!block && !str_eq(driver, "pv") && strspn(name, "0123456789abcdef") != HASH_CHARS)
        return 0;
    const int presence = path_presence(is_ambiguous ? arena_printf(s->arena, "%s/" DATA_FILE, r.dir) : r.dir, s->err);
    if (presence < 0)
        return presence;
    if (presence != PATH_PRESENT)
        return 0;
    return scan_path(s, r, r.dir);
}

static int scan_inner(int dir_fd, const char *inner, void *user)
{
    struct scan *s = user;
    const char *uid = s->kind == BLOCK_TARGET ? inner : s->outer;
    const char *name = s->kind == BLOCK_TARGET ? s->outer : inner;

    (void)dir_fd;
    if (s->kind == STAGING)
        return scan_staging(s, s->outer, inner);
    if (name[0] == '.' || strchr(uid, '.'))
        return 0;
    struct csi_record r = csi_target_record(s->root, uid, name, s->kind != MOUNT_TARGET, s->arena);
    const int presence = path_presence(arena_printf(s->arena, "%s/pods/%s", s->root, uid), s->err);
    if (presence < 0)
        return presence;
    r.is_orphan = presence == PATH_ABSENT;
    return scan_path(s, r, r.dir ? r.dir : staging_record_in(s->root, NULL, name, s->arena).dir);
}

static int scan_outer(int dir_fd, const char *outer, void *user)
{
    struct scan *s = user;
    AUTO(free) char *dir = xasprintf("%s%s/%s%s", s->root, layouts[s->kind].dir, outer, layouts[s->kind].subdir);

    (void)dir_fd;
    s->outer = outer;
    if (path_each(dir, scan_inner, s, s->err) == -ENOTDIR)
        err_clear(s->err);
    return s->err->code;
}

/* The mount table has the real path of the root directory, so only the rest is compared. */
static void scan_mount(const struct mount_entry *m, void *user)
{
    const struct scan *s = user;

    if (!strstr(m->point, "kubernetes.io~csi/") && !strstr(m->point, "kubernetes.io/csi/"))
        return;
    for (struct csi_record *r = s->first; r; r = r->next)
        if (str_has_suffix(m->point, r->path + strlen(s->root)))
            r->source = arena_printf(s->arena, "%s %s", m->device, m->root);
}

int csi_records_scan(const char *root, unsigned flags, struct arena *arena, struct csi_record **ret, struct err *err)
{
    struct scan s = { .root = root, .flags = flags, .arena = arena, .err = err, .end = &s.first };

    for (s.kind = STAGING; s.kind < RECORD_KINDS; s.kind++)
        if (path_each(arena_printf(arena, "%s%s", root, layouts[s.kind].dir), scan_outer, &s, err) < 0)
            return err->code;
    if (s.first) {
        if (mount_table_each(root, scan_mount, &s, err) < 0)
            return err->code;
    }
    *ret = s.first;
    return 0;
}
