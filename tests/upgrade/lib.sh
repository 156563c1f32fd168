# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Shared by the upgrade tests and the recorder. Every check here compares with a value that is not empty, or tests the
# exit status of kubectl, so that none passes because kubectl failed.

upgrade=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=../cluster/behaviour/lib.sh
source "$upgrade/../cluster/behaviour/lib.sh"

require_root

csi_driver=test.csi.oarsman.dev
dra_driver=claims.example.org

# ---------------------------------------------------------------- releases

releases() { awk '/^[0-9a-f]/ { print $1 }' "$upgrade/releases"; }
release_has() { grep -qE "^$release( .*)? $1( |\$)" "$upgrade/releases"; } # release_has FEATURE
with() { ! release_has "$1" || printf %s "$2"; } # with FEATURE TEXT : prints the text if the release has the feature
snapshot_of() { printf '%s\n' "$tests/data/releases/$1.snapshot"; }
release=

use_release() { # use_release COMMIT : the agent is that release's until upgrade_agent
	release=${1-}
	grep -qxF -- "$release" <(releases) || fail "usage: ${0##*/} COMMIT, where COMMIT is listed in $upgrade/releases"
	new_programs=$(dirname "$(realpath -e -- "$OARSMAN")")
	old_programs=$("$upgrade/build-release" "$release")
	OARSMAN=$old_programs/oarsman
}

require_old_engine() {
	[[ -x $old_programs/oarsman-wasm ]] || fail "the release has no Wasm programs: run tests/upgrade/build-release --engine $release"
}

install_programs() { # install_programs DIRECTORY : as with a package, the programs take the paths of those before them
	mkdir -p -- "$S/bin"
	rm -f -- "$S"/bin/*
	cp -- "$1"/oarsman* "$S/bin/"
	export OARSMAN=$S/bin/oarsman
}

upgrade_agent() {
	agent term
	OARSMAN=$new_programs/oarsman
	agent again
}

# ---------------------------------------------------------------- checks

expect() { # expect WANTED COMMAND... : waits until COMMAND succeeds and prints WANTED
	local wanted=$1 got end
	time_limit end 60
	end=$((SECONDS + end))
	shift
	until got=$("$@" 2>"$S/expect.log") && [[ $got == "$wanted" ]]; do
		((SECONDS < end)) || fail "$* printed \"$got\", not \"$wanted\" $(<"$S/expect.log")"
		sleep 0.5
	done
}

container_status() { # container_status POD JQ-FILTER [CONTAINER]
	k get pod "$1" -o json | jq -cr --arg name "${3-c}" ".status.containerStatuses[]? | select(.name == \$name) | $2"
}

# Prints all that an upgrade must not change about the pods that keep running.
pod_states() {
	k get pods --field-selector spec.nodeName=n1,spec.restartPolicy=Always -o json | jq -Se '[.items[] | {name: .metadata.name} + (.status |
		{phase, podIP, startTime, ready: (.conditions[] | select(.type == "Ready")),
		 containers: [.initContainerStatuses[]?, .containerStatuses[] | {containerID, restartCount, state, ready, started}]})] | select(length > 0)'
}

count_processes() { "$node_oarsman" processes "$S" n1 | awk -v name="$1" '$2 == name { n++ } END { print n + 0 }'; }
layers() { find "$node_dir/state/images/layers" -mindepth 2 -maxdepth 2 -name fs -type "$1" -printf '%i\n' | sort; } # layers f|d

# This script is followed by paths. It prints the first whose inode number is too large for JavaScript, or else "small".
# shellcheck disable=SC2016,SC2034 # for a container's shell
check_inodes='check() { for path; do n=$(stat -c %i $path) && [ ${#n} -le 15 ] || { echo $path $n; return; }; done; echo small; }; check'

get() { inside curl -sSf -m 30 "http://$1"; }

start_server() { # start_server POD [HOST-PORT] : the pod responds with its name
	pod "$1" <<-END
		nodeName: n1
		terminationGracePeriodSeconds: 1
		containers: [{name: c, image: $image, command: [sh, -c, 'echo $1 >index.html; exec httpd -f'], ports: [{containerPort: 80, hostPort: ${2-0}}]}]
	END
	k wait pod "$1" --for=condition=Ready --timeout=60s >/dev/null
	expect "$1" get "$(field pod "$1" '{.status.podIP}')"
}

run_dir() { "$node_oarsman" run-dir "$S" n1; }

# Prints the directories, mounts and cgroups that pods have on the node.
pod_remains() {
	local run hierarchy
	run=$(run_dir)
	on_node find "$S/oarsman-n1"/{state/pods,state/containers,root/pods,logs} "$run"/{containers,sandboxes} /var/log/containers \
		-mindepth 1 -maxdepth 1 || return
	on_node awk -v node="$S/oarsman-n1/" -v run="$run/" \
		'index($5, node "root/pods/") == 1 || $5 ~ "^" run "(containers|sandboxes)/" || index($5, node "root/plugins/") == 1 { print $5 }' \
		/proc/self/mountinfo || return
	for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/*; do
		[[ ! -d $hierarchy/${run##*/} ]] || find "$hierarchy/${run##*/}" -type d -name 'pod*' || return
	done
}

# ---------------------------------------------------------------- plugins, as processes of the node

start_csi_driver() {
	local programs
	programs=$("$tests/cluster/build-controlplane" --csi)
	rm -rf -- "$S/csi"
	mkdir -- "$S/csi"
	echo n1 >"$S/csi/node-id"
	: >"$S/csi/calls"
	process_start "$S" csi-driver "$node_oarsman" exec "$S" n1 \
		"$programs/csi-driver" -name "$csi_driver" -root "$S/oarsman-n1/root" -data "$S/csi" -can 1
	k apply -f - >/dev/null <<<"{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: $csi_driver}, spec: {attachRequired: false}}"
}

