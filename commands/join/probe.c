/* SPDX-License-Identifier: Apache-2.0 */
/* probe.c - collects the evidence for the network mode from the settings, the cluster and this machine. */
#include <errno.h>
#include <fcntl.h>

#include "base/arena.h"
#include "base/file.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/transient.h"
#include "config/config.h"
#include "decide/network_pods.h"
#include "join/network.h"
#include "k8s/watch.h"

enum {
    FIRST_LIST_MS = 30000,
    FIRST_POD_MS = 10000, /* A cluster without network DaemonSets makes the command wait this long. */
    SECOND_POD_MS = 5000,
    IPTABLES_MS = 5000,
};

/* ---- settings ---- */

static const char *one_of_two(const char *value, const char *a, const char *b)
{
    if (str_eq(value, a))
        return a;
    if (str_eq(value, b))
        return b;
    return NULL;
}

/* Without their defaults, the settings stay empty unless something sets them. Errors are reported elsewhere. */
int join_network_settings(char *const *argv, struct network_settings *ret, struct err *err)
{
    AUTO(config_done) struct config c = { 0 };
    struct err cause = ERR_INIT;

    config_init(&c);
    c.network_mode[0] = c.network_services[0] = '\0';
    (void)config_parse(&c, (int)strv_len(argv), argv, NULL, &cause);
    if (err_if_transient(err, &cause) < 0)
        return cause.code;
    *ret = (struct network_settings){ .mode = one_of_two(c.network_mode, "cni", "bridge"),
                                      .services = one_of_two(c.network_services, "external", "builtin") };
    return 0;
}

/* ---- the cluster ---- */

struct network_probe {
    struct k8s_client *client;
    const char *node_name;
    struct arena *arena;
    struct network_evidence *evidence;
    struct k8s_call call;
    struct k8s_watch watch;
    struct loop_timer deadline;
    struct err err; /* It is empty once the pods are being watched. */
};

static void network_probe_on_deadline(struct loop_timer *timer)
{
    loop_stop(timer->loop);
}

static void network_probe_wait(struct network_probe *p)
{
    const struct network_evidence *e = p->evidence;

    if (e->plugin && e->proxy)
        loop_timer_start(&p->deadline, 0);
    else if (e->plugin || e->proxy || e->add_on)
        loop_timer_start(&p->deadline, SECOND_POD_MS);
    else
        loop_timer_start(&p->deadline, FIRST_POD_MS);
}

static void network_probe_on_pod(struct k8s_watch *w, struct k8s_object *before, struct k8s_object *after,
                                 struct k8s_object *last)
{
    struct network_probe *p = container_of(w, struct network_probe, watch);
    const struct k8s_pod *pod = K8S_OBJECT_AS(after, k8s_pod);
    const enum network_role role = pod ? network_pod_role(pod) : NETWORK_ROLE_NONE;
    const char **found = &p->evidence->plugin;

    (void)before;
    (void)last;
    if (role == NETWORK_ROLE_PROXY)
        found = &p->evidence->proxy;
    if (role == NETWORK_ROLE_ADD_ON)
        found = &p->evidence->add_on;
    if (role == NETWORK_ROLE_NONE || *found)
        return;
    *found = arena_printf(p->arena, "%s/%s", str_or(pod->metadata.namespace, ""), network_pod_daemon_set(pod));
    err_clear(&p->err);
    network_probe_wait(p);
}

static void network_probe_on_listed(struct k8s_watch *w, bool first)
{
    struct network_probe *p = container_of(w, struct network_probe, watch);

    err_clear(&p->err);
    if (first)
        network_probe_wait(p);
}

/* A pod may arrive unseen during an outage, so an outage must not count as "there is no plugin". */
static void network_probe_on_trouble(struct k8s_watch *w, enum k8s_outcome outcome, const struct err *err,
                                     int64_t retry_ms)
{
    (void)outcome;
    (void)retry_ms;
    err_copy(&container_of(w, struct network_probe, watch)->err, err);
}

static void network_probe_watch(struct network_probe *p)
{
    AUTO(free) char *selector = xasprintf("spec.nodeName=%s", p->node_name);

    (void)err_set(&p->err, -ETIMEDOUT, "the API server has not listed the node's pods");
    k8s_watch_start(&p->watch, p->client, &(struct k8s_watch_opts){ .kind = K8S_KIND_POD, .field_selector = selector });
    loop_timer_start(&p->deadline, FIRST_LIST_MS);
}

