/* SPDX-License-Identifier: Apache-2.0 */
#include "bridge_masquerade.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

int bridge_masquerade_init(struct bridge_masquerade *m, struct rt_strings configured, struct err *err)
{
    *m = (struct bridge_masquerade){ .exempt = xcalloc(configured.len + 1, sizeof(*m->exempt)) };
    for (size_t i = 0; i < configured.len; i++)
        if (address_cidr_parse(configured.items[i], &m->exempt[m->configured_len++]) < 0)
            return err_set(err, -EINVAL, "network: non-masquerade CIDR \"%.64s\": expected an IPv4 CIDR",
                           configured.items[i]);
    return 0;
}

void bridge_masquerade_done(struct bridge_masquerade *m)
{
    free(m->exempt);
    *m = (struct bridge_masquerade){ .exempt = NULL };
}

static int compare_cidrs(const void *a, const void *b)
{
    const struct address_cidr *x = a, *y = b;

    return x->network != y->network ? (x->network > y->network ? 1 : -1) : (int)x->prefix_len - (int)y->prefix_len;
}

/* A pod CIDR must be valid as a bridge's range, because no route leads to any other. */
static bool parse_pod_cidr(const char *text, struct address_cidr *ret)
{
    struct address_range range;

    if (!text || address_range_parse(text, &range, NULL) < 0)
        return false;
    *ret = (struct address_cidr){ range.network, range.prefix_len };
    return true;
}

bool bridge_masquerade_set_peers(struct bridge_masquerade *m, const char *routed_cidr, struct rt_strings peer_cidrs)
{
    struct bridge_masquerade next = { .configured_len = m->configured_len };
    const bool is_routed = parse_pod_cidr(routed_cidr, &next.routed);

    next.exempt = xcalloc(m->configured_len + peer_cidrs.len + 1, sizeof(*next.exempt));
    memcpy(next.exempt, m->exempt, m->configured_len * sizeof(*next.exempt));
    struct address_cidr *peers = next.exempt + next.configured_len;
    for (size_t i = 0; is_routed && i < peer_cidrs.len; i++)
        next.peers_len += parse_pod_cidr(peer_cidrs.items[i], &peers[next.peers_len]);
    qsort(peers, next.peers_len, sizeof(*peers), compare_cidrs);
    const bool changed =
        next.peers_len != m->peers_len ||
        (next.peers_len > 0 && (compare_cidrs(&next.routed, &m->routed) != 0 ||
                                memcmp(peers, m->exempt + m->configured_len, next.peers_len * sizeof(*peers)) != 0));
    free(m->exempt);
    *m = next;
    return changed;
}

size_t bridge_masquerade_exempt_len(const struct bridge_masquerade *m, const struct address_range *range)
{
    const bool is_routed = m->routed.network == range->network && m->routed.prefix_len == range->prefix_len;

    return m->configured_len + (is_routed ? m->peers_len : 0);
}
