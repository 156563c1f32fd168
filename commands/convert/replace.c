/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replace.c - "oarsman join --replace": converts the node of another agent.
 *
 *   checks ─▶ confirmation ─▶ record ─▶ the join's files and certificates      The former agent still runs.
 *   its service ─▶ its containers ─▶ its links and rules ─▶ kubeconfig ─▶ oarsman's service ─▶ the record is removed
 *
 * The record names the former service, so a repeated command knows it after it has been disabled. Each step can be
 * repeated. No file of the former agent changes, which keeps the way back open.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "agent_service.h"
#include "base/certificate.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/presence.h"
#include "base/proc.h"
#include "base/str.h"
#include "join/files.h"
#include "join/join.h"
#include "k8s/identity_file.h"
#include "leftovers/former.h"
#include "leftovers/leftovers.h"
#include "machine_info/addresses.h"
#include "pki/pki.h"

#define KUBEADM_MANIFESTS_DIR "/etc/kubernetes/manifests"
#define API_SERVER_MANIFEST   KUBEADM_MANIFESTS_DIR "/kube-apiserver.yaml"
#define CONTENT_DIR           "containerd/io.containerd.content.v1.content"

enum { KUBELET_PORT = 10250 };

/* ---- the former agent ---- */

static const char *replace_record_path(const struct join *j)
{
    return arena_printf(j->arena, "%s" JOIN_REPLACING_SUFFIX, j->config);
}

/* An empty record means that no service had to be stopped. */
static int replace_read_record(struct join *j, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(KIB);
    const int r = file_read_optional(AT_FDCWD, replace_record_path(j), &text, err);

    if (r < 0)
        return r;
    j->replace.resumes = r == PATH_PRESENT;
    for (const struct former_agent *agent = former_agents; agent < former_agents + FORMER_AGENT_NR; agent++) {
        if (former_service_is_of(agent, buf_str(&text))) {
            j->replace.agent = agent;
            j->replace.service = arena_strdup(j->arena, buf_str(&text));
        }
    }
    return 0;
}

static const char *replace_first_wanted(char *const *services)
{
    while (*services && !other_service_is_wanted(*services))
        services++;
    return *services;
}

/* The service manager may know the usual names from other directories than those that are listed. */
static int replace_find_service(struct join *j, const struct former_agent *agent, const char **server, struct err *err)
{
    AUTO(former_services_done) struct former_services all = { .workers = NULL };

    if (former_services_list(agent, &all, err) < 0)
        return err->code;
    if (!strv_has(all.servers, agent->service))
        strv_push(&all.workers, agent->service);
    if (agent->server_service && !strv_has(all.workers, agent->server_service))
        strv_push(&all.servers, agent->server_service);
    j->replace.service = arena_strdup(j->arena, replace_first_wanted(all.workers));
    if (j->replace.service)
        j->replace.agent = agent;
    else if (!*server)
        *server = arena_strdup(j->arena, replace_first_wanted(all.servers));
    return 0;
}

/* k3s-killall.sh stops the service without disabling it. A node with another port can run beside that agent. */
void replace_check_services(const struct config *c, struct complaints *out)
{
    for (size_t i = 0; c->port == KUBELET_PORT && i < FORMER_KUBELET; i++) {
        AUTO(former_services_done) struct former_services all = { .workers = NULL };
        struct err err = ERR_INIT;

        if (former_services_list(&former_agents[i], &all, &err) < 0) {
            complaints_add(out, "%s", err.msg);
            return;
        }
        const char *service = replace_first_wanted(all.workers);
        if (service)
            complaints_add(out,
                           "the service %s starts at boot, so pods would run twice: convert the node with --replace, "
                           "or disable that service",
                           service);
    }
}

static const char *replace_data_dir(const struct join *j)
{
    return str_or(j->former.settings.data_dir, j->replace.agent ? j->replace.agent->data_dir : NULL);
}

