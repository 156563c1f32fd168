/* SPDX-License-Identifier: Apache-2.0 */
/* strv_view.h - passes a list of the configuration to the runtime without copying it. */
#pragma once

#include "base/str.h"
#include "rt/runtime.h"

static inline struct rt_strings strings_of(char **v)
{
    return (struct rt_strings){ .items = (const char *const *)v, .len = strv_len(v) };
}
