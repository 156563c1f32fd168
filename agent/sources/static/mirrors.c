/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mirrors.c - reconciles the mirror of each name:
 *
 *   its pod has gone, or it differs   delete it; a new one is created when it has gone
 *   it shows an exit that is undone   the same, if the API server has rejected the status
 *   there is none                     create it
 *   its status is old                 patch it
 *
 * A mirror that this agent has created for a pod belongs to that pod, even if a webhook has changed it.
 */
#include "static/mirrors.h"

#include <errno.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/limits.h"
#include "base/list.h"
#include "base/log.h"
#include "base/loop.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/status.h"
#include "k8s/backoff.h"
#include "k8s/rest.h"
#include "k8s/writer.h"
#include "static/static_pods.h"

struct mirrors {
    struct pod_cluster port;
    struct pod_cluster *cluster;
    struct k8s_client *client;
    char *node_uid;
    struct map by_name; /* namespace/name → struct mirror */
    struct list answers;
    bool ready;
};

struct mirror {
    struct mirrors *all;
    char *name;
    struct k8s_object *pod;    /* the static one; NULL: there is none */
    struct k8s_object *object; /* the API server's; NULL: likewise */
    struct arena *arena;       /* of status */
    const struct k8s_pod_status *status;
    bool reported; /* the object has the status */
    bool rejected; /* The API server has found the last status for this object invalid. */
    bool removed;  /* it was deleted, but the watch still has it */
    bool seen;     /* The watch has reported this name since the last creation began. */
    bool busy;     /* a request is pending */
    struct k8s_call create;
    uint64_t created_for; /* hash of the UID of the static pod whose mirror was requested last */
    char *created_uid;    /* of the mirror that this request has created; NULL: none */
    struct k8s_writer create_writer, status_writer;
    struct loop_timer retry;
    struct loop_timer turn; /* for a write that has to wait */
    struct backoff backoff;
};

/* A result for the pods' side: always success, because this file retries. */
struct answer {
    struct list node;
    struct loop_defer defer;
    pod_done_fn done;
    void *user;
};

static void mirror_reconcile(struct mirror *m);

/* ---- requests ---- */

/* After an outage of the API server, the next attempt comes as soon as a kubelet's. "kubeadm upgrade" waits for it. */
static int64_t mirror_retry_ms(struct mirror *m, int error)
{
    const int64_t delay_ms = backoff_next_ms(&m->backoff, backoff_chance(m->name));
    const bool rejected = error == -EPERM || error == -EINVAL || error == -EEXIST || error == -ENOENT ||
                          error == -E2BIG;

    return rejected || delay_ms < K8S_WRITER_REPEAT_INTERVAL_MS ? delay_ms : K8S_WRITER_REPEAT_INTERVAL_MS;
}

static void mirror_step_end(struct mirror *m, const struct err *err)
{
    m->busy = false;
    if (!err) {
        backoff_reset(&m->backoff);
        mirror_reconcile(m);
        return;
    }
    m->reported = false;
    if (err->code != -EEXIST || m->backoff.failures) /* After a restart, the watch has yet to show the mirror. */
        log_warn("static", "cannot sync the mirror pod of a static pod, retrying", "pod=%s error=" LOG_Q, m->name,
                 LOG_QUOTE(err->msg));
    loop_timer_start(&m->retry, mirror_retry_ms(m, err->code));
}

static void mirror_on_done(void *user, const struct err *err)
{
    struct mirror *m = user;

    if (err && err->code == -ENOENT) /* The watch is about to show that the mirror has gone. */
        err = NULL;
    if (err)
        k8s_writer_forget(&m->status_writer);
    m->rejected = err && err->code == -EINVAL;
    mirror_step_end(m, err);
}

