/* SPDX-License-Identifier: Apache-2.0 */
/* test_config_kubelet.c - every setting of the kubelet 1.37 is accepted and has the same meaning. */
#include <fcntl.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "setting.h"
#include "test.h"

static void collect_warning(void *user, const char *message)
{
    buf_printf(user, "%s\n", message);
}

/* The test passes all flags of `kubelet --help` at once, each with a value that has an effect. */
FACT(every_kubelet_flag_is_accepted)
{
    static const char flags[] =
        "kubelet --address=127.0.0.1 --allowed-unsafe-sysctls=net.core.somaxconn --anonymous-auth "
        "--authentication-token-webhook --authentication-token-webhook-cache-ttl=1m "
        "--authorization-mode=AlwaysAllow --authorization-webhook-cache-authorized-ttl=1m "
        "--authorization-webhook-cache-unauthorized-ttl=1m --bootstrap-kubeconfig=/b --cert-dir=/c "
        "--cgroup-driver=systemd --cgroup-root= --cgroups-per-qos=false --client-ca-file=/ca "
        "--cloud-provider=gce --cluster-dns=10.0.0.10 --cluster-domain=d --container-log-max-files=9 "
        "--container-log-max-size=9Mi --container-runtime-endpoint=unix:///c --contention-profiling "
        "--cpu-cfs-quota=false --cpu-cfs-quota-period=10ms --cpu-manager-policy=static "
        "--cpu-manager-policy-options=full-pcpus-only=true --cpu-manager-reconcile-period=1m "
        "--enable-controller-attach-detach=false --enable-debugging-handlers=false --enable-server=false "
        "--enforce-node-allocatable=none --event-burst=9 --event-qps=9 --eviction-hard=memory.available<9Mi "
        "--eviction-max-pod-grace-period=-1 --eviction-minimum-reclaim=imagefs.available=2Gi "
        "--eviction-pressure-transition-period=1m --eviction-soft=memory.available<99Mi "
        "--eviction-soft-grace-period=memory.available=1m --exit-on-lock-contention "
        "--experimental-allocatable-ignore-eviction --experimental-mounter-path=/m --fail-cgroupv1 "
        "--fail-swap-on --feature-gates=A=true,B=false --file-check-frequency=0s --hairpin-mode=none "
        "--healthz-bind-address=0.0.0.0 --healthz-port=0 --hostname-override=Node-1 --housekeeping-interval=1m "
        "--http-check-frequency=0 --image-credential-provider-bin-dir=/b --image-credential-provider-config=/c "
        "--image-gc-high-threshold=99 --image-gc-low-threshold=9 --image-service-endpoint=unix:///i "
        "--kernel-memcg-notification --kube-api-burst=9 --kube-api-content-type=application/json "
        "--kube-api-qps=9 --kube-reserved=cpu=100m,pid=9 --kube-reserved-cgroup=/k --kubeconfig=/k "
        "--kubelet-cgroups=/k --local-storage-capacity-isolation=false --lock-file=/l --log-flush-frequency=1s "
        "--log-json-info-buffer-size=9Ki --log-json-split-stream --log-text-info-buffer-size=9Ki "
        "--log-text-split-stream --logging-format=json --make-iptables-util-chains=false --manifest-url=http://u "
        "--manifest-url-header=a:b --max-open-files=9 --max-pods=0 --maximum-dead-containers=9 "
        "--maximum-dead-containers-per-container=9 --memory-manager-policy=Static "
        "--minimum-container-ttl-duration=1m --minimum-image-ttl-duration=1m --node-ip=:: --node-labels=a,b=c "
        "--node-status-max-images=-1 --node-status-update-frequency=0s --oom-score-adj=0 --pod-cidr=10.0.0.0/24 "
        "--pod-manifest-path=/m --pod-max-pids=0 --pods-per-core=9 --port=9 --protect-kernel-defaults=false "
        "--provider-id=p --qos-reserved=memory=50% --read-only-port=10255 --register-node=false "
        "--register-with-taints=a:NoSchedule --registry-burst=9 --registry-qps=0 --reserved-cpus=0-1 "
        "--reserved-memory=0:memory=1Gi --resolv-conf= --root-dir=/r --rotate-certificates "
        "--rotate-server-certificates --runonce=false --runtime-cgroups=/r --runtime-request-timeout=9m "
        "--seccomp-default --serialize-image-pulls --streaming-connection-idle-timeout=0 --sync-frequency=9m "
        "--system-cgroups=/s --system-reserved=cpu=1 --system-reserved-cgroup=/s --tls-cert-file=/c "
        "--tls-private-key-file=/k --tls-cipher-suites=TLS_AES_128_GCM_SHA256 --tls-min-version=VersionTLS13 "
        "--topology-manager-policy=restricted --topology-manager-policy-options=a=b --topology-manager-scope=pod "
        "--v=4 --vmodule=a=4 --volume-plugin-dir=/v --volume-stats-agg-period=9m";
    AUTO(strv_free) char **all = strv_split(flags, ' ');
    AUTO(buf_done) struct buf warnings = BUF_TEXT;
    struct err err = ERR_INIT;
    struct config c;

    config_init(&c);
    if (config_parse(&c, (int)strv_len(all), all, &(struct config_warn){ collect_warning, &warnings }, &err) < 0)
        fail_msg("%s", err.msg);
    assert_non_null(strstr(buf_str(&warnings), "--read-only-port: not honoured: there is no port"));
    assert_int_equal(c.max_pods, 0);
    assert_int_equal(c.file_check_ms, 20000);
    assert_string_equal(c.cgroup_root, "/");
    assert_string_equal(c.node_labels.items[0].value, "");
    config_done(&c);
}

