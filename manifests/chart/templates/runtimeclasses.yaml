{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if .Values.runtimeClasses }}
{{- range $name, $handler := dict "wasm" "wasm" "wasmtime" "wasm" "wasmtime-spin-v2" "spin" }}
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
