# SPDX-License-Identifier: Apache-2.0
oarsman_component(network_routes
  SOURCES announce.c claim.c claimant.c encryption.c encryptor.c fallback.c peer.c plan.c pod_ranges.c routes.c sample.c senders.c tester.c verdict.c view.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK k8s_client
  LINK_PRIVATE agent_events base_io network)
