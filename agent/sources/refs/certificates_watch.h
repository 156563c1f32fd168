/* SPDX-License-Identifier: Apache-2.0 */
/*
 * certificates_watch.h - watches a kind of certificates.k8s.io in the newest version that the API server serves.
 *
 * The watch runs only while it has users, and for a short time afterwards. A list that fails with 404 makes it try v1,
 * v1beta1 and v1alpha1 in turn, so it needs no discovery request and follows an upgrade of the server.
 */
#pragma once

#include "base/loop.h"
#include "k8s/backoff.h"
#include "k8s/watch.h"

enum certificates_version { CERTIFICATES_V1, CERTIFICATES_V1BETA1, CERTIFICATES_V1ALPHA1, CERTIFICATES_VERSION_NR };

struct certificates_watch;
/* The objects are the old and new state of one that has changed; either can be NULL. If both are NULL, a list is
 * complete or the watch's error has changed. */
typedef void (*certificates_watch_fn)(struct certificates_watch *w, struct k8s_object *before,
                                      struct k8s_object *after);

struct certificates_watch {
    struct k8s_watch watch;
    enum certificates_version version;
    struct err *error; /* The reason why the watch has no list, or NULL. -ENOTSUP means that no version is served. */
    /* The remaining members are private. */
    struct k8s_client *client;
    enum k8s_kind_id kind;
    char *field_selector;
    certificates_watch_fn changed;
    size_t users;
    bool active;
    struct loop_timer restart, linger;
    struct backoff backoff;
};

void certificates_watch_init(struct certificates_watch *w, struct k8s_client *client, enum k8s_kind_id kind,
                             const char *field_selector, certificates_watch_fn changed);
void certificates_watch_done(struct certificates_watch *w);
void certificates_watch_acquire(struct certificates_watch *w);
void certificates_watch_release(struct certificates_watch *w);
const char *certificates_watch_api_version(const struct certificates_watch *w);
