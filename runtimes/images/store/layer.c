/* SPDX-License-Identifier: Apache-2.0 */
#include "layer.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "layer_watch.h"
#include "store.h"
#include "unpack/budget.h"
#include "unpack/protocol.h"

/* A helper waits for the download and for the lower layers, so the shorter deadline starts when both are complete. */
#define HELPER_DEADLINE_MS ((int64_t)24 * 3600 * 1000)
#define FINISH_DEADLINE_MS ((int64_t)3600 * 1000)

#define LAYER_RESULT_FIELDS(F)                                 \
    F(value, const char *, diff_id, "diffID", JSON_REQUIRED)   \
    F(value, uint64_t, bytes, "bytes", 0)                      \
    F(value, uint64_t, entries, "entries", 0)                  \
    F(value, uint64_t, devices_skipped, "devicesSkipped", 0)   \
    F(value, uint64_t, xattrs_skipped, "xattrsSkipped", 0)     \
    F(value, uint64_t, entries_checksum, "entriesChecksum", 0) \
    F(value, bool, used_isal, "usedISAL", 0)                   \
    F(values, const char *, opaque, "opaque", 0)
JSON_STRUCT(layer_result, LAYER_RESULT_FIELDS);
JSON_TYPE(layer_result, LAYER_RESULT_FIELDS);

enum layer_step {
    STEP_PREPARE,  /* A worker opens the files of the next helper. */
    STEP_UNPACK,   /* oarsman-unpack runs. */
    STEP_METADATA, /* oarsman-erofs runs. */
    STEP_IDLE,     /* No helper runs. The layer waits for layer_verified(), or has failed. */
    STEP_PUBLISH,  /* A worker renames the layer. */
};

struct layer_work {
    struct layer *layer; /* It is NULL after layer_abort(). */
    struct arena *arena; /* It holds the strings and the result. */
    struct layer_opts opts;
    const char *fs_dir;
    enum layer_step step;
    enum layer_step next_helper; /* It follows STEP_PREPARE. */
    bool has_below, verified, retry_with_zlib, is_erofs;
    int in_fd, image_fd, entries_fd;
    int below_fd, helper_below_fd; /* These are the two ends of the socket for the lower layers. */
    struct proc proc;
    struct layer_watch watch;
    struct loop_defer defer;
    struct loop_timer deadline;
    struct worker_job job;
    struct err prepare_err;
    struct layer_result result;
    int64_t stored_bytes;
    int held_fd;
    struct err err; /* Only the first error is kept. */
};

static void layer_close_files(struct layer_work *w)
{
    close_on_worker(w->opts.loop, TAKE_FD(w->image_fd));
    close_on_worker(w->opts.loop, TAKE_FD(w->entries_fd));
}

static void layer_destroy(struct layer_work *w)
{
    layer_close_files(w);
    layer_watch_done(&w->watch);
    cleanup_close(&w->in_fd);
    proc_done(&w->proc);
    loop_defer_stop(&w->defer);
    loop_timer_stop(&w->deadline);
    cleanup_close(&w->below_fd);
    cleanup_close(&w->helper_below_fd);
    cleanup_close(&w->held_fd);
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
    l->bytes = w->stored_bytes;
    l->is_erofs = w->is_erofs;
    l->retry_with_zlib = w->retry_with_zlib;
    layer_destroy(w);
    l->work = NULL;
    l->on_done(l, err.code ? &err : NULL);
}

/* on_done follows when the helper has exited, because only then can its directory be removed. */
static void layer_fail(struct layer_work *w, const struct err *err)
{
    if (w->step == STEP_PUBLISH)
        return;
    if (!w->err.code)
        err_copy(&w->err, err);
    if (w->step == STEP_IDLE)
        loop_defer_start(&w->defer);
    else if (w->step != STEP_PREPARE)
        proc_kill(&w->proc, SIGKILL);
}

/* ---- publishing ---- */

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
        return err_set(err, rc, "'%.200s': cannot open the directory to mark it opaque", path);
    if (fsetxattr(fd, "trusted.overlay.opaque", "y", 1, 0) < 0)
        return err_errno(err, errno, "'%.200s': cannot mark the directory opaque (trusted.overlay.opaque)", path);
    return 0;
}

