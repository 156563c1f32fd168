/* SPDX-License-Identifier: Apache-2.0 */
/* plan.c - the next operation on a CSI volume, and the state after its outcome. Pure. */
#include "plan.h"

#include "base/backoff.h"
#include "base/str.h"

enum { SET_UP_TIMEOUT_MS = 123 * 1000, REFRESH_MS = 60 * 1000, FIRST_REFRESH_MS = 1000 };
enum { FIRST_RETRY_MS = 500, MAX_RETRY_MS = 122 * 1000 };

struct csi_planner {
    const struct csi_volume_state *v;
    const struct csi_facts *facts;
    struct csi_action action;
};

/* This and all plan_*() functions return true if they have chosen the action. */
static bool choose_op(struct csi_planner *p, enum csi_op op, struct csi_path *path, struct csi_path *target)
{
    p->action = (struct csi_action){ op, path, target, p->action.wake_ms };
    return true;
}

/* If the time has not come, this also makes sure that the plan is computed again then. */
static bool has_time_come(struct csi_planner *p, int64_t at_ms)
{
    if (at_ms > p->facts->now_ms && at_ms < p->action.wake_ms)
        p->action.wake_ms = at_ms;
    return at_ms <= p->facts->now_ms;
}

static bool is_unwanted(const struct csi_path *t)
{
    return t->goal == CSI_TEAR_DOWN || (t->goal == CSI_KEEP && t->state == CSI_RECORDED);
}

/* Returns a target at which the volume may be published. */
static const struct csi_path *find_holder(const struct csi_volume_state *v, const struct csi_path *except)
{
    struct csi_path *t;

    list_each(t, &v->targets, struct csi_path, node) {
        if (t != except && t->state != CSI_ABSENT)
            return t;
    }
    return NULL;
}

static bool is_about_to_leave(const struct csi_path *holder)
{
    return holder && is_unwanted(holder) && holder->failures == 0;
}

static bool plan_release(struct csi_planner *p, struct csi_path *path, enum csi_op op)
{
    if (path->state == CSI_ABSENT)
        return false;
    if (!has_time_come(p, path->retry_ms))
        return false;
    if (path->state == CSI_RECORDED)
        op = CSI_REMOVE_RECORD;
    else if (p->facts->lacks_driver)
        op = CSI_UNMOUNT;
    else if (op == CSI_UNSTAGE && !p->v->has_capabilities)
        op = CSI_GET_CAPABILITIES;
    return choose_op(p, op, path, NULL);
}

static bool plan_stage(struct csi_planner *p, struct csi_path *staging, struct csi_path *t)
{
    const struct csi_path *holder = find_holder(p->v, NULL);

    /* A driver would accept the mount of the old device as staged, so that is unstaged first if no pod has it. */
    if (staging->state == CSI_STALE && !holder && p->facts->may_unstage) {
        if (plan_release(p, staging, CSI_UNSTAGE))
            return true;
    }
    if (staging->state == CSI_STALE && is_about_to_leave(holder))
        return false;
    return choose_op(p, CSI_STAGE, staging, t);
}

/* A target that may be published already keeps its label, even if the driver or the agent has changed since. */
static bool needs_other_label(const struct csi_planner *p, const struct csi_path *t)
{
    return t->state < CSI_UNCERTAIN && !str_eq(p->facts->takes_label ? t->label : NULL, p->v->label);
}

static bool plan_label(struct csi_planner *p, struct csi_path *staging, struct csi_path *t)
{
    const struct csi_path *holder = find_holder(p->v, t);

    if (is_about_to_leave(holder))
        return false;
    if (holder)
        return choose_op(p, CSI_FAIL_LABEL, t, t);
    if (staging && staging->state != CSI_ABSENT) {
        if (!p->facts->may_unstage)
            return false;
        return plan_release(p, staging, CSI_UNSTAGE);
    }
    return choose_op(p, CSI_SET_LABEL, t, t);
}

