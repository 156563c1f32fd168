/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "fact.h"
#include "tree.h"

FACT(paths_are_cleaned_or_refused)
{
    static const struct {
        const char *path, *clean; /* NULL: refused */
    } cases[] = {
        { "a", "a" },
        { "./a/./b/", "a/b" },
        { "/a//b", "a/b" },
        { "///", "" },
        { ".", "" },
        { "", "" },
        { "a..b/...", "a..b/..." },
        { "..", NULL },
        { "a/../b", "b" },
        { "a/..", "" },
        { "a/../../b", NULL },
        { "a/b/../../c/./..", "" },
        { "a/b//../c", "a/c" },
        { "/../a", NULL },
        { ".../a", ".../a" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char clean[LIMIT_PATH_BYTES];
        int rc = entry_clean_path(cases[i].path, clean, NULL);
        if (rc == 0 ? !str_eq(clean, cases[i].clean) : cases[i].clean != NULL)
            fail_msg("'%s': %d '%s'", cases[i].path, rc, rc ? "" : clean);
    }
}

FACT(long_and_deep_paths_are_refused)
{
    static const char *const parts[] = {
        "a/",
        "nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn/",
    };
    char clean[LIMIT_PATH_BYTES];
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        AUTO(buf_done) struct buf b = BUF_INIT(MIB);
        for (int n = 0; n < LIMIT_IMAGE_PATH_DEPTH + 1; n++)
            buf_puts(&b, parts[i]);
        assert_int_equal(entry_clean_path(buf_str(&b), clean, NULL), -ENAMETOOLONG);
    }
    AUTO(buf_done) struct buf name = BUF_INIT(MIB);
    for (int n = 0; n < 256; n++)
        buf_putc(&name, 'n');
    assert_int_equal(entry_clean_path(buf_str(&name), clean, NULL), -ENAMETOOLONG);
    assert_int_equal(entry_clean_path(buf_str(&name) + 1, clean, NULL), 0);
}

struct world {
    struct below below;
    struct buf list;
    struct tree tree;
    struct err err;
};
static struct world *w;

