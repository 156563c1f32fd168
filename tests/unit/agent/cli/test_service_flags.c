/* SPDX-License-Identifier: Apache-2.0 */
#include "service_flags.h"

#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

#define JOINED "# Written by \"oarsman join\"\nOARSMAN_FLAGS=\"--new\"\n"

FACT(join_and_reset_keep_the_other_variables)
{
    static const struct {
        const char *text, *others;
    } cases[] = {
        { "", "" },
        { JOINED, "" },
        { "HTTPS_PROXY=p", "HTTPS_PROXY=p\n" },
        { "A=1\n" JOINED "OARSMAN_CRI_FLAGS=-v\n", "A=1\nOARSMAN_CRI_FLAGS=-v\n" },
        { "# Don't: OARSMAN_FLAGS=\"-a\"\n\n", "# Don't: OARSMAN_FLAGS=\"-a\"\n\n" },
        { "OARSMAN_FLAGS=\"-a \\\"\n-b\"\nA=1\n", "A=1\n" },
        { "OARSMAN_FLAGS=-a\\\n-b\nA=1\n", "A=1\n" },
        { "OARSMAN_FLAGS='-a\\'\nA='1'\n", "A='1'\n" },
        { "OARSMAN_FLAGS=\"-a\nA=1\n", "A=1\n" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *joined = service_flags_replace(cases[i].text, "--new");
        AUTO(free) char *expected = xasprintf("%s" JOINED, cases[i].others);
        AUTO(free) char *value = service_flags_value(joined);
        AUTO(free) char *reset = service_flags_replace(joined, NULL);

        assert_string_equal(joined, expected);
        assert_string_equal(value, "--new");
        assert_string_equal(reset, cases[i].others);
        assert_null(service_flags_value(reset));
    }
}

FACT(characters_that_a_shell_would_expand_are_escaped)
{
    static const char flags[] = "-a=$b -c=`d` -e=\"\\";
    AUTO(free) char *text = service_flags_replace("", flags);
    AUTO(free) char *value = service_flags_value(text);

    assert_true(str_has_suffix(text, "=\"-a=\\$b -c=\\`d\\` -e=\\\"\\\\\"\n"));
    assert_string_equal(value, flags);
}

FACT(a_shell_reads_the_printed_flags_unchanged)
{
    AUTO(strv_free) char **words = strv_split("--a=/b,c|--d=e<1%|f'g h|", '|');
    AUTO(free) char *line = service_flags_for_shell(words);

    assert_string_equal(line, "--a=/b,c '--d=e<1%' 'f'\\''g h' ''");
}