/* The test sets all fields of v1beta1 to non-default values. */
FACT(each_field_of_a_kubelet_is_known)
{
    static const char text[] = KUBELET
        "enableServer: false\nstaticPodPath: m\npodLogsDir: /l\nsyncFrequency: 9s\nfileCheckFrequency: 9s\n"
        "httpCheckFrequency: 9s\nstaticPodURL: http://u\nstaticPodURLHeader: {A: [b, c]}\naddress: \"::\"\nport: 9\n"
        "readOnlyPort: 10255\ntlsCertFile: c\ntlsPrivateKeyFile: /k\ntlsCipherSuites: [TLS_AES_128_GCM_SHA256]\n"
        "tlsCurvePreferences: [4588, 29]\ntlsMinVersion: VersionTLS13\nrotateCertificates: true\nserverTLSBootstrap: true\n"
        "authentication: {anonymous: {enabled: true}, webhook: {enabled: false, cacheTTL: 9s}, "
        "x509: {clientCAFile: /c}}\n"
        "authorization: {mode: AlwaysAllow, webhook: {cacheAuthorizedTTL: 9s, cacheUnauthorizedTTL: 9s}}\n"
        "registryPullQPS: 0\nregistryBurst: 9\nimagePullCredentialsVerificationPolicy: AlwaysVerify\n"
        "preloadedImagesVerificationAllowlist: [a]\neventRecordQPS: 0\neventBurst: 9\n"
        "enableDebuggingHandlers: false\nenableContentionProfiling: true\nhealthzPort: 0\n"
        "healthzBindAddress: \"::1\"\noomScoreAdj: 0\nclusterDomain: d\nclusterDNS: [fd00::a]\n"
        "streamingConnectionIdleTimeout: 5m\nnodeStatusUpdateFrequency: 9s\nnodeStatusReportFrequency: 9m\n"
        "nodeLeaseDurationSeconds: 2\nimageMinimumGCAge: 9s\nimageMaximumGCAge: 9h\n"
        "imageGCHighThresholdPercent: 100\nimageGCLowThresholdPercent: 0\nvolumeStatsAggPeriod: -1s\n"
        "kubeletCgroups: /k\nsystemCgroups: /s\ncgroupRoot: /r\ncgroupsPerQOS: false\ncgroupDriver: systemd\n"
        "cpuManagerPolicy: static\nsingleProcessOOMKill: true\ncpuManagerPolicyOptions: {a: \"true\"}\n"
        "cpuManagerReconcilePeriod: 9s\nmemoryManagerPolicy: Static\ntopologyManagerPolicy: single-numa-node\n"
        "topologyManagerScope: pod\ntopologyManagerPolicyOptions: {a: \"true\"}\nqosReserved: {memory: 50%}\n"
        "runtimeRequestTimeout: 9s\nhairpinMode: none\nmaxPods: 9\npodCIDR: 10.0.0.0/24\npodPidsLimit: 9\n"
        "resolvConf: \"\"\nrunOnce: false\ncpuCFSQuota: false\ncpuCFSQuotaPeriod: 9ms\nnodeStatusMaxImages: -1\n"
        "maxOpenFiles: 9\ncontentType: application/json\nkubeAPIQPS: 9\nkubeAPIBurst: 9\nserializeImagePulls: true\n"
        "maxParallelImagePulls: 1\nevictionHard: {memory.available: 9Mi}\nevictionSoft: {memory.available: 99Mi}\n"
        "evictionSoftGracePeriod: {memory.available: 9s}\nevictionPressureTransitionPeriod: 9s\n"
        "evictionMaxPodGracePeriod: -1\nevictionMinimumReclaim: {memory.available: 9Mi}\n"
        "mergeDefaultEvictionSettings: true\npodsPerCore: 9\nenableControllerAttachDetach: false\n"
        "protectKernelDefaults: false\nmakeIPTablesUtilChains: false\niptablesMasqueradeBit: 9\niptablesDropBit: 8\n"
        "featureGates: {A: true}\nfailSwapOn: true\nmemorySwap: {swapBehavior: NoSwap}\n"
        "containerLogMaxSize: \"-1\"\ncontainerLogMaxFiles: 2\ncontainerLogMaxWorkers: 9\n"
        "containerLogMonitorInterval: 9s\nconfigMapAndSecretChangeDetectionStrategy: Get\n"
        "systemReserved: {pid: \"9\"}\nkubeReserved: {cpu: 9m, hugepages-2Mi: 4Mi}\nreservedSystemCPUs: 0-1\n"
        "showHiddenMetricsForVersion: \"1.36\"\nsystemReservedCgroup: /s\nkubeReservedCgroup: /k\n"
        "enforceNodeAllocatable: []\nallowedUnsafeSysctls: [\"net.*\"]\ndefaultPodSysctls: {net.core.somaxconn: \"9\"}\n"
        "volumePluginDir: /v\nproviderID: p\nkernelMemcgNotification: true\n"
        "logging: {format: json, flushFrequency: 9s, verbosity: 4, vmodule: [{filePattern: a, verbosity: 5}], "
        "options: {text: {splitStream: true, infoBufferSize: \"9\"}, json: {splitStream: true}}}\n"
        "enableSystemLogHandler: false\nenableSystemLogQuery: true\nshutdownGracePeriod: 0s\n"
        "shutdownGracePeriodCriticalPods: 0s\n"
        "shutdownGracePeriodByPodPriority: [{priority: 0, shutdownGracePeriodSeconds: 9}]\n"
        "crashLoopBackOff: {maxContainerRestartPeriod: 9s}\nreservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}]\n"
        "enableProfilingHandler: false\nenableDebugFlagsHandler: false\nseccompDefault: true\n"
        "memoryThrottlingFactor: 0.5\nmemoryReservationPolicy: TieredReservation\n"
        "registerWithTaints: [{key: a, effect: NoSchedule}]\nregisterNode: false\n"
        "tracing: {endpoint: \"localhost:4317\", samplingRatePerMillion: 9}\nlocalStorageCapacityIsolation: false\n"
        "containerRuntimeEndpoint: unix:///c\nimageServiceEndpoint: unix:///i\nfailCgroupV1: true\n"
        "userNamespaces: {idsPerPod: 131072}\n";
    AUTO(buf_done) struct buf warnings = BUF_TEXT;
    struct err err = ERR_INIT;
    struct config c;

    if (parse(&c, text, &(struct config_warn){ collect_warning, &warnings }, &err) < 0 || config_validate(&c, &err) < 0)
        fail_msg("%s", err.msg);
    if (strstr(buf_str(&warnings), "unknown field"))
        fail_msg("%s", buf_str(&warnings));
    assert_string_equal(c.static_pod_headers.items[0].value, "b, c");
    assert_string_equal(c.static_pod_path, "m"); /* The path stays relative, because no file was read. */
    config_done(&c);
}

