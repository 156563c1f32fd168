/* SPDX-License-Identifier: Apache-2.0 */
/* Tests pods that have their own user namespace. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "fact.h"
#include "world.h"

enum { FIRST = 200 * 65536 };

static struct world w;

static void setup(void)
{
    world_need();
    world_leave_network();
    world_init(&w, "users");
    w.bridged = true;
    world_open(&w);
}

static void teardown(void)
{
    struct stat st;

    world_done(&w);
    assert_int_equal(stat("/dev/null", &st), 0);
    assert_int_equal(st.st_uid, 0); /* Some runtimes have changed the owner of /dev/null. */
}
ALL_FACTS(setup, teardown);

static struct rt_sandbox_config pod_of(const char *uid, uint32_t first)
{
    struct rt_sandbox_config pod = world_pod(&w, uid);

    pod.network = RT_NS_POD;
    pod.users = (struct rt_ids){ first, 65536 };
    return pod;
}

static const char *create_userns_pod(const struct rt_sandbox_config *config)
{
    static char id[80];
    struct answer pod = world_make_pod(&w, config);

    assert_string_equal(pod.message, "");
    (void)snprintf(id, sizeof(id), "%s", pod.id);
    return id;
}

static void expect(const struct rt_container_config *config, const char *text)
{
    AUTO(free) char *output = world_output(&w, config);

    assert_string_equal(output, text);
}

static char *volume(const char *name, uid_t uid, gid_t gid)
{
    char *path = xasprintf("%s/%s", w.volumes_dir, name);
    AUTO(free) char *file = xasprintf("%s/file", path);
    struct err err = ERR_INIT;

    assert_int_equal(path_mkdirs(path, 0755, &err), 0);
    assert_int_equal(file_write_atomic(AT_FDCWD, file, "x\n", 2, 0640, 0, &err), 0);
    assert_int_equal(chown(file, uid, gid), 0);
    return path;
}

static void assert_owner(const char *dir, const char *name, uid_t uid, gid_t gid)
{
    AUTO(free) char *path = xasprintf("%s/%s", dir, name);
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_uid, uid);
    assert_int_equal(st.st_gid, gid);
}

FACT(root_in_the_pod_is_unprivileged_on_the_host)
{
    const struct rt_sandbox_config config = pod_of("root", FIRST);
    struct rt_container_config c =
        world_container(&w, create_userns_pod(&config), "root",
                        COMMAND("sh", "-c",
                                "cat /proc/self/uid_map /proc/self/gid_map; id -u; stat -c %u:%g / /bin /dev/shm "
                                "/etc/resolv.conf /etc/hostname; touch /new"));
    struct answer a = world_run(&w, &c);
    AUTO(free) char *upper = xasprintf("%s/containers/%s/upper", w.state_dir, a.id);
    AUTO(free) char *output = world_log_text(a.log_path);

    assert_string_equal(output, "         0   13107200      65536\n         0   13107200      65536\n0\n"
                                "0:0\n0:0\n0:0\n0:0\n0:0\n");
    assert_owner(upper, "new", FIRST, FIRST);
}

FACT(files_of_volumes_have_the_owners_they_have_on_the_node)
{
    const struct rt_sandbox_config config = pod_of("volumes", FIRST);
    AUTO(free) char *outer = volume("outer", 0, 2000), *inner = volume("inner", 1000, 1001);
    AUTO(free) char *hosts = xasprintf("%s/file", inner);
    const struct rt_mount mounts[] = {
        { .container_path = "/outer", .host_path = outer },
        { .container_path = "/outer/inner", .host_path = inner, .readonly = true, .denied = RT_MOUNT_DATA },
        { .container_path = "/etc/hosts", .host_path = hosts },
        { .container_path = "/dev/termination-log", .host_path = hosts },
    };
    struct rt_container_config c =
        world_container(&w, create_userns_pod(&config), "volumes",
                        COMMAND("sh", "-c",
                                "stat -c %u:%g /outer/file /outer/inner/file /etc/hosts /dev/termination-log; "
                                "touch /outer/new; cat /outer/file; touch /outer/inner/new"));

    c.mounts = mounts;
    c.mounts_len = ARRAY_LEN(mounts);
    expect(&c, "0:2000\n1000:1001\n1000:1001\n1000:1001\nx\ntouch: /outer/inner/new: Read-only file system\n");
    assert_owner(outer, "new", 0, 0);
    c.name = "alice";
    c.log_path = "alice.log";
    c.command = (struct rt_strings){ COMMAND("sh", "-c", "touch /tmp/of-alice /outer/of-alice 2>&1; id") };
    c.security.username = "alice";
    expect(&c,
           "touch: /outer/of-alice: Permission denied\nuid=1000(alice) gid=1001(alice) groups=10(wheel),1001(alice)\n");
}

