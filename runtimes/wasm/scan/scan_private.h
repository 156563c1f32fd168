/* SPDX-License-Identifier: Apache-2.0 */
/* scan_private.h - what the parts of the scanner share. */
#pragma once

#include <stdbool.h>

#include "wasm/scan.h"

/* ---- offered.c: what this node offers to modules, as tables ---- */

#define WASI_VERSIONS "0.2.0 to 0.2.12 or 0.3"

bool offered_import(bool component, const struct wasm_name *import);
/* Returns true if a component may import the interface, but each call of it traps. */
bool offered_as_stub(const char *name);
/* Returns 0 if the host cannot call this export for that kind. Otherwise, the higher rank is preferred. */
size_t offered_entry_rank(enum wasm_kind kind, const char *export);
/* Is it such an export, but of a draft of WASI? */
bool offered_entry_draft(const char *export);
/* Is name one of the offered interfaces, in any version? */
bool offered_otherwise(const char *name);
