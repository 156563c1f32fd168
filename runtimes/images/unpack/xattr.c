/* SPDX-License-Identifier: Apache-2.0 */
#include "xattr.h"

#include <errno.h>
#include <linux/capability.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/str.h"

/* An ACL is a 32-bit version, and entries with a 16-bit tag, 16-bit permissions and a 32-bit ID, in little endian. */
enum { ACL_VERSION = 2, ACL_HEADER_BYTES = 4, ACL_ENTRY_BYTES = 8, ACL_PERMISSIONS_AT = 2, ACL_ID_AT = 4 };
enum { ACL_MINIMAL_BYTES = ACL_HEADER_BYTES + 3 * ACL_ENTRY_BYTES };

static uint32_t read_le16(const uint8_t *p)
{
    return (uint32_t)(p[0] | p[1] << 8);
}

static uint32_t read_le32(const uint8_t *p)
{
    return read_le16(p) | read_le16(p + 2) << 16;
}

/* The tags must ascend. Only named users and groups may repeat, and they need a mask. */
static bool acl_is_valid(const struct xattr *x)
{
    const uint32_t required = ACL_USER_OBJ | ACL_GROUP_OBJ | ACL_OTHER, named = ACL_USER | ACL_GROUP;
    uint32_t seen = 0, last = 0;
    if (x->len < ACL_HEADER_BYTES || (x->len - ACL_HEADER_BYTES) % ACL_ENTRY_BYTES)
        return false;
    for (const uint8_t *e = x->value + ACL_HEADER_BYTES; e < x->value + x->len; e += ACL_ENTRY_BYTES) {
        uint32_t tag = read_le16(e);
        if (!tag || tag > ACL_OTHER || tag & (tag - 1) || tag < last || read_le16(e + ACL_PERMISSIONS_AT) > 7)
            return false;
        if (tag & named ? read_le32(e + ACL_ID_AT) == UINT32_MAX : tag == last)
            return false;
        seen |= tag;
        last = tag;
    }
    if (!seen)
        return true;
    if ((seen & required) != required)
        return false;
    return !(seen & named) || seen & ACL_MASK;
}

static int check_acl(const struct xattr *x, bool allowed, struct err *err)
{
    if (!x->len)
        return 0;
    if (x->len >= ACL_HEADER_BYTES && read_le32(x->value) != ACL_VERSION)
        return XATTR_SKIPPED;
    if (!acl_is_valid(x))
        return err_set(err, -EINVAL, "attribute %s is not a valid ACL", x->name);
    if (!allowed && x->len > ACL_HEADER_BYTES)
        return err_set(err, -EACCES, "attribute %s is only valid for a directory", x->name);
    return 0;
}

static int check_capability(const struct xattr *x, struct err *err)
{
    if (!x->len)
        return XATTR_SKIPPED;
    uint32_t revision = x->len >= 4 ? read_le32(x->value) & ~(uint32_t)VFS_CAP_FLAGS_EFFECTIVE : 0;
    if (revision == VFS_CAP_REVISION_2 && x->len == XATTR_CAPS_SZ_2)
        return 0;
    if (revision == VFS_CAP_REVISION_3 && x->len == XATTR_CAPS_SZ_3 && read_le32(x->value + x->len - 4) != UINT32_MAX)
        return 0;
    return err_set(err, -EINVAL, "attribute %s is not a valid set of capabilities", x->name);
}

int xattr_check(const struct xattr *x, bool on_directory, struct err *err)
{
    bool access = str_eq(x->name, XATTR_ACCESS_ACL), acl = access || str_eq(x->name, XATTR_DEFAULT_ACL);
    bool capability = str_eq(x->name, XATTR_CAPABILITY);
    if (!acl && !capability && !str_has_prefix(x->name, "user."))
        return XATTR_SKIPPED;
    if (x->len > LIMIT_IMAGE_XATTR_BYTES)
        return err_set(err, -E2BIG, "attribute %.100s is larger than %llu bytes", x->name, LIMIT_IMAGE_XATTR_BYTES);
    if (acl)
        return check_acl(x, access || on_directory, err);
    if (capability)
        return check_capability(x, err);
    if (str_eq(x->name, "user.") || strlen(x->name) > XATTR_NAME_MAX)
        return err_set(err, -EINVAL, "attribute %.100s has an empty name or one longer than 255 bytes", x->name);
    return 0;
}

bool xattr_is_removal(const struct xattr *x)
{
    if (str_eq(x->name, XATTR_ACCESS_ACL))
        return x->len <= ACL_MINIMAL_BYTES;
    return str_eq(x->name, XATTR_DEFAULT_ACL) && x->len <= ACL_HEADER_BYTES;
}

/* The owner is the first entry and the others are the last. The mask precedes them, or else the group does. */
static size_t permissions_offset(const struct xattr *acl, unsigned mode_shift)
{
    size_t entry = mode_shift == 6 ? ACL_HEADER_BYTES : acl->len - (size_t)(mode_shift / 3 + 1) * ACL_ENTRY_BYTES;
    return entry + ACL_PERMISSIONS_AT;
}

uint32_t xattr_acl_mode(const struct xattr *acl)
{
    uint32_t mode = 0;
    for (unsigned shift = 0; shift <= 6; shift += 3)
        mode |= (uint32_t)acl->value[permissions_offset(acl, shift)] << shift;
    return mode;
}

void xattr_copy_value(const struct xattr *x, uint32_t mode, uint8_t *out)
{
    memcpy(out, x->value, x->len);
    if (str_eq(x->name, XATTR_ACCESS_ACL))
        for (unsigned shift = 0; shift <= 6; shift += 3)
            out[permissions_offset(x, shift)] = mode >> shift & 7;
}
