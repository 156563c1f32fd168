{{- /* SPDX-License-Identifier: Apache-2.0 */}}

{{- /* Gives "true" if the cluster is known to use only kindnet or flannel, whose plugins a virtual node runs itself. */}}
{{- define "oarsman.hostPluginsWork" }}
{{- $works := not (empty (lookup "apps/v1" "DaemonSet" "kube-system" "kindnet")) }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- if hasKey (.metadata.annotations | default dict) "flannel.alpha.coreos.com/backend-type" }}
{{- $works = true }}
{{- end }}
{{- end }}
{{- range $api := list "crd.projectcalico.org/v1" "cilium.io/v2" "k8s.cni.cncf.io/v1" }}
{{- if $.Capabilities.APIVersions.Has $api }}
{{- $works = false }}
{{- end }}
{{- end }}
{{- ternary "true" "" $works }}
{{- end }}

{{- /* Gives the value of the agent's flag --placeholders, or nothing if the release has no placeholder pods. */}}
{{- define "oarsman.placeholders" }}
{{- $enabled := (.Values.placeholders | default dict).enabled }}
{{- $first := printf "%s-0" .Release.Name }}
{{- $hasNetworkMode := contains "--network-mode" (toJson .Values.extraArgs) }}
{{- if and $enabled $hasNetworkMode }}
{{- fail "placeholders.enabled conflicts with --network-mode in extraArgs" }}
{{- else if kindIs "bool" $enabled }}
{{- ternary "always" "" $enabled }}
{{- else if $hasNetworkMode }}
{{- else if lookup "apps/v1" "StatefulSet" .Release.Namespace $first }}
{{- /* An upgrade keeps the network, because host ports work only on the private bridge. */}}
{{- if lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-placeholder" $first) }}auto{{ end }}
{{- else if not (include "oarsman.hostPluginsWork" .) }}auto
{{- end }}
{{- end }}

{{- define "oarsman.placeholderCount" }}
{{- (.Values.placeholders | default dict).count | default 16 | int }}
{{- end }}
