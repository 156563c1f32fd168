/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shutdown.c - handles SIGTERM and SIGINT, and implements graceful node shutdown.
 *
 * Pods keep running after the agent exits, unless the machine is shutting down. With a shutdown grace period they then
 * end, and without one they halt until the boot (halt.c). The agent learns of a shutdown in one of three ways:
 *
 * - With a grace period, logind announces it, and waits for the inhibitor lock. The agent stays, because the shutdown
 *   may be cancelled.
 * - SIGTERM arrives without that. systemd sends the same signal for an upgrade, so the agent queries the system state.
 * - The pods of a virtual node end with its container, so there the signal always starts a shutdown.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "daemon_private.h"
#include "health/service_manager.h"
#include "logind/inhibitor.h"

#define OPENRC_RUNLEVEL "/run/openrc/softlevel"

static const char mod[] = "agent";

enum {
    SYSTEMCTL_MS = 5000,
    NODE_STATUS_MS = 5000,  /* how long a shutdown waits for the node's last status */
    ATTACHMENTS_MS = 20000, /* how long that of a virtual node waits for CNI DEL */
    NODE_STATUS_POLL_MS = 100,
    STOP_MARGIN_S = 30, /* for the agent's own exit after the last grace period */
};

static void daemon_end(struct daemon *d)
{
    loop_stop(d->loop);
}

/* Waits for the final status update. It marks the node as not ready and releases its volumes, which other nodes may
 * be waiting for. A virtual node also waits for its addresses, because it may never return to this host. */
static void end_after_node_status(struct loop_timer *t)
{
    struct daemon *d = container_of(t, struct daemon, shutdown.last_status);
    const int64_t waited_ms = clock_boot_ms() - d->shutdown.pods_ended_ms;
    const bool awaits_status = !node_status_is_stored(d->node.status) && !node_status_is_unwritable(d->node.status);
    const bool awaits_addresses = d->config->virtual_node && instance_has_attachments(d->config);
    const bool may_wait_for_status = awaits_status && waited_ms < NODE_STATUS_MS;
    const bool may_wait_for_addresses = awaits_addresses && waited_ms < ATTACHMENTS_MS;

    if (may_wait_for_status || may_wait_for_addresses) {
        loop_timer_start(t, NODE_STATUS_POLL_MS);
        return;
    }
    d->shutdown.stage = SHUTDOWN_DRAINED;
    if (d->shutdown.must_exit)
        daemon_end(d);
    else
        inhibitor_release(d->shutdown.inhibitor);
}

static void on_pods_shut_down(void *user)
{
    struct daemon *d = user;

    d->shutdown.pods_ended_ms = clock_boot_ms();
    node_status_soon(d->node.status);
    loop_timer_start(&d->shutdown.last_status, 0);
}

