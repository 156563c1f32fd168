/* SPDX-License-Identifier: Apache-2.0 */
/*
 * registry.c - an instance's file holds the kind and the ID of its process, and then the agent's flags, one per line:
 *
 *   play 4711
 *   --run-dir=/run/oarsman-play
 *
 * It is written in place, with one call: a rename would lose the lock.
 */
#include "instance/registry.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "config/image_flags.h"
#include "instance/layout.h"

#define GUEST_RUN_DIR      "/run/oarsman-play"
#define REGISTRATION_BYTES (64 * KIB)

/* A child between fork and exec holds its parent's lock for a moment longer than the parent lives. */
enum { TRIES = 100, TRY_US = 10000, GUESTS_MAX = 1000 };

/* The settings that are needed to find and remove an instance's resources. */
static const struct {
    const char *flag;
    size_t offset;
    bool list;
} stored_settings[] = {
    { "run-dir", offsetof(struct config, run_dir), false },
    { "state-dir", offsetof(struct config, state_dir), false },
    { "root-dir", offsetof(struct config, root_dir), false },
    { "cert-dir", offsetof(struct config, cert_dir), false },
    { "pod-logs-dir", offsetof(struct config, pod_logs_dir), false },
    { "cgroup-root", offsetof(struct config, cgroup_root), false },
    { "cgroup-driver", offsetof(struct config, cgroup_driver), false },
    { "runtime", offsetof(struct config, runtime_path), false },
    { "conmon", offsetof(struct config, conmon_path), false },
    { "cri-endpoint", offsetof(struct config, cri_endpoint), false },
    { "network-mode", offsetof(struct config, network_mode), false },
    { "bridge-name", offsetof(struct config, bridge_name), false },
    { "bridge-cidr", offsetof(struct config, bridge_cidr), false },
    { "cni-conf-dir", offsetof(struct config, cni_conf_dir), false },
    { "cni-bin-dir", offsetof(struct config, cni_bin_dirs), true },
};

static char *registration_path(const char *dir, const char *run_dir)
{
    AUTO(free) char *clean = path_clean(run_dir);

    return xasprintf("%s/%016" PRIx64, dir, str_hash(clean, strlen(clean)));
}

static int registration_parse(void *user, const char *text, size_t text_len, struct err *err)
{
    static const char invalid[] = "the file does not contain a process ID and flags";
    struct instance_info *ret = user;
    AUTO(strv_free) char **lines = strv_split(text, '\n');
    size_t len = strv_len(lines);
    const char *space = len > 1 ? strchr(lines[0], ' ') : NULL;

    if (!space)
        return err_set(err, -EINVAL, "%s", invalid);
    if (str_to_i64(space + 1, 1, INT32_MAX, &ret->pid) < 0)
        return err_set(err, -EINVAL, "%s", invalid);
    if (!str_empty(lines[len - 1]) || strlen(text) != text_len)
        return err_set(err, -EINVAL, "%s", invalid);
    if (config_parse(&ret->config, (int)len - 1, lines, NULL, NULL) < 0)
        return err_set(err, -EINVAL, "%s", invalid);
    ret->config.guest = str_has_prefix(lines[0], "play ");
    return 0;
}

/* Returns the results of state_file_load(). A damaged file stays, because its lock counts, and its owner rewrites it.
 * An empty file is no damage, because its process may be about to write it. */
static int registration_read(const char *path, struct instance_info *ret, struct err *err)
{
    const struct state_file file = { .path = path,
                                     .max_bytes = REGISTRATION_BYTES,
                                     .flags = STATE_FILE_READ_ONLY,
                                     .parse = registration_parse,
                                     .user = ret };
    struct stat st;

    if (stat(path, &st) == 0 && st.st_size == 0)
        return STATE_FILE_ABSENT;
    return state_file_load(&file, err);
}

/* ---- registering ---- */

static int registration_lock(const char *dir, const char *path, int *ret_fd, struct err *err)
{
    const struct timespec pause = { .tv_nsec = TRY_US * 1000L };
    int r = -EBUSY;

    for (int i = 0; i < TRIES && (r == -EBUSY || r == -ENOENT); i++) {
        if (path_mkdirs(dir, 0700, err) < 0)
            return err->code;
        int created = open(path, O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (created < 0 && errno != ENOENT)
            return err_errno(err, errno, "%s", path);
        if (created >= 0)
            (void)close(created);
        r = file_hold(path, true, ret_fd);
        if (r == -EBUSY)
            (void)nanosleep(&pause, NULL);
    }
    return r < 0 && r != -EBUSY ? err_errno(err, -r, "%s", path) : r;
}

static void report_if_damaged(const char *path)
{
    struct instance_info before = { .pid = 0 };

    config_init(&before.config);
    (void)registration_read(path, &before, NULL);
    config_done(&before.config);
}

static int registration_sync(const char *dir, int fd, struct err *err)
{
    AUTO(close) int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir_fd < 0)
        return err_errno(err, errno, "sync %s", dir);
    if (fsync(fd) < 0)
        return err_errno(err, errno, "sync %s", dir);
    if (fsync(dir_fd) < 0)
        return err_errno(err, errno, "sync %s", dir);
    return 0;
}

