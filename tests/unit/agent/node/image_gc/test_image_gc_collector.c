/* SPDX-License-Identifier: Apache-2.0 */
/* Against a runtime in memory, and this machine's disk: it is always fuller than nothing. */
#include "image_collector.h"

#include "base/loop.h"
#include "fact.h"
#include "fake/fake.h"

struct world {
    struct loop *loop;
    struct rt_fake *fake;
    struct config config;
    char **events; /* "Reason" */
    size_t wanted;
    char *of_finished_pod; /* an image ID, or NULL */
    struct rt_images_ops ops;
    struct rt_call discard; /* The test ends this call. */
    size_t rounds;          /* that have reached the list of images */
};
static struct world *w;

static void on_event(void *user, const char *type, const char *reason, const char *message)
{
    (void)user;
    assert_string_equal(type, "Warning");
    assert_true(message[0]);
    strv_push(&w->events, reason);
    if (strv_len(w->events) == w->wanted)
        loop_stop(w->loop);
}

static void setup(void)
{
    static const struct rt_fake_script script = { .present = true };
    w = NEW(struct world);
    static char root[] = "/";
    struct err err = ERR_INIT;
    assert_int_equal(loop_new(&w->loop, &err), 0);
    assert_int_equal(rt_fake_new(w->loop, &w->fake, &err), 0);
    rt_fake_script(w->fake, "one", &script);
    rt_fake_script(w->fake, "two", &script);
    w->config = (struct config){ .root_dir = root, .state_dir = root, .image_gc_high_percent = 0 };
    w->events = strv_new();
}

static void teardown(void)
{
    rt_fake_free(w->fake);
    loop_free(w->loop);
    strv_free(w->events);
    free(w->of_finished_pod);
    free(w);
}
EACH_FACT(setup, teardown);

static void list_used(void *user, bool with_finished, char ***ids)
{
    (void)user;
    w->rounds++;
    if (with_finished && w->of_finished_pod)
        strv_push(ids, w->of_finished_pod);
}

static struct image_collector *start(void)
{
    const struct image_collector_opts opts = { .loop = w->loop,
                                               .config = &w->config,
                                               .runtime = rt_fake_runtime(w->fake),
                                               .record = on_event,
                                               .list_used = list_used,
                                               .user = w };
    opts.runtime->images_dir = opts.config->state_dir;
    return image_collector_new(&opts);
}

static void ignore(void *user)
{
    (void)user;
}

static void stop(void *user)
{
    struct world *world = user;
    loop_stop(world->loop);
}

FACT(too_little_space_after_removing_all_unused_images_is_reported)
{
    w->wanted = 1;
    struct image_collector *c = start();
    loop_run(w->loop);
    assert_int_equal(rt_fake_counts(w->fake).images, 0);
    assert_string_equal(w->events[0], "FreeDiskSpaceFailed");
    w->wanted = 2; /* the second time in a row it is a failure of collection, too */
    rt_fake_faults(w->fake, &(struct rt_fake_faults){ .runtime_down = "down" });
    image_collector_empty(c, ignore, NULL);
    loop_run(w->loop);
    assert_string_equal(w->events[1], "ImageGCFailed");
    image_collector_free(c);
}

FACT(all_unused_images_go_at_once_when_somebody_needs_the_room)
{
    w->config.image_gc_high_percent = 100; /* nothing is collected without that */
    struct image_collector *c = start();
    image_collector_empty(c, stop, w);
    loop_run(w->loop);
    assert_int_equal(rt_fake_counts(w->fake).images, 0);
    assert_int_equal(strv_len(w->events), 0);
    image_collector_free(c);
}

static void on_status(void *user, const struct err *err, const void *result)
{
    assert_null(err);
    w->of_finished_pod = xstrdup(((const struct rt_image *)result)->id);
    stop(user);
}

static struct rt_op *hold_discard(struct rt_images *images, const struct rt_call *call)
{
    (void)images;
    w->discard = *call;
    loop_stop(w->loop);
    return NULL;
}

static void offer_discard(void)
{
    struct rt_images *images = rt_fake_runtime(w->fake)->images;

    w->ops = *images->ops;
    w->ops.discard_partial = hold_discard;
    images->ops = &w->ops;
}

static void end_discard(void)
{
    assert_non_null(w->discard.done);
    assert_int_equal(w->rounds, 0);
    w->discard.done(w->discard.user, NULL, NULL);
}

FACT(partial_downloads_go_before_images_above_the_threshold)
{
    offer_discard();
    w->wanted = 1;
    struct image_collector *c = start();
    loop_run(w->loop);
    end_discard();
    loop_run(w->loop);
    assert_int_equal(rt_fake_counts(w->fake).images, 0);
    image_collector_free(c);
}

FACT(disk_pressure_waits_until_the_partial_downloads_are_gone)
{
    offer_discard();
    w->config.image_gc_high_percent = 100;
    struct image_collector *c = start();
    image_collector_empty(c, stop, w);
    loop_run(w->loop);
    end_discard();
    loop_run(w->loop);
    assert_int_equal(rt_fake_counts(w->fake).images, 0);
    image_collector_free(c);
}

FACT(a_collector_may_be_freed_while_partial_downloads_are_removed)
{
    offer_discard();
    struct image_collector *c = start();
    loop_run(w->loop);
    image_collector_free(c);
    end_discard();
    assert_int_equal(w->rounds, 0);
}

FACT(the_image_of_a_finished_pod_goes_only_under_disk_pressure)
{
    struct rt_images *images = rt_fake_runtime(w->fake)->images;

    (void)images->ops->status(images, "one", &(struct rt_call){ .done = on_status, .user = w });
    loop_run(w->loop);
    w->wanted = 1;
    struct image_collector *c = start();
    loop_run(w->loop);
    assert_int_equal(rt_fake_counts(w->fake).images, 1);
    image_collector_empty(c, stop, w);
    loop_run(w->loop);
    assert_int_equal(rt_fake_counts(w->fake).images, 0);
    image_collector_free(c);
}
