/* SPDX-License-Identifier: Apache-2.0 */
#include "node.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "fact.h"

static void must(bool ok, const char *what)
{
    if (!ok) {
        (void)fprintf(stderr, "%s: %s\n", what, strerror(errno));
        exit(1);
    }
}

int node_shell(const char *command)
{
    int status = system(command); /* a test's own words */
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

char *node_output(const char *command)
{
    char *text = xcalloc(1, 65536);
    FILE *f = popen(command, "re");
    must(f != NULL, command);
    size_t n = fread(text, 1, 65535, f);
    text[n] = '\0';
    (void)pclose(f);
    return text;
}

void node_enter(void)
{
    if (geteuid() != 0)
        SKIP_PROGRAM("needs root: it makes network namespaces");
    (void)signal(SIGPIPE, SIG_IGN);
    must(unshare(CLONE_NEWNET | CLONE_NEWNS) == 0, "unshare");
    must(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0, "private mounts");
    must(mount("tmpfs", "/tmp", "tmpfs", 0, "mode=755") == 0, "tmpfs");
    must(mkdir("/tmp/ns", 0755) == 0 && mkdir(NODE_RUN_DIR, 0755) == 0, "mkdir");
    must(node_shell("ip link set lo up") == 0, "lo up");
}

/* ---- namespaces ---- */

struct ns_work {
    const char *path;
    int domain, type, fd;
};

static void *make_ns(void *arg)
{
    struct ns_work *w = arg;
    must(unshare(CLONE_NEWNET) == 0, "unshare");
    w->fd = open(w->path, O_CREAT | O_CLOEXEC | O_WRONLY, 0600);
    must(w->fd >= 0 && close(w->fd) == 0, w->path);
    must(mount("/proc/thread-self/ns/net", w->path, NULL, MS_BIND, NULL) == 0, "bind");
    return NULL;
}

static void *make_socket(void *arg)
{
    struct ns_work *w = arg;
    int ns = open(w->path, O_RDONLY | O_CLOEXEC);
    if (ns < 0 || setns(ns, CLONE_NEWNET) < 0)
        return NULL;
    (void)close(ns);
    w->fd = socket(w->domain, w->type | SOCK_CLOEXEC, 0);
    return NULL;
}

static void in_thread(void *(*fn)(void *), void *arg)
{
    pthread_t thread;
    must(pthread_create(&thread, NULL, fn, arg) == 0, "thread");
    (void)pthread_join(thread, NULL);
}

const char *node_add_netns(const char *name)
{
    static char path[256];
    (void)snprintf(path, sizeof(path), "/tmp/ns/%s", name);
    struct ns_work w = { .path = path };
    node_drop_netns(name); /* of a test that failed */
    in_thread(make_ns, &w);
    return path;
}

void node_drop_netns(const char *name)
{
    char path[256];
    (void)snprintf(path, sizeof(path), "/tmp/ns/%s", name);
    (void)umount2(path, MNT_DETACH);
    (void)unlink(path);
}

void node_add_outside(void)
{
    (void)node_add_netns("outside");
    must(node_shell("set -e; ip link add up0 type veth peer name eth0 netns /tmp/ns/outside;"
                    "ip addr add " NODE_ADDRESS "/24 dev up0; ip link set up0 up;"
                    "nsenter --net=/tmp/ns/outside sh -c 'ip addr add " NODE_OUTSIDE
                    "/24 dev eth0; ip link set eth0 up;"
                    " ip link set lo up'") == 0,
         "outside");
}

/* ---- sockets ---- */

int node_socket(const char *netns, int domain, int type)
{
    struct ns_work w = { .path = netns, .domain = domain, .type = type, .fd = -1 };
    if (!netns)
        return socket(domain, type | SOCK_CLOEXEC, 0);
    in_thread(make_socket, &w);
    return w.fd;
}

/* A child that a worker has just forked holds a copy of the port's previous listener until it executes its program. */
static int bind_when_free(int fd, const struct sockaddr *address, socklen_t length)
{
    enum { ATTEMPTS = 1000, PAUSE_MS = 10 };

    for (int i = 0; i < ATTEMPTS; i++) {
        if (bind(fd, address, length) == 0)
            return 0;
        if (errno != EADDRINUSE)
            break;
        (void)poll(NULL, 0, PAUSE_MS);
    }
    fprintf(stderr, "cannot bind a listener: %s\n", strerror(errno));
    return -1;
}

static int listen_at(const char *netns, int type, const struct sockaddr *a, socklen_t len)
{
    int fd = node_socket(netns, a->sa_family, type), one = 1;
    const struct timeval wait = { .tv_sec = 20 };
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait)); /* what never comes fails the test */
    if (fd < 0 || bind_when_free(fd, a, len) < 0 || (type == SOCK_STREAM && listen(fd, 16) < 0))
        return -1;
    return fd;
}

