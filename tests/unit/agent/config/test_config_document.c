/* SPDX-License-Identifier: Apache-2.0 */
#include "setting.h"

#include "fact.h"
#include "test.h"

struct warned {
    unsigned n;
    char last[512];
};

static void hear(void *user, const char *message)
{
    struct warned *h = user;
    h->n++;
    (void)snprintf(h->last, sizeof(h->last), "%s", message);
}

FACT(both_documents_of_one_file)
{
    static const char text[] = KUBELET "port: 1234\n"
                                       "clusterDNS: [10.96.0.10, 10.96.0.11]\n"
                                       "authentication:\n  webhook:\n    enabled: false\n    cacheTTL: 1m\n"
                                       "evictionHard: {memory.available: 1Gi}\n"
                                       "staticPodURLHeader: {Metadata-Flavor: [Google]}\n"
                                       "registerWithTaints:\n- {key: a, value: b, effect: NoSchedule}\n"
                                       "- key: c\n  effect: NoExecute\n  timeAdded: null\n"
                                       "---\n" OARSMAN "network:\n  mode: bridge\n  bridge: {name: br1}\n"
                                       "insecureRegistries: [\"127.0.0.1:5000\"]\n";
    struct config c;
    struct err err = ERR_INIT;
    struct warned warned = { 0 };
    if (parse(&c, text, &(struct config_warn){ hear, &warned }, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(warned.n, 0);
    assert_int_equal(c.port, 1234);
    assert_int_equal(strv_len(c.cluster_dns), 2);
    assert_false(c.webhook_authn);
    assert_int_equal(c.authn_cache_ttl_ms, 60000);
    assert_int_equal(c.eviction_hard.len, 1); /* the defaults are replaced, not added to */
    assert_string_equal(c.eviction_hard.items[0].key, "memory.available");
    assert_string_equal(c.static_pod_headers.items[0].key, "Metadata-Flavor");
    assert_string_equal(c.static_pod_headers.items[0].value, "Google");
    assert_int_equal(c.register_with_taints.len, 2);
    assert_string_equal(c.register_with_taints.items[1].key, "c");
    assert_string_equal(c.register_with_taints.items[1].effect, "NoExecute");
    assert_string_equal(c.network_mode, "bridge");
    assert_string_equal(c.bridge_name, "br1");
    assert_string_equal(c.insecure_registries[0], "127.0.0.1:5000");
    config_done(&c);
}

FACT(the_output_of_configz_can_be_read_again)
{
    static const char text[] = KUBELET
        "port: 1234\nclusterDNS: [10.96.0.10]\nmaxPods: 30\n"
        "authentication: {x509: {clientCAFile: /ca.crt}, webhook: {cacheTTL: 1h1m}}\n"
        "evictionHard: {memory.available: 1Gi}\ncontainerLogMaxSize: 5Mi\nsingleProcessOOMKill: true\n"
        "registerWithTaints: [{key: a, value: b, effect: NoSchedule}]\n"
        "shutdownGracePeriodByPodPriority: [{priority: 1, shutdownGracePeriodSeconds: 2}]\n";
    AUTO(buf_done) struct buf shown = BUF_TEXT, again = BUF_TEXT, file = BUF_TEXT;
    struct config c, same;
    struct err err = ERR_INIT;
    struct warned warned = { 0 };
    assert_int_equal(parse(&c, text, &(struct config_warn){ hear, &warned }, &err), 0);
    config_print_json(&c, &shown);
    buf_printf(&file, "{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, %s",
               buf_str(&shown) + 1);
    if (parse(&same, file.data, &(struct config_warn){ hear, &warned }, &err) < 0)
        fail_msg("%s: %s", err.msg, file.data);
    config_print_json(&same, &again);
    assert_string_equal(buf_str(&again), buf_str(&shown));
    assert_non_null(strstr(buf_str(&shown), "\"webhook\":{\"enabled\":true,\"cacheTTL\":\"1h1m0s\"}"));
    assert_non_null(strstr(buf_str(&shown), "\"singleProcessOOMKill\":true"));
    config_done(&c);
    config_done(&same);
    assert_int_equal(parse(&c, KUBELET, &(struct config_warn){ hear, &warned }, &err), 0);
    buf_clear(&shown);
    config_print_json(&c, &shown);
    assert_non_null(strstr(buf_str(&shown), "\"singleProcessOOMKill\":null")); /* "" would be no boolean */
    config_done(&c);
}

FACT(grace_periods_at_shutdown)
{
    static const struct {
        const char *text;
        size_t len;
        struct config_grace groups[2];
    } cases[] = {
        { KUBELET "port: 1\n", 0, { { 0, 0 } } },
        { KUBELET "shutdownGracePeriod: 30s\nshutdownGracePeriodCriticalPods: 10s\n",
          2,
          { { 0, 20 }, { 2000000000, 10 } } },
        { KUBELET "shutdownGracePeriodByPodPriority:\n- {priority: 1000, shutdownGracePeriodSeconds: 5}\n"
                  "- {shutdownGracePeriodSeconds: 60, priority: -1}\n",
          2,
          { { -1, 60 }, { 1000, 5 } } },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct config c;
        struct err err = ERR_INIT;
        if (parse(&c, cases[i].text, NULL, &err) < 0)
            fail_msg("%s", err.msg);
        struct config_graces all = config_shutdown_graces(&c);
        assert_int_equal(all.len, cases[i].len);
        assert_memory_equal(all.items, cases[i].groups, all.len * sizeof(*all.items));
        free(all.items);
        config_done(&c);
    }
}

/* Tools write every field, with zeros for those that are not set. */
FACT(zeros_that_mean_the_default)
{
    static const char text[] = KUBELET
        "port: 0\nnodeStatusUpdateFrequency: 0s\naddress: \"\"\ncgroupDriver: \"\"\n"
        "authentication:\n  x509: {}\n  webhook: {cacheTTL: 0s}\n  anonymous: {}\n"
        "authorization: {mode: \"\", webhook: {cacheAuthorizedTTL: 0s}}\n"
        "memorySwap: {}\ncrashLoopBackOff: {}\nlogging: {flushFrequency: 0, options: {json: {}}}\n"
        "syncFrequency: 0s\nshutdownGracePeriod: 0s\nclusterDNS: null\nmaxPods: 0\n"
        "cpuManagerReconcilePeriod: 0s\nimageMinimumGCAge: 0s\nevictionPressureTransitionPeriod: 0s\n";
    struct config c, defaults;
    struct err err = ERR_INIT;
    struct warned warned = { 0 };
    if (parse(&c, text, &(struct config_warn){ hear, &warned }, &err) < 0)
        fail_msg("%s", err.msg);
    if (warned.n)
        fail_msg("%s", warned.last);
    config_init(&defaults);
    assert_int_equal(c.port, defaults.port);
    assert_int_equal(c.status_update_ms, defaults.status_update_ms);
    assert_string_equal(c.address, defaults.address);
    assert_string_equal(c.cgroup_driver, defaults.cgroup_driver);
    assert_string_equal(c.authorization_mode, defaults.authorization_mode);
    assert_int_equal(c.authz_allow_ttl_ms, defaults.authz_allow_ttl_ms);
    assert_int_equal(c.max_pods, defaults.max_pods);
    config_done(&defaults);
    config_done(&c);
}

FACT(zeros_that_count)
{
    struct config c;
    struct err err = ERR_INIT;
    assert_int_equal(parse(&c, KUBELET "healthzPort: 0\nresolvConf: \"\"\nregistryPullQPS: 0\n", NULL, &err), 0);
    assert_int_equal(c.healthz_port, 0);
    assert_string_equal(c.resolv_conf, "");
    assert_int_equal(c.registry_pull_qps, 0);
    config_done(&c);
}

FACT(unsupported_values_are_reported)
{
    static const struct {
        const char *text, *warning; /* NULL: silence */
    } cases[] = {
        { "qosReserved: {memory: 50%}\n", "FILE:3: qosReserved: not honoured: requests are not reserved by QoS class" },
        { "enableContentionProfiling: no\n", NULL },
        { "logging: {options: {json: {splitStream: true}}}\n",
          "FILE:3: logging.options: not honoured: the log goes to standard error, unbuffered" },
        { "failSwapOn: no\n", NULL },
        { "runtimeRequestTimeout: 120s\n", NULL },
        { "authentication: {anonymous: {enabled: FALSE}}\n", NULL },
        { "enforceNodeAllocatable: [none]\n", NULL },
        { "enforceNodeAllocatable: [pods]\n", NULL },
        { "containerRuntimeEndpoint: \"\"\n", NULL },
        { "containerRuntimeEndpoint: unix:///run/x.sock\n",
          "FILE:3: containerRuntimeEndpoint: not honoured: containers are run by this agent itself unless runtime.criEndpoint is set" },
        { "cgroupDriver: systemd\n", NULL },
        /* newer, removed and misspelt fields, and those that other tools add */
        { "newInKubernetes: {a: [b]}\n", "FILE:3: newInKubernetes: unknown field" },
        { "metadata: {name: kubelet}\n", "FILE:3: metadata: unknown field" },
        { "MaxPods: 5\n", "FILE:3: MaxPods: unknown field: did you mean maxPods?" },
        { "authentication:\n  webhook: {enable: false}\n",
          "FILE:4: authentication.webhook.enable: unknown field: did you mean authentication.webhook.enabled?" },
        { "registerWithTaints: [{key: a, effect: NoSchedule, colour: red}]\n",
          "FILE:3: registerWithTaints[0].colour: unknown field" },
        { "port: 1\nport: 2\n", "FILE:4: port: duplicate field; line 3 is ignored" },
        { "authentication: {webhook: {enabled: false}}\nauthentication: {}\n",
          "FILE:4: authentication: duplicate field; line 3 is ignored" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *text = xasprintf(KUBELET "%s", cases[i].text);
        struct config c;
        struct err err = ERR_INIT;
        struct warned warned = { 0 };
        if (parse(&c, text, &(struct config_warn){ hear, &warned }, &err) < 0)
            fail_msg("%s", err.msg);
        if (warned.n != (cases[i].warning ? 1 : 0) || (warned.n && !str_eq(warned.last, cases[i].warning)))
            fail_msg("%s\n gave %u: %s", cases[i].text, warned.n, warned.last);
        assert_int_equal(c.max_pods, 110);
        assert_true(c.webhook_authn);
        config_done(&c);
    }
}

FACT(values_as_people_write_them)
{
    static const char text[] = KUBELET "maxPods: \"58\"\n"
                                       "port: 10_250\n"
                                       "containerLogMaxSize: 0.5Gi\n"
                                       "rotateCertificates: on\n"
                                       "seccompDefault: True\n"
                                       "singleProcessOOMKill: no\n"
                                       "enableServer: \"true\"\n"
                                       "clusterDomain: 0644\n"
                                       "clusterDNS: &dns [10.96.0.10]\n"
                                       "allowedUnsafeSysctls: *dns\n"
                                       "kubeReserved: &reserved {cpu: 1, memory: 1e9}\n"
                                       "systemReserved: {<<: *reserved, cpu: 0.5}\n"
                                       "nodeStatusUpdateFrequency: 1m0.5s\n"
                                       "podPidsLimit: 1\npodPidsLimit: 2\n";
    struct config c;
    struct err err = ERR_INIT;
    if (parse(&c, text, NULL, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(c.max_pods, 58);
    assert_int_equal(c.port, 10250);
    assert_int_equal(c.log_max_bytes, 512 << 20);
    assert_true(c.rotate_certificates && c.seccomp_default && c.enable_server);
    assert_string_equal(c.single_process_oom_kill, "false");
    assert_string_equal(c.cluster_domain, "0644");
    assert_string_equal(c.allowed_unsafe_sysctls[0], "10.96.0.10");
    assert_string_equal(c.kube_reserved.items[1].value, "1e9");
    assert_int_equal(c.system_reserved.len, 2);
    assert_string_equal(c.system_reserved.items[0].value, "0.5");
    assert_int_equal(c.status_update_ms, 60500);
    assert_int_equal(c.pod_pids_limit, 2);
    config_done(&c);
}

/* In the manner of each tool: all of them are taken, with a warning for each field that is not honoured. */
FACT(files_that_tools_write)
{
    static const struct {
        const char *tool, *text;
        unsigned warnings;
    } cases[] = {
        { "kubeadm",
          "authentication:\n  anonymous: {enabled: false}\n  webhook: {cacheTTL: 0s, enabled: true}\n"
          "  x509: {clientCAFile: /etc/kubernetes/pki/ca.crt}\n"
          "authorization: {mode: Webhook, webhook: {cacheAuthorizedTTL: 0s, cacheUnauthorizedTTL: 0s}}\n"
          "cgroupDriver: systemd\nclusterDNS: [10.96.0.10]\nclusterDomain: cluster.local\n"
          "containerRuntimeEndpoint: \"\"\ncpuManagerReconcilePeriod: 0s\ncrashLoopBackOff: {}\n"
          "evictionPressureTransitionPeriod: 0s\nhealthzBindAddress: 127.0.0.1\nhealthzPort: 10248\n"
          "logging: {flushFrequency: 0, options: {json: {infoBufferSize: \"0\"}}, verbosity: 0}\nmemorySwap: {}\n"
          "resolvConf: /run/systemd/resolve/resolv.conf\nrotateCertificates: true\nruntimeRequestTimeout: 0s\n"
          "staticPodPath: /etc/kubernetes/manifests\nstreamingConnectionIdleTimeout: 0s\n",
          0 },
        { "kind",
          "cgroupDriver: systemd\ncgroupRoot: /kubelet\nfailSwapOn: false\nimageGCHighThresholdPercent: 100\n"
          "evictionHard: {imagefs.available: 0%, nodefs.available: 0%, nodefs.inodesFree: 0%}\n"
          "staticPodPath: /etc/kubernetes/manifests\n",
          0 },
        { "EKS",
          "address: 0.0.0.0\ncgroupDriver: systemd\ncgroupRoot: /\nclusterDNS: [172.20.0.10]\n"
          "evictionHard: {memory.available: 100Mi, nodefs.available: 10%, nodefs.inodesFree: 5%}\n"
          "featureGates: {RotateKubeletServerCertificate: true}\nhairpinMode: hairpin-veth\n"
          "kubeReserved: {cpu: 70m, ephemeral-storage: 1Gi, memory: 442Mi}\nkubeReservedCgroup: /runtime\n"
          "systemReservedCgroup: /system\nlogging: {verbosity: 2}\nmaxPods: 17\nreadOnlyPort: 0\n"
          "providerID: aws:///eu-west-1a/i-0\nserializeImagePulls: false\nserverTLSBootstrap: true\n"
          "tlsCipherSuites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384]\n",
          0 },
        { "AKS",
          "authentication: {webhook: {enabled: true}}\ncontainerLogMaxFiles: 5\ncontainerLogMaxSize: 50M\n"
          "enforceNodeAllocatable: [pods]\nevictionHard: {memory.available: 100Mi, pid.available: \"2000\"}\n"
          "podPidsLimit: -1\nresolvConf: /run/systemd/resolve/resolv.conf\nrotateCertificates: true\n"
          "streamingConnectionIdleTimeout: 4h\nsystemReserved: {cpu: \"0\", memory: \"0\"}\n",
          0 },
        { "GKE",
          "readOnlyPort: 10255\nenableDebuggingHandlers: true\nmemorySwap: {}\n"
          "evictionHard: {memory.available: 100Mi, nodefs.available: 10%, pid.available: 10%}\n"
          "kubeReserved: {cpu: 60m, ephemeral-storage: 9Gi, memory: 255Mi}\n"
          "featureGates: {DynamicKubeletConfig: false}\n",
          1 },
        { "k0s",
          "cgroupsPerQOS: true\nclusterDNS: [10.96.0.10]\ncontainerRuntimeEndpoint: unix:///run/k0s/containerd.sock\n"
          "failSwapOn: false\nkubeReservedCgroup: system.slice\nkubeletCgroups: /system.slice/containerd.service\n"
          "registerWithTaints: []\nserverTLSBootstrap: true\nvolumePluginDir: /usr/libexec/k0s/kubelet-plugins\n"
          "tlsMinVersion: VersionTLS12\n",
          3 },
        { "Talos",
          "cgroupRoot: /\nkubeletCgroups: /podruntime/kubelet\nsystemCgroups: /system\nfailSwapOn: false\n"
          "logging: {format: json}\nprotectKernelDefaults: false\nseccompDefault: true\noomScoreAdj: -450\n"
          "shutdownGracePeriod: 30s\nshutdownGracePeriodCriticalPods: 10s\ntlsMinVersion: VersionTLS13\n",
          2 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *text = xasprintf(KUBELET "%s", cases[i].text);
        struct config c;
        struct err err = ERR_INIT;
        struct warned warned = { 0 };
        int r = parse(&c, text, &(struct config_warn){ hear, &warned }, &err);
        if (r == 0)
            r = config_validate(&c, &err);
        if (r < 0 || warned.n != cases[i].warnings)
            fail_msg("%s: %d, %u warnings: %s %s", cases[i].tool, r, warned.n, warned.last, err.msg);
        config_done(&c);
    }
}

FACT(errors_name_file_line_and_field)
{
    static const struct {
        const char *text, *message;
    } cases[] = {
        { "", "FILE: the file contains no configuration" },
        { "# nothing\n---\n", "FILE: the file contains no configuration" },
        { "port: 1\n", "FILE:1: kind: expected KubeletConfiguration or OarsmanConfiguration, got \"\"" },
        { "kind: Pod\napiVersion: v1\n",
          "FILE:1: kind: expected KubeletConfiguration or OarsmanConfiguration, got \"Pod\"" },
        { "kind: KubeletConfiguration\napiVersion: v1\n",
          "FILE:2: apiVersion: expected kubelet.config.k8s.io/v1beta1 for kind KubeletConfiguration, got \"v1\"" },
        { "[1, 2]\n", "FILE:1: expected a map of fields" },
        { "hello\n", "FILE:1: expected a map of fields" },
        { KUBELET "port: x\n", "FILE:3: port: expected an integer from 1 to 65535, got \"x\"" },
        { KUBELET "port: [1]\n", "FILE:3: port: expected an integer, got a list" },
        { KUBELET "enableServer: maybe\n", "FILE:3: enableServer: expected true or false, got \"maybe\"" },
        { KUBELET "failSwapOn: maybe\n", "FILE:3: failSwapOn: expected true or false, got \"maybe\"" },
        { KUBELET "authentication:\n  webhook:\n    cacheTTL: soon\n",
          "FILE:5: authentication.webhook.cacheTTL: expected a duration from 0h to 24h, got \"soon\"" },
        { KUBELET "authentication: yes\n", "FILE:3: authentication: expected a map, got \"yes\"" },
        { KUBELET "authentication: [a]\n", "FILE:3: authentication: expected a map, got a list" },
        { OARSMAN "network: {bridge: {naem: {x: y}}}\n",
          "FILE:3: network.bridge.naem: unknown field: did you mean network.bridge.name?" },
        { KUBELET "clusterDNS: 10.0.0.1\n", "FILE:3: clusterDNS: expected a list of strings, got \"10.0.0.1\"" },
        { KUBELET "clusterDNS: [[a]]\n", "FILE:3: clusterDNS: expected a list of strings, got a list" },
        { KUBELET "staticPodURLHeader: {a: b}\n", "FILE:3: staticPodURLHeader: a: expected a list of strings" },
        { KUBELET "clusterDNS: {a: b}\n", "FILE:3: clusterDNS: expected a list of strings, got a map" },
        { KUBELET "kubeReserved: [cpu]\n", "FILE:3: kubeReserved: expected a map (key=value,…), got a list" },
        { KUBELET "kubeReserved: {cpu: {a: b}}\n", "FILE:3: kubeReserved: cpu: expected a single value" },
        { KUBELET "registerWithTaints: [a]\n",
          "FILE:3: registerWithTaints: expected taints (key=value:Effect,…), got \"a\"" },
        { KUBELET "registerWithTaints: [{key: a, effect: Never}]\n",
          "FILE:3: registerWithTaints: [0].effect: expected one of NoSchedule|PreferNoSchedule|NoExecute, got \"Never\"" },
        { KUBELET "shutdownGracePeriodByPodPriority: [{priority: high}]\n",
          "FILE:3: shutdownGracePeriodByPodPriority: [0].priority: expected an integer from -2147483648 to 2147483647, "
          "got \"high\"" },
        { KUBELET "runOnce: true\n", "FILE:3: runOnce: \"true\" is not supported: use \"oarsman play\"" },
        { KUBELET "memorySwap: {swapBehavior: Unlimited}\n",
          "FILE:3: memorySwap.swapBehavior: expected one of NoSwap|LimitedSwap, got \"Unlimited\"" },
        { KUBELET "cgroupDriver: sytemd\n", "FILE:3: cgroupDriver: expected one of cgroupfs|systemd, got \"sytemd\"" },
        { OARSMAN "network: {mode: host}\n", "FILE:3: network.mode: expected one of cni|bridge, got \"host\"" },
        { OARSMAN "port: 1\n", "FILE:3: port: unknown field" },
        { KUBELET "---\n" OARSMAN "x: 1\n", "FILE:6: x: unknown field" },
        { KUBELET "? [a]\n: b\n", "FILE:3: a key must be a scalar" },
        { KUBELET "\ta: b\n", "FILE:3: found a tab character that violates indentation" },
        { KUBELET "a: \"x\n", NULL },
        { KUBELET "a: b: c\n", NULL },
        /* all that there is to say, in one line */
        { KUBELET "port: x\nmaxpods: 5\nrunOnce: true\ntracing: {endpoint: a}\n---\n" OARSMAN "x: 1\n",
          "FILE:3: port: expected an integer from 1 to 65535, got \"x\"; line 5: runOnce: \"true\" is not supported: "
          "use \"oarsman play\"; line 10: x: unknown field (warnings: line 4: maxpods: unknown "
          "field: did you mean maxPods?; line 6: tracing: not honoured: traces are not sent)" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct config c;
        struct err err = ERR_INIT;
        struct warned warned = { 0 };
        if (parse(&c, cases[i].text, &(struct config_warn){ hear, &warned }, &err) >= 0)
            fail_msg("taken: %s", cases[i].text);
        if (cases[i].message ? !str_eq(err.msg, cases[i].message) : !str_has_prefix(err.msg, "FILE:"))
            fail_msg("%s\n gave %s", cases[i].text, err.msg);
        assert_null(strchr(err.msg, '\n'));
        assert_int_equal(warned.n, 0);
        config_done(&c);
    }
}

FACT(refusals_beyond_one_line_are_reported_before_it)
{
    AUTO(buf_done) struct buf text = BUF_INIT(1 << 20);
    struct config c;
    struct err err = ERR_INIT;
    struct warned warned = { 0 };
    buf_puts(&text, OARSMAN);
    for (int i = 0; i < 100; i++)
        buf_printf(&text, "unknown-field-%d: 1\n", i);
    assert_true(parse(&c, buf_str(&text), &(struct config_warn){ hear, &warned }, &err) < 0);
    unsigned in_line = 1;
    for (const char *s = err.msg; (s = strstr(s, "; ")); s++)
        in_line++;
    assert_true(in_line > 10);
    assert_int_equal(in_line + warned.n, 100);
    assert_string_equal(warned.last, "FILE:102: unknown-field-99: unknown field");
    config_done(&c);
}

FACT(a_deep_or_long_document_is_refused)
{
    AUTO(buf_done) struct buf deep = BUF_INIT(1 << 20), many = BUF_INIT(1 << 20);
    struct config c;
    struct err err = ERR_INIT;
    buf_puts(&deep, KUBELET "a: ");
    for (int i = 0; i < 100; i++)
        buf_puts(&deep, "[");
    for (int i = 0; i < 100; i++)
        buf_puts(&deep, "]");
    assert_true(parse(&c, buf_str(&deep), NULL, &err) < 0);
    assert_non_null(strstr(err.msg, "nested"));
    config_done(&c);
    buf_puts(&many, KUBELET "clusterDNS:\n");
    for (int i = 0; i < 5000; i++)
        buf_puts(&many, "- a\n");
    assert_true(parse(&c, buf_str(&many), NULL, &err) < 0);
    assert_non_null(strstr(err.msg, "too many fields"));
    config_done(&c);
}

FACT(json_is_yaml)
{
    struct config c;
    struct err err = ERR_INIT;
    assert_int_equal(
        parse(&c, "{\"apiVersion\":\"oarsman.dev/v1alpha1\",\"kind\":\"OarsmanConfiguration\",\"stateDir\":\"/s\"}",
              NULL, &err),
        0);
    assert_string_equal(c.state_dir, "/s");
    config_done(&c);
}

/* As kubeadm writes it for nodes with systemd. */
FACT(supported_fields_of_other_nodes_are_taken_over)
{
    static const char text[] = KUBELET
        "cgroupDriver: systemd\nclusterDNS:\n- 10.96.0.10\nclusterDomain: cluster.local\n"
        "evictionHard: {nodefs.available: 0%}\nfailSwapOn: false\nrotateCertificates: true\n"
        "logging: {flushFrequency: 0}\nnewThing: 1\nstaticPodPath: null\n";
    static const char *const own[] = { "rotateCertificates", NULL };
    AUTO(buf_done) struct buf out = BUF_INIT(1000);
    struct err err = ERR_INIT;
    struct warned warned = { 0 };
    assert_int_equal(config_translate("F", text, strlen(text), own, &(struct config_warn){ hear, &warned }, &out, &err),
                     0);
    assert_string_equal(buf_str(&out), "cgroupDriver: \"systemd\"\n"
                                       "clusterDNS: [\"10.96.0.10\"]\nclusterDomain: \"cluster.local\"\n"
                                       "evictionHard: {\"nodefs.available\":\"0%\"}\nfailSwapOn: false\n"
                                       "logging: {\"flushFrequency\":0}\n");
    assert_int_equal(warned.n, 1);
    assert_string_equal(warned.last, "newThing: unknown field");
    assert_true(config_translate("F", "kind: Pod", 9, own, NULL, &out, &err) < 0);
}
