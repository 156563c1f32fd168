/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "images/keyring.h"

static int add(struct rt_keyring *k, const char *text, struct err *err)
{
    return rt_keyring_add(k, RT_DOCKERCONFIGJSON, fact_json(text), strlen(text), err);
}

/* The user names that go with an image, in their order: "a b". */
static const char *users(struct rt_keyring *k, const char *image)
{
    static char list[512];
    struct rt_auths found = rt_keyring_find(k, image);
    size_t n = 0;
    list[0] = '\0';
    for (size_t i = 0; i < found.len; i++)
        n += (size_t)snprintf(list + n, sizeof(list) - n, "%s%s", i ? " " : "", str_or(found.items[i].username, "?"));
    return list;
}

static const char ring[] = "{'auths':{'https://index.docker.io/v1/':{'username':'hub','password':'p'},"
                           "'example.com':{'username':'host','password':'p'},"
                           "'https://example.com/team':{'username':'team','password':'p'},"
                           "'example.com/team/app':{'username':'app','password':'p'},"
                           "'example.com:5000':{'username':'port','password':'p'},"
                           "'*.glob.example':{'username':'glob','password':'p'},"
                           "'eu.glob.example':{'username':'eu','password':'p'},"
                           "'pre*.*.three':{'username':'three','password':'p'},"
                           "'http://old.example/v2/':{'username':'old','password':'p'},"
                           "'[::1]:5000':{'username':'six','password':'p'},'helper.example':{}}}";

