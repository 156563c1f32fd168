# SPDX-License-Identifier: Apache-2.0
# A second scheduler, "oarsman": the stock kube-scheduler, and beside it oarsman-hooks, which tells it where a pod starts
# soonest. Pods ask for it by schedulerName, or by their namespace (admission.yaml); all others stay with the cluster's own.
# Its image is one of those that "./dev package images" makes.
apiVersion: v1
kind: ServiceAccount
metadata: { name: oarsman-scheduler, namespace: kube-system }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: oarsman-scheduler }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:kube-scheduler" }
subjects: [{ kind: ServiceAccount, name: oarsman-scheduler, namespace: kube-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: oarsman-scheduler-volumes }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:volume-scheduler" }
subjects: [{ kind: ServiceAccount, name: oarsman-scheduler, namespace: kube-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: oarsman-scheduler-authentication, namespace: kube-system }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: extension-apiserver-authentication-reader }
subjects: [{ kind: ServiceAccount, name: oarsman-scheduler, namespace: kube-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role # the scheduler's own role names the lease of the cluster's scheduler alone
metadata: { name: oarsman-scheduler, namespace: kube-system }
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [oarsman-scheduler], verbs: [get, list, watch, update] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: oarsman-scheduler, namespace: kube-system }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: oarsman-scheduler }
subjects: [{ kind: ServiceAccount, name: oarsman-scheduler, namespace: kube-system }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: oarsman-hooks }
rules:
  - { apiGroups: [""], resources: [nodes, pods], verbs: [get, list, watch] }
  - { apiGroups: [""], resources: [nodes], verbs: [patch] } # --label-runtimes alone
  # --gate alone: pods that wait are told their node and let go, and the API server is told whom to believe
  - { apiGroups: [""], resources: [pods, pods/status], verbs: [patch] }
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [oarsman-hooks]
    verbs: [list, watch, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: oarsman-hooks }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: oarsman-hooks }
subjects: [{ kind: ServiceAccount, name: oarsman-scheduler, namespace: kube-system }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: oarsman-scheduler, namespace: kube-system }
data:
  # Who owns the control plane can put the five lines below "extenders" into the configuration of the cluster's own
  # scheduler instead, with oarsman-hooks beside it: then every pod is advised, and every pod pays for it.
  scheduler.yaml: |
    apiVersion: kubescheduler.config.k8s.io/v1
    kind: KubeSchedulerConfiguration
    leaderElection: { leaderElect: true, resourceNamespace: kube-system, resourceName: oarsman-scheduler }
    percentageOfNodesToScore: 100 # else an image or data on few nodes is not found among 1,000
    profiles:
      - schedulerName: oarsman
        plugins: { score: { disabled: [{ name: ImageLocality }] } } # the hook "start" does it, for small images, too
    extenders:
      - urlPrefix: http://127.0.0.1:9920
        prioritizeVerb: prioritize
        weight: 5
        nodeCacheCapable: true # names of nodes are sent, not nodes: 7 kB a pod instead of 4 MB
        httpTimeout: 200ms
        ignorable: true
  # Every field is optional; see docs/workloads/scheduling.md.
  hooks.yaml: |
    weights: { start: 3, diverse: 2, calm: 1, cheap: 1, near: 1 }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: oarsman-scheduler, namespace: kube-system, labels: { app: oarsman-scheduler } }
spec:
  replicas: 2 # while there is none, pods that ask for it wait
  selector: { matchLabels: { app: oarsman-scheduler } }
  template:
    metadata: { labels: { app: oarsman-scheduler } }
    spec:
      serviceAccountName: oarsman-scheduler
      priorityClassName: system-cluster-critical
      tolerations: [{ key: oarsman.dev/node, operator: Exists }]
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: oarsman-scheduler } }
      securityContext: { runAsNonRoot: true, runAsUser: 65534, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: scheduler
          image: registry.k8s.io/kube-scheduler:v1.37.2
          command: [kube-scheduler, --config=/config/scheduler.yaml, --authentication-tolerate-lookup-failure]
          livenessProbe: { httpGet: { path: /livez, port: 10259, scheme: HTTPS }, initialDelaySeconds: 15 }
          readinessProbe: { httpGet: { path: /readyz, port: 10259, scheme: HTTPS } }
          resources: { requests: { cpu: 100m, memory: 128Mi } }
          securityContext: &locked
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts: &mounts [{ name: config, mountPath: /config }]
        - name: hooks
          image: oarsman-hooks:0.4.0
          args:
            - serve
            - --config=/config/hooks.yaml
            - --observe=0.0.0.0:9921
            - --gate=0.0.0.0:9922
            - --label-runtimes # node.oarsman.dev/runtime-NAME on all nodes whose kubelets report their runtimes
          livenessProbe: { httpGet: { path: /metrics, port: 9921 } }
          readinessProbe: { httpGet: { path: /readyz, port: 9921 } }
          resources: { requests: { cpu: 50m, memory: 64Mi }, limits: { memory: 512Mi } }
          securityContext: *locked
          volumeMounts: *mounts
      volumes: [{ name: config, configMap: { name: oarsman-scheduler } }]
---
# Pods with the label oarsman.dev/plan=true are held back for a moment, so that all of an application are placed together. They
# need not ask for the scheduler "oarsman". Where nobody answers they go on as if there were no plan.
apiVersion: v1
kind: Service
metadata: { name: oarsman-hooks, namespace: kube-system }
spec:
  selector: { app: oarsman-scheduler }
  ports: [{ port: 443, targetPort: 9922 }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: { name: oarsman-hooks }
webhooks:
  - name: plan.oarsman.dev
    clientConfig: { service: { name: oarsman-hooks, namespace: kube-system, path: /gate } } # the service adds its caBundle
    objectSelector: { matchLabels: { oarsman.dev/plan: "true" } }
    rules: [{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }]
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    timeoutSeconds: 1
