/* SPDX-License-Identifier: Apache-2.0 */
/*
 * play.c - "oarsman play": runs the pods of some files on this machine, without a cluster.
 *
 * It runs them as an agent does (runner/runner.h), and reports to a person instead of an API server. It ends when every
 * pod has ended, with an exit code for all, or as soon as one of them can no longer succeed. It also ends the pods that
 * a killed play has left.
 */
#include "play.h"
#include "leftovers/leftovers.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"
#include "config/config.h"
#include "instance/layout.h"
#include "instance/registry.h"
#include "k8s/object.h"
#include "k8s/pod.h"
#include "machine_info/addresses.h"
#include "manifest/manifest.h"
#include "network/network.h"
#include "node_images.h"
#include "pod_wiring/runner.h"
#include "pod_wiring/server_pods.h"
#include "refs/refs.h"
#include "runtime/stack.h"
#include "terminal.h"

enum { EXIT_REFUSED = 125, CHECK_MS = 20, SETTLE_MS = 20000, CREATE_PATIENCE_MS = 5000 /* three tries */ };

static const int play_signals[] = { SIGINT, SIGTERM, SIGHUP };
struct play_signal {
    struct loop_signal signal;
    struct play *play;
};

struct play {
    struct pod_cluster port;
    /* options */
    struct command_line line; /* its names: files */
    const char *replicas;
    bool remove_volumes, said_file;
    struct config config;
    char *seccomp_dir; /* below the --root-dir that was given; config.root_dir is this play's own directory */
    /* what is played */
    char *claims_dir;
    struct manifest manifest;
    struct play_pods pods;
    struct machine machine;
    /* while it runs */
    struct loop *loop;
    struct runtime_stack *stack;
    struct refs_static *refs;
    struct runner *runner;
    struct leftovers *leftovers;
    struct server *server;
    struct play_signal signals[ARRAY_LEN(play_signals)];
    struct loop_timer check, patience, job_wait;
    struct followers followers;
    struct reporter reporter;
    int code; /* of the program; decided when the stop begins */
    int interrupts;
    bool stopping;
    char host_name[256];
    char *host_ips[2];
};

/* ---- what pods report ---- */

static void check_soon(void *user)
{
    struct play *p = user;

    if (!loop_timer_running(&p->check))
        loop_timer_start(&p->check, 0);
}

static void stop_all(struct play *p, int code)
{
    p->stopping = true;
    p->code = code;
    for (size_t i = 0; i < p->pods.len; i++)
        pods_remove(p->runner->pods, k8s_object_metadata(p->pods.items[i])->uid);
    check_soon(p);
}

static void play_on_event(struct pod_cluster *port, const struct k8s_pod *pod, const struct pod_event *e)
{
    struct play *p = container_of(port, struct play, port);

    if (e->earlier) /* of a pull: the terminal shows it by itself */
        return;
    if (report_event(&p->reporter, pod, e) && !p->stopping)
        stop_all(p, EXIT_REFUSED);
    for (size_t i = 0; i < pod->spec.containers.len && e->reason_id == REASON_PULL_FAILED; i++) {
        const struct k8s_container *c = &pod->spec.containers.items[i];
        if (str_eq(c->name, e->container) && runtime_stack_has_image(p->stack, c->image))
            terminal_note(
                "%s/%s: the image is present: `imagePullPolicy: IfNotPresent` uses it. Always is the default for the "
                "tag latest, and without a tag",
                pod->metadata.name, c->name);
    }
}

static void on_refused(struct pod_cluster *port, const struct k8s_pod *pod, const char *reason, const char *message)
{
    (void)port;
    terminal_note("%s: %s: %s", pod->metadata.name, reason, message);
}

/* The cause may be the machine's load, which passes: the agent tries again. */
static bool is_create_error(const struct k8s_container_status *c)
{
    return c->state.waiting && str_eq(c->state.waiting->reason, reason_name(REASON_CREATE_ERROR));
}

static void play_on_patience(struct loop_timer *t)
{
    struct play *p = container_of(t, struct play, patience);
    struct pod_view view;
    bool failing = false;

    for (size_t i = 0; pods_next(p->runner->pods, &i, &view);)
        for (size_t k = 0; view.status && k < view.status->container_statuses.len; k++)
            failing = failing || is_create_error(&view.status->container_statuses.items[k]);
    if (failing && !p->stopping)
        stop_all(p, EXIT_REFUSED);
}

static void on_container_status(struct play *p, const struct k8s_pod *pod, const struct k8s_container_status *c)
{
    const struct k8s_container_state_terminated *end = c->state.terminated;

    followers_wake(&p->followers, pod, c);
    if (p->stopping || !report_container(&p->reporter, pod, c))
        return;
    if (!is_create_error(c))
        stop_all(p, end && end->exit_code ? end->exit_code : EXIT_REFUSED);
    else if (!loop_timer_running(&p->patience))
        loop_timer_start(&p->patience, CREATE_PATIENCE_MS);
}

