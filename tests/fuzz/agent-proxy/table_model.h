/* SPDX-License-Identifier: Apache-2.0 */
/* table_model.h - a model of the kernel's table of Services. It aborts at a change that would be refused. */
#pragma once

#include "services/kernel/table.h"

struct table_model {
    struct map objects;  /* the name of a set or chain → the names that its rules refer to, each between spaces */
    struct map elements; /* "SET KEY" → the value, or the chain of the verdict */
};

void table_model_apply(struct table_model *m, const struct service_change *change);
bool table_model_has_same_elements(const struct table_model *a, const struct table_model *b);
void table_model_done(struct table_model *m);
