/* SPDX-License-Identifier: Apache-2.0 */
#include "tar.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "stream.h"

void tar_init(struct tar *t, struct stream *in)
{
    *t = (struct tar){ .in = in, .half = -1 };
    buf_init(&t->records_text, LIMIT_IMAGE_TAR_HEADER_BYTES);
    buf_init(&t->long_path, LIMIT_IMAGE_TAR_HEADER_BYTES);
    buf_init(&t->long_link, LIMIT_IMAGE_TAR_HEADER_BYTES);
}

void tar_done(struct tar *t)
{
    buf_done(&t->records_text);
    buf_done(&t->long_path);
    buf_done(&t->long_link);
    free(TAKE_PTR(t->records));
    free(TAKE_PTR(t->extents));
}

/* ---- bytes ---- */

int tar_number(const char *field, size_t len, int64_t *ret)
{
    const unsigned char *s = (const unsigned char *)field;
    uint64_t n = 0;
    if (s[0] & 0x80) {
        uint64_t sign = s[0] & 0x40 ? UINT64_MAX : 0;
        n = sign ? sign << 6 | (s[0] & 0x3f) : s[0] & 0x3f;
        for (size_t i = 1; i < len; i++) {
            if ((n ^ sign) >> 55)
                return -EOVERFLOW;
            n = n << 8 | s[i];
        }
        *ret = (int64_t)n;
        return 0;
    }
    size_t i = 0;
    while (i < len && (s[i] == ' ' || s[i] == '\0'))
        i++;
    for (; i < len && s[i] >= '0' && s[i] <= '7'; i++) /* twelve digits at most */
        n = n << 3 | (s[i] - '0');
    *ret = (int64_t)n;
    return 0;
}

static int tar_cut_short(const struct tar *t, struct err *err)
{
    return err_set(err, -EINVAL, "'%.200s': the archive ends in the middle of it", str_or(t->entry.path, "a header"));
}

/* Of the body, at most max bytes. */
static int tar_body(struct tar *t, uint64_t max, const char **ret_data, size_t *ret_len, struct err *err)
{
    if (max > t->left)
        max = t->left;
    int rc = stream_take(t->in, max > SIZE_MAX ? SIZE_MAX : (size_t)max, ret_data, ret_len, err);
    if (rc == 0)
        return tar_cut_short(t, err);
    t->left -= *ret_len;
    return rc;
}

static int tar_body_block(struct tar *t, union tar_block *ret, struct err *err)
{
    size_t len = 0;
    if (t->left < sizeof(*ret))
        return err_set(err, -EINVAL, "'%.200s': the sparse map is not terminated", str_or(t->entry.path, ""));
    int rc = stream_read(t->in, ret->bytes, sizeof(*ret), &len, err);
    t->left -= len;
    return rc < 0 ? rc : len < sizeof(*ret) ? tar_cut_short(t, err) : 0;
}

/* The unread rest of the body, and its padding, which may be missing at the very end. */
static int tar_skip_body(struct tar *t, struct err *err)
{
    const char *data;
    size_t len;
    int rc = 0;
    while (t->left && rc >= 0)
        rc = tar_body(t, t->left, &data, &len, err);
    for (; rc >= 0 && t->align; t->align -= len) {
        rc = stream_take(t->in, t->align, &data, &len, err);
        if (rc == 0)
            t->align = 0, len = 0;
    }
    return rc < 0 ? rc : 0;
}

static void set_body(struct tar *t, uint64_t bytes)
{
    t->left = bytes;
    t->align = -bytes % TAR_BLOCK_BYTES;
}

/* ---- headers ---- */

static bool is_zero(const union tar_block *b)
{
    static const union tar_block zero;
    return memcmp(b, &zero, sizeof(zero)) == 0;
}

static bool checksum_ok(const union tar_block *b)
{
    union tar_block summed = *b;
    int64_t want = 0;
    int32_t plain = 0, with_sign = 0; /* old tools added up signed characters */
    memset(summed.checksum, ' ', sizeof(summed.checksum));
    for (size_t i = 0; i < sizeof(summed); i++) { /* Without a branch, the compiler vectorizes this loop. */
        plain += (unsigned char)summed.bytes[i];
        with_sign += (signed char)summed.bytes[i];
    }
    return tar_number(b->checksum, sizeof(b->checksum), &want) == 0 && (want == plain || want == with_sign);
}

