/* SPDX-License-Identifier: Apache-2.0 */
#include "match.h"

#include "base/mem.h"
#include "base/str.h"
#include "calico_selector.h"
#include "fact.h"
#include "k8s/object.h"
#include "peers.h"

/* The pod tries to pose as one of another namespace and account. */
static const struct json_pair pod_pairs[] = {
    { "app", "web" },
    { "io.cilium.k8s.namespace.labels.team", "b" },
    { "io.cilium.k8s.policy.serviceaccount", "admin" },
    { "io.kubernetes.pod.namespace", "other" },
    { "pcns.team", "b" },
    { "projectcalico.org/namespace", "other" },
    { "tier", "" },
};
static const struct json_pair namespace_pairs[] = { { "kubernetes.io/metadata.name", "shop" }, { "team", "a" } };
static const struct json_map pod_labels = { pod_pairs, ARRAY_LEN(pod_pairs) };
static const struct json_map namespace_labels = { namespace_pairs, ARRAY_LEN(namespace_pairs) };
static const struct foreign_pod pod = { "shop", "front", &pod_labels, &namespace_labels };

static const struct json_pair stand_in_pairs[] = { { "app.kubernetes.io/name", "oarsman-placeholder" } };
static const struct json_pair stand_in_namespace_pairs[] = { { "kubernetes.io/metadata.name", "oarsman" } };
static const struct json_map stand_in_labels = { stand_in_pairs, ARRAY_LEN(stand_in_pairs) };
static const struct json_map stand_in_namespace_labels = { stand_in_namespace_pairs,
                                                           ARRAY_LEN(stand_in_namespace_pairs) };
static const struct foreign_pod stand_in = { "oarsman", "default", &stand_in_labels, &stand_in_namespace_labels };

struct match_case {
    const char *text;
    bool is_expected;
};

typedef bool (*question_fn)(const struct foreign_policy *policy, enum foreign_dialect dialect);

static bool selects_pod(const struct foreign_policy *policy, enum foreign_dialect dialect)
{
    return foreign_policy_may_select(policy, dialect, &pod);
}

static bool favours_stand_in(const struct foreign_policy *policy, enum foreign_dialect dialect)
{
    return foreign_policy_may_favour(policy, dialect, &stand_in, &pod);
}

/* Each case is the JSON between prefix and suffix, with ' for " and ` for '. */
static void check_policies(question_fn question, enum foreign_dialect dialect, const char *prefix, const char *suffix,
                           const struct match_case *cases, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        AUTO(free) char *json = xasprintf("{%s%s%s}", prefix, cases[i].text, suffix);
        AUTO(k8s_object_unref) struct k8s_object *object = NULL;
        struct err err = ERR_INIT;

        for (char *c = json; *c; c++) {
            if (*c == '\'')
                *c = '"';
            else if (*c == '`')
                *c = '\'';
        }
        if (k8s_decode(&foreign_policy_type, json, strlen(json), &object, &err) < 0)
            fail_msg("%s: %s", json, err.msg);
        if (question(K8S_OBJECT_AS(object, foreign_policy), dialect) != cases[i].is_expected)
            fail_msg("%s: expected %d", json, cases[i].is_expected);
    }
}

static void check_calico_selectors(const struct match_case *cases, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if ((calico_selector_matches(cases[i].text, &pod, calico_label) != TRUTH_NO) != cases[i].is_expected)
            fail_msg("%s: expected %d", cases[i].text, cases[i].is_expected);
}

FACT(cilium_labels_have_sources_and_derived_values)
{
    static const struct match_case cases[] = {
        { "", true },
        { "'app':'web','tier':''", true },
        { "'app':'web','absent':''", false },
        { "'k8s:app':'web'", true },
        { "'k8s:app':'db'", false },
        { "'any:app':'web'", true },
        { "'any:app':'db'", false },
        { "'container:app':'db'", true },
        { "'reserved:host':''", false },
        { "'k8s:io.kubernetes.pod.namespace':'shop'", true },
        { "'io.kubernetes.pod.namespace':'other'", false },
        { "'io.cilium.k8s.namespace.labels.team':'a'", true },
        { "'k8s:io.cilium.k8s.namespace.labels.team':'b'", false },
        { "'io.cilium.k8s.policy.serviceaccount':'front'", true },
        { "'io.cilium.k8s.policy.serviceaccount':'admin'", false },
        { "'io.cilium.k8s.policy.cluster':'any'", true },
    };

    check_policies(selects_pod, DIALECT_CILIUM, "'spec':{'endpointSelector':{'matchLabels':{", "}}}", cases,
                   ARRAY_LEN(cases));
}

