/* SPDX-License-Identifier: Apache-2.0 */
#include "base/file.h"
#include "base/presence.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "fact.h"

static int root_fd;

static void setup(void)
{
    root_fd = open(fact_folder(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_true(root_fd >= 0);
}

static void teardown(void)
{
    (void)close(root_fd);
}
EACH_FACT(setup, teardown);

static void touch(const char *name)
{
    AUTO(close) int fd = openat(root_fd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    assert_true(fd >= 0);
}

static bool there(const char *name)
{
    struct stat st;
    return fstatat(root_fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

FACT(names_are_single_and_plain)
{
    static const struct {
        const char *name;
        bool good;
    } cases[] = {
        { "a", true },  { "..a", true }, { ".hidden", true }, { "a b", true }, { NULL, false }, { "", false },
        { ".", false }, { "..", false }, { "a/b", false },    { "/", false },  { "a/", false },
    };
    char longest[257];
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(path_is_name(cases[i].name), cases[i].good);
    memset(longest, 'n', 256);
    longest[256] = '\0';
    assert_false(path_is_name(longest));
    longest[255] = '\0';
    assert_true(path_is_name(longest));
}

FACT(folders_are_made_with_all_parents)
{
    const char *path = fact_path("a//b/c/");
    struct err err = ERR_INIT;
    assert_int_equal(path_mkdirs(path, 0755, NULL), 0);
    assert_int_equal(path_mkdirs(path, 0755, NULL), 0);
    assert_true(path_exists(path));
    touch("a/file");
    assert_int_equal(path_mkdirs(fact_path("a/file/x"), 0755, &err), -ENOTDIR);
    assert_non_null(strstr(err.msg, "a/file/x: Not a directory"));
    assert_int_equal(path_mkdirs("", 0755, NULL), -EINVAL);
    assert_int_equal(path_mkdirs("/", 0755, NULL), 0);
}

/* Below root: in/ with a file, and links that try to leave. */
static void make_links(void)
{
    AUTO(free) char *outside = xasprintf("%s-outside", fact_folder());
    assert_int_equal(mkdirat(root_fd, "in", 0755), 0);
    touch("in/file");
    assert_int_equal(symlinkat("/in", root_fd, "absolute"), 0);
    assert_int_equal(symlinkat("../../../../in", root_fd, "in/upward"), 0);
    assert_int_equal(symlinkat(outside, root_fd, "outside"), 0);
    assert_int_equal(symlinkat("/proc/self/root/etc", root_fd, "magic"), 0);
}

FACT(opening_beneath_never_leaves_the_root)
{
    static const struct {
        const char *path;
        int want;
    } cases[] = {
        { "in/file", 0 },          { "/in/file", 0 },
        { "../../in/file", 0 },    { "absolute/file", 0 }, /* "/in" means below the root */
        { "in/upward/file", 0 },                           /* ".." at the root stays there */
        { "outside/x", -ENOENT },  { "magic/passwd", -ENOENT },
        { "etc/passwd", -ENOENT }, { "in/file/x", -ENOTDIR },
        { "", -ENOENT },
    };
    make_links();
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(close) int fd = -1;
        int r = path_open_beneath(root_fd, cases[i].path, O_RDONLY, 0, &fd, NULL);
        if (r != cases[i].want)
            fail_msg("\"%s\": %d", cases[i].path, r);
        assert_int_equal(fd >= 0, r == 0);
        assert_true(r < 0 || (fcntl(fd, F_GETFD) & FD_CLOEXEC));
    }
}

FACT(magic_links_are_refused)
{
    AUTO(close) int proc_fd = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = -1;
    assert_int_equal(path_open_beneath(proc_fd, "self/root/etc/passwd", O_RDONLY, 0, &fd, NULL), -ELOOP);
    assert_int_equal(path_open_beneath(proc_fd, "self/fd/0", O_RDONLY, 0, &fd, NULL), -ELOOP);
}

FACT(a_descriptor_that_is_closed_early_is_not_closed_again)
{
    int successor;
    {
        AUTO(close) int fd = dup(root_fd);
        cleanup_close(&fd);
        successor = dup(root_fd); /* It gets the same number. */
    }
    assert_int_equal(close(successor), 0);
}

FACT(files_are_created_beneath)
{
    AUTO(close) int fd = -1;
    struct err err = ERR_INIT;
    make_links();
    assert_int_equal(path_open_beneath(root_fd, "absolute/new", O_WRONLY | O_CREAT | O_EXCL, 0600, &fd, NULL), 0);
    assert_true(there("in/new"));
    assert_int_equal(path_open_beneath(root_fd, "no/new", O_WRONLY | O_CREAT, 0600, &fd, &err), -ENOENT);
    assert_string_equal(err.msg, "open no/new: No such file or directory");
}

FACT(folders_beneath_are_made_where_links_point_inside)
{
    static const struct {
        const char *path, *made;
        int want;
    } cases[] = {
        { "x/y/z", "x/y/z", 0 },        { "/x/y/z/", "x/y/z", 0 },       { "absolute/deep/er", "in/deep/er", 0 },
        { "in/upward/up", "in/up", 0 }, { "../../dots/a", "dots/a", 0 }, { "/", ".", 0 },
        { "outside/x", NULL, -ENOENT }, { "in/file/x", NULL, -ENOTDIR }, { "", NULL, -EINVAL },
    };
    AUTO(free) char *outside = xasprintf("%s-outside", fact_folder());
    make_links();
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(close) int fd = -1;
        int r = path_mkdirs_beneath(root_fd, cases[i].path, 0755, &fd, NULL);
        struct stat made, opened;
        if (r != cases[i].want)
            fail_msg("\"%s\": %d", cases[i].path, r);
        if (r < 0)
            continue;
        assert_int_equal(fstatat(root_fd, cases[i].made, &made, 0), 0);
        assert_int_equal(fstat(fd, &opened), 0);
        assert_int_equal(made.st_ino, opened.st_ino);
    }
    assert_false(path_exists(outside));
}

enum { REFUSED_ALL = 0, NO_ROOT_OF_ITS_OWN = 100 };

/* Runs in a child whose "/" is a scratch folder: were the refusal broken, that is all there would be to remove. */
static int ask_for_what_cannot_be_meant(const char *root)
{
    static const char *const cases[] = { "", "/", "//", "///", "relative", "./x", "/tmp/..", "/tmp/.", NULL };
    if ((chroot(root) < 0 && (unshare(CLONE_NEWUSER) < 0 || chroot(root) < 0)) || chdir("/") < 0)
        return NO_ROOT_OF_ITS_OWN;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        if (path_remove_tree(cases[i], &err) != -EINVAL || !strstr(err.msg, "remove \""))
            return (int)i + 1;
    }
    return REFUSED_ALL;
}

FACT(removal_refuses_dangerous_paths)
{
    int status = -1;
    assert_int_equal(path_mkdirs(fact_path("root/tmp"), 0755, NULL), 0);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0)
        _exit(ask_for_what_cannot_be_meant(fact_path("root")));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    if (WEXITSTATUS(status) == NO_ROOT_OF_ITS_OWN)
        SKIP("needs root or user namespaces");
    assert_int_equal(WEXITSTATUS(status), REFUSED_ALL); /* else the number of the case, from 1 */
}

FACT(an_absent_tree_is_removed_already)
{
    assert_int_equal(path_remove_tree(fact_path("absent"), NULL), 0);
    assert_int_equal(path_remove_tree(fact_path("absent/too"), NULL), 0);
}

FACT(links_are_removed_not_followed)
{
    make_links();
    assert_int_equal(mkdirat(root_fd, "tree", 0755), 0);
    assert_int_equal(symlinkat("../in", root_fd, "tree/link"), 0);
    assert_int_equal(path_remove_tree(fact_path("tree/"), NULL), 0);
    assert_false(there("tree"));
    assert_true(there("in/file"));
    assert_int_equal(symlinkat("in", root_fd, "link"), 0);
    assert_int_equal(path_remove_tree(fact_path("link"), NULL), 0);
    assert_false(there("link"));
    assert_true(there("in/file"));
    assert_int_equal(path_remove_tree(fact_path("in/file"), NULL), 0);
    assert_false(there("in/file"));
}

FACT(wide_trees_and_closed_folders_go_too)
{
    for (int i = 0; i < 300; i++) {
        assert_int_equal(path_mkdirs(fact_path("tree/%d/sub", i), 0755, NULL), 0);
        touch(fact_path("tree/%d/file", i));
    }
    assert_int_equal(fchmodat(root_fd, "tree/7", 0500, 0), 0);
    if (geteuid() == 0)
        assert_int_equal(path_remove_tree(fact_path("tree"), NULL), 0);
    (void)!fchmodat(root_fd, "tree/7", 0700, 0);
    assert_int_equal(path_remove_tree(fact_path("tree"), NULL), 0);
    assert_false(there("tree"));
}

/* Deeper than the longest path and the number of descriptors allow, with siblings on the way. */
FACT(a_very_deep_tree_goes_too)
{
    AUTO(close) int fd = -1;
    assert_int_equal(mkdirat(root_fd, "tree", 0755), 0);
    fd = openat(root_fd, "tree", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; i < 700; i++) {
        int next;
        assert_int_equal(mkdirat(fd, "d", 0755), 0);
        assert_int_equal(mkdirat(fd, ".removed.0", 0755), 0); /* the name a moved folder would get */
        next = openat(fd, "d", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        assert_true(next >= 0);
        (void)close(fd);
        fd = next;
    }
    assert_int_equal(path_remove_tree(fact_path("tree"), NULL), 0);
    assert_false(there("tree"));
}

enum { MOUNT_OK, MOUNT_NO_NAMESPACE, MOUNT_NOT_REFUSED, MOUNT_LOST_FILE };

/* Runs in a child with a mount namespace of its own: bind-mounts in/ on inner/ and tries to remove
 * around it. */
static int try_removal_around_mount(const char *inner, const char *victim)
{
    if (unshare(CLONE_NEWNS) < 0 && unshare(CLONE_NEWUSER | CLONE_NEWNS) < 0)
        return MOUNT_NO_NAMESPACE;
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount(fact_path("in"), fact_path("%s", inner), NULL, MS_BIND, NULL) < 0)
        return MOUNT_NO_NAMESPACE;
    if (path_remove_tree(fact_path("%s", victim), NULL) != -EBUSY)
        return MOUNT_NOT_REFUSED;
    return there("in/file") ? MOUNT_OK : MOUNT_LOST_FILE;
}

FACT(mounts_in_a_tree_keep_their_contents)
{
    static const struct {
        const char *inner, *victim;
    } cases[] = { { "tree/mnt", "tree" }, { "tree/mnt", "tree/mnt" }, { "tree", "tree" } };
    make_links();
    assert_int_equal(path_mkdirs(fact_path("tree/mnt"), 0755, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        pid_t pid = fork();
        int status = -1;
        assert_true(pid >= 0);
        if (pid == 0)
            _exit(try_removal_around_mount(cases[i].inner, cases[i].victim));
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFEXITED(status));
        if (WEXITSTATUS(status) == MOUNT_NO_NAMESPACE)
            SKIP("needs root or user namespaces");
        assert_int_equal(WEXITSTATUS(status), MOUNT_OK);
        assert_int_equal(path_mkdirs(fact_path("tree/mnt"), 0755, NULL), 0);
    }
}

static int collect(int dirfd, const char *name, void *user)
{
    assert_int_equal(faccessat(dirfd, name, F_OK, 0), 0);
    *(int *)user += name[0];
    return name[0] == 's' ? 42 : 0;
}

FACT(entries_are_visited_until_the_callback_stops)
{
    int sum = 0;
    assert_int_equal(path_each(fact_path("absent"), collect, &sum, NULL), 0);
    touch("a");
    touch("b");
    assert_int_equal(path_each(fact_folder(), collect, &sum, NULL), 0);
    assert_int_equal(sum, 'a' + 'b');
    touch("stop");
    assert_int_equal(path_each(fact_folder(), collect, &sum, NULL), 42);
    assert_int_equal(path_each(fact_path("a"), collect, &sum, NULL), -ENOTDIR);
}

FACT(a_clean_path_has_no_dots_or_double_slashes)
{
    static const char *const cases[][2] = {
        { "/", "/" },
        { "", "/" },
        { "//a///b/", "/a/b" },
        { "a/b", "/a/b" },
        { "/a/./b/.", "/a/b" },
        { "/a/../b", "/b" },
        { "/../../dev", "/dev" },
        { "/a/b/../..", "/" },
        { "/a/...", "/a/..." },
        { "/.a/b..", "/.a/b.." },
        { "/tmp/..//dev/./null/", "/dev/null" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *clean = path_clean(cases[i][0]);
        assert_string_equal(clean, cases[i][1]);
    }
}

FACT(only_a_missing_file_counts_as_absent)
{
    AUTO(buf_done) struct buf text = BUF_INIT(16);
    struct err err = ERR_INIT;

    touch("file");
    assert_int_equal(symlink("loop", fact_path("loop")), 0);
    assert_int_equal(path_presence(fact_path("file"), &err), PATH_PRESENT);
    assert_int_equal(path_presence(fact_path("none"), &err), PATH_ABSENT);
    assert_int_equal(path_presence(fact_path("file/below"), &err), PATH_ABSENT);
    assert_int_equal(file_read_optional(root_fd, "none", &text, &err), PATH_ABSENT);
    assert_int_equal(path_unlink(fact_path("none"), &err), 0);
    assert_int_equal(err.code, 0);
    assert_int_equal(path_presence(fact_path("loop"), &err), -ELOOP);
    assert_int_equal(file_read_optional(root_fd, "loop", &text, &err), -ELOOP);
    assert_int_equal(path_unlink(fact_path("loop/below"), &err), -ELOOP);
}

FACT(only_the_parents_of_a_path_are_created)
{
    assert_int_equal(path_mkdirs_parent(fact_path("a/b/file"), 0750, NULL), 0);
    assert_true(there("a/b"));
    assert_false(there("a/b/file"));
    assert_int_equal(path_mkdirs_parent("file", 0750, NULL), 0);
}
