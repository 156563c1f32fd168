/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/oom.h"

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

enum {
    EXIT_CODE_SIGKILL = 137,
    EXIT_WAIT_S = 2, /* An event waits this long, so that it can report the container's exit, too. */
    INTERVAL_FIRST_S = 10,
    INTERVAL_MAX_S = 600, /* The flood filter allows a pod one event in 300 s, and other events need their share. */
};

static long long rounded_mebibytes(int64_t bytes)
{
    return (bytes / (int64_t)(MIB / 2) + 1) / 2;
}

/* The systemd cgroup driver writes the dashes of a UID as underscores, so only its first part is used. */
static const char *limit_owner(const struct oom_kill *kill, const char *pod_uid, const char *container_id)
{
    AUTO(free) char *pod = xasprintf("pod%.*s", (int)strcspn(pod_uid, "-"), pod_uid);
    const char *own = strstr(kill->limit_cgroup, container_id), *below = own ? strchr(own, '/') : NULL;

    if (own) /* The child "container" has the container's limits. */
        return !below || str_eq(below, "/container") ? "the container" : "a cgroup inside the container";
    return strstr(kill->limit_cgroup, pod) ? "the pod" : "all pods";
}

static char *describe_oom_kill(const struct oom_kill *kill, const char *pod_uid, const char *container_id)
{
    AUTO(free) char *victim = xasprintf("\"%s\" (RSS %lldMi)", kill->process, rounded_mebibytes(kill->rss_bytes));
    const char *owner = limit_owner(kill, pod_uid, container_id);

    if (str_empty(kill->limit_cgroup))
        return xasprintf("%s; the node ran out of memory", victim);
    if (!kill->limit_bytes)
        return xasprintf("%s; the memory limit of %s was reached", victim, owner);
    return xasprintf("%s; memory of %s: limit %lldMi, peak %lldMi", victim, owner, rounded_mebibytes(kill->limit_bytes),
                     rounded_mebibytes(kill->peak_bytes));
}

bool oom_record_kill(struct pod_record *r, const struct oom_kill *kill, const struct now *now)
{
    const int64_t earliest_ns = now->boot_ns + EXIT_WAIT_S * NS_PER_S;

    for (size_t i = 0; i < r->containers_len; i++) {
        const struct rt_container *run = r->containers[i].current;
        struct run_oom *oom = &r->containers[i].live.oom;

        if (str_empty(run->id) || !strstr(kill->cgroup, run->id))
            continue;
        if (run->state == RT_CONTAINER_EXITED && oom->interval_s)
            return true; /* The exit has overtaken the kernel's report. */
        if (oom->kills++ == 0 && oom->due_boot_ns < earliest_ns)
            oom->due_boot_ns = earliest_ns;
        free(oom->last_kill);
        oom->last_kill = describe_oom_kill(kill, r->uid, run->id);
        return true;
    }
    return false;
}

static char *describe_oom_kills(const struct container_record *c)
{
    const struct run_oom *oom = &c->live.oom;
    const int64_t limit_bytes = c->current->resources.memory_bytes;

    if (oom->kills > 1)
        return xasprintf("%u processes, most recently %s", oom->kills, oom->last_kill);
    if (oom->last_kill)
        return xasprintf("process %s", oom->last_kill);
    if (limit_bytes > 0)
        return xasprintf("a process; memory of the container: limit %lldMi, peak unknown",
                         rounded_mebibytes(limit_bytes));
    return xstrdup("a process; memory of the container: no limit, peak unknown");
}

void oom_add_events(struct pod_record *r, const struct now *now, struct pod_events *events)
{
    for (size_t i = 0; i < r->containers_len; i++) {
        struct container_record *c = &r->containers[i];
        struct run_oom *oom = &c->live.oom;
        const bool exited = c->current->state == RT_CONTAINER_EXITED;
        /* A busy runtime may report the exit only after the event for the kill. */
        const bool reports_exit = oom->at_exit && (!oom->interval_s || c->current->exit_code == EXIT_CODE_SIGKILL);
        bool is_due = reports_exit;

        oom->at_exit = false;
        if (oom->kills)
            is_due = exited || oom->due_boot_ns <= now->boot_ns;
        if (!is_due)
            continue;
        const char *list = container_traits(c->kind)->list;
        AUTO(free) char *kills = describe_oom_kills(c);

        if (exited)
            pod_events_add(events, c->name, list, REASON_OOM_CONTAINER, c->name, c->current->exit_code, kills);
        else
            pod_events_add(events, c->name, list, REASON_OOM_PROCESS, c->name, kills);
        oom->kills = 0;
        oom->interval_s = oom->interval_s ? 2 * oom->interval_s : INTERVAL_FIRST_S;
        if (oom->interval_s > INTERVAL_MAX_S)
            oom->interval_s = INTERVAL_MAX_S;
        oom->due_boot_ns = now->boot_ns + oom->interval_s * NS_PER_S;
    }
}
