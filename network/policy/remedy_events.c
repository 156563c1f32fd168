/* SPDX-License-Identifier: Apache-2.0 */
#include "remedy_events.h"

#include "base/mem.h"
#include "base/str.h"
#include "events/events.h"

enum {
    SEARCH_PAUSE_MS = 1000,
    REMEDIES_PER_POD = 8, /* From ten on, similar events are combined into one. */
    MESSAGE_BYTES = 1024, /* A longer one is cut. */
};

struct reported_remedies {
    uint64_t hashes[REMEDIES_PER_POD];
    size_t len;
};

/* Returns false if the pod has got this remedy before, or has got too many. */
static bool remember_remedy(struct policy_remedy_events *r, const char *uid, const char *json)
{
    const uint64_t hash = str_hash(json, strlen(json));
    struct reported_remedies *reported = map_get(&r->reported, uid);

    if (!reported) {
        reported = NEW(struct reported_remedies);
        (void)map_put(&r->reported, uid, reported);
    }
    for (size_t i = 0; i < reported->len; i++)
        if (reported->hashes[i] == hash)
            return false;
    if (reported->len == REMEDIES_PER_POD)
        return false;
    reported->hashes[reported->len++] = hash;
    return true;
}

static char *remedy_message(const struct policy_stand_ins *stand_ins, const struct policy_remedy *remedy)
{
    const char *cause = stand_ins->are_placeholders
                            ? "Cilium takes this pod for its placeholder, and drops"
                            : "Other nodes take this pod for the virtual node's outer pod, and drop";
    AUTO(free)
    char *problem = xasprintf("%s the connections %s it that policy %s/%s allows.", cause,
                              remedy->direction == RT_INGRESS ? "from" : "to", remedy->namespace_, remedy->policy);
    char *message = xasprintf("%s Virtual nodes check the real pod, so it is safe to add this with kubectl apply: %s",
                              problem, remedy->json);

    if (strlen(message) < MESSAGE_BYTES)
        return message;
    free(message);
    return xasprintf("%s In the outer pod, oarsman diagnose connection prints the policy to add.", problem);
}

static void remedy_events_on_remedy(void *user, const struct policy_remedy *remedy)
{
    struct policy_remedy_events *r = user;
    const struct k8s_object_id id = k8s_object_id(remedy->pod->object);
    const struct k8s_object_reference pod = {
        .api_version = "v1", .kind = "Pod", .namespace = id.namespace, .name = id.name, .uid = id.uid
    };

    if (str_empty(id.uid) || !remember_remedy(r, id.uid, remedy->json))
        return;
    AUTO(free) char *message = remedy_message(&r->stand_ins, remedy);

    events_record(r->events, &pod, EVENT_WARNING, "NetworkPolicyNeedsRule", "%s", message);
}

static void remedy_events_on_timer(struct loop_timer *t)
{
    struct policy_remedy_events *r = container_of(t, struct policy_remedy_events, timer);

    if (!r->position)
        r->is_outdated = false;
    r->position = policy_plan_find_remedies(r->plan, &r->stand_ins, r->position, remedy_events_on_remedy, r);
    if (r->position || r->is_outdated)
        loop_timer_start(&r->timer, SEARCH_PAUSE_MS);
}

void policy_remedy_events_init(struct policy_remedy_events *r, struct loop *loop)
{
    loop_timer_init(&r->timer, loop, "policy remedies", remedy_events_on_timer);
}

void policy_remedy_events_schedule(struct policy_remedy_events *r)
{
    r->is_outdated = true;
    if (policy_has_stand_ins(&r->stand_ins) && !loop_timer_running(&r->timer))
        loop_timer_start(&r->timer, SEARCH_PAUSE_MS);
}

void policy_remedy_events_forget(struct policy_remedy_events *r, const char *uid)
{
    free(map_remove(&r->reported, uid));
}

void policy_remedy_events_done(struct policy_remedy_events *r)
{
    loop_timer_stop(&r->timer);
    map_destroy(&r->reported, free);
}
