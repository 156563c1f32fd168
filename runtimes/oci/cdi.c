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
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"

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
JSON_STRUCT(cdi_node, CDI_NODE_FIELDS);
JSON_TYPE(cdi_node, CDI_NODE_FIELDS);

#define CDI_MOUNT_FIELDS(F)                                                \
    F(value, const char *, host_path, "hostPath", JSON_REQUIRED)           \
    F(value, const char *, container_path, "containerPath", JSON_REQUIRED) \
    F(value, const char *, type, "type", 0)                                \
    F(values, const char *, options, "options", 0)
JSON_STRUCT(cdi_mount, CDI_MOUNT_FIELDS);
JSON_TYPE(cdi_mount, CDI_MOUNT_FIELDS);

JSON_TYPE(spec_hook, SPEC_HOOK_FIELDS);

#define CDI_EDITS_FIELDS(F)                       \
    F(values, const char *, env, "env", 0)        \
    F(objects, cdi_node, nodes, "deviceNodes", 0) \
    F(objects, cdi_mount, mounts, "mounts", 0)    \
    F(objects, spec_hook, hooks, "hooks", 0)      \
    F(values, int64_t, groups, "additionalGids", 0)
JSON_STRUCT(cdi_edits, CDI_EDITS_FIELDS);
JSON_TYPE(cdi_edits, CDI_EDITS_FIELDS);

#define CDI_DEVICE_FIELDS(F)                            \
    F(value, const char *, name, "name", JSON_REQUIRED) \
    F(embed, cdi_edits, edits, "containerEdits", 0)
JSON_STRUCT(cdi_device, CDI_DEVICE_FIELDS);
JSON_TYPE(cdi_device, CDI_DEVICE_FIELDS);

#define CDI_FILE_FIELDS(F)                                       \
    F(value, const char *, version, "cdiVersion", JSON_REQUIRED) \
    F(value, const char *, kind, "kind", JSON_REQUIRED)          \
    F(objects, cdi_device, devices, "devices", 0)                \
    F(embed, cdi_edits, edits, "containerEdits", 0)
JSON_STRUCT(cdi_file, CDI_FILE_FIELDS);
JSON_TYPE(cdi_file, CDI_FILE_FIELDS);

/* ---- files ---- */

enum { FILES_MAX = 1024 };

struct files {
    struct arena *arena;
    const struct cdi_file *items[FILES_MAX]; /* a later file overrides an earlier one */
    size_t len;
    char *first_error; /* the first error of an unreadable file; it is reported if a device is not found */
};

static int cdi_read_file(struct files *f, const char *path, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(buf_done) struct buf json = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    struct cdi_file *file = ARENA_NEW(f->arena, struct cdi_file);

    if (f->len == FILES_MAX || !file)
        return err_set(err, -E2BIG, "%s: there are too many files", path);
    if (file_read(AT_FDCWD, path, &text, err) < 0 || yaml_to_json(path, text.data, text.len, &json, err) != 0 ||
        json_decode(&cdi_file_type, json.data, json.len, NULL, f->arena, file, err) < 0)
        return err->code ? err_wrap(err, "%s", path) : err_set(err, -EINVAL, "%s: it is empty", path);
    f->items[f->len++] = file;
    return 0;
}

static void cdi_read_directory(struct files *f, const char *dir)
{
    struct dirent **names = NULL;
    int len = scandir(dir, &names, NULL, alphasort);

    for (int i = 0; i < len; i++) {
        const char *end = strrchr(names[i]->d_name, '.');
        AUTO(free) char *path = xasprintf("%s/%s", dir, names[i]->d_name);
        struct err err = ERR_INIT;

        if ((str_eq(end, ".json") || str_eq(end, ".yaml")) && cdi_read_file(f, path, &err) < 0 && !f->first_error)
            f->first_error = xstrdup(err.msg);
        free(names[i]);
    }
    free(names);
}

/* name: "vendor.com/class=name" */
static const struct cdi_device *cdi_find_device(const struct files *f, const char *name, const struct cdi_file **ret)
{
    const char *equals = strchr(name, '=');

    for (size_t i = f->len; equals && i-- > 0;) {
        const struct cdi_file *file = f->items[i];
        if (strlen(file->kind) != (size_t)(equals - name) || !str_has_prefix(name, file->kind))
            continue;
        *ret = file;
        for (size_t k = 0; k < file->devices.len; k++)
            if (str_eq(file->devices.items[k].name, equals + 1))
                return &file->devices.items[k];
    }
    return NULL;
}

/* ---- edits ---- */

struct editing {
    struct arena *arena;
    struct cdi_parts *to;
    size_t envs_cap, mounts_cap, devices_cap, hooks_cap, groups_cap;
};

