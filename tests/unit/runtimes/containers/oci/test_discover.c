/* SPDX-License-Identifier: Apache-2.0 */
#include "backend.h"
#include "fact.h"

FACT(versions_are_read)
{
    static const struct {
        const char *text, *version;
    } cases[] = {
        { "crun version 1.8.1\ncommit: f8a096be\nrundir: /run/crun\n", "1.8.1" },
        { "runc version 1.1.5+ds1\ncommit: x\n", "1.1.5+ds1" },
        { "conmon version 2.1.6\n", "2.1.6" },
        { "something else", "" },
        { "", "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *version = discover_version(cases[i].text);

        assert_string_equal(version, cases[i].version);
    }
}

FACT(newer_runtimes_weigh_by_a_curve)
{
    static const struct {
        const char *name, *version;
        bool curved;
    } cases[] = {
        { "crun", "1.8.1", false },     { "crun", "1.22", false },    { "crun", "1.23", true },
        { "crun", "1.23.1", true },     { "crun", "2.0", true },      { "runc", "1.1.5+ds1", false },
        { "runc", "1.3.1", false },     { "runc", "1.3.2", true },    { "runc", "1.3.2+ds1", true },
        { "runc", "1.4.0-rc.1", true }, { "runc", "UNKNOWN", false }, { "youki", "9.9", false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if ((discover_weights(cases[i].name, cases[i].version) == RT_CGROUP_WEIGHTS_CURVED) != cases[i].curved)
            fail_msg("%s %s", cases[i].name, cases[i].version);
}

FACT(an_older_crun_gives_null_away)
{
    assert_true(discover_gives_null_away("crun", "1.8.1"));
    assert_true(discover_gives_null_away("crun", "1.23.1"));
    assert_true(discover_gives_null_away("crun", "UNKNOWN"));
    assert_false(discover_gives_null_away("crun", "1.24"));
    assert_false(discover_gives_null_away("runc", "1.1.5"));
}

FACT(only_a_new_enough_crun_takes_a_program)
{
    assert_true(discover_takes_program("crun", "1.8.1"));
    assert_true(discover_takes_program("crun", "0.17"));
    assert_true(discover_takes_program("crun", "1.21"));
    assert_false(discover_takes_program("crun", "0.16"));
    assert_false(discover_takes_program("crun", ""));
    assert_false(discover_takes_program("crun", "UNKNOWN"));
    assert_false(discover_takes_program("runc", "1.1.5"));
}

FACT(only_an_old_runc_is_told_about_users)
{
    assert_true(discover_wants_id_mappings("runc", "1.1.5"));
    assert_false(discover_wants_id_mappings("runc", "1.2.0"));
    assert_false(discover_wants_id_mappings("crun", "1.8.1"));
}
