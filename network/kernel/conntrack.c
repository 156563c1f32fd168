/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/conntrack.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/buf.h"
#include "base/effect.h"
#include "base/fiber.h"
#include "base/file.h"
#include "base/local_addresses.h"
#include "base/mem.h"
#include "base/str.h"
#include "kernel/nfnetlink.h"
#include "network/services.h"

enum { TYPE_CT = NFNL_SUBSYS_CTNETLINK << 8 };

/* ---- the flows that fit the services ---- */

static int cmp_flows(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct conntrack_flow));
}

void conntrack_flows_add(struct conntrack_flows *c, struct ip_endpoint service, const struct ip_endpoint *targets,
                         size_t len)
{
    c->items = xgrow(c->items, &c->cap, c->len + len + 1, sizeof(*c->items));
    c->items[c->len++] = (struct conntrack_flow){ .service = service };
    for (size_t i = 0; i < len; i++)
        c->items[c->len++] = (struct conntrack_flow){ service, targets[i] };
}

void conntrack_flows_sort(struct conntrack_flows *c)
{
    if (c->len)
        qsort(c->items, c->len, sizeof(*c->items), cmp_flows);
}

void conntrack_flows_done(struct conntrack_flows *c)
{
    free(c->items);
    *c = (struct conntrack_flows){ 0 };
}

static bool conntrack_flows_have(const struct conntrack_flows *c, struct ip_endpoint service, struct ip_endpoint target)
{
    const struct conntrack_flow wanted = { service, target };

    return bsearch(&wanted, c->items, c->len, sizeof(*c->items), cmp_flows);
}

bool conntrack_flow_fits(const struct conntrack_flows *c, struct conntrack_flow one, bool here)
{
    const struct ip_endpoint node_port = { { .len = one.service.address.len }, one.service.port }, none = { .port = 0 };

    if (!c->len)
        return true;
    if (conntrack_flows_have(c, one.service, none))
        return conntrack_flows_have(c, one.service, one.target);
    return !here || !conntrack_flows_have(c, node_port, none) || conntrack_flows_have(c, node_port, one.target);
}

/* ---- the flows that the kernel has ---- */

struct sweep {
    conntrack_keep_fn keep;
    const void *user;
    struct local_addresses here;
    struct buf unfit; /* requests that delete them */
};

/* Returns the source or the destination of a tuple. Its address is empty unless the protocol is UDP. */
static struct ip_endpoint read_end(const struct nlattr *tuple, bool source)
{
    const struct nlattr *ip = nfnetlink_nested(tuple, CTA_TUPLE_IP), *l4 = nfnetlink_nested(tuple, CTA_TUPLE_PROTO);
    const struct nlattr *protocol = nfnetlink_nested(l4, CTA_PROTO_NUM);
    const struct nlattr *port = nfnetlink_nested(l4, source ? CTA_PROTO_SRC_PORT : CTA_PROTO_DST_PORT);
    const struct nlattr *address = nfnetlink_nested(ip, source ? CTA_IP_V4_SRC : CTA_IP_V4_DST);

    if (!address)
        address = nfnetlink_nested(ip, source ? CTA_IP_V6_SRC : CTA_IP_V6_DST);
    if (!address || !port || !protocol || mnl_attr_get_u8(protocol) != IPPROTO_UDP)
        return (struct ip_endpoint){ .port = 0 };
    return (
        struct ip_endpoint){ ip_address_from_bytes(mnl_attr_get_payload(address), mnl_attr_get_payload_len(address)),
                             ntohs(mnl_attr_get_u16(port)) };
}

