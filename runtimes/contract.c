/* SPDX-License-Identifier: Apache-2.0 */
/* What the headers of rt/ declare for everybody. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/str.h"
#include "rt/backend.h"
#include "rt/container.h"
#include "rt/runtime.h"

bool rt_op_is_waiting(const struct rt_op *op)
{
    return op->waiting != NULL;
}

void rt_op_cancel(struct rt_op *op)
{
    if (op && op->cancel)
        op->cancel(op);
}

struct rt_strings rt_strings_copy(struct arena *a, const struct rt_strings *from)
{
    const char **items = arena_alloc(a, from->len * sizeof(*items));

    for (size_t i = 0; items && i < from->len; i++)
        items[i] = arena_strdup(a, from->items[i]);
    return (struct rt_strings){ items, items ? from->len : 0 };
}

struct rt_auth rt_auth_copy(struct arena *a, const struct rt_auth *from)
{
    return (struct rt_auth){
        .username = arena_strdup(a, from->username),
        .password = arena_strdup(a, from->password),
        .identity_token = arena_strdup(a, from->identity_token),
        .registry_token = arena_strdup(a, from->registry_token),
        .key = arena_strdup(a, from->key),
        .owner = arena_strdup(a, from->owner),
    };
}

struct json_map rt_labels_copy(struct arena *a, const struct json_map *from)
{
    struct json_pair *items = arena_alloc(a, from->len * sizeof(*items));

    for (size_t i = 0; items && i < from->len; i++)
        items[i] = (struct json_pair){ arena_strdup(a, from->items[i].key), arena_strdup(a, from->items[i].value) };
    return (struct json_map){ items, items ? from->len : 0 };
}

bool rt_handlers_have(const struct rt_handler *handlers, size_t len, const char *handler)
{
    for (size_t i = 0; i < len; i++)
        if (str_eq(handlers[i].name, handler))
            return true;
    return false;
}

struct rt_runtime *rt_backend_of(struct rt_runtime *rt, const char *pod_uid, const char *handler)
{
    return rt->route ? rt->route(rt, pod_uid, handler) : rt;
}

struct rt_runtime *rt_backend_at(struct rt_runtime *rt, size_t index)
{
    if (rt->backend_at)
        return rt->backend_at(rt, index);
    return index == 0 ? rt : NULL;
}

int rt_id_parse(const char *text, int64_t *ret)
{
    return str_to_i64(text, 0, RT_ID_MAX, ret);
}

/* A terminal that is ours; or the pipe of a supervisor that holds one (conmon's "ctl"). */
void rt_terminal_resize(int terminal_fd, uint16_t rows, uint16_t columns)
{
    const struct winsize size = { .ws_row = rows, .ws_col = columns };
    char line[32];

    if (ioctl(terminal_fd, TIOCSWINSZ, &size) == 0)
        return;
    int len = snprintf(line, sizeof(line), "1 %u %u\n", rows, columns);
    (void)!write(terminal_fd, line, (size_t)len);
}

/* ---- what is known of a container ---- */

static const char *const rt_container_states[RT_CONTAINER_STATE_NR] = { NULL, "created", "running", "exited" };
JSON_WORDS_TYPE(rt_container_state, rt_container_states);

const struct json_type rt_strings_type = {
    .name = "rt_strings", .shape = JSON_SEQUENCE, .size = sizeof(struct rt_strings), .elem = &json_string_type
};
const struct json_type rt_names_type = {
    .name = "rt_names",
    .shape = JSON_MAPPING,
    .size = sizeof(struct rt_names),
    .elem = &json_nothing_type,
    .elem_size = sizeof(const char *),
    .value_offset = sizeof(const char *),
};
JSON_TYPE(rt_image_run, RT_IMAGE_RUN_FIELDS);

#define HUGEPAGE_NAMES(quantity, kernel) { "hugepages-" #quantity, #kernel },
const struct rt_hugepage_names rt_hugepage_names[RT_HUGEPAGE_NR] = { RT_HUGEPAGE_SIZES(HUGEPAGE_NAMES) };