create_csi_claim() { # create_csi_claim NAME : a PersistentVolume of the driver with the handle NAME, and its claim
	k apply -f - >/dev/null <<-END
		{apiVersion: v1, kind: PersistentVolume, metadata: {name: $1}, spec: {capacity: {storage: 8Mi}, accessModes: [ReadWriteOnce], claimRef: {namespace: default, name: $1}, csi: {driver: $csi_driver, volumeHandle: $1}}}
		---
		{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1}, spec: {storageClassName: "", volumeName: $1, accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Mi}}}}
	END
}

csi_calls() { sed -n "s/^\(Node[A-Z][a-z]*\)Volume .*\"volume_id\":\"$1\".*/\1/p" "$S/csi/calls" | uniq | xargs; } # csi_calls HANDLE

write_cdi_files() { # The agent needs the flag --cdi-dirs "$S/cdi".
	mkdir -p -- "$S/cdi"
	jq -n '{cdiVersion: "0.6.0", kind: "example.org/gpu", devices: [range(4) | {name: "device-\(.)", containerEdits: {env: ["CDI=\(.)"]}}]}' \
		>"$S/cdi/gpu.json"
	jq -n --arg kind "$dra_driver/claimed" '{cdiVersion: "0.6.0", kind: $kind, devices: [("a", "b") | {name: ., containerEdits: {env: ["CLAIMED=\(.)"]}}]}' \
		>"$S/cdi/claimed.json"
}

# The device plugin offers four of example.org/gpu and prefers the last free one. It knows only /var/lib/kubelet.
start_device_plugin() {
	local programs root=$S/oarsman-n1/root
	programs=$("$tests/cluster/build-controlplane" --device-plugin)
	eventually 60 test -S "$root/device-plugins/kubelet.sock"
	rm -f -- "$S/device-plugin.log"
	# shellcheck disable=SC2016 # for the other shell
	process_start "$S" device-plugin "$node_oarsman" exec "$S" n1 unshare --mount sh -c \
		'mount -t tmpfs none /var/lib && mkdir /var/lib/kubelet && mount --bind "$1" /var/lib/kubelet && exec "$2" plugin example.org/gpu' \
		sh "$root" "$programs/devices"
}

start_device_plugins() { # This function also starts a DRA driver.
	local programs root=$S/oarsman-n1/root
	programs=$("$tests/cluster/build-controlplane" --device-plugin)
	start_device_plugin
	rm -f -- "$S/dra-driver.log"
	process_start "$S" dra-driver "$node_oarsman" exec "$S" n1 env KUBECONFIG="$S/admin.kubeconfig" \
		"$programs/devices" driver "$dra_driver" n1 "$root"
	expect 4 field node n1 '{.status.allocatable.example\.org/gpu}'
}

create_resource_claim() { # create_resource_claim NAME : a claim for one device of the DRA driver
	k apply -f - >/dev/null <<-END
		{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: any}, spec: {}}
		---
		{apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: $1}, spec: {devices: {requests: [{name: one, exactly: {deviceClassName: any}}]}}}
	END
}

# ---------------------------------------------------------------- the node of a snapshot

tiny_image=127.0.0.1:5000/tiny:1

begin_without_node() {
	S=$("$tests/cluster/cluster" up --nodes "n1 n2" 2>/dev/null)
	# shellcheck disable=SC2034 # for "end"
	agent_log=$S/oarsman-n1/agent.log
	trap end EXIT
	trap 'exit 130' INT TERM
	mkdir -m 755 -- "$S/tools"
	install -m 755 -- "$(command -v busybox)" "$S/tools/busybox"
}

# make_node [FLAG...] : prepares node n1 with the settings for all that $release can store, and starts nothing
make_node() {
	local flags=("$@")
	node=$S/oarsman-n1
	! release_has certificates || flags+=(--kubeconfig "$node/root/kubelet.conf" --rotate-certificates)
	! release_has kept-objects || flags+=(--keep-secrets)
	! release_has erofs || flags+=(--image-layer-format directory) # A snapshot must open on a kernel without EROFS.
	! release_has devices || { write_cdi_files && flags+=(--cdi-dirs "$S/cdi"); }
	"$node_oarsman" make "$S" n1 "${flags[@]}"
	sed -i '/^tlsPrivateKeyFile:/d; /^tlsCertFile:/d' "$node/config.yaml"
	! release_has certificates || sed -i '/^kind: KubeletConfiguration/a serverTLSBootstrap: true' "$node/config.yaml"
	mkdir -m 777 -- "$node/host"
	run=$(run_dir)
	# shellcheck disable=SC2034 # for the caller
	run_from_outside=/proc/$(process_pid "$node" mounts)/root$run
}

pod_log() { cut -d ' ' -f 4- "$S/oarsman-n1/logs/default_$1_"*/c/"$2.log"; } # pod_log POD RESTART-COUNT

# store_pod NAME ARGUMENTS : the guest "keep", with its Wasm stores in the node's directory "host"
store_pod() {
	local guests
	guests=$("$tests/wasm/build-guests" --check component)
	pod "$1" <<-END
		nodeName: n1
		runtimeClassName: wasm
		restartPolicy: Never
		containers:
		- name: c
		  image: $tiny_image
		  command: [/guests/keep.wasm, $2]
		  volumeMounts: [{name: guests, mountPath: /guests, readOnly: true}, {name: stores, mountPath: /.spin}]
		volumes: [{name: guests, hostPath: {path: $guests}}, {name: stores, hostPath: {path: $node/host}}]
	END
}

create_wasm_class() { k apply -f - >/dev/null <<<"{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: wasm}, handler: wasm}"; }
