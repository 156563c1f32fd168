# SPDX-License-Identifier: Apache-2.0
# A virtual node does not run the DaemonSets that merely tolerate every taint, but the scheduler does not know that. With this
# admission policy (Kubernetes 1.36 or newer), their pods for a virtual node request no CPU and no memory, and are bound at once.
# They then take none of the node's CPU and memory, preempt nothing, and do not stall a rollout while the node is full.
#
# A LimitRange with a minimum in the DaemonSet's namespace would refuse such a pod.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: { name: virtual-node-daemonsets.oarsman.dev }
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  paramKind: { apiVersion: v1, kind: Node }
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }
  matchConditions:
    - name: of-a-daemon-set
      expression: object.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'DaemonSet')
    - name: skipped
      expression: "!object.spec.?tolerations.orValue([]).exists(t, t.?key.orValue('') == 'oarsman.dev/node')"
    - name: for-this-node # The DaemonSet controller names the node in the affinity.
      expression: >-
        object.spec.?affinity.?nodeAffinity.?requiredDuringSchedulingIgnoredDuringExecution.?nodeSelectorTerms.orValue([]).exists(term,
          term.?matchFields.orValue([]).exists(f, f.operator == 'In' && f.values == [params.metadata.name]))
    - name: not-gated # A pod with scheduling gates may not name a node.
      expression: size(object.spec.?schedulingGates.orValue([])) == 0
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >-
          Object{spec: Object.spec{
            nodeName: params.metadata.name,
            containers: object.spec.containers.map(c, Object.spec.containers{
              name: c.name, resources: Object.spec.containers.resources{requests: {"cpu": "0", "memory": "0"}}}),
            initContainers: object.spec.?initContainers.orValue([]).map(c, Object.spec.initContainers{
              name: c.name, resources: Object.spec.initContainers.resources{requests: {"cpu": "0", "memory": "0"}}})}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: { name: virtual-node-daemonsets.oarsman.dev }
spec:
  policyName: virtual-node-daemonsets.oarsman.dev
  paramRef:
    selector: { matchLabels: { node.oarsman.dev/virtual: "true" } }
    parameterNotFoundAction: Allow
