/* SPDX-License-Identifier: Apache-2.0 */
/* cgroup_name.c - translates the contract's cgroup paths into those of the hierarchy. All functions are pure. */
#include <string.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "cgroup/slice.h"
#include "cgroup_internal.h"

#define SLICE_SUFFIX ".slice"

/* Cilium looks for a container's scope under the names of three runtimes only. */
#define SCOPE_FORMAT "/crio-%.*s.scope"

bool rt_slice_is_name(const char *name)
{
    return name && !strchr(name, '/') && str_has_suffix(name, SLICE_SUFFIX);
}

/* A dash separates the levels in the name of a slice, so the dashes within a level become underscores. */
static void append_slice_levels(struct buf *stem, const char *path, size_t len)
{
    for (size_t i = stem->len ? 0 : 1; i < len; i++) {
        if (path[i] == '/')
            buf_putc(stem, '-');
        else if (path[i] == '-')
            buf_putc(stem, '_');
        else
            buf_putc(stem, path[i]);
    }
}

/* Appends the cgroup of the slice that the first len bytes of path name below the slice parent. */
static void append_slice_cgroup(struct buf *cgroup, const char *parent, const char *path, size_t len)
{
    AUTO(buf_done) struct buf stem = BUF_TEXT;

    if (!str_eq(parent, RT_ROOT_SLICE))
        buf_printf(&stem, "%.*s", (int)(strlen(parent) - strlen(SLICE_SUFFIX)), parent);
    append_slice_levels(&stem, path, len);
    for (size_t end = 1; end <= stem.len; end++)
        if (end == stem.len || stem.data[end] == '-')
            buf_printf(cgroup, "/%.*s" SLICE_SUFFIX, (int)end, stem.data);
}

char *rt_slice_name(const char *cgroup)
{
    AUTO(free) char *path = path_clean(cgroup);
    struct buf name = BUF_TEXT;

    if (str_has_suffix(path, SLICE_SUFFIX))
        return xstrdup(strrchr(path, '/') + 1);
    append_slice_levels(&name, path, strlen(path));
    buf_puts(&name, name.len ? SLICE_SUFFIX : RT_ROOT_SLICE);
    return buf_take(&name);
}

char *rt_slice_cgroup(const char *path)
{
    struct buf cgroup = BUF_TEXT;

    append_slice_cgroup(&cgroup, RT_ROOT_SLICE, path, strlen(path));
    return buf_take(&cgroup);
}

/* Returns how much of path consists of slices: everything from the cgroup of all pods down to that of one pod. */
static size_t slice_levels_len(const char *path)
{
    if (!str_eq(path, RT_CGROUP_PODS) && !str_has_prefix(path, RT_CGROUP_PODS "/"))
        return 0;
    const char *pod = strstr(path, "/pod");
    return pod ? (size_t)(strchrnul(pod + 1, '/') - path) : strlen(path);
}

char *rt_cgroup_name_below(const char *prefix, const char *path)
{
    struct buf cgroup = BUF_TEXT;

    if (!rt_slice_is_name(prefix))
        return xasprintf("%s%s", str_or(prefix, ""), path);
    const size_t slices_len = slice_levels_len(path);
    const char *rest = path + slices_len;
    append_slice_cgroup(&cgroup, prefix, path, slices_len);
    if (slices_len && *rest) {
        const char *container = rest + 1;
        rest = strchrnul(container, '/');
        buf_printf(&cgroup, SCOPE_FORMAT, (int)(rest - container), container);
    }
    buf_puts(&cgroup, rest);
    return buf_take(&cgroup);
}

char *rt_cgroup_name(const struct rt_cgroups *c, const char *path)
{
    return rt_cgroup_name_below(c ? c->prefix : NULL, path);
}

char *rt_cgroup_memory_dir(const struct rt_cgroups *c, const char *path)
{
    return cgroup_path_in(c, cgroup_hierarchy_of(c, CGROUP_MEMORY), path, NULL);
}

char *rt_cgroup_freezer_dir(const struct rt_cgroups *c, const char *path)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, c->version->number == 1 ? CGROUP_FREEZER : CGROUP_MEMORY);

    return h ? cgroup_path_in(c, h, path, NULL) : NULL;
}
