/* SPDX-License-Identifier: Apache-2.0 */
/*
 * admission.c - the node's rules for a pod. The table at the end lists them in the kubelet's order, because the first
 * rule that fails gives a rejected pod its reason.
 */
#include "decide/admission.h"

#include <fnmatch.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/sysctl.h"
#include "decide/app_armor.h"
#include "decide/features.h"
#include "decide/node_selector.h"
#include "decide/resources.h"
#include "decide_private.h"

struct admission {
    const struct k8s_pod *pod;
    const struct admission_node *node;
    const struct pod_ledger *ledger;
    unsigned roles; /* of the pods whose resources and host ports count */
    struct arena *arena;
};

/* Rejects with a reason whose message has no arguments. */
static struct admission_result rejected_for(enum pod_reason id)
{
    return admission_rejected(reason_name(id), reason_info(id)->format);
}

/* ---- Taints and node pressure ---- */

static bool value_is_tolerated(const struct k8s_toleration *toleration, const struct k8s_taint *taint)
{
    const char *op = str_or(toleration->operator, "");
    const char *taint_text = str_or(taint->value, "");
    const char *toleration_text = str_or(toleration->value, "");
    int64_t taint_value;
    int64_t toleration_value;

    if (str_eq(op, "Exists"))
        return true;
    if (str_eq(op, "Equal") || str_empty(op))
        return str_eq(taint_text, toleration_text);

    /* Lt and Gt compare the two values as integers. */
    if (str_to_i64(taint_text, INT64_MIN, INT64_MAX, &taint_value) < 0)
        return false;
    if (str_to_i64(toleration_text, INT64_MIN, INT64_MAX, &toleration_value) < 0)
        return false;
    if (str_eq(op, "Lt"))
        return taint_value < toleration_value;
    if (str_eq(op, "Gt"))
        return taint_value > toleration_value;
    return false;
}

static bool is_tolerated(const struct k8s_pod *pod, const struct k8s_taint *taint)
{
    for (size_t i = 0; i < pod->spec.tolerations.len; i++) {
        const struct k8s_toleration *toleration = &pod->spec.tolerations.items[i];

        if (!str_empty(toleration->effect) && !str_eq(toleration->effect, taint->effect))
            continue;
        if (!str_empty(toleration->key) && !str_eq(toleration->key, taint->key))
            continue;
        if (value_is_tolerated(toleration, taint))
            return true;
    }
    return false;
}

/* Only the scheduler enforces the effects other than NoExecute. */
static struct admission_result rule_taints(const struct admission *a)
{
    if (pod_is_static(a->pod))
        return admission_admitted();
    for (size_t i = 0; i < a->node->taints_len; i++) {
        const struct k8s_taint *taint = &a->node->taints[i];

        if (str_eq(taint->effect, "NoExecute") && !is_tolerated(a->pod, taint))
            return rejected_for(REASON_TAINT);
    }
    return admission_admitted();
}

static struct admission_result rule_node_pressure(const struct admission *a)
{
    static const struct k8s_taint memory = { .key = "node.kubernetes.io/memory-pressure", .effect = "NoSchedule" };
    const struct admission_node *node = a->node;
    AUTO(buf_done) struct buf conditions = BUF_TEXT;

    if (!node->memory_pressure && !node->disk_pressure && !node->pid_pressure)
        return admission_admitted();
    if (pod_is_critical(a->pod))
        return admission_admitted();

    /* Memory pressure alone keeps out only the BestEffort pods that do not tolerate it. */
    const bool only_memory = !node->disk_pressure && !node->pid_pressure;
    if (only_memory && (pod_qos(a->pod) != QOS_BEST_EFFORT || is_tolerated(a->pod, &memory)))
        return admission_admitted();

    if (node->memory_pressure)
        buf_puts(&conditions, " MemoryPressure");
    if (node->disk_pressure)
        buf_puts(&conditions, " DiskPressure");
    if (node->pid_pressure)
        buf_puts(&conditions, " PIDPressure");
    return admission_rejected(reason_name(REASON_NODE_CONDITION),
                              reason_message(REASON_NODE_CONDITION, a->arena, buf_str(&conditions) + 1));
}

static struct admission_result rule_node_shutdown(const struct admission *a)
{
    if (a->node->shuts_down)
        return rejected_for(REASON_NODE_SHUTDOWN);
    return admission_admitted();
}

