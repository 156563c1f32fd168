/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dns_redirect.c - the table BRIDGE-dns. For each Service address and transport, it has these rules:
 *
 *   prerouting     iifname BRIDGE daddr SERVICE dport 53 redirect to :PORT
 *   output         daddr SERVICE dport 53 redirect to :PORT
 *   guard          dport PORT: accept if it was redirected, else drop
 *   before-policy  set the destination to a DNS pod
 *   after-policy   set it back, so that the checksums are right again
 *
 * A netlink socket owns the table. A killed agent therefore leaves no rule that leads to a free port, and a firewall's
 * "flush ruleset" cannot remove the guard. Only the owner can add rules, so they are encoded here and not by nft.
 */
#include "network/dns_redirect.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_tuple_common.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "kernel/conntrack.h"
#include "kernel/nfnetlink.h"
#include "kernel/nft_transaction.h"
#include "network/policy.h"

enum { BEFORE_SERVICES = -102, DESTINATION_PORT_OFFSET = 2 };
enum dns_chain { PREROUTING, OUTPUT, GUARD, BEFORE_POLICY, AFTER_POLICY, DNS_CHAIN_NR };

static const struct {
    const char *name, *type;
    int hook, priority;
} dns_chains[DNS_CHAIN_NR] = {
    [PREROUTING] = { "prerouting", "nat", NF_INET_PRE_ROUTING, BEFORE_SERVICES },
    [OUTPUT] = { "output", "nat", NF_INET_LOCAL_OUT, BEFORE_SERVICES },
    [GUARD] = { "guard", "filter", NF_INET_LOCAL_IN, RT_POLICY_INPUT_PRIORITY - 2 },
    [BEFORE_POLICY] = { "before-policy", "filter", NF_INET_LOCAL_IN, RT_POLICY_INPUT_PRIORITY - 1 },
    [AFTER_POLICY] = { "after-policy", "filter", NF_INET_LOCAL_IN, RT_POLICY_INPUT_PRIORITY + 1 },
};

/* ---- encoding; all expressions use one register ---- */

struct encoder {
    struct nft_transaction transaction;
    union nfnetlink_request request;
    struct nlattr *nests[5];
    size_t depth;
};

static void encode_number(struct encoder *e, uint16_t type, int value)
{
    mnl_attr_put_u32(&e->request.header, type, htonl((uint32_t)value));
}

static void begin_nest(struct encoder *e, uint16_t type)
{
    e->nests[e->depth++] = mnl_attr_nest_start(&e->request.header, type);
}

static void end_nests(struct encoder *e, size_t depth)
{
    while (e->depth > depth)
        mnl_attr_nest_end(&e->request.header, e->nests[--e->depth]);
}

static void begin_message(struct encoder *e, int type, int flags)
{
    memset(&e->request, 0, sizeof(e->request));
    (void)nfnetlink_put_header(&e->request, NFNL_SUBSYS_NFTABLES << 8 | type, NLM_F_CREATE | flags, NFPROTO_INET);
    mnl_attr_put_strz(&e->request.header, NFTA_TABLE_NAME, e->transaction.table);
}

static void end_message(struct encoder *e)
{
    end_nests(e, 0);
    buf_add(&e->transaction.messages, &e->request, e->request.header.nlmsg_len);
    e->transaction.len++;
}

static void begin_expression(struct encoder *e, const char *name, uint16_t register_attr, int reg)
{
    end_nests(e, 1);
    begin_nest(e, NFTA_LIST_ELEM);
    mnl_attr_put_strz(&e->request.header, NFTA_EXPR_NAME, name);
    begin_nest(e, NFTA_EXPR_DATA);
    encode_number(e, register_attr, reg);
}

static void load_value(struct encoder *e, const void *value, size_t len)
{
    begin_expression(e, "immediate", NFTA_IMMEDIATE_DREG, NFT_REG_1);
    begin_nest(e, NFTA_IMMEDIATE_DATA);
    mnl_attr_put(&e->request.header, NFTA_DATA_VALUE, len, value);
}

/* direction is -1 for a key that has none. */
static void load_conntrack(struct encoder *e, int key, int direction)
{
    begin_expression(e, "ct", NFTA_CT_DREG, NFT_REG_1);
    encode_number(e, NFTA_CT_KEY, key);
    if (direction >= 0)
        mnl_attr_put_u8(&e->request.header, NFTA_CT_DIRECTION, (uint8_t)direction);
}

