/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join.c - "oarsman join": takes the line that "kubeadm token create --print-join-command" prints.
 *
 *   1. cluster-info, from any server ─▶ trust it if the token signed it and the authority has the given hash
 *   2. this machine and the node's name (preflight.c) ─▶ no problem
 *   3. the cluster's kubelet-config ─▶ configuration;  token ─▶ certificate
 *   4. the network mode (join_network.h) ─▶ configuration ─▶ kubeconfig ─▶ service
 *
 * Steps 1 and 2 write nothing and report all problems together. The kubeconfig is written last: its presence means that
 * the machine has joined. The README lists the files, and "reset" removes them.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent_service.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/yaml.h"
#include "command.h"
#include "config/config.h"
#include "firewall.h"
#include "join.h"
#include "join_files.h"
#include "join_network.h"
#include "k8s/config_map.h"
#include "k8s/rest.h"
#include "machine/facts.h"
#include "node/registration.h"
#include "pki/pki.h"
#include "service_flags.h"

struct join {
    const char *address, *token, *kubeconfig, *config, *node_name;
    const char *ignored_checks, *cri_socket;
    char **hashes; /* "sha256:HEX" */
    bool any_authority;
    struct command_line line; /* its settings are the agent's */
    char *authority;          /* of the cluster, PEM */
    char *authority_path, *cert_dir;
    char *advertised_server; /* the URL in cluster-info; NULL: there is none */
    struct network_evidence network;
    struct buf settings; /* the cluster's, as far as oarsman honours them */
    int64_t ahead_s;     /* how far this machine's clock is ahead of the cluster's */
};

/* ---- asking the cluster ---- */

/* authority NULL: any server is trusted. */
static struct k8s_access *join_access(const struct join *j, const char *authority, const char *token, struct err *err)
{
    AUTO(free) char *ca = authority ? str_base64_encode(authority, strlen(authority)) : NULL;
    AUTO(free)
    char *text =
        xasprintf("clusters: [{name: c, cluster: {server: \"https://%s\", %s%s}}]\nusers: [{name: u, user: {%s%s}}]\n"
                  "contexts: [{name: x, context: {cluster: c, user: u}}]\ncurrent-context: x\n",
                  j->address, ca ? "certificate-authority-data: " : "insecure-skip-tls-verify: true", str_or(ca, ""),
                  token ? "token: " : "", str_or(token, ""));
    struct k8s_access *access = NULL;

    (void)k8s_kubeconfig_parse(j->address, "/", text, strlen(text), NULL, &access, err);
    return access;
}

struct answer {
    struct k8s_call call;
    struct loop *loop;
    struct k8s_object *object;
    enum k8s_outcome outcome;
    struct err *err;
};

static void join_on_answer(struct k8s_call *c, const struct k8s_result *result)
{
    struct answer *a = container_of(c, struct answer, call);

    a->object = result->object ? k8s_object_ref(result->object) : NULL;
    a->outcome = result->outcome;
    err_copy(a->err, &result->err);
    loop_stop(a->loop);
}

/* Takes access. NULL: err says why, and ret_outcome (may be NULL). */
static struct k8s_object *join_read(struct join *j, struct k8s_access *access, enum k8s_kind_id kind,
                                    const char *namespace_, const char *name, enum k8s_outcome *ret_outcome,
                                    struct err *err)
{
    AUTO(loop_free) struct loop *loop = NULL;
    struct answer a = { .outcome = K8S_UNREACHABLE, .err = err };

    if (!access || loop_new(&loop, err) < 0) {
        k8s_access_free(access);
        return NULL;
    }
    a.loop = loop;
    AUTO(k8s_client_free) struct k8s_client *client = k8s_client_new(loop, access, NULL);
    k8s_call_init(&a.call, join_on_answer);
    if (k8s_call_start(&a.call, client,
                       &(struct k8s_request){ .verb = K8S_GET, .kind = kind, .namespace = namespace_, .name = name },
                       err) == 0)
        loop_run(loop);
    j->ahead_s = (clock_wall_ns() - k8s_client_wall_ns(client)) / NS_PER_S;
    if (ret_outcome)
        *ret_outcome = a.outcome;
    return a.object;
}

