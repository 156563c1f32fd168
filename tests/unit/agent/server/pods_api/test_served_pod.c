/* SPDX-License-Identifier: Apache-2.0 */
#include "served_pod.h"

#include "base/arena.h"
#include "fact.h"

FACT(a_pod_is_ready_only_after_the_agent_has_computed_its_status)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct k8s_pod_condition conditions[] = { { .type = "PodScheduled", .status = "True" },
                                                    { .type = "Ready", .status = "True" } };
    const struct k8s_pod pod = { .status.conditions = { conditions, ARRAY_LEN(conditions) } };
    struct k8s_pod served;

    assert_true(served_pod_of_view(&(struct pod_view){ .pod = &pod }, arena, &served));
    assert_string_equal(served.status.conditions.items[0].status, "True");
    assert_string_equal(served.status.conditions.items[1].status, "False");
    assert_string_equal(served.status.conditions.items[1].reason, "ContainersNotReady");
    assert_true(served_pod_of_view(&(struct pod_view){ .pod = &pod, .status = &pod.status }, arena, &served));
    assert_string_equal(served.status.conditions.items[1].status, "True");
}
