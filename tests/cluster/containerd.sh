# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # node.sh sets the variables.
#
# A private containerd in the namespaces and the cgroup of a node (node.sh). The node must have /run/containerd and
# /var/lib/cni among its private paths. The socket is containerd.sock in the node's directory.
#
#   CONTAINERD_HANDLERS     more runtime handlers, separated by spaces; all of them use runc
#   CONTAINERD_CONFIG       more lines for the table of the CRI runtime plugin
#   CONTAINERD_TABLES       more tables for the configuration
#   CONTAINERD_DRIVER       its cgroup driver, if that is not the node's
#   CONTAINERD_NRI          its socket for NRI plugins; NRI is disabled without one
#   CONTAINERD_SNAPSHOTTER  the snapshotter
#   CONTAINERD_HOSTS_DIR    the directory of hosts.toml files

find_containerd() { # sets "programs"
	programs=$("$here/build-controlplane" --bench)
	command -v runc >/dev/null || die "there is no runc here (install runc)"
}

write_containerd_config() { # write_containerd_config REGISTRY
	local plugin=io.containerd handler has_units=false
	[[ ${CONTAINERD_DRIVER:-$cgroup_driver} != systemd ]] || has_units=true
	cat <<-END
		version = 3
		root = "$dir/containerd"
		state = "/run/containerd/state"
		oom_score = 0
		disabled_plugins = ["$plugin.internal.v1.tracing", "$plugin.internal.v1.opt"]
		[grpc]
		address = "$dir/containerd.sock"
		[ttrpc]
		address = "$dir/containerd.sock.ttrpc"
		[plugins."$plugin.nri.v1.nri"]
		disable = $([[ -z ${CONTAINERD_NRI-} ]] && echo true || echo false)
		socket_path = "${CONTAINERD_NRI-}"
		plugin_path = "$dir/nri-plugins"
		plugin_request_timeout = "20s"
		[plugins."$plugin.cri.v1.images"]
		snapshotter = "${CONTAINERD_SNAPSHOTTER:-overlayfs}"
		[plugins."$plugin.cri.v1.images".registry]
		config_path = "${CONTAINERD_HOSTS_DIR:-$dir/hosts}"
		[plugins."$plugin.cri.v1.images".pinned_images]
		sandbox = "$1/pause:1"
		[plugins."$plugin.cri.v1.runtime"]
		restrict_oom_score_adj = true
		netns_mounts_under_state_dir = true
		${CONTAINERD_CONFIG-}
		[plugins."$plugin.cri.v1.runtime".cni]
		bin_dirs = ["/usr/lib/cni", "/opt/cni/bin", "$dir/cni-bin"]
		conf_dir = "$dir/cni"
		[plugins."$plugin.cri.v1.runtime".containerd]
		default_runtime_name = "runc"
	END
	for handler in runc ${CONTAINERD_HANDLERS-}; do
		cat <<-END
			[plugins."$plugin.cri.v1.runtime".containerd.runtimes.$handler]
			runtime_type = "$plugin.runc.v2"
			runtime_path = "$programs/containerd-shim-runc-v2"
			[plugins."$plugin.cri.v1.runtime".containerd.runtimes.$handler.options]
			BinaryName = "$(command -v runc)"
			SystemdCgroup = $has_units
		END
	done
	printf '%s\n' "${CONTAINERD_TABLES-}"
}

# configure_containerd REGISTRY SUBNET : REGISTRY has the image pause:1, and pods get their addresses from SUBNET
configure_containerd() {
	mkdir -p -- "$dir/cni" "$dir/cni-bin"
	printf '%s\n' "$programs" >"$dir/programs"
	write_containerd_config "$1" >"$dir/containerd.toml"
	write_network_config "$2" >"$dir/cni/10-pods.conflist"
}

ctr() { ${NODE_MACHINE:+on_machine} "$(<"$dir/programs")/ctr" --address "$dir/containerd.sock" --namespace k8s.io "$@"; }

start_containerd() {
	programs=$(<"$dir/programs")
	start_daemon containerd env PATH="$programs:$PATH" "$programs/containerd" --config "$dir/containerd.toml"
	wait_for containerd ctr version
}

control_containerd() { # control_containerd start|term|kill : its containers keep running
	case ${1-} in
	start)
		note_unexpected_exit containerd
		daemon_runs containerd || start_containerd
		;;
	term) terminate_daemon containerd ;;
	kill) kill_daemon containerd ;;
	*) die "expected start, term or kill, but got \"${1-}\"" ;;
	esac
}
