/* SPDX-License-Identifier: Apache-2.0 */
/*
 * machine.c - sets up agent/machine, and handles changes to the machine while the agent runs.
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

#include "base/err.h"
#include "base/limits.h"
#include "base/local_addresses.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "cgroups/pods_unit.h"
#include "daemon_private.h"
#include "decide/oom.h"
#include "health/health.h"
#include "health/service_manager.h"
#include "machine_info/kernel.h"
#include "machine_info/oom_watcher.h"
#include "node_status/resources.h"
#include "selinux_labels/policy.h"
#include "selinux_labels/relabel.h"

static const char mod[] = "agent";

enum { ADDRESS_SETTLE_MS = 500 }; /* A DHCP lease adds an address first, and a route afterwards. */

/* ---- addresses and capacity ---- */

int daemon_measure_machine(struct daemon *d, struct err *err)
{
    return machine_facts_measure(d->config, d->cluster.server_url, &d->machine.facts, err);
}

/* The settings borrow from the facts, so they are updated before anything else runs. */
void daemon_apply_facts(struct daemon *d)
{
    struct pod_settings *s = &d->pod.runner->settings;
    char **host_ips = d->node.cloud_ips ? d->node.cloud_ips : d->machine.facts.ips;

    s->policy.host_ips = s->facts.host_ips = (const char *const *)host_ips;
    s->policy.host_ips_len = s->facts.host_ips_len = strv_len(host_ips);
    s->all_pods = node_pods_limits(&d->machine.facts, d->config);
    s->compute.memory_capacity_bytes = d->machine.facts.memory_bytes;
    s->compute.memory.swap_capacity_bytes = d->machine.facts.swap_bytes;
    rt_network_set_host(runtime_stack_network(d->machine.runtime), d->machine.facts.ips[0]);
}

struct measurement {
    const struct config *config;
    const char *server_url;
    struct machine_facts *facts;
};

/* Returns whether anything has changed. */
static bool follow_measurement(struct daemon *d, struct machine_facts *now, const struct err *err)
{
    AUTO(free) char *address = xstrdup(d->machine.facts.ips[0]);
    const char *reason = err ? err->msg : now->no_ip;

    if (reason && !d->machine.reported_measure_error)
        log_warn(mod, "cannot read the machine's capacity or address; the last values stay in use", "error=" LOG_Q,
                 LOG_QUOTE(reason));
    d->machine.reported_measure_error = reason != NULL;
    if (err)
        return false;
    if (!machine_facts_follow(&d->machine.facts, now))
        return false;
    daemon_apply_facts(d);
    if (!str_eq(address, d->machine.facts.ips[0]))
        log_info(mod, "the node's address has changed", "was=%s is=%s", str_or(address, "none"),
                 d->machine.facts.ips[0]);
    daemon_renew_addresses(d);
    pods_settings_changed(d->pod.runner->pods);
    return true;
}

static int run_measurement(void *request, struct err *err)
{
    struct measurement *m = request;

    return machine_facts_measure(m->config, m->server_url, m->facts, err);
}

static void measure_until_current(void *user)
{
    struct daemon *d = user;

    while (TAKE(d->machine.facts_are_stale, false)) {
        AUTO(free) char *server_url = xstrdup(d->cluster.server_url);
        AUTO(machine_facts_done) struct machine_facts facts = { 0 };
        struct measurement m = { d->config, server_url, &facts };
        struct err err = ERR_INIT;

        const int r = fiber_run_on_worker(WORKER_READ, run_measurement, &m, &err);
        if (follow_measurement(d, &facts, r < 0 ? &err : NULL))
            node_status_soon(d->node.status);
    }
}

void daemon_refresh_machine(void *user)
{
    struct daemon *d = user;

    d->machine.facts_are_stale = true;
    if (fiber_group_is_empty(&d->machine.measurement))
        fiber_spawn(&d->machine.measurement, d->loop, "machine facts", measure_until_current, d);
}

/* ---- limits ---- */

static void record_enforcement(struct daemon *d, const struct err *err, const char *done, const char *failed)
{
    const struct k8s_object_reference node = daemon_node_reference(d);

    if (err)
        events_record(d->cluster.events, &node, EVENT_WARNING, "FailedNodeAllocatableEnforcement", "%s: %s", failed,
                      err->msg);
    else
        events_record(d->cluster.events, &node, EVENT_NORMAL, "NodeAllocatableEnforced", "%s", done);
}

static void on_pods_limited(void *user, const struct err *err)
{
    struct daemon *d = user;

    record_enforcement(d, err, "Updated Node Allocatable limit across pods",
                       "Failed to update Node Allocatable Limits [\"kubepods\"]");
    if (!err)
        eviction_pods_limit_changed(d->pod.runner->eviction);
}

