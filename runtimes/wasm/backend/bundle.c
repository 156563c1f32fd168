/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bundle.c - makes a bundle for oarsman-wasm.
 *
 * A worker finds out whether the container is WebAssembly, and the loop adds the arguments. Then its module is
 * compiled, or found compiled.
 * In a worker: the group, the root file system if the image brings one, config.json.
 *
 * The group is made here and not by oarsman-wasm, which would have to search a list of mounts that grows with the
 * number of pods. Its path is written into the bundle before.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "backend_private.h"
#include "base/array.h"
#include "base/cleanup.h"
#include "base/effect.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/loop.h"
#include "base/mem.h"
#include "base/proc.h"
#include "base/str.h"
#include "bundle/capability.h"
#include "bundle/config.h"
#include "bundle/layers.h"
#include "bundle/precreate.h"
#include "bundle/process.h"
#include "bundle/rootfs.h"
#include "nri/messages.h"
#include "selinux_labels/policy.h"
#include "selinux_labels/relabel.h"
#include "wasm/backend.h"
#include "wasm/wasm.h"

#define PROGRESS_FIRST_MS 2000
#define PROGRESS_FACTOR   4
#define TITLE             "org.opencontainers.image.title"

#define STUBBED_TEXT_BYTES 500 /* An event names no further component beyond this length. */

struct wasm_wanted { /* a compiled module that a bundle waits for */
    struct wasm_request *request;
    struct wasm_part *part;       /* of an application; NULL: it is the only one */
    struct wasm_cache_wait *wait; /* NULL: it is there */
};

struct wasm_request { /* one bundle in the making */
    struct wasm_backend *backend;
    struct rt_bundle *bundle;
    const struct rt_image_detail *detail; /* a reference */
    struct wasm_image image;              /* borrows from it */
    bool has_wasm_handler;                /* The pod's RuntimeClass asks for WebAssembly. */
    struct wasm_choice choice;
    struct rt_sandbox_place place; /* strings in the bundle's arena */
    const char *group;             /* path of the container's, as rt_cgroup_make() takes it */
    const char *layer_dir, *files_dir;
    char **args;
    struct wasm_spec_input spec;
    struct rt_container_config with_volumes; /* the bundle's, and the image's volumes */
    struct user_ids user;
    struct rt_user rt_user;         /* the same, for the container manager */
    struct rt_strings env, volumes; /* as in struct application_input */
    struct application_job *loading;
    struct application app; /* of an image that is one */
    struct spin_listen listen;
    struct buf stubbed; /* has a sentence for each module with imports that trap */
    struct wasm_wanted *wanted;
    size_t wanted_len, missing;
    struct loop_timer progress; /* reports a long compilation */
    int64_t progress_ms;
    rt_bundle_ready_fn ready;
};

/* ---- on the loop ---- */

static struct wasm_request *wasm_request_free(struct wasm_request *q)
{
    if (!q)
        return NULL;
    loop_timer_stop(&q->progress);
    strv_free(q->args);
    user_ids_done(&q->user);
    free(q->wanted);
    buf_done(&q->stubbed);
    (void)arena_unref(q->app.arena);
    if (q->detail)
        (void)rt_image_detail_unref(q->detail);
    free(q);
    return NULL;
}
DEFINE_CLEANUP(struct wasm_request *, wasm_request_free)

const char *wasm_search_path(const struct rt_image_run *image)
{
    return str_or(wasm_env_get(image->env.items, image->env.len, "PATH"), PROCESS_DEFAULT_PATH);
}

