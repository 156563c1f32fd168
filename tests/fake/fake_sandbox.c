/* SPDX-License-Identifier: Apache-2.0 */
/* Sandboxes of the fake. The n-th one made gets the n-th address of 10.128.0.0/9. */
#include <errno.h>

#include "base/clock.h"
#include "base/str.h"
#include "fake_internal.h"

bool fake_sandbox_comes_before(const void *a, const void *b)
{
    return ((const struct fake_sandbox *)a)->view.attempt > ((const struct fake_sandbox *)b)->view.attempt;
}

void fake_sandbox_free(struct fake_sandbox *s)
{
    arena_unref(s->arena);
    free(s);
}

static struct fake_sandbox *fake_sandbox_find_identity(const struct rt_fake *f, const char *identity)
{
    const char *key;
    void *value;
    for (size_t n = 0; map_next(&f->sandbox_map, &n, &key, &value);) {
        struct fake_sandbox *s = value;
        if (str_eq(s->identity, identity))
            return s;
    }
    return NULL;
}

static struct rt_strings address(struct rt_fake *f, struct arena *a)
{
    uint64_t n = f->serial + 1;
    const char **ips = arena_alloc(a, sizeof(*ips));
    ips[0] =
        arena_printf(a, "10.%u.%u.%u", 128 + (unsigned)(n >> 16 & 127), (unsigned)(n >> 8 & 255), (unsigned)(n & 255));
    return (struct rt_strings){ ips, 1 };
}

/* The request is a sandbox that is complete but for its id; taking effect is putting it into the
 * world. */
static int fake_sandbox_apply_create(struct fake_op *op, const void **ret_result, struct err *err)
{
    struct rt_fake *f = op->fake;
    struct fake_sandbox *s = op->request, *old = fake_sandbox_find_identity(f, s->identity);
    int tries = (int)f->sandbox_tries++;
    (void)ret_result;
    if (old)
        return 0;
    if (f->network_down && s->view.ips.len > 0)
        return err_set(err, -EIO, "network is not ready: %s", f->network_down);
    if (fake_script_fails(f->faults.sandbox_failures, &tries))
        return err_set(err, -EIO, "%s", str_or(f->sandbox_message, "scripted failure"));
    struct fake_sandbox *made = NEW(struct fake_sandbox);
    *made = *s;
    made->arena = arena_ref(op->arena);
    if (made->view.ips.len > 0)
        made->view.ips = address(f, made->arena);
    made->view.id = fake_id_new(f, made->arena, made->identity);
    made->view.created_wall_ns = clock_wall_ns();
    (void)map_put(&f->sandbox_map, made->view.id, made);
    rt_by_pod_add(&f->sandboxes_by_pod, made->view.uid, made);
    fake_tell_sandbox(f, RT_FAKE_SANDBOX_MADE, made);
    return 0;
}

static int fake_sandbox_look_created(struct fake_op *op, const void **ret_result, struct err *err)
{
    const struct fake_sandbox *s =
        fake_sandbox_find_identity(op->fake, ((const struct fake_sandbox *)op->request)->identity);
    if (!s)
        return err_set(err, -ENOENT, "the sandbox was removed meanwhile");
    *ret_result = &s->view;
    return 0;
}

