/* SPDX-License-Identifier: Apache-2.0 */
/*
 * enforce.c - brings the cpusets of all containers in line with the assignments.
 *
 * Two rules keep other containers off a pinned container's CPUs from its first instruction. It starts only when no
 * listed container of another pod may run there. And any container starts only with its current cpuset, which covers
 * those that were being created, and so were not listed, when the shared pool shrank.
 */
#include "base/effect.h"
#include "pinning_private.h"

/* A container that cannot be updated must not hold up other pods, so it is not awaited after so many attempts. */
enum {
    AWAITED_ATTEMPTS = 4,
    UPDATE_TIMEOUT_MS = 10 * 1000,
    UPDATE_RETRY_FIRST_MS = 250,
    UPDATE_RETRY_MAX_MS = 60 * 1000
};

struct cpuset_update {
    struct pinning *pinning;
    char *id, *pod_uid;
    struct cpuset cpus; /* of the last request; empty: it did not change them */
    uint64_t revision;  /* of the ledger at the last request */
    bool in_flight, has_succeeded, is_needed;
    bool wakes_pod; /* The container waits for its start. */
    struct pass_retry failure;
};

/* Returns NULL if the current list is the wanted one. */
static const char *list_if_changed(const char *current, const struct cpuset *wanted, struct arena *arena)
{
    struct cpuset set;

    if (cpuset_parse(current, &set) == 0 && cpuset_equal(&set, wanted))
        return NULL;
    AUTO(free) char *text = cpuset_format(wanted);
    return arena_strdup(arena, text);
}

/* Returns 0 if the container's nodes stay as they are. A running container's memory is never confined further, because
 * its pages may not fit. So it is not released either while the pod has yet to request a new assignment. */
static uint64_t wanted_memory_nodes(const struct pinning *p, const char *uid, const struct rt_container *c)
{
    const struct pinned_pod *pod = map_get(&p->pods, uid);
    const struct container_assignment *a = pinning_find(p, uid, c->name);
    const bool is_decided = pod && (pod->assignment || pod->refusal.message);
    struct cpuset current = CPUSET_EMPTY;

    (void)cpuset_parse(c->resources.cpuset_mems, &current);
    if (a && a->memory_nodes) {
        if (c->state != RT_CONTAINER_RUNNING || current.words[0] == a->memory_nodes)
            return a->memory_nodes;
    }
    if (current.words[0] && (p->policy.static_memory ? is_decided : p->checkpoint.static_memory))
        return p->topology.memory_nodes;
    return 0;
}

/* Sets the lists that must change, and returns whether there are any. Only those of an old policy are undone. */
static bool cpuset_changes(const struct pinning *p, const char *uid, const struct rt_container *c, struct arena *arena,
                           struct rt_resources *ret)
{
    const struct container_assignment *a = pinning_find(p, uid, c->name);
    const struct cpuset mems = { .words = { wanted_memory_nodes(p, uid, c) } };
    struct cpuset cpus = ledger_shared_pool(&p->ledger);

    if (a && a->cpus)
        (void)cpuset_parse(a->cpus, &cpus);
    if (p->policy.static_cpus || (p->checkpoint.static_cpus && c->resources.cpuset_cpus))
        ret->cpuset_cpus = list_if_changed(c->resources.cpuset_cpus, &cpus, arena);
    if (mems.words[0])
        ret->cpuset_mems = list_if_changed(c->resources.cpuset_mems, &mems, arena);
    return ret->cpuset_cpus || ret->cpuset_mems;
}

void pinning_fill_cpuset(struct pod_pinning *port, const char *uid, const char *container, struct arena *arena,
                         struct rt_resources *resources)
{
    (void)cpuset_changes(pinning_of(port), uid, &(struct rt_container){ .name = container }, arena, resources);
}

/* ---- updates ---- */

static struct cpuset_update *cpuset_update_add(struct pinning *p, const char *uid, const char *id)
{
    struct cpuset_update *u = map_get(&p->updates, id);

    if (!u) {
        u = NEW(struct cpuset_update);
        *u = (struct cpuset_update){ .pinning = p, .id = xstrdup(id), .pod_uid = xstrdup(uid) };
        (void)map_put(&p->updates, id, u);
    }
    return u;
}

static void cpuset_update_free(struct cpuset_update *u)
{
    pass_retry_clear(&u->failure);
    free(u->id);
    free(u->pod_uid);
    free(u);
}

static bool cpuset_update_is_stuck(const struct cpuset_update *u)
{
    return u->failure.count >= AWAITED_ATTEMPTS;
}

/* The first failures are not logged, because the container may just have exited. */
static void cpuset_update_fail(struct cpuset_update *u, const char *message)
{
    (void)pass_retry_later(&u->pinning->pass, &u->failure, xstrdup(message), UPDATE_RETRY_FIRST_MS,
                           UPDATE_RETRY_MAX_MS);
    if (u->failure.count == AWAITED_ATTEMPTS)
        log_warn(LOG_MODULE, "cannot update a container's cpuset", "uid=%s container=%s error=" LOG_Q, u->pod_uid,
                 u->id, LOG_QUOTE(message));
}

static void cpuset_update_on_done(void *user, const struct err *err, const void *result)
{
    struct cpuset_update *u = user;

    (void)result;
    u->in_flight = false;
    u->has_succeeded = !err;
    if (err)
        cpuset_update_fail(u, err->msg);
    pass_schedule(&u->pinning->pass);
}

