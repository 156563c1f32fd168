/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wasm_serve_tool ARTIFACT PORT REQUESTS CONNECTIONS GRACE_MS HEADER_MS: the engine's HTTP server with limits
 * that a test can reach. It has three threads, also on a small machine. Nothing around it is confined.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/str.h"
#include "engine/component.h"
#include "host.h"

static uint32_t number(const char *text)
{
    int64_t n;

    if (str_to_i64(text, 0, INT32_MAX, &n) < 0) {
        fprintf(stderr, "\"%s\" is no number\n", text);
        exit(2);
    }
    return (uint32_t)n;
}

static int fail(const char *why)
{
    fprintf(stderr, "%s\n", why);
    return 1;
}

int main(int argc, char **argv)
{
    static struct component_end end;
    static const struct component_config config = { .may_resolve = true };
    struct component_serve_limits limits;
    struct component *c;
    struct err err = ERR_INIT;
    struct component_socket socket = { .listen_fd = -1 };
    const char *const paths[] = { argv[1] };

    if (argc != 7)
        return fail("usage: wasm_serve_tool ARTIFACT PORT REQUESTS CONNECTIONS GRACE_MS HEADER_MS");
    limits = (struct component_serve_limits){
        .requests = number(argv[3]),
        .connections = number(argv[4]),
        .grace_ms = number(argv[5]),
        .header_ms = number(argv[6]),
        .threads = 3,
    };
    if (component_load(paths, 1, &limits, 0, &c, &end) < 0)
        return fail(end.message);
    if (listen_on(NULL, (uint16_t)number(argv[2]), &socket.listen_fd, &err) < 0)
        return fail(err.msg);
    return component_serve(c, &socket, NULL, &config, NULL, &limits, &end) < 0 ? fail(end.message) : 0;
}
