/* SPDX-License-Identifier: Apache-2.0 */
#include "base/limits.h"
#include "base/str.h"
#include "fact_object.h"
#include "fixture.h"
#include "k8s/config_map.h"
#include "k8s/secret.h"

/* Builds the environment of the container with these fields; fails the test on an error unless message is given. */
static void build(struct env *e, const char *container, const char **ret_skipped, const char *message)
{
    const struct k8s_pod *pod = pod_with_container(container);
    struct err err = ERR_INIT;
    env_init(e, arena);
    int r = env_build(e, pod, &pod->spec.containers.items[0], &facts, &fetched, ret_skipped, &err);
    if (!message && r < 0)
        fail_msg("%s", err.msg);
    if (message) {
        assert_true(r < 0);
        assert_string_equal(err.msg, message);
        assert_string_equal(err.reason, "CreateContainerConfigError");
    }
}

ALL_FACTS(fixture_setup, fixture_teardown);

FACT(later_sources_win)
{
    const char *skipped = NULL;
    struct env e;
    build(&e,
          "'envFrom':[{'configMapRef':{'name':'cm'}},{'secretRef':{'name':'se'}},"
          "{'prefix':'P_','configMapRef':{'name':'cm'}}],"
          "'env':[{'name':'PLAIN','value':'env'},{'name':'X','value':'1'},{'name':'X','value':'$(X)2'}],",
          &skipped, NULL);
    assert_string_equal(env_get(&e, "A"), "from se");
    assert_string_equal(env_get(&e, "P_A"), "from cm");
    assert_string_equal(env_get(&e, "odd.key-1"), "odd");
    assert_string_equal(env_get(&e, "E"), "");
    assert_string_equal(env_get(&e, "RAW"), "\x80\xff");
    assert_string_equal(env_get(&e, "PLAIN"), "env");
    assert_string_equal(env_get(&e, "X"), "12");
    assert_null(env_get(&e, "bad=key"));
    assert_string_equal(
        skipped,
        "Keys [bad=key] from the EnvFrom configMap ns/cm were skipped since they are considered invalid "
        "environment variable names.\nKeys [P_bad=key] from the EnvFrom configMap ns/cm were skipped since they "
        "are considered invalid environment variable names.\n");
    env_done(&e);
}

FACT(the_last_mention_of_a_repeated_source_counts)
{
    const char *skipped = NULL;
    struct env e;
    build(&e,
          "'envFrom':[{'configMapRef':{'name':'cm'}},{'secretRef':{'name':'se'}},{'configMapRef':{'name':'cm'}},"
          "{'secretRef':{'name':'se'}},{'configMapRef':{'name':'cm'}}],",
          &skipped, NULL);
    assert_string_equal(env_get(&e, "A"), "from cm");
    env_done(&e);
}

/* Each of the sources has the same 100 keys, and the same prefix of 1,000 bytes. */
static int build_from_sources(size_t sources, size_t config_maps, struct err *err)
{
    AUTO(arena_unref) struct arena *own = arena_new(SIZE_MAX);
    AUTO(fetched_done) struct fetched_set set = { .len = 0 };
    AUTO(strv_free) char **names = strv_new();
    AUTO(buf_done) struct buf text = BUF_TEXT;
    const char *skipped = NULL;
    struct env e;

    buf_puts(&text, "{'data':{");
    for (size_t i = 0; i < 100; i++)
        buf_printf(&text, "%s'k%zu':''", i > 0 ? "," : "", i);
    buf_puts(&text, "}}");
    AUTO(k8s_object_unref) struct k8s_object *map = fact_object(&k8s_config_map_type, buf_str(&text));

    for (size_t i = 0; i < config_maps; i++) {
        strv_pushf(&names, "m%zu", i);
        fetched_add(&set, &(struct reference){ .kind = REFERENCE_CONFIG_MAP, .name = names[i] }, map);
    }
    buf_clear(&text);
    buf_puts(&text, "'envFrom':[");
    for (size_t i = 0; i < sources; i++)
        buf_printf(&text, "%s{'prefix':'%01000d','configMapRef':{'name':'%s'}}", i > 0 ? "," : "", 0,
                   names[i % config_maps]);
    buf_puts(&text, "],");
    const struct k8s_pod *pod = pod_with_container(buf_str(&text));

    env_init(&e, own);
    const int r = env_build(&e, pod, &pod->spec.containers.items[0], &facts, &set, &skipped, err);

    env_done(&e);
    return r;
}

FACT(sources_that_override_each_other_cause_bounded_work)
{
    struct err err = ERR_INIT;

    assert_int_equal(build_from_sources(100, 2, &err), 0);
    assert_int_equal(build_from_sources(100, 100, &err), -E2BIG);
    assert_string_equal(err.msg, "envFrom: the names of the variables exceed 8 MiB, including the overridden ones");
    assert_string_equal(err.reason, "CreateContainerConfigError");
}

