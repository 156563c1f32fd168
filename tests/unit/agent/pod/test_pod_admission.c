/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/admission.h"

#include "decide/node_selector.h"
#include "fixture.h"

static const struct json_pair label_items[] = { { "disk", "ssd" }, { "kubernetes.io/os", "linux" }, { "rank", "5" } };
static const struct json_map labels = { label_items, ARRAY_LEN(label_items) };

static struct k8s_resource allocatable_items[4];
static struct k8s_resource_list allocatable;
static struct admission_node node;

static void setup(void)
{
    allocatable_items[0] = (struct k8s_resource){ "cpu", k8s_quantity_from_value(2, K8S_DECIMAL_SI) };
    allocatable_items[1] = (struct k8s_resource){ "ephemeral-storage", k8s_quantity_from_value(1000, K8S_DECIMAL_SI) };
    allocatable_items[2] = (struct k8s_resource){ "memory", k8s_quantity_from_value(4ll << 30, K8S_BINARY_SI) };
    allocatable_items[3] = (struct k8s_resource){ "pods", k8s_quantity_from_value(2, K8S_DECIMAL_SI) };
    allocatable = (struct k8s_resource_list){ allocatable_items, 4 };
    node = (struct admission_node){ .name = "n1", .labels = &labels, .allocatable = &allocatable };
}
EACH_FACT(setup, scene_done);

struct rule {
    const char *spec, *reason, *message; /* reason NULL: admitted */
};

static void check(const struct rule *rules, size_t len, struct ledger_entry *others, size_t others_len)
{
    const struct pod_ledger ledger = { .allocatable = &allocatable, .entries = others, .len = others_len };
    for (size_t i = 0; i < len; i++) {
        scene_use("{%s}", rules[i].spec);
        const struct admission_result refusal = admission_check_node(scene.pod, &node, &ledger, scene.arena);
        bool refused = refusal.outcome == ADMISSION_REJECTED;
        if (refused != (rules[i].reason != NULL) || !str_eq(refusal.reason, rules[i].reason) ||
            (rules[i].message && !str_eq(refusal.message, rules[i].message)))
            fail_msg("%s: %s: %s", rules[i].spec, str_or(refusal.reason, "admitted"), str_or(refusal.message, ""));
    }
}

static struct ledger_entry holder(const struct k8s_object *o)
{
    return (struct ledger_entry){ .pod = POD(o), .held = ledger_requests_of(POD(o)), .role = LEDGER_HOLDS };
}

FACT(rules_about_the_pod_itself)
{
    static const struct rule rules[] = {
        { "'spec':{}", NULL, NULL },
        { "'spec':{'os':{'name':'linux'}}", NULL, NULL },
        { "'spec':{'os':{'name':'windows'}}", "PodOSNotSupported",
          "Failed to admit pod as the OS field doesn't match node OS" },
        { "'metadata':{'labels':{'kubernetes.io/os':'windows'}},'spec':{}", "PodOSSelectorNodeLabelDoesNotMatch",
          NULL },
        { "'spec':{'nodeName':'n1'}", NULL, NULL },
        { "'spec':{'nodeName':'n2'}", "NodeName",
          "Predicate NodeName failed: node(s) didn't match the requested node name" },
        { "'spec':{'securityContext':{'supplementalGroupsPolicy':'Strict'}}", "SupplementalGroupsPolicyNotSupported",
          NULL },
        { "'spec':{'securityContext':{'sysctls':[{'name':'net.ipv4.tcp_syncookies','value':'1'}]}}", NULL, NULL },
        { "'spec':{'securityContext':{'sysctls':[{'name':'net/ipv4/tcp_notsent_lowat','value':'1'}]}}", NULL, NULL },
        { "'spec':{'securityContext':{'sysctls':[{'name':'net/ipv4/conf/e.1/mtu','value':'1'}]}}", "SysctlForbidden",
          "forbidden sysctl: \"net.ipv4.conf.e/1.mtu\" not allowlisted" },
        { "'spec':{'securityContext':{'sysctls':[{'name':'kernel.msgmax','value':'1'}]}}", "SysctlForbidden",
          "forbidden sysctl: \"kernel.msgmax\" not allowlisted" },
        { "'spec':{'hostNetwork':true,'securityContext':{'sysctls':[{'name':'net.ipv4.tcp_syncookies','value':'1'}]}}",
          "SysctlForbidden", "forbidden sysctl: \"net.ipv4.tcp_syncookies\" not allowed with host Net enabled" },
        { "'spec':{'securityContext':{'appArmorProfile':{'type':'RuntimeDefault'}}}", "AppArmor",
          "Cannot enforce AppArmor: AppArmor is not enabled on the host" },
        { "'spec':{'containers':[{'name':'a','securityContext':{'appArmorProfile':{'type':'Localhost'}}}]}", "AppArmor",
          NULL },
        { "'spec':{'securityContext':{'appArmorProfile':{'type':'Unconfined'}}}", NULL, NULL },
        { "'spec':{'containers':[{'name':'a','restartPolicyRules':[{'action':'RestartAllContainers','exitCodes':"
          "{'operator':'In','values':[1]}}]}]}",
          "PodFeatureUnsupported",
          "Pod requires node features that are not available: RestartAllContainersOnContainerExits" },
    };
    check(rules, ARRAY_LEN(rules), NULL, 0);
}

