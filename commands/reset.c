/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reset.c - "oarsman reset": removes all that agents, plays and "oarsman join" have left on this machine.
 *
 * Each agent and play is registered (instance/registry.h). Images and claim directories belong to the user: they
 * go only on request.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent_service.h"
#include "base/certificate.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "command.h"
#include "csi/csi.h"
#include "instance/layout.h"
#include "instance/registry.h"
#include "join/files.h"
#include "leftovers/leftovers.h"
#include "logs/deleted_logs.h"
#include "network/collect.h"
#include "pinning/pinning.h"
#include "pod_wiring/runner.h"
#include "policy/policy.h"
#include "refs/refs.h"
#include "routes/routes.h"
#include "runtime/stack.h"

#define DEFAULT_STATE_DIR "/var/lib/oarsman"
#define LINKS_DIR         "/var/log/containers"

/* PATIENCE: since the last pod has gone. A kernel that cannot end a process will not do so later either. */
enum { CHECK_MS = 20, PATIENCE_MS = 20000, CONNECT_CHECKS = 100 };

struct reset {
    struct command_line line;
    bool yes, images, volumes;
    const char *state_dir, *config;
    char **state_dirs; /* of all places, and the default */
    char **seen;       /* a line for each place */
    size_t found, pods_ended;
    bool failed;
    bool has_abandoned; /* An instance had pods or operations left, so its memory has not been freed. */
};

/* ---- one place: ends its pods as an agent ends those that no source lists, then removes what it made around them ----
 * */

struct clear {
    struct pod_cluster port;
    struct loop *loop;
    struct loop_timer check, patience;
    struct runtime_stack *stack;
    struct refs_static *refs;
    struct csi *csi;
    struct runner *runner;
    struct leftovers *leftovers;
    size_t left, ended; /* pods, at the last check */
    unsigned checks;
    char **failures; /* a line for each thing that stays */
};

static void clear_failed(void *user, const char *text)
{
    struct clear *c = user;

    for (char **line = c->failures; *line; line++)
        if (str_eq(*line, text)) /* each attempt reports it again */
            return;
    strv_push(&c->failures, text);
}

/* Of all events, only these failures matter here. */
static void clear_on_event(struct pod_cluster *port, const struct k8s_pod *pod, const struct pod_event *e)
{
    AUTO(free) char *text = xasprintf("pod %s: %s", pod->metadata.name, str_or(e->message, ""));

    if (e->reason_id == REASON_FAILED_KILL)
        clear_failed(container_of(port, struct clear, port), text);
}

static const struct pod_cluster_ops clear_ops = { .event = clear_on_event };

static void clear_evict_all(struct clear *c)
{
    struct pod_view view;

    for (size_t i = 0; pods_next(c->runner->pods, &i, &view);)
        (void)pods_evict(c->runner->pods, view.uid, "Reset", "All pods on this machine are being removed.", NULL, 0);
}

static void clear_report_volumes(struct clear *c)
{
    struct err err = ERR_INIT;

    if (csi_progress(c->csi, &err) != 0)
        clear_failed(c, err.code ? err.msg : "a CSI volume is still being unmounted");
}

/* A CRI runtime can have sandboxes from before a reboot, which no route names. One that is down is not awaited. */
static bool clear_awaits_backend(struct clear *c)
{
    struct rt_runtime *backend;

    for (size_t i = 0; (backend = rt_backend_at(runtime_stack_runtime(c->stack), i)); i++)
        if (backend->health(backend).lists_are_stale)
            return c->checks++ < CONNECT_CHECKS;
    return false;
}

static void clear_on_check(struct loop_timer *t)
{
    struct clear *c = container_of(t, struct clear, check);
    size_t left = pods_len(c->runner->pods);

    if (left < c->left) {
        c->ended += c->left - left;
        loop_timer_start(&c->patience, PATIENCE_MS);
    }
    c->left = left;
    clear_evict_all(c); /* also those that the runtime alone knows, which come later */
    if (left || clear_awaits_backend(c) || leftovers_busy(c->leftovers) || csi_progress(c->csi, NULL) > 0)
        loop_timer_start(&c->check, CHECK_MS);
    else
        loop_stop(c->loop);
}

