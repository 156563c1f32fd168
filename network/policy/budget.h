/* SPDX-License-Identifier: Apache-2.0 */
/* budget.h - what policies cost, and how namespaces share the node. Pure. */
#pragma once

#include "network/policy_table.h"

enum policy_resource {
    POLICY_RULES,     /* of nftables */
    POLICY_CIDRS,     /* ipBlocks and their exceptions */
    POLICY_CIDR_SETS, /* the sets for long lists of them */
    POLICY_SELECTORS, /* and named ports; each is a pair of sets, unless it equals another */
    POLICY_TERMS,     /* the keys and values of selectors */
    POLICY_BYTES,     /* of the input for nft, and of selectors */
    POLICY_MEMBERS,   /* the addresses that selectors match, in sum */
    POLICY_RESOURCE_NR,
};

struct policy_size {
    size_t of[POLICY_RESOURCE_NR];
};

/* The limits of a namespace in each class. Policies beyond those of the last isolate their pods, but allow nothing. */
extern const struct policy_size policy_class_limits[RT_POLICY_CLASS_NR];
/* Selectors and members are not limited here, because namespaces share them. */
extern const struct policy_size policy_node_limit;
extern const char *const policy_resource_names[POLICY_RESOURCE_NR];

void policy_size_add(struct policy_size *sum, const struct policy_size *size);
/* Returns the first resource of which sum + size has more than the limit, or POLICY_RESOURCE_NR. */
enum policy_resource policy_size_excess(const struct policy_size *sum, const struct policy_size *size,
                                        const struct policy_size *limit);
bool policy_size_fits(const struct policy_size *sum, const struct policy_size *size, const struct policy_size *limit);
/* Returns the greatest share of a namespace's limit that any resource takes, in millionths. */
uint64_t policy_size_cost(const struct policy_size *size);
/* Estimates the time of nft on a full node, in units of one rule. */
uint64_t policy_size_nft_time(const struct policy_size *size);
enum rt_policy_class policy_size_class(const struct policy_size *size);

enum policy_admission {
    POLICY_ABSENT, /* It gets no rules, and has no pod that would need them. */
    POLICY_ADMITTED,
    POLICY_CLOSED, /* Its policies isolate their pods, but allow nothing. */
};

struct policy_claim {
    void *owner;
    const char *name;
    struct policy_size size;
    bool has_pods; /* that are subjects of the rules */
    /* the result */
    enum policy_admission admission;
    enum rt_policy_class class_;
    enum policy_resource excess; /* what a closed namespace lacks */
};

/* Sorts the claims and decides them. Namespaces with pods come first, and cheaper ones before more expensive ones. */
void policy_admit(struct policy_claim *claims, size_t len);
