# SPDX-License-Identifier: Apache-2.0
oarsman_program(bench_pods SOURCES bench_pods.c LINK sim_story)
