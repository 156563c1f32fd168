/* SPDX-License-Identifier: Apache-2.0 */
/* What the client decides without a registry; all else is tested against real ones in
 * tests/integration/image. */

#include "fact.h"
#include "status.h"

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
        status_server_message(&body, said, sizeof(said));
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
        assert_int_equal(retry_after_parse(cases[i].value, 100), cases[i].wait_ms);
}
