# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_selinux_label LINK rt_selinux)
oarsman_unit_test(test_selinux_relabel LINK rt_selinux)
oarsman_unit_test(test_selinux_pod LINK agent_pod_fixture agent_translate)
