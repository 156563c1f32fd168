# SPDX-License-Identifier: Apache-2.0
# With this admission policy (Kubernetes 1.36 or newer), a DaemonSet with the label oarsman.dev/tolerate=true also runs on
# nodes with oarsman's taint. It changes the template, because the controller creates no pod for a node that does not fit.
#
#   kubectl label daemonset NAME oarsman.dev/tolerate=true
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: { name: daemonsets.oarsman.dev }
spec:
  failurePolicy: Ignore
  reinvocationPolicy: IfNeeded
  matchConstraints:
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [daemonsets] }
  matchConditions:
    - name: labelled
      expression: object.metadata.?labels['oarsman.dev/tolerate'].orValue('') == 'true'
    - name: lacks-toleration
      expression: >-
        !object.spec.template.spec.?tolerations.orValue([]).exists(t,
          t.?key.orValue('') in ['', 'oarsman.dev/node'] && t.?value.orValue('') == '' &&
          t.?effect.orValue('') in ['', 'NoSchedule'])
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          (has(object.spec.template.spec.tolerations) ? [] :
            [JSONPatch{op: "add", path: "/spec/template/spec/tolerations", value: []}]) +
          [JSONPatch{op: "add", path: "/spec/template/spec/tolerations/-",
                     value: {"key": "oarsman.dev/node", "operator": "Exists"}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: { name: daemonsets.oarsman.dev }
spec: { policyName: daemonsets.oarsman.dev }
