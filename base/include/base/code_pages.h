/* SPDX-License-Identifier: Apache-2.0 */
/* code_pages.h - keeps the code that a process uses in memory, and no other code. */
#pragma once

#include <stdbool.h>

/* Locks the read-only pages of the program and its libraries as they are faulted in. With reset, it first unmaps those
 * that are resident, such as the pages that only the dynamic loader has read. Returns 0 or -errno. */
int code_pages_lock(bool reset);
