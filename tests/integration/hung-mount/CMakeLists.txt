# SPDX-License-Identifier: Apache-2.0
# A FUSE file system of the test's own, in a mount namespace of its own. Root.
oarsman_unit_test(test_hung_mount LINK agent_volume_manager agent_volume base_io
  INCLUDE ${PROJECT_SOURCE_DIR}/agent/storage/volume ${PROJECT_SOURCE_DIR}/agent/storage/volume_manager)
target_compile_definitions(test_hung_mount PRIVATE HANGING_FS="${PROJECT_SOURCE_DIR}/tests/support/hanging-fs")
set_tests_properties(test_hung_mount PROPERTIES LABELS integration TIMEOUT 120 SKIP_RETURN_CODE 77)
