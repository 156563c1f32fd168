/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join.c - "oarsman join": the steps that all kinds of cluster share.
 *
 *   1. arguments, token file or environment ─▶ kind of cluster (input.c)
 *   2. this machine (preflight.c), the server, the token, the node's name and the cluster's settings ─▶ no problem
 *   3. configuration ─▶ CAs ─▶ certificates
 *   4. the network mode (network.h) ─▶ configuration ─▶ kubeconfig ─▶ service ─▶ checks (verify.c)
 *
 * Steps 1 and 2 write nothing, and the token is never written. The kubeconfig is written last: its presence means that
 * the machine has joined. The README lists the files, and "reset" removes them. A second join keeps the settings
 * (renewal.c).
 */
#include "join/join.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>

#include "agent_service.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/presence.h"
#include "base/str.h"
#include "join/advice.h"
#include "join/files.h"
#include "k8s/subject_access_review.h"
#include "leftovers/former.h"
#include "machine_info/addresses.h"
#include "node_status/registration.h"
#include "pki/k3s.h"
#include "pki/pki.h"
#include "service_flags.h"
#include "translate/translate.h"

/* network is NULL while the mode has not been chosen. */
static int write_settings(const struct join *j, const struct network_settings *network, bool is_final, struct err *err)
{
    AUTO(free) char *header = join_config_header(j->facts.name, j->kubeconfig, j->cert_dir);
    AUTO(free)
    char *client_ca = j->client_authority ? join_client_authority_path(j->cert_dir)
                                          : join_authority_path(j->kubeconfig);
    AUTO(buf_done) struct buf text = BUF_TEXT;

    buf_printf(&text,
               "%s%sapiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
               "authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: \"%s\"}}\n"
               "authorization: {mode: Webhook}\nrotateCertificates: true\n%s"
               "---\napiVersion: oarsman.dev/v1alpha1\nkind: OarsmanConfiguration\n%s",
               header, is_final ? "" : JOIN_UNFINISHED_MARK, client_ca, buf_str(&j->settings.kubelet),
               buf_str(&j->settings.own));
    if (network) {
        buf_printf(&text, "network: {mode: %s, services: %s", network->mode, network->services);
        if (str_eq(network->services, "builtin"))
            buf_puts(&text, buf_str(&j->settings.builtin));
        if (str_eq(network->mode, "cni") && j->is_k0s)
            buf_puts(&text, ", cni: {prepareKernel: true}");
        buf_puts(&text, "}\n");
    }
    return join_write_file(j->config, buf_str(&text), err);
}

static int write_authorities(const struct join *j, struct err *err)
{
    AUTO(free)
    char *server_ca = join_authority_path(j->kubeconfig), *client_ca = join_client_authority_path(j->cert_dir);

    if (join_write_file(server_ca, j->target.authority, err) < 0)
        return err->code;
    if (j->client_authority) {
        if (join_write_file(client_ca, j->client_authority, err) < 0)
            return err->code;
    }
    return join_remove_foreign_serving_certificate(j->cert_dir, server_ca, j->facts.name,
                                                   clock_wall_ns() / NS_PER_S - j->ahead_s, err);
}

/* The agent of a k3s node keeps the file with the CA up to date. */
static int write_kubeconfig(const struct join *j, const char *text, struct err *err)
{
    AUTO(free) char *server_ca = join_authority_path(j->kubeconfig);
    AUTO(free) char *with_file = j->kind == &join_k3s ? k3s_kubeconfig_name_authority(text, server_ca) : NULL;

    return join_write_file(j->kubeconfig, str_or(with_file, text), err);
}

/* ---- checks ---- */

enum { CLOCK_OFF_S = 60 };

