# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Checks and waits; lib.sh sources this file and provides "k".
#
# A check must not pass because kubectl, curl or an exec failed. So never negate such a command, and never compare its output with
# an empty string or with "!=". The checks here demand that the command succeeds. Each returns a status and explains a mismatch on
# standard error: put "must" or "eventually" in front of it. A PATTERN is a shell pattern.

# shellcheck source-path=SCRIPTDIR source=../../support/skip.sh
source "$(dirname "${BASH_SOURCE[0]}")/../../support/skip.sh"

facts=0
broken_facts=0
fact_is_broken=

fact() { # fact WORDS... : names what is checked from here on
	facts=$((facts + 1))
	current=$* fact_is_broken=
	printf '%s: %s\n' "${0##*/}" "$current"
	if [[ -n ${OARSMAN_KEEP_GOING-} ]]; then
		set +e
		trap 'fail "line $LINENO failed: $BASH_COMMAND"' ERR
	fi
}

# The first broken fact ends the test. With OARSMAN_KEEP_GOING=1 the test goes on, and fails at its end.
fail() {
	printf 'BROKEN: %s: %s\n' "${current:-set-up}" "$*" >&2
	[[ -n ${OARSMAN_KEEP_GOING-} && $facts -gt 0 && $BASHPID -eq $$ ]] || exit 1
	[[ -n $fact_is_broken ]] || broken_facts=$((broken_facts + 1))
	fact_is_broken=yes
}

# time_limit VARIABLE SECONDS : sets the variable to the time that this node gets for something that takes oarsman up to SECONDS.
# The kubelet polls and backs off where oarsman reacts to events. OARSMAN_TIME_SCALE is a whole factor for busy machines.
time_limit() {
	local seconds=$2
	[[ ${OARSMAN_NODE-} != kubelet ]] || seconds=$((seconds * 3 + 30))
	[[ -z $fact_is_broken || $seconds -lt 10 ]] || seconds=10
	printf -v "$1" %d $((seconds * ${OARSMAN_TIME_SCALE:-1}))
}

must() { "$@" || fail "not true: $*"; } # must COMMAND... : it succeeds now

# eventually SECONDS COMMAND... : repeats the command until it succeeds. The pauses grow, because each attempt costs CPU time.
eventually() {
	local eventually_end eventually_pause=100
	time_limit eventually_end "$1"
	eventually_end=$((SECONDS + eventually_end))
	shift
	while ((SECONDS < eventually_end)); do
		if "$@" >/dev/null 2>&1; then return 0; fi
		sleep "${eventually_pause}e-3"
		eventually_pause=$((eventually_pause < 600 ? eventually_pause * 2 : 1000))
	done
	"$@" >&2 || fail "never came true (the output of the last attempt is above): $*"
}

mismatch() {
	printf '%s\n' "$*" >&2
	return 1
}

# ---------------------------------------------------------------- any command

prints() { # prints PATTERN COMMAND... : it succeeds, and its output matches
	local check_output
	check_output=$("${@:2}") || mismatch "exit code $?: ${*:2}" || return
	# shellcheck disable=SC2053 # a pattern
	[[ $check_output == $1 ]] || mismatch "${*:2} printed \"$check_output\", which does not match \"$1\""
}

prints_nothing() { prints '' "$@"; } # prints_nothing COMMAND...

prints_no() { # prints_no PATTERN COMMAND... : it succeeds, and no part of its output matches
	local check_output
	check_output=$("${@:2}") || mismatch "exit code $?: ${*:2}" || return
	# shellcheck disable=SC2053 # a pattern
	[[ $check_output != *$1* ]] || mismatch "${*:2} printed \"$check_output\", which contains \"$1\""
}

exits_with() { # exits_with CODE[|CODE...] COMMAND... : for programs such as curl, whose exit code names the failure
	local check_code=0
	"${@:2}" >&2 || check_code=$?
	[[ "|$1|" == *"|$check_code|"* ]] || mismatch "exit code $check_code instead of $1: ${*:2}"
}

fails_with() { # fails_with PATTERN COMMAND... : it fails, and a part of its output or its errors matches
	local check_output
	! check_output=$("${@:2}" 2>&1) || mismatch "it succeeded: ${*:2}" || return
	# shellcheck disable=SC2053 # a pattern
	[[ $check_output == *$1* ]] || mismatch "${*:2} failed with \"$check_output\", which does not contain \"$1\""
}

# exec_exits_with CODE ARGUMENT... : the command of "kubectl exec ARGUMENT..." ran and failed. kubectl exits with 1 for its own
# failures, too, so only its message shows whose exit code it is.
exec_exits_with() {
	local check_output check_code=0
	check_output=$(k exec "${@:2}" 2>&1) || check_code=$?
	[[ $check_code -eq $1 && $check_output == *"command terminated with exit code $1" ]] ||
		mismatch "exit code $check_code of kubectl exec ${*:2}: $check_output"
}

# ---------------------------------------------------------------- objects

field() { k get "$1" "$2" -o "jsonpath=$3"; } # field KIND NAME JSONPATH

is() { # is KIND NAME JSONPATH WANTED
	local check_value
	check_value=$(field "$1" "$2" "$3") || return
	[[ $check_value == "$4" ]] || mismatch "$1 $2 $3 is \"$check_value\", not \"$4\""
}

is_not() { # is_not KIND NAME JSONPATH UNWANTED : the field has a value, and it is another one
	local check_value
	check_value=$(field "$1" "$2" "$3") || return
	[[ -n $check_value && $check_value != "$4" ]] || mismatch "$1 $2 $3 is \"$check_value\""
}

must_be() { is "$@" || fail "$1 $2 $3 is not \"$4\""; } # must_be KIND NAME JSONPATH WANTED

# gone KIND [NAME... | OPTION...] : the API server answers NotFound for each name, or returns an empty list
gone() { prints_nothing k get "$@" --ignore-not-found -o name; }

event_of() { # event_of OBJECT REASON : the messages of such events
	k get events --field-selector "involvedObject.name=$1,reason=$2" -o jsonpath='{.items[*].message}'
}

has_event() { # has_event OBJECT REASON PART-OF-MESSAGE
	local check_messages
	check_messages=$(event_of "$1" "$2") || return
	[[ -n $check_messages && $check_messages == *"$3"* ]] || mismatch "the $2 events of $1 are \"$check_messages\", without \"$3\""
}

has_no_event() { gone events --field-selector "involvedObject.name=$1,reason=$2"; } # has_no_event OBJECT REASON

is_over() { prints '@(Succeeded|Failed)' field pod "$1" '{.status.phase}'; } # is_over POD

says() { # says POD WANTED : waits until the pod has ended, and checks its log
	local check_log
	eventually 60 is_over "$1"
	check_log=$(k logs "$1") || fail "the log of $1 cannot be read"
	[[ $check_log == "$2" ]] || fail "unexpected log of $1: $check_log"
}

waits() { eventually 20 waits_with "$@"; } # waits POD REASON MESSAGE-PATTERN : the state of its first container

# The reasons alternate, so one request reads both reason and message.
waits_with() {
	prints "$2 $3" field pod "$1" '{.status.containerStatuses[0].state.waiting.reason} {.status.containerStatuses[0].state.waiting.message}'
}