/* len selects the port or the address of a family. NFTA_PAYLOAD_DREG loads it, and NFTA_PAYLOAD_SREG stores it. */
static void access_destination(struct encoder *e, uint16_t register_attr, int len)
{
    const size_t address_offset = len == 4 ? offsetof(struct ip, ip_dst) : offsetof(struct ip6_hdr, ip6_dst);

    begin_expression(e, "payload", register_attr, NFT_REG_1);
    encode_number(e, NFTA_PAYLOAD_BASE, len == 2 ? NFT_PAYLOAD_TRANSPORT_HEADER : NFT_PAYLOAD_NETWORK_HEADER);
    encode_number(e, NFTA_PAYLOAD_OFFSET, len == 2 ? DESTINATION_PORT_OFFSET : (int)address_offset);
    encode_number(e, NFTA_PAYLOAD_LEN, len);
}

static void match_value(struct encoder *e, const void *value, size_t len)
{
    begin_expression(e, "cmp", NFTA_CMP_SREG, NFT_REG_1);
    encode_number(e, NFTA_CMP_OP, NFT_CMP_EQ);
    begin_nest(e, NFTA_CMP_DATA);
    mnl_attr_put(&e->request.header, NFTA_DATA_VALUE, len, value);
}

static void match_port(struct encoder *e, uint16_t port)
{
    match_value(e, &(uint16_t){ htons(port) }, sizeof(port));
}

static void match_meta(struct encoder *e, int key, const void *value, size_t len)
{
    begin_expression(e, "meta", NFTA_META_DREG, NFT_REG_1);
    encode_number(e, NFTA_META_KEY, key);
    match_value(e, value, len);
}

static void begin_rule(struct encoder *e, enum dns_chain chain, enum rt_dns_transport transport)
{
    begin_message(e, NFT_MSG_NEWRULE, NLM_F_APPEND);
    mnl_attr_put_strz(&e->request.header, NFTA_RULE_CHAIN, dns_chains[chain].name);
    begin_nest(e, NFTA_RULE_EXPRESSIONS);
    match_meta(e, NFT_META_L4PROTO, &(uint8_t){ transport == RT_DNS_UDP ? IPPROTO_UDP : IPPROTO_TCP }, 1);
}

/* ---- the table ---- */

static void add_table(struct encoder *e)
{
    begin_message(e, NFT_MSG_NEWTABLE, NLM_F_EXCL);
    encode_number(e, NFTA_TABLE_FLAGS, NFT_TABLE_F_OWNER);
    end_message(e);
    for (size_t i = 0; i < DNS_CHAIN_NR; i++) {
        begin_message(e, NFT_MSG_NEWCHAIN, 0);
        mnl_attr_put_strz(&e->request.header, NFTA_CHAIN_NAME, dns_chains[i].name);
        mnl_attr_put_strz(&e->request.header, NFTA_CHAIN_TYPE, dns_chains[i].type);
        begin_nest(e, NFTA_CHAIN_HOOK);
        encode_number(e, NFTA_HOOK_HOOKNUM, dns_chains[i].hook);
        encode_number(e, NFTA_HOOK_PRIORITY, dns_chains[i].priority);
        end_message(e);
    }
}

