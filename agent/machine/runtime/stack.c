/* SPDX-License-Identifier: Apache-2.0 */
#include "runtime/stack.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backends.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/worker.h"
#include "cgroups/cgroups.h"
#include "container/manager.h"
#include "container/plugins.h"
#include "images/image.h"
#include "instance/instance.h"
#include "instance/layout.h"
#include "network/network.h"
#include "nri_settings.h"
#include "oci/oci.h"
#include "runtime/images.h"
#include "runtime/programs.h"
#include "sandbox/run_dir.h"
#include "sandbox/sandbox.h"
#include "selinux_labels/policy.h"
#include "strv_view.h"
#include "wasm/backend.h"
#include "wasm/cache.h"

/* The layers are listed in the order in which they are opened. */
struct runtime_stack {
    struct loop *loop;
    struct config_warn warn;
    struct instance *instance;
    struct node_cgroups *cgroups;
    struct write_retry run_files; /* the records of those two in the run directory */
    struct rt_images *images;
    struct rt_network *network;
    struct rt_sandboxes *sandboxes;
    struct wasm_cache *wasm_cache; /* NULL if this node runs no WebAssembly */
    struct wasm_backend *wasm;     /* likewise */
    struct runtime_backends backends;
    struct rt_runtime *runtime; /* the router, or else the built-in backend */
    char *layers_dir, *run_dir;
};

static enum rt_forward_rules forward_rules_of(const struct config *config)
{
    if (str_eq(config->bridge_forward_rules, "never"))
        return RT_FORWARD_RULES_NEVER;
    return str_eq(config->bridge_forward_rules, "docker") ? RT_FORWARD_RULES_DOCKER : RT_FORWARD_RULES_AUTO;
}

static enum rt_network_mode network_mode_of(const struct config *config)
{
    if (config->virtual_node && config->virtual_node->network == VIRTUAL_NETWORK_PLACEHOLDERS)
        return RT_NETWORK_PLACEHOLDERS;
    return str_eq(config->network_mode, "bridge") ? RT_NETWORK_BRIDGE : RT_NETWORK_CNI;
}

static int open_network(struct runtime_stack *s, struct loop *loop, const struct config *config, struct err *err)
{
    AUTO(free) char *attachments = instance_attachments_dir(config);
    AUTO(free) char *cursor = config->guest ? NULL : xasprintf("%s/last-pod-addresses", config->run_dir);
    const char *host_process = config->virtual_node ? config->virtual_node->host_process : NULL;
    const struct rt_network_config c = {
        .mode = network_mode_of(config),
        .bridge = config->bridge_name,
        .mtu = (unsigned)config->bridge_mtu,
        .non_masquerade_cidrs = strings_of(config->bridge_non_masquerade_cidrs),
        .forward_rules = forward_rules_of(config),
        .guest = config->guest,
        .cursor_path = cursor,
        .cidr = str_or(config->bridge_cidr, str_or(config->pod_cidr, NULL)),
        .cni_conf_dir = config->cni_conf_dir,
        .cni_bin_dirs = strings_of(config->cni_bin_dirs),
        .record_dir = attachments,
        .netns_dir = "/var/run/netns",
        .host_process = host_process,
        .placeholder_dir = config->virtual_node ? config->virtual_node->placeholder_dir : NULL,
    };

    return rt_network_new(loop, &c, &s->network, err);
}

#define SUPERVISOR_CGROUP "/oarsman-conmon"

static int open_sandboxes(struct runtime_stack *s, struct loop *loop, const struct config *config, struct err *err)
{
    AUTO(free) char *installed = runtime_program("oarsman-pause");
    AUTO(free) char *pause = NULL;
    /* On cgroup v1, frozen processes would keep the host from killing a virtual node. */
    const bool can_freeze = !config->virtual_node || rt_cgroups_version(node_cgroups_tree(s->cgroups)) == 2;
    AUTO(free) char *waker = can_freeze ? runtime_program("oarsman-run") : NULL;

    if (path_presence(installed, NULL) != PATH_ABSENT) {
        if (rt_run_dir_pin_program(config->run_dir, NULL, installed, &pause, err) < 0)
            return err->code;
    }
    const struct rt_sandboxes_config c = { .name = "oarsman",
                                           .run_dir = config->run_dir,
                                           .pause = pause,
                                           .waker = waker,
                                           .waker_cgroup = SUPERVISOR_CGROUP,
                                           .network = s->network,
                                           .cgroups = node_cgroups_tree(s->cgroups) };

    return rt_sandboxes_new(loop, &c, &s->sandboxes, err);
}

