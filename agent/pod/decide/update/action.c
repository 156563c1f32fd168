/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What beginning and ending an action changes in the record, and what is said about it.
 */
#include "decide/update.h"

#include <errno.h>

#include "base/mem.h"
#include "base/str.h"
#include "decide/status.h"
#include "decide/volume_readiness.h"
#include "decide_private.h"
#include "k8s/duration.h"

static const char *or_unknown(const char *message)
{
    return str_or(message, "unknown error");
}

struct noted { /* what every row needs */
    struct pod_record *r;
    const struct k8s_pod *pod;
    struct container_record *c; /* NULL: the lane is not a container's */
    struct container_ref ref;   /* ref.spec NULL: not in the spec */
    const struct pod_policy *policy;
    const struct now *now;
    struct pod_events *events;
};

static struct noted noted(struct pod_record *r, const struct k8s_pod *pod, const char *container,
                          const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    struct noted n = { .r = r, .pod = pod, .policy = policy, .now = now, .events = events };
    if (container) {
        n.c = pod_record_container(r, container);
        if (!pod || !containers_find(pod, container, &n.ref))
            n.ref = (struct container_ref){ .kind = n.c ? n.c->kind : CONTAINER_MAIN };
    }
    return n;
}

#define SAY(n, ...)     pod_events_add((n)->events, (n)->c->name, container_traits((n)->ref.kind)->list, __VA_ARGS__)
#define SAY_POD(n, ...) pod_events_add((n)->events, NULL, NULL, __VA_ARGS__)

/* The one that is being looked for; "" when the container is not in the spec. */
static struct image_want note_want_of(const struct noted *n)
{
    struct image_want want = { .image = "" };
    if (n->ref.spec)
        (void)container_image_at(n->pod, n->ref.spec, n->c->live.images_present, &want);
    return want;
}

static const char *note_image_of(const struct noted *n)
{
    return note_want_of(n).image;
}

static enum pod_act *lane_of(struct pod_record *r, struct container_record *c, enum pod_act act)
{
    return c ? &c->live.in_flight : &r->live.in_flight[act_lane(act)];
}

/* ---- beginnings ---- */

/* Whether nothing of the pod's main work goes on or begins again: then it is the pod that ends. */
static bool pod_ends_with(const struct noted *n)
{
    for (size_t i = 0; i < containers_len(n->pod); i++) {
        struct container_ref c = containers_at(n->pod, i);
        const struct container_record *rec = container_record_at(n->r, i, c.spec->name);
        bool fails = rec && container_failed_probe(rec) != PROBE_KIND_NR && !container_restarts_unhealthy(n->pod, &c);
        if (c.kind == CONTAINER_MAIN && !fails && !container_is_done(n->pod, &c, rec))
            return false;
    }
    return true;
}

static void say_killing(const struct noted *n)
{
    enum probe_kind failed = container_failed_probe(n->c);
    bool sidecar = n->ref.spec && n->ref.kind == CONTAINER_SIDECAR; /* of which it is not said that they come again */
    const char *what = sidecar ? "Init container" : "Container";
    const enum run_stop why = n->r->stop == STOP_NONE && n->ref.spec ? n->c->stop : RUN_STOP_POD;
    if (n->r->restarting_all && n->r->stop == STOP_NONE) {
        SAY(n, REASON_KILLING_ALL);
    } else if (why == RUN_STOP_IMAGE) {
        SAY(n, REASON_KILLING_CHANGED, what, n->c->name, sidecar ? "" : ", will be restarted");
    } else if (why == RUN_STOP_RESIZE) {
        SAY(n, REASON_KILLING_RESIZED, n->c->name);
    } else if (why == RUN_STOP_PROBE && !pod_ends_with(n)) {
        bool again = !sidecar && container_restarts_unhealthy(n->pod, &n->ref);
        SAY(n, REASON_KILLING_UNHEALTHY, what, n->c->name, failed == PROBE_LIVENESS ? "liveness" : "startup",
            again ? ", will be restarted" : "");
    } else {
        SAY(n, REASON_KILLING, n->c->name);
    }
}

