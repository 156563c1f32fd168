/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "wasm/application.h"

static const struct wasm_route routes[] = {
    { .pattern = "/" },
    { .pattern = "/a" },
    { .pattern = "/a/..." },
    { .pattern = "/a/b/..." },
    { .pattern = "/:user/x" },
    { .pattern = "/a/x" },
    { .pattern = "/twice/:first" },
    { .pattern = "/twice/:second" },
    { .pattern = "/star/*" },
    { .pattern = "/doc/:name" },
    { .pattern = "/doc/:name.:type" },
    { .pattern = "/doc/:name.json" },
    { .pattern = "/.well-known/..." },
    { .pattern = "/v1/bare/...", .declared = "bare/..." },
    { .pattern = "/files/:name/..." },
    { .pattern = "/gone", .status = 410, .body = "gone" },
};

static void add_header(void *user, const char *name, const char *value)
{
    char *text = user;

    (void)snprintf(text + strlen(text), 512 - strlen(text), "%s: %s\n", name, value);
}

static const char *find(const char *target, char *headers, size_t bytes)
{
    struct wasm_application app = { .routes = { routes, ARRAY_LEN(routes) } };
    const struct wasm_request_line request = { "example.com", target, "127.0.0.1:5", false };
    const struct wasm_route *found = wasm_route_find(&app, &request, add_header, memset(headers, 0, bytes));

    return found ? found->pattern : "none";
}

FACT(the_most_specific_route_wins)
{
    static const char *const cases[][2] = {
        { "/", "/" },
        { "/?q=/a", "/" },
        { "/a", "/a" },
        { "/a/", "/a" },
        { "/a?b=/c", "/a" },
        { "/a/c", "/a/..." },
        { "/a/b", "/a/b/..." },
        { "/a/b/c/d", "/a/b/..." },
        { "/a/x", "/a/x" },
        { "/me/x", "/:user/x" },
        { "/me/y", "none" },
        { "/twice/1", "/twice/:first" },
        { "/star", "/star/*" },
        { "/star/a/b", "/star/*" },
        { "/doc/a", "/doc/:name" },
        { "/doc/a.tar.gz", "/doc/:name.:type" },
        { "/doc/a.json", "/doc/:name.json" },
        { "/a//x", "/a/..." },
        { "/.well-known/x", "/.well-known/..." },
        { "/.well-known/spin/other", "none" },
        { "/ab", "none" },
        { "//a//c", "/a/..." },
        { "/gone", "/gone" },
        { "/files", "none" },
        { "/files/a", "/files/:name/..." },
        { "/.well-known/spin/health", "/.well-known/spin/health" },
    };
    char headers[512];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (!str_eq(find(cases[i][0], headers, sizeof(headers)), cases[i][1]))
            fail_msg("%s: %s, not %s", cases[i][0], find(cases[i][0], headers, sizeof(headers)), cases[i][1]);
}

FACT(spin_headers_describe_the_matched_route)
{
    char headers[512];

    (void)find("/files/42/b/c?k=v", headers, sizeof(headers));
    assert_string_equal(headers, "spin-full-url: http://example.com/files/42/b/c?k=v\n"
                                 "spin-matched-route: /files/:name/...\n"
                                 "spin-base-path: /\n"
                                 "spin-raw-component-route: /files/:name/...\n"
                                 "spin-component-route: /files/:name\n"
                                 "spin-client-addr: 127.0.0.1:5\n"
                                 "spin-path-match-name: 42\n"
                                 "spin-path-info: /b/c\n");
    (void)find("/a", headers, sizeof(headers));
    assert_non_null(strstr(headers, "spin-path-info: \n"));
}

FACT(headers_have_the_values_that_spin_gives_them)
{
    static const char *const cases[][2] = {
        { "/star", "spin-path-info: \n" },
        { "/star/?q", "spin-path-info: /\n" },
        { "/star//a//", "spin-path-info: //a/\n" },
        { "/a/", "spin-path-info: \n" },
        { "/star/a", "spin-component-route: /star/*\n" },
        { "/doc/a.tar.gz", "spin-path-match-name: a\nspin-path-match-type: tar.gz\n" },
        { "/v1/bare", "spin-raw-component-route: bare/...\nspin-component-route: bare\n" },
    };
    char headers[512];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)find(cases[i][0], headers, sizeof(headers));
        if (!strstr(headers, cases[i][1]))
            fail_msg("%s:\n%s", cases[i][0], headers);
    }
}

FACT(a_chained_request_bypasses_the_base_and_the_reserved_paths)
{
    static const struct wasm_route route = { .pattern = "/...", .host = "b.spin.internal" };
    const struct wasm_application app = { .routes = { &route, 1 }, .base = "/v1" };
    const struct wasm_request_line request = { "b.spin.internal", WASM_WELL_KNOWN "health?q", "", true };
    char headers[512] = "";

    assert_ptr_equal(wasm_route_find(&app, &request, add_header, headers), &route);
    assert_non_null(strstr(headers, "spin-base-path: /\n"));
    assert_non_null(strstr(headers, "spin-client-addr: 0.0.0.0:0\nspin-path-info: " WASM_WELL_KNOWN "health\n"));
}

FACT(components_call_each_other_by_name)
{
    static const struct wasm_route all[] = { { .pattern = "/a" },
                                             { .pattern = "/...", .host = "b.spin.internal", .part = 1 } };
    static const struct {
        const char *host, *client;
        const struct wasm_route *found;
    } cases[] = {
        { "b.spin.internal", "", &all[1] },
        { "b.spin.internal:80", "", &all[1] },
        { "c.spin.internal", "", NULL },
        { "b.spin.internal", "1.2.3.4:5", &all[0] }, /* For a client, the name has no special meaning. */
    };
    const struct wasm_application app = { .routes = { all, 2 } };
    char headers[512];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct wasm_request_line request = { cases[i].host, "/a", cases[i].client, !cases[i].client[0] };

        assert_ptr_equal(wasm_route_find(&app, &request, add_header, memset(headers, 0, 1)), cases[i].found);
    }
}
