/* SPDX-License-Identifier: Apache-2.0 */
/* sim_skew.c - pods on an API server that drops or rewrites their status, or that sends unknown fields. */
#include "base/clock.h"
#include "decide/status.h"
#include "k8s/writer.h"
#include "story.h"

enum { SECOND_MS = 1000, MINUTE_MS = 60000 };

EACH_FACT(story_setup, story_teardown);

static size_t writes_during(const char *uid, int64_t ms)
{
    const size_t before = world_pod(&world, uid)->reports;

    sim_run_for(world.loop, ms);
    return world_pod(&world, uid)->reports - before;
}

/* Returns the status's conditions as a list that can be changed, and that has room for one more. */
static struct k8s_pod_condition *own_conditions(struct k8s_pod_status *s, struct arena *arena)
{
    struct k8s_pod_condition *items = arena_alloc(arena, (s->conditions.len + 1) * sizeof(*items));

    for (size_t i = 0; i < s->conditions.len; i++)
        items[i] = s->conditions.items[i];
    s->conditions.items = items;
    return items;
}

static struct k8s_pod_condition *condition(struct k8s_pod_status *s, const char *type, struct arena *arena)
{
    struct k8s_pod_condition *items = own_conditions(s, arena);

    for (size_t i = 0; i < s->conditions.len; i++)
        if (str_eq(items[i].type, type))
            return &items[i];
    items[s->conditions.len] = (struct k8s_pod_condition){ .type = type, .status = "True" };
    return &items[s->conditions.len++];
}

static void drop_new_fields(struct k8s_pod_status *s, struct arena *arena)
{
    struct k8s_pod_condition *items = own_conditions(s, arena);

    s->observed_generation = 0;
    s->resources = NULL;
    for (size_t i = 0; i < s->conditions.len; i++)
        items[i].observed_generation = 0;
}

static void drop_everything(struct k8s_pod_status *s, struct arena *arena)
{
    (void)arena;
    *s = (struct k8s_pod_status){ .phase = "Pending" };
}

static void hold_back_ready(struct k8s_pod_status *s, struct arena *arena)
{
    condition(s, "Ready", arena)->status = "False";
}

static void postpone_ready(struct k8s_pod_status *s, struct arena *arena)
{
    struct k8s_time *time = &condition(s, "Ready", arena)->last_transition_time;

    *time = k8s_time_at((time->has ? time->unix_ns : clock_wall_ns()) + 60 * NS_PER_S);
}

static void hold_back_and_postpone(struct k8s_pod_status *s, struct arena *arena)
{
    hold_back_ready(s, arena);
    postpone_ready(s, arena);
}

static void hold_back_and_count(struct k8s_pod_status *s, struct arena *arena)
{
    static unsigned writes;

    hold_back_ready(s, arena);
    condition(s, "example.com/seen", arena)->message = arena_printf(arena, "%u", ++writes);
}

FACT(a_status_settles_whatever_the_server_stores)
{
    void (*const mutations[])(struct k8s_pod_status *, struct arena *) = {
        drop_new_fields, drop_everything, hold_back_ready, postpone_ready, hold_back_and_postpone, hold_back_and_count,
    };

    for (size_t i = 0; i < 5 * ARRAY_LEN(mutations); i++) {
        world.mutate_status = mutations[i % ARRAY_LEN(mutations)];
        const char *uid = story_pod("web", "server:1", "Always");
        const size_t at_start = writes_during(uid, MINUTE_MS), later = writes_during(uid, 10LL * MINUTE_MS);
        if (at_start < 1 || at_start > 2 || later)
            fail_msg("mutation %zu: %zu writes at the start and %zu later", i % ARRAY_LEN(mutations), at_start, later);
    }
}

static bool is_ready(const char *uid)
{
    const struct k8s_pod_condition ready = { .type = "Ready", .status = "True" };

    return pod_status_agrees(&(struct k8s_pod_status){ .phase = "Running", .conditions = { &ready, 1 } },
                             world_status(&world, uid));
}

FACT(a_controller_that_undoes_each_write_is_corrected_every_ten_seconds)
{
    const char *uid = story_pod("web", "server:1", "Always");
    size_t writes = 0;

    sim_run_for(world.loop, 5LL * SECOND_MS);
    for (int ms = 0; ms < MINUTE_MS; ms += 10) {
        if (is_ready(uid))
            world_set_condition(&world, uid, "Ready", "False");
        writes += writes_during(uid, 10);
    }
    assert_in_range(writes, 6, K8S_WRITER_REPEAT_BURST + 6);
    sim_run_for(world.loop, 11LL * SECOND_MS);
    assert_true(is_ready(uid));
}

FACT(a_status_that_changes_constantly_is_written_at_a_limited_rate)
{
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'containers':[{'name':'c','image':"
                                           "'server:1'}],'readinessGates':[{'conditionType':'gate'}]}}");
    size_t writes = 0;

    sim_run_for(world.loop, 5LL * SECOND_MS);
    for (int i = 0; i < 1000; i++) {
        world_set_condition(&world, uid, "gate", i % 2 ? "True" : "False");
        writes += writes_during(uid, 10);
    }
    assert_in_range(writes, 10, K8S_WRITER_BURST + 10 * SECOND_MS / K8S_WRITER_INTERVAL_MS);
    sim_run_for(world.loop, 2LL * SECOND_MS);
    assert_true(is_ready(uid));
}

FACT(the_deletion_of_a_pod_that_stops_at_once_takes_one_status_write)
{
    for (int i = 0; i < 20; i++) {
        const char *uid = story_pod("web", "server:1", "Always");
        sim_run_for(world.loop, 5LL * SECOND_MS);
        world_delete(&world, uid, 30);
        assert_int_equal(writes_during(uid, MINUTE_MS), 1);
        assert_string_equal(world_phase(&world, uid), "gone");
    }
}

FACT(a_terminal_phase_arrives_ten_seconds_after_a_long_outage)
{
    for (int i = 0; i < 4; i++) {
        const char *uid = story_pod("job", "job:1", "Never");
        sim_run_for(world.loop, 300);
        world.api_down = true;
        sim_run_for(world.loop, 5LL * MINUTE_MS + 15LL * SECOND_MS * i);
        assert_string_not_equal(world_phase(&world, uid), "Succeeded");
        world.api_down = false;
        sim_run_for(world.loop, 11LL * SECOND_MS);
        assert_string_equal(world_phase(&world, uid), "Succeeded");
    }
}

FACT(a_pod_with_unknown_fields_runs_and_gets_one_warning)
{
    const char *uid = world_create(&world, "{'metadata':{'name':'web'},'spec':{'newPolicy':'Default','containers':"
                                           "[{'name':'c','image':'server:1','newLimit':{'a':1}}]}}");

    (void)story_pod("ordinary", "server:1", "Always");
    sim_run_for(world.loop, 5LL * SECOND_MS);
    assert_true(is_ready(uid));
    world_set_image(&world, uid, "c", "remote:1");
    sim_run_for(world.loop, MINUTE_MS);
    world_kill_agent(&world);
    world_start_agent(&world);
    sim_run_for(world.loop, MINUTE_MS);
    assert_int_equal(world_count_events(&world, "UnknownField"), 1);
    assert_true(world_saw_event(&world, "ignores them: spec.newPolicy, spec.containers[0].newLimit"));
}
