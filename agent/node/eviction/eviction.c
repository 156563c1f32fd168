/* SPDX-License-Identifier: Apache-2.0 */
/*
 * eviction.c - the control loop of eviction.
 *
 * A check measures the node and updates the conditions. If it finds a shortage, it starts an attempt:
 *
 *   memory, PIDs    (trim the pods that may sleep) → measure the cgroups of all pods           → evict one pod
 *   disk, inodes    remove unused images → remove dead logs → measure the files of all pods    → evict one pod
 *
 * The node is measured again after each step, and the attempt ends if the shortage has. Each step has a deadline. The
 * two kinds of attempt run independently, so that a slow disk does not delay an eviction for memory.
 */
#include "eviction/eviction.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/str.h"
#include "decide/record.h"
#include "decide/storage.h"
#include "events/events.h"
#include "image_gc/image_gc.h"
#include "node_status/node.h"
#include "pod/pods.h"
#include "pod/reclaim.h"
#include "scan.h"
#include "victims.h"

static const char mod[] = "eviction";

enum {
    NOTIFIED_CHECK_MS = 50,    /* The kernel can notify without pause. Checks are at least this far apart. */
    SETTLE_MS = 200,           /* The kernel needs this long to show that resources have become free. */
    BALANCE_CHECK_MS = 250,    /* while pods wait for memory or are being trimmed */
    TRIMS_DEADLINE_MS = 20000, /* Trims postpone the reaction to a lack of memory by at most this. */
    NO_VICTIM_RETRY_MS = 10000,
    CGROUPS_DEADLINE_MS = 5000,
    IMAGES_DEADLINE_MS = 120000,
    CLEANUP_DEADLINE_MS = 10000,
    MEASURE_RETRY_MS = 500,
    MEASURE_TRIES = 3, /* After so many incomplete measurements in a row, a victim is chosen with what is known. */
    LIMITS_MIN_MS = 10000,
    LIMITS_MAX_MS = 60000,
    LIMITS_REST_FACTOR = 20, /* Between those two bounds, scans are this many times their duration apart. */
};

struct attempt {
    enum { ATTEMPT_IDLE, ATTEMPT_REMOVING_IMAGES, ATTEMPT_CLEANING, ATTEMPT_MEASURING } step;
    bool pending; /* The cgroup measurement or the image removal has not ended. It may be past its deadline. */
    struct loop_timer deadline;
    int incomplete_tries;
    int64_t not_before_ms;
    int64_t cleanup_ends_ms; /* ATTEMPT_CLEANING waits no longer than this. */
};

struct eviction {
    struct pods *pods;
    struct pod_settings *settings;
    const struct config *config;
    struct measurer *measurer;
    struct victims victims;
    struct scan scan;
    struct loop_timer limits_timer;
    uint64_t by_signal[SIGNAL_NR], by_limit[STORAGE_LIMIT_NR]; /* count the evicted pods */

    struct node *node; /* NULL if no thresholds are enforced */
    struct image_gc *image_gc;
    const struct machine_facts *facts;
    struct events *events;
    struct thresholds thresholds;
    struct observations observed;
    int64_t low_memory_since_ms; /* 0: No threshold for memory is exceeded. */
    struct loop_timer check_timer;
    struct attempt cgroups, disk;
};

/*
 * A pod without a sandbox can still have files in its volumes. After a restart, a pod that is running has no status
 * until the API server has listed it.
 */
static bool eviction_may_evict(const struct eviction *e, const struct pod_view *pod)
{
    const bool is_alive = pod->status ? !phase_is_terminal(phase_from_name(pod->status->phase))
                                      : pod->sandbox_id != NULL;

    return pod->allocated && is_alive && !pod->is_evicted && !victims_contain(&e->victims, pod->uid);
}

/* ---- sleeping pods ---- */

/* While trims are freeing memory, its signals are removed from the observations. A threshold then keeps its state, so
 * the node gets no taint for a shortage that passes. Returns true if the next check should come soon. */
