/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sockets.c - reads the files of /proc/net for a pod that may have no process any more.
 *
 * Unlike sock_diag(7), they need no kernel module. Listing the sockets scans the node's whole hash table, so that is
 * done only if sockstat counts any. A socket whose peer has acknowledged everything is no longer counted.
 */
#include "io/sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <net/if.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fiber.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "rt/runtime.h"

enum net_file { NET_SNMP, NET_DEV, NET_SOCKSTAT, NET_SOCKSTAT6, NET_TCP, NET_TCP6, NET_FILE_NR };

static const char *const net_file_paths[NET_FILE_NR] = {
    [NET_SNMP] = "/proc/self/net/snmp",         [NET_DEV] = "/proc/self/net/dev",
    [NET_SOCKSTAT] = "/proc/self/net/sockstat", [NET_SOCKSTAT6] = "/proc/self/net/sockstat6",
    [NET_TCP] = "/proc/self/net/tcp",           [NET_TCP6] = "/proc/self/net/tcp6",
};

struct kernel_sockets {
    struct pod_sockets base;
    struct loop *loop;
    struct rt_sandboxes *sandboxes;
    struct fiber_group samples;
};

struct sample_request {
    int netns_fd; /* or -errno */
    int fds[NET_FILE_NR];
    bool counts_unsent;
    struct socket_sample sample;
    pod_sample_fn done;
    void *user;
};

/* ---- Lines ---- */

void socket_sample_add_snmp(struct socket_sample *sample, const char *line)
{
    uint64_t passive_opens = 0;

    if (sscanf(line, "Tcp: %*s %*s %*s %*s %*s %" SCNu64, &passive_opens) == 1)
        sample->connections += passive_opens;
}

void socket_sample_add_link(struct socket_sample *sample, const char *line)
{
    char name[IFNAMSIZ];
    uint64_t sent_packets = 0;

    if (sscanf(line, " %15[^:]:%*s %*s %*s %*s %*s %*s %*s %*s %*s %" SCNu64, name, &sent_packets) != 2)
        return;
    if (!str_eq(name, "lo"))
        sample->link_packets += sent_packets;
}

/* An open socket counts too, because a mesh's proxy on the node forwards the pod's bytes through one. */
void socket_sample_add_socket(struct socket_sample *sample, const char *line)
{
    enum { ZERO_WINDOW_TIMER = 4, UNANSWERED_PROBES_MAX = 2 };
    unsigned state = 0;
    uint64_t queued = 0;
    unsigned timer = 0;
    unsigned probes = 0;

    if (sscanf(line, "%*s %*s %*s %x %" SCNx64 ":%*x %x:%*x %*x %*u %u", &state, &queued, &timer, &probes) != 4)
        return;
    if (queued == 0)
        return;
    if (timer == ZERO_WINDOW_TIMER && probes <= UNANSWERED_PROBES_MAX)
        sample->closed_windows++;
    if (state == TCP_ESTABLISHED || state == TCP_CLOSE_WAIT)
        sample->unsent_bytes += queued;
    if (state == TCP_FIN_WAIT1 || state == TCP_CLOSING || state == TCP_LAST_ACK) {
        sample->unsent_bytes += queued - 1; /* The FIN has a sequence number. */
        sample->unsent_fins++;
    }
}

/* The line begins with "TCP:" or "TCP6:". */
static void count_sockets_in_use(struct socket_sample *counter, const char *line)
{
    uint64_t in_use = 0;

    if (sscanf(line, "TCP%*s inuse %" SCNu64, &in_use) == 1)
        counter->connections += in_use;
}

/* ---- Files ---- */

/* This runs in a child process (proc_call). An open file keeps showing the namespace in which it was opened. */
static int open_net_files(void *arg)
{
    struct sample_request *request = arg;

    if (setns(request->netns_fd, CLONE_NEWNET) < 0)
        return -errno;
    for (int i = 0; i < NET_FILE_NR; i++) {
        const bool is_ipv6 = i == NET_SOCKSTAT6 || i == NET_TCP6;

        request->fds[i] = open(net_file_paths[i], O_RDONLY | O_CLOEXEC);
        if (request->fds[i] < 0 && !(is_ipv6 && errno == ENOENT))
            return -errno;
    }
    return 0;
}

