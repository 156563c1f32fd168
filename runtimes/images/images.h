/* SPDX-License-Identifier: Apache-2.0 */
/* images.h - the service as a whole: what stands behind struct rt_images. Shared by images.c,
 * shared_pull.c and load.c. */
#pragma once

#include "base/http_system_cas.h"
#include "base/list.h"
#include "base/rate_limit.h"
#include "images/image.h"
#include "operation/task.h"
#include "pull/pull.h"
#include "registry/download_budget.h"
#include "store/store.h"

struct images {
    struct rt_images base; /* first: what callers hold */
    struct loop *loop;
    struct store store;
    struct http_system_cas system_cas;
    bool read_only, local_modules;
    char *unpack_path, *puller_path, *user_agent;
    char *certs_dir; /* NULL: none */
    char **plain_http;
    char **hosts_dirs;
    char *containerd_content_dir, *verifier_dir; /* Each may be NULL. */
    uint64_t pull_memory_bytes;
    struct rt_image_limits limits;  /* with the defaults applied */
    struct download_budget *budget; /* All pulls share it, and the slots. */
    struct pull_slots slots;
    void (*warn)(const char *message);
    struct platform_order platforms, wasm_first;
    struct arena *arena; /* of platforms */
    void (*pulled)(void *user);
    void *pulled_user;
    rt_images_progress_fn on_progress;
    void *progress_user;
    struct preload *preload; /* It is NULL unless a directory is watched. */
    struct rt_lane pull_lane;
    struct fair_queue pull_shares;
    struct rate_limit pull_rate;
    struct list pulls;      /* struct shared_pull */
    struct list loads;      /* struct load */
    struct list operations; /* struct image_op */
    struct list waiting;    /* those of them that wait for the index to be read again */
};

/* One operation, from the call to done(). */
struct image_op {
    struct rt_task task; /* first; its node is among a pull's waiters */
    struct list node;    /* in operations */
    struct list waiting; /* for the index to be read again */
    struct images *images;
    void (*progress)(void *user, const struct rt_pull_progress *p);
    void *owner;                       /* what works for it */
    void (*leave)(struct image_op *o); /* called when it ends before its owner; NULL: nothing to do */
    char *text;                        /* the image it is about; NULL: none */
    char *name;                        /* that it gets, or the folder for its files; NULL: none */
    struct rt_ids users;               /* whose those are */
    char id[DIGEST_TEXT_MAX];
    uint64_t ticket; /* for store_is_current() */
    struct err err;
};

struct image_op *image_op_new(struct images *images, const struct rt_call *call, const char *text);
void image_op_fail_later(struct image_op *o, const struct err *err); /* instead of being started */
/* Returns true if the store is not known to be current. step then runs again later. */
bool image_op_must_wait(struct image_op *o, rt_task_fn step);
/* In a store opened read-only: ends with -EROFS. */
bool image_op_refused(struct image_op *o);
/* About a file of the node, of which none are taken here: ends with -EPERM. */
bool image_op_refused_file(struct image_op *o);

struct rt_op *images_pull(struct rt_images *s, const struct rt_pull_request *req, const struct rt_call *call);
void images_abort_pulls(struct images *images);
void images_abort_loads(struct images *images);
void images_advance(struct images *images); /* all pulls go on where they can */

void load_advance(struct images *images);

/* What the files of an artifact are called: by the titles of its layers, or else "sha256-…", as other runtimes have it.
 * Caller frees (strv_free()); NULL: a title is no name of a file, or two layers have the same. Pure. */
char **files_names(const struct rt_image_layer *layers, size_t len, struct err *err);
