/* SPDX-License-Identifier: Apache-2.0 */
/* diagnose.c - "oarsman diagnose": asks the agent on this machine, so it also works while the cluster is unreachable.
 * */
#include <stdio.h>

#include "agent_service.h"
#include "agent_socket.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"
#include "config/config.h"
#include "firewall.h"
#include "join/network.h"
#include "k8s/object.h"
#include "machine_info/swap.h"
#include "pods.h"

struct diagnosis {
    const struct pod_arguments *arguments;
    size_t pods, ill;
};

/* The next step for a pod, and what the agent waits for. */
static void put_wait(const char *socket, const char *uid, struct buf *text)
{
    AUTO(buf_done) struct buf waits = BUF_INIT(LIMIT_SERVER_PODS_BYTES);
    struct err err = ERR_INIT;
    size_t len = strlen(uid);

    if (agent_socket_get(socket, "/waits", &waits, &err) < 0) {
        buf_printf(text, "now: cannot query the agent: %s\n", err.msg);
        return;
    }
    AUTO(strv_free) char **lines = strv_split(buf_str(&waits), '\n');
    for (char **line = lines; *line; line++)
        if (strncmp(*line, uid, len) == 0 && (*line)[len] == ' ')
            buf_printf(text, "now: %s\n", *line + len + 1);
}

static void print_timeline(const char *socket, const char *uid)
{
    AUTO(buf_done) struct buf timeline = BUF_INIT(LIMIT_SERVER_PODS_BYTES);
    AUTO(free) char *path = xasprintf("/timeline/%s", uid);

    if (agent_socket_get(socket, path, &timeline, NULL) == 0) /* The pod may be gone by now. */
        (void)fputs(buf_str(&timeline), stdout);
}

static void print_sleep(const char *socket, const struct k8s_pod *pod)
{
    AUTO(pod_sleeps_done) struct pod_sleeps sleeps = { NULL, NULL };
    const char *stage = pod_sleeps_find(&sleeps, socket, pod);
    const char *sentence = stage ? strchr(stage, ' ') : NULL;

    if (sentence)
        (void)printf("sleep: %.*s.%s\n", (int)(sentence - stage), stage, sentence);
}

static bool diagnose_pod(void *user, const char *socket, const struct k8s_pod *pod)
{
    struct diagnosis *d = user;
    const char *name = d->arguments->line.names[0];
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (name && (!str_eq(name, pod->metadata.name) ||
                 !str_eq(str_or(d->arguments->namespace_, "default"), pod->metadata.namespace)))
        return true;
    d->pods++;
    (void)check_pod(pod, &text);
    put_wait(socket, pod->metadata.uid, &text); /* Without the API server, the status may be from before the boot. */
    if (text.len)
        d->ill++;
    if (text.len)
        (void)printf("%s/%s\n%s\n", pod->metadata.namespace, pod->metadata.name, buf_str(&text));
    else if (name)
        (void)printf("%s/%s: no problem found\n", pod->metadata.namespace, name);
    if (name)
        print_sleep(socket, pod);
    if (name)
        print_timeline(socket, pod->metadata.uid);
    return true;
}

static int diagnose_pods(const struct pod_arguments *a)
{
    struct diagnosis d = { .arguments = a };
    struct err err = ERR_INIT;

    if (machine_pods_each(a->run_dir, diagnose_pod, &d, &err) < 0)
        return command_fail("diagnose", "%s", err.msg);
    if (a->line.names[0] && !d.pods)
        return command_fail(
            "diagnose",
            "there is no pod %s/%s on this machine. If it is Pending, the scheduler has not found a node: "
            "kubectl describe pod says why (pods for an oarsman node need the toleration oarsman.dev/node)",
            str_or(a->namespace_, "default"), a->line.names[0]);
    if (!a->line.names[0])
        (void)printf("pods: %zu, with problems: %zu\n", d.pods, d.ill);
    return d.ill > 0;
}

