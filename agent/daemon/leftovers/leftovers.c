/* SPDX-License-Identifier: Apache-2.0 */
/* leftovers.c - starts the collections, removes what they find, and retries what fails. */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "instance/layout.h"
#include "instance/registry.h"
#include "leftovers_private.h"
#include "network/collect.h"
#include "pod/recover.h"

enum { RETRY_MS = 30000 };

/* ---- facts ---- */

bool is_container_id(const char *text, size_t len)
{
    return len == CONTAINER_ID_CHARS && strspn(text, "0123456789abcdef") == len;
}

bool leftovers_may_exist(const char *dir, const char *name)
{
    AUTO(free) char *path = xasprintf("%s/%s", dir, name);

    return path_presence(path, NULL) != PATH_ABSENT;
}

int64_t leftovers_birth_wall_ns(int dir_fd, const char *path)
{
    struct statx st;

    if (statx(dir_fd, path, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, STATX_BTIME, &st) < 0 ||
        !(st.stx_mask & STATX_BTIME))
        return 0;
    return ns_from_seconds(st.stx_btime.tv_sec, st.stx_btime.tv_nsec);
}

struct neighbour_search {
    const struct config *config;
    struct neighbours *found;
};

static int neighbours_add(void *user, const struct instance_info *instance)
{
    const struct neighbour_search *search = user;
    const struct config *other = &instance->config;
    struct neighbours *found = search->found;
    AUTO(free) char *records = instance_records_dir(other);

    if (str_eq(other->run_dir, search->config->run_dir))
        return 0;
    strv_push(&found->run_dirs, other->run_dir);
    strv_push(&found->record_dirs, records);
    if (str_eq(other->network_mode, "cni"))
        found->uses_cni = true;
    if (instance->alive && path_presence(other->run_dir, NULL) != PATH_PRESENT)
        found->is_hidden = true;
    return 0;
}

int neighbours_find(const struct config *config, struct neighbours *ret, struct err *err)
{
    struct neighbour_search search = { config, ret };

    *ret = (struct neighbours){ .run_dirs = strv_new(), .record_dirs = strv_new() };
    const int unknown = instances_have_unknown(INSTANCE_REGISTRY, config->run_dir, err);
    ret->is_hidden = ret->uses_cni = unknown > 0;
    return unknown < 0 ? unknown : instances_each(INSTANCE_REGISTRY, neighbours_add, &search, err);
}

bool neighbours_may_have(const struct neighbours *n, const char *subdir, const char *id)
{
    AUTO(free) char *name = xasprintf("%s/%s", subdir, id);

    for (char *const *run_dir = n->run_dirs; *run_dir; run_dir++)
        if (leftovers_may_exist(*run_dir, name))
            return true;
    return false;
}

void neighbours_done(struct neighbours *n)
{
    strv_free(n->run_dirs);
    strv_free(n->record_dirs);
}

/* ---- failures ---- */

void leftovers_fail(struct leftovers *l, bool *failed, const struct err *err)
{
    *failed = true;
    if (err) {
        const bool was_reported = map_put(&l->reported, err->msg, l);

        if (!was_reported)
            l->opts.warn.fn(l->opts.warn.user, err->msg);
    }
    if (!loop_timer_running(&l->retry))
        loop_timer_start(&l->retry, RETRY_MS);
}

bool leftovers_find_neighbours(struct leftovers *l, bool *failed, struct neighbours *ret)
{
    struct err err = ERR_INIT;

    if (neighbours_find(l->opts.config, ret, &err) < 0) {
        leftovers_fail(l, failed, &err);
        return false;
    }
    if (ret->is_hidden)
        leftovers_fail(l, failed, NULL);
    return !ret->is_hidden;
}

static void leftovers_on_retry(struct loop_timer *timer)
{
    struct leftovers *l = container_of(timer, struct leftovers, retry);

    if (l->layers_failed) {
        l->layers_failed = false;
        layers_collect(l);
    }
    if (l->pod_dirs_failed) {
        l->pod_dirs_failed = false;
        pod_dirs_collect(l);
    }
}

/* ---- removals run one at a time, so that the other disk workers stay free for pods ---- */

static int remove_leftover(void *path, struct err *err)
{
    effect("remove leftover");
    return path_remove_tree(path, err);
}