/* Without this, systemd kills the agent after the unit's TimeoutStopSec. It never shortens that time. */
static void extend_stop_timeout(const struct daemon *d)
{
    const int64_t seconds = d->shutdown.groups_len ? config_shutdown_seconds(d->config) : daemon_halt_seconds();
    AUTO(free) char *state = xasprintf("EXTEND_TIMEOUT_USEC=%lld000000", (long long)seconds + STOP_MARGIN_S);
    struct err err = ERR_INIT;

    if (service_manager_notify(state, &err) < 0)
        log_warn(mod, "cannot extend the unit's stop timeout", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

static void end_with_unknown_state(struct daemon *d, const char *reason)
{
    if (path_presence("/run/systemd/system", NULL) != PATH_ABSENT ||
        path_presence(OPENRC_RUNLEVEL, NULL) != PATH_ABSENT)
        log_warn(mod, "cannot determine whether the machine is shutting down; the pods keep running",
                 "program=%s error=" LOG_Q, d->shutdown.system_state.name, LOG_QUOTE(reason));
    daemon_end(d);
}

static void begin_shutdown(struct daemon *d)
{
    log_info(mod, "the machine is shutting down; terminating pods", "groups=%zu", d->shutdown.groups_len);
    const struct k8s_object_reference node = daemon_node_reference(d);
    d->shutdown.stage = SHUTDOWN_DRAINING;
    if (d->shutdown.must_exit)
        extend_stop_timeout(d);
    events_record(d->cluster.events, &node, EVENT_NORMAL, "Shutdown", "Shutdown manager detected shutdown event");
    node_set_shutdown(d->node.status, true);
    pods_shut_down(d->pod.runner->pods, d->shutdown.groups, d->shutdown.groups_len, on_pods_shut_down, d);
}

static void cancel_shutdown(struct daemon *d)
{
    const struct k8s_object_reference node = daemon_node_reference(d);

    log_info(mod, "the shutdown is cancelled; admitting pods again", "node=%s", d->machine.facts.name);
    events_record(d->cluster.events, &node, EVENT_NORMAL, "Shutdown",
                  "Shutdown manager detected shutdown cancellation");
    d->shutdown.stage = SHUTDOWN_NONE;
    loop_timer_stop(&d->shutdown.last_status);
    node_set_shutdown(d->node.status, false);
    pods_cancel_shutdown(d->pod.runner->pods);
    static_pods_reconcile(d->sources.static_pods);
}

/* An agent that has got its signal decides without logind, and then exits. */
static void on_logind_shutdown(void *user, bool shuts_down)
{
    struct daemon *d = user;

    if (d->shutdown.must_exit)
        return;
    if (shuts_down)
        begin_shutdown(d);
    else
        cancel_shutdown(d);
}

static void on_system_state(struct proc *p, const struct proc_exit *exit)
{
    struct daemon *d = container_of(p, struct daemon, shutdown.system_state);

    /* Only the output matters, because the command fails in all states but one. systemctl prints "unknown" if its
     * query fails. */
    if (p->out.len == 0 || str_has_prefix(buf_str(&p->out), "unknown")) {
        AUTO(free) char *failure = xasprintf("exit code %d without a state: %s", exit->code, buf_str(&p->error_out));
        end_with_unknown_state(d, exit->timed_out ? "timed out" : failure);
        return;
    }
    if (!str_has_prefix(buf_str(&p->out), "stopping") && !str_has_prefix(buf_str(&p->out), "shutdown")) {
        log_info(mod, "the machine is not shutting down; pods keep running", "node=%s", d->machine.facts.name);
        daemon_end(d);
        return;
    }
    if (d->shutdown.groups_len) {
        begin_shutdown(d);
        return;
    }
    extend_stop_timeout(d);
    daemon_halt(d);
}

static void daemon_terminate(struct daemon *d)
{
    static const char *const systemd[] = { "systemctl", "is-system-running", NULL };
    static const char *const openrc[] = { "rc-status", "--runlevel", NULL };
    const char *const *argv = path_presence(OPENRC_RUNLEVEL, NULL) == PATH_PRESENT ? openrc : systemd;
    const struct proc_spec spec = { .path = argv[0], .argv = argv };
    const struct proc_opts opts = { .deadline_ms = SYSTEMCTL_MS, .capture_out = true, .capture_error = true };
    struct err err = ERR_INIT;

    if (d->shutdown.must_exit)
        return;
    d->shutdown.must_exit = true;
    proc_init(&d->shutdown.system_state, d->loop, argv[0], on_system_state);
    if (d->shutdown.stage == SHUTDOWN_DRAINED)
        daemon_end(d);
    else if (d->shutdown.stage == SHUTDOWN_DRAINING) /* logind has stopped waiting. */
        extend_stop_timeout(d);
    else if (d->config->virtual_node)
        begin_shutdown(d);
    else if (proc_start(&d->shutdown.system_state, &spec, &opts, &err) < 0)
        end_with_unknown_state(d, err.msg);
}

static void daemon_on_terminate(struct loop_signal *s, int signum)
{
    struct daemon *d = signum == SIGTERM ? container_of(s, struct daemon, shutdown.sigterm)
                                         : container_of(s, struct daemon, shutdown.sigint);
    log_info(mod, "stopping", "signal=%d", signum);
    daemon_terminate(d);
}

static void prepare_graceful_shutdown(struct daemon *d)
{
    struct daemon_shutdown *s = &d->shutdown;
    struct config_graces graces = config_shutdown_graces(d->config);

    s->groups = xcalloc(graces.len + 1, sizeof(*s->groups));
    s->groups_len = graces.len;
    for (size_t i = 0; i < graces.len; i++)
        s->groups[i] = (struct pods_shutdown_group){ graces.items[i].priority, graces.items[i].seconds * 1000 };
    free(graces.items);
    loop_timer_init(&s->last_status, d->loop, "last status", end_after_node_status);
    if (s->groups_len > 0 && !d->config->virtual_node)
        s->inhibitor =
            inhibitor_new(d->loop, config_shutdown_seconds(d->config) + STOP_MARGIN_S, on_logind_shutdown, d);
}

/* The PID 1 of a virtual node starts the agent with these signals blocked, so that an early one stays pending. */
int daemon_handle_stop_signals(struct daemon *d, struct err *err)
{
    sigset_t signals;

    prepare_graceful_shutdown(d);
    int r = loop_signal_start(&d->shutdown.sigterm, d->loop, SIGTERM, daemon_on_terminate);
    if (r >= 0)
        r = loop_signal_start(&d->shutdown.sigint, d->loop, SIGINT, daemon_on_terminate);
    if (r < 0)
        return err_set(err, -EIO, "cannot install the signal handlers");
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    return 0;
}
