{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* Each node has its own StatefulSet, because it needs its own service account. */}}
{{- /* With "helm upgrade --reuse-values", values that an earlier chart did not have are absent. */}}
{{- $persistence := .Values.persistence | default dict }}
{{- $credentials := .Values.credentialProviders | default dict }}
{{- $certificate := .Values.servingCertificate | default "self-signed" }}
{{- $labels := .Values.labels | default dict }}
{{- if and $persistence.existingClaim (gt (int .Values.nodes) 1) }}
{{- fail "persistence.existingClaim: nodes cannot share a claim: set persistence.enabled instead" }}
{{- end }}
{{- if ne (empty $credentials.providers) (empty $credentials.volume) }}
{{- fail "credentialProviders: providers and volume must both be set" }}
{{- end }}
{{- $hasProbe := true }}
{{- range .Values.extraArgs }}
{{- if hasPrefix "--healthz-" . }}
{{- $hasProbe = false }}
{{- end }}
{{- end }}
{{- $placeholders := include "oarsman.placeholders" . }}
{{- range $index := until (int .Values.nodes) }}
{{- $name := printf "%s-%d" $.Release.Name $index }}
{{- $claim := include "oarsman.claim" (list $ $name) }}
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
# The service account may only act as this node. The Node authorizer and NodeRestriction then apply.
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
# The node enforces NetworkPolicies and translates Services itself. It also looks for policies of other kinds, which it cannot enforce.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: oarsman:virtual-node:{{ $name }}:network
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
  name: oarsman:virtual-node:{{ $name }}:network
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:virtual-node:{{ $name }}:network" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:node:{{ $name }}" }]
{{- if eq $certificate "self-approved" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: oarsman:virtual-node:{{ $name }}:approver
rules:
  - { apiGroups: [certificates.k8s.io], resources: [certificatesigningrequests/approval], verbs: [patch] }
  - { apiGroups: [certificates.k8s.io], resources: [signers], verbs: [approve], resourceNames: [kubernetes.io/kubelet-serving] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: oarsman:virtual-node:{{ $name }}:approver
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "oarsman:virtual-node:{{ $name }}:approver" }
subjects: [{ apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:node:{{ $name }}" }]
{{- end }}
{{- $node := include "oarsman.node" $ | fromYaml }}
---
# A node may not delete its own Node, so the release owns it.
apiVersion: v1
kind: Node
metadata:
  name: "{{ $name }}"
  {{- toYaml $node.metadata | nindent 2 }}
spec: {{ toJson $node.spec }}
---
# If the Node is deleted, as by a cloud controller, the agent creates it again from this copy.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "{{ $name }}"
  namespace: "{{ $.Release.Namespace }}"
data:
  node.json: |
    {{- include "oarsman.ownership" $ | fromYaml | merge $node | toPrettyJson | nindent 4 }}
  {{- with $credentials.providers }}
  credential-providers.json: {{ dict "apiVersion" "kubelet.config.k8s.io/v1" "kind" "CredentialProviderConfig" "providers" . | toJson | quote }}
  {{- end }}
{{- if and $claim (not $persistence.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: "{{ $name }}"
  namespace: "{{ $.Release.Namespace }}"
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: {{ $persistence.size | default "20Gi" | toJson }} } }
  {{- with $persistence.storageClass }}
  storageClassName: {{ toJson . }}
  {{- end }}
{{- end }}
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
      annotations:
        {{- $annotations := include "oarsman.autoscalerAnnotations" $ | fromYaml }}
        {{- with $credentials.providers }}
        {{- $_ := set $annotations "checksum/credential-providers" (toJson . | sha256sum) }}
        {{- end }}
        {{- mergeOverwrite $annotations ($.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: "{{ $name }}"
      {{- with $.Values.priorityClassName }}
      priorityClassName: {{ toJson . }}
      {{- end }}
      enableServiceLinks: false
      # The node's pods get 30 s, and then their addresses are released. When the node is removed, they may first serve for 80 s.
      terminationGracePeriodSeconds: 150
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
        {{- if $placeholders }}
        podAffinity: # It returns to its placeholders. If none exists, a pod that matches its own rule may go anywhere.
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app.kubernetes.io/instance: "{{ $name }}" } } }
        # The scheduler does not retry for five minutes when the last placeholder is gone, unless it matched an anti-affinity
        # (kubernetes/kubernetes#141354). That check ignores the labels of namespaces. Otherwise this term matches nothing.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app.kubernetes.io/instance: "{{ $name }}" } }
              namespaceSelector: { matchExpressions: [{ key: kubernetes.io/metadata.name, operator: DoesNotExist }] }
        {{- end }}
      containers:
        - name: node
          image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command: [oarsman, virtual-node]
          args:
            - --hostname-override={{ $name }}
            {{- if $placeholders }}
            - --placeholders={{ $placeholders }}
            {{- $count := include "oarsman.placeholderCount" $ | int }}
            {{- if gt $count 32 }}
            {{- /* The limit includes the pods of the DaemonSets that the node skips. */}}
            - --max-pods={{ add $count 16 }}
            {{- end }}
            {{- end }}
            {{- if $hasProbe }}
            - "--healthz-bind-address=::"
            {{- end }}
            {{- if ne $certificate "self-signed" }}
            - --rotate-server-certificates
            {{- end }}
            {{- if $.Values.ignoreForeignPolicies }}
            - --network-ignore-foreign-policies
            {{- end }}
            {{- if $credentials.providers }}
            - --image-credential-provider-config=/etc/virtual-node/credential-providers.json
            - --image-credential-provider-bin-dir=/usr/libexec/credential-providers
            {{- end }}
            {{- range $.Values.extraArgs }}
            - {{ toJson . }}
            {{- end }}
          env:
            - { name: HOST_NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            # Since Kubernetes 1.35, a pod gets these labels from its node.
            {{- range $part := list "zone" "region" }}
            {{- $key := printf "topology.kubernetes.io/%s" $part }}
            {{- if not (hasKey $labels $key) }}
            - { name: HOST_{{ upper $part }}, valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ $key }}']" } } }
            {{- end }}
            {{- end }}
          {{- if $hasProbe }}
          readinessProbe: { httpGet: { path: /healthz, port: 10248 }, periodSeconds: 5, timeoutSeconds: 5 }
          {{- end }}
          securityContext: { privileged: true }
          terminationMessagePolicy: FallbackToLogsOnError
          resources: # The limits are the node's capacity.
            limits: {{ toJson $.Values.resources.limits }}
            requests: {{ merge (dict) ($.Values.resources.requests | default dict) (pick $.Values.resources.limits "memory") | toJson }}
          volumeMounts:
            - { name: state, mountPath: /var/lib }
            - { name: logs, mountPath: /var/log }
            - { name: config, mountPath: /etc/virtual-node, readOnly: true }
            - { name: host-proc, mountPath: /host/proc, readOnly: true }
            {{- if $credentials.providers }}
            - { name: credential-providers, mountPath: /usr/libexec/credential-providers, readOnly: true }
            {{- end }}
            {{- range $.Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- if $claim }}
        - { name: state, persistentVolumeClaim: { claimName: {{ toJson $claim }} } }
        {{- else }}
        - { name: state, emptyDir: {} } # Unless this is a claim, the node refuses local PersistentVolumes.
        {{- end }}
        - { name: logs, emptyDir: {} }
        - { name: config, configMap: { name: "{{ $name }}" } }
        - { name: host-proc, hostPath: { path: /proc, type: Directory } }
        {{- with $credentials.volume }}
        - {{ merge (dict "name" "credential-providers") . | toJson }}
        {{- end }}
        {{- range $.Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