static int wasm_request_choose(struct wasm_request *q, struct err *err)
{
    const struct rt_container_config *c = q->bundle->config;
    const struct rt_image_run *image = &q->detail->run;
    struct wasm_ask ask = {
        .variant = json_map_get(&c->annotations, WASM_POD_VARIANT),
        .handler = json_map_get(&c->annotations, WASM_POD_HANDLER),
        .cwd = str_or(c->working_dir, image->working_dir),
        .search_path = wasm_search_path(image),
        .wanted = q->has_wasm_handler,
        .text_format = q->backend->text_format,
        .mounts = c->mounts,
        .mounts_len = c->mounts_len,
    };

    for (size_t i = 0; i < c->envs_len; i++)
        if (str_eq(c->envs[i].key, "PATH"))
            ask.search_path = c->envs[i].value;
    if (process_args(&c->command, &c->args, &image->entrypoint, &image->cmd, &q->args, NULL) == 0)
        ask.args = (struct rt_strings){ .items = (const char *const *)q->args, .len = strv_len(q->args) };
    return wasm_choose(&q->image, &ask, q->bundle->arena, &q->choice, err);
}

static void set_arguments(struct wasm_request *q, const char *component)
{
    const struct rt_container_config *c = q->bundle->config;
    const struct wasm_argv_input argv = {
        .command = &c->command,
        .args = &c->args,
        .entrypoint = &q->detail->run.entrypoint,
        .cmd = &q->detail->run.cmd,
        .title = json_map_get(&q->detail->annotations, TITLE),
        .name = c->name,
        .choice = &q->choice,
        .component = component,
    };

    strv_free(q->args);
    q->args = wasm_argv(&argv);
}

/* The environment omits the defaults that the node adds, so that they do not set Spin variables such as "path". */
static void list_env_and_volumes(struct wasm_request *q)
{
    const struct rt_container_config *c = q->bundle->config;
    const struct rt_strings *image = &q->detail->run.env;
    struct arena *a = q->bundle->arena;
    const char **env = array_join(a, image->items, image->len, NULL, c->envs_len + 1, sizeof(*env));
    const char **volumes = arena_alloc(a, (c->mounts_len + 1) * sizeof(*volumes));

    for (size_t i = 0; env && i < c->envs_len; i++)
        env[image->len + i] = arena_printf(a, "%s=%s", c->envs[i].key, c->envs[i].value);
    for (size_t i = 0; volumes && i < c->mounts_len; i++) {
        AUTO(free) char *path = path_clean(c->mounts[i].container_path);

        volumes[i] = arena_strdup(a, path);
    }
    q->env = (struct rt_strings){ env, image->len + c->envs_len };
    q->volumes = (struct rt_strings){ volumes, c->mounts_len };
}

static int wasm_request_fill(struct wasm_request *q, struct err *err)
{
    const struct rt_container_config *c = q->bundle->config;
    const struct wasm_backend *b = q->backend;
    struct arena *a = q->bundle->arena;
    unsigned cuts = 0;

    rt_sandbox_place_copy(a, q->bundle->place, &q->place);
    q->group = arena_printf(a, "%s/%s", str_or(q->place.cgroup_parent, ""), q->bundle->id);
    q->layer_dir = arena_printf(a, "%s/containers/%s", b->state_dir, q->bundle->id);
    q->files_dir = arena_printf(a, "%s/files", q->layer_dir);
    set_arguments(q, NULL);
    list_env_and_volumes(q);
    q->bundle->image = &q->detail->run;
    q->spec = (struct wasm_spec_input){
        .config = c,
        .place = &q->place,
        .selinux = q->bundle->selinux,
        .rootfs = q->choice.rootfs ? arena_printf(a, "%s/rootfs", q->bundle->dir) : NULL,
        .cgroup_path = q->bundle->cgroup_path,
        .cwd = str_or(c->working_dir, str_or(q->detail->run.working_dir, "/")),
        .oom_score_adj = own_clamp_oom_score_adj(&b->own, c->resources.oom_score_adj, &cuts),
        .nofile = b->own.nofile_hard < LIMIT_WASM_FILES ? b->own.nofile_hard : LIMIT_WASM_FILES,
        .pid = q->bundle->pid,
        .target_pid = q->bundle->target_pid,
        .function = q->choice.function,
        .port = c->listen_port,
        .mount_ns = b->mount_ns,
    };
    if (arena_failed(a))
        return err_set(err, -E2BIG, "the container's configuration is too large");
    if (c->devices_len > 0)
        return err_set(err, -EOPNOTSUPP, "devices are not supported for a WebAssembly module");
    if (q->place.user_ns)
        return err_set(err, -EOPNOTSUPP, "a WebAssembly module cannot join a user namespace of its pod");
    if (q->spec.cwd[0] != '/')
        return err_set(err, -EINVAL, "working directory %s is not absolute", q->spec.cwd);
    if (q->bundle->pid == RT_NS_TARGET && q->bundle->target_pid <= 0)
        return err_set(err, -EINVAL, "the target container %s is not running",
                       str_or(c->security.target_container_id, "?"));
    return wasm_settings_check(c, err);
}

