/* SPDX-License-Identifier: Apache-2.0 */
/*
 * connection.c - writes the report: one paragraph for each combination of a client's address, a server's address of the
 * same family, and a port.
 */
#include <errno.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "trace.h"

enum {
    PARAGRAPHS_MAX = 16,
    ENDPOINTS_TRACED_MAX = 1024, /* of the whole report */
    ENDPOINTS_DETAILED_EACH = 3, /* Further ones with the same outcome get only their first line. */
    STEP_INDENT = 2,
    ENDPOINT_STEP_INDENT = 4,
};

const char *const connection_outcome_names[OUTCOME_NR] = {
    [OUTCOME_ALLOWED] = "allowed",         [OUTCOME_UNKNOWN] = "unknown", [OUTCOME_DEGRADED] = "degraded",
    [OUTCOME_UNREACHABLE] = "unreachable", [OUTCOME_REFUSED] = "refused", [OUTCOME_DROPPED] = "dropped",
};

struct tally {
    size_t of[OUTCOME_NR];
};

static struct tally tally_of(enum outcome outcome)
{
    struct tally tally = { .of = { 0 } };

    tally.of[outcome] = 1;
    return tally;
}

/* ---- One connection ---- */

static void put_flow_heading(const char *client, const char *server, const struct rt_policy_flow *flow, struct buf *out)
{
    buf_printf(out, "%s → %s, ", client, server);
    if (flow->server.port)
        buf_printf(out, "%s port %d\n", connection_protocol_names[flow->protocol], flow->server.port);
    else
        buf_puts(out, "ping (no port was given)\n");
}

static struct tally trace_endpoints(struct tracer *t, const struct host *client, const struct rt_policy_flow *flow,
                                    const struct translation *translation, struct buf *out)
{
    struct tally tally = { .of = { 0 } };
    size_t traced = 0;

    for (; traced < translation->endpoints_len && t->traced_endpoints < ENDPOINTS_TRACED_MAX; traced++) {
        const struct ip_endpoint *endpoint = &translation->endpoints[traced];
        const struct host server = host_identify(t, &endpoint->address);
        const struct leg leg = { .client = client,
                                 .server = &server,
                                 .flow = { flow->client, *endpoint, flow->protocol },
                                 .is_translated = true,
                                 .masquerades = translation->masquerades,
                                 .indent = ENDPOINT_STEP_INDENT };
        AUTO(buf_done) struct buf steps = BUF_TEXT;
        const enum outcome outcome = leg_trace(t, &leg, &steps);

        report_line(out, STEP_INDENT, "endpoint", "%s, port %d: %s", server.label, endpoint->port,
                    connection_outcome_names[outcome]);
        if (tally.of[outcome] < ENDPOINTS_DETAILED_EACH)
            buf_puts(out, buf_str(&steps));
        tally.of[outcome]++;
        t->traced_endpoints++;
    }
    const size_t omitted = translation->endpoints_len - traced;

    if (omitted)
        report_line(out, STEP_INDENT, "endpoint", "%zu more were not examined: unknown", omitted);
    tally.of[OUTCOME_UNKNOWN] += omitted;
    return tally;
}

static struct tally trace_flow(struct tracer *t, const struct host *client, const struct rt_policy_flow *flow,
                               struct buf *out)
{
    const struct translation translation = translation_find(t, client, flow);

    if (!translation.label) {
        const struct host server = host_identify(t, &flow->server.address);
        const struct leg leg = { .client = client, .server = &server, .flow = *flow, .indent = STEP_INDENT };

        put_flow_heading(client->label, server.label, flow, out);
        return tally_of(leg_trace(t, &leg, out));
    }
    AUTO(free) char *label = xasprintf("%s (%s)", translation.label, IP_ADDRESS_TEXT(&flow->server.address));

    put_flow_heading(client->label, label, flow, out);
    report_line(out, STEP_INDENT, "service", "%s", translation.description);
    if (!translation.endpoints_len)
        return tally_of(translation.outcome);
    return trace_endpoints(t, client, flow, &translation, out);
}

/* Without a route to another node's pods, any address serves for the report, which then explains the missing route. */
static struct ip_address node_client_address(const struct tracer *t, const struct ip_address *server)
{
    const struct ip_address routed = node_source_address(server);

    if (routed.len || !t->routes || !routes_view_find(t->routes, server).is_in_pod_cidr)
        return routed;
    for (size_t i = 0; i < ARRAY_LEN(t->proxy.node_ips); i++)
        if (t->proxy.node_ips[i].len == server->len)
            return t->proxy.node_ips[i];
    return routed;
}

static struct tally trace_from_client(struct tracer *t, struct rt_policy_flow flow, struct buf *out)
{
    const struct ip_address chosen_by_routes = { .len = flow.client.len };

    if (ip_address_compare(&flow.client, &chosen_by_routes) == 0)
        flow.client = node_client_address(t, &flow.server.address);
    if (!flow.client.len) {
        put_flow_heading("this node", IP_ADDRESS_TEXT(&flow.server.address), &flow, out);
        report_line(out, STEP_INDENT, "path", "unreachable: this node has no route to that address");
        return tally_of(OUTCOME_UNREACHABLE);
    }
    const struct host client = host_identify(t, &flow.client);

