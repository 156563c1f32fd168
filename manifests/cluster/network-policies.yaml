# SPDX-License-Identifier: Apache-2.0
# services.yaml includes these permissions, so no cluster needs this file. It keeps commands that name both files working.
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
