/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shutdown.c - withdraws the verdict of a node shutdown that the API server has never received.
 *
 * The cluster still counts on such a pod, so it returns as it does after a power cut. The server may have stored the
 * verdict although its response was lost. The pod's status then ends the pod again (observed.c).
 */
#include "decide/update.h"

#include "update_private.h"

/* The verdict stays for a pod that is over anyway. It tells a Job's failure policy that the pod was disrupted. */
static bool would_run_again(const struct pod_record *r, const struct k8s_pod *pod)
{
    struct pod_record withdrawn = *r;

    withdrawn.verdict = VERDICT_ADMITTED;
    withdrawn.stop = STOP_NONE;
    withdrawn.phase = PHASE_NONE;
    return !pod_ends(pod, &withdrawn) && !pod_ends_with_sandbox(&withdrawn, pod);
}

static enum pod_phase phase_before_shutdown(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        const struct container_record *c = &r->containers[i];
        const bool has_run = c->current->started_wall_ns || c->previous->state != RT_CONTAINER_NONE;

        if (c->kind == CONTAINER_MAIN && !has_run)
            return PHASE_PENDING;
    }
    return PHASE_RUNNING;
}

bool record_withdraw_shutdown(struct pod_record *r, const struct k8s_pod *pod)
{
    if (!r->end_is_tentative || !pod)
        return false;
    if (pod_is_static(pod))
        return false; /* Its source replaces it with a new pod. */
    if (!would_run_again(r, pod))
        return false;

    r->end_is_tentative = false;
    r->stop = STOP_NONE;
    r->stop_wall_ns = 0;
    r->stop_grace_ms = 0;
    r->phase = phase_before_shutdown(r);
    record_string(&r->reason, NULL);
    record_string(&r->message, NULL);
    for (size_t i = 0; i < r->containers_len; i++) /* All restart rules apply to these exits now. */
        if (r->containers[i].stop == RUN_STOP_POD)
            r->containers[i].stop = RUN_STOP_NONE;

    const bool was_admitted = r->verdict == VERDICT_ADMITTED;
    r->verdict = VERDICT_NONE;
    record_string(&r->verdict_reason, NULL);
    record_string(&r->verdict_message, NULL);
    if (was_admitted)
        record_admission(r, NULL, NULL);
    else
        r->phase = PHASE_NONE;
    return true;
}
