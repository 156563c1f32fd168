/* SPDX-License-Identifier: Apache-2.0 */
/* labels.h - which labels a node may set on itself. Pure. */
#pragma once

#include <stdbool.h>

/* Returns true if the admission plugin NodeRestriction refuses a label with this key. */
bool config_label_is_restricted(const char *key);