static bool eviction_balance_sleepers(struct eviction *e, struct observations *observed)
{
    const struct pods_memory memory = {
        .headroom_bytes = thresholds_memory_headroom(&e->thresholds, &e->observed),
        .swap_free_bytes = e->observed.swap_free_bytes,
        .swap_cost = e->observed.swap_cost,
    };
    struct overcommit_amounts offer;

    if (pods_update_offer(e->pods, &memory, &offer))
        node_set_offer(e->node, offer.cpu_milli, offer.memory_bytes);
    const struct pods_balance balance = pods_balance_memory(e->pods, &memory);

    if (memory.headroom_bytes >= 0) {
        e->low_memory_since_ms = 0;
        return balance.is_busy;
    }
    if (!e->low_memory_since_ms)
        e->low_memory_since_ms = observed->boot_ms;
    if (balance.is_freeing && observed->boot_ms < e->low_memory_since_ms + TRIMS_DEADLINE_MS)
        observed->of[SIGNAL_MEMORY] = observed->of[SIGNAL_PODS_MEMORY] = (struct observation){ -1, -1 };
    return balance.is_busy;
}

/* ---- conditions ---- */

static void eviction_publish_conditions(struct eviction *e)
{
    const bool *conditions = e->thresholds.conditions;

    e->settings->node.memory_pressure = conditions[NODE_MEMORY_PRESSURE];
    e->settings->node.disk_pressure = e->settings->policy.disk_is_short = conditions[NODE_DISK_PRESSURE];
    e->settings->node.pid_pressure = conditions[NODE_PID_PRESSURE];
    pods_settings_changed(e->pods);
    node_status_soon(e->node);
}

/* Measures the node, updates the conditions and schedules the next check. Returns true if there is a shortage. */
static bool eviction_observe(struct eviction *e, struct shortage *ret)
{
    const struct observations before = e->observed;
    bool conditions[NODE_PRESSURE_NR];

    if (!e->node)
        return false;
    measure_signals(e->measurer, &e->observed);
    for (enum eviction_signal signal = 0; signal < SIGNAL_NR; signal++)
        if (before.of[signal].capacity > 0 && before.of[signal].available >= 0 && e->observed.of[signal].available < 0)
            log_warn(mod, "cannot measure a signal; its condition stays as it is", "signal=%s",
                     eviction_signal_name(signal));
    struct observations judged = e->observed;
    const bool is_balancing = e->settings->allows_sleep && eviction_balance_sleepers(e, &judged);
    memcpy(conditions, e->thresholds.conditions, sizeof(conditions));
    const bool is_short = thresholds_update(&e->thresholds, &judged, ret);
    if (memcmp(conditions, e->thresholds.conditions, sizeof(conditions)) != 0)
        eviction_publish_conditions(e);
    const int64_t interval_ms = thresholds_check_interval_ms(&e->thresholds, e->facts->cpus, &before, &e->observed);
    loop_timer_start(&e->check_timer, is_balancing ? BALANCE_CHECK_MS : interval_ms);
    return is_short;
}

/* ---- the end of an attempt ---- */

static struct attempt *eviction_attempt_for(struct eviction *e, const struct shortage *s)
{
    return resource_is_disk(s->resource) ? &e->disk : &e->cgroups;
}

static void attempt_end(struct eviction *e, struct attempt *a, int64_t pause_ms)
{
    loop_timer_stop(&a->deadline);
    a->step = ATTEMPT_IDLE;
    a->not_before_ms = clock_boot_ms() + pause_ms;
    if (e->node && pause_ms <= MEASURE_RETRY_MS) /* During a longer pause, the regular checks continue. */
        loop_timer_start(&e->check_timer, pause_ms);
}

/* Measures the node again. If the attempt is no longer needed, it ends it and returns false. */
static bool attempt_continues(struct eviction *e, struct attempt *a, struct shortage *ret)
{
    const bool has_shortage = eviction_observe(e, ret);

    if (has_shortage && eviction_attempt_for(e, ret) == a) {
        if (!victims_are_terminating(&e->victims))
            return true;
    }
    a->incomplete_tries = 0;
    attempt_end(e, a, 0);
    return false;
}

