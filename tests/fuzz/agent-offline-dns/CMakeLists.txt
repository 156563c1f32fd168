# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_dns LINK network_dns_responder
  TARGETS network/dns/responder/message.c network/dns/responder/resolve.c network/dns/responder/zone.c)
