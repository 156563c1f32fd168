/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/mem.h"
#include "init/init.h"

static int open_namespace_path(const struct oci_config *c, const char *type, int *ret_fd, struct err *err)
{
    const struct oci_namespace *n = oci_find_namespace(c, type);

    *ret_fd = n && n->path ? open(n->path, O_RDONLY | O_CLOEXEC) : -1;
    return n && n->path && *ret_fd < 0 ? err_errno(err, errno, "%s namespace %s", type, n->path) : 0;
}

int init_namespaces_open(const struct oci_config *c, struct init_namespaces *ret, struct err *err)
{
    if (open_namespace_path(c, "network", &ret->net_fd, err) < 0)
        return err->code;
    if (open_namespace_path(c, "ipc", &ret->ipc_fd, err) < 0)
        return err->code;
    if (open_namespace_path(c, "uts", &ret->uts_fd, err) < 0)
        return err->code;
    if (open_namespace_path(c, "pid", &ret->pid_fd, err) < 0)
        return err->code;
    if (open_namespace_path(c, "user", &ret->user_fd, err) < 0)
        return err->code;
    return 0;
}

int init_namespaces_join_pid(const struct init_namespaces *n, struct err *err)
{
    if (n->pid_fd < 0)
        return 0;
    return setns(n->pid_fd, CLONE_NEWPID) < 0 ? err_errno(err, errno, "join the pid namespace") : 0;
}

int init_namespaces_leave_pid(const struct init_namespaces *n, struct err *err)
{
    if (n->pid_fd < 0)
        return 0;
    AUTO(close) int fd = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return err_errno(err, errno, "return to the node's pid namespace");
    if (setns(fd, CLONE_NEWPID) < 0)
        return err_errno(err, errno, "return to the node's pid namespace");
    return 0;
}

static int start_loopback(const struct oci_config *c, struct err *err)
{
    AUTO(close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq lo = { .ifr_name = "lo", .ifr_flags = IFF_UP | IFF_RUNNING };

    (void)c;
    if (fd < 0)
        return err_errno(err, errno, "bring up the loopback interface");
    if (ioctl(fd, SIOCSIFFLAGS, &lo) < 0)
        return err_errno(err, errno, "bring up the loopback interface");
    return 0;
}

static int set_uts_hostname(const struct oci_config *c, struct err *err)
{
    const char *name = c->hostname;

    if (!name)
        return 0;
    return sethostname(name, strlen(name)) < 0 ? err_errno(err, errno, "set the hostname") : 0;
}

static const struct kind {
    const char *type;
    int flag;
    int (*set_up)(const struct oci_config *c, struct err *err); /* configures a new namespace; may be NULL */
} kinds[] = { { "network", CLONE_NEWNET, start_loopback },
              { "ipc", CLONE_NEWIPC, NULL },
              { "uts", CLONE_NEWUTS, set_uts_hostname } };

static int join_or_unshare(const struct kind *k, int fd, const struct oci_config *c, struct err *err)
{
    if (fd >= 0) {
        int r = setns(fd, k->flag) < 0 ? err_errno(err, errno, "join the %s namespace", k->type) : 0;

        (void)close(fd);
        return r;
    }
    if (!oci_find_namespace(c, k->type))
        return 0;
    if (unshare(k->flag) < 0)
        return err_errno(err, errno, "create a %s namespace", k->type);
    return k->set_up ? k->set_up(c, err) : 0;
}

/* The parser of config.json has checked that each sysctl belongs to a namespace of the container. */
static int set_sysctls(const struct oci_config *c, struct err *err)
{
    const struct json_map *all = &c->linux_.sysctl;

    for (size_t i = 0; i < all->len; i++) {
        AUTO(free) char *path = xasprintf("/proc/sys/%s", all->items[i].key);

        for (char *dot = path; (dot = strchr(dot, '.'));)
            *dot = '/';
        if (file_write_value(AT_FDCWD, path, all->items[i].value, err) < 0)
            return err_wrap(err, "linux.sysctl");
    }
    return 0;
}

int init_namespaces_enter(const struct init_namespaces *n, const struct oci_config *c, struct err *err)
{
    const int fds[ARRAY_LEN(kinds)] = { n->net_fd, n->ipc_fd, n->uts_fd };
    int r = 0;

    for (size_t i = 0; r == 0 && i < ARRAY_LEN(kinds); i++)
        r = join_or_unshare(&kinds[i], fds[i], c, err);
    if (n->pid_fd >= 0)
        (void)close(n->pid_fd);
    return r < 0 ? r : set_sysctls(c, err);
}
