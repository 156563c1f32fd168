/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backend_private.h"
#include "base/cleanup.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "digest.h"

int application_read(const char *path, const struct rt_container_config *config, struct arena *arena,
                     struct spin_application *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_SPIN_DESCRIPTION_BYTES);
    const char **items = arena_alloc(arena, (config->envs_len + 1) * sizeof(*items));
    const struct rt_strings env = { items, config->envs_len };

    for (size_t i = 0; items && i < config->envs_len; i++)
        items[i] = arena_printf(arena, "%s=%s", config->envs[i].key, config->envs[i].value);
    if (arena_failed(arena))
        return err_set(err, -E2BIG, "the container's configuration is too large");
    if (file_read(AT_FDCWD, path, &text, err) < 0)
        return err->code;
    return spin_read(buf_str(&text), text.len, &env, arena, ret, err);
}

const struct wasm_layer *application_layer(const struct wasm_image *image, const struct spin_content *content)
{
    for (size_t i = 0; content->digest && i < image->layers_len; i++)
        if (str_eq(image->layers[i].digest, content->digest) && image->layers[i].blob_path)
            return &image->layers[i];
    return NULL;
}

/* ---- the files of its components ---- */

/* Spin packs the files of each component into an archive when there would be 500 layers or more. The description does
 * not say which archive is whose: a file is found by its path and its digest. */
#define ARCHIVE_TYPE "application/vnd.wasm.content.bundle.v1.tar+gzip"
enum { UNPACK_MS = 2 * 60 * 1000 };

struct filling {
    const struct wasm_image *image;
    char **archives; /* folders, unpacked */
};

static int unpack_archive(const char *program, const char *blob, const char *dir, struct err *err)
{
    AUTO(buf_done) struct buf said = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    AUTO(close) int fd = open(blob, O_RDONLY | O_CLOEXEC);
    const char *const argv[] = { "oarsman-unpack", NULL };
    const struct proc_fd in = { .fd = fd, .child_fd = 0 };
    const struct proc_spec spec = {
        .path = program, .argv = argv, .cwd = dir, .fds = &in, .fds_len = 1, .death_signal = SIGKILL
    };
    struct proc_exit exit;

    if (fd < 0)
        return err_errno(err, errno, "%s", blob);
    effect("unpack files");
    if (path_mkdirs(dir, 0700, err) < 0 || proc_run(&spec, UNPACK_MS, NULL, &said, &exit, err) < 0)
        return err->code;
    if (exit.timed_out)
        return err_set(err, -ETIMEDOUT, "unpacking took longer than %d s", UNPACK_MS / 1000);
    return exit.code ? err_set(err, -EINVAL, "%.*s", (int)strcspn(buf_str(&said), "\n"), buf_str(&said)) : 0;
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

static int open_content(const struct filling *from, const struct spin_file *f, int *ret_fd, struct err *err)
{
    const struct wasm_layer *layer = application_layer(from->image, &f->content);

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

static int application_file_make(const struct filling *from, const struct spin_file *f, int folder_fd, struct err *err)
{
    AUTO(free) char *path = path_clean(f->path);
    char *name = strrchr(path, '/');
    AUTO(close) int parent_fd = -1;
    AUTO(close) int from_fd = -1;
    AUTO(close) int fd = -1;
    ssize_t n = 1;

    *name++ = '\0';
    if ((!f->content.inline_.data && open_content(from, f, &from_fd, err) < 0) ||
        path_mkdirs_beneath(folder_fd, path[0] ? path : "/", 0755, &parent_fd, err) < 0)
        return err->code;
    fd = openat(parent_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644);
    if (fd >= 0 && from_fd < 0)
        return file_write_all(fd, f->content.inline_.data, f->content.inline_.len, err);
    while (fd >= 0 && n > 0)
        n = sendfile(fd, from_fd, NULL, 1 << 30);
    return fd < 0 || n < 0 ? err_errno(err, errno, "%s", f->path) : 0;
}

int application_files_make(const struct spin_application *app, const struct wasm_image *image, const char *unpack,
                           const char *dir, struct err *err)
{
    AUTO(free) char *unpacked = xasprintf("%s.archives", dir);
    AUTO(strv_free) char **archives = strv_new();

    for (size_t i = 0; i < image->layers_len; i++) {
        const struct wasm_layer *layer = &image->layers[i];

        if (!layer->blob_path || !str_eq(layer->media_type, ARCHIVE_TYPE))
            continue;
        strv_pushf(&archives, "%s/%zu", unpacked, i);
        if (unpack_archive(unpack, layer->blob_path, archives[strv_len(archives) - 1], err) < 0)
            return err_wrap(err, "the archive %s", str_or(layer->digest, "of its files"));
    }
    for (size_t i = 0; i < app->files_len; i++) {
        const struct wasm_part *part = &app->app.parts.items[app->files[i].part];
        AUTO(free) char *folder = xasprintf("%s/%s", dir, part->id);
        AUTO(close) int fd = -1;

        if (path_mkdirs(folder, 0755, err) < 0)
            return err->code;
        fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
            return err_errno(err, errno, "%s", folder);
        if (application_file_make(&(struct filling){ image, archives }, &app->files[i], fd, err) < 0)
            return err_wrap(err, "component %s", part->id);
    }
    return path_remove_tree(unpacked, err);
}