/* Only the watch shows that it has gone: for a moment, an API server that has just started finds no pods to delete. */
static void mirror_on_removed(void *user, const struct err *err)
{
    struct mirror *m = user;

    m->removed = m->object && !err;
    if (m->object && err && err->code == -ENOENT) {
        m->busy = false;
        loop_timer_start(&m->retry, backoff_next_ms(&m->backoff, backoff_chance(m->name)));
        return;
    }
    mirror_step_end(m, err && err->code == -ENOENT ? NULL : err);
}

static void mirror_on_created(struct k8s_call *call, const struct k8s_result *result)
{
    struct mirror *m = container_of(call, struct mirror, create);

    /* The watch may have shown the object already, and even its deletion. */
    if (result->outcome == K8S_OK && !m->seen)
        m->object = k8s_object_ref(result->object);
    if (result->outcome == K8S_OK)
        m->created_uid = xstrdup(k8s_object_metadata(result->object)->uid);
    else
        k8s_writer_forget(&m->create_writer);
    /* The name may belong to an ordinary pod. If it belongs to a mirror, the watch ends the back-off. */
    mirror_step_end(m, result->outcome == K8S_OK || m->object ? NULL : &result->err);
}

/* Takes the writer's turn, or starts the timer for it. */
static bool mirror_take_turn(struct mirror *m, struct k8s_writer *writer, uint64_t desired, uint64_t difference)
{
    const int64_t now_ms = clock_boot_ms(), wait_ms = k8s_writer_due_ms(writer, desired, difference) - now_ms;

    if (wait_ms > 0)
        loop_timer_start(&m->turn, wait_ms);
    else
        k8s_writer_sent(writer, desired, difference, now_ms);
    return wait_ms <= 0;
}

static uint64_t mirror_pod_hash(const struct mirror *m)
{
    return json_hash_string(k8s_object_metadata(m->pod)->uid);
}

/* The port does not return the response. So a status is written once for each state in which the watch shows it. */
static void mirror_write_status(struct mirror *m, const struct k8s_pod *object)
{
    struct pod_cluster *cluster = m->all->cluster;

    if (m->reported && pod_status_is_shown(m->status, &object->status))
        return;
    const uint64_t desired =
        json_hash_mix(json_hash(&k8s_pod_status_type, m->status), json_hash_string(object->metadata.uid));
    const uint64_t difference = pod_status_summary_hash(&object->status);
    if (!mirror_take_turn(m, &m->status_writer, desired, difference))
        return;
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    struct k8s_pod_status status = *m->status;
    status.qos_class = object->status.qos_class; /* It is immutable, and a LimitRange can give the mirror another. */
    k8s_writer_set_remaining(&m->status_writer, difference);
    m->busy = m->reported = true;
    cluster->ops->status(cluster, m->object, pod_status_ours(&object->status, arena), &status, mirror_on_done, m);
}

static void mirror_create(struct mirror *m)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_JSON_ARENA_BYTES);
    const struct k8s_pod *pod = pod_mirror(K8S_OBJECT_AS(m->pod, k8s_pod), m->all->node_uid, arena);
    struct err err = ERR_INIT;
    const struct k8s_request request = {
        .verb = K8S_CREATE, .kind = K8S_KIND_POD, .namespace = k8s_object_metadata(m->pod)->namespace, .object = pod
    };

    effect("create mirror pod");
    m->busy = true;
    m->seen = false;
    m->created_for = mirror_pod_hash(m);
    free(TAKE_PTR(m->created_uid));
    if (!pod || k8s_call_start(&m->create, m->all->client, &request, &err) < 0) {
        (void)err_set(&err, -E2BIG, "the pod is too large");
        mirror_step_end(m, &err);
    }
}

/* ---- reconciling ---- */

static void mirror_free(struct mirror *m)
{
    (void)map_remove(&m->all->by_name, m->name);
    k8s_call_cancel(&m->create);
    loop_timer_stop(&m->retry);
    loop_timer_stop(&m->turn);
    free(m->created_uid);
    k8s_object_unref(m->pod);
    k8s_object_unref(m->object);
    arena_unref(m->arena);
    free(m->name);
    free(m);
}

