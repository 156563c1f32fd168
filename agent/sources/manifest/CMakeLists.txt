# SPDX-License-Identifier: Apache-2.0
oarsman_component(agent_manifest
  SOURCES container_validate.c create.c data_validate.c faults.c formats.c manifest.c metadata_validate.c pod_defaults.c
    pod_validate.c resource_validate.c scheduling_validate.c security_validate.c service_validate.c strict.c validate.c
    volume_validate.c workload.c workload_validate.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base_io k8s_types
  LINK_PRIVATE base_yaml)
