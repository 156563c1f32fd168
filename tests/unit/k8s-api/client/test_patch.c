/* SPDX-License-Identifier: Apache-2.0 */
#include "k8s/patch.h"

#include "fact.h"
#include "k8s/node.h"
#include "k8s/pod.h"

struct patch_case {
    const char *before, *after, *patch; /* patch NULL: nothing */
};

static void check(enum k8s_patch_type how, const struct json_type *type, const struct patch_case *c)
{
    struct k8s_object *a = NULL, *b = NULL;
    struct err err = ERR_INIT;
    AUTO(buf_done) struct buf out = BUF_INIT(100000);
    if (k8s_decode(type, fact_json(c->before), strlen(c->before), &a, &err) < 0 ||
        k8s_decode(type, fact_json(c->after), strlen(c->after), &b, &err) < 0)
        fail_msg("%s", err.msg);
    bool differs = k8s_patch_diff(how, type, k8s_object_get(a), k8s_object_get(b), &out);
    k8s_object_unref(a);
    k8s_object_unref(b);
    assert_int_equal(differs, c->patch != NULL);
    assert_string_equal(buf_str(&out), c->patch ? fact_json(c->patch) : "");
}

FACT(only_differences_are_sent)
{
    static const struct patch_case cases[] = {
        { "{}", "{}", NULL },
        { "{'status':{'phase':'Running'}}", "{'status':{'phase':'Running'}}", NULL },
        { "{'status':{'phase':'Pending','podIP':'1'}}", "{'status':{'phase':'Running','podIP':'1'}}",
          "{'status':{'phase':'Running'}}" },
        { "{'status':{'reason':'Evicted','message':'m'}}", "{'status':{'message':'m'}}", "{'status':{'reason':null}}" },
        { "{'metadata':{'labels':{'a':'1','b':'2','c':'3'}}}", "{'metadata':{'labels':{'a':'1','b':'9','d':'4'}}}",
          "{'metadata':{'labels':{'c':null,'b':'9','d':'4'}}}" },
        { "{'metadata':{'labels':{'a':'1'}}}", "{}", "{'metadata':{'labels':{'a':null}}}" },
        { "{'status':{'startTime':'2026-01-02T03:04:05Z'}}", "{'status':{'startTime':'2026-01-02T03:04:06Z'}}",
          "{'status':{'startTime':'2026-01-02T03:04:06Z'}}" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        check(K8S_STRATEGIC_MERGE_PATCH, &k8s_pod_type, &cases[i]);
}

FACT(lists_with_a_key_merge_by_it)
{
    static const struct patch_case cases[] = {
        { "{'status':{'conditions':[{'type':'A','status':'True'},{'type':'B','status':'True'}]}}",
          "{'status':{'conditions':[{'type':'B','status':'False'},{'type':'C','status':'True'}]}}",
          "{'status':{'conditions':[{'$patch':'delete','type':'A'},{'type':'B','status':'False'},"
          "{'type':'C','status':'True'}]}}" },
        { "{'status':{'podIPs':[{'ip':'10.0.0.1'}]}}", "{'status':{'podIPs':[{'ip':'10.0.0.2'}]}}",
          "{'status':{'podIPs':[{'$patch':'delete','ip':'10.0.0.1'},{'ip':'10.0.0.2'}]}}" },
        { "{'status':{'podIPs':[{'ip':'10.0.0.1'}]}}", "{}",
          "{'status':{'podIPs':[{'$patch':'delete','ip':'10.0.0.1'}]}}" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        check(K8S_STRATEGIC_MERGE_PATCH, &k8s_pod_type, &cases[i]);
}

FACT(a_key_that_repeats_replaces_the_list)
{
    check(K8S_STRATEGIC_MERGE_PATCH, &k8s_node_type,
          &(struct patch_case){
              "{'status':{'addresses':[{'type':'InternalIP','address':'1'}]}}",
              "{'status':{'addresses':[{'type':'InternalIP','address':'1'},{'type':'InternalIP','address':'2'}]}}",
              "{'status':{'addresses':[{'$patch':'replace'},{'type':'InternalIP','address':'1'},"
              "{'type':'InternalIP','address':'2'}]}}" });
}

FACT(quantities_are_compared_by_their_text)
{
    static const struct patch_case cases[] = {
        { "{'status':{'capacity':{'cpu':'2','memory':'1Gi'}}}",
          "{'status':{'capacity':{'cpu':'2000m','memory':'2Gi'}}}", "{'status':{'capacity':{'memory':'2Gi'}}}" },
        { "{'status':{'capacity':{'cpu':'2','example.com/x':'1'}}}", "{'status':{'capacity':{'cpu':'2'}}}",
          "{'status':{'capacity':{'example.com/x':null}}}" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        check(K8S_STRATEGIC_MERGE_PATCH, &k8s_node_type, &cases[i]);
}

FACT(a_merge_patch_replaces_every_list)
{
    check(K8S_MERGE_PATCH, &k8s_pod_type,
          &(struct patch_case){ "{'status':{'conditions':[{'type':'A','status':'True'}]}}",
                                "{'status':{'conditions':[{'type':'A','status':'False'}]}}",
                                "{'status':{'conditions':[{'type':'A','status':'False'}]}}" });
}

FACT(container_statuses_are_replaced_as_a_whole)
{
    check(
        K8S_STRATEGIC_MERGE_PATCH, &k8s_pod_type,
        &(struct patch_case){ "{'status':{'containerStatuses':[{'name':'a','ready':false,'restartCount':0,'image':'i',"
                              "'imageID':''}]}}",
                              "{'status':{'containerStatuses':[{'name':'a','ready':true,'restartCount':0,'image':'i',"
                              "'imageID':''}]}}",
                              "{'status':{'containerStatuses':[{'name':'a','ready':true,"
                              "'restartCount':0,'image':'i','imageID':''}]}}" });
}

FACT(a_status_patch_names_the_object_it_means)
{
    struct k8s_pod_status before = { .phase = "Pending" }, after = { .phase = "Running" };
    AUTO(buf_done) struct buf out = BUF_INIT(1000);
    assert_true(k8s_patch_status(&k8s_pod_status_type, &before, &after, "u1", &out));
    assert_string_equal(buf_str(&out), fact_json("{'metadata':{'uid':'u1'},'status':{'phase':'Running'}}"));
    buf_clear(&out);
    assert_false(k8s_patch_status(&k8s_pod_status_type, &after, &after, "u1", &out));
    assert_int_equal(out.len, 0);
}
