/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unsupported.c - the values of a KubeletConfiguration that this agent does not honour, and the message for each.
 *
 * What a kubelet takes never keeps a node from starting: it is a warning that says what happens instead. What a
 * kubelet refuses is refused. Values that ask for nothing pass without a message. A field may have several rows, and
 * also be a setting.
 *
 * Flags of kubelets, also of old ones, lead to their fields; a flag without a field is named "--flag".
 */
#include "setting.h"

#include <string.h>

#include "base/mem.h"
#include "base/str.h"

struct unsupported {
    const char *path;
    const char *harmless; /* "a|b": values that ask for nothing we lack; "*": all of them */
    bool refuse;          /* else a warning */
    const char *reason;   /* NULL: no other values than the harmless ones have a meaning */
    const char *flag;     /* NULL: none */
    bool alone;           /* the flag needs no value: it is a bool */
};

#define WARN(path_, harmless_, ...)                                     \
    {                                                                   \
        .path = (path_), .harmless = (harmless_), .reason = __VA_ARGS__ \
    }
#define REFUSE(path_, harmless_, ...)                                                   \
    {                                                                                   \
        .path = (path_), .harmless = (harmless_), .refuse = true, .reason = __VA_ARGS__ \
    }
#define SILENT(path_, harmless_, ...)                                 \
    {                                                                 \
        .path = (path_), .harmless = (harmless_), .flag = __VA_ARGS__ \
    }
#define ONE_OF(path_, values_)                 \
    {                                          \
        .path = (path_), .harmless = (values_) \
    }
#define ONLY_FLAG(flag_, harmless_, ...)                                                    \
    {                                                                                       \
        .path = "--" flag_, .flag = (flag_), .harmless = (harmless_), .reason = __VA_ARGS__ \
    }

#define OWN_RUNTIME "containers are run by this agent itself"
/* The socket of "oarsman cri", and the name that kubeadm finds it by. */
#define OWN_SOCKETS                                                                                                  \
    "unix:///run/oarsman/cri.sock|unix:///var/run/oarsman/cri.sock|unix:///run/crio/crio.sock|unix:///var/run/crio/" \
    "crio.sock"
#define OWN_CNI     "see network.mode and --cni-conf-dir"
#define NO_CADVISOR "there is no cAdvisor in this agent"
#define LOGS        "the log goes to standard error, unbuffered"
#define ONE_ENDED   "one terminated instance of each container is kept"