static const char *image_name(const struct rt_bundle *b)
{
    return str_or(b->config->image, str_or(b->config->image_id, "?"));
}

static int wasm_bundle_begin(struct wasm_backend *backend, struct rt_bundle *b)
{
    const struct rt_image_detail *detail = rt_images_get(backend->images, str_or(b->config->image_id, ""));

    b->data = NULL;
    if (!detail)
        return RT_BUNDLE_NOT_MINE; /* the last backend reports it */
    struct wasm_request *q = NEW(struct wasm_request);

    q->backend = backend;
    q->stubbed = (struct buf)BUF_TEXT;
    q->bundle = b;
    q->detail = rt_image_detail_ref(detail);
    q->has_wasm_handler = b->place->runtime_handler && strv_has(backend->handlers, b->place->runtime_handler);
    b->data = q;
    return RT_BUNDLE_NEEDS_EXAMINING;
}

static int wasm_bundle_prepare(void *user, struct rt_bundle *b, struct err *err)
{
    struct wasm_backend *backend = user;

    if (!b->is_examined)
        return wasm_bundle_begin(backend, b);
    AUTO(wasm_request_free) struct wasm_request *q = TAKE_PTR(b->data);
    const struct rt_method_input choice = { .wasm = true, .oarsman_run_is_default = b->oarsman_run_is_default };

    if (!q->choice.wasm)
        return RT_BUNDLE_NOT_MINE;
    if (wasm_request_fill(q, err) < 0)
        return err_wrap(err, "image %s", image_name(b));
    b->method = rt_method_choose(&choice);
    b->runtime = backend->program;
    b->data = TAKE_PTR(q);
    return 0;
}

static void cancel_all(struct wasm_request *q)
{
    loop_timer_stop(&q->progress);
    if (q->loading)
        application_cancel(TAKE_PTR(q->loading));
    for (size_t i = 0; i < q->wanted_len; i++)
        if (q->wanted[i].wait)
            wasm_cache_wait_cancel(TAKE_PTR(q->wanted[i].wait));
}

/* A Spin component gets only the volumes that it names. Other handlers get all but an injected token. */
static int omit_injected_mounts(struct wasm_request *q, struct err *err)
{
    const struct rt_container_config *c = q->bundle->config;

    if (q->spec.kind != WASM_HTTP || q->spec.application)
        return 0;
    struct rt_mount *mounts = arena_alloc(q->bundle->arena, (c->mounts_len + 1) * sizeof(*mounts));
    struct rt_container_config *requested = arena_copy(q->bundle->arena, c, sizeof(*c));
    size_t len = 0;

    if (!mounts || !requested)
        return err_set(err, -E2BIG, "the container's configuration is too large");
    for (size_t i = 0; i < c->mounts_len; i++) {
        if (c->mounts[i].origin == RT_MOUNT_MAYBE_INJECTED)
            return err_set(err, -ENOKEY, "it is unknown whether the volume at %s was requested",
                           c->mounts[i].container_path);
        if (c->mounts[i].origin == RT_MOUNT_REQUESTED)
            mounts[len++] = c->mounts[i];
    }
    requested->mounts = mounts;
    requested->mounts_len = len;
    q->bundle->config = requested;
    q->spec.config = requested;
    return 0;
}