void record_action_start(struct pod_record *r, const struct k8s_pod *pod, const struct pod_action *a,
                         const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    struct noted n = noted(r, pod, a->container, policy, now, events);
    *lane_of(r, n.c, a->act) = a->act;
    if (n.c)
        n.c->live.began_boot_ns = now->boot_ns;
    if ((a->act == ACT_IMAGE_CHECK || a->act == ACT_IMAGE_PULL) && !n.c->live.images_present)
        record_string(&n.c->live.image_name, note_image_of(&n));
    switch (a->act) {
    case ACT_IMAGE_CHECK:
        n.c->live.image_check_sandbox = r->next_sandbox_attempt;
        break;
    case ACT_IMAGE_PULL:
        SAY(&n, REASON_PULLING, note_image_of(&n));
        break;
    case ACT_CONTAINER_CREATE:
        if ((n.c->current->state == RT_CONTAINER_EXITED || n.c->previous->state == RT_CONTAINER_EXITED) &&
            !restart_is_counted(n.c)) {
            restart_grow(n.c, policy, now);
            record_string(&n.c->backoff_image, n.ref.spec ? n.ref.spec->image : NULL);
            n.c->live.skips_backoff = false;
        }
        break;
    case ACT_CONTAINER_PRE_STOP:
    case ACT_CONTAINER_STOP:
        n.c->live.pre_stop_has_run = n.c->live.pre_stop_has_run || a->act == ACT_CONTAINER_PRE_STOP;
        n.c->live.in_flight_stop_ms = a->grace_ms;
        n.c->live.stop_is_pending = false;
        if (!n.c->live.reported_killing)
            say_killing(&n);
        n.c->live.reported_killing = true;
        break;
    case ACT_VOLUMES_PREPARE_EARLY:
    case ACT_VOLUMES_PREPARE:
        r->live.volumes_stale = r->live.contents_stale = false;
        break;
    case ACT_VOLUMES_REFRESH:
        r->live.contents_stale = false;
        break;
    case ACT_SANDBOX_CREATE:
        if (r->had_sandbox)
            SAY_POD(&n, REASON_SANDBOX_CHANGED);
        r->had_sandbox = false;
        break;
    default:
        break;
    }
}

/* ---- ends ---- */

static void image_is_here(const struct noted *n, const struct pod_result *result)
{
    struct container_live *live = &n->c->live;
    struct image_want next;
    if (live->images_present++ == 0) {
        record_string(&live->image_id, result->image_id);
        record_string(&live->image_ref, str_or(result->image_ref, result->image_id));
        live->volume_image_ids = strv_free(live->volume_image_ids);
    } else {
        live->volume_image_ids = live->volume_image_ids ? live->volume_image_ids : strv_new();
        strv_push(&live->volume_image_ids, result->image_id);
    }
    bool more = n->ref.spec && container_image_at(n->pod, n->ref.spec, live->images_present, &next);
    live->image = more ? IMAGE_UNKNOWN : IMAGE_PRESENT;
    retry_clear(&n->c->live.pull);
    n->c->live.reported_pull_backoff = false;
}

/* The container now waits for its image, and no longer with the reason of an earlier attempt to create it. */
static void image_backs_off(const struct noted *n, const char *reason, const char *message)
{
    backoff_fail(&n->c->live.pull, BACKOFF_PULL, n->policy, n->now, reason, message);
    retry_clear(&n->c->live.create);
    n->c->live.image = IMAGE_UNKNOWN;
    n->c->live.reported_pull_backoff = false;
}

static void image_fails(const struct noted *n, enum pod_reason reason_id, const char *message)
{
    image_backs_off(n, reason_name(reason_id), message);
    SAY(n, REASON_FAILED, reason_name(reason_id));
}

static bool image_name_is_invalid(const struct noted *n, const struct pod_result *result)
{
    if (result->code >= 0 || !str_eq(result->reason, reason_name(REASON_INVALID_IMAGE)))
        return false;
    SAY(n, REASON_INVALID_IMAGE_EVENT, note_image_of(n), or_unknown(result->message));
    image_fails(n, REASON_INVALID_IMAGE, or_unknown(result->message));
    return true;
}

static void end_image_check(const struct noted *n, const struct pod_result *result)
{
    const char *policy = note_want_of(n).pull_policy;
    if (image_name_is_invalid(n, result))
        return;
    if (str_eq(policy, "Always")) { /* it was its name alone that counted */
        n->c->live.image = IMAGE_ABSENT;
    } else if (result->code < 0) {
        SAY(n, REASON_IMAGE_INSPECT_EVENT, note_image_of(n), or_unknown(result->message));
        image_fails(n, REASON_IMAGE_INSPECT, result->message);
    } else if (result->image_id) {
        SAY(n, REASON_PRESENT, note_image_of(n));
        image_is_here(n, result);
    } else if (str_eq(policy, "Never")) {
        SAY(n, REASON_NEVER_PULL_EVENT, note_image_of(n));
        image_fails(n, REASON_ERR_NEVER_PULL, NULL);
    } else {
        n->c->live.image = IMAGE_ABSENT;
    }
}

