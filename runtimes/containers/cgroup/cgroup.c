/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opening, records, and making groups.
 *
 * A group is made from the top down. Each level that is not there yet is recorded before it is made, so that what we
 * find after a crash is either recorded or somebody else's. With version 1 the levels above come with the last one.
 * With version 2 each must pass the controllers on, which is a write to its cgroup.subtree_control.
 *
 * A cgroup without a record is never removed. libcgroup is used only on version 1, to find the hierarchies, create
 * cgroups and read values. It does not write values or remove cgroups, because it reads the mount table for each write.
 */
#include <errno.h>
#include <fcntl.h>
#include <libcgroup.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "base/transient.h"
#include "cgroup/cgroup.h"
#include "cgroup/slice.h"
#include "cgroup_internal.h"

/* ---- names of groups: pure ---- */

int cgroup_path_check(const char *path, struct err *err)
{
    if (str_empty(path) || path[0] != '/' || path[1] == '\0' || strlen(path) >= LIMIT_PATH_BYTES)
        return err_set(err, -EINVAL, "cgroup path \"%.100s\": must be absolute and name a cgroup", path ? path : "");
    AUTO(strv_free) char **parts = strv_split(path + 1, '/');
    for (size_t i = 0; i < strv_len(parts); i++)
        if (!path_is_name(parts[i]))
            return err_set(err, -EINVAL, "cgroup path \"%.100s\": \"%.50s\" is not a valid name", path, parts[i]);
    return 0;
}

char *cgroup_path_in(const struct rt_cgroups *c, const struct cgroup_hierarchy *h, const char *path, const char *file)
{
    AUTO(free) char *name = rt_cgroup_name(c, path);
    return xasprintf("%s%s%s%s", h->mount, name, file ? "/" : "", file ? file : "");
}

/* '/' and '%' are written as %2F and %25. */
char *cgroup_path_encode(const char *path)
{
    struct buf b = BUF_TEXT;
    for (const char *p = path; *p; p++)
        if (*p == '/' || *p == '%')
            buf_puts(&b, *p == '/' ? "%2F" : "%25");
        else
            buf_putc(&b, *p);
    return buf_take(&b);
}

char *cgroup_path_decode(const char *name)
{
    struct buf b = BUF_TEXT;
    for (const char *p = name; *p; p++) {
        if (*p != '%') {
            buf_putc(&b, *p);
        } else if (str_has_prefix(p, "%2F") || str_has_prefix(p, "%25")) {
            buf_putc(&b, p[2] == 'F' ? '/' : '%');
            p += 2;
        } else {
            buf_done(&b);
            return NULL;
        }
    }
    char *path = buf_take(&b);
    if (cgroup_path_check(path, NULL) == 0)
        return path;
    free(path);
    return NULL;
}

const struct cgroup_hierarchy *cgroup_hierarchy_of(const struct rt_cgroups *c, unsigned controller)
{
    for (size_t i = 0; i < c->len; i++)
        if (c->items[i].controllers & controller)
            return &c->items[i];
    return NULL;
}

/* ---- records: one file for each group in record_dir, named for it, holding the record's version ---- */

static const char record[] = "1\n";

static char *record_file(const struct rt_cgroups *c, const char *path)
{
    AUTO(free) char *name = cgroup_path_encode(path);
    return xasprintf("%s/%s", c->record_dir, name);
}

int cgroup_record_presence(const struct rt_cgroups *c, const char *path, struct err *err)
{
    if (!c->record_dir)
        return PATH_PRESENT;
    AUTO(free) char *file = record_file(c, path);
    return path_presence(file, err);
}

