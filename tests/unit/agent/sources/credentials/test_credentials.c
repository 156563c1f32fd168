/* SPDX-License-Identifier: Apache-2.0 */
/* test_credentials.c - tests pull secrets, the node's file, and provider plugins: scripts that log their calls. */
#include "credentials/credentials.h"

#include <sys/stat.h>

#include "base/clock.h"
#include "base/loop.h"
#include "fact_object.h"
#include "k8s/pod.h"
#include "k8s/secret.h"

static struct loop *loop;
static struct credentials *c;
static struct k8s_object *pod, *secrets[2];
static struct fetched fetched[2];
static struct fetched_set set;

/* ---- service accounts ---- */

static const char *annotations; /* NULL: there is no account */
static struct {
    void (*done)(void *user, const struct err *err, const struct credentials_account *account);
    void *user;
    struct loop_defer soon;
} account;

static void deliver_account(struct loop_defer *d)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 << 16);
    struct json_map map = { .items = NULL };
    struct err err = ERR_INIT;
    (void)d;
    if (annotations)
        assert_int_equal(json_decode(&json_map_type, annotations, strlen(annotations), NULL, arena, &map, NULL), 0);
    else
        (void)err_set(&err, -ENOENT, "no such account");
    account.done(account.user, annotations ? NULL : &err,
                 &(struct credentials_account){ .uid = "u", .annotations = &map, .token = "sesame" });
}

static void fake_account_get(struct credentials_accounts *a, const struct k8s_pod *p, const char *audience,
                             void (*done)(void *user, const struct err *err, const struct credentials_account *account),
                             void *user)
{
    (void)a, (void)p;
    assert_string_equal(audience, "registry");
    account.done = done;
    account.user = user;
    loop_defer_init(&account.soon, loop, "account", deliver_account);
    loop_defer_start(&account.soon);
}
static void account_forget(struct credentials_accounts *a, void *user)
{
    (void)a, (void)user;
    loop_defer_stop(&account.soon);
}
static struct credentials_accounts accounts = { fake_account_get, account_forget };

/* ---- fixture ---- */

static void teardown(void)
{
    c = credentials_free(c);
    for (size_t i = 0; i < ARRAY_LEN(secrets); i++)
        secrets[i] = (k8s_object_unref(secrets[i]), NULL);
    k8s_object_unref(pod);
    loop = loop_free(loop);
}

static void setup(void)
{
    struct err err = ERR_INIT;
    annotations = "{}";
    set = (struct fetched_set){ .items = fetched };
    assert_int_equal(loop_new(&loop, &err) | setenv("HOME", fact_folder(), 1) | chdir(fact_folder()), 0);
    pod = fact_object(&k8s_pod_type,
                      "{'metadata':{'name':'p','namespace':'n','uid':'1'},'spec':{'serviceAccountName':'sa'}}");
}
EACH_FACT(setup, teardown);

/* Installs a plugin that appends its request to the file "asked" and prints the given response. */
static void provider(const char *name, const char *response)
{
    AUTO(free) char *file = xasprintf("bin/%s", name);
    AUTO(free)
    char *script = xasprintf("#!/bin/sh\ncat >>%s\necho \" $* $WHO\" >>%s\ncat <<'END'\n%s\nEND\n", fact_path("asked"),
                             fact_path("asked"), fact_json(response));
    assert_int_equal(chmod(fact_file(file, script), 0755), 0);
}

static int begin(const char *config, struct err *err)
{
    const struct credentials_opts opts = {
        .loop = loop,
        .root_dir = fact_path("root"),
        .providers = config ? fact_file("c.yaml", config) : NULL,
        .providers_dir = config ? fact_path("bin") : NULL,
        .accounts = &accounts,
    };
    c = credentials_free(c);
    return credentials_new(&opts, &c, err);
}

static struct lookup {
    bool done;
    int code;
    char text[1024]; /* "user:password " … */
} lookups[3];

static void on_found(void *user, const struct err *err, const struct rt_auths *auths)
{
    struct lookup *a = user;
    assert_false(a->done);
    a->done = true;
    a->code = err ? err->code : 0;
    (void)snprintf(a->text, sizeof(a->text), "%s", err ? err->msg : "");
    for (size_t i = 0, len = 0; !err && i < auths->len; i++)
        len += (size_t)snprintf(a->text + len, sizeof(a->text) - len, "%s:%s ", auths->items[i].username,
                                auths->items[i].password);
}

