/* SPDX-License-Identifier: Apache-2.0 */
#include "thresholds.h"

#include <math.h>

#include "base/duration.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/now.h"
#include "base/str.h"
#include "config/thresholds.h"

enum {
    CHECK_MIN_MS = 250,
    CHECK_MAX_MS = 10000,
    DETECTION_MS = 1000, /* The fastest possible consumer stays unnoticed beyond a threshold for this long. */
};

static const struct {
    const char *name;
    enum eviction_resource resource;
} signals[SIGNAL_NR] = {
    [SIGNAL_MEMORY] = { "memory.available", RESOURCE_MEMORY },
    [SIGNAL_PODS_MEMORY] = { "allocatableMemory.available", RESOURCE_MEMORY },
    [SIGNAL_NODEFS] = { "nodefs.available", RESOURCE_STORAGE },
    [SIGNAL_NODEFS_INODES] = { "nodefs.inodesFree", RESOURCE_INODES },
    [SIGNAL_IMAGEFS] = { "imagefs.available", RESOURCE_STORAGE },
    [SIGNAL_IMAGEFS_INODES] = { "imagefs.inodesFree", RESOURCE_INODES },
    [SIGNAL_PIDS] = { "pid.available", RESOURCE_PIDS },
};

static const struct {
    const char *name;
    enum node_pressure condition;
    enum k8s_quantity_format format;
    int64_t max_rate; /* One CPU can consume about this much in a second. */
} resources[] = {
    [RESOURCE_MEMORY] = { "memory", NODE_MEMORY_PRESSURE, K8S_BINARY_SI, 2 * (int64_t)GIB },
    [RESOURCE_STORAGE] = { "ephemeral-storage", NODE_DISK_PRESSURE, K8S_BINARY_SI, (int64_t)GIB },
    [RESOURCE_INODES] = { "inodes", NODE_DISK_PRESSURE, K8S_DECIMAL_SI, 100000 },
    [RESOURCE_PIDS] = { "pids", NODE_PID_PRESSURE, K8S_DECIMAL_SI, 20000 },
};

const char *eviction_signal_name(enum eviction_signal signal)
{
    return signals[signal].name;
}

const char *eviction_resource_name(enum eviction_resource resource)
{
    return resources[resource].name;
}

static void thresholds_add(struct thresholds *t, const struct config *config, enum eviction_signal signal, bool soft)
{
    const char *name = signals[signal].name;
    const char *grace = soft ? config_signal_value(&config->eviction_soft_grace, name) : "0s";
    struct threshold threshold = {
        .signal = signal,
        .value = config_threshold(soft ? &config->eviction_soft : &config->eviction_hard, name),
        .min_reclaim = config_signal_value(&config->eviction_min_reclaim, name),
    };
    int64_t grace_ns;

    if (!threshold.value || !grace)
        return;
    if (duration_parse(grace, &grace_ns) < 0)
        return;
    threshold.grace_ms = grace_ns / NS_PER_MS;
    t->items[t->len++] = threshold;
    if (signal == SIGNAL_MEMORY && threshold.grace_ms == 0 && strv_has(config->enforce_node_allocatable, "pods")) {
        threshold.signal = SIGNAL_PODS_MEMORY;
        t->items[t->len++] = threshold;
    }
}

void thresholds_init(struct thresholds *t, const struct config *config)
{
    *t = (struct thresholds){ .transition_ms = config->eviction_transition_ms };
    for (enum eviction_signal signal = 0; signal < SIGNAL_NR; signal++) {
        thresholds_add(t, config, signal, false);
        thresholds_add(t, config, signal, true);
    }
}

static bool observation_is_known(const struct observation *o)
{
    return o->available >= 0 && o->capacity > 0;
}

/* Returns the amount that must be available for the threshold not to be met. */
static int64_t threshold_target(const struct threshold *t, int64_t capacity)
{
    const struct k8s_quantity amount = config_threshold_amount(t->value, capacity);
    const struct k8s_quantity extra = config_threshold_amount(t->reclaiming ? t->min_reclaim : NULL, capacity);
    const struct k8s_quantity target = k8s_quantity_add(&amount, &extra);

    return k8s_quantity_value(&target);
}

static void threshold_observe(struct threshold *t, const struct observation *o, int64_t now_ms)
{
    const bool met = o->available < threshold_target(t, o->capacity);

    if (met && !t->met)
        t->met_since_ms = now_ms;
    t->met = met;
    t->reclaiming = met && now_ms - t->met_since_ms >= t->grace_ms;
}

