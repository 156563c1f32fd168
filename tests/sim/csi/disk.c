/* SPDX-License-Identifier: Apache-2.0 */
/* disk.c - a file system in memory, a mount table and child processes. Each call can fail, or be the agent's last. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/isolate.h"
#include "base/mount_table.h"
#include "base/presence.h"
#include "base/str.h"
#include "volume/mount_point.h"
#include "world.h"

enum { FILES_MAX = 256, DATA_BYTES = 400 };

static struct file {
    uint64_t hash, parent_hash;
    bool is_directory, is_synced;
    char path[PATH_BYTES], data[DATA_BYTES];
} files[FILES_MAX];
static size_t files_len;

static struct file *find_file(const char *path, size_t len)
{
    const uint64_t hash = str_hash(path, len);

    for (size_t i = 0; i < files_len; i++)
        if (files[i].hash == hash)
            return &files[i];
    return NULL;
}

static struct file *lookup(const char *path)
{
    return find_file(path, strlen(path));
}

static size_t parent_len(const char *path)
{
    return (size_t)(strrchr(path, '/') - path);
}

static bool has_parent(const char *path)
{
    return parent_len(path) == 0 || find_file(path, parent_len(path));
}

static struct file *add_file(const char *path, bool is_directory)
{
    struct file *f = lookup(path);

    if (f)
        return f;
    if (files_len == FILES_MAX || strlen(path) >= PATH_BYTES)
        abort();
    f = &files[files_len++];
    f->hash = str_hash(path, strlen(path));
    f->parent_hash = str_hash(path, parent_len(path));
    f->is_directory = is_directory;
    f->data[0] = '\0';
    memcpy(f->path, path, strlen(path) + 1);
    return f;
}

static void drop_file(struct file *f)
{
    if (f != &files[--files_len])
        *f = files[files_len];
}

static bool is_mounted(const char *path)
{
    const struct sim_path *at = find_path(path, NULL);

    return at && at->mounts;
}

/* Returns the errno of a call that fails. */
static int draw_disk_error(void)
{
    if (draw_death())
        return EIO;
    if (!draw_fault() || !sim_chance(5))
        return 0;
    counts[COUNT_DISK_ERRORS]++;
    trace("a disk call fails");
    return sim_chance(50) ? EIO : ENOMEM;
}

/* ---- for the model ---- */

void disk_reset(void)
{
    files_len = 0;
}

/* A journal keeps the names, but not the data that was never synced. */
void disk_lose_power(void)
{
    for (size_t i = 0; i < files_len; i++)
        if (!files[i].is_synced)
            files[i].data[0] = '\0';
}

bool disk_has(const char *path)
{
    return lookup(path);
}

bool disk_has_data(const char *path)
{
    const struct file *f = lookup(path);

    return f && f->data[0];
}

static void put_parent(const char *path)
{
    AUTO(free) char *parent = has_parent(path) ? NULL : xstrndup(path, parent_len(path));

    if (parent)
        disk_put_directory(parent);
}

void disk_put_directory(const char *path)
{
    put_parent(path);
    (void)add_file(path, true);
}

void disk_put_file(const char *path, const char *text)
{
    put_parent(path);
    struct file *f = add_file(path, false);
    (void)snprintf(f->data, sizeof(f->data), "%s", text);
    f->is_synced = false;
}

void disk_remove_tree(const char *path)
{
    const size_t len = strlen(path);

    for (size_t i = files_len; i-- > 0;)
        if (strncmp(files[i].path, path, len) == 0 && (files[i].path[len] == '/' || !files[i].path[len]))
            drop_file(&files[i]);
}

const char *disk_pick_record(void)
{
    const char *picked = NULL;

    for (size_t i = 0, seen = 0; i < files_len; i++)
        if (files[i].data[0] && sim_random(++seen) == 0)
            picked = files[i].path;
    return picked;
}

