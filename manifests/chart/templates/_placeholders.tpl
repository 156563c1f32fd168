{{- /* SPDX-License-Identifier: Apache-2.0 */}}

{{- /* Gives "true" if the cluster is known to use only kind's or flannel's plugins, which a virtual node runs itself. */}}
{{- define "oarsman.hostPluginsWork" }}
{{- $hasKnownPlugin := false }}
{{- $hasOtherPlugin := false }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- if hasKey (.metadata.annotations | default dict) "flannel.alpha.coreos.com/backend-type" }}
{{- $hasKnownPlugin = true }}
{{- end }}
{{- end }}
{{- range (lookup "apps/v1" "DaemonSet" "" "").items }}
{{- $pod := .spec.template.spec }}
{{- /* Outside kind, kindnet has an init container that installs a plugin of its own. */}}
{{- if and (eq .metadata.name "kindnet") (not $pod.initContainers) }}
{{- $hasKnownPlugin = true }}
{{- else if not (contains "flannel" .metadata.name) }}
{{- /* Every installer of a plugin mounts a CNI directory of the host. */}}
{{- range $pod.volumes }}
{{- if contains "cni" (dig "hostPath" "path" "" .) }}
{{- $hasOtherPlugin = true }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $hasKnownPlugin (not $hasOtherPlugin) }}true{{ end }}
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
