/* SPDX-License-Identifier: Apache-2.0 */
#include "entry.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/err.h"
#include "base/str.h"

int entry_clean_path(const char *path, char ret[LIMIT_PATH_BYTES], struct err *err)
{
    size_t len = 0;
    unsigned depth = 0;
    for (const char *s = path; *s;) {
        size_t part = strcspn(s, "/");
        if (part == 2 && memcmp(s, "..", 2) == 0) {
            if (depth == 0)
                return err_set(err, -EINVAL, "'%.200s': the path escapes the layer", path);
            depth--;
            const char *slash = memrchr(ret, '/', len);
            len = slash ? (size_t)(slash - ret) : 0;
            s += part + strspn(s + part, "/");
            continue;
        }
        if (part > NAME_MAX)
            return err_set(err, -ENAMETOOLONG, "'%.200s': a name is longer than 255 bytes", path);
        if (part && !(part == 1 && *s == '.')) {
            depth++;
            if (depth > LIMIT_IMAGE_PATH_DEPTH || len + part + 2 > LIMIT_PATH_BYTES)
                return err_set(err, -ENAMETOOLONG, "'%.200s': the path is too long", path);
            if (len)
                ret[len++] = '/';
            memcpy(ret + len, s, part);
            len += part;
        }
        s += part;
        s += strspn(s, "/");
    }
    ret[len] = '\0';
    return 0;
}

const char *entry_base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* ---- writing ---- */

void entry_add_xattr(struct buf *xattrs, const struct xattr *x)
{
    uint32_t len = (uint32_t)x->len;
    buf_add(xattrs, &len, sizeof(len));
    buf_add(xattrs, x->name, strlen(x->name) + 1);
    buf_add(xattrs, x->value, x->len);
}

void entry_list_add(struct buf *list, const struct entry *e)
{
    const struct entry_header header = {
        .kind = (uint16_t)e->kind,
        .mode = (uint16_t)e->mode,
        .path_len = (uint16_t)strlen(e->path),
        .link_len = (uint16_t)strlen(e->link),
        .uid = e->uid,
        .gid = e->gid,
        .xattrs_bytes = (uint32_t)e->xattrs_bytes,
        .mtime_nsec = (uint32_t)e->mtime.tv_nsec,
        .mtime_sec = e->mtime.tv_sec,
        .size_bytes = e->size_bytes,
        .content = e->content,
    };
    buf_add(list, &header, sizeof(header));
    buf_add(list, e->path, (size_t)header.path_len + 1);
    buf_add(list, e->link, (size_t)header.link_len + 1);
    if (e->xattrs_bytes)
        buf_add(list, e->xattrs, e->xattrs_bytes);
}

/* ---- reading and checking ---- */

bool entry_next_xattr(const struct entry *e, size_t *at, struct xattr *ret)
{
    uint32_t len;
    if (e->xattrs_bytes - *at <= sizeof(len))
        return false;
    const char *name = e->xattrs + *at + sizeof(len), *end = e->xattrs + e->xattrs_bytes;
    const char *nul = memchr(name, 0, (size_t)(end - name));
    memcpy(&len, e->xattrs + *at, sizeof(len));
    if (!nul || len > (size_t)(end - nul - 1))
        return false;
    *ret = (struct xattr){ name, (const uint8_t *)nul + 1, len };
    *at = (size_t)(nul + 1 - e->xattrs) + len;
    return true;
}

static bool xattrs_are_valid(const struct entry *e)
{
    struct xattr x;
    size_t at = 0;
    if (e->xattrs_bytes && e->kind != ENTRY_FILE && e->kind != ENTRY_DIRECTORY)
        return false;
    while (entry_next_xattr(e, &at, &x))
        if (xattr_check(&x, e->kind == ENTRY_DIRECTORY, NULL) != 0)
            return false;
    return at == e->xattrs_bytes;
}

static bool path_is_clean(const char *path, size_t len)
{
    unsigned depth = 0;
    if (len == 0)
        return true;
    for (const char *name = path, *end = path + len; name <= end;) {
        size_t n = (size_t)(strchrnul(name, '/') - name);
        const bool is_dot = n == 1 && name[0] == '.';
        const bool is_dot_dot = n == 2 && name[0] == '.' && name[1] == '.';
        depth++;
        if (!n || n > NAME_MAX || is_dot || is_dot_dot || depth > LIMIT_IMAGE_PATH_DEPTH)
            return false;
        name += n + 1;
    }
    return len < LIMIT_PATH_BYTES;
}

static bool link_is_valid(const struct entry *e, size_t len)
{
    if (e->kind == ENTRY_SYMLINK)
        return len > 0 && len < LIMIT_PATH_BYTES;
    return e->kind == ENTRY_HARDLINK ? path_is_clean(e->link, len) : len == 0;
}

/* Returns the name of the first invalid field, or NULL. */
static const char *invalid_field(const struct entry *e, const struct entry_header *h)
{
    if (memchr(e->path, 0, (size_t)h->path_len + 1) != e->path + h->path_len || !path_is_clean(e->path, h->path_len))
        return "path";
    if (h->kind >= ENTRY_KIND_NR ||
        (h->kind == ENTRY_WHITEOUT) != str_has_prefix(entry_base_name(e->path), WHITEOUT_PREFIX))
        return "kind";
    if (memchr(e->link, 0, (size_t)h->link_len + 1) != e->link + h->link_len || !link_is_valid(e, h->link_len))
        return "link target";
    if (e->mode > 07777)
        return "mode";
    if (e->uid == UINT32_MAX || e->gid == UINT32_MAX)
        return "owner";
    if (h->mtime_nsec >= 1000000000)
        return "time";
    if (e->kind != ENTRY_FILE && (e->size_bytes || e->content))
        return "size";
    return xattrs_are_valid(e) ? NULL : "extended attribute";
}

int entry_list_next(struct entry_list *list, struct entry *ret, struct err *err)
{
    struct entry_header h;
    if (!list->len)
        return 0;
    if (list->len < sizeof(h))
        return err_set(err, -EINVAL, "the list of entries is truncated");
    memcpy(&h, list->data, sizeof(h));
    uint64_t bytes = (uint64_t)sizeof(h) + h.path_len + 1 + h.link_len + 1 + h.xattrs_bytes;
    if (bytes > list->len)
        return err_set(err, -EINVAL, "the list of entries is truncated");
    const char *path = list->data + sizeof(h), *link = path + h.path_len + 1;
    const struct entry e = {
        .kind = (enum entry_kind)h.kind,
        .path = path,
        .link = link,
        .mode = h.mode,
        .uid = h.uid,
        .gid = h.gid,
        .mtime = { .tv_sec = h.mtime_sec, .tv_nsec = h.mtime_nsec },
        .size_bytes = h.size_bytes,
        .content = h.content,
        .xattrs = link + h.link_len + 1,
        .xattrs_bytes = h.xattrs_bytes,
    };
    const char *field = invalid_field(&e, &h);
    if (field)
        return err_set(err, -EINVAL, "'%.*s': the list of entries has an invalid %s for it",
                       h.path_len < 200 ? h.path_len : 200, path, field);
    if (!list->entries_left || e.size_bytes > list->bytes_left)
        return err_set(err, -E2BIG, "'%.200s': the list of entries exceeds the limits of a layer", path);
    list->entries_left--;
    list->bytes_left -= e.size_bytes;
    list->data += bytes;
    list->len -= (size_t)bytes;
    *ret = e;
    return 1;
}