static void network_probe_on_registered(struct k8s_call *call, const struct k8s_result *result)
{
    struct network_probe *p = container_of(call, struct network_probe, call);

    if (result->outcome == K8S_OK || result->outcome == K8S_ALREADY_EXISTS) {
        network_probe_watch(p);
        return;
    }
    err_copy(&p->err, &result->err);
    (void)err_wrap(&p->err, "register the node");
    loop_stop(p->deadline.loop);
}

int join_probe(const char *kubeconfig, const struct k8s_node *node, bool is_registering, struct arena *arena,
               struct network_evidence *e, struct err *err)
{
    const struct k8s_request create = { .verb = K8S_CREATE, .kind = K8S_KIND_NODE, .object = node };
    AUTO(loop_free) struct loop *loop = NULL;
    struct k8s_access *access = NULL;

    if (loop_new(&loop, err) < 0)
        return err->code;
    if (k8s_kubeconfig_load(kubeconfig, NULL, &access, err) < 0)
        return err->code;
    AUTO(k8s_client_free) struct k8s_client *client = k8s_client_new(loop, access, NULL);
    struct network_probe p = { .client = client, .node_name = node->metadata.name, .arena = arena, .evidence = e };
    k8s_call_init(&p.call, network_probe_on_registered);
    k8s_watch_init(&p.watch, network_probe_on_pod, network_probe_on_listed, network_probe_on_trouble);
    loop_timer_init(&p.deadline, loop, "network probe", network_probe_on_deadline);
    if (!is_registering)
        network_probe_watch(&p);
    else if (k8s_call_start(&p.call, client, &create, err) < 0)
        return err->code;
    loop_run(loop);
    loop_timer_stop(&p.deadline);
    k8s_watch_stop(&p.watch);
    k8s_call_cancel(&p.call);
    e->probed = e->plugin || e->add_on || !p.err.code;
    if (e->probed)
        return 0;
    err_copy(err, &p.err);
    return err->code;
}

/* ---- this machine ---- */

struct cni_config_search {
    const char *dir;
    struct arena *arena;
    const char *path;
};

/* The package of podman installs a configuration that is not meant for Kubernetes. */
static int visit_cni_config(int dir_fd, const char *name, void *user)
{
    struct cni_config_search *search = user;

    (void)dir_fd;
    if (strstr(name, "podman") ||
        !(str_has_suffix(name, ".conflist") || str_has_suffix(name, ".conf") || str_has_suffix(name, ".json")))
        return 0;
    search->path = arena_printf(search->arena, "%s/%s", search->dir, name);
    return 1;
}

const char *join_find_cni_config(const char *dir, struct arena *arena)
{
    struct cni_config_search search = { .dir = dir, .arena = arena };

    (void)path_each(dir, visit_cni_config, &search, NULL);
    return search.path;
}

void join_describe_prerequisites(const struct network_evidence *e, bool agent_prepares_kernel, struct buf *out)
{
    static const char *const argv[] = { "iptables", "--version", NULL };
    AUTO(buf_done) struct buf forwarding = BUF_INIT(16);
    struct proc_exit exit;

    if (proc_run(&(struct proc_spec){ .path = argv[0], .argv = argv }, IPTABLES_MS, NULL, NULL, &exit, NULL) == -ENOENT)
        buf_puts(out, "  Install iptables: the plugin portmap needs it for host ports.\n");
    if (agent_prepares_kernel)
        return;
    if (file_read(AT_FDCWD, "/proc/sys/net/ipv4/ip_forward", &forwarding, NULL) == 0 &&
        str_eq(buf_str(&forwarding), "0\n"))
        buf_puts(out,
                 "  Forwarding is off: run sysctl net.ipv4.ip_forward=1, and add that setting to /etc/sysctl.d.\n");
    if (!e->plugin)
        return;
    const bool needs_netfilter = strstr(e->plugin, "flannel") || strstr(e->plugin, "canal") ||
                                 strstr(e->plugin, "kube-router");
    if (needs_netfilter && path_presence("/proc/sys/net/bridge", NULL) == PATH_ABSENT)
        buf_puts(out,
                 "  The plugin needs a kernel module: modprobe br_netfilter, and name it in /etc/modules-load.d.\n");
}
