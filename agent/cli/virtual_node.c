/* SPDX-License-Identifier: Apache-2.0 */
/* virtual_node.c - the command line of "oarsman virtual-node". */
#include "virtual_node/virtual_node.h"

#include "base/err.h"
#include "base/str.h"
#include "command.h"

struct virtual_node_options {
    const char *host_pid;
};

static int run_virtual_node(int argc, char **argv)
{
    const char *name = command_virtual_node.name;
    struct virtual_node_options options = { .host_pid = "1" };
    AUTO(command_line_done) struct command_line line = { 0 };
    struct err err = ERR_INIT;
    int64_t host_pid;

    if (!command_parse(&command_virtual_node, argc, argv, &options, &line))
        return line.code;
    if (*line.names)
        return command_fail(name, "unexpected argument \"%s\": flags begin with --", *line.names);
    if (str_to_i64(options.host_pid, 1, INT32_MAX, &host_pid) < 0)
        return command_fail(name, "--host-pid: expected a process ID, got \"%s\"", options.host_pid);
    return virtual_node_run((pid_t)host_pid, line.settings, &err) < 0 ? command_fail(name, "%s", err.msg) : 0;
}

static const struct command_option virtual_node_options[] = {
    { 0, "host-pid", "PID", "a process in the host's mount and network namespaces (default 1)",
      offsetof(struct virtual_node_options, host_pid) },
    { 0 },
};

static const char *const virtual_node_examples[] = { "oarsman virtual-node --hostname-override oarsman-0", NULL };

const struct command command_virtual_node = {
    .name = "virtual-node",
    .arguments = "--hostname-override NODE …",
    .summary = "run a node inside a pod",
    .about =
        "This is the command of the privileged container in manifests/virtual-node.yaml, and it runs nowhere else.\n"
        "The container's limits are the node's capacity. The node's pods end with the container.",
    .examples = virtual_node_examples,
    .options = virtual_node_options,
    .takes_settings = true,
    .run = run_virtual_node,
};
