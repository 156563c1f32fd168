# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # lib.sh sets the variables.
# Controls the test plugin, ../containerd/nri-plugin. Source this after lib.sh. A PLUGIN is written NODE-INDEX-NAME.

require_root
nri_plugin=$("$tests/cluster/build-controlplane" --nri)/nri-plugin

plugin_start() { # plugin_start PLUGIN [OPTION...] : n1 has the usual socket in its private /run/nri; n2 has $S/n2.sock
	local node index name command=("$nri_plugin" -socket "$S/n2.sock")
	IFS=- read -r node index name <<<"$1"
	[[ $node != n1 ]] || command=("$node_tool" exec "$S" n1 "$nri_plugin" -socket /var/run/nri/nri.sock)
	: >"$S/$1.json"
	process_start "$S" "$1" "${command[@]}" -index "$index" -name "$name" -log "$S/$1.json" "${@:2}"
	eventually 20 grep -q Synchronize "$S/$1.json"
}

requests() { # requests PLUGIN METHOD POD FILTER : applies the jq filter to each such request
	jq -cr --arg method "$2" --arg pod "$3" \
		"select(.method == \$method) | .request | select((.pod.name // \"\") == \$pod) | $4" "$S/$1.json"
}

plugin_updates() { # plugin_updates PLUGIN POD RESOURCES : sends an unsolicited update, and prints its error or <nil>
	local before
	before=$(grep -c '"UpdateContainers"' "$S/$1.json" || :)
	echo "{\"update\": [$(update_of "$2" "$3")]}" >"$S/$1.json.update"
	process_signal "$S" "$1" USR1
	eventually 20 prints $((before + 1)) grep -c '"UpdateContainers"' "$S/$1.json"
	requests "$1" UpdateContainers '' .value | tail -n 1
}

update_of() { jq -cn "{containerId: \"@$1\", linux: {resources: $2}}"; } # update_of POD RESOURCES

# nri_pod NAME ANNOTATIONS [FILTER] : both are jq. A key NAME_METHOD stands for the plugin's annotation, and the filter edits the pod.
nri_pod() {
	echo ---$'\n'"$(jq -n --arg name "$1" --arg image "$image" --arg dir "$S" '{
		apiVersion: "v1", kind: "Pod",
		metadata: {name: $name, annotations: ('"$2"' | with_entries(.key |= sub("_"; ".nri.test/") | .value |= tostring))},
		spec: {nodeName: "n1", terminationGracePeriodSeconds: 1, automountServiceAccountToken: false, enableServiceLinks: false,
			containers: [{name: "c", image: $image, command: ["sleep", "1000"], env: [{name: "OWN", value: "pod"}],
				resources: {requests: {cpu: "10m", memory: "32Mi"}, limits: {cpu: "500m", memory: "64Mi"}}}]}
	} | '"${3:-.}")" | apply
}

runs() { k wait --for=condition=Ready --timeout=60s pod "$@" >/dev/null; }

resize() { # resize POD RESOURCE LIMIT
	k patch pod "$1" --subresource resize \
		-p "$(jq -cn "{spec: {containers: [{name: \"c\", resources: {limits: {$2: \"$3\"}}}]}}")" >/dev/null
	eventually 30 is pod "$1" "{.status.containerStatuses[0].resources.limits.$2}" "$3"
}

limits_of() { # limits_of POD : the memory limit, the CPU quota and period, and the CPUs, as the container sees them
	k exec "$1" -- sh -c 'cd /sys/fs/cgroup; cat memory.max cpu.max cpuset.cpus.effective 2>/dev/null ||
		cat memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us cpuset/cpuset.cpus' | xargs
}
