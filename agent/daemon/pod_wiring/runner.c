/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_wiring/runner.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "cgroups/cgroups.h"
#include "eviction/eviction.h"
#include "instance/users.h"
#include "io/local.h"
#include "io/sockets.h"
#include "pod/recover.h"
#include "probe/probes.h"
#include "selinux_labels/policy.h"
#include "volume_manager/manager.h"

/* A machine that is no node may do without. */
static bool has_resolver(const struct config *c)
{
    return !str_empty(c->resolv_conf) && (!c->guest || path_presence(c->resolv_conf, NULL) != PATH_ABSENT);
}

/* Ids that will not do are an error of each pod that wants some, too. */
static struct user_pool find_users(struct runner *r, const struct config *c, struct err *transient)
{
    struct user_pool pool = { .ids_a_pod = (uint32_t)c->ids_per_pod };
    struct err err = ERR_INIT;

    if (instance_users(c, &pool.ids, &err) < 0) {
        if (errno_is_transient(err.code))
            err_copy(transient, &err);
        log_warn("pods", "user namespaces are unavailable for pods", "error=" LOG_Q, LOG_QUOTE(err.msg));
        pool = (struct user_pool){ .why_not = r->no_users = xstrdup(err.msg) };
    }
    return pool;
}

static struct memory_policy find_memory_policy(const struct config *c, const struct node_cgroups *cgroups)
{
    const bool has_qos = config_has_memory_qos(c);
    struct sysinfo machine = { .mem_unit = 0 };

    (void)sysinfo(&machine); /* It fails only for a bad address. */
    return (struct memory_policy){
        .cgroup_v2 = node_cgroups_are_v2(cgroups),
        .limited_swap = str_eq(c->swap_behavior, "LimitedSwap"),
        .tiered_reservation = has_qos && str_eq(c->memory_reservation_policy, "TieredReservation"),
        .throttling_factor = has_qos ? c->memory_throttling_factor : 0,
        .swap_capacity_bytes = (int64_t)machine.totalswap * machine.mem_unit,
        .allocatable_bytes = (int64_t)machine.totalram * machine.mem_unit,
        .page_bytes = sysconf(_SC_PAGESIZE),
    };
}

static struct json_map borrow_default_sysctls(struct runner *r, const struct config_map *sysctls)
{
    r->default_sysctls = xcalloc(sysctls->len + 1, sizeof(*r->default_sysctls));
    for (size_t i = 0; i < sysctls->len; i++)
        r->default_sysctls[i] = (struct json_pair){ sysctls->items[i].key, sysctls->items[i].value };
    return (struct json_map){ r->default_sysctls, sysctls->len };
}

