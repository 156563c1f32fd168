/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/reasons.h"

#include "fixture.h"

FACT(every_reason_has_a_name_and_a_format)
{
    for (int w = 0; w < REASON_NR; w++) {
        bool bare = w == REASON_REJECTED; /* a frame around another reason's message */
        if (str_empty(reason_name((enum pod_reason)w)) != bare || !reason_info((enum pod_reason)w)->format)
            fail_msg("reason %d", w);
    }
}

FACT(messages_are_put_together)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4096);
    assert_string_equal(
        reason_message(REASON_PULLED, arena, "busybox", "1.2s", "1.3s", 42ull),
        "Successfully pulled image \"busybox\" in 1.2s (1.3s including waiting). Image size: 42 bytes.");
    assert_string_equal(reason_message(REASON_OUT_OF, arena, "cpu", 3ll, 2ll, 4ll),
                        "Node didn't have enough resource: cpu, requested: 3, used: 2, capacity: 4");
    assert_string_equal(reason_message(REASON_CREATED, arena), "Container created");
}

FACT(a_full_arena_gives_no_message)
{
    AUTO(arena_unref) struct arena *arena = arena_new(8);
    assert_null(reason_message(REASON_KILLING, arena, "a-container-with-a-long-name"));
}
