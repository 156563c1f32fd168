/* SPDX-License-Identifier: Apache-2.0 */
#include "base/limits.h"
#include "fact.h"
#include "manifest/fields.h"

#define DIGEST "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static int decode(const struct buf *encoded, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct image_fields fields;

    return fields_decode(FIELDS_OF_MANIFEST, encoded->data, len, arena, &fields, err);
}

static struct buf encode_with_layer(struct image_descriptor layer)
{
    const struct image_descriptor config = { .digest = DIGEST };
    const struct image_fields fields = { .manifest = { .config = &config, .layers = { &layer, 1 } } };
    struct buf encoded = BUF_TEXT;

    fields_encode(FIELDS_OF_MANIFEST, &fields, &encoded);
    return encoded;
}

FACT(fields_that_are_cut_short_or_too_long_are_rejected)
{
    AUTO(buf_done) struct buf encoded = encode_with_layer((struct image_descriptor){ .digest = DIGEST });
    struct err err = ERR_INIT;

    assert_int_equal(decode(&encoded, encoded.len, &err), 0);
    for (size_t len = 0; len < encoded.len; len++)
        assert_int_equal(decode(&encoded, len, &err), -EINVAL);
    buf_putc(&encoded, '\0');
    assert_int_equal(decode(&encoded, encoded.len, &err), -EINVAL);
}

FACT(the_store_checks_what_the_reader_should_have_checked)
{
    static const struct image_descriptor layers[] = {
        { .digest = "sha256:../../../etc" },
        { .digest = NULL },
        { .digest = DIGEST, .size = -1 },
        { .digest = DIGEST, .media_type = "\xff" },
    };

    for (size_t i = 0; i < ARRAY_LEN(layers); i++) {
        AUTO(buf_done) struct buf encoded = encode_with_layer(layers[i]);
        struct err err = ERR_INIT;

        assert_true(decode(&encoded, encoded.len, &err) < 0);
    }
}

FACT(the_reader_cannot_claim_a_full_disk_or_write_control_characters)
{
    AUTO(buf_done) struct buf encoded = BUF_TEXT;
    struct err err = ERR_INIT;

    (void)err_set(&err, -ENOSPC, "a\n\033b\xff");
    fields_encode_error(&err, &encoded);
    assert_int_equal(decode(&encoded, encoded.len, &err), -EINVAL);
    assert_string_equal(err.msg, "a  b?");
}
