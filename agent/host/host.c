/* SPDX-License-Identifier: Apache-2.0 */
#include "host/host.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "backends.h"
#include "base/boot_id.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/work.h"
#include "cgroup/cgroup.h"
#include "cgroup_root.h"
#include "delegation.h"
#include "host/place.h"
#include "image/image.h"
#include "network/network.h"
#include "oci/oci.h"
#include "sandbox/run_dir.h"
#include "sandbox/sandbox.h"
#include "sandbox/usage.h"
#include "selinux_labels/policy.h"
#include "wasm/backend.h"
#include "wasm/cache.h"

/* Files of the run folder. */
#define SHARED_NOTE "root-is-shared"

enum { LOCK_TRIES = 100 };

struct host {
    struct loop *loop;
    struct list works; /* that may be under way */
    struct config_warn warn;
    const struct config *config;
    int place_fd;   /* shows other processes that this place is taken */
    int run_dir_fd; /* locks the run directory */
    struct write_retry registration, run_files;
    char *run_dir, *root_dir, *cgroup_prefix, *layers_dir;
    bool delegated;   /* cgroup_prefix is a unit of systemd's */
    bool root_shared; /* we have made mounts below root_dir shared */
    bool guest;       /* root_dir is ours alone */
    struct rt_images *images;
    struct rt_cgroups *cgroups;
    struct rt_network *network;
    struct rt_sandboxes *sandboxes;
    struct host_backends backends;
    struct rt_runtime *runtime;    /* This is the router, or else the built-in backend. */
    struct wasm_cache *wasm_cache; /* this and the next: NULL: this node runs no WebAssembly */
    struct wasm_backend *wasm;
};

static char program_dir[PATH_MAX];

int host_find_programs(struct err *err)
{
    char self[PATH_MAX] = "";

    if (program_dir[0])
        return 0;
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) < 0)
        return err_errno(err, errno, "read the link /proc/self/exe");
    const char *slash = strrchr(self, '/');
    memcpy(program_dir, self, slash ? (size_t)(slash + 1 - self) : 0);
    return 0;
}

char *host_program(const char *name)
{
    return xasprintf("%s%s", program_dir, name);
}

static struct rt_strings strings_of(char **v)
{
    return (struct rt_strings){ .items = (const char *const *)v, .len = strv_len(v) };
}

/* Handlers are configured, and the programs lie beside this one. */
static bool runs_wasm(const struct config *config)
{
    AUTO(free) char *program = host_program("oarsman-wasm");
    AUTO(free) char *compile = host_program("oarsman-wasm-compile");

    return strv_len(config->wasm_handlers) > 0 && path_presence(program, NULL) != PATH_ABSENT &&
           path_presence(compile, NULL) != PATH_ABSENT;
}

static void log_image_warning(const char *message)
{
    if (log_is_news(clock_boot_ms(), "images %s", message))
        log_warn("images", "an image source reported a problem", "problem=" LOG_Q, LOG_QUOTE(message));
}

int host_open_images(struct loop *loop, const struct config *config, bool read_only, struct rt_images **ret,
                     struct err *err)
{
    const int found = host_find_programs(err);

    if (found < 0)
        return found;
    if (selinux_policy_load(err) < 0)
        return err->code;
    if (boot_id_check(err) < 0) /* Every user of records opens the image store first. */
        return err->code;
    AUTO(free) char *root = xasprintf("%s/images", config->state_dir);
    AUTO(free) char *unpack = host_program("oarsman-unpack");
    const struct rt_strings plain_http = strings_of(config->insecure_registries);
    const struct rt_strings hosts_dirs = strings_of(config->registry_hosts_dirs);
    struct rt_platform platforms[1 + RT_PLATFORMS_WASM_NR] = { rt_platform_native() };
    const struct rt_images_opts opts = {
        .root = root,
        .unpack_path = unpack,
        .plain_http = &plain_http,
        .certs_dir = str_empty(config->registry_certs_dir) ? NULL : config->registry_certs_dir,
        .platforms = platforms,
        .platforms_len = runs_wasm(config) ? ARRAY_LEN(platforms) : 1,
        .local_modules = config->wasm_local_modules,
        .read_only = read_only,
        .pulls_max = config->serialize_image_pulls ? 1 : (unsigned)config->max_parallel_image_pulls,
        .pulls_per_second = config->registry_pull_qps,
        .pulls_burst = config->registry_burst,
        .hosts_dirs = &hosts_dirs,
        .warn = log_image_warning,
        .containerd_content_dir = str_empty(config->containerd_content_dir) ? NULL : config->containerd_content_dir,
        .verifier_dir = str_empty(config->image_verifier_dir) ? NULL : config->image_verifier_dir,
        .pull_memory_bytes = (uint64_t)config->image_pull_memory_bytes,
        .limits = {
            .layer_bytes = (uint64_t)config->image_max_layer_bytes,
            .layer_entries = (uint64_t)config->image_max_layer_entries,
            .layers = (uint64_t)config->image_max_layers,
            .config_bytes = (uint64_t)config->image_max_config_bytes,
            .min_free_bytes = (uint64_t)config->image_min_free_bytes,
            .progress_timeout_ms = (uint64_t)config->image_progress_timeout_ms,
        },
        .layer_format = str_eq(config->image_layer_format, "erofs")        ? RT_LAYERS_EROFS
                        : str_eq(config->image_layer_format, "erofs-loop") ? RT_LAYERS_EROFS_LOOP
                        : str_eq(config->image_layer_format, "directory")  ? RT_LAYERS_DIRECTORY
                                                                           : RT_LAYERS_AUTO,
    };

