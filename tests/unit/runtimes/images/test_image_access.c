/* SPDX-License-Identifier: Apache-2.0 */
#include "images/access.h"

#include "fact.h"

#define REPOSITORY "example.com/team/app"
#define IMAGE      REPOSITORY ":1"

static const struct rt_access_policy default_policy;
static const struct rt_auth owner = { .username = "me", .password = "secret", .owner = "secret:a/pull/1" };

static struct rt_strings list_of(char *const *items)
{
    return (struct rt_strings){ (const char *const *)items, strv_len(items) };
}

static enum rt_access_verdict verdict(char *const *grants, const char *image, const struct rt_auth *auth, char ***added)
{
    const struct rt_strings list = list_of(grants);

    return rt_access_decide(&default_policy, &list, image, &(struct rt_auths){ .items = auth, .len = auth != NULL },
                            added);
}

static char **merge(char *const *stored_grants, const char *stored_tag, char *const *added_grants,
                    const char *added_tag)
{
    const struct rt_image stored = { .repo_tags = { &stored_tag, 1 }, .grants = list_of(stored_grants) };
    const struct rt_image added = { .repo_tags = { &added_tag, 1 }, .grants = list_of(added_grants) };

    return rt_access_grants_merge(stored_tag ? &stored : NULL, &added);
}

FACT(a_secret_matches_by_name_or_by_content_and_the_other_half_is_recorded)
{
    AUTO(strv_free) char **grants = rt_access_grants_of_pull(REPOSITORY, &owner);
    AUTO(strv_free) char **added = strv_new();
    const struct rt_auth copy = { .username = "me", .password = "secret", .owner = "secret:b/other/2" };
    const struct rt_auth rotated = { .username = "me", .password = "new", .owner = owner.owner };
    const struct rt_auth recreated = { .username = "me", .password = "new", .owner = "secret:a/pull/3" };
    const struct rt_auth shifted = { .username = "mes", .password = "ecret", .owner = "secret:c/c/4" };

    assert_int_equal(verdict(grants, IMAGE, &owner, &added), RT_ACCESS_ALLOWED);
    assert_int_equal(verdict(grants, IMAGE, &recreated, &added), RT_ACCESS_DENIED);
    assert_int_equal(verdict(grants, IMAGE, &shifted, &added), RT_ACCESS_DENIED);
    assert_int_equal(verdict(grants, IMAGE, NULL, &added), RT_ACCESS_DENIED);
    assert_null(added[0]);
    assert_int_equal(verdict(grants, IMAGE, &copy, &added), RT_ACCESS_ALLOWED);
    assert_string_equal(added[0], REPOSITORY " secret:b/other/2");
    assert_int_equal(verdict(grants, IMAGE, &rotated, &added), RT_ACCESS_ALLOWED);
    assert_int_equal(verdict(added, IMAGE, &recreated, NULL), RT_ACCESS_ALLOWED);
}

FACT(a_credential_for_another_registry_counts_only_by_its_content)
{
    AUTO(strv_free) char **grants = rt_access_grants_of_pull(REPOSITORY, &owner);
    AUTO(strv_free) char **added = strv_new();
    const struct rt_strings list = list_of(grants);
    const struct rt_auth unrelated = { .username = "company", .password = "shared", .owner = owner.owner };
    struct rt_auths auths = { .others = &unrelated, .others_len = 1 };

    assert_int_equal(rt_access_decide(&default_policy, &list, IMAGE, &auths, &added), RT_ACCESS_DENIED);
    auths.others = &owner;
    assert_int_equal(rt_access_decide(&default_policy, &list, IMAGE, &auths, &added), RT_ACCESS_ALLOWED);
    assert_null(added[0]);
}

FACT(a_service_account_matches_only_by_its_identity)
{
    const struct rt_auth account = { .username = "me", .password = "1", .owner = "account:a/builder/1" };
    const struct rt_auth later = { .username = "me", .password = "2", .owner = account.owner };
    const struct rt_auth another = { .username = "me", .password = "1", .owner = "account:a/builder/2" };
    AUTO(strv_free) char **grants = rt_access_grants_of_pull(REPOSITORY, &account);

    assert_int_equal(verdict(grants, IMAGE, &later, NULL), RT_ACCESS_ALLOWED);
    assert_int_equal(verdict(grants, IMAGE, &another, NULL), RT_ACCESS_DENIED);
}

FACT(anonymous_pulls_and_the_credentials_of_the_node_grant_one_repository_to_all)
{
    const struct rt_auth of_node = { .username = "node", .password = "secret" };
    const struct rt_auth *const auths[] = { NULL, &of_node };

    for (size_t i = 0; i < ARRAY_LEN(auths); i++) {
        AUTO(strv_free) char **grants = rt_access_grants_of_pull("docker.io/library/busybox", auths[i]);

        assert_int_equal(verdict(grants, "busybox", NULL, NULL), RT_ACCESS_ALLOWED);
        assert_int_equal(verdict(grants, "busy", NULL, NULL), RT_ACCESS_DENIED);
        assert_int_equal(verdict(grants, "0123456789ab", NULL, NULL), RT_ACCESS_ALLOWED);
    }
}

