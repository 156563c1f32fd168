/* SPDX-License-Identifier: Apache-2.0 */
/* pinning.c - the managers' lifetime, and the pass that follows the pods and the machine. */
#include <errno.h>
#include <string.h>

#include "base/presence.h"
#include "cpus.h"
#include "hints.h"
#include "pinning_private.h"

struct pinned_pod *pinned_pod_add(struct pinning *p, const char *uid)
{
    struct pinned_pod *pod = map_get(&p->pods, uid);

    if (!pod) {
        pod = NEW(struct pinned_pod);
        (void)map_put(&p->pods, uid, pod);
    }
    return pod;
}

static void pinned_pod_free(struct pinned_pod *pod)
{
    arena_unref(pod->arena);
    free(pod->intruder);
    free(pod);
}

/* The agent keeps its own choice of reserved CPUs while they exist, because another one could displace a pod. */
static void pinning_reset_ledger(struct pinning *p)
{
    const bool chooses = p->policy.static_cpus && !cpuset_count(&p->configured.reserved_cpus);
    const bool keeps = cpuset_count_common(&p->chosen_reserved, &p->topology.cpus) == p->policy.reserved_count;

    p->policy.reserved_cpus = chooses && keeps ? p->chosen_reserved : p->configured.reserved_cpus;
    ledger_init(&p->ledger, &p->topology, &p->policy);
    p->chosen_reserved = chooses ? p->ledger.reserved : CPUSET_EMPTY;
}

/* Drops the assignment, and remembers its NUMA nodes. Unaligned pods have their pages near their CPUs. */
void pinned_pod_displace(struct pinned_pod *pod, const struct topology *t)
{
    const struct pod_assignment *a = TAKE_PTR(pod->assignment);
    const struct cpuset assigned = assignment_cpus(a);
    const struct cpuset online = cpuset_intersection(&assigned, &t->cpus);

    pod->previous_nodes = 0;
    for (size_t i = 0; i < a->containers.len; i++)
        pod->previous_nodes |= a->containers.items[i].affinity | a->containers.items[i].memory_nodes;
    if (!pod->previous_nodes)
        pod->previous_nodes = cpus_units(t, &online, LEVEL_NODE).words[0];
}

/* Assignments that no longer fit are dropped. Every pod without one is woken, and requests another. */
static void pinning_rebuild_ledger(struct pinning *p)
{
    struct pinned_pod *pod;
    const char *uid;

    pinning_reset_ledger(p);
    map_each_entry(uid, pod, &p->pods) {
        if (pod->assignment) {
            if (!ledger_charge(&p->ledger, pod->assignment)) {
                log_warn(LOG_MODULE, "a pod's CPUs or memory are no longer available, so it gets others", "uid=%s",
                         uid);
                pinned_pod_displace(pod, &p->topology);
            }
        }
        if (!pod->assignment && p->listener.wake)
            p->listener.wake(p->listener.user, uid);
    }
    p->revision++;
    pass_schedule(&p->pass);
}

void pinning_release_ended(struct pinning *p)
{
    bool has_released = false;
    struct pinned_pod *pod;
    const char *uid;

    map_each_entry(uid, pod, &p->pods)
        if (p->listener.liveness(p->listener.user, uid) == POD_ENDED) {
            if (pod->assignment)
                has_released = true;
            pinned_pod_free(map_remove(&p->pods, uid));
        }
    if (has_released)
        pinning_rebuild_ledger(p);
}

/* ---- the machine ---- */

static void pinning_fit_policy(struct pinning *p)
{
    const unsigned nodes = nodes_count(p->topology.nodes);
    const unsigned max_nodes = p->configured.max_nodes < HINT_NODES_MAX ? p->configured.max_nodes : HINT_NODES_MAX;
    const struct cpuset missing = cpuset_difference(&p->configured.reserved_cpus, &p->topology.cpus);
    AUTO(free) char *missing_text = cpuset_format(&missing);

    p->policy = p->configured;
    if (nodes > max_nodes && p->policy.topology != TOPOLOGY_NONE) {
        p->policy.topology = TOPOLOGY_NONE;
        log_warn(LOG_MODULE, "topologyManagerPolicy is not honoured: too many NUMA nodes (max-allowable-numa-nodes)",
                 "nodes=%u limit=%u", nodes, max_nodes);
    }
    if (nodes > HINT_NODES_MAX && p->policy.static_memory) {
        p->policy.static_memory = false;
        log_warn(LOG_MODULE, "memoryManagerPolicy is not honoured: too many NUMA nodes", "nodes=%u limit=%d", nodes,
                 HINT_NODES_MAX);
    }
    if (*missing_text)
        log_warn(LOG_MODULE, "reservedSystemCPUs has CPUs that are offline or outside the pods' cpuset", "cpus=%s",
                 missing_text);
    nodes_each(id, ~p->topology.memory_nodes)
        if (p->policy.reserved_bytes[id][MEMORY_REGULAR])
            log_warn(LOG_MODULE, "reservedMemory names a NUMA node without memory", "node=%u", id);
}

struct topology_refresh {
    const char *system_dir, *cpuset_dir;
    struct topology topology;
};

static int topology_refresh_run(void *request, struct err *err)
{
    struct topology_refresh *r = request;

    return topology_read(r->system_dir, r->cpuset_dir, &r->topology, err);
}

