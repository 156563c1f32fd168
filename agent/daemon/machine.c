/* SPDX-License-Identifier: Apache-2.0 */
/*
 * machine.c - handles changes to the machine while the agent runs, and graceful node shutdown.
 *
 * DHCP may assign another address, a disk may grow, and memory or CPUs may be added. The agent rereads the machine's
 * capacity and addresses before each node status update, and shortly after an address changes.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/local_addresses.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "cgroups/pods_unit.h"
#include "daemon_private.h"
#include "decide/oom.h"
#include "health/service_manager.h"
#include "machine/oom_watcher.h"
#include "node/addresses.h"
#include "node/resources.h"

#define OPENRC_RUNLEVEL "/run/openrc/softlevel"

static const char mod[] = "agent";

enum {
    ADDRESS_SETTLE_MS = 500, /* A DHCP lease adds an address first, and a route afterwards. */
    SYSTEMCTL_MS = 5000,
    NODE_STATUS_MS = 5000,  /* how long a shutdown waits for the node's last status */
    ATTACHMENTS_MS = 20000, /* how long that of a virtual node waits for CNI DEL */
    NODE_STATUS_POLL_MS = 100,
    STOP_MARGIN_S = 30, /* for the agent's own exit after the last grace period */
};

/* The settings borrow from the facts, so they are updated before anything else runs. */
void daemon_apply_facts(struct daemon *d)
{
    struct pod_settings *s = &d->runner->settings;
    char **host_ips = d->cloud_ips ? d->cloud_ips : d->facts.ips;

    s->policy.host_ips = s->facts.host_ips = (const char *const *)host_ips;
    s->policy.host_ips_len = s->facts.host_ips_len = strv_len(host_ips);
    s->all_pods = node_pods_limits(&d->facts, d->config);
    s->compute.memory_capacity_bytes = d->facts.memory_bytes;
    s->compute.memory.swap_capacity_bytes = d->facts.swap_bytes;
    rt_network_set_host(runtime_stack_network(d->stack), d->facts.ips[0]);
}

static bool names_are_equal(char *const *a, char *const *b)
{
    for (; a && b && *a && str_eq(*a, *b); a++, b++)
        ;
    return a && b && !*a && !*b;
}

/* A Node that has lost its IP addresses, as a recreated one has, leaves the last ones in use. */
void daemon_apply_cloud_addresses(struct daemon *d, const struct k8s_node *node)
{
    if (str_empty(d->config->cloud_provider))
        return;
    AUTO(strv_free) char **ips = node_host_ips(&node->status);
    AUTO(strv_free) char **names = node_serving_names(&node->status);
    const bool is_first = TAKE(d->awaits_cloud_addresses, false);
    const bool has_new_names = ips[0] && !names_are_equal(names, d->cloud_names);

    if (ips[0]) {
        char **previous = d->cloud_ips; /* The settings borrow it until they are updated. */

        d->cloud_ips = TAKE_PTR(ips);
        daemon_apply_facts(d);
        strv_free(previous);
    }
    if (has_new_names) {
        char **previous = d->cloud_names;

        d->cloud_names = TAKE_PTR(names);
        daemon_renew_addresses(d);
        strv_free(previous);
    } else if (is_first) {
        daemon_renew_addresses(d);
    }
    if (is_first)
        daemon_watch_pods(d);
}

static bool machine_has_changed(struct daemon *d)
{
    AUTO(machine_facts_done) struct machine_facts now = { .cpus = 0 };
    struct err err = ERR_INIT;
    AUTO(free) char *address = xstrdup(d->facts.ips[0]);

    int r = machine_facts_measure(d->config, d->server_url, &now, &err);
    const char *reason = r < 0 ? err.msg : now.no_ip;
    if (!reason)
        d->unmeasurable = false;
    else if (!TAKE(d->unmeasurable, true))
        log_warn(mod, "cannot read the machine's capacity or address; the last values stay in use", "error=" LOG_Q,
                 LOG_QUOTE(reason));
    if (r < 0)
        return false;
    if (!machine_facts_follow(&d->facts, &now))
        return false;
    daemon_apply_facts(d);
    if (!str_eq(address, d->facts.ips[0]))
        log_info(mod, "the node's address has changed", "was=%s is=%s", str_or(address, "none"), d->facts.ips[0]);
    daemon_renew_addresses(d);
    pods_settings_changed(d->runner->pods);
    return true;
}