/* The settings depend on the kind of the guest, which is known once all its modules have been compiled. */
static void apply_guest_settings(struct wasm_request *q)
{
    const struct wasm_settings_input in = { .config = q->bundle->config,
                                            .env = q->env,
                                            .cwd = q->spec.cwd,
                                            .kind = q->spec.kind,
                                            .spin = q->spec.application != NULL };
    AUTO(buf_done) struct buf warning = BUF_TEXT;
    struct err err = ERR_INIT;
    int r = omit_injected_mounts(q, &err);

    if (r == 0)
        r = wasm_settings_read(&in, &q->listen, &warning, &err);
    q->spec.address = str_or(q->listen.address, NULL);
    q->spec.port = q->listen.port ? q->listen.port : q->spec.port;
    if (q->app.spin.has_more_commands)
        buf_puts(&warning, " Only the first command trigger runs.");
    if (r == 0 && warning.len > 0) {
        AUTO(free) char *message = xasprintf("Container %s:%s", in.config->name, buf_str(&warning));

        rt_bundle_report(q->bundle, RT_EVENT_SETTING_IGNORED, message);
    }
    if (r == 0 && q->stubbed.len > 0) {
        AUTO(free) char *message = xasprintf("Container %s:%s", in.config->name, buf_str(&q->stubbed));

        rt_bundle_report(q->bundle, RT_EVENT_UNSUPPORTED_IMPORT, message);
    }
    q->ready(q->bundle, r < 0 ? &err : NULL);
}

/* The intervals grow, because a pod may send only a few events. */
static void report_compilation(struct loop_timer *timer)
{
    struct wasm_request *q = container_of(timer, struct wasm_request, progress);
    AUTO(buf_done) struct buf text = BUF_TEXT;
    int64_t deadline_ms = 0;
    bool queued = false;

    for (size_t i = 0; i < q->wanted_len && deadline_ms == 0; i++) {
        if (!q->wanted[i].wait)
            continue;
        const struct wasm_cache_progress p = wasm_cache_wait_progress(q->wanted[i].wait);
        deadline_ms = p.deadline_ms;
        queued |= p.queued;
    }
    buf_printf(&text, "Container %s: ", q->bundle->config->name);
    if (deadline_ms > 0)
        buf_printf(&text, "Compiling WebAssembly module %zu of %zu, with a time limit of %lld s",
                   q->wanted_len - q->missing + 1, q->wanted_len, (long long)(deadline_ms / 1000));
    else
        buf_puts(&text, "Waiting for the WebAssembly compiler, which is busy with other modules");
    if (deadline_ms > 0 || queued) {
        rt_bundle_report(q->bundle, RT_EVENT_COMPILING, buf_str(&text));
        q->progress_ms *= PROGRESS_FACTOR;
    }
    loop_timer_start(timer, q->progress_ms);
}

static void note_stubbed_imports(const struct wasm_wanted *w, const struct wasm_module *module)
{
    AUTO(free) char *names = wasm_imports_stubbed(&module->imports);
    struct buf *text = &w->request->stubbed;

    if (!names || text->len > STUBBED_TEXT_BYTES)
        return;
    if (w->part)
        buf_printf(text, " The component %.100s", w->part->id);
    else
        buf_puts(text, " The component");
    buf_printf(text, " imports %s, which this node does not implement. A call traps.", names);
}

static int take_module(const struct wasm_wanted *w, const struct wasm_module *module, struct err *err)
{
    struct wasm_request *q = w->request;
    const char *path = arena_strdup(q->bundle->arena, module->path);

    if (!path)
        return err_set(err, -E2BIG, "the container's configuration is too large");
    for (size_t i = 0; i < module->imports.len; i++)
        q->spec.databases |= spin_is_database_import(module->imports.items[i]);
    note_stubbed_imports(w, module);
    if (w->part)
        w->part->artifact = path;
    else
        q->spec.artifact = path;
    q->spec.kind = module->kind;
    return 0;
}

