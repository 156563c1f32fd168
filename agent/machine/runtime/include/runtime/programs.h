/* SPDX-License-Identifier: Apache-2.0 */
/* programs.h - finds the helper programs, such as oarsman-run, in the directory of the running program. */
#pragma once

#include <stdbool.h>

struct config;
struct err;

/* The other functions need this to have succeeded. runtime_stack_open() and runtime_open_images() call it. */
int runtime_find_programs(struct err *err);
/* Returns the path of a helper program. The caller owns it. */
char *runtime_program(const char *name);
/* Returns true if WebAssembly handlers are configured and their programs are installed. */
bool runtime_supports_wasm(const struct config *config);
