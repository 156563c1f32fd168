# SPDX-License-Identifier: Apache-2.0
foreach(stem job manifest pod_defaults pod_validate)
  oarsman_unit_test(test_sources_${stem} LINK agent_manifest)
endforeach()
oarsman_unit_test(test_sources_examples LINK agent_manifest agent_decide base_yaml)
