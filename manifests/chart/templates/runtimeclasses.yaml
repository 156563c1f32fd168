{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if .Values.runtimeClasses }}
{{- $classes := dict "oarsman" "oarsman" "oarsman-wasm" "wasm" "oarsman-spin" "spin" }}
{{- range $name, $handler := dict "wasm" "wasm" "wasmtime" "wasm" "wasmtime-spin-v2" "spin" }}
{{- $wanted := $.Values.shimClasses }}
{{- if not (kindIs "bool" $wanted) }}
{{- $owner := lookup "node.k8s.io/v1" "RuntimeClass" "" $name | dig "metadata" "annotations" dict }}
{{- $wanted = and (eq (get $owner "meta.helm.sh/release-name") $.Release.Name) (eq (get $owner "meta.helm.sh/release-namespace") $.Release.Namespace) }}
{{- end }}
{{- if $wanted }}
{{- $_ := set $classes $name $handler }}
{{- end }}
{{- end }}
{{- range $name, $handler := $classes }}
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: {{ $name }}
handler: {{ $handler }}
scheduling:
  nodeSelector:
    node.oarsman.dev/runtime-{{ $handler }}: "true"
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
    {{- if eq $handler "wasm" }}
    - { key: kubernetes.io/arch, operator: Equal, value: wasm32-wasi }
    {{- end }}
{{- end }}
{{- end }}
