/* SPDX-License-Identifier: Apache-2.0 */
/* test_log_stream.c - files on disk, a real loop, real inotify. */
#include "logs/log_stream.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

static struct loop *loop;
static char path[64], aside[80];
static bool running;
static unsigned changes;
static struct log_options o; /* everything, once */
static struct log_stream *s;

static void on_change(void *user)
{
    (void)user;
    changes++;
}
static bool is_running(void *user)
{
    (void)user;
    return running;
}
static const struct log_stream_events events = { .on_change = on_change, .is_running = is_running };

static void setup(void)
{
    struct err err = ERR_INIT;
    running = true;
    changes = 0;
    snprintf(path, sizeof(path), "%s/0.log", fact_folder());
    snprintf(aside, sizeof(aside), "%s.20260101-000000", path);
    assert_int_equal(loop_new(&loop, &err), 0);
    log_options_init(&o);
}

static void teardown(void)
{
    s = log_stream_free(s);
    while (loop_once(loop, 0))
        ;
    loop = loop_free(loop);
}
EACH_FACT(setup, teardown);

static void append(const char *at, const char *text)
{
    int fd = open(at, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
}

static void open_stream(bool follow)
{
    struct err err = ERR_INIT;
    s = log_stream_free(s);
    o.follow = follow;
    if (log_stream_open(loop, path, &o, &events, &s, &err) < 0)
        fail_msg("%s", err.msg);
}

/* Turns the loop until a piece has been read; 0, END, WAIT or an error. */
static int read_piece(struct buf *out, struct err *err)
{
    int r;
    for (int64_t end_ms = clock_boot_ms() + 10000;
         (r = log_stream_read(s, out, 4096, err)) == LOG_STREAM_SOON && clock_boot_ms() < end_ms;)
        (void)loop_once(loop, 20);
    return r;
}

/* Everything there is now, then END or WAIT. */
static void reads(const char *text, int outcome)
{
    AUTO(buf_done) struct buf out = BUF_INIT(16u << 20);
    int r;
    while ((r = read_piece(&out, NULL)) == 0)
        ;
    assert_string_equal(buf_str(&out), text);
    assert_int_equal(r, outcome);
}

static void wait_change(void)
{
    unsigned before = changes;
    for (int64_t end_ms = clock_boot_ms() + 5000; changes == before && clock_boot_ms() < end_ms;)
        (void)loop_once(loop, 20);
    assert_true(changes > before);
}

/* Text that comes by and by. */
static void awaits(const char *text)
{
    AUTO(buf_done) struct buf out = BUF_INIT(1u << 20);
    int r;
    while ((r = read_piece(&out, NULL)) == 0 || (r == LOG_STREAM_WAIT && out.len < strlen(text)))
        if (r == LOG_STREAM_WAIT)
            wait_change();
    assert_string_equal(buf_str(&out), text);
}

#define L1  "2026-01-01T00:00:01.5Z stdout F one\n"
#define L2  "2026-01-01T00:00:02.5Z stderr F two\n"
#define L3A "2026-01-01T00:00:03.5Z stdout P thr\n"
#define L3B "2026-01-01T00:00:03.6Z stdout F ee\n"
#define L4  "2026-01-01T00:00:04.5Z stderr F four\n"

#define SINCE(s) .since_wall_ns = INT64_C(17672256##s) * NS_PER_S

FACT(each_option_alone)
{
    static const struct {
        struct log_options o;
        const char *want;
    } cases[] = {
        { GROUP(.has_tail = true, .tail_lines = 2), "three\nfour\n" },
        { GROUP(.has_tail = true), "" },
        { GROUP(.has_tail = true, .tail_lines = 99), "one\ntwo\nthree\nfour\n" },
        { GROUP(SINCE(03)), "three\nfour\n" },
        { GROUP(.limit_bytes = 5), "one\nt" },
        { GROUP(.timestamps = true),
          "2026-01-01T00:00:01.5Z one\n2026-01-01T00:00:02.5Z two\n2026-01-01T00:00:03.5Z three\n"
          "2026-01-01T00:00:04.5Z four\n" },
        { GROUP(.streams = LOG_STDERR), "two\nfour\n" },
        { GROUP(.has_tail = true, .tail_lines = 3, SINCE(04)), "four\n" },
    };
    append(path, L1 L2 L3A L3B L4);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        o = cases[i].o;
        o.streams = o.streams ? o.streams : LOG_STDOUT | LOG_STDERR;
        open_stream(false);
        reads(cases[i].want, LOG_STREAM_END);
    }
}

