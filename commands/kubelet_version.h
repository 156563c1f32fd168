/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet_version.h - "kubelet --version". */
#pragma once

/* Prints the version, and returns the exit code. */
int kubelet_version_print(void);
