/* SPDX-License-Identifier: Apache-2.0 */
#include "layer.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "digest.h"
#include "store.h"

#define UNPACK_DEADLINE_MS ((int64_t)3600 * 1000)

#define LAYER_RESULT_FIELDS(F)                               \
    F(value, const char *, diff_id, "diffID", JSON_REQUIRED) \
    F(value, uint64_t, bytes, "bytes", 0)                    \
    F(value, uint64_t, entries, "entries", 0)                \
    F(value, uint64_t, devices_skipped, "devicesSkipped", 0) \
    F(value, uint64_t, xattrs_skipped, "xattrsSkipped", 0)   \
    F(values, const char *, opaque, "opaque", 0)
JSON_STRUCT(layer_result, LAYER_RESULT_FIELDS);
JSON_TYPE(layer_result, LAYER_RESULT_FIELDS);

struct layer_work {
    struct layer *layer;    /* NULL: aborted */
    struct arena *arena;    /* of the texts, and of the result */
    struct layer_opts opts; /* what is needed after the start */
    const char *fs_dir;
    struct proc proc;
    struct worker_job job;
    bool started, publishing, cancelled;
    struct layer_result result;
    int held_fd;
    struct err err;
};

static void layer_destroy(struct layer_work *w)
{
    if (w->started)
        proc_done(&w->proc);
    if (w->held_fd >= 0)
        (void)close(w->held_fd);
    (void)arena_unref(w->arena);
    free(w);
}

static void layer_finish(struct layer_work *w)
{
    struct layer *l = w->layer;
    struct err err = w->err;
    if (err.code || w->opts.final_dir)
        discard_tree(w->opts.loop, w->opts.temp_dir); /* nothing, when it has become the final one */
    l->held_fd = TAKE_FD(w->held_fd);
    l->bytes = (int64_t)w->result.bytes;
    layer_destroy(w);
    l->work = NULL;
    l->on_done(l, err.code ? &err : NULL);
}

/* ---- once unpacked ---- */

/* The path comes from the helper, which has read what a stranger wrote: it is resolved below the
 * layer, and what is no directory (any more) is nothing to mark. */
static int mark_opaque(int fs_fd, const char *escaped, struct err *err)
{
    char path[LIMIT_PATH_BYTES];
    AUTO(close) int fd = -1;
    size_t len = 0;
    for (const char *c = escaped; *c; c++) {
        unsigned value = (unsigned char)*c;
        if (len + 1 >= sizeof(path) || (*c == '%' && (!c[1] || !c[2] || sscanf(c + 1, "%2X", &value) != 1)))
            return err_set(err, -EINVAL, "the unpacker reported a malformed path");
        c += *c == '%' ? 2 : 0;
        path[len++] = (char)value;
    }
    path[len] = '\0';
    int rc = path_open_beneath(fs_fd, str_or(path, "."), O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0, &fd, NULL);
    if (rc == -ENOENT || rc == -ENOTDIR || rc == -ELOOP)
        return 0;
    if (rc < 0)
        return err_set(err, rc, "'%.200s': cannot be opened to be marked opaque", path);
    if (fsetxattr(fd, "trusted.overlay.opaque", "y", 1, 0) < 0)
        return err_errno(err, errno, "'%.200s': marking it opaque (trusted.overlay.opaque) was refused", path);
    return 0;
}

#define ABOUT_ATTRIBUTE "trusted.oarsman.layer" /* "CHAIN BYTES" */
#define RENAME_TRIES    1000                    /* while another process takes an old one away: a millisecond each */

bool layer_is(const char *dir, const char *chain, int64_t *ret_bytes)
{
    char about[DIGEST_TEXT_MAX + 32];
    ssize_t len = getxattr(dir, ABOUT_ATTRIBUTE, about, sizeof(about) - 1);
    /* The first release did not mark its layers. It identified them by the short name alone, and did not size them. */
    if (len < 0 && errno == ENODATA) {
        *ret_bytes = 0;
        return true;
    }
    about[len > 0 ? len : 0] = '\0';
    char *space = strchr(about, ' ');
    if (space)
        *space = '\0';
    return space && str_eq(about, chain) && str_to_i64(space + 1, 0, INT64_MAX, ret_bytes) == 0;
}

