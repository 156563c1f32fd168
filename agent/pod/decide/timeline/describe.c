/* SPDX-License-Identifier: Apache-2.0 */
/* describe.c - writes a timeline as text, and finds the largest wait in it that the pod's owner can remove. */
#include <stdlib.h>

#include "base/mem.h"
#include "base/minmax.h"
#include "base/str.h"
#include "decide/timeline.h"

enum {
    NOTABLE_WAIT_MS = 500,
    FIRST_CHECK_MS = 500, /* A probe that passes this soon after its initial delay has passed at its first check. */
};

struct step_words {
    const char *name;
    const char *remedy; /* NULL: the owner cannot shorten the step */
};

static const struct step_words pod_step_words[TIMELINE_POD_STEP_NR] = {
    [TIMELINE_ADMISSION] = { "admission", NULL },
    [TIMELINE_OBJECTS] = { "ConfigMaps, Secrets and other objects", NULL },
    [TIMELINE_VOLUMES] = { "volumes", "the pod's events name the volume; for a disk with many files, set "
                                      "fsGroupChangePolicy: OnRootMismatch" },
    [TIMELINE_DEVICES] = { "devices", NULL },
    [TIMELINE_SANDBOX] = { "sandbox and network", NULL },
    [TIMELINE_POLICY_RULES] = { "rules of its NetworkPolicies", NULL },
    [TIMELINE_ADDRESS] = { "publication of its address", NULL },
    [TIMELINE_READINESS_GATES] = { "readiness gates", "check the controller that sets their conditions" },
};

static const struct step_words container_step_words[TIMELINE_CONTAINER_STEP_NR] = {
    [TIMELINE_BACKOFF] = { "restart back-off", "find out why it exits, from the log of its previous run" },
    [TIMELINE_PREFETCH] = { "image pull, ahead of its turn", NULL },
    [TIMELINE_PULL] = { "image pull", "use a smaller image or a closer registry, or pull it before the rollout" },
    [TIMELINE_CREATE] = { "creation", NULL },
    [TIMELINE_START] = { "start of the process", NULL },
    [TIMELINE_RUN] = { "run until its exit", "shorten it, or run it once in a Job instead of in each pod" },
    [TIMELINE_STARTUP_PROBE] = { "until its startup probe passes", NULL },
    [TIMELINE_READINESS_PROBE] = { "until its readiness probe passes", NULL },
};

static const struct step_words hook_words = { "start of the process, and postStart hook",
                                              "shorten the hook, or let a startup probe do its waiting" };
static const struct step_words failed_pull_words = { "image pull, with failures and their back-off",
                                                     "correct the error that the pod's events report" };
static const struct step_words listening_words = { "until it listens", NULL };

static double ns_to_seconds(int64_t ns)
{
    return (double)ns / NS_PER_S;
}

static int64_t span_end_or_now(const struct timeline_span *span, const struct now *now)
{
    return span->end_boot_ns ? span->end_boot_ns : now->boot_ns;
}

static const char *container_noun(const struct container_ref *c)
{
    if (c->kind == CONTAINER_INIT)
        return "init container";
    return c->kind == CONTAINER_SIDECAR ? "sidecar" : "container";
}

/* ---- The rows ---- */

struct timeline_row {
    struct timeline_span span;
    const struct step_words *words;
    struct container_ref container; /* Its spec is NULL for a step of the pod. */
    size_t position;
};

struct timeline_rows {
    struct timeline_row *items;
    size_t len, cap;
};

static void timeline_rows_add(struct timeline_rows *rows, struct timeline_span span, const struct step_words *words,
                              struct container_ref container)
{
    if (!span.begin_boot_ns)
        return;
    rows->items = xgrow(rows->items, &rows->cap, rows->len + 1, sizeof(*rows->items));
    rows->items[rows->len] = (struct timeline_row){ span, words, container, rows->len };
    rows->len++;
}

static const struct step_words *words_of_container_step(const struct container_timeline *t,
                                                        const struct k8s_container *spec, size_t step)
{
    if (step == TIMELINE_START && spec->lifecycle && spec->lifecycle->post_start)
        return &hook_words;
    if (step == TIMELINE_PULL && t->pull_has_failed)
        return &failed_pull_words;
    return &container_step_words[step];
}