/* Reading the Node also tests the credentials. The server does not say why it rejects a token. */
static int join_check_cluster(struct join *j, const struct preflight *p, struct complaints *out, struct err *err)
{
    const struct k8s_request request = { .kind = K8S_KIND_NODE, .name = j->facts.name };
    enum k8s_outcome outcome;

    if (j->kind->discover) {
        if (j->kind->discover(j, err) < 0)
            return err->code;
    }
    if (j->renewal.config && !out->texts) {
        if (join_check_renewal(j, p->config, p->has_identity, err) < 0)
            return err->code;
    }
    AUTO(k8s_object_unref) struct k8s_object *node = join_read(j, &j->target, &request, &outcome, err);
    if (outcome == K8S_UNAUTHORIZED)
        return err_set(
            err, -EKEYREJECTED,
            "the server rejects the token: it has expired, has been deleted, or is wrong (%s prints a new one)",
            j->kind->token_command);
    if (outcome == K8S_UNREACHABLE && err->code == -EKEYREJECTED)
        return err_wrap(err, "the token or CA is for another cluster or address, or this machine's clock is wrong");
    if (outcome != K8S_OK && outcome != K8S_NOT_FOUND && outcome != K8S_FORBIDDEN)
        return err->code;
    j->has_node = node != NULL;
    if (node && j->replaces && strv_len(p->config->node_ips) == 0)
        replace_keep_addresses(j, K8S_OBJECT_AS(node, k8s_node));
    preflight_name(p, K8S_OBJECT_AS(node, k8s_node), out);
    if (!out->texts) {
        if (j->kind->read_settings(j, err) < 0)
            return err->code;
        if (!j->renewal.config && join_take_former_kubelet_config(j, err) < 0)
            return err->code;
    }
    j->name_is_unchecked = outcome == K8S_FORBIDDEN;
    return 0;
}

/* k0s's tokens may not read Nodes, but the node's certificate may. Without this check, two machines with the same
 * hostname would run each other's pods. */
static int join_check_name_late(struct join *j, const char *kubeconfig, struct err *err)
{
    const struct k8s_request request = { .kind = K8S_KIND_NODE, .name = j->facts.name };
    AUTO(complaints_done) struct complaints found = { .texts = NULL };
    struct join_target own;

    if (join_target_parse(j->kubeconfig, kubeconfig, strlen(kubeconfig), j->arena, &own, err) < 0)
        return err->code;
    AUTO(k8s_object_unref) struct k8s_object *node = join_read(j, &own, &request, NULL, &(struct err)ERR_INIT);
    preflight_name(&(struct preflight){ .facts = &j->facts }, K8S_OBJECT_AS(node, k8s_node), &found);
    if (!found.texts)
        return 0;
    AUTO(free) char *identity = pki_store_path(j->cert_dir, PKI_CLIENT);
    (void)pki_store_forget(identity, err);
    return err_set(err, -ENOTUNIQ, "%s", found.texts[0]);
}

/* Returns whether an earlier join to the same server has left a valid identity. */
static bool join_is_repeated(const struct join *j)
{
    AUTO(free) char *node = NULL;
    AUTO(k8s_access_free) struct k8s_access *access = NULL;
    AUTO(buf_done) struct buf config = BUF_INIT(LIMIT_CONFIG_BYTES);
    struct err err = ERR_INIT;

    if (join_node_name(j->config, &node, &err) < 0 || !node)
        return false;
    if (pki_is_bootstrapped(j->kubeconfig, node, &err) <= 0)
        return false;
    if (k8s_kubeconfig_load(j->kubeconfig, NULL, &access, &err) < 0)
        return false;
    if (file_read(AT_FDCWD, j->config, &config, &err) < 0)
        return false;
    /* RKE2's API server has another port than the URL that joins it. */
    return str_eq(access->server, j->target.server) ||
           strstr(buf_str(&config), arena_printf(j->arena, "%s/v1-", j->target.server));
}

