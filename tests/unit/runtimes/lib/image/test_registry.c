/* SPDX-License-Identifier: Apache-2.0 */
/* What the client decides without a registry; all else is tested against real ones in
 * tests/integration/image. */

#include "fact.h"
#include "registry/registry.h"

FACT(loopback_is_known_by_its_looks)
{
    static const char *const yes[] = { "localhost", "localhost:5000", "127.0.0.1", "127.0.0.1:5000",
                                       "127.9.9.9", "[::1]",          "[::1]:80" };
    static const char *const no[] = { "",
                                      "localhost.example.com",
                                      "127.0.0.1.example.com",
                                      "127.example.com:80",
                                      "10.0.0.1",
                                      "[::2]",
                                      "[::1",
                                      "registry",
                                      "127",
                                      "1270.0.0.1" };
    for (size_t i = 0; i < ARRAY_LEN(yes); i++)
        if (!registry_is_loopback(yes[i]))
            fail_msg("%s", yes[i]);
    for (size_t i = 0; i < ARRAY_LEN(no); i++)
        if (registry_is_loopback(no[i]))
            fail_msg("%s", no[i]);
}

FACT(what_the_registry_says_is_taken_out_of_its_answer)
{
    static const struct {
        const char *body, *said;
    } cases[] = {
        { "{\"errors\":[{\"code\":\"DENIED\",\"message\":\"no\",\"detail\":[{\"Type\":1}]},{"
          "\"code\":\"X\"}]}",
          "DENIED: no" },
        { "{\"errors\":[{\"code\":\"DENIED\"}]}", "DENIED" },
        { "{\"details\":\"incorrect username or password\"}", "incorrect username or password" },
        { "{\"errors\":[]}", "" },
        { "{}", "" },
        { "", "" },
        { "<html>no</html>", "" },
        { "{\"errors\":7}", "" },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf body = BUF_INIT(4096);
        char said[64];
        buf_puts(&body, cases[i].body);
        registry_message(&body, said, sizeof(said));
        if (!str_eq(said, cases[i].said))
            fail_msg("%s: '%s'", cases[i].body, said);
        buf_done(&body);
    }
}

FACT(a_registry_may_name_a_time_or_a_number_of_seconds)
{
    static const struct {
        const char *value;
        int64_t wait_ms;
    } cases[] = {
        { "1", 1000 },
        { "0", 0 },
        { "Thu, 01 Jan 1970 00:02:00 GMT", 20000 },
        { "Thu, 01 Jan 1970 00:01:00 GMT", 0 }, /* gone by */
        { "soon", -1 },
        { "-1", -1 },
        { "", -1 },
        { NULL, -1 },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(registry_retry_after_ms(cases[i].value, 100), cases[i].wait_ms);
}
