/* SPDX-License-Identifier: Apache-2.0 */
/* sockets.c - the sockets for registration and PodResources. Plugins register again when their socket disappears. */
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/transient.h"
#include "base/unix_socket.h"
#include "devices_private.h"

static void device_socket_register(void *user, struct grpc_call *call, const void *request)
{
    const struct device_socket *s = user;

    endpoint_register(s->d, s->dir, call, request);
}

static int remove_plugin_socket(int dir_fd, const char *name, void *user)
{
    struct stat st;

    (void)user;
    int r = fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW);
    if (r >= 0 && S_ISSOCK(st.st_mode))
        r = unlinkat(dir_fd, name, 0);
    if (r < 0)
        return errno_is_transient(-errno) ? -errno : 0;
    return 0;
}

/* If service is NULL, the socket serves the registration of device plugins. */
static int device_socket_open(struct device_socket *s, const struct grpc_server_opts *service, struct err *err)
{
    static const struct grpc_method method = { "/v1beta1.Registration/Register", &register_request_message,
                                               &protobuf_nothing_message, device_socket_register };
    const struct grpc_server_opts registration = { .methods = &method, .methods_len = 1, .user = s };
    AUTO(free) char *path = xasprintf("%s/kubelet.sock", s->dir);

    if (s->server)
        return 0;
    if (path_mkdirs(s->dir, 0750, err) < 0)
        return err->code;
    int r = s->lock_fd < 0 ? file_hold(s->dir, false, &s->lock_fd) : 0;
    if (errno_is_transient(r))
        return err_errno(err, -r, "lock %s", s->dir);
    r = service ? 0 : path_each(s->dir, remove_plugin_socket, NULL, NULL);
    if (r < 0)
        return err_errno(err, -r, "remove the sockets in %s", s->dir);
    return grpc_server_new(s->d->loop, service ? service : &registration, -1, path, &s->server, err);
}

/* A kubelet or a second agent that serves the standard directory keeps it. */
static int device_socket_open_standard(struct device_socket *s, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/kubelet.sock", s->dir);
    AUTO(close) int fd = unix_connect_at(AT_FDCWD, path, SOCK_STREAM | SOCK_NONBLOCK, NULL);

    if (fd >= 0)
        return err_set(err, -EADDRINUSE, "the socket %s is already in use", path);
    if (fd != -ENOENT && fd != -ECONNREFUSED)
        return err_errno(err, -fd, "connect to %s", path);
    return device_socket_open(s, NULL, err);
}

static int device_sockets_try(struct write_retry *retry, struct err *err)
{
    struct devices *d = container_of(retry, struct devices, sockets_retry);
    struct device_socket *own = &d->sockets[SOCKET_OWN], *standard = &d->sockets[SOCKET_STANDARD];
    const struct grpc_server_opts pod_resources = pod_resources_service(d);

    if (device_socket_open(own, NULL, err) < 0)
        return err->code;
    if (device_socket_open(&d->sockets[SOCKET_POD_RESOURCES], &pod_resources, err) < 0)
        return err->code;
    const int r = str_eq(own->dir, standard->dir) ? 0 : device_socket_open_standard(standard, err);
    if (r == 0 || errno_is_transient(r) || state_file_disk_refuses(r))
        return r;
    log_warn(LOG_MODULE, "device plugins can register only in the root directory", "dir=%s error=" LOG_Q, own->dir,
             LOG_QUOTE(err->msg));
    return 0;
}

int device_sockets_open(struct devices *d, struct err *err)
{
    d->sockets[SOCKET_OWN] =
        (struct device_socket){ d, .dir = xasprintf("%s/device-plugins", d->opts.root_dir), .lock_fd = -1 };
    d->sockets[SOCKET_STANDARD] = (struct device_socket){ d, .dir = xstrdup(d->opts.plugin_dir), .lock_fd = -1 };
    d->sockets[SOCKET_POD_RESOURCES] =
        (struct device_socket){ d, .dir = xasprintf("%s/pod-resources", d->opts.root_dir), .lock_fd = -1 };
    return write_retry_start(&d->sockets_retry, d->loop, "device plugin sockets", device_sockets_try, err);
}

void device_sockets_close(struct devices *d)
{
    write_retry_stop(&d->sockets_retry);
    for (size_t i = 0; i < SOCKETS; i++) {
        grpc_server_free(d->sockets[i].server);
        if (d->sockets[i].dir && d->sockets[i].lock_fd >= 0)
            (void)close(d->sockets[i].lock_fd);
        free(d->sockets[i].dir);
    }
}
