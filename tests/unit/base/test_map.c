/* SPDX-License-Identifier: Apache-2.0 */
#include "base/map.h"

#include "base/list.h"
#include "fact.h"

static int one = 1, two = 2;

FACT(keys_are_copied_and_values_replaced)
{
    AUTO(map_done) struct map m = MAP_INIT;
    char key[] = "key";
    size_t i = 0;
    assert_null(map_remove(&m, "a"));
    assert_false(map_next(&m, &i, NULL, NULL));
    assert_null(map_put(&m, key, &one));
    key[0] = 'x';
    assert_ptr_equal(map_get(&m, "key"), &one);
    assert_ptr_equal(map_put(&m, "key", &two), &one);
    assert_int_equal(map_len(&m), 1);
    assert_ptr_equal(map_remove(&m, "key"), &two);
    assert_null(map_get(&m, "key"));
}

FACT(iteration_follows_insertion_past_removals_and_its_body_may_remove_its_entry)
{
    AUTO(map_done) struct map m = MAP_INIT;
    char seen[16] = "";
    const char *key;
    size_t i = 0;
    for (const char *c = "zebra"; *c; c++)
        map_put(&m, (const char[]){ *c, '\0' }, &one);
    map_remove(&m, "b");
    map_put(&m, "b", &one);
    while (map_next(&m, &i, &key, NULL)) {
        strcat(seen, key);
        map_remove(&m, key);
    }
    assert_string_equal(seen, "zerab");
    assert_int_equal(map_len(&m), 0);
}

/* Against a plain array, with more churn than the map has room for without rebuilding. */
FACT(a_random_life_agrees_with_an_array)
{
    enum { KEYS = 200 };
    AUTO(map_done) struct map m = MAP_INIT;
    int values[KEYS];
    bool present[KEYS] = { false };
    unsigned random = 12345;
    size_t live = 0;
    for (int round = 0; round < 20000; round++) {
        char key[16];
        random = random * 1103515245u + 12345u;
        int k = (int)(random >> 16) % KEYS;
        (void)snprintf(key, sizeof(key), "pod-%d", k);
        assert_ptr_equal(map_get(&m, key), present[k] ? &values[k] : NULL);
        bool put = random & 0x8000;
        void *before = put ? map_put(&m, key, &values[k]) : map_remove(&m, key);
        assert_ptr_equal(before, present[k] ? &values[k] : NULL);
        live += (size_t)put - present[k];
        present[k] = put;
        assert_int_equal(map_len(&m), live);
        assert_true(m.len == 0 || m.len < m.slot_cap); /* a search always ends */
    }
    assert_true(m.slot_cap <= 4 * KEYS); /* holes do not make it grow */
}

FACT(an_iteration_may_remove_the_current_entry)
{
    struct map m = MAP_INIT;
    const char *key, *value;

    (void)map_put(&m, "a", xstrdup("first"));
    (void)map_put(&m, "b", xstrdup("second"));
    map_each_entry(key, value, &m)
        if (str_eq(value, "first"))
            free(map_remove(&m, key));
    assert_int_equal(map_len(&m), 1);
    map_each(value, &m)
        assert_string_equal(value, "second");
    map_destroy(&m, free);
    assert_int_equal(map_len(&m), 0);
}

struct item {
    struct list node;
};

static void item_unlink(struct item *item)
{
    list_remove(&item->node);
}

FACT(a_destroyed_list_is_empty)
{
    struct list all = LIST_INIT(all);
    struct item items[2];

    list_push_back(&all, &items[0].node);
    list_push_back(&all, &items[1].node);
    list_destroy(&all, struct item, node, item_unlink);
    assert_true(list_empty(&all));
}
