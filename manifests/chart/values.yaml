# SPDX-License-Identifier: Apache-2.0

# The number of nodes. Their names are RELEASE-0, RELEASE-1 and so on.
nodes: 1

image:
  repository: oarsman-virtual-node
  tag: "" # The default is the chart's appVersion.
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The size of each node. The limits are its capacity. The memory request defaults to the limit.
resources:
  limits: { cpu: "2", memory: 1Gi }
  requests: { cpu: 100m }

# The taints and the additional labels of each Node.
taints: [{ key: oarsman.dev/node, effect: NoSchedule }]
labels: {}

# The hosts on which the nodes may run. Another virtual node is never a host.
placement:
  nodeSelector: { kubernetes.io/os: linux }
  matchExpressions: [] # Required node affinity, such as { key: pool, operator: In, values: [a, b] }.
  tolerations: []
  topologySpreadConstraints: [] # The pods have the label app.kubernetes.io/name=oarsman-virtual-node.

# Further flags of the agent.
extraArgs: []

# Whether to install the RuntimeClasses oarsman-wasm and oarsman-spin. Set it to false if the cluster has them.
runtimeClasses: true
# Whether to install them also as wasm, wasmtime and wasmtime-spin-v2, the names that runwasi and SpinKube use. By default,
# the release keeps those that it already has and adds none.
shimClasses: null