int node_listen(const char *netns, int type, uint16_t port)
{
    struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons(port) };
    return listen_at(netns, type, (struct sockaddr *)&a, sizeof(a));
}

int node_listen_dual_stack(const char *netns, int type, uint16_t port)
{
    struct sockaddr_in6 a = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
    return listen_at(netns, type, (struct sockaddr *)&a, sizeof(a));
}

int node_connect(const char *netns, int type, const char *address, uint16_t port)
{
    struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons(port) };
    struct sockaddr_in6 a6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
    const bool ipv6 = inet_pton(AF_INET6, address, &a6.sin6_addr) == 1;
    int fd = node_socket(netns, ipv6 ? AF_INET6 : AF_INET, type);
    struct timeval wait = { .tv_sec = 1 };
    (void)inet_pton(AF_INET, address, &a.sin_addr);
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
    if (fd >= 0 &&
        connect(fd, ipv6 ? (struct sockaddr *)&a6 : (struct sockaddr *)&a, ipv6 ? sizeof(a6) : sizeof(a)) == 0)
        return fd;
    if (fd >= 0)
        (void)close(fd);
    return -1;
}

static bool readable(int fd)
{
    struct pollfd p = { .fd = fd, .events = POLLIN };
    return poll(&p, 1, 1000) == 1;
}

/* The byte must also come back: the way there says nothing about the way home. */
const char *node_reach(const char *netns, int type, const char *address, uint16_t port, int listener)
{
    static char who[INET6_ADDRSTRLEN];
    struct sockaddr_storage from;
    socklen_t len = sizeof(from);
    char c = 'x';
    bool good = false;
    int fd = node_connect(netns, type, address, port), peer = -1;
    if (fd < 0)
        return NULL;
    if (type == SOCK_STREAM) {
        peer = readable(listener) ? accept4(listener, (struct sockaddr *)&from, &len, SOCK_CLOEXEC) : -1;
        good = peer >= 0 && send(fd, &c, 1, 0) == 1 && readable(peer) && recv(peer, &c, 1, 0) == 1 &&
               send(peer, &c, 1, 0) == 1 && readable(fd) && recv(fd, &c, 1, 0) == 1;
    } else {
        good = send(fd, &c, 1, 0) == 1 && readable(listener) &&
               recvfrom(listener, &c, 1, 0, (struct sockaddr *)&from, &len) == 1 &&
               sendto(listener, &c, 1, 0, (struct sockaddr *)&from, len) == 1 && readable(fd) &&
               recv(fd, &c, 1, 0) == 1;
    }
    if (peer >= 0)
        (void)close(peer);
    (void)close(fd);
    if (!good || getnameinfo((struct sockaddr *)&from, len, who, sizeof(who), NULL, 0, NI_NUMERICHOST) != 0)
        return NULL;
    return str_has_prefix(who, "::ffff:") ? who + strlen("::ffff:") : who;
}

/* ---- operations ---- */

/* Their owner, as a sandbox is: a file for each attachment, written before it is made and again when it is. */
#define RECORDS NODE_RUN_DIR "/attachments"

static char *record_path(const char *id)
{
    return xasprintf(RECORDS "/%s", id);
}