/* Time, stream and tag of a record at a second. */
#define CONMON(tag)        "2026-01-01T00:00:00.0+00:00 stdout " #tag " "
#define AT(s, stream, tag) "2026-01-01T00:00:0" #s ".0Z std" #stream " " #tag " "

FACT(a_line_may_have_several_records)
{
    static const char both[] = AT(
        1, out, P) "a"
                   "\n" AT(2, err, P) "x"
                                      "\n" AT(3, out, P) "b"
                                                         "\n" AT(4, err, F) "y"
                                                                            "\n" AT(5, err, F) "z"
                                                                                               "\n" AT(6, out, F) "c"
                                                                                                                  "\n";
    static const char open_end[] = AT(1, out, F) "one"
                                                 "\n" AT(2, out, P) "t"
                                                                    "\n" AT(3, err, F) "x"
                                                                                       "\n" AT(4, out, P) "wo"
                                                                                                          "\n";
    static const struct {
        const char *log;
        struct log_options o;
        const char *want;
    } cases[] = {
        { both, GROUP(.timestamps = false), "xy\nz\nabc\n" }, /* in the order in which they ended */
        { both, GROUP(.timestamps = true),
          "2026-01-01T00:00:02.0Z xy\n2026-01-01T00:00:05.0Z z\n2026-01-01T00:00:01.0Z abc\n" },
        { both, GROUP(.has_tail = true, .tail_lines = 1), "abc\n" },
        { both, GROUP(.has_tail = true, .tail_lines = 2), "z\nabc\n" },
        { both, GROUP(.has_tail = true, .tail_lines = 3), "xy\nz\nabc\n" },
        { both, GROUP(SINCE(06)), "abc\n" }, /* as new as its end */
        { both, GROUP(SINCE(04)), "xy\nz\nabc\n" },
        { both, GROUP(SINCE(07)), "" },
        { both, GROUP(.streams = LOG_STDERR), "xy\nz\n" },
        { both, GROUP(.limit_bytes = 6), "xy\nz\na" },
        { open_end, GROUP(.timestamps = false), "one\nx\ntwo" },
        { open_end, GROUP(.timestamps = true),
          "2026-01-01T00:00:01.0Z one\n2026-01-01T00:00:03.0Z x\n2026-01-01T00:00:02.0Z two" },
        { open_end, GROUP(.has_tail = true, .tail_lines = 1), "two" },
        { open_end, GROUP(.has_tail = true, .tail_lines = 2), "x\ntwo" },
        { open_end + sizeof(AT(1, out, F) "one") + sizeof(AT(2, out, P) "t"),
          GROUP(.has_tail = true, .tail_lines = 2, .timestamps = true),
          "2026-01-01T00:00:03.0Z x\n2026-01-01T00:00:04.0Z wo" }, /* the file begins in the middle of a line */
        { AT(1, out, F) "the supervisor has dropped one\r\n", GROUP(.timestamps = false),
          "the supervisor has dropped one\r\n" },
        { CONMON(F) "ls\r\n" CONMON(P) "10%\r\n" CONMON(F) "20%\r\n" CONMON(P) "$ \r\n", GROUP(.timestamps = false),
          "ls\n10%\r20%\n$ \r" }, /* a terminal's */
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)unlink(path);
        append(path, cases[i].log);
        o = cases[i].o;
        o.streams = o.streams ? o.streams : LOG_STDOUT | LOG_STDERR;
        open_stream(false);
        reads(cases[i].want, LOG_STREAM_END);
    }
}

