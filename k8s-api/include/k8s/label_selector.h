/* SPDX-License-Identifier: Apache-2.0 */
/* label_selector.h - evaluates label selectors. */
#pragma once

#include "k8s/meta.h"

/* An empty selector matches everything. NULL, or one with an unknown operator, matches nothing. */
bool k8s_label_selector_matches(const struct k8s_label_selector *selector, const struct json_map *labels);
