/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A child leaves our namespaces, arranges the new ones from within (sysctls and the loopback interface are those of
 * the process that writes them) and opens its own /proc/self/ns files, which we then bind to where they shall stay.
 */
#include "sandbox_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "base/sysctl.h"

#define SYSCTLS           "/proc/sys/"
#define SYSCTL_PATH_BYTES 256

struct held {
    const char *source;
    const char *target; /* NULL: not wanted */
    int flag;
    int fd; /* once it is made; else -1 */
};

enum { HELD_USER, HELD_NET, HELD_IPC, HELD_UTS, HELD_NR };

struct sysctl_write {
    char path[SYSCTL_PATH_BYTES];
    const char *name, *value;
    bool is_network;
};

struct plan { /* computed before; the child writes descriptors, step and detail alone */
    struct held held[HELD_NR];
    const char *hostname;
    struct sysctl_write *sysctls;
    size_t sysctls_len;
    const char *disable_ipv6;
    char groups_that_ping[24];
    int proc_fd;      /* is the root of a procfs, for the defaults of a new network namespace */
    const char *step; /* what failed */
    const char *detail;
};

static int sandbox_namespaces_fail(struct plan *p, const char *step, const char *detail)
{
    p->step = step;
    p->detail = detail;
    return -errno;
}

static int loopback_up(void)
{
    struct ifreq request = { .ifr_name = "lo", .ifr_flags = IFF_UP | IFF_RUNNING };
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int r, saved;

    if (fd < 0)
        return -1;
    r = ioctl(fd, SIOCSIFFLAGS, &request);
    saved = errno;
    (void)close(fd);
    errno = saved;
    return r;
}

