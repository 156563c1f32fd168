/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pod_dirs.c - finds the pod directories, log directories and log links that no known pod has.
 *
 * A worker lists them, and the loop compares them with the pods as they are then. A directory is not removed here.
 * Its pod is adopted, so that its volumes are unpublished and unmounted first.
 */
#include <fcntl.h>
#include <limits.h>

#include "base/arena.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "leftovers_private.h"
#include "pod/recover.h"

enum { POD_UID_MIN_CHARS = 32 };

struct pod_file_entry {
    struct pod_file_entry *next;
    const char *uid, *namespace_, *name; /* A pod directory provides only the UID. */
    const char *link, *run;              /* of a link; run is the container's ID, or else the path of its log */
    bool is_of_kubelet;                  /* of a pod directory */
};

struct pod_search {
    struct arena *arena;
    struct leftovers *leftovers;
    const char *pods_dir, *logs_dir, *links_dir;
    struct pod_file_entry *pod_dirs, *log_dirs, *links;
};

/* ---- on a worker ---- */

/* The API server assigns UUIDs, and a static pod's UID is a hash. Other entries, such as lost+found, are not ours. */
bool is_pod_uid(const char *text)
{
    return strlen(text) >= POD_UID_MIN_CHARS && text[strspn(text, "0123456789abcdef-")] == '\0';
}

static struct pod_file_entry *entry_add(struct pod_search *search, struct pod_file_entry **list, const char *uid)
{
    struct pod_file_entry *entry = ARENA_NEW(search->arena, struct pod_file_entry);

    entry->uid = arena_strdup(search->arena, uid);
    entry->next = *list;
    *list = entry;
    return entry;
}

/* Parses "NAMESPACE_NAME_UID", and returns NULL for any other name. */
static struct pod_file_entry *entry_add_by_log_dir(struct pod_search *search, struct pod_file_entry **list,
                                                   const char *dir_name)
{
    AUTO(strv_free) char **parts = strv_split(dir_name, '_');

    if (strv_len(parts) != 3 || !parts[0][0] || !parts[1][0] || !is_pod_uid(parts[2]))
        return NULL;
    struct pod_file_entry *entry = entry_add(search, list, parts[2]);
    entry->namespace_ = arena_strdup(search->arena, parts[0]);
    entry->name = arena_strdup(search->arena, parts[1]);
    return entry;
}

/* A kubelet creates the subdirectory "plugins" for each pod, and we never do. */
bool pod_dir_is_of_kubelet(const char *pods_dir, const char *uid)
{
    AUTO(free) char *plugins = xasprintf("%s/plugins", uid);

    return leftovers_may_exist(pods_dir, plugins);
}

static int list_pod_dir(int dir_fd, const char *name, void *user)
{
    struct pod_search *search = user;

    (void)dir_fd;
    if (is_pod_uid(name))
        entry_add(search, &search->pod_dirs, name)->is_of_kubelet = pod_dir_is_of_kubelet(search->pods_dir, name);
    return 0;
}

static int list_log_dir(int dir_fd, const char *name, void *user)
{
    struct pod_search *search = user;

    (void)dir_fd;
    (void)entry_add_by_log_dir(search, &search->log_dirs, name);
    return 0;
}

/* A link of ours is named "…-CONTAINER-ID.log", and leads into a log directory. A long name loses its ID. */
static int list_log_link(int dir_fd, const char *name, void *user)
{
    struct pod_search *search = user;
    const char *dash = strrchr(name, '-');
    char target[LIMIT_PATH_BYTES];
    const ssize_t len = readlinkat(dir_fd, name, target, sizeof(target) - 1);

    target[len > 0 ? len : 0] = '\0';
    const bool has_id = dash && is_container_id(dash + 1, strcspn(dash + 1, "."));
    if ((!has_id && strlen(name) != NAME_MAX) || !path_is_below(target, search->logs_dir))
        return 0;
    AUTO(free) char *clean = path_clean(target), *logs_dir = path_clean(search->logs_dir);
    const char *below = path_is_below(clean, logs_dir) ? clean + strlen(logs_dir) + 1 : "";
    AUTO(free) char *dir_name = xstrndup(below, strcspn(below, "/"));
    struct pod_file_entry *entry = entry_add_by_log_dir(search, &search->links, dir_name);
    if (entry) {
        entry->link = arena_strdup(search->arena, name);
        entry->run = has_id ? arena_strndup(search->arena, dash + 1, CONTAINER_ID_CHARS)
                            : arena_strdup(search->arena, target);
    }
    return 0;
}

