/* SPDX-License-Identifier: Apache-2.0 */
#include "machine_private.h"

#include <arpa/inet.h>
#include <ifaddrs.h>

#include "base/cleanup.h"
#include "base/local_addresses.h"
#include "fact.h"

FACT(a_wrong_node_ip_is_named)
{
    static const struct {
        const char *a, *b, *error;
    } cases[] = {
        { "127.0.0.1", NULL, "--node-ip: 127.0.0.1 cannot be reached from other machines" },
        { "::1", NULL, "--node-ip: ::1 cannot be reached from other machines" },
        { "0.0.0.0", "::1", "--node-ip: 0.0.0.0 cannot be reached from other machines" },
        { "169.254.3.4", NULL, "--node-ip: 169.254.3.4 cannot be reached from other machines" },
        { "fe80::1", NULL, "--node-ip: fe80::1 cannot be reached from other machines" },
        { "224.0.0.1", NULL, "--node-ip: 224.0.0.1 cannot be reached from other machines" },
        { "192.0.2.77", NULL, "--node-ip: no network interface of this machine has 192.0.2.77" },
        { "2001:db8::77", NULL, "--node-ip: no network interface of this machine has 2001:db8::77" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *a = xstrdup(cases[i].a);
        AUTO(free) char *b = xstrdup(cases[i].b);
        char *wanted[] = { a, b, NULL }, **got = NULL;
        struct err err = ERR_INIT;
        assert_true(machine_addresses(wanted, NULL, &got, &err) < 0);
        assert_string_equal(err.msg, cases[i].error);
        assert_null(got);
    }
}

/* The address depends on the machine; this checks only that one is found. */
FACT(an_unspecified_node_ip_means_the_default_route)
{
    for (int six = 0; six < 2; six++) {
        AUTO(free) char *text = xstrdup(six ? "::" : "0.0.0.0");
        char *wanted[] = { text, NULL };
        AUTO(strv_free) char **got = NULL;
        struct err err = ERR_INIT;
        if (machine_addresses(wanted, "https://127.0.0.1:6443", &got, &err) == 0)
            assert_true(strv_len(got) == 1 && !str_eq(got[0], text));
        else
            assert_true(str_has_prefix(err.msg, "this machine has no default route"));
    }
}

/* With each address of this machine as the API server's, the node's address is the same one. */
FACT(without_node_ip_it_is_the_address_that_the_server_sees)
{
    struct ifaddrs *all = NULL;
    size_t checked = 0;
    assert_int_equal(getifaddrs(&all), 0);
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        const struct sockaddr_in *a = (const void *)i->ifa_addr;
        char text[INET_ADDRSTRLEN];
        if (!a || a->sin_family != AF_INET || ntohl(a->sin_addr.s_addr) >> 24 == 127)
            continue;
        AUTO(free) char *server = xasprintf("https://%s:6443", inet_ntop(AF_INET, &a->sin_addr, text, sizeof(text)));
        AUTO(strv_free) char **got = NULL;
        struct err err = ERR_INIT;
        assert_int_equal(machine_addresses(NULL, server, &got, &err), 0);
        assert_string_equal(got[0], text);
        checked++;
    }
    freeifaddrs(all);
    if (checked == 0)
        SKIP("this machine has no IPv4 address but those of loopback");
}

FACT(the_address_of_an_interface_is_no_virtual_ip_and_may_be_on_lo)
{
    struct local_address items[] = {
        { AF_INET, 1, 8, { 127, 0, 0, 1 } },    { AF_INET, 1, 32, { 10, 0, 0, 9 } },
        { AF_INET, 2, 32, { 192, 0, 2, 10 } },  { AF_INET, 2, 24, { 192, 0, 2, 13 } },
        { AF_INET, 3, 32, { 203, 0, 113, 5 } }, { AF_INET, 3, 24, { 198, 51, 100, 1 } },
        { AF_INET, 4, 16, { 169, 254, 0, 2 } },
    };
    static const char *const expected[] = { "192.0.2.13", "203.0.113.5", "10.0.0.9" };
    struct local_addresses all = { .items = items, .len = ARRAY_LEN(items) };
    char text[INET6_ADDRSTRLEN];
    for (unsigned i = 0; i < ARRAY_LEN(expected); i++) {
        assert_true(machine_address_of_interface(&all, i + 2, text));
        assert_string_equal(text, expected[i]);
    }
    all.len = 1;
    assert_false(machine_address_of_interface(&all, 2, text));
}
