/* SPDX-License-Identifier: Apache-2.0 */
/* Volumes that runc accepts work, and only the mounts that a pod requests reach the node. */
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/file.h"
#include "base/proc.h"
#include "fact.h"
#include "steps.h"

ALL_FACTS(steps_begin, steps_end);

static void add_volume(struct rt_container_config *c, const char *path, const char *source)
{
    add_mount(c, (struct rt_mount){ .container_path = path, .host_path = source });
}

static void add_bidirectional(struct rt_container_config *c, const char *path, const char *source)
{
    c->security.privileged = true;
    add_mount(c, (struct rt_mount){
                     .container_path = path, .host_path = source, .propagation = RT_PROPAGATION_BIDIRECTIONAL });
}

FACT(urandom_can_replace_random)
{
    struct rt_container_config c = script_in(w.pod_id, "stat -c %t:%T /dev/random");

    add_volume(&c, "/dev/random", "/dev/urandom");
    assert_string_equal(result_of(&c), "1:9\n");
}

/* A tmpfs stands in for the node's /dev in the test's mount namespace. */
FACT(an_unprivileged_container_sees_the_nodes_dev_but_cannot_open_its_devices)
{
    struct rt_container_config c =
        script_in(w.pod_id, "head -c 4 /dev/zero | wc -c; cat /dev/other 2>&1; wc -c </proc/interrupts; cat /dev/log");

    add_volume(&c, "/dev", "/dev");
    add_volume(&c, "/dev/log", node_file("log", "a file\n", 0644));
    assert_int_equal(mount("dev", "/dev", "tmpfs", 0, "mode=755"), 0);
    assert_int_equal(
        mknod("/dev/null", S_IFCHR | 0666, makedev(1, 3)) | mknod("/dev/zero", S_IFCHR | 0666, makedev(1, 5)) |
            mknod("/dev/other", S_IFCHR | 0666, makedev(240, 0)) | mknod("/dev/urandom", S_IFCHR | 0666, makedev(1, 9)),
        0);
    const char *result = result_of(&c);
    assert_int_equal(umount2("/dev", MNT_DETACH), 0);
    assert_string_equal(result, "4\ncat: can't open '/dev/other': Operation not permitted\n0\na file\n");
}

FACT(a_file_at_dev_null_is_neither_the_input_nor_the_mask)
{
    struct rt_container_config c = script_in(w.pod_id, "cat - /proc/interrupts; echo end");

    add_volume(&c, "/dev/null", node_file("secret", "only for root\n", 0600));
    run_as(&c, 1000);
    if (uses_oarsman_run())
        assert_string_equal(result_of(&c), "end\n");
    else
        assert_contains(result_of(&c), "failed: mountPath /dev/null");
}

FACT(volumes_can_be_below_dev_shm)
{
    const char *const pods[] = { w.pod_id, userns_pod };

    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        struct rt_container_config c =
            script_in(pods[i], "cat /dev/shm/keys/key /dev/shm/file; echo shared >/dev/shm/x");
        struct rt_container_config other = script_in(pods[i], "cat /dev/shm/x");

        add_volume(&c, "/dev/shm/file", node_file("keys/key", "value\n", 0644));
        add_volume(&c, "/dev/shm/keys", node_dir("keys"));
        assert_string_equal(result_of(&c), "value\nvalue\n");
        assert_string_equal(result_of(&other), "shared\n");
    }
}

FACT(no_link_in_dev_shm_leads_a_volume_into_proc)
{
    struct rt_container_config link = script_in(w.pod_id, "ln -s /proc/sys /dev/shm/link");
    struct rt_container_config c = script_in(w.pod_id, "echo it runs");

    assert_string_equal(result_of(&link), "");
    add_volume(&c, "/dev/shm/link", node_dir("keys"));
    assert_contains(result_of(&c), "symbolic link");
}

FACT(a_mount_path_can_lead_through_links_of_a_volume)
{
    const char *const pods[] = { w.pod_id, userns_pod };

    node_link("host/var/run", "../run");
    node_link("host/var/lock", "/missing/lock");
    (void)node_dir("host/run/x");
    (void)node_file("x/f", "inner\n", 0644);
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        struct rt_container_config c = script_in(pods[i], "cat /host/run/x/f /missing/lock/y/f");

        add_mount(&c, (struct rt_mount){ .container_path = "/host", .host_path = node_dir("host"), .readonly = true });
        add_volume(&c, "/host/var/run/x", node_dir("x"));
        add_volume(&c, "/host/var/lock/y", node_dir("x"));
        assert_string_equal(result_of(&c), "inner\ninner\n");
    }
}

FACT(a_mount_path_can_lead_through_links_of_the_image_into_dev_and_proc)
{
    const char *const pods[] = { w.pod_id, userns_pod };

    node_link("into-dev/shm", "/dev/shm");
    node_link("into-dev/memory", "/proc/meminfo");
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        struct rt_container_config c = script_in(pods[i], "cat /shm/app/key /memory");

        add_volume(&c, "/memory", node_file("keys/key", "value\n", 0644));
        add_volume(&c, "/shm/app", node_dir("keys"));
        next_image("into-dev", NULL);
        assert_string_equal(result_of(&c), "value\nvalue\n");
    }
}

