/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/magic.h>
#include <sched.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "backend.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "bundle/launched.h"
#include "sandbox/run_dir.h"

#define BACKEND_NAME "oarsman"

static struct oci *of(struct rt_runtime *rt)
{
    return container_of(rt, struct oci, runtime);
}

static struct rt_health oci_health(struct rt_runtime *rt)
{
    struct oci *oci = of(rt);
    struct rt_health h = { .runtime_ready = true, .network_ready = true };

    if (access(oci->conmon, X_OK) < 0 || access(oci->programs[oci->programs_len - 1].found.runtime, X_OK) < 0) {
        h.runtime_ready = false;
        h.runtime_message = "conmon or the OCI runtime is not installed any more";
    }
    if (oci->app_armor_failure) {
        h.runtime_ready = false;
        h.runtime_message = oci->app_armor_failure;
    }
    if (oci->network) {
        struct rt_network_health n = rt_network_health(oci->network);

        h.network_ready = n.ready;
        h.network_message = n.message;
    }
    return h;
}

static void oci_set_events(struct rt_runtime *rt, rt_event_fn fn, void *user)
{
    rt_supervisor_set_events(of(rt)->supervisor, fn, user);
    rt_sandboxes_set_events(of(rt)->sandboxes, fn, user);
}

static void oci_free(struct rt_runtime *rt)
{
    struct oci *oci = rt ? of(rt) : NULL;

    if (!oci)
        return;
    rt_supervisor_free(oci->supervisor);
    for (size_t i = 0; i < oci->programs_len; i++) {
        discovered_done(&oci->programs[i].found);
        free(oci->programs[i].path);
        free(oci->programs[i].handler);
    }
    free(oci->programs);
    free(oci->conmon);
    strv_free(oci->cdi_dirs);
    for (size_t i = 0; i < oci->handlers_len; i++)
        free((char *)(uintptr_t)oci->handlers[i].name);
    free(oci->handlers);
    free(oci->state_dir);
    free(oci->small_ns);
    free(oci->app_armor_failure);
    strv_free(oci->masked_paths);
    if (oci->small_ns_fd >= 0)
        (void)close(oci->small_ns_fd);
    free(oci);
}

/* ---- a view of the mounts ---- */

/*
 * crun takes a tree with both versions of cgroups for a mistake ("cgroups in hybrid mode not supported"), although
 * the second holds no controller that it needs. Where it calls create (nowhere else) it therefore gets a view of
 * the mounts in which /sys/fs/cgroup/unified is an ordinary folder. It makes groups there all the same, so that folder
 * can be written to, even where /sys/fs/cgroup cannot: in containers.
 *
 * Only /sys/fs/cgroup is cut off from ours; the rest stays in the same peer groups, so that what is mounted later,
 * on either side, is seen on the other (volumes with Bidirectional propagation included).
 */

#define CGROUP_ROOT "/sys/fs/cgroup"
#define UNIFIED     CGROUP_ROOT "/unified"

