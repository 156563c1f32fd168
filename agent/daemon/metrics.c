/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics.c - the page /metrics. Names, labels and bounds are the kubelet's where it has a series for the same thing:
 * dashboards and alerts do not notice the difference.
 */
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/loop_stats.h"
#include "base/mem.h"
#include "base/metric_labels.h"
#include "base/metrics.h"
#include "base/str.h"
#include "base/version.h"
#include "cgroup/cgroup.h"
#include "daemon_private.h"
#include "k8s/pod.h"
#include "k8s/rest.h"
#include "pinning/pinning.h"
#include "pod/pods.h"
#include "volume/volume.h"

/* ---- metrics that the components update ---- */

static const struct {
    struct metric *metric;
    const char *name, *help;
} recorded_metrics[] = {
    { &rt_calls, "kubelet_runtime_operations_total", "Number of container runtime operations." },
    { &rt_call_errors, "kubelet_runtime_operations_errors_total", "Number of failed runtime operations." },
    { &rt_call_seconds, "kubelet_runtime_operations_duration_seconds", "Duration of runtime operations." },
    { &pods_start_seconds, "kubelet_pod_start_duration_seconds", "Time from first seeing a pod until it runs." },
    { &pods_work_seconds, "kubelet_pod_worker_duration_seconds", "Duration of pod create and sync operations." },
    { &pods_log_check_seconds, "kubelet_pleg_relist_duration_seconds", "Duration of a scan of all containers." },
    { &pods_log_check_interval_seconds, "kubelet_pleg_relist_interval_seconds", "Interval between container scans." },
    { &rt_cgroup_seconds, "kubelet_cgroup_manager_duration_seconds", "Duration of cgroup operations." },
    { &volume_seconds, "storage_operation_duration_seconds", "Duration of volume setup." },
    { &pki_failures[PKI_CLIENT], "kubelet_certificate_manager_client_expiration_renew_errors",
      "Failures to renew the client certificate." },
    { &pki_failures[PKI_SERVING], "kubelet_server_expiration_renew_errors",
      "Failures to renew the serving certificate." },
    { &k8s_requests, "rest_client_requests_total", "Requests to the API server." },
    { &k8s_request_seconds, "rest_client_request_duration_seconds", "Duration of requests to the API server." },
};

/* A counter that appears with its first event hides that event. */
static void expect_rows(void)
{
    static const char *const calls[] = {
        "run_podsandbox",  "stop_podsandbox", "remove_podsandbox", "create_container",
        "start_container", "stop_container",  "remove_container",  "exec_sync",
        "pull_image",      "remove_image",    "image_status",
    };
    static const char *const groups[] = { "create", "update", "destroy" }, *const work[] = { "create", "sync" };

    for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
        metric_expect(&rt_calls, calls[i]);
        metric_expect(&rt_call_errors, calls[i]);
        metric_expect(&rt_call_seconds, calls[i]);
    }
    for (size_t i = 0; i < ARRAY_LEN(groups); i++)
        metric_expect(&rt_cgroup_seconds, groups[i]);
    for (size_t i = 0; i < ARRAY_LEN(work); i++)
        metric_expect(&pods_work_seconds, work[i]);
}

/* ---- metrics that are computed for each scrape ---- */

static void put_running_containers(const struct daemon *d, struct buf *out)
{
    static const char *const states[RT_CONTAINER_STATE_NR] = { "unknown", "created", "running", "exited" };
    struct rt_containers *containers = runtime_stack_runtime(d->machine.runtime)->containers;
    const struct rt_container_list list = containers->ops->list(containers, NULL);
    size_t of[RT_CONTAINER_STATE_NR] = { 0 };

    for (size_t i = 0; i < list.len; i++)
        of[list.items[i]->state]++;
    metric_head(out, "kubelet_running_containers", "gauge", "Number of containers by state.");
    for (size_t i = 0; i < RT_CONTAINER_STATE_NR; i++) {
        metric_series(out, "kubelet_running_containers", "container_state", states[i]);
        buf_printf(out, " %zu\n", of[i]);
    }
}

struct plugin_count {
    char name[64];
    size_t desired, actual;
};

