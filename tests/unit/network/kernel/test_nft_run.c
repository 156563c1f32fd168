/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <sys/stat.h>

#include "base/fiber.h"
#include "base/loop.h"
#include "fact.h"
#include "kernel/nft.h"

FACT(waiting_batches_share_a_run)
{
    static const struct {
        const char *waiting[4]; /* from '=' on: made anew as a whole */
        bool alone;
        size_t joined;
        const char *text;
    } rows[] = {
        { { NULL }, false, 0, "" },
        { { "a\n" }, false, 1, "a\n" },
        { { "a\n", "b\n", "c\n" }, false, 3, "a\nb\nc\n" },
        { { "a\n", "b\n", "c\n" }, true, 1, "a\n" }, /* they have failed together */
        { { "a\n", "=b\n", "c\n" }, false, 3, "=b\nc\n" },
        { { "=a\n", "=b\n" }, true, 1, "=a\n" },
        { { "12345\n", "12\n", "3\n" }, false, 2, "12345\n12\n" }, /* no longer than one may be */
        { { "12345\n", "=2345\n" }, false, 2, "=2345\n" },
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct nft_batch batches[ARRAY_LEN(rows[i].waiting)] = { 0 };
        struct list waiting = LIST_INIT(waiting), running = LIST_INIT(running);
        AUTO(buf_done) struct buf text = BUF_INIT(10);
        size_t joined = 0;
        for (size_t j = 0; rows[i].waiting[j]; j++) {
            batches[j].text = (char *)rows[i].waiting[j];
            batches[j].whole = batches[j].text[0] == '=';
            list_push_back(&waiting, &batches[j].node);
        }
        nft_run_join(&waiting, rows[i].alone, &running, &text);
        for (; !list_empty(&running); joined++) {
            assert_ptr_equal(list_first(&running, struct nft_batch, node), &batches[joined]);
            list_remove(&batches[joined].node);
        }
        if (joined != rows[i].joined || !str_eq(buf_str(&text), rows[i].text))
            fail_msg("row %zu: %zu, %s", i, joined, buf_str(&text));
    }
}

struct change {
    struct nft_batch batch;
    char said[64];
};

static void on_answer(struct nft_batch *b, const struct err *err)
{
    struct change *c = container_of(b, struct change, batch);
    assert_string_equal(c->said, "");
    (void)snprintf(c->said, sizeof(c->said), "%s", err ? strrchr(err->msg, ' ') : "done");
}

