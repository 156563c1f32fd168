# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with lib.sh and the tests.
# The tests of pinning source this after lib.sh. They give the last CPU away, and reserve the rest.

all=$(</sys/devices/system/cpu/online)
[[ $all =~ ^0-([0-9]+)$ ]] || skip_test "needs at least two consecutive CPUs"
last=${BASH_REMATCH[1]} rest=0
((last == 1)) || rest=0-$((last - 1))

allowed_cpus() { awk '/^Cpus_allowed_list/ { print $2 }' "/proc/$1"/task/*/status | sort -u; } # allowed_cpus PID

restart_with() { # restart_with CPU-POLICY
	agent kill
	sed -i "s/^cpuManagerPolicy: .*/cpuManagerPolicy: $1/" "$node_dir/config.yaml"
	agent again
}
