# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Sourcing this file restarts the test in namespaces of its own, with a loopback network and a tmpfs at $S.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
checkout=${here%/tests/*}
# shellcheck source-path=SCRIPTDIR source=../cluster/behaviour/lib-checks.sh
source "$here/../cluster/behaviour/lib-checks.sh"

require_root
if [[ -z ${RELEASE_TEST_DIRECTORY-} ]]; then
	S=$(mktemp -d /var/tmp/oarsman-release.XXXXXX)
	trap 'rmdir "$S"' EXIT
	RELEASE_TEST_DIRECTORY=$S unshare --mount --propagation private --net --pid --fork --kill-child --mount-proc -- "$0" "$@"
	exit
fi
S=$RELEASE_TEST_DIRECTORY
mount -t tmpfs -o mode=755 none "$S"
ip link set lo up

# create_workload DIRECTORY : writes the script "run-pods" with its manifest and images.
create_workload() {
	mkdir -p "$1"
	cp "$here"/{run-pods,pods.yaml} "$1/"
	"$checkout/tests/support/images" --layout "$1/container" busybox >/dev/null
	"$checkout/tests/support/wasm-image" --layout "$1/module" image "$checkout/manifests/examples/hello.wat" hello-wasm:1 >/dev/null
}

# must_run_pods COMMAND... : the command succeeds, and prints what both pods of "run-pods" print.
must_run_pods() {
	local output
	output=$("$@" 2>&1) || fail "$output"
	[[ $output == *"| served through a Service"* && $output == *"| Hello from a WebAssembly module"* ]] || fail "$output"
	[[ $output == *"all pods succeeded"* ]] || fail "$output"
}

# add_busybox ROOT PROGRAM
add_busybox() {
	local applet
	mkdir -p "$1"/{bin,sbin,dev,etc,proc,run,sys,tmp}
	cp "$2" "$1/bin/busybox"
	for applet in $(busybox --list); do [[ $applet == busybox ]] || ln -s busybox "$1/bin/$applet"; done
}

# in_root ROOT COMMAND... : runs the command with ROOT as the root of a mount namespace, and with an empty environment.
in_root() {
	# shellcheck disable=SC2016 # The inner shell expands the variables.
	unshare --mount --propagation private sh -ec '
		mount --bind "$0" "$0"
		cd "$0"
		for directory in dev proc sys; do mount --rbind /$directory $directory; done
		pivot_root . tmp
		/bin/umount -l /tmp
		exec /bin/env -i PATH=/bin:/usr/bin "$@"' "$@"
}
