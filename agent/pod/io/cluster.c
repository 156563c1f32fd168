/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster.c - status patches, deletions and events.
 *
 * A patch is the difference between what the object last said and what is so now, on the status subresource, for
 * this UID alone: fields of others stay. It is not repeated here; whoever decides tries again.
 */
#include "io/cluster.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/effect.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/loop.h"
#include "base/mem.h"
#include "decide/reasons.h"
#include "events/events.h"
#include "k8s/patch.h"
#include "k8s/rest.h"

struct cluster_api {
    struct pod_cluster port;
    struct k8s_client *client;
    struct events *events;
    cluster_reported_fn reported;
    void *reported_user;
    struct list requests;
};

struct request {
    struct list node;
    struct k8s_call call;
    struct loop_defer soon; /* an outcome known without asking */
    struct err err;
    pod_done_fn done;
    void *user;
};

static void cluster_finish(struct request *r, const struct err *err)
{
    pod_done_fn done = r->done;
    void *user = r->user;
    struct err copy = *err;

    k8s_call_cancel(&r->call);
    loop_defer_stop(&r->soon);
    list_remove(&r->node);
    free(r);
    done(user, copy.code ? &copy : NULL);
}

static void cluster_on_soon(struct loop_defer *d)
{
    struct request *r = container_of(d, struct request, soon);
    cluster_finish(r, &r->err);
}

/* The object is gone, or is another one of the same name: either way there is nothing left to report. A patch that
 * names another UID than the object's is called invalid, because a UID cannot be changed. */
static bool is_gone(const struct k8s_result *result)
{
    enum k8s_outcome o = result->outcome;

    return o == K8S_NOT_FOUND || o == K8S_CONFLICT || o == K8S_GONE ||
           (o == K8S_INVALID && strstr(result->err.msg, "metadata.uid"));
}

static void cluster_on_done(struct k8s_call *c, const struct k8s_result *result)
{
    struct request *r = container_of(c, struct request, call);
    struct err err = result->err;

    effect("API answer"); /* dying here loses it */
    if (is_gone(result))
        err_set(&err, -ENOENT, "%s", result->err.msg);
    cluster_finish(r, &err);
}

static void cluster_send(struct cluster_api *c, const struct k8s_request *request, pod_done_fn done, void *user)
{
    struct request *r = NEW(struct request);

    *r = (struct request){ .done = done, .user = user };
    k8s_call_init(&r->call, cluster_on_done);
    loop_defer_init(&r->soon, k8s_client_loop(c->client), "cluster", cluster_on_soon);
    list_push_back(&c->requests, &r->node);
    if (!request || k8s_call_start(&r->call, c->client, request, &r->err) < 0)
        loop_defer_start(&r->soon);
}

static void cluster_status(struct pod_cluster *port, struct k8s_object *object, const struct k8s_pod_status *before,
                           const struct k8s_pod_status *after, pod_done_fn done, void *user)
{
    struct cluster_api *c = container_of(port, struct cluster_api, port);
    const struct k8s_pod *pod = K8S_OBJECT_AS(object, k8s_pod);
    AUTO(buf_done) struct buf patch = BUF_TEXT;
    const struct k8s_request request = {
        .verb = K8S_PATCH,
        .purpose = K8S_FOR_STATUS,
        .kind = K8S_KIND_POD,
        .namespace = pod->metadata.namespace,
        .name = pod->metadata.name,
        .subresource = "status",
        .patch_type = K8S_STRATEGIC_MERGE_PATCH,
        .discard_response = true,
    };
    struct k8s_request with_body = request;

    bool differs =
        k8s_patch_status(&k8s_pod_status_type, before ? before : &pod->status, after, pod->metadata.uid, &patch);
    with_body.body = buf_str(&patch);
    with_body.body_len = patch.len;
    if (c->reported)
        c->reported(c->reported_user, pod);
    if (differs)
        effect("status patch");
    cluster_send(c, differs ? &with_body : NULL, done, user); /* nothing to say: accepted at once */
}

static void remove_object(struct pod_cluster *port, struct k8s_object *object, pod_done_fn done, void *user)
{
    struct cluster_api *c = container_of(port, struct cluster_api, port);
    const struct k8s_object_meta *meta = k8s_object_metadata(object);
    const struct k8s_request request = {
        .verb = K8S_DELETE,
        .purpose = K8S_FOR_DELETION,
        .kind = K8S_KIND_POD,
        .namespace = meta->namespace,
        .name = meta->name,
        .delete_opts = { .grace_seconds = { .has = true, .value = 0 }, .uid = meta->uid },
        .discard_response = true,
    };

    effect("delete pod object");
    cluster_send(c, &request, done, user);
}

static struct k8s_object_reference reference_to(const struct k8s_pod *pod, const char *field_path)
{
    return (struct k8s_object_reference){
        .kind = "Pod",
        .api_version = "v1",
        .namespace = pod->metadata.namespace,
        .name = pod->metadata.name,
        .uid = pod->metadata.uid,
        .resource_version = pod->metadata.resource_version,
        .field_path = field_path,
    };
}

static void event(struct pod_cluster *port, const struct k8s_pod *pod, const struct pod_event *e)
{
    AUTO(free) char *field = e->container ? xasprintf("spec.%s{%s}", e->kind_list, e->container) : NULL;
    const struct k8s_object_reference about = reference_to(pod, field);

    struct events *events = container_of(port, struct cluster_api, port)->events;
    const char *type = reason_info(e->reason_id)->warning ? EVENT_WARNING : EVENT_NORMAL;

    if (e->earlier)
        events_tell_more(events, &about, type, reason_name(e->reason_id), e->earlier, e->message);
    else
        events_record_annotated(events, &about, e->annotations, type, reason_name(e->reason_id), e->message);
}

static void cluster_refused(struct pod_cluster *port, const struct k8s_pod *pod, const char *reason,
                            const char *message)
{
    const struct k8s_object_reference about = reference_to(pod, NULL);

    events_record(container_of(port, struct cluster_api, port)->events, &about, EVENT_WARNING, reason, "%s", message);
}

static const struct pod_cluster_ops ops = {
    .event = event,
    .refused = cluster_refused,
    .status = cluster_status,
    .remove = remove_object,
};

struct cluster_api *cluster_api_new(struct k8s_client *client, struct events *events, cluster_reported_fn reported,
                                    void *user)
{
    struct cluster_api *c = NEW(struct cluster_api);

    *c = (struct cluster_api){
        .port = { .ops = &ops }, .client = client, .events = events, .reported = reported, .reported_user = user
    };
    list_init(&c->requests);
    return c;
}

struct cluster_api *cluster_api_free(struct cluster_api *c)
{
    struct request *r;

    if (!c)
        return NULL;
    list_each(r, &c->requests, struct request, node) {
        k8s_call_cancel(&r->call);
        loop_defer_stop(&r->soon);
        free(r);
    }
    free(c);
    return NULL;
}

struct pod_cluster *cluster_api_port(struct cluster_api *c)
{
    return &c->port;
}
