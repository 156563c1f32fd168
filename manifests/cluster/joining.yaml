# SPDX-License-Identifier: Apache-2.0
# What lets nodes join by a bootstrap token, for clusters that kubeadm has not made (in its clusters all of it is there).
# Tokens of the group system:bootstrappers may ask for a node's identity, which is approved at once, and so is its renewal.
# Serving certificates (serverTLSBootstrap) are approved by people: kubectl certificate approve NAME.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: oarsman:nodes-ask }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:node-bootstrapper" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers" }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: oarsman:nodes-are-approved }
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:certificates.k8s.io:certificatesigningrequests:nodeclient
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers" }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: oarsman:nodes-are-renewed }
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:certificates.k8s.io:certificatesigningrequests:selfnodeclient
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes" }]
---
# The API server asks the kubelet API of nodes (logs, exec, port-forward) as this user, where its certificate is not of
# the group system:masters.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: oarsman:api-server-asks-nodes }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:kubelet-api-admin" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: User, name: kube-apiserver-kubelet-client }]
---
# "oarsman join" asks whether the name is free.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: "oarsman:get-nodes" }
rules: [{ apiGroups: [""], resources: [nodes], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: "oarsman:get-nodes" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:get-nodes" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers" }]
---
# "oarsman join" reads two ConfigMaps: cluster-info, which the controller manager signs for each token, and how nodes are
# configured. "Clusters without kubeadm" in docs/install/joining.md explains how to create them.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: "oarsman:cluster-info", namespace: kube-public }
rules: [{ apiGroups: [""], resources: [configmaps], resourceNames: [cluster-info], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: "oarsman:cluster-info", namespace: kube-public }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "oarsman:cluster-info" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:anonymous" }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: "oarsman:kubelet-config", namespace: kube-system }
rules: [{ apiGroups: [""], resources: [configmaps], resourceNames: [kubelet-config], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: "oarsman:kubelet-config", namespace: kube-system }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "oarsman:kubelet-config" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers" }]
