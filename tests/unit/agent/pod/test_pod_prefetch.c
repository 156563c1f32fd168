/* SPDX-License-Identifier: Apache-2.0 */
/* test_pod_prefetch.c - the pulls that precede a container's turn. */
#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "decide/prefetch.h"
#include "fixture.h"

EACH_FACT(scene_setup, scene_done);

#define INIT_AND(containers) "{'spec':{'initContainers':[{'name':'i','image':'init'}],'containers':[" containers "]}}"
#define A_AND_B              "{'name':'a','image':'one'},{'name':'b','image':'two'}"

static void expect_plan(const char *state, int64_t now_ms, const char *plan)
{
    scene_see(state, now_ms);
    assert_string_equal(scene_plan(now_ms), plan);
}

static void end_prefetch(enum pod_act act, const char *image, int code, const char *image_id, int64_t now_ms)
{
    scene_end((struct pod_result){ .act = act, .image = image, .code = code, .image_id = image_id, .image_bytes = 7 },
              now_ms);
}

/* Returns the messages of the events of a check or a pull that ends with the container's image present. */
static const char *events_of(enum pod_act act, const char *container, int64_t now_ms)
{
    const struct pod_result result = { .act = act, .container = container, .image_id = "sha256:1" };
    const struct now now = fixture_now(now_ms);
    struct pod_events events = { .arena = scene.arena };
    const char *text = "";

    record_action_result(scene.record, scene.pod, &result, &fixture_policy, &now, &events);
    for (size_t i = 0; i < events.len; i++)
        text = arena_printf(scene.arena, "%s%s; ", text, events.items[i].message);
    pod_events_done(&events);
    return text;
}

FACT(images_are_pulled_in_order_while_an_init_container_runs)
{
    int64_t wake_ms = 0;

    scene_use(INIT_AND(A_AND_B));
    scene_see("s0 i=run", 0);
    assert_string_equal(fixture_plan(scene.pod, scene.record, &scene.seen, 0, &wake_ms), "");
    assert_int_equal(wake_ms, 50);

    expect_plan("s0 i=run", 50, "prefetch.check one, prefetch.check two");
    scene_begin(50);
    expect_plan("s0 i=run", 50, "");
    end_prefetch(ACT_PREFETCH_CHECK, "one", 0, "sha256:1", 51);
    end_prefetch(ACT_PREFETCH_CHECK, "two", 0, NULL, 51);
    expect_plan("s0 i=run", 51, "prefetch.pull two");
}

FACT(images_are_pulled_while_a_volume_waits_but_not_before_the_secrets_are_known)
{
    scene_use("{'spec':{'containers':[" A_AND_B "]}}");
    scene_see("s0 -volumes -objects", 100);
    assert_null(strstr(scene_plan(100), "prefetch"));
    scene_see("s0 -volumes", 100);
    assert_non_null(strstr(scene_plan(100), "prefetch.check one, prefetch.check two"));
}

FACT(a_container_whose_turn_has_come_gets_no_prefetch)
{
    scene_use("{'spec':{'containers':[" A_AND_B "]}}");
    expect_plan("s0", 100, "image.check a, image.check b");
    scene_begin(100);
    expect_plan("s0", 100, "");
}

FACT(an_image_is_prefetched_once_and_not_against_its_policy)
{
    scene_use(INIT_AND("{'name':'a','image':'init'},{'name':'b','image':'one','imagePullPolicy':'Never'},"
                       "{'name':'c','image':'two'},{'name':'d','image':'two'}"));
    expect_plan("s0 i=run", 100, "prefetch.check two");
}

FACT(at_most_four_prefetches_of_a_pod_run_at_once)
{
    scene_use(INIT_AND(A_AND_B ",{'name':'c','image':'3'},{'name':'d','image':'4'},{'name':'e','image':'5'}"));
    expect_plan("s0 i=run", 100, "prefetch.check one, prefetch.check two, prefetch.check 3, prefetch.check 4");
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_CHECK, "two", 0, "sha256:1", 101);
    expect_plan("s0 i=run", 101, "prefetch.check 5");
}

FACT(prefetches_leave_one_of_the_pods_pulls_for_the_container_whose_turn_it_is)
{
    static const struct {
        size_t node_pulls, prefetches;
    } cases[] = { { 1, 1 }, { 4, 1 }, { 5, 2 }, { 8, 3 }, { 100, 4 } };
    const struct now now = fixture_now(100);
    struct pod_policy policy = fixture_policy;

    scene_use(INIT_AND(A_AND_B ",{'name':'c','image':'3'},{'name':'d','image':'4'},{'name':'e','image':'5'}"));
    scene_see("s0 i=run", 100);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(pod_plan_done) struct pod_plan plan = { .actions = NULL };

        policy.parallel_pulls_max = cases[i].node_pulls;
        pod_plan(scene.pod, scene.record, &scene.seen, &policy, &now, &plan);
        assert_int_equal(plan.len, cases[i].prefetches);
    }
}