static const struct unsupported table[] = {
    WARN("authentication.anonymous.enabled", "false", "requests without credentials are refused",
         .flag = "anonymous-auth", .alone = true),
    WARN("readOnlyPort", "0", "there is no port without authentication", .flag = "read-only-port"),
    REFUSE("runOnce", "false", "use \"oarsman play\"", .flag = "runonce", .alone = true),
    WARN("cgroupsPerQOS", "true", "pods are always in cgroups by QoS class", .flag = "cgroups-per-qos", .alone = true),
    WARN("clientCertificateKeyAlgorithm", "ECDSA-P256", "the node's keys are always ECDSA-P256"),
    WARN("serverCertificateKeyAlgorithm", "ECDSA-P256", "the node's keys are always ECDSA-P256"),
    WARN("runtimeRequestTimeout", "0s|2m|15m", "runtime operations have their own timeouts",
         .flag = "runtime-request-timeout"),
    WARN("enableContentionProfiling", "false", "there is no profiling handler", .flag = "contention-profiling",
         .alone = true),
    WARN("volumeStatsAggPeriod", "0s|1m", "volume usage is measured on demand", .flag = "volume-stats-agg-period"),
    WARN("kubeletCgroups", "", "the agent stays in the cgroup it is started in", .flag = "kubelet-cgroups"),
    WARN("systemCgroups", "", "the agent does not manage system cgroups", .flag = "system-cgroups"),
    WARN("qosReserved", "", "requests are not reserved by QoS class", .flag = "qos-reserved"),
    WARN("enableControllerAttachDetach", "true", "only the controller attaches volumes",
         .flag = "enable-controller-attach-detach", .alone = true),
    WARN("configMapAndSecretChangeDetectionStrategy", "Watch", "objects are watched"),
    WARN("showHiddenMetricsForVersion", "", "there are no hidden metrics", .flag = "show-hidden-metrics-for-version"),
    WARN("enableSystemLogQuery", "false", "/logs/ serves files and supports no queries"),
    WARN("tracing", "", "traces are not sent"),
    WARN("localStorageCapacityIsolation", "true", "limits of local storage are always enforced",
         .flag = "local-storage-capacity-isolation", .alone = true),
    WARN("containerRuntimeEndpoint", OWN_SOCKETS, OWN_RUNTIME " unless runtime.criEndpoint is set",
         .flag = "container-runtime-endpoint"),
    WARN("imageServiceEndpoint", OWN_SOCKETS, "the agent manages images itself", .flag = "image-service-endpoint"),
    WARN("logging.vmodule", "", "all files share one verbosity", .flag = "vmodule"),
    SILENT("logging.flushFrequency", "*", "log-flush-frequency"),
    WARN("logging.options", "0|false", LOGS),
    WARN("syncFrequency", "0s|1m", "pods are synced on changes, not periodically", .flag = "sync-frequency"),
    SILENT("hairpinMode", "hairpin-veth|promiscuous-bridge|none", "hairpin-mode"),
    WARN("maxOpenFiles", "0|1000000", "the service's LimitNOFILE applies", .flag = "max-open-files"),
    SILENT("contentType", "*", "kube-api-content-type"),
    WARN("iptablesMasqueradeBit", "0|14", "the agent marks no packets", .flag = "iptables-masquerade-bit"),
    WARN("iptablesDropBit", "0|15", "the agent marks no packets", .flag = "iptables-drop-bit"),
    WARN("containerLogMaxWorkers", "1", "the agent's own workers rotate logs"),
    WARN("volumePluginDir", "/usr/libexec/kubernetes/kubelet-plugins/volume/exec/", "there are no FlexVolumes",
         .flag = "volume-plugin-dir"),
    SILENT("enableProfilingHandler", "false|true", NULL),
    SILENT("enableDebugFlagsHandler", "false|true", NULL),
    SILENT("kernelMemcgNotification", "false|true", "kernel-memcg-notification", .alone = true),

    ONLY_FLAG("runtime-cgroups", "*", NULL),
    ONLY_FLAG("lock-file", "", "a lock in runDir prevents a second agent"),
    ONLY_FLAG("exit-on-lock-contention", "false", "a lock in runDir prevents a second agent", .alone = true),
    ONLY_FLAG("maximum-dead-containers", "-1", ONE_ENDED),
    ONLY_FLAG("maximum-dead-containers-per-container", "1", ONE_ENDED),
    ONLY_FLAG("minimum-container-ttl-duration", "0s", ONE_ENDED),
    ONLY_FLAG("experimental-mounter-path", "", "the system's own programs mount volumes"),
    ONLY_FLAG("experimental-allocatable-ignore-eviction", "false", "eviction thresholds always reduce allocatable",
              .alone = true),
    ONLY_FLAG("housekeeping-interval", "", NO_CADVISOR),

    ONLY_FLAG("pod-sysctls", "", "use defaultPodSysctls"), /* GKE's kubelet has it. */

    /* Gone from the kubelet; scripts still carry them. */
    ONLY_FLAG("allow-privileged", "true", "admission control restricts privileged containers", .refuse = true,
              .alone = true),
    ONLY_FLAG("host-network-sources", "*", NULL),
    ONLY_FLAG("host-pid-sources", "*", NULL),
    ONLY_FLAG("host-ipc-sources", "*", NULL),
    ONLY_FLAG("container-runtime", "", OWN_RUNTIME),
    ONLY_FLAG("pod-infra-container-image", "", "pods need no pause image"),
    ONLY_FLAG("redirect-container-streaming", "false", "connections go through this agent", .alone = true),
    ONLY_FLAG("docker", "", OWN_RUNTIME),
    ONLY_FLAG("docker-endpoint", "", OWN_RUNTIME),
    ONLY_FLAG("docker-root", "", OWN_RUNTIME),
    ONLY_FLAG("docker-only", "", OWN_RUNTIME, .alone = true),
    ONLY_FLAG("docker-tls", "", OWN_RUNTIME, .alone = true),
    ONLY_FLAG("docker-tls-ca", "", OWN_RUNTIME),
    ONLY_FLAG("docker-tls-cert", "", OWN_RUNTIME),
    ONLY_FLAG("docker-tls-key", "", OWN_RUNTIME),
    ONLY_FLAG("docker-env-metadata-whitelist", "", OWN_RUNTIME),
    ONLY_FLAG("docker-disable-shared-pid", "", OWN_RUNTIME, .alone = true),
    ONLY_FLAG("experimental-dockershim", "", OWN_RUNTIME, .alone = true),
    ONLY_FLAG("experimental-dockershim-root-directory", "", OWN_RUNTIME),
    ONLY_FLAG("containerd", "", OWN_RUNTIME),
    ONLY_FLAG("containerd-namespace", "", OWN_RUNTIME),
    ONLY_FLAG("containerd-env-metadata-whitelist", "", OWN_RUNTIME),
    ONLY_FLAG("image-pull-progress-deadline", "", "image pulls have their own timeouts"),
    ONLY_FLAG("network-plugin", "", OWN_CNI),
    ONLY_FLAG("network-plugin-dir", "", OWN_CNI),
    ONLY_FLAG("network-plugin-mtu", "", OWN_CNI),
    ONLY_FLAG("cni-cache-dir", "", OWN_CNI),
    ONLY_FLAG("non-masquerade-cidr", "", OWN_CNI),
    ONLY_FLAG("cloud-config", "", "there are no cloud providers in this agent"),
    ONLY_FLAG("azure-container-registry-config", "", "credentials come from pods and ROOT-DIR/config.json"),
    ONLY_FLAG("google-json-key", "", "credentials come from pods and ROOT-DIR/config.json"),
    ONLY_FLAG("dynamic-config-dir", "", "the configuration is read from --config at each start"),
    ONLY_FLAG("init-config-dir", "", "the configuration is read from --config at each start"),
    ONLY_FLAG("bootstrap-checkpoint-path", "", "pod records are stored in stateDir"),
    ONLY_FLAG("seccomp-profile-root", "", "profiles are read from ROOT-DIR/seccomp"),
    ONLY_FLAG("keep-terminated-pod-volumes", "false", "volumes are removed with their pods", .alone = true),
    ONLY_FLAG("master-service-namespace", "default", "pods use the kubernetes Service of the default namespace"),
    ONLY_FLAG("register-schedulable", "true", "use --register-with-taints", .alone = true),
    ONLY_FLAG("require-kubeconfig", "true", "--kubeconfig is always needed", .alone = true),
    ONLY_FLAG("containerized", "false", "the agent runs directly on the host", .alone = true),
    ONLY_FLAG("experimental-check-node-capabilities-before-mount", "", "a failed mount reports what is missing",
              .alone = true),
    ONLY_FLAG("really-crash-for-testing", "false", "the flag was only for kubelet tests", .alone = true),
    ONLY_FLAG("chaos-chance", "0", "the flag was only for kubelet tests"),
    ONLY_FLAG("enable-custom-metrics", "false", NO_CADVISOR, .alone = true),
    ONLY_FLAG("cadvisor-port", "0", NO_CADVISOR),
    ONLY_FLAG("enable-cadvisor-json-endpoints", "false", NO_CADVISOR, .alone = true),
    ONLY_FLAG("application-metrics-count-limit", "", NO_CADVISOR),
    ONLY_FLAG("boot-id-file", "", NO_CADVISOR),
    ONLY_FLAG("machine-id-file", "", NO_CADVISOR),
    ONLY_FLAG("container-hints", "", NO_CADVISOR),
    ONLY_FLAG("enable-load-reader", "false", NO_CADVISOR, .alone = true),
    ONLY_FLAG("event-storage-age-limit", "", NO_CADVISOR),
    ONLY_FLAG("event-storage-event-limit", "", NO_CADVISOR),
    ONLY_FLAG("global-housekeeping-interval", "", NO_CADVISOR),
    ONLY_FLAG("log-cadvisor-usage", "false", NO_CADVISOR, .alone = true),
    ONLY_FLAG("storage-driver-buffer-duration", "", NO_CADVISOR),
    ONLY_FLAG("storage-driver-db", "", NO_CADVISOR),
    ONLY_FLAG("storage-driver-host", "", NO_CADVISOR),
    ONLY_FLAG("storage-driver-password", "", NO_CADVISOR),
    ONLY_FLAG("storage-driver-secure", "", NO_CADVISOR, .alone = true),
    ONLY_FLAG("storage-driver-table", "", NO_CADVISOR),
    ONLY_FLAG("storage-driver-user", "", NO_CADVISOR),
    ONLY_FLAG("logtostderr", "true", LOGS, .alone = true),
    ONLY_FLAG("alsologtostderr", "*", NULL, .alone = true),
    ONLY_FLAG("stderrthreshold", "*", NULL),
    ONLY_FLAG("log-backtrace-at", "", LOGS),
    ONLY_FLAG("log-dir", "", LOGS),
    ONLY_FLAG("log-file", "", LOGS),
    ONLY_FLAG("log-file-max-size", "*", NULL),
    ONLY_FLAG("one-output", "*", NULL, .alone = true),
    ONLY_FLAG("add-dir-header", "*", NULL, .alone = true),
    ONLY_FLAG("skip-headers", "*", NULL, .alone = true),
    ONLY_FLAG("skip-log-headers", "*", NULL, .alone = true),
    ONLY_FLAG("log-text-split-stream", "false", LOGS, .alone = true),
    ONLY_FLAG("log-text-info-buffer-size", "*", NULL),
    ONLY_FLAG("log-json-split-stream", "false", LOGS, .alone = true),
    ONLY_FLAG("log-json-info-buffer-size", "*", NULL),
    ONLY_FLAG("experimental-logging-sanitization", "false", LOGS, .alone = true),
};

