/* SPDX-License-Identifier: Apache-2.0 */
/* Tests cgroup v2 device rules on the running kernel. A process in a new cgroup tries to access devices. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

#include "base/file.h"
#include "cgroup_internal.h"
#include "fact.h"

static char *dir; /* the cgroup's directory */

static void set_up(void)
{
    AUTO(free) char *mount = NULL;

    assert_int_equal(cgroup_files_mount("/proc/self/mounts", "cgroup2", NULL, &mount, NULL), 0);
    if (geteuid() != 0)
        SKIP("needs root");
    if (!mount)
        SKIP("needs a cgroup2 mount");
    dir = xasprintf("%s/oarsman-test-devices-%d", mount, (int)getpid());
    assert_int_equal(mkdir(dir, 0755), 0);
}

static void tear_down(void)
{
    if (dir)
        assert_int_equal(rmdir(dir), 0);
    free(TAKE_PTR(dir));
}
EACH_FACT(set_up, tear_down);

/* Opens or creates a device node from inside the cgroup. Returns the errno, or 0 on success. */
static int try_device(const char *path, int flags, bool create)
{
    AUTO(free) char *procs = xasprintf("%s/cgroup.procs", dir);
    const char *node = fact_path("node");
    int status;
    pid_t pid = fork();

    if (pid == 0) {
        if (file_write_value(AT_FDCWD, procs, "0", NULL) < 0)
            _exit(200);
        if (create)
            _exit(mknod(node, S_IFCHR | 0600, makedev(1, 5)) < 0 ? errno : 0);
        _exit(open(path, flags) < 0 ? errno : 0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    (void)unlink(node);
    return WEXITSTATUS(status);
}

FACT(the_last_matching_rule_wins)
{
    static const struct rt_device_rule rules[] = {
        { false, 'a', -1, -1, "rwm" }, { true, 'c', 1, 3, "rwm" }, { true, 'c', 1, 8, "r" },
        { true, 'c', 1, 9, "rwm" },    { false, 'c', 1, 9, "w" },
    };
    struct err err = ERR_INIT;

    if (cgroup_devices_attach(dir, rules, ARRAY_LEN(rules), &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(try_device("/dev/null", O_RDWR, false), 0);
    assert_int_equal(try_device("/dev/zero", O_RDONLY, false), EPERM);
    assert_int_equal(try_device("/dev/random", O_RDONLY, false), 0);
    assert_int_equal(try_device("/dev/random", O_RDWR, false), EPERM);
    assert_int_equal(try_device("/dev/urandom", O_RDONLY, false), 0);
    assert_int_equal(try_device("/dev/urandom", O_WRONLY, false), EPERM);
    assert_int_equal(try_device(NULL, 0, true), EPERM);
}

FACT(all_devices_can_be_allowed)
{
    static const struct rt_device_rule rules[] = { { true, 'a', -1, -1, "rwm" } };

    assert_int_equal(cgroup_devices_attach(dir, rules, 1, NULL), 0);
    assert_int_equal(try_device("/dev/zero", O_RDONLY, false), 0);
    assert_int_equal(try_device(NULL, 0, true), 0);
}
