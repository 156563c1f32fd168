# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # The variables are shared with behaviour/lib.sh and the tests.
# The tests in this directory source this file in place of cluster/behaviour/lib.sh.

export NODE_MACHINE=systemd OARSMAN_LOG_GRACE='' OARSMAN_TIME_SCALE=${OARSMAN_TIME_SCALE:-3}
# shellcheck source=../cluster/behaviour/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../cluster/behaviour/lib.sh"
MIB=$((1 << 20))

on() { on_node bash -c "$1" </dev/null; } # on SCRIPT

values() { on "set -o pipefail; cd /sys/fs/cgroup$1 && cat ${*:2} | xargs"; } # values CGROUP FILE...

pods_weight() { # pods_weight RESERVED-MILLICORES : the cpu.weight that a kubelet gives all pods
	local cpus
	cpus=$(field node n1 '{.status.capacity.cpu}')
	echo $((1 + ((cpus * 1000 - $1) * 1024 / 1000 - 2) * 9999 / 262142))
}

sleeper() { # sleeper NAME [RESOURCES [SPEC-LINES]] : starts a pod, which serves its files on port 80
	pod "$1" <<<"nodeName: n1
terminationGracePeriodSeconds: 1
${3-}
containers: [{name: c, image: $image, resources: {${2-}}, command: [sh, -c, 'trap exit TERM; httpd -h /; sleep 9999 & wait']}]"
	k wait --for=condition=Ready "pod/$1" --timeout=60s >/dev/null
}

container_of() { field pod "$1" '{.status.containerStatuses[0].containerID}' | sed 's|.*//||'; }

cgroup_of() { # cgroup_of POD : the cgroup that the processes of its container are in
	on "cat /proc/[0-9]*/cgroup 2>/dev/null | sed -n '/$(container_of "$1")/s/^0:://p' | sort -u | grep ."
}

restart_agent() { # restart_agent [FLAG...]
	agent term
	[[ $# -eq 0 ]] || printf '%s\0' "$@" >"$node_dir/flags"
	agent again
	agent_has_synced
}

delete_pods() {
	k delete pods --all --timeout=60s >/dev/null
	eventually 30 has_no_sandboxes
}
