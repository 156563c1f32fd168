/* SPDX-License-Identifier: Apache-2.0 */
/* test_config_settings.c - the tables: every default is a value, and no field of a KubeletConfiguration is
 * forgotten. */
#include "setting.h"

#include "fact.h"
#include "test.h"

/* All fields of KubeletConfiguration, kubelet.config.k8s.io/v1beta1, of Kubernetes v1.37. */
static const char fields[] =
    "enableServer staticPodPath podLogsDir syncFrequency fileCheckFrequency httpCheckFrequency staticPodURL "
    "staticPodURLHeader address port readOnlyPort tlsCertFile tlsPrivateKeyFile tlsCipherSuites "
    "tlsCurvePreferences tlsMinVersion rotateCertificates serverTLSBootstrap registryPullQPS registryBurst "
    "imagePullCredentialsVerificationPolicy preloadedImagesVerificationAllowlist eventRecordQPS eventBurst "
    "enableDebuggingHandlers enableContentionProfiling healthzPort healthzBindAddress oomScoreAdj clusterDomain "
    "clusterDNS streamingConnectionIdleTimeout nodeStatusUpdateFrequency nodeStatusReportFrequency "
    "nodeLeaseDurationSeconds imageMinimumGCAge imageMaximumGCAge imageGCHighThresholdPercent "
    "imageGCLowThresholdPercent volumeStatsAggPeriod kubeletCgroups systemCgroups cgroupRoot cgroupsPerQOS "
    "cgroupDriver cpuManagerPolicy singleProcessOOMKill cpuManagerPolicyOptions cpuManagerReconcilePeriod "
    "memoryManagerPolicy topologyManagerPolicy topologyManagerScope topologyManagerPolicyOptions qosReserved "
    "runtimeRequestTimeout hairpinMode maxPods podCIDR podPidsLimit resolvConf runOnce cpuCFSQuota "
    "cpuCFSQuotaPeriod nodeStatusMaxImages maxOpenFiles contentType kubeAPIQPS kubeAPIBurst serializeImagePulls "
    "maxParallelImagePulls evictionHard evictionSoft evictionSoftGracePeriod evictionPressureTransitionPeriod "
    "evictionMaxPodGracePeriod evictionMinimumReclaim mergeDefaultEvictionSettings podsPerCore "
    "enableControllerAttachDetach protectKernelDefaults makeIPTablesUtilChains iptablesMasqueradeBit "
    "iptablesDropBit featureGates failSwapOn containerLogMaxSize containerLogMaxFiles containerLogMaxWorkers "
    "containerLogMonitorInterval configMapAndSecretChangeDetectionStrategy systemReserved kubeReserved "
    "reservedSystemCPUs showHiddenMetricsForVersion systemReservedCgroup kubeReservedCgroup "
    "enforceNodeAllocatable allowedUnsafeSysctls defaultPodSysctls volumePluginDir providerID "
    "kernelMemcgNotification logging.verbosity logging.format enableSystemLogHandler enableSystemLogQuery shutdownGracePeriod "
    "shutdownGracePeriodCriticalPods shutdownGracePeriodByPodPriority reservedMemory enableProfilingHandler "
    "enableDebugFlagsHandler seccompDefault memoryThrottlingFactor memoryReservationPolicy registerWithTaints "
    "registerNode tracing localStorageCapacityIsolation containerRuntimeEndpoint imageServiceEndpoint "
    "failCgroupV1 authentication.x509.clientCAFile authentication.webhook.enabled authentication.webhook.cacheTTL "
    "authentication.anonymous.enabled authorization.mode authorization.webhook.cacheAuthorizedTTL "
    "authorization.webhook.cacheUnauthorizedTTL memorySwap.swapBehavior "
    "crashLoopBackOff.maxContainerRestartPeriod userNamespaces.idsPerPod clientCertificateKeyAlgorithm "
    "serverCertificateKeyAlgorithm";

