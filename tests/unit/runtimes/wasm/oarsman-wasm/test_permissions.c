/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "permissions.h"

struct fixture {
    const char *pattern;
    struct wasm_part part;
    struct wasm_application app;
    struct bundle bundle;
};

/* Builds an application whose only component, "web", has one allowed host. */
static void allow(struct fixture *f, const char *pattern)
{
    *f = (struct fixture){ .pattern = pattern,
                           .part = { .id = "web", .hosts = { .items = &f->pattern, .len = 1 } },
                           .app = { .parts = { .items = &f->part, .len = 1 } },
                           .bundle = { .application = &f->app } };
}

FACT(a_component_reaches_only_its_allowed_hosts)
{
    static const struct {
        const char *pattern, *scheme, *host;
        uint16_t port;
        bool allowed;
    } rows[] = {
        { "redis://cache", "redis", "cache", 6379, true },
        { "redis://cache", "redis", "cache", 6380, false },
        { "redis://cache", "tcp", "cache", 6379, false },
        { "redis://cache:6379", "rediss", "cache", 6379, false },
        { "postgres://db", "postgres", "db", 5432, true },
        { "mysql://db", "mysql", "db", 3306, true },
        { "tcp://10.0.0.1:25", "tcp", "10.0.0.1", 25, true },
        { "tcp://10.0.0.1:25", "udp", "10.0.0.1", 25, false },
        { "tcp://10.0.0.1:25", "tcp", "10.0.0.1", 0, false },
        { "tcp://10.0.0.1", "tcp", "10.0.0.1", 25, false },
        { "*://10.0.0.0/8:0..100", "udp", "10.1.1.1", 53, true },
        { "*://10.0.0.0/8:0..100", "udp", "10.1.1.1", 100, false },
        { "*://fd00::/8:80", "tcp", "fd00::1", 80, true },
        { "*://fd00::/8:80", "tcp", "fd00::1", 81, false },
        { "http://[fd00:0::01]", "http", "fd00::1", 80, true },
        { " https://a.test\n", "https", "a.test", 443, true },
        { "https://a.test:", "https", "a.test", 443, true },
        { "http://self", "http", "self", 80, false },
        { "https://*a.test", "https", "ba.test", 443, false },
        { "https://*:*", "tcp", "10.0.0.1", 443, false },
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct fixture f;

        allow(&f, rows[i].pattern);
        if (permits_connection(&f.bundle, &f.part, rows[i].scheme, rows[i].host, rows[i].port) != rows[i].allowed)
            fail_msg("%s: %s://%s:%u", rows[i].pattern, rows[i].scheme, rows[i].host, rows[i].port);
    }
}

FACT(the_allowed_hosts_decide_which_facilities_a_component_has)
{
    static const struct {
        const char *pattern;
        bool self, nested, lookups, databases;
    } rows[] = {
        { "http://self", true, true, false, false },
        { "https://self.alt", true, true, false, false },
        { "https://*:*", true, true, false, false },
        { "*://*:*", true, true, true, true },
        { "tcp://*:5432", false, false, true, true },
        { "*://10.0.0.1:5432", false, false, false, true },
        { "postgres://*", false, false, false, true },
        { "http://*.spin.internal", false, true, false, false },
        { "http://web.spin.internal", false, true, false, false },
        { "https://a.test", false, false, false, false },
        { "{{ url }}", false, true, false, true },
        { "http://{{ host }}", false, true, false, false },
        { "https://{{ x }}.a.test", false, false, false, false },
        { "http://{{ x }}.spin.internal", false, true, false, false },
        { "redis://{{ host }}", false, false, false, true },
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct fixture f;

        allow(&f, rows[i].pattern);
        if (permits_self_requests(&f.part) != rows[i].self || permits_nested_requests(&f.bundle) != rows[i].nested ||
            permits_name_lookups(&f.bundle, &f.part) != rows[i].lookups ||
            permits_databases(&f.bundle) != rows[i].databases || permits_listening(&f.bundle, &f.part))
            fail_msg("%s", rows[i].pattern);
    }
}

FACT(a_manifest_cannot_widen_the_annotation_of_the_pod)
{
    static const char *const annotation[] = { "10.0.0.1" };
    struct fixture f;

    allow(&f, "*://*:*");
    f.bundle.hosts_limited = true;
    f.bundle.allowed_hosts = (struct rt_strings){ annotation, 1 };
    assert_true(permits_connection(&f.bundle, &f.part, "redis", "10.0.0.1", 6379));
    assert_false(permits_connection(&f.bundle, &f.part, "redis", "10.0.0.2", 6379));
    assert_false(permits_connection(&f.bundle, &f.part, "tcp", "10.0.0.1", 6379));
    assert_false(permits_name_lookups(&f.bundle, &f.part));
}
