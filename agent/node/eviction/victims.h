/* SPDX-License-Identifier: Apache-2.0 */
/*
 * victims.h - the pods that have been evicted and whose resources are not free yet.
 *
 * No further pod is evicted for node pressure while a victim terminates. A victim that cannot be terminated stops
 * counting after a deadline. It stays in the set, so that it is neither chosen nor awaited a second time.
 */
#pragma once

#include "base/json.h"
#include "base/map.h"

struct events;
struct pods;

struct victims {
    struct pods *pods;
    struct events *events; /* NULL without a cluster */
    struct map by_uid;
};

void victims_done(struct victims *v);
/* Evicts the pod and adds it to the set. annotations may be NULL. */
void victims_evict(struct victims *v, const char *uid, const char *message, const struct json_map *annotations,
                   int64_t grace_ms);
/* Adds a pod that the previous agent has evicted. */
void victims_adopt(struct victims *v, const char *uid, int64_t grace_ms);
bool victims_contain(const struct victims *v, const char *uid);
/* Removes the pod from the set if its resources are free. Returns true if it did. */
bool victims_release(struct victims *v, const char *uid);
/* Returns whether a victim is still within its deadline. Each one that has missed it is reported once. */
bool victims_are_terminating(struct victims *v);
/* Cuts the grace period of each victim to the minimum. */
void victims_cut_grace(struct victims *v);
