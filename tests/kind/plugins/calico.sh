# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # "run" sources this file, and sets the variables.
# Calico with VXLAN and iptables, from its manifest.

[[ -n ${CALICO_RELEASE-} ]] || skip_test "needs an unpacked release of Calico in CALICO_RELEASE"

install_plugin() {
	local archive reference pattern
	sed 's/"CrossSubnet"/"Always"/' "$CALICO_RELEASE/manifests/calico-vxlan.yaml" >"$S/calico.yaml" # Nodes on one link would use no tunnel.
	for archive in "$CALICO_RELEASE"/images/*.tar; do
		reference=$(reference_of "$archive")
		pattern="image: .*/${reference##*/}\$"
		grep -q "$pattern" "$S/calico.yaml" || continue
		sed -i "s|$pattern|image: $reference|" "$S/calico.yaml"
		load_archive "$archive"
	done
	# The manifest reads optional variables from this ConfigMap. Felix has its own /proc, which the covers do not protect.
	k -n kube-system create configmap kubernetes-services-endpoint --from-literal=CALICO_IPV4POOL_CIDR=10.244.0.0/16 \
		--from-literal=FELIX_{NFTABLESMODE=Disabled,IPTABLESBACKEND=NFT,XDPENABLED=false} \
		--from-literal=FELIX_{USAGEREPORTINGENABLED,BPFDISABLEUNPRIVILEGED}=false >/dev/null
	k create -f "$S/calico.yaml" -l k8s-app!=calico-kube-controllers --validate=false >/dev/null
	k -n kube-system rollout status daemonset/calico-node --timeout=300s >/dev/null
}
