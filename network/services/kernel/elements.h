/* SPDX-License-Identifier: Apache-2.0 */
/* elements.h - a frontend's elements in the shared sets and maps, and their form in the kernel. Pure. */
#pragma once

#include "kernel/nft_transaction.h"
#include "network/services.h"

enum { SERVICE_NAME_BYTES = 32, SERVICE_KEY_TEXT_BYTES = 40 };

enum service_match { MATCH_PORT, MATCH_NODE_PORT, MATCH_ADDRESS, MATCH_FROM_NODE, SERVICE_MATCH_NR };
struct service_key { /* It identifies a frontend. The keys of all its elements begin with it. */
    enum service_match match;
    enum rt_protocol protocol;
    struct ip_endpoint at;
};
const char *service_protocol_name(enum rt_protocol protocol);
struct service_key service_key_of(const struct rt_frontend *f);
const char *service_key_format(const struct service_key *key, char ret[SERVICE_KEY_TEXT_BYTES]); /* for a map */

enum service_role { ROLE_DISPATCH, ROLE_ENDPOINTS, ROLE_UNSERVED, ROLE_BYPASS, SERVICE_ROLE_NR };
struct service_element {    /* Unused bytes are zero. */
    enum service_role role; /* With the frontend's key, this selects the set. */
    uint32_t slot;          /* of an endpoint */
    uint32_t shard;         /* likewise */
    union {
        char chain[SERVICE_NAME_BYTES];
        struct ip_endpoint endpoint;
    };
};
struct service_elements {
    struct service_element *items;
    size_t len, cap;
};
const char *service_set_name(const struct service_key *key, enum service_role role, uint32_t shard,
                             char ret[SERVICE_NAME_BYTES]);
void service_elements_add(struct service_elements *e, const struct service_element *one);
/* Appends the changes that turn before into after. It sorts both, and ignores duplicates. */
void service_elements_diff(const struct service_key *key, struct service_elements *before,
                           struct service_elements *after, struct nft_transaction *ret);

/* ---- reading the table back ---- */

struct service_set {
    enum service_role role;
    struct service_key key; /* It has the match and the family. */
    uint32_t shard;
};
/* Both return false for what this version does not write. */
bool service_set_parse(const char *name, struct service_set *ret);
bool service_element_parse(const struct service_set *set, const struct nft_set_element *e, struct service_key *ret_key,
                           struct service_element *ret);
