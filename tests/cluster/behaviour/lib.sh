# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# What the behaviour tests share; to be sourced. A test is a list of facts, each checked on the real control plane
# with kubectl, as a person would. The first broken fact ends the test and shows the agent's log.
#
# lib-checks.sh has the checks and waits. lib-oracle.sh has the marks for runs against the real kubelet (OARSMAN_NODE=kubelet).

set -euo pipefail
behaviour=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
tests=$(cd "$behaviour/../.." && pwd)
node_oarsman=$tests/cluster/node-oarsman
export OARSMAN=${OARSMAN:-$tests/../build/bin/oarsman}
image=127.0.0.1:5000/busybox:1

node_kind=${OARSMAN_NODE:-oarsman}
[[ $node_kind == @(oarsman|kubelet) ]] || { echo "OARSMAN_NODE is \"$node_kind\", but must be oarsman or kubelet" >&2; exit 2; }
node_tool=$tests/cluster/node-$node_kind

# shellcheck source-path=SCRIPTDIR source=../../support/processes.sh
source "$tests/support/processes.sh"
# shellcheck source-path=SCRIPTDIR source=lib-checks.sh
source "$behaviour/lib-checks.sh"
# shellcheck source-path=SCRIPTDIR source=lib-oracle.sh
source "$behaviour/lib-oracle.sh"

inside() ( # inside COMMAND... : in the cluster's network namespace, with its environment
	# shellcheck source=/dev/null # written by cluster
	source "$S/env" && exec nsenter --net="$NETNS" -- "$@"
)

# Most of a test's CPU time goes into starting kubectl. Without garbage collection and on one thread that takes less.
k() {
	local argument arguments=() limit
	for argument; do
		if [[ $argument =~ ^--timeout=([0-9]+)s$ ]]; then
			time_limit limit "${BASH_REMATCH[1]}"
			argument=--timeout=${limit}s
		fi
		arguments+=("$argument")
	done
	GOGC=off GOMEMLIMIT=256MiB GOMAXPROCS=1 KUBECACHEDIR=$S/kubectl-cache inside kubectl "${arguments[@]}"
}

agent() { "$node_tool" "$1" "$S" n1 "${@:2}"; } # agent COMMAND [ARGUMENT...] : a command of node-oarsman or node-kubelet for n1
on_node() { agent exec "$@"; }                  # on_node COMMAND... : in the namespaces of n1

if is_kubelet; then agent_name=kubelet; else agent_name=agent; fi
agent_pid() { process_pid "$S/$node_kind-${1:-n1}" "$agent_name"; } # agent_pid [NODE] : fails if it does not run

# agent_exits SECONDS [NODE] : waits for the agent to exit by itself. Without this call such an exit fails the test.
agent_exits() {
	local limit dir=$S/$node_kind-${2:-n1}
	time_limit limit "$1"
	process_wait_end "$dir" "$agent_name" "$limit" || fail "the agent of ${2:-n1} is still running"
	process_kill "$dir" "$agent_name"
}

# The Node stays Ready while its agent restarts. A new pod that has run proves that the agent has its list of pods again.
agent_has_synced() {
	pod synced <<<"nodeName: n1"$'\n'"restartPolicy: Never"$'\n'"containers: [{name: c, image: $image, command: ['true']}]"
	eventually 30 is pod synced '{.status.phase}' Succeeded
	k delete pod synced --timeout=30s >/dev/null
}

pids_of() { # pids_of REGEX : the processes of n1 whose whole command line matches
	local own pid
	own=$'\n'$(agent processes) || return
	for pid in $(pgrep -fx -- "$1"); do
		[[ $own != *$'\n'"$pid "* ]] || echo "$pid"
	done
}

uses_containerd() { is_kubelet || [[ ${OARSMAN_BACKEND-} == containerd ]]; } # Does containerd run all pods of the node?

load_image() { # load_image ARCHIVE : into the image store of n1
	if uses_containerd; then
		agent ctr images import "$1" >/dev/null
	else
		on_node "$OARSMAN" image load --config "$node_dir/config.yaml" "$1" >/dev/null
	fi
}

has_no_sandboxes() {
	if uses_containerd; then
		prints_nothing agent ctr tasks list --quiet
	else
		prints_nothing on_node ls "$(agent run-dir)/sandboxes"
	fi
}

pod() { # pod NAME SPEC-LINES : a pod that tolerates everything; YAML on standard input goes below spec
	{
		printf -- '---\napiVersion: v1\nkind: Pod\nmetadata: {name: %s}\nspec:\n  tolerations: [{operator: Exists}]\n' "$1"
		sed 's/^/  /'
	} | apply
}

# Between "together" and "submit" objects are only collected: one call for all of them.
together() { : >"$S/together"; }
submit() {
	k apply -f - <"$S/together" >/dev/null
	rm -- "$S/together"
}
apply() { if [[ -f $S/together ]]; then cat >>"$S/together"; else k apply -f - >/dev/null; fi; }

# The short variant of a test, which CI runs, ends here. The release tier runs the whole test.
end_of_short_variant() { [[ -z ${SHORT_VARIANT-} ]] || exit 0; }

prepare() { :; } # what a test needs of the cluster before the agent starts
at_end() { :; } # a test that has more to take away says how

