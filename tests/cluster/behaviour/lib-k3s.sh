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
