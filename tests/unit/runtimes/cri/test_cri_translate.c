/* SPDX-License-Identifier: Apache-2.0 */
#include <sys/resource.h>

#include "fact.h"
#include "translate.h"

static struct arena *arena;
static struct err err;
static struct cri_target target;
static struct rt_sandbox_config pod;
static struct rt_container_config app;
static struct rt_mount volume;
static struct cri_run_pod_sandbox_request sandbox;
static struct cri_create_container_request container;
static struct cri_container_security *const security = &container.config.linux_.security_context;

static void setup(void)
{
    arena = arena_new(SIZE_MAX);
    target = (struct cri_target){ .owner = "node", .pod_cgroup = "/root/podU" };
    pod = (struct rt_sandbox_config){ .uid = "U", .name = "web", .hostname = "web", .cgroup_parent = "/podU" };
    volume = (struct rt_mount){ .container_path = "/data", .host_path = "/srv" };
    app = (struct rt_container_config){
        .sandbox_id = "S", .name = "app", .image = "app:1", .image_id = "sha256:1", .mounts = &volume, .mounts_len = 1
    };
}

static void teardown(void)
{
    arena_unref(arena);
}
EACH_FACT(setup, teardown);

static int translate(void)
{
    const int r = cri_translate_sandbox(&pod, &target, arena, &sandbox, &err);

    return r < 0 ? r : cri_translate_container(&app, &sandbox.config, &target, arena, &container, &err);
}

static void assert_refused(const char *feature)
{
    assert_int_equal(translate(), -ENOTSUP);
    assert_non_null(strstr(err.msg, feature));
}

static struct cri_view view_sandbox(void)
{
    static const struct cri_pod_ip second = { "fd00::2" };
    static const struct cri_pod_sandbox_network_status network = { "10.0.0.2", { &second, 1 } };
    const struct cri_pod_sandbox_status status = {
        .id = "S",
        .metadata = sandbox.config.metadata,
        .network = &network,
        .labels = sandbox.config.labels,
        .annotations = sandbox.config.annotations,
    };
    struct cri_view view;

    cri_view_sandbox(&status, arena, &view);
    return view;
}

static struct cri_view view_container(struct cri_container_status status, const char *info)
{
    const struct json_pair pair = { "info", fact_json(info) };
    struct cri_view view;

    cri_view_container(&status, &(struct json_map){ &pair, 1 }, arena, &view);
    return view;
}

FACT(a_feature_is_refused_until_the_runtime_reports_it)
{
    pod.users = (struct rt_ids){ 65536, 1000 };
    assert_refused("hostUsers");
    target.handler.user_namespaces = true;
    app.security.supplemental_groups_strict = true;
    assert_refused("supplementalGroupsPolicy");
    target.features.supplemental_groups_policy = true;
    volume.recursive_readonly = true;
    assert_refused("mount /data: the CRI runtime does not support recursiveReadOnly");
    target.handler.recursive_readonly_mounts = true;
    volume.denied = RT_MOUNT_NOEXEC;
    assert_refused("bindMountOptions");
    target.features.mount_options = true;

    assert_int_equal(translate(), 0);
    const struct cri_mount *mount = container.config.mounts.items;
    assert_true(mount->recursive_read_only);
    assert_string_equal(mount->mount_options.items[0], "noexec");
    assert_int_equal(mount->gid_mappings.items[0].host_id, 65536);
    assert_int_equal(security->supplemental_groups_policy, CRI_GROUPS_STRICT);
    assert_int_equal(security->namespace_options.userns_options->mode, RT_NS_POD);
    assert_int_equal(view_sandbox().sandbox.users.len, 1000);
}

FACT(fields_that_cri_lacks_are_refused)
{
    app.resources.pids = 10;
    assert_refused("PID limit");
    app.idle_ms = 1;
    assert_refused("sleep");
    app.rlimits.of[RLIMIT_NOFILE].set = true;
    assert_refused("RLIMIT_NOFILE");
    pod.shm_bytes = 1;
    assert_refused("/dev/shm");
}

FACT(a_pod_cannot_forge_the_owner_or_the_record)
{
    const struct json_pair forged[] = { { CRI_LABEL_OWNER, "other" },
                                        { CRI_ANNOTATION_RECORD, fact_json("{'cgroupParent':'/system'}") } };

    pod.labels = pod.annotations = (struct json_map){ forged, 2 };
    assert_int_equal(translate(), 0);
    assert_true(cri_is_owned(&sandbox.config.labels, "node"));
    assert_int_equal(sandbox.config.annotations.len, 2);
    assert_string_equal(view_sandbox().record.cgroup_parent, "/podU");
}