static int cgroup_record_add(const struct rt_cgroups *c, const char *path, struct err *err)
{
    int r = cgroup_record_presence(c, path, err);
    if (r != PATH_ABSENT)
        return r;
    AUTO(free) char *file = record_file(c, path);
    effect("cgroup record");
    if (path_mkdirs(c->record_dir, 0700, err) < 0)
        return err_wrap(err, "record cgroup %s", path);
    /* Only the file's name is ever read. So it needs no temporary file, and it may stay empty on a full disk. */
    AUTO(close) int fd = open(file, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_errno(err, errno, "record cgroup %s: create %s", path, file);
    (void)file_write_all(fd, record, sizeof(record) - 1, NULL);
    return 0;
}

/* A cgroup that exists already may belong to another program. */
static int cgroup_record_add_if_new(const struct rt_cgroups *c, const char *path, struct err *err)
{
    const int r = rt_cgroup_check(c, path, NULL);
    if (r == -ENOENT)
        return cgroup_record_add(c, path, err);
    return r < 0 ? err_errno(err, -r, "look up cgroup %s", path) : 0;
}

struct each {
    rt_cgroup_each_fn fn;
    void *user;
};

static int on_record(int dirfd, const char *name, void *user)
{
    const struct each *each = user;
    AUTO(free) char *path = cgroup_path_decode(name);
    (void)dirfd;
    return path ? each->fn(path, each->user) : 0;
}

int rt_cgroup_each_recorded(const struct rt_cgroups *c, rt_cgroup_each_fn fn, void *user, struct err *err)
{
    struct each each = { fn, user };
    return c->record_dir ? path_each(c->record_dir, on_record, &each, err) : 0;
}

static int drop_one(const struct rt_cgroups *c, const char *path, struct err *err)
{
    AUTO(free) char *file = record_file(c, path);
    effect("cgroup record removal");
    if (unlink(file) < 0 && errno != ENOENT)
        return err_errno(err, errno, "remove the record of cgroup %s", path);
    return 0;
}

struct below {
    const struct rt_cgroups *c;
    const char *name_prefix;
    struct err *err;
};

/* There is a record for each container of the node, so only the names that match are decoded. */
static int drop_if_below(int dirfd, const char *name, void *user)
{
    const struct below *b = user;
    AUTO(free) char *path = str_has_prefix(name, b->name_prefix) ? cgroup_path_decode(name) : NULL;
    (void)dirfd;
    return path ? drop_one(b->c, path, b->err) : 0;
}

/* Also the records of the groups below it, which are gone too; its own goes last. */
int cgroup_record_drop(const struct rt_cgroups *c, const char *path, struct err *err)
{
    if (!c->record_dir)
        return 0;
    AUTO(free) char *parent = xasprintf("%s/", path), *name_prefix = cgroup_path_encode(parent);
    struct below below = { c, name_prefix, err };
    int r = path_each(c->record_dir, drop_if_below, &below, err);
    return r < 0 ? r : drop_one(c, path, err);
}

/* ---- hierarchies ---- */

const struct cgroup_version cgroup_version_1 = {
    .number = 1,
    .limits = cgroup_limits_v1,
    .swap_file = "memory.memsw.limit_in_bytes",
    .counters = cgroup_counters_v1,
    .kill = cgroup_kill_v1,
    .alarm = cgroup_alarm_v1,
};
const struct cgroup_version cgroup_version_2 = {
    .number = 2,
    .limits = cgroup_limits_v2,
    .swap_file = "memory.swap.max",
    .counters = cgroup_counters_v2,
    .kill = cgroup_kill_v2,
    .alarm = cgroup_alarm_v2,
};

static int read_words(const struct cgroup_hierarchy *h, const char *group, const char *file, char ***ret)
{
    AUTO(buf_done) struct buf text = BUF_INIT(4 * KIB);
    int r = h->access->read(h, group, file, &text);
    if (r < 0)
        return r;
    if (text.len > 0 && text.data[text.len - 1] == '\n')
        text.data[text.len - 1] = '\0';
    *ret = strv_split(buf_str(&text), ' ');
    return 0;
}

static bool offers_cpu_and_memory(const struct cgroup_hierarchy *h)
{
    AUTO(strv_free) char **words = NULL;
    return read_words(h, "", "cgroup.controllers", &words) == 0 && strv_has(words, "cpu") && strv_has(words, "memory");
}

void cgroup_add_hierarchy(struct rt_cgroups *c, const char *mount, const char *name, unsigned controllers,
                          const struct cgroup_access *access)
{
    for (size_t i = 0; i < c->len; i++)
        if (str_eq(c->items[i].mount, mount)) {
            c->items[i].controllers |= controllers;
            return;
        }
    c->items = xrealloc(c->items, (c->len + 1) * sizeof(*c->items));
    c->items[c->len++] = (struct cgroup_hierarchy){
        .mount = xstrdup(mount), .name = xstrdup(name), .controllers = controllers, .access = access
    };
}

/* A machine counts as version 1 when cpu and memory are mounted that way, whatever a version 2 hierarchy beside them
 * holds; else as version 2, when that one has these two. */
static int find_hierarchies(struct rt_cgroups *c, const char *mounts_path, struct err *err)
{
    const char *mounts = str_or(mounts_path, "/proc/self/mounts");
    AUTO(free) char *v2 = NULL, *services = NULL, *any_v1 = NULL;
    int r = cgroup_files_mount(mounts, "cgroup2", NULL, &v2, err);
    if (r == 0)
        r = cgroup_files_mount(mounts, "cgroup", "name=systemd", &services, err);
    if (r == 0)
        r = cgroup_files_mount(mounts, "cgroup", NULL, &any_v1, err);
    if (r == 0 && !mounts_path && any_v1)
        r = cgroup_library_find(c, v2, err);
    if (r < 0)
        return r;
    if (services)
        cgroup_add_hierarchy(c, services, "name=systemd", CGROUP_SERVICES, &cgroup_files_access);
    bool v1 = cgroup_hierarchy_of(c, CGROUP_CPU) && cgroup_hierarchy_of(c, CGROUP_MEMORY);
    c->version = v1 ? &cgroup_version_1 : &cgroup_version_2;
    if (v2)
        cgroup_add_hierarchy(c, v2, "", v1 ? CGROUP_OTHER | CGROUP_SERVICES : CGROUP_MADE | CGROUP_CPUSET,
                             &cgroup_files_access);
    if (v1 || (v2 && offers_cpu_and_memory(&c->items[c->len - 1])))
        return 0;
    if (v2 || any_v1)
        return err_set(err, -ENOTSUP, "the cgroup controller memory or cpu is not available: " RT_CGROUP_MEMORY_ADVICE);
    return err_set(err, -ENOTSUP,
                   "no cgroup hierarchy with the cpu and memory controllers is mounted (mount version 2 on "
                   "/sys/fs/cgroup, or version 1 below it)");
}

int rt_cgroups_open(const struct rt_cgroups_config *config, struct rt_cgroups **ret, struct err *err)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *c = NEW(struct rt_cgroups);
    int r = str_empty(config->prefix) || rt_slice_is_name(config->prefix) ? 0 : cgroup_path_check(config->prefix, err);
    if (r < 0)
        return err_wrap(err, "cgroup prefix");
    c->prefix = xstrdup(str_or(config->prefix, ""));
    c->record_dir = xstrdup(config->record_dir);
    r = find_hierarchies(c, config->mounts_path, err);
    if (r < 0)
        return r;
    *ret = TAKE_PTR(c);
    return 0;
}

