# SPDX-License-Identifier: Apache-2.0
foreach(network bridge cni)
  foreach(test cycles waking)
    add_test(NAME cluster_waker_${test}_${network} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test})
    set_tests_properties(cluster_waker_${test}_${network} PROPERTIES LABELS cluster TIMEOUT 1200 SKIP_RETURN_CODE 77
      RESOURCE_LOCK zram ENVIRONMENT "OARSMAN=${CMAKE_BINARY_DIR}/bin/oarsman;OARSMAN_NETWORK=${network}")
  endforeach()
endforeach()
test_settings(cluster_waker_cycles_bridge cluster_waker_waking_bridge cluster_waker_waking_cni TIER release)
test_settings(cluster_waker_cycles_cni TIER weekly)