/* Passes image data from the image store to the backend. */
static int find_image(void *user, const char *image_id, struct arena *arena, struct rt_oci_image *ret, struct err *err)
{
    struct runtime_stack *s = user;
    const struct rt_image_detail *d = rt_images_get(s->images, image_id);
    void *run = NULL;

    if (!d)
        return err_set(err, -ENOENT, "image %s is not on this node", image_id);
    (void)json_copy(&rt_image_run_type, &d->run, 0, arena, &run);
    *ret = (struct rt_oci_image){ .lowerdirs = rt_strings_copy(arena, &d->lower_dirs), .run = run };
    return arena_failed(arena) ? err_set(err, -E2BIG, "image %s: its configuration is too large", image_id) : 0;
}

#define DIGEST_CHARS 71 /* "sha256:" and 64 digits */

/* A compiled module is garbage-collected with its image. identity is a blob's digest, or an image's ID with the path of
 * a file in it (wasm/artifact.h). */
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
    AUTO(free) char *installed = runtime_program("oarsman-wasm-db");
    AUTO(free) char *pinned = NULL;

    if (path_presence(installed, NULL) == PATH_ABSENT)
        return 0;
    return rt_run_dir_pin_program(config->run_dir, NULL, installed, &pinned, err);
}

static int open_wasm(struct runtime_stack *s, struct loop *loop, const struct config *config, struct err *err)
{
    AUTO(free) char *dir = xasprintf("%s/wasm", config->state_dir);
    AUTO(free) char *compile = runtime_program("oarsman-wasm-compile");
    AUTO(free) char *installed = runtime_program("oarsman-wasm");
    AUTO(free) char *program = NULL;
    AUTO(free) char *unpack = runtime_program("oarsman-unpack");
    const struct wasm_cache_config cache = { .dir = dir,
                                             .compile = compile,
                                             .cgroups = node_cgroups_tree(s->cgroups),
                                             .memory_max_bytes = (uint64_t)config->wasm_compile_bytes,
                                             .deadline_ms = config->wasm_compile_ms,
                                             .text_format = config->wasm_text_format };

    if (!runtime_supports_wasm(config))
        return 0;
    if (rt_run_dir_pin_program(config->run_dir, NULL, installed, &program, err) < 0)
        return err_wrap(err, "WebAssembly");
    if (pin_wasm_database_program(config, err) < 0)
        return err_wrap(err, "WebAssembly");
    if (wasm_cache_open(loop, &cache, &s->wasm_cache, err) < 0)
        return err_wrap(err, "WebAssembly");
    const struct wasm_backend_config backend = { .program = program,
                                                 .compile = compile,
                                                 .unpack = unpack,
                                                 .state_dir = config->state_dir,
                                                 .handlers = (const char *const *)config->wasm_handlers,
                                                 .text_format = config->wasm_text_format,
                                                 .cgroups = node_cgroups_tree(s->cgroups),
                                                 .cache = s->wasm_cache,
                                                 .images = s->images };
    if (wasm_backend_new(loop, &backend, &s->wasm, err) < 0)
        return err_wrap(err, "WebAssembly");
    wasm_cache_collect(s->wasm_cache, is_used, s->images);
    wasm_backend_renew(s->wasm);
    return 0;
}

/* A configured OCI runtime or conmon replaces oarsman-run as the default, unless a handler is named. */
static bool wants_oarsman_run(const struct config *c)
{
    return str_empty(c->runtime_handler) ? str_empty(c->runtime_path) && str_empty(c->conmon_path)
                                         : str_eq(c->runtime_handler, RT_OCI_OWN_HANDLER);
}