/* These facts are read only once, so a transient error sets err and fails the start. */
static void fill_settings(struct runner *r, const struct runner_opts *o, struct err *err)
{
    static const char *const features[] = { RUNNER_CLAIM_FEATURES, RUNNER_POD_FEATURES, NULL };
    const struct config *c = o->config;
    const bool has_private_bridge = c->virtual_node && c->virtual_node->network == VIRTUAL_NETWORK_BRIDGE;
    const int64_t machine_bytes = (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE);
    struct pod_settings *s = &r->settings;

    AUTO(free) char *app_armor = files_of_node("/sys/module/apparmor/parameters/enabled", KIB, err);
    r->seccomp_dir = xasprintf("%s/seccomp", c->root_dir);
    *s = (struct pod_settings){
        .root_dir = c->root_dir,
        .logs_dir = c->pod_logs_dir,
        .links_dir = o->links_dir,
        .cgroup_root = "/kubepods",
        .cluster_domain = str_empty(c->cluster_domain) ? NULL : c->cluster_domain,
        .cluster_dns = (const char *const *)c->cluster_dns,
        .resolv_conf_path = has_resolver(c) ? c->resolv_conf : NULL,
        .unsafe_sysctls = (const char *const *)c->allowed_unsafe_sysctls,
        .default_sysctls = borrow_default_sysctls(r, &c->default_pod_sysctls),
        .seccomp_dir = r->seccomp_dir,
        .seccomp_default = c->seccomp_default,
        .makes_network = str_eq(c->network_services, "builtin"),
        .lacks_host_ports = c->virtual_node && !has_private_bridge,
        .private_bridge_reason = has_private_bridge ? c->virtual_node->network_reason : NULL,
        .pids_limit = c->pod_pids_limit > 0 ? c->pod_pids_limit : 0,
        .users = find_users(r, c, err),
        .log_max_bytes = c->log_max_bytes,
        .log_max_files = c->log_max_files,
        .log_check_ms = c->log_monitor_ms,
        .old_logs_bytes = c->old_logs_bytes,
        .max_boost_ms = c->max_boost_ms,
        .allows_sleep = c->pod_sleep,
        .overcommit_factor = c->pod_sleep_overcommit,
        .image_access = { .mode = rt_access_mode_from_name(config_image_verification_policy(c)),
                          .allowlist = (const char *const *)c->image_verification_allowlist },
        .compute = { .memory_capacity_bytes = machine_bytes,
                     .host_memory_bytes = c->virtual_node ? machine_bytes : 0,
                     .cpu_period_us = c->cpu_cfs_quota_period_ms * 1000,
                     .no_cpu_quota = !c->cpu_cfs_quota,
                     .memory = find_memory_policy(c, o->cgroups) },
        .policy = { .runtime_name = str_or(c->container_id_prefix, o->runtime->containers->ops->name),
                    .host_ips = o->host_ips,
                    .host_ips_len = strv_len((char *const *)o->host_ips),
                    .is_virtual_node = c->virtual_node,
                    .restart_backoff_max_ms = c->max_restart_backoff_ms,
                    .pull_backoff_max_ms = 300000,
                    .head_start_ms = 1000,
                    .parallel_pulls_max = c->serialize_image_pulls ? 1 : (size_t)c->max_parallel_image_pulls },
        .facts = { .node_name = o->node_name,
                   .host_ips = o->host_ips,
                   .host_ips_len = strv_len((char *const *)o->host_ips) },
        .node = { .name = o->node_name,
                  .unsafe_sysctls = (const char *const *)c->allowed_unsafe_sysctls,
                  .features = features,
                  .supplemental_groups_policy = true,
                  .lacks_selinux_module = selinux_policy_lacks_module() && str_empty(c->cri_endpoint),
                  .app_armor = app_armor && app_armor[0] == 'Y' },
    };
}

static int fill_rlimit_policy(const struct config *c, struct rlimit_policy *ret, struct err *err)
{
    AUTO(free) char *nr_open = files_of_node("/proc/sys/fs/nr_open", KIB, err);
    struct rlimit_facts facts = { .may_raise = prctl(PR_CAPBSET_READ, CAP_SYS_RESOURCE, 0, 0, 0) == 1 };
    struct rlimits defaults, maximums;

    if (err->code < 0)
        return err->code;
    for (int i = 0; i < RLIMITS_COUNT; i++) {
        struct rlimit own;

        facts.own_hard[i] = getrlimit(i, &own) == 0 ? own.rlim_max : 0;
    }
    if (nr_open)
        nr_open[strcspn(nr_open, "\n")] = '\0';
    if (!nr_open || str_to_u64(nr_open, UINT64_MAX, &facts.nr_open) < 0)
        facts.nr_open = facts.own_hard[RLIMIT_NOFILE];
    if (config_rlimits(&c->rlimits, &defaults, err) < 0 || config_rlimits(&c->max_rlimits, &maximums, err) < 0)
        return err->code;
    return rlimit_policy_init(ret, &defaults, &maximums, &facts, err);
}

static void on_volume_damaged(void *pods, const char *uid)
{
    pods_refs_changed(pods, uid);
}

static struct pod_memory runner_pod_memory(struct pod_meter *m, const struct rt_sandbox *sandbox)
{
    const struct runner *r = container_of(m, struct runner, meter);
    uint64_t swap_bytes;
    const uint64_t resident_bytes = node_cgroups_pod_working_set(r->cgroups, sandbox, &swap_bytes);

    return (struct pod_memory){ (int64_t)resident_bytes, (int64_t)swap_bytes };
}

static uint64_t runner_pod_working_set(struct pod_meter *m, const struct rt_sandbox *sandbox)
{
    return (uint64_t)runner_pod_memory(m, sandbox).resident_bytes;
}

