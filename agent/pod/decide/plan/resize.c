/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/resize.h"

#include "base/arena.h"
#include "base/buf.h"
#include "base/json.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/update.h"
#include "decide_private.h"
#include "k8s/pod_index.h"

static const char *const resizable[] = { "memory", "cpu" };

/* ---- desired and allocated ---- */

static bool same_quantity(const struct k8s_quantity *x, const struct k8s_quantity *y)
{
    return x && y ? k8s_quantity_compare(x, y) == 0 : !x && !y;
}

static bool same_amount(const struct k8s_resource_list *a, const struct k8s_resource_list *b, const char *resource)
{
    return same_quantity(k8s_resource_list_get(a, resource), k8s_resource_list_get(b, resource));
}

/* A limit of the pod as a whole is one of each container that has none. */
static bool same_resource(const struct k8s_pod *a, const struct k8s_container *x, const struct k8s_pod *b,
                          const struct k8s_container *y, const char *resource)
{
    return same_amount(&x->resources.requests, &y->resources.requests, resource) &&
           same_quantity(container_ceiling(a, x, resource), container_ceiling(b, y, resource));
}

static bool same_resources(const struct k8s_pod *a, const struct k8s_container *x, const struct k8s_pod *b,
                           const struct k8s_container *y)
{
    return same_resource(a, x, b, y, "cpu") && same_resource(a, x, b, y, "memory");
}

static bool same_whole(const struct k8s_pod *a, const struct k8s_pod *b)
{
    static const struct k8s_resource_requirements none;
    const struct k8s_resource_requirements *x = a->spec.resources ? a->spec.resources : &none,
                                           *y = b->spec.resources ? b->spec.resources : &none;
    bool same = true;
    for (size_t i = 0; i < ARRAY_LEN(resizable); i++)
        same = same && same_amount(&x->requests, &y->requests, resizable[i]) &&
               same_amount(&x->limits, &y->limits, resizable[i]);
    return same;
}

/* Returns the volume of allocated that has the name of v, if both are in memory and their sizes differ. Else NULL. */
static const struct k8s_volume *volume_before_resize(const struct k8s_pod *allocated, const struct k8s_volume *v)
{
    const struct k8s_volume *was = volume_is_in_memory(v) ? k8s_pod_find_volume(allocated, v->name) : NULL;

    if (!was || !volume_is_in_memory(was))
        return NULL;
    const struct k8s_quantity *from = &was->empty_dir->size_limit, *to = &v->empty_dir->size_limit;

    return same_quantity(from->has ? from : NULL, to->has ? to : NULL) ? NULL : was;
}

static bool same_volume_sizes(const struct k8s_pod *a, const struct k8s_pod *b)
{
    for (size_t i = 0; i < b->spec.volumes.len; i++)
        if (volume_before_resize(a, &b->spec.volumes.items[i]))
            return false;
    return true;
}

bool resize_is_none(const struct k8s_pod *a, const struct k8s_pod *b)
{
    bool none = same_whole(a, b) && same_volume_sizes(a, b);
    for (size_t i = 0; i < containers_len(b) && none; i++) {
        struct container_ref ours, theirs = containers_at(b, i);
        none = !containers_find(a, theirs.spec->name, &ours) || same_resources(a, ours.spec, b, theirs.spec);
    }
    return none;
}

static const struct k8s_container *hold_list(const struct k8s_container *items, size_t len,
                                             const struct k8s_pod *allocated, struct arena *arena)
{
    struct k8s_container *held = arena_copy(arena, items, len * sizeof(*held));
    struct container_ref was;
    for (size_t i = 0; held && i < len; i++)
        if (containers_find(allocated, held[i].name, &was))
            memcpy(&held[i].resources, &was.spec->resources, sizeof(held[i].resources));
    return held;
}

static const struct k8s_volume *hold_volumes(const struct k8s_volume *items, size_t len,
                                             const struct k8s_pod *allocated, struct arena *arena)
{
    struct k8s_volume *held = arena_copy(arena, items, len * sizeof(*held));

    for (size_t i = 0; held && i < len; i++) {
        const struct k8s_volume *was = volume_before_resize(allocated, &held[i]);

        if (was)
            held[i].empty_dir = was->empty_dir;
    }
    return held;
}