static void count_volume(struct plugin_count *items, size_t *len, const struct k8s_volume *v, bool is_set_up)
{
    const char *name = volume_plugin(v);
    size_t i = 0;

    while (i < *len && !str_eq(items[i].name, name))
        i++;
    if (i == *len) {
        (void)snprintf(items[i].name, sizeof(items->name), "%s", name);
        (*len)++;
    }
    items[i].desired++;
    if (is_set_up)
        items[i].actual++;
}

static void put_volume_counts(const struct daemon *d, struct buf *out)
{
    struct plugin_count plugins[32] = { { .desired = 0 } }; /* there are ten */
    size_t len = 0;
    struct pod_view view;

    for (size_t i = 0; pods_next_active(d->pod.runner->pods, &i, &view);) {
        if (!view.pod)
            continue;
        for (size_t k = 0; k < view.pod->spec.volumes.len && len < ARRAY_LEN(plugins); k++)
            count_volume(plugins, &len, &view.pod->spec.volumes.items[k], view.sandbox_id);
    }
    metric_head(out, "volume_manager_total_volumes", "gauge", "Number of desired and actual pod volumes.");
    for (size_t i = 0; i < len; i++) {
        metric_series(out, "volume_manager_total_volumes", "plugin_name", plugins[i].name, "state",
                      "desired_state_of_world");
        buf_printf(out, " %zu\n", plugins[i].desired);
        metric_series(out, "volume_manager_total_volumes", "plugin_name", plugins[i].name, "state",
                      "actual_state_of_world");
        buf_printf(out, " %zu\n", plugins[i].actual);
    }
}

static double seconds_left(const struct daemon *d, const char *pem)
{
    int64_t from_s, until_s;

    return certificate_life(pem, &from_s, &until_s)
               ? (double)(until_s - k8s_client_wall_ns(d->cluster.client) / NS_PER_S)
               : INFINITY;
}

/* The result is INFINITY for a certificate that is absent or self-signed. */
static void certificates_left(const struct daemon *d, double *ret_client, double *ret_serving)
{
    const struct daemon_certificates *t = &d->cluster.certificates;
    const int64_t until_s = k8s_client_certificate_until_s(d->cluster.client);

    *ret_client = *ret_serving = INFINITY;
    if (t->identity_path && !t->bootstrap && until_s)
        *ret_client = (double)(until_s - k8s_client_wall_ns(d->cluster.client) / NS_PER_S);
    if (t->issued)
        *ret_serving = (double)(t->issued_until_s - k8s_client_wall_ns(d->cluster.client) / NS_PER_S);
    else if (!str_empty(d->config->tls_cert_file) && t->certificate.cert)
        *ret_serving = seconds_left(d, t->certificate.cert);
}

static void put_version(const struct daemon *d, struct buf *out)
{
    AUTO(free) char *platform = xasprintf("linux/%s", d->machine.facts.architecture);

    metric_head(out, "kubelet_node_name", "gauge", "The node's name. The value is always 1.");
    metric_series(out, "kubelet_node_name", "node", d->machine.facts.name);
    buf_puts(out, " 1\n");
    metric_head(out, "kubernetes_build_info", "gauge", "The version of Kubernetes. The value is always 1.");
    metric_series(out, "kubernetes_build_info", "git_version", node_kubernetes_version(d->node.status), "platform",
                  platform);
    buf_puts(out, " 1\n");
    metric_head(out, "oarsman_build_info", "gauge", "The version of oarsman. The value is always 1.");
    metric_series(out, "oarsman_build_info", "version", build_version);
    buf_puts(out, " 1\n");
}

static void put_longest_callbacks(const struct daemon *d, struct buf *out)
{
    static const char name[] = "oarsman_loop_longest_callback_seconds";
    const struct loop_stats stats = loop_stats(d->loop);

    metric_head(out, name, "gauge", "The longest callback of the event loop since the agent started.");
    metric_series(out, name, "clock", "cpu", "source", stats.cpu.source);
    buf_printf(out, " %.6f\n", (double)stats.cpu.ns / NS_PER_S);
    metric_series(out, name, "clock", "wall", "source", stats.wall.source);
    buf_printf(out, " %.6f\n", (double)stats.wall.ns / NS_PER_S);
}