/* The reasons that a failed pull may give; anything else is ErrImagePull. */
static const char *pull_reason(const char *given)
{
    static const char *const known[] = { "RegistryUnavailable", "SignatureValidationFailed", "ImageInspectError" };
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (str_eq(known[i], given))
            return known[i];
    return reason_name(REASON_ERR_IMAGE_PULL);
}

static void end_image_pull(const struct noted *n, const struct pod_result *result)
{
    if (result->code == 0) {
        char took[32];
        k8s_duration_print(n->now->boot_ns - n->c->live.began_boot_ns, took);
        SAY(n, REASON_PULLED, note_image_of(n), took, took, (unsigned long long)result->image_bytes);
        image_is_here(n, result);
        for (size_t i = 0; i < n->r->containers_len; i++) /* the others look again */
            if (n->r->containers[i].live.image == IMAGE_ABSENT)
                n->r->containers[i].live.image = IMAGE_UNKNOWN;
        return;
    }
    if (image_name_is_invalid(n, result))
        return;
    const char *reason = pull_reason(result->reason);
    SAY(n, REASON_PULL_FAILED, note_image_of(n), or_unknown(result->message));
    SAY(n, REASON_FAILED, reason);
    image_backs_off(n, reason, or_unknown(result->message));
}

static void end_create(const struct noted *n, const struct pod_result *result)
{
    if (result->code == 0) {
        SAY(n, REASON_CREATED);
        retry_clear(&n->c->live.create);
        return;
    }
    const char *reason = str_or(result->reason, reason_name(REASON_CREATE_ERROR));
    if (!str_eq(n->c->live.create.message, result->message) || !str_eq(n->c->live.create.reason, reason))
        SAY(n, REASON_FAILED, or_unknown(result->message));
    backoff_fail(&n->c->live.create, BACKOFF_CREATE, n->policy, n->now, reason, or_unknown(result->message));
    /* Before the next attempt, an image may be removed or its tag may move. */
    n->c->live.image = IMAGE_UNKNOWN;
    n->c->live.images_present = 0;
}

static void note_end_start(const struct noted *n, const struct pod_result *result)
{
    bool ran = str_eq(result->reason, reason_name(REASON_POST_START_ERROR)); /* until its hook had failed */
    if (result->code == 0) {
        if (!result->reported)
            SAY(n, REASON_STARTED);
        retry_clear(&n->c->live.create);
        return;
    }
    n->c->live.pre_stop_has_run = result->reported &&
                                  spec_grace_ms(n->pod) > 0; /* it was to be stopped: its postStart hook failed */
    if (ran)
        n->c->stop = RUN_STOP_HOOK;
    else
        SAY(n, REASON_FAILED, or_unknown(result->message));
    backoff_fail(&n->c->live.create, BACKOFF_STEP, n->policy, n->now,
                 reason_name(ran ? REASON_POST_START_ERROR : REASON_RUN_ERROR), or_unknown(result->message));
}

static void note_end_stop(const struct noted *n, const struct pod_result *result)
{
    if (result->code == 0) {
        retry_clear(&n->c->live.stop);
        return;
    }
    n->c->live.pre_stop_has_run = n->c->live.pre_stop_has_run || n->c->live.in_flight_stop_ms > 0;
    SAY_POD(n, REASON_FAILED_KILL, or_unknown(result->message));
    backoff_fail(&n->c->live.stop, BACKOFF_STEP, n->policy, n->now, result->reason, result->message);
}

static void end_sandbox(const struct noted *n, const struct pod_result *result)
{
    bool making = result->act == ACT_SANDBOX_CREATE;
    struct retry *retry = making ? &n->r->live.sandbox : &n->r->live.sandbox_teardown;
    if (result->code == 0) {
        retry_clear(retry);
        return;
    }
    if (making)
        SAY_POD(n, REASON_SANDBOX_FAILED, or_unknown(result->message));
    else
        SAY_POD(n, REASON_FAILED_KILL, or_unknown(result->message));
    backoff_fail(retry, making ? BACKOFF_CREATE : BACKOFF_STEP, n->policy, n->now, result->reason, result->message);
}

static void report_volume_error(const struct noted *n, const char *reason, const char *message)
{
    const enum pod_reason reason_id = str_eq(reason, reason_name(REASON_MAP_FAILED))     ? REASON_MAP_FAILED
                                      : str_eq(reason, reason_name(REASON_ATTACH_LIMIT)) ? REASON_ATTACH_LIMIT
                                                                                         : REASON_MOUNT_FAILED;
    SAY_POD(n, reason_id, or_unknown(message));
    if (reason_id == REASON_ATTACH_LIMIT)
        record_eviction(n->r, reason, message, 0, n->now);
}