static void add_guard_rule(struct encoder *e, enum rt_dns_transport transport, uint16_t port, int verdict)
{
    begin_rule(e, GUARD, transport);
    access_destination(e, NFTA_PAYLOAD_DREG, sizeof(port));
    match_port(e, port);
    if (verdict == NF_ACCEPT) {
        load_conntrack(e, NFT_CT_PROTO_DST, IP_CT_DIR_ORIGINAL);
        match_port(e, RT_DNS_PORT);
    }
    begin_expression(e, "immediate", NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    begin_nest(e, NFTA_IMMEDIATE_DATA);
    begin_nest(e, NFTA_DATA_VERDICT);
    encode_number(e, NFTA_VERDICT_CODE, verdict);
    end_message(e);
}

static void add_service_rule(struct encoder *e, const struct rt_dns_redirect *redirect, enum dns_chain chain,
                             const struct rt_dns_service *service, enum rt_dns_transport transport)
{
    const struct ip_endpoint *endpoint = &service->endpoints[transport];
    const uint16_t port = redirect->ports[transport], len = service->address.len;

    begin_rule(e, chain, transport);
    if (chain != OUTPUT)
        match_meta(e, NFT_META_IIFNAME, redirect->bridge, strlen(redirect->bridge) + 1);
    match_meta(e, NFT_META_NFPROTO, &(uint8_t){ len == 4 ? NFPROTO_IPV4 : NFPROTO_IPV6 }, 1);
    load_conntrack(e, len == 4 ? NFT_CT_DST_IP : NFT_CT_DST_IP6, IP_CT_DIR_ORIGINAL);
    match_value(e, service->address.bytes, len);
    if (chain == PREROUTING || chain == OUTPUT) {
        access_destination(e, NFTA_PAYLOAD_DREG, sizeof(port));
        match_port(e, RT_DNS_PORT);
        load_value(e, &(uint16_t){ htons(port) }, sizeof(port));
        begin_expression(e, "redir", NFTA_REDIR_REG_PROTO_MIN, NFT_REG_1);
    } else {
        load_conntrack(e, NFT_CT_DIRECTION, -1);
        match_value(e, &(uint8_t){ IP_CT_DIR_ORIGINAL }, 1);
        load_conntrack(e, NFT_CT_PROTO_SRC, IP_CT_DIR_REPLY);
        match_port(e, port);
        if (chain == BEFORE_POLICY)
            load_value(e, endpoint->address.bytes, len);
        else
            load_conntrack(e, len == 4 ? NFT_CT_SRC_IP : NFT_CT_SRC_IP6, IP_CT_DIR_REPLY);
        access_destination(e, NFTA_PAYLOAD_SREG, len);
        load_value(e, &(uint16_t){ htons(chain == BEFORE_POLICY ? endpoint->port : port) }, sizeof(port));
        access_destination(e, NFTA_PAYLOAD_SREG, sizeof(port));
    }
    end_message(e);
}

static int commit_table(const struct rt_dns_redirect *redirect, bool with_endpoints, int fd, struct err *err)
{
    AUTO(free) char *table = xasprintf("%s-dns", redirect->bridge);
    struct encoder e = { .transaction = NFT_TRANSACTION_INIT(NFPROTO_INET, table) };

    add_table(&e);
    for (enum rt_dns_transport transport = 0; transport < RT_DNS_TRANSPORT_NR; transport++) {
        add_guard_rule(&e, transport, redirect->ports[transport], NF_ACCEPT);
        add_guard_rule(&e, transport, redirect->ports[transport], NF_DROP);
        for (size_t i = 0; i < redirect->services_len; i++) {
            const struct rt_dns_service *service = &redirect->services[i];

            add_service_rule(&e, redirect, PREROUTING, service, transport);
            add_service_rule(&e, redirect, OUTPUT, service, transport);
            if (!with_endpoints || service->endpoints[transport].address.len != service->address.len)
                continue;
            add_service_rule(&e, redirect, BEFORE_POLICY, service, transport);
            add_service_rule(&e, redirect, AFTER_POLICY, service, transport);
        }
    }
    const int r = nft_transaction_commit(&e.transaction, fd, err);
    nft_transaction_done(&e.transaction);
    return r;
}

int rt_dns_redirect_install(const struct rt_dns_redirect *redirect, struct err *err)
{
    AUTO(close) int fd = nft_socket_open(err);
    int r = fd < 0 ? fd : commit_table(redirect, true, fd, err);

    if (fd >= 0 && r == -EPERM) { /* In a user namespace, newer kernels allow no rule that writes to a packet. */
        err_clear(err);
        r = commit_table(redirect, false, fd, err);
    }
    return r < 0 ? r : TAKE_FD(fd);
}

void rt_dns_redirect_delete_flows(const struct rt_dns_redirect *redirect, struct loop *loop)
{
    struct conntrack_flows allowed = { .len = 0 };

    for (size_t i = 0; i < redirect->services_len; i++)
        conntrack_flows_add(&allowed, (struct ip_endpoint){ redirect->services[i].address, RT_DNS_PORT }, NULL, 0);
    conntrack_sweep(loop, allowed);
}
