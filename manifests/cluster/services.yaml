# SPDX-License-Identifier: Apache-2.0
# All that a node with "network.services: builtin" needs beside the permissions of every node. It reads what kube-proxy
# reads (Services, EndpointSlices and Nodes), and NetworkPolicies with the Pods and Namespaces that they select.
#
# This lets EVERY node read all Pod objects, including literal values in "env". To restrict that, replace the group with
# one subject for each such node: { kind: User, name: "system:node:NAME" }.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: "oarsman:services" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:node-proxier" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes" }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: "oarsman:policies" }
rules:
  - { apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, watch] }
  - { apiGroups: [""], resources: [pods, namespaces], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: "oarsman:policies" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:policies" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes" }]
