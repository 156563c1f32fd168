/* SPDX-License-Identifier: Apache-2.0 */
#include "outer_claim.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"

#define STATE_DIR "/var/lib"

bool outer_mount_is_ephemeral(const struct mount_entry *m)
{
    AUTO(free) char *root = xstrdup(m->root);

    if (str_eq(m->type, "overlay"))
        return true;
    if (str_eq(m->type, "tmpfs") && str_eq(root, "/"))
        return true;
    return str_has_suffix(dirname(root), "/kubernetes.io~empty-dir");
}

/* Finds the mount that has the path, or on which it would be created. */
static int find_mount_id(const char *path, uint64_t *ret, struct err *err)
{
    AUTO(free) char *copy = xstrdup(path);
    char *existing = copy;
    struct statx st;

    while (statx(AT_FDCWD, existing, AT_STATX_DONT_SYNC, STATX_MNT_ID, &st) < 0) {
        if (errno != ENOENT || str_eq(existing, "/"))
            return err_errno(err, errno, "stat %s", existing);
        existing = dirname(existing);
    }
    *ret = st.stx_mnt_id;
    return 0;
}

static int check_state_mount(uint64_t mount_id, struct err *err)
{
    AUTO(mount_table_done) struct mount_table table = { .len = 0 };

    if (mount_table_read(&table, err) < 0)
        return err->code;
    const struct mount_entry *m = mount_table_find(&table, mount_id);
    if (m && !outer_mount_is_ephemeral(m))
        return 0;
    return err_set(err, -ENOTSUP,
                   "this virtual node has no claim, so the data would be lost with its outer pod: set "
                   "persistence.enabled=true in its Helm chart, or use another StorageClass");
}

int outer_claim_check(const char *path, struct err *err)
{
    uint64_t state_id = 0, root_id = 0, path_id = 0;

    if (find_mount_id(STATE_DIR, &state_id, err) < 0)
        return err->code;
    if (check_state_mount(state_id, err) < 0)
        return err->code;
    if (find_mount_id("/", &root_id, err) < 0) /* The node's root is a directory of STATE_DIR. */
        return err->code;
    if (find_mount_id(path, &path_id, err) < 0)
        return err->code;
    if (path_id == state_id || path_id == root_id)
        return 0;
    return err_set(err, -ENOTSUP,
                   "%s is not on the claim of this virtual node, so the data could be lost with its outer pod: use a "
                   "path below " STATE_DIR,
                   path);
}
