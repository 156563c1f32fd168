# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # ../run sets the variables.
# Replaces the cluster of ../run with a kind cluster whose only schedulable node is a virtual node.

# shellcheck source=../../kind/virtual-node.sh
source "$tests/kind/virtual-node.sh"

start_cluster() {
	use_helm
	start_hosts
	start_registry
	ln -s kubeconfig "$S/admin.kubeconfig"
	inside "$here/images" "$programs/agnhost" "$addons/coredns" 127.0.0.1:5000
	write_registries "$registry"
	inside helm install oarsman "$S/checkout/manifests/chart" -n oarsman --create-namespace --set-json 'taints=[]' \
		--set "resources.limits.memory=4Gi,extraArgs={--insecure-registry=$registry,--registry-qps=0,--max-pods=110}" >/dev/null
	eventually 120 node_is_ready oarsman-0
	k cordon kind-control-plane >/dev/null
}

save_agent_logs() { k logs -n oarsman oarsman-0-0 >"$out/agent-oarsman-0.log"; }
