/* SPDX-License-Identifier: Apache-2.0 */
/* What else an agent needs of its node: references (runtime classes alone), volumes, files, the disk. */
#include <errno.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/volume_readiness.h"
#include "k8s/runtime_class.h"
#include "world_private.h"

/* ---- references ---- */

enum { REFS_FAILED = REFS_ALL + 1 }; /* beside enum refs_known, in world.refs_of */

static void ask_for_refs(struct world *w, const char *uid, uint64_t max_ms);

/* First all but tokens, then these; what has failed is asked for again. */
static void tell_refs(struct answer *a)
{
    enum { TOKEN_MS = 10, AGAIN_MS = 1000 };
    struct world *w = a->world;
    const uintptr_t before = (uintptr_t)map_get(&w->refs_of, a->uid);
    const uintptr_t now = a->err.code ? REFS_FAILED : before ? REFS_ALL : REFS_OBJECTS;
    (void)map_put(&w->refs_of, a->uid, (void *)now);
    if (now != REFS_ALL)
        ask_for_refs(w, a->uid, now == REFS_FAILED ? AGAIN_MS : TOKEN_MS);
    if (now != before)
        pods_refs_changed(w->pods, a->uid);
}

static void ask_for_refs(struct world *w, const char *uid, uint64_t max_ms)
{
    struct answer *a = answer_new(w, CALL_FETCH, max_ms, NULL, NULL);
    a->tell = tell_refs;
    a->uid = xstrdup(uid);
}

static enum refs_known on_known(struct pod_refs *r, struct k8s_object *pod)
{
    struct world *w = container_of(r, struct world, refs);
    const char *uid = k8s_object_metadata(pod)->uid;
    const uintptr_t known = (uintptr_t)map_get(&w->refs_of, uid);
    struct answer *a;
    if (known)
        return known == REFS_FAILED ? REFS_ALL : (enum refs_known)known;
    list_each(a, &w->pending, struct answer, node)
        if (a->tell == tell_refs && str_eq(a->uid, uid))
            return REFS_NONE;
    ask_for_refs(w, uid, 3);
    return REFS_NONE;
}

static void on_release(struct pod_refs *r, const char *uid)
{
    struct world *w = container_of(r, struct world, refs);
    struct answer *a;
    (void)map_remove(&w->refs_of, uid);
    list_each(a, &w->pending, struct answer, node)
        if (a->tell == tell_refs && str_eq(a->uid, uid))
            answer_free(a);
}

static int on_get(struct pod_refs *r, struct k8s_object *pod, const struct references *want, struct fetched_set *ret,
                  struct err *err)
{
    struct world *w = container_of(r, struct world, refs);
    const char *name = w->runtime_class ? k8s_object_metadata(w->runtime_class)->name : NULL;
    const uintptr_t known = (uintptr_t)map_get(&w->refs_of, k8s_object_metadata(pod)->uid);
    if (!known)
        world_broke(w, K8S_OBJECT_AS(pod, k8s_pod), NULL, "objects were used before the server had answered");
    if (want->len && known == REFS_FAILED)
        return err_set(err, -EIO, "the server does not answer");
    for (size_t i = 0; i < want->len; i++)
        if (want->items[i].kind == REFERENCE_RUNTIME_CLASS && str_eq(want->items[i].name, name))
            fetched_add(ret, &want->items[i], w->runtime_class);
    return 0;
}

const struct pod_refs_ops world_refs_ops = { .known = on_known, .release = on_release, .get = on_get };

void world_set_runtime_class(struct world *w, const char *name, const char *handler)
{
    const struct k8s_runtime_class class = { .metadata = { .name = name }, .handler = handler };
    const char *uid;
    void *value;
    w->runtime_class = k8s_object_unref(w->runtime_class);
    if (handler && k8s_object_new(&k8s_runtime_class_type, &class, NULL, &w->runtime_class, NULL) < 0)
        abort();
    for (size_t n = 0; w->pods && map_next(&w->objects, &n, &uid, &value);)
        pods_refs_changed(w->pods, uid);
}

/* ---- volumes ---- */

static void apply_prepare(struct answer *a)
{
    static char made;
    (void)map_put(&a->world->mounted, a->uid, &made);
}

static void finish_prepare(struct answer *a)
{
    for (size_t i = 0; i < a->volumes->volumes_len; i++)
        a->volumes->volumes[i].is_set_up = !a->err.code;
    if (a->done)
        a->done(a->user, a->err.code ? &a->err : NULL);
}

