/* SPDX-License-Identifier: Apache-2.0 */
#include "fields.h"

#include <errno.h>

#include "base/err.h"
#include "wire.h"

const char *fields_kind_name(enum fields_kind kind)
{
    static const char *const names[] = {
        [FIELDS_NONE] = "none",
        [FIELDS_OF_MANIFEST] = "manifest",
        [FIELDS_OF_CONFIG] = "config",
        [FIELDS_OF_STORED_CONFIG] = "stored-config",
    };

    return names[kind];
}

/* A byte that is not UTF-8 becomes three, and a message takes less than the constant. */
size_t fields_max_bytes(size_t document_bytes)
{
    return 3 * document_bytes + 4 * (size_t)ERR_MSG_MAX;
}

static const char *const *visit_strings(struct wire *w, const char *const *items, size_t *len)
{
    const char **strings = wire_list(w, items, len, sizeof(*strings));

    for (size_t i = 0; i < *len; i++)
        wire_required_string(w, &strings[i]);
    return strings;
}

static void visit_annotations(struct wire *w, struct json_map *map)
{
    struct json_pair *pairs = wire_list(w, map->items, &map->len, sizeof(*pairs));

    map->items = pairs;
    for (size_t i = 0; i < map->len; i++) {
        wire_required_string(w, &pairs[i].key);
        wire_required_string(w, &pairs[i].value);
    }
}

static void visit_descriptor(struct wire *w, struct image_descriptor *d)
{
    wire_string(w, &d->media_type);
    wire_required_string(w, &d->digest);
    wire_number(w, &d->size);
}

static void visit_index_entry(struct wire *w, struct image_descriptor *d)
{
    visit_descriptor(w, d);

    struct image_platform *platform = wire_optional(w, d->platform, sizeof(*platform));
    d->platform = platform;
    if (!platform)
        return;
    wire_string(w, &platform->os);
    wire_string(w, &platform->architecture);
    wire_string(w, &platform->variant);
}

static void visit_document(struct wire *w, struct image_document *d)
{
    wire_string(w, &d->media_type);
    wire_string(w, &d->artifact_type);
    visit_annotations(w, &d->annotations);

    struct image_descriptor *entries = wire_list(w, d->manifests.items, &d->manifests.len, sizeof(*entries));
    d->manifests.items = entries;
    for (size_t i = 0; i < d->manifests.len; i++)
        visit_index_entry(w, &entries[i]);

    struct image_descriptor *config = wire_optional(w, d->config, sizeof(*config));
    d->config = config;
    if (config)
        visit_descriptor(w, config);

    struct image_descriptor *layers = wire_list(w, d->layers.items, &d->layers.len, sizeof(*layers));
    d->layers.items = layers;
    for (size_t i = 0; i < d->layers.len; i++) {
        visit_descriptor(w, &layers[i]);
        visit_annotations(w, &layers[i].annotations);
    }
}

static void visit_spec(struct wire *w, struct image_spec *spec)
{
    struct rt_image_run *run = &spec->config;

    wire_string(w, &spec->os);
    wire_string(w, &spec->architecture);
    wire_string(w, &spec->variant);
    spec->rootfs.diff_ids.items = visit_strings(w, spec->rootfs.diff_ids.items, &spec->rootfs.diff_ids.len);
    wire_string(w, &run->user);
    wire_string(w, &run->working_dir);
    wire_string(w, &run->stop_signal);
    run->env.items = visit_strings(w, run->env.items, &run->env.len);
    run->entrypoint.items = visit_strings(w, run->entrypoint.items, &run->entrypoint.len);
    run->cmd.items = visit_strings(w, run->cmd.items, &run->cmd.len);
    run->volumes.items = visit_strings(w, run->volumes.items, &run->volumes.len);
}

static void visit_fields(struct wire *w, enum fields_kind kind, struct image_fields *fields)
{
    if (kind == FIELDS_OF_MANIFEST)
        visit_document(w, &fields->manifest);
    else
        visit_spec(w, &fields->spec);
}

/* The encoding begins with an error code. A message follows it, or after 0 the fields. */
void fields_encode(enum fields_kind kind, const struct image_fields *fields, struct buf *out)
{
    struct wire w = wire_writer(out);
    struct image_fields copy = *fields;
    int64_t code = 0;

    wire_number(&w, &code);
    visit_fields(&w, kind, &copy);
}

void fields_encode_error(const struct err *err, struct buf *out)
{
    struct wire w = wire_writer(out);
    int64_t code = err->code;
    const char *message = err->msg;

    wire_number(&w, &code);
    wire_required_string(&w, &message);
}

/* The store would act on other codes, such as ENOSPC. */
static int fields_decode_error(struct wire *w, int64_t code, struct err *err)
{
    const char *message = NULL;

    wire_required_string(w, &message);
    if (wire_finish(w) < 0)
        return err_set(err, -EINVAL, "oarsman-manifest has written a malformed error");

    (void)err_set(err, code == -E2BIG || code == -EOPNOTSUPP ? (int)code : -EINVAL, "%s", message);
    wire_clean_text(err->msg);
    return err->code;
}

int fields_decode(enum fields_kind kind, const void *data, size_t len, struct arena *arena, struct image_fields *ret,
                  struct err *err)
{
    struct wire w = wire_reader(data, len, arena);
    struct image_fields fields = { .manifest.config = NULL };
    int64_t code = 0;

    wire_number(&w, &code);
    if (code != 0)
        return fields_decode_error(&w, code, err);

    w.requires_utf8 = true;
    visit_fields(&w, kind, &fields);
    const int r = wire_finish(&w);
    if (r == -E2BIG)
        return err_set(err, r, "the fields of the %s need too much memory", fields_kind_name(kind));
    if (r < 0)
        return err_set(err, -EINVAL, "oarsman-manifest has written malformed fields");

    if (kind == FIELDS_OF_MANIFEST && manifest_check(&fields.manifest, err) < 0) {
        wire_clean_text(err->msg);
        return err_wrap(err, "manifest");
    }
    *ret = fields;
    return 0;
}
