# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # The script "run" sources this file, and behaviour/lib.sh sets the variables.
#
# Adds the node n2 to the test cluster. n1 shares the control plane's network namespace, so the API server reaches webhooks and
# aggregated servers through n1's Service proxy. n2 has a namespace of its own on the same link, and no default route.
#
#   control plane 10.77.0.254, n1 10.77.0.1 ── node0 ── veth ── n2 10.77.0.2
#   pods 10.101.0.0/16                                          pods 10.102.0.0/16

n2_netns=oarsman-conformance-$$

inside_n2() { nsenter --net="/run/netns/$n2_netns" -- "$@"; }

# Call it before n1 starts. The link's first address is the source of n1's packets, so n1's address has to come first.
connect_second_node() {
	inside ip address delete 10.77.0.2/24 dev node0
	inside sysctl -q net.ipv4.conf.node0.promote_secondaries=1
	inside ip address delete 10.77.0.254/24 dev node0
	inside ip address add 10.77.0.254/24 dev node0
	ip netns add "$n2_netns"
	inside ip link add n2 master node0 up type veth peer name eth0 netns "$n2_netns"
	# n1's interface is this bridge, so a packet from n2 to a node port of n1 can have to leave by the port that it came in on.
	inside ip link set n2 type bridge_slave hairpin on
	ip -n "$n2_netns" -batch - <<-END
		link set lo up
		address add 10.77.0.2/24 dev eth0
		link set eth0 up
		route add 10.96.0.0/16 dev eth0
	END
	# Image names begin with 127.0.0.1:5000, so n2 gets a registry of its own that serves the same files.
	mkdir -p "$S/registry/storage"
	inside_n2 "$tests/support/registry" start "$S/registry-n2" >/dev/null
	ln -sT "$S/registry/storage" "$S/registry-n2/storage"
}

# start_second_node FLAG...
start_second_node() {
	NODE_NETNS=/run/netns/$n2_netns OARSMAN_WRAP="$tests/conformance/with-hostname n2" \
		"$node_oarsman" start "$S" n2 "$@" >/dev/null
	k patch node n1 -p '{"spec": {"podCIDR": "10.101.0.0/16"}}' >/dev/null
	k patch node n2 -p '{"spec": {"podCIDR": "10.102.0.0/16"}}' >/dev/null
}

# The built-in proxy adds these routes itself. With kube-proxy they are the job of a network add-on.
add_pod_routes() {
	inside ip route add 10.102.0.0/16 via 10.77.0.2
	inside_n2 ip route add 10.101.0.0/16 via 10.77.0.1
}

has_pod_routes() {
	prints '*via 10.77.0.2 *' inside ip route show 10.102.0.0/16 &&
		prints '*via 10.77.0.1 *' inside_n2 ip route show 10.101.0.0/16
}

remove_second_node() {
	[[ ! -d $S/oarsman-n2 ]] || NODE_NETNS=/run/netns/$n2_netns "$node_oarsman" stop "$S" n2 || :
	[[ ! -d $S/registry-n2 ]] || "$tests/support/registry" remove "$S/registry-n2" || :
	[[ ! -e /run/netns/$n2_netns ]] || ip netns delete "$n2_netns"
}
