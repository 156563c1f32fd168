# SPDX-License-Identifier: Apache-2.0
# A stand-in kubelet in a temporary directory. The behaviour test csi-takeover has the real one.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME test_beside_kubelet
  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/test_beside_kubelet.py $<TARGET_FILE:oarsman>)
set_tests_properties(test_beside_kubelet PROPERTIES LABELS integration TIMEOUT 120)