/* ---- The operating system and its security features ---- */

static struct admission_result rule_os_label(const struct admission *a)
{
    const char *os = json_map_get(&a->pod->metadata.labels, "kubernetes.io/os");

    if (os && !str_eq(os, "linux"))
        return rejected_for(REASON_OS_LABEL);
    return admission_admitted();
}

static struct admission_result rule_os_field(const struct admission *a)
{
    if (a->pod->spec.os && !str_eq(a->pod->spec.os->name, "linux"))
        return rejected_for(REASON_OS_FIELD);
    return admission_admitted();
}

static struct admission_result rule_groups_policy(const struct admission *a)
{
    const struct k8s_pod_security_context *context = a->pod->spec.security_context;

    if (context && str_eq(context->supplemental_groups_policy, "Strict") && !a->node->supplemental_groups_policy)
        return rejected_for(REASON_GROUPS_POLICY);
    return admission_admitted();
}

static bool wants_app_armor(const struct admission *a, const struct k8s_app_armor_profile *profile)
{
    if (!profile || !profile->type || str_eq(profile->type, "Unconfined"))
        return false;
    return !a->node->app_armor_optional || !str_eq(profile->type, "RuntimeDefault");
}

static struct admission_result rule_app_armor(const struct admission *a)
{
    const struct k8s_pod_security_context *context = a->pod->spec.security_context;
    bool is_wanted = context && wants_app_armor(a, context->app_armor_profile);
    bool has_empty_name = false;

    for (size_t i = 0; i < containers_len(a->pod); i++) {
        const struct k8s_app_armor_profile profile = container_app_armor(a->pod, containers_at(a->pod, i).spec);
        const char *name = str_or(profile.localhost_profile, "");

        if (wants_app_armor(a, &profile))
            is_wanted = true;
        /* An API server accepts the annotation "localhost/". */
        if (str_eq(profile.type, "Localhost") && name[strspn(name, " \t\r\n")] == '\0')
            has_empty_name = true;
    }

    if (is_wanted && !a->node->app_armor)
        return rejected_for(REASON_APP_ARMOR);
    if (has_empty_name)
        return admission_rejected(reason_name(REASON_APP_ARMOR),
                                  "Cannot enforce AppArmor: invalid empty AppArmor profile name");
    return admission_admitted();
}

/* ---- Sysctls ---- */

/* A safe sysctl needs no entry in allowedUnsafeSysctls. */
static bool sysctl_is_safe(const char *name)
{
    static const char *const safe[] = {
        "kernel.shm_rmid_forced",
        "net.ipv4.ip_local_port_range",
        "net.ipv4.tcp_syncookies",
        "net.ipv4.ping_group_range",
        "net.ipv4.ip_unprivileged_port_start",
        "net.ipv4.ip_local_reserved_ports",
        "net.ipv4.tcp_keepalive_time",
        "net.ipv4.tcp_fin_timeout",
        "net.ipv4.tcp_keepalive_intvl",
        "net.ipv4.tcp_keepalive_probes",
        "net.ipv4.tcp_rmem",
        "net.ipv4.tcp_wmem",
        "net.ipv4.tcp_slow_start_after_idle",
        "net.ipv4.tcp_notsent_lowat",
    };
    for (size_t i = 0; i < ARRAY_LEN(safe); i++)
        if (str_eq(safe[i], name))
            return true;
    return false;
}

static const char *with_dots(const char *name, struct arena *arena)
{
    char *copy = arena_strdup(arena, name);

    if (!copy)
        return name;
    sysctl_separate_by(copy, '.');
    return copy;
}

static bool sysctl_is_allowed(const struct admission_node *node, const char *name)
{
    if (sysctl_is_safe(name))
        return true;
    if (!node->unsafe_sysctls)
        return false;
    for (size_t i = 0; node->unsafe_sysctls[i]; i++)
        if (fnmatch(node->unsafe_sysctls[i], name, 0) == 0)
            return true;
    return false;
}

