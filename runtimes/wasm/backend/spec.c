/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backend_private.h"
#include "base/file.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "bundle/config_json.h"
#include "bundle/mounts.h"
#include "bundle/process.h"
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

static void wasm_write_process(const struct wasm_spec_input *in, struct json_writer *w)
{
    json_write_key_object(w, "process");
    json_write_key_bool(w, "terminal", in->config->tty);
    json_write_key_object(w, "user");
    json_write_key_int(w, "uid", in->user->uid);
    json_write_key_int(w, "gid", in->user->gid);
    json_write_key_array(w, "additionalGids");
    for (size_t i = 0; i < in->user->groups_len; i++)
        json_write_int(w, in->user->groups[i]);
    json_write_end(w);
    json_write_end(w);
    bundle_write_strings(w, "args", (const char *const *)in->args, strv_len(in->args));
    bundle_write_strings(w, "env", (const char *const *)in->env, strv_len(in->env));
    json_write_key_string(w, "cwd", in->cwd);
    bundle_write_rlimits(w, &in->config->rlimits, in->nofile, in->nofile);
    if (in->selinux.process)
        json_write_key_string(w, "selinuxLabel", in->selinux.process);
    json_write_key_bool(w, "noNewPrivileges", true);
    json_write_key_int(w, "oomScoreAdj", in->oom_score_adj);
    json_write_end(w);
}

static int write_mounts(const struct wasm_spec_input *in, struct json_writer *w, struct err *err)
{
    const char *options = in->config->security.readonly_rootfs ? "rbind,rprivate,ro" : "rbind,rprivate,rw";
    const char *files_options = in->files_have_volumes ? "rbind,rprivate,rw" : "rbind,rprivate,ro";
    const struct mount_line common[] = {
        { "/etc/resolv.conf", "bind", in->place->resolv_conf, options },
        { "/etc/hostname", "bind", in->place->hostname_file, options },
        { WASM_FILES, "bind", in->files, files_options }, /* the last: there may be none */
    };
    size_t common_len = ARRAY_LEN(common) - !in->files;
    AUTO(mount_plan_done) struct mount_plan plan = { .len = 0 };

    if (mount_plan(common, common_len, in->config, &plan, err) < 0)
        return err->code;
    json_write_key(w, "mounts");
    mount_plan_write(&plan, w);
    return 0;
}

static void wasm_write_linux(const struct wasm_spec_input *in, struct json_writer *w)
{
    AUTO(free) char *target = xasprintf("/proc/%lld/ns/pid", (long long)in->target_pid);

    json_write_key_object(w, "linux");
    json_write_key_array(w, "namespaces");
    bundle_write_pod_namespaces(w, in->place->net_ns, in->place->ipc_ns, in->place->uts_ns);
    /* A guest sees no processes, so only a pid namespace that others look into matters. */
    if (in->pid == RT_NS_POD && in->place->pid_ns)
        bundle_write_namespace(w, "pid", in->place->pid_ns);
    if (in->pid == RT_NS_TARGET)
        bundle_write_namespace(w, "pid", target);
    json_write_end(w);
    if (in->selinux.file)
        json_write_key_string(w, "mountLabel", in->selinux.file);
    json_write_key_string(w, "cgroupsPath", in->cgroup_path);
    json_write_key_object(w, "resources");
    if (in->config->resources.memory_bytes > 0) {
        json_write_key_object(w, "memory");
        json_write_key_int(w, "limit", in->config->resources.memory_bytes);
        json_write_end(w);
    }
    json_write_end(w);
    json_write_end(w);
}

static void write_annotation(const char *key, const char *value, struct json_writer *w)
{
    if (value)
        json_write_key_string(w, key, value);
}

/* Our own annotation of the pod wins over Krustlet's. */
static const char *of_pod(const struct wasm_spec_input *in, const char *ours, const char *krustlets)
{
    const char *value = json_map_get(&in->config->annotations, ours);

    return value ? value : json_map_get(&in->config->annotations, krustlets);
}

