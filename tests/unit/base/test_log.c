/* SPDX-License-Identifier: Apache-2.0 */
#include "base/log.h"

#include <fcntl.h>

#include "fact.h"

static int pipe_fds[2];
static char line[4 * LIMIT_LOG_LINE_BYTES];
static char long_text[3 * LIMIT_LOG_LINE_BYTES];

static const char *logged(void)
{
    ssize_t len = read(pipe_fds[0], line, sizeof(line) - 1);
    line[len > 0 ? len : 0] = '\0';
    return line;
}

static void setup(void)
{
    log_set_level(LOG_LEVEL_INFO);
    assert_int_equal(pipe2(pipe_fds, O_NONBLOCK | O_CLOEXEC), 0);
    log_set_fd(pipe_fds[1]);
    memset(long_text, '\n', sizeof(long_text) - 1);
}

static void teardown(void)
{
    log_set_fd(STDERR_FILENO);
    (void)close(pipe_fds[0]);
    (void)close(pipe_fds[1]);
}
EACH_FACT(setup, teardown);

FACT(a_line_has_level_time_module_message_and_fields)
{
    int ms = -1, year = 0, end = 0;
    log_info("pod", "container started", "pod=%s/%s", "default", "web");
    assert_int_equal(sscanf(logged(),
                            "level=info ts=%4d-%*2d-%*2dT%*2d:%*2d:%*2d.%3dZ mod=pod msg=\"container started\" "
                            "pod=default/web\n%n",
                            &year, &ms, &end),
                     2);
    assert_true(year >= 2020 && ms >= 0);
    assert_int_equal(end, strlen(line));
    log_line(LOG_LEVEL_ERROR, "m", "x", "%s", line + end); /* no fields */
    assert_true(strstr(logged(), "level=error") && strstr(line, "msg=\"x\" \n"));
}

FACT(levels_above_the_set_one_are_silent)
{
    log_debug("pod", "x", "n=%d", 1);
    assert_string_equal(logged(), "");
    log_set_level(LOG_LEVEL_DEBUG);
    log_debug("pod", "x", "n=%d", 1);
    assert_non_null(strstr(logged(), "level=debug"));
}

FACT(trouble_that_lasts_is_news_every_ten_minutes)
{
    enum { MINUTE = 60 * 1000 };
    int64_t now = 1;
    int lines = 0;

    for (; now < 25 * MINUTE; now += 2000)
        lines += log_is_news(now, "watch %s", "pods");
    assert_int_equal(lines, 3);
    assert_true(log_is_news(now, "watch %s", "nodes"));
    assert_true(log_is_news(now + MINUTE, "watch %s", "pods"));
    for (int i = 0; i < 1000; i++) { /* what is still met is not forgotten for others */
        assert_true(log_is_news(now + MINUTE + i, "pod %d", i));
        assert_false(log_is_news(now + MINUTE + i + 1, "watch %s", "pods"));
    }
}

FACT(any_text_stays_on_one_line)
{
    log_warn("pod", "two\nlines", "raw=%s q=" LOG_Q, "a\nlevel=error", LOG_QUOTE("b\nc"));
    logged();
    assert_ptr_equal(strchr(line, '\n'), line + strlen(line) - 1);
    assert_non_null(strstr(line, "msg=\"two\\nlines\""));
    assert_non_null(strstr(line, "q=\"b\\nc\""));
    log_info("m", "x", "v=%s", long_text);
    assert_true(strlen(logged()) <= LIMIT_LOG_LINE_BYTES);
    assert_string_equal(line + strlen(line) - 4, "...\n"); /* a cut is visible */
    assert_ptr_equal(strchr(line, '\n'), line + strlen(line) - 1);
}

FACT(quoting_escapes)
{
    static const struct {
        const char *plain, *quoted;
    } cases[] = {
        { "plain n t r", "\"plain n t r\"" },
        { "", "\"\"" },
        { NULL, "\"\"" },
        { "a\"b", "\"a\\\"b\"" },
        { "a\\b", "\"a\\\\b\"" },
        { "\t\r\n", "\"\\t\\r\\n\"" },
        { "\x1b[1m", "\"\\x1b[1m\"" },
        { "\x7f", "\"\\x7f\"" },
        { "\xc3\xbc", "\"\xc3\xbc\"" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(log_quote(cases[i].plain), cases[i].quoted);
    const char *cut = log_quote(long_text), *a = log_quote("a"), *b = log_quote("b"); /* they live side by side */
    assert_true(strlen(cut) < 1024);
    assert_string_equal(cut + strlen(cut) - 4, "...\"");
    assert_true(strcmp(a, "\"a\"") == 0 && strcmp(b, "\"b\"") == 0);
}