static const char *data_of(const struct k8s_object *o, const char *key)
{
    const struct k8s_config_map *map = K8S_OBJECT_AS(o, k8s_config_map);

    return map ? json_map_get(&map->data, key) : NULL;
}

/* The client cannot load the kubeconfig in cluster-info: it has no context, and its server may be unknown here. */
static int take_authority(struct join *j, const char *kubeconfig, struct err *err)
{
    AUTO(yaml_reader_free) struct yaml_reader *reader = yaml_reader_new("cluster-info", kubeconfig, strlen(kubeconfig));
    const struct yaml_node *root = NULL;
    unsigned char *pem = NULL;
    size_t len = 0;

    if (yaml_next_tree(reader, &root, err) != 0)
        return err_wrap(err, "kubeconfig");
    const struct yaml_node *clusters = yaml_get(root, "clusters");
    const struct yaml_node *cluster = clusters && clusters->first ? yaml_get(clusters->first, "cluster") : NULL;
    const struct yaml_node *ca = yaml_get(cluster, "certificate-authority-data");
    if (!ca || !ca->text || str_base64_decode(ca->text, ca->len, &pem, &len) < 0)
        return err_set(err, -EINVAL, "cluster-info contains no certificate authority");
    const struct yaml_node *server = yaml_get(cluster, "server");
    j->advertised_server = xstrdup(server ? server->text : NULL);
    j->authority = xstrndup((const char *)pem, len);
    free(pem);
    return j->any_authority ? 0 : discovery_check_authority(j->authority, (const char *const *)j->hashes, err);
}

static int join_discover(struct join *j, struct err *err)
{
    AUTO(free) char *signature_key = xasprintf("jws-kubeconfig-%.*s", (int)strcspn(j->token, "."), j->token);
    AUTO(k8s_object_unref)
    struct k8s_object *info =
        join_read(j, join_access(j, NULL, NULL, err), K8S_KIND_CONFIG_MAP, "kube-public", "cluster-info", NULL, err);
    const char *kubeconfig = data_of(info, "kubeconfig"), *signature = data_of(info, signature_key);

    if (!info)
        return err->code ? err->code : err_set(err, -EIO, "no response");
    if (!kubeconfig)
        return err_set(err, -EINVAL, "cluster-info contains no kubeconfig");
    if (!signature)
        return err_set(err, -EKEYREJECTED,
                       "the cluster does not know the token %.*s: it has expired, or belongs to another cluster",
                       (int)strcspn(j->token, "."), j->token);
    int r = discovery_check_signature(j->token, kubeconfig, strlen(kubeconfig), signature, err);
    return r < 0 ? r : take_authority(j, kubeconfig, err);
}

/* ---- writing files ---- */

static void say_left_out(void *user, const char *text)
{
    (void)user;
    (void)printf("left out of the cluster's kubelet settings, because oarsman does not support them: %s\n", text);
}

/* Clusters that kubeadm has not made have no kubelet-config, or hide it from a token: then our defaults hold. */
static int take_settings(struct join *j, struct err *err)
{
    /* join writes these itself, or they hold only for the cluster's own machines: kind's have a control group /kubelet.
     * */
    static const char *const own[] = { "authentication",     "authorization",        "rotateCertificates",
                                       "staticPodPath",      "cgroupRoot",           "resolvConf",
                                       "kubeReservedCgroup", "systemReservedCgroup", NULL };
    struct err why = ERR_INIT;
    AUTO(k8s_object_unref)
    struct k8s_object *o = join_read(j, join_access(j, j->authority, j->token, &why), K8S_KIND_CONFIG_MAP,
                                     "kube-system", "kubelet-config", NULL, &why);
    const char *text = data_of(o, "kubelet");

    j->network.is_kind = join_is_kind(j->advertised_server, text);
    if (text)
        return config_translate("kubelet-config", text, strlen(text), own, &(struct config_warn){ .fn = say_left_out },
                                &j->settings, err);
    (void)printf("the cluster has no configuration for its nodes (%s): set clusterDNS yourself\n",
                 str_or(why.msg, "kubelet-config is empty"));
    return 0;
}