FACT(a_failed_prefetch_is_not_repeated_and_delays_no_pull)
{
    scene_use(INIT_AND("{'name':'a','image':'one'}"));
    scene_see("s0 i=run", 100);
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_CHECK, "one", 0, NULL, 100);
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_PULL, "one", -ENOENT, NULL, 200);

    expect_plan("s0 i=run", 60000, "");
    assert_null(strstr(scene_status(60000), "Pull"));
    expect_plan("s0 i=exit:0", 60000, "image.check a");
}

FACT(the_first_container_that_uses_a_prefetched_image_reports_the_pull)
{
    scene_use(INIT_AND("{'name':'a','image':'one'},{'name':'b','image':'one'}"));
    scene_see("s0 i=run", 100);
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_CHECK, "one", 0, NULL, 100);
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_PULL, "one", 0, "sha256:1", 2100);

    expect_plan("s0 i=exit:0", 5000, "image.check a, image.check b");
    scene_begin(5000);
    assert_non_null(strstr(events_of(ACT_IMAGE_CHECK, "a", 5000),
                           "Pulling image \"one\"; Successfully pulled image \"one\" in 2s"));
    assert_non_null(strstr(events_of(ACT_IMAGE_CHECK, "b", 5000), "already present"));
}

FACT(a_pull_that_joins_a_prefetch_reports_the_time_of_both)
{
    scene_use(INIT_AND("{'name':'a','image':'one'}"));
    scene_see("s0 i=run", 100);
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_CHECK, "one", 0, NULL, 100);
    scene_begin(100);

    scene_see("s0 i=exit:0", 5000);
    scene_begin(5000);
    scene_end((struct pod_result){ .act = ACT_IMAGE_CHECK, .container = "a" }, 5000);
    expect_plan("s0 i=exit:0", 5000, "image.pull a");
    scene_begin(5000);
    assert_non_null(strstr(events_of(ACT_IMAGE_PULL, "a", 6100), "Successfully pulled image \"one\" in 6s"));
}

FACT(the_policy_always_pulls_again_at_the_containers_turn)
{
    scene_use(INIT_AND("{'name':'a','image':'one','imagePullPolicy':'Always'}"));
    scene_see("s0 i=run", 100);
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_CHECK, "one", 0, NULL, 100);
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_PULL, "one", 0, "sha256:1", 200);

    expect_plan("s0 i=exit:0", 300, "image.check a");
    scene_begin(300);
    assert_string_equal(events_of(ACT_IMAGE_CHECK, "a", 300), "");
    expect_plan("s0 i=exit:0", 300, "image.pull a");
}

FACT(a_prefetch_is_needless_once_its_container_has_pulled_the_image_itself)
{
    scene_use(INIT_AND("{'name':'a','image':'one','imagePullPolicy':'Always'}"));
    scene_see("s0 i=run", 100);
    scene_begin(100);
    end_prefetch(ACT_PREFETCH_CHECK, "one", 0, NULL, 100);
    scene_begin(100);
    assert_true(prefetch_is_needed(scene.pod, scene.record, "one"));
    assert_false(prefetch_is_needed(scene.pod, scene.record, "replaced"));

    scene_see("s0 i=exit:0", 300);
    scene_begin(300);
    (void)events_of(ACT_IMAGE_CHECK, "a", 300);
    expect_plan("s0 i=exit:0", 300, "image.pull a");
    scene_begin(300);
    assert_true(prefetch_is_needed(scene.pod, scene.record, "one")); /* The two pulls may share layers. */
    (void)events_of(ACT_IMAGE_PULL, "a", 400);
    assert_false(prefetch_is_needed(scene.pod, scene.record, "one"));
    scene_see("s0 i=exit:0 a=run", 500);
    assert_false(prefetch_is_needed(scene.pod, scene.record, "one"));
}

FACT(changes_of_an_image_cause_a_limited_number_of_prefetches)
{
    const struct now now = fixture_now(100);

    scene_use(INIT_AND("{'name':'a','image':'one'}"));
    for (int i = 0; i < 64; i++) {
        const char *image = arena_printf(scene.arena, "former-%d", i);
        const struct pod_action check = { .act = ACT_PREFETCH_CHECK, .image = { .image = image } };

        expect_plan("s0 i=run", 100, "prefetch.check one");
        prefetch_record_start(scene.record, &check, &now);
        end_prefetch(ACT_PREFETCH_CHECK, image, 0, "sha256:1", 100);
    }
    expect_plan("s0 i=run", 100, "");
}

FACT(a_cancelled_prefetch_is_no_longer_in_flight)
{
    scene_use(INIT_AND("{'name':'a','image':'one'}"));
    scene_see("s0 i=run", 100);
    scene_begin(100);
    assert_true(prefetch_any_in_flight(scene.record));
    end_prefetch(ACT_PREFETCH_CHECK, "one", -ECANCELED, NULL, 100);
    assert_false(prefetch_any_in_flight(scene.record));
}