static void clear_on_patience(struct loop_timer *t)
{
    struct clear *c = container_of(t, struct clear, patience);
    struct pod_view view;

    if (leftovers_busy(c->leftovers)) { /* CNI plugins have their own deadline. */
        loop_timer_start(t, PATIENCE_MS);
        return;
    }
    for (size_t i = 0; pods_next(c->runner->pods, &i, &view);) {
        AUTO(free)
        char *text = xasprintf("pod %s (%s) does not terminate", str_or(view.name, "without a name"), view.uid);
        clear_failed(c, text);
        struct rt_runtime *backend = rt_backend_of(runtime_stack_runtime(c->stack), view.uid, NULL);
        if (backend && backend->health(backend).lists_are_stale)
            clear_failed(c, backend->health(backend).runtime_message);
    }
    loop_stop(c->loop);
}

/* A plugin that cannot work any more must not keep the machine in its cluster. */
static void clear_warn_of_attachment(void *user, const char *message)
{
    (void)user;
    (void)fprintf(stderr, "oarsman reset: warning: %s\n", message);
}

static int clear_begin(struct clear *c, const struct config *config, struct err *err)
{
    static const char *const no_ips[] = { NULL };
    AUTO(free) char *records = instance_records_dir(config);
    const struct config_warn warn = { clear_failed, c };

    if (loop_new(&c->loop, err) < 0 || runtime_stack_open(c->loop, config, &warn, &c->stack, err) < 0)
        return err->code;
    /* The warnings of a stack that has opened are about features that new pods would lack, so they are not failures. */
    strv_free(c->failures);
    c->failures = strv_new();
    rt_network_release_all(runtime_stack_network(c->stack), clear_warn_of_attachment, NULL);
    c->refs = refs_static_new(c->loop, NULL, 0, NULL);
    /* The drivers end with the other pods, so their volumes are unmounted without them, as by "kubeadm reset". */
    c->csi = csi_new(&(struct csi_opts){ .loop = c->loop, .root_dir = config->root_dir, .node_name = "" });
    csi_pods_known(c->csi);
    const struct runner_opts opts = {
        .config = config,
        .runtime = runtime_stack_runtime(c->stack),
        .cgroups = runtime_stack_cgroups(c->stack),
        .cluster = &c->port,
        .refs = refs_static_port(c->refs),
        .csi = c->csi,
        .node_name = "",
        .host_ips = no_ips,
        .record_dir = records,
        .links_dir = config->guest ? NULL : LINKS_DIR,
    };
    if (runner_new(c->loop, &opts, &c->runner, err) < 0)
        return err->code;
    const struct leftovers_opts leftovers = { .config = config,
                                              .runtime = runtime_stack_runtime(c->stack),
                                              .network = runtime_stack_network(c->stack),
                                              .pods = c->runner->pods,
                                              .spares_kubelet = true,
                                              .warn = warn };
    c->leftovers = leftovers_new(c->loop, &leftovers);
    leftovers_sources_ready(c->leftovers);
    loop_timer_init(&c->check, c->loop, "clear", clear_on_check);
    loop_timer_init(&c->patience, c->loop, "patience", clear_on_patience);
    clear_evict_all(c); /* before they are found to be in no source, which would give them their grace */
    pods_sources_ready(c->runner->pods);
    c->left = pods_len(c->runner->pods);
    loop_timer_start(&c->check, CHECK_MS);
    loop_timer_start(&c->patience, PATIENCE_MS);
    return 0;
}

/* A kubelet, too, removes links to logs that are gone, whichever program made them. */
static int remove_dead_link(int dir_fd, const char *name, void *user)
{
    struct stat target;

    (void)user;
    if (fstatat(dir_fd, name, &target, 0) < 0 && errno == ENOENT)
        (void)unlinkat(dir_fd, name, 0);
    return 0;
}

static int remove_empty_directory(int dir_fd, const char *name, void *user)
{
    (void)user;
    (void)unlinkat(dir_fd, name, AT_REMOVEDIR);
    return 0;
}

