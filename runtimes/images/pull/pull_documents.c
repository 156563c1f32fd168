/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull_documents.c - fetches the indexes, the manifest and the configuration of one image, and has it verified.
 *
 * rootfs.diff_ids may include or omit a layer that is not a tar archive, because image builders differ in this. An
 * artifact that is pulled for an image volume becomes a directory with one read-only file for each layer.
 */
#include <errno.h>
#include <stdio.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/work.h"
#include "local.h"
#include "pull.h"
#include "verify.h"

#define OCI_INDEX    "application/vnd.oci.image.index.v1+json"
#define OCI_MANIFEST "application/vnd.oci.image.manifest.v1+json"

struct file_reading {
    struct work work;
    struct pull *pull; /* NULL: cancelled; the reading then ends by itself, as files have a limit */
    struct loop *loop;
    const char *path, *copy;
    uint64_t min_free_bytes;
    struct buf manifest;
};

void pull_documents_stop(struct pull *p)
{
    doc_done(&p->doc);
    p->verification = verification_cancel(p->verification);
    if (p->reading)
        p->reading->pull = NULL;
    p->reading = NULL;
    discard_tree(p->opts.store->loop, p->copy);
    free(TAKE_PTR(p->copy));
}

/* ---- the verifiers ---- */

/* Returns the names that the image is about to get. The caller frees them. */
static char **names_to_verify(const struct pull *p, const char *digest)
{
    char **names = strv_copy((const char *const *)p->tags);
    if (!names[0] && p->opts.name)
        strv_pushf(&names, "%s@%s", p->opts.name, digest);
    if (!names[0])
        strv_push(&names, digest);
    return names;
}

static void on_verified(void *user, const struct err *failed)
{
    struct pull *p = user;
    p->verification = NULL;
    if (failed)
        pull_fail(p, failed);
    else
        p->on_accepted(p, &p->doc);
}

/* Passes p->doc on once the verifiers have accepted it. */
static void verify_document(struct pull *p, const char *media_type, void (*on_accepted)(struct pull *p, struct doc *d))
{
    if (!p->opts.verifier_dir) {
        on_accepted(p, &p->doc);
        return;
    }
    AUTO(strv_free) char **names = names_to_verify(p, p->doc.digest);
    const struct verification_opts opts = {
        .loop = p->opts.store->loop,
        .dir = p->opts.verifier_dir,
        .names = (const char *const *)names,
        .digest = p->doc.digest,
        .media_type = media_type,
        .size_bytes = p->doc.data.len,
    };
    p->on_accepted = on_accepted;
    p->verification = verification_start(&opts, on_verified, p);
}

/* ---- the documents ---- */

static void want_document(struct pull *p, const char *document);

static int check_content(const struct pull *p, struct err *err)
{
    const struct image_rootfs *rootfs = &p->spec.rootfs;
    int rc = 0;
    if (!p->opts.parts) {
        rc = manifest_check_usable(&p->manifest, p->is_image, p->opts.for_files, err);
        return rc < 0 || !p->is_image ? rc : manifest_check_layers(&p->manifest, &p->spec, err);
    }
    if (rootfs->diff_ids.len != p->opts.parts->layers_len)
        return err_set(err, -EINVAL, "image configuration: rootfs.diff_ids has %zu entries for %zu layers",
                       rootfs->diff_ids.len, p->opts.parts->layers_len);
    for (size_t i = 0; rc == 0 && i < rootfs->diff_ids.len; i++)
        rc = digest_check(rootfs->diff_ids.items[i], err);
    return rc;
}

static enum manifest_kind pull_config_kind(const struct pull *p)
{
    return p->opts.parts ? MANIFEST_IMAGE : manifest_config_kind(p->manifest.config);
}

/* An image or an artifact? Where the type leaves it open, what lists layers is an image's configuration. */
static void use_config(struct pull *p, struct doc *d)
{
    const enum manifest_kind says = pull_config_kind(p);
    struct err err = d->invalid;
    int rc = err.code;
    (void)snprintf(p->config_digest, sizeof(p->config_digest), "%s", d->digest);
    p->config_data = TAKE(d->data, (struct buf)BUF_INIT(0));
    p->config_fields = TAKE(d->encoded_fields, (struct buf)BUF_INIT(0));
    p->config_arena = TAKE_PTR(d->arena);
    p->spec = d->fields.spec;
    p->is_image = rc == 0 && (says == MANIFEST_IMAGE || p->spec.rootfs.diff_ids.len > 0);
    if (rc == 0 || says != MANIFEST_IMAGE) {
        err_clear(&err);
        rc = check_content(p, &err);
        if (rc == 0)
            rc = pull_layers_init(p, &err);
    }
    if (rc < 0) {
        pull_fail(p, &err);
        return;
    }
    pull_report(p, true);
    pull_advance(p);
}

