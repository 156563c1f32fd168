/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_marks.h - the files that name the namespaces in which a snapshot is out of date.
 *
 * A mark is an empty file beside the snapshot. It needs no block, so it can be created on a full disk.
 */
#pragma once

#include <stdbool.h>

#include "base/err.h"

#define SNAPSHOT_MARK_ALL "_all" /* No namespace can have this name. */

/* These three block. path is the snapshot's. */
int snapshot_marks_add(const char *path, const char *namespace_, struct err *err); /* The caller syncs the directory. */
int snapshot_marks_list(const char *path, char ***namespaces, struct err *err);    /* It appends to the list. */
int snapshot_marks_clear(const char *path, struct err *err);

bool snapshot_marks_cover(char *const *marks, const char *namespace_); /* marks may be NULL. Pure. */