static struct rt_op *find(size_t i, const char *image)
{
    lookups[i] = (struct lookup){ .done = false };
    return credentials_find(c, K8S_OBJECT_AS(pod, k8s_pod), image, &set, on_found, &lookups[i]);
}

static void expect(size_t i, const char *text)
{
    for (int64_t end_ms = clock_boot_ms() + 20000; !lookups[i].done && clock_boot_ms() < end_ms;)
        (void)loop_once(loop, 100);
    assert_string_equal(lookups[i].text, text);
}

static void expect_found(const char *image, const char *text)
{
    (void)find(0, image);
    expect(0, text);
}

/* Checks the requests that plugins have received since the last check. */
static void expect_requests(const char *text)
{
    if (*text)
        fact_file_says("asked", text);
    else
        assert_int_equal(access(fact_path("asked"), F_OK), -1);
    (void)unlink(fact_path("asked"));
}

#define API    "apiVersion: credentialprovider.kubelet.k8s.io/v1"
#define CONFIG "apiVersion: kubelet.config.k8s.io/v1\nkind: CredentialProviderConfig\nproviders:\n"
#define ONE              \
    "- {name: one, " API \
    ", matchImages: ['*.b', '*.c'], defaultCacheDuration: 1h, args: [get], env: [{name: WHO, value: me}]"
#define RESPONSE(type, more)                                                                                         \
    "{'kind':'CredentialProviderResponse','apiVersion':'credentialprovider.kubelet.k8s.io/v1','cacheKeyType':'" type \
    "'" more "}"
#define AUTH ",'auth':{'a.b':{'username':'u','password':'p'},'*.b':{'username':'v','password':'q'}}"
#define REQUEST(image, more)                   \
    "{\"kind\":\"CredentialProviderRequest\"," \
    "\"apiVersion\":\"credentialprovider.kubelet.k8s.io/v1\",\"image\":\"" image "\"" more "}"

#define SECRET(name, text)                                                                        \
    "{\"metadata\":{\"name\":\"" name "\"},\"type\":\"kubernetes.io/dockercfg\",\"stringData\":{" \
    "\".dockercfg\":\"" text "\"}}"

/* ---- facts ---- */

FACT(secrets_come_first_then_the_file_then_plugins)
{
    provider("one", RESPONSE("Image", AUTH));
    secrets[0] =
        fact_object(&k8s_secret_type,
                    SECRET("good", "{\\\"b\\\":{\\\"auth\\\":\\\"eDp5\\\"},\\\"*.b\\\":{\\\"auth\\\":\\\"dTpw\\\"}}"));
    fetched[0] = (struct fetched){ .kind = REFERENCE_SECRET, .object = secrets[0] };
    set.len = 1;
    (void)fact_file("root/config.json", fact_json("{'auths':{'a.b':{'username':'node','password':'n'}}}"));
    assert_int_equal(begin(CONFIG ONE "}", NULL), 0);
    expect_found("a.b/x:1", "u:p node:n u:p v:q ");
    expect_requests(REQUEST("a.b/x", "") " get me\n");
    (void)fact_file("root/config.json", fact_json("{'auths':{'a.b':{'username':'node','password':'renewed'}}}"));
    expect_found("a.b/x:1", "u:p node:renewed u:p v:q ");
    expect_found("busybox", "");
    expect_requests("");
}

FACT(an_unreadable_secret_is_named_with_the_cause)
{
    secrets[0] = fact_object(&k8s_secret_type, SECRET("bad", "{\\\"a.b\\\":{\\\"auth\\\":\\\"%%%\\\"}}"));
    fetched[0] = (struct fetched){ .kind = REFERENCE_SECRET, .object = secrets[0] };
    set.len = 1;
    assert_int_equal(begin(NULL, NULL), 0);
    expect_found("a.b/x", "secret \"bad\": auths[\"a.b\"].auth: illegal base64 data at input byte 0");
    assert_int_equal(lookups[0].code, -EINVAL);
}