static bool mirror_is_current(const struct mirror *m, const struct k8s_pod *object)
{
    const bool created = m->created_for == mirror_pod_hash(m) && str_eq(m->created_uid, object->metadata.uid);

    return !object->metadata.deletion_timestamp.has &&
           (created || pod_is_mirror_of(object, K8S_OBJECT_AS(m->pod, k8s_pod)));
}

/* A static pod's containers run again after a reboot, whatever its restart policy. The API server accepts that only
 * for a new mirror. */
static bool mirror_blocks_status(const struct mirror *m, const struct k8s_pod *object)
{
    return m->rejected && m->status && pod_status_takes_back_exit(m->status, &object->status);
}

static void mirror_reconcile(struct mirror *m)
{
    struct pod_cluster *cluster = m->all->cluster;
    const struct k8s_pod *object = m->object ? K8S_OBJECT_AS(m->object, k8s_pod) : NULL;

    if (m->busy || m->removed || loop_timer_running(&m->retry))
        return;
    if (object && (m->pod ? !mirror_is_current(m, object) || mirror_blocks_status(m, object) : m->all->ready)) {
        m->busy = true;
        cluster->ops->remove(cluster, m->object, mirror_on_removed, m);
    } else if (!object && !m->pod) {
        mirror_free(m);
    } else if (!object && !str_empty(m->all->node_uid)) {
        if (mirror_take_turn(m, &m->create_writer, mirror_pod_hash(m), 0))
            mirror_create(m);
    } else if (object && m->pod && m->status) { /* The node controller takes Ready from the pods of a silent node. */
        mirror_write_status(m, object);
    }
}

static void mirror_on_retry(struct loop_timer *t)
{
    mirror_reconcile(container_of(t, struct mirror, retry));
}

static void mirror_on_turn(struct loop_timer *t)
{
    mirror_reconcile(container_of(t, struct mirror, turn));
}

static struct mirror *mirror_get(struct mirrors *all, const char *namespace_, const char *name, bool make)
{
    AUTO(free) char *key = xasprintf("%s/%s", namespace_, name);
    struct mirror *m = map_get(&all->by_name, key);

    if (m || !make)
        return m;
    m = NEW(struct mirror);
    m->all = all;
    m->name = TAKE_PTR(key);
    m->backoff = (struct backoff){ .first_ms = 1000, .max_ms = 60000, .jitter_percent = 20 };
    k8s_call_init(&m->create, mirror_on_created);
    loop_timer_init(&m->retry, k8s_client_loop(all->client), "mirror", mirror_on_retry);
    loop_timer_init(&m->turn, k8s_client_loop(all->client), "mirror", mirror_on_turn);
    (void)map_put(&all->by_name, m->name, m);
    return m;
}

/* ---- changes ---- */

void mirrors_set(struct mirrors *all, struct k8s_object *pod)
{
    struct mirror *m = mirror_get(all, k8s_object_metadata(pod)->namespace, k8s_object_metadata(pod)->name, true);

    k8s_object_unref(m->pod);
    m->pod = k8s_object_ref(pod);
    mirror_reconcile(m);
}

void mirrors_remove(struct mirrors *all, const char *uid)
{
    const char *name;
    void *value;

    for (size_t i = 0; map_next(&all->by_name, &i, &name, &value);) {
        struct mirror *m = value;

        if (!m->pod || !str_eq(k8s_object_metadata(m->pod)->uid, uid))
            continue;
        m->pod = k8s_object_unref(m->pod);
        m->status = NULL;
        m->arena = arena_unref(m->arena);
        mirror_reconcile(m);
        return;
    }
}