static void on_pods_protected(void *user, int64_t min_bytes, int64_t low_bytes)
{
    const struct daemon *d = user;
    struct rt_resources limits = d->pod.runner->settings.all_pods;

    limits.memory_min_bytes = min_bytes ? min_bytes : -1;
    limits.memory_low_bytes = low_bytes ? low_bytes : -1;
    pods_unit_set_limits(d->machine.pods_unit, &limits);
}

enum { QOS_REFRESH_MS = 60 * 1000 }; /* the kubelet's period */

static void on_qos_refresh(struct loop_timer *t)
{
    const struct daemon *d = container_of(t, struct daemon, machine.qos_refresh);

    pods_rewrite_qos_cgroups(d->pod.runner->pods);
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

int daemon_apply_node_limits(struct daemon *d, struct err *err)
{
    const struct config *c = d->config;
    const struct node_cgroups *cgroups = runtime_stack_cgroups(d->machine.runtime);
    AUTO(free) char *score = xasprintf("%lld", (long long)c->oom_score_adj);
    struct err write_err = ERR_INIT;

    if (file_write_value(AT_FDCWD, "/proc/self/oom_score_adj", score, &write_err) < 0)
        log_warn(mod, "cannot set oomScoreAdj", "error=" LOG_Q, LOG_QUOTE(write_err.msg));
    pods_on_limited(d->pod.runner->pods, on_pods_limited, d);
    d->machine.pods_unit = pods_unit_new(d->loop, node_cgroups_root(cgroups));
    loop_timer_init(&d->machine.qos_refresh, d->loop, "QoS refresh", on_qos_refresh);
    loop_timer_start(&d->machine.qos_refresh, QOS_REFRESH_MS);
    pods_on_protected(d->pod.runner->pods, on_pods_protected, d);
    const int r =
        limit_reserved(d, "system-reserved", "system reserved", c->system_reserved_cgroup, &c->system_reserved, err);
    if (r < 0)
        return r;
    return limit_reserved(d, "kube-reserved", "kube reserved", c->kube_reserved_cgroup, &c->kube_reserved, err);
}

/* ---- the kernel ---- */

void daemon_set_kernel_parameters(struct daemon *d)
{
    struct err err = ERR_INIT;

    if (d->config->protect_kernel_defaults || !machine_is_own())
        return;
    if (machine_set_kernel_parameters("/proc/sys", &err) < 0)
        log_warn(mod, "cannot set a kernel parameter", "error=" LOG_Q, LOG_QUOTE(err.msg));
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

    if (d->pod.runner)
        pods_note_oom_kill(d->pod.runner->pods, &kill);
    if (!victim->is_system_wide)
        return;
    log_warn(mod, "the machine ran out of memory, and the kernel killed a process", "process=" LOG_Q " pid=%lld",
             LOG_QUOTE(victim->name), (long long)victim->pid);
    events_record(d->cluster.events, &node, EVENT_WARNING, "SystemOOM",
                  "System OOM encountered, victim process: %s, pid: %lld", victim->name, (long long)victim->pid);
}

static void watch_oom_kills(struct daemon *d)
{
    struct err err = ERR_INIT;

    if (oom_watcher_new(d->loop, "/dev/kmsg", on_oom_kill, d, &d->machine.oom_watcher, &err) < 0)
        log_warn(mod, "cannot read the kernel's log; some OOM kills will get no event", "error=" LOG_Q,
                 LOG_QUOTE(err.msg));
}

/* ---- changes of addresses ---- */

static void on_addresses_settled(struct loop_timer *t)
{
    daemon_refresh_machine(container_of(t, struct daemon, machine.address_debounce));
}

static void on_address(struct loop_fd *f, int events)
{
    struct daemon *d = container_of(f, struct daemon, machine.address_changes);
    AUTO(local_addresses_done) struct local_addresses changed = { .len = 0 };
    char datagram[8192];
    bool missed = false;

    (void)events;
    /* The interface of every pod gets a link-local address, which the parser omits: it cannot become the node's. */
    for (;;) {
        const ssize_t n = recv(f->fd, datagram, sizeof(datagram), 0);

        if (n < 0 && errno == ENOBUFS) { /* The kernel has dropped messages. */
            missed = true;
            continue;
        }
        if (n <= 0)
            break;
        if (local_addresses_parse(datagram, (size_t)n, &changed) < 0)
            missed = true;
    }
    if ((changed.len || missed) && !loop_timer_running(&d->machine.address_debounce))
        loop_timer_start(&d->machine.address_debounce, ADDRESS_SETTLE_MS);
}

/* If the netlink subscription fails, the next status update still detects an address change. */
static void watch_machine_addresses(struct daemon *d)
{
    const struct sockaddr_nl groups = { .nl_family = AF_NETLINK, .nl_groups = RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR };
    AUTO(close) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);

    loop_timer_init(&d->machine.address_debounce, d->loop, "addresses", on_addresses_settled);
    loop_fd_init(&d->machine.address_changes, d->loop, "addresses", on_address);
    if (fd < 0)
        return;
    if (bind(fd, (const struct sockaddr *)&groups, sizeof(groups)) < 0)
        return;
    if (loop_fd_start(&d->machine.address_changes, fd, LOOP_READ) == 0)
        (void)TAKE_FD(fd); /* The socket stays open until the agent exits. */
}

