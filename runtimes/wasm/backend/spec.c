/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backend_private.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/config.h"
#include "wasm/wasm.h"

#define TERMINATION_PATH "io.kubernetes.container.terminationMessagePath"

char **wasm_argv(const struct wasm_argv_input *in)
{
    const char *name = str_or(in->component, str_or(in->title, in->name));
    char **given = NULL, **all;

    (void)process_args(in->command, in->args, in->entrypoint, in->cmd, &given, NULL); /* there may be none */
    if (given && !in->component && (in->choice->entry || in->command->len > 0 || in->entrypoint->len > 0)) {
        char *hash = in->choice->function ? strchr(given[0], '#') : NULL;

        if (hash == given[0]) {
            free(given[0]);
            given[0] = xstrdup(name);
        } else if (hash) {
            *hash = '\0';
        }
        return given;
    }
    all = strv_new();
    strv_push(&all, name);
    for (char **arg = given; arg && *arg; arg++)
        strv_push(&all, *arg);
    strv_free(given);
    return all;
}

/* ---- config.json ---- */

static void wasm_set_process(const struct wasm_spec_input *in, struct oci_config *c, struct arena *arena)
{
    c->process = (struct oci_process){
        .terminal = in->config->tty,
        .user = bundle_user(in->user),
        .args = { (const char *const *)in->args, strv_len(in->args) },
        .env = { (const char *const *)in->env, strv_len(in->env) },
        .cwd = in->cwd,
        .selinux_label = in->selinux.process,
        .no_new_privileges = true,
        .oom_score_adj = { true, in->oom_score_adj },
    };
    bundle_set_rlimits(c, &in->config->rlimits, in->nofile, in->nofile, arena);
}

static int wasm_set_mounts(const struct wasm_spec_input *in, struct oci_config *c, struct arena *arena, struct err *err)
{
    const char *options = in->config->security.readonly_rootfs ? "rbind,rprivate,ro" : "rbind,rprivate,rw";
    const char *files_options = in->files_have_volumes ? "rbind,rprivate,rw" : "rbind,rprivate,ro";
    const struct mount_line common[] = {
        { "/etc/resolv.conf", "bind", in->place->resolv_conf, options },
        { "/etc/hostname", "bind", in->place->hostname_file, options },
        { WASM_FILES, "bind", in->files, files_options },
    };

    return bundle_set_mounts(c, common, ARRAY_LEN(common), in->config, arena, err);
}

static void wasm_set_namespaces(const struct wasm_spec_input *in, struct oci_config *c, struct arena *arena)
{
    bundle_add_pod_namespaces(c, in->place->net_ns, in->place->ipc_ns, in->place->uts_ns, arena);
    /* A guest sees no processes, so only a pid namespace that others look into matters. */
    if (in->pid == RT_NS_POD && in->place->pid_ns)
        bundle_add_namespace(c, "pid", in->place->pid_ns, arena);
    if (in->pid == RT_NS_TARGET)
        bundle_add_namespace(c, "pid", arena_printf(arena, "/proc/%" PRId64 "/ns/pid", in->target_pid), arena);
}

/* Our own annotation of the pod wins over Krustlet's. */
static const char *of_pod(const struct wasm_spec_input *in, const char *ours, const char *krustlets)
{
    const char *value = json_map_get(&in->config->annotations, ours);

    return value ? value : json_map_get(&in->config->annotations, krustlets);
}

static const char *application_annotation(const struct wasm_application *application, struct arena *arena)
{
    AUTO(buf_done) struct buf text = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);

    if (!application)
        return NULL;
    (void)json_encode(&wasm_application_type, application, &text);
    return arena_strdup(arena, buf_str(&text));
}

static struct json_map wasm_annotations(const struct wasm_spec_input *in, struct arena *arena)
{
    const struct json_map *pod = &in->config->annotations;
    const char *path = json_map_get(pod, TERMINATION_PATH);
    AUTO(free) char *termination = path ? path_clean(path) : NULL; /* as its mount has it */
    const bool sleeps = in->kind == WASM_HTTP && in->config->idle_ms;
    const struct json_pair all[] = {
        { WASM_BUNDLE_ARTIFACT, in->artifact },
        { WASM_BUNDLE_APPLICATION, application_annotation(in->application, arena) },
        { WASM_BUNDLE_KIND, wasm_kind_name(in->kind) },
        { WASM_BUNDLE_FUNCTION, in->function },
        { WASM_BUNDLE_PORT, arena_printf(arena, "%u", in->port) },
        { WASM_BUNDLE_ALLOWED_HOSTS, of_pod(in, WASM_POD_ALLOWED_HOSTS, WASM_POD_KRUSTLET_ALLOWED_DOMAINS) },
        { WASM_BUNDLE_MAX_OUTBOUND, of_pod(in, WASM_POD_MAX_OUTBOUND, WASM_POD_KRUSTLET_MAX_REQUESTS) },
        { WASM_BUNDLE_MAX_REQUESTS, json_map_get(pod, WASM_POD_MAX_REQUESTS) },
        { WASM_BUNDLE_PATHS, json_map_get(pod, WASM_POD_PATHS) },
        { WASM_BUNDLE_ADDRESS, in->address },
        { WASM_BUNDLE_DATABASES, in->databases ? "1" : NULL },
        { WASM_BUNDLE_SLEEP_AFTER, sleeps ? arena_printf(arena, "%u", in->config->idle_ms) : NULL },
        { WASM_BUNDLE_TERMINATION_LOG, arena_strdup(arena, termination) },
        { WASM_BUNDLE_MOUNT_NS, in->mount_ns },
        { WASM_BUNDLE_CGROUP_PROCS, in->cgroup_procs },
    };
    struct json_pair *items = arena_alloc(arena, sizeof(all));
    size_t len = 0;

    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (all[i].value)
            items[len++] = all[i];
    return (struct json_map){ items, len };
}

int wasm_spec_build(const struct wasm_spec_input *in, struct arena *arena, struct oci_config *ret, struct err *err)
{
    const char *max_requests = json_map_get(&in->config->annotations, WASM_POD_MAX_REQUESTS);
    int64_t number;

    if (max_requests && str_to_i64(max_requests, 1, WASM_MAX_REQUESTS_MAX, &number) < 0)
        return err_set(err, -EINVAL, "annotation " WASM_POD_MAX_REQUESTS ": \"%s\" is not a number from 1 to %d",
                       max_requests, WASM_MAX_REQUESTS_MAX);

    *ret = (struct oci_config){
        .oci_version = OCI_VERSION,
        .root = { .path = in->rootfs, .readonly = in->config->security.readonly_rootfs },
        .linux_ = { .mount_label = in->selinux.file,
                    .cgroups_path = in->cgroup_path,
                    .resources.memory.limit = oci_limit(in->config->resources.memory_bytes) },
        .annotations = wasm_annotations(in, arena),
    };
    wasm_set_process(in, ret, arena);
    wasm_set_namespaces(in, ret, arena);
    return wasm_set_mounts(in, ret, arena, err);
}
