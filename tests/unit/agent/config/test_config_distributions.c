/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_config_distributions.c - command lines and files of the kinds that distributions write. Each starts the agent,
 * and each setting without an effect is named. protectKernelDefaults is left out, because it reads this machine.
 */
#include "test.h"

struct distribution {
    const char *name;
    const char *flags;  /* separated by spaces */
    const char *fields; /* of the KubeletConfiguration */
    const char *warned; /* the settings that get a warning, in order and separated by spaces */
};

static const struct distribution distributions[] = {
    { "EKS",
      "--container-runtime-endpoint unix:///run/containerd/containerd.sock --cloud-provider=external "
      "--image-credential-provider-config /etc/eks/providers.json --image-credential-provider-bin-dir /etc/eks "
      "--node-labels=eks.amazonaws.com/capacityType=SPOT --register-with-taints= --rotate-server-certificates=true",
      "featureGates: {RotateKubeletServerCertificate: true, KubeletCredentialProviders: true}\n"
      "tlsCipherSuites: [TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305, TLS_RSA_WITH_AES_128_GCM_SHA256]\n"
      "systemReservedCgroup: /system\nkubeReservedCgroup: /runtime\nhairpinMode: hairpin-veth\n",
      "--container-runtime-endpoint" },
    { "GKE",
      "--v=2 --experimental-mounter-path=/home/kubernetes/mounter --volume-plugin-dir=/home/kubernetes/flexvolume "
      "--node-status-max-images=25 --runtime-cgroups=/system.slice/containerd.service --registry-qps=10 "
      "--pod-sysctls=net.core.somaxconn=1024,net.ipv4.ip_forward=1 --version=v1.33.4-gke.1000",
      "featureGates: {ExecProbeTimeout: false}\nkernelMemcgNotification: true\nreadOnlyPort: 10255\n"
      "evictionHard: {pid.available: 10%}\n",
      "readOnlyPort --experimental-mounter-path --volume-plugin-dir --pod-sysctls featureGates" },
    { "AKS",
      "--enable-server --node-labels=kubernetes.azure.com/kubelet-identity-client-id=,agentpool=a --feature-gates= "
      "--azure-container-registry-config=/etc/kubernetes/azure.json --cgroups-per-qos=true --event-qps=0 "
      "--container-log-max-size=50M --eviction-hard=memory.available<750Mi,pid.available<2000 --pod-max-pids=-1 "
      "--keep-terminated-pod-volumes=false --kube-reserved=cpu=100m,pid=1000 --runtime-request-timeout=15m",
      "", "--azure-container-registry-config" },
    { "k3s",
      "--read-only-port=0 --node-labels= --node-ip=10.0.0.2,fd00::2 --cloud-provider=external "
      "--feature-gates=KubeletInUserNamespace=true --containerd=/run/k3s/containerd/containerd.sock",
      "allowedUnsafeSysctls: [net.ipv4.ip_forward, net.ipv6.conf.all.forwarding]\ncrashLoopBackOff: {}\n"
      "evictionMinimumReclaim: {imagefs.available: 10%}\nfailSwapOn: false\nimageMaximumGCAge: 0s\nmemorySwap: {}\n"
      "logging: {flushFrequency: 5s, format: text, options: {text: {infoBufferSize: '0'}}, verbosity: 0}\n"
      "shutdownGracePeriod: 0s\nshutdownGracePeriodCriticalPods: 0s\nkubeletCgroups: /k3s\n",
      "kubeletCgroups --containerd --feature-gates" },
    { "Talos", "--cert-dir=/var/lib/kubelet/pki --hostname-override=talos-a1b",
      "systemCgroups: /system\nkubeletCgroups: /podruntime/kubelet\nlogging: {format: json, flushFrequency: 0}\n"
      "systemReserved: {cpu: 50m, ephemeral-storage: 256Mi, memory: 192Mi, pid: '100'}\noomScoreAdj: -450\n",
      "systemCgroups kubeletCgroups" },
    { "kOps",
      "--anonymous-auth=false --authorization-mode=Webhook --cgroup-root=/ --register-schedulable=true "
      "--feature-gates=InTreePluginAWSUnregister=true --pod-infra-container-image=pause:3.9 "
      "--volume-plugin-dir=/usr/libexec/kubernetes/kubelet-plugins/volume/exec/",
      "providerID: aws:///eu-west-1a/i-0\nshutdownGracePeriod: 30s\nshutdownGracePeriodCriticalPods: 10s\n",
      "--pod-infra-container-image --feature-gates" },
    { "kubespray", "--v=2 --node-ip=10.0.0.2 --runtime-cgroups=/system.slice/containerd.service",
      "containerRuntimeEndpoint : unix:///var/run/containerd/containerd.sock\nfailSwapOn: False\nfailCgroupV1: True\n"
      "clusterDNS:\nmemorySwap:\n  swapBehavior: LimitedSwap\nmakeIPTablesUtilChains: True\nmaxParallelImagePulls: 1\n"
      "tracing:\n  endpoint: '[::]:4317'\n  samplingRatePerMillion: 100\n",
      "containerRuntimeEndpoint tracing" },
    { "OpenShift",
      "--node-labels=node-role.kubernetes.io/worker,node.openshift.io/os_id=rhcos --node-ip=0.0.0.0 --cloud-provider= "
      "--hostname-override= --provider-id= --minimum-container-ttl-duration=6m0s "
      "--register-with-taints=node-role.kubernetes.io/master=:NoSchedule --system-reserved=cpu=500m,memory=1Gi",
      "enableSystemLogQuery: true\nsystemCgroups: /system.slice\nfeatureGates: {BuildCSIVolumes: true}\n"
      "systemReservedCgroup: /system.slice\nenforceNodeAllocatable: [pods, system-reserved-compressible]\n"
      "shutdownGracePeriodByPodPriority: [{priority: 0, shutdownGracePeriodSeconds: 3900}]\n",
      "enableSystemLogQuery systemCgroups --minimum-container-ttl-duration featureGates" },
};

/* A warning begins with "--FLAG: " or with "FILE:LINE: FIELD: ". */
static void collect_setting(void *user, const char *warning)
{
    struct buf *names = user;
    const char *name = str_has_prefix(warning, "--") ? warning : strstr(warning, ": ") + strlen(": ");

    buf_printf(names, "%s%.*s", names->len ? " " : "", (int)strcspn(name, ":"), name);
}

FACT(each_distribution_starts_and_its_ignored_settings_are_named)
{
    for (const struct distribution *d = distributions; d < distributions + ARRAY_LEN(distributions); d++) {
        AUTO(free) char *text = xasprintf(KUBELET "%s", d->fields);
        AUTO(free) char *command = xasprintf("kubelet --config %s %s", fact_file("config", text), d->flags);
        AUTO(strv_free) char **argv = strv_split(command, ' ');
        AUTO(buf_done) struct buf warned = BUF_TEXT;
        AUTO(config_done) struct config c = { 0 };
        struct err err = ERR_INIT;

        config_init(&c);
        if (config_parse(&c, (int)strv_len(argv), argv, &(struct config_warn){ collect_setting, &warned }, &err) < 0)
            fail_msg("%s: %s", d->name, err.msg);
        if (!str_eq(buf_str(&warned), d->warned))
            fail_msg("%s: warnings about %s", d->name, buf_str(&warned));
    }
}