void daemon_put_metrics(void *user, struct buf *out)
{
    struct daemon *d = user;
    const struct pods_starts starts = pods_starts(d->pod.runner->pods);
    const struct runtime_stack_compilations wasm = runtime_stack_compilations(d->machine.runtime);
    AUTO(fclose) FILE *statm = fopen("/proc/self/statm", "re");
    double client_s, serving_s;
    unsigned long size = 0, resident = 0;
    uint64_t running_pods = 0;
    struct rusage used;
    struct pod_view view;

    if (!statm || fscanf(statm, "%lu %lu", &size, &resident) != 2)
        size = resident = 0;
    (void)getrusage(RUSAGE_SELF, &used);
    certificates_left(d, &client_s, &serving_s);
    for (size_t i = 0; pods_next_active(d->pod.runner->pods, &i, &view);) {
        if (view.sandbox_id)
            running_pods++;
    }
    const struct {
        const char *name, *type, *help;
        double value;
    } metrics[] = {
        { "kubelet_running_pods", "gauge", "Pods that have a sandbox.", (double)running_pods },
        { "kubelet_desired_pods", "gauge", "Pods known to this node.", (double)pods_len(d->pod.runner->pods) },
        { "kubelet_started_containers_total", "counter", "Containers that were started.",
          (double)(starts.good + starts.failed) },
        { "kubelet_started_containers_errors_total", "counter", "Containers that failed to start.",
          (double)starts.failed },
        { "kubelet_started_user_namespaced_pods_total", "counter", "Pods started with a user namespace of their own.",
          (double)starts.with_users },
        { "kubelet_started_user_namespaced_pods_errors_total", "counter", "User-namespaced pods that failed to start.",
          (double)starts.with_users_failed },
        { "kubelet_node_config_error", "gauge", "Always 0, because a configuration error prevents startup.", 0 },
        { "kubelet_certificate_manager_client_ttl_seconds", "gauge", "Seconds until the client certificate expires.",
          client_s },
        { "kubelet_certificate_manager_server_ttl_seconds", "gauge", "Seconds until the serving certificate expires.",
          serving_s },
        { "oarsman_node_ready", "gauge", "Whether the node is Ready, as last computed.", node_ready(d->node.status) },
        { "oarsman_events_dropped_total", "counter", "Events that were not sent.",
          (double)events_dropped(d->cluster.events) },
        { "oarsman_heap_allocated_bytes", "gauge", "Heap memory that the agent has allocated and not freed.",
          (double)daemon_heap_bytes() },
        { "oarsman_wasm_cache_hits_total", "counter", "Hits in the compiled module cache.", (double)wasm.hits },
        { "oarsman_wasm_compilations_total", "counter", "Modules that were compiled.", (double)wasm.done },
        { "oarsman_wasm_compile_failures_total", "counter", "Modules that could not be compiled.",
          (double)wasm.failed },
        { "process_cpu_seconds_total", "counter", "CPU time of the agent.",
          (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
              (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6 },
        { "process_resident_memory_bytes", "gauge", "Resident memory of the agent.",
          (double)resident * (double)sysconf(_SC_PAGESIZE) },
        { "process_virtual_memory_bytes", "gauge", "Address space of the agent.",
          (double)size * (double)sysconf(_SC_PAGESIZE) },
    };
    put_version(d, out);
    for (size_t i = 0; i < ARRAY_LEN(metrics); i++) {
        metric_head(out, metrics[i].name, metrics[i].type, metrics[i].help);
        buf_printf(out, isinf(metrics[i].value) ? "%s +Inf\n" : "%s %.17g\n", metrics[i].name, metrics[i].value);
    }
    put_longest_callbacks(d, out);
    put_running_containers(d, out);
    put_volume_counts(d, out);
    if (d->config->pod_sleep)
        daemon_put_sleep_metrics(d, out);
    daemon_put_network_metrics(user, out);
    eviction_metrics(d->pod.runner->eviction, out);
    pinning_write_metrics(d->resources.pinning, out);
    api_servers_write_metrics(d->cluster.api_servers, out);
    refs_api_write_metrics(d->sources.refs, out);
    expect_rows();
    for (size_t i = 0; i < ARRAY_LEN(recorded_metrics); i++)
        metric_write(recorded_metrics[i].metric, recorded_metrics[i].name, recorded_metrics[i].help, out);
}
