/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <sys/resource.h>

#include "base/err.h"
#include "fact.h"
#include "pod/rlimit_policy.h"

#define KEY "ulimits.noderesource.dev/container.web"

static struct rlimit_facts facts;
static struct rlimits defaults, maximums, decided;
static struct err err;

static void setup(void)
{
    facts = (struct rlimit_facts){ .may_raise = true, .nr_open = 1048576 };
    for (int i = 0; i < RLIMITS_COUNT; i++)
        facts.own_hard[i] = RLIMITS_UNLIMITED;
    facts.own_hard[RLIMIT_NOFILE] = 20000;
    facts.own_hard[RLIMIT_MEMLOCK] = 8192;
    defaults = maximums = (struct rlimits){ 0 };
}

static void teardown(void)
{
}
EACH_FACT(setup, teardown);

static int decide(const char *key, const char *text)
{
    const struct json_pair pair = { key, text };
    struct rlimit_policy policy;

    err_clear(&err);
    if (rlimit_policy_init(&policy, &defaults, &maximums, &facts, &err) < 0)
        return err.code;
    return rlimit_policy_decide(&policy, &(struct json_map){ &pair, 1 }, "web", &decided, &err);
}

static void assert_limit(int resource, uint64_t soft, uint64_t hard)
{
    assert_true(decided.of[resource].set);
    assert_int_equal(decided.of[resource].soft, soft);
    assert_int_equal(decided.of[resource].hard, hard);
}

FACT(nothing_is_set_without_a_setting_or_an_annotation_of_the_container)
{
    assert_int_equal(decide(KEY "2", "[{type: core, soft: 0, hard: 0}]"), 0);
    for (int i = 0; i < RLIMITS_COUNT; i++)
        assert_false(decided.of[i].set);
}

FACT(an_annotation_replaces_only_the_defaults_that_it_names)
{
    assert_int_equal(rlimits_add_text(&defaults, "core", "0", &err), 0);
    assert_int_equal(rlimits_add_text(&defaults, "RLIMIT_NOFILE", "2048:unlimited", &err), 0);
    assert_int_equal(decide(KEY, ""), 0);
    assert_limit(RLIMIT_NOFILE, 2048, 1048576);
    assert_int_equal(
        decide(
            KEY,
            "- type: RLIMIT_NOFILE\n  soft: 65536\n  hard: 70000\n- {type: Stack, soft: -1, hard: 18446744073709551615}"),
        0);
    assert_limit(RLIMIT_NOFILE, 65536, 70000);
    assert_limit(RLIMIT_STACK, RLIMITS_UNLIMITED, RLIMITS_UNLIMITED);
    assert_limit(RLIMIT_CORE, 0, 0);
}

FACT(the_older_annotation_of_the_plugin_works_too)
{
    assert_int_equal(
        decide("ulimits.nri.containerd.io/container.web", "[{\"type\": \"nproc\", \"soft\": 5, \"hard\": 6}]"), 0);
    assert_limit(RLIMIT_NPROC, 5, 6);
}

FACT(a_hard_limit_is_bounded_by_the_maximum_or_else_by_the_default)
{
    assert_int_equal(decide(KEY, "[{type: nofile, soft: 524288, hard: 524288}]"), 0);
    assert_int_equal(decide(KEY, "[{type: nofile, soft: 1, hard: 524289}]"), -EPERM);
    assert_int_equal(decide(KEY, "[{type: memlock, soft: 1, hard: unlimited}]"), -EPERM);
    assert_string_equal(
        err.msg,
        "annotation " KEY
        ": RLIMIT_MEMLOCK: the hard limit unlimited is above this node's maximum of 8192 (setting runtime.maxRlimits)");
    assert_int_equal(rlimits_add_text(&maximums, "memlock", "unlimited", &err), 0);
    assert_int_equal(decide(KEY, "[{type: memlock, soft: 1, hard: unlimited}]"), 0);
    assert_int_equal(rlimits_add_text(&defaults, "core", "0", &err), 0);
    assert_int_equal(decide(KEY, "[{type: core, soft: 0, hard: 1}]"), -EPERM);
}

FACT(a_limit_that_the_agent_cannot_grant_is_an_error)
{
    assert_int_equal(rlimits_add_text(&maximums, "nofile", "9999999", &err), 0);
    assert_int_equal(decide(KEY, "[{type: nofile, soft: 1, hard: 1048577}]"), -ERANGE);
    facts.may_raise = false;
    assert_int_equal(decide(KEY, "[{type: nofile, soft: 1, hard: 20001}]"), -EPERM);
    assert_non_null(strstr(err.msg, "lacks CAP_SYS_RESOURCE"));
    err_clear(&err);
    assert_int_equal(rlimits_add_text(&defaults, "memlock", "unlimited", &err), 0);
    assert_int_equal(decide(KEY, ""), -EPERM);
    assert_non_null(strstr(err.msg, "runtime.rlimits: RLIMIT_MEMLOCK"));
}

FACT(a_malformed_annotation_is_refused_with_its_reason)
{
    static const char *const cases[][2] = {
        { "nofile=5", "expected a list" },
        { "[{type: nofile", "line:" },
        { "[5]", "has no \"type\"" },
        { "[{type: files, soft: 1, hard: 1}]", "unknown limit \"files\"" },
        { "[{type: nofile, soft: 1}]", "RLIMIT_NOFILE: \"hard\" is missing" },
        { "[{type: nofile, soft: 1, hard: 2, Hard: 3}]", "RLIMIT_NOFILE: unknown key \"Hard\"" },
        { "[{type: nofile, soft: 64k, hard: 2}]", "RLIMIT_NOFILE: soft: expected a whole number" },
        { "[{type: nofile, soft: -2, hard: 2}]", "RLIMIT_NOFILE: soft: expected a whole number" },
        { "[{type: nofile, soft: 3, hard: 2}]", "RLIMIT_NOFILE: the soft limit 3 is above the hard limit 2" },
        { "[{type: cpu, soft: 1, hard: 1}, {type: CPU, soft: 1, hard: 1}]", "RLIMIT_CPU is given twice" },
        { "[]\n---\n[{type: cpu, soft: 1, hard: 1}]", "expected one YAML document" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (decide(KEY, cases[i][0]) >= 0 || !strstr(err.msg, "annotation " KEY ": ") || !strstr(err.msg, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], err.msg);
}