const char *unsupported_path(size_t i)
{
    return i >= ARRAY_LEN(table) ? NULL : table[i].path[0] == '-' ? "" : table[i].path;
}

bool unsupported_below(const char *path)
{
    size_t len = strlen(path);

    for (size_t i = 0; i < ARRAY_LEN(table); i++)
        if (!strncmp(table[i].path, path, len) && table[i].path[len] == '.')
            return true;
    return false;
}

bool unsupported_has(const char *field)
{
    for (size_t i = 0; i < ARRAY_LEN(table); i++)
        if (str_eq(table[i].path, field))
            return true;
    return false;
}

const char *unsupported_by_flag(const char *flag, size_t len, bool *ret_alone)
{
    for (size_t i = 0; i < ARRAY_LEN(table); i++)
        if (table[i].flag && flag_is(table[i].flag, flag, len)) {
            *ret_alone = table[i].alone;
            return table[i].path;
        }
    return NULL;
}

/* Durations may be written differently: "2m0s" is "120s". */
static bool is_harmless(const struct unsupported *u, const char *value)
{
    AUTO(strv_free) char **harmless = strv_split(u->harmless, '|');
    int64_t a, b;

    for (char **h = harmless; *h; h++)
        if (str_eq(*h, "*") || str_eq(*h, value) ||
            (duration_parse_ms(*h, &a) == 0 && duration_parse_ms(value, &b) == 0 && a == b))
            return true;
    return str_empty(value);
}

void unsupported_check(const char *field, char *const *values, struct place at, struct findings *findings)
{
    const char *name = at.line ? field : "", *colon = at.line ? ": " : "";

    for (size_t i = 0; i < ARRAY_LEN(table); i++) {
        const struct unsupported *u = &table[i];
        char *const *v = values;
        while (*v && (!str_eq(u->path, field) || is_harmless(u, *v)))
            v++;
        if (!*v) /* else the first value that asks for something is named */
            continue;
        if (!u->reason) {
            findings_refuse(findings, at, "%s%sexpected one of %s, got \"%s\"", name, colon, u->harmless, *v);
            return;
        }
        if (u->refuse)
            findings_refuse(findings, at, "%s%s\"%s\" is not supported: %s", name, colon, *v, u->reason);
        else
            findings_warn(findings, at, "%s%snot honoured: %s", name, colon, u->reason);
    }
}
