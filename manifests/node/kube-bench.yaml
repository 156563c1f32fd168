# SPDX-License-Identifier: Apache-2.0
# This file makes kube-bench find a node that "oarsman join" has set up. Copy or mount it over the configuration of your
# benchmark, such as cfg/cis-1.12/config.yaml. In a pod, also mount the host's /etc/oarsman at the same path.
node:
  kubelet:
    bins: [oarsman]
    confs: [/etc/oarsman/config.yaml]
    svc: [/etc/systemd/system/oarsman.service, /lib/systemd/system/oarsman.service]
