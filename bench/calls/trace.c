/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Linked into a build with -finstrument-functions-after-inlining: which functions the loop's thread enters and leaves,
 * from the first call of one to the next call of another. TRACE_FROM and TRACE_TO name them by their distance from the
 * program's beginning; TRACE_FILE takes such a distance for each function entered, and 0 for each one left. See run.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#define SILENT __attribute__((no_instrument_function))

enum { EVENTS_MAX = 1 << 24 };

void __cyg_profile_func_enter(void *function, void *caller);
void __cyg_profile_func_exit(void *function, void *caller);
extern const char __executable_start[];
static uint32_t events[EVENTS_MAX];
static size_t events_len;
static uintptr_t from, to;
static _Thread_local int traces;

SILENT static uintptr_t place_in(const char *name)
{
    const char *text = getenv(name);
    return text ? strtoul(text, NULL, 16) : 0;
}

SILENT __attribute__((constructor)) static void trace_begin(void)
{
    from = place_in("TRACE_FROM");
    to = place_in("TRACE_TO");
}

SILENT static void trace_end(void)
{
    FILE *file = fopen(getenv("TRACE_FILE"), "we");
    traces = 0;
    if (file && fwrite(events, sizeof(*events), events_len, file) == events_len)
        (void)fclose(file);
}

SILENT static void note(uintptr_t what)
{
    if (events_len < EVENTS_MAX)
        events[events_len++] = (uint32_t)what;
}

SILENT void __cyg_profile_func_enter(void *function, void *caller)
{
    uintptr_t at = (uintptr_t)function - (uintptr_t)__executable_start;
    (void)caller;
    if (from && at == from) {
        from = 0;
        traces = 1;
    } else if (traces && at == to) {
        trace_end();
    }
    if (traces)
        note(at);
}

SILENT void __cyg_profile_func_exit(void *function, void *caller)
{
    (void)function, (void)caller;
    if (traces)
        note(0);
}