    if (client.kind != HOST_UNASSIGNED)
        return trace_flow(t, &client, &flow, out);
    put_flow_heading(client.label, IP_ADDRESS_TEXT(&flow.server.address), &flow, out);
    report_line(out, STEP_INDENT, "client", "The address is in a pod CIDR, but this node knows no pod that has it.");
    return tally_of(OUTCOME_UNKNOWN);
}

static enum connection_result put_verdict_line(const struct tally *tally, struct buf *out)
{
    const size_t allowed = tally->of[OUTCOME_ALLOWED];
    const size_t unknown = tally->of[OUTCOME_UNKNOWN];
    enum outcome worst = OUTCOME_UNREACHABLE;
    size_t blocked = 0;

    for (enum outcome outcome = OUTCOME_DEGRADED; outcome < OUTCOME_NR; outcome++)
        blocked += tally->of[outcome];
    while (worst > OUTCOME_ALLOWED && !tally->of[worst])
        worst--;
    if (blocked && (allowed || unknown))
        report_line(out, STEP_INDENT, "verdict", "partly blocked: connections to %zu of %zu endpoints fail", blocked,
                    allowed + unknown + blocked);
    else
        report_line(out, STEP_INDENT, "verdict", "%s", connection_outcome_names[worst]);
    if (blocked)
        return CONNECTION_BLOCKED;
    return unknown ? CONNECTION_UNKNOWN : CONNECTION_ALLOWED;
}

/* ---- All combinations ---- */

struct connection_report {
    struct buf *out;
    size_t combinations;
    enum connection_result result;
};

static void report_add_flow(struct tracer *t, struct connection_report *report, const struct rt_policy_flow *flow)
{
    if (flow->client.len != flow->server.address.len)
        return;
    report->combinations++;
    if (report->combinations > PARAGRAPHS_MAX)
        return;
    if (report->combinations > 1)
        buf_putc(report->out, '\n');
    const struct tally tally = trace_from_client(t, *flow, report->out);
    const enum connection_result result = put_verdict_line(&tally, report->out);

    if (result > report->result)
        report->result = result;
}

static void report_add_port(struct tracer *t, struct connection_report *report, const struct party *client,
                            const struct party *server, struct party_port port)
{
    for (size_t c = 0; c < client->addresses_len; c++) {
        for (size_t s = 0; s < server->addresses_len; s++) {
            const struct rt_policy_flow flow = { .client = client->addresses[c],
                                                 .server = { server->addresses[s], port.number },
                                                 .protocol = port.protocol };

            report_add_flow(t, report, &flow);
        }
    }
}

static int trace_parties(struct tracer *t, const struct party *client, const struct party *server, struct buf *out,
                         struct err *err)
{
    struct connection_report report = { .out = out, .result = CONNECTION_ALLOWED };

    for (size_t i = 0; i < server->ports_len && report.combinations <= PARAGRAPHS_MAX; i++)
        report_add_port(t, &report, client, server, server->ports[i]);
    if (!report.combinations)
        return err_set(err, -EAFNOSUPPORT, "the client has only IPv%d addresses, and the server has none of those",
                       client->addresses[0].len == 4 ? 4 : 6);
    if (report.combinations > PARAGRAPHS_MAX) {
        buf_puts(out, "\nnote: Further connections were not examined. Name a single pod, address or port.\n");
        if (report.result == CONNECTION_ALLOWED)
            report.result = CONNECTION_UNKNOWN;
    }
    if (t->is_pending)
        buf_puts(out, "\nnote: The agent is installing changes, so the kernel may not do this yet.\n");
    if (report.result == CONNECTION_ALLOWED)
        buf_puts(out, "\nnote: If it fails anyway, check that the server listens, and run: oarsman diagnose node\n");
    return (int)report.result;
}

static int trace_operands(struct tracer *t, struct buf *out, struct err *err)
{
    struct operand from;
    struct operand to;
    struct party client;
    struct party server;

    if (operand_parse(t->opts->from, &from, err) < 0)
        return err_wrap(err, "%.300s", t->opts->from);
    if (operand_parse(t->opts->to, &to, err) < 0)
        return err_wrap(err, "%.300s", t->opts->to);
    if (local_addresses_list(AF_UNSPEC, &t->node_addresses, err) < 0)
        return err->code;
    if (party_resolve_client(t, &from, &client, err) < 0)
        return err_wrap(err, "%s", t->opts->from);
    if (party_resolve_server(t, &to, &server, err) < 0)
        return err_wrap(err, "%s", t->opts->to);
    return trace_parties(t, &client, &server, out, err);
}

int connection_diagnose(const struct connection_opts *opts, struct buf *out, bool *ret_awaits_list, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(policy_inquiry_free) struct policy_inquiry *policies = policy_agent_inquire(opts->policy);
    struct tracer t = { .opts = opts,
                        .arena = arena,
                        .policies = policies,
                        .proxy = proxy_view(opts->proxy),
                        .routes = opts->routes ? routes_view(opts->routes, arena) : NULL };
    const int r = trace_operands(&t, out, err);

    *ret_awaits_list = policy_inquiry_awaits_list(policies);
    local_addresses_done(&t.node_addresses);
    return r;
}
