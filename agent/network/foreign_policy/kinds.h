/* SPDX-License-Identifier: Apache-2.0 */
/* kinds.h - the foreign kinds of policy, and the fields that decide which pods they select. Pure. */
#pragma once

#include "k8s/meta.h"

#define FOREIGN_METADATA_FIELDS(F)                    \
    F(value, const char *, name, "name", 0)           \
    F(value, const char *, namespace, "namespace", 0) \
    F(value, const char *, uid, "uid", 0)             \
    F(value, const char *, resource_version, "resourceVersion", 0)
JSON_STRUCT(foreign_metadata, FOREIGN_METADATA_FIELDS);

/* ---- Policies ---- */

#define CILIUM_RULE_FIELDS(F)                                               \
    F(object, k8s_label_selector, endpoint_selector, "endpointSelector", 0) \
    F(object, k8s_label_selector, node_selector, "nodeSelector", 0)
JSON_STRUCT(cilium_rule, CILIUM_RULE_FIELDS);

#define CALICO_SPEC_FIELDS(F)                                                     \
    F(value, const char *, selector, "selector", 0)                               \
    F(value, const char *, namespace_selector, "namespaceSelector", 0)            \
    F(value, const char *, service_account_selector, "serviceAccountSelector", 0) \
    F(value, bool, do_not_track, "doNotTrack", 0)                                 \
    F(value, bool, pre_dnat, "preDNAT", 0)
JSON_STRUCT(calico_spec, CALICO_SPEC_FIELDS);

#define SUBJECT_PODS_FIELDS(F)                                                \
    F(object, k8s_label_selector, namespace_selector, "namespaceSelector", 0) \
    F(object, k8s_label_selector, pod_selector, "podSelector", 0)
JSON_STRUCT(subject_pods, SUBJECT_PODS_FIELDS);

#define POLICY_SUBJECT_FIELDS(F)                               \
    F(object, k8s_label_selector, namespaces, "namespaces", 0) \
    F(embed, subject_pods, pods, "pods", 0)
JSON_STRUCT(policy_subject, POLICY_SUBJECT_FIELDS);

#define FOREIGN_SPEC_FIELDS(F)            \
    F(inline, cilium_rule, cilium, "", 0) \
    F(inline, calico_spec, calico, "", 0) \
    F(embed, policy_subject, subject, "subject", 0)
JSON_STRUCT(foreign_spec, FOREIGN_SPEC_FIELDS);

#define FOREIGN_POLICY_FIELDS(F)                        \
    F(embed, foreign_metadata, metadata, "metadata", 0) \
    F(object, foreign_spec, spec, "spec", 0)            \
    F(objects, cilium_rule, specs, "specs", 0)
JSON_STRUCT(foreign_policy, FOREIGN_POLICY_FIELDS);

enum foreign_dialect { DIALECT_CILIUM, DIALECT_CALICO, DIALECT_SUBJECT };

struct foreign_kind {
    const char *group, *kind, *plural;
    enum foreign_dialect dialect;
    const char *lacking_versions[2]; /* Those are known not to have the kind. Any other version may have it. */
};

enum { FOREIGN_KIND_NR = 9 };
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
