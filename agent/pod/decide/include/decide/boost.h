/* SPDX-License-Identifier: Apache-2.0 */
/*
 * boost.h - the startup CPU boost: a container has no CPU quota until it is ready. Pure.
 *
 * A boosted run is created without a quota, and with RT_ANNOTATION_BOOST among its annotations. It is boosted until it
 * gets a quota. The runtime stores both facts, so the pod's record has none, and a run is never boosted a second time.
 */
#pragma once

#include "base/err.h"
#include "decide/record.h"
#include "decide/resources.h"

#define BOOST_ANNOTATION       "oarsman.dev/startup-cpu-boost"
#define BOOST_CONTAINER_PREFIX "startup-cpu-boost.oarsman.dev/" /* The container's name follows. */

/* Returns the longest boost that the container may have, 0 if it requests none, or an error. */
int64_t boost_duration_ms(const struct k8s_pod *pod, const struct container_ref *c, int64_t max_ms, struct err *err);

struct boost_input {
    const struct k8s_pod *pod;
    const struct pod_record *record;
    /* The runs with that annotation come from the runtime, because the record lags during a postStart hook. */
    const struct rt_container *const *runs;
    size_t runs_len;
    int64_t pod_quota_us; /* of the pod's cgroup; 0 if unknown */
    const struct compute_facts *facts;
    int64_t max_ms;
    struct now now;
};
struct boost_step {
    struct rt_resources to;         /* Its quota is 0 if there is nothing to do. */
    const struct rt_container *run; /* NULL means the pod's cgroup. */
    const char *cause;              /* why the boost of run ends; a static string */
    int64_t wake_boot_ns;           /* when to decide again; 0: never */
};
struct boost_step boost_next_step(const struct boost_input *in);