void daemon_measure_machine(void *user)
{
    (void)machine_has_changed(user);
}

/* ---- limits ---- */

/* Returns the node's reference for events, in which the UID is the node name. */
static struct k8s_object_reference daemon_node_reference(const struct daemon *d)
{
    return (struct k8s_object_reference){ .kind = "Node", .name = d->facts.name, .uid = d->facts.name };
}

static void record_enforcement(struct daemon *d, const struct err *err, const char *done, const char *failed)
{
    const struct k8s_object_reference node = daemon_node_reference(d);

    if (err)
        events_record(d->events, &node, EVENT_WARNING, "FailedNodeAllocatableEnforcement", "%s: %s", failed, err->msg);
    else
        events_record(d->events, &node, EVENT_NORMAL, "NodeAllocatableEnforced", "%s", done);
}

static void on_pods_limited(void *user, const struct err *err)
{
    struct daemon *d = user;

    record_enforcement(d, err, "Updated Node Allocatable limit across pods",
                       "Failed to update Node Allocatable Limits [\"kubepods\"]");
    if (!err)
        eviction_pods_limit_changed(d->runner->eviction);
}

static void on_pods_protected(void *user, int64_t min_bytes, int64_t low_bytes)
{
    const struct daemon *d = user;
    struct rt_resources limits = d->runner->settings.all_pods;

    limits.memory_min_bytes = min_bytes ? min_bytes : -1;
    limits.memory_low_bytes = low_bytes ? low_bytes : -1;
    pods_unit_set_limits(d->pods_unit, &limits);
}

enum { QOS_REFRESH_MS = 60 * 1000 }; /* the kubelet's period */

static void on_qos_refresh(struct loop_timer *t)
{
    pods_rewrite_qos_cgroups(container_of(t, struct daemon, qos_refresh)->runner->pods);
    loop_timer_start(t, QOS_REFRESH_MS);
}

static int limit_reserved(struct daemon *d, const char *option, const char *description, const char *cgroup,
                          const struct config_map *reserved, struct err *err)
{
    AUTO(free) char *cpu_option = xasprintf("%s-compressible", option);
    AUTO(free) char *done = xasprintf("Updated limits on %s cgroup %s", description, cgroup);
    bool cpu_only = config_enforces(d->config, cpu_option);

    if (!cpu_only && !config_enforces(d->config, option))
        return 0;
    struct rt_resources limits = node_reserved_limits(reserved, cpu_only);
    if (config_has_memory_qos(d->config))
        limits.memory_min_bytes = limits.memory_bytes;
    if (node_cgroups_limit_reserved(d->config, cgroup, &limits, err) < 0)
        return err_wrap(err, "enforceNodeAllocatable: %s", option);
    record_enforcement(d, NULL, done, NULL);
    return 0;
}

int daemon_protect_machine(struct daemon *d, struct err *err)
{
    const struct config *c = d->config;
    const struct node_cgroups *cgroups = runtime_stack_cgroups(d->stack);
    AUTO(free) char *score = xasprintf("%lld", (long long)c->oom_score_adj);
    struct err write_err = ERR_INIT;

    if (file_write_value(AT_FDCWD, "/proc/self/oom_score_adj", score, &write_err) < 0)
        log_warn(mod, "cannot set oomScoreAdj", "error=" LOG_Q, LOG_QUOTE(write_err.msg));
    pods_on_limited(d->runner->pods, on_pods_limited, d);
    d->pods_unit = pods_unit_new(d->loop, node_cgroups_root(cgroups));
    loop_timer_init(&d->qos_refresh, d->loop, "QoS refresh", on_qos_refresh);
    loop_timer_start(&d->qos_refresh, QOS_REFRESH_MS);
    pods_on_protected(d->runner->pods, on_pods_protected, d);
    if (limit_reserved(d, "system-reserved", "system reserved", c->system_reserved_cgroup, &c->system_reserved, err) <
        0)
        return err->code;
    return limit_reserved(d, "kube-reserved", "kube reserved", c->kube_reserved_cgroup, &c->kube_reserved, err);
}

