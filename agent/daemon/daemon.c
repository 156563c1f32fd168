/* SPDX-License-Identifier: Apache-2.0 */
/*
 * daemon.c - creates the agent's components and connects them; it decides nothing.
 *
 *   pod watch, manifests ──▶ pods ──▶ cluster (status, events, deletion), mirrors of static pods
 *   node ──▶ settings of pods (labels, allocatable), network (podCIDR)
 *   refs ──▶ pods (a referenced object has changed)
 *   server, local socket ──▶ pods (queries)
 */
#include "daemon/daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/log_format.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/version.h"
#include "daemon_private.h"
#include "health/service_manager.h"
#include "image_gc/image_gc.h"
#include "k8s/failover.h"
#include "leftovers/leftovers.h"
#include "node/resources.h"
#include "pinning/pinning.h"
#include "pod/reclaim.h"
#include "policy/policy.h"
#include "selinux_labels/policy.h"
#include "selinux_labels/relabel.h"

static const char mod[] = "agent";

static void on_config_warning(void *user, const char *text)
{
    (void)user;
    log_warn(mod, "configuration", "warning=" LOG_Q, LOG_QUOTE(text));
}

bool daemon_select_log_format(const struct config *config)
{
    const bool json = str_eq(config->log_format, "json");

    log_set_format(json ? LOG_FORMAT_JSON : LOG_FORMAT_TEXT);
    return json;
}

/* Warnings come after all settings have been read, but before config_parse() returns. */
void daemon_log_config_warning(void *config, const char *text)
{
    (void)daemon_select_log_format(config);
    log_warn("config", "configuration", "warning=" LOG_Q, LOG_QUOTE(text));
}

static void on_slow(const char *source_name, int64_t took_ms)
{
    log_warn(mod, "a callback blocked the loop", "source=%s took_ms=%lld", source_name, (long long)took_ms);
}

static void daemon_on_terminate(struct loop_signal *s, int signum)
{
    struct daemon *d = signum == SIGTERM ? container_of(s, struct daemon, terminate)
                                         : container_of(s, struct daemon, interrupt);
    log_info(mod, d->config->virtual_node ? "stopping" : "stopping; pods keep running", "signal=%d", signum);
    daemon_terminate(d);
}

/* ---- connections between components ---- */

static void on_refs_changed(void *user, const char *uid)
{
    struct daemon *d = user;
    if (d->runner) /* A failed start can run the loop without one. */
        pods_refs_changed(d->runner->pods, uid);
}

static void on_refs_warning(void *user, const struct k8s_pod *pod, const char *reason, const char *message)
{
    struct pod_cluster *cluster = cluster_api_port(((struct daemon *)user)->cluster);

    cluster->ops->refused(cluster, pod, reason, message);
}

static const char *daemon_node_uid(void *user)
{
    const struct daemon *d = user;
    const struct k8s_node *node = d->node ? node_object(d->node) : NULL;

    return node ? node->metadata.uid : NULL;
}

/* A container may have ended: its log's followers have to check again. */
static void on_status_reported(void *user, const struct k8s_pod *pod)
{
    struct daemon *d = user;

    daemon_memory_used(&d->memory);
    if (d->server)
        server_wake_logs(d->server, pod->metadata.namespace, pod->metadata.name);
}

/* Pods' settings borrow from copies, because the node's object is replaced. The copy lies in an arena of its own, which
 * replaces the one before. */
static const void *keep_copy(struct arena **arena, const struct json_type *type, const void *src)
{
    void *copy = NULL;

    arena_unref(*arena);
    *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    return json_copy(type, src, 0, *arena, &copy) == 0 ? copy : NULL; /* fails only in a full arena */
}

static void on_node_changed(void *user)
{
    static const struct json_map no_labels;
    static const struct k8s_resource_list no_resources;
    struct daemon *d = user;
    const struct k8s_node *node = node_object(d->node);
    struct pod_settings *s = &d->runner->settings;

    if (node) {
        daemon_use_pod_cidrs(d, node);
        daemon_apply_cloud_addresses(d, node);
        daemon_maintain_util_chains(d);
        mirrors_node(d->mirrors, node->metadata.uid);
        const struct json_map *labels = keep_copy(&d->labels, &json_map_type, &node->metadata.labels);
        const struct k8s_node_spec *spec = keep_copy(&d->node_spec, &k8s_node_spec_type, &node->spec);
        s->node.labels = labels ? labels : &no_labels;
        s->node.taints = spec ? spec->taints.items : NULL;
        s->node.taints_len = spec ? spec->taints.len : 0;
        s->node_read_boot_ns = node_read_boot_ns(d->node);
    }
    const struct k8s_resource_list *allocatable =
        keep_copy(&d->allocatable, &k8s_resource_list_type, node_allocatable(d->node));
    s->node.allocatable = s->facts.node_allocatable = allocatable ? allocatable : &no_resources;
    const struct k8s_quantity *memory = k8s_resource_list_get(s->node.allocatable, "memory");
    s->compute.memory.allocatable_bytes = memory ? k8s_quantity_value(memory) : 0;
    pods_settings_changed(d->runner->pods);
}

