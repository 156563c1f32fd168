/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "wasm/spin.h"

#define HELLO                 "{'id':'hello','source':{'digest':'sha256:1'}"
#define HTTP(to)              "{'id':'t','trigger_type':'http','trigger_config':{'route':'/...'," to "}}"
#define APP(rest)             "{'spin_lock_version':1," rest "}"
#define WITH(component, rest) APP(rest "'triggers':[" HTTP("'component':'hello'") "],'components':[" component "]")

static int read_app(const char *text, const char *const *env, struct arena *arena, struct spin_application *ret,
                    struct err *err)
{
    static const char *const none[] = { NULL };
    struct rt_strings all = { env ? env : none, 0 };

    while (all.items[all.len])
        all.len++;
    return spin_read(fact_json(text), strlen(text), &all, arena, ret, err);
}

FACT(an_application_is_read_as_its_environment_has_it)
{
    static const char text[] = APP(
        "'variables':{'who':{'default':'you'},'key':{'secret':true}},"
        "'triggers':[" HTTP(
            "'component':'hello','executor':{'type':'http'}") ","
                                                              "{'trigger_type':'http','trigger_config':{'route':{'private':true},'component':'inner'}},"
                                                              "{'trigger_type':'http','trigger_config':{'route':'/gone','static_response':{'status_code':410,'body':'x'}}}],"
                                                              "'components':[{'id':'hello','source':{'digest':'sha256:1'},'env':{'A':'b'},"
                                                              "'config':{'greeting':'hello {{ who }}!','secret':'{{key}}'},'files':[{'path':'/a/b','inline':'aGk='}],"
                                                              "'metadata':{'description':'x','allowed_outbound_hosts':['https://{{ who }}.test'],"
                                                              "'key_value_stores':['default']}},"
                                                              "{'id':'inner','source':{'digest':'sha256:2'},'metadata':{'databases':['d']}}]");
    static const char *const env[] = { "SPIN_VARIABLE_WHO=world", NULL };
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct spin_application a;
    struct err err = ERR_INIT;

    if (read_app(text, env, arena, &a, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(a.app.parts.len, 2);
    assert_string_equal(json_map_get(&a.app.parts.items[0].variables, "greeting"), "hello world!");
    assert_null(json_map_get(&a.app.parts.items[0].variables, "secret")); /* it has no value */
    assert_string_equal(a.app.parts.items[0].hosts.items[0], "https://world.test");
    assert_string_equal(a.app.parts.items[0].stores.items[0], "default");
    assert_string_equal(a.app.parts.items[0].env.items[0], "A=b");
    assert_int_equal(a.app.parts.items[1].stores.len, 0);
    assert_string_equal(a.modules[1].digest, "sha256:2");
    assert_int_equal(a.files_len, 1);
    assert_memory_equal(a.files[0].content.inline_.data, "hi", 2);
    assert_int_equal(a.app.routes.len, 4); /* nobody outside has one for the private one */
    assert_string_equal(a.app.routes.items[3].host, "inner.spin.internal");
    assert_int_equal(a.app.routes.items[1].status, 410);
}

FACT(components_can_be_left_out)
{
    static const char text[] = APP("'triggers':[" HTTP(
        "'component':'hello'") ","
                               "{'trigger_type':'http','trigger_config':{'route':'/b','component':'b'}}],"
                               "'components':[" HELLO "},{'id':'b','source':{'digest':'sha256:2'}}]");
    static const char *const env[] = { "SPIN_COMPONENTS_TO_RETAIN=x, b", NULL };
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    struct spin_application a;

    assert_int_equal(read_app(text, env, arena, &a, NULL), 0);
    assert_int_equal(a.app.parts.len, 1);
    assert_string_equal(a.app.routes.items[0].pattern, "/b");
    assert_int_equal(a.app.routes.items[0].part, 0);
}

FACT(what_cannot_be_run_is_refused_in_words)
{
    static const char *const cases[][2] = {
        { "{", "the application's description: " },
        { "{'spin_lock_version':2}", "the description is of version 2, and this node knows 0 and 1" },
        { APP("'must_understand':['magic']"),
          "the description has a field \"magic\" that must be understood, and is not" },
        { APP("'host_requirements':{'gpu':'required'}"),
          "the application requires gpu, which this node does not offer" },
        { WITH(HELLO ",'host_requirements':{'gpu':'required'}}", ""),
          "component hello: it requires gpu, which this node does not offer" },
        { WITH(HELLO ",'dependencies':{'a:b/c':{}}}", ""),
          "component hello: it has dependencies that are not composed: push it with Spin 3.2 or newer" },
        { WITH("{'id':'hello','source':{'content_type':'x'}}", ""), "component hello: it has no source" },
        { WITH("{'id':'../x','source':{'digest':'sha256:1'}}", ""), "component ../x: its id is no name" },
        { WITH("{'id':'.','source':{'digest':'sha256:1'}}", ""), "component .: its id is no name" },
        { WITH(HELLO ",'files':[{'path':'a/../../b','digest':'sha256:1'}]}", ""),
          "component hello: file \"a/../../b\" has no content, or no place in the component's folder" },
        { WITH(HELLO ",'metadata':{'allowed_outbound_hosts':['https://{{ no }}']}}", ""),
          "component hello: allowed_outbound_hosts: the variable \"no\" has no value: set SPIN_VARIABLE_no" },
        { WITH(HELLO ",'config':{'a':'{{ b'}}", ""),
          "component hello: variable a: \"{{ b\" is no text with variables such as {{ name }}" },
        { APP("'components':[" HELLO "}],'triggers':[{'id':'r','trigger_type':'redis','trigger_config':{}}]"),
          "trigger r: it is of type \"redis\": this node serves http triggers; run others as a Job" },
        { APP("'components':[" HELLO "}],'triggers':[" HTTP("'component':'other'") "]"),
          "trigger t: there is no component \"other\"" },
        { APP("'components':[" HELLO "}],'triggers':[" HTTP("'component':'hello','executor':{'type':'wagi'}") "]"),
          "trigger t: its executor \"wagi\" is not offered on this node" },
        { APP("'components':[" HELLO "}],'triggers':[" HTTP("'x':1") "]"),
          "trigger t: it names either a component or a static_response" },
        { APP("'components':[" HELLO "}]"), "the application has no route that anybody could ask for" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
        struct spin_application a;
        struct err err = ERR_INIT;

        if (read_app(cases[i][0], NULL, arena, &a, &err) >= 0)
            fail_msg("%s: taken", cases[i][0]);
        if (!str_has_prefix(err.msg, cases[i][1]))
            fail_msg("%s: \"%s\", not \"%s\"", cases[i][0], err.msg, cases[i][1]);
    }
}