/* network is NULL while the mode has not been chosen. */
static int write_settings(const struct join *j, const char *node_name, const struct network_settings *network,
                          struct err *err)
{
    AUTO(free)
    char *own = network ? xasprintf("network: {mode: %s, services: %s}\n", network->mode, network->services) : NULL;
    AUTO(free) char *header = join_config_header(node_name, j->kubeconfig, j->cert_dir);
    AUTO(free)
    char *text = xasprintf(
        "%sapiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
        "authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: \"%s\"}}\n"
        "authorization: {mode: Webhook}\nrotateCertificates: true\n%s"
        "---\napiVersion: oarsman.dev/v1alpha1\nkind: OarsmanConfiguration\n%s",
        header, j->authority_path, buf_str(&j->settings), str_or(own, ""));

    return join_write_file(j->config, text, err);
}

/* ---- the service ---- */

static char **join_service_flags(const struct join *j)
{
    char **flags = strv_new();

    strv_pushf(&flags, "--kubeconfig=%s", j->kubeconfig);
    strv_pushf(&flags, "--config=%s", j->config);
    for (char **f = j->line.settings + 1; *f; f++)
        strv_push(&flags, *f);
    return flags;
}

static void check_service_flags(const struct join *j, struct complaints *out)
{
    AUTO(strv_free) char **flags = join_service_flags(j);

    for (char **f = flags; *f; f++) {
        const char *bad = strpbrk(*f, agent_service_flag_syntax());
        if (bad && agent_service_is_installed())
            complaints_add(out, "%s: a flag in " JOIN_FLAGS_FILE " cannot contain %s", *f,
                           *bad <= ' ' ? "whitespace" : "quotes or backslashes");
    }
}

static int start_service(const struct join *j, struct err *err)
{
    AUTO(strv_free) char **words = join_service_flags(j);
    AUTO(buf_done) struct buf flags = BUF_TEXT;

    for (char **word = words; *word; word++)
        buf_printf(&flags, "%s%s", word == words ? "" : " ", *word);
    if (!agent_service_is_installed()) {
        (void)printf("start it: oarsman agent %s\n", buf_str(&flags));
        return 0;
    }
    if (join_write_service_flags(buf_str(&flags), err) < 0)
        return err->code;
    if (agent_service_enable(err) < 0)
        return err_wrap(err, "cannot start the service (see %s)", agent_service_log_command());
    (void)puts("the service oarsman is running");
    return 0;
}

/* ---- checks ---- */

enum { CLOCK_OFF_S = 60 };

/* Reads the Node with the token, as kubeadm does. */
static void check_cluster_knows(struct join *j, const struct preflight *p, struct complaints *out)
{
    struct err err = ERR_INIT;
    enum k8s_outcome outcome;
    AUTO(k8s_object_unref)
    struct k8s_object *node =
        join_read(j, join_access(j, j->authority, j->token, &err), K8S_KIND_NODE, NULL, p->facts->name, &outcome, &err);

    preflight_name(p, K8S_OBJECT_AS(node, k8s_node), out);
    if (outcome == K8S_FORBIDDEN)
        (void)printf("the token may not read nodes, so it is unknown whether the name %s is free\n", p->facts->name);
    else if (outcome != K8S_OK && outcome != K8S_NOT_FOUND)
        complaints_add(out, "%s", err.msg);
}

