# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Whatever a shell test does not check must be skipped with one of these functions. Each prints the line
# "SKIP: CASE: REASON". In CI, that line fails the test unless tests/expected-skips.toml lists it.

# skip_case CASE REASON : reports that the test omits a case, and returns. CASE must not contain a colon.
skip_case() { printf 'SKIP: %s: %s\n' "$1" "$2"; }

# skip_test REASON : ends the test with exit code 77, and uses the script's name as the case
skip_test() {
	skip_case "${0##*/}" "$1"
	exit 77
}

require_root() { [[ $EUID -eq 0 ]] || skip_test "needs root"; }
