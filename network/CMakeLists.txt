# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET libmnl)
pkg_check_modules(NETTLE REQUIRED IMPORTED_TARGET nettle)
pkg_check_modules(HOGWEED REQUIRED IMPORTED_TARGET hogweed)

# What programs the kernel. It sees no Kubernetes type, so that the runtimes can link it.
oarsman_component(network
  SOURCES pods/network.c
          pods/bridge/allocator.c pods/bridge/bridge.c pods/bridge/elements.c pods/bridge/firewall.c
          pods/bridge/flows.c pods/bridge/forward_rules.c pods/bridge/host.c pods/bridge/link.c pods/bridge/lookup.c
          pods/bridge/masquerade.c pods/bridge/monitor.c pods/bridge/mtu.c pods/bridge/pod.c pods/bridge/range.c
          pods/bridge/refusal.c pods/bridge/rules.c pods/bridge/settings.c pods/bridge/unlink.c
          pods/cni/chain.c pods/cni/cni.c pods/cni/collect.c pods/cni/format.c pods/cni/host.c pods/cni/host_local.c
          pods/cni/netns.c pods/cni/records.c pods/cni/release.c pods/cni/status.c pods/cni/watch.c
          kernel/conntrack.c kernel/links.c kernel/metrics.c kernel/netlink.c kernel/netlink_policy_route.c
          kernel/netlink_route.c kernel/netlink_route_monitor.c kernel/netlink_tc.c kernel/nfnetlink.c kernel/nft.c
          kernel/nft_transaction.c kernel/nft_watch.c kernel/util_chains.c kernel/xtables.c
          pods/placeholder/mode.c pods/placeholder/pool.c pods/placeholder/server.c
          policy/kernel/commit.c policy/kernel/counter.c policy/kernel/drop_log.c policy/kernel/drop_parse.c
          policy/kernel/match.c policy/kernel/namespace.c policy/kernel/policy.c policy/kernel/queue.c
          policy/kernel/ranges.c policy/kernel/rules.c policy/kernel/steps.c policy/kernel/table.c
          routes/kernel/overlay.c routes/kernel/probe.c routes/kernel/routes.c routes/kernel/tunnel_rules.c
          routes/kernel/tunnel_table.c routes/kernel/wireguard.c routes/kernel/wireguard_key.c
          routes/kernel/wireguard_netlink.c
          services/kernel/dns_redirect.c services/kernel/elements.c services/kernel/host_addresses.c
          services/kernel/rules.c services/kernel/services.c services/kernel/table.c
          pods/transit/link.c pods/transit/transit.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_operation base base_io base_json
  LINK_PRIVATE PkgConfig::MNL PkgConfig::HOGWEED PkgConfig::NETTLE base_state_file)

# The planners, which turn the cluster's objects into requests to the target above.
foreach(directory foreign_policy dns policy routes services connection)
  add_subdirectory(${directory})
endforeach()