    memcpy(&platforms[1], rt_platforms_wasm, sizeof(rt_platforms_wasm));
    return rt_images_open(loop, &opts, ret, err);
}

static int choose_cgroup_prefix(struct host *h, const struct config *config, struct err *err)
{
    AUTO(free) char *cgroup = NULL;

    if (cgroup_root_choose(config, &h->warn, &cgroup, err) < 0)
        return err->code;
    h->delegated = str_has_suffix(cgroup, "/" DELEGATION_UNIT);
    h->cgroup_prefix = str_eq(cgroup, "/") ? NULL : TAKE_PTR(cgroup);
    return 0;
}

static int open_cgroups(struct host *h, const struct config *config, struct err *err)
{
    AUTO(free) char *records = xasprintf("%s/cgroups", config->run_dir);
    const struct rt_cgroups_config c = { .prefix = h->cgroup_prefix, .record_dir = records };

    if (path_mkdirs(records, 0700, err) < 0)
        return err->code;
    if (rt_cgroups_open(&c, &h->cgroups, err) < 0)
        return err->code;
    if (rt_cgroups_version(h->cgroups) == 1 && str_eq(config->single_process_oom_kill, "false"))
        return err_set(err, -EINVAL,
                       "invalid configuration: singleProcessOOMKill must not be explicitly set to false when using "
                       "cgroup v1");
    return 0;
}

int64_t host_pods_memory(const struct host *h, const char *group)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct rt_usage_group all = rt_usage_parent(h->cgroups, rt_usage_has_slices(h->runtime), group, arena, false);

    return all.known ? (int64_t)all.used.memory_working_set_bytes : -1;
}

struct memory_alarm {
    struct work work;
    const struct rt_cgroups *cgroups;
    const char *group;
    int64_t bytes;
    int fd;
    void (*fn)(void *user, int fd);
    void *user;
};

static int set_memory_alarm(void *request, struct err *err)
{
    struct memory_alarm *a = request;

    a->fd = rt_cgroup_memory_alarm(a->cgroups, a->group, a->bytes, err);
    return a->fd < 0 ? a->fd : 0;
}

static void on_memory_alarm_set(void *user, const struct err *err)
{
    struct memory_alarm *a = user;

    if (err)
        log_info("agent", "the kernel does not report when pods run out of memory; polling instead", "error=" LOG_Q,
                 LOG_QUOTE(err->msg));
    else
        a->fn(a->user, a->fd);
}

void host_alarm_pods_memory(struct host *h, const char *group, int64_t bytes, void (*fn)(void *user, int fd),
                            void *user)
{
    struct memory_alarm *a = work_new(sizeof(*a));

    a->cgroups = h->cgroups;
    a->group = arena_strdup(a->work.arena, group);
    a->bytes = bytes;
    a->fn = fn;
    a->user = user;
    list_push_back(&h->works, &a->work.node);
    work_start(&a->work, h->loop, WORKER_RUNTIME, set_memory_alarm, on_memory_alarm_set, a);
}

const char *host_cgroup_prefix(const struct host *h)
{
    return h->cgroup_prefix;
}

