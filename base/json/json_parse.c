/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_parse.c - text to events: the only file that knows yajl.
 *
 * yajl checks the grammar and UTF-8, undoes escapes, and hands numbers over as their digits.
 */
#include <errno.h>
#include <string.h>
#include <yajl/yajl_parse.h>

#include "base/mem.h"
#include "json_decoder.h"

static struct json_decoder *end_token(void *ctx)
{
    struct json_decoder *d = ctx;

    d->open_token_bytes = 0;
    return d;
}

static int on_null(void *ctx)
{
    return decoder_null(end_token(ctx)) == 0;
}

static int on_bool(void *ctx, int value)
{
    struct json_token t = { .kind = JSON_TOKEN_BOOL, .text = value ? "true" : "false", .len = value ? 4 : 5 };

    return decoder_scalar(end_token(ctx), &t) == 0;
}

static int on_number(void *ctx, const char *text, size_t len)
{
    struct json_token t = { .kind = JSON_TOKEN_NUMBER, .text = text, .len = len };

    return decoder_scalar(end_token(ctx), &t) == 0;
}

static int on_string(void *ctx, const unsigned char *text, size_t len)
{
    struct json_token t = { .kind = JSON_TOKEN_STRING, .text = (const char *)text, .len = len };

    return decoder_scalar(end_token(ctx), &t) == 0;
}

static int on_begin_object(void *ctx)
{
    return decoder_begin_object(end_token(ctx)) == 0;
}

static int on_key(void *ctx, const unsigned char *key, size_t len)
{
    return decoder_key(end_token(ctx), (const char *)key, len) == 0;
}

static int on_begin_list(void *ctx)
{
    return decoder_begin_list(end_token(ctx)) == 0;
}

static int on_end(void *ctx)
{
    return decoder_end(end_token(ctx)) == 0;
}

static const yajl_callbacks callbacks = {
    .yajl_null = on_null,
    .yajl_boolean = on_bool,
    .yajl_number = on_number,
    .yajl_string = on_string,
    .yajl_start_map = on_begin_object,
    .yajl_map_key = on_key,
    .yajl_end_map = on_end,
    .yajl_start_array = on_begin_list,
    .yajl_end_array = on_end,
};

struct json_decoder *json_decoder_new(const struct json_type *type, const struct json_decode_opts *opts,
                                      struct arena *arena)
{
    struct json_decoder *d = (struct json_decoder *)xmalloc(sizeof(*d) + type->size);

    memset(d, 0, offsetof(struct json_decoder, frames)); /* a frame is set when it is pushed */
    d->type = type;
    if (opts)
        d->opts = *opts;
    if (!d->opts.max_bytes)
        d->opts.max_bytes = LIMIT_JSON_BYTES;
    buf_init(&d->held, d->opts.max_bytes);
    d->arena = d->home_arena = arena;
    d->root = (char *)(d + 1);
    memset(d->root, 0, type->size);
    scratch_init(&d->scratch, d->first_scratch, sizeof(d->first_scratch));
    d->frames[0] = (struct frame){ .kind = FRAME_ROOT, .type = type };
    d->depth = 1;
    d->parser = yajl_alloc(&callbacks, NULL, d);
    if (!d->parser)
        abort(); /* out of memory */
    (void)yajl_config((yajl_handle)d->parser, yajl_dont_validate_strings, d->opts.like_go);
    return d;
}

struct json_decoder *json_decoder_free(struct json_decoder *d)
{
    if (!d)
        return NULL;
    decoder_done(d);
    buf_done(&d->held);
    yajl_free((yajl_handle)d->parser);
    free(d);
    return NULL;
}

/* yajl's own words, without its line break. at: of the offending byte in this piece. */
static int syntax_error(struct json_decoder *d, size_t at)
{
    yajl_handle parser = (yajl_handle)d->parser;
    unsigned char *text = yajl_get_error(parser, 0, NULL, 0);
    const char *say = text ? (const char *)text : "malformed";
    int r;

    r = decoder_fail(d, -EINVAL, "not JSON at byte %zu: %.*s", at, (int)strcspn(say, "\n"), say);
    yajl_free_error(parser, text);
    return r;
}

static int json_parse_answer(struct json_decoder *d, struct err *err)
{
    if (d->status)
        err_copy(err, &d->err);
    return d->status;
}

/* The data ends where the fed bytes end. */
static void parse_piece(struct json_decoder *d, const char *data, size_t len)
{
    yajl_handle parser = (yajl_handle)d->parser;

    d->open_token_bytes += len;
    if (yajl_parse(parser, (const unsigned char *)data, len) == yajl_status_error)
        (void)syntax_error(d, d->fed_bytes - len + yajl_get_bytes_consumed(parser));
}

static void parse_held(struct json_decoder *d)
{
    if (d->held.len > 0)
        parse_piece(d, d->held.data, d->held.len);
    buf_done(&d->held);
    buf_init(&d->held, d->opts.max_bytes);
}

/* For each piece, yajl reads an unfinished token again from its start. So the pieces of a long token are joined until
 * they are as long as what it has, which keeps the work linear. */
int json_decoder_feed(struct json_decoder *d, const char *data, size_t len, struct err *err)
{
    enum { SHORT_TOKEN_BYTES = 4 * KIB };

    if (d->status)
        return json_parse_answer(d, err);
    if (len > d->opts.max_bytes || d->fed_bytes > d->opts.max_bytes - len) {
        (void)decoder_fail(d, -E2BIG, "larger than %zu bytes", d->opts.max_bytes);
        return json_parse_answer(d, err);
    }
    d->fed_bytes += len;
    if (d->open_token_bytes <= SHORT_TOKEN_BYTES) {
        parse_piece(d, data, len);
        return json_parse_answer(d, err);
    }
    buf_add(&d->held, data, len);
    if (d->held.len >= d->open_token_bytes)
        parse_held(d);
    return json_parse_answer(d, err);
}

int json_decoder_finish(struct json_decoder *d, void *ret_struct, struct err *err)
{
    yajl_handle parser = (yajl_handle)d->parser;

    if (!d->status)
        parse_held(d);
    if (d->status)
        return json_parse_answer(d, err);
    if (yajl_complete_parse(parser) == yajl_status_error)
        (void)syntax_error(d, d->fed_bytes);
    else if (!d->status && !d->complete)
        (void)decoder_fail(d, -EINVAL, "not JSON: empty");
    if (d->status)
        return json_parse_answer(d, err);
    memcpy(ret_struct, d->root, d->type->size);
    if (d->opts.ret_unknown)
        *d->opts.ret_unknown = d->unknown;
    return 0;
}

int json_decode(const struct json_type *type, const char *data, size_t len, const struct json_decode_opts *opts,
                struct arena *arena, void *ret_struct, struct err *err)
{
    AUTO(json_decoder_free) struct json_decoder *d = json_decoder_new(type, opts, arena);
    int r = json_decoder_feed(d, data, len, err);

    return r < 0 ? r : json_decoder_finish(d, ret_struct, err);
}