struct rt_cgroups *rt_cgroups_free(struct rt_cgroups *c)
{
    for (size_t i = 0; c && i < c->len; i++) {
        free(c->items[i].mount);
        free(c->items[i].name);
    }
    if (c) {
        free(c->items);
        free(c->prefix);
        free(c->record_dir);
    }
    free(c);
    return NULL;
}

int rt_cgroups_version(const struct rt_cgroups *c)
{
    return c->version->number;
}

int rt_cgroup_check(const struct rt_cgroups *c, const char *path, struct err *err)
{
    for (size_t i = 0; i < c->len; i++) {
        AUTO(free) char *dir = cgroup_path_in(c, &c->items[i], path, NULL);
        const int r = path_presence(dir, err);
        if (r != PATH_ABSENT)
            return r;
    }
    return err_set(err, -ENOENT, "cgroup %s does not exist", path);
}

bool rt_cgroup_is_lost(const struct rt_cgroups *c, const char *path)
{
    for (size_t i = 0; i < c->len; i++) {
        if (!(c->items[i].controllers & (CGROUP_CPU | CGROUP_MEMORY | CGROUP_PIDS)))
            continue;
        AUTO(free) char *mark = cgroup_path_in(c, &c->items[i], path, c->version->number == 2 ? "cpu.weight" : NULL);
        if (path_presence(mark, NULL) != PATH_PRESENT)
            return true;
    }
    return false;
}