static int open_runtime(struct runtime_stack *s, struct loop *loop, const struct config *config, struct err *err)
{
    const struct rt_bundler wasm = s->wasm ? wasm_backend_bundler(s->wasm) : (struct rt_bundler){ .user = NULL };
    AUTO(free) struct rt_oci_handler *handlers = xcalloc(config->runtime_handlers.len + 1, sizeof(*handlers));
    size_t handlers_len = 0;

    for (size_t i = 0; i < config->runtime_handlers.len; i++)
        if (!str_has_prefix(config->runtime_handlers.items[i].value, CONFIG_CRI_SCHEME))
            handlers[handlers_len++] = (struct rt_oci_handler){ .name = config->runtime_handlers.items[i].key,
                                                                .program = config->runtime_handlers.items[i].value };
    AUTO(free) char *oarsman_run = runtime_program("oarsman-run");
    const struct rt_oci_config c = {
        .cdi_dirs = (const char *const *)config->cdi_dirs,
        .gives_devices_to_user = config->device_ownership,
        .handlers = handlers,
        .handlers_len = handlers_len,
        .sandboxed_handlers = config->sandboxed_handlers,
        .writable_cgroup_handlers = config->writable_cgroup_handlers,
        .other = s->wasm ? &wasm : NULL,
        .other_handlers = (const char *const *)config->wasm_handlers,
        .run_dir = config->run_dir,
        .state_dir = config->state_dir,
        .conmon = str_or(config->conmon_path, NULL),
        .runtime = str_or(config->runtime_path, NULL),
        .oarsman_run = oarsman_run,
        .oarsman_run_is_default = wants_oarsman_run(config),
        .conmon_cgroup = SUPERVISOR_CGROUP,
        .cgroups = node_cgroups_tree(s->cgroups),
        .oom_group = !str_eq(config->single_process_oom_kill, "true"),
        .network = s->network,
        .sandboxes = s->sandboxes,
        .images = s->images,
        .source = { .user = s, .find = find_image },
        .log_limit = { .max_bytes = config->log_max_bytes, .max_files = config->log_max_files },
        .warn = s->warn.fn,
        .warn_user = s->warn.user,
    };

    if (rt_oci_new(loop, &c, &s->runtime, err) < 0)
        return err->code;
    s->runtime->images_dir = config->state_dir;
    s->runtime->layers_dir = s->layers_dir = xasprintf("%s/containers", config->state_dir);
    s->backends.builtin = s->runtime;
    if (runtime_backends_open(&s->backends, loop, config, node_cgroups_tree(s->cgroups), err) < 0)
        return err->code;
    if (s->backends.router)
        s->runtime = s->backends.router;
    return 0;
}

static int write_run_files(struct write_retry *retry, struct err *err)
{
    const struct runtime_stack *s = container_of(retry, struct runtime_stack, run_files);

    if (node_cgroups_record_root(s->cgroups, err) < 0)
        return err->code;
    return instance_record_shared_root(s->instance, err);
}

static int open_stack_layers(struct runtime_stack *s, struct loop *loop, const struct config *config, struct err *err)
{
    if (instance_remove_stale_root(s->instance, err) < 0)
        return err->code;
    if (node_cgroups_new(loop, config, &s->warn, &s->cgroups, err) < 0)
        return err->code;
    if (instance_share_root(s->instance, err) < 0)
        return err->code;
    if (write_retry_start(&s->run_files, loop, "files of the run directory", write_run_files, err) < 0)
        return err->code;
    if (path_mkdirs(config->state_dir, 0711, err) < 0)
        return err->code;
    if (runtime_open_images(loop, config, false, &s->images, err) < 0)
        return err->code;
    if (node_cgroups_open(s->cgroups, err) < 0)
        return err->code;
    if (open_network(s, loop, config, err) < 0)
        return err->code;
    if (open_sandboxes(s, loop, config, err) < 0)
        return err->code;
    if (open_wasm(s, loop, config, err) < 0)
        return err->code;
    return open_runtime(s, loop, config, err);
}

int runtime_stack_open(struct loop *loop, const struct config *config, const struct config_warn *warn,
                       struct runtime_stack **ret, struct err *err)
{
    AUTO(runtime_stack_close) struct runtime_stack *s = NEW(struct runtime_stack);

    s->loop = loop;
    s->warn = *warn;
    s->run_dir = xstrdup(config->run_dir);
    if (selinux_policy_load(err) < 0)
        return err->code;
    if (selinux_policy_lacks_module())
        warn->fn(warn->user,
                 "SELinux is enabled, but oarsman's policy module is not active, so oarsman labels no containers");
    if (instance_open(loop, config, &s->instance, err) < 0)
        return err->code;
    if (open_stack_layers(s, loop, config, err) < 0) {
        if (!instance_has_pods(config))
            runtime_stack_remove(TAKE_PTR(s)); /* A failed start leaves nothing behind. */
        return err->code;
    }
    *ret = TAKE_PTR(s);
    return 0;
}

static bool runtime_stack_is_busy(const struct runtime_stack *s)
{
    if (s->backends.builtin && rt_containers_are_busy(s->backends.builtin->containers))
        return true;
    return s->sandboxes && rt_sandboxes_are_busy(s->sandboxes);
}

bool runtime_stack_settle(struct runtime_stack *s, int64_t patience_ms)
{
    enum { POLL_MS = 100 };
    const int64_t deadline_ms = clock_boot_ms() + patience_ms;

    if (!s)
        return true;
    for (;;) {
        worker_drain(s->loop); /* Even an abandoned stack must have no job that reads its configuration. */
        if (!runtime_stack_is_busy(s))
            return true;
        if (clock_boot_ms() >= deadline_ms)
            return false;
        (void)loop_once(s->loop, POLL_MS);
    }
}

