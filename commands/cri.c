/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cri.c - "oarsman cri": the Container Runtime Interface on a socket of its own, also while no agent runs.
 *
 * The server writes no records. To stop a sandbox, it runs this command in a child process. The child sends a
 * request to the agent or, if none is running, briefly takes the agent's lock, so that only one process manages the
 * pods.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "agent_socket.h"
#include "base/err.h"
#include "base/file.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"
#include "cri_server/cri.h"
#include "instance/layout.h"
#include "instance/registry.h"
#include "io/store.h"
#include "node_images.h"
#include "pod_wiring/runner.h"
#include "runtime/end_sandbox.h"
#include "runtime/programs.h"
#include "runtime/stack.h"

struct cri_arguments {
    const char *socket; /* NULL selects RUN-DIR/cri.sock. */
};

/* ---- serving ---- */

/* Returns the socket from systemd's socket activation (sd_listen_fds(3)), or -1 if there is none. */
static int take_listening_socket(void)
{
    enum { FIRST_FD = 3 };
    const char *pid = getenv("LISTEN_PID"), *fds = getenv("LISTEN_FDS");
    int64_t number;

    if (!pid || !fds || str_to_i64(pid, 1, INT32_MAX, &number) < 0 || number != getpid() || !str_eq(fds, "1"))
        return -1;
    (void)unsetenv("LISTEN_PID");
    (void)unsetenv("LISTEN_FDS");
    (void)fcntl(FIRST_FD, F_SETFD, FD_CLOEXEC);
    (void)fcntl(FIRST_FD, F_SETFL, O_NONBLOCK);
    return FIRST_FD;
}

static void cri_on_signal(struct loop_signal *s, int signum)
{
    (void)signum;
    loop_stop(s->loop);
}

static void stop_serving(void *user)
{
    loop_stop(user);
}

static int cri_serve(struct config *config, const char *socket, struct err *err)
{
    if (runtime_find_programs(err) < 0)
        return err->code;
    AUTO(loop_free) struct loop *loop = NULL;
    AUTO(free) char *program = runtime_program("oarsman"), *run_dir = xasprintf("--run-dir=%s", config->run_dir);
    AUTO(free) char *default_socket = xasprintf("%s/cri.sock", config->run_dir);
    const char *const end_command[] = { program, "cri", run_dir, NULL };
    struct loop_signal term = { .loop = NULL }, interrupt = { .loop = NULL };
    struct cri *cri = NULL;
    int fd = take_listening_socket();

    if (loop_new(&loop, err) < 0)
        return err->code;
    const struct cri_opts opts = { .config = config,
                                   .fd = fd,
                                   .socket = str_or(socket, default_socket),
                                   .end_command = end_command,
                                   .on_idle = fd >= 0 ? stop_serving : NULL, /* systemd restarts us on demand. */
                                   .user = loop };
    if (fd < 0) {
        if (path_mkdirs(config->run_dir, 0755, err) < 0)
            return err->code;
    }
    int r = cri_new(loop, &opts, &cri, err);
    if (r == 0)
        r = loop_signal_start(&term, loop, SIGTERM, cri_on_signal);
    if (r == 0)
        r = loop_signal_start(&interrupt, loop, SIGINT, cri_on_signal);
    if (r == 0)
        loop_run(loop);
    loop_signal_stop(&term);
    loop_signal_stop(&interrupt);
    cri_free(cri);
    return r;
}

/* ---- stopping a sandbox ---- */

struct cri_end {
    const char *run_dir, *id;
    bool remove;
    struct loop *loop;
    struct err err;
};

static void cri_end_on_done(void *user, const struct err *err, const void *result)
{
    struct cri_end *e = user;

    (void)result;
    err_copy(&e->err, err);
    loop_stop(e->loop);
}

/* The agent recreates the sandbox if its pod is still desired, and then removes the old one. */
static int cri_end_by_agent(struct cri_end *e)
{
    AUTO(free) char *socket = xasprintf("%s/oarsman.sock", e->run_dir);
    AUTO(free) char *head = xasprintf("POST /sandboxes/stop/%s HTTP/1.0\r\nContent-Length: 0\r\n\r\n", e->id);
    AUTO(close) int fd = -1;
    int status = agent_socket_ask(socket, head, 0, &fd, &e->err);

    if (status < 0)
        return status;
    if (status != 200)
        return agent_socket_refused(fd, status, &e->err);
    return 0;
}