char **rt_cgroup_join_files(const struct rt_cgroups *c, const char *path, unsigned which)
{
    char **files = strv_new();
    for (size_t i = 0; i < c->len; i++) {
        const struct cgroup_hierarchy *h = &c->items[i];
        bool v2 = h->name[0] == '\0';
        bool rest = !v2 && !(h->controllers & CGROUP_MADE);
        unsigned cpuset = h->controllers & CGROUP_CPUSET ? RT_CGROUP_JOIN_CPUSET : 0;
        if (!(which & (rest ? RT_CGROUP_JOIN_REST | cpuset : v2 ? RT_CGROUP_JOIN_V2 : RT_CGROUP_JOIN_V1)))
            continue;
        AUTO(free) char *dir = cgroup_path_in(c, h, path, NULL);
        strv_pushf(&files, "%s%s/%s", dir, v2 && (which & RT_CGROUP_JOIN_DELEGATED) ? RT_CGROUP_DELEGATED : "",
                   v2 ? "cgroup.procs" : "tasks");
    }
    return files;
}

/* What a level of version 2 may pass on of what its parent gives it. */
void cgroup_pass_controllers_on(const struct cgroup_hierarchy *h, const char *group)
{
    static const char *const wanted[] = { "memory", "cpu", "pids", "cpuset", "io", "hugetlb" };
    AUTO(strv_free) char **offered = NULL;
    AUTO(strv_free) char **passed = NULL;
    if (read_words(h, group, "cgroup.controllers", &offered) < 0)
        return;
    (void)read_words(h, group, "cgroup.subtree_control", &passed);
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        if (!strv_has(offered, wanted[i]) || strv_has(passed, wanted[i]))
            continue;
        AUTO(free) char *word = xasprintf("+%s", wanted[i]);
        effect("cgroup controllers");
        /* A cgroup with processes refuses memory, but would accept cpu and become a threaded domain. Any refusal is
         * reported when a limit is written. */
        if (h->access->write(h, group, "cgroup.subtree_control", word) == -EBUSY)
            return;
    }
}

/* In all hierarchies that groups are made in. is_leaf: nothing is made below it by us.
 * The function sets *existed if any hierarchy had the cgroup already. */
static int make_everywhere(const struct rt_cgroups *c, const char *path, bool is_leaf, bool *existed, struct err *err)
{
    AUTO(free) char *group = rt_cgroup_name(c, path);
    for (size_t i = 0; i < c->len; i++) {
        const struct cgroup_hierarchy *h = &c->items[i];
        AUTO(free) char *dir = cgroup_path_in(c, h, path, NULL);
        if (!(h->controllers & CGROUP_MADE))
            continue;
        const int presence = path_presence(dir, NULL);
        if (existed && presence != PATH_ABSENT)
            *existed = true;
        if (presence != PATH_PRESENT) {
            effect("cgroup mkdir");
            int r = h->access->make(h, group);
            if (r < 0)
                return err_errno(err, -r, "create cgroup %s", dir);
        }
        if (!is_leaf && c->version->number == 2)
            cgroup_pass_controllers_on(h, group);
    }
    return 0;
}

/* The prefix is of the configuration: it is made, like the mount above it, but never recorded or
 * removed. */