static int threshold_urgency(const struct threshold *t)
{
    int urgency = 0;

    if (signals[t->signal].resource == RESOURCE_MEMORY)
        urgency += 2;
    if (t->grace_ms == 0)
        urgency += 1;
    return urgency;
}

static struct shortage threshold_shortage(const struct threshold *t, const struct observations *now)
{
    const struct observation *o = &now->of[t->signal];
    const enum eviction_resource resource = signals[t->signal].resource;
    const bool is_imagefs = t->signal == SIGNAL_IMAGEFS || t->signal == SIGNAL_IMAGEFS_INODES;

    return (struct shortage){
        .signal = t->signal,
        .resource = resource,
        .threshold = config_threshold_amount(t->value, o->capacity),
        .available = k8s_quantity_from_value(o->available, resources[resource].format),
        .hard = t->grace_ms == 0,
        .on_nodefs = resource_is_disk(resource) && (!is_imagefs || !now->dedicated_imagefs),
        .on_imagefs = resource_is_disk(resource) && (is_imagefs || !now->dedicated_imagefs),
    };
}

bool thresholds_update(struct thresholds *t, const struct observations *now, struct shortage *ret)
{
    const struct threshold *urgent = NULL;
    bool met[NODE_PRESSURE_NR] = { false };

    for (size_t i = 0; i < t->len; i++) {
        struct threshold *threshold = &t->items[i];
        const struct observation *o = &now->of[threshold->signal];

        if (observation_is_known(o)) {
            threshold_observe(threshold, o, now->boot_ms);
            if (threshold->reclaiming && (!urgent || threshold_urgency(threshold) > threshold_urgency(urgent)))
                urgent = threshold;
        }
        if (threshold->met)
            met[resources[signals[threshold->signal].resource].condition] = true;
    }
    for (size_t i = 0; i < NODE_PRESSURE_NR; i++) {
        if (met[i])
            t->last_met_ms[i] = now->boot_ms;
        t->conditions[i] = met[i] || (t->conditions[i] && now->boot_ms - t->last_met_ms[i] < t->transition_ms);
    }
    if (urgent)
        *ret = threshold_shortage(urgent, now);
    return urgent != NULL;
}

int64_t thresholds_check_interval_ms(const struct thresholds *t, int64_t cpus, const struct observations *before,
                                     const struct observations *now)
{
    double interval_ms = CHECK_MAX_MS;

    for (size_t i = 0; i < t->len; i++) {
        const struct threshold *threshold = &t->items[i];
        const struct observation *o = &now->of[threshold->signal], *earlier = &before->of[threshold->signal];

        if (!observation_is_known(o)) {
            if (threshold->met || observation_is_known(earlier))
                interval_ms = fmin(interval_ms, DETECTION_MS);
            continue;
        }
        const double headroom = fmax(0, (double)o->available - (double)threshold_target(threshold, o->capacity));
        const double max_rate = (double)(resources[signals[threshold->signal].resource].max_rate * cpus);
        const double consumed = (double)(earlier->available - o->available);

        interval_ms = fmin(interval_ms, DETECTION_MS + headroom * 1000 / max_rate);
        if (consumed > 0 && headroom > 0)
            interval_ms = fmin(interval_ms, headroom / consumed * (double)(now->boot_ms - before->boot_ms) / 2);
    }
    return (int64_t)fmax(interval_ms, CHECK_MIN_MS);
}

int64_t thresholds_pods_memory_bytes(const struct thresholds *t, int64_t limit_bytes)
{
    int64_t reserve = 0;

    for (size_t i = 0; i < t->len; i++) {
        const struct k8s_quantity amount = config_threshold_amount(t->items[i].value, limit_bytes);

        if (t->items[i].signal == SIGNAL_PODS_MEMORY && k8s_quantity_value(&amount) > reserve)
            reserve = k8s_quantity_value(&amount);
    }
    return reserve < limit_bytes ? limit_bytes - reserve : 0;
}

int64_t thresholds_memory_headroom(const struct thresholds *t, const struct observations *now)
{
    int64_t least = INT64_MAX;

    for (enum eviction_signal signal = SIGNAL_MEMORY; signal <= SIGNAL_PODS_MEMORY; signal++)
        if (observation_is_known(&now->of[signal]) && now->of[signal].available < least)
            least = now->of[signal].available;
    for (size_t i = 0; i < t->len; i++) {
        const struct observation *o = &now->of[t->items[i].signal];

        if (signals[t->items[i].signal].resource != RESOURCE_MEMORY || !observation_is_known(o))
            continue;
        const int64_t headroom = o->available - threshold_target(&t->items[i], o->capacity);
        if (headroom < least)
            least = headroom;
    }
    return least;
}