FACT(a_file_can_replace_a_standard_stream_in_dev)
{
    struct rt_container_config c =
        script_in(w.pod_id, "echo one >>/dev/stderr; echo two >>/access.log; cat /dev/stdout");
    const char *file = node_file("output", "", 0666);

    node_link("to-stdout/access.log", "/dev/stdout");
    add_volume(&c, "/dev/stderr", file);
    add_volume(&c, "/access.log", file);
    next_image("to-stdout", NULL);
    if (uses_oarsman_run())
        assert_string_equal(result_of(&c), "one\ntwo\n");
    else
        assert_contains(result_of(&c), "failed: mountPath /dev/std");
}

static int open_new_mount_namespace(void *ret_fd)
{
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return -errno;
    *(int *)ret_fd = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    return 0;
}

/* The kernel pins only a namespace whose id is above the caller's. Recent kernels allocate these ids in batches for
 * each processor, so this tries every processor. */
static void pin_mount_namespace(const char *file)
{
    cpu_set_t all, one;
    int r = -1;

    assert_int_equal(sched_getaffinity(0, sizeof(all), &all), 0);
    for (int cpu = 0; r < 0 && cpu < CPU_SETSIZE; cpu++) {
        AUTO(close) int fd = -1;

        if (!CPU_ISSET(cpu, &all))
            continue;
        CPU_ZERO(&one);
        CPU_SET(cpu, &one);
        assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
        assert_int_equal(proc_call(open_new_mount_namespace, &fd, &r, NULL), 0);
        AUTO(free) char *source = xasprintf("/proc/self/fd/%d", fd);
        r = mount(source, file, NULL, MS_BIND, NULL);
    }
    assert_int_equal(sched_setaffinity(0, sizeof(all), &all), 0);
    assert_int_equal(r, 0);
}

FACT(a_volume_can_contain_a_pinned_mount_namespace)
{
    const char *const pods[] = { w.pod_id, userns_pod }, *dir = node_dir("run/ns"),
                      *file = node_file("run/ns/mnt", "", 0644);
    const char *results[2 * ARRAY_LEN(pods)];

    (void)node_file("run/file", "here\n", 0644);
    assert_int_equal(mount(dir, dir, NULL, MS_BIND, NULL), 0);
    assert_int_equal(mount(NULL, dir, NULL, MS_PRIVATE, NULL), 0);
    pin_mount_namespace(file);
    for (size_t i = 0; i < ARRAY_LEN(results); i++) {
        struct rt_container_config c = script_in(pods[i / 2], "cat /host/file");

        add_mount(
            &c, (struct rt_mount){ .container_path = "/host",
                                   .host_path = node_dir("run"),
                                   .propagation = i % 2 ? RT_PROPAGATION_HOST_TO_CONTAINER : RT_PROPAGATION_PRIVATE });
        add_volume(&c, "/host/inner", node_dir("x"));
        results[i] = result_of(&c);
    }
    assert_int_equal(umount2(dir, MNT_DETACH), 0);
    for (size_t i = 0; i < ARRAY_LEN(results); i++)
        assert_string_equal(results[i], "here\n");
}

FACT(a_container_can_have_more_mounts_than_the_soft_limit_of_descriptors)
{
    enum { MOUNTS = 1100 };
    static struct rt_mount mounts[MOUNTS];
    static char paths[MOUNTS][16];
    struct rt_container_config c = script_in(w.pod_id, "cat /m/* | wc -l");
    const char *file = node_file("one", "x\n", 0644);
    struct rlimit before;

    for (int i = 0; i < MOUNTS; i++) {
        (void)snprintf(paths[i], sizeof(paths[i]), "/m/%d", i);
        mounts[i] = (struct rt_mount){ .container_path = paths[i], .host_path = file };
    }
    c.mounts = mounts;
    c.mounts_len = MOUNTS;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    if (uses_oarsman_run())
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 1024, before.rlim_max }), 0);
    const char *result = result_of(&c);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_string_equal(result, "1100\n");
}

/* Calico has such a volume at /sys/fs. Directories of the test stand in for the node's. */
FACT(the_runtimes_own_mounts_do_not_reach_the_node)
{
    struct rt_container_config c = script_in(w.pod_id, "cat /sys/fs/cgroup/file");

    (void)node_file("node/fs/cgroup/file", "of the node\n", 0644);
    add_bidirectional(&c, "/sys/fs", node_dir("node/fs"));
    add_bidirectional(&c, "/etc", node_dir("node/etc"));
    const char *result = result_of(&c);
    AUTO(free) char *mounts = world_read("/proc/self/mountinfo");
    assert_null(strstr(mounts, node_path("node")));
    assert_string_equal(result, "of the node\n");
}

FACT(a_bidirectional_volume_shares_every_mount_of_the_container)
{
    struct rt_container_config c =
        script_in(w.pod_id, "grep -vc shared: /proc/self/mountinfo; mount -t tmpfs x /private/x");

    add_bidirectional(&c, "/both", node_dir("both"));
    add_volume(&c, "/private", node_dir("private"));
    (void)node_file("private/x/file", "", 0644);
    assert_string_equal(result_of(&c), "0\n");
    assert_true(path_exists(node_path("private/x/file")));
}

