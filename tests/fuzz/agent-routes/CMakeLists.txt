# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_routes SOURCES routes_driver.c LINK agent_routes rt_network INCLUDE ${PROJECT_SOURCE_DIR}/agent/network
  TARGETS agent/network/routes/peer.* agent/network/routes/plan.c)