char *host_cpuset_dir(const struct host *h)
{
    return h->cgroups ? rt_cgroup_cpuset_dir(h->cgroups, "/kubepods") : NULL;
}

bool host_has_cgroup_v2(const struct host *h)
{
    return h->cgroups && rt_cgroups_version(h->cgroups) == 2;
}

int host_limit_group(const char *group, const struct rt_resources *limits, struct err *err)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *all = NULL;
    AUTO(free) char *path = xasprintf("%s%s", group[0] == '/' ? "" : "/", group);

    return rt_cgroups_open(&(struct rt_cgroups_config){ .prefix = NULL }, &all, err) < 0
               ? err->code
               : rt_cgroup_update(all, path, limits, err);
}

static int open_network(struct host *h, struct loop *loop, const struct config *config, struct err *err)
{
    bool bridge = str_eq(config->network_mode, "bridge");
    AUTO(free) char *attachments = host_attachments_dir(config);
    const struct rt_network_config c = {
        .mode = bridge ? RT_NETWORK_BRIDGE : RT_NETWORK_CNI,
        .bridge = config->bridge_name,
        .mtu = (unsigned)config->bridge_mtu,
        .non_masquerade_cidrs = strings_of(config->bridge_non_masquerade_cidrs),
        .guest = config->guest,
        .cidr = !str_empty(config->bridge_cidr) ? config->bridge_cidr
                : !str_empty(config->pod_cidr)  ? config->pod_cidr
                                                : NULL,
        .cni_conf_dir = config->cni_conf_dir,
        .cni_bin_dirs = strings_of(config->cni_bin_dirs),
        .cgroup_prefix = h->cgroup_prefix,
        .record_dir = attachments,
        .netns_dir = "/var/run/netns",
    };

    return rt_network_new(loop, &c, &h->network, err);
}

static int open_sandboxes(struct host *h, struct loop *loop, const struct config *config, struct err *err)
{
    AUTO(free) char *installed = host_program("oarsman-pause");
    AUTO(free) char *pause = NULL;

    if (path_presence(installed, NULL) != PATH_ABSENT &&
        rt_run_dir_pin_program(config->run_dir, NULL, installed, &pause, err) < 0)
        return err->code;
    const struct rt_sandboxes_config c = {
        .name = "oarsman", .run_dir = config->run_dir, .pause = pause, .network = h->network, .cgroups = h->cgroups
    };

    return rt_sandboxes_new(loop, &c, &h->sandboxes, err);
}

/* Passes image data from the image store to the backend. */
static int find_image(void *user, const char *image_id, struct arena *arena, struct rt_oci_image *ret, struct err *err)
{
    struct host *h = user;
    const struct rt_image_detail *d = rt_images_get(h->images, image_id);
    void *run = NULL;

    if (!d)
        return err_set(err, -ENOENT, "image %s is not on this node", image_id);
    (void)json_copy(&rt_image_run_type, &d->run, 0, arena, &run);
    *ret = (struct rt_oci_image){ .lowerdirs = rt_strings_copy(arena, &d->lower_dirs), .run = run };
    return arena_failed(arena) ? err_set(err, -E2BIG, "image %s: its configuration is too large", image_id) : 0;
}

#define DIGEST_CHARS 71 /* "sha256:" and 64 digits */

/* For the collection of compiled modules, which go with their images. identity: a blob's digest, or an image's id with
 * the path of a file in it (wasm/artifact.h). */
static bool is_used(void *user, const char *identity)
{
    struct rt_images *images = user;
    AUTO(free) char *digest = xstrndup(identity, DIGEST_CHARS);

    return strlen(identity) > DIGEST_CHARS ? rt_images_get(images, digest) != NULL
                                           : rt_images_have_blob(images, digest);
}

/* oarsman-wasm executes this program from its own directory. Without it, only the containers that need it fail. */
static int pin_wasm_database_program(const struct config *config, struct err *err)
{
    AUTO(free) char *installed = host_program("oarsman-wasm-db");
    AUTO(free) char *pinned = NULL;

    if (path_presence(installed, NULL) == PATH_ABSENT)
        return 0;
    return rt_run_dir_pin_program(config->run_dir, NULL, installed, &pinned, err);
}

