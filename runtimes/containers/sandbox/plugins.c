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
    const struct oci_namespace all[] = {
        { "pid", p->pid == RT_NS_CONTAINER ? "" : p->pid_ns },
        { "ipc", p->ipc_ns },
        { "uts", p->uts_ns },
        { "mount", "" },
        { "network", net_ns },
        { "user", p->user_ns },
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        const struct oci_namespace copy = { all[i].type, b->record.stopped ? "" : arena_strdup(a, all[i].path) };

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

struct plugins_call {
    struct fiber_event end;
    const struct nri_merge *result;
    struct err err;
};

static void plugins_on_done(void *user, const struct err *err, const struct nri_merge *result)
{
    struct plugins_call *call = user;

    err_copy(&call->err, err);
    call->result = result;
    fiber_event_set(&call->end);
}

int rt_plugins_call(struct nri *nri, const struct nri_event *event, const struct nri_merge **ret, struct err *err)
{
    FIBER_UNCANCELLABLE; /* An event cannot be withdrawn. */
    struct plugins_call call = { .result = NULL };
    struct nri_event awaited = *event;

    awaited.done = plugins_on_done;
    awaited.user = &call;
    nri_send(nri, &awaited);
    (void)fiber_event_wait(&call.end);

    if (call.err.code < 0) {
        err_copy(err, &call.err);
        return call.err.code;
    }
    if (ret)
        *ret = call.result;
    return 0;
}

/* Returns true if the event has to be sent. */
static bool sandbox_advance_nri_phase(struct sandbox *b, enum nri_event_type type)
{
    const bool is_due = type == NRI_RUN_POD || b->nri_phase == (type == NRI_REMOVE_POD ? NRI_STOPPED : NRI_ANNOUNCED);

    if (!is_due)
        return false;
    if (type == NRI_REMOVE_POD)
        b->nri_phase = NRI_UNANNOUNCED;
    else if (type == NRI_STOP_POD)
        b->nri_phase = NRI_STOPPED;
    else
        b->nri_phase = NRI_ANNOUNCED;
    return nri_wants(b->s->nri, type);
}

void sandbox_notify_plugins(struct sandbox *b, enum nri_event_type type)
{
    if (!sandbox_advance_nri_phase(b, type))
        return;
    AUTO(arena_unref) struct arena *a = arena_new(SIZE_MAX);

    nri_send(b->s->nri, &(struct nri_event){ .type = type, .arena = a, .pod = sandbox_nri_pod(b, a) });
}

int sandbox_call_plugins(struct sandbox *b, enum nri_event_type type, const struct rt_resources *update,
                         struct err *err)
{
    if (!sandbox_advance_nri_phase(b, type))
        return 0;
    AUTO(arena_unref) struct arena *a = arena_new(SIZE_MAX);
    struct nri_event event = { .type = type, .arena = a, .pod = sandbox_nri_pod(b, a) };

    if (update) {
        struct rt_resources requested = b->record.resources;

        rt_resources_change(&requested, update);
        event.resources = ARENA_NEW(a, struct nri_resources);
        *event.resources = nri_resources_from(&requested, a);
    }
    return rt_plugins_call(b->s->nri, &event, NULL, err);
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