static void remove_logs_in_grace_period(const char *logs_dir)
{
    AUTO(deleted_pods_done) struct deleted_pods pods = { .len = 0 };

    (void)deleted_logs_list_marked(logs_dir, &pods, NULL);
    for (size_t i = 0; i < pods.len; i++)
        (void)path_remove_tree(pods.items[i].path, NULL);
}

/* What a node has beside its pods. Folders that a kubelet shares go only when they are empty. */
static void clear_node(const struct config *config)
{
    AUTO(free) char *devices = xasprintf("%s/devices.json", config->state_dir);
    AUTO(free) char *range = xasprintf("%s/pod-cidr", config->state_dir);
    AUTO(free) char *addresses = xasprintf("%s/cloud-addresses", config->state_dir);
    AUTO(free) char *drivers = xasprintf("%s/plugins/kubernetes.io/csi", config->root_dir);
    AUTO(free) char *block_volumes = xasprintf("%s/volumeDevices", drivers);
    AUTO(free) char *deleted_logs = xasprintf("%s/" DELETED_LOGS_DIR, config->pod_logs_dir);
    static const char *const sockets[] = { "/device-plugins/kubelet.sock", "/pod-resources/kubelet.sock",
                                           "/pods-api/pods-api.sock" };
    static const char *const shared[] = { "/pods",
                                          "/device-plugins",
                                          "/pod-resources",
                                          "/pods-api",
                                          "/plugins_registry",
                                          "/plugins/kubernetes.io/csi",
                                          "/plugins/kubernetes.io/local-volume/mounts",
                                          "/plugins/kubernetes.io/local-volume",
                                          "/plugins/kubernetes.io",
                                          "/plugins",
                                          "" };

    (void)pinning_remove_files(config, NULL);
    (void)policy_agent_uninstall(NULL, config->state_dir, &(struct err)ERR_INIT);
    (void)routes_remove_encryption(NULL, config->state_dir, &(struct err)ERR_INIT);
    state_file_remove(devices);
    state_file_remove(range);
    state_file_remove(addresses);
    remove_logs_in_grace_period(config->pod_logs_dir);
    (void)path_each(LINKS_DIR, remove_dead_link, NULL, NULL);
    (void)path_each(block_volumes, remove_empty_directory, NULL, NULL);
    (void)path_each(drivers, remove_empty_directory, NULL, NULL);
    for (size_t i = 0; i < ARRAY_LEN(sockets); i++) {
        AUTO(free) char *path = xasprintf("%s%s", config->root_dir, sockets[i]);
        (void)unlink(path);
    }
    for (size_t i = 0; i < ARRAY_LEN(shared); i++) {
        AUTO(free) char *dir = xasprintf("%s%s", config->root_dir, shared[i]);
        (void)rmdir(dir);
    }
    (void)path_remove_tree(deleted_logs, NULL);
    (void)rmdir(config->pod_logs_dir);
    (void)rmdir(LINKS_DIR);
}

static bool clear_serving_key(struct clear *c, const struct config *config)
{
    AUTO(free) char *certificates = config_cert_dir(config);
    struct err err = ERR_INIT;

    if (certificate_forget_self_signed(certificates, &err) == 0)
        return true;
    clear_failed(c, err.msg);
    return false;
}

/* Closing the stack runs the loop, in which the timers of a pod and the end of an operation would use the freed
 * backends. If either is left, this returns false and frees nothing, and the loop must not run again. */
static bool clear_end(struct clear *c, const struct config *config)
{
    const bool has_pods = c->runner && pods_len(c->runner->pods) > 0; /* They have used up the patience. */

    if (!runtime_stack_settle(c->stack, has_pods ? 0 : PATIENCE_MS)) {
        clear_failed(c, "an operation of the container runtime has not finished");
        return false;
    }
    if (has_pods)
        return false;
    const bool keeps_key = !*c->failures && !clear_serving_key(c, config);

    if (c->runner && !keeps_key) /* The next reset finds only an instance that is still registered. */
        runtime_stack_remove(c->stack);
    else
        runtime_stack_close(c->stack);
    if (!*c->failures)
        clear_node(config);
    runner_free(c->runner);
    csi_free(c->csi);
    refs_static_free(c->refs);
    loop_free(c->loop);
    return true;
}

