/* SPDX-License-Identifier: Apache-2.0 */
#include "base/path_tree.h"
#include "fact.h"

FACT(the_nearest_value_above_a_path_is_found)
{
    AUTO(path_tree_done) struct path_tree tree = { .root.parent = NULL };
    struct path_node *outer = path_tree_add(&tree, "/a");
    struct path_node *inner = path_tree_add(&tree, "/a/b/c");

    outer->value = "outer";
    inner->value = "inner";
    assert_ptr_equal(path_tree_add(&tree, "/a"), outer);
    assert_ptr_equal(path_node_above(inner), outer);
    assert_ptr_equal(path_node_above(path_tree_add(&tree, "/a/b/c/d/e")), inner);
    assert_ptr_equal(path_node_above(path_tree_add(&tree, "/a/b/cc")), outer);
    assert_null(path_node_above(path_tree_add(&tree, "/ab/b/c")));
    assert_null(path_node_above(outer));
    path_tree_add(&tree, "/")->value = "root";
    assert_ptr_equal(path_node_above(outer), &tree.root);
    assert_null(path_node_above(&tree.root));
}

FACT(a_child_is_found_by_its_whole_name)
{
    AUTO(path_tree_done) struct path_tree tree = { .root.parent = NULL };
    const struct path_node *node = path_tree_add(&tree, "/ab/c");

    assert_ptr_equal(path_tree_child(&tree, &tree.root, "ab/c", 2), node->parent);
    assert_ptr_equal(path_tree_child(&tree, node->parent, "c", 1), node);
    assert_null(path_tree_child(&tree, &tree.root, "ab", 1));
    assert_null(path_tree_child(&tree, &tree.root, "c", 1));
    assert_null(path_tree_child(&tree, NULL, "ab", 2));
}
