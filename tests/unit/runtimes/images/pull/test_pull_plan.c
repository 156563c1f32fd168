/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "fact.h"
#include "pull/pull_plan.h"

enum { LAYERS_MAX = 40, PULLS = 4, NONE = -1 };

/* Each letter is a layer, the lowest first: Blocked, Reading, Waiting, Done. A digit is a startable tar layer of that
 * size, and "b" is a startable blob. */
static int next_of(const char *text, unsigned reading, unsigned running)
{
    static const char letters[] = "?BRWD";
    const struct pull_slots slots = { reading, 4, running, 16 };
    struct plan_layer layers[LAYERS_MAX];
    const size_t len = strlen(text);
    for (size_t i = 0; i < len; i++) {
        const char *letter = strchr(letters, text[i]);
        layers[i] = (struct plan_layer){ .state = letter ? (enum plan_state)(letter - letters) : PLAN_STARTABLE,
                                         .is_tar = text[i] != 'b',
                                         .bytes = text[i] == 'b' ? 0 : text[i] - '0' };
    }
    const size_t next = pull_plan_next(layers, len, &slots);
    return next == len ? NONE : (int)next;
}

FACT(the_lowest_layer_starts_first_and_then_the_largest)
{
    assert_int_equal(next_of("1293", 0, 0), 0);
    assert_int_equal(next_of("R293", 1, 1), 2);
    assert_int_equal(next_of("R2R3", 2, 2), 3);
    assert_int_equal(next_of("R555", 1, 1), 1);
    assert_int_equal(next_of("RRRR", 4, 4), NONE);
    assert_int_equal(next_of("", 0, 0), NONE);
}

FACT(one_reader_keeps_working_upwards)
{
    assert_int_equal(next_of("W1R8", 1, 2), 1);
    assert_int_equal(next_of("D1R8", 1, 1), 1);
    assert_int_equal(next_of("B1R8", 2, 2), 1);
}

FACT(high_layers_get_only_half_of_the_running_slots)
{
    assert_int_equal(next_of("R119", 1, 7), 3);
    assert_int_equal(next_of("R119", 1, 8), 1);
    assert_int_equal(next_of("R119", 1, 16), NONE);
}

FACT(the_limits_hold_back_a_pull_that_is_reading)
{
    assert_int_equal(next_of("R293", 4, 4), NONE);
    assert_int_equal(next_of("D2R3", 4, 4), NONE);
    assert_int_equal(next_of("W293", 4, 5), NONE);
}

FACT(other_pulls_never_hold_back_a_layer_that_need_not_wait)
{
    assert_int_equal(next_of("1293", 9, 30), 0);
    assert_int_equal(next_of("D2W3", 9, 30), 1);
    assert_int_equal(next_of("D2R3", 3, 30), 1);
    assert_int_equal(next_of("Wb", 9, 30), 1);
    assert_int_equal(next_of("B2", 0, 30), NONE);
}

/* ---- pulls that share their lower layers, with events in a random order ---- */

struct world {
    struct pull_slots slots;
    struct plan_layer layers[PULLS][LAYERS_MAX];
    size_t len[PULLS], shared;
    uint64_t random;
};

static unsigned roll(struct world *w, unsigned sides)
{
    w->random = w->random * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(w->random >> 33) % sides;
}

static void set_state(struct world *w, size_t pull, size_t i, enum plan_state state)
{
    const enum plan_state before = w->layers[pull][i].state;
    const bool running = state == PLAN_READING || state == PLAN_WAITING;
    w->slots.reading += (unsigned)(state == PLAN_READING) - (unsigned)(before == PLAN_READING);
    w->slots.running += (unsigned)running - (unsigned)(before == PLAN_READING || before == PLAN_WAITING);
    for (size_t other = 0; i < w->shared && other < PULLS; other++)
        w->layers[other][i].state = running ? PLAN_BLOCKED : state;
    w->layers[pull][i].state = state;
}