/* flags has the lines of the page /flagz. Returns "" for a flag that the agent lacks. */
static const char *value_of_flag(char *const *flags, const char *name)
{
    for (; *flags; flags++)
        if (str_has_prefix(*flags, name) && (*flags)[strlen(name)] == '=')
            return *flags + strlen(name) + 1;
    return "";
}

static void add_tunnels_of_flags(struct firewall_needs *needs, char *const *flags)
{
    const bool encrypts = str_eq(value_of_flag(flags, "network-encryption"), "wireguard");
    int64_t port = 0;

    if (str_to_i64(value_of_flag(flags, encrypts ? "wireguard-port" : "overlay-port"), 1, UINT16_MAX, &port) < 0)
        return;
    if (encrypts)
        firewall_add_wireguard(needs, port, value_of_flag(flags, "wireguard-mode"), false);
    else
        firewall_add_vxlan(needs, port, false);
}

static size_t diagnose_firewall(const char *socket, struct buf *text)
{
    AUTO(buf_done) struct buf page = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (agent_socket_get(socket, "/flagz", &page, NULL) < 0)
        return 0;
    AUTO(strv_free) char **flags = strv_split(buf_str(&page), '\n');
    struct firewall_needs needs = { .bridge = value_of_flag(flags, "bridge-name"),
                                    .serves = str_eq(value_of_flag(flags, "network-services"), "builtin") };

    if (!str_eq(value_of_flag(flags, "network-mode"), "bridge"))
        return 0;
    AUTO(strv_free) char **dns = strv_split(value_of_flag(flags, "cluster-dns"), '"'); /* an array in JSON */

    firewall_add_addresses(&needs);
    firewall_add_cluster_dns(&needs, dns);
    if (needs.serves)
        add_tunnels_of_flags(&needs, flags);
    AUTO(strv_free) char **warnings = firewall_network_warnings(&needs);

    for (char **warning = warnings; *warning; warning++)
        buf_printf(text, "network: %s\n", *warning);
    return strv_len(warnings);
}

static size_t diagnose_backends(const char *socket, struct buf *text)
{
    AUTO(buf_done) struct buf problems = BUF_INIT(LIMIT_CONFIG_BYTES);
    struct err err = ERR_INIT;
    size_t found = 0;

    if (agent_socket_get(socket, "/backends", &problems, &err) < 0) {
        buf_printf(text, "runtime: cannot query the agent: %s\n", err.msg);
        return 1;
    }
    AUTO(strv_free) char **lines = strv_split(buf_str(&problems), '\n');
    for (char **line = lines; !str_empty(*line); line++, found++)
        buf_printf(
            text,
            "runtime: a CRI runtime is not ready, so its pods wait\n    %s\n    → check its service and its CNI configuration\n",
            *line);
    return found;
}

static size_t diagnose_swap(const char *socket, struct buf *text)
{
    AUTO(buf_done) struct buf flags = BUF_INIT(LIMIT_CONFIG_BYTES);

    if (agent_socket_get(socket, "/flagz", &flags, NULL) < 0 || !strstr(buf_str(&flags), "\npod-sleep=true\n"))
        return 0;
    return !machine_describe_swap("/sys", "/proc", text);
}

static int diagnose_get_node(const char *socket, struct k8s_object **ret, struct err *err)
{
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_K8S_OBJECT_BYTES);
    const int r = agent_socket_get(socket, "/node", &json, err);

    return r < 0 ? r : k8s_decode(&k8s_node_type, buf_str(&json), json.len, ret, err);
}

/* Returns NULL also for a node without a kubelet API. */
static char *node_port_warning(const struct k8s_node *node)
{
    const int32_t port = node->status.daemon_endpoints.kubelet_endpoint.port;

    return port > 0 ? firewall_port_warning(port) : NULL;
}

/* Without an agent, the default port is checked. */
static int diagnose_port(const char *run_dir)
{
    AUTO(config_done) struct config config = { 0 };
    AUTO(k8s_object_unref) struct k8s_object *o = NULL;

    config_init(&config);
    AUTO(free) char *socket = xasprintf("%s/oarsman.sock", str_or(run_dir, config.run_dir));
    AUTO(free)
    char *warning = diagnose_get_node(socket, &o, NULL) < 0 ? firewall_port_warning(config.port)
                                                            : node_port_warning(K8S_OBJECT_AS(o, k8s_node));
    if (warning)
        (void)puts(warning);
    return warning != NULL;
}

