/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "fact.h"
#include "host.h"

static void set_up(void)
{
    static const char *const folders[] = { "work/sub", "etc", "data", "tmp" };
    AUTO(free) char *file = NULL;
    AUTO(free) char *link = NULL;
    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        const char *path = fact_path("%s", folders[i]);

        assert_false(path_mkdirs(path, 0755, NULL) < 0);
    }
    file = xasprintf("%s/file", fact_folder());
    link = xasprintf("%s/link", fact_folder());
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "", 0, 0644, 0, NULL) < 0 || symlink("data", link) < 0, 0);
}

ALL_FACTS(set_up, NULL);

static int by_name(const void *a, const void *b)
{
    const struct component_dir *one = a, *other = b;
    return strcmp(one->guest_path, other->guest_path);
}

/* "NAME=PLACE NAME=PLACE!", sorted; "!": nothing can be written there. */
static void check(const struct view_dirs_input *in, const char *want)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    AUTO(buf_done) struct buf text = BUF_INIT(64 * KIB);
    AUTO(free) struct component_dir *sorted = NULL;
    const struct component_dir *dirs;
    struct err err = ERR_INIT;
    size_t len;
    if (view_dirs(in, arena, &dirs, &len, &err) < 0)
        fail_msg("%s: %s", want, err.msg);
    sorted = xcalloc(len + 1, sizeof(*sorted));
    memcpy(sorted, dirs, len * sizeof(*sorted));
    qsort(sorted, len, sizeof(*sorted), by_name);
    for (size_t i = 0; i < len; i++) {
        assert_true(str_has_prefix(sorted[i].host_path, fact_folder()));
        buf_printf(&text, "%s%s=%s%s", i ? " " : "", sorted[i].guest_path, sorted[i].host_path + strlen(fact_folder()),
                   sorted[i].writable ? "" : "!");
    }
    assert_string_equal(buf_str(&text), want);
}

FACT(with_the_root_as_cwd_the_guest_has_the_root_and_every_volume)
{
    const struct view_mount mounts[] = {
        { .destination = "/data" },
        { .destination = "/etc/hosts", .file = true, .system = true },
        { .destination = "/config", .readonly = true },
        { .destination = "/dev/shm", .system = true },
    };
    const struct view_dirs_input in = {
        .root = fact_folder(), .cwd = "/", .mounts = mounts, .mounts_len = ARRAY_LEN(mounts)
    };
    check(&in, "/=/ /config=/config! /data=/data");
}

FACT(only_if_paths_start_at_the_cwd_the_guest_has_every_directory_of_the_root)
{
    const struct view_mount mounts[] = { { .destination = "/data" }, { .destination = "/srv/deep/volume" } };
    struct view_dirs_input in = {
        .root = fact_folder(), .cwd = "/work/sub", .mounts = mounts, .mounts_len = ARRAY_LEN(mounts)
    };
    check(&in, ".=/work/sub /=/ /data=/data /srv/deep/volume=/srv/deep/volume");
    in.paths = WASM_PATHS_CWD;
    check(
        &in,
        ".=/work/sub ./=/work/sub /=/ /data=/data /etc=/etc /link=/link /srv/deep/volume=/srv/deep/volume /tmp=/tmp /work=/work");
}

FACT(a_wholly_read_only_directory_is_not_writable)
{
    struct view_mount mounts[] = {
        { .destination = "/etc/hosts", .file = true, .system = true, .readonly = true },
        { .destination = "/data", .readonly = false },
        { .destination = "/work", .readonly = true },
        { .destination = "/work/sub/rw", .readonly = false },
    };
    struct view_dirs_input in = {
        .root = fact_folder(), .cwd = "/work/sub", .readonly = true, .mounts = mounts, .mounts_len = ARRAY_LEN(mounts)
    };
    check(
        &in,
        ".=/work/sub! ./=/work/sub! /=/! /data=/data /etc=/etc! /link=/link! /tmp=/tmp! /work=/work! /work/sub/rw=/work/sub/rw");
    mounts[0].readonly = false; /* a file that can be written, which has no directory of its own */
    check(
        &in,
        ".=/work/sub! ./=/work/sub! /=/ /data=/data /etc=/etc /link=/link! /tmp=/tmp! /work=/work! /work/sub/rw=/work/sub/rw");
    in.cwd = "/";
    check(&in, "/=/ /data=/data /work=/work! /work/sub/rw=/work/sub/rw");
    mounts[0].readonly = true;
    check(&in, "/=/! /data=/data /work=/work! /work/sub/rw=/work/sub/rw");
    in.readonly = false;
    check(&in, "/=/ /data=/data /work=/work! /work/sub/rw=/work/sub/rw");
}

FACT(a_common_prefix_does_not_make_a_parent)
{
    const struct view_mount mounts[] = { { .destination = "/da", .readonly = true },
                                         { .destination = "/data" },
                                         { .destination = "/w/", .readonly = true },
                                         { .destination = "/w/x" } };
    const struct view_dirs_input in = {
        .root = fact_folder(), .cwd = "/", .mounts = mounts, .mounts_len = ARRAY_LEN(mounts)
    };
    check(&in, "/=/ /da=/da! /data=/data /w/=/w/! /w/x=/w/x");
}

