/* SPDX-License-Identifier: Apache-2.0 */
/* cluster.c - the API server, the attach/detach controller, and the agent's writer of the Node's status. */
#include <errno.h>
#include <stdio.h>

#include "base/str.h"
#include "csi_private.h"
#include "events/events.h"
#include "k8s/persistent_volume.h"
#include "k8s/secret.h"
#include "k8s/token_request.h"
#include "world.h"

const struct json_bytes volume_key = { (const unsigned char *)"ab\0cd", 5 };

static struct {
    struct loop_timer controller, node_watch, driver_watch, status, patch;
    struct k8s_watch *watch;
    struct k8s_object *driver, *secret, *token;
    bool knows_node, knows_drivers;
    bool is_pending;        /* A patch has had no successful response. */
    unsigned seen, patched; /* the bits of volumesInUse in the agent's Node, and in its last patch */
} cluster;

/* ---- the Node ---- */

static void deliver_node(void)
{
    struct k8s_attached_volume attached[PERSISTENT_VOLUMES];
    const char *in_use[PERSISTENT_VOLUMES];
    struct k8s_node node = { .status = { .volumes_attached.items = attached, .volumes_in_use.items = in_use } };

    if (!agent_is_alive())
        return;
    cluster.seen = 0;
    for (const struct sim_volume *v = world.volumes; v < world.volumes + PERSISTENT_VOLUMES; v++) {
        cluster.seen |= (unsigned)v->is_in_use << (v - world.volumes);
        if (v->is_attached)
            attached[node.status.volumes_attached.len++] = (struct k8s_attached_volume){ .name = v->unique_name };
        if (v->is_in_use)
            in_use[node.status.volumes_in_use.len++] = v->unique_name;
    }
    csi_set_node(world.csi, &node);
    if (!TAKE(cluster.knows_node, true))
        cluster_on_status_outdated(NULL);
}

static void on_node_watch(struct loop_timer *t)
{
    (void)t;
    deliver_node();
}

static void start_once(struct loop_timer *t, uint64_t max_ms)
{
    if (!loop_timer_running(t))
        loop_timer_start(t, (int64_t)sim_random(max_ms));
}

void cluster_on_status_outdated(void *user)
{
    (void)user;
    start_once(&cluster.status, 2);
}

/* As in agent/node/node_status, one patch is in flight at a time, and its end triggers the next comparison. */
static void on_status_due(struct loop_timer *t)
{
    const char *names[VOLUMES];

    (void)t;
    if (!agent_is_alive() || !cluster.knows_node || loop_timer_running(&cluster.patch))
        return;
    if (!cluster.is_pending)
        csi_in_use_settled(world.csi);
    const size_t len = csi_volumes_in_use(world.csi, names, VOLUMES);
    cluster.patched = 0;
    for (unsigned n = 0; n < PERSISTENT_VOLUMES; n++)
        for (size_t i = 0; i < len; i++)
            cluster.patched |= (unsigned)str_eq(names[i], world.volumes[n].unique_name) << n;
    if ((size_t)__builtin_popcount(cluster.patched) != len)
        violation("volumesInUse has a duplicate or an inline volume");
    cluster.is_pending |= cluster.patched != cluster.seen;
    if (cluster.is_pending)
        start_once(&cluster.patch, draw_fault() ? 10000 : 30);
}

/* A patch can fail, or take effect although its response is lost. */
static void on_patch_arrived(struct loop_timer *t)
{
    const bool fails = !agent_is_alive() || draw_fault();

    (void)t;
    if (!fails || sim_chance(50)) {
        trace("volumesInUse is %#x", cluster.patched);
        for (unsigned n = 0; n < PERSISTENT_VOLUMES; n++)
            world.volumes[n].is_in_use = cluster.patched >> n & 1;
        cluster_reconcile_soon();
    }
    if (fails) {
        loop_timer_start(&cluster.status, 1000);
        return;
    }
    cluster.is_pending = false;
    deliver_node();
    cluster_on_status_outdated(NULL);
}

/* ---- the controller ---- */

static bool is_wanted(const struct sim_volume *v)
{
    for (const struct sim_pod *pod = world.pods; pod < world.pods + PODS; pod++)
        for (size_t i = 0; pod->exists && i < pod->volumes_len; i++)
            if (pod->volumes[i] == v)
                return true;
    return false;
}

static void on_controller_due(struct loop_timer *t)
{
    (void)t;
    for (struct sim_volume *v = world.volumes; v < world.volumes + PERSISTENT_VOLUMES; v++) {
        const bool attached = world.driver.needs_attach && (is_wanted(v) || (v->is_attached && v->is_in_use));
        if (TAKE(v->is_attached, attached) == attached)
            continue;
        v->attachments += attached;
        v->attached_ms = sim_now_ms();
        trace("%s is %s", v->name, attached ? "attached" : "detached");
        start_once(&cluster.node_watch, 100);
    }
}