static const char *replace_former_kubeconfig(const struct join *j, const struct former_agent *agent)
{
    if (agent->config_dir)
        return NULL;
    return arena_printf(j->arena, "%s/kubelet.conf",
                        str_or(j->former.settings.data_dir, str_or(agent->data_dir, "/etc/kubernetes")));
}

int replace_find_agent(struct join *j, struct err *err)
{
    const struct former_agent *const end = former_agents + FORMER_AGENT_NR;
    const char *server = path_presence(API_SERVER_MANIFEST, NULL) == PATH_PRESENT ? API_SERVER_MANIFEST : NULL;

    if (replace_read_record(j, err) < 0)
        return err->code;
    for (const struct former_agent *agent = former_agents; !j->replace.agent && agent < end; agent++)
        if (replace_find_service(j, agent, &server, err) < 0)
            return err->code;
    if (server)
        return err_set(err, -ENOTSUP,
                       "--replace: this machine runs the control plane (%s), and only workers are converted", server);
    for (const struct former_agent *agent = former_agents; !j->replace.agent && agent < end; agent++)
        if (path_presence(str_or(agent->config_dir, replace_former_kubeconfig(j, agent)), NULL) == PATH_PRESENT)
            j->replace.agent = agent;
    return j->replace.agent ? join_read_former_files(j, j->replace.agent, err) : 0;
}

int replace_load_k3s_identity(const struct join *j, struct certificate *ret, struct err *err)
{
    if (!j->replace.agent || !j->replace.agent->config_dir)
        return err_set(err, -ENOENT, "no agent of k3s or RKE2 is being converted");
    const char *stem = arena_printf(j->arena, "%s/agent/client-kubelet", replace_data_dir(j));
    return certificate_load(arena_printf(j->arena, "%s.crt", stem), arena_printf(j->arena, "%s.key", stem), ret, err);
}

/* A kubelet keeps no token, but its certificate may request another one for the same name. */
void replace_use_former_identity(struct join *j)
{
    const char *kubeconfig = j->replace.agent ? replace_former_kubeconfig(j, j->replace.agent) : NULL;

    if (kubeconfig && path_presence(kubeconfig, NULL) != PATH_ABSENT)
        j->discovery_file = kubeconfig;
}

static int replace_load_identity(const struct join *j, struct certificate *ret, struct err *err)
{
    const char *kubeconfig = j->replace.agent ? replace_former_kubeconfig(j, j->replace.agent) : NULL;
    AUTO(k8s_access_free) struct k8s_access *access = NULL;

    if (!kubeconfig)
        return replace_load_k3s_identity(j, ret, err);
    if (k8s_kubeconfig_load(kubeconfig, NULL, &access, err) < 0)
        return err->code;
    return k8s_access_get_certificate(access, ret, err);
}

/* The hostname may have changed since the former agent has started, and local volumes belong to the Node's name. */
static void replace_keep_name(struct join *j)
{
    AUTO(certificate_done) struct certificate identity = { 0 };

    if (replace_load_identity(j, &identity, &(struct err)ERR_INIT) != 0 || !identity.cert)
        return;
    AUTO(free) char *name = pki_node_of_certificate(identity.cert);
    if (name)
        join_add_default_flag(j, arena_printf(j->arena, "--hostname-override=%s", name));
}

/* Adds the flag if the directory has a file. k3s's lists of images do not count. */
static int replace_keep_dir(struct join *j, const char *flag, const char *dir, struct err *err)
{
    AUTO(strv_free) char **paths = strv_new();

    if (former_list_files(dir, NULL, NULL, &paths, err) < 0)
        return err->code;
    for (char **path = paths; *path; path++)
        if (!str_has_suffix(*path, ".txt") && strrchr(*path, '/')[1] != '.')
            join_add_default_flag(j, arena_printf(j->arena, "%s=%s", flag, dir));
    return 0;
}

