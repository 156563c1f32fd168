/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/words.h"

#include <stdio.h>

#include "base/arena.h"

#define NORMAL(word, reason_, format_)  [word] = { .reason = reason_, .format = format_ }
#define WARNING(word, reason_, format_) [word] = { .warning = true, .reason = reason_, .format = format_ }

static const struct word_text texts[WORD_NR] = {
    NORMAL(WORD_PULLING, "Pulling", "Pulling image \"%s\""),
    NORMAL(WORD_PULLED, "Pulled",
           "Successfully pulled image \"%s\" in %s (%s including waiting). Image size: %llu bytes."),
    NORMAL(WORD_PRESENT, "Pulled", "Container image \"%s\" already present on machine and can be accessed by the pod"),
    WARNING(WORD_PULL_FAILED, "Failed", "Failed to pull image \"%s\": %s"),
    NORMAL(WORD_PULL_BACKOFF_EVENT, "BackOff", "Back-off pulling image \"%s\""),
    WARNING(WORD_NEVER_PULL_EVENT, "ErrImageNeverPull",
            "Container image \"%s\" is not present with pull policy of Never"),
    WARNING(WORD_IMAGE_INSPECT_EVENT, "InspectFailed", "Failed to inspect image \"%s\": %s"),
    WARNING(WORD_INVALID_IMAGE_EVENT, "InspectFailed", "Failed to apply default image tag \"%s\": %s"),

    NORMAL(WORD_CREATED, "Created", "Container created"),
    NORMAL(WORD_STARTED, "Started", "Container started"),
    WARNING(WORD_FAILED, "Failed", "Error: %s"),
    NORMAL(WORD_KILLING, "Killing", "Stopping container %s"),
    NORMAL(WORD_KILLING_CHANGED, "Killing", "%s %s definition changed%s"),
    NORMAL(WORD_KILLING_RESIZED, "Killing", "Container %s resize requires restart"),
    NORMAL(WORD_KILLING_ALL, "Killing", "killing"),
    NORMAL(WORD_KILLING_POST_START, "Killing", "FailedPostStartHook"),
    NORMAL(WORD_KILLING_UNHEALTHY, "Killing", "%s %s failed %s probe%s"),
    WARNING(WORD_BACKOFF_EVENT, "BackOff", "Back-off restarting failed container %s in pod %s"),
    WARNING(WORD_FAILED_KILL, "FailedKillPod", "error killing pod: %s"),

    WARNING(WORD_PROBE_FAILED, "Unhealthy", "%s probe failed: %s"),
    WARNING(WORD_PROBE_ERRORED, "Unhealthy", "%s probe errored and resulted in %s state: %s"),
    WARNING(WORD_PROBE_WARNING, "ProbeWarning", "%s probe warning: %s"),
    WARNING(WORD_POST_START_FAILED, "FailedPostStartHook", "PostStartHook failed"),
    WARNING(WORD_PRE_STOP_FAILED, "FailedPreStopHook", "PreStopHook failed"),
    WARNING(WORD_HOOK_FALLBACK, "LifecycleHTTPFallback", "%s"),

    WARNING(WORD_SANDBOX_FAILED, "FailedCreatePodSandBox", "Failed to create pod sandbox: %s"),
    NORMAL(WORD_SANDBOX_CHANGED, "SandboxChanged", "Pod sandbox changed, it will be killed and re-created."),
    WARNING(WORD_MOUNT_FAILED, "FailedMount", "%s"),
    WARNING(WORD_MAP_FAILED, "FailedMapVolume", "%s"),
    WARNING(WORD_ATTACH_LIMIT, "VolumeAttachmentLimitExceeded", "%s"),
    WARNING(WORD_NETWORK_NOT_READY, "NetworkNotReady",
            "network is not ready: container runtime network not ready: NetworkReady=false "
            "reason:NetworkPluginNotReady message:%s"),
    WARNING(WORD_UNSUPPORTED_EVENT, "Failed", "Error: %s"),
    NORMAL(WORD_REPLACED, "ReplacedByNode", "%s"),
    WARNING(WORD_RESIZE_PENDING, "ResizeDeferred", "Pod resize %s: %s"),
    WARNING(WORD_RESIZE_INFEASIBLE, "ResizeInfeasible", "Pod resize %s: %s"),
    NORMAL(WORD_RESIZE_STARTED, "ResizeStarted", "Pod resize started: %s"),
    NORMAL(WORD_RESIZE_COMPLETED, "ResizeCompleted", "Pod resize completed: %s"),
    WARNING(WORD_RESIZE_FAILED, "ResizeError", "Pod resize error: %s"),
    WARNING(WORD_OOM_CONTAINER, "OOMKilled", "Container %s exited with code %d after the OOM killer killed %s"),
    WARNING(WORD_OOM_PROCESS, "ProcessOOMKilled", "Container %s is still running, but the OOM killer killed %s"),
    WARNING(WORD_BOOST_REFUSED, "StartupCPUBoostRefused", "The container starts with its CPU limit: %s"),
    NORMAL(WORD_BOOST_ENDED, "StartupCPUBoostEnded", "The CPU limit now applies, because %s"),
    WARNING(WORD_BOOST_FAILED, "StartupCPUBoostError", "Cannot change the CPU quota, retrying: %s"),
    WARNING(WORD_KILLING_BOOSTED, "Killing", "Stopping container %s, because its CPU limit cannot be applied"),
    WARNING(WORD_SLEEP_REFUSED, "SleepRefused", "The pod does not sleep: %s"),
    WARNING(WORD_SLEEP_FAILED, "SleepError", "Cannot change the pod's sleep state, retrying: %s"),
    NORMAL(WORD_IDLE, "Idle", "The pod sleeps until it is needed"),
    WARNING(WORD_PULL_SECRETS, "FailedToRetrieveImagePullSecret",
            "Unable to retrieve some image pull secrets (%s); attempting to pull the image may not succeed."),
    WARNING(WORD_DNS_CONFIG, "DNSConfigForming", "%s"),
    WARNING(WORD_NO_CLUSTER_DNS, "MissingClusterDNS",
            "pod: \"%s\". kubelet does not have ClusterDNS IP configured and cannot create Pod using \"ClusterFirst\" "
            "policy. Falling back to \"Default\" policy."),
    WARNING(WORD_ENV_NAMES, "InvalidEnvironmentVariableNames", "%s"),
    WARNING(WORD_LOG_ERROR, "FailedLogWrite", "Container output was lost: %s"),
    WARNING(WORD_DATA_FOLDERS, "Failed", "error making pod data directories: %s"),
    WARNING(WORD_CLAIMS_AWAITED, "FailedPrepareDynamicResources",
            "Failed to prepare dynamic resources: prepare dynamic resources: %s"),
    WARNING(WORD_PINNING_AWAITED, "FailedPinning", "Waiting for CPUs and NUMA nodes: %s"),
    WARNING(WORD_NOT_PINNED, "FailedPinning", "The pod runs in the shared pool until it can be pinned: %s"),
    WARNING(WORD_CPUSET_FAILED, "FailedPinning", "A cpuset is out of date: %s"),
    WARNING(WORD_NETWORK_POLICY_FAILED, "FailedNetworkPolicy", "Waiting for the pod's NetworkPolicy rules: %s"),
    WARNING(WORD_DEVICES_AWAITED, "FailedPrepareDevices", "Waiting for devices: %s"),
    WARNING(WORD_CLAIMS_REMAIN, "FailedUnprepareDynamicResources", "Failed to unprepare dynamic resources: %s"),
    WARNING(WORD_OWNERSHIP_SLOW, "VolumePermissionChangeInProgress",
            "Setting volume ownership for %s is taking longer than expected, consider using OnRootMismatch - "
            "https://kubernetes.io/docs/tasks/configure-pod-container/security-context/"
            "#configure-volume-permission-and-ownership-change-policy-for-pods"),
    NORMAL(WORD_DEADLINE_EVENT, "DeadlineExceeded", "Pod was active on the node longer than the specified deadline"),

    NORMAL(WORD_CONTAINER_CREATING, "ContainerCreating", ""),
    NORMAL(WORD_POD_INITIALIZING, "PodInitializing", ""),
    NORMAL(WORD_CRASH_LOOP, "CrashLoopBackOff", "back-off %s restarting failed container=%s pod=%s"),
    NORMAL(WORD_PULL_BACKOFF, "ImagePullBackOff", "Back-off pulling image \"%s\": %s: %s"),
    NORMAL(WORD_ERR_IMAGE_PULL, "ErrImagePull", "%s"),
    NORMAL(WORD_ERR_NEVER_PULL, "ErrImageNeverPull", "Container image \"%s\" is not present with pull policy of Never"),
    NORMAL(WORD_INVALID_IMAGE, "InvalidImageName", "Failed to apply default image tag \"%s\": %s"),
    NORMAL(WORD_IMAGE_INSPECT, "ImageInspectError", "Failed to inspect image \"%s\": %s"),
    NORMAL(WORD_CONFIG_ERROR, "CreateContainerConfigError", "%s"),
    NORMAL(WORD_CREATE_ERROR, "CreateContainerError", "%s"),
    NORMAL(WORD_RUN_ERROR, "RunContainerError", "%s"),
    NORMAL(WORD_POST_START_ERROR, "PostStartHookError", "%s"),
    NORMAL(WORD_RESTARTING_ALL, "RestartingAllContainers",
           "The container is removed because RestartAllContainers in place"),

    NORMAL(WORD_COMPLETED, "Completed", ""),
    NORMAL(WORD_ERROR, "Error", ""),
    NORMAL(WORD_STATUS_UNKNOWN, "ContainerStatusUnknown",
           "The container could not be located when the pod was terminated"),
    NORMAL(WORD_STATUS_UNKNOWN_DELETED, "ContainerStatusUnknown",
           "The container could not be located when the pod was deleted.  The container used to be "
           "Running"),
    NORMAL(WORD_REBOOTED, "Unknown", ""),

    NORMAL(WORD_NO_SANDBOX, "PodSandboxNotReady", "no pod sandbox exists"),
    NORMAL(WORD_SANDBOX_NOT_READY, "PodSandboxNotReady", "pod sandbox is not ready"),
    NORMAL(WORD_SANDBOX_NO_ADDRESS, "PodSandboxNotReady", "pod sandbox has no IP address"),
    NORMAL(WORD_NOT_INITIALIZED, "ContainersNotInitialized", "containers with incomplete status: %s"),
    NORMAL(WORD_NOT_READY, "ContainersNotReady", "containers with unready status: %s"),
    NORMAL(WORD_UNKNOWN_STATUSES, "UnknownContainerStatuses", ""),
    NORMAL(WORD_POD_COMPLETED, "PodCompleted", ""),
    NORMAL(WORD_POD_FAILED, "PodFailed", ""),
    NORMAL(WORD_GATES_NOT_READY, "ReadinessGatesNotReady", "%s"),
    NORMAL(WORD_RESTART_ALL_STARTED, "RestartAllContainersStarted", "container exited with restart policy rule"),
    NORMAL(WORD_INFEASIBLE, "Infeasible", "Node didn't have enough capacity: %s, requested: %lld, capacity: %lld"),
    NORMAL(WORD_RESIZE_DEFERRED, "Deferred", "%s"),
    NORMAL(WORD_RESIZE_ERROR, "Error", "%s"),

    NORMAL(WORD_DEADLINE, "DeadlineExceeded", "Pod was active on the node longer than the specified deadline"),
    WARNING(WORD_SANDBOX_LOST, "SandboxLost",
            "Pod sandbox was lost, for example in a node reboot, before all containers had finished. "
            "It is not re-created, because restartPolicy is Never."),
    WARNING(WORD_QUARANTINED, "Quarantined",
            "The node agent has crashed repeatedly while working on this pod, and no longer starts, probes or restarts "
            "its containers. The pod can be deleted."),
    WARNING(WORD_BLOCKS_LOOP, "Quarantined",
            "Work on this pod has blocked the node agent's event loop, so the agent no longer starts, probes or "
            "restarts its containers. The pod can be deleted."),
    WARNING(WORD_NODE_CONDITION, "Evicted", "The node had condition: [%s]. "),
    WARNING(WORD_EVICTED, "Evicted", "%s"),
    WARNING(WORD_PREEMPTED, "Preempting", "Preempted in order to admit critical pod"),
    NORMAL(WORD_PREEMPTED_TARGET, "TerminationByKubelet",
           "Pod was preempted by Kubelet to accommodate a critical pod."),
    WARNING(
        WORD_NO_ROOM, "UnexpectedAdmissionError",
        "Unexpected error while attempting to recover from admission failure: preemption: error finding a set of pods "
        "to preempt: no set of running pods found to reclaim resources"),
    NORMAL(WORD_TERMINATED, "Terminated", "Pod was terminated in response to imminent node shutdown."),
    WARNING(WORD_NODE_SHUTDOWN, "NodeShutdown", "Pod was rejected as the node is shutting down."),

    WARNING(WORD_REJECTED, "", "Pod was rejected: %s"),
    WARNING(WORD_OUT_OF, "OutOf", "Node didn't have enough resource: %s, requested: %lld, used: %lld, capacity: %lld"),
    WARNING(WORD_NODE_AFFINITY, "NodeAffinity",
            "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector"),
    WARNING(WORD_NODE_NAME, "NodeName", "Predicate NodeName failed: node(s) didn't match the requested node name"),
    WARNING(WORD_NODE_PORTS, "NodePorts",
            "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports"),
    WARNING(WORD_TAINT, "TaintToleration",
            "Predicate TaintToleration failed: node(s) had taints that the pod didn't tolerate"),
    WARNING(WORD_OS_LABEL, "PodOSSelectorNodeLabelDoesNotMatch",
            "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label"),
    WARNING(WORD_OS_FIELD, "PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS"),
    WARNING(WORD_GROUPS_POLICY, "SupplementalGroupsPolicyNotSupported",
            "SupplementalGroupsPolicy=Strict is not supported in this node"),
    WARNING(WORD_APP_ARMOR, "AppArmor", "Cannot enforce AppArmor: AppArmor is not enabled on the host"),
    WARNING(WORD_SE_LINUX, "SELinux",
            "seLinuxOptions have no effect: oarsman's SELinux policy module is not active on this node"),
    WARNING(WORD_VOLUME_ACCESS, "VolumeAccess", "%s"),
    NORMAL(WORD_COMPILING, "Compiling", "%s"),
    WARNING(WORD_IGNORED, "SettingIgnored", "%s"),
    WARNING(WORD_UNKNOWN_FIELDS, "UnknownField",
            "This version of oarsman does not know these fields, and ignores them: %s"),
    WARNING(WORD_FEATURE, "PodFeatureUnsupported", "Pod requires node features that are not available: %s"),
    WARNING(WORD_SYSCTL, "SysctlForbidden", "forbidden sysctl: %s"),
};

const struct word_text *word_text(enum word word)
{
    return &texts[word];
}

char *word_vmessage(enum word word, struct arena *arena, va_list ap)
{
    va_list again;
    va_copy(again, ap);
    int len = vsnprintf(NULL, 0, texts[word].format, again);
    va_end(again);
    char *message = len < 0 ? NULL : arena_alloc(arena, (size_t)len + 1);
    if (message)
        (void)vsnprintf(message, (size_t)len + 1, texts[word].format, ap);
    return message;
}

char *word_message(enum word word, struct arena *arena, ...)
{
    va_list ap;
    va_start(ap, arena);
    char *message = word_vmessage(word, arena, ap);
    va_end(ap);
    return message;
}