static int mount_view_in_child(void *arg)
{
    int *ret_fd = arg;

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, CGROUP_ROOT, NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        umount2(UNIFIED, MNT_DETACH) < 0 ||
        mount("tmpfs", UNIFIED, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=755") < 0)
        return -errno;
    *ret_fd = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    return *ret_fd < 0 ? -errno : 0;
}

/* Where there is no such tree, *ret_fd stays as it is. */
static int mount_view_new(int *ret_fd, struct err *err)
{
    struct statfs root, unified;
    int fd = -1, result = 0;

    if (statfs(CGROUP_ROOT, &root) < 0 || root.f_type != TMPFS_MAGIC || statfs(UNIFIED, &unified) < 0 ||
        unified.f_type != CGROUP2_SUPER_MAGIC)
        return 0;
    effect("mount view");
    if (proc_call(mount_view_in_child, &fd, &result, err) < 0)
        return err->code;
    if (result < 0)
        return err_errno(err, -result, "make a mount namespace without version 2 of cgroups in " UNIFIED);
    *ret_fd = fd;
    return 0;
}

/* ---- the default profile of AppArmor ---- */

#define LOAD_DEADLINE_MS 30000

/* A later rule does not undo an earlier one, so what may be written is said by denying all names that differ from
 * it. */
const char app_armor_text[] = "profile " APP_ARMOR_DEFAULT " flags=(attach_disconnected,mediate_deleted) {\n"
                              "  file,\n  network,\n  capability,\n  umount,\n"
                              "  deny mount,\n"
                              "  signal (send,receive) peer=" APP_ARMOR_DEFAULT ",\n"
                              "  signal (receive) peer=unconfined,\n"
                              "  signal (receive) peer=crun,\n"
                              "  signal (receive) peer=runc,\n"
                              "  ptrace (trace,tracedby,read,readby) peer=" APP_ARMOR_DEFAULT ",\n"
                              /* of /proc: processes, and sys/kernel/shm* */
                              "  deny /proc/* w,\n"
                              "  deny /proc/[^1-9s]*/** w,\n"
                              "  deny /proc/s[^y]*/** w,\n"
                              "  deny /proc/sy[^s]*/** w,\n"
                              "  deny /proc/sys/[^k]** w,\n"
                              "  deny /proc/sys/k[^e]** w,\n"
                              "  deny /proc/sys/kernel/[^s]** w,\n"
                              "  deny /proc/sys/kernel/s[^h]** w,\n"
                              "  deny /proc/{kcore,sysrq-trigger} rwklx,\n"
                              /* of /sys: fs/cgroup */
                              "  deny /sys/[^f]*/** wklx,\n"
                              "  deny /sys/f[^s]*/** wklx,\n"
                              "  deny /sys/fs/[^c]*/** wklx,\n"
                              "  deny /sys/fs/c[^g]*/** wklx,\n"
                              "  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwklx,\n"
                              "}\n";

int app_armor_choose(const struct rt_security *security, bool loaded, const char **ret, struct err *err)
{
    enum rt_app_armor kind = security->app_armor;

    *ret = NULL;
    if (!loaded && (kind == RT_APP_ARMOR_RUNTIME_DEFAULT || kind == RT_APP_ARMOR_LOCALHOST))
        return err_set(err, -ENOTSUP, "apparmor is not supported");
    if (kind == RT_APP_ARMOR_LOCALHOST)
        *ret = security->app_armor_profile;
    else if (kind != RT_APP_ARMOR_UNCONFINED && loaded && !security->privileged)
        *ret = APP_ARMOR_DEFAULT;
    return 0;
}

/* What was loaded from this text since the boot, and is still there: the parser takes long. */
static bool app_armor_is_loaded(const char *path)
{
    AUTO(buf_done) struct buf loaded = BUF_INIT(sizeof(app_armor_text)), profiles = BUF_INIT(MIB);

    return file_read(AT_FDCWD, path, &loaded, NULL) == 0 && str_eq(buf_str(&loaded), app_armor_text) &&
           file_read(AT_FDCWD, APP_ARMOR_PROFILES, &profiles, NULL) == 0 &&
           strstr(buf_str(&profiles), APP_ARMOR_DEFAULT " (");
}

int app_armor_load(const char *parameter, const char *parser, const char *run_dir, bool *ret_loaded, struct err *err)
{
    AUTO(free) char *done = xasprintf("%s/apparmor", run_dir), *path = xasprintf("%s.new", done);
    AUTO(buf_done) struct buf said = BUF_INIT(LIMIT_PROC_CAPTURE_BYTES);
    const char *argv[] = { "apparmor_parser", "--replace", "--skip-cache", path, NULL };
    struct proc_spec spec = { .path = parser, .argv = argv };
    AUTO(buf_done) struct buf enabled = BUF_INIT(16);
    struct proc_exit exit;

    *ret_loaded = false;
    const int r = file_read(AT_FDCWD, parameter, &enabled, NULL);
    if (r < 0 && r != -ENOENT)
        return err_errno(err, -r, "read %s", parameter);
    if (buf_str(&enabled)[0] != 'Y')
        return 0;
    if (!parser)
        return err_set(err, -ENOENT, "install the package apparmor");
    *ret_loaded = app_armor_is_loaded(done);
    if (*ret_loaded)
        return 0;
    if (file_write_atomic(AT_FDCWD, path, app_armor_text, strlen(app_armor_text), 0600, 0, err) < 0)
        return err->code;
    effect("load profile");
    if (proc_run(&spec, LOAD_DEADLINE_MS, NULL, &said, &exit, err) < 0)
        return err_wrap(err, "%s", parser);
    if (exit.code != 0)
        return err_set(err, -EIO, "%s: %s", parser, buf_str(&said));
    *ret_loaded = true;
    return rename(path, done) < 0 ? err_errno(err, errno, "%s", done) : 0;
}

/* ---- start ---- */

static int find_program(struct oci *oci, const struct rt_oci_config *config, const struct rt_oci_handler *handler,
                        struct err *err)
{
    struct oci_program *p = &oci->programs[oci->programs_len++];

    *p = (struct oci_program){ .oci = oci, .handler = handler ? xstrdup(handler->name) : NULL };
    if (discover(handler ? handler->program : config->runtime, &p->found, err) < 0)
        return handler ? err_wrap(err, "the RuntimeClass handler \"%s\"", handler->name) : err->code;
    if (str_eq(p->found.name, "crun"))
        return rt_run_dir_pin_program(config->run_dir, p->handler, p->found.runtime, &p->path, err);
    p->path = xstrdup(p->found.runtime);
    return 0;
}

/* Linux 5.12: mounts are changed before they are seen. */
static bool launcher_can_run(const char *program, struct err *err)
{
    if (access(program, X_OK) < 0)
        (void)err_errno(err, errno, "%s", program);
    else if (mount_setattr(-1, "", 0, NULL, 0) < 0 && errno == ENOSYS)
        (void)err_set(err, -ENOSYS, "it needs Linux 5.12");
    return err->code == 0;
}

static int add_launcher(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    struct oci_program *p = &oci->programs[oci->programs_len++];

    *p = (struct oci_program){ .oci = oci, .handler = xstrdup(RT_OCI_LAUNCHER), .launches = true };
    p->found = (struct discovered){ .name = xstrdup(RT_OCI_LAUNCHER), .seccomp_program = true };
    oci->launches_by_default = config->launches_by_default;
    if (rt_run_dir_pin_program(config->run_dir, NULL, config->launcher, &p->path, err) < 0 ||
        launched_namespace_new(&oci->small_ns_fd, err) < 0)
        return err->code;
    oci->small_ns = xasprintf("/proc/%d/fd/%d", (int)getpid(), oci->small_ns_fd);
    return 0;
}

static int find_programs(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    struct err no_launcher = ERR_INIT;
    int r = discover_conmon(config->conmon, &oci->conmon, err);

    oci->programs = xcalloc(config->handlers_len + 2, sizeof(*oci->programs));
    if (r == 0 && config->launcher && launcher_can_run(config->launcher, &no_launcher)) {
        r = add_launcher(oci, config, err);
    } else if (r == 0 && config->launches_by_default && oci->warn) {
        AUTO(free)
        char *text = xasprintf("conmon and an OCI runtime run containers, not oarsman-run: %s", no_launcher.msg);
        oci->warn(oci->warn_user, text);
    }
    for (size_t i = 0; r == 0 && i < config->handlers_len; i++)
        r = find_program(oci, config, &config->handlers[i], err);
    return r < 0 ? r : find_program(oci, config, NULL, err);
}

static int start_supervisor(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    const struct oci_program *own = &oci->programs[oci->programs_len - 1];
    AUTO(free) struct rt_bundler *bundlers = xcalloc(oci->programs_len + 1, sizeof(*bundlers));
    bool crun = false;
    size_t n = 0;

    if (config->other) {
        bundlers[n] = *config->other;
        bundlers[n++].supervisor = oci->launches_by_default ? oci->programs[0].path : NULL;
    }
    for (size_t i = 0; i < oci->programs_len; i++) {
        struct oci_program *p = &oci->programs[i];
        bool is_crun = str_eq(p->found.name, "crun");

        bundlers[n++] = (struct rt_bundler){ .user = p,
                                             .runtime = p->path,
                                             .in_mount_ns = is_crun,
                                             .prepare = bundle_prepare,
                                             .make = bundle_make,
                                             .free = bundle_free,
                                             .unmake = bundle_unmake };
        if (p->launches) {
            bundlers[n - 1].supervisor = p->path;
            bundlers[n - 1].start = launched_start;
            bundlers[n - 1].leaves_files_only = true;
            bundlers[n - 1].unmake = bundle_unmake_launched;
        }
        /* crun moves the container into the groups that it makes, for which the kernel waits 10 ms. Who joins by itself
         * does not wait, with version 1. It also makes some that nobody can see, where both versions are mounted. */
        p->joins = is_crun && oci->programs[0].launches && oci->cgroups && rt_cgroups_version(oci->cgroups) == 1;
        crun = crun || is_crun;
    }
    struct rt_supervise_config supervise = {
        .name = BACKEND_NAME,
        .run_dir = config->run_dir,
        .conmon = oci->conmon,
        .runtime = own->path,
        .joiner = oci->programs[0].launches ? oci->programs[0].path : NULL,
        .cgroup_prefix = config->cgroup_prefix,
        .conmon_cgroup = config->conmon_cgroup,
        .cgroups = config->cgroups,
        .weights = own->found.weights,
        .sandboxes = config->sandboxes,
        .bundlers = bundlers,
        .bundlers_len = n,
    };

    if (crun && mount_view_new(&supervise.mount_ns_fd, err) < 0)
        return err->code;
    return rt_supervisor_new(oci->loop, &supervise, &oci->supervisor, err);
}

/* Linux 6.3: files in memory, such as a pod's secrets, can be mapped to other users; before, those on disks alone. */
static bool can_map_users(void)
{
    AUTO(close) int users_fd = -1;
    AUTO(close) int context_fd = fsopen("tmpfs", FSOPEN_CLOEXEC);
    AUTO(close) int mount_fd = -1;

    if (context_fd < 0 || proc_user_ns(65536, 65536, &users_fd, NULL) < 0 ||
        fsconfig(context_fd, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
        return false;
    mount_fd = fsmount(context_fd, FSMOUNT_CLOEXEC, 0);
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (uint64_t)users_fd };
    return mount_fd >= 0 && mount_setattr(mount_fd, "", AT_EMPTY_PATH, &attr, sizeof(attr)) == 0;
}

/* As with containerd, a node without the parser or without securityfs, or one that is itself a container, has no
 * AppArmor. On any other node no container runs without its profile. */
static void load_app_armor(struct oci *oci, const char *run_dir)
{
    AUTO(free) char *parser = discover_find("apparmor_parser");
    struct err err = ERR_INIT;

    if (app_armor_load(APP_ARMOR_PARAMETER, parser, run_dir, &oci->app_armor, &err) == 0 || oci->app_armor)
        return;
    const bool required = parser && path_exists(APP_ARMOR_FS) && str_empty(getenv("container"));
    AUTO(free)
    char *text = xasprintf("%s: %s",
                           required ? "cannot load the AppArmor profile " APP_ARMOR_DEFAULT
                                      " (fix the cause and restart the agent)"
                                    : "containers get no AppArmor profile",
                           err.msg);

    if (oci->warn)
        oci->warn(oci->warn_user, text);
    if (required)
        oci->app_armor_failure = TAKE_PTR(text);
}

/* The throttling counters of the processors are a side channel. The kubelet masks them where they exist. */
static int find_masked_paths(struct oci *oci, struct err *err)
{
    glob_t found;
    const int r = glob("/sys/devices/system/cpu/cpu[0-9]*/thermal_throttle", 0, NULL, &found);

    if (r == 0)
        oci->masked_paths = strv_copy((const char *const *)found.gl_pathv);
    globfree(&found);
    return r == 0 || r == GLOB_NOMATCH ? 0 : err_set(err, -EIO, "cannot list /sys/devices/system/cpu");
}

static int oci_start(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    AUTO(free) char *layers = xasprintf("%s/containers", config->state_dir);
    int r = find_programs(oci, config, err);

    if (r == 0)
        r = own_power_read(&oci->own, err);
    if (r == 0)
        r = path_mkdirs(layers, 0700, err);
    if (r == 0)
        r = start_supervisor(oci, config, err);
    if (r == 0)
        r = find_masked_paths(oci, err);
    if (r == 0)
        load_app_armor(oci, config->run_dir);
    return r;
}

static void list_handlers(struct oci *oci, const char *const *others)
{
    const char *own = oci->programs[oci->programs_len - 1].found.name;
    const char *first = oci->launches_by_default ? RT_OCI_LAUNCHER : own; /* what runs pods that ask for none */
    bool users = can_map_users();
    struct rt_handler *h;

    oci->handlers = h = xcalloc(3 + oci->programs_len + strv_len((char *const *)(uintptr_t)others), sizeof(*h));
    *h++ = (struct rt_handler){ .name = xstrdup(""), .recursive_readonly_mounts = true, .user_namespaces = users };
    *h++ = (struct rt_handler){ .name = xstrdup(first), .recursive_readonly_mounts = true, .user_namespaces = users };
    if (first != own)
        *h++ = (struct rt_handler){ .name = xstrdup(own), .recursive_readonly_mounts = true, .user_namespaces = users };
    for (size_t i = 0; i + 1 < oci->programs_len; i++) {
        const struct oci_program *p = &oci->programs[i];
        bool known = p->launches || str_eq(p->found.name, "crun") || str_eq(p->found.name, "runc");

        if (!str_eq(p->handler, own) && !str_eq(p->handler, first)) /* else it is there, and stands for this program */
            *h++ = (struct rt_handler){ .name = xstrdup(p->handler),
                                        .recursive_readonly_mounts = known,
                                        .user_namespaces = users && known };
    }
    for (size_t i = 0; others && others[i]; i++)
        *h++ = (struct rt_handler){ .name = xstrdup(others[i]), .recursive_readonly_mounts = true, .wasm = true };
    /* With containerd, "runc" is the handler of the default runtime, whatever program that is. */
    oci->runc_is_default = !rt_handlers_have(oci->handlers, (size_t)(h - oci->handlers), "runc");
    if (oci->runc_is_default)
        *h++ =
            (struct rt_handler){ .name = xstrdup("runc"), .recursive_readonly_mounts = true, .user_namespaces = users };
    oci->handlers_len = (size_t)(h - oci->handlers);
}

int rt_oci_new(struct loop *loop, const struct rt_oci_config *config, struct rt_runtime **ret, struct err *err)
{
    struct oci *oci = NEW(struct oci);
    int r;

    oci->loop = loop;
    oci->small_ns_fd = -1;
    oci->state_dir = xstrdup(config->state_dir);
    oci->cdi_dirs = config->cdi_dirs ? strv_copy(config->cdi_dirs) : NULL;
    oci->cgroups = config->cgroups;
    oci->oom_group = config->oom_group;
    oci->sandboxes = config->sandboxes;
    oci->network = config->network;
    oci->source = config->source;
    oci->warn = config->warn;
    oci->warn_user = config->warn_user;
    r = oci_start(oci, config, err);
    if (r < 0) {
        oci_free(&oci->runtime);
        return r;
    }
    list_handlers(oci, config->other ? config->other_handlers : NULL);
    oci->runtime = (struct rt_runtime){
        .name = BACKEND_NAME,
        .version = OARSMAN_VERSION,
        .images = config->images,
        .sandboxes = config->sandboxes,
        .containers = rt_supervisor_containers(oci->supervisor),
        .handlers = oci->handlers,
        .handlers_len = oci->handlers_len,
        .health = oci_health,
        .set_events = oci_set_events,
        .free = oci_free,
    };
    *ret = &oci->runtime;
    return 0;
}

int rt_oci_check_programs(const char *conmon, const char *runtime, struct err *err)
{
    AUTO(discovered_done) struct discovered found = { .runtime = NULL };
    AUTO(free) char *path = NULL;

    if (discover_conmon(str_empty(conmon) ? NULL : conmon, &path, err) < 0)
        return err->code;
    return discover(str_empty(runtime) ? NULL : runtime, &found, err);
}