FACT(an_image_id_does_not_bypass_the_check)
{
    AUTO(strv_free) char **grants = rt_access_grants_of_pull(REPOSITORY, &owner);

    assert_int_equal(verdict(grants, "0123456789ab", NULL, NULL), RT_ACCESS_DENIED);
    assert_int_equal(verdict(grants, "sha256:0123456789ab", NULL, NULL), RT_ACCESS_DENIED);
}

FACT(each_policy_exempts_what_the_kubelet_exempts)
{
    static const char *const allowlist[] = { "example.com/team/*", "busybox", "/*", "other.com/*/x", NULL };
    static const char *const pulled[] = { "other.com/a/x secret:a/b/c", REPOSITORY " secret:a/b/c" };
    static const struct {
        const char *policy, *image;
        bool was_pulled;
        enum rt_access_verdict verdict;
    } cases[] = {
        { "NeverVerify", IMAGE, true, RT_ACCESS_ALLOWED },
        { "NeverVerifyPreloadedImages", IMAGE, false, RT_ACCESS_ALLOWED },
        { "NeverVerifyPreloadedImages", IMAGE, true, RT_ACCESS_NEEDS_CREDENTIALS },
        { "AlwaysVerify", IMAGE, false, RT_ACCESS_DENIED },
        { "NeverVerifyAllowlistedImages", IMAGE, true, RT_ACCESS_ALLOWED },
        { "NeverVerifyAllowlistedImages", "busybox:1", false, RT_ACCESS_ALLOWED },
        { "NeverVerifyAllowlistedImages", "busybox2:1", false, RT_ACCESS_DENIED },
        { "NeverVerifyAllowlistedImages", "example.com/teams/app", false, RT_ACCESS_DENIED },
        { "NeverVerifyAllowlistedImages", "other.com/a/x", true, RT_ACCESS_NEEDS_CREDENTIALS },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct rt_access_policy policy = { rt_access_mode_from_name(cases[i].policy), allowlist };
        const struct rt_strings grants = { pulled, cases[i].was_pulled ? ARRAY_LEN(pulled) : 0 };

        if (rt_access_decide(&policy, &grants, cases[i].image, NULL, NULL) != cases[i].verdict)
            fail_msg("%s with %s", cases[i].image, cases[i].policy);
    }
}

FACT(an_allowlist_entry_is_a_name_or_a_prefix)
{
    static const char *const valid[] = { "busybox", "localhost:5000/a", "localhost:5000/*", "a.com/b/*" };
    static const char *const invalid[] = { "", "*", "/*", "a*", "a/*/b", " a", "a:1", "a.com/B" };

    for (size_t i = 0; i < ARRAY_LEN(valid); i++)
        assert_int_equal(rt_access_pattern_check(valid[i], NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
        assert_int_equal(rt_access_pattern_check(invalid[i], NULL), -EINVAL);
}

FACT(a_pull_ends_the_preloaded_state_of_its_own_repository_only)
{
    AUTO(strv_free) char **earned = rt_access_grants_of_pull(REPOSITORY, &owner);
    AUTO(strv_free) char **loaded = merge(NULL, NULL, NULL, IMAGE);
    AUTO(strv_free) char **pulled = merge(loaded, IMAGE, earned, IMAGE);
    AUTO(strv_free) char **loaded_again = merge(pulled, IMAGE, NULL, IMAGE);
    AUTO(strv_free) char **of_old_release = merge(NULL, "localhost/mine:1", earned, IMAGE);

    assert_int_equal(verdict(loaded, IMAGE, NULL, NULL), RT_ACCESS_ALLOWED);
    assert_int_equal(verdict(pulled, IMAGE, NULL, NULL), RT_ACCESS_DENIED);
    assert_int_equal(verdict(loaded_again, IMAGE, NULL, NULL), RT_ACCESS_DENIED);
    assert_int_equal(verdict(of_old_release, IMAGE, NULL, NULL), RT_ACCESS_DENIED);
    assert_int_equal(verdict(of_old_release, "localhost/mine:1", NULL, NULL), RT_ACCESS_ALLOWED);
}

FACT(many_secrets_cannot_displace_the_grant_for_all_pods)
{
    AUTO(strv_free) char **grants = rt_access_grants_of_pull("example.com/public", NULL);
    AUTO(strv_free) char **flood = strv_new();

    for (int i = 0; i < LIMIT_IMAGE_GRANTS + 10; i++)
        strv_pushf(&flood, REPOSITORY " secret:a/b/%d", i);
    AUTO(strv_free) char **merged = merge(grants, "example.com/public:1", flood, IMAGE);
    assert_int_equal(strv_len(merged), LIMIT_IMAGE_GRANTS);
    assert_int_equal(verdict(merged, "example.com/public:1", NULL, NULL), RT_ACCESS_ALLOWED);
    assert_true(strv_has(merged, flood[LIMIT_IMAGE_GRANTS + 9]));
}
