/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "wasm/spin.h"

FACT(a_glob_matches_one_path_and_not_its_neighbour)
{
    static const char *const cases[][3] = {
        { "a", "a", "ab" },        { "*.map", "a/.b.map", "a.maps" },
        { "**/x", "x", "ax" },     { "a/**/x", "a/b/x/x", "a/bx" },
        { "a/**", "a/b/c", "ab" }, { "*a/**/b*c", "a/xa/bb/c", "a/xbc" },
        { "?", "ü", "ab" },        { "[a-cx]", "b", "-" },
        { "[!ä-ü]", "a", "ö" },    { "[]-]", "-", "a" },
        { "[*]", "*", "a" },       { "\\*", "\\a", "*" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (spin_glob_check(cases[i][0], NULL) < 0 || !spin_glob_matches(cases[i][0], cases[i][1]) ||
            spin_glob_matches(cases[i][0], cases[i][2]))
            fail_msg("%s", cases[i][0]);
}

FACT(a_malformed_glob_is_rejected)
{
    static const char *const cases[] = { "[", "[]", "[!]", "a**", "**a", "***" };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(spin_glob_check(cases[i], NULL), -EINVAL);
}
