/* SPDX-License-Identifier: Apache-2.0 */
#include "node_private.h"

#include "fact.h"

static const struct json_pair own_labels[] = { { "kubernetes.io/os", "linux" } };
static const struct k8s_taint own_taints[] = { { .key = NODE_TAINT, .effect = "NoSchedule" },
                                               { .key = "flag", .effect = "NoSchedule" } };
static const struct k8s_node own_node = { .metadata.labels = { own_labels, ARRAY_LEN(own_labels) },
                                          .spec.taints = { own_taints, ARRAY_LEN(own_taints) } };

FACT(without_a_template_the_node_is_still_marked_as_virtual)
{
    AUTO(arena_unref) struct arena *arena = arena_new(NODE_ARENA_BYTES);
    struct k8s_node node = own_node;
    struct err err = ERR_INIT;

    assert_int_equal(node_template_apply(&node, NULL, arena, &err), 0);
    assert_string_equal(json_map_get(&node.metadata.labels, "node.oarsman.dev/virtual"), "true");
    assert_int_equal(node.spec.taints.len, 2);
}

FACT(the_template_adds_what_a_node_may_set)
{
    static const char text[] =
        "{\"metadata\": {\"annotations\": {\"owner\": \"a\"}, \"labels\": {\"team\": \"b\", "
        "\"kubernetes.io/os\": \"other\", \"node-role.kubernetes.io/wasm\": \"\"}}, \"spec\": {\"taints\": ["
        "{\"key\": \"flag\", \"value\": \"c\", \"effect\": \"NoSchedule\"}]}}";
    AUTO(arena_unref) struct arena *arena = arena_new(NODE_ARENA_BYTES);
    struct k8s_node node = own_node;
    struct err err = ERR_INIT;

    assert_int_equal(node_template_apply(&node, text, arena, &err), 0);
    assert_string_equal(json_map_get(&node.metadata.annotations, "owner"), "a");
    assert_string_equal(json_map_get(&node.metadata.labels, "team"), "b");
    assert_string_equal(json_map_get(&node.metadata.labels, "kubernetes.io/os"), "linux");
    assert_null(json_map_get(&node.metadata.labels, "node-role.kubernetes.io/wasm"));
    assert_int_equal(node.spec.taints.len, 1);
    assert_string_equal(node.spec.taints.items[0].value, "c");
}

FACT(a_damaged_template_is_an_error)
{
    AUTO(arena_unref) struct arena *arena = arena_new(NODE_ARENA_BYTES);
    struct k8s_node node = own_node;
    struct err err = ERR_INIT;

    assert_int_equal(node_template_apply(&node, "{\"spec\": {\"taints\": 1}}", arena, &err), -EINVAL);
    assert_non_null(strstr(err.msg, "spec.taints"));
}