FACT(values_are_interpreted_as_by_the_kubelet)
{
    AUTO(free) char *beside_config = xasprintf("\"resolvConf\":\"%s\"", fact_path("resolv.conf"));
    const struct {
        const char *text, *shown; /* shown is a part of the effective configuration */
    } cases[] = {
        { "evictionHard: {}", "\"evictionHard\":{}" },
        { "evictionHard: null", "\"evictionHard\":{\"memory.available\":\"100Mi\"," },
        { "enforceNodeAllocatable: []", "\"enforceNodeAllocatable\":[]" },
        { "enforceNodeAllocatable: null", "\"enforceNodeAllocatable\":[\"pods\"]" },
        { "oomScoreAdj: 0", "\"oomScoreAdj\":0" },
        { "maxPods: 0", "\"maxPods\":110" },
        { "nodeStatusUpdateFrequency: 10s", "\"nodeStatusReportFrequency\":\"10s\"" },
        { "nodeStatusUpdateFrequency: 0s", "\"nodeStatusReportFrequency\":\"5m0s\"" },
        { "nodeStatusUpdateFrequency: 10s\nnodeStatusReportFrequency: 1m", "\"nodeStatusReportFrequency\":\"1m0s\"" },
        { "nodeStatusUpdateFrequency: 10s\nnodeStatusReportFrequency: 0s", "\"nodeStatusReportFrequency\":\"10s\"" },
        { "clusterDNS: [kube-dns, 10.0.0.10]", "\"clusterDNS\":[\"10.0.0.10\"]" },
        { "streamingConnectionIdleTimeout: 0s", "\"streamingConnectionIdleTimeout\":\"4h0m0s\"" },
        { "maxPods: 20\n---\n" KUBELET "maxPods: 30", "\"maxPods\":20" },
        { "resolvConf: resolv.conf", beside_config },
        { "resolvConf: /etc/resolv.conf", "\"resolvConf\":\"/etc/resolv.conf\"" },
        { "resolvConf: \"\"", "\"resolvConf\":\"\"" },
    };
    const char *path = fact_path("kubelet.yaml");

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char *argv[] = { (char *)"kubelet", (char *)"--config", (char *)path };
        AUTO(free) char *text = xasprintf(KUBELET "%s\n", cases[i].text);
        AUTO(buf_done) struct buf shown = BUF_TEXT;
        struct err err = ERR_INIT;
        struct config c;
        assert_int_equal(file_write_atomic(AT_FDCWD, path, text, strlen(text), 0600, 0, NULL), 0);
        config_init(&c);
        if (config_parse(&c, ARRAY_LEN(argv), argv, NULL, &err) < 0)
            fail_msg("%s: %s", cases[i].text, err.msg);
        config_print_json(&c, &shown);
        if (!strstr(buf_str(&shown), cases[i].shown))
            fail_msg("%s: %s is not in %s", cases[i].text, cases[i].shown, buf_str(&shown));
        config_done(&c);
    }
}
