/* SPDX-License-Identifier: Apache-2.0 */
#include "bundle.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "wasm/wasm.h"

/* ---- variables ---- */

const char *variable_find(const struct rt_strings *env, const char *name)
{
    AUTO(free) char *spins = xasprintf("SPIN_VARIABLE_%s", name);
    const size_t prefix = strlen("SPIN_VARIABLE_");
    const char *value;

    for (char *c = spins + prefix; *c; c++)
        *c = isalnum((unsigned char)*c) ? (char)toupper((unsigned char)*c) : '_';
    value = wasm_env_get(env->items, env->len, spins);
    if (!value)
        value = wasm_env_get(env->items, env->len, name);
    return value ? value : wasm_env_get(env->items, env->len, spins + prefix);
}

/* ---- config.json ---- */

/* Mount namespaces never have a path; namespaces that a guest could not notice may have any. */
static int check_namespaces(const struct oci_linux *l, struct err *err)
{
    static const char *const known[] = { "network", "ipc", "uts", "pid", "cgroup", "mount" };

    for (size_t i = 0; i < l->namespaces.len; i++) {
        const struct oci_namespace *n = &l->namespaces.items[i];
        size_t k = 0;

        while (k < ARRAY_LEN(known) && !str_eq(known[k], n->type))
            k++;
        if (k == ARRAY_LEN(known))
            return err_set(err, -EOPNOTSUPP, "linux.namespaces[%zu]: %s namespaces are not supported", i, n->type);
        if (str_eq(n->type, "mount") && n->path)
            return err_set(err, -EOPNOTSUPP, "linux.namespaces[%zu]: a guest cannot join an existing mount namespace",
                           i);
    }
    return 0;
}

static int check_linux(const struct bundle *b, struct err *err)
{
    const struct oci_linux *l = &b->config.linux_;

    if (check_namespaces(l, err) < 0)
        return err->code;
    if (!str_empty(l->resources.cpu.cpus) || !str_empty(l->resources.cpu.mems))
        return err_set(err, -EOPNOTSUPP, "linux.resources.cpu: cpusets (cpus and mems) are not supported");
    if (l->resources.unified.len > 0)
        return err_set(err, -EOPNOTSUPP, "linux.resources.unified: %s is not supported",
                       l->resources.unified.items[0].key);
    for (size_t i = 0; i < l->sysctl.len; i++) {
        const char *name = l->sysctl.items[i].key;

        /* A kernel setting is made in a namespace of the container's, never in the caller's. */
        if (!str_has_prefix(name, "net.") || strchr(name, '/') || !oci_find_namespace(&b->config, "network"))
            return err_set(err, -EOPNOTSUPP, "linux.sysctl: %s cannot be set for a guest", name);
    }
    return 0;
}

static int annotation_number(const struct bundle *b, const char *name, int64_t max, int64_t *ret, struct err *err)
{
    const char *text = json_map_get(&b->config.annotations, name);

    *ret = 0;
    if (text && str_to_i64(text, 0, max, ret) < 0)
        return err_set(err, -EINVAL, "annotation %s: \"%s\" is not a number from 0 to %lld", name, text,
                       (long long)max);
    return 0;
}

static int read_annotations(struct bundle *b, struct err *err)
{
    const struct json_map *a = &b->config.annotations;
    const char *kind = json_map_get(a, WASM_BUNDLE_KIND), *hosts = json_map_get(a, WASM_BUNDLE_ALLOWED_HOSTS);
    const char *application = json_map_get(a, WASM_BUNDLE_APPLICATION);
    int64_t port, outbound, requests, sleep_after;

    b->artifact = json_map_get(a, WASM_BUNDLE_ARTIFACT);
    b->function = json_map_get(a, WASM_BUNDLE_FUNCTION);
    if (application) {
        struct wasm_application *app = ARENA_NEW(b->arena, struct wasm_application);

        if (!app || json_decode(&wasm_application_type, application, strlen(application), NULL, b->arena, app, err) < 0)
            return err_wrap(err, "annotation " WASM_BUNDLE_APPLICATION);
        b->application = app;
        b->artifact = app->parts.len > 0 ? app->parts.items[0].artifact : NULL;
    }
    if ((b->artifact || application) && (!kind || wasm_kind_parse(kind, &b->kind) < 0))
        return err_set(err, -EINVAL, "annotation " WASM_BUNDLE_KIND ": unknown module kind \"%s\"", str_or(kind, ""));
    if (application && b->kind != WASM_HTTP && b->application->parts.len != 1)
        return err_set(err, -EINVAL, "annotation " WASM_BUNDLE_APPLICATION ": a command needs exactly one component");
    if (annotation_number(b, WASM_BUNDLE_PORT, UINT16_MAX, &port, err) < 0 ||
        annotation_number(b, WASM_BUNDLE_MAX_OUTBOUND, INT32_MAX, &outbound, err) < 0 ||
        annotation_number(b, WASM_BUNDLE_MAX_REQUESTS, WASM_MAX_REQUESTS_MAX, &requests, err) < 0 ||
        annotation_number(b, WASM_BUNDLE_SLEEP_AFTER, UINT32_MAX, &sleep_after, err) < 0)
        return err->code;
    b->paths = json_map_get(a, WASM_BUNDLE_PATHS);
    if (b->paths && !str_eq(b->paths, WASM_PATHS_ROOT) && !str_eq(b->paths, WASM_PATHS_CWD))
        return err_set(err, -EINVAL, "annotation " WASM_BUNDLE_PATHS ": unknown value \"%s\"", b->paths);
    b->port = (uint16_t)port;
    b->max_outbound = (uint32_t)outbound;
    b->max_requests = (uint32_t)requests;
    b->sleep_after_ms = (uint32_t)sleep_after;
    b->hosts_limited = hosts;
    if (hosts && outbound_parse(hosts, b->arena, &b->allowed_hosts, err) < 0)
        return err_wrap(err, "annotation " WASM_BUNDLE_ALLOWED_HOSTS);
    return 0;
}

static int bundle_check(struct bundle *b, struct err *err)
{
    struct oci_config *c = &b->config;

    if (oci_process_check(&c->process, err) < 0 || oci_mounts_check(c, err) < 0)
        return err->code;
    if (oci_has_hooks(c))
        return err_set(err, -EOPNOTSUPP, "hooks: not supported for WebAssembly");
    if (check_linux(b, err) < 0)
        return err->code;
    if (c->root.path && c->root.path[0] != '/') {
        c->root.path = arena_printf(b->arena, "%s/%s", b->dir, c->root.path);
        if (!c->root.path)
            return err_set(err, -E2BIG, "root.path: too long");
    }
    return read_annotations(b, err);
}

int bundle_decode(const char *text, size_t len, const char *dir, struct arena *arena, struct bundle *ret,
                  struct err *err)
{
    const struct json_decode_opts opts = { .max_bytes = LIMIT_CONTAINER_SPEC_BYTES };
    struct bundle b = { .arena = arena, .dir = arena_strdup(arena, dir) };
    struct err own = ERR_INIT;

    if (json_decode(&oci_config_type, text, len, &opts, arena, &b.config, &own) < 0 || bundle_check(&b, &own) < 0) {
        (void)err_wrap(&own, "config.json");
        if (err)
            err_copy(err, &own);
        return own.code;
    }
    *ret = b;
    return 0;
}
