/* SPDX-License-Identifier: Apache-2.0 */
/*
 * run_dir.h - a folder in which mounts and namespaces are pinned, seen alike in every mount namespace.
 */
#pragma once

#include <stdbool.h>

#include "base/err.h"

/* Puts path on a shared tmpfs, with a new tmpfs or a bind mount of itself if necessary. A mount made below it later is
 * then also seen in mount namespaces that exist already. Blocking. */
int rt_run_dir_prepare(const char *path, struct err *err);
/* Mounts a new tmpfs over a prepared directory if its file system has too few free inodes for a start. The directory
 * must hold no state yet. Blocking. */
int rt_run_dir_cover_if_full(const char *path, struct err *err);
/* The same as rt_run_dir_prepare() for a directory whose files stay where they are; nothing is done when mounts there
 * are shared already, as systemd has it (*ret_made is false then). Blocking. */
int rt_run_dir_share(const char *path, bool *ret_made, struct err *err);
/* Creates the directory, and returns 1 if mounts there are shared already, 0 if not, or an error. Blocking. */
int rt_run_dir_check_shared(const char *path, struct err *err);
/* Takes back what the above has made, unless something is mounted below. */
void rt_run_dir_unshare(const char *path);
/* Takes that mount away, with all below it; nothing there is fine, and a file system that was there before stays. For
 * tests and uninstalling. */
int rt_run_dir_remove(const char *path, struct err *err);
/* Bind-mounts program read-only below run_dir/bin, in a subdirectory for the handler unless that is NULL. Every program
 * whose process a pod can see must be executed from *ret_path, so that /proc/PID/exe is not writable. The caller owns
 * *ret_path. Blocking. */
int rt_run_dir_pin_program(const char *run_dir, const char *handler, const char *program, char **ret_path,
                           struct err *err);
/* Returns true if a failed rt_run_dir_pin_program() has left only the empty mount point, or if that is unknown. */
bool rt_run_dir_pin_is_lost(const char *run_dir, const char *handler, const char *program);