static void set_up(void)
{
    w = NEW(struct world);
    w->below = (struct below){ .fds = { open(fact_folder(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) }, .len = 1 };
    buf_init(&w->list, SIZE_MAX);
}

static void tear_down(void)
{
    tree_done(&w->tree);
    buf_done(&w->list);
    (void)close(w->below.fds[0]);
    free(w);
}
EACH_FACT(set_up, tear_down);

static void add(enum entry_kind kind, const char *path, const char *link)
{
    entry_list_add(&w->list, &(struct entry){ .kind = kind, .path = path, .link = link, .mode = 0700 });
}

static int build(const struct below *below)
{
    const struct tree_opts opts = { .list = { w->list.data, w->list.len, 1000, 0 }, .below = below };
    tree_done(&w->tree);
    return tree_build(&w->tree, &opts, &w->err);
}

/* Returns the mode of the inode at a path without symlinks, or 0. */
static uint32_t mode_at(const char *path)
{
    AUTO(strv_free) char **names = strv_split(path, '/');
    const struct inode *inode = w->tree.inodes.root;
    for (char **name = names; inode && *name; name++)
        inode = inodes_lookup(&w->tree.inodes, inode, *name);
    return inode ? inode->mode : 0;
}

FACT(links_are_followed_within_the_root)
{
    static const char *const links[][2] = {
        { "up", "../../../../../../.." },
        { "etc", "/etc2" },
        { "self", "self" },
        { "a", "b" },
        { "b", "c/d" },
        { "abs", "/a/x" },
        { "proc", "/proc2/self/root" },
        { "dot", "." },
        { "chain", "up/up/etc" },
    };
    static const char *const files[][2] = {
        { "up/1", "1" },
        { "up/etc/2", "etc2/2" },
        { "a/3", "c/d/3" },
        { "abs/4", "c/d/x/4" },
        { "proc/5", "proc2/self/root/5" },
        { "dot/dot/6", "6" },
        { "new/deep/7", "new/deep/7" },
        { "chain/8", "etc2/8" },
    };
    for (size_t i = 0; i < ARRAY_LEN(links); i++)
        add(ENTRY_SYMLINK, links[i][0], links[i][1]);
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        add(ENTRY_FILE, files[i][0], "");
    assert_int_equal(build(&w->below), 0);
    assert_false(w->tree.is_literal);
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        if (!S_ISREG(mode_at(files[i][1])))
            fail_msg("%s is not at %s", files[i][0], files[i][1]);
    add(ENTRY_FILE, "self/f", "");
    assert_int_equal(build(&w->below), -ELOOP);
    assert_string_equal(w->err.msg, "'self/f': too many symbolic links");
}

FACT(implied_directories_look_like_those_below)
{
    assert_int_equal(mkdirat(w->below.fds[0], "tmp", 0755), 0);
    assert_int_equal(fchmodat(w->below.fds[0], "tmp", 01777, 0), 0);
    add(ENTRY_FILE, "tmp/new/f", "");
    assert_int_equal(build(&w->below), 0);
    assert_int_equal(mode_at("tmp"), S_IFDIR | 01777);
    assert_int_equal(mode_at("tmp/new"), S_IFDIR | 0755);
    assert_true(w->tree.is_literal);
}

FACT(links_below_are_followed)
{
    assert_int_equal(symlinkat("usr/lib", w->below.fds[0], "lib"), 0);
    add(ENTRY_FILE, "lib/f", "");
    assert_int_equal(build(&w->below), 0);
    assert_int_equal(mode_at("usr/lib/f"), S_IFREG | 0700);
    assert_int_equal(mode_at("lib"), 0);
}

FACT(a_file_is_no_directory)
{
    add(ENTRY_FILE, "file", "");
    add(ENTRY_FILE, "file/f", "");
    assert_int_equal(build(&w->below), -ENOTDIR);
    assert_string_equal(w->err.msg, "'file/f': 'file' is not a directory");
}

FACT(a_hard_link_cannot_replace_the_directory_of_its_target)
{
    add(ENTRY_FILE, "a/b/f", "");
    add(ENTRY_HARDLINK, "a", "a/b/f");
    assert_int_equal(build(&w->below), -ENOENT);
}

FACT(a_whiteout_hides_only_what_is_below)
{
    (void)fact_file("old", "");
    add(ENTRY_WHITEOUT, ".wh.old", "");
    add(ENTRY_WHITEOUT, ".wh.never", "");
    assert_int_equal(build(&w->below), 0);
    assert_int_equal(mode_at("old"), S_IFCHR);
    assert_int_equal(mode_at("never"), 0);
}

FACT(a_directory_over_a_whiteout_is_opaque)
{
    assert_int_equal(mkdirat(w->below.fds[0], "d", 0755), 0);
    add(ENTRY_WHITEOUT, ".wh.d", "");
    add(ENTRY_FILE, "d/f", "");
    assert_int_equal(build(&w->below), 0);
    assert_string_equal(buf_str(&w->tree.opaque), "d");
}

FACT(a_layer_is_rejected_if_a_shortage_has_cost_it_a_whiteout)
{
    struct rlimit usual;
    int fd = -1;
    (void)fact_file("x", "");
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, usual.rlim_max }), 0);
    int rc = below_lookup(&w->below, "x", &fd, &w->err);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(rc, -EMFILE);
}

FACT(a_lower_layer_that_cannot_be_read_does_not_count_as_empty)
{
    add(ENTRY_WHITEOUT, ".wh.x", "");
    assert_int_equal(build(&(struct below){ .fds = { w->below.fds[0], -1 }, .len = 2 }), -EBADF);
}

FACT(a_guess_stands_if_only_the_root_depends_on_the_lower_layers)
{
    assert_int_equal(fchmod(w->below.fds[0], 0711), 0);
    add(ENTRY_DIRECTORY, "a", "");
    add(ENTRY_FILE, "a/f", "");
    add(ENTRY_HARDLINK, "b", "a/f");
    assert_int_equal(build(NULL), 0);
    assert_int_equal(tree_confirm(&w->tree, &w->below, &w->err), 1);
    assert_int_equal(w->tree.inodes.root->mode, S_IFDIR | 0711);
}

FACT(a_guess_fails_after_any_question_about_the_lower_layers)
{
    static const char *const paths[] = { "implied/.wh..wh.note", ".wh.a", ".wh..wh..opq" };
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        buf_clear(&w->list);
        add(ENTRY_WHITEOUT, paths[i], "");
        assert_int_equal(build(NULL), 0);
        assert_int_equal(tree_confirm(&w->tree, &w->below, &w->err), 0);
    }
}
