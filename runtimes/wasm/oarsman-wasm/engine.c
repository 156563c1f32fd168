/* SPDX-License-Identifier: Apache-2.0 */
/* engine.c - wasmtime, as two engines: for core modules with WASI 0.1 through its own C interface, which reports their
 * exit codes exactly, and for components through component.h. */
#include <ctype.h>
#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <wasi.h>
#include <wasmtime.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "engine_config.h"
#include "host.h"

#define TRAPPED             134
#define LIMIT_MODEL_CALL_MS 300000 /* as in the engine's remote/llm.rs */

struct core {
    wasm_engine_t *engine;
    wasmtime_instance_pre_t *pre; /* all its imports found */
    bool exited;                  /* by the guest's own call, with code */
    int code;
};

/* Causes stand on lines of their own, indented and with a headline: they follow in the same line. */
static void join_lines(wasm_name_t *text)
{
    size_t len = 0;

    for (size_t i = 0; i < text->size; i++) {
        bool breaks = text->data[i] == '\n';

        while (breaks && i + 1 < text->size && isspace((unsigned char)text->data[i + 1]))
            i++;
        text->data[len++] = breaks ? ' ' : text->data[i];
    }
    text->size = len > 0 && text->data[len - 1] == ' ' ? len - 1 : len;
}

/* error is taken. */
static int core_fail(wasmtime_error_t *error, struct err *err)
{
    wasm_name_t text;

    wasmtime_error_message(error, &text);
    join_lines(&text);
    (void)err_set(err, -EINVAL, "%.*s", (int)text.size, text.data);
    wasm_byte_vec_delete(&text);
    wasmtime_error_delete(error);
    return err->code;
}

/* ---- core modules: loading ---- */

/* Replaces the engine's own, which takes no code above 125, while a process has 255. */
static wasm_trap_t *proc_exit(void *env, wasmtime_caller_t *caller, const wasmtime_val_t *args, size_t args_len,
                              wasmtime_val_t *results, size_t results_len)
{
    static const char message[] = "exit";
    struct core *c = env;

    (void)caller, (void)args_len, (void)results, (void)results_len;
    c->exited = true;
    c->code = args[0].of.i32;
    return wasmtime_trap_new(message, sizeof(message) - 1);
}

static int core_load(struct engine_guest *g, void **ret, struct err *err)
{
    static const char module_name[] = "wasi_snapshot_preview1", name[] = "proc_exit";
    struct core *c = NEW(struct core);
    wasm_config_t *config = wasm_config_new();
    wasmtime_module_t *module = NULL;
    wasmtime_linker_t *linker;
    wasmtime_error_t *error;

    engine_config_apply(config, WASM_CORE);
    c->engine = wasm_engine_new_with_config(config);
    if (!c->engine)
        return err_set(err, -EINVAL, "cannot create the Wasm engine");
    *ret = c;
    linker = wasmtime_linker_new(c->engine);
    error = wasmtime_linker_define_wasi(linker);
    if (!error) {
        wasm_functype_t *type = wasm_functype_new_1_0(wasm_valtype_new_i32());

        wasmtime_linker_allow_shadowing(linker, true);
        error = wasmtime_linker_define_func(linker, module_name, sizeof(module_name) - 1, name, sizeof(name) - 1, type,
                                            proc_exit, c, NULL);
        wasm_functype_delete(type);
    }
    if (!error)
        error = wasmtime_module_deserialize_file(c->engine, g->artifacts[0], &module);
    if (!error)
        error = wasmtime_linker_instantiate_pre(linker, module, &c->pre);
    if (module)
        wasmtime_module_delete(module);
    wasmtime_linker_delete(linker);
    return error ? core_fail(error, err) : 0;
}

/* ---- core modules: arguments, environment, directories ---- */

