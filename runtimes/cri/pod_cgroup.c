/* SPDX-License-Identifier: Apache-2.0 */
#include "pod_cgroup.h"

#include <errno.h>
#include <fcntl.h>

#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/state_file.h"
#include "base/str.h"
#include "cgroup/slice.h"

enum { REMOVAL_MS = 5000 };

JSON_TYPE(cri_cgroup, CRI_CGROUP_FIELDS);

char *cri_cgroup_full_path(const struct rt_cgroups *cgroups, const struct cri_cgroup *cgroup)
{
    if (str_empty(cgroup->path))
        return NULL;
    if (cgroup->is_slice)
        return rt_slice_cgroup(cgroup->path);
    /* Whatever its driver, containerd takes a parent that ends in ".slice" for the name of a unit. */
    AUTO(free) char *name = rt_cgroup_name(cgroups, cgroup->path);
    return xasprintf("%s%s", name, str_has_suffix(name, ".slice") ? "/." : "");
}

int cri_cgroup_record(const struct cri_cgroup *cgroup, const char *file, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_TEXT;

    (void)json_encode(&cri_cgroup_type, cgroup, &text);
    effect("record pod cgroup");
    return file_write_atomic(AT_FDCWD, file, text.data, text.len, 0600, 0, err);
}

int cri_cgroup_apply(const struct rt_cgroups *cgroups, const struct cri_cgroup *cgroup,
                     const struct rt_resources *limits, struct err *err)
{
    if (str_empty(cgroup->path))
        return 0;
    effect("apply pod cgroup");
    if (cgroup->is_slice)
        return rt_slice_apply(cgroup->path, limits, rt_cgroups_version(cgroups), err);
    return rt_cgroup_make_recorded(cgroups, cgroup->path, limits, err);
}

int cri_cgroup_apply_parent(const struct rt_cgroups *cgroups, const struct cri_cgroup *cgroup,
                            const struct rt_resources *limits, struct err *err)
{
    if (!cgroup->is_slice)
        return rt_cgroup_make_parent(cgroups, cgroup->path, limits, err);
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    AUTO(free) char *path = rt_slice_cgroup(cgroup->path);
    if (rt_cgroup_check_room(rt_cgroups_without_prefix(cgroups, arena), path, limits->memory_bytes, err) < 0)
        return err->code;
    return cri_cgroup_apply(cgroups, cgroup, limits, err);
}

struct recorded_cgroup {
    struct arena *arena;
    struct cri_cgroup cgroup;
};

static int cri_cgroup_parse(void *user, const char *text, size_t len, struct err *err)
{
    struct recorded_cgroup *recorded = user;

    return json_decode(&cri_cgroup_type, text, len, NULL, recorded->arena, &recorded->cgroup, err);
}

int cri_cgroup_remove(const struct rt_cgroups *cgroups, const struct cri_cgroup *cgroup, const char *file,
                      struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct recorded_cgroup recorded = { arena, *cgroup };
    const struct state_file state = {
        .path = file,
        .max_bytes = LIMIT_PATH_BYTES,
        .flags = STATE_FILE_CACHE,
        .parse = cri_cgroup_parse,
        .user = &recorded,
    };
    int r = str_empty(cgroup->path) ? state_file_load(&state, err) : 0;

    effect("remove pod cgroup");
    if (r == 0 && !str_empty(recorded.cgroup.path))
        r = recorded.cgroup.is_slice ? rt_slice_remove(recorded.cgroup.path, err)
                                     : rt_cgroup_remove_recorded(cgroups, recorded.cgroup.path, REMOVAL_MS, err);
    if (r < 0)
        return r;
    return unlink(file) < 0 && errno != ENOENT ? err_errno(err, errno, "remove %s", file) : 0;
}