/* 1; 0: two blocks of zeros, or nothing more. */
static int read_header(struct tar *t, union tar_block *b, struct err *err)
{
    size_t len;
    *b = (union tar_block){ .type = 0 };
    int rc = stream_read(t->in, b->bytes, sizeof(*b), &len, err);
    if (rc < 0 || len == 0)
        return rc;
    if (!is_zero(b) && (len < sizeof(*b) || !checksum_ok(b)))
        return t->begun ? err_set(err, -EINVAL, "invalid tar entry after '%.200s'", str_or(t->entry.path, "a header"))
                        : err_set(err, -EINVAL, "it is not a tar archive");
    t->begun = true;
    if (!is_zero(b))
        return 1;
    rc = stream_read(t->in, b->bytes, sizeof(*b), &len, err);
    if (rc < 0 || len < sizeof(*b) || is_zero(b))
        return rc;
    return err_set(err, -EINVAL, "the archive continues after an empty block");
}

static int read_text(struct tar *t, struct buf *ret, struct err *err)
{
    buf_clear(ret);
    while (t->left) {
        const char *data;
        size_t len;
        int rc = tar_body(t, t->left, &data, &len, err);
        if (rc < 0)
            return rc;
        if (buf_receive(ret, data, len) < 0)
            return err_set(err, -E2BIG, "a header of the archive is larger than %llu bytes",
                           LIMIT_IMAGE_TAR_HEADER_BYTES);
    }
    return 0;
}

/* Decimal digits, as many as fit; *text goes behind them. */
static int64_t take_digits(const char **text)
{
    int64_t n = 0;
    for (int i = 0; i < 18 && **text >= '0' && **text <= '9'; i++)
        n = n * 10 + (*(*text)++ - '0');
    return n;
}

/* "LENGTH KEY=VALUE\n", one after the other; the length counts all of it. */
static int read_records(struct tar *t, struct err *err)
{
    int rc = read_text(t, &t->records_text, err);
    t->records_len = 0;
    for (size_t at = 0; rc == 0 && at < t->records_text.len;) {
        char *text = t->records_text.data + at;
        const char *key = text;
        size_t len = (size_t)take_digits(&key);
        size_t head = (size_t)(key - text) + 1;
        char *equals = *key == ' ' ? strchr(key, '=') : NULL;
        if (!equals || len <= head || len > t->records_text.len - at || text[len - 1] != '\n' ||
            equals >= text + len - 1)
            return err_set(err, -EINVAL, "a malformed PAX header");
        *equals = text[len - 1] = '\0';
        t->records = xgrow(t->records, &t->records_cap, t->records_len + 1, sizeof(*t->records));
        t->records[t->records_len++] =
            (struct tar_record){ key + 1, equals + 1, (size_t)(text + len - 1 - equals - 1) };
        at += len;
    }
    return rc;
}

const struct tar_record *tar_record(const struct tar_entry *e, const char *key)
{
    for (size_t i = e->records_len; i-- > 0;)
        if (str_eq(e->records[i].key, key))
            return &e->records[i];
    return NULL;
}

/* ---- sparse files ----
 * Their content lies in the archive without its holes, and a list of offsets and lengths says where it goes. There are
 * four forms of it, all GNU tar's: in the header and in blocks after it; in PAX records, one for each number (0.0) or
 * one for all (0.1); as text before the content (1.0). */

#define EXTENTS_MAX 1000000

static int refuse_map(const struct tar *t, struct err *err)
{
    return err_set(err, -EINVAL, "'%.200s': the sparse map is invalid", t->entry.path);
}

/* Offset and length by turns. They ascend, and do not overlap. */
static int add_number(struct tar *t, int64_t n, struct err *err)
{
    if (n < 0 || t->extents_len == EXTENTS_MAX)
        return refuse_map(t, err);
    if (t->half < 0) {
        t->half = n;
        return 0;
    }
    const struct tar_extent *last = t->extents_len ? &t->extents[t->extents_len - 1] : NULL;
    const struct tar_extent e = { (uint64_t)t->half, (uint64_t)n };
    t->half = -1;
    if (e.offset + e.len > INT64_MAX || (last && e.offset < last->offset + last->len))
        return refuse_map(t, err);
    t->extents = xgrow(t->extents, &t->extents_cap, t->extents_len + 1, sizeof(*t->extents));
    t->extents[t->extents_len++] = e;
    return 0;
}

