/* SPDX-License-Identifier: Apache-2.0 */
/*
 * host.c - runs the CNI plugins of a container's host, in the host's mount and network namespaces.
 *
 * A plugin gets the pod's namespace as a descriptor, so no mount has to reach the host. It stays in our PID namespace
 * and needs a matching /proc, because it opens /proc/PID/task/TID/ns/net.
 */
#include <errno.h>
#include <fcntl.h>

#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "network/host_cni.h"
#include "pods/cni/records.h"

#define NETNS_FD   3
#define NETNS_PATH "/proc/self/fd/3"

char *cni_host_path(const char *host_process, const char *path)
{
    AUTO(free) char *clean = path_clean(path);

    return xasprintf("%s/root%s", host_process, clean);
}

static int open_of_host(const char *host_process, const char *name, int *ret_fd, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", host_process, name);

    *ret_fd = open(path, O_RDONLY | O_CLOEXEC);
    return *ret_fd < 0 ? err_errno(err, errno, "open %s", path) : 0;
}

/* Resolves symbolic links within the host's root. */
static int check_file_on_host(const char *host_process, const char *path, struct err *err)
{
    AUTO(close) int root_fd = -1, fd = -1;
    const int r = open_of_host(host_process, "root", &root_fd, err);

    return r < 0 ? r : path_open_beneath(root_fd, path, O_PATH, 0, &fd, err);
}

int cni_host_find_plugin(const char *host_process, const char *const *dirs, const char *type, char **ret_path,
                         struct err *err)
{
    if (!dirs)
        return err_errno(err, ENOENT, "%s", type);
    for (; *dirs; dirs++) {
        AUTO(free) char *path = xasprintf("%s/%s", *dirs, type);
        struct err cause = ERR_INIT;

        if (check_file_on_host(host_process, path, &cause) == 0) {
            *ret_path = TAKE_PTR(path);
            return 0;
        }
        if (err_if_transient(err, &cause) < 0)
            return cause.code;
    }
    return err_errno(err, ENOENT, "%s", type);
}

int cni_host_start_plugin(const struct cni_chain *c, struct fiber_child *child, const struct proc_spec *spec,
                          const struct proc_opts *opts, struct err *err)
{
    static const char *const no_variables[] = { NULL }; /* Ours, such as PATH, describe the container. */
    AUTO(close) int mount_ns_fd = -1, net_ns_fd = -1, pod_fd = -1;
    struct cni_request request = c->request;
    struct proc_spec on_host = *spec;

    if (open_of_host(c->host_process, "ns/mnt", &mount_ns_fd, err) < 0)
        return err->code;
    if (open_of_host(c->host_process, "ns/net", &net_ns_fd, err) < 0)
        return err->code;
    if (!str_empty(request.netns_path)) {
        pod_fd = open(request.netns_path, O_RDONLY | O_CLOEXEC);
        if (pod_fd < 0)
            return err_errno(err, errno, "open network namespace %s", request.netns_path);
        request.netns_path = NETNS_PATH;
    }
    request.inherited = no_variables;
    AUTO(strv_free) char **env = cni_request_env(&request);
    const struct proc_fd netns = { pod_fd, NETNS_FD };

    on_host.env = (const char *const *)env;
    on_host.fds = &netns;
    on_host.fds_len = pod_fd >= 0;
    on_host.mount_ns_fd = mount_ns_fd;
    on_host.net_ns_fd = net_ns_fd;
    on_host.mount_proc = true;
    return fiber_child_start(child, "cni plugin", &on_host, opts, err);
}

/* ---- the check ---- */

/* Other plugins depend on a daemon that serves only the host's own pods, or that cannot open our descriptor. */
static bool plugin_needs_no_daemon(const char *type)
{
    static const char *const types[] = { "bandwidth", "bridge",  "firewall", "flannel", "ipvlan", "loopback",
                                         "macvlan",   "portmap", "ptp",      "sbr",     "tuning" };

    return strings_have(types, ARRAY_LEN(types), type);
}

static int check_host_plugin(const struct rt_host_cni *host, const char *type, struct err *err)
{
    AUTO(free) char *path = NULL;

    if (!plugin_needs_no_daemon(type))
        return err_set(err, -ENOTSUP, "the host's CNI plugin \"%s\" is not known to work for another node's pods",
                       type);
    const int r = cni_host_find_plugin(host->host_process, host->bin_dirs, type, &path, err);
    return r == -ENOENT ? err_set(err, -ENOTSUP, "the host's CNI plugin \"%s\" is not in --cni-bin-dir", type) : r;
}

/* Our own reservation proves that the host's runtime uses this configuration, and that its IPAM needs no daemon. */
static int check_own_reservation(const struct rt_host_cni *host, const struct cni_config *config, struct err *err)
{
    AUTO(free) char *dir = host_local_dir(config), *path = xasprintf("%s/%s", dir, host->own_address);
    const int r = check_file_on_host(host->host_process, path, err);

    if (r == 0 || errno_is_transient(r))
        return r;
    return err_set(err, -ENOTSUP, "this pod's address %s is not from host-local in the host's CNI network \"%s\"",
                   host->own_address, config->name);
}

int rt_host_cni_check(const struct rt_host_cni *host, struct err *err)
{
    AUTO(free) char *dir = cni_host_path(host->host_process, host->conf_dir);
    struct cni_found found;

    cni_find(dir, &found);
    AUTO(arena_unref) struct arena *arena = found.arena;
    if (found.incomplete)
        return err_set(err, -EAGAIN, "cannot read the host's CNI configuration in %s", host->conf_dir);
    if (!arena)
        return err_set(err, -ENOTSUP, "the host has no valid CNI configuration in %s", host->conf_dir);
    for (size_t i = 0; i < found.config->plugins_len; i++)
        if (check_host_plugin(host, found.config->plugins[i].type, err) < 0)
            return err->code;
    return check_own_reservation(host, found.config, err);
}
