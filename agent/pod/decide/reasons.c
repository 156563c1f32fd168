/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/reasons.h"

#include <stdio.h>

#include "base/arena.h"

#define NORMAL(id, reason_, format_)  [id] = { .reason = reason_, .format = format_ }
#define WARNING(id, reason_, format_) [id] = { .warning = true, .reason = reason_, .format = format_ }

static const struct reason_info reasons[REASON_NR] = {
    NORMAL(REASON_PULLING, "Pulling", "Pulling image \"%s\""),
    NORMAL(REASON_PULLED, "Pulled",
           "Successfully pulled image \"%s\" in %s (%s including waiting). Image size: %llu bytes."),
    NORMAL(REASON_PRESENT, "Pulled",
           "Container image \"%s\" already present on machine and can be accessed by the pod"),
    WARNING(REASON_PULL_FAILED, "Failed", "Failed to pull image \"%s\": %s"),
    NORMAL(REASON_PULL_BACKOFF_EVENT, "BackOff", "Back-off pulling image \"%s\""),
    WARNING(REASON_NEVER_PULL_EVENT, "ErrImageNeverPull",
            "Container image \"%s\" is not present with pull policy of Never"),
    WARNING(REASON_IMAGE_INSPECT_EVENT, "InspectFailed", "Failed to inspect image \"%s\": %s"),
    WARNING(REASON_INVALID_IMAGE_EVENT, "InspectFailed", "Failed to apply default image tag \"%s\": %s"),

    NORMAL(REASON_CREATED, "Created", "Container created"),
    NORMAL(REASON_STARTED, "Started", "Container started"),
    WARNING(REASON_FAILED, "Failed", "Error: %s"),
    NORMAL(REASON_KILLING, "Killing", "Stopping container %s"),
    NORMAL(REASON_KILLING_CHANGED, "Killing", "%s %s definition changed%s"),
    NORMAL(REASON_KILLING_RESIZED, "Killing", "Container %s resize requires restart"),
    NORMAL(REASON_KILLING_ALL, "Killing", "killing"),
    NORMAL(REASON_KILLING_POST_START, "Killing", "FailedPostStartHook"),
    NORMAL(REASON_KILLING_UNHEALTHY, "Killing", "%s %s failed %s probe%s"),
    WARNING(REASON_BACKOFF_EVENT, "BackOff", "Back-off restarting failed container %s in pod %s"),
    WARNING(REASON_FAILED_KILL, "FailedKillPod", "error killing pod: %s"),

    WARNING(REASON_PROBE_FAILED, "Unhealthy", "%s probe failed: %s"),
    WARNING(REASON_PROBE_ERRORED, "Unhealthy", "%s probe errored and resulted in %s state: %s"),
    WARNING(REASON_PROBE_WARNING, "ProbeWarning", "%s probe warning: %s"),
    WARNING(REASON_POST_START_FAILED, "FailedPostStartHook", "PostStartHook failed"),
    WARNING(REASON_PRE_STOP_FAILED, "FailedPreStopHook", "PreStopHook failed"),
    WARNING(REASON_HOOK_FALLBACK, "LifecycleHTTPFallback", "%s"),

    WARNING(REASON_SANDBOX_FAILED, "FailedCreatePodSandBox", "Failed to create pod sandbox: %s"),
    NORMAL(REASON_SANDBOX_CHANGED, "SandboxChanged", "Pod sandbox changed, it will be killed and re-created."),
    WARNING(REASON_MOUNT_FAILED, "FailedMount", "%s"),
    WARNING(REASON_MAP_FAILED, "FailedMapVolume", "%s"),
    WARNING(REASON_ATTACH_LIMIT, "VolumeAttachmentLimitExceeded", "%s"),
    WARNING(REASON_NETWORK_NOT_READY, "NetworkNotReady",
            "network is not ready: container runtime network not ready: NetworkReady=false "
            "reason:NetworkPluginNotReady message:%s"),
    WARNING(REASON_UNSUPPORTED_EVENT, "Failed", "Error: %s"),
    NORMAL(REASON_REPLACED, "ReplacedByNode", "%s"),
    WARNING(REASON_RESIZE_PENDING, "ResizeDeferred", "Pod resize %s: %s"),
    WARNING(REASON_RESIZE_INFEASIBLE, "ResizeInfeasible", "Pod resize %s: %s"),
    NORMAL(REASON_RESIZE_STARTED, "ResizeStarted", "Pod resize started: %s"),
    NORMAL(REASON_RESIZE_COMPLETED, "ResizeCompleted", "Pod resize completed: %s"),
    WARNING(REASON_RESIZE_FAILED, "ResizeError", "Pod resize error: %s"),
    WARNING(REASON_OOM_CONTAINER, "OOMKilled", "Container %s exited with code %d after the OOM killer killed %s"),
    WARNING(REASON_OOM_PROCESS, "ProcessOOMKilled", "Container %s is still running, but the OOM killer killed %s"),
    WARNING(REASON_BOOST_REFUSED, "StartupCPUBoostRefused", "The container starts with its CPU limit: %s"),
    NORMAL(REASON_BOOST_ENDED, "StartupCPUBoostEnded", "The CPU limit now applies, because %s"),
    WARNING(REASON_BOOST_FAILED, "StartupCPUBoostError", "Cannot change the CPU quota, retrying: %s"),
    WARNING(REASON_KILLING_BOOSTED, "Killing", "Stopping container %s, because its CPU limit cannot be applied"),
    WARNING(REASON_SLEEP_REFUSED, "SleepRefused", "The pod does not sleep: %s"),
    WARNING(REASON_SLEEP_FAILED, "SleepError", "Cannot change the pod's sleep state, retrying: %s"),
    NORMAL(REASON_IDLE, "Idle", "The pod sleeps until it is needed"),
    NORMAL(REASON_NOT_IDLE_YET, "NotIdleYet", "The pod sleeps once it has been Ready and idle for its idle time"),
    NORMAL(REASON_AWAKE_TRAFFIC, "Traffic", "The pod was last kept awake by %s"),
    NORMAL(REASON_AWAKE_CPU, "CPUUsage", "The pod was last kept awake by its CPU usage"),
    NORMAL(REASON_AWAKE_SESSION, "Session", "The pod has an exec, attach or port-forward session"),
    WARNING(REASON_PULL_SECRETS, "FailedToRetrieveImagePullSecret",
            "Unable to retrieve some image pull secrets (%s); attempting to pull the image may not succeed."),
    WARNING(REASON_DNS_CONFIG, "DNSConfigForming", "%s"),
    WARNING(REASON_NO_CLUSTER_DNS, "MissingClusterDNS",
            "pod: \"%s\". kubelet does not have ClusterDNS IP configured and cannot create Pod using \"ClusterFirst\" "
            "policy. Falling back to \"Default\" policy."),
    WARNING(REASON_ENV_NAMES, "InvalidEnvironmentVariableNames", "%s"),
    WARNING(REASON_LOG_ERROR, "FailedLogWrite", "Container output was lost: %s"),
    WARNING(REASON_DATA_DIRECTORIES, "Failed", "error making pod data directories: %s"),
    WARNING(REASON_CLAIMS_AWAITED, "FailedPrepareDynamicResources",
            "Failed to prepare dynamic resources: prepare dynamic resources: %s"),
    WARNING(REASON_PINNING_AWAITED, "FailedPinning", "Waiting for CPUs and NUMA nodes: %s"),
    WARNING(REASON_NOT_PINNED, "FailedPinning", "The pod runs in the shared pool until it can be pinned: %s"),
    WARNING(REASON_CPUSET_FAILED, "FailedPinning", "A cpuset is out of date: %s"),
    WARNING(REASON_NETWORK_POLICY_FAILED, "FailedNetworkPolicy", "Waiting for the pod's NetworkPolicy rules: %s"),
    WARNING(REASON_FOREIGN_POLICY_WAITS, "ForeignNetworkPolicy", "The pod waits, because %s."),
    WARNING(REASON_FOREIGN_POLICY_STOPS, "ForeignNetworkPolicy", "The pod is stopped, because %s."),
    WARNING(REASON_DEVICES_AWAITED, "FailedPrepareDevices", "Waiting for devices: %s"),
    WARNING(REASON_CLAIMS_REMAIN, "FailedUnprepareDynamicResources", "Failed to unprepare dynamic resources: %s"),
    WARNING(REASON_OWNERSHIP_SLOW, "VolumePermissionChangeInProgress",
            "Setting volume ownership for %s is taking longer than expected, consider using OnRootMismatch - "
            "https://kubernetes.io/docs/tasks/configure-pod-container/security-context/"
            "#configure-volume-permission-and-ownership-change-policy-for-pods"),
    NORMAL(REASON_DEADLINE_EVENT, "DeadlineExceeded", "Pod was active on the node longer than the specified deadline"),
    WARNING(REASON_CONFIRMATION_AWAITED, "WaitingForAPIServer",
            "The pod may have been replaced on another node, and %s. It starts once the API server has confirmed "
            "that it still exists. Restore the node's connection to the API server."),
    NORMAL(REASON_CONFIRMED, "ConfirmedByAPIServer",
           "The pod has waited for the API server, which has now confirmed that it was not replaced"),

    NORMAL(REASON_CONTAINER_CREATING, "ContainerCreating", ""),
    NORMAL(REASON_POD_INITIALIZING, "PodInitializing", ""),
    NORMAL(REASON_CRASH_LOOP, "CrashLoopBackOff", "back-off %s restarting failed container=%s pod=%s"),
    NORMAL(REASON_PULL_BACKOFF, "ImagePullBackOff", "Back-off pulling image \"%s\": %s: %s"),
    NORMAL(REASON_ERR_IMAGE_PULL, "ErrImagePull", "%s"),
    NORMAL(REASON_ERR_NEVER_PULL, "ErrImageNeverPull",
           "Container image \"%s\" is not present with pull policy of Never"),
    NORMAL(REASON_INVALID_IMAGE, "InvalidImageName", "Failed to apply default image tag \"%s\": %s"),
    NORMAL(REASON_IMAGE_INSPECT, "ImageInspectError", "Failed to inspect image \"%s\": %s"),
    NORMAL(REASON_CONFIG_ERROR, "CreateContainerConfigError", "%s"),
    NORMAL(REASON_CREATE_ERROR, "CreateContainerError", "%s"),
    NORMAL(REASON_RUN_ERROR, "RunContainerError", "%s"),
    NORMAL(REASON_POST_START_ERROR, "PostStartHookError", "%s"),
    NORMAL(REASON_RESTARTING_ALL, "RestartingAllContainers",
           "The container is removed because RestartAllContainers in place"),

    NORMAL(REASON_COMPLETED, "Completed", ""),
    NORMAL(REASON_ERROR, "Error", ""),
    NORMAL(REASON_STATUS_UNKNOWN, "ContainerStatusUnknown",
           "The container could not be located when the pod was terminated"),
    NORMAL(REASON_STATUS_UNKNOWN_DELETED, "ContainerStatusUnknown",
           "The container could not be located when the pod was deleted.  The container used to be "
           "Running"),
    NORMAL(REASON_REBOOTED, "Unknown", ""),

    NORMAL(REASON_NO_SANDBOX, "PodSandboxNotReady", "no pod sandbox exists"),
    NORMAL(REASON_SANDBOX_NOT_READY, "PodSandboxNotReady", "pod sandbox is not ready"),
    NORMAL(REASON_TERMINATING, "PodTerminating", "the node is terminating the pod"),
    NORMAL(REASON_SANDBOX_NO_ADDRESS, "PodSandboxNotReady", "pod sandbox has no IP address"),
    NORMAL(REASON_NOT_INITIALIZED, "ContainersNotInitialized", "containers with incomplete status: %s"),
    NORMAL(REASON_NOT_READY, "ContainersNotReady", "containers with unready status: %s"),
    NORMAL(REASON_UNKNOWN_STATUSES, "UnknownContainerStatuses", ""),
    NORMAL(REASON_POD_COMPLETED, "PodCompleted", ""),
    NORMAL(REASON_POD_FAILED, "PodFailed", ""),
    NORMAL(REASON_GATES_NOT_READY, "ReadinessGatesNotReady", "%s"),
    NORMAL(REASON_HALTING, "NodeShutdown", "the node is shutting down"),
    NORMAL(REASON_RESTART_ALL_STARTED, "RestartAllContainersStarted", "container exited with restart policy rule"),
    NORMAL(REASON_INFEASIBLE, "Infeasible", "Node didn't have enough capacity: %s, requested: %lld, capacity: %lld"),
    NORMAL(REASON_RESIZE_DEFERRED, "Deferred", "%s"),
    NORMAL(REASON_RESIZE_ERROR, "Error", "%s"),

    NORMAL(REASON_DEADLINE, "DeadlineExceeded", "Pod was active on the node longer than the specified deadline"),
    WARNING(REASON_SANDBOX_LOST, "SandboxLost",
            "Pod sandbox was lost, for example in a node reboot, before all containers had finished. "
            "It is not re-created, because restartPolicy is Never."),
    WARNING(REASON_QUARANTINED, "Quarantined",
            "The node agent has crashed repeatedly while working on this pod, and no longer starts, probes or restarts "
            "its containers. The pod can be deleted."),
    WARNING(REASON_BLOCKS_LOOP, "Quarantined",
            "Work on this pod has blocked the node agent's event loop, so the agent no longer starts, probes or "
            "restarts its containers. The pod can be deleted."),
    WARNING(REASON_NODE_CONDITION, "Evicted", "The node had condition: [%s]. "),
    WARNING(REASON_EVICTED, "Evicted", "%s"),
    WARNING(REASON_PREEMPTED, "Preempting", "Preempted in order to admit critical pod"),
    NORMAL(REASON_PREEMPTED_TARGET, "TerminationByKubelet",
           "Pod was preempted by Kubelet to accommodate a critical pod."),
    WARNING(
        REASON_ADMISSION_ERROR, "UnexpectedAdmissionError",
        "Unexpected error while attempting to recover from admission failure: preemption: error finding a set of pods "
        "to preempt: no set of running pods found to reclaim resources"),
    NORMAL(REASON_TERMINATED, "Terminated", "Pod was terminated in response to imminent node shutdown."),
    WARNING(REASON_NODE_SHUTDOWN, "NodeShutdown", "Pod was rejected as the node is shutting down."),

    WARNING(REASON_REJECTED, "", "Pod was rejected: %s"),
    WARNING(REASON_OUT_OF, "OutOf",
            "Node didn't have enough resource: %s, requested: %lld, used: %lld, capacity: %lld"),
    WARNING(REASON_NODE_AFFINITY, "NodeAffinity",
            "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector"),
    WARNING(REASON_NODE_NAME, "NodeName", "Predicate NodeName failed: node(s) didn't match the requested node name"),
    WARNING(REASON_NODE_PORTS, "NodePorts",
            "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports"),
    WARNING(REASON_TAINT, "TaintToleration",
            "Predicate TaintToleration failed: node(s) had taints that the pod didn't tolerate"),
    WARNING(REASON_OS_LABEL, "PodOSSelectorNodeLabelDoesNotMatch",
            "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label"),
    WARNING(REASON_OS_FIELD, "PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS"),
    WARNING(REASON_GROUPS_POLICY, "SupplementalGroupsPolicyNotSupported",
            "SupplementalGroupsPolicy=Strict is not supported in this node"),
    WARNING(REASON_APP_ARMOR, "AppArmor", "Cannot enforce AppArmor: AppArmor is not enabled on the host"),
    WARNING(REASON_SE_LINUX, "SELinux",
            "seLinuxOptions have no effect: oarsman's SELinux policy module is not active on this node"),
    WARNING(REASON_VOLUME_ACCESS, "VolumeAccess", "%s"),
    NORMAL(REASON_COMPILING, "Compiling", "%s"),
    WARNING(REASON_IGNORED, "SettingIgnored", "%s"),
    WARNING(REASON_UNSUPPORTED_IMPORT, "UnsupportedImport", "%s"),
    WARNING(REASON_UNKNOWN_FIELDS, "UnknownField",
            "This version of oarsman does not know these fields, and ignores them: %s"),
    WARNING(REASON_PRIVATE_BRIDGE, "PodNetworkIsolated",
            "Services and other nodes cannot reach this pod. Its virtual node uses a private bridge, because %s. To "
            "connect it, give the node placeholder pods: placeholders.enabled=true in its Helm chart."),
    WARNING(REASON_UNREACHABLE, "UnreachableEndpoint",
            "This pod stays unready, because a Service selects it but cannot reach the private bridge of its virtual "
            "node. Use hostNetwork, or give the node placeholder pods: placeholders.enabled=true in its Helm chart."),
    WARNING(
        REASON_PIDS_LIMIT, "PerPodPIDLimitNotSupported",
        "pod %s specifies spec.resources.limits.pids, but the PerPodPIDLimit feature gate is disabled on this node"),
    WARNING(REASON_FEATURE, "PodFeatureUnsupported", "Pod requires node features that are not available: %s"),
    WARNING(REASON_SYSCTL, "SysctlForbidden", "forbidden sysctl: %s"),
};

const struct reason_info *reason_info(enum pod_reason reason_id)
{
    return &reasons[reason_id];
}

char *reason_vmessage(enum pod_reason reason_id, struct arena *arena, va_list ap)
{
    va_list again;
    va_copy(again, ap);
    int len = vsnprintf(NULL, 0, reasons[reason_id].format, again);
    va_end(again);
    char *message = len < 0 ? NULL : arena_alloc(arena, (size_t)len + 1);
    if (message)
        (void)vsnprintf(message, (size_t)len + 1, reasons[reason_id].format, ap);
    return message;
}

char *reason_message(enum pod_reason reason_id, struct arena *arena, ...)
{
    va_list ap;
    va_start(ap, arena);
    char *message = reason_vmessage(reason_id, arena, ap);
    va_end(ap);
    return message;
}
