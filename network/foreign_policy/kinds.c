/* SPDX-License-Identifier: Apache-2.0 */
#include "kinds.h"

#include "base/mem.h"
#include "base/str.h"

JSON_TYPE(foreign_metadata, FOREIGN_METADATA_FIELDS);
JSON_TYPE(calico_accounts, CALICO_ACCOUNTS_FIELDS);
JSON_TYPE(calico_peer, CALICO_PEER_FIELDS);
JSON_TYPE(selector_pair, SELECTOR_PAIR_FIELDS);
JSON_TYPE(antrea_reference, ANTREA_REFERENCE_FIELDS);
JSON_TYPE(pod_choice, POD_CHOICE_FIELDS);
JSON_TYPE(foreign_rule, FOREIGN_RULE_FIELDS);
JSON_TYPE(calico_spec, CALICO_SPEC_FIELDS);
JSON_TYPE(foreign_spec, FOREIGN_SPEC_FIELDS);
JSON_TYPE(foreign_policy, FOREIGN_POLICY_FIELDS);
JSON_TYPE(api_service_backend, API_SERVICE_BACKEND_FIELDS);
JSON_TYPE(api_service_spec, API_SERVICE_SPEC_FIELDS);
JSON_TYPE(api_service, API_SERVICE_FIELDS);

#define UPSTREAM "policy.networking.k8s.io"

const struct foreign_kind foreign_kinds[FOREIGN_KIND_NR] = {
    { "cilium.io", "CiliumNetworkPolicy", "ciliumnetworkpolicies", DIALECT_CILIUM, { "v2alpha1" } },
    { "cilium.io",
      "CiliumClusterwideNetworkPolicy",
      "ciliumclusterwidenetworkpolicies",
      DIALECT_CILIUM,
      { "v2alpha1" } },
    { "crd.projectcalico.org", "NetworkPolicy", "networkpolicies", DIALECT_CALICO, { NULL } },
    { "crd.projectcalico.org", "GlobalNetworkPolicy", "globalnetworkpolicies", DIALECT_CALICO, { NULL } },
    { "projectcalico.org", "NetworkPolicy", "networkpolicies", DIALECT_CALICO, { NULL } },
    { "projectcalico.org", "GlobalNetworkPolicy", "globalnetworkpolicies", DIALECT_CALICO, { NULL } },
    { UPSTREAM, "AdminNetworkPolicy", "adminnetworkpolicies", DIALECT_SUBJECT, { "v1alpha2", "v1beta1" } },
    { UPSTREAM,
      "BaselineAdminNetworkPolicy",
      "baselineadminnetworkpolicies",
      DIALECT_SUBJECT,
      { "v1alpha2", "v1beta1" } },
    { UPSTREAM, "ClusterNetworkPolicy", "clusternetworkpolicies", DIALECT_SUBJECT, { "v1alpha1" } },
    { "crd.antrea.io", "NetworkPolicy", "networkpolicies", DIALECT_SUBJECT, { "v1alpha1", "v1alpha2" } },
    { "crd.antrea.io", "ClusterNetworkPolicy", "clusternetworkpolicies", DIALECT_SUBJECT, { "v1alpha1", "v1alpha2" } },
    { "networking.k8s.aws", "ApplicationNetworkPolicy", "applicationnetworkpolicies", DIALECT_SUBJECT, { NULL } },
    { "networking.k8s.aws", "ClusterNetworkPolicy", "clusternetworkpolicies", DIALECT_SUBJECT, { NULL } },
    { "networking.gke.io", "FQDNNetworkPolicy", "fqdnnetworkpolicies", DIALECT_SUBJECT, { "v1beta1", "v1beta2" } },
};

bool api_service_may_have(const struct api_service_spec *service, const struct foreign_kind *kind)
{
    /* Calico's own API server only presents the objects of crd.projectcalico.org, and needs further permissions. */
    if (service->service)
        return false;
    if (!str_eq(service->group, kind->group) || str_empty(service->version))
        return false;
    return !strings_have(kind->lacking_versions, ARRAY_LEN(kind->lacking_versions), service->version);
}
