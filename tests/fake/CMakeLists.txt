# SPDX-License-Identifier: Apache-2.0
# Whoever links it chooses the loop and the clock: base_io, or a simulator's.
oarsman_component(rt_fake
  SOURCES fake.c fake_script.c fake_op.c fake_event.c fake_image.c fake_sandbox.c fake_container.c fake_life.c fake_exec.c
          fake_sleep.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}/include
  LINK rt_contract base)
