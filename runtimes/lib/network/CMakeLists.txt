# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl)
pkg_check_modules(NETTLE REQUIRED IMPORTED_TARGET nettle)

oarsman_component(rt_network
  SOURCES bridge.c bridge_allocator.c bridge_elements.c bridge_firewall.c bridge_host.c bridge_link.c bridge_masquerade.c bridge_pod.c
          bridge_flows.c bridge_range.c bridge_rules.c bridge_settings.c bridge_unlink.c
          cni.c cni_collect.c cni_format.c cni_host.c cni_host_local.c cni_netns.c
          cni_records.c cni_release.c cni_status.c cni_watch.c conntrack.c netlink.c network.c nft.c routes.c
          nfnetlink.c nft_transaction.c nft_watch.c service_elements.c service_rules.c service_table.c services.c util_chains.c
          netlink_route.c netlink_route_monitor.c overlay.c dns_redirect.c
          policy.c policy_commit.c policy_namespace.c policy_queue.c policy_ranges.c policy_rules.c policy_steps.c
          policy_table.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_operation base base_io base_json
  LINK_PRIVATE PkgConfig::MNL PkgConfig::NETTLE base_state_file)
