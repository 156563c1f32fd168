/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mount_table.h"
#include "config/thresholds.h"
#include "container.h"
#include "fact.h"
#include "init.h"
#include "settings.h"

FACT(a_process_that_is_not_the_init_of_a_container_is_refused)
{
    struct err err = ERR_INIT;

    assert_int_equal(outer_container_check(fact_folder(), &err), -EINVAL);
    assert_true(str_has_prefix(err.msg, "must be PID 1 of a container"));
}

FACT(only_the_cgroups_of_the_container_stay_visible)
{
    static const char hybrid[] = "4:cpu,cpuacct:/../../..\n3:cpuset:/\n2:name=systemd:/../init.scope\n0::/init.scope\n";
    static const struct {
        const char *type, *point, *root, *options, *host;
        enum cgroup_mount_action action;
    } cases[] = {
        { "cgroup2", "/sys/fs/cgroup", "/../..", "rw,nsdelegate", "0::/../../init.scope\n", CGROUP_MOUNT_REPLACE },
        { "cgroup2", "/sys/fs/cgroup", "/", "rw", "0::/../../init.scope\n", CGROUP_MOUNT_KEEP },
        { "cgroup2", "/sys/fs/cgroup", "/", "rw", "0::/\n", CGROUP_MOUNT_REMOVE },
        { "cgroup2", "/host/sys/fs/cgroup", "/../..", "rw", "0::/../..\n", CGROUP_MOUNT_REMOVE },
        { "tmpfs", "/sys/fs/cgroup", "/", "rw", hybrid, CGROUP_MOUNT_KEEP },
        { "cgroup", "/sys/fs/cgroup/cpu,cpuacct", "/", "rw,cpu,cpuacct", hybrid, CGROUP_MOUNT_KEEP },
        { "cgroup", "/sys/fs/cgroup/systemd", "/..", "rw,xattr,name=systemd", hybrid, CGROUP_MOUNT_REPLACE },
        { "cgroup", "/sys/fs/cgroup/cpuset", "/", "rw,cpuset", hybrid, CGROUP_MOUNT_REMOVE },
        { "cgroup2", "/sys/fs/cgroup/unified", "/", "rw", hybrid, CGROUP_MOUNT_REMOVE },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct mount_entry m = {
            .type = cases[i].type, .point = cases[i].point, .root = cases[i].root, .options = cases[i].options
        };

        if (cgroup_mount_decide(&m, cases[i].host) != cases[i].action)
            fail_msg("case %zu: %s", i, m.point);
    }
}

FACT(the_agent_is_restarted_while_it_may_have_pods)
{
    static const struct {
        bool is_stopping;
        int code;
        int64_t ran_ms, result;
    } exits[] = {
        { false, 137, 5, 100 }, { false, 1, 5, 200 }, { false, 0, 5, 400 },      { false, 137, 60000, 100 },
        { true, 137, 5, 0 },    { true, 1, 5, 0 },    { true, 1, 5, INIT_FAIL },
    };
    struct init_state state = { .is_stopping = false }, first = state, stopping = { .is_stopping = true };

    assert_int_equal(init_after_agent_exit(&first, 1, 5), INIT_FAIL);
    assert_int_equal(init_after_agent_exit(&stopping, 0, 5), INIT_SUCCEED);
    for (size_t i = 0; i < ARRAY_LEN(exits); i++) {
        state.is_stopping = exits[i].is_stopping;
        assert_int_equal(init_after_agent_exit(&state, exits[i].code, exits[i].ran_ms), exits[i].result);
    }
}

static const struct outer_pod usual_pod = {
    .resolv_conf = "search svc.svc.k8s.test svc.k8s.test k8s.test lan\nnameserver 10.96.0.10\noptions ndots:5\n",
    .api_host = "fd00::1",
    .api_port = "443",
    .memory_bytes = 512 << 20,
};

static void fail_on_warning(void *user, const char *text)
{
    (void)user;
    fail_msg("warning: %s", text);
}

static int configure(struct config *config, const struct outer_pod *pod, const char *flags, struct err *err)
{
    AUTO(free) char *line = xasprintf("oarsman --hostname-override=v0%s", flags);
    AUTO(strv_free) char **argv = strv_split(line, ' ');

    config_init(config);
    return virtual_node_configure(config, pod, argv, &(struct config_warn){ .fn = fail_on_warning }, err);
}

