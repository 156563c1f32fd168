/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_waker.c - what the waker reads about a pod. The kernel writes it, but the pod chooses names and addresses in it.
 *
 * The sections of the input are a dump of sock_diag, the text of the files stat, status and maps in /proc, and the
 * entries of pagemap. The text also serves as a thread's name, which must not change whether the thread counts as
 * running. The last section also serves as a packet, which anybody can send.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/str.h"
#include "fuzz.h"
#include "input.h"
#include "scratch.h"
#include "waker_private.h"

enum { IDLE_MS = 1000, THREAD_NAME_BYTES = 15 };

static int diag_peer = -1;
static struct input diag_dump;
static struct input pagemap;
static const char *proc_text;

/* A socket pair with the dump in it takes the place of the netlink socket. */
int __wrap_socket(int domain, int type, int protocol);
int __wrap_socket(int domain, int type, int protocol)
{
    int pair[2];

    (void)type;
    (void)protocol;
    assert(domain == AF_NETLINK);
    if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) < 0)
        abort();
    (void)send(pair[1], diag_dump.data, diag_dump.len, 0);
    cleanup_close(&diag_peer);
    diag_peer = pair[1];
    return pair[0];
}

int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t len)
{
    (void)fd;
    (void)address;
    (void)len;
    return 0;
}

int __wrap_waker_read_value(const char *directory, const char *file, struct buf *ret, struct err *err);
int __wrap_waker_read_value(const char *directory, const char *file, struct buf *ret, struct err *err)
{
    (void)file;
    (void)err;
    buf_clear(ret);
    buf_puts(ret, str_has_prefix(directory, "/proc/") ? proc_text : "7");
    return 0;
}

ssize_t __wrap_pread64(int fd, void *data, size_t len, off_t offset);
ssize_t __wrap_pread64(int fd, void *data, size_t len, off_t offset)
{
    const size_t used = MIN(len, pagemap.len);

    (void)fd;
    (void)offset;
    memcpy(data, pagemap.data, used);
    pagemap.data += used;
    pagemap.len -= used;
    return (ssize_t)used;
}

/* The pod's cgroup is a plain directory, with one container whose process is the fuzzer. */
static const struct waker_pod *get_pod(void)
{
    static struct waker_pod pod;

    if (pod.memory)
        return &pod;
    AUTO(free) char *procs = scratch_path("pod/container/cgroup.procs");
    if (path_mkdirs_parent(procs, 0700, NULL) < 0)
        abort();
    AUTO(close) int fd = open(procs, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (dprintf(fd, "%d\n", getpid()) < 0)
        abort();
    pod.memory = scratch_path("pod");
    pod.freezer = pod.memory;
    pod.pages = prefetch_new();
    return &pod;
}

static int check_thread(const char *name, char state)
{
    AUTO(free) char *stat = xasprintf("7 (%.*s) %c 1 7 7 0 -1 4194560", THREAD_NAME_BYTES, name, state);

    proc_text = stat;
    const int r = tasks_check_idle(get_pod(), NULL);
    proc_text = NULL;
    return r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct input in = { (const char *)data, len };

    diag_dump = input_take(&in, INPUT_SECTION_END);
    AUTO(free) char *text = input_take_text(&in, INPUT_SECTION_END);
    pagemap = in;

    struct err err = ERR_INIT;
    const int r = connections_check_idle(len % 2 ? CONNECTION_IS_IN_USE : CONNECTION_IS_STREAMING, IDLE_MS, &err);
    assert(r == 0 || (r < 0 && err.msg[0]));
    cleanup_close(&diag_peer);

    const struct rt_monitoring monitoring = { .ports = { 9187 },
                                              .sources = { { ip_address_parse("10.0.0.0"), 9 } },
                                              .paths = { "/metrics" } };
    struct ip_endpoint flow;
    (void)packet_classify((const uint8_t *)in.data, in.len, &monitoring, &flow);

    proc_text = text;
    (void)tasks_check_idle(get_pod(), NULL);
    (void)tasks_have_been_killed(get_pod());
    prefetch_record(get_pod());

    assert(check_thread(text, 'S') == 0);
    assert(check_thread(text, 'R') == -EBUSY);
    return 0;
}
