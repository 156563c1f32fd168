/* SPDX-License-Identifier: Apache-2.0 */
#include "base/file.h"
#include "fact.h"
#include "grants.h"
#include "images/access.h"

#define REPOSITORY "registry.example/app"

static const char *const name = REPOSITORY ":1";
static const struct rt_image image = { .id = "sha256:1", .repo_tags = { &name, 1 } };
static struct cri_grants grants;

static void setup(void)
{
    assert_int_equal(cri_grants_load(&grants, fact_folder(), &(struct err)ERR_INIT), 0);
}

static void teardown(void)
{
    cri_grants_done(&grants);
}
EACH_FACT(setup, teardown);

static void restart(void)
{
    AUTO(free) char *text = cri_grants_encode(&grants);

    (void)fact_file("image-grants.json", text);
    teardown();
    setup();
}

static bool may_use(const char *owner)
{
    const struct rt_strings list = cri_grants_of(&grants, &image);
    const struct rt_auth auth = { .owner = owner };
    const struct rt_auths auths = { .items = &auth, .len = 1 };

    return rt_access_decide(&(struct rt_access_policy){ .allowlist = NULL }, &list, name, &auths, NULL) ==
           RT_ACCESS_ALLOWED;
}

FACT(a_failed_pull_leaves_a_preloaded_image_usable)
{
    cri_grants_begin_pull(&grants, name);
    cri_grants_begin_pull(&grants, name);
    cri_grants_end_pull(&grants, name, CRI_PULL_FAILED);
    assert_false(may_use("account:b"));
    cri_grants_end_pull(&grants, name, CRI_PULL_FAILED);
    assert_true(may_use("account:b"));
}

FACT(a_failed_pull_does_not_open_the_image_of_an_interrupted_one)
{
    cri_grants_begin_pull(&grants, name);
    restart();
    cri_grants_begin_pull(&grants, name);
    cri_grants_end_pull(&grants, name, CRI_PULL_FAILED);
    assert_false(may_use("account:b"));
}

FACT(grants_last_as_long_as_their_image)
{
    const char *grant = REPOSITORY " account:a";

    cri_grants_add(&grants, &(struct rt_image){ .id = image.id, .grants = { &grant, 1 } });
    assert_false(cri_grants_prune(&grants, &(struct rt_image_list){ &image, 1 }));
    restart();
    assert_true(may_use("account:a"));
    assert_false(may_use("account:b"));
    assert_true(cri_grants_prune(&grants, &(struct rt_image_list){ .len = 0 }));
    assert_int_equal(cri_grants_of(&grants, &image).len, 0);
}

FACT(a_newer_format_is_refused)
{
    teardown();
    (void)fact_file("image-grants.json", fact_json("{'version':2}"));
    assert_int_equal(cri_grants_load(&grants, fact_folder(), &(struct err)ERR_INIT), -ENOTSUP);
}

/* The name is the SHA-256 of the image's ID. */
#define RECORD "sha256-51ae7fa00c92525c319404a3a6d400e52ff9372c5a39cb415e0486fe425f3165"

static void import_kubelet_file(const char *directory, const char *text)
{
    AUTO(free) char *file = xasprintf("image_manager/%s/" RECORD, directory);

    assert_int_equal(path_mkdirs(fact_path("image_manager/%s", directory), 0700, NULL), 0);
    (void)fact_file(file, fact_json(text));
    assert_int_equal(cri_grants_import(&grants, fact_folder(), &(struct err)ERR_INIT), 0);
}

FACT(an_image_that_a_kubelet_has_pulled_stays_with_its_credentials)
{
    import_kubelet_file("pulled", "{'kind':'ImagePulledRecord','imageRef':'sha256:1','credentialMapping':{"
                                  "'registry.example/public':{'nodePodsAccessible':true},'" REPOSITORY "':{"
                                  "'kubernetesSecrets':[{'uid':'1','namespace':'a','name':'s','credentialHash':'0'}],"
                                  "'kubernetesServiceAccounts':[{'uid':'2','namespace':'a','name':'t'}]}}}");
    assert_true(may_use("secret:a/s/1"));
    assert_true(may_use("account:a/t/2"));
    assert_false(may_use("secret:b/s/3"));
}

FACT(a_public_image_of_a_kubelet_is_open_to_all)
{
    import_kubelet_file("pulled",
                        "{'imageRef':'sha256:1','credentialMapping':{'" REPOSITORY "':{'nodePodsAccessible':true}}}");
    assert_true(may_use("secret:b/s/3"));
}

FACT(a_kubelet_record_without_credentials_opens_the_image_to_nobody_until_a_pod_pulls_it)
{
    static const char *const files[][2] = {
        { "pulled", "{'imageRef':'sha256:1'}" },
        { "pulled", "{'imageRef':'sha" },
        { "pulling", "{'kind':'ImagePullIntent','image':'" REPOSITORY ":1'}" },
    };
    const char *grant = REPOSITORY " account:a";

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        assert_true(may_use("account:a"));
        import_kubelet_file(files[i][0], files[i][1]);
        assert_false(may_use("account:a"));
        cri_grants_add(&grants, &(struct rt_image){ .id = image.id, .grants = { &grant, 1 } });
        import_kubelet_file(files[i][0], files[i][1]);
        assert_true(may_use("account:a"));
        assert_int_equal(path_remove_tree(fact_path("image_manager"), NULL), 0);
        teardown();
        setup();
    }
}