/* Collects all problems, so that one attempt reports everything. */
static void join_check(struct join *j, const struct config *c, struct machine_facts *facts, struct complaints *out)
{
    AUTO(free) char *joined = NULL;
    struct err err = ERR_INIT;

    if (join_node_name(j->config, &joined, &err) < 0) {
        complaints_add(out, "%s", err.msg);
        return;
    }
    AUTO(free) char *server = xasprintf("https://%s", j->address), *folder = path_clean(c->root_dir);
    struct config existing = *c;

    /* The root directory may not exist yet. Then the one that will hold it is measured. */
    while (path_presence(folder, NULL) == PATH_ABSENT && folder[1])
        (void)dirname(folder);
    existing.root_dir = folder;
    if (machine_facts_measure(&existing, server, facts, &err) < 0 || facts->no_ip) {
        complaints_add(out, "%s", err.code ? err.msg : facts->no_ip);
        return;
    }
    /* A node whose identity has expired joins again: its agent, if it runs, goes on with the new one. */
    const int is_node = pki_is_bootstrapped(j->kubeconfig, facts->name, &err);
    if (is_node < 0) {
        complaints_add(out, "%s", err.msg);
        return;
    }
    if (joined && is_node)
        complaints_add(out, "this machine has joined a cluster: %s exists (oarsman reset undoes it)", j->kubeconfig);
    if (!joined && path_presence(j->config, NULL) != PATH_ABSENT)
        complaints_add(out, "%s was not written by oarsman join and is not replaced: name another file with --config",
                       j->config);
    const struct preflight p = { .config = c,
                                 .facts = facts,
                                 .kubeconfig = j->kubeconfig,
                                 .ignored = j->ignored_checks,
                                 .joins_again = joined,
                                 .has_identity = is_node };
    preflight_machine(&p, out);
    AUTO(free) char *firewall = c->enable_server ? firewall_port_warning(c->port) : NULL;
    if (firewall)
        (void)fprintf(stderr, "warning: %s\n", firewall);
    if (join_discover(j, &err) < 0)
        complaints_add(out, "%s: %s", j->address, err.msg);
    else
        check_cluster_knows(j, &p, out);
    if (llabs(j->ahead_s) > CLOCK_OFF_S)
        (void)fprintf(out->texts ? stderr : stdout,
                      "this machine's clock is %lld s %s the cluster's: timedatectl set-ntp true sets it\n",
                      llabs(j->ahead_s), j->ahead_s > 0 ? "ahead of" : "behind");
}

/* ---- the network mode ---- */

/* Returns the arguments for config_parse() that the agent gets with these flags. The caller owns them. */
static char **join_agent_argv(const struct join *j, char *const *flags)
{
    char **argv = strv_new();

    strv_push(&argv, "agent");
    strv_pushf(&argv, "--config=%s", j->config);
    for (; *flags; flags++)
        if (**flags)
            strv_push(&argv, *flags);
    return argv;
}

/* The service's flags override the configuration file. */
static int join_earlier_network(struct join *j, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
    AUTO(free) char *joined = NULL;

    if (join_node_name(j->config, &joined, err) < 0)
        return err->code;
    if (!joined || path_presence(j->kubeconfig, NULL) == PATH_ABSENT)
        return 0;
    if (file_read_optional(AT_FDCWD, JOIN_FLAGS_FILE, &text, err) < 0)
        return err->code;
    AUTO(free) char *line = service_flags_value(buf_str(&text));
    AUTO(strv_free) char **flags = strv_split(line && strstr(line, j->config) ? line : "", ' ');
    AUTO(strv_free) char **argv = join_agent_argv(j, flags);
    return join_network_settings(argv, &j->network.earlier, err);
}

static int join_choose_by_probe(struct join *j, const char *kubeconfig, const struct config *c,
                                const struct k8s_node *node, struct arena *arena, struct network_choice *ret,
                                struct err *err)
{
    (void)puts("waiting for the pods of the cluster's network DaemonSets");
    (void)fflush(stdout);
    j->network.cni_config = join_find_cni_config(c->cni_conf_dir, arena);
    if (join_probe(kubeconfig, node, c->register_node, arena, &j->network, err) < 0)
        return err_wrap(err, "cannot choose the network mode (--network-mode sets it)");
    (void)join_network_choose(&j->network, ret);
    return write_settings(j, node->metadata.name, &ret->settings, err);
}

static void join_print_network(const struct join *j, const struct network_choice *choice)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    const bool is_cni = str_eq(choice->settings.mode, "cni");

    join_network_describe(choice, &text);
    if (is_cni)
        join_describe_prerequisites(&j->network, &text);
    for (char **flag = j->line.settings + 1; is_cni && *flag; flag++)
        if (str_has_prefix(*flag, "--bridge-") || str_has_prefix(*flag, "--pod-cidr"))
            buf_printf(&text, "  %.*s has no effect in this mode.\n", (int)strcspn(*flag, "="), *flag);
    (void)fputs(buf_str(&text), stdout);
}

/* ---- the command ---- */