/* A kill can leave the empty directories of a block volume, whose removal is not retried. */
const char *disk_find_leftover(void)
{
    for (size_t i = 0; i < files_len; i++) {
        if (str_has_prefix(files[i].path, ROOT "/pods/" STRAY_POD))
            continue;
        if (!files[i].is_directory || str_has_prefix(files[i].path, ROOT "/pods/") ||
            str_has_prefix(files[i].path, PLUGIN_DIR "/" DRIVER_NAME "/") ||
            str_has_prefix(files[i].path, PLUGIN_DIR "/volumeDevices/staging/"))
            return files[i].path;
    }
    return NULL;
}

/* ---- libc, as redirected by CMakeLists.txt ---- */

int __wrap_rmdir(const char *path);
int __wrap_unlink(const char *path);
int __wrap_remove(const char *path);
int __wrap_symlink(const char *target, const char *path);
int __wrap_rename(const char *from, const char *to);

static int set_errno(int errnum)
{
    errno = errnum;
    return errnum ? -1 : 0;
}

static int create_entry(const char *path, bool is_directory)
{
    int errnum = draw_disk_error();

    if (!errnum)
        errnum = lookup(path) ? EEXIST : has_parent(path) ? 0 : ENOENT;
    if (!errnum)
        (void)add_file(path, is_directory);
    return set_errno(errnum);
}

static int remove_entry(const char *path, bool is_directory)
{
    const int errnum = draw_disk_error();
    struct file *f = lookup(path);

    if (errnum || !f)
        return set_errno(errnum ? errnum : ENOENT);
    if (f->is_directory != is_directory)
        return set_errno(is_directory ? ENOTDIR : EISDIR);
    if (is_mounted(path))
        return set_errno(EBUSY);
    for (size_t i = 0; i < files_len; i++)
        if (files[i].parent_hash == f->hash)
            return set_errno(ENOTEMPTY);
    trace("agent removes %s", path);
    drop_file(f);
    return 0;
}

int sim_mkdir(const char *path, mode_t mode)
{
    (void)mode;
    return create_entry(path, true);
}

int __wrap_symlink(const char *target, const char *path)
{
    (void)target;
    return create_entry(path, false);
}

int __wrap_rmdir(const char *path)
{
    return remove_entry(path, true);
}

int __wrap_unlink(const char *path)
{
    return remove_entry(path, false);
}

int __wrap_remove(const char *path)
{
    return remove_entry(path, false);
}

int __wrap_rename(const char *from, const char *to)
{
    if (remove_entry(from, false) < 0)
        return -1;
    (void)add_file(to, false); /* Only damaged files are renamed, so there is no data to move. */
    return 0;
}

/* ---- base ---- */

bool path_is_name(const char *name)
{
    return !str_empty(name) && !strchr(name, '/');
}

int path_mkdirs(const char *path, mode_t mode, struct err *err)
{
    AUTO(free) char *parent = has_parent(path) ? NULL : xstrndup(path, parent_len(path));
    const int r = parent ? path_mkdirs(parent, mode, err) : 0;

    if (r < 0)
        return r;
    return create_entry(path, true) < 0 && errno != EEXIST ? err_errno(err, errno, "mkdir %s", path) : 0;
}

int path_unlink(const char *path, struct err *err)
{
    return remove_entry(path, false) < 0 && errno != ENOENT ? err_errno(err, errno, "unlink %s", path) : 0;
}

int path_remove_tree(const char *path, struct err *err)
{
    const int errnum = is_mounted(path) ? EBUSY : draw_disk_error();

    if (errnum)
        return err_errno(err, errnum, "remove %s", path);
    if (find_path(path, NULL)->is_active)
        violation("the files in %s are deleted while the volume is staged", path);
    disk_remove_tree(path);
    return 0;
}

int path_presence(const char *path, struct err *err)
{
    const int errnum = draw_disk_error();

    return errnum ? err_errno(err, errnum, "stat %s", path) : lookup(path) ? PATH_PRESENT : PATH_ABSENT;
}

int path_each(const char *path, path_each_fn fn, void *user, struct err *err)
{
    const uint64_t hash = str_hash(path, strlen(path));
    const int errnum = draw_disk_error();
    AUTO(strv_free) char **names = strv_new();
    int r = errnum ? err_errno(err, errnum, "list %s", path) : 0;

    for (size_t i = 0; i < files_len; i++)
        if (files[i].parent_hash == hash)
            strv_push(&names, strrchr(files[i].path, '/') + 1);
    for (char **name = names; *name && r == 0; name++)
        r = fn(-1, *name, user);
    return r;
}

