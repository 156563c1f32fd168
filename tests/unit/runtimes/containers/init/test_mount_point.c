/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "fact.h"
#include "init/init.h"

struct world {
    int root_fd;
};
static struct world *w;

static void set_up(void)
{
    w = NEW(struct world);
    AUTO(free) char *root = NULL;
    root = xasprintf("%s/root", fact_folder());
    assert_false(mkdir(root, 0755) < 0);
    w->root_fd = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(w->root_fd < 0, 0);
}

static void tear_down(void)
{
    (void)close(w->root_fd);
    free(w);
}
EACH_FACT(set_up, tear_down);

/* What a path is found to be, below the root's folder: "/etc/x"; above it the whole path. */
static char *found(const char *path, bool file)
{
    AUTO(close) int fd = -1;
    const char *root = fact_path("root");
    char proc[32], where[4096];
    struct err err = ERR_INIT;
    ssize_t len;
    if (init_open_or_create(w->root_fd, path, file, &fd, &err) < 0)
        fail_msg("%s: %s", path, err.msg);
    (void)snprintf(proc, sizeof(proc), "/proc/self/fd/%d", fd);
    len = readlink(proc, where, sizeof(where) - 1);
    assert_true(len > 0);
    where[len] = '\0';
    return xstrdup(strncmp(where, root, strlen(root)) == 0 ? where + strlen(root) : where);
}

static void check(const char *path, bool file, const char *want)
{
    AUTO(free) char *where = found(path, file);
    AUTO(free) char *again = found(path, file);
    const char *whole = fact_path("root%s", want);
    struct stat st;
    assert_string_equal(where, want);
    assert_string_equal(again, want); /* and what was made is found the next time */
    assert_int_equal(lstat(whole, &st), 0);
    assert_int_equal(st.st_mode & S_IFMT, file ? S_IFREG : S_IFDIR);
}

static void link_to(const char *name, const char *target)
{
    const char *path = fact_path("root/%s", name);
    assert_int_equal(symlink(target, path), 0);
}

FACT(an_existing_path_is_found_and_a_missing_one_made)
{
    check("/a/b/c", false, "/a/b/c");
    check("/a/b/file", true, "/a/b/file");
    check("/trailing/", false, "/trailing");
    check("//double//slash", true, "/double/slash");
    check("/a/../up", true, "/up");
    check("/../../../above", true, "/above");
    check("/", false, "");
}

FACT(links_are_followed_within_the_root)
{
    check("/real/sub", false, "/real/sub");
    link_to("absolute", "/real");
    link_to("relative", "real/sub");
    link_to("far-up", "../../../../../../real");
    check("/absolute/x", false, "/real/x");
    check("/relative/f", true, "/real/sub/f");
    check("/far-up/g", true, "/real/g");
}

FACT(the_target_of_a_dangling_link_is_made)
{
    check("/etc", false, "/etc");
    link_to("etc/resolv.conf", "../run/systemd/resolv.conf");
    link_to("etc/absolute", "/var/new/place");
    link_to("etc/chain", "absolute-2");
    link_to("etc/absolute-2", "/chained");
    link_to("etc/out", "../../../../../../../tmp/out-of-place");
    check("/etc/resolv.conf", true, "/run/systemd/resolv.conf");
    check("/etc/absolute", false, "/var/new/place");
    check("/etc/chain", true, "/chained");
    check("/etc/out", true, "/tmp/out-of-place");
    assert_int_equal(access("/tmp/out-of-place", F_OK), -1);
}

FACT(links_without_end_are_refused)
{
    struct err err = ERR_INIT;
    int fd = -1;
    link_to("a", "b");
    link_to("b", "a");
    assert_int_equal(init_open_or_create(w->root_fd, "/a", false, &fd, &err), -ELOOP);
    link_to("grows", "grows/x");
    err_clear(&err);
    assert_true(init_open_or_create(w->root_fd, "/grows", false, &fd, &err) < 0);
    assert_int_equal(fd, -1);
}

FACT(a_file_as_parent_is_an_error)
{
    struct err err = ERR_INIT;
    int fd = -1;
    check("/file", true, "/file");
    assert_int_equal(init_open_or_create(w->root_fd, "/file/below", false, &fd, &err), -ENOTDIR);
    assert_true(err.msg[0] != '\0');
}

FACT(a_pipe_is_found_without_waiting)
{
    const char *path = fact_path("root/pipe");
    AUTO(free) char *where = NULL;
    assert_int_equal(mkfifo(path, 0600), 0);
    where = found("/pipe", true);
    assert_string_equal(where, "/pipe");
}
