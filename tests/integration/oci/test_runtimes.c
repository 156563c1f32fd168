/* SPDX-License-Identifier: Apache-2.0 */
/* A container's environment must not depend on the OCI runtime. crun and runc have different defaults for omitted
 * fields, so our spec sets all of those fields. Runtimes also modify the host's device nodes, so the test mounts its
 * own /dev. */
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/file.h"
#include "base/proc.h"
#include "fact.h"
#include "world.h"

static void make_device(const char *path, unsigned major, unsigned minor)
{
    if (mknod(path, S_IFCHR | 0666, makedev(major, minor)) < 0 || chmod(path, 0666) < 0)
        fail_msg("mknod %s: %s", path, strerror(errno));
}

static void mount_private_dev(void)
{
    assert_int_equal(unshare(CLONE_NEWNS), 0);
    assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    assert_int_equal(mount("devices", "/dev", "tmpfs", 0, "mode=0755"), 0);
    make_device("/dev/null", 1, 3);
    make_device("/dev/zero", 1, 5);
    make_device("/dev/full", 1, 7);
    make_device("/dev/random", 1, 8);
    make_device("/dev/urandom", 1, 9);
    make_device("/dev/tty", 5, 0);
    assert_int_equal(symlink("/proc/self/fd", "/dev/fd"), 0);
    assert_int_equal(mkdir("/dev/shm", 01777), 0);
    assert_int_equal(mkdir("/dev/pts", 0755), 0);
    assert_int_equal(mount("devpts", "/dev/pts", "devpts", 0, "newinstance,ptmxmode=0666"), 0);
    assert_int_equal(symlink("pts/ptmx", "/dev/ptmx"), 0);
}

static void setup(void)
{
    world_need();
    world_leave_network();
    mount_private_dev();
}
static void teardown(void)
{
}
ALL_FACTS(setup, teardown);

static const char *const runtimes[] = { "crun", "runc", "oarsman" };
typedef void (*configure_fn)(struct rt_container_config *c); /* adjusts a container's configuration */

/* Creates a pod with the given runtime. The result contains its ID. */
static struct answer begin(struct world *w, const char *runtime)
{
    world_init(w, runtime);
    w->runtime = runtime;
    world_open(w);
    struct rt_sandbox_config pod = world_pod(w, "same");
    struct answer created = world_make_pod(w, &pod);
    assert_string_equal(created.message, "");
    return created;
}

static char *output_of(const char *runtime, const char *script, configure_fn configure)
{
    struct world w;
    struct answer pod = begin(&w, runtime);
    struct rt_container_config c = world_container(&w, pod.id, "c", COMMAND("sh", "-c", script));
    configure(&c);
    char *text = world_output(&w, &c);
    world_done(&w);
    /* conmon logs the CR at the end of a terminal's lines, and oarsman-run does not. */
    for (char *cr = text; (cr = strstr(cr, "\r\n"));)
        memmove(cr, cr + 1, strlen(cr));
    return text;
}

/* Compares line by line, because the whole output is too long for a readable failure message. */
static void assert_same(const char *runtime, const char *script, configure_fn configure)
{
    AUTO(free) char *a = output_of(runtimes[0], script, configure);
    AUTO(free) char *b = output_of(runtime, script, configure);
    AUTO(strv_free) char **x = strv_split(a, '\n');
    AUTO(strv_free) char **y = strv_split(b, '\n');
    assert_true(strv_len(x) > 50);
    for (size_t i = 0; x[i] || y[i]; i++)
        if (!str_eq(x[i], y[i]))
            fail_msg("%s: %s; %s: %s", runtimes[0], str_or(x[i], "-"), runtime, str_or(y[i], "-"));
}

/* This script prints a container's environment. It omits the /dev/core symlink and the console device rule, which
 * only crun adds and no program needs, and the mode of the cgroup mount, which only oarsman-run makes read-only. */