static void topology_refresh(void *user)
{
    struct pinning *p = user;
    AUTO(free) char *system_dir = xstrdup(p->system_dir);
    AUTO(free) char *cpuset_dir = xstrdup(p->cpuset_dir);
    struct topology_refresh now = { system_dir, cpuset_dir, p->topology };
    struct err err = ERR_INIT;

    const int r = fiber_run_on_worker(WORKER_DISK, topology_refresh_run, &now, &err);
    if (fiber_is_cancelled())
        return;

    pass_set_deadline(&p->pass, &p->refresh_deadline, p->opts.config->cpu_manager_period_ms);
    if (r < 0 && !p->refresh_has_failed)
        log_warn(LOG_MODULE, "cannot read the topology; the last one stays in use", "error=" LOG_Q, LOG_QUOTE(err.msg));
    p->refresh_has_failed = r < 0;
    if (r < 0 || memcmp(&p->topology, &now.topology, sizeof(p->topology)) == 0)
        return;

    const bool has_same_nodes = p->topology.nodes == now.topology.nodes;
    const bool has_same_cpus = cpuset_equal(&p->topology.cpus, &now.topology.cpus);
    p->topology = now.topology;
    if (!has_same_nodes || !has_same_cpus) /* A memory balloon would repeat the warnings. */
        pinning_fit_policy(p);
    pinning_rebuild_ledger(p);
}

/* ---- the pass ---- */

static void pinning_on_pass(struct pass *pass)
{
    struct pinning *p = container_of(pass, struct pinning, pass);
    struct pinned_pod *pod;
    const char *uid;

    if (!p->listener.liveness)
        return;
    if (pass_is_due(pass, &p->refresh_deadline))
        fiber_spawn(&p->fibers, p->loop, "topology", topology_refresh, p);
    pinning_release_ended(p);
    map_each_entry(uid, pod, &p->pods)
        if (pass_is_due(pass, &pod->retry_deadline))
            p->listener.wake(p->listener.user, uid);
    pinning_enforce(p);
    pinning_checkpoint_write(p);
}

static void pinning_listen(struct pod_pinning *port, const struct pod_devices_listener *listener)
{
    pinning_of(port)->listener = listener ? *listener : (struct pod_devices_listener){ .user = NULL };
    pass_schedule(&pinning_of(port)->pass);
}

static void pinning_on_liveness(struct pod_pinning *port)
{
    struct pinning *p = pinning_of(port);

    if (map_len(&p->pods))
        pass_schedule(&p->pass);
}

static bool pinning_has_exclusive_cpus(struct pod_pinning *port, const char *uid)
{
    const struct pinned_pod *pod = map_get(&pinning_of(port)->pods, uid);
    const struct cpuset cpus = assignment_cpus(pod ? pod->assignment : NULL);

    return cpuset_count(&cpus) > 0;
}

static const struct pod_pinning_ops pinning_ops = {
    .listen = pinning_listen,
    .changed = pinning_on_liveness,
    .request = pinning_request,
    .check_preemption = pinning_check_preemption,
    .has_exclusive_cpus = pinning_has_exclusive_cpus,
    .fill_cpuset = pinning_fill_cpuset,
    .may_start = pinning_may_start,
    .resize_refusal = pinning_resize_refusal,
};

/* ---- the interface to the daemon ---- */

int pinning_new(struct loop *loop, const struct pinning_opts *opts, struct pinning **ret, struct err *err)
{
    struct pinning_policy policy;

    *ret = NULL;
    config_pinning_policy(opts->config, &policy);
    int r = pinning_policy_is_active(&policy) ? PATH_PRESENT : pinning_checkpoint_presence(opts->config, err);
    if (r != PATH_PRESENT)
        return r < 0 ? r : 0;

    AUTO(pinning_free) struct pinning *p = NEW(struct pinning);
    p->port.ops = &pinning_ops;
    p->loop = loop;
    p->opts = *opts;
    p->system_dir = xstrdup(opts->system_dir);
    p->cpuset_dir = xstrdup(opts->cpuset_dir);
    p->configured = policy;
    pass_init(&p->pass, loop, LOG_MODULE, pinning_on_pass);
    r = topology_read(p->system_dir, p->cpuset_dir, &p->topology, err);
    if (r == -ENOTSUP || r == -ENOENT) {
        log_warn(LOG_MODULE, "the CPU, memory and topology manager policies are not honoured", "reason=" LOG_Q,
                 LOG_QUOTE(err->msg));
        err_clear(err);
        return 0;
    }
    if (r < 0)
        return r;
    pinning_fit_policy(p);
    if (pinning_checkpoint_load(p, err) < 0)
        return err->code;
    pinning_rebuild_ledger(p);
    pass_set_deadline(&p->pass, &p->refresh_deadline, opts->config->cpu_manager_period_ms);
    *ret = TAKE_PTR(p);
    return 0;
}

struct pinning *pinning_free(struct pinning *p)
{
    if (!p)
        return NULL;
    pass_stop(&p->pass);
    fiber_group_cancel(&p->fibers);
    pinning_updates_done(p);
    map_destroy(&p->pods, pinned_pod_free);
    pass_retry_clear(&p->checkpoint.failure);
    free(p->system_dir);
    free(p->cpuset_dir);
    free(p);
    return NULL;
}

struct pod_pinning *pinning_port(struct pinning *p)
{
    return p ? &p->port : NULL;
}

const struct container_assignment *pinning_find(const struct pinning *p, const char *uid, const char *container)
{
    const struct pinned_pod *pod = p ? map_get(&p->pods, uid) : NULL;

    return pod ? assignment_find(pod->assignment, container) : NULL;
}

struct cpuset pinning_allocatable_cpus(const struct pinning *p)
{
    return p && p->policy.static_cpus ? cpuset_difference(&p->topology.cpus, &p->ledger.reserved) : CPUSET_EMPTY;
}

int64_t pinning_allocatable_bytes(const struct pinning *p, unsigned node, enum memory_type type)
{
    return p && p->policy.static_memory ? p->ledger.node[node].allocatable[type] : 0;
}
