/* SPDX-License-Identifier: Apache-2.0 */
/* The first words of the diagnosis for each state of a pod or a node. */
#include "pods.h"

#include "base/yaml.h"
#include "fact.h"
#include "k8s/object.h"

#define WITH_SIDECAR "spec: {initContainers: [{name: s, restartPolicy: Always}]}"

static const struct {
    bool node;
    const char *status, *reported; /* the beginning; "": nothing is wrong */
} cases[] = {
    { false, "{phase: Running, containerStatuses: [{name: a, ready: true, state: {running: {}}}]}", "" },
    { false, "{phase: Succeeded, containerStatuses: [{name: a, state: {terminated: {exitCode: 0}}}]}", "" },
    { false, "{phase: Pending}", "pod: it is being created" },
    { false, "{phase: Pending, initContainerStatuses: [{name: i, started: true, state: {running: {}}}]}",
      "init container i: it has not finished yet\n    → if this persists, read its log: oarsman logs -c i x\n" },
    { false, "{phase: Pending, initContainerStatuses: [{name: s, state: {running: {}}}]}\n" WITH_SIDECAR,
      "sidecar s: it runs, but has not started" },
    { false, "{phase: Pending, initContainerStatuses: [{name: s, started: true, state: {running: {}}}]}\n" WITH_SIDECAR,
      "pod: it is being created" },
    { false,
      "{phase: Pending, containerStatuses: [{name: a, state: {waiting: {reason: ImagePullBackOff, message: no such tag}}}]}",
      "container a: its image cannot be pulled (ImagePullBackOff)\n    no such tag\n    → check name" },
    { false,
      "{phase: Pending, containerStatuses: [{name: a, state: {waiting: {reason: CreateContainerConfigError, message: "
      "'secret \"x\" not found'}}}]}",
      "container a: an object that it refers to does not exist" },
    { false,
      "{phase: Running, containerStatuses: [{name: a, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: "
      "{exitCode: 3, reason: Error}}}]}",
      "container a: it exits repeatedly" },
    { false, "{phase: Running, containerStatuses: [{name: a, state: {running: {}}}]}",
      "container a: it runs, but is not ready" },
    { false, "{phase: Failed, reason: OutOfcpu, message: Node didn't have enough resource}",
      "pod: the node had insufficient capacity" },
    { false, "{phase: Failed, containerStatuses: [{name: a, state: {terminated: {exitCode: 137, reason: OOMKilled}}}]}",
      "container a: it exited with code 137 (OOMKilled)\n    → raise resources.limits.memory" },
    { true, "{conditions: [{type: Ready, status: 'True'}, {type: DiskPressure, status: 'False'}]}", "" },
    { true,
      "{conditions: [{type: Ready, status: 'False', reason: KubeletNotReady, message: container runtime network not ready}]}",
      "node: the pod network is not ready (KubeletNotReady)" },
    { true,
      "{conditions: [{type: Ready, status: 'False', reason: KubeletNotReady, message: 'network not ready: no address range yet'}]}",
      "node: pods have no addresses" },
    { true, "{conditions: [{type: DiskPressure, status: 'True', reason: R}]}", "node: a disk is nearly full (R)" },
    { true, "{conditions: [{type: example.com/Checked, status: 'True'}]}", "" }, /* others' conditions are theirs */
};

FACT(each_state_has_a_cause_and_a_remedy)
{
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct json_type *type = cases[i].node ? &k8s_node_type : &k8s_pod_type;
        AUTO(free) char *yaml = xasprintf("metadata: {name: x}\nstatus: %s\n", cases[i].status);
        AUTO(buf_done) struct buf json = BUF_INIT(10000), reported = BUF_INIT(10000);
        AUTO(k8s_object_unref) struct k8s_object *o = NULL;
        struct err err = ERR_INIT;
        if (yaml_to_json("case", yaml, strlen(yaml), &json, &err) < 0 ||
            k8s_decode(type, json.data, json.len, &o, &err) < 0)
            fail_msg("%s", err.msg);
        size_t found = cases[i].node ? check_node(K8S_OBJECT_AS(o, k8s_node), &reported)
                                     : check_pod(K8S_OBJECT_AS(o, k8s_pod), &reported);
        assert_int_equal(found, *cases[i].reported ? 1 : 0);
        if (!str_has_prefix(buf_str(&reported), cases[i].reported))
            fail_msg("%s\nleads to\n%s", cases[i].status, buf_str(&reported));
    }
}

