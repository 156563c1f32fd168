/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reasons.h - every reason and message that the cluster sees about a pod, in one table.
 *
 * People, dashboards and controllers match on them, so they are the kubelet's own (Kubernetes 1.37). Each entry
 * has an event type, a CamelCase reason and a printf format for its message. Pure.
 */
#pragma once

#include <stdarg.h>
#include <stdbool.h>

struct arena;

/* A comment lists the arguments of the message. */
enum pod_reason {
    /* events: images */
    REASON_PULLING,             /* image */
    REASON_PULLED,              /* image, seconds, seconds with waiting, bytes */
    REASON_PRESENT,             /* image */
    REASON_PULL_FAILED,         /* image, error */
    REASON_PULL_BACKOFF_EVENT,  /* image */
    REASON_NEVER_PULL_EVENT,    /* image */
    REASON_IMAGE_INSPECT_EVENT, /* image, error */
    REASON_INVALID_IMAGE_EVENT, /* image, error */
    /* events: containers */
    REASON_CREATED,
    REASON_STARTED,
    REASON_FAILED,          /* error: creation, start, image */
    REASON_KILLING,         /* container */
    REASON_KILLING_CHANGED, /* container */
    REASON_KILLING_RESIZED, /* container */
    REASON_KILLING_ALL,
    REASON_KILLING_POST_START,
    REASON_KILLING_UNHEALTHY, /* container, "liveness" or "startup", what follows */
    REASON_BACKOFF_EVENT,     /* container, pod */
    REASON_FAILED_KILL,       /* error */
    REASON_LOG_ERROR,         /* error */
    /* events: probes and hooks */
    REASON_PROBE_FAILED,  /* kind, why */
    REASON_PROBE_ERRORED, /* kind, "unknown" or "failure", error */
    REASON_PROBE_WARNING, /* kind, what */
    REASON_POST_START_FAILED,
    REASON_PRE_STOP_FAILED,
    REASON_HOOK_FALLBACK, /* message */
    /* events: the pod */
    REASON_SANDBOX_FAILED, /* error */
    REASON_SANDBOX_CHANGED,
    REASON_MOUNT_FAILED,      /* error */
    REASON_MAP_FAILED,        /* error: likewise, of a disk */
    REASON_ATTACH_LIMIT,      /* error: the node takes no more disks, so the pod is refused after all */
    REASON_NETWORK_NOT_READY, /* message */
    REASON_UNSUPPORTED_EVENT, /* message */
    REASON_REPLACED,          /* message */
    REASON_RESIZE_PENDING,    /* reason of the refusal, what is asked for as JSON */
    REASON_RESIZE_INFEASIBLE, /* likewise */
    REASON_RESIZE_STARTED,    /* what is allocated, as JSON; also those that follow */
    REASON_RESIZE_COMPLETED,
    REASON_RESIZE_FAILED,
    REASON_OOM_CONTAINER,   /* container, exit code, victims */
    REASON_OOM_PROCESS,     /* container, victims */
    REASON_BOOST_REFUSED,   /* error */
    REASON_BOOST_ENDED,     /* cause */
    REASON_BOOST_FAILED,    /* error */
    REASON_KILLING_BOOSTED, /* container */
    REASON_SLEEP_REFUSED,   /* cause */
    REASON_SLEEP_FAILED,    /* error */
    REASON_IDLE,
    REASON_NOT_IDLE_YET,
    REASON_AWAKE_TRAFFIC, /* description */
    REASON_AWAKE_CPU,
    REASON_AWAKE_SESSION,
    REASON_PULL_SECRETS,     /* names, separated by commas */
    REASON_DNS_CONFIG,       /* message */
    REASON_NO_CLUSTER_DNS,   /* pod */
    REASON_ENV_NAMES,        /* message */
    REASON_DATA_DIRECTORIES, /* error: nothing of the pod can be written to the disk */
    REASON_OWNERSHIP_SLOW,   /* volume */
    REASON_CLAIMS_AWAITED,   /* why */
    REASON_PINNING_AWAITED,
    REASON_NOT_PINNED,
    REASON_CPUSET_FAILED,
    REASON_NETWORK_POLICY_FAILED,
    REASON_FOREIGN_POLICY_WAITS,
    REASON_FOREIGN_POLICY_STOPS,
    REASON_DEVICES_AWAITED, /* what for */
    REASON_CLAIMS_REMAIN,   /* why */
    REASON_DEADLINE_EVENT,
    REASON_CONFIRMATION_AWAITED, /* why */
    REASON_CONFIRMED,
    /* reasons of waiting containers */
    REASON_CONTAINER_CREATING,
    REASON_POD_INITIALIZING,
    REASON_CRASH_LOOP,       /* delay, container, pod */
    REASON_PULL_BACKOFF,     /* image, earlier reason, earlier message */
    REASON_ERR_IMAGE_PULL,   /* error */
    REASON_ERR_NEVER_PULL,   /* image */
    REASON_INVALID_IMAGE,    /* image, error */
    REASON_IMAGE_INSPECT,    /* image, error */
    REASON_CONFIG_ERROR,     /* error */
    REASON_CREATE_ERROR,     /* error */
    REASON_RUN_ERROR,        /* error */
    REASON_POST_START_ERROR, /* error */
    REASON_RESTARTING_ALL,   /* also of those that were killed for it */
    /* reasons of terminated containers */
    REASON_COMPLETED,
    REASON_ERROR,
    REASON_STATUS_UNKNOWN, /* the agent never saw the end */
    REASON_STATUS_UNKNOWN_DELETED,
    REASON_REBOOTED, /* The run has ended with the machine. */
    /* reasons of conditions */
    REASON_NO_SANDBOX,
    REASON_SANDBOX_NOT_READY,
    REASON_TERMINATING,
    REASON_SANDBOX_NO_ADDRESS,
    REASON_NOT_INITIALIZED,
    REASON_NOT_READY,
    REASON_UNKNOWN_STATUSES,
    REASON_POD_COMPLETED,
    REASON_POD_FAILED,
    REASON_GATES_NOT_READY,
    REASON_HALTING,
    REASON_RESTART_ALL_STARTED,
    REASON_INFEASIBLE, /* resource, requested, capacity */
    REASON_RESIZE_DEFERRED,
    REASON_RESIZE_ERROR,
    /* reasons of pods */
    REASON_DEADLINE,
    REASON_NODE_CONDITION,
    REASON_EVICTED,
    REASON_PREEMPTED,        /* also its event */
    REASON_PREEMPTED_TARGET, /* the condition's message */
    REASON_ADMISSION_ERROR,
    REASON_TERMINATED, /* with the machine */
    REASON_NODE_SHUTDOWN,
    REASON_SANDBOX_LOST, /* also its event */
    REASON_QUARANTINED,  /* also its event */
    REASON_BLOCKS_LOOP,  /* also its event */
    /* refusals */
    REASON_REJECTED, /* message of the refusal: that of the status; the event has it bare */
    REASON_OUT_OF,   /* resource, requested, used, capacity; the reason gets the resource appended */
    REASON_NODE_AFFINITY,
    REASON_NODE_NAME,
    REASON_NODE_PORTS,
    REASON_TAINT,
    REASON_OS_LABEL,
    REASON_OS_FIELD,
    REASON_GROUPS_POLICY,
    REASON_APP_ARMOR,
    REASON_SE_LINUX,
    REASON_VOLUME_ACCESS,      /* the runtime's warning */
    REASON_COMPILING,          /* the runtime's message */
    REASON_IGNORED,            /* the runtime's message */
    REASON_UNSUPPORTED_IMPORT, /* the runtime's message */
    REASON_UNKNOWN_FIELDS,     /* their names */
    REASON_PRIVATE_BRIDGE,     /* why the node uses it */
    REASON_UNREACHABLE,        /* also of a condition */
    REASON_PIDS_LIMIT,         /* pod */
    REASON_FEATURE,            /* missing features */
    REASON_SYSCTL,             /* sysctl */
    REASON_NR,
};

struct reason_info {
    bool warning; /* events: Warning instead of Normal */
    const char *reason;
    const char *format; /* "" when it has no message */
};
const struct reason_info *reason_info(enum pod_reason reason_id);
static inline const char *reason_name(enum pod_reason reason_id)
{
    return reason_info(reason_id)->reason;
}
/* The message, in the arena; NULL when the arena is full. */
char *reason_message(enum pod_reason reason_id, struct arena *arena, ...);
char *reason_vmessage(enum pod_reason reason_id, struct arena *arena, va_list ap);
