/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubelet.c - detects a running kubelet in the agent's directories. A kubelet holds no lock, so there are four signs:
 *
 *   a socket in the root directory accepts connections      works across all namespaces
 *   a visible process is a kubelet with these directories   kubelet_process.c
 *   the standard socket accepts, and unknown pods log here  an embedded kubelet, as in k3s
 *   an invisible process lists one of the directories       a kubelet does that periodically
 *
 * Files, stale sockets and running containers alone are no sign, because a stopped kubelet leaves them behind.
 * former.c finds those containers.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/fanotify.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/unix_socket.h"
#include "leftovers_private.h"

#define INITIAL_PID_NS_INODE 0xeffffffcU

/* A kubelet lists its pod directories every 2 s, and measures the logs of its running pods every 10 s. */
enum { WATCH_PODS_MS = 5000, WATCH_LOGS_MS = 15000 };

/* ---- sockets ---- */

/* Returns 1, 0 or an error. ret->pid is 0 if the listener is in another PID namespace or accepts no more clients. */
static int socket_has_listener(const char *dir, struct ucred *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/kubelet.sock", dir);
    AUTO(close) int fd = unix_connect_at(AT_FDCWD, path, SOCK_STREAM | SOCK_NONBLOCK, NULL);
    socklen_t len = sizeof(*ret);

    *ret = (struct ucred){ .pid = 0 };
    if (fd == -EAGAIN) /* The listener's backlog is full. */
        return 1;
    if (fd == -ECONNREFUSED || fd == -ENOENT)
        return 0;
    if (fd < 0 && !errno_is_transient(fd) && path_presence(path, NULL) != PATH_PRESENT)
        return 0;
    if (fd < 0)
        return err_errno(err, -fd, "connect to %s", path);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, ret, &len) < 0)
        return err_errno(err, errno, "%s", path);
    return 1;
}

/* An agent holds a shared lock on the directory while it serves the socket. */
static int kubelet_serves(const char *dir, struct kubelet_use *ret, struct err *err)
{
    AUTO(close) int lock_fd = -1;
    struct ucred peer;
    int r = socket_has_listener(dir, &peer, err);

    if (r <= 0)
        return r;
    r = file_hold(dir, true, &lock_fd);
    if (r == -EBUSY)
        return 0;
    if (errno_is_transient(r))
        return err_errno(err, -r, "lock %s", dir);
    *ret = (struct kubelet_use){ .dir = KUBELET_USES_ROOT, .pid = peer.pid };
    return socket_has_listener(dir, &peer, err); /* An agent may have exited since the first connection. */
}

static int kubelet_find_socket(const char *root_dir, struct kubelet_use *ret, struct err *err)
{
    static const char *const names[] = { "pod-resources", "device-plugins" };
    int r = 0;

    for (size_t i = 0; r == 0 && i < ARRAY_LEN(names); i++) {
        AUTO(free) char *dir = xasprintf("%s/%s", root_dir, names[i]);

        r = kubelet_serves(dir, ret, err);
    }
    return r;
}

int kubelet_listens_in(const char *root_dir, struct err *err)
{
    struct kubelet_use use;

    return kubelet_find_socket(root_dir, &use, err);
}

/* ---- an invisible or embedded kubelet, whose sockets are not in the root directory ---- */

/* Returns 1 as soon as an invisible process opens dir or one of its entries, 0 after the time, or an error. */
static int watch_for_invisible_reader(const char *dir, int64_t for_ms, struct err *err)
{
    const int64_t until_ms = clock_boot_ms() + for_ms;
    AUTO(close) int fd = fanotify_init(FAN_CLASS_NOTIF | FAN_CLOEXEC | FAN_NONBLOCK, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct fanotify_event_metadata event;

    if (fd < 0)
        return err_errno(err, errno, "%s has the pods of another node agent: check whether it still runs", dir);
    if (fanotify_mark(fd, FAN_MARK_ADD, FAN_OPEN | FAN_ONDIR | FAN_EVENT_ON_CHILD, AT_FDCWD, dir) < 0)
        return err_errno(err, errno, "%s has the pods of another node agent: check whether it still runs", dir);
    for (int64_t left_ms = until_ms - clock_boot_ms(); left_ms > 0; left_ms = until_ms - clock_boot_ms()) {
        (void)poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, (int)left_ms);
        if (read(fd, &event, sizeof(event)) < 0) {
            if (errno != EAGAIN && errno != EINTR)
                return err_errno(err, errno, "watch %s", dir);
        } else if (event.fd >= 0) {
            (void)close(event.fd);
            if (event.pid == 0)
                return 1;
        }
    }
    return 0;
}

struct foreign_search {
    const char *pods_dir, *logs_dir;
    struct neighbours neighbours;
    struct err *err;
};

static int find_pod_of_kubelet(int dir_fd, const char *name, void *user)
{
    const struct foreign_search *search = user;

    (void)dir_fd;
    return is_pod_uid(name) && pod_dir_is_of_kubelet(search->pods_dir, name);
}