int layer_hold(const char *dir, const char *chain, int *ret_fd, struct err *err)
{
    AUTO(free) char *fs = xasprintf("%s/fs", dir);
    AUTO(close) int fd = -1;
    int64_t bytes;
    int rc = file_hold(fs, false, &fd);
    if (rc < 0)
        return err_errno(err, -rc, "lock %s", fs);
    if (!layer_is(dir, chain, &bytes))
        return err_set(err, -EEXIST, "layer %s: another layer has the same short name", chain);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

int layer_put_in_place(const char *temp_dir, const char *final_dir, const char *chain, uint64_t bytes, int *ret_fd,
                       struct err *err)
{
    static const struct timespec pause = { .tv_nsec = 1000000 };
    AUTO(free) char *fs = xasprintf("%s/fs", temp_dir);
    AUTO(close) int fd = -1;
    int rc = file_hold(fs, false, &fd);
    if (rc < 0)
        return err_errno(err, -rc, "lock %s", fs);
    AUTO(free) char *about = xasprintf("%s %llu", chain, (unsigned long long)bytes);
    if (setxattr(temp_dir, ABOUT_ATTRIBUTE, about, strlen(about), 0) < 0)
        return err_errno(err, errno, "marking %s (" ABOUT_ATTRIBUTE ") was refused", temp_dir);
    effect("layer.rename");
    for (int tries = 0; rename(temp_dir, final_dir) < 0; tries++) {
        if ((errno != ENOTEMPTY && errno != EEXIST) || tries == RENAME_TRIES)
            return err_errno(err, errno, "rename %s to %s", temp_dir, final_dir);
        rc = layer_hold(final_dir, chain, ret_fd, err);
        if (rc == 0 || rc == -EEXIST)
            return rc;
        err_clear(err);
        (void)nanosleep(&pause, NULL);
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static void run_publish(struct worker_job *job)
{
    struct layer_work *w = container_of(job, struct layer_work, job);
    AUTO(close) int fs_fd = open(w->fs_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fs_fd < 0 ? err_errno(&w->err, errno, "open %s", w->fs_dir) : 0;
    for (size_t i = 0; rc == 0 && i < w->result.opaque.len; i++)
        rc = mark_opaque(fs_fd, w->result.opaque.items[i], &w->err);
    if (rc < 0 || !w->opts.final_dir)
        return;
    rc = layer_put_in_place(w->opts.temp_dir, w->opts.final_dir, w->opts.chain, w->result.bytes, &w->held_fd, &w->err);
    if (rc < 0)
        return;
    effect("layer.unlink");
    (void)unlink(w->opts.blob_path);
}

static void publish_done(struct worker_job *job)
{
    struct layer_work *w = container_of(job, struct layer_work, job);
    if (w->layer)
        layer_finish(w);
    else
        layer_destroy(w); /* aborted: what was published is swept at the next start */
}

/* ---- the helper ---- */

static int read_result(struct layer_work *w, const struct proc_exit *ended, struct err *err)
{
    const char *said = buf_str(&w->proc.error_out);
    size_t len = strcspn(said, "\n");
    if (ended->timed_out)
        return err_set(err, -ETIMEDOUT, "unpacking took longer than %lld s", (long long)UNPACK_DEADLINE_MS / 1000);
    if (ended->signal)
        return err_set(err, -EIO, "the unpacker was ended by signal %d", ended->signal);
    if (ended->code != 0)
        return err_set(err, strstr(said, "No space left") ? -ENOSPC : -EINVAL, "%.*s", (int)(len ? len : 22),
                       len ? said : "the unpacker has failed");
    struct json_decode_opts opts = { .max_bytes = LIMIT_IMAGE_UNPACK_RESULT_BYTES };
    int rc = json_decode(&layer_result_type, w->proc.out.data ? w->proc.out.data : "", w->proc.out.len, &opts, w->arena,
                         &w->result, err);
    if (rc < 0) {
        (void)err_wrap(err, "the unpacker's answer");
        return rc;
    }
    if (w->opts.diff_id && !str_eq(w->opts.diff_id, w->result.diff_id))
        return err_set(err, -EBADMSG, "wrong diff id: the layer's content is %s, the image configuration says %s",
                       w->result.diff_id, w->opts.diff_id);
    return 0;
}

static void layer_on_exit(struct proc *p, const struct proc_exit *ended)
{
    struct layer_work *w = container_of(p, struct layer_work, proc);
    if (w->cancelled)
        (void)err_set(&w->err, -ECANCELED, "cancelled");
    else if (read_result(w, ended, &w->err) < 0)
        (void)err_wrap(&w->err, "failed to extract layer %s", str_or(w->opts.diff_id, "of an archive"));
    if (w->err.code) {
        layer_finish(w);
        return;
    }
    w->publishing = true;
    worker_submit(w->opts.loop, WORKER_DISK, &w->job, run_publish, publish_done);
}

static int start_helper(struct layer_work *w, const struct layer_opts *opts, struct err *err)
{
    AUTO(close) int fd = open(opts->blob_path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_errno(err, errno, "open %s", opts->blob_path);
    AUTO(strv_free) char **argv = strv_new();
    strv_push(&argv, "oarsman-unpack");
    if (opts->diff_id && str_has_prefix(opts->diff_id, "sha512:")) {
        strv_push(&argv, "--digest");
        strv_push(&argv, "sha512");
    }
    for (size_t i = 0; i < opts->below_len; i++)
        strv_push(&argv, opts->below[i]);
    const struct proc_fd in = { .fd = fd, .child_fd = 0 };
    const struct proc_spec spec = {
        .path = opts->unpack_path,
        .argv = (const char *const *)argv,
        .cwd = w->fs_dir,
        .fds = &in,
        .fds_len = 1,
        .death_signal = SIGKILL,
    };
    const struct proc_opts proc_opts = {
        .deadline_ms = UNPACK_DEADLINE_MS,
        .capture_out = true,
        .capture_error = true,
        .capture_max_bytes = LIMIT_IMAGE_UNPACK_RESULT_BYTES,
    };
    proc_init(&w->proc, opts->loop, "oarsman-unpack", layer_on_exit);
    effect("layer.unpack");
    int rc = proc_start(&w->proc, &spec, &proc_opts, err);
    w->started = rc == 0;
    return rc;
}

int layer_start(struct layer *l, const struct layer_opts *opts, layer_done_fn on_done, struct err *err)
{
    struct layer_work *w = NEW(struct layer_work);
    w->layer = l;
    w->held_fd = -1;
    w->arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    w->opts = (struct layer_opts){
        .loop = opts->loop,
        .blob_path = arena_strdup(w->arena, opts->blob_path),
        .temp_dir = arena_strdup(w->arena, opts->temp_dir),
        .final_dir = arena_strdup(w->arena, opts->final_dir),
        .diff_id = arena_strdup(w->arena, opts->diff_id),
        .chain = arena_strdup(w->arena, opts->chain),
    };
    w->fs_dir = arena_printf(w->arena, "%s/fs", opts->temp_dir);
    *l = (struct layer){ .on_done = on_done, .held_fd = -1 };
    int rc = 0;
    effect("layer.mkdir");
    if (mkdir(opts->temp_dir, 0755) < 0 || mkdir(w->fs_dir, 0755) < 0)
        rc = err_errno(err, errno, "mkdir %s", w->fs_dir);
    if (rc == 0)
        rc = start_helper(w, opts, err);
    if (rc < 0) {
        discard_tree(opts->loop, opts->temp_dir);
        layer_destroy(w);
        return rc;
    }
    l->work = w;
    return 0;
}

void layer_cancel(struct layer *l)
{
    struct layer_work *w = l->work;
    if (!w || w->publishing)
        return;
    w->cancelled = true;
    proc_kill(&w->proc, SIGKILL); /* its end is waited for: only then can the directory go */
}

void layer_abort(struct layer *l)
{
    struct layer_work *w = l->work;
    if (!w)
        return;
    l->work = NULL;
    w->layer = NULL;
    if (w->publishing) {
        worker_drain(w->opts.loop);
        return;
    }
    if (w->started)
        proc_done(&w->proc); /* before its directory goes */
    w->started = false;
    discard_tree(w->opts.loop, w->opts.temp_dir);
    layer_destroy(w);
}
