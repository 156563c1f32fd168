/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "base/dir_watch.h"
#include "base/file.h"
#include "base/log.h"
#include "fact.h"

static struct loop *loop;
static struct dir_watch watch;
static unsigned scans;
static int init_errno, add_errno, log_fd;

int real_init(int flags) __asm__("__real_inotify_init1");
int failing_init(int flags) __asm__("__wrap_inotify_init1");
int real_add(int fd, const char *path, uint32_t mask) __asm__("__real_inotify_add_watch");
int failing_add(int fd, const char *path, uint32_t mask) __asm__("__wrap_inotify_add_watch");

int failing_init(int flags)
{
    errno = init_errno;
    return init_errno ? -1 : real_init(flags);
}

int failing_add(int fd, const char *path, uint32_t mask)
{
    errno = add_errno;
    return add_errno ? -1 : real_add(fd, path, mask);
}

static void count_scan(struct dir_watch *w)
{
    (void)dir_watch_add(w, fact_path("dir"));
    scans++;
}

static const struct dir_watch_kind kind = { .name = "test", .events = IN_CREATE, .scan = count_scan };

static void setup(void)
{
    scans = 0;
    assert_int_equal(path_mkdirs(fact_path("dir"), 0700, NULL), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
    log_fd = open(fact_file("log", ""), O_WRONLY | O_CLOEXEC);
    log_set_fd(log_fd);
}

static void teardown(void)
{
    dir_watch_done(&watch);
    loop = loop_free(loop);
    log_set_fd(STDERR_FILENO);
    cleanup_close(&log_fd);
}

EACH_FACT(setup, teardown);

static void start_first_scan(void)
{
    dir_watch_init(&watch, loop, &kind, "/dir");
    count_scan(&watch);
}

static void wait_for_next_scan(int64_t max_ms)
{
    const unsigned before = scans;

    dir_watch_wait(&watch, max_ms);
    while (scans == before)
        (void)loop_once(loop, 20);
}

FACT(a_change_during_a_scan_causes_one_more_scan_after_it)
{
    start_first_scan();
    (void)fact_file("dir/a", "");
    for (int i = 0; i < 3; i++)
        (void)loop_once(loop, 0);
    assert_int_equal(scans, 1);
    wait_for_next_scan(DIR_WATCH_UNTIL_CHANGE);
    dir_watch_wait(&watch, DIR_WATCH_UNTIL_CHANGE);
    assert_false(loop_timer_running(&watch.timer));
}

FACT(a_missing_directory_causes_no_warning_and_no_polling)
{
    assert_int_equal(rmdir(fact_path("dir")), 0);
    start_first_scan();
    dir_watch_wait(&watch, DIR_WATCH_UNTIL_CHANGE);
    assert_false(loop_timer_running(&watch.timer));
    fact_file_says("log", "");
}

static void assert_polls_until_inotify_works(void)
{
    AUTO(buf_done) struct buf log = BUF_TEXT;

    start_first_scan();
    wait_for_next_scan(0);
    init_errno = add_errno = 0;
    wait_for_next_scan(DIR_WATCH_UNTIL_CHANGE);
    (void)fact_file("dir/a", "");
    wait_for_next_scan(DIR_WATCH_UNTIL_CHANGE);
    dir_watch_wait(&watch, DIR_WATCH_UNTIL_CHANGE);
    assert_false(loop_timer_running(&watch.timer));
    assert_int_equal(file_read(AT_FDCWD, fact_path("log"), &log, NULL), 0);
    assert_non_null(strstr(buf_str(&log), "cannot watch a directory, polling instead"));
    assert_string_equal(strchr(buf_str(&log), '\n'), "\n");
}

FACT(without_an_inotify_instance_there_is_one_warning_and_polling)
{
    init_errno = EMFILE;
    assert_polls_until_inotify_works();
}

FACT(at_the_limit_of_watches_there_is_one_warning_and_polling)
{
    add_errno = ENOSPC;
    assert_polls_until_inotify_works();
}
