/* SPDX-License-Identifier: Apache-2.0 */
/* check.c - selects the kind of check, and makes the simple ones: a command, a TCP connection. */
#include "check_private.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/grpc.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "environment/environment.h"
#include "rt/runtime.h"

/* ---- the life of a check ---- */

static void check_on_later(struct loop_defer *d)
{
    struct check *c = container_of(d, struct check, later);

    check_end(c, c->answer, c->text);
}

void check_init(struct check *c, struct checks *all, void (*free)(struct check *c))
{
    c->all = all;
    c->free = free;
    loop_defer_init(&c->later, all->loop, "check", check_on_later);
}

void check_cancel(struct check *c)
{
    loop_defer_stop(&c->later);
    free(c->text);
    c->free(c);
}

void check_end(struct check *c, enum check_answer answer, const char *text)
{
    c->done(c->user, answer, text);
    check_cancel(c);
}

void check_end_later(struct check *c, enum check_answer answer, char *text)
{
    c->answer = answer;
    c->text = text;
    loop_defer_start(&c->later);
}

char *check_message(const char *output, size_t len)
{
    char *message = xcalloc(len + 1, 1), *end = message;

    for (size_t i = 0; i < len; i++)
        if (output[i])
            *end++ = output[i];
    return message;
}

enum check_answer check_failure(int code)
{
    return errno_is_shortage(code) ? CHECK_SHORTAGE : CHECK_BAD;
}

/* ---- where ---- */

char *check_authority(const struct check_question *q, const char *host, int port)
{
    const char *name = str_or(host, str_or(q->address, ""));

    return xasprintf(strchr(name, ':') ? "[%s]:%d" : "%s:%d", name, port);
}

int check_port(const struct check_question *q, const struct k8s_int_or_string *port, int *ret, struct err *err)
{
    int number = port->is_int ? port->i : -1;

    for (size_t i = 0; !port->is_int && i < q->container->ports.len; i++)
        if (number < 0 && str_eq(q->container->ports.items[i].name, port->s))
            number = q->container->ports.items[i].container_port;
    if (!port->is_int && number < 0)
        return err_set(err, -EINVAL, "port \"%s\" not found", str_or(port->s, ""));
    if (number <= 0 || number > UINT16_MAX)
        return err_set(err, -EINVAL, "invalid port number: %d", number);
    *ret = number;
    return 0;
}

char *check_dial_error(const char *authority, const struct err *err)
{
    AUTO(free) char *host = xstrndup(authority, strcspn(authority, ":"));
    struct in_addr address;

    switch (err->code) {
    case -ECONNREFUSED:
        return xasprintf("dial tcp %s: connect: connection refused", authority);
    case -EHOSTUNREACH:
        return authority[0] != '[' && inet_pton(AF_INET, host, &address) != 1
                   ? xasprintf("dial tcp: lookup %s: no such host", host)
                   : xasprintf("dial tcp %s: connect: no route to host", authority);
    case -EPROTO: /* only the TLS library has a message for it */
        return strstr(err->msg, "unexpected TLS packet") ? xstrdup("http: server gave HTTP response to HTTPS client")
                                                         : NULL;
    default:
        return NULL;
    }
}

/* ---- a command in the container ---- */

struct exec_check {
    struct check check; /* first */
    struct rt_op *op;   /* NULL: it has ended */
    int64_t began_boot_ns, timeout_ms;
    bool hook;
    char *command; /* as one text */
};

/* A cancelled operation still answers: what is left of the check waits for that. */
static void exec_check_free(struct check *c)
{
    struct exec_check *x = container_of(c, struct exec_check, check);

    if (x->op) {
        x->check.done = NULL;
        rt_op_cancel(x->op);
    } else {
        free(x->command);
        free(x);
    }
}

static void exec_check_on_done(void *user, const struct err *err, const void *result)
{
    const struct rt_exec_result *r = result;
    struct exec_check *x = user;
    AUTO(free) char *text = r ? check_message(r->output, r->output_len) : NULL;

    x->op = NULL;
    rt_call_note("exec_sync", clock_boot_ns() - x->began_boot_ns, err);
    if (!x->check.done) {
        exec_check_free(&x->check);
    } else if (r && r->exit_code && x->hook) {
        AUTO(free)
        char *message = xasprintf("command '%s' exited with %d, message: \"%s\"", x->command, r->exit_code, text);

        check_end(&x->check, CHECK_BAD, message);
    } else if (r) {
        check_end(&x->check, r->exit_code == 0 ? CHECK_GOOD : CHECK_BAD, text);
    } else if (err->code == -ETIMEDOUT) {
        text =
            xasprintf("command timed out: \"%s\" timed out after %llds", x->command, (long long)x->timeout_ms / 1000);
        check_end(&x->check, CHECK_BAD, text);
    } else {
        check_end(&x->check, errno_is_shortage(err->code) ? CHECK_SHORTAGE : CHECK_UNKNOWN, err->msg);
    }
}

/* A probe's command may refer to variables of its container, as far as the spec gives their values; a hook's may
 * not. */
static int check_command(const struct check_question *q, struct arena *arena, const char **words, struct err *err)
{
    AUTO(env_done) struct env env;
    int r = 0;

    env_init(&env, arena);
    for (size_t i = 0; !q->hook && r == 0 && i < q->container->env.len; i++)
        r = env_set(&env, q->container->env.items[i].name, str_or(q->container->env.items[i].value, ""), err);
    for (size_t i = 0; r == 0 && i < q->exec->command.len; i++) {
        words[i] = q->hook ? q->exec->command.items[i] : env_expand(&env, q->exec->command.items[i], arena);
        if (!words[i])
            r = err_set(err, -E2BIG, "the command is too long");
    }
    return r;
}