FACT(a_file_system_that_cannot_be_mapped_is_named)
{
    const struct rt_sandbox_config config = pod_of("proc", FIRST);
    const struct rt_mount mount = { .container_path = "/host-proc", .host_path = "/proc" };
    struct rt_container_config c = world_container(&w, create_userns_pod(&config), "proc", COMMAND("true"));

    c.mounts = &mount;
    c.mounts_len = 1;
    assert_string_equal(world_create(&w, &c).message,
                        "failed to set MOUNT_ATTR_IDMAP on /proc: Invalid argument (maybe the filesystem used doesn't "
                        "support idmap mounts on this kernel?)");
}

FACT(a_pod_can_configure_its_own_network_namespace)
{
    struct rt_sandbox_config config = pod_of("network", FIRST);
    const struct rt_sysctl sysctls[] = { { "net.ipv4.ip_local_port_range", "2000 3000" },
                                         { "kernel.shm_rmid_forced", "1" },
                                         { "kernel.domainname", "example" },
                                         { "user.max_user_namespaces", "7" } };

    config.sysctls = sysctls;
    config.sysctls_len = ARRAY_LEN(sysctls);
    struct rt_container_config c = world_container(
        &w, create_userns_pod(&config), "network",
        COMMAND("sh", "-c",
                "ip link set lo down && ip link set lo up && ping -c 1 127.0.0.1 | grep -c 'bytes from'; "
                "cd /proc/sys; cat net/ipv4/ip_local_port_range kernel/shm_rmid_forced "
                "kernel/domainname user/max_user_namespaces net/ipv4/ping_group_range"));
    static const char *const add[] = { "NET_ADMIN" };

    c.security.add_capabilities = (struct rt_strings){ add, 1 };
    expect(&c, "1\n2000\t3000\n1\nexample\n7\n0\t65535\n");
}

FACT(stdout_can_be_reopened)
{
    const struct rt_sandbox_config config = pod_of("outputs", FIRST);
    struct rt_container_config c =
        world_container(&w, create_userns_pod(&config), "outputs",
                        COMMAND("sh", "-c", "echo once >/dev/stdout; echo more >/dev/stdout"));

    expect(&c, "once\nmore\n");
    c.name = "alice";
    c.log_path = "alice-again.log";
    c.security.username = "alice";
    expect(&c, "once\nmore\n");
}

FACT(files_created_for_the_container_belong_to_its_root)
{
    static const char *const volumes[] = { "/data/volume" };
    static const struct rt_image_run run = { .working_dir = "/work/here", .volumes = { volumes, 1 } };
    const struct rt_sandbox_config config = pod_of("made", FIRST);
    struct rt_container_config c = world_container(
        &w, create_userns_pod(&config), "made",
        COMMAND("sh", "-c",
                "pwd; stat -c %u . .. /data /data/volume; touch /data/volume/new && ls /data/volume; touch new 2>&1"));

    const struct rt_image_run *before = w.image.run;

    w.image.run = &run;
    c.security.readonly_rootfs = true;
    expect(&c, "/work/here\n0\n0\n0\n0\nnew\ntouch: new: Read-only file system\n");
    w.image.run = before;
}

FACT(a_privileged_container_has_privileges_only_in_its_pod)
{
    const struct rt_sandbox_config config = pod_of("privileged", FIRST);
    struct rt_container_config c = world_container(
        &w, create_userns_pod(&config), "privileged",
        COMMAND("sh", "-c",
                "mount -t tmpfs x /tmp && echo mounted; exec 2>&-; (echo 1 >/proc/sys/kernel/panic) || echo refused; "
                "head -c 1 /dev/kmsg || echo refused"));

    c.security.privileged = true;
    expect(&c, "mounted\nrefused\nrefused\n");
}

FACT(a_shared_pid_namespace_belongs_to_the_user_namespace)
{
    struct rt_sandbox_config config = pod_of("pids", FIRST);

    config.pid = RT_NS_POD;
    struct rt_container_config c = world_container(&w, create_userns_pod(&config), "pids",
                                                   COMMAND("sh", "-c", "cat /proc/1/comm; grep Uid /proc/1/status"));

    expect(&c, "oarsman-pause\nUid:\t65535\t65535\t65535\t65535\n");
}
