/* SPDX-License-Identifier: Apache-2.0 */
/* connection.c - serves "oarsman diagnose connection" on the local socket. */
#include "connection/connection.h"

#include "base/buf.h"
#include "base/err.h"
#include "base/httpd.h"
#include "base/str.h"
#include "daemon_private.h"

/* The first line of the response is the result, and the report follows. */
void daemon_serve_connection(struct server *s, struct httpd_request *r)
{
    static const char *const results[] = {
        [CONNECTION_ALLOWED] = "allowed", [CONNECTION_UNKNOWN] = "unknown", [CONNECTION_BLOCKED] = "blocked"
    };
    const struct daemon *d = server_deps(s)->user;
    const struct connection_opts opts = { .network = runtime_stack_network(d->machine.runtime),
                                          .pods = d->pod.runner->pods,
                                          .proxy = d->network.proxy,
                                          .routes = d->network.routes,
                                          .policy = d->network.policy,
                                          .node_name = d->machine.facts.name,
                                          .namespace_ = str_or(httpd_request_query(r, "namespace"), "default"),
                                          .from = str_or(httpd_request_query(r, "from"), ""),
                                          .to = str_or(httpd_request_query(r, "to"), "") };
    AUTO(buf_done) struct buf report = BUF_TEXT;
    struct err err = ERR_INIT;
    bool awaits_list = false;

    if (!str_eq(d->config->network_services, "builtin") && !d->config->virtual_node) {
        httpd_answer_text(r, 400, "this needs network.services: builtin; here the cluster's add-ons run the network\n");
        return;
    }
    if (!opts.proxy || !opts.policy || (!opts.routes && !d->config->virtual_node)) {
        httpd_answer_text(r, 503, "the agent has not started its network yet; see oarsman diagnose node\n");
        return;
    }
    const int result = connection_diagnose(&opts, &report, &awaits_list, &err);

    if (awaits_list && str_eq(httpd_request_query(r, "retry"), "true"))
        httpd_answer_text(r, 200, "retry\n");
    else if (result < 0)
        httpd_answer_text(r, 400, "%s\n", err.msg);
    else
        httpd_answer_text(r, 200, "%s\n%s", results[result], buf_str(&report));
}
