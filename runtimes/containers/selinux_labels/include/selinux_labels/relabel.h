/* SPDX-License-Identifier: Apache-2.0 */
/*
 * relabel.h - changes the SELinux labels of files. Blocking.
 *
 * The functions do nothing if the label is NULL, or if the file system is read-only or does not store labels. The
 * latter includes every mount with the option "context".
 */
#pragma once

struct err;

int selinux_relabel_file(const char *path, const char *label, struct err *err);
/* Below path, it follows no link and enters no mount. A directory gets its label before it is listed, so files that are
 * created during the walk inherit the new type. */
int selinux_relabel_tree(const char *path, const char *label, struct err *err);