static void on_node_doubted(void *user)
{
    struct daemon *d = user;

    node_read(d->node);
}

static void report_skipped_cni_config(struct daemon *d)
{
    const char *error = rt_network_skipped_config(runtime_stack_network(d->stack));
    const uint64_t hash = *error ? str_hash(error, strlen(error)) : 0;

    if (TAKE(d->skipped_cni_config_hash, hash) != hash && hash)
        log_warn(mod, "the first CNI configuration is invalid, so new pods get the network of a later file",
                 "error=" LOG_Q, LOG_QUOTE(error));
}

static void on_network_changed(void *user)
{
    struct daemon *d = user;

    report_skipped_cni_config(d);
    if (rt_network_is_trusting(runtime_stack_network(d->stack)) && !TAKE(d->reported_trusting, true))
        log_warn(mod, "pods can use each other's addresses: this kernel has no NF_TABLES_BRIDGE", "bridge=%s",
                 d->config->bridge_name);
    node_status_soon(d->node);
    pods_settings_changed(d->runner->pods);
}

static void daemon_on_image(void *user)
{
    struct daemon *d = user;

    node_images_changed(d->node);
}

static void daemon_on_backend_change(void *user)
{
    struct daemon *d = user;

    node_runtime_changed(d->node);
}

/* ---- start ---- */

static void on_identity(void *user, const struct err *err)
{
    const struct daemon *d = user;

    if (err && errno_is_transient(err->code) && !log_is_news(clock_boot_ms(), "reload identity %d", err->code))
        return; /* Each request retries. */
    if (err)
        log_warn(mod, "cannot reload a changed file; the previous one stays in use", "what=kubeconfig error=" LOG_Q,
                 LOG_QUOTE(err->msg));
    else
        log_info(mod, "reloaded a changed file", "what=kubeconfig path=" LOG_Q, LOG_QUOTE(d->config->kubeconfig));
}

void daemon_enable_snapshots(const struct daemon *d, struct k8s_client *client)
{
    AUTO(free) char *snapshots = xasprintf("%s/" INSTANCE_SNAPSHOTS_DIR, d->config->state_dir);
    AUTO(free) char *snapshot_markers = xasprintf("%s/" INSTANCE_SNAPSHOTS_DIR, d->config->run_dir);

    k8s_watch_enable_snapshots(client, snapshots, snapshot_markers);
}

static int open_api_servers(struct daemon *d, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/" INSTANCE_SNAPSHOTS_DIR "/api-servers.json", d->config->state_dir);
    const struct k8s_access *access = k8s_client_access(d->client);
    const struct api_servers_opts opts = { .config = d->config,
                                           .client = d->client,
                                           .url = access ? access->server : str_or(d->server_url, ""),
                                           .state_path = path };

    return api_servers_new(&opts, &d->api_servers, err);
}

static int open_cluster(struct daemon *d, struct err *err)
{
    const struct k8s_client_opts opts = {
        .user_agent = "oarsman/" OARSMAN_VERSION,
        .rates = { [K8S_FOR_ANYTHING] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_STATUS] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_DELETION] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_TOKEN_REVIEWS] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_ACCESS_REVIEWS] = { d->config->api_qps, d->config->api_burst },
                   [K8S_FOR_EVENTS] = { d->config->event_qps, d->config->event_burst } },
        .on_identity = on_identity,
        .user = d,
    };
    const struct refs_events refs_events = { .changed = on_refs_changed,
                                             .warning = on_refs_warning,
                                             .node_uid = daemon_node_uid,
                                             .node_name = d->facts.name,
                                             .user = d };

    if (str_empty(d->config->kubeconfig))
        return err_set(err, -EINVAL, "--kubeconfig: expected a file (without a cluster: oarsman play)");
    if (daemon_open_client(d, &opts, err) < 0 || open_api_servers(d, err) < 0)
        return err->code;
    daemon_enable_snapshots(d, d->client);
    if (daemon_open_k3s(d, &opts, err) < 0)
        return err->code;
    d->events = events_new(&(struct events_opts){ .client = d->client, .component = "kubelet", .host = d->facts.name });
    d->cluster = cluster_api_new(d->client, d->events, on_status_reported, d);
    d->mirrors = mirrors_new(d->client, cluster_api_port(d->cluster));
    d->accounts = accounts_new(d->client);
    const struct credentials_opts credentials = { .loop = d->loop,
                                                  .root_dir = d->config->root_dir,
                                                  .providers = d->config->image_credential_providers,
                                                  .providers_dir = d->config->image_credential_providers_dir,
                                                  .accounts = accounts_port(d->accounts) };
    if (credentials_new(&credentials, &d->credentials, err) < 0)
        return err->code;
    d->refs = refs_api_new(d->client, &refs_events, d->credentials);
    return 0;
}

