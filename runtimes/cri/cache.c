/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cache.c - the last known status of each sandbox and container.
 *
 * Events and lists can be late, so they only say which entries to refresh. The content comes from status requests. An
 * entry has at most one of those in flight, so it never goes back in time.
 */
#include <errno.h>
#include <fcntl.h>

#include "backend.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/state_file.h"
#include "base/str.h"

enum { BACKGROUND_FETCHES_MAX = 16, ENTRIES_MAX = 65536, RESOURCES_FILE_BYTES = 64 * 1024 };

/* ---- Resources ---- */

/* The cache reports the resources that were last applied. Those in the runtime's status would not do: they are
 * incomplete, and an NRI plugin may adjust them, which the agent would try to undo forever. */
const struct rt_resources *cri_entry_resources(const struct cri_entry *entry)
{
    return entry->resized ? entry->resized : &entry->view.record.resources;
}

static char *cri_entry_file(const struct cri_entry *entry)
{
    return xasprintf("%s/%s", entry->client->cache.resources_dir, entry->id);
}

static int cri_entry_parse_resources(void *user, const char *text, size_t len, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct cri_entry *entry = user;
    struct rt_resources resources;
    const int r = json_decode(&rt_resources_type, text, len, NULL, arena, &resources, err);

    if (r == 0)
        entry->resized = json_replace(&entry->resized_arena, &rt_resources_type, &resources);
    return r;
}

/* If the file is lost, the agent sees the initial resources and repeats the resize. */
static void cri_entry_load_resources(struct cri_entry *entry)
{
    AUTO(free) char *path = cri_entry_file(entry);
    const struct state_file file = {
        .path = path,
        .max_bytes = RESOURCES_FILE_BYTES,
        .flags = STATE_FILE_CACHE,
        .parse = cri_entry_parse_resources,
        .user = entry,
    };
    struct err ignored = ERR_INIT;

    (void)state_file_load(&file, &ignored);
}

static void cri_entry_publish(struct cri_entry *entry)
{
    if (entry->kind == CRI_SANDBOX) {
        entry->view.sandbox.resources = *cri_entry_resources(entry);
        return;
    }
    entry->view.container.resources = *cri_entry_resources(entry);
    entry->view.container.id_scheme = entry->client->name;
    (void)rt_container_renew(&entry->container, &entry->view.container);
}

int cri_cache_resize(struct cri_entry *entry, const struct rt_resources *change, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;
    AUTO(free) char *path = cri_entry_file(entry);
    struct rt_resources resources = *cri_entry_resources(entry);

    rt_resources_change(&resources, change);
    entry->resized = json_replace(&entry->resized_arena, &rt_resources_type, &resources);
    cri_entry_publish(entry);
    (void)json_encode(&rt_resources_type, entry->resized, &text);
    effect("record CRI resources");
    return file_write_atomic(AT_FDCWD, path, text.data, text.len, 0600, 0, err);
}

static int remove_orphaned_resources(int dirfd, const char *name, void *user)
{
    const struct cri_cache *cache = user;

    if (!map_get(&cache->entries[CRI_SANDBOX], name) && !map_get(&cache->entries[CRI_CONTAINER], name))
        (void)unlinkat(dirfd, name, 0);
    return 0;
}

void cri_cache_remove_orphans(struct cri_client *client)
{
    (void)path_each(client->cache.resources_dir, remove_orphaned_resources, &client->cache, NULL);
}

/* ---- Entries ---- */

static void cri_entry_emit(const struct cri_entry *entry, enum rt_event_kind kind)
{
    const struct rt_event event = {
        .kind = kind,
        .pod_uid = entry->view.pod_uid,
        .sandbox_id = entry->kind == CRI_SANDBOX ? entry->id : entry->view.container.sandbox_id,
        .container_id = entry->view.container.id,
    };

    cri_client_emit(entry->client, &event);
}

static void cri_entry_wake(struct cri_entry *entry, const struct grpc_status *failure)
{
    struct cri_task *t;

    list_each(t, &entry->waiters, struct cri_task, wait_node)
        cri_task_resume(t, failure);
}

