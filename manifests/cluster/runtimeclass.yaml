# SPDX-License-Identifier: Apache-2.0
# A pod with one of these classes runs on an oarsman node: with "oarsman" as containers, and with the others as WebAssembly.
# The names differ from those of runwasi and SpinKube, so the classes can be added to any cluster.
#
# The API server adds "scheduling" to each pod of the class: the selector matches the label that a node has for each handler,
# and the tolerations match the taints of oarsman nodes. The node's setting wasm.handlers lists the handlers for WebAssembly.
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
  name: oarsman-wasm
handler: wasm
scheduling:
  nodeSelector:
    node.oarsman.dev/runtime-wasm: "true"
  tolerations:
    - { key: oarsman.dev/node, operator: Exists }
    - { key: kubernetes.io/arch, operator: Equal, value: wasm32-wasi } # nodes that are there for Krustlet's manifests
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
