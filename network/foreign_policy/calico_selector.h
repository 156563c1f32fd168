/* SPDX-License-Identifier: Apache-2.0 */
/* calico_selector.h - evaluates a selector in Calico's expression language. Pure. */
#pragma once

#include "labels.h"

/* NULL and "" match everything. */
enum truth calico_selector_matches(const char *selector, const struct foreign_pod *pod, foreign_label_fn label_of);
