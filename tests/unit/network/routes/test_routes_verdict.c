/* SPDX-License-Identifier: Apache-2.0 */
/* Which paths a node tests, and what it concludes from the responses. */
#include "verdict.h"

#include <errno.h>

#include "base/arena.h"
#include "base/buf.h"
#include "fact.h"

static const struct rt_probe_result works = { .responded[RT_PROBE_LARGE_ECHO] = true };
static const struct rt_probe_result silent = { .error = 0 };
static const struct rt_probe_result broken = { .responded[RT_PROBE_NODE_SYN] = true };
static const struct rt_probe_result no_agent = { .responded[RT_PROBE_NODE_SYN] = true, .port_is_closed = true };

static struct path_table table;
static struct route_path paths[2];
static int64_t now_ms;

static void use_paths(size_t len, enum path_kind kind)
{
    for (size_t i = 0; i < len; i++)
        paths[i] = (struct route_path){ .name = i ? "b" : "a",
                                        .ends = { .source = ip_address_parse("10.1.0.1"),
                                                  .pods = { { 10, 1, (unsigned char)(i + 1) }, 4, 24 },
                                                  .node = ip_address_parse(i ? "192.0.2.3" : "192.0.2.2") },
                                        .kind = kind,
                                        .is_primary = true,
                                        .is_ready = true,
                                        .is_known = true,
                                        .can_fall_back = kind == PATH_DIRECT };
    path_table_done(&table);
    assert_true(path_table_set(&table, paths, len, now_ms));
}

/* A round takes 5 s. */
static struct path_verdict run_rounds(int rounds, const struct rt_probe_result *a, const struct rt_probe_result *b)
{
    struct path_verdict verdict;

    for (int i = 0; i < rounds; i++) {
        now_ms += 5000;
        path_record_test(&table.items[0], a, now_ms);
        if (b)
            path_record_test(&table.items[1], b, now_ms);
    }
    path_table_evaluate(&table, now_ms, &verdict);
    return verdict;
}

FACT(any_response_from_the_pod_network_is_enough)
{
    static const enum rt_probe_packet packets[] = { RT_PROBE_LARGE_ECHO, RT_PROBE_LARGE_EXPIRING, RT_PROBE_SYN };

    for (size_t i = 0; i < ARRAY_LEN(packets); i++) {
        struct rt_probe_result result = broken;

        result.responded[packets[i]] = true;
        use_paths(1, PATH_DIRECT);
        assert_int_equal(run_rounds(0, &result, NULL).reach, REACH_UNKNOWN);
        assert_true(run_rounds(1, &result, NULL).is_settled);
        assert_int_equal(table.items[0].state, PATH_WORKS);
    }
}

FACT(lost_large_packets_are_reported_but_stop_no_scheduling)
{
    const struct rt_probe_result result = { .responded = { [RT_PROBE_SMALL_ECHO] = true, [RT_PROBE_SYN] = true } };

    use_paths(1, PATH_DIRECT);
    const struct path_verdict verdict = run_rounds(30, &result, NULL);
    assert_int_equal(table.items[0].state, PATH_LOSES_LARGE);
    assert_int_equal(verdict.unreachable_peers, 1);
    assert_int_equal(verdict.reach, REACH_SOME);
    assert_int_equal(verdict.changes_len, 0);
}

FACT(only_a_tunnel_that_loses_more_than_the_safe_size_needs_a_lower_mtu)
{
    struct rt_probe_result result = { .responded[RT_PROBE_SMALL_ECHO] = true, .size = 1450 };

    use_paths(1, PATH_DIRECT);
    assert_false(run_rounds(3, &result, NULL).needs_safe_mtu);
    use_paths(1, PATH_TUNNEL);
    assert_false(run_rounds(2, &result, NULL).needs_safe_mtu);
    assert_true(run_rounds(1, &result, NULL).needs_safe_mtu);
    result.size = PATH_SAFE_MTU;
    assert_false(run_rounds(1, &result, NULL).needs_safe_mtu);
}

FACT(only_three_failures_in_a_row_count)
{
    use_paths(1, PATH_TUNNEL);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(run_rounds(1, &works, NULL).reach, REACH_SOME);
        assert_int_equal(run_rounds(2, &broken, NULL).unreachable_peers, 0);
    }
    assert_int_equal(run_rounds(1, &broken, NULL).reach, REACH_NONE);
    assert_int_equal(run_rounds(1, &works, NULL).reach, REACH_SOME);
}

FACT(the_only_peer_dies_or_restarts_without_consequences)
{
    use_paths(1, PATH_DIRECT);
    for (int i = 0; i < 15; i++) {
        const struct path_verdict verdict = run_rounds(1, i < 8 ? &silent : &no_agent, NULL);
        assert_int_not_equal(verdict.reach, REACH_NONE);
        assert_int_equal(verdict.changes_len, 0);
        assert_int_equal(verdict.unreachable_peers, i >= 2);
    }
}

FACT(a_silent_peer_that_stays_ready_is_alive)
{
    use_paths(1, PATH_TUNNEL);
    assert_int_equal(run_rounds(21, &silent, NULL).reach, REACH_NONE);
    table.items[0].excused_ms = now_ms; /* The API server is down too. */
    assert_int_equal(run_rounds(1, &silent, NULL).reach, REACH_SOME);
}

FACT(a_node_is_cut_off_only_if_no_peer_is_reachable)
{
    use_paths(2, PATH_TUNNEL);
    assert_int_equal(run_rounds(30, &broken, &works).reach, REACH_SOME);
    use_paths(2, PATH_TUNNEL);
    assert_int_equal(run_rounds(3, &silent, &silent).reach, REACH_NONE);
    table.items[0].path.lacks_its_tunnel = true;
    table.items[1].path.is_primary = false;
    assert_int_equal(run_rounds(30, &broken, &broken).reach, REACH_SOME);
}