/* Those of the same version's kubelet on Linux. */
static const char flags[] =
    "address allowed-unsafe-sysctls anonymous-auth authentication-token-webhook "
    "authentication-token-webhook-cache-ttl authorization-mode authorization-webhook-cache-authorized-ttl "
    "authorization-webhook-cache-unauthorized-ttl bootstrap-kubeconfig cert-dir cgroup-driver cgroup-root "
    "cgroups-per-qos client-ca-file cloud-provider cluster-dns cluster-domain config config-dir "
    "container-log-max-files container-log-max-size container-runtime-endpoint contention-profiling "
    "cpu-cfs-quota cpu-cfs-quota-period cpu-manager-policy cpu-manager-policy-options "
    "cpu-manager-reconcile-period enable-controller-attach-detach enable-debugging-handlers enable-server "
    "enforce-node-allocatable event-burst event-qps eviction-hard eviction-max-pod-grace-period "
    "eviction-minimum-reclaim eviction-pressure-transition-period eviction-soft eviction-soft-grace-period "
    "exit-on-lock-contention experimental-allocatable-ignore-eviction experimental-mounter-path fail-cgroupv1 "
    "fail-swap-on feature-gates file-check-frequency hairpin-mode healthz-bind-address healthz-port "
    "hostname-override http-check-frequency image-credential-provider-bin-dir image-credential-provider-config "
    "image-gc-high-threshold image-gc-low-threshold image-service-endpoint kernel-memcg-notification "
    "kube-api-burst kube-api-content-type kube-api-qps kube-reserved kube-reserved-cgroup kubeconfig "
    "kubelet-cgroups local-storage-capacity-isolation lock-file make-iptables-util-chains manifest-url "
    "manifest-url-header max-open-files max-pods maximum-dead-containers maximum-dead-containers-per-container "
    "memory-manager-policy minimum-container-ttl-duration minimum-image-ttl-duration node-ip node-labels "
    "node-status-max-images node-status-update-frequency oom-score-adj pod-cidr pod-manifest-path pod-max-pids "
    "pods-per-core port protect-kernel-defaults provider-id qos-reserved read-only-port register-node "
    "register-with-taints registry-burst registry-qps reserved-cpus reserved-memory resolv-conf root-dir "
    "rotate-certificates rotate-server-certificates runonce runtime-cgroups runtime-request-timeout "
    "seccomp-default serialize-image-pulls streaming-connection-idle-timeout sync-frequency system-cgroups "
    "system-reserved system-reserved-cgroup tls-cert-file tls-cipher-suites tls-min-version "
    "tls-private-key-file topology-manager-policy topology-manager-policy-options topology-manager-scope "
    "volume-plugin-dir volume-stats-agg-period housekeeping-interval v vmodule logging-format "
    "log-flush-frequency log-text-split-stream log-text-info-buffer-size log-json-split-stream "
    "log-json-info-buffer-size";

FACT(every_field_is_a_setting_or_unsupported)
{
    AUTO(strv_free) char **names = strv_split(fields, ' ');
    size_t known = 0, kubelets = 0;
    for (char **name = names; *name; name++) {
        if (!setting_by_path(DOC_KUBELET, *name) && !unsupported_has(*name))
            fail_msg("%s is in no table", *name);
        known += setting_by_path(DOC_KUBELET, *name) != NULL;
    }
    for (size_t i = 0; i < settings_len; i++)
        kubelets += settings[i].document == DOC_KUBELET;
    assert_int_equal(known, kubelets); /* or one has a name that is in no KubeletConfiguration */
}

FACT(every_flag_of_a_kubelet_is_known)
{
    AUTO(strv_free) char **names = strv_split(flags, ' ');
    bool takes_value;
    for (char **name = names; *name; name++)
        if (!config_has_flag(*name, &takes_value))
            fail_msg("--%s is in no table", *name);
}

FACT(every_default_is_a_value)
{
    for (size_t i = 0; i < settings_len; i++) {
        struct config c = { 0 };
        struct err err = ERR_INIT;
        if (settings[i].fallback && setting_set(&settings[i], &c, settings[i].fallback, &err) < 0)
            fail_msg("%s: %s", settings[i].path ? settings[i].path : settings[i].flag, err.msg);
        config_done(&c);
    }
}

FACT(the_defaults_are_valid_together)
{
    struct config c;
    struct err err = ERR_INIT;
    config_init(&c);
    if (config_validate(&c, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(c.port, 10250);
    assert_int_equal(c.authn_cache_ttl_ms, 120000);
    assert_int_equal(c.log_max_bytes, 10 << 20);
    assert_int_equal(strv_len(c.cni_bin_dirs), 2);
    assert_true(c.webhook_authn);
    assert_int_equal(strv_len(c.wasm_handlers), 2);
    assert_string_equal(c.wasm_handlers[0], "wasm");
    assert_int_equal(c.wasm_compile_bytes, 1 << 30);
    assert_int_equal(c.wasm_compile_ms, 120000);
    assert_false(c.wasm_text_format || c.wasm_local_modules || c.wasm_krustlet);
    config_done(&c);
}

FACT(rows_are_complete_and_unique)
{
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *s = &settings[i];
        assert_true(s->flag || s->path);
        assert_true(s->help && s->help[0]);
        assert_true((s->document == DOC_NONE) == (s->path == NULL));
        if (s->kind == SETTING_INT || s->kind == SETTING_DURATION || s->kind == SETTING_BYTES)
            assert_true(s->min < s->max);
        for (size_t k = 0; k < i; k++) {
            assert_false(s->flag && str_eq(s->flag, settings[k].flag));
            assert_false(s->path && s->document == settings[k].document && str_eq(s->path, settings[k].path));
            if (s->offset == settings[k].offset)
                fail_msg("%s and %s are one member", s->help, settings[k].help);
        }
    }
}
