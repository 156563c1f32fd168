# SPDX-License-Identifier: Apache-2.0
set(private ${PROJECT_SOURCE_DIR}/agent/server/streams)
foreach(stem link spdy terminal_size)
  oarsman_unit_test(test_${stem} INCLUDE ${private} LINK agent_streams)
endforeach()
oarsman_unit_test(test_stream_protocol LINK agent_streams)
foreach(stem remote_command port_forward)
  oarsman_unit_test(test_${stem} SOURCES client.c INCLUDE ${private} LINK agent_streams rt_operation)
endforeach()
