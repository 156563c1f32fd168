/* SPDX-License-Identifier: Apache-2.0 */
/* sleep_metrics.c - the metrics of a node whose pods may sleep. */
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/str.h"
#include "daemon_private.h"

/* Returns false if the pod has no such series. */
typedef bool (*sleep_value_fn)(const struct pod_sleep_view *sleep, double *ret);

static bool sleep_value_asleep(const struct pod_sleep_view *sleep, double *ret)
{
    *ret = 1;
    return sleep->is_asleep;
}

static bool sleep_value_frozen(const struct pod_sleep_view *sleep, double *ret)
{
    *ret = 1;
    return sleep->frozen_boot_ns != 0;
}

static bool sleep_value_seconds(const struct pod_sleep_view *sleep, double *ret)
{
    *ret = (double)sleep->slept_ns / NS_PER_S;
    return sleep->may_sleep;
}

static bool sleep_value_saved(const struct pod_sleep_view *sleep, double *ret)
{
    *ret = (double)sleep->saved_bytes;
    return sleep->may_sleep;
}

static bool sleep_value_wakeups(const struct pod_sleep_view *sleep, double *ret)
{
    *ret = (double)sleep->wakeups;
    return sleep->may_sleep;
}

/* Returns the number of series. */
static size_t put_sleep_series(const struct daemon *d, const char *name, const char *type, const char *help,
                               sleep_value_fn value_of, struct buf *out)
{
    struct pod_view view;
    size_t len = 0;
    double value;

    metric_head(out, name, type, help);
    for (size_t i = 0; pods_next_active(d->pod.runner->pods, &i, &view);) {
        if (!value_of(&view.sleep, &value))
            continue;
        metric_series(out, name, "namespace", view.namespace_, "pod", view.name, "uid", view.uid);
        buf_printf(out, " %.15g\n", value);
        len++;
    }
    return len;
}

void daemon_put_sleep_metrics(const struct daemon *d, struct buf *out)
{
    static const char *const causes[] = { "traffic", "operation", "fault" };

    const size_t asleep = put_sleep_series(d, "oarsman_pod_asleep", "gauge",
                                           "A pod that is asleep. The value is always 1.", sleep_value_asleep, out);
    metric_head(out, "oarsman_sleeping_pods", "gauge", "Number of pods that are asleep.");
    buf_printf(out, "oarsman_sleeping_pods %zu\n", asleep);
    (void)put_sleep_series(d, "oarsman_pod_frozen", "gauge", "A sleeping pod that is frozen. The value is always 1.",
                           sleep_value_frozen, out);
    (void)put_sleep_series(d, "oarsman_pod_sleep_seconds_total", "counter", "Time for which a pod has been asleep.",
                           sleep_value_seconds, out);
    (void)put_sleep_series(d, "oarsman_pod_sleep_saved_bytes", "gauge", "Memory that a pod's current sleep has freed.",
                           sleep_value_saved, out);
    (void)put_sleep_series(d, "oarsman_pod_sleep_wakeups_total", "counter", "Number of times that this pod woke up.",
                           sleep_value_wakeups, out);

    metric_expect(&pods_sleeps, "");
    for (size_t i = 0; i < ARRAY_LEN(causes); i++) {
        metric_expect(&pods_wakeups, causes[i]);
        metric_expect(&pods_thaws, causes[i]);
    }
    metric_expect(&pods_wakeups, "cpu");
    metric_expect(&pods_thaws, "timer");
    metric_write(&pods_sleeps, "oarsman_pod_sleeps_total", "Number of times that a pod fell asleep.", out);
    metric_write(&pods_wakeups, "oarsman_pod_wakeups_total", "Number of times that a pod woke up.", out);
    metric_write(&pods_thaws, "oarsman_pod_thaws_total", "Number of times that a frozen pod was thawed.", out);
}
