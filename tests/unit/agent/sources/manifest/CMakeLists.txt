# SPDX-License-Identifier: Apache-2.0
foreach(stem job manifest pod_defaults pod_validate)
  oarsman_unit_test(test_sources_${stem} LINK agent_sources)
endforeach()
oarsman_unit_test(test_sources_examples LINK agent_sources agent_decide base_yaml)
