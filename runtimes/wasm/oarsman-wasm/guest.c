/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "host.h"
#include "init/selinux.h"
#include "permissions.h"
#include "wasm/wasm.h"

#define MEMORY_MARGIN_BYTES    MIB
#define EXIT_NOT_RUN           126 /* of a guest that the engine would not run: it has no code of its own */
#define WASM_HTTP_PORT_DEFAULT 8080

struct guest_part { /* who asks, when the engine calls back */
    const struct guest *guest;
    const struct wasm_part *part; /* of an application; NULL: there is but one module */
    struct wasm_part expanded;    /* part points here once its hosts are expanded */
    struct component_manifest manifest;
};

struct guest {
    struct init_process *init;
    const struct guest_plan *plan;
    struct engine_guest engine;
    struct component_config *configs;
    void *loaded;
    struct view view;
    int termination_fd; /* -1: none was asked for */
    bool started;
};

/* ---- waiting for the start ---- */

static void wait_for_start(struct guest *g)
{
    sigset_t term;

    if (g->started)
        return;
    init_child_await_start(g->init);
    (void)sigemptyset(&term);
    (void)sigaddset(&term, SIGTERM);
    if (g->plan->kind == WASM_HTTP) /* The server unblocks the signal when it can handle it. */
        (void)sigprocmask(SIG_BLOCK, &term, NULL);
    g->started = true;
}

/* Everything else that can be done before the start has been done by now. */
static int before_first_instruction(void *user)
{
    const struct guest_part *part = user;
    struct guest *g = (struct guest *)(uintptr_t)part->guest;
    struct err err = ERR_INIT;

    (void)malloc_trim(0); /* it may wait for long, and there may be many */
    if (confine_calls(g->plan->kind, &err) < 0) {
        (void)fprintf(stderr, "oarsman-wasm: %s\n", err.msg);
        return err.code;
    }
    wait_for_start(g);
    return 0;
}

/* ---- while the node is in sight ---- */

static bool guest_may_send(void *user, const char *scheme, const char *host, uint16_t port)
{
    const struct guest_part *p = user;

    return permits_connection(p->guest->plan->bundle, p->part, scheme, host, port);
}

static const char *guest_variable(void *user, const char *name)
{
    const struct guest_part *p = user;
    const struct oci_process *process = &p->guest->plan->bundle->config.process;
    struct rt_strings env = { process->env.items, process->env.len };

    return p->part ? json_map_get(&p->part->variables, name) : variable_find(&env, name);
}

static void guest_route(void *user, const struct component_request *request, struct component_route *ret)
{
    const struct guest_part *p = user;
    const struct wasm_request_line line = { request->host, request->target, request->client, request->chained };
    const struct wasm_route *route =
        wasm_route_find(p->guest->plan->bundle->application, &line, request->add_header, request->headers);

    ret->component = route ? route->part : 0;
    ret->wagi_argv = route ? route->wagi_argv : NULL;
    ret->status = route ? (uint16_t)route->status : 404;
    ret->body = str_or(route ? route->body : NULL, "");
}

/* The kernel kills a guest that uses more memory than its container may, as any other process. So the engine's limit
 * lies a little above; it refuses a guest that asks for more without using it. One request shall not end an HTTP
 * handler. SpinKube may ask for less. */
static uint64_t memory_of(const struct guest_plan *p)
{
    const struct oci_config *c = &p->bundle->config;
    const char *asked = wasm_env_get(c->process.env.items, c->process.env.len, "SPIN_MAX_INSTANCE_MEMORY");
    uint64_t limit = c->linux_.resources.memory.limit > 0 ? (uint64_t)c->linux_.resources.memory.limit : 0, less;

    if (limit > 0)
        limit = p->kind == WASM_HTTP ? limit / 4 * 3 : limit + MEMORY_MARGIN_BYTES;
    if ((p->bundle->application || p->kind == WASM_HTTP) && asked &&
        str_to_u64(asked, limit ? limit : UINT64_MAX, &less) == 0 && less > 0)
        return less;
    return limit;
}