/* The kernel refuses a read lease on a file that is open for writing. A lease ends with its descriptor. */
static int find_open_log(int dir_fd, const char *name, void *user)
{
    (void)user;
    if (!str_has_suffix(name, ".log"))
        return 0;
    AUTO(close) int fd = openat(dir_fd, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return 0;
    if (fcntl(fd, F_SETSIG, SIGURG) < 0)
        return 0;
    if (fcntl(fd, F_SETLEASE, F_RDLCK) < 0)
        return errno == EAGAIN;
    return 0;
}

static int search_subdirectory(int dir_fd, const char *name, path_each_fn fn, struct foreign_search *search)
{
    AUTO(free) char *path = xasprintf("/proc/self/fd/%d/%s", dir_fd, name);
    const int r = path_each(path, fn, search, NULL);

    if (errno_is_transient(r))
        return err_errno(search->err, -r, "list the logs in %s", search->logs_dir);
    return r > 0;
}

static int find_running_container(int dir_fd, const char *name, void *user)
{
    return search_subdirectory(dir_fd, name, find_open_log, user);
}

static int find_foreign_running_pod(int dir_fd, const char *name, void *user)
{
    struct foreign_search *search = user;
    const char *separator = strrchr(name, '_');

    if (!separator || !is_pod_uid(separator + 1) || leftovers_may_exist(search->pods_dir, separator + 1) ||
        is_pod_of_neighbour(&search->neighbours, separator + 1))
        return 0;
    return search_subdirectory(dir_fd, name, find_running_container, search);
}

static int logs_have_foreign_running_pod(const struct config *config, struct err *err)
{
    AUTO(free) char *pods_dir = xasprintf("%s/pods", config->root_dir);
    struct foreign_search search = { .pods_dir = pods_dir, .logs_dir = config->pod_logs_dir, .err = err };
    int r = neighbours_find(config, &search.neighbours, err);

    if (r == 0)
        r = path_each(search.logs_dir, find_foreign_running_pod, &search, err);
    neighbours_done(&search.neighbours);
    return r;
}

static bool all_processes_are_visible(void)
{
    struct stat namespace_;

    return stat("/proc/self/ns/pid", &namespace_) == 0 && namespace_.st_ino == INITIAL_PID_NS_INODE;
}

/* Watching delays the start, so it needs a reason: pods whose agent would be invisible to the other checks. */
static int kubelet_find_in_root(const struct config *config, struct kubelet_use *ret, struct err *err)
{
    AUTO(free) char *pods_dir = xasprintf("%s/pods", config->root_dir);
    struct foreign_search search = { .pods_dir = pods_dir };

    if (all_processes_are_visible() || leftovers_may_exist(config->root_dir, "pod-resources/kubelet.sock"))
        return 0;
    *ret = (struct kubelet_use){ .dir = KUBELET_USES_ROOT };
    const int r = path_each(pods_dir, find_pod_of_kubelet, &search, err);
    return r > 0 ? watch_for_invisible_reader(pods_dir, WATCH_PODS_MS, err) : r;
}

/* k3s and MicroK8s embed the kubelet in a program with another name. Like every kubelet, it serves the device plugins
 * at a fixed path. */
static int kubelet_find_in_logs(const struct config *config, struct kubelet_use *ret, struct err *err)
{
    *ret = (struct kubelet_use){ .pid = 0 };
    const int serves = kubelet_serves(KUBELET_ROOT_DIR "/device-plugins", ret, err);

    if (serves < 0 || (!serves && all_processes_are_visible()))
        return serves;
    *ret = (struct kubelet_use){ .dir = KUBELET_USES_LOGS, .pid = serves ? ret->pid : 0 };
    const int r = logs_have_foreign_running_pod(config, err);
    if (r <= 0 || serves)
        return r;
    return watch_for_invisible_reader(config->pod_logs_dir, WATCH_LOGS_MS, err);
}

int leftovers_refuse_running_kubelet(const struct config *config, enum leftovers_dirs dirs, struct err *err)
{
    struct kubelet_use use = { .pid = 0 };
    int r = kubelet_find_socket(config->root_dir, &use, err);

    if (r == 0)
        r = kubelet_find_process(config, dirs, &use, err);
    if (r == 0)
        r = kubelet_find_in_root(config, &use, err);
    if (r == 0 && dirs == LEFTOVERS_ROOT_AND_LOGS)
        r = kubelet_find_in_logs(config, &use, err);
    if (r <= 0)
        return r;
    const bool root = use.dir == KUBELET_USES_ROOT;
    const char *flag = root ? "--root-dir" : "--pod-logs-dir";
    const char *dir = root ? config->root_dir : config->pod_logs_dir;
    const char *contents = root ? "volumes" : "logs";
    AUTO(free)
    char *process = use.pid ? xasprintf("pid %lld", (long long)use.pid) : xstrdup("in another PID namespace");
    return err_set(err, -EBUSY,
                   "%s %s: a running kubelet (%s) uses this directory, and oarsman would delete the %s of its pods: "
                   "stop the kubelet, or choose another directory",
                   flag, dir, process, contents);
}