#define HUGEPAGE_FIELD(quantity, kernel) \
    JSON_FIELD_value(int64_t, bytes[RT_HUGEPAGE_##kernel], "hugepages" #quantity "Bytes", 0)
#define HUGEPAGES_FIELDS(F) RT_HUGEPAGE_SIZES(HUGEPAGE_FIELD)
JSON_TYPE(rt_hugepages, HUGEPAGES_FIELDS);

JSON_TYPE(rt_user, RT_USER_FIELDS);
JSON_TYPE(rt_resources, RT_RESOURCES_FIELDS);
JSON_TYPE(rt_ids, RT_IDS_FIELDS);
JSON_TYPE(rt_container, RT_CONTAINER_FIELDS);

void rt_resources_change(struct rt_resources *r, const struct rt_resources *by)
{
    r->cpu_shares = by->cpu_shares ? by->cpu_shares : r->cpu_shares;
    r->cpu_quota_us = by->cpu_quota_us ? by->cpu_quota_us : r->cpu_quota_us;
    r->cpu_period_us = by->cpu_period_us ? by->cpu_period_us : r->cpu_period_us;
    r->memory_bytes = by->memory_bytes ? by->memory_bytes : r->memory_bytes;
    r->memory_high_bytes = by->memory_high_bytes ? by->memory_high_bytes : r->memory_high_bytes;
    r->memory_min_bytes = by->memory_min_bytes ? by->memory_min_bytes : r->memory_min_bytes;
    r->memory_low_bytes = by->memory_low_bytes ? by->memory_low_bytes : r->memory_low_bytes;
    r->swap_bytes = by->swap_bytes ? by->swap_bytes : r->swap_bytes;
    for (size_t i = 0; i < RT_HUGEPAGE_NR; i++)
        r->hugepages.bytes[i] = by->hugepages.bytes[i] ? by->hugepages.bytes[i] : r->hugepages.bytes[i];
    r->pids = by->pids ? by->pids : r->pids;
    r->cpuset_cpus = by->cpuset_cpus ? by->cpuset_cpus : r->cpuset_cpus;
    r->cpuset_mems = by->cpuset_mems ? by->cpuset_mems : r->cpuset_mems;
    r->oom_score_adj = by->oom_score_adj ? by->oom_score_adj : r->oom_score_adj;
}

struct rt_resources rt_resources_copy(struct arena *a, const struct rt_resources *from)
{
    struct rt_resources copy = *from;

    copy.cpuset_cpus = arena_strdup(a, from->cpuset_cpus);
    copy.cpuset_mems = arena_strdup(a, from->cpuset_mems);
    return copy;
}

uint64_t rt_cpu_shares(int64_t milli)
{
    if (milli <= 0)
        return RT_SHARES_MIN;
    if (milli > (int64_t)RT_SHARES_MAX * 1000 / RT_SHARES_PER_CPU)
        return RT_SHARES_MAX;
    int64_t shares = milli * RT_SHARES_PER_CPU / 1000;
    return shares < RT_SHARES_MIN ? RT_SHARES_MIN : (uint64_t)shares;
}

struct kept {                         /* the container follows it */
    _Alignas(16) struct arena *arena; /* holds this struct too: its references are the container's */
    uint64_t hash;
};

const struct rt_container rt_container_none;

const struct rt_container *rt_container_keep(const struct rt_container *like)
{
    struct arena *arena = arena_new(SIZE_MAX);
    void *copy = NULL;

    (void)json_copy(&rt_container_type, like, sizeof(struct kept), arena, &copy); /* fails in a full arena alone */
    ((struct kept *)copy - 1)->arena = arena;
    ((struct kept *)copy - 1)->hash = json_hash(&rt_container_type, copy);
    return copy;
}

uint64_t rt_container_hash(const struct rt_container *c)
{
    return c == &rt_container_none ? 0 : ((const struct kept *)(const void *)c - 1)->hash;
}

static struct arena *container_arena(const struct rt_container *c)
{
    return ((const struct kept *)(const void *)c - 1)->arena;
}

const struct rt_container *rt_container_ref(const struct rt_container *c)
{
    if (c && c != &rt_container_none)
        (void)arena_ref(container_arena(c));
    return c;
}

const struct rt_container *rt_container_renew(const struct rt_container **kept, const struct rt_container *now)
{
    if (!*kept || rt_container_hash(*kept) != json_hash(&rt_container_type, now)) {
        rt_container_unref(*kept);
        *kept = rt_container_keep(now);
    }
    return *kept;
}

void rt_container_unref(const struct rt_container *c)
{
    if (c && c != &rt_container_none)
        (void)arena_unref(container_arena(c));
}

/* ---- objects by pod ---- */

void rt_by_pod_add(struct rt_by_pod *x, const char *pod_uid, void *thing)
{
    const char *uid = str_or(pod_uid, "");
    struct rt_of_pod *p = map_get(&x->pods, uid);
    size_t at = 0;

    if (!p) {
        p = NEW(struct rt_of_pod);
        (void)map_put(&x->pods, uid, p);
    }
    p->items = xgrow(p->items, &p->cap, p->len + 1, sizeof(*p->items));
    while (at < p->len && x->before(p->items[at], thing))
        at++;
    memmove(&p->items[at + 1], &p->items[at], (p->len++ - at) * sizeof(*p->items));
    p->items[at] = thing;
}

static void of_pod_free(struct rt_of_pod *p)
{
    free(p->items);
    free(p);
}

void rt_by_pod_remove(struct rt_by_pod *x, const char *pod_uid, const void *thing)
{
    const char *uid = str_or(pod_uid, "");
    struct rt_of_pod *p = map_get(&x->pods, uid);

    for (size_t i = 0; p && i < p->len; i++)
        if (p->items[i] == thing) {
            memmove(&p->items[i], &p->items[i + 1], (--p->len - i) * sizeof(*p->items));
            break;
        }
    if (p && p->len == 0)
        of_pod_free(map_remove(&x->pods, uid));
}

void rt_by_pod_each(const struct rt_by_pod *x, const char *pod_uid, void (*f)(void *user, void *thing), void *user)
{
    const struct rt_of_pod *p = pod_uid ? map_get(&x->pods, pod_uid) : NULL;
    const char *uid;
    void *value;

    for (size_t i = 0; p && i < p->len; i++)
        f(user, p->items[i]);
    for (size_t n = 0; !pod_uid && map_next(&x->pods, &n, &uid, &value);)
        rt_by_pod_each(x, uid, f, user);
}

void rt_by_pod_done(struct rt_by_pod *x)
{
    const char *uid;
    void *value;

    for (size_t n = 0; map_next(&x->pods, &n, &uid, &value);)
        of_pod_free(value);
    map_done(&x->pods);
}

/* ---- what was asked ---- */

static const struct metric_bound call_bounds[] = {
    LE(0.005),
    LE(0.0125),
    LE(0.03125),
    LE(0.078125),
    LE(0.1953125),
    LE(0.48828125),
    LE(1.220703125),
    LE(3.0517578125),
    LE(7.62939453125),
    LE(19.073486328125),
    LE(47.6837158203125),
    LE(119.20928955078125),
    LE(298.0232238769531),
    LE(745.0580596923828),
    { .text = NULL },
};
struct metric rt_calls = METRIC_COUNTER("operation_type"), rt_call_errors = METRIC_COUNTER("operation_type"),
              rt_call_seconds = METRIC_HISTOGRAM("operation_type", call_bounds);

void rt_call_note(const char *operation, int64_t took_ns, bool failed)
{
    metric_count(&rt_calls, operation);
    metric_observe(&rt_call_seconds, (double)took_ns / 1e9, operation);
    if (failed)
        metric_count(&rt_call_errors, operation);
}
