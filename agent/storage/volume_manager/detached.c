/* SPDX-License-Identifier: Apache-2.0 */
/*
 * detached.c - mounts that go on after their prepare has been answered.
 *
 * An unreachable server holds a mount up for minutes, and another volume of the pod must be retried meanwhile. Nor may
 * the mount of an ephemeral container's volume hold up the other containers. The step then stays without a caller until
 * its programs have ended. Later prepares leave these volumes out, and take their results from
 * prepared_pod.late_results.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "step.h"

static const struct err *task_error_of(const struct step *s, size_t result)
{
    return &s->programs.todo.items[s->task_numbers[result] - 1].err;
}

bool mounts_delay_a_retry(const struct step *s)
{
    if (!programs_await_only_servers(&s->programs))
        return false;
    for (size_t i = 0; i < s->results_len; i++) {
        const struct err *err = s->task_numbers[i] ? task_error_of(s, i) : &s->results[i].err;

        if (err->code)
            return true;
    }
    return false;
}

void mounts_detach(struct step *s)
{
    struct pod_volumes *port = s->port;
    const pod_done_fn done = TAKE(s->done, NULL);

    for (size_t i = 0; i < s->results_len; i++) {
        struct volume_result *r = &s->results[i];

        if (!s->task_numbers[i])
            continue;
        if (task_error_of(s, i)->code) {
            r->err = *task_error_of(s, i);
            s->task_numbers[i] = 0;
            continue;
        }
        struct err *late = NEW(struct err);

        err_set(&r->err, -EINPROGRESS, "volume \"%s\" is still being mounted", r->spec->name);
        *late = r->err;
        (void)map_put(&prepared_pod_of(s)->late_results, r->spec->name, late);
    }
    s->is_detached = true;
    memcpy(s->ret_results, s->results, s->results_len * sizeof(*s->results));
    done(s->user, NULL);
    steps_start_queued(port);
}

void mounts_store_late_results(struct step *s)
{
    struct map *late_results = &prepared_pod_of(s)->late_results;
    bool has_news = false;

    for (size_t i = 0; i < s->results_len; i++) {
        const char *name = s->results[i].spec->name;

        if (!s->task_numbers[i] || !programs_task_has_ended(&s->programs, s->task_numbers[i] - 1))
            continue;
        if (task_error_of(s, i)->code && !s->cancelled)
            *(struct err *)map_get(late_results, name) = *task_error_of(s, i);
        else
            free(map_remove(late_results, name));
        s->task_numbers[i] = 0;
        has_news = true;
    }
    if (has_news && s->port->on_damaged)
        s->port->on_damaged(s->port->damaged_user, s->uid);
}

void mounts_take_late_results(struct step *s)
{
    struct map *late_results = &prepared_pod_of(s)->late_results;

    for (struct volume_result *r = s->results; r < s->results + s->results_len; r++) {
        const struct err *late = map_get(late_results, r->spec->name);

        if (!late || r->err.code)
            continue;
        r->err = *late;
        if (late->code != -EINPROGRESS)
            free(map_remove(late_results, r->spec->name));
    }
}
