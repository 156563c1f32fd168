/* SPDX-License-Identifier: Apache-2.0 */
/* A directory's disk usage comes from project quotas where they are available, and from a tree walk otherwise. */
#include "base/counted.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "fact.h"

enum { BIG_BYTES = MIB };

static int run_shell(const char *script)
{
    const char *const argv[] = { "sh", "-c", script, NULL };
    struct proc_exit exit = { .code = 0 };
    struct err err = ERR_INIT;

    if (proc_run(&(struct proc_spec){ .path = "sh", .argv = argv }, 30000, NULL, NULL, &exit, &err) < 0)
        fail_msg("%s", err.msg);
    return exit.code;
}

static void prepare(void)
{
    if (geteuid() != 0 || run_shell("command -v mkfs.ext4 >/dev/null") != 0)
        SKIP_PROGRAM("needs root and mkfs.ext4");
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
}
ALL_FACTS(prepare, NULL);

static void unmount_disk(void)
{
    (void)umount2(fact_path("disk"), MNT_DETACH);
}
EACH_FACT(NULL, unmount_disk);

/* Mounts a file system at "disk", optionally with project quotas. Returns false on failure. */
static bool mount_disk(bool quotas)
{
    AUTO(free)
    char *script = xasprintf("cd '%s' && mkdir disk && truncate -s 32M image && "
                             "mkfs.ext4 -q %s image && mount -o loop%s image disk",
                             fact_folder(), quotas ? "-O quota,project -E quotatype=prjquota" : "",
                             quotas ? ",prjquota" : "");
    return run_shell(script) == 0;
}

/* ext4 needs CONFIG_QFMT_V2 to mount with quotas. Returns false if the kernel's configuration is unavailable. */
static bool kernel_lacks_quotas(void)
{
    return run_shell("config=$(zcat /proc/config.gz 2>/dev/null || cat /boot/config-$(uname -r)) && "
                     "! echo \"$config\" | grep -q '^CONFIG_QFMT_V2='") == 0;
}

static void write_file(const char *name, size_t bytes)
{
    AUTO(free) char *data = xcalloc(1, bytes);
    struct err err = ERR_INIT;
    if (file_write_atomic(AT_FDCWD, fact_path("%s", name), data, bytes, 0600, 0, &err) < 0)
        fail_msg("%s", err.msg);
    const int fd = open(fact_path("%s", name), O_RDONLY | O_CLOEXEC);
    assert_int_equal(syncfs(fd), 0); /* sync() would also save what a test beside this one wants to lose. */
    close(fd);
}

static void assert_disk_usage(const char *name, int64_t from_bytes, int64_t files)
{
    int64_t have, bytes = path_disk_use(fact_path("%s", name), &have);
    print_message("    %s: %lld bytes, %lld files\n", name, (long long)bytes, (long long)have);
    assert_in_range(bytes, from_bytes, from_bytes + 64 * KIB);
    assert_int_equal(have, files);
}

static bool is_counted(const char *name)
{
    AUTO(close) int fd = open(fact_path("%s", name), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int64_t bytes, files;

    assert_true(fd >= 0);
    return directory_counted(fd, &bytes, &files);
}

FACT(a_directory_without_a_project_quota_is_walked)
{
    assert_true(mount_disk(false));
    assert_int_equal(path_mkdirs(fact_path("disk/a"), 0700, NULL), 0);
    path_count(fact_path("disk/a"));
    assert_false(is_counted("disk/a"));
    write_file("disk/a/x", BIG_BYTES);
    assert_disk_usage("disk/a", BIG_BYTES, 2);
}

FACT(project_quotas_are_used_where_available)
{
    if (!mount_disk(true)) {
        assert_true(kernel_lacks_quotas());
        SKIP("this kernel has no project quotas");
    }
    assert_int_equal(path_mkdirs(fact_path("disk/a/upper"), 0700, NULL), 0);
    path_count(fact_path("disk/a")); /* The directory is not empty. */
    assert_false(is_counted("disk/a"));
    assert_int_equal(path_mkdirs(fact_path("disk/b"), 0700, NULL), 0);
    path_count(fact_path("disk/b"));
    assert_int_equal(path_mkdirs(fact_path("disk/b/upper"), 0700, NULL), 0);
    write_file("disk/b/upper/x", BIG_BYTES);
    write_file("disk/a/y", BIG_BYTES);
    assert_true(is_counted("disk/b/upper"));
    assert_disk_usage("disk/b", BIG_BYTES, 3);
    assert_disk_usage("disk/b/upper", BIG_BYTES, 3);
    assert_int_equal(unlink(fact_path("disk/b/upper/x")), 0);
    assert_disk_usage("disk/b", 0, 2);
    assert_int_equal(rename(fact_path("disk/a/y"), fact_path("disk/b/y")), -1);
    assert_int_equal(errno, EXDEV);
}
