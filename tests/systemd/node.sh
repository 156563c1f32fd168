# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154 # This file shares its variables with cluster/node.sh.
#
# With NODE_MACHINE=systemd, these functions replace those of cluster/node.sh. The node is then a User-Mode Linux machine,
# and its daemons are services there. The node's cgroup on the host holds the machine.

systemd_tests=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source-path=SCRIPTDIR source=uml.sh
source "$systemd_tests/uml.sh"
cgroup_driver=${NODE_CGROUP_DRIVER:-systemd}
case ${NODE_KERNEL:-complete} in
complete) kernel_tool=$systemd_tests/build-kernel ;;
packaged) kernel_tool=$systemd_tests/get-packaged-kernel OARSMAN_NETWORK=cni ;; # The built-in bridge needs nftables.
*) die "NODE_KERNEL is \"$NODE_KERNEL\", but must be complete or packaged" ;;
esac

cgroup_root() { echo /; }

# ---------------------------------------------------------------- commands on the machine

# enter COMMAND... : standard input and output use the connection. Errors and the exit code return through shared files.
enter() {
	local result=$dir/command-$BASHPID code=125
	# shellcheck disable=SC2016 # for the other shell
	connect "(cd ${PWD@Q} 2>/dev/null; exec env --default-signal ${*@Q}) 2>$result.errors; echo \$? >$result.code" || :
	[[ ! -s $result.errors ]] || cat -- "$result.errors" >&2
	[[ ! -s $result.code ]] || code=$(<"$result.code")
	rm -f -- "$result".{errors,code}
	exit "$code"
}

connect() { # connect LINE : runs a line of shell. Perl copies the input, because bash cannot half-close a socket.
	# shellcheck disable=SC2016 # for the other shell
	nsenter --net="$NETNS" -- bash -c 'exec 3<>"/dev/tcp/$1/7" || exit
		printf "%s; exit\n" "$2" >&3
		perl -e "syswrite STDOUT, \$_ while sysread STDIN, \$_, 4096; shutdown STDOUT, 1" <&0 >&3 2>&- &
		timeout 900 cat <&3 2>&-; kill $! 2>&-; :' - "$address" "$1"
}

on_machine() { (enter "$@") </dev/null; }

print_processes() { on_machine ps -N --ppid 2 -p 2 -o pid=,comm= | awk '{ print $1, $2 }'; }

# ---------------------------------------------------------------- the machine

connect_machine() {
	uml_connect "$index"
	inside ip -batch - <<-END
		address delete $address/24 dev node0
		route add 10.$((100 + index)).0.0/16 via $address
	END
	# The host's registry listens on loopback only.
	inside sysctl -qw net.ipv4.conf.node0.route_localnet=1
	inside nft -f - <<-END
		table ip uml$index {
			chain registry { type nat hook prerouting priority dstnat; ip daddr 10.77.0.254 tcp dport 5000 dnat to 127.0.0.1; }
		}
	END
}

release_machine() {
	! kernel_has_failed "$dir/machine.log" ||
		{ echo "the kernel of $node has failed:" && head -n 40 "$dir/machine.log"; } >>"$cluster/unexpected-exits"
	inside nft delete table ip "uml$index" 2>/dev/null || :
	inside ip -force -batch - 2>/dev/null <<-END || :
		route delete 10.$((100 + index)).0.0/16
		link delete uml$index
		address add $address/24 dev node0
	END
}

boot_machine() {
	local kernel disk deadline
	kernel=$("$kernel_tool")
	disk=$("$systemd_tests/build-root")
	# shellcheck disable=SC2016 # for the other shell
	process_start "$dir" machine sh -c 'echo $$ >"$0" && exec "$@"' "$(own_hierarchy)/$cgroup/daemons/cgroup.procs" \
		nsenter --net="$NETNS" -- "$systemd_tests/run-kernel" "$kernel" "$index" "$dir" "mem=${NODE_MEMORY:-2048}M" \
		"ubd0=$dir/disk.cow,$disk" "systemd.hostname=$node" "systemd.setenv=ADDRESS=$address"
	deadline=$((SECONDS + 300))
	until [[ $(connect 'echo up' </dev/null 2>&1) == up ]]; do
		process_alive "$dir" machine && ((SECONDS < deadline)) || die "the machine does not boot: $(tail "$dir/machine.log")"
		sleep 0.2
	done
}

