/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bundle_prepare() collects what the event loop knows. bundle_inspect() reads the files that the choice of the method
 * depends on, if there are any. bundle_make() then writes the bundle. Those two run on a worker. If a mount
 * is external, bundle_attach() accesses the mounts' sources in a child process, and bundle_finish() does the rest.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "backend.h"
#include "base/array.h"
#include "base/cached_stat.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/mount_table.h"
#include "base/str.h"
#include "base/transient.h"
#include "bundle/capability.h"
#include "bundle/config.h"
#include "bundle/mounts.h"
#include "bundle/precreate.h"
#include "bundle/process.h"
#include "bundle/rootfs.h"
#include "seccomp/seccomp.h"
#include "selinux_labels/relabel.h"

struct request {
    struct oci *oci;             /* A worker reads only the fields that never change. */
    struct oci_runtime *runtime; /* It is used if the method needs an OCI runtime. */
    struct rt_method_input choice;
    const struct rt_container_config *config;
    struct rt_container_config with_devices; /* the same, and what devices bring */
    struct rt_container_config with_volumes; /* the same, and the image's volumes */
    struct cdi_parts cdi;
    struct rt_oci_image image;
    struct rt_sandbox_place place; /* strings in the bundle's arena */
    const char *rootfs, *layer_dir;
    char **args;
    struct spec_input spec;
    struct user_ids user;
    struct rt_user rt_user; /* the same, for the container manager */
    struct buf seccomp;     /* the program, or the text of the profile */
};

/* ---- on the loop ---- */

static void choose_power(struct oci *oci, struct request *q)
{
    const struct rt_security *security = &q->config->security;
    unsigned cuts = 0;
    uint64_t mask = capability_all;

    if (!security->privileged)
        mask = capability_mask(&security->add_capabilities, &security->drop_capabilities, &cuts);
    q->spec.capabilities = own_clamp_capabilities(&oci->own, mask, &cuts);
    q->spec.oom_score_adj = own_clamp_oom_score_adj(&oci->own, q->config->resources.oom_score_adj, &cuts);
    if (!q->config->rlimits.of[RLIMIT_NOFILE].set)
        q->spec.nofile_hard = own_clamp_nofile(&oci->own, LIMIT_CONTAINER_FILES_HARD, &cuts);
    q->spec.nofile_soft = q->spec.nofile_hard < LIMIT_CONTAINER_FILES_SOFT ? q->spec.nofile_hard
                                                                           : LIMIT_CONTAINER_FILES_SOFT;
    for (unsigned bit = 1; bit < OWN_CUT_ALL; bit <<= 1)
        if ((cuts & bit & ~oci->warned) && oci->warn)
            oci->warn(oci->warn_user, own_cut_text((enum own_cut)bit));
    oci->warned |= cuts;
}

static bool has_default_app_armor(const struct request *q)
{
    return q->spec.app_armor && q->config->security.app_armor != RT_APP_ARMOR_LOCALHOST;
}

static int choose_all(struct oci *oci, struct request *q, struct rt_bundle *b, struct err *err)
{
    const struct rt_security *security = &q->config->security;
    int r = oci->source.find(oci->source.user, b->config->image_id, b->arena, &q->image, err);

    if (r < 0)
        return err_wrap(err, "image %s", str_or(b->config->image, str_or(b->config->image_id, "?")));
    b->image = q->image.run;
    rt_sandbox_place_copy(b->arena, b->place, &q->place);
    r = process_args(&q->config->command, &q->config->args, &q->image.run->entrypoint, &q->image.run->cmd, &q->args,
                     err);
    if (r < 0)
        return r;
    if (q->spec.writable_cgroup && q->spec.cgroup_version != 2)
        return err_set(err, -ENOTSUP, "handler \"%s\" has writable cgroups, which need cgroup v2, but this node has v1",
                       b->place->runtime_handler);
    choose_power(oci, q);
    b->program = arena_strdup(b->arena, q->args[0]);
    if (app_armor_choose(security, oci->app_armor || oci->app_armor_failure, &q->spec.app_armor, err) < 0)
        return err->code;
    if (oci->app_armor_failure && has_default_app_armor(q))
        return err_set(err, -EIO, "%s", oci->app_armor_failure);
    q->rootfs = arena_printf(b->arena, "%s/rootfs", b->dir);
    q->layer_dir = arena_printf(b->arena, "%s/" RT_OCI_LAYER, oci->state_dir, b->id);
    if (arena_failed(b->arena))
        return err_set(err, -E2BIG, "the container's configuration is too large");
    if (b->pid == RT_NS_TARGET && b->target_pid <= 0)
        return err_set(err, -EINVAL, "the target container %s is not running",
                       str_or(q->config->security.target_container_id, "?"));
    return 0;
}

