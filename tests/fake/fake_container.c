/* SPDX-License-Identifier: Apache-2.0 */
/* Containers of the fake: what is asked for. How they run and end is in fake_life.c. */
#include <errno.h>

#include "base/clock.h"
#include "base/str.h"
#include "fake_internal.h"

bool fake_container_comes_before(const void *a, const void *b)
{
    const struct rt_container *x = &((const struct fake_container *)a)->view;
    const struct rt_container *y = &((const struct fake_container *)b)->view;
    int order = strcmp(x->name, y->name);
    return order < 0 || (order == 0 && x->attempt > y->attempt);
}

void fake_container_free(struct fake_container *c)
{
    fake_life_done(c);
    rt_container_unref(c->seen);
    arena_unref(c->arena);
    free(c);
}

void fake_container_remove(struct rt_fake *f, struct fake_container *c)
{
    fake_op_stopped(f, c->view.id);
    (void)map_remove(&f->container_map, c->view.id);
    rt_by_pod_remove(&f->containers_by_pod, json_map_get(&c->view.labels, RT_LABEL_POD_UID), c);
    fake_tell_container(c, RT_FAKE_GONE, 0);
    fake_container_free(c);
}

static struct fake_container *fake_container_find_identity(const struct rt_fake *f, const char *identity)
{
    const char *key;
    void *value;
    for (size_t n = 0; map_next(&f->container_map, &n, &key, &value);) {
        struct fake_container *c = value;
        if (str_eq(c->identity, identity))
            return c;
    }
    return NULL;
}

static struct fake_container *fake_container_find(struct fake_op *op)
{
    return map_get(&op->fake->container_map, op->id);
}

static int fake_container_apply_create(struct fake_op *op, const void **ret_result, struct err *err)
{
    struct rt_fake *f = op->fake;
    const struct fake_container *c = op->request, *old = fake_container_find_identity(f, c->identity);
    const struct fake_sandbox *s = map_get(&f->sandbox_map, c->view.sandbox_id);
    (void)ret_result;
    if (old)
        return 0;
    if (!s || s->view.state != RT_SANDBOX_READY)
        return err_set_reason(err, -ENOENT, "CreateContainerError", "sandbox %s is not ready", c->view.sandbox_id);
    struct fake_script_entry *e = fake_script_container(f, s, c->view.name, c->view.image);
    if (!e)
        return err_set_reason(err, -ENOENT, "CreateContainerError", "image %s is not here", c->view.image);
    if (fake_script_fails(e->script.create_failures, &e->creates))
        return err_set_reason(err, -EIO, "CreateContainerError", "%s",
                              str_or(e->script.failure_message, "scripted failure"));
    struct fake_container *made = NEW(struct fake_container);
    *made = *c;
    made->arena = arena_ref(op->arena);
    made->script = e;
    made->view.id = fake_id_new(f, made->arena, made->identity);
    made->view.created_wall_ns = clock_wall_ns();
    made->view.log_path = arena_printf(made->arena, "%s/%s", str_or(s->log_directory, ""), c->view.log_path);
    fake_life_init(made);
    (void)map_put(&f->container_map, made->view.id, made);
    rt_by_pod_add(&f->containers_by_pod, json_map_get(&made->view.labels, RT_LABEL_POD_UID), made);
    fake_tell_container(made, RT_FAKE_CREATED, 0);
    return 0;
}

static int fake_container_look_created(struct fake_op *op, const void **ret_result, struct err *err)
{
    const struct fake_container *c =
        fake_container_find_identity(op->fake, ((const struct fake_container *)op->request)->identity);
    if (!c)
        return err_set_reason(err, -ENOENT, "CreateContainerError", "the container was removed meanwhile");
    *ret_result = &c->view;
    return 0;
}

static int64_t create_delay_ms(struct rt_fake *f, const struct rt_container_config *config)
{
    const struct fake_sandbox *s = map_get(&f->sandbox_map, config->sandbox_id);
    const struct fake_script_entry *e = s ? fake_script_container(f, s, config->name, config->image) : NULL;
    return e ? e->script.create_ms : 0;
}

static const struct rt_user *user_copy(struct arena *a, const struct rt_security *s)
{
    struct rt_user *u = ARENA_NEW(a, struct rt_user);
    int64_t *groups = arena_alloc(a, (s->supplemental_groups_len + 1) * sizeof(*groups));
    *u = (struct rt_user){ .uid = s->has_uid ? s->uid : 0,
                           .gid = s->has_gid ? s->gid : 0,
                           .groups = { groups, s->supplemental_groups_len + 1 } };
    groups[0] = u->gid;
    for (size_t i = 0; i < s->supplemental_groups_len; i++)
        groups[i + 1] = s->supplemental_groups[i];
    return u;
}

