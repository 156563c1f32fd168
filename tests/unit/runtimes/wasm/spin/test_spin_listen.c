/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "wasm/spin.h"

FACT(the_listen_address_is_an_ip_address_and_a_port)
{
    static const char *const cases[][2] = {
        { "", " 0" },
        { "0.0.0.0:3000", " 3000" },
        { "[::]:80", " 80" },
        { "[::1]:81", "::1 81" },
        { "localhost:82", "127.0.0.1 82" },
        { "3000", NULL },
        { "0.0.0.0:0", NULL },
        { "0.0.0.0:65536", NULL },
        { "name.test:80", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *variable = xasprintf("SPIN_HTTP_LISTEN_ADDR=%s", cases[i][0]);
        const char *const env[] = { variable };
        struct spin_listen listen;
        int r = spin_listen_read(&(struct rt_strings){ env, 1 }, &listen, NULL);
        AUTO(free) char *got = r < 0 ? NULL : xasprintf("%s %u", listen.address, listen.port);

        if (!str_eq(got, cases[i][1]))
            fail_msg("%s: %s", variable, str_or(got, "rejected"));
    }
}
