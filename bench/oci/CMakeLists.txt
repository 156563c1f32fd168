# SPDX-License-Identifier: Apache-2.0
oarsman_program(bench_oci SOURCES bench_oci.c LINK oci_world)
