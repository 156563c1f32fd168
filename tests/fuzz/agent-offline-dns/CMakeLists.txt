# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_dns LINK dns_resolve
  TARGETS agent/network/offline_dns/responder/message.c agent/network/offline_dns/responder/resolve.c agent/network/offline_dns/responder/zone.c)