FACT(a_sandbox_status_restores_the_configuration)
{
    const struct rt_sysctl sysctls[] = { { "net/ipv4/conf/eth0.1/rp_filter", "1" }, { "kernel.shmmax", "2" } };
    const struct rt_port_mapping port = { RT_UDP, 53, 5353, NULL };

    pod.sysctls = sysctls;
    pod.sysctls_len = 2;
    pod.ports = &port;
    pod.ports_len = 1;
    pod.privileged = true;
    pod.selinux.level = "s0:c1";
    pod.egress_bits = 1000;
    assert_int_equal(translate(), 0);
    const struct cri_view view = view_sandbox();
    const struct cri_linux_pod_sandbox_config *restored = &view.sandbox_config.linux_;
    assert_string_equal(json_map_get(&restored->sysctls, "net.ipv4.conf.eth0/1.rp_filter"), "1");
    assert_string_equal(json_map_get(&restored->sysctls, "kernel.shmmax"), "2");
    assert_true(restored->security_context.privileged);
    assert_string_equal(restored->security_context.selinux_options->level, "s0:c1");
    assert_int_equal(view.sandbox_config.port_mappings.items[0].host_port, 5353);
    assert_string_equal(json_map_get(&view.sandbox.annotations, "kubernetes.io/egress-bandwidth"), "1000");
    assert_int_equal(view.sandbox.annotations.len, 1);
    assert_string_equal(view.sandbox.cgroup, "/root/podU");
    assert_string_equal(view.sandbox.ips.items[1], "fd00::2");
    assert_int_equal(view.sandbox.state, RT_SANDBOX_READY);

    sandbox.config.annotations.len = 0;
    assert_int_equal(view_sandbox().sandbox.state, RT_SANDBOX_NOTREADY);
}

FACT(a_host_network_pod_has_no_hostname_and_no_addresses)
{
    pod.network = RT_NS_NODE;
    assert_int_equal(translate(), 0);
    assert_null(sandbox.config.hostname);
    assert_int_equal(view_sandbox().sandbox.ips.len, 0);
    assert_int_equal(security->namespace_options.network, RT_NS_NODE);
}

FACT(the_security_context_is_passed_on)
{
    char path[] = "/sys/extra";

    target.masked_paths = (char *[]){ path, NULL };
    assert_int_equal(translate(), 0);
    assert_true(STRINGS_HAVE(security->masked_paths, "/proc/kcore") && STRINGS_HAVE(security->masked_paths, path));
    assert_int_equal(security->seccomp->profile_type, CRI_PROFILE_UNCONFINED);
    assert_true(!security->apparmor && !security->selinux_options);

    app.security = (struct rt_security){
        .seccomp = RT_SECCOMP_LOCALHOST,
        .seccomp_localhost_path = "/p.json",
        .app_armor = RT_APP_ARMOR_LOCALHOST,
        .app_armor_profile = "p",
        .selinux.type = "spc_t",
        .unmasked_proc = true,
        .pid = RT_NS_TARGET,
        .target_container_id = "T",
    };
    volume.selinux_relabel = true;
    assert_int_equal(translate(), 0);
    assert_int_equal(security->masked_paths.len + security->readonly_paths.len, 0);
    assert_string_equal(security->seccomp->localhost_ref, "/p.json");
    assert_string_equal(security->apparmor->localhost_ref, "p");
    assert_string_equal(security->apparmor_profile, "localhost/p");
    assert_string_equal(security->selinux_options->type, "spc_t");
    assert_string_equal(security->namespace_options.target_id, "T");
    assert_true(container.config.mounts.items[0].selinux_relabel);
}

FACT(run_as_non_root_needs_a_valid_number)
{
    static const struct cri_int64_value root = { 0 }, user = { 1000 }, wraps = { INT64_C(1) << 32 };
    static const struct {
        struct cri_image image;
        int result;
    } cases[] = {
        { { .uid = &user }, 0 },        { { .uid = &root }, -EPERM },      { { .uid = &wraps }, -EINVAL },
        { { .username = "" }, -EPERM }, { { .username = "app" }, -EPERM },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(translate(), 0);
        assert_int_equal(cri_resolve_user(security, &cases[i].image, true, &err), cases[i].result);
    }
}

FACT(only_cgroup_v2_gets_unified_resources)
{
    const struct cri_linux_container_resources *r = &container.config.linux_.resources;

    app.resources = (struct rt_resources){ .memory_high_bytes = -1, .memory_min_bytes = 5, .cpuset_mems = "1" };
    target.counts_swap = target.oom_group = true;
    assert_int_equal(translate(), 0);
    assert_int_equal(r->unified.len, 0);
    assert_string_equal(r->cpuset_mems, "1");
    target.cgroup_v2 = true;
    assert_int_equal(translate(), 0);
    assert_string_equal(json_map_get(&r->unified, "memory.high"), "max");
    assert_string_equal(json_map_get(&r->unified, "memory.min"), "5");
    assert_string_equal(json_map_get(&r->unified, "memory.swap.max"), "0");
    assert_string_equal(json_map_get(&r->unified, "memory.oom.group"), "1");
}

