/* SPDX-License-Identifier: Apache-2.0 */
#include "worker/events.h"

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"

void worker_send_events(struct pod_worker *w, const struct pod_events *events)
{
    struct pod_cluster *cluster = w->pods->providers->cluster;
    const struct k8s_pod *pod = worker_pod(w);

    if (!pod)
        return;
    for (size_t i = 0; i < events->len; i++)
        cluster->ops->event(cluster, pod, &events->items[i]);
}

static void send_event(struct pod_worker *w, const char *container, enum pod_reason reason_id, const char *detail,
                       const struct json_map *annotations)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct pod_events events = { .arena = arena };
    struct container_ref c;
    const bool is_known = container && w->object && containers_find(worker_pod(w), container, &c);

    if (is_known)
        pod_events_add(&events, container, container_traits(c.kind)->list, reason_id, detail);
    else
        pod_events_add(&events, NULL, NULL, reason_id, detail);
    if (events.len)
        events.items[0].annotations = annotations;
    worker_send_events(w, &events);
    pod_events_done(&events);
}

void worker_event(struct pod_worker *w, enum pod_reason reason_id, const char *detail)
{
    send_event(w, NULL, reason_id, detail, NULL);
}

void worker_event_annotated(struct pod_worker *w, enum pod_reason reason_id, const char *detail,
                            const struct json_map *annotations)
{
    send_event(w, NULL, reason_id, detail, annotations);
}

void worker_container_event(struct pod_worker *w, const char *container, enum pod_reason reason_id, const char *detail)
{
    send_event(w, container, reason_id, detail, NULL);
}

void worker_event_lines(struct pod_worker *w, enum pod_reason reason_id, const char *lines)
{
    AUTO(strv_free) char **each = strv_split(str_or(lines, ""), '\n');

    for (size_t i = 0; each[i]; i++)
        if (each[i][0])
            worker_event(w, reason_id, each[i]);
}

bool worker_warning_is_new(uint64_t *last, const char *message)
{
    const uint64_t hash = json_hash_string(message);

    if (!message || *last == hash)
        return false;
    *last = hash;
    return true;
}