static void eviction_evict_for(struct eviction *e, const struct shortage *s, const struct candidate *victim)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct k8s_object_meta *meta = &victim->pod->metadata;
    struct json_map annotations;
    const char *message = policy_message(s, victim, arena, &annotations);

    log_warn(mod, "evicted", "pod=%s/%s signal=%s used=%" PRId64, meta->namespace, meta->name,
             eviction_signal_name(s->signal), policy_usage(s, victim->usage));
    e->by_signal[s->signal]++;
    victims_evict(&e->victims, meta->uid, message, &annotations,
                  policy_grace_ms(s, victim->pod, e->config->eviction_max_grace_s));
}

/* usage maps UIDs to struct pod_usage. It is NULL if the measurement has missed its deadline. */
static void attempt_finish(struct eviction *e, struct attempt *a, const struct map *usage)
{
    struct shortage s;
    struct pod_view pod;
    bool complete = true;
    size_t len = 0;

    if (!attempt_continues(e, a, &s))
        return;
    AUTO(free) struct candidate *candidates = xcalloc(pods_len(e->pods) + 1, sizeof(*candidates));
    for (size_t i = 0; pods_next_active(e->pods, &i, &pod);) {
        const struct pod_usage *measured = usage ? map_get(usage, pod.uid) : NULL;
        const int64_t used = policy_usage(&s, measured);

        if (!eviction_may_evict(e, &pod))
            continue;
        if (usage && !measured) /* The pod has started after the measurement. */
            continue;
        if (!pod.sandbox_id && used <= 0) /* A pod without a sandbox may hold nothing. */
            continue;
        candidates[len++] = (struct candidate){ pod.allocated, measured, pod.sleep.is_overcommitted };
        if (used < 0)
            complete = false;
    }
    if (!complete)
        a->incomplete_tries++;
    if (!complete && a->incomplete_tries < MEASURE_TRIES) {
        attempt_end(e, a, MEASURE_RETRY_MS);
        return;
    }
    a->incomplete_tries = 0;
    const struct candidate *victim = policy_choose_victim(&s, candidates, len);
    if (victim)
        eviction_evict_for(e, &s, victim);
    else
        log_warn(mod, "no pod may be evicted", "signal=%s pods=%zu", eviction_signal_name(s.signal), len);
    attempt_end(e, a, victim ? 0 : NO_VICTIM_RETRY_MS);
}

/* ---- memory and PIDs ---- */

static void eviction_on_cgroups(void *user, const struct pod_usage *pods, size_t len)
{
    struct eviction *e = user;
    AUTO(map_done) struct map usage = MAP_INIT;

    e->cgroups.pending = false;
    if (e->cgroups.step != ATTEMPT_MEASURING)
        return;
    for (size_t i = 0; i < len; i++)
        (void)map_put(&usage, pods[i].uid, (void *)(uintptr_t)&pods[i]);
    attempt_finish(e, &e->cgroups, &usage);
}

static void eviction_on_cgroups_deadline(struct loop_timer *t)
{
    struct eviction *e = container_of(t, struct eviction, cgroups.deadline);

    log_warn(mod, "measuring the cgroups of the pods takes too long", "deadline_ms=%d", CGROUPS_DEADLINE_MS);
    attempt_finish(e, &e->cgroups, NULL);
}

static void eviction_measure_cgroups(struct eviction *e)
{
    e->cgroups.step = ATTEMPT_MEASURING;
    loop_timer_start(&e->cgroups.deadline, CGROUPS_DEADLINE_MS);
    if (e->cgroups.pending)
        return;
    e->cgroups.pending = true;
    measure_pod_cgroups(e->measurer, eviction_on_cgroups, e);
}

/* ---- disks and local storage limits ---- */

