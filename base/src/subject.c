/* SPDX-License-Identifier: Apache-2.0 */
#include "base/subject.h"

#include <string.h>

#include "base/str.h"

static _Thread_local volatile uint64_t current; /* A signal handler reads it. */

uint64_t subject_of(const char *name)
{
    return str_hash(name, strlen(name));
}

uint64_t subject_current(void)
{
    return current;
}

uint64_t subject_swap(uint64_t subject)
{
    const uint64_t previous = current;

    current = subject;
    return previous;
}