static int clear_place(void *user, const struct instance_info *place)
{
    const struct config *config = &place->config;
    struct reset *r = user;
    struct clear c = { .port = { .ops = &clear_ops }, .failures = strv_new() };
    struct err err = ERR_INIT;

    if (clear_begin(&c, config, &err) < 0) {
        if (c.stack || path_presence(config->run_dir, NULL) != PATH_ABSENT) /* else there was no pod either */
            clear_failed(&c, err.msg);
    } else {
        loop_run(c.loop);
        clear_report_volumes(&c);
        loop_timer_stop(&c.check);
        loop_timer_stop(&c.patience);
        leftovers_free(c.leftovers);
        pods_stop(c.runner->pods);
    }
    if (!clear_end(&c, config))
        r->has_abandoned = true;
    r->pods_ended += c.ended;
    for (char **line = c.failures; *line; line++)
        r->failed = command_fail("reset", "%s: %s", config->run_dir, *line);
    strv_free(c.failures);
    return 0;
}

/* ---- all places ---- */

static int count_entry(int dirfd, const char *name, void *user)
{
    (void)dirfd;
    (void)name;
    ++*(size_t *)user;
    return 0;
}

static void add_state_dir(struct reset *r, const char *dir)
{
    for (char **known = r->state_dirs; *known; known++)
        if (str_eq(*known, dir))
            return;
    strv_push(&r->state_dirs, dir);
}

static int inspect_place(void *user, const struct instance_info *place)
{
    struct reset *r = user;
    AUTO(free) char *records = instance_records_dir(&place->config);
    const char *kind = place->config.guest ? "play" : "agent";
    struct err err = ERR_INIT;
    size_t pods = 0;

    add_state_dir(r, place->config.state_dir);
    if (place->alive) {
        AUTO(free) char *stop = agent_service_stop_command(place->pid);
        (void)command_fail("reset", "the %s in %s is still running (pid %lld): stop it first: %s", kind,
                           place->config.run_dir, (long long)place->pid, stop);
        return -EBUSY;
    }
    if (!place->config.guest && leftovers_refuse_running_kubelet(&place->config, LEFTOVERS_ROOT, &err) < 0) {
        (void)command_fail("reset", "the agent in %s had %s", place->config.run_dir, err.msg);
        return -EBUSY;
    }
    r->found++;
    (void)path_each(records, count_entry, &pods, NULL);
    strv_pushf(&r->seen, "left behind by the %s in %s: pods: %zu", kind, place->config.run_dir, pods);
    return 0;
}

static void remove_state_dir(struct reset *r, const char *state_dir)
{
    const struct {
        const char *name, *text; /* text NULL: removed without a line */
        bool wanted;
    } folders[] = {
        { "pods", NULL, true },
        { "containers", NULL, true },
        { "guests", NULL, true },
        { INSTANCE_SNAPSHOTS_DIR, NULL, true },
        { "images", "the images", r->images },
        { "wasm", "the compiled modules", r->images },
        { "backends", NULL, r->images },
        { "claims", "the volumes", r->volumes },
    };

    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        AUTO(free) char *path = xasprintf("%s/%s", state_dir, folders[i].name);
        struct err err = ERR_INIT;
        if (!folders[i].wanted || path_presence(path, NULL) == PATH_ABSENT)
            continue;
        if (path_remove_tree(path, &err) < 0)
            r->failed = command_fail("reset", "%s", err.msg);
        else if (folders[i].text)
            (void)printf("removed %s in %s\n", folders[i].text, path);
        r->found += folders[i].text != NULL;
    }
    (void)rmdir(state_dir); /* other programs may have something there */
}

static bool is_confirmed(const struct reset *r)
{
    char answer[8] = "";

    if (r->yes)
        return true;
    if (!isatty(STDIN_FILENO)) {
        (void)command_fail("reset", "there is no terminal to ask for confirmation: use --yes");
        return false;
    }
    (void)printf("All of this will be stopped and removed%s%s. Continue? [y/N] ", r->images ? ", with all images" : "",
                 r->volumes ? ", with the contents of all claims" : "");
    (void)fflush(stdout);
    return fgets(answer, sizeof(answer), stdin) && (answer[0] == 'y' || answer[0] == 'Y');
}

