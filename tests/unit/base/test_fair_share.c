/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fair_share.h"

#include "fact.h"

static size_t consume(void *user, const struct fair_share_item *item, size_t available)
{
    const size_t taken = item->size < available ? item->size : available;

    buf_printf(user, "%s%zu ", item->tenant, taken);
    return taken;
}

static void assert_division(size_t capacity, size_t tenant_max, const char *expected)
{
    struct fair_share_item items[] = {
        { .tenant = "a", .size = 900 }, { .tenant = "b", .size = 500 }, { .tenant = "c", .size = 6 },
        { .tenant = "a", .size = 1 },   { .tenant = "c", .size = 4 },
    };
    AUTO(buf_done) struct buf taken = BUF_TEXT;

    fair_share_divide(&(struct fair_share){ capacity, tenant_max, consume, &taken }, items, ARRAY_LEN(items));
    assert_string_equal(buf_str(&taken), expected);
}

FACT(everything_is_served_if_the_sum_fits)
{
    assert_division(1411, 1411, "c4 c6 b500 a1 a900 ");
}

FACT(large_tenants_share_what_the_small_ones_leave)
{
    assert_division(110, 110, "c4 c6 b50 a1 a49 ");
    assert_division(110, 20, "c4 c6 b20 a1 a19 ");
}
