# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl)
pkg_check_modules(NETTLE REQUIRED IMPORTED_TARGET nettle)
pkg_check_modules(HOGWEED REQUIRED IMPORTED_TARGET hogweed)

oarsman_component(rt_network
  SOURCES network.c
          bridge/allocator.c bridge/bridge.c bridge/elements.c bridge/firewall.c bridge/flows.c
          bridge/forward_rules.c bridge/host.c bridge/lookup.c bridge/monitor.c
          bridge/link.c bridge/masquerade.c bridge/mtu.c bridge/pod.c bridge/range.c bridge/refusal.c bridge/rules.c bridge/settings.c bridge/unlink.c
          cni/cni.c cni/collect.c cni/format.c cni/host.c cni/host_local.c cni/netns.c cni/records.c cni/release.c
          cni/status.c cni/watch.c
          kernel/conntrack.c kernel/links.c kernel/netlink.c kernel/netlink_route.c kernel/netlink_route_monitor.c kernel/nfnetlink.c
          kernel/nft.c kernel/nft_transaction.c kernel/nft_watch.c kernel/util_chains.c
          kernel/metrics.c kernel/netlink_policy_route.c kernel/netlink_tc.c kernel/xtables.c
          placeholder/mode.c placeholder/pool.c placeholder/server.c
          placeholder/socket.c
          policy/commit.c policy/counter.c policy/drop_log.c policy/drop_parse.c policy/match.c policy/namespace.c
          policy/policy.c policy/queue.c policy/ranges.c policy/rules.c policy/steps.c policy/table.c
          routes/overlay.c routes/probe.c routes/routes.c routes/tunnel_rules.c routes/tunnel_table.c routes/wireguard.c
          routes/wireguard_key.c routes/wireguard_netlink.c
          services/dns_redirect.c services/elements.c services/host_addresses.c services/rules.c services/services.c services/table.c
          transit/link.c transit/transit.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_operation base base_io base_json
  LINK_PRIVATE PkgConfig::MNL PkgConfig::HOGWEED PkgConfig::NETTLE base_state_file)
