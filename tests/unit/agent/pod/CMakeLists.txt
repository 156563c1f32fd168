# SPDX-License-Identifier: Apache-2.0
# The decisions are linked with nothing that could do I/O: were there any in them, these would not link.
oarsman_component(agent_pod_fixture
  SOURCES fixture.c
  PUBLIC_INCLUDE ${CMAKE_CURRENT_SOURCE_DIR}
  LINK agent_decide fact)
foreach(stem address_wait addresses admission backoff boost confirmation containers halt head_start health interruptions ledger memory oom overcommit plan prefetch pull_progress qos_groups quarantine reasons resources shutdown sleep status status_news status_sync storage timeline traffic unsupported update users wake_budget)
  oarsman_unit_test(test_pod_${stem} LINK agent_pod_fixture)
endforeach()
oarsman_unit_test(test_record_codec LINK agent_pod_fixture agent_record)
pkg_check_modules(YAJL REQUIRED IMPORTED_TARGET yajl)
oarsman_unit_test(test_released_records LINK agent_record base_io PkgConfig::YAJL)
oarsman_unit_test(test_pod_translate LINK agent_pod_fixture agent_translate)
oarsman_unit_test(test_pod_dns LINK agent_pod_fixture agent_translate)
oarsman_unit_test(test_pod_virtual_node LINK agent_pod_fixture)
oarsman_unit_test(test_sandbox_input LINK agent_pod_fixture agent_translate)
oarsman_unit_test(test_rlimit_policy LINK agent_translate base_json)
