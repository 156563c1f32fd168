{{- /* SPDX-License-Identifier: Apache-2.0 */}}

{{- /* The Node without its name. A zone or region to which the placement is pinned is also the Node's. */}}
{{- define "oarsman.node" }}
{{- $fixed := dict "node.oarsman.dev/virtual" "true" "node.kubernetes.io/exclude-from-external-load-balancers" "true" }}
{{- $topology := pick (.Values.placement.nodeSelector | default dict) "topology.kubernetes.io/zone" "topology.kubernetes.io/region" }}
metadata:
  labels: {{ mergeOverwrite $fixed $topology (.Values.labels | default dict) | toJson }}
  annotations:
    cluster-autoscaler.kubernetes.io/scale-down-disabled: "true"
spec:
  taints: {{ toJson .Values.taints }}
{{- end }}

{{- /* Helm adds this to the objects that it creates, and uninstalls only those that have it. "helm template" creates none. */}}
{{- define "oarsman.ownership" }}
{{- if lookup "v1" "Namespace" "" "default" }}
metadata:
  labels:
    app.kubernetes.io/managed-by: "{{ .Release.Service }}"
  annotations:
    meta.helm.sh/release-name: "{{ .Release.Name }}"
    meta.helm.sh/release-namespace: "{{ .Release.Namespace }}"
{{- end }}
{{- end }}

{{- /* Evicting the outer pod would end all pods of the node, and evicting a placeholder would restart one. */}}
{{- define "oarsman.autoscalerAnnotations" }}
{{- $overrides := .Values.podAnnotations | default dict }}
{{- range $key, $value := dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "false" "karpenter.sh/do-not-disrupt" "true" }}
{{ $key }}: {{ dig $key $value $overrides | toJson }}
{{- end }}
{{- end }}