static void on_module(void *user, const struct err *err, const struct wasm_module *module)
{
    struct wasm_wanted *w = user;
    struct wasm_request *q = w->request;
    struct err own = ERR_INIT;

    w->wait = NULL;
    if (err)
        err_copy(&own, err);
    if (!err)
        (void)take_module(w, module, &own);
    else if (w->part)
        (void)err_wrap(&own, "component %s", w->part->id);
    if (own.code == 0 && --q->missing > 0)
        return;
    cancel_all(q);
    if (own.code)
        q->ready(q->bundle, &own);
    else
        apply_guest_settings(q);
}

static void compile_modules(struct wasm_request *q, const struct wasm_file *modules, size_t len)
{
    const struct spin_application *app = &q->app.spin;

    q->wanted = xcalloc(len, sizeof(*q->wanted));
    q->wanted_len = q->missing = len;
    q->progress_ms = PROGRESS_FIRST_MS;
    loop_timer_init(&q->progress, q->backend->loop, "wasm progress", report_compilation);
    loop_timer_start(&q->progress, q->progress_ms);
    for (size_t i = 0; i < len; i++) {
        struct wasm_wanted *w = &q->wanted[i];
        const struct wasm_cache_request request = { .path = modules[i].path,
                                                    .layer = modules[i].layer,
                                                    .volume = q->choice.volume,
                                                    .identity = modules[i].identity,
                                                    .function = q->choice.function,
                                                    .tenant = q->place.namespace_,
                                                    .role = app->parts ? app->assets[i].role : WASM_ROLE_PLAIN };

        *w = (struct wasm_wanted){ .request = q, .part = app->parts ? &app->parts[i] : NULL };
        w->wait = wasm_cache_get(q->backend->cache, &request, on_module, w);
    }
}

static void on_application(void *user, const struct err *err, const struct application *loaded)
{
    struct wasm_request *q = user;
    const struct spin_application *app = &q->app.spin;

    q->loading = NULL;
    if (err) {
        struct err own = *err;

        (void)err_wrap(&own, "image %s: Spin application", image_name(q->bundle));
        q->ready(q->bundle, &own);
        return;
    }
    q->app = *loaded;
    (void)arena_ref(q->app.arena);
    q->spec.application = &app->app;
    q->spec.kind = app->kind;
    q->spec.port = q->spec.port ? q->spec.port : SPIN_PORT_DEFAULT;
    if (app->app.command)
        set_arguments(q, app->app.command);
    if (app->app.parts.len > 0)
        compile_modules(q, q->app.modules, app->app.parts.len);
    else
        apply_guest_settings(q);
}

static void await(void *user, struct rt_bundle *b, rt_bundle_ready_fn ready)
{
    struct wasm_backend *backend = user;
    struct wasm_request *q = b->data;
    const struct wasm_file module = { .path = q->choice.path,
                                      .layer = q->choice.layer,
                                      .identity = q->choice.identity };
    const struct application_input in = {
        .detail = q->detail,
        .description = q->choice.spin,
        .compile = backend->compile,
        .env = q->env,
        .volumes = q->volumes,
    };

    q->ready = ready;
    if (q->choice.spin || q->choice.spin_manifest)
        q->loading = application_load(backend->loop, &in, on_application, q);
    else
        compile_modules(q, &module, 1);
}

static void unawait(void *user, struct rt_bundle *b)
{
    (void)user;
    cancel_all(b->data);
}

static void wasm_bundle_free(void *user, struct rt_bundle *b)
{
    (void)user;
    b->data = wasm_request_free(b->data);
}

/* ---- in a worker ---- */

