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

FACT(flags_are_read_with_any_quoting)
{
    static const char *const texts[] = { "OARSMAN_FLAGS='-a  -b'\nA=1\n", "OARSMAN_FLAGS=-a \\\n\t-b\nA=1\n",
                                         "OARSMAN_FLAGS=-c\nOARSMAN_FLAGS=\" -a\n-b \"\n" };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        AUTO(free) char *value = service_flags_value(texts[i]);
        AUTO(strv_free) char **words = service_flags_split(value);
        AUTO(free) char *line = service_flags_for_shell(words);

        assert_string_equal(line, "-a -b");
    }
}

FACT(a_second_join_replaces_only_the_flags_that_it_is_given)
{
    AUTO(strv_free)
    char **earlier = service_flags_split("--config=/c --config-dir=/d --max_pods=1 --node-labels=a=1 "
                                         "--node-labels=b=1 --network-encryption=wireguard");
    AUTO(strv_free) char **given = service_flags_split("--max-pods=2 --node-labels=b=1");
    AUTO(strv_free) char **merged = strv_new();

    service_flags_merge(earlier, given, &merged);
    AUTO(free) char *line = service_flags_for_shell(merged);

    assert_string_equal(line, "--config-dir=/d --node-labels=a=1 --network-encryption=wireguard --max-pods=2 "
                              "--node-labels=b=1");
}
