/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watch.h - a copy of a set of API objects that follows the server: list, then watch, for ever.
 *
 * The watch handles pages, bookmarks, interruptions, "410 Gone", back-off and jitter. Its owner gets changes to
 * objects, and a call when the first list is complete. A list is delivered as the difference to the objects in the
 * cache, so after an outage nothing is repeated or missed. The cache stays as it is while the server cannot be reached.
 *
 * Objects are immutable and counted; the cache is keyed by "namespace/name" ("name" in cluster scope).
 *
 * A watch can keep a snapshot of its objects on disk (opts.snapshot). The snapshot is read only if the first list
 * fails, or gets no response for two seconds. Its objects arrive through on_change, followed by on_restored, and the
 * first list is later delivered as the difference to them. A 403 or 404 is the server's decision, and restores nothing.
 */
#pragma once

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "k8s/client.h"
#include "k8s/kinds.h"
#include "k8s/object.h"
#include "k8s/rest.h"

struct k8s_watch;

#define K8S_ERR_UNRESOLVED (-EDESTADDRREQ) /* err->code with K8S_UNREACHABLE: a name lookup failed or timed out */

/* before NULL: it is new; after NULL: it is gone (then last is its final state if the server sent it, else before).
 * All borrowed. May stop and free the watch. */
typedef void (*k8s_watch_change_fn)(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                                    struct k8s_object *last);
/* A complete list has been delivered: the first one, and again after each later one. */
typedef void (*k8s_watch_listed_fn)(struct k8s_watch *w, bool first);
/* Listing or watching failed, and is tried again in retry_ms. For messages and waiting states. Optional. */
typedef void (*k8s_watch_trouble_fn)(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err,
                                     int64_t retry_ms);
/*
 * All objects of the snapshot have been delivered. It is called at most once, and never after on_listed.
 * listed_this_boot: an earlier watch has received a list since the machine started. What that watch's owner put into
 * the kernel may be newer than the snapshot, and must not be replaced.
 */
typedef void (*k8s_watch_restored_fn)(struct k8s_watch *w, bool listed_this_boot);

/* Borrowed during k8s_watch_start(). */
struct k8s_watch_opts {
    enum k8s_kind_id kind;
    /* Replaces kind, for one that is not in the table. Borrowed until the watch stops, which can have no snapshot. */
    const struct k8s_kind *custom_kind;
    const char *api_version; /* A static string, or NULL for the version in the table of kinds. */
    /* NULL: the kind's. Else a table with only some of its fields, so that 100,000 pods fit into memory. It must have
     * "metadata" with "name", "namespace" and "resourceVersion". */
    const struct json_type *type;
    const char *namespace;      /* NULL: all of them, or cluster scope */
    const char *field_selector; /* "spec.nodeName=n1"; NULL: none */
    const char *label_selector;
    int64_t quiet_ms; /* a 403 within this time after the start is repeated quickly, without on_trouble: the Node
                         authorizer sees a new pod a little later than the node does */
    /* A file name that no other watch uses, such as "services". NULL: no snapshot. */
    const char *snapshot;
    /* Whether a change must be saved within seconds. Others may wait for hours. NULL: none is urgent. */
    bool (*snapshot_is_urgent)(const struct k8s_object *before, const struct k8s_object *after);
    bool restore_if_forbidden;         /* A 403 also restores the snapshot. */
    k8s_watch_restored_fn on_restored; /* NULL: not wanted */
    /* The server has accepted a watch request, for the first time since an on_trouble. NULL: not wanted. */
    void (*on_resumed)(struct k8s_watch *w);
    /* Each on_trouble is followed by a new list. A resumed watch cannot tell when it has caught up. */
    bool relist_after_trouble;
    bool urgent; /* After an outage it returns before the other watches, and its lists are not delayed. */
};

struct k8s_watch {
    k8s_watch_change_fn on_change;
    k8s_watch_listed_fn on_listed;   /* NULL: not wanted */
    k8s_watch_trouble_fn on_trouble; /* NULL: not wanted */
    void *impl;                      /* private; NULL: not running */
};
void k8s_watch_init(struct k8s_watch *w, k8s_watch_change_fn on_change, k8s_watch_listed_fn on_listed,
                    k8s_watch_trouble_fn on_trouble);
void k8s_watch_start(struct k8s_watch *w, struct k8s_client *client, const struct k8s_watch_opts *opts);
/* Starts w as a second reader of a running watch, until either is stopped. It gets only on_change, on_listed and
 * on_trouble, which must not stop the source. */
void k8s_watch_share(struct k8s_watch *w, struct k8s_watch *source);
/* Ends a delay that only spares the server. True: the objects may be stale, and on_listed or on_trouble follows. */
bool k8s_watch_hurry(struct k8s_watch *w);
void k8s_watch_stop(struct k8s_watch *w);         /* drops the cache without on_change; also when not running */
bool k8s_watch_listed(const struct k8s_watch *w); /* the first list was complete */
/* The last response was a 403. If the watch has worked before, that must also have outlasted an API server's start. */
bool k8s_watch_lacks_permission(const struct k8s_watch *w);
struct k8s_object *k8s_watch_get(const struct k8s_watch *w, const char *namespace, const char *name); /* borrowed */
size_t k8s_watch_len(const struct k8s_watch *w);
/* for (size_t i = 0; k8s_watch_next(w, &i, &object);) … ; borrowed */
bool k8s_watch_next(const struct k8s_watch *w, size_t *i, struct k8s_object **ret_object);

/* ---- snapshots ---- */

/* The cache holds a complete snapshot: true from on_restored until just before the first on_listed. */
bool k8s_watch_restored(const struct k8s_watch *w);
/* Stops a watch that is no longer needed, and removes its snapshot. k8s_watch_stop() saves it instead. */
void k8s_watch_discard(struct k8s_watch *w);
/* Without this call, the client's watches have no snapshots. dir is on disk, and run_dir is empty after a reboot. Both
 * are created when they are needed. */
void k8s_watch_enable_snapshots(struct k8s_client *client, const char *dir, const char *run_dir);
/* Saves all changes now, before the process exits. It runs the loop, for five seconds at most. */
void k8s_watch_flush_snapshots(struct k8s_client *client);
