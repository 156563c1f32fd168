/* SPDX-License-Identifier: Apache-2.0 */
#include "outline.h"

#define COMPONENT(id, more)   "{'id':'" id "','source':{'digest':'d'}" more "}"
#define TRIGGER(type, config) "{'id':'t','trigger_type':'" type "','trigger_config':{" config "}}"
#define HTTP(route, id)       TRIGGER("http", "'route':'" route "','component':'" id "'")
#define STATIC(response)      TRIGGER("http", "'route':'/s','static_response':{" response "}")
#define EXECUTOR(executor)    TRIGGER("http", "'route':'/a','component':'a','executor':" executor)
#define COMMAND(id)           TRIGGER("command", "'component':'" id "'")
#define APP(top, triggers, a)                             \
    "{'spin_lock_version':0," top "'triggers':[" triggers \
    "],'components':[" COMPONENT("a", a) "," COMPONENT("b", "") "]}"
#define TOP(fields)        APP(fields ",", HTTP("/a", "a"), "")
#define TRIGGERS(triggers) APP("", triggers, "")
#define WITH(fields)       APP("'variables':{'who':{'default':'you'}},", HTTP("/a", "a"), "," fields)
#define OUTBOUND(hosts)    WITH("'metadata':{'allowed_outbound_hosts':[" hosts "]}")
#define HTTP_HOSTS(hosts)  WITH("'metadata':{'allowed_http_hosts':[" hosts "]}")
#define GREETING           WITH("'config':{'v':'hi {{ who }}{{\\twho}}!'}")

#define OLD(version, metadata, id, access)                                                                       \
    "{'spin_lock_version':" version ",'metadata':{'trigger':{'type':'http'}" metadata "},'triggers':[{'id':'" id \
    "','trigger_type':'http','trigger_config':{'route':'/a','component':'a'}}],"                                 \
    "'components':[{'id':'a','source':{'digest':'d'},'metadata':{" access "}}]}"

