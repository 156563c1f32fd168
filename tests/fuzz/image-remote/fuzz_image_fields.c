/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_image_fields.c - the store's side of the channel from oarsman-manifest.
 *
 * The input is tried as that program's output. Accepted fields have valid digests and encode to the same bytes. It is
 * also tried as a JSON document, whose fields must fit their limit and be accepted.
 */
#include "base/limits.h"
#include "base/str.h"
#include "fields.h"
#include "fuzz.h"

static void check_output(enum fields_kind kind, const void *data, size_t len, bool must_be_valid)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_IMAGE_ARENA_BYTES);
    AUTO(buf_done) struct buf again = BUF_TEXT;
    struct image_fields fields;
    struct err err = ERR_INIT;

    if (fields_decode(kind, data, len, arena, &fields, &err) < 0) {
        assert(!must_be_valid);
        assert(err.code < 0 && !strpbrk(err.msg, "\n\033"));
        return;
    }

    for (size_t i = 0; i < fields.manifest.layers.len; i++)
        assert(digest_check(fields.manifest.layers.items[i].digest, NULL) == 0);
    for (size_t i = 0; i < fields.manifest.manifests.len; i++)
        assert(digest_check(fields.manifest.manifests.items[i].digest, NULL) == 0);
    if (kind == FIELDS_OF_MANIFEST && !manifest_is_index(&fields.manifest))
        assert(digest_check(fields.manifest.config->digest, NULL) == 0);

    fields_encode(kind, &fields, &again);
    assert(again.len == len && memcmp(again.data, data, len) == 0);
}

static void check_document(enum fields_kind kind, const void *data, size_t len)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_IMAGE_ARENA_BYTES);
    AUTO(buf_done) struct buf output = BUF_TEXT;
    struct image_fields fields = { .manifest.config = NULL };

    const int r = kind == FIELDS_OF_MANIFEST ? manifest_decode(data, len, arena, &fields.manifest, NULL)
                                             : manifest_decode_spec(data, len, arena, &fields.spec, NULL);
    if (r < 0)
        return;
    fields_encode(kind, &fields, &output);
    assert(output.len + sizeof(uint64_t) <= fields_max_bytes(len));
    check_output(kind, output.data, output.len, true);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    check_output(FIELDS_OF_MANIFEST, data, len, false);
    check_output(FIELDS_OF_CONFIG, data, len, false);
    check_document(FIELDS_OF_MANIFEST, data, len);
    check_document(FIELDS_OF_CONFIG, data, len);
    return 0;
}