/* Ends the reading or the waiting of one layer, and returns false if no layer can go on. */
static bool step(struct world *w)
{
    const unsigned first = roll(w, PULLS * LAYERS_MAX);
    for (unsigned k = 0; k < PULLS * LAYERS_MAX; k++) {
        const size_t at = (first + k) % (PULLS * LAYERS_MAX), pull = at / LAYERS_MAX, i = at % LAYERS_MAX;
        const enum plan_state state = i < w->len[pull] ? w->layers[pull][i].state : PLAN_DONE;
        if (state == PLAN_READING) /* Some attempts fail, and any of the pulls may repeat them. */
            set_state(w, pull, i, roll(w, 8) ? PLAN_WAITING : PLAN_STARTABLE);
        else if (state == PLAN_WAITING && (i == 0 || w->layers[pull][i - 1].state == PLAN_DONE))
            set_state(w, pull, i, PLAN_DONE);
        else
            continue;
        return true;
    }
    return false;
}

static void start_all(struct world *w)
{
    const unsigned first = roll(w, PULLS);
    for (size_t k = 0; k < PULLS; k++) {
        const size_t pull = (first + k) % PULLS;
        for (size_t i; (i = pull_plan_next(w->layers[pull], w->len[pull], &w->slots)) < w->len[pull];)
            set_state(w, pull, i, PLAN_READING);
    }
    assert_true(w->slots.reading <= w->slots.reading_max + PULLS);
    assert_true(w->slots.running <= w->slots.running_max + PULLS);
}

FACT(all_pulls_finish_within_the_limits)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct world w = { .random = seed };
        w.slots = (struct pull_slots){ .reading_max = 1 + roll(&w, 4), .running_max = 4 + roll(&w, 12) };
        w.shared = roll(&w, LAYERS_MAX / 2);
        for (size_t pull = 0; pull < PULLS; pull++) {
            w.len[pull] = w.shared + roll(&w, LAYERS_MAX / 2);
            for (size_t i = 0; i < w.len[pull]; i++)
                w.layers[pull][i] = (struct plan_layer){ PLAN_STARTABLE, true, roll(&w, 100) };
        }
        do
            start_all(&w);
        while (step(&w));
        for (size_t pull = 0; pull < PULLS; pull++)
            for (size_t i = 0; i < w.len[pull]; i++)
                assert_int_equal(w.layers[pull][i].state, PLAN_DONE);
    }
}

FACT(the_cause_of_a_failure_is_reported)
{
    static const struct {
        struct plan_failure failure;
        enum plan_outcome outcome;
    } cases[] = {
        { { .fetch_code = -ECONNRESET }, PLAN_REPORT_FETCH },
        { { .fetch_code = -ECONNRESET, .unpack_code = -ECANCELED }, PLAN_REPORT_FETCH },
        { { .fetch_code = -ECONNRESET, .unpack_code = -EINVAL, .may_retry_with_zlib = true }, PLAN_REPORT_FETCH },
        { { .fetch_code = -ECONNRESET, .unpack_code = -EINVAL, .unpack_ended_first = true }, PLAN_REPORT_UNPACK },
        { { .fetch_code = -EPIPE, .unpack_code = -ENOSPC }, PLAN_REPORT_UNPACK },
        { { .fetch_code = -EBADMSG, .unpack_code = -EINVAL, .unpack_ended_first = true, .may_retry_with_zlib = true },
          PLAN_REPORT_FETCH },
        { { .fetch_code = -EBADMSG, .unpack_code = -EINVAL, .has_next_source = true }, PLAN_NEXT_SOURCE },
        { { .unpack_code = -EBADMSG }, PLAN_REPORT_UNPACK },
        { { .unpack_code = -EINVAL, .may_retry_with_zlib = true }, PLAN_RETRY_WITH_ZLIB },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (pull_plan_outcome(&cases[i].failure) != cases[i].outcome)
            fail_msg("case %zu", i);
    assert_true(pull_plan_needs_digest(-EINVAL));
    assert_false(pull_plan_needs_digest(-ENOSPC));
}