static void runtime_stack_close_layers(struct runtime_stack *s)
{
    node_cgroups_cancel_alarms(s->cgroups);
    write_retry_stop(&s->run_files);
    if (s->backends.builtin)
        rt_containers_stop_nri(s->backends.builtin->containers);
    rt_network_drain(s->network);
    worker_drain(s->loop); /* A job such as a container's removal uses its backend until it ends. */
    runtime_backends_close(&s->backends);
    rt_images_close(s->images); /* This runs the loop, so every layer that may get a callback must still exist. */
    wasm_backend_free(s->wasm);
    wasm_cache_free(s->wasm_cache);
    rt_sandboxes_free(s->sandboxes);
    rt_network_free(s->network);
    runtime_backends_done(&s->backends);
}

static void runtime_stack_free(struct runtime_stack *s)
{
    node_cgroups_free(s->cgroups);
    instance_close(s->instance);
    free(s->layers_dir);
    free(s->run_dir);
    free(s);
}

struct runtime_stack *runtime_stack_close(struct runtime_stack *s)
{
    if (!s)
        return NULL;
    runtime_stack_close_layers(s);
    runtime_stack_free(s);
    return NULL;
}

struct runtime_stack *runtime_stack_remove(struct runtime_stack *s)
{
    struct err err = ERR_INIT;

    if (!s)
        return NULL;
    const struct config_warn warn = s->warn;
    struct instance *instance = TAKE_PTR(s->instance);
    if (s->network) {
        if (rt_network_uninstall(s->network, &err) < 0)
            warn.fn(warn.user, err.msg);
    }
    runtime_stack_close_layers(s); /* This waits for the workers, one of which may still be creating a QoS cgroup. */
    nri_remove_socket(s->run_dir);
    if (node_cgroups_remove(s->cgroups, &err) < 0)
        warn.fn(warn.user, err.msg);
    runtime_stack_free(s);
    instance_remove(instance, err.code != 0, &warn);
    return NULL;
}

struct rt_runtime *runtime_stack_runtime(struct runtime_stack *s)
{
    return s->runtime;
}

struct runtime_stack_compilations runtime_stack_compilations(const struct runtime_stack *s)
{
    struct wasm_cache_counters c = { .hits = 0 };

    if (s->wasm_cache)
        c = wasm_cache_counters(s->wasm_cache);
    return (struct runtime_stack_compilations){
        .hits = c.hits, .done = c.compilations, .failed = c.failures, .version = c.version
    };
}

bool runtime_stack_has_image(struct runtime_stack *s, const char *image)
{
    return rt_images_get(s->images, image) != NULL;
}

bool runtime_stack_has_compiled(struct runtime_stack *s, const char *image)
{
    const struct rt_image_detail *d = s->wasm_cache ? rt_images_get(s->images, image) : NULL;

    if (!d)
        return false;
    if (wasm_cache_has(s->wasm_cache, d->image.id))
        return true;
    for (size_t i = 0; i < d->layers_len; i++) {
        if (d->layers[i].digest && wasm_cache_has(s->wasm_cache, d->layers[i].digest))
            return true;
    }
    return false;
}

struct node_cgroups *runtime_stack_cgroups(struct runtime_stack *s)
{
    return s->cgroups;
}

struct rt_network *runtime_stack_network(struct runtime_stack *s)
{
    return s->network;
}

void runtime_stack_preload_images(struct runtime_stack *s, const struct config *config)
{
    AUTO(free) char *fallback = xasprintf("%s/preload", config->state_dir);

    rt_images_preload(s->images, str_or(config->image_preload_dir, fallback));
}

void runtime_stack_start_nri(struct runtime_stack *s, const struct config *config)
{
    const struct nri_config nri = nri_settings(config, s->backends.router != NULL);

    if (nri.socket || nri.plugin_dir || nri.policy.required_plugins.len)
        rt_containers_start_nri(s->backends.builtin->containers, nri);
}

int runtime_stack_set_bridge_cidr(struct runtime_stack *s, const char *cidr, struct err *err)
{
    return rt_sandboxes_set_cidr(s->sandboxes, cidr, err);
}

void runtime_stack_on_backend_change(struct runtime_stack *s, void (*fn)(void *user), void *user)
{
    s->backends.changed = fn;
    s->backends.user = user;
}

void runtime_stack_on_image(struct runtime_stack *s, void (*fn)(void *user), void *user)
{
    rt_images_on_pulled(s->images, fn, user);
}

void runtime_stack_on_pull(struct runtime_stack *s,
                           void (*fn)(void *user, const char *image, const struct rt_pull_progress *p), void *user)
{
    rt_images_on_progress(s->images, fn, user);
}