static int add_pairs(struct tar *t, const char *pairs, size_t len, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < 2 * len && pairs[12 * i]; i++) {
        int64_t n = 0;
        rc = tar_number(pairs + 12 * i, 12, &n) < 0 ? refuse_map(t, err) : add_number(t, n, err);
    }
    return rc;
}

static int read_old(struct tar *t, const union tar_block *header, struct err *err)
{
    enum { FIRST = 386, FIRST_LEN = 4, FIRST_MORE = 482, REAL_SIZE = 483, NEXT_LEN = 21, NEXT_MORE = 504 };
    union tar_block b;
    int64_t size = 0;
    int rc = add_pairs(t, header->bytes + FIRST, FIRST_LEN, err);
    if (tar_number(header->bytes + REAL_SIZE, 12, &size) < 0 || size < 0)
        return refuse_map(t, err);
    t->entry.size_bytes = (uint64_t)size;
    for (bool more = header->bytes[FIRST_MORE]; rc == 0 && more; more = b.bytes[NEXT_MORE]) {
        t->left += sizeof(b); /* not counted in the entry's size */
        rc = tar_body_block(t, &b, err);
        if (rc == 0)
            rc = add_pairs(t, b.bytes, NEXT_LEN, err);
    }
    return rc;
}

/* One for each number, or all in one. */
static int read_from_records(struct tar *t, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < t->records_len; i++) {
        const struct tar_record *r = &t->records[i];
        if (!str_eq(r->key, "GNU.sparse.map") && !str_eq(r->key, "GNU.sparse.offset") &&
            !str_eq(r->key, "GNU.sparse.numbytes"))
            continue;
        AUTO(strv_free) char **numbers = strv_split(r->value, ',');
        for (char **n = numbers; rc == 0 && *n; n++) {
            int64_t value = -1;
            (void)str_to_i64(*n, 0, INT64_MAX, &value);
            rc = add_number(t, value, err);
        }
    }
    return rc;
}

/* "COUNT\nOFFSET\nLENGTH\n…", filled up to a whole block. */
static int read_from_body(struct tar *t, struct err *err)
{
    union tar_block b;
    int64_t left = -1, n = 0; /* numbers to come; -1: their count is the next one */
    int digits = 0;
    do {
        int rc = tar_body_block(t, &b, err);
        for (size_t i = 0; rc == 0 && left != 0 && i < sizeof(b); i++) {
            char c = b.bytes[i];
            if (c >= '0' && c <= '9' && ++digits < 19) {
                n = n * 10 + (c - '0');
                continue;
            }
            if (c != '\n' || !digits || (left < 0 && n > EXTENTS_MAX))
                return refuse_map(t, err);
            rc = left < 0 ? 0 : add_number(t, n, err);
            left = left < 0 ? 2 * n : left - 1;
            n = digits = 0;
        }
        if (rc < 0)
            return rc;
    } while (left != 0);
    return 0;
}

static int tar_extents_read(struct tar *t, const union tar_block *header, struct err *err)
{
    const struct tar_record *size = tar_record(&t->entry, "GNU.sparse.realsize");
    const struct tar_record *major = tar_record(&t->entry, "GNU.sparse.major");
    uint64_t sum = 0;
    int rc;
    size = size ? size : tar_record(&t->entry, "GNU.sparse.size");
    t->half = -1;
    t->entry.size_bytes = t->left;
    if (header->type == 'S')
        rc = read_old(t, header, err);
    else if (size && str_to_u64(size->value, INT64_MAX, &t->entry.size_bytes) < 0)
        rc = refuse_map(t, err);
    else if (size)
        rc = major && str_eq(major->value, "1") ? read_from_body(t, err) : read_from_records(t, err);
    else
        rc = add_number(t, 0, err) < 0 ? -EINVAL : add_number(t, (int64_t)t->left, err);
    for (size_t i = 0; rc == 0 && i < t->extents_len; i++)
        sum += t->extents[i].len;
    if (rc < 0)
        return rc;
    const struct tar_extent *last = t->extents_len ? &t->extents[t->extents_len - 1] : NULL;
    if (t->half >= 0 || sum > t->left || (last && last->offset + last->len > t->entry.size_bytes))
        return refuse_map(t, err);
    return 0;
}

