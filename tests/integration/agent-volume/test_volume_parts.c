/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_volume_parts.c - parts of volumes (subPath) against an owner who exchanges folders for links, and the pod's
 * group (fsGroup). Mounts are made in a mount namespace of the test's own.
 */
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/file.h"
#include "fact.h"
#include "kind.h"
#include "volume/volume.h"

#define EXCHANGE 2 /* RENAME_EXCHANGE */
enum { RACES = 10000 };

static char dir[32];
static char *volume, *target, *secret;

static void enter(void)
{
    if (geteuid() != 0 || unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        SKIP_PROGRAM("needs root");
}
ALL_FACTS(enter, NULL);

static void setup(void)
{
    strcpy(dir, "/tmp/parts-XXXXXX");
    assert_non_null(mkdtemp(dir));
    volume = xasprintf("%s/volume", dir);
    target = xasprintf("%s/pod/parts/v/c/0", dir);
    secret = xasprintf("%s/node", dir);
    AUTO(free) char *file = xasprintf("%s/file", secret);
    assert_int_equal(mkdir(volume, 0755) | mkdir(secret, 0755), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "x", 1, 0600, 0, NULL), 0);
}

static void teardown(void)
{
    (void)unmount_below(dir, NULL, true, NULL);
    free(volume);
    free(target);
    free(secret);
    assert_int_equal(path_remove_tree(dir, NULL), 0);
}
EACH_FACT(setup, teardown);

static char *in_volume(const char *name)
{
    return xasprintf("%s/%s", volume, name);
}

static void expect_mount(const char *path, int code)
{
    struct err err = ERR_INIT;

    if (volume_subpath_mount(volume, path, target, SUBPATH_EXTERNAL, &err) != code)
        fail_msg("%s: %d %s", path, err.code, err.msg);
}

static bool same(const char *a, const char *b)
{
    struct stat one, two;

    return stat(a, &one) == 0 && stat(b, &two) == 0 && one.st_dev == two.st_dev && one.st_ino == two.st_ino;
}

FACT(folders_that_are_missing_get_the_mode_of_the_volume)
{
    AUTO(free) char *deep = in_volume("a/b");
    struct stat st;

    assert_int_equal(chown(volume, 0, 4242), 0);
    assert_int_equal(chmod(volume, 02775), 0);
    expect_mount("a/b", 0);
    assert_true(same(deep, target));
    assert_int_equal(stat(deep, &st), 0);
    assert_int_equal(st.st_mode & 07777, 02775);
    assert_int_equal(st.st_gid, 4242);
}

FACT(files_can_be_mounted_and_replaced_ones_are_mounted_again)
{
    AUTO(free) char *file = in_volume("f");

    assert_int_equal(file_write_atomic(AT_FDCWD, file, "1", 1, 0644, 0, NULL), 0);
    expect_mount("f", 0);
    assert_true(same(file, target));
    expect_mount("f", 0); /* as it is */
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "2", 1, 0644, 0, NULL), 0);
    assert_false(same(file, target));
    expect_mount("f", 0);
    assert_true(same(file, target));
    assert_int_equal(unlink(file), 0);
    assert_int_equal(mkdir(file, 0755), 0);
    expect_mount("f", 0);
    assert_true(same(file, target));
}

FACT(links_stay_within_the_volume)
{
    AUTO(free)
    char *absolute = in_volume("absolute"), *up = in_volume("up"), *inner = in_volume("inner"),
         *folder = in_volume("folder");

    assert_int_equal(mkdir(folder, 0755), 0);
    assert_int_equal(symlink("folder", inner), 0);
    assert_int_equal(symlink(secret, absolute), 0);
    assert_int_equal(symlink("../node", up), 0);
    expect_mount("inner", 0);
    assert_true(same(folder, target));
    struct err err = ERR_INIT;
    for (size_t i = 0; i < 2; i++) {
        (void)volume_subpath_mount(volume, i ? "up" : "absolute", target, SUBPATH_EXTERNAL, &err);
        assert_false(same(secret, target));
    }
}

