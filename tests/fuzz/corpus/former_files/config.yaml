server: https://192.0.2.1:6443
token: secret
node-name: pi
node-label:
  - zone=a
node-taint+: dedicated=db:NoSchedule
kubelet-arg:
  - max-pods=50
  - config=/etc/kubelet.yaml
snapshotter: native