static bool has_localhost_seccomp(const struct rt_container_config *config)
{
    return !config->security.privileged && config->security.seccomp == RT_SECCOMP_LOCALHOST;
}

/* An OCI runtime's path is left for bundle_inspect(), because probing it blocks. */
static void choose_method(const struct request *q, struct rt_bundle *b)
{
    b->method = rt_method_choose(&q->choice);
    if (b->method->runtime == RT_RUNTIME_OARSMAN_RUN)
        b->runtime = q->oci->oarsman_run;
}

int bundle_prepare(void *user, struct rt_bundle *b, struct err *err)
{
    struct oci *oci = user;
    const char *handler = str_or(b->place->runtime_handler, "");
    const struct oci_target *target = handlers_find(oci, handler);

    if (!target) /* The configuration has changed since the sandbox was created. */
        return err_set(err, -ENOENT, "no runtime for \"%s\" is configured", handler);

    struct request *q = NEW(struct request);

    b->data = q;
    q->oci = oci;
    q->runtime = target->runtime;
    q->choice =
        (struct rt_method_input){ .oarsman_run_is_default = b->oarsman_run_is_default, .handler = target->kind };
    q->choice.gvisor = b->place->gvisor_pid > 0;
    q->config = b->config;
    buf_init(&q->seccomp, LIMIT_SECCOMP_PROFILE_BYTES);
    q->spec.cgroup_version = oci->cgroups ? rt_cgroups_version(oci->cgroups) : 1;
    if (!b->gvisor_pid) /* runsc rejects a label. */
        q->spec.selinux = b->selinux;
    q->spec.oom_group = oci->oom_group;
    q->spec.writable_cgroup = target->writable_cgroup && !q->config->security.privileged;
    q->spec.masked_paths = oci->masked_paths;
    const int r = choose_all(oci, q, b, err);
    if (r < 0)
        bundle_free(user, b);
    else if (q->config->cdi_devices.len == 0 && !has_localhost_seccomp(q->config))
        choose_method(q, b);
    return r;
}

/* Returns the feature for which an OCI runtime replaces oarsman-run, or NULL. */
static const char *fallback_reason(const struct request *q)
{
    if (!rt_method_prefers_oarsman_run(&q->choice) || !(q->choice.needs & RT_FEATURE_SECCOMP_NOTIFY))
        return NULL;
    return "SCMP_ACT_NOTIFY in their seccomp profile";
}

void bundle_free(void *user, struct rt_bundle *b)
{
    struct oci *oci = user;
    struct request *q = b->data;

    if (!q)
        return;
    if (b->runtime && fallback_reason(q) && !oci->warned_of_oarsman_run) {
        oci_warn(oci, "containers with %s are run by conmon and %s, not by oarsman-run", fallback_reason(q),
                 q->runtime->found.name);
        oci->warned_of_oarsman_run = true;
    }
    b->data = NULL;
    strv_free(q->args);
    user_ids_done(&q->user);
    buf_done(&q->seccomp);
    cdi_parts_done(&q->cdi);
    free(q);
}

/* ---- in a worker: devices ---- */

struct search {
    struct arena *arena;
    struct spec_device *items;
    size_t len, cap;
    char *folder; /* being listed */
    dev_t dev_fs; /* the file system of /dev */
    bool of_node; /* the devices that follow were not asked for by name */
    struct err *err;
};

static int devices_add(struct search *s, const char *path, const struct stat *st, const char *permissions)
{
    struct spec_device *d;

    if (s->len >= LIMIT_CONTAINER_DEVICES)
        return err_set(s->err, -E2BIG, "more than %d devices", LIMIT_CONTAINER_DEVICES);
    s->items = xgrow(s->items, &s->cap, s->len + 1, sizeof(*s->items));
    d = &s->items[s->len++];
    *d = (struct spec_device){
        .path = arena_strdup(s->arena, path),
        .type = S_ISBLK(st->st_mode) ? 'b' : 'c',
        .major = major(st->st_rdev),
        .minor = minor(st->st_rdev),
        .mode = st->st_mode & 07777,
        .uid = st->st_uid,
        .gid = st->st_gid,
        .permissions = permissions,
        .of_node = s->of_node,
    };
    return d->path ? 0 : err_set(s->err, -E2BIG, "too many devices");
}