void pod_volumes_prepare(struct pod_volumes *v, struct pod_volumes_request *request, pod_done_fn done, void *user)
{
    struct world *w = container_of(v, struct world, volumes);
    if (!map_get(&w->refs_of, k8s_object_metadata(request->pod)->uid))
        world_broke(w, K8S_OBJECT_AS(request->pod, k8s_pod), NULL,
                    "volumes were prepared before their objects were read");
    struct answer *a = answer_new(w, CALL_VOLUMES_PREPARE, 20, done, user);
    a->effect = apply_prepare;
    a->tell = finish_prepare;
    a->volumes = request;
    a->uid = xstrdup(k8s_object_metadata(request->pod)->uid);
}

void pod_volumes_refresh(struct pod_volumes *v, struct pod_volumes_request *request, pod_done_fn done, void *user)
{
    struct answer *a = answer_new(container_of(v, struct world, volumes), CALL_VOLUMES_PREPARE, 20, done, user);
    a->uid = xstrdup(k8s_object_metadata(request->pod)->uid);
}

void pod_volumes_cancel(struct pod_volumes *v, const char *uid)
{
    struct answer *a;
    list_each(a, &container_of(v, struct world, volumes)->pending, struct answer, node)
        if (a->effect == apply_prepare && str_eq(a->uid, uid))
            answer_cancel(a);
}

bool pod_volumes_need_drivers(const struct pod_volumes *v, const char *uid)
{
    (void)v, (void)uid;
    return false;
}

bool pod_volumes_are_unstaging(const struct pod_volumes *v)
{
    (void)v;
    return false;
}

void pod_volumes_find_origins(const struct pod_volumes *v, const struct k8s_pod *pod, const struct fetched_set *claimed,
                              struct volume_origin *origins)
{
    (void)v, (void)pod, (void)claimed, (void)origins;
}

int64_t pod_volumes_owning_ms(const struct pod_volumes *v, const char *uid)
{
    (void)uid;
    return clock_boot_ms() - container_of(v, const struct world, volumes)->owned_from_ms;
}

/* The teardown removes the pod's whole directory, with the termination messages. */
static void apply_teardown(struct answer *a)
{
    AUTO(free) char *dir = xasprintf("%s/pods/%s/", a->world->settings.root_dir, a->uid);
    const char *path;
    void *text;
    for (size_t n = 0; map_next(&a->world->texts, &n, &path, &text);)
        if (str_has_prefix(path, dir))
            free(map_remove(&a->world->texts, path));
    (void)map_remove(&a->world->mounted, a->uid);
}

void pod_volumes_teardown(struct pod_volumes *v, const char *uid, pod_done_fn done, void *user)
{
    struct answer *a = answer_new(container_of(v, struct world, volumes), CALL_VOLUMES_TEARDOWN, 20, done, user);
    a->effect = apply_teardown;
    a->uid = xstrdup(uid);
}

/* The simulations that link agent/resources/devices replace these functions. */
#define NO_DEVICES __attribute__((weak))

NO_DEVICES enum devices_result pod_devices_request(struct devices *d, const struct k8s_pod *pod, struct arena *arena,
                                                   const char **why)
{
    (void)d, (void)pod, (void)arena, (void)why;
    return DEVICES_GRANTED;
}

NO_DEVICES bool pod_devices_provides(const struct devices *d, const char *resource)
{
    (void)d, (void)resource;
    return false;
}

NO_DEVICES int64_t pod_devices_count(const struct devices *d, const char *resource)
{
    (void)d, (void)resource;
    return -1;
}

NO_DEVICES bool pod_devices_has_claims(const struct devices *d, const char *uid, const char **why)
{
    (void)d, (void)uid, (void)why;
    return false;
}

NO_DEVICES void pod_devices_changed(struct devices *d)
{
    (void)d;
}

NO_DEVICES void pod_devices_listen(struct devices *d, const struct pod_devices_listener *listener)
{
    (void)d, (void)listener;
}

NO_DEVICES int pod_devices_of(const struct devices *d, const struct k8s_pod *pod, const struct k8s_container *container,
                              struct arena *arena, struct pod_device_parts *ret, struct err *err)
{
    (void)d, (void)pod, (void)container, (void)arena, (void)err;
    *ret = (struct pod_device_parts){ .mounts = NULL };
    return 0;
}

NO_DEVICES const struct observed_devices *pod_devices_seen(const struct devices *d, const struct k8s_pod *pod,
                                                           struct arena *arena)
{
    (void)d, (void)pod, (void)arena;
    return NULL;
}

