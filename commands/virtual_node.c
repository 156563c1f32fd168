/* SPDX-License-Identifier: Apache-2.0 */
/* virtual_node.c - the command line of "oarsman virtual-node". */
#include "virtual_node/virtual_node.h"

#include <errno.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"

struct virtual_node_options {
    const char *host_pid, *placeholders;
};

static int parse_placeholder_use(const char *text, enum placeholder_use *ret)
{
    static const char *const names[] = {
        [PLACEHOLDERS_NEVER] = "never", [PLACEHOLDERS_AUTO] = "auto", [PLACEHOLDERS_ALWAYS] = "always"
    };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (str_eq(text, names[i])) {
            *ret = (enum placeholder_use)i;
            return 0;
        }
    }
    return -EINVAL;
}

static int run_virtual_node(int argc, char **argv)
{
    const char *name = command_virtual_node.name;
    struct virtual_node_options options = { .host_pid = "1", .placeholders = "never" };
    AUTO(command_line_done) struct command_line line = { 0 };
    struct err err = ERR_INIT;
    enum placeholder_use placeholders;
    int64_t host_pid;

    if (!command_parse(&command_virtual_node, argc, argv, &options, &line))
        return line.code;
    if (*line.names)
        return command_fail(name, "unexpected argument \"%s\": flags begin with --", *line.names);
    if (str_to_i64(options.host_pid, 1, INT32_MAX, &host_pid) < 0)
        return command_fail(name, "--host-pid: expected a process ID, got \"%s\"", options.host_pid);
    if (parse_placeholder_use(options.placeholders, &placeholders) < 0)
        return command_fail(name, "--placeholders: expected never, auto or always, got \"%s\"", options.placeholders);
    if (virtual_node_run((pid_t)host_pid, placeholders, line.settings, &err) < 0)
        return command_fail(name, "%s", err.msg);
    return 0;
}

static const struct command_option virtual_node_options[] = {
    { 0, "host-pid", "PID", "a process in the host's mount and network namespaces (default 1)",
      offsetof(struct virtual_node_options, host_pid) },
    { 0, "placeholders", "WHEN", "use placeholder pods: never (default), always, or auto if the host's CNI needs them",
      offsetof(struct virtual_node_options, placeholders) },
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
