/* SPDX-License-Identifier: Apache-2.0 */
/* Archives byte by byte, as tools have written them, and what is read of them: a line for each entry. */
#include "tar.h"

#include <sys/mman.h>

#include "fact.h"
#include "stream.h"

/* ---- writing ---- */

struct writer {
    struct buf out;
    const char *magic; /* eight bytes */
};
#define USTAR "ustar\00000"
#define GNU   "ustar  "

static void seal(union tar_block *b)
{
    unsigned sum = 0;
    memset(b->checksum, ' ', sizeof(b->checksum));
    for (size_t i = 0; i < sizeof(*b); i++)
        sum += (unsigned char)b->bytes[i];
    (void)snprintf(b->checksum, sizeof(b->checksum), "%06o", sum);
}

static union tar_block header(const struct writer *w, char type, const char *path, const char *link, size_t size)
{
    union tar_block b = { .type = type };
    memcpy(b.magic, w->magic, sizeof(b.magic));
    memcpy(b.path, path, strlen(path));
    memcpy(b.link, link, strlen(link));
    (void)snprintf(b.mode, sizeof(b.mode), "%07o", 0640);
    (void)snprintf(b.size, sizeof(b.size), "%011zo", size);
    (void)snprintf(b.mtime, sizeof(b.mtime), "%011o", 7);
    return b;
}

static void put_block(struct writer *w, union tar_block b)
{
    seal(&b);
    buf_add(&w->out, &b, sizeof(b));
}

static void put_padded(struct writer *w, const void *data, size_t len)
{
    static const char zeros[TAR_BLOCK_BYTES];
    buf_add(&w->out, data, len);
    buf_add(&w->out, zeros, -len % sizeof(zeros));
}

static void put(struct writer *w, char type, const char *path, const char *link, const char *data)
{
    put_block(w, header(w, type, path, link, strlen(data)));
    put_padded(w, data, strlen(data));
}

/* Records as "KEY=VALUE", NULL-terminated. */
static void put_records(struct writer *w, const char *const *records)
{
    AUTO(buf_done) struct buf text = BUF_INIT(64 * KIB);
    for (; *records; records++) {
        size_t len = strlen(*records) + 2, digits = len + 1 < 10 ? 1 : len + 2 < 100 ? 2 : 3;
        buf_printf(&text, "%zu %s\n", len + digits, *records);
    }
    put_block(w, header(w, 'x', "PaxHeaders/x", "", text.len));
    put_padded(w, text.data, text.len);
}
#define RECORDS(w, ...) put_records((w), (const char *const[]){ __VA_ARGS__, NULL })

static void put_end(struct writer *w)
{
    static const char end[2 * TAR_BLOCK_BYTES];
    buf_add(&w->out, end, sizeof(end));
}

/* ---- reading ---- */

static void describe(struct tar *t, struct buf *out, struct err *err)
{
    const struct tar_entry *e = &t->entry;
    const char *data;
    size_t len;
    uint64_t offset;
    buf_printf(out, "%c %s%s%s", "fhldDp"[e->kind], e -> path, e -> link[0] ? " > " : "", e->link);
    while (e->kind == TAR_FILE && tar_read(t, &data, &len, &offset, err) > 0)
        buf_printf(out, " %d:%.*s", (int)offset, (int)len, data);
    buf_printf(out, "%s\n", "");
}

/* What the archive says, or why not. Ends the writer. */
static const char *read_all(struct writer *w)
{
    static char text[4096];
    struct buf out = BUF_INIT(sizeof(text) - 1);
    struct stream s;
    struct tar t;
    struct err err = ERR_INIT;
    int fd = memfd_create("tar", MFD_CLOEXEC);
    assert_int_equal(write(fd, w->out.data ? w->out.data : "", w->out.len), w->out.len);
    (void)lseek(fd, 0, SEEK_SET);
    const struct unpack_request request = { .in_fd = fd, .limits = unpack_limits_default };
    int rc = stream_open(&s, &request, &err);
    tar_init(&t, &s);
    while (rc >= 0 && !err.code && (rc = tar_next(&t, &err)) > 0)
        describe(&t, &out, &err);
    if (err.code)
        buf_printf(&out, "error: %s", err.msg);
    (void)snprintf(text, sizeof(text), "%s", buf_str(&out));
    tar_done(&t);
    stream_done(&s);
    (void)close(fd);
    buf_done(&out);
    buf_done(&w->out);
    return text;
}

#define WRITER(m)                               \
    {                                           \
        .out = BUF_INIT(MIB), .magic = (m "\0") \
    }

