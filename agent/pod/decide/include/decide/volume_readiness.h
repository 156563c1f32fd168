/* SPDX-License-Identifier: Apache-2.0 */
/*
 * volume_readiness.h - which of a pod's volumes are set up, and which containers that allows. Pure.
 *
 * As with a kubelet, no container runs before the volumes of all init and regular containers are ready. A volume that
 * only ephemeral containers use holds back only those. Readiness is not lost by a failed update.
 */
#pragma once

#include "base/err.h"
#include "decide/record.h"

enum volume_readiness {
    VOLUME_MISSING,
    VOLUME_LACKS_TOKENS, /* A container can be created, but not started. */
    VOLUME_READY,
};

struct volume_result { /* of one volume's set-up. It has not been tried if it is neither set up nor has an error. */
    const struct k8s_volume *spec;
    bool is_set_up;
    struct err err;
};

/* Returns true if all volumes that the container waits for have at least this readiness. */
bool container_has_volumes(const struct k8s_pod *pod, const struct pod_record *r, const char *container,
                           enum volume_readiness least);
/* Returns true if every volume that any container uses is ready. */
bool pod_has_all_volumes(const struct k8s_pod *pod, const struct pod_record *r);
/* Records the result of a prepare or a teardown. pod may be NULL. */
void record_volume_readiness(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result);
