/* SPDX-License-Identifier: Apache-2.0 */
/* fit.c - valid settings that have no effect, because of a feature gate or because of the machine. Pure. */
#include "setting.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"

#define MEMORY_QOS      "MemoryQoS"
#define VERIFIED_IMAGES "KubeletEnsureSecretPulledImages"

/* Installers and distributions enable these gates. Their features are always on here, or have settings of their own. */
static const char *const always_enabled[] = {
    "CustomCPUCFSQuotaPeriod",
    "DynamicResourceAllocation",
    "GracefulNodeShutdown",
    "GracefulNodeShutdownBasedOnPodPriority",
    "ImageMaximumGCAge",
    "ImageVolume",
    "InPlacePodVerticalScaling",
    "KubeletCrashLoopBackOffMax",
    "KubeletCredentialProviders",
    "NodeSwap",
    "PodLevelResources",
    "PodsAPI",
    "RotateKubeletServerCertificate",
    "SidecarContainers",
    "SystemdWatchdog",
    "UserNamespacesSupport",
    "CPUManager",
    "CPUManagerPolicyOptions",
    "CPUManagerPolicyBetaOptions",
    "MemoryManager",
    "TopologyManager",
    "TopologyManagerPolicyOptions",
    "TopologyManagerPolicyBetaOptions",
    "DisableCPUQuotaWithExclusiveCPUs",
    "DefaultPodSysctls",
    "DRANodeAllocatableResources",
    "DRAOptionalNodeOperations",
    "GRPCContainerProbeTLS",
    "H2CContainerProbe",
    "InPlacePodVerticalScalingMemoryBackedVolumes",
};

static bool gate_is_honoured(const struct config_pair *gate)
{
    bool enabled;

    if (!bool_parse(gate->value, &enabled))
        return false;
    for (size_t i = 0; i < ARRAY_LEN(always_enabled); i++)
        if (enabled && str_eq(gate->key, always_enabled[i]))
            return true;
    return str_eq(gate->key, MEMORY_QOS) || str_eq(gate->key, VERIFIED_IMAGES);
}

static bool gate_or(const struct config *c, const char *name, bool fallback)
{
    bool enabled = fallback;

    for (size_t i = 0; i < c->feature_gates.len; i++)
        if (str_eq(c->feature_gates.items[i].key, name))
            (void)bool_parse(c->feature_gates.items[i].value, &enabled);
    return enabled;
}

const char *config_image_verification_policy(const struct config *c)
{
    return gate_or(c, VERIFIED_IMAGES, true) ? c->image_verification_policy : "NeverVerify";
}

const char *config_reported_version(const struct config *c)
{
    int end = 0;

    (void)sscanf(str_or(c->version, ""), "v1.%*[0-9].%*[0-9]%n%*1[+-]%*[0-9A-Za-z.+-]%n", &end, &end);
    return end > 0 && !c->version[end] ? c->version : NULL;
}

bool config_has_memory_qos(const struct config *c)
{
    return gate_or(c, MEMORY_QOS, true);
}

/* Files that list all defaults of a kubelet before 1.37 have the factor 0.9, which its disabled gate made harmless. */
static bool throttles_by_an_old_default(const struct config *c)
{
    return c->memory_throttling_factor > 0.899 && c->memory_throttling_factor < 0.901 && config_has_memory_qos(c) &&
           !gate_or(c, MEMORY_QOS, false);
}

static void warn_of_memory_qos(const struct config *c, const char *reason, struct findings *findings)
{
    if (c->memory_throttling_factor > 0)
        findings_warn_value(findings, c, &c->memory_throttling_factor, "not honoured: %s", reason);
    if (str_eq(c->memory_reservation_policy, "TieredReservation"))
        findings_warn_value(findings, c, &c->memory_reservation_policy, "not honoured: %s", reason);
}

