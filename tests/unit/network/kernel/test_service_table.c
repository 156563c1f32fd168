/* SPDX-License-Identifier: Apache-2.0 */
/* What each change of the Services costs. tests/integration/network checks the rules against the kernel. */
#include "services/kernel/table.h"

#include "fact.h"

static const struct rt_services_config config = { .table = "t", .bridge = "b" };
static const struct ip_endpoint pods[] = { { { 4, { 10, 1, 0, 1 } }, 80 },
                                           { { 4, { 10, 1, 0, 2 } }, 80 },
                                           { { 4, { 10, 1, 0, 3 } }, 80 } };

struct cost {
    size_t nft_runs, messages, largest, sweeps;
};

static struct cost drain(struct service_table *t)
{
    struct service_change c = { .commands = BUF_TEXT, .transaction = NFT_TRANSACTION_INIT(1, "t") };
    struct cost cost = { .messages = 0 };

    while (service_table_next(t, &c)) {
        cost.nft_runs += c.commands.len > 0;
        cost.sweeps += c.flows.len > 0;
        cost.messages += c.transaction.len;
        cost.largest = c.transaction.len > cost.largest ? c.transaction.len : cost.largest;
        buf_done(&c.commands);
        nft_transaction_done(&c.transaction);
        conntrack_flows_done(&c.flows);
    }
    return cost;
}

static struct rt_frontend frontend(unsigned n, const struct ip_endpoint *endpoints, size_t len)
{
    return (struct rt_frontend){ .kind = RT_FRONTEND_CLUSTER_IP,
                                 .at = { { 4, { 10, 96, (uint8_t)(n >> 8), (uint8_t)n } }, 80 },
                                 .cluster = { endpoints, len } };
}

static void set(struct service_table *t, struct rt_frontend f)
{
    service_table_set(t, IP_ADDRESS_TEXT(&f.at.address), &f, 1);
}

FACT(services_share_their_chains_and_a_change_touches_only_its_elements)
{
    const struct ip_endpoint replaced[] = { pods[0], pods[2] };
    struct service_table t;

    service_table_init(&t, &config);
    for (unsigned i = 0; i < 3000; i++)
        set(&t, frontend(i, pods, 2));
    service_table_complete(&t);
    struct cost cost = drain(&t);
    assert_int_equal(cost.nft_runs, 1);
    assert_int_equal(cost.messages, 9000);
    assert_true(cost.largest < 3000);

    set(&t, frontend(7, pods, 2));
    assert_int_equal(drain(&t).messages, 0);
    set(&t, frontend(7, replaced, 2));
    cost = drain(&t);
    assert_int_equal(cost.messages, 2);
    assert_int_equal(cost.nft_runs + cost.sweeps, 0);

    for (int round = 0; round < 2; round++) { /* The chains for three endpoints stay. */
        set(&t, frontend(7, pods, 3));
        assert_int_equal(drain(&t).nft_runs, round == 0);
        set(&t, frontend(7, pods, 2));
        assert_int_equal(drain(&t).nft_runs, 0);
    }
    service_table_done(&t);
}

FACT(nothing_of_an_earlier_process_is_removed_before_all_services_are_known)
{
    const struct rt_frontend old = frontend(1, NULL, 0);
    const struct service_key key = service_key_of(&old);
    struct service_table t;

    service_table_init(&t, &config);
    service_table_adopt_object(&t, NFT_KIND_CHAIN, "old");
    for (int listed = 0; listed < 2; listed++)
        service_table_adopt_element(&t, &key, &(struct service_element){ .role = ROLE_UNSERVED });
    assert_int_equal(drain(&t).messages, 0);
    service_table_complete(&t);
    assert_int_equal(drain(&t).messages, 3); /* The element is deleted, and the chain is flushed and deleted. */
    service_table_done(&t);
}

enum { LARGE_FRONTENDS = 200, LARGE_ENDPOINTS = 1000 };

/* The last frontend has the address of frontend(0). */
static void set_large_service(struct service_table *t)
{
    static struct ip_endpoint endpoints[LARGE_ENDPOINTS];
    struct rt_frontend frontends[LARGE_FRONTENDS];

    for (unsigned i = 0; i < LARGE_ENDPOINTS; i++)
        endpoints[i] = (struct ip_endpoint){ pods[0].address, (uint16_t)(i + 1) };
    for (unsigned i = 0; i < LARGE_FRONTENDS; i++) {
        frontends[i] = frontend(LARGE_FRONTENDS - 1 - i, endpoints, LARGE_ENDPOINTS);
        frontends[i].kind = RT_FRONTEND_EXTERNAL_IP;
    }
    service_table_set(t, "large/service", frontends, LARGE_FRONTENDS);
}

FACT(a_tenant_does_not_wait_for_the_changes_of_another)
{
    static const struct ip_endpoint marked = { { 4, { 10, 77, 77, 77 } }, 80 };
    const struct rt_frontend small = frontend(0, &marked, 1);
    struct service_change c = { .commands = BUF_TEXT, .transaction = NFT_TRANSACTION_INIT(1, "t") };
    struct service_table t;

    service_table_init(&t, &config);
    set_large_service(&t);
    service_table_set(&t, "small/service", &small, 1);
    assert_true(service_table_next(&t, &c));
    assert_non_null(memmem(c.transaction.messages.data, c.transaction.messages.len, marked.address.bytes, 4));
    buf_done(&c.commands);
    nft_transaction_done(&c.transaction);
    service_table_done(&t);
}

FACT(the_table_catches_up_and_removes_unused_chains_while_a_tenant_keeps_changing)
{
    struct service_change c = { .commands = BUF_TEXT, .transaction = NFT_TRANSACTION_INIT(1, "t") };
    struct service_table t;
    int removals = 0;

    service_table_init(&t, &config);
    service_table_adopt_object(&t, NFT_KIND_CHAIN, "leftover");
    set_large_service(&t);
    service_table_complete(&t);
    assert_false(service_table_has_caught_up(&t));
    for (int i = 0; i < 200 && removals < 2; i++) {
        const bool had_caught_up = service_table_has_caught_up(&t);
        const struct buf *messages = &c.transaction.messages;

        set_large_service(&t);
        assert_true(service_table_next(&t, &c));
        if (messages->len && memmem(messages->data, messages->len, "leftover", strlen("leftover"))) {
            assert_true(had_caught_up);
            removals++;
        }
        buf_done(&c.commands);
        nft_transaction_done(&c.transaction);
    }
    assert_int_equal(removals, 2); /* It is flushed, and then deleted. */
    service_table_done(&t);
}

FACT(comparing_unchanged_frontends_takes_several_steps)
{
    struct service_change c = { .commands = BUF_TEXT, .transaction = NFT_TRANSACTION_INIT(1, "t") };
    struct service_table t;
    size_t steps = 0;

    service_table_init(&t, &config);
    set_large_service(&t);
    (void)drain(&t);
    set_large_service(&t);
    while (service_table_next(&t, &c))
        steps++;
    assert_int_equal(c.transaction.len + c.commands.len, 0);
    assert_true(steps >= 10);
    service_table_done(&t);
}
