/* SPDX-License-Identifier: Apache-2.0 */
/* traffic.h - the providers that show whether connections still reach a pod, and whether it still sends. */
#pragma once

#include "decide/drain.h"
#include "decide/stop_hold.h"

struct pod_services {
    bool (*are_known)(struct pod_services *s);
    /* Returns true if a Service selects the pod, or if the Services are not known. */
    bool (*select_pod)(struct pod_services *s, const struct k8s_pod *pod);
    enum service_rules (*rules_for)(struct pod_services *s, const char *namespace_, const char *address);
};

/* sample is NULL after an error. */
typedef void (*pod_sample_fn)(void *user, const struct socket_sample *sample);

struct pod_sockets {
    /* The unsent bytes and FINs are counted only on request, because that takes milliseconds. */
    void (*sample)(struct pod_sockets *s, const char *sandbox_id, bool counts_unsent, pod_sample_fn done, void *user);
};
