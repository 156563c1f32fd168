# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_dns LINK dns_resolve)