static int devices_add_named(struct search *s, const struct rt_device *d)
{
    struct stat st;

    if (cached_stat(AT_FDCWD, d->host_path, 0, &st) < 0) /* A driver may have mounted anything there. */
        return err_errno(s->err, errno, "device %s", d->host_path);
    if (!S_ISBLK(st.st_mode) && !S_ISCHR(st.st_mode))
        return err_set(s->err, -ENODEV, "%s is not a device", d->host_path);
    return devices_add(s, str_or(d->container_path, d->host_path), &st, str_or(d->permissions, "rwm"));
}

/* Only these types are searched for devices, because any other file system that is mounted below /dev may hang. */
static int is_device_file_system(dev_t fs, struct err *err)
{
    AUTO(mount_table_done) struct mount_table table = { .len = 0 };
    AUTO(free) char *device = xasprintf("%u:%u", major(fs), minor(fs));

    if (mount_table_read(&table, err) < 0)
        return err->code;
    for (size_t i = 0; i < table.len; i++) {
        const struct mount_entry *m = &table.entries[i];

        if (str_eq(m->device, device))
            return str_eq(m->type, "tmpfs") || str_eq(m->type, "devtmpfs") || str_eq(m->type, "binder");
    }
    return 0;
}

static int list_folder(struct search *s, char *folder_taken);

static int on_entry(int dirfd, const char *name, void *user)
{
    struct search *s = user;
    AUTO(free) char *path = xasprintf("%s/%s", s->folder, name);
    struct stat st;

    if (mount_is_of_runtime(path) || str_eq(path, "/dev/shm") || str_eq(path, "/dev/mqueue") ||
        str_eq(path, "/dev/hugepages"))
        return 0;
    if (cached_stat(dirfd, name, AT_SYMLINK_NOFOLLOW, &st) < 0)
        return errno_is_transient(-errno) ? err_errno(s->err, errno, "device %s", path) : 0;
    if (S_ISDIR(st.st_mode)) {
        const int r = st.st_dev == s->dev_fs ? 1 : is_device_file_system(st.st_dev, s->err);
        return r > 0 ? list_folder(s, TAKE_PTR(path)) : r;
    }
    return S_ISBLK(st.st_mode) || S_ISCHR(st.st_mode) ? devices_add(s, path, &st, "rwm") : 0;
}

static int list_folder(struct search *s, char *folder_taken)
{
    char *outer = s->folder;
    int r;

    s->folder = folder_taken;
    r = path_each(folder_taken, on_entry, s, s->err);
    s->folder = outer;
    free(folder_taken);
    return r;
}

int devices_find(const struct rt_container_config *config, struct arena *a, const struct spec_device **ret,
                 size_t *ret_len, struct err *err)
{
    struct search s = { .arena = a, .err = err };
    struct stat dev;
    int r = 0;

    for (size_t i = 0; r == 0 && i < config->devices_len; i++)
        r = devices_add_named(&s, &config->devices[i]);
    s.of_node = true;
    if (r == 0 && config->security.privileged) {
        s.dev_fs = stat("/dev", &dev) == 0 ? dev.st_dev : 0;
        r = list_folder(&s, xstrdup("/dev"));
    }
    if (r == 0) {
        *ret = s.len > 0 ? arena_copy(a, s.items, s.len * sizeof(*s.items)) : NULL;
        *ret_len = s.len;
        if (s.len > 0 && !*ret)
            r = err_set(err, -E2BIG, "too many devices");
    }
    free(s.items);
    return r;
}

