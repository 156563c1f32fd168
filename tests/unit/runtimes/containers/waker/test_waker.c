/* SPDX-License-Identifier: Apache-2.0 */
/* test_waker.c - packets, connections, and the recovery from a waker's death. The filter runs on a socket pair. */
#include <fcntl.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "base/file.h"
#include "fact.h"
#include "rt/runtime.h"
#include "waker_private.h"

enum packet_effect { IGNORED, ONLY_WAKES, COUNTS };

static const struct packet_case {
    const char *name;
    enum packet_effect effect;
    uint8_t protocol, flags, payload, ttl, type;
    bool is_loopback;
} packet_cases[] = {
    { "SYN", COUNTS, IPPROTO_TCP, .flags = TH_SYN },
    { "FIN", COUNTS, IPPROTO_TCP, .flags = TH_FIN },
    { "one byte", COUNTS, IPPROTO_TCP, .flags = TH_PUSH, .payload = 1 },
    { "data without PSH", COUNTS, IPPROTO_TCP, .payload = 2 },
    { "datagram", COUNTS, .protocol = IPPROTO_UDP },
    { "SCTP", COUNTS, .protocol = IPPROTO_SCTP },
    { "TTL above a probe's", COUNTS, IPPROTO_TCP, .flags = TH_SYN, .ttl = RT_PROBE_TTL + 1 },
    { "RST", ONLY_WAKES, IPPROTO_TCP, .flags = TH_RST },
    { "probe", ONLY_WAKES, IPPROTO_TCP, .flags = TH_SYN, .ttl = RT_PROBE_TTL },
    { "routed probe", ONLY_WAKES, IPPROTO_TCP, .payload = 9, .ttl = RT_PROBE_TTL - 1 },
    { "loopback", ONLY_WAKES, IPPROTO_TCP, .flags = TH_SYN, .is_loopback = true },
    { "keep-alive", IGNORED, IPPROTO_TCP, .payload = 0 },
    { "keep-alive with a byte", IGNORED, IPPROTO_TCP, .payload = 1 },
    { "ICMP", IGNORED, .protocol = IPPROTO_ICMP },
    { "multicast", IGNORED, IPPROTO_UDP, .type = PACKET_MULTICAST },
    { "flooded by the bridge", IGNORED, IPPROTO_UDP, .type = PACKET_OTHERHOST },
};

/* The packet has IPv4 and TCP options, and padding. */
static bool filter_accepts(const struct packet_case *c, uint32_t family, bool is_frozen)
{
    struct sock_filter code[TRAFFIC_FILTER_MAX];
    const struct sock_fprog program = { traffic_filter(is_frozen, c->is_loopback, code), code };
    const bool v6 = family == ETH_P_IPV6;
    uint8_t packet[128] = { v6 ? 0x60 : 0x46 }, *tcp = packet + (v6 ? 40 : 24);
    int pair[2];

    packet[v6 ? 5 : 3] = (uint8_t)((v6 ? 32 : 56) + c->payload);
    packet[v6 ? 6 : 9] = v6 && c->protocol == IPPROTO_ICMP ? IPPROTO_ICMPV6 : c->protocol;
    packet[v6 ? 7 : 8] = c->ttl ? c->ttl : 64;
    tcp[12] = 8 << 4;
    tcp[13] = c->flags | TH_ACK;
    code[0] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_IMM, c->type); /* These two come from an interface. */
    code[2] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_IMM, family);
    assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair), 0);
    AUTO(close) int from = pair[0], to = pair[1];
    assert_int_equal(setsockopt(to, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)), 0);
    assert_int_equal(send(from, packet, sizeof(packet), 0), sizeof(packet));
    return recv(to, packet, sizeof(packet), 0) >= 0;
}

FACT(only_packets_for_the_application_are_traffic)
{
    static const uint32_t families[] = { ETH_P_IP, ETH_P_IPV6, ETH_P_ARP };

    for (const struct packet_case *c = packet_cases; c < packet_cases + ARRAY_LEN(packet_cases); c++)
        for (size_t i = 0; i < ARRAY_LEN(families); i++) {
            const enum packet_effect effect = families[i] == ETH_P_ARP ? IGNORED : c->effect;

            if (filter_accepts(c, families[i], false) != (effect == COUNTS) ||
                filter_accepts(c, families[i], true) != (effect != IGNORED))
                fail_msg("%s, family %#x", c->name, families[i]);
        }
}

