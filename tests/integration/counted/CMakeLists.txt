# SPDX-License-Identifier: Apache-2.0
# The test mounts a small ext4 file system in its own mount namespace. It needs root.
oarsman_unit_test(test_counted LINK base_io)
set_tests_properties(test_counted PROPERTIES LABELS integration TIMEOUT 60 SKIP_RETURN_CODE 77)
