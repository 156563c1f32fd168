/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remove.c - the teardown of a sandbox, in two parts that can be requested separately. Both work from any state.
 *
 * Stop detaches the network, kills the processes and releases the namespaces and mounts. Remove does the same if
 * necessary, and then deletes the cgroup and the files.
 */
#include <errno.h>
#include <sys/mount.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/mem.h"
#include "rt/wait.h"
#include "sandbox_internal.h"

#define CGROUP_TIMEOUT_MS 10000

/* ---- stop ---- */

static int detach_network(const struct sandbox *b, struct err *err)
{
    struct rt_wait wait;

    if (b->record.network.len == 0 || !b->s->network)
        return 0;
    rt_wait_init(&wait, 0, NULL, NULL);
    if (rt_wait(&wait, rt_network_detach(b->s->network, b->record.id, b->net_path, &wait.call), err) < 0)
        return err_wrap(err, "network of sandbox %s", b->record.id);
    return 0;
}

static int release_on_worker(void *user, struct err *err)
{
    struct sandbox *b = user;
    const char *const mounts[] = { b->shm_path, b->files_path };
    const char *const pinned[] = { b->net_path, b->ipc_path, b->uts_path, b->user_path, b->pid_path };
    int r = sandbox_stop_waker(b, err);

    if (r == 0)
        r = pause_kill(b, err);
    if (r == 0 && b->record.runtime)
        r = sandbox_container_remove(b, err);
    effect("release namespaces");
    for (size_t i = 0; i < ARRAY_LEN(pinned) && r == 0; i++)
        r = namespaces_drop(pinned[i], err);
    for (size_t i = 0; i < ARRAY_LEN(mounts) && r == 0; i++)
        if (umount2(mounts[i], MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
            r = err_errno(err, errno, "unmount %s", mounts[i]);
    if (r < 0)
        return err_wrap(err, "stop sandbox %s", b->record.id);
    return 0;
}

static int record_stopped(struct sandbox *b, struct err *err)
{
    const struct json_raw network = b->record.network;

    b->record.stopped = true;
    b->record.network = (struct json_raw){ .len = 0 };
    const int r = rt_object_save(b, err);
    if (r < 0) {
        b->record.stopped = false;
        b->record.network = network;
    }
    return r;
}

static int sandbox_stop(struct sandbox *b, struct err *err)
{
    FIBER_UNCANCELLABLE;

    if (b->record.stopped)
        return 0;
    (void)sandbox_call_plugins(b, NRI_STOP_POD, NULL, NULL); /* They cannot refuse it. */
    standby_disable_and_wait(b);

    int r = detach_network(b, err);
    if (r < 0)
        return r;
    r = fiber_run_on_worker(WORKER_RUNTIME, release_on_worker, b, err);
    if (r < 0)
        return r;
    r = record_stopped(b, err);
    if (r < 0)
        return r;

    if (b->s->network)
        rt_network_forget(b->s->network, b->record.id);
    return 0;
}

static int sandbox_stop_if_present(struct rt_operation *o, struct err *err)
{
    return o->object ? sandbox_stop(o->object, err) : 0;
}

struct rt_op *sandbox_stop_call(struct rt_sandboxes *h, const char *id, const struct rt_call *call)
{
    struct sandboxes *s = container_of(h, struct sandboxes, handle);

    return sandbox_once_awake(
        rt_operation_start(&s->objects, id, call, RT_OPERATION_BOUND_MS, sandbox_stop_if_present));
}

/* ---- remove ---- */

static int erase_on_worker(void *user, struct err *err)
{
    const struct sandbox *b = user;
    int r = 0;

    if (sandbox_has_cgroup(b)) {
        effect("remove pod group");
        r = rt_cgroup_remove_recorded(b->s->cgroups, b->record.cgroup_parent, CGROUP_TIMEOUT_MS, err);
    }
    if (r == 0) {
        effect("remove sandbox");
        r = path_remove_tree(b->object.dir, err);
    }
    if (r < 0)
        return err_wrap(err, "remove sandbox %s", b->record.id);
    return 0;
}

int rt_sandbox_destroy(void *object, struct err *err)
{
    struct sandbox *b = object;
    const int r = sandbox_stop(b, err);

    if (r < 0)
        return r;
    sandbox_notify_plugins(b, NRI_REMOVE_POD);
    return fiber_run_on_worker(WORKER_RUNTIME, erase_on_worker, b, err);
}
