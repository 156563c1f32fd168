{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* Each node has its own StatefulSet, because it needs its own service account. */}}
{{- range $index := until (int .Values.nodes) }}
{{- $name := printf "%s-%d" $.Release.Name $index }}
{{- if gt (len $name) 52 }}
{{- fail (printf "the StatefulSet name %q has more than 52 characters: use a shorter release name" $name) }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "{{ $name }}"
  namespace: "{{ $.Release.Namespace }}"
---
# The only permission is to act as this node. The Node authorizer and NodeRestriction then apply.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: oarsman:virtual-node:{{ $name }}
rules:
  - { apiGroups: [""], resources: [users], verbs: [impersonate], resourceNames: ["system:node:{{ $name }}"] }
  - { apiGroups: [""], resources: [groups], verbs: [impersonate], resourceNames: ["system:nodes"] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: oarsman:virtual-node:{{ $name }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:virtual-node:{{ $name }}" }
subjects: [{ kind: ServiceAccount, name: "{{ $name }}", namespace: "{{ $.Release.Namespace }}" }]
---
# A node may not delete its own Node, so the release owns it.
apiVersion: v1
kind: Node
metadata:
  name: "{{ $name }}"
  labels:
    node.oarsman.dev/virtual: "true"
    node.kubernetes.io/exclude-from-external-load-balancers: "true"
    {{- with $.Values.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  taints: {{ toJson $.Values.taints }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "{{ $name }}"
  namespace: "{{ $.Release.Namespace }}"
spec:
  replicas: 1
  podManagementPolicy: Parallel # An update then also replaces a pod that cannot start.
  selector:
    matchLabels: { app.kubernetes.io/name: oarsman-virtual-node, app.kubernetes.io/instance: "{{ $name }}" }
  template:
    metadata:
      labels: { app.kubernetes.io/name: oarsman-virtual-node, app.kubernetes.io/instance: "{{ $name }}" }
    spec:
      serviceAccountName: "{{ $name }}"
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60 # The node's pods get 30 s, and then their addresses are released.
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- with $.Values.placement.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with $.Values.placement.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      {{- with $.Values.placement.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- end }}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - { key: node.oarsman.dev/virtual, operator: DoesNotExist }
                  {{- range $.Values.placement.matchExpressions }}
                  - {{ toJson . }}
                  {{- end }}
      containers:
        - name: node
          image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command: [oarsman, virtual-node]
          args:
            - --hostname-override={{ $name }}
            {{- range $.Values.extraArgs }}
            - {{ toJson . }}
            {{- end }}
          securityContext: { privileged: true }
          terminationMessagePolicy: FallbackToLogsOnError
          resources: # The limits are the node's capacity.
            limits: {{ toJson $.Values.resources.limits }}
            requests: {{ merge (dict) ($.Values.resources.requests | default dict) (pick $.Values.resources.limits "memory") | toJson }}
          volumeMounts:
            - { name: state, mountPath: /var/lib }
            - { name: logs, mountPath: /var/log }
            - { name: host-proc, mountPath: /host/proc, readOnly: true }
      volumes:
        - { name: state, emptyDir: {} }
        - { name: logs, emptyDir: {} }
        - { name: host-proc, hostPath: { path: /proc, type: Directory } }
{{- end }}