void feature_gates_check(const struct config *c, struct findings *findings)
{
    enum { LIST_BYTES = 256 }; /* A longer list continues in another warning, which would otherwise be cut off. */
    AUTO(buf_done) struct buf ignored = BUF_TEXT;

    for (size_t i = 0; i < c->feature_gates.len; i++) {
        const struct config_pair *gate = &c->feature_gates.items[i];

        if (!gate_is_honoured(gate))
            buf_printf(&ignored, "%s%s=%s", ignored.len ? ", " : "", gate->key, gate->value);
        if (ignored.len >= LIST_BYTES || (ignored.len && i + 1 == c->feature_gates.len)) {
            findings_warn_value(findings, c, &c->feature_gates,
                                "not honoured: only " MEMORY_QOS " and " VERIFIED_IMAGES " can be switched: %s",
                                buf_str(&ignored));
            buf_clear(&ignored);
        }
    }
    if (!config_has_memory_qos(c))
        warn_of_memory_qos(c, "the feature gate " MEMORY_QOS " is disabled", findings);
}

static void warn_of_cri_settings(const struct config *c, struct findings *findings)
{
    const void *setting = str_empty(c->cri_endpoint) ? NULL : &c->cri_endpoint;

    for (size_t i = 0; !setting && i < c->runtime_handlers.len; i++)
        if (str_has_prefix(c->runtime_handlers.items[i].value, CONFIG_CRI_SCHEME))
            setting = &c->runtime_handlers;
    if (!setting)
        return;
    if (str_eq(c->network_mode, "bridge"))
        findings_warn_value(
            findings, c, setting,
            "the pods of a CRI runtime are not on the built-in bridge: its CNI configuration needs an address range of its own, or set network.mode to cni");
    if (!str_empty(c->image_verifier_dir))
        findings_warn_value(findings, c, &c->image_verifier_dir,
                            "not honoured for the images that a CRI runtime pulls");
}

/* A kubelet refuses to start for some of these. A node that has run with its configuration must keep starting. */
void config_check_machine(const struct config *c, const struct config_machine *machine, const struct config_warn *warn)
{
    enum { UNIT_STOP_TIMEOUT_S = 90, SYSTEMD_SHUTDOWN_TIMEOUT_S = 30 * 60 };
    const void *grace = c->shutdown_graces.len ? (const void *)&c->shutdown_graces : &c->shutdown_grace_ms;
    const int64_t grace_s = config_shutdown_seconds(c);
    struct findings findings;

    findings_init(&findings);
    warn_of_cri_settings(c, &findings);
    if (!str_eq(str_or(c->version, "false"), "false") && !config_reported_version(c))
        findings_warn_value(&findings, c, &c->version, "not honoured: expected a version such as v1.33.4");
    if (!machine->cgroup_v2 && str_eq(c->swap_behavior, "LimitedSwap"))
        findings_warn_value(&findings, c, &c->swap_behavior,
                            "not honoured: LimitedSwap needs cgroup v2, so NoSwap applies");
    if (!machine->cgroup_v2 && config_has_memory_qos(c))
        warn_of_memory_qos(c, "memory QoS needs cgroup v2", &findings);
    if (machine->cgroup_v2 && throttles_by_an_old_default(c))
        findings_warn_value(&findings, c, &c->memory_throttling_factor,
                            "0.9 throttles containers, but had no effect by default before Kubernetes 1.37: remove the "
                            "field, or enable the feature gate " MEMORY_QOS " to confirm it");
    if (!machine->cgroup_v2 && c->fail_cgroup_v1)
        findings_warn_value(&findings, c, &c->fail_cgroup_v1,
                            "not honoured: the agent runs although this is cgroup v1");
    if (machine->has_swap && c->fail_swap_on)
        findings_warn_value(&findings, c, &c->fail_swap_on, "not honoured: the agent runs although swap is on");
    if (grace_s >= UNIT_STOP_TIMEOUT_S && !machine->can_notify_systemd)
        findings_warn_value(&findings, c, grace,
                            "systemd can kill the agent before these %lld s have passed: set NotifyAccess=main in its "
                            "unit",
                            (long long)grace_s);
    if (grace_s >= SYSTEMD_SHUTDOWN_TIMEOUT_S)
        findings_warn_value(&findings, c, grace,
                            "systemd forces a shutdown after 30 minutes: raise JobTimeoutSec of poweroff.target and "
                            "reboot.target");
    (void)findings_end(&findings, warn, NULL);
}