static void write_annotations(const struct wasm_spec_input *in, struct json_writer *w)
{
    const char *path = json_map_get(&in->config->annotations, TERMINATION_PATH);
    AUTO(free) char *termination = path ? path_clean(path) : NULL; /* as its mount has it */
    AUTO(buf_done) struct buf application = BUF_INIT(LIMIT_CONTAINER_SPEC_BYTES);
    char port[8], idle[16];

    (void)snprintf(port, sizeof(port), "%u", in->port);
    (void)snprintf(idle, sizeof(idle), "%u", in->config->idle_ms);
    json_write_key_object(w, "annotations");
    write_annotation(WASM_BUNDLE_ARTIFACT, in->artifact, w);
    if (in->application)
        (void)json_encode(&wasm_application_type, in->application, &application);
    write_annotation(WASM_BUNDLE_APPLICATION, in->application ? buf_str(&application) : NULL, w);
    write_annotation(WASM_BUNDLE_KIND, wasm_kind_name(in->kind), w);
    write_annotation(WASM_BUNDLE_FUNCTION, in->function, w);
    write_annotation(WASM_BUNDLE_PORT, port, w);
    write_annotation(WASM_BUNDLE_ALLOWED_HOSTS, of_pod(in, WASM_POD_ALLOWED_HOSTS, WASM_POD_KRUSTLET_ALLOWED_DOMAINS),
                     w);
    write_annotation(WASM_BUNDLE_MAX_OUTBOUND, of_pod(in, WASM_POD_MAX_OUTBOUND, WASM_POD_KRUSTLET_MAX_REQUESTS), w);
    write_annotation(WASM_BUNDLE_MAX_REQUESTS, json_map_get(&in->config->annotations, WASM_POD_MAX_REQUESTS), w);
    write_annotation(WASM_BUNDLE_PATHS, json_map_get(&in->config->annotations, WASM_POD_PATHS), w);
    write_annotation(WASM_BUNDLE_ADDRESS, in->address, w);
    write_annotation(WASM_BUNDLE_DATABASES, in->databases ? "1" : NULL, w);
    write_annotation(WASM_BUNDLE_SLEEP_AFTER, in->kind == WASM_HTTP && in->config->idle_ms ? idle : NULL, w);
    write_annotation(WASM_BUNDLE_TERMINATION_LOG, termination, w);
    write_annotation(WASM_BUNDLE_MOUNT_NS, in->mount_ns, w);
    write_annotation(WASM_BUNDLE_CGROUP_PROCS, in->cgroup_procs, w);
    json_write_end(w);
}

int wasm_spec_write(const struct wasm_spec_input *in, struct buf *out, struct err *err)
{
    struct json_writer w = JSON_WRITER(out);
    const char *max_requests = json_map_get(&in->config->annotations, WASM_POD_MAX_REQUESTS);
    int64_t number;
    int r;

    if (max_requests && str_to_i64(max_requests, 1, WASM_MAX_REQUESTS_MAX, &number) < 0)
        return err_set(err, -EINVAL, "annotation " WASM_POD_MAX_REQUESTS ": \"%s\" is not a number from 1 to %d",
                       max_requests, WASM_MAX_REQUESTS_MAX);
    json_write_object(&w);
    json_write_key_string(&w, "ociVersion", "1.0.2");
    wasm_write_process(in, &w);
    bundle_write_root(&w, in->rootfs, in->config->security.readonly_rootfs);
    r = write_mounts(in, &w, err);
    wasm_write_linux(in, &w);
    write_annotations(in, &w);
    json_write_end(&w);
    if (r == 0 && buf_too_large(out))
        r = err_set(err, -E2BIG, "config.json is larger than %llu bytes", LIMIT_CONTAINER_SPEC_BYTES);
    return r;
}