FACT(the_defaults_come_from_the_pod)
{
    AUTO(config_done) struct config c = { 0 };
    AUTO(free) char *kubeconfig = virtual_node_kubeconfig(&usual_pod, "v0");
    AUTO(free) char *resolv_conf = virtual_node_resolv_conf(&usual_pod);
    struct err err = ERR_INIT;

    if (configure(&c, &usual_pod, "", &err) < 0)
        fail_msg("%s", err.msg);
    assert_string_equal(c.cluster_dns[0], "10.96.0.10");
    assert_string_equal(c.cluster_domain, "k8s.test");
    assert_string_equal(resolv_conf, "nameserver 10.96.0.10\n");
    assert_string_equal(c.kubeconfig, VIRTUAL_NODE_KUBECONFIG);
    assert_non_null(strstr(kubeconfig, "'https://[fd00::1]:443'"));
    assert_non_null(strstr(kubeconfig, "as: 'system:node:v0'"));
    assert_null(c.network_mode);
    assert_true(c.register_node);
    assert_int_equal(c.node_labels.len, 0);
    assert_int_equal(c.wasm_compile_bytes, 256 << 20);
    assert_int_equal(config_shutdown_seconds(&c), 30);
}

FACT(the_disk_threshold_is_above_the_hosts_but_below_the_free_space)
{
    static const struct {
        int64_t available_mib;
        const char *threshold;
    } cases[] = { { 900, "201Mi" }, { 300, "201Mi" }, { 30, "21Mi" }, { 0, "1Mi" } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(config_done) struct config c = { 0 };
        struct outer_pod pod = usual_pod;
        struct err err = ERR_INIT;

        pod.disk_bytes = 1000 << 20;
        pod.disk_available_bytes = cases[i].available_mib << 20;
        assert_int_equal(configure(&c, &pod, "", &err), 0);
        assert_string_equal(config_threshold(&c.eviction_hard, "nodefs.available"), cases[i].threshold);
    }
}

FACT(flags_replace_the_defaults)
{
    AUTO(config_done) struct config c = { 0 };
    struct err err = ERR_INIT;

    if (configure(&c, &usual_pod,
                  " --cluster-dns=10.0.0.1 --kubeconfig=/k --network-mode=cni --bridge-cidr=10.9.0.0/24", &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(strv_len(c.cluster_dns), 1);
    assert_string_equal(c.cluster_dns[0], "10.0.0.1");
    assert_string_equal(c.kubeconfig, "/k");
    assert_string_equal(c.network_mode, "cni");
    assert_string_equal(c.bridge_cidr, "10.9.0.0/24");
}

static void count_warning(void *user, const char *text)
{
    assert_true(str_has_prefix(text, "--node-labels may not apply to an existing Node"));
    (*(int *)user)++;
}

FACT(the_host_supplies_the_topology_and_the_client_ca_unless_a_flag_does)
{
    AUTO(strv_free)
    char **argv = strv_split("oarsman --hostname-override=v0 --client-ca-file=/own "
                             "--node-labels=topology.kubernetes.io/zone=own",
                             ' ');
    AUTO(config_done) struct config of_host = { 0 }, of_flags = { 0 };
    struct outer_pod pod = usual_pod;
    struct err err = ERR_INIT;
    int warnings = 0;

    config_init(&of_flags);
    pod.zone = "a";
    pod.region = "";
    pod.host_client_ca = "/host";
    assert_int_equal(configure(&of_host, &pod, "", &err), 0);
    assert_string_equal(of_host.client_ca_file, "/host");
    assert_int_equal(of_host.node_labels.len, 1);
    assert_string_equal(of_host.node_labels.items[0].value, "a");

    const struct config_warn warn = { .fn = count_warning, .user = &warnings };
    assert_int_equal(virtual_node_configure(&of_flags, &pod, argv, &warn, &err), 0);
    assert_string_equal(of_flags.client_ca_file, "/own");
    assert_int_equal(of_flags.node_labels.len, 1);
    assert_string_equal(of_flags.node_labels.items[0].value, "own");
    assert_int_equal(warnings, 1);
}

FACT(a_setting_that_cannot_work_is_refused_by_name)
{
    static const struct outer_pod unlimited = { .memory_bytes = 0 }, without_api = { .memory_bytes = 1 << 30 };
    static const struct {
        const struct outer_pod *pod;
        const char *flags, *error;
    } cases[] = {
        { &unlimited, "", "resources.limits.memory: " },
        { &without_api, "", "KUBERNETES_SERVICE_HOST " },
        { &usual_pod, " --hostname-override=", "--hostname-override: " },
        { &usual_pod, " --hostname-override=..", "--hostname-override: " },
        { &usual_pod, " --hostname-override=a'b", "--hostname-override: " },
        { &usual_pod, " --register-node=false --node-labels=a=b", "--node-labels: set this in the Node" },
        { &usual_pod, " --register-node=false --register-with-taints=a:NoSchedule", "--register-with-taints: set" },
        { &usual_pod, " --cloud-provider=external", "--cloud-provider: " },
        { &usual_pod, " --network-services=builtin", "--network-services: " },
        { &usual_pod, " --cpu-manager-policy=static --reserved-cpus=0", "--cpu-manager-policy: a virtual node" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(config_done) struct config c = { 0 };
        struct err err = ERR_INIT;

        if (configure(&c, cases[i].pod, cases[i].flags, &err) != -EINVAL || !str_has_prefix(err.msg, cases[i].error))
            fail_msg("case %zu: %s", i, err.msg);
    }
}