/* A server that was installed again has the old address, but another CA. */
static int join_skip(struct join *j)
{
    AUTO(free) char *path = join_authority_path(j->kubeconfig);
    AUTO(buf_done) struct buf authority = BUF_INIT(LIMIT_CONFIG_BYTES);
    struct err err = ERR_INIT;
    const int r = file_read_optional(AT_FDCWD, path, &authority, &err);

    if (r < 0)
        return command_fail("join", "%s", err.msg);
    if (r == PATH_PRESENT && j->kind->is_other_cluster(j, buf_str(&authority)))
        return command_fail("join",
                            "this machine has joined another cluster at %s, whose CA is in %s: stop the agent, run "
                            "oarsman reset, and join again",
                            j->target.server, path);
    (void)puts("this machine has already joined that cluster, so the arguments of join were not applied");
    /* That join may have been interrupted before it enabled the service. */
    if (agent_service_is_installed() && agent_service_enable(false, &err) < 0)
        return command_fail("join", "%s", err.msg);
    return 0;
}

/* The flag names no address, so the node follows DHCP and SLAAC. */
static void join_use_both_families(struct join *j)
{
    const char *flag = j->settings.prefers_ipv6 ? "::,0.0.0.0" : "0.0.0.0,::";
    AUTO(strv_free) char **wanted = strv_split(flag, ','), **found = NULL;

    if (machine_addresses(wanted, j->target.server, &found, &(struct err)ERR_INIT) < 0 || strv_len(found) < 2)
        return;
    strv_pushf(&j->line.settings, "--node-ip=%s", flag);
    strv_free(j->facts.ips);
    j->facts.ips = TAKE_PTR(found);
}

/* Collects all problems, so that one attempt reports everything. */
static void join_check(struct join *j, const struct config *c, struct complaints *out)
{
    struct machine_facts *facts = &j->facts;
    AUTO(free) char *joined = NULL;
    struct err err = ERR_INIT;

    if (join_node_name(j->config, &joined, &err) < 0) {
        complaints_add(out, "%s", err.msg);
        return;
    }
    AUTO(free) char *dir = path_clean(c->root_dir);
    struct config existing = *c;

    /* The root directory may not exist yet. Then the one that will hold it is measured. */
    while (path_presence(dir, NULL) == PATH_ABSENT && dir[1])
        (void)dirname(dir);
    existing.root_dir = dir;
    if (machine_facts_measure(&existing, j->target.server, facts, &err) < 0 || facts->no_ip) {
        complaints_add(out, "%s", err.code ? err.msg : facts->no_ip);
        return;
    }
    /* A node whose identity has expired joins again: its agent, if it runs, goes on with the new one. */
    const int is_node = pki_is_bootstrapped(j->kubeconfig, str_or(joined, facts->name), &err);
    if (is_node < 0) {
        complaints_add(out, "%s", err.msg);
        return;
    }
    const bool may_renew = j->renewal.config && str_eq(joined, facts->name) && !j->skip_if_joined;
    if (joined && is_node && !j->replace.resumes && !may_renew)
        complaints_add(out, "this machine has joined a cluster: %s exists (oarsman reset undoes it)", j->kubeconfig);
    if (!joined && path_presence(j->config, NULL) != PATH_ABSENT)
        complaints_add(out, "%s was not written by oarsman join and is not replaced: name another file with --config",
                       j->config);
    const char *ignored = "";
    for (char **checks = j->ignored_checks; checks && *checks; checks++)
        ignored = arena_printf(j->arena, "%s,%s", ignored, *checks);
    const struct preflight p = { .config = c,
                                 .facts = facts,
                                 .kubeconfig = j->kubeconfig,
                                 .ignored = ignored,
                                 .joins_again = joined,
                                 .replaces = j->replaces,
                                 .stops_service = j->replace.service,
                                 .has_identity = is_node };
    preflight_machine(&p, out);
    if (!joined && !j->replaces && !out->texts && former_refuse(c, FORMER_STOPPED_DIRS, &err) < 0)
        complaints_add(out, "%s", err.msg);
    if (!joined && !j->replaces && !out->texts)
        replace_check_services(c, out);
    const char *server = j->target.server;
    if (join_check_cluster(j, &p, out, &err) < 0)
        complaints_add(out, "%s: %s", server, err.msg);
    if (j->settings.is_dual_stack && strv_len(c->node_ips) == 0 && !j->replace.has_set_addresses && !j->renewal.config)
        join_use_both_families(j);
    if (llabs(j->ahead_s) > CLOCK_OFF_S) {
        FILE *stream = out->texts ? stderr : stdout;

        (void)fprintf(stream, "this machine's clock is %lld s %s the cluster's: timedatectl set-ntp true sets it\n",
                      llabs(j->ahead_s), j->ahead_s > 0 ? "ahead of" : "behind");
    }
}

