/* SPDX-License-Identifier: Apache-2.0 */
/* action.c - records the start and the result of each action, and adds the events that report them. */
#include "decide/update.h"

#include <errno.h>

#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"
#include "decide/prefetch.h"
#include "decide/status.h"
#include "decide/volume_readiness.h"
#include "decide_private.h"
#include "k8s/duration.h"

static const char *or_unknown(const char *message)
{
    return str_or(message, "unknown error");
}

struct action_update {
    struct pod_record *r;
    const struct k8s_pod *pod;
    struct container_record *c; /* NULL: the lane is not a container's */
    struct container_ref ref;   /* ref.spec NULL: not in the spec */
    const struct pod_policy *policy;
    const struct now *now;
    struct pod_events *events;
};

static struct action_update action_update_of(struct pod_record *r, const struct k8s_pod *pod, const char *container,
                                             const struct pod_policy *policy, const struct now *now,
                                             struct pod_events *events)
{
    struct action_update u = { .r = r, .pod = pod, .policy = policy, .now = now, .events = events };
    if (container) {
        u.c = pod_record_container(r, container);
        if (!pod || !containers_find(pod, container, &u.ref))
            u.ref = (struct container_ref){ .kind = u.c ? u.c->kind : CONTAINER_MAIN };
    }
    return u;
}

#define CONTAINER_EVENT(u, ...) \
    pod_events_add((u)->events, (u)->c->name, container_traits((u)->ref.kind)->list, __VA_ARGS__)
#define POD_EVENT(u, ...) pod_events_add((u)->events, NULL, NULL, __VA_ARGS__)

/* Returns the image that is being checked or pulled. Its name is "" if the container is not in the spec. */
static struct image_want current_image_want(const struct action_update *u)
{
    struct image_want want = { .image = "" };
    if (u->ref.spec)
        (void)container_image_at(u->pod, u->ref.spec, u->c->live.images_present, &want);
    return want;
}

static const char *current_image_name(const struct action_update *u)
{
    return current_image_want(u).image;
}

/* ---- The start of an action ---- */

/* Returns true if no main container keeps running or restarts, so that the whole pod ends. */
static bool pod_ends_with(const struct action_update *u)
{
    for (size_t i = 0; i < containers_len(u->pod); i++) {
        struct container_ref c = containers_at(u->pod, i);
        const struct container_record *rec = container_record_at(u->r, i, c.spec->name);
        bool fails = rec && container_failed_probe(rec) != PROBE_KIND_NR && !container_restarts_unhealthy(u->pod, &c);
        if (c.kind == CONTAINER_MAIN && !fails && !container_is_done(u->pod, &c, rec))
            return false;
    }
    return true;
}

static void add_killing_event(const struct action_update *u)
{
    enum probe_kind failed = container_failed_probe(u->c);
    bool sidecar = u->ref.spec && u->ref.kind == CONTAINER_SIDECAR; /* Its events announce no restart. */
    const char *what = sidecar ? "Init container" : "Container";
    const enum run_stop why = u->r->stop == STOP_NONE && u->ref.spec ? u->c->stop : RUN_STOP_POD;
    if (u->r->restarting_all && u->r->stop == STOP_NONE) {
        CONTAINER_EVENT(u, REASON_KILLING_ALL);
    } else if (why == RUN_STOP_IMAGE) {
        CONTAINER_EVENT(u, REASON_KILLING_CHANGED, what, u->c->name, sidecar ? "" : ", will be restarted");
    } else if (why == RUN_STOP_RESIZE) {
        CONTAINER_EVENT(u, REASON_KILLING_RESIZED, u->c->name);
    } else if (why == RUN_STOP_PROBE && !pod_ends_with(u)) {
        bool again = !sidecar && container_restarts_unhealthy(u->pod, &u->ref);
        CONTAINER_EVENT(u, REASON_KILLING_UNHEALTHY, what, u->c->name,
                        failed == PROBE_LIVENESS ? "liveness" : "startup", again ? ", will be restarted" : "");
    } else {
        CONTAINER_EVENT(u, REASON_KILLING, u->c->name);
    }
}