static int pod_search_run(void *request, struct err *err)
{
    struct pod_search *search = request;

    if (path_each(search->pods_dir, list_pod_dir, search, err) < 0)
        return err->code;
    if (path_each(search->logs_dir, list_log_dir, search, err) < 0)
        return err->code;
    return search->links_dir ? path_each(search->links_dir, list_log_link, search, err) : 0;
}

/* ---- on the loop ---- */

bool is_pod_of_neighbour(const struct neighbours *others, const char *uid)
{
    for (char *const *dir = others->record_dirs; *dir; dir++)
        if (leftovers_may_exist(*dir, uid))
            return true;
    return false;
}

static bool is_in_grace_period(const struct pod_search *search, const struct pod_file_entry *e)
{
    struct pod_log_grace *grace = search->leftovers->opts.log_grace;
    AUTO(free) char *dir = xasprintf("%s/%s_%s_%s", search->logs_dir, e->namespace_, e->name, e->uid);

    return grace && grace->has(grace, dir);
}

static void adopt_pods(const struct pod_search *search, const struct neighbours *others)
{
    const struct leftovers_opts *opts = &search->leftovers->opts;
    struct pod_view view;

    for (const struct pod_file_entry *e = search->pod_dirs; e; e = e->next)
        if (!(opts->spares_kubelet && e->is_of_kubelet) && !is_pod_of_neighbour(others, e->uid))
            pods_adopt(opts->pods, e->uid, NULL, NULL);
    for (const struct pod_file_entry *e = search->log_dirs; e; e = e->next) {
        if (!pods_find_uid(opts->pods, e->uid, &view)) {
            if (opts->spares_kubelet || is_in_grace_period(search, e) || is_pod_of_neighbour(others, e->uid))
                continue;
        }
        pods_adopt(opts->pods, e->uid, e->namespace_, e->name);
    }
}

static void remember_run(struct map *known, const struct rt_container *run)
{
    if (run->id)
        (void)map_put(known, run->id, known);
    if (run->log_path)
        (void)map_put(known, run->log_path, known);
}

static void remember_container(void *user, const struct pod_run *run)
{
    remember_run(user, run->container);
}

/* The links of a container's current and previous run stay, as do their logs. */
static void remove_links(const struct pod_search *search, const struct neighbours *others)
{
    struct leftovers *l = search->leftovers;
    struct rt_containers *containers = l->opts.runtime->containers;
    const struct rt_container_list existing = containers->ops->list(containers, NULL);
    AUTO(map_done) struct map known = MAP_INIT;

    pods_each_run(l->opts.pods, remember_container, &known);
    for (size_t i = 0; i < existing.len; i++)
        remember_run(&known, existing.items[i]);
    for (const struct pod_file_entry *e = search->links; e; e = e->next)
        if (!map_get(&known, e->run) && !is_in_grace_period(search, e) && !is_pod_of_neighbour(others, e->uid))
            leftovers_remove(l, search->links_dir, e->link, &l->pod_dirs_failed);
}

static void collect_pod_dirs(void *user)
{
    struct leftovers *l = user;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(neighbours_done) struct neighbours others = { .run_dirs = NULL };
    struct pod_search search = { .arena = arena,
                                 .leftovers = l,
                                 .pods_dir = arena_printf(arena, "%s/pods", l->opts.config->root_dir),
                                 .logs_dir = arena_strdup(arena, l->opts.config->pod_logs_dir),
                                 .links_dir = arena_strdup(arena, l->opts.links_dir) };
    struct err err = ERR_INIT;

    const int r = fiber_run_on_worker(WORKER_DISK, pod_search_run, &search, &err);
    if (fiber_is_cancelled())
        return;
    if (r < 0) {
        leftovers_fail(l, &l->pod_dirs_failed, &err);
        return;
    }
    if (!leftovers_find_neighbours(l, &l->pod_dirs_failed, &others))
        return;

    adopt_pods(&search, &others);
    if (search.links)
        remove_links(&search, &others);
}

void pod_dirs_collect(struct leftovers *l)
{
    fiber_spawn(&l->searches, l->loop, "leftovers", collect_pod_dirs, l);
}
