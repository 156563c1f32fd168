/* SPDX-License-Identifier: Apache-2.0 */
/* kinds.c - the volume types that need no cluster: emptyDir (including huge pages), hostPath and image. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "base/cached_stat.h"
#include "base/counted.h"
#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/str.h"
#include "decide/resources.h"
#include "kind.h"

/*
 * ---- huge pages: their size is given by the medium ("HugePages-2Mi"), or by the containers' requests, if these name
 * one size ("HugePages") ----
 */

#define MEDIUM   "HugePages"
#define RESOURCE "hugepages-"

static bool is_huge_pages(const char *medium)
{
    return str_has_prefix(medium, MEDIUM);
}

/* Converts a size such as "2Mi" to bytes. Returns -1 if it is invalid. */
static int64_t page_bytes_of(const char *text)
{
    struct k8s_quantity q;

    return k8s_quantity_parse(text, strlen(text), &q) == 0 ? k8s_quantity_value(&q) : -1;
}

struct page_search {
    const char *medium;
    int64_t wanted_bytes; /* 0: any page size that the pod requests */
    const char *resource; /* the matching resource; NULL: none yet */
    int64_t page_bytes;
};

static int match_huge_page_limits(struct page_search *s, const struct k8s_resource_list *list, struct err *err)
{
    for (size_t i = 0; i < list->len; i++) {
        const char *name = list->items[i].name;
        int64_t bytes = str_has_prefix(name, RESOURCE) ? page_bytes_of(name + strlen(RESOURCE)) : -1;
        if (bytes <= 0 || (s->wanted_bytes && s->wanted_bytes != bytes))
            continue;
        if (s->resource && s->page_bytes != bytes)
            return err_set(err, -EINVAL, "medium: %s can't be used if container requests multiple huge page sizes",
                           s->medium);
        s->resource = name;
        s->page_bytes = bytes;
    }
    return 0;
}

