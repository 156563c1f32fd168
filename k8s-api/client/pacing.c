/* SPDX-License-Identifier: Apache-2.0 */
/* pacing.c - the windows keep a fleet without pods below five times its idle request rate. */
#include "pacing.h"

#include "base/backoff.h"
#include "base/cleanup.h"
#include "base/mem.h"

enum { SMALL_NODES = 25, LARGE_NODES = 125, RENEWAL_MS = 10000, SAMPLE_MIN_MS = 5000 };
enum { CONNECT_FIRST_MS = 200, CONNECT_MAX_MS = 7000 }; /* the back-off of the kubelet's lease */
enum { URGENT_WINDOW_MS = 15000, WINDOW_MS = 60000, LONG_OUTAGE_MS = 20000 };
enum { LIST_BYTES_PER_MS = 1000, LARGE_LIST_FACTOR = 10 };

static int64_t pacing_between(int64_t first_ms, int64_t last_ms, uint64_t chance)
{
    return first_ms + (int64_t)(chance % (uint64_t)(last_ms - first_ms + 1));
}

bool pacing_note_renewal(struct pacing *p, uint64_t version, int64_t now_ms)
{
    const int64_t elapsed_ms = now_ms - p->renewed_ms;

    if (p->renewed_ms && version > p->version) {
        if (elapsed_ms < SAMPLE_MIN_MS)
            return false;
        p->writes[p->samples++ % ARRAY_LEN(p->writes)] = (version - p->version) * RENEWAL_MS / (uint64_t)elapsed_ms;
    }
    p->renewed_ms = now_ms;
    const bool went_back = version < p->version;
    p->version = version;
    return went_back;
}

int64_t pacing_scale_ms(const struct pacing *p, int64_t ms)
{
    uint64_t nodes = LARGE_NODES;

    for (size_t i = 0; i < ARRAY_LEN(p->writes); i++)
        nodes = p->writes[i] < nodes ? p->writes[i] : nodes;
    return nodes <= SMALL_NODES ? 0 : ms * (int64_t)(nodes - SMALL_NODES) / (LARGE_NODES - SMALL_NODES);
}

/* All nodes lose the server at the same moment, so the first delay sets them apart. */
int64_t pacing_connect_ms(const struct pacing *p, unsigned attempts, uint64_t chance)
{
    const int64_t first_ms = CONNECT_FIRST_MS + pacing_scale_ms(p, CONNECT_MAX_MS - CONNECT_FIRST_MS);
    const int64_t delay_ms = backoff_delay_ms(first_ms, CONNECT_MAX_MS, attempts);

    return pacing_between(attempts ? delay_ms * 9 / 10 : CONNECT_FIRST_MS / 2, delay_ms, chance);
}

/* As with client-go's back-off, a short outage is followed by a short delay. */
int64_t pacing_resume_ms(const struct pacing *p, int64_t outage_ms, bool urgent, uint64_t chance)
{
    const int64_t ms = urgent ? pacing_between(0, URGENT_WINDOW_MS, chance)
                              : pacing_between(URGENT_WINDOW_MS, WINDOW_MS, chance);

    return pacing_scale_ms(p, outage_ms < LONG_OUTAGE_MS ? ms * outage_ms / LONG_OUTAGE_MS : ms);
}

int64_t pacing_relist_ms(const struct pacing *p, size_t bytes, uint64_t chance)
{
    const int64_t small_ms = (int64_t)(bytes / LIST_BYTES_PER_MS);
    const int64_t ms = small_ms + pacing_scale_ms(p, small_ms * (LARGE_LIST_FACTOR - 1) + 1000);

    return pacing_between(0, ms < WINDOW_MS ? ms : WINDOW_MS, chance);
}