static int open_wasm(struct host *h, struct loop *loop, const struct config *config, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/wasm", config->state_dir);
    AUTO(free) char *compile = host_program("oarsman-wasm-compile");
    AUTO(free) char *installed = host_program("oarsman-wasm");
    AUTO(free) char *program = NULL;
    AUTO(free) char *unpack = host_program("oarsman-unpack");
    const struct wasm_cache_config cache = { .dir = dir,
                                             .compile = compile,
                                             .cgroups = h->cgroups,
                                             .memory_max_bytes = (uint64_t)config->wasm_compile_bytes,
                                             .deadline_ms = config->wasm_compile_ms,
                                             .text_format = config->wasm_text_format };

    if (!runs_wasm(config))
        return 0;
    if (rt_run_dir_pin_program(config->run_dir, NULL, installed, &program, err) < 0 ||
        pin_wasm_database_program(config, err) < 0 || wasm_cache_open(loop, &cache, &h->wasm_cache, err) < 0)
        return err_wrap(err, "WebAssembly");
    const struct wasm_backend_config backend = { .program = program,
                                                 .compile = compile,
                                                 .unpack = unpack,
                                                 .state_dir = config->state_dir,
                                                 .handlers = (const char *const *)config->wasm_handlers,
                                                 .text_format = config->wasm_text_format,
                                                 .cgroups = h->cgroups,
                                                 .cache = h->wasm_cache,
                                                 .images = h->images };
    if (wasm_backend_new(loop, &backend, &h->wasm, err) < 0)
        return err_wrap(err, "WebAssembly");
    wasm_cache_collect(h->wasm_cache, is_used, h->images);
    wasm_backend_renew(h->wasm);
    return 0;
}

/* Who names a program that does its work wants that. */
static bool wants_oarsman_run(const struct config *c)
{
    return str_empty(c->runtime_handler) ? str_empty(c->runtime_path) && str_empty(c->conmon_path)
                                         : str_eq(c->runtime_handler, RT_OCI_OWN_HANDLER);
}

static int open_runtime(struct host *h, struct loop *loop, const struct config *config, struct err *err)
{
    const struct rt_bundler wasm = h->wasm ? wasm_backend_bundler(h->wasm) : (struct rt_bundler){ .user = NULL };
    AUTO(free) struct rt_oci_handler *handlers = xcalloc(config->runtime_handlers.len + 1, sizeof(*handlers));
    size_t handlers_len = 0;

    for (size_t i = 0; i < config->runtime_handlers.len; i++)
        if (!str_has_prefix(config->runtime_handlers.items[i].value, CONFIG_CRI_SCHEME))
            handlers[handlers_len++] = (struct rt_oci_handler){ .name = config->runtime_handlers.items[i].key,
                                                                .program = config->runtime_handlers.items[i].value };
    AUTO(free) char *oarsman_run = host_program("oarsman-run");
    const struct rt_oci_config c = {
        .cdi_dirs = (const char *const *)config->cdi_dirs,
        .handlers = handlers,
        .handlers_len = handlers_len,
        .other = h->wasm ? &wasm : NULL,
        .other_handlers = (const char *const *)config->wasm_handlers,
        .run_dir = config->run_dir,
        .state_dir = config->state_dir,
        .conmon = str_empty(config->conmon_path) ? NULL : config->conmon_path,
        .runtime = str_empty(config->runtime_path) ? NULL : config->runtime_path,
        .oarsman_run = oarsman_run,
        .oarsman_run_is_default = wants_oarsman_run(config),
        .cgroup_prefix = h->cgroup_prefix,
        .conmon_cgroup = "/oarsman-conmon",
        .cgroups = h->cgroups,
        .oom_group = !str_eq(config->single_process_oom_kill, "true"),
        .network = h->network,
        .sandboxes = h->sandboxes,
        .images = h->images,
        .source = { .user = h, .find = find_image },
        .warn = h->warn.fn,
        .warn_user = h->warn.user,
    };

    if (rt_oci_new(loop, &c, &h->runtime, err) < 0)
        return err->code;
    h->runtime->images_dir = config->state_dir;
    h->runtime->layers_dir = h->layers_dir = xasprintf("%s/containers", config->state_dir);
    h->backends.builtin = h->runtime;
    if (host_backends_open(&h->backends, loop, config, h->cgroups, err) < 0)
        return err->code;
    if (h->backends.router)
        h->runtime = h->backends.router;
    return 0;
}

static int record_shared_root(const struct host *h, struct err *err)
{
    AUTO(free) char *note = xasprintf("%s/" SHARED_NOTE, h->run_dir);

    return path_presence(note, NULL) == PATH_PRESENT ? 0 : file_write_atomic(AT_FDCWD, note, "", 0, 0600, 0, err);
}

