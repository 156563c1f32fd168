/* SPDX-License-Identifier: Apache-2.0 */
#include "base/disk_use.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/mem.h"
#include "fact.h"

static int64_t bytes, files;

FACT(a_tree_a_file_and_a_missing_path_are_measured)
{
    const char *file = fact_file("tree/sub/file", "text");

    assert_int_equal(path_measure(fact_path("tree"), &bytes, &files, NULL), 0);
    assert_int_equal(files, 3);
    assert_int_equal(path_measure(file, &bytes, &files, NULL), 0);
    assert_int_equal(files, 1);
    assert_int_equal(path_measure(fact_path("missing/too"), &bytes, &files, NULL), 0);
    assert_int_equal(bytes + files, 0);
}

FACT(a_lack_of_descriptors_is_an_error_at_each_step)
{
    struct rlimit before;
    const int lowest_free = dup(STDERR_FILENO);

    (void)close(lowest_free);
    (void)fact_file("tree/sub/file", "text");
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    for (int spare = 0; spare < 3; spare++) {
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ lowest_free + spare, before.rlim_max }), 0);
        const int r = path_measure(fact_path("tree"), &bytes, &files, NULL);
        const int64_t use = path_disk_use(fact_path("tree"), &files);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
        assert_int_equal(r, -EMFILE);
        assert_true(use == -1 && files == -1);
    }
}

FACT(a_tree_of_any_depth_is_measured_with_four_descriptors)
{
    enum { DEPTH = 3000 };
    struct rlimit before;

    (void)fact_file("tree/file", "text");
    int fd = open(fact_path("tree"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int lowest_free = fd;
    for (int i = 0; i < DEPTH; i++) { /* Whichever order the entries have, the walk must return to each level. */
        AUTO(close) int parent_fd = fd;
        assert_int_equal(mkdirat(parent_fd, "before", 0700), 0);
        assert_int_equal(mkdirat(parent_fd, "deeper", 0700), 0);
        assert_int_equal(mkdirat(parent_fd, "after", 0700), 0);
        fd = openat(parent_fd, "deeper", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    }
    (void)close(fd);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ lowest_free + 4, before.rlim_max }), 0);
    const int r = path_measure(fact_path("tree"), &bytes, &files, NULL);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(path_remove_tree(fact_path("tree"), NULL), 0);
    assert_int_equal(r, 0);
    assert_int_equal(files, 2 + 3 * DEPTH);
}

FACT(a_file_with_hard_links_counts_once)
{
    const char *file = fact_file("tree/sub/file", "text");
    int64_t bytes_before;

    assert_int_equal(path_measure(fact_path("tree"), &bytes_before, &files, NULL), 0);
    for (int i = 0; i < 6; i++)
        assert_int_equal(link(file, fact_path("tree/%d", i)), 0);
    assert_int_equal(path_measure(fact_path("tree"), &bytes, &files, NULL), 0);
    assert_int_equal(bytes, bytes_before);
    assert_int_equal(files, 3);
}

/* The linker redirects the walk's statx() here. The directory of the first file that it finds leaves the tree. */
static bool moves_away;
__typeof__(statx) __real_statx, __wrap_statx;
int __wrap_statx(int dirfd, const char *path, int flags, unsigned mask, struct statx *ret)
{
    if (TAKE(moves_away, false))
        assert_int_equal(rename(fact_path("tree/top/%s", path), fact_path("outside/moved")), 0);
    return __real_statx(dirfd, path, flags, mask, ret);
}

FACT(the_walk_stays_in_the_tree_if_its_directory_is_moved_out)
{
    (void)fact_file("tree/top/a/sub/a", "text");
    (void)fact_file("tree/top/b/sub/b", "text");
    (void)fact_file("outside/file", "text");
    moves_away = true;
    assert_int_equal(path_measure(fact_path("tree"), &bytes, &files, NULL), 0);
    assert_false(moves_away);
    assert_int_equal(files, 8);
}