#define LACKS(features) "PodFeatureUnsupported", "Pod requires node features that are not available: " features

FACT(a_pod_that_needs_an_undeclared_feature_is_rejected)
{
    static const struct rule rules[] = {
        { "'spec':{'podNetwork':'Default'}", NULL, NULL },
        { "'spec':{'podNetwork':'Isolated'}", LACKS("NetworkIsolatedPods") },
        { "'spec':{'initContainers':[{'name':'a','hostCgroupNamespace':false}]}", LACKS("CgroupNamespacesSupport") },
        { "'spec':{'containers':[{'name':'a','securityContext':{'cgroupOptions':{}}}]}", NULL, NULL },
        { "'spec':{'containers':[{'name':'a','securityContext':{'cgroupOptions':{'mountMode':'ReadOnly'}}}]}",
          LACKS("CgroupOptions") },
        { "'spec':{'securityContext':{'seccompProfile':{'type':'OCI'}}}", LACKS("SecurityProfileOCI") },
        { "'spec':{'podNetwork':'Isolated','containers':[{'name':'a','securityContext':{'seccompProfile':{'type':'OCI'}}}]}",
          LACKS("NetworkIsolatedPods, SecurityProfileOCI") },
        { "'spec':{'volumes':[{'name':'v','projected':{'sources':[{'podCertificate':{'keyType':'ED25519'}}]}}]}", NULL,
          NULL },
        { "'spec':{'volumes':[{'name':'v','projected':{'sources':[{'podCertificate':{'keyType':'MLDSA65'}}]}}]}",
          LACKS("PodCertificateMLDSA") },
        { "'spec':{},'status':{'extraNodeAllocatableResources':[{'limits':{'cpu':'1'}}]}",
          LACKS("DRAExtraNodeAllocatableResources") },
        { "'spec':{'resources':{'limits':{'pids':'200'}}}", "PerPodPIDLimitNotSupported", NULL },
    };
    check(rules, ARRAY_LEN(rules), NULL, 0);
}

#define APP_ARMOR_ANNOTATION(value)                                                                \
    "'metadata':{'annotations':{'container.apparmor.security.beta.kubernetes.io/a':'" value "'}}," \
    "'spec':{'containers':[{'name':'a'}]}"

FACT(an_app_armor_annotation_is_enforced_or_refused)
{
    static const struct rule without[] = {
        { APP_ARMOR_ANNOTATION("localhost/mine"), "AppArmor", NULL },
        { APP_ARMOR_ANNOTATION("runtime/default"), "AppArmor", NULL },
        { APP_ARMOR_ANNOTATION("unconfined"), NULL, NULL },
    };
    static const struct rule with[] = {
        { APP_ARMOR_ANNOTATION("localhost/mine"), NULL, NULL },
        { APP_ARMOR_ANNOTATION("localhost/"), "AppArmor",
          "Cannot enforce AppArmor: invalid empty AppArmor profile name" },
        { APP_ARMOR_ANNOTATION("localhost/ "), "AppArmor", NULL },
    };

    check(without, ARRAY_LEN(without), NULL, 0);
    node.app_armor = true;
    check(with, ARRAY_LEN(with), NULL, 0);
}

