/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/quarantine.h"

#include "fixture.h"

#define RUNNING                                                                                                  \
    "{'status':{'phase':'Running','conditions':[{'type':'Ready','status':'True'},{'type':'x','status':'True'}]," \
    "'initContainerStatuses':[{'name':'i','state':{'terminated':{'exitCode':0}}}],"                              \
    "'containerStatuses':[{'name':'a','ready':true,'state':{'running':{}}}]}}"

FACT(two_crashes_quarantine_a_pod_and_two_more_prevent_its_removal)
{
    static const enum quarantine levels[] = { QUARANTINE_NONE,           QUARANTINE_NONE,
                                              QUARANTINE_UNTIL_DELETION, QUARANTINE_UNTIL_DELETION,
                                              QUARANTINE_PERMANENT,      QUARANTINE_PERMANENT,
                                              QUARANTINE_PERMANENT };

    for (size_t crashes = 0; crashes < ARRAY_LEN(levels); crashes++)
        assert_int_equal(quarantine_of((struct crash_counts){ .faults = crashes }), levels[crashes]);
}

FACT(a_block_counts_like_two_crashes)
{
    assert_int_equal(quarantine_of((struct crash_counts){ .blocks = 1 }), QUARANTINE_UNTIL_DELETION);
    assert_int_equal(quarantine_of((struct crash_counts){ .blocks = 2 }), QUARANTINE_PERMANENT);
    assert_int_equal(quarantine_of((struct crash_counts){ .faults = 2, .blocks = 1 }), QUARANTINE_PERMANENT);
}

FACT(the_status_changes_only_where_the_quarantine_makes_it_untrue)
{
    AUTO(k8s_object_unref) struct k8s_object *running = fixture_pod(RUNNING);
    AUTO(k8s_object_unref) struct k8s_object *finished = fixture_pod("{'status':{'phase':'Succeeded'}}");
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct now now = fixture_now(0);
    const struct k8s_pod_status *s = quarantine_status(POD(running), REASON_QUARANTINED, false, &now, arena);

    assert_string_equal(s->phase, "Running");
    assert_string_equal(s->reason, "Quarantined");
    assert_string_equal(fixture_condition(s, "Ready")->status, "False");
    assert_string_equal(fixture_condition(s, "x")->status, "True");
    assert_non_null(s->container_statuses.items[0].state.running);

    s = quarantine_status(POD(running), REASON_QUARANTINED, true, &now, arena);
    assert_string_equal(s->phase, "Failed");
    assert_int_equal(s->init_container_statuses.items[0].state.terminated->exit_code, 0);
    assert_int_equal(s->container_statuses.items[0].state.terminated->exit_code, 137);
    assert_false(s->container_statuses.items[0].ready);

    s = quarantine_status(POD(finished), REASON_QUARANTINED, true, &now, arena);
    assert_string_equal(s->phase, "Succeeded");
    assert_null(s->reason);
}