static uint64_t runner_pod_cpu_time(struct pod_meter *m, const struct rt_sandbox *sandbox)
{
    return node_cgroups_pod_cpu_ns(container_of(m, struct runner, meter)->cgroups, sandbox);
}

static void open_crash_log(const char *path, struct crash_log *ret)
{
    struct err err = ERR_INIT;

    if (path && crash_log_open(path, ret, &err) < 0)
        log_warn("pods", "cannot read the log of earlier crashes, ignoring", "error=" LOG_Q, LOG_QUOTE(err.msg));
}

int runner_new(struct loop *loop, const struct runner_opts *o, struct runner **ret, struct err *err)
{
    AUTO(runner_free) struct runner *r = NEW(struct runner);

    err_clear(err);
    fill_settings(r, o, err);
    open_crash_log(o->crash_log_path, &r->settings.crashes);
    r->csi = o->csi;
    r->cgroups = o->cgroups;
    r->meter.working_set = runner_pod_working_set;
    r->meter.memory = runner_pod_memory;
    r->meter.cpu_time = runner_pod_cpu_time;
    r->checks = checks_new(loop, o->runtime->containers);
    if (o->config->pod_sleep)
        checks_mark_probes(r->checks);
    r->providers = (struct pod_providers){
        .loop = loop,
        .runtime = o->runtime,
        .cluster = o->cluster,
        .mirrors = o->mirrors,
        .refs = o->refs,
        .volumes = pod_volumes_new(loop, &r->settings, o->csi),
        .files = pod_files_new(loop),
        .log_grace = o->log_grace_ms ? log_grace_new(&r->providers, &r->settings, o->log_grace_ms) : NULL,
        .log_retention = log_retention_new(loop, &r->settings, o->config),
        .meter = &r->meter,
        .probes = probes_new(loop, r->checks, o->cluster),
        .hooks = hooks_new(loop, r->checks, o->cluster),
        .devices = o->devices,
        .pinning = o->pinning,
        .network_policy = o->network_policy,
        .foreign_policies = o->foreign_policies,
        .services = o->services,
        .sockets = pod_sockets_new(loop, o->runtime->sandboxes),
    };
    AUTO(free) char *pods_dir = xasprintf("%s/pods", r->settings.root_dir);
    pod_files_find_directories(r->providers.files, pods_dir);
    if (o->config->early_probes) {
        r->port_lookups = port_lookups_new(o->runtime->sandboxes);
        probes_enable_early_checks(r->providers.probes);
        probes_watch_ports(r->providers.probes, r->port_lookups);
    }
    if (err->code < 0 || fill_rlimit_policy(o->config, &r->settings.rlimits, err) < 0 ||
        pod_store_new(loop, o->record_dir, &r->providers.store, err) < 0)
        return err->code;
    if (r->providers.log_grace && log_grace_load(r->providers.log_grace, err) < 0)
        return err->code;
    if (pods_new(&r->settings, &r->providers, &r->pods, err) < 0)
        return err->code;
    pod_volumes_on_damage(r->providers.volumes, on_volume_damaged, r->pods);
    r->eviction = eviction_new(loop, r->pods, &r->settings, o->runtime, o->cgroups, o->config);
    *ret = TAKE_PTR(r);
    return 0;
}

struct runner *runner_free(struct runner *r)
{
    if (!r)
        return NULL;
    log_grace_stop(r->providers.log_grace);
    eviction_free(r->eviction);
    log_retention_free(TAKE_PTR(r->providers.log_retention));
    pod_volumes_free(r->providers.volumes);
    pod_files_free(r->providers.files);
    pod_sockets_free(r->providers.sockets);
    pod_store_free(r->providers.store);
    probes_free(r->providers.probes);
    hooks_free(r->providers.hooks);
    port_lookups_free(r->port_lookups);
    checks_free(r->checks);
    log_grace_free(TAKE_PTR(r->providers.log_grace));
    pods_free(r->pods);
    free(r->settings.crashes.items);
    free(r->seccomp_dir);
    free(r->no_users);
    free(r->default_sysctls);
    free(r);
    return NULL;
}
