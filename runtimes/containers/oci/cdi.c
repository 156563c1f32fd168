/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cdi.c - resolves Container Device Interface (CDI) devices to the edits of a container.
 *
 * See SPEC.md 1.1.0 of github.com/cncf-tags/container-device-interface.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "backend.h"
#include "base/cached_stat.h"
#include "base/file.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "base/yaml.h"
#include "bundle/mounts.h"

#define CDI_NODE_FIELDS(F)                                \
    F(value, const char *, path, "path", JSON_REQUIRED)   \
    F(value, const char *, host_path, "hostPath", 0)      \
    F(value, const char *, type, "type", 0)               \
    F(value, struct opt_i64, major, "major", 0)           \
    F(value, struct opt_i64, minor, "minor", 0)           \
    F(value, struct opt_i64, mode, "fileMode", 0)         \
    F(value, const char *, permissions, "permissions", 0) \
    F(value, struct opt_i64, uid, "uid", 0)               \
    F(value, struct opt_i64, gid, "gid", 0)
JSON_DEFINE(cdi_node, CDI_NODE_FIELDS);

#define CDI_MOUNT_FIELDS(F)                                                \
    F(value, const char *, host_path, "hostPath", JSON_REQUIRED)           \
    F(value, const char *, container_path, "containerPath", JSON_REQUIRED) \
    F(value, const char *, type, "type", 0)                                \
    F(values, const char *, options, "options", 0)
JSON_DEFINE(cdi_mount, CDI_MOUNT_FIELDS);

JSON_TYPE(spec_hook, SPEC_HOOK_FIELDS);

#define CDI_EDITS_FIELDS(F)                                  \
    F(values, const char *, env, "env", 0)                   \
    F(objects, cdi_node, nodes, "deviceNodes", 0)            \
    F(objects, cdi_mount, mounts, "mounts", 0)               \
    F(objects, spec_hook, hooks, "hooks", 0)                 \
    F(values, int64_t, groups, "additionalGids", 0)          \
    F(values, struct json_raw, net_devices, "netDevices", 0) \
    F(value, struct json_raw, intel_rdt, "intelRdt", 0)
JSON_DEFINE(cdi_edits, CDI_EDITS_FIELDS);

#define CDI_DEVICE_FIELDS(F)                            \
    F(value, const char *, name, "name", JSON_REQUIRED) \
    F(embed, cdi_edits, edits, "containerEdits", 0)
JSON_DEFINE(cdi_device, CDI_DEVICE_FIELDS);

#define CDI_FILE_FIELDS(F)                                       \
    F(value, const char *, version, "cdiVersion", JSON_REQUIRED) \
    F(value, const char *, kind, "kind", JSON_REQUIRED)          \
    F(objects, cdi_device, devices, "devices", 0)                \
    F(embed, cdi_edits, edits, "containerEdits", 0)
JSON_DEFINE(cdi_file, CDI_FILE_FIELDS);

/* ---- files ---- */

struct cdi_source { /* a file that defines a requested device */
    const struct cdi_file *file;
    const char *path;
    size_t directory;
    bool is_applied;
};
struct cdi_match {
    struct cdi_source *source; /* NULL: no file defines the device. */
    const struct cdi_device *device;
    const char *conflict; /* the path of another file of the same directory that defines it too */
};
struct cdi_search {
    struct arena *arena;
    struct map matches; /* by requested name, "vendor.com/class=name": struct cdi_match */
    size_t directory;   /* the index of the one that is being read; a later one takes precedence */
    char *first_error;  /* the first error of an unreadable file; it is reported if a device is not found */
};

/* Only the files of requested devices are kept, because drivers write one for each claim and sometimes leak them. */
static int cdi_read_file(struct cdi_search *f, const char *path, struct err *err)
{
    AUTO(arena_unref) struct arena *scratch = arena_new(LIMIT_JSON_ARENA_BYTES);
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct cdi_source *source = NULL;
    struct cdi_file file;

    bool is_valid = file_read(AT_FDCWD, path, &text, err) >= 0;
    if (is_valid)
        is_valid = yaml_to_json(path, text.data, text.len, &json, err) == 0;
    if (is_valid)
        is_valid = json_decode(&cdi_file_type, json.data, json.len, JSON_LIKE_GO, scratch, &file, err) >= 0;
    if (!is_valid)
        return err->code ? err_wrap(err, "%s", path) : err_set(err, -EINVAL, "%s: the file is empty", path);
    for (size_t i = 0; i < file.devices.len; i++) {
        AUTO(free) char *name = xasprintf("%s=%s", file.kind, file.devices.items[i].name);
        struct cdi_match *m = map_get(&f->matches, name);
        void *copy;

        if (!m)
            continue;
        if (!source) {
            source = ARENA_NEW(f->arena, struct cdi_source);
            if (!source)
                return err_set(err, -E2BIG, "%s: the file is too large", path);
            if (json_copy(&cdi_file_type, &file, 0, f->arena, &copy) < 0)
                return err_set(err, -E2BIG, "%s: the file is too large", path);
            *source = (struct cdi_source){ copy, arena_strdup(f->arena, path), f->directory, false };
        }
        const char *conflict = m->source && m->source->directory == f->directory ? m->source->path : NULL;
        *m = (struct cdi_match){ source, &source->file->devices.items[i], conflict };
    }
    return 0;
}