FACT(batches_that_fail_together_get_their_own_errors)
{
    static const char *const texts[] = { "first\n", "good\n", "bad one\n", "fine\n", "bad two\n" };
    static const char *const answers[] = { "done", "done", " one", "done", " two" };
    struct change changes[ARRAY_LEN(texts)] = { 0 };
    struct nft_runner r;
    struct loop *loop;
    const char *program = fact_file("nft", "#!/bin/sh\ncd ${0%/*}; echo >>runs; ! grep bad >&2\n");
    assert_int_equal(chmod(program, 0700), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
    nft_runner_init(&r, loop, program, NULL);
    nft_run(&r, &changes[0].batch, xstrdup(texts[0]), on_answer);
    while (list_empty(&r.running))
        (void)loop_once(loop, -1);
    for (size_t i = 1; i < ARRAY_LEN(texts); i++)
        nft_run(&r, &changes[i].batch, xstrdup(texts[i]), on_answer);
    loop_run(loop);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_string_equal(changes[i].said, answers[i]);
    fact_file_says("runs", "\n\n\n\n\n\n"); /* the first, the four together, each of them */
    nft_runner_done(&r);
    (void)loop_free(loop);
}

FACT(an_empty_batch_starts_no_program)
{
    struct change change = { 0 };
    struct nft_runner r;
    struct loop *loop;
    assert_int_equal(loop_new(&loop, NULL), 0);
    nft_runner_init(&r, loop, "/bin/false", NULL);
    nft_run(&r, &change.batch, xstrdup(""), on_answer);
    loop_run(loop);
    assert_string_equal(change.said, "done");
    nft_runner_done(&r);
    (void)loop_free(loop);
}

struct last_wish {
    struct nft_batch batch;
    struct nft_runner **runner;
    int *answers;
};

static void end_runner(struct nft_batch *b, const struct err *err)
{
    struct last_wish *w = container_of(b, struct last_wish, batch);
    assert_null(err);
    ++*w->answers;
    nft_runner_done(*w->runner);
    memset(*w->runner, 0xff, sizeof(**w->runner));
    free(TAKE_PTR(*w->runner));
}

FACT(the_first_of_several_answers_may_end_the_runner)
{
    struct nft_runner *r = xmalloc(sizeof(*r));
    struct last_wish wishes[3];
    struct loop *loop;
    int answers = 0;
    assert_int_equal(loop_new(&loop, NULL), 0);
    nft_runner_init(r, loop, "true", NULL);
    for (size_t i = 0; i < ARRAY_LEN(wishes); i++) {
        wishes[i] = (struct last_wish){ .runner = &r, .answers = &answers };
        nft_run(r, &wishes[i].batch, xstrdup("a\n"), end_runner);
    }
    loop_run(loop);
    assert_int_equal(answers, 1);
    for (size_t i = 1; i < ARRAY_LEN(wishes); i++)
        free(wishes[i].batch.text);
    (void)loop_free(loop);
}

struct application {
    struct nft_runner *runner;
    const char *text, *retry; /* The retry supersedes all earlier batches. */
    int result;
};

static void apply_and_retry(void *user)
{
    struct application *a = user;

    a->result = nft_apply(a->runner, xstrdup(a->text), false, NULL);
    if (a->result < 0 && a->retry)
        a->result = nft_apply(a->runner, xstrdup(a->retry), true, NULL);
}

FACT(the_retry_of_a_fiber_supersedes_the_waiting_batches)
{
    const char *program = fact_file("nft", "#!/bin/sh\ncd ${0%/*}; ! tee -a input | grep bad >&2\n");
    struct nft_runner r;
    struct application first = { &r, "bad\n", "retry\n", 1 }, second = { &r, "waiting\n", NULL, 1 };
    struct loop *loop;
    assert_int_equal(chmod(program, 0700), 0);
    assert_int_equal(loop_new(&loop, NULL), 0);
    nft_runner_init(&r, loop, program, NULL);
    fiber_spawn(NULL, loop, "first", apply_and_retry, &first);
    while (list_empty(&r.running))
        (void)loop_once(loop, -1);
    fiber_spawn(NULL, loop, "second", apply_and_retry, &second);
    loop_run(loop);
    assert_int_equal(first.result, 0);
    assert_int_equal(second.result, 0);
    fact_file_says("input", "bad\nretry\n");
    nft_runner_done(&r);
    (void)loop_free(loop);
}

FACT(a_cancelled_fiber_outlives_its_runner)
{
    struct nft_runner *r = xmalloc(sizeof(*r));
    struct application running = { r, "a\n", NULL, 1 }, waiting = running;
    struct fiber_group group = { 0 };
    struct loop *loop;
    assert_int_equal(loop_new(&loop, NULL), 0);
    nft_runner_init(r, loop, "true", NULL);
    fiber_spawn(&group, loop, "running", apply_and_retry, &running);
    while (list_empty(&r->running))
        (void)loop_once(loop, -1);
    fiber_spawn(&group, loop, "waiting", apply_and_retry, &waiting);
    fiber_group_cancel(&group);
    nft_runner_done(r);
    free(r);
    loop_run(loop);
    assert_int_equal(running.result, -ECANCELED);
    assert_int_equal(waiting.result, -ECANCELED);
    (void)loop_free(loop);
}
