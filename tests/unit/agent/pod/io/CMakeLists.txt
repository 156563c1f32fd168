# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/agent/pod/io)
oarsman_unit_test(test_log_files SOURCES ${private}/files.c ${private}/links.c LINK base_io z agent_logs agent_pod INCLUDE ${private}/include)
oarsman_unit_test(test_file_port SOURCES ${private}/files.c ${private}/links.c LINK base_io z agent_logs agent_pod INCLUDE ${private}/include)
oarsman_unit_test(test_record_store LINK agent_io base_io operations INCLUDE ${private}/include)
oarsman_unit_test(test_pod_sockets LINK agent_io base_io)
oarsman_unit_test(test_log_grace LINK agent_io agent_logs base_io INCLUDE ${private}/include)