static void on_node_seen(void *user, const struct k8s_node *node)
{
    struct daemon *d = user;
    csi_set_node(d->csi, node);
    routes_set_node(d->routes, node);
    proxy_set_node(d->proxy, node);
}

static size_t daemon_volumes_in_use(void *user, const char **ret, size_t max)
{
    struct daemon *d = user;
    return csi_volumes_in_use(d->csi, ret, max);
}

static void on_in_use_settled(void *user)
{
    struct daemon *d = user;
    csi_in_use_settled(d->csi);
}

static bool daemon_has_csi_node(void *user)
{
    struct daemon *d = user;
    return csi_node_is_known(d->csi);
}

/* What the node's status says of volumes or devices has changed. */
static void on_node_outdated(void *user)
{
    struct daemon *d = user;

    if (d->node)
        node_status_soon(d->node);
}

/* CSI drivers mount these directories with "type: Directory". As with a kubelet, plugins in unprivileged containers may
 * create their sockets there. */
static int create_plugin_dirs(struct write_retry *retry, struct err *err)
{
    static const char *const names[] = { "plugins", "plugins_registry" };
    const struct daemon *d = container_of(retry, struct daemon, plugin_dirs);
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

/* Storage drivers, and what else registers with a node. */
static void open_plugins(struct daemon *d)
{
    AUTO(free) char *dir = xasprintf("%s/plugins_registry", d->config->root_dir);

    d->csi = csi_new(&(struct csi_opts){ .loop = d->loop,
                                         .client = d->client,
                                         .events = d->events,
                                         .root_dir = d->config->root_dir,
                                         .node_name = d->facts.name,
                                         .in_use_changed = on_node_outdated,
                                         .retry = on_refs_changed,
                                         .user = d });
    d->plugin_handlers[0] = csi_plugin_handler(d->csi);
    d->plugin_handlers[1] = devices_plugin_handler(d->devices);
    d->plugin_handlers[2] = devices_registry_handler(d->devices);
    d->plugins = plugins_new(d->loop, dir, d->plugin_handlers, ARRAY_LEN(d->plugin_handlers));
}

static void each_living_pod(void *user, void (*fn)(void *to, const struct k8s_pod *pod), void *to)
{
    struct daemon *d = user;
    struct pod_view view;

    for (size_t i = 0; d->runner && pods_next_active(d->runner->pods, &i, &view);)
        if (view.pod && !view.is_remnant &&
            !(view.status && (str_eq(view.status->phase, "Succeeded") || str_eq(view.status->phase, "Failed"))))
            fn(to, view.pod);
}

static int open_runner(struct daemon *d, struct err *err)
{
    AUTO(free) char *records = instance_records_dir(d->config);
    AUTO(free) char *devices = xasprintf("%s/devices.json", d->config->state_dir);
    AUTO(free) char *crashes = xasprintf("%s/crashes", d->config->run_dir);
    const struct devices_opts devices_opts = { .client = d->client,
                                               .root_dir = d->config->root_dir,
                                               .node_name = d->facts.name,
                                               .checkpoint_path = devices,
                                               .plugin_dir = DEVICE_PLUGIN_DIR,
                                               .changed = on_node_outdated,
                                               .pods = each_living_pod,
                                               .affinity = daemon_numa_affinity,
                                               .pinning = d->pinning,
                                               .user = d };

    if (write_retry_start(&d->plugin_dirs, d->loop, "plugin directories", create_plugin_dirs, err) < 0)
        return err->code;
    if (devices_new(d->loop, &devices_opts, &d->devices, err) < 0)
        return err_wrap(err, "device plugins");
    open_plugins(d);
    const struct runner_opts opts = {
        .config = d->config,
        .runtime = runtime_stack_runtime(d->stack),
        .cgroups = runtime_stack_cgroups(d->stack),
        .cluster = cluster_api_port(d->cluster),
        .mirrors = mirrors_port(d->mirrors),
        .refs = refs_api_port(d->refs),
        .csi = d->csi,
        .devices = d->devices,
        .pinning = pinning_port(d->pinning),
        .network_policy = policy_agent_port(d->policy),
        .node_name = d->facts.name,
        .host_ips = (const char *const *)d->facts.ips,
        .record_dir = records,
        .links_dir = "/var/log/containers",
        .log_grace_ms = d->config->deleted_logs_grace_ms,
        .crash_log_path = crashes,
    };

    if (runner_new(d->loop, &opts, &d->runner, err) < 0)
        return err->code;
    refs_api_keep(d->refs, d->runner->providers.store, d->config->keep_secrets);
    daemon_collect_leftovers(d);
    return 0;
}

static void count_starts(void *user, uint64_t *ret_good, uint64_t *ret_failed)
{
    struct daemon *d = user;
    struct pods_starts starts = pods_starts(d->runner->pods);
    *ret_good = starts.good;
    *ret_failed = starts.failed;
}

static bool daemon_has_compiled(void *user, const char *image)
{
    struct daemon *d = user;
    return runtime_stack_has_compiled(d->stack, image);
}

static uint64_t daemon_compiled_version(void *user)
{
    struct daemon *d = user;
    return runtime_stack_compilations(d->stack).version;
}

static void daemon_on_images_listed(void *user, const struct rt_image_list *images)
{
    struct daemon *d = user;

    image_gc_observe(d->image_gc, images);
}

static void daemon_list_used_images(void *user, bool with_finished, char ***ids)
{
    const struct daemon *d = user;

    pods_list_images(d->runner->pods, with_finished, ids);
}

static void open_image_gc(struct daemon *d)
{
    const struct image_gc_opts opts = {
        .config = d->config,
        .runtime = runtime_stack_runtime(d->stack),
        .events = d->events,
        .node_name = d->facts.name,
        .removed = daemon_on_image,
        .list_used = daemon_list_used_images,
        .user = d,
    };

    d->image_gc = image_gc_new(d->loop, &opts);
}

static void open_node(struct daemon *d)
{
    /* The API server passes WebSockets through: exec, attach and port forwarding. */
    static const char *const features[] = { "ExtendWebSocketsToKubelet", RUNNER_FEATURES, NULL };
    const struct node_opts opts = {
        .client = d->client,
        .events = d->events,
        .config = d->config,
        .facts = &d->facts,
        .refresh = daemon_measure_machine,
        .runtime = runtime_stack_runtime(d->stack),
        .devices = d->devices,
        .supplemental_groups_policy = true,
        .declared_features = d->config->enable_server ? features : &features[1],
        .changed = on_node_changed,
        .volumes_in_use = daemon_volumes_in_use,
        .in_use_settled = on_in_use_settled,
        .has_csi_node = daemon_has_csi_node,
        .seen = on_node_seen,
        .images_listed = daemon_on_images_listed,
        .network_policy = policy_agent_condition(d->policy),
        .pressures = eviction_conditions(d->runner->eviction),
        .starts = count_starts,
        .compiled = daemon_has_compiled,
        .compiled_version = daemon_compiled_version,
        .user = d,
    };

    struct pod_settings *settings = &d->runner->settings;
    settings->node.supplemental_groups_policy = true;
    daemon_apply_facts(d);
    d->node = node_new(&opts);
    open_image_gc(d);
    eviction_watch_node(d->runner->eviction, d->node, d->image_gc, &d->facts, d->events);
    pods_on_stale_node(d->runner->pods, on_node_doubted, d);
    rt_network_on_change(runtime_stack_network(d->stack), on_network_changed, d);
    runtime_stack_on_image(d->stack, daemon_on_image, d);
    runtime_stack_on_backend_change(d->stack, daemon_on_backend_change, d);
    on_node_changed(d); /* allocatable is known before the node is registered */
}

/* It is needed before the node has an identity, so the bootstrap kubeconfig will do as well. */
static int read_server_url(const struct config *c, char **ret, struct err *err)
{
    const char *paths[] = { c->kubeconfig, c->bootstrap_kubeconfig };

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        AUTO(k8s_access_free) struct k8s_access *access = NULL;
        struct err cause = ERR_INIT;

        if (!str_empty(paths[i]) && k8s_kubeconfig_load(paths[i], NULL, &access, &cause) == 0) {
            *ret = xstrdup(access->server);
            break;
        }
        if (err_if_transient(err, &cause) < 0) /* Without the URL the node could choose another address. */
            return cause.code;
    }
    return 0;
}