FACT(a_sandbox_gets_its_size_and_not_the_limits_of_its_cgroup)
{
    pod.resources.memory_bytes = -1;
    pod.size.memory_bytes = 80;
    pod.overhead.cpu_quota_us = 25000;
    assert_int_equal(translate(), 0);
    assert_int_equal(sandbox.config.linux_.resources.memory_limit_in_bytes, 80);
    assert_int_equal(sandbox.config.linux_.overhead.cpu_quota, 25000);

    pod.resources.cpu_quota_us = 225000;
    const struct cri_update_pod_sandbox_resources_request resize =
        cri_translate_sandbox_resize("S", &pod.resources, &sandbox.config.linux_.overhead);
    assert_int_equal(resize.overhead.cpu_quota, 25000);
    assert_int_equal(resize.resources.cpu_quota, 200000);
    assert_int_equal(resize.resources.memory_limit_in_bytes, -1);
}

FACT(huge_page_limits_have_the_kernels_names)
{
    const struct cri_linux_container_resources *r = &container.config.linux_.resources;

    assert_int_equal(translate(), 0);
    assert_int_equal(r->hugepage_limits.len, 0);
    app.resources.hugepages.bytes[RT_HUGEPAGE_2MB] = 4 * MIB;
    app.resources.hugepages.bytes[RT_HUGEPAGE_512MB] = RT_HUGEPAGES_NONE;
    assert_int_equal(translate(), 0);
    assert_int_equal(r->hugepage_limits.len, 2);
    assert_int_equal(r->hugepage_limits.items[0].limit, 4 * MIB);
    assert_string_equal(r->hugepage_limits.items[1].page_size, "512MB");
    assert_int_equal(r->hugepage_limits.items[1].limit, 0);
}

FACT(stop_signals_have_the_numbers_of_the_api)
{
    static const struct {
        const char *name;
        int32_t value;
    } cases[] = { { "SIGABRT", 1 },      { "SIGTERM", 23 },     { "SIGRTMIN", 35 },
                  { "SIGRTMIN+15", 50 }, { "SIGRTMAX-14", 51 }, { "SIGRTMAX", 65 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        app.stop_signal = cases[i].name;
        assert_int_equal(translate(), 0);
        assert_int_equal(container.config.stop_signal, cases[i].value);
    }
    app.stop_signal = "SIGNOPE";
    assert_int_equal(translate(), -EINVAL);
}

FACT(a_container_in_an_unknown_state_may_still_run)
{
    const struct cri_view view = view_container((struct cri_container_status){ .state = CRI_CONTAINER_UNKNOWN }, "{");

    assert_int_equal(view.container.state, RT_CONTAINER_RUNNING);
    assert_true(view.container.unsupervised);
}

FACT(only_a_cancelled_start_that_ran_nothing_is_unfinished)
{
    static const struct {
        const char *message;
        enum rt_container_state state;
    } cases[] = {
        { "failed to create containerd task: failed to create shim task: context canceled", RT_CONTAINER_NONE },
        { "failed to create containerd task: context canceled: unknown", RT_CONTAINER_NONE },
        { "failed to create containerd task: failed to run [shim -info]: signal: killed (stderr: \"\")",
          RT_CONTAINER_NONE },
        { "failed to create containerd task: failed to create shim task: runc: signal: killed", RT_CONTAINER_EXITED },
        { "failed to start containerd task \"C\": context canceled", RT_CONTAINER_EXITED },
        { "failed to create containerd task: exec: \"context canceled\": not found", RT_CONTAINER_EXITED },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct cri_container_status status = { .state = CRI_CONTAINER_EXITED,
                                                     .reason = "StartError",
                                                     .message = cases[i].message };

        assert_int_equal(view_container(status, "{}").container.state, cases[i].state);
    }
}

FACT(the_verbose_status_names_the_cgroup)
{
    static const char *const cases[][2] = { { "/kubepods/podU/C", "C" },
                                            { "kubepods-podU.slice:crio:C", "crio-C.scope" },
                                            { "/kubepods/..", NULL },
                                            { "", NULL } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *info = arena_printf(arena, "{'pid':7,'runtimeSpec':{'linux':{'cgroupsPath':'%s'}}}", cases[i][0]);
        const struct cri_view view =
            view_container((struct cri_container_status){ .state = CRI_CONTAINER_RUNNING }, info);

        assert_true(str_eq(view.cgroup_name, cases[i][1]));
        assert_int_equal(view.container.pid, 7);
    }
}