static struct check *check_exec_start(struct checks *all, const struct check_question *q)
{
    struct exec_check *x = NEW(struct exec_check);
    AUTO(arena_unref) struct arena *arena = arena_new(2 * LIMIT_ENV_VALUE_BYTES);
    AUTO(free) const char **words = xcalloc(q->exec->command.len + 1, sizeof(*words));
    const struct rt_strings command = { words, q->exec->command.len };
    const struct rt_call call = { .deadline_ms = q->timeout_ms, .done = exec_check_on_done, .user = x };
    struct err err = ERR_INIT;

    check_init(&x->check, all, exec_check_free);
    x->timeout_ms = q->timeout_ms;
    x->hook = q->hook;
    if (!all->containers->ops->exec_sync)
        (void)err_set(&err, -ENOTSUP, "this runtime does not support exec in its containers");
    if (err.code || check_command(q, arena, words, &err) < 0) {
        check_end_later(&x->check, CHECK_UNKNOWN, xstrdup(err.msg));
        return &x->check;
    }
    AUTO(buf_done) struct buf text = BUF_TEXT;
    for (size_t i = 0; i < command.len; i++)
        buf_printf(&text, i ? " %s" : "%s", words[i]);
    x->command = xstrdup(buf_str(&text));
    x->began_boot_ns = clock_boot_ns();
    x->op = all->containers->ops->exec_sync(all->containers, q->id, &command, &call);
    return &x->check;
}

/* ---- a TCP connection ---- */

struct tcp_check {
    struct check check; /* first */
    struct plain_call plain;
    struct http_call call; /* for a name, which is looked up */
    char *authority;
};

static void tcp_check_free(struct check *c)
{
    struct tcp_check *t = container_of(c, struct tcp_check, check);

    plain_stop(&t->plain);
    http_call_cancel(&t->call);
    free(t->authority);
    free(t);
}

static void tcp_check_end(struct tcp_check *t, const struct err *err)
{
    AUTO(free) char *text = check_dial_error(t->authority, err);

    if (!text && err->code)
        text = xasprintf("dial tcp %s: %s", t->authority, err->code == -ETIMEDOUT ? "i/o timeout" : err->msg);
    check_end(&t->check, err->code ? check_failure(err->code) : CHECK_GOOD, str_or(text, ""));
}

static void tcp_check_on_plain(struct plain_call *call, int code)
{
    struct err err = ERR_INIT;

    if (code)
        (void)err_set(&err, code, "connect: %s", strerror(-code));
    tcp_check_end(container_of(call, struct tcp_check, plain), &err);
}

static void tcp_check_on_done(struct http_call *call, const struct err *err)
{
    tcp_check_end(container_of(call, struct tcp_check, call), err);
}

static struct check *check_tcp_start(struct checks *all, const struct check_question *q)
{
    struct tcp_check *t = NEW(struct tcp_check);
    struct err err = ERR_INIT;
    int port = 0;

    check_init(&t->check, all, tcp_check_free);
    http_call_init(&t->call, NULL, NULL, tcp_check_on_done);
    if (check_port(q, &q->tcp_socket->port, &port, &err) < 0) {
        check_end_later(&t->check, CHECK_UNKNOWN, xstrdup(err.msg));
        return &t->check;
    }
    t->authority = check_authority(q, q->tcp_socket->host, port);
    if (plain_start(&t->plain, all->loop, str_or(q->tcp_socket->host, q->address), port, q->timeout_ms,
                    tcp_check_on_plain))
        return &t->check;
    AUTO(free) char *url = xasprintf("http://%s", t->authority);
    const struct http_request request = {
        .method = "GET",
        .url = url,
        .connect_only = true,
        .connect_timeout_ms = q->timeout_ms,
        .total_timeout_ms = q->timeout_ms,
    };
    if (http_call_start(&t->call, all->http, &request, &err) < 0)
        check_end_later(&t->check, check_failure(err.code), xasprintf("dial tcp %s: %s", t->authority, err.msg));
    return &t->check;
}

/* ---- all of them ---- */

struct check *check_start(struct checks *all, const struct check_question *q, check_done_fn done, void *user)
{
    check_start_fn start = q->exec         ? check_exec_start
                           : q->http_get   ? check_http_start
                           : q->tcp_socket ? check_tcp_start
                                           : check_grpc_start;
    struct check *c = start(all, q);

    c->done = done;
    c->user = user;
    return c;
}

struct checks *checks_new(struct loop *loop, struct rt_containers *containers)
{
    const struct http_pool_opts http = { .name = "probes", .proxy = "", .single_use = true };
    struct checks *all = NEW(struct checks);

    all->loop = loop;
    all->containers = containers;
    all->http = http_pool_new(loop, &http);
    all->grpc = grpc_pool_new(loop, "grpc probes");
    (void)http_tls_new(&(struct http_tls_opts){ .insecure = true }, &all->tls, NULL); /* there is no PEM to be wrong */
    return all;
}

struct checks *checks_free(struct checks *c)
{
    if (!c)
        return NULL;
    http_pool_free(c->http);
    http_pool_free(c->grpc);
    http_tls_unref(c->tls);
    free(c);
    return NULL;
}
