/* SPDX-License-Identifier: Apache-2.0 */
/* files.c - copies the files of each Spin component into a directory of its own. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backend_private.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"

/* Spin packs the files of each component into an archive when there would be 500 layers or more. The description
 * does not map archives to components, so a file is found by its path and its digest. */
#define ARCHIVE_TYPE "application/vnd.wasm.content.bundle.v1.tar+gzip"
enum { UNPACK_MS = 2 * 60 * 1000 };

struct copier {
    const struct files_input *in;
    char **archives; /* the directories that they are unpacked in */
    int64_t deadline_boot_ms;
    size_t part;           /* the current component */
    int dir_fd;            /* the current component's directory */
    uint64_t files, bytes; /* the totals of all components so far */
};

static int unpack_archive(const char *program, const char *blob, const char *dir, struct err *err)
{
    AUTO(close) int fd = open(blob, O_RDONLY | O_CLOEXEC);
    const char *const argv[] = { program, NULL };

    if (fd < 0)
        return err_errno(err, errno, "%s", blob);
    effect("unpack files");
    if (path_mkdirs(dir, 0700, err) < 0)
        return err->code;
    return filter_run(&(struct filter){ .argv = argv, .cwd = dir, .deadline_ms = UNPACK_MS }, fd, NULL, err);
}

static bool file_has_digest(int fd, const char *digest)
{
    AUTO(digest_free) struct digest_state *hash = digest_new(digest);
    char chunk[16 * KIB], got[DIGEST_TEXT_MAX];
    struct stat st;
    off_t at = 0;

    if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        return false;
    for (ssize_t n; (n = pread(fd, chunk, sizeof(chunk), at)) > 0; at += n)
        digest_add(hash, chunk, (size_t)n);
    digest_text(hash, got);
    return str_eq(got, digest);
}

static int open_content(const struct copier *from, const struct spin_file *f, int *ret_fd, struct err *err)
{
    const struct wasm_layer *layer = application_layer(from->in->image, f->content.digest);

    if (f->content.path)
        return path_open_beneath(from->in->root_fd, f->content.path, O_RDONLY, 0, ret_fd, err);
    if (layer) {
        *ret_fd = open(layer->blob_path, O_RDONLY | O_CLOEXEC);
        return *ret_fd < 0 ? err_errno(err, errno, "%s", layer->blob_path) : 0;
    }
    for (char **archive = from->archives; *archive && digest_check(f->content.digest, NULL) == 0; archive++) {
        AUTO(close) int dir_fd = open(*archive, O_PATH | O_DIRECTORY | O_CLOEXEC);
        AUTO(close) int fd = -1;

        if (path_open_beneath(dir_fd, f->path, O_RDONLY | O_NONBLOCK, 0, &fd, NULL) == 0 &&
            file_has_digest(fd, f->content.digest)) {
            *ret_fd = TAKE_FD(fd);
            return 0;
        }
    }
    return err_set(err, -EINVAL, "file \"%s\" is in none of the image's layers", f->path);
}

static int copier_fill_file(struct copier *c, const struct spin_file *f, int fd, struct err *err)
{
    AUTO(close) int from_fd = -1;
    struct stat st;
    ssize_t n = 1;

    if (f->content.inline_.data)
        return file_write_all(fd, f->content.inline_.data, f->content.inline_.len, err);
    if (open_content(c, f, &from_fd, err) < 0)
        return err->code;
    if (fstat(from_fd, &st) < 0)
        return err_errno(err, errno, "%s", f->path);
    c->bytes += (uint64_t)st.st_size;
    if (c->bytes > LIMIT_SPIN_FILES_BYTES)
        return err_set(err, -E2BIG, "the application's files are larger than %llu GiB", LIMIT_SPIN_FILES_BYTES / GIB);
    while (n > 0)
        n = sendfile(fd, from_fd, NULL, 1 << 30);
    return n < 0 ? err_errno(err, errno, "%s", f->path) : 0;
}

