# SPDX-License-Identifier: Apache-2.0
foreach(stem description glob listen manifest route)
  oarsman_unit_test(test_spin_${stem} LINK rt_wasm_spin)
endforeach()
