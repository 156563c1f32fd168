/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/file.h"
#include "digest.h"
#include "fact.h"
#include "layer_writer.h"
#include "unpack.h"

struct world {
    int dir_fd;
    struct unpack_limits limits;
    struct unpack_result result;
    struct err err;
};
static struct world *w;

static void set_up(void)
{
    w = NEW(struct world);
    w->dir_fd = open(fact_folder(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    (void)umask(0);
    w->limits = unpack_limits_default;
}

static void tear_down(void)
{
    buf_done(&w->result.opaque);
    (void)close(w->dir_fd);
    free(w);
}
EACH_FACT(set_up, tear_down);

static int get_below(void *user, struct below *ret, struct err *err)
{
    (void)err;
    *ret = (struct below){ .fds = { *(int *)user }, .len = 1 };
    return 0;
}

/* into: "1", or "2" on top of it. That directory is emptied first. Takes fd. */
static int unpack_fd(int fd, const char *into)
{
    assert_int_equal(path_remove_tree(fact_path("%s", into), NULL), 0);
    assert_int_equal(mkdirat(w->dir_fd, into, 0755), 0);
    AUTO(close) int in = fd, root = openat(w->dir_fd, into, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    AUTO(close) int below = openat(w->dir_fd, "1", O_PATH | O_DIRECTORY | O_CLOEXEC);
    const struct unpack_request request = { .in_fd = in, .limits = w->limits };
    const struct unpack_directory to = { root, str_eq(into, "2") ? get_below : NULL, &below, 0 };
    buf_done(&w->result.opaque);
    err_clear(&w->err);
    return unpack_to_directory(&request, &to, &w->result, &w->err);
}

static int unpack(const char *entries, const char *into)
{
    return unpack_fd(layer_write(entries, "gzip"), into);
}

static bool has(const char *path)
{
    struct stat st;
    return fstatat(w->dir_fd, path, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

static bool holds(const char *path, const char *content)
{
    char data[64] = "";
    AUTO(close) int fd = openat(w->dir_fd, path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    return fd >= 0 && read(fd, data, sizeof(data) - 1) >= 0 && str_eq(data, content);
}

FACT(every_compression_gives_the_same)
{
    static const char *const filters[] = { "none", "gzip", "zstd", "xz", "bzip2" };
    char first[136] = "";
    for (size_t i = 0; i < ARRAY_LEN(filters); i++) {
        assert_int_equal(unpack_fd(layer_write("d a\nf a/b hello\nl a/c b\np a/p", filters[i]), "1"), 0);
        assert_true(holds("1/a/b", "hello"));
        assert_int_equal(w->result.entries, 4);
        assert_int_equal(w->result.bytes, 5);
        if (i)
            assert_string_equal(w->result.diff_id, first);
        (void)snprintf(first, sizeof(first), "%s", w->result.diff_id);
    }
}

FACT(the_diff_id_is_the_digest_of_all_bytes)
{
    char data[65536], want[DIGEST_TEXT_MAX];
    int fd = layer_write("f a x", "none");
    off_t end = lseek(fd, 0, SEEK_END);
    assert_int_equal(pwrite(fd, "trailing rubbish", 16, end), 16);
    ssize_t n = pread(fd, data, sizeof(data), 0);
    digest_of(NULL, data, (size_t)n, want);
    (void)lseek(fd, 0, SEEK_SET);
    assert_int_equal(unpack_fd(fd, "1"), 0);
    assert_string_equal(w->result.diff_id, want);
}

FACT(times_modes_and_hard_links_are_kept)
{
    struct stat a, b, d;
    assert_int_equal(unpack("d dir\nf dir/a x\nh dir/b dir/a", "1"), 0);
    assert_int_equal(fstatat(w->dir_fd, "1/dir/a", &a, 0), 0);
    assert_int_equal(fstatat(w->dir_fd, "1/dir/b", &b, 0), 0);
    assert_int_equal(fstatat(w->dir_fd, "1/dir", &d, 0), 0);
    assert_int_equal(a.st_ino, b.st_ino);
    assert_int_equal(a.st_mode & 07777, 0640);
    assert_int_equal(d.st_mode & 07777, 0750);
    assert_int_equal(a.st_mtim.tv_sec, 1700000000);
    assert_int_equal(d.st_mtim.tv_sec, 1700000000);
}

FACT(later_entries_replace_earlier_ones)
{
    assert_int_equal(unpack("d a\nf a/b 1\nf a file\nd c\nl c/l x\nf c/l now-a-file\nl d c\nd d\nf d/e 2", "1"), 0);
    assert_true(holds("1/a", "file"));
    assert_true(holds("1/c/l", "now-a-file"));
    assert_true(holds("1/d/e", "2"));
    assert_false(has("1/c/e"));
}

FACT(whiteouts_become_devices_and_opaque_is_reported)
{
    struct stat st;
    assert_int_equal(unpack("d a\nf a/x 1\nd b\nf b/y 1\nf c 1", "1"), 0);
    assert_int_equal(
        unpack("f a/.wh.x\nf b/.wh..wh..opq\nf b/.wh.y\nf b/z 2\nf .wh.c\nf .wh..wh.plnk\nf .wh.never", "2"), 0);
    assert_int_equal(fstatat(w->dir_fd, "2/a/x", &st, 0), 0);
    assert_true(S_ISCHR(st.st_mode) && st.st_rdev == 0);
    assert_int_equal(fstatat(w->dir_fd, "2/c", &st, 0), 0);
    assert_true(S_ISCHR(st.st_mode));
    assert_string_equal(w->result.opaque.data, "b");
    assert_false(has("2/b/y")); /* hidden by the opaque directory: a device would show */
    assert_true(holds("2/b/z", "2"));
    assert_false(has("2/never"));
}

FACT(a_directory_with_many_opaque_marks_is_reported_once)
{
    assert_int_equal(unpack("d a\nf a/old 1", "1"), 0);
    assert_int_equal(unpack("f a/x 1\nf a/.wh..wh..opq\nf a/y 2\nf a/.wh..wh..opq\nf a/.wh..wh..opq", "2"), 0);
    assert_int_equal(w->result.opaque.len, sizeof("a"));
    assert_true(holds("2/a/x", "1") && holds("2/a/y", "2"));
}

FACT(a_whiteout_behind_a_new_link_removes_nothing_elsewhere)
{
    assert_int_equal(unpack("d a\nf a/x 1\nd b\nf b/x 1\nl old b", "1"), 0);
    assert_int_equal(unpack("l a b\nf a/.wh.x\nf a/.wh..wh..opq", "2"), 0);
    assert_false(has("2/b/x"));
    assert_int_equal(w->result.opaque.len, 0);
    assert_int_equal(unpack("f old/.wh.x", "2"), 0); /* this link was there, and so was the file behind it */
    assert_true(has("2/b/x"));
}

FACT(whiteouts_spare_what_came_with_the_layer)
{
    assert_int_equal(unpack("d a\nf a/x 1\nf b 1", "1"), 0);
    assert_int_equal(unpack("d a\nf a/new 2\nf .wh.a\nf .wh.b\nf b 2", "2"), 0);
    assert_true(holds("2/a/new", "2"));
    assert_true(holds("2/b", "2"));
    assert_string_equal(w->result.opaque.data, "a");
}

FACT(nothing_escapes)
{
    static const struct {
        const char *entries, *why; /* why NULL: it is unpacked, but inside */
    } cases[] = {
        { "f ../escaped x", "the path escapes the layer" },
        { "f a/../../escaped x", "the path escapes the layer" },
        { "f /escaped x", NULL },
        { "l out /tmp\nf out/escaped x", NULL },
        { "l out ../../..\nf out/escaped x", NULL },
        { "l out /proc/self/root\nf out/escaped x", NULL },
        { "l a b\nl b a\nf a/escaped x", "too many symbolic links" },
        { "l out /etc\nh passwd out/passwd", "is not in this layer" },
        { "h passwd /etc/passwd", "not in this layer" },
        { "h passwd ../../etc/passwd", "the path escapes the layer" },
        { "h self .", "no file of this layer" },
        { "l out /tmp\nf out/.wh.escaped x", NULL },
        { "f .wh... x", "the whiteout has no valid target name" },
        { "f .wh.. x", "the whiteout has no valid target name" },
        { "f .wh. x", "the whiteout has no valid target name" },
        { "l out /tmp\nf out/.wh..wh..opq", NULL },
        { "l out /tmp\nd out\nf out/escaped x", NULL },
        { "f file x\nf file/escaped x", "is not a directory" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char before[4][32] = { "/tmp/escaped", "/escaped", "/etc/escaped", "/tmp/passwd" };
        int rc = unpack(cases[i].entries, "1");
        if (cases[i].why ? rc >= 0 || !strstr(w->err.msg, cases[i].why) : rc < 0)
            fail_msg("%s: %d %s", cases[i].entries, rc, rc < 0 ? w->err.msg : "");
        for (size_t k = 0; k < ARRAY_LEN(before); k++)
            if (access(before[k], F_OK) == 0)
                fail_msg("%s: made %s", cases[i].entries, before[k]);
        assert_false(has("escaped"));
    }
}

FACT(devices_are_not_made)
{
    assert_int_equal(unpack("d dev\nc dev/null\nb dev/sda\nc whiteout", "1"), 0);
    assert_int_equal(w->result.devices_skipped, 3);
    assert_false(has("1/dev/null"));
    assert_false(has("1/whiteout"));
}

FACT(attributes_that_steer_this_machine_are_left_out)
{
    assert_int_equal(unpack("f a x trusted.overlay.redirect\nf b x security.selinux\nf c x system.other", "1"), 0);
    assert_true(w->result.xattrs_skipped >= 3); /* libarchive writes each twice, in two dialects */
}

FACT(bombs_are_stopped)
{
    w->limits.entries = 2;
    assert_int_equal(unpack("f a 1\nf b 2", "1"), 0);
    assert_int_equal(unpack("f a 1\nf b 2\nf c 3", "1"), -E2BIG);
    assert_non_null(strstr(w->err.msg, "images.maxLayerEntries"));
    w->limits = unpack_limits_default;
    w->limits.bytes = 1024;
    assert_int_equal(unpack("f a 1\nf b 2", "1"), -E2BIG);
    assert_non_null(strstr(w->err.msg, "images.maxLayerSize"));
}

FACT(padding_to_large_blocks_counts_towards_the_size_limit)
{
    w->limits.bytes = 100 * KIB;
    for (uint32_t block_bytes = 4 * KIB; block_bytes <= 64 * KIB; block_bytes *= 16) {
        AUTO(close) int in = layer_write("f a 1\nf b 2", "none");
        AUTO(close) int image = memfd_create("image", MFD_CLOEXEC), entries = memfd_create("entries", MFD_CLOEXEC);
        const struct unpack_request request = { .in_fd = in, .limits = w->limits };
        int rc = unpack_to_erofs(&request, &(struct unpack_erofs){ image, entries, block_bytes }, &w->result, &w->err);
        assert_int_equal(rc, block_bytes == 4 * KIB ? 0 : -E2BIG);
    }
}

FACT(what_is_no_layer_is_an_error)
{
    int fd = layer_write("f a 1", "gzip");
    assert_int_equal(ftruncate(fd, 40), 0);
    assert_true(unpack_fd(fd, "1") < 0);
    fd = layer_write("", "none");
    assert_int_equal(ftruncate(fd, 0), 0);
    assert_int_equal(unpack_fd(fd, "1"), 0); /* nothing is added, which is no error */
    fd = layer_write("", "none");
    assert_int_equal(pwrite(fd, "this is no archive, whatever its name says", 42, 0), 42);
    assert_true(unpack_fd(fd, "1") < 0);
}

FACT(a_layer_without_a_byte_changes_nothing)
{
    /* gzip, zstd, xz and bzip2 of nothing */
    static const struct {
        const char *data;
        size_t len;
    } cases[] = {
        { "\x1f\x8b\x08\0\0\0\0\0\0\x03\x03\0\0\0\0\0\0\0\0\0", 20 },
        { "\x28\xb5\x2f\xfd\x24\0\x01\0\0\x99\xe9\xd8\x51", 13 },
        { "\xfd\x37\x7a\x58\x5a\0\0\x04\xe6\xd6\xb4\x46\0\0\0\0\x1c\xdf\x44\x21\x1f\xb6\xf3\x7d\x01\0\0\0\0\x04\x59\x5a",
          32 },
        { "BZh9\x17\x72\x45\x38\x50\x90\0\0\0\0", 14 },
    };
    char nothing[DIGEST_TEXT_MAX];
    digest_of(NULL, "", 0, nothing);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int fd = memfd_create("layer", MFD_CLOEXEC);
        assert_int_equal(pwrite(fd, cases[i].data, cases[i].len, 0), cases[i].len);
        if (unpack_fd(fd, "1") < 0)
            fail_msg("case %zu: %s", i, w->err.msg);
        assert_string_equal(w->result.diff_id, nothing);
        assert_int_equal(w->result.entries, 0);
    }
}

FACT(what_stands_where_a_device_would_be_is_gone)
{
    struct stat st;
    assert_int_equal(
        unpack("d dev\nf dev/null file\nc dev/null\nh dev/xnull dev/null\nh dev/x dev/xnull\nf after 1", "1"), 0);
    assert_int_equal(w->result.devices_skipped, 3);
    assert_false(has("1/dev/null"));
    assert_false(has("1/dev/x"));
    assert_true(holds("1/after", "1"));
    assert_int_equal(unpack("c after\nh link after", "2"), 0);
    assert_int_equal(fstatat(w->dir_fd, "2/after", &st, 0), 0);
    assert_true(S_ISCHR(st.st_mode) && st.st_rdev == 0); /* hides the file below */
}
