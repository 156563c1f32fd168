# SPDX-License-Identifier: Apache-2.0
# agent_devices_plan is pure: it links no loop, clock, log or file access.
oarsman_component(agent_devices_plan SOURCES messages.c plan.c LINK base base_json base_protobuf agent_pod)
oarsman_component(agent_devices
  SOURCES allocate.c checkpoint.c container.c devices.c dra_driver.c endpoint.c pod_resources.c prepare.c sockets.c
          topology.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base agent_plugins agent_pod k8s_client k8s_types
  LINK_PRIVATE agent_devices_plan agent_pinning base_grpc base_http base_state_file)
