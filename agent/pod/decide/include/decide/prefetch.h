/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prefetch.h - pulls a new pod's images while its containers wait for volumes or for init containers. Pure.
 *
 * A prefetch only fills the image store. It is tried once for each image, and has no event and no status. When its turn
 * comes, each container still checks and pulls its images as if there had been no prefetch. So a failure shows only
 * then, and the policy Always still sees the tag of that moment.
 */
#pragma once

#include "decide/record.h"

enum prefetch_state {
    PREFETCH_CHECKING,
    PREFETCH_ABSENT,
    PREFETCH_PULLING,
    PREFETCH_PULLED, /* No event has reported the pull yet. */
    PREFETCH_OVER,
};

struct prefetch { /* an entry of pod_live.prefetches */
    enum prefetch_state state;
    int64_t pull_began_boot_ns;
    int64_t pull_duration_ns;
    uint64_t image_bytes;
};

/* Returns NULL if no prefetch of the image has begun. */
struct prefetch *prefetch_find(const struct pod_record *r, const char *image);
bool prefetch_any_in_flight(const struct pod_record *r);
/* Returns false if no container names the image, or if all that do have got it. A prefetch that went on could move the
 * tag back to the image that it named before their turn. */
bool prefetch_is_needed(const struct k8s_pod *pod, const struct pod_record *r, const char *image);
/* Returns how long a prefetch that no event has reported has pulled the image, or 0. The caller reports it. */
int64_t prefetch_take_duration_ns(struct pod_record *r, const char *image, const struct now *now);

void prefetch_record_start(struct pod_record *r, const struct pod_action *action, const struct now *now);
void prefetch_record_result(struct pod_record *r, const struct pod_result *result, const struct now *now);
