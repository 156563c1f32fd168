/* SPDX-License-Identifier: Apache-2.0 */
/* placeholder.c - the command line of "oarsman placeholder". */
#include "network/placeholder.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/str.h"
#include "command.h"

static int run_placeholder(int argc, char **argv)
{
    const char *name = command_placeholder.name;
    AUTO(command_line_done) struct command_line line = { 0 };
    struct err err = ERR_INIT;
    char pod_name[HOST_NAME_MAX + 1];

    if (!command_parse(&command_placeholder, argc, argv, NULL, &line))
        return line.code;
    if (strv_len(line.names) != 1)
        return command_fail(name, "expected one argument, the directory for the socket");
    if (gethostname(pod_name, sizeof(pod_name)) < 0)
        return command_fail(name, "read the host name: %s", strerror(errno));
    if (rt_placeholder_run(line.names[0], pod_name, &err) < 0)
        return command_fail(name, "%s", err.msg);
    return 0;
}

static const char *const placeholder_examples[] = { "oarsman placeholder /run/placeholders", NULL };

const struct command command_placeholder = {
    .name = "placeholder",
    .arguments = "DIRECTORY",
    .summary = "lend a pod's address to a virtual node",
    .about = "This is the command of the Helm chart's placeholder pods. It offers the pod's network to the virtual\n"
             "node on the same host, through a socket in DIRECTORY.",
    .examples = placeholder_examples,
    .run = run_placeholder,
};
