/* SPDX-License-Identifier: Apache-2.0 */
/* replace_containers.c - stops a former agent's containers with signals, because k3s's containerd ends with k3s. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/proc.h"
#include "base/str.h"
#include "join/join.h"
#include "k8s/pod.h"
#include "leftovers/former.h"
#include "replace_plan.h"

enum { DEFAULT_GRACE_S = 30, LONGEST_GRACE_S = 86400, ROUND_MS = 200, KILL_MS = 60000 };
enum { SERVING_PRIORITY = 1000000000 }; /* the highest outside of the system's classes, which Longhorn takes */

/* ---- the pods ---- */

struct replace_pod {
    int64_t grace_ms;
    bool serves_others; /* It may provide the volumes or the network of other pods, so it is stopped after them. */
};

static void replace_take_pod(void *user, const struct k8s_object *object)
{
    struct join *j = user;
    const struct k8s_pod *pod = k8s_object_get(object);
    const struct opt_i64 given = pod->spec.termination_grace_period_seconds;
    const int64_t seconds = given.has && given.value >= 0 ? given.value : DEFAULT_GRACE_S;
    struct replace_pod *entry = ARENA_NEW(j->arena, struct replace_pod);

    entry->grace_ms = (seconds < LONGEST_GRACE_S ? seconds : LONGEST_GRACE_S) * 1000;
    entry->serves_others = pod->spec.priority.has && pod->spec.priority.value >= SERVING_PRIORITY;
    for (size_t i = 0; i < pod->metadata.owner_references.len; i++)
        entry->serves_others |= str_eq(pod->metadata.owner_references.items[i].kind, "DaemonSet");
    (void)map_put(&j->replace.pods, str_or(pod->metadata.uid, ""), entry);
}

int replace_read_pods(struct join *j, const struct join_target *node, struct err *err)
{
    const struct k8s_watch_opts pods = { .kind = K8S_KIND_POD,
                                         .field_selector = arena_printf(j->arena, "spec.nodeName=%s", j->facts.name) };

    return join_list(j, node, &pods, replace_take_pod, j, err) < 0 ? err_wrap(err, "list the node's pods") : 0;
}

/* The API server knows a static pod by another UID. */
static struct replace_pod replace_pod_of(const struct join *j, const struct former_process *p)
{
    const struct replace_pod *known = map_get(&j->replace.pods, p->pod_uid);

    return known ? *known : (struct replace_pod){ .grace_ms = DEFAULT_GRACE_S * 1000, .serves_others = true };
}

static struct replace_process replace_describe(const struct join *j, const struct former_process *p)
{
    return (struct replace_process){ .is_sandbox = p->is_leader && str_eq(p->name, "pause"),
                                     .is_leader = p->is_leader,
                                     .grace_ms = replace_pod_of(j, p).grace_ms };
}

static void replace_drop_serving_pods(const struct join *j, struct former_process **link)
{
    while (*link) {
        if (replace_pod_of(j, *link).serves_others)
            *link = (*link)->next;
        else
            link = &(*link)->next;
    }
}

/* ---- network namespaces ---- */

static char *replace_network_of(const char *process)
{
    AUTO(free) char *path = xasprintf("/proc/%s/ns/net", process);
    struct stat st;

    return stat(path, &st) == 0 ? xasprintf("net:[%llu]", (unsigned long long)st.st_ino) : xstrdup("");
}

/* Without its mount, a pod's network namespace ends with its processes, and takes its veth and routes with it. */
static int replace_release_networks(const struct former_process *processes, struct err *err)
{
    AUTO(mount_table_done) struct mount_table mounts = { .text = NULL };
    AUTO(map_done) struct map networks = MAP_INIT;
    AUTO(free) char *own = replace_network_of("self");

    for (const struct former_process *p = processes; p; p = p->next) {
        AUTO(free) char *pid = xasprintf("%d", (int)p->pid), *network = replace_network_of(pid);

        if (p->is_leader && !str_eq(network, own))
            (void)map_put(&networks, network, &networks);
    }
    if (mount_table_read(&mounts, err) < 0)
        return err->code;
    for (const struct mount_entry *m = mounts.entries; m < mounts.entries + mounts.len; m++) {
        if (!str_eq(m->type, "nsfs") || !map_get(&networks, m->root))
            continue;
        effect("release a former network namespace");
        if (umount2(m->point, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
            return err_errno(err, errno, "unmount %s", m->point);
        (void)unlink(m->point); /* That also detaches its copies in other mount namespaces. */
    }
    return 0;
}

/* ---- signals ---- */

/* One shim serves a whole pod, and would wait for its containerd for ever. */
static int replace_send(const struct former_process *p, bool with_shim, int signal_, struct err *err)
{
    AUTO(close) int pidfd = -1;
    const int r = proc_open(p->pid, p->start_ticks, &pidfd);

    if (r == -ESRCH)
        return 0;
    if (r < 0)
        return err_errno(err, -r, "open process %d", (int)p->pid);
    effect("signal a former container");
    if (with_shim)
        (void)kill(p->parent_pid, SIGKILL);
    if (syscall(SYS_pidfd_send_signal, pidfd, signal_, NULL, 0) < 0 && errno != ESRCH)
        return err_errno(err, errno, "signal process %d", (int)p->pid);
    return 0;
}

static int replace_run_round(const struct join *j, const struct former_process *processes, struct replace_round *round,
                             int64_t *longest_grace_ms, struct err *err)
{
    round->only_sandboxes_run = true;
    for (const struct former_process *p = processes; p; p = p->next) {
        const struct replace_process described = replace_describe(j, p);

        round->only_sandboxes_run &= described.is_sandbox;
        if (described.grace_ms > *longest_grace_ms)
            *longest_grace_ms = described.grace_ms;
    }
    for (const struct former_process *p = processes; p; p = p->next) {
        const struct replace_process described = replace_describe(j, p);
        const int signal_ = replace_signal_for(&described, round);

        if (signal_ && replace_send(p, described.is_sandbox && p->has_shim, signal_, err) < 0)
            return err->code;
    }
    return 0;
}

static int replace_stop_group(struct join *j, const struct config *c, bool spares_serving_pods, struct err *err)
{
    const int64_t start_ms = clock_boot_ms();
    int64_t longest_grace_ms = 0;

    for (struct replace_round round = { .is_first = true };; round.is_first = false) {
        AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
        struct former_process *processes;

        if (former_find(c, FORMER_STOPPED_DIRS, arena, &processes, err) < 0)
            return err->code;
        if (spares_serving_pods)
            replace_drop_serving_pods(j, &processes);
        if (!processes)
            return 0;
        round.elapsed_ms = clock_boot_ms() - start_ms;
        if (!round.is_first && round.elapsed_ms > longest_grace_ms + KILL_MS)
            return err_set(err, -EBUSY, "process %d of a former container does not end", (int)processes->pid);
        if (round.is_first && replace_release_networks(processes, err) < 0)
            return err->code;
        if (replace_run_round(j, processes, &round, &longest_grace_ms, err) < 0)
            return err->code;
        if (round.is_first) {
            (void)printf("waiting up to %lld s for the containers%s to end\n", (long long)(longest_grace_ms / 1000),
                         spares_serving_pods ? "" : " of system pods");
            (void)fflush(stdout);
        }
        join_pause(j, ROUND_MS);
    }
}

int replace_stop_containers(struct join *j, const struct config *c, struct err *err)
{
    const int r = replace_stop_group(j, c, true, err);

    return r < 0 ? r : replace_stop_group(j, c, false, err);
}