static int set_env(wasi_config_t *w, const struct component_config *config, struct err *err)
{
    const char **names = xcalloc(config->env_len + 1, sizeof(*names));
    const char **values = xcalloc(config->env_len + 1, sizeof(*values));
    bool ok;

    for (size_t i = 0; i < config->env_len; i++) {
        const char *equals = strchr(config->env[i], '=');

        names[i] = xstrndup(config->env[i], (size_t)(equals - config->env[i]));
        values[i] = equals + 1;
    }
    ok = wasi_config_set_env(w, config->env_len, names, values);
    for (size_t i = 0; i < config->env_len; i++)
        free((void *)(uintptr_t)names[i]);
    free(names);
    free(values);
    return ok ? 0 : err_set(err, -EINVAL, "the environment is not UTF-8");
}

static int core_configure(wasi_config_t *w, const struct component_config *config, struct err *err)
{
    wasi_config_inherit_stdin(w);
    wasi_config_inherit_stdout(w);
    wasi_config_inherit_stderr(w);
    if (!wasi_config_set_argv(w, config->args_len, (const char **)(uintptr_t)config->args))
        return err_set(err, -EINVAL, "the arguments are not UTF-8");
    if (set_env(w, config, err) < 0)
        return err->code;
    for (size_t i = 0; i < config->dirs_len; i++) {
        const struct component_dir *d = &config->dirs[i];

        if (!wasi_config_preopen_dir(w, d->host_path, d->guest_path, d->writable))
            return err_set(err, -EINVAL, "directory %s cannot be opened", d->guest_path);
    }
    return 0;
}

static int make_store(const struct core *c, const struct component_config *config, wasmtime_store_t **ret,
                      struct err *err)
{
    wasi_config_t *wasi = wasi_config_new();
    wasmtime_error_t *error;

    if (core_configure(wasi, config, err) < 0) {
        wasi_config_delete(wasi);
        return err->code;
    }
    *ret = wasmtime_store_new(c->engine, NULL, NULL);
    if (config->memory_bytes > 0)
        wasmtime_store_limiter(*ret, (int64_t)config->memory_bytes, -1, -1, -1, -1);
    error = wasmtime_context_set_wasi(wasmtime_store_context(*ret), wasi);
    return error ? core_fail(error, err) : 0;
}

/* ---- core modules: running ---- */

static void core_ended(const struct core *c, wasmtime_error_t *error, wasm_trap_t *trap, struct component_end *end)
{
    wasm_byte_vec_t text = { 0, NULL };

    *end = (struct component_end){ .code = c->code };
    if (c->exited || (!error && !trap))
        return;
    end->code = TRAPPED;
    if (error)
        wasmtime_error_message(error, &text);
    else
        wasm_trap_message(trap, &text);
    (void)snprintf(end->message, sizeof(end->message), "%.*s", (int)text.size, text.data);
    wasm_byte_vec_delete(&text);
}

/* A function of the module's own may have results, which nobody reads, but no parameters. */
static int core_call(const struct core *c, wasmtime_context_t *context, const char *name,
                     const wasmtime_instance_t *instance, struct component_end *end, struct err *err)
{
    wasmtime_val_t results[16];
    wasmtime_extern_t export;
    wasm_trap_t *trap = NULL;
    wasmtime_error_t *error;
    wasm_functype_t *type;
    size_t results_len;

    if (!wasmtime_instance_export_get(context, instance, name, strlen(name), &export) ||
        export.kind != WASMTIME_EXTERN_FUNC)
        return err_set(err, -ENOENT, "the module exports no function \"%s\"", name);
    type = wasmtime_func_type(context, &export.of.func);
    results_len = wasm_functype_results(type)->size;
    if (wasm_functype_params(type)->size > 0 || results_len > ARRAY_LEN(results))
        return err_set(err, -EINVAL, "the function \"%s\" cannot be called: it has parameters", name);
    wasm_functype_delete(type);
    error = wasmtime_func_call(context, &export.of.func, NULL, 0, results, results_len, &trap);
    core_ended(c, error, trap, end);
    return 0;
}

