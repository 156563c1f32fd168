/* SPDX-License-Identifier: Apache-2.0 */
/* status.c - "oarsman status" reports whether the agent is ready. The install script relies on its exit codes. */
#include <stdio.h>
#include <unistd.h>

#include "agent_socket.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "instance/registry.h"
#include "pods.h"

enum { STATUS_READY = 0, STATUS_STOPPED = 3, STATUS_NOT_READY = 4 };

struct status_query {
    const char *run_dir; /* NULL selects all agents. */
    size_t agents;
    int exit_code;
};

static int status_print_agent(void *user, const struct instance_info *agent)
{
    struct status_query *query = user;
    AUTO(free) char *run_dir = path_clean(agent->config.run_dir);
    AUTO(free) char *wanted = path_clean(str_or(query->run_dir, run_dir));
    AUTO(free) char *socket = xasprintf("%s/oarsman.sock", run_dir);
    AUTO(buf_done) struct buf report = BUF_INIT(LIMIT_CONFIG_BYTES);
    struct err err = ERR_INIT;

    if (!agent->alive || agent->config.guest || !str_eq(run_dir, wanted))
        return 0;
    query->agents++;
    (void)printf("agent:   running (pid %lld, %s)\n", (long long)agent->pid, run_dir);
    if (agent_socket_get(socket, "/status", &report, &err) < 0) {
        query->exit_code = command_fail("status", "cannot query the agent: %s", err.msg);
        return 0;
    }
    (void)fputs(buf_str(&report), stdout);
    if (!str_has_suffix(buf_str(&report), "\nready:   yes\n"))
        query->exit_code = STATUS_NOT_READY;
    return 0;
}

static int run_status(int argc, char **argv)
{
    AUTO(pod_arguments_done) struct pod_arguments arguments = { 0 };
    struct err err = ERR_INIT;

    if (!pod_arguments_parse(&arguments, &command_status, argc, argv))
        return arguments.line.code;
    if (*arguments.line.names)
        return command_fail("status", "unexpected argument \"%s\"", *arguments.line.names);
    if (geteuid() != 0)
        return command_fail("status", "must be run as root");
    struct status_query query = { .run_dir = arguments.run_dir, .exit_code = STATUS_READY };
    if (instances_each(INSTANCE_REGISTRY, status_print_agent, &query, &err) < 0)
        return command_fail("status", "%s", err.msg);
    if (query.agents > 0)
        return query.exit_code;
    (void)puts("agent:   not running");
    return STATUS_STOPPED;
}

static const struct command_option status_options[] = {
    POD_OPTION('r', "run-dir", "DIR", run_dir, "query only the agent with this run directory"),
    { .word = NULL },
};
static const char *const status_examples[] = { "oarsman status", "until oarsman status; do sleep 1; done", NULL };

const struct command command_status = {
    .name = "status",
    .arguments = "[--run-dir DIR]",
    .summary = "show whether the agent is running and ready",
    .about =
        "The agent is ready if its node is Ready and it has its list of pods from the API server. The exit code is 0 if\n"
        "it is ready, 3 if it is not running, 4 if it is running but not ready, and 1 if it cannot be queried.",
    .examples = status_examples,
    .options = status_options,
    .run = run_status,
};