/* RKE2's own static pod is kube-proxy, which needs a proxy inside RKE2's agent. */
static int replace_keep_pods_and_images(struct join *j, struct err *err)
{
    const struct former_agent *agent = j->replace.agent;
    const char *data_dir = replace_data_dir(j);

    if (agent == &former_agents[FORMER_KUBELET])
        return replace_keep_dir(j, "--pod-manifest-path", KUBEADM_MANIFESTS_DIR, err);
    const char *base = agent->config_dir ? arena_printf(j->arena, "%s/agent", data_dir) : data_dir;
    const char *content_dir = arena_printf(j->arena, "%s/" CONTENT_DIR, base);
    if (path_presence(content_dir, NULL) == PATH_PRESENT) /* Its layers need no download. */
        join_add_default_flag(j, arena_printf(j->arena, "--containerd-content-dir=%s", content_dir));
    if (replace_keep_dir(j, "--image-preload-dir", arena_printf(j->arena, "%s/images", base), err) < 0)
        return err->code;
    if (agent != &former_agents[FORMER_K3S])
        return 0;
    return replace_keep_dir(j, "--pod-manifest-path", arena_printf(j->arena, "%s/pod-manifests", base), err);
}

/* The Node exists, so it keeps its own taints. */
int replace_add_flags(struct join *j, struct err *err)
{
    replace_keep_name(j);
    join_add_default_flag(j, "--register-taint=false");
    if (j->replace.agent == &former_agents[FORMER_K0S]) {
        join_add_default_flag(j, arena_printf(j->arena, "--root-dir=%s/kubelet", replace_data_dir(j)));
        j->profile = str_or(j->profile, j->former.settings.profile);
    }
    if (j->replace.service)
        buf_printf(&j->settings.own, JOIN_REPLACED_MARK "%s\n", j->replace.service);
    return j->replace.agent ? replace_keep_pods_and_images(j, err) : 0;
}

/* On a machine with several addresses, the former agent may have chosen another one than oarsman would. */
void replace_keep_addresses(struct join *j, const struct k8s_node *node)
{
    AUTO(strv_free) char **wanted = strv_new(), **found = NULL;

    for (size_t i = 0; i < node->status.addresses.len; i++)
        if (str_eq(node->status.addresses.items[i].type, "InternalIP") && node->status.addresses.items[i].address)
            strv_push(&wanted, node->status.addresses.items[i].address);
    if (strv_len(wanted) > 1 && !strchr(wanted[0], ':') == !strchr(wanted[1], ':'))
        strv_truncate(wanted, 1);
    strv_truncate(wanted, 2);
    if (!*wanted || strv_has(wanted, j->facts.ips[0]))
        return;
    if (machine_addresses(wanted, NULL, &found, &(struct err)ERR_INIT) < 0)
        return;
    strv_pushf(&j->line.settings, "--node-ip=%s%s%s", found[0], found[1] ? "," : "", str_or(found[1], ""));
    strv_free(j->facts.ips);
    j->facts.ips = TAKE_PTR(found);
    j->replace.has_set_addresses = true;
}

/* ---- the steps ---- */

static int replace_print_plan(const struct join *j, const struct config *c, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(map_done) struct map pods = MAP_INIT;
    struct former_process *processes;

    if (former_find(c, j->replace.service ? FORMER_ALL_DIRS : FORMER_STOPPED_DIRS, arena, &processes, err) < 0)
        return err->code;
    for (struct former_process *p = processes; p; p = p->next)
        (void)map_put(&pods, p->pod_uid, p);
    (void)puts("the conversion will:");
    if (j->replace.service)
        (void)printf("  stop and disable the service %s\n", j->replace.service);
    (void)printf("  stop the containers of %zu pod%s with SIGTERM, and with SIGKILL after their grace period\n"
                 "  remove the links and rules of kube-proxy and the pod network\n"
                 "  join %s as node %s, and start the pods again with their volumes\n",
                 map_len(&pods), map_len(&pods) == 1 ? "" : "s", j->target.server + strlen("https://"), j->facts.name);
    if (j->replace.service)
        (void)printf("if the join fails, %s starts again; if it is interrupted, repeat the command\n",
                     j->replace.service);
    return 0;
}

