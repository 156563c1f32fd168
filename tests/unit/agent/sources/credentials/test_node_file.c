/* SPDX-License-Identifier: Apache-2.0 */
#include "credentials_private.h"

#include <sys/resource.h>

#include "fact.h"

static struct node_file f;

static void setup(void)
{
    (void)fact_file("root/x", "");
    assert_int_equal(setenv("HOME", fact_path("home"), 1) | chdir(fact_folder()), 0);
    node_file_init(&f, fact_path("root"));
}

static void teardown(void)
{
    node_file_done(&f);
}
EACH_FACT(setup, teardown);

static void put_user(const char *name, const char *user)
{
    const char *form = str_has_suffix(name, ".json") ? "{'auths':{'a.b':{'username':'%s'}}}"
                                                     : "{'a.b':{'username':'%s'}}";
    AUTO(free) char *text = xasprintf(form, user);
    (void)fact_file(name, fact_json(text));
}

static void expect_user(const char *user)
{
    struct rt_keyring *k;
    assert_int_equal(node_file_keyring(&f, &k, NULL), 0);
    const struct rt_auths found = k ? rt_keyring_find(k, "a.b/x") : (struct rt_auths){ .len = 0 };
    assert_string_equal(found.len ? found.items[0].username : "nobody", user);
}

FACT(the_first_existing_file_wins)
{
    static const char *const paths[] = { "home/.dockercfg",          ".dockercfg",  "root/.dockercfg",
                                         "home/.docker/config.json", "config.json", "root/config.json" };
    expect_user("nobody");
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        put_user(paths[i], paths[i]);
        expect_user(paths[i]);
    }
    put_user("root/config.json", "renewed");
    expect_user("renewed");
    (void)fact_file("root/config.json", "{\"credsStore\":\"x\"}"); /* This file names no registry. */
    expect_user("config.json");
    assert_int_equal(unlink(fact_path("config.json")), 0);
    expect_user("home/.docker/config.json");
}

FACT(an_unreadable_file_keeps_its_last_contents)
{
    static const char half[] = "{\"auths\":{\"a.b\":{\"usern";
    put_user("home/.docker/config.json", "home");
    (void)fact_file("root/config.json", half); /* This file has never been valid. */
    expect_user("home");
    put_user("root/config.json", "root");
    expect_user("root");
    (void)fact_file("root/config.json", half);
    expect_user("root");
    (void)fact_file("root/config.json", "");
    expect_user("root");
    put_user("root/config.json", "renewed");
    expect_user("renewed");
}

static int read_without_descriptors(struct rt_keyring **ret)
{
    struct rlimit usual;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, usual.rlim_max }), 0);
    const int r = node_file_keyring(&f, ret, NULL);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    return r;
}

FACT(a_shortage_does_not_mean_that_there_are_no_credentials)
{
    struct rt_keyring *k;
    put_user("home/.docker/config.json", "home");
    assert_int_equal(read_without_descriptors(&k), -EMFILE);
    expect_user("home");
    put_user("root/config.json", "root");
    assert_int_equal(read_without_descriptors(&k), 0);
    assert_non_null(k);
    expect_user("root");
}

FACT(without_a_root_directory_no_file_is_read)
{
    struct node_file none;
    put_user("home/.docker/config.json", "home");
    node_file_init(&none, NULL);
    struct rt_keyring *k;
    assert_int_equal(node_file_keyring(&none, &k, NULL), 0);
    assert_null(k);
    node_file_done(&none);
}
