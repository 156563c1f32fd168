/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules of admission, in the kubelet's order: what speaks against the pod as such, then resources, affinity, name,
 * ports and taints of the node, then what the node has to support.
 */
#include "decide/admission.h"

#include <assert.h>
#include <fnmatch.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/sysctl.h"
#include "decide/app_armor.h"
#include "decide/resources.h"
#include "decide/unknown_fields.h"
#include "decide/unsupported.h"
#include "decide_private.h"

struct admission {
    const struct k8s_pod *pod;
    const struct admission_node *node;
    const struct pod_ledger *ledger;
    unsigned roles; /* of the pods that count */
    struct arena *arena;
};

static bool admission_refuse(struct refusal *ret, enum word word)
{
    *ret = (struct refusal){ word_reason(word), word_text(word)->format };
    return true;
}

/* ---- tolerations ---- */

/* Lt and Gt: how the taint's value compares with the toleration's. */
static bool value_is_tolerated(const struct k8s_toleration *t, const struct k8s_taint *taint)
{
    const char *op = str_or(t->operator, "Equal"), *theirs = str_or(taint->value, ""), *ours = str_or(t->value, "");
    int64_t taint_value, value;
    if (str_eq(op, "Exists"))
        return true;
    if (str_eq(op, "Equal") || !*op)
        return str_eq(theirs, ours);
    if (str_to_i64(theirs, INT64_MIN, INT64_MAX, &taint_value) < 0 ||
        str_to_i64(ours, INT64_MIN, INT64_MAX, &value) < 0)
        return false;
    return str_eq(op, "Lt") ? taint_value < value : str_eq(op, "Gt") && taint_value > value;
}

static bool is_tolerated(const struct k8s_pod *pod, const struct k8s_taint *taint)
{
    for (size_t i = 0; i < pod->spec.tolerations.len; i++) {
        const struct k8s_toleration *t = &pod->spec.tolerations.items[i];
        if ((str_empty(t->effect) || str_eq(t->effect, taint->effect)) &&
            (str_empty(t->key) || str_eq(t->key, taint->key)) && value_is_tolerated(t, taint))
            return true;
    }
    return false;
}

/* Short of memory alone, the node still takes pods that have asked for theirs. */
static bool under_pressure(const struct admission *a, struct refusal *ret)
{
    static const struct k8s_taint memory = { .key = "node.kubernetes.io/memory-pressure", .effect = "NoSchedule" };
    const struct admission_node *n = a->node;
    if ((!n->memory_pressure && !n->disk_pressure && !n->pid_pressure) || pod_is_critical(a->pod))
        return false;
    if (!n->disk_pressure && !n->pid_pressure && (pod_qos(a->pod) != QOS_BEST_EFFORT || is_tolerated(a->pod, &memory)))
        return false;
    AUTO(buf_done) struct buf conditions = BUF_TEXT;
    buf_printf(&conditions, "%s%s%s", n->memory_pressure ? " MemoryPressure" : "",
               n->disk_pressure ? " DiskPressure" : "", n->pid_pressure ? " PIDPressure" : "");
    *ret = (struct refusal){ word_reason(WORD_NODE_CONDITION),
                             word_message(WORD_NODE_CONDITION, a->arena, buf_str(&conditions) + 1) };
    return true;
}

static bool os_label(const struct admission *a, struct refusal *ret)
{
    const char *os = json_map_get(&a->pod->metadata.labels, "kubernetes.io/os");
    return os && !str_eq(os, "linux") && admission_refuse(ret, WORD_OS_LABEL);
}

static bool os_field(const struct admission *a, struct refusal *ret)
{
    return a->pod->spec.os && !str_eq(a->pod->spec.os->name, "linux") && admission_refuse(ret, WORD_OS_FIELD);
}

static bool groups_policy(const struct admission *a, struct refusal *ret)
{
    const struct k8s_pod_security_context *c = a->pod->spec.security_context;
    return c && str_eq(c->supplemental_groups_policy, "Strict") && !a->node->supplemental_groups_policy &&
           admission_refuse(ret, WORD_GROUPS_POLICY);
}

