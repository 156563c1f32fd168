/* SPDX-License-Identifier: Apache-2.0 */
/* nft_rules.h - the rules of Services, as text for the nft program. Pure. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "address.h"
#include "base/buf.h"
#include "base/cleanup.h"
#include "network/services.h"
#include "network_record.h"
#include "nft.h"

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