static const char inspect_script[] =
    "find /dev -exec stat -c '%A %u:%g %t:%T %N' {} + | grep -v /dev/core | sort -k4; ulimit -a; umask; id;"
    "grep -E 'Umask|Groups|Sig[BIC]|Cap|NoNew|Seccomp' /proc/self/status; cat /proc/self/limits /proc/self/oom_score_adj;"
    "cat /sys/fs/cgroup/devices/devices.list 2>/dev/null | grep -v 'c 5:1 ' | sort;"
    "awk '{print $5, $5 ~ \"^/proc/|/cgroup$\" ? \"\" : substr($6, 1, 2)}' /proc/self/mountinfo | grep -v /dev/null | sort; env | sort; pwd;"
    "head -n 2 /proc/sys/kernel/shm* /proc/sys/net/ipv4/ip_unprivileged_port_start /proc/sys/net/ipv4/ping_group_range;"
    "cat /proc/interrupts | head -c1 | wc -c; ls /proc/acpi /sys/firmware | wc -l;"
    "stat -c '%A %u:%g %n' / /tmp /etc/hostname /etc/resolv.conf; readlink /proc/self/fd/0;"
    "stat -c '%A %u:%g %n' /made /made/for 2>/dev/null;"
    "stat -L -c '%F %t:%T' /dev/stdin";

static void with_defaults(struct rt_container_config *c)
{
    (void)c;
}

static void with_user(struct rt_container_config *c)
{
    c->security.has_uid = c->security.has_gid = true;
    c->security.uid = 1000;
    c->security.gid = 1001;
    c->security.readonly_rootfs = c->security.no_new_privs = true;
}

static void with_privileges(struct rt_container_config *c)
{
    c->security.privileged = true;
}

static void with_host_devices(struct rt_container_config *c)
{
    static const struct rt_mount dev = { .container_path = "/dev", .host_path = "/dev" };
    with_user(c);
    with_privileges(c);
    c->mounts = &dev;
    c->mounts_len = 1;
}

static void with_missing_mount_point(struct rt_container_config *c)
{
    static const struct rt_mount deep = { .container_path = "/made/for/it", .host_path = "/usr/share" };
    c->mounts = &deep;
    c->mounts_len = 1;
}

static void with_terminal(struct rt_container_config *c)
{
    c->tty = true;
}

FACT(containers_are_the_same)
{
    static const struct {
        const char *name;
        configure_fn configure;
    } cases[] = {
        { "ordinary", with_defaults },
        { "of a user", with_user },
        { "privileged", with_privileges },
        { "with the machine's devices", with_host_devices },
        { "with a volume", with_missing_mount_point },
        { "with a terminal", with_terminal },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("    %s\n", cases[i].name);
        for (size_t k = 1; k < ARRAY_LEN(runtimes); k++)
            assert_same(runtimes[k], inspect_script, cases[i].configure);
    }
}

/* ---- running containers ---- */

struct executed {
    bool done;
    int code;
    char output[1024];
};

static void on_executed(void *user, const struct err *err, const void *result)
{
    const struct rt_exec_result *x = result;
    struct executed *ret = user;
    ret->done = true;
    ret->code = err ? -1 : x->exit_code;
    (void)snprintf(ret->output, sizeof(ret->output), "%s", err ? err->msg : x->output);
}

static struct executed execute(struct world *w, const char *id, const char *script)
{
    const char *const argv[] = { "sh", "-c", script };
    const struct rt_strings command = { argv, 3 };
    struct executed x = { .done = false };
    (void)w->rt->containers->ops->exec_sync(w->rt->containers, id, &command,
                                            &(struct rt_call){ .done = on_executed, .user = &x });
    while (!x.done)
        (void)loop_once(w->loop, 1000);
    return x;
}