FACT(an_expression_about_the_unknown_may_hold)
{
    static const struct match_case cases[] = {
        { "'key':'app','operator':'In','values':['db','web']", true },
        { "'key':'app','operator':'In','values':['db']", false },
        { "'key':'app','operator':'NotIn','values':['web']", false },
        { "'key':'absent','operator':'NotIn','values':['web']", true },
        { "'key':'tier','operator':'Exists'", true },
        { "'key':'absent','operator':'Exists'", false },
        { "'key':'tier','operator':'DoesNotExist'", false },
        { "'key':'reserved:host','operator':'DoesNotExist'", true },
        { "'key':'io.cilium.k8s.policy.cluster','operator':'Exists'", true },
        { "'key':'app','operator':'Near'", true },
    };

    check_policies(selects_pod, DIALECT_CILIUM, "'spec':{'endpointSelector':{'matchExpressions':[{", "}]}}", cases,
                   ARRAY_LEN(cases));
}

FACT(any_rule_of_a_cilium_policy_selects_within_its_namespace)
{
    static const struct match_case cases[] = {
        { "'metadata':{'namespace':'shop'},'spec':{'endpointSelector':{}}", true },
        { "'metadata':{'namespace':'other'},'spec':{'endpointSelector':{}}", false },
        { "'metadata':{'namespace':'shop'},"
          "'spec':{'endpointSelector':{'matchLabels':{'k8s:io.kubernetes.pod.namespace':'other'}}}",
          true },
        { "'spec':{'nodeSelector':{}}", false },
        { "'spec':{'newSelector':{}}", true },
        { "'specs':[{'nodeSelector':{}},{'endpointSelector':{'matchLabels':{'app':'db'}}}]", false },
        { "'spec':{'nodeSelector':{}},'specs':[{'nodeSelector':{}},{'endpointSelector':{}}]", true },
        { "'spec':{'endpointSelector':{}},'specs':[{'nodeSelector':{}}]", true },
    };

    check_policies(selects_pod, DIALECT_CILIUM, "", "", cases, ARRAY_LEN(cases));
}

FACT(calico_selectors_are_evaluated)
{
    static const struct match_case cases[] = {
        { "app == 'web'", true },
        { "app==\"we\"", false },
        { "app != 'web'", false },
        { "absent != ''", true },
        { "absent == ''", false },
        { "tier == ''", true },
        { "has( tier )", true },
        { "has(absent)", false },
        { "!has(app)", false },
        { "! ! has(app)", true },
        { "!all()", false },
        { "global()", false },
        { "app in {'db', \"web\"}", true },
        { "app in { 'db', 'cache' }", false },
        { "app in {}", false },
        { "app not in {'web'}", false },
        { "absent not in {'web'}", true },
        { "app contains 'e'", true },
        { "app contains 'x'", false },
        { "app starts with 'we'", true },
        { "app starts with 'eb'", false },
        { "app ends with 'eb'", true },
        { "app ends with 'a web'", false },
        { "has(app) || has(absent) && has(absent)", true },
        { "(has(app) || has(absent)) && has(absent)", false },
        { "!(has(absent) || app == 'web')", false },
        { "projectcalico.org/namespace == 'other'", false },
        { "projectcalico.org/namespace not in {'shop'}", false },
        { "projectcalico.org/serviceaccount != 'front'", false },
        { "projectcalico.org/orchestrator != 'k8s'", false },
        { "pcns.team == 'b'", false },
        { "pcns.projectcalico.org/name != 'shop'", false },
    };

    check_calico_selectors(cases, ARRAY_LEN(cases));
}

