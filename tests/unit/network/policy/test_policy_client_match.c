/* SPDX-License-Identifier: Apache-2.0 */
/* Which policies make other nodes need a pod's address. */
#include "client_match.h"

#include "base/mem.h"
#include "fact_object.h"
#include "policy_driver.h"

#define FROM(peer)      "'ingress':[{'from':[" peer "]}]"
#define ROLE(role)      "'podSelector':{'matchLabels':{'role':'" role "'}}"
#define NAMESPACE(name) "'namespaceSelector':{'matchLabels':{'kubernetes.io/metadata.name':'" name "'}}"

/* The client has the label role=job, and is in the namespace "shop". */
static bool may_admit_job(const char *namespace_, const char *spec)
{
    static const char *const address = "10.1.0.2";
    AUTO(policy_driver_free) struct policy_driver *driver = policy_driver_new();
    AUTO(free) char *json = xasprintf("{'metadata':{'name':'p'},'spec':{%s}}", spec);
    AUTO(k8s_object_unref) struct k8s_object *policy = fact_object(&stored_policy_type, json);
    AUTO(k8s_object_unref)
    struct k8s_object *job = fact_object(&k8s_pod_type, "{'metadata':{'namespace':'shop','labels':{'role':'job'}}}");
    struct policy_pod *pod = policy_pod_new_local(job, (struct rt_strings){ &address, 1 }, "oar1");

    policy_plan_set_pod(driver->plan, "shop", "job", pod);
    assert_false(policy_plan_may_admit_client(driver->plan, pod));
    policy_plan_set_policy(driver->plan, namespace_, "p", policy);
    return policy_plan_may_admit_client(driver->plan, pod);
}

FACT(a_selector_that_matches_the_pod_needs_its_address)
{
    assert_true(may_admit_job("shop", FROM("{" ROLE("job") "}")));
    assert_true(may_admit_job("shop", FROM("{'podSelector':{}}")));
    assert_true(may_admit_job("kube-system", FROM("{'namespaceSelector':{}}")));
    assert_true(may_admit_job("other", FROM("{" NAMESPACE("shop") "," ROLE("job") "}")));
    assert_true(may_admit_job("other", FROM("{'namespaceSelector':{'matchLabels':{'team':'unknown'}}}")));
}

FACT(other_policies_do_not)
{
    assert_false(may_admit_job("shop", FROM("{" ROLE("web") "}")));
    assert_false(may_admit_job("other", FROM("{" ROLE("job") "}")));
    assert_false(may_admit_job("other", FROM("{" NAMESPACE("monitoring") "}")));
    assert_false(may_admit_job("shop", FROM("{'ipBlock':{'cidr':'10.0.0.0/8'}}")));
    assert_false(may_admit_job("shop", "'ingress':[{}]"));
    assert_false(may_admit_job("shop", "'policyTypes':['Egress'],'egress':[{'to':[{" ROLE("job") "}]}]"));
}