static int diagnose_node(const char *run_dir)
{
    AUTO(config_done) struct config config = { 0 };
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(buf_done) struct buf trouble = BUF_INIT(LIMIT_CONFIG_BYTES);
    size_t found = 0;
    AUTO(k8s_object_unref) struct k8s_object *o = NULL;
    struct err err = ERR_INIT;

    config_init(&config);
    AUTO(free) char *socket = xasprintf("%s/oarsman.sock", str_or(run_dir, config.run_dir));
    if (agent_socket_get(socket, "/trouble", &trouble, NULL) == 0)
        found = check_cluster(buf_str(&trouble), &text);
    if (diagnose_get_node(socket, &o, &err) < 0) {
        if (!found)
            return command_fail("diagnose", "%s\n    → is the agent running? See %s", err.msg,
                                agent_service_log_command());
        (void)fputs(buf_str(&text), stdout);
        return 1;
    }
    const struct k8s_node *node = K8S_OBJECT_AS(o, k8s_node);
    found += diagnose_backends(socket, &text);
    found += check_node(node, &text) + diagnose_firewall(socket, &text);
    AUTO(free) char *warning = node_port_warning(node);
    if (warning) {
        buf_printf(&text, "network: %s\n", warning);
        found++;
    }
    found += diagnose_swap(socket, &text);
    if (found == 0)
        (void)printf("node %s: no problem found\n%s", node->metadata.name, buf_str(&text));
    else
        (void)printf("%s\n%s", node->metadata.name, buf_str(&text));
    buf_clear(&text);
    join_describe_daemonsets(node, &text);
    (void)fputs(buf_str(&text), stdout);
    return found > 0;
}

static int run_diagnose(int argc, char **argv)
{
    AUTO(pod_arguments_done) struct pod_arguments a = { 0 };

    if (!pod_arguments_parse(&a, &command_diagnose, argc, argv))
        return a.line.code;
    if (str_eq(a.line.names[0], "connection") && a.line.names[1]) /* Alone, it is the name of a pod. */
        return diagnose_connection(&a);
    if (a.line.names[0] && (a.line.names[1] || a.firewall))
        return command_fail("diagnose", "expected %s", command_diagnose.arguments);
    if (a.firewall)
        return diagnose_port(a.run_dir);
    return str_eq(a.line.names[0], "node") ? diagnose_node(a.run_dir) : diagnose_pods(&a);
}

static const struct command_option diagnose_options[] = {
    POD_OPTION_NAMESPACE,
    POD_OPTION_RUN_DIR,
    POD_OPTION(0, "firewall", NULL, firewall, "check only whether firewalld or ufw blocks the node's port"),
    { .word = NULL },
};
static const char *const diagnose_examples[] = { "oarsman diagnose",
                                                 "oarsman diagnose -n shop web-0",
                                                 "oarsman diagnose node",
                                                 "oarsman diagnose connection -n shop client web:80",
                                                 "oarsman diagnose connection shop/client 10.96.0.10:53/udp",
                                                 NULL };

const struct command command_diagnose = {
    .name = "diagnose",
    .arguments = "[-n NAMESPACE] [POD | node | connection FROM TO[:PORT] | --firewall]",
    .summary = "explain why a pod does not run or starts slowly, the node is not ready, or a connection fails",
    .about =
        "Queries the local agent and play processes, so it needs no API server. Exits with 1 if it finds a problem.\n"
        "FROM and TO are pods or Services as [NAMESPACE/][pod/|service/]NAME, addresses, or \"node\" for this node.\n"
        "PORT is a number or a name, and may end with /tcp, /udp or /sctp. Exits with 3 if the verdict is unknown.",
    .examples = diagnose_examples,
    .options = diagnose_options,
    .run = run_diagnose,
};