static int check_not_hidden(const struct copier *c, const char *path, struct err *err)
{
    for (size_t i = 0; i < c->in->placements->len; i++) {
        const struct placement *p = &c->in->placements->items[i];

        if (!p->granted && p->part == c->part && path_is_within(path, p->path))
            return err_set(err, -EOPNOTSUPP, "the volume at %s would hide %s: give them separate destinations",
                           c->in->volumes.items[p->volume], path);
    }
    return 0;
}

static int create_entry(void *user, const struct spin_file *f, struct err *err)
{
    struct copier *c = user;
    AUTO(free) char *path = path_clean(f->path);
    char *name = strrchr(path, '/');
    AUTO(close) int parent_fd = -1;
    AUTO(close) int fd = -1;

    c->files++;
    if (c->files > LIMIT_SPIN_FILES)
        return err_set(err, -E2BIG, "the application has more than %d files", LIMIT_SPIN_FILES);
    if (!f->content.inline_.data && !f->content.digest && !f->content.path)
        return path_mkdirs_beneath(c->dir_fd, path, 0755, NULL, err);
    if (check_not_hidden(c, path, err) < 0)
        return err->code;
    *name++ = '\0';
    if (path_mkdirs_beneath(c->dir_fd, str_or(path, "/"), 0755, &parent_fd, err) < 0)
        return err->code;
    fd = openat(parent_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644);
    return fd < 0 ? err_errno(err, errno, "%s", f->path) : copier_fill_file(c, f, fd, err);
}

static int copy_component(struct copier *c, const struct spin_assets *assets, const char *dir, struct err *err)
{
    const struct search_input search = {
        .root_fd = c->in->root_fd,
        .volumes = c->in->volumes,
        .excludes = assets->excludes,
        .deadline_boot_ms = c->deadline_boot_ms,
        .found = create_entry,
        .user = c,
    };
    AUTO(close) int fd = -1;

    if (path_mkdirs(dir, 0755, err) < 0)
        return err->code;
    fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "%s", dir);
    c->dir_fd = fd;
    for (size_t i = 0; i < assets->files_len; i++)
        if (create_entry(c, &assets->files[i], err) < 0)
            return err->code;
    for (size_t i = 0; i < assets->mounts_len; i++)
        if (search_mount(&search, &assets->mounts[i], err) < 0)
            return err_wrap(err, "files \"%s\"", assets->mounts[i].source);
    return 0;
}

int application_files_create(const struct spin_application *app, const struct files_input *in, const char *dir,
                             struct err *err)
{
    const struct wasm_image *image = in->image;
    struct copier copier = { .in = in, .deadline_boot_ms = clock_boot_ms() + LIMIT_SPIN_SEARCH_MS };
    AUTO(free) char *unpacked = xasprintf("%s.archives", dir);
    AUTO(strv_free) char **archives = strv_new();

    if (path_mkdirs(dir, 0755, err) < 0)
        return err->code;
    for (size_t i = 0; i < image->layers_len; i++) {
        const struct wasm_layer *layer = &image->layers[i];

        if (!layer->blob_path || !str_eq(layer->media_type, ARCHIVE_TYPE))
            continue;
        strv_pushf(&archives, "%s/%zu", unpacked, i);
        if (unpack_archive(in->unpack, layer->blob_path, archives[strv_len(archives) - 1], err) < 0)
            return err_wrap(err, "the archive %s", str_or(layer->digest, "of its files"));
    }
    copier.archives = archives;
    for (size_t i = 0; i < app->app.parts.len; i++) {
        AUTO(free) char *own_dir = xasprintf("%s/%s", dir, app->parts[i].id);

        copier.part = i;
        if (app->parts[i].has_files) {
            if (copy_component(&copier, &app->assets[i], own_dir, err) < 0)
                return err_wrap(err, "component %s", app->parts[i].id);
        }
    }
    return path_remove_tree(unpacked, err);
}
