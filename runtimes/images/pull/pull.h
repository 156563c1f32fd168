/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull.h - one image on its way into the store: from a registry, a layout or an archive.
 *
 *   document ──▶ (index: choose, document) ──▶ configuration ──▶ layers ──▶ write down
 *   file of this node ──▶ a manifest is made of it ──────────────────▲
 *
 * Several layers are downloaded and unpacked at once, in the order that pull_plan.h chooses.
 * Whenever a step ends, pull_advance() looks at
 * all layers and starts what can be started; nothing remembers where it was. A layer that another
 * pull is making is waited for.
 */
#pragma once

#include "base/limits.h"
#include "manifest/manifest.h"
#include "pull_layer.h"
#include "registry/fetch.h"
#include "store/layer.h"
#include "store/store.h"

/* What `docker save` says instead of a manifest: paths in the archive. */
struct pull_parts {
    const char *config;
    const char *const *layers;
    size_t layers_len;
};

struct pull_opts {
    struct store *store;
    struct pull_slots *slots;             /* shared by all pulls into the store */
    const char *unpack_path;              /* lives as long as the pull */
    const struct rt_image_limits *limits; /* lives as long as the pull */
    struct platform_order platforms;      /* lives as long as the pull */
    struct puller *puller;                /* taken; or, when NULL: */
    int dir_fd;                           /* borrowed until the end */
    const char *document;                 /* tag or digest; copied */
    const struct pull_parts *parts;       /* instead of document; copied */
    const char *file;                     /* absolute path: a module of this node, instead of all these;
                                       copied */
    char *const *tags;                    /* full names it gets; copied */
    bool for_files;                       /* as in rt_pull_request */
    const char *name;                     /* without tag, for its repo digest; NULL: gets none; copied */
    bool for_pod;                         /* As in rt_pull_request. */
    const struct rt_auth *first_auth;     /* The request's first credential, or NULL. It is copied. */
    const char *verifier_dir;             /* It lives as long as the pull. NULL means that there are no verifiers. */
};

struct pull;
typedef void (*pull_progress_fn)(void *user, const struct rt_pull_progress *p);
/* err NULL: image is in the store (borrowed). The pull is gone by then. Not from within
 * pull_start(). */
typedef void (*pull_done_fn)(void *user, const struct err *err, struct stored_image *image);

struct pull *pull_new(const struct pull_opts *opts, pull_progress_fn on_progress, pull_done_fn on_done, void *user);
void pull_start(struct pull *p);
void pull_cancel(struct pull *p);  /* an early end; on_done still comes */
void pull_abort(struct pull *p);   /* frees at once, for the end of the process: no call comes */
void pull_advance(struct pull *p); /* something has changed in the store */

/* ---- shared by pull.c (the attempts), pull_documents.c and pull_layers.c ---- */

struct pull_index { /* one that led to the manifest, as the registry gave it */
    char digest[DIGEST_TEXT_MAX];
    struct buf data, fields;
};

struct pull {
    struct pull_opts opts; /* texts in the arena */
    char **tags;
    struct pull_parts parts; /* in the arena */
    unsigned depth;          /* of indexes */
    struct pull_index indexes[LIMIT_IMAGE_INDEX_DEPTH];
    size_t indexes_len;
    bool known; /* the registry says that its tag or digest names what has come from it before */
    pull_progress_fn on_progress;
    pull_done_fn on_done;
    void *user;

    struct loop_defer defer; /* breaks recursion: a look at the layers, or the end */
    struct doc doc;
    struct verification *verification; /* It is NULL unless the verifiers are running. */
    void (*on_accepted)(struct pull *p, struct doc *d);
    struct rt_auth first_auth;
    struct file_reading *reading; /* of opts.file; NULL: not under way */
    char *copy;                   /* made of it, and not taken for its layer yet */
    struct arena *arena;
    char top_digest[DIGEST_TEXT_MAX];      /* of what the tag or digest names: index or manifest */
    char manifest_digest[DIGEST_TEXT_MAX]; /* "": there is none */
    struct buf manifest_data, config_data;
    struct buf manifest_fields, config_fields;   /* for fields_save(); empty if there are none */
    struct arena *manifest_arena, *config_arena; /* of manifest and spec; each may be NULL */
    struct image_document manifest;
    struct image_spec spec;
    bool is_image; /* not an artifact */
    char config_digest[DIGEST_TEXT_MAX];

    struct pull_layer *layers; /* NULL: not known yet */
    size_t layers_len;
    char **held; /* paths in the store that it relies on */
    int64_t progress_ms;

    struct worker_job write_job; /* of blobs */
    struct pull_blob {           /* written, and held, by a worker */
        char *path;
        int fd;
    } * blobs; /* the worker's while committing */
    size_t blobs_len, blobs_cap;
    struct err write_err;
    bool committing;
    struct stored_image *same; /* an image with this manifest is here: it gets the names. NULL: there is none */
    bool same_is_gone;         /* The worker could not hold all of its parts. */
    struct stored_image *result;
    struct err err;       /* set: it ends */
    struct err first_err; /* of the first attempt, if this is a later one; see puller_prepare_retry() */
    /* After a full disk, all partial downloads go. If there were any, the pull gets another attempt without them. */
    enum { PARTIALS_USED, PARTIALS_DISCARDING, PARTIALS_DISCARDED, PARTIALS_UNUSED } partials;
    struct list discarding; /* struct work */
    bool has_kept_bytes;    /* This attempt has had a partial download of its own. */
    uint64_t ticket;        /* for store_is_current() */
    bool awaits_store;      /* It has not started yet, because the store has no scratch directory. */
    unsigned stalls;        /* of helpers, in all attempts */
    bool ended, cancelled, aborted;
};

void pull_hold_given(struct pull *p, const char *path, int fd); /* until its end */
void pull_fail(struct pull *p, const struct err *err);          /* the first one counts */
void pull_fail_in(struct pull *p, const struct err *failed, const char *step);
/* Returns true if the error is that of a stalled helper, and the step should be repeated. */
bool pull_retries_stall(struct pull *p, const struct err *err);
char *pull_blob_source(const struct pull *p, const char *digest); /* where the blob is. Caller frees */
/* Returns where a download of the layer is kept, or NULL if it is not. The caller frees it. */
char *pull_partial_path(const struct pull *p, const struct image_layer_record *layer);
void pull_commit(struct pull *p); /* Writes the documents, and records the image. */

void pull_documents_start(struct pull *p);
void pull_documents_continue(struct pull *p); /* after the manifest, if the store does not have the image */
void pull_documents_stop(struct pull *p);

int pull_layers_init(struct pull *p, struct err *err);
bool pull_layers_advance(struct pull *p); /* starts what can be; are all done? */
bool pull_layers_stop(struct pull *p);    /* after a failure; has everything ended? */
void pull_layers_free(struct pull *p);
void pull_report(struct pull *p, bool now);