# The machine sees the cluster's files and the programs at their usual paths. What needs a real file system is on its disk.
print_fstab() {
	local path programs=()
	[[ ! -e ${OARSMAN-} ]] || programs=("$OARSMAN/..") # A kubelet's node needs no build.
	realpath -m -- "$systemd_tests/../.." "${OARSMAN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/oarsman}" \
		"${programs[@]}" | sort -u | sed 's/.*/none & hostfs ro,hostfs=&,X-mount.mkdir/'
	path=${OARSMAN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/oarsman}
	[[ ! -L $path ]] || echo "$(realpath -- "$path") $path none bind,X-mount.mkdir"
	echo "none $cluster hostfs hostfs=$cluster,X-mount.mkdir"
	for path in "${disk_folders[@]}"; do
		[[ $path == logs ]] || echo "/srv/$path $dir/$path none bind,X-mount.mkdir"
	done
}

# A unit loads them, so that they return after a reboot.
load_modules() {
	(enter sh -c 'cat >/etc/systemd/system/modules.service && systemctl enable --quiet --now modules') <<-END
		[Unit]
		Before=oarsman.service
		[Service]
		Type=oneshot
		ExecStart=mount --mkdir --bind $(dirname "$("$kernel_tool")")/modules /lib/modules
		ExecStart=busybox modprobe -a overlay bridge veth
		[Install]
		WantedBy=multi-user.target
	END
}

hold_mounts() {
	local output
	[[ -z ${NODE_DISK-}${NODE_NETNS-} ]] || die "NODE_DISK and NODE_NETNS do not work with NODE_MACHINE"
	connect_machine
	boot_machine
	output=$(print_fstab | connect "{ cat >/etc/fstab && mkdir -p ${disk_folders[*]/#//srv/} && mount -a && echo done; } 2>&1")
	[[ $output == *done ]] || die "cannot mount the shared directories: $output"
	[[ ${NODE_KERNEL-} != packaged ]] || load_modules
}

# ---------------------------------------------------------------- services

unit_of() { echo "${1/#agent/oarsman}.service"; }

# start_daemon NAME COMMAND... : all daemons get the unit that we ship, except that a test sees their exit.
start_daemon() {
	local unit command=("${@:2}")
	unit=$(unit_of "$1")
	echo "exec ${command[*]@Q}" >"$dir/$1.sh"
	cat "$systemd_tests/../../manifests/node/oarsman.service" - <<-END | (enter sh -c "cat >/etc/systemd/system/$unit")
		[Service]
		ExecStart=
		ExecStart=bash $dir/$1.sh
		Restart=no
		StandardOutput=append:$dir/$1.log
	END
	on_machine sh -c "systemctl enable --quiet --no-reload $unit && systemctl start $unit 2>/dev/null"
	: >"$dir/$1.started"
}

daemon_runs() { process_alive "$dir" machine && on_machine systemctl is-active --quiet "$(unit_of "$1")"; }

kill_daemon() {
	note_unexpected_exit "$1"
	[[ -f $dir/$1.started ]] || return 0
	on_machine systemctl kill --kill-whom=main --signal=KILL "$(unit_of "$1")"
	terminate_daemon "$1"
}

# systemd sends SIGKILL after 90 s. A process that survives it is blocked in the kernel, and the stacks show where.
terminate_daemon() {
	local code=0
	on_machine timeout 150 systemctl stop "$(unit_of "$1")" 2>/dev/null || code=$?
	[[ $code -ne 124 ]] || on_machine sh -c 'echo w >/proc/sysrq-trigger; dmesg | tail -n 400' >&2
	[[ $code -eq 0 ]] && rm -- "$dir/$1.started"
}

daemon_record() { echo "$dir/$1.started"; }
