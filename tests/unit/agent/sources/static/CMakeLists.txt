# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_static_pod LINK agent_static agent_manifest)
oarsman_unit_test(test_static_pods LINK agent_static agent_manifest)
