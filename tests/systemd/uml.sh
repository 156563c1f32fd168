# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# What node.sh and machine/machine.sh share. The caller provides "inside".

# uml_connect INDEX : creates the link that "run-kernel KERNEL INDEX" uses, on the cluster's bridge.
# UML's tap transport does not work with SMP, so the machine has a packet socket on one end of a veth pair.
uml_connect() {
	inside ip -batch - <<-END
		link add uml$1 gso_max_segs 1 type veth peer name uml$1b gso_max_segs 1
		link set uml$1 up promisc on arp off
		link set uml$1b master node0 up
		link set uml$1b type bridge_slave hairpin on
	END
	# The host must not answer or forward what is meant for the machine.
	inside nft "table ip uml$1 { chain own { type filter hook prerouting priority raw; iifname uml$1 drop; }; }"
}

kernel_has_failed() { grep -sqE '^(BUG|Kernel panic)' "$1"; } # kernel_has_failed LOG