static bool plan_publish(struct csi_planner *p, struct csi_path *t)
{
    const struct csi_facts *f = p->facts;
    const struct csi_path *rival = t->is_exclusive ? find_holder(p->v, t) : NULL;
    struct csi_path *staging = list_first(&p->v->stagings, struct csi_path, node);

    if (!f->knows_drivers || (f->needs_attach && !f->is_attached))
        return false;
    if (!f->is_registered) {
        if (t->state == CSI_UNCERTAIN) {
            if (!has_time_come(p, f->registration_ms))
                return false;
        }
        return choose_op(p, CSI_FAIL_UNREGISTERED, t, t);
    }
    if (is_about_to_leave(rival))
        return false;
    if (rival)
        return choose_op(p, CSI_FAIL_IN_USE, t, t);
    if (needs_other_label(p, t))
        return plan_label(p, staging, t);
    if (f->needs_attach && !p->v->has_attachment)
        return choose_op(p, CSI_GET_ATTACHMENT, t, t);
    if (!p->v->has_capabilities)
        return choose_op(p, CSI_GET_CAPABILITIES, t, t);
    if (staging && staging->state != CSI_MOUNTED)
        return plan_stage(p, staging, t);
    return choose_op(p, CSI_PUBLISH, t, t);
}

static bool can_expand(const struct csi_volume_state *v, const struct csi_path *t)
{
    return t->is_expandable && csi_supports(v, CSI_EXPAND_VOLUME);
}

static bool plan_request(struct csi_planner *p, struct csi_path *t)
{
    if (is_unwanted(t))
        return plan_release(p, t, CSI_UNPUBLISH);
    if (t->goal != CSI_SET_UP)
        return false;
    if (t->state == CSI_MOUNTED)
        return choose_op(p, CSI_EXPAND, t, t);
    if (plan_publish(p, t))
        return true;
    if (!has_time_come(p, t->deadline_ms))
        return false;
    return choose_op(p, CSI_FAIL_TIMEOUT, t, t);
}

static bool is_refreshed(const struct csi_planner *p, const struct csi_path *t)
{
    return t->goal == CSI_KEEP && t->state == CSI_MOUNTED && p->facts->is_registered;
}

static bool plan_republish(struct csi_planner *p, struct csi_path *t)
{
    if (!p->facts->needs_republish)
        return false;
    if (!has_time_come(p, t->republish_ms))
        return false;
    return plan_publish(p, t);
}

static bool plan_refresh(struct csi_planner *p, struct csi_path *t)
{
    if (t->goal != CSI_KEEP || t->state != CSI_MOUNTED)
        return false;
    if (plan_republish(p, t)) /* Without its driver it fails, so that the pod gets an event. */
        return true;
    if (!is_refreshed(p, t) || !can_expand(p->v, t))
        return false;
    if (!has_time_come(p, t->expand_ms))
        return false;
    return choose_op(p, CSI_EXPAND, t, t);
}

static bool plan_volume_stats(struct csi_planner *p, struct csi_path *t)
{
    if (!is_refreshed(p, t) || !csi_supports(p->v, CSI_GET_VOLUME_STATS))
        return false;
    if (!has_time_come(p, t->stats_ms))
        return false;
    return choose_op(p, CSI_GET_STATS, t, t);
}

struct csi_action csi_plan(const struct csi_volume_state *v, const struct csi_facts *facts)
{
    struct csi_planner p = { .v = v, .facts = facts, .action.wake_ms = CSI_NEVER };
    const bool is_unused = list_empty(&v->targets) && facts->may_unstage;
    struct csi_path *path;

    list_each(path, &v->targets, struct csi_path, node) {
        if (plan_request(&p, path))
            return p.action;
    }
    list_each(path, &v->stagings, struct csi_path, node) {
        if (!is_unused && path->state != CSI_RECORDED)
            continue;
        if (plan_release(&p, path, CSI_UNSTAGE))
            return p.action;
    }
    list_each(path, &v->targets, struct csi_path, node) {
        if (plan_refresh(&p, path))
            return p.action;
    }
    /* Statistics come last, so that any other operation replaces a call that hangs on the file system. */
    list_each(path, &v->targets, struct csi_path, node) {
        if (plan_volume_stats(&p, path))
            return p.action;
    }
    return p.action;
}

/* ---- outcomes ---- */

bool csi_is_uncertain(enum grpc_code code)
{
    return code == GRPC_CANCELLED || code == GRPC_DEADLINE_EXCEEDED || code == GRPC_UNAVAILABLE ||
           code == GRPC_RESOURCE_EXHAUSTED || code == GRPC_ABORTED;
}

