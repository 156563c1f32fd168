# SPDX-License-Identifier: Apache-2.0
foreach(part budget client_match cluster explain gate plan selector stand_in)
  oarsman_unit_test(test_policy_${part} LINK policy_driver)
endforeach()
