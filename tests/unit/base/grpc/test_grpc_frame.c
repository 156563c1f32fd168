/* SPDX-License-Identifier: Apache-2.0 */
#include "base/grpc_frame.h"
#include "fact.h"

FACT(a_timeout_has_a_unit)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1: refused */
    } cases[] = {
        { "10S", 10000 }, { "2M", 120000 }, { "1H", 3600000 }, { "99999999m", 99999999 }, { "1500u", 2 }, { "1n", 1 },
        { "", -1 },       { "S", -1 },      { "10", -1 },      { "123456789S", -1 },      { "-1S", -1 },  { "1s", -1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t ms = -1;
        assert_int_equal(grpc_timeout_parse(cases[i].text, &ms), cases[i].ms < 0 ? -EINVAL : 0);
        assert_int_equal(ms, cases[i].ms);
    }
}

FACT(a_timeout_is_written_with_at_most_eight_digits)
{
    AUTO(free) char *usual = grpc_timeout_format(1001);
    AUTO(free) char *longest = grpc_timeout_format(INT32_MAX * INT64_C(1000));

    assert_string_equal(usual, "2S");
    assert_string_equal(longest, "99999999S");
}

FACT(grpc_message_is_percent_encoded)
{
    AUTO(buf_done) struct buf out = BUF_TEXT;

    grpc_message_write("50% of \"é\"\n", &out);
    assert_string_equal(buf_str(&out), "50%25 of \"%C3%A9\"%0A");
}

FACT(a_body_is_one_message)
{
    AUTO(buf_done) struct buf body = BUF_TEXT;
    const struct protobuf_nothing nothing = { .unused = false };
    const char *message;
    size_t len;

    assert_int_equal(grpc_frame_read(&body, &message, &len, NULL), -EINVAL);
    grpc_frame_write(&protobuf_nothing_message, &nothing, &body);
    assert_int_equal(grpc_frame_read(&body, &message, &len, NULL), 0);
    assert_int_equal(len, 0);
    buf_putc(&body, 'x');
    assert_int_equal(grpc_frame_read(&body, &message, &len, NULL), -EINVAL);
    body.data[0] = 1;
    assert_int_equal(grpc_frame_read(&body, &message, &len, NULL), -ENOTSUP);
}
