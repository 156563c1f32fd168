/* SPDX-License-Identifier: Apache-2.0 */
#include "node_private.h"

#include <fcntl.h>

#include "base/file.h"
#include "fact.h"

/* The scheduler hooks' tests read the same file, data/hooks/words.json. */
FACT(annotations_match_the_scheduler_hooks)
{
    AUTO(arena_unref) struct arena *arena = arena_new(100000);
    AUTO(buf_done) struct buf want = BUF_INIT(10000), got = BUF_INIT(10000);
    const struct node_annotations measured = { .waiting_percent = 20, .good = 96, .failed = 4, .joules = 12 };
    const struct config config = { .max_pods = 1 };
    struct json_map before = { .len = 0 };
    struct json_map all = node_annotations_missing(&measured, &config, "docker.io/library/module:1", &before, arena);
    assert_int_equal(file_read(AT_FDCWD, "data/hooks/words.json", &want, NULL), 0);
    assert_int_equal(json_encode(&json_map_type, &all, &got), 0);
    buf_putc(&got, '\n');
    assert_string_equal(buf_str(&got), buf_str(&want));
    assert_int_equal(node_annotations_missing(&measured, &config, "docker.io/library/module:1", &all, arena).len, 0);
    assert_string_equal(node_annotations_missing(&measured, &config, "", &all, arena).items[0].value,
                        ""); /* The image was removed. */
}

FACT(the_configured_node_ip_is_published_for_cloud_controllers)
{
    static char v4[] = "10.0.0.1", v6[] = "fd00::1", any[] = "0.0.0.0", external[] = "external";
    static char *one[] = { v4, NULL }, *both[] = { v4, v6, NULL }, *none[] = { any, NULL };
    const struct {
        struct config config;
        const char *value;
    } cases[] = {
        { { .cloud_provider = external, .node_ips = one }, "10.0.0.1" },
        { { .cloud_provider = external, .node_ips = both }, "10.0.0.1,fd00::1" },
        { { .cloud_provider = external, .node_ips = none }, NULL },
        { { .cloud_provider = external }, NULL },
        { { .node_ips = one }, NULL },
    };
    const struct node_annotations measured = { .waiting_percent = -1 };
    const struct json_map before = { .len = 0 };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(100000);
        struct json_map all = node_annotations_missing(&measured, &cases[i].config, "", &before, arena);
        const char *value = json_map_get(&all, "alpha.kubernetes.io/provided-node-ip");
        assert_true(cases[i].value ? str_eq(value, cases[i].value) : !value);
    }
}

FACT(waiting_is_published_in_steps_that_do_not_flicker)
{
    static const int64_t steps[][3] = {
        { -1, 3, 0 }, { 0, 7, 0 }, { 0, 8, 10 }, { 10, 3, 10 }, { 10, 2, 0 }, { 10, 97, 100 }, { 40, -1, -1 }
    }; /* previously published, measured, newly published */
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
        assert_int_equal(node_percent_step(steps[i][0], steps[i][1]), steps[i][2]);
    static const uint64_t starts[][2] = { { 0, 0 }, { 3, 3 }, { 5, 4 }, { 7, 6 }, { 1000, 768 } };
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++)
        assert_int_equal(node_number_step(starts[i][0]), starts[i][1]);
}

FACT(only_rising_pressure_failures_and_new_facts_are_urgent)
{
    static const struct {
        struct node_annotations published, measured;
        bool urgent;
    } cases[] = {
        { { .waiting_percent = -1 }, { .waiting_percent = 0 }, true },
        { { .waiting_percent = 10 }, { .waiting_percent = 20 }, true },
        { { .waiting_percent = 20 }, { .waiting_percent = 20 }, false },
        { { .waiting_percent = 20 }, { .waiting_percent = 0 }, false },
        { { .good = 4 }, { .good = 6 }, false },
        { { .good = 4 }, { .good = 4, .failed = 1 }, true },
        { { .compiled = 7 }, { .compiled = 3 }, true },
        { { .joules = 0 }, { .joules = 12 }, true },
        { { .joules = 12 }, { .joules = 16 }, false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(node_annotations_are_urgent(&cases[i].published, &cases[i].measured), cases[i].urgent);
}

/* The data has the kernel's format: two packages, and a platform zone that includes both. One counter wraps around. */
FACT(energy_counts_the_busy_time_of_processors)
{
    struct machine_energy e = { .begun = false };
    machine_energy_measure(&e, "data/energy/nowhere", "data/energy/before");
    assert_false(e.begun);
    machine_energy_measure(&e, "data/energy/before", "data/energy/before");
    assert_int_equal(machine_energy_joules(&e), 0);
    machine_energy_measure(&e, "data/energy/after", "data/energy/after");
    assert_int_equal(machine_energy_joules(&e), 15); /* 600 + 900 joules in 100 seconds of work */
}

FACT(a_node_announces_and_withdraws_its_pod_routes)
{
    static char builtin[] = "builtin", external[] = "external";
    static const char key[] = "node.oarsman.dev/pod-routes";
    const struct config routing = { .network_services = builtin }, other = { .network_services = external };
    const struct node_annotations measured = { .waiting_percent = -1 };
    const struct json_map none = { .len = 0 };
    AUTO(arena_unref) struct arena *arena = arena_new(100000);

    const struct json_map never = node_annotations_missing(&measured, &other, "", &none, arena);
    const struct json_map announced = node_annotations_missing(&measured, &routing, "", &none, arena);
    const struct json_map withdrawn = node_annotations_missing(&measured, &other, "", &announced, arena);
    assert_null(json_map_get(&never, key));
    assert_string_equal(json_map_get(&announced, key), "true");
    assert_string_equal(json_map_get(&withdrawn, key), "false");
}

FACT(a_node_that_already_has_pod_routes_gets_the_network_revision_for_its_peers)
{
    static char builtin[] = "builtin";
    static const struct json_pair routes = { "node.oarsman.dev/pod-routes", "true" };
    const struct config config = { .network_services = builtin };
    const struct json_map before = { &routes, 1 };
    AUTO(arena_unref) struct arena *arena = arena_new(100000);

    const struct json_map added =
        node_annotations_missing(&(struct node_annotations){ .good = 0 }, &config, "", &before, arena);
    assert_string_equal(json_map_get(&added, "node.oarsman.dev/network-revision"), "2");
}