FACT(sysctls_that_the_administrator_allows)
{
    static const char *const allowed[] = { "kernel.msg*", NULL };
    static const struct rule rules[] = {
        { "'spec':{'securityContext':{'sysctls':[{'name':'kernel.msgmax','value':'1'}]}}", NULL, NULL },
        { "'spec':{'securityContext':{'sysctls':[{'name':'kernel.sem','value':'1'}]}}", "SysctlForbidden", NULL },
    };
    node.unsafe_sysctls = allowed;
    check(rules, ARRAY_LEN(rules), NULL, 0);
}

FACT(resources_beside_others)
{
    AUTO(k8s_object_unref)
    struct k8s_object *other =
        fixture_pod("{'spec':{'containers':[{'name':'a','resources':{'requests':{'cpu':'1500m','memory':'3Gi'}}}]}}");
    struct ledger_entry others[] = { holder(other), holder(other) };
    static const struct rule fits[] = {
        { "'spec':{'containers':[{'name':'a','resources':{'requests':{'cpu':'500m','memory':'1Gi'}}}]}", NULL, NULL },
        { "'spec':{'containers':[{'name':'a','resources':{'requests':{'cpu':'501m'}}}]}", "OutOfcpu",
          "Node didn't have enough resource: cpu, requested: 501, used: 1500, capacity: 2000" },
        { "'spec':{'containers':[{'name':'a','resources':{'requests':{'memory':'2Gi'}}}]}", "OutOfmemory",
          "Node didn't have enough resource: memory, requested: 2147483648, used: 3221225472, capacity: 4294967296" },
        { "'spec':{'containers':[{'name':'a','resources':{'requests':{'ephemeral-storage':'1001'}}}]}",
          "OutOfephemeral-storage", NULL },
        { "'spec':{'containers':[{'name':'a','resources':{'requests':{'hugepages-512Mi':'1Gi'}}}]}",
          "OutOfhugepages-512Mi", NULL },
    };
    static const struct rule full[] = {
        { "'spec':{}", "OutOfpods", "Node didn't have enough resource: pods, requested: 1, used: 2, capacity: 2" },
    };
    check(fits, ARRAY_LEN(fits), others, 1);
    check(full, ARRAY_LEN(full), others, 2);
    allocatable_items[0].quantity = k8s_quantity_from_value(1, K8S_DECIMAL_SI); /* shrunk below what is used */
    static const struct rule shrunk[] = { { "'spec':{}", NULL, NULL } };
    check(shrunk, ARRAY_LEN(shrunk), others, 1);
}

FACT(host_ports)
{
    AUTO(k8s_object_unref)
    struct k8s_object *other = fixture_pod(
        "{'spec':{'containers':[{'name':'a','ports':[{'containerPort':80,'hostPort':8080},"
        "{'containerPort':81,'hostPort':8081,'hostIP':'10.0.0.1'}]}],'initContainers':["
        "{'name':'i','ports':[{'hostPort':7000}]},{'name':'s','restartPolicy':'Always','ports':[{'hostPort':7001}]}]}}");
    struct ledger_entry others[] = { holder(other) };
    static const struct rule rules[] = {
        { "'spec':{'containers':[{'name':'a','ports':[{'containerPort':80}]}]}", NULL, NULL },
        { "'spec':{'containers':[{'name':'a','ports':[{'containerPort':9,'hostPort':8080}]}]}", "NodePorts",
          "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports" },
        { "'spec':{'containers':[{'name':'a','ports':[{'containerPort':9,'hostPort':8080,'protocol':'UDP'}]}]}", NULL,
          NULL },
        { "'spec':{'containers':[{'name':'a','ports':[{'containerPort':9,'hostPort':8081,'hostIP':'10.0.0.2'}]}]}",
          NULL, NULL },
        { "'spec':{'containers':[{'name':'a','ports':[{'containerPort':9,'hostPort':8081}]}]}", "NodePorts", NULL },
        { "'spec':{'containers':[{'name':'a','ports':[{'containerPort':9,'hostPort':8081,'hostIP':'::'}]}]}", NULL,
          NULL },
        { "'spec':{'containers':[{'name':'a','ports':[{'hostPort':7000}]}]}", NULL, NULL },
        { "'spec':{'containers':[{'name':'a','ports':[{'hostPort':7001}]}]}", "NodePorts", NULL },
        { "'spec':{'initContainers':[{'name':'a','ports':[{'hostPort':8080}]}]}", NULL, NULL },
        { "'spec':{'hostNetwork':true,'containers':[{'name':'a','ports':[{'containerPort':8080}]}]}", "NodePorts",
          NULL },
    };
    check(rules, ARRAY_LEN(rules), others, 1);
}