static int mark_all_opaque(const struct layer_work *w, struct err *err)
{
    AUTO(close) int fs_fd = open(w->fs_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fs_fd < 0 ? err_errno(err, errno, "open %s", w->fs_dir) : 0;
    for (size_t i = 0; rc == 0 && i < w->result.opaque.len; i++)
        rc = mark_opaque(fs_fd, w->result.opaque.items[i], err);
    return rc;
}

/* Without its attribute, the list is only not used. */
static void mark_entries(const struct layer_work *w)
{
    AUTO(free) char *path = xasprintf("%s/" UNPACK_ENTRIES_FILE, w->opts.temp_dir);
    const uint32_t checksum = (uint32_t)w->result.entries_checksum;
    if (checksum)
        (void)setxattr(path, UNPACK_ENTRIES_XATTR, &checksum, sizeof(checksum), 0);
}

static void run_publish(struct worker_job *job)
{
    struct layer_work *w = container_of(job, struct layer_work, job);
    mark_entries(w);
    int rc = w->opts.format == LAYER_FORMAT_EROFS ? 0 : mark_all_opaque(w, &w->err);
    w->stored_bytes = (int64_t)w->result.bytes;
    if (rc < 0 || !w->opts.final_dir)
        return;
    if (layer_publish(w->opts.temp_dir, w->opts.final_dir, w->opts.chain, w->result.bytes, &w->held_fd, &w->err) < 0)
        return;

    AUTO(free) char *fs = xasprintf("%s/fs", w->opts.final_dir);
    w->is_erofs = layer_is_erofs(fs);
    (void)layer_is(w->opts.final_dir, w->opts.chain, &w->stored_bytes);
}

static void publish_done(struct worker_job *job)
{
    struct layer_work *w = container_of(job, struct layer_work, job);
    if (w->layer)
        layer_finish(w);
    else
        layer_destroy(w); /* aborted: what was published is swept at the next start */
}

static void layer_advance(struct loop_defer *d)
{
    struct layer_work *w = container_of(d, struct layer_work, defer);
    if (w->step != STEP_IDLE)
        return;
    if (w->err.code) {
        layer_finish(w);
    } else if (w->verified && w->has_below) {
        w->step = STEP_PUBLISH;
        worker_submit(w->opts.loop, WORKER_DISK, &w->job, run_publish, publish_done);
    }
}

/* ---- the helpers ---- */

char *helper_path(const char *unpack_path, const char *name)
{
    const char *slash = strrchr(unpack_path, '/');
    const int dir_len = slash ? (int)(slash + 1 - unpack_path) : 0;
    return xasprintf("%.*s%s", dir_len, unpack_path, name);
}

/* Each byte in the path of an opaque directory can take three in the result. */
static size_t result_max_bytes(const struct layer_opts *opts)
{
    return 4 * memory_limit(MEMORY_OPAQUE, opts->limits.layer_entries);
}

/* The caller frees the result. */
static char **helper_arguments(const char *program, const struct layer_opts *opts)
{
    const struct rt_image_limits *limits = &opts->limits;
    const struct {
        const char *name;
        uint64_t value;
    } options[] = {
        { "--max-bytes", limits->layer_bytes },
        { "--max-entries", limits->layer_entries },
        { "--min-free", limits->min_free_bytes },
        { "--memory-fd", opts->memory ? UNPACK_MEMORY_FD : 0 },
    };
    char **argv = strv_new();
    strv_push(&argv, program);
    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (!options[i].value)
            continue;
        strv_push(&argv, options[i].name);
        strv_pushf(&argv, "%llu", (unsigned long long)options[i].value);
    }
    return argv;
}

/* The helper gets the descriptors that are open, which are those that it needs. */
static int start_helper(struct layer_work *w, const char *path, char **argv, int below_fd, struct err *err)
{
    const struct proc_fd all[] = {
        { w->in_fd, STDIN_FILENO },
        { below_fd, UNPACK_BELOW_FD },
        { w->image_fd, UNPACK_IMAGE_FD },
        { w->entries_fd, UNPACK_ENTRIES_FD },
        { w->watch.helper_fd, UNPACK_MEMORY_FD },
    };
    struct proc_fd fds[ARRAY_LEN(all)];
    struct proc_spec spec = {
        .path = path,
        .argv = (const char *const *)argv,
        .cwd = w->fs_dir,
        .fds = fds,
        .death_signal = SIGKILL,
    };
    const struct proc_opts opts = {
        .deadline_ms = HELPER_DEADLINE_MS,
        .capture_out = true,
        .capture_error = true,
        .capture_max_bytes = result_max_bytes(&w->opts),
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        if (all[i].fd >= 0)
            fds[spec.fds_len++] = all[i];
    }
    const int rc = proc_start(&w->proc, &spec, &opts, err);
    if (rc == 0)
        layer_watch_start(&w->watch, w->proc.pid, w->in_fd);
    return rc;
}