/* Go and TinyGo take their working directory from PWD. */
static void add_pwd(struct component_config *c, struct arena *arena)
{
    const char **env = arena_alloc(arena, (c->env_len + 1) * sizeof(*env));

    if (!env)
        return;
    for (size_t i = 0; i < c->env_len; i++)
        env[i] = c->env[i];
    env[c->env_len++] = arena_printf(arena, "PWD=%s", c->cwd);
    c->env = env;
}

static struct component_manifest manifest_of(const struct wasm_part *part, struct arena *arena)
{
    const char **variables = arena_alloc(arena, (part->variables.len + 1) * sizeof(*variables));

    for (size_t i = 0; variables && i < part->variables.len; i++)
        variables[i] = part->variables.items[i].key;
    return (struct component_manifest){ .id = part->id,
                                        .models = { part->models.items, part->models.len },
                                        .stores = { part->stores.items, part->stores.len },
                                        .databases = { part->databases.items, part->databases.len },
                                        .variables = { variables, part->variables.len } };
}

static struct component_config config_of(const struct guest *g, struct guest_part *part)
{
    const struct bundle *b = g->plan->bundle;
    const struct oci_process *p = &b->config.process;
    struct component_config c = {
        .args = p->args.items,
        .args_len = p->args.len,
        .env = p->env.items,
        .env_len = p->env.len,
        .cwd = str_eq(p->cwd, "/") ? NULL : p->cwd,
        .memory_bytes = memory_of(g->plan),
        .may_listen = permits_listening(b, part->part),
        .may_resolve = permits_name_lookups(b, part->part),
        .may_call_self = permits_self_requests(part->part),
        .outbound_max = b->max_outbound,
        .user = part,
        .may_send = guest_may_send,
        .variable = guest_variable,
        .before = before_first_instruction,
    };

    if (part->part) {
        c.env = part->part->env.items;
        c.env_len = part->part->env.len;
        c.cwd = NULL;
        if (g->plan->kind == WASM_HTTP && !str_eq(part->part->id, b->application->command))
            c.args_len = 0;
        part->manifest = manifest_of(part->part, b->arena);
        c.manifest = &part->manifest;
    }
    if (c.cwd && !wasm_env_get(c.env, c.env_len, "PWD"))
        add_pwd(&c, b->arena);
    return c;
}

static int guest_describe(struct guest *g, struct err *err)
{
    const struct bundle *b = g->plan->bundle;
    const struct wasm_application *app = b->application;
    const struct wasm_part *components = app && app->parts.len > 0 ? app->parts.items : NULL;
    /* An application with only static responses still needs one configuration for its server. */
    size_t len = components ? app->parts.len : 1;
    const char **artifacts = arena_alloc(b->arena, len * sizeof(*artifacts));
    struct guest_part *parts = arena_alloc(b->arena, len * sizeof(*parts));
    const struct component_triggers *triggers = triggers_needed(b) ? triggers_describe(b) : NULL;

    g->configs = arena_alloc(b->arena, len * sizeof(*g->configs));
    for (size_t i = 0; artifacts && parts && g->configs && i < len; i++) {
        parts[i] = (struct guest_part){ .guest = g, .part = components ? &components[i] : NULL };
        artifacts[i] = components ? components[i].artifact : g->plan->artifact;
        g->configs[i] = config_of(g, &parts[i]);
    }
    if (arena_failed(b->arena))
        return err_set(err, -EINVAL, "an application of %zu components cannot be served", len);
    if (triggers && b->sleep_after_ms > 0)
        (void)fputs("oarsman-wasm: the handler does not sleep, because it has triggers other than HTTP\n", stderr);
    g->engine = (struct engine_guest){ .kind = g->plan->kind,
                                       .function = b->function,
                                       .artifacts = artifacts,
                                       .configs = g->configs,
                                       .len = app ? app->parts.len : 1,
                                       .route = app ? guest_route : NULL,
                                       .socket = { .listen_fd = -1 },
                                       .triggers = triggers,
                                       .idle_ms = triggers ? 0 : b->sleep_after_ms,
                                       .max_requests = b->max_requests,
                                       .chaining = permits_nested_requests(b) };
    return 0;
}

