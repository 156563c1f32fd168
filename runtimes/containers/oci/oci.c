/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include "backend.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/state_file.h"
#include "base/str.h"
#include "base/transient.h"
#include "rt/masked_paths.h"

#define BACKEND_NAME "oarsman"

static struct oci *of(struct rt_runtime *rt)
{
    return container_of(rt, struct oci, runtime);
}

void oci_warn(const struct oci *oci, const char *format, ...)
{
    char text[2 * ERR_MSG_MAX];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (oci->warn)
        oci->warn(oci->warn_user, text);
}

static struct rt_health oci_health(struct rt_runtime *rt)
{
    struct oci *oci = of(rt);
    struct rt_health h = { .runtime_ready = true, .network_ready = true };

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
    rt_container_manager_set_events(of(rt)->manager, fn, user);
    rt_sandboxes_set_events(of(rt)->sandboxes, fn, user);
}

static void oci_free(struct rt_runtime *rt)
{
    struct oci *oci = rt ? of(rt) : NULL;

    if (!oci)
        return;
    rt_container_manager_free(oci->manager);
    handlers_done(oci);
    strv_free(oci->cdi_dirs);
    free(oci->run_dir);
    free(oci->state_dir);
    free(oci->app_armor_parser);
    free(oci->app_armor_failure);
    strv_free(oci->masked_paths);
    free(oci);
}

/* ---- start ---- */

static int start_container_manager(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    struct rt_bundler bundlers[2];
    size_t len = 0;

    if (config->other)
        bundlers[len++] = *config->other;
    bundlers[len++] = (struct rt_bundler){ .user = oci,
                                           .prepare = bundle_prepare,
                                           .inspect = bundle_inspect,
                                           .make = bundle_make,
                                           .attach = bundle_attach,
                                           .finish = bundle_finish,
                                           .adjust = bundle_adjust,
                                           .free = bundle_free,
                                           .unmake = bundle_unmake };
    const struct rt_container_manager_config manager = {
        .name = BACKEND_NAME,
        .run_dir = config->run_dir,
        .conmon = config->conmon,
        .oarsman_run = oci->oarsman_run,
        .oarsman_run_is_default = oci->oarsman_run_is_default,
        .conmon_cgroup = config->conmon_cgroup,
        .cgroups = config->cgroups,
        .weights = oci->oarsman_run_is_default ? RT_CGROUP_WEIGHTS_LINEAR : oci->node_runtime->found.weights,
        .sandboxes = config->sandboxes,
        .bundlers = bundlers,
        .bundlers_len = len,
        .log_limit = config->log_limit,
    };

    return rt_container_manager_new(oci->loop, &manager, &oci->manager, err);
}

/* As with containerd, a node without the parser or without securityfs, or one that is itself a container, has no
 * AppArmor. On any other node no container runs without its profile. The result holds until a restart, so a passing
 * shortage or a failed search for the parser fails the start. */
static int load_app_armor(struct oci *oci, const char *run_dir, struct err *ret_err)
{
    struct err search = ERR_INIT, err = ERR_INIT;
    const int r = rt_find_program("apparmor_parser", &oci->app_armor_parser, &search);
    const char *parser = oci->app_armor_parser;

    if (app_armor_load(APP_ARMOR_PARAMETER, parser, run_dir, &oci->app_armor, &err) == 0 || oci->app_armor)
        return 0;
    if (r < 0)
        return err_set(ret_err, r, "%s", search.msg);
    if (errno_is_shortage(err.code))
        return err_set(ret_err, err.code, "cannot load the AppArmor profile " APP_ARMOR_DEFAULT ": %s", err.msg);
    const bool required = parser && path_presence(APP_ARMOR_FS, NULL) != PATH_ABSENT && str_empty(getenv("container"));
    AUTO(free)
    char *text = xasprintf("%s: %s",
                           required ? "cannot load the AppArmor profile " APP_ARMOR_DEFAULT
                                      " (fix the cause and restart the agent)"
                                    : "containers get no AppArmor profile",
                           err.msg);

    oci_warn(oci, "%s", text);
    if (required)
        oci->app_armor_failure = TAKE_PTR(text);
    return 0;
}

static int oci_start(struct oci *oci, const struct rt_oci_config *config, struct err *err)
{
    AUTO(free) char *layers = xasprintf("%s/containers", config->state_dir);
    int r = handlers_init(oci, config, err);

    if (r == 0)
        r = own_power_read(&oci->own, err);
    if (r == 0)
        r = state_file_try_mkdirs(layers, 0700, err);
    if (r == 0)
        r = start_container_manager(oci, config, err);
    if (r == 0)
        r = rt_masked_paths_find(&oci->masked_paths, err);
    if (r == 0)
        r = load_app_armor(oci, config->run_dir, err);
    return r;
}

int rt_oci_new(struct loop *loop, const struct rt_oci_config *config, struct rt_runtime **ret, struct err *err)
{
    struct oci *oci = NEW(struct oci);
    int r;

    oci->loop = loop;
    oci->run_dir = xstrdup(config->run_dir);
    oci->state_dir = xstrdup(config->state_dir);
    oci->gives_devices_to_user = config->gives_devices_to_user;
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
    oci->runtime = (struct rt_runtime){
        .name = BACKEND_NAME,
        .version = OARSMAN_VERSION,
        .images = config->images,
        .sandboxes = config->sandboxes,
        .containers = rt_container_manager_containers(oci->manager),
        .handlers = oci->handlers,
        .handlers_len = oci->handlers_len,
        .health = oci_health,
        .set_events = oci_set_events,
        .free = oci_free,
    };
    *ret = &oci->runtime;
    return 0;
}
