/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull_documents.c - fetches the indexes, the manifest and the configuration of one image, and has it verified.
 *
 * rootfs.diff_ids may include or omit a layer that is not a tar archive, because image builders differ in this. An
 * artifact that is pulled for an image volume becomes a directory with one read-only file for each layer.
 */
#include <errno.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/str.h"
#include "local.h"
#include "pull_attempt.h"
#include "verify.h"

#define OCI_INDEX     "application/vnd.oci.image.index.v1+json"
#define OCI_MANIFEST  "application/vnd.oci.image.manifest.v1+json"
#define DOCKER_CONFIG "application/vnd.docker.container.image.v1+json"

void pull_documents_done(struct pull_documents *docs)
{
    for (size_t i = 0; i < docs->indexes_len; i++)
        doc_done(&docs->indexes[i]);
    doc_done(&docs->manifest);
    doc_done(&docs->config);
}

/* The verifiers get the names that the image is about to get. */
static int pull_verify(const struct pull *p, const struct doc *d, const char *media_type, struct err *err)
{
    if (!p->opts->verifier_dir)
        return 0;

    AUTO(strv_free) char **names = strv_copy((const char *const *)p->opts->tags);
    if (!names[0] && p->opts->name)
        strv_pushf(&names, "%s@%s", p->opts->name, d->digest);
    if (!names[0])
        strv_push(&names, d->digest);

    const struct verification_opts opts = {
        .dir = p->opts->verifier_dir,
        .names = (const char *const *)names,
        .digest = d->digest,
        .media_type = media_type,
        .size_bytes = d->data.len,
    };
    return verify_image(&opts, err);
}

/* Returns the options that all documents of this pull share. */
static struct doc_opts pull_doc_opts(const struct pull *p, const char *source, const char *digest)
{
    return (struct doc_opts){
        .puller = p->opts->puller,
        .dir_fd = p->opts->dir_fd,
        .source = source,
        .digest = digest,
        .max_bytes = LIMIT_IMAGE_MANIFEST_BYTES,
        .reader = {
            .root = p->opts->store->root,
            .program = p->opts->store->reader_path,
            .timeout_ms = (int64_t)p->opts->limits->progress_timeout_ms,
        },
        .kind = FIELDS_OF_MANIFEST,
    };
}

static int doc_check_valid(const struct doc *d, struct err *err)
{
    if (d->invalid.code)
        err_copy(err, &d->invalid);
    return d->invalid.code;
}

/* ---- the manifest of a reference; each document is read into docs.manifest ---- */

static const char *as_digest(const char *document)
{
    return strchr(document, ':') ? document : NULL;
}

static bool pull_has_digest(const struct pull *p, const char *digest)
{
    AUTO(free) char *name = xasprintf("%s@%s", p->opts->name, digest);
    return image_set_find_name(&p->opts->store->images, name);
}

static int fetch_from_source(struct pull *p, const char *document, bool digest_only, struct err *err)
{
    AUTO(free) char *source = p->opts->puller ? xasprintf("manifests/%s", document) : pull_blob_source(p, document);
    struct doc_opts opts = pull_doc_opts(p, source, as_digest(document));

    opts.digest_only = digest_only;
    const int r = doc_fetch(&p->docs.manifest, &opts, err);
    if (r < 0)
        return r;
    return doc_check_valid(&p->docs.manifest, err);
}

static int fetch_from_store_or_source(struct pull *p, const char *digest, struct err *err)
{
    AUTO(free) char *path = xasprintf("blobs/%.6s/%s", digest, digest_hex(digest));
    struct doc_opts opts = pull_doc_opts(p, path, digest);
    struct err ignored = ERR_INIT;

    opts.puller = NULL;
    opts.dir_fd = p->opts->store->root_fd;
    if (doc_fetch(&p->docs.manifest, &opts, &ignored) < 0)
        return fetch_from_source(p, digest, false, err);
    return doc_check_valid(&p->docs.manifest, err);
}