static void cri_entry_free(struct cri_entry *entry)
{
    grpc_client_cancel(&entry->fetch);
    list_remove(&entry->fetch_node);
    rt_container_unref(entry->container);
    arena_unref(entry->resized_arena);
    arena_unref(entry->arena);
    free(entry->fetch_error);
    free(entry->id);
    free(entry);
}

static void cri_entry_drop(struct cri_entry *entry)
{
    struct cri_cache *cache = &entry->client->cache;
    AUTO(free) char *path = cri_entry_file(entry);

    (void)map_remove(&cache->entries[entry->kind], entry->id);
    cri_entry_wake(entry, NULL);
    if (entry->arena) {
        (void)unlink(path);
        rt_by_pod_remove(&cache->by_pod[entry->kind], entry->view.pod_uid, entry);
        cri_entry_emit(entry, RT_EVENT_SANDBOX_CHANGED);
    }
    cri_entry_free(entry);
}

static void cri_entry_update(struct cri_entry *entry, const struct cri_view *view, struct arena *arena)
{
    struct rt_by_pod *by_pod = &entry->client->cache.by_pod[entry->kind];
    const bool changed = !entry->arena || entry->view.state != view->state;
    const bool exited = changed && view->container.state == RT_CONTAINER_EXITED;
    const bool was_known = entry->arena != NULL;

    if (was_known)
        rt_by_pod_remove(by_pod, entry->view.pod_uid, entry);
    else
        cri_entry_load_resources(entry);
    arena_unref(entry->arena);
    entry->arena = arena_ref(arena);
    entry->view = *view;
    entry->usage.cgroup = NULL;
    cri_entry_publish(entry);
    rt_by_pod_add(by_pod, view->pod_uid, entry);
    cri_entry_wake(entry, NULL);
    if (exited && was_known && view->container.oom_killed)
        cri_entry_emit(entry, RT_EVENT_CONTAINER_OOM);
    if (changed)
        cri_entry_emit(entry, exited ? RT_EVENT_CONTAINER_EXITED : RT_EVENT_SANDBOX_CHANGED);
}

/* ---- Status requests ---- */

/* Not every runtime responds with NotFound. One list can be older than the object, but two cannot. */
static void cri_entry_fetch_failed(struct cri_entry *entry, const struct grpc_status *status)
{
    if (!status->error && (status->code == GRPC_NOT_FOUND || entry->missed_lists >= 2)) {
        cri_entry_drop(entry);
        return;
    }
    entry->fetch_error = grpc_status_text(status);
    entry->client->monitor.is_due = true;
    cri_entry_wake(entry, status);
}

static void cri_entry_receive(struct cri_entry *entry, const void *response)
{
    static const struct grpc_status invalid = { .code = GRPC_INTERNAL, .message = "the status is missing or invalid" };
    const struct cri_pod_sandbox_status_response *sandbox = response;
    const struct cri_container_status_response *container = response;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct json_map *labels = NULL;
    struct cri_view view;

    if (entry->kind == CRI_SANDBOX && sandbox->status && str_eq(sandbox->status->id, entry->id)) {
        cri_view_sandbox(sandbox->status, arena, &view);
        labels = &sandbox->status->labels;
    } else if (entry->kind == CRI_CONTAINER && container->status && str_eq(container->status->id, entry->id)) {
        cri_view_container(container->status, &container->info, arena, &view);
        labels = &container->status->labels;
    }
    if (!labels)
        cri_entry_fetch_failed(entry, &invalid);
    else if (cri_is_owned(labels, entry->client->config.owner) && path_is_name(view.pod_uid))
        cri_entry_update(entry, &view, arena);
    else
        cri_entry_drop(entry);
}

static void cri_cache_advance(struct cri_client *client);
static void cri_entry_fetch(struct cri_entry *entry, bool verbose);

static void cri_entry_on_status(struct grpc_client_call *call, const struct grpc_status *status, const void *response)
{
    struct cri_entry *entry = container_of(call, struct cri_entry, fetch);
    struct cri_client *client = entry->client;

    /* Only the verbose status needs the runtime's storage. A container that is damaged there still has a state. */
    if (!response && entry->fetch_is_verbose && !status->error && status->code != GRPC_DEADLINE_EXCEEDED) {
        cri_entry_fetch(entry, false);
        return;
    }
    list_remove(&entry->fetch_node);
    free(TAKE_PTR(entry->fetch_error));
    if (response)
        cri_entry_receive(entry, response);
    else
        cri_entry_fetch_failed(entry, status);
    cri_cache_advance(client);
    cri_monitor_check_cache(client);
}

