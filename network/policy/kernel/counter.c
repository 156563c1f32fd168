/* SPDX-License-Identifier: Apache-2.0 */
#include "policy/kernel/counter.h"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <unistd.h>

#include "kernel/nft_transaction.h"
#include "policy/kernel/rules.h"

void policy_counter_update(struct policy_counter *c, const char *table)
{
    uint64_t reading = 0;

    if (nft_chain_packets(&c->socket, NFPROTO_INET, table, POLICY_DROP_CHAIN, &reading) < 0)
        return;
    if (c->has_reading && reading > c->last_reading)
        c->total += reading - c->last_reading;
    c->last_reading = reading;
    c->has_reading = true;
}

void policy_counter_restart(struct policy_counter *c)
{
    c->last_reading = 0;
    c->has_reading = true;
}

void policy_counter_rebase(struct policy_counter *c, const char *table)
{
    c->has_reading = false;
    policy_counter_update(c, table);
}

void policy_counter_done(struct policy_counter *c)
{
    if (c->socket >= 0)
        (void)close(c->socket);
    c->socket = -1;
}