/* pending is the node's new kubeconfig. choice is NULL if the cluster must be probed first. */
static int join_finish(struct join *j, const struct machine_facts *facts, const char *pending,
                       const struct network_choice *choice, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(strv_free) char **argv = join_agent_argv(j, j->line.settings + 1);
    AUTO(buf_done) struct buf kubeconfig = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    AUTO(buf_done) struct buf taints = BUF_TEXT;
    AUTO(config_done) struct config c;
    struct network_choice probed;
    struct k8s_node node;

    config_init(&c);
    if (config_parse(&c, (int)strv_len(argv), argv, NULL, err) < 0) /* It now includes the cluster's settings. */
        return err->code;
    node_registration(facts, &c, arena, &node);
    if (!choice && join_choose_by_probe(j, pending, &c, &node, arena, &probed, err) < 0)
        return err->code;
    if (file_read(AT_FDCWD, pending, &kubeconfig, err) < 0 ||
        join_write_file(j->kubeconfig, buf_str(&kubeconfig), err) < 0)
        return err->code;
    (void)printf("joined %s as node %s: %s, %s\n", j->address, facts->name, j->kubeconfig, j->config);
    join_print_network(j, choice ? choice : &probed);
    if (start_service(j, err) < 0)
        return err->code;
    join_describe_daemonsets(&node, &taints);
    join_describe_taints(&node, &taints);
    (void)fputs(buf_str(&taints), stdout);
    return 0;
}

static int join_cluster(struct join *j, const struct config *c, const struct machine_facts *facts, struct err *err)
{
    j->cert_dir = config_cert_dir(c);
    AUTO(free) char *pem = xasprintf("%s/kubelet-client-current.pem", j->cert_dir);
    AUTO(free) char *pending = xasprintf("%s" JOIN_PENDING_SUFFIX, j->kubeconfig);
    struct network_choice choice;

    j->authority_path = join_authority_path(j->kubeconfig);
    j->network.has_cri_endpoint = !str_empty(c->cri_endpoint);
    if (take_settings(j, err) < 0 || join_write_file(j->authority_path, j->authority, err) < 0)
        return err->code;
    const bool is_chosen = join_network_choose(&j->network, &choice);
    if (write_settings(j, facts->name, is_chosen ? &choice.settings : NULL, err) < 0)
        return err->code;
    struct k8s_access *access = join_access(j, j->authority, j->token, err); /* the token is never written */
    if (!access || pki_bootstrap(access, pending, pem, facts->name, err) < 0)
        return err->code;
    const int r = join_finish(j, facts, pending, is_chosen ? &choice : NULL, err);
    (void)unlink(pending);
    return r;
}

