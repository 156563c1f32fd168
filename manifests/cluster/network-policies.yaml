# SPDX-License-Identifier: Apache-2.0
# A node with "network.services: builtin" needs these permissions to enforce NetworkPolicies.
#
# They let EVERY node read all Pod objects, including literal values in "env". To restrict that, replace the group with
# one subject for each such node: { kind: User, name: "system:node:NAME" }.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: "oarsman:network-policies" }
rules:
  - { apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, watch] }
  - { apiGroups: [""], resources: [pods, namespaces], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: "oarsman:network-policies" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:network-policies" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes" }]
