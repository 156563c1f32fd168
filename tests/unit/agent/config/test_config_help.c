/* SPDX-License-Identifier: Apache-2.0 */
/* test_config_help.c - the help comes from the one table of settings. */
#include "setting.h"

#include "test.h"

#include "fact.h"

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
