/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroup_root.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "cgroups/cgroups.h"
#include "delegation.h"
#include "instance/layout.h"

#define RECORD_PATH  "%s/" INSTANCE_CGROUP_ROOT_FILE
#define UNIFIED_MARK "/sys/fs/cgroup/cgroup.controllers"

/* Returns 1 if the pods' cgroup is delegated by systemd. With cgroup v1, systemd keeps to a hierarchy of its own. */
static int uses_delegation(const struct config *config, const struct config_warn *warn, struct err *err)
{
    const int unified = str_eq(config->cgroup_driver, "systemd") ? path_presence(UNIFIED_MARK, err) : PATH_ABSENT;
    const int systemd = unified == PATH_PRESENT ? path_presence("/run/systemd/system", err) : unified;

    if (unified == PATH_PRESENT && systemd == PATH_ABSENT)
        warn->fn(warn->user, "cgroupDriver: not honoured: systemd does not run on this machine");
    return systemd < 0 ? systemd : systemd == PATH_PRESENT;
}

static bool may_have_kubepods(const char *cgroup)
{
    AUTO(free) char *v2 = xasprintf("/sys/fs/cgroup%s/kubepods", cgroup);
    AUTO(free) char *v1 = xasprintf("/sys/fs/cgroup/memory%s/kubepods", cgroup);
    const int presence[] = { path_presence(v2, NULL), path_presence(v1, NULL) };

    for (size_t i = 0; i < ARRAY_LEN(presence); i++)
        if (presence[i] == PATH_PRESENT || errno_is_transient(presence[i]))
            return true;
    return false;
}

struct root_record {
    const struct config *config;
    char *cgroup;
};

/* A torn path is still a path, so one that the settings do not explain must hold the pods' cgroup. */
static int parse_root_record(void *user, const char *text, size_t len, struct err *err)
{
    struct root_record *record = user;

    if (strlen(text) != len || text[0] != '/' ||
        !(str_eq(text, record->config->cgroup_root) || str_has_suffix(text, "/" DELEGATION_UNIT) ||
          may_have_kubepods(text)))
        return err_set(err, -EINVAL, "it does not name the cgroup of the pods");
    record->cgroup = xstrdup(text);
    return 0;
}

/* *ret_cgroup is NULL if the record is absent or damaged. */
static int read_root_record(const struct config *config, unsigned flags, char **ret_cgroup, struct err *err)
{
    AUTO(free) char *path = xasprintf(RECORD_PATH, config->run_dir);
    struct root_record record = { .config = config };
    const struct state_file file = {
        .path = path, .max_bytes = PATH_MAX, .flags = flags, .parse = parse_root_record, .user = &record
    };
    const int r = state_file_load(&file, err);

    *ret_cgroup = record.cgroup;
    return r < 0 ? r : 0;
}

/* The first releases wrote no record, and knew only cgroupRoot. */
int node_cgroups_find_root(const struct config *config, char **ret, struct err *err)
{
    const int r = read_root_record(config, STATE_FILE_READ_ONLY, ret, err);

    if (r == 0 && !*ret)
        *ret = xstrdup(config->cgroup_root);
    return r;
}

static int guess_cgroup_root(const struct config *config, bool delegates, char **ret_cgroup, struct err *err)
{
    AUTO(free) char *delegated = NULL;

    if (delegates && delegation_find(&delegated, err) < 0)
        return err->code;
    *ret_cgroup = xstrdup(!str_empty(delegated) && may_have_kubepods(delegated) ? delegated : config->cgroup_root);
    return 0;
}

int cgroup_root_choose(const struct config *config, const struct config_warn *warn, char **ret_cgroup, struct err *err)
{
    const int delegates = uses_delegation(config, warn, err);
    const int has_sandboxes = delegates < 0 ? delegates : instance_has_sandboxes(config, err);
    struct err failure = ERR_INIT;

    if (has_sandboxes < 0)
        return has_sandboxes;
    if (!has_sandboxes && delegates)
        return delegation_acquire(config->cgroup_root, ret_cgroup, err);
    if (!has_sandboxes)
        return guess_cgroup_root(config, false, ret_cgroup, err);
    if (read_root_record(config, 0, ret_cgroup, err) < 0 ||
        (!*ret_cgroup && guess_cgroup_root(config, delegates, ret_cgroup, err) < 0))
        return err->code;
    /* Running pods do not need the unit, so a failure to start it again is only a warning. */
    if (str_has_suffix(*ret_cgroup, "/" DELEGATION_UNIT) && delegation_renew(*ret_cgroup, &failure) < 0)
        warn->fn(warn->user, failure.msg);
    return 0;
}

/* A record that is out of date is worse than none, so it is removed before a write that may fail. */
int cgroup_root_save(const char *run_dir, const char *cgroup, struct err *err)
{
    AUTO(free) char *path = xasprintf(RECORD_PATH, run_dir);
    AUTO(buf_done) struct buf recorded = BUF_INIT(PATH_MAX);

    if (file_read(AT_FDCWD, path, &recorded, NULL) == 0 && str_eq(buf_str(&recorded), cgroup))
        return 0;
    (void)unlink(path);
    return file_write_atomic(AT_FDCWD, path, cgroup, strlen(cgroup), 0600, 0, err);
}
