/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugin.c - runs the kubeconfig's exec credential plugin, as client-go does (client.authentication.k8s.io).
 *
 * Requests without usable credentials wait for the plugin. They then all continue, or fail with its error.
 *
 * The plugin runs again when the credentials expire or the server rejects them. A backoff keeps a failing plugin, a
 * wrong clock or a missing role from causing a storm of processes.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json.h"
#include "base/json_write.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/yaml.h"
#include "client_private.h"
#include "k8s/time.h"

#define RUN_DEADLINE_MS (60 * 1000)
#define LIFETIME_MIN_MS (60 * 1000) /* The minimum protects against a wrong clock. */

#define EXEC_STATUS_FIELDS(F)                                       \
    F(embed, k8s_time, expires, "expirationTimestamp", 0)           \
    F(value, const char *, token, "token", 0)                       \
    F(value, const char *, certificate, "clientCertificateData", 0) \
    F(value, const char *, key, "clientKeyData", 0)
JSON_DEFINE(exec_status, EXEC_STATUS_FIELDS);

#define EXEC_CREDENTIAL_FIELDS(F)                        \
    F(value, const char *, api_version, "apiVersion", 0) \
    F(value, const char *, kind, "kind", 0)              \
    F(object, exec_status, status, "status", 0)
JSON_DEFINE(exec_credential, EXEC_CREDENTIAL_FIELDS);

void plugin_init(struct plugin *p)
{
    list_init(&p->waiting);
    p->again = (struct backoff){ .first_ms = 1000, .max_ms = 30000, .jitter_percent = 20 };
}

struct plugin *plugin_free(struct plugin *p)
{
    if (!p)
        return NULL;
    if (p->client) {
        loop_timer_stop(&p->timer);
        proc_done(&p->proc);
    }
    free(p->command);
    free(p->install_hint);
    free(p->config);
    strv_free(p->argv);
    strv_free(p->env);
    free(p);
    return NULL;
}

/* ---- the plugin's output ---- */

/* The output contains credentials, so it must not appear in an error. */
static int parse_exec_credential(const struct plugin *p, struct arena *arena, const struct exec_status **ret,
                                 struct err *err)
{
    AUTO(buf_done) struct buf json = BUF_INIT(2 * LIMIT_KUBECONFIG_BYTES);
    struct exec_credential c;
    if (yaml_to_json("stdout", p->proc.out.data, p->proc.out.len, &json, NULL) != 0)
        return err_set(err, -EBADMSG, "decoding stdout: not an ExecCredential");
    if (json_decode(&exec_credential_type, buf_str(&json), json.len, NULL, arena, &c, NULL) < 0)
        return err_set(err, -EBADMSG, "decoding stdout: not an ExecCredential");
    if (!str_eq(c.kind, "ExecCredential"))
        return err_set(err, -EBADMSG, "decoding stdout: expected kind ExecCredential, got \"%s\"", str_or(c.kind, ""));
    if (!str_eq(c.api_version, p->api_version))
        return err_set(err, -EBADMSG, "exec plugin is configured to use API version %s, plugin returned version %s",
                       p->api_version, str_or(c.api_version, "\"\""));
    if (!c.status)
        return err_set(err, -EBADMSG, "exec plugin didn't return a status field");
    if (str_empty(c.status->token) && str_empty(c.status->certificate) && str_empty(c.status->key))
        return err_set(err, -EBADMSG, "exec plugin didn't return a token or cert/key pair");
    if (str_empty(c.status->certificate) != str_empty(c.status->key))
        return err_set(err, -EBADMSG, "exec plugin returned only certificate or key, not both");
    if (!str_empty(c.status->token) && strpbrk(c.status->token, " \t\r\n"))
        return err_set(err, -EBADMSG, "exec plugin returned a token with white space");
    *ret = c.status;
    return 0;
}

