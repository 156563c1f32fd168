/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fair_queue.h"

#include <ctype.h>

#include "base/subject.h"
#include "fact.h"

/* A subject is a character. The lower-case letters are one tenant, the upper-case ones another, and '0' is none. */
struct item {
    struct list node;
    uint64_t subject;
    enum { ITEM_UNUSED, ITEM_WAITING, ITEM_HOLDING } state;
};

static struct fair_queue queue;
static struct item items[64];

static void begin(size_t slots, size_t per_tenant, size_t per_subject)
{
    fair_queue_init(&queue, (struct fair_limits){ slots, per_tenant, per_subject });
    for (int c = 'a'; c <= 'z'; c++) {
        subject_set_tenant((uint64_t)c, 1);
        subject_set_tenant((uint64_t)toupper(c), 2);
    }
}

static void push_item(struct item *item, char name)
{
    item->subject = name == '0' ? 0 : (uint64_t)name;
    item->state = ITEM_WAITING;
    fair_queue_push(&queue, item->subject, &item->node);
}

static void push(const char *names)
{
    for (size_t i = 0; names[i]; i++)
        push_item(&items[i], names[i]);
}

static void end_item(struct item *item)
{
    if (item->state == ITEM_WAITING)
        fair_queue_remove(&queue, item->subject, &item->node);
    if (item->state == ITEM_HOLDING)
        fair_queue_release(&queue, item->subject);
    item->state = ITEM_UNUSED;
}

static void end_all(void)
{
    for (size_t i = 0; i < ARRAY_LEN(items); i++)
        end_item(&items[i]);
    assert_true(fair_queue_is_idle(&queue));
}
EACH_FACT(NULL, end_all);

/* Returns the subjects of all items that get a slot. */
static const char *take_all(bool releases)
{
    static char names[ARRAY_LEN(items) + 1];
    size_t len = 0;

    for (struct list *node = fair_queue_take(&queue); node; node = fair_queue_take(&queue)) {
        struct item *item = list_entry(node, struct item, node);

        item->state = ITEM_HOLDING;
        names[len++] = (char)(item->subject ? item->subject : '0');
        if (releases)
            end_item(item);
    }
    names[len] = '\0';
    return names;
}

FACT(tenants_take_turns_and_so_do_their_subjects)
{
    begin(1, 1, 1);
    push("aaabbcAAA00");
    assert_string_equal(take_all(true), "aA0bA0cAaba");
}

FACT(a_subject_has_a_share_and_keeps_its_order)
{
    begin(9, 7, 3);
    push("aaaaaa");
    assert_string_equal(take_all(false), "aaa");
    end_item(&items[1]);
    assert_string_equal(take_all(false), "a");
    assert_int_equal(items[3].state, ITEM_HOLDING);
}

FACT(a_tenant_has_a_share_with_one_slot_for_each_further_subject)
{
    begin(9, 7, 3);
    push("aabbccddeeffgghh");
    assert_string_equal(take_all(false), "abcdefg");
    for (size_t i = 20; i < 24; i++)
        push_item(&items[i], 'A');
    assert_string_equal(take_all(false), "AA");
    end_item(&items[0]);
    assert_string_equal(take_all(false), "A");
    end_item(&items[2]);
    assert_string_equal(take_all(false), "h");
}

FACT(work_without_a_subject_may_hold_all_slots)
{
    begin(4, 2, 1);
    push("00000");
    assert_string_equal(take_all(false), "0000");
}

static size_t count_holding(uint64_t (*key)(uint64_t subject), uint64_t subject)
{
    size_t len = 0;

    for (size_t i = 0; i < ARRAY_LEN(items); i++)
        len += items[i].state == ITEM_HOLDING && key(items[i].subject) == key(subject);
    return len;
}

static uint64_t key_itself(uint64_t subject)
{
    return subject;
}

static uint64_t key_any(uint64_t subject)
{
    (void)subject;
    return 0;
}

FACT(an_item_waits_only_while_a_limit_is_reached)
{
    static const char names[] = "aaaabcdefAAB0";
    unsigned seed = 1;

    begin(7, 4, 2);
    for (int step = 0; step < 3000; step++) {
        struct item *changed = &items[(size_t)rand_r(&seed) % 16];

        if (changed->state == ITEM_UNUSED)
            push_item(changed, names[(size_t)rand_r(&seed) % strlen(names)]);
        else
            end_item(changed);
        (void)take_all(false);
        const size_t all = count_holding(key_any, 0);

        assert_in_range(all, 0, 7);
        for (const struct item *item = items; item < items + 16; item++) {
            const size_t own = count_holding(key_itself, item->subject);
            const size_t of_tenant = count_holding(subject_tenant, item->subject);
            const size_t limit = own > 0 ? 2 : 4;

            if (item->subject)
                assert_true(own <= 2 && of_tenant <= 4);
            if (item->state == ITEM_WAITING)
                assert_true(all == 7 || (item->subject && of_tenant >= limit));
        }
    }
}
