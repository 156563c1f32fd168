/* SPDX-License-Identifier: Apache-2.0 */
/* encryptor.h - carries out a plan's encryption in the kernel, or removes what an earlier process has left of it. */
#pragma once

#include "base/err.h"
#include "encryption.h"
#include "routes/routes.h"

/* It is lent to the worker for each pass. The loop reads it only between passes. */
struct encryptor {
    struct encryption_settings settings;
    struct rt_cidrs routed;         /* network.bridge.nonMasqueradeCIDRs */
    struct rt_wireguard *wireguard; /* NULL: encryption is off. */
    char *bridge, *state_dir;
    bool is_removed; /* Encryption is off, and nothing is left of it. */
    /* the results of the last pass */
    unsigned mtu[RT_ROUTE_FAMILY_NR]; /* for the pods of each family; 0: they have no working link. */
    bool has_failed;                  /* The keys or a link are missing. */
    struct err err;
};

struct encryptor *encryptor_new(const struct routes_opts *opts);

/* These block. The first one precedes the plan, and the second one the routes. */
void encryptor_load_keys(struct encryptor *e);
/* only_restores: links that exist stay as they are, and nothing is removed. */
void encryptor_sync(struct encryptor *e, const struct encryption_plan *plan, const struct rt_underlay *underlay,
                    bool only_restores);