static int write_sysctl(const struct sysctl_write *s)
{
    int fd, saved;
    ssize_t n;

    if (str_eq(s->path, SYSCTLS "kernel/domainname")) /* the file is closed to the root of a user namespace */
        return setdomainname(s->value, strlen(s->value));
    fd = open(s->path, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    n = write(fd, s->value, strlen(s->value));
    saved = errno;
    (void)close(fd);
    errno = saved;
    return n < 0 ? -1 : 0;
}

/* What every pod's network has, before its own sysctls. The first two are containerd's and Docker's defaults: images
 * are made and tried where anybody may listen on port 80 and ping. A kernel may lack one. */
static void set_network_defaults(const struct plan *p)
{
    const struct sysctl_write defaults[] = {
        { "/proc/sys/net/ipv4/ip_unprivileged_port_start", NULL, "0", true },
        { "/proc/sys/net/ipv4/ping_group_range", NULL, p->groups_that_ping, true },
        { "/proc/sys/net/ipv6/conf/default/disable_ipv6", NULL, p->disable_ipv6, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(defaults) - !p->disable_ipv6; i++)
        (void)file_write_value(p->proc_fd, defaults[i].path + strlen("/proc/"), defaults[i].value, NULL);
}

static int write_pod_sysctls(struct plan *p, bool of_network)
{
    for (size_t i = 0; i < p->sysctls_len; i++)
        if (p->sysctls[i].is_network == of_network && write_sysctl(&p->sysctls[i]) < 0)
            return sandbox_namespaces_fail(p, "set sysctl", p->sysctls[i].name);
    return 0;
}

static int arrange(struct plan *p, int flags)
{
    if ((flags & CLONE_NEWUTS) && sethostname(p->hostname, strlen(p->hostname)) < 0)
        return sandbox_namespaces_fail(p, "set the hostname", p->hostname);
    if ((flags & CLONE_NEWNET) && loopback_up() < 0)
        return sandbox_namespaces_fail(p, "bring up", "lo");
    if (flags & CLONE_NEWNET)
        set_network_defaults(p);
    return write_pod_sysctls(p, false);
}

/* As its root: who stays the node's owns nothing there. By raw calls, because libc's would change our threads. */
static int enter_users(const struct held *user)
{
    if (setns(user->fd, CLONE_NEWUSER) < 0 || syscall(SYS_setresgid, 0, 0, 0) < 0)
        return -1;
    return (int)syscall(SYS_setresuid, 0, 0, 0);
}

static int sandbox_namespaces_in_child(void *arg)
{
    struct plan *p = arg;
    int flags = 0;
    int r;

    if (p->held[HELD_USER].target && enter_users(&p->held[HELD_USER]) < 0)
        return sandbox_namespaces_fail(p, "enter", "the user namespace");
    for (size_t i = HELD_NET; i < HELD_NR; i++)
        flags |= p->held[i].target ? p->held[i].flag : 0;
    if (unshare(flags) < 0)
        return sandbox_namespaces_fail(p, "create", "namespaces");
    r = arrange(p, flags);
    for (size_t i = HELD_NET; r == 0 && i < HELD_NR; i++) {
        struct held *h = &p->held[i];

        h->fd = h->target ? open(h->source, O_RDONLY | O_CLOEXEC) : -1;
        if (h->target && h->fd < 0)
            r = sandbox_namespaces_fail(p, "open", h->source);
    }
    return r;
}

/* Which namespace a sysctl is of. kernel.hostname is not among them: the pod's name is set otherwise. */
static const struct {
    const char *prefix; /* below /proc/sys */
    int flag;
} namespaced[] = {
    { "net/", CLONE_NEWNET },       { "fs/mqueue/", CLONE_NEWIPC }, { "kernel/shm", CLONE_NEWIPC },
    { "kernel/msg", CLONE_NEWIPC }, { "kernel/sem", CLONE_NEWIPC }, { "kernel/domainname", CLONE_NEWUTS },
    { "user/", CLONE_NEWUSER },
};

static int sysctl_namespace(const char *key)
{
    for (size_t i = 0; i < ARRAY_LEN(namespaced); i++)
        if (str_has_prefix(key, namespaced[i].prefix))
            return namespaced[i].flag;
    return 0;
}

int namespaces_sysctl_path(const char *name, char *ret, size_t ret_bytes)
{
    size_t len = strlen(name);
    char *key = ret + strlen(SYSCTLS);

    if (len == 0 || strlen(SYSCTLS) + len >= ret_bytes)
        return -EINVAL;
    memcpy(ret, SYSCTLS, strlen(SYSCTLS));
    memcpy(key, name, len + 1);
    sysctl_separate_by(key, '/');
    return *key != '/' && !strstr(key, "..") && sysctl_namespace(key) ? 0 : -EINVAL;
}

static bool has_namespace(const struct plan *p, int flag)
{
    for (size_t i = 0; i < HELD_NR; i++)
        if (p->held[i].flag == flag)
            return p->held[i].target;
    return false;
}

static int plan_sysctls(struct plan *p, const struct namespaces_request *req, struct err *err)
{
    p->sysctls = xcalloc(req->sysctls_len + 1, sizeof(*p->sysctls));
    for (size_t i = 0; i < req->sysctls_len; i++) {
        struct sysctl_write *s = &p->sysctls[p->sysctls_len++];

        s->name = req->sysctls[i].name;
        s->value = req->sysctls[i].value;
        if (namespaces_sysctl_path(s->name, s->path, sizeof(s->path)) < 0)
            return err_set(err, -EINVAL, "sysctl %s is not namespaced", s->name);
        const int flag = sysctl_namespace(s->path + strlen(SYSCTLS));
        s->is_network = flag == CLONE_NEWNET;
        if (!has_namespace(p, flag))
            return err_set(err, -EINVAL, "sysctl %s: the pod shares this namespace with the node", s->name);
    }
    return 0;
}

static int sandbox_namespaces_run(struct plan *p, int (*in_child)(void *plan), struct err *err)
{
    int result;
    int r;

    effect("namespaces");
    r = proc_call(in_child, p, &result, err);
    if (r < 0)
        return r;
    if (result < 0)
        return err_errno(err, -result, "%s %s", str_or(p->step, "create"), str_or(p->detail, "namespaces"));
    return 0;
}

/*
 * The entries of /proc/sys/net have the same names in all network namespaces, so the kernel's dentry cache keeps them
 * in one hash chain, which grows with each pod. A new procfs has chains of its own, and takes them along when it goes.
 */
static int open_private_procfs(struct err *err)
{
    AUTO(close) int context_fd = fsopen("proc", FSOPEN_CLOEXEC);
    int fd = -1;

    if (context_fd >= 0 && fsconfig(context_fd, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
        fd = fsmount(context_fd, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC);
    if (fd < 0) /* A node in a user namespace may not be allowed to create one. */
        fd = open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? err_errno(err, errno, "open /proc") : fd;
}

static int namespaces_hold(const struct held *h, struct err *err)
{
    char source[32];

    (void)snprintf(source, sizeof(source), "/proc/self/fd/%d", h->fd);
    return mount(source, h->target, NULL, MS_BIND, NULL) < 0 ? err_errno(err, errno, "bind-mount %s", h->source) : 0;
}

static struct plan plan_of_request(const struct namespaces_request *req)
{
    return (struct plan){
        .held = { [HELD_USER] = { "/proc/self/ns/user", req->user_path, CLONE_NEWUSER, -1 },
                  [HELD_NET] = { "/proc/self/ns/net", req->net_path, CLONE_NEWNET, -1 },
                  [HELD_IPC] = { "/proc/self/ns/ipc", req->ipc_path, CLONE_NEWIPC, -1 },
                  [HELD_UTS] = { "/proc/self/ns/uts", req->uts_path, CLONE_NEWUTS, -1 } },
        .hostname = str_or(req->hostname, ""),
        .disable_ipv6 = req->disable_ipv6,
    };
}

int namespaces_make(const struct namespaces_request *req, struct err *err)
{
    struct plan p = plan_of_request(req);
    int r = plan_sysctls(&p, req, err);

    (void)snprintf(p.groups_that_ping, sizeof(p.groups_that_ping), "0 %u",
                   req->user_path ? req->users.len - 1 : INT32_MAX);
    AUTO(close) int proc_fd = p.proc_fd = r == 0 && req->net_path ? open_private_procfs(err) : -1;
    if (r == 0 && req->net_path && proc_fd < 0)
        r = proc_fd;
    if (r == 0 && req->user_path)
        r = proc_user_ns(req->users.first, req->users.len, &p.held[HELD_USER].fd, err);
    if (r == 0 && (req->net_path || req->ipc_path || req->uts_path))
        r = sandbox_namespaces_run(&p, sandbox_namespaces_in_child, err);
    for (size_t i = 0; i < HELD_NR; i++) {
        const struct held *h = &p.held[i];

        if (r == 0 && h->fd >= 0)
            r = namespaces_hold(h, err);
        if (h->fd >= 0)
            (void)close(h->fd);
    }
    for (size_t i = 0; r < 0 && i < HELD_NR; i++)
        if (p.held[i].target)
            (void)namespaces_drop(p.held[i].target, NULL);
    free(p.sysctls);
    return r;
}

static int network_sysctls_in_child(void *arg)
{
    struct plan *p = arg;

    if (p->held[HELD_USER].target && enter_users(&p->held[HELD_USER]) < 0)
        return sandbox_namespaces_fail(p, "enter", "the user namespace");
    if (setns(p->held[HELD_NET].fd, CLONE_NEWNET) < 0)
        return sandbox_namespaces_fail(p, "enter", "the network namespace");
    return write_pod_sysctls(p, true);
}

bool namespaces_have_network_sysctls(const struct rt_sysctl *sysctls, size_t len)
{
    char path[SYSCTL_PATH_BYTES];

    for (size_t i = 0; i < len; i++)
        if (namespaces_sysctl_path(sysctls[i].name, path, sizeof(path)) == 0 &&
            sysctl_namespace(path + strlen(SYSCTLS)) == CLONE_NEWNET)
            return true;
    return false;
}

int namespaces_set_network_sysctls(const struct namespaces_request *req, struct err *err)
{
    struct plan p = plan_of_request(req);
    int r = plan_sysctls(&p, req, err);

    for (size_t i = HELD_USER; r == 0 && i <= HELD_NET; i++) {
        struct held *h = &p.held[i];

        h->fd = h->target ? open(h->target, O_RDONLY | O_CLOEXEC) : -1;
        if (h->target && h->fd < 0)
            r = err_errno(err, errno, "open %s", h->target);
    }
    if (r == 0)
        r = sandbox_namespaces_run(&p, network_sysctls_in_child, err);
    for (size_t i = HELD_USER; i <= HELD_NET; i++)
        if (p.held[i].fd >= 0)
            (void)close(p.held[i].fd);
    free(p.sysctls);
    return r;
}

int namespaces_drop(const char *path, struct err *err)
{
    /* EINVAL: nothing is mounted there. */
    if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
        return err_errno(err, errno, "unmount %s", path);
    return 0;
}
