/* SPDX-License-Identifier: Apache-2.0 */
/* prefetch.c - plans and records the prefetches of decide/prefetch.h. */
#include "decide/prefetch.h"

#include <errno.h>

#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"
#include "planner.h"

enum {
    /* Most volumes are ready within this time. Their pods need no prefetch, which would double the requests that the
     * policy Always sends to the registry. */
    PREFETCH_DELAY_MS = 50,
    PREFETCHES_AT_ONCE_MAX = 4,
    PREFETCHES_MAX = 64, /* Each one costs passes over the whole pod. */
};

/* ---- The record ---- */

struct prefetch *prefetch_find(const struct pod_record *r, const char *image)
{
    return map_get(&r->live.prefetches, str_or(image, ""));
}

static size_t count_prefetches_in_flight(const struct pod_record *r)
{
    const struct prefetch *prefetch;
    size_t count = 0;

    map_each(prefetch, &r->live.prefetches)
        if (prefetch->state == PREFETCH_CHECKING || prefetch->state == PREFETCH_PULLING)
            count++;
    return count;
}

bool prefetch_any_in_flight(const struct pod_record *r)
{
    return count_prefetches_in_flight(r) > 0;
}

static bool container_has_had_run(const struct container_record *rec)
{
    return rec->current->state != RT_CONTAINER_NONE || rec->previous->state != RT_CONTAINER_NONE;
}

bool prefetch_is_needed(const struct k8s_pod *pod, const struct pod_record *r, const char *image)
{
    for (size_t i = 0; i < containers_len(pod); i++) {
        const struct k8s_container *spec = containers_at(pod, i).spec;
        const struct container_record *rec = container_record_at(r, i, spec->name);

        if (!str_eq(spec->image, image))
            continue;
        if (!rec || (!container_has_had_run(rec) && rec->live.images_present == 0))
            return true;
    }
    return false;
}

int64_t prefetch_take_duration_ns(struct pod_record *r, const char *image, const struct now *now)
{
    struct prefetch *prefetch = prefetch_find(r, image);

    if (prefetch && prefetch->state == PREFETCH_PULLING)
        return now->boot_ns - prefetch->pull_began_boot_ns;
    if (!prefetch || prefetch->state != PREFETCH_PULLED)
        return 0;
    prefetch->state = PREFETCH_OVER;
    return prefetch->pull_duration_ns;
}

void prefetch_record_start(struct pod_record *r, const struct pod_action *action, const struct now *now)
{
    struct prefetch *prefetch = prefetch_find(r, action->image.image);

    if (!prefetch) {
        prefetch = NEW(struct prefetch);
        (void)map_put(&r->live.prefetches, action->image.image, prefetch);
    }
    prefetch->state = action->act == ACT_PREFETCH_CHECK ? PREFETCH_CHECKING : PREFETCH_PULLING;
    prefetch->pull_began_boot_ns = now->boot_ns;
}

void prefetch_record_result(struct pod_record *r, const struct pod_result *result, const struct now *now)
{
    struct prefetch *prefetch = prefetch_find(r, result->image);

    if (!prefetch)
        return;
    if (result->code == -ECANCELED) {
        free(map_remove(&r->live.prefetches, result->image));
        return;
    }
    if (result->code < 0) {
        prefetch->state = PREFETCH_OVER;
        return;
    }
    if (result->act == ACT_PREFETCH_CHECK) {
        prefetch->state = result->image_id ? PREFETCH_OVER : PREFETCH_ABSENT;
        return;
    }

    prefetch->state = PREFETCH_PULLED;
    prefetch->pull_duration_ns = now->boot_ns - prefetch->pull_began_boot_ns;
    prefetch->image_bytes = result->image_bytes;
}

/* ---- The plan ---- */

struct prefetch_planner {
    struct planner *p;
    struct map visited; /* the set of the images that earlier containers name */
    size_t in_flight;   /* including those that are planned */
};