/* ---- the network mode ---- */

char **join_agent_argv(const struct join *j, char *const *flags)
{
    char **argv = strv_new();

    strv_push(&argv, "agent");
    strv_pushf(&argv, "--config=%s", j->config);
    for (; flags && *flags; flags++)
        if (**flags)
            strv_push(&argv, *flags);
    return argv;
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
    return write_settings(j, &ret->settings, false, err);
}

/* The two kinds of review have the same fields, but only this one needs no permission. */
static bool join_may_watch(struct join *j, const struct join_target *node, const char *group, const char *resource)
{
    const struct k8s_resource_attributes attributes = { .verb = "watch", .group = group, .resource = resource };
    const struct k8s_subject_access_review review = { .kind = "SelfSubjectAccessReview",
                                                      .api_version = "authorization.k8s.io/v1",
                                                      .spec.resource_attributes = &attributes };
    const struct k8s_request request = { .verb = K8S_CREATE,
                                         .kind = K8S_KIND_SUBJECT_ACCESS_REVIEW,
                                         .api_version = review.api_version,
                                         .resource = "selfsubjectaccessreviews",
                                         .object = &review };
    AUTO(k8s_object_unref) struct k8s_object *response = join_read(j, node, &request, NULL, &(struct err)ERR_INIT);
    const struct k8s_subject_access_review *result = K8S_OBJECT_AS(response, k8s_subject_access_review);

    return result && result->status.allowed;
}

static struct network_permissions join_read_permissions(struct join *j, const char *kubeconfig)
{
    struct join_target node;

    if (j->network.has_permissions)
        return (struct network_permissions){ .services = true, .policies = true };
    if (join_target_parse(j->kubeconfig, kubeconfig, strlen(kubeconfig), j->arena, &node, &(struct err)ERR_INIT) < 0)
        return (struct network_permissions){ .services = false };
    return (struct network_permissions){ .services = join_may_watch(j, &node, "discovery.k8s.io", "endpointslices"),
                                         .policies = join_may_watch(j, &node, "networking.k8s.io", "networkpolicies") &&
                                                     join_may_watch(j, &node, "", "namespaces") };
}

static void join_print_network(struct join *j, const struct network_choice *choice, const char *kubeconfig)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    const bool is_cni = str_eq(choice->settings.mode, "cni");
    struct network_permissions granted = { .services = false };

    if (str_eq(choice->settings.services, "builtin"))
        granted = join_read_permissions(j, kubeconfig);
    join_network_describe(choice, granted, &text);
    if (is_cni)
        join_describe_prerequisites(&j->network, j->is_k0s, &text);
    else if (j->network.embeds_proxy && j->network.plugin && strstr(j->network.plugin, "flannel"))
        buf_puts(
            &text,
            "  --overlay-port must be flannel's port, which \"ip -d link show type vxlan\" shows on another node.\n");
    for (char **flag = j->line.settings + 1; is_cni && *flag; flag++)
        if (str_has_prefix(*flag, "--bridge-") || str_has_prefix(*flag, "--pod-cidr"))
            buf_printf(&text, "  %.*s has no effect in this mode.\n", (int)strcspn(*flag, "="), *flag);
    (void)fputs(buf_str(&text), stdout);
}

/* ---- the command ---- */

/* Reads the configuration as the agent will. */
static int join_load_config(const struct join *j, struct config *ret, struct err *err)
{
    AUTO(strv_free) char **argv = join_agent_argv(j, j->line.settings + 1);

    config_init(ret);
    return config_parse(ret, (int)strv_len(argv), argv, NULL, err);
}