FACT(responses_are_cached_by_their_key_type)
{
    static const struct {
        const char *response;
        /* Whether the plugin runs again for the same image, another image of the registry, and another registry. */
        bool again_same, again_image, again_registry;
    } cases[] = {
        { RESPONSE("Image", AUTH), false, true, true },
        { RESPONSE("Registry", AUTH), false, false, true },
        { RESPONSE("Global", AUTH), false, false, false },
        { RESPONSE("Global", AUTH ",'cacheDuration':'0s'"), true, true, true },
        { RESPONSE("Global", ",'auth':null"), false, false, false },
        { RESPONSE("nonsense", AUTH), true, true, true },
        { "{'apiVersion':'v1'}", true, true, true },
        { "no JSON", true, true, true },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *found = i < 4 ? "u:p v:q " : "";
        provider("one", cases[i].response);
        assert_int_equal(begin(CONFIG ONE "}", NULL), 0);
        expect_found("a.b/x:1", found);
        expect_requests(REQUEST("a.b/x", "") " get me\n");
        expect_found("a.b/x:2", found);
        expect_requests(cases[i].again_same ? REQUEST("a.b/x", "") " get me\n" : "");
        expect_found("a.b/y", found);
        expect_requests(cases[i].again_image ? REQUEST("a.b/y", "") " get me\n" : "");
        expect_found("b.c/x", "");
        expect_requests(cases[i].again_registry ? REQUEST("b.c/x", "") " get me\n" : "");
    }
}

FACT(equal_requests_share_a_run)
{
    provider("one", RESPONSE("Image", AUTH));
    assert_int_equal(begin(CONFIG ONE "}", NULL), 0);
    (void)find(0, "a.b/x");
    struct rt_op *second = find(1, "a.b/x");
    (void)find(2, "a.b/x:2");
    rt_op_cancel(second);
    rt_op_cancel(second);
    expect(0, "u:p v:q ");
    expect(1, "cancelled");
    expect(2, "u:p v:q ");
    expect_requests(REQUEST("a.b/x", "") " get me\n");
}

FACT(a_failed_plugin_returns_no_credentials)
{
    assert_int_equal(chmod(fact_file("bin/one", "#!/bin/sh\necho no luck >&2\nexit 3\n"), 0755), 0);
    provider("two", RESPONSE("Image", AUTH));
    assert_int_equal(
        begin(CONFIG ONE "}\n- {name: two, " API ", matchImages: [a.b/x], defaultCacheDuration: 0s}", NULL), 0);
    expect_found("a.b/x", "u:p v:q ");
    expect_found("a.b/y", "");
    assert_int_equal(unlink(fact_path("bin/one")), 0);
    expect_found("a.b/x", "u:p v:q ");
}

FACT(a_plugin_may_get_a_service_account_token)
{
#define TOKEN ", tokenAttributes: {serviceAccountTokenAudience: registry, requireServiceAccount: true, cacheType: "
    provider("one", RESPONSE("Global", AUTH));
    assert_int_equal(begin(CONFIG ONE TOKEN "ServiceAccount, requiredServiceAccountAnnotationKeys: [role], "
                                            "optionalServiceAccountAnnotationKeys: [also]}}",
                           NULL),
                     0);
    expect_found("a.b/x", ""); /* The required annotation is missing. */
    annotations = NULL;
    expect_found("a.b/x", "");
    expect_requests("");
    annotations = "{\"role\":\"r\",\"other\":\"o\"}";
    expect_found("a.b/x", "u:p v:q ");
    expect_found("a.b/x", "u:p v:q ");
    expect_requests(REQUEST(
        "a.b/x", ",\"serviceAccountToken\":\"sesame\",\"serviceAccountAnnotations\":{\"role\":\"r\"}") " get me\n");
    annotations = "{\"role\":\"another\"}";
    expect_found("a.b/x", "u:p v:q ");
    expect_requests(REQUEST(
        "a.b/x",
        ",\"serviceAccountToken\":\"sesame\",\"serviceAccountAnnotations\":{\"role\":\"another\"}") " get me\n");
    rt_op_cancel(find(0, "a.b/x")); /* The account lookup is still pending. */
    expect(0, "cancelled");

    provider("one", RESPONSE("Global", ",'auth':{'*.b':{'username':'u','password':'sesame'}}"));
    assert_int_equal(begin(CONFIG ONE TOKEN "ServiceAccount}}", NULL), 0);
    expect_found("a.b/x", ""); /* The token itself must not be cached for other pods. */
    assert_int_equal(begin(CONFIG ONE TOKEN "Token}}", NULL), 0);
    expect_found("a.b/x", "u:sesame ");
}

FACT(configured_files_must_exist)
{
    struct err err = ERR_INIT;
    assert_int_equal(begin(CONFIG ONE "}", &err), -ENOENT);
    assert_non_null(strstr(err.msg, "/bin/one"));
    provider("one", "");
    assert_int_equal(begin(CONFIG ONE "}\n" ONE "}", &err), -EEXIST);
    assert_int_equal(credentials_new(&(struct credentials_opts){ .loop = loop, .providers_dir = "/bin" }, &c, &err),
                     -EINVAL);
}