void cluster_reconcile_soon(void)
{
    start_once(&cluster.controller, draw_fault() ? 200000 : 300);
}

void cluster_force_detach(struct sim_volume *v)
{
    trace("%s is detached by force", v->name);
    v->is_attached = false;
    start_once(&cluster.node_watch, 100);
    cluster_reconcile_soon();
}

/* ---- k8s/rest.h ---- */

struct request {
    struct loop_timer timer;
    struct k8s_call *call;
    enum k8s_kind_id kind;
    struct sim_volume *volume;
    bool updates_capacity;
};

static struct k8s_object *claim_object(const struct sim_volume *v)
{
    if (world.has_old_resizer) /* The claim requests more than the controller has provided so far. */
        return object_from(
            &k8s_persistent_volume_claim_type,
            "{\"metadata\":{\"name\":\"%s\"},\"spec\":{\"resources\":{\"requests\":{\"storage\":\"1Ti\"}}},\"status\":{"
            "\"capacity\":{\"storage\":\"%lld\"},\"conditions\":[{\"type\":\"FileSystemResizePending\",\"status\":\"%s\"}]}}",
            v->name, (long long)v->claim_bytes, v->claim_bytes < v->wanted_bytes ? "True" : "False");
    return object_from(&k8s_persistent_volume_claim_type,
                       "{\"metadata\":{\"name\":\"%s\",\"uid\":\"c\"},\"status\":{\"capacity\":{\"storage\":\"%lld\"},"
                       "\"allocatedResources\":{\"storage\":\"%lld\"},\"allocatedResourceStatuses\":{%s}}}",
                       v->name, (long long)v->claim_bytes, (long long)v->wanted_bytes,
                       v->claim_bytes < v->wanted_bytes ? "\"storage\":\"NodeResizePending\"" : "");
}

static struct k8s_object *response_to(const struct request *r)
{
    struct sim_volume *v = r->volume;

    if (r->kind == K8S_KIND_PERSISTENT_VOLUME_CLAIM) {
        if (r->updates_capacity)
            v->claim_bytes = v->node_bytes;
        return claim_object(v);
    }
    if (r->kind == K8S_KIND_PERSISTENT_VOLUME)
        return object_from(&k8s_persistent_volume_type, "{\"spec\":{\"capacity\":{\"storage\":\"%lld\"}}}",
                           (long long)v->wanted_bytes);
    if (r->kind != K8S_KIND_VOLUME_ATTACHMENT)
        return k8s_object_ref(r->kind == K8S_KIND_SECRET ? cluster.secret : cluster.token);
    if (!v || !v->is_attached)
        return NULL;
    return object_from(
        &k8s_volume_attachment_type,
        "{\"metadata\":{\"uid\":\"%u\"},\"status\":{\"attached\":true,\"attachmentMetadata\":{\"number\":\"%u\"}}}",
        v->attachments, v->attachments);
}

static void request_on_due(struct loop_timer *t)
{
    const struct request r = *container_of(t, struct request, timer);
    const bool fails = draw_fault() || world.is_dying;
    AUTO(k8s_object_unref) struct k8s_object *object = fails ? NULL : response_to(&r);
    struct k8s_result result = { .outcome = object  ? K8S_OK
                                            : fails ? K8S_UNREACHABLE
                                                    : K8S_NOT_FOUND,
                                 .object = object };

    counts[COUNT_API_ERRORS] += fails;
    if (!object)
        err_set(&result.err, -EIO, "%s", fails ? "unreachable" : "not found");
    k8s_call_cancel(r.call);
    r.call->fn(r.call, &result);
}

void k8s_call_init(struct k8s_call *c, k8s_done_fn fn)
{
    *c = (struct k8s_call){ .fn = fn };
}

int k8s_call_start(struct k8s_call *c, struct k8s_client *client, const struct k8s_request *request, struct err *err)
{
    struct request *r = c->impl = NEW(struct request);

    (void)client, (void)err;
    *r = (struct request){ .call = c, .kind = request->kind };
    r->updates_capacity = request->body && strstr(request->body, "capacity");
    for (struct sim_volume *v = world.volumes; v < world.volumes + PERSISTENT_VOLUMES; v++)
        if (str_eq(request->name, v->name) || str_eq(request->name, v->attachment))
            r->volume = v;
    if (r->updates_capacity && r->volume && r->volume->node_bytes <= r->volume->claim_bytes)
        violation("the claim of %s grows before its file system", r->volume->name);
    loop_timer_init(&r->timer, world.loop, "request", request_on_due);
    loop_timer_start(&r->timer, (int64_t)sim_random(draw_fault() ? 30000 : 10));
    return 0;
}

int k8s_call_for_token(struct k8s_call *c, struct k8s_client *client, const struct k8s_token_want *want,
                       struct err *err)
{
    return k8s_call_start(c, client, &(struct k8s_request){ .kind = K8S_KIND_POD, .name = want->pod_name }, err);
}