/* The agent replaces the stub of systemd-resolved with the servers behind it. */
static void join_check_resolver(const struct join *j, const struct config *c, struct buf *out)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_RESOLV_CONF_BYTES), behind = BUF_INIT(LIMIT_RESOLV_CONF_BYTES);
    AUTO(strv_free) char **servers = NULL, **searches = NULL;

    if (str_empty(c->resolv_conf) || file_read(AT_FDCWD, c->resolv_conf, &text, NULL) < 0)
        return;
    if (strstr(buf_str(&text), "nameserver 127.0.0.53"))
        (void)file_read(AT_FDCWD, "/run/systemd/resolve/resolv.conf", &behind, NULL);
    translate_resolv_conf(buf_str(behind.len ? &behind : &text), &servers, &searches);
    join_describe_resolver(c->resolv_conf, servers, j->facts.ips[0], out);
}

static int join_start(struct join *j, const struct k8s_node *node, struct err *err)
{
    AUTO(buf_done) struct buf advice = BUF_TEXT;
    AUTO(config_done) struct config c = { 0 };

    if (join_load_config(j, &c, err) < 0)
        return err->code;
    effect("start the service");
    const int r = join_start_service(j, err);
    if (r < 0)
        return r;
    const bool has_failed = r != JOIN_NO_SERVICE && !join_verify_agent(j, &c);
    if (has_failed && j->replaces)
        return err_set(err, -EIO, "the agent has not taken over the node");
    join_verify_network(j, &c);
    join_check_resolver(j, &c, &advice);
    if (j->kind == &join_k3s)
        join_describe_k3s_upgrades(j, &advice);
    if (j->is_k0s && !strstr(c.root_dir, "k0s"))
        buf_puts(&advice, "note: CSI drivers that are set up for k0s need --root-dir /var/lib/k0s/kubelet\n");
    if (j->is_k0s)
        join_describe_k0s_dns(node, &advice);
    if (c.enable_server)
        buf_printf(&advice,
                   "to check that the API server reaches the node for logs and exec:\n"
                   "  kubectl get --raw /api/v1/nodes/%s/proxy/healthz\n",
                   j->facts.name);
    join_describe_daemonsets(node, &advice);
    if (!j->replaces) /* The Node keeps the taints that it has. */
        join_describe_taints(node, &advice);
    (void)fputs(buf_str(&advice), stdout);
    return 0;
}

static int join_take_over(struct join *j, const struct config *c, const char *kubeconfig, struct err *err)
{
    struct join_target node;

    if (join_target_parse(j->kubeconfig, kubeconfig, strlen(kubeconfig), j->arena, &node, err) < 0)
        return err->code;
    if (j->replaces && replace_stop_former(j, c, &node, err) < 0)
        return err->code;
    if (j->kind == &join_k3s && j->has_node)
        join_clear_marks_of_k3s(j, &node);
    return 0;
}

/* pending is the node's new kubeconfig. choice is NULL if the cluster must be probed first. */
static int join_finish(struct join *j, const char *pending, const struct network_choice *choice, struct err *err)
{
    AUTO(buf_done) struct buf kubeconfig = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
    AUTO(config_done) struct config c = { 0 };
    struct network_choice probed;
    struct k8s_node node;

    if (join_load_config(j, &c, err) < 0)
        return err->code;
    if (file_read(AT_FDCWD, pending, &kubeconfig, err) < 0)
        return err->code;
    if (j->name_is_unchecked) {
        if (join_check_name_late(j, buf_str(&kubeconfig), err) < 0)
            return err->code;
    }
    node_registration(&j->facts, &c, j->arena, &node);
    if (!choice) {
        if (join_choose_by_probe(j, pending, &c, &node, j->arena, &probed, err) < 0)
            return err->code;
    }
    if (join_take_over(j, &c, buf_str(&kubeconfig), err) < 0)
        return err->code;
    effect("configure the service");
    if (join_configure_service(j, err) < 0)
        return err->code;
    if (!j->renewal.config && write_settings(j, choice ? &choice->settings : &probed.settings, true, err) < 0)
        return err->code;
    if (write_kubeconfig(j, buf_str(&kubeconfig), err) < 0)
        return err->code;
    (void)printf("joined %s as node %s: %s, %s\n", j->target.server + strlen("https://"), j->facts.name, j->kubeconfig,
                 j->config);
    join_print_network(j, choice ? choice : &probed, buf_str(&kubeconfig));
    return join_start(j, &node, err);
}