static int read_net_file(struct sample_request *request, enum net_file name,
                         void (*add)(struct socket_sample *sample, const char *line), struct socket_sample *sample)
{
    AUTO(free) char *line = NULL;
    size_t capacity = 0;

    if (request->fds[name] < 0)
        return 0;
    FILE *file = fdopen(request->fds[name], "r");
    if (!file)
        return -errno;
    request->fds[name] = -1;

    while (getline(&line, &capacity, file) >= 0)
        add(sample, line);
    const int r = feof(file) ? 0 : -EIO;

    (void)fclose(file);
    return r;
}

static int read_sockets(struct sample_request *request, enum net_file sockstat, enum net_file list)
{
    struct socket_sample in_use = { .connections = 0 };
    const int r = read_net_file(request, sockstat, count_sockets_in_use, &in_use);

    if (r < 0 || in_use.connections == 0)
        return r;
    return read_net_file(request, list, socket_sample_add_socket, &request->sample);
}

static int take_sample(struct sample_request *request)
{
    int opened = -EIO;

    if (request->netns_fd < 0)
        return request->netns_fd;
    int r = proc_call(open_net_files, request, &opened, NULL);
    if (r < 0)
        return r;
    if (opened < 0)
        return opened;

    r = read_net_file(request, NET_SNMP, socket_sample_add_snmp, &request->sample);
    if (r < 0)
        return r;
    if (!request->counts_unsent)
        return read_net_file(request, NET_DEV, socket_sample_add_link, &request->sample);
    r = read_sockets(request, NET_SOCKSTAT, NET_TCP);
    if (r < 0)
        return r;
    return read_sockets(request, NET_SOCKSTAT6, NET_TCP6);
}

/* ---- Requests ---- */

static int sample_run(void *arg, struct err *err)
{
    struct sample_request *request = arg;

    for (int i = 0; i < NET_FILE_NR; i++)
        request->fds[i] = -1;
    const int r = take_sample(request);

    for (int i = 0; i < NET_FILE_NR; i++)
        if (request->fds[i] >= 0)
            (void)close(request->fds[i]);
    if (request->netns_fd >= 0)
        (void)close(request->netns_fd);
    return r < 0 ? err_errno(err, -r, "read the pod's sockets") : 0;
}

static void sample_fiber(void *user)
{
    struct sample_request request = *(const struct sample_request *)user;
    const int r = fiber_run_on_worker(WORKER_RUNTIME, sample_run, &request, NULL);

    if (!fiber_is_cancelled())
        request.done(request.user, r < 0 ? NULL : &request.sample);
}

static void sample_start(struct pod_sockets *base, const char *sandbox_id, bool counts_unsent, pod_sample_fn done,
                         void *user)
{
    struct kernel_sockets *s = container_of(base, struct kernel_sockets, base);
    struct sample_request request = {
        .netns_fd = -ENOTSUP, .counts_unsent = counts_unsent, .done = done, .user = user
    };

    if (s->sandboxes->ops->open_network)
        request.netns_fd = s->sandboxes->ops->open_network(s->sandboxes, sandbox_id);
    fiber_spawn(&s->samples, s->loop, "sample of sockets", sample_fiber, &request);
}

struct pod_sockets *pod_sockets_new(struct loop *loop, struct rt_sandboxes *sandboxes)
{
    struct kernel_sockets *s = NEW(struct kernel_sockets);

    s->base.sample = sample_start;
    s->loop = loop;
    s->sandboxes = sandboxes;
    return &s->base;
}

struct pod_sockets *pod_sockets_free(struct pod_sockets *base)
{
    if (!base)
        return NULL;
    struct kernel_sockets *s = container_of(base, struct kernel_sockets, base);

    fiber_group_cancel(&s->samples);
    free(s);
    return NULL;
}