struct k8s_object *resize_hold(const struct k8s_object *desired, const struct k8s_pod *allocated)
{
    AUTO(arena_unref) struct arena *arena = arena_new(LIMIT_K8S_OBJECT_BYTES);
    struct k8s_pod pod = *K8S_OBJECT_AS(desired, k8s_pod);
    struct k8s_object *held = NULL;
    struct k8s_pod_spec *spec = &pod.spec;
    spec->containers.items = hold_list(spec->containers.items, spec->containers.len, allocated, arena);
    spec->init_containers.items = hold_list(spec->init_containers.items, spec->init_containers.len, allocated, arena);
    spec->volumes.items = hold_volumes(spec->volumes.items, spec->volumes.len, allocated, arena);
    spec->resources = allocated->spec.resources;
    if (!arena_failed(arena))
        (void)k8s_object_new(&k8s_pod_type, &pod, k8s_object_unknown(desired), &held, NULL);
    return held;
}

/* ---- events ---- */

static void resize_write(struct json_writer *w, const char *key, const struct k8s_container *items, size_t len)
{
    if (!len)
        return;
    json_write_key_array(w, key);
    for (size_t i = 0; i < len; i++) {
        json_write_object(w);
        json_write_key_string(w, "name", items[i].name);
        json_write_key(w, "resources");
        json_encode_value(&k8s_resource_requirements_type, &items[i].resources, w);
        json_write_end(w);
    }
    json_write_end(w);
}

/* In out, which the caller ends. */
static const char *resize_text(const struct k8s_pod *pod, int64_t generation, const char *error, struct buf *out)
{
    struct json_writer w = JSON_WRITER(out);
    json_write_object(&w);
    resize_write(&w, "initContainers", pod->spec.init_containers.items, pod->spec.init_containers.len);
    resize_write(&w, "containers", pod->spec.containers.items, pod->spec.containers.len);
    json_write_key_int(&w, "generation", generation);
    if (!str_empty(error))
        json_write_key_string(&w, "error", error);
    json_write_end(&w);
    return buf_str(out);
}

static void resize_say(const struct pod_record *r, const struct k8s_pod *pod, struct pod_events *events,
                       enum pod_reason reason_id, const char *error)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    if (pod)
        pod_events_add(events, NULL, NULL, reason_id, resize_text(pod, r->resizing, error, &text));
}

/* ---- what happens to desired resources ---- */

static struct run_resources allocated_resources_of(const struct k8s_pod *pod, const struct k8s_container *c)
{
    const struct k8s_quantity *cpu = container_ceiling(pod, c, "cpu"), *memory = container_ceiling(pod, c, "memory");
    return (struct run_resources){ .is_set = true,
                                   .cpu_request = container_request(c, "cpu"),
                                   .cpu_limit = cpu ? k8s_quantity_milli(cpu) : 0,
                                   .memory_request = container_request(c, "memory"),
                                   .memory_limit = memory ? k8s_quantity_value(memory) : 0 };
}

static bool policy_requires_restart(const struct k8s_container *c, const struct run_resources *from,
                                    const struct run_resources *to)
{
    const bool cpu = from->cpu_request != to->cpu_request || from->cpu_limit != to->cpu_limit;
    const bool memory = from->memory_request != to->memory_request || from->memory_limit != to->memory_limit;
    for (size_t i = 0; i < c->resize_policy.len; i++)
        if (str_eq(c->resize_policy.items[i].restart_policy, "RestartContainer") &&
            (str_eq(c->resize_policy.items[i].resource_name, "cpu") ? cpu : memory))
            return true;
    return false;
}

/* A run that is being started is restarted once it runs. A resize that is reverted before the stop restarts nothing. */
static void update_resize_restart(const struct k8s_pod *pod, const struct k8s_container *c,
                                  struct container_record *rec)
{
    if (!rec->applied.is_set || rec->current->state != RT_CONTAINER_RUNNING ||
        (run_is_replaced(rec) && !rec->live.stop_is_pending))
        return;
    const struct run_resources allocated = allocated_resources_of(pod, c);
    rec->restarts_to_resize = policy_requires_restart(c, &rec->applied, &allocated);
}

bool resize_may_be_allocated(const struct pod_record *r)
{
    for (size_t i = 0; i < r->containers_len; i++)
        if (r->containers[i].live.in_flight == ACT_CONTAINER_CREATE)
            return false;
    return r->live.in_flight[LANE_RESIZE] == ACT_NONE;
}