FACT(links_may_name_the_volume_by_its_place_on_the_node)
{
    static const struct {
        const char *link, *to; /* %s: the volume, however it is called */
        const char *path, *want;
    } cases[] = {
        { "current", "%s/releases/5", "current", "releases/5" },
        { "current", "%s/releases/../releases//5/", "current/logs", "releases/5/logs" }, /* logs is made */
        { "next", "current", "next", "releases/5" },
        { "releases/latest", "../next", "releases/latest", "releases/5" },
        { "all", "%s", "all/releases", "releases" },
        { "none", "%s/releases/6", "none", NULL }, /* a link's missing target is not made */
        { "ring", "%s/ring", "ring", NULL },
        { "beside", "%s/../node", "beside", NULL },
        { "beside", "%s-other/x", "beside", NULL },
        { "back", "../volume/releases/5", "back", "releases/5" },
        { "back", "../volume-other/../alias/releases", "back", "releases" },
        { "parent", "..", "parent/volume/releases", "releases" },
        { "parent", "..", "parent/node/new", NULL },
        { "out", "../releases", "out", NULL }, /* It must not mean the volume's own directory. */
        { "out", "/releases", "out", NULL },
    };
    AUTO(free)
    char *releases = in_volume("releases/5"), *other = xasprintf("%s-other/x", volume),
         *alias = xasprintf("%s/alias", dir);

    assert_int_equal(path_mkdirs(releases, 0755, NULL) | path_mkdirs(other, 0755, NULL) | symlink("volume", alias), 0);
    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        const char *name = i % 2 ? volume : alias;
        AUTO(free) char *link = in_volume(cases[i / 2].link), *to = xasprintf(cases[i / 2].to, name);
        AUTO(free) char *want = cases[i / 2].want ? in_volume(cases[i / 2].want) : NULL;
        struct err err = ERR_INIT;
        (void)unlink(link);
        assert_int_equal(symlink(to, link), 0);
        int r = volume_subpath_mount(name, cases[i / 2].path, target, SUBPATH_EXTERNAL, &err);
        if ((r == 0) != (want != NULL) || (want && !same(want, target)))
            fail_msg("%s -> %s: %d %s", link, to, r, err.msg);
        while (umount2(target, MNT_DETACH) == 0)
            ;
    }
}

FACT(a_worker_follows_no_link_through_paths_outside_the_volume)
{
    AUTO(free) char *direct = in_volume("direct"), *detour = in_volume("detour");
    struct err err = ERR_INIT;

    assert_int_equal(symlink("../volume", direct) | symlink("../node/../volume", detour), 0);
    assert_int_equal(volume_subpath_mount(volume, "direct", target, 0, &err), 0);
    assert_int_equal(volume_subpath_mount(volume, "detour", target, 0, &err), -EXDEV);
}

FACT(a_part_of_content_outlives_its_version)
{
    AUTO(payload_done) struct payload p = { .has_gid = true, .gid = 4242 };
    AUTO(free) char *file = xasprintf("%s/e/key", target), *data = in_volume("..data");
    const struct opt_i64 owner = { .has = true, .value = 7 };
    struct err err = ERR_INIT;
    struct stat st;

    assert_int_equal(payload_add(&p, "d/e/key", "old", 3, 0400, owner, NULL), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(payload_write(volume, &p, &err), 0);
        AUTO(free) char *version = realpath(data, NULL);
        assert_int_equal(volume_subpath_mount(volume, i ? "d/e/key" : "d", target, SUBPATH_OF_CONTENT, &err), 0);
        assert_int_equal(path_remove_tree(version, NULL), 0);
        assert_int_equal(stat(i ? target : file, &st), 0);
        assert_true(st.st_nlink == 1 && st.st_size == 3 && st.st_uid == 7 && st.st_gid == 4242);
        assert_int_equal(st.st_mode & 07777, 0440);
    }
    assert_int_equal(volume_subpath_mount(volume, ".", target, SUBPATH_OF_CONTENT, &err), 0);
    assert_true(same(volume, target));
}

FACT(a_large_part_of_content_is_not_copied)
{
    static const char large[SUBPATH_COPY_BYTES + 1];
    AUTO(payload_done) struct payload p = { .has_gid = false };
    AUTO(free) char *file = in_volume("key");
    struct err err = ERR_INIT;

    assert_int_equal(payload_add(&p, "key", large, sizeof(large), 0400, (struct opt_i64){ .has = false }, NULL), 0);
    assert_int_equal(payload_write(volume, &p, &err), 0);
    assert_int_equal(volume_subpath_mount(volume, "key", target, SUBPATH_OF_CONTENT, &err), 0);
    assert_true(same(file, target));
}

FACT(a_part_of_content_with_many_files_is_not_copied)
{
    AUTO(payload_done) struct payload p = { .has_gid = false };
    AUTO(free) char *data = in_volume("..data");
    struct err err = ERR_INIT;

    for (int i = 0; i <= SUBPATH_COPY_FILES; i++) {
        AUTO(free) char *key = xasprintf("key%d", i);

        assert_int_equal(payload_add(&p, key, "", 0, 0400, (struct opt_i64){ .has = false }, NULL), 0);
    }
    assert_int_equal(payload_write(volume, &p, &err), 0);
    assert_int_equal(volume_subpath_mount(volume, "..data", target, SUBPATH_OF_CONTENT, &err), 0);
    assert_true(same(data, target));
}

FACT(an_absolute_link_of_an_image_starts_at_its_root)
{
    AUTO(free) char *release = in_volume("releases/5"), *link = in_volume("current");
    struct err err = ERR_INIT;

    assert_int_equal(path_mkdirs(release, 0755, NULL) | symlink("/releases/5", link), 0);
    assert_int_equal(volume_subpath_mount(volume, "current", target, SUBPATH_OF_IMAGE, &err), 0);
    assert_true(same(release, target));
}