/* An invalid file is skipped. After a transient error, a file that overrides another one might be missing. */
static int cdi_read_directory(struct cdi_search *f, const char *dir, struct err *err)
{
    struct dirent **names = NULL;
    const int len = scandir(dir, &names, NULL, alphasort);
    int r = len < 0 && errno != ENOENT && errno != ENOTDIR ? err_errno(err, errno, "list %s", dir) : 0;

    for (int i = 0; i < len; i++) {
        const char *end = strrchr(names[i]->d_name, '.');
        AUTO(free) char *path = xasprintf("%s/%s", dir, names[i]->d_name);
        struct err cause = ERR_INIT;

        if (r == 0 && (str_eq(end, ".json") || str_eq(end, ".yaml"))) {
            if (cdi_read_file(f, path, &cause) < 0) {
                r = err_if_transient(err, &cause);
                f->first_error = f->first_error ? f->first_error : xstrdup(cause.msg);
            }
        }
        free(names[i]);
    }
    free(names);
    return r;
}

/* ---- edits ---- */

struct cdi_editor {
    struct arena *arena;
    struct cdi_parts *to;
    size_t envs_cap, mounts_cap, devices_cap, hooks_cap, groups_cap;
};

static bool cdi_is_one_of(const char *value, const char *const *values)
{
    return strv_has((char *const *)(uintptr_t)values, value);
}

/* A tmpfs gets the options that are not mount flags, so the kernel rejects unknown ones. */
static int edit_mount(const struct cdi_mount *m, struct arena *arena, struct cdi_bind *ret, struct err *err)
{
    static const char *const propagating[] = { "slave", "rslave", "shared", "rshared", NULL };
    static const char *const defaults[] = { "defaults",    "rw",         "exec",      "dev",         "suid",
                                            "private",     "rprivate",   "relatime",  "noatime",     "atime",
                                            "strictatime", "nodiratime", "tmpcopyup", "notmpcopyup", NULL };
    const bool is_tmpfs = str_eq(m->type, "tmpfs");
    AUTO(buf_done) struct buf data = BUF_TEXT;
    struct rt_mount *to = &ret->mount;

    *ret = (struct cdi_bind){ .mount = { .host_path = m->host_path, .container_path = m->container_path } };
    if (!is_tmpfs && !str_empty(m->type) && !str_eq(m->type, "bind") && !str_eq(m->type, "none"))
        return err_set(err, -ENOTSUP, "mount %s: type \"%s\" is not supported", m->container_path, m->type);
    if (str_empty(m->host_path) || str_empty(m->container_path))
        return err_set(err, -EINVAL, "a mount has an empty hostPath or containerPath");
    for (size_t i = 0; i < m->options.len; i++) {
        const char *option = m->options.items[i];

        if (str_eq(option, "ro") || str_eq(option, "rro")) {
            to->readonly = true;
            to->recursive_readonly |= str_eq(option, "rro");
        } else if (str_eq(option, "noexec")) {
            to->denied |= RT_MOUNT_NOEXEC;
        } else if (str_eq(option, "nodev")) {
            to->denied |= RT_MOUNT_NODEV;
        } else if (str_eq(option, "nosuid")) {
            to->denied |= RT_MOUNT_NOSUID;
        } else if (cdi_is_one_of(option, propagating)) {
            to->propagation = RT_PROPAGATION_HOST_TO_CONTAINER;
        } else if (!cdi_is_one_of(option, defaults)) {
            buf_printf(&data, "%s%s", data.len ? "," : "", option);
        }
    }
    to->external = !is_tmpfs;
    ret->tmpfs_options = is_tmpfs ? arena_strdup(arena, buf_str(&data)) : NULL;
    return 0;
}

