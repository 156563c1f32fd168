/* SPDX-License-Identifier: Apache-2.0 */
/* root.h - the root directory of a profile. */
#pragma once

#include "base/confine.h"

int confine_enter_root(const struct confine_profile *profile, struct err *err);