static int add_cdi_devices(struct request *q, struct arena *a, struct err *err)
{
    const struct cdi_parts *cdi = &q->cdi;
    struct rt_container_config *c = &q->with_devices;
    struct rt_security *security = &c->security;

    if (cdi_find((const char *const *)q->oci->cdi_dirs, &q->config->cdi_devices, a, &q->cdi, err) < 0)
        return err->code;
    *c = *q->config;
    q->config = c;
    c->envs = array_join(a, c->envs, c->envs_len, cdi->envs, cdi->envs_len, sizeof(*c->envs));
    security->supplemental_groups = array_join(a, security->supplemental_groups, security->supplemental_groups_len,
                                               cdi->groups, cdi->groups_len, sizeof(*cdi->groups));
    if (!c->envs || !security->supplemental_groups)
        return err_set(err, -E2BIG, "the CDI devices make the container's configuration too large");
    c->envs_len += cdi->envs_len;
    security->supplemental_groups_len += cdi->groups_len;
    q->spec.hooks = cdi->hooks;
    q->spec.hooks_len = cdi->hooks_len;
    return 0;
}

/* Only the container's own device node changes. Without a runAsGroup, it keeps the group that it has on the node. */
static void give_device_to_user(const struct rt_security *security, struct spec_device *d)
{
    if (d->of_node)
        return;
    d->uid_of_user = true;
    d->gid_of_user = security->has_gid && security->gid != 0;
}

static int find_devices(struct request *q, struct arena *a, struct err *err)
{
    const struct spec_device *found;
    size_t len;

    if (devices_find(q->config, a, &found, &len, err) < 0)
        return err->code;
    struct spec_device *all = array_join(a, found, len, q->cdi.devices, q->cdi.devices_len, sizeof(*found));
    if (!all)
        return err_set(err, -E2BIG, "too many devices");
    for (size_t i = 0; q->oci->gives_devices_to_user && i < len; i++)
        give_device_to_user(&q->config->security, &all[i]);
    q->spec.devices = all;
    q->spec.devices_len = q->cdi.devices_len ? cdi_replace_devices(all, len + q->cdi.devices_len) : len;
    return 0;
}

/* ---- in a worker: the method ---- */

/* Compiles a Localhost profile for oarsman-run, which also shows whether it needs an OCI runtime. */
static int compile_profile(struct request *q, struct err *err)
{
    const char *path = str_or(q->config->security.seccomp_localhost_path, "");
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_SECCOMP_PROFILE_BYTES);
    int r = file_read(AT_FDCWD, path, &text, err);

    if (r == 0)
        r = rt_seccomp_profile(text.data, text.len, &q->seccomp, &q->spec.seccomp.flags, err);
    if (r != -EOPNOTSUPP)
        return r < 0 ? err_wrap(err, "seccomp profile: %s", path) : 0;
    q->choice.needs |= RT_FEATURE_SECCOMP_NOTIFY;
    q->spec.seccomp.flags = 0;
    buf_clear(&q->seccomp);
    err_clear(err);
    return 0;
}

static int find_needs(struct request *q, struct arena *arena, struct err *err)
{
    if (q->config->cdi_devices.len > 0 && add_cdi_devices(q, arena, err) < 0)
        return err->code;
    if (q->spec.hooks_len > 0)
        q->choice.needs |= RT_FEATURE_HOOKS;
    if (has_localhost_seccomp(q->config) && rt_method_prefers_oarsman_run(&q->choice))
        return compile_profile(q, err);
    return 0;
}

int bundle_inspect(struct rt_bundle *b, struct err *err)
{
    struct request *q = b->data;

    if (!b->method) {
        if (find_needs(q, b->arena, err) < 0)
            return err->code;
        choose_method(q, b);
    }
    if (b->runtime)
        return 0;
    if (handlers_require_runtime(q->oci, q->runtime, err) < 0)
        return fallback_reason(q) ? err_wrap(err, "containers with %s need an OCI runtime", fallback_reason(q))
                                  : err->code;
    b->runtime = str_or(q->place.runtime, q->runtime->path);
    b->mount_ns_fd = q->runtime->mount_ns_fd;
    return 0;
}

/* ---- in a worker: the bundle ---- */