static void on_status(struct pod_cluster *port, const struct k8s_pod *pod, const struct k8s_pod_status *status)
{
    struct play *p = container_of(port, struct play, port);

    for (size_t i = 0; i < status->init_container_statuses.len; i++)
        on_container_status(p, pod, &status->init_container_statuses.items[i]);
    for (size_t i = 0; i < status->container_statuses.len; i++)
        on_container_status(p, pod, &status->container_statuses.items[i]);
    if (str_eq(status->phase, "Running") && !p->stopping)
        report_address(&p->reporter, pod, status->pod_ip);
    check_soon(p);
    services_update(&p->pods.services);
}

static const struct pod_cluster_ops ops = {
    .event = play_on_event,
    .refused = on_refused,
    .news = on_status,
};

/* ---- the end ---- */

static void play_on_job_wait(struct loop_timer *t)
{
    check_soon(container_of(t, struct play, job_wait));
}

/* Pods that a killed play has left do not count; they end by themselves. */
static bool all_ended(struct play *p, int *ret_code)
{
    struct pod_view view;
    int code = 0;

    for (size_t i = 0; i < p->pods.len; i++) {
        if (!pods_find_uid(p->runner->pods, k8s_object_metadata(p->pods.items[i])->uid, &view) || !view.status)
            return false;
        if (!str_eq(view.status->phase, "Succeeded") && !str_eq(view.status->phase, "Failed"))
            return false;
        const struct play_job *job = job_of_pod(&p->pods, i);
        if (job && job->state == JOB_RUNS)
            return false;
        int of_pod = job && job->state == JOB_COMPLETE ? 0 : pod_exit_code(view.status, EXIT_REFUSED);
        code = of_pod > code ? of_pod : code;
    }
    *ret_code = code;
    return followers_have_ended(&p->followers);
}

static void play_on_check(struct loop_timer *t)
{
    struct play *p = container_of(t, struct play, check);
    int code;

    if (!p->stopping)
        jobs_continue(&p->pods, p->runner->pods, &p->job_wait);
    if (!p->stopping && ferror(stdout)) /* its reader has closed the pipe, as `| head` does */
        stop_all(p, 128 + SIGPIPE);
    if (!p->stopping && all_ended(p, &code))
        stop_all(p, code);
    if (p->stopping && pods_len(p->runner->pods) == 0)
        loop_stop(p->loop);
    else if (p->stopping)
        loop_timer_start(&p->check, CHECK_MS);
}

static void on_signal(struct loop_signal *s, int signum)
{
    struct play *p = container_of(s, struct play_signal, signal)->play;
    struct pod_view view;

    if (p->interrupts++ == 0) {
        terminal_note("stopping; interrupt again to skip the grace period");
        stop_all(p, 128 + signum);
        return;
    }
    p->code = 128 + signum;
    for (size_t i = 0; pods_next(p->runner->pods, &i, &view);)
        (void)pods_evict(p->runner->pods, view.uid, "Interrupted", "Stopped by the user.", NULL, 0);
}

/* ---- the start ---- */

/* Defaults that differ from a node's stand before the user's flags. */
static int read_settings(struct play *p, struct err *err)
{
    const struct config_warn warn = { .fn = terminal_on_warn };
    AUTO(free) char *run_dir = instance_choose_guest_run_dir(INSTANCE_REGISTRY);
    AUTO(strv_free) char **flags = strv_new();

    strv_push(&flags, "oarsman");
    strv_pushf(&flags, "--run-dir=%s", run_dir);
    strv_push(&flags, "--network-mode=bridge");
    strv_push(&flags, "--cluster-domain=cluster.local");
    strv_push(&flags, "--v=0");
    for (char **flag = p->line.settings + 1; *flag; flag++)
        strv_push(&flags, *flag);
    return node_images_parse(&p->config, NODE_IMAGES_SETTINGS, flags, &warn, err);
}

static void print_notes(char *const *notes)
{
    for (; notes && *notes; notes++)
        terminal_note("%s", *notes);
}

static int read_manifests(struct play *p, const struct play_pods_opts *opts, struct err *err)
{
    enum { NAMED = 4 };
    AUTO(buf_done) struct buf line = BUF_TEXT;

    for (char **f = p->line.names; *f; f++)
        if (manifest_load(&p->manifest, *f, err) < 0)
            return err->code;
    print_notes(p->manifest.notes);
    if (p->manifest.faults) {
        print_notes(p->manifest.faults);
        return err_set(err, -EINVAL, "nothing was started");
    }
    size_t len = strv_len(p->manifest.left_out);
    for (size_t i = 0; i < len && i < NAMED; i++)
        buf_printf(&line, "%s%s", i ? ", " : "", p->manifest.left_out[i]);
    if (len > NAMED)
        buf_printf(&line, " and %zu more", len - NAMED);
    if (len)
        terminal_note("skipped, because they need a cluster: %s", buf_str(&line));
    if (play_pods_create(&p->pods, &p->manifest, opts, err) < 0)
        return err->code;
    print_notes(p->pods.notes);
    print_notes(p->pods.claims.notes);
    print_notes(p->pods.services.notes);
    return 0;
}

