# SPDX-License-Identifier: Apache-2.0
foreach(part budget client_match explain gate plan selector)
  oarsman_unit_test(test_policy_${part} LINK policy_driver)
endforeach()