static const struct request_case {
    const char *name;
    const char *payload;
    enum packet_kind kind;
    uint16_t port, source_port;
    uint8_t protocol, ttl, source; /* the last byte of the address */
} request_cases[] = {
    { "request", "GET / HTTP/1.1", PACKET_REQUEST_IF_LISTENING, .port = 80 },
    { "connection without data", "", PACKET_BACKGROUND, .port = 80 },
    { "metrics port", "hello", PACKET_BACKGROUND, .port = 9187 },
    { "scrape", "GET /metrics HTTP/1.1", PACKET_BACKGROUND, .port = 80 },
    { "scrape with a query", "HEAD /metrics?a=b HTTP/1.1", PACKET_BACKGROUND, .port = 80 },
    { "longer path", "GET /metrics/mine HTTP/1.1", PACKET_REQUEST_IF_LISTENING, .port = 80 },
    { "path that is cut off", "GET /metrics", PACKET_REQUEST_IF_LISTENING, .port = 80 },
    { "other method", "POST /metrics HTTP/1.1", PACKET_REQUEST_IF_LISTENING, .port = 80 },
    { "scraper", "GET /a HTTP/1.1\r\nHost: a\r\nUser-Agent: Prometheus/3.5\r\n", PACKET_BACKGROUND, .port = 80 },
    { "balancer", "GET / HTTP/1.1\r\nuser-agent: Envoy/HC\r\n", PACKET_BACKGROUND, .port = 80 },
    { "browser", "GET / HTTP/1.1\r\nUser-Agent: Mozilla/5.0\r\n", PACKET_REQUEST_IF_LISTENING, .port = 80 },
    { "alert", "POST / HTTP/1.1\r\nUser-Agent: Prometheus/3.5\r\n", PACKET_REQUEST_IF_LISTENING, .port = 80 },
    { "agent that is cut off", "GET / HTTP/1.1\r\nUser-Agent: Prom", PACKET_REQUEST_IF_LISTENING, .port = 80 },
    { "HAProxy", "OPTIONS / HTTP/1.0", PACKET_BACKGROUND, .port = 80 },
    { "listed source", "hello", PACKET_BACKGROUND, .port = 80, .source = 0x83 },
    { "another pod's probe", "hello", PACKET_BACKGROUND, .port = 80, .ttl = RT_PROBE_TTL - 1 },
    { "datagram", "", PACKET_REQUEST, .port = 53, .source_port = 40000, .protocol = IPPROTO_UDP },
    { "DNS reply", "", PACKET_BACKGROUND, .port = 40000, .source_port = 53, .protocol = IPPROTO_UDP },
};

/* The source is 0.0.0.N or ::N, and the packet has padding. */
static void check_request(const struct request_case *c, bool v6)
{
    const struct rt_monitoring monitoring = {
        .ports = { 9000, 9187 },
        .sources = { { ip_address_parse("0.0.0.128"), 25 }, { ip_address_parse("::80"), 121 } },
        .paths = { "/healthz", "/metrics" },
    };
    uint8_t packet[PACKET_HEAD_BYTES] = { v6 ? 0x60 : 0x46 }, *tcp = packet + (v6 ? 40 : 24);
    const uint16_t ports[] = { htons(c->source_port), htons(c->port) };
    struct ip_endpoint flow;

    packet[v6 ? 5 : 3] = (uint8_t)((v6 ? 32 : 56) + strlen(c->payload));
    packet[v6 ? 6 : 9] = c->protocol ? c->protocol : IPPROTO_TCP;
    packet[v6 ? 7 : 8] = c->ttl;
    packet[v6 ? 23 : 15] = c->source;
    memcpy(tcp, ports, sizeof(ports));
    tcp[12] = 8 << 4;
    memcpy(tcp + 32, c->payload, strlen(c->payload) + 1);
    if (packet_classify(packet, sizeof(packet), &monitoring, &flow) != c->kind)
        fail_msg("%s, IPv%d", c->name, v6 ? 6 : 4);
    assert_int_equal(flow.address.len, v6 ? 16 : 4);
    if (c->kind != PACKET_BACKGROUND)
        assert_int_equal(flow.port, c->port);
}

FACT(monitoring_is_not_a_request)
{
    for (size_t i = 0; i < ARRAY_LEN(request_cases); i++) {
        check_request(&request_cases[i], false);
        check_request(&request_cases[i], true);
    }
}