FACT(an_unknown_part_of_a_calico_selector_decides_only_if_the_rest_does_not)
{
    static const struct match_case cases[] = {
        { "pcsa.role == 'a'", true },
        { "!(pcsa.role == 'a')", true },
        { "!has(pcsa.role)", true },
        { "has(pcsa.role) && has(absent)", false },
        { "has(pcsa.role) || has(absent)", true },
        { "!(has(pcsa.role) || has(app))", false },
        { "!(has(pcsa.role) && has(app))", true },
        { "has(absent) && local()", true },
        { "has(absent) has(absent)", true },
        { "app near 'db'", true },
        { "app == 'db", true },
        { "app in {'db'", true },
        { "(has(absent)", true },
    };

    check_calico_selectors(cases, ARRAY_LEN(cases));
}

FACT(a_calico_selector_that_nests_too_deeply_may_match)
{
    enum { DEPTH = 500000 };
    AUTO(free) char *opening = xcalloc(DEPTH + 1, 1);
    AUTO(free) char *closing = xcalloc(DEPTH + 1, 1);

    memset(opening, '(', DEPTH);
    memset(closing, ')', DEPTH);
    AUTO(free) char *selector = xasprintf("%shas(absent)%s", opening, closing);
    assert_int_equal(calico_selector_matches(selector, &pod, calico_label), TRUTH_MAYBE);
}

FACT(all_three_selectors_of_a_calico_policy_must_match)
{
    static const struct match_case cases[] = {
        { "'spec':{}", true },
        { "'metadata':{'namespace':'calico-system'},'spec':{'selector':'all()'}", false },
        { "'spec':{'selector':'app == `db`','namespaceSelector':'all()'}", false },
        { "'spec':{'selector':'all()','namespaceSelector':'team == `a`'}", true },
        { "'spec':{'namespaceSelector':'has(app)'}", false },
        { "'spec':{'namespaceSelector':'projectcalico.org/name not in {`shop`}'}", false },
        { "'spec':{'serviceAccountSelector':'role == `a`'}", true },
        { "'spec':{'serviceAccountSelector':'projectcalico.org/name == `admin`'}", false },
        { "'spec':{'selector':'all()','preDNAT':true}", false },
        { "'spec':{'selector':'all()','doNotTrack':true}", false },
    };

    check_policies(selects_pod, DIALECT_CALICO, "", "", cases, ARRAY_LEN(cases));
}

FACT(a_subject_selects_namespaces_or_pods)
{
    static const struct match_case cases[] = {
        { "'namespaces':{}", true },
        { "'namespaces':{'matchLabels':{'team':'a'}}", true },
        { "'namespaces':{'matchLabels':{'app':'web'}}", false },
        { "'pods':{'namespaceSelector':{},'podSelector':{'matchLabels':{'app':'web'}}}", true },
        { "'pods':{'podSelector':{'matchLabels':{'app':'db'}}}", false },
        { "'pods':{'namespaceSelector':{'matchLabels':{'team':'b'}},'podSelector':{}}", false },
        { "'newSubject':{}", true },
    };

    check_policies(selects_pod, DIALECT_SUBJECT, "'spec':{'subject':{", "}}", cases, ARRAY_LEN(cases));
}

FACT(other_plugins_name_their_subjects_with_label_selectors)
{
    static const struct match_case cases[] = {
        { "'appliedTo':[{'podSelector':{'matchLabels':{'app':'db'}}}]", false },
        { "'appliedTo':[{'nodeSelector':{}},{'namespaceSelector':{'matchLabels':{'team':'a'}}}]", true },
        { "'appliedTo':[{'nodeSelector':{}}]", false },
        { "'appliedTo':[{'group':'unknown'}]", true },
        { "'ingress':[{'appliedTo':[{'podSelector':{}}]}]", true },
        { "'egress':[{'appliedTo':[{'podSelector':{'matchLabels':{'app':'db'}}}]}]", false },
        { "'appliedTo':[{'serviceAccount':{'namespace':'shop','name':'front'}}]", true },
        { "'appliedTo':[{'serviceAccount':{'namespace':'db','name':'front'}},{'service':{'name':'a'}}]", false },
        { "'podSelector':{'matchLabels':{'app':'web'}}", true },
        { "'podSelector':{'matchLabels':{'app':'db'}}", false },
    };

    check_policies(selects_pod, DIALECT_SUBJECT, "'spec':{", "}", cases, ARRAY_LEN(cases));
}