/* The engine keeps the files of compiled code open and mapped, and other pods execute the same files. */
static int guest_protect_artifacts(struct guest *g, struct err *err)
{
    struct arena *arena = g->plan->bundle->arena;
    const char **paths = arena_alloc(arena, g->engine.len * sizeof(*paths));

    for (size_t i = 0; paths && i < g->engine.len; i++) {
        char path[CONFINE_PATH_BYTES];

        if (confine_code_path(g->engine.artifacts[i], path, err) < 0)
            return err_wrap(err, "load");
        paths[i] = arena_strdup(arena, path);
    }
    if (arena_failed(arena))
        return err_set(err, -E2BIG, "the application has too many components");
    g->engine.artifacts = paths;
    return 0;
}

static int guest_load(struct guest *g, struct err *err)
{
    const struct guest_plan *p = g->plan;
    const char *termination = json_map_get(&p->bundle->config.annotations, WASM_BUNDLE_TERMINATION_LOG);
    uint16_t port = p->bundle->port ? p->bundle->port : WASM_HTTP_PORT_DEFAULT;
    const int keep[] = { g->init->sync_fd, g->init->start_fd, p->tty_fd, p->null_mount_fd };
    const char *artifact = str_or(g->engine.artifacts[0], "the application");
    const char *address = json_map_get(&p->bundle->config.annotations, WASM_BUNDLE_ADDRESS);
    const bool listens = p->kind == WASM_HTTP && !(p->bundle->application && p->bundle->application->no_http);

    if (init_cgroup_join(&g->init->cgroup, err) < 0 ||
        init_namespaces_enter(&g->init->namespaces, &p->bundle->config, err) < 0 ||
        confine_descriptors(keep, ARRAY_LEN(keep), err) < 0 || confine_keyring(err) < 0 ||
        guest_protect_artifacts(g, err) < 0 ||
        init_selinux_set("sockcreate", p->bundle->config.process.selinux_label, err) < 0 ||
        (listens && listen_on(address, port, &g->engine.socket.listen_fd, err) < 0))
        return err->code;
    if (engine_for(p->kind)->load(&g->engine, &g->loaded, err) < 0)
        return err_wrap(err, "load %s", artifact);
    if (view_prepare(p->bundle, g->engine.has_stores, &g->view, err) < 0)
        return err->code;
    for (size_t i = 0; i < g->engine.len; i++)
        g->configs[i].private_stores = g->view.private_stores;
    if (termination)
        g->termination_fd = view_open_mounted(&g->view, termination, &p->bundle->config.process.user);
    return 0;
}

/* ---- with the guest's own files ---- */

static int guest_enter(struct guest *g, struct err *err)
{
    const struct oci_config *c = &g->plan->bundle->config;
    const struct wasm_application *app = g->plan->bundle->application;
    struct arena *arena = g->plan->bundle->arena;
    const struct view_dirs_input dirs = { .root = "",
                                          .cwd = c->process.cwd,
                                          .paths = g->plan->bundle->paths,
                                          .has_devices = g->view.has_devices,
                                          .readonly = c->root.readonly,
                                          .mounts = g->view.mounts,
                                          .mounts_len = g->view.mounts_len };
    AUTO(close) int label_fd = -1;
    int r = init_set_oom_score_adj(&c->process, err);

    if (r == 0) /* The guest has its own label when it waits on this FIFO. */
        r = init_selinux_label_file(g->init->start_fd, c->linux_.mount_label, err);
    if (r == 0)
        r = init_selinux_open("current", c->process.selinux_label, &label_fd, err);
    if (r == 0)
        r = view_enter(&g->view, &dirs, err);
    if (r == 0 && g->plan->tty_fd >= 0)
        r = init_set_controlling_terminal(g->plan->tty_fd, err);
    if (r == 0)
        r = confine_limits(&c->process, err);
    if (r == 0)
        r = confine_user(&c->process.user, err);
    if (r == 0)
        r = init_selinux_write(label_fd, c->process.selinux_label, err);
    for (size_t i = 0; r == 0 && i < g->engine.len; i++) {
        struct component_config *to = &g->configs[i];

        r = app ? view_component_dirs(&dirs, &app->parts.items[i], arena, &to->dirs, &to->dirs_len, err)
                : view_dirs(&dirs, arena, &to->dirs, &to->dirs_len, err);
    }
    return r;
}

