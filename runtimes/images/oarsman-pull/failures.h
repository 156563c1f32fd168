/* SPDX-License-Identifier: Apache-2.0 */
/* failures.h - records how each source has failed for a path, and sums that up in one error. */
#pragma once

struct err;
struct registry;

/* The source is a host's name or a directory. A later failure of the same source and path replaces this one. */
void failures_record(struct registry *r, const char *path, const char *source, const struct err *err);
void failures_clear(struct registry *r);
/* Explains why no host is left for the path. Returns the error's code. */
int failures_describe(const struct registry *r, const char *path, struct err *err);