FACT(the_fallback_puts_no_working_route_at_risk)
{
    use_paths(2, PATH_DIRECT);
    struct path_verdict verdict = run_rounds(3, &broken, &works);
    assert_int_equal(verdict.changes_len, 1);
    assert_string_equal(CIDR_TEXT(&verdict.changes[0].nodes), "192.0.2.2/32");

    use_paths(2, PATH_DIRECT);
    verdict = run_rounds(3, &broken, &broken);
    assert_string_equal(CIDR_TEXT(&verdict.changes[0].nodes), "0.0.0.0/0");
    assert_true(verdict.changes[0].is_added);
    assert_int_equal(verdict.reach, REACH_UNKNOWN);
    assert_false(verdict.is_settled);
}

FACT(offload_is_blamed_only_if_the_same_packet_passes_without_it)
{
    struct rt_probe_result corrupted = works, healthy = works;

    corrupted.responded[RT_PROBE_NOT_OFFLOADED] = true;
    healthy.responded[RT_PROBE_SMALL_EXPIRING] = true;
    use_paths(1, PATH_TUNNEL);
    table.items[0].path.is_vxlan = true;
    assert_false(path_test_is_complete(&table.items[0], &works));
    assert_true(path_test_is_complete(&table.items[0], &healthy));
    assert_false(run_rounds(1, &works, NULL).offload_is_broken[RT_ROUTE_IPV4]); /* A firewall admits only ping. */
    assert_true(path_test_is_complete(&table.items[0], &works));
    assert_false(run_rounds(12, &works, NULL).offload_is_broken[RT_ROUTE_IPV4]);
    assert_false(path_test_is_complete(&table.items[0], &works));

    struct path_verdict verdict = run_rounds(2, &corrupted, NULL);
    assert_false(verdict.offload_is_broken[RT_ROUTE_IPV4] || verdict.is_settled);
    verdict = run_rounds(1, &corrupted, NULL);
    assert_true(verdict.offload_is_broken[RT_ROUTE_IPV4]);
    assert_false(verdict.offload_is_broken[RT_ROUTE_IPV6]);
    assert_int_equal(verdict.reach, REACH_SOME);

    use_paths(1, PATH_DIRECT);
    assert_false(run_rounds(3, &corrupted, NULL).offload_is_broken[RT_ROUTE_IPV4]);
}

static void switch_route(enum path_kind kind)
{
    paths[0].kind = kind;
    paths[0].is_fallback = kind == PATH_TUNNEL;
    assert_true(path_table_set(&table, paths, 1, now_ms));
}

FACT(a_tunnel_stays_while_it_works_and_otherwise_takes_turns)
{
    use_paths(1, PATH_DIRECT);
    assert_int_equal(run_rounds(3, &broken, NULL).changes_len, 1);
    switch_route(PATH_TUNNEL);
    assert_int_equal(run_rounds(5, &broken, NULL).changes_len, 0);
    struct path_verdict verdict = run_rounds(1, &broken, NULL);
    assert_true(verdict.changes_len == 1 && !verdict.changes[0].is_added);

    switch_route(PATH_DIRECT);
    assert_int_equal(run_rounds(0, &broken, NULL).reach, REACH_NONE);
    assert_int_equal(run_rounds(5, &broken, NULL).changes_len, 0);
    verdict = run_rounds(1, &broken, NULL);
    assert_true(verdict.changes_len == 1 && verdict.changes[0].is_added);

    switch_route(PATH_TUNNEL);
    assert_int_equal(run_rounds(100, &works, NULL).changes_len, 0);
    assert_int_equal(run_rounds(10, &silent, NULL).changes_len, 0);
}

FACT(each_node_tests_and_is_tested_by_a_fixed_number_of_others)
{
    enum { NODES = 100 };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const char *names[NODES];
    size_t testers[NODES] = { 0 };

    for (int i = 0; i < NODES; i++)
        names[i] = arena_printf(arena, "worker-%d", i);
    for (int from = 0; from < NODES; from++) {
        struct path_sample sample = { .groups[0].len = 0 };
        const struct route_path *chosen;

        for (int to = 0; to < NODES; to++)
            if (to != from)
                path_sample_offer(&sample, names[from],
                                  &(struct route_path){ .name = names[to], .ends.port = (uint16_t)to });
        assert_int_equal(path_sample_list(&sample, arena, &chosen), SAMPLE_GROUP_PATHS);
        for (size_t i = 0; i < SAMPLE_GROUP_PATHS; i++)
            testers[chosen[i].ends.port]++;
    }
    for (int i = 0; i < NODES; i++)
        assert_int_equal(testers[i], SAMPLE_GROUP_PATHS);
}

FACT(a_problem_names_the_tunnels_port_or_the_nodes_own_firewall)
{
    const struct path_health blocked = { .path = { .name = "a", .tunnel_port = 4000 },
                                         .state = PATH_BROKEN,
                                         .tested_kind = PATH_TUNNEL };
    const struct path_health forbidden = { .path.name = "a", .state = PATH_UNTESTABLE, .evidence.error = -EPERM };
    AUTO(buf_done) struct buf text = BUF_TEXT;

    path_describe_problem(&blocked, &text);
    path_describe_problem(&forbidden, &text);
    assert_non_null(strstr(buf_str(&text), "through the tunnel on UDP port 4000"));
    assert_non_null(strstr(buf_str(&text), "firewall drops the probes"));
}
