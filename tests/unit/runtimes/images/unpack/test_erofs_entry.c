/* SPDX-License-Identifier: Apache-2.0 */
/* The second step must reject every invalid list, because it does not trust the unpacker. */
#include <sys/mman.h>

#include "erofs.h"
#include "fact.h"

enum { BLOCK = 4096, CONTENT_BLOCKS = 4 };
static struct err err;

static int no_layers(void *user, struct below *ret, struct err *unused)
{
    (void)user;
    (void)unused;
    ret->len = 0;
    return 0;
}

/* Runs the second step over a content area full of 0xff, and checks that it has a superblock only after a success. */
static int complete(const char *list, size_t len)
{
    uint8_t data[CONTENT_BLOCKS * BLOCK];
    AUTO(close) int fd = memfd_create("image", MFD_CLOEXEC);
    const struct erofs_request request = {
        .image_fd = fd, .list = { list, len, 2, 5 * BLOCK }, .block_bytes = BLOCK, .get_below = no_layers
    };
    memset(data, 0xff, sizeof(data));
    assert_int_equal(write(fd, data, sizeof(data)), sizeof(data));
    int rc = erofs_complete(&request, &err);
    assert_int_equal(pread(fd, data, BLOCK, 0), BLOCK);
    assert_int_equal(memcmp(data + 1024, "\xe2\xe1\xf5\xe0", 4) == 0, rc == 0);
    assert_int_equal(data[0] == 0 && data[BLOCK - 1] == 0, rc == 0);
    return rc;
}

static int complete_entry(struct entry e, unsigned copies)
{
    AUTO(buf_done) struct buf list = BUF_TEXT;
    e.path = e.path ? e.path : "name";
    e.link = e.link ? e.link : "";
    while (copies--)
        entry_list_add(&list, &e);
    return complete(list.data, list.len);
}

FACT(invalid_fields_are_rejected)
{
    static const struct {
        struct entry entry;
        const char *reason;
    } cases[] = {
        { { .path = "/a" }, "invalid path" },
        { { .path = "a/" }, "invalid path" },
        { { .path = "a//b" }, "invalid path" },
        { { .path = "a/.." }, "invalid path" },
        { { .path = "./a" }, "invalid path" },
        { { .path = "" }, "only a directory can be the root" },
        { { .kind = ENTRY_KIND_NR }, "invalid kind" },
        { { .kind = ENTRY_WHITEOUT }, "invalid kind" },
        { { .path = ".wh.a" }, "invalid kind" },
        { { .kind = ENTRY_SYMLINK }, "invalid link target" },
        { { .kind = ENTRY_HARDLINK, .link = "../a" }, "invalid link target" },
        { { .link = "a" }, "invalid link target" },
        { { .mode = 060644 }, "invalid mode" },
        { { .uid = UINT32_MAX }, "invalid owner" },
        { { .gid = UINT32_MAX }, "invalid owner" },
        { { .mtime.tv_nsec = 1000000000 }, "invalid time" },
        { { .kind = ENTRY_FIFO, .content = 1 }, "invalid size" },
        { { .xattrs = "\x09\0\0\0user.a\0v", .xattrs_bytes = 12 }, "invalid extended attribute" },
        { { .size_bytes = 1, .content = 0 }, "outside the content area" },
        { { .size_bytes = 1, .content = CONTENT_BLOCKS }, "outside the content area" },
        { { .size_bytes = 1, .content = (UINT64_C(1) << 32) + 1 }, "outside the content area" },
        { { .size_bytes = 3 * BLOCK + 1, .content = 1 }, "outside the content area" },
    };
    assert_int_equal(complete_entry((struct entry){ .size_bytes = 3 * BLOCK, .content = 1 }, 1), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (complete_entry(cases[i].entry, 1) != -EINVAL || !strstr(err.msg, cases[i].reason))
            fail_msg("case %zu: expected \"%s\", got \"%s\"", i, cases[i].reason, err.msg);
}

FACT(only_allowed_attributes_with_valid_values_are_accepted)
{
#define E_OWNER  "\x01\0\x07\0\xff\xff\xff\xff"
#define E_USER   "\x02\0\x07\0\x01\0\0\0"
#define E_GROUP  "\x04\0\x07\0\xff\xff\xff\xff"
#define E_MASK   "\x10\0\x07\0\xff\xff\xff\xff"
#define E_OTHERS "\x20\0\x07\0\xff\xff\xff\xff"
#define CASE(name, value, valid)                                     \
    {                                                                \
        { name, (const uint8_t *)(value), sizeof(value) - 1 }, valid \
    }
    static const struct {
        struct xattr xattr;
        bool valid;
    } cases[] = {
        CASE("user.a", "", true),
        CASE("user.", "v", false),
        CASE("trusted.overlay.redirect", "/a", false),
        CASE("trusted.overlay.opaque", "y", false),
        CASE("security.selinux", "v", false),
        CASE(XATTR_CAPABILITY,
             "\x01\0\0\x02"
             "0123456789abcdef",
             true),
        CASE(XATTR_CAPABILITY,
             "\x01\0\0\x03"
             "0123456789abcdef",
             false),
        CASE(XATTR_ACCESS_ACL, "\x02\0\0\0" E_OWNER E_USER E_GROUP E_MASK E_OTHERS, true),
        CASE(XATTR_ACCESS_ACL, "\x02\0\0\0" E_OWNER E_USER E_GROUP E_OTHERS, false),
        CASE(XATTR_ACCESS_ACL, "\x02\0\0\0" E_OWNER E_GROUP E_USER E_MASK E_OTHERS, false),
        CASE(XATTR_ACCESS_ACL, "\x02\0\0\0" E_OWNER E_OWNER E_GROUP E_OTHERS, false),
        CASE(XATTR_ACCESS_ACL, "\x02\0\0\0" E_OWNER E_GROUP E_OTHERS "x", false),
        CASE(XATTR_DEFAULT_ACL, "\x02\0\0\0" E_OWNER E_GROUP E_OTHERS, false), /* The entry is a file. */
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf xattrs = BUF_TEXT;
        entry_add_xattr(&xattrs, &cases[i].xattr);
        if ((complete_entry((struct entry){ .xattrs = xattrs.data, .xattrs_bytes = xattrs.len }, 1) == 0) !=
            cases[i].valid)
            fail_msg("case %zu: %s", i, cases[i].xattr.name);
    }
}

FACT(the_limits_of_a_layer_apply_to_the_list)
{
    assert_int_equal(complete_entry((struct entry){ .kind = ENTRY_FIFO }, 2), 0);
    assert_int_equal(complete_entry((struct entry){ .kind = ENTRY_FIFO }, 3), -E2BIG);
    assert_int_equal(complete_entry((struct entry){ .size_bytes = 3 * BLOCK, .content = 1 }, 2), -E2BIG);
}

FACT(a_truncated_list_is_rejected)
{
    AUTO(buf_done) struct buf list = BUF_TEXT;
    entry_list_add(&list, &(struct entry){ .kind = ENTRY_SYMLINK, .path = "a", .link = "b" });
    for (size_t len = 0; len <= list.len; len++)
        assert_int_equal(complete(list.data, len), len == 0 || len == list.len ? 0 : -EINVAL);
}