static int join_cluster(struct join *j, const struct config *c, struct err *err)
{
    AUTO(free) char *pending = xasprintf("%s" JOIN_PENDING_SUFFIX, j->kubeconfig);
    struct network_choice choice;

    j->cert_dir = config_cert_dir(c);
    j->network.has_cri_endpoint = !str_empty(c->cri_endpoint);
    const bool is_chosen = join_network_choose(&j->network, &choice);
    if (j->renewal.config) {
        if (join_keep_config(j, err) < 0)
            return err->code;
    } else {
        if (write_settings(j, is_chosen ? &choice.settings : NULL, false, err) < 0)
            return err->code;
        if (join_write_registries(j, err) < 0)
            return err->code;
    }
    if (write_authorities(j, err) < 0)
        return err->code;
    if (j->kind->enroll(j, pending, err) < 0)
        return err->code;
    const int r = join_finish(j, pending, is_chosen ? &choice : NULL, err);
    (void)unlink(pending);
    return r;
}

/* A name that is taken can show only after files have been written. After other failures they stay, because k3s may
 * have stored the node's password. */
static int join_or_withdraw(struct join *j, const struct config *c, struct err *err)
{
    const bool is_first = path_presence(j->config, NULL) == PATH_ABSENT &&
                          path_presence(j->kubeconfig, NULL) == PATH_ABSENT;
    const int r = join_cluster(j, c, err);

    if (r == -ENOTUNIQ && is_first)
        (void)join_remove_files(j->config, &(struct err)ERR_INIT);
    return r;
}

static int join_and_replace(struct join *j, const struct config *c)
{
    struct err err = ERR_INIT;

    if (replace_begin(j, c, &err) < 0)
        return command_fail("join", "%s", err.msg);
    if (join_cluster(j, c, &err) < 0) {
        (void)fflush(stdout);
        (void)command_fail("join", "%s", err.msg);
        replace_undo(j, c);
        return 1;
    }
    return replace_finish(j, &err) < 0 ? command_fail("join", "%s", err.msg) : 0;
}

static void print_flag_warning(void *user, const char *text)
{
    (void)user;
    (void)printf("note: %s\n", text);
}

static int join_run(struct join *j)
{
    AUTO(config_done) struct config config = { 0 };
    AUTO(complaints_done) struct complaints found = { .texts = NULL };
    struct err err = ERR_INIT;

    config_init(&config);
    if (j->cri_socket)
        (void)printf("--cri-socket: not honoured: containers are run by oarsman itself\n");
    int r = loop_new(&j->loop, &err);
    if (r >= 0)
        r = join_read_input(j, &err);
    if (r < 0)
        complaints_add(&found, "%s", err.msg);
    const bool may_skip = (j->skip_if_joined || j->replaces) && !j->replace.resumes;
    if (!found.texts && may_skip && join_is_repeated(j))
        return join_skip(j);
    if (!found.texts && join_find_earlier_join(j, &err) < 0)
        complaints_add(&found, "%s", err.msg);
    if (!found.texts && !j->renewal.flags && join_apply_former_files(j, &err) < 0)
        complaints_add(&found, "%s", err.msg);
    if (!found.texts && j->replaces && replace_add_flags(j, &err) < 0)
        complaints_add(&found, "%s", err.msg);
    if (!found.texts && join_network_settings(j->line.settings, &j->network.requested, &err) < 0)
        complaints_add(&found, "%s", err.msg);
    if (!found.texts && j->renewal.config && join_keep_flags(j, &err) < 0)
        complaints_add(&found, "%s", err.msg);
    join_check_service_flags(j, &found);
    const struct config_warn warn = { .fn = strv_len(j->former.files) ? print_flag_warning : NULL };
    AUTO(strv_free) char **with_file = join_agent_argv(j, j->line.settings + 1);
    char **argv = j->renewal.config ? with_file : j->line.settings;
    if (config_parse(&config, (int)strv_len(argv), argv, &warn, &err) < 0)
        complaints_add(&found, "%s", err.msg);
    if (!found.texts)
        join_check(j, &config, &found);
    for (char **text = found.texts; text && *text; text++)
        (void)command_fail("join", "%s", *text);
    if (found.texts)
        return 1;
    if (j->replaces)
        return join_and_replace(j, &config);
    return join_or_withdraw(j, &config, &err) < 0 ? command_fail("join", "%s", err.msg) : 0;
}

