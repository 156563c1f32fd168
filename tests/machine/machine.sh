# SPDX-License-Identifier: Apache-2.0
# shellcheck disable=SC2154 # The scripts that source this file set some of its variables.
# shellcheck shell=bash
# These functions run a stock Debian machine as node "box" of a test cluster. Source this file after cluster/behaviour/lib.sh.
# The machine runs on User-Mode Linux, or with MACHINE=qemu on Debian's own kernel.

machine=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=../support/processes.sh
source "$machine/../support/processes.sh"
# shellcheck source=../support/skip.sh
source "$machine/../support/skip.sh"
# shellcheck source=../systemd/uml.sh
source "$machine/../systemd/uml.sh"
address=10.77.0.2
machine_layout=(-smp "${NODE_CPUS:-1}") # A test may replace these options for QEMU's CPUs and NUMA nodes.

# machine_begin PACKAGES SUITE : starts a test cluster in $S, and sets $disk to the directory of the machine's image.
# The cluster and the machine are removed on exit.
machine_begin() {
	require_root
	disk=$("$machine/build-image" "$1" "$2")
	S=$("$tests/cluster/cluster" up --nodes "n1 box")
	trap machine_end EXIT
	trap 'exit 130' INT TERM
	# shellcheck source=/dev/null # written by cluster
	source "$S/env"
	BUSYBOX=$disk/busybox "$tests/support/images" --save "$S/images" busybox >/dev/null
}
machine_end() {
	local status=$?
	trap - EXIT
	trap '' INT TERM
	[[ $broken_facts -eq 0 ]] || status=1
	! kernel_has_failed "$S/console" || { status=1 && head -n 60 "$S/console" >&2; }
	[[ $status -eq 0 ]] || LIMIT=60 on 'journalctl -u oarsman -u kubelet | grep -v "blocked the loop" | tail -n 60
		oarsman ps; systemctl --failed' >&2 || tail -n 20 "$S/console" >&2
	[[ $status -eq 0 ]] || k get pods,nodes -A -o wide >&2 || :
	process_kill "$S" box
	at_end >/dev/null 2>&1 || :
	"$tests/cluster/cluster" -d "$S" down || status=1
	[[ $status -ne 0 ]] || printf '%s: %d facts hold in %d s\n' "${0##*/}" "$facts" "$SECONDS"
	exit "$status"
}

# make_kubeadm_package FILE : packages the program $kubeadm as upstream does
make_kubeadm_package() {
	local root=$S/kubeadm-package
	kubeadm=${kubeadm:-$("$tests/cluster/build-controlplane" --crictl)/kubeadm}
	mkdir -p "$root"/{DEBIAN,usr/bin,usr/lib/systemd/system/kubelet.service.d}
	cat >"$root/DEBIAN/control" <<-END
		Package: kubeadm
		Version: 1.37.2
		Architecture: $(dpkg --print-architecture)
		Maintainer: nobody <nobody@localhost>
		Description: kubeadm
		Depends: kubelet (>= 1.19.0)
	END
	cp "$kubeadm" "$root/usr/bin/"
	cat >"$root/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf" <<-'END'
		[Service]
		Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
		Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
		EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
		EnvironmentFile=-/etc/default/kubelet
		ExecStart=
		ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
	END
	dpkg-deb -Znone --build "$root" "$1" >/dev/null
}

# init_configuration KUBEADM ADDRESS : prints a configuration for "kubeadm init", with the extra lines in INIT_MORE and
# CLUSTER_MORE
init_configuration() {
	cat <<-END
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: InitConfiguration
		localAPIEndpoint: {advertiseAddress: $2}
		${INIT_MORE-}
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		kubernetesVersion: $("$1" version -o short)
		networking: {podSubnet: 198.51.100.0/24}
		${CLUSTER_MORE-}
		---
		apiVersion: kubeproxy.config.k8s.io/v1alpha1
		kind: KubeProxyConfiguration
		mode: nftables
		conntrack: {maxPerCore: 0, min: 0} # These settings would affect the whole machine.
	END
}

# pause_image KUBEADM : prints the name of the pause image, which kubeadm pulls and oarsman does not need
pause_image() { "$1" config images list --kubernetes-version "$("$1" version -o short)" | grep /pause:; }

# machine_start DIR FILE... : boots the image in the cluster's network, with MEMORY MiB and KERNEL_ARGUMENTS. The FILEs
# are copied to /root.
machine_start() {
	local file files=()
	for file in "${@:2}"; do files+=(-C "$(dirname "$(realpath "$file")")" "$(basename "$file")"); done
	tar -cf "$S/files.tar" "${files[@]}"
	ip -n "${NETNS##*/}" address delete $address/24 dev node0
	"start_${MACHINE:-uml}" "$1"
	machine_wait
	on 'tar -xf /dev/[uv]*db' # ubdb or vdb
}

