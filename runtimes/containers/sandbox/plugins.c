/* SPDX-License-Identifier: Apache-2.0 */
/* plugins.c - the NRI events of a sandbox. */
#include "sandbox/plugins.h"

#include "base/presence.h"
#include "base/str.h"
#include "nri/adjustment.h"
#include "sandbox_internal.h"

static const struct nri_resources *describe_pod_size(const struct rt_sandbox_size *size, struct arena *a)
{
    const struct nri_resources r = {
        .memory.limit = nri_int_new(a, size->memory_bytes),
        .cpu = { .shares = nri_int_new(a, (int64_t)size->cpu_shares),
                 .quota = nri_int_new(a, size->cpu_quota_us),
                 .period = nri_int_new(a, (int64_t)size->cpu_period_us) },
    };

    return arena_copy(a, &r, sizeof(r));
}

/* The pods of plugins mount /var/run/netns, where the namespace has a name if CNI plugins have set it up. */
static void describe_pod_namespaces(const struct sandbox *b, struct arena *a, struct nri_linux_pod *to)
{
    const struct rt_sandbox_place *p = &b->place;
    const char *named = arena_printf(a, "/var/run/netns/cni-%s", b->record.id);
    const char *net_ns = NULL;

    if (!b->record.stopped)
        net_ns = path_presence(named, NULL) == PATH_PRESENT ? named : p->net_ns;
    const struct nri_namespace all[] = {
        { "pid", p->pid == RT_NS_CONTAINER ? "" : p->pid_ns },
        { "ipc", p->ipc_ns },
        { "uts", p->uts_ns },
        { "mount", "" },
        { "network", net_ns },
        { "user", p->user_ns },
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        const struct nri_namespace copy = { all[i].type, b->record.stopped ? "" : arena_strdup(a, all[i].path) };

        if (all[i].path)
            NRI_APPEND(a, to->namespaces, &copy, 1);
    }
}

static struct nri_pod *sandbox_nri_pod(const struct sandbox *b, struct arena *a)
{
    const struct sandbox_record *r = json_dup(&sandbox_record_type, &b->record, a);
    AUTO(free) char *cgroup = sandbox_has_cgroup(b) ? rt_cgroup_name(b->s->cgroups, r->cgroup_parent) : NULL;
    struct nri_pod pod = {
        .id = r->id,
        .name = r->name,
        .uid = r->uid,
        .namespace_ = r->namespace_,
        .labels = r->labels,
        .annotations = r->annotations,
        .runtime_handler = r->runtime_handler,
        .linux_ = { .overhead = describe_pod_size(&r->overhead, a),
                    .pod_resources = describe_pod_size(&r->size, a),
                    .cgroup_parent = arena_strdup(a, cgroup) },
        .pid = r->stopped || b->pause_dead ? 0 : (uint32_t)r->pause_pid,
        .ips = { r->ips.items, r->ips.len },
    };

    json_map_set(&pod.annotations, NRI_CRI_ANNOTATION "sandbox-log-directory", r->log_directory, a);
    nri_annotate_like_containerd(&pod.annotations, &pod, "sandbox", a);
    describe_pod_namespaces(b, a, &pod.linux_);
    return arena_copy(a, &pod, sizeof(pod));
}

static void sandbox_on_plugins_done(void *user, const struct err *err, const struct nri_merge *result)
{
    struct sandbox_operation *o = user;

    (void)result;
    err_copy(&o->op.err, err);
    o->after_plugins(&o->op);
}

void sandbox_notify_plugins(struct rt_operation *op, enum nri_event_type type, rt_operation_fn next)
{
    struct sandbox_operation *o = container_of(op, struct sandbox_operation, op);
    struct sandbox *b = op->object;
    const bool is_due = type == NRI_RUN_POD || b->nri_phase == (type == NRI_REMOVE_POD ? NRI_STOPPED : NRI_ANNOUNCED);

    if (is_due && type == NRI_REMOVE_POD)
        b->nri_phase = NRI_UNANNOUNCED;
    else if (is_due)
        b->nri_phase = type == NRI_STOP_POD ? NRI_STOPPED : NRI_ANNOUNCED;
    if (!is_due || !nri_wants(b->s->nri, type)) {
        if (next)
            next(op);
        return;
    }
    AUTO(arena_unref) struct arena *a = arena_new(SIZE_MAX);
    struct nri_event event = { type, a, sandbox_nri_pod(b, a), .done = next ? sandbox_on_plugins_done : NULL,
                               .user = o };
    if (type == NRI_UPDATE_POD) {
        struct rt_resources requested = b->record.resources;

        rt_resources_change(&requested, &o->resources);
        event.resources = ARENA_NEW(a, struct nri_resources);
        *event.resources = nri_resources_from(&requested, a);
    }
    o->after_plugins = next;
    nri_send(b->s->nri, &event);
}

void rt_sandboxes_set_nri(struct rt_sandboxes *h, struct nri *nri)
{
    container_of(h, struct sandboxes, handle)->nri = nri;
}

void rt_sandboxes_list_announced(struct rt_sandboxes *h, char ***ids)
{
    const struct sandbox *b;

    map_each(b, &container_of(h, struct sandboxes, handle)->objects.by_id)
        if (b->nri_phase != NRI_UNANNOUNCED)
            strv_push(ids, b->record.id);
}

struct nri_pod *rt_sandboxes_nri_pod(struct rt_sandboxes *h, const char *id, struct arena *arena)
{
    const struct sandbox *b = map_get(&container_of(h, struct sandboxes, handle)->objects.by_id, id);

    return b ? sandbox_nri_pod(b, arena) : NULL;
}

bool rt_sandboxes_need_adjustments(struct rt_sandboxes *h, const char *id)
{
    const struct sandbox *b = map_get(&container_of(h, struct sandboxes, handle)->objects.by_id, id);

    return b && nri_wants_creation(b->s->nri, &b->record.annotations);
}
