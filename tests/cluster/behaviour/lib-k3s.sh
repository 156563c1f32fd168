# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2120 # lib.sh, which is sourced first, sets the variables. Flags are optional.
#
# A stand-in for k3s. The real API server has k3s's flags and two CAs, and listens only on loopback. A "server" is one process of
# ../k3s in front of it, named by the last number of its address: 254 or 253. Call k3s_prepare from prepare, and k3s_end from at_end.

export DISTRIBUTION=k3s
k3s_supervisor=$("$tests/cluster/build-controlplane" --k3s)/supervisor
k3s_password=0123456789abcdef0123456789abcdef

k3s_start() { # k3s_start SERVER [FLAG...] : its log is $S/k3s-SERVER.log
	process_start "$S" "k3s-$1" nsenter --net="$(inside printenv NETNS)" "$k3s_supervisor" -listen "10.77.0.$1:6443" \
		-pki "$S/pki" -egress "$S/egress-$1.sock" -password "$k3s_password" "${@:2}"
	eventually 10 inside curl --noproxy '*' -s --cacert "$S/pki/ca.crt" "https://10.77.0.$1:6443/ping"
}
k3s_stop() { process_kill "$S" "k3s-$1"; }                      # k3s_stop SERVER
k3s_egress() { ln -sfT "egress-$1.sock" "$S/egress.sock"; }     # k3s_egress SERVER : the API server uses that server's tunnels
k3s_has_tunnel() { prints "*\"$2\"*" curl --noproxy '*' -sS -m 5 --unix-socket "$S/egress-$1.sock" http://localhost/; } # SERVER NODE
k3s_token() { echo "K10$(sha256sum <"$S/pki/ca.crt" | cut -c -64)::${1:-server:$k3s_password}"; } # k3s_token [CREDENTIAL]

k3s_create_token() { # k3s_create_token ID.SECRET EXPIRATION : as "k3s token create"
	k create secret generic "bootstrap-token-${1%.*}" -n kube-system --type bootstrap.kubernetes.io/token \
		--from-literal={token-id="${1%.*}",token-secret="${1#*.}",expiration="$2",usage-bootstrap-authentication=true} \
		--from-literal=auth-extra-groups=system:bootstrappers:k3s:default-node-token >/dev/null
}

k3s_list() { # k3s_list SERVER... : sets the endpoints of the Service kubernetes
	k apply -f - >/dev/null 2>&1 <<-END
		apiVersion: v1
		kind: Endpoints
		metadata: {name: kubernetes, labels: {endpointslice.kubernetes.io/skip-mirror: "true"}}
		subsets: [{ports: [{name: https, port: 6443}], addresses: [$(printf '{ip: 10.77.0.%s},' "$@")]}]
		---
		apiVersion: discovery.k8s.io/v1
		kind: EndpointSlice
		metadata: {name: kubernetes, labels: {kubernetes.io/service-name: kubernetes}}
		addressType: IPv4
		ports: [{name: https, port: 6443}]
		endpoints: [$(printf '{addresses: [10.77.0.%s]},' "$@")]
	END
}

k3s_prepare() { # k3s_prepare [FLAG...] : starts server 254
	k apply -f - >/dev/null <<-END
		apiVersion: rbac.authorization.k8s.io/v1
		kind: ClusterRole
		metadata: {name: "system:k3s-controller"}
		rules:
		- {apiGroups: [""], resources: [nodes], verbs: [get]}
		- {apiGroups: [""], resources: [namespaces], verbs: [list, watch]}
		- {apiGroups: [""], resources: [endpoints, pods], verbs: [get, list, watch]}
		- {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, watch]}
		---
		apiVersion: rbac.authorization.k8s.io/v1
		kind: ClusterRoleBinding
		metadata: {name: "system:k3s-controller"}
		roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:k3s-controller"}
		subjects: [{kind: User, name: "system:k3s-controller"}, {kind: User, name: "system:rke2-controller"}]
	END
	inside ip address add 10.77.0.253/24 dev node0
	k3s_list 254
	k3s_egress 254
	k3s_start 254 "$@"
}

k3s_end() {
	k3s_stop 254
	k3s_stop 253
}

# ---------------------------------------------------------------- node n1

agent_page() { on_node curl --noproxy '*' -sS --unix-socket "$(agent run-dir)/oarsman.sock" "http://localhost/$1"; }
has_metric() { agent_page metrics | grep -Fx "$1{server=\"10.77.0.$2:6443\"} $3" >/dev/null; } # has_metric NAME SERVER VALUE
uses_server() { has_metric oarsman_api_server_in_use "$1" 1; }

