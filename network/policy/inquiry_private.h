/* SPDX-License-Identifier: Apache-2.0 */
/* inquiry_private.h - what policy.c gives to an inquiry. */
#pragma once

#include "policy/inquiry.h"
#include "sources.h"
#include "stand_in.h"

struct policy_inquiry_opts { /* All are borrowed. */
    const struct policy_plan *plan;
    const struct policy_stand_ins *stand_ins;
    struct policy_source *pods, *namespaces;
    bool knows_policies, has_policies;
    bool is_installed;          /* The kernel has all of the plan's table. */
    const char *kernel_trouble; /* why the kernel may not do what the plan says, or NULL */
};
struct policy_inquiry *policy_inquiry_new(const struct policy_inquiry_opts *opts);