static void apply_target_outcome(struct csi_volume_state *v, const struct csi_action *a, const struct csi_outcome *o)
{
    struct csi_path *t = a->target, *staging = list_first(&v->stagings, struct csi_path, node);
    const int64_t refresh_ms = o->now_ms + REFRESH_MS + (int64_t)(o->chance % (REFRESH_MS / 2));
    const int64_t soon_ms = t->goal == CSI_SET_UP ? o->now_ms + FIRST_REFRESH_MS : refresh_ms;
    enum csi_state proven = CSI_MOUNTED;
    bool ends_set_up = false;

    if (o->has_failed)
        proven = csi_is_uncertain(o->code) ? CSI_UNCERTAIN : CSI_RECORDED;
    /* A final error proves that this call has had no effect. It proves nothing about earlier calls. */
    if ((a->op == CSI_STAGE || a->op == CSI_PUBLISH) && a->path->state < proven) {
        a->path->state = proven;
        a->path->retry_ms = a->path->failures = 0;
    }
    /* This is the error for a volume that is not staged, so the next attempt starts with NodeStageVolume. */
    if (a->op == CSI_PUBLISH && o->code == GRPC_FAILED_PRECONDITION && staging && staging->state == CSI_MOUNTED)
        staging->state = CSI_UNCERTAIN;
    if (a->op == CSI_GET_STATS) {
        t->stats_ms = refresh_ms;
    } else if (a->op == CSI_EXPAND) { /* FAILED_PRECONDITION means that a volume cannot grow while it is in use. */
        t->expand_ms = o->code == GRPC_FAILED_PRECONDITION ? CSI_NEVER : soon_ms;
        ends_set_up = t->state == CSI_MOUNTED;
    } else if (a->op == CSI_PUBLISH || o->has_failed) {
        t->republish_ms = refresh_ms;
        if (t->goal == CSI_SET_UP)
            t->stats_ms = soon_ms;
        ends_set_up = o->has_failed || !can_expand(v, t);
    }
    if (ends_set_up && t->goal == CSI_SET_UP)
        t->goal = CSI_KEEP;
}

void csi_apply_outcome(struct csi_volume_state *v, const struct csi_action *a, const struct csi_outcome *outcome)
{
    struct csi_path *t = a->op == CSI_UNPUBLISH ? a->path : a->target;

    if (outcome->has_failed)
        v->has_capabilities = false;
    if (outcome->has_failed || a->op == CSI_PUBLISH)
        v->has_attachment = false;
    if (a->target)
        apply_target_outcome(v, a, outcome);
    else if (a->op != CSI_GET_CAPABILITIES)
        a->path->state = outcome->has_failed ? CSI_UNCERTAIN : CSI_ABSENT;
    if (!a->target && outcome->has_failed)
        a->path->retry_ms = outcome->now_ms + backoff_delay_ms(FIRST_RETRY_MS, MAX_RETRY_MS, a->path->failures++);
    if (t && t->goal != CSI_SET_UP) { /* The target has had its turn. */
        list_remove(&t->node);
        list_push_back(&v->targets, &t->node);
    }
}

void csi_apply_capabilities(struct csi_volume_state *v, uint32_t capabilities)
{
    struct csi_path *staging = list_first(&v->stagings, struct csi_path, node);

    /* An upgraded driver that has begun to stage would publish the empty staging directory. */
    if ((capabilities & ~v->capabilities & 1U << CSI_STAGE_UNSTAGE_VOLUME) && staging && staging->state == CSI_MOUNTED)
        staging->state = CSI_UNCERTAIN;
    v->capabilities = capabilities;
    v->has_capabilities = true;
}

void csi_apply_attachment(struct csi_volume_state *v, uint64_t id)
{
    struct csi_path *staging = list_first(&v->stagings, struct csi_path, node);

    if (id != v->attachment_id && staging && staging->state == CSI_MOUNTED)
        staging->state = CSI_STALE;
    v->attachment_id = id;
    v->has_attachment = id != 0;
}

void csi_apply_goal(struct csi_volume_state *v, struct csi_path *target, enum csi_goal goal, int64_t now_ms)
{
    if (target->goal == CSI_TEAR_DOWN && target->state == CSI_MOUNTED) /* NodeUnpublishVolume may be in flight. */
        target->state = CSI_UNCERTAIN;
    if (goal == CSI_SET_UP && target->state != CSI_MOUNTED)
        v->has_attachment = false;
    if (goal != CSI_SET_UP || target->state != CSI_MOUNTED)
        target->goal = goal;
    target->deadline_ms = now_ms + SET_UP_TIMEOUT_MS;
    target->retry_ms = 0;
}