void mirrors_seen(struct mirrors *all, const char *namespace_, const char *name, struct k8s_object *object)
{
    struct mirror *m = mirror_get(all, namespace_, name, object);

    if (!m)
        return;
    if (!object || !m->object || !str_eq(k8s_object_metadata(object)->uid, k8s_object_metadata(m->object)->uid)) {
        m->reported = m->rejected = m->removed = false;
        loop_timer_stop(&m->retry); /* it was for the other one */
    }
    if (object && m->status && pod_status_is_shown(m->status, &K8S_OBJECT_AS(object, k8s_pod)->status))
        k8s_writer_set_remaining(&m->status_writer, 0);
    m->seen = true;
    k8s_object_unref(m->object);
    m->object = object ? k8s_object_ref(object) : NULL;
    mirror_reconcile(m);
}

static void mirrors_reconcile(struct mirrors *all)
{
    const char *name;
    void *m;

    for (size_t i = 0; map_next(&all->by_name, &i, &name, &m);)
        mirror_reconcile(m);
}

void mirrors_ready(struct mirrors *all)
{
    all->ready = true;
    mirrors_reconcile(all);
}

void mirrors_node(struct mirrors *all, const char *uid)
{
    if (str_eq(all->node_uid, uid))
        return;
    free(all->node_uid);
    all->node_uid = xstrdup(uid);
    mirrors_reconcile(all);
}

/* ---- the port ---- */

static void mirrors_on_answer(struct loop_defer *d)
{
    struct answer a = *container_of(d, struct answer, defer);

    list_remove(&container_of(d, struct answer, defer)->node);
    loop_defer_stop(d);
    free(container_of(d, struct answer, defer));
    a.done(a.user, NULL);
}

static void mirrors_answer(struct mirrors *all, pod_done_fn done, void *user)
{
    struct answer *a = NEW(struct answer);

    a->done = done;
    a->user = user;
    list_push_back(&all->answers, &a->node);
    loop_defer_init(&a->defer, k8s_client_loop(all->client), "mirror", mirrors_on_answer);
    loop_defer_start(&a->defer);
}

static void mirrors_status(struct pod_cluster *port, struct k8s_object *object, const struct k8s_pod_status *before,
                           const struct k8s_pod_status *status, pod_done_fn done, void *user)
{
    struct mirrors *all = container_of(port, struct mirrors, port);
    const struct k8s_object_meta *meta = k8s_object_metadata(object);
    struct mirror *m = mirror_get(all, meta->namespace, meta->name, true);
    void *copy;

    (void)before; /* of the static pod's own object, which no server holds */
    arena_unref(m->arena);
    m->arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    m->status = json_copy(&k8s_pod_status_type, status, 0, m->arena, &copy) == 0 ? copy : NULL;
    m->reported = false;
    mirrors_answer(all, done, user);
    mirror_reconcile(m);
}

static void mirrors_delete(struct pod_cluster *port, struct k8s_object *object, pod_done_fn done, void *user)
{
    (void)object; /* its mirror goes when the pod has gone */
    mirrors_answer(container_of(port, struct mirrors, port), done, user);
}

static const struct pod_cluster_ops mirrors_ops = { .status = mirrors_status, .remove = mirrors_delete };

struct mirrors *mirrors_new(struct k8s_client *client, struct pod_cluster *cluster)
{
    struct mirrors *all = NEW(struct mirrors);

    all->port.ops = &mirrors_ops;
    all->cluster = cluster;
    all->client = client;
    list_init(&all->answers);
    return all;
}

struct mirrors *mirrors_free(struct mirrors *all)
{
    const char *name;
    void *m;
    struct answer *a;

    if (!all)
        return NULL;
    for (size_t i = 0; map_next(&all->by_name, &i, &name, &m);)
        mirror_free(m);
    map_done(&all->by_name);
    list_each(a, &all->answers, struct answer, node) {
        loop_defer_stop(&a->defer);
        free(a);
    }
    free(all->node_uid);
    free(all);
    return NULL;
}

struct pod_cluster *mirrors_port(struct mirrors *all)
{
    return &all->port;
}
