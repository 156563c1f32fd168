# SPDX-License-Identifier: Apache-2.0

oarsman_component(rt_oci
  SOURCES adjust.c apparmor.c bundle.c cdi.c discover.c handlers.c oci.c spec.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract rt_sandbox rt_container rt_cgroup network rt_bundle base_io
  LINK_PRIVATE rt_init rt_seccomp base_json base_yaml base_state_file)
