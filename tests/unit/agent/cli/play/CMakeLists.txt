# SPDX-License-Identifier: Apache-2.0
set(play ${PROJECT_SOURCE_DIR}/agent/cli/play)
set(surroundings ${play}/../terminal.c INCLUDE ${play} ${play}/.. LINK agent_pod_io agent_runner agent_refs agent_logs agent_sources rt_network)
oarsman_unit_test(test_play_machine SOURCES ${play}/machine.c ${surroundings})
oarsman_unit_test(test_play_report SOURCES ${play}/report.c ${surroundings})
oarsman_unit_test(test_play_controllers SOURCES ${play}/controllers.c ${play}/claims.c ${play}/services.c ${surroundings})
