/* SPDX-License-Identifier: Apache-2.0 */
/* sleep_request.h - what the annotations of a pod and of its RuntimeClass say about its sleep. Pure. */
#pragma once

#include "base/err.h"
#include "k8s/pod.h"
#include "rt/activity.h"

#define SLEEP_ANNOTATION        "oarsman.dev/sleep-after"
#define SLEEP_FREEZE_ANNOTATION "oarsman.dev/sleep-freeze"
#define SLEEP_IGNORE_ANNOTATION "oarsman.dev/sleep-ignore"

enum sleep_freezing {
    FREEZE_AUTO,   /* only without an open connection */
    FREEZE_ALWAYS, /* also with connections that are not in use */
    FREEZE_NEVER,
};

struct sleep_request {
    int64_t after_ms; /* 0: The pod does not sleep. */
    enum sleep_freezing freezing;
    struct rt_monitoring monitoring;
};

/* In these two, the RuntimeClass may be NULL. The first returns the idle time, 0 if there is none, or an error. */
int64_t sleep_after_ms(const struct k8s_object_meta *pod, const struct k8s_object_meta *class, struct err *err);
int sleep_request_parse(const struct k8s_pod *pod, const struct k8s_object_meta *class, struct sleep_request *ret,
                        struct err *err);
/* Compares the annotations that a request depends on. */
bool sleep_annotations_are_equal(const struct k8s_object_meta *a, const struct k8s_object_meta *b);
