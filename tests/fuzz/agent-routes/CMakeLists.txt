# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_routes SOURCES routes_driver.c LINK network_routes network INCLUDE ${PROJECT_SOURCE_DIR}/network
  TARGETS network/routes/peer.* network/routes/plan.c)