static bool wants_app_armor(const struct admission *a, const struct k8s_app_armor_profile *profile)
{
    if (!profile || !profile->type || str_eq(profile->type, "Unconfined"))
        return false;
    return !a->node->app_armor_optional || !str_eq(profile->type, "RuntimeDefault");
}

static bool app_armor(const struct admission *a, struct refusal *ret)
{
    const struct k8s_pod_security_context *c = a->pod->spec.security_context;
    bool wanted = c && wants_app_armor(a, c->app_armor_profile);
    bool unnamed = false;

    for (size_t i = 0; i < containers_len(a->pod); i++) {
        const struct k8s_app_armor_profile own = container_app_armor(a->pod, containers_at(a->pod, i).spec);
        const char *name = str_or(own.localhost_profile, "");

        wanted = wanted || wants_app_armor(a, &own);
        unnamed = unnamed || (str_eq(own.type, "Localhost") && !name[strspn(name, " \t\r\n")]);
    }
    if (wanted && !a->node->app_armor)
        return admission_refuse(ret, WORD_APP_ARMOR);
    if (unnamed) /* An API server accepts the annotation "localhost/". */
        *ret = (struct refusal){ word_reason(WORD_APP_ARMOR),
                                 "Cannot enforce AppArmor: invalid empty AppArmor profile name" };
    return unnamed;
}

/* ---- sysctls ---- */

/* Whether it may be set without leave of the administrator. */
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

static bool is_allowed(const struct admission_node *node, const char *name)
{
    for (size_t i = 0; node->unsafe_sysctls && node->unsafe_sysctls[i]; i++)
        if (fnmatch(node->unsafe_sysctls[i], name, 0) == 0)
            return true;
    return sysctl_is_safe(name);
}

/* Of the node, when the pod has none of its own for this sysctl: setting it would change the node. */
static const char *shared_namespace(const struct k8s_pod *pod, const char *sysctl)
{
    if (str_has_prefix(sysctl, "net."))
        return pod->spec.host_network ? "Net" : NULL;
    if (str_has_prefix(sysctl, "user."))
        return pod_has_own_users(pod) ? NULL : "User";
    return pod->spec.host_ipc ? "IPC" : NULL;
}

static bool admission_sysctls(const struct admission *a, struct refusal *ret)
{
    const struct k8s_pod_security_context *c = a->pod->spec.security_context;
    for (size_t i = 0; c && i < c->sysctls.len; i++) {
        const char *name = with_dots(str_or(c->sysctls.items[i].name, ""), a->arena);
        const char *shared = shared_namespace(a->pod, name);
        if (is_allowed(a->node, name) && !shared)
            continue;
        const char *what = is_allowed(a->node, name)
                               ? arena_printf(a->arena, "\"%s\" not allowed with host %s enabled", name, shared)
                               : arena_printf(a->arena, "\"%s\" not allowlisted", name);
        *ret = (struct refusal){ word_reason(WORD_SYSCTL), word_message(WORD_SYSCTL, a->arena, what) };
        return true;
    }
    return false;
}

/* ---- features that the node has to declare ---- */

static bool needs_host_network_users(const struct k8s_pod *pod)
{
    return pod->spec.host_network && pod->spec.host_users.has && !pod->spec.host_users.value;
}

static bool needs_bind_options(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *c = containers_at(pod, i).spec;
        for (size_t n = 0; n < c->volume_mounts.len; n++)
            if (c->volume_mounts.items[n].bind_mount_options.len)
                return true;
    }
    return false;
}

static const struct {
    const char *feature;
    bool (*needed)(const struct k8s_pod *pod);
} features[] = {
    { "RestartAllContainersOnContainerExits", restart_all_may_be },
    { "UserNamespacesHostNetworkSupport", needs_host_network_users },
    { "VolumeBindMountOptions", needs_bind_options },
};

