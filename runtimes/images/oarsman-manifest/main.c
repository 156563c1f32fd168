/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oarsman-manifest - reduces one index, manifest or image configuration to the fields that the store uses.
 *
 * The JSON comes on standard input, and the fields or the reason for its rejection go to standard output (fields.h).
 * The process can use nothing but its standard streams. fields_reader.h says why it reads only one document.
 */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/confine.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "fields.h"

#define READ_BYTES  ((size_t)(64 * KIB))
#define CPU_SECONDS 60

/* The filter lets it open nothing, so it needs no mount namespace, which would cost more than the work. */
static int confine_reader(struct err *err)
{
    static const struct confine_limit limits[] = {
        { RLIMIT_AS, 2 * GIB },
        { RLIMIT_CPU, CPU_SECONDS },
    };
    const struct confine_profile profile = {
        .root = CONFINE_ROOT_KEEP,
        .limits = limits,
        .limits_len = ARRAY_LEN(limits),
        .oom_score_adj = 1, /* It must not inherit the protection of the agent. */
    };

    return confine_self(&profile, err);
}

static int read_document(struct buf *ret, struct err *err)
{
    for (;;) {
        char *space = buf_reserve(ret, READ_BYTES);
        if (!space)
            return err_set(err, -E2BIG, "the document is too large");

        const ssize_t n = read(STDIN_FILENO, space, READ_BYTES);
        if (n < 0)
            return err_errno(err, errno, "read the document");
        buf_commit(ret, (size_t)n);
        if (n == 0)
            return 0;
    }
}

static int decode_document(enum fields_kind kind, const struct buf *text, struct arena *arena, struct image_fields *ret,
                           struct err *err)
{
    if (kind == FIELDS_OF_MANIFEST)
        return manifest_decode(buf_str(text), text->len, arena, &ret->manifest, err);

    const int r = manifest_decode_spec(buf_str(text), text->len, arena, &ret->spec, err);
    if (r == 0 || kind != FIELDS_OF_STORED_CONFIG)
        return r;
    return json_decode(&image_spec_type, buf_str(text), text->len, NULL, arena, &ret->spec, err);
}

static int reduce_document(enum fields_kind kind, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_IMAGE_CONFIG_BYTES + READ_BYTES);
    AUTO(buf_done) struct buf output = BUF_TEXT;
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_IMAGE_ARENA_BYTES);
    struct image_fields fields = { .manifest.config = NULL };
    struct err rejection = ERR_INIT;

    if (confine_reader(err) < 0)
        return err_wrap(err, "confinement");
    if (read_document(&text, err) < 0)
        return err->code;

    if (decode_document(kind, &text, arena, &fields, &rejection) < 0)
        fields_encode_error(&rejection, &output);
    else
        fields_encode(kind, &fields, &output);
    return file_write_all(STDOUT_FILENO, output.data, output.len, err);
}

static enum fields_kind kind_from_arguments(int argc, char **argv)
{
    static const enum fields_kind kinds[] = { FIELDS_OF_MANIFEST, FIELDS_OF_CONFIG, FIELDS_OF_STORED_CONFIG };

    if (argc != 3 || !str_eq(argv[1], "--format=" FIELDS_FORMAT))
        return FIELDS_NONE;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (str_eq(argv[2], fields_kind_name(kinds[i])))
            return kinds[i];
    }
    return FIELDS_NONE;
}

int main(int argc, char **argv)
{
    const enum fields_kind kind = kind_from_arguments(argc, argv);
    struct err err = ERR_INIT;

    if (kind == FIELDS_NONE) {
        (void)fputs("only oarsman " OARSMAN_VERSION " can run this program; restart the agent after an upgrade\n",
                    stderr);
        return 2;
    }
    if (reduce_document(kind, &err) < 0) {
        (void)fprintf(stderr, "%s\n", err.msg);
        return 1;
    }
    return 0;
}