static void adapt_spec_to_runtime(const struct rt_bundle *b, struct request *q)
{
    static const struct discovered oarsman_run = { .seccomp_program = true, .id_mappings = true };
    const struct rt_security *security = &q->config->security;

    q->spec.oarsman_run = b->method->runtime == RT_RUNTIME_OARSMAN_RUN;
    const struct discovered *found = q->spec.oarsman_run ? &oarsman_run : &q->runtime->found;
    q->spec.mount_ns = q->spec.oarsman_run ? q->oci->empty_ns : NULL;
    q->spec.guards_null = found->gives_null_away;
    q->spec.id_mappings = found->id_mappings;
    if (security->privileged || security->seccomp == RT_SECCOMP_UNCONFINED)
        q->spec.seccomp.kind = SPEC_SECCOMP_NONE;
    else if (security->seccomp == RT_SECCOMP_LOCALHOST)
        q->spec.seccomp.kind = q->spec.oarsman_run ? SPEC_SECCOMP_PROGRAM : SPEC_SECCOMP_TEXT;
    else
        q->spec.seccomp.kind = found->seccomp_program ? SPEC_SECCOMP_PROGRAM : SPEC_SECCOMP_TEXT;
}

/* Returns the container's profile as the value of linux.seccomp. */
static int read_seccomp_profile(const struct request *q, struct buf *ret, struct err *err)
{
    const char *path = str_or(q->config->security.seccomp_localhost_path, "");

    if (!has_localhost_seccomp(q->config)) {
        rt_seccomp_write(q->spec.capabilities, &(struct json_writer)JSON_WRITER(ret));
        return 0;
    }
    if (file_read(AT_FDCWD, path, ret, err) < 0)
        return err->code;
    return rt_seccomp_normalize(ret, err) < 0 ? err_wrap(err, "%s", path) : 0;
}

/* A Localhost profile for oarsman-run has been compiled by bundle_inspect(). */
static int make_seccomp(struct request *q, struct err *err)
{
    struct spec_seccomp *s = &q->spec.seccomp;
    int r = 0;

    if (s->kind == SPEC_SECCOMP_PROGRAM && !has_localhost_seccomp(q->config))
        r = rt_seccomp_program(q->spec.capabilities, &q->seccomp, err);
    else if (s->kind == SPEC_SECCOMP_TEXT)
        r = read_seccomp_profile(q, &q->seccomp, err);
    s->data = buf_str(&q->seccomp);
    s->len = q->seccomp.len;
    return r < 0 ? err_wrap(err, "seccomp profile") : 0;
}

/* NRI plugins see the profile of a compiled program, which config.json does not have. */
static int describe_seccomp(struct rt_bundle *b, const struct request *q, struct err *err)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_SECCOMP_PROFILE_BYTES);

    if (!b->has_plugins || q->spec.seccomp.kind != SPEC_SECCOMP_PROGRAM)
        return 0;
    if (read_seccomp_profile(q, &text, err) < 0)
        return err_wrap(err, "seccomp profile");
    b->seccomp_policy = arena_strdup(b->arena, buf_str(&text));
    return b->seccomp_policy ? 0 : err_set(err, -E2BIG, "the seccomp profile is too large");
}

/* What a device plugin names, or a hostPath of no type, may not be there yet: as with other runtimes it is a folder
 * then. A transient error is returned, because the runtime's error would count as a failed start. The runtime reports
 * any other. */
static int make_mount_sources(const struct rt_container_config *config, struct err *err)
{
    for (size_t i = 0; i < config->mounts_len; i++) {
        const char *path = config->mounts[i].host_path;
        int r = path && access(path, F_OK) < 0 ? -errno : 0;

        if (r == -ENOENT)
            r = path_mkdirs(path, 0755, NULL);
        if (errno_is_transient(r))
            return err_errno(err, -r, "create the mount source %s", path);
    }
    return 0;
}

/* Where the image lacks the folders that a mount lies in, crun would make them with a sticky bit. What cannot be made
 * is said by the runtime, which comes to the same place. Only a transient error is returned. */
static int make_mount_parents(int root_fd, const struct rt_container_config *config, const struct rt_ids *users,
                              struct err *err)
{
    for (size_t i = 0; i <= config->mounts_len; i++) {
        AUTO(free) char *path = path_clean(i < config->mounts_len ? config->mounts[i].container_path : "/etc/hostname");
        AUTO(close) int fd = -1;
        char *slash = strrchr(path, '/');

        if (!slash || slash == path)
            continue;
        *slash = '\0';
        struct err cause = ERR_INIT;
        if (folder_make(root_fd, path, &fd, &cause) == 0)
            (void)folder_give(root_fd, path, users, &cause);
        if (errno_is_transient(cause.code))
            return err_errno(err, -cause.code, "create the directory %s", path);
    }
    return 0;
}