static bool has_join_flag(char *const *flags, const char *prefix)
{
    for (; *flags; flags++)
        if (str_has_prefix(*flags, prefix))
            return true;
    return false;
}

/* Only the built-in network can encrypt, so that flag also chooses the network. */
static void imply_builtin_network(char ***flags)
{
    if (!has_join_flag(*flags, "--network-encryption=wireguard"))
        return;
    if (!has_join_flag(*flags, "--network-mode="))
        strv_push(flags, "--network-mode=bridge");
    if (!has_join_flag(*flags, "--network-services="))
        strv_push(flags, "--network-services=builtin");
}

/* A converted node keeps its identity beside its configuration. The usual paths belong to the former agent. */
static const char *join_choose_paths(struct join *j)
{
    const char *dir = dirname(arena_strdup(j->arena, j->config));
    const char *own = arena_printf(j->arena, "%s/kubelet.conf", dir);
    AUTO(free) char *joined = NULL;

    (void)join_node_name(j->config, &joined, &(struct err)ERR_INIT);
    const char *record = arena_printf(j->arena, "%s" JOIN_REPLACING_SUFFIX, j->config);
    const bool is_converting = j->replaces && (!joined || path_presence(record, NULL) == PATH_PRESENT);
    const bool is_converted = joined && !j->kubeconfig && path_presence(own, NULL) == PATH_PRESENT;
    AUTO(free) char *recorded = join_recorded_kubeconfig(j->config);
    if (!is_converting && !is_converted)
        return arena_strdup(j->arena, str_or(j->kubeconfig, str_or(recorded, "/etc/kubernetes/kubelet.conf")));
    join_add_default_flag(j, arena_printf(j->arena, "--cert-dir=%s/pki", dir));
    return str_or(j->kubeconfig, own);
}

static int run_join(int argc, char **argv)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct join j = { .config = JOIN_CONFIG, .arena = arena, .settings = JOIN_SETTINGS_INIT };

    if (command_parse(&command_join, argc, argv, &j, &j.line)) {
        if (j.node_name)
            strv_pushf(&j.line.settings, "--hostname-override=%s", j.node_name);
        /* The service and "oarsman reset" have other working directories. */
        AUTO(free) char *config = path_absolute(j.config);
        AUTO(strv_free) char **typed = j.line.settings;
        j.line.settings = config_flags_normalize(typed);
        imply_builtin_network(&j.line.settings);
        j.config = config;
        AUTO(free) char *kubeconfig = path_absolute(join_choose_paths(&j));
        j.kubeconfig = kubeconfig;
        j.line.code = join_run(&j);
    }
    join_settings_done(&j.settings);
    former_settings_done(&j.former.settings);
    strv_free(j.renewal.flags);
    strv_free(j.former.files);
    strv_free(j.former.kubelet_configs);
    certificate_done(&j.k3s.former_identity);
    map_done(&j.replace.pods);
    machine_facts_done(&j.facts);
    loop_free(j.loop);
    strv_free(j.hashes);
    strv_free(j.ignored_checks);
    free(j.cert_dir);
    command_line_done(&j.line);
    return j.line.code;
}

