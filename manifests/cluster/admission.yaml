# SPDX-License-Identifier: Apache-2.0
# Two admission policies with which the API server (1.36 or newer) changes pods when they are created. docs/install/joining.md and
# docs/workloads/scheduling.md explain when to use them.
#
# A pod with the label oarsman.dev/wasm=true gets the RuntimeClass "oarsman-wasm", and by it the selector and the
# tolerations that bring it to a node which runs WebAssembly.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: { name: wasm.oarsman.dev }
spec:
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }
  matchConditions:
    - name: asked
      expression: >-
        object.metadata.?labels['oarsman.dev/wasm'].orValue('') == 'true' && !has(object.spec.runtimeClassName)
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: 'Object{spec: Object.spec{runtimeClassName: "oarsman-wasm"}}'
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: { name: wasm.oarsman.dev }
spec: { policyName: wasm.oarsman.dev }
---
# Pods of a namespace with the label oarsman.dev/hooks=enabled are placed by the scheduler of scheduler.yaml, unless they
# name one themselves.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: { name: scheduler.oarsman.dev }
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector: { matchLabels: { oarsman.dev/hooks: enabled } }
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }
  matchConditions:
    - { name: undecided, expression: object.spec.schedulerName == 'default-scheduler' }
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: 'Object{spec: Object.spec{schedulerName: "oarsman"}}'
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: { name: scheduler.oarsman.dev }
spec: { policyName: scheduler.oarsman.dev }
