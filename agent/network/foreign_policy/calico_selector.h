/* SPDX-License-Identifier: Apache-2.0 */
/* calico_selector.h - evaluates a selector in Calico's expression language. Pure. */
#pragma once

#include "labels.h"

/* Returns false only if the selector certainly does not match. NULL and "" match everything. */
bool calico_selector_may_match(const char *selector, const struct foreign_pod *pod, foreign_label_fn label_of);
