/* SPDX-License-Identifier: Apache-2.0 */
#include "kernel/netlink_tc.h"

#include <arpa/inet.h> /* It must precede the kernel's headers. */
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <linux/tc_act/tc_mirred.h>

#include <libmnl/libmnl.h>

#include "base/effect.h"

#define INGRESS_HANDLE TC_H_MAJ(TC_H_INGRESS)

/* The bucket has tokens for a tenth of a second, and at least for the largest packet that the kernel builds. Packets
 * wait for some 25 ms at most. */
int netlink_limit_rate(struct netlink *nl, int index, uint64_t bits, struct err *err)
{
    enum { BURST_BYTES_MIN = 64 * 1024, BYTES_MAX = UINT32_MAX / 2 };
    const uint64_t rate = (bits + 7) / 8;
    const uint64_t backlog = rate / 40 > BYTES_MAX ? BYTES_MAX : rate / 40;
    uint64_t burst = rate / 10 > BYTES_MAX ? BYTES_MAX : rate / 10;

    if (burst < BURST_BYTES_MIN)
        burst = BURST_BYTES_MIN;
    struct tcmsg m = { .tcm_family = AF_UNSPEC, .tcm_ifindex = index, .tcm_parent = TC_H_ROOT };
    struct tc_tbf_qopt q = {
        .rate = { .rate = rate > UINT32_MAX ? UINT32_MAX : (uint32_t)rate, .linklayer = TC_LINKLAYER_ETHERNET },
        .limit = (uint32_t)(burst + backlog),
    };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_REPLACE, &m, sizeof(m));
    mnl_attr_put_strz(h, TCA_KIND, "tbf");
    struct nlattr *options = mnl_attr_nest_start(h, TCA_OPTIONS);
    mnl_attr_put(h, TCA_TBF_PARMS, sizeof(q), &q);
    mnl_attr_put_u32(h, TCA_TBF_BURST, (uint32_t)burst);
    if (rate > UINT32_MAX)
        mnl_attr_put_u64(h, TCA_TBF_RATE64, rate);
    mnl_attr_nest_end(h, options);
    effect("link rate");
    int r = netlink_talk(nl, h, NULL, NULL);
    return r < 0 ? err_errno(err, -r, "limit the bandwidth of network interface %d", index) : 0;
}

static int add_ifb_link(struct netlink *nl, const char *name)
{
    const struct ifinfomsg m = { .ifi_family = AF_UNSPEC };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, &m, sizeof(m));

    mnl_attr_put_strz(h, IFLA_IFNAME, name);
    struct nlattr *info = mnl_attr_nest_start(h, IFLA_LINKINFO);

    mnl_attr_put_strz(h, IFLA_INFO_KIND, "ifb");
    mnl_attr_nest_end(h, info);
    effect("ifb");
    return netlink_talk(nl, h, NULL, NULL);
}

static int add_ingress_qdisc(struct netlink *nl, int index)
{
    const struct tcmsg m = { .tcm_ifindex = index, .tcm_handle = INGRESS_HANDLE, .tcm_parent = TC_H_INGRESS };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL, &m, sizeof(m));

    mnl_attr_put_strz(h, TCA_KIND, "ingress");
    return netlink_talk(nl, h, NULL, NULL);
}

/* A selector without keys matches every packet. More kernels have u32 than matchall. */
static int redirect_arrivals(struct netlink *nl, int index, int to_index)
{
    enum { FIRST_ACTION = 1, PRIORITY = 2 };
    const struct tcmsg m = { .tcm_ifindex = index,
                             .tcm_parent = INGRESS_HANDLE,
                             .tcm_info = TC_H_MAKE(PRIORITY << 16, htons(ETH_P_ALL)) };
    const struct tc_u32_sel selector = { .flags = TC_U32_TERMINAL };
    const struct tc_mirred redirect = { .action = TC_ACT_STOLEN,
                                        .eaction = TCA_EGRESS_REDIR,
                                        .ifindex = (uint32_t)to_index };
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_EXCL, &m, sizeof(m));

    mnl_attr_put_strz(h, TCA_KIND, "u32");
    struct nlattr *options = mnl_attr_nest_start(h, TCA_OPTIONS);

    mnl_attr_put(h, TCA_U32_SEL, sizeof(selector), &selector);
    struct nlattr *actions = mnl_attr_nest_start(h, TCA_U32_ACT);
    struct nlattr *action = mnl_attr_nest_start(h, FIRST_ACTION);

    mnl_attr_put_strz(h, TCA_ACT_KIND, "mirred");
    struct nlattr *parameters = mnl_attr_nest_start(h, TCA_ACT_OPTIONS);

    mnl_attr_put(h, TCA_MIRRED_PARMS, sizeof(redirect), &redirect);
    mnl_attr_nest_end(h, parameters);
    mnl_attr_nest_end(h, action);
    mnl_attr_nest_end(h, actions);
    mnl_attr_nest_end(h, options);
    return netlink_talk(nl, h, NULL, NULL);
}

static int add_redirect(struct netlink *nl, int index, int to_index)
{
    int r = add_ingress_qdisc(nl, index);

    if (r == 0)
        r = redirect_arrivals(nl, index, to_index);
    return r == -ENOENT ? -EOPNOTSUPP : r; /* The kind of the qdisc, the filter or the action is unknown. */
}

int netlink_limit_arrival_rate(struct netlink *nl, int index, const char *queue, uint64_t bits, struct err *err)
{
    int queue_index = 0;
    int r = add_ifb_link(nl, queue);

    if (r < 0)
        return err_errno(err, -r, "create the ifb interface %s", queue);
    r = netlink_index(nl, queue, &queue_index, err);
    if (r == 0)
        r = netlink_disable_ipv6_address(nl, queue_index, err);
    if (r == 0)
        r = netlink_limit_rate(nl, queue_index, bits, err);
    if (r == 0)
        r = netlink_set_up(nl, queue_index, err);
    if (r < 0)
        return r;
    r = add_redirect(nl, index, queue_index);
    return r < 0 ? err_errno(err, -r, "redirect the packets of network interface %d to %s", index, queue) : 0;
}