FACT(a_bidirectional_volume_on_a_private_mount_is_refused)
{
    struct rt_container_config c = script_in(w.pod_id, "echo it runs");

    add_bidirectional(&c, "/v", w.layer_dir);
    assert_contains(result_of(&c), "but it is not a shared mount");
}

FACT(shared_memory_is_executable_and_a_memory_volume_has_no_restrictions)
{
    struct rt_container_config c = script_in(
        w.pod_id,
        "grep ' /dev/shm ' /proc/mounts | grep -c noexec; grep ' /v ' /proc/mounts | grep -cE 'nosuid|nodev'");

    if (str_eq(getenv("OARSMAN_TEST_RUNTIME"), "crun"))
        SKIP("crun does not clear the mount flags of a source");
    assert_int_equal(mount("memory", node_dir("memory"), "tmpfs", MS_NOSUID | MS_NODEV, NULL), 0);
    add_mount(&c,
              (struct rt_mount){ .container_path = "/v", .host_path = node_path("memory"), .allowed = RT_MOUNT_DATA });
    const char *result = result_of(&c);
    assert_int_equal(umount2(node_path("memory"), MNT_DETACH), 0);
    assert_string_equal(result, "0\n0\n");
}

FACT(a_volume_of_the_image_is_a_copy_on_the_nodes_disk)
{
    static const char *const volumes[] = { "/store" };
    static const struct rt_image_run run = { .volumes = { volumes, 1 } };
    const char *const pods[] = { w.pod_id, userns_pod }, *file = node_file("image/store/dir/file", "content\n", 0644);
    const struct timespec times[] = { { 1000000, 0 }, { 1000000, 0 } };

    node_link("image/store/link", "/etc/shadow");
    assert_int_equal(chown(file, 7, 8) | chmod(file, 04750), 0);
    assert_int_equal(link(file, node_path("image/store/second")) | mkfifo(node_path("image/store/fifo"), 0600), 0);
    assert_int_equal(chown(node_path("image/store"), 999, 998) | utimensat(AT_FDCWD, file, times, 0), 0);
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        struct rt_container_config c = script_in(
            pods[i], "cd /store; grep ' /store ' /proc/mounts | grep -c '^overlay'; stat -c '%u:%g %a' .; "
                     "stat -c '%u:%g %a %h %Y' dir/file; cat second; readlink link; stat -c %F fifo; touch new");

        c.security.readonly_rootfs = true;
        next_image("image", &run);
        assert_string_equal(result_of(&c), "0\n999:998 755\n7:8 4750 2 1000000\ncontent\n/etc/shadow\nfifo\n");
    }
}

FACT(a_sparse_file_in_a_volume_of_the_image_stays_sparse)
{
    static const char *const volumes[] = { "/store" };
    static const struct rt_image_run run = { .volumes = { volumes, 1 } };
    struct rt_container_config c = script_in(
        w.pod_id, "cd /store; stat -c %s sparse; [ $(stat -c %b sparse) -lt 2048 ] && echo small; head -c 6 sparse; "
                  "dd if=sparse bs=1M skip=8 count=1 2>/dev/null | head -c 7");
    const int fd = open(node_file("holes/store/sparse", "first\n", 0644), O_WRONLY | O_CLOEXEC);

    assert_int_equal(pwrite(fd, "middle\n", 7, 8 * MIB), 7);
    assert_int_equal(ftruncate(fd, 16 * MIB) | close(fd), 0);
    next_image("holes", &run);
    assert_string_equal(result_of(&c), "16777216\nsmall\nfirst\nmiddle\n");
}

FACT(a_resolv_conf_of_a_megabyte_is_written)
{
    enum { OPTION_BYTES = 1000000 };
    AUTO(free) char *option = xasprintf("%0*d", OPTION_BYTES, 0);
    const char *const options[] = { option };
    struct rt_sandbox_config config = world_pod(&w, "large-resolver");

    config.dns_servers.len = config.dns_searches.len = 0;
    config.dns_options = (struct rt_strings){ options, 1 };
    const struct answer pod = world_make_pod(&w, &config);
    assert_string_equal(pod.message, "");
    const struct rt_container_config c = script_in(pod.id, "wc -c </etc/resolv.conf");
    assert_string_equal(result_of(&c), "1000009\n");
}

FACT(a_pod_without_dns_settings_runs_on_a_node_without_resolv_conf)
{
    const struct rt_sandbox_config config = world_pod(&w, "no-resolver");

    assert_int_equal(mount("tmpfs", "/etc", "tmpfs", 0, NULL), 0); /* The test has a private mount namespace. */
    const struct answer pod = world_make_pod(&w, &config);
    assert_int_equal(umount2("/etc", MNT_DETACH), 0);
    assert_string_equal(pod.message, "");
    const struct rt_container_config c = script_in(pod.id, "wc -c </etc/resolv.conf");
    assert_string_equal(result_of(&c), "0\n");
}
