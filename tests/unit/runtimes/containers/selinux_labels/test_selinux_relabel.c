/* SPDX-License-Identifier: Apache-2.0 */
/* Root can store labels on a machine without SELinux, too. */
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "fact.h"
#include "selinux_labels/relabel.h"

#define LABEL "system_u:object_r:container_file_t:s0:c1,c5"

static int regular_file_errno;

/* This replaces the C library's function, so that a test can make it fail for regular files. */
int setxattr(const char *path, const char *name, const void *value, size_t size, int flags)
{
    struct stat st;

    if (regular_file_errno == 0 || stat(path, &st) < 0 || !S_ISREG(st.st_mode))
        return (int)syscall(SYS_setxattr, path, name, value, size, flags);
    errno = regular_file_errno;
    return -1;
}

static bool has_label(const char *name)
{
    char label[256] = "";

    return lgetxattr(fact_path("%s", name), "security.selinux", label, sizeof(label) - 1) > 0 && str_eq(label, LABEL);
}

static void create_volume(void)
{
    if (unshare(CLONE_NEWNS) < 0)
        SKIP("needs root");
    if (setxattr(fact_file("probe", ""), "security.selinux", LABEL, sizeof(LABEL), 0) < 0)
        SKIP("this file system does not take the label: %s", strerror(errno));
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    fact_file("volume/a/b/file", "");
    fact_file("volume/c/file", "");
    fact_file("outside/file", "");
}

FACT(a_tree_is_relabelled_without_following_links_or_entering_mounts)
{
    static const char *const inside[] = { "volume", "volume/a/b", "volume/a/b/file", "volume/c/file", "volume/link" };

    create_volume();
    assert_int_equal(symlink(fact_path("outside"), fact_path("volume/link")), 0);
    assert_int_equal(mkdir(fact_path("volume/mount"), 0700), 0);
    assert_int_equal(mount(fact_path("outside"), fact_path("volume/mount"), NULL, MS_BIND, NULL), 0);
    assert_int_equal(selinux_relabel_tree(fact_path("volume"), LABEL, NULL), 0);
    assert_int_equal(umount(fact_path("volume/mount")), 0);
    for (size_t i = 0; i < ARRAY_LEN(inside); i++)
        assert_true(has_label(inside[i]));
    assert_false(has_label("outside") || has_label("outside/file"));
}

FACT(a_tree_can_be_one_file_but_must_exist)
{
    create_volume();
    assert_int_equal(selinux_relabel_tree(fact_path("volume/c/file"), LABEL, NULL), 0);
    assert_true(has_label("volume/c/file"));
    assert_int_equal(selinux_relabel_tree(fact_path("missing"), LABEL, NULL), -ENOENT);
}

static int relabel_with_failing_files(int errnum)
{
    regular_file_errno = errnum;
    const int r = selinux_relabel_tree(fact_path("volume"), LABEL, NULL);
    regular_file_errno = 0;
    return r;
}

FACT(a_file_that_is_removed_during_the_walk_is_skipped)
{
    create_volume();
    assert_int_equal(relabel_with_failing_files(ESTALE), 0);
    assert_true(has_label("volume/a/b") && has_label("volume/c"));
    assert_int_equal(relabel_with_failing_files(ENOENT), 0);
}

FACT(a_read_only_volume_keeps_its_labels)
{
    create_volume();
    assert_int_equal(mount(fact_path("volume"), fact_path("volume"), NULL, MS_BIND, NULL), 0);
    assert_int_equal(mount(NULL, fact_path("volume"), NULL, MS_BIND | MS_REMOUNT | MS_RDONLY, NULL), 0);
    assert_int_equal(selinux_relabel_tree(fact_path("volume"), LABEL, NULL), 0);
    assert_int_equal(umount(fact_path("volume")), 0);
    assert_false(has_label("volume"));
}

FACT(a_system_directory_is_refused)
{
    create_volume();
    assert_int_equal(mount(fact_path("volume"), "/srv", NULL, MS_BIND, NULL), 0);
    assert_int_equal(selinux_relabel_tree(fact_path("volume"), LABEL, NULL), -EPERM);
    assert_int_equal(umount("/srv"), 0);
    assert_false(has_label("volume"));
}

static int next_srv_errno;

int real_statx(int dirfd, const char *path, int flags, unsigned mask, struct statx *st) __asm__("__real_statx");
int failing_statx(int dirfd, const char *path, int flags, unsigned mask, struct statx *st) __asm__("__wrap_statx");

int failing_statx(int dirfd, const char *path, int flags, unsigned mask, struct statx *st)
{
    if (next_srv_errno == 0 || !str_eq(path, "/srv"))
        return real_statx(dirfd, path, flags, mask, st);
    assert_true(flags & AT_STATX_DONT_SYNC); /* Without this flag, a hung mount would block the call. */
    errno = TAKE(next_srv_errno, 0);
    return -1;
}

FACT(a_failed_stat_of_a_system_directory_is_an_error_only_in_a_shortage)
{
    create_volume();
    next_srv_errno = ENOMEM;
    assert_int_equal(selinux_relabel_tree(fact_path("volume"), LABEL, NULL), -ENOMEM);
    assert_false(has_label("volume"));
    next_srv_errno = ESTALE;
    assert_int_equal(selinux_relabel_tree(fact_path("volume"), LABEL, NULL), 0);
}