/* Each directory that the image declares as a VOLUME is copied to the node's disk, beside the writable layer. */
static int add_image_volumes(int root_fd, const struct request *q, struct arena *arena, struct rt_container_config *ret,
                             struct err *err)
{
    if (volumes_add(root_fd, &q->image.run->volumes, q->config, arena, ret, err) < 0)
        return err->code;
    for (size_t i = q->config->mounts_len; i < ret->mounts_len; i++) {
        struct rt_mount *m = (struct rt_mount *)(uintptr_t)&ret->mounts[i]; /* volumes_add() has allocated them */
        const char *copy = arena_printf(arena, "%s/volumes/%zu", q->layer_dir, i);
        struct stat st;

        if (!copy)
            return err_set(err, -E2BIG, "the container's configuration is too large");
        if (stat(m->host_path, &st) == 0 && !S_ISDIR(st.st_mode))
            continue;
        if (folder_give(root_fd, m->container_path, &q->place.users, err) < 0 ||
            volume_copy(m->host_path, copy, err) < 0)
            return err_wrap(err, "the image's volume %s", m->container_path);
        m->host_path = copy;
        m->allowed = RT_MOUNT_DATA; /* as in the container's root, whatever the options of that disk are */
    }
    return 0;
}

/* For another runtime than oarsman-run. In a volume, the runtime creates the directory after the mounts. */
static int create_cwd_in_image(int root_fd, const struct request *q, struct err *err)
{
    AUTO(free) char *cwd = path_clean(q->spec.cwd);
    AUTO(close) int fd = -1;
    struct stat st;

    for (size_t i = 0; i < q->with_volumes.mounts_len; i++)
        if (path_is_within(cwd, q->with_volumes.mounts[i].container_path))
            return 0;
    if (folder_make(root_fd, q->spec.cwd, &fd, err) < 0)
        return err_wrap(err, "working directory %s", q->spec.cwd);
    if (fstat(fd, &st) == 0 && !S_ISDIR(st.st_mode))
        return err_errno(err, ENOTDIR, "working directory %s", q->spec.cwd);
    return folder_give(root_fd, q->spec.cwd, &q->place.users, err);
}

