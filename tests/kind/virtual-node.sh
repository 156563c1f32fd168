# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # It shares variables with cluster/behaviour/lib.sh, which is sourced first.
#
# A kind cluster for virtual nodes. The image is built from the programs beside $OARSMAN, unless OARSMAN_IMAGE names an archive.

# shellcheck source=manual.sh
source "$tests/kind/manual.sh"
kind=$tests/kind/kind
hosts=(kind-control-plane)

inside() { "$kind" exec "$S" "$@"; }
node_is_ready() { is node "$1" '{.status.conditions[?(@.type=="Ready")].status}' True; }
load_image() { k exec -i -n oarsman "${2:-oarsman-0}-0" -- oarsman image load - <"$1" >/dev/null; } # load_image ARCHIVE [NODE]

use_helm() {
	local directory
	directory=$("$tests/cluster/build-controlplane" --helm)
	PATH=$directory:$PATH
}

# run_commands TEXT : runs commands of the manual, and sets $output. A new cluster gets the local node image and its settings.
run_commands() {
	output=$(inside timeout 600 bash -o pipefail -euc "cd '$S/checkout'
		sudo() { \"\$@\"; }
		apt() { shift; dpkg-query --show \"\$@\"; }
		kind() {
			[[ \$1 != create ]] || set -- \"\$@\" --image kindest/node:\$(kubeadm version -o short) --config '$S/kind.yaml'
			command kind \"\$@\"
		}
		${1:?}" 2>&1) || fail "$output"
}
run_section() { run_commands "$(commands_of "$@")"; } # run_section PAGE HEADING

remove_machine() {
	local status=$?
	trap - EXIT ERR
	[[ $broken_facts -eq 0 ]] || status=1
	if [[ $status -ne 0 ]] && grep -qs server: "$S/kubeconfig"; then
		k logs -n oarsman -l app.kubernetes.io/name=oarsman-virtual-node --tail=60 --request-timeout=10s >&2 || true
		k get nodes,pods -A -o wide --request-timeout=10s >&2 || true
		k events -A --types=Warning --request-timeout=10s | tail -n 20 >&2 || true
	fi
	"$kind" down "$S" || status=1
	[[ $status -ne 0 || $facts -eq 0 ]] || printf '%s: %d facts hold in %d s\n' "${0##*/}" "$facts" "$SECONDS"
	exit "$status"
}

start_machine() { # Starts Docker, and sets $S. $S/checkout is like a checkout after "./dev image".
	require_root
	S=$("$kind" up engine)
	trap remove_machine EXIT
	trap 'exit 130' INT TERM
	export KUBECACHEDIR=$S/kubectl-cache
	busybox_archive=$(tail -n 1 "$S/machine")/images/busybox.tar
	mkdir -p "$S/checkout/build"
	cp -R -- "$tests/../manifests" "$S/checkout/"
	if [[ -n ${OARSMAN_IMAGE-} ]]; then
		cp -- "$OARSMAN_IMAGE" "$S/checkout/build/oarsman-image.tar"
	else
		"$tests/../release/image" "${OARSMAN%/*}" "$S/checkout/build/oarsman-image.tar" >/dev/null
	fi
}

start_hosts() { # start_hosts [worker] : a cluster whose nodes have the image, and whose own pods are Ready
	start_machine
	if [[ $# -gt 0 ]]; then
		echo 'nodes: [{role: control-plane}, {role: worker}]' >>"$S/kind.yaml"
		hosts+=(kind-worker)
	fi
	run_commands 'kind create cluster --wait 5m; kind load image-archive build/oarsman-image.tar'
	k wait --for=condition=Ready nodes --all --timeout=300s >/dev/null
	k wait --for=condition=Ready pods --all -A --timeout=300s >/dev/null
}

# Sets $registry to an address that the nodes reach. On the machine, which has no outside network, it is also 127.0.0.1:5000.
start_registry() {
	inside "$tests/support/registry" start "$S/registry" --address 0.0.0.0 >/dev/null
	registry=$(inside docker inspect -f '{{.NetworkSettings.Networks.kind.Gateway}}' kind-control-plane):5000
	# Unlike kindnet, network.yaml does not masquerade, so the responses need a route to the pods.
	inside ip route add 10.244.0.0/16 via "$(inside docker inspect -f '{{.NetworkSettings.Networks.kind.IPAddress}}' kind-control-plane)"
}

start_requests() { # start_requests POD SERVICE : the pod sends requests to the Service until stop_requests
	requester=$1
	k exec "$requester" -- rm -f /tmp/stop
	# shellcheck disable=SC2016 # for the pod's shell
	process_start "$S" requests "$kind" exec "$S" kubectl exec "$requester" -- sh -c \
		'for i in $(seq 10000); do [ ! -e /tmp/stop ] || break; timeout 20 wget -qO- "http://$0/" || echo lost; sleep 0.05; done; echo done' \
		"$(field service "$2" '{.spec.clusterIP}')"
}
has_response() { grep -qx -- "$1" "$S/requests.log"; }
stop_requests() { # stop_requests RESPONSE... : no request has failed, and these were the responses
	k exec "$requester" -- touch /tmp/stop
	eventually 60 has_response 'done'
	must prints "$(printf '%s\n' 'done' "$@" | sort)" sort -u "$S/requests.log"
	echo "$(($(wc -l <"$S/requests.log") - 1)) requests"
	process_kill "$S" requests
	rm -- "$S/requests.log"
}

host_inventory() {
	local host
	for host in "${hosts[@]}"; do
		inside docker exec -i "$host" bash <"$tests/kind/host-inventory" | sed "s/^/$host /" | sort || return
	done
}
save_hosts() { host_inventory >"$S/inventory"; }
hosts_are_unchanged() { host_inventory | diff "$S/inventory" -; }
