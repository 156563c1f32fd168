/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/quarantine.h"

#include "base/arena.h"
#include "base/str.h"
#include "decide_private.h"

enum { CRASHES_PER_LEVEL = 2 };

/* One crash may be a coincidence, but a block is recorded only after many seconds of evidence. */
enum quarantine quarantine_of(struct crash_counts counts)
{
    const size_t level = counts.faults / CRASHES_PER_LEVEL + counts.blocks;

    return level < QUARANTINE_PERMANENT ? (enum quarantine)level : QUARANTINE_PERMANENT;
}

enum pod_reason quarantine_cause(struct crash_counts counts)
{
    return counts.blocks > 0 ? REASON_BLOCKS_LOOP : REASON_QUARANTINED;
}

/* Nothing probes or restarts the containers any more, so no traffic may be sent to them. */
static bool mark_not_ready(struct k8s_pod_status *s, const struct now *now, struct arena *arena)
{
    struct k8s_pod_condition *items = arena_copy(arena, s->conditions.items, s->conditions.len * sizeof(*items));

    s->conditions.items = items;
    if (!items)
        return s->conditions.len == 0;
    for (size_t i = 0; i < s->conditions.len; i++) {
        struct k8s_pod_condition *c = &items[i];

        if (!str_eq(c->type, "Ready") && !str_eq(c->type, "ContainersReady"))
            continue;
        if (!str_eq(c->status, "False"))
            c->last_transition_time = k8s_time_at(now->wall_ns);
        c->status = "False";
        c->reason = s->reason;
        c->message = NULL;
    }
    return true;
}

/* Returns a copy in which each container has terminated. The exit codes of an orphan are not recorded. */
static struct k8s_container_status *mark_terminated(const struct k8s_container_status *statuses, size_t len,
                                                    struct arena *arena)
{
    struct k8s_container_status *items = arena_copy(arena, statuses, len * sizeof(*items));
    struct k8s_container_state_terminated *unknown = ARENA_NEW(arena, struct k8s_container_state_terminated);

    if (!items || !unknown)
        return NULL;
    unknown->exit_code = EXIT_CODE_KILLED;
    unknown->reason = reason_name(REASON_STATUS_UNKNOWN);
    unknown->message = reason_info(REASON_STATUS_UNKNOWN)->format;
    for (size_t i = 0; i < len; i++) {
        if (items[i].state.terminated)
            continue;
        items[i].state = (struct k8s_container_state){ .terminated = unknown };
        items[i].ready = items[i].started.value = false;
    }
    return items;
}

#define MARK_TERMINATED(list, arena) (!(list).len || ((list).items = mark_terminated((list).items, (list).len, arena)))

const struct k8s_pod_status *quarantine_status(const struct k8s_pod *pod, enum pod_reason cause, bool has_stopped,
                                               const struct now *now, struct arena *arena)
{
    struct k8s_pod_status *s = arena_copy(arena, &pod->status, sizeof(*s));

    if (!s || phase_is_terminal(phase_from_name(s->phase)))
        return s;
    s->phase = has_stopped ? "Failed" : str_or(s->phase, "Pending");
    s->reason = reason_name(cause);
    s->message = reason_info(cause)->format;
    if (!mark_not_ready(s, now, arena))
        return NULL;
    if (has_stopped &&
        !(MARK_TERMINATED(s->init_container_statuses, arena) && MARK_TERMINATED(s->container_statuses, arena) &&
          MARK_TERMINATED(s->ephemeral_container_statuses, arena)))
        return NULL;
    return s;
}