/* Each volume that has failed gets an event. Volumes that have failed together have the same message. */
static void report_volume_errors(const struct noted *n, const struct pod_result *result)
{
    const char *last = result->message;

    report_volume_error(n, result->reason, result->message);
    for (size_t i = 0; i < result->volumes_len; i++) {
        const struct err *err = &result->volumes[i].err;

        if (!err->code || str_eq(err->msg, result->message) || str_eq(err->msg, last))
            continue;
        report_volume_error(n, err->reason, err->msg);
        last = err->msg;
    }
}

static void end_volumes(const struct noted *n, const struct pod_result *result)
{
    struct pod_live *live = &n->r->live;
    bool making = result->act != ACT_VOLUMES_TEARDOWN;
    struct retry *retry = making ? &live->volumes : &live->volumes_teardown;
    live->volumes_stale = making && (live->volumes_stale || result->code != 0);
    live->contents_stale = making && (live->contents_stale || result->code != 0);
    record_volume_readiness(n->r, n->pod, result);
    if (result->code == 0) {
        n->r->may_have_volumes = making;
        retry_clear(retry);
        return;
    }
    if (making && result->code != -ECANCELED)
        report_volume_errors(n, result);
    backoff_fail(retry, BACKOFF_STEP, n->policy, n->now, result->reason, result->message);
}

static void end_remains(const struct noted *n, const struct pod_result *result)
{
    if (result->code == 0) {
        n->r->may_have_directory = false;
        n->r->users = (struct rt_ids){ .len = 0 };
        retry_clear(&n->r->live.directory_removal);
        return;
    }
    backoff_fail(&n->r->live.directory_removal, BACKOFF_STEP, n->policy, n->now, result->reason, result->message);
}

static void end_resize(const struct noted *n, const struct pod_result *result)
{
    resize_record_result(n->r, n->pod, result, n->policy, n->now, n->events);
}

static void end_api_delete(const struct noted *n, const struct pod_result *result)
{
    if (result->code == 0)
        n->r->live.api_deleted = true;
    else
        backoff_fail(&n->r->live.api, BACKOFF_STEP, n->policy, n->now, result->reason, result->message);
}

static void end_quietly(const struct noted *n, const struct pod_result *result)
{
    if (result->code < 0 && n->c)
        backoff_fail(&n->c->live.stop, BACKOFF_STEP, n->policy, n->now, result->reason, result->message);
}

typedef void (*end_fn)(const struct noted *n, const struct pod_result *result);

void record_action_result(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result,
                          const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    static const end_fn ends[ACT_NR] = {
        [ACT_IMAGE_CHECK] = end_image_check,
        [ACT_IMAGE_PULL] = end_image_pull,
        [ACT_CONTAINER_CREATE] = end_create,
        [ACT_CONTAINER_START] = note_end_start,
        [ACT_CONTAINER_STOP] = note_end_stop,
        [ACT_CONTAINER_REMOVE] = end_quietly,
        [ACT_SANDBOX_CREATE] = end_sandbox,
        [ACT_SANDBOX_STOP] = end_sandbox,
        [ACT_SANDBOX_REMOVE] = end_sandbox,
        [ACT_VOLUMES_PREPARE] = end_volumes,
        [ACT_VOLUMES_TEARDOWN] = end_volumes,
        [ACT_VOLUMES_PREPARE_EARLY] = end_volumes,
        [ACT_DIRECTORY_REMOVE] = end_remains,
        [ACT_API_DELETE] = end_api_delete,
        [ACT_RESIZE] = end_resize,
    };
    struct noted n = noted(r, pod, result->container, policy, now, events);
    if (result->container && !n.c)
        return; /* the container left the record meanwhile */
    enum pod_act *lane = lane_of(r, n.c, result->act);
    if (*lane == result->act)
        *lane = ACT_NONE;
    bool cancelled =
        (result->act == ACT_IMAGE_PULL || result->act == ACT_IMAGE_CHECK || result->act == ACT_CONTAINER_CREATE) &&
        result->code == -ECANCELED;
    if (ends[result->act] && !cancelled)
        ends[result->act](&n, result);
}

/* ---- facts from elsewhere ---- */

