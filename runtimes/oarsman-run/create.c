/* SPDX-License-Identifier: Apache-2.0 */
/* create.c - a container without a supervisor of ours: its process waits for "start", and has the caller's streams. */
#include <errno.h>

#include "base/cleanup.h"
#include "base/limits.h"
#include "base/str.h"
#include "run.h"

/* -1: none is wanted. */
static int connect_console(const struct run_bundle *b, const char *path, int *ret_fd, struct err *err)
{
    *ret_fd = -1;
    if (b->config.process.terminal != !!path)
        return err_set(err, -EINVAL,
                       path ? "--console-socket: the container has no terminal"
                            : "the container wants a terminal: --console-socket is needed");
    return path ? launch_connect_console(path, ret_fd, err) : 0;
}

int run_create_command(const struct launch_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(close) int console_fd = -1;
    struct run_bundle bundle;
    struct run_plan plan = { .bundle = &bundle, .streams = { 0, 1, 2 } };
    struct launch l;

    if (run_bundle_read(str_or(o->bundle, "."), arena, &bundle, err) < 0 ||
        connect_console(&bundle, o->console_socket, &console_fd, err) < 0)
        return err->code;
    if (console_fd >= 0)
        plan.streams[0] = plan.streams[1] = plan.streams[2] = -1;
    l = run_launch(&plan, o);
    if (launch_make(&l, err) < 0)
        return err->code;
    if (console_fd < 0 || launch_send_terminal(console_fd, l.terminal_fd, err) == 0)
        return 0;
    launch_unmake(&l);
    return err->code;
}