int replace_begin(struct join *j, const struct config *c, struct err *err)
{
    char answer[8] = "";

    if (replace_print_plan(j, c, err) < 0)
        return err->code;
    (void)fflush(stdout);
    if (!j->is_confirmed) {
        if (!isatty(STDIN_FILENO))
            return err_set(err, -ECANCELED, "there is no terminal to ask for confirmation: use --yes");
        (void)fputs("Continue? [y/N] ", stdout);
        (void)fflush(stdout);
        if (!fgets(answer, sizeof(answer), stdin) || (answer[0] != 'y' && answer[0] != 'Y'))
            return err_set(err, -ECANCELED, "nothing was changed");
    }
    effect("record the conversion");
    return join_write_file(replace_record_path(j), str_or(j->replace.service, ""), err);
}

/* Once the kubeconfig exists, the links and rules may be those of oarsman and its pods. */
int replace_stop_former(struct join *j, const struct config *c, const struct join_target *node, struct err *err)
{
    if (replace_read_pods(j, node, err) < 0)
        return err->code;
    if (j->replace.service) {
        (void)printf("stopping %s\n", j->replace.service);
        (void)fflush(stdout);
        effect("stop the former agent");
        if (other_service_turn_off(j->replace.service, err) < 0)
            return err->code;
    }
    if (leftovers_refuse_running_kubelet(c, LEFTOVERS_ROOT_AND_LOGS, err) < 0)
        return err->code;
    if (replace_stop_containers(j, c, err) < 0)
        return err->code;
    const int has_joined = path_presence(j->kubeconfig, err);
    if (has_joined != PATH_ABSENT)
        return has_joined;
    return replace_remove_network(replace_data_dir(j), err);
}

int replace_finish(const struct join *j, struct err *err)
{
    const struct former_agent *agent = j->replace.agent;

    effect("end the conversion");
    if (path_unlink(replace_record_path(j), err) < 0)
        return err->code;
    if (agent && agent->data_dir)
        (void)printf("warning: do not run the former agent's uninstall script or reset command: they delete %s and "
                     "the kubelet's directory, with the pods' volumes\n",
                     replace_data_dir(j));
    return 0;
}

/* ---- the way back ---- */

/* Only "reset" ends the pods that the agent may have started. */
static int replace_run_reset(const struct join *j, const struct config *c, struct err *err)
{
    const char *const argv[] = {
        "oarsman", "reset", "--yes", "--config", j->config, "--state-dir", c->state_dir, NULL
    };
    const struct proc_fd errors = { .fd = STDERR_FILENO, .child_fd = STDERR_FILENO };
    AUTO(free) char *program = realpath("/proc/self/exe", NULL);
    const struct proc_spec spec = { .path = str_or(program, "/proc/self/exe"),
                                    .argv = argv,
                                    .env = (const char *const *)environ,
                                    .fds = &errors,
                                    .fds_len = 1 };
    struct proc_exit exit;

    if (agent_service_is_installed() && agent_service_stop(err) < 0)
        return err->code;
    if (proc_run(&spec, 0, NULL, NULL, &exit, err) < 0)
        return err->code;
    return exit.code == 0 ? 0 : err_set(err, -EIO, "oarsman reset has failed");
}

static int replace_roll_back(const struct join *j, const struct config *c, struct err *err)
{
    const bool may_have_started = path_presence(j->kubeconfig, NULL) != PATH_ABSENT;
    const int r = may_have_started ? replace_run_reset(j, c, err) : join_undo(j->config, err);

    if (r < 0)
        return r;
    effect("start the former agent");
    if (j->replace.service && other_service_turn_on(j->replace.service, err) < 0)
        return err->code;
    return path_unlink(replace_record_path(j), err);
}

void replace_undo(const struct join *j, const struct config *c)
{
    struct err err = ERR_INIT;

    (void)fflush(stdout);
    if (replace_roll_back(j, c, &err) < 0)
        (void)command_fail("join", "cannot return to the former agent: %s; repeat the command", err.msg);
    else if (j->replace.service)
        (void)command_fail("join", "the conversion was undone, and %s runs again", j->replace.service);
}
