/* SPDX-License-Identifier: Apache-2.0 */
/* filter.h - the seccomp filter of a profile. */
#pragma once

#include "base/confine.h"

/* The caller must have set no_new_privs. */
int confine_load_filter(const struct confine_profile *profile, struct err *err);