/* ---- OOM kills ---- */

static void on_oom_kill(void *user, const struct oom_victim *victim)
{
    struct daemon *d = user;
    const struct k8s_object_reference node = daemon_node_reference(d);
    const struct oom_kill kill = { .process = victim->name,
                                   .rss_bytes = victim->rss_bytes,
                                   .cgroup = victim->summary.cgroup,
                                   .limit_cgroup = victim->summary.limit_cgroup,
                                   .peak_bytes = victim->summary.usage_bytes,
                                   .limit_bytes = victim->summary.limit_bytes };

    if (d->runner)
        pods_note_oom_kill(d->runner->pods, &kill);
    if (!victim->is_system_wide)
        return;
    log_warn(mod, "the machine ran out of memory, and the kernel killed a process", "process=" LOG_Q " pid=%lld",
             LOG_QUOTE(victim->name), (long long)victim->pid);
    events_record(d->events, &node, EVENT_WARNING, "SystemOOM", "System OOM encountered, victim process: %s, pid: %lld",
                  victim->name, (long long)victim->pid);
}

static void watch_oom_kills(struct daemon *d)
{
    struct err err = ERR_INIT;

    if (oom_watcher_new(d->loop, "/dev/kmsg", on_oom_kill, d, &d->oom_watcher, &err) < 0)
        log_warn(mod, "cannot read the kernel's log; some OOM kills will get no event", "error=" LOG_Q,
                 LOG_QUOTE(err.msg));
}

/* ---- addresses ---- */

static void on_addresses_settled(struct loop_timer *t)
{
    struct daemon *d = container_of(t, struct daemon, addresses_settle);

    if (machine_has_changed(d))
        node_status_soon(d->node);
}

static void on_address(struct loop_fd *f, int events)
{
    struct daemon *d = container_of(f, struct daemon, addresses);
    AUTO(local_addresses_done) struct local_addresses changed = { .len = 0 };
    char datagram[8192];
    bool missed = false;
    ssize_t n;

    (void)events;
    /* The interface of every pod gets a link-local address, which the parser omits: it cannot become the node's. */
    while ((n = recv(f->fd, datagram, sizeof(datagram), 0)) > 0 || (n < 0 && errno == ENOBUFS))
        missed = n < 0 || local_addresses_parse(datagram, (size_t)n, &changed) < 0 || missed;
    if ((changed.len || missed) && !loop_timer_running(&d->addresses_settle))
        loop_timer_start(&d->addresses_settle, ADDRESS_SETTLE_MS);
}

/* If the netlink subscription fails, the next status update still detects an address change. */
void daemon_watch_machine(struct daemon *d)
{
    const struct sockaddr_nl groups = { .nl_family = AF_NETLINK, .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR };
    AUTO(close) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);

    loop_timer_init(&d->addresses_settle, d->loop, "addresses", on_addresses_settled);
    loop_fd_init(&d->addresses, d->loop, "addresses", on_address);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) == 0 &&
        loop_fd_start(&d->addresses, fd, LOOP_READ) == 0)
        (void)TAKE_FD(fd); /* The socket stays open until the agent exits. */
    watch_oom_kills(d);
}

/* ---- shutdown ----
 *
 * Pods keep running after the agent exits, unless the machine is shutting down and a shutdown grace period is set.
 * systemd sends the same signal for an upgrade, so the agent queries the system state. The pods of a virtual node
 * end with its container, so there the signal always starts a shutdown. */

static void daemon_end(struct daemon *d)
{
    loop_stop(d->loop);
}

/* Waits for the final status update. It marks the node as not ready and releases its volumes, which other nodes may
 * be waiting for. A virtual node also waits for its addresses, because it may never return to this host. */
static void end_after_node_status(struct loop_timer *t)
{
    struct daemon *d = container_of(t, struct daemon, last_status);
    const int64_t waited_ms = clock_boot_ms() - d->pods_shut_down_ms;
    const bool awaits_status = !node_status_is_stored(d->node) && !node_status_is_unwritable(d->node);
    const bool awaits_addresses = d->config->virtual_node && instance_has_attachments(d->config);

    if ((awaits_status && waited_ms < NODE_STATUS_MS) || (awaits_addresses && waited_ms < ATTACHMENTS_MS))
        loop_timer_start(t, NODE_STATUS_POLL_MS);
    else
        daemon_end(d);
}

