/* SPDX-License-Identifier: Apache-2.0 */
#include "gate.h"

#include "base/mem.h"

#define FORBIDDEN_POLICIES "the node lacks permission to watch NetworkPolicies. "
#define FORBIDDEN_PEERS    "the node lacks permission to watch all Pods and Namespaces. "
#define MACHINE_REMEDY     "Apply manifests/cluster/services.yaml."
#define VIRTUAL_REMEDY     "Upgrade the virtual node's chart or manifest."

enum { QUIET_FAILURES = 8 };

static bool expects_policies(const struct policy_state *s)
{
    return s->had_policies || s->kernel.is_inherited;
}

/* The marker file is written before the snapshot, so an empty snapshot beside it is out of date. */
bool policy_knows_policies(const struct policy_state *s)
{
    const enum policy_data data = s->sources[WATCH_POLICIES].data;

    if (data == DATA_LISTED)
        return true;
    return data > DATA_AWAITED && (s->has_policies || !expects_policies(s));
}

/* Rules without their peers cut allowed connections. That is better than no rules, but worse than inherited ones. */
bool policy_may_commit(const struct policy_state *s)
{
    if (!policy_knows_policies(s))
        return false;
    if (s->kernel.is_inherited && s->is_incomplete)
        return false;
    for (size_t i = 0; i < POLICY_SOURCE_NR; i++) {
        const struct policy_source_state *source = &s->sources[i];
        const bool lacks_data = source->data == DATA_AWAITED || source->data == DATA_OLD_SNAPSHOT;
        const bool is_required = i == WATCH_POLICIES || !source->stays_forbidden;

        if (s->kernel.is_inherited && lacks_data && is_required)
            return false;
    }
    return true;
}

bool policy_checks_both_ends(const struct policy_state *s)
{
    return s->is_virtual_node && s->has_policies;
}

/* After an outage, the watch of the node's pods can resume first. A new pod's policy may then still be on its way. */
static bool source_is_current_for(const struct policy_source_state *source, int64_t arrival_boot_ns)
{
    if (source->data != DATA_LISTED || source->is_forbidden)
        return false;
    return !source->failed_boot_ns || arrival_boot_ns < source->failed_boot_ns;
}

/* A pod that a snapshot lacks is not only missing as a peer. As a subject, it would also be unprotected. */
bool policy_is_current_for(const struct policy_state *s, int64_t arrival_boot_ns)
{
    const struct policy_source_state *source = &s->sources[WATCH_POLICIES];

    if (!policy_knows_policies(s) || source->is_forbidden)
        return false;
    for (size_t i = 0; policy_checks_both_ends(s) && i < POLICY_SOURCE_NR; i++)
        if (!source_is_current_for(&s->sources[i], arrival_boot_ns))
            return false;
    return !arrival_boot_ns || source_is_current_for(source, arrival_boot_ns);
}

/* After a failure, rules go on without the peers. */
bool policy_awaits_list(const struct policy_source_state *source)
{
    return source->data <= DATA_AWAITED && !source->failed_boot_ns;
}

bool policy_has_failing_watch(const struct policy_state *s)
{
    for (size_t i = 0; i < POLICY_SOURCE_NR; i++)
        if (s->sources[i].failed_boot_ns)
            return true;
    return false;
}

/* Returns NULL unless a missing permission keeps all pods from starting. */
static const char *permission_warning(const struct policy_state *s)
{
    const bool lacks_peers = s->sources[WATCH_PEER_PODS].is_forbidden || s->sources[WATCH_NAMESPACES].is_forbidden;

    if (s->sources[WATCH_POLICIES].is_forbidden)
        return s->is_virtual_node ? FORBIDDEN_POLICIES VIRTUAL_REMEDY : FORBIDDEN_POLICIES MACHINE_REMEDY;
    if (policy_checks_both_ends(s) && lacks_peers)
        return FORBIDDEN_PEERS VIRTUAL_REMEDY;
    return NULL;
}

