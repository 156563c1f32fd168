/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_certificate_plan.h"

#include <errno.h>
#include <stdlib.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "pem_certificates.h"

enum { SHORTEST_LIFETIME_MS = 60 * 60 * 1000 }; /* The API server rejects a certificate with a shorter lifetime. */

struct pod_certificate_state pod_certificate_initial(bool was_running, const struct now *now)
{
    return (struct pod_certificate_state){
        .refresh_wall_ms = was_running ? now->wall_ns / NS_PER_MS : INT64_MAX,
        .expiry_wall_ms = INT64_MAX,
        /* The first retries are quick, because the server's authorizer learns of a new pod later than the node. */
        .call_errors = { .first_ms = 100, .max_ms = 120000, .jitter_percent = 20 },
        .lost_requests = { .first_ms = 10000, .max_ms = POD_CERTIFICATE_ABANDON_MS, .jitter_percent = 50 },
    };
}

void pod_certificate_record_call_error(struct pod_certificate_state *s, const struct now *now, uint64_t chance)
{
    s->request = POD_REQUEST_NONE;
    s->not_before_boot_ms = now->boot_ns / NS_PER_MS + backoff_next_ms(&s->call_errors, chance);
}

/* The delay counts from the creation, so a request that was pending for a long time is replaced at once. */
void pod_certificate_record_lost(struct pod_certificate_state *s, uint64_t chance)
{
    s->request = POD_REQUEST_NONE;
    s->not_before_boot_ms = s->created_boot_ms + backoff_next_ms(&s->lost_requests, chance);
}

void pod_certificate_record_issued(struct pod_certificate_state *s,
                                   const struct k8s_pod_certificate_request_status *status, const struct now *now,
                                   uint64_t chance)
{
    const int64_t now_ms = now->wall_ns / NS_PER_MS;
    const int64_t expiry_ms = status->not_after.has ? status->not_after.unix_ns / NS_PER_MS : INT64_MAX;
    const int64_t lifetime_ms = status->not_after.has ? expiry_ms - now_ms : SHORTEST_LIFETIME_MS;
    const int64_t begin_ms = status->begin_refresh_at.has ? status->begin_refresh_at.unix_ns / NS_PER_MS
                                                          : now_ms + lifetime_ms / 2;

    s->phase = POD_CERTIFICATE_ISSUED;
    s->request = POD_REQUEST_NONE;
    s->refresh_wall_ms = (begin_ms < expiry_ms ? begin_ms : expiry_ms) + (int64_t)(chance % POD_CERTIFICATE_JITTER_MS);
    s->expiry_wall_ms = expiry_ms;
    s->not_before_boot_ms = s->created_boot_ms + POD_CERTIFICATE_MIN_REFRESH_MS;
    s->reported_overdue = s->reported_expiry = false;
    backoff_reset(&s->call_errors);
    backoff_reset(&s->lost_requests);
}

/* Returns true if the time has come. Otherwise the plan wakes up at that time. */
static bool pod_certificate_is_due(struct pod_certificate_plan *plan, int64_t due_ms, int64_t now_ms)
{
    if (due_ms <= now_ms)
        return true;
    if (due_ms != INT64_MAX && due_ms - now_ms < plan->wake_ms)
        plan->wake_ms = due_ms - now_ms;
    return false;
}

static int64_t pod_certificate_overdue_ms(const struct pod_certificate_state *s)
{
    return s->refresh_wall_ms == INT64_MAX ? INT64_MAX : s->refresh_wall_ms + POD_CERTIFICATE_OVERDUE_MS;
}

struct pod_certificate_plan pod_certificate_plan(const struct pod_certificate_state *s, const struct now *now)
{
    const int64_t wall_ms = now->wall_ns / NS_PER_MS, boot_ms = now->boot_ns / NS_PER_MS;
    struct pod_certificate_plan plan = { .wake_ms = INT64_MAX };

