/* SPDX-License-Identifier: Apache-2.0 */
/* image_collector.h - garbage-collects the images of one backend. */
#pragma once

#include "config/config.h"
#include "rt/runtime.h"

struct loop;

/* ---- the kubelet's choice of images to remove. Pure but for memory. ---- */

struct image_use {
    char *id;
    int64_t seen_ms, used_ms; /* boot time: first seen; last seen in use, 0: never */
    uint64_t bytes;
    bool in_use;
    bool here; /* while they are compared with the list */
    bool kept; /* it could not be removed: not tried again in this round */
};
struct image_uses {
    struct image_use *items;
    size_t len, cap;
};
void image_uses_done(struct image_uses *u);
/* Notes when each was seen first: its age counts from then. */
void image_uses_see(struct image_uses *u, const struct rt_image_list *images, int64_t now_ms);
/* images: those on this machine; used: ids of the images of containers, NULL-terminated. */
void image_uses_update(struct image_uses *u, const struct rt_image_list *images, char *const *used, int64_t now_ms);
void image_uses_forget(struct image_uses *u, const char *id);
void image_uses_keep(struct image_uses *u, const char *id); /* not to be chosen again until the next update */
/*
 * By the configuration: images go when the disk is in use by the high percentage, until it is down to the low one.
 * Images younger than the minimum age stay. Those unused for longer than the maximum age go in any case; 0: never.
 */

/* The next to go, the one used longest ago first; NULL: none. began_ms: since when uses have been noted; before
 * max_age_ms have passed since, the age of a use is not known. */
struct image_use *image_next_old(const struct image_uses *u, const struct config *c, int64_t now_ms, int64_t began_ms);
struct image_use *image_next_for_space(const struct image_uses *u, const struct config *c, int64_t now_ms);
int image_disk_percent(int64_t bytes, int64_t available_bytes); /* in use, as the kubelet rounds it */
/* Bytes to free to come down to the low mark; 0: the high one is not reached. */
int64_t image_bytes_to_free(const struct config *c, int64_t bytes, int64_t available_bytes);

/* Removes images that no container uses: every five minutes those unused for too long, and when the disk is fuller than
 * the high mark as many as bring it down to the low one. */
struct image_collector_opts {
    struct loop *loop;
    const struct config *config; /* borrowed until the end */
    struct rt_runtime *runtime;
    bool is_secondary; /* Another backend is the default one, so it is no failure if this one frees too little. */
    void (*record)(void *user, const char *type, const char *reason, const char *message); /* an event of the node */
    void (*removed)(void *user);                                                           /* an image. NULL: nobody */
    void (*list_used)(void *user, bool with_finished, char ***ids); /* as in struct image_gc_opts */
    void *user;
};
struct image_collector *image_collector_new(const struct image_collector_opts *opts);
struct image_collector *image_collector_free(struct image_collector *c); /* NULL. What is under way ends silently */
void image_collector_see(struct image_collector *c, const struct rt_image_list *images); /* they are here now */
/* Removes all that are not used, and old enough; then fn is called, once. */
void image_collector_empty(struct image_collector *c, void (*fn)(void *user), void *user);
