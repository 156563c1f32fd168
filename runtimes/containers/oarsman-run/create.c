/* SPDX-License-Identifier: Apache-2.0 */
/* create.c - the OCI command "create". The process has the caller's streams and no supervisor, and waits for
 * "start". */
#include <errno.h>

#include "base/cleanup.h"
#include "base/limits.h"
#include "base/str.h"
#include "run.h"

/* *ret_fd is -1 if the container has no terminal. */
static int connect_console(const struct run_bundle *b, const char *path, int *ret_fd, struct err *err)
{
    *ret_fd = -1;
    if (b->config.process.terminal != !!path)
        return err_set(err, -EINVAL,
                       path ? "--console-socket: the container has no terminal"
                            : "process.terminal requires --console-socket");
    return path ? init_connect_console(path, ret_fd, err) : 0;
}

int run_create_command(const struct init_options *o, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(close) int console_fd = -1;
    struct run_bundle bundle;
    struct run_init_args plan = { .bundle = &bundle, .streams = { 0, 1, 2 } };
    struct init_process init;

    if (run_bundle_read(str_or(o->bundle, "."), arena, &bundle, err) < 0)
        return err->code;
    if (connect_console(&bundle, o->console_socket, &console_fd, err) < 0)
        return err->code;
    if (console_fd >= 0)
        plan.streams[0] = plan.streams[1] = plan.streams[2] = -1;
    init = run_init_process(&plan, o);
    if (init_spawn(&init, err) < 0)
        return err->code;
    if (console_fd < 0)
        return 0;
    if (init_send_terminal(console_fd, init.terminal_fd, err) == 0)
        return 0;
    init_destroy(&init);
    return err->code;
}
