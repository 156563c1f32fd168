/* SPDX-License-Identifier: Apache-2.0 */
/* test_volume_contents.c - ConfigMaps, Secrets, fields and tokens as files. Pure. */
#include "kind.h"

#include "fact_object.h"
#include "k8s/config_map.h"
#include "k8s/object.h"
#include "k8s/secret.h"
#include "k8s/token_request.h"

static struct k8s_object *objects[4];
static struct fetched fetched[] = {
    { .kind = REFERENCE_CONFIG_MAP, .name = "cm" },
    { .kind = REFERENCE_SECRET, .name = "se" },
    { .kind = REFERENCE_TOKEN, .expiration_s = 3600 },
    { .kind = REFERENCE_TOKEN, .audience = "vault", .expiration_s = 600 },
};
static const struct fetched_set set = { .items = fetched, .len = ARRAY_LEN(fetched) };
static const struct pod_facts facts = { .node_name = "n1" };

static void setup(void)
{
    objects[0] = fact_object(&k8s_config_map_type, "{'metadata':{'name':'cm'},'data':{'a':'one','b':'two'},"
                                                   "'binaryData':{'bin':'AP8='}}");
    objects[1] = fact_object(&k8s_secret_type, "{'metadata':{'name':'se'},'data':{'key':'c2VjcmV0'},"
                                               "'stringData':{'plain':'text'}}");
    objects[2] = fact_object(&k8s_token_request_type, "{'status':{'token':'tok'}}");
    objects[3] = fact_object(&k8s_token_request_type, "{'status':{'token':'vaulted'}}");
    for (size_t i = 0; i < ARRAY_LEN(objects); i++)
        fetched[i].object = objects[i];
}
static void teardown(void)
{
    for (size_t i = 0; i < ARRAY_LEN(objects); i++)
        k8s_object_unref(objects[i]);
}
ALL_FACTS(setup, teardown);

/* The payload of a projected volume, or the error message. */
static char *project(const char *spec, const char *source, struct payload *ret)
{
    AUTO(free)
    char *json = xasprintf("{'metadata':{'name':'p','namespace':'ns','uid':'u','labels':{'x':'y'},"
                           "'annotations':{'nul':'a\\u0000b'}},"
                           "'spec':{%s'volumes':[{'name':'v','projected':{'sources':[%s]}}]}}",
                           spec, source);
    struct k8s_object *o = fact_object(&k8s_pod_type, json);
    const struct k8s_pod *pod = K8S_OBJECT_AS(o, k8s_pod);
    const struct volume_request req = { .root_dir = "/r", .pod = pod, .facts = &facts, .fetched = &set };
    const struct payload_args a = { .req = &req, .payload = ret, .mode = 0640 };
    struct err err = ERR_INIT;
    int r = payload_add_projected(&a, pod->spec.volumes.items[0].projected, &err);
    k8s_object_unref(o);
    return xstrdup(r < 0 ? err.msg : "");
}

static void assert_file(const struct payload *p, const char *path, const char *data, size_t len, mode_t mode)
{
    const struct payload_file *f = payload_find(p, path);
    if (!f)
        fail_msg("no file %s", path);
    assert_int_equal(f->len, len);
    assert_memory_equal(f->data, data, len);
    assert_int_equal(f->mode, mode);
}

FACT(a_nul_character_reaches_the_file_also_after_the_object_was_stored)
{
    AUTO(k8s_object_unref)
    struct k8s_object *map = fact_object(&k8s_config_map_type, "{'data':{'k':'\\u0000a\\u0000'}}"),
                      *secret = fact_object(&k8s_secret_type, "{'stringData':{'s':'x\\u0000y'},'data':{'b':'wIA='}}"),
                      *stored = NULL;
    AUTO(buf_done) struct buf text = BUF_TEXT;
    AUTO(payload_done) struct payload p = { 0 };

    assert_int_equal(json_encode(&k8s_config_map_type, k8s_object_get(map), &text), 0);
    assert_string_equal(buf_str(&text), "{\"data\":{\"k\":\"\\u0000a\\u0000\"}}");
    assert_int_equal(k8s_decode(&k8s_config_map_type, text.data, text.len, &stored, NULL), 0);
    fetched[0].object = stored;
    fetched[1].object = secret;
    AUTO(free)
    char *error = project("",
                          "{'configMap':{'name':'cm'}},{'secret':{'name':'se'}},"
                          "{'configMap':{'name':'cm','items':[{'key':'k','path':'item'}]}},"
                          "{'downwardAPI':{'items':[{'path':'all','fieldRef':{'fieldPath':'metadata.annotations'}},"
                          "{'path':'one','fieldRef':{'fieldPath':'metadata.annotations[\\u0027nul\\u0027]'}}]}}",
                          &p);
    fetched[0].object = objects[0];
    fetched[1].object = objects[1];
    assert_string_equal(error, "");
    assert_file(&p, "k", "\0a\0", 3, 0640);
    assert_file(&p, "item", "\0a\0", 3, 0640);
    assert_file(&p, "s", "x\0y", 3, 0640);
    assert_file(&p, "b", "\xC0\x80", 2, 0640); /* Binary data is never converted. */
    assert_file(&p, "one", "a\0b", 3, 0640);
    assert_file(&p, "all", "nul=\"a\\x00b\"", 12, 0640);
}

