/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/admit.h"

#include "decide/record.h"

/* A pod that has run on this node was admitted before. One that has ended or is being deleted only needs a cleanup. */
static bool skips_checks(const struct k8s_pod *pod, bool is_exempt)
{
    const enum pod_phase reported = phase_from_name(pod->status.phase);

    return is_exempt || reported == PHASE_RUNNING || phase_is_terminal(reported) ||
           pod->metadata.deletion_timestamp.has;
}

struct admit_step admit_next(const struct k8s_pod *pod, bool is_exempt,
                             const enum admit_result results[static ADMIT_CHECK_NR])
{
    if (!skips_checks(pod, is_exempt))
        for (enum admit_check check = 0; check < ADMIT_CHECK_NR; check++)
            if (results[check] != ADMIT_PASSED)
                return (struct admit_step){ results[check], check };
    return (struct admit_step){ ADMIT_PASSED, ADMIT_CHECK_NR };
}
