# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_dbus LINK agent_logind TARGETS agent/machine/logind/dbus.c)