k3s_begin_with_tunnel() { # k3s_begin_with_tunnel [FLAG...] : n1 gets a tunnel without "oarsman join", and runs the pod "shell"
	begin --api-server-tunnel-url https://10.77.0.254:6443/v1-k3s/connect "$@"
	pod shell <<<"nodeName: n1"$'\n'"containers: [{name: c, image: $image, command: [sleep, '3600']}]"
	eventually 60 is pod shell '{.status.phase}' Running
}

# ---------------------------------------------------------------- a joined node beside flannel
#
# The node n1 is at 10.77.0.11, and accepts no TCP connections. The node "peer" at 10.77.0.12 has flannel and no kubelet, and its
# one pod is the address $peer_pod. Call k3s_remove_machines from at_end.

k3s_add_machine() { # k3s_add_machine HOST-NUMBER : prints its network namespace
	local netns
	process_start "$S" "machine-$1" unshare --net sleep 3600
	netns=/proc/$(process_pid "$S" "machine-$1")/ns/net
	eventually 10 test ! "$netns" -ef /proc/self/ns/net
	inside ip link add "to-$1" master node0 up type veth peer name eth0 netns "$netns"
	printf '%s\n' "link set "{lo,eth0}" up" "address add 10.77.0.$1/24 dev eth0" "route add default via 10.77.0.1" |
		nsenter --net="$netns" ip -batch -
	echo "$netns"
}
on_peer() { nsenter --net="$peer" -- "$@"; }

k3s_add_machines() { # k3s_add_machines [FLAG...] : replaces the node that begin has started
	agent stop
	k delete node n1 >/dev/null
	NODE_NETNS=$(k3s_add_machine 11) peer=$(k3s_add_machine 12)
	export NODE_NETNS
	mkdir "$S"/{joined,drop-ins,old}
	NODE_PRIVATE=/etc/rancher agent make --kubeconfig "$S/joined/kubelet.conf" --config "$S/joined/config.yaml" --config-dir "$S/drop-ins" "$@"
	grep -E '^(---|apiVersion|kind|cgroupRoot|podLogsDir|resolvConf|evictionHard|stateDir|runDir)' "$node_dir/config.yaml" >"$S/drop-ins/test.conf"
	on_node nft 'table inet router { chain input { type filter hook input priority 0; iifname eth0 tcp flags & (syn | ack) == syn drop; }; }'
	nsenter --net="$NODE_NETNS" "$tests/support/registry" start "$S/registry-n1" >/dev/null
	ln -sT "$S/registry/storage" "$S/registry-n1/storage"
}

k3s_remove_machines() {
	local name
	"$tests/support/registry" remove "$S/registry-n1"
	for name in flannel peer-pod machine-11 machine-12; do process_kill "$S" "$name"; done
}

k3s_join() {
	must on_node "$OARSMAN" join https://10.77.0.254:6443 --token "$(k3s_token)" --node-name n1 \
		--kubeconfig "$S/joined/kubelet.conf" --config "$S/joined/config.yaml" --root-dir "$node_root" --cni-conf-dir "$node_dir/cni"
	agent again
}

k3s_add_flannel_peer() {
	local flanneld
	flanneld=$("$tests/cluster/build-controlplane" --flannel)/flanneld
	k create -f - >/dev/null <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "peer"}, "spec": {"podCIDR": "10.42.9.0/24"},
		"status": {"addresses": [{"type": "InternalIP", "address": "10.77.0.12"}]}}'
	peer_pod=10.42.9.2
	echo '{"Network": "10.42.0.0/16", "Backend": {"Type": "vxlan"}}' >"$S/flannel.json"
	echo peer >"$S/old/index.html"
	on_peer ip address add "$peer_pod" dev lo
	process_start "$S" peer-pod nsenter --net="$peer" busybox httpd -f -p "$peer_pod:80" -h "$S/old"
	process_start "$S" flannel nsenter --net="$peer" env NODE_NAME=peer "$flanneld" -iface eth0 -net-config-path "$S/flannel.json" \
		-kubeconfig-file "$S/admin.kubeconfig" -kube-api-url https://10.77.0.254:6443 -subnet-file "$S/subnet"
}

k3s_copy_certificates() { cp -L "$node_root"/pki/*-current.pem "$S/old"; }
k3s_copies_have_expired() {
	local name
	for name in kubelet-client kubelet-server kube-proxy-client k3s-controller-client; do
		fails_with 'will expire' openssl x509 -checkend 0 -in "$S/old/$name-current.pem" || return
	done
}
