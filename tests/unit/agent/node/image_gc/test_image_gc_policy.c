/* SPDX-License-Identifier: Apache-2.0 */
#include "image_collector.h"

#include "fact.h"

#define MINUTE_MS INT64_C(60000)

static const struct config policy = { .image_gc_high_percent = 85,
                                      .image_gc_low_percent = 80,
                                      .image_gc_min_age_ms = 2 * MINUTE_MS };

/* A look at the images of this text ("a b c") while those of used are in use. */
static void look(struct image_uses *u, const char *here, const char *used, int64_t now_ms)
{
    AUTO(strv_free) char **ids = strv_split(here, ' ');
    AUTO(strv_free) char **busy = strv_split(used, ' ');
    struct rt_image images[8] = { { .id = NULL } };
    struct rt_image_list list = { images, strv_len(ids) };
    for (size_t i = 0; i < list.len; i++)
        images[i] = (struct rt_image){ .id = ids[i], .disk_bytes = 100 };
    image_uses_update(u, &list, busy, now_ms);
}

/* All that would go for space, in their order. */
static const char *order(struct image_uses *u, int64_t now_ms)
{
    static char text[64];
    const struct image_use *use;
    text[0] = '\0';
    while ((use = image_next_for_space(u, &policy, now_ms))) {
        (void)strncat(text, use->id, sizeof(text) - strlen(text) - 1);
        image_uses_keep(u, use->id);
    }
    return text;
}

FACT(the_longest_unused_image_goes_first_and_used_or_young_ones_stay)
{
    struct image_uses u = { .items = NULL };
    look(&u, "a b c d", "a b", 1 * MINUTE_MS);
    look(&u, "a b c d", "b c", 2 * MINUTE_MS);
    look(&u, "a b c d e", "b", 10 * MINUTE_MS);
    assert_string_equal(order(&u, 10 * MINUTE_MS), "dac"); /* never used, used at 1, at 2; b is in use, e is new */
    look(&u, "a b c d e", "", 11 * MINUTE_MS);
    assert_string_equal(order(&u, 13 * MINUTE_MS), "deacb");
    look(&u, "b", "", 14 * MINUTE_MS); /* another program has removed the others */
    assert_string_equal(order(&u, 14 * MINUTE_MS), "b");
    image_uses_forget(&u, "b");
    assert_int_equal(u.len, 0);
    image_uses_done(&u);
}

FACT(age_counts_once_the_agent_has_run_for_so_long)
{
    const struct config aging = { .image_gc_high_percent = 100, .image_gc_max_age_ms = 60 * MINUTE_MS };
    struct image_uses u = { .items = NULL };
    look(&u, "a b", "a", 100 * MINUTE_MS);
    assert_null(image_next_old(&u, &policy, 1000 * MINUTE_MS, 100 * MINUTE_MS)); /* not wanted */
    assert_null(image_next_old(&u, &aging, 160 * MINUTE_MS, 100 * MINUTE_MS));
    look(&u, "a b", "", 161 * MINUTE_MS);
    assert_string_equal(image_next_old(&u, &aging, 161 * MINUTE_MS, 100 * MINUTE_MS)->id, "b");
    image_uses_forget(&u, "b");
    assert_string_equal(image_next_old(&u, &aging, 161 * MINUTE_MS, 100 * MINUTE_MS)->id, "a");
    look(&u, "a", "a", 162 * MINUTE_MS);
    assert_null(image_next_old(&u, &aging, 162 * MINUTE_MS, 100 * MINUTE_MS));
    image_uses_done(&u);
}

FACT(from_the_high_mark_on_the_disk_comes_down_to_the_low_one)
{
    static const struct {
        int64_t available;
        int percent;
        int64_t to_free;
    } cases[] = { { 1000, 0, 0 }, { 160, 84, 0 }, { 150, 85, 50 }, { 0, 100, 200 } };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(image_disk_percent(1000, cases[i].available), cases[i].percent);
        assert_int_equal(image_bytes_to_free(&policy, 1000, cases[i].available), cases[i].to_free);
    }
}