static int wasm_bundle_examine(struct rt_bundle *b, struct err *err)
{
    struct wasm_request *q = b->data;

    if (!layers_are_mounted(&q->detail->lower_dirs)) { /* The choice reads the entry point. */
        if (layers_mount(&q->detail->lower_dirs, err) < 0)
            return err->code;
    }
    int r = wasm_image_of(q->detail, b->arena, &q->image, err);
    if (r == 0)
        r = wasm_request_choose(q, err);
    return r < 0 ? err_wrap(err, "image %s", image_name(b)) : 0;
}

static int wasm_bundle_make_group(struct wasm_request *q, const struct rt_resources *limits, struct err *err)
{
    const struct bundle_cgroup group = { .cgroups = q->backend->cgroups,
                                         .dir = q->bundle->dir,
                                         .path = q->group,
                                         .limits = limits,
                                         .weights = q->bundle->weights };

    return bundle_cgroup_create(&group, q->bundle->arena, &q->spec.cgroup_procs, err);
}

/* User names are looked up in the image's files; an artifact has none, so its user is a number or root. */
static int make_root(struct wasm_request *q, struct err *err)
{
    const struct rt_security *security = &q->bundle->config->security;
    AUTO(close) int root_fd = -1;
    AUTO(close) int cwd_fd = -1;

    if (!q->spec.rootfs)
        return user_resolve(security, q->detail->run.user, "", "", &q->user, err);
    if (rootfs_mount(q->spec.rootfs, &q->image.lower_dirs, q->layer_dir, &q->place.users, q->spec.selinux.file, err) <
        0)
        return err->code;
    root_fd = open(q->spec.rootfs, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (root_fd < 0)
        return err_errno(err, errno, "%s", q->spec.rootfs);
    if (user_resolve_in(root_fd, security, q->detail->run.user, &q->user, err) < 0)
        return err->code;
    if (folder_make(root_fd, q->spec.cwd, &cwd_fd, err) < 0)
        return err_wrap(err, "working directory %s", q->spec.cwd);
    q->spec.config = &q->with_volumes;
    return volumes_add(root_fd, &q->detail->run.volumes, q->bundle->config, q->bundle->arena, &q->with_volumes, err);
}

static int add_placed_mounts(struct wasm_request *q, const struct placements *placements, struct err *err)
{
    struct arena *a = q->bundle->arena;
    struct rt_container_config *c = &q->with_volumes;

    *c = *q->spec.config;
    q->spec.config = c;
    struct rt_mount *mounts = array_join(a, c->mounts, c->mounts_len, NULL, placements->len, sizeof(*mounts));
    for (size_t i = 0; mounts && i < placements->len; i++) {
        const struct placement *p = &placements->items[i];
        struct rt_mount *m = &mounts[c->mounts_len++];

        *m = q->bundle->config->mounts[p->volume];
        m->container_path =
            arena_printf(a, "%s/%s%s", p->granted ? WASM_GRANTS : WASM_FILES, q->app.spin.parts[p->part].id, p->path);
        if (p->granted)
            continue;
        m->readonly = m->recursive_readonly = true;
        m->propagation = RT_PROPAGATION_PRIVATE;
    }
    c->mounts = mounts;
    q->spec.files = q->files_dir;
    q->spec.files_have_volumes = true;
    return arena_failed(a) ? err_set(err, -E2BIG, "the container's configuration is too large") : 0;
}

/* Entries that begin with ".." hold the current version of a managed volume's files. */
static int is_subdirectory(int dir_fd, const char *name, void *user)
{
    struct stat st;

    (void)user;
    return !str_has_prefix(name, "..") && (fstatat(dir_fd, name, &st, 0) < 0 || S_ISDIR(st.st_mode));
}

/* An external volume can hang, and a pod can add subdirectories to any volume that the agent does not manage. */
static int volume_read_shape(const struct rt_mount *m, enum volume_shape *ret, struct err *err)
{
    struct stat st;

    *ret = VOLUME_TREE;
    if (m->external)
        return 0;
    if (stat(m->host_path, &st) < 0)
        return err_errno(err, errno, "the volume at %s", m->container_path);
    const int nested = m->managed && S_ISDIR(st.st_mode) ? path_each(m->host_path, is_subdirectory, NULL, err) : 1;
    *ret = !S_ISDIR(st.st_mode) ? VOLUME_FILE : nested ? VOLUME_TREE : VOLUME_FLAT;
    return nested < 0 ? nested : 0;
}

static int place_volumes(struct wasm_request *q, struct placements *ret, struct err *err)
{
    const struct rt_container_config *c = q->bundle->config;
    AUTO(free) enum volume_shape *shapes = xcalloc(c->mounts_len + 1, sizeof(*shapes));
    const struct placement_input in = { .app = &q->app.spin,
                                        .grants = json_map_get(&c->annotations, WASM_POD_VOLUMES),
                                        .volumes = q->volumes,
                                        .mounts = c->mounts,
                                        .shapes = shapes };

    for (size_t i = 0; i < c->mounts_len; i++)
        if (volume_read_shape(&c->mounts[i], &shapes[i], err) < 0)
            return err->code;
    if (placements_plan(&in, ret, err) < 0)
        return err->code;
    AUTO(free) char *warning = placements_warning(&in, ret);
    q->bundle->warning = arena_strdup(q->bundle->arena, warning);
    return ret->len > 0 ? add_placed_mounts(q, ret, err) : 0;
}

static int create_files(struct wasm_request *q, struct err *err)
{
    AUTO(placements_done) struct placements placements = { .len = 0 };
    AUTO(close) int root_fd = q->spec.rootfs ? open(q->spec.rootfs, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    const struct files_input in = {
        .image = &q->image,
        .unpack = q->backend->unpack,
        .root_fd = root_fd,
        .volumes = q->volumes,
        .placements = &placements,
    };

    if (q->spec.rootfs && root_fd < 0)
        return err_errno(err, errno, "%s", q->spec.rootfs);
    if (place_volumes(q, &placements, err) < 0)
        return err->code;
    for (size_t i = 0; i < q->app.spin.app.parts.len; i++)
        if (q->app.spin.parts[i].has_files)
            q->spec.files = q->files_dir;
    return q->spec.files ? application_files_create(&q->app.spin, &in, q->spec.files, err) : 0;
}

/* A guest maps its compiled code, which pods share, again for each instance. It has its own label by then. */
static int relabel_guest_files(const struct wasm_spec_input *spec, struct err *err)
{
    for (size_t i = 0; spec->application && i < spec->application->parts.len; i++)
        if (selinux_relabel_file(spec->application->parts.items[i].artifact, selinux_readonly_label(), err) < 0)
            return err->code;
    if (spec->artifact && selinux_relabel_file(spec->artifact, selinux_readonly_label(), err) < 0)
        return err->code;
    return spec->files ? selinux_relabel_tree(spec->files, spec->selinux.file, err) : 0;
}

static int wasm_bundle_write_config(struct wasm_request *q, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(SIZE_MAX);
    const struct rt_container_config *config = q->bundle->config;
    const struct process_env_input env_input = {
        .image = &q->detail->run.env,
        .container = config->envs,
        .container_len = config->envs_len,
        .hostname = q->place.hostname,
        .home = q->user.home,
        .tty = config->tty,
    };
    AUTO(strv_free) char **env = process_env(&env_input);
    struct oci_config spec;
    int r;

    q->spec.args = q->args;
    q->spec.env = env;
    q->spec.user = &q->user;
    r = wasm_spec_build(&q->spec, arena, &spec, err);
    if (r < 0)
        return r;
    effect("config.json");
    return bundle_config_write(q->bundle->dir, &spec, err);
}

static int wasm_bundle_make(struct rt_bundle *b, struct err *err)
{
    struct wasm_request *q = b->data;
    int r = wasm_bundle_make_group(q, &b->config->resources, err);

    if (r == 0)
        r = make_root(q, err);
    if (r == 0 && q->spec.application)
        r = create_files(q, err);
    else if (json_map_get(&b->config->annotations, WASM_POD_VOLUMES))
        b->warning = "The annotation " WASM_POD_VOLUMES
                     " applies only to Spin applications. Other modules see all their volumes.";
    if (r == 0 && q->spec.selinux.file)
        r = relabel_guest_files(&q->spec, err);
    if (r == 0)
        r = wasm_bundle_write_config(q, err);
    q->rt_user = user_as_rt(&q->user);
    b->user = r == 0 ? &q->rt_user : NULL;
    return r;
}

static int wasm_bundle_unmake(void *user, const struct rt_bundle *bundle, struct err *err)
{
    const char *dir = bundle->dir;
    const struct wasm_backend *b = user; /* the fields that it reads never change */
    AUTO(free) char *rootfs = xasprintf("%s/rootfs", dir);
    AUTO(free) char *layer_dir = xasprintf("%s/containers/%s", b->state_dir, bundle->id);
    bool ours;
    int r = bundle_cgroup_remove(b->cgroups, dir, &ours, err);

    if (r < 0 || !ours)
        return r;
    r = rootfs_unmount(rootfs, layer_dir, err);
    return r < 0 ? r : bundle_cgroup_forget(dir, err);
}

/* ---- the backend ---- */

/* On cgroup v1, a guest joins the cpuset hierarchy only if it has a cpuset. */
static int wasm_bundle_adjust(struct rt_bundle *b, struct nri_container *spec, struct nri_adjustment *by,
                              struct arena *arena, struct err *err)
{
    const struct nri_cpu *cpu = &by->linux_.resources.cpu;
    const struct rt_resources cpuset = { .cpuset_cpus = cpu->cpus, .cpuset_mems = cpu->mems };
    struct wasm_request *q = b->data;

    if ((cpu->cpus || cpu->mems) && wasm_bundle_make_group(q, &cpuset, err) < 0)
        return err->code;
    json_map_set(&spec->annotations, WASM_BUNDLE_CGROUP_PROCS, q->spec.cgroup_procs, arena);
    return 0;
}

struct rt_bundler wasm_backend_bundler(struct wasm_backend *b)
{
    return (struct rt_bundler){ .user = b,
                                .prepare = wasm_bundle_prepare,
                                .examine = wasm_bundle_examine,
                                .await = await,
                                .unawait = unawait,
                                .make = wasm_bundle_make,
                                .adjust = wasm_bundle_adjust,
                                .free = wasm_bundle_free,
                                .unmake = wasm_bundle_unmake };
}

int wasm_backend_new(struct loop *loop, const struct wasm_backend_config *config, struct wasm_backend **ret,
                     struct err *err)
{
    struct wasm_backend *b = NEW(struct wasm_backend);
    int r;

    b->loop = loop;
    b->program = xstrdup(config->program);
    b->compile = xstrdup(config->compile);
    b->unpack = xstrdup(config->unpack);
    b->state_dir = xstrdup(config->state_dir);
    b->handlers = strv_copy(config->handlers);
    b->text_format = config->text_format;
    b->cgroups = config->cgroups;
    b->cache = config->cache;
    b->images = config->images;
    b->mount_ns_fd = -1;
    r = own_power_read(&b->own, err);
    if (r == 0)
        r = bundle_empty_mount_ns_new(&b->mount_ns_fd, err);
    if (r < 0) {
        wasm_backend_free(b);
        return r;
    }
    b->mount_ns = xasprintf("/proc/%d/fd/%d", (int)getpid(), b->mount_ns_fd);
    *ret = b;
    return 0;
}

struct wasm_backend *wasm_backend_free(struct wasm_backend *b)
{
    if (!b)
        return NULL;
    wasm_renewals_cancel(b);
    if (b->mount_ns_fd >= 0)
        (void)close(b->mount_ns_fd);
    free(b->program);
    free(b->compile);
    free(b->unpack);
    free(b->state_dir);
    strv_free(b->handlers);
    free(b->mount_ns);
    free(b);
    return NULL;
}