static void cri_entry_fetch(struct cri_entry *entry, bool verbose)
{
    struct cri_client *client = entry->client;

    list_remove(&entry->fetch_node);
    list_push_back(&client->cache.fetching, &entry->fetch_node);
    entry->fetch_is_verbose = verbose && entry->kind == CRI_CONTAINER;
    if (entry->kind == CRI_SANDBOX)
        grpc_client_start_unix(&entry->fetch, client->pool, client->socket,
                               RUNTIME_RPC("PodSandboxStatus", cri_id, cri_pod_sandbox_status_response, CRI_QUERY_MS),
                               &(struct cri_id){ entry->id }, cri_entry_on_status);
    else
        grpc_client_start_unix(
            &entry->fetch, client->pool, client->socket,
            RUNTIME_RPC("ContainerStatus", cri_container_status_request, cri_container_status_response, CRI_QUERY_MS),
            &(struct cri_container_status_request){ .container_id = entry->id, .verbose = verbose },
            cri_entry_on_status);
}

static void cri_cache_advance(struct cri_client *client)
{
    struct cri_cache *cache = &client->cache;

    while (!list_empty(&cache->queued) && list_len(&cache->fetching) < BACKGROUND_FETCHES_MAX)
        cri_entry_fetch(list_entry(cache->queued.next, struct cri_entry, fetch_node), true);
}

void cri_cache_refresh(struct cri_client *client, enum cri_kind kind, const char *id, struct cri_task *waiter)
{
    struct cri_cache *cache = &client->cache;
    struct cri_entry *entry = map_get(&cache->entries[kind], id);

    if (!entry && !waiter) {
        if (!cri_id_is_valid(id) || map_len(&cache->entries[kind]) >= ENTRIES_MAX)
            return;
    }
    if (!entry) {
        entry = NEW(struct cri_entry);
        *entry = (struct cri_entry){ .client = client, .kind = kind, .id = xstrdup(id) };
        list_init(&entry->waiters);
        (void)map_put(&cache->entries[kind], id, entry);
    }
    if (waiter)
        list_push_back(&entry->waiters, &waiter->wait_node);
    grpc_client_cancel(&entry->fetch); /* Its response could be older than the cause of this refresh. */
    list_remove(&entry->fetch_node);
    if (list_empty(&entry->waiters))
        list_push_back(&cache->queued, &entry->fetch_node);
    else
        cri_entry_fetch(entry, true);
    cri_cache_advance(client);
}

void cri_cache_forget(struct cri_client *client, enum cri_kind kind, const char *id)
{
    struct cri_entry *entry = map_get(&client->cache.entries[kind], id);

    if (entry)
        cri_entry_drop(entry);
    cri_cache_advance(client);
}

/* ---- Comparison with the runtime's lists ---- */

void cri_cache_list_begin(struct cri_client *client, enum cri_kind kind)
{
    struct cri_entry *entry;

    map_each(entry, &client->cache.entries[kind])
        entry->missed_lists++;
}

bool cri_cache_list_item(struct cri_client *client, enum cri_kind kind, const char *id, int32_t state)
{
    struct cri_entry *entry = map_get(&client->cache.entries[kind], id);

    if (entry) {
        entry->missed_lists = 0;
        if (list_linked(&entry->fetch_node) || (!entry->fetch_error && entry->view.state == state))
            return false;
    }
    cri_cache_refresh(client, kind, id, NULL);
    return true;
}

bool cri_cache_list_end(struct cri_client *client, enum cri_kind kind)
{
    struct cri_entry *entry;
    bool changed = false;

    map_each(entry, &client->cache.entries[kind])
        if (entry->missed_lists && !list_linked(&entry->fetch_node)) {
            cri_cache_refresh(client, kind, entry->id, NULL);
            changed = true;
        }
    return changed;
}

