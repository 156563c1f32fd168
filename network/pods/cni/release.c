/* SPDX-License-Identifier: Apache-2.0 */
/* release.c - releases the attachments of all running sandboxes while the daemons of their plugins still run. */
#include "base/mem.h"
#include "base/str.h"
#include "network/collect.h"
#include "pods/cni/records.h"
#include "pods/network_internal.h"

struct cni_release {
    const char *sandbox_id, *pod;
    struct err err;
};

static void cni_release_on_removed(void *user, const struct err *err)
{
    if (!err)
        err_clear(&((struct cni_release *)user)->err);
}

static void cni_release_on_detached(void *user, const struct err *err, const void *result)
{
    (void)result;
    if (err)
        err_copy(&((struct cni_release *)user)->err, err);
}

void rt_network_release_all(struct rt_network *n, void (*failed)(void *user, const char *message), void *user)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(free) struct cni_release *all = xcalloc(map_len(&n->records) + 1, sizeof(*all));
    const struct network_record *r;
    size_t len = 0;

    for (size_t i = 0; (r = network_record_next(&n->records, &i));) {
        if (!r->attached || !str_eq(r->mode, network_cni.name))
            continue;
        struct cni_release *release = &all[len++];
        release->sandbox_id = arena_strdup(arena, r->sandbox_id);
        release->pod = arena_printf(arena, "%s/%s", str_or(r->namespace_, ""), str_or(r->name, ""));
        (void)rt_network_detach(n, r->sandbox_id, NULL,
                                &(struct rt_call){ .done = cni_release_on_detached, .user = release });
    }
    while (len > 0 && n->operations > 0)
        (void)loop_once(n->loop, 100);
    for (size_t i = 0; i < len; i++) {
        if (!all[i].err.code)
            continue;
        failed(user, arena_printf(arena, "pod %s may keep its address: %s", all[i].pod, all[i].err.msg));
        cni_record_remove_later(n, all[i].sandbox_id, cni_release_on_removed, &all[i]);
        worker_drain(n->loop);
    }
    for (size_t i = 0; i < len; i++)
        if (!all[i].err.code) /* Otherwise the named namespace is still there, and the sandbox's detach reports it. */
            rt_network_forget(n, all[i].sandbox_id);
}
