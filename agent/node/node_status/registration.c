/* SPDX-License-Identifier: Apache-2.0 */
#include "node_status/registration.h"

#include "base/str.h"
#include "node_private.h"

void node_registration(const struct machine_facts *facts, const struct config *config, struct arena *arena,
                       struct k8s_node *ret)
{
    static const struct json_map no_annotations;
    static const struct k8s_resource_list no_resources;
    const struct node_annotations unmeasured = { .waiting_percent = -1 };
    const struct k8s_taint *taints;

    *ret = (struct k8s_node){ .kind = "Node", .api_version = "v1" };
    ret->metadata.name = facts->name;
    node_labels(facts, config, NULL, 0, NULL, true, arena, &ret->metadata.labels);
    ret->metadata.annotations = node_annotations_missing(&unmeasured, config, "", &no_annotations, arena);
    ret->spec.provider_id = str_empty(config->provider_id) ? NULL : config->provider_id;
    ret->spec.taints.len = node_taints(config, arena, &taints);
    ret->spec.taints.items = taints;
    node_resources(facts, config, &no_resources, &no_resources, arena, &ret->status.capacity, &ret->status.allocatable);
}