FACT(the_last_lines_are_whole_however_long_they_are)
{
    AUTO(buf_done) struct buf log = BUF_INIT(32u << 20), want = BUF_INIT(32u << 20);
    AUTO(free) char *kilobytes = xmalloc(8193);
    memset(kilobytes, 'x', 8192);
    kilobytes[8192] = '\0';
    for (unsigned line = 0; line < 6; line++) {
        for (unsigned i = 0; i < 40 * line; i++) { /* up to 1.6 MB: more than is kept together */
            buf_printf(&log, "%s%s\n", AT(1, out, P), kilobytes);
            buf_printf(&want, "%s", line < 3 ? "" : kilobytes);
        }
        buf_printf(&log, "%s%u\n", AT(1, out, F), line);
        if (line >= 3)
            buf_printf(&want, "%u\n", line);
    }
    append(path, buf_str(&log));
    o.has_tail = true;
    o.tail_lines = 3;
    open_stream(false);
    reads(buf_str(&want), LOG_STREAM_END);
}

FACT(incomplete_records_are_read_or_skipped)
{
    AUTO(free) char *endless = xmalloc((3u << 20) + 1);
    memset(endless, 'x', 3u << 20);
    endless[3u << 20] = '\0';
    AUTO(free) char *without_end = xasprintf(L1 "2026-01-01T00:00:02Z stdout F %s\n" L2, endless);
    const char *const cases[][2] = {
        { "", "" },
        { L1 "2026-01-01T00:00:02Z stdout F cut o", "one\ncut o" }, /* its writer was cut off */
        { "rubbish\n" L1 "\n\n{}\n" L2, "one\ntwo\n" },
        { without_end, "one\ntwo\n" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)unlink(path);
        append(path, cases[i][0]);
        open_stream(false);
        reads(cases[i][1], LOG_STREAM_END);
    }
    (void)unlink(path);
    append(path, "");
    o.has_tail = true;
    o.tail_lines = 5;
    open_stream(false);
    reads("", LOG_STREAM_END);
}

FACT(tail_finds_lines_across_pieces)
{
    AUTO(buf_done) struct buf log = BUF_INIT(8u << 20), want = BUF_INIT(8u << 20);
    for (unsigned i = 0; i < 5000; i++) {
        buf_printf(&log, "2026-01-01T00:00:01Z stdout F line %04u of a log that is longer than a piece\n", i);
        if (i >= 2000)
            buf_printf(&want, "line %04u of a log that is longer than a piece\n", i);
    }
    append(path, buf_str(&log));
    o.has_tail = true;
    o.tail_lines = 3000;
    open_stream(false);
    reads(buf_str(&want), LOG_STREAM_END);
}

FACT(tail_returns_no_more_lines_while_the_log_grows)
{
    static const struct {
        int64_t lines;
        const char *at_request, *appended, *rest;
    } cases[] = {
        { 1, L1 L2, L4, "" },
        { 1, L1 L2 "2026-01-01T00:00:03Z stdout F thr", "ee\n" L4, "" },
        { 2, L2 "2026-01-01T00:00:03Z stdout F three and a ha", "lf\n" L4 L4, "three and a ha" },
    };

    o.has_tail = true;
    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        AUTO(buf_done) struct buf out = BUF_INIT(1u << 20);

        running = i % 2;
        o.tail_lines = cases[i / 2].lines;
        (void)unlink(path);
        append(path, cases[i / 2].at_request);
        open_stream(false);
        assert_int_equal(read_piece(&out, NULL), 0);
        assert_string_equal(buf_str(&out), "two\n");
        append(path, cases[i / 2].appended);
        reads(cases[i / 2].rest, LOG_STREAM_END);
    }
}

