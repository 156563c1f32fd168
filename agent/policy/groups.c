/* SPDX-License-Identifier: Apache-2.0 */
/* groups.c - the sets of pods that rules refer to. Pure. */
#include "base/buf.h"
#include "base/str.h"
#include "k8s/label_selector.h"
#include "plan_private.h"

struct policy_group {
    struct policy_plan *plan;
    char *key;
    size_t refs;
    int64_t members;
    struct list node;          /* in the groups of its scope, or of the cluster */
    struct k8s_object *policy; /* holds the selectors */
    struct policy_selection selection;
    struct rt_policy_set *set;
};

/* A namespace whose labels are unknown matches no selector, not even one with NotIn. */
static bool group_selects_namespace(const struct policy_group *group, const struct policy_namespace *ns)
{
    const struct peer_namespace *object = K8S_OBJECT_AS(ns->object, peer_namespace);
    const struct k8s_label_selector *selector = group->selection.namespaces;

    return !selector || (object && k8s_label_selector_matches(selector, &object->metadata.labels));
}

static void group_count_addresses(struct policy_group *group, const struct policy_pod *pod, int32_t port, int delta)
{
    group->members += delta * (int64_t)pod->addresses_len;
    group->plan->members += delta * (int64_t)pod->addresses_len;
    for (size_t i = 0; i < pod->addresses_len; i++)
        rt_policy_set_count(group->set, &(struct ip_endpoint){ pod->addresses[i], (uint16_t)port }, delta);
}

static void group_count_pod(struct policy_group *group, const struct policy_pod *pod, int delta)
{
    const struct policy_selection *s = &group->selection;

    if (s->is_empty || (s->local_only && !pod->is_local) ||
        (s->pods && !k8s_label_selector_matches(s->pods, pod->labels)))
        return;
    if (!s->port_name) {
        group_count_addresses(group, pod, 0, delta);
        return;
    }
    for (size_t i = 0; i < pod->named_ports_len; i++) {
        const struct k8s_container_port *port = pod->named_ports[i];

        if (str_eq(port->name, s->port_name) && str_eq(str_or(port->protocol, "TCP"), s->protocol))
            group_count_addresses(group, pod, port->container_port, delta);
    }
}

void policy_groups_count(struct policy_plan *plan, struct policy_namespace *ns, const struct policy_pod *pod, int delta)
{
    struct policy_group *group;

    list_each(group, &ns->groups, struct policy_group, node)
        group_count_pod(group, pod, delta);
    list_each(group, &plan->cluster_groups, struct policy_group, node)
        if (group_selects_namespace(group, ns))
            group_count_pod(group, pod, delta);
}

static void group_add_namespace(struct policy_group *group, const struct policy_namespace *ns)
{
    const struct policy_pod *pod;

    if (group_selects_namespace(group, ns))
        map_each(pod, &ns->pods)
            group_count_pod(group, pod, 1);
}

static struct policy_group *policy_group_new(struct policy_plan *plan, const char *key, struct k8s_object *policy,
                                             const struct policy_selection *s)
{
    struct policy_group *group = NEW(struct policy_group);
    const struct policy_namespace *ns;

    *group = (struct policy_group){ .plan = plan,
                                    .key = xstrdup(key),
                                    .policy = k8s_object_ref(policy),
                                    .selection = *s,
                                    .set = rt_policy_set_new(plan->table, s->port_name != NULL) };
    (void)map_put(&plan->groups, key, group);
    list_push_back(s->scope ? &s->scope->groups : &plan->cluster_groups, &group->node);
    plan->remote_groups += !s->local_only;
    plan->labelled_groups += s->namespaces != NULL;
    if (s->scope)
        group_add_namespace(group, s->scope);
    else
        map_each(ns, &plan->namespaces)
            group_add_namespace(group, ns);
    return group;
}

int64_t policy_groups_members(const struct map *groups)
{
    const struct policy_group *group;
    int64_t members = 0;

    map_each(group, groups)
        members += group->members;
    return members;
}

void policy_group_unref(struct policy_group *group)
{
    struct policy_plan *plan = group->plan;

    if (--group->refs)
        return;
    plan->members -= group->members;
    plan->remote_groups -= !group->selection.local_only;
    plan->labelled_groups -= group->selection.namespaces != NULL;
    (void)map_remove(&plan->groups, group->key);
    list_remove(&group->node);
    rt_policy_set_remove(group->set);
    k8s_object_unref(group->policy);
    free(group->key);
    free(group);
}

/* Appends the selector to the key. Returns NULL for one that selects everything. */
static const struct k8s_label_selector *key_add_selector(struct buf *key, const struct k8s_label_selector *selector)
{
    buf_putc(key, ' ');
    if (!selector || (!selector->match_labels.len && !selector->match_expressions.len))
        return NULL;
    (void)json_encode(&k8s_label_selector_type, selector, key); /* The buffer has no limit. */
    return selector;
}

const struct rt_policy_set *policy_group_use(struct policy_plan *plan, struct policy_namespace *user,
                                             struct k8s_object *policy, struct policy_selection selection)
{
    AUTO(buf_done) struct buf key = BUF_TEXT;

    buf_printf(&key, "%s %d %s %s", selection.scope ? selection.scope->name : "*", selection.local_only,
               str_or(selection.protocol, ""), str_or(selection.port_name, ""));
    selection.namespaces = key_add_selector(&key, selection.namespaces);
    selection.pods = key_add_selector(&key, selection.pods);
    if (user->members > LIMIT_POLICY_MEMBERS && !map_get(&user->used_groups, buf_str(&key))) {
        selection.is_empty = true;
        buf_puts(&key, " empty");
        list_remove(&user->oversized);
        list_push_back(&plan->oversized, &user->oversized);
    }
    struct policy_group *group = map_get(&plan->groups, buf_str(&key));

    if (!group)
        group = policy_group_new(plan, buf_str(&key), policy, &selection);
    if (!map_put(&user->used_groups, group->key, group)) {
        group->refs++;
        user->members += group->members;
    }
    return group->set;
}
