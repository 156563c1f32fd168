/* SPDX-License-Identifier: Apache-2.0 */
/*
 * halt.c - what the agent does at a shutdown of the machine if no shutdown grace period is set.
 *
 * Containers are in no unit, so the service manager would signal them only after the network and remote file systems
 * have gone. The agent's unit stops before those. So the agent stops the containers, but their pods do not end.
 *
 * Volumes stay mounted. A file system on a network disk looks local to systemd, and is unmounted too late for its
 * buffered writes. They are therefore flushed here, first while the pods that may provide the disk still run.
 */
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "daemon_private.h"

static const char mod[] = "agent";

enum {
    POLL_MS = 50,
    STATUS_MS = 2000,
    PROPAGATION_MS = 1000, /* from a pod's status to the Service rules of other nodes */
    WORKLOADS_MS = 60000,
    INFRASTRUCTURE_MS = 30000,
    KILL_MS = 5000, /* from a group's deadline until its containers have been killed */
    FLUSH_MS = 10000,
};

static void withdraw_workloads(struct daemon *d)
{
    node_set_shutdown(d->node.status, true);
    pods_withdraw(d->pod.runner->pods, HALT_WORKLOADS);
}

static void withdraw_infrastructure(struct daemon *d)
{
    pods_withdraw(d->pod.runner->pods, HALT_INFRASTRUCTURE);
}

static bool statuses_are_delivered(const struct daemon *d)
{
    if (!pods_statuses_are_delivered(d->pod.runner->pods))
        return false;
    return node_status_is_stored(d->node.status) || node_status_is_unwritable(d->node.status);
}

static bool has_no_containers(const struct daemon *d)
{
    return !pods_have_containers(d->pod.runner->pods);
}

static void halt_workloads(struct daemon *d)
{
    pods_halt(d->pod.runner->pods, HALT_WORKLOADS, WORKLOADS_MS);
}

static void halt_infrastructure(struct daemon *d)
{
    pods_halt(d->pod.runner->pods, HALT_INFRASTRUCTURE, INFRASTRUCTURE_MS);
}

static bool have_halted(const struct daemon *d)
{
    return pods_have_halted(d->pod.runner->pods);
}

static void on_flushed(struct proc *p, const struct proc_exit *exit)
{
    (void)exit;
    container_of(p, struct daemon, halt.sync)->halt.is_flushing = false;
}

/* sync(2) hangs with a file server, so a child calls it. A second one would hang too. */
static void flush_file_systems(struct daemon *d)
{
    static const char *const argv[] = { "sync", NULL };
    const struct proc_spec spec = { .path = argv[0], .argv = argv };
    struct err err = ERR_INIT;

    if (d->halt.is_flushing)
        return;
    d->halt.is_flushing = proc_start(&d->halt.sync, &spec, &(struct proc_opts){ .deadline_ms = 0 }, &err) == 0;
    if (!d->halt.is_flushing)
        log_warn(mod, "cannot flush the file systems", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

static bool is_flushed(const struct daemon *d)
{
    return !d->halt.is_flushing;
}

static const struct halt_step {
    void (*start)(struct daemon *d); /* may be NULL */
    bool (*is_done)(const struct daemon *d);
    int64_t limit_ms;
    const char *overdue; /* the warning at the limit, or NULL */
} steps[] = {
    { withdraw_workloads, statuses_are_delivered, STATUS_MS, NULL },
    { NULL, has_no_containers, PROPAGATION_MS, NULL },
    { halt_workloads, have_halted, WORKLOADS_MS + KILL_MS, "some pods have not stopped" },
    { flush_file_systems, is_flushed, FLUSH_MS, "some file systems have not been flushed" },
    { withdraw_infrastructure, statuses_are_delivered, STATUS_MS, NULL },
    { NULL, has_no_containers, PROPAGATION_MS, NULL },
    { halt_infrastructure, have_halted, INFRASTRUCTURE_MS + KILL_MS, "some pods have not stopped" },
    { flush_file_systems, is_flushed, FLUSH_MS, "some file systems have not been flushed" },
    { NULL, statuses_are_delivered, STATUS_MS, NULL },
};

int64_t daemon_halt_seconds(void)
{
    int64_t ms = 0;

    for (size_t i = 0; i < ARRAY_LEN(steps); i++)
        ms += steps[i].limit_ms;
    return ms / 1000;
}

static void start_step(struct daemon *d)
{
    const struct halt_step *step = &steps[d->halt.step];

    d->halt.step_end_boot_ms = clock_boot_ms() + step->limit_ms;
    if (step->start)
        step->start(d);
    loop_timer_start(&d->halt.poll, POLL_MS);
}

static void on_poll(struct loop_timer *t)
{
    struct daemon *d = container_of(t, struct daemon, halt.poll);
    const struct halt_step *step = &steps[d->halt.step];
    const bool is_done = step->is_done(d);

    if (!is_done && clock_boot_ms() < d->halt.step_end_boot_ms) {
        loop_timer_start(t, POLL_MS);
        return;
    }
    if (!is_done && step->overdue)
        log_warn(mod, "the shutdown cannot wait any longer", "reason=" LOG_Q, LOG_QUOTE(step->overdue));

    d->halt.step++;
    if (d->halt.step < ARRAY_LEN(steps))
        start_step(d);
    else
        loop_stop(d->loop);
}

void daemon_halt(struct daemon *d)
{
    log_info(mod, "the machine is shutting down; stopping containers", "node=%s", d->machine.facts.name);
    proc_init(&d->halt.sync, d->loop, "sync", on_flushed);
    loop_timer_init(&d->halt.poll, d->loop, "halt", on_poll);
    start_step(d);
}