static int make_prefix(const struct rt_cgroups *c, struct err *err)
{
    const struct cgroup_hierarchy *h = cgroup_hierarchy_of(c, CGROUP_MEMORY);
    AUTO(free) char *prefix = rt_cgroup_name(c, "");
    const int r = prefix[0] ? make_everywhere(c, "", true, NULL, err) : 0;
    /* A controller reaches the prefix only if the root and each level below it pass it on. */
    for (const char *end = prefix; r == 0 && end; end = *end ? strchrnul(end + 1, '/') : NULL) {
        AUTO(free) char *level = xstrndup(prefix, (size_t)(end - prefix));
        cgroup_pass_controllers_on(h, level);
    }
    return r;
}

struct metric rt_cgroup_seconds = METRIC_HISTOGRAM("operation_type", metric_seconds);

void cgroup_note(const char *operation, int64_t began_ns)
{
    metric_observe(&rt_cgroup_seconds, (double)(clock_boot_ns() - began_ns) / 1e9, operation);
}

struct cgroup_creation {
    bool is_parent;   /* The agent will create cgroups below this one. */
    bool is_recorded; /* The caller has recorded the last level. */
    const struct rt_resources *limits;
    const enum rt_cgroup_weights *container_weights; /* This is NULL unless the cgroup is a container's. */
};

static int make_levels(const struct rt_cgroups *c, const char *path, struct cgroup_creation how, struct err *err)
{
    const int64_t began_ns = clock_boot_ns();
    const bool by_levels = c->version->number == 2;
    int r = cgroup_path_check(path, err);
    if (r == 0 && by_levels)
        r = make_prefix(c, err);
    AUTO(free) char *level = xstrdup(path);
    for (char *slash = level; r == 0 && (slash = strchr(slash + 1, '/'));) {
        *slash = '\0';
        r = cgroup_record_add_if_new(c, level, err);
        if (r == 0 && by_levels)
            r = make_everywhere(c, level, false, NULL, err);
        *slash = '/';
    }
    if (r == 0 && !how.is_recorded)
        r = how.is_parent ? cgroup_record_add_if_new(c, path, err) : cgroup_record_add(c, path, err);
    bool existed = false;
    if (r == 0)
        r = make_everywhere(c, path, !how.is_parent, &existed, err);
    if (r == 0 && how.limits) {
        const struct rt_resources changes = existed ? *how.limits : cgroup_limits_without_defaults(how.limits);
        r = how.container_weights ? cgroup_limits_write_container(c, path, &changes, *how.container_weights, err)
                                  : cgroup_limits_write(c, path, &changes, RT_CGROUP_WEIGHTS_LINEAR, err);
    }
    cgroup_note("create", began_ns);
    return r;
}

int rt_cgroup_make(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits, struct err *err)
{
    return make_levels(c, path, (struct cgroup_creation){ .limits = limits }, err);
}

int rt_cgroup_make_container(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                             enum rt_cgroup_weights weights, struct err *err)
{
    return make_levels(c, path, (struct cgroup_creation){ .limits = limits, .container_weights = &weights }, err);
}

int rt_cgroup_make_recorded(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                            struct err *err)
{
    return make_levels(c, path, (struct cgroup_creation){ .is_recorded = true, .limits = limits }, err);
}

int rt_cgroup_make_pod(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits, struct err *err)
{
    return make_levels(c, path, (struct cgroup_creation){ .is_parent = true, .is_recorded = true, .limits = limits },
                       err);
}

/* Version 2 kills until a new limit holds, version 1 refuses one below what is in use. The members of these groups are
 * not for the kernel to choose from. */