NO_DEVICES int pod_devices_pre_start(struct devices *d, const struct k8s_pod *pod,
                                     const struct k8s_container *container, pod_done_fn done, void *user,
                                     struct err *err)
{
    (void)d, (void)pod, (void)container, (void)done, (void)user, (void)err;
    return 0;
}

int pod_volumes_mount_parts(struct pod_volumes *v, const struct pod_volume_part *parts, size_t len, struct err *err)
{
    (void)v, (void)parts, (void)len, (void)err;
    return 0;
}

int pod_volumes_make_image_directory(struct pod_volumes *v, const struct k8s_pod *pod, const char *volume,
                                     const char *dir, struct err *err)
{
    (void)v, (void)pod, (void)volume, (void)dir, (void)err;
    return 0;
}

int pod_volumes_resize(struct pod_volumes *v, const struct k8s_pod *pod, bool grows, struct err *err)
{
    (void)v, (void)pod, (void)grows, (void)err;
    return 0;
}

char *pod_volumes_read(struct pod_volumes *v, const char *dir, bool external, const char *path, bool optional)
{
    (void)v, (void)dir, (void)external, (void)path, (void)optional;
    return NULL;
}

const char *pod_volume_path(const char *root_dir, const struct k8s_pod *pod, const char *volume, struct arena *arena)
{
    return arena_printf(arena, "%s/%s/%s", root_dir, pod->metadata.uid, volume);
}

const char *pod_volumes_unsupported(const struct k8s_pod *pod)
{
    (void)pod;
    return NULL;
}

/* ---- files ---- */

static struct world *world_of_files(struct pod_files *f)
{
    return container_of(f, struct world, files);
}

int pod_files_write(struct pod_files *f, const struct pod_file *files, size_t len, const char *dir, struct err *err)
{
    (void)files, (void)len, (void)dir;
    return answer_wait(answer_new(world_of_files(f), CALL_FILES_WRITE, 3, NULL, NULL), err);
}

void pod_files_change_links(struct pod_files *f, enum pod_link_change change, const struct pod_link *links, size_t len,
                            pod_done_fn done, void *user)
{
    (void)f, (void)change, (void)links, (void)len;
    if (done)
        done(user, NULL);
}

void pod_files_prune_logs(struct pod_files *f, const char *path, int64_t max_bytes)
{
    (void)f, (void)path, (void)max_bytes;
}

bool pod_files_had_directory(struct pod_files *f, const char *uid)
{
    return map_get(&world_of_files(f)->mounted, uid);
}

int pod_files_remove_tree(struct pod_files *f, const char *path, struct err *err)
{
    (void)path;
    return answer_wait(answer_new(world_of_files(f), CALL_FILES_REMOVE, 5, NULL, NULL), err);
}

int pod_files_read_resolver(struct pod_files *f, const char *path, char **ret_text, struct err *err)
{
    struct world *w = world_of_files(f);
    const int r = answer_wait(answer_new(w, CALL_FILES_READ, 3, NULL, NULL), err);

    if (r == 0)
        *ret_text = xstrdup(str_or(map_get(&w->texts, path), ""));
    return r;
}

int pod_files_read_hosts(struct pod_files *f, char **ret_text, struct err *err)
{
    return pod_files_read_resolver(f, "/etc/hosts", ret_text, err);
}

char *pod_files_read_tail(struct pod_files *f, const char *path, size_t max_bytes)
{
    char *text = NULL;

    (void)max_bytes;
    (void)pod_files_read_resolver(f, path, &text, NULL);
    return text;
}

char *pod_files_read_log(struct pod_files *f, const char *path, size_t max_lines, size_t max_bytes)
{
    (void)max_lines;
    return pod_files_read_tail(f, path, max_bytes);
}

void pod_files_rotate(struct pod_files *f, const char *path, int64_t max_bytes, int64_t max_files, pod_done_fn done,
                      void *user)
{
    (void)path, (void)max_bytes, (void)max_files;
    (void)answer_new(world_of_files(f), CALL_FILES_WRITE, 3, done, user);
}

void pod_files_restore_log(struct pod_files *f, const char *path, pod_done_fn done, void *user)
{
    if (done)
        pod_files_rotate(f, path, 0, 0, done, user);
}

/* ---- the disk ---- */

struct world_record {
    char *pod_json, *record_json;
    char *synced_pod_json, *synced_record_json; /* what a power cut leaves; NULL: nothing */
    int64_t saved_ms;
};

