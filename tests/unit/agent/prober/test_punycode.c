/* SPDX-License-Identifier: Apache-2.0 */
/* International host names. The expected forms are those of Python's codec. */
#include "punycode.h"

#include "base/arena.h"
#include "base/mem.h"
#include "fact.h"

#define EIGHT_UMLAUTS "üüüüüüüü"
#define LONG_LABEL    EIGHT_UMLAUTS EIGHT_UMLAUTS EIGHT_UMLAUTS EIGHT_UMLAUTS

FACT(each_international_label_is_encoded)
{
    static const char *const cases[][2] = {
        { "bücher.example", "xn--bcher-kva.example" },
        { "münchen.例え.テスト:8080", "xn--mnchen-3ya.xn--r8jz45g.xn--zckzah:8080" },
        { "ü", "xn--tda" },
        { "他们为什么不说中文", "xn--ihqwcrb4cv8a8dqg056pqjye" },
        { "почемужеонинеговорятпорусски.рф", "xn--b1abfaaepdrnnbgefbadotcwatmq2g4l.xn--p1ai" },
        { "3年b組金八先生", "xn--3b-ww4c5e180e575a65lsy2b" },
        { "😀.a-ü-ä-ü", "xn--e28h.xn--a----noa6ld" },
    };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(punycode_host(arena, cases[i][0]), cases[i][1]);
}

FACT(other_text_is_unchanged)
{
    static const char *const hosts[] = { "", "Example.com.:80", "[::1]:80", "a..b", "\xff.b", LONG_LABEL LONG_LABEL };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);

    for (size_t i = 0; i < ARRAY_LEN(hosts); i++)
        assert_string_equal(punycode_host(arena, hosts[i]), hosts[i]);
}
