/* SPDX-License-Identifier: Apache-2.0 */
/* test_config.c - the command line, and what wins over what. */
#include "fact.h"
#include "test.h"

#include <fcntl.h>

#include "base/file.h"

static int parse_flags(struct config *c, struct err *err, const char *const *flags)
{
    char *argv[32] = { (char *)"agent" };
    int argc = 1;
    for (; *flags; flags++)
        argv[argc++] = (char *)*flags;
    config_init(c);
    return config_parse(c, argc, argv, NULL, err);
}
static void hear(void *user, const char *message)
{
    (void)snprintf(user, ERR_MSG_MAX, "%s", message);
}
#define FLAGS(...) ((const char *const[]){ __VA_ARGS__, NULL })

static char path[32];

static void write_file(void)
{
    static const char text[] = KUBELET "port: 1111\nmaxPods: 50\nclusterDNS: [10.0.0.1]\n---\n" OARSMAN
                                       "registerTaint: false\n";
    strcpy(path, "/tmp/config-XXXXXX");
    int fd = mkstemp(path);
    ssize_t n = write(fd, text, sizeof(text) - 1);
    close(fd);
    assert_int_equal(n > 0 ? 0 : -1, 0);
}
static void remove_file(void)
{
    assert_int_equal(unlink(path), 0);
}
EACH_FACT(write_file, remove_file);

