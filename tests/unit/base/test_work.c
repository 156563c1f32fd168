/* SPDX-License-Identifier: Apache-2.0 */
#include "base/work.h"

#include <pthread.h>

#include "base/loop.h"
#include "fact.h"

static struct loop *loop;
static pthread_t loop_thread;

static void make_loop(void)
{
    loop_thread = pthread_self();
    assert_int_equal(loop_new(&loop, NULL), 0);
}

static void free_loop(void)
{
    loop = loop_free(loop);
}
EACH_FACT(make_loop, free_loop);

struct greeting {
    struct work work;
    const char *name, *text;
    bool ran_elsewhere;
    unsigned *runs;
};

static int greet(void *request, struct err *err)
{
    struct greeting *g = request;

    g->ran_elsewhere = !pthread_equal(pthread_self(), loop_thread);
    if (g->runs)
        ++*g->runs;
    if (!g->name)
        return err_set(err, -EINVAL, "nobody to greet");
    g->text = arena_printf(g->work.arena, "hello %s", g->name);
    return 0;
}

static struct greeting *greeting_to(const char *name)
{
    struct greeting *g = work_new(sizeof(*g));

    g->name = arena_strdup(g->work.arena, name);
    return g;
}

static char result[64];

static void on_greeted(void *user, const struct err *err)
{
    const struct greeting *g = user;

    assert_true(pthread_equal(pthread_self(), loop_thread));
    assert_null(err);
    assert_true(g->ran_elsewhere);
    (void)snprintf(result, sizeof(result), "%s", g->text);
}

FACT(the_callback_sees_the_result_of_the_worker)
{
    struct greeting *g = greeting_to("world");

    result[0] = '\0';
    work_start(&g->work, loop, WORKER_RUNTIME, greet, on_greeted, g);
    assert_string_equal(result, "");
    loop_run(loop);
    assert_string_equal(result, "hello world");
}

static void on_failed(void *user, const struct err *err)
{
    err_copy(user, err);
}

FACT(a_failure_comes_with_its_error)
{
    struct greeting *g = greeting_to(NULL);
    struct err err = ERR_INIT;

    work_start(&g->work, loop, WORKER_DISK, greet, on_failed, &err);
    loop_run(loop);
    assert_int_equal(err.code, -EINVAL);
    assert_string_equal(err.msg, "nobody to greet");
}

static void never(void *user, const struct err *err)
{
    (void)user;
    (void)err;
    fail_msg("the callback ran after its owner was gone");
}

FACT(abandoned_work_completes_without_its_callback)
{
    struct list works = LIST_INIT(works);
    unsigned runs[3] = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(runs); i++) {
        struct greeting *g = greeting_to("nobody");
        g->runs = &runs[i];
        list_push_back(&works, &g->work.node);
        work_start(&g->work, loop, WORKER_RUNTIME, greet, never, NULL);
    }
    works_forget(&works);
    assert_true(list_empty(&works));
    worker_drain(loop);
    for (size_t i = 0; i < ARRAY_LEN(runs); i++)
        assert_int_equal(runs[i], 1);
}
