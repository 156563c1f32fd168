/* SPDX-License-Identifier: Apache-2.0 */
#include "node_private.h"

#include "fact.h"

static const struct rt_handler handlers[] = { { .name = "" }, { .name = "crun" } };

static char *text(const struct json_map *m)
{
    struct buf b = BUF_INIT(10000);
    for (size_t i = 0; i < m->len; i++)
        buf_printf(&b, "%s=%s ", m->items[i].key, m->items[i].value);
    return buf_take(&b);
}

FACT(a_new_node_gets_ours_and_the_administrators)
{
    struct machine_facts facts = { .name = (char[]){ "n1" }, .architecture = "amd64" };
    struct config_pair extra[] = { { (char[]){ "zone" }, (char[]){ "z" } },
                                   { (char[]){ "kubernetes.io/os" }, (char[]){ "plan9" } } };
    struct config config = { .node_labels = { extra, 2 } };
    struct json_map labels;
    AUTO(arena_unref) struct arena *arena = arena_new(100000);
    node_labels(&facts, &config, handlers, 2, NULL, arena, &labels);
    AUTO(free) char *got = text(&labels);
    assert_string_equal(got, "beta.kubernetes.io/arch=amd64 beta.kubernetes.io/os=linux kubernetes.io/arch=amd64 "
                             "kubernetes.io/hostname=n1 kubernetes.io/os=linux node.oarsman.dev/engine=crun "
                             "node.oarsman.dev/runtime-crun=true zone=z ");
}

FACT(an_existing_node_keeps_foreign_labels)
{
    struct machine_facts facts = { .name = (char[]){ "n1" }, .architecture = "arm64" };
    struct config_pair extra[] = { { (char[]){ "zone" }, (char[]){ "new" } } };
    struct config config = { .node_labels = { extra, 1 } };
    const struct json_pair before[] = { { "kubernetes.io/arch", "amd64" },
                                        { "node.oarsman.dev/runtime-gone", "true" },
                                        { "team", "blue" },
                                        { "zone", "old" } };
    struct json_map was = { before, 4 }, labels;
    AUTO(arena_unref) struct arena *arena = arena_new(100000);
    node_labels(&facts, &config, handlers, 2, &was, arena, &labels);
    assert_string_equal(json_map_get(&labels, "kubernetes.io/arch"), "arm64");
    assert_string_equal(json_map_get(&labels, "team"), "blue");
    assert_string_equal(json_map_get(&labels, "zone"), "old");
    assert_string_equal(json_map_get(&labels, "node.oarsman.dev/runtime-crun"), "true");
    assert_null(json_map_get(&labels, "node.oarsman.dev/runtime-gone"));
}

FACT(a_node_for_krustlets_manifests_has_their_architecture_and_stays_linux)
{
    struct machine_facts facts = { .name = (char[]){ "n1" }, .architecture = "amd64" };
    struct config config = { .wasm_krustlet = true };
    const struct json_pair before[] = { { "beta.kubernetes.io/arch", "amd64" }, { "kubernetes.io/arch", "amd64" } };
    struct json_map was = { before, 2 }, labels;
    AUTO(arena_unref) struct arena *arena = arena_new(100000);
    node_labels(&facts, &config, handlers, 2, &was, arena, &labels);
    AUTO(free) char *got = text(&labels);
    assert_string_equal(
        got, "beta.kubernetes.io/arch=wasm32-wasi beta.kubernetes.io/os=linux kubernetes.io/arch=wasm32-wasi "
             "kubernetes.io/hostname=n1 kubernetes.io/os=linux node.oarsman.dev/engine=crun "
             "node.oarsman.dev/runtime-crun=true type=krustlet ");
}
