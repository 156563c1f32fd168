/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_config.h - the engine's settings, the same for the compiler and the host.
 *
 * The engine refuses code that was compiled with other settings than its own, so both sides take them from here.
 * Settings of one side alone (optimisation, pools of memory) are not among them.
 */
#pragma once

#include <wasm.h>

#include "wasm/wasm.h"

/* config: borrowed, as wasm_config_new() has made it */
void engine_config_apply(wasm_config_t *config, enum wasm_kind kind);

/* The engine's full version and these settings of all kinds, as one short line: code that was compiled under another
 * line cannot be used. Static. */
const char *engine_config_key(void);
