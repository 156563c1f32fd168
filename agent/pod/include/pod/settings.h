/* SPDX-License-Identifier: Apache-2.0 */
/*
 * settings.h - what an administrator and the node decide for all pods. Plain data; strings are borrowed and outlive
 * the pods.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/crash_log.h"
#include "decide/admission.h"
#include "decide/observed.h"
#include "decide/resources.h"
#include "environment/field.h"
#include "images/access.h"
#include "pod/rlimit_policy.h"

struct pod_settings {
    const char *root_dir;              /* "/var/lib/kubelet": ROOT/pods/UID/ holds a pod's small files and volumes */
    const char *logs_dir;              /* "/var/log/pods" */
    const char *links_dir;             /* "/var/log/containers"; NULL: no links */
    const char *cgroup_root;           /* "/kubepods" */
    const char *cluster_domain;        /* "cluster.local"; NULL: none */
    const char *const *cluster_dns;    /* NULL-terminated; NULL: none */
    const char *resolv_conf_path;      /* the node's: read for each sandbox; NULL: there is none */
    const char *resolv_conf;           /* its content, for the sandbox that is being made; NULL: none */
    const char *hosts;                 /* the node's /etc/hosts, for the container that is being created; may be NULL */
    const char *const *unsafe_sysctls; /* allowed; NULL-terminated, "kernel.msg*" matches a prefix */
    struct json_map default_sysctls;   /* of pods that have their own namespace for them */
    const char *seccomp_dir;           /* of localhost profiles: "/var/lib/kubelet/seccomp" */
    bool seccomp_default;              /* RuntimeDefault where a pod says nothing */
    bool makes_network;                /* neither kube-proxy nor a CNI plugin has anything to do here */
    bool lacks_host_ports;             /* see decide/virtual_node.h */
    const char *private_bridge_reason; /* why Services cannot reach the pods of this virtual node; NULL: they can */
    struct rt_resources all_pods;      /* limits of all pods together; what is 0 stays as it is */
    int64_t pids_limit;                /* of a pod; 0: none */
    struct user_pool users;            /* for pods with a user namespace of their own */
    int64_t log_max_bytes;             /* of one log file: beyond it is rotated */
    int64_t log_max_files;             /* of one container, the current one included */
    int64_t log_check_ms;
    int64_t old_logs_bytes; /* of one container's runs before the previous one; 0: none are kept */
    int64_t max_boost_ms;   /* the longest startup CPU boost; 0: none is allowed */
    bool allows_sleep;
    int64_t overcommit_factor; /* for the pods that may sleep; up to 1: none */
    struct crash_log crashes;  /* of earlier agents; a subject is a pod's UID */
    struct rlimit_policy rlimits;
    struct rt_access_policy image_access;
    struct compute_facts compute;
    struct pod_policy policy;
    struct pod_facts facts;     /* pod_ips are filled in per pod */
    struct admission_node node; /* what admission measures pods against */
    int64_t node_read_boot_ns;  /* when its labels and taints were asked for; 0: they came by themselves */
};