static void on_pods_shut_down(void *user)
{
    struct daemon *d = user;

    d->pods_shut_down_ms = clock_boot_ms();
    node_status_soon(d->node);
    loop_timer_init(&d->last_status, d->loop, "last status", end_after_node_status);
    loop_timer_start(&d->last_status, 0);
}

/* Without this, systemd kills the agent after the unit's TimeoutStopSec. It never shortens that time. */
static void extend_stop_timeout(const struct daemon *d)
{
    const int64_t seconds = config_shutdown_seconds(d->config) + STOP_MARGIN_S;
    AUTO(free) char *state = xasprintf("EXTEND_TIMEOUT_USEC=%lld000000", (long long)seconds);
    struct err err = ERR_INIT;

    if (service_manager_notify(state, &err) < 0)
        log_warn(mod, "cannot extend the unit's stop timeout", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

static void end_with_unknown_state(struct daemon *d, const char *reason)
{
    if (path_presence("/run/systemd/system", NULL) != PATH_ABSENT ||
        path_presence(OPENRC_RUNLEVEL, NULL) != PATH_ABSENT)
        log_warn(mod, "cannot determine whether the machine is shutting down; the pods keep running",
                 "program=%s error=" LOG_Q, d->system_state.name, LOG_QUOTE(reason));
    daemon_end(d);
}

static void begin_shutdown(struct daemon *d)
{
    log_info(mod, "the machine is shutting down; terminating pods", "groups=%zu", d->shutdown_groups_len);
    const struct k8s_object_reference node = daemon_node_reference(d);
    extend_stop_timeout(d);
    events_record(d->events, &node, EVENT_NORMAL, "Shutdown", "Shutdown manager detected shutdown event");
    node_shuts_down(d->node);
    pods_shut_down(d->runner->pods, d->shutdown_groups, d->shutdown_groups_len, on_pods_shut_down, d);
}

static void on_system_state(struct proc *p, const struct proc_exit *exit)
{
    struct daemon *d = container_of(p, struct daemon, system_state);

    /* Only the output matters, because the command fails in all states but one. systemctl prints "unknown" if its
     * query fails. */
    if (p->out.len == 0 || str_has_prefix(buf_str(&p->out), "unknown")) {
        AUTO(free) char *failure = xasprintf("exit code %d without a state: %s", exit->code, buf_str(&p->error_out));
        end_with_unknown_state(d, exit->timed_out ? "timed out" : failure);
        return;
    }
    if (!str_has_prefix(buf_str(&p->out), "stopping") && !str_has_prefix(buf_str(&p->out), "shutdown")) {
        daemon_end(d);
        return;
    }
    begin_shutdown(d);
}

void daemon_terminate(struct daemon *d)
{
    static const char *const systemd[] = { "systemctl", "is-system-running", NULL };
    static const char *const openrc[] = { "rc-status", "--runlevel", NULL };
    const char *const *argv = path_presence(OPENRC_RUNLEVEL, NULL) == PATH_PRESENT ? openrc : systemd;
    const struct proc_spec spec = { .path = argv[0], .argv = argv };
    const struct proc_opts opts = { .deadline_ms = SYSTEMCTL_MS, .capture_out = true, .capture_error = true };
    struct err err = ERR_INIT;

    if (d->terminating)
        return;
    d->terminating = true;
    proc_init(&d->system_state, d->loop, argv[0], on_system_state);
    struct config_graces graces = config_shutdown_graces(d->config);
    d->shutdown_groups = xcalloc(graces.len + 1, sizeof(*d->shutdown_groups));
    d->shutdown_groups_len = graces.len;
    for (size_t i = 0; i < graces.len; i++)
        d->shutdown_groups[i] =
            (struct pods_shutdown_group){ graces.items[i].priority, graces.items[i].seconds * 1000 };
    free(graces.items);
    if (!d->shutdown_groups_len)
        daemon_end(d);
    else if (d->config->virtual_node)
        begin_shutdown(d);
    else if (proc_start(&d->system_state, &spec, &opts, &err) < 0)
        end_with_unknown_state(d, err.msg);
}