/* An empty variable turns an optional host off. The warning omits the pattern, which may now contain a password. */
static int guest_expand_hosts(const struct bundle *b, struct component_config *c, struct err *err)
{
    static const char *const blank[] = { "", "http://", "https://" };
    struct guest_part *p = c->user;
    const char **hosts = arena_alloc(b->arena, (p->part->hosts.len + 1) * sizeof(*hosts));
    struct component_end end;

    if (!hosts)
        return err_set(err, -E2BIG, "it has too many allowed hosts");
    p->expanded = *p->part;
    p->expanded.hosts.items = hosts;
    p->expanded.hosts.len = 0;
    for (size_t i = 0; i < p->part->hosts.len; i++) {
        const char *host = p->part->hosts.items[i];
        const bool is_template = strstr(host, "{{");

        if (is_template && component_expand(host, &host, &end) < 0)
            return err_set(err, -EINVAL, "allowed_outbound_hosts: %s", end.message);
        if (is_template && strings_have(blank, ARRAY_LEN(blank), host))
            continue;
        if (!outbound_is_well_formed(host))
            (void)fprintf(stderr,
                          "oarsman-wasm: component %s: allowed_outbound_hosts[%zu] allows nothing, because it is not "
                          "of the form SCHEME://HOST:PORT\n",
                          p->part->id, i);
        hosts[p->expanded.hosts.len++] = host;
    }
    p->part = &p->expanded;
    c->may_resolve = permits_name_lookups(b, p->part);
    c->may_call_self = permits_self_requests(p->part);
    return 0;
}

static int guest_configure(const struct guest *g, struct err *err)
{
    const struct bundle *b = g->plan->bundle;
    const struct wasm_application *app = b->application;
    struct component_end end;

    if (!app)
        return 0;
    const struct component_application settings = { .cwd = b->config.process.cwd,
                                                    .env = { b->config.process.env.items, b->config.process.env.len },
                                                    .variables = { app->variables.items, app->variables.len },
                                                    .assigned = { app->assigned.items, app->assigned.len },
                                                    .user = b,
                                                    .may_connect = permits_service };
    if (component_configure(&settings, g->configs, g->engine.len, &end) < 0)
        return err_set(err, -EINVAL, "%s", end.message);
    for (size_t i = 0; i < app->parts.len; i++)
        if (guest_expand_hosts(b, &g->configs[i], err) < 0)
            return err_wrap(err, "component %s", app->parts.items[i].id);
    return 0;
}

static void guest_report_end(const struct guest *g, const char *message)
{
    size_t len = strlen(message);

    (void)fprintf(stderr, "%s%s", message, len && message[len - 1] == '\n' ? "" : "\n");
    if (g->termination_fd >= 0)
        (void)!write(g->termination_fd, message, len);
}

void guest_main(struct init_process *l)
{
    static struct guest g; /* as large as its view, and as long-lived as the process */
    const struct guest_plan *plan = l->user;
    struct component_end end = { .code = 0 };
    struct err err = ERR_INIT;

    g = (struct guest){ .init = l, .plan = plan, .termination_fd = -1 };
    init_child_begin();
    (void)signal(SIGPIPE, SIG_IGN); /* a client that leaves is no reason to end */
    /* Not the environment of "create", which parts of the engine would read. */
    (void)clearenv();
    (void)setenv("TOKIO_WORKER_THREADS", "1", 1); /* one thread to wait beside the guest's own is enough */
    (void)setenv("SQLITE_TMPDIR", WASM_STORES, 1);

    if (guest_describe(&g, &err) < 0 || guest_load(&g, &err) < 0 || guest_enter(&g, &err) < 0 ||
        guest_configure(&g, &err) < 0)
        init_child_fail(l, err.msg);
    init_child_ready(l);
    (void)close(l->sync_fd);

    if (plan->kind == WASM_HTTP && g.engine.idle_ms > 0) {
        wait_for_start(&g);
        doorkeeper(&g.engine.socket);
    }
    if (engine_for(plan->kind)->run(g.loaded, &g.engine, &end, &err) < 0) {
        wait_for_start(&g); /* a container that ends before its start would be hard to understand */
        guest_report_end(&g, err.msg);
        _exit(EXIT_NOT_RUN);
    }
    if (end.message[0])
        guest_report_end(&g, end.message);
    _exit(end.code & 0xff);
}
