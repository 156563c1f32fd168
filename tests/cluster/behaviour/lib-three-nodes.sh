# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # lib.sh, which is sourced first, sets the variables.
#
# Three dual-stack machines with the built-in network, in a cluster that assigns no pod CIDRs. All have a strict rp_filter.
#
#   n1 10.77.0.1 ──┬── router ── n3 10.78.3.2
#   n2 10.77.0.12 ─┘
#
# n1 is the cluster's own network namespace. The router has no route to pods.

export IP_FAMILIES=IPv4,IPv6
# shellcheck disable=SC2034 # for lib.sh
cluster_nodes="n1 n2 n3"
declare -A netns node_ips=([n1]="10.77.0.1,fd00:77::1" [n2]="10.77.0.12,fd00:77::12" [n3]="10.78.3.2,fd00:78:3::2")

at() { nsenter --net="${netns[$1]}" -- "${@:2}"; } # at MACHINE COMMAND...
node() { # node VERB NODE [ARGUMENT...]
	if [[ $2 == n1 ]]; then agent "$1" "${@:3}"; else NODE_NETNS=${netns[$2]} "$node_oarsman" "$1" "$S" "${@:2}"; fi
}
launch() { node launch "$1" --network-services builtin --bridge-cidr= --node-ip "${node_ips[$1]}" "${@:2}" >/dev/null; }
page() { node exec "$1" curl -sS --unix-socket "$(node run-dir "$1")/oarsman.sock" "http://localhost/$2"; } # page NODE PATH
has_metric() { prints "*"$'\n'"oarsman_network_$2 $3"$'\n'"*" page "$1" metrics >/dev/null; } # has_metric NODE NAME VALUE
annotation() { field node "$1" "{.metadata.annotations.node\.oarsman\.dev/$2}"; }             # annotation NODE NAME
condition() { field node "$1" "{.status.conditions[?(@.type=='$2')].${3:-status}}"; }         # condition NODE TYPE [FIELD]
is_healthy() { has_metric "$1" checked 1 && prints_nothing page "$1" trouble; }

add_machine() { # add_machine NAME
	process_start "$S" "netns-$1" unshare --net sleep 86400
	netns[$1]=/proc/$(process_pid "$S" "netns-$1")/ns/net
	eventually 10 test ! "${netns[$1]}" -ef /proc/self/ns/net
	at "$1" sysctl -q net.ipv4.conf.{all,default}.rp_filter=1 net.ipv6.conf.default.accept_dad=0
	at "$1" ip link set lo up
}
configure() { # configure MACHINE LINK IPV4,IPV6
	at "$1" ip -batch - <<<"address add ${3%,*}/24 dev $2"$'\n'"address add ${3#*,}/64 dev $2"$'\n'"link set $2 up"
}
add_machines() {
	local name
	netns[n1]=$(inside printenv NETNS)
	inside sysctl -q net.ipv4.conf.{all,default,node0}.rp_filter=1
	inside sysctl -q net.bridge.bridge-nf-call-ip{,6}tables=0 # node0 stands for a switch.
	for name in router n2 n3; do add_machine "$name"; done
	for name in router n2; do
		inside ip link add "to-$name" master node0 up type veth peer name eth0 netns "${netns[$name]}"
	done
	at router sysctl -q net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
	at router ip link add to-n3 type veth peer name eth0 netns "${netns[n3]}"
	configure router eth0 10.77.0.200,fd00:77::200
	configure router to-n3 10.78.3.1,fd00:78:3::1
	configure n2 eth0 "${node_ips[n2]}"
	configure n3 eth0 "${node_ips[n3]}"
	at n3 ip -batch - <<<$'route add default via 10.78.3.1\nroute add default via fd00:78:3::1'
	for name in n1 n2; do
		at "$name" ip -batch - <<<$'route add 10.78.0.0/16 via 10.77.0.200\nroute add fd00:78::/32 via fd00:77::200'
	done
}
remove_machines() {
	local name
	for name in n2 n3; do node stop "$name"; done
	for name in router n2 n3; do process_kill "$S" "netns-$name"; done
}
grant_permissions() { k apply --filename="$tests/../manifests/cluster/"{services,network-policies}.yaml >/dev/null; }

# Prints the first range of a node, or its second one.
range_of() { annotation "$1" pod-cidrs | cut -d, -f"${2:-1}"; } # range_of NODE [2]
route_to() { at "$1" ip route show "$(range_of "$2")"; }        # route_to FROM TO
# It connects from one bridge's address to the other's. A refusal proves the path in both directions.
reaches() { # reaches FROM TO
	local from to
	from=$(range_of "$1") to=$(range_of "$2")
	fails_with 'Connection refused' at "$1" curl --noproxy '*' -v -m 2 --interface "${from%0/24}1" "http://${to%0/24}1:9"
}
