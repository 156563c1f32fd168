# SPDX-License-Identifier: Apache-2.0
# The WebAssembly classes of cluster/runtimeclass.yaml under the names that manifests for runwasi and SpinKube use.
#
# Use "kubectl create", which leaves an existing class alone. "kubectl apply" would send all its new pods to oarsman nodes.
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: wasm
handler: wasm
scheduling:
  nodeSelector:
    node.oarsman.dev/runtime-wasm: "true"
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
    - { key: kubernetes.io/arch, operator: Equal, value: wasm32-wasi } # nodes that are there for Krustlet's manifests
---
# The name that manifests written for containerd's Wasm shims ask for.
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: wasmtime
handler: wasm
scheduling:
  nodeSelector:
    node.oarsman.dev/runtime-wasm: "true"
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
    - { key: kubernetes.io/arch, operator: Equal, value: wasm32-wasi }
---
# The class that SpinKube gives to a SpinApp.
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: wasmtime-spin-v2
handler: spin
scheduling:
  nodeSelector:
    node.oarsman.dev/runtime-spin: "true"
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
