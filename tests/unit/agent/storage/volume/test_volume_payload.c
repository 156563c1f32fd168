/* SPDX-License-Identifier: Apache-2.0 */
/* test_volume_payload.c - the atomic writer, in a folder of its own. */
#include "kind.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "fact.h"

static const struct opt_i64 no_owner;

static void add(struct payload *p, const char *path, const char *text, mode_t mode)
{
    struct err err = ERR_INIT;
    if (payload_add(p, path, text, strlen(text), mode, no_owner, &err) < 0)
        fail_msg("%s", err.msg);
}

static void write_it(const struct payload *p)
{
    struct err err = ERR_INIT;
    if (payload_write(fact_folder(), p, &err) < 0)
        fail_msg("%s", err.msg);
}

static char *in_dir(const char *name)
{
    return xasprintf("%s/%s", fact_folder(), name);
}

static void assert_content(const char *name, const char *want)
{
    AUTO(free) char *path = in_dir(name);
    AUTO(buf_done) struct buf text = BUF_INIT(1 << 20);
    struct err err = ERR_INIT;
    if (file_read(AT_FDCWD, path, &text, &err) < 0)
        fail_msg("%s", err.msg);
    assert_string_equal(buf_str(&text), want);
}

static void assert_link(const char *name, const char *want)
{
    AUTO(free) char *path = in_dir(name);
    char target[PATH_MAX] = "";
    assert_true(readlink(path, target, sizeof(target) - 1) > 0);
    if (want)
        assert_string_equal(target, want);
    else
        assert_true(str_has_prefix(target, "..2") && !strchr(target, '/')); /* a year */
}

static char *shown_folder(void)
{
    AUTO(free) char *path = in_dir("..data");
    char target[PATH_MAX] = "";
    assert_true(readlink(path, target, sizeof(target) - 1) > 0);
    return xstrdup(target);
}

static int count(int dirfd, const char *name, void *user)
{
    (void)dirfd;
    (void)name;
    (*(unsigned *)user)++;
    return 0;
}

static unsigned entries(void)
{
    unsigned n = 0;
    assert_int_equal(path_each(fact_folder(), count, &n, NULL), 0);
    return n;
}

FACT(files_are_shown_through_one_link)
{
    AUTO(payload_done) struct payload p = { 0 };
    add(&p, "a", "one", 0644);
    add(&p, "sub/deep/b", "two", 0400);
    add(&p, "sub/c", "three", 0600);
    write_it(&p);
    assert_link("..data", NULL);
    assert_link("a", "..data/a");
    assert_link("sub", "..data/sub");
    assert_content("a", "one");
    assert_content("sub/deep/b", "two");
    assert_content("sub/c", "three");
    assert_int_equal(entries(), 4); /* the folder, ..data, a, sub */
}

