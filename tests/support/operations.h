/* SPDX-License-Identifier: Apache-2.0 */
/*
 * operations.h - counts the steps of searches, so that a test can compare two sizes without measuring time.
 *
 * A program that links the target "operations" has these counted: each call of strcmp(), each lookup in a map, and each
 * step of an iteration over a map. A walk over all pods or all pending requests makes at least one for each element.
 */
#pragma once

#include <stddef.h>

size_t operations_take(void); /* Returns the count of all threads since the last call. */
