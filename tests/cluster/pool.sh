# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # The script "cluster" sources this file and sets the variables.
#
# Control planes that serve one test after the other. With CLUSTER_POOL=DIR, "cluster down" resets a cluster instead of
# removing it, and "cluster up" takes such a cluster if one is idle. A test has its cluster to itself.
#
# A reset returns etcd to its state after "up", restarts the controllers and the scheduler, whose caches would remember the
# last test, and removes new files. etcd, the API server and the certificates stay. A cluster is removed instead if a test
# has stopped one of its parts, or has left anything that the reset does not undo.
#
# In DIR, NAME.cluster is a link to each state directory, and NAME.idle exists while no test uses that cluster.

pool_name() { printf '%s/%s' "$1" "${state##*/}"; }

# Prints everything about the cluster that is neither in etcd nor restored by a reset.
fingerprint() {
	local pids=() part
	ip -n "$netns" -brief link | awk '{ print $1 }'
	ip -n "$netns" -brief -4 address | awk '{ $2 = ""; print }'
	ip -n "$netns" -4 route show table all | sed 's/ linkdown//'
	ip -n "$netns" -4 rule
	inside nft list ruleset
	inside sh -c 'grep -r "" /proc/sys/net/ipv4/conf/all /proc/sys/net/ipv4/conf/default /proc/sys/net/ipv6/conf/all/forwarding'
	sha256sum -- "$pki"/* "$state"/*.kubeconfig
	for part in etcd apiserver; do
		pids+=("$(process_pid "$state" "$part")")
	done
	diff <(printf '%s\n' "${pids[@]}" | sort) <(ip netns pids "$netns" | sort | grep -vxF -f <(client_pids)) || :
}

client_pids() {
	process_pid "$state" controllers || echo none
	process_pid "$state" scheduler || echo none
}

# pool_join : records the state of a new cluster as the one to return to
pool_join() {
	local baseline=$state/baseline
	mkdir -- "$baseline"
	ln -s -- "$state" "$(pool_name "$CLUSTER_POOL").cluster"
	inside "$here/etcd-state" save "$etcd_url" "$baseline/etcd"
	inside sysctl --deprecated -e net.ipv4.conf.{all,default} net.ipv6.conf.all.forwarding | grep -v mc_forwarding >"$baseline/sysctls"
	fingerprint >"$baseline/fingerprint"
	find "$state" -mindepth 1 -maxdepth 1 >"$baseline/files"
	printf '%s\n' "$CLUSTER_POOL" >"$baseline/pool"
}

# pool_take : sets "state" to an idle cluster with the wanted nodes, or fails
pool_take() {
	local mark wanted=$nodes
	for mark in "$CLUSTER_POOL"/*.idle; do
		[[ $(cat -- "$mark" 2>/dev/null) == "$wanted" ]] || continue
		rm -- "$mark" 2>/dev/null || continue # Another test was faster.
		state=$(readlink -- "${mark%.idle}.cluster")
		load_state
		return 0
	done
	return 1
}

# pool_leave : makes sure that this cluster is never used again
pool_leave() {
	[[ ! -f $state/baseline/pool ]] || rm -f -- "$(pool_name "$(<"$state/baseline/pool")").cluster" "$state/baseline/pool"
}

# pool_return : resets the cluster and marks it idle, or fails. Its caller tests the result, so "set -e" does not apply.
pool_return() {
	local baseline=$state/baseline
	[[ -f $baseline/pool && ! -e $baseline/disturbed && -z $(foreign_mounts) ]] || return 1
	process_kill "$state" controllers
	process_kill "$state" scheduler
	inside nft flush ruleset && create_service_rule && inside sysctl -q -p "$baseline/sysctls" || return 1
	fingerprint | diff "$baseline/fingerprint" - >&2 || { say "this cluster is not used again: see the differences above" && return 1; }
	inside "$here/etcd-state" restore "$etcd_url" "$baseline/etcd" || return 1
	find "$state" -mindepth 1 -maxdepth 1 | { grep -vxFf "$baseline/files" || :; } | xargs -r -d '\n' rm -rf --one-file-system -- || return 1
	printf '%s\n' "$nodes" >"$(pool_name "$(<"$baseline/pool")").idle"
}

# Ends the nodes and the helpers, such as a registry, that a killed test has left in the state directory.
end_leftovers() {
	local kind node record status=0
	for kind in oarsman kubelet; do
		for node in $nodes; do
			[[ ! -d $state/$kind-$node ]] || "$here/node-$kind" stop "$state" "$node" || status=1
		done
	done
	for record in "$state"/*.process "$state"/*/*.process; do
		[[ ! -f $record ]] || process_kill "${record%/*}" "$(basename -- "$record" .process)"
	done
	return "$status"
}

# drain DIR : removes all clusters of a pool, also those of tests that were killed
drain() {
	local link status=0
	for link in "${1:?drain needs the directory of a pool}"/*.cluster; do
		[[ -L $link ]] || continue
		state=$(readlink -- "$link")
		rm -f -- "$link" "${link%.cluster}.idle"
		[[ ! -d $state ]] || (load_state && { end_leftovers || say "a node in $state was not removed"; } && destroy) || status=1
	done
	return "$status"
}
