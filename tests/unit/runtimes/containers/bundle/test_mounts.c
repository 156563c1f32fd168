/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "base/file.h"
#include "bundle/mounts.h"
#include "fact.h"

static const struct mount_line common[] = {
    { "/proc", "proc", "proc", "" },     { "/dev", "tmpfs", "tmpfs", "" },  { "/dev/shm", "bind", "/run/shm", "" },
    { "/sys", "sysfs", "sysfs", "" },    { "/etc/name", "bind", "/n", "" }, { "/etc/none", "bind", NULL, "" },
    { "/dev/pts", "devpts", "pts", "" },
};

/* Each place with its source, in order; or the objection. */
static char *planned(const char *const *paths, size_t len, bool privileged)
{
    struct rt_mount mounts[8] = { { .container_path = NULL } };
    const struct rt_container_config config = { .mounts = mounts,
                                                .mounts_len = len,
                                                .security = { .privileged = privileged } };
    AUTO(mount_plan_done) struct mount_plan plan = { .len = 0 };
    struct buf text = BUF_INIT(4096);
    struct err err = ERR_INIT;
    for (size_t i = 0; i < len; i++)
        mounts[i] = (struct rt_mount){ .container_path = paths[i], .host_path = "own" };
    if (mount_plan(common, ARRAY_LEN(common), &config, &plan, &err) < 0)
        return xstrdup(err.msg);
    for (size_t i = 0; i < plan.len; i++)
        buf_printf(&text, "%s%s%s", i ? " " : "", plan.lines[i].destination,
                   str_eq(plan.lines[i].source, "own") ? "*" : "");
    return buf_take(&text);
}

#define PLANNED(expected, privileged, ...)                                                 \
    do {                                                                                   \
        const char *const paths[] = { __VA_ARGS__ };                                       \
        AUTO(free) char *got = planned(paths, sizeof(paths) / sizeof(char *), privileged); \
        assert_string_equal(got, expected);                                                \
    } while (0)

FACT(outer_mounts_come_first_whosever_they_are)
{
    PLANNED("/z* /etc* /b* /etc/name /b/c* /b/c/d* /sys /proc /dev /dev/shm /dev/pts", false, "/b/c/d", "/b//c/", "/z",
            "/etc", "/b");
}

/* A link in a volume may lead to /dev: what was mounted through it lies below the true one then. */
FACT(the_trees_of_the_runtime_cover_all_that_came_before)
{
    PLANNED("/v* /etc/name /v/link/null* /sys /sys/x* /proc /proc/cpuinfo* /dev /dev/pts /dev/shm* /dev/kvm*", false,
            "/dev/shm", "/v", "/v/link/null", "/dev/kvm", "/proc/cpuinfo", "/sys/x");
}

FACT(no_volume_replaces_the_root_or_proc)
{
    static const char *const refused[] = { "/", "/..", "/proc", "/proc/self", "/proc/sys", "/x/../proc/cpuinfo/.." };

    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        AUTO(free) char *got = planned(&refused[i], 1, false);
        if (!str_has_prefix(got, "mountPath /"))
            fail_msg("%s: %s", refused[i], got);
    }
    PLANNED("mountPath /: a volume cannot replace the container's root", true, "/..");
}

FACT(a_volume_hides_the_kernel_file_systems_below_it)
{
    PLANNED("/etc/name /sys /proc /dev* /dev/shm", false, "/dev");
    PLANNED("/etc/name /sys* /sys/x* /proc /dev /dev/shm /dev/pts", false, "/sys", "/sys/x");
}

FACT(options_say_propagation_and_access)
{
    const struct rt_mount mounts[] = {
        { .container_path = "/a", .host_path = "/h", .recursive_readonly = true, .denied = RT_MOUNT_DATA },
        { .container_path = "/b",
          .host_path = "/h",
          .readonly = true,
          .propagation = RT_PROPAGATION_HOST_TO_CONTAINER },
        { .container_path = "/c",
          .host_path = "/h",
          .readonly = true,
          .recursive_readonly = true,
          .propagation = RT_PROPAGATION_BIDIRECTIONAL },
    };
    static const char *const expected[] = { "rbind,rprivate,rw,noexec,nosuid,nodev", "rbind,rslave,ro",
                                            "rbind,rshared,rro" };
    const struct rt_container_config config = { .mounts = mounts, .mounts_len = ARRAY_LEN(mounts) };
    AUTO(mount_plan_done) struct mount_plan plan = { .len = 0 };
    assert_int_equal(mount_plan(NULL, 0, &config, &plan, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(expected); i++)
        assert_string_equal(plan.lines[i].options, expected[i]);
}

static const struct rt_ids nobody;

/* crun would make the volume the container's root, and open what the pod has put into its /dev. */
FACT(no_link_leads_a_volume_over_the_root)
{
    struct rt_mount mounts[] = { { .container_path = "/plain" }, { .container_path = "/link" } };
    const struct rt_container_config config = { .mounts = mounts, .mounts_len = ARRAY_LEN(mounts) };
    AUTO(arena_unref) struct arena *arena = arena_new(4096);
    struct rt_container_config settled;
    struct err err = ERR_INIT;
    AUTO(close) int root = open(fact_folder(), O_PATH | O_DIRECTORY | O_CLOEXEC);
    const struct mount_context context = { .root_fd = root, .dir = fact_folder(), .users = &nobody };
    mounts[0].host_path = mounts[1].host_path = fact_folder();
    assert_int_equal(mount_prepare(&context, &config, arena, &settled, &err), 0);
    assert_int_equal(settled.mounts_len, 2);
    assert_int_equal(symlinkat("/", root, "link"), 0);
    assert_int_equal(mount_prepare(&context, &config, arena, &settled, &err), -EINVAL);
    assert_string_equal(
        err.msg, "mountPath /link: a symbolic link leads to /, and a volume cannot replace the container's root");
}

FACT(what_another_runtime_opens_as_root_is_never_the_pods)
{
    static const char *const refused[] = {
        "/dev",        "/dev/",     "//dev",      "/tmp/../dev",  "dev",        "/dev/null", "/dev//null",
        "/dev/./null", "/dev/ptmx", "/dev/pts/0", "/dev/console", "/dev/stdin", "/dev/fd",   "/link-to-dev/null",
    };
    AUTO(arena_unref) struct arena *arena = arena_new(64 * KIB);
    AUTO(close) int root = open(fact_folder(), O_PATH | O_DIRECTORY | O_CLOEXEC);

    assert_int_equal(symlinkat("/dev", root, "link-to-dev"), 0);
    for (size_t i = 0; i < 2 * ARRAY_LEN(refused); i++) {
        const struct mount_context context = {
            .root_fd = root, .dir = fact_folder(), .users = &nobody, .oarsman_run = i % 2
        };
        const struct rt_mount mount = { .container_path = refused[i / 2], .host_path = fact_folder() };
        const struct rt_container_config config = { .mounts = &mount, .mounts_len = 1 };
        struct rt_container_config prepared;
        struct err err = ERR_INIT;

        assert_int_equal(mount_prepare(&context, &config, arena, &prepared, &err), context.oarsman_run ? 0 : -EINVAL);
    }
}
