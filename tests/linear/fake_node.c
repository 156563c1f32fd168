/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_node.h"

#include <stdlib.h>

#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "counter.h"
#include "credentials/credentials.h"
#include "decide/containers.h"
#include "events/events.h"
#include "fake_api.h"
#include "fake_runtime.h"
#include "io/cluster.h"
#include "io/local.h"
#include "pod/pods.h"
#include "probe/probes.h"
#include "refs/refs.h"
#include "sim.h"
#include "volume_manager/manager.h"

enum { START_MS = 3000, RESTART_MS = 500, DELETION_MS = 5000 };

static struct {
    struct pod_settings settings;
    struct pod_providers providers;
    struct pod_cluster cluster;
    struct pod_cluster *api_cluster; /* It computes the patches and the events. */
    struct pods *pods;
    struct k8s_object *pod; /* as the API server has it */
    struct loop_timer watch;
    bool has_run;
} node;

static void must(int result, const struct err *err)
{
    if (result >= 0)
        return;
    log_error("test", "cannot set up the node", "error=" LOG_Q, LOG_QUOTE(err->msg));
    abort();
}

/* ---- The API server's copy of the pod ---- */

static void on_watch(struct loop_timer *timer)
{
    (void)timer;
    pods_set(node.pods, node.pod);
}

static void store_pod(const struct k8s_pod *changed)
{
    struct k8s_object *object;

    if (k8s_object_new(&k8s_pod_type, changed, NULL, &object, NULL) < 0)
        abort();
    k8s_object_unref(node.pod);
    node.pod = object;
    loop_timer_start(&node.watch, 1);
}

static void on_status(struct pod_cluster *cluster, struct k8s_object *pod, const struct k8s_pod_status *before,
                      const struct k8s_pod_status *status, pod_done_fn done, void *user)
{
    struct k8s_pod changed = *K8S_OBJECT_AS(node.pod, k8s_pod);

    (void)cluster;
    node.api_cluster->ops->status(node.api_cluster, pod, before, status, done, user);
    node.has_run |= str_eq(status->phase, "Running");
    changed.status = *status;
    store_pod(&changed);
}

static void on_event(struct pod_cluster *cluster, const struct k8s_pod *pod, const struct pod_event *event)
{
    (void)cluster;
    log_debug("test", "event", "message=" LOG_Q, LOG_QUOTE(event->message));
    node.api_cluster->ops->event(node.api_cluster, pod, event);
}

static void on_refused(struct pod_cluster *cluster, const struct k8s_pod *pod, const char *reason, const char *message)
{
    (void)cluster;
    log_debug("test", "refused", "message=" LOG_Q, LOG_QUOTE(message));
    node.api_cluster->ops->refused(node.api_cluster, pod, reason, message);
}

static void on_remove(struct pod_cluster *cluster, struct k8s_object *pod, pod_done_fn done, void *user)
{
    (void)cluster;
    node.api_cluster->ops->remove(node.api_cluster, pod, done, user);
}

static void delete_pod(void)
{
    struct k8s_pod changed = *K8S_OBJECT_AS(node.pod, k8s_pod);

    changed.metadata.deletion_timestamp = k8s_time_at(1);
    changed.metadata.deletion_grace_period_seconds = (struct opt_i64){ .has = true, .value = 2 };
    store_pod(&changed);
}

/* ---- The agent ---- */

static void on_references_changed(void *user, const char *uid)
{
    (void)user;
    pods_refs_changed(node.pods, uid);
}

static void on_references_warning(void *user, const struct k8s_pod *pod, const char *reason, const char *message)
{
    (void)user;
    node.api_cluster->ops->refused(node.api_cluster, pod, reason, message);
}

static const char *node_uid(void *user)
{
    (void)user;
    return "node-uid";
}

static void on_step(void *user)
{
    (void)user;
    counter_end_step();
}

