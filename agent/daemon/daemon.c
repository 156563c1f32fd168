/* SPDX-License-Identifier: Apache-2.0 */
/*
 * daemon.c - the order in which the agent's components start, and the run of the event loop.
 *
 * This directory creates the components and connects them; it decides nothing. The file that is named after a group
 * of agent/ sets that group up, and contains the callbacks that its components call.
 *
 *   pod watch, manifests ──▶ pods ──▶ cluster (status, events, deletion), mirrors of static pods
 *   node ──▶ settings of pods (labels, allocatable), network (podCIDR)
 *   refs ──▶ pods (a referenced object has changed)
 *   server, local socket ──▶ pods (queries)
 */
#include "daemon/daemon.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/http_proxy.h"
#include "base/log.h"
#include "base/log_format.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/version.h"
#include "daemon_private.h"
#include "health/service_manager.h"
#include "leftovers/former.h"
#include "leftovers/leftovers.h"

static const char mod[] = "agent";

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
    /* A long stall has its own limit, so that the short ones of a busy machine do not hide it. */
    if (log_is_news(clock_boot_ms(), "blocked loop %s %d", source_name, took_ms >= 3000))
        log_warn(mod, "a callback blocked the loop", "source=%s took_ms=%lld", source_name, (long long)took_ms);
}

static int prepare_process(struct daemon *d, struct err *err)
{
    if (geteuid() != 0)
        return err_set(err, -EPERM, "must be run as root, to create namespaces, mounts and cgroups");
    if (leftovers_refuse_running_kubelet(d->config, LEFTOVERS_ROOT_AND_LOGS, err) < 0)
        return err->code;
    if (former_refuse(d->config, FORMER_OWN_DIRS, err) < 0)
        return err->code;
    if (service_manager_open(err) < 0)
        return err->code;
    if (loop_new(&d->loop, err) < 0)
        return err->code;
    loop_on_slow(d->loop, on_slow);
    daemon_memory_init(&d->memory, d->loop);
    if (path_mkdirs(d->config->root_dir, 0755, err) < 0)
        return err_wrap(err, "--root-dir");
    return 0;
}

/* A step of the start. Exactly one member is set. */
struct start_step {
    int (*may_fail)(struct daemon *d, struct err *err);
    void (*run)(struct daemon *d);
};

/* The order matters: a step uses the components of earlier steps. The comment names the step's file. */
static const struct start_step start_steps[] = {
    /* The node's address and identity. */
    { .may_fail = prepare_process },
    { .may_fail = daemon_read_server_url },      /* cluster.c */
    { .may_fail = daemon_measure_machine },      /* machine.c */
    { .may_fail = daemon_open_cluster },         /* cluster.c */
    { .run = daemon_open_pod_reporting },        /* pod.c */
    { .may_fail = daemon_open_sources },         /* sources.c */
    { .may_fail = daemon_check_node_resources }, /* node.c */
    { .may_fail = daemon_read_certificates },    /* certificates.c */

    /* The providers of the pods, and the pods that are recorded on disk. */
    { .may_fail = daemon_open_runtime },          /* machine.c */
    { .may_fail = daemon_open_pinning },          /* resources.c */
    { .may_fail = daemon_open_policy },           /* network.c */
    { .run = daemon_watch_foreign_policies },     /* foreign_policy.c */
    { .may_fail = daemon_create_plugin_dirs },    /* machine.c */
    { .may_fail = daemon_open_devices },          /* resources.c */
    { .run = daemon_open_csi },                   /* storage.c */
    { .run = daemon_discover_plugins },           /* machine.c */
    { .may_fail = daemon_open_pods },             /* pod.c */
    { .run = daemon_collect_leftovers },          /* pod.c */
    { .may_fail = daemon_apply_node_limits },     /* machine.c */
    { .run = daemon_set_kernel_parameters },      /* machine.c */
    { .run = daemon_start_nri },                  /* machine.c */
    { .run = daemon_preload_images },             /* machine.c */
    { .run = daemon_warn_about_machine },         /* machine.c */
    { .may_fail = daemon_restore_pod_addresses }, /* pod_cidrs.c */

    /* The Node object and the listeners. */
    { .may_fail = daemon_restore_cloud_addresses }, /* cloud_addresses.c */
    { .run = daemon_open_node },                    /* node.c */
    { .may_fail = daemon_open_kubelet_api },        /* server.c */
    { .may_fail = daemon_open_health },             /* machine.c */
    { .may_fail = daemon_open_pods_api },           /* server.c */
    { .may_fail = daemon_open_local_socket },       /* server.c */

    /* Everything that follows changes of the cluster and of the machine. */
    { .run = daemon_renew_certificates },       /* certificates.c */
    { .run = daemon_open_proxy_and_routes },    /* network.c */
    { .run = daemon_restore_util_chains },      /* network.c */
    { .run = daemon_watch_machine },            /* machine.c */
    { .run = daemon_start_policy },             /* network.c */
    { .run = daemon_start_pod_sources },        /* sources.c */
    { .may_fail = daemon_handle_stop_signals }, /* shutdown.c */
};

/* Stops at the first step that fails. Nothing is undone, because the caller exits. */
static int daemon_start(struct daemon *d, struct err *err)
{
    for (size_t i = 0; i < ARRAY_LEN(start_steps); i++) {
        const struct start_step *step = &start_steps[i];

        if (step->run)
            step->run(d);
        else if (step->may_fail(d, err) < 0)
            return err->code;
    }
    return 0;
}

int daemon_run(const struct config *config, struct err *err)
{
    static struct daemon d; /* After a failed start, workers may use it until the caller has exited. */
    struct err proxy_err = ERR_INIT;

    d = (struct daemon){ .config = config, .node.awaits_cloud_addresses = !str_empty(config->cloud_provider) };
    log_set_level(config->verbosity >= 4 ? LOG_LEVEL_DEBUG : LOG_LEVEL_INFO);
    (void)signal(SIGPIPE, SIG_IGN);
    if (http_proxy_check_environment(&proxy_err) < 0)
        log_error(mod, "requests that need the proxy will fail", "error=" LOG_Q, LOG_QUOTE(proxy_err.msg));
    const int r = daemon_start(&d, err);
    if (r < 0)
        return r;
    log_info(mod, "started", "version=%s node=%s", build_version, d.machine.facts.name);
    loop_run(d.loop);
    k8s_watch_flush_snapshots(d.cluster.client);
    daemon_flush_k3s(&d);
    daemon_check_leaks();
    /* Open sessions get an error status. A SPDY client takes a bare disconnect for success. */
    server_free(d.server.kubelet_api);
    /* The agent is crash-only: the next start recovers from an exit at any moment. An orderly teardown would be a
     * second path with bugs of its own. */
    _exit(EXIT_SUCCESS);
}