static bool is_declared(const struct admission_node *node, const char *feature)
{
    for (size_t i = 0; node->features && node->features[i]; i++)
        if (str_eq(node->features[i], feature))
            return true;
    return false;
}

static bool declared_features(const struct admission *a, struct refusal *ret)
{
    const char *missing = NULL;
    for (size_t i = 0; i < ARRAY_LEN(features); i++)
        if (features[i].needed(a->pod) && !is_declared(a->node, features[i].feature))
            missing = missing ? arena_printf(a->arena, "%s, %s", missing, features[i].feature) : features[i].feature;
    if (!missing)
        return false;
    *ret = (struct refusal){ word_reason(WORD_FEATURE), word_message(WORD_FEATURE, a->arena, missing) };
    return true;
}

/* ---- resources ---- */

static bool resources(const struct admission *a, struct refusal *ret)
{
    const struct ledger_shortages shortages = ledger_shortages(a->ledger, a->roles, a->pod, a->arena);
    const struct ledger_shortage *s = shortages.items;
    if (!shortages.len)
        return false;
    ret->reason = arena_printf(a->arena, "%s%s", word_reason(WORD_OUT_OF), s->resource);
    ret->message = word_message(WORD_OUT_OF, a->arena, s->resource, (long long)s->requested, (long long)s->used,
                                (long long)s->capacity);
    return true;
}

bool admission_resize_is_infeasible(const struct k8s_pod *desired, const struct admission_node *node,
                                    struct arena *arena, struct refusal *ret)
{
    static const char *const resizable[] = { "memory", "cpu" };
    for (size_t i = 0; node->allocatable && i < ARRAY_LEN(resizable); i++) {
        const long long need = pod_request(desired, resizable[i]);
        const long long capacity = resource_list_amount(node->allocatable, resizable[i]);
        if (need <= capacity)
            continue;
        *ret = (struct refusal){ word_reason(WORD_INFEASIBLE),
                                 word_message(WORD_INFEASIBLE, arena, resizable[i], need, capacity) };
        return true;
    }
    return false;
}

/* ---- name, ports, affinity ---- */

static bool node_name(const struct admission *a, struct refusal *ret)
{
    const char *wanted = a->pod->spec.node_name;
    return !str_empty(wanted) && a->node->name && !str_eq(wanted, a->node->name) &&
           admission_refuse(ret, WORD_NODE_NAME);
}

static bool node_ports(const struct admission *a, struct refusal *ret)
{
    return ledger_has_port_conflict(a->ledger, a->roles, a->pod) && admission_refuse(ret, WORD_NODE_PORTS);
}

static bool affinity(const struct admission *a, struct refusal *ret)
{
    return a->node->labels && !node_selector_matches(a->pod, a->node->labels, a->node->name) &&
           admission_refuse(ret, WORD_NODE_AFFINITY);
}

/* ---- taints of the node ---- */

/* The other effects are the scheduler's alone. No taint applies to a static pod. */
static bool taints(const struct admission *a, struct refusal *ret)
{
    for (size_t i = 0; i < a->node->taints_len && !pod_is_static(a->pod); i++)
        if (str_eq(a->node->taints[i].effect, "NoExecute") && !is_tolerated(a->pod, &a->node->taints[i]))
            return admission_refuse(ret, WORD_TAINT);
    return false;
}

static bool node_shutdown(const struct admission *a, struct refusal *ret)
{
    return a->node->shuts_down && admission_refuse(ret, WORD_NODE_SHUTDOWN);
}

static const struct {
    bool (*speaks_against)(const struct admission *a, struct refusal *ret);
    bool reads_object; /* of the node, which others change at any time */
    bool is_of_room;   /* which is made for critical pods */
} rules[] = {
    { .speaks_against = under_pressure },
    { .speaks_against = admission_sysctls },
    { .speaks_against = os_label },
    { .speaks_against = os_field },
    { .speaks_against = groups_policy },
    { .speaks_against = resources, .is_of_room = true },
    { .speaks_against = affinity, .reads_object = true },
    { .speaks_against = node_name },
    { .speaks_against = node_ports },
    { .speaks_against = taints, .reads_object = true },
    { .speaks_against = app_armor },
    { .speaks_against = declared_features },
    { .speaks_against = node_shutdown },
};

