/* SPDX-License-Identifier: Apache-2.0 */
#include "conntrack.h"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <libmnl/libmnl.h>

#include "address.h"
#include "base/buf.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/local_addresses.h"
#include "base/mem.h"
#include "base/worker.h"

enum { REQUEST_BYTES = 512, ANSWER_BYTES = 32 * 1024, TYPE_CT = NFNL_SUBSYS_CTNETLINK << 8 };

/* ---- the flows that fit the services ---- */

uint64_t conntrack_end(uint32_t address, int port)
{
    return (uint64_t)address << 16 | (uint16_t)port;
}

static int cmp_flows(const void *a, const void *b)
{
    const struct conntrack_flow *x = a, *y = b;

    if (x->service != y->service)
        return x->service < y->service ? -1 : 1;
    return x->target < y->target ? -1 : x->target > y->target;
}

void conntrack_flows_add(struct conntrack_flows *c, uint64_t service, uint64_t target)
{
    c->items = xgrow(c->items, &c->cap, c->len + 1, sizeof(*c->items));
    c->items[c->len++] = (struct conntrack_flow){ service, target };
}

void conntrack_flows_of(const struct rt_service *services, size_t len, struct conntrack_flows *ret)
{
    for (size_t i = 0; i < len; i++) {
        const struct rt_service *s = &services[i];
        uint32_t address = 0;
        if (s->protocol != RT_UDP || !s->port || (s->address && address_parse(s->address, &address) < 0))
            continue;
        uint64_t service = conntrack_end(address, s->port);
        conntrack_flows_add(ret, service, 0);
        for (size_t k = 0; k < s->targets_len; k++)
            if (address_parse(s->targets[k].address, &address) == 0)
                conntrack_flows_add(ret, service, conntrack_end(address, s->targets[k].port));
    }
    if (ret->len)
        qsort(ret->items, ret->len, sizeof(*ret->items), cmp_flows);
}

void conntrack_flows_done(struct conntrack_flows *c)
{
    free(c->items);
    *c = (struct conntrack_flows){ 0 };
}

static bool conntrack_flows_have(const struct conntrack_flows *c, uint64_t service, uint64_t target)
{
    const struct conntrack_flow wanted = { service, target };

    return bsearch(&wanted, c->items, c->len, sizeof(*c->items), cmp_flows);
}

bool conntrack_flow_fits(const struct conntrack_flows *c, struct conntrack_flow one, bool here)
{
    uint64_t node_port = one.service & UINT16_MAX;

    if (!c->len)
        return true;
    if (conntrack_flows_have(c, one.service, 0))
        return conntrack_flows_have(c, one.service, one.target);
    return !here || !conntrack_flows_have(c, node_port, 0) || conntrack_flows_have(c, node_port, one.target);
}

/* ---- the flows that the kernel has ---- */

struct sweep {
    struct worker_job job;
    struct conntrack_flows fit;
    uint32_t *here; /* addresses of this node, sorted */
    size_t here_len, here_cap;
    struct buf unfit; /* requests that delete them */
};

static int cmp_addresses(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return x < y ? -1 : x > y;
}

static struct nlmsghdr *put_request(char *at, uint16_t type, uint16_t flags)
{
    struct nlmsghdr *h = mnl_nlmsg_put_header(at);
    struct nfgenmsg *g = mnl_nlmsg_put_extra_header(h, sizeof(*g));

    h->nlmsg_type = TYPE_CT | type;
    h->nlmsg_flags = NLM_F_REQUEST | flags;
    g->nfgen_family = AF_INET;
    return h;
}

struct end { /* of a flow over UDP */
    uint16_t address_type, port_type;
    uint32_t address;
    uint16_t port;
    bool udp;
};

static int take_end_address(const struct nlattr *value, void *user)
{
    struct end *e = user;

    if (mnl_attr_get_type(value) == e->address_type)
        e->address = ntohl(mnl_attr_get_u32(value));
    return MNL_CB_OK;
}

static int take_end_port(const struct nlattr *value, void *user)
{
    struct end *e = user;

    if (mnl_attr_get_type(value) == CTA_PROTO_NUM)
        e->udp = mnl_attr_get_u8(value) == IPPROTO_UDP;
    else if (mnl_attr_get_type(value) == e->port_type)
        e->port = ntohs(mnl_attr_get_u16(value));
    return MNL_CB_OK;
}

static int take_end_part(const struct nlattr *part, void *user)
{
    uint16_t type = mnl_attr_get_type(part);

    return type == CTA_TUPLE_IP      ? mnl_attr_parse_nested(part, take_end_address, user)
           : type == CTA_TUPLE_PROTO ? mnl_attr_parse_nested(part, take_end_port, user)
                                     : MNL_CB_OK;
}

