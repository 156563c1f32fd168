# SPDX-License-Identifier: Apache-2.0
# An oarsman node that runs as a pod: see docs/start/virtual-node.md. The pod is privileged, so it is root on its host.
#
# For another node, repeat each object that has "oarsman-0" in its name, with another name. Do not raise
# "replicas": the pods of one StatefulSet share a service account, which may act as only one node.
apiVersion: v1
kind: Namespace
metadata:
  name: oarsman
  labels:
    pod-security.kubernetes.io/enforce: privileged
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: oarsman-0
  namespace: oarsman
---
# The service account may only act as this node. The Node authorizer and NodeRestriction then apply.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: oarsman:virtual-node:oarsman-0
rules:
  - { apiGroups: [""], resources: [users], verbs: [impersonate], resourceNames: ["system:node:oarsman-0"] }
  - { apiGroups: [""], resources: [groups], verbs: [impersonate], resourceNames: ["system:nodes"] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: oarsman:virtual-node:oarsman-0
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:virtual-node:oarsman-0" }
subjects: [{ kind: ServiceAccount, name: oarsman-0, namespace: oarsman }]
---
# The node enforces NetworkPolicies and translates Services itself. It also looks for policies of other kinds, which it cannot enforce.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: oarsman:virtual-node:oarsman-0:network
rules:
  - { apiGroups: [""], resources: [pods, namespaces, services, nodes], verbs: [list, watch] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
  - { apiGroups: [networking.k8s.io], resources: [networkpolicies, servicecidrs], verbs: [list, watch] }
  - { apiGroups: [apiregistration.k8s.io], resources: [apiservices], verbs: [list, watch] }
  - { apiGroups: [cilium.io], resources: [ciliumnetworkpolicies, ciliumclusterwidenetworkpolicies], verbs: [list, watch] }
  - { apiGroups: [crd.projectcalico.org, projectcalico.org], resources: [networkpolicies, globalnetworkpolicies], verbs: [list, watch] }
  - apiGroups: [policy.networking.k8s.io]
    resources: [adminnetworkpolicies, baselineadminnetworkpolicies, clusternetworkpolicies]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: oarsman:virtual-node:oarsman-0:network
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:virtual-node:oarsman-0:network" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:node:oarsman-0" }]
---
# A node may not delete its own Node, so the manifest owns it. Add labels and taints here, and in the ConfigMap below.
apiVersion: v1
kind: Node
metadata:
  name: oarsman-0
  labels:
    node.oarsman.dev/virtual: "true"
    node.kubernetes.io/exclude-from-external-load-balancers: "true"
  annotations:
    cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
spec:
  taints: [{ key: oarsman.dev/node, effect: NoSchedule }]
---
# If the Node is deleted, as by a cloud controller, the agent creates it again from this copy.
apiVersion: v1
kind: ConfigMap
metadata:
  name: oarsman-0
  namespace: oarsman
data:
  node.json: |
    {
      "metadata": {
        "labels": {
          "node.oarsman.dev/virtual": "true",
          "node.kubernetes.io/exclude-from-external-load-balancers": "true"
        },
        "annotations": { "cluster-autoscaler.kubernetes.io/scale-down-disabled": "true" }
      },
      "spec": { "taints": [{ "key": "oarsman.dev/node", "effect": "NoSchedule" }] }
    }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: oarsman-0
  namespace: oarsman
spec:
  replicas: 1
  podManagementPolicy: Parallel # An update then also replaces a pod that cannot start.
  selector:
    matchLabels: { app.kubernetes.io/name: oarsman-virtual-node, app.kubernetes.io/instance: oarsman-0 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: oarsman-virtual-node, app.kubernetes.io/instance: oarsman-0 }
      annotations: # An eviction would end all pods of the node.
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
    spec:
      serviceAccountName: oarsman-0
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60 # The node's pods get 30 s, and then their addresses are released.
      nodeSelector: { kubernetes.io/os: linux }
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{ key: node.oarsman.dev/virtual, operator: DoesNotExist }]
      containers:
        - name: node
          image: oarsman-virtual-node:0.4.0
          imagePullPolicy: IfNotPresent
          command: [oarsman, virtual-node]
          args:
            - --hostname-override=oarsman-0
            - "--healthz-bind-address=::"
          env: # Since Kubernetes 1.35, a pod gets these labels from its node.
            - { name: HOST_ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
            - { name: HOST_REGION, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/region']" } } }
          readinessProbe: { httpGet: { path: /healthz, port: 10248 }, periodSeconds: 5, timeoutSeconds: 5 }
          securityContext: { privileged: true }
          terminationMessagePolicy: FallbackToLogsOnError
          resources: # The limits are the node's capacity.
            limits: { cpu: "2", memory: 1Gi }
            requests: { cpu: 100m, memory: 1Gi }
          volumeMounts:
            - { name: state, mountPath: /var/lib }
            - { name: logs, mountPath: /var/log }
            - { name: config, mountPath: /etc/virtual-node, readOnly: true }
            - { name: host-proc, mountPath: /host/proc, readOnly: true }
      volumes:
        - { name: state, emptyDir: {} }
        - { name: logs, emptyDir: {} }
        - { name: config, configMap: { name: oarsman-0 } }
        - { name: host-proc, hostPath: { path: /proc, type: Directory } }
---
# The classes of cluster/runtimeclass.yaml. Remove them here if other nodes need them after this one is deleted.
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: oarsman-wasm
handler: wasm
scheduling:
  nodeSelector:
    node.oarsman.dev/runtime-wasm: "true"
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
    - { key: kubernetes.io/arch, operator: Equal, value: wasm32-wasi } # nodes that are there for Krustlet's manifests
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: oarsman-spin
handler: spin
scheduling:
  nodeSelector:
    node.oarsman.dev/runtime-spin: "true"
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
