/* SPDX-License-Identifier: Apache-2.0 */
#include "cgroup_root.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>

#include "base/err.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "cgroup/cgroup.h"
#include "cgroup/slice.h"
#include "cgroups/cgroups.h"
#include "instance/layout.h"
#include "units.h"

#define RECORD_PATH   "%s/" INSTANCE_CGROUP_ROOT_FILE
#define PREVIOUS_PATH RECORD_PATH "-previous"
#define UNIFIED_MARK  "/sys/fs/cgroup/cgroup.controllers"

/* Returns 1 if the pods get the names of slices. With cgroup v1, systemd would move processes out of such cgroups. */
static int uses_slices(const struct config *config, const struct config_warn *warn, struct err *err)
{
    const int unified = str_eq(config->cgroup_driver, "systemd") ? path_presence(UNIFIED_MARK, err) : PATH_ABSENT;

    if (unified != PATH_PRESENT)
        return unified < 0 ? unified : 0;
    const int r = units_are_used(config, err);
    if (r == 0)
        warn->fn(warn->user, "cgroupDriver: not honoured: systemd does not run on this machine");
    return r;
}

static bool may_have_kubepods(const char *cgroup)
{
    AUTO(free) char *v2 = xasprintf("/sys/fs/cgroup%s" RT_CGROUP_PODS, cgroup);
    AUTO(free) char *v1 = xasprintf("/sys/fs/cgroup/memory%s" RT_CGROUP_PODS, cgroup);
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

static bool is_cgroup_of_pods(const struct config *config, const char *cgroup)
{
    if (str_eq(cgroup, config->cgroup_root) || rt_slice_is_name(cgroup))
        return true;
    return cgroup[0] == '/' && may_have_kubepods(cgroup);
}

/* A torn path is still a path, so one that the settings do not explain must hold the pods' cgroup. */
static int parse_root_record(void *user, const char *text, size_t len, struct err *err)
{
    struct root_record *record = user;

    if (strlen(text) != len || !is_cgroup_of_pods(record->config, text))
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

int node_cgroups_find_root(const struct config *config, char **ret, struct err *err)
{
    const int r = read_root_record(config, STATE_FILE_READ_ONLY, ret, err);

    if (r == 0 && !*ret)
        *ret = xstrdup(config->cgroup_root);
    return r;
}

/* Finds the root of running pods whose record is lost. They may have started without the systemd driver. */
static char *guess_cgroup_root(const struct config *config, const char *configured)
{
    return xstrdup(may_have_kubepods(config->cgroup_root) ? config->cgroup_root : configured);
}

int cgroup_root_choose(const struct config *config, const struct config_warn *warn, char **ret_root,
                       char **ret_previous, struct err *err)
{
    AUTO(free) char *recorded = NULL;
    const int slices = uses_slices(config, warn, err);

    if (slices < 0)
        return err->code;
    const int has_sandboxes = instance_has_sandboxes(config, err);
    if (has_sandboxes < 0)
        return err->code;
    if (read_root_record(config, has_sandboxes ? 0 : STATE_FILE_READ_ONLY, &recorded, err) < 0)
        return err->code;
    AUTO(free) char *configured = slices ? rt_slice_name(config->cgroup_root) : xstrdup(config->cgroup_root);
    *ret_previous = NULL;
    if (!has_sandboxes) {
        if (!str_eq(recorded, configured))
            *ret_previous = TAKE_PTR(recorded);
        *ret_root = TAKE_PTR(configured);
        return 0;
    }
    *ret_root = recorded ? TAKE_PTR(recorded) : guess_cgroup_root(config, configured);
    if (!str_eq(*ret_root, configured))
        log_info("agent", "all pods stay in the present cgroup root until the agent starts on a node without pods",
                 "present=" LOG_Q " configured=" LOG_Q, LOG_QUOTE(*ret_root), LOG_QUOTE(configured));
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

void cgroup_root_defer_removal(const char *run_dir, const char *root)
{
    AUTO(free) char *path = xasprintf(PREVIOUS_PATH, run_dir);

    (void)file_write_atomic(AT_FDCWD, path, root, strlen(root), 0600, 0, NULL); /* A reboot removes the unit too. */
}

int cgroup_root_retry_removal(const struct config *config, const char *current_root, struct err *err)
{
    AUTO(free) char *path = xasprintf(PREVIOUS_PATH, config->run_dir);
    AUTO(buf_done) struct buf root = BUF_INIT(PATH_MAX);
    const int r = file_read_optional(AT_FDCWD, path, &root, err);

    if (r != PATH_PRESENT)
        return r < 0 ? r : 0;
    if (!str_eq(buf_str(&root), current_root)) {
        if (unit_remove_for_root(buf_str(&root), err) < 0)
            return err->code;
    }
    return path_unlink(path, err);
}
