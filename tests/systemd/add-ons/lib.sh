# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # The variables are those of behaviour/lib.sh.
# The tests of real add-ons source this file in place of ../lib.sh.

# shellcheck source=../lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
export OARSMAN_NETWORK=cni

# The add-ons' manifests expect the usual CNI directory, and a Service proxy for their requests to the API server.
begin_add_on() {
	local proxy
	proxy=$("$tests/cluster/build-controlplane" --addons)/kube-proxy
	begin
	on "mount --mkdir --bind $node_dir/cni /etc/cni/net.d && systemd-run -q --unit=kube-proxy $proxy --proxy-mode=nftables \
		--kubeconfig=$S/admin.kubeconfig --master=https://10.77.0.254:6443 --conntrack-max-per-core=0"
}

load_programs() { # load_programs REFERENCE FILE[=PATH]... : as an image of the node
	"$tests/systemd/add-ons/image" "$S/image.tar" "$@"
	load_image "$S/image.tar"
}

daemonset_is_ready() { # daemonset_is_ready NAMESPACE NAME
	k -n "$1" rollout status "daemonset/$2" --timeout=120s >/dev/null ||
		fail "$2 is not ready: $(k -n "$1" logs "daemonset/$2" --all-containers --ignore-errors --tail=20 2>&1)"
}

restart_daemonset() { # restart_daemonset NAMESPACE NAME
	k -n "$1" rollout restart "daemonset/$2" >/dev/null
	daemonset_is_ready "$@"
}