/* Starts all pods, or none if this machine cannot run one of them. */
static void start_pods(struct play *p)
{
    bool fits = true;

    for (size_t i = 0; i < p->pods.len; i++) {
        const struct k8s_pod *pod = K8S_OBJECT_AS(p->pods.items[i], k8s_pod);
        const char *class = pod->spec.runtime_class_name;
        AUTO(free) char *lacks = machine_lacks(&p->machine, pod, class ? refs_static_handler(p->refs, class) : NULL);
        if (lacks)
            terminal_note("%s", lacks);
        fits = fits && !lacks;
    }
    for (size_t i = 0; fits && i < p->pods.len; i++)
        pods_set(p->runner->pods, p->pods.items[i]);
    pods_sources_ready(p->runner->pods);
    if (!fits)
        stop_all(p, EXIT_REFUSED);
}

static int play_start(struct play *p, struct err *err)
{
    AUTO(free) char *records = instance_records_dir(&p->config);
    AUTO(free) char *socket = xasprintf("%s/oarsman.sock", p->config.run_dir);
    const struct config_warn warn = { .fn = terminal_on_warn };

    if (claims_create(&p->pods.claims, err) < 0 || loop_new(&p->loop, err) < 0 ||
        runtime_stack_open(p->loop, &p->config, &warn, &p->stack, err) < 0)
        return err->code;
    runtime_stack_start_nri(p->stack, &p->config);
    runtime_stack_on_pull(p->stack, terminal_on_pull, NULL);
    p->host_ips[0] = machine_default_address();
    rt_network_set_host(runtime_stack_network(p->stack), p->host_ips[0]);
    p->refs = refs_static_new(p->loop, p->manifest.objects, p->manifest.len, p->config.root_dir);
    for (size_t i = 0; i < p->pods.claims.len; i++)
        refs_static_add(p->refs, p->pods.claims.volumes[i]);
    const struct runner_opts opts = {
        .config = &p->config,
        .runtime = runtime_stack_runtime(p->stack),
        .cgroups = runtime_stack_cgroups(p->stack),
        .cluster = &p->port,
        .refs = refs_static_port(p->refs),
        .node_name = p->host_name,
        .host_ips = (const char *const *)p->host_ips,
        .record_dir = records,
    };
    if (runner_new(p->loop, &opts, &p->runner, err) < 0)
        return err->code;
    p->runner->settings.seccomp_dir = p->seccomp_dir;
    p->leftovers = leftovers_new(p->loop, &(struct leftovers_opts){ .config = &p->config,
                                                                    .runtime = runtime_stack_runtime(p->stack),
                                                                    .network = runtime_stack_network(p->stack),
                                                                    .pods = p->runner->pods,
                                                                    .warn = warn });
    const struct server_deps deps = { .pods = runner_server_pods(p->runner) };
    if (server_new(p->loop, &(struct server_opts){ .socket_path = socket, .deps = &deps }, &p->server, err) < 0)
        return err->code;
    loop_timer_init(&p->check, p->loop, "play", play_on_check);
    loop_timer_init(&p->job_wait, p->loop, "jobs", play_on_job_wait);
    loop_timer_init(&p->patience, p->loop, "patience", play_on_patience);
    for (size_t i = 0; i < ARRAY_LEN(play_signals); i++) {
        p->signals[i].play = p;
        if (loop_signal_start(&p->signals[i].signal, p->loop, play_signals[i], on_signal) < 0)
            return err_set(err, -EIO, "cannot install the signal handlers");
    }
    followers_init(&p->followers, p->loop, p->runner->pods, check_soon, p);
    services_start(&p->pods.services, p->loop, p->config.bridge_name, p->runner->pods);
    machine_describe(&p->machine, runtime_stack_runtime(p->stack), p->config.max_pods, &p->runner->settings);
    start_pods(p);
    return 0;
}

/* Closing the stack runs the loop, in which the timers of a pod and the end of an operation would use the freed
 * backends. What is left is recorded, as after a kill. */
static _Noreturn void play_exit_at_once(const struct play *p)
{
    terminal_note("the cleanup is incomplete; oarsman reset removes what is left");
    (void)fflush(NULL);
    _exit(p->code);
}