void record_resize(struct pod_record *r, const struct k8s_pod *from, const struct k8s_pod *to,
                   struct pod_events *events)
{
    const bool has_same_sizes = same_volume_sizes(from, to) && pod_limit(from, "memory") == pod_limit(to, "memory");

    r->live.keeps_volume_sizes = has_same_sizes && (!r->resizing || r->live.keeps_volume_sizes);
    r->resizing = to->metadata.generation ? to->metadata.generation : 1;
    if (!r->applied_memory_request)
        r->applied_memory_request = pod_request(from, "memory");
    record_resize_pending(r, to, NULL, events);
    retry_clear(&r->live.resize);
    for (size_t i = 0; i < containers_len(to); i++) {
        struct container_ref now = containers_at(to, i), was;
        struct container_record *c = container_record_at(r, i, now.spec->name);
        if (!c || !containers_find(from, now.spec->name, &was) || same_resources(from, was.spec, to, now.spec))
            continue;
        if (!restart_is_counted(c)) /* a crash loop is one of these resources, too */
            c->backoff_ms = 0;
        if (!c->applied.is_set)
            c->applied = allocated_resources_of(from, was.spec);
        update_resize_restart(to, now.spec, c);
    }
    resize_say(r, to, events, REASON_RESIZE_STARTED, NULL);
}

void record_resize_pending(struct pod_record *r, const struct k8s_pod *desired, const struct admission_result *why,
                           struct pod_events *events)
{
    int64_t generation = why ? desired->metadata.generation : 0;
    record_string(&r->live.resize_refusal, why ? why->message : NULL);
    r->live.resize_infeasible = why && str_eq(why->reason, reason_name(REASON_INFEASIBLE));
    if (why && generation != r->live.reported_resize) {
        AUTO(buf_done) struct buf text = BUF_TEXT;
        pod_events_add(events, NULL, NULL, r->live.resize_infeasible ? REASON_RESIZE_INFEASIBLE : REASON_RESIZE_PENDING,
                       why->reason, resize_text(desired, generation, why->message, &text));
    }
    r->live.reported_resize = generation;
}

void resize_record_result(struct pod_record *r, const struct k8s_pod *pod, const struct pod_result *result,
                          const struct pod_policy *policy, const struct now *now, struct pod_events *events)
{
    if (result->code == 0) {
        resize_say(r, pod, events, REASON_RESIZE_COMPLETED, NULL);
        retry_clear(&r->live.resize);
        r->resizing = r->applied_memory_request = 0;
        for (size_t i = 0; i < r->containers_len; i++)
            r->containers[i].applied = (struct run_resources){ .is_set = false };
        return;
    }
    if (!str_eq(r->live.resize.message, result->message))
        resize_say(r, pod, events, REASON_RESIZE_FAILED, result->message);
    backoff_fail(&r->live.resize, BACKOFF_STEP, policy, now, reason_name(REASON_RESIZE_ERROR), result->message);
}

void resize_record_need(struct pod_record *r, const struct k8s_pod *pod)
{
    for (size_t i = 0; i < containers_len(pod) && r->stop == STOP_NONE; i++) {
        struct container_ref c = containers_at(pod, i);
        struct container_record *rec = container_record_at(r, i, c.spec->name);
        if (!rec || rec->current->state != RT_CONTAINER_RUNNING)
            continue;
        update_resize_restart(pod, c.spec, rec);
        if (!r->resizing && resources_differ(pod, c.spec, &rec->current->resources))
            r->resizing = pod->metadata.generation ? pod->metadata.generation : 1;
    }
}

void record_exclusive_cpus(struct pod_record *r, const struct k8s_pod *pod, const struct pod_observed *observed,
                           bool has_them)
{
    if (r->exclusive_cpus == has_them || r->live.in_flight[LANE_RESIZE] != ACT_NONE)
        return;
    r->exclusive_cpus = has_them;
    if (!r->resizing && (observed->sandboxes_len || r->live.in_flight[LANE_SANDBOX] != ACT_NONE))
        r->resizing = pod->metadata.generation ? pod->metadata.generation : 1;
}

/* ---- the way ---- */

/* -1 is without a limit; 0: not known, so that any value is as much a rise. */
static bool moves(int64_t now, int64_t want, bool up)
{
    int64_t from = now < 0 ? INT64_MAX : now, to = want < 0 ? INT64_MAX : want;
    return up ? to > from : to < from;
}

