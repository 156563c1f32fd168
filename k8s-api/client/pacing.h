/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pacing.h - random delays that keep thousands of nodes from overrunning an API server that has just returned. Pure.
 *
 * A few nodes need none of them, so they scale with the size of the cluster. A node may not count the other Nodes, but
 * each of them writes its Lease once between two renewals of ours, and each write increments the resourceVersion.
 * `chance` is any 64 bits.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pacing {
    uint64_t version;   /* of the last renewal; 0: unknown */
    int64_t renewed_ms; /* 0: the next renewal is no sample */
    uint64_t writes[3]; /* in 10 s, from the last renewals; their minimum ignores a burst */
    size_t samples;
};
/* Returns true if the version has decreased, which means that etcd has been restored from a backup. */
bool pacing_note_renewal(struct pacing *p, uint64_t version, int64_t now_ms);
/* Returns 0 for up to 25 nodes, and the whole time from 125 on. */
int64_t pacing_scale_ms(const struct pacing *p, int64_t ms);

/* The time between two connection attempts. `attempts` have failed since the one that began the outage. */
int64_t pacing_connect_ms(const struct pacing *p, unsigned attempts, uint64_t chance);
/* The time from the end of an outage until a watch returns. */
int64_t pacing_resume_ms(const struct pacing *p, int64_t outage_ms, bool urgent, uint64_t chance);
/* The delay before a list of that uncompressed size is repeated. */
int64_t pacing_relist_ms(const struct pacing *p, size_t bytes, uint64_t chance);
