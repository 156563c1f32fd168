/* SPDX-License-Identifier: Apache-2.0 */
/* kinds.h - the foreign kinds of policy, and the fields that select their subjects and their peers. Pure. */
#pragma once

#include "k8s/meta.h"

#define FOREIGN_METADATA_FIELDS(F)                    \
    F(value, const char *, name, "name", 0)           \
    F(value, const char *, namespace, "namespace", 0) \
    F(value, const char *, uid, "uid", 0)             \
    F(value, const char *, resource_version, "resourceVersion", 0)
JSON_STRUCT(foreign_metadata, FOREIGN_METADATA_FIELDS);

/* ---- Peers. One type has the fields of all dialects. ---- */

#define CALICO_ACCOUNTS_FIELDS(F)              \
    F(values, const char *, names, "names", 0) \
    F(value, const char *, selector, "selector", 0)
JSON_STRUCT(calico_accounts, CALICO_ACCOUNTS_FIELDS);

#define CALICO_PEER_FIELDS(F)                                          \
    F(value, const char *, selector, "selector", 0)                    \
    F(value, const char *, not_selector, "notSelector", 0)             \
    F(value, const char *, namespace_selector, "namespaceSelector", 0) \
    F(object, calico_accounts, accounts, "serviceAccounts", 0)
JSON_STRUCT(calico_peer, CALICO_PEER_FIELDS);

#define SELECTOR_PAIR_FIELDS(F)                                               \
    F(object, k8s_label_selector, namespace_selector, "namespaceSelector", 0) \
    F(object, k8s_label_selector, pod_selector, "podSelector", 0)
JSON_STRUCT(selector_pair, SELECTOR_PAIR_FIELDS);

#define ANTREA_REFERENCE_FIELDS(F)          \
    F(value, const char *, name, "name", 0) \
    F(value, const char *, namespace, "namespace", 0)
JSON_STRUCT(antrea_reference, ANTREA_REFERENCE_FIELDS);

/* It is also a subject. Antrea has the pair of selectors inline. */
#define POD_CHOICE_FIELDS(F)                                   \
    F(object, k8s_label_selector, namespaces, "namespaces", 0) \
    F(object, selector_pair, pods, "pods", 0)                  \
    F(object, antrea_reference, account, "serviceAccount", 0)  \
    F(object, antrea_reference, service, "service", 0)         \
    F(inline, selector_pair, antrea, "", 0)                    \
    F(object, k8s_label_selector, node_selector, "nodeSelector", 0)
JSON_STRUCT(pod_choice, POD_CHOICE_FIELDS);

#define FOREIGN_RULE_FIELDS(F)                                         \
    F(value, const char *, action, "action", 0)                        \
    F(objects, k8s_label_selector, from_endpoints, "fromEndpoints", 0) \
    F(objects, k8s_label_selector, to_endpoints, "toEndpoints", 0)     \
    F(object, calico_peer, source, "source", 0)                        \
    F(object, calico_peer, destination, "destination", 0)              \
    F(objects, pod_choice, applied_to, "appliedTo", 0)                 \
    F(objects, pod_choice, from, "from", 0)                            \
    F(objects, pod_choice, to, "to", 0)
JSON_STRUCT(foreign_rule, FOREIGN_RULE_FIELDS);

/* ---- Policies ---- */

#define CALICO_SPEC_FIELDS(F)                                                     \
    F(value, const char *, selector, "selector", 0)                               \
    F(value, const char *, namespace_selector, "namespaceSelector", 0)            \
    F(value, const char *, service_account_selector, "serviceAccountSelector", 0) \
    F(value, bool, do_not_track, "doNotTrack", 0)                                 \
    F(value, bool, pre_dnat, "preDNAT", 0)
JSON_STRUCT(calico_spec, CALICO_SPEC_FIELDS);

#define FOREIGN_SPEC_FIELDS(F)                                              \
    F(object, k8s_label_selector, endpoint_selector, "endpointSelector", 0) \
    F(object, k8s_label_selector, node_selector, "nodeSelector", 0)         \
    F(inline, calico_spec, calico, "", 0)                                   \
    F(embed, pod_choice, subject, "subject", 0)                             \
    F(objects, pod_choice, applied_to, "appliedTo", 0)                      \
    F(object, k8s_label_selector, pod_selector, "podSelector", 0)           \
    F(objects, foreign_rule, ingress, "ingress", 0)                         \
    F(objects, foreign_rule, egress, "egress", 0)                           \
    F(objects, foreign_rule, ingress_deny, "ingressDeny", 0)                \
    F(objects, foreign_rule, egress_deny, "egressDeny", 0)
JSON_STRUCT(foreign_spec, FOREIGN_SPEC_FIELDS);

#define FOREIGN_POLICY_FIELDS(F)                        \
    F(embed, foreign_metadata, metadata, "metadata", 0) \
    F(object, foreign_spec, spec, "spec", 0)            \
    F(objects, foreign_spec, specs, "specs", 0)
JSON_STRUCT(foreign_policy, FOREIGN_POLICY_FIELDS);

enum foreign_dialect { DIALECT_CILIUM, DIALECT_CALICO, DIALECT_SUBJECT };

struct foreign_kind {
    const char *group, *kind, *plural;
    enum foreign_dialect dialect;
    const char *lacking_versions[2]; /* Those are known not to have the kind. Any other version may have it. */
};

enum { FOREIGN_KIND_NR = 14 };
extern const struct foreign_kind foreign_kinds[FOREIGN_KIND_NR];

/* ---- APIServices. The API server has one for each group and version, including those of CRDs. ---- */

#define API_SERVICE_BACKEND_FIELDS(F) F(value, const char *, name, "name", 0)
JSON_STRUCT(api_service_backend, API_SERVICE_BACKEND_FIELDS);

#define API_SERVICE_SPEC_FIELDS(F)                \
    F(value, const char *, group, "group", 0)     \
    F(value, const char *, version, "version", 0) \
    F(object, api_service_backend, service, "service", 0)
JSON_STRUCT(api_service_spec, API_SERVICE_SPEC_FIELDS);

#define API_SERVICE_FIELDS(F)                           \
    F(embed, foreign_metadata, metadata, "metadata", 0) \
    F(embed, api_service_spec, spec, "spec", 0)
JSON_STRUCT(api_service, API_SERVICE_FIELDS);

/* Returns true if a CRD of this group and version may store policies of the kind. */
bool api_service_may_have(const struct api_service_spec *service, const struct foreign_kind *kind);
