/* SPDX-License-Identifier: Apache-2.0 */
/*
 * settings.c - the variables and container settings that runwasi's shims or Spin's shim honour. Each one either takes
 * effect or is named in a warning. The warning contains no variable's value, because that may be a secret.
 */
#include <errno.h>
#include <string.h>

#include "backend_private.h"
#include "base/file.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/str.h"

#define RUNWASI_ADDRESS "WASMTIME_HTTP_PROXY_SOCKET_ADDR"
#define SPIN_VARIABLE   "SPIN_VARIABLE_"

#define LIMIT_WARNING_BYTES 800 /* No further sentence is added beyond this length. */

static const struct {
    const char *name; /* With a final underscore, it is a prefix. */
    bool spin_only;   /* Other guests get the container's environment, so the variable may be meant for them. */
    const char *reason;
} ignored_variables[] = {
    { "SPIN_MAX_INSTANCE_COUNT", false, "use the annotation " WASM_POD_MAX_REQUESTS },
    { "SPIN_WASMTIME_", false, "the engine's allocator cannot be tuned" },
    { "SPIN_DISABLE_LOG_TO_TRACING", false, "a component's output is never added to traces" },
    { "SPIN_OTEL_", false, "spans have no levels" },
    { "WASMTIME_BACKTRACE_DETAILS", false, "backtraces have no source lines" },
    { "WASMTIME_HTTP_BACKLOG", false, "the backlog is 1024" },
    { "WASMTIME_HTTP_PROXY_BACKLOG", false, "the backlog is 1024" },
    { "WASMEDGE_", false, "WasmEdge's plugins are not supported" },
    { "RUST_LOG", true, "the runtime has no log levels" },
    { "SSL_CERT_", true, "mount the certificates at /etc/ssl/certs/ca-certificates.crt" },
    { "HTTP_PROXY", true, "requests use no proxy" },
    { "HTTPS_PROXY", true, "requests use no proxy" },
    { "ALL_PROXY", true, "requests use no proxy" },
    { "http_proxy", true, "requests use no proxy" },
    { "https_proxy", true, "requests use no proxy" },
    { "all_proxy", true, "requests use no proxy" },
};

static void warn_no_effect(struct buf *warning, const char *setting, const char *reason)
{
    if (warning->len < LIMIT_WARNING_BYTES)
        buf_printf(warning, " %.100s has no effect: %s.", setting, reason);
    else if (!str_has_suffix(buf_str(warning), "..."))
        buf_puts(warning, " ...");
}

static void warn_of_variable(const struct map *env, const char *name, bool spin, struct buf *warning)
{
    const char *value = map_get(env, name);

    for (size_t i = 0; *value && i < ARRAY_LEN(ignored_variables); i++) {
        const char *known = ignored_variables[i].name;

        if ((spin || !ignored_variables[i].spin_only) &&
            (str_has_suffix(known, "_") ? str_has_prefix(name, known) : str_eq(name, known)))
            warn_no_effect(warning, name, ignored_variables[i].reason);
    }
    if (spin && str_has_prefix(name, SPIN_VARIABLE)) {
        const char *plain = name + strlen(SPIN_VARIABLE), *other = map_get(env, plain);

        if (other && !str_eq(other, value))
            warn_no_effect(warning, plain,
                           "unlike in Spin's shim, the variable with the prefix " SPIN_VARIABLE " wins");
    }
}

static void warn_of_variables(const struct wasm_settings_input *in, struct buf *warning)
{
    AUTO(map_done) struct map env = MAP_INIT;
    const char *key;

    for (size_t i = 0; i < in->env.len; i++) {
        const char *entry = in->env.items[i];
        char *equals = strchr(entry, '=');
        AUTO(free) char *name = equals ? xstrndup(entry, (size_t)(equals - entry)) : NULL;

        if (name) /* A later entry overrides an earlier one. */
            (void)map_put(&env, name, equals + 1);
    }
    for (size_t i = 0; map_next_value(&env, &i, &key);)
        warn_of_variable(&env, key, in->spin, warning);
}