int rt_cgroup_check_room(const struct rt_cgroups *c, const char *path, int64_t memory_bytes, struct err *err)
{
    struct rt_cgroup_usage used;
    const int r = c->version->number == 1 || memory_bytes <= 0 ? -ENOENT : rt_cgroup_usage(c, path, &used, NULL);
    if (r < 0)
        return r == -ENOENT ? 0 : err_errno(err, -r, "read the memory usage of cgroup %s", path);
    if (used.memory_working_set_bytes < (uint64_t)memory_bytes)
        return 0;
    return err_set(err, -EBUSY, "cgroup %s uses %llu bytes of memory, more than the new limit of %lld", path,
                   (unsigned long long)used.memory_working_set_bytes, (long long)memory_bytes);
}

int rt_cgroup_make_parent(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits,
                          struct err *err)
{
    int r = limits ? rt_cgroup_check_room(c, path, limits->memory_bytes, err) : 0;
    return r < 0 ? r : make_levels(c, path, (struct cgroup_creation){ .is_parent = true, .limits = limits }, err);
}

int rt_cgroup_update(const struct rt_cgroups *c, const char *path, const struct rt_resources *limits, struct err *err)
{
    int r = cgroup_path_check(path, err);
    if (r == 0)
        r = rt_cgroup_check(c, path, err);
    return r < 0 ? r : cgroup_limits_write(c, path, limits, RT_CGROUP_WEIGHTS_LINEAR, err);
}

/* ---- the hierarchies ---- */

/*
 * The hierarchies: how a group in one is made, written, read and removed.
 *
 * Those of version 1 are found and read by libcgroup, which keeps one table of mounts for the whole process, behind a
 * lock. Plain file operations serve where it offers nothing: version 2, the hierarchy without controllers beside the
 * others of a hybrid, and systemd's own, which distributions have it pass over. As nothing here asks whether plain
 * files are the kernel's, tests can use their own.
 */

/* ---- plain files ---- */

static char *plain_group_path(const struct cgroup_hierarchy *h, const char *group, const char *file)
{
    return xasprintf("%s%s%s%s", h->mount, group, file ? "/" : "", str_or(file, ""));
}

static int plain_group_make(const struct cgroup_hierarchy *h, const char *group)
{
    AUTO(free) char *dir = plain_group_path(h, group, NULL);

    return path_mkdirs(dir, 0755, NULL);
}

static int plain_group_write(const struct cgroup_hierarchy *h, const char *group, const char *file, const char *value)
{
    AUTO(free) char *path = plain_group_path(h, group, file);

    return file_write_value(AT_FDCWD, path, value, NULL);
}

static int plain_group_read(const struct cgroup_hierarchy *h, const char *group, const char *file, struct buf *ret)
{
    AUTO(free) char *path = plain_group_path(h, group, file);

    return file_read(AT_FDCWD, path, ret, NULL);
}

static int plain_group_remove(const struct cgroup_hierarchy *h, const char *group)
{
    AUTO(free) char *dir = plain_group_path(h, group, NULL);

    if (rmdir(dir) == 0 || errno == ENOENT)
        return 0;
    return errno == ENOTEMPTY ? -EBUSY : -errno;
}

const struct cgroup_access cgroup_files_access = {
    .make = plain_group_make, .write = plain_group_write, .read = plain_group_read, .remove = plain_group_remove
};

int cgroup_files_mount(const char *mounts_path, const char *type, const char *option, char **ret, struct err *err)
{
    FILE *mounts = setmntent(mounts_path, "re");
    struct mntent m = { .mnt_type = NULL };
    char text[4 * LIMIT_PATH_BYTES];
    char *found = NULL;

    if (!mounts)
        return err_errno(err, errno, "open %s", mounts_path);
    while (!found && getmntent_r(mounts, &m, text, sizeof(text)))
        if (str_eq(m.mnt_type, type) && (!option || hasmntopt(&m, option)))
            found = xstrdup(m.mnt_dir);
    const bool failed = !found && ferror(mounts);
    (void)endmntent(mounts);
    if (failed)
        return err_set(err, -EIO, "cannot read %s", mounts_path);
    *ret = found;
    return 0;
}

/* ---- libcgroup ---- */

enum { LINE_BYTES = 4096 };