static int record(const char *id, const struct json_raw *text, struct err *err)
{
    AUTO(free) char *path = record_path(id);
    effect("record");
    return file_write_atomic(AT_FDCWD, path, text->text, text->len, 0600, 0, err);
}

struct attaching {
    struct node_result *result;
    const char *id;
};

static void on_attached(void *user, const struct err *err, const void *result)
{
    const struct rt_attachment *made = result;
    struct attaching *a = user;
    struct node_result *r = a->result;
    r->calls++;
    if (err)
        err_copy(&r->err, err);
    else if (record(a->id, &made->record, &r->err) == 0 && made->addresses.len > 0)
        (void)snprintf(r->ip, sizeof(r->ip), "%s", made->addresses.items[0]);
}

static void on_detached(void *user, const struct err *err, const void *result)
{
    struct node_result *r = user;
    (void)result;
    r->calls++;
    if (err)
        err_copy(&r->err, err);
}

static void wait_for(struct loop *loop, const struct node_result *r)
{
    while (r->calls == 0)
        (void)loop_once(loop, 1000);
}

int node_plan(struct rt_network *n, const struct rt_network_pod *pod, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(1 << 20);
    struct json_raw text;
    int r = rt_network_plan(n, pod, arena, &text, err);
    return r < 0 ? r : record(pod->sandbox_id, &text, err);
}

struct node_result node_attach(struct loop *loop, struct rt_network *n, const struct rt_network_pod *pod)
{
    struct node_result r = { .calls = 0 };
    struct attaching a = { &r, pod->sandbox_id };
    struct rt_call call = { .done = on_attached, .user = &a };
    AUTO(free) char *path = record_path(pod->sandbox_id);
    if (path_exists(path)) /* of a killed agent */
        r = node_detach(loop, n, pod->sandbox_id, NULL);
    if (r.err.code || node_plan(n, pod, &r.err) < 0)
        return r;
    r.calls = 0;
    (void)rt_network_attach(n, pod->sandbox_id, &call);
    wait_for(loop, &r);
    if (r.err.code)
        (void)node_detach(loop, n, pod->sandbox_id, NULL);
    return r;
}

void node_forget(struct rt_network *n, const char *id)
{
    AUTO(free) char *path = record_path(id);
    effect("record removal");
    (void)unlink(path);
    rt_network_forget(n, id);
}

struct node_result node_detach(struct loop *loop, struct rt_network *n, const char *id, const char *netns)
{
    struct node_result r = { .calls = 0 };
    struct rt_call call = { .done = on_detached, .user = &r };
    (void)rt_network_detach(n, id, netns, &call);
    wait_for(loop, &r);
    if (!r.err.code)
        node_forget(n, id);
    return r;
}

static int adopt(int dirfd, const char *name, void *user)
{
    AUTO(buf_done) struct buf text = BUF_INIT(1 << 20);
    if (name[0] == '.') /* it was being written: never renamed into place */
        return 0;
    int r = file_read(dirfd, name, &text, NULL);
    return r < 0 ? r : rt_network_adopt(user, name, &(struct json_raw){ buf_str(&text), text.len }, NULL);
}

int node_start(struct loop *loop, const struct rt_network_config *config, struct rt_network **ret, struct err *err)
{
    int r = path_mkdirs(RECORDS, 0700, err);
    if (r == 0)
        r = rt_network_new(loop, config, ret, err);
    if (r == 0)
        r = path_each(RECORDS, adopt, *ret, err);
    if (r == 0)
        rt_network_adopted(*ret);
    return r;
}

struct sweep {
    struct loop *loop;
    struct rt_network *n;
    const char *live;
    struct node_result result;
};

static int detach_dead(int dirfd, const char *name, void *user)
{
    struct sweep *s = user;
    (void)dirfd;
    if (name[0] == '.' || str_eq(name, s->live))
        return 0;
    s->result = node_detach(s->loop, s->n, name, NULL);
    return s->result.err.code;
}

struct node_result node_sweep(struct loop *loop, struct rt_network *n, const char *live)
{
    struct sweep s = { .loop = loop, .n = n, .live = live };
    (void)path_each(RECORDS, detach_dead, &s, NULL);
    return s.result;
}