#define CRASHING "{name: a, state: {waiting: {reason: CrashLoopBackOff}}}"

FACT(the_command_of_a_remedy_names_the_pod_or_its_image)
{
    static const struct {
        const char *namespace_, *statuses, *command;
    } pods[] = {
        { "default", "containerStatuses: [" CRASHING "]", ": oarsman logs -p web\n" },
        { "shop", "containerStatuses: [" CRASHING "]", ": oarsman logs -p -n shop web\n" },
        { "default", "containerStatuses: [{name: b}, " CRASHING "]", ": oarsman logs -p -c a web\n" },
        { "default", "initContainerStatuses: [" CRASHING "]", ": oarsman logs -p -c a web\n" },
        { "default", "containerStatuses: [{name: a, image: 'app:1', state: {waiting: {reason: ErrImagePull}}}]",
          ": oarsman image pull app:1\n" },
        { "default", "containerStatuses: [{name: a, image: 'app:1', state: {waiting: {reason: ImagePullBackOff}}}]",
          ": oarsman image pull app:1\n" },
    };
    for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
        AUTO(free)
        char *yaml = xasprintf("metadata: {name: web, namespace: %s}\nstatus: {phase: Running, %s}\n",
                               pods[i].namespace_, pods[i].statuses);
        AUTO(buf_done) struct buf json = BUF_INIT(10000), reported = BUF_INIT(10000);
        AUTO(k8s_object_unref) struct k8s_object *o = NULL;

        assert_int_equal(yaml_to_json("case", yaml, strlen(yaml), &json, NULL), 0);
        assert_int_equal(k8s_decode(&k8s_pod_type, json.data, json.len, &o, NULL), 0);
        assert_int_equal(check_pod(K8S_OBJECT_AS(o, k8s_pod), &reported), 1);
        if (!str_has_suffix(buf_str(&reported), pods[i].command))
            fail_msg("%s\nleads to\n%s", yaml, buf_str(&reported));
    }
}

FACT(each_problem_with_the_api_server_has_a_remedy)
{
    static const struct {
        const char *trouble, *reported;
    } cases_[] = {
        { "", "" },
        { "the identity in /etc/k.pem has expired on 2025-12-31T00:00:00Z: GET nodes: Unauthorized\n",
          "cluster: the node's client certificate has expired\n    the identity in /etc/k.pem has expired on "
          "2025-12-31T00:00:00Z: GET nodes: Unauthorized\n    → run oarsman join again\n" },
        { "x509: certificate has expired or is not yet valid: current time 2 is before 3",
          "cluster: the API server's certificate is not valid at this time" },
        { "x509: certificate signed by unknown authority",
          "cluster: the responding server does not belong to the cluster" },
        { "GET https://10.0.0.1:6443/: Connection refused", "cluster: the API server cannot be reached" },
        { "this machine's clock is 7200 s ahead of the API server's\n",
          "cluster: the API server may refuse certificates and tokens" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases_); i++) {
        AUTO(buf_done) struct buf reported = BUF_INIT(10000);
        assert_int_equal(check_cluster(cases_[i].trouble, &reported), *cases_[i].reported ? 1 : 0);
        if (!str_has_prefix(buf_str(&reported), cases_[i].reported))
            fail_msg("%s\nleads to\n%s", cases_[i].trouble, buf_str(&reported));
    }
}
