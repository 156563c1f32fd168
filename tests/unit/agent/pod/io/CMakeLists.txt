# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/agent/pod/io)
oarsman_unit_test(test_log_files SOURCES ${private}/files.c ${private}/links.c LINK base_io z agent_logs agent_pod_headers INCLUDE ${private}/include)
oarsman_unit_test(test_file_port SOURCES ${private}/files.c ${private}/links.c LINK base_io z agent_logs agent_pod_headers INCLUDE ${private}/include)
oarsman_unit_test(test_record_store LINK agent_pod_io base_io operations INCLUDE ${private}/include)
oarsman_unit_test(test_pod_sockets LINK agent_pod_io base_io)
oarsman_unit_test(test_log_grace LINK agent_pod_io agent_logs base_io INCLUDE ${private}/include)