FACT(a_working_directory_that_cannot_be_entered_is_refused)
{
    static const struct {
        const char *cwd;
        int rc;
    } rows[] = { { "/nowhere", -ENOENT }, { "/file", -ENOTDIR }, { "/file/below", -ENOTDIR } };
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct view_dirs_input in = { .root = fact_folder(), .cwd = rows[i].cwd };
        const struct component_dir *dirs = NULL;
        struct err err = ERR_INIT;
        size_t len;

        (void)chmod(fact_folder(), 0755);
        /* A file may be executable or not: it is no directory, or cannot be entered. */
        if (view_dirs(&in, arena, &dirs, &len, &err) != rows[i].rc && !(i == 1 && err.code == -EACCES))
            fail_msg("%s: %d %s", rows[i].cwd, err.code, err.msg);
        assert_non_null(strstr(err.msg, rows[i].cwd));
        assert_null(dirs);
    }
}

FACT(too_many_directories_are_refused)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    AUTO(free) struct view_mount *mounts = xcalloc(LIMIT_WASM_DIRS, sizeof(*mounts));
    struct view_dirs_input in = {
        .root = fact_folder(), .cwd = "/", .mounts = mounts, .mounts_len = LIMIT_WASM_DIRS - 1
    };
    const struct component_dir *dirs;
    struct err err = ERR_INIT;
    size_t len;
    for (size_t i = 0; i < LIMIT_WASM_DIRS; i++)
        mounts[i].destination = arena_printf(arena, "/v%zu", i);
    assert_int_equal(view_dirs(&in, arena, &dirs, &len, &err), 0);
    assert_int_equal(len, LIMIT_WASM_DIRS);
    in.mounts_len = LIMIT_WASM_DIRS;
    assert_int_equal(view_dirs(&in, arena, &dirs, &len, &err), -E2BIG);
    assert_non_null(strstr(err.msg, "directories"));
}

static int next_etc_errno;

int real_fstatat(int dirfd, const char *name, struct stat *st, int flags) __asm__("__real_fstatat64");
int failing_fstatat(int dirfd, const char *name, struct stat *st, int flags) __asm__("__wrap_fstatat64");

int failing_fstatat(int dirfd, const char *name, struct stat *st, int flags)
{
    if (next_etc_errno == 0 || !str_eq(name, "etc"))
        return real_fstatat(dirfd, name, st, flags);
    errno = TAKE(next_etc_errno, 0);
    return -1;
}

FACT(a_transient_error_does_not_drop_a_directory)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    const struct view_dirs_input in = { .root = fact_folder(), .cwd = "/work", .paths = WASM_PATHS_CWD };
    const struct component_dir *dirs;
    struct err err = ERR_INIT;
    size_t len;

    next_etc_errno = ELOOP; /* An image may contain broken links. */
    assert_int_equal(view_dirs(&in, arena, &dirs, &len, &err), 0);
    next_etc_errno = EIO;
    assert_int_equal(view_dirs(&in, arena, &dirs, &len, &err), -EIO);
    assert_string_equal(err.msg, "stat /etc: Input/output error");
}

FACT(a_spin_component_gets_only_its_files_and_its_grants)
{
    static const struct view_mount mounts[] = {
        { .destination = "/data" },
        { .destination = "/var/run/secrets/kubernetes.io/serviceaccount", .readonly = true },
        { .destination = WASM_FILES },
        { .destination = WASM_FILES "/keyed/key", .file = true },
        { .destination = WASM_GRANTS "/api/data" },
        { .destination = WASM_GRANTS "/api/data/key", .file = true },
        { .destination = WASM_GRANTS "/api-2/data", .readonly = true },
    };
    static const struct {
        struct wasm_part part;
        const char *dirs;
    } cases[] = {
        { { .id = "none" }, "" },
        { { .id = "site", .has_files = true }, "/=/.spin/files/site:ro " },
        { { .id = "keyed" }, "/=/.spin/files/keyed:ro " },
        { { .id = "api" }, "/data=/.spin/files/.volumes/api/data:rw " },
        { { .id = "api-2" }, "/data=/.spin/files/.volumes/api-2/data:ro " },
    };
    const struct view_dirs_input in = { .root = "", .mounts = mounts, .mounts_len = ARRAY_LEN(mounts) };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(MIB);
        AUTO(buf_done) struct buf text = BUF_TEXT;
        const struct component_dir *dirs = NULL;
        size_t len = 0;

        assert_int_equal(view_component_dirs(&in, &cases[i].part, arena, &dirs, &len, NULL), 0);
        for (size_t k = 0; k < len; k++)
            buf_printf(&text, "%s=%s:%s ", dirs[k].guest_path, dirs[k].host_path, dirs[k].writable ? "rw" : "ro");
        assert_string_equal(buf_str(&text), cases[i].dirs);
    }
}
