/* SPDX-License-Identifier: Apache-2.0 */
#include "unpacker.h"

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
#include "base/fiber_child.h"
#include "base/file.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "discard/discard.h"
#include "layer_watch.h"
#include "unpack/budget.h"
#include "unpack/protocol.h"

/* A helper waits for the download and for the lower layers, so the shorter deadline starts when both are complete. */
#define HELPER_DEADLINE_MS ((int64_t)24 * 3600 * 1000)
#define FINISH_DEADLINE_MS ((int64_t)3600 * 1000)

#define UNPACKER_REPORT_FIELDS(F)                              \
    F(value, const char *, diff_id, "diffID", JSON_REQUIRED)   \
    F(value, uint64_t, bytes, "bytes", 0)                      \
    F(value, uint64_t, entries, "entries", 0)                  \
    F(value, uint64_t, devices_skipped, "devicesSkipped", 0)   \
    F(value, uint64_t, xattrs_skipped, "xattrsSkipped", 0)     \
    F(value, uint64_t, entries_checksum, "entriesChecksum", 0) \
    F(value, bool, used_isal, "usedISAL", 0)                   \
    F(values, const char *, opaque, "opaque", 0)
JSON_STRUCT(unpacker_report, UNPACKER_REPORT_FIELDS);
JSON_TYPE(unpacker_report, UNPACKER_REPORT_FIELDS);

struct unpacker {
    struct loop *loop;
    struct unpacker_opts opts;
    struct arena *arena; /* It holds the strings and the report. */
    const char *fs_dir;
    int in_fd, image_fd, entries_fd;
    int below_fd, helper_below_fd; /* These are the two ends of the socket for the lower layers. */

    struct fiber_child helper;
    const char *helper_name;
    struct layer_watch watch;
    struct unpacker_report report;
    struct unpacker_result result;

    bool has_below, is_verified;
    struct loop_timer deadline;
    struct err interruption;    /* the first reason to end early */
    struct fiber_queue changed; /* for the flags and the interruption */
};

/* ---- interruptions ---- */

static void unpacker_interrupt(struct unpacker *u, const struct err *err)
{
    if (!u->interruption.code)
        u->interruption = *err;
    proc_kill(&u->helper.proc, SIGKILL);
    fiber_queue_wake_all(&u->changed);
}

static int unpacker_check_interrupted(const struct unpacker *u, struct err *err)
{
    if (!u->interruption.code)
        return fiber_check_cancelled(err);
    err_copy(err, &u->interruption);
    return u->interruption.code;
}

static void unpacker_on_stall(struct layer_watch *watch)
{
    struct unpacker *u = container_of(watch, struct unpacker, watch);
    struct err err = ERR_INIT;

    (void)err_set(&err, -ETIME, "failed to extract layer %s: %s has made no progress within images.progressTimeout",
                  str_or(u->opts.diff_id, "of an archive"), u->helper_name);
    unpacker_interrupt(u, &err);
}

static void unpacker_on_deadline(struct loop_timer *t)
{
    struct err err = ERR_INIT;

    (void)err_set(&err, -ETIMEDOUT, "unpacking took longer than %lld s", (long long)FINISH_DEADLINE_MS / 1000);
    unpacker_interrupt(container_of(t, struct unpacker, deadline), &err);
}

/* ---- on a worker ---- */

static int open_in_temp_dir(const struct unpacker *u, const char *name, int flags, int *ret_fd, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", u->opts.temp_dir, name);
    *ret_fd = open(path, flags | O_CLOEXEC, 0600);
    return *ret_fd < 0 ? err_errno(err, errno, "open %s", path) : 0;
}

static int unpacker_create_files(void *user, struct err *err)
{
    struct unpacker *u = user;

    effect("layer.mkdir");
    if (mkdir(u->opts.temp_dir, 0755) < 0 || mkdir(u->fs_dir, 0755) < 0)
        return err_errno(err, errno, "mkdir %s", u->fs_dir);
    const int r = open_in_temp_dir(u, UNPACK_ENTRIES_FILE, O_RDWR | O_CREAT | O_EXCL, &u->entries_fd, err);
    if (r < 0 || u->opts.format != LAYER_FORMAT_EROFS)
        return r;
    return open_in_temp_dir(u, LAYER_EROFS_FILE, O_WRONLY | O_CREAT | O_EXCL, &u->image_fd, err);
}

/* The files are opened again, so that no flag or offset that the unpacker has set applies to oarsman-erofs. */
static int unpacker_reopen_files(void *user, struct err *err)
{
    struct unpacker *u = user;
    const int r = open_in_temp_dir(u, LAYER_EROFS_FILE, O_WRONLY, &u->image_fd, err);

    if (r < 0)
        return r;
    return open_in_temp_dir(u, UNPACK_ENTRIES_FILE, O_RDONLY, &u->entries_fd, err);
}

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

