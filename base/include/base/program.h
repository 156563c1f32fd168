/* SPDX-License-Identifier: Apache-2.0 */
/*
 * program.h - finds executable files, and prepares a program at its start. Blocking.
 *
 * -ENOENT means that a program is not installed, and -EACCES that its file is not executable. After a transient error
 * both are unknown.
 */
#pragma once

struct err;

/* Returns PATH, or the system's directories if PATH is not set. */
const char *program_search_path(void);

/* Appends the sbin directories that PATH lacks, as it does under cron or after a plain "su". Call it before any thread
 * starts. */
void program_add_sbin_to_path(void);

/* Opens /dev/null for each closed standard stream. A later descriptor would take its number, and libuv aborts when it
 * closes such a one. Writes to the replacement still fail. Call it first in main(). */
void program_reserve_standard_streams(void);

/* Searches dirs, which ends with NULL. The caller frees *ret_path. */
int program_find_in(const char *const *dirs, const char *name, char **ret_path, struct err *err)
    __attribute__((warn_unused_result));

/* Searches the absolute directories of PATH, and then more_dirs, which may be NULL. A name with a slash is only
 * checked. The caller frees *ret_path. */
int program_find(const char *name, const char *const *more_dirs, char **ret_path, struct err *err)
    __attribute__((warn_unused_result));
