/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_config_help.c - the help and the tables in docs/reference/settings.md come from the one table of settings.
 * After a change of the table, copy the rows that this test names into the page, below the heading that fits.
 */
#include "setting.h"

#include "test.h"

#include <fcntl.h>

#include "base/file.h"
#include "fact.h"

static const char page[] = "../docs/reference/settings.md";
static const char begin[] = "<!-- settings: begin (oarsman help settings) -->";
static const char end[] = "<!-- settings: end -->";

/* Prints each table row of `rows` that `other` lacks, and returns their number. Both texts start with a newline. */
static unsigned print_missing_rows(const char *rows, const char *other, const char *problem)
{
    AUTO(strv_free) char **lines = strv_split(rows, '\n');
    unsigned missing = 0;
    for (char **line = lines; *line; line++) {
        AUTO(free) char *row = xasprintf("\n%s\n", *line);
        if (**line == '|' && !strstr(other, row)) {
            print_error("docs/reference/settings.md %s:%s", problem, row);
            missing++;
        }
    }
    return missing;
}

FACT(the_documentation_has_exactly_the_rows_of_the_table)
{
    AUTO(buf_done) struct buf text = BUF_INIT(1 << 20), table = BUF_INIT(1 << 20);
    struct err err = ERR_INIT;
    if (file_read(AT_FDCWD, page, &text, &err) < 0)
        fail_msg("%s", err.msg);
    char *from = strstr(text.data, begin), *to = strstr(text.data, end);
    assert_non_null(from);
    assert_non_null(to);
    from += strlen(begin);
    *to = '\0';
    buf_putc(&table, '\n');
    config_print_markdown(&table);
    assert_false(buf_too_large(&table));
    unsigned missing = print_missing_rows(buf_str(&table), from, "lacks this row");
    unsigned outdated = print_missing_rows(from, buf_str(&table), "has an outdated row");
    assert_int_equal(missing + outdated, 0);
}

FACT(every_flag_is_in_the_help)
{
    AUTO(buf_done) struct buf text = BUF_INIT(1 << 20);
    config_print_help(&text);
    for (size_t i = 0; i < settings_len; i++) {
        if (!settings[i].flag)
            continue;
        AUTO(free) char *flag = xasprintf("  --%s ", settings[i].flag);
        if (!strstr(buf_str(&text), flag))
            fail_msg("%s is not in the help", flag);
    }
}

FACT(no_cell_breaks_the_table)
{
    AUTO(buf_done) struct buf table = BUF_INIT(1 << 20);
    config_print_markdown(&table);
    AUTO(strv_free) char **lines = strv_split(buf_str(&table), '\n');
    for (char **l = lines; *l && **l; l++) {
        unsigned bars = 0;
        for (const char *c = *l; *c; c++)
            bars += *c == '|';
        if (bars != 6)
            fail_msg("%s", *l);
    }
}