/* A pod may hold half of the node's pulls, rounded up. One of those is left for the container whose turn it is. */
static size_t prefetches_at_once(const struct pod_policy *policy)
{
    const int64_t node_pulls = (int64_t)policy->parallel_pulls_max;
    const int64_t spare_pulls = node_pulls - node_pulls / 2 - 1;

    if (node_pulls == 0)
        return PREFETCHES_AT_ONCE_MAX;
    return (size_t)min_i64(max_i64(spare_pulls, 1), PREFETCHES_AT_ONCE_MAX);
}

static bool container_awaits_first_turn(const struct planner *p, const struct container_record *rec)
{
    if (container_has_had_run(rec))
        return false;
    if (rec->live.image_name)
        return false; /* It has begun to check its images. */
    return !planner_container(p, rec)->has_action;
}

static void plan_one_prefetch(struct prefetch_planner *pp, const struct image_want *want)
{
    struct planner *p = pp->p;
    const struct prefetch *prefetch = prefetch_find(p->r, want->image);
    const int64_t due_boot_ns = p->r->live.started.boot_ns + PREFETCH_DELAY_MS * NS_PER_MS;

    if (str_eq(want->pull_policy, "Never"))
        return;
    if (prefetch && prefetch->state != PREFETCH_ABSENT)
        return;
    if (!prefetch && map_len(&p->r->live.prefetches) >= PREFETCHES_MAX)
        return; /* Each change of a container's image adds an entry. */
    if (p->now->boot_ns < due_boot_ns) {
        planner_wake_at(p, due_boot_ns);
        return;
    }
    if (pp->in_flight >= prefetches_at_once(p->policy))
        return;

    pp->in_flight++;
    planner_add(p, (struct pod_action){ .act = prefetch ? ACT_PREFETCH_PULL : ACT_PREFETCH_CHECK, .image = *want });
}

/* An image that an earlier container names is left to that container, and to its prefetch. */
static void plan_container_prefetches(struct prefetch_planner *pp, const struct k8s_container *spec, bool is_waiting)
{
    size_t volumes_len;
    AUTO(free) const struct k8s_volume **volumes = container_image_volumes(pp->p->pod, spec, &volumes_len);

    for (size_t i = 0; i <= volumes_len && map_len(&pp->visited) < PREFETCHES_MAX; i++) {
        const struct image_want want = i == 0 ? image_of_container(spec) : image_of_volume(volumes[i - 1]);

        if (str_empty(want.image) || map_get(&pp->visited, want.image))
            continue;
        (void)map_put(&pp->visited, want.image, pp);
        if (is_waiting)
            plan_one_prefetch(pp, &want);
    }
}

/* Returns the position after the last container that waits for its first turn, or 0. */
static size_t end_of_waiting_containers(const struct planner *p)
{
    size_t end = 0;

    for (size_t i = 0; i < containers_len(p->pod) && i < PREFETCHES_MAX; i++) {
        const struct container_ref c = containers_at(p->pod, i);
        const struct container_record *rec = container_record_at(p->r, i, c.spec->name);

        if (!rec || c.kind == CONTAINER_EPHEMERAL)
            break;
        if (container_awaits_first_turn(p, rec))
            end = i + 1;
    }
    return end;
}

void plan_prefetches(struct planner *p)
{
    if (p->observed->dependencies.refs < REFS_OBJECTS || p->observed->dependencies.awaits_pull_secret)
        return; /* The pull secrets are not known yet. */
    if (p->policy->disk_is_short)
        return;

    const size_t end = end_of_waiting_containers(p);
    if (end == 0)
        return;

    struct prefetch_planner pp = { .p = p, .in_flight = count_prefetches_in_flight(p->r) };
    for (size_t i = 0; i < end; i++) {
        const struct container_ref c = containers_at(p->pod, i);
        const struct container_record *rec = container_record_at(p->r, i, c.spec->name);

        plan_container_prefetches(&pp, c.spec, container_awaits_first_turn(p, rec));
    }
    map_done(&pp.visited);
}