/* Returns the sysctl's namespace if the pod shares it with the node, so that setting it would change the node. */
static const char *shared_namespace(const struct k8s_pod *pod, const char *sysctl)
{
    if (str_has_prefix(sysctl, "net."))
        return pod->spec.host_network ? "Net" : NULL;
    if (str_has_prefix(sysctl, "user."))
        return pod_has_own_users(pod) ? NULL : "User";
    return pod->spec.host_ipc ? "IPC" : NULL;
}

static struct admission_result rule_sysctls(const struct admission *a)
{
    const struct k8s_pod_security_context *context = a->pod->spec.security_context;

    if (!context)
        return admission_admitted();
    for (size_t i = 0; i < context->sysctls.len; i++) {
        const char *name = with_dots(str_or(context->sysctls.items[i].name, ""), a->arena);
        const char *shared = shared_namespace(a->pod, name);
        const char *problem;

        if (!sysctl_is_allowed(a->node, name))
            problem = arena_printf(a->arena, "\"%s\" not allowlisted", name);
        else if (shared)
            problem = arena_printf(a->arena, "\"%s\" not allowed with host %s enabled", name, shared);
        else
            continue;
        return admission_rejected(reason_name(REASON_SYSCTL), reason_message(REASON_SYSCTL, a->arena, problem));
    }
    return admission_admitted();
}

/* ---- Features that the node has to declare ---- */

/* A kubelet gives this feature a reason of its own. */
static struct admission_result rule_pids_limit(const struct admission *a)
{
    if (!pod_has_pids_limit(a->pod))
        return admission_admitted();
    return admission_rejected(reason_name(REASON_PIDS_LIMIT),
                              reason_message(REASON_PIDS_LIMIT, a->arena, str_or(a->pod->metadata.name, "")));
}

static struct admission_result rule_declared_features(const struct admission *a)
{
    const char *missing = features_list_missing(a->pod, a->node->features, a->arena);

    if (!missing)
        return admission_admitted();
    return admission_rejected(reason_name(REASON_FEATURE), reason_message(REASON_FEATURE, a->arena, missing));
}

/* ---- Resources, host ports and placement ---- */

static struct admission_result rule_resources(const struct admission *a)
{
    const struct ledger_shortages shortages = ledger_shortages(a->ledger, a->roles, a->pod, a->arena);

    if (shortages.len == 0)
        return admission_admitted();

    const struct ledger_shortage *first = &shortages.items[0];
    const char *reason = arena_printf(a->arena, "%s%s", reason_name(REASON_OUT_OF), first->resource);
    const char *message = reason_message(REASON_OUT_OF, a->arena, first->resource, (long long)first->requested,
                                         (long long)first->used, (long long)first->capacity);
    return admission_rejected(reason, message);
}

static struct admission_result rule_host_ports(const struct admission *a)
{
    if (ledger_has_port_conflict(a->ledger, a->roles, a->pod))
        return rejected_for(REASON_NODE_PORTS);
    return admission_admitted();
}

static struct admission_result rule_node_name(const struct admission *a)
{
    const char *wanted = a->pod->spec.node_name;

    if (!str_empty(wanted) && a->node->name && !str_eq(wanted, a->node->name))
        return rejected_for(REASON_NODE_NAME);
    return admission_admitted();
}

static struct admission_result rule_node_affinity(const struct admission *a)
{
    if (a->node->labels && !node_selector_matches(a->pod, a->node->labels, a->node->name))
        return rejected_for(REASON_NODE_AFFINITY);
    return admission_admitted();
}

/* ---- All rules together ---- */

static const struct admission_rule {
    struct admission_result (*check)(const struct admission *a);
    bool reads_node_object; /* Other clients can change the Node at any time. */
    bool allows_preemption; /* A critical pod that fails this rule preempts other pods. */
} rules[] = {
    { .check = rule_node_pressure },
    { .check = rule_sysctls },
    { .check = rule_os_label },
    { .check = rule_os_field },
    { .check = rule_groups_policy },
    { .check = rule_resources, .allows_preemption = true },
    { .check = rule_node_affinity, .reads_node_object = true },
    { .check = rule_node_name },
    { .check = rule_host_ports },
    { .check = rule_taints, .reads_node_object = true },
    { .check = rule_app_armor },
    { .check = rule_pids_limit },
    { .check = rule_declared_features },
    { .check = rule_node_shutdown },
};

