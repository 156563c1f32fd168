/* SPDX-License-Identifier: Apache-2.0 */
/* freezer.c - freezes and thaws a pod's cgroup. The supervisors are outside it, and keep running. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/presence.h"
#include "waker_private.h"

/* A process in a long system call does not freeze. Requests wait meanwhile, so the attempt is short. */
enum { FREEZE_ROUNDS = 100, FREEZE_ROUND_MS = 1 };

static const struct freezer_files {
    const char *control, *thawed, *frozen;
    const char *state, *complete;
} freezer_v1 = { "freezer.state", "THAWED", "FROZEN", "freezer.state", "FROZEN" },
  freezer_v2 = { "cgroup.freeze", "0", "1", "cgroup.events", "frozen 1" };

int waker_read_value(const char *cgroup, const char *file, struct buf *ret, struct err *err)
{
    AUTO(free) char *path = xasprintf("%s/%s", cgroup, file);

    buf_clear(ret);
    const int r = file_read(AT_FDCWD, path, ret, NULL);
    if (r < 0)
        return err_errno(err, -r, "read %s", file);
    if (ret->len > 0 && ret->data[ret->len - 1] == '\n')
        ret->data[--ret->len] = '\0';
    return 0;
}

static int freezer_await(const char *cgroup, const struct freezer_files *files, struct err *err)
{
    AUTO(buf_done) struct buf state = BUF_INIT(KIB);

    for (int round = 0; round < FREEZE_ROUNDS; round++) {
        const int r = waker_read_value(cgroup, files->state, &state, err);

        if (r < 0 || strstr(buf_str(&state), files->complete))
            return r;
        (void)poll(NULL, 0, FREEZE_ROUND_MS);
    }
    return err_set(err, -EBUSY, "a process does not freeze");
}

/* oarsman-pause only waits, so it need not freeze. */
static int freezer_lacks_container(int dirfd, const char *name, void *user)
{
    const struct waker_pod *const *pod = user;
    AUTO(free) char *procs = xasprintf("%s/cgroup.procs", name), *twin = xasprintf("%s/%s", (*pod)->freezer, name);
    AUTO(close) int fd = strstr(name, "pause") ? -1 : openat(dirfd, procs, O_RDONLY | O_CLOEXEC);
    char digit;

    if (fd < 0 || path_presence(twin, NULL) != PATH_ABSENT)
        return 0;
    return read(fd, &digit, 1) == 1;
}

int freezer_freeze(const struct waker_pod *pod, struct err *err)
{
    const struct freezer_files *files = pod->is_v1 ? &freezer_v1 : &freezer_v2;
    struct cgroup_changes changes = { BUF_TEXT, BUF_TEXT };

    if (pod->is_v1) {
        if (path_each(pod->memory, freezer_lacks_container, &pod, NULL) > 0)
            return err_set(err, -ENOTSUP,
                           "a container has no freezer cgroup; WebAssembly needs cgroup v2 to be frozen");
    }
    cgroup_changes_add(&changes, pod->freezer, files->control, files->thawed, files->frozen);
    int r = reclaim_plan(pod, &changes, err);
    if (r == 0)
        r = cgroup_changes_apply(&changes, pod->dir, err);
    buf_done(&changes.apply);
    buf_done(&changes.undo);
    return r < 0 ? r : freezer_await(pod->freezer, files, err);
}

/* The first write does not depend on the record. */
int freezer_thaw(const struct waker_pod *pod, struct err *err)
{
    const struct freezer_files *files = pod->is_v1 ? &freezer_v1 : &freezer_v2;
    AUTO(free) char *control = xasprintf("%s/%s", pod->freezer, files->control);

    (void)file_write_value(AT_FDCWD, control, files->thawed, NULL);
    return waker_undo(pod->dir, err);
}
