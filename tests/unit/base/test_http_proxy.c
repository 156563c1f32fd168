/* SPDX-License-Identifier: Apache-2.0 */
/* test_http_proxy.c - the proxy environment variables are interpreted as in Go. */
#include "http_private.h"

#include "base/http_proxy.h"
#include "base/redact.h"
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
        AUTO(free) char *proxy = NULL;
        assert_int_equal(http_proxy_for(cases[i].url, &proxy, NULL), 0);
        const char *used = str_has_prefix(cases[i].url, "https") ? "http://secure:1" : "http://plain:2";
        const char *want = cases[i].direct ? "" : used;
        if (!str_eq(proxy, want))
            fail_msg("NO_PROXY=%s %s: \"%s\"", cases[i].no_proxy, cases[i].url, proxy);
    }
}

FACT(without_a_variable_there_is_no_proxy)
{
    (void)unsetenv("HTTPS_PROXY");
    (void)unsetenv("https_proxy");
    (void)unsetenv("NO_PROXY");
    AUTO(free) char *proxy = NULL;
    AUTO(free) char *none = NULL;
    assert_int_equal(http_proxy_for("https://example.org", &proxy, NULL), 0);
    assert_int_equal(http_proxy_for("not a URL", &none, NULL), 0);
    assert_string_equal(proxy, "");
    assert_string_equal(none, "");
}

FACT(a_proxy_url_means_what_it_means_in_go)
{
    static const char *const cases[][2] = {
        { "", "" },
        { "proxy", "http://proxy:80" },
        { "proxy:3128", "http://proxy:3128" },
        { "http://proxy:/", "http://proxy:80" },
        { "HTTPS://proxy/a/path?x", "https://proxy:443" },
        { "socks5://proxy", "socks5h://proxy:1080" },
        { "socks5h://u:p@[fd00::1]", "socks5h://u:p@[fd00::1]:1080" },
        { "[fd00::1]:8080", "http://[fd00::1]:8080" },
        { "ann:secret@proxy:1", "http://ann:secret@proxy:1" },
        { "ann:a://b@proxy:1", "http://ann:a%3A%2F%2Fb@proxy:1" },
        { "http://ann@proxy", "http://ann@proxy:80" },
        { "http://ann@corp:a@b@proxy", "http://ann%40corp:a%40b@proxy:80" },
        { "http://a%5cb%3a:%41%40@proxy", "http://a%5Cb%3A:A%40@proxy:80" },
        { "http://ann:1/2?3#4 %z%@proxy", "http://ann:1%2F2%3F3%234%20%25z%25@proxy:80" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *url = NULL;
        assert_int_equal(http_proxy_parse(cases[i][0], &url, NULL), 0);
        assert_string_equal(url, cases[i][1]);
    }
}

FACT(an_invalid_proxy_url_is_named_by_its_variable_alone)
{
    static const char *const cases[][2] = {
        { "secret://proxy", "the scheme must be http, https or socks5" },
        { "http://ann:secret", "the port is not a number from 1 to 65535" },
        { "http://ann:secret@proxy:65536", "the port is not a number from 1 to 65535" },
        { "http://ann:secret@", "the host is missing" },
        { "http://ann:secret%0a@proxy", "the login contains a control character" },
        { "http://ann:secret@a proxy", "the host is neither a name nor an IP address" },
        { "http://ann:secret@[proxy]", "the host is neither a name nor an IP address" },
    };
    (void)unsetenv("HTTPS_PROXY");
    (void)unsetenv("NO_PROXY");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *expected = xasprintf("the node's https_proxy is invalid: %s", cases[i][1]);
        AUTO(free) char *url = NULL;
        struct err err = ERR_INIT, at_start = ERR_INIT;
        assert_int_equal(setenv("https_proxy", cases[i][0], 1), 0);
        assert_int_equal(http_proxy_for("https://example.org", &url, &err), -EINVAL);
        assert_int_equal(http_proxy_check_environment(&at_start), -EINVAL);
        assert_string_equal(err.msg, expected);
        assert_string_equal(at_start.msg, expected);
    }
    (void)unsetenv("https_proxy");
}

FACT(a_redacted_url_has_no_login_and_no_query)
{
    static const char *const cases[][2] = {
        { "", "" },
        { "https://host:1/a@b", "https://host:1/a@b" },
        { "https://[fd00::1]:1/a@b?secret", "https://[fd00::1]:1/a@b" },
        { "https://secret@host#secret", "https://host" },
        { "https://ann:sec@ret@host/x?mail=a@secret", "https://host/x" },
        { "https://ann:sec/ret@host/x", "https://host/x" },
        { "https://ann:sec?ret@host/x", "https://host/x" },
        { "ann:secret@host", "host" },
        { "ftp://ann:secret@a host", "ftp://a host" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *url = redact_url(cases[i][0]);
        assert_string_equal(url, cases[i][1]);
    }
}