static bool lacks_share(struct admission a, unsigned roles, struct refusal *ret)
{
    a.roles = roles;
    return resources(&a, ret) || node_ports(&a, ret);
}

static bool ledger_has_role(const struct pod_ledger *l, enum ledger_role role)
{
    for (size_t i = 0; i < l->len; i++)
        if (l->entries[i].role == role)
            return true;
    return false;
}

/* The rules count only the pods that stay. Those that leave or are queued can delay a pod, but never refuse it. */
static enum admission_answer apply_delays(const struct admission *a, enum admission_answer answer, struct refusal *ret)
{
    struct refusal ignored;
    if (ledger_has_role(a->ledger, LEDGER_QUEUED) && lacks_share(*a, LEDGER_ALL, &ignored))
        return ADMISSION_QUEUES;
    if (answer == ADMISSION_ADMITS && ledger_has_role(a->ledger, LEDGER_LEAVING) && lacks_share(*a, LEDGER_NOW, ret))
        return ADMISSION_AWAITS_END;
    return answer;
}

enum admission_answer admission_answer(const struct k8s_pod *pod, const struct admission_node *node,
                                       const struct pod_ledger *ledger, struct arena *arena, struct refusal *ret)
{
    const struct admission a = { pod, node, ledger, LEDGER_EVENTUALLY, arena };
    enum admission_answer answer = ADMISSION_ADMITS;
    /* After a start, the pods can be listed before the Node. Only a static pod must run without an API server. */
    if (node->may_be_old && !node->labels && !pod_is_static(pod))
        return ADMISSION_ASKS_AGAIN;
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        struct refusal refusal;
        if (!rules[i].speaks_against(&a, &refusal))
            continue;
        bool may_pass = node->may_be_old && rules[i].reads_object, yields = rules[i].is_of_room && pod_is_critical(pod);
        if (answer == ADMISSION_ADMITS || answer == ADMISSION_PREEMPTS)
            *ret = refusal;
        if (!may_pass && !yields)
            return ADMISSION_REFUSES;
        answer = may_pass ? ADMISSION_ASKS_AGAIN : ADMISSION_PREEMPTS;
    }
    return answer == ADMISSION_ASKS_AGAIN ? answer : apply_delays(&a, answer, ret);
}

/*
 * Which nodes a pod accepts: nodeSelector, and the required terms of node affinity.
 * Spec: kubernetes.io, "Assigning Pods to Nodes": terms are alternatives, the requirements of one term must all hold.
 */

static bool is_among(const struct k8s_node_selector_requirement *r, const char *value)
{
    for (size_t i = 0; i < r->values.len; i++)
        if (str_eq(r->values.items[i], value))
            return true;
    return false;
}

static bool op_in(const struct k8s_node_selector_requirement *r, const char *value)
{
    return value && is_among(r, value);
}

static bool op_not_in(const struct k8s_node_selector_requirement *r, const char *value)
{
    return !value || !is_among(r, value);
}

static bool op_exists(const struct k8s_node_selector_requirement *r, const char *value)
{
    (void)r;
    return value;
}

static bool op_does_not_exist(const struct k8s_node_selector_requirement *r, const char *value)
{
    (void)r;
    return !value;
}

static bool numbers(const struct k8s_node_selector_requirement *r, const char *value, int64_t *ret_label,
                    int64_t *ret_bound)
{
    return value && r->values.len == 1 && str_to_i64(value, INT64_MIN, INT64_MAX, ret_label) == 0 &&
           str_to_i64(r->values.items[0], INT64_MIN, INT64_MAX, ret_bound) == 0;
}

static bool op_gt(const struct k8s_node_selector_requirement *r, const char *value)
{
    int64_t label, bound;
    return numbers(r, value, &label, &bound) && label > bound;
}

