# SPDX-License-Identifier: Apache-2.0
# agent/storage/csi without node_info.c. The files of this directory replace the disk, gRPC and the API client.
set(csi ${PROJECT_SOURCE_DIR}/agent/storage/csi)
oarsman_sim(sim_csi_random "base_sim;base_protobuf;k8s_types;rt_images_digest")
target_sources(sim_csi_random PRIVATE cluster.c disk.c driver.c
  ${csi}/csi_messages.c ${csi}/drivers.c ${csi}/expand.c ${csi}/operation.c ${csi}/plan.c
  ${csi}/targets.c ${csi}/tokens.c ${csi}/vol_data.c ${csi}/volumes.c
  ${PROJECT_SOURCE_DIR}/base/src/fiber_child.c ${PROJECT_SOURCE_DIR}/base/state_file/state_file.c
  ${PROJECT_SOURCE_DIR}/k8s-api/client/backoff.c ${PROJECT_SOURCE_DIR}/k8s-api/client/patch.c)
target_include_directories(sim_csi_random PRIVATE ${csi} $<TARGET_PROPERTY:agent_csi,INCLUDE_DIRECTORIES>)
# The sanitizers call mkdir() before main(), and the linker's --wrap would redirect that too.
target_compile_definitions(sim_csi_random PRIVATE mkdir=sim_mkdir)
target_link_options(sim_csi_random PRIVATE
  -Wl,--wrap=rmdir,--wrap=unlink,--wrap=remove,--wrap=symlink,--wrap=rename)
