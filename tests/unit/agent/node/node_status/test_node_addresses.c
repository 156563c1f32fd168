/* SPDX-License-Identifier: Apache-2.0 */
#include "node_status/addresses.h"

#include "base/buf.h"
#include "base/str.h"
#include "fact.h"

static void assert_vector(char **taken, const char *wanted)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    for (char **s = taken; *s; s++)
        buf_printf(&text, "%s ", *s);
    strv_free(taken);
    assert_string_equal(buf_str(&text), wanted);
}

FACT(pods_and_the_certificate_get_the_addresses_of_the_node)
{
    static const struct {
        struct k8s_node_address addresses[4];
        const char *host_ips, *names;
    } cases[] = {
        { { { "Hostname", "n1" }, { "InternalDNS", "n1" }, { "InternalIP", "none" }, { "Other", "x" } }, "", "n1 " },
        { { { "ExternalIP", "192.0.2.1" }, { "InternalIP", "10.0.0.2" }, { "InternalIP", "10.0.0.1" } },
          "10.0.0.2 ",
          "10.0.0.1 10.0.0.2 192.0.2.1 " },
        { { { "ExternalIP", "192.0.2.1" }, { "InternalIP", "FD00:0::1" }, { "ExternalIP", "fd00::2" } },
          "fd00::1 192.0.2.1 ",
          "192.0.2.1 FD00:0::1 fd00::2 " },
        { { { "ExternalDNS", "n1.example" }, { "ExternalIP", "192.0.2.1" } }, "192.0.2.1 ", "192.0.2.1 n1.example " },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct k8s_node_status status = { .addresses = { cases[i].addresses, ARRAY_LEN(cases[i].addresses) } };

        assert_vector(node_host_ips(&status), cases[i].host_ips);
        assert_vector(node_serving_names(&status), cases[i].names);
    }
}
