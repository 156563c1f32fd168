# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_selinux_label LINK rt_selinux_labels)
oarsman_unit_test(test_selinux_relabel LINK rt_selinux_labels)
target_link_options(test_selinux_relabel PRIVATE -Wl,--wrap=statx)
oarsman_unit_test(test_selinux_pod LINK agent_pod_fixture agent_translate)