static int open_rootfs(const struct request *q, int *ret_fd, struct err *err)
{
    *ret_fd = open(q->rootfs, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return *ret_fd < 0 ? err_errno(err, errno, "%s", q->rootfs) : 0;
}

static int look_inside(const struct rt_bundle *b, struct request *q, int root_fd, struct err *err)
{
    const struct rt_container_config *config = q->config;

    q->spec.cwd = str_or(config->working_dir, str_or(q->image.run->working_dir, "/"));
    if (q->spec.cwd[0] != '/')
        return err_set(err, -EINVAL, "working directory %s is not absolute", q->spec.cwd);
    if (user_resolve_in(root_fd, &config->security, q->image.run->user, &q->user, err) < 0)
        return err->code;
    q->rt_user = user_as_rt(&q->user);
    return add_image_volumes(root_fd, q, b->arena, &q->with_volumes, err);
}

/* These are the copies of the image's volumes, and the tmpfs mounts of CDI devices. */
static int relabel_own_mounts(const struct rt_bundle *b, const struct request *q, struct err *err)
{
    for (size_t i = 0; b->selinux.file && i < q->with_volumes.mounts_len; i++) {
        const struct rt_mount *m = &q->with_volumes.mounts[i];
        const bool is_own = !m->external &&
                            (path_is_below(m->host_path, q->layer_dir) || path_is_below(m->host_path, b->dir));

        if (is_own && selinux_relabel_tree(m->host_path, b->selinux.file, err) < 0)
            return err->code;
    }
    return 0;
}

/* This is the only step that accesses the sources of the mounts. */
static int prepare_mounts(const struct rt_bundle *b, struct request *q, int root_fd, struct err *err)
{
    const struct rt_container_config all = q->with_volumes;
    const struct mount_context context = { .root_fd = root_fd,
                                           .dir = b->dir,
                                           .users = &q->place.users,
                                           .shm_dir = q->place.shm_dir,
                                           .oarsman_run = q->spec.oarsman_run };

    if (make_mount_sources(q->config, err) < 0)
        return err->code;
    return mount_prepare(&context, &all, b->arena, &q->with_volumes, err);
}

static int create_cgroup_with_rules(struct rt_bundle *b, const struct rt_device_rule *rules, size_t len,
                                    struct err *err)
{
    struct request *q = b->data;
    AUTO(free) char *path = xasprintf("%s/%s", str_or(q->place.cgroup_parent, ""), b->id);
    const struct bundle_cgroup group = { .cgroups = q->oci->cgroups,
                                         .dir = b->dir,
                                         .path = path,
                                         .limits = &q->config->resources,
                                         .weights = b->weights,
                                         .rules = q->spec.oarsman_run ? rules : NULL,
                                         .rules_len = len,
                                         .oom_group = q->spec.oom_group,
                                         .delegated = q->spec.writable_cgroup,
                                         .uid = q->place.users.first + (uid_t)q->user.uid,
                                         .gid = q->place.users.first + (gid_t)q->user.gid };
    const char *unused;

    return bundle_cgroup_create(&group, b->arena, q->spec.oarsman_run ? &q->spec.cgroup_procs : &unused, err);
}

static int create_cgroup(struct rt_bundle *b, const struct request *q, struct err *err)
{
    AUTO(free) struct rt_device_rule *rules = xcalloc(SPEC_DEVICE_RULES + q->spec.devices_len, sizeof(*rules));

    return create_cgroup_with_rules(b, rules, spec_device_rules(&q->spec, rules), err);
}

static int prepare_runtime_cgroup(const struct rt_bundle *b, const struct request *q, struct err *err)
{
    if (!q->oci->cgroups || str_empty(q->place.cgroup_parent) || q->place.gvisor_pid)
        return 0;
    AUTO(free) char *path = xasprintf("%s/%s", q->place.cgroup_parent, b->id);

    return rt_cgroup_prepare_hugepages(q->oci->cgroups, path, &q->config->resources.hugepages, err);
}

/* Runtimes look HOME up in the container. crun leaves it unset for a user without an entry, so it gets the "/" of the
 * others here, unless a volume can provide the entry. */
static const char *fallback_home(const struct request *q)
{
    for (size_t i = 0; i < q->with_volumes.mounts_len; i++)
        if (path_is_within("/etc/passwd", q->with_volumes.mounts[i].container_path))
            return NULL;
    return !q->spec.oarsman_run && str_eq(q->runtime->found.name, "crun") && str_eq(q->user.home, "/") ? "/" : NULL;
}

static int oci_bundle_write_config(const struct rt_bundle *b, struct request *q, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    struct process_env_input env_input = {
        .image = &q->image.run->env,
        .container = q->config->envs,
        .container_len = q->config->envs_len,
        .hostname = q->place.hostname,
        .home = fallback_home(q),
        .tty = q->config->tty,
    };
    AUTO(strv_free) char **env = process_env(&env_input);
    struct oci_config config;
    int r;

    q->spec.place = &q->place;
    q->spec.rootfs = q->rootfs;
    q->spec.id = b->id;
    q->spec.cgroup_path = b->cgroup_path;
    q->spec.args = q->args;
    q->spec.env = env;
    q->spec.user = &q->user;
    q->spec.pid = b->pid;
    q->spec.target_pid = b->target_pid;
    q->spec.swap_limit = q->oci->cgroups && rt_cgroup_counts_swap(q->oci->cgroups, q->place.cgroup_parent);
    r = spec_build(&q->spec, arena, &config, err);
    if (r < 0)
        return r;
    effect("config.json");
    return bundle_config_write(b->dir, &config, err);
}

static int complete_bundle(struct rt_bundle *b, struct request *q, int root_fd, struct err *err)
{
    int r = 0;

    if (!q->spec.oarsman_run) { /* oarsman-run creates directories itself, in the container's final view */
        r = make_mount_parents(root_fd, &q->with_volumes, &q->place.users, err);
        if (r == 0)
            r = create_cwd_in_image(root_fd, q, err);
    }
    q->spec.config = &q->with_volumes;
    if (r == 0)
        r = b->method->cgroup == RT_CGROUP_BY_AGENT || q->spec.writable_cgroup ? create_cgroup(b, q, err)
                                                                               : prepare_runtime_cgroup(b, q, err);
    if (r == 0)
        r = oci_bundle_write_config(b, q, err);
    b->user = r == 0 ? &q->rt_user : NULL;
    return r;
}

int bundle_make(struct rt_bundle *b, struct err *err)
{
    struct request *q = b->data;
    const struct rt_ids *users = &q->place.users;

    /* The runtime goes to the root as the root of the pod, when that is another one. Nobody else gets past the folder:
     * the image may have programs with set-id bits or capabilities. */
    if (users->len && (chown(b->dir, 0, users->first) < 0 || chmod(b->dir, 0710) < 0))
        return err_errno(err, errno, "give the pod's root user access to %s", b->dir);
    if (has_default_app_armor(q) && app_armor_reload(q->oci->app_armor_parser, q->oci->run_dir, err) < 0)
        return err->code;
    adapt_spec_to_runtime(b, q);
    if (find_devices(q, b->arena, err) < 0 ||
        (q->cdi.mounts_len && cdi_add_mounts(&q->cdi, b->dir, users->len, b->arena, &q->with_devices, err) < 0))
        return err->code;
    AUTO(close) int root_fd = -1;
    if (make_seccomp(q, err) < 0 || describe_seccomp(b, q, err) < 0 ||
        rootfs_mount(q->rootfs, &q->image.lowerdirs, q->layer_dir, users, b->selinux.file, err) < 0 ||
        open_rootfs(q, &root_fd, err) < 0 || look_inside(b, q, root_fd, err) < 0 || relabel_own_mounts(b, q, err) < 0)
        return err->code;
    if (mounts_have_external(q->config)) {
        b->external = q->config;
        return 0;
    }
    return prepare_mounts(b, q, root_fd, err) < 0 ? err->code : complete_bundle(b, q, root_fd, err);
}

int bundle_attach(struct rt_bundle *b, struct err *err)
{
    struct request *q = b->data;
    AUTO(close) int root_fd = -1;

    if (open_rootfs(q, &root_fd, err) < 0 || prepare_mounts(b, q, root_fd, err) < 0)
        return err->code;
    mounts_send(&q->with_volumes);
    return 0;
}

int bundle_finish(struct rt_bundle *b, const char *attached, struct err *err)
{
    struct request *q = b->data;
    AUTO(close) int root_fd = -1;

    if (open_rootfs(q, &root_fd, err) < 0 || mounts_receive(attached, b->arena, &q->with_volumes, err) < 0)
        return err->code;
    return complete_bundle(b, q, root_fd, err);
}

/* New device rules need a new cgroup, because a second program on cgroup v2 could only forbid more. */
int bundle_adjust(struct rt_bundle *b, struct nri_container *spec, struct nri_adjustment *by, struct arena *arena,
                  struct err *err)
{
    const struct request *q = b->data;
    const struct nri_resources *resources = &spec->linux_.resources;
    AUTO(close) int root_fd = -1;
    bool had_cgroup;

    if (open_rootfs(q, &root_fd, err) < 0)
        return err->code;
    const struct mount_context context = { root_fd, b->dir, &q->place.users, q->place.shm_dir, q->spec.oarsman_run };
    if (adjust_devices(q->oci, spec, by, arena, err) < 0 || adjust_mounts(b, &context, spec, by, arena, err) < 0 ||
        (by->linux_.seccomp_policy && adjust_seccomp(spec, q->spec.oarsman_run, arena, err) < 0))
        return err->code;
    if (!q->spec.oarsman_run || by->linux_.resources.devices.len == 0)
        return 0;
    if (bundle_cgroup_remove(q->oci->cgroups, b->dir, &had_cgroup, err) < 0)
        return err->code;
    return create_cgroup_with_rules(b, adjust_device_rules(resources, arena), resources->devices.len, err);
}

/* The bundle names its cgroup if the agent created that, which older releases also did for crun. */
int bundle_unmake(void *user, const struct rt_bundle *b, struct err *err)
{
    struct oci *oci = user;
    AUTO(free) char *rootfs = xasprintf("%s/rootfs", b->dir);
    AUTO(free) char *layer_dir = xasprintf("%s/" RT_OCI_LAYER, oci->state_dir, b->id);
    bool has_cgroup;

    if (bundle_cgroup_remove(oci->cgroups, b->dir, &has_cgroup, err) < 0 ||
        (has_cgroup && bundle_cgroup_forget(b->dir, err) < 0) || mount_release(b->dir, err) < 0)
        return err->code;
    handlers_remove_hidden_cgroup(oci, b->cgroup_path);
    return rootfs_unmount(rootfs, layer_dir, err);
}
