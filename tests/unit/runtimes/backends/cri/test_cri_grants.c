/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "grants.h"
#include "image/access.h"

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