static struct world *world_of_store(struct pod_store *s)
{
    return container_of(s, struct world, store);
}

int pod_store_load(struct pod_store *s, pod_store_load_fn fn, void *user, struct err *err)
{
    (void)err;
    const char *uid;
    void *value;
    for (size_t n = 0; map_next(&world_of_store(s)->disk, &n, &uid, &value);) {
        struct world_record *r = value;
        fn(user, uid, r->pod_json, r->record_json);
    }
    return 0;
}

int pod_store_set_aside(struct pod_store *s, const char *uid, enum pod_store_file file, struct err *err)
{
    (void)s, (void)uid, (void)file;
    err_clear(err);
    return 0;
}

void world_damage_record(struct world *w, const char *uid)
{
    struct world_record *r = map_get(&w->disk, uid);
    free(r->record_json);
    r->record_json = xstrdup("");
}

static void record_free(struct world_record *r)
{
    if (r) {
        free(r->pod_json);
        free(r->record_json);
        free(r->synced_pod_json);
        free(r->synced_record_json);
    }
    free(r);
}

static void record_sync(struct world_record *r)
{
    record_string(&r->synced_pod_json, r->pod_json);
    record_string(&r->synced_record_json, r->record_json);
}

static void record_sync_if_due(struct world_record *r)
{
    enum { SYNC_DELAY_MS = 2000 };
    if (sim_now_ms() >= r->saved_ms + SYNC_DELAY_MS)
        record_sync(r);
}

void world_lose_unsynced(struct world *w)
{
    const char *uid;
    void *value;
    for (size_t n = 0; map_next(&w->removed, &n, &uid, &value);)
        record_free(map_put(&w->disk, uid, value));
    map_done(&w->removed);
    for (size_t n = 0; map_next(&w->disk, &n, &uid, &value);) {
        struct world_record *r = value;
        record_sync_if_due(r);
        if (!str_eq(r->record_json, r->synced_record_json) || !str_eq(r->pod_json, r->synced_pod_json))
            oracle_rolled_back(w->oracle, uid);
        record_string(&r->pod_json, r->synced_pod_json);
        record_string(&r->record_json, r->synced_record_json);
        if (!r->record_json)
            record_free(map_remove(&w->disk, uid));
    }
}

static void apply_save(struct answer *a)
{
    struct world *w = a->world;
    struct world_record *r = map_get(&w->disk, a->uid);
    if (!r) {
        r = NEW(struct world_record);
        (void)map_put(&w->disk, a->uid, r);
    }
    record_sync_if_due(r);
    r->saved_ms = sim_now_ms();
    if (a->more) {
        free(r->pod_json);
        r->pod_json = TAKE_PTR(a->more);
    }
    free(r->record_json);
    r->record_json = TAKE_PTR(a->text);
    if (a->synced)
        record_sync(r);
    oracle_save_ends(w->oracle, a->uid);
}

static void tell_saved(struct answer *a)
{
    oracle_save_is_told(a->world->oracle, a->uid, a->err.code);
    a->done(a->user, a->err.code ? &a->err : NULL);
}

static void save(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json, bool synced,
                 pod_done_fn done, void *user)
{
    struct answer *a = answer_new(world_of_store(s), CALL_SAVE, synced ? 100 : 10, done, user);
    a->synced = synced;
    a->effect = apply_save;
    a->tell = tell_saved;
    oracle_save_begins(a->world->oracle, uid);
    a->world->saves++;
    a->uid = xstrdup(uid);
    a->text = xstrdup(record_json);
    a->more = xstrdup(pod_json);
}

void pod_store_save(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json,
                    pod_done_fn done, void *user)
{
    save(s, uid, pod_json, record_json, false, done, user);
}

void pod_store_save_synced(struct pod_store *s, const char *uid, const char *pod_json, const char *record_json,
                           pod_done_fn done, void *user)
{
    world_of_store(s)->syncs++;
    save(s, uid, pod_json, record_json, true, done, user);
}

void pod_store_remove(struct pod_store *s, const char *uid)
{
    struct world *w = world_of_store(s);
    struct answer *a;
    if (w->dying)
        return;
    list_each(a, &w->pending, struct answer, node)
        if (a->effect == apply_save && str_eq(a->uid, uid))
            a->effect = NULL;
    struct world_record *r = map_remove(&w->disk, uid);
    if (!r)
        return;
    record_sync_if_due(r);
    record_string(&r->pod_json, NULL);
    record_string(&r->record_json, NULL);
    r->saved_ms = sim_now_ms();
    record_free(map_put(&w->removed, uid, r));
}

