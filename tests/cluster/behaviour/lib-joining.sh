# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # lib.sh, which is sourced first, sets the variables.
#
# Runs "oarsman join" on the machine of n1. Its files go to $S/joined.

export NODE_PRIVATE='/etc/default /etc/rancher /run/systemd'

join() { # join ARGUMENT...
	local run
	run=$(agent run-dir)
	on_node env PATH="$S/bin:$PATH" "$OARSMAN" join --node-name n1 --node-ip 10.77.0.1 --kubeconfig "$S/joined/kubelet.conf" \
		--config "$S/joined/config.yaml" --cert-dir "$S/joined/keys" --root-dir "$node_dir/root" --state-dir "$node_dir/state" \
		--run-dir "$run" --cgroup-root "/${run##*/}" --config-dir "$S/drop-ins" '--eviction-hard=nodefs.available<1%' "$@" 2>&1
}

new_machine() { # replaces the node that begin has started; its Node stays
	agent stop
	agent make
	mkdir -p "$S"/{bin,drop-ins}
	cat >"$S/drop-ins/test.conf" <<-END
		{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, podLogsDir: $node_dir/logs, resolvConf: ""}
	END
}

undo_join() {
	must on_node "$OARSMAN" reset --yes --config "$S/joined/config.yaml" --state-dir "$node_dir/state" >/dev/null
	must prints_nothing find "$S/joined" ! -type d
	rm -r -- "$S/joined"
}

# refused PATTERN TOKEN [ARGUMENT...] : one line names the cause, without the token's secret, and nothing is written
refused() {
	local output
	output=$(join --token-file - "${@:3}" <<<"$2") && fail "the machine joins: $output"
	[[ $output == "oarsman join: "*$1* && $output != *$'\n'* && $output != *"${2: -8}"* ]] || fail "$output"
	must test ! -e "$S/joined"
	must prints_nothing on_node find /etc/default /etc/rancher "$node_dir" -mindepth 1 -newer "$S/drop-ins/test.conf"
}

approve_serving() { :; } # A cluster without an approver overrides it.
is_served() { approve_serving && test -f "$S/joined/keys/kubelet-server-current.pem"; }

# join_as_service ARGUMENT... : acts as the service manager, so that the command checks a running agent. Its output is $S/join.log.
join_as_service() {
	local job flags
	on_node mkdir -p /run/systemd/system
	# shellcheck disable=SC2016 # This is the text of a script.
	printf '#!/bin/sh\n: >"$0.$1"\n' | install /dev/stdin "$S/bin/systemctl"
	join "$@" >"$S/join.log" &
	job=$!
	starts_service() { cat "$S/join.log" && test -e "$S/bin/systemctl.restart"; }
	eventually 30 starts_service
	read -ra flags < <(on_node sed -n 's/^OARSMAN_FLAGS="\(.*\)"/\1/p' /etc/default/oarsman)
	printf '%s\0' "${flags[@]}" >"$node_dir/flags"
	agent again
	eventually 30 is_served
	wait "$job" || fail "$(<"$S/join.log")"
}

check_workloads() {
	fact "the node runs a pod, with logs, exec, the cluster's DNS address and a Service"
	pod web <<-END
		terminationGracePeriodSeconds: 0
		containers: [{name: c, image: $image, command: [sh, -c, 'echo hello | tee /index.html; exec httpd -f -p 8080 -h /']}]
	END
	k label pod web app=web >/dev/null
	k expose pod web --port 80 --target-port 8080 >/dev/null
	eventually 60 prints hello k logs web
	must prints '*nameserver 10.96.0.10*' k exec web -- cat /etc/resolv.conf
	eventually 30 prints hello k exec web -- timeout 2 wget -qO- "http://$(field service web '{.spec.clusterIP}')/"
}

certificate_end() { date +%s -d "$(openssl x509 -noout -enddate <"$S/joined/keys/kubelet-$1-current.pem" | cut -d= -f2)"; }

check_renewal() {
	local client server
	fact "both certificates are renewed, and the node still works after the first ones have expired"
	client=$(certificate_end client) server=$(certificate_end server)
	has_outlived() {
		sleep 2
		approve_serving
		((EPOCHSECONDS > client && EPOCHSECONDS > server && $(certificate_end client) > client && $(certificate_end server) > server))
	}
	eventually 120 has_outlived
	agent_has_synced
	execs() { approve_serving && prints hello k exec web -- cat /index.html; } # Each exec has a new TLS connection.
	eventually 30 execs
}