FACT(flags_in_all_their_forms)
{
    struct config c;
    struct err err = ERR_INIT;
    if (parse_flags(&c, &err,
                    FLAGS("--port", "2222", "--hostname-override=n1", "--register-node", "--register-taint=false",
                          "--v=4")) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(c.port, 2222);
    assert_string_equal(c.hostname_override, "n1");
    assert_true(c.register_node);
    assert_false(c.register_taint);
    assert_int_equal(c.verbosity, 4);
    config_done(&c);
}

FACT(repeated_lists_add_up_except_where_a_kubelet_takes_the_last)
{
    struct config c;
    struct err err = ERR_INIT;
    if (parse_flags(&c, &err,
                    FLAGS("--node-ip=192.0.2.1", "--node-ip", "192.0.2.2", "--node-labels=a=1", "--node-labels", "b=2",
                          "--cluster-dns=10.0.0.9", "--register-with-taints=a:NoSchedule,b:NoSchedule",
                          "--register-with-taints=c:NoSchedule")) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(strv_len(c.node_ips), 1);
    assert_string_equal(c.node_ips[0], "192.0.2.2");
    assert_int_equal(c.register_with_taints.len, 1);
    assert_int_equal(c.node_labels.len, 2);
    assert_int_equal(strv_len(c.cluster_dns), 1);
    config_done(&c);
    assert_int_equal(parse_flags(&c, &err, FLAGS("--node-ip=192.0.2.1", "--node-ip", "2001:db8::1")), 0);
    assert_int_equal(strv_len(c.node_ips), 2);
    config_done(&c);
}

/* /var/lib/kubelet/kubeadm-flags.env, /etc/default/kubelet, units and scripts of many years. */
FACT(flags_of_kubelets)
{
    static const struct {
        const char *flag, *reported; /* of a warning or an error; NULL: silence */
        bool refused;
    } cases[] = {
        { "--container-runtime-endpoint=unix:///run/containerd/containerd.sock", "not honoured: containers are run",
          false },
        { "--pod-infra-container-image=registry.k8s.io/pause:3.10", "not honoured: pods need no pause image", false },
        { "--container-runtime=remote", "not honoured: containers are run by this agent itself", false },
        { "--network-plugin=cni", "not honoured: see network.mode", false },
        { "--experimental-dockershim-root-directory=/x", "not honoured: containers are run", false },
        { "--cloud-provider=external", NULL, false },
        { "--cloud-provider=aws", "--cloud-provider: \"aws\" is ignored", false },
        { "--cloud-provider=", NULL, false },
        { "--cgroup-driver=systemd", NULL, false },
        { "--feature-gates=A=true,B=false",
          "not honoured: only MemoryQoS and KubeletEnsureSecretPulledImages can be switched: A=true, B=false", false },
        { "--logtostderr=true", NULL, false },
        { "--fail-swap-on=false", NULL, false },
        { "--fail-swap-on", NULL, false },
        { "--fail_swap_on=False", NULL, false },
        { "--fail-swap-on=maybe", "--fail-swap-on: expected true or false, got \"maybe\"", true },
        { "--anonymous-auth=false", NULL, false },
        { "--read-only-port=0", NULL, false },
        { "--runtime-cgroups=/system.slice/containerd.service", NULL, false },
        { "--enforce-node-allocatable=pods", NULL, false },
        { "--anonymous-auth", "--anonymous-auth: not honoured: requests without credentials are refused", false },
        { "--read-only-port=10255", "--read-only-port: not honoured: there is no port", false },
        { "--allow-privileged=false", "--allow-privileged: \"false\" is not supported", true },
        { "--enforce-node-allocatable=pods,kube-reserved", "kubeReservedCgroup (--kube-reserved-cgroup) must be",
          true },
        { "--cpu-manager-policy=static", "not honoured: static needs reservedSystemCPUs", false },
        { "--cpu-manager-policy=dynamic", "expected one of none|static", true },
        { "--reserved-cpus=1-0", "not honoured: expected a list of CPUs", false },
        { "--cpu-manager-policy-options=full-pcpus-only=true", "not honoured: cpuManagerPolicy is not static", false },
        { "--memory-manager-policy=Static", "not honoured: Static needs memory in reservedMemory", false },
        { "--reserved-memory=64:memory=1Gi", "not honoured: expected a NUMA node from 0 to 63", false },
        { "--reserved-memory=0:memory", "not honoured: memory: expected a size", false },
        { "--topology-manager-policy-options=max-allowable-numa-nodes=4", "expected at least 8", false },
        { "--topology-manager-scope=node", "not honoured: expected one of container|pod", false },
        { "--cgroup-root=", NULL, false },
        { "--file-check-frequency=0s", NULL, false },
        { "--cluster-dns=10.0.0.10, 10.0.0.11", NULL, false },
        { "--cluster-dns=10.0.0.10,kube-dns", "--cluster-dns: \"kube-dns\" is ignored", false },
        { "--node-cidr=10.0.0.0/8", "unknown flag --node-cidr", true },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char *argv[] = { (char *)"agent", (char *)cases[i].flag };
        struct config c;
        struct err err = ERR_INIT;
        char warned[ERR_MSG_MAX] = "";
        config_init(&c);
        int r = config_parse(&c, 2, argv, &(struct config_warn){ hear, warned }, &err);
        const char *reported = r < 0 ? err.msg : warned;
        if ((r < 0) != cases[i].refused ||
            (cases[i].reported ? !strstr(reported, cases[i].reported) : reported[0] != '\0'))
            fail_msg("%s: %d: %s", cases[i].flag, r, reported);
        config_done(&c);
    }
}

FACT(flags_for_fields)
{
    struct config c;
    struct err err = ERR_INIT;
    if (parse_flags(&c, &err,
                    FLAGS("--container-log-max-size=20Mi", "--container-log-max-files", "3", "--event-qps=0",
                          "--authentication-token-webhook=true", "--authorization-mode", "AlwaysAllow",
                          "--rotate-server-certificates", "--serialize-image-pulls=False", "--kube_api_qps=7",
                          "--manifest-url-header=a:b,c:d", "--experimental-bootstrap-kubeconfig=/b",
                          "--eviction-hard=memory.available<1Gi,nodefs.available<5%", "--v", "99")) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(c.log_max_bytes, 20 << 20);
    assert_int_equal(c.log_max_files, 3);
    assert_int_equal(c.event_qps, 0);
    assert_string_equal(c.authorization_mode, "AlwaysAllow");
    assert_true(c.server_tls_bootstrap);
    assert_false(c.serialize_image_pulls);
    assert_int_equal(c.api_qps, 7);
    assert_string_equal(c.static_pod_headers.items[1].value, "d");
    assert_string_equal(c.bootstrap_kubeconfig, "/b");
    assert_int_equal(c.eviction_hard.len, 2);
    assert_int_equal(c.verbosity, 99);
    config_done(&c);
}

/* Drop-ins change what the file says, in the order of their names. */
FACT(a_folder_of_drop_ins)
{
    static const struct {
        const char *name, *text;
    } files[] = {
        { "20-b.conf", KUBELET "maxPods: 70\nkubeReserved: {cpu: 2, pid: null}\nclusterDNS: [10.0.0.3]\n" },
        { "10-a.conf", KUBELET "maxPods: 60\nkubeReserved: {cpu: 1, memory: 1Gi, pid: 100}\nport: 2222\n" },
        { "15-more/x.conf", KUBELET "port: 3333\nevictionHard: {memory.available: 1Gi}\n" },
        { "30-c.yaml", "not: read" },
    };
    char dir[] = "/tmp/config-dir-XXXXXX";
    struct config c;
    struct err err = ERR_INIT;
    assert_non_null(mkdtemp(dir));
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        AUTO(free) char *name = xasprintf("%s/%s", dir, files[i].name);
        AUTO(free) char *folder = xstrndup(name, (size_t)(strrchr(name, '/') - name));
        assert_int_equal(path_mkdirs(folder, 0700, NULL), 0);
        assert_int_equal(file_write_atomic(AT_FDCWD, name, files[i].text, strlen(files[i].text), 0600, 0, NULL), 0);
    }
    int r = parse_flags(&c, &err, FLAGS("--config-dir", dir, "--config", path, "--port=4444"));
    assert_int_equal(path_remove_tree(dir, NULL), 0);
    if (r < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(c.max_pods, 70);
    assert_int_equal(c.port, 4444);
    assert_int_equal(strv_len(c.cluster_dns), 1);
    assert_string_equal(c.cluster_dns[0], "10.0.0.3");
    assert_int_equal(c.kube_reserved.len, 2);
    assert_string_equal(c.kube_reserved.items[0].value, "2");
    assert_string_equal(c.kube_reserved.items[1].value, "1Gi");
    assert_int_equal(c.eviction_hard.len, 5); /* the defaults, with another amount of memory */
    config_done(&c);
}

FACT(flags_win_over_the_file_wherever_they_stand)
{
    struct config c;
    struct err err = ERR_INIT;
    if (parse_flags(&c, &err, FLAGS("--port", "2222", "--cluster-dns=10.0.0.9", "--config", path)) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(c.port, 2222);
    assert_int_equal(c.max_pods, 50);
    assert_false(c.register_taint);
    assert_int_equal(strv_len(c.cluster_dns), 1);
    assert_string_equal(c.cluster_dns[0], "10.0.0.9");
    config_done(&c);
}

FACT(command_lines_that_are_refused)
{
    static const struct {
        const char *flags[4];
        const char *message;
    } cases[] = {
        { { "--prot=1" }, "unknown flag --prot" },
        { { "port" }, "unexpected argument \"port\": flags begin with --" },
        { { "-port", "1" }, "unexpected argument \"-port\": flags begin with --" },
        { { "--port" }, "--port: expected an integer, got nothing" },
        { { "--port=x" }, "--port: expected an integer from 1 to 65535, got \"x\"" },
        { { "--" }, "unknown flag --" },
        { { "--config=/no/such/file" }, "--config: read /no/such/file: No such file or directory" },
        { { "--config=/" }, "--config: read /: Is a directory" },
        { { "--node-ip=nonsense" }, "--node-ip: expected an IP address, got \"nonsense\"" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct config c;
        struct err err = ERR_INIT;
        assert_true(parse_flags(&c, &err, cases[i].flags) < 0);
        assert_string_equal(err.msg, cases[i].message);
        config_done(&c);
    }
}

FACT(the_file_is_named_in_its_errors)
{
    struct config c;
    struct err err = ERR_INIT;
    AUTO(free) char *want = xasprintf("%s:1: expected a map of fields", path);
    int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    assert_int_equal(write(fd, "nonsense", 8), 8);
    close(fd);
    assert_true(parse_flags(&c, &err, FLAGS("--config", path)) < 0);
    assert_string_equal(err.msg, want);
    config_done(&c);
}