/* The PID 1 of a virtual node starts the agent with these signals blocked, so that an early one stays pending. */
static int handle_stop_signals(struct daemon *d, struct err *err)
{
    sigset_t signals;

    if (loop_signal_start(&d->terminate, d->loop, SIGTERM, daemon_on_terminate) < 0 ||
        loop_signal_start(&d->interrupt, d->loop, SIGINT, daemon_on_terminate) < 0)
        return err_set(err, -EIO, "cannot install the signal handlers");
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGTERM);
    (void)sigaddset(&signals, SIGINT);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    return 0;
}

static int daemon_start(struct daemon *d, struct err *err)
{
    const struct config_warn warn = { .fn = on_config_warning };

    if (geteuid() != 0)
        return err_set(err, -EPERM, "must be run as root, to create namespaces, mounts and cgroups");
    if (leftovers_refuse_running_kubelet(d->config, LEFTOVERS_ROOT_AND_LOGS, err) < 0 ||
        service_manager_open(err) < 0 || loop_new(&d->loop, err) < 0)
        return err->code;
    loop_on_slow(d->loop, on_slow);
    daemon_memory_init(&d->memory, d->loop);
    if (path_mkdirs(d->config->root_dir, 0755, err) < 0)
        return err_wrap(err, "--root-dir");
    if (read_server_url(d->config, &d->server_url, err) < 0)
        return err->code;
    if (machine_facts_measure(d->config, d->server_url, &d->facts, err) < 0 || open_cluster(d, err) < 0 ||
        node_resources_check(&d->facts, d->config, err) < 0 || daemon_read_certificates(d, err) < 0 ||
        runtime_stack_open(d->loop, d->config, &warn, &d->stack, err) < 0 || daemon_open_pinning(d, err) < 0 ||
        daemon_open_policy(d, err) < 0 || open_runner(d, err) < 0 || daemon_protect_machine(d, err) < 0)
        return err->code;
    runtime_stack_start_nri(d->stack, d->config);
    runtime_stack_preload_images(d->stack, d->config);
    const struct config_machine machine = { .cgroup_v2 = node_cgroups_are_v2(runtime_stack_cgroups(d->stack)),
                                            .has_swap = d->facts.swap_bytes > 0,
                                            .can_notify_systemd = service_manager_listens() };
    config_check_machine(d->config, &machine, &warn);
    if (d->facts.no_ip) { /* pods that are known start all the same */
        log_warn(mod, "this node has no address yet", "reason=" LOG_Q, LOG_QUOTE(d->facts.no_ip));
        d->unmeasurable = true;
    }
    if (daemon_restore_pod_addresses(d, err) < 0)
        return err->code;
    open_node(d);
    if (daemon_serve(d, err) < 0)
        return err->code;
    daemon_renew_certificates(d);
    report_skipped_cni_config(d);
    daemon_open_proxy_and_routes(d);
    if (pods_len(d->runner->pods) > 0) /* After a reboot, recorded pods start without the API server. */
        daemon_maintain_util_chains(d);
    daemon_watch_machine(d);
    if (d->policy)
        policy_agent_start(d->policy);
    daemon_find_pods(d);
    return handle_stop_signals(d, err);
}

int daemon_run(const struct config *config, struct err *err)
{
    static struct daemon d; /* After a failed start, workers may use it until the caller has exited. */

    d = (struct daemon){ .config = config, .awaits_cloud_addresses = !str_empty(config->cloud_provider) };
    log_set_level(config->verbosity >= 4 ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO);
    (void)signal(SIGPIPE, SIG_IGN);
    const int r = daemon_start(&d, err);
    if (r < 0)
        return r;
    log_info(mod, "started", "version=%s node=%s", build_version, d.facts.name);
    loop_run(d.loop);
    k8s_watch_flush_snapshots(d.client);
    daemon_flush_k3s(&d);
    daemon_check_leaks();
    server_free(d.server); /* Open sessions get an error status. A SPDY client takes a bare disconnect for success. */
    /* Crash-only: the next start copes with an end at any moment. An orderly one during operations would only be a
     * second way, with errors of its own. */
    _exit(EXIT_SUCCESS);
}
