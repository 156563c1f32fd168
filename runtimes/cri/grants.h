/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grants.h - records which pods may use the runtime's images (image/access.h), because CRI cannot store that.
 *
 * An image without a record counts as preloaded. A pull with a pod's credentials therefore saves an intent first, so
 * that its image is not open to all pods if the agent dies before it has saved the grants.
 */
#pragma once

#include "base/map.h"
#include "rt/runtime.h"

#define CRI_GRANT_NOBODY "- unverified" /* No repository and no principal match this. */

struct cri_grants {
    char *path;
    struct map images;     /* image ID → NULL-terminated list of grants */
    struct map intents;    /* normalized reference → struct pull_intent */
    struct map distrusted; /* the set of cri_grants_distrust() */
    uint64_t generation;   /* It changes whenever grants are added. */
};

int cri_grants_load(struct cri_grants *grants, const char *directory, struct err *err); /* This blocks. */
/* Adds the records of a kubelet with this root directory, for the images that have no grants yet. This blocks. */
int cri_grants_import(struct cri_grants *grants, const char *kubelet_dir, struct err *err);
/* The image whose ID has this SHA-256, in hex, does not count as preloaded. It is the name of a damaged record. */
void cri_grants_distrust(struct cri_grants *grants, const char *hash_of_id);
void cri_grants_done(struct cri_grants *grants);
char *cri_grants_encode(const struct cri_grants *grants); /* Returns the file's content, which the caller frees. */

struct rt_strings cri_grants_of(const struct cri_grants *grants,
                                const struct rt_image *image); /* The list is borrowed. */
/* Merges added->grants into those of added->id. The names in added that have no grant become preloaded. */
void cri_grants_add(struct cri_grants *grants, const struct rt_image *added);
/* Forgets the images that are not in the list. Returns true if there were any. */
bool cri_grants_prune(struct cri_grants *grants, const struct rt_image_list *present);

enum cri_pull_outcome { CRI_PULL_FAILED, CRI_PULL_UNKNOWN, CRI_PULL_RECORDED };
void cri_grants_begin_pull(struct cri_grants *grants, const char *reference);
void cri_grants_end_pull(struct cri_grants *grants, const char *reference, enum cri_pull_outcome outcome);