static void add_container_rows(struct timeline_rows *rows, const struct container_timeline *t, struct container_ref c)
{
    for (size_t step = 0; step < TIMELINE_CONTAINER_STEP_NR; step++)
        timeline_rows_add(rows, t->steps[step], words_of_container_step(t, c.spec, step), c);
    if (t->listening_boot_ns)
        timeline_rows_add(rows, (struct timeline_span){ t->process_boot_ns, t->listening_boot_ns }, &listening_words,
                          c);
}

static int compare_timeline_rows(const void *left, const void *right)
{
    const struct timeline_row *a = left;
    const struct timeline_row *b = right;

    if (a->span.begin_boot_ns != b->span.begin_boot_ns)
        return a->span.begin_boot_ns < b->span.begin_boot_ns ? -1 : 1;
    return a->position < b->position ? -1 : 1;
}

static void put_row_subject(const struct timeline_row *row, struct buf *out)
{
    if (row->container.spec)
        buf_printf(out, "%s %s: ", container_noun(&row->container), row->container.spec->name);
    buf_puts(out, row->words->name);
}

/* ---- Waits in which nothing happens ---- */

struct idle_wait {
    int64_t duration_ns;
    char *what;
    const char *remedy;
};

/* It takes what. */
static void idle_wait_offer(struct idle_wait *largest, int64_t duration_ns, char *what, const char *remedy)
{
    if (duration_ns <= largest->duration_ns) {
        free(what);
        return;
    }
    free(largest->what);
    *largest = (struct idle_wait){ duration_ns, what, remedy };
}

/* Returns the time from a probe's first success to the one that its threshold demands. */
static int64_t further_successes_ns(const struct k8s_probe *probe)
{
    const int64_t period_s = probe->period_seconds > 0 ? probe->period_seconds : 10;
    const int64_t successes = max_i64(probe->success_threshold, 1);

    return min_i64((successes - 1) * period_s, INT32_MAX) * NS_PER_S;
}

/* A program that still fails its probe after the delay has not lost any time to it. */
static void find_initial_delay(const struct container_timeline *t, const struct container_ref *c, enum probe_kind kind,
                               const struct now *now, struct idle_wait *largest)
{
    const struct k8s_probe *probe = probe_of(c->spec, kind);
    const bool is_startup = kind == PROBE_STARTUP;
    const struct timeline_span *span = &t->steps[is_startup ? TIMELINE_STARTUP_PROBE : TIMELINE_READINESS_PROBE];

    if (!probe || probe->initial_delay_seconds <= 0 || !span->begin_boot_ns)
        return;
    if (!span->end_boot_ns && !t->listening_boot_ns)
        return; /* Nothing says yet that the program is up. */

    const int64_t delay_end_ns = t->process_boot_ns + probe->initial_delay_seconds * NS_PER_S;
    const int64_t end_ns = span_end_or_now(span, now);
    if (end_ns - further_successes_ns(probe) > delay_end_ns + FIRST_CHECK_MS * NS_PER_MS)
        return;

    AUTO(free) char *evidence = NULL;
    if (t->listening_boot_ns)
        evidence = xasprintf("it listened after %.1f s", ns_to_seconds(t->listening_boot_ns - t->process_boot_ns));
    char *what = xasprintf("%s %s: its %s probe has initialDelaySeconds: %d, but %s", container_noun(c), c->spec->name,
                           is_startup ? "startup" : "readiness", probe->initial_delay_seconds,
                           str_or(evidence, "passed at its first check"));
    const char *remedy = is_startup ? "remove the delay, and raise failureThreshold so that a slow start still has time"
                                    : "remove the delay: a readiness probe that fails restarts nothing";

    idle_wait_offer(largest, min_i64(delay_end_ns, end_ns) - max_i64(span->begin_boot_ns, t->listening_boot_ns), what,
                    remedy);
}

static void find_success_threshold(const struct container_timeline *t, const struct container_ref *c,
                                   struct idle_wait *largest)
{
    const struct k8s_probe *probe = probe_of(c->spec, PROBE_READINESS);
    const struct timeline_span *span = &t->steps[TIMELINE_READINESS_PROBE];

    if (!probe || probe->success_threshold <= 1 || !span->end_boot_ns)
        return;
    char *what = xasprintf("%s %s: its readiness probe has successThreshold: %d", container_noun(c), c->spec->name,
                           probe->success_threshold);

    idle_wait_offer(largest, min_i64(further_successes_ns(probe), span->end_boot_ns - span->begin_boot_ns), what,
                    "set it to 1, or shorten periodSeconds");
}

