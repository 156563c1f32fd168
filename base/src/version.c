/* SPDX-License-Identifier: Apache-2.0 */
/*
 * version.c - provides the version for test programs, which a new commit should not relink.
 * The agent overrides both definitions with the file that cmake/version generates.
 */
#include "base/version.h"

__attribute__((weak)) const char build_version[] = OARSMAN_VERSION;
__attribute__((weak)) const char build_version_metadata[] = "oarsman." OARSMAN_VERSION;
