# SPDX-License-Identifier: Apache-2.0
oarsman_unit_test(test_schedule LINK agent_probe agent_prober)
oarsman_unit_test(test_probes LINK agent_probe base_sim SOURCES probe_world.c)
oarsman_unit_test(test_early_checks LINK agent_probe base_sim SOURCES probe_world.c)
oarsman_unit_test(test_hooks LINK agent_probe base_sim)
