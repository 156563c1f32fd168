# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # cluster/behaviour/lib.sh sets $tests.

# commands_of PAGE HEADING : prints the commands between that heading and the next one, except those that build and test
commands_of() {
	awk -v heading="$2" 'sub(/^#+ /, "") { here = $0 == heading } here && /^    / && $1 != "./dev"' "$tests/../$1" | grep . ||
		fail "$1 has no commands below \"$2\""
}