static int start_unpacker(struct layer_work *w, struct err *err)
{
    bool erofs = w->opts.format == LAYER_FORMAT_EROFS;
    AUTO(strv_free) char **argv = helper_arguments("oarsman-unpack", &w->opts);
    strv_push(&argv, "--digest");
    strv_push(&argv, w->opts.diff_id && str_has_prefix(w->opts.diff_id, "sha512:") ? "sha512" : "sha256");
    strv_push(&argv, "--inflate");
    strv_push(&argv, w->opts.use_zlib ? "zlib" : "isal");
    strv_push(&argv, erofs ? "--format" : "--below");
    strv_push(&argv, erofs ? "erofs" : "socket");
    strv_push(&argv, "--entries");
    strv_push(&argv, "keep");
    if (w->opts.copy_of) {
        strv_push(&argv, "--copy");
        strv_push(&argv, w->opts.copy_of);
    }
    effect("layer.unpack");
    AUTO(close) int below_fd = erofs ? -1 : TAKE_FD(w->helper_below_fd);
    return start_helper(w, w->opts.unpack_path, argv, below_fd, err);
}

static int start_metadata(struct layer_work *w, struct err *err)
{
    AUTO(free) char *program = helper_path(w->opts.unpack_path, "oarsman-erofs");
    AUTO(strv_free) char **argv = helper_arguments("oarsman-erofs", &w->opts);
    AUTO(close) int below_fd = TAKE_FD(w->helper_below_fd);
    effect("layer.metadata");
    return start_helper(w, program, argv, below_fd, err);
}

static int open_in_temp_dir(const struct layer_work *w, const char *name, int flags, int *ret_fd, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", w->opts.temp_dir, name);
    *ret_fd = open(path, flags | O_CLOEXEC, 0600);
    return *ret_fd < 0 ? err_errno(err, errno, "open %s", path) : 0;
}

static int layer_create_files(struct layer_work *w, struct err *err)
{
    effect("layer.mkdir");
    if (mkdir(w->opts.temp_dir, 0755) < 0 || mkdir(w->fs_dir, 0755) < 0)
        return err_errno(err, errno, "mkdir %s", w->fs_dir);
    const int rc = open_in_temp_dir(w, UNPACK_ENTRIES_FILE, O_RDWR | O_CREAT | O_EXCL, &w->entries_fd, err);
    if (rc < 0 || w->opts.format != LAYER_FORMAT_EROFS)
        return rc;
    return open_in_temp_dir(w, LAYER_EROFS_FILE, O_WRONLY | O_CREAT | O_EXCL, &w->image_fd, err);
}

/* The files are opened again, so that no flag or offset that the unpacker has set applies to oarsman-erofs. */
static int layer_reopen_files(struct layer_work *w, struct err *err)
{
    const int rc = open_in_temp_dir(w, LAYER_EROFS_FILE, O_WRONLY, &w->image_fd, err);
    return rc < 0 ? rc : open_in_temp_dir(w, UNPACK_ENTRIES_FILE, O_RDONLY, &w->entries_fd, err);
}

static void run_prepare(struct worker_job *job)
{
    struct layer_work *w = container_of(job, struct layer_work, job);
    if (w->next_helper == STEP_UNPACK)
        (void)layer_create_files(w, &w->prepare_err);
    else
        (void)layer_reopen_files(w, &w->prepare_err);
}

static void layer_set_idle(struct layer_work *w)
{
    w->step = STEP_IDLE;
    cleanup_close(&w->in_fd);
    loop_defer_start(&w->defer);
}

static void layer_wrap_error(struct layer_work *w)
{
    (void)err_wrap(&w->err, "failed to extract layer %s", str_or(w->opts.diff_id, "of an archive"));
}

static int start_next_helper(struct layer_work *w, struct err *err)
{
    if (w->prepare_err.code) {
        err_copy(err, &w->prepare_err);
        return err->code;
    }
    return w->next_helper == STEP_UNPACK ? start_unpacker(w, err) : start_metadata(w, err);
}

