/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/backoff.h"

#include "base/mem.h"
#include "base/str.h"
#include "decide/health.h"
#include "decide_private.h"

#define MS_PER_S             1000
#define RESTART_FIRST_MS     (10 * MS_PER_S)
#define RESTART_FORGOTTEN_MS (600 * MS_PER_S)
#define RESTART_ALL_MS       (2 * MS_PER_S)
#define PULL_FIRST_MS        (10 * MS_PER_S)
#define STEP_FIRST_MS        MS_PER_S
#define CREATE_MAX_MS        (10 * MS_PER_S)
#define STEP_MAX_MS          (60 * MS_PER_S)

static int64_t at_most(int64_t a, int64_t max)
{
    return a < max ? a : max;
}

void backoff_fail(struct retry *r, enum backoff_kind kind, const struct pod_policy *policy, const struct now *now,
                  const char *reason, const char *message)
{
    int64_t first_ms = STEP_FIRST_MS;
    int64_t max_ms = STEP_MAX_MS;

    if (kind == BACKOFF_PULL) {
        first_ms = PULL_FIRST_MS;
        max_ms = policy->pull_backoff_max_ms;
    } else if (kind == BACKOFF_CREATE) {
        max_ms = CREATE_MAX_MS;
    }

    r->delay_ms = at_most(r->delay_ms ? 2 * r->delay_ms : first_ms, max_ms);
    r->not_before_boot_ns = now->boot_ns + r->delay_ms * NS_PER_MS;
    record_string(&r->reason, reason);
    record_string(&r->message, message);
}

static bool restart_backoff_is_reset(const struct container_record *c)
{
    int64_t since_ns = c->live.ended.boot_ns - c->live.backoff.boot_ns; /* The maximum delay does not matter. */
    return !c->backoff_ms || since_ns > RESTART_FORGOTTEN_MS * NS_PER_MS || c->live.skips_backoff;
}

/* A container that is killed for a probe restarts at once, unless the back-off since its previous exit has not expired.
 * In that case it waits like any other, from its own exit. */
static bool is_replaced_at_once(const struct container_record *c, int64_t wait_ms)
{
    return container_failed_probe(c) != PROBE_KIND_NR &&
           (c->previous->state != RT_CONTAINER_EXITED ||
            c->live.ended.boot_ns - c->live.previous_ended.boot_ns >= wait_ms * NS_PER_MS);
}

int64_t restart_wait_ms(const struct container_record *c, const struct pod_policy *policy)
{
    int64_t wait_ms = restart_backoff_is_reset(c) ? 0 : at_most(c->backoff_ms, policy->restart_backoff_max_ms);
    return is_replaced_at_once(c, wait_ms) ? 0 : wait_ms;
}

int64_t restart_due_boot_ns(const struct container_record *c, const struct pod_policy *policy)
{
    int64_t wait_ns = restart_wait_ms(c, policy) * NS_PER_MS;
    if (!wait_ns)
        return 0;
    int64_t due_ns = c->live.ended.boot_ns + wait_ns;
    return due_ns > c->live.exit_seen_boot_ns ? due_ns : c->live.exit_seen_boot_ns;
}

void restart_grow(struct container_record *c, const struct pod_policy *policy, const struct now *now)
{
    int64_t max_ms = policy->restart_backoff_max_ms;
    if (container_failed_probe(c) != PROBE_KIND_NR && c->previous->state != RT_CONTAINER_EXITED)
        return; /* The first kill for a probe is not counted. */
    c->backoff_ms = at_most(restart_backoff_is_reset(c) ? RESTART_FIRST_MS : 2 * c->backoff_ms, max_ms);
    c->backoff_wall_ns = now->wall_ns;
    moment_set(&c->live.backoff, now->wall_ns, now);
    c->backoff_attempt = c->next_attempt;
    c->live.backoff_grew = true;
}

void restart_shorten(struct container_record *c)
{
    c->backoff_ms = at_most(c->backoff_ms, RESTART_FIRST_MS);
}

bool restart_is_counted(const struct container_record *c)
{
    return c->backoff_ms && c->backoff_attempt == c->next_attempt && !c->live.skips_backoff;
}

/* A kubelet has no back-off for these restarts either, but it needs about this long for each. */
int64_t restart_all_due_boot_ns(const struct pod_record *r)
{
    return r->live.restarted_all_boot_ns ? r->live.restarted_all_boot_ns + RESTART_ALL_MS * NS_PER_MS : 0;
}

int64_t pull_backoff_shown_boot_ns(const struct container_record *c)
{
    static const enum pod_reason lasting[] = { REASON_ERR_NEVER_PULL, REASON_INVALID_IMAGE, REASON_IMAGE_INSPECT };
    const struct retry *pull = &c->live.pull;
    if (!pull->reason)
        return 0;
    for (size_t i = 0; i < ARRAY_LEN(lasting); i++)
        if (str_eq(pull->reason, reason_name(lasting[i])))
            return 0;
    return pull->not_before_boot_ns - pull->delay_ms * NS_PER_MS + NS_PER_S;
}
