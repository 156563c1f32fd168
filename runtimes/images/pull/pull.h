/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pull.h - brings one image into the store: from a registry, a layout, an archive or a file of this node.
 *
 * pull_steps() in pull.c names the steps. Several layers are downloaded and unpacked at once, each in its own fiber, in
 * the order that pull_plan.h chooses. A layer that another pull is creating is waited for.
 */
#pragma once

#include "manifest/manifest.h"
#include "pull_plan.h"
#include "registry/puller.h"
#include "store/store.h"

/* What `docker save` says instead of a manifest: paths in the archive. */
struct pull_parts {
    const char *config;
    const char *const *layers;
    size_t layers_len;
};

struct pull_opts { /* Everything is borrowed. */
    struct store *store;
    struct pull_slots *slots; /* shared by all pulls into the store */
    const char *unpack_path;
    const char *verifier_dir; /* NULL means that there are no verifiers. */
    const struct rt_image_limits *limits;
    struct platform_order platforms;

    struct puller *puller;          /* If it is NULL, dir_fd is used. */
    int dir_fd;                     /* of a layout or an unpacked archive */
    const char *document;           /* tag or digest */
    const struct pull_parts *parts; /* instead of document */
    const char *file;               /* the absolute path of a module on this node, instead of all these */

    char *const *tags;                /* the full names that the image gets */
    const char *name;                 /* without tag, for its repo digest; NULL: it gets none */
    bool for_files, for_pod;          /* as in rt_pull_request */
    const struct rt_auth *first_auth; /* the request's first credential, or NULL */
    void (*on_progress)(void *user, const struct rt_pull_progress *progress);
    void *user;
};

/* It needs a fiber. The caller owns the reference in *ret. */
int pull_image(const struct pull_opts *opts, struct stored_image **ret, struct err *err);