void pod_store_remove_refs(struct pod_store *s, const char *uid)
{
    (void)s, (void)uid;
}

void world_free_disk(struct world *w)
{
    const char *uid;
    void *value;
    for (size_t n = 0; map_next(&w->disk, &n, &uid, &value);)
        record_free(value);
    for (size_t n = 0; map_next(&w->removed, &n, &uid, &value);)
        record_free(value);
    for (size_t n = 0; map_next(&w->texts, &n, &uid, &value);)
        free(value);
    map_done(&w->disk);
    map_done(&w->removed);
    map_done(&w->mounted);
    map_done(&w->texts);
    map_done(&w->refs_of);
}

/*
 * ---- answers of containers to probes and hooks ----
 *
 * The command has them in numbers. Of a probe "A B C": the container is well from second A to second B of every C
 * seconds since its start. Of a hook "MS": it takes so long.
 */

static enum probe_kind kind_of(const struct check_question *q)
{
    const struct k8s_container *c = q->container;
    if (c->startup_probe && c->startup_probe->exec == q->exec)
        return PROBE_STARTUP;
    return c->liveness_probe && c->liveness_probe->exec == q->exec ? PROBE_LIVENESS : PROBE_READINESS;
}

static void apply_probe(struct answer *a)
{
    int64_t age_ms = oracle_age_ms(a->world->oracle, a->uid);
    int64_t second = a->numbers[2] ? age_ms / 1000 % a->numbers[2] : 0;
    bool begun = second >= a->numbers[0], over = second >= a->numbers[1];
    bool well = a->numbers[0] < a->numbers[1] ? begun && !over : begun || !over;
    if (age_ms < 0 || !well)
        (void)err_set(&a->err, -EIO, "it is not well");
}

static void tell_probe(struct answer *a)
{
    if (a->fate.fails) { /* it could not be asked */
        a->checked(a->user, CHECK_UNKNOWN, a->err.msg);
        return;
    }
    oracle_answers(a->world->oracle, a->uid, a->kind, !a->err.code, a->is_extra);
    a->checked(a->user, a->err.code ? CHECK_BAD : CHECK_GOOD, a->err.msg);
}

static void tell_hook(struct answer *a)
{
    if (a->err.code && !a->stopping)
        oracle_post_start_failed(a->world->oracle, a->uid);
    a->checked(a->user, a->err.code ? CHECK_BAD : CHECK_GOOD, a->err.msg);
}

static void begin_hook(struct answer *a, const struct check_question *q)
{
    const struct k8s_lifecycle *hooks = q->container->lifecycle;
    a->tell = tell_hook;
    a->stopping = hooks->pre_stop && hooks->pre_stop->exec == q->exec;
    if (a->stopping && !a->world->dying)
        oracle_pre_stop(a->world->oracle, a->uid);
    if (!a->fate.hangs)
        loop_timer_start(&a->timer, a->numbers[0] + a->fate.before_ms);
}

static void begin_probe(struct answer *a, const struct check_question *q)
{
    a->tell = tell_probe;
    a->effect = apply_probe;
    a->kind = kind_of(q);
    a->is_extra = q->failure_is_ignored;
    if (!a->world->dying)
        oracle_asks(a->world->oracle, a->uid, a->kind, a->is_extra);
    if (a->fate.hangs || a->fate.before_ms + a->fate.after_ms > q->timeout_ms) {
        a->fate = (struct rt_fake_fate){ .hangs = true };
        loop_timer_start(&a->timer, q->timeout_ms);
    }
}

struct check *check_start(struct checks *c, const struct check_question *q, check_done_fn done, void *user)
{
    struct answer *a =
        answer_new(container_of(c, struct world, checks), q->hook ? CALL_HOOK : CALL_PROBE, 3, NULL, user);
    a->checked = done;
    a->uid = xstrdup(q->id);
    for (size_t i = 0; i < ARRAY_LEN(a->numbers) && i < q->exec->command.len; i++)
        (void)str_to_i64(q->exec->command.items[i], 0, INT64_MAX, &a->numbers[i]);
    if (q->hook)
        begin_hook(a, q);
    else
        begin_probe(a, q);
    return (struct check *)(void *)a;
}

void check_cancel(struct check *check)
{
    struct answer *a = (struct answer *)(void *)check;

    if (a->stopping && !a->world->dying)
        oracle_pre_stop_cancelled(a->world->oracle, a->uid);
    answer_free(a);
}