static char cdi_type_of(mode_t mode)
{
    if (S_ISBLK(mode))
        return 'b';
    if (S_ISCHR(mode))
        return 'c';
    if (S_ISFIFO(mode))
        return 'p';
    return '\0';
}

/* The host's node provides the type, numbers and mode that the CDI file omits. It need not exist otherwise. */
static int edit_node(const struct cdi_node *n, struct spec_device *ret, struct err *err)
{
    const char *host_path = str_or(n->host_path, n->path);
    const char *permissions = str_eq(n->permissions, "none") ? "" : str_or(n->permissions, "rwm");
    const char *type = str_eq(n->type, "u") ? "c" : str_or(n->type, "");
    const bool is_complete = *type == 'p' || (*type && n->major.value);
    struct stat st = { .st_mode = 0 };

    if (!*n->path || strlen(type) > 1 || !strchr("bcp", *type) || permissions[strspn(permissions, "rwm")])
        return err_set(err, -EINVAL, "device node \"%s\": invalid path, type or permissions", n->path);
    if (cached_stat(AT_FDCWD, host_path, 0, &st) < 0 && (!is_complete || errno_is_transient(-errno)))
        return err_errno(err, errno, "device %s", host_path);
    const char host_type = cdi_type_of(st.st_mode);
    const bool matches_host = host_type && (!*type || *type == host_type);
    if (!is_complete && !matches_host)
        return err_set(err, -ENODEV, "%s is not a device%s%s", host_path, *type ? " of type " : "", type);
    *ret = (struct spec_device){
        .path = n->path,
        .type = *type ? *type : host_type,
        .major = major(st.st_rdev),
        .minor = minor(st.st_rdev),
        .mode = 0666,
        .uid = (uint32_t)n->uid.value,
        .gid = (uint32_t)n->gid.value,
        .uid_of_user = !n->uid.has,
        .gid_of_user = !n->gid.has,
        .permissions = permissions,
    };
    if (n->major.value) {
        ret->major = (uint32_t)n->major.value;
        ret->minor = (uint32_t)n->minor.value;
    }
    if (n->mode.has)
        ret->mode = (uint32_t)n->mode.value & 07777;
    else if (host_type)
        ret->mode = st.st_mode & 07777;
    if (ret->type == 'p')
        ret->permissions = "";
    return 0;
}

static int edit_hook(const struct spec_hook *hook, struct spec_hook *ret, struct err *err)
{
    static const char *const names[] = {
        "prestart", "createRuntime", "createContainer", "startContainer", "poststart", "poststop", NULL
    };

    *ret = *hook;
    return cdi_is_one_of(hook->name, names) ? 0 : err_set(err, -EINVAL, "invalid hook name \"%s\"", hook->name);
}

