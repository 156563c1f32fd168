# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034 # It shares variables with lib.sh, which is sourced first, and with the tests.
#
# The node n2, with the real kubelet and containerd, as the host of the virtual node oarsman-0. Call host_start after begin, and
# host_end from at_end.

helm_program=$("$tests/cluster/build-controlplane" --helm)/helm
node=oarsman-0 outer=oarsman-0-0 registry=10.77.0.254:5001

host() { "$tests/cluster/node-kubelet" "$1" "$S" n2 "${@:2}"; } # host COMMAND [ARGUMENT...] : a command of node-kubelet
helm() { HOME=$S/helm inside "$helm_program" -n oarsman "$@"; }
outer_field() { k get pod -n oarsman $outer -o "jsonpath=$1"; }
node_is_ready() { is node $node '{.status.conditions[?(@.type=="Ready")].status}' True; }
outer_pod_is_new() { prints_no "$1" outer_field '{.metadata.uid}' && prints true outer_field '{.status.containerStatuses[0].ready}'; } # UID

host_import() { # host_import PROGRAMS TAG : gives the host the image oarsman-virtual-node:TAG
	local name
	name=$("$tests/../release/image" "$1" "$S/node-image.tar")
	host ctr images import "$S/node-image.tar" >/dev/null
	host ctr images tag "docker.io/library/$name" "docker.io/library/oarsman-virtual-node:$2" >/dev/null
}

host_start() { # host_start [REGISTRY-OPTION...] : also starts $registry, which pods can reach, and sets $host_flags
	inside "$tests/support/registry" start "$S/pod-registry" --address "${registry%:*}" --port "${registry#*:}" "$@" >/dev/null
	host start >/dev/null
	host_flags=("--host-pid=$(process_pid "$S/kubelet-n2" containerd)" "--cni-conf-dir=$S/kubelet-n2/cni" --cni-bin-dir=/usr/lib/cni
		--network-mode=cni "--insecure-registry=$registry")
	k create namespace oarsman >/dev/null
}

host_end() {
	host stop
	"$tests/support/registry" remove "$S/pod-registry"
}

show_outer_log() { cat "$S"/kubelet-n2/logs/oarsman_*/node/*.log | tail -n 40; }
trap_outer_log() { trap 'status=$?; set +e; ((status == 0)) || show_outer_log >&2; (exit "$status"); end' EXIT; }
