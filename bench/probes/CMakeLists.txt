# SPDX-License-Identifier: Apache-2.0
oarsman_program(bench_probes SOURCES bench_probes.c LINK agent_probe agent_prober agent_prober_process agent_environment k8s_types base_io)