/* What of a resource goes up, or down. false: nothing does. */
static bool step_to(const char *resource, const struct rt_resources *now, const struct compute *want, bool up,
                    struct rt_resources *ret)
{
    *ret = (struct rt_resources){ .pids = 0 };
    if (str_eq(resource, "memory")) {
        if (moves(now->memory_bytes, want->memory_bytes, up))
            ret->memory_bytes = want->memory_bytes;
        /* The kernel puts no order on the other memory values, so they all change with the increases. */
        return (up && memory_controls_update(now, &want->memory, ret)) || ret->memory_bytes;
    }
    if (moves((int64_t)now->cpu_shares, (int64_t)want->cpu_shares, up))
        ret->cpu_shares = want->cpu_shares;
    if (moves(now->cpu_quota_us, want->cpu_quota_us, up)) {
        ret->cpu_quota_us = want->cpu_quota_us;
        ret->cpu_period_us = want->cpu_period_us;
    }
    return ret->cpu_shares || ret->cpu_quota_us;
}

struct steps {
    const struct k8s_pod *pod;
    const struct pod_record *r;
    const struct compute_facts *facts;
    struct arena *arena; /* has the names, too: a run may be replaced before its step is taken */
    struct resize_step *items;
    size_t len;
};

static void steps_of_containers(struct steps *s, const char *resource, bool up)
{
    for (size_t i = 0; i < containers_len(s->pod); i++) {
        struct container_ref c = containers_at(s->pod, i);
        const struct container_record *rec = container_record_at(s->r, i, c.spec->name);
        if (c.kind == CONTAINER_EPHEMERAL || !rec || rec->current->state != RT_CONTAINER_RUNNING)
            continue;
        struct compute want = container_compute(s->pod, &c, s->facts);
        struct resize_step step = { .shrinks = !up };
        if (!step_to(resource, &rec->current->resources, &want, up, &step.to))
            continue;
        step.container = arena_strdup(s->arena, rec->name);
        step.id = arena_strdup(s->arena, rec->current->id);
        s->items[s->len++] = step;
    }
}

static void steps_of_group(struct steps *s, const char *resource, const struct rt_resources *group, bool up)
{
    struct compute want = pod_compute(s->pod, s->facts);
    struct resize_step step = { .shrinks = !up };
    if (step_to(resource, group, &want, up, &step.to))
        s->items[s->len++] = step;
}

size_t resize_steps(const struct k8s_pod *pod, const struct pod_record *r, const struct rt_resources *group,
                    const struct compute_facts *facts, struct arena *arena, struct resize_step **ret)
{
    size_t most = ARRAY_LEN(resizable) * 2 * (containers_len(pod) + 1);
    struct steps s = {
        .pod = pod, .r = r, .facts = facts, .arena = arena, .items = arena_alloc(arena, most * sizeof(*s.items))
    };
    *ret = s.items;
    for (size_t i = 0; s.items && i < ARRAY_LEN(resizable); i++) {
        steps_of_group(&s, resizable[i], group, true);
        steps_of_containers(&s, resizable[i], false);
        steps_of_containers(&s, resizable[i], true);
        steps_of_group(&s, resizable[i], group, false);
    }
    return s.len;
}

const char *resize_fault(const struct resize_step *steps, size_t len, const struct resize_use *uses, size_t uses_len,
                         uint64_t pod_bytes, struct arena *arena)
{
    const char *faults = NULL;
    size_t count = 0;
    for (size_t i = 0; i < len; i++) {
        const struct resize_step *s = &steps[i];
        uint64_t used = 0;
        for (size_t k = 0; k < uses_len; k++)
            used += !s->container || str_eq(uses[k].container, s->container) ? uses[k].bytes : 0;
        if (!s->container && pod_bytes > used)
            used = pod_bytes;
        if (!s->shrinks || s->to.memory_bytes <= 0 || used < (uint64_t)s->to.memory_bytes)
            continue;
        const char *whose = s->container ? arena_printf(arena, "container \"%s\"", s->container) : "pod";
        faults = arena_printf(arena, "%s%sattempting to set %s memory limit (%lld) below current usage (%llu)",
                              str_or(faults, ""), count++ ? ", " : "", whose, (long long)s->to.memory_bytes,
                              (unsigned long long)used);
    }
    return faults ? arena_printf(arena, "cannot decrease memory limits: %s%s%s", count > 1 ? "[" : "", faults,
                                 count > 1 ? "]" : "")
                  : NULL;
}
