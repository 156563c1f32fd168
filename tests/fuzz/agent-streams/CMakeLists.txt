# SPDX-License-Identifier: Apache-2.0
oarsman_fuzzer(fuzz_spdy INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/streams LINK agent_streams
  TARGETS base/spdy/spdy.c)
oarsman_fuzzer(fuzz_websocket INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/streams LINK agent_streams
  TARGETS base/websocket/websocket.c)
oarsman_fuzzer(fuzz_stream_protocol INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/streams LINK agent_streams
  TARGETS agent/server/streams/streams.c)
oarsman_fuzzer(fuzz_terminal_size INCLUDE ${PROJECT_SOURCE_DIR}/agent/server/streams LINK agent_streams
  TARGETS agent/server/streams/remote_command.c)
oarsman_fuzzer(fuzz_attach_packets LINK agent_streams rt_operation base_json
  TARGETS agent/server/streams/remote_command.c)
