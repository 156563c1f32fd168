/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fact.h - a test is a fact with a body: FACT(what_holds) { … }. It needs no place in a list, and the program no
 * main().
 *
 * The facts of a file run in their order, those below EACH_FACT(setup, teardown) with these around each of them, and
 * all of them within ALL_FACTS(setup, teardown); either may be NULL. Setups assert what they need.
 * "build/tests/test_buf 'what*'" runs the facts whose names match.
 */
#pragma once

/* What nearly every test needs. cmocka wants the first four before it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

struct fact {
    int line;
    const char *name; /* NULL: a fixture */
    void (*run)(void);
    void (*setup)(void), (*teardown)(void);
    bool once;
    struct fact *next;
};

/* Takes a static fact; main() of fact.c runs them. */
void fact_add(struct fact *fact);

/* A folder of the fact's own: made when first asked for, removed with all that is in it behind the fact's teardown. One
 * that ALL_FACTS' setup asks for is there for all. */
const char *fact_folder(void);
/* "FOLDER/…": the last 16 answers stay as they are. */
const char *fact_path(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Writes a file there, and the folders on its way; returns its path. */
const char *fact_file(const char *name, const char *content);
/* The file there says this. */
void fact_file_says(const char *name, const char *content);

/*
 * Whatever is not checked must be skipped with one of these macros, which take a printf format. Each prints the line
 * "SKIP: CASE: REASON". In CI, that line fails the test unless tests/expected-skips.toml lists it.
 *
 * SKIP() ends the running fact. SKIP_PART() reports that the fact omits some of its checks, and returns.
 * SKIP_PROGRAM() ends the program with exit code 77, and uses the program's name as the case.
 */
#define SKIP(...)         (fact_print_skip(fact_running_name(), __VA_ARGS__), skip())
#define SKIP_PART(...)    fact_print_skip(fact_running_name(), __VA_ARGS__)
#define SKIP_PROGRAM(...) (fact_print_skip(program_invocation_short_name, __VA_ARGS__), exit(77))

/* The name of the running fact, or of the program while no fact runs. */
const char *fact_running_name(void);
void fact_print_skip(const char *name, const char *format, ...) __attribute__((format(printf, 2, 3)));

#define FACT(fact_name)                                       \
    static void fact_name(void);                              \
    FACT_ADD_(__LINE__, .name = #fact_name, .run = fact_name) \
    static void fact_name(void)
#define EACH_FACT(before, after)                            \
    FACT_ADD_(__LINE__, .setup = before, .teardown = after) \
    _Static_assert(1, "")
#define ALL_FACTS(before, after)                                          \
    FACT_ADD_(__LINE__, .setup = before, .teardown = after, .once = true) \
    _Static_assert(1, "")

#define FACT_ADD_(at, ...)                                                        \
    __attribute__((constructor)) static void FACT_PASTE_(fact_at_line_, at)(void) \
    {                                                                             \
        static struct fact fact = { .line = at, __VA_ARGS__ };                    \
        fact_add(&fact);                                                          \
    }
#define FACT_PASTE_(a, b) a##b

/* Starts a Python script, with up to two arguments: it says first on which ports it listens, and ends when its input
 * does, which is with this program. */
void fact_server(const char *const script[3], int *ports, size_t ports_len);

/* JSON that is written with single quotes; there until the fact ends. */
const char *fact_json(const char *text);

/* A struct or an array within a row of a table: the row keeps to its line. */
#define GROUP(...)  \
    {               \
        __VA_ARGS__ \
    }