    /* After a rejected refresh the pod keeps its certificate, which still expires. */
    if (!s->reported_expiry)
        plan.report_expiry = pod_certificate_is_due(&plan, s->expiry_wall_ms, wall_ms);
    if (s->phase == POD_CERTIFICATE_DENIED || s->phase == POD_CERTIFICATE_FAILED)
        return plan;
    if (!s->reported_overdue)
        plan.report_overdue = pod_certificate_is_due(&plan, pod_certificate_overdue_ms(s), wall_ms);
    if (s->request == POD_REQUEST_CREATED)
        plan.abandon_request = pod_certificate_is_due(&plan, s->created_boot_ms + POD_CERTIFICATE_ABANDON_MS, boot_ms);
    if (s->request != POD_REQUEST_NONE)
        return plan;
    if (s->phase != POD_CERTIFICATE_NOT_ISSUED) {
        if (!pod_certificate_is_due(&plan, s->refresh_wall_ms, wall_ms))
            return plan;
    }
    plan.send_request = pod_certificate_is_due(&plan, s->not_before_boot_ms, boot_ms);
    return plan;
}

const char *pod_certificate_metric_state(const struct pod_certificate_state *s, const struct now *now)
{
    const int64_t wall_ms = now->wall_ns / NS_PER_MS;

    switch (s->phase) {
    case POD_CERTIFICATE_NOT_ISSUED:
        return "not_yet_issued";
    case POD_CERTIFICATE_DENIED:
        return "denied";
    case POD_CERTIFICATE_FAILED:
        return "failed";
    default:
        if (wall_ms >= s->expiry_wall_ms)
            return "expired";
        return wall_ms >= pod_certificate_overdue_ms(s) ? "overdue_for_refresh" : "fresh";
    }
}

enum pod_certificate_phase pod_certificate_decision(const struct k8s_pod_certificate_request_status *status,
                                                    const struct k8s_condition **ret_condition)
{
    static const char *const types[] = {
        [POD_CERTIFICATE_ISSUED] = "Issued", [POD_CERTIFICATE_DENIED] = "Denied", [POD_CERTIFICATE_FAILED] = "Failed"
    };

    for (size_t i = 0; i < status->conditions.len; i++) {
        const struct k8s_condition *condition = &status->conditions.items[i];

        for (size_t phase = POD_CERTIFICATE_ISSUED; phase < ARRAY_LEN(types); phase++) {
            if (str_eq(condition->type, types[phase]) && str_eq(condition->status, "True")) {
                *ret_condition = condition;
                return (enum pod_certificate_phase)phase;
            }
        }
    }
    return POD_CERTIFICATE_NOT_ISSUED;
}

char *pod_certificate_describe_condition(const struct k8s_condition *condition, const char *separator)
{
    return xasprintf("reason=\"%s\"%smessage=\"%s\"", str_or(condition->reason, ""), separator,
                     str_or(condition->message, ""));
}

/* The API server has compared the certificate with the key in the stored request. A mutating webhook may have replaced
 * that key. DER has only one encoding of a key, so finding its bytes in the certificate detects this. */
int pod_certificate_clean_chain(const char *chain, const struct json_bytes *public_key, struct buf *out,
                                struct err *err)
{
    const char *cursor = str_or(chain, "");
    size_t len = 0;

    if (strlen(cursor) > LIMIT_CERTIFICATE_BYTES)
        return err_set(err, -E2BIG, "status.certificateChain is larger than %zu bytes",
                       (size_t)LIMIT_CERTIFICATE_BYTES);
    AUTO(free) unsigned char *leaf = pem_next_certificate(&cursor, &len);
    if (!leaf)
        return err_set(err, -EINVAL, "status.certificateChain holds no certificate");
    if (!memmem(leaf, len, public_key->data, public_key->len))
        return err_set(err, -EINVAL, "status.certificateChain was issued for another key");
    pem_write_certificate(out, leaf, len);
    for (unsigned char *der; (der = pem_next_certificate(&cursor, &len)); free(der))
        pem_write_certificate(out, der, len);
    return 0;
}
