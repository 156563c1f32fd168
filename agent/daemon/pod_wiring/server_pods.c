/* SPDX-License-Identifier: Apache-2.0 */
/* answers.c - in the words of the kubelet, which kubectl shows as they are. */
#include "pod_wiring/server_pods.h"

#include <errno.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/file.h"
#include "base/httpd.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/subject.h"
#include "csi/csi.h"
#include "decide/containers.h"
#include "decide/status.h"
#include "decide/storage.h"
#include "k8s/pod.h"
#include "pod/pods.h"
#include "probe/probes.h"

/* ---- lists: false: the pod is not in it ---- */

static bool list_all(const struct pod_view *view, struct arena *arena, struct k8s_pod *ret)
{
    (void)arena;
    if (!view->pod && !view->quarantined)
        return false;
    *ret = view->pod ? *view->pod : *view->quarantined;
    ret->kind = NULL; /* as items of a list have it */
    ret->api_version = NULL;
    if (view->status)
        ret->status = *view->status;
    return true;
}

static size_t take_running(const struct k8s_container_status *statuses, size_t len, struct k8s_container *to)
{
    size_t taken = 0;

    for (size_t i = 0; i < len; i++)
        if (statuses[i].state.running)
            to[taken++] = (struct k8s_container){ .name = statuses[i].name, .image = statuses[i].image };
    return taken;
}

static bool list_running(const struct pod_view *view, struct arena *arena, struct k8s_pod *ret)
{
    static const struct k8s_pod_status unknown;
    const struct k8s_pod_status *s = view->status ? view->status : &unknown;
    size_t most = s->init_container_statuses.len + s->container_statuses.len + s->ephemeral_container_statuses.len;
    struct k8s_container *items = arena_alloc(arena, (most + 1) * sizeof(*items));
    size_t len = 0;

    if (!items)
        return false;
    len += take_running(s->init_container_statuses.items, s->init_container_statuses.len, items);
    len += take_running(s->container_statuses.items, s->container_statuses.len, items + len);
    len += take_running(s->ephemeral_container_statuses.items, s->ephemeral_container_statuses.len, items + len);
    *ret = (struct k8s_pod){ .metadata = { .name = view->name, .namespace = view->namespace_, .uid = view->uid },
                             .spec.containers = { .items = items, .len = len } };
    return len || view->sandbox_id;
}

/* The list is written piece by piece, as the client reads it. A pod that has gone by then is omitted. */
struct pod_list {
    struct httpd_body body;
    const struct pods *pods;
    bool running;
    struct buf uids; /* Each ends with a NUL. */
    size_t next;     /* an offset in uids */
    bool begun, has_item, ended;
};

static void pod_list_put(struct pod_list *l, const char *uid, struct buf *out)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    struct pod_view view;
    struct k8s_pod pod;

    if (!pods_find_uid(l->pods, uid, &view) || !(l->running ? list_running : list_all)(&view, arena, &pod))
        return;
    if (TAKE(l->has_item, true))
        buf_putc(out, ',');
    (void)json_encode(&k8s_pod_type, &pod, out);
}

static int pod_list_read(struct httpd_body *b, struct buf *out, size_t max_bytes)
{
    struct pod_list *l = container_of(b, struct pod_list, body);

    if (!TAKE(l->begun, true))
        buf_puts(out, "{\"kind\":\"PodList\",\"apiVersion\":\"v1\",\"metadata\":{},\"items\":[");
    for (; l->next < l->uids.len; l->next += strlen(l->uids.data + l->next) + 1) {
        if (out->len >= max_bytes)
            return 0;
        pod_list_put(l, l->uids.data + l->next, out);
    }
    if (!TAKE(l->ended, true))
        buf_puts(out, "]}\n");
    return HTTPD_BODY_END;
}

static void pod_list_free(struct httpd_body *b)
{
    struct pod_list *l = container_of(b, struct pod_list, body);

    buf_done(&l->uids);
    free(l);
}

static struct httpd_body *answer_list(void *user, bool running)
{
    const struct runner *r = user;
    struct pod_list *l = NEW(struct pod_list);
    struct pod_view view;

    *l = (struct pod_list){
        .body = { .read = pod_list_read, .free = pod_list_free }, .pods = r->pods, .running = running, .uids = BUF_TEXT
    };
    for (size_t i = 0; (running ? pods_next_active : pods_next)(r->pods, &i, &view);)
        buf_add(&l->uids, view.uid, strlen(view.uid) + 1);
    return &l->body;
}

static void answer_waits(void *user, struct buf *out)
{
    const struct runner *r = user;
    struct pod_view view;

    for (size_t i = 0; pods_next_active(r->pods, &i, &view);)
        if (view.waits_for)
            buf_printf(out, "%s %s\n", view.uid, view.waits_for);
}

static bool answer_timeline(void *user, const char *uid, struct buf *out)
{
    const struct runner *r = user;

    return pods_describe_start(r->pods, uid, out);
}

static void answer_sleeps(void *user, struct buf *out)
{
    const struct runner *r = user;

    pods_describe_sleep(r->pods, out);
}

/* ---- one container ---- */

/* s may be NULL. The messages are the kubelet's. */
static void explain_missing_log(const struct server_container *c, const struct k8s_container_status *s, struct err *err)
{
    const char *reason = s && s->state.waiting ? s->state.waiting->reason : NULL;

    if (str_eq(reason, reason_name(REASON_ERR_IMAGE_PULL)))
        reason = "image can't be pulled";
    else if (str_eq(reason, reason_name(REASON_PULL_BACKOFF)))
        reason = "trying and failing to pull image";
    if (reason)
        err_set(err, -EINVAL, "container \"%s\" in pod \"%s\" is waiting to start: %s", c->container, c->pod, reason);
    else
        err_set(err, -EINVAL, "container \"%s\" in pod \"%s\" is %s", c->container, c->pod,
                s && s->state.terminated ? "terminated" : "not available");
}

