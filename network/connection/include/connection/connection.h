/* SPDX-License-Identifier: Apache-2.0 */
/* connection.h - explains what Services, NetworkPolicies and routes do with a connection. */
#pragma once

#include <stdbool.h>

struct buf;
struct err;
struct pods;
struct policy_agent;
struct proxy;
struct routes;
struct rt_network;

struct connection_opts { /* All are borrowed, and only routes can be NULL. */
    const struct rt_network *network;
    const struct pods *pods;
    const struct proxy *proxy;
    const struct routes *routes; /* NULL on a virtual node, whose host routes its packets */
    struct policy_agent *policy;
    const char *node_name;
    const char *namespace_; /* for names without one */
    const char *from, *to;  /* as on the command line */
};

enum connection_result {
    CONNECTION_ALLOWED, /* Each of the connections that the operands stand for passes. */
    CONNECTION_UNKNOWN,
    CONNECTION_BLOCKED, /* At least one does not. */
};

/* Appends the report, and returns an enum connection_result or -errno. *ret_awaits_list is set in both cases. If it is
 * true, the agent is reading objects with which a later call knows more. */
int connection_diagnose(const struct connection_opts *opts, struct buf *out, bool *ret_awaits_list, struct err *err);
