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
    struct list operations; /* struct image_op */
};

/* One operation, from the call until its fiber has ended. */
struct image_op {
    struct rt_task task;
    struct list node; /* in operations */
    struct images *images;
    char *text;     /* the image or archive that it is about; NULL: none */
    char *name;     /* that the image gets, or the mount point; NULL: none */
    struct err err; /* from outside its fiber */

    struct rt_ids users; /* of a mount */
    bool with_digests;   /* of a load */
    void (*progress)(void *user, const struct rt_pull_progress *p);

    struct shared_pull *pull; /* the one that it waits for, or NULL */
    struct list waiter;       /* in that pull */
    struct fiber_event pull_end;
};

static inline struct image_op *image_op_of(struct rt_task *t)
{
    return container_of(t, struct image_op, task);
}

struct image_op *image_op_new(struct images *images, const struct rt_call *call, const char *text);
struct rt_op *image_op_run(struct image_op *o, rt_task_body_fn body);
struct rt_op *image_op_refuse(struct image_op *o); /* Instead of running, it fails with o->err. */
void image_op_report_progress(void *op, const struct rt_pull_progress *progress);

int images_check_writable(const struct images *images, struct err *err);
/* Fails if the image is a file of the node, and those are not allowed. */
int images_check_local(const struct images *images, const char *image, struct err *err);
/* Returns the options that all pulls share. The caller adds the source, the names and on_progress. */
struct pull_opts images_pull_opts(struct images *images);

struct rt_op *images_pull(struct rt_images *s, const struct rt_pull_request *req, const struct rt_call *call);
void shared_pull_detach(struct image_op *o); /* A pull that has no other waiter is cancelled. */

/* What the files of an artifact are called: by the titles of its layers, or else "sha256-…", as other runtimes have it.
 * Caller frees (strv_free()); NULL: a title is no name of a file, or two layers have the same. Pure. */
char **files_names(const struct rt_image_layer *layers, size_t len, struct err *err);
