# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # lib.sh sources this file and sets the variables.
#
# With OARSMAN_NODE=kubelet a test runs against the real kubelet and containerd. These functions mark what is not the same there.
# Each takes a reason, which goes into the test's result. ../oracle/run compares that result with the script's header.

is_kubelet() { [[ $node_kind == kubelet ]]; } # This is for the set-up. A different expectation needs one of the marks below.

oracle_note() { printf '  %s: %s\n' "$1" "$2" >>"$S/oracle-notes"; }

oracle_report() { # prints the result from standard input, and writes it to the file that ../oracle/run has named
	tee "${OARSMAN_ORACLE_RESULT:-/dev/null}"
}

oracle_report_pass() {
	{
		printf '%s: passed on kubelet %s, facts checked: %d\n' "${0##*/}" "$kubelet_version" "$facts"
		[[ ! -f $S/oracle-notes ]] || awk '!seen[$0]++' "$S/oracle-notes"
	} | oracle_report
}

oarsman_only_test() { # oarsman_only_test REASON : the whole test is about oarsman; call it before "begin"
	is_kubelet || return 0
	printf '%s: not applicable: %s\n' "${0##*/}" "$1" | oracle_report
	skip_test "not applicable to the kubelet: $1"
}

# if oarsman_only REASON; then ...; fi : facts or checks that are about oarsman alone
oarsman_only() {
	is_kubelet || return 0
	oracle_note "oarsman only" "$1"
	return 1
}

# if kubelet_differs REASON; then ...; else ...; fi : oarsman behaves differently on purpose
kubelet_differs() { is_kubelet && oracle_note "differs on purpose" "$1"; }

# if known_difference REASON; then ...; else ...; fi : oarsman behaves differently, and nobody has decided that it should
known_difference() { is_kubelet && oracle_note "known difference" "$1"; }

either() { # either MARK REASON ON-KUBELET ON-OARSMAN : prints the value for this node; MARK is one of the two above
	if "$1" "$2"; then printf '%s\n' "$3"; else printf '%s\n' "$4"; fi
}
