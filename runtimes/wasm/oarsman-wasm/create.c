/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "host.h"
#include "init/selinux.h"
#include "wasm/wasm.h"

/* ---- the terminal: made here, its other end goes to the caller's socket as a descriptor ---- */

/* *ret_fd: the container's end; -1: it gets none. */
static int console_open(const struct bundle *b, const char *socket_path, int *ret_fd, struct err *err)
{
    AUTO(close) int ours = -1;
    AUTO(close) int theirs = -1;
    AUTO(close) int socket_fd = -1;
    const int unlock = 0;

    *ret_fd = -1;
    if (!b->config.process.terminal)
        return socket_path ? err_set(err, -EINVAL, "--console-socket: the container has no terminal") : 0;
    if (!socket_path)
        return err_set(err, -EINVAL, "--console-socket is required for a container with a terminal");
    if (init_connect_console(socket_path, &socket_fd, err) < 0)
        return err->code;
    ours = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (ours < 0 || ioctl(ours, TIOCSPTLCK, &unlock) < 0)
        return err_errno(err, errno, "open /dev/ptmx");
    theirs = ioctl(ours, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (theirs < 0)
        return err_errno(err, errno, "open the pseudoterminal's peer");
    if (init_selinux_label_file(theirs, b->config.linux_.mount_label, err) < 0 ||
        init_send_terminal(socket_fd, ours, err) < 0)
        return err->code;
    *ret_fd = TAKE_FD(theirs);
    return 0;
}

/* ---- the process ---- */

int command_create(const struct init_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(free) char *config = NULL;
    struct bundle bundle;
    struct guest_plan plan = { .bundle = &bundle };
    struct init_process l = {
        .options = o, .config = &bundle.config, .arena = arena, .child_main = guest_main, .user = &plan
    };
    char dir[PATH_MAX];

    if (!realpath(str_or(o->bundle, "."), dir))
        return err_errno(err, errno, "bundle %s", str_or(o->bundle, "."));
    config = xasprintf("%s/config.json", dir);
    if (file_read(AT_FDCWD, config, &text, err) < 0 ||
        bundle_decode(buf_str(&text), text.len, dir, arena, &bundle, err) < 0 || databases_enable(&bundle, err) < 0 ||
        default_devices_allow(&bundle, err) < 0 ||
        module_find(&bundle, o->cache, &plan.artifact, &plan.kind, err) < 0 ||
        console_open(&bundle, o->console_socket, &plan.tty_fd, err) < 0 ||
        confine_null_streams(&plan.null_mount_fd, err) < 0)
        return err->code;
    l.bundle = bundle.dir;
    l.cgroup_files = json_map_get(&bundle.config.annotations, WASM_BUNDLE_CGROUP_PROCS);
    return init_spawn(&l, err);
}
