/* SPDX-License-Identifier: Apache-2.0 */
/* recover.c - finds the pods of an earlier agent in the stored records, in the runtime and on the disk. */
#include "pod/recover.h"

#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/subject.h"
#include "decide/update.h"
#include "manager.h"
#include "record/codec.h"
#include "worker/network_policy.h"

static struct pod_worker *worker_new_unknown(struct pods *p, const char *uid, const char *namespace_, const char *name)
{
    struct pod_record *r = pod_record_new(uid, str_or(namespace_, ""), str_or(name, ""));
    /* Without a record, each of the pod's resources may exist. */
    r->may_have_volumes = r->may_have_directory = true;
    return worker_new(p, r);
}

/* ---- Stored records ---- */

struct load {
    struct pods *p;
    struct err *err;
    int r;
};

/* A record of a newer format ends the start. A damaged record is set aside, and the pod is then treated as if each of
 * its resources may exist. */
static int pods_read_record(struct pod_store *store, const char *uid, const char *text, struct pod_record **ret,
                            struct err *err)
{
    int r = pod_record_decode(text, strlen(text), ret, err);
    if (r == 0 && !str_eq((*ret)->uid, uid)) {
        r = err_set(err, -EINVAL, "the record belongs to pod %s", (*ret)->uid);
        pod_record_free(TAKE_PTR(*ret));
    }
    if (r == -EPROTO)
        return err_wrap(err, "record of pod %s", uid);
    if (r < 0)
        r = pod_store_set_aside(store, uid, POD_STORE_RECORD, err);
    return r;
}

static void load_one(void *user, const char *uid, const char *pod_json, const char *record_json)
{
    struct load *load = user;
    struct pod_record *record = NULL;
    struct k8s_object *object = NULL;
    const enum quarantine level = pods_quarantine_level(load->p, uid);
    SUBJECT_SCOPE(subject_of(uid));
    if (load->r < 0)
        return;
    if (record_json && level != QUARANTINE_PERMANENT)
        load->r = pods_read_record(load->p->providers->store, uid, record_json, &record, load->err);
    if (load->r < 0)
        return;
    if (pod_json && level == QUARANTINE_NONE &&
        k8s_decode(&k8s_pod_type, pod_json, strlen(pod_json), &object, load->err) < 0)
        load->r = pod_store_set_aside(load->p->providers->store, uid, POD_STORE_OBJECT, load->err);
    struct pod_worker *w = record ? worker_new(load->p, record) : worker_new_unknown(load->p, uid, NULL, NULL);
    w->object = object;
    w->checkpoint.hash = record ? pod_record_hash(record) : 0;
    w->record->live.on_disk = record;
    if (object)
        worker_set_name(w, k8s_object_metadata(object)->namespace, k8s_object_metadata(object)->name);
    if (record_withdraw_shutdown(w->record, worker_pod(w)))
        log_info("pod", "resuming a pod whose end in a node shutdown was never reported", "pod=%s/%s",
                 w->record->namespace_, w->record->name);
}

int pods_load(struct pods *p, struct err *err)
{
    struct load load = { .p = p, .err = err };
    const int r = pod_store_load(p->providers->store, load_one, &load, err);

    return r < 0 ? r : load.r;
}

/* ---- What is found on the node ---- */

void pods_adopt_running(struct pods *p)
{
    const struct rt_runtime *rt = p->providers->runtime;
    struct rt_sandbox_list sandboxes = rt->sandboxes->ops->list(rt->sandboxes, NULL);
    const char *uid;
    for (size_t i = 0; i < sandboxes.len; i++) {
        const struct rt_sandbox *s = &sandboxes.items[i];
        struct pod_worker *w = worker_get(p, s->uid);
        if (w)
            worker_index(w, false); /* A finished pod can have a sandbox from before a reboot. */
        worker_set_name(w ? w : worker_new_unknown(p, s->uid, s->namespace_, s->name), s->namespace_, s->name);
        /* If a damaged record has lost a pod's user IDs, another pod could get the same ones. */
        pods_adopt_users(p, s->uid, &s->users);
    }
    for (size_t i = 0; (uid = rt->containers->ops->next_pod(rt->containers, &i));)
        if (*uid && !worker_get(p, uid))
            (void)worker_new_unknown(p, uid, NULL, NULL);
    const struct pod_worker *active;
    for (size_t i = 0; (active = worker_next_active(p, &i));)
        worker_report_network(active); /* The first rules must cover even pods whose first pass comes later. */
    pods_wake_active(p);
}

void pods_each_run(const struct pods *p, void (*fn)(void *user, const struct pod_run *run), void *user)
{
    const struct pod_worker *w;
    for (size_t i = 0; (w = worker_next(p, &i));) {
        const struct pod_record *r = w->record;
        struct pod_run run = { .uid = r->uid,
                               .namespace_ = r->namespace_,
                               .name = r->name,
                               .host_network = w->object && worker_pod(w)->spec.host_network };
        for (size_t k = 0; k < 2 * r->containers_len; k++) {
            run.container = k % 2 ? r->containers[k / 2].previous : r->containers[k / 2].current;
            run.is_in_use = k % 2 == 0 && !phase_is_terminal(r->phase);
            if (run.container->state != RT_CONTAINER_NONE)
                fn(user, &run);
        }
    }
}

void pods_each_address(const struct pods *p, void (*fn)(void *user, const char *uid, struct rt_strings ips), void *user)
{
    const struct pod_worker *w;
    for (size_t i = 0; (w = worker_next(p, &i));) {
        const struct pod_record *r = w->record;
        if (r->pod_ips && !phase_is_terminal(r->phase))
            fn(user, r->uid, (struct rt_strings){ (const char *const *)r->pod_ips, strv_len(r->pod_ips) });
    }
}

void pods_adopt(struct pods *p, const char *uid, const char *namespace_, const char *name)
{
    struct pod_worker *w = worker_get(p, uid);
    if (w)
        worker_set_name(w, namespace_, name);
    else if (!p->is_stopped)
        worker_dirty(worker_new_unknown(p, uid, namespace_, name));
}

void pods_adopt_users(struct pods *p, const char *uid, const struct rt_ids *users)
{
    struct pod_worker *w = worker_get(p, uid);
    if (w && users->len && !w->record->users.len)
        record_user_namespace(w->record, users);
}