static int apply_exec_credential(struct plugin *p, struct err *err)
{
    AUTO(arena_unref) struct arena *arena = arena_new(4 * LIMIT_KUBECONFIG_BYTES);
    const struct exec_status *s = NULL;
    (void)parse_exec_credential(p, arena, &s, err);
    if (!s)
        return err->code;
    if (client_take_credentials(p->client, s->token, s->certificate, s->key, err) < 0)
        return err_wrap(err, "failed parsing client key/certificate");
    int64_t lifetime_ms = elapsed_ns_between(clock_wall_ns(), s->expires.unix_ns) / NS_PER_MS;
    if (lifetime_ms < LIFETIME_MIN_MS)
        lifetime_ms = LIFETIME_MIN_MS;
    p->until_ms = s->expires.has ? clock_boot_ms() + lifetime_ms : INT64_MAX;
    p->answers++;
    return 0;
}

/* ---- running the plugin ---- */

static void plugin_finish(struct plugin *p, const struct err *err)
{
    struct list waiters = LIST_INIT(waiters);
    struct credentials_wait *w;
    p->running = false;
    p->not_before_ms = clock_boot_ms() + backoff_next_ms(&p->again, backoff_chance(p->command));
    while ((w = list_first(&p->waiting, struct credentials_wait, node))) { /* A callback may wait again. */
        list_remove(&w->node);
        list_push_back(&waiters, &w->node);
    }
    while ((w = list_first(&waiters, struct credentials_wait, node))) {
        list_remove(&w->node);
        w->fn(w, err->code ? err : NULL);
    }
}

static void plugin_on_exit(struct proc *proc, const struct proc_exit *exit)
{
    struct plugin *p = container_of(proc, struct plugin, proc);
    struct err err = ERR_INIT;
    if (exit->timed_out)
        err_set(&err, -ETIMEDOUT, "exec: executable %s did not exit within %d s", p->command, RUN_DEADLINE_MS / 1000);
    else if (exit->code)
        err_set(&err, -EIO, "exec: executable %s failed with exit code %d%s%.*s", p->command, exit->code,
                proc->error_out.len ? ": " : "", (int)strcspn(buf_str(&proc->error_out), "\r\n"),
                buf_str(&proc->error_out));
    else
        (void)apply_exec_credential(p, &err);
    proc_done(proc);
    plugin_finish(p, &err);
}

/* Writes KUBERNETES_EXEC_INFO with the same fields as client-go. */
static int write_request(const struct plugin *p, bool interactive, struct buf *out, struct err *err)
{
    const struct k8s_access *a = p->client->access;
    struct json_writer w = JSON_WRITER(out);
    json_write_object(&w);
    json_write_key_string(&w, "kind", "ExecCredential");
    json_write_key_string(&w, "apiVersion", p->api_version);
    json_write_key_object(&w, "spec");
    if (p->provide_cluster_info) {
        AUTO(buf_done) struct buf ca = BUF_INIT(LIMIT_KUBECONFIG_BYTES);
        if (identity_read_part(a->identity, IDENTITY_CA, &ca, err) < 0)
            return err_wrap(err, "failed to load CA bundle for execProvider");
        json_write_key_object(&w, "cluster");
        json_write_key_string(&w, "server", a->server);
        if (a->identity->server_name)
            json_write_key_string(&w, "tls-server-name", a->identity->server_name);
        if (a->identity->insecure)
            json_write_key_bool(&w, "insecure-skip-tls-verify", true);
        if (ca.len) {
            json_write_key(&w, "certificate-authority-data");
            json_write_base64(&w, ca.data, ca.len);
        }
        if (a->proxy)
            json_write_key_string(&w, "proxy-url", a->proxy);
        if (p->disable_compression)
            json_write_key_bool(&w, "disable-compression", true);
        json_write_key(&w, "config");
        json_write_raw(&w, str_or(p->config, "null"), strlen(str_or(p->config, "null")));
        json_write_end(&w);
    }
    json_write_key_bool(&w, "interactive", interactive);
    json_write_end(&w);
    json_write_end(&w);
    return 0;
}

