/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz.h - the interface of a fuzzer. */
#pragma once

#include <assert.h> /* Fuzzers state their invariants with assert(), which no build turns off. */
#include <stddef.h>
#include <stdint.h>

/* libFuzzer or replay.c calls this function once for each input. It returns 0. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);