static int library_errno(int code)
{
    switch (code) {
    case 0:
        return 0;
    case ECGOTHER:
        return cgroup_get_last_errno() > 0 ? -cgroup_get_last_errno() : -EIO;
    case ECGROUPVALUENOTEXIST:
        return -ENOENT;
    case ECGROUPNOTALLOWED:
    case ECGROUPNOTOWNER:
        return -EPERM;
    default:
        return -EIO;
    }
}

/* In one hierarchy alone, whichever of its controllers names it. */
static struct cgroup *library_group(const struct cgroup_hierarchy *h, const char *group, struct cgroup_controller **ret)
{
    struct cgroup *g = cgroup_new_cgroup(group);

    *ret = cgroup_add_controller(g, h->name);
    return g;
}

/* The library reads /proc/mounts and walks down from the root for each cgroup, so it only serves if mkdir() fails. */
static int library_make(const struct cgroup_hierarchy *h, const char *group)
{
    AUTO(free) char *dir = plain_group_path(h, group, NULL);

    if (mkdir(dir, 0775) == 0)
        return 0;
    struct cgroup_controller *controller;
    struct cgroup *g = library_group(h, group, &controller);
    int r = controller ? library_errno(cgroup_create_cgroup(g, 1)) : -ENOMEM;

    cgroup_free(&g);
    return r;
}

static int library_read(const struct cgroup_hierarchy *h, const char *group, const char *file, struct buf *ret)
{
    char line[LINE_BYTES];
    void *handle = NULL;
    int r = cgroup_read_value_begin(h->name, group, (char *)(uintptr_t)file, &handle, line, sizeof(line));

    for (; r == 0; r = cgroup_read_value_next(&handle, line, sizeof(line)))
        buf_puts(ret, line);
    if (handle)
        (void)cgroup_read_value_end(&handle);
    if (r != ECGEOF)
        return library_errno(r);
    return buf_too_large(ret) ? -E2BIG : 0;
}

/* The library would read /proc/mounts for each value that it writes, and does not report a busy cgroup on removal. */
static const struct cgroup_access library_access = {
    .make = library_make, .write = plain_group_write, .read = library_read, .remove = plain_group_remove
};

static unsigned library_controller(const char *name)
{
    static const struct {
        const char *name;
        unsigned controller;
    } known[] = {
        { "cpu", CGROUP_CPU },         { "cpuacct", CGROUP_CPUACCT }, { "memory", CGROUP_MEMORY },
        { "pids", CGROUP_PIDS },       { "freezer", CGROUP_FREEZER }, { "name=systemd", CGROUP_SERVICES },
        { "hugetlb", CGROUP_HUGETLB }, { "blkio", CGROUP_BLKIO },     { "cpuset", CGROUP_CPUSET },
    };

    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (str_eq(known[i].name, name))
            return known[i].controller;
    return CGROUP_OTHER;
}

static void library_quiet(void *user, int level, const char *fmt, va_list ap)
{
    (void)user, (void)level, (void)fmt, (void)ap; /* what matters is returned; by itself it writes to stdout */
}

int cgroup_library_find(struct rt_cgroups *c, const char *v2_mount, struct err *err)
{
    struct cgroup_mount_point found;
    void *handle = NULL;
    int r;

    cgroup_set_logger(library_quiet, CGROUP_LOG_ERROR, NULL);
    r = cgroup_init();
    mem_return_zeroed(); /* it has cleared a table of 800 KiB, of which it uses a tenth */
    if (r == ECGOTHER && errno_is_transient(-cgroup_get_last_errno()))
        return err_errno(err, cgroup_get_last_errno(), "list the cgroup v1 hierarchies");
    if (r != 0)
        return 0;
    for (r = cgroup_get_controller_begin(&handle, &found); r == 0; r = cgroup_get_controller_next(&handle, &found))
        if (!str_eq(found.path, v2_mount))
            cgroup_add_hierarchy(c, found.path, found.name, library_controller(found.name), &library_access);
    (void)cgroup_get_controller_end(&handle);
    return 0;
}
