# SPDX-License-Identifier: Apache-2.0
oarsman_program(bench_start SOURCES bench_start.c forks.c life.c LINK rt_wasm_backend rt_cgroup base_io)
target_include_directories(bench_start PRIVATE ${PROJECT_SOURCE_DIR}/runtimes/wasm/backend)
