# SPDX-License-Identifier: Apache-2.0
# shellcheck disable=SC2034,SC2154 # The scripts that source this file share variables with it.
# shellcheck shell=bash
#
# What node-oarsman and node-kubelet have in common: a node's programs live in
# the cluster's network namespace, in a mount namespace and a cgroup of the
# node's own. So all of a node can be found, measured and ended, and nothing of
# it stays behind on the machine.

# shellcheck source=../support/processes.sh
source "$(dirname "${BASH_SOURCE[0]}")/../support/processes.sh"

say() { printf '%s: %s\n' "${0##*/}" "$*" >&2; }

die() {
	say "$*"
	exit 1
}

# load KIND CLUSTER NODE : the facts about a node of this kind
load() {
	local each
	[[ -n ${2-} && -n ${3-} ]] || die "which cluster, which node?"
	[[ -f $2/cluster ]] || die "$2 is no state directory of a cluster"
	cluster=$(realpath -e -- "$2")
	node=$3
	# shellcheck source=/dev/null # written by cluster
	source "$cluster/env"
	[[ " $NODES " == *" $node "* ]] || die "$node is no node of this cluster ($NODES)"
	index=0 # among the nodes, for addresses and ports
	for each in $NODES; do
		index=$((index + 1))
		[[ $each != "$node" ]] || break
	done
	address=$(eval "echo \$NODEIP_${node//[^A-Za-z0-9]/_}")
	dir=$cluster/$1-$node
	cgroup=${NETNS##*/}-$node
}

# ---------------------------------------------------------------- cgroups

cgroup_driver=cgroupfs
cgroup_root() { echo "/$cgroup"; }

# Every hierarchy there is: one with cgroup v2, one for each controller with v1.
hierarchies() { awk '$3 == "cgroup" || $3 == "cgroup2" { print $2 }' /proc/mounts; }

# The one in which the processes are counted: any will do that has no rules of its own.
own_hierarchy() {
	local path
	for path in /sys/fs/cgroup/pids /sys/fs/cgroup; do
		[[ ! -f $path/cgroup.procs ]] || break
	done
	printf '%s\n' "$path"
}

create_cgroups() {
	local path setting
	while IFS= read -r path; do
		mkdir -p -- "$path/$cgroup"
		for setting in cpuset.cpus cpuset.mems; do # v1 leaves them empty, and so unusable
			[[ ! -f $path/$setting ]] || cat "$path/$setting" >"$path/$cgroup/$setting"
		done
		[[ ! -f $path/$cgroup/cgroup.subtree_control ]] ||
			sed 's/\(^\| \)/&+/g' "$path/$cgroup/cgroup.controllers" >"$path/$cgroup/cgroup.subtree_control" 2>/dev/null || :
	done < <(hierarchies)
	mkdir -p -- "$(own_hierarchy)/$cgroup/daemons"
}

own_pids() {
	local tree
	tree=$(own_hierarchy)/$cgroup
	[[ ! -d $tree ]] || find "$tree" -name cgroup.procs -exec cat {} + 2>/dev/null || :
}

end_own_processes() {
	local pids deadline=$((SECONDS + 20))
	while pids=$(own_pids) && [[ -n $pids ]]; do
		((SECONDS < deadline)) || die "these processes do not end: ${pids//$'\n'/ }"
		xargs -r kill -KILL <<<"$pids" 2>/dev/null || :
		# On cgroup v1, the processes of a sleeping pod die only when they are thawed.
		find "/sys/fs/cgroup/freezer/$cgroup" -name freezer.state -exec sh -c 'echo THAWED | tee "$@"' - {} + &>/dev/null || :
		sleep 0.05
	done
}

remove_cgroups() {
	local path
	while IFS= read -r path; do
		[[ ! -d $path/$cgroup ]] || find "$path/$cgroup" -depth -type d -exec rmdir -- {} + || :
	done < <(hierarchies)
}

# ---------------------------------------------------------------- mounts

# Removing a directory detaches the mounts on it in all other mount namespaces. So this file lists the mount points that were
# created for nodes, each holder has a shared lock on it, and only the last node on the machine removes them.
shared_mount_points=/run/lock/oarsman-test-mount-points

# hold_mounts PATH... : a mount namespace that lives as long as its holder, in which
# each PATH is an empty file system of its own. Mounts go no further than its members.
hold_mounts() {
	local path deadline=$((SECONDS + 30))
	for path in "$@"; do
		[[ ${path##*/} != "$cgroup" || -d $path ]] || { printf '%s\n' "$path" >>"$dir/made" && mkdir -- "$path"; }
	done
	mkdir -p -- "${shared_mount_points%/*}"
	process_start "$dir" mounts unshare --mount --propagation private -- \
		"$0" become_holder "$dir" "$(own_hierarchy)/$cgroup/daemons" "$@"
	until [[ -f $dir/mounts.ready ]]; do
		process_alive "$dir" mounts && ((SECONDS < deadline)) || die "no mount namespace: $(<"$dir/mounts.log")"
		sleep 0.005
	done
}

# mount_disk DIR : one small file system, DIR/disk, carries all that the node writes to its disk: disk_folders
mount_disk() {
	local folder
	mkdir -- "$1/disk"
	mount -t tmpfs -o "mode=755,size=$NODE_DISK" tmpfs "$1/disk"
	for folder in "${disk_folders[@]}"; do
		mkdir -p -- "$1/disk/$folder" "$1/$folder"
		mount --bind "$1/disk/$folder" "$1/$folder"
	done
}

# become_holder DIR CGROUP PATH... : in the new namespace
become_holder() {
	local state=$1 path
	echo "$BASHPID" >"$2/cgroup.procs"
	shift 2
	exec 9>>"$shared_mount_points"
	flock --shared 9
	for path in "$@"; do
		[[ -d $path ]] || { printf '%s\n' "$path" >&9 && mkdir -p -- "$path"; }
	done
	mount --make-rshared /
	[[ -z ${NODE_DISK-} ]] || mount_disk "$state"
	for path in "$@"; do
		mount -t tmpfs -o mode=755 tmpfs "$path"
	done
	: >"$state/mounts.ready"
	exec sleep infinity
}

# enter COMMAND... : becomes COMMAND in the node's namespaces and cgroup
enter() {
	echo "$BASHPID" >"$(own_hierarchy)/$cgroup/daemons/cgroup.procs"
	exec nsenter --net="${NODE_NETNS:-$NETNS}" --mount="/proc/$(process_pid "$dir" mounts)/ns/mnt" -- "$@"
}

# start_daemon NAME COMMAND... : in the node's namespaces and cgroup, recorded as NAME
start_daemon() {
	local name=$1
	shift
	process_start "$dir" "$name" "$0" enter "$cluster" "$node" "$@"
}

remove_listed_directories() { xargs -r -d '\n' rmdir -- <"$1" 2>/dev/null || :; }

release_machine() {
	[[ ! -f $dir/made ]] || remove_listed_directories "$dir/made"
	[[ -f $shared_mount_points ]] || return 0
	{
		flock --nonblock 9 || return 0
		remove_listed_directories "$shared_mount_points"
		: >"$shared_mount_points"
	} 9>>"$shared_mount_points"
}

# ---------------------------------------------------------------- settings of the machine

# What a kubelet sets for the whole machine, whether it likes that or not.
sysctls=(kernel.panic kernel.panic_on_oops kernel.keys.root_maxkeys kernel.keys.root_maxbytes
	vm.overcommit_memory vm.panic_on_oom)

sysctl_path() { printf '/proc/sys/%s\n' "${1//.//}"; }

save_sysctls() {
	local name
	for name in "${sysctls[@]}"; do
		printf '%s %s\n' "$name" "$(<"$(sysctl_path "$name")")"
	done >"$dir/sysctls.new"
	mv -- "$dir/sysctls.new" "$dir/sysctls"
}

restore_sysctls() {
	local name value
	[[ -f $dir/sysctls ]] || return 0
	while read -r name value; do
		[[ $(<"$(sysctl_path "$name")") == "$value" ]] || printf '%s\n' "$value" >"$(sysctl_path "$name")"
	done <"$dir/sysctls"
}

# ---------------------------------------------------------------- life

daemon_runs() { process_alive "$dir" "$1"; }
daemon_record() { echo "$dir/$1.process"; }

# note_unexpected_exit NAME : call it before a daemon is ended or started again. One that is still recorded but no longer runs has
# exited by itself, and behaviour/lib.sh fails a test for that.
note_unexpected_exit() {
	[[ -f $(daemon_record "$1") ]] && ! daemon_runs "$1" || return 0
	{
		echo "the $1 process of $node exited although the test did not end it. Its log ends with:"
		tail -n 20 -- "$dir/$1.log"
	} >>"$cluster/unexpected-exits"
	rm -f -- "$(daemon_record "$1")"
}

kill_daemon() { # kill_daemon NAME
	note_unexpected_exit "$1"
	process_kill "$dir" "$1"
}

terminate_daemon() { # terminate_daemon NAME : fails unless it runs, and exits after SIGTERM
	process_signal "$dir" "$1" TERM && process_wait_end "$dir" "$1" $((30 * ${OARSMAN_TIME_SCALE:-1})) && rm -f -- "$dir/$1.process"
}

# wait_for PROCESS CONDITION... : while the process lives, for two minutes
wait_for() {
	local name=$1 deadline=$((SECONDS + 120 * ${OARSMAN_TIME_SCALE:-1})) pause=100
	shift
	until "$@" >/dev/null 2>&1; do
		if ! daemon_runs "$name" || ((SECONDS > deadline)); then
			tail -n 5 -- "$dir/$name.log" >&2
			die "$name does not come up (its log is above)"
		fi
		sleep "${pause}e-3"
		pause=$((pause < 500 ? pause + 100 : pause))
	done
}

node_ready() {
	local -x GOGC=off KUBECACHEDIR=$cluster/kubectl-cache
	[[ $(inside kubectl get node "$node" -o "jsonpath={.status.conditions[?(@.type=='Ready')].status}") == True ]]
}

# or_undo FUNCTION COMMAND... : runs COMMAND, and FUNCTION when it fails or is interrupted
or_undo() {
	# shellcheck disable=SC2064 # the function as it is named now
	trap "say 'giving up, cleaning up'; $1" EXIT
	trap 'exit 130' INT
	trap 'exit 143' TERM HUP
	shift
	"$@"
	trap - EXIT INT TERM HUP
}

# print_processes : "PID NAME" of all in the node's cgroup
print_processes() {
	local pid name
	for pid in $(own_pids); do
		{ read -r name <"/proc/$pid/comm" && printf '%s %s\n' "$pid" "$name"; } 2>/dev/null || :
	done
}

# write_network_config SUBNET : a CNI configuration for pods on a bridge
write_network_config() {
	cat <<-END
		{
		  "cniVersion": "1.0.0",
		  "name": "pods",
		  "plugins": [
		    {
		      "type": "bridge", "bridge": "cni$index", "isGateway": true, "ipMasq": false, "hairpinMode": true,
		      "ipam": {
		        "type": "host-local", "dataDir": "/var/lib/cni/addresses",
		        "ranges": [[{"subnet": "$1"}]], "routes": [{"dst": "0.0.0.0/0"}]
		      }
		    },
		    {"type": "portmap", "capabilities": {"portMappings": true}}
		  ]
		}
	END
}

[[ ${NODE_MACHINE-} == ?(systemd) ]] || die "NODE_MACHINE is \"$NODE_MACHINE\", but must be empty or systemd"
# shellcheck source=/dev/null # It replaces some of the functions above.
[[ -z ${NODE_MACHINE-} ]] || source "$(dirname "${BASH_SOURCE[0]}")/../systemd/node.sh"