FACT(modes_are_exact_whatever_the_umask)
{
    AUTO(payload_done) struct payload p = { 0 };
    struct stat st;
    mode_t old = umask(077);
    add(&p, "a", "x", 0644);
    add(&p, "b/c", "x", 0777);
    add(&p, "d", "x", 0107644); /* no more than rights */
    write_it(&p);
    umask(old);
    AUTO(free) char *a = in_dir("a"), *b = in_dir("b"), *c = in_dir("b/c"), *d = in_dir("d");
    assert_int_equal(stat(a, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0644);
    assert_int_equal(stat(c, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0777);
    assert_int_equal(stat(d, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0644);
    assert_int_equal(stat(b, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0755);
}

FACT(unchanged_content_is_not_touched)
{
    AUTO(payload_done) struct payload p = { 0 };
    add(&p, "a", "one", 0644);
    add(&p, "b/c", "two", 0600);
    write_it(&p);
    AUTO(free) char *before = shown_folder();
    write_it(&p);
    AUTO(free) char *after = shown_folder();
    assert_string_equal(before, after);
}

FACT(any_change_shows_a_new_folder)
{
    static const struct {
        const char *path, *text;
        mode_t mode;
    } changes[] = {
        { "a", "ONE", 0644 }, /* the same length */
        { "a", "one more", 0644 }, { "a", "ONE", 0600 }, { "new", "x", 0644 }, { "b/c/d", "x", 0644 },
    };
    AUTO(payload_done) struct payload p = { 0 };
    add(&p, "a", "one", 0644);
    write_it(&p);
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        AUTO(free) char *before = shown_folder();
        add(&p, changes[i].path, changes[i].text, changes[i].mode);
        write_it(&p);
        AUTO(free) char *after = shown_folder();
        AUTO(free) char *old = in_dir(before);
        assert_string_not_equal(before, after);
        assert_content(changes[i].path, changes[i].text);
        write_it(&p);
        assert_false(path_exists(old));
    }
}

FACT(names_that_are_gone_vanish)
{
    AUTO(payload_done) struct payload more = { 0 }, less = { 0 }, none = { 0 };
    add(&more, "a", "x", 0644);
    add(&more, "b/c", "x", 0644);
    add(&less, "a", "x", 0644);
    write_it(&more);
    write_it(&less);
    AUTO(free) char *b = in_dir("b");
    assert_int_equal(access(b, F_OK), -1);
    assert_int_equal(entries(), 4); /* a, ..data, the folder that it shows, and the one before */
    write_it(&none);
    write_it(&none);
    assert_int_equal(entries(), 2); /* ..data and an empty folder */
}

FACT(a_reader_on_its_way_finds_the_file_that_it_was_led_to)
{
    AUTO(payload_done) struct payload p = { 0 };
    AUTO(free) char *data = in_dir("..data");
    add(&p, "a", "old", 0644);
    add(&p, "b", "old", 0644);
    write_it(&p);
    AUTO(close) int held = open(data, O_DIRECTORY | O_CLOEXEC); /* a reader amid its work */
    add(&p, "a", "new", 0644);
    add(&p, "b", "new", 0644);
    write_it(&p);
    AUTO(close) int file = openat(held, "b", O_RDONLY | O_CLOEXEC);
    char text[4] = "";
    assert_int_equal(read(file, text, sizeof(text)), 3);
    assert_string_equal(text, "old"); /* never a mixture, and never nothing */
    assert_content("a", "new");
    assert_content("b", "new");
}

FACT(the_remains_of_a_killed_writer_are_removed)
{
    AUTO(payload_done) struct payload p = { 0 };
    AUTO(free) char *half = in_dir("..123"), *tmp = in_dir("..data_tmp"), *b = in_dir("b"), *stale = in_dir("stale");
    add(&p, "a", "x", 0644);
    add(&p, "b", "y", 0644);
    write_it(&p);
    assert_int_equal(mkdir(half, 0755), 0);              /* a folder half written, */
    assert_int_equal(symlink("..123", tmp), 0);          /* a link not yet renamed, */
    assert_int_equal(unlink(b), 0);                      /* a name not yet linked, */
    assert_int_equal(symlink("..data/stale", stale), 0); /* and one not yet swept */
    write_it(&p);
    assert_content("b", "y");
    assert_int_equal(access(half, F_OK), -1);
    assert_int_equal(entries(), 4);
}

FACT(paths_are_cleaned_and_replaced)
{
    AUTO(payload_done) struct payload p = { 0 };
    add(&p, "a//./b", "first", 0644);
    add(&p, "./a/b/", "second", 0600);
    assert_int_equal(p.len, 1);
    assert_string_equal(p.files[0].path, "a/b");
    assert_int_equal(p.files[0].mode, 0600);
    assert_non_null(payload_find(&p, "a/b"));
    assert_null(payload_find(&p, "a"));
}

FACT(paths_that_lead_away_are_refused)
{
    static const char *const bad[] = { "",     "/",      "/etc/passwd", "..", "../x", "a/../../x",
                                       "a/..", "..data", "..hidden/x",  ".",  "./.." };
    AUTO(payload_done) struct payload p = { 0 };
    AUTO(free) char *huge = xmalloc(5001), *long_name = xmalloc(301);
    memset(huge, 'a', 5000);
    huge[5000] = '\0';
    memset(long_name, 'a', 300);
    long_name[300] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct err err = ERR_INIT;
        AUTO(free) char *want = xasprintf("invalid path \"%s\": must be relative, without \"..\"", bad[i]);
        assert_int_equal(payload_add(&p, bad[i], "x", 1, 0644, no_owner, &err), -EINVAL);
        assert_string_equal(err.msg, want);
    }
    assert_int_equal(payload_add(&p, huge, "x", 1, 0644, no_owner, NULL), -EINVAL);
    assert_int_equal(payload_add(&p, long_name, "x", 1, 0644, no_owner, NULL), -EINVAL);
    assert_int_equal(payload_add(&p, NULL, "x", 1, 0644, no_owner, NULL), -EINVAL);
    assert_int_equal(p.len, 0);
    add(&p, "x.y/..z", "x", 0644); /* dots elsewhere are fine */
    add(&p, ".hidden", "x", 0644);
}

FACT(a_name_behind_a_dot_may_begin_with_two_dots)
{
    AUTO(payload_done) struct payload p = { 0 };
    add(&p, "./..data", "d", 0644);
    add(&p, "./..data_tmp", "t", 0644);
    for (int i = 0; i < 2; i++) {
        add(&p, "./..a", i ? "new" : "old", 0644);
        write_it(&p);
        assert_content("..a", i ? "new" : "old");
        assert_content("..data/..data", "d");
        assert_content("..data_tmp", "t");
    }
}

FACT(a_first_token_joins_the_version_and_a_renewed_one_replaces_it)
{
    AUTO(payload_done) struct payload p = { 0 };
    add(&p, "namespace", "ns", 0644);
    write_it(&p);
    AUTO(free) char *early = shown_folder();
    for (int i = 0; i < 2; i++) {
        add(&p, "d/token", i ? "renewed" : "first", 0600);
        p.files[p.last_added].is_token = true;
        write_it(&p);
        AUTO(free) char *shown = shown_folder();
        assert_content("d/token", i ? "renewed" : "first");
        assert_int_equal(str_eq(shown, early), i == 0);
    }
}

FACT(a_removed_file_is_noticed_and_written_again)
{
    AUTO(payload_done) struct payload p = { 0 };
    add(&p, "d/a", "x", 0644);
    write_it(&p);
    const int64_t written_ns = clock_wall_ns();
    assert_false(volume_content_is_changed(fact_folder(), written_ns));
    assert_int_equal(unlink(fact_path("d/a")), 0);
    while (!volume_content_is_changed(fact_folder(), written_ns)) { /* The clock of the file system is coarse. */
        assert_true(clock_wall_ns() - written_ns < 60 * NS_PER_S);
        assert_int_equal(chmod(fact_path("d"), 0755), 0);
    }
    write_it(&p);
    assert_content("d/a", "x");
    assert_true(volume_content_is_changed(fact_path("missing"), written_ns));
}

FACT(a_file_and_a_folder_of_one_name_leave_the_old_content)
{
    AUTO(payload_done) struct payload good = { 0 }, bad = { 0 };
    struct err err = ERR_INIT;
    add(&good, "a", "x", 0644);
    write_it(&good);
    add(&bad, "a", "x", 0644);
    add(&bad, "a/b", "y", 0644);
    for (int i = 0; i < 3; i++)
        assert_true(payload_write(fact_folder(), &bad, &err) < 0);
    assert_true(str_has_prefix(err.msg, fact_folder()));
    assert_content("a", "x");
    assert_int_equal(entries(), 3); /* failed tries leave nothing */
}

FACT(bytes_are_bytes)
{
    AUTO(payload_done) struct payload p = { 0 };
    struct err err = ERR_INIT;
    AUTO(free) char *path = in_dir("bin");
    struct stat st;
    assert_int_equal(payload_add(&p, "bin", "\0\xff\0x", 4, 0644, no_owner, &err), 0);
    assert_int_equal(payload_add(&p, "empty", NULL, 0, 0644, no_owner, &err), 0);
    write_it(&p);
    write_it(&p);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_size, 4);
}

FACT(the_bytes_and_files_of_a_payload_are_limited_also_if_they_replace_each_other)
{
    const size_t mebibyte = 1 << 20;
    AUTO(payload_done) struct payload large = { 0 }, many = { 0 };
    AUTO(free) char *data = xcalloc(mebibyte, 1);
    struct err err = ERR_INIT;

    for (int i = 0; i < 64; i++)
        assert_int_equal(payload_add(&large, "a", data, mebibyte, 0644, no_owner, NULL), 0);
    assert_int_equal(payload_add(&large, "b", data, 1, 0644, no_owner, &err), -E2BIG);
    assert_string_equal(err.msg, "with the file \"b\", the volume's sources exceed 64 MiB or 200000 files");
    many.added_files = 200000 - 1;
    add(&many, "a", "", 0644);
    assert_int_equal(payload_add(&many, "a", "", 0, 0644, no_owner, NULL), -E2BIG);
}