FACT(names_are_the_bytes_that_they_are)
{
    struct writer w = WRITER(USTAR);
    RECORDS(&w, "path=caf\xc3\xa9"); /* composed and decomposed: two names */
    put(&w, '0', "x", "", "");
    RECORDS(&w, "path=cafe\xcc\x81");
    put(&w, '0', "x", "", "");
    RECORDS(&w, "path=\xff\xfe", "linkpath=caf\xe9"); /* no UTF-8 at all */
    put(&w, '2', "x", "x", "");
    put(&w, '1', "\xe9", "\xea", "");
    put_end(&w);
    assert_string_equal(read_all(&w), "f caf\xc3\xa9\nf cafe\xcc\x81\nl \xff\xfe > caf\xe9\nh \xe9 > \xea\n");
}

FACT(an_archive_may_end_as_its_writer_left_it)
{
    static const struct {
        const char *data;
        int cut; /* bytes off the end, before trail */
        size_t trail;
        char fill;
        const char *read;
    } cases[] = {
        { "one", 0, 1024, 0, "f a 0:one\n" },
        { "one", 0, 0, 0, "f a 0:one\n" },
        { "one", 0, 512, 0, "f a 0:one\n" },
        { "one", 509, 0, 0, "f a 0:one\n" }, /* without padding */
        { "one", 400, 0, 0, "f a 0:one\n" },
        { "one", 0, 1024 + 100, 0, "f a 0:one\n" },
        { "one", 510, 0, 0, "f a 0:on\nerror: 'a': the archive ends in the middle of it" },
        { "one", 0, 100, 0, "f a 0:one\n" },
        { "one", 0, 100, 'x', "f a 0:one\nerror: invalid tar entry after 'a'" },
        { "one", 0, 512, 'x', "f a 0:one\nerror: invalid tar entry after 'a'" },
        { "", 512, 300, 'x', "error: it is not a tar archive" },
        { "", 512, 3000, 'x', "error: it is not a tar archive" },
        { "", 512, 0, 0, "" }, /* nothing at all */
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct writer w = WRITER(USTAR);
        put(&w, '0', "a", "", cases[i].data);
        w.out.len -= (size_t)cases[i].cut;
        for (size_t k = 0; k < cases[i].trail; k++)
            buf_putc(&w.out, cases[i].fill);
        const char *read = read_all(&w);
        if (!str_eq(read, cases[i].read))
            fail_msg("case %zu: %s", i, read);
    }
}

FACT(what_follows_one_empty_block_is_not_left_out)
{
    struct writer w = WRITER(USTAR);
    put(&w, '0', "a", "", "");
    put_padded(&w, "", 0);
    buf_add(&w.out, (char[TAR_BLOCK_BYTES]){ 0 }, TAR_BLOCK_BYTES);
    put(&w, '0', "b", "", "");
    assert_string_equal(read_all(&w), "f a\nerror: the archive continues after an empty block");
}

FACT(old_and_odd_headers_are_read)
{
    struct writer w = WRITER(USTAR);
    put_block(&w, header(&w, '5', "folder", "", 4096)); /* a size, and nothing that has it */
    put_block(&w, header(&w, '1', "link", "file", 3));
    put(&w, '\0', "old-folder/", "", "");
    put(&w, '7', "contiguous", "", "x");
    put(&w, 'g', "comment", "", "10 path=x\n");
    put(&w, 'V', "label", "", "");
    put(&w, '3', "null", "", "");
    union tar_block b = header(&w, '0', "name", "", 0);
    memcpy(b.prefix, "a/long/path", 11);
    put_block(&w, b);
    w.magic = GNU;
    put(&w, 'L', "././@LongLink", "", "a/longer/name");
    put(&w, 'K', "././@LongLink", "", "a/longer/target");
    put(&w, '2', "cut", "cut", "");
    b = header(&w, '0', "name", "", 0);
    memcpy(b.prefix, "go/before/1.8/wrote/paths/here", 30);
    put_block(&w, b);
    memcpy(b.prefix, "14331563524\00014331563524\0001", 25); /* times, which are no path */
    put_block(&w, b);
    put(&w, 'Z', "strange", "", "");
    assert_string_equal(read_all(&w),
                        "D folder\nh link > file\nD old-folder/\nf contiguous 0:x\nd null\nf a/long/path/name\n"
                        "l a/longer/name > a/longer/target\nf go/before/1.8/wrote/paths/here/name\nf name\n"
                        "error: 'strange' is an entry of unknown type (0x5a)");
}