FACT(node_affinity_operators)
{
    static const struct {
        const char *term;
        bool matches;
    } cases[] = {
        { "{'matchExpressions':[{'key':'disk','operator':'In','values':['hdd','ssd']}]}", true },
        { "{'matchExpressions':[{'key':'disk','operator':'In','values':['hdd']}]}", false },
        { "{'matchExpressions':[{'key':'none','operator':'In','values':['x']}]}", false },
        { "{'matchExpressions':[{'key':'disk','operator':'NotIn','values':['hdd']}]}", true },
        { "{'matchExpressions':[{'key':'none','operator':'NotIn','values':['x']}]}", true },
        { "{'matchExpressions':[{'key':'disk','operator':'NotIn','values':['ssd']}]}", false },
        { "{'matchExpressions':[{'key':'disk','operator':'Exists'}]}", true },
        { "{'matchExpressions':[{'key':'none','operator':'Exists'}]}", false },
        { "{'matchExpressions':[{'key':'none','operator':'DoesNotExist'}]}", true },
        { "{'matchExpressions':[{'key':'disk','operator':'DoesNotExist'}]}", false },
        { "{'matchExpressions':[{'key':'rank','operator':'Gt','values':['4']}]}", true },
        { "{'matchExpressions':[{'key':'rank','operator':'Gt','values':['5']}]}", false },
        { "{'matchExpressions':[{'key':'rank','operator':'Lt','values':['6']}]}", true },
        { "{'matchExpressions':[{'key':'disk','operator':'Lt','values':['6']}]}", false },
        { "{'matchExpressions':[{'key':'rank','operator':'Near','values':['5']}]}", false },
        { "{'matchExpressions':[{'key':'disk','operator':'Exists'},{'key':'none','operator':'Exists'}]}", false },
        { "{'matchFields':[{'key':'metadata.name','operator':'In','values':['n1']}]}", true },
        { "{'matchFields':[{'key':'metadata.name','operator':'NotIn','values':['n1']}]}", false },
        { "{}", false },
        { "{},{'matchExpressions':[{'key':'disk','operator':'Exists'}]}", true },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        scene_use("{'spec':{'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':"
                  "{'nodeSelectorTerms':[%s]}}}}}",
                  cases[i].term);
        if (node_selector_matches(scene.pod, &labels, "n1") != cases[i].matches)
            fail_msg("%s", cases[i].term);
    }
    static const struct rule rules[] = {
        { "'spec':{'nodeSelector':{'disk':'ssd'}}", NULL, NULL },
        { "'spec':{'nodeSelector':{'disk':'hdd'}}", "NodeAffinity",
          "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector" },
    };
    check(rules, ARRAY_LEN(rules), NULL, 0);
}

