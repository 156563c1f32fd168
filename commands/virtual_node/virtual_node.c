/* SPDX-License-Identifier: Apache-2.0 */
/* virtual_node.c - prepares the container, configures the agent, chooses the pod network and runs the agent. */
#include "virtual_node/virtual_node.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>

#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/presence.h"
#include "base/str.h"
#include "container.h"
#include "daemon/daemon.h"
#include "init.h"
#include "machine_info/addresses.h"
#include "machine_info/container.h"
#include "network/services.h"
#include "pod_network.h"
#include "settings.h"

#define HOST_PROC    "/host/proc"
#define HOST_RECORDS "/var/lib/cni/oarsman-virtual-node" /* with a directory for each node */
#define HOST_SOCKETS "/run/oarsman-virtual-node"         /* likewise; the chart mounts it into the placeholder pods */

static int write_generated_file(const char *path, const char *text, struct err *err)
{
    if (path_mkdirs_parent(path, 0755, err) < 0)
        return err->code;
    return file_write_atomic(AT_FDCWD, path, text, strlen(text), 0644, 0, err);
}

/* In k3s and RKE2, the API server's client certificate is not signed by the CA that pods get. *ret stays NULL on other
 * hosts. The file is used in place, so that the agent follows a rotation. */
static int find_host_client_ca(const char *host_process, char **ret, struct err *err)
{
    static const char *const distributions[] = { "k3s", "rke2" };

    for (size_t i = 0; i < ARRAY_LEN(distributions); i++) {
        char *path = xasprintf("%s/root/var/lib/rancher/%s/agent/client-ca.crt", host_process, distributions[i]);
        const int presence = path_presence(path, err);

        if (presence == PATH_PRESENT) {
            *ret = path;
            return 0;
        }
        free(path);
        if (presence < 0)
            return presence;
    }
    return 0;
}

static int configure_from_pod(struct config *config, const char *host_process, char *const *flags, struct err *err)
{
    const struct config_warn warn = { .fn = daemon_log_config_warning, .user = config };
    AUTO(buf_done) struct buf outer_resolv_conf = BUF_INIT(LIMIT_RESOLV_CONF_BYTES);
    AUTO(free) char *host_client_ca = NULL;
    struct container_limits limits;
    struct statvfs disk;

    if (statvfs("/var/lib", &disk) < 0)
        return err_errno(err, errno, "/var/lib");
    if (machine_container_limits("/sys", &limits, err) < 0)
        return err->code;
    if (file_read_optional(AT_FDCWD, "/etc/resolv.conf", &outer_resolv_conf, err) < 0)
        return err->code;
    if (find_host_client_ca(host_process, &host_client_ca, err) < 0)
        return err->code;
    const struct outer_pod pod = { .resolv_conf = buf_str(&outer_resolv_conf),
                                   .api_host = getenv("KUBERNETES_SERVICE_HOST"),
                                   .api_port = getenv("KUBERNETES_SERVICE_PORT"),
                                   .zone = getenv("HOST_ZONE"),
                                   .region = getenv("HOST_REGION"),
                                   .host_client_ca = host_client_ca,
                                   .memory_bytes = limits.memory_bytes,
                                   .disk_bytes = (int64_t)(disk.f_blocks * disk.f_frsize),
                                   .disk_available_bytes = (int64_t)(disk.f_bavail * disk.f_frsize) };
    AUTO(free) char *resolv_conf = virtual_node_resolv_conf(&pod);

    if (write_generated_file(VIRTUAL_NODE_RESOLV_CONF, resolv_conf, err) < 0)
        return err->code;
    if (virtual_node_configure(config, &pod, flags, &warn, err) < 0)
        return err->code;
    (void)daemon_select_log_format(config);
    if (!pod.api_host || !pod.api_port)
        return 0;
    AUTO(free) char *kubeconfig = virtual_node_kubeconfig(&pod, config->hostname_override);
    return write_generated_file(VIRTUAL_NODE_KUBECONFIG, kubeconfig, err);
}

static int choose_pod_network(struct config *config, const char *host_process, enum placeholder_use placeholders,
                              struct pod_network_choice *ret, struct err *err)
{
    AUTO(strv_free) char **addresses = NULL;

    if (machine_addresses(config->node_ips, NULL, &addresses, err) < 0)
        return err->code;
    return pod_network_choose(config, host_process, addresses[0], placeholders, ret, err);
}

/* A force-deleted predecessor may still run. The agent would take its attachments for stale ones, and release them. */
static int lock_host_records(const char *dir, int *ret_fd, struct err *err)
{
    if (path_mkdirs(dir, 0700, err) < 0)
        return err->code;
    const int r = file_hold(dir, true, ret_fd);
    if (r == -EBUSY)
        return err_set(err, r, "%s: another pod on this host still runs this node", dir);
    return r < 0 ? err_errno(err, -r, "lock %s", dir) : 0;
}

static int run_with_host_records(struct config *config, const char *host_process,
                                 const struct pod_network_choice *choice, struct err *err)
{
    AUTO(free) char *all_nodes = xasprintf("%s/root" HOST_RECORDS, host_process);
    AUTO(free) char *dir = xasprintf("%s/%s", all_nodes, config->hostname_override);
    AUTO(free) char *attachments = xasprintf("%s/attachments", dir);
    AUTO(free) char *sockets = xasprintf("%s/root" HOST_SOCKETS "/%s", host_process, config->hostname_override);
    AUTO(strv_free) char **host_addresses = NULL;
    AUTO(buf_done) struct buf outer_namespace = BUF_TEXT;

    if (file_read(AT_FDCWD, SERVICE_ACCOUNT "/namespace", &outer_namespace, err) < 0)
        return err->code;
    if (rt_services_host_addresses(host_process, &host_addresses, err) < 0)
        return err->code;
    const struct config_virtual_node node = { .host_process = host_process,
                                              .host_name = getenv("HOST_NODE_NAME"),
                                              .outer_namespace = buf_str(&outer_namespace),
                                              .host_addresses = (const char *const *)host_addresses,
                                              .attachments_dir = attachments,
                                              .placeholder_dir = sockets,
                                              .network = choice->network,
                                              .network_reason = choice->reason };
    AUTO(close) int lock_fd = -1;

    if (lock_host_records(dir, &lock_fd, err) < 0)
        return err->code;
    config->virtual_node = &node;
    const int r = init_supervise_agent(config, err);
    config->virtual_node = NULL;
    if (rmdir(attachments) < 0 && errno == ENOTEMPTY)
        log_warn("init", "some pod addresses stay reserved until this node runs on this host again",
                 "records=" HOST_RECORDS "/%s", config->hostname_override);
    (void)rmdir(dir);
    (void)rmdir(all_nodes);
    return r;
}

int virtual_node_run(pid_t host_pid, enum placeholder_use placeholders, char *const *flags, struct err *err)
{
    AUTO(free) char *host_process = xasprintf(HOST_PROC "/%d", (int)host_pid);
    struct pod_network_choice choice = { 0 };
    AUTO(config_done) struct config config = { 0 };

    config_init(&config);
    if (outer_container_check(host_process, err) < 0)
        return err->code;
    init_block_signals();
    if (outer_container_prepare(host_process, err) < 0)
        return err->code;
    if (configure_from_pod(&config, host_process, flags, err) < 0)
        return err->code;
    if (choose_pod_network(&config, host_process, placeholders, &choice, err) < 0)
        return err->code;
    const int r = run_with_host_records(&config, host_process, &choice, err);
    free(choice.reason);
    return r;
}
