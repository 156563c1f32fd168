# This ServiceAccount may read the metrics of all nodes. It is for a Prometheus that discovers nodes with
# kubernetes_sd_configs.
#   kubectl create token -n kube-system oarsman-monitoring
apiVersion: v1
kind: ServiceAccount
metadata: {name: oarsman-monitoring, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: oarsman-monitoring}
rules:
- {apiGroups: [""], resources: [nodes/metrics, nodes/stats], verbs: [get]}
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: oarsman-monitoring}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: oarsman-monitoring}
subjects: [{kind: ServiceAccount, name: oarsman-monitoring, namespace: kube-system}]
