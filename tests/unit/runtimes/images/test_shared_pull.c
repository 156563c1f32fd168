/* SPDX-License-Identifier: Apache-2.0 */
/* How pulls wait for each other, with files of this machine as images. */
#include <fcntl.h>

#include "base/file.h"
#include "base/loop.h"
#include "base/subject.h"
#include "fact.h"
#include "images.h"

static struct loop *loop;
static struct rt_images *images;
static int pulled;

struct outcome {
    int calls, code;
};

static void on_done(void *user, const struct err *err, const void *result)
{
    struct outcome *o = user;
    assert_true(!err == !!result);
    o->calls++;
    o->code = err ? err->code : 0;
}

static void on_pulled(void *user)
{
    (void)user;
    pulled++;
}

static struct rt_op *pull(const char *name, struct outcome *o)
{
    const char *path = fact_path("%s", name);
    AUTO(free) char *image = xasprintf("file:%s", path);
    const struct rt_pull_request request = { .image = image };
    if (file_write_atomic(AT_FDCWD, path, "\0asm\1\0\0\0", 8, 0600, 0, NULL) < 0)
        fail_msg("%s cannot be written", path);
    *o = (struct outcome){ .calls = 0 };
    return images->ops->pull(images, &request, &(struct rt_call){ .done = on_done, .user = o });
}

static void wait_for(const struct outcome *o)
{
    for (int i = 0; o->calls == 0 && i < 3000; i++)
        (void)loop_once(loop, 20);
    assert_int_equal(o->calls, 1);
}

static void begin(unsigned pulls_max)
{
    const char *root = fact_path("images");
    const struct rt_images_opts opts = {
        .root = root, .unpack_path = "/bin/false", .local_modules = true, .pulls_max = pulls_max
    };
    struct err err = ERR_INIT;
    if (loop_new(&loop, &err) < 0 || rt_images_open(loop, &opts, &images, &err) < 0)
        fail_msg("%s", err.msg);
    pulled = 0;
    rt_images_on_pulled(images, on_pulled, NULL);
}

static void teardown(void)
{
    images = rt_images_close(images);
    loop = loop_free(loop);
}
EACH_FACT(NULL, teardown);

FACT(beyond_the_limit_they_wait_and_can_be_cancelled)
{
    struct outcome first, second, third;
    const struct images *m;
    begin(1);
    m = container_of(images, struct images, base);
    (void)pull("a.wasm", &first);
    rt_op_cancel(pull("b.wasm", &second));
    (void)pull("c.wasm", &third);
    assert_int_equal(m->pull_lane.taken, 1);
    wait_for(&second);
    assert_int_equal(second.code, -ECANCELED);
    wait_for(&first);
    assert_int_equal(first.code, 0);
    assert_int_equal(third.calls, 0);
    wait_for(&third);
    assert_int_equal(third.code, 0);
    assert_int_equal(pulled, 2);
    assert_int_equal(m->pull_lane.users, 0);
}

FACT(who_asks_for_the_same_shares_one_pull)
{
    struct outcome first, second, other;
    begin(2);
    rt_op_cancel(pull("a.wasm", &first)); /* who leaves does not end it for the others */
    (void)pull("a.wasm", &second);
    (void)pull("b.wasm", &other);
    wait_for(&second);
    wait_for(&other);
    assert_int_equal(first.code, -ECANCELED);
    assert_int_equal(second.code, 0);
    assert_int_equal(other.code, 0);
    assert_int_equal(pulled, 2);
}

FACT(what_waits_ends_with_the_service)
{
    struct outcome first, second;
    begin(1);
    (void)pull("a.wasm", &first);
    (void)pull("b.wasm", &second);
    (void)loop_once(loop, 0);
    images = rt_images_close(images);
    assert_int_equal(first.calls, 1);
    assert_int_equal(second.code, -ECANCELED);
}

static void pull_for(uint64_t subject, const char *name, struct outcome *outcome)
{
    SUBJECT_SCOPE(subject);

    (void)pull(name, outcome);
}

FACT(a_pull_does_not_wait_in_the_share_of_another_tenant)
{
    struct outcome first, queued, other;

    begin(2);
    const struct images *m = container_of(images, struct images, base);

    pull_for(1, "a.wasm", &first);
    pull_for(1, "b.wasm", &queued);
    assert_int_equal(m->pull_lane.taken, 1);
    pull_for(2, "b.wasm", &other);
    assert_int_equal(m->pull_lane.taken, 2);
    wait_for(&first);
    wait_for(&queued);
    wait_for(&other);
    assert_int_equal(first.code | queued.code | other.code, 0);
}