end() {
	local status=$?
	trap - EXIT ERR
	trap '' INT TERM
	[[ $broken_facts -eq 0 ]] || status=1
	if [[ $status -ne 0 && $status -ne 77 ]]; then
		echo "--- the end of the agent's log" >&2
		tail -n 60 "$agent_log" >&2 || true
		k get pods -A -o wide --request-timeout=10s >&2 || true
		k get events -A --sort-by=.lastTimestamp --request-timeout=10s 2>/dev/null | tail -n 20 >&2 || true
	fi
	agent stop >"$S/stop.log" 2>&1 || { status=1; cat "$S/stop.log" >&2; }
	at_end >/dev/null 2>&1 || true
	if [[ -f $S/unexpected-exits ]]; then # written by node.sh
		sed '1s/^/BROKEN: /' "$S/unexpected-exits" >&2
		status=1
	fi
	if [[ $status -eq 0 ]] && is_kubelet; then oracle_report_pass; fi
	"$tests/support/registry" remove "$S/registry" >/dev/null 2>&1 || true
	"$tests/cluster/cluster" -d "$S" down || status=1
	[[ $status -ne 0 ]] || printf '%s: %d facts hold\n' "${0##*/}" "$facts"
	exit "$status"
}

allow_joining() { # what kubeadm leaves in a cluster for nodes to come: sets token and hash; $S/kubelet are the nodes' settings
	local signed="jsonpath={.data.jws-kubeconfig-abcdef}"
	# shellcheck disable=SC2034 # for the test
	token=abcdef.0123456789abcdef
	k apply -f "$tests/../manifests/cluster/joining.yaml" >/dev/null
	k create secret generic bootstrap-token-abcdef -n kube-system --type bootstrap.kubernetes.io/token \
		--from-literal=token-id=abcdef --from-literal=token-secret=0123456789abcdef \
		--from-literal=usage-bootstrap-authentication=true --from-literal=usage-bootstrap-signing=true >/dev/null
	printf 'clusters: [{name: "", cluster: {server: "https://nowhere:6443", certificate-authority-data: %s}}]\n' \
		"$(base64 -w 0 "$S/pki/ca.crt")" >"$S/kubeconfig"
	k create configmap cluster-info -n kube-public --from-file="$S/kubeconfig" >/dev/null
	k create configmap kubelet-config -n kube-system --from-file="$S/kubelet" >/dev/null
	is_signed() { [[ -n $(k get configmap -n kube-public cluster-info -o "$signed") ]]; }
	eventually 20 is_signed
	# shellcheck disable=SC2034 # for the test
	hash=$(openssl x509 -in "$S/pki/ca.crt" -noout -pubkey | openssl pkey -pubin -outform der | sha256sum | cut -d' ' -f1)
}

remove_pod_cgroups() { # remove_pod_cgroups CGROUP-OF-THE-NODE
	local top
	for top in /sys/fs/cgroup/{,*/}"$1"/kubepods; do
		[[ ! -d $top ]] || find "$top" -depth -type d -exec rmdir -- {} + || return
	done
}

compare_node() { inside "$tests/cluster/crash/compare-node" "$1" "$S" n1; }
matches_baseline() { compare_node compare; } # The mounts, files, cgroups, processes and networks of n1 are as they were saved.
save_baseline() {                            # It waits until the last pod's record is gone, which is its last step.
	eventually 30 prints_nothing on_node find "$S/oarsman-n1/state/pods" -mindepth 1
	compare_node save
}

power_off() { # all of the node ends but the holder of its mount namespace, which is the machine here
	local holder run pid
	if is_kubelet; then
		agent power-off
		return
	fi
	read -r holder _ <"$S/oarsman-n1/mounts.process"
	run=$("$node_oarsman" run-dir "$S" n1)
	"$node_oarsman" kill "$S" n1
	for pid in $("$node_oarsman" processes "$S" n1 | cut -d' ' -f1) $(pgrep -f "$run/"); do
		[[ $pid -eq $holder ]] || kill -KILL "$pid" 2>/dev/null || :
	done
	# On cgroup v1, a frozen process does not even die.
	find "/sys/fs/cgroup/freezer/${run##*/}" -name freezer.state -exec tee {} + <<<THAWED &>/dev/null || :
	sleep 0.3
	# shellcheck disable=SC2016 # for the other shell
	"$node_oarsman" exec "$S" n1 sh -c 'awk "{ print \$5 }" /proc/self/mountinfo | grep -e "^$1/" -e "^$2/" | tac |
		while read -r place; do umount -l "$place"; done; rm -rf "$1"/*' sh "$run" "$S/oarsman-n1"
	inside ip link delete pods1 2>/dev/null || inside ip link delete cni1
	# The killed processes leave their cgroups a moment later.
	eventually 10 remove_pod_cgroups "${run##*/}"
	inside nft delete table ip oarsman 2>/dev/null || :
}
reboot() {
	power_off
	agent again
}

begin() { # a cluster, a registry with images, the agent as node n1. A test may name more nodes in cluster_nodes.
	require_root
	S=$("$tests/cluster/cluster" up --nodes "${cluster_nodes:-n1 n2}")
	node_dir=$S/$node_kind-n1
	agent_log=$node_dir/$agent_name.log
	# shellcheck disable=SC2034 # for the tests: the directory of --root-dir
	if is_kubelet; then node_root=$node_dir/kubelet; else node_root=$node_dir/root; fi
	trap end EXIT
	trap 'exit 130' INT TERM
	inside "$tests/support/registry" start "$S/registry" >/dev/null
	inside "$tests/support/images" --push 127.0.0.1:5000 busybox pause web >/dev/null
	prepare
	agent start "$@" >/dev/null
	! uses_containerd || must prints 'containerd://*' field node n1 '{.status.nodeInfo.containerRuntimeVersion}'
	if is_kubelet; then
		kubelet_version=$(field node n1 '{.status.nodeInfo.kubeletVersion}')
	fi
}
