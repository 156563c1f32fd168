/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle/config.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/resource.h>

#include "base/array.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"

struct oci_user bundle_user(const struct user_ids *user)
{
    return (
        struct oci_user){ .uid = user->uid, .gid = user->gid, .additional_gids = { user->groups, user->groups_len } };
}

void bundle_set_rlimits(struct oci_config *c, const struct rlimits *limits, uint64_t nofile_soft, uint64_t nofile_hard,
                        struct arena *arena)
{
    struct oci_rlimit *items = arena_alloc(arena, RLIMITS_COUNT * sizeof(*items));
    size_t len = 0;

    for (int i = 0; i < RLIMITS_COUNT; i++) {
        const struct rlimits_entry *limit = &limits->of[i];

        if (limit->set)
            items[len++] = (struct oci_rlimit){ rlimits_name(i), .hard = limit->hard, .soft = limit->soft };
        else if (i == RLIMIT_NOFILE && nofile_hard > 0)
            items[len++] = (struct oci_rlimit){ rlimits_name(i), .hard = nofile_hard, .soft = nofile_soft };
    }
    c->process.rlimits.items = items;
    c->process.rlimits.len = len;
}

static struct oci_mount mount_from_line(const struct mount_line *line, struct arena *arena)
{
    char *rest = arena_strdup(arena, line->options);
    size_t len = 1;

    for (const char *at = rest; *at; at++)
        len += *at == ',';
    const char **options = arena_alloc(arena, len * sizeof(*options));
    for (size_t i = 0; i < len; i++)
        options[i] = strsep(&rest, ",");
    return (struct oci_mount){ arena_strdup(arena, line->destination), line->type, line->source, { options, len } };
}

int bundle_set_mounts(struct oci_config *c, const struct mount_line *common, size_t common_len,
                      const struct rt_container_config *config, struct arena *arena, struct err *err)
{
    AUTO(mount_plan_done) struct mount_plan plan = { .len = 0 };
    const int r = mount_plan(common, common_len, config, &plan, err);

    if (r < 0)
        return r;

    struct oci_mount *items = arena_alloc(arena, (plan.len + 1) * sizeof(*items));
    for (size_t i = 0; i < plan.len; i++)
        items[i] = mount_from_line(&plan.lines[i], arena);
    c->mounts.items = items;
    c->mounts.len = plan.len;
    return 0;
}

void bundle_add_namespace(struct oci_config *c, const char *type, const char *path, struct arena *arena)
{
    const struct oci_namespace added = { type, path };
    struct oci_linux *l = &c->linux_;

    l->namespaces.items = array_join(arena, l->namespaces.items, l->namespaces.len, &added, 1, sizeof(added));
    l->namespaces.len++;
}

void bundle_add_pod_namespaces(struct oci_config *c, const char *net_ns, const char *ipc_ns, const char *uts_ns,
                               struct arena *arena)
{
    if (net_ns)
        bundle_add_namespace(c, "network", net_ns, arena);
    if (ipc_ns)
        bundle_add_namespace(c, "ipc", ipc_ns, arena);
    if (uts_ns)
        bundle_add_namespace(c, "uts", uts_ns, arena);
}

/* ---- the file ---- */

int bundle_config_encode(const struct oci_config *c, struct buf *out, struct err *err)
{
    if (json_encode(&oci_config_type, c, out) < 0)
        return err_set(err, -E2BIG, "config.json is larger than %llu bytes", LIMIT_CONTAINER_SPEC_BYTES);
    return 0;
}

int bundle_config_write(const char *dir, const struct oci_config *c, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(free) char *path = xasprintf("%s/config.json", dir);
    /* A createContainer hook reads it as the pod's root user. The bundle's mode keeps all other users out. */
    const mode_t mode = oci_has_hooks(c) ? 0644 : 0600;
    const int r = bundle_config_encode(c, &text, err);

    return r < 0 ? r : file_write_atomic(AT_FDCWD, path, text.data, text.len, mode, 0, err);
}

int bundle_config_read(const char *dir, struct arena *arena, struct oci_config *ret, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    AUTO(free) char *path = xasprintf("%s/config.json", dir);
    const int r = file_read(AT_FDCWD, path, &text, err);

    if (r < 0)
        return r;
    if (json_decode(&oci_config_type, buf_str(&text), text.len, NULL, arena, ret, err) < 0)
        return err_wrap(err, "config.json");
    return 0;
}