/* A restart makes the back-off grow once, even if the container's creation has to be retried. */
static void count_restart(const struct action_update *u)
{
    struct container_record *c = u->c;
    const bool has_exited = c->current->state == RT_CONTAINER_EXITED || c->previous->state == RT_CONTAINER_EXITED;

    if (!has_exited || restart_is_counted(c))
        return;
    restart_grow(c, u->policy, u->now);
    record_string(&c->backoff_image, u->ref.spec ? u->ref.spec->image : NULL);
    c->live.skips_backoff = false;
}

static void start_container_action(const struct action_update *u, const struct pod_action *a)
{
    struct container_live *live = &u->c->live;

    live->in_flight = a->act;
    live->began_boot_ns = u->now->boot_ns;

    switch (a->act) {
    case ACT_IMAGE_CHECK:
    case ACT_IMAGE_PULL:
        if (live->images_present == 0)
            record_string(&live->image_name, current_image_name(u));
        if (a->act == ACT_IMAGE_CHECK)
            live->image_check_sandbox = u->r->next_sandbox_attempt;
        else
            CONTAINER_EVENT(u, REASON_PULLING, current_image_name(u));
        break;
    case ACT_CONTAINER_CREATE:
        count_restart(u);
        break;
    case ACT_CONTAINER_PRE_STOP:
    case ACT_CONTAINER_STOP:
        if (a->act == ACT_CONTAINER_PRE_STOP)
            live->pre_stop_has_run = true;
        live->in_flight_stop_ms = a->grace_ms;
        live->stop_is_pending = false;
        if (!live->reported_killing)
            add_killing_event(u);
        live->reported_killing = true;
        break;
    default:
        break;
    }
}

static void start_pod_action(const struct action_update *u, const struct pod_action *a)
{
    struct pod_record *r = u->r;

    r->live.in_flight[act_lane(a->act)] = a->act;

    switch (a->act) {
    case ACT_VOLUMES_PREPARE_EARLY:
    case ACT_VOLUMES_PREPARE:
        r->live.volumes_stale = false;
        r->live.contents_stale = false;
        break;
    case ACT_VOLUMES_REFRESH:
        r->live.contents_stale = false;
        break;
    case ACT_SANDBOX_CREATE:
        if (r->had_sandbox)
            POD_EVENT(u, REASON_SANDBOX_CHANGED);
        r->had_sandbox = false;
        break;
    default:
        break;
    }
}

void record_action_start(struct pod_record *r, const struct k8s_pod *pod, const struct pod_action *a,
                         const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    const struct action_update u = action_update_of(r, pod, a->container, policy, now, events);

    if (act_lane(a->act) == LANE_PREFETCH)
        prefetch_record_start(r, a, now);
    else if (u.c)
        start_container_action(&u, a);
    else
        start_pod_action(&u, a);
}

/* ---- The result of an action ---- */

static void record_image_present(const struct action_update *u, const struct pod_result *result)
{
    struct container_live *live = &u->c->live;
    struct image_want next;
    live->images_present++;
    if (live->images_present == 1) { /* The container's own image comes before those of its volumes. */
        record_string(&live->image_id, result->image_id);
        record_string(&live->image_ref, str_or(result->image_ref, result->image_id));
        live->volume_image_ids = strv_free(live->volume_image_ids);
    } else {
        if (!live->volume_image_ids)
            live->volume_image_ids = strv_new();
        strv_push(&live->volume_image_ids, result->image_id);
    }
    bool more = u->ref.spec && container_image_at(u->pod, u->ref.spec, live->images_present, &next);
    live->image = more ? IMAGE_UNKNOWN : IMAGE_PRESENT;
    retry_clear(&u->c->live.pull);
    u->c->live.reported_pull_backoff = false;
}

/* The container now waits for its image, and no longer with the reason of an earlier attempt to create it. */
static void record_image_backoff(const struct action_update *u, const char *reason, const char *message)
{
    backoff_fail(&u->c->live.pull, BACKOFF_PULL, u->policy, u->now, reason, message);
    retry_clear(&u->c->live.create);
    u->c->live.image = IMAGE_UNKNOWN;
    u->c->live.reported_pull_backoff = false;
}

