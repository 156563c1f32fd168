/* SPDX-License-Identifier: Apache-2.0 */
/* lease.c - the heartbeat. */

#include "node_private.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "k8s/lease.h"

#define NAMESPACE "kube-node-lease"

enum { PATCHES_PER_CHECK = 6 };
enum { UNREACHABLE_MAX_MS = 1000, REFUSED_MAX_MS = 4666 }; /* With its jitter, the latter is the kubelet's 7 s. */

static void node_lease_next(struct node_lease *l);

/* The client has its own back-off for connections, and a request that timed out has waited already. */
static void retry(struct node_lease *l, enum k8s_outcome outcome, const struct err *why)
{
    l->backoff.max_ms = outcome == K8S_UNREACHABLE ? UNREACHABLE_MAX_MS : REFUSED_MAX_MS;
    int64_t wait_ms = backoff_next_ms(&l->backoff, backoff_chance(l->name));
    if (outcome != K8S_UNREACHABLE)
        l->object = k8s_object_unref(l->object);
    loop_timer_start(&l->timer, wait_ms);
    if (!l->failing)
        log_warn("lease", "renewal failed, retrying", "node=%s retry_ms=%lld error=" LOG_Q, l->name, (long long)wait_ms,
                 LOG_QUOTE(why->msg));
    l->failing = true;
}

/* The kubelet's 4 % would need hours to separate nodes that have started or recovered together. */
static int64_t node_lease_interval_ms(const struct node_lease *l)
{
    const int64_t period_ms = l->duration_s * 1000 / 4;

    if (!l->renewed_ms)
        return node_jitter_ms(l->name, period_ms, 4, 104);
    return l->failing ? node_jitter_ms(l->name, period_ms, 50, 150) : node_jitter_ms(l->name, period_ms, 100, 104);
}

static void node_lease_on_answer(struct k8s_call *c, const struct k8s_result *r)
{
    struct node_lease *l = container_of(c, struct node_lease, call);
    if (l->doing == LEASE_GET && r->outcome == K8S_NOT_FOUND) {
        l->doing = LEASE_CREATE;
        node_lease_next(l);
        return;
    }
    if (r->outcome != K8S_OK) {
        retry(l, r->outcome, &r->err);
        return;
    }
    if (r->object) {
        k8s_object_unref(l->object);
        l->object = k8s_object_ref(r->object);
    }
    if (l->doing == LEASE_GET) { /* got: renewed at once */
        l->doing = LEASE_UPDATE;
        node_lease_next(l);
        return;
    }
    l->doing = LEASE_UPDATE;
    backoff_reset(&l->backoff);
    if (l->failing)
        log_info("lease", "renewal has recovered", "node=%s", l->name);
    loop_timer_start(&l->timer, node_lease_interval_ms(l));
    if (l->renewed_ms && clock_boot_ms() - l->renewed_ms > l->duration_s * 1000)
        l->on_lapse(l);
    l->renewed_ms = clock_boot_ms();
    l->failing = false;
}

/* Renewals are most of an idle node's traffic, so only some of them request the whole Lease, to check its other fields.
 * Those also reset managedFields, which would be half of each response. */
static int node_lease_patch_time(struct node_lease *l, struct err *err)
{
    const bool checks = l->patches++ % PATCHES_PER_CHECK == 0;
    char now[K8S_TIME_TEXT_BYTES];
    AUTO(free)
    char *patch = xasprintf("{%s\"spec\":{\"renewTime\":\"%s\"}}",
                            checks ? "\"metadata\":{\"managedFields\":[{}]}," : "",
                            k8s_time_print(clock_wall_ns(), 6, now));
    const struct k8s_request request = { .verb = K8S_PATCH,
                                         .purpose = K8S_FOR_HEARTBEAT,
                                         .kind = K8S_KIND_LEASE,
                                         .namespace = NAMESPACE,
                                         .name = l->name,
                                         .patch_type = K8S_MERGE_PATCH,
                                         .discard_response = !checks,
                                         .body = patch,
                                         .body_len = strlen(patch) };
    return k8s_call_start(&l->call, l->client, &request, err);
}

static int node_lease_send(struct node_lease *l, struct err *err)
{
    struct k8s_request q = { .purpose = K8S_FOR_HEARTBEAT, .kind = K8S_KIND_LEASE, .namespace = NAMESPACE };
    if (l->doing == LEASE_GET) {
        q.verb = K8S_GET;
        q.name = l->name;
        return k8s_call_start(&l->call, l->client, &q, err);
    }
    const struct k8s_owner_reference owner = {
        .api_version = "v1", .kind = "Node", .name = l->name, .uid = l->node_uid
    };
    struct k8s_lease lease = { .metadata = { .name = l->name, .namespace = NAMESPACE } };
    if (l->doing == LEASE_UPDATE) {
        lease = *K8S_OBJECT_AS(l->object, k8s_lease);
        q.name = l->name;
    }
    lease.kind = "Lease";
    lease.api_version = "coordination.k8s.io/v1";
    lease.metadata.owner_references.items = &owner;
    lease.metadata.owner_references.len = l->node_uid ? 1 : 0;
    lease.spec.holder_identity = l->name;
    lease.spec.lease_duration_seconds = (struct opt_i32){ true, (int32_t)l->duration_s };
    if (l->doing == LEASE_UPDATE && json_equal(&k8s_lease_type, &lease, k8s_object_get(l->object)))
        return node_lease_patch_time(l, err);
    l->patches = 0;
    lease.spec.renew_time = (struct k8s_micro_time){ true, clock_wall_ns() };
    q.verb = l->doing == LEASE_CREATE ? K8S_CREATE : K8S_UPDATE;
    q.object = &lease;
    return k8s_call_start(&l->call, l->client, &q, err);
}

static void node_lease_next(struct node_lease *l)
{
    struct err err = ERR_INIT;
    if (!l->object && l->doing == LEASE_UPDATE)
        l->doing = LEASE_GET;
    if (node_lease_send(l, &err) < 0)
        retry(l, K8S_INVALID, &err);
}

static void node_lease_on_timer(struct loop_timer *t)
{
    struct node_lease *l = container_of(t, struct node_lease, timer);
    l->doing = l->object ? LEASE_UPDATE : LEASE_GET;
    node_lease_next(l);
}

void node_lease_init(struct node_lease *l, struct k8s_client *client, const char *name, int64_t duration_s,
                     void (*on_lapse)(struct node_lease *l))
{
    *l = (struct node_lease){ .client = client, .duration_s = duration_s, .on_lapse = on_lapse };
    l->name = xstrdup(name);
    l->backoff = (struct backoff){ .first_ms = 200, .jitter_percent = 50 };
    k8s_call_init(&l->call, node_lease_on_answer);
    loop_timer_init(&l->timer, k8s_client_loop(client), "lease", node_lease_on_timer);
}

void node_lease_run(struct node_lease *l, const char *node_uid)
{
    if (l->node_uid && str_eq(l->node_uid, node_uid))
        return;
    free(l->node_uid);
    l->node_uid = xstrdup(node_uid);
    l->object = k8s_object_unref(l->object); /* Its resourceVersion may be too old for an update. */
    if (!k8s_call_running(&l->call))
        loop_timer_start(&l->timer, 0);
}

void node_lease_done(struct node_lease *l)
{
    k8s_call_cancel(&l->call);
    loop_timer_stop(&l->timer);
    k8s_object_unref(l->object);
    free(l->name);
    free(l->node_uid);
}