bool record_probe_result(struct pod_record *r, const char *container, uint32_t attempt, enum probe_kind kind,
                         enum probe_verdict verdict)
{
    struct container_record *c = pod_record_container(r, container);
    if (!c || c->current->state != RT_CONTAINER_RUNNING || c->current->attempt != attempt ||
        c->health.probes[kind] == verdict)
        return false;
    c->health.probes[kind] = verdict;
    if (c->stop == RUN_STOP_NONE && container_failed_probe(c) != PROBE_KIND_NR)
        c->stop = RUN_STOP_PROBE;
    return true;
}

void record_admission(struct pod_record *r, const char *reason, const char *message)
{
    if (r->verdict != VERDICT_NONE)
        return;
    r->verdict = reason ? VERDICT_REJECTED : VERDICT_ADMITTED;
    r->may_have_volumes = r->may_have_directory = !reason; /* recorded before they are made */
    r->live.on_disk = false;                               /* a file that was written before does not say so */
    record_string(&r->verdict_reason, reason);
    record_string(&r->verdict_message, message);
}

void record_nothing_created(struct pod_record *r)
{
    r->may_have_volumes = r->may_have_directory = false;
}

void record_directory_found(struct pod_record *r)
{
    r->may_have_volumes = r->may_have_directory = true;
}

void record_source_restored(struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.backoff_grew)
            restart_shorten(&r->containers[i]);
}

void record_user_namespace(struct pod_record *r, const struct rt_ids *users)
{
    r->users = *users;
    r->live.on_disk = false;
}

bool pod_record_needs_sync(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len && r->stop == STOP_NONE; i++)
        if (r->containers[i].live.sync == RUN_SYNC_NEEDED && r->containers[i].current->state == RT_CONTAINER_CREATED)
            return true;
    return false;
}

static void advance_syncs(struct pod_record *r, enum run_sync from, enum run_sync to)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.sync == from)
            r->containers[i].live.sync = to;
}

void record_sync_start(struct pod_record *r)
{
    advance_syncs(r, RUN_SYNC_NEEDED, RUN_SYNC_IN_FLIGHT);
}

void record_save_result(struct pod_record *r, bool failed)
{
    advance_syncs(r, RUN_SYNC_IN_FLIGHT, failed ? RUN_SYNC_NEEDED : RUN_SYNC_DONE);
}

void record_unsupported(struct pod_record *r, const char *message)
{
    if (!str_eq(r->live.unsupported, message))
        r->live.reported_unsupported = false;
    record_string(&r->live.unsupported, message);
    r->live.replaced = false;
}

void record_replaced(struct pod_record *r, const char *message)
{
    record_unsupported(r, message);
    r->live.replaced = true;
}

void record_stop(struct pod_record *r, enum stop_reason why, int64_t grace_ms, const struct now *now)
{
    if (r->stop == STOP_NONE || !r->live.ending_boot_ns)
        r->live.ending_boot_ns = now->boot_ns;
    if (r->stop == STOP_NONE) {
        r->live.stop_is_own = true;
        r->stop = why;
        r->stop_wall_ns = now->wall_ns;
        r->stop_grace_ms = grace_ms;
    }
    int64_t end_ms = (now->boot_ns - r->live.ending_boot_ns) / NS_PER_MS + grace_ms;
    if (end_ms < r->stop_grace_ms)
        r->stop_grace_ms = end_ms;
}

void record_eviction(struct pod_record *r, const char *reason, const char *message, int64_t grace_ms,
                     const struct now *now)
{
    if (r->stop == STOP_NONE) {
        record_string(&r->verdict_reason, reason);
        record_string(&r->verdict_message, message);
    }
    record_stop(r, STOP_EVICTED, grace_ms, now);
}

static void record_condition(struct pod_record *r, const struct k8s_pod_condition *reported)
{
    struct condition_record *c = pod_record_add_condition(r, reported->type);
    record_string(&c->status, reported->status);
    record_string(&c->reason, reported->reason);
    record_string(&c->message, reported->message);
    c->transition_wall_ns = reported->last_transition_time.unix_ns;
    c->observed_generation = reported->observed_generation;
}

void record_status(struct pod_record *r, const struct k8s_pod_status *status)
{
    for (size_t i = 0; i < r->conditions_len; i++) /* one that is reported no more begins anew */
        record_string(&r->conditions[i].status, NULL);
    r->phase = phase_from_name(status->phase);
    record_string(&r->reason, status->reason);
    record_string(&r->message, status->message);
    for (size_t i = 0; i < status->conditions.len; i++)
        if (condition_is_ours(status->conditions.items[i].type))
            record_condition(r, &status->conditions.items[i]);
}