FACT(records_speak_for_one_entry_and_none_takes_back)
{
    struct writer w = WRITER(USTAR);
    RECORDS(&w, "path=", "SCHILY.xattr.user.empty=", "size=2", "mtime=-1.25", "uid=3000000");
    put(&w, '0', "a", "", "xy");
    put(&w, '0', "b", "", "z");
    assert_string_equal(read_all(&w), "f a 0:xy\nf b 0:z\n");
    RECORDS(&w, "nothing");
    assert_string_equal(read_all(&w), "error: a malformed PAX header");
    RECORDS(&w, "size=many");
    put(&w, '0', "a", "", "");
    assert_string_equal(read_all(&w), "error: a PAX header's 'size' is invalid");
}

FACT(every_form_of_a_sparse_file_gives_the_same)
{
    static const char same[] = "f s 3:one 1000:two\nf next\n";
    struct writer w = WRITER(USTAR);
    RECORDS(&w, "GNU.sparse.size=2000", "GNU.sparse.numblocks=2", "GNU.sparse.offset=3", "GNU.sparse.numbytes=3",
            "GNU.sparse.offset=1000", "GNU.sparse.numbytes=3");
    put(&w, '0', "s", "", "onetwo");
    put(&w, '0', "next", "", "");
    assert_string_equal(read_all(&w), same);
    RECORDS(&w, "GNU.sparse.size=2000", "GNU.sparse.map=3,3,1000,3", "GNU.sparse.name=s");
    put(&w, '0', "GNUSparseFile.1/s", "", "onetwo");
    put(&w, '0', "next", "", "");
    assert_string_equal(read_all(&w), same);
    RECORDS(&w, "GNU.sparse.major=1", "GNU.sparse.minor=0", "GNU.sparse.realsize=2000", "GNU.sparse.name=s");
    put_block(&w, header(&w, '0', "GNUSparseFile.1/s", "", TAR_BLOCK_BYTES + 6));
    put_padded(&w, "2\n3\n3\n1000\n3\n", 13);
    put_padded(&w, "onetwo", 6);
    put(&w, '0', "next", "", "");
    assert_string_equal(read_all(&w), same);
    w.magic = GNU;
    union tar_block b = header(&w, 'S', "s", "", 6), more = { .bytes = "" };
    memcpy(b.bytes + 386, "00000000003\00000000000003", 24);
    b.bytes[482] = 1;
    memcpy(b.bytes + 483, "00000003720", 12);
    memcpy(more.bytes, "00000001750\00000000000003", 24);
    put_block(&w, b);
    buf_add(&w.out, &more, sizeof(more));
    put_padded(&w, "onetwo", 6);
    put(&w, '0', "next", "", "");
    assert_string_equal(read_all(&w), same);
}

FACT(lists_of_holes_that_lie_are_refused)
{
    static const char *const maps[] = { "GNU.sparse.map=3,3,4,3", "GNU.sparse.map=3,3,1000", "GNU.sparse.map=1999,3",
                                        "GNU.sparse.map=0,7",     "GNU.sparse.map=-3,3",     "GNU.sparse.map=x",
                                        "GNU.sparse.major=1" };
    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        struct writer w = WRITER(USTAR);
        RECORDS(&w, "GNU.sparse.size=2000", maps[i]);
        put(&w, '0', "s", "", "onetwo");
        const char *read = read_all(&w);
        if (!str_has_prefix(read, "error: 's': the sparse map"))
            fail_msg("%s: %s", maps[i], read);
    }
}

FACT(numbers_may_be_binary)
{
    static const struct {
        const char *field;
        int64_t number;
        int rc;
    } cases[] = {
        { "0000644\0\0\0\0", 0644, 0 },
        { "    644 \0\0\0", 0644, 0 },
        { "\0\0\0\0\0\0\0\0\0\0\0", 0, 0 },
        { "\x80\0\0\0\0\0\0\0\0\1\0\2", 65538, 0 },
        { "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xfe", -2, 0 },
        { "\x80\0\0\1\0\0\0\0\0\0\0\0", 0, -1 },
        { "\x80\0\0\0\xff\xff\xff\xff\xff\xff\xff\xff", 0, -1 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t n = 0;
        int rc = tar_number(cases[i].field, 12, &n);
        if ((rc < 0) != (cases[i].rc < 0) || (rc == 0 && n != cases[i].number))
            fail_msg("case %zu: %d %lld", i, rc, (long long)n);
    }
}
