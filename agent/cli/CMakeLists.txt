# SPDX-License-Identifier: Apache-2.0
add_subdirectory(virtual_node)

pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
oarsman_component(agent_join_parsers
  SOURCES join/token.c join/target.c join/settings.c join/former_options.c join/registries.c
    join/replace_plan.c join/shell_text.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  LINK base base_yaml agent_pki
  LINK_PRIVATE agent_config rt_image_names PkgConfig::ZLIB)
oarsman_program(oarsman
  SOURCES main.c kubelet_version.c command.c image.c node_images.c agent_socket.c pods.c streams.c wasm.c cri.c diagnose.c causes.c firewall.c ruleset.c reset.c terminal.c
    play/play.c play/controllers.c play/claims.c play/machine.c play/report.c play/services.c
    join/join.c join/input.c join/requests.c join/kubeadm.c join/k0s.c join/k3s.c join/preflight.c join/files.c
    join/advice.c join/former_files.c join/former_service.c join/network.c join/probe.c join/renewal.c join/service.c join/verify.c
    join/replace.c join/replace_containers.c join/replace_network.c
    deleted_pods.c diagnose_connection.c agent_service.c manual.c names.c placeholder.c service_flags.c status.c virtual_node.c
  LINK agent_join_parsers agent_daemon agent_config agent_credentials agent_cri agent_csi agent_instance agent_machine agent_runtime agent_node agent_policy agent_routes agent_pinning agent_pki agent_pod_io agent_translate agent_runner agent_refs agent_sources agent_logs agent_server agent_streams rt_cgroup rt_image rt_network rt_wasm_cache agent_leftovers agent_virtual_node base_state_file)
target_link_libraries(oarsman PRIVATE agent_prober)
target_include_directories(oarsman PRIVATE play)
add_dependencies(oarsman oarsman-dns)