static int core_run(void *loaded, const struct engine_guest *g, struct component_end *end, struct err *err)
{
    const struct core *c = loaded;
    wasmtime_store_t *store = NULL;
    wasmtime_context_t *context;
    wasmtime_instance_t instance;
    wasm_trap_t *trap = NULL;
    wasmtime_error_t *error;

    if (make_store(c, g->configs, &store, err) < 0)
        return err->code;
    if (g->configs->before(g->configs->user) < 0)
        return err_set(err, -EPERM, "cannot start the guest");
    context = wasmtime_store_context(store);
    error = wasmtime_instance_pre_instantiate(c->pre, context, &instance, &trap);
    if (error && !c->exited)
        return core_fail(error, err);
    if (error || trap) { /* in a function that is called when it starts */
        core_ended(c, error, trap, end);
        return 0;
    }
    return core_call(c, context, str_or(g->function, "_start"), &instance, end, err);
}

/* ---- components: commands and HTTP handlers ---- */

/* A call to a model may take longer than the usual grace period. */
static uint32_t grace_ms_of(const struct engine_guest *g)
{
    for (size_t i = 0; i < g->len; i++)
        if (g->configs[i].manifest && g->configs[i].manifest->models.len > 0)
            return LIMIT_WASM_HTTP_GRACE_MS + LIMIT_MODEL_CALL_MS;
    return LIMIT_WASM_HTTP_GRACE_MS;
}

static struct component_serve_limits serve_limits_of(const struct engine_guest *g)
{
    const uint32_t requests = g->max_requests ? g->max_requests : LIMIT_WASM_HTTP_REQUESTS;

    return (struct component_serve_limits){
        .requests = requests + (g->triggers && g->triggers->command >= 0), /* A command keeps its instance. */
        .connections = 2 * requests > LIMIT_WASM_HTTP_CONNECTIONS ? 2 * requests : LIMIT_WASM_HTTP_CONNECTIONS,
        .grace_ms = grace_ms_of(g),
        .header_ms = LIMIT_WASM_HTTP_HEADER_MS,
        .idle_ms = g->idle_ms,
        .chaining = g->chaining,
    };
}

static int load_component(struct engine_guest *g, void **ret, struct err *err)
{
    const struct component_serve_limits limits = serve_limits_of(g);
    struct component_end end;
    struct component *c;
    int r =
        component_load(g->artifacts, g->len, g->kind == WASM_HTTP ? &limits : NULL, g->configs->memory_bytes, &c, &end);

    if (r < 0)
        return err_set(err, r, "%s", end.message);
    g->has_stores = component_has_stores(c);
    *ret = c;
    return 0;
}

static int run_component(void *loaded, const struct engine_guest *g, struct component_end *end, struct err *err)
{
    struct component_serve_limits limits = serve_limits_of(g);
    cpu_set_t set;
    int r, cores = sched_getaffinity(0, sizeof(set), &set) == 0 ? CPU_COUNT(&set) : 1;

    /* A thread for each core but one, a few at most. The one is left to the network and to others: on two cores a
     * second thread costs small handlers a quarter of their requests. A group's quota limits them together. */
    limits.threads = cores <= 2 ? 1 : cores > LIMIT_WASM_HTTP_THREADS ? LIMIT_WASM_HTTP_THREADS : (uint32_t)cores - 1;
    r = g->kind == WASM_HTTP ? component_serve(loaded, &g->socket, g->triggers, g->configs, g->route, &limits, end)
                             : component_run(loaded, g->function, g->configs, end);
    return r < 0 ? err_set(err, r, "%s", end->message) : 0;
}

const struct engine *engine_for(enum wasm_kind kind)
{
    static const struct engine core = { core_load, core_run }, component = { load_component, run_component };

    return kind == WASM_CORE ? &core : &component;
}
