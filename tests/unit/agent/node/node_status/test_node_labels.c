/* SPDX-License-Identifier: Apache-2.0 */
#include "node_private.h"

#include "base/str.h"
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
    node_labels(&facts, &config, handlers, 2, NULL, true, arena, &labels);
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
    node_labels(&facts, &config, handlers, 2, &was, true, arena, &labels);
    assert_string_equal(json_map_get(&labels, "kubernetes.io/arch"), "arm64");
    assert_string_equal(json_map_get(&labels, "team"), "blue");
    assert_string_equal(json_map_get(&labels, "zone"), "old");
    assert_string_equal(json_map_get(&labels, "node.oarsman.dev/runtime-crun"), "true");
    assert_null(json_map_get(&labels, "node.oarsman.dev/runtime-gone"));
}

FACT(well_known_labels_follow_the_flags_at_each_start)
{
    static const struct {
        const char *key, *flag;
        const char *of_new, *at_start, *later; /* The stored Node has the value "old". */
    } cases[] = {
        { "kubernetes.io/hostname", "db-7", "db-7", "db-7", "old" },
        { "topology.kubernetes.io/zone", "b", "b", "b", "old" },
        { "node.kubernetes.io/instance-type", "", NULL, NULL, "old" },
        { "kubernetes.io/os", "plan9", "linux", "linux", "linux" },
        { "team", "", "", "old", "old" },
    };
    struct machine_facts facts = { .name = (char[]){ "n1" }, .architecture = "amd64" };
    AUTO(arena_unref) struct arena *arena = arena_new(100000);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct config_pair flag = { arena_strdup(arena, cases[i].key), arena_strdup(arena, cases[i].flag) };
        const struct config config = { .node_labels = { &flag, 1 } };
        const struct json_map stored = { &(struct json_pair){ cases[i].key, "old" }, 1 };
        const char *const wanted[] = { cases[i].of_new, cases[i].at_start, cases[i].later };

        for (size_t k = 0; k < ARRAY_LEN(wanted); k++) {
            struct json_map labels;

            node_labels(&facts, &config, handlers, 2, k ? &stored : NULL, k < 2, arena, &labels);
            assert_string_equal(str_or(json_map_get(&labels, cases[i].key), "none"), str_or(wanted[k], "none"));
        }
    }
}

FACT(a_node_for_krustlets_manifests_has_their_architecture_and_stays_linux)
{
    struct machine_facts facts = { .name = (char[]){ "n1" }, .architecture = "amd64" };
    struct config config = { .wasm_krustlet = true };
    const struct json_pair before[] = { { "beta.kubernetes.io/arch", "amd64" }, { "kubernetes.io/arch", "amd64" } };
    struct json_map was = { before, 2 }, labels;
    AUTO(arena_unref) struct arena *arena = arena_new(100000);
    node_labels(&facts, &config, handlers, 2, &was, true, arena, &labels);
    AUTO(free) char *got = text(&labels);
    assert_string_equal(
        got, "beta.kubernetes.io/arch=wasm32-wasi beta.kubernetes.io/os=linux kubernetes.io/arch=wasm32-wasi "
             "kubernetes.io/hostname=n1 kubernetes.io/os=linux node.oarsman.dev/engine=crun "
             "node.oarsman.dev/runtime-crun=true type=krustlet ");
}
