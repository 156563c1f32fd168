/* SPDX-License-Identifier: Apache-2.0 */
/* release.c - releases the attachments of all running sandboxes while the daemons of their plugins still run. */
#include "base/mem.h"
#include "base/str.h"
#include "network/collect.h"
#include "pods/cni/records.h"
#include "pods/network_internal.h"

struct cni_release {
    struct rt_network *n;
    void (*failed)(void *user, const char *message);
    void *user;
    const char *sandbox_id;
};

static void release_attachment(void *user)
{
    const struct cni_release release = *(struct cni_release *)user;
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct net_op op = { .n = release.n, .arena = arena, .sandbox_id = arena_strdup(arena, release.sandbox_id) };
    struct err err = ERR_INIT;

    if (network_cni.detach(&op, &err) < 0) {
        const struct network_record *pod = net_op_record(&op);

        release.failed(release.user, arena_printf(arena, "pod %s/%s may keep its address: %s",
                                                  str_or(pod->namespace_, ""), str_or(pod->name, ""), err.msg));
        if (cni_record_remove(op.n, op.sandbox_id, &err) < 0)
            return; /* The named namespace is still there, and the sandbox's detach reports it. */
    }
    rt_network_forget(op.n, op.sandbox_id);
}

void rt_network_release_all(struct rt_network *n, void (*failed)(void *user, const char *message), void *user)
{
    struct cni_release release = { .n = n, .failed = failed, .user = user };
    struct fiber_group releases = { 0 };
    const struct network_record *r;

    for (size_t i = 0; (r = network_record_next(&n->records, &i));) {
        if (!r->attached || !str_eq(r->mode, network_cni.name))
            continue;
        release.sandbox_id = r->sandbox_id;
        fiber_spawn(&releases, n->loop, "cni release", release_attachment, &release);
    }
    while (!fiber_group_is_empty(&releases))
        (void)loop_once(n->loop, 100);
}