FACT(references_see_what_stands_before_them)
{
    const char *skipped = NULL;
    struct env e;
    build(&e,
          "'envFrom':[{'configMapRef':{'name':'cm'}}],"
          "'env':[{'name':'EARLY','value':'$(LATE)'},{'name':'LATE','value':'late'},"
          "{'name':'AGAIN','value':'$(LATE) $(A) $(MY_DB_SERVICE_HOST)'},"
          "{'name':'NAME','valueFrom':{'fieldRef':{'fieldPath':'metadata.name'}}},"
          "{'name':'HELLO','value':'hello $(NAME)'}],",
          &skipped, NULL);
    assert_string_equal(env_get(&e, "EARLY"), "$(LATE)");
    assert_string_equal(env_get(&e, "AGAIN"), "late from cm 10.96.0.9");
    assert_string_equal(env_get(&e, "HELLO"), "hello p");
    assert_string_equal(
        skipped, "Keys [bad=key] from the EnvFrom configMap ns/cm were skipped since they are considered invalid "
                 "environment variable names.\n");
    env_done(&e);
}

FACT(every_kind_of_source)
{
    const char *skipped = NULL;
    struct env e;
    build(&e,
          "'resources':{'limits':{'cpu':'2'}},"
          "'env':[{'name':'F','valueFrom':{'fieldRef':{'fieldPath':'spec.nodeName'}}},"
          "{'name':'R','valueFrom':{'resourceFieldRef':{'resource':'limits.cpu'}}},"
          "{'name':'C','valueFrom':{'configMapKeyRef':{'name':'cm','key':'A'}}},"
          "{'name':'S','valueFrom':{'secretKeyRef':{'name':'se','key':'A'}}},"
          "{'name':'T','valueFrom':{'secretKeyRef':{'name':'se','key':'PLAIN'}}},"
          "{'name':'OPT','valueFrom':{'configMapKeyRef':{'name':'no','key':'k','optional':true}}},"
          "{'name':'OPT2','valueFrom':{'secretKeyRef':{'name':'se','key':'no','optional':true}}},{'name':'NONE'}],",
          &skipped, NULL);
    assert_string_equal(env_get(&e, "F"), "n1");
    assert_string_equal(env_get(&e, "R"), "2");
    assert_string_equal(env_get(&e, "C"), "from cm");
    assert_string_equal(env_get(&e, "S"), "from se");
    assert_string_equal(env_get(&e, "T"), "text");
    assert_null(env_get(&e, "OPT"));
    assert_null(env_get(&e, "OPT2"));
    assert_string_equal(env_get(&e, "NONE"), "");
    assert_string_equal(skipped, "");
    env_done(&e);
}