static struct rt_op *fake_container_create(struct rt_containers *containers, const struct rt_container_config *config,
                                           const struct rt_call *call)
{
    struct rt_fake *f = fake_of_containers(containers);
    struct fake_op *op = fake_op_new(f, RT_FAKE_CREATE, call, create_delay_ms(f, config), fake_container_apply_create);
    struct arena *a = op->arena;
    struct fake_container *c = ARENA_NEW(a, struct fake_container);
    c->fake = f;
    c->identity = arena_printf(a, "%s/%s#%u", config->sandbox_id, config->name, config->attempt);
    c->view = (struct rt_container){
        .sandbox_id = arena_strdup(a, config->sandbox_id),
        .name = arena_strdup(a, config->name),
        .attempt = config->attempt,
        .state = RT_CONTAINER_CREATED,
        .image = arena_strdup(a, config->image),
        .image_id = arena_strdup(a, config->image_id),
        .log_path = arena_strdup(a, str_or(config->log_path, "")),
        .labels = rt_labels_copy(a, &config->labels),
        .annotations = rt_labels_copy(a, &config->annotations),
        .user = user_copy(a, &config->security),
        .resources = rt_resources_copy(a, &config->resources),
        .stop_signal = arena_strdup(a, config->stop_signal),
    };
    op->request = c;
    op->look = fake_container_look_created;
    fake_journal_add(f, "create %s#%u", config->name, config->attempt);
    return &op->op;
}

static int apply_start(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result;
    struct fake_container *c = fake_container_find(op);
    if (!c)
        return err_set_reason(err, -ENOENT, "RunContainerError", "container %s does not exist", op->id);
    if (c->view.state != RT_CONTAINER_CREATED)
        return err_set_reason(err, -EALREADY, "RunContainerError", "container %s has been started already", op->id);
    struct fake_script_entry *e = (struct fake_script_entry *)c->script;
    if (!fake_script_fails(e->script.start_failures, &e->starts)) {
        fake_life_start(c);
        return 0;
    }
    c->view.message = arena_strdup(c->arena, str_or(e->script.failure_message, "scripted failure"));
    fake_life_end_silently(c, 128, "StartError");
    return err_set_reason(err, -EIO, "RunContainerError", "%s", c->view.message);
}

static int fake_container_apply_stop(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result, (void)err;
    struct fake_container *c = fake_container_find(op);
    if (c && c->view.unsupervised) {
        c->stopping = true;
        fake_life_end(c, 137, false, "ContainerStatusUnknown");
    }
    if (!c || c->view.state != RT_CONTAINER_RUNNING)
        return 0;
    fake_life_stop(c, op->grace_ms);
    return FAKE_OP_WAITS;
}

static int fake_container_apply_remove(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result, (void)err;
    struct fake_container *c = fake_container_find(op);
    if (!c)
        return 0;
    if (c->view.state == RT_CONTAINER_RUNNING) {
        c->stopping = true;
        fake_life_end(c, 137, false, "Error");
    }
    fake_container_remove(op->fake, c);
    return 0;
}

static const struct rt_container *fake_container_view(struct fake_container *c)
{
    struct rt_container now = c->view;
    now.labels = (struct json_map){ .len = 0 };
    return rt_container_renew(&c->seen, &now);
}

static void fake_container_put(void *user, void *thing)
{
    struct rt_fake *f = user;
    f->listed_containers = xgrow(f->listed_containers, &f->listed_containers_cap, f->listed_containers_len + 1,
                                 sizeof(*f->listed_containers));
    f->listed_containers[f->listed_containers_len++] = fake_container_view(thing);
}

static const struct rt_container *fake_container_find_by_id(struct rt_containers *s, const char *id)
{
    struct fake_container *c = map_get(&fake_of_containers(s)->container_map, id);

    return c ? fake_container_view(c) : NULL;
}

static struct rt_container_list fake_container_list(struct rt_containers *s, const char *pod_uid)
{
    struct rt_fake *f = fake_of_containers(s);
    f->listed_containers_len = 0;
    rt_by_pod_each(&f->containers_by_pod, pod_uid, fake_container_put, f);
    return (struct rt_container_list){ f->listed_containers, f->listed_containers_len };
}