void daemon_watch_machine(struct daemon *d)
{
    watch_machine_addresses(d);
    watch_oom_kills(d);
}

/* ---- the container runtime ---- */

static void on_config_warning(void *user, const char *text)
{
    (void)user;
    log_warn(mod, "configuration", "warning=" LOG_Q, LOG_QUOTE(text));
}

static const struct config_warn log_config_warning = { .fn = on_config_warning };

int daemon_open_runtime(struct daemon *d, struct err *err)
{
    return runtime_stack_open(d->loop, d->config, &log_config_warning, &d->machine.runtime, err);
}

void daemon_start_nri(struct daemon *d)
{
    runtime_stack_start_nri(d->machine.runtime, d->config);
}

void daemon_preload_images(struct daemon *d)
{
    runtime_stack_preload_images(d->machine.runtime, d->config);
}

void daemon_warn_about_machine(struct daemon *d)
{
    const struct machine_facts *facts = &d->machine.facts;
    const struct config_machine machine = { .cgroup_v2 = node_cgroups_are_v2(runtime_stack_cgroups(d->machine.runtime)),
                                            .has_swap = facts->swap_bytes > 0,
                                            .can_notify_systemd = service_manager_listens() };

    config_check_machine(d->config, &machine, &log_config_warning);
    if (facts->no_ip) { /* This is no error, because recorded pods start without an address. */
        log_warn(mod, "this node has no address yet", "reason=" LOG_Q, LOG_QUOTE(facts->no_ip));
        d->machine.reported_measure_error = true;
    }
}

/* ---- plugins ---- */

/* CSI drivers mount these directories with "type: Directory". As with a kubelet, plugins in unprivileged containers may
 * create their sockets there. */
static int create_plugin_dirs(struct write_retry *retry, struct err *err)
{
    static const char *const names[] = { "plugins", "plugins_registry" };
    const struct daemon *d = container_of(retry, struct daemon, machine.plugin_dirs);
    const struct selinux_defaults *defaults = selinux_policy_defaults();

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        AUTO(free) char *dir = xasprintf("%s/%s", d->config->root_dir, names[i]);
        int r = path_mkdirs(dir, 0750, err);

        if (errno_is_transient(r) || state_file_disk_refuses(r))
            return r;
        if (r == 0 && defaults)
            r = selinux_relabel_file(dir, defaults->shared_file, err);
        if (r < 0)
            log_warn(mod, "plugins may be unable to register", "error=" LOG_Q, LOG_QUOTE(err->msg));
        err_clear(err);
    }
    return 0;
}

int daemon_create_plugin_dirs(struct daemon *d, struct err *err)
{
    return write_retry_start(&d->machine.plugin_dirs, d->loop, "plugin directories", create_plugin_dirs, err);
}

void daemon_discover_plugins(struct daemon *d)
{
    AUTO(free) char *dir = xasprintf("%s/plugins_registry", d->config->root_dir);

    d->machine.plugin_handlers[0] = csi_plugin_handler(d->storage.csi);
    d->machine.plugin_handlers[1] = devices_plugin_handler(d->resources.devices);
    d->machine.plugin_handlers[2] = devices_registry_handler(d->resources.devices);
    d->machine.plugins = plugins_new(d->loop, dir, d->machine.plugin_handlers, ARRAY_LEN(d->machine.plugin_handlers));
}

/* ---- health ---- */

static void daemon_on_stall(void *user, const char *stall)
{
    const struct daemon *d = user;
    AUTO(free) char *message = stall ? xasprintf(HEALTH_NOT_READY_PREFIX "%s", stall) : NULL;

    node_set_stall(d->node.status, message);
}

int daemon_open_health(struct daemon *d, struct err *err)
{
    const struct health_opts opts = {
        .stall_timeout_ms = d->config->stall_timeout_ms,
        .changed = daemon_on_stall,
        .user = d,
        .plain_listener_fd = server_listener_fd(d->server.kubelet_api, SERVER_PLAIN),
        .kubeconfig = d->config->kubeconfig,
        .identity_file = d->cluster.certificates.identity_path,
        .node_name = d->machine.facts.name,
    };

    return health_new(d->loop, &opts, &d->machine.health, err);
}