/* The mount is recorded as ours before it is made, so that it can be removed after a kill. If the run directory is
 * full, write_run_files() records it later. A guest's folder is its own. */
static int share_root(struct host *h, const struct config *config, struct err *err)
{
    AUTO(free) char *note = xasprintf("%s/" SHARED_NOTE, config->run_dir);
    const int presence = path_presence(note, err);
    const int shared = presence < 0 ? presence : rt_run_dir_check_shared(h->root_dir, err);
    bool made;

    if (shared < 0)
        return shared;
    h->root_shared = presence == PATH_PRESENT || !shared || config->guest;
    if (h->root_shared && record_shared_root(h, err) < 0 && !state_file_disk_refuses(err->code))
        return err->code;
    err_clear(err);
    return shared ? 0 : rt_run_dir_share(h->root_dir, &made, err);
}

static int write_run_files(struct write_retry *retry, struct err *err)
{
    const struct host *h = container_of(retry, struct host, run_files);

    if (cgroup_root_save(h->run_dir, str_or(h->cgroup_prefix, "/"), err) < 0)
        return err->code;
    return h->root_shared ? record_shared_root(h, err) : 0;
}

static int write_registration(struct write_retry *retry, struct err *err)
{
    struct host *h = container_of(retry, struct host, registration);

    return host_place_take(HOST_PLACES_DIR, h->config, &h->place_fd, err);
}

/* The lock on the registration keeps other processes away, but a full disk may not have allowed creating that file.
 * A child between fork and exec holds its parent's lock for a moment longer than the parent lives. */
static int lock_run_dir(struct host *h, struct err *err)
{
    static const struct timespec pause = { .tv_nsec = 10 * 1000 * 1000L };
    int r = file_hold(h->run_dir, true, &h->run_dir_fd);

    for (int i = 0; i < LOCK_TRIES && r == -EBUSY; i++) {
        (void)nanosleep(&pause, NULL);
        r = file_hold(h->run_dir, true, &h->run_dir_fd);
    }
    if (r == -EBUSY)
        return err_set(err, r, "--run-dir %s: another process runs pods there", h->run_dir);
    return r < 0 ? err_errno(err, -r, "lock %s", h->run_dir) : 0;
}

static int open_run_dir(struct host *h, struct err *err)
{
    if (rt_run_dir_prepare(h->run_dir, err) < 0)
        return err->code;
    AUTO(free) char *first_file = xasprintf("%s/cgroups", h->run_dir);
    if (path_presence(first_file, NULL) == PATH_ABSENT && rt_run_dir_cover_if_full(h->run_dir, err) < 0)
        return err->code;
    return lock_run_dir(h, err);
}

static int open_parts(struct host *h, struct loop *loop, const struct config *config, struct err *err)
{
    if (config->guest && !host_has_pods(config)) { /* left by a guest that ended with the machine */
        rt_run_dir_unshare(h->root_dir);
        if (path_remove_tree(h->root_dir, err) < 0)
            return err->code;
    }
    if (choose_cgroup_prefix(h, config, err) < 0 || share_root(h, config, err) < 0 ||
        write_retry_start(&h->run_files, loop, "files of the run directory", write_run_files, err) < 0 ||
        path_mkdirs(config->state_dir, 0711, err) < 0 || host_open_images(loop, config, false, &h->images, err) < 0 ||
        open_cgroups(h, config, err) < 0 || open_network(h, loop, config, err) < 0 ||
        open_sandboxes(h, loop, config, err) < 0 || open_wasm(h, loop, config, err) < 0)
        return err->code;
    return open_runtime(h, loop, config, err);
}

int host_open(struct loop *loop, const struct config *config, const struct config_warn *warn, struct host **ret,
              struct err *err)
{
    AUTO(host_close) struct host *h = NEW(struct host);

