/* SPDX-License-Identifier: Apache-2.0 */
#include "drops.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "explain.h"

enum { DROP_LINES_PER_SECOND = 10, DROP_LINES_BURST = 20 };

struct packet_end {
    const struct ip_endpoint *at;
    const struct policy_pod *pod; /* NULL if the plan has none with that address */
};

struct packet_ends {
    struct packet_end source, destination;
};

/* The status of another node's pod can be out of date, so a local pod comes first. */
static void packet_end_try_pod(struct packet_end *end, const struct policy_pod *pod)
{
    if (end->pod && end->pod->is_local)
        return;
    for (size_t i = 0; i < pod->addresses_len; i++)
        if (!pod->claims[i].is_displaced && ip_address_compare(&pod->addresses[i], &end->at->address) == 0)
            end->pod = pod;
}

static void packet_ends_try_pod(void *user, struct policy_pod *pod)
{
    struct packet_ends *ends = user;

    packet_end_try_pod(&ends->source, pod);
    packet_end_try_pod(&ends->destination, pod);
}

static void put_packet_protocol(uint8_t protocol, struct buf *out)
{
    static const char *const names[UINT8_MAX + 1] = {
        [IPPROTO_TCP] = "TCP",   [IPPROTO_UDP] = "UDP",       [IPPROTO_SCTP] = "SCTP",
        [IPPROTO_ICMP] = "ICMP", [IPPROTO_ICMPV6] = "ICMPv6",
    };

    if (names[protocol])
        buf_printf(out, " protocol=%s", names[protocol]);
    else
        buf_printf(out, " protocol=%d", protocol);
}

static void put_packet_end(const char *key, const struct packet_end *end, struct buf *out)
{
    buf_printf(out, " %s=%s", key, IP_ADDRESS_TEXT(&end->at->address));
    if (end->at->port)
        buf_printf(out, " %s_port=%d", key, end->at->port);
    if (!end->pod)
        return;
    AUTO(free) char *name = xasprintf("%s/%s", end->pod->namespace_, end->pod->name);

    buf_printf(out, " %s_pod=" LOG_Q, key, LOG_QUOTE(name));
}

static void put_isolating_policies(const struct policy_plan *plan, const struct policy_pod *pod,
                                   enum rt_policy_direction direction, struct buf *out)
{
    AUTO(buf_done) struct buf names = BUF_TEXT;
    struct policy_decision decision = { .verdict = POLICY_DENIED };

    policy_plan_name_policies(plan, pod, direction, &decision);
    for (size_t i = 0; i < decision.reasons_len; i++)
        buf_printf(&names, "%s%s", i ? "," : "", decision.reasons[i].policy);
    if (decision.omitted_reasons)
        buf_printf(&names, " and %zu more", decision.omitted_reasons);
    buf_printf(out, " policies=" LOG_Q, LOG_QUOTE(buf_str(&names)));
}

static void drops_on_packet(void *user, const struct rt_dropped_packet *packet)
{
    struct policy_drops *d = user;
    struct packet_ends ends = { .source.at = &packet->source, .destination.at = &packet->destination };
    AUTO(buf_done) struct buf fields = BUF_TEXT;

    if (!rate_limit_try(&d->rate, clock_boot_ms()))
        return;
    policy_plan_each_pod(d->plan, packet_ends_try_pod, &ends);
    const struct packet_end *client = packet->is_reply ? &ends.destination : &ends.source;
    const struct packet_end *server = packet->is_reply ? &ends.source : &ends.destination;
    const struct policy_pod *isolated = packet->direction == RT_INGRESS ? server->pod : client->pod;

    buf_printf(&fields, "direction=%s", packet->direction == RT_INGRESS ? "ingress" : "egress");
    put_packet_protocol(packet->protocol, &fields);
    put_packet_end("client", client, &fields);
    put_packet_end("server", server, &fields);
    if (isolated && isolated->classes)
        put_isolating_policies(d->plan, isolated, packet->direction, &fields);
    log_info("policy", packet->is_reply ? "dropped a reply" : "dropped a packet", "%s", buf_str(&fields));
}

void policy_drops_start(struct policy_drops *d, struct loop *loop, const struct policy_plan *plan,
                        struct rt_policy_table *table)
{
    struct err err = ERR_INIT;

    d->plan = plan;
    rate_limit_init(&d->rate, DROP_LINES_PER_SECOND, DROP_LINES_BURST, clock_boot_ms());
    if (rt_drop_log_new(loop, drops_on_packet, d, &d->log, &err) < 0) {
        log_warn("policy", "cannot log dropped packets, so network.logPolicyDrops has no effect", "error=" LOG_Q,
                 LOG_QUOTE(err.msg));
        return;
    }
    rt_policy_table_set_log_group(table, rt_drop_log_group(d->log));
}

void policy_drops_stop(struct policy_drops *d)
{
    d->log = rt_drop_log_free(d->log);
}
