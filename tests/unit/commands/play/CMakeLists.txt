# SPDX-License-Identifier: Apache-2.0
set(play ${PROJECT_SOURCE_DIR}/commands/play)
set(surroundings ${play}/../terminal.c INCLUDE ${play} ${play}/.. LINK agent_io agent_pod_wiring agent_refs agent_logs agent_manifest network)
oarsman_unit_test(test_play_machine SOURCES ${play}/machine.c ${surroundings})
oarsman_unit_test(test_play_report SOURCES ${play}/report.c ${surroundings})
oarsman_unit_test(test_play_controllers SOURCES ${play}/controllers.c ${play}/claims.c ${play}/services.c ${surroundings})