static void init_settings(void)
{
    static const char *const host_ips[] = { "192.0.2.10", NULL };
    static const char *const all[] = { "*", NULL };
    static const char *const features[] = { "DRAExtraNodeAllocatableResources", "RestartAllContainersOnContainerExits",
                                            "VolumeBindMountOptions", NULL };

    node.settings = (struct pod_settings){
        .root_dir = "/root",
        .logs_dir = "/logs",
        .cgroup_root = "/kubepods",
        .cluster_domain = "cluster.local",
        .cluster_dns = host_ips,
        .compute = { .memory_capacity_bytes = INT64_C(8) << 30 },
        .policy = { .runtime_name = "oarsman",
                    .host_ips = host_ips,
                    .host_ips_len = 1,
                    .restart_backoff_max_ms = 300000,
                    .pull_backoff_max_ms = 300000 },
        .facts = { .node_name = "node", .host_ips = host_ips, .host_ips_len = 1 },
        .node = { .name = "node", .unsafe_sysctls = all, .features = features, .app_armor = true },
    };
}

static void init_ports(struct loop *loop)
{
    static const struct pod_cluster_ops cluster_ops = {
        .event = on_event, .refused = on_refused, .status = on_status, .remove = on_remove
    };
    static const struct refs_events refs_events = {
        .changed = on_references_changed, .warning = on_references_warning, .node_uid = node_uid, .node_name = "node"
    };
    struct events *events = events_new(&(struct events_opts){ .component = "kubelet", .host = "node" });
    struct rt_runtime *runtime = fake_runtime_new(loop, K8S_OBJECT_AS(node.pod, k8s_pod));
    struct checks *checks = checks_new(loop, runtime->containers);
    struct credentials *credentials;
    struct err err = ERR_INIT;

    checks_set_prober_program(checks, "/nonexistent"); /* No server listens here, so no check needs a prober. */
    must(credentials_new(&(struct credentials_opts){ .loop = loop }, &credentials, &err), &err);
    struct refs_api *refs = refs_api_new(NULL, &refs_events, credentials);

    node.cluster.ops = &cluster_ops;
    node.api_cluster = cluster_api_port(cluster_api_new(NULL, events, NULL, NULL));
    node.providers = (struct pod_providers){ .loop = loop,
                                             .runtime = runtime,
                                             .cluster = &node.cluster,
                                             .refs = refs_api_port(refs),
                                             .volumes = pod_volumes_new(loop, &node.settings, NULL),
                                             .files = pod_files_new(loop),
                                             .probes = probes_new(loop, checks, &node.cluster),
                                             .hooks = hooks_new(loop, checks, &node.cluster) };
    must(pod_store_new(loop, "/records", &node.providers.store, &err), &err);
    refs_api_keep(refs, node.providers.store, true);
}

/* The earlier manager is only stopped, because the ports may still have its callbacks. */
static void start_manager(void)
{
    struct err err = ERR_INIT;

    if (node.pods)
        pods_stop(node.pods);
    must(pods_new(&node.settings, &node.providers, &node.pods, &err), &err);
    counter_end_step();
    pods_set(node.pods, node.pod);
    pods_sources_ready(node.pods);
    counter_end_step();
}

bool fake_node_run_pod(struct k8s_object *pod, struct k8s_object *referenced)
{
    struct err err = ERR_INIT;
    struct loop *loop;

    log_set_level(getenv("VERBOSE") ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
    sim_reset(1);
    must(loop_new(&loop, &err), &err);
    sim_after_step(loop, on_step, NULL);
    node.pod = pod;
    loop_timer_init(&node.watch, loop, "watch", on_watch);
    fake_api_start(loop, referenced);
    init_settings();
    init_ports(loop);

    start_manager();
    sim_run_for(loop, START_MS);
    start_manager();
    sim_run_for(loop, RESTART_MS);
    delete_pod();
    sim_run_for(loop, DELETION_MS);
    return node.has_run;
}