static bool op_lt(const struct k8s_node_selector_requirement *r, const char *value)
{
    int64_t label, bound;
    return numbers(r, value, &label, &bound) && label < bound;
}

static const struct {
    const char *name;
    bool (*holds)(const struct k8s_node_selector_requirement *r, const char *value); /* value NULL: no such label */
} operators[] = {
    { "In", op_in }, { "NotIn", op_not_in }, { "Exists", op_exists }, { "DoesNotExist", op_does_not_exist },
    { "Gt", op_gt }, { "Lt", op_lt },
};

static bool node_affinity_holds(const struct k8s_node_selector_requirement *r, const char *value)
{
    for (size_t i = 0; i < ARRAY_LEN(operators); i++)
        if (str_eq(operators[i].name, r->operator))
            return operators[i].holds(r, value);
    return false;
}

static bool term_matches(const struct k8s_node_selector_term *t, const struct json_map *labels, const char *node_name)
{
    /* "A null or empty node selector term matches no objects." */
    if (t->match_expressions.len == 0 && t->match_fields.len == 0)
        return false;
    for (size_t i = 0; i < t->match_expressions.len; i++) {
        const struct k8s_node_selector_requirement *r = &t->match_expressions.items[i];
        if (!node_affinity_holds(r, json_map_get(labels, r->key)))
            return false;
    }
    for (size_t i = 0; i < t->match_fields.len; i++) {
        const struct k8s_node_selector_requirement *r = &t->match_fields.items[i];
        if (!node_affinity_holds(r, str_eq(r->key, "metadata.name") ? node_name : NULL))
            return false;
    }
    return true;
}

bool node_terms_match(const struct k8s_node_selector *required, const struct json_map *labels, const char *node_name)
{
    for (size_t i = 0; i < required->node_selector_terms.len; i++)
        if (term_matches(&required->node_selector_terms.items[i], labels, node_name))
            return true;
    return false;
}

bool node_selector_matches(const struct k8s_pod *pod, const struct json_map *labels, const char *node_name)
{
    const struct json_map *selector = &pod->spec.node_selector;
    for (size_t i = 0; i < selector->len; i++)
        if (!str_eq(json_map_get(labels, selector->items[i].key), selector->items[i].value))
            return false;
    const struct k8s_affinity *affinity = pod->spec.affinity;
    const struct k8s_node_selector *required =
        affinity && affinity->node_affinity
            ? affinity->node_affinity->required_during_scheduling_ignored_during_execution
            : NULL;
    return !required || node_terms_match(required, labels, node_name);
}

/* ---- fields of the pod that are not supported ---- */

/* In the node's network: the API server refuses it, unless an alpha feature is on. */
static bool users_in_host_network(const struct k8s_pod *pod)
{
    return pod_has_own_users(pod) && pod->spec.host_network;
}

static bool has_too_many_containers(const struct k8s_pod *pod)
{
    static_assert(LIMIT_POD_CONTAINERS == 1000, "The message names the limit.");
    return pod->spec.init_containers.len + pod->spec.containers.len > LIMIT_POD_CONTAINERS;
}

static const struct {
    const char *field;
    bool (*asks)(const struct k8s_pod *pod);
} pod_rows[] = {
    { "spec.hostUsers=false with hostNetwork", users_in_host_network },
    { "a pod with more than 1000 containers", has_too_many_containers },
};

static const char *find_field(const struct k8s_pod *pod)
{
    for (size_t i = 0; i < ARRAY_LEN(pod_rows); i++)
        if (pod_rows[i].asks(pod))
            return pod_rows[i].field;
    return NULL;
}

const char *unsupported_message(const struct k8s_pod *pod, const struct json_paths *unknown, const char *volume,
                                struct arena *arena)
{
    const char *field = find_field(pod);
    if (!field)
        field = volume;
    const char *with_nul = field ? NULL : unknown_fields_find_nul(unknown);
    if (with_nul)
        return arena_printf(arena, "%s contains a NUL character", with_nul);
    return field ? arena_printf(arena, "%s is not supported by oarsman", field) : NULL;
}
