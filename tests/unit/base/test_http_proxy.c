/* SPDX-License-Identifier: Apache-2.0 */
/* test_http_proxy.c - the proxy environment variables are interpreted as in Go. */
#include "http_private.h"

#include "fact.h"

FACT(the_proxy_depends_on_the_scheme_and_on_no_proxy)
{
    static const struct {
        const char *no_proxy, *url;
        bool direct;
    } cases[] = {
        { "", "https://10.0.0.1:6443", false },
        { "", "https://127.0.0.1:6443", true },
        { "", "https://127.9.9.9", true },
        { "", "https://[::1]:6443/x", true },
        { "", "https://[::ffff:127.0.0.1]:6443", true },
        { "", "http://localhost:5000/v2/", true },
        { "", "https://localhost.example", false },
        { "*", "https://10.0.0.1", true },
        { "x, *", "https://example.org", true },
        { "10.0.0.0/8", "https://10.1.2.3:6443", true },
        { "10.0.0.0/8", "https://11.1.2.3:6443", false },
        { "10.0.0.16/28 , 192.168.0.0/16", "https://10.0.0.31", true },
        { "10.0.0.16/28", "https://10.0.0.32", false },
        { "fd00::/8", "https://[fd12::1]:6443", true },
        { "::ffff:10.0.0.0/104", "https://10.1.2.3", true },
        { "::ffff:10.0.0.0/104", "https://11.1.2.3", false },
        { "::ffff:10.0.0.0/95", "https://10.1.2.3", false },
        { "10.0.0.0/33", "https://10.0.0.1", false },
        { "10.0.0.1", "https://10.0.0.1:6443", true },
        { "10.0.0.1:6443", "https://10.0.0.1:6443", true },
        { "10.0.0.1:6443", "https://10.0.0.1", false },
        { "[fd00::1]:6443", "https://[fd00::1]:6443", true },
        { "[fd00::1]:6443", "https://[fd00::1]:6444", false },
        { "fd00::1", "https://[fd00::1]", true },
        { "example.org", "https://example.org", true },
        { "example.org", "https://API.example.ORG", true },
        { "example.org", "https://badexample.org", false },
        { ".example.org", "https://a.b.example.org", true },
        { ".example.org", "https://example.org", false },
        { "*.example.org", "https://a.example.org", true },
        { "*.example.org", "https://example.org", false },
        { "*.example.org:443", "https://a.example.org", true },
        { "example.org:80", "http://example.org/x", true },
        { "example.org:80", "https://example.org/x", false },
        { "svc,,  ,cluster.local", "https://kubernetes.default.svc", true },
        { "10", "https://10.0.0.1", false },
        { ":443", "https://example.org", false },
        { "/", "https://example.org", false },
        { "[", "https://example.org", false },
    };
    (void)unsetenv("no_proxy");
    (void)unsetenv("HTTP_PROXY");
    assert_int_equal(setenv("HTTPS_PROXY", "http://secure:1", 1), 0);
    assert_int_equal(setenv("http_proxy", "plain:2", 1), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(setenv("NO_PROXY", cases[i].no_proxy, 1), 0);
        AUTO(free) char *proxy = http_proxy_for(cases[i].url);
        const char *want = cases[i].direct ? "" : str_has_prefix(cases[i].url, "https") ? "http://secure:1" : "plain:2";
        if (!str_eq(proxy, want))
            fail_msg("NO_PROXY=%s %s: \"%s\"", cases[i].no_proxy, cases[i].url, proxy);
    }
}

FACT(without_a_variable_there_is_no_proxy)
{
    (void)unsetenv("HTTPS_PROXY");
    (void)unsetenv("https_proxy");
    (void)unsetenv("NO_PROXY");
    AUTO(free) char *proxy = http_proxy_for("https://example.org");
    AUTO(free) char *none = http_proxy_for("not a URL");
    assert_string_equal(proxy, "");
    assert_string_equal(none, "");
}
