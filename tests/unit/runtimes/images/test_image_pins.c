/* SPDX-License-Identifier: Apache-2.0 */
#include "preload.h"

#include "fact.h"

#define STAMP "100 5.000000000 a b.tar"

static char pin_of_two[] = "2 example.com/a:1 " STAMP, stamp[] = STAMP, replacement[] = "200 6.000000000 a b.tar";

static struct stored_image *image(const char *id, const char *tag)
{
    const struct image_record record = { .id = id, .config_digest = id, .tags = { &tag, 1 } };

    return stored_image_new("/root", &record, NULL, NULL);
}

static void add(struct image_set *set, struct stored_image *s)
{
    struct image_set next = image_set_with(set, s);

    image_set_done(set);
    *set = next;
}

static void pin(struct image_set *set, int count, const char *name, const char *archive)
{
    AUTO(free) char *text = xasprintf("%d %s %s", count, name, archive);

    add(set, stored_image_amendment(image_set_find(set, name), NULL, (char *[]){ text, NULL }));
}

static bool is_loaded(const struct image_set *set, char *archive)
{
    return preload_is_loaded(set, archive, (char *[]){ archive, NULL });
}

FACT(an_archive_is_loaded_while_all_of_its_images_are_pinned)
{
    struct image_set set = { .len = 0 };

    add(&set, image("sha256:1", "example.com/a:1"));
    add(&set, image("sha256:2", "example.com/b:1"));
    assert_false(is_loaded(&set, stamp));
    pin(&set, 2, "example.com/a:1", stamp);
    assert_false(is_loaded(&set, stamp));
    pin(&set, 2, "example.com/b:1", stamp);
    assert_true(is_loaded(&set, stamp));
    assert_false(is_loaded(&set, replacement));

    add(&set, image("sha256:1", "example.com/a:2")); /* A pull of the same image keeps the pin. */
    assert_true(image_set_find(&set, "example.com/a:1")->detail.image.pinned);
    struct image_set rest = image_set_without(&set, "sha256:2");
    assert_false(is_loaded(&rest, stamp));
    image_set_done(&rest);
    image_set_done(&set);
}

FACT(an_archive_is_loaded_again_when_the_one_that_took_its_tag_has_gone)
{
    static char newer[] = "300 7.000000000 newer.tar";
    struct image_set set = { .len = 0 };

    add(&set, image("sha256:1", "example.com/a:1"));
    pin(&set, 1, "example.com/a:1", stamp);
    add(&set, image("sha256:2", "example.com/a:1"));
    assert_true(is_loaded(&set, stamp)); /* A pull may move the tag. */
    pin(&set, 1, "example.com/a:1", newer);
    assert_true(preload_is_loaded(&set, stamp, (char *[]){ stamp, newer, NULL }));
    assert_false(is_loaded(&set, stamp));
    image_set_done(&set);
}

FACT(a_pin_outlives_its_archive_only_if_the_replacement_is_broken)
{
    AUTO(stored_image_unref) struct stored_image *plain = image("sha256:1", "example.com/a:1");
    AUTO(stored_image_unref)
    struct stored_image *pinned = stored_image_amendment(plain, NULL, (char *[]){ pin_of_two, NULL });
    char *const same[] = { stamp, NULL }, *const replaced[] = { replacement, NULL }, *const none[] = { NULL };
    const struct {
        char *const *stamps, *const *failed;
        size_t pins;
    } cases[] = { { same, none, 1 }, { none, none, 0 }, { replaced, none, 0 }, { replaced, replaced, 1 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(strv_free) char **pins = preload_current_pins(pinned, cases[i].stamps, cases[i].failed);

        assert_int_equal(strv_len(pins), cases[i].pins);
    }
}

FACT(an_amendment_does_not_bring_back_a_removed_image)
{
    AUTO(stored_image_unref) struct stored_image *removed = image("sha256:1", "example.com/a:1");
    struct image_set set = { .len = 0 };

    add(&set, stored_image_amendment(removed, NULL, (char *[]){ pin_of_two, NULL }));
    assert_int_equal(set.len, 0);
    image_set_done(&set);
}