static struct answer run_one(struct world *w, const struct answer *pod, const char *name, configure_fn configure,
                             const struct rt_resources *resources)
{
    struct rt_container_config c = world_container(w, pod->id, name, COMMAND("sleep", "1000"));
    configure(&c);
    c.resources = *resources;
    struct answer a = world_create(w, &c);
    assert_string_equal(world_start(w, a.id).message, "");
    return a;
}

/* Checks whether the path exists underneath the cgroup v2 mount of a hybrid hierarchy. */
static int exists_under_mount(void *path)
{
    return unshare(CLONE_NEWNS) < 0 || umount2("/sys/fs/cgroup/unified", MNT_DETACH) < 0 ? -errno : path_exists(path);
}

FACT(no_runtime_leaves_directories_hidden_under_the_cgroup2_mount)
{
    if (!path_exists("/sys/fs/cgroup/unified"))
        SKIP("needs the hybrid cgroup layout");
    for (size_t i = 0; i < ARRAY_LEN(runtimes); i++) {
        struct world w;
        struct answer pod = begin(&w, runtimes[i]);
        AUTO(free) char *path = xasprintf("/sys/fs/cgroup/unified%s", w.groups_prefix);
        int hidden = -1;
        (void)run_one(&w, &pod, "c", with_defaults, &(struct rt_resources){ .pids = 0 });
        assert_int_equal(proc_call(exists_under_mount, path, &hidden, NULL), 0);
        world_done(&w);
        assert_int_equal(hidden, 0);
    }
}

/* The command runs like an exec probe. Its unused streams are the host's /dev/null, which the runtime passes on. */
FACT(exec_does_not_change_the_owner_of_host_devices)
{
    for (size_t i = 0; i < ARRAY_LEN(runtimes); i++) {
        struct world w;
        struct stat st;
        struct answer pod = begin(&w, runtimes[i]);
        struct answer a = run_one(&w, &pod, "c", with_user, &(struct rt_resources){ .pids = 0 });
        int code = execute(&w, a.id, "cat; echo to nobody >/dev/null; exit 7").code;
        world_done(&w);
        assert_int_equal(code, 7);
        assert_int_equal(stat("/dev/null", &st), 0);
        assert_int_equal(st.st_uid, 0);
        assert_int_equal(st.st_gid, 0);
    }
}

FACT(a_resized_container_has_the_same_limits_as_a_new_one)
{
    static const char limits_script[] =
        "cd /sys/fs/cgroup; for f in cpu/cpu.shares cpu/cpu.cfs_quota_us memory/memory.limit_in_bytes"
        " memory/memory.memsw.limit_in_bytes cpu.weight cpu.max memory.max memory.swap.max"
        " memory.oom.group; do [ ! -e $f ] || echo \"$f $(cat $f)\"; done";
    const struct rt_resources before = { .cpu_shares = 102, .cpu_quota_us = 20000, .memory_bytes = 64 << 20 };
    const struct rt_resources after = {
        .cpu_shares = 512, .cpu_quota_us = 50000, .cpu_period_us = 100000, .memory_bytes = 32 << 20
    };
    for (size_t i = 0; i < ARRAY_LEN(runtimes); i++) {
        struct world w;
        struct answer pod = begin(&w, runtimes[i]), done = { .done = false };
        struct answer resized = run_one(&w, &pod, "resized", with_defaults, &before);
        struct answer created = run_one(&w, &pod, "made", with_defaults, &after);
        struct rt_call call = world_call(&done, world_on_nothing);
        (void)w.rt->containers->ops->update_resources(w.rt->containers, resized.id, &after, &call);
        world_wait(&w, &done);
        struct executed a = execute(&w, resized.id, limits_script), b = execute(&w, created.id, limits_script);
        world_done(&w);
        print_message("    %s: %s", runtimes[i], b.output);
        assert_string_equal(done.message, "");
        assert_string_equal(a.output, b.output);
        assert_non_null(strstr(a.output, "cpu."));
    }
}