FACT(all_keys_or_those_listed)
{
    AUTO(payload_done) struct payload all = { 0 }, some = { 0 }, secret = { 0 };
    AUTO(free) char *e1 = project("", "{'configMap':{'name':'cm'}}", &all);
    assert_string_equal(e1, "");
    assert_int_equal(all.len, 3);
    assert_file(&all, "a", "one", 3, 0640);
    assert_file(&all, "bin", "\0\xff", 2, 0640);
    AUTO(free)
    char *e2 = project("", "{'configMap':{'name':'cm','items':[{'key':'b','path':'x/y','mode':256}]}}", &some);
    assert_string_equal(e2, "");
    assert_int_equal(some.len, 1);
    assert_file(&some, "x/y", "two", 3, 0400);
    AUTO(free) char *e3 = project("", "{'secret':{'name':'se'}}", &secret);
    assert_string_equal(e3, "");
    assert_file(&secret, "key", "secret", 6, 0640);
    assert_file(&secret, "plain", "text", 4, 0640);
}

FACT(missing_objects_and_keys_have_the_kubelets_messages)
{
    static const struct {
        const char *source, *message;
    } cases[] = {
        { "{'configMap':{'name':'no'}}", "configmap \"no\" not found" },
        { "{'configMap':{'name':'no'}},{'secret':{'name':'se'}},{'secret':{'name':'neither'}}",
          "[configmap \"no\" not found, secret \"neither\" not found]" },
        { "{'configMap':{'name':'no','optional':true}}", "" },
        { "{'configMap':{'name':'cm','items':[{'key':'z','path':'z'}]}}",
          "configmap references non-existent config key: z" },
        { "{'configMap':{'name':'cm','optional':true,'items':[{'key':'z','path':'z'}]}}", "" },
        { "{'secret':{'name':'no'}}", "secret \"no\" not found" },
        { "{'secret':{'name':'se','items':[{'key':'z','path':'z'}]}}", "references non-existent secret key: z" },
        { "{'configMap':{'name':'cm','items':[{'key':'a','path':'../x'}]}}",
          "invalid path \"../x\": must be relative, without \"..\"" },
        { "{'downwardAPI':{'items':[{'path':'f','fieldRef':{'fieldPath':'spec.nonsense'}}]}}",
          "unsupported fieldPath: spec.nonsense" },
        { "{'serviceAccountToken':{'path':'t','expirationSeconds':77}}",
          "failed to fetch token: there is no API server" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(payload_done) struct payload p = { 0 };
        AUTO(free) char *message = project("", cases[i].source, &p);
        assert_string_equal(message, cases[i].message);
    }
}

FACT(fields_are_files)
{
    AUTO(payload_done) struct payload p = { 0 };
    AUTO(free)
    char *e = project("",
                      "{'downwardAPI':{'items':[{'path':'name','fieldRef':{'fieldPath':'metadata.name'}},"
                      "{'path':'labels','mode':292,'fieldRef':{'fieldPath':'metadata.labels'}}]}}",
                      &p);
    assert_string_equal(e, "");
    assert_file(&p, "name", "p", 1, 0640);
    assert_file(&p, "labels", "x=\"y\"", 5, 0444);
}

FACT(a_token_belongs_to_the_one_user_of_all_containers)
{
    static const struct {
        const char *spec;
        mode_t mode;
        bool has_uid;
    } cases[] = {
        { "", 0640, false },
        { "'containers':[{'name':'a'}],", 0640, false },
        { "'securityContext':{'runAsUser':7},'containers':[{'name':'a'}],", 0600, true },
        { "'containers':[{'name':'a','securityContext':{'runAsUser':7}},"
          "{'name':'b','securityContext':{'runAsUser':7}}],",
          0600, true },
        { "'containers':[{'name':'a','securityContext':{'runAsUser':7}},"
          "{'name':'b','securityContext':{'runAsUser':8}}],",
          0640, false },
        { "'initContainers':[{'name':'i'}],'containers':[{'name':'a','securityContext':{'runAsUser':7}}],", 0640,
          false },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(payload_done) struct payload p = { 0 };
        AUTO(free) char *e = project(cases[i].spec, "{'serviceAccountToken':{'path':'t'}}", &p);
        assert_string_equal(e, "");
        assert_file(&p, "t", "tok", 3, cases[i].mode);
        assert_int_equal(p.files[0].has_uid, cases[i].has_uid);
        if (cases[i].has_uid)
            assert_int_equal(p.files[0].uid, 7);
    }
}

FACT(a_file_with_an_unclean_path_gets_its_owner)
{
    static const char *const sources[] = {
        "{'serviceAccountToken':{'path':'./d/t'}}",
        "{'serviceAccountToken':{'path':'d//t/'}}",
        "{'downwardAPI':{'items':[{'path':'d/./t','user':7,'fieldRef':{'fieldPath':'metadata.name'}}]}}",
    };
    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        AUTO(payload_done) struct payload p = { 0 };
        AUTO(free) char *e = project("'securityContext':{'runAsUser':7},'containers':[{'name':'a'}],", sources[i], &p);
        assert_string_equal(e, "");
        assert_string_equal(p.files[0].path, "d/t");
        assert_true(p.files[0].has_uid);
        assert_int_equal(p.files[0].uid, 7);
    }
}

FACT(tokens_differ_by_audience_and_lifetime)
{
    AUTO(payload_done) struct payload p = { 0 };
    AUTO(free)
    char *e = project("", "{'serviceAccountToken':{'path':'t','audience':'vault','expirationSeconds':600}}", &p);
    assert_string_equal(e, "");
    assert_file(&p, "t", "vaulted", 7, 0640);
}