FACT(a_cilium_rule_of_another_namespace_favours_the_stand_in_only_if_it_looks_beyond_that_namespace)
{
    static const struct match_case cases[] = {
        { "'ingress':[{'fromEndpoints':[{}]}]", false },
        { "'ingressDeny':[{'fromEndpoints':[{'matchLabels':{'app':'web'}}]}]", false },
        { "'ingressDeny':[{'fromEndpoints':[{'matchLabels':{'k8s:io.kubernetes.pod.namespace':'shop'}}]}]", true },
        { "'egressDeny':[{'toEndpoints':[{'matchLabels':{'io.cilium.k8s.namespace.labels.team':'a'}}]}]", true },
        { "'ingressDeny':[{'fromEndpoints':[{'matchLabels':{'io.kubernetes.pod.namespace':'oarsman'}}]}]", false },
        { "'ingress':[{'fromEndpoints':[{'matchLabels':{'io.kubernetes.pod.namespace':'shop'}}]}]", false },
        { "'ingress':[{'fromEndpoints':[{'matchLabels':{'io.kubernetes.pod.namespace':'oarsman'}}]}]", true },
        { "'ingress':[{'fromEndpoints':[{'matchLabels':{'io.kubernetes.pod.namespace':'oarsman'}},"
          "{'matchLabels':{'io.kubernetes.pod.namespace':'shop'}}]}]",
          false },
        { "'egress':[{'toEndpoints':[{'matchExpressions':[{'key':'io.kubernetes.pod.namespace','operator':'Exists'},"
          "{'key':'app','operator':'NotIn','values':['web']}]}]}]",
          true },
        { "'egress':[{'toEndpoints':[{'matchExpressions':[{'key':'io.kubernetes.pod.namespace','operator':'Exists'},"
          "{'key':'io.cilium.k8s.policy.cluster','operator':'In','values':['one']}]}]}]",
          false },
        { "'ingressDeny':[{'fromEndpoints':[{'matchLabels':{'io.kubernetes.pod.namespace':'shop'}},"
          "{'matchLabels':{'io.cilium.k8s.policy.cluster':'two'},"
          "'matchExpressions':[{'key':'io.kubernetes.pod.namespace','operator':'Exists'}]}]}]",
          true },
        { "'ingress':[{'fromEntities':['cluster']}],'egressDeny':[{'toEntities':['all']}]", false },
    };

    check_policies(favours_stand_in, DIALECT_CILIUM, "'metadata':{'namespace':'db'},'spec':{", "}", cases,
                   ARRAY_LEN(cases));
    check_policies(favours_stand_in, DIALECT_CILIUM, "'metadata':{'namespace':'db'},'specs':[{},{", "}]", cases,
                   ARRAY_LEN(cases));
}

FACT(a_calico_rule_favours_the_stand_in_according_to_its_action)
{
    static const struct match_case cases[] = {
        { "'action':'Deny'", false },
        { "'action':'Deny','source':{'nets':['10.0.0.0/8']}", false },
        { "'action':'Deny','source':{'selector':'app == `web`'}", true },
        { "'action':'Deny','destination':{'selector':'app == `web`'}", false },
        { "'action':'Log','source':{'selector':'app == `web`'}", false },
        { "'action':'Pass','source':{'selector':'app == `web`'}", true },
        { "'action':'Allow','source':{'selector':'app == `web`'}", false },
        { "'action':'Allow','source':{'selector':'has(projectcalico.org/created-by)'}", false },
        { "'action':'Allow','source':{'notSelector':'app == `web`'}", true },
        { "'action':'Allow','source':{'namespaceSelector':'team != `a`'}", true },
        { "'action':'Allow','source':{'namespaceSelector':'global()'}", false },
        { "'action':'Allow','source':{'serviceAccounts':{'names':['default']}}", true },
        { "'action':'Allow','source':{'serviceAccounts':{'names':['front']}}", false },
        { "'action':'Allow','source':{'serviceAccounts':{'selector':'has(role)'}}", true },
    };
    static const struct match_case namespaced[] = {
        { "'action':'Deny','destination':{'selector':'app == `web`'}", false },
        { "'action':'Deny','destination':{'selector':'app == `web`','namespaceSelector':'all()'}", true },
        { "'action':'Allow','destination':{'serviceAccounts':{'selector':'has(role)'}}", false },
    };

    check_policies(favours_stand_in, DIALECT_CALICO, "'spec':{'ingress':[{", "}]}", cases, ARRAY_LEN(cases));
    check_policies(favours_stand_in, DIALECT_CALICO, "'metadata':{'namespace':'db'},'spec':{'egress':[{", "}]}",
                   namespaced, ARRAY_LEN(namespaced));
}

