/* SPDX-License-Identifier: Apache-2.0 */
#include "budget.h"

#include <stdlib.h>
#include <string.h>

#include "base/limits.h"

/* The limits of one namespace, and of all namespaces of a node. */
#define LIMIT_POLICY_RULES      24576
#define LIMIT_POLICY_CIDRS      32768
#define LIMIT_POLICY_MEMBERS    100000
#define LIMIT_POLICY_NODE_RULES 65536
#define LIMIT_POLICY_NODE_CIDRS 163840

/* The rules of a small namespace fit into one short transaction. */
const struct policy_size policy_class_limits[] = {
    /*                       rules  CIDRs  sets  selectors terms  bytes    members */
    [RT_POLICY_SMALL] = { { 256, 512, 8, 64, 1024, 128 * KIB, 4096 } },
    [RT_POLICY_MEDIUM] = { { 4096, 4096, 128, 1024, 8192, 2 * MIB, 32768 } },
    [RT_POLICY_LARGE] = { { LIMIT_POLICY_RULES, LIMIT_POLICY_CIDRS, 1024, 4096, 65536, 10 * MIB,
                            LIMIT_POLICY_MEMBERS } },
};

/* With the members, the bytes stay below LIMIT_NFT_BYTES. */
const struct policy_size policy_node_limit = { { LIMIT_POLICY_NODE_RULES, LIMIT_POLICY_NODE_CIDRS, 2048, SIZE_MAX,
                                                 262144, 18 * MIB, SIZE_MAX } };

/* Every pod's change is committed to the sets of all small namespaces together, so their sum is limited too. */
static const struct policy_size small_partition_limit = { { 2048, 4096, 32, 256, 8192, 2 * MIB, 32768 } };

const char *const policy_resource_names[] = {
    [POLICY_RULES] = "nftables rules",
    [POLICY_CIDRS] = "CIDRs",
    [POLICY_CIDR_SETS] = "long lists of CIDRs",
    [POLICY_SELECTORS] = "selectors and named ports",
    [POLICY_TERMS] = "keys and values in selectors",
    [POLICY_BYTES] = "bytes",
    [POLICY_MEMBERS] = "selected addresses",
};

static const struct policy_size nothing;

void policy_size_add(struct policy_size *sum, const struct policy_size *size)
{
    for (enum policy_resource r = 0; r < POLICY_RESOURCE_NR; r++)
        sum->of[r] += size->of[r];
}

enum policy_resource policy_size_excess(const struct policy_size *sum, const struct policy_size *size,
                                        const struct policy_size *limit)
{
    for (enum policy_resource r = 0; r < POLICY_RESOURCE_NR; r++)
        if (sum->of[r] + size->of[r] > limit->of[r])
            return r;
    return POLICY_RESOURCE_NR;
}

bool policy_size_fits(const struct policy_size *sum, const struct policy_size *size, const struct policy_size *limit)
{
    return policy_size_excess(sum, size, limit) == POLICY_RESOURCE_NR;
}

uint64_t policy_size_cost(const struct policy_size *size)
{
    uint64_t cost = 0;

    for (enum policy_resource r = 0; r < POLICY_RESOURCE_NR; r++) {
        const uint64_t share = (uint64_t)size->of[r] * 1000000 / policy_class_limits[RT_POLICY_LARGE].of[r];

        if (share > cost)
            cost = share;
    }
    return cost;
}

uint64_t policy_size_nft_time(const struct policy_size *size)
{
    enum { ELEMENTS_PER_RULE = 4, RULES_PER_SET = 16 };
    const uint64_t elements = size->of[POLICY_CIDRS] + size->of[POLICY_MEMBERS];
    const uint64_t sets = size->of[POLICY_SELECTORS] + size->of[POLICY_CIDR_SETS];

    return size->of[POLICY_RULES] + elements / ELEMENTS_PER_RULE + sets * RULES_PER_SET;
}

enum rt_policy_class policy_size_class(const struct policy_size *size)
{
    for (enum rt_policy_class c = 0; c < RT_POLICY_LARGE; c++)
        if (policy_size_fits(&nothing, size, &policy_class_limits[c]))
            return c;
    return RT_POLICY_LARGE;
}

/* Another tenant can create the pods that a namespace selects, so its members must not make it lose. */
static uint64_t claim_cost(const struct policy_claim *claim)
{
    struct policy_size size = claim->size;

    size.of[POLICY_MEMBERS] = 0;
    return policy_size_cost(&size);
}

static int claim_compare(const void *left, const void *right)
{
    const struct policy_claim *a = left;
    const struct policy_claim *b = right;

    if (a->has_pods != b->has_pods)
        return a->has_pods ? -1 : 1;
    const uint64_t a_cost = claim_cost(a);
    const uint64_t b_cost = claim_cost(b);

    if (a_cost != b_cost)
        return a_cost < b_cost ? -1 : 1;
    return strcmp(a->name, b->name);
}

static void decide_claim(struct policy_claim *claim, struct policy_size *node, struct policy_size *small)
{
    claim->excess = policy_size_excess(node, &claim->size, &policy_node_limit);
    claim->class_ = policy_size_class(&claim->size);
    if (claim->class_ == RT_POLICY_SMALL && !policy_size_fits(small, &claim->size, &small_partition_limit))
        claim->class_ = RT_POLICY_MEDIUM;
    const bool fits = claim->excess == POLICY_RESOURCE_NR;

    if (!fits || (!claim->has_pods && claim->class_ != RT_POLICY_SMALL)) {
        claim->admission = claim->has_pods ? POLICY_CLOSED : POLICY_ABSENT;
        claim->class_ = RT_POLICY_SMALL;
        return;
    }
    claim->admission = POLICY_ADMITTED;
    policy_size_add(node, &claim->size);
    if (claim->class_ == RT_POLICY_SMALL)
        policy_size_add(small, &claim->size);
}

void policy_admit(struct policy_claim *claims, size_t len)
{
    struct policy_size node = nothing;
    struct policy_size small = nothing;

    if (len)
        qsort(claims, len, sizeof(*claims), claim_compare);
    for (size_t i = 0; i < len; i++)
        decide_claim(&claims[i], &node, &small);
}