#define EDIT_ADD(e, list)                                                                                     \
    ((e)->to->list = xgrow((e)->to->list, &(e)->list##_cap, (e)->to->list##_len + 1, sizeof(*(e)->to->list)), \
     &(e)->to->list[(e)->to->list##_len++])

static int cdi_apply_edits(struct cdi_editor *e, const struct cdi_edits *edits, struct err *err)
{
    if (edits->net_devices.len || edits->intel_rdt.text)
        return err_set(err, -ENOTSUP, "%s is not supported", edits->net_devices.len ? "netDevices" : "intelRdt");
    for (size_t i = 0; i < edits->env.len; i++) {
        const char *equals = strchr(edits->env.items[i], '=');
        if (!equals || equals == edits->env.items[i])
            return err_set(err, -EINVAL, "env \"%s\": expected NAME=VALUE", edits->env.items[i]);
        *EDIT_ADD(e, envs) =
            (struct json_pair){ arena_strndup(e->arena, edits->env.items[i], (size_t)(equals - edits->env.items[i])),
                                equals + 1 };
    }
    for (size_t i = 0; i < edits->mounts.len; i++)
        if (edit_mount(&edits->mounts.items[i], e->arena, EDIT_ADD(e, mounts), err) < 0)
            return err->code;
    for (size_t i = 0; i < edits->nodes.len; i++)
        if (edit_node(&edits->nodes.items[i], EDIT_ADD(e, devices), err) < 0)
            return err->code;
    for (size_t i = 0; i < edits->hooks.len; i++)
        if (edit_hook(&edits->hooks.items[i], EDIT_ADD(e, hooks), err) < 0)
            return err->code;
    for (size_t i = 0; i < edits->groups.len; i++)
        if (edits->groups.items[i] > 0)
            *EDIT_ADD(e, groups) = edits->groups.items[i];
    return 0;
}

/* The file's edits come first, so that a device overrides them. */
static int edit_device(struct cdi_editor *e, const struct cdi_match *m, struct err *err)
{
    if (m->conflict)
        return err_set(err, -EEXIST, "both %s and %s define it", m->conflict, m->source->path);
    if (!m->source->is_applied) {
        m->source->is_applied = true;
        if (cdi_apply_edits(e, &m->source->file->edits, err) < 0)
            return err->code;
    }
    return cdi_apply_edits(e, &m->device->edits, err);
}

int cdi_find(const char *const *dirs, const struct rt_strings *names, struct arena *arena, struct cdi_parts *ret,
             struct err *err)
{
    AUTO(free) struct cdi_match *matches = xcalloc(names->len + 1, sizeof(*matches));
    struct cdi_search f = { .arena = arena, .matches = MAP_INIT };
    struct cdi_editor e = { .arena = arena, .to = ret };
    const char *name;
    void *match;
    int r = 0;

    for (size_t i = 0; i < names->len; i++)
        (void)map_put(&f.matches, names->items[i], &matches[i]);
    if (names->len && dirs) {
        for (; r == 0 && dirs[f.directory]; f.directory++)
            r = cdi_read_directory(&f, dirs[f.directory], err);
    }
    for (size_t i = 0; r == 0 && map_next(&f.matches, &i, &name, &match);)
        if (!((struct cdi_match *)match)->source)
            r = err_set(err, -ENOENT, "CDI device injection failed: unresolvable CDI devices %s%s%s", name,
                        f.first_error ? "; " : "", str_or(f.first_error, ""));
        else if (edit_device(&e, match, err) < 0)
            r = err_wrap(err, "CDI device %s", name);
    map_done(&f.matches);
    free(f.first_error);
    return r == 0 && arena_failed(arena) ? err_set(err, -E2BIG, "the CDI files are too large") : r;
}

/* ---- applying the edits ---- */

static bool cdi_mount_is_replaced(const struct cdi_parts *p, size_t from, const char *container_path)
{
    AUTO(free) char *path = path_clean(container_path);

    for (size_t i = from; i < p->mounts_len; i++) {
        AUTO(free) char *other = path_clean(p->mounts[i].mount.container_path);
        if (str_eq(path, other))
            return true;
    }
    return false;
}

int cdi_add_mounts(const struct cdi_parts *p, const char *bundle_dir, bool has_user_ns, struct arena *arena,
                   struct rt_container_config *config, struct err *err)
{
    struct rt_mount *all = arena_alloc(arena, (config->mounts_len + p->mounts_len + 1) * sizeof(*all));
    size_t len = 0;

    if (!all)
        return err_set(err, -E2BIG, "the CDI devices have too many mounts");
    for (size_t i = 0; i < config->mounts_len; i++)
        if (!cdi_mount_is_replaced(p, 0, config->mounts[i].container_path))
            all[len++] = config->mounts[i];
    for (size_t i = 0; i < p->mounts_len; i++) {
        const struct cdi_bind *m = &p->mounts[i];

        if (cdi_mount_is_replaced(p, i + 1, m->mount.container_path))
            continue;
        all[len] = m->mount;
        all[len].mapped = m->tmpfs_options && has_user_ns;
        if (m->tmpfs_options) {
            if (mount_create_tmpfs(bundle_dir, i, m->tmpfs_options, arena, &all[len].host_path, err) < 0)
                return err_wrap(err, "CDI mount %s", m->mount.container_path);
        }
        len++;
    }
    config->mounts = all;
    config->mounts_len = len;
    return 0;
}

size_t cdi_replace_devices(struct spec_device *devices, size_t len)
{
    AUTO(map_done) struct map last = MAP_INIT;
    size_t kept = 0;

    for (size_t i = 0; i < len; i++)
        (void)map_put(&last, devices[i].path, &devices[i]);
    for (size_t i = 0; i < len; i++)
        if (map_get(&last, devices[i].path) == &devices[i])
            devices[kept++] = devices[i];
    return kept;
}

void cdi_parts_done(struct cdi_parts *p)
{
    free(p->envs);
    free(p->mounts);
    free(p->devices);
    free(p->hooks);
    free(p->groups);
    *p = (struct cdi_parts){ .envs = NULL };
}