/* A pod that has been frozen since before the previous scan has written nothing. */
static bool eviction_checks_limits(const struct pod_view *pod, int64_t previous_boot_ns)
{
    if (pod->sleep.frozen_boot_ns && pod->sleep.frozen_boot_ns < previous_boot_ns)
        return false;
    return storage_is_limited(pod->allocated);
}

/* A scan for the limits covers the pods that have one. A scan for a shortage covers all, and checks the limits too. */
static void eviction_scan(struct eviction *e, bool for_limits)
{
    const int64_t previous_ns = e->scan.started_ms * NS_PER_MS;
    struct pod_view pod;

    loop_timer_stop(&e->limits_timer);
    scan_start(&e->scan, for_limits);
    for (size_t i = 0; pods_next_active(e->pods, &i, &pod);)
        if (eviction_may_evict(e, &pod) && (!for_limits || eviction_checks_limits(&pod, previous_ns)))
            scan_add_pod(&e->scan, pod.uid);
}

static void eviction_on_limits_timer(struct loop_timer *t)
{
    eviction_scan(container_of(t, struct eviction, limits_timer), true);
}

static void eviction_on_pod_scanned(struct scan *s, const struct pod_usage *usage)
{
    struct eviction *e = container_of(s, struct eviction, scan);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    enum storage_limit limit;
    struct pod_view pod;

    if (!pods_find_uid(e->pods, usage->uid, &pod) || !eviction_may_evict(e, &pod))
        return;
    const char *message = policy_exceeded_limit(pod.allocated, usage, arena, &limit);
    if (!message)
        return;
    log_warn(mod, "evicted", "pod=%s/%s signal=%s", pod.namespace_, pod.name, storage_limit_signal(limit));
    e->by_limit[limit]++;
    victims_evict(&e->victims, usage->uid, message, NULL, EVICTION_MIN_GRACE_MS);
}

static void eviction_on_scanned(struct scan *s)
{
    struct eviction *e = container_of(s, struct eviction, scan);
    int64_t rest_ms = (clock_boot_ms() - s->started_ms) * LIMITS_REST_FACTOR;

    if (rest_ms < LIMITS_MIN_MS)
        rest_ms = LIMITS_MIN_MS;
    else if (rest_ms > LIMITS_MAX_MS)
        rest_ms = LIMITS_MAX_MS;
    loop_timer_start(&e->limits_timer, rest_ms);
    if (e->disk.step == ATTEMPT_MEASURING)
        attempt_finish(e, &e->disk, &s->results);
}

static void eviction_measure_files(struct eviction *e)
{
    e->disk.step = ATTEMPT_MEASURING;
    eviction_scan(e, false);
}

static void eviction_on_images_removed(void *user)
{
    struct eviction *e = user;

    e->disk.pending = false;
    if (e->disk.step == ATTEMPT_REMOVING_IMAGES)
        loop_timer_start(&e->disk.deadline, SETTLE_MS);
}

/* Pods that have ended are no candidates, so the attempt also waits for the space that their cleanup frees. */
static void eviction_start_cleaning(struct eviction *e, const struct shortage *s)
{
    e->disk.step = ATTEMPT_CLEANING;
    e->disk.cleanup_ends_ms = clock_boot_ms() + CLEANUP_DEADLINE_MS;
    loop_timer_start(&e->disk.deadline, SETTLE_MS);
    if (s->on_nodefs)
        pods_reclaim_logs(e->pods);
}

static void eviction_continue_reclaim(void *user)
{
    struct eviction *e = user;
    struct loop_timer *t = &e->disk.deadline;
    const bool is_reclaiming = e->disk.step == ATTEMPT_REMOVING_IMAGES || e->disk.step == ATTEMPT_CLEANING;
    struct shortage s;

    if (!is_reclaiming || loop_timer_running(t)) /* The attempt has moved on during the measurement. */
        return;
    if (e->disk.step == ATTEMPT_REMOVING_IMAGES && e->disk.pending)
        log_warn(mod, "removing unused images takes too long; continuing", "deadline_ms=%d", IMAGES_DEADLINE_MS);
    if (!attempt_continues(e, &e->disk, &s))
        return;
    if (e->disk.step == ATTEMPT_REMOVING_IMAGES)
        eviction_start_cleaning(e, &s);
    else if (pods_are_freeing_disk(e->pods) && clock_boot_ms() < e->disk.cleanup_ends_ms)
        loop_timer_start(t, SETTLE_MS);
    else
        eviction_measure_files(e);
}

