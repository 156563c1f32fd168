/* SPDX-License-Identifier: Apache-2.0 */
/*
 * packet.c - tells a user's request from a scrape, a health check and a reply, by the first bytes of a packet. Pure.
 *
 * Anybody can send these bytes. A wrong result loses no request: any packet thaws a frozen pod.
 */
#include <netinet/in.h>
#include <strings.h>
#include <sys/param.h>

#include "base/cidr.h"
#include "base/mem.h"
#include "rt/runtime.h"
#include "waker_private.h"

enum { IPV4_HEADER_BYTES = 20, IPV6_HEADER_BYTES = 40, TCP_HEADER_BYTES = 20, PORTS_BYTES = 4, DNS_PORT = 53 };

struct packet {
    struct ip_address source;
    uint8_t protocol, ttl;
    const uint8_t *body; /* what follows the IP header, without padding */
    size_t body_len;
};

static uint16_t packet_read_u16(const uint8_t *data)
{
    return (uint16_t)(data[0] << 8 | data[1]);
}

/* A packet above 64 KiB has the length 0. A later fragment has no ports, so its body is left out. */
static struct packet packet_parse(const uint8_t *data, size_t len)
{
    struct packet p = { .body = data };
    size_t header_len, total_len;

    if (len >= IPV4_HEADER_BYTES && data[0] >> 4 == 4) {
        p = (struct packet){ ip_address_from_bytes(data + 12, 4), data[9], data[8], data, 0 };
        header_len = (size_t)(data[0] & 0xf) * 4;
        total_len = packet_read_u16(data + 2);
        if (packet_read_u16(data + 6) & 0x1fff)
            return p;
    } else if (len >= IPV6_HEADER_BYTES && data[0] >> 4 == 6) {
        p = (struct packet){ ip_address_from_bytes(data + 8, 16), data[6], data[7], data, 0 };
        header_len = IPV6_HEADER_BYTES;
        total_len = packet_read_u16(data + 4) ? header_len + packet_read_u16(data + 4) : 0;
    } else {
        return p;
    }
    if (total_len > 0)
        len = MIN(len, total_len);
    if (header_len <= len) {
        p.body = data + header_len;
        p.body_len = len - header_len;
    }
    return p;
}

static bool monitoring_has_source(const struct rt_monitoring *m, const struct ip_address *address)
{
    for (size_t i = 0; i < RT_MONITORING_ITEMS && m->sources[i].network.len; i++) {
        struct cidr range = cidr_of_address(&m->sources[i].network);

        range.prefix_len = m->sources[i].prefix_len;
        if (cidr_contains(&range, address->bytes, address->len))
            return true;
    }
    return false;
}

static bool monitoring_has_port(const struct rt_monitoring *m, uint16_t port)
{
    for (size_t i = 0; i < RT_MONITORING_ITEMS && m->ports[i]; i++)
        if (m->ports[i] == port)
            return true;
    return false;
}

static bool payload_has_prefix(const uint8_t *payload, size_t len, const char *prefix)
{
    return len >= strlen(prefix) && memcmp(payload, prefix, strlen(prefix)) == 0;
}

static bool user_agent_is_monitor(const uint8_t *value, size_t len)
{
    static const char *const monitors[] = {
        /* Scrapers */
        "Prometheus/", "vm_promscrape", "vmagent", "Alloy/", "GrafanaAgent/", "Datadog Agent/",
        /* The checks of load balancers and of uptime monitors */
        "ELB-HealthChecker/", "GoogleHC/", "Envoy/HC", "Consul Health Check", "kube-probe/", "Blackbox Exporter/",
        "Blackbox-Exporter/", "Uptime-Kuma/", "Gatus/"
    };

    for (size_t i = 0; i < ARRAY_LEN(monitors); i++)
        if (payload_has_prefix(value, len, monitors[i]))
            return true;
    return false;
}

static bool request_is_from_monitor(const uint8_t *payload, size_t len)
{
    static const char header[] = "\nUser-Agent: ";
    const size_t header_len = strlen(header);

    for (size_t at = 0; at + header_len <= len; at++)
        if (payload[at] == '\n' && strncasecmp((const char *)payload + at, header, header_len) == 0)
            return user_agent_is_monitor(payload + at + header_len, len - at - header_len);
    return false;
}

static bool monitoring_has_request(const struct rt_monitoring *m, const uint8_t *payload, size_t len)
{
    size_t start;

    if (payload_has_prefix(payload, len, "OPTIONS / HTTP/1.0")) /* HAProxy's default check */
        return true;
    if (payload_has_prefix(payload, len, "GET "))
        start = strlen("GET ");
    else if (payload_has_prefix(payload, len, "HEAD "))
        start = strlen("HEAD ");
    else
        return false;
    for (size_t i = 0; i < RT_MONITORING_ITEMS && m->paths[i][0]; i++) {
        const size_t end = start + strnlen(m->paths[i], RT_MONITORING_PATH_BYTES);

        if (end >= len || memcmp(payload + start, m->paths[i], end - start) != 0)
            continue;
        if (payload[end] == ' ' || payload[end] == '?')
            return true;
    }
    return request_is_from_monitor(payload, len);
}

/* A balancer's check opens and closes a connection, but sends no data. */
static enum packet_kind packet_classify_tcp(const struct packet *p, const struct rt_monitoring *monitoring)
{
    if (p->ttl <= RT_PROBE_TTL && p->ttl >= RT_PROBE_TTL - PROBE_HOPS_MAX)
        return PACKET_BACKGROUND;
    if (p->body_len < TCP_HEADER_BYTES)
        return PACKET_REQUEST;
    const size_t header_len = (size_t)(p->body[12] >> 4) * 4;
    if (header_len >= p->body_len)
        return PACKET_BACKGROUND;
    if (monitoring_has_request(monitoring, p->body + header_len, p->body_len - header_len))
        return PACKET_BACKGROUND;
    return PACKET_REQUEST_IF_LISTENING;
}

enum packet_kind packet_classify(const uint8_t *data, size_t len, const struct rt_monitoring *monitoring,
                                 struct ip_endpoint *ret_flow)
{
    const struct packet p = packet_parse(data, len);
    const bool has_ports = p.protocol == IPPROTO_TCP || p.protocol == IPPROTO_UDP || p.protocol == IPPROTO_SCTP;

    *ret_flow = (struct ip_endpoint){ .address = p.source };
    if (monitoring_has_source(monitoring, &p.source))
        return PACKET_BACKGROUND;
    if (!has_ports || p.body_len < PORTS_BYTES)
        return PACKET_REQUEST;
    ret_flow->port = packet_read_u16(p.body + 2);
    if (monitoring_has_port(monitoring, ret_flow->port))
        return PACKET_BACKGROUND;
    if (p.protocol == IPPROTO_TCP)
        return packet_classify_tcp(&p, monitoring);
    const bool is_dns_reply = packet_read_u16(p.body) == DNS_PORT && ret_flow->port >= IPPORT_RESERVED;
    return is_dns_reply ? PACKET_BACKGROUND : PACKET_REQUEST;
}
