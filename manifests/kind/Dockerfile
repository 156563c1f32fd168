# SPDX-License-Identifier: Apache-2.0
# This kind node image runs oarsman instead of the kubelet and containerd. Both packages must be next to this file.
ARG NODE=kindest/node:v1.37.2

# Export the cluster's system images from containerd's store.
FROM $NODE AS images
RUN containerd >/containerd.log 2>&1 & \
    until ctr version >/dev/null 2>&1; do kill -0 $! || { cat /containerd.log; exit 1; }; sleep 0.1; done; \
    ctr --namespace=k8s.io images export /images.tar $(ctr --namespace=k8s.io images list -q | grep -v sha256:)

FROM $NODE
RUN cp /etc/containerd/config.toml /kind/containerd.toml && systemctl disable kubelet containerd && \
    rm -r /etc/systemd/system/kubelet.service /etc/systemd/system/containerd* /usr/bin/kubelet /usr/local/bin/containerd* \
        /usr/local/bin/ctr /var/lib/containerd
COPY *.deb /packages/
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /packages/*.deb && \
    rm -r /packages /var/lib/apt/lists/*
COPY containerd /usr/local/bin/
COPY kubelet.conf /etc/systemd/system/kubelet.service.d/20-oarsman.conf
COPY socket.conf /etc/systemd/system/oarsman-cri.socket.d/containerd.conf
COPY --from=images /images.tar /kind/
RUN chmod 755 /usr/local/bin/containerd && ln -s containerd /usr/local/bin/ctr
