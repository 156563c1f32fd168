/* SPDX-License-Identifier: Apache-2.0 */
#include "outline.h"

#define V1(more)                                                            \
    "{'spin_version':'1','name':'n','trigger':{'type':'http','base':'/v'}," \
    "'component':[{'id':'My_App','source':'m','trigger':{'route':'/a'}" more "}]}"
#define V2(more)      "{'spin_manifest_version':2,'application':{'name':'n'}," more "}"
#define TRIGGER(more) "'trigger':{'http':[{'route':'/a','component':'a'" more "}]}"
#define WITH(more)    V2(TRIGGER("") ",'component':{'a':{'source':'m'," more "}}")
#define INLINE(more)  "{'component':{'source':'m'}," more "}"

FACT(version_1_allows_databases_unless_it_lists_outbound_hosts)
{
    static const struct outline_case cases[] = {
        { V1(""), .expected = "my-app(http m redis://*:* mysql://*:* postgres://*:*) /v/a>my-app" },
        { V1(",'allowed_outbound_hosts':[],'allowed_http_hosts':['x'],'config':{'k':'v'}"),
          .expected = "my-app(http m http://x https://x k=v) /v/a>my-app" },
    };

    check_outlines(spin_read_manifest, cases, ARRAY_LEN(cases));
}

FACT(version_2_has_named_and_inline_components)
{
    static const struct outline_case cases[] = {
        { WITH(
              "'environment':{'A':'b'},'sqlite_databases':['s'],'key_value_stores':['k'],'variables':{'v':'w'},'build':{'command':'x'}"),
          .expected = "a(http m env:A=b store:k sqlite:s v=w) /a>a" },
        { WITH(
              "'allowed_outbound_hosts':['http://x'],'files':['*.c',{'source':'s','destination':'/'}],'exclude_files':['x*']"),
          .expected = "a(http m http://x *.c> s>/ !x*) /a>a" },
        { V2("'trigger':{'http':[" INLINE("'route':'/a'") "," INLINE("'route':'/b','id':'x_y'") "]}"),
          .expected =
              "http-trigger1-component(http m)inline-component1(http m) /a>http-trigger1-component /b>inline-component1" },
        { V2("'trigger':{'command':[" INLINE("'id':'job'") "]},'component':{'unused':{'source':{'url':'u'}}}"),
          .expected = "job-component(command m)" },
    };

    check_outlines(spin_read_manifest, cases, ARRAY_LEN(cases));
}

FACT(errors_name_the_field)
{
    static const struct outline_case cases[] = {
        { "{}", .expected = "error: spin_manifest_version is missing" },
        { "{'spin_manifest_version':'2'}", .expected = "error: spin_manifest_version is \"2\"" },
        { V1(",'variables':{'a':'b'}"), .expected = "error: component[0].variables: unknown field" },
        { V2("'variables':{'v':{}}"), .expected = "error: variable v: it needs either a default or required = true" },
        { V2("'component':{'a':{}}"), .expected = "error: component a: it has no source" },
        { V2(TRIGGER(",'rout':1")), .expected = "error: trigger a-http-trigger: rout: unknown field" },
        { V2(TRIGGER(",'dependencies':{'middleware':[{'path':'p'}]}")),
          .expected = "error: trigger a-http-trigger: it has middleware" },
        { WITH("'source':{'url':'u','digest':'d'}"),
          .expected = "error: component a: its source is a URL or a registry package" },
        { WITH("'dependencies':{'a:b':'1'}"), .expected = "error: component a: it has dependencies" },
        { WITH("'files':[{'source':'s','destination':'/../x'}]"),
          .expected = "error: component a: files[0]: the destination \"/../x\" contains" },
        { WITH("'exclude_files':['[a']"),
          .expected = "error: component a: exclude_files[0]: the pattern has \"[\" without" },
    };

    check_outlines(spin_read_manifest, cases, ARRAY_LEN(cases));
}