    h->loop = loop;
    list_init(&h->works);
    h->warn = *warn;
    h->run_dir = xstrdup(config->run_dir);
    h->root_dir = xstrdup(config->root_dir);
    h->config = config;
    h->place_fd = h->run_dir_fd = -1;
    h->guest = config->guest;
    if (selinux_policy_load(err) < 0)
        return err->code;
    if (selinux_policy_lacks_module())
        warn->fn(warn->user,
                 "SELinux is enabled, but oarsman's policy module is not active, so oarsman labels no containers");
    if (write_retry_start(&h->registration, loop, "registration in " HOST_PLACES_DIR, write_registration, err) < 0)
        return err->code;
    if (open_run_dir(h, err) < 0) {
        if (err->code != -EBUSY && !host_has_pods(config))
            host_place_forget(HOST_PLACES_DIR, config->run_dir);
        return err->code;
    }
    if (open_parts(h, loop, config, err) < 0) {
        if (!host_has_pods(config))
            host_remove(TAKE_PTR(h)); /* A failed start leaves nothing behind. */
        return err->code;
    }
    *ret = TAKE_PTR(h);
    return 0;
}

struct host *host_close(struct host *h)
{
    if (!h)
        return NULL;
    works_forget(&h->works);
    write_retry_stop(&h->registration);
    write_retry_stop(&h->run_files);
    host_backends_close(&h->backends);
    rt_images_close(h->images); /* turns the loop, so all that others have put on it must be there still */
    wasm_backend_free(h->wasm);
    wasm_cache_free(h->wasm_cache);
    rt_sandboxes_free(h->sandboxes);
    rt_network_free(h->network);
    host_backends_done(&h->backends);
    rt_cgroups_free(h->cgroups);
    cleanup_close(&h->place_fd);
    cleanup_close(&h->run_dir_fd);
    free(h->run_dir);
    free(h->root_dir);
    free(h->cgroup_prefix);
    free(h->layers_dir);
    free(h);
    return NULL;
}

enum { CGROUP_REMOVE_MS = 300 };

static int remember_path(const char *path, void *user)
{
    strv_push(user, path);
    return 0;
}

static int longest_first(const void *a, const void *b)
{
    size_t la = strlen(*(char *const *)a), lb = strlen(*(char *const *)b);
    return la < lb ? 1 : la > lb ? -1 : 0;
}

/* All recorded groups, the deepest first: a parent goes when its children have. Another process of our kind may use the
 * same groups: no pod of ours is left, so whatever still runs there belongs to that process. */
static int remove_cgroups(struct host *h, struct err *err)
{
    AUTO(strv_free) char **paths = strv_new();

    if (rt_cgroup_each_recorded(h->cgroups, remember_path, &paths, err) < 0)
        return err->code;
    qsort(paths, strv_len(paths), sizeof(*paths), longest_first);
    for (char **path = paths; *path; path++)
        if (rt_cgroup_remove_unused(h->cgroups, *path, CGROUP_REMOVE_MS, err) < 0)
            return err->code;
    return 0;
}

/* The group that all of ours lie in is not ours to record, but it is empty now; so may be the one around it. */
static int remove_cgroup_prefix(const struct host *h, struct err *err)
{
    AUTO(rt_cgroups_free) struct rt_cgroups *all = NULL;
    const struct rt_cgroups_config config = { .prefix = NULL };

    if (!h->cgroup_prefix)
        return 0;
    if (h->delegated)
        return delegation_release(err);
    if (rt_cgroups_open(&config, &all, err) < 0)
        return err->code;
    AUTO(free) char *around = xstrndup(h->cgroup_prefix, (size_t)(strrchr(h->cgroup_prefix, '/') - h->cgroup_prefix));
    if (rt_cgroup_remove_unused(all, h->cgroup_prefix, CGROUP_REMOVE_MS, err) < 0)
        return err->code;
    return str_empty(around) ? 0 : rt_cgroup_remove_unused(all, around, 0, err);
}

/* Programs are pinned there by mounts (rt_run_dir_pin_program()), which outlive a run directory that was a mount
 * before. */
static int unpin_program(int dirfd, const char *name, void *user)
{
    AUTO(free) char *path = xasprintf("%s/bin/%s", (const char *)user, name);

    (void)dirfd;
    rt_run_dir_unshare(path);
    return 0;
}