/* ---- what an entry is ---- */

static void tar_copy_field(char *dst, const char *field, size_t len)
{
    len = strnlen(field, len);
    memcpy(dst, field, len);
    dst[len] = '\0';
}

static bool plain_number(const char *field, size_t len)
{
    return field[0] & 0x80 || strspn(field, "01234567 ") >= strnlen(field, len);
}

/* GNU has times where ustar has the rest of a long path. Go's writer before 1.8 put that there, too, under GNU's magic:
 * then the times are no numbers. */
static size_t prefix_bytes(const union tar_block *b)
{
    if (memcmp(b->magic, "ustar  ", 8) == 0)
        return plain_number(b->prefix, 12) && plain_number(b->prefix + 12, 12) ? 0 : sizeof(b->prefix);
    if (memcmp(b->magic, "ustar", 6) != 0)
        return 0;
    return memcmp(b->rest + 8, "tar", 4) == 0 ? 131 : sizeof(b->prefix); /* star keeps times behind it */
}

static void fill_names(struct tar *t, const union tar_block *b)
{
    size_t head = strnlen(b->prefix, prefix_bytes(b));
    memcpy(t->path, b->prefix, head);
    if (head)
        t->path[head++] = '/';
    tar_copy_field(t->path + head, b->path, sizeof(b->path));
    tar_copy_field(t->link, b->link, sizeof(b->link));
    t->entry.path = t->long_path.len ? buf_str(&t->long_path) : t->path;
    t->entry.link = t->long_link.len ? buf_str(&t->long_link) : t->link;
}

/* "-12.5": seconds, perhaps with a fraction. */
static struct timespec time_of(const char *text)
{
    bool negative = *text == '-';
    long digit = 100000000;
    text += negative;
    struct timespec ts = { .tv_sec = take_digits(&text) };
    if (*text == '.')
        for (text++; *text >= '0' && *text <= '9' && digit; digit /= 10)
            ts.tv_nsec += (*text++ - '0') * digit;
    if (negative)
        ts = (struct timespec){ -ts.tv_sec - (ts.tv_nsec > 0), ts.tv_nsec ? 1000000000 - ts.tv_nsec : 0 };
    return ts;
}

static int use_record(struct tar *t, const struct tar_record *r, int64_t *size, struct err *err)
{
    const struct {
        const char *key;
        const char **text;
        int64_t *number;
    } known[] = {
        { "path", &t->entry.path, NULL },
        { "linkpath", &t->entry.link, NULL },
        { "GNU.sparse.name", &t->entry.path, NULL },
        { "uid", NULL, &t->entry.uid },
        { "gid", NULL, &t->entry.gid },
        { "size", NULL, size },
    };
    if (!r->value_len) /* the header's own word stands again */
        return 0;
    if (str_eq(r->key, "mtime"))
        t->entry.mtime = time_of(r->value);
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (!str_eq(r->key, known[i].key))
            continue;
        if (known[i].text ? strlen(r->value) != r->value_len : str_to_i64(r->value, 0, INT64_MAX, known[i].number) < 0)
            return err_set(err, -EINVAL, "a PAX header's '%s' is invalid", r->key);
        if (known[i].text)
            *known[i].text = r->value;
    }
    return 0;
}

static const struct {
    char type;
    enum tar_kind kind;
    bool has_body; /* what has none may claim a size all the same */
} tar_kinds[] = {
    { '0', TAR_FILE, true },      { '\0', TAR_FILE, true },    { '7', TAR_FILE, true },    { 'S', TAR_FILE, true },
    { '1', TAR_HARDLINK, false }, { '2', TAR_SYMLINK, false }, { '3', TAR_DEVICE, false }, { '4', TAR_DEVICE, false },
    { '5', TAR_DIR, false },      { 'D', TAR_DIR, true },      { '6', TAR_PIPE, false },
};

