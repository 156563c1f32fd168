# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154 # The variables are shared with the script that sources this file.
#
# Runs a guest of $dir on our server and on "wasmtime serve" in the network namespace $netns, and puts load on them.

rounds=${ROUNDS:-20} duration=${DURATION:-1s}
ours_port=8081 theirs_port=8082
theirs_pid=

stop() {
	"$bin/oarsman-wasm" --root "$work/state" delete --force bench 2>/dev/null || :
	[[ -z $theirs_pid ]] || kill -KILL "$theirs_pid" 2>/dev/null || :
	theirs_pid=
}

http_end() {
	stop
	[[ ! -e /run/netns/${netns-none} ]] || ip netns delete "$netns"
}

# wasmtime : the engine's own program, of the major version that we link, with the features that ship; built once a machine
# (12 CPU minutes). Its crate does not exist in every patch version.
wasmtime() {
	local version kept
	version=$(sed -n 's/^wasmtime = .*"=\([0-9]*\)\..*/\1/p' "$tests/../runtimes/wasm/engine/Cargo.toml")
	kept=${OARSMAN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/oarsman}/wasm-bench/wasmtime-$version
	[[ -x $kept/bin/wasmtime ]] ||
		nice cargo install --locked --root "$kept" "wasmtime-cli@^$version" --no-default-features --features \
			serve,run,component-model-async,compile,cache,parallel-compilation,pooling-allocator,gc,gc-copying,threads >&2 ||
		die "cannot build wasmtime-cli $version; install another patch version of it as $kept/bin/wasmtime"
	printf '%s\n' "$kept/bin/wasmtime"
}

inside() { nsenter --net="/run/netns/$netns" -- "$@"; }

start_ours() { # start_ours GUEST
	local artifact
	artifact=$(compiled "$dir/$1.wasm")
	mkdir -p "$work/bundle"
	cat >"$work/bundle/config.json" <<-END
		{"ociVersion": "1.0.2", "process": {"args": ["handler"], "cwd": "/"}, "annotations": {
		  "dev.oarsman.wasm.artifact": "$artifact", "dev.oarsman.wasm.kind": "http", "dev.oarsman.wasm.port": "$ours_port"}}
	END
	inside "$bin/oarsman-wasm" --root "$work/state" create --bundle "$work/bundle" --pid-file "$work/pid" bench </dev/null >/dev/null 2>"$work/ours.log"
	"$bin/oarsman-wasm" --root "$work/state" start bench
	answers $ours_port
}

start_theirs() { # start_theirs GUEST
	nsenter --net="/run/netns/$netns" -- "$theirs" serve -S cli --addr 127.0.0.1:$theirs_port "$dir/$1.wasm" >"$work/theirs.log" 2>&1 &
	theirs_pid=$!
	disown # how it ends is not for this shell to tell
	answers $theirs_port
}

answers() { # answers PORT
	local deadline=$((SECONDS + 60))
	until inside curl -sf -m 5 -o /dev/null "http://127.0.0.1:$1/"; do
		((SECONDS < deadline)) || {
			tail -n 3 -- "$work"/*.log >&2
			die "no answer on port $1"
		}
		sleep 0.1
	done
}

# load PORT CONNECTIONS [PATH] : "REQUESTS-A-SECOND P50-MS P95-MS ERRORS"
load() { inside wrk -t1 -c"$2" -d"$duration" -s "$bench/http.lua" "http://127.0.0.1:$1${3-/}" | tail -n 1; }

median() { sort -g | awk '{ a[NR] = $1 } END { print a[int((NR * '"$1"' + 99) / 100)] }'; } # median PERCENT
column() { awk -v n="$2" '{ print $n }' "$1"; } # column FILE NUMBER