/* The cluster goes on waiting for the node. A Node that returns to its former agent would still attract pods for
 * oarsman, and be skipped by upgrade plans. */
static void print_next_step(const char *node, const char *former_service)
{
    if (!former_service) {
        (void)printf("this machine is no longer a node; remove it from the cluster: kubectl delete node %s\n", node);
        return;
    }
    (void)printf("to return the node to its former agent, enable and start the service %s, and remove oarsman's labels "
                 "from the Node %s\n",
                 former_service, node);
}

static int reset_all(struct reset *r)
{
    AUTO(free) char *node = NULL, *former_service = join_replaced_service(r->config);
    struct err err = ERR_INIT;

    if (join_node_name(r->config, &node, &err) < 0)
        return command_fail("reset", "%s", err.msg);
    int found = instances_each(INSTANCE_REGISTRY, inspect_place, r, &err);
    if (found < 0)
        return found == -EBUSY ? 1 : command_fail("reset", "%s", err.msg);
    for (char **line = r->seen; *line; line++)
        (void)puts(*line);
    if (node)
        (void)printf("joined a cluster as node %s\n", node);
    r->found += node != NULL;
    if ((r->found || r->images || r->volumes) && !is_confirmed(r))
        return 1;
    if (instances_each(INSTANCE_REGISTRY, clear_place, r, &err) < 0)
        r->failed = command_fail("reset", "%s", err.msg);
    (void)rmdir(INSTANCE_REGISTRY);
    for (char **dir = r->state_dirs; *dir && !r->failed; dir++)
        remove_state_dir(r, *dir);
    if (node && !r->failed && join_undo(r->config, &err) < 0)
        r->failed = command_fail("reset", "%s", err.msg);
    else if (node && !r->failed)
        print_next_step(node, former_service);
    if (!r->found)
        (void)puts("nothing of oarsman is left on this machine");
    else if (r->pods_ended)
        (void)printf("pods stopped: %zu; their mounts, networks and files are removed\n", r->pods_ended);
    return r->failed;
}

static int run_reset(int argc, char **argv)
{
    struct reset r = { .state_dir = DEFAULT_STATE_DIR, .config = JOIN_CONFIG };

    log_set_level(LOG_LEVEL_ERROR);
    if (command_parse(&command_reset, argc, argv, &r, &r.line)) {
        r.state_dirs = strv_new();
        r.seen = strv_new();
        add_state_dir(&r, r.state_dir);
        r.line.code = *r.line.names    ? command_fail("reset", "unexpected argument \"%s\"", *r.line.names)
                      : geteuid() != 0 ? command_fail("reset", "must be run as root")
                                       : reset_all(&r);
        strv_free(r.state_dirs);
        strv_free(r.seen);
    }
    if (r.has_abandoned) { /* Its threads and its memory are still there, as when the agent exits. */
        (void)fflush(NULL);
        _exit(r.line.code);
    }
    command_line_done(&r.line);
    return r.line.code;
}

static const struct command_option reset_options[] = {
    { 'y', "yes", NULL, "do not ask for confirmation", offsetof(struct reset, yes) },
    { '\0', "images", NULL, "also remove the images", offsetof(struct reset, images) },
    { '\0', "volumes", NULL, "also remove the directories of PersistentVolumeClaims", offsetof(struct reset, volumes) },
    { '\0', "state-dir", "DIR", "directory of images and records (default " DEFAULT_STATE_DIR ")",
      offsetof(struct reset, state_dir) },
    { '\0', "config", "FILE", "configuration file written by oarsman join (default " JOIN_CONFIG ")",
      offsetof(struct reset, config) },
    { .word = NULL },
};
static const char *const reset_examples[] = { "oarsman reset", "oarsman reset --yes --images --volumes", NULL };

const struct command command_reset = {
    .name = "reset",
    .arguments = "[--yes] [--images] [--volumes]",
    .summary = "remove all pods from this machine, and undo oarsman join",
    .about =
        "Stops the pods, and removes oarsman's mounts, cgroups, interfaces, network namespaces, nftables rules, records and\n"
        "directories, and the files written by oarsman join. Stop the agent and all play processes first.",
    .examples = reset_examples,
    .options = reset_options,
    .run = run_reset,
};