/* 0: it is not UDP. */
static uint64_t read_end(const struct nlattr *tuple, struct end e)
{
    (void)mnl_attr_parse_nested(tuple, take_end_part, &e);
    return e.udp ? conntrack_end(e.address, e.port) : 0;
}

static int take_tuple(const struct nlattr *attr, void *user)
{
    const struct nlattr **tuples = user;

    if (mnl_attr_get_type(attr) == CTA_TUPLE_ORIG)
        tuples[0] = attr;
    else if (mnl_attr_get_type(attr) == CTA_TUPLE_REPLY)
        tuples[1] = attr;
    return MNL_CB_OK;
}

static int conntrack_on_flow(const struct nlmsghdr *h, void *user)
{
    struct sweep *s = user;
    const struct nlattr *tuples[2] = { NULL, NULL };

    (void)mnl_attr_parse(h, sizeof(struct nfgenmsg), take_tuple, tuples);
    if (!tuples[0] || !tuples[1])
        return MNL_CB_OK;
    const struct conntrack_flow one = {
        read_end(tuples[0], (struct end){ .address_type = CTA_IP_V4_DST, .port_type = CTA_PROTO_DST_PORT }),
        read_end(tuples[1], (struct end){ .address_type = CTA_IP_V4_SRC, .port_type = CTA_PROTO_SRC_PORT })
    };
    uint32_t address = (uint32_t)(one.service >> 16);
    bool here = s->here_len && bsearch(&address, s->here, s->here_len, sizeof(address), cmp_addresses);
    if (!one.service || conntrack_flow_fits(&s->fit, one, here))
        return MNL_CB_OK;
    char request[REQUEST_BYTES] __attribute__((aligned(NLMSG_ALIGNTO))) = { 0 };
    struct nlmsghdr *forget = put_request(request, IPCTNL_MSG_CT_DELETE, 0);
    mnl_attr_put(forget, CTA_TUPLE_ORIG | NLA_F_NESTED, mnl_attr_get_payload_len(tuples[0]),
                 mnl_attr_get_payload(tuples[0]));
    buf_add(&s->unfit, request, forget->nlmsg_len);
    return MNL_CB_OK;
}

/* A missed flow is found at the next change, and ends by itself once its sender is quiet. */
static void sweep_on_worker(struct worker_job *job)
{
    struct sweep *s = container_of(job, struct sweep, job);
    char answer[ANSWER_BYTES] __attribute__((aligned(NLMSG_ALIGNTO))) = { 0 };
    struct nlmsghdr *h = put_request(answer, IPCTNL_MSG_CT_GET, NLM_F_DUMP);
    struct mnl_socket *socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
    AUTO(local_addresses_done) struct local_addresses all = { .len = 0 };
    ssize_t n =
        socket && mnl_socket_bind(socket, 0, MNL_SOCKET_AUTOPID) == 0 ? mnl_socket_sendto(socket, h, h->nlmsg_len) : -1;

    (void)local_addresses_list(AF_INET, &all, NULL);
    for (size_t i = 0; i < all.len; i++) {
        uint32_t address;
        memcpy(&address, all.items[i].bytes, sizeof(address));
        s->here = xgrow(s->here, &s->here_cap, s->here_len + 1, sizeof(*s->here));
        s->here[s->here_len++] = ntohl(address);
    }
    if (s->here_len)
        qsort(s->here, s->here_len, sizeof(*s->here), cmp_addresses);
    while (n > 0 && (n = mnl_socket_recvfrom(socket, answer, sizeof(answer))) > 0)
        n = mnl_cb_run(answer, (size_t)n, 0, 0, conntrack_on_flow, s);
    int left = (int)s->unfit.len;
    if (left)
        effect("forget conversations");
    for (h = (struct nlmsghdr *)(void *)s->unfit.data; mnl_nlmsg_ok(h, left); h = mnl_nlmsg_next(h, &left))
        (void)mnl_socket_sendto(socket, h, h->nlmsg_len); /* all at once may be more than a socket takes */
    if (socket)
        (void)mnl_socket_close(socket);
}

static void sweep_on_done(struct worker_job *job)
{
    struct sweep *s = container_of(job, struct sweep, job);

    conntrack_flows_done(&s->fit);
    buf_done(&s->unfit);
    free(s->here);
    free(s);
}

void conntrack_sweep(struct loop *loop, struct conntrack_flows c)
{
    struct sweep *s = NEW(struct sweep);

    if (c.len)
        qsort(c.items, c.len, sizeof(*c.items), cmp_flows);
    *s = (struct sweep){ .fit = c, .unfit = BUF_INIT(LIMIT_NFT_BYTES) };
    worker_submit(loop, WORKER_RUNTIME, &s->job, sweep_on_worker, sweep_on_done);
}