/* Returns its duration, or 0 if there is none. */
static int64_t put_largest_idle_wait(const struct pod_timeline *t, const struct k8s_pod *pod, const struct now *now,
                                     struct buf *out)
{
    struct idle_wait largest = { .duration_ns = NOTABLE_WAIT_MS * NS_PER_MS };

    if (t->end_boot_ns && !t->became_ready)
        return 0; /* The end of a probe's step is then no sign that it has passed. */
    for (size_t i = 0; i < t->containers_len; i++) {
        const struct container_ref c = containers_at(pod, i);

        if (t->containers[i].has_exited)
            continue;
        find_initial_delay(&t->containers[i], &c, PROBE_STARTUP, now, &largest);
        find_initial_delay(&t->containers[i], &c, PROBE_READINESS, now, &largest);
        find_success_threshold(&t->containers[i], &c, &largest);
    }
    if (!largest.what)
        return 0;

    buf_printf(out, "largest removable wait: %.1f s\n    %s\n    → %s\n", ns_to_seconds(largest.duration_ns),
               largest.what, largest.remedy);
    free(largest.what);
    return largest.duration_ns;
}

/* ---- Work that can be shortened ---- */

/* A step is named only if it is longer than the idle wait that has been named. */
static void put_longest_step(const struct timeline_rows *rows, int64_t idle_ns, const struct now *now, struct buf *out)
{
    const struct timeline_row *longest = NULL;
    int64_t longest_ns = max_i64(idle_ns, NOTABLE_WAIT_MS * NS_PER_MS);

    for (size_t i = 0; i < rows->len; i++) {
        const struct timeline_row *row = &rows->items[i];
        const int64_t duration_ns = span_end_or_now(&row->span, now) - row->span.begin_boot_ns;

        if (row->words->remedy && duration_ns > longest_ns) {
            longest = row;
            longest_ns = duration_ns;
        }
    }
    if (!longest)
        return;

    buf_printf(out, "longest step that can be shortened: %.1f s\n    ", ns_to_seconds(longest_ns));
    put_row_subject(longest, out);
    buf_printf(out, "\n    → %s\n", longest->words->remedy);
}

/* ---- All of it ---- */

static void put_timeline_title(const struct pod_timeline *t, const struct now *now, struct buf *out)
{
    const struct timeline_span whole = { t->begin_boot_ns, t->end_boot_ns };
    const char *result = "not ready after";

    if (t->end_boot_ns)
        result = t->became_ready ? "ready after" : "ended after";
    buf_printf(out, "last %s: %s %.3f s\n", t->is_restart ? "restart" : "start", result,
               ns_to_seconds(span_end_or_now(&whole, now) - t->begin_boot_ns));
}

void pod_timeline_describe(const struct pod_timeline *t, const struct k8s_pod *pod, const struct now *now,
                           struct buf *out)
{
    struct timeline_rows rows = { .items = NULL };

    if (!t->begin_boot_ns || !pod || containers_len(pod) < t->containers_len) {
        buf_puts(out, "last start: not recorded, because this agent has not seen one\n");
        return;
    }

    for (size_t step = 0; step < TIMELINE_POD_STEP_NR; step++)
        timeline_rows_add(&rows, t->steps[step], &pod_step_words[step], (struct container_ref){ .spec = NULL });
    for (size_t i = 0; i < t->containers_len; i++)
        add_container_rows(&rows, &t->containers[i], containers_at(pod, i));
    if (rows.len > 0)
        qsort(rows.items, rows.len, sizeof(*rows.items), compare_timeline_rows);

    put_timeline_title(t, now, out);
    buf_printf(out, "    %9s %10s  %s\n", "BEGIN", "DURATION", "STEP");
    for (size_t i = 0; i < rows.len; i++) {
        const struct timeline_row *row = &rows.items[i];

        buf_printf(out, "    %7.3f s %8.3f s  ", ns_to_seconds(row->span.begin_boot_ns - t->begin_boot_ns),
                   ns_to_seconds(span_end_or_now(&row->span, now) - row->span.begin_boot_ns));
        put_row_subject(row, out);
        buf_puts(out, row->span.end_boot_ns ? "\n" : " (in progress)\n");
    }

    const int64_t idle_ns = put_largest_idle_wait(t, pod, now, out);
    put_longest_step(&rows, idle_ns, now, out);
    free(rows.items);
}