static void on_config(struct doc *d, const struct err *failed)
{
    struct pull *p = container_of(d, struct pull, doc);
    if (failed && failed->code == -E2BIG)
        pull_fail_in(p, failed, "the image configuration exceeds images.maxConfigSize");
    else if (failed)
        pull_fail_in(p, failed, "failed to copy: image configuration");
    else if (p->opts.parts) /* An archive of docker save has no manifest. */
        verify_document(p, "application/vnd.docker.container.image.v1+json", use_config);
    else
        use_config(p, d);
}

static void start_doc(struct pull *p, const struct doc_opts *opts, doc_done_fn fn)
{
    struct err err = ERR_INIT;
    if (doc_start(&p->doc, opts, fn, &err) < 0)
        pull_fail(p, &err);
}

/* Returns the options that all documents of this pull share. */
static struct doc_opts pull_doc_opts(const struct pull *p, const char *source, const char *digest)
{
    return (struct doc_opts){
        .loop = p->opts.store->loop,
        .puller = p->opts.puller,
        .dir_fd = p->opts.dir_fd,
        .source = source,
        .digest = digest,
        .max_bytes = LIMIT_IMAGE_MANIFEST_BYTES,
        .reader = {
            .root = p->opts.store->root,
            .program = p->opts.store->reader_path,
            .timeout_ms = (int64_t)p->opts.limits->progress_timeout_ms,
        },
        .kind = FIELDS_OF_MANIFEST,
    };
}

static void want_config(struct pull *p, const char *source, const char *digest)
{
    struct doc_opts opts = pull_doc_opts(p, source, digest);
    opts.max_bytes = p->opts.limits->config_bytes;
    opts.kind = pull_config_kind(p) == MANIFEST_ARTIFACT ? FIELDS_NONE : FIELDS_OF_CONFIG;
    start_doc(p, &opts, on_config);
}

static void use_manifest(struct pull *p, struct doc *d)
{
    const struct image_set *set = &p->opts.store->images;
    p->manifest = d->fields.manifest;
    (void)snprintf(p->manifest_digest, sizeof(p->manifest_digest), "%s", d->digest);
    p->manifest_data = TAKE(d->data, (struct buf)BUF_INIT(0));
    p->manifest_fields = TAKE(d->encoded_fields, (struct buf)BUF_INIT(0));
    p->manifest_arena = TAKE_PTR(d->arena);
    for (size_t i = 0; i < set->len; i++) {
        const struct image_record *r = &set->items[i]->record;
        if (str_eq(r->manifest_digest, p->manifest_digest)) {
            p->same = stored_image_ref(set->items[i]); /* nothing is to be fetched, but the names may be new */
            pull_commit(p);
            return;
        }
    }
    pull_documents_continue(p);
}

void pull_documents_continue(struct pull *p)
{
    const char *config = p->manifest.config->digest;
    struct err err = ERR_INIT;
    if (manifest_check_limits(&p->manifest, p->opts.limits, &err) < 0) {
        pull_fail(p, &err);
    } else if (p->opts.file) {
        struct doc empty = { .data = BUF_TEXT };
        buf_puts(&empty.data, MANIFEST_EMPTY_CONFIG);
        (void)snprintf(empty.digest, sizeof(empty.digest), "%s", config);
        use_config(p, &empty);
    } else {
        AUTO(free) char *source = pull_blob_source(p, config);
        want_config(p, source, config);
    }
}

static int pull_read_file(void *request, struct err *err)
{
    struct file_reading *r = request;
    return local_read(r->path, r->copy, r->min_free_bytes, &r->manifest, err);
}

/* This process has written the manifest, so it needs no confined reader. */
static void use_own_manifest(struct pull *p, struct buf *data)
{
    struct doc *d = &p->doc;
    struct err err = ERR_INIT;
    *d = (struct doc){ .encoded_fields = BUF_TEXT };
    if (manifest_decode(data->data, data->len, p->arena, &d->fields.manifest, &err) < 0) {
        pull_fail(p, &err);
        return;
    }
    digest_of(NULL, data->data, data->len, d->digest);
    d->data = TAKE(*data, (struct buf)BUF_INIT(0));
    fields_encode(FIELDS_OF_MANIFEST, &d->fields, &d->encoded_fields);
    verify_document(p, OCI_MANIFEST, use_manifest);
}

static void on_file_read(void *user, const struct err *failed)
{
    struct file_reading *r = user;
    struct pull *p = r->pull;
    if (p)
        p->reading = NULL;
    if (!p || failed)
        discard_tree(r->loop, r->copy); /* nothing, when it was never made */
    if (p && failed) {
        pull_fail(p, failed);
    } else if (p) {
        p->copy = xstrdup(r->copy);
        use_own_manifest(p, &r->manifest);
    }
    buf_done(&r->manifest);
}

static void on_document(struct doc *d, const struct err *failed);

static void on_top_accepted(struct pull *p, struct doc *d)
{
    (void)p;
    on_document(d, NULL);
}

