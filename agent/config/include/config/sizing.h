/* SPDX-License-Identifier: Apache-2.0 */
/* sizing.h - the defaults that depend on the machine's memory. Pure. */
#pragma once

#include <stdint.h>

struct config;

/* Lowers the memory budgets of pulls and of the WebAssembly compiler to what a node of this size can spare. Call it
 * before the settings are parsed, so that an explicit value wins. */
void config_size_defaults(struct config *c, int64_t memory_bytes);