static bool pull_has_reference(const struct pull *p)
{
    if (as_digest(p->opts->document))
        return pull_has_digest(p, p->opts->document);
    return image_set_find_name(&p->opts->store->images, p->opts->tags[0]);
}

/* Registries count requests for manifests, but not for their digests, and a digest is enough for what is here already.
 * The response also proves that the caller may have the image. *ret_is_known means that it names what has come from
 * this registry before. */
static int fetch_top_document(struct pull *p, bool *ret_is_known, struct err *err)
{
    const char *document = p->opts->document;

    const int r = fetch_from_source(p, document, p->opts->puller && pull_has_reference(p), err);
    if (r < 0 || !p->docs.manifest.digest_only)
        return r;

    AUTO(free) char *digest = xstrdup(str_or(as_digest(document), p->docs.manifest.digest));
    *ret_is_known = pull_has_digest(p, digest);
    if (*ret_is_known)
        return fetch_from_store_or_source(p, digest, err);
    return fetch_from_source(p, document, false, err);
}

static int follow_indexes(struct pull *p, bool is_known, struct err *err)
{
    struct pull_documents *docs = &p->docs;

    while (manifest_is_index(&docs->manifest.fields.manifest)) {
        const struct image_descriptor *chosen;

        if (docs->indexes_len == LIMIT_IMAGE_INDEX_DEPTH)
            return err_set(err, -ELOOP, "image indexes are nested too deeply");
        struct doc *index = &docs->indexes[docs->indexes_len++];
        *index = TAKE(docs->manifest, (struct doc){ .arena = NULL });

        int r =
            manifest_choose(&index->fields.manifest, p->opts->platforms.items, p->opts->platforms.len, &chosen, err);
        if (r < 0)
            return r;
        if (is_known)
            r = fetch_from_store_or_source(p, chosen->digest, err);
        else
            r = fetch_from_source(p, chosen->digest, false, err);
        if (r < 0)
            return r;
    }
    return 0;
}

static int wrap_resolution_error(const struct pull_opts *opts, struct err *err)
{
    if (!opts->name)
        return err->code;
    return err_wrap(err, "failed to resolve reference \"%s%s%s\"", opts->name, as_digest(opts->document) ? "@" : ":",
                    opts->document);
}

static int resolve_reference(struct pull *p, struct err *err)
{
    const struct doc *top = &p->docs.manifest;
    const struct image_document *fields = &top->fields.manifest;
    bool is_known = false;

    if (fetch_top_document(p, &is_known, err) < 0)
        return wrap_resolution_error(p->opts, err);
    memcpy(p->docs.top_digest, top->digest, sizeof(p->docs.top_digest));

    const char *media_type = str_or(fields->media_type, manifest_is_index(fields) ? OCI_INDEX : OCI_MANIFEST);
    const int r = pull_verify(p, top, media_type, err);
    if (r < 0)
        return r;

    if (follow_indexes(p, is_known, err) < 0)
        return wrap_resolution_error(p->opts, err);
    return 0;
}

/* ---- the manifest of a file of this node ---- */

static int copy_module(void *user, struct err *err)
{
    struct pull *p = user;

    return local_read(p->opts->file, p->module_copy, p->opts->limits->min_free_bytes, &p->docs.manifest.data, err);
}

/* This process writes the manifest, so it needs no confined reader. */
static int describe_module(struct pull *p, struct err *err)
{
    struct doc *d = &p->docs.manifest;

    *d = (struct doc){ .data = BUF_TEXT, .encoded_fields = BUF_TEXT, .arena = arena_new(LIMIT_IMAGE_ARENA_BYTES) };
    p->module_copy = store_temp_path(p->opts->store, NULL);
    int r = fiber_run_on_worker(WORKER_DISK, copy_module, p, err);
    if (r < 0)
        return r;

    r = manifest_decode(d->data.data, d->data.len, d->arena, &d->fields.manifest, err);
    if (r < 0)
        return r;
    digest_of(NULL, d->data.data, d->data.len, d->digest);
    fields_encode(FIELDS_OF_MANIFEST, &d->fields, &d->encoded_fields);
    return pull_verify(p, d, OCI_MANIFEST, err);
}