static int use_document(struct pull *p, struct doc *d, struct err *err)
{
    const struct image_document *doc = &d->fields.manifest;
    const struct image_descriptor *chosen;
    if (d->invalid.code) {
        err_copy(err, &d->invalid);
        return err->code;
    }
    if (!p->top_digest[0]) {
        (void)snprintf(p->top_digest, sizeof(p->top_digest), "%s", d->digest);
        verify_document(p, str_or(doc->media_type, manifest_is_index(doc) ? OCI_INDEX : OCI_MANIFEST), on_top_accepted);
        return 0;
    }
    if (manifest_is_index(doc)) {
        if (++p->depth > LIMIT_IMAGE_INDEX_DEPTH)
            return err_set(err, -ELOOP, "image indexes are nested too deeply");
        if (p->opts.puller) {
            struct pull_index *index = &p->indexes[p->indexes_len++];
            (void)snprintf(index->digest, sizeof(index->digest), "%s", d->digest);
            index->data = TAKE(d->data, (struct buf)BUF_INIT(0));
            index->fields = TAKE(d->encoded_fields, (struct buf)BUF_INIT(0));
        }
        const int rc = manifest_choose(doc, p->opts.platforms.items, p->opts.platforms.len, &chosen, err);
        if (rc < 0)
            return rc;
        AUTO(free) char *digest = xstrdup(chosen->digest); /* The next document replaces this one. */
        want_document(p, digest);
        return 0;
    }
    use_manifest(p, d);
    return 0;
}

static void on_document(struct doc *d, const struct err *failed)
{
    struct pull *p = container_of(d, struct pull, doc);
    struct err err = ERR_INIT;
    if (failed)
        err_copy(&err, failed);
    if (err.code || use_document(p, d, &err) < 0) {
        if (p->opts.name)
            (void)err_wrap(&err, "failed to resolve reference \"%s%s%s\"", p->opts.name,
                           strchr(p->opts.document, ':') ? "@" : ":", p->opts.document);
        pull_fail(p, &err);
    }
}

static void get_document(struct pull *p, const char *document)
{
    const char *digest = strchr(document, ':') ? document : NULL;
    AUTO(free) char *source = p->opts.puller ? xasprintf("manifests/%s", document) : pull_blob_source(p, document);
    const struct doc_opts opts = pull_doc_opts(p, source, digest);
    start_doc(p, &opts, on_document);
}

static bool pull_has_digest(const struct pull *p, const char *digest)
{
    AUTO(free) char *name = xasprintf("%s@%s", p->opts.name, digest);
    return image_set_find_name(&p->opts.store->images, name);
}

static void on_stored(struct doc *d, const struct err *failed)
{
    AUTO(free) char *digest = failed ? xstrdup(d->wanted) : NULL;
    if (digest)
        get_document(container_of(d, struct pull, doc), digest);
    else
        on_document(d, NULL);
}

static void want_document(struct pull *p, const char *document)
{
    if (!p->known) {
        get_document(p, document);
        return;
    }
    AUTO(free) char *path = xasprintf("blobs/%.6s/%s", document, digest_hex(document));
    struct doc_opts opts = pull_doc_opts(p, path, document);
    opts.puller = NULL;
    opts.dir_fd = p->opts.store->root_fd;
    start_doc(p, &opts, on_stored);
}

static void on_digest(struct doc *d, const struct err *failed)
{
    struct pull *p = container_of(d, struct pull, doc);
    if (failed || !d->digest_only) {
        on_document(d, failed);
        return;
    }
    AUTO(free) char *digest = xstrdup(strchr(p->opts.document, ':') ? p->opts.document : d->digest);
    p->known = pull_has_digest(p, digest);
    want_document(p, p->known ? digest : p->opts.document);
}

void pull_documents_start(struct pull *p)
{
    struct store *s = p->opts.store;
    if (p->opts.file) {
        struct file_reading *r = p->reading = work_new(sizeof(*r));
        AUTO(free) char *copy = store_temp_path(s, NULL);
        r->pull = p;
        r->loop = s->loop;
        r->path = arena_strdup(r->work.arena, p->opts.file);
        r->copy = arena_strdup(r->work.arena, copy);
        r->min_free_bytes = p->opts.limits->min_free_bytes;
        work_start(&r->work, s->loop, WORKER_DISK, pull_read_file, on_file_read, r);
        return;
    }
    store_format_probe(s); /* The trial runs while the manifest is fetched. */
    if (p->opts.parts) {
        want_config(p, p->parts.config, NULL);
        return;
    }
    /* Registries count requests for manifests, but not for their digests: a digest is enough for what is here already.
     * The answer also proves that the asker may have it. */
    const char *digest = strchr(p->opts.document, ':') ? p->opts.document : NULL;
    if (!p->opts.puller || !(digest ? pull_has_digest(p, digest) : !!image_set_find_name(&s->images, p->tags[0]))) {
        want_document(p, p->opts.document);
        return;
    }
    AUTO(free) char *source = xasprintf("manifests/%s", p->opts.document);
    struct doc_opts opts = pull_doc_opts(p, source, digest);
    opts.digest_only = true;
    start_doc(p, &opts, on_digest);
}