static void remove_queued(void *user)
{
    struct leftovers *l = user;
    const char *key;
    void *failed;

    for (size_t first = 0; map_next(&l->queue, &first, &key, &failed); first = 0) {
        AUTO(free) char *path = xstrdup(key);
        struct err err = ERR_INIT;

        (void)map_remove(&l->queue, path);
        const int r = fiber_run_on_worker(WORKER_DISK, remove_leftover, path, &err);
        if (fiber_is_cancelled())
            return;
        if (r < 0)
            leftovers_fail(l, failed, &err);
    }
}

void leftovers_remove(struct leftovers *l, const char *dir, const char *name, bool *failed)
{
    AUTO(free) char *path = xasprintf("%s/%s", dir, name);

    (void)map_put(&l->queue, path, failed);
    if (fiber_group_is_empty(&l->remover))
        fiber_spawn(&l->remover, l->loop, "leftovers", remove_queued, l);
}

/* ---- CNI attachments ---- */

struct lost_sandboxes {
    const char *sandboxes_dir;
    const struct neighbours *others;
    struct rt_lost_sandbox *items;
    size_t len, cap;
};

/* If the setting runDir has changed, a sandbox may still run in the earlier directory. A CRI runtime releases the
 * attachments of its sandboxes by itself. */
static void add_lost_sandbox(void *user, const struct pod_run *run)
{
    struct lost_sandboxes *lost = user;
    const char *id = run->container->sandbox_id;

    if (run->host_network || run->container->id_scheme || str_empty(id) ||
        leftovers_may_exist(lost->sandboxes_dir, id) || neighbours_may_have(lost->others, "sandboxes", id))
        return;
    lost->items = xgrow(lost->items, &lost->cap, lost->len + 1, sizeof(*lost->items));
    lost->items[lost->len++] = (struct rt_lost_sandbox){
        .id = id, .uid = run->uid, .name = run->name, .namespace_ = run->namespace_, .was_in_use = run->is_in_use
    };
}

/* The directory of the layers is as old as the agent's first start on this node. */
static int64_t owner_since_wall_ns(const struct config *config)
{
    AUTO(free) char *layers = xasprintf("%s/containers", config->state_dir);

    return config->guest ? 0 : leftovers_birth_wall_ns(AT_FDCWD, layers);
}

/* Attachments are also collected in the bridge mode, because the node's mode may have changed with the reboot. */
static void attachments_collect(const struct leftovers *l)
{
    const struct config *config = l->opts.config;
    AUTO(free) char *sandboxes_dir = xasprintf("%s/sandboxes", config->run_dir);
    AUTO(neighbours_done) struct neighbours others = { .run_dirs = NULL };
    struct lost_sandboxes lost = { .sandboxes_dir = sandboxes_dir, .others = &others };
    struct rt_network_collect_opts opts = { .failed = l->opts.warn.fn, .user = l->opts.warn.user };

    if (str_eq(config->network_mode, "cni")) {
        const bool is_alone = neighbours_find(config, &others, NULL) == 0 && !others.uses_cni;
        pods_each_run(l->opts.pods, add_lost_sandbox, &lost);
        opts.lost = lost.items;
        opts.lost_len = lost.len;
        opts.owner_since_wall_ns = is_alone && !l->opts.spares_kubelet ? owner_since_wall_ns(config) : 0;
    }
    rt_network_collect(l->opts.network, &opts);
    free(lost.items);
}

/* ---- start and end ---- */

struct leftovers *leftovers_new(struct loop *loop, const struct leftovers_opts *opts)
{
    struct leftovers *l = NEW(struct leftovers);

    l->loop = loop;
    l->opts = *opts;
    loop_timer_init(&l->retry, loop, "leftovers", leftovers_on_retry);
    attachments_collect(l);
    layers_collect(l);
    return l;
}

struct leftovers *leftovers_free(struct leftovers *l)
{
    if (!l)
        return NULL;
    fiber_group_cancel(&l->searches);
    fiber_group_cancel(&l->remover);
    loop_timer_stop(&l->retry);
    map_done(&l->queue);
    map_done(&l->reported);
    free(l);
    return NULL;
}

void leftovers_sources_ready(struct leftovers *l)
{
    if (!l->opts.config->guest) /* A play has a root directory of its own, which is removed as a whole. */
        pod_dirs_collect(l);
}

bool leftovers_busy(const struct leftovers *l)
{
    return !fiber_group_is_empty(&l->searches) || !fiber_group_is_empty(&l->remover) ||
           rt_network_is_collecting(l->opts.network);
}
