# SPDX-License-Identifier: Apache-2.0
# The program that links this chooses the loop and the clock: base_io, or the simulator's.
oarsman_component(agent_worker
  SOURCES backend.c boost.c checkpoint.c confirmation.c events.c network_policy.c observe.c paths.c pinning.c qos_cgroups.c status.c task.c
          overcommit.c sleep.c termination_message.c traffic.c wake_budget.c worker.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK base agent_pod
  LINK_PRIVATE agent_record agent_translate)
