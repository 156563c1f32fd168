/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a container is derived: the table of container_private.h, row by row. */

#include "container_private.h"
#include "fact.h"

FACT(states_and_ends_are_derived)
{
    static const struct {
        const char *name;
        struct container c;
        enum rt_container_state state;
        const char *reason; /* NULL: it lives */
        int exit_code;
    } cases[] = {
        { "unfinished creation", GROUP(.record.id = "x"), RT_CONTAINER_NONE, NULL, 0 },
        { "created", GROUP(.record.made = true), RT_CONTAINER_CREATED, NULL, 0 },
        { "about to be started", GROUP(.record = { .made = true, .starting_wall_ns = 1 }), RT_CONTAINER_CREATED, NULL,
          0 },
        { "running", GROUP(.record = { .made = true, .started_wall_ns = 1 }), RT_CONTAINER_RUNNING, NULL, 0 },
        { "supervisor lost", GROUP(.record = { .made = true, .started_wall_ns = 1 }, .supervisor_lost = true),
          RT_CONTAINER_RUNNING, NULL, 0 },
        { "refused, start not asked for", GROUP(.record = { .made = true, .refused = "no" }), RT_CONTAINER_CREATED,
          NULL, 0 },
        { "refused", GROUP(.record = { .made = true, .refused = "no", .starting_wall_ns = 1 }), RT_CONTAINER_EXITED,
          "StartError", 128 },
        { "good end", GROUP(.record = { .made = true, .started_wall_ns = 1 }, .exited = true), RT_CONTAINER_EXITED,
          "Completed", 0 },
        { "bad end", GROUP(.record = { .made = true, .started_wall_ns = 1 }, .exited = true, .exit_code = 2),
          RT_CONTAINER_EXITED, "Error", 2 },
        { "out of memory",
          GROUP(.record = GROUP(.made = true, .started_wall_ns = 1), .exited = true, .exit_code = 137,
                .oom_killed = true),
          RT_CONTAINER_EXITED, "OOMKilled", 137 },
        { "a child was out of memory",
          GROUP(.record = GROUP(.made = true, .started_wall_ns = 1), .exited = true, .oom_killed = true),
          RT_CONTAINER_EXITED, "OOMKilled", 0 },
        { "ended unseen", GROUP(.record = { .made = true, .started_wall_ns = 1 }, .exited = true, .exit_unknown = true),
          RT_CONTAINER_EXITED, "ContainerStatusUnknown", 137 },
        { "killed before the start", GROUP(.record.made = true, .exited = true, .exit_code = 137), RT_CONTAINER_EXITED,
          "Error", 137 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct rt_container view = container_show(&cases[i].c);

        if (view.state != cases[i].state || !str_eq(view.reason, cases[i].reason) ||
            view.exit_code != cases[i].exit_code)
            fail_msg("%s: state %d, %s, exit code %d", cases[i].name, (int)view.state, str_or(view.reason, "-"),
                     view.exit_code);
    }
}

FACT(a_running_container_without_a_recorded_method_is_unsupervised)
{
    struct container c = { .record = { .made = true, .started_wall_ns = 1 } };

    assert_true(container_show(&c).unsupervised);
    c.record.method = "launcher";
    assert_false(container_show(&c).unsupervised);
}

FACT(the_user_and_the_stop_signal_are_reported_where_known)
{
    const int64_t groups[] = { 7, 9 };
    const struct rt_user user = { .uid = 5, .gid = 7, .groups = { groups, 2 } };
    const struct container c = { .record = { .made = true, .user = &user, .stop_signal = "SIGINT" } };
    const struct rt_container view = container_show(&c);
    assert_int_equal(view.user->uid, 5);
    assert_int_equal(view.user->gid, 7);
    assert_int_equal(view.user->groups.len, 2);
    assert_int_equal(view.user->groups.items[1], 9);
    assert_string_equal(view.stop_signal, "SIGINT");
}

FACT(an_end_is_never_before_its_start)
{
    const struct container c = { .record = { .made = true, .started_wall_ns = 100 },
                                 .exited = true,
                                 .finished_wall_ns = 99 };
    const struct rt_container view = container_show(&c);
    assert_int_equal(view.finished_wall_ns, 100);
}

FACT(a_container_that_ends_during_its_start_began_when_start_was_called)
{
    const struct container c = { .record = { .made = true, .starting_wall_ns = 100 },
                                 .exited = true,
                                 .finished_wall_ns = 101 };
    const struct rt_container view = container_show(&c);
    assert_int_equal(view.started_wall_ns, 100);
    assert_int_equal(view.finished_wall_ns, 101);
}

FACT(an_identity_is_sandbox_name_and_attempt)
{
    const struct container_record r = { .sandbox_id = "s", .name = "n", .attempt = 3 };
    AUTO(free) char *a = container_kind.identity(&r);
    assert_string_equal(a, "s/n#3");
}