/* The owner of the volume, in a container of its own. */
static atomic_bool over;
static void *exchange(void *path)
{
    AUTO(free) char *link = xasprintf("%s.link", (char *)path);

    while (!atomic_load(&over))
        (void)syscall(SYS_renameat2, AT_FDCWD, link, AT_FDCWD, path, EXCHANGE);
    return NULL;
}

FACT(no_exchange_at_any_moment_leads_out_of_the_volume)
{
    AUTO(free) char *folder = in_volume("x"), *link = in_volume("x.link"), *below = in_volume("x/y");
    AUTO(free) char *outside = xasprintf("%s/y", secret);
    size_t mounted = 0;
    pthread_t owner;

    assert_int_equal(mkdir(folder, 0777), 0);
    assert_int_equal(mkdir(below, 0777), 0);
    assert_int_equal(mkdir(outside, 0700), 0);
    assert_int_equal(symlink(secret, link), 0);
    atomic_store(&over, false);
    assert_int_equal(pthread_create(&owner, NULL, exchange, folder), 0);
    for (size_t i = 0; i < RACES; i++) {
        struct err err = ERR_INIT;
        bool mounts = volume_subpath_mount(volume, i % 2 ? "x/y" : "x", target, SUBPATH_EXTERNAL, &err) == 0;
        mounted += mounts;
        if (same(secret, target) || same(outside, target))
            fail_msg("try %zu: the node's folder is mounted", i);
        while (umount2(target, MNT_DETACH) == 0)
            ;
    }
    atomic_store(&over, true);
    assert_int_equal(pthread_join(owner, NULL), 0);
    assert_true(mounted > 0);
}

/* ---- the group ---- */

static void expect_owned(const char *path, mode_t mode)
{
    struct stat st;

    assert_int_equal(lstat(path, &st), 0);
    if ((st.st_mode & 07777) != mode || st.st_gid != 4242)
        fail_msg("%s: mode %o, group %u", path, st.st_mode & 07777, (unsigned)st.st_gid);
}

FACT(a_volume_belongs_to_the_group_and_no_link_is_followed)
{
    AUTO(free) char *folder = in_volume("d"), *file = in_volume("d/f"), *link = in_volume("link");
    AUTO(free) char *outside = xasprintf("%s/file", secret);
    struct err err = ERR_INIT;
    struct stat st;

    assert_int_equal(mkdir(folder, 0700), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "1", 1, 0600, 0, NULL), 0);
    assert_int_equal(symlink(outside, link), 0);
    assert_int_equal(volume_own(volume, 4242, false, false, &err), 0);
    expect_owned(volume, 02775);
    expect_owned(folder, 02770);
    expect_owned(file, 0660);
    assert_int_equal(stat(outside, &st), 0);
    assert_true(st.st_gid == 0 && (st.st_mode & 07777) == 0600);
}

/* The volume's directory "auto" behaves like an automount point: O_PATH triggers it only together with O_DIRECTORY. */
static bool is_automount_armed;

int real_open(int root_fd, const char *path, int flags, mode_t mode, int *ret_fd,
              struct err *err) __asm__("__real_path_open_beneath");
int automounting_open(int root_fd, const char *path, int flags, mode_t mode, int *ret_fd,
                      struct err *err) __asm__("__wrap_path_open_beneath");

int automounting_open(int root_fd, const char *path, int flags, mode_t mode, int *ret_fd, struct err *err)
{
    if (is_automount_armed && (str_has_prefix(path, "auto/") || (str_eq(path, "auto") && (flags & O_DIRECTORY)))) {
        AUTO(free) char *point = in_volume("auto");

        is_automount_armed = false;
        assert_int_equal(mount(secret, point, NULL, MS_BIND, NULL), 0);
    }
    return real_open(root_fd, path, flags, mode, ret_fd, err);
}

static void add_automount_point(void)
{
    AUTO(free) char *point = in_volume("auto");

    assert_int_equal(mkdir(point, 0755), 0);
    is_automount_armed = true;
}

FACT(a_sub_path_triggers_an_automount_point)
{
    add_automount_point();
    expect_mount("auto", 0);
    assert_true(same(target, secret));
}

FACT(an_absolute_link_behind_an_automount_point_is_followed)
{
    AUTO(free) char *link = xasprintf("%s/link", secret);
    AUTO(free) char *file = in_volume("auto/file");

    assert_int_equal(symlink(file, link), 0);
    add_automount_point();
    expect_mount("auto/link", 0);
    assert_true(same(target, file));
}

FACT(a_root_as_it_should_be_stands_for_all_below_it)
{
    AUTO(free) char *file = in_volume("f");
    struct err err = ERR_INIT;
    struct stat st;

    assert_int_equal(volume_own(volume, 4242, false, true, &err), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "1", 1, 0600, 0, NULL), 0);
    assert_int_equal(chown(file, 0, 0), 0);
    assert_int_equal(volume_own(volume, 4242, false, true, &err), 0);
    assert_int_equal(stat(file, &st), 0);
    assert_int_equal(st.st_gid, 0);
    assert_int_equal(volume_own(volume, 4242, false, false, &err), 0);
    expect_owned(file, 0660);
}
