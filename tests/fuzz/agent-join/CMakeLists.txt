# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_join_token LINK agent_join_parsers)