static void check_arguments(const struct join *j, struct complaints *out)
{
    struct err err = ERR_INIT;

    if (str_empty(j->address) ||
        strspn(j->address, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-[]") != strlen(j->address))
        complaints_add(out, "expected the API server's address, such as 10.0.0.1:6443, got \"%s\"",
                       str_or(j->address, ""));
    if (!j->token || !discovery_is_token(j->token))
        complaints_add(out, "--token: expected a token such as abcdef.0123456789abcdef");
    if (!*j->hashes && !j->any_authority)
        complaints_add(out, "--discovery-token-ca-cert-hash: expected sha256:HEX (kubeadm token create "
                            "--print-join-command prints it)");
    for (char **hash = j->hashes; *hash; hash++)
        if (discovery_check_hash(*hash, &err) < 0)
            complaints_add(out, "--discovery-token-ca-cert-hash: %s", err.msg);
}

static int join_run(struct join *j)
{
    AUTO(config_done) struct config config;
    AUTO(complaints_done) struct complaints found = { .texts = NULL };
    AUTO(machine_facts_done) struct machine_facts facts = { 0 };
    struct err err = ERR_INIT;

    config_init(&config);
    if (j->cri_socket)
        (void)printf("--cri-socket: not honoured: containers are run by oarsman itself\n");
    check_arguments(j, &found);
    check_service_flags(j, &found);
    if (config_parse(&config, (int)strv_len(j->line.settings), j->line.settings, NULL, &err) < 0)
        complaints_add(&found, "%s", err.msg);
    if (!found.texts &&
        (join_network_settings(j->line.settings, &j->network.requested, &err) < 0 || join_earlier_network(j, &err) < 0))
        complaints_add(&found, "%s", err.msg);
    if (!found.texts)
        join_check(j, &config, &facts, &found);
    for (char **text = found.texts; text && *text; text++)
        (void)command_fail("join", "%s", *text);
    if (found.texts)
        return 1;
    return join_cluster(j, &config, &facts, &err) < 0 ? command_fail("join", "%s", err.msg) : 0;
}

static int run_join(int argc, char **argv)
{
    struct join j = { .kubeconfig = "/etc/kubernetes/kubelet.conf",
                      .config = JOIN_CONFIG,
                      .settings = BUF_INIT(LIMIT_CONFIG_BYTES) };

    if (command_parse(&command_join, argc, argv, &j, &j.line)) {
        char **given = TAKE(j.hashes, strv_new());
        for (char **g = given; g && *g; g++) { /* "a,b" and "c" are three */
            AUTO(strv_free) char **some = strv_split(*g, ',');
            for (char **one = some; *one; one++)
                if (!str_empty(*one))
                    strv_push(&j.hashes, *one);
        }
        strv_free(given);
        j.address = j.line.names[0];
        if (j.node_name)
            strv_pushf(&j.line.settings, "--hostname-override=%s", j.node_name);
        /* The service and "oarsman reset" have other working directories. */
        AUTO(free) char *kubeconfig = path_absolute(j.kubeconfig), *config = path_absolute(j.config);
        AUTO(strv_free) char **typed = j.line.settings;
        j.line.settings = config_flags_normalize(typed);
        j.kubeconfig = kubeconfig;
        j.config = config;
        j.line.code = join_run(&j);
    }
    buf_done(&j.settings);
    strv_free(j.hashes);
    free(j.authority);
    free(j.authority_path);
    free(j.cert_dir);
    free(j.advertised_server);
    command_line_done(&j.line);
    return j.line.code;
}

static const struct command_option join_options[] = {
    { '\0', "token", "TOKEN", "bootstrap token of the cluster", offsetof(struct join, token) },
    { '\0', "discovery-token-ca-cert-hash", "HASH…",
      "hash of the cluster's CA key, sha256:HEX; if several are given, one must match", offsetof(struct join, hashes) },
    { '\0', "discovery-token-unsafe-skip-ca-verification", NULL, "trust any server that knows the token",
      offsetof(struct join, any_authority) },
    { '\0', "node-name", "NAME", "name of the node (default: the hostname)", offsetof(struct join, node_name) },
    { '\0', "ignore-preflight-errors", "CHECKS",
      "checks whose failure is ignored: all, or kubeadm's names, such as Port-10250",
      offsetof(struct join, ignored_checks) },
    { '\0', "cri-socket", "SOCKET", "has no effect; accepted for compatibility with kubeadm",
      offsetof(struct join, cri_socket) },
    { '\0', "kubeconfig", "FILE", "kubeconfig to write (default /etc/kubernetes/kubelet.conf)",
      offsetof(struct join, kubeconfig) },
    { '\0', "config", "FILE", "configuration file to write (default /etc/oarsman/config.yaml)",
      offsetof(struct join, config) },
    { .word = NULL },
};
static const char *const join_examples[] = {
    "kubeadm token create --print-join-command    # prints the whole line; type oarsman instead of kubeadm",
    "oarsman join 10.0.0.1:6443 --token abcdef.0123456789abcdef --discovery-token-ca-cert-hash sha256:…", NULL
};

const struct command command_join = {
    .name = "join",
    .arguments = "ADDRESS --token TOKEN --discovery-token-ca-cert-hash HASH",
    .summary = "add this machine to a cluster as a node",
    .about =
        "Checks the machine and the cluster first, and writes nothing if it finds a problem. Then it copies the cluster's kubelet\n"
        "settings, lists those it cannot honour, and starts the service, with the agent's flags given here. oarsman reset undoes it.\n"
        "The node uses the cluster's CNI plugin if there is one, and otherwise the built-in bridge; --network-mode overrides that.",
    .examples = join_examples,
    .options = join_options,
    .takes_settings = true,
    .run = run_join,
};
