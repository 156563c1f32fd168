/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pattern.h - route patterns such as "/users/:id/files/...". Pure.
 *
 * Slashes and dots divide a pattern. ":name" matches up to the next slash, or up to the next dot if a dot follows it.
 * A final "*" or "/..." matches the rest. Leading and trailing slashes count neither in patterns nor in paths.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct route_span {
    const char *at;
    size_t len;
};

/* The wildcard has an empty name. */
typedef void (*route_capture_fn)(void *user, struct route_span name, struct route_span value);

/* Returns why the pattern is invalid, or NULL. */
const char *route_pattern_defect(const char *pattern);
/* capture may be NULL. It is called while matching, even if the match fails later. */
bool route_pattern_matches(const char *pattern, struct route_span path, route_capture_fn capture, void *user);
/* Returns true if pattern takes precedence over other, for a path that matches both. */
bool route_pattern_precedes(const char *pattern, const char *other);
