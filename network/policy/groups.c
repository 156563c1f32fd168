/* SPDX-License-Identifier: Apache-2.0 */
/* groups.c - the sets of pods that rules refer to. Pure. */
#include "base/buf.h"
#include "base/str.h"
#include "plan_private.h"

/* ---- Members ---- */

static bool group_matches(const struct policy_group *group, const struct policy_selector *selector,
                          const struct json_map *labels)
{
    group->plan->work += policy_selector_match_cost(selector, labels);
    return policy_selector_matches(selector, labels);
}

/* A namespace whose labels are unknown matches no selector, not even one with NotIn. */
static bool group_selects_namespace(const struct policy_group *group, const struct k8s_object *object)
{
    const struct peer_namespace *ns = K8S_OBJECT_AS(object, peer_namespace);

    if (!group->namespaces)
        return true;
    return ns && group_matches(group, group->namespaces, &ns->metadata.labels);
}

static void group_count_addresses(struct policy_group *group, const struct policy_pod *pod, int32_t port, int delta)
{
    for (size_t i = 0; i < pod->addresses_len; i++) {
        if (pod->claims[i].is_displaced)
            continue;
        group->plan->changed_classes |= 1U << group->class_;
        rt_policy_set_count(group->set, &(struct ip_endpoint){ pod->addresses[i], (uint16_t)port }, delta);
        group->members += (size_t)delta;
        group->plan->members += (size_t)delta;
        group->plan->work += POLICY_WORK_PER_MEMBER;
    }
}

static void group_count_pod(struct policy_group *group, const struct policy_pod *pod, int delta)
{
    group->plan->work++;
    if (group->local_only && !pod->is_local)
        return;
    if (group->pods && !group_matches(group, group->pods, &pod->labels))
        return;
    if (!group->port_name) {
        group_count_addresses(group, pod, 0, delta);
        return;
    }
    for (size_t i = policy_pod_find_port(pod, group->port_name); i < pod->named_ports_len; i++) {
        const struct k8s_container_port *port = pod->named_ports[i];

        if (!str_eq(port->name, group->port_name))
            break;
        if (str_eq(str_or(port->protocol, "TCP"), group->protocol))
            group_count_addresses(group, pod, port->container_port, delta);
    }
}

static void group_count_namespace(struct policy_group *group, const struct policy_namespace *ns, int delta)
{
    const struct policy_pod *pod;

    map_each(pod, &ns->pods)
        group_count_pod(group, pod, delta);
}

void policy_groups_count(struct policy_plan *plan, struct policy_namespace *ns, const struct policy_pod *pod, int delta)
{
    struct policy_group *group;

    list_each(group, &ns->groups, struct policy_group, node)
        group_count_pod(group, pod, delta);
    list_each(group, &plan->cluster_groups, struct policy_group, node)
        if (group_selects_namespace(group, ns->object))
            group_count_pod(group, pod, delta);
}

void policy_groups_relabel(struct policy_plan *plan, const struct policy_namespace *ns, const struct k8s_object *object)
{
    struct policy_group *group;

    if (!map_len(&ns->pods))
        return;
    list_each(group, &plan->cluster_groups, struct policy_group, node) {
        const bool is_selected = group_selects_namespace(group, object);

        if (is_selected != group_selects_namespace(group, ns->object))
            group_count_namespace(group, ns, is_selected ? 1 : -1);
    }
}

/* ---- Lifetime ---- */

static bool selects_everything(const struct k8s_label_selector *selector)
{
    return !selector || (!selector->match_labels.len && !selector->match_expressions.len);
}

static void key_add_selector(struct buf *key, const struct k8s_label_selector *selector)
{
    buf_putc(key, ' ');
    if (!selects_everything(selector))
        (void)json_encode(&k8s_label_selector_type, selector, key); /* The buffer has no limit. */
}

char *policy_selection_key(const struct policy_selection *s)
{
    const char *scope = s->scope ? s->scope->name : "";
    const char *port_name = str_or(s->port_name, "");
    struct buf key = BUF_TEXT;

    buf_printf(&key, "%d %d %d %zu:%s %s %zu:%s", (int)s->class_, s->local_only, s->scope != NULL, strlen(scope), scope,
               str_or(s->protocol, ""), strlen(port_name), port_name);
    key_add_selector(&key, s->namespaces);
    key_add_selector(&key, s->pods);
    return buf_take(&key);
}

static struct policy_group *policy_group_new(struct policy_plan *plan, const char *key,
                                             const struct policy_selection *s)
{
    struct policy_group *group = NEW(struct policy_group);
    struct policy_selector *namespaces = selects_everything(s->namespaces) ? NULL : policy_selector_new(s->namespaces);
    struct policy_selector *pods = selects_everything(s->pods) ? NULL : policy_selector_new(s->pods);

    *group = (struct policy_group){
        .plan = plan,
        .key = xstrdup(key),
        .class_ = s->class_,
        .namespaces = namespaces,
        .pods = pods,
        .local_only = s->local_only,
        .port_name = xstrdup(s->port_name),
        .protocol = xstrdup(s->protocol),
        .set = rt_policy_set_new(rt_policy_table_partition(plan->table, s->class_), s->port_name != NULL),
    };
    (void)map_put(&plan->groups, key, group);
    list_push_back(s->scope ? &s->scope->groups : &plan->cluster_groups, &group->node);
    if (!group->local_only)
        plan->remote_groups++;
    if (group->namespaces)
        plan->labelled_groups++;
    plan->work += strlen(key) / 2;
    return group;
}

struct policy_group *policy_group_get(struct policy_plan *plan, const char *key, const struct policy_selection *s)
{
    struct policy_group *group = map_get(&plan->groups, key);
    const struct policy_namespace *ns;

    if (group)
        return policy_group_ref(group);
    group = policy_group_new(plan, key, s);
    if (s->scope) {
        group_count_namespace(group, s->scope, 1);
        return policy_group_ref(group);
    }
    plan->work += map_len(&plan->namespaces);
    map_each(ns, &plan->namespaces)
        if (group_selects_namespace(group, ns->object))
            group_count_namespace(group, ns, 1);
    return policy_group_ref(group);
}

struct policy_group *policy_group_ref(struct policy_group *group)
{
    group->refs++;
    return group;
}

void policy_group_unref(struct policy_group *group)
{
    struct policy_plan *plan = group->plan;

    group->refs--;
    if (group->refs)
        return;
    plan->members -= group->members;
    if (!group->local_only)
        plan->remote_groups--;
    if (group->namespaces)
        plan->labelled_groups--;
    (void)map_remove(&plan->groups, group->key);
    list_remove(&group->node);
    rt_policy_set_remove(group->set);
    policy_selector_free(group->namespaces);
    policy_selector_free(group->pods);
    free(group->port_name);
    free(group->protocol);
    free(group->key);
    free(group);
}