/* Discards warnings about missing host features. The agent reports them, and this command creates no pods. */
static void cri_on_warn(void *user, const char *text)
{
    (void)user;
    (void)text;
}

static int cri_end_in_instance(void *user, const struct instance_info *instance)
{
    const struct config_warn warn = { .fn = cri_on_warn };
    struct cri_end *e = user;
    struct runtime_stack *stack = NULL;

    if (!str_eq(instance->config.run_dir, e->run_dir))
        return 0;
    if (instance->alive)
        return cri_end_by_agent(e) < 0 ? e->err.code : 1;
    if (loop_new(&e->loop, &e->err) == 0) {
        if (runtime_stack_open(e->loop, &instance->config, &warn, &stack, &e->err) == 0) {
            runtime_end_sandbox(runtime_stack_runtime(stack), e->id, e->remove,
                                &(struct rt_call){ .done = cri_end_on_done, .user = e });
            loop_run(e->loop);
        }
    }
    /* After the last sandbox is removed, as in "kubeadm reset", clean up the host state. Nothing of the agent keeps
     * running, and the next agent may belong to another cluster. */
    if (stack && instance_has_sandboxes(&instance->config, NULL) == 0) {
        AUTO(free) char *records = instance_records_dir(&instance->config);
        (void)pod_store_forget_objects(records, e->err.code ? NULL : &e->err);
        stack = runtime_stack_remove(stack);
    }
    runtime_stack_close(stack);
    loop_free(e->loop);
    return e->err.code ? e->err.code : 1;
}

static int cri_end(const struct config *config, char **names, struct err *err)
{
    struct cri_end e = { .run_dir = config->run_dir, .id = names[1], .remove = str_eq(names[0], "remove") };
    int r = instances_each(INSTANCE_REGISTRY, cri_end_in_instance, &e, err);

    if (r == 0)
        return err_set(err, -ENOENT, "no agent has run in %s", config->run_dir);
    if (e.err.code)
        err_copy(err, &e.err);
    return r < 0 ? r : 0;
}

/* ---- the command ---- */

static int cri_dispatch(struct config *config, char **names, const struct cri_arguments *a, struct err *err)
{
    if (geteuid() != 0)
        return err_set(err, -EPERM, "must be run as root");
    if (!*names)
        return cri_serve(config, a->socket, err);
    const bool is_verb = str_eq(*names, "stop") || str_eq(*names, "remove");
    if (!is_verb || !names[1] || names[2])
        return err_set(err, -EINVAL, "expected no argument, stop SANDBOX or remove SANDBOX; got \"%s\"", *names);
    return cri_end(config, names, err);
}

static int run_cri(int argc, char **argv)
{
    AUTO(command_line_done) struct command_line line = { 0 };
    AUTO(config_done) struct config config = { 0 };
    struct cri_arguments a = { .socket = NULL };
    struct err err = ERR_INIT;

    config_init(&config);
    if (!command_parse(&command_cri, argc, argv, &a, &line))
        return line.code;
    if (node_images_parse(&config, NODE_IMAGES_SETTINGS, line.settings, NULL, &err) < 0)
        return command_fail("cri", "%s", err.msg);
    if (cri_dispatch(&config, line.names, &a, &err) < 0)
        return command_fail("cri", "%s", err.msg);
    return 0;
}

static const struct command_option cri_options[] = {
    { '\0', "socket", "PATH", "socket to listen on (default RUN-DIR/cri.sock)",
      offsetof(struct cri_arguments, socket) },
    { .word = NULL },
};
static const char *const cri_examples[] = { "oarsman cri", "crictl --runtime-endpoint unix:///run/oarsman/cri.sock ps",
                                            NULL };

const struct command command_cri = {
    .name = "cri",
    .arguments = "[--socket PATH] [stop|remove SANDBOX]",
    .summary = "serve the Container Runtime Interface to kubeadm, crictl and monitoring",
    .about =
        "systemd starts this server on demand. It lists pods, runs commands in containers and manages images, even\n"
        "while the agent is stopped. It cannot create pods.\n"
        "  stop SANDBOX    stop a pod's containers and its network; a running agent recreates them\n"
        "  remove SANDBOX  stop and remove them, but keep their logs",
    .examples = cri_examples,
    .options = cri_options,
    .takes_settings = true,
    .run = run_cri,
};