void k8s_call_cancel(struct k8s_call *c)
{
    struct request *r = TAKE_PTR(c->impl);

    if (r)
        loop_timer_stop(&r->timer);
    free(r);
}

/* ---- k8s/watch.h, for the CSIDriver ---- */

static void on_driver_watch(struct loop_timer *t)
{
    (void)t;
    cluster.knows_drivers = true;
    cluster.watch->on_change(cluster.watch, NULL, cluster.driver, cluster.driver);
    cluster.watch->on_listed(cluster.watch, true);
}

void k8s_watch_init(struct k8s_watch *w, k8s_watch_change_fn on_change, k8s_watch_listed_fn on_listed,
                    k8s_watch_trouble_fn on_trouble)
{
    *w = (struct k8s_watch){ on_change, on_listed, on_trouble, NULL };
}

void k8s_watch_start(struct k8s_watch *w, struct k8s_client *client, const struct k8s_watch_opts *opts)
{
    (void)client, (void)opts;
    cluster.watch = w;
    start_once(&cluster.driver_watch, draw_fault() ? 20000 : 50);
}

void k8s_watch_stop(struct k8s_watch *w)
{
    (void)w;
    cluster.knows_drivers = false;
    loop_timer_stop(&cluster.driver_watch);
}

bool k8s_watch_listed(const struct k8s_watch *w)
{
    (void)w;
    return cluster.knows_drivers;
}

struct k8s_object *k8s_watch_get(const struct k8s_watch *w, const char *namespace, const char *name)
{
    (void)w, (void)namespace, (void)name;
    return cluster.knows_drivers ? cluster.driver : NULL;
}

void events_record(struct events *e, const struct k8s_object_reference *about, const char *type, const char *reason,
                   const char *fmt, ...)
{
    (void)e, (void)fmt;
    trace("event for %s: %s %s", about->name, type, reason);
}

/* ---- in place of node_info.c: the CSINode is written at once ---- */

void csi_set_node(struct csi *c, const struct k8s_node *node)
{
    strv_free(TAKE(c->node_in_use, strv_new()));
    strv_free(TAKE(c->node_attached, strv_new()));
    for (size_t i = 0; i < node->status.volumes_in_use.len; i++)
        strv_push(&c->node_in_use, node->status.volumes_in_use.items[i]);
    for (size_t i = 0; i < node->status.volumes_attached.len; i++)
        strv_push(&c->node_attached, node->status.volumes_attached.items[i].name);
    csi_wake(c);
}

void csi_report(struct csi *c)
{
    struct csi_driver *d;

    list_each(d, &c->drivers, struct csi_driver, node) {
        if (d->node_id)
            csi_driver_on_reported(d, NULL);
    }
}

void csi_report_init(struct csi *c)
{
    c->reporter.removed = strv_new();
}

void csi_report_done(struct csi *c)
{
    strv_free(c->reporter.removed);
}

/* ---- start and end ---- */

void cluster_start(void)
{
    memset(&cluster, 0, sizeof(cluster));
    loop_timer_init(&cluster.controller, world.loop, "controller", on_controller_due);
    loop_timer_init(&cluster.node_watch, world.loop, "node watch", on_node_watch);
    loop_timer_init(&cluster.driver_watch, world.loop, "driver watch", on_driver_watch);
    loop_timer_init(&cluster.status, world.loop, "status", on_status_due);
    loop_timer_init(&cluster.patch, world.loop, "patch", on_patch_arrived);
    cluster.secret = object_from(&k8s_secret_type, "{\"data\":{\"key\":\"YWIAY2Q=\"}}");
    cluster.token = object_from(&k8s_token_request_type, "{\"status\":{\"token\":\"t\"}}");
    cluster.driver = object_from(&k8s_csi_driver_type,
                                 "{\"metadata\":{\"name\":\"" DRIVER_NAME "\"},\"spec\":{\"attachRequired\":%s,"
                                 "\"requiresRepublish\":%s,\"tokenRequests\":[%s],"
                                 "\"volumeLifecycleModes\":[\"Persistent\",\"Ephemeral\"]}}",
                                 world.driver.needs_attach ? "true" : "false",
                                 world.driver.republishes ? "true" : "false",
                                 world.driver.wants_token ? "{\"audience\":\"a\"},{\"audience\":\"\"}" : "");
}

void cluster_on_agent_start(void)
{
    cluster.knows_node = cluster.is_pending = false;
    loop_timer_stop(&cluster.patch);
    loop_timer_start(&cluster.node_watch, (int64_t)sim_random(draw_fault() ? 20000 : 50));
}

void cluster_stop(void)
{
    k8s_object_unref(cluster.driver);
    k8s_object_unref(cluster.secret);
    k8s_object_unref(cluster.token);
}
