/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "logind/dbus.h"

/* The response to call 4: a variant with the UINT64 258. */
static const uint8_t big_endian_response[] = "B\2\1\1\0\0\0\20\0\0\0\1\0\0\0\17"
                                             "\5\1u\0\0\0\0\4"
                                             "\10\1g\0\1v\0\0"
                                             "\1t\0\0\0\0\0\0\0\0\0\0\0\0\1\2";

FACT(a_written_call_is_read_back)
{
    const struct dbus_call call = { "a.b", "/a", "a.b.C", "Do", .strings = { "first", "second" } };
    AUTO(buf_done) struct buf out = BUF_TEXT;
    struct dbus_message m;

    dbus_write_call(&out, &call, 7);
    assert_int_equal(dbus_message_parse((const uint8_t *)out.data, out.len, &m, NULL), 0);
    assert_int_equal(m.type, DBUS_METHOD_CALL);
    assert_string_equal(m.destination, "a.b");
    assert_string_equal(m.interface, "a.b.C");
    assert_string_equal(m.member, "Do");
    assert_string_equal(m.text, "first");
}

FACT(a_big_endian_property_is_read)
{
    struct dbus_message m;

    assert_int_equal(dbus_message_parse(big_endian_response, sizeof(big_endian_response) - 1, &m, NULL), 0);
    assert_int_equal(m.reply_serial, 4);
    assert_true(m.has_number);
    assert_int_equal(m.number, 258);
}

FACT(truncated_and_huge_messages_are_refused)
{
    struct dbus_message m;

    for (size_t len = 0; len < sizeof(big_endian_response) - 1; len++)
        assert_int_equal(dbus_message_parse(big_endian_response, len, &m, NULL), -EBADMSG);
    assert_int_equal(dbus_message_size((const uint8_t *)"l\2\1\1\377\377\377\377\1\0\0\0\377\377\377\377", NULL),
                     -E2BIG);
}
