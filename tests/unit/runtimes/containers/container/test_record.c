/* SPDX-License-Identifier: Apache-2.0 */
#include "base/file.h"
#include "base/state_file.h"
#include "container_private.h"
#include "fact.h"

FACT(a_record_is_read_as_it_was_written)
{
    const struct json_pair labels[] = { { "a", "1" }, { "b", "\"2\"" } };
    const int64_t groups[] = { 7, 2000 };
    const struct rt_user user = { .uid = 5, .gid = 7, .groups = { groups, 2 } };
    struct container_record r = {
        .version = container_kind.record_version,
        .id = "x",
        .sandbox_id = "s",
        .name = "n",
        .attempt = 4,
        .made = true,
        .labels = { labels, 2 },
        .pid = 17,
        .pid_start_ticks = UINT64_MAX,
        .refused = "no\nsuch",
        .started_wall_ns = 1790000000123456789,
        .user = &user,
        .stop_signal = "SIGINT",
    };
    struct container_record back;
    struct arena *a = arena_new(1 << 16);
    struct err err = ERR_INIT;
    assert_int_equal(rt_record_write(&container_kind, fact_folder(), &r, &err), 0);
    assert_int_equal(rt_record_read(&container_kind, fact_folder(), "x", false, a, &back, &err), 0);
    assert_string_equal(back.id, "x");
    assert_int_equal(back.attempt, 4);
    assert_true(back.made);
    assert_int_equal(back.pid, 17);
    assert_true(back.pid_start_ticks == UINT64_MAX);
    assert_int_equal(back.started_wall_ns, r.started_wall_ns);
    assert_string_equal(back.refused, "no\nsuch");
    assert_string_equal(json_map_get(&back.labels, "b"), "\"2\"");
    assert_int_equal(back.user->uid, 5);
    assert_int_equal(back.user->gid, 7);
    assert_int_equal(back.user->groups.len, 2);
    assert_int_equal(back.user->groups.items[1], 2000);
    arena_unref(a);
}

FACT(a_record_of_before_is_read)
{
    static const char text[] =
        "{\"version\":1,\"id\":\"x\",\"sandboxID\":\"s\",\"name\":\"n\",\"stopSignal\":\"SIGTERM\"}";
    const char *path = fact_path("record.json");
    AUTO(arena_unref) struct arena *a = arena_new(1 << 16);
    struct container_record back;
    assert_int_equal(file_write_atomic(-100, path, text, strlen(text), 0600, 0, NULL), 0);
    assert_int_equal(rt_record_read(&container_kind, fact_folder(), "x", false, a, &back, NULL), 0);
    assert_null(back.user);
}

FACT(a_newer_record_is_refused_and_a_damaged_one_is_set_aside)
{
    static const struct {
        const char *text;
        int code;
    } cases[] = {
        { "{\"version\":9,\"id\":\"x\",\"sandboxID\":\"s\",\"name\":\"n\"}", -ENOTSUP },
        { "{\"version\":1}", STATE_FILE_DAMAGED },
        { "{", STATE_FILE_DAMAGED },
        { "", STATE_FILE_DAMAGED },
        { "{\"version\":1,\"id\":7,\"sandboxID\":\"s\",\"name\":\"n\"}", STATE_FILE_DAMAGED },
    };
    const char *path = fact_path("record.json");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct arena *a = arena_new(1 << 16);
        struct container_record back;
        struct err err = ERR_INIT;
        int r;

        assert_int_equal(file_write_atomic(-100, path, cases[i].text, strlen(cases[i].text), 0600, 0, NULL), 0);
        r = rt_record_read(&container_kind, fact_folder(), "x", false, a, &back, &err);
        if (r != cases[i].code)
            fail_msg("%s: %d %s", cases[i].text, r, err.msg);
        assert_true(r > 0 ? !path_exists(path) : strstr(err.msg, path) != NULL);
        arena_unref(a);
    }
}

FACT(a_missing_record_has_a_result_of_its_own)
{
    struct arena *a = arena_new(1 << 16);
    struct container_record back;
    assert_int_equal(rt_record_read(&container_kind, "/tmp/oarsman-nothing-here", "x", false, a, &back, NULL),
                     STATE_FILE_ABSENT);
    arena_unref(a);
}