static void layer_on_prepared(struct worker_job *job)
{
    struct layer_work *w = container_of(job, struct layer_work, job);
    if (!w->layer) {
        discard_tree(w->opts.loop, w->opts.temp_dir);
        layer_destroy(w);
        return;
    }
    if (!w->err.code && start_next_helper(w, &w->err) < 0)
        layer_wrap_error(w);
    layer_close_files(w);
    if (w->err.code)
        layer_set_idle(w);
    else
        w->step = w->next_helper;
}

static void layer_prepare(struct layer_work *w, enum layer_step helper)
{
    w->step = STEP_PREPARE;
    w->next_helper = helper;
    worker_submit(w->opts.loop, WORKER_DISK, &w->job, run_prepare, layer_on_prepared);
}

static const char *helper_name(const struct layer_work *w)
{
    return w->step == STEP_UNPACK ? "the unpacker" : "oarsman-erofs";
}

static int check_exit(struct layer_work *w, const struct proc_exit *ended, struct err *err)
{
    const char *program = helper_name(w);
    const char *message = buf_str(&w->proc.error_out);
    int len = (int)strcspn(message, "\n");
    bool crashed = ended->signal == SIGSEGV || ended->signal == SIGBUS || ended->signal == SIGABRT ||
                   ended->signal == SIGILL;
    w->retry_with_zlib = w->step == STEP_UNPACK && !w->opts.use_zlib &&
                         (crashed || ended->code == UNPACK_EXIT_TRY_ZLIB);
    if (ended->timed_out)
        return err_set(err, -ETIMEDOUT, "unpacking took longer than %lld s", (long long)HELPER_DEADLINE_MS / 1000);
    if (ended->signal == SIGKILL)
        return err_set(err, -EIO, "%s was killed by signal 9; the node may be short of memory", program);
    if (ended->signal)
        return err_set(err, -EIO, "%s was killed by signal %d", program, ended->signal);
    if (ended->code && !len)
        return err_set(err, -EINVAL, "%s has failed", program);
    if (ended->code)
        return err_set(err, ended->code == UNPACK_EXIT_NO_SPACE ? -ENOSPC : -EINVAL, "%.*s", len, message);
    return 0;
}

static int read_result(struct layer_work *w, struct err *err)
{
    struct json_decode_opts opts = { .max_bytes = result_max_bytes(&w->opts) };
    int rc = json_decode(&layer_result_type, buf_str(&w->proc.out), w->proc.out.len, &opts, w->arena, &w->result, err);
    if (rc < 0)
        return err_wrap(err, "the unpacker's result");
    if (w->opts.copy_of || !w->opts.diff_id || str_eq(w->opts.diff_id, w->result.diff_id))
        return 0;
    w->retry_with_zlib = w->result.used_isal && !w->opts.use_zlib;
    return err_set(err, -EBADMSG, "wrong diff id: the layer's content is %s, the image configuration says %s",
                   w->result.diff_id, w->opts.diff_id);
}

static void layer_on_exit(struct proc *p, const struct proc_exit *ended)
{
    struct layer_work *w = container_of(p, struct layer_work, proc);
    bool metadata_follows = w->step == STEP_UNPACK && w->opts.format == LAYER_FORMAT_EROFS;
    layer_watch_stop(&w->watch);
    cleanup_close(&w->in_fd);
    if (!w->err.code) {
        int rc = check_exit(w, ended, &w->err);
        if (rc == 0 && w->step == STEP_UNPACK)
            rc = read_result(w, &w->err);
        if (rc < 0)
            layer_wrap_error(w);
    }
    if (!w->err.code && metadata_follows)
        layer_prepare(w, STEP_METADATA);
    else
        layer_set_idle(w);
}

static void layer_on_stall(struct layer_watch *watch)
{
    struct layer_work *w = container_of(watch, struct layer_work, watch);
    struct err err = ERR_INIT;
    (void)err_set(&err, -ETIME, "failed to extract layer %s: %s has made no progress within images.progressTimeout",
                  str_or(w->opts.diff_id, "of an archive"), helper_name(w));
    layer_fail(w, &err);
}

static void layer_on_deadline(struct loop_timer *t)
{
    struct err err = ERR_INIT;
    (void)err_set(&err, -ETIMEDOUT, "unpacking took longer than %lld s", (long long)FINISH_DEADLINE_MS / 1000);
    layer_fail(container_of(t, struct layer_work, deadline), &err);
}

