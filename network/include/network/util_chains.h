/* SPDX-License-Identifier: Apache-2.0 */
/*
 * util_chains.h - maintains the iptables chains that a kubelet creates for other programs (makeIPTablesUtilChains).
 *
 * kube-proxy, flannel and Calico bring both iptables-legacy and iptables-nft, and use the one that has the chain
 * KUBE-IPTABLES-HINT. KUBE-FIREWALL drops packets from outside to 127.0.0.0/8, which route_localnet would let in.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct loop;
struct rt_util_chains;

struct rt_util_chains_opts {
    int64_t check_ms; /* how often the chains are looked for; 0 means once a minute */
    /* Called when the result for "iptables" or "ip6tables" changes. err is NULL if the chains exist, and has the code
     * -ENOENT if that program is not installed. */
    void (*changed)(void *user, const char *program, const struct err *err);
    void *user;
};

/* Creates the chains soon, and again whenever a firewall reload has removed them. */
struct rt_util_chains *rt_util_chains_new(struct loop *loop, const struct rt_util_chains_opts *opts);
/* The chains stay, because kube-proxy shares them. */
struct rt_util_chains *rt_util_chains_free(struct rt_util_chains *u);
