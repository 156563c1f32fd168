/* SPDX-License-Identifier: Apache-2.0 */
/*
 * xattr.h - the extended attributes that a layer may set, and their values. Pure.
 *
 * A container can use user.*, security.capability and POSIX ACLs. A layer must not set any other attribute, because
 * trusted.* controls overlayfs and security.* controls the host's security policy.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

#define XATTR_ACCESS_ACL  "system.posix_acl_access"
#define XATTR_DEFAULT_ACL "system.posix_acl_default"
#define XATTR_CAPABILITY  "security.capability"

struct xattr { /* Both pointers are borrowed. */
    const char *name;
    const uint8_t *value;
    size_t len;
};

enum { XATTR_SKIPPED = 1 };
/* Returns 0 if the attribute may be stored, XATTR_SKIPPED if it must be left out, or the error of setxattr(2). */
int xattr_check(const struct xattr *x, bool on_directory, struct err *err);

/* The following functions take attributes that xattr_check() has accepted. */

/* Returns whether setting x removes the attribute. That is so for an empty ACL, and one that only repeats the mode. */
bool xattr_is_removal(const struct xattr *x);
uint32_t xattr_acl_mode(const struct xattr *acl); /* It returns the permission bits that the ACL implies. */
/* Copies the value. An access ACL is adjusted to the mode, as chmod(2) does it. */
void xattr_copy_value(const struct xattr *x, uint32_t mode, uint8_t *out);