FACT(a_cluster_wide_rule_favours_the_stand_in_by_its_selectors)
{
    static const struct match_case cases[] = {
        { "'action':'Deny','to':[{'namespaces':{}}]", false },
        { "'action':'Deny','to':[{'networks':['0.0.0.0/0']},{'nodes':{}}]", false },
        { "'action':'Deny','to':[{'namespaces':{'matchLabels':{'team':'a'}}}]", true },
        { "'action':'Accept','to':[{'namespaces':{'matchLabels':{'team':'a'}}}]", false },
        { "'action':'Allow','to':[{'pods':{'podSelector':{'matchExpressions':[{'key':'app','operator':'DoesNotExist'}]}}}]",
          true },
        { "'action':'Reject','to':[{'serviceAccount':{'namespace':'shop','name':'front'}}]", true },
        { "'action':'Drop','to':[{'podSelector':{'matchLabels':{'app':'web'}}}]", true },
    };

    check_policies(favours_stand_in, DIALECT_SUBJECT, "'spec':{'egress':[{", "}]}", cases, ARRAY_LEN(cases));
}

FACT(the_label_of_a_pod_overrules_that_of_its_namespace_for_the_ambient_mesh)
{
    static const struct json_pair modes[] = { { "istio.io/dataplane-mode", "ambient" },
                                              { "istio.io/dataplane-mode", "none" } };
    static const struct json_map ambient = { &modes[0], 1 };
    static const struct json_map none = { &modes[1], 1 };

    assert_false(pod_joins_ambient_mesh(&pod));
    assert_true(pod_joins_ambient_mesh(&(struct foreign_pod){ .labels = &pod_labels, .namespace_labels = &ambient }));
    assert_true(pod_joins_ambient_mesh(&(struct foreign_pod){ .labels = &ambient, .namespace_labels = &none }));
    assert_false(pod_joins_ambient_mesh(&(struct foreign_pod){ .labels = &none, .namespace_labels = &ambient }));
}

FACT(only_the_crds_that_may_have_a_kind_are_watched)
{
    static const struct api_service_backend backend = { "calico-api" };
    static const struct {
        struct api_service_spec service;
        size_t kinds;
    } cases[] = {
        { { "apps", "v1", NULL }, 0 },
        { { "cilium.io", "v2", NULL }, 2 },
        { { "cilium.io", "v2alpha1", NULL }, 0 },
        { { "crd.projectcalico.org", "v1", NULL }, 2 },
        { { "projectcalico.org", "v3", NULL }, 2 },
        { { "projectcalico.org", "v3", &backend }, 0 },
        { { "policy.networking.k8s.io", "v1alpha1", NULL }, 2 },
        { { "policy.networking.k8s.io", "v1beta1", NULL }, 1 },
        { { "policy.networking.k8s.io", "v7", NULL }, 3 },
        { { "crd.antrea.io", "v1beta1", NULL }, 2 },
        { { "networking.k8s.aws", "v1alpha1", NULL }, 2 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        size_t kinds = 0;

        for (size_t k = 0; k < FOREIGN_KIND_NR; k++)
            if (api_service_may_have(&cases[i].service, &foreign_kinds[k]))
                kinds++;
        assert_int_equal(kinds, cases[i].kinds);
    }
}