static int mark_all_opaque(const struct unpacker *u, struct err *err)
{
    AUTO(close) int fs_fd = open(u->fs_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fs_fd < 0 ? err_errno(err, errno, "open %s", u->fs_dir) : 0;
    for (size_t i = 0; rc == 0 && i < u->report.opaque.len; i++)
        rc = mark_opaque(fs_fd, u->report.opaque.items[i], err);
    return rc;
}

/* Without its attribute, the list is only not used. */
static void mark_entries(const struct unpacker *u)
{
    AUTO(free) char *path = xasprintf("%s/" UNPACK_ENTRIES_FILE, u->opts.temp_dir);
    const uint32_t checksum = (uint32_t)u->report.entries_checksum;
    if (checksum)
        (void)setxattr(path, UNPACK_ENTRIES_XATTR, &checksum, sizeof(checksum), 0);
}

static int unpacker_publish(void *user, struct err *err)
{
    struct unpacker *u = user;
    const struct unpacker_opts *opts = &u->opts;

    mark_entries(u);
    int r = opts->format == LAYER_FORMAT_EROFS ? 0 : mark_all_opaque(u, err);
    u->result.bytes = (int64_t)u->report.bytes;
    if (r < 0 || !opts->final_dir)
        return r;

    r = layer_publish(opts->temp_dir, opts->final_dir, opts->chain, u->report.bytes, &u->result.held_fd, err);
    if (r < 0)
        return r;

    AUTO(free) char *fs = xasprintf("%s/fs", opts->final_dir);
    u->result.is_erofs = layer_is_erofs(fs);
    (void)layer_is(opts->final_dir, opts->chain, &u->result.bytes);
    return 0;
}

/* ---- the helpers ---- */

char *helper_path(const char *unpack_path, const char *name)
{
    const char *slash = strrchr(unpack_path, '/');
    const int dir_len = slash ? (int)(slash + 1 - unpack_path) : 0;
    return xasprintf("%.*s%s", dir_len, unpack_path, name);
}

/* Each byte in the path of an opaque directory can take three in the result. */
static size_t result_max_bytes(const struct unpacker_opts *opts)
{
    return 4 * memory_limit(MEMORY_OPAQUE, opts->limits.layer_entries);
}

/* The caller frees the result. */
static char **helper_arguments(const char *program, const struct unpacker_opts *opts)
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

static void unpacker_close_files(struct unpacker *u)
{
    close_on_worker(u->loop, TAKE_FD(u->image_fd));
    close_on_worker(u->loop, TAKE_FD(u->entries_fd));
}

/* The helper gets the descriptors that are open, which are those that it needs. */
static int helper_start(struct unpacker *u, const char *path, char **argv, bool gets_below, struct err *err)
{
    AUTO(close) int below_fd = gets_below ? TAKE_FD(u->helper_below_fd) : -1;
    const struct proc_fd all[] = {
        { u->in_fd, STDIN_FILENO },
        { below_fd, UNPACK_BELOW_FD },
        { u->image_fd, UNPACK_IMAGE_FD },
        { u->entries_fd, UNPACK_ENTRIES_FD },
        { u->watch.helper_fd, UNPACK_MEMORY_FD },
    };
    struct proc_fd fds[ARRAY_LEN(all)];
    struct proc_spec spec = {
        .path = path,
        .argv = (const char *const *)argv,
        .cwd = u->fs_dir,
        .fds = fds,
        .death_signal = SIGKILL,
    };
    const struct proc_opts opts = {
        .deadline_ms = HELPER_DEADLINE_MS,
        .capture_out = true,
        .capture_error = true,
        .capture_max_bytes = result_max_bytes(&u->opts),
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        if (all[i].fd >= 0)
            fds[spec.fds_len++] = all[i];
    }
    return fiber_child_start(&u->helper, "oarsman-unpack", &spec, &opts, err);
}

/* Returns only when the helper has exited, because its directory cannot be removed before that. */
static int helper_run(struct unpacker *u, const char *path, char **argv, bool gets_below, struct err *err)
{
    int r = unpacker_check_interrupted(u, err);
    if (r < 0)
        return r;
    r = helper_start(u, path, argv, gets_below, err);
    if (r < 0)
        return r;
    unpacker_close_files(u);

    layer_watch_start(&u->watch, u->helper.proc.pid, u->in_fd);
    if (fiber_child_wait(&u->helper, NULL) < 0) {
        FIBER_UNCANCELLABLE;

        proc_kill(&u->helper.proc, SIGKILL);
        (void)fiber_child_wait(&u->helper, NULL);
    }
    layer_watch_stop(&u->watch);
    cleanup_close(&u->in_fd);
    return unpacker_check_interrupted(u, err);
}

static int helper_check_exit(const struct unpacker *u, struct err *err)
{
    const struct proc_exit *ended = &u->helper.exit;
    const char *message = buf_str(&u->helper.proc.error_out);
    const int len = (int)strcspn(message, "\n");

    if (ended->timed_out)
        return err_set(err, -ETIMEDOUT, "unpacking took longer than %lld s", (long long)HELPER_DEADLINE_MS / 1000);
    if (ended->signal == SIGKILL)
        return err_set(err, -EIO, "%s was killed by signal 9; the node may be short of memory", u->helper_name);
    if (ended->signal)
        return err_set(err, -EIO, "%s was killed by signal %d", u->helper_name, ended->signal);
    if (ended->code && !len)
        return err_set(err, -EINVAL, "%s has failed", u->helper_name);
    if (ended->code)
        return err_set(err, ended->code == UNPACK_EXIT_NO_SPACE ? -ENOSPC : -EINVAL, "%.*s", len, message);
    return 0;
}

static bool exit_may_be_isals_fault(const struct proc_exit *ended)
{
    const int signum = ended->signal;

    if (signum == SIGSEGV || signum == SIGBUS || signum == SIGABRT || signum == SIGILL)
        return true;
    return ended->code == UNPACK_EXIT_TRY_ZLIB;
}

/* ---- the steps ---- */

/* The caller frees the result. */
static char **extract_arguments(const struct unpacker_opts *opts)
{
    const bool is_erofs = opts->format == LAYER_FORMAT_EROFS;
    char **argv = helper_arguments("oarsman-unpack", opts);

    strv_push(&argv, "--digest");
    strv_push(&argv, opts->diff_id && str_has_prefix(opts->diff_id, "sha512:") ? "sha512" : "sha256");
    strv_push(&argv, "--inflate");
    strv_push(&argv, opts->use_zlib ? "zlib" : "isal");
    strv_push(&argv, is_erofs ? "--format" : "--below");
    strv_push(&argv, is_erofs ? "erofs" : "socket");
    strv_push(&argv, "--entries");
    strv_push(&argv, "keep");
    if (opts->copy_of) {
        strv_push(&argv, "--copy");
        strv_push(&argv, opts->copy_of);
    }
    return argv;
}

static int unpacker_read_report(struct unpacker *u, struct err *err)
{
    const struct json_decode_opts opts = { .max_bytes = result_max_bytes(&u->opts) };
    const struct buf *out = &u->helper.proc.out;

    if (json_decode(&unpacker_report_type, buf_str(out), out->len, &opts, u->arena, &u->report, err) < 0)
        return err_wrap(err, "the unpacker's result");
    if (u->opts.copy_of || !u->opts.diff_id || str_eq(u->opts.diff_id, u->report.diff_id))
        return 0;

    u->result.retry_with_zlib = u->report.used_isal && !u->opts.use_zlib;
    return err_set(err, -EBADMSG, "wrong diff id: the layer's content is %s, the image configuration says %s",
                   u->report.diff_id, u->opts.diff_id);
}

static int unpacker_extract(struct unpacker *u, struct err *err)
{
    AUTO(strv_free) char **argv = extract_arguments(&u->opts);

    int r = fiber_run_on_worker(WORKER_DISK, unpacker_create_files, u, err);
    if (r < 0)
        return r;

    effect("layer.unpack");
    u->helper_name = "the unpacker";
    r = helper_run(u, u->opts.unpack_path, argv, u->opts.format != LAYER_FORMAT_EROFS, err);
    if (r < 0)
        return r;

    u->result.retry_with_zlib = !u->opts.use_zlib && exit_may_be_isals_fault(&u->helper.exit);
    r = helper_check_exit(u, err);
    if (r < 0)
        return r;
    return unpacker_read_report(u, err);
}

static int unpacker_write_erofs_metadata(struct unpacker *u, struct err *err)
{
    AUTO(free) char *path = helper_path(u->opts.unpack_path, "oarsman-erofs");
    AUTO(strv_free) char **argv = helper_arguments("oarsman-erofs", &u->opts);

    int r = fiber_run_on_worker(WORKER_DISK, unpacker_reopen_files, u, err);
    if (r < 0)
        return r;

    effect("layer.metadata");
    u->helper_name = "oarsman-erofs";
    r = helper_run(u, path, argv, true, err);
    if (r < 0)
        return r;
    return helper_check_exit(u, err);
}

static int unpacker_wait_until_confirmed(struct unpacker *u, struct err *err)
{
    for (;;) {
        const int r = unpacker_check_interrupted(u, err);

        if (r < 0 || (u->has_below && u->is_verified))
            return r;
        (void)fiber_queue_wait(&u->changed);
    }
}

static int unpacker_create_layer(struct unpacker *u, struct err *err)
{
    int r = unpacker_extract(u, err);
    if (r == 0 && u->opts.format == LAYER_FORMAT_EROFS)
        r = unpacker_write_erofs_metadata(u, err);
    if (unpacker_check_interrupted(u, err) < 0)
        return err->code;
    if (r < 0)
        return err_wrap(err, "failed to extract layer %s", str_or(u->opts.diff_id, "of an archive"));

    r = unpacker_wait_until_confirmed(u, err);
    if (r < 0)
        return r;
    return fiber_run_on_worker(WORKER_DISK, unpacker_publish, u, err);
}

/* ---- the interface ---- */

int unpacker_new(struct loop *loop, const struct unpacker_opts *opts, struct unpacker **ret, struct err *err)
{
    AUTO(unpacker_free) struct unpacker *u = NEW(struct unpacker);
    const uint64_t timeout_ms = opts->limits.progress_timeout_ms;
    const struct layer_watch_opts watch = {
        .loop = loop,
        .memory = opts->memory,
        .image = opts->image,
        .timeout_ms = timeout_ms ? (int64_t)timeout_ms : LIMIT_IMAGE_PROGRESS_TIMEOUT_MS,
    };
    int sockets[2];

    u->loop = loop;
    u->opts = *opts;
    u->arena = arena_new(2 * result_max_bytes(opts));
    u->opts.unpack_path = arena_strdup(u->arena, opts->unpack_path);
    u->opts.temp_dir = arena_strdup(u->arena, opts->temp_dir);
    u->opts.final_dir = arena_strdup(u->arena, opts->final_dir);
    u->opts.diff_id = arena_strdup(u->arena, opts->diff_id);
    u->opts.copy_of = arena_strdup(u->arena, opts->copy_of);
    u->opts.chain = arena_strdup(u->arena, opts->chain);
    u->fs_dir = arena_printf(u->arena, "%s/fs", opts->temp_dir);
    u->in_fd = opts->in_fd;
    u->image_fd = u->entries_fd = u->below_fd = u->helper_below_fd = u->result.held_fd = -1;
    loop_timer_init(&u->deadline, loop, "layer", unpacker_on_deadline);
    fiber_queue_init(&u->changed);

    const int r = layer_watch_init(&u->watch, &watch, unpacker_on_stall, err);
    if (r < 0)
        return r;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) < 0)
        return err_errno(err, errno, "socketpair");
    u->below_fd = sockets[0];
    u->helper_below_fd = sockets[1];

    *ret = TAKE_PTR(u);
    return 0;
}

