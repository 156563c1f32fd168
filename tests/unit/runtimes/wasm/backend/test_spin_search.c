/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/stat.h>

#include "backend_private.h"
#include "fact.h"
#include "tree.h"

static void create_tree(void)
{
    static const char *const entries[] = {
        "outside",
        "l0/top.txt",
        "l0/[id].js",
        "l0/site/.a",
        "l0/site/b.txt",
        "l0/site/b.map",
        "l0/site/sub/c.txt",
        "l0/empty/",
        "l0/mnt/shown",
        "l0/mnt/data/covered",
        "l0/links/in -> /top.txt",
        "l0/links/out -> ../../outside",
        "l0/links/self -> self",
        "l0/links/dir -> ../site/sub",
    };

    for (size_t i = 0; i < ARRAY_LEN(entries); i++)
        tree_add(entries[i], "", 0);
    AUTO(free) char *fifo = xasprintf("%s/site/fifo", tree_layers(1).items[0]);
    assert_int_equal(mkfifo(fifo, 0600), 0);
}
ALL_FACTS(create_tree, NULL);

static int collect(void *user, const struct spin_file *file, struct err *err)
{
    (void)err;
    strv_pushf(user, "%s%s ", file->path, file->content.path ? "" : "/");
    return 0;
}

static void expect_search(const struct spin_mount *mount, int64_t deadline_boot_ms, const char *expected)
{
    static const char *const excludes[] = { "site/*.map" }, *const volumes[] = { "/mnt/data" };
    AUTO(close) int root_fd = open(tree_layers(1).items[0], O_PATH | O_CLOEXEC);
    AUTO(strv_free) char **found = strv_new();
    AUTO(buf_done) struct buf got = BUF_TEXT;
    const struct search_input in = {
        root_fd, { volumes, 1 }, { excludes, 1 }, deadline_boot_ms, collect, (void *)&found
    };
    struct err err = ERR_INIT;

    if (search_mount(&in, mount, &err) < 0)
        buf_puts(&got, err.msg);
    strv_sort(found);
    for (char **path = found; *path; path++)
        buf_puts(&got, *path);
    assert_string_equal(buf_str(&got), expected);
}

FACT(a_mount_yields_the_regular_files_inside_the_image)
{
    static const char *const cases[][3] = {
        { "site", "/w", "/w/ /w/.a /w/b.txt /w/sub/c.txt " },
        { "./site/sub/", NULL, "/site/sub/ /site/sub/c.txt " },
        { "site/*", NULL, "/site/.a /site/b.txt " },
        { "s?te/**/*.txt", NULL, "/site/b.txt /site/sub/c.txt " },
        { "site/b.map", "x/y", "/x/y " },
        { "[id].js", NULL, "/[id].js " },
        { "empty", "/e", "/e/ " },
        { "links", "/l", "/l/ /l/dir/c.txt /l/in " },
        { "none/*", NULL, "" },
        { "/mnt/data", "/mnt/data", "" },
        { "../outside", "/o", "the image has no such file or directory" },
        { "top.txt", "/d/", "it is a file, but its destination is a directory" },
        { "mnt", "/m", "/m/ /m/shown " },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        expect_search(&(struct spin_mount){ cases[i][0], cases[i][1] }, INT64_MAX, cases[i][2]);
}

FACT(a_search_ends_at_its_deadline)
{
    expect_search(&(struct spin_mount){ "**/*", NULL }, -1, "collecting the files took longer than 120 s");
}
