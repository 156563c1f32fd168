/* SPDX-License-Identifier: Apache-2.0 */
/* When NetworkPolicy rules are committed, when a pod starts, and what the Node reports. */
#include "gate.h"

#include "base/mem.h"
#include "fact.h"

#define POLICIES(...) .sources[WATCH_POLICIES] = { __VA_ARGS__ }
#define PEERS(...)    .sources[WATCH_PEER_PODS] = { __VA_ARGS__ }
#define AWAITED       .data = DATA_AWAITED
#define FAILED        .failed_boot_ns = 10
#define FORBIDDEN     FAILED, .is_forbidden = true
#define REVOKED       FORBIDDEN, .stays_forbidden = true
#define SOME          .has_policies = true
#define LISTED        POLICIES(.data = DATA_LISTED), SOME
#define VIRTUAL       .is_virtual_node = true, .sources[WATCH_NAMESPACES].data = DATA_LISTED
#define INHERITED     .kernel.is_inherited = true

FACT(commits_starts_and_the_condition_follow_what_is_known)
{
    static const struct {
        const char *name;
        struct policy_state state;
        const char *allowed; /* c: a commit; o: the start of an old or static pod; n: that of a new pod */
        const char *reason;
    } cases[] = {
        { "first list", { POLICIES(AWAITED) }, "---", NULL },
        { "listed", { LISTED }, "con", "Enforced" },
        { "offline", { POLICIES(AWAITED, FAILED) }, "---", NULL },
        { "lost snapshot", { POLICIES(AWAITED), .had_policies = true }, "---", NULL },
        { "outdated snapshot", { POLICIES(.data = DATA_SNAPSHOT), .had_policies = true }, "---", NULL },
        { "offline reboot", { POLICIES(.data = DATA_SNAPSHOT), SOME }, "co-", "Enforced" },
        { "offline restart", { POLICIES(.data = DATA_OLD_SNAPSHOT), SOME, INHERITED }, "---", "Enforced" },
        { "flushed after it", { POLICIES(.data = DATA_OLD_SNAPSHOT), SOME }, "co-", "Enforced" },
        { "outage", { POLICIES(.data = DATA_LISTED, FAILED), SOME }, "co-", "Enforced" },
        { "outage without policies", { POLICIES(.data = DATA_LISTED, FAILED) }, "co-", "Enforced" },
        { "never permitted", { POLICIES(AWAITED, FORBIDDEN) }, "---", "Forbidden" },
        { "server starting", { POLICIES(.data = DATA_LISTED, FORBIDDEN), SOME }, "c--", "Enforced" },
        { "permission lost", { POLICIES(.data = DATA_LISTED, REVOKED), SOME }, "c--", "Forbidden" },
        { "brief 403", { POLICIES(AWAITED, FORBIDDEN), INHERITED }, "---", NULL },
        { "restart without permission",
          { POLICIES(.data = DATA_OLD_SNAPSHOT, REVOKED), SOME, INHERITED },
          "---",
          "Forbidden" },
        { "reboot without permission", { POLICIES(.data = DATA_SNAPSHOT, REVOKED), SOME }, "c--", "Forbidden" },
        { "nor a snapshot", { POLICIES(AWAITED, REVOKED), .had_policies = true }, "---", "Forbidden" },
        { "marker deleted", { POLICIES(AWAITED, REVOKED), INHERITED }, "---", "Forbidden" },
        { "disabled", { POLICIES(.data = DATA_LISTED), .is_disabled = true }, "con", "Disabled" },
        { "peers awaited", { LISTED, PEERS(AWAITED) }, "con", "Enforced" },
        { "peers forbidden", { LISTED, PEERS(AWAITED, FORBIDDEN) }, "con", "Forbidden" },
        { "restart without peers", { LISTED, PEERS(AWAITED, FAILED), INHERITED }, "---", "PeersUnknown" },
        { "no module", { LISTED, .missing_module = "m" }, "con", "KernelModuleMissing" },
        { "nft fails", { LISTED, .kernel.error = "e" }, "con", "RulesFailed" },
        { "oversized", { LISTED, .oversized = "x" }, "con", "TooManyRules" },
        { "virtual, no policies", { POLICIES(.data = DATA_LISTED), .is_virtual_node = true }, "con", "Enforced" },
        { "virtual, all listed", { LISTED, PEERS(.data = DATA_LISTED), VIRTUAL }, "con", "Enforced" },
        { "virtual, pods awaited", { LISTED, PEERS(AWAITED), VIRTUAL }, "c--", "Enforced" },
        { "virtual, stored pods", { LISTED, PEERS(.data = DATA_SNAPSHOT), VIRTUAL }, "c--", "Enforced" },
        { "virtual, outage of pods", { LISTED, PEERS(.data = DATA_LISTED, FAILED), VIRTUAL }, "co-", "Enforced" },
        { "virtual, pods forbidden", { LISTED, PEERS(AWAITED, FORBIDDEN), VIRTUAL }, "c--", "Forbidden" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct policy_state *s = &cases[i].state;
        const struct policy_start old = { .arrival_boot_ns = 0 }, recent = { .arrival_boot_ns = 20 };
        const struct policy_condition condition = policy_condition_of(s);
        const char *warning;
        const char allowed[] = { policy_may_commit(s) ? 'c' : '-', policy_may_start(s, &old, &warning) ? 'o' : '-',
                                 policy_may_start(s, &recent, &warning) ? 'n' : '-', '\0' };

        free(condition.message);
        if (!str_eq(allowed, cases[i].allowed) || !str_eq(condition.reason, cases[i].reason))
            fail_msg("%s: %s, %s", cases[i].name, allowed, str_or(condition.reason, "no condition"));
    }
}

FACT(a_selected_pod_starts_only_behind_its_rules)
{
#define SELECTED .is_isolated = true, .is_on_bridge = true
    static const struct {
        struct policy_state state;
        struct policy_start pod;
        bool starts, warns;
    } cases[] = {
        { { LISTED }, { SELECTED }, false, false },
        { { LISTED }, { SELECTED, .is_installed = true }, true, false },
        { { LISTED, .awaits_filter = true }, { SELECTED, .is_installed = true }, false, false },
        { { LISTED, INHERITED }, { .is_new_to_inherited = true }, true, false },
        { { LISTED, PEERS(AWAITED, FAILED), INHERITED }, { SELECTED }, false, true },
        { { POLICIES(.data = DATA_SNAPSHOT), SOME }, { .has_unsaved_policies = true }, false, true },
        { { POLICIES(AWAITED, FORBIDDEN) }, { .is_on_bridge = true }, false, true },
        { { LISTED }, { .reuses_address = true }, false, false },
        { { LISTED }, { .is_isolated = true, .is_installed = true }, false, true },
        { { LISTED, .missing_module = "m" }, { SELECTED, .is_installed = true }, false, true },
        { { LISTED, .kernel.error = "e" }, { SELECTED }, false, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *warning = NULL;

        if (policy_may_start(&cases[i].state, &cases[i].pod, &warning) != cases[i].starts || !warning == cases[i].warns)
            fail_msg("case %zu", i);
    }
}

FACT(a_virtual_node_names_its_own_remedy)
{
    const struct policy_state states[] = { { POLICIES(AWAITED, FORBIDDEN), VIRTUAL },
                                           { LISTED, PEERS(AWAITED, FORBIDDEN), VIRTUAL } };

    for (size_t i = 0; i < ARRAY_LEN(states); i++) {
        AUTO(free) char *message = policy_condition_of(&states[i]).message;
        const char *warning = "";

        assert_false(policy_may_start(&states[i], &(struct policy_start){ .is_on_bridge = true }, &warning));
        assert_non_null(strstr(warning, "Upgrade the virtual node's chart"));
        assert_non_null(strstr(message, "Upgrade the virtual node's chart"));
    }
}

FACT(an_inherited_table_stays_until_every_namespace_with_pods_has_rules)
{
    struct policy_state s = { .sources = { [WATCH_POLICIES] = { .data = DATA_LISTED } }, .is_incomplete = true };

    assert_true(policy_may_commit(&s));
    s.kernel.is_inherited = true;
    assert_false(policy_may_commit(&s));
    s.is_incomplete = false;
    assert_true(policy_may_commit(&s));
}

FACT(a_namespace_is_blamed_once_for_each_repeated_failure_or_timeout)
{
    struct policy_blame blame = { .handled = 0 };
    unsigned failures = 3;

    assert_false(policy_blame_is_due(&blame, &(struct rt_policy_status){ .failures = 1 }));
    assert_true(policy_blame_is_due(&blame, &(struct rt_policy_status){ .failures = 2 }));
    assert_false(policy_blame_is_due(&blame, &(struct rt_policy_status){ .failures = 2 }));
    policy_blame_acquit(&blame);
    while (!policy_blame_is_due(&blame, &(struct rt_policy_status){ .failures = failures }) && failures < 100)
        failures++;
    assert_in_range(failures, 5, 20);
    assert_false(policy_blame_is_due(&blame, &(struct rt_policy_status){ .failures = 0 }));
    assert_true(policy_blame_is_due(&blame, &(struct rt_policy_status){ .failures = 1, .is_overloaded = true }));
}
