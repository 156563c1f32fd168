/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle.h"
#include "fact.h"

static const struct {
    const char *list, *host;
    uint16_t port;
    bool allowed;
} rows[] = {
    { "api.example.com", "api.example.com", 443, true },
    { "api.example.com", "api.example.com", 8080, true },
    { "api.example.com", "API.Example.COM", 443, true },
    { "API.example.com", "api.example.com", 443, true },
    { "api.example.com", "example.com", 443, false },
    { "api.example.com", "api.example.com.evil.test", 443, false },
    { "api.example.com", "xapi.example.com", 443, false },
    { "api.example.com", "api.example.com.", 443, false },
    { "api.example.com", "", 443, false },
    { "api.example.com:8443", "api.example.com", 8443, true },
    { "api.example.com:8443", "api.example.com", 443, false },
    { "*.example.com", "a.example.com", 80, true },
    { "*.example.com", "a.b.example.com", 80, true },
    { "*.example.com", "example.com", 80, false },
    { "*.example.com", ".example.com", 80, false },
    { "*.example.com", "aexample.com", 80, false },
    { "*.example.com", "A.EXAMPLE.COM", 80, true },
    { "*.example.com:81", "a.example.com", 80, false },
    { "*.example.com:81", "a.example.com", 81, true },
    { "*", "anything", 1, true },
    { "*:443", "anything", 443, true },
    { "*:443", "anything", 80, false },
    { "10.0.0.1", "10.0.0.1", 80, true },
    { "10.0.0.1:80", "10.0.0.1", 81, false },
    /* as Spin's manifests have them */
    { "*://*:*", "anything", 7, true },
    { "*://api.example.com:8000..8002", "api.example.com", 8001, true },
    { "*://api.example.com:8000..8002", "api.example.com", 8002, false },
    { "http://10.0.0.0/8", "10.1.2.3", 80, true },
    { "http://10.0.0.0/8", "11.1.2.3", 80, false },
    { "http://10.0.0.0/8", "10.1.2.3", 81, false },
    { "192.168.5.64/26:*", "192.168.5.127", 5, true },
    { "192.168.5.64/26:*", "192.168.5.128", 5, false },
    { "fd00::/9", "fd7f::1", 1, true },
    { "fd00::/9", "fd80::1", 1, false },
    { "10.0.0.0/8", "10.example.com", 80, false },
    /* IPv6: hosts come without brackets */
    { "::1", "::1", 80, true },
    { "[::1]", "::1", 80, true },
    { "[::1]:80", "::1", 80, true },
    { "[::1]:80", "::1", 81, false },
    { "fd00::1:80", "fd00::1:80", 7, true },
    { "fd00::1:80", "fd00::1", 80, false },
    { "http://[fd00::1]", "fd00::1", 80, true },
    { "http://[fd00::1]:8080/", "fd00::1", 8080, true },
    /* as Krustlet's annotation has them */
    { "[\"https://api.example.com\"]", "api.example.com", 443, true },
    { "[\"https://api.example.com\"]", "api.example.com", 80, false },
    { "[\"https://api.example.com/\"]", "api.example.com", 443, true },
    { "[\"http://api.example.com\"]", "api.example.com", 80, true },
    { "[\"https://api.example.com:8443\"]", "api.example.com", 8443, true },
    { "[\"https://api.example.com:8443\"]", "api.example.com", 443, false },
    { "  [ \"a\" , \"b\" ]", "b", 1, true },
    { "[]", "a", 1, false },
    { "", "a", 1, false },
    { " a.test , b.test\n,\tc.test ,", "b.test", 1, true },
    { " a.test , b.test\n,\tc.test ,", "c.test", 1, true },
    { "a.test,b.test", "b", 1, false },
};

FACT(a_list_allows_its_hosts_and_no_others)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct rt_strings list;
        struct err err = ERR_INIT;

        if (outbound_parse(rows[i].list, arena, &list, &err) < 0)
            fail_msg("%s: %s", rows[i].list, err.msg);
        if (outbound_allows(&list, strstr(rows[i].list, "https://") ? "https" : "http", rows[i].host, rows[i].port) !=
            rows[i].allowed)
            fail_msg("%s: %s:%u", rows[i].list, rows[i].host, rows[i].port);
    }
}

FACT(a_scheme_in_a_pattern_allows_only_that_scheme)
{
    static const struct {
        const char *pattern;
        uint16_t port;
        bool http, https;
    } cases[] = {
        { "https://a.test", 443, false, true }, { "https://*:*", 80, false, true },
        { "http://a.test", 80, true, false },   { "http://a.test:443", 443, true, false },
        { "*://a.test:443", 443, true, true },  { "a.test", 443, true, true },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct rt_strings list = { &cases[i].pattern, 1 };

        assert_int_equal(outbound_allows(&list, "http", "a.test", cases[i].port), cases[i].http);
        assert_int_equal(outbound_allows(&list, "https", "a.test", cases[i].port), cases[i].https);
    }
}

FACT(a_malformed_list_is_refused)
{
    static const char *const bad[] = { "a b",
                                       "a/b",
                                       "https://",
                                       "http:///",
                                       "a:0",
                                       "a:65536",
                                       "a:x",
                                       "a:",
                                       ":80",
                                       "*a.test",
                                       "a.*.test",
                                       "**",
                                       "a\"",
                                       "[",
                                       "[x",
                                       "[\"a\"",
                                       "[\"a\",null]",
                                       "[[\"a\"]]",
                                       "[\"a b\"]",
                                       "a@b",
                                       "10.0.0.0/33",
                                       "10.0.0/8",
                                       "a:1..",
                                       "a:..2",
                                       "a?b",
                                       "a#b",
                                       "ftp://a",
                                       "https://a/path",
                                       "a.test/",
                                       "[::1",
                                       "::1]",
                                       "[\"\"]",
                                       "http://a:80:80/x",
                                       "a;b",
                                       "ä.test",
                                       "a\x01" };
    AUTO(arena_unref) struct arena *arena = arena_new(1 * MIB);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct rt_strings list = { .len = 77 };
        struct err err = ERR_INIT;

        if (outbound_parse(bad[i], arena, &list, &err) >= 0)
            fail_msg("\"%s\" was taken", bad[i]);
        assert_true(err.msg[0] != '\0');
        assert_int_equal(list.len, 77);
    }
}

FACT(too_many_hosts_are_refused)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4096);
    AUTO(free) char *text = xcalloc(1, 20001);
    struct rt_strings list;
    struct err err = ERR_INIT;
    for (size_t i = 0; i < 10000; i++)
        memcpy(text + 2 * i, "a,", 2);
    assert_int_equal(outbound_parse(text, arena, &list, &err), -E2BIG);
}