static void cpuset_update_send(struct cpuset_update *u, const struct rt_resources *changes)
{
    struct pinning *p = u->pinning;
    struct rt_containers *containers = p->opts.containers;
    const struct rt_call call = { .deadline_ms = UPDATE_TIMEOUT_MS, .done = cpuset_update_on_done, .user = u };
    const bool had_succeeded = u->has_succeeded;

    u->has_succeeded = false;
    if (had_succeeded && u->revision == p->revision)
        cpuset_update_fail(u, "the runtime reports another cpuset than it has accepted");
    if (u->in_flight || pass_is_before(&p->pass, u->failure.retry_boot_ms))
        return;
    if (!containers->ops->update_resources) {
        cpuset_update_fail(u, "the runtime cannot update resources");
        return;
    }
    (void)cpuset_parse(changes->cpuset_cpus, &u->cpus);
    u->revision = p->revision;
    u->in_flight = true;
    effect("cpuset update");
    (void)containers->ops->update_resources(containers, u->id, changes, &call);
}

/* ---- the pass ---- */

/* The container may run on its listed CPUs, and on those of an update that is in flight or has failed. */
static void block_pods_behind(struct pinning *p, const struct rt_container *c, const struct cpuset_update *u,
                              struct map *blocked)
{
    struct cpuset used = p->topology.cpus;
    struct pinned_pod *pod;
    const char *uid;

    if (c->resources.cpuset_cpus)
        (void)cpuset_parse(c->resources.cpuset_cpus, &used);
    used = cpuset_union(&used, &u->cpus);
    map_each_entry(uid, pod, &p->pods) {
        const struct cpuset exclusive = assignment_cpus(pod->is_ready ? NULL : pod->assignment);

        if (!cpuset_count_common(&used, &exclusive))
            continue;
        if (!cpuset_update_is_stuck(u))
            (void)map_put(blocked, uid, pod);
        else if (!pod->intruder)
            pod->intruder =
                xasprintf("container %s cannot be moved off the exclusive CPUs: %s", u->id, u->failure.message);
    }
}

static void enforce_container(struct pinning *p, const char *uid, const struct rt_container *c, struct arena *arena,
                              struct map *blocked)
{
    struct cpuset_update *u = map_get(&p->updates, c->id);
    struct rt_container seen = *c;
    struct rt_resources changes = { .cpuset_cpus = NULL };

    if (c->state != RT_CONTAINER_CREATED && c->state != RT_CONTAINER_RUNNING)
        return;
    if (u && !u->has_succeeded && cpuset_count(&u->cpus))
        seen.resources.cpuset_cpus = ""; /* The last request may or may not have taken effect. */
    if (!cpuset_changes(p, uid, &seen, arena, &changes))
        return;
    u = cpuset_update_add(p, uid, c->id);
    u->is_needed = true;
    cpuset_update_send(u, &changes);
    block_pods_behind(p, c, u, blocked);
}

static void enforce_pod(struct pinning *p, const char *uid, struct arena *arena, struct map *blocked)
{
    const struct rt_container_list list = p->opts.containers->ops->list(p->opts.containers, uid);
    AUTO(free) const struct rt_container **all = xcalloc(list.len + 1, sizeof(const struct rt_container *));

    for (size_t i = 0; i < list.len; i++) /* A call to the runtime may invalidate its list. */
        all[i] = rt_container_ref(list.items[i]);
    for (size_t i = 0; i < list.len; i++) {
        enforce_container(p, uid, all[i], arena, blocked);
        rt_container_unref(all[i]);
    }
}

void pinning_enforce(struct pinning *p)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(map_done) struct map blocked = MAP_INIT;
    struct cpuset_update *u;
    struct pinned_pod *pod;
    const char *key;

    for (size_t i = 0; (key = p->opts.containers->ops->next_pod(p->opts.containers, &i));)
        enforce_pod(p, key, arena, &blocked);
    map_each_entry(key, u, &p->updates) {
        const bool is_over = !u->is_needed && !u->in_flight;

        u->is_needed = false;
        if ((is_over || cpuset_update_is_stuck(u)) && u->wakes_pod) {
            u->wakes_pod = false;
            p->listener.wake(p->listener.user, u->pod_uid);
        }
        if (is_over)
            cpuset_update_free(map_remove(&p->updates, key));
    }
    if (map_len(&p->updates) == 0) { /* Every container is on its own CPUs. */
        map_each_entry(key, pod, &p->pods)
            free(TAKE_PTR(pod->intruder));
    }
    /* A full disk stops no pod: without the checkpoint, the next agent reassigns the pod's resources. */
    map_each_entry(key, pod, &p->pods) {
        if (!pod->assignment || pod->is_ready || map_get(&blocked, key))
            continue;
        if (pod->revision <= p->checkpoint.written || p->checkpoint.failure.message) {
            pod->is_ready = true;
            p->listener.wake(p->listener.user, key);
        }
    }
}

bool pinning_may_start(struct pod_pinning *port, const char *uid, const struct rt_container *c,
                       const char **ret_warning)
{
    struct pinning *p = pinning_of(port);
    const struct pinned_pod *pod = map_get(&p->pods, uid);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct rt_resources changes = { .cpuset_cpus = NULL };

    if (pod && pod->intruder)
        *ret_warning = pod->intruder;
    if (cpuset_changes(p, uid, c, arena, &changes) || map_get(&p->updates, c->id)) {
        struct cpuset_update *u = cpuset_update_add(p, uid, c->id);

        if (!cpuset_update_is_stuck(u)) {
            u->wakes_pod = true;
            pass_schedule(&p->pass);
            return false;
        }
        *ret_warning = u->failure.message;
    }
    return !pod || !pod->assignment || pod->is_ready;
}

bool pinning_awaits_updates(const struct pinning *p)
{
    const struct cpuset_update *u;

    map_each(u, &p->updates)
        if (!cpuset_update_is_stuck(u))
            return true;
    return false;
}

void pinning_updates_done(struct pinning *p)
{
    map_destroy(&p->updates, cpuset_update_free);
}
