# SPDX-License-Identifier: Apache-2.0
# The contract's headers and the few lines behind them: every backend, and whoever calls one, links this.
oarsman_component(rt_contract
  SOURCES contract.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/runtimes/include
  LINK base base_json)

oarsman_component(rt_operation
  SOURCES masked_paths.c object.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract base_json base_io
  LINK_PRIVATE base_state_file)