int cri_cache_check(struct cri_client *client, struct err *err)
{
    const struct cri_entry *entry;

    /* The retries for a stuck container do not count, because they would delay all other pods. */
    for (int kind = 0; kind < CRI_KIND_NR; kind++)
        map_each(entry, &client->cache.entries[kind])
            if (list_linked(&entry->fetch_node) && !entry->fetch_error)
                return -EAGAIN;
    for (int kind = 0; kind < CRI_KIND_NR; kind++)
        map_each(entry, &client->cache.entries[kind])
            if (!entry->arena)
                return err_set(err, -EIO, "cannot read the status of %s %s: %s",
                               kind == CRI_SANDBOX ? "sandbox" : "container", entry->id,
                               str_or(entry->fetch_error, ""));
    return 0;
}

/* ---- Lookups ---- */

struct cri_entry *cri_cache_find(struct cri_client *client, enum cri_kind kind, const char *id)
{
    struct cri_entry *entry = map_get(&client->cache.entries[kind], id);

    return entry && entry->arena ? entry : NULL;
}

struct rt_of_pod cri_cache_of_pod(struct cri_client *client, enum cri_kind kind, const char *pod_uid)
{
    const struct rt_of_pod *entries = map_get(&client->cache.by_pod[kind].pods, pod_uid);

    return entries ? *entries : (struct rt_of_pod){ .len = 0 };
}

static void cri_entry_append(void *user, void *thing)
{
    const struct cri_entry *entry = thing;

    if (entry->kind == CRI_SANDBOX)
        buf_add(user, &entry->view.sandbox, sizeof(entry->view.sandbox));
    else
        buf_add(user, &entry->container, sizeof(void *));
}

static const struct buf *cri_cache_collect(struct cri_cache *cache, enum cri_kind kind, const char *pod_uid)
{
    buf_clear(&cache->listed[kind]);
    rt_by_pod_each(&cache->by_pod[kind], pod_uid, cri_entry_append, &cache->listed[kind]);
    return &cache->listed[kind];
}

struct rt_sandbox_list cri_cache_sandboxes(struct rt_sandboxes *s, const char *pod_uid)
{
    const struct buf *items = cri_cache_collect(&CLIENT_OF(s, sandboxes)->cache, CRI_SANDBOX, pod_uid);

    return (struct rt_sandbox_list){ (const void *)items->data, items->len / sizeof(struct rt_sandbox) };
}

struct rt_container_list cri_cache_containers(struct rt_containers *s, const char *pod_uid)
{
    const struct buf *items = cri_cache_collect(&CLIENT_OF(s, containers)->cache, CRI_CONTAINER, pod_uid);

    return (struct rt_container_list){ (const void *)items->data, items->len / sizeof(void *) };
}

const char *cri_cache_next_pod(struct rt_containers *s, size_t *i)
{
    const char *uid;

    return map_next_value(&CLIENT_OF(s, containers)->cache.by_pod[CRI_CONTAINER].pods, i, &uid) ? uid : NULL;
}

static bool cri_entry_before(const void *a, const void *b)
{
    const struct cri_entry *x = a, *y = b;

    if (x->kind == CRI_SANDBOX)
        return x->view.sandbox.attempt > y->view.sandbox.attempt;
    const int order = strcmp(x->view.container.name, y->view.container.name);
    return order ? order < 0 : x->view.container.attempt > y->view.container.attempt;
}

int cri_cache_init(struct cri_client *client, struct err *err)
{
    struct cri_cache *cache = &client->cache;

    for (int kind = 0; kind < CRI_KIND_NR; kind++) {
        cache->by_pod[kind].before = cri_entry_before;
        buf_init(&cache->listed[kind], SIZE_MAX);
    }
    list_init(&cache->queued);
    list_init(&cache->fetching);
    cache->resources_dir = xasprintf("%s/resources", client->config.run_dir);
    return path_mkdirs(cache->resources_dir, 0700, err);
}

void cri_cache_done(struct cri_client *client)
{
    struct cri_cache *cache = &client->cache;

    for (int kind = 0; kind < CRI_KIND_NR; kind++) {
        map_destroy(&cache->entries[kind], cri_entry_free);
        rt_by_pod_done(&cache->by_pod[kind]);
        buf_done(&cache->listed[kind]);
    }
    free(cache->resources_dir);
}