int pull_get_manifest(struct pull *p, struct err *err)
{
    if (p->opts->parts)
        return 0;
    if (p->opts->file)
        return describe_module(p, err);
    return resolve_reference(p, err);
}

/* ---- the configuration ---- */

static int fetch_config(struct pull *p, const char *source, const char *digest, enum fields_kind kind, struct err *err)
{
    struct doc_opts opts = pull_doc_opts(p, source, digest);

    opts.max_bytes = p->opts->limits->config_bytes;
    opts.kind = kind;
    const int r = doc_fetch(&p->docs.config, &opts, err);
    if (r == -E2BIG)
        return err_wrap(err, "the image configuration exceeds images.maxConfigSize");
    if (r < 0)
        return err_wrap(err, "failed to copy: image configuration");
    return 0;
}

/* An archive of docker save has no manifest, so the verifiers get its configuration. */
static int get_saved_config(struct pull *p, struct err *err)
{
    const struct image_rootfs *rootfs = &p->docs.config.fields.spec.rootfs;

    int r = fetch_config(p, p->opts->parts->config, NULL, FIELDS_OF_CONFIG, err);
    if (r < 0)
        return r;
    r = pull_verify(p, &p->docs.config, DOCKER_CONFIG, err);
    if (r < 0)
        return r;
    r = doc_check_valid(&p->docs.config, err);
    if (r < 0)
        return r;

    p->docs.is_image = true;
    if (rootfs->diff_ids.len != p->opts->parts->layers_len)
        return err_set(err, -EINVAL, "image configuration: rootfs.diff_ids has %zu entries for %zu layers",
                       rootfs->diff_ids.len, p->opts->parts->layers_len);
    for (size_t i = 0; r == 0 && i < rootfs->diff_ids.len; i++)
        r = digest_check(rootfs->diff_ids.items[i], err);
    return r;
}

static int get_config_of(struct pull *p, const struct image_descriptor *descriptor, struct err *err)
{
    struct doc *config = &p->docs.config;

    if (p->opts->file) {
        config->data = (struct buf)BUF_TEXT;
        buf_puts(&config->data, MANIFEST_EMPTY_CONFIG);
        (void)snprintf(config->digest, sizeof(config->digest), "%s", descriptor->digest);
        return 0;
    }

    AUTO(free) char *source = pull_blob_source(p, descriptor->digest);
    const bool is_artifact = manifest_config_kind(descriptor) == MANIFEST_ARTIFACT;
    return fetch_config(p, source, descriptor->digest, is_artifact ? FIELDS_NONE : FIELDS_OF_CONFIG, err);
}

int pull_get_config(struct pull *p, struct err *err)
{
    const struct image_document *manifest = &p->docs.manifest.fields.manifest;
    const struct doc *config = &p->docs.config;

    if (p->opts->parts)
        return get_saved_config(p, err);

    int r = manifest_check_limits(manifest, p->opts->limits, err);
    if (r < 0)
        return r;
    r = get_config_of(p, manifest->config, err);
    if (r < 0)
        return r;

    /* Where the type leaves it open, a configuration that lists layers is an image's. */
    const bool has_image_type = manifest_config_kind(manifest->config) == MANIFEST_IMAGE;
    if (has_image_type && doc_check_valid(config, err) < 0)
        return err->code;
    p->docs.is_image = has_image_type || (!config->invalid.code && config->fields.spec.rootfs.diff_ids.len > 0);

    r = manifest_check_usable(manifest, p->docs.is_image, p->opts->for_files, err);
    if (r < 0 || !p->docs.is_image)
        return r;
    return manifest_check_layers(manifest, &config->fields.spec, err);
}