static void record_image_failure(const struct action_update *u, enum pod_reason reason_id, const char *message)
{
    record_image_backoff(u, reason_name(reason_id), message);
    CONTAINER_EVENT(u, REASON_FAILED, reason_name(reason_id));
}

static bool image_name_is_invalid(const struct action_update *u, const struct pod_result *result)
{
    if (result->code >= 0 || !str_eq(result->reason, reason_name(REASON_INVALID_IMAGE)))
        return false;
    CONTAINER_EVENT(u, REASON_INVALID_IMAGE_EVENT, current_image_name(u), or_unknown(result->message));
    record_image_failure(u, REASON_INVALID_IMAGE, or_unknown(result->message));
    return true;
}

static void add_pulled_event(const struct action_update *u, int64_t duration_ns, uint64_t bytes)
{
    char took[32];

    k8s_duration_print(duration_ns, took);
    CONTAINER_EVENT(u, REASON_PULLED, current_image_name(u), took, took, (unsigned long long)bytes);
}

/* The first container that uses a prefetched image reports the pull, so the events keep the kubelet's order. */
static void add_present_events(const struct action_update *u)
{
    struct prefetch *prefetch = prefetch_find(u->r, current_image_name(u));

    if (!prefetch || prefetch->state != PREFETCH_PULLED) {
        CONTAINER_EVENT(u, REASON_PRESENT, current_image_name(u));
        return;
    }
    CONTAINER_EVENT(u, REASON_PULLING, current_image_name(u));
    add_pulled_event(u, prefetch->pull_duration_ns, prefetch->image_bytes);
    prefetch->state = PREFETCH_OVER;
}