bool policy_may_start(const struct policy_state *s, const struct policy_start *pod, const char **ret_warning)
{
    const bool awaits_replacement = s->kernel.is_inherited && (pod->is_isolated || !pod->is_new_to_inherited);

    if (s->add_on) {
        *ret_warning = s->add_on;
        return false;
    }
    if (permission_warning(s)) {
        *ret_warning = permission_warning(s);
        return false;
    }
    if (pod->has_unsaved_policies) {
        *ret_warning = "the stored policies of the namespace are out of date, so the pod waits for the API server";
        return false;
    }
    if (!policy_is_current_for(s, pod->arrival_boot_ns) || awaits_replacement) {
        *ret_warning = policy_has_failing_watch(s) ? "the node cannot read the policies or their peers"
                                                   : s->kernel.error;
        return false;
    }
    if (pod->is_isolated && (s->missing_module || !pod->is_on_bridge)) {
        *ret_warning = s->missing_module ? "the node lacks a kernel module; see its condition NetworkPolicyUnavailable"
                                         : "the pod's runtime does not use the built-in bridge";
        return false;
    }
    if (pod->is_installed && !s->awaits_filter)
        return true;
    if (!pod->is_isolated && !pod->reuses_address)
        return true;
    *ret_warning = s->kernel.error;
    return false;
}

/* One failure may be an accident, but a timeout is too expensive to repeat. */
bool policy_blame_is_due(struct policy_blame *blame, const struct rt_policy_status *kernel)
{
    if (!kernel->failures)
        *blame = (struct policy_blame){ .handled = 0 };
    if (kernel->failures == blame->handled)
        return false;
    blame->handled = kernel->failures;
    if (kernel->failures <= blame->quiet_until)
        return false;
    return kernel->failures > 1 || kernel->is_overloaded;
}

void policy_blame_acquit(struct policy_blame *blame)
{
    blame->quiet_until = blame->handled + QUIET_FAILURES;
}

static struct policy_condition unavailable(const char *reason, char *message)
{
    return (struct policy_condition){ true, reason, message };
}

static const char *forbidden_consequence(const struct policy_state *s)
{
    if (permission_warning(s))
        return "Only pods with hostNetwork start";
    return policy_may_commit(s) ? "NetworkPolicy rules are not kept up to date"
                                : "NetworkPolicy rules are not kept up to date, and pods that they select do not start";
}

/* A node that had the permission does not report the brief 403 of an API server that is starting. */
static bool source_lacks_permission(const struct policy_state *s, const struct policy_source_state *source)
{
    const bool was_permitted = source->data != DATA_AWAITED || s->kernel.is_inherited;

    return source->stays_forbidden || (source->is_forbidden && !was_permitted);
}

struct policy_condition policy_condition_of(const struct policy_state *s)
{
    static const char *const kinds[] = {
        [WATCH_POLICIES] = "NetworkPolicies", [WATCH_PEER_PODS] = "all Pods", [WATCH_NAMESPACES] = "Namespaces"
    };
    const char *remedy = s->is_virtual_node ? VIRTUAL_REMEDY : MACHINE_REMEDY;

    for (size_t i = 0; i < POLICY_SOURCE_NR; i++)
        if (source_lacks_permission(s, &s->sources[i]))
            return unavailable("Forbidden", xasprintf("%s, because the node lacks permission to watch %s. %s",
                                                      forbidden_consequence(s), kinds[i], remedy));
    if (s->has_policies && s->missing_module)
        return unavailable("KernelModuleMissing",
                           xasprintf("NetworkPolicies need the kernel module %s. Pods that they select do not start.",
                                     s->missing_module));
    if (s->kernel.error)
        return unavailable("RulesFailed", xasprintf("NetworkPolicy rules cannot be installed: %s", s->kernel.error));
    for (size_t i = WATCH_PEER_PODS; i < POLICY_SOURCE_NR; i++)
        if (s->sources[i].data == DATA_AWAITED && s->sources[i].failed_boot_ns)
            return unavailable("PeersUnknown",
                               xasprintf("NetworkPolicy rules lack peers, because the node cannot list %s.", kinds[i]));
    if (s->oversized)
        return unavailable(
            "TooManyRules",
            xasprintf("The NetworkPolicies of namespace %s are too large, so some of them allow nothing.",
                      s->oversized));
    if (s->is_disabled)
        return (struct policy_condition){ false, "Disabled", xstrdup("network.enforcePolicies is false.") };
    if (!policy_knows_policies(s))
        return (struct policy_condition){ .reason = NULL };
    return (struct policy_condition){ false, "Enforced", xstrdup("NetworkPolicies are enforced.") };
}