FACT(what_is_missing_is_said)
{
    static const struct {
        const char *container, *message;
    } cases[] = {
        { "'envFrom':[{'configMapRef':{'name':'no'}}],", "configmap \"no\" not found" },
        { "'envFrom':[{'secretRef':{'name':'no'}}],", "secret \"no\" not found" },
        { "'env':[{'name':'X','valueFrom':{'configMapKeyRef':{'name':'no','key':'k'}}}],",
          "configmap \"no\" not found" },
        { "'env':[{'name':'X','valueFrom':{'secretKeyRef':{'name':'no','key':'k'}}}],", "secret \"no\" not found" },
        { "'env':[{'name':'X','valueFrom':{'configMapKeyRef':{'name':'cm','key':'k'}}}],",
          "couldn't find key k in ConfigMap ns/cm" },
        { "'env':[{'name':'X','valueFrom':{'secretKeyRef':{'name':'se','key':'k'}}}],",
          "couldn't find key k in Secret ns/se" },
        { "'env':[{'name':'X','valueFrom':{'fieldRef':{'fieldPath':'x.y'}}}],", "unsupported fieldPath: x.y" },
        { "'env':[{'name':'X','valueFrom':{'resourceFieldRef':{'resource':'limits.cpu','containerName':'no'}}}],",
          "container no not found" },
        { "'env':[{'name':'X','valueFrom':{'fileKeyRef':{'volumeName':'v','path':'p','key':'k'}}}],",
          "couldn't parse env file" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *skipped = NULL;
        struct env e;
        build(&e, cases[i].container, &skipped, cases[i].message);
        env_done(&e);
    }
}

FACT(optional_sources_may_be_missing)
{
    const char *skipped = NULL;
    struct env e;
    build(&e, "'envFrom':[{'configMapRef':{'name':'no','optional':true}},{'secretRef':{'name':'no','optional':true}}],",
          &skipped, NULL);
    assert_string_equal(skipped, "");
    env_done(&e);
}

FACT(names_are_unique_and_in_order)
{
    const char *skipped = NULL;
    struct env e;
    build(&e, "'env':[{'name':'B','value':'1'},{'name':'A','value':'2'},{'name':'B','value':'3'}],", &skipped, NULL);
    assert_string_equal(e.items[0].name, "B");
    assert_string_equal(e.items[0].value, "3");
    assert_string_equal(e.items[1].name, "A");
    for (size_t i = 0; i < e.len; i++)
        for (size_t k = 0; k < i; k++)
            assert_string_not_equal(e.items[i].name, e.items[k].name);
    env_done(&e);
}

FACT(an_environment_has_a_limit)
{
    AUTO(arena_unref) struct arena *small = arena_new(4096);
    AUTO(free) char *big = xmalloc(8193);
    struct env e;
    struct err err = ERR_INIT;
    memset(big, 'x', 8192);
    big[8192] = '\0';
    env_init(&e, small);
    assert_int_equal(env_set(&e, "A", "1", &err), 0);
    assert_int_equal(env_set(&e, "B", big, &err), -E2BIG);
    assert_string_equal(err.reason, "CreateContainerConfigError");
    assert_null(env_get(&e, "B"));
    env_done(&e);
}

FACT(a_full_environment_accepts_a_new_value_but_no_new_name)
{
    AUTO(arena_unref) struct arena *large = arena_new(16 * MIB);
    struct env e;

    env_init(&e, large);
    for (size_t i = 0; i < LIMIT_ENV_VARS; i++) {
        AUTO(free) char *name = xasprintf("V%zu", i);

        assert_int_equal(env_set(&e, name, "old", NULL), 0);
    }
    assert_int_equal(env_set(&e, "V0", "new", NULL), 0);
    assert_string_equal(env_get(&e, "V0"), "new");
    assert_int_equal(env_set(&e, "OTHER", "new", NULL), -E2BIG);
    env_done(&e);
}

FACT(a_value_with_a_nul_is_refused_by_the_name_of_its_variable)
{
    static const char *const cases[][2] = {
        { "'env':[{'name':'V','valueFrom':{'secretKeyRef':{'name':'nul','key':'K'}}}],", "V" },
        { "'env':[{'name':'V','valueFrom':{'configMapKeyRef':{'name':'nul','key':'a.b'}}}],", "V" },
        { "'envFrom':[{'prefix':'P_','secretRef':{'name':'nul'}}],", "P_K" },
        { "'envFrom':[{'configMapRef':{'name':'nul'}}],", "K" },
        { "'envFrom':[{'secretRef':{'name':'text'}}],", "T" },
        { "'env':[{'name':'V','valueFrom':{'secretKeyRef':{'name':'text','key':'T'}}}],", "V" },
        { "'envFrom':[{'secretRef':{'name':'nul'}}],'env':[{'name':'V','value':'$(K)'},{'name':'K','value':''}],",
          "V" },
        { "'envFrom':[{'secretRef':{'name':'nul'}}],'env':[{'name':'K','value':'replaced'}],", NULL },
        { "'env':[{'name':'V','valueFrom':{'configMapKeyRef':{'name':'nul','key':'FINE'}}}],", NULL },
    };
    AUTO(k8s_object_unref) struct k8s_object *secret = fact_object(&k8s_secret_type, "{'data':{'K':'YQBi'}}");
    AUTO(k8s_object_unref)
    struct k8s_object *map = fact_object(
        &k8s_config_map_type, "{'data':{'FINE':'x','K':'a\\u0000b','a.b':'\\u0000'},'binaryData':{'B':'AA=='}}");
    AUTO(k8s_object_unref) struct k8s_object *text = fact_object(&k8s_secret_type, "{'stringData':{'T':'\\u0000'}}");
    struct fetched items[] = { { .kind = REFERENCE_SECRET, .name = "nul", .object = secret },
                               { .kind = REFERENCE_SECRET, .name = "text", .object = text },
                               { .kind = REFERENCE_CONFIG_MAP, .name = "nul", .object = map } };
    const struct fetched_set before = fetched;
    const char *skipped = NULL;
    struct env e;

    fetched = (struct fetched_set){ .items = items, .len = ARRAY_LEN(items) };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free)
        char *message =
            xasprintf("invalid environment variable \"%s\": its value contains a NUL byte", str_or(cases[i][1], ""));

        build(&e, cases[i][0], &skipped, cases[i][1] ? message : NULL);
        env_done(&e);
    }
    /* As with a kubelet, binaryData never becomes a variable. */
    build(&e, "'env':[{'name':'V','valueFrom':{'configMapKeyRef':{'name':'nul','key':'B'}}}],", &skipped,
          "couldn't find key B in ConfigMap ns/nul");
    env_done(&e);
    fetched = before;
}
