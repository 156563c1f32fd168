/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nft_rules.h - the text for the nft program: host ports and masquerading of pods, and Services. Pure.
 *
 * Each has a table of our own, replaced as a whole in one transaction (a reader of the rules sees the old or the new),
 * and changed by single elements afterwards. The maps of host ports hold data, not verdicts, so that one rule serves
 * any number of ports:
 *
 *   hostports     protocol . port             → pod's address . port      for all addresses of the node
 *   hostports_at  protocol . address . port   → the same                  for one of them (hostIP)
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "address.h"
#include "base/buf.h"
#include "base/cleanup.h"
#include "network/services.h"
#include "network_record.h"
#include "nft.h"

struct nft_host_port {
    const struct network_port *port;
    uint32_t address; /* the pod's */
};

struct nft_table {
    const char *table;
    const char *bridge;
    const struct address_range *range;
    bool guest;    /* as in struct rt_network_config */
    bool router;   /* the machine forwarded packets before us */
    bool trusting; /* pods can spoof addresses: the kernel has no tables for bridges */
    const struct nft_host_port *ports;
    size_t ports_len;
    const uint32_t *strays; /* pods that live on with an address of an older range */
    size_t strays_len;
    const struct address_cidr *unmasqueraded; /* destinations that have a route back to range; they may overlap */
    size_t unmasqueraded_len;
};

/* All of the table. -E2BIG: ret is full. */
int nft_rules_replace(const struct nft_table *t, struct buf *ret);
/* Adds or deletes the host ports of one pod; appended, nothing when it has none. */
int nft_rules_elements(const struct nft_table *t, bool add, struct buf *ret);
/* Whether a port can be mapped; -EINVAL, -ENOTSUP (IPv6). */
int nft_rules_check(const struct network_port *port, struct err *err);
bool nft_rules_for_all_addresses(const struct network_port *port);                /* it names none of the node's */
bool nft_rules_clash(const struct network_port *a, const struct network_port *b); /* the same one for both */

/* ---- Services: service_rules.c ---- */

/* A set, a chain or an element of a map: added and removed as one. */
struct service_rule {
    char *name; /* the kind first, so that sorting groups them */
    char *text;
};
struct service_rules {
    struct service_rule *items;
    size_t len, cap;
};
void service_rules_done(struct service_rules *r);
DEFINE_CLEANUP_DONE(struct service_rules, service_rules_done)

/* Sorted, each once. -EINVAL: an address or a port that is none. */
int service_rules_make(const struct rt_services_config *config, const struct rt_service *services, size_t len,
                       struct service_rules *ret, struct err *err);
/* The difference between before and desired; nothing, when they are the same. before NULL: the table is made anew. */
void service_rules_change(const struct rt_services_config *config, const struct service_rules *before,
                          const struct service_rules *desired, struct buf *ret);

/* The set of the ports of external addresses that have no target. */
#define SERVICE_UNSERVED_PORTS "unserved_ports"
/* The map of services with one target and any port: pods' names. They come and go with each pod. */
#define SERVICE_NAMES "names"
/* The difference as elements of that map. False: it has others, too, or is too large. */
bool service_rules_renamed(const struct service_rules *before, const struct service_rules *desired,
                           struct nft_element ret[NFT_ELEMENTS_MAX], size_t *ret_len);