static const struct command_option join_options[] = {
    { 't', "token", "TOKEN", "token of kubeadm, k0s, k3s or RKE2 (default: K3S_TOKEN, RKE2_TOKEN or K0S_TOKEN)",
      offsetof(struct join, token) },
    { '\0', "token-file", "FILE", "file with the token, or - for the standard input (default: K3S_TOKEN_FILE)",
      offsetof(struct join, token_file) },
    { 's', "server", "ADDRESS", "the same as the argument (default: K3S_URL or RKE2_URL)",
      offsetof(struct join, address) },
    { '\0', "profile", "NAME", "worker profile of k0s (default: default)", offsetof(struct join, profile) },
    { '\0', "replace", NULL, "convert a node of k3s, RKE2, k0s or kubeadm: stop its agent and its containers first",
      offsetof(struct join, replaces) },
    { 'y', "yes", NULL, "with --replace, do not ask for confirmation", offsetof(struct join, is_confirmed) },
    { '\0', "skip-if-joined", NULL, "succeed without a change if this machine has joined that server",
      offsetof(struct join, skip_if_joined) },
    { '\0', "discovery-timeout", "DURATION",
      "how long to wait for an unreachable server (default: 1m, and 0s for kubeadm)", offsetof(struct join, timeout) },
    { '\0', "discovery-file", "FILE",
      "kubeconfig with the server, its CA and optionally credentials; a path or an HTTPS URL",
      offsetof(struct join, discovery_file) },
    { '\0', "tls-bootstrap-token", "TOKEN", "token that requests the node's certificate (default: --token)",
      offsetof(struct join, bootstrap_token) },
    { '\0', "discovery-token", "TOKEN", "token that verifies the cluster (default: --token)",
      offsetof(struct join, discovery_token) },
    { '\0', "discovery-token-ca-cert-hash", "HASH…",
      "hash of the cluster's CA key, sha256:HEX; if several are given, one must match", offsetof(struct join, hashes) },
    { '\0', "discovery-token-unsafe-skip-ca-verification", NULL, "trust any server that knows the token",
      offsetof(struct join, any_authority) },
    { '\0', "node-name", "NAME", "name of the node (default: the hostname)", offsetof(struct join, node_name) },
    { '\0', "ignore-preflight-errors", "CHECKS…",
      "checks whose failure is ignored: all, or kubeadm's names, such as Port-10250",
      offsetof(struct join, ignored_checks) },
    { '\0', "cri-socket", "SOCKET", "has no effect; accepted for compatibility with kubeadm",
      offsetof(struct join, cri_socket) },
    { '\0', "kubeconfig", "FILE",
      "kubeconfig to write (default /etc/kubernetes/kubelet.conf; with --replace, beside --config)",
      offsetof(struct join, kubeconfig) },
    { '\0', "config", "FILE", "configuration file to write (default /etc/oarsman/config.yaml)",
      offsetof(struct join, config) },
    { .word = NULL },
};
static const char *const join_examples[] = {
    "kubeadm token create --print-join-command    # prints the whole line; type oarsman instead of kubeadm",
    "oarsman join 10.0.0.1:6443 --token abcdef.0123456789abcdef --discovery-token-ca-cert-hash sha256:…",
    "oarsman join https://10.0.0.1:6443 --token-file node-token    # k3s; RKE2 has port 9345",
    "oarsman join --token-file worker-token    # k0s",
    "oarsman join --replace    # on a worker that runs another agent",
    NULL
};

const struct command command_join = {
    .name = "join",
    .arguments = "[ADDRESS] --token TOKEN | --token-file FILE | --discovery-file FILE | --replace …",
    .summary = "add this machine to a cluster as a node",
    .about =
        "Checks the machine and the cluster first, and writes nothing if it finds a problem. Then it copies the cluster's kubelet\n"
        "settings, lists those it cannot honour, and starts the service, with the agent's flags given here. oarsman reset undoes it.\n"
        "The node uses the cluster's CNI plugin if there is one, and otherwise the built-in bridge; --network-mode overrides that.\n"
        "On a machine that has joined that cluster, it renews the credentials, and changes only the flags given here.",
    .examples = join_examples,
    .options = join_options,
    .takes_settings = true,
    .run = run_join,
};