start_uml() {
	local kernel
	[[ $1 != *-arm64-* ]] || fail "an arm64 machine needs MACHINE=qemu"
	kernel=$("$tests/systemd/build-kernel")
	uml_connect 2
	ln -s box.log "$S/console"
	# shellcheck disable=SC2086 # Word splitting is intended.
	process_start "$S" box nsenter --net="$NETNS" -- "$tests/systemd/run-kernel" "$kernel" 2 "$S" "mem=${MEMORY:-2048}M" \
		"ubd0=$S/disk,$1/disk" "ubd1r=$S/files.tar" rootflags=nobarrier systemd.mask=getty.target ${KERNEL_ARGUMENTS-}
}

start_qemu() {
	local image=$1 console=ttyS0 emulator=(qemu-system-x86_64 -M q35 -cpu max)
	[[ $image != *-arm64-* ]] || console=ttyAMA0 emulator=(qemu-system-aarch64 -M virt -cpu cortex-a72)
	ip -n "${NETNS##*/}" tuntap add box0 mode tap
	ip -n "${NETNS##*/}" link set box0 master node0 up
	cp --sparse=always --reflink=auto "$image/disk" "$S/disk"
	# A kernel patches its own code when it boots, loads a module or enables its first CPU quota. QEMU before 8.1 can then go on
	# running the old translation on another thread, and the guest panics or hangs. One thread therefore emulates all CPUs.
	process_start "$S" box nsenter --net="$NETNS" -- "${emulator[@]}" -accel tcg,thread=single,tb-size=512 \
		"${machine_layout[@]}" -m "${MEMORY:-2048}" -nodefaults -no-user-config -display none -kernel "$image/kernel" -initrd "$image/initrd" \
		-append "console=$console root=/dev/vda quiet net.ifnames=0 ${KERNEL_ARGUMENTS-}" -serial "file:$S/console" -device virtio-rng-pci -rtc base=utc \
		-drive "file=$S/disk,format=raw,if=virtio,cache=unsafe" -drive "file=$S/files.tar,format=raw,if=virtio,readonly=on" \
		-netdev tap,id=wire,ifname=box0,script=no,downscript=no -device virtio-net-pci,netdev=wire,romfile=
}

# on SCRIPT : runs the script on the machine, prints its output and returns its exit code
on() {
	local reply
	# shellcheck disable=SC2016 # for the other shells
	reply=$(nsenter --net="$NETNS" -- timeout "${LIMIT:-600}" bash -c 'exec 3<>"/dev/tcp/$1/7" || exit
		printf "(\n%s\n) </dev/null 2>&1\nprintf \"\\\\n%%d\" \$?\nexit\n" "$2" >&3
		cat <&3' - $address "$1") || return 125
	[[ ${reply##*$'\n'} =~ ^[0-9]+$ ]] || return 125 # The connection closed before the script finished.
	printf '%s\n' "${reply%$'\n'*}"
	return "${reply##*$'\n'}"
}

# poll_slowly SECONDS COMMAND... : like eventually, but waits PAUSE seconds between attempts, because the machine needs the
# CPUs
poll_slowly() {
	local end
	time_limit end "$1"
	end=$((SECONDS + end))
	while ((SECONDS < end)); do
		if "${@:2}" >/dev/null 2>&1; then return 0; fi
		sleep "${PAUSE:-3}"
	done
	eventually 0 "${@:2}"
}

machine_boot() { LIMIT=20 on 'cat /proc/sys/kernel/random/boot_id' 2>/dev/null; }
machine_wait() { # machine_wait [BOOT-ID] : waits until the machine responds with a different boot ID
	local end=$((SECONDS + 600)) boot
	until boot=$(machine_boot) && [[ $boot != "${1-}" ]]; do
		process_alive "$S" box || fail "the machine has exited: $(tail -n 5 "$S/console")"
		[[ $SECONDS -lt $end ]] || fail "the machine does not respond: $(tail -n 20 "$S/console")"
		sleep 0.5
	done
}
machine_reboot() {
	local boot
	boot=$(machine_boot)
	on 'systemctl reboot' >/dev/null || :
	machine_wait "$boot"
}
power_cut() {
	local boot
	boot=$(machine_boot)
	LIMIT=5 on 'echo b >/proc/sysrq-trigger' >/dev/null || :
	machine_wait "$boot"
}

must_leave_nothing() { # must_leave_nothing SECONDS : waits for the cleanup, which can outlast the timeouts of "kubeadm reset"
	local left end=$((SECONDS + $1))
	until nothing_is_left; do
		[[ $SECONDS -lt $end ]] || fail "left after the reset: $left"$'\n'"kubeadm printed: $output"
		sleep 1
	done
}
nothing_is_left() {
	left=$(on 'for each in conmon oarsman-run sleep kube etcd coredns; do pgrep -l "^$each"; done
		grep -E "/run/oarsman/|kubelet" /proc/self/mountinfo; ls -d /sys/fs/cgroup/*{kubepods,oarsman}* 2>/dev/null; :') ||
		{ left="no response from the machine" && return 1; }
	[[ -z ${left//[[:space:]]/} ]]
}