static void print_stored_settings(const struct config *config, struct buf *text)
{
    for (size_t i = 0; i < ARRAY_LEN(stored_settings); i++) {
        const void *field = (const char *)config + stored_settings[i].offset;
        char *const *values = stored_settings[i].list ? *(char *const *const *)field : field;
        const size_t len = stored_settings[i].list ? strv_len(values) : 1;

        for (size_t k = 0; k < len && !str_empty(values[k]); k++)
            buf_printf(text, "--%s=%s\n", stored_settings[i].flag, values[k]);
    }

    AUTO(strv_free) char **image_flags = config_image_flags(config);
    for (char **flag = image_flags; *flag; flag++)
        buf_printf(text, "%s\n", *flag);
}

int instance_register(const char *dir, const struct config *config, int *lock_fd, struct err *err)
{
    AUTO(free) char *path = registration_path(dir, config->run_dir);
    AUTO(buf_done) struct buf text = BUF_INIT(REGISTRATION_BYTES);
    AUTO(close) int fd = -1;
    int r = *lock_fd < 0 ? registration_lock(dir, path, lock_fd, err) : 0;

    if (r == -EBUSY) {
        (void)file_read(AT_FDCWD, path, &text, NULL);
        return err_set(err, -EBUSY, "--run-dir %s: another process runs pods there (%.*s)", config->run_dir,
                       (int)strcspn(buf_str(&text), "\n"), buf_str(&text));
    }
    if (r < 0)
        return r;
    report_if_damaged(path);
    buf_printf(&text, "%s %d\n", config->guest ? "play" : "agent", (int)getpid());
    print_stored_settings(config, &text);
    /* A handler's own name could be one of the default Wasm handlers. */
    for (size_t i = 0; i < config->runtime_handlers.len; i++)
        if (str_has_prefix(config->runtime_handlers.items[i].value, CONFIG_CRI_SCHEME))
            buf_printf(&text, "--runtime-handlers=cri-%zu=%s\n", i, config->runtime_handlers.items[i].value);
    if (buf_too_large(&text))
        return err_set(err, -E2BIG, "the settings of %s are longer than %llu bytes", config->run_dir,
                       REGISTRATION_BYTES);
    fd = open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return err_errno(err, errno, "%s", path);
    if (pwrite(fd, buf_str(&text), text.len, 0) != (ssize_t)text.len)
        return err_errno(err, errno, "%s", path);
    if (ftruncate(fd, (off_t)text.len) < 0)
        return err_errno(err, errno, "%s", path);
    /* After a power cut, "oarsman reset" finds the node's pods through this file. */
    return config->guest ? 0 : registration_sync(dir, fd, err);
}

void instance_unregister(const char *dir, const char *run_dir)
{
    AUTO(free) char *path = registration_path(dir, run_dir);

    (void)unlink(path);
}

/* ---- listing ---- */

struct instance_search {
    const char *dir;
    instance_fn fn;
    void *user;
    struct err *err;
};

static bool registration_is_locked(const char *path)
{
    AUTO(close) int fd = -1;

    return file_hold(path, false, &fd) == -EBUSY;
}

/* Removes the file of a killed process whose directories a user has deleted since. Returns true if it did. */
static bool registration_prune(const char *path, const struct instance_info *info)
{
    AUTO(close) int fd = -1;

    if (info->alive || !instance_is_empty(&info->config))
        return false;
    if (file_hold(path, true, &fd) != 0)
        return false;
    return unlink(path) == 0;
}

static int visit_registration(int dirfd, const char *name, void *user)
{
    const struct instance_search *search = user;
    AUTO(free) char *path = xasprintf("%s/%s", search->dir, name);
    struct instance_info info = { .alive = registration_is_locked(path) };

    (void)dirfd;
    config_init(&info.config);
    int r = registration_read(path, &info, search->err);
    if (r == 0) {
        if (!registration_prune(path, &info))
            r = search->fn(search->user, &info);
    } else if (r > 0) {
        r = 0;
    }
    config_done(&info.config);
    return r;
}

struct unknown_search {
    const char *dir, *own_path;
    struct err *err;
};

static int check_if_unknown(int dirfd, const char *name, void *user)
{
    const struct unknown_search *search = user;
    AUTO(free) char *path = xasprintf("%s/%s", search->dir, name);
    struct instance_info info = { .pid = 0 };
    AUTO(close) int fd = -1;

    (void)dirfd;
    if (str_eq(path, search->own_path))
        return 0;
    config_init(&info.config);
    const int r = registration_read(path, &info, search->err);
    config_done(&info.config);
    if (r <= 0)
        return r;
    const int held = file_hold(path, false, &fd);
    return held == -EBUSY || errno_is_transient(held);
}

int instances_have_unknown(const char *dir, const char *own_run_dir, struct err *err)
{
    AUTO(free) char *own_path = registration_path(dir, own_run_dir);
    struct unknown_search search = { dir, own_path, err };

    return path_each(dir, check_if_unknown, &search, err);
}

int instances_each(const char *dir, instance_fn fn, void *user, struct err *err)
{
    struct instance_search search = { dir, fn, user, err };

    return path_each(dir, visit_registration, &search, err);
}

char *instance_choose_guest_run_dir(const char *dir)
{
    char *run_dir = xstrdup(GUEST_RUN_DIR);

    for (int i = 2; i < GUESTS_MAX; i++) {
        AUTO(free) char *path = registration_path(dir, run_dir);
        if (!registration_is_locked(path))
            break;
        free(run_dir);
        run_dir = xasprintf(GUEST_RUN_DIR "-%d", i);
    }
    return run_dir;
}
