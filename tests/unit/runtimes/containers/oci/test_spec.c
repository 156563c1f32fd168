/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config.json, whole, against golden files, one a line for each kind of container. With UPDATE_GOLDEN=1 the files
 * are written instead; look at the difference before it is committed.
 */
#include <fcntl.h>

#include "base/file.h"
#include "bundle/capability.h"
#include "bundle/config.h"
#include "fact.h"
#include "spec.h"

#define LIST(...)                                                                                             \
    {                                                                                                         \
        ((const char *const[]){ __VA_ARGS__ }), sizeof((const char *const[]){ __VA_ARGS__ }) / sizeof(char *) \
    }

struct fixture {
    struct rt_container_config config;
    struct rt_sandbox_place place;
    struct user_ids user;
    struct spec_input in;
};

static void fill(struct fixture *f)
{
    static char shell[] = "sh", path[] = "PATH=/bin";
    static char *args[] = { shell, NULL };
    static char *env[] = { path, NULL };
    *f = (struct fixture){
        .place = { .id = "pod",
                   .hostname = "web",
                   .net_ns = "/run/s/ns/net",
                   .ipc_ns = "/run/s/ns/ipc",
                   .uts_ns = "/run/s/ns/uts",
                   .pid = RT_NS_CONTAINER,
                   .shm_dir = "/run/s/shm",
                   .resolv_conf = "/run/s/resolv.conf",
                   .hostname_file = "/run/s/hostname" },
    };
    f->in = (struct spec_input){
        .config = &f->config,
        .place = &f->place,
        .rootfs = "/run/c/rootfs",
        .cgroup_path = "/kubepods/pod/c",
        .args = args,
        .env = env,
        .cwd = "/",
        .user = &f->user,
        .capabilities = capability_default,
        .app_armor = "oarsman-default",
        .nofile_soft = 1024,
        .nofile_hard = 524288,
        .pid = RT_NS_CONTAINER,
        .cgroup_version = 1,
        .swap_limit = true,
    };
}

static int spec_write(const struct spec_input *in, struct buf *out, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct oci_config config;
    const int r = spec_build(in, arena, &config, err);

    return r < 0 ? r : bundle_config_encode(&config, out, err);
}

static void compare(const struct fixture *f, const char *name)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(buf_done) struct buf golden = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(free) char *path = xasprintf(GOLDEN "/%s.json", name);
    struct err err = ERR_INIT;
    if (spec_write(&f->in, &text, &err) < 0)
        fail_msg("%s", err.msg);
    buf_putc(&text, '\n');
    if (getenv("UPDATE_GOLDEN"))
        assert_int_equal(file_write_atomic(AT_FDCWD, path, text.data, text.len, 0644, 0, NULL), 0);
    if (file_read(AT_FDCWD, path, &golden, &err) < 0)
        fail_msg("%s", err.msg);
    if (!str_eq(buf_str(&text), buf_str(&golden)))
        fail_msg("%s differs:\n%s", path, buf_str(&text));
}

FACT(an_ordinary_container)
{
    const struct rt_mount mounts[] = {
        { .container_path = "/data/inner", .host_path = "/host/inner", .readonly = true },
        { .container_path = "/data", .host_path = "/host/data", .propagation = RT_PROPAGATION_HOST_TO_CONTAINER },
        { .container_path = "/etc/hostname", .host_path = "/host/name", .readonly = true, .recursive_readonly = true },
    };
    struct fixture f;
    fill(&f);
    f.config.mounts = mounts;
    f.config.mounts_len = 3;
    f.config.resources = (struct rt_resources){
        .cpu_shares = 512, .cpu_quota_us = 50000, .cpu_period_us = 100000, .memory_bytes = 67108864, .pids = 100
    };
    f.config.security.readonly_rootfs = true;
    f.config.security.no_new_privs = true;
    f.user = (struct user_ids){ .uid = 1000, .gid = 1001, .groups = (int64_t[]){ 10 }, .groups_len = 1 };
    f.in.oom_score_adj = 999;
    f.in.seccomp = (struct spec_seccomp){ .kind = SPEC_SECCOMP_PROGRAM, .data = "program", .len = 7 };
    compare(&f, "ordinary");
}

FACT(a_privileged_container)
{
    const struct spec_device devices[] = { { "/dev/vda", 'b', 254, 0, 0660, 0, 6, "rwm", true, false, false } };
    struct fixture f;
    fill(&f);
    f.config.security.privileged = true;
    f.in.capabilities = capability_all;
    f.in.devices = devices;
    f.in.devices_len = 1;
    compare(&f, "privileged");
}

