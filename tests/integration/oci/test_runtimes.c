/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a container finds does not tell which OCI runtime has made it: crun and runc fill in what a specification leaves
 * out, each in its own way, so ours leaves out nothing of that. Runtimes also touch devices of the machine, so this
 * one's are of the test's own.
 */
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

static void own_devices(void)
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
    own_devices();
}
static void teardown(void)
{
}
ALL_FACTS(setup, teardown);

static const char *const runtimes[] = { "crun", "runc", "oarsman" };
typedef void (*ask_fn)(struct rt_container_config *c); /* what it is to have */

/* A pod for one runtime. Its id */
static struct answer begin(struct world *w, const char *runtime)
{
    world_init(w, runtime);
    w->runtime = runtime;
    world_open(w);
    struct rt_sandbox_config pod = world_pod(w, "same");
    struct answer made = world_make_pod(w, &pod);
    assert_string_equal(made.message, "");
    return made;
}

static char *output_of(const char *runtime, const char *script, ask_fn ask)
{
    struct world w;
    struct answer pod = begin(&w, runtime);
    struct rt_container_config c = world_container(&w, pod.id, "c", COMMAND("sh", "-c", script));
    ask(&c);
    char *text = world_output(&w, &c);
    world_done(&w);
    /* conmon logs the CR at the end of a terminal's lines, and oarsman-run does not. */
    for (char *cr = text; (cr = strstr(cr, "\r\n"));)
        memmove(cr, cr + 1, strlen(cr));
    return text;
}

/* Line by line: the whole is too long to be read. */
static void assert_same(const char *runtime, const char *script, ask_fn ask)
{
    AUTO(free) char *a = output_of(runtimes[0], script, ask);
    AUTO(free) char *b = output_of(runtime, script, ask);
    AUTO(strv_free) char **x = strv_split(a, '\n');
    AUTO(strv_free) char **y = strv_split(b, '\n');
    assert_true(strv_len(x) > 50);
    for (size_t i = 0; x[i] || y[i]; i++)
        if (!str_eq(x[i], y[i]))
            fail_msg("%s: %s; %s: %s", runtimes[0], str_or(x[i], "-"), runtime, str_or(y[i], "-"));
}

/* But for what crun alone makes and nobody misses: a link /dev/core, a rule for consoles; and the folder of groups,
 * which only oarsman-run makes read-only. */
static const char look[] =
    "find /dev -exec stat -c '%A %u:%g %t:%T %N' {} + | grep -v /dev/core | sort -k4; ulimit -a; umask; id;"
    "grep -E 'Umask|Groups|Sig[BIC]|Cap|NoNew|Seccomp' /proc/self/status; cat /proc/self/limits /proc/self/oom_score_adj;"
    "cat /sys/fs/cgroup/devices/devices.list 2>/dev/null | grep -v 'c 5:1 ' | sort;"
    "awk '{print $5, $5 ~ \"^/proc/|/cgroup$\" ? \"\" : substr($6, 1, 2)}' /proc/self/mountinfo | grep -v /dev/null | sort; env | sort; pwd;"
    "head -n 2 /proc/sys/kernel/shm* /proc/sys/net/ipv4/ip_unprivileged_port_start /proc/sys/net/ipv4/ping_group_range;"
    "cat /proc/interrupts | head -c1 | wc -c; ls /proc/acpi /sys/firmware | wc -l;"
    "stat -c '%A %u:%g %n' / /tmp /etc/hostname /etc/resolv.conf; readlink /proc/self/fd/0;"
    "stat -c '%A %u:%g %n' /made /made/for 2>/dev/null;"
    "stat -L -c '%F %t:%T' /dev/stdin";

static void ask_nothing(struct rt_container_config *c)
{
    (void)c;
}

static void ask_for_a_user(struct rt_container_config *c)
{
    c->security.has_uid = c->security.has_gid = true;
    c->security.uid = 1000;
    c->security.gid = 1001;
    c->security.readonly_rootfs = c->security.no_new_privs = true;
}

static void ask_for_privileges(struct rt_container_config *c)
{
    c->security.privileged = true;
}

static void ask_for_the_devices_of_the_machine(struct rt_container_config *c)
{
    static const struct rt_mount dev = { .container_path = "/dev", .host_path = "/dev" };
    ask_for_a_user(c);
    ask_for_privileges(c);
    c->mounts = &dev;
    c->mounts_len = 1;
}