/* Removes known names alone: the folder that was given as run folder may hold other things. */
static int remove_run_dir(const char *run_dir, struct err *err)
{
    static const char *const parts[] = { "bin",       "containers",    "exits",          "network",
                                         "pods",      "sandboxes",     "state",          "oarsman.sock",
                                         SHARED_NOTE, HOST_ROUTES_DIR, HOST_BACKENDS_DIR };
    AUTO(free) char *bin = xasprintf("%s/bin", run_dir);
    int r = rt_run_dir_remove(run_dir, err);

    (void)path_each(bin, unpin_program, (void *)(uintptr_t)run_dir, NULL);
    for (size_t i = 0; i < ARRAY_LEN(parts) && r == 0; i++) {
        AUTO(free) char *path = xasprintf("%s/%s", run_dir, parts[i]);
        r = path_remove_tree(path, err);
    }
    /* A record stays as long as its cgroup does, so that the next start or a reset removes that. */
    AUTO(free) char *records = xasprintf("%s/cgroups", run_dir);
    if (rmdir(records) == 0 || errno == ENOENT)
        cgroup_root_forget(run_dir);
    (void)rmdir(run_dir);
    return r;
}

struct host *host_remove(struct host *h)
{
    struct err err = ERR_INIT;

    if (!h)
        return NULL;
    AUTO(free) char *run_dir = xstrdup(h->run_dir);
    AUTO(free) char *attachments = host_attachments_dir(h->config);
    AUTO(free) char *shared = h->root_shared ? xstrdup(h->root_dir) : NULL;
    AUTO(close) int place_fd = TAKE_FD(h->place_fd); /* nobody takes the place before all is gone */
    (void)place_fd;
    bool guest = h->guest && shared;
    const struct config_warn warn = h->warn;
    if (h->network && rt_network_uninstall(h->network, &err) < 0)
        warn.fn(warn.user, err.msg);
    AUTO(free) char *records = xasprintf("%s/cgroups", run_dir);
    if (h->cgroups &&
        (remove_cgroups(h, &err) < 0 || path_remove_tree(records, &err) < 0 || remove_cgroup_prefix(h, &err) < 0))
        warn.fn(warn.user, err.msg);
    host_close(h);
    if (shared && !guest)
        rt_run_dir_unshare(shared);
    /* What still holds it for a moment does not keep it: no other process has this folder. */
    if (guest && (rt_run_dir_remove(shared, &err) < 0 || path_remove_tree(shared, &err) < 0))
        warn.fn(warn.user, err.msg);
    if (remove_run_dir(run_dir, &err) < 0)
        warn.fn(warn.user, err.msg);
    /* The registration stays as long as an attachment does, so that "oarsman reset" finds that. */
    if (!(rmdir(attachments) < 0 && errno == ENOTEMPTY) && !err.code)
        host_place_forget(HOST_PLACES_DIR, run_dir);
    return NULL;
}

struct rt_runtime *host_runtime(struct host *h)
{
    return h->runtime;
}

struct host_compilations host_compilations(const struct host *h)
{
    struct wasm_cache_counters c = { .hits = 0 };

    if (h->wasm_cache)
        c = wasm_cache_counters(h->wasm_cache);
    return (
        struct host_compilations){ .hits = c.hits, .done = c.compilations, .failed = c.failures, .version = c.version };
}

bool host_has_image(struct host *h, const char *image)
{
    return rt_images_get(h->images, image) != NULL;
}

bool host_has_compiled(struct host *h, const char *image)
{
    const struct rt_image_detail *d = h->wasm_cache ? rt_images_get(h->images, image) : NULL;
    bool has = d && wasm_cache_has(h->wasm_cache, d->image.id);

    for (size_t i = 0; d && !has && i < d->layers_len; i++)
        has = d->layers[i].digest && wasm_cache_has(h->wasm_cache, d->layers[i].digest);
    return has;
}

struct rt_usage *host_usage(const struct host *h, struct arena *arena)
{
    return rt_usage_list(arena, h->cgroups, h->runtime);
}

struct rt_network *host_network(struct host *h)
{
    return h->network;
}

void host_preload_images(struct host *h, const struct config *config)
{
    AUTO(free) char *fallback = xasprintf("%s/preload", config->state_dir);

    rt_images_preload(h->images, str_or(config->image_preload_dir, fallback));
}

int host_set_bridge_cidr(struct host *h, const char *cidr, struct err *err)
{
    return rt_sandboxes_set_cidr(h->sandboxes, cidr, err);
}

void host_on_backend_change(struct host *h, void (*fn)(void *user), void *user)
{
    h->backends.changed = fn;
    h->backends.user = user;
}

void host_on_image(struct host *h, void (*fn)(void *user), void *user)
{
    rt_images_on_pulled(h->images, fn, user);
}

void host_on_pull(struct host *h, void (*fn)(void *user, const char *image, const struct rt_pull_progress *p),
                  void *user)
{
    rt_images_on_progress(h->images, fn, user);
}
