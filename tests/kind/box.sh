# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # cluster/behaviour/lib.sh, which is sourced first, sets some of the variables.
# Machines for kubeadm. A box is a container with a real systemd, whose files are this machine's below an overlay.

# shellcheck source=../machine/machine.sh
source "$tests/machine/machine.sh"
require_root

engine() { podman --root "$S/engine" --runroot "$S/engine-run" --runtime runc "$@"; }
box=box # the one that commands go to; this is the name of the first one
there() { engine exec "${S##*/}-$box" "$@"; } # there COMMAND...
k() { box=box there env KUBECONFIG=/etc/kubernetes/admin.conf /shared/kubectl "$@"; }

# These are four static pods, kube-proxy, two of CoreDNS, the network's DaemonSet and one Deployment.
all_ready() { [[ $(k get pods -A -o 'jsonpath={.items[*].status.containerStatuses[*].ready}') =~ ^true(\ true){8}$ ]]; }

box_end() {
	local status=$?
	trap - EXIT ERR
	[[ $broken_facts -eq 0 ]] || status=1
	[[ $status -eq 0 ]] || there journalctl --no-pager -n 40 -u kubelet >&2 || true
	[[ $status -eq 0 ]] || k get pods -A -o wide --request-timeout=10s >&2 || true
	engine rm -f -t 2 --all >/dev/null 2>&1 || true
	[[ $status -ne 0 ]] || printf '%s: %d facts hold in %d s\n' "${0##*/}" "$facts" "$SECONDS"
	exit "$status"
}

# box_begin BUILD : restarts the test in its own namespaces, so that it leaves no mounts or processes. It sets $S, and
# $S/shared will be /shared in each box.
box_begin() {
	local status=0
	build=$(realpath -e -- "$1")
	if [[ -z ${2-} ]]; then
		S=$(mktemp -d "${TMPDIR:-/tmp}/oarsman-init.XXXXXX")
		unshare --mount --propagation private --pid --fork --kill-child --mount-proc -- "$0" "$build" "$S" || status=$?
		rm -rf --one-file-system -- "$S"
		exit "$status"
	fi
	S=$2
	mount -t tmpfs -o mode=755 none "$S"
	trap box_end EXIT
	trap 'exit 130' INT TERM
	mkdir "$S/shared"
}

make_packages() {
	{ cmake --build "$build" --target package_texts && env -C "$S" cpack --config "$build/CPackConfig.cmake" -B "$S/packages"; } >"$S/log" 2>&1 ||
		fail "$(tail "$S/log")"
	make_kubeadm_package "$S/packages/kubeadm.deb"
	mv "$S"/packages/*.deb "$S/shared/"
	cp "$tests/machine/network.yaml" "$("$tests/cluster/build-controlplane")/kubectl" "$S/shared/"
}

network_of() { engine inspect --format '{{.State.Pid}}' "${S##*/}-$1"; } # network_of BOX : a process in its network namespace

# box_start ADDRESS : boots $box, and installs the build's packages and $kubeadm. The first box has the bridge of their network.
box_start() {
	local directory own=$S/$box limits=(--ulimit nofile=1024:1024 --ulimit nproc=10000:10000) # The defaults may exceed this machine's limits.
	[[ -d $S/packages ]] || make_packages
	mkdir -p "$own"/{work,root,state,etcd}
	for directory in tmp run var/tmp var/log var/lib/cni var/lib/kubelet etc/cni etc/kubernetes; do # A box starts with these empty.
		mkdir -p "$own/upper/$directory"
		setfattr -n trusted.overlay.opaque -v y "$own/upper/$directory"
	done
	mount -t overlay -o "lowerdir=/,upperdir=$own/upper,workdir=$own/work" overlay "$own/root"
	rm -f "$own/root/usr/sbin/policy-rc.d" # A machine that comes from a container image forbids all service starts.
	engine run -d --name "${S##*/}-$box" --hostname "$box" --privileged --systemd=false --tmpfs /run --tmpfs /tmp --cgroupns=private --network=none \
		"${limits[@]}" -v "$S/shared:/shared" -v "$own/state:/var/lib/oarsman" -v "$own/etcd:/var/lib/etcd" --rootfs "$own/root" \
		/lib/systemd/systemd --unit=basic.target >/dev/null
	eventually 30 there systemctl is-system-running
	if [[ $box == box ]]; then
		there ip link add lan address 02:00:00:00:00:01 type bridge
	else
		nsenter --net --target "$(network_of box)" ip link add "$box" up master lan type veth peer name lan netns "$(network_of "$box")"
	fi
	there sh -c "ip link set lo up && ip link set lan up && ip address add $1/24 dev lan && ip route add default via 192.0.2.254"
	there sh -c 'dpkg -i /shared/*.deb' >"$S/log" 2>&1 || fail "$(<"$S/log")"
	there sh -c 'echo KUBELET_EXTRA_ARGS=--runtime=/usr/sbin/runc >/etc/default/kubelet' # crun needs more cgroups than a container has.
}