static void end_image_check(const struct action_update *u, const struct pod_result *result)
{
    const char *policy = current_image_want(u).pull_policy;
    if (image_name_is_invalid(u, result))
        return;
    if (str_eq(policy, "Always")) { /* The check only validates the name. */
        u->c->live.image = IMAGE_ABSENT;
        return;
    }

    if (result->code < 0) {
        CONTAINER_EVENT(u, REASON_IMAGE_INSPECT_EVENT, current_image_name(u), or_unknown(result->message));
        record_image_failure(u, REASON_IMAGE_INSPECT, result->message);
    } else if (result->image_id) {
        add_present_events(u);
        record_image_present(u, result);
    } else if (str_eq(policy, "Never")) {
        CONTAINER_EVENT(u, REASON_NEVER_PULL_EVENT, current_image_name(u));
        record_image_failure(u, REASON_ERR_NEVER_PULL, NULL);
    } else {
        u->c->live.image = IMAGE_ABSENT;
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

static void end_image_pull(const struct action_update *u, const struct pod_result *result)
{
    if (result->code == 0) {
        const int64_t duration_ns = prefetch_take_duration_ns(u->r, current_image_name(u), u->now);

        add_pulled_event(u, max_i64(duration_ns, u->now->boot_ns - u->c->live.began_boot_ns), result->image_bytes);
        record_image_present(u, result);
        for (size_t i = 0; i < u->r->containers_len; i++) /* The other containers check their images again. */
            if (u->r->containers[i].live.image == IMAGE_ABSENT)
                u->r->containers[i].live.image = IMAGE_UNKNOWN;
        return;
    }
    if (image_name_is_invalid(u, result))
        return;
    const char *reason = pull_reason(result->reason);
    CONTAINER_EVENT(u, REASON_PULL_FAILED, current_image_name(u), or_unknown(result->message));
    CONTAINER_EVENT(u, REASON_FAILED, reason);
    record_image_backoff(u, reason, or_unknown(result->message));
}

static void end_container_create(const struct action_update *u, const struct pod_result *result)
{
    if (result->code == 0) {
        CONTAINER_EVENT(u, REASON_CREATED);
        retry_clear(&u->c->live.create);
        return;
    }
    const char *reason = str_or(result->reason, reason_name(REASON_CREATE_ERROR));
    if (!str_eq(u->c->live.create.message, result->message) || !str_eq(u->c->live.create.reason, reason))
        CONTAINER_EVENT(u, REASON_FAILED, or_unknown(result->message));
    backoff_fail(&u->c->live.create, BACKOFF_CREATE, u->policy, u->now, reason, or_unknown(result->message));
    /* Before the next attempt, an image may be removed or its tag may move. */
    u->c->live.image = IMAGE_UNKNOWN;
    u->c->live.images_present = 0;
}

static void end_container_start(const struct action_update *u, const struct pod_result *result)
{
    bool ran = str_eq(result->reason,
                      reason_name(REASON_POST_START_ERROR)); /* The container ran until its postStart hook failed. */
    if (result->code == 0) {
        if (!result->reported)
            CONTAINER_EVENT(u, REASON_STARTED);
        retry_clear(&u->c->live.create);
        return;
    }
    /* A container whose postStart hook has failed was stopped, with its preStop hook if it had a grace period. */
    u->c->live.pre_stop_has_run = result->reported && spec_grace_ms(u->pod) > 0;
    if (ran)
        u->c->stop = RUN_STOP_HOOK;
    else
        CONTAINER_EVENT(u, REASON_FAILED, or_unknown(result->message));
    backoff_fail(&u->c->live.create, BACKOFF_STEP, u->policy, u->now,
                 reason_name(ran ? REASON_POST_START_ERROR : REASON_RUN_ERROR), or_unknown(result->message));
}

static void end_container_stop(const struct action_update *u, const struct pod_result *result)
{
    if (result->code == 0) {
        retry_clear(&u->c->live.stop);
        return;
    }
    if (u->c->live.in_flight_stop_ms > 0)
        u->c->live.pre_stop_has_run = true;
    POD_EVENT(u, REASON_FAILED_KILL, or_unknown(result->message));
    backoff_fail(&u->c->live.stop, BACKOFF_STEP, u->policy, u->now, result->reason, result->message);
}

/* A creation that was under way when the last sandbox was lost has failed for a reason that no longer holds. */
static void clear_creation_errors(struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        struct retry *create = &r->containers[i].live.create;

        if (str_eq(create->reason, reason_name(REASON_CREATE_ERROR)))
            retry_clear(create);
    }
}

static void end_sandbox(const struct action_update *u, const struct pod_result *result)
{
    bool is_set_up = result->act == ACT_SANDBOX_CREATE;
    struct retry *retry = is_set_up ? &u->r->live.sandbox : &u->r->live.sandbox_teardown;
    if (result->code == 0) {
        retry_clear(retry);
        if (is_set_up)
            clear_creation_errors(u->r);
        return;
    }
    if (is_set_up)
        POD_EVENT(u, REASON_SANDBOX_FAILED, or_unknown(result->message));
    else
        POD_EVENT(u, REASON_FAILED_KILL, or_unknown(result->message));
    backoff_fail(retry, is_set_up ? BACKOFF_CREATE : BACKOFF_STEP, u->policy, u->now, result->reason, result->message);
}

static void report_volume_error(const struct action_update *u, const char *reason, const char *message)
{
    enum pod_reason reason_id = REASON_MOUNT_FAILED;

    if (str_eq(reason, reason_name(REASON_MAP_FAILED)))
        reason_id = REASON_MAP_FAILED;
    else if (str_eq(reason, reason_name(REASON_ATTACH_LIMIT)))
        reason_id = REASON_ATTACH_LIMIT;
    POD_EVENT(u, reason_id, or_unknown(message));
    if (reason_id == REASON_ATTACH_LIMIT)
        record_eviction(u->r, reason, message, 0, u->now);
}

/* Each volume that has failed gets an event. Volumes that have failed together have the same message. */
static void report_volume_errors(const struct action_update *u, const struct pod_result *result)
{
    const char *last = result->message;

    report_volume_error(u, result->reason, result->message);
    for (size_t i = 0; i < result->volumes_len; i++) {
        const struct err *err = &result->volumes[i].err;

        if (!err->code || err->code == -EINPROGRESS)
            continue;
        if (str_eq(err->msg, result->message) || str_eq(err->msg, last))
            continue;
        report_volume_error(u, err->reason, err->msg);
        last = err->msg;
    }
}

static void end_volumes(const struct action_update *u, const struct pod_result *result)
{
    struct pod_live *live = &u->r->live;
    bool is_set_up = result->act != ACT_VOLUMES_TEARDOWN;
    struct retry *retry = is_set_up ? &live->volumes : &live->volumes_teardown;
    /* The mount that the prepare has left in progress may have ended while other volumes were set up. */
    const bool may_have_result = result->code == -EINPROGRESS && live->volumes_stale;

    if (!is_set_up) {
        live->volumes_stale = false;
        live->contents_stale = false;
    } else if (result->code != 0) {
        live->volumes_stale = true;
        live->contents_stale = true;
    }
    record_volume_readiness(u->r, u->pod, result);
    if (result->code == 0) {
        u->r->may_have_volumes = is_set_up;
        retry_clear(retry);
        return;
    }
    if (is_set_up && result->code != -ECANCELED && result->code != -EINPROGRESS)
        report_volume_errors(u, result);
    backoff_fail(retry, BACKOFF_STEP, u->policy, u->now, result->reason, result->message);
    if (may_have_result)
        retry->not_before_boot_ns = 0;
}

static void end_directory_remove(const struct action_update *u, const struct pod_result *result)
{
    if (result->code == 0) {
        u->r->may_have_directory = false;
        u->r->users = (struct rt_ids){ .len = 0 };
        retry_clear(&u->r->live.directory_removal);
        return;
    }
    backoff_fail(&u->r->live.directory_removal, BACKOFF_STEP, u->policy, u->now, result->reason, result->message);
}

static void end_api_delete(const struct action_update *u, const struct pod_result *result)
{
    if (result->code == 0)
        u->r->live.api_deleted = true;
    else
        backoff_fail(&u->r->live.api, BACKOFF_STEP, u->policy, u->now, result->reason, result->message);
}

static void end_container_remove(const struct action_update *u, const struct pod_result *result)
{
    if (result->code < 0)
        backoff_fail(&u->c->live.stop, BACKOFF_STEP, u->policy, u->now, result->reason, result->message);
}

static void end_container_action(const struct action_update *u, const struct pod_result *result)
{
    const bool was_cancelled = result->code == -ECANCELED;

    if (u->c->live.in_flight == result->act)
        u->c->live.in_flight = ACT_NONE;

    /* A cancelled check, pull or creation is no failure. */
    switch (result->act) {
    case ACT_IMAGE_CHECK:
        if (!was_cancelled)
            end_image_check(u, result);
        break;
    case ACT_IMAGE_PULL:
        if (!was_cancelled)
            end_image_pull(u, result);
        break;
    case ACT_CONTAINER_CREATE:
        if (!was_cancelled)
            end_container_create(u, result);
        break;
    case ACT_CONTAINER_START:
        end_container_start(u, result);
        break;
    case ACT_CONTAINER_STOP:
        end_container_stop(u, result);
        break;
    case ACT_CONTAINER_REMOVE:
        end_container_remove(u, result);
        break;
    default:
        break;
    }
}

static void end_pod_action(const struct action_update *u, const struct pod_result *result)
{
    enum pod_act *lane = &u->r->live.in_flight[act_lane(result->act)];

    if (*lane == result->act)
        *lane = ACT_NONE;

    switch (result->act) {
    case ACT_SANDBOX_CREATE:
    case ACT_SANDBOX_STOP:
    case ACT_SANDBOX_REMOVE:
        end_sandbox(u, result);
        break;
    case ACT_VOLUMES_PREPARE_EARLY:
    case ACT_VOLUMES_PREPARE:
    case ACT_VOLUMES_TEARDOWN:
        end_volumes(u, result);
        break;
    case ACT_DIRECTORY_REMOVE:
        end_directory_remove(u, result);
        break;
    case ACT_API_DELETE:
        end_api_delete(u, result);
        break;
    case ACT_RESIZE:
        resize_record_result(u->r, u->pod, result, u->policy, u->now, u->events);
        break;
    default:
        break;
    }
}

void record_action_result(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result,
                          const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    const struct action_update u = action_update_of(r, pod, result->container, policy, now, events);

    if (act_lane(result->act) == LANE_PREFETCH)
        prefetch_record_result(r, result, now);
    else if (!result->container)
        end_pod_action(&u, result);
    else if (u.c) /* Otherwise the container has left the record meanwhile. */
        end_container_action(&u, result);
}