static void eviction_on_disk_timer(struct loop_timer *t)
{
    struct eviction *e = container_of(t, struct eviction, disk.deadline);

    measure_disks(e->measurer, eviction_continue_reclaim, e);
}

static void eviction_reclaim_disk(struct eviction *e, const struct shortage *s)
{
    if (!s->on_imagefs || e->disk.pending) {
        eviction_start_cleaning(e, s);
        return;
    }
    e->disk.step = ATTEMPT_REMOVING_IMAGES;
    e->disk.pending = true;
    loop_timer_start(&e->disk.deadline, IMAGES_DEADLINE_MS);
    image_gc_remove_unused(e->image_gc, eviction_on_images_removed, e);
}

/* ---- checks ---- */

static void eviction_adopt_victims(struct eviction *e, const struct shortage *s)
{
    struct pod_view pod;

    for (size_t i = 0; pods_next_active(e->pods, &i, &pod);)
        if (pod.is_evicted && !pod.is_cleaned && pod.allocated)
            victims_adopt(&e->victims, pod.uid, policy_grace_ms(s, pod.allocated, e->config->eviction_max_grace_s));
}

static void eviction_check(void *user)
{
    struct eviction *e = user;
    struct shortage s;
    const bool is_short = eviction_observe(e, &s);

    if (is_short)
        eviction_adopt_victims(e, &s);
    if (is_short && s.hard)
        victims_cut_grace(&e->victims);
    if (victims_are_terminating(&e->victims))
        return;
    if (!is_short) {
        e->cgroups.incomplete_tries = e->disk.incomplete_tries = 0;
        return;
    }
    struct attempt *a = eviction_attempt_for(e, &s);
    const int64_t pause_ms = a->not_before_ms - clock_boot_ms();
    if (pause_ms > 0 && pause_ms <= MEASURE_RETRY_MS)
        loop_timer_start(&e->check_timer, pause_ms);
    if (a->step != ATTEMPT_IDLE || pause_ms > 0)
        return;
    /* Events about a node carry its name as the UID. */
    const struct k8s_object_reference node = { .kind = "Node", .name = e->facts->name, .uid = e->facts->name };
    events_record(e->events, &node, EVENT_WARNING, "EvictionThresholdMet", "Attempting to reclaim %s",
                  eviction_resource_name(s.resource));
    if (a == &e->disk)
        eviction_reclaim_disk(e, &s);
    else
        eviction_measure_cgroups(e);
}

static void eviction_on_check(struct loop_timer *t)
{
    struct eviction *e = container_of(t, struct eviction, check_timer);

    measure_disks(e->measurer, eviction_check, e);
}

static void eviction_on_low_memory(void *user)
{
    struct eviction *e = user;

    if (e->node)
        loop_timer_start(&e->check_timer, e->observed.boot_ms + NOTIFIED_CHECK_MS - clock_boot_ms());
}

static void eviction_on_pod_changed(void *user, const char *uid)
{
    struct eviction *e = user;

    if (!victims_release(&e->victims, uid) || !e->node)
        return;
    e->cgroups.not_before_ms = e->disk.not_before_ms = clock_boot_ms() + SETTLE_MS;
    loop_timer_start(&e->check_timer, SETTLE_MS);
}

/* ---- the interface ---- */

struct eviction *eviction_new(struct loop *loop, struct pods *pods, struct pod_settings *settings,
                              struct rt_runtime *runtime, struct node_cgroups *cgroups, const struct config *config)
{
    struct eviction *e = NEW(struct eviction);