struct unpacker *unpacker_free(struct unpacker *u)
{
    if (!u)
        return NULL;

    layer_watch_done(&u->watch);
    fiber_child_done(&u->helper);
    loop_timer_stop(&u->deadline);
    cleanup_close(&u->in_fd);
    cleanup_close(&u->below_fd);
    cleanup_close(&u->helper_below_fd);
    (void)arena_unref(u->arena);
    free(u);
    return NULL;
}

int unpacker_run(struct unpacker *u, struct unpacker_result *result, struct err *err)
{
    const int r = unpacker_create_layer(u, err);

    cleanup_close(&u->in_fd);
    unpacker_close_files(u);
    if (r < 0 || u->opts.final_dir)
        discard_tree(u->loop, u->opts.temp_dir); /* It is absent if it has become the final one. */
    *result = u->result;
    return r;
}

static void unpacker_notify(struct unpacker *u)
{
    if (u->has_below && u->is_verified)
        loop_timer_start(&u->deadline, FINISH_DEADLINE_MS);
    fiber_queue_wake_all(&u->changed);
}

void unpacker_set_below(struct unpacker *u, const int *fds, size_t len)
{
    struct err err = ERR_INIT;
    const int r = unpack_send_below(u->below_fd, fds, len);

    if (r < 0 && r != -EPIPE && r != -ECONNRESET) { /* If the helper has closed the socket, its exit has the reason. */
        (void)err_errno(&err, -r, "send the lower layers to the unpacker");
        unpacker_interrupt(u, &err);
    }
    cleanup_close(&u->below_fd);

    u->has_below = true;
    u->watch.has_below = true;
    unpacker_notify(u);
}

void unpacker_set_verified(struct unpacker *u)
{
    u->is_verified = true;
    unpacker_notify(u);
}

void unpacker_cancel(struct unpacker *u)
{
    struct err err = ERR_INIT;

    (void)err_set(&err, -ECANCELED, "cancelled");
    unpacker_interrupt(u, &err);
}