FACT(taints_that_drive_pods_away_must_be_tolerated)
{
    static const struct k8s_taint taints[] = { { .key = "oarsman.dev/node", .effect = "NoSchedule" },
                                               { .key = "level", .value = "5", .effect = "NoExecute" } };
    static const struct rule rules[] = {
        { "'spec':{}", "TaintToleration",
          "Predicate TaintToleration failed: node(s) had taints that the pod didn't tolerate" },
        { "'spec':{'tolerations':[{'operator':'Exists'}]}", NULL, NULL },
        { "'metadata':{'annotations':{'kubernetes.io/config.source':'file'}},'spec':{}", NULL, NULL },
        { "'spec':{'tolerations':[{'key':'level','operator':'Exists','effect':'NoExecute'}]}", NULL, NULL },
        { "'spec':{'tolerations':[{'key':'level','operator':'Exists','effect':'NoSchedule'}]}", "TaintToleration",
          NULL },
        { "'spec':{'tolerations':[{'key':'level','value':'5'}]}", NULL, NULL },
        { "'spec':{'tolerations':[{'key':'level','operator':'Equal','value':'6'}]}", "TaintToleration", NULL },
        { "'spec':{'tolerations':[{'key':'level','operator':'Gt','value':'4'}]}", NULL, NULL },
        { "'spec':{'tolerations':[{'key':'level','operator':'Lt','value':'5'}]}", "TaintToleration", NULL },
        { "'spec':{'tolerations':[{'key':'level','operator':'Gt','value':'x'}]}", "TaintToleration", NULL },
        { "'spec':{'tolerations':[{'key':'other','operator':'Exists'}]}", "TaintToleration", NULL },
    };
    node.taints = taints;
    node.taints_len = ARRAY_LEN(taints);
    check(rules, ARRAY_LEN(rules), NULL, 0);
    node.taints_len = 1; /* the other effects are the scheduler's */
    static const struct rule without[] = { { "'spec':{}", NULL, NULL } };
    check(without, 1, NULL, 0);
}

static struct admission_result answer_to(const char *spec)
{
    scene_use("%s", spec);
    return admission_check_node(scene.pod, &node, &(struct pod_ledger){ .allocatable = &allocatable }, scene.arena);
}

FACT(labels_and_taints_that_may_be_old_are_read_anew_before_they_refuse)
{
    static const char no_label[] = "{'spec':{'nodeSelector':{'gpu':'yes'}}}";
    static const char elsewhere[] = "{'spec':{'nodeName':'n2','nodeSelector':{'gpu':'yes'}}}";
    static const struct k8s_taint taint = { .key = "level", .effect = "NoExecute" };
    node.may_be_old = true;
    assert_int_equal(answer_to(no_label).outcome, ADMISSION_NEEDS_FRESH_NODE);
    assert_int_equal(answer_to(elsewhere).outcome, ADMISSION_REJECTED); /* whatever the labels are */
    assert_string_equal(answer_to(elsewhere).reason, "NodeAffinity");
    node.taints = &taint;
    node.taints_len = 1;
    assert_int_equal(answer_to("{'spec':{}}").outcome, ADMISSION_NEEDS_FRESH_NODE);
    node.may_be_old = false;
    assert_int_equal(answer_to(no_label).outcome, ADMISSION_REJECTED);
    assert_string_equal(answer_to(no_label).reason, "NodeAffinity");
}

FACT(the_first_rule_in_order_gives_the_reason)
{
    static const struct rule rules[] = {
        { "'spec':{'nodeName':'n2','nodeSelector':{'gpu':'yes'},'containers':[{'name':'a','resources':{'requests':"
          "{'cpu':'9'}}}]}",
          "OutOfcpu", NULL },
        { "'spec':{'nodeName':'n2','nodeSelector':{'gpu':'yes'}}", "NodeAffinity", NULL },
        { "'spec':{'nodeName':'n2','hostNetwork':true,'hostUsers':false}", "NodeName", NULL },
    };
    check(rules, ARRAY_LEN(rules), NULL, 0);
}

FACT(a_pod_that_has_run_or_is_being_deleted_skips_the_checks)
{
    static const struct {
        const char *pod;
        bool is_checked;
    } cases[] = {
        { "{'spec':{}}", true },
        { "{'status':{'phase':'Pending'}}", true },
        { "{'status':{'phase':'Running'}}", false },
        { "{'status':{'phase':'Succeeded'}}", false },
        { "{'status':{'phase':'Failed'}}", false },
        { "{'metadata':{'deletionTimestamp':'2026-01-01T00:00:30Z'}}", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(k8s_object_unref) struct k8s_object *pod = fixture_pod(cases[i].pod);

        if (admission_is_needed(POD(pod)) != cases[i].is_checked)
            fail_msg("%s", cases[i].pod);
    }
}