static struct rt_op *fake_sandbox_create(struct rt_sandboxes *sandboxes, const struct rt_sandbox_config *config,
                                         const struct rt_call *call)
{
    struct rt_fake *f = fake_of_sandboxes(sandboxes);
    struct fake_op *op = fake_op_new(f, RT_FAKE_SANDBOX_CREATE, call, 0, fake_sandbox_apply_create);
    struct arena *a = op->arena;
    struct fake_sandbox *s = ARENA_NEW(a, struct fake_sandbox);
    s->fake = f;
    s->identity = arena_printf(a, "%s#%u", config->uid, config->attempt);
    s->log_directory = arena_strdup(a, config->log_directory);
    s->view = (struct rt_sandbox){
        .uid = arena_strdup(a, config->uid),
        .name = arena_strdup(a, config->name),
        .namespace_ = arena_strdup(a, config->namespace_),
        .attempt = config->attempt,
        .state = RT_SANDBOX_READY,
        .ips = { .len = config->network == RT_NS_NODE ? 0 : 1 },
        .resources = config->resources,
        .labels = rt_labels_copy(a, &config->labels),
        .annotations = rt_labels_copy(a, &config->annotations),
    };
    op->request = s;
    op->look = fake_sandbox_look_created;
    fake_journal_add(f, "sandbox.create %s/%s#%u%s%s", str_or(config->namespace_, ""), str_or(config->name, ""),
                     config->attempt, str_empty(config->runtime_handler) ? "" : " ",
                     str_or(config->runtime_handler, ""));
    return &op->op;
}

static void kill_containers(struct rt_fake *f, const char *sandbox_id)
{
    const char *key;
    void *value;
    for (size_t n = 0; map_next(&f->container_map, &n, &key, &value);) {
        struct fake_container *c = value;
        if (str_eq(c->view.sandbox_id, sandbox_id) && c->view.state == RT_CONTAINER_RUNNING)
            fake_life_end(c, 137, false, "Error");
    }
}

void fake_sandbox_end(struct rt_fake *f, struct fake_sandbox *s)
{
    bool ended = s->view.state == RT_SANDBOX_READY;
    fake_sandbox_wake(f, s->view.id, "operation");
    s->view.state = RT_SANDBOX_NOTREADY;
    if (ended)
        fake_tell_sandbox(f, RT_FAKE_SANDBOX_ENDED, s);
}

static int fake_sandbox_apply_stop(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result, (void)err;
    struct fake_sandbox *s = map_get(&op->fake->sandbox_map, op->id);
    if (s)
        fake_sandbox_end(op->fake, s);
    return 0;
}

static int fake_sandbox_apply_remove(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result, (void)err;
    struct fake_sandbox *s = map_get(&op->fake->sandbox_map, op->id);
    if (!s)
        return 0;
    kill_containers(op->fake, op->id); /* they stay until they are removed themselves */
    (void)map_remove(&op->fake->sandbox_map, op->id);
    rt_by_pod_remove(&op->fake->sandboxes_by_pod, s->view.uid, s);
    fake_tell_sandbox(op->fake, RT_FAKE_SANDBOX_GONE, s);
    fake_sandbox_free(s);
    return 0;
}

static void fake_sandbox_put(void *user, void *thing)
{
    struct rt_fake *f = user;
    f->listed_sandboxes = xgrow(f->listed_sandboxes, &f->listed_cap, f->listed_len + 1, sizeof(*f->listed_sandboxes));
    f->listed_sandboxes[f->listed_len++] = ((struct fake_sandbox *)thing)->view;
}

static struct rt_sandbox_list fake_sandbox_list(struct rt_sandboxes *s, const char *pod_uid)
{
    struct rt_fake *f = fake_of_sandboxes(s);
    f->listed_len = 0;
    rt_by_pod_each(&f->sandboxes_by_pod, pod_uid, fake_sandbox_put, f);
    return (struct rt_sandbox_list){ f->listed_sandboxes, f->listed_len };
}

static const char *fake_sandbox_name_of(struct rt_fake *f, const char *id)
{
    const struct fake_sandbox *s = map_get(&f->sandbox_map, id);
    return s ? str_or(s->view.name, "") : id;
}

struct rt_op *fake_sandbox_by_id(struct rt_sandboxes *sandboxes, enum rt_fake_call what, const char *id,
                                 const struct rt_call *call, fake_apply_fn apply, const char *journal)
{
    struct rt_fake *f = fake_of_sandboxes(sandboxes);
    struct fake_op *op = fake_op_new(f, what, call, 0, apply);
    op->id = arena_strdup(op->arena, id);
    if (journal)
        fake_journal_add(f, "%s %s", journal, fake_sandbox_name_of(f, id));
    return &op->op;
}

