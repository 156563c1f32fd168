/* SPDX-License-Identifier: Apache-2.0 */
#include "io/local.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/file.h"
#include "fact.h"

enum { MAX_BYTES = 1000, MAX_FILES = 5 };

static void put(const char *name, size_t len)
{
    AUTO(free) char *text = xcalloc(1, len + 1);
    AUTO(close) int fd = open(fact_path("%s", name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    memset(text, 'x', len);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, len), (ssize_t)len);
}

static bool there(const char *name)
{
    return access(fact_path("%s", name), F_OK) == 0;
}

static int count(int dirfd, const char *name, void *user)
{
    (void)dirfd, (void)name;
    ++*(int *)user;
    return 0;
}

static int files(void)
{
    int n = 0;
    assert_int_equal(path_each(fact_folder(), count, &n, NULL), 0);
    return n;
}

static int rotate(void)
{
    struct err err = ERR_INIT;
    return log_files_rotate(fact_path("0.log"), MAX_BYTES, MAX_FILES, &err);
}

FACT(small_log_stays)
{
    put("0.log", MAX_BYTES);
    assert_int_equal(rotate(), -EAGAIN);
    assert_true(there("0.log"));
}

FACT(large_log_is_renamed_and_the_one_before_compressed)
{
    put("0.log", MAX_BYTES + 1);
    put("0.log.20200101-000000", MAX_BYTES + 1);
    assert_int_equal(rotate(), 0);
    assert_false(there("0.log"));
    assert_true(there("0.log.20200101-000000.gz"));
    assert_int_equal(files(), 2);
}

FACT(oldest_go_beyond_the_number)
{
    put("0.log", MAX_BYTES + 1);
    for (int i = 1; i <= 6; i++) {
        AUTO(free) char *name = xasprintf("0.log.2020010%d-000000.gz", i);
        put(name, 10);
    }
    assert_int_equal(rotate(), 0);
    assert_int_equal(files(), MAX_FILES - 1); /* with the new 0.log as many as there may be */
    assert_false(there("0.log.20200103-000000.gz"));
    assert_true(there("0.log.20200104-000000.gz"));
}

FACT(bursts_are_kept_with_the_mode_of_their_log)
{
    struct stat st;

    put("0.log", MAX_BYTES * 2);
    put("0.log.20200101-000000.gz", MAX_BYTES * 2);
    put("0.log.20200102-000000", MAX_BYTES * MAX_FILES * 2);
    assert_int_equal(rotate(), 0);
    assert_int_equal(files(), 3);
    assert_int_equal(stat(fact_path("0.log.20200102-000000.gz"), &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
}

FACT(the_files_before_a_flood_are_removed_to_keep_the_total_size)
{
    put("0.log", MAX_BYTES + 1);
    put("0.log.20200101-000000.gz", 10);
    put("0.log.20200102-000000", 0);
    assert_int_equal(truncate(fact_path("0.log.20200102-000000"), 300 << 20), 0);
    assert_int_equal(rotate(), 0);
    assert_int_equal(files(), 1);
}

FACT(a_log_that_has_filled_within_seconds_stays_uncompressed)
{
    put("0.log", MAX_BYTES + 1);
    put("0.log.20200101-000000", MAX_BYTES + 1);
    put("0.log.29990101-000000", MAX_BYTES + 1);
    assert_int_equal(rotate(), 0);
    assert_true(there("0.log.20200101-000000") && there("0.log.29990101-000000"));
}

FACT(an_overflow_file_is_named_after_its_last_write)
{
    const struct timespec times[2] = { { .tv_sec = 86400 }, { .tv_sec = 86400 } };

    put("0.log", MAX_BYTES + 1);
    put("0.log.overflow", MAX_BYTES * 2);
    assert_int_equal(utimensat(AT_FDCWD, fact_path("0.log.overflow"), times, 0), 0);
    assert_int_equal(rotate(), 0);
    assert_true(there("0.log.19700102-000000.gz"));
    assert_int_equal(files(), 2);
}

FACT(a_recent_overflow_file_that_does_not_fit_is_compressed)
{
    put("0.log", MAX_BYTES * MAX_FILES);
    put("0.log.overflow", MAX_BYTES * MAX_FILES);
    put("0.log.29990101-000000", 1);
    assert_int_equal(utimensat(AT_FDCWD, fact_path("0.log.overflow"), (struct timespec[2]){ { 0 } }, 0), 0);
    assert_int_equal(rotate(), 0);
    assert_true(there("0.log.19700101-000000.gz"));
}

FACT(leftovers_of_a_compression_displace_no_log)
{
    put("0.log", MAX_BYTES + 1);
    put("0.log.20200101-000000.gz", 10);
    put("0.log.20200102-000000", 10);
    put("0.log.20200102-000000.gz", 0);
    put("0.log.20200103-000000", 10);
    put("0.log.20200103-000000.tmp", 0);
    assert_int_equal(rotate(), 0);
    assert_true(there("0.log.20200101-000000.gz") && there("0.log.20200102-000000.gz"));
    assert_true(there("0.log.20200103-000000.gz"));
    assert_int_equal(files(), MAX_FILES - 1);
}

FACT(a_log_that_was_not_reopened_gets_its_name_back)
{
    put("0.log", MAX_BYTES + 1);
    put("0.log.20200101-000000", 10);
    assert_int_equal(rotate(), 0);
    assert_int_equal(rotate(), -ENOENT);
    assert_int_equal(log_files_restore(fact_path("0.log"), NULL), 0);
    assert_int_equal(file_stamp(fact_path("0.log")).size_bytes, MAX_BYTES + 1);
    put("0.log.20200102-000000", 10);
    assert_int_equal(log_files_restore(fact_path("0.log"), NULL), 0);
    assert_int_equal(files(), 3);
}

FACT(a_pipe_among_the_rotated_holds_up_nobody)
{
    const char *pipe = fact_path("0.log.20260101-000000");
    assert_int_equal(mkfifo(pipe, 0600), 0);
    put("0.log", MAX_BYTES + 1);
    assert_int_equal(rotate(), 0);
    assert_false(there("0.log"));
}

FACT(logs_of_runs_that_are_long_over_share_their_room)
{
    put("0.log", 5000);
    put("1.log", 5000);
    put("2.log.20200101-000000.gz", 100);
    put("2.log", 100);
    put("10.log", 100);
    put("11.log", 5000);
    put("other", 5000);
    log_files_prune(fact_path("10.log"), 20 * 1024);
    assert_true(there("11.log") && there("other")); /* not for it to judge */
    assert_true(there("10.log") && there("2.log") && there("2.log.20200101-000000.gz") && there("1.log"));
    assert_false(there("0.log"));
    log_files_prune(fact_path("2.log"), 0);
    assert_true(there("10.log"));
    assert_int_equal(files(), 3);
}