static void play_finish(struct play *p)
{
    bool clean = p->runner && pods_len(p->runner->pods) == 0;

    for (size_t i = 0; i < ARRAY_LEN(play_signals); i++)
        (void)signal(play_signals[i], SIG_IGN);
    loop_timer_stop(&p->check);
    loop_timer_stop(&p->job_wait);
    loop_timer_stop(&p->patience);
    if (p->remove_volumes && clean)
        claims_remove(&p->pods.claims);
    services_stop(&p->pods.services);
    server_free(p->server);
    followers_done(&p->followers);
    leftovers_free(p->leftovers);
    if (p->runner)
        pods_stop(p->runner->pods);
    if (p->runner && !clean)
        play_exit_at_once(p);
    if (!runtime_stack_settle(p->stack, SETTLE_MS))
        play_exit_at_once(p);
    if (clean)
        runtime_stack_remove(p->stack);
    else
        runtime_stack_close(p->stack);
    runner_free(p->runner); /* its pods release their references */
    refs_static_free(p->refs);
    /* Stopping a handler restores the default action, and a late Ctrl-C must not leave mounts and cgroups behind. */
    for (size_t i = 0; i < ARRAY_LEN(p->signals); i++) {
        loop_signal_stop(&p->signals[i].signal);
        (void)signal(play_signals[i], SIG_IGN);
    }
    loop_free(p->loop);
    machine_done(&p->machine);
    reporter_done(&p->reporter);
    play_pods_done(&p->pods);
    manifest_done(&p->manifest);
    free(p->claims_dir);
    free(p->seccomp_dir);
    config_done(&p->config);
    command_line_done(&p->line);
    free(p->host_ips[0]);
}

static int play_run(struct play *p, struct err *err)
{
    int64_t replicas = 0;

    config_init(&p->config);
    if (p->replicas && str_to_i64(p->replicas, 1, 1000, &replicas) < 0)
        return err_set(err, -EINVAL, "--replicas: expected a number from 1 to 1000, got \"%s\"", p->replicas);
    if (read_settings(p, err) < 0)
        return err->code;
    if (!*p->line.names)
        return err_set(err, -EINVAL, "expected FILE… (\"-\" is standard input)");
    p->seccomp_dir = xasprintf("%s/seccomp", p->config.root_dir);
    if (!str_empty(p->config.cri_endpoint))
        terminal_note("runtime.criEndpoint: not honoured: play always uses the built-in backend");
    instance_configure_guest(&p->config);
    p->claims_dir = xasprintf("%s/claims", p->config.state_dir);
    p->pods.services.take_port = machine_promise_port;
    p->pods.services.take_port_user = &p->machine;
    const struct play_pods_opts opts = { .node_name = p->host_name,
                                         .cluster_domain = p->config.cluster_domain,
                                         .claims_dir = p->claims_dir,
                                         .replicas = replicas };
    if (read_manifests(p, &opts, err) < 0)
        return err->code;
    if (geteuid() != 0)
        return err_set(err, -EPERM, "must be run as root, to create namespaces, mounts and cgroups");
    if (play_start(p, err) == 0)
        loop_run(p->loop);
    return err->code;
}

static int run_play(int argc, char **argv)
{
    struct play p = { .port = { .ops = &ops } };
    struct err err = ERR_INIT;

    log_set_level(LOG_LEVEL_ERROR);
    (void)gethostname(p.host_name, sizeof(p.host_name) - 1);
    if (!command_parse(&command_play, argc, argv, &p, &p.line))
        p.code = p.line.code;
    else if (play_run(&p, &err) < 0)
        p.code = command_fail("play", "%s", err.msg);
    play_finish(&p);
    return p.code;
}

static const struct command_option play_options[] = {
    { 'f', "filename", NULL, "optional before FILE, for compatibility with kubectl", offsetof(struct play, said_file) },
    { '\0', "replicas", "N", "number of pods for each Deployment, ReplicaSet and StatefulSet (default 1)",
      offsetof(struct play, replicas) },
    { '\0', "rm-volumes", NULL, "remove the directories of PersistentVolumeClaims at exit",
      offsetof(struct play, remove_volumes) },
    { .word = NULL },
};
static const char *const play_examples[] = { "oarsman play pod.yaml", "helm template ./chart | oarsman play -", NULL };

const struct command command_play = {
    .name = "play",
    .arguments = "[OPTION…] FILE…",
    .summary = "run the pods of manifests without a cluster, and print their logs",
    .about =
        "FILE is a YAML or JSON file, a directory of such files, or - for standard input. Ctrl-C stops the pods, and a\n"
        "second Ctrl-C skips their grace period. The exit code is the highest one of the pods, or 125 if a pod cannot run.",
    .examples = play_examples,
    .options = play_options,
    .takes_settings = true,
    .run = run_play,
};