static int read_entry_of(struct tar *t, const union tar_block *b, struct err *err)
{
    int64_t size = 0, mode = 0, mtime = 0;
    size_t kind = 0;
    struct tar_entry *e = &t->entry;
    *e = (struct tar_entry){ .records = t->records, .records_len = t->records_len };
    int rc = 0;
    while (kind < ARRAY_LEN(tar_kinds) && tar_kinds[kind].type != b->type)
        kind++;
    if (kind == ARRAY_LEN(tar_kinds))
        return err_set(err, -EINVAL, "'%.100s' is an entry of unknown type (%#x)", b->path, (unsigned char)b->type);
    if (tar_number(b->size, sizeof(b->size), &size) < 0 || tar_number(b->mode, sizeof(b->mode), &mode) < 0 ||
        tar_number(b->uid, sizeof(b->uid), &e->uid) < 0 || tar_number(b->gid, sizeof(b->gid), &e->gid) < 0 ||
        tar_number(b->mtime, sizeof(b->mtime), &mtime) < 0)
        return err_set(err, -EINVAL, "'%.100s': a number in its header is out of range", b->path);
    fill_names(t, b);
    e->mtime.tv_sec = mtime;
    e->mode = (uint32_t)mode & 07777;
    for (size_t i = 0; rc == 0 && i < e->records_len; i++)
        rc = use_record(t, &e->records[i], &size, err);
    if (rc == 0 && size < 0)
        rc = err_set(err, -EINVAL, "'%.200s': its size is negative", e->path);
    if (rc < 0)
        return rc;
    e->kind = b->type == '\0' && str_has_suffix(e->path, "/") ? TAR_DIR : tar_kinds[kind].kind;
    set_body(t, tar_kinds[kind].has_body ? (uint64_t)size : 0);
    return e->kind == TAR_FILE ? tar_extents_read(t, b, err) : 0;
}

/* ---- one after the other ---- */

/* What is said about the next entry, in a header before its own. 1: this is one; 0: it is the entry. */
static int read_note(struct tar *t, const union tar_block *b, struct err *err)
{
    int64_t size = 0;
    int rc = 0;
    if (!b->type || !strchr("xXLKgV", b->type))
        return 0;
    if (tar_number(b->size, sizeof(b->size), &size) < 0 || size < 0)
        return err_set(err, -EINVAL, "a header of the archive has no size");
    set_body(t, (uint64_t)size);
    if (b->type == 'x' || b->type == 'X')
        rc = read_records(t, err);
    else if (b->type == 'L')
        rc = read_text(t, &t->long_path, err);
    else if (b->type == 'K')
        rc = read_text(t, &t->long_link, err);
    /* 'g' holds comments, which do not apply to what follows, and 'V' the label of a tape. */
    if (rc == 0)
        rc = tar_skip_body(t, err);
    return rc < 0 ? rc : 1;
}

int tar_next(struct tar *t, struct err *err)
{
    union tar_block b;
    int rc = tar_skip_body(t, err);
    if (rc == 0)
        rc = read_header(t, &b, err); /* its complaints name the entry before */
    buf_clear(&t->records_text);
    buf_clear(&t->long_path);
    buf_clear(&t->long_link);
    t->records_len = t->extents_len = t->extent = 0;
    t->in_extent = 0;
    t->entry = (struct tar_entry){ .path = NULL };
    while (rc > 0) {
        rc = read_note(t, &b, err);
        if (rc == 0) {
            rc = read_entry_of(t, &b, err);
            return rc < 0 ? rc : 1;
        }
        if (rc > 0)
            rc = read_header(t, &b, err);
    }
    return rc;
}

int tar_read(struct tar *t, const char **ret_data, size_t *ret_len, uint64_t *ret_offset, struct err *err)
{
    while (t->extent < t->extents_len && t->in_extent == t->extents[t->extent].len) {
        t->extent++;
        t->in_extent = 0;
    }
    if (t->extent == t->extents_len)
        return 0;
    const struct tar_extent *e = &t->extents[t->extent];
    int rc = tar_body(t, e->len - t->in_extent, ret_data, ret_len, err);
    *ret_offset = e->offset + t->in_extent;
    t->in_extent += rc > 0 ? *ret_len : 0;
    return rc;
}