FACT(a_pipe_is_refused_without_blocking)
{
    AUTO(buf_done) struct buf out = BUF_INIT(1u << 20);
    AUTO(free) char *want = xasprintf("unable to open log file \"%s\": not a regular file", path);
    assert_int_equal(mkfifo(path, 0600), 0);
    for (int follow = 0; follow < 2; follow++) {
        struct err err = ERR_INIT;
        open_stream(follow);
        assert_int_equal(read_piece(&out, &err), -EINVAL);
        assert_string_equal(err.msg, want);
    }
}

FACT(a_link_is_no_log)
{
    AUTO(buf_done) struct buf out = BUF_INIT(1u << 20);
    struct err err = ERR_INIT;
    append(aside, "2026-01-01T00:00:00.000000000Z stdout F of the node\n");
    assert_int_equal(symlink(aside, path), 0);
    open_stream(false);
    assert_int_equal(read_piece(&out, &err), -ELOOP);
    assert_int_equal(out.len, 0);
}

FACT(a_pipe_in_place_of_the_next_file_is_passed_over)
{
    append(path, L1);
    open_stream(true);
    reads("one\n", LOG_STREAM_WAIT);
    assert_int_equal(rename(path, aside), 0);
    assert_int_equal(mkfifo(path, 0600), 0);
    reads("", LOG_STREAM_WAIT);
    running = false;
    log_stream_wake(s);
    reads("", LOG_STREAM_END);
}

FACT(a_stream_may_end_while_it_is_read)
{
    AUTO(buf_done) struct buf out = BUF_INIT(1u << 20);
    append(path, L1);
    for (int i = 0; i < 20; i++) {
        open_stream(false);
        assert_int_equal(log_stream_read(s, &out, 4096, NULL), LOG_STREAM_SOON);
        s = log_stream_free(s);
    }
    for (int i = 0; i < 20; i++)
        (void)loop_once(loop, 5);
    assert_int_equal(changes, 0);
}

FACT(an_absent_file_is_an_error_but_not_for_followers)
{
    AUTO(buf_done) struct buf out = BUF_INIT(1u << 20);
    struct err err = ERR_INIT;
    open_stream(false);
    assert_int_equal(read_piece(&out, &err), -ENOENT);
    assert_true(str_has_prefix(err.msg, "unable to open log file "));
    open_stream(true);
    reads("", LOG_STREAM_WAIT);
    append(path, L1);
    wait_change();
    reads("one\n", LOG_STREAM_WAIT);
}

/* Moves the log aside, with its last write at that time. */
static void rotate_at(time_t modified_s)
{
    const struct timespec times[2] = { { .tv_sec = modified_s }, { .tv_sec = modified_s } };
    AUTO(free) char *rotated = xasprintf("%s.%lld", path, (long long)modified_s);

    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
    assert_int_equal(rename(path, rotated), 0);
}

FACT(a_follower_catches_up_with_several_rotations)
{
    append(path, "2026-01-01T00:00:01Z stdout F old\n");
    rotate_at(100);
    append(path, "2026-01-01T00:00:02Z stdout F one\n");
    open_stream(true);
    reads("one\n", LOG_STREAM_WAIT);
    rotate_at(200);
    append(path, "2026-01-01T00:00:03Z stdout F two\n");
    rotate_at(300);
    append(path, "2026-01-01T00:00:04Z stdout P th\n");
    rotate_at(400);
    append(path, "2026-01-01T00:00:05Z stdout F ree\n");
    awaits("two\nthree\n");
}

FACT(a_burst_is_read_from_its_first_file)
{
    append(path, "2026-01-01T00:00:01Z stdout F old\n");
    rotate_at(100);
    append(path, "2026-01-01T00:00:02Z stdout F one\n");
    rotate_at((time_t)(clock_wall_ns() / NS_PER_S) - 1);
    append(path, "2026-01-01T00:00:03Z stdout F two\n");
    open_stream(false);
    reads("one\ntwo\n", LOG_STREAM_END);
}