    *e = (struct eviction){ .pods = pods, .settings = settings, .config = config, .victims.pods = pods };
    e->measurer = measurer_new(loop, runtime, cgroups, config, settings);
    e->scan = (struct scan){
        .pods = pods, .measurer = e->measurer, .measured = eviction_on_pod_scanned, .done = eviction_on_scanned
    };
    scan_init(&e->scan, loop);
    thresholds_init(&e->thresholds, config);
    loop_timer_init(&e->limits_timer, loop, "eviction limits", eviction_on_limits_timer);
    loop_timer_init(&e->check_timer, loop, "eviction check", eviction_on_check);
    loop_timer_init(&e->cgroups.deadline, loop, "eviction cgroups", eviction_on_cgroups_deadline);
    loop_timer_init(&e->disk.deadline, loop, "eviction disk", eviction_on_disk_timer);
    loop_timer_start(&e->limits_timer, LIMITS_MIN_MS);
    pods_on_reconciled(pods, eviction_on_pod_changed, e);
    return e;
}

struct eviction *eviction_free(struct eviction *e)
{
    if (!e)
        return NULL;
    pods_on_reconciled(e->pods, NULL, NULL);
    eviction_unwatch_node(e);
    loop_timer_stop(&e->limits_timer);
    measurer_free(e->measurer);
    scan_done(&e->scan);
    victims_done(&e->victims);
    free(e);
    return NULL;
}

static void eviction_warn_of_ignored(const struct config_map *thresholds)
{
    for (size_t i = 0; i < thresholds->len; i++)
        if (str_has_prefix(thresholds->items[i].key, "containerfs."))
            log_warn(mod, "a containerfs threshold is ignored; writable layers are on the imagefs", "signal=%s",
                     thresholds->items[i].key);
}

void eviction_watch_node(struct eviction *e, struct node *node, struct image_gc *image_gc,
                         const struct machine_facts *facts, struct events *events)
{
    e->node = node;
    e->image_gc = image_gc;
    e->facts = facts;
    e->events = e->victims.events = events;
    eviction_warn_of_ignored(&e->config->eviction_hard);
    eviction_warn_of_ignored(&e->config->eviction_soft);
    measure_notify_low_memory(e->measurer, eviction_on_low_memory, e);
    if (e->settings->allows_sleep)
        pods_on_memory_check(e->pods, eviction_on_low_memory, e);
    loop_timer_start(&e->check_timer, 0);
}

void eviction_unwatch_node(struct eviction *e)
{
    pods_on_memory_check(e->pods, NULL, NULL);
    e->node = NULL;
    e->image_gc = NULL;
    e->events = e->victims.events = NULL;
    loop_timer_stop(&e->check_timer);
    attempt_end(e, &e->cgroups, 0);
    attempt_end(e, &e->disk, 0);
}

void eviction_pods_limit_changed(struct eviction *e)
{
    measure_set_memory_alarm(e->measurer,
                             thresholds_pods_memory_bytes(&e->thresholds, e->settings->all_pods.memory_bytes));
}

const bool *eviction_conditions(const struct eviction *e)
{
    return e->thresholds.conditions;
}

static void eviction_put_count(struct buf *out, const char *signal, uint64_t count)
{
    metric_series(out, "kubelet_evictions", "eviction_signal", signal);
    buf_printf(out, " %" PRIu64 "\n", count);
}

void eviction_metrics(const struct eviction *e, struct buf *out)
{
    buf_puts(out, "# HELP kubelet_evictions Evicted pods, by eviction signal.\n"
                  "# TYPE kubelet_evictions counter\n");
    for (enum eviction_signal signal = 0; signal < SIGNAL_NR; signal++)
        eviction_put_count(out, eviction_signal_name(signal), e->by_signal[signal]);
    for (enum storage_limit limit = 0; limit < STORAGE_LIMIT_NR; limit++)
        eviction_put_count(out, storage_limit_signal(limit), e->by_limit[limit]);
}
