/* SPDX-License-Identifier: Apache-2.0 */
/* check.c - selects the kind of check, and makes the simple ones: a command, a TCP connection. */
#include "check_private.h"

#include <errno.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/str.h"
#include "base/transient.h"
#include "dial.h"
#include "environment/environment.h"
#include "prober_call.h"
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
    AUTO(env_done) struct env env = { 0 };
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
    struct dial dial;
    struct loop_timer deadline;
    char *authority;
};

static void tcp_check_free(struct check *c)
{
    struct tcp_check *t = container_of(c, struct tcp_check, check);

    dial_stop(&t->dial);
    loop_timer_stop(&t->deadline);
    free(t->authority);
    free(t);
}

static void tcp_check_on_connected(struct dial *d, int fd, const struct err *err)
{
    struct tcp_check *t = container_of(d, struct tcp_check, dial);

    if (!err)
        (void)close(fd);
    check_end(&t->check, err ? check_failure(err->code) : CHECK_GOOD, err ? err->msg : "");
}

static void tcp_check_on_deadline(struct loop_timer *timer)
{
    struct tcp_check *t = container_of(timer, struct tcp_check, deadline);
    AUTO(free) char *text = xasprintf("dial tcp %s: i/o timeout", t->authority);

    check_end(&t->check, CHECK_BAD, text);
}

static struct check *check_tcp_start(struct checks *all, const struct check_question *q)
{
    struct tcp_check *t = NEW(struct tcp_check);
    struct err err = ERR_INIT;
    int port = 0;

    check_init(&t->check, all, tcp_check_free);
    loop_timer_init(&t->deadline, all->loop, "probe", tcp_check_on_deadline);
    if (check_port(q, &q->tcp_socket->port, &port, &err) < 0) {
        check_end_later(&t->check, CHECK_UNKNOWN, xstrdup(err.msg));
        return &t->check;
    }
    t->authority = check_authority(q, q->tcp_socket->host, port);
    if (q->timeout_ms)
        loop_timer_start(&t->deadline, q->timeout_ms);
    t->dial.ttl = q->hook ? 0 : all->probe_ttl;
    dial_start(&t->dial, all->loop, str_or(q->tcp_socket->host, str_or(q->address, "")), port, tcp_check_on_connected);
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
    struct checks *all = NEW(struct checks);

    all->loop = loop;
    all->containers = containers;
    all->probers = probers_new(loop);
    return all;
}

void checks_mark_probes(struct checks *c)
{
    c->probe_ttl = RT_PROBE_TTL;
}

void checks_set_prober_program(struct checks *c, const char *path)
{
    probers_set_program(c->probers, path);
}

struct checks *checks_free(struct checks *c)
{
    if (!c)
        return NULL;
    probers_free(c->probers);
    free(c);
    return NULL;
}