FACT(the_last_lines_are_found_in_the_files_of_a_burst)
{
    const time_t now_s = (time_t)(clock_wall_ns() / NS_PER_S);
    static const char *const tails[] = {
        "", "four\n", "three\nfour\n", "two\nthree\nfour\n", "one\ntwo\nthree\nfour\n", "one\ntwo\nthree\nfour\n"
    };

    append(path, "2026-01-01T00:00:01Z stdout F old\n");
    rotate_at(100);
    append(path, "2026-01-01T00:00:02Z stdout F one\n2026-01-01T00:00:03Z stderr P fo\n");
    rotate_at(now_s - 2);
    append(path, "2026-01-01T00:00:04Z stdout F two\n2026-01-01T00:00:05Z stdout P th\n");
    rotate_at(now_s - 1);
    append(path, "2026-01-01T00:00:06Z stdout F ree\n2026-01-01T00:00:07Z stderr F ur\n");
    o.has_tail = true;
    for (size_t i = 0; i < ARRAY_LEN(tails); i++) {
        o.tail_lines = (int64_t)i;
        open_stream(false);
        reads(tails[i], LOG_STREAM_END);
    }
}

FACT(a_late_rotation_does_not_hide_the_last_lines)
{
    append(path, "2026-01-01T00:00:01Z stdout F old\n");
    rotate_at(100);
    append(path, "2026-01-01T00:00:02Z stdout F one\n");
    rotate_at(200);
    append(path, "");
    open_stream(false);
    reads("one\n", LOG_STREAM_END);
    o.has_tail = true;
    o.tail_lines = 2;
    open_stream(false);
    reads("one\n", LOG_STREAM_END);
}

FACT(a_follower_moves_from_a_rotated_file_to_a_log_that_was_missing)
{
    append(path, "2026-01-01T00:00:01Z stdout F one\n");
    rotate_at(100);
    open_stream(true);
    reads("one\n", LOG_STREAM_WAIT);
    append(path, "2026-01-01T00:00:02Z stdout F two\n");
    awaits("two\n");
}

FACT(an_absent_folder_is_an_error)
{
    struct err err = ERR_INIT;
    AUTO(buf_done) struct buf out = BUF_TEXT;
    o.follow = true;
    assert_int_equal(log_stream_open(loop, "/tmp/no/such/folder/0.log", &o, &events, &s, &err), 0);
    assert_int_equal(read_piece(&out, &err), -ENOENT);
    assert_string_equal(err.msg, "watch /tmp/no/such/folder: No such file or directory");
}

FACT(a_line_waits_for_its_end)
{
    append(path, "2026-01-01T00:00:01Z stdout F first half");
    open_stream(true);
    reads("", LOG_STREAM_WAIT);
    append(path, ", second half\n");
    wait_change();
    reads("first half, second half\n", LOG_STREAM_WAIT);
}

FACT(a_prompt_is_shown_though_its_line_has_no_end)
{
    o.timestamps = true;
    append(path, AT(1, out, P) "name? \n");
    open_stream(true);
    awaits("2026-01-01T00:00:01.0Z name? ");
    append(path, AT(2, out, F) "joe\n" AT(3, out, F) "hello\n");
    wait_change();
    reads("joe\n2026-01-01T00:00:03.0Z hello\n", LOG_STREAM_WAIT);
}

