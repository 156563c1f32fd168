/* SPDX-License-Identifier: Apache-2.0 */
/* version.h - identifies this build. The macro OARSMAN_VERSION has only the number of the release. */
#pragma once

/* This is "0.2.0" for a tagged release, and has a suffix such as "+20260102030405.g1a2b3c4d" for any other commit. */
extern const char build_version[];

/* This form can follow the "+" of a semantic version: "oarsman.0.2.0.20260102030405.g1a2b3c4d". */
extern const char build_version_metadata[];