FACT(a_container_of_the_node)
{
    const struct spec_device devices[] = { { "/dev/kvm", 'c', 10, 232, 0660, 0, 0, "rw", false, false, false } };
    struct fixture f;
    fill(&f);
    f.place.net_ns = f.place.ipc_ns = f.place.uts_ns = NULL;
    f.place.shm_dir = "/dev/shm";
    f.in.pid = RT_NS_NODE;
    f.in.cgroup_version = 2;
    f.in.swap_limit = false;
    f.in.nofile_hard = 0;
    f.in.devices = devices;
    f.in.devices_len = 1;
    f.config.tty = true;
    f.in.seccomp =
        (struct spec_seccomp){ .kind = SPEC_SECCOMP_TEXT, .data = "{\"defaultAction\":\"SCMP_ACT_ALLOW\"}", .len = 34 };
    compare(&f, "node");
}

/* The node's group of version 2 without a limit: no swap either, and the container ends as a whole. */
FACT(a_container_without_limits_on_version_2)
{
    struct fixture f;
    fill(&f);
    f.in.cgroup_version = 2;
    f.in.oom_group = true;
    compare(&f, "unified");
}

FACT(swap_and_memory_qos_are_unified_values)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct fixture f;
    fill(&f);
    f.in.cgroup_version = 2;
    f.config.resources = (struct rt_resources){ .swap_bytes = 1, .memory_high_bytes = 3, .memory_low_bytes = 2 };
    assert_int_equal(spec_write(&f.in, &text, NULL), 0);
    assert_non_null(
        strstr(buf_str(&text), fact_json("'unified':{'memory.swap.max':'1','memory.high':'3','memory.low':'2'}")));
}

/* runc would take an absent object for a request to keep all capabilities. */
FACT(empty_capability_sets_are_written)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct fixture f;
    fill(&f);
    f.in.capabilities = 0;
    assert_int_equal(spec_write(&f.in, &text, NULL), 0);
    assert_non_null(strstr(buf_str(&text), fact_json("'capabilities':{'bounding':[],'effective':[],'permitted':[]}")));
}

FACT(an_unlimited_resource_is_not_written)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct fixture f;
    fill(&f);
    f.config.resources = (struct rt_resources){ .cpu_shares = 2, .cpu_quota_us = -1, .memory_bytes = -1, .pids = -1 };
    assert_int_equal(spec_write(&f.in, &text, NULL), 0);
    assert_non_null(strstr(buf_str(&text), fact_json("],'cpu':{'shares':2}}")));
}

FACT(shared_processes)
{
    struct fixture f;
    fill(&f);
    f.place.pid_ns = "/run/s/ns/pid";
    f.in.pid = RT_NS_POD;
    f.config.security.unmasked_proc = true;
    compare(&f, "shared-pid");
    f.in.pid = RT_NS_TARGET;
    f.in.target_pid = 4711;
    compare(&f, "target-pid");
}

/* A runtime that gives its standard input to the container's user must find that read-only. */
FACT(null_is_guarded_from_users_but_not_in_what_the_machine_shares)
{
    static const struct {
        int64_t uid;
        const char *path;
        enum rt_mount_propagation propagation;
        bool guarded;
    } cases[] = {
        { 0, "/data", RT_PROPAGATION_PRIVATE, false },
        { 1000, "/data", RT_PROPAGATION_BIDIRECTIONAL, true },
        { 1000, "/dev/", RT_PROPAGATION_HOST_TO_CONTAINER, true },
        { 1000, "/dev/", RT_PROPAGATION_BIDIRECTIONAL, false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
        const struct rt_mount mount = { cases[i].path, "/host", .propagation = cases[i].propagation };
        struct fixture f;
        fill(&f);
        f.config.security.privileged = true;
        f.config.mounts = &mount;
        f.config.mounts_len = 1;
        f.user.uid = cases[i].uid;
        f.in.guards_null = true;
        assert_int_equal(spec_write(&f.in, &text, NULL), 0);
        if ((strstr(text.data, "\"destination\":\"/dev/null\"") != NULL) != cases[i].guarded)
            fail_msg("case %zu", i);
    }
}

FACT(a_container_with_the_pods_own_users)
{
    struct fixture f;
    fill(&f);
    f.place.user_ns = "/run/s/ns/user";
    f.place.users = (struct rt_ids){ 131072, 65536 };
    compare(&f, "users");
    f.in.id_mappings = true;
    compare(&f, "users-mapped");
}

FACT(the_pods_annotations_give_no_orders_to_the_runtime)
{
    const struct json_pair annotations[] = { { "run.oci.hooks.stdout", "/etc/passwd" } };
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct fixture f;
    fill(&f);
    f.config.annotations = (struct json_map){ annotations, 1 };
    assert_int_equal(spec_write(&f.in, &text, NULL), 0);
    assert_null(strstr(text.data, "run.oci"));
}

FACT(a_specification_that_is_too_large_is_refused)
{
    AUTO(buf_done) struct buf text = BUF_INIT(512);
    struct fixture f;
    fill(&f);
    assert_int_equal(spec_write(&f.in, &text, NULL), -E2BIG);
}
