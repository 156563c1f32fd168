/* SPDX-License-Identifier: Apache-2.0 */
/* pinning_private.h - the state around the decisions of assign.h. Callbacks store a result and schedule a pass. */
#pragma once

#include "assign.h"
#include "base/fiber.h"
#include "base/list.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/pass.h"
#include "base/str.h"
#include "pinning/pinning.h"

#define LOG_MODULE "pinning"

struct pinned_pod {
    struct arena *arena;
    const struct pod_assignment *assignment; /* NULL: the pod waits, or has been refused. */
    uint64_t revision;                       /* of the assignment or the refusal */
    struct admission_result refusal;         /* The message is in the arena. */
    uint64_t previous_nodes;                 /* of an assignment that no longer fitted */
    int64_t retry_deadline;
    bool is_ready;  /* The checkpoint is written, and all other containers have left its CPUs. */
    char *intruder; /* Why a container cannot be moved off its CPUs; NULL: there is none. */
};

struct pinning {
    struct pod_pinning port;
    struct loop *loop;
    struct pinning_opts opts;
    char *system_dir, *cpuset_dir;
    struct pod_devices_listener listener;
    struct pass pass;
    struct fiber_group fibers;
    struct pinning_policy configured, policy; /* The second one lacks the parts that the machine does not allow. */
    struct topology topology;
    int64_t refresh_deadline;
    bool refresh_has_failed;
    struct cpuset chosen_reserved; /* It is empty if reservedSystemCPUs is set. */
    struct ledger ledger;
    struct map pods;    /* by UID, oldest first */
    struct map updates; /* by container ID (enforce.c) */
    uint64_t revision;  /* It grows with each change of the ledger. */
    struct {
        uint64_t writing, written;       /* writing is 0 between writes. */
        bool static_cpus, static_memory; /* the policies of the checkpoint that was loaded */
        struct pass_retry failure;
    } checkpoint;
};

static inline struct pinning *pinning_of(struct pod_pinning *port)
{
    return container_of(port, struct pinning, port);
}
static inline bool pinning_policy_is_active(const struct pinning_policy *policy)
{
    return policy->static_cpus || policy->static_memory || policy->topology != TOPOLOGY_NONE;
}

/* ---- pinning.c ---- */

struct pinned_pod *pinned_pod_add(struct pinning *p, const char *uid); /* or the existing one */
void pinned_pod_displace(struct pinned_pod *pod, const struct topology *t);
void pinning_release_ended(struct pinning *p);

/* ---- admit.c ---- */

struct admission_result pinning_request(struct pod_pinning *port, const struct k8s_pod *pod, bool is_admitted,
                                        struct arena *arena);
struct admission_result pinning_check_preemption(struct pod_pinning *port, const struct k8s_pod *pod,
                                                 const struct pod_ledger *l, struct arena *arena);
const char *pinning_resize_refusal(struct pod_pinning *port, const struct k8s_pod *from, const struct k8s_pod *to);

/* ---- enforce.c ---- */

void pinning_fill_cpuset(struct pod_pinning *port, const char *uid, const char *container, struct arena *arena,
                         struct rt_resources *resources);
bool pinning_may_start(struct pod_pinning *port, const char *uid, const struct rt_container *c,
                       const char **ret_warning);
void pinning_enforce(struct pinning *p);
bool pinning_awaits_updates(const struct pinning *p); /* Updates that keep failing are not awaited. */
void pinning_updates_done(struct pinning *p);

/* ---- checkpoint.c, kubelet_state.c ---- */

int pinning_checkpoint_presence(const struct config *config, struct err *err); /* as path_presence() */
int pinning_checkpoint_load(struct pinning *p, struct err *err);
void pinning_checkpoint_write(struct pinning *p); /* It does nothing unless a write is due. */
void cpu_manager_state_encode(const struct pinning *p, struct buf *out);
void memory_manager_state_encode(const struct pinning *p, struct buf *out);

/* ---- metrics.c ---- */

/* a is NULL for a pod to which no policy applies. */
void pinning_count_admission(const struct pinning *p, const struct pod_assignment *a, enum assign_failure failure,
                             int64_t took_ns);
