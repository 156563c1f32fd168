/* SPDX-License-Identifier: Apache-2.0 */
#include "base/disk_use.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/file.h"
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

FACT(a_tree_that_is_too_deep_is_an_error_with_a_lower_bound)
{
    char name[256] = "";
    int fd = open(fact_path("."), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    (void)fact_file("file", "text");
    memset(name, 'x', sizeof(name) - 1);
    for (size_t len = 0; len <= LIMIT_PATH_BYTES; len += sizeof(name)) {
        AUTO(close) int parent_fd = fd;
        assert_int_equal(mkdirat(parent_fd, name, 0700), 0);
        fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    }
    (void)close(fd);
    assert_int_equal(path_measure(fact_path("."), &bytes, &files, NULL), -ENAMETOOLONG);
    assert_true(files > 2);
    assert_int_equal(path_remove_tree(fact_path("%s", name), NULL), 0);
}