FACT(a_pod_with_low_ephemeral_ports_does_not_listen_on_all_of_them)
{
    struct listeners l = { .first_ephemeral = 1024, .ports = { 8080 }, .len = 1, .are_read = true };

    assert_true(listeners_have(&l, 80));
    assert_true(listeners_have(&l, 8080));
    assert_false(listeners_have(&l, 8081));
}

FACT(connections_prevent_a_trim_or_a_freeze)
{
    enum { IDLE_MS = 1000 };
    static const struct {
        const char *name;
        struct connection connection;
        bool is_in_use, is_streaming;
    } cases[] = {
        { "silent", { .is_accepted = true, .sent_ms = 2000, .received_ms = 2001 }, false, false },
        { "scraped", { .is_accepted = true, .sent_ms = 900, .received_ms = 1100 }, true, false },
        { "event stream", { .is_accepted = true, .sent_ms = 900, .received_ms = 9000 }, true, true },
        { "stalled",
          { .is_accepted = true, .has_unsent_data = true, .sent_ms = 5000, .received_ms = 9000 },
          true,
          true },
        { "owes a response", { .is_accepted = true, .sent_ms = 9000, .received_ms = 8000 }, true, false },
        { "has got its response", { .sent_ms = 9000, .received_ms = 8000 }, false, false },
        { "sidecar's pool",
          { .is_accepted = true, .is_internal = true, .sent_ms = 900, .received_ms = 9000 },
          true,
          false },
        { "handshake", { .is_opening = true, .sent_ms = 9000, .received_ms = 9000 }, true, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct connection *c = &cases[i].connection;

        assert_true(connection_matches(c, CONNECTION_IS_OPEN, IDLE_MS));
        if (connection_matches(c, CONNECTION_IS_IN_USE, IDLE_MS) != cases[i].is_in_use)
            fail_msg("%s: in use", cases[i].name);
        if (connection_matches(c, CONNECTION_IS_STREAMING, IDLE_MS) != cases[i].is_streaming)
            fail_msg("%s: streaming", cases[i].name);
    }
}

FACT(an_operation_thaws_the_pod_once_its_waker_has_died)
{
    const char *dir = fact_folder();
    AUTO(free) char *file = xasprintf("%s/cgroup.freeze", dir);
    AUTO(buf_done) struct buf value = BUF_TEXT;
    struct cgroup_changes changes = { BUF_TEXT, BUF_TEXT };
    int lock;

    assert_int_equal(file_write_atomic(AT_FDCWD, file, "0", 1, 0600, 0, NULL), 0);
    assert_int_equal(file_hold(dir, true, &lock), 0);
    cgroup_changes_add(&changes, dir, "cgroup.freeze", "0", "1");
    cgroup_changes_add(&changes, dir, "removed/memory.swap.max", "0", "max");
    assert_int_equal(cgroup_changes_apply(&changes, dir, NULL), -ENOENT);
    buf_done(&changes.apply);
    buf_done(&changes.undo);
    assert_int_equal(waker_hold_awake(dir), -EAGAIN);
    assert_int_equal(waker_read_value(dir, "cgroup.freeze", &value, NULL), 0);
    assert_string_equal(buf_str(&value), "1");

    cleanup_close(&lock);
    AUTO(close) int hold = waker_hold_awake(dir);
    assert_true(hold >= 0);
    assert_int_equal(waker_read_value(dir, "cgroup.freeze", &value, NULL), 0);
    assert_string_equal(buf_str(&value), "0");
    assert_false(waker_has_undo_record(dir));
    assert_int_equal(file_hold(dir, true, &lock), -EBUSY);
}

FACT(the_verbs_keep_the_numbers_that_running_wakers_know)
{
    static const enum rt_sleep_verb from_2[] = {
        RT_SLEEP_FREEZE_CONNECTED, RT_SLEEP_AWAIT_THAW, RT_SLEEP_THAW,       RT_SLEEP_WAKE,        RT_SLEEP_SAMPLE,
        RT_SLEEP_FREEZE,           RT_SLEEP_TRIM,       RT_SLEEP_TRIM_AGAIN, RT_SLEEP_TRIM_URGENT, RT_SLEEP_AWAIT_USER,
    };

    for (size_t i = 0; i < ARRAY_LEN(from_2); i++)
        assert_int_equal(from_2[i], 2 + i);
}