static void ask_for_a_place_that_the_image_lacks(struct rt_container_config *c)
{
    static const struct rt_mount deep = { .container_path = "/made/for/it", .host_path = "/usr/share" };
    c->mounts = &deep;
    c->mounts_len = 1;
}

static void ask_for_a_terminal(struct rt_container_config *c)
{
    c->tty = true;
}

FACT(containers_are_the_same)
{
    static const struct {
        const char *name;
        ask_fn ask;
    } cases[] = {
        { "ordinary", ask_nothing },
        { "of a user", ask_for_a_user },
        { "privileged", ask_for_privileges },
        { "with the machine's devices", ask_for_the_devices_of_the_machine },
        { "with a volume", ask_for_a_place_that_the_image_lacks },
        { "with a terminal", ask_for_a_terminal },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("    %s\n", cases[i].name);
        for (size_t k = 1; k < ARRAY_LEN(runtimes); k++)
            assert_same(runtimes[k], look, cases[i].ask);
    }
}

/* ---- what runs ---- */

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
    const char *const words[] = { "sh", "-c", script };
    const struct rt_strings command = { words, 3 };
    struct executed x = { .done = false };
    (void)w->rt->containers->ops->exec_sync(w->rt->containers, id, &command,
                                            &(struct rt_call){ .done = on_executed, .user = &x });
    while (!x.done)
        (void)loop_once(w->loop, 1000);
    return x;
}

static struct answer run_one(struct world *w, const struct answer *pod, const char *name, ask_fn ask,
                             const struct rt_resources *resources)
{
    struct rt_container_config c = world_container(w, pod->id, name, COMMAND("sleep", "1000"));
    ask(&c);
    c.resources = *resources;
    struct answer a = world_create(w, &c);
    assert_string_equal(world_start(w, a.id).message, "");
    return a;
}

/* Below the mount of version 2, where both versions are there. */
static int is_hidden_there(void *path)
{
    return unshare(CLONE_NEWNS) < 0 || umount2("/sys/fs/cgroup/unified", MNT_DETACH) < 0 ? -errno : path_exists(path);
}

FACT(no_runtime_leaves_groups_that_nobody_sees)
{
    if (!path_exists("/sys/fs/cgroup/unified"))
        skip();
    for (size_t i = 0; i < ARRAY_LEN(runtimes); i++) {
        struct world w;
        struct answer pod = begin(&w, runtimes[i]);
        AUTO(free) char *path = xasprintf("/sys/fs/cgroup/unified%s", w.groups_prefix);
        int hidden = -1;
        (void)run_one(&w, &pod, "c", ask_nothing, &(struct rt_resources){ .pids = 0 });
        assert_int_equal(proc_call(is_hidden_there, path, &hidden, NULL), 0);
        world_done(&w);
        assert_int_equal(hidden, 0);
    }
}

/* As a probe does. What a command is not given is /dev/null of the machine, which the runtime passes on. */
FACT(a_command_in_a_container_leaves_the_machines_devices_as_they_are)
{
    for (size_t i = 0; i < ARRAY_LEN(runtimes); i++) {
        struct world w;
        struct stat st;
        struct answer pod = begin(&w, runtimes[i]);
        struct answer a = run_one(&w, &pod, "c", ask_for_a_user, &(struct rt_resources){ .pids = 0 });
        int code = execute(&w, a.id, "cat; echo to nobody >/dev/null; exit 7").code;
        world_done(&w);
        assert_int_equal(code, 7);
        assert_int_equal(stat("/dev/null", &st), 0);
        assert_int_equal(st.st_uid, 0);
        assert_int_equal(st.st_gid, 0);
    }
}

FACT(a_resized_container_has_what_one_has_that_was_made_so)
{
    static const char groups[] =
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
        struct answer resized = run_one(&w, &pod, "resized", ask_nothing, &before);
        struct answer made = run_one(&w, &pod, "made", ask_nothing, &after);
        struct rt_call call = world_call(&done, world_on_nothing);
        (void)w.rt->containers->ops->update_resources(w.rt->containers, resized.id, &after, &call);
        world_wait(&w, &done);
        struct executed a = execute(&w, resized.id, groups), b = execute(&w, made.id, groups);
        world_done(&w);
        print_message("    %s: %s", runtimes[i], b.output);
        assert_string_equal(done.message, "");
        assert_string_equal(a.output, b.output);
        assert_non_null(strstr(a.output, "cpu."));
    }
}