static int answer_find_log(void *user, const struct server_container *c, uint32_t back, char **ret_path, char **ret_id,
                           uint64_t *ret_subject, struct err *err)
{
    const struct runner *r = user;
    struct pod_view view;
    struct container_ref ref;
    struct pod_log log;

    if (!pods_find(r->pods, c->namespace_, c->pod, &view) || !view.pod) {
        err_set(err, -ENOENT, "pod \"%s\" does not exist", c->pod);
        return SERVER_NOT_FOUND;
    }
    if (!containers_find(view.pod, c->container, &ref)) {
        err_set(err, -ENOENT, "container \"%s\" not found in pod \"%s\"", c->container, c->pod);
        return SERVER_NOT_FOUND;
    }
    if (!pods_log(r->pods, c->namespace_, c->pod, c->container, back, &log) ||
        (back > 1 && path_presence(log.path, NULL) == PATH_ABSENT)) {
        if (back)
            err_set(err, -EINVAL, "previous terminated container \"%s\" in pod \"%s\" not found", c->container, c->pod);
        else
            explain_missing_log(c, pod_status_container(view.status, c->container), err);
        return SERVER_BAD_REQUEST;
    }
    *ret_path = xstrdup(log.path);
    *ret_id = xstrdup(log.container_id);
    *ret_subject = subject_of(view.uid);
    return 0;
}

static void answer_probes(void *user, struct buf *out)
{
    const struct runner *r = user;

    probes_metrics(r->providers.probes, out);
}

/* Of all pods with a sandbox: without it nothing is mounted. */
static size_t answer_volumes(void *user, struct arena *arena, const struct server_volume **ret)
{
    const struct runner *r = user;
    struct pod_view view;
    struct server_volume *items;
    size_t most = 0, len = 0;

    for (size_t i = 0; pods_next_active(r->pods, &i, &view);)
        most += view.pod && view.sandbox_id ? view.pod->spec.volumes.len : 0;
    items = arena_alloc(arena, (most + 1) * sizeof(*items));
    for (size_t i = 0; pods_next_active(r->pods, &i, &view);)
        for (size_t k = 0; view.pod && view.sandbox_id && view.has_volumes && k < view.pod->spec.volumes.len; k++) {
            const struct k8s_volume *v = &view.pod->spec.volumes.items[k];
            const char *path = pod_uses_volume(view.pod, v->name)
                                   ? pod_volume_path(r->settings.root_dir, view.pod, v->name, arena)
                                   : NULL;
            struct volume_room room;
            if (!path || v->host_path || v->image)
                continue;
            bool has_stats = r->csi && csi_volume_stats(r->csi, view.uid, v->name, &room);
            items[len++] = (struct server_volume){
                .namespace_ = arena_strdup(arena, view.namespace_),
                .pod_uid = arena_strdup(arena, view.uid),
                .name = arena_strdup(arena, v->name),
                .path = path,
                .claim = v->persistent_volume_claim ? arena_strdup(arena, v->persistent_volume_claim->claim_name)
                         : v->ephemeral             ? arena_printf(arena, "%s-%s", view.name, v->name)
                                                    : NULL,
                .on_node_disk = storage_is_ephemeral(v),
                .external = pod_volume_is_external(view.pod, v->name),
                .room = has_stats ? arena_copy(arena, &room, sizeof(room)) : NULL,
            };
        }
    *ret = items;
    return len;
}

static bool answer_is_running(void *user, const struct server_container *c, const char *id)
{
    const struct runner *r = user;
    struct pod_log log;

    return pods_log(r->pods, c->namespace_, c->pod, c->container, false, &log) && log.running &&
           str_eq(log.container_id, id);
}

/* What cannot be spoken with is said as the kubelet says it. */
static int answer_find_target(void *user, const struct server_container *c, struct server_target *ret, struct err *err)
{
    const struct runner *r = user;
    struct pods *pods = r->pods;
    struct pod_view view;

    if (!pods_find(pods, c->namespace_, c->pod, &view) || !view.pod) {
        err_set(err, -ENOENT, "pod does not exist");
        return SERVER_NOT_FOUND;
    }
    if (c->uid && !str_eq(c->uid, view.uid)) {
        err_set(err, -ENOENT, "pod not found");
        return SERVER_NOT_FOUND;
    }
    struct container_ref ref;
    bool tty = c->container && containers_find(view.pod, c->container, &ref) && ref.spec->tty;
    const char *id = c->container ? pods_running_container(pods, c->namespace_, c->pod, c->container) : view.sandbox_id;
    if (!id && c->container)
        err_set(err, -EINVAL, "container not found (\"%s\")", c->container);
    else if (!id)
        err_set(err, -EINVAL, "pod not found (\"%s_%s\")", c->pod, c->namespace_);
    *ret = (struct server_target){
        .containers = r->providers.runtime->containers, .id = id, .pod = view.name, .uid = view.uid, .tty = tty
    };
    return id ? 0 : SERVER_BAD_REQUEST;
}

static void answer_count_session(void *user, const char *uid, int change)
{
    pods_count_session(((const struct runner *)user)->pods, uid, change);
}

struct server_pods runner_server_pods(struct runner *r)
{
    return (struct server_pods){ .user = r,
                                 .list = answer_list,
                                 .waits = answer_waits,
                                 .timeline = answer_timeline,
                                 .sleeps = answer_sleeps,
                                 .find_log = answer_find_log,
                                 .probes = answer_probes,
                                 .volumes = answer_volumes,
                                 .is_running = answer_is_running,
                                 .find_target = answer_find_target,
                                 .count_session = answer_count_session };
}
