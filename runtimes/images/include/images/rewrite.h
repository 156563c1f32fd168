/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rewrite.h - changes a repository's name for a mirror, as the "rewrite" rules of k3s and RKE2 do. Pure.
 *
 * Those rules have the syntax of Go's regexp package. The part that POSIX shares is supported, and also \d and \w.
 */
#pragma once

struct err;

/* Returns -EINVAL, with the reason, for a pattern that is invalid or not supported. */
int rt_image_rewrite_check(const char *pattern, struct err *err);
/* Replaces each match. The replacement names groups as $1 or ${1}. Returns NULL if the name does not change, or if the
 * result is no possible repository. The caller frees it. */
char *rt_image_rewrite(const char *pattern, const char *replacement, const char *repository);
