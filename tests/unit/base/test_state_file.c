/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/log.h"
#include "base/state_file.h"
#include "fact.h"

static int log_fd = -1;

static void capture_log(void)
{
    log_fd = open(fact_path("log"), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    assert_true(log_fd >= 0);
    log_set_fd(log_fd);
}

static void release_log(void)
{
    log_set_fd(STDERR_FILENO);
    (void)close(log_fd);
}

EACH_FACT(capture_log, release_log);

static size_t log_lines(void)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    size_t lines = 0;
    assert_int_equal(file_read(AT_FDCWD, fact_path("log"), &text, NULL), 0);
    for (const char *at = buf_str(&text); *at; at++)
        lines += *at == '\n';
    return lines;
}

static int accept_good(void *user, const char *text, size_t len, struct err *err)
{
    (void)user;
    return str_has_prefix(text, "good") && len == strlen(text) ? 0 : err_set(err, -EINVAL, "it is not good");
}

static int load(unsigned flags, struct err *err)
{
    const struct state_file file = {
        .path = fact_path("state"), .max_bytes = 64, .version = 1, .flags = flags, .parse = accept_good
    };
    return state_file_load(&file, err);
}

FACT(a_damaged_file_is_set_aside_and_replaces_the_one_before)
{
    static const char *const texts[] = { "", "{\"version\":1}", "{\"version\":", "goo" };
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        (void)fact_file("state", texts[i]);
        assert_int_equal(load(0, NULL), STATE_FILE_DAMAGED);
        assert_int_equal(load(0, NULL), STATE_FILE_ABSENT);
        fact_file_says("state.damaged", texts[i]);
        assert_int_equal(log_lines(), i + 1);
    }
}

FACT(a_file_that_is_too_large_or_a_directory_is_damaged)
{
    (void)fact_file("state", "good, but much longer than the sixty-four bytes that this file may have");
    assert_int_equal(load(STATE_FILE_CACHE, NULL), STATE_FILE_DAMAGED);
    assert_false(path_exists(fact_path("state.damaged")));
    assert_int_equal(mkdir(fact_path("state"), 0700), 0);
    assert_int_equal(load(0, NULL), STATE_FILE_DAMAGED);
    assert_int_equal(load(0, NULL), STATE_FILE_ABSENT);
}

FACT(a_file_is_deleted_if_it_cannot_be_renamed)
{
    (void)fact_file("state", "bad");
    (void)fact_file("state.damaged/in-the-way", "");
    assert_int_equal(load(0, NULL), STATE_FILE_DAMAGED);
    assert_false(path_exists(fact_path("state")));
}

FACT(a_file_of_another_process_stays_and_is_reported_once)
{
    (void)fact_file("state", "bad");
    assert_int_equal(load(STATE_FILE_READ_ONLY, NULL), STATE_FILE_DAMAGED);
    assert_int_equal(load(STATE_FILE_READ_ONLY, NULL), STATE_FILE_DAMAGED);
    fact_file_says("state", "bad");
    assert_int_equal(log_lines(), 1);
}

FACT(a_newer_format_is_refused_even_if_there_is_a_backup)
{
    struct err err = ERR_INIT;
    assert_int_equal(state_file_save(fact_path("state"), "good", 4, 0, NULL), 0);
    (void)fact_file("state", "{\"version\":2}");
    assert_int_equal(load(STATE_FILE_BACKUP, &err), -ENOTSUP);
    assert_non_null(strstr(err.msg, fact_path("state")));
    assert_non_null(strstr(err.msg, "newer"));
    fact_file_says("state", "{\"version\":2}");
}

FACT(an_error_of_the_read_is_not_damage)
{
    struct rlimit limit;
    (void)fact_file("state", "good");
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, limit.rlim_max }), 0);
    const int r = load(0, NULL);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(r, -EMFILE);
    assert_int_equal(load(0, NULL), 0);
    assert_int_equal(log_lines(), 0);
}

FACT(the_backup_replaces_a_damaged_file_behind_a_symlink)
{
    struct stat st;
    assert_int_equal(symlink(fact_file("target", "good 1"), fact_path("state")), 0);
    assert_int_equal(load(STATE_FILE_BACKUP, NULL), 0);
    (void)fact_file("target", "bad");
    assert_int_equal(load(STATE_FILE_BACKUP, NULL), 0);
    fact_file_says("target", "good 1");
    fact_file_says("state.backup", "good 1");
    fact_file_says("state.damaged", "bad");
    assert_true(lstat(fact_path("state"), &st) == 0 && S_ISLNK(st.st_mode));
    assert_int_equal(log_lines(), 1);
}

FACT(a_backup_is_exact_after_a_shorter_save_and_is_never_written_through_a_link)
{
    assert_int_equal(state_file_save(fact_path("state"), "good and long", 13, 0, NULL), 0);
    assert_int_equal(state_file_save(fact_path("state"), "good", 4, 0, NULL), 0);
    fact_file_says("state.backup", "good");
    assert_int_equal(link(fact_path("state.backup"), fact_path("other")), 0);
    assert_int_equal(state_file_save(fact_path("state"), "good 2", 6, 0, NULL), 0);
    fact_file_says("other", "good");
    fact_file_says("state.backup", "good 2");
}

FACT(a_removed_file_does_not_come_back_from_its_backup)
{
    assert_int_equal(state_file_save(fact_path("state"), "good", 4, 0, NULL), 0);
    assert_int_equal(unlink(fact_path("state")), 0);
    assert_int_equal(load(STATE_FILE_BACKUP, NULL), STATE_FILE_ABSENT);
    state_file_remove(fact_path("state"));
    assert_false(path_exists(fact_path("state.backup")));
}

static int write_result;

static int fake_write(struct write_retry *retry, struct err *err)
{
    (void)retry;
    const int r = TAKE(write_result, 0);
    return r < 0 ? err_errno(err, -r, "write") : 0;
}

FACT(only_a_full_or_read_only_disk_postpones_a_write)
{
    AUTO(loop_free) struct loop *loop = NULL;
    struct write_retry retry = { .fn = NULL };
    assert_int_equal(loop_new(&loop, NULL), 0);
    write_result = -EIO;
    assert_int_equal(write_retry_start(&retry, loop, "test", fake_write, NULL), -EIO);
    assert_false(loop_timer_running(&retry.timer));
    write_result = -EROFS;
    assert_int_equal(write_retry_start(&retry, loop, "test", fake_write, NULL), 0);
    assert_true(loop_timer_running(&retry.timer));
    write_retry_stop(&retry);
}
