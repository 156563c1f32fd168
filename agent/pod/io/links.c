/* SPDX-License-Identifier: Apache-2.0 */
/*
 * links.c - creates and removes the links to container logs, on a worker.
 *
 * The requests run one at a time and in order, because a removal must not overtake the creation of its link.
 */
#include <errno.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/subject.h"
#include "base/transient.h"
#include "files_private.h"

struct link_request { /* It lies in its arena. */
    struct arena *arena;
    struct list node;
    enum pod_link_change change;
    struct pod_link *links;
    size_t len;
    uint64_t subject;
    pod_done_fn done;
    void *user;
};

static void link_request_free(struct link_request *r)
{
    list_remove(&r->node);
    arena_unref(r->arena);
}
DEFINE_CLEANUP(struct link_request *, link_request_free)

static int log_link_create(const struct pod_link *link, struct err *err)
{
    effect("log link");
    if (path_unlink(link->path, err) < 0) /* It may be that of an earlier run. */
        return err->code;
    if (path_mkdirs_parent(link->path, 0755, err) < 0)
        return err->code;
    return symlink(link->target, link->path) < 0 ? err_errno(err, errno, "link %s", link->path) : 0;
}

static int log_link_repair(const struct pod_link *link, struct err *err)
{
    if (path_presence(link->path, NULL) != PATH_ABSENT)
        return 0;
    if (path_presence(link->target, NULL) == PATH_ABSENT)
        return 0;
    return log_link_create(link, err);
}

static int log_link_remove(const struct pod_link *link, struct err *err)
{
    char current[LIMIT_PATH_BYTES] = "";

    if (link->target) {
        if (readlink(link->path, current, sizeof(current) - 1) < 0)
            return errno == ENOENT ? 0 : err_errno(err, errno, "read the link %s", link->path);
        if (!str_eq(current, link->target))
            return 0;
    }
    effect("unlink");
    return path_unlink(link->path, err);
}

static int run_request(void *request, struct err *err)
{
    static int (*const functions[])(const struct pod_link *link, struct err *err) = {
        [POD_LINK_CREATE] = log_link_create,
        [POD_LINK_REPAIR] = log_link_repair,
        [POD_LINK_REMOVE] = log_link_remove,
    };
    const struct link_request *r = request;

    for (size_t i = 0; i < r->len; i++) {
        struct err failure = ERR_INIT;

        if (functions[r->change](&r->links[i], &failure) >= 0)
            continue;
        if (r->change != POD_LINK_REMOVE || errno_is_transient(failure.code))
            err_copy(err, &failure);
    }
    return err->code;
}

static void run_requests(void *user)
{
    struct pod_files *f = user;

    while (!list_empty(&f->link_requests)) {
        AUTO(link_request_free) struct link_request *r = list_entry(f->link_requests.next, struct link_request, node);
        struct err err = ERR_INIT;

        list_remove(&r->node);
        const int result = fiber_run_on_worker(WORKER_RUNTIME, run_request, r, &err);
        if (fiber_is_cancelled())
            return;

        SUBJECT_SCOPE(r->subject);
        if (r->done)
            r->done(r->user, result < 0 ? &err : NULL);
    }
    f->is_changing_links = false;
}

void pod_files_change_links(struct pod_files *f, enum pod_link_change change, const struct pod_link *links, size_t len,
                            pod_done_fn done, void *user)
{
    struct arena *arena = arena_new(SIZE_MAX);
    struct link_request *r = ARENA_NEW(arena, struct link_request);

    r->arena = arena;
    r->change = change;
    r->subject = subject_current();
    r->done = done;
    r->user = user;
    r->links = arena_alloc(arena, (len + 1) * sizeof(*links));
    for (size_t i = 0; i < len; i++) {
        if (!links[i].path)
            continue;
        r->links[r->len].path = arena_strdup(arena, links[i].path);
        r->links[r->len].target = arena_strdup(arena, links[i].target);
        r->len++;
    }
    list_push_back(&f->link_requests, &r->node);
    if (f->is_changing_links)
        return;

    SUBJECT_SCOPE(0); /* All pods share the directory, so it is no pod's fault if it hangs. */
    f->is_changing_links = true;
    fiber_spawn(&f->fibers, f->loop, "log links", run_requests, f);
}

void link_requests_drop(struct pod_files *f)
{
    list_destroy(&f->link_requests, struct link_request, node, link_request_free);
}
