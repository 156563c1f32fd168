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

# Idle pods of the host that lend their addresses to a node's pods. Calico, Cilium and the clouds' plugins need them.
placeholders:
  enabled: null # By default, a new release has them unless the cluster uses kindnet or flannel, and an upgrade changes nothing.
  count: 16 # For each node, which can run as many pods. Each takes an address and a pod slot of the host.

# A node enforces NetworkPolicies, but not the policies of Cilium's or Calico's own kinds, nor cluster-wide ones. A pod that such a
# policy may select waits. With true, it runs without that policy.
ignoreForeignPolicies: false

# The priority class and the annotations of the outer pods. They and the placeholders have two annotations that you can override:
# cluster-autoscaler.kubernetes.io/safe-to-evict: "false" and karpenter.sh/do-not-disrupt: "true".
priorityClassName: ""
podAnnotations: {}

# With a claim, a node's images and local volumes outlive its outer pod. Without one, it refuses local PersistentVolumes.
# Helm never deletes the claims.
persistence:
  # Whether each node gets a claim with its name. By default it does if it already has one, if storageClass is set, or if the
  # cluster has a default StorageClass that is not a network file system. "helm template" cannot look at the cluster.
  enabled: null
  size: 20Gi
  storageClass: "" # The default is the cluster's.
  existingClaim: "" # Uses this claim instead. It needs nodes: 1.

# The certificate for logs and exec. Clusters that verify it, such as k3s, need one of the last two.
#   self-signed
#   requested      Each new outer pod requests one from the cluster, and you or a controller approve that.
#   self-approved  The node approves its request. With that permission, it could get a server certificate for any name.
servingCertificate: self-signed

# Programs that supply registry credentials. They run in the outer container, so they must be linked statically.
credentialProviders:
  providers: [] # The list "providers" of a CredentialProviderConfig.
  volume: {} # The volume with the programs, such as { hostPath: { path: /etc/eks/image-credential-provider } }.

# Further flags of the agent, and further volumes of the outer container. The node's pods can use those as hostPath.
extraArgs: []
extraVolumes: []
extraVolumeMounts: []

# Whether to install the RuntimeClasses oarsman, oarsman-wasm and oarsman-spin. Set it to false if the cluster has them.
runtimeClasses: true
# Whether to install them also as wasm, wasmtime and wasmtime-spin-v2, the names that runwasi and SpinKube use. By default,
# the release keeps those that it already has and adds none.
shimClasses: null