static void conntrack_on_flow(const struct nlmsghdr *h, void *user)
{
    struct sweep *s = user;
    const struct nlattr *original = nfnetlink_attr(h, CTA_TUPLE_ORIG), *zone = nfnetlink_attr(h, CTA_ZONE);
    const struct nlattr *reply = nfnetlink_attr(h, CTA_TUPLE_REPLY);
    const struct conntrack_flow one = { read_end(original, false), read_end(reply, true) };
    const uint8_t family = one.service.address.len == 4 ? AF_INET : AF_INET6;
    bool here = false;

    if (!one.service.address.len)
        return;
    for (size_t i = 0; i < s->here.len && !here; i++)
        here = s->here.items[i].family == family &&
               memcmp(s->here.items[i].bytes, one.service.address.bytes, one.service.address.len) == 0;
    if (s->keep(s->user, &(struct conntrack_entry){ one, read_end(original, true).address,
                                                    read_end(reply, false).address, here }))
        return;
    union nfnetlink_request request = { .bytes = "" };
    struct nlmsghdr *forget = nfnetlink_put_header(&request, TYPE_CT | IPCTNL_MSG_CT_DELETE, 0, family);
    mnl_attr_put(forget, CTA_TUPLE_ORIG | NLA_F_NESTED, mnl_attr_get_payload_len(original),
                 mnl_attr_get_payload(original));
    if (zone)
        mnl_attr_put_u16(forget, CTA_ZONE, mnl_attr_get_u16(zone));
    buf_add(&s->unfit, forget, forget->nlmsg_len);
}

void conntrack_filter_udp(conntrack_keep_fn keep, const void *user)
{
    struct sweep s = { .keep = keep, .user = user, .unfit = BUF_TEXT };
    union nfnetlink_request request;

    (void)local_addresses_list(AF_UNSPEC, &s.here, NULL);
    (void)nfnetlink_dump(nfnetlink_put_header(&request, TYPE_CT | IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_UNSPEC),
                         conntrack_on_flow, &s);
    int left = (int)s.unfit.len;
    AUTO(close) int fd = left ? socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER) : -1;

    if (fd >= 0) {
        effect("forget conversations");
        for (const struct nlmsghdr *h = (void *)s.unfit.data; mnl_nlmsg_ok(h, left); h = mnl_nlmsg_next(h, &left))
            (void)send(fd, h, h->nlmsg_len, 0); /* all at once may be more than a socket takes */
    }
    buf_done(&s.unfit);
    local_addresses_done(&s.here);
}

static bool entry_fits_services(const void *flows, const struct conntrack_entry *e)
{
    return conntrack_flow_fits(flows, e->flow, e->is_to_node);
}

/* A missed flow is found at the next change of its service, and ends by itself once its sender is quiet. */
void conntrack_sweep_now(struct conntrack_flows *c)
{
    conntrack_flows_sort(c);
    conntrack_filter_udp(entry_fits_services, c);
}

static int sweep_on_worker(void *flows, struct err *err)
{
    (void)err;
    conntrack_sweep_now(flows);
    return 0;
}

static void sweep_in_background(void *user)
{
    AUTO(conntrack_flows_done) struct conntrack_flows flows = *(struct conntrack_flows *)user;

    (void)fiber_run_on_worker(WORKER_RUNTIME, sweep_on_worker, &flows, NULL);
}

void conntrack_sweep(struct loop *loop, struct conntrack_flows c)
{
    fiber_spawn(NULL, loop, "conntrack", sweep_in_background, &c);
}

/* ---- settings ---- */

#define SYSCTL "/proc/sys/net/netfilter/nf_conntrack_"

static void raise_setting(const char *path, long minimum)
{
    AUTO(buf_done) struct buf current = BUF_INIT(32);
    AUTO(free) char *value = xasprintf("%ld", minimum);
    uint64_t number;

    if (file_read(AT_FDCWD, path, &current, NULL) < 0 || !current.len)
        return;
    current.data[strcspn(current.data, "\n")] = '\0';
    if (str_to_u64(current.data, (uint64_t)minimum - 1, &number) == 0 && number > 0) /* 0 means no limit. */
        (void)file_write_value(AT_FDCWD, path, value, NULL);
}

/* The sizes are read-only outside the machine's first network namespace. */
void rt_services_tune_conntrack(void)
{
    long cpus = sysconf(_SC_NPROCESSORS_ONLN);

    if (cpus < 4)
        cpus = 4;
    if (cpus > 32)
        cpus = 32;
    const long entries = 32768 * cpus;
    raise_setting(SYSCTL "max", entries);
    raise_setting(SYSCTL "buckets", entries / 4);
    raise_setting(SYSCTL "tcp_timeout_close_wait", 3600); /* A half-closed connection would lose its NAT after 60 s. */
    (void)file_write_value(AT_FDCWD, SYSCTL "tcp_timeout_established", "86400", NULL);
}