static int edit_mount(const struct cdi_mount *m, struct rt_mount *ret, struct err *err)
{
    *ret = (struct rt_mount){ .host_path = m->host_path, .container_path = m->container_path, .external = true };
    if (!str_empty(m->type) && !str_eq(m->type, "bind") && !str_eq(m->type, "none"))
        return err_set(err, -ENOTSUP, "mount %s: type \"%s\" is not supported", m->container_path, m->type);
    for (size_t i = 0; i < m->options.len; i++) {
        const char *option = m->options.items[i];
        ret->readonly |= str_eq(option, "ro") || str_eq(option, "rro");
        ret->recursive_readonly |= str_eq(option, "rro");
        ret->denied |= str_eq(option, "noexec")   ? RT_MOUNT_NOEXEC
                       : str_eq(option, "nodev")  ? RT_MOUNT_NODEV
                       : str_eq(option, "nosuid") ? RT_MOUNT_NOSUID
                                                  : 0u;
    }
    return 0;
}

/* Fields that the CDI file omits are taken from the node's device. */
static int edit_node(const struct cdi_node *n, struct spec_device *ret, struct err *err)
{
    const char *host_path = str_or(n->host_path, n->path);
    struct stat st = { .st_mode = 0 };

    if ((str_empty(n->type) || !n->major.has || !n->minor.has) && cached_stat(AT_FDCWD, host_path, 0, &st) < 0)
        return err_errno(err, errno, "device %s", host_path);
    if (str_empty(n->type) && !S_ISBLK(st.st_mode) && !S_ISCHR(st.st_mode))
        return err_set(err, -ENODEV, "%s is not a device", host_path);
    *ret = (struct spec_device){
        .path = n->path,
        .type = str_eq(n->type, "b") || (str_empty(n->type) && S_ISBLK(st.st_mode)) ? 'b' : 'c',
        .major = n->major.has ? (uint32_t)n->major.value : major(st.st_rdev),
        .minor = n->minor.has ? (uint32_t)n->minor.value : minor(st.st_rdev),
        .mode = n->mode.has            ? (uint32_t)n->mode.value & 07777
                : (st.st_mode & 07777) ? st.st_mode & 07777
                                       : 0666,
        .uid = n->uid.has ? (uint32_t)n->uid.value : st.st_uid,
        .gid = n->gid.has ? (uint32_t)n->gid.value : st.st_gid,
        .permissions = str_or(n->permissions, "rwm"),
    };
    return 0;
}

#define EDIT_ADD(e, list)                                                                                     \
    ((e)->to->list = xgrow((e)->to->list, &(e)->list##_cap, (e)->to->list##_len + 1, sizeof(*(e)->to->list)), \
     &(e)->to->list[(e)->to->list##_len++])

static int edit(struct editing *e, const struct cdi_edits *edits, struct err *err)
{
    for (size_t i = 0; i < edits->env.len; i++) {
        const char *equals = strchr(edits->env.items[i], '=');
        if (!equals || equals == edits->env.items[i])
            return err_set(err, -EINVAL, "env \"%s\": expected NAME=VALUE", edits->env.items[i]);
        *EDIT_ADD(e, envs) =
            (struct json_pair){ arena_strndup(e->arena, edits->env.items[i], (size_t)(equals - edits->env.items[i])),
                                equals + 1 };
    }
    for (size_t i = 0; i < edits->mounts.len; i++)
        if (edit_mount(&edits->mounts.items[i], EDIT_ADD(e, mounts), err) < 0)
            return err->code;
    for (size_t i = 0; i < edits->nodes.len; i++)
        if (edit_node(&edits->nodes.items[i], EDIT_ADD(e, devices), err) < 0)
            return err->code;
    for (size_t i = 0; i < edits->hooks.len; i++)
        *EDIT_ADD(e, hooks) = edits->hooks.items[i];
    for (size_t i = 0; i < edits->groups.len; i++)
        if (edits->groups.items[i] > 0)
            *EDIT_ADD(e, groups) = edits->groups.items[i];
    return 0;
}

int cdi_find(const char *const *dirs, const struct rt_strings *names, struct arena *arena, struct cdi_parts *ret,
             struct err *err)
{
    AUTO(free) struct files *f = NEW(struct files);
    struct editing e = { .arena = arena, .to = ret };
    const struct cdi_file *edited[64];
    size_t edited_len = 0;
    int r = 0;

    f->arena = arena;
    for (; names->len && dirs && *dirs; dirs++)
        cdi_read_directory(f, *dirs);
    for (size_t i = 0; r == 0 && i < names->len; i++) {
        const struct cdi_file *file = NULL;
        const struct cdi_device *device = cdi_find_device(f, names->items[i], &file);
        bool known = false;

        if (!device) {
            r = err_set(err, -ENOENT, "CDI device injection failed: unresolvable CDI devices %s%s%s", names->items[i],
                        f->first_error ? "; " : "", str_or(f->first_error, ""));
            break;
        }
        for (size_t k = 0; k < edited_len; k++)
            known |= edited[k] == file;
        r = edit(&e, &device->edits, err);
        if (r == 0 && !known && edited_len < ARRAY_LEN(edited)) {
            edited[edited_len++] = file;
            r = edit(&e, &file->edits, err);
        }
        if (r < 0)
            r = err_wrap(err, "CDI device %s", names->items[i]);
    }
    free(f->first_error);
    return r;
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
