# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154 # "run" sources this file, and they share variables.
# Cilium from its chart, with VXLAN and without Envoy. It replaces kube-proxy, so it translates Services in the sockets.

[[ -n ${CILIUM_RELEASE-} ]] || skip_test "needs Cilium's chart and images in CILIUM_RELEASE"
proxy_mode=none

install_plugin() {
	local values=(
		"image.override=$(reference_of "$CILIUM_RELEASE/images/cilium.tar")"
		"operator.image.override=$(reference_of "$CILIUM_RELEASE/images/operator.tar")"
		operator.replicas=1 envoy.enabled=false l7Proxy=false hubble.enabled=false healthChecking=false endpointHealthChecking.enabled=false
		'ipam.operator.clusterPoolIPv4PodCIDRList={10.244.0.0/16}'
		sysctlfix.enabled=false # It would apply the node's sysctl.d, and some of those settings belong to the whole machine.
		kubeProxyReplacement=true bpf.masquerade=true k8sServicePort=6443
		"k8sServiceHost=$(field node kind-control-plane '{.status.addresses[?(@.type=="InternalIP")].address}')"
	)
	# Cilium asks for CAP_SYS_RESOURCE, and containerd refuses that if the machine's root lacks it.
	inside docker cp "$tests/kind/runc" kind-control-plane:/usr/local/sbin/runc
	load_archive "$CILIUM_RELEASE/images/cilium.tar"
	load_archive "$CILIUM_RELEASE/images/operator.tar"
	inside helm install cilium "$CILIUM_RELEASE/chart" -n kube-system "${values[@]/#/--set=}" >/dev/null
	k -n kube-system rollout status daemonset/cilium --timeout=300s >/dev/null
}