static struct rt_op *fake_sandbox_stop(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    return fake_sandbox_by_id(s, RT_FAKE_SANDBOX_STOP, id, call, fake_sandbox_apply_stop, "sandbox.stop");
}

static struct rt_op *remove_sandbox(struct rt_sandboxes *s, const char *id, const struct rt_call *call)
{
    return fake_sandbox_by_id(s, RT_FAKE_SANDBOX_REMOVE, id, call, fake_sandbox_apply_remove, "sandbox.remove");
}

static int fake_sandbox_apply_update(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result;
    struct fake_sandbox *s = map_get(&op->fake->sandbox_map, op->id);
    if (!s)
        return err_set(err, -ENOENT, "sandbox %s does not exist", op->id);
    fake_sandbox_wake(op->fake, op->id, "operation");
    rt_resources_change(&s->view.resources, op->request);
    return 0;
}

static struct rt_op *fake_sandbox_update(struct rt_sandboxes *s, const char *id, const struct rt_resources *r,
                                         const struct rt_call *call)
{
    struct rt_op *op = fake_sandbox_by_id(s, RT_FAKE_UPDATE, id, call, fake_sandbox_apply_update, "sandbox.update");
    struct fake_op *update = container_of(op, struct fake_op, op);
    update->request = arena_copy(update->arena, r, sizeof(*r));
    return op;
}

struct parent_update {
    const char *cgroup;
    struct rt_resources to;
};

static int fake_sandbox_apply_update_parent(struct fake_op *op, const void **ret_result, struct err *err)
{
    const struct parent_update *update = op->request;
    struct rt_resources *known = map_get(&op->fake->parents, update->cgroup);
    (void)ret_result, (void)err;
    if (!known) {
        known = NEW(struct rt_resources);
        (void)map_put(&op->fake->parents, update->cgroup, known);
    }
    rt_resources_change(known, &update->to);
    return 0;
}

static struct rt_op *fake_sandbox_update_parent(struct rt_sandboxes *s, const char *cgroup,
                                                const struct rt_resources *r, const struct rt_call *call)
{
    struct fake_op *op = fake_op_new(fake_of_sandboxes(s), RT_FAKE_UPDATE, call, 0, fake_sandbox_apply_update_parent);
    const struct parent_update update = { .cgroup = arena_strdup(op->arena, cgroup), .to = *r };
    op->request = arena_copy(op->arena, &update, sizeof(update));
    return &op->op;
}

struct rt_resources rt_fake_parent(const struct rt_fake *f, const char *cgroup)
{
    const struct rt_resources *known = map_get(&f->parents, cgroup);
    return known ? *known : (struct rt_resources){ .pids = 0 };
}

const struct rt_sandboxes_ops fake_sandboxes_ops = { .name = "fake",
                                                     .create = fake_sandbox_create,
                                                     .stop = fake_sandbox_stop,
                                                     .remove = remove_sandbox,
                                                     .list = fake_sandbox_list,
                                                     .update_resources = fake_sandbox_update,
                                                     .update_parent = fake_sandbox_update_parent,
                                                     .activity = fake_activity,
                                                     .sleep = fake_sleep,
                                                     .thaw = fake_thaw,
                                                     .wake = fake_wake };

int rt_fake_break_sandbox(struct rt_fake *f, const char *sandbox_id)
{
    struct fake_sandbox *s = map_get(&f->sandbox_map, sandbox_id);
    if (!s)
        return -ENOENT;
    kill_containers(f, sandbox_id);
    fake_sandbox_end(f, s);
    fake_event_push(f, RT_EVENT_SANDBOX_CHANGED, sandbox_id, NULL);
    return 0;
}
