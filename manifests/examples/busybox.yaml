# SPDX-License-Identifier: Apache-2.0
# A pod to try "kubectl exec" with. manifests/cluster/runtimeclass.yaml goes first.
apiVersion: v1
kind: Pod
metadata:
  name: hello
spec:
  runtimeClassName: oarsman # The class adds the toleration and the node selector for an oarsman node.
  terminationGracePeriodSeconds: 1
  containers:
    - name: hello
      image: busybox:1
      command: [sleep, "3600"]