/* Returns what it means for the pod to fail this rule. */
static enum admission_outcome outcome_of_failed_rule(const struct admission *a, const struct admission_rule *rule)
{
    if (rule->reads_node_object && a->node->may_be_old)
        return ADMISSION_NEEDS_FRESH_NODE;
    if (rule->allows_preemption && pod_is_critical(a->pod))
        return ADMISSION_NEEDS_PREEMPTION;
    return ADMISSION_REJECTED;
}

static struct admission_result apply_admission_rules(const struct admission *a)
{
    struct admission_result result = admission_admitted();

    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        const struct admission_result failure = rules[i].check(a);

        if (failure.outcome == ADMISSION_ADMITTED)
            continue;
        /* The first failed rule gives the reason. A shortage that preemption can remove does not count for that. */
        if (result.outcome != ADMISSION_NEEDS_FRESH_NODE)
            result = failure;
        result.outcome = outcome_of_failed_rule(a, &rules[i]);
        if (result.outcome == ADMISSION_REJECTED)
            break;
    }
    return result;
}

static bool ledger_has_role(const struct pod_ledger *l, enum ledger_role role)
{
    for (size_t i = 0; i < l->len; i++)
        if (l->entries[i].role == role)
            return true;
    return false;
}

/* Checks resources and host ports once more, and counts the pods with the given roles. */
static struct admission_result check_fit_with_roles(const struct admission *a, unsigned roles)
{
    struct admission wider = *a;

    wider.roles = roles;
    const struct admission_result resources = rule_resources(&wider);
    if (resources.outcome != ADMISSION_ADMITTED)
        return resources;
    return rule_host_ports(&wider);
}

struct admission_result admission_check_node(const struct k8s_pod *pod, const struct admission_node *node,
                                             const struct pod_ledger *ledger, struct arena *arena)
{
    const struct admission a = {
        .pod = pod, .node = node, .ledger = ledger, .roles = LEDGER_EVENTUALLY, .arena = arena
    };

    /* After a start, the pods can be listed before the Node. Only a static pod must run without an API server. */
    if (node->may_be_old && !node->labels && !pod_is_static(pod))
        return (struct admission_result){ .outcome = ADMISSION_NEEDS_FRESH_NODE };

    const struct admission_result result = apply_admission_rules(&a);
    if (result.outcome == ADMISSION_REJECTED)
        return result;
    if (result.outcome == ADMISSION_NEEDS_FRESH_NODE)
        return (struct admission_result){ .outcome = ADMISSION_NEEDS_FRESH_NODE };

    /* The rules have counted only the pods that stay. Queued and stopping pods can delay a pod, but not reject it. */
    if (ledger_has_role(ledger, LEDGER_QUEUED)) {
        const struct admission_result with_queued = check_fit_with_roles(&a, LEDGER_ALL);

        if (with_queued.outcome != ADMISSION_ADMITTED)
            return (struct admission_result){ .outcome = ADMISSION_QUEUED };
    }
    if (result.outcome == ADMISSION_ADMITTED && ledger_has_role(ledger, LEDGER_LEAVING)) {
        struct admission_result with_leaving = check_fit_with_roles(&a, LEDGER_NOW);

        if (with_leaving.outcome != ADMISSION_ADMITTED)
            with_leaving.outcome = ADMISSION_WAITS_FOR_TERMINATION;
        return with_leaving;
    }
    return result;
}

struct admission_result admission_check_capacity(const struct k8s_pod *desired, const struct admission_node *node,
                                                 struct arena *arena)
{
    static const char *const resizable[] = { "memory", "cpu" };

    if (!node->allocatable)
        return admission_admitted();
    for (size_t i = 0; i < ARRAY_LEN(resizable); i++) {
        const long long request = pod_request(desired, resizable[i]);
        const long long capacity = resource_list_amount(node->allocatable, resizable[i]);

        if (request > capacity)
            return admission_rejected(reason_name(REASON_INFEASIBLE),
                                      reason_message(REASON_INFEASIBLE, arena, resizable[i], request, capacity));
    }
    return admission_admitted();
}

bool admission_is_needed(const struct k8s_pod *pod)
{
    const enum pod_phase reported = phase_from_name(pod->status.phase);

    if (reported == PHASE_RUNNING || phase_is_terminal(reported))
        return false;
    return !pod->metadata.deletion_timestamp.has;
}
