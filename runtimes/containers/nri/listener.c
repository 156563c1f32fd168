/* SPDX-License-Identifier: Apache-2.0 */
/* listener.c - the socket for plugins. Its usual path is shared with other runtimes, so a live socket is left alone. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <sys/file.h>
#include <sys/socket.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/unix_socket.h"
#include "nri_private.h"

#define SOCKET_RECORD "%s/nri-socket"

enum { LISTEN_RETRY_MS = 1000 };

static void nri_listener_on_connect(struct loop_fd *watch, int events)
{
    struct nri *nri = container_of(watch, struct nri, listener.watch);
    AUTO(close) int fd = accept4(nri->listener.fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    struct ucred peer;
    socklen_t len = sizeof(peer);
    const char *refusal = NULL;

    (void)events;
    if (fd < 0) { /* The error might repeat in a busy loop. */
        loop_fd_stop(watch);
        loop_timer_start(&nri->listener.retry, LISTEN_RETRY_MS);
    } else if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0 || peer.uid != geteuid()) {
        refusal = "it does not run as root";
    } else if (list_len(&nri->plugins) >= LIMIT_NRI_PLUGINS) {
        refusal = "too many plugins are connected";
    } else {
        (void)nri_plugin_new(nri, TAKE_FD(fd));
    }
    if (!refusal)
        return;
    if (log_is_news(clock_boot_ms(), "nri %s", refusal))
        log_warn(LOG_MODULE, "plugin refused", "reason=" LOG_Q, LOG_QUOTE(refusal));
}

static int remove_socket_if_stale(const char *path, struct err *err)
{
    struct stat st;

    if (lstat(path, &st) < 0)
        return errno == ENOENT ? 0 : err_errno(err, errno, "%s", path);
    if (S_ISDIR(st.st_mode)) { /* A hostPath volume has created it. */
        if (rmdir(path) == 0)
            return 0;
    }
    if (!S_ISSOCK(st.st_mode))
        return err_set(err, -ENOTSOCK, "%s exists and is not a socket", path);

    AUTO(close) int fd = unix_connect_at(AT_FDCWD, path, SOCK_STREAM | SOCK_NONBLOCK, NULL);
    if (fd >= 0 || fd == -EAGAIN)
        return err_set(err, -EADDRINUSE, "another runtime serves %s; disable its NRI, or set nri.socket", path);
    return fd == -ECONNREFUSED ? path_unlink(path, err) : err_errno(err, -fd, "connect to %s", path);
}

static int nri_listener_bind(struct nri_listener *l, const struct nri_config *config, struct err *err)
{
    AUTO(free) char *record = xasprintf(SOCKET_RECORD, config->run_dir);
    const char *path = config->socket;
    AUTO(free) char *copy = xstrdup(path);

    if (path_mkdirs_parent(path, 0700, err) < 0)
        return err->code;
    /* Between bind() and listen(), another agent would take the socket for a stale one. */
    AUTO(close) int lock = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0)
        return err_errno(err, errno, "lock the directory of %s", path);
    if (flock(lock, LOCK_EX | LOCK_NB) < 0)
        return err_errno(err, errno, "lock the directory of %s", path);
    if (remove_socket_if_stale(path, err) < 0)
        return err->code;
    if (path_unlink(record, err) < 0)
        return err->code;
    if (symlink(path, record) < 0)
        return err_errno(err, errno, "create %s", record);

    AUTO(close) int fd = unix_listen_at(AT_FDCWD, path, SOCK_STREAM | SOCK_NONBLOCK, 0600, err);
    if (fd < 0)
        return fd;
    if (lstat(path, &l->file) < 0)
        return err_errno(err, errno, "listen on %s", path);
    l->fd = TAKE_FD(fd);
    return 0;
}

/* Another runtime's socket is not tried again, because it would be taken while that runtime restarts. */
static void nri_listener_try(struct loop_timer *timer)
{
    struct nri *nri = container_of(timer, struct nri, listener.retry);
    struct nri_listener *l = &nri->listener;
    struct err err = ERR_INIT;
    int r = 0;

    if (l->fd < 0)
        r = nri_listener_bind(l, &nri->config, &err);
    if (r == 0) {
        if (loop_fd_start(&l->watch, l->fd, LOOP_READ) < 0)
            loop_timer_start(timer, LISTEN_RETRY_MS);
        return;
    }
    l->is_taken = err.code == -EADDRINUSE;
    if (log_is_news(clock_boot_ms(), "nri %s", err.msg))
        log_warn(LOG_MODULE, "plugins cannot connect", "error=" LOG_Q, LOG_QUOTE(err.msg));
    if (err.code == -EAGAIN || errno_is_transient(err.code) || state_file_disk_refuses(err.code))
        loop_timer_start(timer, LISTEN_RETRY_MS);
}

void nri_listener_start(struct nri *nri)
{
    struct nri_listener *l = &nri->listener;

    l->fd = -1;
    loop_fd_init(&l->watch, nri->loop, "NRI accept", nri_listener_on_connect);
    loop_timer_init(&l->retry, nri->loop, "NRI listen", nri_listener_try);
    if (nri->config.socket)
        nri_listener_try(&l->retry);
}

/* The directory stays, because the pods of plugins have mounted it. */
void nri_listener_stop(struct nri *nri)
{
    struct nri_listener *l = &nri->listener;
    struct stat st;

    loop_timer_stop(&l->retry);
    loop_fd_stop(&l->watch);
    if (l->fd >= 0 && lstat(nri->config.socket, &st) == 0 && file_is_same(&st, &l->file))
        (void)unlink(nri->config.socket);
    cleanup_close(&l->fd);
}

void nri_remove_socket(const char *run_dir)
{
    AUTO(free) char *record = xasprintf(SOCKET_RECORD, run_dir);
    char path[PATH_MAX] = "";

    if (readlink(record, path, sizeof(path) - 1) > 0) {
        if (remove_socket_if_stale(path, NULL) == 0 && str_has_prefix(path, NRI_USUAL_DIR "/"))
            (void)rmdir(NRI_USUAL_DIR);
    }
    (void)unlink(record);
}