static int find_huge_page_resource(struct page_search *s, const struct k8s_pod *pod, struct err *err)
{
    size_t len = strlen(MEDIUM);

    if (s->medium[len] == '-')
        s->wanted_bytes = page_bytes_of(s->medium + len + 1);
    const bool has_page_size = s->medium[len] == '-' && s->wanted_bytes > 0;
    if (s->medium[len] && !has_page_size)
        return err_set(err, -EINVAL, "unknown storage medium \"%s\"", s->medium);
    if (pod->spec.resources) {
        if (match_huge_page_limits(s, &pod->spec.resources->limits, err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < containers_len(pod); i++) /* The API requires that requests equal limits. */
        if (match_huge_page_limits(s, &containers_at(pod, i).spec->resources.limits, err) < 0)
            return err->code;
    if (!s->resource)
        return err_set(err, -EINVAL,
                       "medium %s: hugePages storage requested, but there is no resource request for huge pages",
                       s->medium);
    return 0;
}

static int huge_pages_mount(const char *dir, const struct k8s_pod *pod, const char *medium, const struct tmpfs_opts *o,
                            struct err *err)
{
    struct page_search s = { .medium = medium };

    if (find_huge_page_resource(&s, pod, err) < 0)
        return err->code;
    const int mounted = is_mount_point(dir, err);
    if (mounted != 0)
        return mounted < 0 ? mounted : 0;
    int64_t limit = pod_request(pod, s.resource);
    AUTO(free)
    char *data = xasprintf("pagesize=%lld,size=%lld,mode=%o,gid=%u", (long long)s.page_bytes,
                           (long long)(o->size_bytes > 0 && o->size_bytes < limit ? o->size_bytes : limit),
                           o->mode & 07777, (unsigned)o->gid);
    effect("mount hugetlbfs");
    if (mount("nodev", dir, "hugetlbfs", MS_NOSUID | MS_NODEV, data) < 0)
        return err_errno(err, errno, "mount hugetlbfs on %s", dir);
    return 0;
}

/* ---- emptyDir: scratch space, on disk or in memory ---- */

/* As with the kubelet, a memory-backed volume has the kernel's default mode for a tmpfs. */
static mode_t mode(const struct k8s_volume *v)
{
    if (v->empty_dir->mode.has)
        return (mode_t)v->empty_dir->mode.value & 07777;
    return str_eq(v->empty_dir->medium, "Memory") ? 01777 : 0777;
}

/* The size is capped at the pod's memory limit, because the pages of the tmpfs count against that limit. */
int64_t volume_memory_bytes(const struct k8s_volume *v, int64_t memory_limit_bytes)
{
    const int64_t own_bytes = v->empty_dir->size_limit.has ? k8s_quantity_value(&v->empty_dir->size_limit) : 0;

    if (memory_limit_bytes > 0 && (own_bytes <= 0 || memory_limit_bytes < own_bytes))
        return memory_limit_bytes;
    return own_bytes;
}

static int empty_dir_fill(const struct volume_request *req, const struct k8s_volume *v, const char *dir,
                          struct err *err)
{
    const struct k8s_empty_dir_volume_source *s = v->empty_dir;

    struct tmpfs_opts root = { .size_bytes = s->size_limit.has ? k8s_quantity_value(&s->size_limit) : 0,
                               .mode = mode(v),
                               .allows_suid_and_devices = true };

    if (volume_group_of(req->pod, &root.gid))
        root.mode = volume_group_mode(S_IFDIR | root.mode, false) & 07777;
    if (is_huge_pages(s->medium))
        return huge_pages_mount(dir, req->pod, s->medium, &root, err);
    root.size_bytes = volume_memory_bytes(v, req->memory_limit_bytes);
    if (volume_is_in_memory(v))
        return tmpfs_mount(dir, &root, err);
    if (!str_empty(s->medium))
        return err_set(err, -EINVAL, "unknown storage medium \"%s\"", s->medium);
    path_count(dir);
    return 0; /* Changes that a container has made to the directory are preserved. */
}

const struct volume_kind volume_empty_dir = {
    .folder = "kubernetes.io~empty-dir",
    .mode = mode,
    .fill = empty_dir_fill,
};

/* ---- hostPath: a file or directory on the node ---- */

static const char *host_path(const struct k8s_volume *v)
{
    return str_or(v->host_path->path, "/"); /* fill() rejects an empty path. */
}

static const struct host_path_type {
    const char *name;
    mode_t format; /* S_IFDIR, …; 0: anything */
    bool create;
    const char *what; /* "is not a WHAT" */
} types[] = {
    { "", 0, false, NULL },
    { "DirectoryOrCreate", S_IFDIR, true, "directory" },
    { "FileOrCreate", S_IFREG, true, "file" },
    { "Directory", S_IFDIR, false, "directory" },
    { "File", S_IFREG, false, "file" },
    { "Socket", S_IFSOCK, false, "socket file" },
    { "CharDevice", S_IFCHR, false, "character device" },
    { "BlockDevice", S_IFBLK, false, "block device" },
};

/* The messages are the kubelet's. stat_errno is 0 if stat() succeeded. */
static int host_path_mismatch(const struct host_path_type *t, const char *path, int stat_errno, mode_t mode,
                              struct err *err)
{
    const char *why = "is a pipe";

    if (stat_errno == ENOENT) {
        why = "does not exist";
    } else if (stat_errno) {
        why = strerror(stat_errno);
    } else {
        for (size_t i = 0; i < ARRAY_LEN(types); i++) {
            if (types[i].format == (mode & S_IFMT) && !types[i].create)
                return err_set(err, -EINVAL, "hostPath type check failed: %s is not a %s, it's a %s", path, t->what,
                               types[i].name);
        }
    }
    return err_set(err, -EINVAL,
                   "hostPath type check failed, %s is not a %s, unable to determine its type: path \"%s\" %s", path,
                   t->what, path, why);
}

static int host_path_create(const struct host_path_type *t, const char *path, struct err *err)
{
    effect("create hostPath");
    if (t->format == S_IFDIR)
        return path_mkdirs(path, 0755, err);
    /* Without O_EXCL, the target of a dangling link is created. */
    AUTO(close) int fd = open(path, O_CREAT | O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0644);
    return fd < 0 ? err_errno(err, errno, "create %s", path) : 0;
}

int host_path_prepare(const char *path, const char *type, struct err *err)
{
    const struct host_path_type *t = NULL;
    struct stat st;

    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if (str_eq(type, types[i].name))
            t = &types[i];
    if (!t)
        return err_set(err, -EINVAL, "hostPath type \"%s\" is not known", type);
    if (str_empty(path) || path[0] != '/')
        return err_set(err, -EINVAL, "hostPath \"%s\" is not an absolute path", str_or(path, ""));
    int stat_errno = stat(path, &st) < 0 ? errno : 0;
    if (stat_errno && t->create)
        return host_path_create(t, path, err);
    if (t->format && (stat_errno || (st.st_mode & S_IFMT) != t->format))
        return host_path_mismatch(t, path, stat_errno, st.st_mode, err);
    return 0;
}

int volume_host_path_provide(const char *path, const char *type, struct err *err)
{
    struct stat st;

    if (cached_stat(AT_FDCWD, path, 0, &st) == 0 || errno != ENOENT)
        return 0;
    return host_path_prepare(path, str_empty(type) ? "DirectoryOrCreate" : type, err);
}

static int host_path_fill(const struct volume_request *req, const struct k8s_volume *v, const char *dir,
                          struct err *err)
{
    (void)req, (void)dir;
    return host_path_prepare(v->host_path->path, str_or(v->host_path->type, ""), err);
}

const struct volume_kind volume_host_path = {
    .host_path = host_path,
    .fill = host_path_fill,
};

/* ---- image: only the directory. Each image is mounted beside it when a container is created. ---- */

const struct volume_kind volume_image = {
    .folder = "kubernetes.io~image",
    .readonly = true,
};