static const char *fake_container_next_pod(struct rt_containers *s, size_t *i)
{
    const char *uid;
    void *value;
    return map_next(&fake_of_containers(s)->containers_by_pod.pods, i, &uid, &value) ? uid : NULL;
}

static int apply_update(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result;
    struct fake_container *c = fake_container_find(op);
    if (!c)
        return err_set(err, -ENOENT, "container %s does not exist", op->id);
    rt_resources_change(&c->view.resources, op->request);
    c->view.resources = rt_resources_copy(c->arena, &c->view.resources);
    return 0;
}

static int apply_exists(struct fake_op *op, const void **ret_result, struct err *err)
{
    (void)ret_result;
    return fake_container_find(op) ? 0 : err_set(err, -ENOENT, "container %s does not exist", op->id);
}

static int apply_stats(struct fake_op *op, const void **ret_result, struct err *err)
{
    struct fake_container *c = fake_container_find(op);
    if (!c || c->view.state != RT_CONTAINER_RUNNING)
        return err_set(err, -ENOENT, "container %s does not run", op->id);
    *ret_result = arena_copy(op->arena, &c->script->script.stats, sizeof(c->script->script.stats));
    return 0;
}

static struct fake_op *fake_container_by_id(struct rt_containers *containers, enum rt_fake_call what, const char *id,
                                            const struct rt_call *call, int64_t delay_ms, fake_apply_fn apply,
                                            const char *journal)
{
    struct rt_fake *f = fake_of_containers(containers);
    const struct fake_container *c = map_get(&f->container_map, id);
    struct fake_op *op = fake_op_new(f, what, call, delay_ms, apply);
    op->id = arena_strdup(op->arena, id);
    if (journal)
        fake_journal_add(f, "%s %s", journal, c ? c->view.name : id);
    return op;
}

static struct rt_op *fake_container_start(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    const struct fake_container *c = map_get(&fake_of_containers(s)->container_map, id);
    if (c)
        fake_tell_container(c, RT_FAKE_START_ASKED, 0);
    return &fake_container_by_id(s, RT_FAKE_START, id, call, c ? c->script->script.start_ms : 0, apply_start, "start")
                ->op;
}

static struct rt_op *fake_container_stop(struct rt_containers *s, const char *id, int64_t grace_ms,
                                         const struct rt_call *call)
{
    const struct fake_container *c = map_get(&fake_of_containers(s)->container_map, id);
    if (c)
        fake_tell_container(c, RT_FAKE_STOP_ASKED, grace_ms);
    struct fake_op *op = fake_container_by_id(s, RT_FAKE_STOP, id, call, 0, fake_container_apply_stop, "stop");
    op->grace_ms = grace_ms;
    return &op->op;
}

static struct rt_op *remove_container(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    return &fake_container_by_id(s, RT_FAKE_REMOVE, id, call, 0, fake_container_apply_remove, "remove")->op;
}

static struct rt_op *update_resources(struct rt_containers *s, const char *id, const struct rt_resources *r,
                                      const struct rt_call *call)
{
    struct fake_op *op = fake_container_by_id(s, RT_FAKE_UPDATE, id, call, 0, apply_update, "update");
    op->request = json_dup(&rt_resources_type, r, op->arena);
    return &op->op;
}

static struct rt_op *fake_container_reopen_log(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    return &fake_container_by_id(s, RT_FAKE_REOPEN_LOG, id, call, 0, apply_exists, "reopen_log")->op;
}

static struct rt_op *fake_container_stats(struct rt_containers *s, const char *id, const struct rt_call *call)
{
    return &fake_container_by_id(s, RT_FAKE_STATS, id, call, 0, apply_stats, NULL)->op;
}

/* A container in memory has no terminal to attach to and no port to forward. */
const struct rt_containers_ops fake_containers_ops = { .name = "fake",
                                                       .create = fake_container_create,
                                                       .start = fake_container_start,
                                                       .stop = fake_container_stop,
                                                       .remove = remove_container,
                                                       .list = fake_container_list,
                                                       .find = fake_container_find_by_id,
                                                       .next_pod = fake_container_next_pod,
                                                       .update_resources = update_resources,
                                                       .reopen_log = fake_container_reopen_log,
                                                       .stats = fake_container_stats,
                                                       .exec_sync = fake_exec_sync,
                                                       .exec = fake_exec,
                                                       .attach = NULL,
                                                       .port_forward = NULL };