/* ---- the interface ---- */

int layer_start(struct layer *l, const struct layer_opts *opts, layer_done_fn on_done, struct err *err)
{
    struct layer_work *w = NEW(struct layer_work);
    int sockets[2] = { -1, -1 };
    const uint64_t timeout_ms = opts->limits.progress_timeout_ms;
    const struct layer_watch_opts watch = {
        .loop = opts->loop,
        .memory = opts->memory,
        .image = opts->image,
        .timeout_ms = timeout_ms ? (int64_t)timeout_ms : LIMIT_IMAGE_PROGRESS_TIMEOUT_MS,
    };
    *w = (struct layer_work){
        .layer = l,
        .arena = arena_new(2 * result_max_bytes(opts)),
        .opts = *opts,
        .in_fd = -1,
        .image_fd = -1,
        .entries_fd = -1,
        .held_fd = -1,
    };
    w->opts.unpack_path = arena_strdup(w->arena, opts->unpack_path);
    w->opts.temp_dir = arena_strdup(w->arena, opts->temp_dir);
    w->opts.final_dir = arena_strdup(w->arena, opts->final_dir);
    w->opts.diff_id = arena_strdup(w->arena, opts->diff_id);
    w->opts.copy_of = arena_strdup(w->arena, opts->copy_of);
    w->opts.chain = arena_strdup(w->arena, opts->chain);
    w->fs_dir = arena_printf(w->arena, "%s/fs", opts->temp_dir);
    proc_init(&w->proc, opts->loop, "oarsman-unpack", layer_on_exit);
    loop_defer_init(&w->defer, opts->loop, "layer", layer_advance);
    loop_timer_init(&w->deadline, opts->loop, "layer", layer_on_deadline);
    *l = (struct layer){ .on_done = on_done, .held_fd = -1 };
    int rc = layer_watch_init(&w->watch, &watch, layer_on_stall, err);
    if (rc == 0 && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) < 0)
        rc = err_errno(err, errno, "socketpair");
    w->below_fd = sockets[0];
    w->helper_below_fd = sockets[1];
    if (rc == 0)
        w->in_fd = fcntl(opts->in_fd, F_DUPFD_CLOEXEC, 3);
    if (rc == 0 && w->in_fd < 0)
        rc = err_errno(err, errno, "duplicate the layer's descriptor");
    if (rc < 0) {
        layer_destroy(w);
        return rc;
    }
    l->work = w;
    layer_prepare(w, STEP_UNPACK);
    return 0;
}

static void layer_on_input_from_owner(struct layer_work *w)
{
    if (w->has_below && w->verified)
        loop_timer_start(&w->deadline, FINISH_DEADLINE_MS);
    loop_defer_start(&w->defer);
}

void layer_set_below(struct layer *l, const int *fds, size_t len)
{
    struct layer_work *w = l->work;
    struct err err = ERR_INIT;
    if (!w || w->has_below)
        return;
    w->has_below = true;
    w->watch.has_below = true;
    /* If the helper has closed the socket, its exit reports the reason. */
    int rc = unpack_send_below(w->below_fd, fds, len);
    if (rc < 0 && rc != -EPIPE && rc != -ECONNRESET) {
        (void)err_errno(&err, -rc, "send the lower layers to the unpacker");
        layer_fail(w, &err);
    }
    cleanup_close(&w->below_fd);
    layer_on_input_from_owner(w);
}

void layer_verified(struct layer *l)
{
    struct layer_work *w = l->work;
    if (!w || w->verified)
        return;
    w->verified = true;
    layer_on_input_from_owner(w);
}

void layer_cancel(struct layer *l)
{
    struct err err = ERR_INIT;
    (void)err_set(&err, -ECANCELED, "cancelled");
    if (l->work)
        layer_fail(l->work, &err);
}

void layer_abort(struct layer *l)
{
    struct layer_work *w = l->work;
    if (!w)
        return;
    l->work = NULL;
    w->layer = NULL;
    if (w->step == STEP_PREPARE || w->step == STEP_PUBLISH) {
        worker_drain(w->opts.loop);
        return;
    }
    proc_done(&w->proc); /* The helper must be gone before its directory is removed. */
    discard_tree(w->opts.loop, w->opts.temp_dir);
    layer_destroy(w);
}