FACT(a_follower_begins_where_it_was_asked_to)
{
    static const struct {
        struct log_options o;
        const char *now, *later;
    } cases[] = {
        { GROUP(.has_tail = true, .tail_lines = 1), "four\n", "five\n" },
        { GROUP(.has_tail = true), "", "five\n" },
        { GROUP(SINCE(04)), "four\n", "five\n" },
        { GROUP(SINCE(05)), "", "five\n" },
        { GROUP(SINCE(06)), "", "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)unlink(path);
        append(path, L1 L2 L3A L3B L4);
        o = cases[i].o;
        o.streams = LOG_STDOUT | LOG_STDERR;
        open_stream(true);
        reads(cases[i].now, LOG_STREAM_WAIT);
        append(path, AT(5, out, F) "five\n");
        wait_change();
        reads(cases[i].later, LOG_STREAM_WAIT);
    }
}

FACT(the_rest_of_the_old_file_comes_before_the_new_one)
{
    append(path, L1);
    open_stream(true);
    reads("one\n", LOG_STREAM_WAIT);
    assert_int_equal(rename(path, aside), 0);
    reads("", LOG_STREAM_WAIT); /* nobody writes anew yet */
    append(aside, L2);
    append(path, L3A L3B);
    wait_change();
    reads("two\nthree\n", LOG_STREAM_WAIT);
    append(path, L4);
    wait_change();
    reads("four\n", LOG_STREAM_WAIT);
}

FACT(a_cut_line_of_the_old_file_does_not_run_into_the_new_one)
{
    append(path, "2026-01-01T00:00:01Z stdout F cut");
    open_stream(true);
    reads("", LOG_STREAM_WAIT);
    assert_int_equal(rename(path, aside), 0);
    append(path, L2);
    wait_change();
    reads("cut\ntwo\n", LOG_STREAM_WAIT);
}

FACT(the_end_of_the_container_ends_a_follower)
{
    append(path, L1);
    open_stream(true);
    reads("one\n", LOG_STREAM_WAIT);
    append(path, L2); /* its last word, not yet seen when it ends */
    running = false;
    log_stream_wake(s);
    reads("two\n", LOG_STREAM_END);
}

FACT(an_ended_container_is_followed_to_its_end)
{
    running = false;
    append(path, L1 L2);
    open_stream(true);
    reads("one\ntwo\n", LOG_STREAM_END);
}

FACT(a_limit_ends_a_follower_too)
{
    o.limit_bytes = 6;
    append(path, L1);
    open_stream(true);
    reads("one\n", LOG_STREAM_WAIT);
    append(path, L2);
    wait_change();
    reads("tw", LOG_STREAM_END);
}

FACT(pieces_are_bounded)
{
    AUTO(buf_done) struct buf log = BUF_INIT(8u << 20), out = BUF_INIT(1u << 20);
    size_t total = 0;
    for (unsigned i = 0; i < 20000; i++)
        buf_puts(&log, L1);
    append(path, buf_str(&log));
    open_stream(false);
    while (read_piece(&out, NULL) == 0) {
        assert_true(out.len <= 4096 + 32768 + 64);
        total += out.len;
        buf_clear(&out);
    }
    assert_int_equal(total, 20000 * 4);
}

/* Streams whose callbacks free each other. */
static struct log_stream *group[3];
static bool is_ending;
static void end_all(void *user)
{
    if (!is_ending)
        return;
    (void)user;
    changes++;
    for (size_t i = 0; i < ARRAY_LEN(group); i++)
        group[i] = log_stream_free(group[i]);
}

FACT(a_callback_may_free_all_streams)
{
    const struct log_stream_events ending = { .on_change = end_all, .is_running = is_running };
    struct err err = ERR_INIT;
    o.follow = true;
    append(path, L1);
    for (size_t i = 0; i < ARRAY_LEN(group); i++)
        assert_int_equal(log_stream_open(loop, path, &o, &ending, &group[i], &err), 0);
    is_ending = false;
    for (size_t i = 0; i < ARRAY_LEN(group); i++) { /* The first piece starts the watch. */
        s = group[i];
        reads("one\n", LOG_STREAM_WAIT);
    }
    s = NULL;
    is_ending = true;
    append(path, L2);
    wait_change();
    assert_int_equal(changes, 1);
}

FACT(two_followers_of_one_folder_end_apart)
{
    append(path, L1);
    open_stream(true);
    reads("one\n", LOG_STREAM_WAIT);
    struct log_stream *first = s;
    s = NULL;
    open_stream(true);
    reads("one\n", LOG_STREAM_WAIT);
    log_stream_free(first);
    append(path, L2);
    wait_change();
    reads("two\n", LOG_STREAM_WAIT);
}
