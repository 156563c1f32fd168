# SPDX-License-Identifier: Apache-2.0
#
# What kindnet is to a kind cluster, whose program is no module of its own that could be built: each node gives its pods
# addresses of its podCIDR, and has a route to every other node's, over its InternalIP. As there, one node that no route
# can be made to ends it on all nodes.
apiVersion: v1
kind: ServiceAccount
metadata: {name: kindnet, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: kindnet}
rules: [{apiGroups: [""], resources: [nodes], verbs: [list]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kindnet}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: kindnet}
subjects: [{kind: ServiceAccount, name: kindnet, namespace: kube-system}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kindnet, namespace: kube-system}
spec:
  selector: {matchLabels: {app: kindnet}}
  template:
    metadata: {labels: {app: kindnet}}
    spec:
      hostNetwork: true
      serviceAccountName: kindnet
      tolerations: [{operator: Exists}]
      containers:
      - name: kindnet
        image: cluster:1
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        securityContext: {capabilities: {add: [NET_ADMIN]}}
        volumeMounts: [{name: cni, mountPath: /etc/cni/net.d}]
        command:
        - sh
        - -euc
        - |
          list='{range .items[*]}{.metadata.name} {.spec.podCIDR} {.status.addresses[?(@.type=="InternalIP")].address}{"\n"}{end}'
          while :; do
            until nodes=$(kubectl get nodes -o "jsonpath=$list"); do sleep 1; done
            echo "$nodes" | while read -r name range address; do
              if [ "$name" != "$NODE" ]; then
                [ -z "$address" ] || ip route replace "$range" via "$address"
              elif [ ! -e /etc/cni/net.d/10-kindnet.conflist ]; then
                echo '{"cniVersion": "0.3.1", "name": "kindnet", "plugins": [{"type": "ptp", "ipMasq": false, "ipam": {"type":
                  "host-local", "dataDir": "/run/cni-ipam-state", "routes": [{"dst": "0.0.0.0/0"}], "ranges": [[{"subnet":
                  "'"$range"'"}]]}}, {"type": "portmap", "capabilities": {"portMappings": true}}]}' >/etc/cni/net.d/10-kindnet.conflist
              fi
            done
            sleep 1
          done
      volumes: [{name: cni, hostPath: {path: /etc/cni/net.d}}]