static int plugin_run(struct plugin *p, struct err *err)
{
    static const struct proc_fd terminal[] = { { STDIN_FILENO, STDIN_FILENO }, { STDERR_FILENO, STDERR_FILENO } };
    const bool interactive = p->mode != PLUGIN_NEVER_INTERACTIVE && isatty(STDIN_FILENO);
    AUTO(buf_done) struct buf request = BUF_INIT(4 * LIMIT_KUBECONFIG_BYTES);
    AUTO(strv_free) char **env = strv_new();
    if (p->mode == PLUGIN_ALWAYS_INTERACTIVE && !interactive)
        return err_set(err, -ENOTTY, "exec plugin cannot support interactive mode: standard input is not a terminal");
    if (write_request(p, interactive, &request, err) < 0)
        return err->code;
    strv_pushf(&env, "KUBERNETES_EXEC_INFO=%s", buf_str(&request));
    strv_add_variables(&env, p->env);
    strv_add_variables(&env, environ);
    const struct proc_spec spec = { .path = p->command,
                                    .argv = (const char *const *)p->argv,
                                    .env = (const char *const *)env,
                                    .cwd = ".",
                                    .fds = terminal,
                                    .fds_len = interactive ? ARRAY_LEN(terminal) : 0 };
    const struct proc_opts opts = { .deadline_ms = interactive ? 0 : RUN_DEADLINE_MS,
                                    .capture_out = true,
                                    .capture_error = !interactive,
                                    .capture_max_bytes = LIMIT_KUBECONFIG_BYTES };
    proc_init(&p->proc, p->client->loop, "credential plugin", plugin_on_exit);
    if (proc_start(&p->proc, &spec, &opts, err) == 0)
        return 0;
    proc_done(&p->proc);
    if (err->code != -ENOENT)
        return err_wrap(err, "exec");
    return err_set(err, -ENOENT, "exec: executable %s not found%s%s", p->command, p->install_hint ? ": " : "",
                   str_or(p->install_hint, ""));
}

static void plugin_on_timer(struct loop_timer *t)
{
    struct plugin *p = container_of(t, struct plugin, timer);
    struct err err = ERR_INIT;
    p->running = true;
    if (plugin_run(p, &err) < 0)
        plugin_finish(p, &err);
}

/* ---- functions for the client ---- */

bool client_has_credentials(struct k8s_client *c, struct credentials_wait *w)
{
    struct plugin *p = c->access->identity->plugin;
    const int64_t now_ms = clock_boot_ms();
    if (c->suspended) {
        list_push_back(&c->waiting, &w->node);
        return false;
    }
    if (!p || now_ms < p->until_ms)
        return true;
    if (!p->client) {
        p->client = c;
        loop_timer_init(&p->timer, c->loop, "credential plugin", plugin_on_timer);
    }
    list_push_back(&p->waiting, &w->node);
    if (!p->running && !loop_timer_running(&p->timer))
        loop_timer_start(&p->timer, p->not_before_ms - now_ms);
    return false;
}

uint64_t client_credentials_version(const struct k8s_client *c)
{
    const struct plugin *p = c->access->identity->plugin;
    return p ? p->answers : 0;
}

void client_credentials_accepted(struct k8s_client *c)
{
    struct plugin *p = c->access->identity->plugin;
    if (!p)
        return;
    p->not_before_ms = 0;
    backoff_reset(&p->again);
}

bool client_renew_credentials(struct k8s_client *c, uint64_t rejected)
{
    struct plugin *p = c->access->identity->plugin;
    if (!p || rejected != p->answers)
        return p != NULL;
    if (p->until_ms > p->not_before_ms)
        p->until_ms = p->not_before_ms;
    return p->until_ms <= clock_boot_ms();
}
