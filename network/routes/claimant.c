/* SPDX-License-Identifier: Apache-2.0 */
#include "claimant.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"
#include "k8s/client.h"

/* By then, a controller manager has assigned its range, and nodes that joined together have seen each other. */
enum { CLAIM_SETTLE_MS = 2000 };

static void claimant_on_settled(struct loop_timer *t)
{
    struct claimant *c = container_of(t, struct claimant, timer);
    AUTO(free) char *usable = TAKE_PTR(c->pending);

    c->opts->on_claim(c->opts->user, usable, NULL);
}

void claimant_init(struct claimant *c, const struct routes_opts *opts)
{
    *c = (struct claimant){ .opts = opts,
                            .settings = { .configured = pod_ranges_parse(opts->configured_cidrs),
                                          .overrides_spec = opts->overrides_spec,
                                          .pool = pod_ranges_parse(opts->cidr_pool) } };
    loop_timer_init(&c->timer, k8s_client_loop(opts->client), "pod CIDR claim", claimant_on_settled);
}

void claimant_set_node(struct claimant *c, const struct k8s_node *node)
{
    c->has_node = true;
    c->self = (struct peer){ .has_spec_ranges = !str_empty(node->spec.pod_cidr) || node->spec.pod_cidrs.len > 0 };
    for (enum rt_route_family f = 0; f < RT_ROUTE_FAMILY_NR; f++)
        c->self.family[f].address = peer_internal_ip(node->status.addresses.items, node->status.addresses.len, f);
}

void claimant_apply(struct claimant *c, const struct claim *claim)
{
    const struct pod_ranges usable = pod_ranges_parse(claim->usable);
    const bool is_change = claim->usable && !pod_ranges_equal(&usable, &c->settings.in_use);

    if (is_change && str_eq(claim->usable, c->pending))
        return;
    free(TAKE_PTR(c->pending));
    loop_timer_stop(&c->timer);
    if (!is_change) {
        c->opts->on_claim(c->opts->user, claim->usable, claim->refusal);
        return;
    }
    c->pending = xstrdup(claim->usable);
    loop_timer_start(&c->timer, CLAIM_SETTLE_MS);
}

void claimant_decide_alone(struct claimant *c)
{
    AUTO(local_addresses_done) struct local_addresses addresses = { .len = 0 };
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct claim_input in = { .settings = &c->settings,
                              .node_name = c->opts->node_name,
                              .self = &c->self,
                              .is_unverified = true,
                              .addresses = &addresses };

    if (!c->has_node)
        return;
    if (local_addresses_list(AF_UNSPEC, &addresses, NULL) < 0) /* The watch's next attempt calls this again. */
        return;
    in.api_servers = k8s_client_peers(c->opts->client, &in.api_servers_len);
    const struct claim claim = claim_decide(&in, arena);
    claimant_apply(c, &claim);
}
