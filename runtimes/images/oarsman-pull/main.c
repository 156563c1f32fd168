/* SPDX-License-Identifier: Apache-2.0 */
/* oarsman-pull - talks to the registries and token servers of one image pull, without privileges. See README.md. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <nss.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/confine.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "channel.h"
#include "puller_protocol.h"

#define SOCKET_TYPE_MASK 0xf

#define CALLS_LOOP "epoll_create1 epoll_ctl epoll_wait epoll_pwait eventfd2 pipe2 poll ppoll ppoll_time64 vmsplice "
#define CALLS_NETWORK \
    "connect getsockname getpeername getsockopt send sendto sendmmsg recv recvfrom recvmsg shutdown uname "
/* The root directory has only the resolver's files. libcurl opens certificates by name. */
#define CALLS_FILES \
    "openat access faccessat faccessat2 fstat fstat64 newfstatat fstatat64 statx lseek _llseek memfd_create"

#define ALLOW_SOCKET_OPTION(level, name) \
    CONFINE_IF_EQUAL("setsockopt", 1, level), CONFINE_IF_EQUAL(CONFINE_AND, 2, name)

static int confine_puller(struct err *err)
{
    static const char *const paths[] = { "/etc/resolv.conf", "/etc/hosts", "/etc/host.conf", "/etc/gai.conf", NULL };
    static const int fds[] = { PULLER_CHANNEL_FD, SYSTEM_CAS_FD };
    static const struct confine_limit limits[] = {
        { RLIMIT_DATA, 1 * GIB },
        { RLIMIT_FSIZE, 2 * LIMIT_IMAGE_CA_BYTES },
        { RLIMIT_NOFILE, 4096 },
    };
    static const struct confine_rule rules[] = {
        /* libcurl's resolver needs a pair of sockets. A connected stream cannot reach any other Unix socket. */
        CONFINE_IF_EQUAL("socketpair", 0, AF_UNIX),
        { CONFINE_AND, 1, SOCKET_TYPE_MASK, SOCK_STREAM },
        /* DNS needs sendmmsg(), which can also pass a socket to the store. With SO_LINGER, the store would block when
         * the kernel closes that socket. */
        ALLOW_SOCKET_OPTION(SOL_SOCKET, SO_KEEPALIVE),
        ALLOW_SOCKET_OPTION(IPPROTO_TCP, TCP_NODELAY),
        ALLOW_SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPIDLE),
        ALLOW_SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPINTVL),
        ALLOW_SOCKET_OPTION(IPPROTO_TCP, TCP_KEEPCNT),
        ALLOW_SOCKET_OPTION(IPPROTO_TCP, TCP_USER_TIMEOUT),
        ALLOW_SOCKET_OPTION(IPPROTO_IP, IP_RECVERR),
        ALLOW_SOCKET_OPTION(IPPROTO_IPV6, IPV6_RECVERR),
        CONFINE_IF_EQUAL("dup3", 1, SYSTEM_CAS_FD),
        CONFINE_IF_EQUAL("fcntl", 1, F_GETFD),
        CONFINE_IF_EQUAL("fcntl", 1, F_SETFD),
        CONFINE_IF_EQUAL("fcntl", 1, F_GETFL),
        CONFINE_IF_EQUAL("fcntl", 1, F_SETFL),
        CONFINE_IF_EQUAL("ioctl", 1, FIONBIO),
        CONFINE_IF_EQUAL("ioctl", 1, FIONREAD),
        CONFINE_IF_EQUAL("ioctl", 1, SIOCGIFINDEX), /* for a name server such as fe80::1%eth0 */
    };
    const struct confine_profile profile = {
        .paths = paths,
        .has_proc_self_fd = true,
        .fds = fds,
        .fds_len = ARRAY_LEN(fds),
        .limits = limits,
        .limits_len = ARRAY_LEN(limits),
        .oom_score_adj = 1, /* It must not inherit the protection of the agent. */
        .calls = CALLS_LOOP CALLS_NETWORK CALLS_FILES,
        .rules = rules,
        .rules_len = ARRAY_LEN(rules),
        .has_threads = true,
        .has_ip_sockets = true,
    };

    return confine_self(&profile, err);
}

static int set_up_puller(struct loop **ret_loop, struct err *err)
{
    /* The other name services are modules, which the empty root directory lacks. */
    if (__nss_configure_lookup("hosts", "files dns") < 0)
        return err_set(err, -EINVAL, "cannot select the name services \"files\" and \"dns\"");
    if (dup3(STDIN_FILENO, SYSTEM_CAS_FD, O_CLOEXEC) < 0)
        return err_errno(err, errno, "reserve a descriptor");
    if (setenv("SSL_CERT_FILE", SYSTEM_CAS_PATH, 1) < 0)
        return err_errno(err, errno, "set SSL_CERT_FILE");
    if (confine_puller(err) < 0)
        return err_wrap(err, "confinement");
    return loop_new(ret_loop, err);
}

int main(int argc, char **argv)
{
    struct err err = ERR_INIT;
    struct loop *loop = NULL;

    if (argc != 2 || !str_eq(argv[1], PULLER_PROTOCOL)) {
        (void)fputs("only oarsman " OARSMAN_VERSION " can run this program; restart the agent after an upgrade\n",
                    stderr);
        return 2;
    }
    if (set_up_puller(&loop, &err) < 0) {
        (void)fprintf(stderr, "%s\n", err.msg);
        return 1;
    }
    channel_serve(loop);
}
