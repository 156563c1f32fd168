# SPDX-License-Identifier: Apache-2.0
# An oarsman node that runs as a pod: see docs/start/virtual-node.md. The pod is privileged, so it is root on its host.
#
# release/virtual-node-manifest generates this file from the Helm chart. For more nodes or other values, use "helm template".
# Do not raise the StatefulSet's "replicas": its pods would share a service account, which may act as only one node.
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
  name: "oarsman-0"
  namespace: "oarsman"
---
# If the Node is deleted, as by a cloud controller, the agent creates it again from this copy.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "oarsman-0"
  namespace: "oarsman"
data:
  node.json: |
    {
      "metadata": {
        "annotations": {
          "cluster-autoscaler.kubernetes.io/scale-down-disabled": "true"
        },
        "labels": {
          "node.kubernetes.io/exclude-from-external-load-balancers": "true",
          "node.oarsman.dev/virtual": "true"
        }
      },
      "spec": {
        "taints": [
          {
            "effect": "NoSchedule",
            "key": "oarsman.dev/node"
          }
        ]
      }
    }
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
  - { apiGroups: [cilium.io], resources: [ciliumendpoints, ciliumnodes], verbs: [list, watch] }
  - { apiGroups: [crd.projectcalico.org, projectcalico.org], resources: [networkpolicies, globalnetworkpolicies], verbs: [list, watch] }
  - { apiGroups: [crd.projectcalico.org], resources: [ippools], verbs: [list, watch] }
  - { apiGroups: [crd.antrea.io], resources: [networkpolicies, clusternetworkpolicies], verbs: [list, watch] }
  - { apiGroups: [networking.k8s.aws], resources: [applicationnetworkpolicies, clusternetworkpolicies], verbs: [list, watch] }
  - { apiGroups: [networking.gke.io], resources: [fqdnnetworkpolicies], verbs: [list, watch] }
  - apiGroups: [policy.networking.k8s.io]
    resources: [adminnetworkpolicies, baselineadminnetworkpolicies, clusternetworkpolicies]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: oarsman:virtual-node:oarsman-0
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:virtual-node:oarsman-0" }
subjects: [{ kind: ServiceAccount, name: "oarsman-0", namespace: "oarsman" }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: oarsman:virtual-node:oarsman-0:network
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:virtual-node:oarsman-0:network" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:node:oarsman-0" }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "oarsman-0-placeholder"
  namespace: "oarsman"
spec:
  replicas: 16
  strategy: { type: Recreate } # A rolling update would restart a pod of the node several times.
  selector:
    matchLabels: { app.kubernetes.io/name: oarsman-placeholder, app.kubernetes.io/instance: "oarsman-0" }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: oarsman-placeholder
        app.kubernetes.io/instance: "oarsman-0"
        # The proxy of a service mesh would be cut off, because all traffic goes to the pod with the address.
        istio.io/dataplane-mode: none
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 150 # A placeholder waits until the pod with its address has stopped.
      nodeSelector: {"kubernetes.io/os":"linux"}
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: oarsman-virtual-node, app.kubernetes.io/instance: "oarsman-0" }
      containers:
        - name: placeholder
          image: oarsman-virtual-node:0.4.0
          imagePullPolicy: IfNotPresent
          command: [oarsman, placeholder, /run/placeholders]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
            seccompProfile: { type: RuntimeDefault }
            seLinuxOptions: { type: spc_t } # SELinux denies other types the socket in the host's directory.
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits: { memory: 32Mi }
            requests: { cpu: 1m, memory: 4Mi }
          volumeMounts: [{ name: sockets, mountPath: /run/placeholders }]
      volumes:
        - { name: sockets, hostPath: { path: "/run/oarsman-virtual-node/oarsman-0", type: DirectoryOrCreate } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "oarsman-0"
  namespace: "oarsman"
spec:
  replicas: 1
  podManagementPolicy: Parallel # An update then also replaces a pod that cannot start.
  selector:
    matchLabels: { app.kubernetes.io/name: oarsman-virtual-node, app.kubernetes.io/instance: "oarsman-0" }
  template:
    metadata:
      labels: { app.kubernetes.io/name: oarsman-virtual-node, app.kubernetes.io/instance: "oarsman-0" }
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
    spec:
      serviceAccountName: "oarsman-0"
      enableServiceLinks: false
      # The node's pods get 30 s, and then their addresses are released. When the node is removed, they may first serve for 80 s.
      terminationGracePeriodSeconds: 150
      nodeSelector: {"kubernetes.io/os":"linux"}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - { key: node.oarsman.dev/virtual, operator: DoesNotExist }
        podAffinity: # It returns to its placeholders. If none exists, a pod that matches its own rule may go anywhere.
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app.kubernetes.io/instance: "oarsman-0" } } }
        # The scheduler does not retry for five minutes when the last placeholder is gone, unless it matched an anti-affinity
        # (kubernetes/kubernetes#141354). That check ignores the labels of namespaces. Otherwise this term matches nothing.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app.kubernetes.io/instance: "oarsman-0" } }
              namespaceSelector: { matchExpressions: [{ key: kubernetes.io/metadata.name, operator: DoesNotExist }] }
      containers:
        - name: node
          image: oarsman-virtual-node:0.4.0
          imagePullPolicy: IfNotPresent
          command: [oarsman, virtual-node]
          args:
            - --hostname-override=oarsman-0
            - --placeholders=auto
            - "--healthz-bind-address=::"
          env:
            - { name: HOST_NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            # Since Kubernetes 1.35, a pod gets these labels from its node.
            - { name: HOST_ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
            - { name: HOST_REGION, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/region']" } } }
          readinessProbe: { httpGet: { path: /healthz, port: 10248 }, periodSeconds: 5, timeoutSeconds: 5 }
          securityContext: { privileged: true }
          terminationMessagePolicy: FallbackToLogsOnError
          resources: # The limits are the node's capacity.
            limits: {"cpu":"2","memory":"1Gi"}
            requests: {"cpu":"100m","memory":"1Gi"}
          volumeMounts:
            - { name: state, mountPath: /var/lib }
            - { name: logs, mountPath: /var/log }
            - { name: config, mountPath: /etc/virtual-node, readOnly: true }
            - { name: host-proc, mountPath: /host/proc, readOnly: true }
      volumes:
        - { name: state, emptyDir: {} } # Unless this is a claim, the node refuses local PersistentVolumes.
        - { name: logs, emptyDir: {} }
        - { name: config, configMap: { name: "oarsman-0" } }
        - { name: host-proc, hostPath: { path: /proc, type: Directory } }
---
# A node may not delete its own Node, so the release owns it.
apiVersion: v1
kind: Node
metadata:
  name: "oarsman-0"
  annotations:
    cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
  labels:
    node.kubernetes.io/exclude-from-external-load-balancers: "true"
    node.oarsman.dev/virtual: "true"
spec: {"taints":[{"effect":"NoSchedule","key":"oarsman.dev/node"}]}
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: oarsman
handler: oarsman
scheduling:
  nodeSelector:
    node.oarsman.dev/runtime-oarsman: "true"
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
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
---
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
    - { key: kubernetes.io/arch, operator: Equal, value: wasm32-wasi }
