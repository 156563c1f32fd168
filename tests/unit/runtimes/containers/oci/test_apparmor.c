/* SPDX-License-Identifier: Apache-2.0 */
#include <fcntl.h>

#include "backend.h"
#include "base/file.h"
#include "fact.h"

FACT(who_asks_for_none_gets_the_default_where_there_is_one)
{
    static const struct {
        struct rt_security asks;
        const char *with, *without; /* "": refused */
    } cases[] = {
        { { .app_armor = RT_APP_ARMOR_AS_USUAL }, APP_ARMOR_DEFAULT, NULL },
        { { .app_armor = RT_APP_ARMOR_AS_USUAL, .privileged = true }, NULL, NULL },
        { { .app_armor = RT_APP_ARMOR_RUNTIME_DEFAULT }, APP_ARMOR_DEFAULT, "" },
        { { .app_armor = RT_APP_ARMOR_AS_USUAL, .seccomp = RT_SECCOMP_RUNTIME_DEFAULT }, APP_ARMOR_SECCOMP, NULL },
        { { .app_armor = RT_APP_ARMOR_UNCONFINED }, NULL, NULL },
        { { .app_armor = RT_APP_ARMOR_LOCALHOST, .app_armor_profile = "mine", .privileged = true }, "mine", "" },
        { { .app_armor = RT_APP_ARMOR_LOCALHOST, .app_armor_profile = "" }, "", "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        for (int loaded = 0; loaded < 2; loaded++) {
            const char *expected = loaded ? cases[i].with : cases[i].without, *got;
            int r = app_armor_choose(&cases[i].asks, loaded, &got, NULL);
            assert_true(str_eq("", expected) ? r < 0 : r == 0 && str_eq(got, expected));
        }
}

/* With a kernel and a parser of the test's own. */
FACT(the_profile_is_loaded_where_the_kernel_has_it_on)
{
    const char *kernel = fact_path("enabled"), *parser = fact_path("parser"), *got = fact_path("got");
    AUTO(free) char *script = xasprintf("#!/bin/sh\ncat \"$3\" >%s\n", got);
    AUTO(buf_done) struct buf text = BUF_INIT(8192);
    bool loaded = true;
    assert_int_equal(file_write_atomic(AT_FDCWD, parser, script, strlen(script), 0755, 0, NULL), 0);
    assert_int_equal(app_armor_load(kernel, parser, fact_folder(), &loaded, NULL), 0);
    assert_false(loaded);
    assert_int_equal(file_write_atomic(AT_FDCWD, kernel, "Y\n", 2, 0644, 0, NULL), 0);
    assert_int_equal(app_armor_load(kernel, NULL, fact_folder(), &loaded, NULL), -ENOENT);
    assert_int_equal(app_armor_load(kernel, parser, fact_folder(), &loaded, NULL), 0);
    assert_true(loaded);
    assert_int_equal(file_read(AT_FDCWD, got, &text, NULL), 0);
    assert_string_equal(buf_str(&text), app_armor_text);
}

FACT(a_parser_without_the_abi_file_gets_the_profiles_without_that_rule)
{
    const char *kernel = fact_file("enabled", "Y\n"), *parser = fact_path("parser"), *got = fact_path("got");
    AUTO(free) char *script = xasprintf("#!/bin/sh\n! grep -q '^abi <abi/3.0>,$' \"$3\" && cat \"$3\" >%s\n", got);
    bool loaded = false;

    assert_int_equal(file_write_atomic(AT_FDCWD, parser, script, strlen(script), 0755, 0, NULL), 0);
    assert_int_equal(app_armor_load(kernel, parser, fact_folder(), &loaded, NULL), 0);
    assert_true(loaded);
    fact_file_says("got", strchr(app_armor_text, '\n') + 1);
}
