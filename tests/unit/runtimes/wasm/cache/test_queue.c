/* SPDX-License-Identifier: Apache-2.0 */
#include "cache_private.h"
#include "fact.h"

enum { SMALL, LARGE };

static struct compile_queue q;
static struct queue_item t[32];

static void setup(void)
{
    queue_init(&q);
    for (size_t i = 0; i < ARRAY_LEN(t); i++)
        queue_item_init(&t[i]);
}

static void teardown(void)
{
    for (size_t i = 0; i < ARRAY_LEN(t); i++)
        queue_remove(&q, &t[i]);
    assert_true(list_empty(&q.waiting));
}
EACH_FACT(setup, teardown);

static void ask(int i, const char *tenant, int size)
{
    t[i].large = size == LARGE;
    queue_add(&q, &t[i], tenant);
}

#define assert_next(i) assert_ptr_equal(queue_next(&q), &t[i])
#define assert_wait()  assert_null(queue_next(&q))

FACT(a_small_module_does_not_wait_for_large_ones)
{
    for (int i = 0; i < 10; i++)
        ask(i, "shop", LARGE);
    assert_next(0);
    assert_next(1);
    assert_wait();
    ask(10, "shop", SMALL);
    assert_next(10);
    ask(11, "bank", SMALL);
    assert_next(11);
    queue_remove(&q, &t[0]);
    assert_next(2);
}

FACT(one_tenant_never_has_all_places)
{
    for (int i = 0; i < 10; i++)
        ask(i, "shop", SMALL);
    for (int i = 0; i < LIMIT_WASM_COMPILE_TENANT; i++)
        assert_next(i);
    assert_wait();
    ask(10, "bank", LARGE);
    assert_next(10);
    ask(11, "bank", SMALL);
    assert_wait(); /* all places are taken */
}

FACT(tenants_take_turns)
{
    for (int i = 0; i < 10; i++)
        ask(i, "shop", LARGE);
    assert_next(0);
    assert_next(1);
    for (int i = 10; i < 13; i++)
        ask(i, "bank", LARGE);
    const int order[] = { 10, 2, 11, 3, 12, 4 };
    int done = 0, running[2] = { 0, 1 };
    for (size_t i = 0; i < ARRAY_LEN(order); i++) {
        queue_remove(&q, &t[running[done]]);
        assert_next(order[i]);
        assert_wait();
        running[done] = order[i];
        done = !done;
    }
}

FACT(a_second_tenant_can_move_a_module_up)
{
    for (int i = 0; i < 10; i++)
        ask(i, "shop", LARGE);
    assert_next(0);
    assert_next(1);
    ask(9, "bank", LARGE);
    ask(9, "shop", LARGE); /* and nobody puts it back */
    queue_remove(&q, &t[0]);
    assert_next(9);
}

FACT(an_overtaking_module_does_not_move_the_queue)
{
    for (int i = 0; i < 10; i++)
        ask(i, "shop", LARGE);
    assert_next(0);
    assert_next(1);
    ask(10, "shop", SMALL); /* last in line, and begins */
    assert_next(10);
    ask(11, "bank", LARGE);
    queue_remove(&q, &t[0]);
    assert_next(11);
}
