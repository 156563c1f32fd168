/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot.h - the file in which a watch keeps its objects. All functions but snapshot_open() accept NULL. */
#pragma once

#include "base/map.h"
#include "k8s/watch.h"

struct snapshot;
struct snapshots;

/* Each callback may close the snapshot. */
struct snapshot_owner {
    const struct map *objects; /* The values are struct k8s_object. */
    const struct json_type *type;
    void (*on_object)(void *user, struct k8s_object *object); /* borrowed */
    void (*on_restored)(void *user, bool listed_this_boot);
    void *user;
};

/* Returns NULL if the client or the watch has no snapshots. */
struct snapshot *snapshot_open(struct k8s_client *client, const struct k8s_watch_opts *opts,
                               const struct snapshot_owner *owner);
/* Saves the last changes, or removes the file. No callback follows. */
void snapshot_close(struct snapshot *s, bool discard);
void snapshots_free(struct snapshots *all); /* Waits for the workers. */

/* Schedules the restore, or moves it; a negative delay cancels it. It has no effect once a restore has begun or a list
 * has arrived. */
void snapshot_restore_in(struct snapshot *s, int64_t delay_ms);
/* The owner has received a complete list, and is about to report it. This ends a restore. */
void snapshot_supersede(struct snapshot *s);
/* The owner's objects are the server's from now on, so they are saved. */
void snapshot_start_saving(struct snapshot *s);
void snapshot_changed(struct snapshot *s, const struct k8s_object *before, const struct k8s_object *after);
/* See k8s/watch_unsaved.h. */
void snapshot_mark_unsaved(struct snapshot *s, const char *namespace_);
bool snapshot_is_unsaved(const struct snapshot *s, const char *namespace_);
void snapshots_certificates_changed(struct snapshots *all);

/* Compares two values of the file's key "source". Pure. */
bool snapshot_sources_match(const char *a, const char *b);
enum snapshot_urgency { SNAPSHOT_ROUTINE, SNAPSHOT_URGENT, SNAPSHOT_URGENCY_NR }; /* Each has its own write rate. */
/* Returns the earliest time of the next write, after one of that size. Pure. */
int64_t snapshot_next_write_ms(enum snapshot_urgency urgency, int64_t previous_ms, int64_t now_ms, size_t bytes);