int file_read(int dirfd, const char *path, struct buf *ret, struct err *err)
{
    const int errnum = draw_disk_error();
    const struct file *f = lookup(path);

    (void)dirfd;
    if (errnum || !f)
        return err_errno(err, errnum ? errnum : ENOENT, "read %s", path);
    return buf_receive(ret, f->data, strlen(f->data));
}

int file_write_atomic(int dirfd, const char *path, const void *data, size_t len, mode_t mode, int flags,
                      struct err *err)
{
    AUTO(free) char *temporary = xasprintf("%.*s/.%s.tmp", (int)parent_len(path), path, strrchr(path, '/') + 1);
    AUTO(free) char *text = xstrndup(data, len);

    (void)dirfd, (void)mode;
    if ((create_entry(temporary, false) < 0 && errno != EEXIST) || remove_entry(temporary, false) < 0)
        return err_errno(err, errno, "write %s", path);
    trace("agent writes %s", path);
    disk_put_file(path, text);
    lookup(path)->is_synced = flags & FILE_SYNC;
    return 0;
}

/* ---- mounts ---- */

int mount_table_each(const char *dir, void (*fn)(const struct mount_entry *m, void *user), void *user, struct err *err)
{
    const int errnum = draw_disk_error();

    (void)dir;
    for (const struct sim_volume *v = world.volumes; v < world.volumes + VOLUMES && !errnum; v++)
        for (size_t i = 0; i <= PODS; i++) {
            const struct sim_path *at = i < PODS ? &v->targets[i] : &v->staging;
            if (at->mounts)
                fn(&(struct mount_entry){ .device = "8:1", .root = v->handle, .point = at->path, .type = "ext4" },
                   user);
        }
    return errnum ? err_errno(err, errnum, "read the mount table") : 0;
}

int mount_point_remove(const char *path, struct err *err)
{
    struct sim_volume *v = NULL;
    struct sim_path *at = find_path(path, &v);
    const int errnum = draw_disk_error();

    if (errnum)
        return err_errno(err, errnum, "unmount %s", path);
    trace("agent unmounts %s", path);
    if (!at) /* This is the path of the stray pod. */
        return 0;
    if (at->is_active)
        violation("%s is unmounted without its driver", path);
    if (at == &v->staging && is_published_anywhere(v))
        violation("%s is unmounted while the volume is published", path);
    at->mounts = 0;
    disk_remove_tree(path);
    return 0;
}

struct isolated_child {
    struct loop_timer timer;
    struct isolated *job;
    isolated_run_fn run;
    isolated_done_fn done;
};

static void child_on_due(struct loop_timer *t)
{
    const struct isolated_child child = *container_of(t, struct isolated_child, timer);
    struct err err = ERR_INIT;

    isolated_cancel(child.job);
    if (draw_fault())
        err_set(&err, -ETIMEDOUT, "the file system does not respond");
    else
        (void)child.run(child.job, &err);
    child.done(child.job, &(struct isolated_result){ .err = err.code ? &err : NULL });
}

int isolated_start(struct isolated *job, struct loop *loop, int64_t deadline_ms, isolated_run_fn run,
                   isolated_done_fn done, struct err *err)
{
    if (draw_fault())
        return err_errno(err, ENOMEM, "fork");
    job->child = NEW(struct isolated_child);
    *job->child = (struct isolated_child){ .job = job, .run = run, .done = done };
    loop_timer_init(&job->child->timer, loop, "child", child_on_due);
    loop_timer_start(&job->child->timer, (int64_t)sim_random(draw_fault() ? (uint64_t)deadline_ms : 10));
    return 0;
}

void isolated_cancel(struct isolated *job)
{
    if (job->child)
        loop_timer_stop(&job->child->timer);
    free(TAKE_PTR(job->child));
}

int isolated_check_path(struct loop *loop, const char *path, struct err *err)
{
    (void)loop;
    return draw_fault() ? err_set(err, -ETIMEDOUT, "an earlier child is stuck on %s", path) : 0;
}
