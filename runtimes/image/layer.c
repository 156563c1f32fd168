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
    struct loop_defer defer;
    char **below; /* NULL until layer_set_below() */
    int in_fd;
    bool started, unpacked, verified, publishing, cancelled;
    struct layer_result result;
    int held_fd;
    struct err err;
};

static void layer_destroy(struct layer_work *w)
{
    if (w->started)
        proc_done(&w->proc);
    loop_defer_stop(&w->defer);
    (void)strv_free(w->below);
    if (w->in_fd >= 0)
        (void)close(w->in_fd);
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

static void run_publish(struct worker_job *job)
{
    struct layer_work *w = container_of(job, struct layer_work, job);
    AUTO(close) int fs_fd = open(w->fs_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fs_fd < 0 ? err_errno(&w->err, errno, "open %s", w->fs_dir) : 0;
    for (size_t i = 0; rc == 0 && i < w->result.opaque.len; i++)
        rc = mark_opaque(fs_fd, w->result.opaque.items[i], &w->err);
    if (rc < 0 || !w->opts.final_dir)
        return;
    (void)layer_put_in_place(w->opts.temp_dir, w->opts.final_dir, w->opts.chain, w->result.bytes, &w->held_fd, &w->err);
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
    w->unpacked = true;
    loop_defer_start(&w->defer);
}

static int start_helper(struct layer_work *w, const struct layer_opts *opts, struct err *err)
{
    AUTO(close) int fd = TAKE_FD(w->in_fd);
    AUTO(strv_free) char **argv = strv_new();
    strv_push(&argv, "oarsman-unpack");
    if (opts->diff_id && str_has_prefix(opts->diff_id, "sha512:")) {
        strv_push(&argv, "--digest");
        strv_push(&argv, "sha512");
    }
    for (char **dir = w->below; *dir; dir++)
        strv_push(&argv, *dir);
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

static void layer_advance(struct loop_defer *d)
{
    struct layer_work *w = container_of(d, struct layer_work, defer);
    if (w->publishing || (w->started && !w->unpacked))
        return;
    if (w->cancelled)
        (void)err_set(&w->err, -ECANCELED, "cancelled");
    else if (!w->started && w->below)
        (void)start_helper(w, &w->opts, &w->err);
    if (w->err.code) {
        layer_finish(w);
    } else if (w->unpacked && w->verified) {
        w->publishing = true;
        worker_submit(w->opts.loop, WORKER_DISK, &w->job, run_publish, publish_done);
    }
}

void layer_set_below(struct layer *l, const char *const *below, size_t below_len)
{
    struct layer_work *w = l->work;
    if (!w || w->below)
        return;
    w->below = strv_new();
    for (size_t i = 0; i < below_len; i++)
        strv_push(&w->below, below[i]);
    loop_defer_start(&w->defer);
}

void layer_verified(struct layer *l)
{
    if (!l->work)
        return;
    l->work->verified = true;
    loop_defer_start(&l->work->defer);
}

int layer_start(struct layer *l, const struct layer_opts *opts, layer_done_fn on_done, struct err *err)
{
    struct layer_work *w = NEW(struct layer_work);
    w->layer = l;
    w->held_fd = -1;
    w->arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    w->opts = (struct layer_opts){
        .loop = opts->loop,
        .unpack_path = arena_strdup(w->arena, opts->unpack_path),
        .temp_dir = arena_strdup(w->arena, opts->temp_dir),
        .final_dir = arena_strdup(w->arena, opts->final_dir),
        .diff_id = arena_strdup(w->arena, opts->diff_id),
        .chain = arena_strdup(w->arena, opts->chain),
    };
    w->fs_dir = arena_printf(w->arena, "%s/fs", opts->temp_dir);
    *l = (struct layer){ .on_done = on_done, .held_fd = -1 };
    loop_defer_init(&w->defer, opts->loop, "layer", layer_advance);
    w->in_fd = fcntl(opts->in_fd, F_DUPFD_CLOEXEC, 3);
    int rc = w->in_fd < 0 || fcntl(w->in_fd, F_SETFL, 0) < 0 ? err_errno(err, errno, "the layer's input") : 0;
    effect("layer.mkdir");
    if (mkdir(opts->temp_dir, 0755) < 0 || mkdir(w->fs_dir, 0755) < 0)
        rc = err_errno(err, errno, "mkdir %s", w->fs_dir);
    if (opts->format != LAYER_FORMAT_DIRECTORY)
        rc = err_set(err, -EOPNOTSUPP, "the unpacker cannot write EROFS");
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
    loop_defer_start(&w->defer);
    if (w->started)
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
