# SPDX-License-Identifier: Apache-2.0
add_subdirectory(virtual_node)

pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
oarsman_component(commands_parsers
  SOURCES join/token.c join/target.c join/settings.c convert/former_options.c convert/registries.c
    convert/replace_plan.c convert/shell_text.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  LINK base base_yaml agent_pki
  LINK_PRIVATE agent_config rt_images_names PkgConfig::ZLIB)
oarsman_program(oarsman
  SOURCES agent_service.c agent_socket.c command.c cri.c deleted_pods.c image.c kubelet_version.c main.c manual.c
          names.c node_images.c placeholder.c pods.c reset.c service_flags.c status.c streams.c terminal.c
          virtual_node.c wasm.c convert/former_files.c convert/former_service.c convert/replace.c
          convert/replace_containers.c convert/replace_network.c diagnose/causes.c diagnose/diagnose.c
          diagnose/diagnose_connection.c diagnose/firewall.c diagnose/ruleset.c join/advice.c join/files.c join/input.c
          join/join.c join/k0s.c join/k3s.c join/kubeadm.c join/network.c join/preflight.c join/probe.c join/renewal.c
          join/requests.c join/service.c join/verify.c play/claims.c play/controllers.c play/machine.c play/play.c
          play/report.c play/services.c
  LINK agent_config agent_credentials agent_cri_server agent_csi agent_daemon agent_instance agent_io agent_kubelet_api
       agent_leftovers agent_logs agent_machine_info agent_manifest agent_node_status agent_pinning agent_pki
       agent_pod_wiring agent_prober_process agent_refs agent_runtime agent_streams agent_translate base_state_file
       commands_parsers commands_virtual_node network network_policy network_routes rt_cgroup rt_images rt_wasm_cache)
target_include_directories(oarsman PRIVATE play)
add_dependencies(oarsman oarsman-dns)