FACT(keys_match_as_the_kubelet_matches_them)
{
    static const struct {
        const char *image, *users;
    } cases[] = {
        { "busybox", "hub" },
        { "docker.io/a/b:c", "hub" },
        { "example.com/other/app", "host" },
        { "example.com/team/other", "team host" },
        { "example.com/team/app:v1", "app team host" },
        { "example.com/team/app@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
          "app team host" },
        { "example.com:5000/team/app", "port" },
        { "example.com:5001/team/app", "" },
        { "www.example.com/x", "" },
        { "us.glob.example/x", "glob" },
        { "eu.glob.example/x", "eu glob" },
        { "a.b.glob.example/x", "" },
        { "glob.example/x", "" },
        { "prefix.b.three/x", "three" },
        { "post.b.three/x", "" },
        { "old.example/x", "old" },
        { "[::1]:5000/x", "six" },
        { "helper.example/x", "" },
        { "nowhere.example/x", "" },
        { "not an image", "" },
        { "fs/a", "hub" },
        { "fs/a.wasm", "" }, /* a file of the node */
        { "file:/example.com/team/app", "" },
    };
    AUTO(rt_keyring_free) struct rt_keyring *k = rt_keyring_new();
    assert_int_equal(add(k, ring, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (!str_eq(users(k, cases[i].image), cases[i].users))
            fail_msg("%s: '%s' instead of '%s'", cases[i].image, users(k, cases[i].image), cases[i].users);
}

FACT(a_key_alone_is_asked_whether_it_matches)
{
    static const struct {
        const char *key, *image;
        bool matches;
    } cases[] = {
        { "*.dkr.ecr.*.amazonaws.com", "1.dkr.ecr.eu-west-1.amazonaws.com/a/b:c", true },
        { "*.dkr.ecr.*.amazonaws.com", "dkr.ecr.eu-west-1.amazonaws.com/a", false },
        { "a.b:5000/team", "a.b:5000/team/x", true },
        { "a.b/team", "a.b:5000/team/x", false },
        { "docker.io", "busybox", true },
        { "index.docker.io", "busybox", false },
        { "a.b", "file:/a.b/x", false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (rt_keyring_matches(cases[i].key, cases[i].image) != cases[i].matches)
            fail_msg("%s %s", cases[i].key, cases[i].image);
}

FACT(docker_io_itself_comes_before_the_old_index)
{
    AUTO(rt_keyring_free) struct rt_keyring *k = rt_keyring_new();
    assert_int_equal(add(k, ring, NULL), 0);
    assert_int_equal(add(k, "{'auths':{'docker.io':{'username':'new','password':'p'}}}", NULL), 0);
    assert_string_equal(users(k, "busybox"), "new");
}

FACT(all_forms_of_a_secret_are_read)
{
    static const struct {
        const char *entry, *username, *password, *identity, *registry;
    } cases[] = {
        { "{'username':'u','password':'p'}", "u", "p", NULL, NULL },
        { "{'Username':'u','Password':'p','IdentityToken':'id'}", "u", "p", "id", NULL },
        { "{'auth':'dXNlcjpwYXNz'}", "user", "pass", NULL, NULL },
        { "{'auth':'dXNlcjpwYTpzcw=='}", "user", "pa:ss", NULL, NULL },
        { "{'auth':'dXNlcjpwYTpzcw'}", "user", "pa:ss", NULL, NULL },               /* without padding */
        { "{'auth':'dXNl\\ncjpw\\r\\nYTpzcw==\\n'}", "user", "pa:ss", NULL, NULL }, /* in lines */
        { "{'auth':'dXNlcjo='}", "user", "", NULL, NULL },
        { "{'auth':'dTpwAAA='}", "u", "p", NULL, NULL }, /* zeros at the end */
        { "{'username':'x','password':'y','auth':'dXNlcjpwYXNz'}", "user", "pass", NULL, NULL },
        { "{'auth':'dTpw','identitytoken':'id'}", "u", "p", "id", NULL },
        { "{'registrytoken':'reg','email':'a@b'}", NULL, NULL, NULL, "reg" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(rt_keyring_free) struct rt_keyring *k = rt_keyring_new();
        char text[512];
        (void)snprintf(text, sizeof(text), "{'a.b':%s}", cases[i].entry);
        assert_int_equal(rt_keyring_add(k, RT_DOCKERCFG, fact_json(text), strlen(text), NULL), 0);
        struct rt_auths found = rt_keyring_find(k, "a.b/x");
        assert_int_equal(found.len, 1);
        const struct rt_auth *a = &found.items[0];
        bool same = str_eq(a->username, cases[i].username) && str_eq(a->password, cases[i].password) &&
                    str_eq(a->identity_token, cases[i].identity) && str_eq(a->registry_token, cases[i].registry);
        if (!same)
            fail_msg("%s: user '%s' password '%s'", cases[i].entry, str_or(a->username, "-"), str_or(a->password, "-"));
    }
}

FACT(bad_secrets_are_refused_without_being_told)
{
    static const struct {
        const char *text, *why;
    } cases[] = {
        { "", "" },
        { "[]", "" },
        { "{'auths':[]}", "auths" },
        { "{'auths':{'a.b':7}}", "auths" },
        { "{'auths':{'a.b':{'password':['hunter2']}}}", "password" },
        { "{'auths':{'a.b':{'auth':'hunter2!'}}}", "auths[\"a.b\"].auth: illegal base64 data at input byte 7" },
        { "{'auths':{'a.b':{'auth':'aHVudGVyMg=='}}}",
          "auths[\"a.b\"].auth: unable to parse auth field, must be formatted as base64(username:password)" },
    };
    AUTO(rt_keyring_free) struct rt_keyring *k = rt_keyring_new();
    assert_int_equal(add(k, ring, NULL), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        assert_int_equal(add(k, cases[i].text, &err), -EINVAL);
        if (!strstr(err.msg, cases[i].why) || strstr(err.msg, "hunter2") || strstr(err.msg, "aHVudGVy"))
            fail_msg("%s: '%s'", cases[i].text, err.msg);
    }
    assert_string_equal(users(k, "busybox"), "hub");
    assert_string_equal(users(k, "a.b/x"), "");
}

static size_t sorted_items;

void __real_qsort(void *items, size_t len, size_t size, int (*compare)(const void *, const void *));
void __wrap_qsort(void *items, size_t len, size_t size, int (*compare)(const void *, const void *));

void __wrap_qsort(void *items, size_t len, size_t size, int (*compare)(const void *, const void *))
{
    sorted_items += len;
    __real_qsort(items, len, size, compare);
}

FACT(the_credentials_of_many_secrets_are_sorted_once)
{
    enum { SECRETS = 100 };
    AUTO(rt_keyring_free) struct rt_keyring *k = rt_keyring_new();

    sorted_items = 0;
    for (size_t i = 0; i < SECRETS; i++)
        assert_int_equal(add(k, "{'auths':{'other.example':{'username':'other'}}}", NULL), 0);
    assert_int_equal(add(k, "{'auths':{'a.b':{'username':'host'}}}", NULL), 0);
    assert_string_equal(users(k, "a.b/team/x"), "host");
    assert_string_equal(users(k, "a.b/x"), "host");
    assert_int_equal(sorted_items, SECRETS + 1);

    assert_int_equal(add(k, "{'auths':{'a.b/team':{'username':'team'}}}", NULL), 0);
    assert_string_equal(users(k, "a.b/team/x"), "team host");
}