FACT(only_the_format_of_spin_1_allows_all_databases)
{
    static const struct outline_case cases[] = {
        { OLD("0", "", "trigger--a", ""), .expected = "a(http d redis://*:* mysql://*:* postgres://*:*) /a>a" },
        { OLD("1", "", "trigger--a", ""), .expected = "a(http d) /a>a" },
        { OLD("0", ",'triggers':{}", "trigger--a", ""), .expected = "a(http d) /a>a" },
        { OLD("0", "", "trigger-a", ""), .expected = "a(http d) /a>a" },
        { OLD("0", "", "trigger--a", "'allowed_outbound_hosts':['redis://x']"),
          .expected = "a(http d redis://x) /a>a" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(a_component_keeps_its_settings_and_files)
{
    static const struct outline_case cases[] = {
        { WITH("'env':{'A':'b'},'metadata':{'key_value_stores':['k'],'databases':['s']}"),
          .expected = "a(http d env:A=b store:k sqlite:s) /a>a" },
        { WITH("'files':[{'path':'1','inline':'YQ'},{'path':'2','inline':'YWI'},{'path':'3','inline':'YWJj'}]"),
          .expected = "a(http d 1<a> 2<ab> 3<abc>) /a>a" },
        { WITH(
              "'files':[{'path':'0','inline':'','digest':'e'},{'path':'p','inline':'YQ=='},{'path':'l','digest':'e'}]"),
          .expected = "a(http d 0<> p<a> l@e) /a>a" },
        { WITH("'files':[{'path':'f','inline':'Y'}]"),
          .expected = "error: component a: file \"f\": its inline content is not base64" },
        { WITH("'files':[{'path':'f'}]"), .expected = "error: component a: file \"f\": it has neither" },
        { WITH("'files':[{'path':'a/../../b','digest':'e'}]"),
          .expected = "error: component a: file \"a/../../b\": it is not inside" },
        { WITH("'id':'../x'"), .expected = "error: component ../x: its id is not a valid name" },
        { WITH("'id':'.'"), .expected = "error: component .: its id is not a valid name" },
        { WITH("'id':'b'"), .expected = "error: component b: another component has the same id" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(variables_come_from_the_environment)
{
    static const struct outline_case cases[] = {
        { GREETING, .expected = "a(http d v=hi {{ who }}{{\twho}}!) /a>a", .env = { "who=x" } },
        { GREETING, .expected = "a(http d v=hi {{ who }}{{\twho}}!) set:who=x /a>a", .env = { "WHO=x" } },
        { GREETING, .expected = "a(http d v=hi {{ who }}{{\twho}}!) set:who= /a>a",
          .env = { "SPIN_VARIABLE_WHO=", "WHO=x" } },
        { WITH("'config':{'v':'{{ no }}'}"),
          .expected = "error: component a: variable v: the application declares no variable \"no\"",
          .env = { "NO=1" } },
        { WITH("'config':{'v':'{{ who'}"), .expected = "error: component a: variable v: it has \"{{\" without" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(hosts_are_checked_and_converted)
{
    static const struct outline_case cases[] = {
        { OUTBOUND("'https://{{ who }}.test'"), .expected = "a(http d https://{{ who }}.test) /a>a" },
        { OUTBOUND("'{{no}}'"), .expected = "error: component a: allowed_outbound_hosts: the application declares no" },
        { HTTP_HOSTS("'x:81','https://y:443/','self'"),
          .expected = "a(http d http://x:81 https://x:81 http://y https://y http://self) /a>a" },
        { HTTP_HOSTS("'x','insecure:allow-all'"), .expected = "a(http d http://*:* https://*:* http://self) /a>a" },
        { HTTP_HOSTS("'x/path'"), .expected = "error: component a: allowed_http_hosts: \"x/path\" is not" },
        { HTTP_HOSTS("'ftp://x'"), .expected = "error: component a: allowed_http_hosts: \"ftp://x\" is not" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(routes_are_normalized)
{
    static const struct outline_case cases[] = {
        { TRIGGERS(HTTP("x/", "a") "," HTTP("/", "a") "," HTTP("\\/\\u0079\\\\", "a")),
          .expected = "a(http d) /x>a >a /y\\>a" },
        { TRIGGERS(HTTP("/x", "a") "," HTTP("/x", "b")), .expected = "a(http d)b(http d) /x>b" },
        { TOP("'metadata':{'trigger':{'type':'http','base':'/v1/'}}"), .expected = "a(http d) /v1/a>a" },
        { TOP("'metadata':{'triggers':{'http':{'base':'v2'}}}"), .expected = "a(http d) /v2/a>a" },
        { TRIGGERS(TRIGGER("http", "'route':{'private':true},'component':'b'")), .expected = "b(http d)" },
        { TRIGGERS(TRIGGER("http", "'route':{'private':false},'component':'b'")),
          .expected = "error: trigger t: its route is neither" },
        { TRIGGERS(HTTP("/*/x", "a")),
          .expected = "error: trigger t: route \"/*/x\": nothing may follow the wildcard" },
        { TRIGGERS(HTTP("/:", "a")), .expected = "error: trigger t: route \"/:\": a parameter has no name" },
        { TRIGGERS(HTTP("/", "c")), .expected = "error: trigger t: there is no component \"c\"" },
        { TRIGGERS(TRIGGER("http", "'route':'/'")),
          .expected = "error: trigger t: it needs either a component or a static_response" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(static_responses_need_no_component)
{
    static const struct outline_case cases[] = {
        { TRIGGERS(STATIC("")), .expected = " /s>200" },
        { TRIGGERS(STATIC("'status_code':410")), .expected = " /s>410" },
        { TRIGGERS(STATIC("'status_code':65736")),
          .expected = "error: trigger t: static_response: status_code 65736 is not" },
        { TRIGGERS(STATIC("'headers':{'a':'b\\nc: d'}")),
          .expected = "error: trigger t: static_response: header \"a\" has an invalid" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(the_trigger_sets_the_role)
{
    static const struct outline_case cases[] = {
        { TRIGGERS(EXECUTOR("null")), .expected = "a(http d) /a>a" },
        { TRIGGERS(EXECUTOR("{'type':'spin'}")), .expected = "a(http d) /a>a" },
        { TRIGGERS(EXECUTOR("{'type':'wagi'}")), .expected = "a(wagi d) /a>a${SCRIPT_NAME} ${ARGS}" },
        { TRIGGERS(HTTP("/x", "a") "," EXECUTOR("{'type':'wagi','entrypoint':'_start','argv':'-v'}")),
          .expected = "a(wagi d) /x>a-v /a>a-v" },
        { TRIGGERS(EXECUTOR("{'type':'wagi','entrypoint':'f'}")),
          .expected = "error: trigger t: its Wagi entrypoint is \"f\"" },
        { TRIGGERS(EXECUTOR("{'type':'cgi'}")), .expected = "error: trigger t: its executor \"cgi\"" },
        { TRIGGERS(COMMAND("b") "," COMMAND("a")), .expected = "b(command d)" },
        { TRIGGERS(COMMAND("b") "," HTTP("/", "a")), .expected = "a(http d)b(task d) >a" },
        { TRIGGERS(TRIGGER("sqs", "'component':'b'")), .expected = "error: trigger t: its type is \"sqs\"" },
        { TRIGGERS(""), .expected = "error: the application has no trigger" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

#define REDIS(config) TRIGGER("redis", "'component':'a'," config)
#define MQTT(settings, config) \
    APP("'metadata':{'triggers':{'mqtt':{'address':'m'" settings "}}},", TRIGGER("mqtt", "'component':'b'," config), "")

FACT(message_triggers_become_subscriptions)
{
    static const struct outline_case cases[] = {
        { APP("'metadata':{'triggers':{'redis':{'address':'r'}}},",
              REDIS("'channel':'c'") "," REDIS("'channel':'d','address':'s'"), ""),
          .expected = "a(redis d) c@r>a d@s>a" },
        { APP("'metadata':{'trigger':{'type':'redis','address':'r'}},", REDIS("'channel':'c'"), ""),
          .expected = "a(redis d) c@r>a" },
        { TRIGGERS(REDIS("'channel':'c','address':'r'") "," HTTP("/", "a") "," COMMAND("a")),
          .expected = "a(redis d) >a c@r>a" },
        { TRIGGERS(REDIS("'channel':'c'")), .expected = "error: trigger t: it has no address" },
        { TRIGGERS(REDIS("'address':'r'")), .expected = "error: trigger t: channel" },
        { TRIGGERS(REDIS("'channel':'c','adress':'r'")), .expected = "error: trigger t: adress: unknown field" },
        { MQTT(",'username':'u','password':'p','keep_alive_interval':'30'", "'topic':'t/#','qos':'2'"),
          .expected = "b(mqtt d) t/#@m>b u:p qos2 30s" },
        { MQTT("", "'topic':'t','qos':1"), .expected = "b(mqtt d) t@m>b : qos1 0s" },
        { MQTT("", "'topic':'t','qos':'3'"), .expected = "error: trigger t: qos: \"3\" is not a number from 0 to 2" },
        { MQTT(",'keep_alive_interval':'65536'", "'topic':'t'"),
          .expected = "error: trigger t: application.trigger.mqtt: keep_alive_interval" },
        { MQTT(",'password':'{{ x }}'", "'topic':'t'"),
          .expected = "error: trigger t: password: the application declares no variable" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(components_can_be_left_out)
{
    static const struct outline_case cases[] = {
        { TRIGGERS(TRIGGER("redis", "'component':'a'") "," HTTP("/b", "b") "," STATIC("")),
          .expected = "b(http d) /b>b /s>200", .env = { "SPIN_COMPONENTS_TO_RETAIN=,b," } },
        { TRIGGERS(COMMAND("b") "," HTTP("/", "a") "," STATIC("")), .expected = "b(command d)",
          .env = { "SPIN_COMPONENTS_TO_RETAIN=b" } },
        { GREETING, .expected = "error: SPIN_COMPONENTS_TO_RETAIN: there is no component \"x\"",
          .env = { "SPIN_COMPONENTS_TO_RETAIN=a, x" } },
        { GREETING, .expected = "error: SPIN_COMPONENTS_TO_RETAIN lists no component",
          .env = { "SPIN_COMPONENTS_TO_RETAIN=" } },
        { OUTBOUND("'http://b.spin.internal:80'"), .expected = "error: component a: it may call http://b.",
          .env = { "SPIN_COMPONENTS_TO_RETAIN=a" } },
        { OUTBOUND("'http://*.spin.internal'"), .expected = "error: component a: it may call http://*.",
          .env = { "SPIN_COMPONENTS_TO_RETAIN=a,b" } },
        { OUTBOUND("'http://a.spin.internal','http://b.spin.internal.test'"),
          .expected = "a(http d http://a.spin.internal http://b.spin.internal.test) /a>a",
          .env = { "SPIN_COMPONENTS_TO_RETAIN=a" } },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(requirements_are_checked)
{
    static const struct outline_case cases[] = {
        { WITH("'host_requirements':{'middleware':'required','gpu':'optional'}"), .expected = "a(http d) /a>a" },
        { WITH("'host_requirements':{'gpu':'required'}"), .expected = "error: component a: it requires gpu" },
        { WITH("'dependencies':{'a:b/c':{}}"),
          .expected = "error: component a: its dependencies or middleware are not composed" },
        { WITH("'trigger_dependencies':{'middleware':[{}]}"),
          .expected = "error: component a: its dependencies or middleware are not composed" },
        { TOP("'host_requirements':{'gpu':'required'}"), .expected = "error: the application requires gpu" },
        { TOP("'must_understand':['magic']"),
          .expected = "error: must_understand: this node does not support \"magic\"" },
        { "{'spin_lock_version':2}", .expected = "error: spin_lock_version is 2" },
        { "{", .expected = "error: the application's description:" },
    };

    check_outlines(spin_read, cases, ARRAY_LEN(cases));
}

FACT(only_database_interfaces_need_the_drivers)
{
    assert_true(spin_is_database_import("fermyon:spin/redis"));
    assert_true(spin_is_database_import("spin:postgres/postgres@4.0.0"));
    assert_false(spin_is_database_import("fermyon:spin/redis-types"));
    assert_false(spin_is_database_import("fermyon:spin/sqlite@2.0.0"));
}