static void warn_of_security(const struct wasm_settings_input *in, struct buf *warning)
{
    const struct rt_security *s = &in->config->security;
    /* A handler's socket is bound before the capabilities are dropped. */
    const bool only_binds = in->kind == WASM_HTTP && s->add_capabilities.len == 1 &&
                            str_eq(s->add_capabilities.items[0], "NET_BIND_SERVICE");

    if (s->privileged)
        warn_no_effect(warning, "privileged", "modules have no capabilities");
    if (s->add_capabilities.len > 0 && !only_binds)
        warn_no_effect(warning, "capabilities.add", "modules have no capabilities");
    if (s->seccomp == RT_SECCOMP_LOCALHOST)
        warn_no_effect(warning, "seccompProfile", "modules run under oarsman's own filter");
    if (s->app_armor == RT_APP_ARMOR_LOCALHOST || s->app_armor == RT_APP_ARMOR_RUNTIME_DEFAULT)
        warn_no_effect(warning, "appArmorProfile", "modules get no AppArmor profile");
    if (in->config->cdi_devices.len > 0)
        warn_no_effect(warning, in->config->cdi_devices.items[0], "modules get no CDI devices");
}

/* SpinKube also runs single components, so its variable applies to every handler. runwasi starts despite an invalid
 * address. */
static int choose_listen_address(const struct wasm_settings_input *in, struct spin_listen *ret, struct buf *warning,
                                 struct err *err)
{
    const char *runwasi = wasm_env_get(in->env.items, in->env.len, RUNWASI_ADDRESS);

    if (spin_listen_read(&in->env, ret, err) < 0)
        return err->code;
    if (str_empty(runwasi))
        return 0;
    if (ret->port || in->spin)
        warn_no_effect(warning, RUNWASI_ADDRESS, "SPIN_HTTP_LISTEN_ADDR sets the address");
    else if (!spin_listen_parse(runwasi, ret))
        warn_no_effect(warning, RUNWASI_ADDRESS, "it is not an IP address and a port");
    return 0;
}

/* Each value of WASM_POD_PATHS is wrong for some programs, so a pod that has not chosen one is warned. */
static void warn_of_paths(const struct wasm_settings_input *in, struct buf *warning)
{
    AUTO(free) char *cwd = path_clean(in->cwd);

    if (!in->spin && !str_eq(cwd, "/") && !json_map_get(&in->config->annotations, WASM_POD_PATHS))
        buf_puts(warning, " Many WASI programs ignore the working directory, and treat NAME and /NAME as the same file."
                          " Set the annotation " WASM_POD_PATHS " to " WASM_PATHS_ROOT " or " WASM_PATHS_CWD
                          " to choose its directory.");
}

int wasm_settings_check(const struct rt_container_config *config, struct err *err)
{
    const char *paths = json_map_get(&config->annotations, WASM_POD_PATHS);

    if (paths && !str_eq(paths, WASM_PATHS_ROOT) && !str_eq(paths, WASM_PATHS_CWD))
        return err_set(err, -EINVAL,
                       "annotation " WASM_POD_PATHS ": \"%s\" is neither " WASM_PATHS_ROOT " nor " WASM_PATHS_CWD,
                       paths);
    return 0;
}

int wasm_settings_read(const struct wasm_settings_input *in, struct spin_listen *ret_listen, struct buf *warning,
                       struct err *err)
{
    *ret_listen = (struct spin_listen){ .port = 0 };
    if (in->kind == WASM_HTTP) {
        if (choose_listen_address(in, ret_listen, warning, err) < 0)
            return err->code;
    }
    warn_of_paths(in, warning);
    warn_of_security(in, warning);
    warn_of_variables(in, warning);
    return 0;
}
