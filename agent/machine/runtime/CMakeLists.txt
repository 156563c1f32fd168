# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_runtime
  SOURCES backends.c end_sandbox.c images.c nri_settings.c programs.c stack.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io agent_config rt_contract
  LINK_PRIVATE agent_cgroups agent_instance base_state_file rt_cri rt_images network rt_oci rt_router rt_sandbox
               rt_selinux_labels rt_wasm_backend)
