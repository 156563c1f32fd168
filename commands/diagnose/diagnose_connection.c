/* SPDX-License-Identifier: Apache-2.0 */
/* diagnose_connection.c - "oarsman diagnose connection". The agent writes the report; see network/connection. */
#include <ctype.h>
#include <poll.h>
#include <stdio.h>

#include "agent_socket.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "config/config.h"
#include "pods.h"

enum { LIST_WAIT_MS = 10000, LIST_POLL_MS = 50, EXIT_VERDICT_UNKNOWN = 3 };

static void put_query_parameter(const char *name, const char *value, struct buf *resource)
{
    buf_printf(resource, "&%s=", name);
    for (const char *c = value; *c; c++) {
        if (isalnum((unsigned char)*c))
            buf_putc(resource, *c);
        else
            buf_printf(resource, "%%%02X", (unsigned char)*c);
    }
}

/* The response's first line is the result. With may_retry, that is "retry" while the agent lists objects for it. */
static int request_connection_report(const char *socket, const struct pod_arguments *a, bool may_retry,
                                     struct buf *response, struct err *err)
{
    AUTO(buf_done) struct buf resource = BUF_TEXT;

    buf_printf(&resource, "/connection?retry=%s", may_retry ? "true" : "false");
    put_query_parameter("namespace", str_or(a->namespace_, "default"), &resource);
    put_query_parameter("from", a->line.names[1], &resource);
    put_query_parameter("to", a->line.names[2], &resource);
    buf_clear(response);
    return agent_socket_get(socket, buf_str(&resource), response, err);
}

int diagnose_connection(const struct pod_arguments *a)
{
    AUTO(config_done) struct config config = { 0 };
    AUTO(buf_done) struct buf response = BUF_INIT(LIMIT_SERVER_PODS_BYTES);
    const int64_t deadline_ms = clock_boot_ms() + LIST_WAIT_MS;
    struct err err = ERR_INIT;

    config_init(&config);
    if (strv_len(a->line.names) != 3 || a->firewall)
        return command_fail("diagnose", "expected connection FROM TO[:PORT[/PROTOCOL]]");
    AUTO(free) char *socket = xasprintf("%s/oarsman.sock", str_or(a->run_dir, config.run_dir));

    for (;;) {
        if (request_connection_report(socket, a, clock_boot_ms() < deadline_ms, &response, &err) < 0)
            return command_fail("diagnose", "%s", err.msg);
        if (!str_has_prefix(buf_str(&response), "retry\n"))
            break;
        (void)poll(NULL, 0, LIST_POLL_MS);
    }
    const char *result = buf_str(&response);
    const char *line_end = strchr(result, '\n');

    if (!line_end)
        return command_fail("diagnose", "%s: invalid response from the agent", socket);
    (void)fputs(line_end + 1, stdout);
    if (str_has_prefix(result, "unknown\n"))
        return EXIT_VERDICT_UNKNOWN;
    return str_has_prefix(result, "allowed\n") ? 0 : 1;
}
